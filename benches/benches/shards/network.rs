//! Shards in one process, their clients, and a relay between them.

use std::sync::Arc;
use std::time::Duration;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use nix::time::{ClockId, clock_gettime};
use quorate_crypto::dealer::{Dealt, deal};
use quorate_crypto::{IdentitySecret, ThresholdPublic};
use quorate_ledger::{Ledger, bundle_for};
use quorate_types::{
    AccountId, Allocation, AssetId, BlockBuilder, BlockRef, Body, Certificate, Commit, DomainTag,
    Encode, Epoch, Execution, Genesis, GenesisAsset, Hash32, Height, IdentitySignature,
    KeySignature, Member, Network, Outcome, Round, RuleParameters, RulesNumber, ShardId, Signature,
    SignedTransaction, ThresholdKey, Transaction, ValidatorIndex,
};

const ASSET: AssetId = AssetId(0);
const QUORUM: u16 = 3;

/// What clients do.
pub(crate) struct Traffic {
    pub(crate) shards: u32,
    /// Transfers of each shard at each height.
    pub(crate) transfers: usize,
    pub(crate) heights: u64,
    pub(crate) crossing_percent: u32,
    /// To how many other shards a shard's clients pay.
    pub(crate) peers: u32,
}

/// What that took.
pub(crate) struct Found {
    /// Processor time of all shards together.
    pub(crate) time: Duration,
    pub(crate) transfers: usize,
    /// Transactions that brought messages of one shard to another.
    pub(crate) deliveries: usize,
}

struct Shard {
    genesis: Genesis,
    chain: quorate_types::ChainId,
    dealt: Dealt,
    public: ThresholdPublic,
    owners: Vec<IdentitySecret>,
    ledger: Ledger,
    /// What the committee signed over the newest header.
    certificate: Option<Certificate>,
}

/// Lets clients pay, and relays until everything has arrived.
pub(crate) fn run(traffic: &Traffic) -> Found {
    let mut shards = shards(traffic);
    let mut found = Found {
        time: Duration::ZERO,
        transfers: 0,
        deliveries: 0,
    };
    let mut height = 0;
    loop {
        let brought: Vec<_> = (0..shards.len())
            .map(|to| deliveries(&shards, to))
            .collect();
        let is_over = height >= traffic.heights;
        if is_over && brought.iter().all(Vec::is_empty) {
            return found;
        }
        for (number, brought) in brought.into_iter().enumerate() {
            let mut payload = brought;
            found.deliveries += payload.len();
            if !is_over {
                payload.extend(shards[number].transfers(traffic, height));
                found.transfers += traffic.transfers;
            }
            found.time += shards[number].execute(&payload);
        }
        height += 1;
    }
}

impl Shard {
    /// One transfer of each of the first owners.
    fn transfers(&self, traffic: &Traffic, height: u64) -> Vec<SignedTransaction> {
        let own = self.genesis.shard.0;
        let accounts = self.owners.len();
        let transfer = |from: usize| {
            let to = AccountId::derive(&self.owners[(from * 7 + 1) % accounts].public(), 0);
            let id = AccountId::derive(&self.owners[from].public(), 0);
            let number = u32::try_from(from).expect("few accounts");
            // Spread evenly: each hundred has as many as the percentage.
            let body = if number * 37 % 100 < traffic.crossing_percent {
                let step = 1 + number % traffic.peers;
                Body::Send {
                    from: id,
                    destination: ShardId((own - 1 + step) % traffic.shards + 1),
                    // Accounts of a number have the same owner on all shards.
                    to,
                    asset: ASSET,
                    amount: 1,
                    reference: Hash32::ZERO,
                    post: false,
                }
            } else {
                Body::Transfer {
                    from: id,
                    to,
                    asset: ASSET,
                    amount: 1,
                }
            };
            self.sign(from, body, height)
        };
        (0..traffic.transfers).map(transfer).collect()
    }

    fn sign(&self, owner: usize, body: Body, sequence: u64) -> SignedTransaction {
        let transaction = Transaction {
            chain: self.chain,
            shard: self.genesis.shard,
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane: 0,
            sequence,
            valid_until_round: Round(u64::MAX),
            max_fee: 0,
        };
        let id = transaction.id();
        let signature = self.owners[owner].sign(DomainTag::TransactionSignature, &id.0);
        let signature = KeySignature {
            key_index: 0,
            signature,
        };
        SignedTransaction::new(transaction, vec![signature])
    }

    /// Executes a commit, gives the processor time that it took, and has the committee certify it.
    fn execute(&mut self, payload: &[SignedTransaction]) -> Duration {
        let height = self.ledger.head().height.next();
        let commit = self.commit(height, payload);
        let start = now();
        let execution = self.ledger.execute(&commit).expect("the next commit");
        let time = now() - start;
        let applied = |outcome: &Outcome| matches!(outcome, Outcome::Applied { .. });
        assert!(
            execution
                .receipts
                .iter()
                .all(|receipt| applied(&receipt.outcome))
        );
        let message = execution.header.hash().signing_bytes();
        let share = |index: u16| {
            let secret = &self.dealt.secrets[usize::from(index)];
            (ValidatorIndex(index), secret.sign_share(&message))
        };
        let shares: Vec<_> = (0..QUORUM).map(share).collect();
        let combined = self.public.combine(&message, &shares).expect("good shares");
        self.certificate = Some(Certificate {
            header: execution.header,
            signature: combined.signature,
        });
        time
    }

