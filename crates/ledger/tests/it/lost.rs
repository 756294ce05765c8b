//! A shard that has fallen silent: others take nothing more of it, and another committee gets a key on the beacon's log.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_beacon::{Answer, DrawnSeats, Operation, Phase};
use quorate_crossing::{AtomicTransaction, CreditLeg, DebitLeg, Participant};
use quorate_crypto::pvss::EncryptionSecret;
use quorate_ledger::duties::record::Ceremony;
use quorate_ledger::duties::vacant::{OfShard, founded};
use quorate_ledger::duties::{Case, ceremony, epochs, owed_to_lost};
use quorate_ledger::{Admission, AdmissionLimits, Ledger, PreparedBlock, bundle_for};
use quorate_types::{
    Body, Certificate, Deal, Decode, DomainTag, Duty, Encode, Enrol, Epoch, EpochProof,
    EpochRecordHash, Hash32, Header, Height, IdentityKey, IdentitySignature, LastUsed, Ready,
    RejectCode, Round, RulesNumber, ShardId, SignedTransaction, SparseLeaf, StateKey, StateProof,
    Stop, StopProof, TermStart, ThresholdKey, Transaction, ValidatorIndex, leaf_hash,
};

use crate::beacon::{World, world};
use crate::shards::atomic::sign;
use crate::support::{GOLD, Person, TABLE, block, codes, commit, creation, transaction};

const LOST: ShardId = ShardId(1);
const OTHER: ShardId = ShardId(2);

/// What a chain certified whose state has one entry.
fn certified(
    world: &World,
    shard: ShardId,
    height: u64,
    entry: (StateKey, &[u8]),
) -> (Certificate, StateProof) {
    let leaf = SparseLeaf::new(entry.0.hash(), entry.1);
    let header = Header {
        chain: world.network().chain_of(shard),
        shard,
        height: Height(height),
        epoch_record: EpochRecordHash::ZERO,
        state_root: leaf_hash(&leaf),
        ..world.ledger.head().clone()
    };
    let proof = StateProof {
        leaf: Some(leaf),
        siblings: Vec::new(),
    };
    (*world.certify(header), proof)
}

/// The beacon's word that the lost shard has stopped in an epoch, as a duty.
fn stop(world: &World, epoch: Epoch) -> Vec<u8> {
    let stop = Stop { shard: LOST, epoch };
    let entry = (Stop::key(LOST), &stop.to_bytes()[..]);
    let (certificate, proof) = certified(world, ShardId::BEACON, 5, entry);
    Duty::Stop(Box::new(StopProof {
        certificate,
        stop,
        proof,
    }))
    .to_bytes()
}

/// One more commit of the beacon's, which is shown the seed as soon as it waits for it.
fn pass(world: &mut World) {
    let beacon = world.ledger.beacon().unwrap();
    let waits = beacon.with(|beacon| beacon.phase() == Phase::Frozen);
    let seed = Operation::Seed(world.certify(world.ledger.head().clone()));
    let frozen = beacon.with(|beacon| beacon.frozen_at());
    if waits && frozen == Some(world.ledger.head().height) {
        assert_eq!(world.apply(&seed), None);
    } else {
        world.run_by(0, &[]);
    }
}

fn vacant(world: &World) -> Option<DrawnSeats> {
    let (seats, _) = world.ledger.snapshot().prove(&DrawnSeats::key(LOST));
    let seats = DrawnSeats::from_bytes(&seats?).ok()?;
    seats.is_vacant.then_some(seats)
}

fn running(world: &World) -> Option<(Ceremony, Case)> {
    let state = world.ledger.snapshot();
    let (ceremony, dealers) = ceremony(&OfShard(&state, LOST))?;
    let case = Case::open(&ceremony, &dealers)?;
    Some((ceremony, case))
}

/// The lost shard's last word, which names the beacon's first record.
fn last_word(world: &World, record: EpochRecordHash) -> Operation {
    let (mut certificate, _) = certified(world, LOST, 9, (StateKey::Sitting, &[]));
    certificate.header.epoch_record = record;
    Operation::Anchor(world.certify(certificate.header))
}

/// A beacon that has heard nothing of shard 1 for long, and has drawn others for it.
fn beacon_without_a_shard() -> (World, Operation) {
    let mut world = world();
    let last = last_word(&world, world.ledger.head().epoch_record);
    assert_eq!(world.apply(&last), None);
    for _ in 0..400 {
        if vacant(&world).is_some() {
            return (world, last);
        }
        pass(&mut world);
    }
    panic!("nobody is drawn in its place");
}

