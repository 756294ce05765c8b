//! Where a beacon draws the committees, each makes a key of its own, and the beacon's record ends the term.

use quorate_crypto::dealer::Dealt;
use quorate_ledger::duties::epochs;
use quorate_types::{
    Certificate, Consent, EpochOrigin, EpochProof, EpochRecord, EpochRecordHash, Hash32, Header,
    Height, Network, NetworkShard, NextCommittee, ShardId, ShardKey, TermStart,
};

use super::*;

/// A shard of a network, and the key of the beacon there.
fn drawn(seed: u64) -> (World, Dealt) {
    let beacon = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(seed + 1));
    let world = World::of(seed, |genesis| {
        genesis.shard = ShardId(1);
        let mut other = genesis.clone();
        other.shard = ShardId(2);
        other.group_key = beacon.group;
        let mut network = Network::bind(&[genesis.clone(), other]).unwrap();
        network.beacon = Some(NetworkShard {
            group_key: beacon.group,
            supplies: Vec::new(),
            ..network.shards[0].clone()
        });
        genesis.network = Some(network);
    });
    (world, beacon)
}

fn certify(beacon: &Dealt, header: Header) -> Certificate {
    let keys = ThresholdPublic::parse(&beacon.group, &beacon.shares_public, 3).unwrap();
    let message = header.hash().signing_bytes();
    let share = |index: u16| {
        let secret = &beacon.secrets[usize::from(index)];
        (ValidatorIndex(index), secret.sign_share(&message))
    };
    let signature = keys.combine(&message, &[share(0), share(1), share(2)]);
    let signature = signature.unwrap().signature;
    Certificate { header, signature }
}

/// The beacon's word that a committee speaks for the shard.
fn record(world: &World, beacon: &Dealt, epoch: u64, committee: &Committee) -> Duty {
    let network = world.genesis.network.as_ref().unwrap();
    let key = |committee: &Committee| ShardKey {
        shard: committee.shard(),
        epoch: committee.epoch(),
        committee: committee.hash(),
        group_key: *committee.group_key(),
        quorum: committee.quorum(),
        first: Height(1),
    };
    let other = ShardKey {
        shard: ShardId(2),
        ..key(committee)
    };
    let record = EpochRecord {
        chain: network.id(),
        epoch: Epoch(epoch),
        origin: EpochOrigin {
            height: Height(epoch),
            seed: Hash32::ZERO,
            previous: EpochRecordHash::ZERO,
        },
        shards: vec![key(committee), other],
    };
    let header = Header {
        chain: network.chain_of(ShardId::BEACON),
        shard: ShardId::BEACON,
        epoch_record: record.hash(),
        ..world.ledger.head().clone()
    };
    let proof = EpochProof::new(&record, &certify(beacon, header), ShardId(1));
    Duty::Record(Box::new(proof.unwrap()))
}

/// Members do what they owe until the next committee has its key.
fn prepare(world: &mut World, members: &[u16]) -> Committee {
    for _ in 0..300 {
        assert!(world.run_once(members).is_none(), "nobody has named it yet");
        if let (Some(next), _) = world.state().prove(&StateKey::SUCCESSOR) {
            return Committee::from_bytes(&next).unwrap();
        }
    }
    panic!("there is no key");
}

#[test]
fn each_committee_has_a_key_of_its_own_from_the_record_on_that_names_it() {
    let (mut world, beacon) = drawn(31);
    let mut keys = vec![*world.sitting.group_key()];
    for epoch in 1..4 {
        // The outsider takes a seat, each time another one's.
        let (joins, leaves) = (world.outsider(), world.member(epoch % 4));
        let mut seats = world.seats();
        let place = seats.iter().position(|seat| *seat == leaves).unwrap();
        seats[place] = joins;
        let stay: Vec<u16> = (0..4)
            .filter(|index| world.member(*index) != leaves)
            .collect();
        for index in &stay {
            let word = world.names(world.member(*index), &seats);
            assert_eq!(world.order(*index, &[Duty::Seats(word)]), [None]);
        }
        let enrol = Duty::Enrol(world.enrol(joins));
        assert_eq!(world.order(stay[0], &[enrol]), [None]);
        let next = prepare(&mut world, &stay);
        assert!(!keys.contains(next.group_key()), "a key is made anew");
        keys.push(*next.group_key());

        // It waits for its record: other ones change nothing, and neither does anybody's consent.
        let number = u64::from(epoch) * 10;
        let sitting = world.sitting.clone().starting(TermStart::default());
        let old = record(&world, &beacon, number, &sitting);
        assert_eq!(world.order(stay[0], &[old]), [None]);
        for _ in 0..5 {
            assert!(world.run_once(&stay).is_none());
        }
        let last = Height(u64::MAX);
        let name = NextCommittee {
            rules: RulesNumber::NEWEST,
            chain: next.chain(),
            shard: next.shard(),
            epoch: next.epoch(),
            quorum: next.quorum(),
            members: next.members().to_vec(),
            signature: Signature([0; 48]),
        };
        let consent = Consent { next: name, last }.to_bytes();
        let refused = world.execute(&[(stay[0], vec![consent])]);
        assert_eq!(codes(&refused), [Some(RejectCode::NotServed)]);

        let word = record(&world, &beacon, number + 1, &next).to_bytes();
        let ends = world.execute(&[(stay[1], vec![word])]);
        let begins = ends.next_committee.clone().unwrap();
        assert_eq!(begins.start().height, ends.header.height);
        assert_eq!(begins.clone().starting(TermStart::default()), next);
        assert_eq!(ends.header.next_committee, begins.hash());
        // Whoever joins has what vouches for the key, and gets its share from the dealings.
        let vouched = epochs::vouched(&world.state(), next.epoch()).unwrap();
        assert_eq!(vouched.key.key.group_key, *next.group_key());
        assert_eq!(world.state().prove(&StateKey::SUCCESSOR).0, None);
        world.seat(begins);
        world.find_shares();
        world.assert_signs();
    }
}

