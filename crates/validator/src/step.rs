//! What happens to a validator, and what its driver must do then.

use bytes::Bytes;
use quorate_consensus::{Checkpoint, InventoryPart, VerifiedBlock};
use quorate_types::{
    BlockRef, Certificate, Commit, Evidence, FinalityShare, Header, HeaderHash, Height,
    RandomRound, RandomShare, Round, Signature, SignedHead, ValidatorIndex,
};

use crate::guard::Greeting;
use crate::job::Job;
use crate::record::Record;
use crate::verdict::{CandidateVerdict, CoinVerdict, Deceit, Signed};

/// What happens to a validator.
#[derive(Clone, Debug)]
pub enum Input {
    /// A block from a peer, streamed or fetched.
    Block {
        /// The peer it came from, not necessarily the author.
        from: ValidatorIndex,
        /// The block.
        block: VerifiedBlock,
    },
    /// A peer's finality share, from its own connection.
    Share {
        /// The peer.
        from: ValidatorIndex,
        /// The share, not verified.
        share: FinalityShare,
    },
    /// A certificate that a peer offers.
    Certificate {
        /// The peer.
        from: ValidatorIndex,
        /// The certificate, not verified.
        certificate: Certificate,
    },
    /// The answer to [`Job::Propose`].
    Built(VerifiedBlock),
    /// The answer to [`Job::Coin`].
    Coin {
        /// The round.
        round: Round,
        /// The verdict.
        verdict: CoinVerdict,
    },
    /// Coin shares of a member, apart from its blocks: the answer to [`Effect::FetchCoinShares`] or [`Job::SignCoins`].
    CoinShares {
        /// Whose they are.
        from: ValidatorIndex,
        /// Rounds and shares, not verified.
        shares: Vec<(Round, Signature)>,
    },
    /// The answer to [`Effect::FetchInventory`].
    Inventory {
        /// Who says that it holds them.
        from: ValidatorIndex,
        /// The blocks; nothing about them was checked.
        blocks: Vec<BlockRef>,
    },
    /// The answer to [`Job::Review`].
    Reviewed(Vec<Deceit>),
    /// The answer to [`Job::SignShare`].
    ShareSigned(FinalityShare),
    /// The answer to [`Effect::SendShare`].
    ShareSent(FinalityShare),
    /// The answer to [`Job::Finality`].
    Finality(Vec<CandidateVerdict>),
    /// A peer's share for a round of randomness, from its own connection.
    RandomShare {
        /// The peer.
        from: ValidatorIndex,
        /// The share, not verified.
        share: RandomShare,
    },
    /// The answer to [`Job::SignRandom`].
    RandomSigned(Vec<RandomShare>),
    /// The answer to [`Job::Random`].
    Random(Vec<(RandomRound, CoinVerdict)>),
    /// The answer to [`Effect::FetchRandom`]: all rounds up to this one have verified signatures here now.
    RandomFetched(RandomRound),
    /// The answer to [`Effect::Execute`]: the header at the commit's height.
    Executed(Header),
    /// What a peer said when a connection to it was made. The first proposal after a start waits for these.
    Greeting {
        /// The peer.
        from: ValidatorIndex,
        /// What it said.
        greeting: Greeting,
    },
    /// Whether the pool holds anything to propose.
    PayloadWaiting(bool),
    /// Whether something on the chain counts heights or rounds, so that they must go on though nothing is to be ordered.
    Counting(bool),
    /// Time passed: see [`Validator::deadline`](crate::Validator::deadline).
    Tick,
}

/// What the driver must do, in order.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Append `record` to the log; once it is durable, do `then`.
    Persist {
        /// What to append.
        record: Record,
        /// What may only happen once the record, and all before it, are durable.
        then: Vec<Self>,
    },
    /// Send the own block to every peer.
    SendBlock(VerifiedBlock),
    /// Send the own share to every peer, and answer with [`Input::ShareSent`].
    SendShare(FinalityShare),
    /// Ask `peer` for blocks; answer each with [`Input::Block`].
    Fetch {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// What for.
        blocks: Vec<BlockRef>,
    },
    /// Ask `peer` which blocks its log has; answer with [`Input::Inventory`].
    FetchInventory {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// Which of them.
        part: InventoryPart,
    },
    /// Ask `peer` for its coin shares of these rounds; answer with [`Input::CoinShares`].
    FetchCoinShares {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// The rounds.
        rounds: Vec<Round>,
    },
    /// Send own shares for rounds of randomness to every peer.
    SendRandomShares(Vec<RandomShare>),
    /// A round of randomness has its signature. Rounds come in order, without gaps.
    Random {
        /// The round.
        round: RandomRound,
        /// The committee's signature.
        signature: Signature,
    },
    /// Ask `peer` for the signatures of the rounds of randomness that follow one, without gaps; verify and keep them, and answer with
    /// [`Input::RandomFetched`].
    FetchRandom {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// The last round that is here.
        above: RandomRound,
    },
    /// Run a job and answer with its input.
    Compute(Job),
    /// Execute a commit and answer with [`Input::Executed`].
    Execute(Commit),
    /// Remember that everything up to the checkpoint's height is executed, together with the ledger's state there. The
    /// ledger has been handed all commits up to that height in earlier effects. Records before the first block at or above
    /// the checkpoint's garbage-collection round are not needed any more: what still binds is said again just before this.
    Checkpoint(Checkpoint),
    /// A height became final.
    Certified(Box<Certificate>),
    /// An own block will never be output: put these transactions of it back into the pool.
    Reclaim {
        /// The block's round.
        round: Round,
        /// Its payload, without what a later own block carries already.
        transactions: Vec<Bytes>,
    },
    /// Keep this, and what the liar signed of it, which shows it to everybody: see [`quorate_consensus::Effect::Evidence`].
    Evidence(Evidence, Vec<SignedHead>),
    /// A peer showed an own block that the log does not have: this store is older than the validator. Nothing is proposed
    /// until enough others have said what they hold. Tell the operator.
    Amnesia {
        /// The block's round.
        round: Round,
    },
    /// This validator executed something else than what the committee certified, or than what it had signed before a
    /// restart. Stop: going on would certify wrong state.
    Diverged {
        /// Where.
        height: Height,
        /// The header computed here.
        own: HeaderHash,
        /// The header certified, or signed before.
        certified: HeaderHash,
    },
    /// More members lied than the committee can bear: the shares of all agreed on something, it was taken, and it does not verify. Who
    /// it was is in the evidence before this. Stop: with a false coin this validator may order what the others do not, and with a
    /// false certificate it tells clients what they must not believe.
    Deceived {
        /// What does not verify.
        of: Signed,
    },
}

/// A record on which nothing waits.
pub(crate) const fn persist(record: Record) -> Effect {
    Effect::Persist {
        record,
        then: Vec::new(),
    }
}
