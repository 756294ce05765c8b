//! Numbers at the ends of their types.

use quorate_margin::{CASH_LIMIT, PRICE_LIMIT, QUANTITY_LIMIT, Terms};
use quorate_settlement::limits::SUPPLY_MAX;
use quorate_settlement::simulation::{ETH, ETH_FEED, QUOTE, Stamps, listing_of, owner_of};
use quorate_settlement::{Body, Market};
use quorate_types::{Hash32, InstrumentId, RejectCode, RulesNumber, ShardId};

use crate::support::{
    ALICE, BOB, Bench, CALL, CAROL, DOLLAR, EXPIRY_MS, IDLE, MALLORY, ONE, PERPETUAL, SPOT, VENUE,
    id,
};

#[test]
fn what_was_withdrawn_makes_room_for_deposits() {
    for (rules, fits) in [(RulesNumber::FIRST, 1), (RulesNumber::NEWEST, 5)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        let (asset, amount, destination) = (QUOTE, SUPPLY_MAX / 2, Hash32::ZERO);
        let mut taken = 0;
        while taken < 5 {
            let number = bench.deposits + taken;
            let body = bench
                .setting
                .deposit(number, owner_of(ALICE), asset, amount);
            if let Err(code) = bench.apply(&[], body) {
                assert_eq!(code, RejectCode::Overflow);
                break;
            }
            bench.done(
                &[ALICE],
                Body::Withdraw {
                    asset,
                    amount,
                    destination,
                },
            );
            taken += 1;
        }
        assert_eq!(taken, fits);
        assert!(bench.market.books(QUOTE).unwrap().are_balanced());
    }
}

#[test]
fn supplies_stop_at_their_limit() {
    let mut bench = Bench::new();
    let have = bench.market.asset(QUOTE).unwrap().deposited;
    for amount in [u128::MAX, SUPPLY_MAX, SUPPLY_MAX - have] {
        let body = bench
            .setting
            .deposit(bench.deposits, owner_of(ALICE), QUOTE, amount);
        assert_eq!(bench.apply(&[], body), Err(RejectCode::Overflow));
    }
    let most = SUPPLY_MAX - have - 1;
    let body = bench
        .setting
        .deposit(bench.deposits, owner_of(ALICE), QUOTE, most);
    bench.done(&[], body);
    let asset = QUOTE;
    bench.done(
        &[ALICE],
        Body::Post {
            asset,
            amount: most,
        },
    );
    let standing = bench.market.standing(id(ALICE)).unwrap();
    assert_eq!(
        standing.robust,
        i128::try_from(most).unwrap() + 500_000_000_000
    );
    bench.done(
        &[ALICE],
        Body::Release {
            asset,
            amount: most,
        },
    );
}

#[test]
fn quantities_and_prices_at_their_limits_are_refused_without_harm() {
    let mut bench = Bench::new();
    let mut bodies = Vec::new();
    for lots in [i64::MIN, i64::MAX, QUANTITY_LIMIT, 1 - QUANTITY_LIMIT] {
        for price in [
            1,
            SPOT,
            PRICE_LIMIT - 1,
            PRICE_LIMIT,
            i64::MAX,
            i64::MIN,
            0,
            -ONE,
        ] {
            bodies.push(Body::Trade(vec![Bench::leg(PERPETUAL, lots, price); 8]));
            bodies.push(Body::Novate(Bench::leg(PERPETUAL, lots, price)));
        }
    }
    for body in bodies {
        assert!(bench.apply(&[ALICE, BOB], body).is_err());
    }
    for lots in [u64::MAX, u64::MAX / 2, 1 << 47] {
        let buy = bench.order(ALICE, true, u64::MAX, i64::MAX);
        let sell = bench.order(BOB, false, u64::MAX, i64::MIN);
        let fill = bench.fill(buy, sell, lots, SPOT);
        assert!(bench.settle(vec![fill])[0].is_err());
    }
}

