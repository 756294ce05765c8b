//! Proofs of withdrawals, and the account of those that are missing.

use quorate_sync::{MissingWithdrawals, Withdrawal};
use quorate_types::{
    AccountId, AssetId, Decode, Encode, Hash32, Header, Height, MarketEvent, MerkleTree, Outcome,
    Receipt, TransactionId,
};

use crate::values::certificate;

/// Seven receipts, of which the second and the sixth are those of withdrawals.
fn receipts() -> Vec<Receipt> {
    let receipt = |place: u8| {
        let event = MarketEvent::Withdrawn {
            number: u64::from(place / 4),
            account: AccountId([1; 32]),
            asset: AssetId(0),
            amount: 5,
            destination: Hash32([2; 32]),
        };
        Receipt {
            transaction: TransactionId([place; 32]),
            outcome: Outcome::Market {
                deltas: Vec::new(),
                events: (place % 4 == 1).then_some(event).into_iter().collect(),
            },
        }
    };
    (0..7).map(receipt).collect()
}

#[test]
fn a_withdrawal_is_under_its_header_and_no_changed_one_is() {
    let (receipts, height) = (receipts(), Height(9));
    let header = Header {
        height,
        receipts_root: MerkleTree::of_values(&receipts).root(),
        ..certificate().header
    };
    let all = Withdrawal::among(height, &receipts);
    assert_eq!(
        all.iter().map(Withdrawal::number).collect::<Vec<_>>(),
        [0, 1]
    );
    assert_eq!(all[1].receipt(), &receipts[5]);
    for withdrawal in all {
        assert!(withdrawal.is_under(&header));
        let bytes = withdrawal.to_bytes();
        assert_eq!(Withdrawal::from_bytes(&bytes).as_ref(), Ok(&withdrawal));
        for place in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[place] ^= 0x80;
            let changed = Withdrawal::from_bytes(&changed);
            assert!(!changed.is_ok_and(|it| it.is_under(&header)), "{place}");
        }
    }
}

#[test]
fn another_receipt_is_no_withdrawal() {
    let receipts = receipts();
    let mut bytes = Height(9).to_bytes();
    receipts[0].encode(&mut bytes);
    let inclusion = MerkleTree::of_values(&receipts).proof(0).unwrap();
    inclusion.encode(&mut bytes);
    assert!(Withdrawal::from_bytes(&bytes).is_err());
}

#[test]
fn what_is_found_is_not_missing() {
    let mut missing = MissingWithdrawals::all(3..10);
    for number in [0, 3, 6, 6, 9, 10, u64::MAX] {
        missing.found(number);
    }
    assert_eq!(missing.count(), 4);
    let next = [0, 5, 6, 8, 9].map(|from| missing.next(from));
    assert_eq!(next, [Some(4..6), Some(5..6), Some(7..9), Some(8..9), None]);
    for number in [8, 4, 5, 7] {
        missing.found(number);
    }
    assert_eq!(missing, MissingWithdrawals::all(5..5));
}
