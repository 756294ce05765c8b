//! Whole proofs in one file.

use quorate_types::{
    ChainId, Claim, EpochHead, Hash32, HeadCertificate, HeaderHead, KeySource, ProofBundle,
    ShardKey,
};

use crate::beacon::TrustedBeacon;
use crate::error::{Input, LightError};
use crate::head::VerifiedHead;
use crate::key::TrustedKey;

/// What a proof bundle proves.
///
/// Only verification makes one, so holding one is the proof. What it says may not be what was asked for: compare the account
/// or the transaction, the shard, and the height, which tells how old it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedBundle {
    /// Under a beacon's key.
    source: Option<(EpochHead, ShardKey)>,
    newest: VerifiedHead,
    head: VerifiedHead,
    claim: Claim,
}

impl TrustedKey {
    /// Checks an encoded [`ProofBundle`] under this key. One pairing and hash paths; no state, no network, no clock.
    ///
    /// # Errors
    /// [`LightError::Malformed`]; [`LightError::NeedsBeacon`] for a bundle that starts from a beacon's key;
    /// [`LightError::State`] for a claim that holds under no header; the errors of [`TrustedKey::verify_head`], of which
    /// [`LightError::NotSigned`] is what any wrong hash, path or value comes to; and [`LightError::WrongEpoch`] for an older head of
    /// a later epoch than the signed one.
    pub fn verify_bundle(&self, bundle: &[u8]) -> Result<VerifiedBundle, LightError> {
        let bundle = read(bundle)?;
        match &bundle.key {
            KeySource::Pinned { .. } => VerifiedBundle::check(self, None, bundle),
            KeySource::Beacon(_) => Err(LightError::NeedsBeacon),
        }
    }
}

impl TrustedBeacon {
    /// Checks an encoded [`ProofBundle`] all the way down: the beacon's head, the epoch record that it names, the shard's key in
    /// that, the shard's head, and the claim. Two pairings and hash paths; no state, no network, no clock. A bundle of an old
    /// epoch stays good.
    ///
    /// # Errors
    /// As [`TrustedBeacon::verify_key`] and [`TrustedKey::verify_bundle`]; [`LightError::NoRecord`] for a bundle that does not
    /// start from a beacon's key.
    pub fn verify_bundle(&self, bundle: &[u8]) -> Result<VerifiedBundle, LightError> {
        let bundle = read(bundle)?;
        let KeySource::Beacon(proof) = &bundle.key else {
            return Err(LightError::NoRecord);
        };
        let (head, key) = self.verify_proof(proof)?;
        VerifiedBundle::check(&key, Some((head, proof.key.key)), bundle)
    }
}

impl VerifiedBundle {
    fn check(
        key: &TrustedKey,
        source: Option<(EpochHead, ShardKey)>,
        bundle: ProofBundle,
    ) -> Result<Self, LightError> {
        let (newest, past) = heads(&bundle, key.chain())?;
        let newest = key.verify_decoded(newest)?;
        // Else the key of a term that has ended could speak for later ones.
        let expected = newest.head().epoch;
        if let Some(past) = past.filter(|past| past.epoch > expected) {
            let found = past.epoch;
            return Err(LightError::WrongEpoch { expected, found });
        }
        Ok(Self {
            source,
            head: past.map_or(newest, VerifiedHead::trusted),
            newest,
            claim: bundle.claim,
        })
    }

    /// The head of the epoch record that it starts from, under a beacon's key.
    #[must_use]
    pub fn epoch(&self) -> Option<&EpochHead> {
        self.source.as_ref().map(|(epoch, _)| epoch)
    }
    /// The key in that record that certified the newest head.
    #[must_use]
    pub fn key(&self) -> Option<&ShardKey> {
        self.source.as_ref().map(|(_, key)| key)
    }
    /// The head that the committee signed.
    #[must_use]
    pub const fn newest(&self) -> &VerifiedHead {
        &self.newest
    }
    /// The head that the claim is about: the newest one, or an older one that it proves.
    #[must_use]
    pub const fn head(&self) -> &VerifiedHead {
        &self.head
    }
    /// The root of the state in which the claim holds, if it is about the state.
    #[must_use]
    pub fn state_root(&self) -> Option<Hash32> {
        self.claim.state_root()?.ok()
    }
    /// What holds at that height.
    #[must_use]
    pub const fn claim(&self) -> &Claim {
        &self.claim
    }
}

fn read(file: &[u8]) -> Result<ProofBundle, LightError> {
    ProofBundle::from_file(file).map_err(|source| LightError::Malformed {
        input: Input::ProofBundle,
        source,
    })
}

/// What must be signed for a bundle to hold, and the older head that it is about, computed from the claim upwards.
fn heads(
    bundle: &ProofBundle,
    chain: ChainId,
) -> Result<(HeadCertificate, Option<HeaderHead>), LightError> {
    let (shard, epoch) = bundle.key.place();
    let content = bundle.claim.content()?;
    let newest = HeaderHead {
        chain,
        shard,
        epoch,
        height: bundle.newest.height,
        timestamp_ms: bundle.newest.timestamp_ms,
        content,
    };
    let signed = |head| HeadCertificate {
        head,
        signature: bundle.newest.signature,
    };
    let Some(past) = &bundle.past else {
        return Ok((signed(newest), None));
    };
    let older = HeaderHead {
        epoch: past.epoch,
        height: past.height,
        timestamp_ms: past.timestamp_ms,
        ..newest
    };
    let content = past.newest_content(older.hash(), newest.height);
    let content = content.ok_or(LightError::PastNotIncluded)?;
    Ok((signed(HeaderHead { content, ..newest }), Some(older)))
}
