//! Calls, auctions and losses, from the first shortage to the last atom.

use quorate_settlement::simulation::{ETH, ETH_FEED, QUOTE};
use quorate_settlement::{Body, Event, ParameterChange, Parameters, Status};
use quorate_types::{Epoch, RejectCode, RulesNumber};

use crate::support::{
    ALICE, BOB, Bench, CALL, CAROL, DOLLAR, EXPIRY_MS, FUTURE, IDLE, MALLORY, ONE, PERPETUAL, SPOT,
    START_MS, id,
};

/// Mallory's call has run out.
fn called() -> Bench {
    let mut bench = Bench::new();
    bench.breach();
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    bench.pass(4, 0);
    bench
}

#[test]
fn slices_go_until_the_account_has_initial_margin_and_no_further() {
    let mut bench = called();
    let before = bench.market.standing(id(MALLORY)).unwrap();
    assert!(before.maintenance < 0);
    // The least percentage that restores the buffer is found by asking for more and more.
    let most = (1..=100)
        .rev()
        .find(|percent| {
            let mut copy = bench.clone();
            let body = copy.liquidate(MALLORY, *percent, 20);
            copy.apply(&[CAROL], body).is_ok()
        })
        .unwrap();
    assert!((5..60).contains(&most), "{most}");
    let insurance = bench.market.asset(QUOTE).unwrap().insurance;
    let carol = bench.market.standing(id(CAROL)).unwrap();
    let body = bench.liquidate(MALLORY, most, 20);
    let applied = bench.done(&[CAROL], body);
    let after = bench.market.standing(id(MALLORY)).unwrap();
    assert!(after.initial >= 0);
    assert_eq!(bench.status(MALLORY), Status::Active);
    // 8,000 lots at 17, of which so many percent, at 0.2 %.
    let lots = 80 * i128::from(most);
    let penalty = lots * 17_000_000 * 20 / 10_000;
    let event = Event::Liquidated {
        account: id(MALLORY),
        penalty: penalty.unsigned_abs(),
    };
    assert!(applied.events.contains(&event));
    assert_eq!(before.equity - after.equity, penalty);
    let insured = bench.market.asset(QUOTE).unwrap().insurance - insurance;
    assert_eq!(insured, penalty.unsigned_abs() / 4);
    let gained = bench.market.standing(id(CAROL)).unwrap().equity - carol.equity;
    assert_eq!(gained, penalty - i128::try_from(insured).unwrap());
    // Whoever is well again is not liquidated.
    let again = bench.liquidate(MALLORY, 1, 0);
    assert_eq!(bench.apply(&[CAROL], again), Err(RejectCode::NotCallable));
}

#[test]
fn the_discount_grows_with_the_rounds() {
    let mut bench = called();
    for (rounds, granted) in [(0, 20), (1, 25), (3, 35), (200, 500)] {
        let mut copy = bench.clone();
        copy.pass(rounds, 0);
        assert_eq!(copy.market.auction_discount(&id(MALLORY)), Some(granted));
        let greedy = copy.liquidate(MALLORY, 1, granted + 1);
        assert_eq!(copy.apply(&[CAROL], greedy), Err(RejectCode::AuctionPrice));
        let fair = copy.liquidate(MALLORY, 1, granted);
        copy.done(&[CAROL], fair);
    }
    bench.pass(1, 0);
}

#[test]
fn a_call_that_is_cured_ends_and_a_recovered_price_is_no_breach() {
    let mut bench = called();
    bench.price(1_850 * ONE);
    let body = bench.liquidate(MALLORY, 1, 0);
    assert_eq!(bench.apply(&[CAROL], body), Err(RejectCode::NotCallable));
    bench.done(
        &[],
        Body::Mark {
            account: id(MALLORY),
        },
    );
    assert_eq!(bench.status(MALLORY), Status::Active);
}