#[test]
fn the_largest_lots_and_prices_stay_in_range() {
    let mut bench = Bench::new();
    // Everything but a few digits of the supply, in two hands.
    for number in [ALICE, BOB] {
        let body = bench
            .setting
            .deposit(bench.deposits, owner_of(number), QUOTE, SUPPLY_MAX / 3);
        bench.deposits += 1;
        bench.done(&[], body);
        let (asset, amount) = (QUOTE, SUPPLY_MAX / 3);
        bench.done(&[number], Body::Post { asset, amount });
    }
    let huge = InstrumentId(60);
    let mut listing = listing_of(huge, ETH_FEED, Terms::Perpetual);
    listing.contract = quorate_margin::Contract::new(Terms::Perpetual, u32::MAX).unwrap();
    listing.open_interest_cap = u64::MAX;
    let body = bench.setting.list(listing);
    bench.done(&[], body);
    // 2^47 lots of 4,294 units at 2,000 are 2^90 atoms, and margin is a part of that.
    let leg = Bench::leg(huge, QUANTITY_LIMIT - 1, SPOT);
    bench.trade(ALICE, BOB, &[leg]);
    let more = Bench::leg(huge, 1, SPOT);
    let result = bench.apply(&[ALICE, BOB], Body::Trade(vec![more]));
    assert_eq!(result, Err(RejectCode::Overflow));
    bench.trade(
        BOB,
        ALICE,
        &[Bench::leg(huge, QUANTITY_LIMIT / 2 - 1, SPOT); 2],
    );
    bench.price(1_850 * ONE);
    for number in [ALICE, BOB] {
        bench.done(
            &[],
            Body::Mark {
                account: id(number),
            },
        );
    }
}

/// Alice, who has this much cash, gets all that may be pending, to the atom.
fn promise(bench: &mut Bench, cash: u128) {
    let most = i128::try_from(SUPPLY_MAX).unwrap() - 1;
    let last = CASH_LIMIT - 1 - i128::try_from(cash).unwrap() - 15 * most;
    for (name, cash) in (1..).zip([vec![most; 15], vec![last]].concat()) {
        let body = Body::CrossPrepare {
            cross: Hash32([name; 32]),
            cash,
            peers: vec![ShardId(7)],
            deadline: bench.context.round,
        };
        bench.done(&[ALICE], body);
    }
}

#[test]
fn what_is_at_hand_decides_nothing() {
    let mut bench = Bench::new();
    promise(&mut bench, 500_000 * DOLLAR.unsigned_abs());
    let (asset, amount) = (QUOTE, 1);
    let post = bench.signed(&[ALICE], Body::Post { asset, amount });
    let mut fresh = restored(&bench);
    let with_margin = bench.market.apply_with(bench.context, &post, &Stamps);
    assert_eq!(with_margin, Err(RejectCode::Overflow));
    assert_eq!(fresh.apply_with(bench.context, &post, &Stamps), with_margin);
}

#[test]
fn a_payoff_beyond_the_range_of_margin_stops_neither_the_expiry_nor_a_restart() {
    let beyond = Err(RejectCode::Overflow);
    for (rules, paid) in [(RulesNumber::FIRST, beyond), (RulesNumber::NEWEST, Ok(()))] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        for number in [ALICE, BOB] {
            bench.bring(number, QUOTE, SUPPLY_MAX / 3).unwrap();
        }
        let instrument = InstrumentId(60);
        list_largest(&mut bench, instrument);
        bench.trade(
            ALICE,
            BOB,
            &[Bench::leg(instrument, QUANTITY_LIMIT - 1, SPOT)],
        );
        settle_at(&mut bench, PRICE_LIMIT - 1);
        assert_eq!(page(&mut bench, instrument, 8), paid);
        restored(&bench);
    }
}

#[test]
fn collateral_beyond_the_range_of_margin_is_refused_though_no_escrow_can_be_made() {
    let beyond = Err(RejectCode::Overflow);
    for (rules, posted) in [(RulesNumber::FIRST, Ok(())), (RulesNumber::NEWEST, beyond)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        bench.trade(ALICE, BOB, &[Bench::leg(CALL, 1, 20 * ONE)]);
        let cash = bench.collateral(ALICE);
        promise(&mut bench, cash);
        // The payoff and what is pending are more than an escrow holds.
        settle_at(&mut bench, 2 * SPOT);
        page(&mut bench, CALL, 8).unwrap();
        bench.price(SPOT);
        let (asset, amount) = (ETH, 1_000_000 << 46);
        bench.bring(ALICE, asset, amount).unwrap();
        let body = bench
            .setting
            .deposit(bench.deposits, owner_of(ALICE), asset, amount);
        bench.done(&[], body);
        let post = bench.signed(&[ALICE], Body::Post { asset, amount });
        let applied = bench.market.apply_with(bench.context, &post, &Stamps);
        assert_eq!(applied.map(drop), posted);
        restored(&bench);
    }
}

/// Lists a future of the largest lots.
fn list_largest(bench: &mut Bench, instrument: InstrumentId) {
    let terms = Terms::Future {
        expiry_ms: EXPIRY_MS,
    };
    let mut listing = listing_of(instrument, ETH_FEED, terms);
    listing.contract = quorate_margin::Contract::new(terms, u32::MAX).unwrap();
    listing.open_interest_cap = u64::MAX;
    let body = bench.setting.list(listing);
    bench.done(&[], body);
}

