//! Secret keys that other programs have made.

use std::path::Path;

use quorate_crypto::IdentitySecret;
use zeroize::Zeroizing;

use super::error::KeystoreError;
use super::secret_file::{read_secret_file, text_of};
use crate::kind::FileKind;

/// Far more than the digits, with whatever white space is around them.
const BYTES_MAX: u64 = 4096;

/// Reads an Ed25519 seed of 64 hexadecimal digits, from a file or a pipe that its owner alone can read.
///
/// # Errors
/// [`KeystoreError::NoSeed`], [`KeystoreError::OtherFile`], and those of reading. None has any of the content.
pub fn read_seed(path: &Path) -> Result<IdentitySecret, KeystoreError> {
    let bytes = read_secret_file(path, BYTES_MAX)?;
    let digits = text_of(&bytes, path).map_or("", str::trim);
    let mut seed = Zeroizing::new([0; 32]);
    match base16ct::mixed::decode(digits, &mut *seed).map(<[u8]>::len) {
        Ok(32) => Ok(IdentitySecret::from_bytes(&seed)),
        _ => {
            let error = KeystoreError::NoSeed {
                path: path.to_owned(),
            };
            Err(FileKind::Seed.refusal(&bytes, path, error))
        }
    }
}
