//! A chain that runs the beacon of a network of two shards: what the engine says stands in the chain's headers and state.

use std::collections::BTreeMap;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_beacon::{
    BeaconError, Departure, DrawnSeats, Operation, Phase, Registration, Report, Succession,
};
use quorate_crypto::IdentitySecret;
use quorate_crypto::dealer::{Dealt, deal};
use quorate_crypto::pvss::EncryptionSecret;
use quorate_ledger::{BeaconAdmission, BeaconRefusal, Execution, Ledger};
use quorate_types::{
    BeaconGenesis, BeaconRules, CeremonyId, Certificate, Committee, Deal, Decode, DomainTag, Duty,
    Encode, Epoch, EpochRecordHash, Execution as Mode, FirstCommittee, FirstValidator, Genesis,
    Hash32, Header, Height, IdentityKey, IdentitySignature, Member, Network, NextCommittee,
    Placement, RejectCode, Round, RulesNumber, ShardId, Signature, SignedHead, SparseLeaf,
    StateKey, StateProof, TermStart, ValidatorIndex, leaf_hash,
};

use crate::support::{block, codes, commit, genesis, sign_as_group};

const SHARDS: [ShardId; 2] = [ShardId(1), ShardId(2)];

/// The beacon's chain, and whoever speaks to it.
pub(crate) struct World {
    rng: ChaCha20Rng,
    operator: IdentitySecret,
    /// The first validators, in the order of their seats: all sit everywhere.
    pub(crate) people: Vec<IdentitySecret>,
    /// Keys of the beacon's committee, and of the shards'.
    keys: [Dealt; 3],
    /// What the shards begin with.
    pub(crate) shards: [Genesis; 2],
    genesis: Genesis,
    pub(crate) ledger: Ledger,
    stored: BTreeMap<StateKey, Vec<u8>>,
    last: Option<Execution>,
}

/// Members with the shares of one key, in the order given.
fn seats(dealt: &Dealt, identities: impl Iterator<Item = IdentityKey>) -> Vec<Member> {
    let seats = identities.zip(&dealt.shares_public);
    let seats = seats.map(|(identity, key)| Member {
        identity,
        share_key: *key,
    });
    seats.collect()
}

pub(crate) fn world() -> World {
    world_under(RulesNumber::NEWEST)
}

pub(crate) fn world_under(rules: RulesNumber) -> World {
    let mut rng = ChaCha20Rng::seed_from_u64(5);
    let operator = IdentitySecret::generate(&mut rng);
    let mut people = [(); 4].map(|()| IdentitySecret::generate(&mut rng));
    people.sort_by_key(IdentitySecret::public);
    let validators = people.each_ref().map(|person| FirstValidator {
        operator: operator.public(),
        identity: person.public(),
        encryption_key: EncryptionSecret::generate(&mut rng).public(),
    });
    let keys = [(); 3].map(|()| deal(4, 3, &mut rng));
    let identities = || validators.iter().map(|validator| validator.identity);
    let alone = |shard: ShardId, keys: &Dealt| Genesis {
        rules,
        shard,
        epoch: Epoch(0),
        group_key: keys.group,
        members: seats(keys, identities()),
        transfer_fee: 0,
        ..genesis(&[], 0)
    };
    let mut shards = [1, 2].map(|number: usize| alone(SHARDS[number - 1], &keys[number]));
    let mut genesis = alone(ShardId::BEACON, &keys[0]);
    genesis.execution = Mode::Beacon;
    genesis.beacon = Some(BeaconGenesis {
        rules: BeaconRules {
            placement: Placement::Everyone,
            quorum_per_mille: 0,
            epoch_length: 2,
            turn_length: 50,
            stall_epochs: 2,
            operators: vec![operator.public()],
            validators_per_operator: 8,
        },
        seed: Hash32([7; 32]),
        validators: validators.to_vec(),
        committees: shards
            .iter()
            .map(|shard| FirstCommittee {
                epoch: shard.epoch,
                quorum: shard.quorum,
                group_key: shard.group_key,
                members: shard.members.clone(),
            })
            .collect(),
    });
    genesis.network = Some(Network::bind_with_beacon(&shards, &genesis).unwrap());
    genesis.validate().unwrap();
    for shard in &mut shards {
        shard.network.clone_from(&genesis.network);
    }
    World {
        shards,
        ledger: Ledger::genesis(&genesis).unwrap(),
        rng,
        operator,
        people: people.into(),
        keys,
        genesis,
        stored: BTreeMap::new(),
        last: None,
    }
}

