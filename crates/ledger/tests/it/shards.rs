//! Several shards in one network: what a ledger does with messages that it did not make.

pub(crate) mod atomic;
mod captured;
mod largest;
mod market;

use std::collections::BTreeMap;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crossing::{AtomicId, AtomicStatus, Bundle, Supply, audit};
use quorate_crypto::dealer::{Dealt, deal};
use quorate_ledger::{
    Admission, AdmissionError, AdmissionLimits, Execution, Ledger, Snapshot, bundle_for,
    epoch_after,
};
use quorate_types::{
    AccountId, Body, Certificate, Consent, Decode, Delta, Encode, Epoch, Genesis, Hash32, Header,
    Height, Network, NextCommittee, Outcome, RejectCode, Round, RulesNumber, ShardId, Signature,
    SignedTransaction, StateKey, Transaction, ValidatorIndex,
};

use crate::support::{
    FEE, FEES, GOLD, Person, block, codes, commit, genesis, run, sign_as_group, transaction,
};

const ONE: ShardId = ShardId(1);
const TWO: ShardId = ShardId(2);

/// A shard with its keys, its ledger, and what a node would have stored of it.
struct Shard {
    genesis: Genesis,
    dealt: Dealt,
    ledger: Ledger,
    stored: BTreeMap<StateKey, Vec<u8>>,
    last: Option<Execution>,
    /// A certificate that nobody need look at.
    trusted: Option<Certificate>,
}

impl Shard {
    /// Executes transactions as the next commit. A ledger that was restored before executes them to the same end.
    fn run(&mut self, signed: &[SignedTransaction]) -> Vec<Option<RejectCode>> {
        let payload: Vec<Vec<u8>> = signed.iter().map(Encode::to_bytes).collect();
        self.run_payload(&payload)
    }

    fn run_payload(&mut self, payload: &[Vec<u8>]) -> Vec<Option<RejectCode>> {
        let mut restored = self.restored();
        let height = self.ledger.head().height.0 + 1;
        let next = commit(height, vec![block(&self.genesis, 0, height, payload)]);
        let execution = self.ledger.execute(&next).unwrap();
        let again = restored.execute(&next).unwrap();
        assert_eq!(again.header, execution.header, "a restart changes nothing");
        assert_eq!(again.changes, execution.changes);
        assert_eq!(again.removed, execution.removed);
        let codes = codes(&execution);
        self.store(execution);
        codes
    }

    fn store(&mut self, execution: Execution) {
        self.stored.extend(execution.changes.iter().cloned());
        for key in &execution.removed {
            self.stored.remove(key);
        }
        self.last = Some(execution);
    }

    /// Hands the shard over to the next committee: the same members.
    fn turn(&mut self) {
        let head = self.ledger.head();
        let (epoch, height) = (Epoch(epoch_after(head).0 + 1), head.height.0 + 1);
        let mut next = NextCommittee {
            rules: RulesNumber::NEWEST,
            chain: self.genesis.chain_id(),
            shard: self.genesis.shard,
            epoch,
            quorum: 3,
            members: self.genesis.members.clone(),
            signature: Signature([0; 48]),
        };
        for (member, key) in next.members.iter_mut().zip(&self.dealt.shares_public) {
            member.share_key = *key;
        }
        next.signature = sign_as_group(&self.dealt, &next.signing_bytes());
        let last = Height(height);
        let consent = Consent { next, last }.to_bytes();
        let blocks = [0, 1].map(|author| {
            block(
                &self.genesis,
                author,
                height,
                std::slice::from_ref(&consent),
            )
        });
        let execution = self.ledger.execute(&commit(height, blocks.into())).unwrap();
        assert_eq!(execution.next_committee.as_ref().unwrap().epoch(), epoch);
        self.store(execution);
    }

    fn restored(&self) -> Ledger {
        let stored = self.stored.iter().map(|(key, value)| (*key, value.clone()));
        let history = self.ledger.snapshot().history().clone();
        let head = self.ledger.head().clone();
        let restored = Ledger::restore(&self.genesis, head, history, stored).unwrap();
        if let Some(certificate) = &self.trusted {
            trust(&restored.snapshot(), &self.genesis, certificate);
        }
        restored
    }

    /// What the committee would sign over the newest header.
    fn certificate(&self) -> Certificate {
        certify(&self.dealt, self.ledger.head().clone())
    }

