//! Dealings parsed and proven, or refused.

use core::iter::once;

use quorate_types::{ThresholdKey, ValidatorIndex};

use super::challenge::{Batch, powers};
use super::encoding::Part;
use super::equations::Coefficients;
use super::parallel::{Parallel, map};
use super::parameters::Parameters;
use super::reading::Reading;
use super::recipients::Recipients;
use crate::bls::{G1, G2, PointError, Scalar, ScalarError, SubgroupTest, TiledG1, TiledG2};

/// Up to so many points of G2, asking each for the subgroup takes less than making 85 sums and asking these.
const ASKED_EACH_MAX: usize = 256;

/// A valid dealing: committed shares on polynomials of the right degree, encrypted to their members in chunks that
/// can be found.
///
/// Its bytes are not kept.
pub struct Dealing {
    pub(super) parameters: Parameters,
    pub(super) context: [u8; 32],
    pub(super) recipients: Recipients,
    /// V, lane by lane.
    pub(super) commitments: Vec<G2>,
    /// R, then C.
    pub(super) ciphertexts: Vec<G1>,
}

/// Why bytes are no valid dealing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DealingError {
    /// The parameters, the recipients and the expected keys do not fit each other: the caller's mistake.
    #[error(
        "{recipients} recipients and {expected} expected keys for {members} members and {lanes} lanes"
    )]
    Arguments {
        /// Members of the parameters.
        members: u16,
        /// Lanes of the parameters.
        lanes: usize,
        /// Recipients given.
        recipients: usize,
        /// Expected keys given.
        expected: usize,
    },
    /// The length is not the one that dealings of these parameters have.
    #[error("a dealing has {expected} bytes, not {found}")]
    Length {
        /// What the parameters say.
        expected: usize,
        /// Bytes given.
        found: usize,
    },
    /// A point is none of the prime-order subgroup, or the identity.
    #[error("point {position} of {part:?}: {error}")]
    Point {
        /// The part it stands in.
        part: Part,
        /// Its place there.
        position: usize,
        /// What is wrong.
        error: PointError,
    },
    /// A response is no scalar.
    #[error("number {position} of {part:?}: {error}")]
    Scalar {
        /// The part it stands in.
        part: Part,
        /// Its place there.
        position: usize,
        /// What is wrong.
        error: ScalarError,
    },
    /// A sum of chunks is larger than the chunking proof allows.
    #[error("sum {position} is {sum}, sums are below {bound}")]
    Sum {
        /// Which repetition's.
        position: usize,
        /// The sum.
        sum: u64,
        /// Z.
        bound: u64,
    },
    /// A lane shares another secret than it has to.
    #[error("lane {lane} shares another secret than the expected one")]
    SecretMismatch {
        /// Which lane.
        lane: usize,
    },
    /// The proofs do not hold: which equation fails is not said.
    #[error("the dealing's proofs do not hold")]
    Proof,
}

/// What may be a dealing, and what it must fit.
#[derive(Clone, Copy, Debug)]
pub struct Candidate<'a> {
    /// What it was made for.
    pub context: &'a [u8; 32],
    /// The public key of each lane's secret, where the secret is one that exists already.
    pub expected: &'a [Option<ThresholdKey>],
    /// The dealing.
    pub bytes: &'a [u8],
    /// Its [`roots`](super::roots), if somebody gave them; or nothing, or anything: they change how long the check takes, and never
    /// the verdict.
    pub roots: &'a [u8],
}

impl Dealing {
    /// Parses and proves a dealing that was made for this context and these recipients. `expected` has the public key
    /// of each lane's secret, where the secret is one that exists already.
    ///
    /// The verdict depends on the arguments alone: not on the threads, and on no random number.
    ///
    /// # Errors
    /// [`DealingError`], the first that there is.
    pub fn validate(
        parameters: &Parameters,
        context: &[u8; 32],
        recipients: &Recipients,
        expected: &[Option<ThresholdKey>],
        bytes: &[u8],
        parallel: &dyn Parallel,
    ) -> Result<Self, DealingError> {
        let candidate = Candidate {
            context,
            expected,
            bytes,
            roots: &[],
        };
        let mut verdicts = Self::validate_all(parameters, recipients, &[candidate], parallel);
        verdicts.pop().expect("a verdict for every candidate")
    }

