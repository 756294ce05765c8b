//! Reading a dealing: its points, its numbers and what its proofs claim, with nothing proven yet.

use core::ops::Range;

use quorate_types::ThresholdKey;

use super::encoding::{G1_PARTS, G2_PARTS, Part, Roots, View};
use super::equations::Equations;
use super::parallel::{Parallel, map};
use super::parameters::Parameters;
use super::recipients::Recipients;
use super::validate::{Candidate, Dealing, DealingError};
use crate::bls::{G1, G2, PointError, Scalar};

/// Points that one job parses: some milliseconds of work.
const SLICE: usize = 64;

/// The numbers of a dealing's proofs.
pub(super) struct Responses {
    pub(super) sums: Vec<u64>,
    pub(super) randomness: Vec<Scalar>,
    pub(super) blind: Scalar,
    pub(super) sharing: Vec<Scalar>,
    pub(super) shares: Vec<Scalar>,
}

/// A dealing that was read.
pub(super) struct Reading<'a> {
    context: &'a [u8; 32],
    view: View<'a>,
    pub(super) equations: Equations<'a>,
    /// On the curve; whether they are in the subgroup remains to be asked.
    pub(super) g2: Vec<G2>,
    /// The same.
    pub(super) g1: Vec<G1>,
}

impl<'a> Reading<'a> {
    pub(super) fn new(
        parameters: &'a Parameters,
        recipients: &Recipients,
        candidate: &Candidate<'a>,
        parallel: &dyn Parallel,
    ) -> Result<Self, DealingError> {
        let Candidate {
            context,
            expected,
            bytes,
            roots,
        } = *candidate;
        if recipients.len() != parameters.count() || expected.len() != parameters.lanes() {
            return Err(DealingError::Arguments {
                members: parameters.members(),
                lanes: parameters.lanes(),
                recipients: recipients.len(),
                expected: expected.len(),
            });
        }
        let view = View::new(parameters, bytes).ok_or(DealingError::Length {
            expected: parameters.dealing_bytes(),
            found: bytes.len(),
        })?;
        check_secrets(&view, expected)?;
        let responses = Responses::parse(&view)?;
        let roots = Roots::new(parameters, roots);
        let (g2, g1) = match parse(&view, &roots, ON_CURVE, parallel) {
            Ok(points) => points,
            // The first fault of all may be a point outside the subgroup.
            Err(error) => return Err(first_bad_point(&view, parallel).unwrap_or(error)),
        };
        Ok(Self {
            context,
            view,
            equations: Equations::new(&view, context, recipients, responses),
            g2,
            g1,
        })
    }

    /// The first point that is none or outside its subgroup, looked for one by one.
    pub(super) fn first_bad_point(&self, parallel: &dyn Parallel) -> Option<DealingError> {
        first_bad_point(&self.view, parallel)
    }

    /// The dealing, once it is proven. What stands first in either group is what members need; the rest was the proofs'.
    pub(super) fn into_dealing(self, recipients: &Recipients) -> Dealing {
        let parameters = self.view.parameters;
        let (mut commitments, mut ciphertexts) = (self.g2, self.g1);
        commitments.truncate(parameters.elements(Part::Commitments));
        commitments.shrink_to_fit();
        ciphertexts.truncate(
            parameters.elements(Part::Ephemerals) + parameters.elements(Part::Ciphertexts),
        );
        ciphertexts.shrink_to_fit();
        Dealing {
            parameters: parameters.clone(),
            context: *self.context,
            recipients: recipients.clone(),
            commitments,
            ciphertexts,
        }
    }
}

fn first_bad_point(view: &View<'_>, parallel: &dyn Parallel) -> Option<DealingError> {
    let unknown = Roots::new(view.parameters, &[]);
    parse(view, &unknown, IN_SUBGROUP, parallel).err()
}

impl Responses {
    fn parse(view: &View<'_>) -> Result<Self, DealingError> {
        let scalars = |part| parse_scalars(view, part);
        Ok(Self {
            sums: parse_sums(view)?,
            randomness: scalars(Part::RandomnessResponses)?,
            blind: scalars(Part::BlindResponse)?[0],
            sharing: scalars(Part::SharingResponses)?,
            shares: scalars(Part::ShareResponses)?,
        })
    }
}

