//! One process for a data directory. The tables have a lock of their own, but are closed while a validator stands by, asks for its
//! share, or goes from one term to the next; and just then it makes and destroys keys there.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use super::store::create_directory;

/// Another process holds the lock.
#[derive(Debug, thiserror::Error)]
#[error("another process runs on {}: stop one of the two, or correct `data_dir`", .0.display())]
pub struct DirectoryInUse(PathBuf);

/// Held until it is dropped, or the process ends in whatever way. It is on the directory itself: it takes no room on a full disk, and
/// no copy has it.
pub struct DirectoryLock {
    /// None where the directory cannot be opened, of which the start tells, or the file system has no such locks.
    _directory: Option<File>,
    /// The directory and those above it, as far as they were made for this.
    made: Vec<PathBuf>,
}

impl DirectoryLock {
    /// Makes the directory if it is not there.
    ///
    /// # Errors
    /// [`DirectoryInUse`].
    #[inline]
    pub fn take(path: &Path) -> Result<Self, DirectoryInUse> {
        let missing = path.ancestors().take_while(|path| !path.exists());
        let made = missing.map(Path::to_owned).collect();
        let directory = create_directory(path).and_then(|()| File::open(path)).ok();
        match directory.as_ref().map(File::try_lock) {
            Some(Err(TryLockError::WouldBlock)) => return Err(DirectoryInUse(path.to_owned())),
            Some(Err(TryLockError::Error(error))) => {
                let directory = path.display();
                tracing::warn!(%directory, %error, "the data directory cannot be locked: see to it that one process runs on it");
            }
            Some(Ok(())) | None => {}
        }
        Ok(Self {
            _directory: directory,
            made,
        })
    }
}

impl Drop for DirectoryLock {
    /// A start that was refused, perhaps for a slip in `data_dir`, leaves no empty directory behind.
    fn drop(&mut self) {
        for path in &self.made {
            let _ = fs::remove_dir(path);
        }
    }
}
