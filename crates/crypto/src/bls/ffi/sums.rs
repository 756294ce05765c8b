//! Points in projective coordinates, as sums hold them until all are made affine at once.
//!
//! blst's additions and doublings take the same time for all operands, identities and equal points among them.

use blst::{
    blst_fp_cneg, blst_fp2_cneg, blst_p1, blst_p1_add_or_double, blst_p1_affine, blst_p1_double,
    blst_p1_from_affine, blst_p1_is_inf, blst_p1s_to_affine, blst_p2, blst_p2_add_or_double,
    blst_p2_affine, blst_p2_double, blst_p2_from_affine, blst_p2_is_inf, blst_p2s_to_affine,
};
use blst::{blst_p1_add_or_double_affine, blst_p1_cneg, blst_p2_add_or_double_affine};
use zeroize::Zeroize;

/// Limbs of a coordinate in the prime field.
const LIMBS: usize = 6;

macro_rules! sums {
    ($module:ident, $affine:ty, $projective:ty, $words:expr, $from_affine:ident, $double:ident, $add:ident,
     $add_affine:ident, $is_identity:ident, $to_affine:ident) => {
        pub(in super::super) mod $module {
            use super::*;

            /// Limbs of a point in affine coordinates.
            pub(in super::super::super) const WORDS: usize = $words;

            pub(in super::super::super) fn from_affine(point: &$affine) -> $projective {
                let mut out = <$projective>::default();
                // SAFETY: see the text of the module above.
                unsafe { $from_affine(&raw mut out, point) };
                out
            }

            pub(in super::super::super) fn double(sum: &mut $projective) {
                // SAFETY: see the text of the module above; blst allows the alias.
                unsafe { $double(sum, sum) };
            }

            pub(in super::super::super) fn add(sum: &mut $projective, other: &$projective) {
                // SAFETY: see the text of the module above; blst allows the alias.
                unsafe { $add(sum, sum, other) };
            }

            pub(in super::super::super) fn add_affine(sum: &mut $projective, point: &$affine) {
                // SAFETY: see the text of the module above; blst allows the alias.
                unsafe { $add_affine(sum, sum, point) };
            }

            pub(in super::super::super) fn is_identity(sum: &$projective) -> bool {
                // SAFETY: see the text of the module above.
                unsafe { $is_identity(sum) }
            }

            /// All points in affine coordinates, with one inversion for many.
            pub(in super::super::super) fn to_affine(sums: &[&$projective]) -> Vec<$affine> {
                let mut out = vec![<$affine>::default(); sums.len()];
                // SAFETY: a slice of references is one of valid pointers; blst reads as many of them as it writes
                // points, which is the length of both slices.
                unsafe { $to_affine(out.as_mut_ptr(), sums.as_ptr().cast(), sums.len()) };
                out
            }
        }
    };
}

sums!(
    g1,
    blst_p1_affine,
    blst_p1,
    2 * LIMBS,
    blst_p1_from_affine,
    blst_p1_double,
    blst_p1_add_or_double,
    blst_p1_add_or_double_affine,
    blst_p1_is_inf,
    blst_p1s_to_affine
);
sums!(
    g2,
    blst_p2_affine,
    blst_p2,
    4 * LIMBS,
    blst_p2_from_affine,
    blst_p2_double,
    blst_p2_add_or_double,
    blst_p2_add_or_double_affine,
    blst_p2_is_inf,
    blst_p2s_to_affine
);

/// Turns a sum in G1 into its inverse.
pub(in super::super) fn negate_g1(sum: &mut blst_p1) {
    // SAFETY: see the text of the module above; blst changes the sum in place.
    unsafe { blst_p1_cneg(sum, true) };
}

/// A point of G1 as its limbs.
pub(in super::super) fn g1_words(point: &blst_p1_affine) -> [u64; g1::WORDS] {
    let mut words = [0; g1::WORDS];
    for (place, coordinate) in words
        .as_chunks_mut::<LIMBS>()
        .0
        .iter_mut()
        .zip([&point.x, &point.y])
    {
        *place = coordinate.l;
    }
    words
}

/// The point of G1 with these limbs, or its inverse, in constant time. All zero is the identity.
pub(in super::super) fn g1_from_words(words: &[u64; g1::WORDS], negate: bool) -> blst_p1_affine {
    let mut point = blst_p1_affine::default();
    for (coordinate, place) in [&mut point.x, &mut point.y]
        .into_iter()
        .zip(words.as_chunks().0)
    {
        coordinate.l = *place;
    }
    // SAFETY: see the text of the module above; blst allows the alias and negates zero to zero.
    unsafe { blst_fp_cneg(&raw mut point.y, &raw const point.y, negate) };
    point
}

/// A point of G2 as its limbs.
pub(in super::super) fn g2_words(point: &blst_p2_affine) -> [u64; g2::WORDS] {
    let mut words = [0; g2::WORDS];
    let coordinates = point.x.fp.iter().chain(&point.y.fp);
    for (place, coordinate) in words.as_chunks_mut::<LIMBS>().0.iter_mut().zip(coordinates) {
        *place = coordinate.l;
    }
    words
}

/// The point of G2 with these limbs, or its inverse, in constant time. All zero is the identity.
pub(in super::super) fn g2_from_words(words: &[u64; g2::WORDS], negate: bool) -> blst_p2_affine {
    let mut point = blst_p2_affine::default();
    let coordinates = point.x.fp.iter_mut().chain(&mut point.y.fp);
    for (coordinate, place) in coordinates.zip(words.as_chunks().0) {
        coordinate.l = *place;
    }
    // SAFETY: see the text of the module above; blst allows the alias and negates zero to zero.
    unsafe { blst_fp2_cneg(&raw mut point.y, &raw const point.y, negate) };
    point
}

/// Erases a sum in G1.
pub(in super::super) fn erase_g1(sum: &mut blst_p1) {
    for coordinate in [&mut sum.x, &mut sum.y, &mut sum.z] {
        coordinate.l.zeroize();
    }
}

/// Erases a sum in G2.
pub(in super::super) fn erase_g2(sum: &mut blst_p2) {
    for coordinate in [&mut sum.x, &mut sum.y, &mut sum.z] {
        for half in &mut coordinate.fp {
            half.l.zeroize();
        }
    }
}
