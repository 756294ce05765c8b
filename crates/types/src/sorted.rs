//! Maps and sets of few entries, as sorted lists.
//!
//! They answer as `BTreeMap` and `BTreeSet` do, in the same order, are copied in one piece, and are a fraction of the code for
//! each type of entry. Adding or removing an entry moves all behind it, so they are for what a committee, the shards or
//! the assets bound. What grows with accounts or transactions belongs into a [`PagedMap`](crate::PagedMap).

mod map;
mod search;
mod set;
#[cfg(test)]
mod tests;

pub use map::{SortedEntry, SortedMap};
pub use search::search_sorted;
pub use set::SortedSet;
