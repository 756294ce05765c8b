use quorate_crypto::ShareSecret;
use quorate_types::{
    BlockId, Certificate, CommitteeHash, Epoch, EpochOrigin, EpochRecord, EpochRecordHash, Hash32,
    Header, HeaderHash, Height, Round, ShardKey, ValidatorIndex,
};

use super::*;
use crate::failure::Kind;
use crate::trust::Trust;
use quorate_node::random;

const CHAIN: ChainId = ChainId([1; 32]);
const SHARD: ShardId = ShardId(1);

pub(crate) fn certificate(secret: &ShareSecret) -> Certificate {
    let header = Header {
        chain: CHAIN,
        shard: SHARD,
        epoch: Epoch(0),
        height: Height(7),
        previous: HeaderHash([0; 32]),
        leader_round: Round(9),
        leader_author: ValidatorIndex(1),
        leader: BlockId([2; 32]),
        timestamp_ms: 0,
        transactions_total: 5,
        blocks_root: Hash32::ZERO,
        receipts_root: Hash32::ZERO,
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash([0; 32]),
        epoch_record: EpochRecordHash::ZERO,
    };
    sign(header, secret)
}

fn sign(header: Header, secret: &ShareSecret) -> Certificate {
    let signature = secret.sign_share(&header.hash().signing_bytes());
    Certificate { header, signature }
}

/// A record that names the key of a secret, signed with another or the same one as by the beacon of the network [`CHAIN`].
fn word(secret: &ShareSecret, beacon: &ShareSecret) -> Vec<u8> {
    let key = ShardKey {
        shard: SHARD,
        epoch: Epoch(0),
        committee: CommitteeHash([0; 32]),
        group_key: secret.public_key(),
        quorum: 1,
        first: Height(1),
    };
    let record = EpochRecord {
        chain: CHAIN,
        epoch: Epoch(1),
        origin: EpochOrigin {
            height: Height(1),
            seed: Hash32::ZERO,
            previous: EpochRecordHash::ZERO,
        },
        shards: vec![key],
    };
    let naming = Header {
        chain: CHAIN.of_shard(ShardId::BEACON),
        shard: ShardId::BEACON,
        epoch_record: record.hash(),
        ..certificate(beacon).header
    };
    let word = EpochProof::new(&record, &sign(naming, beacon), SHARD);
    word.unwrap().to_bytes()
}

#[test]
fn whoever_has_a_key_takes_nobodys_word_for_another_one() {
    let [own, thief] = [(); 2].map(|()| ShareSecret::random(&mut random::generator()));
    let key = || ChainKey::one(TrustedKey::new(CHAIN, SHARD, Epoch(0), &own.public_key()).unwrap());
    let forged = certificate(&thief);
    let word = word(&thief, &thief);

    let bytes = forged.to_bytes();
    assert!(
        key()
            .verify_bytes(&certificate(&own).to_bytes(), &[])
            .is_ok()
    );
    assert!(key().verify_bytes(&bytes, &[]).is_err());
    assert_eq!(
        key().verify_bytes(&bytes, &word).err(),
        Some(LightError::NeedsBeacon)
    );
    // Unless nothing but the endpoint's word is known anyway.
    assert!(key().stated().verify_bytes(&bytes, &word).is_ok());
}

#[test]
fn what_a_shard_certifies_proves_nothing_of_its_beacon() {
    let [beacon, shard] = [(); 2].map(|()| ShareSecret::random(&mut random::generator()));
    let key = TrustedBeacon::new(CHAIN, &beacon.public_key()).unwrap();
    let trust = Trust::of_beacon(key, String::new()).unwrap();
    let header = Header {
        chain: CHAIN.of_shard(SHARD),
        ..certificate(&shard).header
    };
    let answer = quorate_rpc::types::v1::Certificate {
        canonical: sign(header, &shard).to_bytes().into(),
        vouched: word(&shard, &beacon).into(),
        ..Default::default()
    };
    trust.verify(Some(&answer)).unwrap();
    let refused = trust.verify_own(Some(&answer)).unwrap_err();
    assert_eq!(refused.kind(), Kind::Unverified);
}

#[test]
fn a_later_term_of_another_network_is_a_mix_up_and_a_forged_word_is_none() {
    let [beacon, other, shard] = [(); 3].map(|()| ShareSecret::random(&mut random::generator()));
    let header = Header {
        chain: CHAIN.of_shard(SHARD),
        ..certificate(&shard).header
    };
    let (signed, word) = (sign(header, &shard).to_bytes(), word(&shard, &beacon));
    let is_mix_up = |key: ChainKey| {
        let error = key.verify_bytes(&signed, &word).unwrap_err();
        matches!(error, LightError::WrongChain { .. })
    };
    let of_beacon = |network| {
        let key = TrustedBeacon::new(network, &other.public_key()).unwrap();
        Trust::of_beacon(key, String::new()).unwrap().key
    };
    let elsewhere = ChainId([9; 32]);
    let alone = TrustedKey::new(elsewhere, SHARD, Epoch(0), &other.public_key()).unwrap();
    assert!(is_mix_up(ChainKey::one(alone)));
    assert!(is_mix_up(of_beacon(elsewhere)));
    assert!(!is_mix_up(of_beacon(CHAIN)));
}
