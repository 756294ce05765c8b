//! Where the receipt of each transaction stands, in the tables (ADR 0059).
//!
//! Ids are hashes: with a row for each, every transaction would have a page of its own read and written. So they are kept in buckets,
//! which form a tree by the first bits of ids. New entries go into the topmost bucket, and one that is full hands all of its own down
//! to the four below it: whatever is written, dozens of entries come with it. An id is looked for in all buckets on its path, which
//! ends at the first that does not exist.
//!
//! A bucket's key is its depth and its bits (big-endian), its value entries in ascending order: an id, and a [`Place`]. Entries whose
//! receipts were pruned are left out when their bucket is written next.

use std::borrow::Cow;

use quorate_store::tables::{Batch, Snapshot, Table, Tables};
use quorate_types::{Height, Receipt, TransactionId};

use super::super::error::NodeError;
use super::stored::Place;

const BUCKETS: Table = Table("outcome_buckets");
/// A row for each id, as 0.1.0 writes them. They are read and pruned, and none is added.
const SINGLE: Table = Table("outcomes");

/// An id and its place.
pub(crate) type Entry = [u8; TransactionId::LENGTH + Place::BYTES];

/// Bits of an id that choose among the buckets below one. With more of them a bucket is written more often before it is full, and with
/// fewer paths are longer.
const BITS: u32 = 2;
/// Buckets so deep are never full: nobody finds hundreds of ids that begin with the same 64 bits.
const DEPTH_MAX: u32 = u64::BITS / BITS;
/// Most entries of a bucket above that: with its key and checksum they fit into 16 KiB.
const ENTRIES_MAX: usize = 360;
/// Rows that a sweep changes in one commit: 64 MiB at most.
const CHANGES_AT_ONCE: usize = 4_096;

/// The entry of a transaction.
pub(crate) fn entry(transaction: &TransactionId, place: Place) -> Entry {
    let mut entry = [0; size_of::<Entry>()];
    let (id, rest) = entry.split_at_mut(TransactionId::LENGTH);
    id.copy_from_slice(&transaction.0);
    rest.copy_from_slice(&place.to_bytes());
    entry
}

/// Adds entries of distinct ids to a batch, which must be the next to be committed. Those of heights below `lowest` may go.
pub(crate) fn put(
    tables: &Tables,
    batch: &mut Batch,
    mut entries: Vec<Entry>,
    lowest: Height,
) -> Result<(), NodeError> {
    if entries.is_empty() {
        return Ok(());
    }
    entries.sort_unstable_by_key(id_of);
    Bucket::TOP.add(&tables.snapshot()?, batch, &entries, lowest)
}

/// The places that are stored of a transaction, oldest first. Their receipts may be pruned.
pub(crate) fn places(tables: &Tables, id: &TransactionId) -> Result<Vec<Place>, NodeError> {
    let (snapshot, mut places) = (tables.snapshot()?, Vec::new());
    let mut next = Some(Bucket::TOP);
    while let Some(bucket) = next
        && let Some(stored) = snapshot.get(BUCKETS, &bucket.key())?
    {
        let entries = entries_in(&stored)?;
        if let Ok(found) = entries.binary_search_by_key(id, id_of) {
            places.push(place_of(&entries[found])?);
        }
        next = (bucket.depth < DEPTH_MAX).then(|| bucket.toward(id));
    }
    places.extend(single(&snapshot, id)?);
    places.reverse();
    Ok(places)
}

/// Whether any rows of 0.1.0 are left.
pub(crate) fn has_single(tables: &Tables) -> Result<bool, NodeError> {
    Ok(tables.last(SINGLE)?.is_some())
}

/// Adds to a batch that those rows of 0.1.0 go which name the receipts of a height.
pub(crate) fn prune_single(
    tables: &Tables,
    batch: &mut Batch,
    height: Height,
    receipts: &[Receipt],
) -> Result<(), NodeError> {
    let snapshot = tables.snapshot()?;
    for Receipt { transaction, .. } in receipts {
        // The same transaction may have another outcome that counts, and stays.
        if single(&snapshot, transaction)?.is_some_and(|place| place.height == height) {
            batch.delete(SINGLE, transaction.0);
        }
    }
    Ok(())
}

fn single(snapshot: &Snapshot<'_>, id: &TransactionId) -> Result<Option<Place>, NodeError> {
    let stored = snapshot.get(SINGLE, &id.0)?;
    stored.as_deref().map(place_in).transpose()
}

/// How many [`places`] of all transactions are at `lowest` or above. Reads everything.
pub(crate) fn count(tables: &Tables, lowest: Height) -> Result<u64, NodeError> {
    let mut count = 0;
    tables.each(BUCKETS, |_, stored| {
        count += merged(entries_in(stored)?, &[], lowest)?.len() as u64;
        Ok::<_, NodeError>(())
    })?;
    tables.each(SINGLE, |_, stored| {
        count += u64::from(place_in(stored)?.height >= lowest);
        Ok::<_, NodeError>(())
    })?;
    Ok(count)
}

