//! Atomic transactions: all legs or none, whatever committees do meanwhile.

use quorate_crossing::{
    AtomicStatus, AtomicTransaction, Cancel, CreditLeg, DebitLeg, Outcome as Decision, Participant,
    SignedAtomic,
};
use quorate_crypto::IdentitySecret;
use quorate_ledger::AdmissionError;
use quorate_types::{
    AccountId, Body, DomainTag, Encode, Epoch, RejectCode, Round, RulesNumber, ShardId,
    SignedTransaction,
};

use super::captured::under;
use super::{ONE, Shard, TWO, admission, send, settle, shards, shards_with};
use crate::support::{FEE, FEES, GOLD, Person, creation, transaction};

fn owner(seed: u8) -> IdentitySecret {
    IdentitySecret::from_bytes(&[seed; 32])
}

pub(super) fn submit(
    shard: &Shard,
    payer: &Person,
    atomic: &SignedAtomic,
    number: u64,
) -> SignedTransaction {
    let body = Body::SubmitAtomic {
        from: payer.id,
        atomic: atomic.to_bytes(),
    };
    let mut transaction = transaction(&shard.genesis, body, number);
    // It is paid for until it expires.
    transaction.max_fee = 100;
    payer.sign(transaction)
}

pub(crate) fn sign(transaction: AtomicTransaction, seeds: &[u8]) -> SignedAtomic {
    let id = transaction.id();
    let signatures = transaction.owners().into_iter().map(|key| {
        let mut signers = seeds.iter().map(|seed| owner(*seed));
        let signer = signers.find(|signer| signer.public() == key).unwrap();
        signer.sign(DomainTag::AtomicSignature, id.0.as_ref())
    });
    let signatures = signatures.collect();
    SignedAtomic::new(transaction, signatures)
}

/// `one` of shard 1 pays `two` of shard 2 `gold`, who pays back `back`. Signed by both.
fn swap(one: &Shard, seeds: (u8, u8), gold: u128, back: u128) -> SignedAtomic {
    let network = one.genesis.network.as_ref().unwrap();
    let part = |shard, seed: u8, pays: u128, gets: u128| Participant {
        shard,
        debits: vec![DebitLeg {
            owner: owner(seed).public(),
            sub: 0,
            asset: GOLD,
            amount: pays,
        }],
        credits: vec![CreditLeg {
            account: AccountId::derive(&owner(seed).public(), 0),
            asset: GOLD,
            amount: gets,
        }],
    };
    let transaction = AtomicTransaction {
        chain: network.id(),
        decider: TWO,
        nonce: 1,
        expiry: Epoch(1),
        cancel_keys: vec![owner(seeds.0).public()],
        participants: vec![
            part(ONE, seeds.0, gold, back),
            part(TWO, seeds.1, back, gold),
        ],
        operation: None,
    };
    sign(transaction, &[seeds.0, seeds.1])
}

#[test]
fn an_atomic_transaction_happens_on_both_shards_or_on_none() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let swapped = swap(&one, (1, 2), 30, 5);
    let id = swapped.id();
    assert_eq!(one.run(&[submit(&one, &alice, &swapped, 0)]), [None]);
    assert_eq!((one.free(&alice), one.held(&alice)), (970, 30));
    assert_eq!(one.status(TWO, id), Some(AtomicStatus::Held));
    assert_eq!(two.status(TWO, id), None);
    // What is held cannot be spent, and what is not can.
    let all = alice.sign(send(&one, &alice, bob.id, 971, 1));
    assert_eq!(one.run(&[all]), [Some(RejectCode::InsufficientFree)]);
    settle(&mut one, &mut two);
    let committed = AtomicStatus::Decided {
        outcome: Decision::Commit,
    };
    assert_eq!(one.status(TWO, id), Some(committed.clone()));
    assert_eq!(two.status(TWO, id), Some(committed));
    assert_eq!((one.free(&alice), one.held(&alice)), (975, 0));
    assert_eq!(two.free(&bob), 1_025);

    // Bob cannot pay this one: Alice gets back what was held.
    let mut dear = swap(&one, (1, 2), 30, 2_000).transaction;
    dear.nonce = 2;
    let dear = sign(dear, &[1, 2]);
    assert_eq!(one.run(&[submit(&one, &alice, &dear, 2)]), [None]);
    assert_eq!(one.held(&alice), 30);
    settle(&mut one, &mut two);
    let aborted = AtomicStatus::Decided {
        outcome: Decision::Abort,
    };
    assert_eq!(one.status(TWO, dear.id()), Some(aborted));
    assert_eq!((one.free(&alice), one.held(&alice)), (975, 0));
    assert_eq!(two.free(&bob), 1_025);
}

