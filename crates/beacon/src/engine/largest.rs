//! What one side makes, the other reads: the largest of everything that a beacon stores or is sent.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;
use core::iter::repeat;

use quorate_types::limits::{COMMITTEE_MAX, PAYLOAD_BYTES_MAX, TRANSACTION_BYTES_MAX};
use quorate_types::{
    BeaconRules, Block, BlockBuilder, BlockFormat, BlockId, BlockRef, CeremonyId, Certificate,
    ChainId, Committee, CommitteeHash, Decode, EncryptionKey, Epoch, EpochOrigin, EpochRecord,
    EpochRecordHash, Hash32, Header, HeaderHash, Height, IdentityKey, IdentitySignature, KeyProof,
    LastUsed, Member, NextCommittee, Placement, Round, RulesNumber, ShardId, ShardKey, Signature,
    SignedHead, SparseLeaf, StateProof, TermStart, ThresholdKey, TranscriptHash, ValidatorIndex,
    encode_map,
};

use super::effect::Seat;
use super::operation::{
    Answer, Departure, FreezeAck, KeyProposal, MemberReady, Operation, Registration, Seated,
    Succession,
};
use super::parameters::Parameters;
use super::report::Report;
use super::seats::DrawnSeats;
use super::state::{
    Anchor, Drawn, Ended, Frozen, Last, Shard, State, Stopped, Successor, Term, Turn,
};
use super::validators::Validators;
use super::walk::Walk;
use crate::assignment::Assignment;
use crate::{SHARDS_MAX, VALIDATORS_MAX};

const NETWORK: ChainId = ChainId([255; 32]);
const GROUP: ThresholdKey = ThresholdKey([255; 96]);
const SIGNATURE: Signature = Signature([255; 48]);
const KEY: EncryptionKey = EncryptionKey([255; 48]);
const LAST: Height = Height(u64::MAX);
const TRANSCRIPT: TranscriptHash = TranscriptHash([255; 32]);

fn identity(number: u32) -> IdentityKey {
    let mut key = IdentityKey([255; 32]);
    key.0[..4].copy_from_slice(&number.to_be_bytes());
    key
}

fn members() -> Vec<Member> {
    let member = |number| Member {
        identity: identity(number),
        share_key: GROUP,
    };
    (0..NextCommittee::MEMBERS_MAX.into()).map(member).collect()
}

fn committee() -> Committee {
    let (shard, epoch) = (ShardId(SHARDS_MAX), Epoch(u64::MAX));
    Committee::new(NETWORK, shard, epoch, None, GROUP, members()).unwrap()
}

fn certificate() -> Certificate {
    Certificate {
        header: Header {
            chain: NETWORK,
            shard: ShardId(SHARDS_MAX),
            epoch: Epoch(u64::MAX),
            height: LAST,
            previous: HeaderHash([255; 32]),
            leader_round: Round(u64::MAX),
            leader_author: ValidatorIndex(u16::MAX),
            leader: BlockId([255; 32]),
            timestamp_ms: u64::MAX,
            transactions_total: u64::MAX,
            blocks_root: Hash32([255; 32]),
            receipts_root: Hash32([255; 32]),
            outbox_root: Hash32([255; 32]),
            state_root: Hash32([255; 32]),
            history_root: Hash32([255; 32]),
            next_committee: CommitteeHash([255; 32]),
            epoch_record: EpochRecordHash([255; 32]),
        },
        signature: SIGNATURE,
    }
}

