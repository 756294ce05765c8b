use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use quorate_store::disk::MemoryDisk;
use quorate_store::tables::TablesOptions;
use quorate_types::{BlockBuilder, ChainId, Epoch, IdentitySignature, ShardId, Signature};

use super::*;

const ME: ValidatorIndex = ValidatorIndex(1);
/// Of a transaction.
const TRANSACTION_BYTES: usize = 16 << 10;
/// Of each block, at least: so many that a few rounds are more than memory keeps.
const BYTES: usize = 64 * TRANSACTION_BYTES;

type Log = Arc<Mutex<BTreeMap<u64, Vec<u8>>>>;

fn index(log: &Log) -> BlockIndex {
    let log = log.clone();
    let read = move |position: Position| {
        let log = log.lock().unwrap();
        Ok(log[&position.offset].clone())
    };
    BlockIndex {
        me: ME,
        read: Box::new(read),
        lowest_kept: AtomicU64::new(1),
        recent: RwLock::default(),
    }
}

fn block(round: u64, author: u16) -> VerifiedBlock {
    let builder = BlockBuilder::new(
        &ChainId([0; 32]),
        ShardId(0),
        Epoch(0),
        ValidatorIndex(author),
        Round(round),
        round,
        &[],
        &Signature([0; 48]),
        std::iter::repeat_n([7; TRANSACTION_BYTES].as_slice(), 64),
    );
    let block = builder.finish(&IdentitySignature([0; 64]));
    VerifiedBlock::unverified(block.unwrap())
}

fn insert(index: &BlockIndex, log: &Log, block: &VerifiedBlock) {
    let mut log = log.lock().unwrap();
    let offset = log.len() as u64;
    log.insert(offset, block.bytes().to_vec());
    let (segment, len) = (0, 0);
    let position = Position {
        segment,
        offset,
        len,
    };
    drop(log);
    index.insert(block, position);
}

/// All own rounds from 1 on, as a peer that is far behind gets them.
fn streamed(index: &BlockIndex, tables: &Tables) -> Vec<u64> {
    let (mut from, mut rounds) = (Round(1), Vec::new());
    loop {
        let found = match index.recent_own(from, 3 * BYTES) {
            Some(found) => found,
            None => index.stored_own(tables, from, 3 * BYTES).unwrap(),
        };
        let Some((last, _)) = found.last() else {
            return rounds;
        };
        from = last.next();
        rounds.extend(found.iter().map(|(round, _)| round.0));
    }
}

#[test]
fn memory_is_bounded_and_every_block_is_found() {
    let disk = MemoryDisk::new();
    let tables = Tables::open_on(&disk, "tables", &TablesOptions::new([1; 32])).unwrap();
    let log = Log::default();
    let index = index(&log);
    let late = block(3, 0);
    for round in 1..=40 {
        for author in (0..4).filter(|author| (round, *author) != (3, 0)) {
            insert(&index, &log, &block(round, author));
        }
        if round == 20 {
            // As a checkpoint does. The later ones stand in memory alone.
            let mut batch = Batch::new();
            let written = index.write_positions(&mut batch);
            tables.commit(&batch).unwrap();
            index.written(&written, Round(2));
        }
    }
    // It comes when its round is in the log alone, and must not pass for the whole round.
    insert(&index, &log, &late);
    let recent = index.recent.read().unwrap();
    assert!(recent.bytes <= RECENT_BYTES_MAX, "{}", recent.bytes);
    let held = recent.blocks.values().map(|held| held.block.bytes().len());
    assert_eq!(recent.bytes, held.sum::<usize>());
    assert!(recent.lowest() > Round(20), "{}", recent.lowest());
    drop(recent);
    assert_eq!(streamed(&index, &tables), (1..=40).collect::<Vec<_>>());
    let reference = |(round, author)| block(round, author).reference();
    let named = |lowest, highest, after: Option<_>| {
        let (lowest, highest, after) = (Round(lowest), Round(highest), after.map(reference));
        let named = index.inventory(
            &tables,
            InventoryPart {
                lowest,
                highest,
                after,
            },
        );
        let named = named.unwrap().into_iter();
        named
            .map(|block| (block.round.0, block.author.0))
            .collect::<Vec<_>>()
    };
    assert_eq!(named(3, 3, None), [(3, 1), (3, 2), (3, 3), (3, 0)]);
    assert_eq!(named(3, 3, Some((99, 0))), named(3, 3, None));
    assert_eq!(
        named(4, 21, Some((20, 2))),
        [(20, 3), (21, 0), (21, 1), (21, 2), (21, 3)]
    );
    assert_eq!(named(1, 99, Some((40, 2))), [(40, 3), (3, 0)]);
    for (round, author) in [(1, 0), (3, 0), (30, 2), (40, 3)] {
        let block = block(round, author);
        let found = index.block(&tables, &block.reference()).unwrap();
        assert_eq!(found.as_ref(), Some(block.bytes()));
    }
}

#[test]
fn what_the_log_does_not_have_yet_stays_in_memory() {
    let log = Log::default();
    let index = index(&log);
    let seen = block(1, 0);
    index.see(&seen);
    for round in 2..=30 {
        insert(&index, &log, &block(round, 1));
    }
    assert!(
        index
            .recent
            .read()
            .unwrap()
            .blocks
            .contains_key(&seen.reference())
    );
    insert(&index, &log, &seen);
    let recent = index.recent.read().unwrap();
    assert!(!recent.blocks.contains_key(&seen.reference()));
    assert!(recent.bytes <= RECENT_BYTES_MAX, "{}", recent.bytes);
}

#[test]
fn blocks_behind_the_end_of_the_log_are_noticed_and_forgotten() {
    let disk = MemoryDisk::new();
    let tables = Tables::open_on(&disk, "tables", &TablesOptions::new([1; 32])).unwrap();
    let log = Log::default();
    let index = index(&log);
    // The own block is the last in the log, but its key is not the highest.
    let blocks = [block(1, ME.0), block(2, 3), block(2, ME.0)];
    for block in &blocks {
        insert(&index, &log, block);
    }
    let mut batch = Batch::new();
    let written = index.write_positions(&mut batch);
    tables.commit(&batch).unwrap();
    index.written(&written, Round(0));
    let position = |at: usize| index.position(&tables, &blocks[at].reference()).unwrap();
    assert!(!is_beyond(&tables, position(2)).unwrap());
    let end = position(1);
    assert!(is_beyond(&tables, end).unwrap());
    forget_beyond(&tables, ME, end).unwrap();
    assert!(!is_beyond(&tables, end).unwrap());
    assert_eq!(
        [0, 1, 2].map(|at| position(at).is_some()),
        [true, true, false]
    );
}
