//! Which committee sits now, for whoever knows only the chain's genesis.

use quorate_crypto::GroupKey;
use quorate_ledger::Snapshot;
use quorate_ledger::duties::epochs::vouched;
use quorate_ledger::duties::losses;
use quorate_types::{
    Certificate, CodecError, Committee, Decode, Encode, EpochProof, Height, Losses, Reader,
    TermStart, decode_option, encode_option,
};

use crate::root::Root;

/// A committee after the first, with the last certificate of the one before, which names it.
///
/// Whoever knows the genesis can check any of them alone: committees have the chain's first key, or a beacon vouches for theirs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    /// Who sits.
    pub committee: Committee,
    /// The certificate of the commit that the term begins after.
    pub certificate: Certificate,
    /// The beacon's word for this committee's key, if that is a fresh one.
    pub vouched: Option<EpochProof>,
    /// The same for the committee before, which signed the certificate.
    pub vouched_before: Option<EpochProof>,
}

/// Why a committee is not believed to sit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TermError {
    /// It is another chain's, or has another key.
    #[error("the committee is another chain's, or has another key")]
    Foreign,
    /// The certificate does not name it as the next one.
    #[error("the certificate of height {height} does not name this committee")]
    NotNamed {
        /// The certificate's height.
        height: Height,
    },
    /// No beacon has said that the committee has this key, or these members.
    #[error("the beacon's records do not name this committee")]
    NotVouched,
    /// It rests on a key that a later one has replaced.
    #[error("the committee has, or is named under, a key whose term is over")]
    OldKey,
    /// The certificate's signature is not the chain's.
    #[error("the certificate of height {height}, which names the committee, does not verify")]
    Signature {
        /// The certificate's height.
        height: Height,
    },
}

impl Term {
    /// The version of the encoding where all committees have one key.
    pub const VERSION: u16 = 1;
    /// The version of the encoding with a beacon's word.
    pub const VERSION_VOUCHED: u16 = 2;

    /// The term that a committee begins after a certificate, with what the state there has to vouch for it.
    #[must_use]
    pub fn new(committee: Committee, certificate: Certificate, state: &Snapshot) -> Self {
        Self {
            vouched: vouched(state, committee.epoch()),
            vouched_before: vouched(state, certificate.header.epoch),
            committee,
            certificate,
        }
    }

    /// Checks that the committee was named by the one before it, and that both have the keys that they must have.
    ///
    /// # Errors
    /// [`TermError`].
    pub fn verify(&self, root: &Root) -> Result<(), TermError> {
        let (committee, header) = (&self.committee, &self.certificate.header);
        let ours = (root.chain(), root.shard());
        if (committee.chain(), committee.shard()) != ours || (header.chain, header.shard) != ours {
            return Err(TermError::Foreign);
        }
        let height = header.height;
        let key = root.key(committee.epoch(), self.vouched.as_ref());
        if key != Some(*committee.group_key()) {
            return Err(match self.vouched {
                Some(_) => TermError::NotVouched,
                None => TermError::Foreign,
            });
        }
        if self.is_refounded() {
            return match root.is_stated() {
                true => Ok(()),
                false => self.require_signed(root),
            };
        }
        if let Some(vouched) = &self.vouched {
            // A record comes before the term, and does not know where that begins.
            let named = committee.clone().starting(TermStart::default());
            if named.hash() != vouched.key.key.committee {
                return Err(TermError::NotVouched);
            }
            if root.is_stated() {
                // The key before this one is not known.
                return Ok(());
            }
        }
        // The hash covers the epoch too, and where the term begins.
        let follows = header.epoch.0.checked_add(1) == Some(committee.epoch().0);
        if header.next_committee != committee.hash() || !follows {
            return Err(TermError::NotNamed { height });
        }
        self.require_signed(root)
    }

    /// As [`Term::verify`], for who knows a term already: a later one cannot go back to the first key, which needs nobody's word (SH8).
    ///
    /// # Errors
    /// [`TermError`].
    pub fn verify_knowing(&self, root: &Root, known: &Self) -> Result<(), TermError> {
        self.verify(root)?;
        if known.vouched.is_none() || self.committee.epoch() <= known.committee.epoch() {
            return Ok(());
        }
        // The first committee with a fresh key may be lost before it has begun.
        let is_early = self.certificate.header.epoch < known.committee.epoch();
        let may_sign =
            self.vouched_before.is_some() || (is_early && known.vouched_before.is_none());
        let is_fresh = may_sign && self.vouched.is_some();
        is_fresh.then_some(()).ok_or(TermError::OldKey)
    }

    /// Whether the committee before was lost, and the beacon alone names this one: its record says after which header the term begins.
    #[must_use]
    pub fn is_refounded(&self) -> bool {
        let named = self.committee.hash_after(&self.certificate.header.hash());
        self.vouched
            .as_ref()
            .is_some_and(|it| it.key.key.committee == named)
    }

    /// All losses of the shard, by a state of this term or the one that it begins with.
    #[must_use]
    pub fn losses(&self, state: &Snapshot) -> Losses {
        let mut losses = losses(state);
        if self.is_refounded() {
            losses.add(&self.committee);
        }
        losses
    }

    /// The beacon's words in it, the older first. After a loss the state has them only once they are ordered.
    pub fn words(&self) -> impl Iterator<Item = &EpochProof> {
        self.vouched_before.iter().chain(&self.vouched)
    }

    fn require_signed(&self, root: &Root) -> Result<(), TermError> {
        let header = &self.certificate.header;
        let signature = TermError::Signature {
            height: header.height,
        };
        let key = self.key_before(root).ok_or(signature)?;
        let message = header.hash().signing_bytes();
        let verified = key.verify(&message, &self.certificate.signature);
        verified.map_err(|_| signature)
    }

    /// The key that the certificate verifies under.
    fn key_before(&self, root: &Root) -> Option<GroupKey> {
        let epoch = self.certificate.header.epoch;
        let key = root.key(epoch, self.vouched_before.as_ref())?;
        GroupKey::parse(&key).ok()
    }
}

impl Encode for Term {
    fn encode(&self, out: &mut Vec<u8>) {
        let is_vouched = self.vouched.is_some() || self.vouched_before.is_some();
        let version = match is_vouched {
            true => Self::VERSION_VOUCHED,
            false => Self::VERSION,
        };
        version.encode(out);
        self.committee.encode(out);
        self.certificate.encode(out);
        if is_vouched {
            encode_option(self.vouched.as_ref(), out);
            encode_option(self.vouched_before.as_ref(), out);
        }
    }
}

impl Decode for Term {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        if !(Self::VERSION..=Self::VERSION_VOUCHED).contains(&version) {
            return Err(CodecError::Version {
                value: "term",
                found: version,
                known: Self::VERSION_VOUCHED,
            });
        }
        let mut term = Self {
            committee: Decode::decode(reader)?,
            certificate: Decode::decode(reader)?,
            vouched: None,
            vouched_before: None,
        };
        if version == Self::VERSION_VOUCHED {
            term.vouched = decode_option(reader, "word for the key")?;
            term.vouched_before = decode_option(reader, "word for the key before")?;
            if term.vouched.is_none() && term.vouched_before.is_none() {
                return Err(CodecError::NotCanonical { field: "term" });
            }
        }
        Ok(term)
    }
}