#[test]
fn committees_change_and_what_is_between_shards_goes_on() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let pay = |one: &Shard, number| alice.sign(send(one, &alice, bob.id, 10, number));
    assert_eq!(one.run(&[pay(&one, 0)]), [None]);
    let before = one.delivery_to(&two, 0);
    let swapped = swap(&one, (1, 2), 30, 5);
    let id = swapped.id();
    assert_eq!(one.run(&[submit(&one, &alice, &swapped, 1)]), [None]);
    one.turn();
    assert_eq!(one.run(&[pay(&one, 2)]), [None]);
    assert_eq!(one.ledger.head().epoch, Epoch(2));
    assert_eq!(one.held(&alice), 30, "its decider may still be in time");

    // Certificates of both committees are good, and the other shard hears of no turn.
    assert_eq!(two.run(&[before]), [None]);
    assert_eq!(two.run(&[one.delivery_to(&two, 1)]), [None]);
    assert_eq!(two.free(&bob), 1_020 + 30 - 5);

    // What is not decided when the decider's epoch ends is aborted there.
    let mut late = swap(&one, (1, 2), 30, 5).transaction;
    (late.nonce, late.expiry) = (2, Epoch(2));
    let late = sign(late, &[1, 2]);
    assert_eq!(one.run(&[submit(&one, &alice, &late, 3)]), [None]);
    two.turn();
    two.turn();
    settle(&mut one, &mut two);
    assert_eq!(two.ledger.head().epoch, Epoch(3));
    assert_eq!((one.free(&alice), one.held(&alice)), (980 - 30 + 5, 0));
    assert_eq!(two.free(&bob), 1_045);

    // Nothing of either is remembered once it cannot come up again.
    assert_eq!(two.status(TWO, id), None);
    for is_known in [true, false] {
        one.turn();
        settle(&mut one, &mut two);
        assert_eq!(one.status(TWO, late.id()).is_some(), is_known);
    }
    assert_eq!(one.status(TWO, id), None);
}

/// Clients rely on it: what the decider does not know in that epoch has not happened.
#[test]
fn a_decider_knows_a_commit_throughout_the_epoch_after_its_expiry() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let mut soon = swap(&one, (1, 2), 30, 5).transaction;
    let expiry = two.ledger.head().epoch;
    soon.expiry = expiry;
    let soon = sign(soon, &[1, 2]);
    assert_eq!(one.run(&[submit(&one, &alice, &soon, 0)]), [None]);
    settle(&mut one, &mut two);
    let outcome = Decision::Commit;
    for (later, known) in [(1, Some(AtomicStatus::Decided { outcome })), (2, None)] {
        two.turn();
        for _ in 0..3 {
            two.run(&[]);
            assert_eq!(two.ledger.head().epoch, Epoch(expiry.0 + later));
            assert_eq!(two.status(TWO, soon.id()), known);
        }
    }
}

