//! Ed25519 identities: validators' and accounts' keys.
//!
//! The rules are those of ZIP 215, which fix the verdict on every string of bytes and make a batch agree with single
//! verification. They accept keys and nonces with a component of small order: a small-order *key* verifies signatures
//! that nobody made. Where a key must belong to somebody, [`require_holder`] refuses those.
//!
//! What is signed is the domain tag's eight bytes followed by the message.

mod batch;
mod known;
mod multiples;
mod weighted;

use chacha20::ChaCha12Rng;
use ed25519_zebra::{Signature as ZebraSignature, SigningKey, VerificationKey};
use quorate_types::{DomainTag, IdentityKey, IdentitySignature};
use rand_core::{CryptoRng, SeedableRng};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use self::batch::Batch;
pub use self::known::KnownKeys;
use crate::SignatureError;
use crate::bisect::bad_positions;

/// An Ed25519 secret. Erased on drop; it cannot be printed, compared or copied.
pub struct IdentitySecret(SigningKey);

impl IdentitySecret {
    /// The key of a seed (RFC 8032 section 5.1.5 calls it the private key).
    #[must_use]
    pub fn from_bytes(seed: &[u8; 32]) -> Self {
        Self(SigningKey::from_bytes(seed))
    }

    /// A fresh key.
    pub fn generate(rng: &mut impl CryptoRng) -> Self {
        let mut seed = Zeroizing::new([0; 32]);
        rng.fill_bytes(seed.as_mut());
        Self::from_bytes(&seed)
    }

    /// The seed: for a key store and nothing else.
    #[must_use]
    pub fn expose_bytes(&self) -> Zeroizing<[u8; 32]> {
        Zeroizing::new(*self.0.as_bytes())
    }

    /// The public key.
    #[must_use]
    pub fn public(&self) -> IdentityKey {
        IdentityKey(self.0.verification_key().into())
    }

    /// Signs the tag and the message.
    #[must_use]
    pub fn sign(&self, tag: DomainTag, message: &[u8]) -> IdentitySignature {
        IdentitySignature(self.0.sign(&tagged(tag, message)).to_bytes())
    }
}

impl Drop for IdentitySecret {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl ZeroizeOnDrop for IdentitySecret {}

/// A public key, parsed once to verify many signatures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdentityPublic(VerificationKey);

impl IdentityPublic {
    /// Parses a key: any encoding of a point of the curve, canonical or not (ZIP 215).
    ///
    /// # Errors
    /// [`SignatureError::Key`].
    pub fn parse(key: &IdentityKey) -> Result<Self, SignatureError> {
        VerificationKey::try_from(key.0)
            .map(Self)
            .map_err(|_| SignatureError::Key)
    }

    /// The key's bytes, as they were parsed.
    #[must_use]
    pub fn key(&self) -> IdentityKey {
        IdentityKey(self.0.into())
    }

    /// Verifies a signature of the tag and the message.
    ///
    /// # Errors
    /// [`SignatureError::Invalid`].
    pub fn verify(
        &self,
        tag: DomainTag,
        message: &[u8],
        signature: &IdentitySignature,
    ) -> Result<(), SignatureError> {
        self.0
            .verify(
                &ZebraSignature::from_bytes(&signature.0),
                &tagged(tag, message),
            )
            .map_err(|_| SignatureError::Invalid)
    }
}

/// Verifies a signature under a key used once. For one that recurs there is [`KnownKeys`].
///
/// # Errors
/// [`SignatureError::Key`], [`SignatureError::Invalid`].
pub fn verify(
    key: &IdentityKey,
    tag: DomainTag,
    message: &[u8],
    signature: &IdentitySignature,
) -> Result<(), SignatureError> {
    IdentityPublic::parse(key)?.verify(tag, message, signature)
}

/// Requires that a key is one that somebody can hold: a point of the curve, and not of small order. For whoever lets an
/// identity in: what is signed later says nothing under a key that this refuses.
///
/// # Errors
/// [`SignatureError::Key`], [`SignatureError::SmallOrder`].
pub fn require_holder(key: &IdentityKey) -> Result<(), SignatureError> {
    // The identity as nonce and 0 as response verify if and only if the key times the challenge is of small order. The
    // challenge is a hash, so that for every other key it would have to be a multiple of the group's order.
    let mut constant = [0; IdentitySignature::LENGTH];
    constant[0] = 1;
    match verify(key, DomainTag::Peer, &[], &IdentitySignature(constant)) {
        Ok(()) => Err(SignatureError::SmallOrder),
        Err(SignatureError::Invalid) => Ok(()),
        Err(error) => Err(error),
    }
}

impl KnownKeys {
    /// Verifies a signature: the verdict is that of [`verify`], and costs less once the key recurs.
    ///
    /// # Errors
    /// [`SignatureError::Key`], [`SignatureError::Invalid`].
    pub fn verify(
        &self,
        key: &IdentityKey,
        tag: DomainTag,
        message: &[u8],
        signature: &IdentitySignature,
    ) -> Result<(), SignatureError> {
        if self.read(key).is_none() {
            return Err(SignatureError::Key);
        }
        let alone = [(*key, tag, message, *signature)];
        let holds = Batch::new(&alone, self).holds_first();
        holds.then_some(()).ok_or(SignatureError::Invalid)
    }

    /// Verifies many signatures for much less than one by one. The verdict on each is that of [`verify`], but for a chance of
    /// 2^-128.
    ///
    /// Takes 32 bytes from `rng`, whatever the outcome.
    ///
    /// # Errors
    /// The ascending positions of all that [`verify`] refuses.
    pub fn verify_batch(
        &self,
        items: &[(IdentityKey, DomainTag, &[u8], IdentitySignature)],
        rng: &mut impl CryptoRng,
    ) -> Result<(), Vec<usize>> {
        let mut seed = [0; 32];
        rng.fill_bytes(&mut seed);
        // How many weights there are depends on the outcome, so they get a generator of their own.
        let mut weights = ChaCha12Rng::from_seed(seed);
        let batch = Batch::new(items, self);
        let bad = bad_positions(batch.len(), |range| batch.holds(range, &mut weights));
        if bad.is_empty() { Ok(()) } else { Err(bad) }
    }

    /// Whether [`Self::verify_batch`] refuses none. It does not look for those that are false, so that they cost no more than others.
    pub fn all_hold(
        &self,
        items: &[(IdentityKey, DomainTag, &[u8], IdentitySignature)],
        rng: &mut impl CryptoRng,
    ) -> bool {
        items.is_empty() || Batch::new(items, self).holds(0..items.len(), rng)
    }
}

fn tagged(tag: DomainTag, message: &[u8]) -> Vec<u8> {
    [tag.bytes().as_slice(), message].concat()
}