#[test]
fn a_severe_shortage_is_liquidated_without_grace() {
    let mut bench = Bench::new();
    bench.breach();
    let mild = bench.liquidate(MALLORY, 1, 0);
    assert_eq!(bench.apply(&[CAROL], mild), Err(RejectCode::GraceRunning));
    bench.price(1_600 * ONE);
    let severe = bench.liquidate(MALLORY, 10, 0);
    bench.done(&[CAROL], severe);
    std::assert_matches!(bench.status(MALLORY), Status::Liquidating { .. });
    // What reduces its risk the owner may still do; nothing else.
    let release = Body::Release {
        asset: QUOTE,
        amount: 1,
    };
    assert_eq!(bench.apply(&[MALLORY], release), Err(RejectCode::Frozen));
    bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, -100, 1_600 * ONE)]);
}

/// Everybody's worth, and insurance with fees.
fn total(bench: &mut Bench) -> i128 {
    let asset = bench.market.asset(QUOTE).unwrap().clone();
    let specials = i128::try_from(asset.insurance + asset.fees).unwrap();
    let people = [ALICE, BOB, CAROL, MALLORY, IDLE];
    specials
        + people
            .map(|number| bench.market.standing(id(number)).unwrap().equity)
            .iter()
            .sum::<i128>()
}

#[test]
fn a_loss_is_paid_by_insurance_first_and_then_by_the_other_side_alone() {
    let mut bench = Bench::new();
    let leg = Bench::leg(PERPETUAL, 8_000, SPOT);
    bench.trade(MALLORY, ALICE, &[leg]);
    // Alice is short of 8,000, Bob of 4,000 that Carol holds; Idle has nothing.
    bench.trade(CAROL, BOB, &[Bench::leg(PERPETUAL, 4_000, SPOT)]);
    for price in [1_850, 1_700, 1_550, 1_450] {
        bench.price(price * ONE);
    }
    // 8,000 lots lost 5.5 each: 44,000, of a little less than 40,000.
    let missing = -bench.market.standing(id(MALLORY)).unwrap().equity;
    assert_eq!(missing, 4_000 * DOLLAR + 32 * DOLLAR);
    let absorb = bench.absorb(MALLORY);
    assert_eq!(bench.apply(&[], absorb), Err(RejectCode::GraceRunning));
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    bench.pass(4 + 6, 0);
    let sum = total(&mut bench);
    let before = [ALICE, BOB, CAROL, IDLE].map(|number| worth(&mut bench, number));
    let absorb = bench.absorb(MALLORY);
    let applied = bench.done(&[], absorb);
    let event = Event::Absorbed {
        account: id(MALLORY),
        insurance: 0,
        shared: missing.unsigned_abs(),
        left: 0,
    };
    assert!(applied.events.contains(&event));
    // Alice has the larger part of what she owns at stake: her 8,000 are closed first, all of them.
    let after = [ALICE, BOB, CAROL, IDLE].map(|number| worth(&mut bench, number));
    assert_eq!(after[0], before[0] - missing);
    assert_eq!(after[1..], before[1..]);
    let mallory = bench.market.account(&id(MALLORY)).unwrap();
    assert!(mallory.positions.is_empty() && mallory.debt == 0);
    assert_eq!(mallory.status, Status::Active);
    assert_eq!(total(&mut bench), sum);
    assert!(
        bench
            .market
            .account(&id(ALICE))
            .unwrap()
            .positions
            .is_empty()
    );
}

#[test]
fn insurance_pays_before_anybody_else() {
    let mut bench = called();
    // A slice fills insurance: a quarter of the penalty.
    bench.pass(100, 0);
    bench.price(1_690 * ONE);
    let slice = bench.liquidate(MALLORY, 1, 500);
    bench.done(&[CAROL], slice);
    let insurance = bench.market.asset(QUOTE).unwrap().insurance;
    assert_eq!(insurance, 80 * 16_900_000 * 500 / 10_000 / 4);
    for price in [1_550, 1_480] {
        bench.price(price * ONE);
    }
    let missing = -bench.market.standing(id(MALLORY)).unwrap().equity;
    assert!(missing > 0);
    let absorb = bench.absorb(MALLORY);
    let applied = bench.done(&[], absorb);
    let event = Event::Absorbed {
        account: id(MALLORY),
        insurance,
        shared: missing.unsigned_abs() - insurance,
        left: 0,
    };
    assert!(applied.events.contains(&event), "{:?}", applied.events);
    assert_eq!(bench.market.asset(QUOTE).unwrap().insurance, 0);
    let feed = bench.market.feed(ETH_FEED).unwrap();
    assert_eq!(feed.halt, None);
}

