//! Proofs of single entries by whoever keeps hashes of complete subtrees, and not all entries in memory.
//!
//! A complete subtree never changes, so its hash is stored once. Those of fewer than 2^[`STORED_LEVEL_MIN`] entries are
//! computed when they are asked for. So a list costs one stored hash for every 2^([`STORED_LEVEL_MIN`] - 1) entries, and a
//! proof reads at most 64 hashes and a few entries, however old the entry is.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Range;

use super::Peaks;
use crate::ids::Hash32;
use crate::merkle::{MerkleProof, inner_node, leaf_node, split};

/// The lowest level of the subtrees whose hashes are stored as they are completed.
pub const STORED_LEVEL_MIN: u32 = 5;

/// A complete tree of 2^`level` entries, the first of which is `index` * 2^`level`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Subtree {
    /// Height of the tree; 0 for a single entry.
    pub level: u32,
    /// How many trees of this size stand before it.
    pub index: u64,
}

impl Subtree {
    /// The tree of this level in which an entry stands.
    #[must_use]
    pub const fn around(entry: u64, level: u32) -> Self {
        Self {
            level,
            index: entry >> level,
        }
    }

    /// The two halves; none of a single entry.
    const fn halves(self) -> Option<[Self; 2]> {
        let Some(level) = self.level.checked_sub(1) else {
            return None;
        };
        let index = self.index << 1;
        Some([
            Self { level, index },
            Self {
                level,
                index: index + 1,
            },
        ])
    }

    /// The tree of which this is a half.
    const fn parent(self) -> Self {
        Self {
            level: self.level + 1,
            index: self.index >> 1,
        }
    }
}

impl Peaks {
    /// The complete subtrees that the list consists of, and their hashes. Whoever goes on from a list without its entries
    /// stores these.
    pub fn subtrees(&self) -> impl Iterator<Item = (Subtree, Hash32)> {
        let count = self.count;
        let levels = (0..u64::BITS)
            .rev()
            .filter(move |level| count >> level & 1 == 1);
        levels.zip(&self.hashes).map(move |(level, hash)| {
            // The entries before this tree are those of the larger ones.
            let index = (count >> level) - 1;
            (Subtree { level, index }, *hash)
        })
    }
}

/// A list that only grows, of which entries may be missing, and hashes of its complete subtrees.
pub trait Subtrees {
    /// Why reading fails.
    type Error;

    /// An entry, if it is there.
    ///
    /// # Errors
    /// Reading failed.
    fn entry(&self, entry: u64) -> Result<Option<Hash32>, Self::Error>;

    /// A hash that was stored: one of [`Subtrees::completed`] or of [`Peaks::subtrees`].
    ///
    /// # Errors
    /// Reading failed.
    fn stored(&self, subtree: Subtree) -> Result<Option<Hash32>, Self::Error>;

    /// The hash of a complete subtree; `None` if something of it is missing.
    ///
    /// # Errors
    /// Reading failed.
    fn hash(&self, subtree: Subtree) -> Result<Option<Hash32>, Self::Error> {
        if let Some(hash) = self.stored(subtree)? {
            return Ok(Some(hash));
        }
        let Some([left, right]) = subtree.halves() else {
            let entry = self.entry(subtree.index)?;
            return Ok(entry.map(|entry| leaf_node(&entry.0)));
        };
        let Some(left) = self.hash(left)? else {
            return Ok(None);
        };
        let right = self.hash(right)?;
        Ok(right.map(|right| inner_node(&left, &right)))
    }

    /// What is to be stored once these entries are there, which were missing before: the hashes of the subtrees that have
    /// become complete.
    ///
    /// # Errors
    /// Reading failed.
    fn completed(&self, entries: Range<u64>) -> Result<BTreeMap<Subtree, Hash32>, Self::Error> {
        let mut fresh = BTreeMap::new();
        let Some(last) = entries
            .end
            .checked_sub(1)
            .filter(|last| entries.start <= *last)
        else {
            return Ok(fresh);
        };
        let around = |entry| Subtree::around(entry, STORED_LEVEL_MIN).index;
        let lowest = (around(entries.start)..=around(last)).map(|index| Subtree {
            level: STORED_LEVEL_MIN,
            index,
        });
        let mut level: BTreeSet<Subtree> = lowest.collect();
        while !level.is_empty() {
            let mut above = BTreeSet::new();
            for subtree in level {
                let mut complete = self.stored(subtree)?.is_some();
                let halves = subtree.halves().filter(|_| !complete);
                let hash = halves.map(|halves| joined(self, halves, &fresh));
                if let Some(hash) = hash.transpose()?.flatten() {
                    fresh.insert(subtree, hash);
                    complete = true;
                }
                // Nothing larger is complete around one that is not.
                if complete && subtree.level + 1 < u64::BITS {
                    above.insert(subtree.parent());
                }
            }
            level = above;
        }
        Ok(fresh)
    }

    /// Proof of an entry when the list had `size` of them, for [`MerkleProof::range_root`]. `None` past the end, or if
    /// something is missing.
    ///
    /// # Errors
    /// Reading failed.
    fn prove(&self, entry: u64, size: u64) -> Result<Option<MerkleProof>, Self::Error> {
        if entry >= size {
            return Ok(None);
        }
        let mut path = Vec::new();
        let (mut low, mut high) = (0, size);
        while high - low > 1 {
            let middle = low + split(high - low);
            let sibling = if entry < middle {
                let right = run(self, middle, high)?;
                high = middle;
                right
            } else {
                let left = run(self, low, middle)?;
                low = middle;
                left
            };
            let Some(sibling) = sibling else {
                return Ok(None);
            };
            path.push(sibling);
        }
        path.reverse();
        Ok(Some(MerkleProof {
            index: entry,
            size,
            path,
        }))
    }
}

