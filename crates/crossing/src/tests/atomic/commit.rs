//! What commits: all legs happen, and what is held and paid on the way.

use quorate_types::ShardId;

use super::super::bench::*;
use super::{balances, gather, outcome, three};
use crate::*;

#[test]
fn all_legs_happen_wherever_it_is_submitted() {
    for at in 0..3 {
        let (mut one, mut two, mut three) = three();
        let signed = gather(5);
        [&mut one, &mut two, &mut three][at]
            .submit(&signed)
            .unwrap();
        settle(&mut [&mut one, &mut two, &mut three]);
        assert_eq!(outcome(&one, &signed), Some(Outcome::Commit), "at {at}");
        assert_eq!(balances([&one, &two, &three]), [(130, 0), (90, 0), (80, 0)]);
        for shard in [&mut one, &mut two, &mut three] {
            assert_eq!(shard.alarms(), []);
            shard.submit(&signed).unwrap();
        }
        settle(&mut [&mut one, &mut two, &mut three]);
        assert_eq!(balances([&one, &two, &three]), [(130, 0), (90, 0), (80, 0)]);
        audit(&[
            one.supply(),
            two.supply(),
            three.supply(),
            Shard::new(4, 0, &[]).supply(),
        ])
        .unwrap();
    }
}

#[test]
fn a_hold_is_an_amount_and_not_a_lock() {
    let (mut one, mut two, mut three) = three();
    two.submit(&gather(5)).unwrap();
    assert_eq!((two.available(2), two.held(2)), (90, 10));
    two.transfer(2, (3, 3), 90).unwrap();
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(balances([&one, &two, &three]), [(130, 0), (0, 0), (170, 0)]);
}

#[test]
fn a_shard_that_is_only_paid_hears_of_a_commit_alone() {
    for pays in [true, false] {
        let (mut one, mut two, mut three) = three();
        let amount = if pays { 10 } else { 1000 };
        let signed = sign(transaction(
            1,
            5,
            &[(1, 1, 5), (2, 2, amount)],
            &[(3, 3, amount + 5)],
        ));
        let refused = RequestError::NotHere { shard: ShardId(3) };
        assert_eq!(three.submit(&signed), Err(refused));
        two.submit(&signed).unwrap();
        settle(&mut [&mut one, &mut two, &mut three]);
        let heard = three.crossing.next_sequence(ShardId(1));
        assert_eq!(heard, u64::from(pays));
        let paid = if pays {
            [(95, 0), (90, 0), (115, 0)]
        } else {
            [(100, 0), (100, 0), (100, 0)]
        };
        assert_eq!(balances([&one, &two, &three]), paid);
    }
}

#[test]
fn the_beacon_may_decide_without_legs_of_its_own() {
    let mut beacon = Shard::new(4, 0, &[]);
    let (_, mut two, mut three) = three();
    let signed = sign(transaction(0, 5, &[(2, 2, 10)], &[(3, 3, 10)]));
    beacon.submit(&signed).unwrap();
    settle(&mut [&mut beacon, &mut two, &mut three]);
    assert_eq!((two.available(2), three.available(3)), (90, 110));
    assert_eq!(outcome(&beacon, &signed), Some(Outcome::Commit));
    audit(&[
        beacon.supply(),
        two.supply(),
        three.supply(),
        Shard::new(4, 1, &[]).supply(),
    ])
    .unwrap();
}

#[test]
fn a_decider_that_nobody_need_vote_for_decides_at_once() {
    let (mut one, mut two, mut three) = three();
    let signed = sign(transaction(1, 5, &[(1, 1, 10)], &[(3, 3, 10)]));
    one.submit(&signed).unwrap();
    assert_eq!(outcome(&one, &signed), Some(Outcome::Commit));
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(three.available(3), 110);
}

