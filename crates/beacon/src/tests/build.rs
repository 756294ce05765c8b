//! Values for tests: networks, committees, operations.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::{
    BeaconRules, BlockId, Certificate, ChainId, Committee, CommitteeHash, DomainTag, Encode,
    EncryptionKey, Epoch, EpochRecordHash, FirstValidator, Hash32, Header, HeaderHash, Height,
    IdentityKey, IdentitySignature, LastUsed, Member, NextCommittee, Placement, Round, RulesNumber,
    ShardId, Signature, SignedHead, SparseLeaf, StateKey, StateProof, TermStart, ThresholdKey,
    ValidatorIndex, leaf_hash,
};

use super::fake::{Fake, group_key, prove, share_key, sign, threshold_sign};
use crate::assignment::Assignment;
use crate::engine::{Answer, Beacon, Departure, Founding, Operation, Parameters, Registration};
use crate::registry::Registry;

/// The network's id.
pub(super) const NETWORK: ChainId = ChainId([0xc4; 32]);
pub(super) const SHARDS: u32 = 3;
/// Operator i runs validators 2i and 2i + 1 at first, and may run one more.
pub(super) const VALIDATORS: u32 = 12;

pub(super) fn beacon_key() -> ThresholdKey {
    group_key(u64::MAX)
}

pub(super) fn operator(number: u32) -> IdentityKey {
    let mut key = IdentityKey([0x0f; 32]);
    key.0[..4].copy_from_slice(&number.to_be_bytes());
    key
}

pub(super) fn identity(number: u32) -> IdentityKey {
    let mut key = IdentityKey([0x1d; 32]);
    key.0[..4].copy_from_slice(&number.to_be_bytes());
    key
}

pub(super) fn encryption_key(number: u32, generation: u32) -> EncryptionKey {
    let mut key = EncryptionKey([0xec; 48]);
    key.0[..4].copy_from_slice(&number.to_be_bytes());
    key.0[4..8].copy_from_slice(&generation.to_be_bytes());
    key
}

pub(super) fn chain_of(shard: ShardId) -> ChainId {
    ChainId::of_shard(&NETWORK, shard)
}

/// What a member signs at a round; `body` stands for all else in its block.
pub(super) fn head(committee: &Committee, author: u16, round: u64, body: u8) -> SignedHead {
    let (author, round) = (ValidatorIndex(author), Round(round));
    let member = committee.member(author).unwrap();
    let coin = committee.coin_message(round);
    let unsigned = SignedHead {
        chain: committee.chain(),
        shard: committee.shard(),
        epoch: committee.epoch(),
        author,
        round,
        coin_share: threshold_sign(&member.share_key, &coin),
        body: Hash32([body; 32]),
        signature: IdentitySignature([0; 64]),
    };
    sign_head(committee, unsigned)
}

/// Has its author sign a head, whatever is in it.
pub(super) fn sign_head(committee: &Committee, head: SignedHead) -> SignedHead {
    let member = committee.member(head.author).unwrap();
    let signature = sign(&member.identity, DomainTag::BlockSignature, &head.digest());
    SignedHead { signature, ..head }
}

/// Where a shard stands among the others.
pub(super) fn place(shard: ShardId) -> usize {
    usize::try_from(shard.0 - 1).unwrap()
}

pub(super) fn parameters(placement: Placement) -> Parameters {
    Parameters {
        network: NETWORK,
        beacon_key: beacon_key(),
        shards: SHARDS,
        rules: BeaconRules {
            placement,
            quorum_per_mille: 0,
            epoch_length: 3,
            turn_length: 12,
            stall_epochs: 2,
            operators: (0..VALIDATORS / 2).map(operator).collect(),
            validators_per_operator: 4,
        },
    }
}

pub(super) fn founding(placement: Placement) -> Founding {
    founding_of(placement, VALIDATORS)
}

