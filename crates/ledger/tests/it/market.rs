//! A chain that runs a market: receipts, state, preparation and restoring.

use std::collections::BTreeMap;

use quorate_crypto::IdentitySecret;
use quorate_ledger::{Execution, Ledger, LedgerError, PreparedBlock, receipt_proof};
use quorate_margin::Terms;
use quorate_settlement::simulation::{ETH_FEED, Keys, QUOTE, listing_of, round_of};
use quorate_settlement::{
    Account, Body, Event, Expiry, Fill, Leg, Order, SettlementStatement, SignedOperation,
    SignedOrder,
};
use quorate_types::{
    AccountId, Bucket, ChainId, Decode, Encode, EntryKey, FeedId, Genesis, GenesisFeed, Hash32,
    InstrumentId, MarketGenesisError, Outcome, RejectCode, Round, RulesNumber, ShardId, StateKey,
    TransactionId,
};

use crate::support::{block, codes, commit, genesis};

mod admission;
mod oracles;

const PERPETUAL: InstrumentId = InstrumentId(1);
const PRICE: i64 = 200_000_000_000;
const DOLLAR: u128 = 1_000_000;

struct World {
    keys: Keys,
    genesis: Genesis,
    ledger: Ledger,
}

impl World {
    /// Three people with a million each, free; a perpetual at 2,000 a unit, of which a lot is a hundredth.
    fn new() -> Self {
        Self::under(RulesNumber::NEWEST)
    }

    fn under(rules: RulesNumber) -> Self {
        Self::with_feeds(rules, 1)
    }

    /// Feeds are numbered from 1.
    fn with_feeds(rules: RulesNumber, count: u32) -> Self {
        let mut keys = Keys::new(3);
        let mut genesis = genesis(&[], 0);
        genesis.rules = rules;
        keys.settle(&mut genesis, 1_000_000 * DOLLAR);
        let feeds = &mut genesis.market.as_mut().unwrap().feeds;
        for id in (2..=count).map(FeedId) {
            feeds.push(GenesisFeed { id, ..feeds[0] });
        }
        keys.join(&genesis);
        let ledger = Ledger::genesis(&genesis).unwrap();
        let mut world = Self {
            keys,
            genesis,
            ledger,
        };
        let listing = listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual);
        let opened = [world.keys.list(listing), world.price(1, PRICE)];
        assert_eq!(codes(&world.run(&opened)), [None; 2]);
        world
    }

    fn price(&self, round: u64, price: i64) -> SignedOperation {
        let round = round_of(round, 1_000 * round, price, &[], &[]);
        self.keys.price(ETH_FEED, round)
    }

    fn settled(&self, expiry_ms: u64, price: i64) -> SignedOperation {
        let statement = SettlementStatement {
            chain: self.genesis.chain_id(),
            feed: ETH_FEED,
            expiry_ms,
            price,
        };
        let signature = self.keys.certify(&statement.signing_bytes());
        self.keys.sign(&[], Body::SettlePrice(statement, signature))
    }

    fn commit_of(&self, author: u16, operations: &[SignedOperation]) -> quorate_types::Commit {
        let payload: Vec<Vec<u8>> = operations.iter().map(Encode::to_bytes).collect();
        let height = self.ledger.head().height.0 + 1;
        commit(height, vec![block(&self.genesis, author, height, &payload)])
    }

    fn run(&mut self, operations: &[SignedOperation]) -> Execution {
        let commit = self.commit_of(0, operations);
        self.ledger.execute(&commit).unwrap()
    }

    fn post(&self, owner: usize, sequence: u64, dollars: u128) -> SignedOperation {
        let body = Body::Post {
            asset: QUOTE,
            amount: dollars * DOLLAR,
        };
        self.keys.sign(&[(owner, sequence)], body)
    }

    /// The first owner buys from the second.
    fn trade(&self, signers: [(usize, u64); 2], lots: i64) -> SignedOperation {
        let leg = Leg {
            instrument: PERPETUAL,
            lots,
            price: PRICE,
        };
        self.keys.sign(&signers, Body::Trade(vec![leg]))
    }

    fn order(&self, owner: usize, is_buy: bool) -> SignedOrder {
        let order = Order {
            chain: ChainId([0; 32]),
            shard: ShardId(0),
            account: AccountId([0; 32]),
            venue: self.keys.account(2),
            instrument: PERPETUAL,
            is_buy,
            lots: 5,
            limit_price: PRICE,
            fee_cap_ppm: 1_000,
            is_reduce_only: false,
            expires: Expiry::Round(Round(self.ledger.head().leader_round.0 + 2)),
            nonce: 1,
        };
        self.keys.order(owner, order)
    }

    /// A venue's batch of fills, each of this many lots at this price between new orders of the first two owners.
    fn batch(&self, place: u64, sequence: u64, fills: &[(u64, i64)]) -> SignedOperation {
        let fills = fills.iter().zip(1..).map(|((lots, price), nonce)| {
            let side = |owner, is_buy| {
                let order = Order {
                    lots: *lots,
                    limit_price: if is_buy { i64::MAX } else { 1 },
                    expires: Expiry::Time(u64::MAX),
                    nonce: 100 * sequence + nonce,
                    ..self.order(owner, is_buy).order
                };
                self.keys.order(owner, order)
            };
            Fill {
                buy: side(0, true),
                sell: side(1, false),
                lots: *lots,
                price: *price,
            }
        });
        let fills = fills.collect();
        self.keys
            .sign(&[(2, place)], Body::FillBatch { sequence, fills })
    }

    fn account(&self, owner: usize) -> Account {
        let key = EntryKey::Account(self.keys.account(owner));
        let snapshot = self.ledger.snapshot();
        Account::from_bytes(snapshot.market_entry(&key).unwrap()).unwrap()
    }
}