fn settle_at(bench: &mut Bench, price: i64) {
    bench.pass(1, EXPIRY_MS - bench.context.now_ms);
    let body = bench
        .setting
        .settlement(&bench.market, ETH_FEED, EXPIRY_MS, price);
    bench.done(&[], body);
}

/// Pays a page out, after which an account may be beyond the range of margin.
fn page(bench: &mut Bench, instrument: InstrumentId, accounts: u32) -> Result<(), RejectCode> {
    let page = bench.signed(
        &[],
        Body::ExpirePage {
            instrument,
            accounts,
        },
    );
    let applied = bench.market.apply_with(bench.context, &page, &Stamps);
    bench.pass(1, 0);
    applied.map(drop)
}

fn restored(bench: &Bench) -> Market {
    let entries: Vec<_> = bench.market.entries().collect();
    Market::restore(*bench.market.facts(), entries).unwrap()
}

#[test]
fn the_largest_expiries_are_restored_while_they_are_half_paid() {
    let mut bench = Bench::new();
    for number in [ALICE, BOB] {
        bench.bring(number, QUOTE, SUPPLY_MAX / 3).unwrap();
    }
    let instruments = [60, 61, 62].map(InstrumentId);
    for instrument in instruments {
        list_largest(&mut bench, instrument);
        bench.trade(
            ALICE,
            BOB,
            &[Bench::leg(instrument, QUANTITY_LIMIT - 1, SPOT)],
        );
    }
    settle_at(&mut bench, PRICE_LIMIT - 1);
    for instrument in instruments {
        page(&mut bench, instrument, 1).unwrap();
    }
    assert!(restored(&bench).books(QUOTE).unwrap().are_balanced());
}

#[test]
fn whatever_the_cap_no_more_is_held_than_an_expiry_can_pay() {
    let capped = Err(RejectCode::OpenInterestCap);
    for (rules, third) in [(RulesNumber::FIRST, Ok(())), (RulesNumber::NEWEST, capped)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        // The longs are paid first.
        let mut all = [ALICE, BOB, CAROL, MALLORY, IDLE, VENUE];
        all.sort_by_key(|number| id(*number));
        for number in all {
            bench.bring(number, QUOTE, SUPPLY_MAX / 7).unwrap();
        }
        let instrument = InstrumentId(60);
        list_largest(&mut bench, instrument);
        let leg = Bench::leg(instrument, QUANTITY_LIMIT - 1, SPOT);
        for (pair, done) in [Ok(()), Ok(()), third].into_iter().enumerate() {
            let traded = bench.apply(&[all[pair], all[3 + pair]], Body::Trade(vec![leg]));
            assert_eq!(traded.map(drop), done);
        }
        settle_at(&mut bench, PRICE_LIMIT - 1);
        assert_eq!(page(&mut bench, instrument, 8).is_ok(), third.is_err());
    }
}

/// The page is refused under the first rules when all is paid, as the call of an account is looked at.
#[test]
fn a_last_page_that_is_taken_back_leaves_margin_as_a_restart_finds_it() {
    let beyond = Err(RejectCode::Overflow);
    for (rules, paid) in [(RulesNumber::FIRST, beyond), (RulesNumber::NEWEST, Ok(()))] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        let (dated, other, lots) = (InstrumentId(60), InstrumentId(61), QUANTITY_LIMIT / 2);
        list_largest(&mut bench, dated);
        let mut listing = listing_of(other, ETH_FEED, Terms::Perpetual);
        listing.contract = quorate_margin::Contract::new(Terms::Perpetual, u32::MAX).unwrap();
        listing.open_interest_cap = u64::MAX;
        let body = bench.setting.list(listing);
        bench.done(&[], body);
        // Alice has more cash than she paid: she is short of more than she is long of.
        let unit =
            u128::from(u32::MAX) * u128::from(lots.unsigned_abs()) / u128::from(ONE.unsigned_abs());
        let notional = unit * u128::from(SPOT.unsigned_abs());
        bench.bring(ALICE, QUOTE, notional / 8).unwrap();
        bench.bring(BOB, QUOTE, notional).unwrap();
        let legs = [
            Bench::leg(dated, lots, SPOT),
            Bench::leg(other, -lots * 3 / 2, SPOT),
        ];
        bench.trade(ALICE, BOB, &legs);
        for price in [2_150, 2_300] {
            bench.price(price * ONE);
        }
        let call = bench.call(ALICE);
        bench.done(&[], call);
        let highest = (CASH_LIMIT.unsigned_abs() - notional / 4) / unit;
        settle_at(&mut bench, highest.try_into().unwrap());
        assert_eq!(page(&mut bench, dated, 8), paid);
        let mut fresh = restored(&bench);
        assert_eq!(bench.market.standing(id(BOB)), fresh.standing(id(BOB)));
    }
}
