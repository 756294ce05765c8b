//! Mallory and Bob are one person, who would leave Mallory's losses to everybody else.

use quorate_margin::Terms;
use quorate_settlement::simulation::{ETH_FEED, listing_of};
use quorate_settlement::{Body, Leg};
use quorate_types::{InstrumentId, RejectCode, RulesNumber};

use crate::support::{
    BOB, Bench, DOLLAR, EXPIRY_MS, MALLORY, ONE, PERPETUAL, SPOT, START_MS, VENUE, id,
};

const NOT_REDUCING: Result<(), RejectCode> = Err(RejectCode::NotRiskReducing);

fn under(rules: RulesNumber) -> Bench {
    let mut bench = Bench::new();
    bench.market.set_rules(rules);
    bench
}

fn equity(bench: &mut Bench) -> i128 {
    bench.market.standing(id(MALLORY)).unwrap().equity
}

/// Mallory gets so many perpetuals from Bob, each at its price.
fn deal(bench: &mut Bench, legs: &[(i64, i64)]) -> Result<(), RejectCode> {
    let leg = |(lots, price): &(i64, i64)| Bench::leg(PERPETUAL, *lots, price * ONE);
    let legs: Vec<Leg> = legs.iter().map(leg).collect();
    bench.apply(&[MALLORY, BOB], Body::Trade(legs)).map(drop)
}

/// The same at the venue.
fn fill(bench: &mut Bench, lots: i64, price: i64) -> Result<(), RejectCode> {
    let (size, price) = (lots.unsigned_abs(), price * ONE);
    let (buyer, seller) = if lots > 0 {
        (MALLORY, BOB)
    } else {
        (BOB, MALLORY)
    };
    let buy = bench.order(buyer, true, size, price);
    let sell = bench.order(seller, false, size, price);
    let batch = bench.batch(vec![bench.fill(buy, sell, size, price)]);
    let applied = bench.apply(&[VENUE], batch)?;
    let mut verdicts = quorate_settlement::fills_of(&applied.events);
    verdicts.pop().unwrap()
}

#[test]
fn closing_gives_away_no_more_than_an_account_has_to_spare() {
    for (rules, verdict) in [
        (RulesNumber::FIRST, Ok(())),
        (RulesNumber::NEWEST, NOT_REDUCING),
    ] {
        let mut bench = under(rules);
        deal(&mut bench, &[(12_000, 2_000)]).unwrap();
        bench.price(1_960 * ONE);
        // Opposite legs make any price.
        assert_eq!(
            deal(&mut bench, &[(15_500, 2_058), (-27_499, 1_862)]),
            verdict
        );
        assert_eq!(equity(&mut bench) < 0, verdict.is_ok());
    }
}

#[test]
fn below_maintenance_margin_equity_leaves_no_faster_than_risk() {
    let mut bench = Bench::new();
    deal(&mut bench, &[(8_000, 2_000)]).unwrap();
    for price in [1_850, 1_700, 1_550] {
        bench.price(price * ONE);
    }
    // 3,968 are left, of which half may go with half of the lots: 49 for each unit, less the fee.
    assert_eq!(equity(&mut bench), 3_968 * DOLLAR);
    assert_eq!(deal(&mut bench, &[(-4_000, 1_495)]), NOT_REDUCING);
    assert_eq!(deal(&mut bench, &[(-4_000, 1_505)]), Ok(()));
    // Who is worth less than nothing passes a part of that on with the lots.
    bench.price(1_450 * ONE);
    assert!(equity(&mut bench) < 0);
    assert_eq!(deal(&mut bench, &[(-1_000, 1_490)]), NOT_REDUCING);
    assert_eq!(deal(&mut bench, &[(-1_000, 1_500)]), Ok(()));
}

#[test]
fn a_line_without_money_behind_it_pays_out_nothing() {
    for (rules, stays_solvent) in [(RulesNumber::FIRST, false), (RulesNumber::NEWEST, true)] {
        let mut bench = under(rules);
        let (venue, feed, amount) = (id(VENUE), ETH_FEED, 40_000 * DOLLAR.unsigned_abs());
        bench.done(
            &[MALLORY],
            Body::GrantBudget {
                venue,
                feed,
                amount,
            },
        );
        fill(&mut bench, 4_000, 2_000).unwrap();
        bench.price(1_950 * ONE);
        deal(&mut bench, &[(-3_999, 1_853)]).unwrap();
        // Fills refill the line, and what closes them beside it draws nothing.
        let cycle = |bench: &mut Bench| {
            fill(bench, -4_000, 1_972)?;
            deal(bench, &[(3_998, 2_047)])?;
            fill(bench, 4_000, 1_928)?;
            deal(bench, &[(-3_998, 1_853)])
        };
        cycle(&mut bench).unwrap();
        let ended = (0..20).try_for_each(|_| cycle(&mut bench));
        assert_eq!(ended, if stays_solvent { NOT_REDUCING } else { Ok(()) });
        let standing = bench.market.standing(id(MALLORY)).unwrap();
        assert_eq!(
            standing.maintenance >= 0 && standing.equity >= 0,
            stays_solvent
        );
    }
}

#[test]
fn options_are_not_counted_at_more_than_they_are_worth_between_two_nodes() {
    let short = Err(RejectCode::InitialMargin);
    for (rules, verdict) in [(RulesNumber::FIRST, Ok(())), (RulesNumber::NEWEST, short)] {
        let mut bench = under(rules);
        bench.post(BOB, 1_000_000);
        let (strike, expiry_ms) = (1_960 * ONE, EXPIRY_MS);
        let straddle = [
            (InstrumentId(20), Terms::Call { strike, expiry_ms }),
            (InstrumentId(21), Terms::Put { strike, expiry_ms }),
        ];
        for (instrument, terms) in straddle {
            let body = bench.setting.list(listing_of(instrument, ETH_FEED, terms));
            bench.done(&[], body);
        }
        bench.pass(1, EXPIRY_MS - START_MS - 3_600_000);
        bench.price(SPOT);
        bench.price(strike);
        let legs = straddle.map(|(instrument, _)| Bench::leg(instrument, 100_000, 6 * ONE));
        bench.trade(MALLORY, BOB, &legs);
        assert_eq!(
            deal(&mut bench, &[(25_000, 2_058), (-24_999, 1_862)]),
            verdict
        );
        let standing = bench.market.standing(id(MALLORY)).unwrap();
        assert!(standing.robust >= 0);
        assert_eq!(standing.equity < 0, verdict.is_ok());
        let is_covered = (1_900..2_020).all(|price| {
            bench.price(price * ONE);
            let standing = bench.market.standing(id(MALLORY)).unwrap();
            standing.maintenance <= standing.equity
        });
        assert_eq!(is_covered, verdict.is_err());
    }
}
