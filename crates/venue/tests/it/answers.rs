//! Precise answers to orders that cannot be.

use quorate_settlement::simulation::ETH_FEED;
use quorate_settlement::{Account, Body, BudgetKey, Expiry, Order};
use quorate_types::{
    ChainId, Encode, EntryKey, FeedId, IdentityKey, InstrumentId, RejectCode, ShardId,
};
use quorate_venue::limits::VIEW_LIFE_MS;
use quorate_venue::message::{Ticker, lines};
use quorate_venue::{Manner, Refusal, Why};

use super::world::{ADA, BOB, NOW_MS, ONE, PERPETUAL, VENUE, World};

#[test]
fn orders_that_cannot_be_filled_are_refused_with_their_reason() {
    let mut world = World::new();
    let other = world.id(BOB);
    type Change = Box<dyn Fn(&mut Order)>;
    let cases: Vec<(RejectCode, Change)> = vec![
        (
            RejectCode::WrongChain,
            Box::new(|of| of.chain = ChainId([9; 32])),
        ),
        (RejectCode::WrongShard, Box::new(|of| of.shard = ShardId(9))),
        (RejectCode::KeyScope, Box::new(move |of| of.venue = other)),
        (
            RejectCode::NoInstrument,
            Box::new(|of| of.instrument = InstrumentId(9)),
        ),
        (
            RejectCode::OrderExpired,
            Box::new(|of| of.expires = Expiry::Time(NOW_MS)),
        ),
        (RejectCode::Tick, Box::new(|of| of.limit_price += 1)),
        (RejectCode::FeeCap, Box::new(|of| of.fee_cap_ppm = 0)),
        (RejectCode::BudgetExceeded, Box::new(|of| of.lots = 100_000)),
        (
            RejectCode::ReduceOnly,
            Box::new(|of| of.is_reduce_only = true),
        ),
    ];
    for (code, change) in cases {
        let mut order = world.draft(ADA, 1, 1_990);
        change(&mut order);
        let signed = world.sign(ADA, order);
        let answer = world.venue.order(&signed, Manner::Limit, NOW_MS);
        assert_eq!(answer, Err(Refusal::Market(code)));
    }
    let order = world.draft(ADA, 1, 1_990);
    let forged = world.sign(BOB, order);
    let answer = world.venue.order(&forged, Manner::Limit, NOW_MS);
    assert_eq!(answer, Err(Refusal::Market(RejectCode::BadSignature)));
    // The venue itself has no line with the venue.
    let answer = world.place(VENUE, 1, 1_990, Manner::Limit);
    assert_eq!(answer, Err(Refusal::Market(RejectCode::BudgetExceeded)));
    assert!(world.effects().records.is_empty());
}

#[test]
fn an_order_comes_once_and_a_post_only_order_never_trades_at_once() {
    let mut world = World::new();
    let order = world.draft(ADA, 3, 2_001);
    let signed = world.sign(ADA, order);
    let placed = world.venue.order(&signed, Manner::Limit, NOW_MS).unwrap();
    assert_eq!((placed.filled, placed.resting, placed.why), (0, 3, None));
    let last = order.nonce;
    let again = world.venue.order(&signed, Manner::Limit, NOW_MS);
    assert_eq!(again, Err(Refusal::Nonce { last }));
    let price = 2_001 * ONE;
    let crossed = world.place(BOB, -1, 2_000, Manner::PostOnly);
    assert_eq!(crossed, Err(Refusal::WouldTrade { price }));
    let immediate = world.place(BOB, -5, 2_000, Manner::Immediate).unwrap();
    assert_eq!((immediate.filled, immediate.resting), (3, 0));
    assert_eq!(immediate.why, Some(Why::Immediate));
    let own = world.place(ADA, 1, 1_999, Manner::Limit).unwrap();
    assert_eq!(
        world.venue.cancel(world.id(BOB), own.order),
        Err(Refusal::NoOrder)
    );
    let with_oneself = world.place(ADA, -1, 1_999, Manner::Limit).unwrap();
    assert_eq!(with_oneself.why, Some(Why::Refused(RejectCode::SelfTrade)));
    assert_eq!(world.venue.cancel(world.id(ADA), own.order), Ok(1));
    assert_eq!(world.venue.state().open_orders(), 0);
}