/// Drops all entries of heights below `lowest`, and buckets that are not needed then. Reads everything, and commits as it goes.
pub(crate) fn sweep(tables: &Tables, lowest: Height) -> Result<(), NodeError> {
    let mut batch = Batch::new();
    Bucket::TOP.sweep(tables, &mut batch, lowest)?;
    // Those from before a gap have gone without `prune_single`.
    tables.each(SINGLE, |id, stored| {
        if place_in(stored)?.height < lowest {
            batch.delete(SINGLE, id);
        }
        commit_if_large(tables, &mut batch)
    })?;
    Ok(tables.commit(&batch)?)
}

fn commit_if_large(tables: &Tables, batch: &mut Batch) -> Result<(), NodeError> {
    if batch.changes().len() >= CHANGES_AT_ONCE {
        tables.commit(&std::mem::take(batch))?;
    }
    Ok(())
}

/// The place in the tree of ids that begin with `depth` times [`BITS`] certain bits.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Bucket {
    depth: u32,
    bits: u64,
}

impl Bucket {
    const TOP: Self = Self { depth: 0, bits: 0 };

    fn key(self) -> Vec<u8> {
        [&self.depth.to_be_bytes()[3..], &self.bits.to_be_bytes()].concat()
    }

    const fn below(self, bits: u64) -> Self {
        Self {
            depth: self.depth + 1,
            bits: self.bits << BITS | bits,
        }
    }

    /// The next bucket on the path of an id.
    fn toward(self, id: &TransactionId) -> Self {
        let first = u64::from_be_bytes(std::array::from_fn(|place| id.0[place]));
        self.below(first << (self.depth * BITS) >> (u64::BITS - BITS))
    }

    /// How many entries it holds. That differs between neighbours, or all of one depth would be full at the same checkpoint. Readers
    /// need not know it.
    fn room(self) -> usize {
        if self.depth == DEPTH_MAX {
            return usize::MAX;
        }
        // Multiples of the golden ratio spread evenly.
        let spread = (self.bits ^ u64::from(self.depth)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ENTRIES_MAX - usize::from(spread.to_be_bytes()[0]) * (ENTRIES_MAX / 2) / 256
    }

    fn add(
        self,
        snapshot: &Snapshot<'_>,
        batch: &mut Batch,
        new: &[Entry],
        lowest: Height,
    ) -> Result<(), NodeError> {
        let stored = snapshot.get(BUCKETS, &self.key())?;
        let all = merged(entries_in(stored.as_deref().unwrap_or(&[]))?, new, lowest)?;
        if all.len() <= self.room() {
            batch.put(BUCKETS, self.key(), all.into_owned().into_flattened());
            return Ok(());
        }
        if stored.is_none_or(|stored| !stored.is_empty()) {
            batch.put(BUCKETS, self.key(), []);
        }
        let mut rest = &*all;
        while let Some(first) = rest.first() {
            let below = self.toward(&id_of(first));
            let some;
            (some, rest) =
                rest.split_at(rest.partition_point(|it| self.toward(&id_of(it)) == below));
            below.add(snapshot, batch, some, lowest)?;
        }
        Ok(())
    }

    /// Whether it is still there afterwards. Those below it go first, so that every commit leaves paths whole.
    fn sweep(self, tables: &Tables, batch: &mut Batch, lowest: Height) -> Result<bool, NodeError> {
        let Some(stored) = tables.get(BUCKETS, &self.key())? else {
            return Ok(false);
        };
        let mut leads_on = false;
        for bits in (0..1 << BITS).filter(|_| self.depth < DEPTH_MAX) {
            leads_on |= self.below(bits).sweep(tables, batch, lowest)?;
        }
        let kept = merged(entries_in(&stored)?, &[], lowest)?;
        let stays = leads_on || !kept.is_empty();
        if !stays {
            batch.delete(BUCKETS, self.key());
        } else if kept.as_flattened().len() < stored.len() {
            batch.put(BUCKETS, self.key(), kept.as_flattened());
        }
        commit_if_large(tables, batch)?;
        Ok(stays)
    }
}

/// New entries among those old ones that are at `lowest` or above, in order, and of two for one id the one that counts.
fn merged<'a>(
    old: &[Entry],
    mut new: &'a [Entry],
    lowest: Height,
) -> Result<Cow<'a, [Entry]>, NodeError> {
    if old.is_empty() {
        return Ok(new.into());
    }
    let mut all = Vec::with_capacity(old.len() + new.len());
    for earlier in old {
        let (id, mut place) = (id_of(earlier), place_of(earlier)?);
        if place.height < lowest {
            continue;
        }
        while let Some((first, rest)) = new.split_first()
            && id_of(first) <= id
        {
            if id_of(first) == id {
                place = place.better(place_of(first)?);
            } else {
                all.push(*first);
            }
            new = rest;
        }
        all.push(entry(&id, place));
    }
    all.extend_from_slice(new);
    Ok(all.into())
}

fn entries_in(stored: &[u8]) -> Result<&[Entry], NodeError> {
    match stored.as_chunks() {
        (entries, []) => Ok(entries),
        _ => Err(NodeError::StoredOutcome),
    }
}

fn id_of(entry: &Entry) -> TransactionId {
    TransactionId(*entry.first_chunk().expect("an entry begins with its id"))
}

fn place_of(entry: &Entry) -> Result<Place, NodeError> {
    place_in(&entry[TransactionId::LENGTH..])
}

fn place_in(stored: &[u8]) -> Result<Place, NodeError> {
    Place::from_bytes(stored).ok_or(NodeError::StoredOutcome)
}

#[cfg(test)]
mod tests;