impl World {
    /// Executes payload as the next commit. A ledger that was restored before executes it to the same end.
    fn run(&mut self, payload: &[Vec<u8>]) -> Vec<Option<RejectCode>> {
        self.run_by(0, payload)
    }

    /// The same in a block of this member's.
    pub(crate) fn run_by(&mut self, author: u16, payload: &[Vec<u8>]) -> Vec<Option<RejectCode>> {
        let stored = self.stored.iter().map(|(key, value)| (*key, value.clone()));
        let (head, history) = (
            self.ledger.head().clone(),
            self.ledger.snapshot().history().clone(),
        );
        let mut restored = Ledger::restore(&self.genesis, head, history, stored).unwrap();
        let height = self.ledger.head().height.0 + 1;
        let next = block(&self.genesis, author, height, payload);
        let next = commit(height, vec![next]);
        let execution = self.ledger.execute(&next).unwrap();
        let again = restored.execute(&next).unwrap();
        assert_eq!(again.header, execution.header, "a restart changes nothing");
        assert_eq!(again.changes, execution.changes);
        assert_eq!(again.removed, execution.removed);
        self.stored.extend(execution.changes.iter().cloned());
        for gone in &execution.removed {
            self.stored.remove(gone).expect("it was there");
        }
        let codes = codes(&execution);
        self.last = Some(execution);
        codes
    }

    pub(crate) fn apply(&mut self, operation: &Operation) -> Option<RejectCode> {
        self.run(&[operation.to_bytes()])[0]
    }

    pub(crate) fn network(&self) -> &Network {
        self.genesis.network.as_ref().unwrap()
    }

    fn sequence(&self) -> u64 {
        let beacon = self.ledger.beacon().unwrap();
        beacon.with(|beacon| beacon.sequence(&self.operator.public()))
    }

    fn epoch(&self) -> Epoch {
        let beacon = self.ledger.beacon().unwrap();
        beacon.with(|beacon| beacon.record().epoch)
    }

    fn registration(&mut self) -> Operation {
        let identity = IdentitySecret::generate(&mut self.rng);
        let encryption = EncryptionSecret::generate(&mut self.rng);
        let mut registration = Registration {
            network: self.network().id(),
            operator: self.operator.public(),
            epoch: self.epoch(),
            sequence: self.sequence(),
            identity: identity.public(),
            encryption_key: encryption.public(),
            proof: encryption.prove(&identity.public().0, &mut self.rng),
            consent: IdentitySignature([0; 64]),
            signature: IdentitySignature([0; 64]),
        };
        let message = registration.signed_bytes();
        registration.consent = identity.sign(DomainTag::RegistrationConsent, &message);
        registration.signature = self.operator.sign(DomainTag::Registration, &message);
        Operation::Register(registration)
    }

    fn departure(&self, identity: IdentityKey) -> Operation {
        let mut departure = Departure {
            network: self.network().id(),
            operator: self.operator.public(),
            epoch: self.epoch(),
            sequence: self.sequence(),
            identity,
            signature: IdentitySignature([0; 64]),
        };
        let message = departure.signed_bytes();
        departure.signature = self.operator.sign(DomainTag::Departure, &message);
        Operation::Depart(departure)
    }

