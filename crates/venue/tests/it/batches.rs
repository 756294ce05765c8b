//! Validators lag, lie and forget.

use quorate_types::{Outcome, RejectCode};
use quorate_venue::Record;
use quorate_venue::limits::BATCH_ROUNDS;

use super::world::World;

#[test]
fn a_venue_that_starts_beside_a_lagging_validator_uses_no_number_twice() {
    for unheard in [0, 1] {
        let mut world = World::new();
        let old = world.view();
        for _ in 0..unheard {
            let batch = world.trade().remove(0);
            assert!(world.carry_out(&batch).is_ok());
        }
        let first = world.trade();
        world.settle(&first[0]);
        world.crash(0);
        world.venue.see(&old, world.now_ms).unwrap();
        assert_eq!(world.trade().len(), unheard, "no new one");
        world.see();
        let second = world.effects().batches;
        world.settle(&second[0]);
    }
}

#[test]
fn a_copy_with_a_false_signature_ends_no_trade() {
    let mut world = World::new();
    let batch = world.trade().remove(0);
    let mut copy = batch.clone();
    copy.signatures[0].0[0] ^= 1;
    let (id, outcome) = world.order(&copy);
    let code = RejectCode::BadSignature;
    assert_eq!(
        (id, &outcome),
        (batch.operation.id(), &Outcome::Rejected { code })
    );
    world.venue.settle(id, world.at(), &outcome);
    assert!(world.effects().trades.is_empty());
    world.settle(&batch);
}

#[test]
fn batches_whose_receipts_are_gone_hold_up_no_others() {
    let mut world = World::new();
    for _ in 0..10 {
        let batch = world.trade().pop().unwrap();
        assert!(world.carry_out(&batch).is_ok());
        world.end_block();
        world.see();
    }
    assert_eq!(world.venue.unheard(), 0);
    // One more is lost on the way, and renewed.
    assert_eq!(world.trade().len(), 1);
    for _ in 0..500 {
        world.end_block();
    }
    world.see();
    assert_eq!(world.venue.unheard(), 10);
    let again = world.effects().batches;
    world.settle(&again[0]);
}

#[test]
fn a_batch_keeps_its_numbers_though_a_view_lacks_the_one_before_it() {
    let mut world = World::new();
    let first = world.trade().remove(0);
    (0..10).for_each(|_| world.end_block());
    world.see();
    world.trade();
    (0..BATCH_ROUNDS - 5).for_each(|_| world.end_block());
    world.see();
    let renewed = world.effects().batches.remove(0);
    assert_ne!(renewed, first);
    (0..10).for_each(|_| world.end_block());
    let old = world.view();
    world.settle(&renewed);
    world.venue.see(&old, world.now_ms).unwrap();
    world.see();
    let records = world.effects().records;
    std::assert_matches!(records[..], [Record::Renewed(_)], "{records:?}");
}