    /// [`Dealing::validate`] for several dealings to the same recipients, for less than one by one. The verdict on each is the same:
    /// if they do not hold together, each is looked at alone.
    pub fn validate_all(
        parameters: &Parameters,
        recipients: &Recipients,
        candidates: &[Candidate<'_>],
        parallel: &dyn Parallel,
    ) -> Vec<Result<Self, DealingError>> {
        let read = |candidate| Reading::new(parameters, recipients, candidate, parallel);
        let readings: Vec<_> = candidates.iter().map(read).collect();
        let all: Vec<&Reading<'_>> = readings.iter().flatten().collect();
        let together = find_fault(&all, recipients, parallel);
        let are_several = all.len() > 1;
        let verdict = |reading: Result<Reading<'_>, DealingError>| {
            let reading = reading?;
            let fault = match together {
                Some(_) if are_several => find_fault(&[&reading], recipients, parallel),
                _ => together,
            };
            match fault {
                None => Ok(reading.into_dealing(recipients)),
                Some(Fault::Subgroup) => {
                    let error = reading.first_bad_point(parallel);
                    Err(error.expect("sums of points of the subgroup are in it"))
                }
                Some(Fault::Proof) => Err(DealingError::Proof),
            }
        };
        readings.into_iter().map(verdict).collect()
    }

    /// What the dealing was made with.
    #[must_use]
    pub const fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    /// The public key of a lane's secret (`k` = 0) or of the share of member `k` - 1.
    ///
    /// # Panics
    /// If there is no such lane or member.
    #[must_use]
    pub fn commitment(&self, lane: usize, k: u16) -> &G2 {
        let mut lanes = self.commitments.chunks_exact(self.parameters.count() + 1);
        &lanes.nth(lane).expect("a lane of the dealing")[usize::from(k)]
    }

    /// What the dealing was validated for.
    pub(super) const fn context(&self) -> &[u8; 32] {
        &self.context
    }

    /// Whom the dealing is encrypted to.
    pub(super) const fn recipients(&self) -> &Recipients {
        &self.recipients
    }

    /// R: the dealer's half of the encryption of a column.
    ///
    /// # Panics
    /// If there is no such lane or chunk.
    pub(super) fn ephemeral(&self, column: usize) -> &G1 {
        &self.ciphertexts[..self.parameters.columns()][column]
    }

    /// C: the encrypted chunks of a member, lane by lane, the lowest chunk of a share first.
    ///
    /// # Panics
    /// If there is no such member.
    pub(super) fn ciphertexts(&self, member: ValidatorIndex) -> &[G1] {
        let columns = self.parameters.columns();
        let start = columns * (usize::from(member.0) + 1);
        &self.ciphertexts[start..start + columns]
    }
}

/// What is wrong with some dealings.
#[derive(Clone, Copy)]
enum Fault {
    /// A point is outside its subgroup.
    Subgroup,
    /// An equation does not hold.
    Proof,
}

