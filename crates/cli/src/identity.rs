//! The identity of somebody who is to run a validator: the one that is there, or a new one.

use std::path::{Path, PathBuf};

use quorate_console::keys;
use quorate_crypto::IdentitySecret;
use quorate_files::keystore::{Keystore, KeystoreError, Passphrase};
use quorate_node::random;
use serde::Serialize;

use crate::args::{PASSPHRASE, PassphraseArgs, ScryptArgs};

/// An identity, opened.
pub(crate) struct Identity {
    pub(crate) secret: IdentitySecret,
    pub(crate) keystore: PathBuf,
    pub(crate) passphrase: Passphrase,
    /// None if it came from a descriptor, from systemd, or by the environment from another file than that beside the key store.
    pub(crate) passphrase_file: Option<PathBuf>,
    pub(crate) made: Made,
}

/// Key store of the identity, and the passphrase's file, if they are new.
#[derive(Default, Serialize)]
pub(crate) struct Made {
    #[serde(skip_serializing_if = "Option::is_none")]
    made_identity: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    made_passphrase: Option<String>,
}

impl Identity {
    /// The one that is `named`; without one, that of the folder, which is made if it is not there. A passphrase is made for a new
    /// identity alone, and only where none is named.
    pub(crate) fn find(
        named: Option<&Path>,
        folder: &Path,
        passphrase: &PassphraseArgs,
        scrypt: &ScryptArgs,
    ) -> anyhow::Result<Self> {
        let keystore = named.map_or_else(|| folder.join("identity.json"), Path::to_owned);
        let is_new = named.is_none() && !keystore.exists();
        if !is_new {
            // A wrong file is the fault to name, not that no passphrase lies beside it.
            Keystore::read(&keystore)?;
        }
        let beside = keystore.with_file_name(PASSPHRASE);
        let (mut rng, mut made) = (random::generator(), Made::default());
        let (passphrase, passphrase_file) = match passphrase.open() {
            Err(KeystoreError::NoPassphrase) if beside.exists() => {
                (Passphrase::from_file(&beside)?, Some(beside))
            }
            Err(KeystoreError::NoPassphrase) if is_new => {
                made.made_passphrase = Some(shown(&beside));
                (Passphrase::create(&beside, &mut rng)?, Some(beside))
            }
            found if passphrase.is_left_to(&beside) => (found?, Some(beside)),
            found => (found?, passphrase.file().map(Path::to_owned)),
        };
        let secret = if is_new {
            let secret = IdentitySecret::generate(&mut rng);
            Keystore::seal_identity(&secret, &passphrase, scrypt.cost(), &mut rng)
                .write_new(&keystore)?;
            made.made_identity = Some(shown(&keystore));
            secret
        } else {
            keys::identity(&keystore, &passphrase)?
        };
        Ok(Self {
            secret,
            keystore,
            passphrase,
            passphrase_file,
            made,
        })
    }
}

impl Made {
    /// What to take care of.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        if let Some(identity) = &self.made_identity {
            text.push_str(&format!(
                "{identity} is new. It lasts as long as the validator: keep a copy of it and, in another place, one of what opens it.\n"
            ));
        }
        if let Some(passphrase) = &self.made_passphrase {
            text.push_str(&format!(
                "{passphrase} opens your key stores. Nobody else may read it.\n"
            ));
        }
        text
    }
}

/// A path for people.
pub(crate) fn shown(path: &Path) -> String {
    path.strip_prefix(".").unwrap_or(path).display().to_string()
}
