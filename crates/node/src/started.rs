//! What a validator leaves behind when it starts: a mark beside the key store of its share, and in its data directory where that key
//! store is.
//!
//! Whoever finds the mark and an empty data directory has lost one, and could contradict what it said before. The same share may serve
//! for several terms, so the mark says which was the last. And as long as it does not say that the share's term is over, the share is
//! needed. A configuration may name another validator's share, so the mark also says whose it is.

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use quorate_files::config::Config;
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_types::{Committee, Epoch, IdentityKey};

/// What the mark says, to people who wonder about the file.
const TEXT: &str = "A validator has run with this share. If its data directory is lost, start it with --lost-disk.\n";
/// How the line begins that has the epoch. Marks of older programs have none.
const EPOCH: &str = "epoch ";
/// How the line begins that has chain and identity. Marks of older programs have none.
const VALIDATOR: &str = "validator ";
/// The line that stands there from the operator's word that the disk is lost until the log has it.
const LOST: &str = "lost";
/// What it says once the validator goes on with another share, or not at all.
const OVER: &[u8] =
    b"A validator has run with this share, in a term that is over: the share can be erased.\n";
/// File in the data directory with the path of the share's key store. It is relative for one in that directory, which may be copied.
const SHARE: &str = "share";

/// A validator, and the committee that sits as far as it knows. It need not be a member.
#[derive(Clone, Copy)]
pub(crate) struct Runner<'a> {
    pub(crate) committee: &'a Committee,
    pub(crate) identity: &'a IdentityKey,
}

impl Runner<'_> {
    fn name(self) -> String {
        format!(
            "{} {}",
            self.committee.chain().to_hex(),
            self.identity.to_hex()
        )
    }

    /// Whether a mark names nobody else.
    fn may_own(self, mark: &str) -> bool {
        line(mark, VALIDATOR).is_none_or(|name| name == self.name())
    }

    /// Whether it has run with a share, and only in terms that are over. A mark that cannot be read says no such thing.
    #[inline]
    pub(crate) fn has_spent(self, share: &Path) -> bool {
        let is_over = |mark: &str| epoch_in(mark).is_none_or(|last| last < self.committee.epoch());
        read(share).is_ok_and(|mark| self.may_own(&mark) && is_over(&mark))
    }

    /// Whether a share is another's, or has served after the present epoch, or may be: the data directory is another's or an old copy then.
    #[inline]
    pub(crate) fn must_spare(self, share: &Path) -> bool {
        let is_later = |mark: &str| epoch_in(mark) > Some(self.committee.epoch());
        match read(share) {
            Ok(mark) => !self.may_own(&mark) || is_later(&mark),
            Err(error) => error.kind() != ErrorKind::NotFound,
        }
    }
}

/// Why a validator may not start, or whether it has ever started is not known.
#[derive(Debug, thiserror::Error)]
pub enum StartedError {
    /// The data directory is empty, and must not be.
    #[error(
        "{}: the data directory is empty or has no log, but a validator has run with this share before ({} says so). See that \
         `data_dir` is right, and delete no earlier one: after a turn its `keys` has the only share. If the log alone is gone, put it \
         back, or move tables.redb and store-id away as well. If the directory was lost, or is restored from a backup or by `quorate \
         db import`, start once with --lost-disk: the validator then asks the others what they hold from it before it proposes anything",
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
    // A log that cannot be looked for may be lost.
    let empty = crate::runtime::lacks_log(&config.data_dir).unwrap_or(true);
    let was_told = read(&config.share_keystore).is_ok_and(|mark| says_lost(&mark));
    if empty && !lost && !was_told && mark.exists() {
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
    let Ok(mark) = read(&config.share_keystore) else {
        return mark_of(&config.share_keystore).exists();
    };
    epoch_in(&mark).is_none_or(|last| last >= epoch)
}

/// Whether the disk is lost: by the operator's word now (`told`), or at a start that ended before the log had it. To be called before
/// the store is opened, which makes an empty directory look used. [`mark`] takes the word away.
#[inline]
pub(crate) fn keep_loss(config: &Config, told: bool) -> Result<bool, StartedError> {
    let path = mark_of(&config.share_keystore);
    let mark = match read(&config.share_keystore) {
        Ok(mark) => mark,
        Err(error) if error.kind() == ErrorKind::NotFound => TEXT.to_owned(),
        Err(source) => return Err(WriteError::Io { path, source }.into()),
    };
    let is_kept = says_lost(&mark);
    if told && !is_kept {
        write_changed(&path, format!("{mark}{LOST}\n").as_bytes())?;
    }
    Ok(told || is_kept)
}

/// Marks that a validator runs with the share. To be called once the log is there and before anything leaves: a start that
/// failed earlier leaves no mark, so that it can be repeated.
#[inline]
pub(crate) fn mark(config: &Config, runner: Runner<'_>) -> Result<(), StartedError> {
    let present = runner.committee.epoch();
    let before = read(&config.share_keystore).ok();
    // A store that is lost or old begins in an earlier term than the share has served in.
    let last = before.filter(|mark| runner.may_own(mark));
    let epoch = last.and_then(|mark| epoch_in(&mark));
    let epoch = epoch.map_or(present, |last| last.max(present));
    let text = format!("{TEXT}{EPOCH}{epoch}\n{VALIDATOR}{}\n", runner.name());
    write_changed(&mark_of(&config.share_keystore), text.as_bytes())?;
    if let Ok(share) = std::fs::canonicalize(&config.share_keystore) {
        let data_dir = std::fs::canonicalize(&config.data_dir).ok();
        let inside = data_dir.and_then(|data_dir| share.strip_prefix(data_dir).ok());
        let share = inside.unwrap_or(&share);
        write_changed(&config.data_dir.join(SHARE), share.as_os_str().as_bytes())?;
    }
    Ok(())
}

/// Notes that no validator needs the share any more, if this one did.
#[inline]
pub(crate) fn release(share: &Path, runner: Runner<'_>) {
    if !runner.has_spent(share) {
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
    (mark.exists() && !is_released(share)).then_some(mark)
}

/// Whether a validator has run with a share, and has gone on without it.
#[must_use]
#[inline]
pub fn is_released(share: &Path) -> bool {
    std::fs::read(mark_of(share)).is_ok_and(|text| text == OVER)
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

fn read(share: &Path) -> std::io::Result<String> {
    std::fs::read_to_string(mark_of(share))
}

/// The rest of the line that begins so.
fn line<'a>(mark: &'a str, beginning: &str) -> Option<&'a str> {
    mark.lines().find_map(|line| line.strip_prefix(beginning))
}

fn says_lost(mark: &str) -> bool {
    mark.lines().any(|line| line == LOST)
}

fn epoch_in(mark: &str) -> Option<Epoch> {
    line(mark, EPOCH)?.parse().ok().map(Epoch)
}

/// Where the share was that the validator last ran with.
#[inline]
pub(crate) fn last_share(data_dir: &Path) -> Option<PathBuf> {
    let path = std::fs::read(data_dir.join(SHARE)).ok()?;
    Some(data_dir.join(OsStr::from_bytes(&path)))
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
pub(crate) mod tests;