fn stored(executions: &[Execution]) -> BTreeMap<StateKey, Vec<u8>> {
    let mut stored = BTreeMap::new();
    for execution in executions {
        stored.extend(execution.changes.iter().cloned());
        for key in &execution.removed {
            stored.remove(key);
        }
    }
    stored
}

#[test]
fn every_operation_has_a_receipt_that_says_what_it_did() {
    let mut world = World::new();
    let mut forged = world.post(1, 1, 5);
    forged.signatures[0].0[7] ^= 1;
    let posts = [world.post(0, 0, 9_000), world.post(1, 0, 9_000)];
    let mut payload: Vec<Vec<u8>> = posts.iter().map(Encode::to_bytes).collect();
    payload.push(b"no operation".to_vec());
    payload.push(world.trade([(0, 1), (1, 1)], 7).to_bytes());
    payload.push(forged.to_bytes());
    // Nothing counts after a false signature.
    payload.push(world.post(2, 0, 1).to_bytes());
    let height = world.ledger.head().height.0 + 1;
    let commit = commit(height, vec![block(&world.genesis, 0, height, &payload)]);
    let execution = world.ledger.execute(&commit).unwrap();

    let [encoding, signature, after] = [
        RejectCode::BadEncoding,
        RejectCode::BadSignature,
        RejectCode::FalseBlock,
    ]
    .map(Some);
    let expected = [None, None, encoding, None, signature, after];
    assert_eq!(codes(&execution), expected);
    let Outcome::Market { deltas, events } = &execution.receipts[0].outcome else {
        panic!("a market's operation");
    };
    let moved: Vec<_> = deltas.iter().map(|of| (of.bucket, of.change)).collect();
    let amount = i128::try_from(9_000 * DOLLAR).unwrap();
    assert_eq!(
        moved,
        [(Bucket::Free, -amount), (Bucket::Collateral, amount)]
    );
    assert_eq!(events, &[]);
    let id = posts[0].operation.id();
    assert_eq!(execution.receipts[0].transaction.0, id.0);
    for (index, receipt) in execution.receipts.iter().enumerate() {
        let proof = receipt_proof(&execution.receipts, index).unwrap();
        assert!(proof.verifies(&execution.header.receipts_root, &receipt.to_bytes()));
    }
    assert_eq!(world.account(0).lots_of(PERPETUAL), 7);
    assert_eq!(world.account(1).lots_of(PERPETUAL), -7);
}

