//! A chain that runs a market: receipts, state, preparation, restoring, and what a validator takes into its pool.

use std::collections::BTreeMap;

use quorate_crypto::IdentitySecret;
use quorate_ledger::{
    AdmissionError, AdmissionLimits, AuthenticatedOperation, Execution, Ledger, LedgerError,
    MarketAdmission, PreparedBlock, receipt_proof,
};
use quorate_margin::{CASH_LIMIT, Terms, Verdict};
use quorate_settlement::limits::SUPPLY_MAX;
use quorate_settlement::simulation::{ETH_FEED, Keys, QUOTE, listing_of, round_of};
use quorate_settlement::{
    Account, Body, Context, Event, Expiry, Fill, Leg, Order, SettlementStatement, SignedOperation,
    SignedOrder, fills_of,
};
use quorate_types::{
    AccountId, Bucket, ChainId, Decode, DomainTag, Encode, EntryKey, Genesis, Hash32, InstrumentId,
    MarketGenesisError, Outcome, RejectCode, Round, RulesNumber, ShardId, StateKey, TransactionId,
    ValidatorIndex,
};

use crate::support::{block, codes, commit, genesis};

const PERPETUAL: InstrumentId = InstrumentId(1);
const PRICE: i64 = 200_000_000_000;
const DOLLAR: u128 = 1_000_000;
const ME: u16 = 2;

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
        let mut keys = Keys::new(3);
        let mut genesis = genesis(&[], 0);
        genesis.rules = rules;
        keys.settle(&mut genesis, 1_000_000 * DOLLAR);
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
    assert!(matches!(grid, LedgerError::Market(_)), "{grid:?}");
    assert_eq!(Genesis::from_bytes(&sound.to_bytes()), Ok(sound));
}

struct Gate {
    world: World,
    admission: MarketAdmission,
}

impl Gate {
    fn new() -> Self {
        let world = World::new();
        let of = (world.ledger.snapshot(), world.ledger.market().unwrap());
        let limits = AdmissionLimits::default();
        Self {
            admission: MarketAdmission::new(ValidatorIndex(ME), of, limits),
            world,
        }
    }

    /// The verdicts on the operation's accounts, in the order of their owners.
    fn offer(&mut self, signed: &SignedOperation) -> Result<Vec<Verdict>, AdmissionError> {
        let bytes = signed.to_bytes();
        let snapshot = self.world.ledger.snapshot();
        let (_, authentic) = AuthenticatedOperation::batch([bytes.as_slice()], &snapshot).remove(0);
        let outlooks = self.admission.reserve(&authentic?, Round(1))?;
        let of = |owner| {
            let account = self.world.keys.account(owner);
            outlooks.iter().find(move |of| of.account == account)
        };
        let found = (0..3).filter_map(of);
        Ok(found.map(|of| of.outlook.verdict).collect())
    }

    /// What the validator's own block carries is no longer pending afterwards.
    fn commit(&mut self, author: u16, operations: &[SignedOperation]) -> Execution {
        let commit = self.world.commit_of(author, operations);
        let execution = self.world.ledger.execute(&commit).unwrap();
        self.admission.settle(&commit, &execution);
        execution
    }
}