    /// What a relayer makes of the newest height.
    fn delivery_to(&self, other: &Self, start: u64) -> SignedTransaction {
        let snapshot = self.ledger.snapshot();
        let bundle = bundle_for(snapshot.sealed().unwrap(), other.genesis.shard, start).unwrap();
        deliver(other, self.certificate(), bundle.to_bytes())
    }

    fn free(&self, person: &Person) -> u128 {
        let snapshot = self.ledger.snapshot();
        snapshot.account(&person.id).unwrap().free_of(GOLD)
    }

    fn held(&self, person: &Person) -> u128 {
        let snapshot = self.ledger.snapshot();
        snapshot.account(&person.id).unwrap().held_of(GOLD)
    }

    fn supply(&self) -> Supply {
        self.ledger.snapshot().sealed().unwrap().supply.clone()
    }

    fn status(&self, decider: ShardId, id: AtomicId) -> Option<AtomicStatus> {
        let place = AtomicStatus::key(self.genesis.shard, decider, id);
        let snapshot = self.ledger.snapshot();
        let (entry, proof) = snapshot.prove(&StateKey::Crossing(place));
        let key = StateKey::Crossing(place).hash();
        let root = snapshot.root();
        match &entry {
            Some(entry) => proof.verify_present(&root, &key, entry).unwrap(),
            None => proof.verify_absent(&root, &key).unwrap(),
        }
        entry.map(|entry| AtomicStatus::from_entry(&place, &entry).unwrap())
    }
}

/// Spares a chain the look at another shard's certificate, under the key that the network has of it.
fn trust(state: &Snapshot, genesis: &Genesis, certificate: &Certificate) {
    let network = genesis.network.as_ref().unwrap();
    let source = network.shard(certificate.header.shard).unwrap();
    state.rules().trust(certificate, &source.group_key);
}

fn certify(dealt: &Dealt, header: Header) -> Certificate {
    let signature = sign_as_group(dealt, &header.hash().signing_bytes());
    Certificate { header, signature }
}

fn deliver(other: &Shard, certificate: Certificate, bundle: Vec<u8>) -> SignedTransaction {
    let (chain, shard) = (other.genesis.chain_id(), other.genesis.shard);
    let delivery = Transaction::delivery(chain, shard, Box::new(certificate), bundle);
    SignedTransaction::new(delivery, Vec::new())
}

/// Two shards; each person has 1,000 of both assets on the shard given.
fn shards(one: &[&Person], two: &[&Person]) -> (Shard, Shard) {
    shards_with(one, two, |_| {})
}

/// The same with something changed in both shards' genesis.
fn shards_with(one: &[&Person], two: &[&Person], change: impl Fn(&mut Genesis)) -> (Shard, Shard) {
    let alone = [(1, one), (2, two)].map(|(number, people)| {
        let dealt = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(number));
        let mut genesis = genesis(people, 1_000);
        genesis.shard = ShardId(u32::try_from(number).unwrap());
        genesis.group_key = dealt.group;
        change(&mut genesis);
        (genesis, dealt)
    });
    let network = Network::bind(&[alone[0].0.clone(), alone[1].0.clone()]).unwrap();
    let [one, two] = alone.map(|(mut genesis, dealt)| {
        genesis.network = Some(network.clone());
        let ledger = Ledger::genesis(&genesis).unwrap();
        Shard {
            genesis,
            dealt,
            ledger,
            stored: BTreeMap::new(),
            last: None,
            trusted: None,
        }
    });
    (one, two)
}

fn send(from: &Shard, payer: &Person, to: AccountId, amount: u128, number: u64) -> Transaction {
    let body = Body::Send {
        from: payer.id,
        destination: ShardId(3 - from.genesis.shard.0),
        to,
        asset: GOLD,
        amount,
        reference: Hash32([7; 32]),
        post: false,
    };
    transaction(&from.genesis, body, number)
}