    /// The committee that was drawn for a shard says that it has its shares.
    fn next(&self, shard: ShardId) -> NextCommittee {
        let keys = &self.keys[shard.0 as usize];
        let beacon = self.ledger.beacon().unwrap();
        let drawn: Vec<IdentityKey> =
            beacon.with(|beacon| beacon.assignment().members(shard).copied().collect());
        let mut next = NextCommittee {
            rules: RulesNumber::NEWEST,
            chain: self.network().chain_of(shard),
            shard,
            epoch: Epoch(1),
            quorum: 3,
            members: seats(keys, drawn.into_iter()),
            signature: Signature([0; 48]),
        };
        next.signature = sign_as_group(keys, &next.signing_bytes());
        next
    }

    pub(crate) fn certify(&self, header: Header) -> Box<Certificate> {
        let keys = &self.keys[header.shard.0 as usize];
        let signature = sign_as_group(keys, &header.hash().signing_bytes());
        Box::new(Certificate { header, signature })
    }

    /// The last certificate of a shard's first committee.
    fn handed_over(&self, next: &NextCommittee) -> Operation {
        let key = self.keys[next.shard.0 as usize].group;
        let mut header = self.ledger.head().clone();
        (header.chain, header.shard) = (next.chain, next.shard);
        let start = TermStart {
            height: header.height,
            round: header.leader_round,
        };
        header.next_committee = next.committee(key, start).unwrap().hash();
        header.epoch_record = EpochRecordHash::ZERO;
        Operation::Anchor(self.certify(header))
    }
}

#[test]
fn an_epoch_turns_in_the_log_and_the_header_names_its_record() {
    let mut world = world();
    let first = world.ledger.head().epoch_record;
    let leaves = world.genesis.members[1].identity;
    let joins = world.registration();
    assert_eq!(world.apply(&joins), None);
    assert_eq!(world.apply(&joins), Some(RejectCode::BadSequence));
    let frozen = world.ledger.head().clone();
    let leaving = world.departure(leaves);
    // The registry froze when height 2 began.
    let beacon = world.ledger.beacon().unwrap();
    let at = beacon.with(|beacon| beacon.frozen_at());
    assert_eq!(at, Some(frozen.height));
    let forged = Operation::Seed(Box::new(Certificate {
        header: frozen.clone(),
        signature: sign_as_group(&world.keys[1], &frozen.hash().signing_bytes()),
    }));
    assert_eq!(world.apply(&forged), Some(RejectCode::BadSignature));
    let seed = Operation::Seed(world.certify(frozen));
    // What comes after the freeze counts for the epoch after.
    let payload = [leaving.to_bytes(), seed.to_bytes(), seed.to_bytes()];
    let codes = world.run(&payload);
    assert_eq!(codes, [None, None, Some(RejectCode::OtherPhase)]);
    assert_eq!(world.ledger.head().epoch_record, first);
}

/// One constant is such an identity's signature of everything.
#[test]
fn identities_that_nobody_holds_are_not_registered() {
    for (rules, code) in [
        (RulesNumber::FIRST, None),
        (RulesNumber::NEWEST, Some(RejectCode::BadSignature)),
    ] {
        let mut world = world_under(rules);
        let Operation::Register(mut nobody) = world.registration() else {
            panic!("no registration");
        };
        let encryption = EncryptionSecret::generate(&mut world.rng);
        nobody.identity = IdentityKey([0; 32]);
        nobody.encryption_key = encryption.public();
        nobody.proof = encryption.prove(&nobody.identity.0, &mut world.rng);
        nobody.consent = IdentitySignature([0; 64]);
        nobody.consent.0[0] = 1;
        let message = nobody.signed_bytes();
        nobody.signature = world.operator.sign(DomainTag::Registration, &message);
        let nobody = Operation::Register(nobody);
        let mut admission = BeaconAdmission::new(world.ledger.beacon().unwrap());
        assert!(admission.admit(&nobody.to_bytes()).is_err());
        assert_eq!(world.apply(&nobody), code);
    }
}