#[test]
fn clients_learn_what_is_sure_to_hold_and_hopeless_operations_cost_no_block() {
    let refused = |code| Err(AdmissionError::Rejected(code));
    let mut gate = Gate::new();
    let first = [0, 1, 2].map(|owner| gate.world.post(owner, 0, 30));
    assert_eq!(codes(&gate.commit(0, &first)), [None; 3]);
    // 100 lots are worth 2,000 and need some hundred of margin: with 30 posted and nothing pending there is no hope.
    let trade = gate.world.trade([(0, 1), (1, 1)], 100);
    assert_eq!(gate.offer(&trade), refused(RejectCode::InitialMargin));
    assert!(gate.admission.is_empty());
    let posts = [gate.world.post(0, 1, 900), gate.world.post(1, 1, 900)];
    assert_eq!(gate.offer(&posts[0]), Ok(vec![Verdict::MustHold]));
    assert_eq!(gate.offer(&posts[0]), Err(AdmissionError::AlreadyPending));
    let early = gate.world.trade([(0, 2), (1, 1)], 100);
    assert_eq!(gate.offer(&early), refused(RejectCode::InitialMargin));
    assert_eq!(gate.offer(&posts[1]), Ok(vec![Verdict::MustHold]));
    // In their lanes the posts come first, whatever happens.
    let trade = gate.world.trade([(0, 2), (1, 2)], 100);
    assert_eq!(gate.offer(&trade), Ok(vec![Verdict::MustHold; 2]));
    let execution = gate.commit(ME, &[posts[0].clone(), posts[1].clone(), trade]);
    assert_eq!(codes(&execution), [None; 3]);
    assert!(gate.admission.is_empty());

    // Margin for either of two trades, not for both: which one comes to pass depends on the order.
    let deep = gate.world.post(2, 1, 100_000);
    gate.commit(0, &[deep]);
    let lots = 120;
    let one = gate.world.trade([(0, 3), (2, 2)], lots);
    let mut other = gate.world.trade([(0, 0), (2, 3)], lots).operation;
    other.signers[0].lane = 7;
    let other = gate.world.keys.sign_operation(&[0, 2], other);
    assert_eq!(gate.offer(&one), Ok(vec![Verdict::MustHold; 2]));
    let verdicts = gate.offer(&other);
    assert_eq!(verdicts, Ok(vec![Verdict::Open, Verdict::MustHold]));
    let account = gate.world.keys.account(0);
    let found = gate.admission.reasons(account).unwrap();
    assert_eq!(found.reasons.outlook.verdict, Verdict::Open);
    assert_eq!(found.operations.len(), 2);
    assert_eq!(found.reasons.explanation.operations.len(), 2);
    let execution = gate.commit(ME, &[one, other]);
    assert_eq!(codes(&execution), [None, Some(RejectCode::InitialMargin)]);
}

