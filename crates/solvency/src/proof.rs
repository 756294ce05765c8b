//! Parameters of the proofs, and proving and verifying one.

use std::panic::{AssertUnwindSafe, catch_unwind};

use p3_binary_field::{BinaryChallenger, BinaryField2, BinaryField128, Ghash128};
use p3_binary_pcs::{
    BinaryPcsConfig, BinaryPcsParams, BooleanTraceData, BooleanTracePcs, GroupedCodewordMmcs,
};
use p3_blake3::Blake3;
use p3_challenger::HashChallenger;
use p3_field::PrimeCharacteristicRing;
use p3_matrix::dense::RowMajorMatrix;
use p3_merkle_tree::MerkleTreeMmcs;
use p3_multi_stark::config::MultiStarkConfig;
use p3_multi_stark::{
    MultiStarkProof, ProverInstance, ProverInstances, ReprBackend, VerifierInstance,
    VerifierInstances, prove_with_backend, setup, verify_with_security,
};
use p3_sumcheck::TableShape;
use p3_sumcheck::layout::{Table, plan_stacked_layout};
use p3_symmetric::{CompressionFunctionFromHasher, SerializingHasher};
use quorate_types::{AssetId, Hash32};

use crate::air::SolvencyAir;
use crate::columns::{STACK, WIDTH};

type F = BinaryField128;
type Hasher = SerializingHasher<Blake3>;
type Compress = CompressionFunctionFromHasher<Blake3, 2, 32>;
type MerkleMmcs = MerkleTreeMmcs<F, u8, Hasher, Compress, 2, 32>;
type Mmcs = GroupedCodewordMmcs<MerkleMmcs>;
type Challenger = BinaryChallenger<F, HashChallenger<u8, Blake3, 32>>;

/// Bits of security that are proven, for each term of the error: nothing is conjectured, and nobody grinds.
const SECURITY: usize = 100;
/// What is committed to is four times as long as the trace.
const LOG_INV_RATE: usize = 2;
/// Folding steps between two commitments.
const LOG_FOLDING: usize = 3;
/// Bits of a field's element, in which the trace's bits are packed: 2^7.
const LOG_PACKED: usize = 7;

/// The least and the largest number of rows, as powers of two. More rows would take more memory than a small machine has, and
/// twice as many leave no room for the security in a field of 128 bits.
pub(crate) const LOG_ROWS: std::ops::RangeInclusive<u8> = 6..=16;

/// What a proof says: these are the roots of neighbouring subtrees, and their accounts have so much of the asset together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    pub(crate) asset: AssetId,
    /// At most [`STACK`].
    pub(crate) roots: Vec<Hash32>,
    pub(crate) total: u128,
}

/// Why a proof was not made or does not hold.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ProofError {
    #[error("{0}")]
    Refused(String),
    #[error("the proof is malformed")]
    Malformed,
}

impl Claim {
    /// The stack in the end, the last root on top, and the sum. Only as many roots as fit are there.
    pub(crate) fn public<T: PrimeCharacteristicRing>(&self) -> Vec<T> {
        let mut levels = vec![[0; 32]; STACK];
        let stack = levels.iter_mut().zip(self.roots.iter().rev());
        stack.for_each(|(level, root)| *level = root.0);
        let mut bytes = levels.into_flattened();
        bytes.extend(self.total.to_le_bytes());
        let bits = |byte: u8| (0..8).map(move |at| T::from_bool(byte >> at & 1 == 1));
        bytes.into_iter().flat_map(bits).collect()
    }

    /// Challenges depend on all that is claimed; what is not public is here.
    fn challenger(&self) -> Challenger {
        let asset = self.asset.0.to_le_bytes();
        Challenger::from_hasher([b"quorate-solvency-1", &asset[..]].concat(), Blake3)
    }
}

struct Config {
    pcs: BooleanTracePcs<F, Mmcs, Mmcs>,
}