fn lots(bench: &Bench, number: u8) -> i64 {
    bench
        .market
        .account(&id(number))
        .unwrap()
        .lots_of(PERPETUAL)
}

/// Mallory, who has 8,000 lots, is called, gives a slice that fills insurance, and ends below nothing.
fn ruin(bench: &mut Bench) {
    for price in [1_850, 1_700] {
        bench.price(price * ONE);
    }
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    bench.pass(104, 0);
    let slice = bench.liquidate(MALLORY, 1, 500);
    bench.done(&[CAROL], slice);
    for price in [1_550, 1_480] {
        bench.price(price * ONE);
    }
}

#[test]
fn insurance_pays_for_what_is_closed_and_the_rest_follows() {
    for rules in [RulesNumber::FIRST, RulesNumber::NEWEST] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        for short in 10..90 {
            bench.bring(short, QUOTE, 10_000_000_000).unwrap();
            bench.trade(MALLORY, short, &[Bench::leg(PERPETUAL, 100, SPOT)]);
        }
        ruin(&mut bench);
        let fund = |bench: &Bench| bench.market.asset(QUOTE).unwrap().insurance;
        let whole = fund(&bench);
        let absorb = bench.absorb(MALLORY);
        bench.done(&[], absorb.clone());
        assert_eq!(lots(&bench, MALLORY), 7_920 - 64 * 100);
        let left = if rules == RulesNumber::FIRST {
            0
        } else {
            whole * 1_520 / 7_920
        };
        assert!(whole > 1_000 && fund(&bench).abs_diff(left) <= 1);
        bench.pass(1, 0);
        bench.done(&[], absorb);
        let mallory = bench.market.account(&id(MALLORY)).unwrap();
        assert!(mallory.positions.is_empty() && mallory.debt == 0 && fund(&bench) == 0);
    }
}

#[test]
fn those_who_cannot_pay_for_closing_shield_nobody() {
    for (rules, left) in [(RulesNumber::FIRST, 7_920), (RulesNumber::NEWEST, 0)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        ruin(&mut bench);
        // They have much at stake for what they own, and no quote for the loss that follows.
        for short in 10..74 {
            bench.bring(short, ETH, 5_000_000).unwrap();
            bench.bring(short, QUOTE, 100_000).unwrap();
            bench.trade(BOB, short, &[Bench::leg(PERPETUAL, 10, 1_480 * ONE)]);
        }
        bench.price(1_485 * ONE);
        let absorb = bench.absorb(MALLORY);
        bench.done(&[], absorb);
        assert_eq!(lots(&bench, MALLORY), left);
    }
}

#[test]
fn a_lower_limit_on_positions_strands_nobody() {
    let full = Err(RejectCode::TooManyPositions);
    for (rules, verdict) in [(RulesNumber::FIRST, full), (RulesNumber::NEWEST, Ok(()))] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        bench.trade(MALLORY, ALICE, &[Bench::leg(FUTURE, 2, SPOT)]);
        bench.breach();
        let call = bench.call(MALLORY);
        bench.done(&[], call);
        let parameters = Parameters {
            version: bench.setting.parameters.version + 1,
            positions_max: 1,
            ..bench.setting.parameters
        };
        let change = bench.setting.change(ParameterChange {
            chain: bench.setting.facts.chain,
            shard: bench.setting.facts.shard,
            epoch: Epoch(2),
            parameters,
        });
        bench.done(&[], change);
        bench.context.epoch = Epoch(2);
        bench.pass(4, 0);
        let mut trade = |instrument, price| {
            let body = Body::Trade(vec![Bench::leg(instrument, 1, price)]);
            bench.apply(&[ALICE, BOB], body).map(drop)
        };
        assert_eq!(trade(CALL, ONE), full);
        assert_eq!(trade(PERPETUAL, 1_700 * ONE), verdict);
        let slice = bench.liquidate(MALLORY, 1, 0);
        assert_eq!(bench.apply(&[CAROL], slice).map(drop), verdict);
    }
}

