//! Files of text as people save them, and files that appear whole or not at all.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// How the name of a file begins while it is written, and how many random characters follow.
const UNFINISHED: &str = ".tmp";
const UNFINISHED_RANDOM: usize = 6;

/// Who may read a new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Its owner alone: mode 0600.
    Owner,
    /// Everybody: mode 0644.
    Everybody,
}

/// What to do when the file exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existing {
    /// Refuse: the old content may be the only copy of a key.
    Keep,
    /// Replace it in one step.
    Replace,
}

/// A file could not be written; what was there before is still there.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The file exists and may not be replaced.
    #[error("{} exists already: choose another place or move it away first", path.display())]
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// The file is a key store.
    #[error("{} is a key store, and is not written over: choose another place", path.display())]
    Key {
        /// The file.
        path: PathBuf,
    },
    /// The file is a sealing key or a passphrase.
    #[error("{} opens a key store, and is not written over: choose another place", path.display())]
    Opener {
        /// The file.
        path: PathBuf,
    },
    /// The operating system refused.
    #[error("cannot write {}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// Its answer.
        source: io::Error,
    },
}

/// What some editors put before a text in UTF-8.
pub(crate) const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Reads a file that people write or edit: see [`text`].
///
/// # Errors
/// What the operating system says, and that of [`text`].
pub fn read_text(path: &Path) -> io::Result<String> {
    let bytes = std::fs::read(path)?;
    text(&bytes).map(str::to_owned)
}

/// The text in the bytes of a file, without a byte-order mark. Everything that people may have had in an editor goes through here.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`], which names the encoding or the line that is not UTF-8, or says that this is no text at all.
pub fn text(bytes: &[u8]) -> io::Result<&str> {
    let refused = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
    let marked = matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    // Without a mark, every other byte of such a file is zero where it is plain.
    let wide = matches!(bytes, [0, first, ..] | [first, 0, ..] if first.is_ascii_whitespace() || !first.is_ascii_control());
    if marked || wide {
        let why = "it is UTF-16 text, which some editors call \"Unicode\": save it as UTF-8";
        return Err(refused(why.to_owned()));
    }
    // Saving such a file in another encoding would ruin it.
    let binary = || refused("it is not text".to_owned());
    if bytes.iter().take(2).any(|byte| *byte == 0) {
        return Err(binary());
    }
    let text = std::str::from_utf8(bytes).map_err(|error| {
        if bytes.contains(&0) {
            return binary();
        }
        let before = &bytes[..error.valid_up_to()];
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        refused(format!("line {line} is not UTF-8 text: save it as UTF-8"))
    })?;
    Ok(text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text))
}

/// Writes a file by way of a temporary one beside it, and returns once content and name are on the disk.
///
/// # Errors
/// [`WriteError`].
pub fn write_file(
    path: &Path,
    content: &[u8],
    audience: Audience,
    existing: Existing,
) -> Result<(), WriteError> {
    // No buffer, which would keep a copy of a secret.
    write_whole(path, audience, existing, |file| {
        file.write_all(content).map_err(|source| WriteError::Io {
            path: path.to_owned(),
            source,
        })
    })
}

/// As [`write_file`], with a content that `write` makes piece by piece. If that fails, there is no file.
///
/// # Errors
/// Those of `write`, and [`WriteError`].
pub fn write_file_with<T, E: From<WriteError>>(
    path: &Path,
    audience: Audience,
    existing: Existing,
    write: impl FnOnce(&mut dyn Write) -> Result<T, E>,
) -> Result<T, E> {
    write_whole(path, audience, existing, |file| {
        let mut buffered = BufWriter::new(file);
        let written = write(&mut buffered)?;
        buffered.flush().map_err(|source| WriteError::Io {
            path: path.to_owned(),
            source,
        })?;
        Ok(written)
    })
}

