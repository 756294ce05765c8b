//! The market behind the venue: a perpetual, whose oracle's price falls by 30 % half way, and people with money and lines of credit.

use std::time::Duration;

use anyhow::anyhow;
use chacha20::rand_core::Rng;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::transaction::submit_certified;
use quorate_console::trust::{Trust, unverified};
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_margin::{AddOn, Contract, Terms};
use quorate_node::random;
use quorate_node::time::unix_millis;
use quorate_rpc::settlement::v1::GetEntryRequest;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_settlement::synthetic::{self, Cast, FEED, QUOTE, Span};
use quorate_settlement::{
    Account, Body, DepositStatement, FeedRound, Listing, Operation, OracleStatement,
    SignedOperation, Signer,
};
use quorate_types::{
    AccountId, ChainId, Decode, DomainTag, Encode, EntryKey, InstrumentId, MarketGenesis, Outcome,
    RejectCode, Round, ShardId, TransactionId,
};
use tokio::time::{Instant, sleep};

/// What is traded.
pub(super) const PERPETUAL: InstrumentId = InstrumentId(1);
const DOLLAR: u128 = 1_000_000;
/// What each brings and puts behind its positions, and how much of that its line may cost.
const MONEY: u128 = 2_000_000 * DOLLAR;
const LINE: u128 = 400_000 * DOLLAR;
/// What the underlying costs at first, in 1e-8 quote.
const FIRST: i64 = 200_000_000_000;
const MILLION: i64 = 1_000_000;
/// How long a validator may take to come to what others have certified, and how often it is asked.
const BEHIND: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(100);

/// Keys of the groups that certify what comes from outside, of one member each.
pub(super) struct Exchange {
    bridge: ShareSecret,
    governance: ShareSecret,
    oracle: ShareSecret,
    /// Set once there is a chain.
    chain: ChainId,
    shard: ShardId,
    price: i64,
    rounds: u64,
    deposits: u64,
}

impl Exchange {
    pub(super) fn new() -> Self {
        let mut rng = random::generator();
        Self {
            bridge: ShareSecret::random(&mut rng),
            governance: ShareSecret::random(&mut rng),
            oracle: ShareSecret::random(&mut rng),
            chain: ChainId([0; 32]),
            shard: ShardId(0),
            price: FIRST,
            rounds: 0,
            deposits: 0,
        }
    }

    /// The usual synthetic market under these keys.
    pub(super) fn genesis(&self, span: Span) -> MarketGenesis {
        let mut market = synthetic::genesis(&Cast::new(0), span);
        market.bridge = self.bridge.public_key();
        market.governance = self.governance.public_key();
        // The oracle has this machine's clock, and on a busy one the chain's time is behind.
        market.parameters.clock_drift_ms = 30_000;
        for feed in &mut market.feeds {
            feed.key = self.oracle.public_key();
        }
        market
    }

    pub(super) const fn begin(&mut self, chain: ChainId, shard: ShardId) {
        (self.chain, self.shard) = (chain, shard);
    }

    /// The oracle's next round: a little more or less than the last, or 30 % less.
    pub(super) fn next_price(&mut self, crashes: bool) -> Body {
        let noise = i64::try_from(random::generator().next_u64() % 2_001).unwrap_or(0) - 1_000;
        let parts = if crashes { -300_000 } else { noise };
        self.price += self.price / MILLION * parts;
        self.same_price()
    }

    /// A round that confirms the last one.
    fn same_price(&mut self) -> Body {
        self.rounds += 1;
        let statement = OracleStatement {
            chain: self.chain,
            feed: FEED,
            round: FeedRound {
                round: self.rounds,
                timestamp_ms: unix_millis(),
                price: self.price,
                confidence_bp: 10,
                curves: Vec::new(),
                funding: Vec::new(),
            },
        };
        let signature = self.oracle.sign_share(&statement.signing_bytes());
        Body::OracleUpdate(statement, signature)
    }

    fn listing(&self) -> Result<Body, Failure> {
        let listing = Listing {
            chain: self.chain,
            shard: self.shard,
            instrument: PERPETUAL,
            feed: FEED,
            // A lot is a tenth of a unit.
            contract: Contract::new(Terms::Perpetual, 100_000).or_fail(Kind::Other)?,
            tick: MILLION,
            trading_from_ms: 0,
            open_interest_cap: 10_000_000,
            add_on: AddOn {
                short_per_lot: 0,
                per_lot: 1,
                large_per_lot: 0,
                large_from: 0,
            },
        };
        let signature = self.governance.sign_share(&listing.signing_bytes());
        Ok(Body::List(listing, signature))
    }

    fn deposit(&mut self, owner: &IdentitySecret) -> Body {
        let statement = DepositStatement {
            chain: self.chain,
            shard: self.shard,
            source: 0,
            number: self.deposits,
            owner: owner.public(),
            sub: 0,
            asset: QUOTE,
            amount: MONEY,
        };
        self.deposits += 1;
        let signature = self.bridge.sign_share(&statement.signing_bytes());
        Body::Deposit(statement, signature)
    }