#[test]
fn pending_fills_count_one_by_one_and_a_batch_is_taken_whatever_becomes_of_them() {
    let mut gate = Gate::new();
    let posts = [(0, 900), (1, 90_000), (2, 1)];
    let posts = posts.map(|(owner, dollars)| gate.world.post(owner, 0, dollars));
    assert_eq!(codes(&gate.commit(0, &posts)), [None; 3]);
    let (holds, open) = (Verdict::MustHold, Verdict::Open);
    // Margin for one of the fills, or for two.
    let small = gate.world.batch(1, 0, &[(50, PRICE), (50, PRICE)]);
    assert_eq!(gate.offer(&small), Ok(vec![holds; 3]));
    // One of these is too dear, and the buyer has no margin for the other: neither is sure, and nothing is refused.
    let large = gate.world.batch(2, 1, &[(5, 2 * PRICE), (900, PRICE)]);
    assert_eq!(gate.offer(&large), Ok(vec![open, open, holds]));
    // The number after the next one can only come from elsewhere.
    let early = gate.world.batch(0, 1, &[(1, PRICE)]);
    let gap = Err(AdmissionError::Rejected(RejectCode::VenueSequenceGap));
    assert_eq!(Gate::new().offer(&early), gap);
    let execution = gate.commit(ME, &[small, large]);
    assert_eq!(codes(&execution), [None; 2]);
    let Outcome::Market { events, .. } = &execution.receipts[1].outcome else {
        panic!("a market's operation");
    };
    let refused = [RejectCode::PriceBand, RejectCode::InitialMargin].map(Err);
    assert_eq!(fills_of(events), refused);
    assert!(gate.admission.is_empty());

    // What a line has reserved is not counted again, though there is margin for nothing beside it.
    let (venue, feed) = (gate.world.keys.account(2), ETH_FEED);
    let buyer = gate.world.keys.account(0);
    let robust = |gate: &Gate| {
        gate.admission
            .reasons(buyer)
            .unwrap()
            .reasons
            .outlook
            .robust
    };
    let grant = Body::GrantBudget {
        venue,
        feed,
        amount: robust(&gate).unsigned_abs(),
    };
    let grant = gate.world.keys.sign(&[(0, 1)], grant);
    assert_eq!(codes(&gate.commit(0, &[grant])), [None]);
    assert_eq!(robust(&gate), 0);
    let covered = gate.world.batch(3, 2, &[(5, PRICE), (5, PRICE)]);
    assert_eq!(gate.offer(&covered), Ok(vec![holds; 3]));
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

#[test]
fn numbers_and_free_balances_are_reserved_until_they_are_used() {
    let refused = |code| Err(AdmissionError::Rejected(code));
    let mut gate = Gate::new();
    let to = gate.world.keys.account(1);
    let send = |gate: &Gate, sequence, dollars: u128| {
        let (asset, amount) = (QUOTE, dollars * DOLLAR);
        let body = Body::Transfer { to, asset, amount };
        gate.world.keys.sign(&[(0, sequence)], body)
    };
    let first = send(&gate, 0, 600_000);
    assert!(gate.offer(&first).is_ok());
    let again = send(&gate, 0, 1);
    assert_eq!(gate.offer(&again), refused(RejectCode::BadSequence));
    let beyond = send(&gate, 1, 600_000);
    assert_eq!(gate.offer(&beyond), refused(RejectCode::InsufficientFree));
    let within = send(&gate, 1, 400_000);
    assert!(gate.offer(&within).is_ok());
    assert_eq!(gate.admission.len(), 2);
    // Another validator orders them: their numbers are taken, so nothing is pending any more.
    let execution = gate.commit(0, &[first, within]);
    assert_eq!(codes(&execution), [None; 2]);
    assert!(gate.admission.is_empty());
    assert_eq!(gate.world.account(0).free_of(QUOTE), 0);
    assert_eq!(gate.world.account(1).free_of(QUOTE), 2_000_000 * DOLLAR);
}

#[test]
fn what_costs_nothing_keeps_out_no_price_and_no_keeper() {
    let mut gate = Gate::new();
    let until = |signed: &SignedOperation, round| {
        let mut other = signed.clone();
        other.operation.valid_until_round = Round(round);
        other
    };
    let refused = |code: RejectCode| Err(code.into());
    let unsigned = |gate: &Gate, body| gate.world.keys.sign(&[], body);

    // One statement waits once, and once more in an envelope that may expire.
    let price = gate.world.price(2, PRICE);
    let (hasty, sure) = (until(&price, 1), until(&price, 1_000));
    assert_eq!(gate.offer(&hasty), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&price, 2)),
        refused(RejectCode::DoneAlready)
    );
    assert_eq!(gate.offer(&sure), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&price, 1_001)),
        refused(RejectCode::DoneAlready)
    );

    // What is past, or about nothing, is not taken, whatever waits.
    let old = gate.world.price(1, PRICE);
    assert_eq!(gate.offer(&old), refused(RejectCode::OldRound));
    let listed = gate
        .world
        .keys
        .list(listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual));
    assert_eq!(gate.offer(&listed), refused(RejectCode::ParameterVersion));
    let (instrument, accounts) = (PERPETUAL, 1);
    let page = unsigned(
        &gate,
        Body::ExpirePage {
            instrument,
            accounts,
        },
    );
    assert_eq!(gate.offer(&page), refused(RejectCode::NotSettled));
    let new = InstrumentId(2);
    let fund_new = unsigned(&gate, Body::Fund { instrument: new });
    assert_eq!(gate.offer(&fund_new), refused(RejectCode::NoInstrument));
    let listing = gate
        .world
        .keys
        .list(listing_of(new, ETH_FEED, Terms::Perpetual));
    assert_eq!(gate.offer(&listing), Ok(vec![]));
    assert_eq!(gate.offer(&fund_new), Ok(vec![]));
    let nothing = InstrumentId(3);
    let fund_nothing = unsigned(
        &gate,
        Body::Fund {
            instrument: nothing,
        },
    );
    assert_eq!(gate.offer(&fund_nothing), refused(RejectCode::NoInstrument));

    // A deposit follows the one before it, if that is sure to come.
    let [first, second, third] = [0, 1, 2].map(|number| gate.world.keys.deposit(number, 0, 1));
    assert_eq!(gate.offer(&until(&first, 1)), Ok(vec![]));
    assert_eq!(gate.offer(&second), refused(RejectCode::DependencyMissing));
    assert_eq!(gate.offer(&first), Ok(vec![]));
    assert_eq!(gate.offer(&third), refused(RejectCode::DependencyMissing));
    assert_eq!(gate.offer(&second), Ok(vec![]));

    // Funding waits once for each price.
    let fund = unsigned(&gate, Body::Fund { instrument });
    assert_eq!(gate.offer(&until(&fund, 1_000)), Ok(vec![]));
    assert_eq!(
        gate.offer(&until(&fund, 1_001)),
        refused(RejectCode::DoneAlready)
    );
    let next = gate.world.price(3, PRICE);
    assert_eq!(gate.offer(&next), Ok(vec![]));
    assert_eq!(gate.offer(&until(&fund, 1_001)), Ok(vec![]));

    // Its place is free once it is executed.
    gate.commit(ME, &[hasty, sure, until(&fund, 1_001)]);
    assert_eq!(gate.offer(&until(&fund, 1_002)), Ok(vec![]));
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
fn a_client_beyond_the_range_of_margin_holds_up_no_batch() {
    let mut gate = Gate::new();
    let (instrument, strike, expiry_ms) = (InstrumentId(2), PRICE, 10_000);
    let listing = listing_of(instrument, ETH_FEED, Terms::Call { strike, expiry_ms });
    let keys = &gate.world.keys;
    let leg = Leg {
        instrument,
        lots: 1,
        price: PRICE / 100,
    };
    let opened = [
        keys.list(listing),
        keys.price(ETH_FEED, round_of(2, 2_000, PRICE, &[expiry_ms], &[])),
        gate.world.post(0, 0, 900),
        gate.world.post(1, 0, 900),
        keys.sign(&[(0, 1), (1, 1)], Body::Trade(vec![leg])),
    ];
    assert_eq!(codes(&gate.commit(0, &opened)), [None; 5]);
    // Doubts from before the chain went over, as large as they can be.
    let cash = i128::try_from(gate.world.account(0).collateral_of(QUOTE)).unwrap();
    let most = i128::try_from(SUPPLY_MAX).unwrap() - 1;
    let amounts = [vec![most; 15], vec![CASH_LIMIT - 1 - cash - 15 * most]].concat();
    for (name, cash) in (2..).zip(amounts) {
        let signed = gate.world.keys.sign(&[(0, name.into())], doubt(name, cash));
        gate.world.ledger.market().unwrap().with(|market| {
            let clock = market.clock();
            let (round, now_ms, epoch) = (clock.round, clock.now_ms, clock.epoch);
            let context = Context {
                round,
                now_ms,
                epoch,
            };
            drop(market.apply(context, &signed).unwrap());
        });
    }
    for _ in 0..10 {
        gate.commit(0, &[]);
    }
    let statement = SettlementStatement {
        chain: gate.world.genesis.chain_id(),
        feed: ETH_FEED,
        expiry_ms,
        price: 2 * PRICE,
    };
    let (keys, accounts) = (&gate.world.keys, 8);
    let signature = keys.certify(&statement.signing_bytes());
    let page = Body::ExpirePage {
        instrument,
        accounts,
    };
    let paid = [Body::SettlePrice(statement, signature), page].map(|body| keys.sign(&[], body));
    assert_eq!(codes(&gate.commit(0, &paid)), [None; 2]);
    let batch = gate.world.batch(0, 0, &[(1, PRICE)]);
    // Of the buyer nothing can be said.
    assert_eq!(gate.offer(&batch).map(|verdicts| verdicts.len()), Ok(2));
    assert_eq!(codes(&gate.commit(ME, &[batch])), [None]);
}