/// The hash of a subtree from those of its halves, of which some are not stored yet.
fn joined<S: Subtrees + ?Sized>(
    list: &S,
    halves: [Subtree; 2],
    fresh: &BTreeMap<Subtree, Hash32>,
) -> Result<Option<Hash32>, S::Error> {
    let hash = |half| match fresh.get(&half) {
        Some(hash) => Ok(Some(*hash)),
        None => list.hash(half),
    };
    let [left, right] = halves;
    let Some(left) = hash(left)? else {
        return Ok(None);
    };
    Ok(hash(right)?.map(|right| inner_node(&left, &right)))
}

/// The tree's hash over `low..high`, which is not empty and begins where a tree of its size may.
fn run<S: Subtrees + ?Sized>(list: &S, low: u64, high: u64) -> Result<Option<Hash32>, S::Error> {
    let length = high - low;
    if length.is_power_of_two() {
        return list.hash(Subtree::around(low, length.trailing_zeros()));
    }
    let middle = low + split(length);
    let Some(left) = run(list, low, middle)? else {
        return Ok(None);
    };
    let right = run(list, middle, high)?;
    Ok(right.map(|right| inner_node(&left, &right)))
}

#[cfg(test)]
mod tests {

    use proptest::prelude::*;

    use super::*;
    use crate::mmr::Mmr;

    fn entry(number: u64) -> Hash32 {
        let mut bytes = [7; 32];
        bytes[..8].copy_from_slice(&number.to_le_bytes());
        Hash32(bytes)
    }

    /// Entries that are there, and what is stored of them.
    #[derive(Default)]
    struct Kept {
        entries: BTreeSet<u64>,
        stored: BTreeMap<Subtree, Hash32>,
    }

    impl Subtrees for Kept {
        type Error = !;

        fn entry(&self, number: u64) -> Result<Option<Hash32>, !> {
            Ok(self.entries.contains(&number).then(|| entry(number)))
        }

        fn stored(&self, subtree: Subtree) -> Result<Option<Hash32>, !> {
            Ok(self.stored.get(&subtree).copied())
        }
    }

    impl Kept {
        fn add(&mut self, entries: Range<u64>) {
            self.entries.extend(entries.clone());
            let fresh = self.completed(entries).unwrap();
            for (subtree, hash) in fresh {
                assert_eq!(self.stored.insert(subtree, hash), None, "stored once");
            }
        }
    }

    fn whole(size: u64) -> Mmr {
        let mut list = Mmr::new();
        for number in 0..size {
            list.append(&entry(number).0);
        }
        list
    }

    fn proves(kept: &Kept, number: u64, size: u64, root: Hash32) -> bool {
        let proof = kept.prove(number, size).unwrap();
        proof.is_some_and(|proof| proof.range_root(&entry(number).0) == Some(root))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(16))]

        #[test]
        fn a_list_that_grows_in_steps_proves_every_entry_in_every_size(
            steps in prop::collection::vec(1u64..90, 1..12), at: prop::sample::Index,
        ) {
            let mut kept = Kept::default();
            let mut size = 0;
            for step in steps {
                kept.add(size..size + step);
                size += step;
            }
            let older = 1 + at.index(usize::try_from(size).unwrap()) as u64;
            for size in [older, size] {
                let root = whole(size).root();
                for number in 0..size {
                    prop_assert!(proves(&kept, number, size, root), "{number} of {size}");
                }
                prop_assert_eq!(kept.prove(size, size), Ok(None));
            }
            // Proofs come out the same without them, but read every entry.
            let complete = (STORED_LEVEL_MIN..u64::BITS)
                .flat_map(|level| (0..size >> level).map(move |index| Subtree { level, index }));
            prop_assert!(kept.stored.keys().copied().eq(complete), "{:?}", kept.stored.keys());
            // One hash for sixteen entries, and not even that.
            prop_assert!(kept.stored.len() as u64 <= size >> (STORED_LEVEL_MIN - 1));
        }

        /// As after state sync: an old beginning, a gap, and a list that went on; the gap is filled from above.
        #[test]
        fn a_gap_that_is_filled_leaves_what_a_list_without_one_has(
            old in 0u64..200, gap in 1u64..200, later in 1u64..200, step in 1u64..70,
        ) {
            let (joined, size) = (old + gap, old + gap + later);
            let mut kept = Kept::default();
            kept.add(0..old);
            let before = whole(joined);
            kept.stored.extend(before.peaks_at(joined).unwrap().subtrees());
            kept.add(joined..size);
            let root = whole(size).root();
            for number in joined..size {
                prop_assert!(proves(&kept, number, size, root), "{number} of {size}");
            }
            // What is proved of the gap is proved truly: an entry whose siblings happen to be peaks.
            for number in old..joined {
                let proved = proves(&kept, number, size, root);
                prop_assert!(proved || kept.prove(number, size) == Ok(None));
            }

            let mut missing = joined;
            while missing > old {
                let from = missing.saturating_sub(step).max(old);
                kept.add(from..missing);
                missing = from;
            }
            let mut straight = Kept::default();
            straight.add(0..size);
            for (subtree, hash) in &straight.stored {
                prop_assert_eq!(kept.stored.get(subtree), Some(hash), "{:?}", subtree);
            }
            for number in 0..size {
                prop_assert!(proves(&kept, number, size, root), "{number} of {size}");
            }
        }
    }
}
