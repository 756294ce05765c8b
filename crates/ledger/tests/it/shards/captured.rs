//! What a shard's key certifies that its shard never did: nothing of it may stop another one.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_crossing::{
    Alarm, AtomicTransaction, CreditLeg, Crossing, DebitLeg, Event, MemoryAccounts,
    Network as Between, Options, Participant, SignedAtomic, Transfer, Verified,
};
use quorate_types::{
    AccountId, AssetId, Encode, Epoch, Genesis, Hash32, Height, RejectCode, RulesNumber,
    SignedTransaction,
};

use super::atomic::{sign, submit};
use super::{ONE, Shard, TWO, certify, deliver, shards_with};
use crate::support::{GOLD, Person, transfer};

/// An asset that does not exist.
const NOTHING: AssetId = AssetId(999);

/// What a thief with the shares of shard 1 has, and shard 1 has not.
struct Thief {
    network: Between,
    crossing: Crossing,
    accounts: MemoryAccounts,
    height: u64,
}

impl Thief {
    fn new(one: &Shard, person: &Person, asset: AssetId, amount: u128) -> Self {
        let network = one.genesis.network.as_ref().unwrap();
        let network = Between {
            chain: network.id(),
            shards: 3,
            has_market: false,
        };
        let opening = BTreeMap::from([(asset, amount)]);
        let options = Options::new(network, ONE);
        let mut accounts = MemoryAccounts::default();
        accounts.open(person.id);
        quorate_crossing::Accounts::credit(&mut accounts, &person.id, asset, amount).unwrap();
        Self {
            network,
            crossing: Crossing::new(options, Epoch(1), &opening).unwrap(),
            accounts,
            height: 0,
        }
    }

    /// Certifies what it has said since `start`, and brings it to shard 2.
    fn deliver(&mut self, one: &Shard, two: &Shard, start: u64) -> SignedTransaction {
        self.height += 1;
        let sealed = self.crossing.seal(&self.accounts, Height(self.height));
        let sealed = sealed.unwrap();
        let bundle = self.crossing.bundle(&sealed, TWO, start, 10).unwrap();
        let mut header = one.ledger.head().clone();
        header.height = Height(self.height);
        header.outbox_root = sealed.outbox_root();
        deliver(two, certify(&one.dealt, header), bundle.to_bytes())
    }
}

fn pay(thief: &mut Thief, payer: &Person, to: AccountId, asset: AssetId, amount: u128) {
    let transfer = Transfer {
        payer: payer.id,
        destination: TWO,
        account: to,
        asset,
        amount,
        reference: Hash32::ZERO,
        post: false,
    };
    let transfer = Verified::<Transfer>::authorised(transfer);
    thief
        .crossing
        .transfer(&mut thief.accounts, &transfer)
        .unwrap();
}

pub(super) fn under(rules: RulesNumber) -> impl Fn(&mut Genesis) {
    move |genesis| genesis.rules = rules
}

fn alarms(shard: &Shard) -> usize {
    let events = &shard.last.as_ref().unwrap().events;
    let overflows = events
        .iter()
        .filter(|event| matches!(event, Event::Alarm(Alarm::Overflow { .. })));
    overflows.count()
}

#[test]
fn credits_that_cannot_be_change_nothing_and_stop_nothing() {
    let all = [1_000, 1_001, (1 << 127) - 1, 1 << 127, u128::MAX];
    let gold = all.map(|amount| (GOLD, amount));
    for rules in [RulesNumber::FIRST, RulesNumber::NEWEST] {
        for (asset, amount) in gold.into_iter().chain([(NOTHING, 1)]) {
            let (alice, bob) = (Person::new(1), Person::new(2));
            let (one, mut two) = shards_with(&[&alice], &[&bob], under(rules));
            let mut thief = Thief::new(&one, &alice, asset, amount);
            pay(&mut thief, &alice, bob.id, asset, amount);
            let forged = thief.deliver(&one, &two, 0);
            assert_eq!(two.run(&[forged]), [None], "{asset} {amount} {rules}");
            // As much as there is on both shards may have come from the other one; the first rules take what they can count.
            let most = if rules == RulesNumber::FIRST {
                1_001
            } else {
                1_000
            };
            let is_taken = asset == GOLD && amount <= most;
            let taken = if is_taken { amount } else { 0 };
            assert_eq!(two.free(&bob), 1_000 + taken, "{asset} {amount} {rules}");
            assert_eq!(alarms(&two), usize::from(taken == 0));
            let paid = transfer(&two.genesis, &bob, bob.id, GOLD, 1, 0);
            assert_eq!(two.run(&[bob.sign(paid)]), [None]);
        }
    }
}

