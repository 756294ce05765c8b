//! The keys of one validator and what is done with them, behind a trait that the simulator can replace.

use bytes::Bytes;
use quorate_consensus::{BlockError, Proposal, Shares, VerifiedBlock};
use quorate_types::{
    Block, CodecError, FinalityShare, HeaderHash, Height, RandomRound, RandomShare, Round,
    Signature,
};

use crate::job::{Verdicts, Verification};
use crate::verdict::{Candidate, CandidateVerdict, CoinVerdict, Deceit};

/// Signing and verifying for one validator of one committee.
pub trait Cryptography: Send + Sync {
    /// Builds and signs an own block.
    ///
    /// # Errors
    /// [`ProposalError`]: the payload is above a limit, or the parents are not those of a valid block.
    fn propose(
        &self,
        proposal: &Proposal,
        timestamp_ms: u64,
        payload: &[Bytes],
    ) -> Result<VerifiedBlock, ProposalError>;

    /// Checks everything about a received block that does not take the DAG.
    ///
    /// # Errors
    /// [`BlockError`].
    fn verify_block(&self, block: Block) -> Result<VerifiedBlock, BlockError>;

    /// Accepts a block of the own log: its signature was checked, or made, before it was written.
    ///
    /// # Errors
    /// [`BlockError`]: it is not this committee's.
    fn recovered_block(&self, block: Block) -> Result<VerifiedBlock, BlockError>;

    /// The own share of a coin, apart from a block. Who may ask for it stands at
    /// [`Status::may_tell_coin_share`](quorate_consensus::Status::may_tell_coin_share).
    fn sign_coin(&self, round: Round) -> Signature;

    /// Combines the shares of a coin.
    fn combine_coin(&self, round: Round, shares: &Shares) -> CoinVerdict;

    /// Signs a header's hash with the own share.
    fn sign_share(&self, height: Height, header_hash: HeaderHash) -> FinalityShare;

    /// Judges what may be final, all of it together.
    fn finality(&self, candidates: &[Candidate]) -> Vec<CandidateVerdict>;

    /// The own share for a round of randomness.
    fn sign_random(&self, round: RandomRound) -> RandomShare;

    /// Combines the shares for a round of randomness.
    fn combine_random(&self, round: RandomRound, shares: &Shares) -> CoinVerdict;

    /// Combines the shares of several coins and rounds of randomness, and judges what may be final. All is under the committee's key,
    /// so that it may cost less together.
    fn judge(&self, work: &Verification) -> Verdicts {
        let coins = work.coins.iter();
        let random = work.random.iter();
        Verdicts {
            coins: coins
                .map(|(round, shares)| self.combine_coin(*round, shares))
                .collect(),
            candidates: self.finality(&work.candidates),
            random: random
                .map(|(round, shares)| self.combine_random(*round, shares))
                .collect(),
        }
    }

    /// Verifies all that was taken since the last review because the members' shares agree on it (ADR 0020), and these coins, which
    /// the log gave back. Says what does not verify.
    fn review(&self, coins: &[(Round, Signature)]) -> Vec<Deceit>;
}

/// Why the own block could not be built.
#[derive(Debug, thiserror::Error)]
pub enum ProposalError {
    /// The payload is above a limit.
    #[error("own block: {0}")]
    Codec(#[from] CodecError),
    /// The block breaks a rule.
    #[error("own block: {0}")]
    Rule(#[from] BlockError),
}
