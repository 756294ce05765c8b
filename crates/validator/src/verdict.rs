//! What signatures are combined from, and what comes of that.

use std::fmt;

use quorate_consensus::Shares;
use quorate_types::{HeaderHash, Height, Round, Signature, ValidatorIndex};

/// A height that may become final.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// The height.
    pub height: Height,
    /// The hash that the signatures are over.
    pub header_hash: HeaderHash,
    /// What there is to prove it.
    pub proof: Proof,
}

/// What may prove a header final.
#[derive(Clone, Debug)]
pub enum Proof {
    /// At least q shares by distinct members.
    Shares(Shares),
    /// A finished signature, said by one peer to be the committee's.
    Signature {
        /// Who says so.
        from: ValidatorIndex,
        /// The signature.
        signature: Signature,
    },
}

/// What became of a [`Candidate`].
#[derive(Clone, Debug)]
pub struct CandidateVerdict {
    /// The height.
    pub height: Height,
    /// The hash.
    pub header_hash: HeaderHash,
    /// The committee's signature, if it could be had and verifies.
    pub signature: Option<Signature>,
    /// Members whose shares do not verify.
    pub bad_shares: Vec<ValidatorIndex>,
    /// The peer whose signature was looked at and does not verify.
    pub bad_offer: Option<ValidatorIndex>,
}

/// What became of the shares of a coin, or of a round of randomness.
#[derive(Clone, Debug)]
pub struct CoinVerdict {
    /// The combined signature, unless too few shares were good.
    pub signature: Option<Signature>,
    /// Members whose shares do not verify.
    pub bad: Vec<ValidatorIndex>,
}

/// What members sign shares of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signed {
    /// The coin of a round.
    Coin(Round),
    /// A header.
    Header {
        /// Its height.
        height: Height,
        /// Its hash.
        hash: HeaderHash,
    },
}

impl fmt::Display for Signed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Coin(round) => write!(f, "the coin of round {round}"),
            Self::Header { height, .. } => write!(f, "the certificate of height {height}"),
        }
    }
}

/// All members' shares agreed on something that is not the committee's signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deceit {
    /// What they claimed to have signed.
    pub of: Signed,
    /// Whose shares do not verify, as far as they are at hand.
    pub liars: Vec<ValidatorIndex>,
}

impl CandidateVerdict {
    /// The verdict on shares: what they combined to, and which of them are bad.
    #[must_use]
    pub fn on_shares(
        candidate: &Candidate,
        signature: Option<Signature>,
        bad: Vec<ValidatorIndex>,
    ) -> Self {
        Self {
            height: candidate.height,
            header_hash: candidate.header_hash,
            signature,
            bad_shares: bad,
            bad_offer: None,
        }
    }

    /// The verdict on a finished signature that `from` offered.
    #[must_use]
    pub fn on_offer(
        candidate: &Candidate,
        from: ValidatorIndex,
        signature: Signature,
        verifies: bool,
    ) -> Self {
        Self {
            height: candidate.height,
            header_hash: candidate.header_hash,
            signature: verifies.then_some(signature),
            bad_shares: Vec::new(),
            bad_offer: (!verifies).then_some(from),
        }
    }
}
