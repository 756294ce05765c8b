//! The market is lost, and goes on below what the venue has reported.

use quorate_settlement::{Body, SignedOperation};
use quorate_types::{Decode, Encode, Outcome, RejectCode};
use quorate_venue::limits::{BATCH_ROUNDS, BATCHES_MAX};
use quorate_venue::message::{Channel, FillShown, Request, Stage, tell};
use quorate_venue::{Manner, State};

use super::world::{ADA, BOB, DOLLAR, LATECOMER, ONE, World};

/// A trade that is certified. Gives its batch.
fn certified(world: &mut World) -> SignedOperation {
    let batch = world.trade().remove(0);
    world.settle(&batch);
    world.see();
    batch
}

/// What Ada gets who asks for the reports after one: their numbers, trades and stages.
fn reports(world: &mut World, after: u64) -> Vec<(u64, u64, Stage)> {
    let request = Request::Fills(world.id(ADA), after);
    let answer = world.venue.answer(&request, world.now_ms).unwrap();
    let fills: Vec<FillShown> = serde_json::from_value(answer).unwrap();
    let fills = fills.iter();
    fills.map(|it| (it.report, it.trade, it.state)).collect()
}

#[test]
fn an_end_above_a_loss_is_taken_back_and_the_trade_settles_once() {
    let mut world = World::new();
    let held = world.held(ADA);
    certified(&mut world);
    let kept = world.keep();
    let void = certified(&mut world);
    world.crash(0);
    let watched = world.venue.state().accounts();
    assert_eq!(watched, [ADA, BOB].map(|it| world.id(it)).into());
    world.turn(Some(kept));
    world.see();

    let effects = world.effects();
    let told = tell(&effects);
    let channels: Vec<_> = told.iter().map(|told| told.channel).collect();
    assert_eq!(channels, [ADA, BOB].map(|it| Channel::Fills(world.id(it))));
    assert!(told[0].text.contains(r#""state":"void""#), "{told:?}");
    assert_eq!(reports(&mut world, 4), [(5, 2, Stage::Void)]);
    assert_eq!(effects.batches, std::slice::from_ref(&void));

    // Nothing that comes meanwhile takes its numbers.
    assert!(world.trade().is_empty());
    world.settle(&void);
    world.see();
    let next = world.effects().batches;
    world.settle(&next[0]);
    assert_eq!(world.held(ADA), held + 3);
    // Who was away is told as well.
    world.crash(0);
    let later = [
        (5, 2, Stage::Void),
        (6, 3, Stage::Matched),
        (7, 2, Stage::Certified),
        (8, 3, Stage::Certified),
    ];
    assert_eq!(reports(&mut world, 4), later);

    // The next committees know of the loss too, and nothing is taken back twice.
    world.turn(None);
    world.see();
    assert!(world.effects().trades.is_empty());
}

#[test]
fn a_batch_that_comes_too_late_after_a_loss_is_renewed_and_may_fail() {
    let mut world = World::new();
    let (held, kept) = (world.held(ADA), world.keep());
    let void = certified(&mut world);
    world.turn(Some(kept));
    for _ in 0..BATCH_ROUNDS + 5 {
        world.end_block();
    }
    world.pass(60_000);
    world.price(2_000 * ONE);
    world.see();
    let again = world.effects().batches.remove(0);
    assert_ne!(again, void);
    let (id, outcome) = world.order(&again);
    world.venue.settle(id, world.next(), &outcome);
    let end = world.effects().trades.pop().unwrap().end.unwrap();
    assert_eq!(end.refused, Some(RejectCode::OrderExpired));
    assert_eq!(world.held(ADA), held);
}

#[test]
fn a_batch_that_had_expired_among_the_lost_heights_settles_its_trades_once() {
    let mut world = World::new();
    let (held, kept) = (world.held(ADA), world.keep());
    let first = [world.trade().remove(0), world.trade().remove(0)];
    world.outlast_batches();
    let renewed = world.effects().batches;
    renewed.iter().for_each(|batch| world.settle(batch));

    // Somebody has kept them all, and has the chain take what it will.
    world.turn(Some(kept));
    let receipts = [&renewed[0], &first[0], &first[1], &renewed[1]].map(|it| world.order(it));
    assert_eq!(world.held(ADA), held + 2);
    world.end_block();
    world.see();
    for asked in world.effects().batches {
        let receipt = receipts.iter().find(|(id, _)| *id == asked.operation.id());
        let (id, outcome) = receipt.unwrap();
        world.venue.settle(*id, world.at(), outcome);
    }
    let ends = world.effects().trades.into_iter();
    let ends: Vec<_> = ends.map(|trade| trade.end.unwrap().operation).collect();
    assert_eq!(ends, [&renewed[0], &first[1]].map(|it| it.operation.id()));
}

#[test]
fn trades_behind_a_batch_that_is_forgotten_get_other_numbers() {
    let mut world = World::new();
    let (held, kept) = (world.held(ADA), world.keep());
    certified(&mut world);
    world.lose_journal();
    world.see();
    world.outlast_batches();
    let stranded = certified(&mut world);
    world.turn(Some(kept));
    std::assert_matches!(world.order(&stranded).1, Outcome::Rejected { .. });
    // The rounds that were lost, and those of the batch.
    world.outlast_batches();
    world.outlast_batches();
    let again = world.effects().batches;
    world.settle(&again[0]);
    assert_eq!(world.held(ADA), held + 1);
}

#[test]
fn an_account_that_is_lost_holds_up_its_own_trades_alone() {
    let mut world = World::new();
    let (held, kept) = (world.held(ADA), world.keep());
    let come = |world: &mut World| {
        world.open(LATECOMER);
        world.grant(LATECOMER, 10_000 * DOLLAR).unwrap();
        world.end_block();
        world.see();
    };
    come(&mut world);
    for (who, lots) in [(BOB, -2), (LATECOMER, 1), (ADA, 1)] {
        world.place(who, lots, 2_000, Manner::Limit).unwrap();
    }
    let both = world.effects().batches.remove(0);
    let (id, outcome) = world.order(&both);
    world.venue.settle(id, world.next(), &outcome);
    world.end_block();
    world.see();
    world.effects();
    certified(&mut world);

    // No validator takes the first batch now, nor the one behind it.
    world.turn(Some(kept));
    (0..BATCH_ROUNDS + 10).for_each(|_| world.end_block());
    world.see();
    let again = world.effects().batches;
    let Body::FillBatch { fills, .. } = &again[0].operation.body else {
        panic!("{again:?}");
    };
    let buyers: Vec<_> = fills.iter().map(|fill| fill.buy.order.account).collect();
    assert_eq!((again.len(), buyers), (1, vec![world.id(ADA); 2]));
    let (id, outcome) = world.order(&again[0]);
    world.venue.settle(id, world.next(), &outcome);
    world.end_block();
    world.effects();
    world.crash(0);
    world.see();
    certified(&mut world);
    assert_eq!(world.held(ADA), held + 3);

    come(&mut world);
    let last = world.effects().batches;
    world.settle(&last[0]);
    assert_eq!(world.held(LATECOMER), 1);
    assert_eq!(world.venue.state().trades_under_way(), 0);
}

#[test]
fn what_the_lost_committee_certified_counts_no_more_also_after_a_crash() {
    let mut world = World::new();
    let kept = world.keep();
    let batch = world.trade().remove(0);
    // There it has expired.
    let before = world.keep();
    for _ in 0..BATCH_ROUNDS + 5 {
        world.end_block();
    }
    let view = world.view();
    (world.height, world.market) = before;
    let ((id, outcome), at) = (world.order(&batch), world.next());
    world.turn(Some(kept));
    world.see();
    world.effects();
    world.crash(0);

    world.venue.settle(id, at, &outcome);
    world.venue.see(&view, world.now_ms).unwrap();
    assert!(world.effects().records.is_empty());
    world.settle(&batch);
}

#[test]
fn an_end_of_the_next_committee_stands_though_it_is_heard_before_the_loss() {
    let mut world = World::new();
    let kept = world.keep();
    let batch = world.trade().remove(0);
    (0..10).for_each(|_| world.end_block());
    let void = world.view();
    world.turn(Some(kept));
    world.settle(&batch);
    // That view is higher, and does not have the batch: its numbers are used up.
    world.crash(0);
    world.venue.see(&void, world.now_ms).unwrap();
    assert!(world.trade().is_empty());
    world.see();
    let effects = world.effects();
    assert!(effects.trades.is_empty());
    world.settle(&effects.batches[0]);
}

#[test]
fn more_batches_than_may_be_under_way_are_handed_in_one_after_the_other() {
    let mut world = World::new();
    let (held, kept) = (world.held(ADA), world.keep());
    let count = 2 * BATCHES_MAX + 1;
    let void: Vec<_> = (0..count).map(|_| certified(&mut world)).collect();
    world.turn(Some(kept));
    world.see();
    let state = world.venue.state();
    assert_eq!(&State::from_bytes(&state.to_bytes()).unwrap(), state);
    let mut handed = world.effects().batches;
    assert_eq!(handed.len(), BATCHES_MAX);
    for place in 0..count {
        let (id, outcome) = world.order(&handed[place]);
        world.venue.settle(id, world.next(), &outcome);
        handed.extend(world.effects().batches);
    }
    assert_eq!(handed, void);
    assert_eq!(world.held(ADA), held + i64::try_from(count).unwrap());
}
