//! What cannot be read is not lost. A start goes by which files are there, so this is ruled out first: after a restore as root, or with
//! a volume that is not mounted, it would advise to give up a sound store.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::store::{IDENTITY_FILE, LOG_DIRECTORY, TABLES_FILE};
use crate::kept;

/// Something is there, and this process does not get at it.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    /// Its owner or its mode is in the way.
    #[error(
        "{} belongs to user {owner}, has mode {mode:04o}, and this user may not read it: correct that with chown or chmod, or run the \
         command as the validator's user. Nothing is lost by it",
        path.display()
    )]
    Denied {
        /// The file or directory.
        path: PathBuf,
        /// Its user's number.
        owner: u32,
        /// Its permissions.
        mode: u32,
    },
    /// A link leads nowhere.
    #[error("{} is a link to {}, which is not there: is its volume mounted?", path.display(), target.display())]
    Dangling {
        /// The link.
        path: PathBuf,
        /// What it says.
        target: PathBuf,
    },
    /// A file is where the data directory is to be.
    #[error("{} is no directory: correct `data_dir`", .0.display())]
    NoDirectory(PathBuf),
    /// The system has another reason.
    #[error("{} cannot be read: {error}", path.display())]
    Other {
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
}

/// Requires that a data directory, its log and its tables can be read, as far as they are there. Not for a process that has the
/// tables open: it would lose their lock.
///
/// # Errors
/// [`AccessError`]: the first thing that cannot.
#[inline]
pub fn store(directory: &Path) -> Result<(), AccessError> {
    // From the root down: the first obstacle hides all below it.
    let places: Vec<&Path> = directory.ancestors().collect();
    for place in places.into_iter().rev() {
        if place.exists() && !place.is_dir() {
            return Err(AccessError::NoDirectory(place.to_owned()));
        }
        require(place, fs::metadata(place.join(".")))?;
    }
    let parts = [IDENTITY_FILE, TABLES_FILE, LOG_DIRECTORY].map(|name| directory.join(name));
    readable(directory)?;
    parts.iter().try_for_each(|path| readable(path))
}

/// The same of the store, and of the keys that the validator has made for itself.
///
/// # Errors
/// [`AccessError`]: the first thing that cannot.
#[inline]
pub fn store_and_keys(directory: &Path) -> Result<(), AccessError> {
    store(directory)?;
    let keys = directory.join(kept::DIRECTORY);
    readable(&keys)?;
    let mut files = fs::read_dir(keys).into_iter().flatten().flatten();
    files.try_for_each(|file| readable(&file.path()))
}

#[inline]
fn readable(path: &Path) -> Result<(), AccessError> {
    match fs::metadata(path) {
        // By this name it must be entered, too.
        Ok(found) if found.is_dir() => require(path, File::open(path.join("."))),
        Ok(found) if found.is_file() => require(path, File::open(path)),
        // A pipe would be waited for.
        other => require(path, other),
    }
}

/// Explains what has come of trying a path.
#[inline]
fn require<T>(path: &Path, tried: io::Result<T>) -> Result<(), AccessError> {
    let Err(error) = tried else {
        return Ok(());
    };
    let path = path.to_owned();
    match (error.kind(), fs::metadata(&path)) {
        (ErrorKind::NotFound, _) => match fs::read_link(&path) {
            Ok(target) => Err(AccessError::Dangling { path, target }),
            Err(_) => Ok(()),
        },
        (ErrorKind::PermissionDenied, Ok(found)) => Err(AccessError::Denied {
            path,
            owner: found.uid(),
            mode: found.mode() & 0o7777,
        }),
        _ => Err(AccessError::Other { path, error }),
    }
}