/// Carries everything both ways, until there is nothing to carry.
fn settle(one: &mut Shard, two: &mut Shard) {
    for _ in 0..6 {
        let mut is_quiet = true;
        for turn in 0..2 {
            let (from, to) = if turn == 0 {
                (&mut *one, &mut *two)
            } else {
                (&mut *two, &mut *one)
            };
            let next = to.ledger.snapshot();
            let next = next.sealed().unwrap().consumed(from.genesis.shard);
            let code = to.run(&[from.delivery_to(to, next)])[0];
            std::assert_matches!(code, None | Some(RejectCode::BundleStale));
            is_quiet &= code.is_some();
        }
        if is_quiet {
            break;
        }
    }
    let global = audit(&[one.supply(), two.supply()]).unwrap();
    for (asset, sums) in &global.assets {
        let began = one.genesis.network.as_ref().unwrap().supplies()[asset];
        assert_eq!((sums.supply, sums.in_flight), (began, 0));
        assert_eq!(sums.balances, began);
    }
}

#[test]
fn a_payment_arrives_once_and_its_receipt_says_so() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let payment = alice.sign(send(&one, &alice, bob.id, 10, 0));
    assert_eq!(one.run(&[payment]), [None]);
    assert_eq!(one.free(&alice), 990);
    let supply = one.ledger.snapshot().asset(GOLD).unwrap().supply;
    assert_eq!(supply, 990, "what was sent is not here any more");

    let delivery = one.delivery_to(&two, 0);
    assert_eq!(two.run(std::slice::from_ref(&delivery)), [None]);
    assert_eq!(two.free(&bob), 1_010);
    let receipt = &two.last.as_ref().unwrap().receipts[0];
    let delta = Delta {
        account: bob.id,
        asset: GOLD,
        change: 10,
    };
    assert_eq!(receipt.transaction, delivery.id());
    assert_eq!(
        receipt.outcome,
        Outcome::Applied {
            deltas: vec![delta]
        }
    );

    let stale = Some(RejectCode::BundleStale);
    assert_eq!(two.run(&[delivery.clone(), delivery]), [stale, stale]);
    assert_eq!(two.free(&bob), 1_010);
    settle(&mut one, &mut two);
    let parcels = one.ledger.snapshot();
    assert_eq!(parcels.sealed().unwrap().load(TWO), 0, "it is acknowledged");
}

#[test]
fn what_is_not_proved_or_not_next_is_refused() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    for number in 0..3 {
        let payment = alice.sign(send(&one, &alice, bob.id, 10, number));
        assert_eq!(one.run(&[payment]), [None]);
    }
    let good = one.delivery_to(&two, 0);
    let Body::Deliver {
        certificate,
        bundle,
    } = &good.transaction.body
    else {
        panic!("it is a delivery");
    };
    let certificate = (**certificate).clone();
    let refused = |two: &mut Shard, certificate: &Certificate, bundle: &[u8]| {
        let delivery = deliver(two, certificate.clone(), bundle.to_vec());
        two.run(&[delivery])[0]
    };

    let gap = one.delivery_to(&two, 1);
    assert_eq!(two.run(&[gap]), [Some(RejectCode::BundleGap)]);
    let proof = Some(RejectCode::BundleProof);
    let mut other = certificate.clone();
    other.signature = certify(&two.dealt, certificate.header.clone()).signature;
    assert_eq!(
        refused(&mut two, &other, bundle),
        proof,
        "another shard's key"
    );
    let mut other = certificate.clone();
    other.header.outbox_root = Hash32([1; 32]);
    let forged = certify(&one.dealt, other.header.clone());
    assert_eq!(refused(&mut two, &forged, bundle), proof, "another root");
    other.header = certificate.header.clone();
    other.header.epoch = Epoch(0);
    let forged = certify(&one.dealt, other.header.clone());
    let early = "an epoch before the genesis";
    assert_eq!(refused(&mut two, &forged, bundle), proof, "{early}");
    other.header.shard = ShardId(0);
    let beacon = Some(RejectCode::NoShard);
    assert_eq!(refused(&mut two, &other, bundle), beacon);
    let own = two.certificate();
    assert_eq!(refused(&mut two, &own, bundle), beacon, "the shard itself");
    let wrong = deliver(&one, certificate.clone(), bundle.clone());
    assert_eq!(
        one.run(&[wrong]),
        [Some(RejectCode::NoShard)],
        "its own words"
    );

    let mut forged = Bundle::from_bytes(bundle).unwrap();
    forged.parcels[0].credits[0].amount += 1;
    assert_eq!(refused(&mut two, &certificate, &forged.to_bytes()), proof);
    let mut forged = Bundle::from_bytes(bundle).unwrap();
    forged.parcels.swap(0, 1);
    assert_eq!(refused(&mut two, &certificate, &forged.to_bytes()), proof);
    for place in 0..bundle.len() {
        let mut forged = bundle.clone();
        forged[place] ^= 1;
        // The first bytes say so without a signature being looked at, and the rest is alike.
        if place % 97 == 0 {
            assert!(refused(&mut two, &certificate, &forged).is_some());
        }
    }

    let mut twin = good.transaction.clone();
    twin.lane = 1;
    let twin = SignedTransaction::new(twin, Vec::new());
    assert_eq!(two.run(&[twin]), [Some(RejectCode::BadEncoding)]);
    let signed = alice.sign(good.transaction.clone());
    assert_eq!(two.run(&[signed]), [Some(RejectCode::BadSignature)]);
    assert_eq!(two.free(&bob), 1_000);
    assert_eq!(two.run(&[good]), [None]);
    assert_eq!(two.free(&bob), 1_030);
}