/// The price falls until Mallory, who has 8,000 lots, is worth less than nothing, and her auction is over.
fn crash(bench: &mut Bench) {
    for price in [1_850, 1_700, 1_550, 1_450] {
        bench.price(price * ONE);
    }
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    bench.pass(4 + 6, 0);
}

/// Alice takes all her quote away, and leaves other collateral.
fn take_gain(bench: &mut Bench) {
    bench.bring(ALICE, ETH, 10_000_000_000).unwrap();
    bench.done(&[], Body::Mark { account: id(ALICE) });
    let (asset, amount) = (QUOTE, bench.collateral(ALICE));
    bench.done(&[ALICE], Body::Release { asset, amount });
}

fn worth(bench: &mut Bench, number: u8) -> i128 {
    bench.market.standing(id(number)).unwrap().equity
}

#[test]
fn nobody_escapes_its_part_of_a_loss_by_taking_a_slice() {
    let dear = Err(RejectCode::AuctionPrice);
    for (rules, verdict) in [(RulesNumber::FIRST, Ok(())), (RulesNumber::NEWEST, dear)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        crash(&mut bench);
        let slice = bench.liquidate(MALLORY, 99, 0);
        assert_eq!(bench.apply(&[ALICE], slice).map(drop), verdict);
    }
}

#[test]
fn one_lot_does_not_bear_what_others_cannot() {
    for instrument in [PERPETUAL, FUTURE] {
        for (rules, dollars) in [(RulesNumber::FIRST, 4_037), (RulesNumber::NEWEST, 0)] {
            let mut bench = Bench::new();
            bench.market.set_rules(rules);
            bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
            bench.trade(MALLORY, BOB, &[Bench::leg(instrument, 1, SPOT)]);
            crash(&mut bench);
            take_gain(&mut bench);
            let (before, absorb) = (worth(&mut bench, BOB), bench.absorb(MALLORY));
            bench.done(&[], absorb);
            assert_eq!((before - worth(&mut bench, BOB)) / DOLLAR, dollars);
        }
    }
}

