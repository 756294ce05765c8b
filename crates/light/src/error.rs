//! Why bytes prove nothing.

use quorate_types::{
    AccountId, ChainId, CodecError, Decode, Epoch, HeaderHash, Height, ShardId, StateProofError,
    SuccessionError,
};

/// An argument that is decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// A certificate.
    Certificate,
    /// A header of a chain of headers, by its position in the list.
    Header(usize),
    /// A receipt.
    Receipt,
    /// A path in a list's Merkle tree.
    MerkleProof,
    /// An account.
    Account,
    /// An asset.
    Asset,
    /// A path in the state tree.
    StateProof,
    /// An epoch record.
    EpochRecord,
    /// A certificate of the beacon's chain, as far as it names an epoch record.
    BeaconCertificate,
    /// A shard's key with its path in an epoch record that the beacon's chain names.
    EpochProof,
    /// A proof bundle.
    ProofBundle,
}

impl Input {
    /// Decodes this argument.
    pub(crate) fn decode<T: Decode>(self, bytes: &[u8]) -> Result<T, LightError> {
        T::from_bytes(bytes).map_err(|source| LightError::Malformed {
            input: self,
            source,
        })
    }
}

impl core::fmt::Display for Input {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Certificate => f.write_str("certificate"),
            Self::Header(position) => write!(f, "header {position}"),
            Self::Receipt => f.write_str("receipt"),
            Self::MerkleProof => f.write_str("Merkle proof"),
            Self::Account => f.write_str("account"),
            Self::Asset => f.write_str("asset"),
            Self::StateProof => f.write_str("state proof"),
            Self::EpochRecord => f.write_str("epoch record"),
            Self::BeaconCertificate => f.write_str("certificate of the beacon"),
            Self::EpochProof => f.write_str("proof of a shard's key"),
            Self::ProofBundle => f.write_str("proof bundle"),
        }
    }
}

/// Why bytes are no point that can serve as a key or a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PointError {
    /// The bytes are no canonical compressed encoding of a point on the curve.
    #[error("not the canonical encoding of a curve point")]
    Encoding,
    /// The point is on the curve but outside the group of prime order.
    #[error("outside the prime-order subgroup")]
    Subgroup,
    /// The point is the identity, under which or as which anything would verify.
    #[error("the identity")]
    Identity,
}

