//! Files with secrets.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use zeroize::Zeroizing;

use super::error::KeystoreError;
use crate::plain;

/// Reads a file that only its owner may read.
pub(super) fn read_secret_file(
    path: &Path,
    bytes_max: u64,
) -> Result<Zeroizing<Vec<u8>>, KeystoreError> {
    let (bytes, exposed) = read_with_mode(path, bytes_max)?;
    exposed.map_or(Ok(bytes), Err)
}

/// Reads a file, and says what is wrong if others than its owner may read it: its content is to be refused then, unless that is none
/// of this program's secrets and has a refusal of its own.
pub(super) fn read_with_mode(
    path: &Path,
    bytes_max: u64,
) -> Result<(Zeroizing<Vec<u8>>, Option<KeystoreError>), KeystoreError> {
    let failed = |source| KeystoreError::Read {
        path: path.to_owned(),
        source,
    };
    // The mode is that of the opened file: asking by name could be answered for another one.
    let file = File::open(path).map_err(failed)?;
    let metadata = file.metadata().map_err(failed)?;
    if metadata.is_dir() {
        return Err(failed(io::ErrorKind::IsADirectory.into()));
    }
    let mode = metadata.permissions().mode() & 0o7777;
    let exposed = (mode & 0o077 != 0).then(|| KeystoreError::Exposed {
        path: path.to_owned(),
        mode,
    });
    Ok((read_bounded(file, path, bytes_max)?, exposed))
}

/// The text in what was read of a file.
pub(super) fn text_of<'a>(bytes: &'a [u8], path: &Path) -> Result<&'a str, KeystoreError> {
    plain::text(bytes).map_err(|source| KeystoreError::Read {
        path: path.to_owned(),
        source,
    })
}

/// Reads a file to its end, which must come soon.
pub(super) fn read_bounded(
    file: File,
    path: &Path,
    bytes_max: u64,
) -> Result<Zeroizing<Vec<u8>>, KeystoreError> {
    let failed = |source| KeystoreError::Read {
        path: path.to_owned(),
        source,
    };
    let found = file.metadata().map_err(failed)?.len();
    if found > bytes_max {
        return Err(KeystoreError::TooLong {
            path: path.to_owned(),
            found,
            most: bytes_max,
        });
    }
    // Room for everything at once: a growing vector would leave copies behind.
    let room = usize::try_from(bytes_max).expect("limits fit memory");
    let mut bytes = Zeroizing::new(Vec::with_capacity(room + 1));
    // A pipe says that its length is 0, so the limit is looked for once more.
    file.take(bytes_max + 1)
        .read_to_end(&mut bytes)
        .map_err(failed)?;
    if bytes.len() > room {
        return Err(KeystoreError::TooLong {
            path: path.to_owned(),
            found: bytes.len() as u64,
            most: bytes_max,
        });
    }
    Ok(bytes)
}