pub(super) fn founding_of(placement: Placement, validators: u32) -> Founding {
    let mut parameters = parameters(placement);
    parameters.rules.operators = (0..validators.div_ceil(2)).map(operator).collect();
    let first = |number| FirstValidator {
        operator: operator(number / 2),
        identity: identity(number),
        encryption_key: encryption_key(number, 0),
    };
    let seed = Hash32([0x5e; 32]);
    let registry = Registry::new((0..validators).map(identity).collect()).unwrap();
    let assignment = Assignment::first(placement, SHARDS, &registry, &seed).unwrap();
    let committees = (1..=SHARDS)
        .map(ShardId)
        .map(|shard| {
            let members: Vec<_> = assignment.members(shard).copied().collect();
            committee(shard, Epoch(0), group_key(u64::from(shard.0)), &members)
        })
        .collect();
    Founding {
        parameters,
        validators: (0..validators).map(first).collect(),
        seed,
        committees,
    }
}

pub(super) fn start(placement: Placement) -> Beacon {
    Beacon::new(founding(placement), &Fake).unwrap()
}

pub(super) fn committee(
    shard: ShardId,
    epoch: Epoch,
    key: ThresholdKey,
    members: &[IdentityKey],
) -> Committee {
    let members = (0..)
        .zip(members)
        .map(|(index, identity)| Member {
            identity: *identity,
            share_key: share_key(&key, index),
        })
        .collect();
    Committee::new(chain_of(shard), shard, epoch, None, key, members).unwrap()
}

pub(super) fn with_quorum(of: &Committee, quorum: u16) -> Committee {
    let (key, members) = (*of.group_key(), of.members().to_vec());
    Committee::new(
        of.chain(),
        of.shard(),
        of.epoch(),
        Some(quorum),
        key,
        members,
    )
    .unwrap()
}

pub(super) fn register(
    operator: IdentityKey,
    sequence: u64,
    identity: IdentityKey,
    encryption_key: EncryptionKey,
) -> Registration {
    let mut registration = Registration {
        network: NETWORK,
        operator,
        epoch: Epoch(0),
        sequence,
        identity,
        encryption_key,
        proof: prove(&encryption_key, &identity.0),
        consent: IdentitySignature([0; 64]),
        signature: IdentitySignature([0; 64]),
    };
    sign_registration(&mut registration);
    registration
}

pub(super) fn sign_registration(registration: &mut Registration) {
    let message = registration.signed_bytes();
    let tag = DomainTag::RegistrationConsent;
    registration.consent = sign(&registration.identity, tag, &message);
    registration.signature = sign(&registration.operator, DomainTag::Registration, &message);
}

pub(super) fn depart(operator: IdentityKey, sequence: u64, identity: IdentityKey) -> Departure {
    let mut departure = Departure {
        network: NETWORK,
        operator,
        epoch: Epoch(0),
        sequence,
        identity,
        signature: IdentitySignature([0; 64]),
    };
    let message = departure.signed_bytes();
    departure.signature = sign(&operator, DomainTag::Departure, &message);
    departure
}

/// The same word of an operator in another epoch of the beacon.
pub(super) fn in_epoch(epoch: Epoch, operation: Operation) -> Operation {
    match operation {
        Operation::Register(mut registration) => {
            registration.epoch = epoch;
            sign_registration(&mut registration);
            Operation::Register(registration)
        }
        Operation::Depart(mut departure) => {
            departure.epoch = epoch;
            let (message, tag) = (departure.signed_bytes(), DomainTag::Departure);
            departure.signature = sign(&departure.operator, tag, &message);
            Operation::Depart(departure)
        }
        other => other,
    }
}

/// The beacon's own certificate of a height.
pub(super) fn seed_of(height: u64) -> Operation {
    let header = header(ShardId::BEACON, Epoch(0), height, CommitteeHash::ZERO, 0);
    Operation::Seed(Box::new(certify(&beacon_key(), header)))
}