#[test]
fn a_bid_beyond_the_band_keeps_no_ask_out() {
    let mut world = World::new();
    let bids = [20_000, 19_000, 1_999].map(|price| world.place(ADA, 1, price, Manner::Limit));
    let [first, second, _] = bids.map(|bid| bid.unwrap().order);
    let ask = world.place(BOB, -1, 2_001, Manner::PostOnly).unwrap();
    assert_eq!((ask.filled, ask.resting), (0, 1));
    let closed = world.effects().closed;
    let beyond = Why::Refused(RejectCode::PriceBand);
    let closed: Vec<_> = closed.iter().map(|of| (of.order, of.why)).collect();
    assert_eq!(closed, [(first, beyond), (second, beyond)]);
    let crossed = world.place(BOB, -1, 1_999, Manner::PostOnly);
    assert_eq!(crossed, Err(Refusal::WouldTrade { price: 1_999 * ONE }));
}

/// Such a price is refused before the band is looked at, and for both sides.
#[test]
fn a_bid_above_all_prices_keeps_no_seller_out() {
    for (manner, filled) in [(Manner::PostOnly, 0), (Manner::Limit, 1)] {
        let mut world = World::new();
        let absurd = world.place(ADA, 1, 2_000_000, Manner::Limit).unwrap();
        world.place(ADA, 1, 1_999, Manner::Limit).unwrap();
        let ask = world.place(BOB, -1, 2_000 - filled, manner).unwrap();
        assert_eq!((ask.filled, ask.why), (filled.unsigned_abs(), None));
        let closed = world.effects().closed;
        let why = Why::Refused(RejectCode::Overflow);
        assert_eq!((closed[0].order, closed[0].why), (absurd.order, why));
    }
}

#[test]
fn nothing_is_matched_on_a_line_that_is_revoked() {
    let mut world = World::new();
    let bid = world.place(ADA, 1, 1_999, Manner::Limit).unwrap();
    world.place(BOB, 1, 1_998, Manner::Limit).unwrap();
    let (account, venue) = (world.id(ADA), world.id(VENUE));
    let line = |world: &World| lines(world.venue.market().unwrap(), account, venue).remove(0);
    let feed = FeedId(line(&world).feed);
    assert_eq!(line(&world).ends_round, None);
    world
        .ask(&[ADA], Body::RevokeBudget { venue, feed })
        .unwrap();
    world.end_block();
    world.see();
    let closed = world.effects().closed;
    let closed: Vec<_> = closed.iter().map(|of| (of.order, of.why)).collect();
    assert_eq!(
        closed,
        [(bid.order, Why::Refused(RejectCode::BudgetExceeded))]
    );
    let again = world.place(ADA, 1, 1_999, Manner::Limit);
    assert_eq!(again, Err(Refusal::Market(RejectCode::BudgetExceeded)));
    assert!(line(&world).ends_round.is_some());
    assert!(
        world.venue.has_line(account),
        "she may log in for her fills"
    );
}

#[test]
fn what_time_or_its_owner_on_the_chain_has_ended_leaves_the_book() {
    let mut world = World::new();
    let orders = [1_990, 1_991].map(|price| world.place(ADA, 1, price, Manner::Limit).unwrap());
    let third = world.draft(BOB, 1, 1_992);
    let third = world.sign(BOB, third);
    world.venue.order(&third, Manner::Limit, NOW_MS).unwrap();
    let below_nonce = third.order.nonce - 1;
    let venue = world.id(VENUE);
    let cancel = Body::CancelOrders { venue, below_nonce };
    world.ask(&[ADA], cancel).unwrap();
    world.end_block();
    world.see();
    let closed = world.effects().closed;
    assert_eq!(closed.len(), 1);
    assert_eq!(closed[0].order, orders[0].order);
    assert_eq!(closed[0].why, Why::Refused(RejectCode::OrderCancelled));
    world.pass(61_000);
    world.see();
    let closed = world.effects().closed;
    assert!(
        closed
            .iter()
            .all(|of| of.why == Why::Refused(RejectCode::OrderExpired))
    );
    assert_eq!((closed.len(), world.venue.state().open_orders()), (2, 0));
}

