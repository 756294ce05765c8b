//! The mountain range over the headers, as hashes of its complete subtrees: with them any height is proved under any later one.
//!
//! Entry h is the hash of the header at height h, which the header above names as its previous one.

use quorate_store::tables::{Batch, Table, Tables};
use quorate_types::{Hash32, Header, Height, PagedMap, Peaks, Subtree, Subtrees};

use super::super::error::NodeError;
use super::Archive;
use super::stored::stored_header;

/// Hashes of complete subtrees; the key is the level and the index (big-endian).
const SUBTREES: Table = Table("subtrees");

/// What is stored, and what the same batch adds.
struct Written<'a> {
    tables: &'a Tables,
    fresh: PagedMap<u64, Hash32>,
}

impl Subtrees for Written<'_> {
    type Error = NodeError;

    fn entry(&self, entry: u64) -> Result<Option<Hash32>, NodeError> {
        match self.fresh.get(&entry) {
            Some(hash) => Ok(Some(*hash)),
            None => Ok(stored_header(self.tables, Height(entry + 1))?.map(|above| below(&above))),
        }
    }

    fn stored(&self, subtree: Subtree) -> Result<Option<Hash32>, NodeError> {
        stored_subtree(self.tables, subtree)
    }
}

impl Subtrees for Archive {
    type Error = NodeError;

    fn entry(&self, entry: u64) -> Result<Option<Hash32>, NodeError> {
        Ok(self.header(Height(entry + 1))?.map(|above| below(&above)))
    }

    fn stored(&self, subtree: Subtree) -> Result<Option<Hash32>, NodeError> {
        stored_subtree(&self.tables, subtree)
    }
}

/// Adds the hashes of all subtrees that these headers complete, which the batch writes too. They are consecutive.
pub(crate) fn put_completed<'a>(
    tables: &Tables,
    batch: &mut Batch,
    headers: impl IntoIterator<Item = &'a Header>,
) -> Result<(), NodeError> {
    let headers = headers.into_iter();
    let fresh = headers.filter_map(|header| Some((header.height.0.checked_sub(1)?, below(header))));
    let written = Written {
        tables,
        fresh: fresh.collect(),
    };
    let first = written.fresh.first_key_value();
    let last = written.fresh.last_key_value();
    let Some(((first, _), (last, _))) = first.zip(last) else {
        return Ok(());
    };
    for (subtree, hash) in written.completed(*first..last + 1)? {
        batch.put(SUBTREES, key(subtree), hash.0);
    }
    Ok(())
}

/// Adds what proves heights from here on while the headers below are missing.
pub(crate) fn put_peaks(batch: &mut Batch, history: &Peaks) {
    for (subtree, hash) in history.subtrees() {
        batch.put(SUBTREES, key(subtree), hash.0);
    }
}

fn below(header: &Header) -> Hash32 {
    Hash32(header.previous.0)
}

fn key(subtree: Subtree) -> [u8; 12] {
    let mut key = [0; 12];
    key[..4].copy_from_slice(&subtree.level.to_be_bytes());
    key[4..].copy_from_slice(&subtree.index.to_be_bytes());
    key
}

fn stored_subtree(tables: &Tables, subtree: Subtree) -> Result<Option<Hash32>, NodeError> {
    let stored = tables.get(SUBTREES, &key(subtree))?;
    let hash = stored.map(|bytes| bytes.try_into().map(Hash32)).transpose();
    hash.map_err(|_| NodeError::StoredSubtree)
}
