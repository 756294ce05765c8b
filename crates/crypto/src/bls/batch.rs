//! Additions of many public points at once: the divisions of all share one inversion (Montgomery's trick).
//!
//! Formulas are those of the affine chord: of (x1, y1) and (x2, y2) with different x, the sum has
//! x = l^2 - x1 - x2 and y = l (x1 - x) - y1, where l = (y2 - y1) / (x2 - x1). All of it takes variable time.

use blst::{blst_fp, blst_fp2, blst_p1_affine, blst_p2_affine};

use super::ffi::field::Field;
use super::points::G1;

/// Points that share an inversion.
const BLOCK: usize = 512;

/// A point of a curve y² = x³ + b that has none of order 2; both coordinates of the identity are zero.
pub(super) trait Affine: Copy + Default {
    type Field: Field;

    fn new(x: Self::Field, y: Self::Field) -> Self;
    fn x(&self) -> &Self::Field;
    fn y(&self) -> &Self::Field;

    fn is_identity(&self) -> bool {
        self.x().is_zero() && self.y().is_zero()
    }

    /// The point or its inverse.
    fn negated(self, negative: bool) -> Self {
        if negative {
            return Self::new(*self.x(), Self::Field::default().sub(self.y()));
        }
        self
    }

    /// What the slope of the line through both points is divided by: zero if their sum needs no line.
    fn divisor(&self, other: &Self) -> Self::Field {
        if self.is_identity() || other.is_identity() {
            return Self::Field::default();
        }
        if self.x().equals(other.x()) {
            // Twice y for the same point, zero for its inverse.
            return self.y().add(other.y());
        }
        other.x().sub(self.x())
    }

    /// The sum, given the inverse of [`Affine::divisor`].
    fn add(&self, other: &Self, inverse: &Self::Field) -> Self {
        if inverse.is_zero() {
            return match (self.is_identity(), other.is_identity()) {
                (true, _) => *other,
                (false, true) => *self,
                (false, false) => Self::default(),
            };
        }
        let rise = if self.x().equals(other.x()) {
            let square = self.x().square();
            square.add(&square).add(&square)
        } else {
            other.y().sub(self.y())
        };
        let slope = rise.mul(inverse);
        let x = slope.square().sub(&self.x().add(other.x()));
        let y = slope.mul(&self.x().sub(&x)).sub(self.y());
        Self::new(x, y)
    }
}

macro_rules! affine {
    ($point:ty, $field:ty) => {
        impl Affine for $point {
            type Field = $field;

            fn new(x: $field, y: $field) -> Self {
                Self { x, y }
            }

            fn x(&self) -> &$field {
                &self.x
            }

            fn y(&self) -> &$field {
                &self.y
            }
        }
    };
}

affine!(blst_p1_affine, blst_fp);
affine!(blst_p2_affine, blst_fp2);

/// The sum of each of so many piles. Entries are points and the numbers of their piles.
pub(super) fn sums_of_piles<P: Affine>(
    piles: usize,
    entries: impl Iterator<Item = (usize, P)> + Clone,
) -> Vec<P> {
    let mut sizes = vec![0; piles];
    for (pile, _) in entries.clone() {
        sizes[pile] += 1;
    }
    let mut places: Vec<usize> = Vec::with_capacity(piles);
    let mut total = 0;
    for size in &sizes {
        places.push(total);
        total += size;
    }
    let mut points = vec![P::default(); total];
    for (pile, point) in entries {
        points[places[pile]] = point;
        places[pile] += 1;
    }
    let mut scratch = Inversion::default();
    while sizes.iter().any(|size| *size > 1) {
        points = halve(&points, &mut sizes, &mut scratch);
    }
    let mut points = points.into_iter();
    let sum = |size: usize| match size {
        0 => P::default(),
        _ => points.next().expect("a point for every pile that has some"),
    };
    sizes.into_iter().map(sum).collect()
}

/// Adds up the points of each pile two by two. Piles stand one after another.
fn halve<P: Affine>(
    points: &[P],
    sizes: &mut [usize],
    scratch: &mut Inversion<P::Field>,
) -> Vec<P> {
    let mut sums = Vec::with_capacity(points.len().div_ceil(2) + sizes.len());
    // Where the first of two points is, and where their sum goes.
    let mut pairs = Vec::with_capacity(points.len() / 2);
    let mut start = 0;
    for size in sizes {
        for first in (start..start + *size).step_by(2) {
            if first + 1 < start + *size {
                pairs.push((first, sums.len()));
            }
            sums.push(points[first]);
        }
        start += *size;
        *size = size.div_ceil(2);
    }
    for pairs in pairs.chunks(BLOCK) {
        scratch.clear();
        for (first, _) in pairs {
            scratch.push(points[*first].divisor(&points[first + 1]));
        }
        scratch.invert();
        for ((first, sum), inverse) in pairs.iter().zip(&scratch.inverses) {
            sums[*sum] = points[*first].add(&points[first + 1], inverse);
        }
    }
    sums
}