/// Encodings are canonical, so that other bytes are another key or none.
fn check_secrets(view: &View<'_>, expected: &[Option<ThresholdKey>]) -> Result<(), DealingError> {
    let committed = view
        .elements(Part::Commitments)
        .step_by(view.parameters.count() + 1);
    for (lane, (bytes, key)) in committed.zip(expected).enumerate() {
        if key.is_some_and(|key| key.0 != *bytes) {
            return Err(DealingError::SecretMismatch { lane });
        }
    }
    Ok(())
}

fn parse_sums(view: &View<'_>) -> Result<Vec<u64>, DealingError> {
    let bound = view.parameters.chunk_bound();
    let parse = |(position, bytes): (usize, &[u8])| {
        let sum = u64::from_le_bytes(bytes.try_into().expect("a sum has eight bytes"));
        if sum >= bound {
            return Err(DealingError::Sum {
                position,
                sum,
                bound,
            });
        }
        Ok(sum)
    };
    view.elements(Part::Sums).enumerate().map(parse).collect()
}

fn parse_scalars(view: &View<'_>, part: Part) -> Result<Vec<Scalar>, DealingError> {
    let parse = |(position, bytes): (usize, &[u8])| {
        let bytes = bytes.try_into().expect("a scalar has 32 bytes");
        Scalar::from_bytes(bytes).map_err(|error| DealingError::Scalar {
            part,
            position,
            error,
        })
    };
    view.elements(part).enumerate().map(parse).collect()
}

/// The y coordinates of a dealing's points: what takes longest in checking a dealing without them. Whoever has the dealing can
/// give them to others, for [`Candidate::roots`]; they say nothing that it does not. `None` if it is no dealing.
#[must_use]
pub fn roots(parameters: &Parameters, bytes: &[u8], parallel: &dyn Parallel) -> Option<Vec<u8>> {
    let view = View::new(parameters, bytes)?;
    let unknown = Roots::new(parameters, &[]);
    let (g2, g1) = parse(&view, &unknown, ON_CURVE, parallel).ok()?;
    let mut roots = Vec::with_capacity(Roots::length(parameters));
    roots.extend(g2.iter().flat_map(G2::root));
    roots.extend(g1.iter().flat_map(G1::root));
    Some(roots)
}

/// The points of one job.
enum Points {
    G1(Vec<G1>),
    G2(Vec<G2>),
}

/// All points of both groups in the order of their encoding.
fn parse(
    view: &View<'_>,
    roots: &Roots<'_>,
    (read_g2, read_g1): (Read<G2>, Read<G1>),
    parallel: &dyn Parallel,
) -> Result<(Vec<G2>, Vec<G1>), DealingError> {
    let slices = slices(view.parameters);
    let parsed = map(parallel, slices.len(), |job| {
        let (part, range) = slices[job].clone();
        let elements = view.elements(part).enumerate();
        let elements = elements.skip(range.start).take(range.len());
        if G2_PARTS.contains(&part) {
            read(elements, part, roots, read_g2).map(Points::G2)
        } else {
            read(elements, part, roots, read_g1).map(Points::G1)
        }
    });
    let (mut g2, mut g1) = (Vec::new(), Vec::new());
    for points in parsed {
        match points? {
            Points::G1(points) => g1.extend(points),
            Points::G2(points) => g2.extend(points),
        }
    }
    Ok((g2, g1))
}

/// A way to read a point with what may be its root.
type Read<P> = fn(&[u8], &[u8]) -> Result<P, PointError>;

const ON_CURVE: (Read<G2>, Read<G1>) = (G2::on_curve_with_root, G1::on_curve_with_root);
const IN_SUBGROUP: (Read<G2>, Read<G1>) = (
    |bytes, _| G2::from_bytes(bytes),
    |bytes, _| G1::from_bytes(bytes),
);

/// Points out of elements of a part.
fn read<'a, P>(
    elements: impl Iterator<Item = (usize, &'a [u8])>,
    part: Part,
    roots: &Roots<'_>,
    read: Read<P>,
) -> Result<Vec<P>, DealingError> {
    let point = |(position, bytes): (usize, &[u8])| {
        read(bytes, roots.of(part, position)).map_err(|error| DealingError::Point {
            part,
            position,
            error,
        })
    };
    elements.map(point).collect()
}

/// The parts with points, cut into what one job parses.
fn slices(parameters: &Parameters) -> Vec<(Part, Range<usize>)> {
    let parts = G2_PARTS.iter().chain(G1_PARTS);
    let cut = |part: &Part| {
        let (part, elements) = (*part, parameters.elements(*part));
        let starts = (0..elements).step_by(SLICE);
        starts.map(move |start| (part, start..elements.min(start + SLICE)))
    };
    parts.flat_map(cut).collect()
}
