//! Sums of numbers times weights, reduced by the group's order once and not for each.

use curve25519_dalek::scalar::Scalar;

/// Two words for a weight, eight for a number, and one for as many terms as memory holds.
const WORDS: usize = 11;

/// A sum, lowest word first.
#[derive(Clone, Copy, Default)]
pub(super) struct WeightedSum([u64; WORDS]);

impl WeightedSum {
    /// Adds a little-endian number of 32 or 64 bytes, times a weight.
    #[expect(clippy::cast_possible_truncation, reason = "the rest is carried")]
    pub(super) fn add(&mut self, weight: u128, number: &[u8]) {
        for (shift, factor) in [weight as u64, (weight >> 64) as u64]
            .into_iter()
            .enumerate()
        {
            let mut words = number.as_chunks().0.iter().copied().map(u64::from_le_bytes);
            let mut carry = 0;
            for sum in &mut self.0[shift..] {
                let product = u128::from(factor) * u128::from(words.next().unwrap_or(0));
                let all = product + u128::from(*sum) + carry;
                (*sum, carry) = (all as u64, all >> 64);
            }
        }
    }

    /// The sum modulo the group's order.
    pub(super) fn reduce(&self) -> Scalar {
        // The library reduces eight words at most: first the upper eight, to four, and then those with the lower ones.
        let (low, high) = self.0.split_at(WORDS - 8);
        let mut bytes = [0; 64];
        write(&mut bytes, high);
        let high = Scalar::from_bytes_mod_order_wide(&bytes);
        bytes = [0; 64];
        write(&mut bytes, low);
        bytes[8 * low.len()..][..32].copy_from_slice(high.as_bytes());
        Scalar::from_bytes_mod_order_wide(&bytes)
    }

    /// Whether nothing was added, or nothing but zero.
    pub(super) fn is_zero(&self) -> bool {
        self.0 == [0; WORDS]
    }
}

fn write(bytes: &mut [u8; 64], words: &[u64]) {
    for (bytes, word) in bytes.as_chunks_mut().0.iter_mut().zip(words) {
        *bytes = word.to_le_bytes();
    }
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha512};

    use super::*;

    #[test]
    fn sums_are_those_of_the_scalar_field() {
        let hashes = (0u8..100).map(|seed| <[u8; 64]>::from(Sha512::digest([seed])));
        let mixed = hashes.map(|hash| (u128::from_be_bytes(*hash.last_chunk().unwrap()), hash));
        // The greatest terms carry through all words.
        let greatest = std::iter::repeat_n((u128::MAX, [0xff; 64]), 1_000);
        let (mut wide, mut narrow) = (WeightedSum::default(), WeightedSum::default());
        assert!(wide.is_zero());
        let (mut of_wide, mut of_narrow) = (Scalar::ZERO, Scalar::ZERO);
        for (weight, number) in mixed.clone().chain(greatest).chain(mixed) {
            let half = *number.first_chunk().unwrap();
            wide.add(weight, &number);
            narrow.add(weight, &half);
            of_wide += Scalar::from(weight) * Scalar::from_bytes_mod_order_wide(&number);
            of_narrow += Scalar::from(weight) * Scalar::from_bytes_mod_order(half);
            assert_eq!((wide.reduce(), narrow.reduce()), (of_wide, of_narrow));
            assert!(!wide.is_zero());
        }
    }
}
