//! Where every block of the log can be found again: in memory while recent, by its position in the log for ever.

mod rows;
#[cfg(test)]
mod tests;

use std::ops::Bound;
use std::sync::RwLock;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use quorate_consensus::{INVENTORY_MAX, InventoryPart, VerifiedBlock};
use quorate_files::config::Pruning;
use quorate_store::disk::AnyFile;
use quorate_store::tables::{Batch, Tables};
use quorate_store::wal::{Position, WalError, WalReader};
use quorate_types::{BlockRef, PagedMap, Round, ValidatorIndex};

use super::error::NodeError;
use super::pruning::{Cut, Floor, Segments};

pub(crate) use rows::{BLOCKS, OWN_BLOCKS, block_key, forget_all, forget_beyond, is_beyond};
use rows::{each_stored, lowest_at};

/// How many rounds below the garbage-collection round stay in memory, for peers that are a little behind.
const RECENT_ROUNDS: u64 = 8;

/// Bytes of blocks in memory from which on the oldest rounds are in the log alone.
const RECENT_BYTES_MAX: usize = 16 << 20;

/// Reads the payload of a record of the log, on whatever disk that is.
type ReadRecord = dyn Fn(Position) -> Result<Vec<u8>, WalError> + Send + Sync;

/// A block in memory.
struct Held {
    block: VerifiedBlock,
    /// Whether the log has it, where it can be found by its position.
    logged: bool,
}

/// Index of the blocks in the log.
pub(crate) struct BlockIndex {
    me: ValidatorIndex,
    read: Box<ReadRecord>,
    /// Blocks of rounds below this one are pruned.
    lowest_kept: AtomicU64,
    recent: RwLock<Recent>,
}

#[derive(Default)]
struct Recent {
    blocks: PagedMap<BlockRef, Held>,
    /// Of all of them together.
    bytes: usize,
    /// Lower rounds are not all here.
    whole_from: Round,
    /// Positions not yet written to the tables.
    positions: PagedMap<BlockRef, Position>,
    /// Lowest position of any block of a round.
    first_positions: PagedMap<Round, Position>,
    segments: Segments,
}

impl BlockIndex {
    /// `lowest_kept`: blocks of lower rounds are pruned. `segments`: what is in the log.
    pub(crate) fn new(
        me: ValidatorIndex,
        reader: WalReader<AnyFile>,
        lowest_kept: Round,
        segments: Segments,
    ) -> Self {
        Self {
            me,
            read: Box::new(move |position| Ok(reader.read(position)?.payload)),
            lowest_kept: AtomicU64::new(lowest_kept.0),
            recent: RwLock::new(Recent {
                segments,
                ..Recent::default()
            }),
        }
    }

    /// The lowest round whose blocks are kept; 1 if none was pruned.
    pub(crate) fn lowest_kept(&self) -> Round {
        Round(self.lowest_kept.load(Ordering::Acquire))
    }