fn enrol(
    world: &World,
    member: usize,
    seats: &DrawnSeats,
    rng: &mut ChaCha20Rng,
) -> (EncryptionSecret, Enrol) {
    let epoch = seats.epoch;
    let secret = EncryptionSecret::generate(rng);
    let (identity, chain) = (&world.people[member], world.network().chain_of(LOST));
    let context = Enrol::context_of_draw(&chain, epoch, &identity.public(), seats.drawn);
    let mut enrol = Enrol {
        chain,
        epoch,
        sequence: 1,
        identity: identity.public(),
        address: "host.example:7102".into(),
        encryption_key: secret.public(),
        proof: secret.prove(&context, rng),
        signature: IdentitySignature([0; 64]),
    };
    enrol.signature = identity.sign(DomainTag::Enrol, &enrol.signed_bytes());
    (secret, enrol)
}

#[test]
fn a_lost_shards_next_committee_gets_its_key_on_the_beacons_log() {
    let mut rng = ChaCha20Rng::seed_from_u64(3);
    let (mut world, last) = beacon_without_a_shard();
    let seats = vacant(&world).unwrap();
    let everybody: Vec<IdentityKey> = world.people.iter().map(|it| it.public()).collect();
    assert_eq!((seats.epoch, &seats.members), (Epoch(1), &everybody));

    // Who was drawn enrols, with the chain that it is to sit in.
    let mut secrets = Vec::new();
    for member in 0..4 {
        let (secret, enrol) = enrol(&world, member, &seats, &mut rng);
        let mut forged = enrol.clone();
        forged.address = "other.example:7102".into();
        let codes = world.run_by(1, &[Duty::Enrol(forged).to_bytes()]);
        assert_eq!(codes, [Some(RejectCode::BadSignature)]);
        let mut with = |secret: &EncryptionSecret, context: Vec<u8>| {
            let mut other = enrol.clone();
            (other.encryption_key, other.proof) =
                (secret.public(), secret.prove(&context, &mut rng));
            other.signature = world.people[member].sign(DomainTag::Enrol, &other.signed_bytes());
            world.run_by(1, &[Duty::Enrol(other).to_bytes()])
        };
        // Not with what it has said on the shard's own log, nor with another's key.
        let (chain, epoch, identity) = (&enrol.chain, enrol.epoch, &enrol.identity);
        let of_shard = Enrol::context(chain, epoch, identity);
        assert_eq!(with(&secret, of_shard), [Some(RejectCode::BadSignature)]);
        if let Some(taken) = secrets.first() {
            let context = Enrol::context_of_draw(chain, epoch, identity, seats.drawn);
            assert_eq!(with(taken, context), [Some(RejectCode::BadEncoding)]);
        }
        let codes = world.run_by(1, &[Duty::Enrol(enrol).to_bytes()]);
        assert_eq!(codes, [None]);
        secrets.push(secret);
    }

    // The beacon's members deal.
    for _ in 0..40 {
        if running(&world).is_some_and(|(ceremony, _)| ceremony.made.is_some()) {
            break;
        }
        for author in 0..4u16 {
            let identity = &world.people[usize::from(author)];
            let state = world.ledger.snapshot();
            let Some((case, part)) = owed_to_lost(&state, &identity.public()) else {
                continue;
            };
            assert_eq!(part, 0, "all parts come at once");
            let (_, dealing) = case.terms().deal(identity, None, &mut rng).unwrap();
            let parts = Deal::split(case.terms().id(), &dealing);
            let parts: Vec<Vec<u8>> = parts.map(|part| Duty::Deal(part).to_bytes()).collect();
            let taken = world.run_by(author, &parts);
            assert!(taken.iter().all(Option::is_none), "{taken:?}");
        }
        pass(&mut world);
    }

    // Each says that it has its share. A quorum is enough.
    let (ceremony, case) = running(&world).unwrap();
    let sum = {
        let state = world.ledger.snapshot();
        case.sum(&OfShard(&state, LOST), &ceremony).unwrap()
    };
    for (index, seat) in (0..3).map(ValidatorIndex).zip(&ceremony.seats) {
        assert_eq!(founded(&world.ledger.snapshot(), LOST, seats.drawn), None);
        let secret = secrets.iter().find(|it| it.public() == seat.encryption_key);
        let share = sum.recover(case.terms(), secret.unwrap(), index, &TABLE);
        let ready = Ready {
            ceremony: ceremony.id,
            rules: RulesNumber::NEWEST,
            share: sum.sign_ready(&share.unwrap().share, index).unwrap(),
        };
        let held = |member| Duty::Held { member, ready }.to_bytes();
        let another = ValidatorIndex((index.0 + 1) % 4);
        let refused = world.run_by(2, &[held(another)])[0];
        assert!(refused.is_some(), "it is not that one's share");
        assert_eq!(world.run_by(2, &[held(index)]), [None]);
    }
    let next = founded(&world.ledger.snapshot(), LOST, seats.drawn).unwrap();
    let sit: Vec<IdentityKey> = next.members().iter().map(|it| it.identity).collect();
    assert_eq!((next.epoch(), sit), (Epoch(1), everybody));
    pass(&mut world);
    let beacon = world.ledger.beacon().unwrap();
    assert!(beacon.with(|beacon| beacon.successor(LOST) == Some(&next)));

    // It goes on where the shard was last heard, once the other one has said how far it has used that.
    assert_eq!(world.apply(&last), None);
    let used = LastUsed {
        epoch: Epoch(0),
        height: Height(9),
    };
    let entry = (LastUsed::key(LOST), &used.to_bytes()[..]);
    let (certificate, proof) = certified(&world, OTHER, 30, entry);
    // More than two turns.
    for _ in 0..110 {
        pass(&mut world);
        assert_eq!(beacon.with(|beacon| beacon.key(LOST).unwrap().epoch.0), 0);
    }
    let answer = Operation::Answer(Box::new(Answer {
        certificate,
        stopped: LOST,
        used,
        proof,
    }));
    assert_eq!(world.apply(&answer), None);
    for _ in 0..110 {
        pass(&mut world);
    }
    let key = beacon.with(|beacon| *beacon.key(LOST).unwrap());
    let Operation::Anchor(last) = last else {
        panic!("it is a certificate");
    };
    let start = TermStart {
        height: last.header.height,
        round: last.header.leader_round,
    };
    assert_eq!((key.epoch, key.first), (Epoch(1), Height(10)));
    assert_eq!(
        key.committee,
        next.starting(start).hash_after(&last.header.hash())
    );
}

