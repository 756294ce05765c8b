//! What a validator leaves behind when it starts: a mark beside the key store of its share, and in its data directory where that key
//! store is.
//!
//! Whoever finds the mark and an empty data directory has lost one, and could contradict what it said before. The same share may serve
//! for several terms, so the mark says which was the last. And as long as it does not say that the share's term is over, the share is
//! needed.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use quorate_files::config::Config;
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_types::Epoch;

/// What the mark says, to people who wonder about the file.
const TEXT: &[u8] = b"A validator has run with this share. If its data directory is lost, start it with --lost-disk.\n";
/// How the line begins that has the epoch. Marks of older programs have none.
const EPOCH: &str = "epoch ";
/// What it says once the validator goes on with another share, or not at all.
const OVER: &[u8] =
    b"A validator has run with this share, in a term that is over: the share can be erased.\n";
/// File in the data directory with the path of the share's key store.
const SHARE: &str = "share";

/// Why a validator may not start, or whether it has ever started is not known.
#[derive(Debug, thiserror::Error)]
pub enum StartedError {
    /// The data directory is empty, and must not be.
    #[error(
        "{}: the data directory is empty, but a validator has run with this share before ({} says so). If the directory was \
         lost, or is restored from a backup, start once with --lost-disk: the validator then asks the others what they hold \
         from it before it proposes anything",
        data_dir.display(), mark.display()
    )]
    DataLost {
        /// The data directory.
        data_dir: PathBuf,
        /// The mark.
        mark: PathBuf,
    },
    /// The mark cannot be written.
    #[error(transparent)]
    Mark(#[from] WriteError),
}

/// Makes sure that an empty data directory is that of a validator that never ran, or that the operator knows better
/// (`lost`).
#[inline]
pub(crate) fn check(config: &Config, lost: bool) -> Result<(), StartedError> {
    let mark = mark_of(&config.share_keystore);
    let log = config.data_dir.join(crate::runtime::LOG_DIRECTORY);
    let empty = std::fs::read_dir(log).map_or(true, |mut files| files.next().is_none());
    if empty && !lost && mark.exists() {
        return Err(StartedError::DataLost {
            data_dir: config.data_dir.clone(),
            mark,
        });
    }
    Ok(())
}

/// Whether a validator has run with this share in this epoch, or may have.
#[inline]
pub(crate) fn has_run(config: &Config, epoch: Epoch) -> bool {
    let Ok(text) = std::fs::read_to_string(mark_of(&config.share_keystore)) else {
        return mark_of(&config.share_keystore).exists();
    };
    let last = text
        .lines()
        .find_map(|line| line.strip_prefix(EPOCH)?.parse().ok());
    last.is_none_or(|last: u64| last >= epoch.0)
}

/// Marks that a validator runs with the share. To be called once the log is there and before anything leaves: a start that
/// failed earlier leaves no mark, so that it can be repeated.
#[inline]
pub(crate) fn mark(config: &Config, epoch: Epoch) -> Result<(), StartedError> {
    let text = [TEXT, format!("{EPOCH}{epoch}\n").as_bytes()].concat();
    write_changed(&mark_of(&config.share_keystore), &text)?;
    if let Ok(share) = std::fs::canonicalize(&config.share_keystore) {
        write_changed(&config.data_dir.join(SHARE), share.as_os_str().as_bytes())?;
    }
    Ok(())
}

/// Notes that no validator needs the share any more, if one did.
#[inline]
pub(crate) fn release(share: &Path) {
    if needed(share).is_none() {
        return;
    }
    if let Err(error) = write_changed(&mark_of(share), OVER) {
        tracing::warn!(%error, "the old share is not noted as one that can be erased");
    }
}

/// The mark by which a validator still needs a share, if there is one.
#[must_use]
#[inline]
pub fn needed(share: &Path) -> Option<PathBuf> {
    let mark = mark_of(share);
    let over = std::fs::read(&mark).is_ok_and(|text| text == OVER);
    (mark.exists() && !over).then_some(mark)
}

/// Removes the mark of a share that is no more.
pub(crate) fn forget(share: &Path) {
    // Best effort: a mark beside nothing says nothing.
    let _ = std::fs::remove_file(mark_of(share));
}

/// Whether a validator has ever run with a share.
pub(crate) fn has_mark(share: &Path) -> bool {
    mark_of(share).exists()
}

/// Where the share was that the validator last ran with.
#[inline]
pub(crate) fn last_share(data_dir: &Path) -> Option<PathBuf> {
    let path = std::fs::read(data_dir.join(SHARE)).ok()?;
    Some(PathBuf::from(OsStr::from_bytes(&path)))
}

#[inline]
fn write_changed(path: &Path, text: &[u8]) -> Result<(), WriteError> {
    if std::fs::read(path).is_ok_and(|found| found == text) {
        return Ok(());
    }
    write_file(path, text, Audience::Everybody, Existing::Replace)
}

/// The mark's file.
fn mark_of(share: &Path) -> PathBuf {
    let mut name = share.file_name().unwrap_or_default().to_owned();
    name.push(".started");
    share.with_file_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_directory_is_taken_once_and_then_only_if_it_is_known_to_be_lost() {
        let directory = tempfile::tempdir().unwrap();
        let config = Config {
            data_dir: directory.path().join("data"),
            share_keystore: directory.path().join("share.json"),
            ..Config::default()
        };
        check(&config, false).unwrap();
        check(&config, false).expect("a start that failed can be repeated");
        mark(&config, Epoch(0)).unwrap();
        let lost = check(&config, false);
        assert!(
            matches!(lost, Err(StartedError::DataLost { .. })),
            "{lost:?}"
        );
        check(&config, true).unwrap();
        let log = config.data_dir.join("log");
        std::fs::create_dir_all(&log).unwrap();
        assert!(check(&config, false).is_err(), "still no log");
        std::fs::write(log.join("0"), b"something").unwrap();
        check(&config, false).unwrap();
        assert!(directory.path().join("share.json.started").exists());
    }

    #[test]
    fn a_share_is_needed_until_its_term_is_over() {
        let directory = tempfile::tempdir().unwrap();
        let config = Config {
            data_dir: directory.path().to_owned(),
            share_keystore: directory.path().join("share.json"),
            ..Config::default()
        };
        let share = &config.share_keystore;
        assert_eq!(needed(share), None);
        release(share);
        assert!(!has_run(&config, Epoch(0)), "nobody ran");
        std::fs::write(share, "a key store").unwrap();
        mark(&config, Epoch(3)).unwrap();
        assert!(needed(share).is_some());
        assert!(has_run(&config, Epoch(3)));
        assert!(!has_run(&config, Epoch(4)), "the same share, a new term");
        write_changed(&mark_of(share), TEXT).unwrap();
        assert!(
            has_run(&config, Epoch(4)),
            "an older program does not say when"
        );
        let last = last_share(&config.data_dir).unwrap();
        assert_eq!(last, share.canonicalize().unwrap());
        release(share);
        assert_eq!(needed(share), None);
        assert!(has_run(&config, Epoch(3)));
        mark(&config, Epoch(4)).unwrap();
        assert!(needed(share).is_some(), "it runs again");
    }
}
