//! The secrets of a validator, from the key stores that its configuration names.

use std::path::PathBuf;
use std::sync::Arc;

use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_types::Member;

use crate::config::Config;
use crate::keystore::{Keystore, KeystoreError, Passphrase, PublicKey};

/// The secrets of one validator.
pub struct Secrets {
    /// Signs its blocks and authenticates its connections.
    pub identity: IdentitySecret,
    /// Its share of the committee's key. A newcomer has none yet.
    pub share: Option<ShareSecret>,
    /// Its share in the next committee, if it is there already: taken once that committee sits.
    pub next_share: Option<ShareSecret>,
    /// Seals the keys that the validator makes for itself. Without it the validator takes no part when its committee changes by itself.
    pub passphrase: Option<Arc<Passphrase>>,
}

impl Secrets {
    /// A second copy, for a node that starts again in the same process: a passphrase may be readable only once.
    #[must_use]
    pub fn duplicate(&self) -> Self {
        Self {
            identity: IdentitySecret::from_bytes(&self.identity.expose_bytes()),
            share: self.share.as_ref().map(copy_share),
            next_share: self.next_share.as_ref().map(copy_share),
            passphrase: self.passphrase.clone(),
        }
    }

    /// The secrets with the share that a member's public key belongs to. If the next share is the one, it is the one in the
    /// configuration too.
    #[must_use]
    pub fn for_member(mut self, member: &Member, config: &mut Config) -> Self {
        if let Some(next) = self.next_share.take()
            && next.public_key() == member.share_key
        {
            self.share = Some(next);
            let path = config.next_share_keystore.take();
            config.share_keystore = path.unwrap_or_else(|| config.share_keystore.clone());
        }
        self
    }

    /// Opens the key stores that a configuration names. A next share that was erased is none: its resharing was given up.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn open(config: &Config) -> Result<Self, KeystoreError> {
        Self::open_newcomer(config)?.open_shares(config, None)
    }

    /// The same identity with the shares that a configuration names by now. The passphrase is not read again, for it may have been
    /// readable only once. Nor is a key store decrypted whose share is at hand, here or as `made`: the chain waits meanwhile.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn open_shares(
        self,
        config: &Config,
        made: Option<ShareSecret>,
    ) -> Result<Self, KeystoreError> {
        let passphrase = self.passphrase.ok_or(KeystoreError::NoPassphrase)?;
        let at_hand = [self.share, self.next_share, made];
        let share = |path: &PathBuf| {
            let keystore = Keystore::read(path)?;
            let mut at_hand = at_hand.iter().flatten();
            match at_hand.find(|share| PublicKey::Share(share.public_key()) == keystore.public()) {
                Some(share) if !keystore.is_erased(path) => Ok(copy_share(share)),
                _ => keystore.open_share(&passphrase, path),
            }
        };
        let next = match config.next_share_keystore.as_ref().map(share) {
            Some(Err(KeystoreError::Erased { path, .. })) => {
                let path = path.display();
                tracing::warn!(
                    "{path} is erased: take next_share_keystore out of the configuration"
                );
                None
            }
            next => next.transpose()?,
        };
        Ok(Self {
            identity: self.identity,
            share: Some(share(&config.share_keystore)?),
            next_share: next,
            passphrase: Some(passphrase),
        })
    }

    /// Opens the identity alone, of a validator that has no share yet.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn open_newcomer(config: &Config) -> Result<Self, KeystoreError> {
        let passphrase = Passphrase::locate(config.passphrase_file.as_deref())?;
        let identity = &config.identity_keystore;
        Ok(Self {
            identity: Keystore::read(identity)?.open_identity(&passphrase, identity)?,
            share: None,
            next_share: None,
            passphrase: Some(Arc::new(passphrase)),
        })
    }
}

/// A second copy of a share, which is wiped like the first.
///
/// # Panics
/// Never: what a secret exposes is a secret again.
#[must_use]
pub fn copy_share(share: &ShareSecret) -> ShareSecret {
    let copy = ShareSecret::from_bytes(&share.expose_bytes());
    copy.expect("a share's bytes are those of a share")
}
