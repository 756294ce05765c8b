//! Shards that fall silent: stopped, answered for, and gone on with by another committee, or by their own.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::{
    Committee, Encode, Epoch, EpochRecordHash, Height, IdentityKey, LastUsed, NextCommittee,
    Placement, RulesNumber, ShardId, Stop, TermStart,
};

use super::super::build::*;
use super::super::fake::{Fake, group_key};
use super::NONE;
use super::validators::leaves;
use super::walk::Walk;
use crate::engine::{Beacon, BeaconError, Effect, Operation, Succession};

const SHARD: ShardId = ShardId(1);

/// A beacon that has heard nothing of shard 1 since a certificate of height 4.
pub(super) fn silent() -> Walk {
    silent_of(4)
}

fn silent_of(seats: u32) -> Walk {
    silent_in(Placement::Drawn { seats })
}

fn silent_in(placement: Placement) -> Walk {
    let mut walk = Walk::new(placement);
    walk.beacon.set_rules(RulesNumber(2));
    let record = walk.beacon.record().hash();
    walk.take(anchor(naming(&walk.sitting(1), 4, record)));
    for epoch in 1..=2 {
        turn(&mut walk, epoch);
    }
    walk
}

/// Shards 2 and 3 speak, and a record is issued.
fn turn(walk: &mut Walk, epoch: u64) {
    walk.draw();
    end_turn(walk, epoch);
}

fn end_turn(walk: &mut Walk, epoch: u64) {
    for shard in 2..=3 {
        let record = walk.beacon.record().hash();
        walk.take(anchor(naming(&walk.sitting(shard), 10 * epoch, record)));
    }
    let wait = walk.beacon.parameters().rules.turn_length;
    walk.pass(wait);
    assert_eq!(walk.beacon.record().epoch, Epoch(epoch));
}

/// What another shard says of shard 1.
fn says(walk: &Walk, from: u32, height: u64) -> Operation {
    let epoch = walk.beacon.key(SHARD).unwrap().epoch;
    let used = LastUsed {
        epoch,
        height: Height(height),
    };
    let anchored = walk.beacon.anchored(ShardId(from)).unwrap();
    let said = answer(&walk.sitting(from), anchored.next().0, SHARD, used);
    Operation::Answer(Box::new(said))
}

/// Those who were drawn for shard 1, with a key of their own.
fn founders(walk: &Walk, key: u64) -> Committee {
    let seats = walk.beacon.seats(SHARD).unwrap();
    committee(SHARD, seats.epoch, group_key(key), &seats.members)
}

