//! Shards that make themselves a key: whom they are told, and whom the next record names.

use alloc::boxed::Box;
use alloc::vec::Vec;

use proptest::prelude::*;
use quorate_types::{
    Committee, CommitteeHash, Decode, Encode, Epoch, Height, IdentityKey, Placement, RulesNumber,
    ShardId, ThresholdKey,
};

use super::super::Mutation;
use super::super::build::*;
use super::super::fake::group_key;
use super::walk::Walk;
use crate::engine::{
    Beacon, BeaconError, DrawnSeats, Effect, Operation, Phase, Shortfall, Succession,
};

const SHARD: ShardId = ShardId(1);

pub(super) fn by_itself(placement: Placement) -> Walk {
    let mut walk = Walk::new(placement);
    walk.beacon.set_rules(RulesNumber(2));
    walk
}

pub(super) fn identities(committee: &Committee) -> Vec<IdentityKey> {
    let members = committee.members().iter();
    members.map(|member| member.identity).collect()
}

/// The committee that makes a key for a shard if some newcomers never come.
pub(super) fn next(walk: &Walk, shard: ShardId, missing: &[IdentityKey]) -> Committee {
    let sitting = walk.beacon.committee(shard).unwrap();
    let seats = walk.beacon.seats(shard).unwrap();
    let next = seats.next(&identities(sitting), |member| !missing.contains(member));
    let epoch = Epoch(sitting.epoch().0 + 1);
    let key = group_key(1_000 * u64::from(shard.0) + epoch.0);
    committee(shard, epoch, key, &next.unwrap().seats)
}

/// What a shard's certified state shows at a height.
pub(super) fn shown(walk: &Walk, next: &Committee, height: u64) -> Succession {
    let sitting = walk.beacon.committee(next.shard()).unwrap();
    let seats = walk.beacon.seats(next.shard()).unwrap();
    let (certificate, proof) = certified_state(sitting, height, next);
    Succession::of(next, seats, &identities(sitting), certificate, proof).unwrap()
}

pub(super) fn succession(shown: &Succession) -> Operation {
    Operation::Succession(Box::new(shown.clone()))
}

#[test]
fn the_next_record_names_whoever_has_made_a_key() {
    for placement in [
        Placement::Everyone,
        Placement::Drawn { seats: 5 },
        Placement::Partition,
    ] {
        let mut walk = by_itself(placement);
        assert_eq!(walk.beacon.seats(SHARD), None);
        for epoch in 1..4 {
            walk.draw();
            let mut made = Vec::new();
            for shard in (1..=3).map(ShardId) {
                let seats = walk.beacon.seats(shard).unwrap().clone();
                let drawn: Vec<_> = walk.beacon.assignment().members(shard).copied().collect();
                assert_eq!((&seats.members, seats.drawn), (&drawn, Epoch(epoch)));
                assert_eq!(DrawnSeats::from_bytes(&seats.to_bytes()), Ok(seats));
                let sitting = walk.beacon.committee(shard).cloned();
                let next = next(&walk, shard, &[]);
                let proof = shown(&walk, &next, 10 * epoch);
                let effects = walk.take(succession(&proof));
                std::assert_matches!(effects[0], Effect::Turn { .. });
                if shard.0 < 3 {
                    assert_eq!(walk.beacon.successor(shard), Some(&next));
                    assert_eq!(walk.beacon.committee(shard), sitting.as_ref());
                }
                assert_eq!(walk.beacon.anchored(shard), Some(Height(10 * epoch)));
                made.push(next);
            }
            // With the last one the record comes.
            let record = walk.beacon.record().clone();
            assert_eq!(record.epoch, Epoch(epoch));
            for (next, key) in made.iter().zip(&record.shards) {
                assert_eq!(
                    (key.committee, key.group_key, key.first),
                    (next.hash(), *next.group_key(), Height(10 * epoch + 1))
                );
                assert_eq!(walk.beacon.committee(key.shard), Some(next));
                assert_eq!(walk.beacon.seats(key.shard), None);
            }
        }
    }
}

#[test]
fn a_shard_turns_though_another_has_named_its_key() {
    let mut walk = by_itself(Placement::Everyone);
    walk.draw();
    let (made, captured) = (next(&walk, SHARD, &[]), ShardId(2));
    let copy = committee(captured, Epoch(1), *made.group_key(), &identities(&made));
    for next in [&copy, &made, &next(&walk, ShardId(3), &[])] {
        walk.take(succession(&shown(&walk, next, 7)));
    }
    assert_eq!(walk.beacon.committee(SHARD), Some(&made));

    // What it certifies is its own word alone.
    let own = certificate(&made, 9, CommitteeHash::ZERO, 0);
    let mut moved = certificate(&copy, 9, CommitteeHash::ZERO, 0);
    moved.signature = own.signature;
    let false_one = BeaconError::ShardSignature { shard: captured };
    assert_eq!(walk.refuse(anchor(moved)), false_one);
    walk.take(anchor(own));
    let anchored = [SHARD, captured].map(|shard| walk.beacon.anchored(shard));
    assert_eq!(anchored, [Some(Height(9)), Some(Height(7))]);
}