#[test]
fn atomic_transactions_that_cannot_be_are_refused() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, _) = shards(&[&alice], &[&bob]);
    let good = swap(&one, (1, 2), 30, 5).transaction;
    let with = |change: &dyn Fn(&mut AtomicTransaction)| {
        let mut changed = good.clone();
        change(&mut changed);
        sign(changed, &[1, 2])
    };
    let cases = [
        (with(&|it| it.expiry = Epoch(0)), RejectCode::AtomicExpired),
        (with(&|it| it.expiry = Epoch(10)), RejectCode::AtomicExpired),
        (with(&|it| it.decider = ShardId(0)), RejectCode::NoShard),
        (with(&|it| it.decider = ShardId(3)), RejectCode::NoShard),
        (
            with(&|it| {
                it.participants.remove(0);
                it.decider = ONE;
            }),
            RejectCode::AtomicForm,
        ),
        (
            with(&|it| it.participants[0].credits.clear()),
            RejectCode::AtomicForm,
        ),
        (with(&|it| it.chain.0[0] ^= 1), RejectCode::AtomicForm),
        (
            SignedAtomic::new(
                good.clone(),
                vec![swap(&one, (1, 2), 1, 1).signatures[0]; 2],
            ),
            RejectCode::AtomicForm,
        ),
    ];
    for (number, (atomic, code)) in cases.into_iter().enumerate() {
        let next = one.ledger.snapshot();
        let next = next.account(&alice.id).unwrap().next_sequence(0);
        let signed = submit(&one, &alice, &atomic, next);
        let refused = admission(&one).admit(signed.clone(), Round(0));
        let refused = refused.unwrap_err();
        assert_eq!(refused, AdmissionError::Rejected(code), "case {number}");
        assert_eq!(one.run(&[signed]), [Some(code)], "case {number}");
    }
    // Admission knows that this cannot be covered here; execution votes NO, and nothing is held.
    let next = one.ledger.snapshot();
    let next = next.account(&alice.id).unwrap().next_sequence(0);
    let dear = submit(&one, &alice, &swap(&one, (1, 2), 2_000, 5), next);
    let refused = admission(&one).admit(dear.clone(), Round(0)).unwrap_err();
    let short = RejectCode::InsufficientFree;
    assert_eq!(refused, AdmissionError::Rejected(short));
    assert_eq!(one.run(&[dear]), [None]);
    assert_eq!(one.held(&alice), 0);
    let id = swap(&one, (1, 2), 2_000, 5).id();
    assert_eq!(one.status(TWO, id), Some(AtomicStatus::Refused));
}

#[test]
fn what_its_own_fee_would_make_abort_is_not_admitted() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    // Whether it is admitted, and whether it is held and what is left if it is executed.
    let offer = |amount| {
        let (mut one, _) = shards(&[&alice], &[&bob]);
        let mut paid = swap(&one, (1, 2), amount, 5).transaction;
        paid.participants[0].debits[0].asset = FEES;
        paid.participants[1].credits[0].asset = FEES;
        let paid = sign(paid, &[1, 2]);
        let signed = submit(&one, &alice, &paid, 0);
        let admitted = admission(&one).admit(signed.clone(), Round(0)).map(drop);
        assert_eq!(one.run(&[signed]), [None]);
        let left = one
            .ledger
            .snapshot()
            .account(&alice.id)
            .unwrap()
            .free_of(FEES);
        (admitted, one.status(TWO, paid.id()).unwrap(), left)
    };
    let most = 1 + offer(1).2;
    assert_eq!(offer(most), (Ok(()), AtomicStatus::Held, 0));
    let short = Err(AdmissionError::Rejected(RejectCode::InsufficientFree));
    assert_eq!(offer(most + 1), (short, AtomicStatus::Refused, most));
}

#[test]
fn a_cancel_frees_what_is_held_unless_it_comes_too_late() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let swapped = swap(&one, (1, 2), 30, 5);
    assert_eq!(one.run(&[submit(&one, &alice, &swapped, 0)]), [None]);
    let cancel = |shard: &Shard, payer: &Person, number, signed: &SignedAtomic| {
        let cancel = Cancel {
            signed: signed.clone(),
            key: owner(1).public(),
            signature: owner(1).sign(DomainTag::AtomicCancel, signed.id().0.as_ref()),
        };
        let body = Body::CancelAtomic {
            from: payer.id,
            cancel: cancel.to_bytes(),
        };
        payer.sign(transaction(&shard.genesis, body, number))
    };
    let elsewhere = Some(RejectCode::AtomicElsewhere);
    let at_voter = cancel(&one, &alice, 1, &swapped);
    assert_eq!(
        one.run(&[at_voter]),
        [elsewhere],
        "a voter lets go of nothing"
    );
    assert_eq!(one.held(&alice), 30);
    assert_eq!(two.run(&[cancel(&two, &bob, 0, &swapped)]), [None]);
    settle(&mut one, &mut two);
    assert_eq!((one.free(&alice), one.held(&alice)), (1_000, 0));

    let mut second = swapped.transaction;
    second.nonce = 2;
    let second = sign(second, &[1, 2]);
    assert_eq!(one.run(&[submit(&one, &alice, &second, 2)]), [None]);
    settle(&mut one, &mut two);
    let late = cancel(&two, &bob, 1, &second);
    assert_eq!(two.run(&[late]), [Some(RejectCode::AtomicDecided)]);
    assert_eq!(one.free(&alice), 975);
}