#[test]
fn a_lost_shard_gets_another_committee_where_it_was_last_heard() {
    let mut walk = silent();
    let sitting = walk.sitting(1);
    let stands = walk.beacon.stopped(SHARD).unwrap();
    assert_eq!((stands.since, stands.shown), (Epoch(2), None));
    assert_eq!(stands.unanswered, [ShardId(2), ShardId(3)]);
    assert_eq!(walk.beacon.stopped(ShardId(2)), None);
    // The certified state says so to the others.
    let stop = Stop {
        shard: SHARD,
        epoch: Epoch(0),
    };
    let sections = walk.beacon.sections();
    assert!(sections.contains(&(Stop::section(SHARD), stop.to_bytes())));
    let bytes = walk.beacon.to_bytes();
    assert_eq!(Beacon::restore(&bytes, &Fake).unwrap().to_bytes(), bytes);

    // All are drawn anew, and make a key on the beacon's log.
    turn(&mut walk, 3);
    assert!(walk.beacon.is_vacant(SHARD));
    let founders = founders(&walk, 500);
    // Another shard may have named their key first; the lost one's own is no fresh one.
    for (of, verdict) in [(2, Ok(())), (1, Err(BeaconError::KeyUsed { shard: SHARD }))] {
        let (seats, key) = (
            walk.beacon.seats(SHARD).unwrap(),
            *walk.sitting(of).group_key(),
        );
        let named = committee(SHARD, seats.epoch, key, &seats.members);
        assert_eq!(walk.beacon.clone().found(&named), verdict);
    }
    walk.beacon.found(&founders).unwrap();
    assert!(!walk.beacon.is_vacant(SHARD));

    // Not before somebody shows where to go on, and all others have said how far they used it.
    let own = says(&walk, 1, 4);
    let again = |from| BeaconError::AnsweredAlready {
        shard: SHARD,
        from: ShardId(from),
    };
    assert_eq!(walk.refuse(own), again(1));
    let second = says(&walk, 2, 6);
    let Operation::Answer(mut lie) = second.clone() else {
        panic!("it answers");
    };
    lie.used.height = Height(3);
    let unproved = BeaconError::NoAnswer {
        shard: SHARD,
        from: ShardId(2),
    };
    assert_eq!(walk.refuse(Operation::Answer(lie)), unproved);
    walk.take(second.clone());
    assert_eq!(walk.refuse(second), again(2));
    let of_another = answer(
        &walk.sitting(2),
        100,
        ShardId(3),
        LastUsed {
            epoch: Epoch(0),
            height: Height(1),
        },
    );
    assert_eq!(
        walk.refuse(Operation::Answer(Box::new(of_another))),
        BeaconError::NotStopped { shard: ShardId(3) }
    );
    let third = says(&walk, 3, 0);
    walk.take(third);
    turn(&mut walk, 4);
    assert_eq!(walk.beacon.committee(SHARD), Some(&sitting));

    // The anchored height is too low: shard 2 has used more.
    let old = walk.beacon.record().hash();
    let first = naming(&sitting, 4, first_record());
    walk.take(anchor(first.clone()));
    let behind = walk.refuse(anchor(first));
    std::assert_matches!(behind, BeaconError::AnchorBehind { .. });
    turn(&mut walk, 5);
    turn(&mut walk, 6);
    assert_eq!(walk.beacon.committee(SHARD), Some(&sitting));
    let survivor = naming(&sitting, 6, first_record());
    let last = survivor.header.hash();
    walk.take(anchor(survivor));
    assert_ne!(old, walk.beacon.record().hash());
    // Whoever can still be reached has an epoch to come back.
    turn(&mut walk, 7);
    assert_eq!(walk.beacon.committee(SHARD), Some(&sitting));
    assert_eq!(walk.beacon.heirs(SHARD), None);
    let before = walk.beacon.record().clone();
    turn(&mut walk, 8);

    let start = TermStart {
        height: Height(6),
        round: quorate_types::Round(6),
    };
    let begun = founders.starting(start);
    let key = walk.beacon.record().shards[0];
    assert_eq!(
        (key.committee, key.first, key.epoch),
        (begun.hash_after(&last), Height(7), Epoch(1))
    );
    assert_eq!(walk.beacon.record().require_follows(&before), Ok(()));
    assert_eq!(walk.beacon.stopped(SHARD), None);
    // What the committee before says now never happened.
    let late = walk.refuse(anchor(certificate(&sitting, 7, NONE, 0)));
    std::assert_matches!(late, BeaconError::WrongTerm { .. });
    assert_eq!(walk.beacon.heirs(SHARD), Some(&begun));
    walk.take(anchor(certificate(&begun, 7, NONE, 0)));
    assert_eq!(walk.beacon.heirs(SHARD), None);
}

#[test]
fn what_is_void_stays_void_when_the_next_committee_is_lost_too() {
    let mut walk = silent();
    let sitting = walk.sitting(1);
    turn(&mut walk, 3);
    let founders = founders(&walk, 500);
    walk.beacon.found(&founders).unwrap();
    let last = naming(&sitting, 4, first_record());
    walk.take(anchor(last.clone()));
    for from in [2, 3] {
        let said = says(&walk, from, 4);
        walk.take(said);
    }
    for epoch in 4..=5 {
        turn(&mut walk, epoch);
    }
    let key = *walk.beacon.key(SHARD).unwrap();
    assert_eq!((key.epoch, key.first), (Epoch(1), Height(5)));

    // Nothing is heard of them either.
    for epoch in 6..=7 {
        turn(&mut walk, epoch);
    }
    assert!(walk.beacon.stopped(SHARD).is_some());
    let heirs = walk.beacon.heirs(SHARD).unwrap();
    assert_eq!(heirs.members(), founders.members());
    let void = walk.refuse(anchor(naming(&sitting, 9, first_record())));
    std::assert_matches!(void, BeaconError::WrongTerm { .. });
    walk.take(anchor(last.clone()));
    assert_eq!(walk.beacon.stopped(SHARD).unwrap().shown, Some(Height(4)));

    // Nor of the third committee: the first one's certificate is still all that anybody has.
    turn(&mut walk, 8);
    let third = self::founders(&walk, 600);
    walk.beacon.found(&third).unwrap();
    for from in [2, 3] {
        let said = says(&walk, from, 4);
        walk.take(said);
    }
    for epoch in 9..=11 {
        turn(&mut walk, epoch);
    }
    assert_eq!(walk.beacon.key(SHARD).unwrap().epoch, Epoch(2));
    let void = walk.refuse(anchor(naming(&sitting, 9, first_record())));
    std::assert_matches!(void, BeaconError::WrongTerm { .. });
    walk.take(anchor(last));
    assert_eq!(walk.beacon.stopped(SHARD).unwrap().shown, Some(Height(4)));
    let bytes = walk.beacon.to_bytes();
    assert_eq!(Beacon::restore(&bytes, &Fake).unwrap().to_bytes(), bytes);
}

