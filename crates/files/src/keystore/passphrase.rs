//! Where the passphrase comes from, and its form.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use rand_core::CryptoRng;
use unicode_normalization::UnicodeNormalization;
use zeroize::Zeroizing;

use super::error::KeystoreError;
use super::secret_file::{read_bounded, read_secret_file, text_of};
use crate::plain::{Audience, BYTE_ORDER_MARK, Existing, write_file};

/// Names a file with the passphrase, when the configuration does not.
pub const PASSPHRASE_FILE_VARIABLE: &str = "QUORATE_PASSPHRASE_FILE";
/// Name of the credential in the directory that systemd gives a service (`LoadCredential=`).
pub const PASSPHRASE_CREDENTIAL: &str = "quorate-passphrase";

/// Longest passphrase file, in bytes.
const PASSPHRASE_BYTES_MAX: u64 = 4096;
/// Random bytes in a passphrase that is drawn.
const DRAWN_BYTES: usize = 24;

/// A passphrase in the form of EIP-2335: NFKD, without control characters. Erased on drop; it cannot be printed.
pub struct Passphrase {
    normal: Zeroizing<Vec<u8>>,
    /// What its file may also have meant: see [`Passphrase::readings`].
    others: Vec<Self>,
    /// Which of the readings has opened a key store first.
    meant: OnceLock<usize>,
}

impl Passphrase {
    /// A passphrase from text. Control characters are dropped, as the layout demands.
    #[must_use]
    pub fn new(text: &str) -> Self {
        // In UTF-8 no text grows more than elevenfold (Unicode annex 15), so the vector never moves.
        let mut normal = Zeroizing::new(Vec::with_capacity(text.len() * 11));
        for character in text.nfkd().filter(|character| !character.is_control()) {
            let mut buffer = Zeroizing::new([0; 4]);
            normal.extend_from_slice(character.encode_utf8(&mut *buffer).as_bytes());
        }
        Self {
            normal,
            others: Vec::new(),
            meant: OnceLock::new(),
        }
    }

    /// The first line of a file that only its owner may read.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn from_file(path: &Path) -> Result<Self, KeystoreError> {
        Self::parse(&read_secret_file(path, PASSPHRASE_BYTES_MAX)?, path)
    }

    /// The first line of what an inherited descriptor gives until its end, for instance a pipe:
    /// `quorate ... --passphrase-fd 3 3< <(secret-tool lookup service quorate)`. Whoever started the process decided who
    /// may read that, so no mode is looked at. It works where `/dev/fd` does; a regular file is read from its start.
    ///
    /// The descriptor stays open, as it belongs to nobody in this process: a pipe is empty afterwards.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn from_descriptor(descriptor: u32) -> Result<Self, KeystoreError> {
        let path = PathBuf::from(format!("/dev/fd/{descriptor}"));
        match std::fs::File::open(&path) {
            Ok(file) => Self::parse(&read_bounded(file, &path, PASSPHRASE_BYTES_MAX)?, &path),
            Err(source) => Err(KeystoreError::Read { path, source }),
        }
    }

    /// Draws one that nobody guesses, and writes it into a new file that its owner alone can read.
    ///
    /// # Errors
    /// [`KeystoreError::Write`].
    pub fn create(path: &Path, rng: &mut impl CryptoRng) -> Result<Self, KeystoreError> {
        let mut drawn = Zeroizing::new([0; DRAWN_BYTES]);
        rng.fill_bytes(&mut *drawn);
        let mut line = Zeroizing::new([b'\n'; 2 * DRAWN_BYTES + 1]);
        let digits = Zeroizing::new(hex::encode(&drawn[..]));
        line[..digits.len()].copy_from_slice(digits.as_bytes());
        write_file(path, &*line, Audience::Owner, Existing::Keep)?;
        Self::parse(&*line, path)
    }

    /// Whether these are the bytes of a file as [`Passphrase::create`] writes them.
    pub(super) fn is_drawn(bytes: &[u8]) -> bool {
        let digits = bytes.strip_suffix(b"\n").unwrap_or_default();
        digits.len() == 2 * DRAWN_BYTES && digits.iter().all(u8::is_ascii_hexdigit)
    }

    /// The first of these that there is: the first line of the `configured` file; of the file that the environment
    /// variable [`PASSPHRASE_FILE_VARIABLE`] names; of the credential [`PASSPHRASE_CREDENTIAL`] of a systemd service.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn locate(configured: Option<&Path>) -> Result<Self, KeystoreError> {
        if let Some(path) = configured {
            return Self::from_file(path);
        }
        // An empty variable is as good as none: services and containers are given those.
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        if let Some(path) = variable(PASSPHRASE_FILE_VARIABLE) {
            return Self::from_file(Path::new(&path));
        }
        match variable("CREDENTIALS_DIRECTORY") {
            Some(directory) => Self::from_credential(PathBuf::from(directory)),
            None => Err(KeystoreError::NoPassphrase),
        }
    }

    /// Reads a credential. Its mode is not looked at: systemd closes the directory to all but the service, and shows
    /// the access list of the file as bits of its group.
    fn from_credential(directory: PathBuf) -> Result<Self, KeystoreError> {
        let path = directory.join(PASSPHRASE_CREDENTIAL);
        match std::fs::File::open(&path) {
            Ok(file) => Self::parse(&read_bounded(file, &path, PASSPHRASE_BYTES_MAX)?, &path),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                Err(KeystoreError::NoPassphrase)
            }
            Err(source) => Err(KeystoreError::Read { path, source }),
        }
    }

    fn parse(bytes: &[u8], path: &Path) -> Result<Self, KeystoreError> {
        let line = text_of(bytes, path)?.lines().next().unwrap_or("");
        let mut passphrase = Self::new(line);
        if passphrase.normal.is_empty() {
            return Err(KeystoreError::EmptyPassphrase {
                path: path.to_owned(),
            });
        }
        if bytes.starts_with(BYTE_ORDER_MARK.as_bytes()) {
            let marked = Zeroizing::new([BYTE_ORDER_MARK, line].concat());
            passphrase.others.push(Self::new(&marked));
        }
        let trimmed = line.trim();
        if trimmed != line && !trimmed.is_empty() {
            passphrase.others.push(Self::new(trimmed));
        }
        Ok(passphrase)
    }

    pub(super) fn expose_bytes(&self) -> &[u8] {
        &self.normal
    }

    /// The passphrase, and what else may open a key store: the same with the byte-order mark of its file, which may have been sealed
    /// with, and without the spaces that an editor left around it.
    fn readings(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.others)
    }

    /// What the first reading gives that opens something.
    pub(super) fn open<T>(&self, open: impl Fn(&Self) -> Option<T>) -> Option<T> {
        let mut readings = self.readings().enumerate();
        let (number, opened) = readings.find_map(|(number, it)| Some((number, open(it)?)))?;
        self.meant.get_or_init(|| number);
        Some(opened)
    }

    /// The reading to seal with: that which has opened its owner's other keys, so that one passphrase opens them all.
    pub(super) fn meant(&self) -> &Self {
        let meant = self.meant.get().and_then(|it| self.readings().nth(*it));
        meant.unwrap_or(self)
    }
}
