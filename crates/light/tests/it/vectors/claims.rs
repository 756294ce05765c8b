//! Every kind of claim, with something in each of its fields.

use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, AssetInfo, BalanceDelta, Bucket, BudgetKey, Claim,
    CodecError, ContentField, Decode, Delta, Encode, EntryKey, FeedId, Hash32, Header, IdentityKey,
    InstrumentId, MarketEvent, MerkleTree, Outcome, Reader, Receipt, RejectCode, Round, SparseLeaf,
    StateKey, StateProof, TransactionId, state_root_of,
};

use crate::network::shard_header;

/// As deep as a small state is: files stay short.
fn siblings() -> Vec<Hash32> {
    (1..=5).map(|depth| Hash32([depth; 32])).collect()
}

/// Each with its name and the header under which it holds.
pub(super) fn every_claim(height: u64) -> Vec<(&'static str, Header, Claim)> {
    let plain = shard_header(height);
    let mut claims = vec![("finality", plain.clone(), Claim::finality(&plain))];
    let mut add = |name, (header, claim)| claims.push((name, header, claim));
    add("an account", account(&plain, false));
    add("an account with holds", account(&plain, true));
    add(
        "no account, where nothing stands",
        no_account(&plain, false),
    );
    add(
        "no account, where another one stands",
        no_account(&plain, true),
    );
    add("an asset", asset(&plain));
    let applied = Outcome::Applied {
        deltas: vec![
            delta(1, -1_000_003),
            delta(2, i128::from(u64::MAX) * 1_000_000_007),
        ],
    };
    add("the receipt of a payment", receipt(&plain, applied));
    let code = RejectCode::InsufficientFree;
    add(
        "the receipt of a refusal",
        receipt(&plain, Outcome::Rejected { code }),
    );
    add("the receipt of an operation", receipt(&plain, market()));
    let budget = EntryKey::Budget(BudgetKey {
        account: AccountId([1; 32]),
        venue: AccountId([2; 32]),
        feed: FeedId(3),
    });
    add("an entry of a market", entry(&plain, budget));
    add("an account in blocks", account_in_blocks(&plain));
    claims
}

fn under(plain: &Header, key: &StateKey, value: &[u8]) -> Header {
    let place = key.hash();
    let leaf = SparseLeaf::new(place, value);
    Header {
        state_root: state_root_of(&place, Some(&leaf), &siblings()).unwrap(),
        ..plain.clone()
    }
}

fn account(plain: &Header, has_holds: bool) -> (Header, Claim) {
    let mut account = Account::new(IdentityKey([3; 32]), 70_000);
    account.lanes.extend([(0, 2), (300, u64::MAX)]);
    account
        .free
        .extend([(AssetId(1), 7), (AssetId(5), u128::MAX)]);
    if has_holds {
        account.held.insert(AssetId(1), 12);
        account.lock_version = 3;
    }
    proved(plain, account)
}

/// With a second block of lanes, and an asset of which all is held.
fn account_in_blocks(plain: &Header) -> (Header, Claim) {
    let mut account = Account::new(IdentityKey([3; 32]), 70_000);
    account.layout = AccountLayout::Blocks;
    account.lanes = (0..8).map(|lane| (300 * lane, u64::MAX)).collect();
    account
        .free
        .extend([(AssetId(1), 7), (AssetId(5), u128::MAX)]);
    account
        .held
        .extend([(AssetId(1), 12), (AssetId(u32::MAX), 9)]);
    account.lock_version = 3;
    proved(plain, account)
}

fn proved(plain: &Header, account: Account) -> (Header, Claim) {
    let header = under(plain, &StateKey::Account(account.id()), &account.to_bytes());
    let claim = Claim::Account {
        account,
        siblings: siblings(),
        state: header.prove(ContentField::State),
    };
    (header, claim)
}