#[test]
fn money_for_nobody_comes_back() {
    let (alice, bob, carol) = (Person::new(1), Person::new(2), Person::new(3));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    let payment = alice.sign(send(&one, &alice, carol.id, 10, 0));
    assert_eq!(one.run(&[payment]), [None]);
    settle(&mut one, &mut two);
    assert_eq!(one.free(&alice), 1_000);
}

#[test]
fn payments_that_cannot_be_are_refused() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, _) = shards(&[&alice], &[&bob]);
    let mut bodies = Vec::new();
    for (destination, amount, code) in [
        (ONE, 1, RejectCode::NoShard),
        (ShardId(0), 1, RejectCode::NoShard),
        (ShardId(3), 1, RejectCode::NoShard),
        (TWO, 0, RejectCode::NothingMoved),
        (TWO, 1_001, RejectCode::InsufficientFree),
    ] {
        let body = Body::Send {
            from: alice.id,
            destination,
            to: bob.id,
            asset: GOLD,
            amount,
            reference: Hash32::ZERO,
            post: false,
        };
        bodies.push((body, code));
    }
    // There is no market in this network.
    let mut posted = bodies[4].0.clone();
    if let Body::Send { post, .. } = &mut posted {
        *post = true;
    }
    bodies.insert(0, (posted, RejectCode::BadEncoding));
    for (body, code) in bodies {
        let signed = alice.sign(transaction(&one.genesis, body.clone(), 0));
        let mut admission = admission(&one);
        let refused = admission.admit(signed.clone(), Round(0)).unwrap_err();
        assert_eq!(refused, AdmissionError::Rejected(code), "{body:?}");
        assert_eq!(one.run(&[signed]), [Some(code)], "{body:?}");
    }
    // The last one took its number and its fee.
    let state = one.ledger.snapshot();
    let account = state.account(&alice.id).unwrap();
    assert_eq!(
        (account.next_sequence(0), account.free_of(FEES)),
        (1, 1_000 - FEE)
    );

    let alone = genesis(&[&alice], 1_000);
    let mut ledger = Ledger::genesis(&alone).unwrap();
    let signed = alice.sign(transaction(
        &alone,
        send(&one, &alice, bob.id, 1, 0).body,
        0,
    ));
    let refused = run(&mut ledger, &alone, &[signed]);
    assert_eq!(codes(&refused), [Some(RejectCode::NoShard)]);
    assert_eq!(ledger.snapshot().sealed().map(|_| ()), None);
}

#[test]
fn admission_takes_a_delivery_that_brings_something_and_no_other() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, two) = shards(&[&alice], &[&bob]);
    assert_eq!(
        one.run(&[alice.sign(send(&one, &alice, bob.id, 1, 0))]),
        [None]
    );
    let first = one.delivery_to(&two, 0);
    assert_eq!(
        one.run(&[alice.sign(send(&one, &alice, bob.id, 1, 1))]),
        [None]
    );
    let mut admission = admission(&two);
    let rejected = |code| Err(AdmissionError::Rejected(code));
    let mut admit = |delivery| admission.admit(delivery, Round(0)).map(|_| ());
    assert_eq!(
        admit(one.delivery_to(&two, 1)),
        rejected(RejectCode::BundleGap)
    );
    assert_eq!(admit(first.clone()), Ok(()));
    assert_eq!(admit(first.clone()), Err(AdmissionError::AlreadyPending));
    assert_eq!(
        admit(one.delivery_to(&two, 1)),
        Ok(()),
        "after the first one"
    );
    assert_eq!(
        admit(one.delivery_to(&two, 0)),
        rejected(RejectCode::BundleStale)
    );
    assert_eq!(admission.len(), 2);
    admission.dropped(&first.id());
    assert_eq!(admission.len(), 1);
    // The one behind it hangs in the air, and keeps nothing out.
    assert!(admission.admit(one.delivery_to(&two, 0), Round(0)).is_ok());
}

