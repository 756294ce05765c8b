//! The turn to the next epoch: freeze, seed, hand-over, record.

use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

use quorate_types::{CommitteeHash, Epoch, Height, Placement, ShardId, Signature};

use super::super::build::*;
use super::walk::Walk;
use crate::engine::{BeaconError, Effect, Operation, Phase};

#[test]
fn a_turn_from_freeze_to_record() {
    for placement in [
        Placement::Everyone,
        Placement::Drawn { seats: 5 },
        Placement::Partition,
    ] {
        let mut walk = Walk::new(placement);
        let first = walk.beacon.record().clone();
        walk.draw();
        let drawn = walk.beacon.phase();
        assert_eq!(drawn, Phase::Drawn);
        for shard in 1..=3 {
            walk.make_ready(shard);
        }
        // The first two hand over; with the third one the record is complete.
        let last = [7, 8, 9];
        for (shard, last) in (1..3).zip(last) {
            let effects = walk.hand_over(shard, last);
            std::assert_matches!(effects[..], [Effect::HandedOver { .. }]);
        }
        let effects = walk.hand_over(3, 9);
        let record = walk.beacon.record().clone();
        std::assert_matches!(
            effects[..],
            [Effect::HandedOver { .. }, Effect::Recorded { .. }]
        );
        assert_eq!(record.require_follows(&first), Ok(()));
        for (key, last) in record.shards.iter().zip(last) {
            assert_eq!((key.epoch, key.first), (Epoch(1), Height(last + 1)));
            assert_eq!(walk.beacon.key(key.shard), Some(key));
        }
        assert_eq!(walk.beacon.anchored(ShardId(3)), Some(Height(9)));
    }
}

#[test]
fn a_shard_that_does_not_hand_over_keeps_its_key_and_the_others_go_on() {
    let mut walk = Walk::new(Placement::Partition);
    walk.turn(&[1, 3], 5);
    let record = walk.beacon.record().clone();
    let terms: Vec<u64> = record.shards.iter().map(|key| key.epoch.0).collect();
    assert_eq!((record.epoch, terms), (Epoch(1), vec![1, 0, 1]));
    // Nobody hands over at all: the record still comes, so that the next seed is another one.
    walk.turn(&[], 0);
    assert_eq!(walk.beacon.record().epoch, Epoch(2));
    assert_eq!(walk.beacon.record().shards, record.shards);
    assert_ne!(walk.beacon.record().origin.seed, record.origin.seed);
    walk.turn(&[1, 2, 3], 9);
    let terms: Vec<u64> = walk
        .beacon
        .record()
        .shards
        .iter()
        .map(|key| key.epoch.0)
        .collect();
    assert_eq!(terms, [2, 1, 2]);
}

#[test]
fn a_shard_may_hand_over_after_the_record() {
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    walk.draw();
    walk.make_ready(2);
    let wait = walk.beacon.parameters().rules.turn_length;
    walk.pass(wait);
    assert_eq!(walk.beacon.record().epoch, Epoch(1));
    // In the next turn it has no vacancy until it did.
    walk.draw();
    let incoming = walk.incoming(2);
    let waits = BeaconError::SuccessorWaits {
        shard: ShardId(2),
        epoch: Epoch(1),
    };
    assert_eq!(walk.refuse(next_of(&incoming)), waits);
    let effects = walk.hand_over(2, 3);
    std::assert_matches!(effects[..], [Effect::HandedOver { .. }]);
    assert_eq!(walk.beacon.key(ShardId(2)).unwrap().epoch, Epoch(1));
    walk.make_ready(2);
    walk.hand_over(2, 6);
    assert_eq!(walk.beacon.key(ShardId(2)).unwrap().epoch, Epoch(2));
    let before = walk.beacon.record().clone();
    walk.pass(wait);
    assert_eq!(walk.beacon.record().require_follows(&before), Ok(()));
}

