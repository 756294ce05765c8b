//! Arguments of `quorate keys`, and how all commands are given what opens and seals key stores.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use quorate_files::keystore::{
    KeystoreError, PASSPHRASE_FILE_VARIABLE, Passphrase, SCRYPT_LOG2_DEFAULT, ScryptCost,
};
use quorate_light::Payee;

/// A passphrase's file beside the key stores that it opens, as `ceremony enrol` makes it.
pub(crate) const PASSPHRASE: &str = "passphrase";

#[derive(Debug, Subcommand)]
pub(crate) enum KeysCommand {
    /// Makes a key, encrypted: a validator's identity, or what owns a wallet's accounts.
    New(NewKeyArgs),
    /// Encrypts a key that another program has made, such as a wallet in JavaScript or Python, so that commands can sign with it.
    Import {
        /// File with the secret Ed25519 seed as 64 hexadecimal digits, mode 0600; or /dev/stdin, for a pipe. It is not removed.
        #[arg(value_name = "SEED_FILE")]
        seed: PathBuf,
        /// A payee of that key, as the other program shows it. Any 64 digits are some key: nothing is written if they are another.
        #[arg(long)]
        payee: Payee,
        #[command(flatten)]
        store: NewKeyArgs,
    },
    /// Shows the public key of a key store, and the payee that its owner gives to payers; needs no passphrase.
    Show {
        /// The key store.
        file: PathBuf,
        /// The sub-account whose id and payee are shown.
        #[arg(long, default_value_t = 0)]
        sub: u32,
    },
    /// Puts another passphrase on key stores, or on all of a stopped validator's. If it is interrupted, run it again.
    Passphrase(NewPassphraseArgs),
}

#[derive(Debug, Args)]
pub(crate) struct NewKeyArgs {
    /// An existing directory, for DIR/identity.json; or a new file there, such as wallet.json.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: PathBuf,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
    #[command(flatten)]
    pub(crate) scrypt: ScryptArgs,
}

#[derive(Debug, Args)]
pub(crate) struct PassphraseArgs {
    /// File with the passphrase, mode 0600. Without it: $QUORATE_PASSPHRASE_FILE or a systemd credential; to open a key store
    /// also the file `passphrase` beside it.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// An inherited descriptor that gives the passphrase, for example of a pipe.
    #[arg(long, value_name = "FD", conflicts_with = "passphrase_file")]
    passphrase_fd: Option<u32>,
}

impl PassphraseArgs {
    /// The passphrase that the command line, the environment or systemd names.
    pub(crate) fn open(&self) -> Result<Passphrase, KeystoreError> {
        self.open_or(None)
    }

    /// As [`Self::open`], but a configuration's file goes before the environment.
    pub(crate) fn open_or(&self, configured: Option<&Path>) -> Result<Passphrase, KeystoreError> {
        match self.passphrase_fd {
            Some(descriptor) => Passphrase::from_descriptor(descriptor),
            None => Passphrase::locate(self.file().or(configured)),
        }
    }

    /// The file that the command line names.
    pub(crate) fn file(&self) -> Option<&Path> {
        self.passphrase_file.as_deref()
    }

    /// Whether the environment names this file, and the command line nothing.
    pub(crate) fn is_left_to(&self, file: &Path) -> bool {
        let named = std::env::var_os(PASSPHRASE_FILE_VARIABLE);
        let named = named.and_then(|named| Path::new(&named).canonicalize().ok());
        (self.passphrase_file.is_none() && self.passphrase_fd.is_none())
            && named.is_some_and(|named| file.canonicalize().is_ok_and(|file| file == named))
    }

    /// As [`Self::open`]; where nothing names one, that of the file `passphrase` beside a key store.
    pub(crate) fn open_beside(&self, keystore: &Path) -> Result<Passphrase, KeystoreError> {
        let beside = keystore.with_file_name(PASSPHRASE);
        match self.open() {
            Err(KeystoreError::NoPassphrase) if beside.exists() => Passphrase::from_file(&beside),
            found => found,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct NewPassphraseArgs {
    /// Key stores, such as a wallet's or an operator's.
    #[arg(value_name = "KEYSTORE", required_unless_present = "config")]
    pub(crate) keystores: Vec<PathBuf>,
    /// A validator's configuration: its identity, its shares, and the keys that open them. The present passphrase is found as the
    /// validator finds it. Give it once for each shard that has a process with this identity.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Vec<PathBuf>,
    /// File with the new passphrase, mode 0600. If there is no such file, a passphrase is drawn and written there.
    #[arg(long, value_name = "FILE")]
    pub(crate) new_passphrase_file: PathBuf,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ScryptArgs {
    /// How hard the passphrase of a new key store is to guess: scrypt with n = 2^LOG2. Lower it for tests only.
    #[arg(
        long = "scrypt-log2",
        value_name = "LOG2",
        default_value_t = SCRYPT_LOG2_DEFAULT,
        value_parser = clap::value_parser!(u8).range(8..=20)
    )]
    log2: u8,
}

impl ScryptArgs {
    pub(crate) fn cost(&self) -> ScryptCost {
        ScryptCost::new(self.log2).unwrap_or(ScryptCost::DEFAULT)
    }
}