#[test]
fn deliveries_of_single_messages_keep_no_full_one_out() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, two) = shards(&[&alice], &[&bob]);
    let (mut admission, limit) = (admission(&two), AdmissionLimits::default().per_shard);
    for sequence in 0..2 * limit as u64 {
        let payment = alice.sign(send(&one, &alice, bob.id, 1, sequence));
        assert_eq!(one.run(&[payment]), [None]);
        let admitted = admission.admit(one.delivery_to(&two, 0), Round(0));
        let is_refused = (limit..2 * limit - 1).contains(&usize::try_from(sequence).unwrap());
        let refusal = is_refused.then_some(AdmissionError::Full { limit });
        assert_eq!(admitted.err(), refusal, "{sequence}");
    }
}

/// It would cost nothing, change nothing, and keep out those that bring the same acknowledgement.
#[test]
fn admission_takes_no_delivery_that_ends_among_what_is_consumed() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (mut one, mut two) = shards(&[&alice], &[&bob]);
    for number in 0..2 {
        let payment = alice.sign(send(&one, &alice, bob.id, 1, number));
        assert_eq!(one.run(&[payment]), [None]);
    }
    let back = send(&two, &bob, alice.id, 1, 0);
    assert_eq!(two.run(&[bob.sign(back)]), [None]);
    let (there, back) = (one.delivery_to(&two, 0), two.delivery_to(&one, 0));
    assert_eq!(
        (two.run(&[there]), one.run(&[back])),
        (vec![None], vec![None])
    );

    let state = one.ledger.snapshot();
    let first = state.sealed().unwrap().bundle(TWO, 0, 0).unwrap();
    let short = deliver(&two, one.certificate(), first.to_bytes());
    let mut admission = admission(&two);
    let mut admit = |delivery| admission.admit(delivery, Round(0)).map(|_| ());
    let stale = RejectCode::BundleStale;
    assert_eq!(admit(short.clone()), Err(AdmissionError::Rejected(stale)));
    assert_eq!(admit(one.delivery_to(&two, 2)), Ok(()));
    assert_eq!(two.run(&[short]), [Some(stale)]);
}

#[test]
fn a_network_binds_all_its_shards() {
    let (alice, bob) = (Person::new(1), Person::new(2));
    let (one, two) = shards(&[&alice], &[&bob]);
    let network = one.genesis.network.as_ref().unwrap();
    assert_eq!(one.genesis.chain_id(), network.chain_of(ONE));
    assert_ne!(one.genesis.chain_id(), two.genesis.chain_id());
    assert_eq!(
        Genesis::from_bytes(&one.genesis.to_bytes()),
        Ok(one.genesis.clone())
    );
    let changes: [fn(&mut Genesis); 4] = [
        |genesis| genesis.allocations[0].amount += 1,
        |genesis| genesis.name.push('x'),
        |genesis| genesis.shard = TWO,
        |genesis| genesis.group_key.0[0] ^= 1,
    ];
    for change in changes {
        let mut changed = one.genesis.clone();
        change(&mut changed);
        assert!(changed.validate().is_err());
    }
    let mut other = two.genesis.clone();
    other.network = None;
    other.name.push('x');
    let mut alone = one.genesis.clone();
    alone.network = None;
    let other = Network::bind(&[alone, other]).unwrap();
    assert_ne!(
        other.chain_of(ONE),
        one.genesis.chain_id(),
        "one id binds all"
    );
}

fn admission(shard: &Shard) -> Admission {
    let limits = AdmissionLimits::default();
    Admission::new(ValidatorIndex(0), shard.ledger.snapshot(), limits)
}
