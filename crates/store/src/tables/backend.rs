//! redb's storage: on a file of any [`Disk`](crate::disk::Disk), and with writes that wait for room.

use std::fmt;
use std::io;
use std::ops::Bound;
use std::sync::Arc;

use redb::{BackendError, StorageBackend};

use crate::disk::{DiskError, DiskFile};

/// A file of a disk as storage for [`Tables`](super::Tables): with a [`MemoryDisk`](crate::disk::MemoryDisk), tables whose commits
/// a test can interrupt and tear. It does not lock.
#[derive(Debug)]
pub struct DiskBackend<F>(F);

impl<F: DiskFile> DiskBackend<F> {
    /// Uses an open file.
    #[must_use]
    pub fn new(file: F) -> Self {
        Self(file)
    }
}

impl<F: DiskFile> StorageBackend for DiskBackend<F> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.length()?)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(self.0.read_at(offset, out)?)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        Ok(self.0.set_len(len)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.0.sync()?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.0.write_at(offset, data)?)
    }
}

impl From<DiskError> for BackendError {
    fn from(error: DiskError) -> Self {
        io::Error::from(error).into()
    }
}

impl From<BackendError> for DiskError {
    fn from(error: BackendError) -> Self {
        io::Error::from(error).into()
    }
}

/// A write that can be tried again.
pub type Write<'a> = dyn FnMut() -> Result<(), DiskError> + 'a;

type Wait = dyn Fn(&mut Write<'_>) -> Result<(), DiskError> + Send + Sync;

/// What becomes of a write that finds the disk full. Without patience it fails, and redb refuses everything until the tables are
/// opened again.
#[derive(Clone, Default)]
pub struct Patience(Option<Arc<Wait>>);

impl Patience {
    /// Hands every write to `wait`, which may try it again as long as the error [passes](DiskError::passes).
    #[must_use]
    pub fn new(
        wait: impl Fn(&mut Write<'_>) -> Result<(), DiskError> + Send + Sync + 'static,
    ) -> Self {
        Self(Some(Arc::new(wait)))
    }

    fn run(&self, write: &mut Write<'_>) -> Result<(), DiskError> {
        match &self.0 {
            Some(wait) => wait(write),
            None => write(),
        }
    }
}

impl fmt::Debug for Patience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "waits" } else { "none" })
    }
}

/// A storage whose writes have patience. A write that failed for want of room has harmed nothing: the same bytes go to the same place
/// once more. After a failed sync nobody knows what is durable, so that is never repeated.
#[derive(Debug)]
pub(super) struct Patient<B> {
    pub(super) storage: B,
    pub(super) patience: Patience,
}

impl<B: StorageBackend> StorageBackend for Patient<B> {
    fn len(&self) -> Result<u64, BackendError> {
        self.storage.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.storage.read(offset, out)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut write = || Ok(self.storage.set_len(len)?);
        Ok(self.patience.run(&mut write)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.storage.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut write = || Ok(self.storage.write(offset, data)?);
        Ok(self.patience.run(&mut write)?)
    }

    fn close(&self) -> Result<(), BackendError> {
        self.storage.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.storage.try_lock_range(start, end)
    }

    fn try_lock_shared_range(
        &self,
        start: Bound<u64>,
        end: Bound<u64>,
    ) -> Result<bool, BackendError> {
        self.storage.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.storage.lock_range(start, end)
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
