//! The equation that many signatures hold together.
//!
//! A signature (R, s) under the key A holds if 8 (s B - k A - R) = 0, where B is the base point and k the challenge (ZIP 215). Of
//! many, each with a random weight z, the sums are taken: 8 (sum of z s B - sum of z k A - sum of z R) = 0. The factor 8 leaves a
//! group of prime order, in which weights of 128 bits let a false one pass with a probability of 2^-128.

use core::iter::once;
use core::ops::Range;

use curve25519_dalek::constants::ED25519_BASEPOINT_POINT;
use curve25519_dalek::edwards::{CompressedEdwardsY, EdwardsPoint};
use curve25519_dalek::scalar::Scalar;
use curve25519_dalek::traits::{IsIdentity, VartimeMultiscalarMul};
use quorate_types::{DomainTag, IdentityKey, IdentitySignature};
use rand_core::Rng;
use sha2::{Digest, Sha512};

use super::known::{KnownKey, KnownKeys};
use super::multiples::Multiples;
use super::weighted::WeightedSum;

/// A signature, read once whatever becomes of it.
struct Claim {
    /// Position of its key among those of the batch.
    key: usize,
    /// The hash, not reduced.
    challenge: [u8; 64],
    nonce: EdwardsPoint,
    /// Below the group's order.
    response: [u8; 32],
}

/// Signatures to be verified together.
pub(super) struct Batch<'a> {
    known: &'a KnownKeys,
    /// Each key once; `None` if it is no point.
    keys: Vec<(IdentityKey, Option<KnownKey>)>,
    /// `None` if key or signature is malformed.
    claims: Vec<Option<Claim>>,
}

impl<'a> Batch<'a> {
    pub(super) fn new(
        items: &[(IdentityKey, DomainTag, &[u8], IdentitySignature)],
        known: &'a KnownKeys,
    ) -> Self {
        let mut distinct: Vec<IdentityKey> = items.iter().map(|(key, ..)| *key).collect();
        // Neighbours are often of one key.
        distinct.dedup();
        distinct.sort_unstable();
        distinct.dedup();
        let keys = distinct.into_iter().map(|key| (key, known.read(&key)));
        let keys: Vec<_> = keys.collect();
        let claims = items.iter().map(|(key, tag, message, signature)| {
            let place = keys.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
            keys[place].1?;
            Claim::new(place, key, *tag, message, signature)
        });
        let claims = claims.collect();
        Self {
            known,
            keys,
            claims,
        }
    }

    /// How many there are.
    pub(super) const fn len(&self) -> usize {
        self.claims.len()
    }

    /// Whether all signatures of a range hold.
    pub(super) fn holds(&self, range: Range<usize>, weights: &mut dyn Rng) -> bool {
        let claims: Option<Vec<&Claim>> = self.claims[range].iter().map(Option::as_ref).collect();
        match claims.as_deref() {
            None => false,
            Some([claim]) => self.holds_alone(claim),
            Some(claims) => self.hold_together(claims, weights),
        }
    }

    /// Whether the first signature holds.
    pub(super) fn holds_first(&self) -> bool {
        let first = self.claims.first().and_then(Option::as_ref);
        first.is_some_and(|claim| self.holds_alone(claim))
    }

    fn holds_alone(&self, claim: &Claim) -> bool {
        let Some((key, Some(known))) = self.keys.get(claim.key) else {
            return false;
        };
        let for_key = -Scalar::from_bytes_mod_order_wide(&claim.challenge);
        let for_base = Scalar::from_bytes_mod_order(claim.response);
        let sum = match self.known.table(key, known) {
            Some(table) => Multiples::sum(&[(Multiples::of_base(), for_base), (&table, for_key)]),
            None => {
                EdwardsPoint::vartime_double_scalar_mul_basepoint(&for_key, &known.point, &for_base)
            }
        };
        (sum - claim.nonce).mul_by_cofactor().is_identity()
    }

    fn hold_together(&self, claims: &[&Claim], weights: &mut dyn Rng) -> bool {
        // Signatures under one key add to one coefficient.
        let mut for_keys = vec![WeightedSum::default(); self.keys.len()];
        let mut for_base = WeightedSum::default();
        let mut for_nonces = Vec::with_capacity(claims.len());
        for claim in claims {
            let mut weight = [0; 16];
            weights.fill_bytes(&mut weight);
            let weight = u128::from_le_bytes(weight);
            for_keys[claim.key].add(weight, &claim.challenge);
            for_base.add(weight, &claim.response);
            for_nonces.push(Scalar::from(weight));
        }
        let for_base = -for_base.reduce();
        let keys = self.keys.iter().zip(&for_keys);
        let keys = keys.filter_map(|((_, known), factor)| {
            let known = known.as_ref().filter(|_| !factor.is_zero())?;
            Some((factor.reduce(), &known.point))
        });
        let (factors, points): (Vec<_>, Vec<_>) = keys.unzip();
        let nonces = claims.iter().map(|claim| &claim.nonce);
        let sum = EdwardsPoint::vartime_multiscalar_mul(
            once(&for_base).chain(&factors).chain(&for_nonces),
            once(&ED25519_BASEPOINT_POINT).chain(points).chain(nonces),
        );
        sum.mul_by_cofactor().is_identity()
    }
}

impl Claim {
    /// Reads a signature: the nonce in any encoding, the response below the group's order. `None` if it is malformed.
    fn new(
        place: usize,
        key: &IdentityKey,
        tag: DomainTag,
        message: &[u8],
        signature: &IdentitySignature,
    ) -> Option<Self> {
        let (nonce, response) = signature.0.split_first_chunk::<32>()?;
        let response: [u8; 32] = response.try_into().ok()?;
        // The order is a little above 2^252.
        if response[31] >= 0x10 && Scalar::from_canonical_bytes(response).is_none().into() {
            return None;
        }
        let hash = Sha512::new()
            .chain_update(nonce)
            .chain_update(key.0)
            .chain_update(tag.bytes())
            .chain_update(message);
        Some(Self {
            key: place,
            challenge: hash.finalize().into(),
            nonce: CompressedEdwardsY(*nonce).decompress()?,
            response,
        })
    }
}
