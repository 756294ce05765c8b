//! What is refused before anything is held: malformed transactions and missing signatures.

use quorate_types::{ChainId, IdentitySignature, ShardId};

use super::super::bench::*;
use super::gather;
use crate::limits::{LEGS_MAX, OPERATION_BYTES_MAX, PARTICIPANTS_MAX};
use crate::*;

#[test]
fn what_cannot_be_a_transaction_is_refused_with_what_is_wrong() {
    let good = transaction(1, 5, &[(2, 2, 10), (3, 3, 20)], &[(1, 1, 30)]);
    let network = network(4);
    let check = |change: &dyn Fn(&mut AtomicTransaction)| {
        let mut changed = good.clone();
        change(&mut changed);
        Verified::<SignedAtomic>::check(sign(changed), &network).err()
    };
    assert_eq!(check(&|_| {}), None);
    let shard = ShardId(2);
    type Change = Box<dyn Fn(&mut AtomicTransaction)>;
    let cases: Vec<(Change, TransactionError)> = vec![
        (
            Box::new(|t| t.chain = ChainId([8; 32])),
            TransactionError::Network {
                found: ChainId([8; 32]),
            },
        ),
        (
            Box::new(|t| t.participants[2].shard = ShardId(4)),
            TransactionError::UnknownShard { shard: ShardId(4) },
        ),
        (
            Box::new(|t| t.participants[2].shard = ShardId(2)),
            TransactionError::ParticipantOrder { shard },
        ),
        (
            Box::new(|t| t.participants.swap(0, 1)),
            TransactionError::ParticipantOrder { shard: ShardId(1) },
        ),
        (
            Box::new(|t| t.participants.clear()),
            TransactionError::Participants { found: 0 },
        ),
        (
            Box::new(|t| {
                let one = t.participants[0].clone();
                t.participants = (0..=PARTICIPANTS_MAX)
                    .map(|shard| Participant {
                        shard: ShardId(shard),
                        ..one.clone()
                    })
                    .collect();
            }),
            TransactionError::Participants {
                found: u64::from(PARTICIPANTS_MAX) + 1,
            },
        ),
        (
            Box::new(|t| {
                t.participants[0].credits.clear();
            }),
            TransactionError::Legs {
                shard: ShardId(1),
                debits: 0,
                credits: 0,
            },
        ),
        (
            Box::new(|t| {
                let leg = t.participants[1].debits[0];
                t.participants[1].debits =
                    (0..=LEGS_MAX).map(|sub| DebitLeg { sub, ..leg }).collect();
            }),
            TransactionError::Legs {
                shard,
                debits: u64::from(LEGS_MAX) + 1,
                credits: 0,
            },
        ),
        (
            Box::new(|t| {
                let leg = t.participants[1].debits[0];
                t.participants[1].debits.push(leg);
            }),
            TransactionError::LegOrder { shard },
        ),
        (
            Box::new(|t| t.participants[1].debits[0].amount = 0),
            TransactionError::Nothing { shard },
        ),
        (
            Box::new(|t| t.participants[1].debits[0].amount = 11),
            TransactionError::Unbalanced {
                asset: GOLD,
                debits: 31,
                credits: 30,
            },
        ),
        (
            Box::new(|t| t.participants[1].debits[0].asset = SILVER),
            TransactionError::Unbalanced {
                asset: GOLD,
                debits: 20,
                credits: 30,
            },
        ),
        (
            Box::new(|t| t.participants[1].debits[0].amount = u128::MAX),
            TransactionError::Amount { asset: GOLD },
        ),
        (
            Box::new(|t| t.cancel_keys.reverse()),
            TransactionError::CancelKeys,
        ),
    ];
    for (change, error) in cases {
        assert_eq!(check(&*change), Some(error));
    }
    let operation = |sub, length: u32| {
        let parties = [0, sub].map(|sub| Party { owner: key(9), sub });
        let body = vec![7; length as usize];
        Some(Operation { parties, body })
    };
    // A market may have no legs.
    assert_eq!(
        check(&|t| {
            t.operation = operation(1, OPERATION_BYTES_MAX);
            t.decider = ShardId(0);
        }),
        Some(TransactionError::Decider { shard: ShardId(0) })
    );
    for (sub, length) in [(0, 9), (1, OPERATION_BYTES_MAX + 1)] {
        let refused = check(&|t| t.operation = operation(sub, length));
        assert_eq!(refused, Some(TransactionError::Operation));
    }
    // A decider with no part in it; only the beacon may.
    let stranger = transaction(1, 5, &[(2, 2, 10)], &[(3, 3, 10)]);
    let refused = Verified::<SignedAtomic>::check(sign(stranger), &network).err();
    assert_eq!(
        refused,
        Some(TransactionError::Decider { shard: ShardId(1) })
    );
    let beacon = transaction(0, 5, &[(2, 2, 10)], &[(3, 3, 10)]);
    assert!(Verified::<SignedAtomic>::check(sign(beacon), &network).is_ok());
}

#[test]
fn every_owner_must_have_signed_this_very_transaction() {
    let signed = gather(5);
    let network = network(4);
    let check = |signatures: Vec<IdentitySignature>| {
        let signed = SignedAtomic::new(signed.transaction.clone(), signatures);
        Verified::<SignedAtomic>::check(signed, &network).err()
    };
    let good = signed.signatures.clone();
    assert_eq!(check(good.clone()), None);
    let few = TransactionError::Signatures {
        needed: 2,
        found: 1,
    };
    assert_eq!(check(good[..1].to_vec()), Some(few));
    let many = TransactionError::Signatures {
        needed: 2,
        found: 3,
    };
    assert_eq!(
        check([good.clone(), good[..1].to_vec()].concat()),
        Some(many)
    );
    let swapped = check(vec![good[1], good[0]]);
    std::assert_matches!(swapped, Some(TransactionError::Signature { .. }));
    let other = gather(6).signatures;
    std::assert_matches!(check(other), Some(TransactionError::Signature { .. }));
}
