//! Maps and sets of many entries, as sorted lists in pages.
//!
//! They answer as `BTreeMap` and `BTreeSet` do, in the same order, and are a fraction of the code for each type of entry
//! (ADR 0057). Adding or removing an entry moves those behind it in its page, and now and then the list of the pages behind.
//! On average that grows with the square root of their number.

mod entries;
mod map;
mod set;
#[cfg(test)]
mod tests;

pub use entries::{IntoPagedEntries, PagedEntries};
pub use map::{PagedEntry, PagedMap};
pub use set::PagedSet;
