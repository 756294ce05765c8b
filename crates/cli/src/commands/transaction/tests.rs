use quorate_crypto::ShareSecret;
use quorate_types::{
    BlockId, Certificate, ChainId, CommitteeHash, EpochRecordHash, Header, HeaderHash, Height,
    MerkleTree, Receipt, ValidatorIndex,
};

use super::*;

/// Wallets compare the height with the one that a beacon has anchored.
#[test]
fn only_a_certificate_proves_a_height_or_a_rejection() {
    let receipt = Receipt {
        transaction: TransactionId([1; 32]),
        outcome: Outcome::Applied { deltas: Vec::new() },
    };
    let receipts = MerkleTree::of_values(std::slice::from_ref(&receipt));
    let (chain, shard, epoch) = (ChainId([2; 32]), ShardId(0), Epoch(0));
    let header = Header {
        chain,
        shard,
        epoch,
        height: Height(90),
        previous: HeaderHash([0; 32]),
        leader_round: Round(90),
        leader_author: ValidatorIndex(0),
        leader: BlockId([0; 32]),
        timestamp_ms: 0,
        transactions_total: 1,
        blocks_root: Hash32::ZERO,
        receipts_root: receipts.root(),
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash([0; 32]),
        epoch_record: EpochRecordHash::ZERO,
    };
    let key = ShareSecret::from_bytes(&[5; 32]).unwrap();
    let signature = key.sign_share(&header.hash().signing_bytes());
    let outcome = TransactionOutcome {
        height: 7,
        receipt: Some((&receipt).into()),
        inclusion: Some((&receipts.proofs(&[0])[0]).into()),
        header: None,
        certificate: Some((&Certificate { header, signature }).into()),
    };
    let trust = Trust::new(chain, shard, epoch, key.public_key(), String::new()).unwrap();
    let mut shown = Shown::new(&receipt.transaction, &trust);
    let judged = judge(&mut shown, &outcome, &receipt.transaction, &trust);
    assert_eq!((judged.unwrap(), shown.height), (None, Some(90)));
    let proved = shown.rejected(&receipt.transaction, RejectCode::InsufficientFree);
    assert!(proved.to_string().contains("is certified"), "{proved}");
    let warns = |failure: &Failure| failure.to_string().contains("do not pay anew");
    let early = shown.rejected(&receipt.transaction, RejectCode::BadSequence);
    assert!(!warns(&proved) && warns(&early), "{proved}\n{early}");

    // Anybody can say that something was rejected.
    let bare = TransactionOutcome {
        certificate: None,
        ..outcome
    };
    let mut shown = Shown::new(&receipt.transaction, &trust);
    judge(&mut shown, &bare, &receipt.transaction, &trust).unwrap();
    let said = shown.rejected(&receipt.transaction, RejectCode::InsufficientFree);
    assert!(
        said.to_string().contains("not certified") && warns(&said),
        "{said}"
    );
    assert_eq!(said.json().unwrap()["error"]["verified"], false);
}