#[test]
fn entries_prove_themselves_and_forgotten_ones_leave_no_trace() {
    let mut world = World::new();
    let posts = [
        world.post(0, 0, 9_000),
        world.post(1, 0, 9_000),
        world.post(2, 0, 1),
    ];
    let mut executions = vec![world.run(&posts)];
    let fill = Fill {
        buy: world.order(0, true),
        sell: world.order(1, false),
        lots: 5,
        price: PRICE,
    };
    let fills = vec![fill];
    let batch = Body::FillBatch { sequence: 0, fills };
    let batch = world.keys.sign(&[(2, 1)], batch);
    let execution = world.run(&[batch]);
    assert_eq!(codes(&execution), [None]);
    let order = EntryKey::Order(fill.buy.order.id());
    let Outcome::Market { events, .. } = &execution.receipts[0].outcome else {
        panic!("a market's operation");
    };
    let filled = |event: &Event| matches!(event, Event::Filled { lots: 5, .. });
    assert_eq!(events.iter().filter(|event| filled(event)).count(), 2);
    let place = StateKey::Market(order);
    let root = execution.header.state_root;
    let (value, proof) = execution.snapshot.prove(&place);
    let is_there = proof.verify_present(&root, &place.hash(), &value.unwrap());
    assert_eq!(is_there, Ok(()));
    assert_eq!(place.hash(), order.hash());
    executions.push(execution);

    // It expires two rounds later, and is forgotten after the next.
    while executions.last().unwrap().removed.is_empty() {
        assert!(executions.len() < 9);
        executions.push(world.run(&[]));
    }
    let last = executions.last().unwrap();
    assert_eq!(last.removed.len(), 2);
    let (value, proof) = last.snapshot.prove(&place);
    assert_eq!(value, None);
    let is_gone = proof.verify_absent(&last.header.state_root, &place.hash());
    assert_eq!(is_gone, Ok(()));

    // What a restart finds is all that there is, and goes on alike.
    let mut entries: BTreeMap<_, _> = world.ledger.snapshot().entries().collect();
    let changed = stored(&executions);
    assert!(
        changed
            .iter()
            .all(|(key, value)| entries.get(key) == Some(value))
    );
    let head = world.ledger.head().clone();
    let history = world.ledger.snapshot().history().clone();
    let restore = |entries: BTreeMap<StateKey, Vec<u8>>| {
        let entries = entries.into_iter();
        Ledger::restore(&world.genesis, head.clone(), history.clone(), entries)
    };
    let mut restored = restore(entries.clone()).unwrap();
    let next = world.commit_of(1, &[world.trade([(0, 1), (1, 1)], -5)]);
    let expected = world.ledger.clone().execute(&next).unwrap();
    assert_eq!(codes(&expected), [None]);
    let found = restored.execute(&next).unwrap();
    assert_eq!(found.header, expected.header);
    assert_eq!(found.changes, expected.changes);

    let account = StateKey::Market(EntryKey::Account(world.keys.account(0)));
    let other = StateKey::Market(EntryKey::Account(world.keys.account(1)));
    let swapped = entries[&other].clone();
    entries.insert(account, swapped);
    let refused = restore(entries).unwrap_err();
    assert!(matches!(refused, LedgerError::Value { key, .. } if *key == account));
}

#[test]
fn preparation_changes_nothing_but_when_signatures_are_verified() {
    let mut world = World::new();
    let before = world.ledger.snapshot();
    let stranger = Body::CreateAccount {
        owner: IdentitySecret::from_bytes(&[99; 32]).public(),
        sub: 0,
    };
    let mut operations = vec![
        world.post(0, 0, 100),
        world.keys.deposit(0, 1, 7),
        world.keys.sign(&[(2, 0)], stranger),
        world.price(2, PRICE + 100_000_000),
    ];
    let mut forged = world.keys.deposit(1, 1, 7);
    if let Body::Deposit(statement, _) = &mut forged.operation.body {
        statement.amount = 8;
    }
    operations.push(forged);
    let commit = world.commit_of(0, &operations);
    let prepared = PreparedBlock::new(&commit.blocks[0], &before);
    let mut other = world.ledger.clone();
    let plain = world.ledger.execute(&commit).unwrap();
    let helped = other.execute_prepared(&commit, vec![prepared]).unwrap();
    assert_eq!(plain.header, helped.header);
    assert_eq!(plain.receipts, helped.receipts);
    let expected = [
        None,
        None,
        Some(RejectCode::KeyScope),
        None,
        Some(RejectCode::BadSignature),
    ];
    assert_eq!(codes(&plain), expected);
}

