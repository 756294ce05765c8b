//! Whether points of G1, or of G2, are in the subgroup of prime order, all of them at once, for less than asking each.
//!
//! A point of the curve is one of the subgroup plus one whose order divides the cofactor; call that t. Add up all points, each times
//! 1, 0 or -1 by chance. If a point has a t that is not the identity, its three possible terms differ outside the subgroup, for either
//! cofactor is odd: whatever the other points add up to, at most one of the three cancels it. So a sum is in the subgroup with
//! probability 1/3 at most, and 84 such sums all are with less than 2^-133. (Larger factors would gain nothing in G1, whose
//! cofactor is a multiple of 3.)
//!
//! Some sums are made at a time. What chance gives a point for five of them, say, is one of 243 words, and a word and its opposite
//! share a pile: a point is added once, to the pile of its word, and sums are made of piles.

use super::batch::{Affine, sums_of_piles};
use super::points::{G1, G2};

/// Bytes that a word is made of.
const WORD_BYTES: usize = 2;

/// How a test is cut into parts: the more points, the more piles are worth their own additions.
#[derive(Clone, Copy)]
struct Cut {
    /// Sums made from the same piles.
    digits: u32,
    /// How many times points are put on piles.
    parts: usize,
}

/// No word is more probable than 270 / 65536, a little more than 1/243. Whatever the other points have, one word at most lets all sums
/// of a part pass, and (270 / 65536)^17 is below 2^-134.
const FEW: Cut = Cut {
    digits: 5,
    parts: 17,
};
/// The same with 30 / 65536, a little more than 1/2187, the 12th power of which is below 2^-133.
const MANY: Cut = Cut {
    digits: 7,
    parts: 12,
};

impl Cut {
    const fn of(points: usize) -> Self {
        if points < 10_000 { FEW } else { MANY }
    }

    /// Choices of 1, 0 or -1 for each sum: the word w stands for the digits of w to base 3, each less one. The opposite of w is
    /// `words` - 1 - w, and the word in the middle is all zeros.
    const fn words(self) -> u32 {
        3u32.pow(self.digits)
    }
}

/// The test of some points, in parts that do not depend on each other.
pub(crate) struct SubgroupTest<'a, P> {
    points: &'a [P],
    chance: &'a [u8],
}

macro_rules! part_holds {
    ($point:ident) => {
        impl SubgroupTest<'_, $point> {
            /// Whether the sums of one part are in the subgroup, in variable time.
            pub(crate) fn part_holds(&self, index: usize) -> bool {
                let sums = self.sums(index, $point::affine).into_iter();
                sums.map($point::from_affine).all(|sum| sum.in_subgroup())
            }
        }
    };
}

part_holds!(G1);
part_holds!(G2);

impl<'a, P> SubgroupTest<'a, P> {
    /// Bytes of chance that the test of so many points takes.
    pub(crate) const fn chance_bytes(points: usize) -> usize {
        points * Cut::of(points).parts * WORD_BYTES
    }

    /// The test of points of the curve. Who chooses the points must not choose, and not know beforehand, the bytes of chance.
    ///
    /// # Panics
    /// If there are not [`Self::chance_bytes`] of them.
    pub(crate) fn new(points: &'a [P], chance: &'a [u8]) -> Self {
        assert_eq!(
            chance.len(),
            Self::chance_bytes(points.len()),
            "a word for each point and part"
        );
        Self { points, chance }
    }

    /// How many parts there are.
    pub(crate) const fn parts(&self) -> usize {
        Cut::of(self.points.len()).parts
    }