#[test]
fn heights_go_up_and_entries_belong_to_the_open_one() {
    let mut walk = Walk::new(Placement::Everyone);
    walk.pass(4);
    let operation = seed_of(4);
    for found in [3, 5].map(Height) {
        let current = Height(4);
        assert_eq!(
            walk.beacon.apply(found, &operation),
            Err(BeaconError::HeightNotOpen { current, found })
        );
    }
    for found in [0, 4].map(Height) {
        let current = Height(4);
        let refused = Err(BeaconError::HeightBehind { current, found });
        assert_eq!(walk.beacon.advance(found), refused);
    }
    assert!(
        walk.beacon.advance(Height(9)).is_ok(),
        "empty heights may be left out"
    );
    assert_eq!(walk.height(), 9);
}

#[test]
fn a_seed_is_taken_only_after_the_freeze_is_final() {
    let mut walk = Walk::new(Placement::Everyone);
    let resting = BeaconError::Phase {
        expected: Phase::Frozen,
        found: Phase::Resting,
    };
    assert_eq!(walk.refuse(seed_of(0)), resting);
    walk.freeze();
    let frozen_at = walk.beacon.height();
    assert_eq!(walk.beacon.frozen_at(), Some(frozen_at));
    let early = BeaconError::SeedTooEarly { frozen_at };
    assert_eq!(walk.refuse(seed_of(frozen_at.0)), early);
    walk.pass(1);
    let wrong = BeaconError::OtherHeight {
        expected: frozen_at,
        found: frozen_at.next(),
    };
    assert_eq!(walk.refuse(seed_of(frozen_at.0 + 1)), wrong);
    let Operation::Seed(mut unsigned) = seed_of(frozen_at.0) else {
        panic!("it is a seed");
    };
    unsigned.signature = Signature([1; 48]);
    let unsigned = Operation::Seed(unsigned);
    assert_eq!(walk.refuse(unsigned), BeaconError::BeaconSignature);
    let shards = certificate(&walk.sitting(1), frozen_at.0, CommitteeHash::ZERO, 0);
    let wrong = BeaconError::WrongChain {
        expected: chain_of(ShardId::BEACON),
        found: chain_of(ShardId(1)),
    };
    assert_eq!(walk.refuse(Operation::Seed(Box::new(shards))), wrong);
    walk.take(seed_of(frozen_at.0));
    let drawn = BeaconError::Phase {
        expected: Phase::Frozen,
        found: Phase::Drawn,
    };
    assert_eq!(walk.refuse(seed_of(frozen_at.0)), drawn);
}

#[test]
fn a_phase_ends_at_the_height_that_it_is_said_to() {
    let mut walk = Walk::new(Placement::Partition);
    let pass_until_due = |walk: &mut Walk| {
        let (phase, due) = (walk.beacon.phase(), walk.beacon.due_at().unwrap());
        walk.pass(due.0 - walk.height() - 1);
        assert_eq!(walk.beacon.phase(), phase);
        walk.pass(1);
        assert_ne!(walk.beacon.phase(), phase);
    };
    for _ in 0..2 {
        pass_until_due(&mut walk);
        assert_eq!(walk.beacon.due_at(), None);
        let frozen_at = walk.height();
        walk.pass(1);
        walk.take(seed_of(frozen_at));
        pass_until_due(&mut walk);
    }
}

#[test]
fn too_few_validators_postpone_the_turn() {
    let mut walk = Walk::new(Placement::Partition);
    // Eleven do not fill three shards of four.
    walk.take(Operation::Depart(depart(operator(0), 0, identity(0))));
    assert_eq!(walk.pass(20), []);
    walk.take(Operation::Register(register(
        operator(0),
        1,
        identity(60),
        encryption_key(60, 0),
    )));
    std::assert_matches!(walk.pass(1)[..], [Effect::AwaitSeed { .. }]);
}

#[test]
fn whoever_missed_turns_is_drawn_from_those_that_sit() {
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    let sitting = walk.drawn(1);
    for _ in 0..6 {
        walk.draw();
        let drawn = walk.drawn(1);
        let stay = drawn.iter().filter(|member| sitting.contains(member));
        assert_eq!(stay.count(), 3);
        let wait = walk.beacon.parameters().rules.turn_length;
        walk.pass(wait);
    }
}