#[test]
fn a_block_has_no_more_operations_by_groups_than_can_be_verified_in_time() {
    let mut world = World::new();
    let deposit = world.keys.deposit(0, 0, 1);
    let mut operations = vec![deposit; 66];
    operations.push(world.post(0, 0, 1));
    let codes = codes(&world.run(&operations));
    assert_eq!(codes[63], Some(RejectCode::CrossReplay));
    assert_eq!(codes[64], Some(RejectCode::TooManyGroupSigned));
    assert_eq!(codes[65], Some(RejectCode::TooManyGroupSigned));
    assert_eq!(codes[66], None);
}

#[test]
fn a_genesis_without_a_sound_market_is_refused() {
    let sound = World::new().genesis;
    let refused = |alter: fn(&mut Genesis)| {
        let mut genesis = sound.clone();
        alter(&mut genesis);
        Ledger::genesis(&genesis).unwrap_err()
    };
    let by = |error: MarketGenesisError| LedgerError::Genesis(error.into());
    assert_eq!(
        refused(|genesis| genesis.market = None),
        by(MarketGenesisError::Presence)
    );
    assert_eq!(
        refused(|genesis| genesis.transfer_fee = 1),
        by(MarketGenesisError::TransferFee)
    );
    assert_eq!(
        refused(|genesis| genesis.assets[0].decimals = 8),
        by(MarketGenesisError::Quote(QUOTE))
    );
    // What only the market can judge.
    let grid = refused(|genesis| genesis.market.as_mut().unwrap().feeds[0].grid_step = 0);
    std::assert_matches!(grid, LedgerError::Market(_));
    assert_eq!(Genesis::from_bytes(&sound.to_bytes()), Ok(sound));
}

fn doubt(name: u8, cash: i128) -> Body {
    Body::CrossPrepare {
        cross: Hash32([name; 32]),
        cash,
        peers: vec![ShardId(7)],
        deadline: Round(100),
    }
}

#[test]
fn nothing_is_put_in_doubt_under_later_rules() {
    let unknown = Some(RejectCode::BadEncoding);
    for (rules, code) in [(RulesNumber::FIRST, None), (RulesNumber::NEWEST, unknown)] {
        let mut world = World::under(rules);
        let prepare = world.keys.sign(&[(0, 0)], doubt(1, 5));
        assert_eq!(codes(&world.run(&[prepare])), [code]);
    }
}

#[test]
fn the_first_rules_know_no_cancels_and_no_orders_by_time() {
    for (rules, code) in [
        (RulesNumber::FIRST, Some(RejectCode::BadEncoding)),
        (RulesNumber(2), None),
    ] {
        let mut world = World::under(rules);
        let posts = [0, 1].map(|owner| world.post(owner, 0, 9_000));
        assert_eq!(codes(&world.run(&posts)), [None; 2]);
        let cancel = Body::CancelOrders {
            venue: world.keys.account(2),
            below_nonce: 1,
        };
        let operations = [
            world.batch(0, 0, &[(1, PRICE)]),
            world.keys.sign(&[(0, 1)], cancel),
        ];
        let execution = world.run(&operations);
        assert_eq!(codes(&execution), [code; 2]);
        // What is no operation there has the id that programs of these rules gave it.
        let receipts = execution.receipts.iter().zip(&operations);
        for (receipt, operation) in receipts {
            let bytes = operation.to_bytes();
            let whole = TransactionId::of_bytes(&bytes);
            assert_eq!(receipt.transaction == whole, code.is_some());
        }
    }
}
