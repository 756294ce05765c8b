//! A contract that asks `QuorateLight`, and reads what it says.

use quorate_contracts::committee::{Committee, above, siblings};
use quorate_contracts::{Chain, Fork, U256, Value, light};
use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, BalanceDelta, Bucket, Claim, Delta, Encode,
    EthereumAddress, IdentityKey, MerklePath, Outcome, Receipt, RejectCode, TransactionId,
};

const SELLER: AccountId = AccountId([0x3e; 32]);
const ATOMS: i128 = 1 << 70;

fn receipt(outcome: Outcome) -> Claim {
    Claim::Receipt {
        receipt: Receipt {
            transaction: TransactionId([7; 32]),
            outcome,
        },
        path: MerklePath {
            sides: 1,
            siblings: siblings(2),
        },
        receipts: above(),
    }
}

fn paid(account: AccountId, asset: u32, change: i128) -> Claim {
    let delta = |account, asset, change| Delta {
        account,
        asset: AssetId(asset),
        change,
    };
    let buyer = delta(AccountId([0xbb; 32]), asset, -change);
    receipt(Outcome::Applied {
        deltas: vec![delta(account, asset, change), buyer],
    })
}

#[test]
fn ether_goes_to_whoever_proves_the_payment() {
    let committee = Committee::new(1);
    let mut chain = Chain::new(Fork::Prague);
    chain.fund(chain.sender, U256::from(5_000));
    // Between the heights 8000 and 9000.
    chain.set_time(1_700_000_008);
    let light = chain
        .deploy("QuorateLight", &[light::pin(&committee.pin())])
        .unwrap();
    let buyer = EthereumAddress([0xb0; 20]);
    let id = hex::decode(committee.pin()["chain"].as_str().unwrap()).unwrap();
    let terms = [
        light.into(),
        U256::from_be_slice(&id).into(),
        U256::from_be_slice(&SELLER.0).into(),
        Value::from(2),
        U256::from(ATOMS).into(),
        buyer.into(),
    ];
    let escrow = chain
        .deploy_with("Escrow", U256::from(5_000), &terms)
        .unwrap();
    let mut release = |height, claim| {
        let file = committee.prove(height, claim);
        chain
            .call(escrow, "release", &light::arguments(&file))
            .map(|_| ())
    };
    for (what, claim) in [
        ("too little", paid(SELLER, 2, ATOMS - 1)),
        ("another asset", paid(SELLER, 1, ATOMS)),
        ("another account", paid(AccountId([0x3f; 32]), 2, ATOMS)),
        ("a debit", paid(SELLER, 2, -ATOMS)),
        (
            "a refusal",
            receipt(Outcome::Rejected {
                code: RejectCode::Expired,
            }),
        ),
    ] {
        assert!(release(9_000, claim).is_err(), "{what}");
    }
    let early = release(7_000, paid(SELLER, 2, ATOMS));
    assert!(early.is_err(), "before there was anything to pay for");
    release(9_000, paid(SELLER, 2, ATOMS)).unwrap();
    assert_eq!(chain.balance(buyer), U256::from(5_000));
}

#[test]
fn balances_are_read_from_accounts() {
    let mut account = Account::new(IdentityKey([3; 32]), 1);
    account.lanes.extend([(0, 1), (9, u64::MAX)]);
    account
        .free
        .extend([(AssetId(1), u128::MAX), (AssetId(258), 77)]);
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain.deploy("ValuesTest", &[]).unwrap();
    let mut free =
        |bytes: &[u8], asset: u64| chain.call(contract, "free", &[bytes.into(), asset.into()]);
    for layout in [AccountLayout::Lists, AccountLayout::Blocks] {
        account.layout = layout;
        let bytes = account.to_bytes();
        // 9 is a lane.
        for (asset, atoms) in [(1, u128::MAX), (2, 0), (258, 77), (9, 0), (0xffff_0009, 0)] {
            assert_eq!(
                free(&bytes, asset).unwrap().word(0),
                U256::from(atoms),
                "asset {asset}, {layout:?}"
            );
        }
        assert!(free(&bytes[..50], 1).is_err(), "half an account");
    }
}

#[test]
fn changes_are_read_from_receipts_of_a_market() {
    let delta = |account, asset, bucket, change| BalanceDelta {
        account,
        asset: AssetId(asset),
        bucket,
        change,
    };
    let deltas = vec![
        delta(AccountId([0x11; 32]), 2, Bucket::Free, -ATOMS),
        delta(SELLER, 1, Bucket::Free, 9),
        delta(SELLER, 1, Bucket::Collateral, -9),
        delta(SELLER, 2, Bucket::Free, ATOMS),
        delta(SELLER, 3, Bucket::Free, -5),
    ];
    let receipt = Receipt {
        transaction: TransactionId([7; 32]),
        outcome: Outcome::Market {
            deltas,
            events: Vec::new(),
        },
    };
    let bytes = receipt.to_bytes();
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain.deploy("ValuesTest", &[]).unwrap();
    // Collateral that becomes free is no payment.
    for (asset, atoms) in [
        (1, U256::ZERO),
        (2, U256::from(ATOMS)),
        (3, U256::from(5).wrapping_neg()),
        (4, U256::ZERO),
    ] {
        let seller = U256::from_be_slice(&SELLER.0);
        let arguments = [bytes[..].into(), seller.into(), Value::from(asset)];
        let change = chain.call(contract, "change", &arguments).unwrap();
        assert_eq!(change.word(0), atoms, "asset {asset}");
    }
}