/// What a beacon's chain takes in transactions.
fn ordered() -> Vec<Operation> {
    let (operator, identity) = (identity(0), identity(1));
    let (epoch, sequence) = (Epoch(u64::MAX), u64::MAX);
    let signature = IdentitySignature([255; 64]);
    let committee = committee();
    let certificate = Box::new(certificate());
    vec![
        Operation::Register(Registration {
            network: NETWORK,
            operator,
            epoch,
            sequence,
            identity,
            encryption_key: KEY,
            proof: KeyProof([255; 80]),
            consent: signature,
            signature,
        }),
        Operation::Depart(Departure {
            network: NETWORK,
            operator,
            epoch,
            sequence,
            identity,
            signature,
        }),
        Operation::Seed(certificate.clone()),
        Operation::Next(Box::new(NextCommittee {
            rules: RulesNumber(u16::MAX),
            chain: NETWORK,
            shard: committee.shard(),
            epoch,
            quorum: committee.quorum(),
            members: members(),
            signature: SIGNATURE,
        })),
        Operation::Anchor(certificate.clone()),
        Operation::Succession(Box::new(Succession {
            certificate: (*certificate).clone(),
            group_key: GROUP,
            members: vec![
                Seated {
                    place: u8::MAX,
                    share_key: GROUP,
                };
                NextCommittee::MEMBERS_MAX.into()
            ],
            // Longer paths take more hashes than anybody can try.
            proof: StateProof {
                leaf: Some(SparseLeaf::new(Hash32([255; 32]), &[])),
                siblings: vec![Hash32([255; 32]); 96],
            },
        })),
        Operation::Answer(Box::new(Answer {
            certificate: (*certificate).clone(),
            stopped: ShardId(SHARDS_MAX),
            used: LastUsed {
                epoch: Epoch(u64::MAX),
                height: LAST,
            },
            proof: StateProof {
                leaf: Some(SparseLeaf::new(Hash32([255; 32]), &[])),
                siblings: vec![Hash32([255; 32]); 256],
            },
        })),
        Operation::Report(Report::TwoHeads {
            first: Box::new(head()),
            second: Box::new(head()),
        }),
        Operation::Report(Report::BadShareInHead {
            head: Box::new(head()),
        }),
        Operation::Fraud {
            first: certificate.clone(),
            second: certificate,
        },
    ]
}

/// What has no room in a transaction, or comes out of channels.
fn others() -> Vec<Operation> {
    let (epoch, signature) = (Epoch(u64::MAX), IdentitySignature([255; 64]));
    let committee = committee();
    let (shard, member) = (committee.shard(), identity(0));
    let twin = Box::new(block());
    vec![
        Operation::Report(Report::Equivocation {
            first: twin.clone(),
            second: twin,
        }),
        Operation::Propose(KeyProposal {
            committee,
            ceremony: CeremonyId([255; 32]),
            transcript: TRANSCRIPT,
            certificate: SIGNATURE,
            proposer: member,
            signature,
        }),
        Operation::Ready(MemberReady {
            shard,
            epoch,
            transcript: TRANSCRIPT,
            member,
            share: SIGNATURE,
            signature,
        }),
        Operation::FreezeAck(FreezeAck {
            from: shard,
            shard,
            epoch,
            consumed: Some(certificate()),
        }),
    ]
}

fn head() -> SignedHead {
    SignedHead {
        chain: NETWORK,
        shard: ShardId(SHARDS_MAX),
        epoch: Epoch(u64::MAX),
        author: ValidatorIndex(COMMITTEE_MAX - 1),
        round: Round(u64::MAX),
        coin_share: SIGNATURE,
        body: Hash32([255; 32]),
        signature: IdentitySignature([255; 64]),
    }
}

/// A block with as much payload as it may have.
fn block() -> Block {
    let parent = BlockRef {
        round: Round(u64::MAX - 1),
        author: ValidatorIndex(0),
        id: BlockId([255; 32]),
    };
    let transaction = vec![255; TRANSACTION_BYTES_MAX.try_into().unwrap()];
    let payload = (0..PAYLOAD_BYTES_MAX / TRANSACTION_BYTES_MAX).map(|_| transaction.as_slice());
    let builder = BlockBuilder::with_format(
        BlockFormat::Whole,
        &NETWORK,
        ShardId(SHARDS_MAX),
        Epoch(u64::MAX),
        ValidatorIndex(0),
        Round(u64::MAX),
        u64::MAX,
        &vec![parent; COMMITTEE_MAX.into()],
        &SIGNATURE,
        payload,
    );
    builder.finish(&IdentitySignature([255; 64])).unwrap()
}

fn rules() -> BeaconRules {
    BeaconRules {
        placement: Placement::Drawn {
            seats: NextCommittee::MEMBERS_MAX.into(),
        },
        quorum_per_mille: 1_000,
        epoch_length: u64::MAX,
        turn_length: u64::MAX,
        stall_epochs: u64::MAX,
        operators: (0..VALIDATORS_MAX).map(identity).collect(),
        validators_per_operator: 1,
    }
}