/// Programs that know no other rules than the first do not read them.
#[test]
fn signed_heads_are_looked_at_from_the_second_rules_on() {
    for (rules, code) in [
        (RulesNumber::FIRST, RejectCode::BadEncoding),
        (RulesNumber::NEWEST, RejectCode::BadSignature),
    ] {
        let mut world = world_under(rules);
        let shard = SHARDS[0];
        let beacon = world.ledger.beacon().unwrap();
        let unsigned = |body| SignedHead {
            chain: world.network().chain_of(shard),
            shard,
            epoch: beacon.with(|beacon| beacon.key(shard).unwrap().epoch),
            author: ValidatorIndex(0),
            round: Round(9),
            coin_share: Signature([0; 48]),
            body: Hash32([body; 32]),
            signature: IdentitySignature([0; 64]),
        };
        let report = Report::of_heads(&[unsigned(1), unsigned(2)]).unwrap();
        assert_eq!(world.apply(&Operation::Report(report)), Some(code));
    }
}

#[test]
fn what_shards_would_not_hear_of_is_not_served() {
    let mut world = world();
    let shard = SHARDS[0];
    for operation in [
        Operation::ForceAbort { shard },
        Operation::Freeze { shard },
        Operation::Retire { shard },
    ] {
        assert_eq!(world.apply(&operation), Some(RejectCode::NotServed));
    }
    assert_eq!(world.run(&[vec![0; 9]]), [Some(RejectCode::BadEncoding)]);
    let unchanged = world.last.as_ref().unwrap();
    assert!(
        unchanged.changes.is_empty(),
        "nothing is written for nothing"
    );
}

#[test]
fn a_block_makes_a_beacon_look_at_so_many_operations() {
    let mut world = world();
    let joins = world.registration().to_bytes();
    let mut payload = vec![vec![0; 9]; 32];
    payload.push(joins.clone());
    let codes = world.run(&payload);
    assert_eq!(codes[31], Some(RejectCode::BadEncoding));
    assert_eq!(codes[32], Some(RejectCode::TooManyGroupSigned));
    let mut forged = joins.clone();
    *forged.last_mut().unwrap() ^= 1;
    let codes = world.run(&[forged, joins.clone()]);
    let behind = Some(RejectCode::TooManyGroupSigned);
    assert_eq!(codes, [Some(RejectCode::BadSignature), behind]);
    assert_eq!(world.run(&[joins]), [None]);
}

/// A shard's certified state has the next committee, with a key that it has made.
fn succession(world: &mut World, shard: ShardId) -> Operation {
    let (sitting, seats) = world.ledger.beacon().unwrap().with(|beacon| {
        let sitting = beacon.committee(shard).unwrap().clone();
        (sitting, beacon.seats(shard).cloned())
    });
    let before: Vec<_> = sitting.members().iter().map(|it| it.identity).collect();
    let fresh = deal(4, 3, &mut world.rng);
    let next = Committee::new(
        sitting.chain(),
        shard,
        Epoch(1),
        Some(3),
        fresh.group,
        self::seats(&fresh, before.iter().copied()),
    );
    let next = next.unwrap();
    let leaf = SparseLeaf::new(StateKey::SUCCESSOR.hash(), &next.to_bytes());
    let mut header = world.ledger.head().clone();
    (header.chain, header.shard) = (sitting.chain(), shard);
    header.state_root = leaf_hash(&leaf);
    let proof = StateProof {
        leaf: Some(leaf),
        siblings: Vec::new(),
    };
    // Who was told nothing can only guess.
    let seats = seats.unwrap_or_else(|| DrawnSeats {
        shard,
        epoch: Epoch(1),
        drawn: Epoch(1),
        until: Height(0),
        quorum_per_mille: 0,
        is_vacant: false,
        shortfall: None,
        members: before.clone(),
        departed: Vec::new(),
    });
    let shown = Succession::of(&next, &seats, &before, *world.certify(header), proof);
    Operation::Succession(Box::new(shown.unwrap()))
}

