//! Operations tried out, and transfers.

use quorate_margin::{Lane, Terms, Verdict};
use quorate_settlement::simulation::{ETH_FEED, QUOTE, listing_of};
use quorate_settlement::{Body, Bucket};
use quorate_types::{AccountId, AssetId, InstrumentId, RejectCode, Round};

use crate::support::{ALICE, BOB, Bench, CALL, DOLLAR, IDLE, MALLORY, PERPETUAL, SPOT, id};

#[test]
fn trying_out_says_what_will_happen_and_leaves_no_trace() {
    let mut bench = Bench::new();
    let trade = |lots| Body::Trade(vec![Bench::leg(PERPETUAL, lots, SPOT)]);
    let dear = Body::Trade(vec![Bench::leg(PERPETUAL, 1, 2 * SPOT)]);
    let option = Body::Trade(vec![Bench::leg(CALL, 100, 40 * SPOT / 2_000)]);
    let release = |amount| Body::Release {
        asset: QUOTE,
        amount,
    };
    let orders = [
        bench.order(ALICE, true, 9, SPOT),
        bench.order(BOB, false, 9, SPOT),
    ];
    let fill = bench.fill(orders[0], orders[1], 9, SPOT);
    let prepared = Bench::prepare(3, -7 * DOLLAR, Round(20));
    let cases = [
        (vec![ALICE, BOB], trade(500)),
        (vec![ALICE, MALLORY], trade(-8_000)),
        (vec![ALICE, BOB], dear),
        (vec![BOB, ALICE], option),
        (vec![ALICE], release(1)),
        (vec![ALICE], release(u128::MAX)),
        (vec![crate::support::VENUE], bench.batch(vec![fill])),
        (vec![BOB], prepared),
        (vec![BOB, ALICE], trade(20)),
    ];
    for (signers, body) in cases {
        let signed = bench.signed(&signers, body);
        let before = bench.market.digest();
        let principals = signed.principals();
        let outlook = |bench: &mut Bench, id: &AccountId| bench.market.outlook(*id, &[]).unwrap();
        let robust: Vec<i128> = principals
            .iter()
            .map(|id| outlook(&mut bench, id).robust)
            .collect();
        let tried = bench.market.rehearse(&signed);
        assert_eq!(bench.market.digest(), before);
        assert_eq!(bench.market.check(), Ok(()));
        // With what it would change as the only thing pending, R is the lower of R before and after.
        let expected: Option<Vec<i128>> = tried.as_ref().ok().map(|changes| {
            let changes = changes.iter();
            let after = changes.map(|of| {
                let lanes = of.changes.iter().flatten().cloned().map(Lane::from);
                let lanes: Vec<Lane> = lanes.collect();
                bench.market.outlook(of.account, &lanes).unwrap().robust
            });
            after.collect()
        });
        let done = bench.send(&signed);
        assert_eq!(tried.map(|_| ()), done.map(|_| ()), "{signed:?}");
        for (place, expected) in expected.into_iter().flatten().enumerate() {
            let now = outlook(&mut bench, &principals[place]).robust;
            assert!(expected <= robust[place] && expected <= now, "{signed:?}");
        }
    }
}

#[test]
fn only_what_no_pending_operation_can_save_is_hopeless() {
    let mut bench = Bench::new();
    let body = Body::Trade(vec![Bench::leg(PERPETUAL, 20_000, SPOT)]);
    let signed = bench.signed(&[MALLORY, ALICE], body.clone());
    let changes = bench.market.rehearse(&signed).unwrap();
    let poor = changes.iter().find(|of| of.account == id(MALLORY)).unwrap();
    let change = poor.changes[0].as_ref().unwrap();
    let poor = &poor.account;
    let hope = |bench: &mut Bench, pending: &[Lane]| {
        let market = &mut bench.market;
        market.require_hope(*poor, &signed, change, pending)
    };
    assert_eq!(hope(&mut bench, &[]), Err(RejectCode::InitialMargin));
    let credit = |dollars| {
        let change = quorate_margin::Change::new(dollars * DOLLAR, &[]);
        Lane::from(change.unwrap())
    };
    assert_eq!(hope(&mut bench, &[credit(200_000)]), Ok(()));
    let result = bench.apply(&[MALLORY, ALICE], body);
    assert_eq!(result, Err(RejectCode::InitialMargin));
    let outlook = bench.market.outlook(*poor, &[Lane::from(change.clone())]);
    assert_eq!(outlook.unwrap().verdict, Verdict::Open);
    let reasons = bench.market.reasons(*poor, &[credit(1)]).unwrap();
    assert_eq!(reasons.outlook.robust, reasons.explanation.robust);
}

