//! A multi-scalar multiplication in parts that do not depend on each other: one for each of Pippenger's windows. The
//! parts together do the work of the whole, so that nothing is lost where one thread does all of them.
//!
//! A scalar is two numbers of half its length, for a point and its multiple by z² ([`super::multi_scalar`]). In a window each
//! point goes to the pile of its digit; piles are added up in affine coordinates, all at once ([`super::batch`]), for half of
//! what blst's own windows take.

use blst::{blst_p1, blst_p1_affine, blst_p2, blst_p2_affine};

use super::batch::{Affine, sums_of_piles};
use super::ffi::{field, sums};
use super::multi_scalar::divide;
use super::points::{G1, G2};
use super::scalar::Scalar;

/// Widest window: 4,096 piles.
const WINDOW_MAX: usize = 13;

/// Windows of so many bits that half a scalar has. One more bit than it has takes the last carry.
const fn windows(window: usize) -> usize {
    u128::BITS as usize / window + 1
}

/// Bits of a window for this many points: where all windows take the fewest additions. Each adds up its points in piles, and its
/// piles twice.
fn window_bits(points: usize) -> usize {
    (3..=WINDOW_MAX)
        .min_by_key(|window| windows(*window) * (points + (1 << window)))
        .expect("some widths to choose from")
}

/// The digit of a window from `first` on. Digits are signed, of magnitudes up to 2^(window - 1), and each looks at the highest bit
/// of the one below.
fn digit(number: u128, first: usize, window: usize) -> (usize, bool) {
    let from_below = match first.checked_sub(1) {
        Some(below) => number >> below,
        None => number << 1,
    };
    let bits = usize::try_from(from_below & ((2 << window) - 1)).expect("a few bits");
    let rounded = bits.div_ceil(2);
    if bits >> window == 1 {
        ((1 << window) - rounded, true)
    } else {
        (rounded, false)
    }
}

macro_rules! tiled {
    ($(#[$doc:meta])* $name:ident, $point:ident, $module:ident, $z_squared:ident, $affine:ty, $projective:ty) => {
        $(#[$doc])*
        pub(crate) struct $name {
            terms: Vec<($affine, u128)>,
            window: usize,
        }

        impl $name {
            /// The terms of a sum. All points are in the subgroup.
            pub(crate) fn new<'a>(terms: impl Iterator<Item = (&'a $point, &'a Scalar)>) -> Self {
                let halves = terms.flat_map(|(point, scalar)| {
                    let (quotient, rest) = divide(scalar);
                    [(*point.affine(), rest), (field::$z_squared(point.affine()), quotient)]
                });
                let terms: Vec<_> = halves.collect();
                let window = window_bits(terms.len());
                Self { terms, window }
            }

            /// How many parts there are.
            pub(crate) const fn parts(&self) -> usize {
                windows(self.window)
            }

            /// One part, in variable time.
            pub(crate) fn part(&self, index: usize) -> $projective {
                let digits = self.terms.iter().filter_map(|(point, number)| {
                    let (magnitude, negative) = digit(*number, index * self.window, self.window);
                    Some((magnitude.checked_sub(1)?, point.negated(negative)))
                });
                Self::sum_by_place(&sums_of_piles(1 << (self.window - 1), digits))
            }

            /// The sum of all points, each times its place from 1 on. A place is a number of two digits: points are added up by the
            /// one and by the other.
            fn sum_by_place(points: &[$affine]) -> $projective {
                let low_bits = low_bits(points.len());
                let places = || (1usize..).zip(points);
                let low = places().map(|(place, point)| (place % (1 << low_bits), *point));
                let high = places().map(|(place, point)| (place >> low_bits, *point));
                let mut sum = Self::sum_by_digit(&sums_of_piles((points.len() >> low_bits) + 1, high));
                (0..low_bits).for_each(|_| sums::$module::double(&mut sum));
                sums::$module::add(&mut sum, &Self::sum_by_digit(&sums_of_piles(1 << low_bits, low)));
                sum
            }

            /// The sum of all points, each times its place from 0 on.
            fn sum_by_digit(points: &[$affine]) -> $projective {
                let (mut above, mut sum) = (<$projective>::default(), <$projective>::default());
                for point in points.iter().skip(1).rev() {
                    sums::$module::add_affine(&mut above, point);
                    sums::$module::add(&mut sum, &above);
                }
                sum
            }

            /// Whether the sum of all parts, given in order, is the identity.
            pub(crate) fn is_identity(&self, parts: &[$projective]) -> bool {
                let mut sum = <$projective>::default();
                for part in parts.iter().rev() {
                    (0..self.window).for_each(|_| sums::$module::double(&mut sum));
                    sums::$module::add(&mut sum, part);
                }
                sums::$module::is_identity(&sum)
            }
        }
    };
}

/// Bits of the lower digit, where places up to `count` have two of about the same length.
const fn low_bits(count: usize) -> u32 {
    count.ilog2().div_ceil(2)
}

tiled!(
    /// A sum of points of G1 times public scalars.
    TiledG1,
    G1,
    g1,
    z_squared_g1,
    blst_p1_affine,
    blst_p1
);
tiled!(
    /// A sum of points of G2 times public scalars.
    TiledG2,
    G2,
    g2,
    z_squared_g2,
    blst_p2_affine,
    blst_p2
);

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the terms and the negative of their sum, known by other means, are found to cancel out.
    fn cancels(size: u64, error: u64) -> (bool, bool) {
        let scalars: Vec<Scalar> = (0..size)
            .map(|number| match number % 4 {
                0 => -Scalar::from(number + 1),
                1 => Scalar::zero(),
                _ => Scalar::from_wide_bytes(
                    &(number.wrapping_mul(0x9234_5678_9abc_def1))
                        .to_le_bytes()
                        .repeat(4),
                ),
            })
            .collect();
        // Some factors are zero, so that some points are the identity.
        // They repeat after eleven, and so do the points.
        let factors: Vec<Scalar> = (0..11)
            .map(|number| Scalar::from(number * number % 11))
            .collect();
        let total: Scalar = scalars
            .iter()
            .zip(factors.iter().cycle())
            .map(|(left, right)| *left * *right)
            .sum();
        let last = -(total + Scalar::from(error));

        let in_one: Vec<G1> = factors
            .iter()
            .map(|factor| G1::generator().multiply(factor))
            .collect();
        let terms = in_one.iter().cycle().zip(&scalars);
        let sum = TiledG1::new(terms.chain([(&G1::generator(), &last)]));
        let parts: Vec<_> = (0..sum.parts()).map(|index| sum.part(index)).collect();
        let in_one = sum.is_identity(&parts);

        let in_two: Vec<G2> = factors
            .iter()
            .map(|factor| G2::generator().multiply(factor))
            .collect();
        let terms = in_two.iter().cycle().zip(&scalars);
        let sum = TiledG2::new(terms.chain([(&G2::generator(), &last)]));
        let parts: Vec<_> = (0..sum.parts()).map(|index| sum.part(index)).collect();
        (in_one, sum.is_identity(&parts))
    }

    #[test]
    fn parts_make_the_whole_sum_for_every_window() {
        // Windows of 3 to 8 bits: those that divide 128 bits, and others.
        for size in [2, 15, 16, 33, 65, 130, 300, 520, 1030] {
            assert_eq!(cancels(size, 0), (true, true), "{size}");
            assert_eq!(cancels(size, 1), (false, false), "{size}");
        }
    }
}
