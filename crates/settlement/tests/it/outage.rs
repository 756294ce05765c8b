//! One feed is out, and accounts that have next to nothing on it.

use quorate_settlement::simulation::{BTC, BTC_FEED, ETH, QUOTE, round_of};
use quorate_settlement::{Body, NamedRound};
use quorate_types::{RejectCode, RulesNumber};

use crate::support::{ALICE, BOB, Bench, MALLORY, ONE, PERPETUAL, SPOT, id};

fn price_btc(bench: &mut Bench) {
    let round = round_of(1, bench.context.now_ms, 60_000 * ONE, &[], &[]);
    let body = bench.setting.oracle(&bench.market, BTC_FEED, round);
    bench.done(&[], body);
}

/// Bob has an atom of BTC as collateral, whose price has gone stale since.
fn outage(rules: RulesNumber) -> Bench {
    let mut bench = Bench::new();
    bench.market.set_rules(rules);
    price_btc(&mut bench);
    bench.bring(BOB, BTC, 1).unwrap();
    bench.pass(1, 1_800_001);
    bench.price(SPOT);
    bench
}

#[test]
fn no_account_hides_from_a_call_behind_a_stale_price() {
    let stale = Err(RejectCode::StalePrice);
    for (rules, posted, called) in [
        (RulesNumber::FIRST, Ok(()), stale),
        (RulesNumber::NEWEST, stale, Ok(())),
    ] {
        let mut bench = outage(rules);
        bench.breach();
        assert_eq!(bench.bring(MALLORY, BTC, 1), posted);
        let call = bench.call(MALLORY);
        assert_eq!(bench.apply(&[], call).map(drop), called);
        // Who depends on that feed anyway may add to what it has.
        assert_eq!(bench.bring(BOB, BTC, 1), Ok(()));
    }
}

#[test]
fn collateral_without_a_fresh_price_can_be_released_whole() {
    let stale = Err(RejectCode::StalePrice);
    for (rules, freed) in [(RulesNumber::FIRST, stale), (RulesNumber::NEWEST, Ok(()))] {
        let mut bench = outage(rules);
        bench.bring(BOB, BTC, 1).unwrap();
        let mut release = |asset, amount| {
            let released = bench.apply(&[BOB], Body::Release { asset, amount });
            released.map(drop)
        };
        assert_eq!([release(QUOTE, 1), release(BTC, 1)], [stale; 2]);
        assert_eq!(release(BTC, 2), freed);
        let trade = Body::Trade(vec![Bench::leg(PERPETUAL, 1, SPOT)]);
        assert_eq!(bench.apply(&[ALICE, BOB], trade).map(drop), freed);
    }
}

#[test]
fn collateral_stays_while_positions_have_no_fresh_price() {
    let mut bench = outage(RulesNumber::NEWEST);
    bench.bring(ALICE, ETH, 1).unwrap();
    bench.trade(ALICE, MALLORY, &[Bench::leg(PERPETUAL, 1, SPOT)]);
    bench.pass(1, 1_900_000);
    let (asset, amount) = (ETH, 1);
    let released = bench.apply(&[ALICE], Body::Release { asset, amount });
    assert_eq!(released, Err(RejectCode::StalePrice));
}

#[test]
fn an_atom_of_other_collateral_voids_no_call() {
    let old = Err(RejectCode::OldRound);
    for (rules, called) in [(RulesNumber::FIRST, old), (RulesNumber::NEWEST, Ok(()))] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        price_btc(&mut bench);
        bench.breach();
        let call = bench.call(MALLORY);
        bench.bring(MALLORY, BTC, 1).unwrap();
        // The feeds of positions must be named under all rules.
        let (account, mut rounds) = (id(MALLORY), bench.rounds_of(MALLORY));
        rounds.retain(|named| named.feed == BTC_FEED);
        let blind = bench.apply(&[], Body::MarginCall { account, rounds });
        assert_eq!(blind.map(drop), old);
        bench.pass(1, 0);
        assert_eq!(bench.apply(&[], call).map(drop), called);
    }
}

#[test]
fn a_call_hangs_on_the_rounds_of_positions_alone() {
    let mut bench = Bench::new();
    price_btc(&mut bench);
    bench.breach();
    // Else its owner takes the place of a true call in a pool, with one that fails.
    let (account, mut rounds) = (id(MALLORY), bench.rounds_of(MALLORY));
    let (feed, round) = (BTC_FEED, 0);
    rounds.push(NamedRound { feed, round });
    bench.bring(MALLORY, BTC, 1).unwrap();
    let call = Body::MarginCall {
        account,
        rounds: rounds.clone(),
    };
    bench.done(&[], call);
    bench.pass(4, 0);
    let mut slice = bench.liquidate(MALLORY, 1, 0);
    let Body::Liquidate { rounds: named, .. } = &mut slice else {
        panic!("a slice");
    };
    *named = rounds;
    assert_eq!(bench.apply(&[ALICE], slice), Err(RejectCode::OldRound));
}

#[test]
fn strangers_tie_nobody_to_a_feed() {
    let is_posted = |bench: &mut Bench, number| {
        let held = |bench: &Bench| {
            bench
                .market
                .account(&id(number))
                .unwrap()
                .collateral_of(BTC)
        };
        let before = held(bench);
        let mut abroad = bench.market.abroad();
        abroad.receive(id(number), BTC, 1).unwrap();
        abroad.post(id(number), BTC, 1);
        abroad.finish();
        held(bench) > before
    };
    let mut bench = Bench::new();
    price_btc(&mut bench);
    bench.bring(BOB, BTC, 1).unwrap();
    assert!(is_posted(&mut bench, BOB));
    assert!(!is_posted(&mut bench, ALICE));
    // Else Bob would never know how much to release.
    assert!(!is_posted(&mut outage(RulesNumber::NEWEST), BOB));
}