/// A shard that went over, has a next committee, and stopped, as all others have heard.
fn shard() -> Shard {
    let committee = committee();
    let term = Term {
        key: ShardKey {
            shard: committee.shard(),
            epoch: committee.epoch(),
            committee: committee.hash(),
            group_key: GROUP,
            quorum: committee.quorum(),
            first: LAST,
        },
        committee: committee.clone(),
    };
    let last = Last {
        start: TermStart {
            height: LAST,
            round: Round(u64::MAX),
        },
        epoch: Epoch(u64::MAX),
        shown: Epoch(u64::MAX),
    };
    Shard {
        ended: Some(Ended {
            term: term.clone(),
            last: LAST,
            header: Some(HeaderHash([255; 32])),
            forked: true,
        }),
        term,
        drawn: Epoch(u64::MAX),
        anchor: Anchor {
            height: LAST,
            hash: Some(HeaderHash([255; 32])),
            epoch: Epoch(u64::MAX),
        },
        successor: Some(Successor {
            committee,
            drawn: Epoch(u64::MAX),
        }),
        stopped: Some(Stopped {
            since: Epoch(u64::MAX),
            last: Some(last),
            answers: (1..=SHARDS_MAX).map(|peer| (ShardId(peer), LAST)).collect(),
            is_back: true,
            told: Some(drawn_seats(ShardId(u32::MAX))),
        }),
        forked: true,
        hears: true,
        shortfall: super::Shortfall::of(7, 10),
    }
}

/// As many as there may be registered, and as many ejected, each with an operator of its own.
fn validators() -> Validators {
    let everybody = || (0..VALIDATORS_MAX).map(identity);
    // An entry is an operator and a key, as a seat is an identity and a key.
    let entry = |operator| Seat {
        identity: operator,
        encryption_key: KEY,
    };
    let mut bytes = Vec::new();
    let sequences: BTreeMap<_, _> = everybody().zip(repeat(u64::MAX)).collect();
    encode_map(&sequences, &mut bytes);
    let entries: BTreeMap<_, _> = everybody().zip(everybody().map(entry)).collect();
    encode_map(&entries, &mut bytes);
    let ejected: BTreeMap<_, _> = everybody().zip(everybody()).collect();
    encode_map(&ejected, &mut bytes);
    Validators::from_bytes(&bytes).unwrap()
}

fn drawn_seats(shard: ShardId) -> DrawnSeats {
    DrawnSeats {
        shard,
        epoch: Epoch(u64::MAX),
        drawn: Epoch(u64::MAX),
        until: LAST,
        quorum_per_mille: 1_000,
        is_vacant: true,
        shortfall: super::Shortfall::of(7, 10),
        members: members().iter().map(|member| member.identity).collect(),
        departed: members().iter().map(|member| member.identity).collect(),
    }
}

/// The fullest network, with its registry frozen.
fn state() -> State {
    let parameters = Parameters {
        network: NETWORK,
        beacon_key: GROUP,
        shards: SHARDS_MAX,
        rules: rules(),
    };
    let seats: BTreeMap<_, _> = (0..VALIDATORS_MAX).map(identity).zip(repeat(KEY)).collect();
    let committee: BTreeSet<_> = members().iter().map(|member| member.identity).collect();
    let committees = vec![committee; SHARDS_MAX.try_into().unwrap()];
    let shard = shard();
    State {
        assignment: Assignment::restore(parameters.rules.placement, committees).unwrap(),
        parameters,
        height: LAST,
        validators: validators(),
        record: EpochRecord {
            chain: NETWORK,
            epoch: Epoch(u64::MAX),
            origin: EpochOrigin {
                height: LAST,
                seed: Hash32([255; 32]),
                previous: EpochRecordHash([255; 32]),
            },
            shards: (1..=SHARDS_MAX)
                .map(|number| ShardKey {
                    shard: ShardId(number),
                    ..shard.term.key
                })
                .collect(),
        },
        turn: Turn::Frozen(Frozen { at: LAST, seats }),
        shards: vec![shard; SHARDS_MAX.try_into().unwrap()],
        seats: (1..=SHARDS_MAX)
            .map(|shard| (ShardId(shard), drawn_seats(ShardId(shard))))
            .collect(),
    }
}

#[test]
fn the_largest_of_everything_is_read() {
    let mut walk = Walk::default();
    for operation in ordered() {
        let bytes = walk.read(&operation);
        assert!(
            bytes <= TRANSACTION_BYTES_MAX.try_into().unwrap(),
            "{bytes}"
        );
    }
    for operation in others() {
        walk.read(&operation);
    }
    walk.read(&state());

    walk.read(&Turn::Drawn(Drawn {
        at: LAST,
        seed: Hash32([255; 32]),
    }));
    let parts = [
        "Anchor",
        "Answer",
        "Departure",
        "Drawn",
        "DrawnSeats",
        "Ended",
        "Entry",
        "FreezeAck",
        "KeyProposal",
        "Last",
        "MemberReady",
        "Parameters",
        "Registration",
        "Report",
        "Seat",
        "Seated",
        "Shard",
        "Shortfall",
        "Stopped",
        "Succession",
        "Successor",
        "Term",
        "Validators",
    ];
    walk.finish(&[env!("CARGO_MANIFEST_DIR")], &parts);
}
