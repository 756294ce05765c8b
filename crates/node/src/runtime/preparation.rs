//! Transactions of blocks, decoded and verified before their turn to be executed, each once.
//!
//! Signatures cost less the more are checked together, and nobody needs the verdicts before a commit has their block. So small blocks
//! gather until they are enough for a batch, or execution comes to one of them. Execution never does again what another thread has
//! begun: it waits for it.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use quorate_ledger::{PreparedBlock, Snapshot};
use quorate_types::limits::BLOCK_BYTES_MAX;
use quorate_types::{Block, BlockRef, PagedMap, Round, SortedSet, ValidatorIndex};

use super::budget::{ByteBudget, Held};

/// Transactions that are enough for a batch: more of them would keep execution waiting for longer.
const BATCH: u32 = 1_024;
/// Most bytes of a transaction in a block that gathers. Payments have fewer; a certificate, which takes a pairing to
/// check and gains nothing by waiting, has more.
const PLAIN_BYTES_MAX: usize = 400;
/// Bytes of blocks that are here, over all authors: each has an equal part, and at least the largest block's. Decoded they take up
/// about three times as much. What does not fit is prepared when it is executed.
const BYTES_MAX: usize = 64 << 20;

/// How the signatures of a block are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// With those of other blocks, unless it is large, has more than payments, or its author has spoilt a batch.
    Together,
    /// By themselves, at once.
    Alone,
    /// Not again: this validator has admitted its transfers.
    Admitted,
}

/// Blocks between the log and their execution.
pub(crate) struct Preparation {
    state: Mutex<State>,
    finished: Condvar,
    /// By author.
    room: Vec<ByteBudget>,
}

#[derive(Default)]
struct State {
    blocks: PagedMap<BlockRef, (Stage, Held)>,
    /// Blocks that wait for more, and how many transactions they have.
    gathered: (Vec<BlockRef>, u32),
    /// Authors of blocks with a false signature.
    spoilers: SortedSet<ValidatorIndex>,
}

enum Stage {
    Waiting(Arc<Block>, Check),
    Begun,
    Done(PreparedBlock),
}

impl Preparation {
    pub(crate) fn new(members: usize) -> Self {
        let each = (BYTES_MAX / members).max(BLOCK_BYTES_MAX as usize);
        Self {
            state: Mutex::default(),
            finished: Condvar::new(),
            room: (0..members).map(|_| ByteBudget::new(each)).collect(),
        }
    }

    /// Takes a block, unless it is here already. Gives those that some thread should [prepare](Self::prepare) now.
    pub(crate) fn add(&self, block: &Arc<Block>, mut check: Check) -> Option<Vec<BlockRef>> {
        let (reference, count) = (block.reference(), block.transaction_count());
        let is_plain = count < BATCH && block.payload().all(|bytes| bytes.len() <= PLAIN_BYTES_MAX);
        let mut state = self.state();
        if count == 0 || state.blocks.contains_key(&reference) {
            return None;
        }
        let room = self.room[block.author().position()].try_take(block.bytes().len())?;
        if check == Check::Together && (!is_plain || state.spoilers.contains(&block.author())) {
            check = Check::Alone;
        }
        let stage = Stage::Waiting(Arc::clone(block), check);
        state.blocks.insert(reference, (stage, room));
        if check != Check::Together {
            return Some(vec![reference]);
        }
        let (blocks, transactions) = &mut state.gathered;
        blocks.push(reference);
        *transactions += count;
        (*transactions >= BATCH).then(|| std::mem::take(&mut state.gathered).0)
    }

    /// Prepares those of the blocks that nobody has begun with.
    pub(crate) fn prepare(&self, blocks: &[BlockRef], snapshot: &Snapshot) {
        let begun = self.begin(blocks);
        let (mut together, mut done) = (Vec::new(), Vec::new());
        for (block, check) in &begun.blocks {
            match check {
                Check::Together => together.push(&**block),
                Check::Alone => done.push((&**block, PreparedBlock::new(block, snapshot))),
                Check::Admitted => {
                    done.push((block, PreparedBlock::authenticated(block, snapshot)))
                }
            }
        }
        let prepared = PreparedBlock::together(&together, snapshot);
        done.extend(together.into_iter().zip(prepared));
        let mut state = self.state();
        for (block, prepared) in done {
            if prepared.has_false_signature() {
                state.spoilers.insert(block.author());
            }
            // Gone if it was given up meanwhile.
            if let Some((stage, _)) = state.blocks.get_mut(&block.reference()) {
                *stage = Stage::Done(prepared);
            }
        }
    }

    /// Gives up those of a commit's blocks that are here, prepared.
    pub(crate) fn take(&self, blocks: &[BlockRef], snapshot: &Snapshot) -> Vec<PreparedBlock> {
        let mut due = blocks.to_vec();
        let mut state = self.state();
        if state.gathered.0.iter().any(|block| blocks.contains(block)) {
            due.extend(std::mem::take(&mut state.gathered).0);
        }
        drop(state);
        self.prepare(&due, snapshot);
        let is_begun = |state: &mut State| blocks.iter().any(|block| state.is_begun(block));
        let state = self.finished.wait_while(self.state(), is_begun);
        let mut state = state.unwrap_or_else(PoisonError::into_inner);
        let done = blocks
            .iter()
            .filter_map(|block| match state.blocks.remove(block)? {
                (Stage::Done(prepared), _) => Some(prepared),
                _ => None,
            });
        done.collect()
    }

    /// Forgets blocks that no commit will output.
    pub(crate) fn forget(&self, gc_round: Round) {
        self.state()
            .blocks
            .retain(|block, _| block.round >= gc_round);
    }

    fn begin(&self, wanted: &[BlockRef]) -> Begun<'_> {
        let (mut state, mut blocks) = (self.state(), Vec::new());
        for reference in wanted {
            if let Some((stage, _)) = state.blocks.get_mut(reference)
                && let Stage::Waiting(block, check) = stage
            {
                blocks.push((Arc::clone(block), *check));
                *stage = Stage::Begun;
            }
        }
        Begun { of: self, blocks }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // Whatever is missing here, the ledger prepares itself.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn is_begun(&self, block: &BlockRef) -> bool {
        matches!(self.blocks.get(block), Some((Stage::Begun, _)))
    }
}

/// Blocks that a thread works on. Once this is dropped nobody waits for them any more, even if the thread has died of them.
struct Begun<'a> {
    of: &'a Preparation,
    blocks: Vec<(Arc<Block>, Check)>,
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        if self.blocks.is_empty() {
            return;
        }
        let mut state = self.of.state();
        for (block, _) in &self.blocks {
            if state.is_begun(&block.reference()) {
                state.blocks.remove(&block.reference());
            }
        }
        self.of.finished.notify_all();
    }
}

#[cfg(test)]
mod tests;
