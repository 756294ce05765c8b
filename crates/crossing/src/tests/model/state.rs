//! A state of all shards, and what tells two apart.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::memo::Memo;
use super::purse::Purse;
use super::seen::Seen;
use super::steps::Step;
use super::world::SHARDS;
use crate::*;

/// One shard with what was seen of it. A world has each once, and never drops it.
pub(super) struct Node {
    pub(super) crossing: Crossing,
    pub(super) purse: Purse,
    pub(super) seen: Seen,
    /// Hash of all that matters, and of all there is if nothing is to be merged.
    pub(super) print: (u64, u64),
    /// Hash of all that the promises about money look at.
    pub(super) money: u64,
    /// What each step makes of it, unless that is refused.
    pub(super) after: Memo<Step, Option<&'static Self>>,
    /// Its messages, by destination and sequence number.
    pub(super) bundles: Memo<(usize, u64), Option<Carried>>,
}

/// A bundle of one message, and a hash of all of it.
pub(super) type Carried = (Arc<Verified<Opened>>, u64);

/// All that tells two states apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Key(u64, u64);

impl Key {
    /// What matters.
    pub(super) const fn merged(&self) -> Self {
        Self(self.0, 0)
    }
}

/// One hash for those of three shards.
pub(super) const fn join(decider: u64, first: u64, second: u64) -> u64 {
    decider ^ first.rotate_left(21) ^ second.rotate_left(42)
}

#[derive(Clone)]
pub(super) struct State {
    pub(super) nodes: [&'static Node; SHARDS],
}

impl State {
    pub(super) const fn key(&self) -> Key {
        let [d, a, b] = self.nodes;
        Key(
            join(d.print.0, a.print.0, b.print.0),
            join(d.print.1, a.print.1, b.print.1),
        )
    }

    pub(super) fn summary(&self) -> Summary {
        let [decider, ..] = &self.nodes;
        let holds = [0, 1, 2].map(|shard| self.nodes[shard].purse.held > 0);
        Summary {
            quiet: self.nodes.iter().all(|node| node.crossing.is_quiet()),
            holds,
            pending: decider.crossing.is_deciding(),
            commits: [0, 1].map(|at| decider.seen.commits[at] > 0),
            aborts: [0, 1].map(|at| decider.seen.aborts[at]),
        }
    }
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}
impl Eq for State {}
impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}
impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.key())
    }
}

/// What is asked of a state when all are known.
#[derive(Clone, Copy, Debug)]
pub(super) struct Summary {
    quiet: bool,
    holds: [bool; SHARDS],
    pending: bool,
    commits: [bool; 2],
    aborts: [bool; 2],
}

impl Summary {
    pub(super) const fn is_quiet(&self) -> bool {
        self.quiet
    }

    /// Whether a shard holds nothing, and nothing is undecided.
    pub(super) const fn is_free(&self, shard: usize) -> bool {
        !self.holds[shard] && !self.pending
    }

    pub(super) fn shows(&self, sight: &str) -> bool {
        match sight {
            "T1 commits" => self.commits[0],
            "T1 aborts" => self.aborts[0],
            "T2 commits" => self.commits[1],
            "T2 aborts" => self.aborts[1],
            _ => panic!("{sight}"),
        }
    }
}