#[test]
fn nothing_more_is_taken_of_a_shard_that_has_stopped() {
    let world = world();
    let genesis = &world.shards[1];
    let mut other = Ledger::genesis(genesis).unwrap();
    let mut lost = Ledger::genesis(&world.shards[0]).unwrap();
    let first = block(&world.shards[0], 0, 1, &[]);
    lost.execute(&commit(1, vec![first])).unwrap();
    let bundle = bundle_for(lost.snapshot().sealed().unwrap(), OTHER, 0).unwrap();
    let [delivery, postdated] = [0, 1].map(|epoch| {
        let mut header = lost.head().clone();
        header.epoch = Epoch(epoch);
        let (chain, certificate) = (genesis.chain_id(), world.certify(header));
        let delivery = Transaction::delivery(chain, OTHER, certificate, bundle.to_bytes());
        SignedTransaction::new(delivery, Vec::new()).to_bytes()
    });
    // Looked at long before its turn.
    let late = block(genesis, 1, 90, std::slice::from_ref(&delivery));
    let prepared = PreparedBlock::new(&late, &other.snapshot());
    let mut order = |payload: Vec<u8>| {
        let height = other.head().height.0 + 1;
        let next = block(genesis, 0, height, &[payload]);
        let done = other.execute(&commit(height, vec![next])).unwrap();
        (codes(&done)[0], epochs::last_used(&other.snapshot(), LOST))
    };
    // It brings nothing new, and that is all that is wrong.
    let (stale, used) = order(delivery.clone());
    assert_eq!((stale, used), (Some(RejectCode::BundleStale), None));

    let stop = Stop {
        shard: LOST,
        epoch: Epoch(0),
    };
    let entry = (Stop::key(LOST), &stop.to_bytes()[..]);
    let word = |(certificate, proof)| {
        Duty::Stop(Box::new(StopProof {
            certificate,
            stop,
            proof,
        }))
        .to_bytes()
    };
    // Another shard cannot say so, nor can anybody of the shard itself.
    for shard in [LOST, OTHER] {
        let forged = certified(&world, shard, 5, entry);
        let (refused, used) = order(word(forged));
        assert!(refused.is_some() && used.is_none(), "{refused:?}");
    }
    let stopped = word(certified(&world, ShardId::BEACON, 5, entry));
    let answer = LastUsed {
        epoch: Epoch(0),
        height: Height(0),
    };
    assert_eq!(order(stopped.clone()), (None, Some(answer)));
    let (again, _) = order(stopped);
    assert_eq!(again, Some(RejectCode::OtherEpoch));
    let (refused, _) = order(delivery);
    assert_eq!(refused, Some(RejectCode::OtherEpoch));
    assert_eq!(
        order(postdated).0,
        refused,
        "the same key names a later epoch"
    );
    let next = commit(other.head().height.0 + 1, vec![late]);
    let done = other.execute_prepared(&next, vec![prepared]).unwrap();
    assert_eq!(codes(&done), [refused]);
}