#[test]
fn a_shard_that_is_lost_at_its_turn_outlives_founders_that_never_begin() {
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    walk.beacon.set_rules(RulesNumber(2));
    let sitting = walk.sitting(1);
    walk.take(anchor(naming(&sitting, 4, first_record())));
    turn(&mut walk, 1);
    let seats = walk.beacon.seats(SHARD).unwrap().clone();
    let members = sitting.members().iter().map(|it| it.identity);
    let members: Vec<IdentityKey> = members.collect();
    let next = seats.next(&members, |_| true).unwrap();
    let next = committee(SHARD, seats.epoch, group_key(600), &next.seats);
    let (certificate, proof) = certified_with(&sitting, 7, &next, first_record());
    let shown = Succession::of(&next, &seats, &members, certificate, proof).unwrap();
    walk.take(Operation::Succession(Box::new(shown)));
    let mut epochs = 2..30;
    let mut until = |walk: &mut Walk, is_so: fn(&Beacon) -> bool| {
        while !is_so(&walk.beacon) {
            turn(walk, epochs.next().unwrap());
        }
    };

    // Its last certificate names a committee that does nothing, and neither do those who come after.
    let last = last_of(&sitting, 9, &next);
    for key in [700, 800] {
        until(&mut walk, |beacon| beacon.is_vacant(SHARD));
        walk.beacon.found(&founders(&walk, key)).unwrap();
        walk.take(anchor(last.clone()));
        for from in [2, 3] {
            let said = says(&walk, from, 9);
            walk.take(said);
        }
        until(&mut walk, |beacon| beacon.stopped(SHARD).is_none());
        assert_eq!(walk.beacon.key(SHARD).unwrap().group_key, group_key(key));
    }
}

#[test]
fn founders_may_begin_without_the_late_however_fast_other_shards_turn() {
    let mut walk = silent();
    walk.turn(&[2, 3], 30);
    let first = walk.beacon.seats(SHARD).unwrap().clone();
    let wait = walk.beacon.parameters().rules.turn_length / 2;
    let mut heights = (40..100).step_by(10);
    while walk.beacon.seats(SHARD) == Some(&first) {
        walk.turn(&[2, 3], heights.next().unwrap());
    }
    assert_eq!(walk.height(), first.until.0 + wait);
}

#[test]
fn two_quorums_of_founders_share_an_honest_one_whoever_is_missing() {
    let mut walk = silent_of(10);
    turn(&mut walk, 3);
    let mut seats = walk.beacon.seats(SHARD).unwrap().clone();
    let seven = committee(SHARD, seats.epoch, group_key(500), &seats.members[..7]);
    let (expected, found) = (6, 5);
    let refused = Err(BeaconError::OtherQuorum { expected, found });
    assert_eq!(walk.beacon.found(&seven), refused);

    for drawn in 4..=NextCommittee::MEMBERS_MAX {
        seats.members = (0..u32::from(drawn)).map(identity).collect();
        let liars = (drawn - 1) / 3;
        for came in (drawn - liars).max(4)..=drawn {
            let quorum = seats.founders_quorum(came.into()).unwrap();
            assert!(2 * quorum - came > liars, "{came} of {drawn}");
        }
        let all = usize::from(drawn);
        assert_eq!(seats.founders_quorum(all), seats.quorum(all));
    }
}

