//! Keys that a validator makes for itself while its committee changes: the key that its next share is encrypted to, and that share.
//! They lie in its data directory, sealed as operators seal theirs, and are destroyed when they have served.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_crypto::ShareSecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_files::config::Config;
use quorate_files::keystore::{self, Keystore, KeystoreError, Passphrase, PublicKey, ScryptCost};
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_types::{CeremonyId, EncryptionKey, Epoch, IdentityKey, ThresholdKey};
use rand_core::CryptoRng;

use crate::fresh;
use crate::started::{self, Runner};

/// Directory in the data directory.
pub(crate) const DIRECTORY: &str = "keys";
/// Directory in that one, for committees of lost shards.
const FOUNDING: &str = "founding";
/// File in [`DIRECTORY`] with the identity that has made the keys.
const OWNER: &str = "owner";
const ENCRYPTION: &str = "encryption";
const SHARE: &str = "share";
const DEALING: &str = "dealing";
/// How many dealings are kept besides the newest.
const DEALINGS_KEPT: usize = 3;

/// The keys of one validator.
pub(crate) struct Kept {
    directory: PathBuf,
    passphrase: Arc<Passphrase>,
    cost: ScryptCost,
    /// Whose they are, and the file that says so.
    owner: Option<(IdentityKey, PathBuf)>,
}

impl Kept {
    /// Those in a configuration's data directory, which are sealed as hard as the identity is.
    #[inline]
    pub(crate) fn new(config: &Config, passphrase: Arc<Passphrase>) -> Self {
        let directory = config.data_dir.join(DIRECTORY);
        let owner = identity(config).map(|own| (own, directory.join(OWNER)));
        let identity = Keystore::read(&config.identity_keystore);
        Self {
            directory,
            owner,
            passphrase,
            cost: identity.map_or(ScryptCost::DEFAULT, |identity| identity.cost()),
        }
    }

    /// Those that are made on the beacon's log, for a shard that is lost. The shard's own ceremonies know nothing of them.
    pub(crate) fn founding(&self) -> Self {
        Self {
            directory: self.directory.join(FOUNDING),
            passphrase: Arc::clone(&self.passphrase),
            cost: self.cost,
            owner: self.owner.clone(),
        }
    }

    /// The encryption keys that were made for an epoch.
    #[inline]
    pub(crate) fn encryption_keys(&self, epoch: Epoch) -> Vec<EncryptionKey> {
        let made = list(&self.directory, &format!("{ENCRYPTION}-{epoch}"));
        let made = made.into_iter().filter_map(|(_, key)| match key {
            PublicKey::Encryption(key) => Some(key),
            _ => None,
        });
        made.collect()
    }

    /// Whether there is a key that a share of this epoch can be encrypted to: one made for it, or for an earlier one.
    #[inline]
    pub(crate) fn can_open(&self, epoch: Epoch) -> bool {
        let here = list(&self.directory, ENCRYPTION);
        here.iter().any(|(path, _)| is_made_by(path, epoch))
    }

    /// Whether the secret of an encryption key is here.
    #[inline]
    pub(crate) fn has_encryption(&self, wanted: &EncryptionKey) -> bool {
        let mut here = list(&self.directory, ENCRYPTION).into_iter();
        here.any(|(_, key)| key == PublicKey::Encryption(*wanted))
    }

    /// Makes an encryption key for an epoch, and puts it on the disk.
    pub(crate) fn new_encryption(
        &self,
        epoch: Epoch,
        rng: &mut impl CryptoRng,
    ) -> Result<EncryptionSecret, KeystoreError> {
        self.make_directory()?;
        let secret = EncryptionSecret::generate(rng);
        let path = self.path(&format!("{ENCRYPTION}-{epoch}"), &secret.public().0);
        Keystore::create_encryption(&secret, &path, &self.passphrase, self.cost, rng)?;
        fresh::made().note_key(secret.public());
        Ok(secret)
    }

    /// The secret of an encryption key, if it is here.
    #[inline]
    pub(crate) fn encryption(
        &self,
        wanted: &EncryptionKey,
    ) -> Result<Option<EncryptionSecret>, KeystoreError> {
        let here = list(&self.directory, ENCRYPTION).into_iter();
        let mut here = here.filter(|(_, key)| *key == PublicKey::Encryption(*wanted));
        let open = |(path, _): (PathBuf, _)| {
            Keystore::read(&path)?.open_encryption(&self.passphrase, &path)
        };
        here.next().map(open).transpose()
    }

    /// Puts a share on the disk, and says where.
    pub(crate) fn keep_share(
        &self,
        share: &ShareSecret,
        rng: &mut impl CryptoRng,
    ) -> Result<PathBuf, KeystoreError> {
        self.make_directory()?;
        let path = self.path(SHARE, &share.public_key().0);
        // A crash may have left the file of one that was being destroyed.
        if keystore::is_erased(&path) {
            fs::remove_file(&path).map_err(|source| failed(&path, source))?;
        }
        match Keystore::create_erasable_share(share, &path, &self.passphrase, self.cost, rng) {
            Ok(()) | Err(WriteError::Exists { .. }) => Ok(path),
            Err(error) => Err(error.into()),
        }
    }

