//! Validators lag, lie and forget.

use quorate_settlement::SignedOperation;
use quorate_types::{Outcome, RejectCode};
use quorate_venue::Manner;

use super::world::{ADA, BOB, World};

/// Ada buys a lot from Bob. Gives the batches that are handed in then.
fn trade(world: &mut World) -> Vec<SignedOperation> {
    world.place(BOB, -1, 2_000, Manner::Limit).unwrap();
    world.place(ADA, 1, 2_000, Manner::Limit).unwrap();
    world.effects().batches
}

/// Has the chain execute a batch, and tells the venue.
fn settle(world: &mut World, batch: &SignedOperation) {
    let (id, outcome) = world.order(batch);
    assert!(matches!(outcome, Outcome::Market { .. }), "{outcome:?}");
    world.end_block();
    world.venue.settle(id, world.height, &outcome);
    let ended = world.effects().trades;
    assert!(matches!(ended[..], [trade] if trade.end.is_some_and(|end| end.refused.is_none())));
}

#[test]
fn a_venue_that_starts_beside_a_lagging_validator_uses_no_number_twice() {
    for unheard in [0, 1] {
        let mut world = World::new();
        let old = world.view();
        for _ in 0..unheard {
            let batch = trade(&mut world).remove(0);
            assert!(world.carry_out(&batch).is_ok());
        }
        let first = trade(&mut world);
        settle(&mut world, &first[0]);
        world.crash(0);
        world.venue.see(&old, world.now_ms).unwrap();
        assert_eq!(trade(&mut world).len(), unheard, "no new one");
        world.see();
        let second = world.effects().batches;
        settle(&mut world, &second[0]);
    }
}

#[test]
fn a_copy_with_a_false_signature_ends_no_trade() {
    let mut world = World::new();
    let batch = trade(&mut world).remove(0);
    let mut copy = batch.clone();
    copy.signatures[0].0[0] ^= 1;
    let (id, outcome) = world.order(&copy);
    let code = RejectCode::BadSignature;
    assert_eq!(
        (id, &outcome),
        (batch.operation.id(), &Outcome::Rejected { code })
    );
    world.venue.settle(id, world.height, &outcome);
    assert!(world.effects().trades.is_empty());
    settle(&mut world, &batch);
}

#[test]
fn batches_whose_receipts_are_gone_hold_up_no_others() {
    let mut world = World::new();
    for _ in 0..10 {
        let batch = trade(&mut world).pop().unwrap();
        assert!(world.carry_out(&batch).is_ok());
        world.end_block();
        world.see();
    }
    assert_eq!(world.venue.unheard(), 0);
    // One more is lost on the way, and taken back.
    assert_eq!(trade(&mut world).len(), 1);
    for _ in 0..500 {
        world.end_block();
    }
    world.see();
    assert_eq!(world.venue.unheard(), 10);
    let again = world.effects().batches;
    settle(&mut world, &again[0]);
}

#[test]
fn a_venue_settles_again_on_a_lost_market_that_has_gone_back() {
    let (mut world, before) = (World::new(), World::new());
    let held = world.held(ADA);
    let void = trade(&mut world);
    settle(&mut world, &void[0]);
    world.see();
    (world.market, world.height) = (before.market, before.height);
    // Its number follows one that was never used.
    let stranded = trade(&mut world);
    assert!(world.carry_out(&stranded[0]).is_err());
    for _ in 0..500 {
        world.end_block();
    }
    world.see();
    let again = world.effects().batches;
    settle(&mut world, &again[0]);
    assert_eq!(world.held(ADA), held + 1);
}
