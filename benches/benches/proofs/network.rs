//! A beacon, and a committee that certifies for each of the shards.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::ThresholdPublic;
use quorate_crypto::dealer::{Dealt, deal};
use quorate_types::{
    BlockId, Certificate, ChainId, CommitteeHash, Epoch, EpochOrigin, EpochProof, EpochRecord,
    EpochRecordHash, Hash32, Header, HeaderHash, Height, Round, ShardId, ShardKey, Signature,
    ValidatorIndex,
};

const QUORUM: u16 = 3;
pub(crate) const NETWORK: ChainId = ChainId([7; 32]);
pub(crate) const SHARD: ShardId = ShardId(11);
const SHARDS: u32 = 16;

pub(crate) struct Network {
    pub(crate) beacon: Dealt,
    pub(crate) shard: Dealt,
    record: EpochRecord,
    /// Of the beacon's chain, which names the record.
    named: Certificate,
}

impl Network {
    pub(crate) fn new() -> Self {
        let [beacon, shard] =
            [1, 2].map(|seed| deal(4, QUORUM, &mut ChaCha20Rng::seed_from_u64(seed)));
        let key = |number| ShardKey {
            shard: ShardId(number),
            epoch: Epoch(0),
            committee: CommitteeHash([5; 32]),
            group_key: shard.group,
            quorum: QUORUM,
            first: Height(1),
        };
        let record = EpochRecord {
            chain: NETWORK,
            epoch: Epoch(9),
            origin: EpochOrigin {
                height: Height(40),
                seed: Hash32([1; 32]),
                previous: EpochRecordHash([2; 32]),
            },
            shards: (1..=SHARDS).map(key).collect(),
        };
        let named = Header {
            epoch_record: record.hash(),
            ..header(ShardId::BEACON, 40)
        };
        Self {
            named: certify(&beacon, named),
            beacon,
            shard,
            record,
        }
    }

    /// The certificate of a header of the shard.
    pub(crate) fn certify(&self, header: Header) -> Certificate {
        certify(&self.shard, header)
    }

    /// The shard's key from the beacon's.
    pub(crate) fn key(&self) -> EpochProof {
        EpochProof::new(&self.record, &self.named, SHARD).expect("a shard")
    }
}

pub(crate) fn header(shard: ShardId, height: u64) -> Header {
    Header {
        chain: NETWORK.of_shard(shard),
        shard,
        epoch: Epoch(0),
        height: Height(height),
        previous: HeaderHash([1; 32]),
        leader_round: Round(height),
        leader_author: ValidatorIndex(0),
        leader: BlockId([2; 32]),
        timestamp_ms: height,
        transactions_total: height,
        blocks_root: Hash32([3; 32]),
        receipts_root: Hash32([4; 32]),
        outbox_root: Hash32([5; 32]),
        state_root: Hash32([6; 32]),
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash::ZERO,
        epoch_record: EpochRecordHash::ZERO,
    }
}

fn certify(dealt: &Dealt, header: Header) -> Certificate {
    let signature = sign(dealt, &header.hash().signing_bytes());
    Certificate { header, signature }
}

fn sign(dealt: &Dealt, message: &[u8]) -> Signature {
    let shares = &dealt.shares_public;
    let keys = ThresholdPublic::parse(&dealt.group, shares, QUORUM.into()).expect("dealt keys");
    let share = |index: u16| {
        let secret = &dealt.secrets[usize::from(index)];
        (ValidatorIndex(index), secret.sign_share(message))
    };
    let shares: Vec<_> = (0..QUORUM).map(share).collect();
    keys.combine(message, &shares)
        .expect("good shares")
        .signature
}