/// Shard 1 goes on with seven of ten who were drawn. Three may lie: two quorums of five could share just those.
fn short_of_three() -> Walk {
    let mut walk = silent_of(10);
    turn(&mut walk, 3);
    let seats = walk.beacon.seats(SHARD).unwrap();
    let founders = committee(SHARD, seats.epoch, group_key(500), &seats.members[..7]);
    walk.beacon.found(&with_quorum(&founders, 6)).unwrap();
    for from in 2..=3 {
        walk.take(says(&walk, from, 0));
    }
    let first = start(Placement::Drawn { seats: 10 }).record().hash();
    walk.take(anchor(naming(&walk.sitting(1), 4, first)));
    turn(&mut walk, 4);
    turn(&mut walk, 5);
    walk
}

#[test]
fn the_quorum_stays_raised_in_later_terms_until_the_committee_is_whole() {
    let mut walk = short_of_three();
    for (epoch, come, size, quorum) in [(6, 0, 7, 6), (7, 0, 7, 6), (8, 1, 8, 7), (9, 9, 10, 7)] {
        walk.draw();
        walk.beacon = Beacon::restore(&walk.beacon.to_bytes(), &Fake).unwrap();
        walk.beacon.set_rules(RulesNumber(2));
        let (sitting, seats) = (walk.sitting(1), walk.beacon.seats(SHARD).unwrap().clone());
        let before: Vec<_> = sitting.members().iter().map(|it| it.identity).collect();
        let newcomers = seats.members.iter().filter(|it| !before.contains(it));
        let come: Vec<_> = newcomers.take(come).collect();
        let next = seats.next(&before, |it| come.contains(&it)).unwrap();
        assert_eq!((next.seats.len(), next.quorum), (size, quorum));

        let usual = committee(SHARD, seats.epoch, group_key(500 + epoch), &next.seats);
        let record = walk.beacon.record().hash();
        let shown = |next: &Committee| {
            let (certificate, proof) = certified_with(&sitting, 10 * epoch, next, record);
            let shown = Succession::of(next, &seats, &before, certificate, proof);
            Operation::Succession(Box::new(shown.unwrap()))
        };
        if size < 10 {
            let (shard, found) = (SHARD, with_quorum(&usual, quorum).hash());
            assert_eq!(
                walk.refuse(shown(&usual)),
                BeaconError::OtherSuccessor { shard, found }
            );
        }
        let next = with_quorum(&usual, quorum);
        walk.take(shown(&next));
        end_turn(&mut walk, epoch);
        assert_eq!(walk.sitting(1), next);
    }
    walk.draw();
    assert_eq!(walk.beacon.seats(SHARD).unwrap().shortfall, None);
}

#[test]
fn no_more_depart_than_a_raised_quorum_can_miss() {
    let mut walk = short_of_three();
    let sitting = walk.sitting(1);
    let members = sitting.members();
    let leaves = |walk: &Walk, at: usize| in_epoch(Epoch(5), leaves(walk, members[at].identity));
    walk.take(leaves(&walk, 0));
    let refused = walk.refuse(leaves(&walk, 1));
    let (shard, needed) = (SHARD, 6);
    assert_eq!(refused, BeaconError::TooFewStay { shard, needed });
}

/// What shard 1 had heard of when it was last heard.
fn first_record() -> EpochRecordHash {
    start(Placement::Drawn { seats: 4 }).record().hash()
}

#[test]
fn a_shard_that_comes_back_goes_on_by_itself() {
    let mut walk = silent();
    let sitting = walk.sitting(1);
    turn(&mut walk, 3);
    let founders = founders(&walk, 500);
    walk.beacon.found(&founders).unwrap();
    for from in [2, 3] {
        let said = says(&walk, from, 4);
        walk.take(said);
    }
    // It was only slow, and has ordered the newest record.
    let newest = walk.beacon.record().hash();
    walk.take(anchor(naming(&sitting, 50, newest)));
    assert!(walk.beacon.stopped(SHARD).unwrap().is_back);
    assert_eq!(walk.beacon.successor(SHARD), None);
    let record = walk.beacon.record().hash();
    walk.take(anchor(naming(&sitting, 60, record)));
    turn(&mut walk, 4);
    assert_eq!(
        walk.beacon.committee(SHARD),
        Some(&sitting),
        "nobody took its place"
    );

    // Others hear it again with its next key, which it makes as ever.
    let seats = walk.beacon.seats(SHARD).unwrap().clone();
    assert!(!seats.is_vacant);
    let members = sitting.members().iter().map(|it| it.identity);
    let members: Vec<IdentityKey> = members.collect();
    let next = seats.next(&members, |_| true).unwrap();
    let next = committee(SHARD, seats.epoch, group_key(600), &next.seats);
    let record = walk.beacon.record().hash();
    let (certificate, proof) = certified_with(&sitting, 70, &next, record);
    let shown = Succession::of(&next, &seats, &members, certificate, proof).unwrap();
    walk.take(Operation::Succession(Box::new(shown)));
    turn(&mut walk, 5);
    assert_eq!(walk.beacon.committee(SHARD), Some(&next));
    assert_eq!(walk.beacon.stopped(SHARD), None);
}

