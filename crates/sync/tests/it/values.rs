//! The largest of everything that who joins is given, and begins with. The crate `node` takes this file in by its path.

use quorate_consensus::Checkpoint;
use quorate_ledger::StateChunk;
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::limits::{
    COMMIT_BLOCKS_MAX, COMMITTEE_MAX, GC_DEPTH_MAX, MERKLE_PATH_MAX, SHARDS_MAX, STATE_PATH_MAX,
};
use quorate_types::{
    AccountId, AssetId, BalanceDelta, BeaconCertificate, BlockId, BlockRef, Bucket, Certificate,
    ChainId, Committee, CommitteeHash, ContentPath, Decode, Encode, Epoch, EpochProof,
    EpochRecordHash, Hash32, Header, HeaderHash, Height, IdentityKey, MarketEvent, Member,
    MerkleProof, Outcome, Peaks, Receipt, Round, ShardId, ShardKey, ShardKeyProof, Signature,
    StateKey, ThresholdKey, TransactionId, ValidatorIndex,
};

/// What a server puts into one chunk, in bytes.
const CHUNK_BYTES: usize = 1024 * 1024;

fn header() -> Header {
    Header {
        chain: ChainId([255; 32]),
        shard: ShardId(u32::MAX),
        epoch: Epoch(u64::MAX),
        // There is room for the one above.
        height: Height(u64::MAX - 1),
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
    }
}

/// Twins of the largest committee in all rounds that are kept.
fn blocks() -> Vec<BlockRef> {
    let slots = (0..COMMITTEE_MAX).map(ValidatorIndex);
    let twins = slots.flat_map(|author| {
        [0, 255].map(|id| BlockRef {
            round: Round(0),
            author,
            id: BlockId([id; 32]),
        })
    });
    let twins: Vec<_> = twins.collect();
    let mut blocks = twins.repeat(GC_DEPTH_MAX as usize);
    for (round, blocks) in (0..).zip(blocks.chunks_mut(twins.len())) {
        for block in blocks {
            block.round = Round(round);
        }
    }
    blocks
}

fn committee() -> Committee {
    let member = |number: u16| {
        let mut identity = IdentityKey([255; 32]);
        identity.0[..2].copy_from_slice(&number.to_be_bytes());
        Member {
            identity,
            share_key: ThresholdKey([255; 96]),
        }
    };
    let (chain, shard) = (ChainId([255; 32]), ShardId(u32::MAX));
    let members = (0..COMMITTEE_MAX).map(member).collect();
    let key = ThresholdKey([255; 96]);
    Committee::new(chain, shard, Epoch(u64::MAX), None, key, members).unwrap()
}

/// Entries of one size, as many as a server puts into a chunk.
pub(crate) fn chunk(value_bytes: usize) -> StateChunk {
    let key = StateKey::Account(AccountId([255; 32]));
    let entry = (key, vec![255; value_bytes]);
    let entry_bytes = key.to_bytes().len() + 4 + value_bytes;
    StateChunk {
        entries: vec![entry; CHUNK_BYTES / entry_bytes],
        siblings: vec![Hash32([255; 32]); STATE_PATH_MAX as usize],
    }
}

pub(crate) fn certificate() -> Certificate {
    Certificate {
        header: header(),
        signature: Signature([255; 48]),
    }
}

pub(crate) fn commit() -> CommitRecord {
    let blocks = blocks();
    assert_eq!(blocks.len(), COMMIT_BLOCKS_MAX as usize);
    CommitRecord {
        header: header(),
        blocks,
    }
}

pub(crate) fn checkpoint() -> Checkpoint {
    Checkpoint {
        height: header().height,
        slot_round: Round(u64::MAX),
        leader_round: Round(GC_DEPTH_MAX.into()),
        gc_round: Round(0),
        output: blocks().into_iter().collect(),
    }
}

pub(crate) fn point() -> Point {
    // A list of as many entries as can be counted has a peak for each bit.
    let history = [u64::MAX.to_bytes(), vec![255; 64 * 32]].concat();
    Point {
        certificate: certificate(),
        history: Peaks::from_bytes(&history).unwrap(),
    }
}

pub(crate) fn term() -> Term {
    Term {
        committee: committee(),
        certificate: certificate(),
        vouched: Some(vouched()),
        vouched_before: Some(vouched()),
    }
}

/// The beacon's word for a key, in a network of as many shards as there can be.
pub(crate) fn vouched() -> EpochProof {
    let hash = Hash32([255; 32]);
    EpochProof {
        beacon: BeaconCertificate {
            epoch: Epoch(u64::MAX),
            height: Height(u64::MAX),
            timestamp_ms: u64::MAX,
            record: ContentPath([hash; 3]),
            signature: Signature([255; 48]),
        },
        epoch: Epoch(u64::MAX),
        origin: hash,
        key: ShardKeyProof {
            shards: SHARDS_MAX,
            key: ShardKey {
                shard: ShardId(1),
                epoch: Epoch(u64::MAX),
                committee: CommitteeHash(hash.0),
                group_key: ThresholdKey([255; 96]),
                quorum: COMMITTEE_MAX,
                first: Height(u64::MAX),
            },
            path: vec![hash; 8],
        },
    }
}

/// In the deepest tree. A withdrawal changes one balance, and nothing else happens with it.
pub(crate) fn withdrawal() -> Withdrawal {
    let (account, asset) = (AccountId([255; 32]), AssetId(0));
    let delta = BalanceDelta {
        account,
        asset,
        bucket: Bucket::Free,
        change: i128::MIN,
    };
    let event = MarketEvent::Withdrawn {
        number: u64::MAX,
        account,
        asset,
        amount: u128::MAX,
        destination: Hash32([255; 32]),
    };
    let receipt = Receipt {
        transaction: TransactionId([255; 32]),
        outcome: Outcome::Market {
            deltas: vec![delta],
            events: vec![event],
        },
    };
    let inclusion = MerkleProof {
        index: 0,
        size: u64::MAX,
        path: vec![Hash32([255; 32]); MERKLE_PATH_MAX as usize],
    };
    let mut bytes = Height(u64::MAX).to_bytes();
    receipt.encode(&mut bytes);
    inclusion.encode(&mut bytes);
    Withdrawal::from_bytes(&bytes).unwrap()
}
