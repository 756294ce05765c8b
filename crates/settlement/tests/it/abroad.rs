//! What comes from other shards, goes there, or is held for what they decide (SE16).

use std::collections::BTreeMap;

use quorate_settlement::limits::ABROAD_MAX;
use quorate_settlement::simulation::{QUOTE, owner_of};
use quorate_settlement::{Body, Event, Market, Status};
use quorate_types::{Bucket, RejectCode};

use crate::support::{ALICE, BOB, Bench, DOLLAR, MALLORY, id};

const NEWCOMER: u8 = 7;

fn free(bench: &Bench, who: u8) -> u128 {
    bench.market.account(&id(who)).unwrap().free_of(QUOTE)
}

#[test]
fn what_is_held_is_nobodys_until_it_is_decided() {
    let mut bench = Bench::new();
    let all = free(&bench, ALICE);
    let mut abroad = bench.market.abroad();
    assert_eq!(abroad.hold(id(ALICE), QUOTE, all), Ok(()));
    let short = Err(RejectCode::InsufficientFree);
    assert_eq!(abroad.hold(id(ALICE), QUOTE, 1), short);
    assert_eq!(abroad.release(id(BOB), QUOTE, 1), short);
    abroad.finish();
    assert_eq!(bench.market.check(), Ok(()));
    let transfer = Body::Transfer {
        to: id(BOB),
        asset: QUOTE,
        amount: 1,
    };
    let refused = bench.apply(&[ALICE], transfer).map(drop);
    assert_eq!(refused, short);
    let restored = Market::restore(*bench.market.facts(), bench.market.entries()).unwrap();
    assert_eq!(restored.digest(), bench.market.digest());

    let mut abroad = bench.market.abroad();
    assert_eq!(abroad.totals(QUOTE).1, all);
    assert_eq!(abroad.release(id(ALICE), QUOTE, 100), Ok(()));
    assert_eq!(abroad.send_held(id(ALICE), QUOTE, all - 100), Ok(()));
    assert_eq!(abroad.totals(QUOTE).1, 0);
    abroad.finish();
    assert_eq!(free(&bench, ALICE), 100);
    assert_eq!(bench.market.holds(&id(ALICE)).unwrap().lock_version, 3);
    assert_eq!(bench.market.check(), Ok(()));
}

/// Deposits come in order and can neither wait nor go back.
#[test]
fn whatever_other_shards_certify_there_is_room_for_deposits() {
    let mut bench = Bench::new();
    let mut abroad = bench.market.abroad();
    let there = abroad.totals(QUOTE).0;
    let most = ABROAD_MAX - 1 - there;
    assert_eq!(abroad.receive(id(BOB), QUOTE, most), Ok(()));
    let refused = Err(RejectCode::Overflow);
    assert_eq!(abroad.receive(id(BOB), QUOTE, 1), refused);
    abroad.finish();
    assert_eq!(bench.market.check(), Ok(()));
    let before = free(&bench, ALICE);
    bench.deposit(ALICE, 1_000_000_000);
    assert_eq!(free(&bench, ALICE), before + 1_000_000_000_000_000);
}

#[test]
fn one_payment_that_is_posted_ends_a_margin_call() {
    let mut bench = Bench::new();
    bench.breach();
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    let (amount, posted) = (20_000 * DOLLAR.unsigned_abs(), bench.collateral(MALLORY));
    // What is free stands behind nothing.
    let mut abroad = bench.market.abroad();
    assert_eq!(abroad.receive(id(MALLORY), QUOTE, amount), Ok(()));
    assert_eq!(abroad.finish().events, []);
    std::assert_matches!(bench.status(MALLORY), Status::Called { .. });

    let mut abroad = bench.market.abroad();
    assert_eq!(abroad.receive(id(MALLORY), QUOTE, amount), Ok(()));
    abroad.post(id(MALLORY), QUOTE, amount);
    let applied = abroad.finish();
    let account = id(MALLORY);
    assert_eq!(applied.events, [Event::Cured { account }]);
    let buckets = applied
        .deltas
        .iter()
        .map(|delta| (delta.bucket, delta.change));
    let more = i128::try_from(amount).unwrap();
    assert_eq!(buckets.collect::<Vec<_>>(), [(Bucket::Collateral, more)]);
    assert_eq!(bench.status(MALLORY), Status::Active);
    assert_eq!(bench.collateral(MALLORY), posted + amount);
    assert_eq!(free(&bench, MALLORY), amount);
    assert_eq!(bench.market.check(), Ok(()));
}

#[test]
fn what_cannot_be_posted_stays_free() {
    let mut bench = Bench::new();
    let owner = owner_of(NEWCOMER);
    bench.done(&[NEWCOMER], Body::CreateAccount { owner, sub: 0 });
    bench.done(&[NEWCOMER], Body::CloseAccount);
    let mut abroad = bench.market.abroad();
    for who in [NEWCOMER, ALICE] {
        assert_eq!(abroad.receive(id(who), QUOTE, 5), Ok(()));
        abroad.post(id(who), QUOTE, 5);
    }
    let buckets = abroad.finish().deltas.into_iter();
    let buckets = buckets.map(|delta| (delta.account, delta.bucket));
    let found: BTreeMap<_, _> = buckets.collect();
    let expected = [
        (id(NEWCOMER), Bucket::Free),
        (id(ALICE), Bucket::Collateral),
    ];
    assert_eq!(found, expected.into());
    assert_eq!(free(&bench, NEWCOMER), 5);
    assert_eq!(bench.market.check(), Ok(()));
}
