//! What cannot be read is not lost. A start goes by which files are there, so this is ruled out first: after a restore as root, or with
//! a volume that is not mounted, it would advise to give up a sound store.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::evidence::EVIDENCE_FILE;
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
    if let Some(file) = directory.ancestors().find(|place| place.is_file()) {
        return Err(AccessError::NoDirectory(file.to_owned()));
    }
    place(directory)?;
    let log = directory.join(LOG_DIRECTORY);
    readable(&directory.join(IDENTITY_FILE))?;
    readable(&directory.join(TABLES_FILE))?;
    readable(&log)?;
    // What else lies there is not read.
    let mut segments = files_in(&log).filter(|path| path.extension().is_some_and(|it| it == "wal"));
    segments.try_for_each(|path| readable(&path))
}

/// The same of the store, and of what else a start needs there: the evidence, and the keys that the validator has made for itself.
///
/// # Errors
/// [`AccessError`]: the first thing that cannot.
#[inline]
pub fn data(directory: &Path) -> Result<(), AccessError> {
    store(directory)?;
    let keys = directory.join(kept::DIRECTORY);
    readable(&directory.join(EVIDENCE_FILE))?;
    readable(&keys)?;
    files_in(&keys).try_for_each(|path| readable(&path))
}

/// The same of one file or directory, and of the way to it.
///
/// # Errors
/// [`AccessError`]: the obstacle that is nearest to the root, for it hides all below it.
#[inline]
pub fn place(path: &Path) -> Result<(), AccessError> {
    let folders: Vec<&Path> = path.ancestors().skip(1).collect();
    for folder in folders.into_iter().rev() {
        require(folder, fs::metadata(folder.join(".")))?;
    }
    readable(path)
}

#[inline]
fn files_in(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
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