/// Calls `visit` with k and k times `step` for k = 1..=`count`, in order. The step is not the identity, and the count
/// is below the group order.
pub(crate) fn visit_multiples(step: &G1, count: u32, mut visit: impl FnMut(u32, &G1)) {
    let mut block = vec![*step.affine()];
    let mut scratch = Inversion::default();
    // With m times the step added, the multiples 1..=m become m + 1..=2m.
    while block.len() < BLOCK {
        let mut next = block.clone();
        add_to_all(&mut next, &block[block.len() - 1], &mut scratch);
        block.append(&mut next);
    }
    let stride = block[block.len() - 1];
    let mut number = 0;
    loop {
        for point in &block {
            if number == count {
                return;
            }
            number += 1;
            visit(number, &G1::from_affine(*point));
        }
        add_to_all(&mut block, &stride, &mut scratch);
    }
}

/// Adds `addend` to every point.
fn add_to_all<P: Affine>(points: &mut [P], addend: &P, scratch: &mut Inversion<P::Field>) {
    scratch.clear();
    for point in points.iter() {
        scratch.push(point.divisor(addend));
    }
    scratch.invert();
    for (point, inverse) in points.iter_mut().zip(&scratch.inverses) {
        *point = point.add(addend, inverse);
    }
}

/// What lies around a center at given distances on both sides.
#[derive(Default)]
pub(crate) struct Around {
    scratch: Inversion<blst_fp>,
}

impl Around {
    /// Calls `visit` with the position of every distance D, and the x tags ([`G1::tag_of_x`]) of C + D and C - D for
    /// the center C, until `visit` returns something. Where C is D or its inverse, both tags are `None`.
    pub(crate) fn visit<T>(
        &mut self,
        center: &G1,
        distances: &[G1],
        mut visit: impl FnMut(usize, Option<[u64; 2]>) -> Option<T>,
    ) -> Option<T> {
        let center = center.affine();
        for (block, distances) in distances.chunks(BLOCK).enumerate() {
            self.scratch.clear();
            for distance in distances {
                self.scratch.push(distance.affine().x.sub(&center.x));
            }
            self.scratch.invert();
            let pairs = distances.iter().zip(&self.scratch.inverses);
            for (place, (distance, inverse)) in pairs.enumerate() {
                let distance = distance.affine();
                let tags = (!inverse.is_zero()).then(|| {
                    let sum = center.x.add(&distance.x);
                    // The slopes to D and to its inverse, which has -y.
                    [distance.y.sub(&center.y), distance.y.add(&center.y)].map(|rise| {
                        let slope = rise.mul(inverse);
                        slope.square().sub(&sum).l[0]
                    })
                });
                if let Some(found) = visit(block * BLOCK + place, tags) {
                    return Some(found);
                }
            }
        }
        None
    }
}

/// Inverses of many field elements with one inversion. Zero has the inverse zero.
#[derive(Default)]
struct Inversion<F> {
    elements: Vec<F>,
    inverses: Vec<F>,
}

impl<F: Field> Inversion<F> {
    fn clear(&mut self) {
        self.elements.clear();
        self.inverses.clear();
    }

    fn push(&mut self, element: F) {
        self.elements.push(element);
    }

    fn invert(&mut self) {
        let mut prefix = F::one();
        for element in &self.elements {
            self.inverses.push(prefix);
            if !element.is_zero() {
                prefix = prefix.mul(element);
            }
        }
        let mut suffix = prefix.inverse();
        for (inverse, element) in self.inverses.iter_mut().zip(&self.elements).rev() {
            if element.is_zero() {
                *inverse = F::default();
                continue;
            }
            *inverse = inverse.mul(&suffix);
            suffix = suffix.mul(element);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bls::Scalar;

    #[test]
    fn piles_add_up_whatever_lies_on_them() {
        // Multiples of the generator, pile by pile: none, one, the same point often, inverses, identities, and sums that are
        // points of the same pile.
        let piles: [&[i64]; 9] = [
            &[],
            &[5],
            &[7, 7, 7, 7, 7],
            &[3, -3],
            &[3, -3, 4],
            &[0, 0, 0],
            &[0, 9, 0],
            &[1, 2, 3, -6, 6, 12, 0, 1],
            &[1, 1, 2, -4],
        ];
        let times = |number: i64| {
            let magnitude = Scalar::from(number.unsigned_abs());
            G1::generator().multiply(&if number < 0 { -magnitude } else { magnitude })
        };
        // One after another in turns, as they come.
        let entries = (0..8).flat_map(|place| {
            let numbers = piles.iter().enumerate();
            numbers.filter_map(move |(pile, of)| Some((pile, *of.get(place)?)))
        });
        let entries: Vec<_> = entries
            .map(|(pile, number)| (pile, *times(number).affine()))
            .collect();
        let sums = sums_of_piles(piles.len(), entries.iter().copied());
        for (pile, sum) in piles.iter().zip(sums) {
            assert_eq!(G1::from_affine(sum), times(pile.iter().sum()), "{pile:?}");
        }
    }

    #[test]
    fn more_points_than_share_an_inversion_add_up() {
        let points: Vec<_> = (0..3_000u64)
            .map(|number| {
                *G1::generator()
                    .multiply(&Scalar::from(number % 50))
                    .affine()
            })
            .collect();
        let entries = points
            .iter()
            .enumerate()
            .map(|(place, point)| (place % 2, *point));
        let total = |first: usize| {
            (first..3_000)
                .step_by(2)
                .map(|place| place as u64 % 50)
                .sum::<u64>()
        };
        let sums = sums_of_piles(2, entries);
        for (pile, sum) in sums.into_iter().enumerate() {
            assert_eq!(
                G1::from_affine(sum),
                G1::generator().multiply(&Scalar::from(total(pile)))
            );
        }
    }
}