/// The word of a committee that has its shares.
pub(super) fn next_of(committee: &Committee) -> Operation {
    let mut next = NextCommittee {
        rules: RulesNumber::FIRST,
        chain: committee.chain(),
        shard: committee.shard(),
        epoch: committee.epoch(),
        quorum: committee.quorum(),
        members: committee.members().to_vec(),
        signature: Signature([0; 48]),
    };
    next.signature = threshold_sign(committee.group_key(), &next.signing_bytes());
    Operation::Next(Box::new(next))
}

pub(super) fn anchor(certificate: Certificate) -> Operation {
    Operation::Anchor(Box::new(certificate))
}

pub(super) fn certificate(
    committee: &Committee,
    height: u64,
    next: CommitteeHash,
    salt: u8,
) -> Certificate {
    let header = header(committee.shard(), committee.epoch(), height, next, salt);
    certify(committee.group_key(), header)
}

/// A certificate of a shard that has heard of a record.
pub(super) fn naming(committee: &Committee, height: u64, record: EpochRecordHash) -> Certificate {
    let (shard, epoch) = (committee.shard(), committee.epoch());
    let header = Header {
        epoch_record: record,
        ..header(shard, epoch, height, CommitteeHash::ZERO, 0)
    };
    certify(committee.group_key(), header)
}

/// What a shard says of one that has stopped.
pub(super) fn answer(
    committee: &Committee,
    height: u64,
    stopped: ShardId,
    used: LastUsed,
) -> Answer {
    let leaf = SparseLeaf::new(LastUsed::key(stopped).hash(), &used.to_bytes());
    let (shard, epoch) = (committee.shard(), committee.epoch());
    let header = Header {
        state_root: leaf_hash(&leaf),
        ..header(shard, epoch, height, CommitteeHash::ZERO, 0)
    };
    Answer {
        certificate: certify(committee.group_key(), header),
        stopped,
        used,
        proof: StateProof {
            leaf: Some(leaf),
            siblings: Vec::new(),
        },
    }
}

/// The last certificate of a term, which names the next committee as it begins above it.
pub(super) fn last_of(committee: &Committee, height: u64, next: &Committee) -> Certificate {
    certificate(committee, height, began(next, height).hash(), 0)
}

/// A committee whose term begins above a height, whose leader has the round of that number.
pub(super) fn began(committee: &Committee, height: u64) -> Committee {
    committee.clone().starting(TermStart {
        height: Height(height),
        round: Round(height),
    })
}

/// A certified state that has nothing but who sits next.
pub(super) fn certified_state(
    committee: &Committee,
    height: u64,
    next: &Committee,
) -> (Certificate, StateProof) {
    certified_with(committee, height, next, EpochRecordHash::ZERO)
}

/// The same of a shard that has heard of a record.
pub(super) fn certified_with(
    committee: &Committee,
    height: u64,
    next: &Committee,
    record: EpochRecordHash,
) -> (Certificate, StateProof) {
    let leaf = SparseLeaf::new(StateKey::SUCCESSOR.hash(), &next.to_bytes());
    let proof = StateProof {
        leaf: Some(leaf),
        siblings: Vec::new(),
    };
    let (shard, epoch) = (committee.shard(), committee.epoch());
    let header = Header {
        state_root: leaf_hash(&leaf),
        epoch_record: record,
        ..header(shard, epoch, height, CommitteeHash::ZERO, 0)
    };
    (certify(committee.group_key(), header), proof)
}

fn certify(key: &ThresholdKey, header: Header) -> Certificate {
    let message = header.hash().signing_bytes();
    Certificate {
        signature: threshold_sign(key, &message),
        header,
    }
}

fn header(shard: ShardId, epoch: Epoch, height: u64, next: CommitteeHash, salt: u8) -> Header {
    Header {
        chain: chain_of(shard),
        shard,
        epoch,
        height: Height(height),
        previous: HeaderHash([0x22; 32]),
        leader_round: Round(height),
        leader_author: ValidatorIndex(0),
        leader: BlockId([salt; 32]),
        timestamp_ms: height,
        transactions_total: 0,
        blocks_root: Hash32::ZERO,
        receipts_root: Hash32::ZERO,
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: next,
        epoch_record: EpochRecordHash::ZERO,
    }
}
