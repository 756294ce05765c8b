//! Expensive or secret cryptography, handed to the driver to run where it likes and answered by an [`Input`].

use quorate_consensus::{Proposal, Shares};
use quorate_types::{HeaderHash, Height, RandomRound, Round, Signature, ValidatorIndex};

use crate::cryptography::Cryptography;
use crate::step::Input;
use crate::verdict::{Candidate, CandidateVerdict, CoinVerdict};

/// One piece of cryptography. All jobs but [`Job::Propose`], which needs a payload, run with [`Job::run`].
#[derive(Clone, Debug)]
pub enum Job {
    /// Build and sign an own block; answered by [`Input::Built`].
    Propose {
        /// Its round and parents.
        proposal: Proposal,
        /// Whether it takes what the pool holds. It does not where that could overtake what earlier own blocks carry.
        carries: bool,
    },
    /// Combine the shares of a coin; answered by [`Input::Coin`].
    Coin {
        /// The round.
        round: Round,
        /// At least q shares by distinct members.
        shares: Shares,
    },
    /// Make the own shares of coins, apart from blocks; answered by [`Input::CoinShares`].
    SignCoins {
        /// Who makes them.
        me: ValidatorIndex,
        /// The rounds.
        rounds: Vec<Round>,
    },
    /// Sign a header's hash with the own share; answered by [`Input::ShareSigned`].
    SignShare {
        /// The height.
        height: Height,
        /// The header's hash.
        header_hash: HeaderHash,
    },
    /// Turn shares into certificates and check certificates of others; answered by [`Input::Finality`].
    Finality {
        /// What to look at, each of another height or hash.
        candidates: Vec<Candidate>,
    },
    /// Make the own shares for rounds of randomness; answered by [`Input::RandomSigned`].
    SignRandom {
        /// The rounds.
        rounds: Vec<RandomRound>,
    },
    /// Combine the shares for rounds of randomness; answered by [`Input::Random`].
    Random {
        /// The rounds, and at least q shares by distinct members for each.
        rounds: Vec<(RandomRound, Shares)>,
    },
    /// Verify what was taken because all members' shares agree on it; answered by [`Input::Reviewed`]. Nothing waits for it: whatever
    /// else there is goes first.
    Review {
        /// Coins of the log besides.
        coins: Vec<(Round, Signature)>,
    },
}

/// What is verified under the committee's key: the work of several [`Job::Coin`]s, [`Job::Finality`]s and [`Job::Random`]s that wait
/// at the same time.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// Rounds and shares of coins.
    pub coins: Vec<(Round, Shares)>,
    /// What may be final.
    pub candidates: Vec<Candidate>,
    /// Rounds of randomness, and their shares.
    pub random: Vec<(RandomRound, Shares)>,
}

/// What became of a [`Verification`].
#[derive(Clone, Debug, Default)]
pub struct Verdicts {
    /// One for each coin, in order.
    pub coins: Vec<CoinVerdict>,
    /// One for each candidate, in any order.
    pub candidates: Vec<CandidateVerdict>,
    /// One for each round of randomness, in order.
    pub random: Vec<CoinVerdict>,
}

impl Verification {
    /// Adds a job, or gives it back if it verifies nothing.
    ///
    /// # Errors
    /// The job.
    pub fn add(&mut self, job: Job) -> Result<(), Job> {
        match job {
            Job::Coin { round, shares } => self.coins.push((round, shares)),
            Job::Finality { candidates } => self.candidates.extend(candidates),
            Job::Random { rounds } => self.random.extend(rounds),
            other => return Err(other),
        }
        Ok(())
    }

    /// Does all of it; the answers to the jobs.
    #[must_use]
    pub fn run(self, cryptography: &dyn Cryptography) -> Vec<Input> {
        let verdicts = cryptography.judge(&self);
        let rounds = self.coins.iter().map(|(round, _)| *round);
        let coins = rounds.zip(verdicts.coins);
        let mut answers: Vec<Input> = coins
            .map(|(round, verdict)| Input::Coin { round, verdict })
            .collect();
        if !self.candidates.is_empty() {
            answers.push(Input::Finality(verdicts.candidates));
        }
        if !self.random.is_empty() {
            let rounds = self.random.iter().map(|(round, _)| *round);
            answers.push(Input::Random(rounds.zip(verdicts.random).collect()));
        }
        answers
    }
}

impl Job {
    /// Runs the job. `None` for [`Job::Propose`], which takes a payload: see [`Cryptography::propose`].
    #[must_use]
    pub fn run(self, cryptography: &dyn Cryptography) -> Option<Input> {
        match self {
            Self::Propose { .. } => None,
            Self::Coin { round, shares } => {
                let verdict = cryptography.combine_coin(round, &shares);
                Some(Input::Coin { round, verdict })
            }
            Self::SignCoins { me, rounds } => {
                let sign = |round| (round, cryptography.sign_coin(round));
                let shares = rounds.into_iter().map(sign).collect();
                Some(Input::CoinShares { from: me, shares })
            }
            Self::SignRandom { rounds } => {
                let sign = |round| cryptography.sign_random(round);
                Some(Input::RandomSigned(rounds.into_iter().map(sign).collect()))
            }
            Self::Random { rounds } => {
                let combine =
                    |(round, shares)| (round, cryptography.combine_random(round, &shares));
                Some(Input::Random(rounds.into_iter().map(combine).collect()))
            }
            Self::Review { coins } => Some(Input::Reviewed(cryptography.review(&coins))),
            Self::SignShare {
                height,
                header_hash,
            } => Some(Input::ShareSigned(
                cryptography.sign_share(height, header_hash),
            )),
            Self::Finality { candidates } => {
                Some(Input::Finality(cryptography.finality(&candidates)))
            }
        }
    }
}
