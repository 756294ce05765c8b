//! Trades on their way: matched, then certified or refused.

use quorate_settlement::{Expiry, Order};
use quorate_types::RejectCode;
use quorate_venue::limits::ORDERS_OF_ACCOUNT_MAX;
use quorate_venue::{Manner, Refusal, Why};

use super::world::{ADA, BOB, DOLLAR, World};

#[test]
fn trades_go_by_price_and_time_and_are_reported_twice() {
    let mut world = World::new();
    world.place(ADA, -2, 2_002, Manner::PostOnly).unwrap();
    let first = world.place(ADA, -2, 2_001, Manner::PostOnly).unwrap();
    let second = world.place(ADA, -2, 2_001, Manner::PostOnly).unwrap();
    let placed = world.place(BOB, 5, 2_002, Manner::Limit).unwrap();
    assert_eq!((placed.filled, placed.resting), (5, 0));
    let effects = world.effects();
    let makers: Vec<_> = effects
        .trades
        .iter()
        .map(|trade| trade.parties[1].order)
        .collect();
    assert_eq!(makers[..2], [first.order, second.order]);
    assert!(effects.trades.iter().all(|trade| trade.end.is_none()));
    let [batch] = effects.batches.as_slice() else {
        panic!("one batch for all three");
    };
    assert_eq!((world.held(ADA), world.held(BOB)), (7, 0));
    let (id, outcome) = world.order(batch);
    world.end_block();
    assert_eq!((world.held(ADA), world.held(BOB)), (2, 5));
    world.venue.settle(id, world.at(), &outcome);
    // Told again: nothing happens twice.
    world.venue.settle(id, world.at(), &outcome);
    let ended = world.effects().trades;
    assert_eq!(ended.len(), 3);
    for (trade, number) in ended.iter().zip(4..) {
        let end = trade.end.unwrap();
        assert_eq!(
            (end.report, end.height, end.refused),
            (number, world.height, None)
        );
    }
    assert_eq!(world.venue.trades_since(world.id(BOB), 5).len(), 1);
}

#[test]
fn a_line_is_used_up_by_what_is_on_its_way_and_goes_on_when_it_is_raised() {
    let mut world = World::new();
    // A lot of 20 dollars can cost some 6 in the worst scenario, and a line has 10,000.
    world.place(ADA, -10_000, 2_000, Manner::Limit).unwrap_err();
    let mut filled = 0;
    let refusal = loop {
        if let Err(refusal) = world.place(ADA, -400, 2_000, Manner::Limit) {
            break refusal;
        }
        filled += world.place(BOB, 400, 2_000, Manner::Limit).unwrap().filled;
    };
    assert_eq!(refusal, Refusal::Market(RejectCode::BudgetExceeded));
    assert_eq!(filled, 1_200);
    let batches = world.effects().batches;
    for batch in &batches {
        let (id, outcome) = world.order(batch);
        world.venue.settle(id, world.next(), &outcome);
    }
    world.end_block();
    for trade in world.effects().trades {
        assert_eq!(
            trade.end.unwrap().refused,
            None,
            "what was matched is inside its lines"
        );
    }
    for who in [ADA, BOB] {
        world.grant(who, 10_000 * DOLLAR).unwrap();
    }
    world.end_block();
    world.see();
    world.venue.cancel_all(world.id(ADA), None);
    world.place(ADA, -400, 2_000, Manner::Limit).unwrap();
    assert_eq!(
        world.place(BOB, 400, 2_000, Manner::Limit).unwrap().filled,
        400
    );
}

#[test]
fn what_the_market_refuses_by_then_fails_with_its_code_and_others_do_not() {
    let mut world = World::new();
    world.place(ADA, -1, 2_000, Manner::Limit).unwrap();
    world.place(ADA, -1, 2_090, Manner::Limit).unwrap();
    assert_eq!(world.place(BOB, 2, 2_090, Manner::Limit).unwrap().filled, 2);
    let batch = world.effects().batches.remove(0);
    // Before the batch is ordered, the mark moves so far that one of its prices is out of the band.
    world.price(1_915 * super::world::ONE);
    let (id, outcome) = world.order(&batch);
    world.end_block();
    world.venue.settle(id, world.at(), &outcome);
    let ended = world.effects().trades;
    let codes: Vec<_> = ended
        .iter()
        .map(|trade| trade.end.unwrap().refused)
        .collect();
    assert_eq!(codes, [None, Some(RejectCode::PriceBand)]);
    assert_eq!(world.held(BOB), 1);
    world.see();
    // An order that was left behind does not stand in the way.
    world.place(ADA, 1, 2_080, Manner::Limit).unwrap();
    world.place(ADA, 1, 1_910, Manner::Limit).unwrap();
    let placed = world.place(BOB, -1, 1_910, Manner::Limit).unwrap();
    assert_eq!(placed.filled, 1);
    let effects = world.effects();
    assert_eq!(effects.closed[0].why, Why::Refused(RejectCode::PriceBand));
}

#[test]
fn no_order_is_matched_that_may_expire_on_its_way() {
    let mut world = World::new();
    let view = *world.venue.market().unwrap().clock();
    // The view is five seconds old.
    let now_ms = view.now_ms + 5_000;
    let mut place = |who, lots, expires, now_ms| {
        let order = Order {
            expires,
            ..world.draft(who, lots, 2_000)
        };
        let signed = world.sign(who, order);
        let placed = world.venue.order(&signed, Manner::Limit, now_ms);
        placed.map(|placed| placed.filled)
    };
    let expired = Err(Refusal::Market(RejectCode::OrderExpired));
    assert_eq!(place(ADA, -2, Expiry::Time(now_ms + 6_000), now_ms), Ok(0));
    assert_eq!(place(BOB, 1, Expiry::Time(now_ms + 4_999), now_ms), expired);
    let rounds = |more| Expiry::Round(view.round.forward(more));
    assert_eq!(place(BOB, 1, rounds(399), now_ms), expired);
    assert_eq!(place(BOB, 1, rounds(400), now_ms), Ok(1));
    // The same goes for one that rests.
    assert_eq!(place(BOB, 1, rounds(400), now_ms + 1_001), Ok(0));
    let closed = world.effects().closed;
    let closed: Vec<_> = closed.iter().map(|of| (of.left, of.why)).collect();
    assert_eq!(closed, [(1, Why::Refused(RejectCode::OrderExpired))]);
}

#[test]
fn a_client_on_a_feed_that_is_out_blocks_no_other_book() {
    let mut world = World::new();
    world.place(ADA, -1, 2_000, Manner::Limit).unwrap();
    world.strand(ADA);
    world.see();
    let placed = world.place(BOB, 1, 2_000, Manner::Limit).unwrap();
    assert_eq!((placed.filled, placed.resting), (0, 1));
    assert_eq!(world.effects().closed[0].account, world.id(ADA));
}

#[test]
fn who_has_filled_the_book_can_still_take() {
    let mut world = World::new();
    for _ in 0..ORDERS_OF_ACCOUNT_MAX {
        world.place(ADA, 1, 1_990, Manner::Limit).unwrap();
    }
    world.place(BOB, -1, 2_001, Manner::Limit).unwrap();
    let refused = world.place(ADA, 2, 2_001, Manner::Limit);
    assert!(matches!(refused, Err(Refusal::Full(_))), "{refused:?}");
    let placed = world.place(ADA, 2, 2_001, Manner::Immediate).unwrap();
    assert_eq!((placed.filled, placed.resting), (1, 0));
    assert_eq!(world.venue.state().open_orders(), ORDERS_OF_ACCOUNT_MAX);
}