fn write_whole<T, E: From<WriteError>>(
    path: &Path,
    audience: Audience,
    existing: Existing,
    write: impl FnOnce(&mut dyn Write) -> Result<T, E>,
) -> Result<T, E> {
    let failed = |source| WriteError::Io {
        path: path.to_owned(),
        source,
    };
    if path.is_dir() || path.as_os_str().as_encoded_bytes().ends_with(b"/") {
        let why = "that names a directory: add the file's name";
        return Err(failed(io::Error::new(io::ErrorKind::IsADirectory, why)).into());
    }
    let directory = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    // The temporary file is made with mode 0600, so that a secret is never readable by others, not even briefly.
    let mut builder = tempfile::Builder::new();
    let builder = builder.prefix(UNFINISHED).rand_bytes(UNFINISHED_RANDOM);
    let made = builder.tempfile_in(directory);
    let mut file = made.map_err(|error| match error.kind() {
        // The error itself names the temporary file, which nobody has asked for.
        kind @ io::ErrorKind::NotFound => failed(io::Error::new(
            kind,
            format!("there is no directory {}", directory.display()),
        )),
        _ => failed(error),
    })?;
    let written = write(&mut file)?;
    if audience == Audience::Everybody {
        let mode = std::fs::Permissions::from_mode(0o644);
        file.as_file().set_permissions(mode).map_err(failed)?;
    }
    file.as_file().sync_all().map_err(failed)?;
    let persisted = match existing {
        Existing::Keep => file.persist_noclobber(path),
        Existing::Replace => file.persist(path),
    };
    if let Err(error) = persisted {
        let refused = match error.error.kind() {
            io::ErrorKind::AlreadyExists => WriteError::Exists {
                path: path.to_owned(),
            },
            _ => failed(error.error),
        };
        return Err(refused.into());
    }
    File::open(directory)
        .and_then(|directory| directory.sync_all())
        .map_err(failed)?;
    Ok(written)
}

/// Whether this is the name that a file keeps if [`write_file`] is killed.
#[must_use]
pub fn is_unfinished(name: &std::ffi::OsStr) -> bool {
    let rest = name.to_str().and_then(|it| it.strip_prefix(UNFINISHED));
    rest.is_some_and(|rest| rest.len() == UNFINISHED_RANDOM)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_full_disk_takes_half_of_leaves_no_file_and_the_old_one_stays() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("term");
        write_file(&path, b"old", Audience::Owner, Existing::Replace).unwrap();
        let written = write_file_with(&path, Audience::Owner, Existing::Replace, |file| {
            file.write_all(&[7; 100_000]).unwrap();
            Err::<(), _>(WriteError::Io {
                path: path.clone(),
                source: io::ErrorKind::StorageFull.into(),
            })
        });
        std::assert_matches!(written, Err(WriteError::Io { .. }));
        assert_eq!(std::fs::read(&path).unwrap(), b"old");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_missing_directory_is_named_and_no_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let missing = directory.path().join("missing");
        let written = write_file(&missing.join("a"), b"", Audience::Owner, Existing::Keep);
        let (said, name) = (written.unwrap_err().to_string(), missing.display());
        assert_eq!(
            said,
            format!("cannot write {name}/a: there is no directory {name}")
        );
    }

    #[test]
    fn nobody_is_told_to_move_a_directory_away() {
        let directory = tempfile::tempdir().unwrap();
        for path in [directory.path(), &directory.path().join("new/")] {
            let written = write_file(path, b"", Audience::Owner, Existing::Keep);
            let said = written.unwrap_err().to_string();
            assert!(said.ends_with("add the file's name"), "{said}");
        }
    }

    #[test]
    fn editors_may_mark_a_text_and_other_encodings_are_named() {
        for plain in ["{\"a\": 1}\n", "", "ä"] {
            let marked = format!("{BYTE_ORDER_MARK}{plain}");
            assert_eq!(text(plain.as_bytes()).unwrap(), plain);
            assert_eq!(text(marked.as_bytes()).unwrap(), plain);
        }
        let wide = |text: &str, to: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(to).collect()
        };
        for content in ["{}", "\u{feff}{}"] {
            for to in [u16::to_le_bytes, u16::to_be_bytes] {
                let refused = text(&wide(content, to)).unwrap_err().to_string();
                assert!(refused.contains("UTF-16"), "{refused}");
            }
        }
        let latin = text(b"name = 1\n# M\xfcnchen").unwrap_err().to_string();
        assert!(latin.contains("line 2 is not UTF-8"), "{latin}");
    }

    #[test]
    fn nobody_is_told_to_save_a_binary_file_as_text() {
        let (proof, gzip) = (b"\x04\0\x01\x07", b"\x1f\x8b\x08\0");
        for binary in [proof, gzip, &[0; 4]] {
            assert_eq!(text(binary).unwrap_err().to_string(), "it is not text");
        }
    }
}