    /// The share that belongs to a key, and where it is, if it is here.
    #[inline]
    pub(crate) fn share(
        &self,
        wanted: &ThresholdKey,
    ) -> Result<Option<(PathBuf, ShareSecret)>, KeystoreError> {
        let here = list(&self.directory, SHARE).into_iter();
        let mut here = here.filter(|(_, key)| *key == PublicKey::Share(*wanted));
        let open = |(path, _): (PathBuf, _)| {
            let share = Keystore::read(&path)?.open_share(&self.passphrase, &path)?;
            Ok((path, share))
        };
        here.next().map(open).transpose()
    }

    /// Whether the share that belongs to a key is here.
    #[inline]
    pub(crate) fn has_share(&self, wanted: &ThresholdKey) -> bool {
        let mut here = list(&self.directory, SHARE).into_iter();
        here.any(|(_, key)| key == PublicKey::Share(*wanted))
    }

    /// Whether any share is here.
    pub(crate) fn has_shares(&self) -> bool {
        !list(&self.directory, SHARE).is_empty()
    }

    /// Destroys the shares that the validator has run with, but this one, and what opened those of epochs up to the present one.
    #[inline]
    pub(crate) fn forget_used(
        &self,
        own: &[ThresholdKey],
        runner: Runner<'_>,
    ) -> Result<(), KeystoreError> {
        self.destroy(SHARE, |path, key| {
            !started::has_mark(path) || is_needed(path, key, own, runner)
        })?;
        self.forget_encryption(&[], runner.committee.epoch())
    }

    /// Destroys all shares but these, those of other validators, and those that this one has run with after the present epoch.
    pub(crate) fn forget_shares(
        &self,
        but: &[ThresholdKey],
        runner: Runner<'_>,
    ) -> Result<(), KeystoreError> {
        self.destroy(SHARE, |path, key| is_needed(path, key, but, runner))
    }

    /// Destroys the encryption keys that were made for epochs up to the present one, but these. Who stands by, or runs on an old copy of
    /// its store, knows no later committee, and may have enrolled for any.
    pub(crate) fn forget_encryption(
        &self,
        but: &[EncryptionKey],
        present: Epoch,
    ) -> Result<(), KeystoreError> {
        self.destroy(ENCRYPTION, |path, key| {
            matches!(key, PublicKey::Encryption(key) if but.contains(&key))
                || !is_made_by(path, present)
        })
    }

    fn destroy(
        &self,
        kind: &str,
        needed: impl Fn(&Path, PublicKey) -> bool,
    ) -> Result<(), KeystoreError> {
        for (path, key) in list_by(&self.directory, kind, Keystore::inspect) {
            if !needed(&path, key) {
                keystore::erase(&path)?;
                fs::remove_file(&path).map_err(|source| failed(&path, source))?;
                started::forget(&path);
            }
        }
        Ok(())
    }

    /// The dealing that the validator has made in a ceremony. A second one would be a lie.
    #[inline]
    pub(crate) fn dealing(&self, ceremony: &CeremonyId) -> Option<Vec<u8>> {
        fs::read(self.path(DEALING, &ceremony.0)).ok()
    }

    /// Puts a dealing on the disk, and drops those of earlier ceremonies but the last few, which may go on as well. It is public.
    #[inline]
    pub(crate) fn keep_dealing(
        &self,
        ceremony: &CeremonyId,
        dealing: &[u8],
    ) -> Result<(), KeystoreError> {
        self.make_directory()?;
        let path = self.path(DEALING, &ceremony.0);
        write_file(&path, dealing, Audience::Owner, Existing::Keep)?;
        let mut known = files(&self.directory, DEALING);
        known.retain(|known| *known != path);
        known.sort_by_key(|path| fs::metadata(path).and_then(|it| it.modified()).ok());
        let old = known.len().saturating_sub(DEALINGS_KEPT);
        for old in known.into_iter().take(old) {
            fs::remove_file(&old).map_err(|source| failed(&old, source))?;
        }
        Ok(())
    }

    fn make_directory(&self) -> Result<(), KeystoreError> {
        let directory = &self.directory;
        fs::create_dir_all(directory).map_err(|source| failed(directory, source))?;
        // What is written into it lasts only if its own name does.
        let parent = fs::File::open(directory.join("..")).and_then(|parent| parent.sync_all());
        parent.map_err(|source| failed(directory, source))?;
        if let Some((own, path)) = self.owner.as_ref().filter(|(_, path)| !path.exists()) {
            let line = format!("{}\n", own.to_hex());
            write_file(
                path,
                line.as_bytes(),
                Audience::Everybody,
                Existing::Replace,
            )?;
        }
        Ok(())
    }