#[test]
fn a_shard_that_is_back_keeps_its_members() {
    let mut walk = silent();
    let sitting = walk.sitting(1);
    let newest = walk.beacon.record().hash();
    walk.take(anchor(naming(&sitting, 50, newest)));
    assert!(walk.beacon.stopped(SHARD).unwrap().is_back);
    let members = sitting.members();
    let leaves = |walk: &Walk, at: usize| in_epoch(Epoch(2), leaves(walk, members[at].identity));
    walk.take(leaves(&walk, 0));
    let (shard, needed) = (SHARD, 3);
    let too_few = BeaconError::TooFewStay { shard, needed };
    assert_eq!(walk.refuse(leaves(&walk, 1)), too_few);
}

#[test]
fn old_words_do_not_bring_a_shard_back() {
    let mut walk = silent();
    turn(&mut walk, 3);
    let sitting = walk.sitting(1);
    let seats = walk.beacon.seats(SHARD).unwrap().clone();
    let members = sitting.members().iter().map(|it| it.identity);
    let members: Vec<IdentityKey> = members.collect();
    let next = seats.next(&members, |_| true).unwrap();
    let next = committee(SHARD, seats.epoch, group_key(600), &next.seats);
    // A quorum was ready before the shard was lost: nobody would ever order the record that names it.
    let (certificate, proof) = certified_with(&sitting, 5, &next, first_record());
    let shown = Succession::of(&next, &seats, &members, certificate, proof).unwrap();
    let refused = walk.refuse(Operation::Succession(Box::new(shown)));
    assert_eq!(refused, BeaconError::Stopped { shard: SHARD });
}

#[test]
fn a_shard_that_speaks_in_each_epoch_is_not_stopped_however_few_it_may_miss() {
    let mut founding = founding(Placement::Drawn { seats: 4 });
    founding.parameters.rules.stall_epochs = 1;
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    walk.beacon = Beacon::new(founding, &Fake).unwrap();
    walk.beacon.set_rules(RulesNumber(2));
    walk.draw();
    let record = walk.beacon.record().hash();
    walk.take(anchor(naming(&walk.sitting(1), 4, record)));
    let effects = walk.pass(walk.beacon.parameters().rules.turn_length);
    assert_eq!(walk.beacon.record().epoch, Epoch(1));
    let is_stop = |effect: &Effect| matches!(effect, Effect::Stopped { .. });
    assert!(!effects.iter().any(is_stop));
}

#[test]
fn a_shard_that_was_lost_goes_on_from_the_draw_of_its_founders() {
    let mut walk = silent_of(10);
    turn(&mut walk, 3);
    let drawn = walk.beacon.drawn_for(SHARD);
    let mut walk = short_of_three();
    walk.draw();
    assert_eq!(walk.beacon.drawn_for(SHARD), drawn);
}

#[test]
fn falling_silent_and_coming_back_buys_no_other_draw() {
    let mut walk = silent();
    let drawn = walk.drawn(1);
    turn(&mut walk, 3);
    assert_ne!(walk.drawn(1), drawn);
    let newest = walk.beacon.record().hash();
    walk.take(anchor(naming(&walk.sitting(1), 50, newest)));
    walk.draw();
    assert_eq!(walk.drawn(1), drawn);
}

#[test]
fn rotation_goes_on_in_a_partition_while_a_shard_is_lost() {
    let mut walk = silent_in(Placement::Partition);
    let drawn = walk.drawn(1);
    assert!((3..12).any(|epoch| {
        turn(&mut walk, epoch);
        walk.beacon.drawn_for(SHARD) != drawn
    }));
}
