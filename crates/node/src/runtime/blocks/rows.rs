//! The rows of the tables that say where blocks stand in the log.

use std::ops::{Bound, RangeInclusive};

use quorate_store::tables::{Batch, Table, Tables};
use quorate_store::wal::Position;
use quorate_types::{BlockId, BlockRef, Encode, Round, ValidatorIndex};

use crate::runtime::error::NodeError;

/// Block reference (round and author big-endian, then id) to position in the log.
pub(crate) const BLOCKS: Table = Table("blocks");
/// Round (big-endian) of an own block to position in the log.
pub(crate) const OWN_BLOCKS: Table = Table("own_blocks");

/// Most rows that are read at once.
const ROWS_AT_ONCE: usize = 4096;

/// What is below all blocks of a round and above those of lower ones.
pub(super) const fn lowest_at(round: Round) -> BlockRef {
    BlockRef {
        round,
        author: ValidatorIndex(0),
        id: BlockId([0; 32]),
    }
}

/// Shows each block of some rounds.
pub(super) fn each_stored(
    tables: &Tables,
    rounds: RangeInclusive<Round>,
    visit: &mut dyn FnMut(BlockRef, Position),
) -> Result<(), NodeError> {
    let mut after = block_key(&lowest_at(*rounds.start()));
    let end = [&rounds.end().0.to_be_bytes()[..], &[0xff; 64]].concat();
    loop {
        let bounds = (Bound::Excluded(&after[..]), Bound::Excluded(&end[..]));
        let mut rows = tables.range(BLOCKS, bounds, ROWS_AT_ONCE)?;
        for (key, position) in &rows {
            if let (Some(block), Some(position)) =
                (block_of_key(key), Position::from_bytes(position))
            {
                visit(block, position);
            }
        }
        let Some((last, _)) = rows.pop() else {
            return Ok(());
        };
        after = last;
    }
}

/// Whether the newest block, or the newest own one, stands behind the `end` of the log: its last record.
pub(crate) fn is_beyond(tables: &Tables, end: Option<Position>) -> Result<bool, NodeError> {
    let newest = [tables.last(BLOCKS)?, tables.last(OWN_BLOCKS)?];
    let mut newest = newest.into_iter().flatten();
    Ok(newest.any(|(_, position)| Position::from_bytes(&position) > end))
}

/// Forgets the blocks that stood there: other records take their places.
pub(crate) fn forget_beyond(
    tables: &Tables,
    me: ValidatorIndex,
    end: Option<Position>,
) -> Result<(), NodeError> {
    let mut batch = Batch::new();
    each_stored(
        tables,
        Round(0)..=Round(u64::MAX),
        &mut |block, position| {
            if Some(position) > end {
                batch.delete(BLOCKS, block_key(&block));
                if block.author == me {
                    batch.delete(OWN_BLOCKS, block.round.0.to_be_bytes());
                }
            }
        },
    )?;
    Ok(tables.commit(&batch)?)
}

/// Forgets where all blocks stand: they are of a term that is over, whose rounds the next one may have again.
pub(crate) fn forget_all(batch: &mut Batch) {
    batch.delete_below(BLOCKS, [0xff; 64]);
    batch.delete_below(OWN_BLOCKS, [0xff; 64]);
}

/// Rounds and authors big-endian, so that byte order is the order of rounds.
pub(crate) fn block_key(reference: &BlockRef) -> Vec<u8> {
    let mut key = reference.round.0.to_be_bytes().to_vec();
    key.extend_from_slice(&reference.author.0.to_be_bytes());
    reference.id.encode(&mut key);
    key
}

fn block_of_key(key: &[u8]) -> Option<BlockRef> {
    let (round, rest) = key.split_first_chunk()?;
    let (author, id) = rest.split_first_chunk()?;
    Some(BlockRef {
        round: Round(u64::from_be_bytes(*round)),
        author: ValidatorIndex(u16::from_be_bytes(*author)),
        id: BlockId(id.try_into().ok()?),
    })
}