    fn path(&self, kind: &str, public: &[u8]) -> PathBuf {
        let (short, ending) = (hex::encode(&public[..8]), ending(kind));
        self.directory.join(format!("{kind}-{short}{ending}"))
    }
}

/// Whether a validator has made keys for itself in a data directory.
pub(crate) fn has_keys(data_dir: &Path) -> bool {
    fs::read_dir(data_dir.join(DIRECTORY)).is_ok_and(|mut keys| keys.next().is_some())
}

/// The identity that has made the keys in a data directory, as it is written there.
#[inline]
pub(crate) fn owner(data_dir: &Path) -> std::io::Result<Option<String>> {
    match fs::read_to_string(data_dir.join(DIRECTORY).join(OWNER)) {
        Ok(line) => Ok(Some(line.trim_end().to_owned())),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// The shares that a validator has made for itself.
#[inline]
pub(crate) fn shares(data_dir: &Path) -> Vec<PathBuf> {
    let own = data_dir.join(DIRECTORY);
    let founding = own.join(FOUNDING);
    let shares = [own, founding].map(|directory| list(&directory, SHARE));
    shares.into_iter().flatten().map(|(path, _)| path).collect()
}

/// Those of them that it has never run with.
pub(crate) fn unused_shares(data_dir: &Path) -> Vec<PathBuf> {
    let mut shares = shares(data_dir);
    shares.retain(|share| !started::has_mark(share));
    shares
}

/// All key stores that a validator has made for itself, whether they open or not.
pub(crate) fn stores(data_dir: &Path) -> Vec<PathBuf> {
    let own = data_dir.join(DIRECTORY);
    let founding = own.join(FOUNDING);
    let of_kind = |kind| [files(&own, kind), files(&founding, kind)].concat();
    [of_kind(SHARE), of_kind(ENCRYPTION)].concat()
}

/// The key of the share in a key store, unless it is erased.
#[inline]
pub(crate) fn opens(path: &Path) -> Option<ThresholdKey> {
    let keystore = Keystore::inspect(path).ok()?;
    match keystore.public() {
        PublicKey::Share(key) if !keystore.is_erased(path) => Some(key),
        _ => None,
    }
}

/// The identity that a configuration names, as its key store says in the clear.
#[inline]
pub(crate) fn identity(config: &Config) -> Option<IdentityKey> {
    match Keystore::read(&config.identity_keystore).ok()?.public() {
        PublicKey::Identity(own) => Some(own),
        _ => None,
    }
}

/// Key stores of a kind that can be opened, with what they hold. One whose sealing key is gone is of no use.
#[inline]
fn list(directory: &Path, kind: &str) -> Vec<(PathBuf, PublicKey)> {
    list_by(directory, kind, Keystore::read)
}

/// The same, of those that `read` does not refuse.
#[inline]
fn list_by(
    directory: &Path,
    kind: &str,
    read: fn(&Path) -> Result<Keystore, KeystoreError>,
) -> Vec<(PathBuf, PublicKey)> {
    let files = files(directory, kind).into_iter();
    let stores = files.filter_map(|path| {
        let keystore = read(&path).ok()?;
        (!keystore.is_erased(&path)).then(|| (path, keystore.public()))
    });
    stores.collect()
}

/// Whether a share is one of these, or not this validator's to destroy.
fn is_needed(path: &Path, key: PublicKey, wanted: &[ThresholdKey], runner: Runner<'_>) -> bool {
    matches!(key, PublicKey::Share(key) if wanted.contains(&key)) || runner.must_spare(path)
}

/// Whether an encryption key was made for this epoch or an earlier one, by the name of its key store.
#[inline]
fn is_made_by(path: &Path, epoch: Epoch) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    let made_for = name.and_then(|name| name.split('-').nth(1)?.parse().ok());
    made_for.is_some_and(|made_for| Epoch(made_for) <= epoch)
}

/// How the names of files of a kind end.
fn ending(kind: &str) -> &'static str {
    if kind == DEALING { ".bin" } else { ".json" }
}

#[inline]
fn files(directory: &Path, kind: &str) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(directory) else {
        return Vec::new();
    };
    let start = format!("{kind}-");
    let entries = entries.filter_map(|entry| Some(entry.ok()?.path()));
    let of_kind = entries.filter(|path| {
        let name = path.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| name.starts_with(&start) && name.ends_with(ending(kind)))
    });
    let mut found: Vec<PathBuf> = of_kind.collect();
    found.sort();
    found
}

fn failed(path: &Path, source: std::io::Error) -> KeystoreError {
    KeystoreError::Write(WriteError::Io {
        path: path.to_owned(),
        source,
    })
}