/// Ordered by the beacon: the registry freezes, and the seed comes.
fn draw(world: &mut World) {
    assert_eq!(world.run(&[]), []);
    assert_eq!(world.run(&[]), []);
    let seed = Operation::Seed(world.certify(world.ledger.head().clone()));
    assert_eq!(world.apply(&seed), None);
}

#[test]
fn shards_read_in_the_state_who_was_drawn_and_the_record_has_their_fresh_keys() {
    let mut world = world();
    draw(&mut world);
    for shard in SHARDS {
        let state = world.ledger.snapshot();
        let key = DrawnSeats::key(shard);
        let (told, proof) = state.prove(&key);
        let told = told.unwrap();
        let root = world.ledger.head().state_root;
        assert_eq!(proof.verify_present(&root, &key.hash(), &told), Ok(()));
        let told = DrawnSeats::from_bytes(&told).unwrap();
        assert_eq!((told.shard, told.epoch), (shard, Epoch(1)));
        let operation = succession(&mut world, shard);
        assert_eq!(world.apply(&operation), None);
        let code = match shard {
            // It was the last one.
            ShardId(2) => RejectCode::OtherPhase,
            _ => RejectCode::HasSuccessor,
        };
        assert_eq!(world.apply(&operation), Some(code));
    }
    assert_eq!(world.epoch(), Epoch(1), "all have a key");
    for shard in SHARDS {
        let (told, _) = world.ledger.snapshot().prove(&DrawnSeats::key(shard));
        assert_eq!(told.as_deref(), Some(&[][..]), "nobody else is to come");
        let key = world
            .ledger
            .beacon()
            .unwrap()
            .with(|beacon| *beacon.key(shard).unwrap());
        assert_ne!(key.group_key, world.keys[shard.0 as usize].group);
    }
}

#[test]
fn under_the_first_rules_shards_turn_by_hand_alone() {
    let mut world = world_under(RulesNumber::FIRST);
    draw(&mut world);
    let state = world.ledger.snapshot();
    let (told, _) = state.prove(&DrawnSeats::key(SHARDS[0]));
    assert_eq!(told, None);
    let operation = succession(&mut world, SHARDS[0]);
    let (code, error) = (RejectCode::BadEncoding, None);
    assert_eq!(world.apply(&operation), Some(code));
    let mut admission = BeaconAdmission::new(world.ledger.beacon().unwrap());
    let refused = admission.admit(&operation.to_bytes());
    assert_eq!(refused, Err(BeaconRefusal::Rejected { code, error }));
}

#[test]
fn the_change_of_a_beacons_own_committee_takes_no_room_from_operations() {
    let mut world = world();
    let part = Duty::Deal(Deal {
        ceremony: CeremonyId([1; 32]),
        part: 0,
        bytes: vec![0; 9],
    });
    let mut payload = vec![part.to_bytes(); 40];
    payload.push(world.registration().to_bytes());
    assert_eq!(world.run(&payload)[40], None);
}