#[test]
fn a_member_that_is_to_leave_enrols_late_and_can_stay() {
    let (mut world, _) = drawn(76);
    let (sitting, joins) = (world.seats(), world.outsider());
    world.all_name(&[&sitting[..3], &[joins]].concat());
    let enrol = Duty::Enrol(world.enrol(joins));
    assert_eq!(world.order(0, &[enrol]), [None]);
    assert!(world.run_once(&[0, 1, 2]).is_none());
    let begun = world.ceremony().unwrap().id;

    // Member 2 falls silent, and member 3 comes: the ceremony stays what it is, and cannot end.
    for _ in 0..10 {
        assert!(world.run_once(&[0, 1, 3]).is_none());
    }
    let progress = quorate_ledger::duties::progress(&world.state()).unwrap();
    assert_eq!(progress.ceremony.unwrap().id, begun);
    let mut enrolled = progress.enrolled.0.iter();
    assert!(enrolled.any(|it| it.seat.identity == sitting[3]));
    assert!(world.owes(3).is_empty(), "it enrols once");

    world.all_name(&sitting);
    let next = prepare(&mut world, &[0, 1, 2, 3]);
    assert!(next.index_of(&sitting[3]).is_some());
}

#[test]
fn a_committee_that_has_its_key_is_not_replaced() {
    let (mut world, beacon) = drawn(77);
    let seats = world.seats();
    world.all_name(&seats);
    let next = prepare(&mut world, &[0, 1, 2, 3]);
    // All think better of it.
    for index in 0..4 {
        let word = world.names(world.member(index), &[]);
        assert_eq!(world.order(index, &[Duty::Seats(word)]), [None]);
    }
    let stands = world.state().prove(&StateKey::SUCCESSOR).0;
    assert_eq!(stands, Some(next.to_bytes()));
    let word = record(&world, &beacon, 1, &next).to_bytes();
    let ends = world.execute(&[(0, vec![word])]);
    assert_eq!(ends.next_committee.unwrap().group_key(), next.group_key());
}

/// The first of two committees that the beacon alone has named is lost before it has ordered a record.
#[test]
fn a_late_record_is_taken_once_for_a_key_that_the_state_lacks() {
    let (mut world, beacon) = drawn(78);
    let first = world.sitting.clone();
    let [lost, sitting, later] = [1, 2, 3].map(|epoch| {
        let key = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(epoch)).group;
        let (chain, shard, members) = (first.chain(), first.shard(), first.members().to_vec());
        Committee::new(chain, shard, Epoch(epoch), None, key, members).unwrap()
    });
    world.ledger.refound(sitting.clone());
    world.sitting = sitting.clone();
    let thief = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(9));
    let late = Some(RejectCode::OtherEpoch);
    for (by, number, committee, code) in [
        (&beacon, 20, &sitting, None),
        (&thief, 10, &lost, Some(RejectCode::BadSignature)),
        (&beacon, 10, &lost, None),
        (&beacon, 11, &lost, late),
        (&beacon, 5, &first, late),
        (&beacon, 12, &later, late),
    ] {
        let record = record(&world, by, number, committee);
        assert_eq!(world.order(0, &[record]), [code], "record {number}");
    }
    let state = world.state();
    assert_eq!(epochs::vouched(&state, Epoch(1)).unwrap().epoch, Epoch(10));
    assert_eq!(epochs::newest(&state).unwrap().epoch, Epoch(20));
}
