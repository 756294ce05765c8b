//! Sealing keys: small files whose destruction makes key stores useless, wherever copies of them are.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use rand_core::CryptoRng;
use zeroize::{Zeroize, ZeroizeOnDrop};

use super::cipher::ScryptCost;
use super::document::uuid_text;
use super::error::KeystoreError;
use super::passphrase::Passphrase;
use super::secret_file::{read_secret_file, read_with_mode};
use super::{Keystore, PublicKey};
use crate::plain::{Audience, Existing, WriteError, write_file};

/// How the names of sealing files end.
pub const SEALING_SUFFIX: &str = ".sealing";

/// A sealing file: the key store's UUID as text, then the key.
const FILE_BYTES: usize = UUID_BYTES + 32;
const UUID_BYTES: usize = 36;

/// 32 random bytes that open a key store together with its passphrase. Erased on drop; they cannot be printed.
pub(super) struct SealingKey([u8; 32]);

impl SealingKey {
    fn random(rng: &mut impl CryptoRng) -> Self {
        let mut key = Self([0; 32]);
        rng.fill_bytes(&mut key.0);
        key
    }

    /// Reads the sealing key `name` of the key store `path`, which has `uuid`.
    pub(super) fn read(path: &Path, name: &str, uuid: &str) -> Result<Self, KeystoreError> {
        let sealing = path.with_file_name(name);
        let erased = || KeystoreError::Erased {
            path: path.to_owned(),
            sealing: sealing.clone(),
        };
        let bytes = match read_secret_file(&sealing, FILE_BYTES as u64) {
            Ok(bytes) => bytes,
            Err(KeystoreError::Read { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
                require_in_reach(&sealing)?;
                return Err(erased());
            }
            Err(error) => return Err(error),
        };
        // An erasure that was interrupted after it overwrote the file.
        if !bytes.is_empty() && bytes.iter().all(|byte| *byte == 0) {
            return Err(erased());
        }
        let key = bytes
            .strip_prefix(uuid.as_bytes())
            .and_then(|key| <&[u8; 32]>::try_from(key).ok());
        let key = key.ok_or_else(|| KeystoreError::ForeignSealing {
            path: path.to_owned(),
            sealing: sealing.clone(),
        })?;
        Ok(Self(*key))
    }

    /// Whether these are the bytes of a sealing file.
    pub(super) fn is_in(bytes: &[u8]) -> bool {
        let fits = |(place, byte): (usize, &u8)| match place {
            8 | 13 | 18 | 23 => *byte == b'-',
            _ => byte.is_ascii_hexdigit(),
        };
        bytes.len() == FILE_BYTES && bytes[..UUID_BYTES].iter().enumerate().all(fits)
    }

    fn write_new(&self, path: &Path, uuid: [u8; 16]) -> Result<(), WriteError> {
        let mut content = zeroize::Zeroizing::new([0; FILE_BYTES]);
        content[..UUID_BYTES].copy_from_slice(uuid_text(uuid).as_bytes());
        content[UUID_BYTES..].copy_from_slice(&self.0);
        write_file(path, &*content, Audience::Owner, Existing::Keep)
    }

    pub(super) const fn expose_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl Drop for SealingKey {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl ZeroizeOnDrop for SealingKey {}

/// Writes a new erasable key store, its sealing key first: a crash in between leaves a sealing key of nothing.
pub(super) fn create(
    secret: &[u8; 32],
    public: PublicKey,
    path: &Path,
    passphrase: &Passphrase,
    cost: ScryptCost,
    rng: &mut impl CryptoRng,
) -> Result<(), WriteError> {
    if path.exists() {
        return Err(WriteError::Exists {
            path: path.to_owned(),
        });
    }
    let (keystore, sealing) = seal(secret, public, path, passphrase, cost, rng)?;
    let written = keystore.write(path, Existing::Keep);
    let is_absent = || path.try_exists().is_ok_and(|is_there| !is_there);
    if matches!(written, Err(WriteError::Exists { .. })) || (written.is_err() && is_absent()) {
        // Best effort: it opens nothing. If the file was written all the same, it is needed.
        let _ = fs::remove_file(sealing);
    }
    written
}

/// Makes a sealing key, puts it on the disk, and seals with it.
fn seal(
    secret: &[u8; 32],
    public: PublicKey,
    path: &Path,
    passphrase: &Passphrase,
    cost: ScryptCost,
    rng: &mut impl CryptoRng,
) -> Result<(Keystore, PathBuf), WriteError> {
    let mut uuid = [0; 16];
    rng.fill_bytes(&mut uuid);
    let name = path.file_name().unwrap_or(OsStr::new("keystore"));
    let name = format!(
        "{}.{}{SEALING_SUFFIX}",
        name.to_string_lossy(),
        hex::encode(&uuid[..4])
    );
    let sealing = path.with_file_name(&name);
    let key = SealingKey::random(rng);
    key.write_new(&sealing, uuid)?;
    let keystore = Keystore::seal_with(
        secret,
        public,
        passphrase,
        Some((&key, name)),
        uuid,
        cost,
        rng,
    );
    Ok((keystore, sealing))
}

/// Destroys the secret in an erasable key store for ever, by destroying its sealing key; the key store stays, and tells
/// which key it was. Returns whether there was anything left to destroy: it may be called any number of times, and after a
/// crash at any point calling it again finishes the work.
///
/// What this does not reach is said in the [module's documentation](super).
///
/// # Errors
/// [`KeystoreError::NotErasable`], [`KeystoreError::Link`], [`KeystoreError::ForeignSealing`], [`KeystoreError::SealingOutOfReach`]; else
/// whatever the disk reports: the secret may then still exist.
pub fn erase(path: &Path) -> Result<bool, KeystoreError> {
    let keystore = Keystore::inspect(path)?;
    if !keystore.is_erasable() {
        let path = path.to_owned();
        return Err(KeystoreError::NotErasable { path });
    }
    let any = destroy_all(path, &keystore, None)?;
    // It is not followed: what says that a key is still needed lies beside the key store.
    if !any && path.is_symlink() {
        let real = fs::canonicalize(path).map_err(|source| failed(path, source))?;
        if !keystore.is_erased(&real) {
            let path = path.to_owned();
            return Err(KeystoreError::Link { path, real });
        }
    }
    Ok(any)
}

/// Whether a key store is there, and its sealing key is not.
#[must_use]
pub fn is_erased(path: &Path) -> bool {
    Keystore::inspect(path).is_ok_and(|keystore| keystore.is_erased(path))
}

/// Another key store beside an erasable one that has the same sealing key: it opens no more once either gets a new one.
#[must_use]
pub fn copy_beside(path: &Path, keystore: &Keystore) -> Option<PathBuf> {
    let name = keystore.document.sealing()?;
    let entries = fs::read_dir(directory(path)).ok()?.flatten();
    // A link leads to what is new, too, and a pipe would be waited for.
    let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
    let others = files.filter(|file| Some(&*file.file_name()) != path.file_name());
    let shares_it = |other: Keystore| other.document.sealing() == Some(name);
    let mut others = others.map(|file| file.path());
    others.find(|other| Keystore::inspect(other).is_ok_and(shares_it))
}

/// Puts another passphrase on a key store. Whatever happens, the file is whole and opens with one of the two. An erasable
/// key store gets a new sealing key, and the old one is destroyed.
///
/// # Errors
/// [`KeystoreError`]: the old passphrase is still the one, unless only the destruction of the old sealing key failed.
pub fn rotate(
    path: &Path,
    old: &Passphrase,
    new: &Passphrase,
    cost: ScryptCost,
    rng: &mut impl CryptoRng,
) -> Result<(), KeystoreError> {
    let keystore = Keystore::read(path)?;
    let secret = keystore.open(old, path)?;
    if !keystore.is_erasable() {
        let sealed = Keystore::seal(&secret, keystore.public, new, cost, rng);
        return Ok(sealed.write(path, Existing::Replace)?);
    }
    let (sealed, sealing) = seal(&secret, keystore.public, path, new, cost, rng)?;
    if let Err(error) = sealed.write(path, Existing::Replace) {
        // Best effort: it opens nothing. If the file was replaced all the same, it is needed.
        if Keystore::read(path).is_ok_and(|there| there == keystore) {
            let _ = fs::remove_file(sealing);
        }
        return Err(error.into());
    }
    destroy_all(path, &keystore, Some(&sealing)).map(drop)
}

/// Destroys the sealing files of a key store `but` one: that which it names, and what interrupted rotations left under its own name.
/// What the store of another key names is spared: that one had this name once. Returns whether there was any.
fn destroy_all(
    path: &Path,
    keystore: &Keystore,
    but: Option<&Path>,
) -> Result<bool, KeystoreError> {
    let directory = directory(path);
    let names = fs::read_dir(directory).and_then(|entries| {
        let names = entries.map(|entry| Ok(entry?.file_name()));
        names.collect::<io::Result<Vec<_>>>()
    });
    let names = names.map_err(|source| failed(directory, source))?;
    let left = names.iter().filter(|name| is_named_after(name, path));
    let mut files: BTreeSet<_> = left.map(|name| path.with_file_name(name)).collect();
    files.extend(named(path, keystore)?);
    for other in names.iter().map(|name| path.with_file_name(name)) {
        // A pipe would be waited for.
        if other.is_file()
            && let Ok(other) = Keystore::inspect(&other)
            && let Some(name) = other.document.sealing()
            && other.public != keystore.public
            && keystore.document.sealing() != Some(name)
        {
            files.remove(&path.with_file_name(name));
        }
    }
    files.retain(|file| Some(file.as_path()) != but);
    for file in &files {
        destroy(file).map_err(|source| failed(file, source))?;
    }
    sync_directory(path)?;
    Ok(!files.is_empty())
}

/// The sealing file that a key store names, if it is there. The store may have been edited: no other file is taken for one.
fn named(path: &Path, keystore: &Keystore) -> Result<Option<PathBuf>, KeystoreError> {
    let Some(name) = keystore.document.sealing() else {
        return Ok(None);
    };
    let sealing = path.with_file_name(name);
    if !sealing.exists() {
        require_in_reach(&sealing)?;
        return Ok(None);
    }
    // One that is blank or damaged is known by its name.
    let is_own = || match read_with_mode(&sealing, FILE_BYTES as u64) {
        Ok((bytes, _)) if SealingKey::is_in(&bytes) => {
            bytes.starts_with(keystore.document.uuid().as_bytes())
        }
        _ => name.ends_with(SEALING_SUFFIX),
    };
    if name.contains('/') || !is_own() {
        let path = path.to_owned();
        return Err(KeystoreError::ForeignSealing { path, sealing });
    }
    Ok(Some(sealing))
}

/// Refuses a sealing file that was not found because it is a link to nowhere.
fn require_in_reach(sealing: &Path) -> Result<(), KeystoreError> {
    match fs::read_link(sealing) {
        Ok(target) => Err(KeystoreError::SealingOutOfReach {
            sealing: sealing.to_owned(),
            target,
        }),
        Err(_) => Ok(()),
    }
}

/// Whether [`seal`] may have given this name to a sealing file of the key store `path`.
fn is_named_after(name: &OsStr, path: &Path) -> bool {
    let middle = name
        .as_bytes()
        .strip_prefix(path.file_name().unwrap_or_default().as_bytes())
        .and_then(|rest| rest.strip_prefix(b"."))
        .and_then(|rest| rest.strip_suffix(SEALING_SUFFIX.as_bytes()));
    middle.is_some_and(|middle| middle.len() == 8 && middle.iter().all(u8::is_ascii_hexdigit))
}

/// Overwrites in place, syncs, and removes. Until the name is gone the file is blank, and blank files open nothing.
fn destroy(file: &Path) -> io::Result<()> {
    let for_writing = || OpenOptions::new().write(true).open(file);
    let mut open = match for_writing() {
        Ok(open) => open,
        // Its owner may have made it read-only.
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            fs::set_permissions(file, fs::Permissions::from_mode(0o600)).map_err(|_| error)?;
            for_writing()?
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    let length = usize::try_from(open.metadata()?.len()).unwrap_or(FILE_BYTES);
    open.write_all(&vec![0; length.min(4096)])?;
    open.sync_all()?;
    fs::remove_file(file)
}

fn sync_directory(path: &Path) -> Result<(), KeystoreError> {
    let directory = directory(path);
    File::open(directory)
        .and_then(|opened| opened.sync_all())
        .map_err(|source| failed(directory, source))
}

fn directory(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

fn failed(path: &Path, source: io::Error) -> KeystoreError {
    KeystoreError::Write(WriteError::Io {
        path: path.to_owned(),
        source,
    })
}
