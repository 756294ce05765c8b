//! Ed25519 signatures of many owners, one by one and in batches.

use std::hint::black_box;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::IdentitySecret;
use quorate_crypto::identity::{KnownKeys, verify};
use quorate_types::{DomainTag, IdentityKey, IdentitySignature};

use super::{Row, time};

/// Signatures verified together.
const BATCH: usize = 256;
const TAG: DomainTag = DomainTag::SettlementSignature;

/// A batch of signatures by distinct keys.
pub(crate) struct Signed(Vec<(IdentityKey, [u8; 32], IdentitySignature)>);

impl Signed {
    pub(crate) fn new() -> Self {
        let signed = (0_u32..).take(BATCH).map(|number| {
            let mut message = [7; 32];
            message[..4].copy_from_slice(&number.to_le_bytes());
            let secret = IdentitySecret::from_bytes(&message);
            (secret.public(), message, secret.sign(TAG, &message))
        });
        Self(signed.collect())
    }

    /// Verifies as many signatures, in batches, by keys that nothing is known of.
    pub(crate) fn verify(&self, count: usize) {
        for done in (0..count).step_by(BATCH) {
            self.verify_some(BATCH.min(count - done), &KnownKeys::default());
        }
    }

    /// Verifies so many signatures together.
    fn verify_some(&self, count: usize, known: &KnownKeys) {
        let some = self.0[..count].iter();
        let batch: Vec<_> = some
            .map(|(key, message, signature)| (*key, TAG, message.as_slice(), *signature))
            .collect();
        let mut weights = ChaCha8Rng::seed_from_u64(1);
        assert!(known.verify_batch(black_box(&batch), &mut weights).is_ok());
    }
}

pub(crate) fn rows() -> Vec<Row> {
    let (one, many) = (Signed::new(), Signed::new());
    let (again, together) = (Signed::new(), Signed::new());
    let (alone, known) = (KnownKeys::default(), KnownKeys::default());
    vec![
        Row::new("a signature", 31.0, move || {
            time(one.0.len(), || {
                for (key, message, signature) in &one.0 {
                    assert!(verify(key, TAG, black_box(message), signature).is_ok());
                }
            })
        }),
        Row::new("a signature among 256", 15.5, move || {
            time(BATCH, || many.verify(BATCH))
        }),
        Row::new("a signature by a key that signs often", None, move || {
            time(again.0.len(), || {
                for (key, message, signature) in &again.0 {
                    let item = (*key, TAG, message.as_slice(), *signature);
                    let mut weights = ChaCha8Rng::seed_from_u64(1);
                    assert!(alone.verify_batch(&[item], &mut weights).is_ok());
                }
            })
        }),
        Row::new("one of 256 by such keys", None, move || {
            time(BATCH, || together.verify_some(BATCH, &known))
        }),
    ]
}