fn no_account(plain: &Header, has_neighbour: bool) -> (Header, Claim) {
    let id = AccountId([9; 32]);
    let place = StateKey::Account(id).hash();
    let mut neighbour = place;
    neighbour.0[31] ^= 1;
    let leaf = has_neighbour.then_some(SparseLeaf {
        key_hash: neighbour,
        value_hash: Hash32([8; 32]),
    });
    let proof = StateProof {
        leaf,
        siblings: siblings(),
    };
    let header = Header {
        state_root: proof.absent_root(&place).unwrap(),
        ..plain.clone()
    };
    let state = header.prove(ContentField::State);
    (header, Claim::NoAccount { id, proof, state })
}

fn asset(plain: &Header) -> (Header, Claim) {
    let id = AssetId(5);
    let asset = AssetInfo {
        decimals: 6,
        supply: 1 << 100,
        fees: 1_000,
    };
    let header = under(plain, &StateKey::Asset(id), &asset.to_bytes());
    let claim = Claim::Asset {
        id,
        asset,
        siblings: siblings(),
        state: header.prove(ContentField::State),
    };
    (header, claim)
}

/// A key of each kind that the decoder knows, so that a new kind changes the vectors.
pub(super) fn every_entry_key() -> impl Iterator<Item = (u8, EntryKey)> {
    (0..=u8::MAX).filter_map(|kind| {
        let mut bytes = [1; 256];
        bytes[0] = kind;
        match EntryKey::decode(&mut Reader::new(&bytes)) {
            Err(CodecError::Variant {
                value: "entry key", ..
            }) => None,
            key => Some((kind, key.unwrap())),
        }
    })
}

pub(super) fn entry(plain: &Header, key: EntryKey) -> (Header, Claim) {
    let value = b"what quorate-settlement decodes".to_vec();
    let header = under(plain, &StateKey::Market(key), &value);
    let claim = Claim::Entry {
        key,
        value,
        siblings: siblings(),
        state: header.prove(ContentField::State),
    };
    (header, claim)
}

/// Number 6 of 11.
fn receipt(plain: &Header, outcome: Outcome) -> (Header, Claim) {
    let receipts = (0..11).map(|number| Receipt {
        transaction: TransactionId([number; 32]),
        outcome: outcome.clone(),
    });
    let receipts: Vec<Receipt> = receipts.collect();
    let tree = MerkleTree::new(receipts.iter().map(Encode::to_bytes));
    let header = Header {
        receipts_root: tree.root(),
        ..plain.clone()
    };
    let claim = Claim::Receipt {
        receipt: receipts[6].clone(),
        path: tree.proof(6).unwrap().to_path().unwrap(),
        receipts: header.prove(ContentField::Receipts),
    };
    (header, claim)
}

fn delta(account: u8, change: i128) -> Delta {
    Delta {
        account: AccountId([account; 32]),
        asset: AssetId(5),
        change,
    }
}

/// With every event that there is.
fn market() -> Outcome {
    let (account, instrument, feed) = (AccountId([1; 32]), InstrumentId(8), FeedId(2));
    let changed = |bucket, change| BalanceDelta {
        account,
        asset: AssetId(5),
        bucket,
        change,
    };
    Outcome::Market {
        deltas: vec![changed(Bucket::Free, -9), changed(Bucket::Collateral, 9)],
        events: vec![
            MarketEvent::Priced { feed, round: 4 },
            MarketEvent::Halted { feed, round: 5 },
            MarketEvent::Withdrawn {
                number: 6,
                account,
                asset: AssetId(5),
                amount: 1 << 90,
                destination: Hash32([7; 32]),
            },
            MarketEvent::Filled {
                order: Hash32([6; 32]),
                lots: 10,
                price: -250_000_000,
            },
            MarketEvent::Called {
                account,
                deadline: Round(99),
            },
            MarketEvent::Cured { account },
            MarketEvent::Liquidated {
                account,
                penalty: 11,
            },
            MarketEvent::Absorbed {
                account,
                insurance: 12,
                shared: 13,
                left: 14,
            },
            MarketEvent::PaidOut {
                account,
                instrument,
                payoff: -15,
            },
            MarketEvent::Purged { instrument },
            MarketEvent::Decided {
                cross: Hash32([5; 32]),
                is_applied: true,
            },
            MarketEvent::Refused {
                order: Hash32([4; 32]),
                lots: 16,
                code: RejectCode::PriceBand,
            },
        ],
    }
}
