//! A storage that is read and never written: what redb changes on opening stays in memory. So tables can be looked into on a
//! read-only file system, also after a crash.

use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::sync::{Mutex, MutexGuard, PoisonError};

use redb::{BackendError, StorageBackend};

/// Bytes that are kept together once one of them was written.
const PIECE_BYTES: u64 = 4_096;

type Piece = Box<[u8]>;

/// Another storage with changes in memory on top.
#[derive(Debug)]
pub(super) struct Unchanged<B> {
    storage: B,
    changed: Mutex<Changed>,
}

#[derive(Debug)]
struct Changed {
    /// Bytes of the storage that still count: it may have been cut.
    below: u64,
    len: u64,
    pieces: BTreeMap<u64, Piece>,
}

impl<B: StorageBackend> Unchanged<B> {
    pub(super) fn new(storage: B) -> Result<Self, BackendError> {
        let len = storage.len()?;
        let changed = Changed {
            below: len,
            len,
            pieces: BTreeMap::new(),
        };
        Ok(Self {
            storage,
            changed: Mutex::new(changed),
        })
    }

    fn changed(&self) -> MutexGuard<'_, Changed> {
        // A piece is whole before it is in the map.
        self.changed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fills `out` with what lies below the changes; zeros where nothing does.
    fn read_below(&self, below: u64, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let there = below.saturating_sub(offset).min(out.len() as u64);
        let (there, beyond) = out.split_at_mut(as_usize(there));
        beyond.fill(0);
        if there.is_empty() {
            return Ok(());
        }
        self.storage.read(offset, there)
    }
}

/// The pieces that a range touches: each with the part of the range in it, as offsets in the piece and in the range.
fn pieces(offset: u64, len: usize) -> impl Iterator<Item = (u64, usize, std::ops::Range<usize>)> {
    let end = offset + len as u64;
    (offset / PIECE_BYTES..end.div_ceil(PIECE_BYTES)).map(move |piece| {
        let from = offset.max(piece * PIECE_BYTES);
        let to = end.min((piece + 1) * PIECE_BYTES);
        let within = as_usize(from - piece * PIECE_BYTES);
        (
            piece,
            within,
            as_usize(from - offset)..as_usize(to - offset),
        )
    })
}

fn as_usize(bytes: u64) -> usize {
    usize::try_from(bytes).expect("no more than what is in memory")
}

impl<B: StorageBackend> StorageBackend for Unchanged<B> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.changed().len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let changed = self.changed();
        let end = offset.checked_add(out.len() as u64);
        if end.is_none_or(|end| end > changed.len) {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        self.read_below(changed.below, offset, out)?;
        for (piece, within, part) in pieces(offset, out.len()) {
            if let Some(bytes) = changed.pieces.get(&piece) {
                let len = part.len();
                out[part].copy_from_slice(&bytes[within..within + len]);
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut changed = self.changed();
        if len < changed.len {
            changed.below = changed.below.min(len);
            drop(changed.pieces.split_off(&len.div_ceil(PIECE_BYTES)));
            if let Some(last) = changed.pieces.get_mut(&(len / PIECE_BYTES)) {
                last[as_usize(len % PIECE_BYTES)..].fill(0);
            }
        }
        changed.len = len;
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut changed = self.changed();
        for (piece, within, part) in pieces(offset, data.len()) {
            let mut bytes = match changed.pieces.remove(&piece) {
                Some(bytes) => bytes,
                None => {
                    let mut bytes = vec![0; as_usize(PIECE_BYTES)].into_boxed_slice();
                    self.read_below(changed.below, piece * PIECE_BYTES, &mut bytes)?;
                    bytes
                }
            };
            bytes[within..within + part.len()].copy_from_slice(&data[part]);
            changed.pieces.insert(piece, bytes);
        }
        changed.len = changed.len.max(offset + data.len() as u64);
        Ok(())
    }

    fn close(&self) -> Result<(), BackendError> {
        self.storage.close()
    }

    // Whoever writes excludes all others; those who only read do not exclude each other.

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.storage.try_lock_shared_range(start, end)
    }

    fn try_lock_shared_range(
        &self,
        start: Bound<u64>,
        end: Bound<u64>,
    ) -> Result<bool, BackendError> {
        self.storage.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.storage.lock_shared_range(start, end)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.storage.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.storage.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.storage.query_lock_range(start, end)
    }
}
