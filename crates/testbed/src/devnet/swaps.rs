//! Atomic transactions as load: accounts of two shards pay each other, both or neither; or one pays for a trade on a market. About every
//! fourth cannot be covered on one side, so that there are aborts to look at.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use quorate_console::atomic;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shards::Shards;
use quorate_console::transaction::sign;
use quorate_crossing::limits::EXPIRY_AHEAD_MAX;
use quorate_crossing::{
    AtomicId, AtomicStatus, AtomicTransaction, CreditLeg, DebitLeg, Outcome, Participant,
    SignedAtomic,
};
use quorate_crypto::IdentitySecret;
use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_rpc::{ErrorReason, reason_of, rejection_of};
use quorate_types::{Body, DomainTag, Encode, Epoch, RejectCode, Round, ShardId, Transaction};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout_at};

use super::floor::Floor;
use crate::layout::{ASSET, FUNDS, Network};
use crate::watch::AT_ONCE;

/// Lane of the accounts that pay for atomic transactions.
const LANE: u16 = 2;
/// How often one is submitted.
const EVERY: Duration = Duration::from_millis(250);
/// How often to look which epochs the shards are in.
const LOOK: Duration = Duration::from_secs(3);
/// How often to ask again what became of one.
const POLL: Duration = Duration::from_millis(100);
/// One in so many cannot be covered.
const HOPELESS: u64 = 4;
/// After so many that count begins anew: more than there are shards, and a prime, so that none of them gets hopeless ones alone.
const PERIOD: u64 = 17;
/// One in so many is for a trade, where there is a market.
const DELIVERY: usize = 3;

/// One that was submitted.
struct Swap {
    id: AtomicId,
    /// The two shards; the second one decides.
    shards: (ShardId, ShardId),
    hopeless: bool,
    expiry: Epoch,
    /// Whether it was committed, once both shards have proved its end.
    committed: Option<bool>,
}

/// What became of all.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct Outcomes {
    pub(crate) committed: usize,
    pub(crate) aborted: usize,
    /// Those that were committed and delivered a lot on a market.
    pub(crate) deliveries: usize,
}

/// Atomic transactions between the shards of a network.
pub(crate) struct Swaps<'a> {
    networks: &'a [Network],
    clients: Vec<Client>,
    floors: Vec<Floor<'a>>,
    shards: &'a Shards,
    /// Where a shard is lost for a while, some may expire.
    may_expire: bool,
    /// The last epoch of the deciders in which the next transaction may be decided.
    expiry: Epoch,
    /// Next number in [`LANE`], by shard and account.
    numbers: BTreeMap<(usize, usize), u64>,
    swaps: Vec<Swap>,
    /// The last one while it is on its way, and whom it goes to.
    in_doubt: Option<(usize, SubmitTransactionRequest)>,
}

impl<'a> Swaps<'a> {
    pub(crate) async fn new(
        networks: &'a [Network],
        markets: &'a [Network],
        shards: &'a Shards,
        may_expire: bool,
    ) -> Result<Self, Failure> {
        let mut clients = Vec::new();
        for network in networks {
            clients.push(Client::connect(&network.validators[0].public_url()).await?);
        }
        let mut floors = Vec::new();
        for market in markets {
            floors.push(Floor::open(market).await?);
        }
        Ok(Self {
            networks,
            clients,
            floors,
            shards,
            may_expire,
            expiry: Epoch(EXPIRY_AHEAD_MAX),
            numbers: BTreeMap::new(),
            swaps: Vec::new(),
            in_doubt: None,
        })
    }

    /// Submits one after another until one is refused. Can be dropped at any time.
    pub(crate) async fn run(&mut self) -> Failure {
        let mut ticks = interval(EVERY);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut looked = Instant::now();
        loop {
            ticks.tick().await;
            if looked.elapsed() > LOOK {
                if let Err(failure) = self.follow_epochs().await {
                    return failure;
                }
                looked = Instant::now();
            }
            if let Err(failure) = self.submit().await {
                return failure;
            }
        }
    }

    /// Takes a later expiry when half of its epochs are over, and judges those of an earlier one before shards forget them. Whoever does
    /// not answer, as at a turn, is asked the next time.
    async fn follow_epochs(&mut self) -> Result<(), Failure> {
        // A shard that was lost stays behind.
        let (mut lowest, mut highest) = (u64::MAX, 0);
        for (_, client) in self.all() {
            let Some(epoch) = client.info().await.ok().and_then(|info| info.epoch) else {
                return Ok(());
            };
            (lowest, highest) = (lowest.min(epoch), highest.max(epoch));
        }
        if highest + EXPIRY_AHEAD_MAX / 2 > self.expiry.0 {
            self.expiry = Epoch(lowest + EXPIRY_AHEAD_MAX);
        }
        for place in 0..self.swaps.len() {
            let swap = &self.swaps[place];
            if swap.committed.is_none() && swap.expiry < self.expiry {
                let Ok(ends) = self.until_decided(swap, Instant::now()).await else {
                    break;
                };
                self.swaps[place].committed = Some(self.judge(swap, ends)?);
            }
        }
        Ok(())
    }

