//! One turn with real keys and signatures, from the freeze to a light client that pins the beacon's key.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_beacon::{
    Beacon, BeaconError, CryptoVerifier, Departure, Effect, Founding, Operation, Parameters, Phase,
    Registration,
};
use quorate_crypto::dealer::{Dealt, deal};
use quorate_crypto::pvss::EncryptionSecret;
use quorate_crypto::{IdentitySecret, ThresholdPublic};
use quorate_light::TrustedBeacon;
use quorate_types::*;

const NETWORK: ChainId = ChainId([0xc4; 32]);
const SHARD: ShardId = ShardId(1);

fn sign(dealt: &Dealt, message: &[u8]) -> Signature {
    let public = ThresholdPublic::parse(&dealt.group, &dealt.shares_public, 3).unwrap();
    let shares: Vec<_> = (0..3)
        .map(|index: u16| {
            let secret = &dealt.secrets[usize::from(index)];
            (ValidatorIndex(index), secret.sign_share(message))
        })
        .collect();
    public.combine(message, &shares).unwrap().signature
}

/// Members with the shares of one key, in the order given.
fn seats(dealt: &Dealt, members: &[IdentityKey]) -> Vec<Member> {
    let seats = members.iter().zip(&dealt.shares_public);
    let seats = seats.map(|(identity, share_key)| Member {
        identity: *identity,
        share_key: *share_key,
    });
    seats.collect()
}

fn committee(epoch: u64, dealt: &Dealt, members: &[IdentityKey]) -> Committee {
    let chain = NETWORK.of_shard(SHARD);
    let members = seats(dealt, members);
    Committee::new(chain, SHARD, Epoch(epoch), None, dealt.group, members).unwrap()
}

fn certify(
    dealt: &Dealt,
    shard: ShardId,
    height: u64,
    change: &dyn Fn(&mut Header),
) -> Certificate {
    let mut header = Header {
        chain: NETWORK.of_shard(shard),
        shard,
        epoch: Epoch(0),
        height: Height(height),
        previous: HeaderHash([0x22; 32]),
        leader_round: Round(height),
        leader_author: ValidatorIndex(0),
        leader: BlockId([0; 32]),
        timestamp_ms: height,
        transactions_total: 0,
        blocks_root: Hash32::ZERO,
        receipts_root: Hash32::ZERO,
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash::ZERO,
        epoch_record: EpochRecordHash::ZERO,
    };
    change(&mut header);
    Certificate {
        signature: sign(dealt, &header.hash().signing_bytes()),
        header,
    }
}

struct World {
    rng: ChaCha20Rng,
    operator: IdentitySecret,
    members: Vec<IdentityKey>,
    beacon_keys: Dealt,
    shard_keys: Dealt,
    beacon: Beacon,
}

fn world() -> World {
    let mut rng = ChaCha20Rng::seed_from_u64(1);
    let operator = IdentitySecret::generate(&mut rng);
    let mut validators: Vec<_> = (0..4)
        .map(|_| FirstValidator {
            operator: operator.public(),
            identity: IdentitySecret::generate(&mut rng).public(),
            encryption_key: EncryptionSecret::generate(&mut rng).public(),
        })
        .collect();
    validators.sort_by_key(|validator| validator.identity);
    let members: Vec<_> = validators.iter().map(|it| it.identity).collect();
    let (beacon_keys, shard_keys) = (deal(4, 3, &mut rng), deal(4, 3, &mut rng));
    let founding = Founding {
        parameters: Parameters {
            network: NETWORK,
            beacon_key: beacon_keys.group,
            shards: 1,
            rules: BeaconRules {
                placement: Placement::Everyone,
                quorum_per_mille: 0,
                epoch_length: 2,
                turn_length: 20,
                stall_epochs: 2,
                operators: vec![operator.public()],
                validators_per_operator: 8,
            },
        },
        validators,
        seed: Hash32([7; 32]),
        committees: vec![committee(0, &shard_keys, &members)],
    };
    World {
        rng,
        operator,
        members,
        beacon: Beacon::new(founding, &CryptoVerifier).unwrap(),
        beacon_keys,
        shard_keys,
    }
}