/// False money fills the shard as far as there can be any; what comes then goes back.
#[test]
fn a_shard_never_has_more_than_there_is() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (one, mut two) = shards_with(&[&alice], &[&bob], |_| {});
    let mut thief = Thief::new(&one, &alice, GOLD, 5_000);
    pay(&mut thief, &alice, bob.id, GOLD, 900);
    assert_eq!(two.run(&[thief.deliver(&one, &two, 0)]), [None]);
    assert_eq!((two.free(&bob), alarms(&two)), (1_900, 0));
    pay(&mut thief, &alice, bob.id, GOLD, 200);
    assert_eq!(two.run(&[thief.deliver(&one, &two, 1)]), [None]);
    assert_eq!((two.free(&bob), alarms(&two)), (1_900, 1));
    let said = two.ledger.snapshot().sealed().unwrap().heads[1].sent;
    assert_eq!(said, 1, "the credit bounces");
}

/// The decider of an atomic transaction books what voters say that they hold.
#[test]
fn votes_for_what_cannot_be_commit_nothing() {
    for rules in [RulesNumber::FIRST, RulesNumber::NEWEST] {
        for (asset, amount) in [(NOTHING, 5), (GOLD, 1 << 127)] {
            let (alice, bob) = (Person::new(1), Person::new(2));
            let (one, mut two) = shards_with(&[&alice], &[&bob], under(rules));
            let mut thief = Thief::new(&one, &alice, asset, amount);
            let transaction = AtomicTransaction {
                chain: one.genesis.network.as_ref().unwrap().id(),
                decider: TWO,
                nonce: 1,
                expiry: Epoch(1),
                cancel_keys: Vec::new(),
                participants: vec![
                    Participant {
                        shard: ONE,
                        debits: vec![DebitLeg {
                            owner: alice.key,
                            sub: 0,
                            asset,
                            amount,
                        }],
                        credits: Vec::new(),
                    },
                    Participant {
                        shard: TWO,
                        debits: Vec::new(),
                        credits: vec![CreditLeg {
                            account: bob.id,
                            asset,
                            amount,
                        }],
                    },
                ],
                operation: None,
            };
            let signed = sign(transaction, &[1]);
            assert_eq!(two.run(&[submit(&two, &bob, &signed, 0)]), [None]);
            let checked = Verified::<SignedAtomic>::check(signed, &thief.network);
            let checked = Arc::new(checked.unwrap());
            let (crossing, accounts) = (&mut thief.crossing, &mut thief.accounts);
            crossing
                .submit(accounts, &checked, &mut Vec::new())
                .unwrap();
            assert_eq!(two.run(&[thief.deliver(&one, &two, 0)]), [None]);
            assert_eq!(two.free(&bob), 1_000);
            let paid = transfer(&two.genesis, &bob, bob.id, GOLD, 1, 1);
            assert_eq!(two.run(&[bob.sign(paid)]), [None]);
        }
    }
}

#[test]
fn nothing_of_a_block_counts_after_a_false_signature_or_certificate() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards_with(&[&alice], &[&bob], |_| {});
    let payment = alice.sign(super::send(&one, &alice, bob.id, 10, 0));
    assert_eq!(one.run(&[payment]), [None]);
    let good = one.delivery_to(&two, 0);
    let mut false_certificate = one.certificate();
    false_certificate.header.timestamp_ms += 1;
    let snapshot = one.ledger.snapshot();
    let bundle = quorate_ledger::bundle_for(snapshot.sealed().unwrap(), TWO, 0).unwrap();
    let forged = deliver(&two, false_certificate, bundle.to_bytes());
    let pay = |number| transfer(&two.genesis, &bob, alice.id, GOLD, 0, number);
    let own = transfer(&two.genesis, &bob, bob.id, GOLD, 1, 0);
    let (own, stolen) = (bob.sign(own), alice.sign(pay(1)));
    let after = Some(RejectCode::FalseBlock);
    let proof = Some(RejectCode::BundleProof);
    let codes = two.run(&[own.clone(), forged, good.clone(), own]);
    assert_eq!(codes, [None, proof, after, after]);
    let signature = Some(RejectCode::BadSignature);
    assert_eq!(two.run(&[stolen, good.clone()]), [signature, after]);
    assert_eq!(two.run(&[good]), [None]);
    assert_eq!(two.free(&bob), 1_010);
}

/// Of a block's certificates 64 are looked at, good or not.
#[test]
fn certificates_of_one_block_are_bounded() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards_with(&[&alice], &[&bob], |_| {});
    let payment = alice.sign(super::send(&one, &alice, bob.id, 10, 0));
    assert_eq!(one.run(&[payment]), [None]);
    let good = one.delivery_to(&two, 0);
    let codes = two.run(&vec![good; 66]);
    assert_eq!((two.free(&bob), codes[0]), (1_010, None));
    assert!(
        codes[1..64]
            .iter()
            .all(|code| *code == Some(RejectCode::BundleStale))
    );
    assert_eq!(codes[64..], [Some(RejectCode::TooManyGroupSigned); 2]);
}