    fn commit(&self, height: Height, payload: &[SignedTransaction]) -> Commit {
        let payload: Vec<Vec<u8>> = payload.iter().map(Encode::to_bytes).collect();
        let builder = BlockBuilder::new(
            &self.chain,
            self.genesis.shard,
            self.genesis.epoch,
            ValidatorIndex(0),
            Round(height.0),
            0,
            &[] as &[BlockRef],
            &Signature([0; 48]),
            payload.iter().map(Vec::as_slice),
        );
        let block = builder.finish(&IdentitySignature([0; 64]));
        let block = Arc::new(block.expect("within the limits"));
        Commit {
            height,
            leader: block.reference(),
            timestamp_ms: height.0,
            blocks: vec![block],
        }
    }
}

/// What a relay brings to a shard: all that the others have for it, one delivery after another.
fn deliveries(shards: &[Shard], to: usize) -> Vec<SignedTransaction> {
    let mut brought = Vec::new();
    let there = shards[to].ledger.snapshot();
    let Some(there) = there.sealed() else {
        return brought;
    };
    let destination = shards[to].genesis.shard;
    for source in shards
        .iter()
        .filter(|source| source.genesis.shard != destination)
    {
        let here = source.ledger.snapshot();
        let (Some(here), Some(certificate)) = (here.sealed(), &source.certificate) else {
            continue;
        };
        let mut next = there.consumed(source.genesis.shard);
        loop {
            let bundle = bundle_for(here, destination, next).expect("it is asked from its start");
            if bundle.parcels.is_empty() {
                break;
            }
            next += u64::try_from(bundle.parcels.len()).expect("few");
            let certificate = Box::new(certificate.clone());
            let (chain, bundle) = (shards[to].chain, bundle.to_bytes());
            let delivery = Transaction::delivery(chain, destination, certificate, bundle);
            brought.push(SignedTransaction::new(delivery, Vec::new()));
        }
    }
    brought
}

fn shards(traffic: &Traffic) -> Vec<Shard> {
    let owners: Vec<[u8; 32]> = (0..traffic.transfers)
        .map(|number| {
            let mut seed = [1; 32];
            seed[..8].copy_from_slice(&number.to_le_bytes());
            seed
        })
        .collect();
    let mut alone = Vec::new();
    for number in 1..=traffic.shards {
        let dealt = deal(4, QUORUM, &mut ChaCha20Rng::seed_from_u64(number.into()));
        alone.push((genesis(number, &dealt, &owners), dealt));
    }
    let genesis: Vec<Genesis> = alone.iter().map(|(genesis, _)| genesis.clone()).collect();
    let network = (traffic.shards > 1).then(|| Network::bind(&genesis).expect("alike"));
    let shard = |(mut genesis, dealt): (Genesis, Dealt)| {
        genesis.network = network.clone();
        let shares = &dealt.shares_public;
        Shard {
            chain: genesis.chain_id(),
            public: ThresholdPublic::parse(&dealt.group, shares, QUORUM.into()).expect("dealt"),
            owners: owners.iter().map(IdentitySecret::from_bytes).collect(),
            ledger: Ledger::genesis(&genesis).expect("a good genesis"),
            certificate: None,
            genesis,
            dealt,
        }
    };
    alone.into_iter().map(shard).collect()
}

fn genesis(shard: u32, dealt: &Dealt, owners: &[[u8; 32]]) -> Genesis {
    let key = |seed: &[u8; 32]| IdentitySecret::from_bytes(seed).public();
    let member = |number: u8| Member {
        identity: key(&[200 + number; 32]),
        share_key: ThresholdKey([number; 96]),
    };
    let allocation = |seed: &[u8; 32]| Allocation {
        owner: key(seed),
        sub: 0,
        asset: ASSET,
        amount: 1_000_000,
    };
    Genesis {
        rules: RulesNumber::NEWEST,
        name: "bench".into(),
        shard: ShardId(shard),
        epoch: Epoch(0),
        quorum: QUORUM,
        group_key: dealt.group,
        members: (1..=4).map(member).collect(),
        rule: RuleParameters::default(),
        execution: Execution::Ledger,
        transfer_fee: 0,
        account_fee: 0,
        fee_asset: ASSET,
        market: None,
        assets: vec![GenesisAsset {
            id: ASSET,
            decimals: 6,
        }],
        allocations: owners.iter().map(allocation).collect(),
        beacon: None,
        rounds: None,
        network: None,
    }
}

/// Processor time of this thread.
fn now() -> Duration {
    let time = clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID);
    time.expect("the system keeps account of threads").into()
}
