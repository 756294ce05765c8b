//! Inventories: a validator that gets no further asks one member after the other which blocks it holds (ADR 0062).
//!
//! Fetching parents finds what some block references. Members may hold more that matters: the block by which one has made a commit
//! that the others have not, or the newest ones, for which there was no room here when they came.

use quorate_types::{BlockRef, PagedSet, Round, Timestamp, ValidatorIndex};

use crate::dag::lowest_at;

/// Most blocks that one answer names: thirty-two rounds of the largest committee.
pub const INVENTORY_MAX: usize = 4096;

/// Which part of a member's inventory is wanted. The answer is the first [`INVENTORY_MAX`] of these blocks in the order of its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InventoryPart {
    /// The lowest round.
    pub lowest: Round,
    /// The highest round.
    pub highest: Round,
    /// Only what the log has behind this block, if it has that.
    pub after: Option<BlockRef>,
}

impl InventoryPart {
    /// The answer of a log that has these blocks in these places.
    pub fn of<P: Ord + Copy>(&self, log: impl Iterator<Item = (BlockRef, P)>) -> Vec<BlockRef> {
        let mut log: Vec<_> = log.collect();
        log.sort_by_key(|(_, place)| *place);
        let after = log.iter().position(|(block, _)| Some(*block) == self.after);
        let blocks = log.into_iter().skip(after.map_or(0, |after| after + 1));
        let blocks = blocks.map(|(block, _)| block);
        let wanted = blocks.filter(|block| (self.lowest..=self.highest).contains(&block.round));
        wanted.take(INVENTORY_MAX).collect()
    }
}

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
    /// Up to this block nothing was lacking while this validator stood at that round.
    after: Option<(Round, BlockRef)>,
    /// Whether a question has no answer yet.
    is_open: bool,
    /// Its blocks that were asked for and have not come; at most [`INVENTORY_MAX`].
    asked: PagedSet<BlockRef>,
    /// Whether one of them may still be a twin.
    may_twin: bool,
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
    ) -> Option<(ValidatorIndex, Option<BlockRef>)> {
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
        let after = inventory.after.filter(|(at, _)| Some(*at) == stands_at);
        Some((self.last, after.map(|(_, block)| block)))
    }

    /// A member answers: whether it was asked.
    pub(crate) fn answer(&mut self, from: ValidatorIndex) -> bool {
        let inventory = self.of.get_mut(from.position());
        inventory.is_some_and(|inventory| std::mem::take(&mut inventory.is_open))
    }

    /// Nothing that an answer names is lacking: the next is to begin `after` a block, or anew.
    pub(crate) fn pass(&mut self, peer: ValidatorIndex, after: Option<BlockRef>) {
        let stands_at = self.standing.map(|(round, _)| round);
        self.of[peer.position()].after = stands_at.zip(after);
    }

    /// Notes which blocks of an answer are asked for. The next question is the same, so that none of them is passed over.
    pub(crate) fn ask_for(&mut self, peer: ValidatorIndex, lacking: &[BlockRef], gc_round: Round) {
        let inventory = &mut self.of[peer.position()];
        inventory.may_twin = true;
        inventory.asked = inventory.asked.split_off(&lowest_at(gc_round));
        if inventory.asked.len() + lacking.len() > INVENTORY_MAX {
            inventory.asked.clear();
        }
        inventory.asked.extend(lacking);
    }

    /// A member has sent a block: whether it is taken on that member's word.
    pub(crate) fn came(
        &mut self,
        from: ValidatorIndex,
        block: &BlockRef,
        is_twin: impl FnOnce() -> bool,
    ) -> bool {
        self.of.get_mut(from.position()).is_some_and(|inventory| {
            inventory.asked.remove(block) && (!is_twin() || std::mem::take(&mut inventory.may_twin))
        })
    }
}
