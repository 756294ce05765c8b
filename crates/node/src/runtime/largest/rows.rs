//! The tables.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::path::Path;

use bytes::Bytes;
use quorate_ledger::KeyRange;
use quorate_ledger::duties::record::piece;
use quorate_store::tables::{Batch, Table, Tables, TablesOptions};
use quorate_store::wal::Position;
use quorate_sync::CommitRecord;
use quorate_types::limits::{
    ASSETS_MAX, FIRST_DELTAS_MAX, GC_DEPTH_MAX, MARKET_CHANGES_MAX, PAYLOAD_TRANSACTIONS_MAX,
    STATE_VALUE_BYTES_MAX, TRANSACTION_BYTES_MAX,
};
use quorate_types::{
    AccountId, AssetId, BalanceDelta, BlockId, BlockRef, Bucket, Delta, Encode, Epoch, Hash32,
    Header, MarketEvent, Outcome, Receipt, RejectCode, Round, StateKey, TransactionId,
    ValidatorIndex,
};

use super::super::archive::stored::{RECEIPTS, STATE, decode_receipts, encode_receipts};
use super::super::archive::{Archive, JoinedAt, withdrawals};
use super::super::sync::Parts;
use super::super::{database, term, waiting};
use super::values;

/// Tables, and keys of single rows, whose values have one length or are lists of such.
const OF_ONE_LENGTH: [&str; 16] = [
    "below",
    "blocks",
    "dropped",
    "entered",
    "log_created",
    "outcome_buckets",
    "outcomes",
    "own_blocks",
    "pruned",
    "randomness",
    "receipts",
    "recent_certificates",
    "round",
    "segment",
    "store",
    "withdrawals_whole",
];

/// All commits that may matter at once, one of them as large as can be.
fn tail() -> Vec<CommitRecord> {
    let largest = values::commit();
    let block = BlockRef {
        round: Round(u64::MAX),
        author: ValidatorIndex(u16::MAX),
        id: BlockId([255; 32]),
    };
    let usual = CommitRecord {
        header: largest.header.clone(),
        blocks: vec![block],
    };
    let mut tail = vec![largest];
    tail.resize(GC_DEPTH_MAX as usize, usual);
    tail
}

/// What the operations with the most effects leave behind, and a block of junk.
fn receipts() -> Vec<Receipt> {
    let (account, asset) = (AccountId([255; 32]), AssetId(ASSETS_MAX - 1));
    let delta = Delta {
        account,
        asset,
        change: i128::MIN,
    };
    let balance = BalanceDelta {
        account,
        asset,
        bucket: Bucket::Collateral,
        change: i128::MIN,
    };
    let event = MarketEvent::Withdrawn {
        number: u64::MAX,
        account,
        asset,
        amount: u128::MAX,
        destination: Hash32([255; 32]),
    };
    let receipt = |outcome| Receipt {
        transaction: TransactionId([255; 32]),
        outcome,
    };
    let mut receipts = vec![
        receipt(Outcome::Applied {
            deltas: vec![delta; FIRST_DELTAS_MAX as usize],
        }),
        receipt(Outcome::Market {
            deltas: vec![balance; MARKET_CHANGES_MAX as usize],
            events: vec![event; MARKET_CHANGES_MAX as usize],
        }),
    ];
    let code = RejectCode::BadSequence;
    let junk = receipt(Outcome::Rejected { code });
    receipts.resize(PAYLOAD_TRANSACTIONS_MAX as usize, junk);
    receipts
}