#[test]
fn what_only_a_line_of_credit_stands_against_is_refused_at_once() {
    let mut gate = Gate::new();
    let grant = Body::GrantBudget {
        venue: gate.world.keys.account(2),
        feed: ETH_FEED,
        amount: 800 * DOLLAR,
    };
    let granted = [
        gate.world.post(0, 0, 900),
        gate.world.keys.sign(&[(0, 1)], grant),
    ];
    assert_eq!(codes(&gate.commit(0, &granted)), [None; 2]);
    let (asset, amount) = (QUOTE, 200 * DOLLAR);
    let keys = &gate.world.keys;
    let release = keys.sign(&[(0, 2)], Body::Release { asset, amount });
    let code = RejectCode::RobustMargin;
    assert_eq!(gate.offer(&release), Err(code.into()));
    assert_eq!(codes(&gate.commit(0, &[release])), [Some(code)]);
}

#[test]
fn pages_that_may_expire_wait_once_for_each_instrument() {
    let mut gate = Gate::new();
    let (expiry_ms, instruments) = (10_000, [2, 3].map(InstrumentId));
    let listings = instruments.map(|id| listing_of(id, ETH_FEED, Terms::Future { expiry_ms }));
    let listings = listings.map(|listing| gate.world.keys.list(listing));
    assert_eq!(codes(&gate.commit(0, &listings)), [None; 2]);
    for _ in 0..10 {
        gate.commit(0, &[]);
    }
    let statement = SettlementStatement {
        chain: gate.world.genesis.chain_id(),
        feed: ETH_FEED,
        expiry_ms,
        price: PRICE,
    };
    let signature = gate.world.keys.certify(&statement.signing_bytes());
    let settled = gate
        .world
        .keys
        .sign(&[], Body::SettlePrice(statement, signature));
    assert_eq!(gate.offer(&settled), Ok(vec![]));
    let mut page = |instrument, accounts| {
        let mut page = gate.world.keys.sign(
            &[],
            Body::ExpirePage {
                instrument,
                accounts,
            },
        );
        page.operation.valid_until_round = Round(30);
        gate.offer(&page)
    };
    assert_eq!(instruments.map(|id| page(id, 1)), [Ok(vec![]), Ok(vec![])]);
    assert_eq!(page(instruments[0], 2), Err(RejectCode::DoneAlready.into()));
}

