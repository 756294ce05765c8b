//! The fields below G1 and G2, for additions of many public points at once. Elements are reduced, in Montgomery's form.

use blst::{
    blst_fp, blst_fp_add, blst_fp_eucl_inverse, blst_fp_mul, blst_fp_sqr, blst_fp_sub, blst_fp2,
    blst_fp2_add, blst_fp2_eucl_inverse, blst_fp2_mul, blst_fp2_sqr, blst_fp2_sub, blst_p1_affine,
    blst_p1_generator, blst_p2_affine, blst_p2_generator,
};
use zeroize::Zeroize;

/// What formulas need of a field that points have their coordinates in.
pub(in super::super) trait Field: Copy + Default {
    fn one() -> Self;
    /// In variable time. Most elements differ in their first word, so this is quicker than `==`, which calls `memcmp`.
    fn equals(&self, other: &Self) -> bool;
    fn is_zero(&self) -> bool {
        self.equals(&Self::default())
    }
    fn add(&self, other: &Self) -> Self;
    fn sub(&self, other: &Self) -> Self;
    fn mul(&self, other: &Self) -> Self;
    fn square(&self) -> Self;
    /// The inverse; 0 for 0.
    fn inverse(&self) -> Self;
}

macro_rules! field {
    ($element:ty, $generator:ident, $add:ident, $sub:ident, $mul:ident, $square:ident, $inverse:ident, $($first:tt)+) => {
        impl Field for $element {
            /// The coordinate Z of the generator, which blst keeps with Z = 1.
            fn one() -> Self {
                // SAFETY: blst returns a pointer to a constant of its own, valid for the whole program.
                unsafe { (*$generator()).z }
            }

            fn equals(&self, other: &Self) -> bool {
                self.$($first)+ == other.$($first)+ && self == other
            }

            fn add(&self, other: &Self) -> Self {
                let mut out = Self::default();
                // SAFETY: see the text of the module above.
                unsafe { $add(&raw mut out, self, other) };
                out
            }

            fn sub(&self, other: &Self) -> Self {
                let mut out = Self::default();
                // SAFETY: see the text of the module above.
                unsafe { $sub(&raw mut out, self, other) };
                out
            }

            fn mul(&self, other: &Self) -> Self {
                let mut out = Self::default();
                // SAFETY: see the text of the module above.
                unsafe { $mul(&raw mut out, self, other) };
                out
            }

            fn square(&self) -> Self {
                let mut out = Self::default();
                // SAFETY: see the text of the module above.
                unsafe { $square(&raw mut out, self) };
                out
            }

            fn inverse(&self) -> Self {
                let mut out = Self::default();
                // SAFETY: see the text of the module above.
                unsafe { $inverse(&raw mut out, self) };
                out
            }
        }
    };
}

field!(
    blst_fp,
    blst_p1_generator,
    blst_fp_add,
    blst_fp_sub,
    blst_fp_mul,
    blst_fp_sqr,
    blst_fp_eucl_inverse,
    l[0]
);
field!(
    blst_fp2,
    blst_p2_generator,
    blst_fp2_add,
    blst_fp2_sub,
    blst_fp2_mul,
    blst_fp2_sqr,
    blst_fp2_eucl_inverse,
    fp[0].l[0]
);

/// The cube root of unity 0x5f19672fdf76ce51ba69c6076a0f77eaddb3a93be6f89688de17d813620a00022e01fffffffefffe.
pub(in super::super) const BETA: blst_fp = blst_fp {
    l: [
        0x30f1_361b_798a_64e8,
        0xf3b8_ddab_7ece_5a2a,
        0x16a8_ca3a_c615_77f7,
        0xc26a_2ff8_74fd_029b,
        0x3636_b766_6070_1c6e,
        0x051b_a4ab_241b_6160,
    ],
};

/// [`BETA`] squared, the other cube root of unity.
const BETA_SQUARED: blst_fp = blst_fp {
    l: [
        0xcd03_c9e4_8671_f071,
        0x5dab_2246_1fcd_a5d2,
        0x5870_42af_d385_1b95,
        0x8eb6_0ebe_01ba_cb9e,
        0x03f9_7d6e_83d0_50d2,
        0x18f0_2065_5463_8741,
    ],
};

/// The inverse of a point of G1; the identity, which is (0, 0), is its own.
pub(in super::super) fn negative_g1(point: &blst_p1_affine) -> blst_p1_affine {
    blst_p1_affine {
        x: point.x,
        y: blst_fp::default().sub(&point.y),
    }
}

/// z² times a point of the subgroup of G1, where z is the curve's parameter: (beta x, -y).
pub(in super::super) fn z_squared_g1(point: &blst_p1_affine) -> blst_p1_affine {
    let mut image = negative_g1(point);
    image.x = point.x.mul(&BETA);
    image
}

/// z² times a point of the subgroup of G2, where z is the curve's parameter: (beta² x, -y).
pub(in super::super) fn z_squared_g2(point: &blst_p2_affine) -> blst_p2_affine {
    let mut image = *point;
    for half in &mut image.x.fp {
        *half = half.mul(&BETA_SQUARED);
    }
    for half in &mut image.y.fp {
        *half = blst_fp::default().sub(half);
    }
    image
}

/// Erases a point of G1.
pub(in super::super) fn erase(point: &mut blst_p1_affine) {
    point.x.l.zeroize();
    point.y.l.zeroize();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_that_differ_in_any_word_are_not_equal() {
        assert!(blst_fp::default().is_zero() && blst_fp2::default().is_zero());
        for word in 0..6 {
            let mut element = blst_fp::default();
            element.l[word] = 1;
            assert!(!element.is_zero() && element.equals(&element));
            for half in 0..2 {
                let mut wide = blst_fp2::default();
                wide.fp[half] = element;
                assert!(!wide.is_zero() && wide.equals(&wide));
            }
        }
    }
}