#[test]
fn heights_of_a_validator_that_catches_up_are_nothing_to_match_on() {
    let mut world = World::new();
    world.place(ADA, 3, 2_000, Manner::Limit).unwrap();
    let [too_old, just_good] = [1, 1].map(|ms| {
        world.pass(ms);
        world.view()
    });
    world.pass(VIEW_LIFE_MS);
    world.venue.see(&too_old, world.now_ms).unwrap();
    let refused = world.place(BOB, -1, 2_000, Manner::Limit);
    assert_eq!(refused, Err(Refusal::NotReady));
    world.venue.see(&just_good, world.now_ms).unwrap();
    let placed = world.place(BOB, -1, 2_000, Manner::Limit);
    assert_eq!(placed.unwrap().filled, 1);
}

#[test]
fn a_venue_that_does_not_hear_the_chain_matches_nothing() {
    let mut world = World::new();
    world.place(ADA, 3, 2_000, Manner::Limit).unwrap();
    let same = world.view();
    world.pass(VIEW_LIFE_MS);
    world.venue.see(&same, world.now_ms).unwrap();
    assert_eq!(
        world.place(BOB, -1, 2_000, Manner::Limit).unwrap().filled,
        1
    );
    world.pass(1);
    let refused = world.place(BOB, -1, 2_000, Manner::Limit);
    assert_eq!(refused, Err(Refusal::NotReady));
    world.effects();
    world.crash(1);
    world.venue.see(&same, world.now_ms).unwrap();
    let restarted = world.place(BOB, -1, 2_000, Manner::Limit);
    assert_eq!(restarted, Err(Refusal::NotReady));
    assert_eq!(
        world.place(BOB, -1, 2_001, Manner::Limit).unwrap().resting,
        1
    );
    world.see();
    assert_eq!(
        world.place(BOB, -1, 2_000, Manner::Limit).unwrap().filled,
        1
    );
}

#[test]
fn the_ticker_says_why_nothing_trades() {
    let mut world = World::new();
    let state = |world: &World, id| Ticker::of(&world.market, id).unwrap().state;
    assert_eq!(state(&world, PERPETUAL), "open");
    world.pass(world.market.feed(ETH_FEED).unwrap().age_most_ms + 1);
    assert_eq!(state(&world, PERPETUAL), "stale");
    world.price(4_000 * ONE);
    assert_eq!(state(&world, PERPETUAL), "halted");
    world.price(2_000 * ONE);
    assert_eq!(state(&world, PERPETUAL), "open");

    let future = InstrumentId(2);
    world.list_future(future, world.now_ms + 1_000);
    world.pass(1_001);
    assert_eq!(state(&world, future), "expired");
}

#[test]
fn more_lots_than_a_market_can_count_do_not_rest_outside_the_band() {
    let mut world = World::new();
    for _ in 0..3 {
        let placed = world.place(ADA, i64::MAX, 1, Manner::Limit);
        assert_eq!(placed.unwrap_err(), RejectCode::Overflow.into());
    }
}

/// Orders are tried against an account of the key that is all zeros, which anybody can open on the chain.
#[test]
fn a_client_with_the_key_of_the_other_side_holds_up_nobody() {
    let mut world = World::new();
    let squatter = Account::new(IdentityKey([0; 32]), 0);
    let (venue, feed) = (world.id(VENUE), ETH_FEED);
    let key = |account| BudgetKey {
        account,
        venue,
        feed,
    };
    let mut line = world.market.budget(&key(world.id(ADA))).unwrap().clone();
    line.granted = 1;
    line.left.fill(1);
    let mut view = world.view();
    view.entries.extend([
        (EntryKey::Account(squatter.id()), squatter.to_bytes()),
        (EntryKey::Budget(key(squatter.id())), line.to_bytes()),
    ]);
    world.venue.see(&view, world.now_ms).unwrap();
    world.place(ADA, 1, 2_000, Manner::Limit).unwrap();
    assert!(!world.venue.has_line(squatter.id()), "it cannot log in");
}
