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
    path: PathBuf,
    /// None where the directory cannot be opened, of which whoever uses it tells.
    directory: Option<File>,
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
            path: path.to_owned(),
            directory,
            made,
        })
    }

    /// This lock if it is on `path`, or else one that is.
    ///
    /// # Errors
    /// [`DirectoryInUse`].
    #[inline]
    pub fn follow(self, path: &Path) -> Result<Self, DirectoryInUse> {
        if self.directory.is_some() && self.path == path {
            return Ok(self);
        }
        // The same directory may have got another name.
        drop(self);
        Self::take(path)
    }
}

impl Drop for DirectoryLock {
    /// A start that was refused, perhaps for a slip in `data_dir`, leaves no empty directory behind.
    fn drop(&mut self) {
        for path in &self.made {
            let _ = fs::remove_dir(path);
        }
        // Closing is not enough while a child that is being started has the descriptor too.
        if let Some(directory) = &self.directory {
            let _ = directory.unlock();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lock_follows_to_another_directory_or_name() {
        let place = tempfile::tempdir().unwrap();
        let [first, second, renamed] = ["a", "b", "c"].map(|name| place.path().join(name));
        let is_held = |path| DirectoryLock::take(path).is_err();

        let lock = DirectoryLock::take(&first).unwrap().follow(&first).unwrap();
        assert!(is_held(&first));
        let lock = lock.follow(&second).unwrap();
        assert_eq!((is_held(&first), is_held(&second)), (false, true));
        fs::rename(&second, &renamed).unwrap();
        let lock = lock.follow(&renamed).unwrap();
        assert!(is_held(&renamed));

        let _other = DirectoryLock::take(&first).unwrap();
        assert!(lock.follow(&first).is_err());
    }

    #[test]
    fn a_directory_that_could_not_be_made_is_locked_later() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("data");
        fs::write(&path, "in the way").unwrap();
        let lock = DirectoryLock::take(&path).unwrap();
        fs::remove_file(&path).unwrap();
        let _lock = lock.follow(&path).unwrap();
        assert!(DirectoryLock::take(&path).is_err());
    }
}
