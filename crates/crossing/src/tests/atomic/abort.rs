//! What aborts: missing funds, a cancel, the beacon.

use quorate_types::{DomainTag, ShardId};

use super::super::bench::*;
use super::{balances, gather, outcome, three};
use crate::*;

#[test]
fn holds_beyond_the_balance_are_voted_down_and_nothing_is_kept() {
    let (mut one, mut two, mut three) = three();
    let signed = sign(transaction(
        1,
        5,
        &[(2, 2, 101), (3, 3, 20)],
        &[(1, 1, 121)],
    ));
    one.submit(&signed).unwrap();
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(outcome(&one, &signed), Some(Outcome::Abort));
    assert_eq!(
        balances([&one, &two, &three]),
        [(100, 0), (100, 0), (100, 0)]
    );
    let voted = Event::Voted {
        transaction: signed.id(),
        answer: Answer::No(Reason::Funds),
    };
    assert!(two.events.contains(&voted));
    // Of two that want the same, one holds.
    let (mut one, mut two, mut three) = (one, two, three);
    let first = sign(transaction(1, 5, &[(2, 2, 60)], &[(1, 1, 60)]));
    let second = sign(transaction(1, 6, &[(2, 2, 60)], &[(1, 1, 60)]));
    two.submit(&first).unwrap();
    two.submit(&second).unwrap();
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(outcome(&one, &first), Some(Outcome::Commit));
    assert_eq!(outcome(&one, &second), Some(Outcome::Abort));
    assert_eq!(two.available(2), 40);
}

#[test]
fn the_decider_s_own_account_is_looked_at_when_it_decides() {
    let (mut one, mut two, mut three) = three();
    let signed = sign(transaction(
        1,
        5,
        &[(1, 1, 100), (2, 2, 10)],
        &[(3, 3, 110)],
    ));
    one.submit(&signed).unwrap();
    assert_eq!(one.held(1), 0);
    one.transfer(1, (3, 3), 1).unwrap();
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(outcome(&one, &signed), Some(Outcome::Abort));
    assert_eq!(
        balances([&one, &two, &three]),
        [(99, 0), (100, 0), (101, 0)]
    );
}

#[test]
fn a_cancel_wins_before_the_commit_and_loses_after_it() {
    let signed = gather(5);
    // Before anything is known, between the votes, and after.
    for step in 0..4 {
        let (mut one, mut two, mut three) = three();
        if step > 0 {
            two.submit(&signed).unwrap();
            three.submit(&signed).unwrap();
        }
        if step > 1 {
            carry(&mut two, &mut one).unwrap();
        }
        if step > 2 {
            carry(&mut three, &mut one).unwrap();
        }
        let cancelled = one.cancel(&signed, 3);
        let late = RequestError::Decided {
            outcome: Outcome::Commit,
        };
        assert_eq!(cancelled, if step > 2 { Err(late) } else { Ok(()) });
        if step <= 2 {
            assert_eq!(one.cancel(&signed, 2), Ok(()));
        }
        for shard in [&mut one, &mut two, &mut three] {
            shard.submit(&signed).unwrap();
        }
        settle(&mut [&mut one, &mut two, &mut three]);
        let kept = [(100, 0), (100, 0), (100, 0)];
        let paid = [(130, 0), (90, 0), (80, 0)];
        assert_eq!(
            balances([&one, &two, &three]),
            if step > 2 { paid } else { kept }
        );
    }
}

#[test]
fn only_the_decider_cancels_and_only_for_a_key_that_may() {
    let (_, mut two, _) = three();
    let signed = gather(5);
    assert_eq!(
        two.cancel(&signed, 2),
        Err(RequestError::NotHere { shard: ShardId(2) })
    );
    let refused = Verified::<Cancel>::check(cancel(&signed, 9), &network(4));
    assert_eq!(
        refused.err(),
        Some(TransactionError::CancelKey { key: key(9) })
    );
    let mut forged = cancel(&signed, 2);
    forged.signature = secret(3).sign(DomainTag::AtomicCancel, signed.id().0.as_ref());
    let refused = Verified::<Cancel>::check(forged, &network(4)).err();
    std::assert_matches!(refused, Some(TransactionError::Signature { .. }));
    // An owner's consent is no cancel.
    let mut forged = cancel(&signed, 2);
    forged.signature = secret(2).sign(DomainTag::AtomicSignature, signed.id().0.as_ref());
    assert!(Verified::<Cancel>::check(forged, &network(4)).is_err());
}