#[test]
fn who_cannot_pay_for_closing_is_closed_last_and_owes_it() {
    for has_payer in [false, true] {
        let mut bench = Bench::new();
        bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        if has_payer {
            bench.trade(CAROL, BOB, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        }
        crash(&mut bench);
        // Alice comes first, and loses 400 of her gain again.
        take_gain(&mut bench);
        bench.price(1_455 * ONE);
        let (before, absorb) = (worth(&mut bench, ALICE), bench.absorb(MALLORY));
        bench.done(&[], absorb);
        let account = |number| bench.market.account(&id(number)).unwrap();
        assert_eq!(account(MALLORY).lots_of(PERPETUAL), 0);
        let alice = (account(ALICE).lots_of(PERPETUAL), account(ALICE).debt);
        let owed = 400 * DOLLAR.unsigned_abs();
        assert_eq!(alice, if has_payer { (-8_000, 0) } else { (0, owed) });
        assert_eq!(worth(&mut bench, ALICE), before);
    }
}

#[test]
fn an_absorption_does_not_squeeze_the_deficit_of_another_onto_its_last_lot() {
    for (rules, kept) in [(RulesNumber::FIRST, 1), (RulesNumber::NEWEST, 8_000)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        let other = 100;
        bench.deposit(other, 40_000);
        bench.post(other, 40_000);
        bench.trade(other, ALICE, &[Bench::leg(FUTURE, 8_000, SPOT)]);
        bench.trade(other, ALICE, &[Bench::leg(PERPETUAL, -7_999, SPOT)]);
        bench.trade(other, ALICE, &[Bench::leg(FUTURE, 7_900, SPOT)]);
        bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        crash(&mut bench);
        let call = bench.call(other);
        bench.done(&[], call);
        bench.pass(4 + 6, 0);
        let absorb = bench.absorb(other);
        bench.done(&[], absorb);
        let mallory = bench.market.account(&id(MALLORY)).unwrap();
        assert_eq!(mallory.lots_of(PERPETUAL), kept);
    }
}

#[test]
fn accounts_of_one_lot_shield_nobody_from_an_absorption() {
    for (rules, left) in [(RulesNumber::FIRST, 8_032 - 64), (RulesNumber::NEWEST, 0)] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
        bench.trade(MALLORY, CAROL, &[Bench::leg(PERPETUAL, 32, SPOT)]);
        crash(&mut bench);
        // Not even Alice, who cannot pay for closing all that she has.
        take_gain(&mut bench);
        bench.price(1_455 * ONE);
        for number in 100..164 {
            bench.deposit(number, 5);
            bench.post(number, 5);
            bench.trade(BOB, number, &[Bench::leg(PERPETUAL, 1, 1_455 * ONE)]);
        }
        let absorb = bench.absorb(MALLORY);
        bench.done(&[], absorb);
        let mallory = bench.market.account(&id(MALLORY)).unwrap();
        assert_eq!(mallory.lots_of(PERPETUAL), left);
    }
}

#[test]
fn collateral_of_an_absorbed_account_is_sold_and_not_paid_for_by_the_other_side() {
    let mut bench = Bench::new();
    bench.bring(MALLORY, ETH, 100_000_000).unwrap();
    bench.trade(MALLORY, ALICE, &[Bench::leg(PERPETUAL, 8_000, SPOT)]);
    crash(&mut bench);
    let (before, absorb) = (worth(&mut bench, ALICE), bench.absorb(MALLORY));
    bench.done(&[], absorb);
    assert_eq!(before - worth(&mut bench, ALICE), (4_032 - 1_450) * DOLLAR);
    let slice = bench.liquidate(MALLORY, 100, 0);
    bench.done(&[CAROL], slice);
    let mallory = bench.market.account(&id(MALLORY)).unwrap();
    assert_eq!((mallory.debt, mallory.status), (0, Status::Active));
}

#[test]
fn what_has_expired_does_not_change_hands_at_the_live_price() {
    let early = Err(RejectCode::NotSettled);
    for (rules, kept, absorbed) in [
        (RulesNumber::FIRST, 3_600, Ok(())),
        (RulesNumber::NEWEST, 4_000, early),
    ] {
        let mut bench = Bench::new();
        bench.market.set_rules(rules);
        let legs = [PERPETUAL, FUTURE].map(|instrument| Bench::leg(instrument, 4_000, SPOT));
        bench.trade(MALLORY, ALICE, &legs);
        bench.pass(1, EXPIRY_MS - START_MS);
        for price in [1_850, 1_700, 1_600] {
            bench.price(price * ONE);
        }
        let call = bench.call(MALLORY);
        bench.done(&[], call);
        bench.pass(4, 0);
        let slice = bench.liquidate(MALLORY, 10, 0);
        bench.done(&[CAROL], slice);
        let dated = bench.market.account(&id(MALLORY)).unwrap().lots_of(FUTURE);
        assert_eq!((dated, lots(&bench, MALLORY)), (kept, 3_600));
        bench.price(1_450 * ONE);
        bench.pass(6, 0);
        let absorb = bench.absorb(MALLORY);
        assert_eq!(bench.apply(&[], absorb).map(drop), absorbed);
    }
}
