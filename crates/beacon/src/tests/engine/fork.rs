//! Shards that certify two histories.

use alloc::boxed::Box;

use quorate_types::{Committee, Epoch, Height, Placement, RulesNumber, ShardId};

use super::super::build::*;
use super::super::fake::Fake;
use super::NONE;
use super::stopped::silent;
use super::succession::{by_itself, next, shown, succession};
use super::walk::Walk;
use crate::engine::{Beacon, BeaconError, Effect, Operation};

const SHARD: ShardId = ShardId(1);
const FORKED: Effect = Effect::Forked {
    shard: SHARD,
    epoch: Epoch(0),
};
const STOPPED: Effect = Effect::Stopped {
    shard: SHARD,
    epoch: Epoch(0),
};

pub(super) fn fraud(of: &Committee) -> Operation {
    let [first, second] = [1, 2].map(|salt| Box::new(certificate(of, 9, NONE, salt)));
    Operation::Fraud { first, second }
}

fn show_next(walk: &mut Walk, shard: u32) {
    let next = next(walk, ShardId(shard), &[]);
    walk.take(succession(&shown(walk, &next, 7)));
}

#[test]
fn a_shard_that_contradicts_itself_is_stopped_at_once() {
    let mut walk = by_itself(Placement::Drawn { seats: 4 });
    let sitting = walk.sitting(1);
    let record = walk.beacon.record().hash();
    walk.take(anchor(naming(&sitting, 4, record)));
    assert_eq!(walk.take(fraud(&sitting)), [FORKED, STOPPED]);
    // Of the two histories nobody knows which one goes on, but for what is anchored.
    let above = walk.refuse(anchor(certificate(&sitting, 9, NONE, 1)));
    assert_eq!(above, BeaconError::Forked { shard: SHARD });
    walk.take(anchor(naming(&sitting, 4, record)));
    let stands = walk.beacon.stopped(SHARD).unwrap();
    assert_eq!((stands.shown, stands.is_back), (Some(Height(4)), false));
    walk.draw();
    assert_eq!(walk.beacon.seats(SHARD), None);
}

#[test]
fn in_a_turn_it_gets_no_next_committee_and_holds_up_no_record() {
    for (before, after) in [([2, 3], None), ([1, 2], Some(3))] {
        let mut walk = by_itself(Placement::Everyone);
        let sitting = walk.sitting(1);
        walk.draw();
        for shard in before {
            show_next(&mut walk, shard);
        }
        assert_eq!(walk.take(fraud(&sitting))[..2], [FORKED, STOPPED]);
        walk.beacon = Beacon::restore(&walk.beacon.to_bytes(), &Fake).unwrap();
        walk.beacon.set_rules(RulesNumber(2));
        if let Some(shard) = after {
            show_next(&mut walk, shard);
        }
        let keys = walk.beacon.record().shards.iter();
        assert!(keys.map(|key| key.epoch.0).eq([0, 1, 1]));
    }
}

#[test]
fn an_ended_term_stops_nobody() {
    let mut walk = by_itself(Placement::Everyone);
    let ended = walk.sitting(1);
    walk.draw();
    (1..=3).for_each(|shard| show_next(&mut walk, shard));
    assert_eq!(walk.take(fraud(&ended)), [FORKED]);
    assert_eq!(walk.beacon.stopped(SHARD), None);
}

#[test]
fn one_that_is_back_is_lost_again() {
    let mut walk = silent();
    let (sitting, record) = (walk.sitting(1), walk.beacon.record().hash());
    walk.take(anchor(naming(&sitting, 5, record)));
    assert!(walk.beacon.stopped(SHARD).unwrap().is_back);
    walk.take(fraud(&sitting));
    assert!(!walk.beacon.stopped(SHARD).unwrap().is_back);
}

#[test]
fn a_fork_under_the_first_rules_stops_with_a_record_of_later_ones() {
    let mut walk = Walk::new(Placement::Everyone);
    assert_eq!(walk.take(fraud(&walk.sitting(1))), [FORKED]);
    walk.beacon.set_rules(RulesNumber(2));
    walk.draw();
    let effects = walk.pass(walk.beacon.parameters().rules.turn_length);
    assert!(effects.contains(&STOPPED));
}