#[test]
fn nobody_sits_who_was_not_drawn() {
    let mut walk = by_itself(Placement::Drawn { seats: 5 });
    walk.draw();
    let good = next(&walk, SHARD, &[]);
    let proof = shown(&walk, &good, 7);
    let sitting = walk.sitting(1);
    let members = identities(&good);
    let refused = |walk: &mut Walk, shown: &Succession| walk.refuse(succession(shown));

    // A stranger has no place, and cannot be named at all.
    let mut strange = members.clone();
    let known = walk.beacon.seats(SHARD).unwrap().clone();
    let outsider = (0..VALIDATORS).map(identity);
    let mut outsider =
        outsider.filter(|key| !known.members.contains(key) && sitting.index_of(key).is_none());
    strange[0] = outsider.next().unwrap();
    let strange = committee(SHARD, Epoch(1), group_key(700), &strange);
    let (certificate, path) = certified_state(&sitting, 7, &strange);
    let named = Succession::of(
        &strange,
        &known,
        &identities(&sitting),
        certificate,
        path.clone(),
    );
    assert_eq!(named, None);
    let mut off = proof.clone();
    off.members[0].place = 99;
    let others = BeaconError::OtherMembers { shard: SHARD };
    assert_eq!(refused(&mut walk, &off), others);

    // A quorum that leaves out who is to stay.
    let mut stays = members.iter().filter(|it| sitting.index_of(it).is_some());
    let stays = stays.next().unwrap();
    let without: Vec<IdentityKey> = members
        .iter()
        .filter(|member| *member != stays)
        .copied()
        .collect();
    let smaller = committee(SHARD, Epoch(1), group_key(700), &without);
    let smaller = shown(&walk, &smaller, 7);
    assert_eq!(refused(&mut walk, &smaller), others);
    walk.beacon.mutation = Some(Mutation::AnybodySits);
    let height = walk.beacon.height();
    let mut broken = walk.beacon.clone();
    assert!(broken.apply(height, &succession(&smaller)).is_ok());
    walk.beacon.mutation = None;

    // The state has another committee than what is said.
    let mut swapped = proof.clone();
    swapped.members.swap(0, 1);
    let mut rekeyed = proof.clone();
    rekeyed.group_key = group_key(701);
    for other in [&swapped, &rekeyed] {
        let error = refused(&mut walk, other);
        std::assert_matches!(error, BeaconError::OtherSuccessor { .. });
    }
    walk.beacon.mutation = Some(Mutation::RecordWithoutReady);
    let mut lying = proof.clone();
    lying.proof = shown(
        &walk,
        &committee(SHARD, Epoch(1), group_key(702), &members),
        7,
    )
    .proof;
    let mut broken = walk.beacon.clone();
    assert!(broken.apply(height, &succession(&lying)).is_ok());
    walk.beacon.mutation = None;
    // A key that others know already.
    let used = committee(SHARD, Epoch(1), *sitting.group_key(), &members);
    let used = shown(&walk, &used, 7);
    assert_eq!(
        refused(&mut walk, &used),
        BeaconError::KeyUsed { shard: SHARD }
    );
    let mut forged = proof.clone();
    forged.certificate.signature.0[0] ^= 1;
    let unsigned = BeaconError::ShardSignature { shard: SHARD };
    assert_eq!(refused(&mut walk, &forged), unsigned);
    let foreign = committee(SHARD, Epoch(1), group_key(777), &members);
    let foreign = keys_of(&good, &foreign);
    let foreign = shown(&walk, &foreign, 7);
    assert_eq!(
        refused(&mut walk, &foreign),
        BeaconError::Keys { shard: SHARD }
    );

    // What is anchored stays, and whoever anchors first keeps nobody out.
    walk.take(anchor(certificate_of(&sitting, 8)));
    let mut late = walk.beacon.clone();
    assert!(late.apply(height, &succession(&proof)).is_ok());
    assert_eq!(late.successor(SHARD), Some(&good));
    assert_eq!(late.anchored(SHARD), Some(Height(8)));
    let proof = shown(&walk, &good, 9);
    walk.take(succession(&proof));
    let again = refused(&mut walk, &proof);
    std::assert_matches!(again, BeaconError::SuccessorWaits { .. });
    let wait = walk.beacon.parameters().rules.turn_length;
    walk.pass(wait);
    let nobody = BeaconError::NobodyDrawn { shard: SHARD };
    assert_eq!(refused(&mut walk, &proof), nobody);
    // Its term is over, wherever the shard has come to.
    let late = walk.refuse(anchor(certificate_of(&sitting, 12)));
    std::assert_matches!(late, BeaconError::WrongTerm { .. });
}