    /// For each digit the sum of all points, each times that digit of its word.
    fn sums<A: Affine>(&self, part: usize, affine: impl Fn(&P) -> &A) -> Vec<A> {
        let cut = Cut::of(self.points.len());
        let middle = cut.words() / 2;
        let bytes = self.points.len() * WORD_BYTES;
        let (words, _) = self.chance[part * bytes..][..bytes].as_chunks::<WORD_BYTES>();
        let piles = self.points.iter().zip(words).filter_map(|(point, bytes)| {
            let chance = u32::from(u16::from_le_bytes(*bytes));
            let word = (chance * cut.words()) >> u16::BITS;
            let above = word.abs_diff(middle).checked_sub(1)?;
            Some((above as usize, affine(point).negated(word < middle)))
        });
        let piles = sums_of_piles(middle as usize, piles);
        let terms = (middle + 1..).zip(&piles).flat_map(|(word, pile)| {
            (0..cut.digits).filter_map(move |place| {
                let digit = word / 3u32.pow(place) % 3;
                (digit != 1).then(|| (place as usize, pile.negated(digit == 0)))
            })
        });
        sums_of_piles(cut.digits as usize, terms)
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{Blake3, DomainTag};

    use super::*;
    use crate::bls::points::G1_COFACTOR_EXPONENT as EXPONENT;
    use crate::bls::{Scalar, hash_to_g1, hash_to_g2};

    /// The group's order, big-endian (draft-irtf-cfrg-pairing-friendly-curves-11, section 4.2.1).
    const ORDER: &str = "73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001";

    /// Any multiple of any point of the curve.
    fn times(point: &G1, factor: &[u8]) -> G1 {
        let bits = factor
            .iter()
            .flat_map(|byte| (0..8).rev().map(move |bit| byte >> bit & 1));
        bits.fold(G1::identity(), |sum, bit| {
            let double = sum.add(&sum);
            if bit == 1 { double.add(point) } else { double }
        })
    }

    /// A point whose order is this prime factor of the cofactor. The cofactor is a third of [`EXPONENT`]'s square, and the points of
    /// the cofactor's order are two groups: one of that order, and one of a third of it.
    fn of_order(factor: u64) -> G1 {
        let order = hex::decode(ORDER).expect("hexadecimal");
        let outside = (0u64..).find_map(|number| {
            let mut bytes = [0; 48];
            bytes[0] = 0x80;
            bytes[40..].copy_from_slice(&number.to_be_bytes());
            let point = times(&G1::on_curve_from_bytes(&bytes).ok()?, &order);
            let point = times(&point, &(EXPONENT / factor).to_be_bytes());
            (!point.is_identity()).then_some(point)
        });
        let point = outside.expect("most points are outside the subgroup");
        assert!(times(&point, &factor.to_be_bytes()).is_identity());
        assert!(!point.in_subgroup());
        point
    }

    fn members(count: u64) -> Vec<G1> {
        (0..count)
            .map(|number| hash_to_g1(&number.to_le_bytes(), b"test"))
            .collect()
    }

    fn chance(points: usize, seed: u64) -> Vec<u8> {
        let mut chance = vec![0; SubgroupTest::<G1>::chance_bytes(points)];
        Blake3::new(DomainTag::PvssWeights)
            .chain(seed.to_le_bytes())
            .finish_into(&mut chance);
        chance
    }

    /// How many parts hold.
    fn holding(points: &[G1], seed: u64) -> usize {
        let chance = chance(points.len(), seed);
        let test = SubgroupTest::new(points, &chance);
        (0..test.parts())
            .filter(|part| test.part_holds(*part))
            .count()
    }

    #[test]
    fn members_hold_in_every_part() {
        for count in [0, 1, 2, 50] {
            let mut points = members(count);
            points.extend(points.clone());
            points.push(G1::identity());
            assert_eq!(holding(&points, count), FEW.parts);
        }
    }

    #[test]
    fn a_point_outside_is_missed_by_a_part_as_rarely_as_chance_says() {
        // The prime factors of the cofactor.
        for factor in [3, 11, 10_177, 859_267, 52_437_899] {
            let stray = of_order(factor);
            let mut points = members(7);
            points[3] = points[3].add(&stray);
            let missed: usize = (0..40).map(|seed| holding(&points, seed)).sum();
            // 680 parts; each misses it with probability 1 / 243, so that some 3 do.
            assert!(missed <= 14, "{factor}: {missed}");
        }
    }

    #[test]
    fn the_subgroup_part_is_what_the_cofactor_leaves() {
        let member = hash_to_g1(b"member", b"test");
        assert_eq!(member.subgroup_part(), member);
        for factor in [3, 11, 10_177, 859_267, 52_437_899] {
            let stray = of_order(factor);
            assert!(stray.subgroup_part().is_identity(), "{factor}");
            assert_eq!(member.add(&stray).subgroup_part(), member, "{factor}");
        }
    }

    #[test]
    fn points_outside_that_cancel_each_other_are_found() {
        let stray = of_order(3);
        let mut points = members(9);
        points[0] = points[0].add(&stray);
        points[1] = points[1].add(&stray.negate());
        points[2] = stray;
        assert!(holding(&points, 1) < FEW.parts);
        // All of the points, and as many times as the order says.
        let points = vec![stray; 9];
        assert!(holding(&points, 2) < FEW.parts);
    }

    #[test]
    fn one_point_outside_is_found_among_many() {
        let mut points = members(1);
        points.resize(10_000, points[0]);
        assert_eq!(holding(&points, 3), MANY.parts);
        points[7_777] = points[7_777].add(&of_order(3));
        assert!(holding(&points, 3) < 3);
    }

    #[test]
    fn a_point_outside_is_found_in_g2() {
        let holding = |points: &[G2]| {
            let chance = chance(points.len(), 4);
            let test = SubgroupTest::new(points, &chance);
            let parts = 0..test.parts();
            parts.filter(|part| test.part_holds(*part)).count()
        };
        // With few points some sums are the identity.
        for count in [1, 2, 50u64] {
            let members = (0..count).map(|number| hash_to_g2(&number.to_le_bytes(), b"test"));
            let mut points: Vec<G2> = members.collect();
            assert_eq!(holding(&points), FEW.parts);
            let outside = (0u8..).find_map(|number| {
                let mut bytes = [0; G2::BYTES];
                (bytes[0], bytes[G2::BYTES - 1]) = (0x80, number);
                G2::on_curve_from_bytes(&bytes).ok()
            });
            points[0] = outside.expect("half of all numbers are an x");
            assert!(holding(&points) < 3, "{count}");
        }
    }

    #[test]
    fn sums_are_those_of_the_words() {
        let points = members(60);
        let chance = chance(points.len(), 5);
        let test = SubgroupTest::new(&points, &chance);
        for part in [0, FEW.parts - 1] {
            let sums = test.sums(part, G1::affine);
            for (digit, fast) in (0..FEW.digits).zip(sums) {
                let slow =
                    points
                        .iter()
                        .zip(chance[part * 120..].chunks(2))
                        .map(|(point, bytes)| {
                            let word =
                                u64::from(u16::from_le_bytes([bytes[0], bytes[1]])) * 243 / 65_536;
                            let digit = word / 3u64.pow(digit) % 3;
                            point.multiply(&(Scalar::from(digit) - Scalar::from(1)))
                        });
                let slow: Vec<G1> = slow.collect();
                assert_eq!(G1::from_affine(fast), G1::sum(&slow));
            }
        }
    }
}