#[test]
fn a_pool_takes_what_the_next_height_would() {
    let mut world = world();
    let mut admission = BeaconAdmission::new(world.ledger.beacon().unwrap());
    let joins = world.registration().to_bytes();
    let id = admission.admit(&joins).unwrap();
    assert_eq!(admission.admit(&joins), Err(BeaconRefusal::AlreadyPending));
    let mut forged = joins.clone();
    *forged.last_mut().unwrap() ^= 1;
    let refused = admission.admit(&forged);
    std::assert_matches!(
        refused,
        Err(BeaconRefusal::Rejected {
            code: RejectCode::BadSignature,
            error: Some(_)
        })
    );
    let unserved = Operation::Retire { shard: SHARDS[0] }.to_bytes();
    let code = RejectCode::NotServed;
    let refused = admission.admit(&unserved);
    let error = Some(BeaconError::NotServed);
    assert_eq!(refused, Err(BeaconRefusal::Rejected { code, error }));

    assert_eq!(world.run(std::slice::from_ref(&joins)), [None]);
    admission.settle(world.last.as_ref().unwrap());
    assert!(!admission.is_pending(&id));
    let refused = admission.admit(&joins);
    std::assert_matches!(refused, Err(BeaconRefusal::Rejected { .. }));

    // Clients leave a place for the seed.
    assert_eq!(world.run(&[]), []);
    let seed = Operation::Seed(world.certify(world.ledger.head().clone()));
    let taken = (0..99).take_while(|_| admission.admit(&world.registration().to_bytes()).is_ok());
    assert_eq!(taken.count(), BeaconAdmission::PENDING_MAX - 1);
    assert!(admission.admit(&seed.to_bytes()).is_ok());
}

#[test]
fn neither_what_is_being_tried_nor_every_certificate_of_a_shard_fills_a_pool() {
    let world = world();
    let mut admission = BeaconAdmission::new(world.ledger.beacon().unwrap());
    let forged: Vec<[u8; 1]> = (0..=u8::MAX).map(|byte| [byte]).collect();
    let trials = forged.iter().map(|bytes| admission.trial(bytes).unwrap());
    let _under_way: Vec<_> = trials.collect();
    let mut admit = |shard, height| {
        let header = Header {
            chain: world.network().chain_of(shard),
            shard,
            height: Height(height),
            epoch_record: EpochRecordHash::ZERO,
            ..world.ledger.head().clone()
        };
        let anchor = Operation::Anchor(world.certify(header));
        admission.admit(&anchor.to_bytes()).map(drop)
    };
    for height in 1..=16 {
        assert_eq!(admit(SHARDS[0], height), Ok(()));
    }
    assert_eq!(admit(SHARDS[0], 31), Err(BeaconRefusal::Full));
    assert_eq!(admit(SHARDS[0], 32), Ok(()));
    assert_eq!(admit(SHARDS[1], 1), Ok(()));
}

#[test]
fn shards_hand_over_and_the_record_says_so() {
    let mut world = world();
    let first = world.ledger.head().epoch_record;
    let leaves = world.genesis.members[1].identity;
    let (joins, number) = (world.registration(), world.sequence() + 1);
    let Operation::Depart(mut leaving) = world.departure(leaves) else {
        unreachable!("it is a departure");
    };
    leaving.sequence = number;
    leaving.signature = world
        .operator
        .sign(DomainTag::Departure, &leaving.signed_bytes());
    let both = [joins.to_bytes(), Operation::Depart(leaving).to_bytes()];
    assert_eq!(world.run(&both), [None, None]);
    assert_eq!(world.run(&[]), []);
    let seed = Operation::Seed(world.certify(world.ledger.head().clone()));
    assert_eq!(world.apply(&seed), None);

    let nexts = SHARDS.map(|shard| world.next(shard));
    for next in &nexts {
        assert!(next.members.iter().all(|member| member.identity != leaves));
        let early = world.handed_over(next);
        assert_eq!(world.apply(&early), Some(RejectCode::OtherCommittee));
        let next = Operation::Next(Box::new(next.clone()));
        assert_eq!(world.apply(&next), None);
        assert_eq!(world.apply(&next), Some(RejectCode::HasSuccessor));
    }
    for next in &nexts {
        assert_eq!(world.ledger.head().epoch_record, first);
        let last = world.handed_over(next);
        assert_eq!(world.apply(&last), None);
    }
    let beacon = world.ledger.beacon().unwrap();
    let (phase, record) = beacon.with(|beacon| (beacon.phase(), beacon.record().clone()));
    assert_eq!((phase, record.epoch), (Phase::Resting, Epoch(1)));
    assert_eq!(world.ledger.head().epoch_record, record.hash());
    assert_ne!(record.hash(), first);
}