#[test]
fn newcomers_that_never_come_hold_no_turn_back() {
    let mut walk = by_itself(Placement::Drawn { seats: 4 });
    for epoch in 1..6 {
        walk.draw();
        let (sitting, drawn) = (identities(&walk.sitting(1)), walk.drawn(1));
        let newcomers: Vec<_> = drawn
            .iter()
            .filter(|member| !sitting.contains(member))
            .copied()
            .collect();
        assert_eq!(newcomers.len(), 1);
        let next = next(&walk, SHARD, &newcomers);
        let mut same = sitting.clone();
        same.sort_unstable();
        assert_eq!(identities(&next), same, "who has a seat keeps it");
        let proof = shown(&walk, &next, 10 * epoch);
        walk.take(succession(&proof));
        let wait = walk.beacon.parameters().rules.turn_length;
        walk.pass(wait);
        assert_eq!(walk.beacon.phase(), Phase::Resting);
    }
}

#[test]
fn a_shard_that_is_late_gets_whom_it_was_told_first() {
    let mut walk = by_itself(Placement::Drawn { seats: 4 });
    walk.draw();
    let told = walk.beacon.seats(SHARD).unwrap().clone();
    let late = next(&walk, SHARD, &[]);
    let proof = shown(&walk, &late, 50);
    let wait = walk.beacon.parameters().rules.turn_length;
    for epoch in 1..4 {
        walk.pass(wait);
        assert_eq!(walk.beacon.record().epoch, Epoch(epoch));
        walk.draw();
        let still = walk.beacon.seats(SHARD).unwrap();
        assert_eq!(still.members, told.members);
        assert_eq!(walk.beacon.drawn_for(SHARD), told.members);
    }
    // Its state was restored meanwhile.
    let bytes = walk.beacon.to_bytes();
    let mut restored = Beacon::restore(&bytes, &super::super::fake::Fake).unwrap();
    restored.set_rules(RulesNumber(2));
    assert_eq!(restored.to_bytes(), bytes);
    walk.beacon = restored;
    walk.take(succession(&proof));
    assert_eq!(walk.beacon.successor(SHARD), Some(&late));
    walk.pass(wait);
    assert_eq!(walk.beacon.committee(SHARD), Some(&late));
}

#[test]
fn by_hand_committees_turn_as_ever() {
    let mut walk = by_itself(Placement::Drawn { seats: 4 });
    walk.draw();
    walk.make_ready(1);
    walk.hand_over(1, 5);
    assert_eq!(walk.beacon.seats(SHARD), None);
    // Whoever has old shares can say that somebody goes on by hand. A committee with a fresh key takes the place.
    walk.make_ready(2);
    let next = next(&walk, ShardId(2), &[]);
    let proof = shown(&walk, &next, 5);
    walk.take(succession(&proof));
    assert_eq!(walk.beacon.successor(ShardId(2)), Some(&next));
}

fn told(members: Vec<IdentityKey>, departed: &[IdentityKey]) -> DrawnSeats {
    DrawnSeats {
        shard: SHARD,
        // The lowest identity is first.
        epoch: Epoch(0),
        drawn: Epoch(1),
        until: Height(9),
        quorum_per_mille: 667,
        is_vacant: false,
        shortfall: None,
        members,
        departed: departed.to_vec(),
    }
}

fn ascending() -> Vec<IdentityKey> {
    let mut keys: Vec<IdentityKey> = (0..8).map(identity).collect();
    keys.sort_unstable();
    keys
}

#[test]
fn an_operator_gains_no_seat_by_replacing_its_validator_while_others_join() {
    // Its identities are the lowest ones, which come first and go last.
    let keys = ascending();
    let (own, others) = keys.split_at(4);
    let mut sitting = [&own[..1], &others[..3]].concat();
    for turn in 1..4 {
        let seats = told([&own[turn..=turn], others].concat(), &own[..turn]);
        sitting = seats.next(&sitting, |_| true).unwrap().seats;
        assert_eq!(sitting.iter().filter(|seat| own.contains(seat)).count(), 1);
    }
}

