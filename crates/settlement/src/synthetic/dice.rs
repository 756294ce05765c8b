//! Seeded chance.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// A generator of whole numbers.
pub(super) struct Dice(ChaCha8Rng);

impl Dice {
    /// For one purpose, `stream`, of a seed.
    pub(super) fn new(seed: u64, stream: u64) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        generator.set_stream(stream);
        Self(generator)
    }

    /// A number below `count`; 0 if that is 0.
    pub(super) fn below(&mut self, count: u64) -> u64 {
        self.0.next_u64().checked_rem(count).unwrap_or(0)
    }

    /// The same for places in lists.
    pub(super) fn place(&mut self, count: usize) -> usize {
        let place = self.below(u64::try_from(count).unwrap_or(u64::MAX));
        usize::try_from(place).unwrap_or(0)
    }

    /// Whether something happens that does so once in `count` times.
    pub(super) fn once_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    /// A number from `-most` to `most`.
    pub(super) fn around(&mut self, most: i64) -> i64 {
        let width = most.unsigned_abs().saturating_mul(2).saturating_add(1);
        i64::try_from(self.below(width)).unwrap_or(0) - most
    }

    /// One of a list, if it has any.
    pub(super) fn pick<T: Copy>(&mut self, from: &[T]) -> Option<T> {
        let place = self.place(from.len());
        from.get(place).copied()
    }
}
