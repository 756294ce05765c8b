//! A public key that verifies many signatures.

use std::sync::LazyLock;

use quorate_types::{Signature, ThresholdKey};

use super::message::HashedMessage;
use super::parse_signature;
use super::weights::{Equation, Transcript};
use crate::SignatureError;
use crate::bisect::bad_positions;
use crate::bls::{
    DST, G1, G2, Pairings, PointError, PreparedG2, SubgroupTest, hash_to_g1, pairings_equal,
};

/// From so many signatures on, their subgroup is tested for all at once in less time.
const TOGETHER_MIN: usize = 300;

static GENERATOR: LazyLock<PreparedG2> = LazyLock::new(|| PreparedG2::new(G2::generator()));

/// A parsed public key with the line functions of its Miller loop; takes 20 kB.
#[derive(Clone, Debug)]
pub struct GroupKey {
    key: PreparedG2,
    bytes: ThresholdKey,
}

/// A signature whose bytes are known to be those of a point that can be one: nobody has to look at them again.
#[derive(Clone, Copy, Debug)]
pub struct ReadSignature {
    bytes: Signature,
    point: G1,
}

impl ReadSignature {
    /// That of a point of the subgroup.
    pub(super) fn of(point: G1) -> Self {
        let bytes = Signature(point.to_bytes());
        Self { bytes, point }
    }

    /// Reads a signature's bytes.
    ///
    /// # Errors
    /// [`PointError`].
    pub fn parse(signature: &Signature) -> Result<Self, PointError> {
        let (bytes, point) = (*signature, parse_signature(signature)?);
        Ok(Self { bytes, point })
    }

    /// The signature.
    #[must_use]
    pub const fn bytes(&self) -> &Signature {
        &self.bytes
    }
}

impl GroupKey {
    /// Parses and prepares a key.
    ///
    /// # Errors
    /// [`PointError`].
    pub fn parse(key: &ThresholdKey) -> Result<Self, PointError> {
        Ok(Self {
            key: PreparedG2::new(G2::from_bytes(&key.0)?),
            bytes: *key,
        })
    }

    /// The key as a point.
    #[must_use]
    pub const fn point(&self) -> &G2 {
        self.key.point()
    }

    /// The key as bytes.
    #[must_use]
    pub const fn bytes(&self) -> &ThresholdKey {
        &self.bytes
    }

    /// Verifies one signature.
    ///
    /// # Errors
    /// The signature is malformed or not one of `message`.
    pub fn verify(&self, message: &[u8], signature: &Signature) -> Result<(), SignatureError> {
        let signature = parse_signature(signature)?;
        if self.is_valid(&hash_to_g1(message, DST), &signature) {
            return Ok(());
        }
        Err(SignatureError::Invalid)
    }

    /// Verifies signatures of many messages with one pairing equation.
    ///
    /// # Errors
    /// The ascending positions of all that are malformed or invalid.
    pub fn verify_many(&self, items: &[(&[u8], Signature)]) -> Result<(), Vec<usize>> {
        let messages = items.iter().map(|(message, _)| HashedMessage::new(message));
        let messages: Vec<HashedMessage> = messages.collect();
        let signatures = items.iter().map(|(_, signature)| *signature);
        self.verify_hashed(&messages.iter().zip(signatures).collect::<Vec<_>>())
    }

    /// As [`Self::verify_many`], of messages that were hashed before.
    ///
    /// # Errors
    /// The ascending positions of all that are malformed or invalid.
    pub fn verify_hashed(&self, items: &[(&HashedMessage, Signature)]) -> Result<(), Vec<usize>> {
        let mut bad = Vec::new();
        let mut parsed = Vec::with_capacity(items.len());
        let mut positions = Vec::with_capacity(items.len());
        if let Some(points) = parse_together(items) {
            let messages = items.iter().map(|(message, _)| *message);
            parsed.extend(messages.zip(points));
            positions.extend(0..items.len());
        } else {
            for (position, (message, signature)) in items.iter().enumerate() {
                if let Ok(point) = parse_signature(signature) {
                    parsed.push((*message, point));
                    positions.push(position);
                } else {
                    bad.push(position);
                }
            }
        }
        let invalid = self.invalid_positions(&parsed);
        bad.extend(invalid.into_iter().map(|position| positions[position]));
        if bad.is_empty() {
            return Ok(());
        }
        bad.sort_unstable();
        Err(bad)
    }

    /// As [`Self::verify_hashed`], of signatures that were read before.
    ///
    /// # Errors
    /// The ascending positions of all that are invalid.
    pub fn verify_read(
        &self,
        items: &[(&HashedMessage, &ReadSignature)],
    ) -> Result<(), Vec<usize>> {
        let points = items.iter().map(|(message, read)| (*message, read.point));
        let invalid = self.invalid_positions(&points.collect::<Vec<_>>());
        if invalid.is_empty() {
            Ok(())
        } else {
            Err(invalid)
        }
    }

    /// Positions of the invalid ones among signatures known to be in the subgroup.
    pub(super) fn invalid_positions(&self, items: &[(&HashedMessage, G1)]) -> Vec<usize> {
        let hashes: Vec<G1> = items.iter().map(|(message, _)| *message.point()).collect();
        let signatures: Vec<G1> = items.iter().map(|(_, signature)| *signature).collect();
        if let ([hash], [signature]) = (hashes.as_slice(), signatures.as_slice()) {
            return if self.is_valid(hash, signature) {
                Vec::new()
            } else {
                vec![0]
            };
        }
        let transcript = Transcript::new(Equation::Messages).fixed(self.bytes);
        let transcript = items
            .iter()
            .fold(transcript, |transcript, (message, signature)| {
                transcript
                    .message(message.bytes())
                    .fixed(signature.to_bytes())
            });
        let weights = transcript.weights(items.len());
        bad_positions(items.len(), |range| {
            let weights = &weights[range.clone()];
            let hash = G1::weighted_sum(&hashes[range.clone()], weights);
            let signature = G1::weighted_sum(&signatures[range], weights);
            Pairings::quotient((&signature, &GENERATOR), (&hash, &self.key))
        })
    }

    /// e(signature, generator) = e(hash, key).
    pub(super) fn is_valid(&self, hash: &G1, signature: &G1) -> bool {
        pairings_equal((signature, &GENERATOR), (hash, &self.key))
    }
}

/// Parses many signatures if all are good; `None` if they are few, or if some are not, which must then be found one by one.
fn parse_together(items: &[(&HashedMessage, Signature)]) -> Option<Vec<G1>> {
    if items.len() < TOGETHER_MIN {
        return None;
    }
    let signatures = items.iter().map(|(_, signature)| signature);
    let points = signatures
        .clone()
        .map(|signature| G1::on_curve_from_bytes(&signature.0).ok())
        .collect::<Option<Vec<G1>>>()?;
    let transcript = Transcript::new(Equation::Subgroup);
    let transcript = signatures.fold(transcript, |transcript, signature| {
        transcript.fixed(signature)
    });
    let chance = transcript.chance(SubgroupTest::<G1>::chance_bytes(points.len()));
    let test = SubgroupTest::new(&points, &chance);
    let holds = (0..test.parts()).all(|part| test.part_holds(part));
    holds.then_some(points)
}
