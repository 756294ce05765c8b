//! Payments from a payment shard that stand behind positions.

use quorate_margin::Terms;
use quorate_settlement::simulation::{ETH_FEED, listing_of, round_of};
use quorate_settlement::{Body as Operation, Leg, NamedRound, SignedOperation, Status};
use quorate_types::{Bucket, InstrumentId, MarketEvent};

use super::*;

pub(super) const PERPETUAL: InstrumentId = InstrumentId(1);
pub(super) const DOLLAR: u128 = 1_000_000;
/// Of an underlying of which a lot is a hundredth.
const PRICE: i64 = 200_000_000_000;

impl World {
    /// Two people on the market, each with so many dollars more there, and the instrument that they trade.
    pub(super) fn trading(dollars: u128) -> Self {
        let mut world = Self::new();
        let listing = listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual);
        let opened = [
            world.keys.list(listing),
            world.price(1, PRICE),
            world.keys.deposit(0, 0, dollars * DOLLAR),
            world.keys.deposit(1, 1, dollars * DOLLAR),
        ];
        assert_eq!(world.operate(&opened), [None; 4]);
        world
    }

    fn price(&self, round: u64, price: i64) -> SignedOperation {
        let round = round_of(round, 1_000 * round, price, &[], &[]);
        self.keys.price(ETH_FEED, round)
    }

    pub(super) fn operate(&mut self, operations: &[SignedOperation]) -> Vec<Option<RejectCode>> {
        let payload: Vec<Vec<u8>> = operations.iter().map(Encode::to_bytes).collect();
        self.shards[2].run_payload(&payload)
    }

    pub(super) fn on_market(&self, person: usize) -> Account {
        self.entry(EntryKey::Account(self.people[person].id))
            .unwrap()
    }
}

/// Lots that the first signer of a trade or the taker of a position gets.
pub(super) const fn lots(lots: i64) -> Leg {
    Leg {
        instrument: PERPETUAL,
        lots,
        price: PRICE,
    }
}

#[test]
fn one_payment_from_another_shard_ends_a_margin_call() {
    let mut world = World::trading(100_000);
    let asset = QUOTE;
    let amount = |dollars| dollars * DOLLAR;
    let posted = [(0, amount(40_000)), (1, amount(100_000))].map(|(person, amount)| {
        world
            .keys
            .sign(&[(person, 0)], Operation::Post { asset, amount })
    });
    assert_eq!(world.operate(&posted), [None; 2]);
    let bought = world
        .keys
        .sign(&[(0, 1), (1, 1)], Operation::Trade(vec![lots(8_000)]));
    let fall = [185_000_000_000, 170_000_000_000];
    let fall = [world.price(2, fall[0]), world.price(3, fall[1])];
    let call = Operation::MarginCall {
        account: world.people[0].id,
        rounds: vec![NamedRound {
            feed: ETH_FEED,
            round: 3,
        }],
    };
    let call = world.keys.sign(&[], call);
    assert_eq!(
        world.operate(&[vec![bought], fall.into(), vec![call]].concat()),
        [None; 4]
    );
    std::assert_matches!(world.on_market(0).status, Status::Called { .. });

    // What is on a payment shard came from the market.
    let leaves = world.send((MARKET, 0), (ONE, 2), amount(30_000), 2);
    assert_eq!(world.shards[2].run(&[leaves]), [None]);
    world.settle();
    let before = world.on_market(0);
    let pays = |post, number| world.pay((ONE, 2), (MARKET, 0), (amount(15_000), post), number);
    let (free, posts) = (pays(false, 0), pays(true, 1));
    assert_eq!(world.shard(ONE).run(&[free, posts]), [None; 2]);
    let delivery = world.shards[0].delivery_to(&world.shards[2], 0);
    assert_eq!(world.shards[2].run(&[delivery]), [None]);
    let outcome = &world.shards[2].last.as_ref().unwrap().receipts[0].outcome;
    let account = world.people[0].id;
    let delta = |bucket| BalanceDelta {
        account,
        asset,
        bucket,
        change: 15_000_000_000,
    };
    let expected = Outcome::Market {
        deltas: vec![delta(Bucket::Free), delta(Bucket::Collateral)],
        events: vec![MarketEvent::Cured { account }],
    };
    assert_eq!(*outcome, expected);
    let after = world.on_market(0);
    assert_eq!(after.status, Status::Active);
    assert_eq!(after.free_of(QUOTE), before.free_of(QUOTE) + amount(15_000));
    world.settle();
}

