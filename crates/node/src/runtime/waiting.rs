//! Transactions that were taken from clients and wait for a block while the node does not run.

use std::ops::Bound;

use bytes::Bytes;
use quorate_store::tables::{Batch, Table, Tables};
use quorate_types::{PagedSet, TransactionId};

use super::error::NodeError;

/// Place (big-endian) to transaction, in the order in which they were taken. A node that runs has them in its pool, and none here.
const WAITING: Table = Table("waiting");

/// Adds transactions behind those that are there.
pub(crate) fn put(
    tables: &Tables,
    batch: &mut Batch,
    transactions: impl IntoIterator<Item = Bytes>,
) -> Result<(), NodeError> {
    let last = tables.last(WAITING)?;
    let last = last.and_then(|(key, _)| key.try_into().ok());
    let first = last.map_or(0, |last| u64::from_be_bytes(last) + 1);
    for (place, transaction) in (first..).zip(transactions) {
        batch.put(WAITING, place.to_be_bytes(), transaction);
    }
    Ok(())
}

/// All of them, each once: a block that was void may have given back what the pool had got back already.
pub(crate) fn read(tables: &Tables) -> Result<Vec<Bytes>, NodeError> {
    let all = (Bound::Unbounded, Bound::Unbounded);
    let stored = tables.range(WAITING, all, usize::MAX)?.into_iter();
    let mut known = PagedSet::new();
    Ok(stored
        .map(|(_, transaction)| Bytes::from(transaction))
        .filter(|transaction| known.insert(TransactionId::of_bytes(transaction)))
        .collect())
}

/// Forgets them. Before the first of them gets into a block: from then on the log tells of it.
pub(crate) fn clear(tables: &Tables) -> Result<(), NodeError> {
    let mut batch = Batch::new();
    batch.delete_below(WAITING, [0xff; 9]);
    Ok(tables.commit(&batch)?)
}