#[test]
fn a_cancel_that_expires_far_ahead_is_admitted_once_a_vote_has_made_it_known() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    one.turn();
    let mut far = swap(&one, (1, 2), 30, 5).transaction;
    far.expiry = Epoch(10);
    let far = sign(far, &[1, 2]);
    let cancel = Cancel {
        key: owner(1).public(),
        signature: owner(1).sign(DomainTag::AtomicCancel, far.id().0.as_ref()),
        signed: far.clone(),
    };
    let (from, cancel) = (bob.id, cancel.to_bytes());
    let mut cancel = transaction(&two.genesis, Body::CancelAtomic { from, cancel }, 0);
    cancel.max_fee = 100;
    let cancel = bob.sign(cancel);
    let expired = AdmissionError::Rejected(RejectCode::AtomicExpired);
    assert_eq!(
        admission(&two).admit(cancel.clone(), Round(0)).err(),
        Some(expired)
    );

    assert_eq!(one.run(&[submit(&one, &alice, &far, 0)]), [None]);
    settle(&mut one, &mut two);
    admission(&two).admit(cancel.clone(), Round(0)).unwrap();
    // Its one voter has spoken. While another is silent it would be aborted.
    assert_eq!(two.run(&[cancel]), [Some(RejectCode::AtomicDecided)]);
}

/// All its shards remember the abort until it expires, also if nobody has paid for the transaction.
#[test]
fn a_cancel_costs_what_its_transaction_does() {
    for (rules, fee) in [(1, FEE), (2, FEE * 2 * 4)] {
        let (alice, bob) = (Person::new(1), Person::new(2));
        let (one, mut two) = shards_with(&[&alice], &[&bob], under(RulesNumber(rules)));
        let mut unknown = swap(&one, (1, 2), 30, 5).transaction;
        unknown.expiry = Epoch(4);
        let cancel = Cancel {
            key: owner(1).public(),
            signature: owner(1).sign(DomainTag::AtomicCancel, unknown.id().0.as_ref()),
            signed: sign(unknown, &[1, 2]),
        };
        let tries = [(0, fee - 1), (1, fee)].map(|(number, max_fee)| {
            let (from, cancel) = (bob.id, cancel.to_bytes());
            let body = Body::CancelAtomic { from, cancel };
            let mut cancel = transaction(&two.genesis, body, number);
            cancel.max_fee = max_fee;
            bob.sign(cancel)
        });
        assert_eq!(two.run(&tries), [Some(RejectCode::FeeCap), None]);
    }
}

#[test]
fn what_came_for_an_account_before_it_was_there_is_credited_when_it_is() {
    let (alice, bob, carol) = (Person::new(1), Person::new(2), Person::new(3));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let mut gift = swap(&one, (1, 2), 30, 5).transaction;
    gift.participants[0].credits.clear();
    gift.participants[1].debits.clear();
    gift.participants[1].credits[0].account = carol.id;
    let gift = sign(gift, &[1]);
    assert_eq!(one.run(&[submit(&one, &alice, &gift, 0)]), [None]);
    settle(&mut one, &mut two);
    let created = carol.sign(creation(&two.genesis, &carol));
    assert_eq!(two.run(&[created]), [None]);
    assert_eq!(two.free(&carol), 30);
    settle(&mut one, &mut two);
}