    /// Submits the next one to the shard that votes on it; the other one decides.
    async fn submit(&mut self) -> Result<(), Failure> {
        let count = self.swaps.len();
        let voter = count % self.networks.len();
        let one = &self.networks[voter];
        let payer = count % one.accounts.len();
        let owner = &*one.accounts[payer];
        let nonce = u64::try_from(count).unwrap_or(u64::MAX);
        let hopeless = nonce % PERIOD % HOPELESS == HOPELESS - 1;
        let atomic = if count.is_multiple_of(DELIVERY) && !self.floors.is_empty() {
            let place = count / DELIVERY % self.floors.len();
            let floor = &mut self.floors[place];
            floor.keep_fresh().await?;
            floor.delivery((one, owner), (nonce, hopeless), self.expiry)?
        } else {
            let two = &self.networks[(voter + 1) % self.networks.len()];
            let back = if hopeless { FUNDS * 2 } else { 1 };
            let owners = (owner, &*two.accounts[count % two.accounts.len()]);
            swap((one, two), owners, (back, nonce), self.expiry)?
        };
        let body = Body::SubmitAtomic {
            from: one.account(payer),
            atomic: atomic.to_bytes(),
        };
        let number = self.numbers.entry((voter, payer)).or_default();
        let transaction = Transaction {
            chain: one.genesis.chain_id(),
            shard: one.genesis.shard,
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane: LANE,
            sequence: *number,
            valid_until_round: Round(u64::MAX),
            max_fee: u128::MAX,
        };
        let request = SubmitTransactionRequest {
            transaction: sign(owner, transaction).to_bytes().into(),
            wait: WaitFor::Accepted.into(),
        };
        // Counted before it is sent: if this is dropped meanwhile, the check hands it in again.
        self.swaps.push(Swap {
            id: atomic.id(),
            shards: (one.genesis.shard, atomic.transaction.decider),
            hopeless,
            expiry: self.expiry,
            committed: None,
        });
        *number += 1;
        self.in_doubt = Some((voter, request.clone()));
        if !give(&self.clients[voter], &request, false).await? {
            self.swaps.pop();
            *number -= 1;
        }
        self.in_doubt = None;
        Ok(())
    }

    /// Makes sure that the one has arrived that was on its way when the load ended.
    async fn end_doubt(&self) -> Result<(), Failure> {
        if let Some((voter, request)) = &self.in_doubt {
            while !give(&self.clients[*voter], request, true).await? {
                tokio::time::sleep(POLL).await;
            }
        }
        Ok(())
    }

    /// Waits until each is decided on both its shards, and checks what they prove of it: all legs or none.
    pub(crate) async fn check(&self, most: Duration) -> Result<Outcomes, Failure> {
        let end = Instant::now() + most;
        timeout_at(end, self.end_doubt())
            .await
            .context("no validator takes the last atomic transaction")
            .or_fail(Kind::NothingCommitted)??;
        let mut outcomes = Outcomes::default();
        let mut delivered: BTreeMap<ShardId, usize> = BTreeMap::new();
        let asked = self.swaps.iter().map(async |swap| {
            let committed = match swap.committed {
                Some(committed) => committed,
                None => self.judge(swap, self.until_decided(swap, end).await?)?,
            };
            Ok::<_, Failure>((swap, committed))
        });
        let mut decided = stream::iter(asked).buffered(AT_ONCE);
        while let Some((swap, committed)) = decided.try_next().await? {
            if committed {
                outcomes.committed += 1;
                *delivered.entry(swap.shards.1).or_insert(0) += 1;
            } else {
                outcomes.aborted += 1;
            }
        }
        let mut covered = self.swaps.iter().filter(|swap| !swap.hopeless);
        if let Some(swap) = covered.find(|swap| !delivered.contains_key(&swap.shards.1)) {
            let decider = swap.shards.1;
            let error =
                anyhow!("shard {decider} has committed no atomic transaction that it decides");
            return Err(Failure::new(Kind::NothingCommitted, error));
        }
        for floor in &self.floors {
            let shard = floor.network.genesis.shard;
            let paid = delivered.get(&shard).copied().unwrap_or(0);
            outcomes.deliveries += paid;
            let lots = floor.lots(self.shards.key(shard)?, floor.network.account(0));
            let lots = lots.await?;
            if usize::try_from(lots) != Ok(paid) {
                let error = anyhow!(
                    "{paid} lots were paid for on the market of shard {shard}, and {lots} delivered"
                );
                return Err(Failure::new(Kind::Unbalanced, error));
            }
        }
        Ok(outcomes)
    }

