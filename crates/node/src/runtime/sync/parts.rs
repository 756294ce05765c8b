//! What is stored of a state that is being synced to: a start that was cut goes on with it.

use std::ops::Bound;

use quorate_ledger::{KeyRange, StateChunk};
use quorate_store::tables::{Batch, Table, Tables};
use quorate_sync::Point;
use quorate_types::{Decode, Encode, Hash32, Reader, StateKey};

use super::super::error::NodeError;

/// The point that is being synced to, and its chunks, first key hash and last to chunk.
const SYNC: Table = Table("sync");
/// Key in [`SYNC`] of the point. No chunk has a key as short.
const POINT: &[u8] = b"point";

/// The point and its chunks, as the tables have them.
pub(crate) struct Parts<'a>(pub(crate) &'a Tables);

impl Parts<'_> {
    /// The point that an earlier start was at.
    pub(crate) fn point(&self) -> Result<Option<Point>, NodeError> {
        let stored = self.0.get(SYNC, POINT)?;
        let point = stored.map(|bytes| Point::from_bytes(&bytes)).transpose();
        point.map_err(NodeError::stored("sync point"))
    }

    /// What is stored of a point's state. What is stored of another is thrown away.
    pub(crate) fn present(&self, point: &Point) -> Result<Vec<KeyRange>, NodeError> {
        if self.point()?.as_ref() == Some(point) {
            let chunks = self.chunks()?;
            return Ok(chunks.into_iter().map(|(range, _)| range).collect());
        }
        let mut batch = Batch::new();
        Self::forget(&mut batch);
        batch.put(SYNC, POINT, point.to_bytes());
        self.0.commit(&batch)?;
        Ok(Vec::new())
    }

    /// Stores a chunk that was verified.
    pub(crate) fn keep(&self, range: &KeyRange, chunk: &StateChunk) -> Result<(), NodeError> {
        let mut batch = Batch::new();
        let key = [range.first.0, range.last.0].concat();
        batch.put(SYNC, key, chunk.to_bytes());
        Ok(self.0.commit(&batch)?)
    }

    /// The entries of all chunks, each once: peers choose how large a chunk is, so one may lie within another.
    pub(crate) fn entries(&self) -> Result<Vec<(StateKey, Vec<u8>)>, NodeError> {
        let chunks = self.chunks()?.into_iter();
        let mut entries: Vec<_> = chunks.flat_map(|(_, chunk)| chunk.entries).collect();
        entries.sort_unstable_by_key(|(key, _)| *key);
        entries.dedup_by_key(|(key, _)| *key);
        Ok(entries)
    }

    /// All chunks that are stored.
    pub(crate) fn chunks(&self) -> Result<Vec<(KeyRange, StateChunk)>, NodeError> {
        let all = (Bound::Unbounded, Bound::Unbounded);
        let stored = self.0.range(SYNC, all, usize::MAX)?.into_iter();
        let chunks = stored.filter(|(key, _)| key.len() == 64);
        chunks
            .map(|(key, value)| {
                let mut reader = Reader::new(&key);
                let range = KeyRange {
                    first: Hash32::decode(&mut reader).map_err(NodeError::stored("chunk"))?,
                    last: Hash32::decode(&mut reader).map_err(NodeError::stored("chunk"))?,
                };
                let chunk = StateChunk::from_bytes(&value).map_err(NodeError::stored("chunk"))?;
                Ok((range, chunk))
            })
            .collect()
    }

    /// Throws all of it away.
    pub(crate) fn forget(batch: &mut Batch) {
        batch.delete_below(SYNC, [0xff; 65]);
    }
}

#[cfg(test)]
mod tests {
    use quorate_store::disk::MemoryDisk;
    use quorate_store::tables::TablesOptions;
    use quorate_types::AccountId;

    use super::*;

    #[test]
    fn an_entry_that_came_in_a_small_chunk_and_in_a_large_one_is_there_once() {
        let options = TablesOptions::new([1; 32]);
        let tables = Tables::open_on(&MemoryDisk::new(), "tables", &options).unwrap();
        let all = [1, 2, 3].map(|it| (StateKey::Account(AccountId([it; 32])), vec![it]));
        let small = KeyRange {
            first: Hash32([4; 32]),
            last: Hash32([5; 32]),
        };
        for (range, entries) in [(small, &all[1..2]), (KeyRange::ALL, &all[..])] {
            let chunk = StateChunk {
                entries: entries.to_vec(),
                siblings: Vec::new(),
            };
            Parts(&tables).keep(&range, &chunk).unwrap();
        }
        assert_eq!(Parts(&tables).entries().unwrap(), all);
    }
}