/// Why something is not proved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LightError {
    /// An argument is not the canonical encoding of what it should be.
    #[error("malformed {input}: {source}")]
    Malformed {
        /// Which argument.
        input: Input,
        /// What is wrong with it.
        source: CodecError,
    },
    /// The group key is no usable key.
    #[error("unusable group key: {0}")]
    GroupKey(PointError),
    /// The signature is no usable point.
    #[error("unusable signature: {0}")]
    Signature(PointError),
    /// The header is of another chain than the key.
    #[error("header of chain {found}, the key is for {expected}")]
    WrongChain {
        /// The key's or the verified header's chain.
        expected: ChainId,
        /// The header's chain.
        found: ChainId,
    },
    /// The epoch record is of another network than the beacon's key.
    #[error("epoch record of network {found}, the key is for {expected}")]
    WrongNetwork {
        /// The key's network.
        expected: ChainId,
        /// The record's network.
        found: ChainId,
    },
    /// The header is of another shard than the key.
    #[error("header of shard {found}, the key is for {expected}")]
    WrongShard {
        /// The key's or the verified header's shard.
        expected: ShardId,
        /// The header's shard.
        found: ShardId,
    },
    /// The header is of another epoch than the key, or of a later one than the header that proves it.
    #[error("header of epoch {found}, the key is for {expected}")]
    WrongEpoch {
        /// The key's epoch, or that of the header that proves it.
        expected: Epoch,
        /// The header's epoch.
        found: Epoch,
    },
    /// The signature is not the group key's over this message.
    #[error("the signature does not verify under the group key")]
    NotSigned,
    /// The beacon's signature is no usable point.
    #[error("unusable signature of the beacon: {0}")]
    BeaconSignature(PointError),
    /// The beacon signed no head that names this epoch record.
    #[error("the beacon's signature does not vouch for the epoch record")]
    NotSignedByBeacon,
    /// The bundle starts from a beacon's key, and a committee's was given.
    #[error("the bundle starts from a beacon's key: verify it under that")]
    NeedsBeacon,
    /// The bundle starts from a committee's own key, and a beacon's was given.
    #[error(
        "the bundle has no epoch record: verify it under the committee's own key, or fetch it with the beacon's word"
    )]
    NoRecord,
    /// The path does not lead from the shard's key to the epoch record.
    #[error("the path does not lead from the shard's key to the epoch record")]
    KeyNotIncluded,
    /// The path does not fit the heights that it should lead from and to.
    #[error("the path does not lead from the older height to the newest one")]
    PastNotIncluded,
    /// The header is not the one whose head was verified.
    #[error("the header has hash {found}, its verified head has {expected}")]
    OtherHeader {
        /// The head's hash.
        expected: HeaderHash,
        /// The header's hash.
        found: HeaderHash,
    },
    /// The height is below those that the key certifies.
    #[error("height {found} under a key whose term begins at {first}")]
    BeforeTerm {
        /// The term's first height.
        first: Height,
        /// The header's height.
        found: Height,
    },
    /// An epoch record does not come right after the one before.
    #[error(transparent)]
    Succession(#[from] SuccessionError),
    /// A header of a chain is not the one that its successor names.
    #[error("header {position} has hash {found}, its successor names {expected}")]
    BrokenChain {
        /// The header's position in the list.
        position: usize,
        /// The hash named.
        expected: HeaderHash,
        /// The header's hash.
        found: HeaderHash,
    },
    /// A header of a chain is not at the height just below its successor's.
    #[error("header {position} of height {found} cannot precede height {successor}")]
    NotConsecutive {
        /// The header's position in the list.
        position: usize,
        /// The height of the header after it on the chain.
        successor: Height,
        /// The header's height.
        found: Height,
    },
    /// The path does not lead from the receipt to the header's receipts root.
    #[error("the path does not lead from the receipt to the header")]
    ReceiptNotIncluded,
    /// The state proof does not show what it should.
    #[error(transparent)]
    State(#[from] StateProofError),
    /// The proved value is an account with another owner or number than the id is derived from.
    #[error("the value under {expected} is the account {found}")]
    WrongAccount {
        /// The account asked about.
        expected: AccountId,
        /// The id derived from the value.
        found: AccountId,
    },
}

impl LightError {
    /// A name that stays the same whatever the message says, and that every other implementation uses too: see
    /// `docs/vectors/light.json`.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Malformed { .. } => "malformed",
            Self::GroupKey(_) => "group-key",
            Self::Signature(_) => "signature",
            Self::WrongChain { .. } => "wrong-chain",
            Self::WrongNetwork { .. } => "wrong-network",
            Self::WrongShard { .. } => "wrong-shard",
            Self::WrongEpoch { .. } => "wrong-epoch",
            Self::NotSigned => "not-signed",
            Self::BeaconSignature(_) => "beacon-signature",
            Self::NotSignedByBeacon => "not-signed-by-beacon",
            Self::NeedsBeacon => "needs-beacon",
            Self::NoRecord => "no-record",
            Self::KeyNotIncluded => "key-not-included",
            Self::PastNotIncluded => "past-not-included",
            Self::OtherHeader { .. } => "other-header",
            Self::BeforeTerm { .. } => "before-term",
            Self::Succession(_) => "succession",
            Self::BrokenChain { .. } => "broken-chain",
            Self::NotConsecutive { .. } => "not-consecutive",
            Self::ReceiptNotIncluded => "receipt-not-included",
            Self::State(_) => "state",
            Self::WrongAccount { .. } => "wrong-account",
        }
    }
}