/// A payment shard has nothing that it could be posted to.
#[test]
fn what_is_posted_to_a_payment_shard_or_to_nobody_is_a_payment() {
    let mut world = World::new();
    let pays = |payee, number| world.pay((ONE, 0), (TWO, payee), (10, true), number);
    let (known, unknown) = (pays(1, 0), pays(3, 1));
    assert_eq!(world.shard(ONE).run(&[known, unknown]), [None; 2]);
    assert_eq!(world.free(ONE, 0), 980);
    world.settle();
    assert_eq!((world.free(ONE, 0), world.free(TWO, 1)), (990, 1_010));
}

/// Gains are paid when they are marked, also those whose loser cannot pay.
#[test]
fn no_more_leaves_a_market_than_is_in_it() {
    let mut world = World::trading(40_000);
    let (asset, amount) = (QUOTE, 40_000 * DOLLAR);
    let post = |person| {
        world
            .keys
            .sign(&[(person, 0)], Operation::Post { asset, amount })
    };
    let mut operations = vec![post(0), post(1)];
    let bought = Operation::Trade(vec![lots(-8_000)]);
    operations.push(world.keys.sign(&[(0, 1), (1, 1)], bought));
    let mut price = PRICE;
    for round in 2..10 {
        price = price / 100 * 91;
        let round = round_of(round, 1_000 + round, price, &[], &[]);
        operations.push(world.keys.price(ETH_FEED, round));
    }
    let account = world.people[0].id;
    operations.push(world.keys.sign(&[], Operation::Mark { account }));
    let amount = 90_000 * DOLLAR;
    operations.push(
        world
            .keys
            .sign(&[(0, 2)], Operation::Release { asset, amount }),
    );
    assert_eq!(world.operate(&operations), [None; 13]);
    let there = world.shards[2].supply().assets[&QUOTE].available;
    assert!(there < amount);

    let short = [Some(RejectCode::InsufficientFree)];
    let withdraw = |world: &mut World, amount, number| {
        let destination = Hash32::ZERO;
        let body = Operation::Withdraw {
            asset,
            amount,
            destination,
        };
        world.operate(&[world.keys.sign(&[(0, number)], body)])
    };
    assert_eq!(withdraw(&mut world, there + 1, 3), short);
    let leaves = world.send((MARKET, 0), (ONE, 2), there + 1, 4);
    assert_eq!(world.shards[2].run(&[leaves]), short);
    let too_much = swap(&world, 1, (there + 1, 5));
    let asked = submit(&world.shards[1], &world.people[1], &too_much, 0);
    assert_eq!(world.shard(TWO).run(&[asked]), [None]);
    world.settle();
    let outcome = Decision::Abort;
    let status = world.shards[1].status(TWO, too_much.id());
    assert_eq!(status, Some(AtomicStatus::Decided { outcome }));

    // What is held for others is not there either.
    let holds = swap(&world, 2, (30, 5));
    let asked = submit(&world.shards[1], &world.people[1], &holds, 1);
    assert_eq!(world.shard(TWO).run(&[asked]), [None]);
    let asks = world.shards[1].delivery_to(&world.shards[2], 2);
    assert_eq!(world.shards[2].run(&[asks]), [None]);
    assert_eq!(withdraw(&mut world, there - 29, 5), short);
    assert_eq!(withdraw(&mut world, there - 30, 6), [None]);
    world.settle();
    world.audit();
}