/// Whether there is a fault among some dealings. All their points are tested for the subgroup together, for asking each would be most
/// of the check, and all their equations are merged. The chance that both need comes from the hash of all dealings: faults pass with a
/// probability below 2^-133 for every hash that a dealer computes.
fn find_fault(
    readings: &[&Reading<'_>],
    recipients: &Recipients,
    parallel: &dyn Parallel,
) -> Option<Fault> {
    let seeds: Vec<&Batch> = readings.iter().map(|of| of.equations.batch()).collect();
    let seed = Batch::merged(&seeds);
    if readings.is_empty() {
        return None;
    }
    if !in_subgroup(readings, &seed, parallel) {
        return Some(Fault::Subgroup);
    }
    let weights: Vec<Scalar> = once(Scalar::one())
        .chain(powers(seed.in_g1(), readings.len() - 1))
        .collect();
    (!hold(readings, &weights, recipients, parallel)).then_some(Fault::Proof)
}

fn in_subgroup(readings: &[&Reading<'_>], seed: &Batch, parallel: &dyn Parallel) -> bool {
    let g1: Vec<G1> = readings.iter().flat_map(|of| &of.g1).copied().collect();
    let g2: Vec<G2> = readings.iter().flat_map(|of| &of.g2).copied().collect();
    let for_g1 = SubgroupTest::<G1>::chance_bytes(g1.len());
    let chance = seed.subgroup_test(for_g1 + SubgroupTest::<G2>::chance_bytes(g2.len()));
    let (for_g1, for_g2) = chance.split_at(for_g1);
    let (in_g1, in_g2) = (
        SubgroupTest::new(&g1, for_g1),
        SubgroupTest::new(&g2, for_g2),
    );
    let are_few = g2.len() <= ASKED_EACH_MAX;
    let g2_parts = if are_few { g2.len() } else { in_g2.parts() };
    let parts = map(parallel, in_g1.parts() + g2_parts, |job| {
        match job.checked_sub(in_g1.parts()) {
            None => in_g1.part_holds(job),
            Some(job) if are_few => g2[job].in_subgroup(),
            Some(job) => in_g2.part_holds(job),
        }
    });
    parts.into_iter().all(|holds| holds)
}

/// Whether the equations of all dealings, each times its weight, add up to zero in both groups.
fn hold(
    readings: &[&Reading<'_>],
    weights: &[Scalar],
    recipients: &Recipients,
    parallel: &dyn Parallel,
) -> bool {
    let weighted = readings.iter().zip(weights);
    let all: Vec<Coefficients<'_>> = weighted
        .clone()
        .map(|(of, weight)| of.equations.in_g1().times(*weight))
        .collect();
    let terms = readings.iter().zip(&all);
    let terms = terms.flat_map(|(of, coefficients)| of.g1.iter().zip(&coefficients.dealing));
    // Recipients and generator are the same for all.
    let keys = 0..recipients.len();
    let for_keys: Vec<Scalar> = keys
        .map(|key| all.iter().map(|of| of.recipients[key]).sum())
        .collect();
    let generator = G1::generator();
    let for_generator: Scalar = all.iter().map(|of| of.generator).sum();
    let terms = terms.chain(recipients.points().iter().zip(&for_keys));
    let in_g1 = TiledG1::new(terms.chain(once((&generator, &for_generator))));

    let all: Vec<Coefficients<'_>> = weighted
        .map(|(of, weight)| of.equations.in_g2().times(*weight))
        .collect();
    let terms = readings.iter().zip(&all);
    let terms = terms.flat_map(|(of, coefficients)| of.g2.iter().zip(&coefficients.dealing));
    let generator = G2::generator();
    let for_generator: Scalar = all.iter().map(|of| of.generator).sum();
    let in_g2 = TiledG2::new(terms.chain(once((&generator, &for_generator))));

    // One list of jobs, so that no thread waits between the two.
    let (g1_parts, g2_parts) = (in_g1.parts(), in_g2.parts());
    let parts = map(parallel, g1_parts + g2_parts, |job| {
        match job.checked_sub(g1_parts) {
            None => (Some(in_g1.part(job)), None),
            Some(job) => (None, Some(in_g2.part(job))),
        }
    });
    let (in_one, in_two): (Vec<_>, Vec<_>) = parts.into_iter().unzip();
    let in_one: Vec<_> = in_one.into_iter().flatten().collect();
    let in_two: Vec<_> = in_two.into_iter().flatten().collect();
    in_g1.is_identity(&in_one) && in_g2.is_identity(&in_two)
}
