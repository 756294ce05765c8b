//! Trees of beacon states and blocks, with some leaves that mean something and anything beside them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_types::Hash32;

use crate::api::Hex;
use crate::layout::Place;
use crate::merkle;

/// Leaves by their numbers.
pub(super) struct Tree(BTreeMap<usize, Hash32>);

const fn number(place: Place) -> usize {
    1 << place.depth | place.index
}

impl Tree {
    pub(super) fn new<const N: usize>(leaves: [(Place, Hash32); N]) -> Self {
        Self(leaves.map(|(place, leaf)| (number(place), leaf)).into())
    }

    pub(super) fn root(&self) -> Hash32 {
        self.node(1)
    }

    pub(super) fn path(&self, place: Place) -> Vec<Hex<32>> {
        let siblings = (0..place.depth).map(|level| number(place) >> level ^ 1);
        siblings.map(|sibling| Hex(self.node(sibling).0)).collect()
    }

    fn node(&self, at: usize) -> Hash32 {
        let is_below = |leaf: &usize| (1..=leaf.ilog2()).any(|levels| leaf >> levels == at);
        match self.0.get(&at) {
            Some(leaf) => *leaf,
            None if self.0.keys().any(is_below) => {
                merkle::pair(&self.node(2 * at), &self.node(2 * at + 1))
            }
            None => merkle::short(&at.to_le_bytes()),
        }
    }
}