#[test]
fn who_is_to_rotate_out_stays_for_a_committee_to_grow() {
    let keys = ascending();
    let next = told(keys[1..].to_vec(), &[]).next(&keys[..5], |_| true);
    assert_eq!(next.unwrap().seats.len(), 7);
}

#[test]
fn a_committee_that_grows_needs_nobody_who_has_departed() {
    let keys: Vec<IdentityKey> = (0..12).map(identity).collect();
    let next = told(keys[2..].to_vec(), &keys[..2]).next(&keys[..7], |_| true);
    assert_eq!(next.unwrap().seats, keys[2..9]);
}

#[test]
fn a_dead_newcomer_keeps_no_other_from_an_open_seat() {
    // Four take one newcomer at a time. The first was rotated out, the second has departed.
    let keys = ascending();
    for (dead, living) in [(keys[4], keys[5]), (keys[5], keys[4])] {
        let mut sitting = keys[..4].to_vec();
        for epoch in [Epoch(1), Epoch(2)] {
            let seats = DrawnSeats {
                epoch,
                ..told(keys[2..6].to_vec(), &keys[1..2])
            };
            let named = seats.next(&sitting, |_| true).unwrap().seats;
            let enrols = |member: &IdentityKey| named.contains(member) && *member != dead;
            sitting = seats.next(&sitting, enrols).unwrap().seats;
        }
        assert_eq!(sitting, [keys[0], keys[2], keys[3], living]);
    }
}

#[test]
fn a_shard_is_told_who_has_left_the_register() {
    let mut walk = by_itself(Placement::Drawn { seats: 4 });
    let leaver = walk.drawn(1)[0];
    walk.take(super::validators::leaves(&walk, leaver));
    walk.draw();
    assert_eq!(walk.beacon.seats(SHARD).unwrap().departed, [leaver]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4_000, ..ProptestConfig::default() })]

    #[test]
    fn there_always_is_a_next_committee_that_may_follow(
        sitting in prop::collection::btree_set(0u32..60, 4..40),
        drawn in prop::collection::btree_set(0u32..60, 4..40),
        comes in prop_oneof![any::<[bool; 60]>(), Just([true; 60])],
        epoch: u64,
        departed in prop::collection::btree_set(0u32..60, 0..30),
        quorum_per_mille in 0u32..=1_000,
        shortfall in prop::option::of((4u16..60, 1u16..20)),
    ) {
        let keys = |numbers: &std::collections::BTreeSet<u32>| {
            numbers.iter().map(|number| identity(*number)).collect::<Vec<_>>()
        };
        let (sitting, members) = (keys(&sitting), keys(&drawn));
        let seats = DrawnSeats {
            epoch: Epoch(epoch),
            quorum_per_mille,
            shortfall: shortfall.map(|(drawn, spare)| Shortfall { drawn, spare }),
            ..told(members, &keys(&departed))
        };
        let there = |key: &IdentityKey| {
            (0..60u32).zip(comes).any(|(number, comes)| comes && identity(number) == *key)
        };
        let next = seats.next(&sitting, there).unwrap();
        prop_assert!(seats.allows(&sitting, &next.seats));
        prop_assert!(next.seats.is_sorted());
        let stay = next.seats.iter().filter(|seat| sitting.contains(seat)).count();
        let newcomers = next.seats.iter().filter(|seat| !sitting.contains(seat));
        prop_assert!(newcomers.clone().all(there));
        if Some(&next) != seats.next(&sitting, |_| true).as_ref() {
            let is_kept = |member| next.seats.contains(member) || seats.departed.contains(member);
            prop_assert!(sitting.iter().all(is_kept));
        }
        prop_assert!(stay >= usize::from(next.quorum));
        prop_assert!(stay > (sitting.len() - 1) / 3 * 2);
        prop_assert_eq!(seats.quorum(next.seats.len()), Some(next.quorum));
    }
}

/// The members of one committee with the keys of another.
fn keys_of(committee: &Committee, keys: &Committee) -> Committee {
    let members = committee.members().iter().zip(keys.members());
    let members = members.map(|(member, other)| quorate_types::Member {
        identity: member.identity,
        share_key: other.share_key,
    });
    let (chain, shard, epoch) = (committee.chain(), committee.shard(), committee.epoch());
    let key: ThresholdKey = *committee.group_key();
    let other = Committee::new(chain, shard, epoch, None, key, members.collect());
    other.unwrap()
}

fn certificate_of(sitting: &Committee, height: u64) -> quorate_types::Certificate {
    certificate(sitting, height, CommitteeHash::ZERO, 0)
}