impl Config {
    fn new(log_rows: usize) -> Result<Self, ProofError> {
        let (arity, _) = plan_stacked_layout(&[TableShape::new(log_rows, WIDTH)]);
        let params = BinaryPcsParams {
            log_inv_rate: LOG_INV_RATE,
            pow_bits: 0,
            security_level: SECURITY,
        };
        let config =
            BinaryPcsConfig::try_new_with_folding::<F, F>(arity - LOG_PACKED, params, LOG_FOLDING)
                .map_err(refused)?;
        let merkle = MerkleMmcs::new(Hasher::new(Blake3), Compress::new(Blake3), 0);
        let mmcs = Mmcs::for_folding(merkle, &config);
        let pcs = BooleanTracePcs::new(config, mmcs.clone(), mmcs, arity).map_err(refused)?;
        Ok(Self { pcs })
    }
}

impl MultiStarkConfig for Config {
    type Val = F;
    type Challenge = F;
    type Challenger = Challenger;
    type Pcs = BooleanTracePcs<F, Mmcs, Mmcs>;
    fn pcs(&self) -> &Self::Pcs {
        &self.pcs
    }
    fn collision_resistance_bits(&self) -> Option<usize> {
        Some(128)
    }
    fn min_num_variables(&self) -> usize {
        1
    }
    fn sliced_rounds(&self) -> usize {
        3
    }
    fn build_witness(&self, tables: Vec<Table<F>>) -> Vec<Table<F>> {
        tables
    }
    fn committed_table<'a>(
        &self,
        data: &'a BooleanTraceData<F, Mmcs>,
        index: usize,
    ) -> &'a Table<F> {
        data.table(index)
    }
}

fn refused(error: impl std::fmt::Debug) -> ProofError {
    ProofError::Refused(format!("{error:?}"))
}

pub(crate) fn prove(
    claim: &Claim,
    trace: RowMajorMatrix<u64>,
    log_rows: usize,
) -> Result<Vec<u8>, ProofError> {
    type Backend = ReprBackend<BinaryField2, Ghash128>;
    let (air, config) = (SolvencyAir::new(claim.asset.0), Config::new(log_rows)?);
    let (key, _) = setup(&config, &[&air], &mut claim.challenger()).map_err(refused)?;
    let public = claim.public();
    let table = Table::from_packed_bits(trace, log_rows);
    let instance = ProverInstance::new(&air, table, &key, &public);
    let instances = ProverInstances::new(vec![instance]);
    let mut challenger = claim.challenger();
    let proof = prove_with_backend::<_, _, Backend>(&config, instances, 0, &mut challenger);
    postcard::to_vec(&proof.map_err(refused)?).map_err(refused)
}

/// Checks a proof. The library below may panic on what no prover made, and whoever sees to it that panics are told should leave out
/// those of this.
pub(crate) fn verify(claim: &Claim, proof: &[u8], log_rows: usize) -> Result<(), ProofError> {
    let verdict = catch_unwind(AssertUnwindSafe(|| verify_or_panic(claim, proof, log_rows)));
    verdict.unwrap_or(Err(ProofError::Malformed))
}

fn verify_or_panic(claim: &Claim, proof: &[u8], log_rows: usize) -> Result<(), ProofError> {
    if claim.roots.len() > STACK {
        return Err(ProofError::Malformed);
    }
    let (proof, rest): (MultiStarkProof<Config>, _) =
        postcard::take_from_bytes(proof).map_err(|_| ProofError::Malformed)?;
    if !rest.is_empty() {
        return Err(ProofError::Malformed);
    }
    let (air, config) = (SolvencyAir::new(claim.asset.0), Config::new(log_rows)?);
    let (_, key) = setup(&config, &[&air], &mut claim.challenger()).map_err(refused)?;
    let public = claim.public();
    let instance = VerifierInstance::new(&air, &key, log_rows, &public);
    let instances = VerifierInstances::new(vec![instance]);
    let mut challenger = claim.challenger();
    verify_with_security(&config, instances, &proof, 0, SECURITY, &mut challenger)
        .map_err(|error| ProofError::Refused(error.to_string()))
}