#[test]
fn keys_are_registered_by_who_holds_them() {
    let World {
        mut rng,
        operator,
        members,
        mut beacon,
        ..
    } = world();
    let fifth = IdentitySecret::generate(&mut rng);
    let encryption = EncryptionSecret::generate(&mut rng);
    let mut registration = Registration {
        network: NETWORK,
        operator: operator.public(),
        epoch: Epoch(0),
        sequence: 0,
        identity: fifth.public(),
        encryption_key: encryption.public(),
        // Of another identity.
        proof: encryption.prove(&members[0].0, &mut rng),
        consent: IdentitySignature([0; 64]),
        signature: IdentitySignature([0; 64]),
    };
    let seal = |registration: &mut Registration| {
        let message = registration.signed_bytes();
        registration.consent = fifth.sign(DomainTag::RegistrationConsent, &message);
        registration.signature = operator.sign(DomainTag::Registration, &message);
    };
    seal(&mut registration);
    let operation = Operation::Register(registration.clone());
    let refused = beacon.apply(Height(0), &operation);
    assert_eq!(refused, Err(BeaconError::EncryptionKeyProof));
    registration.proof = encryption.prove(&fifth.public().0, &mut rng);
    seal(&mut registration);
    let operation = Operation::Register(registration);
    let _ = beacon.apply(Height(0), &operation).unwrap();
    let mut departure = Departure {
        network: NETWORK,
        operator: operator.public(),
        epoch: Epoch(0),
        sequence: 1,
        identity: fifth.public(),
        signature: IdentitySignature([0; 64]),
    };
    departure.signature = operator.sign(DomainTag::Departure, &departure.signed_bytes());
    let operation = Operation::Depart(departure);
    let _ = beacon.apply(Height(0), &operation).unwrap();
    assert!(!beacon.is_registered(&fifth.public()));
}

#[test]
fn a_turn_with_real_keys_ends_in_a_proof_for_a_light_client() {
    let World {
        mut members,
        mut beacon,
        beacon_keys,
        shard_keys,
        ..
    } = world();
    let frozen = beacon.advance(Height(2)).unwrap();
    std::assert_matches!(frozen.effects[..], [Effect::AwaitSeed { .. }]);
    let _ = beacon.advance(Height(3)).unwrap();
    let height = Height(3);
    let seed = |keys| Operation::Seed(Box::new(certify(keys, ShardId::BEACON, 2, &|_| {})));
    let refused = beacon.apply(height, &seed(&shard_keys));
    assert_eq!(refused, Err(BeaconError::BeaconSignature));
    let _ = beacon.apply(height, &seed(&beacon_keys)).unwrap();

    // The same people with each other's shares: another committee under the same key.
    members.rotate_left(1);
    let next = committee(1, &shard_keys, &members);
    let word = |seats: Vec<Member>| {
        let mut word = NextCommittee {
            rules: RulesNumber::FIRST,
            chain: NETWORK.of_shard(SHARD),
            shard: SHARD,
            epoch: Epoch(1),
            quorum: 3,
            members: seats,
            signature: Signature([0; 48]),
        };
        word.signature = sign(&shard_keys, &word.signing_bytes());
        Operation::Next(Box::new(word))
    };
    // Share keys in another order lie on no polynomial of this degree.
    let mut swapped = seats(&shard_keys, &members);
    swapped.swap(0, 1);
    let (first, second) = (swapped[0].identity, swapped[1].identity);
    (swapped[0].identity, swapped[1].identity) = (second, first);
    let refused = beacon.apply(height, &word(swapped));
    assert_eq!(refused, Err(BeaconError::Keys { shard: SHARD }));
    let word = word(seats(&shard_keys, &members));
    let _ = beacon.apply(height, &word).unwrap();
    assert_eq!(beacon.successor(SHARD), Some(&next));

    let start = TermStart {
        height: Height(9),
        round: Round(9),
    };
    let named = next.starting(start).hash();
    let last = certify(&shard_keys, SHARD, 9, &|header| {
        header.next_committee = named
    });
    let operation = Operation::Anchor(Box::new(last));
    let _ = beacon.apply(height, &operation).unwrap();
    assert_eq!(beacon.phase(), Phase::Resting);

    let light = TrustedBeacon::new(NETWORK, &beacon_keys.group).unwrap();
    let record = beacon.record();
    assert_eq!(record.epoch, Epoch(1));
    let newest = certify(&beacon_keys, ShardId::BEACON, 3, &|header| {
        header.epoch_record = record.hash();
    });
    let named = BeaconCertificate::new(&newest).to_bytes();
    assert!(light.verify_record(&record.to_bytes(), &named).is_ok());
    let proof = EpochProof::new(record, &newest, SHARD).unwrap();
    let bundle = |certificate: &Certificate| {
        let claim = Claim::finality(&certificate.header);
        let bundle = ProofBundle::under_beacon(proof.clone(), certificate, claim);
        light.verify_bundle(&bundle.to_bytes())
    };
    let of_epoch =
        |keys, epoch, height| certify(keys, SHARD, height, &|header| header.epoch = Epoch(epoch));
    assert!(bundle(&of_epoch(&shard_keys, 1, 10)).is_ok());
    assert!(bundle(&of_epoch(&beacon_keys, 1, 10)).is_err());
    assert!(bundle(&of_epoch(&shard_keys, 1, 9)).is_err());
}
