//! Inventories: a validator that gets no further asks one member after the other which blocks it holds (ADR 0062).
//!
//! Fetching parents finds what some block references. Members may hold more that matters: the block by which one has made a commit
//! that the others have not, or the newest ones, for which there was no room here when they came.

use std::collections::BTreeSet;

use quorate_types::{BlockRef, Round, Timestamp, ValidatorIndex};

use crate::dag::lowest_at;

/// Most blocks that one answer names: thirty-two rounds of the largest committee.
pub const INVENTORY_MAX: usize = 4096;

/// Whom to ask when, and how far each member's inventory has been gone through.
#[derive(Debug)]
pub(crate) struct Inventories {
    me: ValidatorIndex,
    interval_micros: u64,
    of: Vec<Inventory>,
    /// Who was asked last.
    last: ValidatorIndex,
    /// The round with a quorum above which nothing moves, and when to ask next.
    standing: Option<(Round, Timestamp)>,
}

#[derive(Debug, Default)]
struct Inventory {
    /// The next question is for what comes after this block; with none, for all that is not forgotten here.
    after: Option<BlockRef>,
    /// Whether a question has no answer yet.
    is_open: bool,
    /// Its blocks that were asked for and have not come; at most [`INVENTORY_MAX`].
    asked: BTreeSet<BlockRef>,
}

impl Inventories {
    pub(crate) fn new(me: ValidatorIndex, size: u16, interval_micros: u64) -> Self {
        Self {
            me,
            interval_micros,
            of: (0..size).map(|_| Inventory::default()).collect(),
            last: me,
            standing: None,
        }
    }

    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.standing.map(|(_, due)| due)
    }

    /// Whom to ask now, and for what comes after which block. `stands_at` is the highest round with a quorum, unless nothing is
    /// under way above it.
    pub(crate) fn question(
        &mut self,
        now: Timestamp,
        stands_at: Option<Round>,
        gc_round: Round,
    ) -> Option<(ValidatorIndex, BlockRef)> {
        let next = now.plus_micros(self.interval_micros);
        let Some((_, due)) = self
            .standing
            .as_mut()
            .filter(|(at, _)| Some(*at) == stands_at)
        else {
            self.standing = stands_at.map(|round| (round, next));
            return None;
        };
        if *due > now {
            return None;
        }
        *due = next;
        let size = u16::try_from(self.of.len()).expect("one for each member");
        let mut others = (1..=size).map(|step| ValidatorIndex((self.last.0 + step) % size));
        self.last = others.find(|member| *member != self.me)?;
        let inventory = &mut self.of[self.last.position()];
        inventory.is_open = true;
        Some((self.last, inventory.start(gc_round)))
    }

    /// A member answers: after which block that is of interest. `None` if it was not asked.
    pub(crate) fn answer(&mut self, from: ValidatorIndex, gc_round: Round) -> Option<BlockRef> {
        let inventory = self.of.get_mut(from.position())?;
        std::mem::take(&mut inventory.is_open).then(|| inventory.start(gc_round))
    }

    /// Notes which blocks of an answer are asked for, ascending. Without any the next question is for what comes after `rest`.
    ///
    /// Else it is for what comes after the highest that has come, and after the first in any case: answers are cut off at some
    /// size, and a block that cannot be taken must not stand in the way of those behind it.
    pub(crate) fn ask_for(
        &mut self,
        peer: ValidatorIndex,
        lacking: &[BlockRef],
        rest: Option<BlockRef>,
        gc_round: Round,
    ) {
        let inventory = &mut self.of[peer.position()];
        inventory.after = lacking.first().copied().or(rest);
        inventory.asked = inventory.asked.split_off(&lowest_at(gc_round));
        inventory.asked.extend(lacking);
        while inventory.asked.len() > INVENTORY_MAX {
            inventory.asked.pop_last();
        }
    }

    /// A member has sent a block: whether it was asked for that.
    pub(crate) fn came(&mut self, from: ValidatorIndex, block: &BlockRef) -> bool {
        let Some(inventory) = self.of.get_mut(from.position()) else {
            return false;
        };
        let was_asked = inventory.asked.remove(block);
        if was_asked && let Some(after) = &mut inventory.after {
            *after = (*after).max(*block);
        }
        was_asked
    }
}

impl Inventory {
    fn start(&self, gc_round: Round) -> BlockRef {
        let lowest = lowest_at(gc_round);
        self.after.map_or(lowest, |after| after.max(lowest))
    }
}