    /// Whether a transaction is committed. Fails unless it has ended as it must, on both shards.
    fn judge(&self, swap: &Swap, (voter, decider): (Outcome, Outcome)) -> Result<bool, Failure> {
        let committed = voter == Outcome::Commit;
        let is_expected = committed != swap.hopeless || (self.may_expire && !committed);
        if voter == decider && is_expected {
            return Ok(committed);
        }
        let error = anyhow!(
            "atomic transaction {} is {voter:?} on shard {} and {decider:?} on shard {}",
            swap.id.0,
            swap.shards.0,
            swap.shards.1
        );
        Err(Failure::new(Kind::Unbalanced, error))
    }

    /// How a transaction has ended on the shard that votes, and on the one that decides.
    async fn until_decided(
        &self,
        swap: &Swap,
        end: Instant,
    ) -> Result<(Outcome, Outcome), Failure> {
        loop {
            let voter = self.status(swap.shards.0, swap).await?;
            let decider = self.status(swap.shards.1, swap).await?;
            if let Some(over) = outcome(voter.as_ref()).zip(outcome(decider.as_ref())) {
                return Ok(over);
            }
            if Instant::now() > end {
                let error = anyhow!(
                    "atomic transaction {} is still {voter:?} on shard {} and {decider:?} on shard {}",
                    swap.id.0,
                    swap.shards.0,
                    swap.shards.1
                );
                return Err(Failure::new(Kind::Unbalanced, error));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// What a shard proves of a transaction.
    async fn status(&self, shard: ShardId, swap: &Swap) -> Result<Option<AtomicStatus>, Failure> {
        let found = self
            .all()
            .find(|(network, _)| network.genesis.shard == shard);
        let (_, client) = found.context("the shard is there")?;
        atomic::status(client, self.shards.key(shard)?, swap.shards.1, swap.id).await
    }

    /// Shards of payments and markets, each with a validator.
    fn all(&self) -> impl Iterator<Item = (&Network, &Client)> {
        let floors = self.floors.iter();
        let floors = floors.map(|floor| (floor.network, &floor.client));
        self.networks.iter().zip(&self.clients).chain(floors)
    }
}

/// Submits until it is taken, for the validator may just be going over to the next committee. `false` if the pool is full, or the
/// other shard stopped. One that `was_sent` may have arrived before.
async fn give(
    client: &Client,
    request: &SubmitTransactionRequest,
    mut was_sent: bool,
) -> Result<bool, Failure> {
    loop {
        let request = within(request.clone(), DEADLINE);
        let Err(status) = client.submit().submit_transaction(request).await else {
            return Ok(true);
        };
        if rejection_of(&status) == Some(RejectCode::ChannelFull) {
            return Ok(false);
        }
        match reason_of(&status) {
            Some(ErrorReason::PoolFull) => return Ok(false),
            // Its number is taken: by itself, if the answer was lost.
            Some(ErrorReason::TransactionRejected) if was_sent => return Ok(true),
            Some(ErrorReason::ShuttingDown | ErrorReason::NotReady) | None => was_sent = true,
            Some(_) => return Err(client.refused(&status)),
        }
        tokio::time::sleep(POLL).await;
    }
}

/// How it ended, if it is over.
const fn outcome(status: Option<&AtomicStatus>) -> Option<Outcome> {
    match status {
        Some(AtomicStatus::Decided { outcome }) => Some(*outcome),
        _ => None,
    }
}

/// One atom from the first shard's owner to the second's, and `back` atoms the other way.
fn swap(
    networks: (&Network, &Network),
    owners: (&IdentitySecret, &IdentitySecret),
    (back, nonce): (u128, u64),
    expiry: Epoch,
) -> Result<SignedAtomic, Failure> {
    let network = networks.0.genesis.network.as_ref();
    let network = network.context("the shards have a network")?;
    let part = |at: &Network, owner: &IdentitySecret, pays, gets| Participant {
        shard: at.genesis.shard,
        debits: vec![DebitLeg {
            owner: owner.public(),
            sub: 0,
            asset: ASSET,
            amount: pays,
        }],
        credits: vec![CreditLeg {
            account: quorate_types::AccountId::derive(&owner.public(), 0),
            asset: ASSET,
            amount: gets,
        }],
    };
    let mut participants = vec![
        part(networks.0, owners.0, 1, back),
        part(networks.1, owners.1, back, 1),
    ];
    participants.sort_by_key(|participant| participant.shard);
    let transaction = AtomicTransaction {
        chain: network.id(),
        decider: networks.1.genesis.shard,
        nonce,
        expiry,
        cancel_keys: Vec::new(),
        participants,
        operation: None,
    };
    let id = transaction.id();
    let mut signers = [owners.0, owners.1];
    signers.sort_by_key(|signer| signer.public());
    let signatures = signers.map(|signer| signer.sign(DomainTag::AtomicSignature, id.0.as_ref()));
    Ok(SignedAtomic::new(transaction, signatures.to_vec()))
}