#[test]
fn transfers_move_free_balances_and_nothing_else() {
    let mut bench = Bench::new();
    let transfer = |to: u8, asset, amount| Body::Transfer {
        to: id(to),
        asset,
        amount,
    };
    let done = bench.done(&[ALICE], transfer(BOB, QUOTE, 1_000_000_000_000));
    let deltas: Vec<_> = done
        .deltas
        .iter()
        .map(|of| (of.bucket, of.change))
        .collect();
    assert_eq!(deltas.len(), 2);
    assert!(deltas.iter().all(|(bucket, _)| *bucket == Bucket::Free));
    assert_eq!(deltas[0].1, -deltas[1].1);
    for (body, code) in [
        (transfer(BOB, QUOTE, 1), RejectCode::InsufficientFree),
        (transfer(BOB, AssetId(99), 0), RejectCode::NoAsset),
        (transfer(77, QUOTE, 0), RejectCode::NoAccount),
        (transfer(ALICE, QUOTE, 1), RejectCode::InsufficientFree),
    ] {
        assert_eq!(bench.apply(&[ALICE], body), Err(code));
    }
    // To oneself it changes nothing, and a closed account gets nothing.
    let same = bench.done(&[BOB], transfer(BOB, QUOTE, 5));
    assert_eq!(same.deltas, []);
    let all = bench
        .market
        .account(&id(IDLE))
        .unwrap()
        .collateral_of(QUOTE);
    let release = Body::Release {
        asset: QUOTE,
        amount: all,
    };
    bench.done(&[IDLE], release);
    let free = bench.market.account(&id(IDLE)).unwrap().free_of(QUOTE);
    bench.done(&[IDLE], transfer(BOB, QUOTE, free));
    bench.done(&[IDLE], Body::CloseAccount);
    let late = bench.apply(&[BOB], transfer(IDLE, QUOTE, 1));
    assert_eq!(late, Err(RejectCode::Frozen));
}

#[test]
fn an_account_with_many_positions_can_be_tried_out() {
    let mut bench = Bench::new();
    for instrument in (100..170).map(InstrumentId) {
        let listing = listing_of(instrument, ETH_FEED, Terms::Perpetual);
        let body = bench.setting.list(listing);
        bench.done(&[], body);
        bench.trade(MALLORY, BOB, &[Bench::leg(instrument, 10, SPOT)]);
    }
    let trade = Body::Trade(vec![Bench::leg(PERPETUAL, 2, SPOT)]);
    let signed = bench.signed(&[BOB, ALICE], trade);
    let tried = bench.market.rehearse(&signed).unwrap();
    let bobs = tried.iter().find(|it| it.account == id(BOB)).unwrap();
    let change = bobs.changes[0].as_ref().unwrap();
    assert_eq!(change.legs(), [(PERPETUAL, 2)]);

    // Or many small positions would keep liquidators away.
    bench.breach();
    let call = bench.call(MALLORY);
    bench.done(&[], call);
    bench.pass(4, 0);
    let signed = bench.signed(&[IDLE], bench.liquidate(MALLORY, 10, 20));
    assert_eq!(bench.market.rehearse(&signed).unwrap()[0].changes, [None]);
    bench.send(&signed).unwrap();
}
