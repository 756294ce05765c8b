//! Keeps validators and a change of their passphrase apart: one that runs seals its next share with the passphrase that it started with.
//!
//! The lock is on the identity's key store, which a validator has from its first moment, in every term and for every shard.

use std::fs::{self, File, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind};
use quorate_console::tell;

/// Held until it is dropped. There is none on a file that cannot be opened, of which whoever reads it tells, nor where the file system has
/// no locks.
pub(crate) struct IdentityLock {
    file: Option<File>,
}

impl IdentityLock {
    /// For a validator, beside any others.
    pub(crate) fn to_run(path: &Path) -> Result<Self, Failure> {
        let busy = "its passphrase is being changed: start when that is done";
        Self::take(path, File::try_lock_shared, busy)
    }

    /// For whoever replaces the key store.
    pub(crate) fn to_change(path: &Path) -> Result<Self, Failure> {
        let busy = "a validator runs with it, or its passphrase is being changed: stop that first";
        let lock = Self::take(path, File::try_lock, busy)?;
        if lock.file.is_none() && path.is_file() {
            let path = path.display();
            tell!("warning: {path} cannot be locked: see to it that no validator runs with it");
        }
        Ok(lock)
    }

    fn take(
        path: &Path,
        lock: fn(&File) -> Result<(), TryLockError>,
        busy: &str,
    ) -> Result<Self, Failure> {
        // A pipe would be waited for.
        while path.is_file()
            && let Ok(file) = File::open(path)
        {
            match lock(&file) {
                Ok(()) if is_replaced(&file, path) => {}
                Ok(()) => return Ok(Self { file: Some(file) }),
                Err(TryLockError::WouldBlock) => {
                    let error = anyhow!("{} is in use: {busy}", path.display());
                    return Err(Failure::new(Kind::Busy, error));
                }
                Err(TryLockError::Error(_)) => break,
            }
        }
        Ok(Self { file: None })
    }
}

/// Whether a change has ended between opening and locking.
fn is_replaced(file: &File, path: &Path) -> bool {
    matches!((file.metadata(), fs::metadata(path)), (Ok(held), Ok(named)) if held.ino() != named.ino())
}
