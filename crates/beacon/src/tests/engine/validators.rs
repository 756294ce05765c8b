//! Who may register a validator and take it out, and from when on it is drawn.

use alloc::vec::Vec;

use quorate_types::{ChainId, Epoch, IdentityKey, Placement, ShardId};

use super::super::build::*;
use super::walk::Walk;
use crate::engine::{BeaconError, Operation};

#[test]
fn operators_register_their_own_validators_and_nobody_else_does() {
    let mut walk = Walk::new(Placement::Everyone);
    let (owner, other) = (operator(0), operator(1));
    let new = register(owner, 0, identity(50), encryption_key(50, 0));
    let registration = Operation::Register(new.clone());
    let cases = [
        (
            Operation::Register(register(
                operator(99),
                0,
                identity(50),
                encryption_key(50, 0),
            )),
            BeaconError::UnknownOperator {
                operator: operator(99),
            },
        ),
        (
            Operation::Register(register(other, 0, identity(0), encryption_key(50, 0))),
            BeaconError::ForeignIdentity {
                identity: identity(0),
                operator: owner,
            },
        ),
        (
            Operation::Register(register(other, 0, identity(50), encryption_key(0, 0))),
            BeaconError::ForeignEncryptionKey {
                encryption_key: encryption_key(0, 0),
                identity: identity(0),
            },
        ),
        (
            Operation::Register(register(owner, 1, identity(50), encryption_key(50, 0))),
            BeaconError::Sequence {
                expected: 0,
                found: 1,
            },
        ),
        (
            Operation::Depart(depart(other, 0, identity(0))),
            BeaconError::ForeignIdentity {
                identity: identity(0),
                operator: owner,
            },
        ),
        (
            Operation::Depart(depart(owner, 0, identity(50))),
            BeaconError::UnknownValidator {
                identity: identity(50),
            },
        ),
    ];
    for (operation, expected) in cases {
        assert_eq!(walk.refuse(operation), expected);
    }
    let later = in_epoch(Epoch(1), registration.clone());
    let wrong = BeaconError::WrongEpoch {
        expected: Epoch(0),
        found: Epoch(1),
    };
    assert_eq!(walk.refuse(later), wrong);
    let mut elsewhere = new.clone();
    elsewhere.network = ChainId([9; 32]);
    sign_registration(&mut elsewhere);
    let wrong = BeaconError::WrongChain {
        expected: NETWORK,
        found: ChainId([9; 32]),
    };
    assert_eq!(walk.refuse(Operation::Register(elsewhere)), wrong);
    for (change, expected) in [
        (0, BeaconError::OperatorSignature),
        (1, BeaconError::IdentitySignature),
        (2, BeaconError::EncryptionKeyProof),
    ] {
        let mut bad = new.clone();
        match change {
            0 => bad.signature.0[0] ^= 1,
            1 => bad.consent.0[0] ^= 1,
            _ => {
                bad.proof.0[0] ^= 1;
                sign_registration(&mut bad);
            }
        }
        assert_eq!(walk.refuse(Operation::Register(bad)), expected);
    }
    walk.take(registration.clone());
    assert!(walk.beacon.is_registered(&identity(50)));
    let replayed = BeaconError::Sequence {
        expected: 1,
        found: 0,
    };
    assert_eq!(walk.refuse(registration), replayed);
    // A new encryption key for the next ceremony; then it leaves.
    walk.take(Operation::Register(register(
        owner,
        1,
        identity(50),
        encryption_key(50, 1),
    )));
    let departure = Operation::Depart(depart(owner, 2, identity(50)));
    walk.take(departure.clone());
    assert!(!walk.beacon.is_registered(&identity(50)));
    let gone = BeaconError::UnknownValidator {
        identity: identity(50),
    };
    assert_eq!(walk.refuse(departure), gone);
    // Two of four places are taken.
    walk.take(Operation::Register(register(
        owner,
        3,
        identity(51),
        encryption_key(51, 0),
    )));
    walk.take(Operation::Register(register(
        owner,
        4,
        identity(52),
        encryption_key(52, 0),
    )));
    let full = register(owner, 5, identity(53), encryption_key(53, 0));
    let expected = BeaconError::OperatorFull { limit: 4 };
    assert_eq!(walk.refuse(Operation::Register(full)), expected);
}

#[test]
fn who_registers_after_the_freeze_is_drawn_an_epoch_later() {
    let mut walk = Walk::new(Placement::Everyone);
    walk.freeze();
    let late = register(operator(0), 0, identity(50), encryption_key(50, 0));
    walk.take(Operation::Register(late));
    walk.take(Operation::Depart(depart(operator(1), 0, identity(2))));
    let frozen_at = walk.height();
    walk.pass(1);
    walk.take(seed_of(frozen_at));
    assert_eq!(walk.drawn(1).len(), 12);
    assert!(walk.drawn(1).contains(&identity(2)));
    let wait = walk.beacon.parameters().rules.turn_length;
    walk.pass(wait);
    walk.draw();
    assert!(walk.drawn(1).contains(&identity(50)));
    assert!(!walk.drawn(1).contains(&identity(2)));
}

/// A member's departure, in its operator's next word.
pub(super) fn leaves(walk: &Walk, member: IdentityKey) -> Operation {
    let owner = operator(u32::from_be_bytes(*member.0.first_chunk().unwrap()) / 2);
    Operation::Depart(depart(owner, walk.beacon.sequence(&owner), member))
}

#[test]
fn a_committee_is_not_left_by_more_than_others_can_follow() {
    let mut walk = Walk::new(Placement::Partition);
    let members = walk.drawn(1);
    walk.take(leaves(&walk, members[0]));
    for member in &members[1..] {
        let (shard, needed) = (ShardId(1), 3);
        let too_few = BeaconError::TooFewStay { shard, needed };
        assert_eq!(walk.refuse(leaves(&walk, *member)), too_few);
    }
    // Another shard can spare one as well.
    walk.take(leaves(&walk, walk.drawn(2)[0]));
}

#[test]
fn nor_is_one_that_was_drawn_and_has_no_key_yet() {
    let mut walk = Walk::new(Placement::Drawn { seats: 4 });
    walk.beacon.set_rules(quorate_types::RulesNumber(2));
    let sitting = walk.drawn(1);
    walk.draw();
    let drawn = walk.drawn(1).into_iter();
    let (staying, new): (Vec<_>, Vec<_>) = drawn.partition(|member| sitting.contains(member));
    walk.take(leaves(&walk, new[0]));
    let (shard, needed) = (ShardId(1), 3);
    let too_few = BeaconError::TooFewStay { shard, needed };
    assert_eq!(walk.refuse(leaves(&walk, staying[0])), too_few);
}

#[test]
fn a_quorum_stays_where_committees_turn_by_themselves() {
    let mut walk = Walk::new(Placement::Everyone);
    walk.beacon.set_rules(quorate_types::RulesNumber(2));
    let members = walk.drawn(1);
    let (shard, needed) = (ShardId(1), usize::from(walk.sitting(1).quorum()));
    assert!(needed > (members.len() - 1) / 3 * 2 + 1);
    for member in &members[needed..] {
        walk.take(leaves(&walk, *member));
    }
    let too_few = BeaconError::TooFewStay { shard, needed };
    assert_eq!(walk.refuse(leaves(&walk, members[0])), too_few);
}