#[test]
fn the_largest_row_of_every_table_is_read_back() {
    let folder = tempfile::tempdir().unwrap();
    let options = TablesOptions::new([0; 32]);
    let tables = Tables::open(folder.path().join("tables"), &options).unwrap();

    let (receipts, mut batch) = (receipts(), Batch::new());
    batch.put(RECEIPTS, [0; 8], encode_receipts(&receipts));
    let transaction = Bytes::from(vec![255; TRANSACTION_BYTES_MAX as usize]);
    waiting::put(&tables, &mut batch, [transaction.clone()]).unwrap();
    let withdrawal = values::withdrawal();
    withdrawals::put(&mut batch, std::slice::from_ref(&withdrawal));
    let present = values::term();
    term::record(&mut batch, &present);
    let word = present.vouched.clone().unwrap();
    let words = vec![word.clone(); database::WORDS_BYTES_MAX as usize / word.to_bytes().len()];
    database::put_imported_words(&mut batch, words.clone());
    let far = Epoch(u64::from(u32::MAX / 2));
    batch.put(
        STATE,
        StateKey::Duty(piece::term(far)).to_bytes(),
        word.to_bytes(),
    );
    tables.commit(&batch).unwrap();
    let stored = tables.get(RECEIPTS, &[0; 8]).unwrap().unwrap();
    assert!(decode_receipts(&stored).unwrap() == receipts);
    let stored = withdrawals::of(&tables, &withdrawal.receipt().transaction);
    assert!(stored.unwrap() == Some(withdrawal));
    assert_eq!(waiting::read(&tables).unwrap(), [transaction]);
    assert_eq!(term::recorded(&tables).unwrap(), Some(present));
    assert!(database::imported_words(&tables).unwrap() == words);
    let up_to = |last| database::stored_words(&tables, Epoch(0)..=last).unwrap();
    assert!(up_to(Epoch(u64::MAX)) == [word] && up_to(Epoch(far.0 - 1)).is_empty());

    let (parts, point) = (Parts(&tables), values::point());
    assert!(parts.present(&point).unwrap().is_empty());
    assert_eq!(parts.point().unwrap(), Some(point.clone()));
    let chunks = [0, STATE_VALUE_BYTES_MAX as usize].map(values::chunk);
    let ranges = [0, 255].map(|byte| KeyRange {
        first: Hash32([byte; 32]),
        last: Hash32([byte; 32]),
    });
    let chunks: Vec<_> = ranges.into_iter().zip(chunks).collect();
    for (range, chunk) in &chunks {
        parts.keep(range, chunk).unwrap();
    }
    assert!(parts.chunks().unwrap() == chunks);

    // What a validator joins with is what a checkpoint has. It comes last: whatever is done beside a row so large moves all of it.
    let (checkpoint, tail) = (values::checkpoint(), tail());
    let value = vec![255; STATE_VALUE_BYTES_MAX as usize];
    let entries = [(StateKey::Account(AccountId([255; 32])), value)];
    let replay_from = Position {
        segment: u64::MAX,
        offset: u64::MAX,
        len: u32::MAX,
    };
    let joined = JoinedAt {
        certificate: &point.certificate,
        checkpoint: &checkpoint,
        history: &point.history,
        entries: &entries,
        tail: &tail,
        replay_from,
    };
    let mut batch = Batch::new();
    Archive::replace(&tables, &mut batch, &joined).unwrap();
    tables.commit(&batch).unwrap();
    drop(batch);
    let restored = Archive::restore(&tables).unwrap();
    let header: &Header = &point.certificate.header;
    assert!(restored.checkpoint == Some(checkpoint));
    assert!(restored.tail == tail);
    assert_eq!(restored.history, point.history);
    assert_eq!(restored.head.as_ref(), Some(header));
    assert_eq!(restored.replay_from, Some(replay_from));
    assert_eq!(restored.lowest, header.height);
    assert!(Archive::state_entries(&tables).unwrap() == entries);

    let (mut names, mut keys) = (Vec::new(), Vec::new());
    find_rows(
        Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/src/runtime")),
        &mut names,
        &mut keys,
    );
    let (mut filled, mut present) = (BTreeSet::new(), BTreeSet::new());
    for name in names.iter().collect::<BTreeSet<_>>() {
        let all = (Bound::Unbounded, Bound::Unbounded);
        let rows = tables.range(Table(name.clone().leak()), all, usize::MAX);
        for (key, _) in rows.unwrap() {
            filled.insert(name);
            present.insert(key);
        }
    }
    let empty = names.iter().filter(|name| !filled.contains(name));
    let absent = keys.iter().filter(|key| !present.contains(key.as_bytes()));
    let mut unread: Vec<&String> = empty.chain(absent).collect();
    unread.sort_unstable();
    assert_eq!(unread, OF_ONE_LENGTH);
}

/// Names of tables, and keys of single rows, in source files.
fn find_rows(path: &Path, names: &mut Vec<String>, keys: &mut Vec<String>) {
    if path.is_dir() {
        for entry in std::fs::read_dir(path).unwrap() {
            find_rows(&entry.unwrap().path(), names, keys);
        }
        return;
    }
    for line in std::fs::read_to_string(path).unwrap().lines() {
        let quoted = |start: &str| Some(line.split_once(start)?.1.split_once('"')?.0.to_owned());
        names.extend(quoted(": Table = Table(\""));
        keys.extend(quoted(": &[u8] = b\""));
    }
}