#[test]
fn nobody_takes_the_number_of_an_account_that_is_not_its_own() {
    let mut gate = Gate::new();
    let owner = IdentitySecret::from_bytes(&[77; 32]);
    let body = Body::CreateAccount {
        owner: owner.public(),
        sub: 0,
    };
    let mut signed = gate.world.keys.sign(&[(0, 0)], body);
    for (account, verdict) in [
        (AccountId([9; 32]), Err(RejectCode::KeyScope.into())),
        (AccountId::derive(&owner.public(), 0), Ok(vec![])),
    ] {
        signed.operation.signers[0].account = account;
        let id = signed.operation.id();
        signed.signatures = vec![owner.sign(DomainTag::SettlementSignature, &id.0)];
        assert_eq!(gate.offer(&signed), verdict);
    }
}

#[test]
fn what_nobody_signs_waits_once_and_is_done_once_a_round() {
    let mut gate = Gate::new();
    let account = gate.world.keys.account(0);
    let mark = |gate: &Gate, round| {
        let mut mark = gate.world.keys.sign(&[], Body::Mark { account });
        mark.operation.valid_until_round = Round(round);
        mark
    };
    let marks = [mark(&gate, 1_000), mark(&gate, 1_001)];
    assert_eq!(gate.offer(&marks[0]), Ok(vec![]));
    assert_eq!(gate.offer(&marks[1]), Err(RejectCode::DoneAlready.into()));
    let again = Some(RejectCode::DoneAlready);
    assert_eq!(codes(&gate.commit(ME, &marks)), [None, again]);
    // The next round is another one.
    assert_eq!(gate.offer(&marks[1]), Ok(vec![]));
    assert_eq!(codes(&gate.commit(ME, &marks[1..])), [None]);
}