    /// The payload at `position`; `None` if its part of the log was cut meanwhile.
    fn read(&self, position: Position) -> Result<Option<Bytes>, NodeError> {
        match (self.read)(position) {
            Ok(payload) => Ok(Some(payload.into())),
            Err(WalError::NoSuchRecord(_)) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Has a block of another member for peers that ask for it, before it is durable.
    pub(crate) fn see(&self, block: &VerifiedBlock) {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the index");
        recent.hold(block, false);
    }

    /// Remembers a block that was appended at `position`.
    pub(crate) fn insert(&self, block: &VerifiedBlock, position: Position) {
        let reference = block.reference();
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the index");
        recent.segments.note(position, reference.round);
        recent.positions.insert(reference, position);
        recent.hold(block, true);
        let first = recent
            .first_positions
            .entry(reference.round)
            .or_insert(position);
        *first = position.min(*first);
    }

    /// Position from which the log must be replayed to hold every block at or above `gc_round`.
    pub(crate) fn replay_from(&self, gc_round: Round) -> Option<Position> {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        recent
            .first_positions
            .range(gc_round..)
            .map(|(_, position)| *position)
            .min()
    }

    /// Moves positions into `batch` and forgets blocks far below `gc_round`. Once the batch is committed, call
    /// [`BlockIndex::written`].
    pub(crate) fn write_positions(&self, batch: &mut Batch) -> Vec<BlockRef> {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        for (reference, position) in &recent.positions {
            batch.put(BLOCKS, block_key(reference), position.to_bytes());
            if reference.author == self.me {
                batch.put(
                    OWN_BLOCKS,
                    reference.round.0.to_be_bytes(),
                    position.to_bytes(),
                );
            }
        }
        recent.positions.keys().copied().collect()
    }

    /// The positions of these blocks are in the tables.
    pub(crate) fn written(&self, references: &[BlockRef], gc_round: Round) {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the index");
        for reference in references {
            recent.positions.remove(reference);
        }
        recent.forget_below(gc_round.back(RECENT_ROUNDS));
        recent.first_positions = recent.first_positions.split_off(&gc_round);
    }

    /// Cuts the log where it may be, if anywhere: drops from the tables what points before the cut. From now on peers
    /// are told that those rounds are gone, so that none is left out of a stream in silence.
    pub(crate) fn cut(
        &self,
        keep: &Pruning,
        replay_from: Position,
        gc_round: Round,
        batch: &mut Batch,
    ) -> Option<Cut> {
        let lowest = self.lowest_kept();
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the index");
        let cut = recent.segments.cut(keep, replay_from, gc_round, lowest)?;
        recent.segments.forget(cut);
        drop(recent);
        batch.delete_below(BLOCKS, block_key(&lowest_at(cut.round)));
        batch.delete_below(OWN_BLOCKS, cut.round.0.to_be_bytes());
        Floor::put_cut(batch, cut);
        self.lowest_kept.store(cut.round.0, Ordering::Release);
        Some(cut)
    }

    /// A block's bytes, from memory or from the log.
    pub(crate) fn block(
        &self,
        tables: &Tables,
        reference: &BlockRef,
    ) -> Result<Option<Bytes>, NodeError> {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        if let Some(held) = recent.blocks.get(reference) {
            return Ok(Some(held.block.bytes().clone()));
        }
        drop(recent);
        let position = self.position(tables, reference)?;
        position.map_or(Ok(None), |position| self.read(position))
    }

    /// Which blocks the log has, in its order.
    pub(crate) fn inventory(
        &self,
        tables: &Tables,
        part: InventoryPart,
    ) -> Result<Vec<BlockRef>, NodeError> {
        let after = part.after.map(|block| self.position(tables, &block));
        let after = after.transpose()?.flatten();
        let mut first = PagedMap::new();
        let mut note = |block: BlockRef, position: Position| {
            if Some(position) > after {
                first.insert(position, block);
                if first.len() > INVENTORY_MAX {
                    first.pop_last();
                }
            }
        };
        // First, for positions are taken from here only once they are in the tables.
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        let unwritten = recent.positions.range(lowest_at(part.lowest)..);
        for (block, position) in unwritten.take_while(|(block, _)| block.round <= part.highest) {
            note(*block, *position);
        }
        drop(recent);
        each_stored(tables, part.lowest..=part.highest, &mut note)?;
        Ok(first.into_values().collect())
    }

    /// Where the log has a block.
    fn position(&self, tables: &Tables, block: &BlockRef) -> Result<Option<Position>, NodeError> {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        if let Some(position) = recent.positions.get(block) {
            return Ok(Some(*position));
        }
        drop(recent);
        let stored = tables.get(BLOCKS, &block_key(block))?;
        Ok(stored.and_then(|bytes| Position::from_bytes(&bytes)))
    }

    /// Own blocks from `from` on that are in memory, up to `bytes_max` but at least one if there is one; `None` if some
    /// of them are in the log alone.
    pub(crate) fn recent_own(&self, from: Round, bytes_max: usize) -> Option<Vec<(Round, Bytes)>> {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        if from < recent.lowest() {
            return None;
        }
        let own = recent
            .blocks
            .range(lowest_at(from)..)
            .filter(|(reference, _)| reference.author == self.me);
        let mut bytes = 0;
        let mut found = Vec::new();
        for (reference, held) in own {
            if bytes >= bytes_max {
                break;
            }
            bytes += held.block.bytes().len();
            found.push((reference.round, held.block.bytes().clone()));
        }
        Some(found)
    }

    /// As [`BlockIndex::recent_own`], for rounds that are in the log alone; where those end, it ends.
    pub(crate) fn stored_own(
        &self,
        tables: &Tables,
        from: Round,
        bytes_max: usize,
    ) -> Result<Vec<(Round, Bytes)>, NodeError> {
        // First, for positions are taken from here only once they are in the tables.
        let (lowest, unwritten) = self.unwritten_own(from);
        let (start, end) = (from.0.to_be_bytes(), lowest.0.to_be_bytes());
        let bounds = (Bound::Included(&start[..]), Bound::Excluded(&end[..]));
        let stored = tables.range(OWN_BLOCKS, bounds, OWN_BATCH)?;
        let has_all = stored.len() < OWN_BATCH;
        let stored = stored.into_iter().filter_map(|(round, position)| {
            let round = u64::from_be_bytes(round.try_into().ok()?);
            Some((Round(round), Position::from_bytes(&position)?))
        });
        let mut positions: PagedMap<Round, Position> = stored.collect();
        if has_all {
            positions.extend(unwritten);
        }
        let mut found = Vec::new();
        let mut bytes = 0;
        for (round, position) in positions {
            let Some(payload) = self.read(position)? else {
                continue;
            };
            bytes += payload.len();
            found.push((round, payload));
            if bytes >= bytes_max {
                break;
            }
        }
        if found.is_empty() {
            // No own block was made between there and what is in memory.
            return match self.recent_own(lowest, bytes_max) {
                Some(recent) => Ok(recent),
                // Its lowest round went meanwhile, and is in the log alone now.
                None => self.stored_own(tables, lowest, bytes_max),
            };
        }
        Ok(found)
    }

    /// The lowest round that is in memory, and where own blocks from `from` on and below it stand that the tables do not know.
    fn unwritten_own(&self, from: Round) -> (Round, Vec<(Round, Position)>) {
        let recent = self
            .recent
            .read()
            .expect("no thread panics while it holds the index");
        let lowest = recent.lowest().max(from);
        let positions = recent
            .positions
            .range(lowest_at(from)..lowest_at(lowest))
            .filter(|(reference, _)| reference.author == self.me)
            .map(|(reference, position)| (reference.round, *position));
        (lowest, positions.collect())
    }
}

impl Recent {
    /// The lowest round from which on all blocks are in memory.
    fn lowest(&self) -> Round {
        let first = self.blocks.keys().next();
        first.map_or(Round(u64::MAX), |first| first.round.max(self.whole_from))
    }

    /// Keeps a block, and lets go of the oldest rounds if it is too much. A block that only its sender is known to have
    /// stays until the log has it.
    fn hold(&mut self, block: &VerifiedBlock, logged: bool) {
        let (reference, block) = (block.reference(), block.clone());
        self.bytes += block.bytes().len();
        if let Some(before) = self.blocks.insert(reference, Held { block, logged }) {
            self.bytes -= before.block.bytes().len();
        }
        while self.bytes > RECENT_BYTES_MAX
            && let Some(first) = self.blocks.first_key_value().map(|(first, _)| first.round)
            && self
                .blocks
                .range(..lowest_at(first.next()))
                .all(|(_, held)| held.logged)
        {
            self.forget_below(first.next());
        }
    }

    fn forget_below(&mut self, round: Round) {
        let kept = self.blocks.split_off(&lowest_at(round));
        for held in std::mem::replace(&mut self.blocks, kept).into_values() {
            self.bytes -= held.block.bytes().len();
        }
        self.whole_from = self.whole_from.max(round);
    }
}

/// Most own blocks read from the log at once.
const OWN_BATCH: usize = 64;