    /// An operation by itself, or of one signer whose next number this is.
    fn sign(&self, signer: Option<(&IdentitySecret, u64)>, body: Body) -> SignedOperation {
        let operation = Operation {
            chain: self.chain,
            shard: self.shard,
            signers: signer
                .iter()
                .map(|(key, sequence)| Signer {
                    account: AccountId::derive(&key.public(), 0),
                    lane: 0,
                    sequence: *sequence,
                })
                .collect(),
            dependencies: Vec::new(),
            valid_until_round: Round(u64::MAX),
            max_fee: 0,
            body,
        };
        let id = operation.id();
        let signatures = signer.iter();
        SignedOperation {
            signatures: signatures
                .map(|(key, _)| key.sign(DomainTag::SettlementSignature, &id.0))
                .collect(),
            operation,
        }
    }

    /// Lists the perpetual, and gives everybody money and a line of credit with the venue.
    pub(super) async fn open(
        &mut self,
        client: &Client,
        trust: &Trust,
        venue: &IdentitySecret,
        people: &[&IdentitySecret],
    ) -> Result<(), Failure> {
        let price = self.same_price();
        let listing = self.listing()?;
        for body in [price, listing, self.deposit(venue)] {
            carry_out(client, trust, &self.sign(None, body)).await?;
        }
        let venue = AccountId::derive(&venue.public(), 0);
        for owner in people {
            let deposit = self.deposit(owner);
            carry_out(client, trust, &self.sign(None, deposit)).await?;
            let (asset, amount, feed) = (QUOTE, MONEY, FEED);
            let post = Body::Post { asset, amount };
            carry_out(client, trust, &self.sign(Some((owner, 0)), post)).await?;
            // Prices must be fresh where margin is looked at.
            let price = self.same_price();
            carry_out(client, trust, &self.sign(None, price)).await?;
            let grant = Body::GrantBudget {
                venue,
                feed,
                amount: LINE,
            };
            carry_out(client, trust, &self.sign(Some((owner, 1)), grant)).await?;
        }
        Ok(())
    }

    /// Brings the chain its next price; a second time if it has grown old on the way, as at a validator that was paused.
    pub(super) async fn tell_price(
        &mut self,
        client: &Client,
        trust: &Trust,
        crashes: bool,
    ) -> Result<(), Failure> {
        let body = self.next_price(crashes);
        let signed = self.sign(None, body);
        match rejection(client, trust, &signed).await? {
            None => Ok(()),
            Some(RejectCode::StalePrice) => {
                let body = self.same_price();
                carry_out(client, trust, &self.sign(None, body)).await
            }
            Some(code) => Err(rejected(&signed, code)),
        }
    }

    /// Offers a price `every` so often while validators come and go: to the next one when one does not have it applied.
    pub(super) async fn offer_prices(
        &mut self,
        clients: &[Client],
        trust: &Trust,
        every: Duration,
    ) -> Result<!, Failure> {
        let mut position = 0;
        loop {
            match self.tell_price(&clients[position], trust, false).await {
                Ok(()) => {}
                Err(failure) if failure.kind() == Kind::Unverified => return Err(failure),
                Err(_) => position = (position + 1) % clients.len(),
            }
            sleep(every).await;
        }
    }
}

/// Has the chain execute an operation, which must be applied.
async fn carry_out(
    client: &Client,
    trust: &Trust,
    signed: &SignedOperation,
) -> Result<(), Failure> {
    let code = rejection(client, trust, signed).await?;
    code.map_or(Ok(()), |code| Err(rejected(signed, code)))
}

/// Has the chain execute an operation, and gives the reason if it is not applied.
async fn rejection(
    client: &Client,
    trust: &Trust,
    signed: &SignedOperation,
) -> Result<Option<RejectCode>, Failure> {
    let id = TransactionId(signed.operation.id().0);
    let (outcome, _) = submit_certified(client, id, signed.to_bytes(), trust).await?;
    Ok(match outcome {
        Outcome::Rejected { code } => Some(code),
        _ => None,
    })
}

fn rejected(signed: &SignedOperation, code: RejectCode) -> Failure {
    let error = anyhow!("{}: {code}", signed.operation.body.name());
    Failure::new(Kind::Rejected, error)
}

/// Lots that an account holds, as a validator proves; it is given a moment to come to `expected`, as it may be behind.
pub(super) async fn held(
    client: &Client,
    trust: &Trust,
    id: AccountId,
    expected: i64,
) -> Result<i64, Failure> {
    let end = Instant::now() + BEHIND;
    loop {
        let lots = held_now(client, trust, id).await?;
        if lots == expected || Instant::now() > end {
            return Ok(lots);
        }
        sleep(POLL).await;
    }
}

/// The same, in the newest state that is certified there.
async fn held_now(client: &Client, trust: &Trust, id: AccountId) -> Result<i64, Failure> {
    let key = EntryKey::Account(id);
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: None,
    };
    let mut service = SettlementServiceClient::new(client.channel());
    let answer = service.get_entry(request).await;
    let answer = answer
        .map_err(|status| client.refused(&status))?
        .into_inner();
    let header = trust.verify(answer.certificate.as_ref())?;
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    let value = answer.value.ok_or_else(|| client.incomplete("account"))?;
    let verified = header.verify_entry(&key, &value, &proof.canonical);
    verified.map_err(|error| unverified("account", error))?;
    Ok(Account::from_bytes(&value)
        .or_fail(Kind::Endpoint)?
        .lots_of(PERPETUAL))
}
