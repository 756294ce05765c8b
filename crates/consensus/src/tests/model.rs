//! The commit rule as AG5 to AG9 and AG16 say it, with graph walks, nothing remembered and everything decided anew.

mod all;

use std::collections::{BTreeMap, BTreeSet};

use quorate_types::{Block, BlockId, BlockRef, Round, ValidatorIndex};

use crate::Leading;

/// All that decisions are a function of.
pub(super) struct Model<'a> {
    pub(super) leading: Leading,
    pub(super) size: u16,
    pub(super) wave: u64,
    pub(super) quorum: usize,
    pub(super) gc_depth: u64,
    pub(super) blocks: &'a BTreeMap<BlockRef, Block>,
    /// What coins draw.
    pub(super) leaders: &'a BTreeMap<Round, Vec<ValidatorIndex>>,
}

/// A commit: leader, time, blocks.
pub(super) type Output = (BlockRef, u64, Vec<BlockRef>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Decision {
    Commit(BlockRef),
    Skip,
    Undecided,
}

impl Model<'_> {
    /// The commit sequence.
    pub(super) fn commits(&self) -> Vec<Output> {
        let mut done: BTreeSet<BlockRef> = BTreeSet::new();
        let rounds = match self.leading {
            Leading::Drawn => self.rounds_of_drawn(),
            Leading::All => self.rounds_of_all(),
        };
        let committed = rounds.iter().filter(|leaders| !leaders.is_empty());
        committed
            .map(|leaders| self.output(leaders, &mut done))
            .collect()
    }

    /// The committed leaders of all rounds that are decided.
    fn rounds_of_drawn(&self) -> Vec<Vec<BlockRef>> {
        let mut decisions = self.decisions(&self.slots()).into_iter();
        let mut rounds = Vec::new();
        // The sequence ends at the first round that has no coin, and at the first with a slot that is undecided.
        for (expected, (round, authors)) in (1..).map(Round).zip(self.leaders) {
            let decided: Vec<Decision> = decisions.by_ref().take(authors.len()).collect();
            if *round != expected || decided.contains(&Decision::Undecided) {
                break;
            }
            let committed = decided.into_iter().filter_map(|decision| match decision {
                Decision::Commit(leader) => Some(leader),
                Decision::Skip | Decision::Undecided => None,
            });
            rounds.push(committed.collect());
        }
        rounds
    }

    fn output(&self, leaders: &[BlockRef], done: &mut BTreeSet<BlockRef>) -> Output {
        let leader = leaders.last().expect("there is one");
        let least = leader.round.back(self.gc_depth);
        let mut blocks = Vec::new();
        for leader in leaders {
            let mut ancestors = BTreeSet::new();
            self.ancestors(leader, least, &mut ancestors);
            let ancestors = ancestors.into_iter();
            blocks.extend(ancestors.filter(|block| done.insert(*block)));
        }
        let parents = self.blocks[leader].parents().iter();
        let mut times: Vec<u64> = parents
            .filter(|parent| parent.round >= least)
            .filter_map(|parent| self.blocks.get(parent))
            .map(Block::timestamp_ms)
            .collect();
        times.sort_unstable();
        let time = match times.len() {
            0 => 0,
            count => times[(count - 1) / 2],
        };
        (*leader, time, blocks)
    }

    fn slots(&self) -> Vec<(Round, ValidatorIndex)> {
        let named = self.leaders.iter();
        named
            .flat_map(|(round, authors)| authors.iter().map(|author| (*round, *author)))
            .collect()
    }

    fn decisions(&self, slots: &[(Round, ValidatorIndex)]) -> Vec<Decision> {
        let mut decisions = vec![Decision::Undecided; slots.len()];
        for position in (0..slots.len()).rev() {
            let (round, author) = slots[position];
            decisions[position] = self.direct(round, author);
            if decisions[position] != Decision::Undecided {
                continue;
            }
            let mut at = round.forward(self.wave);
            for later in position + 1..slots.len() {
                if slots[later].0 < at {
                    continue;
                }
                // A round whose coin is not known has undecided slots.
                let unnamed =
                    (at.0..slots[later].0.0).any(|round| !self.leaders.contains_key(&Round(round)));
                if unnamed {
                    break;
                }
                at = slots[later].0;
                match decisions[later] {
                    Decision::Skip => {}
                    Decision::Undecided => break,
                    Decision::Commit(anchor) => {
                        decisions[position] = self.indirect(anchor, round, author);
                        break;
                    }
                }
            }
        }
        decisions
    }

    fn at(&self, round: Round) -> impl Iterator<Item = &BlockRef> {
        let first = |round| BlockRef {
            round,
            author: ValidatorIndex(0),
            id: BlockId([0; 32]),
        };
        let blocks = self.blocks.range(first(round)..first(round.next()));
        blocks.map(|(block, _)| block)
    }

    fn support(&self, from: &BlockRef, round: Round, author: ValidatorIndex) -> Option<BlockRef> {
        for parent in self.blocks.get(from)?.parents() {
            if parent.round == round && parent.author == author {
                return Some(*parent);
            }
            if parent.round > round
                && let Some(found) = self.support(parent, round, author)
            {
                return Some(found);
            }
        }
        None
    }

    fn certified(&self, block: &BlockRef, leader: &BlockRef) -> bool {
        let vote_round = leader.round.forward(self.wave - 2);
        let votes = self.blocks[block].parents().iter().filter(|parent| {
            parent.round == vote_round
                && self.support(parent, leader.round, leader.author) == Some(*leader)
        });
        votes.count() >= self.quorum
    }

    fn direct(&self, round: Round, author: ValidatorIndex) -> Decision {
        let candidates = self.at(round).filter(|block| block.author == author);
        for leader in candidates {
            let certifiers: BTreeSet<_> = self
                .at(round.forward(self.wave - 1))
                .filter(|block| self.certified(block, leader))
                .map(|block| block.author)
                .collect();
            if certifiers.len() >= self.quorum {
                return Decision::Commit(*leader);
            }
        }
        let against: BTreeSet<_> = self
            .at(round.forward(self.wave - 2))
            .filter(|block| self.support(block, round, author).is_none())
            .map(|block| block.author)
            .collect();
        if against.len() >= self.quorum {
            return Decision::Skip;
        }
        Decision::Undecided
    }

    fn indirect(&self, anchor: BlockRef, round: Round, author: ValidatorIndex) -> Decision {
        let mut ancestors = BTreeSet::new();
        self.ancestors(&anchor, round, &mut ancestors);
        let candidates = self.at(round).filter(|block| block.author == author);
        for leader in candidates {
            let mut certifiers = self.at(round.forward(self.wave - 1));
            if certifiers.any(|block| ancestors.contains(block) && self.certified(block, leader)) {
                return Decision::Commit(*leader);
            }
        }
        Decision::Skip
    }

    /// Finds a block and its ancestors, down to the round `least`.
    fn ancestors(&self, block: &BlockRef, least: Round, found: &mut BTreeSet<BlockRef>) {
        if block.round >= least
            && !found.contains(block)
            && let Some(whole) = self.blocks.get(block)
        {
            found.insert(*block);
            for parent in whole.parents() {
                self.ancestors(parent, least, found);
            }
        }
    }
}