#[test]
fn of_two_stops_in_one_commit_the_later_epoch_counts() {
    let world = world();
    let genesis = &world.shards[1];
    for ([first, second], code) in [([0, 1], None), ([1, 0], Some(RejectCode::OtherEpoch))] {
        let blocks = [(0, first), (1, second)]
            .map(|(author, epoch)| block(genesis, author, 1, &[stop(&world, Epoch(epoch))]));
        let mut other = Ledger::genesis(genesis).unwrap();
        let done = other.execute(&commit(1, blocks.into())).unwrap();
        let used = epochs::last_used(&other.snapshot(), LOST).unwrap();
        assert_eq!((codes(&done), used.epoch), (vec![None, code], Epoch(1)));
    }
}

#[test]
fn no_payment_to_it_is_admitted_until_it_has_another_key() {
    let (world, payer) = (world(), Person::new(1));
    let genesis = &world.shards[1];
    let body = Body::Send {
        from: payer.id,
        destination: LOST,
        to: payer.id,
        asset: GOLD,
        amount: 1,
        reference: Hash32::ZERO,
        post: false,
    };
    let payment = payer.sign(transaction(genesis, body, 1));
    let atomic = |decider| {
        let debit = DebitLeg {
            owner: payer.key,
            sub: 0,
            asset: GOLD,
            amount: 1,
        };
        let credit = CreditLeg {
            account: payer.id,
            asset: GOLD,
            amount: 1,
        };
        let part = |shard, debits, credits| Participant {
            shard,
            debits,
            credits,
        };
        let whole = AtomicTransaction {
            chain: genesis.network.as_ref().unwrap().id(),
            decider,
            nonce: 1,
            expiry: genesis.epoch,
            cancel_keys: Vec::new(),
            participants: vec![
                part(LOST, Vec::new(), vec![credit]),
                part(OTHER, vec![debit], Vec::new()),
            ],
            operation: None,
        };
        let body = Body::SubmitAtomic {
            from: payer.id,
            atomic: sign(whole, &[1]).to_bytes(),
        };
        payer.sign(Transaction {
            max_fee: 100,
            ..transaction(genesis, body, 1)
        })
    };
    let payments = [payment, atomic(LOST), atomic(OTHER)];
    let mut record = world
        .ledger
        .beacon()
        .unwrap()
        .with(|it| it.record().clone());
    let key = &mut record.shards[0];
    (record.epoch, key.epoch, key.group_key) = (Epoch(1), Epoch(1), ThresholdKey([7; 96]));
    let naming = world.certify(Header {
        height: Height(6),
        epoch_record: record.hash(),
        ..world.ledger.head().clone()
    });
    let fresh = Duty::Record(Box::new(EpochProof::new(&record, &naming, LOST).unwrap()));

    // The payer has nothing, which is looked at last.
    let (open, closed) = (RejectCode::InsufficientFree, RejectCode::ChannelFull);
    let steps = [
        (payer.sign(creation(genesis, &payer)).to_bytes(), open),
        (stop(&world, Epoch(0)), closed),
        (fresh.to_bytes(), open),
        (stop(&world, Epoch(1)), closed),
    ];
    let mut other = Ledger::genesis(genesis).unwrap();
    for (height, (payload, code)) in (1..).zip(steps) {
        let next = commit(height, vec![block(genesis, 0, height, &[payload])]);
        assert_eq!(codes(&other.execute(&next).unwrap()), [None]);
        let limits = AdmissionLimits::default();
        let mut admission = Admission::new(ValidatorIndex(0), other.snapshot(), limits);
        for payment in &payments {
            let verdict = admission.admit(payment.clone(), Round(1));
            assert_eq!(verdict.err(), Some(code.into()), "at height {height}");
        }
    }
}