#[test]
fn lock_versions_count_holds_made_and_ended() {
    let (mut one, mut two, mut three) = three();
    let version = |shard: &Shard| shard.accounts.lock_version(&account(2));
    two.submit(&gather(1)).unwrap();
    assert_eq!(version(&two), 1);
    two.submit(&gather(1)).unwrap();
    assert_eq!(version(&two), 1);
    let Some(Event::Voted {
        answer: Answer::Yes { lock_versions },
        ..
    }) = two.events.first()
    else {
        panic!("{:?}", two.events);
    };
    assert_eq!(lock_versions, &[1]);
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(version(&two), 2);
}

#[test]
fn a_commit_pays_accounts_that_are_missing_into_suspense() {
    let (mut one, mut two, mut three) = three();
    let signed = sign(transaction(1, 5, &[(2, 2, 10)], &[(1, 8, 4), (3, 9, 6)]));
    one.submit(&signed).unwrap();
    settle(&mut [&mut one, &mut two, &mut three]);
    assert_eq!(outcome(&one, &signed), Some(Outcome::Commit));
    assert_eq!(one.crossing.suspended(account(8), GOLD), 4);
    assert_eq!(three.crossing.suspended(account(9), GOLD), 6);
    audit(&[
        one.supply(),
        two.supply(),
        three.supply(),
        Shard::new(4, 0, &[]).supply(),
    ])
    .unwrap();
}

/// 2 pays 10 to 3 for something on the market that shard 1 is.
fn delivery(body: &[u8]) -> SignedAtomic {
    let mut transaction = transaction(1, 5, &[(2, 2, 10)], &[(3, 3, 10)]);
    let party = |owner| Party {
        owner: key(owner),
        sub: 0,
    };
    transaction.operation = Some(Operation {
        parties: [party(2), party(4)],
        body: body.to_vec(),
    });
    sign(transaction)
}

#[test]
fn a_market_acts_with_the_last_vote_or_all_is_aborted() {
    for (body, paid) in [(&[1][..], true), (&[], false)] {
        let (mut one, mut two, mut three) = three();
        let signed = delivery(body);
        two.submit(&signed).unwrap();
        assert_eq!(two.held(2), 10);
        assert_eq!(one.accounts.operations(), []);
        settle(&mut [&mut one, &mut two, &mut three]);
        let (expected, left, got) = if paid {
            (Outcome::Commit, 90, 110)
        } else {
            (Outcome::Abort, 100, 100)
        };
        assert_eq!(outcome(&one, &signed), Some(expected));
        let done = if paid { vec![signed.id()] } else { vec![] };
        assert_eq!(one.accounts.operations(), done);
        assert_eq!(
            balances([&one, &two, &three]),
            [(100, 0), (left, 0), (got, 0)]
        );
        assert_eq!(one.alarms(), []);
    }
}

#[test]
fn whoever_the_operation_is_about_must_sign_without_paying() {
    let signed = delivery(&[1]);
    let owners = [2, 4].map(key);
    assert_eq!(signed.transaction.owners(), owners.into());
    let mut stolen = signed.signatures.clone();
    stolen.truncate(1);
    let stolen = SignedAtomic::new(signed.transaction, stolen);
    let refused = Verified::<SignedAtomic>::check(stolen, &network(4)).err();
    let missing = TransactionError::Signatures {
        needed: 2,
        found: 1,
    };
    assert_eq!(refused, Some(missing));
}

/// So a validator of 0.1.0 and one of today see the same, whatever a captured shard says.
#[test]
fn without_a_market_nobody_can_read_what_is_said_to_markets() {
    let (mut one, mut two, _) = three();
    two.crossing
        .forge(ShardId(1), Body::Prepare(Box::new(delivery(&[1]))));
    let sealed = two.seal();
    let roots = Verified::certified(sealed.roots(Finality::Shard));
    let bundle = two.crossing.bundle(&sealed, ShardId(1), 0, 9).unwrap();
    let payments = Network {
        has_market: false,
        ..network(4)
    };
    one.deliver(&bundle.open(&payments, &roots).unwrap())
        .unwrap();
    std::assert_matches!(one.alarms()[..], [Alarm::Unreadable { .. }]);
    assert_eq!(one.crossing.remembered(), 0);
}
