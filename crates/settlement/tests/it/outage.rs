//! One feed is out, and accounts that have next to nothing on it.

use quorate_settlement::Body;
use quorate_settlement::simulation::{BTC, BTC_FEED, ETH, QUOTE, round_of};
use quorate_types::{RejectCode, RulesNumber};

use crate::support::{ALICE, BOB, Bench, MALLORY, ONE, PERPETUAL, SPOT};

/// Bob has an atom of BTC as collateral, whose price has gone stale since.
fn outage(rules: RulesNumber) -> Bench {
    let mut bench = Bench::new();
    bench.market.set_rules(rules);
    let round = round_of(1, bench.context.now_ms, 60_000 * ONE, &[], &[]);
    let body = bench.setting.oracle(&bench.market, BTC_FEED, round);
    bench.done(&[], body);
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
