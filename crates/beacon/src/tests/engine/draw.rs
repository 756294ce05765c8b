//! Draws over many epochs, where somebody decides which newcomers are late (SH6).

use alloc::vec::Vec;

use quorate_types::{IdentityKey, Placement, RulesNumber, ShardId};

use super::super::build::*;
use super::super::fake::Fake;
use super::fork::fraud;
use super::succession::{identities, next, shown, succession};
use super::validators::leaves;
use super::walk::Walk;
use crate::engine::Beacon;

/// Either way 25 of 75 validators sit in a shard, four of whom change in a turn. Nine can fork it.
const PLACEMENTS: [Placement; 2] = [Placement::Drawn { seats: 25 }, Placement::Partition];

fn network(placement: Placement) -> Walk {
    let mut beacon = Beacon::new(founding_of(placement, 75), &Fake).unwrap();
    beacon.set_rules(RulesNumber(2));
    Walk { beacon }
}

/// Ten do, and have found themselves the lowest identities.
fn lies(member: &IdentityKey) -> bool {
    *member < identity(10)
}

fn liars(members: &[IdentityKey]) -> usize {
    members.iter().filter(|member| lies(member)).count()
}

fn sitting(walk: &Walk, shard: u32) -> Vec<IdentityKey> {
    identities(&walk.sitting(shard))
}

fn newcomers(walk: &Walk) -> Vec<IdentityKey> {
    let (sitting, mut drawn) = (sitting(walk, 1), walk.drawn(1));
    drawn.retain(|member| !sitting.contains(member));
    drawn
}

/// A draw, and all shards go over: the first one without those who are `late`.
fn turn(walk: &mut Walk, late: impl Fn(&Walk) -> Vec<IdentityKey>) {
    walk.draw();
    for (shard, late) in (1..).zip([late(walk), Vec::new(), Vec::new()]) {
        let next = next(walk, ShardId(shard), &late);
        walk.take(succession(&shown(walk, &next, walk.height())));
    }
}

fn liars_stay_too_few(late: impl Fn(&Walk) -> Vec<IdentityKey>) {
    for placement in PLACEMENTS {
        let mut walk = network(placement);
        for epoch in 1..=150 {
            turn(&mut walk, &late);
            let committee = walk.sitting(1);
            let fork = usize::from(2 * committee.quorum() - committee.size());
            let liars = liars(&identities(&committee));
            assert!(liars < fork, "{placement:?}: {liars} in epoch {epoch}");
        }
    }
}

#[test]
fn liars_capture_no_shard_by_delaying_honest_newcomers() {
    liars_stay_too_few(|walk| {
        let mut honest = newcomers(walk);
        honest.retain(|member| !lies(member));
        honest
    });
}

#[test]
fn liars_capture_no_shard_by_refusing_draws_that_do_not_suit_them() {
    liars_stay_too_few(
        |walk| match liars(&walk.drawn(1)) >= liars(&sitting(walk, 1)) {
            true => Vec::new(),
            false => newcomers(walk),
        },
    );
}

#[test]
fn a_draw_stands_until_all_have_come_and_then_rotation_goes_on() {
    for placement in PLACEMENTS {
        let mut walk = network(placement);
        let before = sitting(&walk, 1);
        let one = |walk: &Walk| newcomers(walk)[..1].to_vec();
        turn(&mut walk, one);
        assert!(newcomers(&walk).len() > 1);
        let (drawn, elsewhere) = (walk.drawn(1), sitting(&walk, 2));

        walk.beacon = Beacon::restore(&walk.beacon.to_bytes(), &Fake).unwrap();
        walk.beacon.set_rules(RulesNumber(2));
        turn(&mut walk, one);
        assert_eq!((&sitting(&walk, 1), &walk.drawn(1)), (&before, &drawn));
        let others_wait = sitting(&walk, 2) == elsewhere;
        assert_eq!(others_wait, placement == Placement::Partition);

        turn(&mut walk, |_| Vec::new());
        assert_eq!(sitting(&walk, 1), drawn);
        turn(&mut walk, |_| Vec::new());
        assert_ne!(sitting(&walk, 1), drawn);
    }
}

#[test]
fn who_leaves_the_register_is_replaced_while_a_draw_stands() {
    let mut walk = network(PLACEMENTS[0]);
    turn(&mut walk, newcomers);
    let dead = newcomers(&walk)[0];
    let mut without = |leaver| {
        let epoch = walk.beacon.record().epoch;
        walk.take(in_epoch(epoch, leaves(&walk, leaver)));
        turn(&mut walk, |_| [dead].to_vec());
        (sitting(&walk, 1), walk.drawn(1))
    };
    let before = sitting(&network(PLACEMENTS[0]), 1);
    let (after, _) = without(before[0]);
    let gone: Vec<_> = before.iter().filter(|it| !after.contains(it)).collect();
    assert_eq!((&gone[..], after.len()), (&[&before[0]][..], 25));

    let (sitting, drawn) = without(dead);
    assert_eq!(sitting, drawn);
}

#[test]
fn under_the_first_rules_a_draw_that_was_missed_is_void() {
    let mut walk = Walk::new(Placement::Drawn { seats: 5 });
    let mut draws = Vec::new();
    for _ in 0..5 {
        walk.turn(&[], 0);
        assert_eq!(newcomers(&walk).len(), 1);
        draws.push(walk.drawn(1));
    }
    assert!(draws.iter().any(|draw| *draw != draws[0]));
}

#[test]
fn a_shard_that_missed_a_draw_can_go_over_by_hand_after_the_beacons_upgrade() {
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    walk.turn(&[], 0);
    let stays = sitting(&walk, 1)
        .into_iter()
        .find(|it| walk.drawn(1).contains(it));
    walk.take(in_epoch(
        walk.beacon.record().epoch,
        leaves(&walk, stays.unwrap()),
    ));
    walk.beacon.set_rules(RulesNumber(2));
    walk.draw();
    assert_eq!(newcomers(&walk).len(), 1, "three of four must stay");
}

#[test]
fn a_shard_that_an_exit_leaves_too_small_is_filled_without_placing_all_anew() {
    // Five, four and four, none of whom go over.
    let beacon = Beacon::new(founding_of(Placement::Partition, 13), &Fake).unwrap();
    let mut walk = Walk { beacon };
    walk.beacon.set_rules(RulesNumber(2));
    walk.turn(&[], 0);
    let before = [1, 2, 3].map(|shard| walk.drawn(shard));
    assert_ne!(before, [1, 2, 3].map(|shard| sitting(&walk, shard)));
    walk.take(in_epoch(
        walk.beacon.record().epoch,
        leaves(&walk, before[2][0]),
    ));
    walk.draw();
    for (shard, before) in (1..).zip(before) {
        let drawn = walk.drawn(shard);
        assert!(drawn.iter().filter(|it| before.contains(it)).count() >= 3);
    }
}

#[test]
fn a_shard_that_forks_in_its_first_term_voids_no_draw_of_a_partition() {
    let mut walk = network(Placement::Partition);
    walk.take(fraud(&walk.sitting(3)));
    walk.draw();
    let (drawn, late) = (walk.drawn(1), newcomers(&walk));
    for shard in [1, 2].map(ShardId) {
        let next = next(&walk, shard, &late);
        walk.take(succession(&shown(&walk, &next, walk.height())));
    }
    walk.draw();
    assert_eq!(walk.drawn(1), drawn);
}
