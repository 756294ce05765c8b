//! What goes into the engine and what comes out of it.

use quorate_types::{BlockRef, Commit, Evidence, Round, Signature, SignedHead, ValidatorIndex};

use crate::inventory::InventoryPart;
use crate::patience::Shares;
use crate::verify::VerifiedBlock;

/// Where a block came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// A peer sent it, of its own accord or as the answer to a fetch.
    Peer(ValidatorIndex),
    /// This validator made it, as the answer to [`Effect::Propose`].
    Own,
    /// It was read back from the log: accepted once before, and stored.
    Recovered,
}

/// Everything the engine reacts to.
#[derive(Clone, Debug)]
pub enum Input {
    /// A block.
    Block {
        /// Where it came from.
        source: Source,
        /// The block.
        block: VerifiedBlock,
    },
    /// The coin of a round: the answer to [`Effect::CombineCoin`], or read back from the log, or had from a peer. The
    /// signature must have been verified against the committee's key.
    Coin {
        /// The round whose shares were combined.
        round: Round,
        /// The combined signature.
        signature: Signature,
        /// Authors whose share, as asked about, does not verify.
        bad: Vec<ValidatorIndex>,
    },
    /// Too few of the shares of the last [`Effect::CombineCoin`] of this round verify: the engine asks again when there
    /// are more.
    CoinShort {
        /// The round.
        round: Round,
        /// Authors whose share, as asked about, does not verify.
        bad: Vec<ValidatorIndex>,
    },
    /// A member's coin shares, apart from its blocks: the answer to [`Effect::FetchCoinShares`]. The sender is known, the shares
    /// need not be good: like those in blocks, they prove themselves when they are combined.
    CoinShares {
        /// Whose they are.
        from: ValidatorIndex,
        /// Rounds and shares.
        shares: Vec<(Round, Signature)>,
    },
    /// Blocks that a member says it holds: the answer to [`Effect::FetchInventory`].
    Inventory {
        /// Who says so.
        from: ValidatorIndex,
        /// The blocks; nothing about them was checked.
        blocks: Vec<BlockRef>,
    },
    /// Whether transactions wait for a block of this validator. Serves pacing only.
    PayloadWaiting(bool),
    /// Time passed; see `Consensus::deadline`. One too many does no harm.
    Tick,
}

/// An own block without what it carries.
#[derive(Clone, Debug)]
pub struct Proposal {
    /// The round.
    pub round: Round,
    /// The parents: the own previous block first, if there is one, the others ascending by author.
    pub parents: Vec<BlockRef>,
    /// Whether the round's coin may be needed, so that the block has the own share of it. Else it has [`Signature::NONE`].
    pub shares_coin: bool,
}

impl Proposal {
    /// A block without a share of the coin.
    #[must_use]
    pub const fn new(round: Round, parents: Vec<BlockRef>) -> Self {
        Self {
            round,
            parents,
            shares_coin: false,
        }
    }
}

/// Everything the engine asks of its driver, in the order in which it is to be done.
#[derive(Clone, Debug)]
pub enum Effect {
    /// The block was accepted, and so were its parents before it: append it to the log. Not emitted for
    /// [`Source::Recovered`].
    Store(VerifiedBlock),
    /// Make, sign and store this block, and hand it in as
    /// [`Source::Own`]. There is no other such effect until then.
    Propose(Proposal),
    /// Ask a peer for blocks; each is handed in as [`Source::Peer`] when it arrives. No answer is no failure: the
    /// engine asks somebody else.
    Fetch {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// The blocks, the most urgent first; at most [`crate::FetchOptions::refs_per_request_max`].
        blocks: Vec<BlockRef>,
    },
    /// Ask a peer which blocks its log has. Answered by [`Input::Inventory`], if at all.
    FetchInventory {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// Which of them.
        part: InventoryPart,
    },
    /// Combine these shares of a round's coin, one an author, and answer with [`Input::Coin`] or [`Input::CoinShort`].
    CombineCoin {
        /// The round whose coin it is.
        round: Round,
        /// At least a quorum of shares, not verified.
        shares: Shares,
    },
    /// The blocks of these rounds have too few good coin shares: ask a member for its own, or make them if it is this validator.
    /// Answered by [`Input::CoinShares`], if at all. Who may answer stands at
    /// [`Status::may_tell_coin_share`](crate::Status::may_tell_coin_share).
    FetchCoinShares {
        /// Whom to ask.
        peer: ValidatorIndex,
        /// The rounds, ascending; at most [`COIN_SHARES_MAX`](crate::COIN_SHARES_MAX).
        rounds: Vec<Round>,
    },
    /// The coin of a round was learnt: append it to the log, so that recovery needs no combining. Not emitted for coins
    /// handed in during recovery.
    CoinKnown {
        /// The round.
        round: Round,
        /// The combined signature.
        signature: Signature,
    },
    /// The next commit; heights are consecutive.
    Commit(Commit),
    /// An own block fell below the garbage-collection round without having been output: what it carries must be
    /// proposed again.
    Dropped {
        /// The own block.
        own: BlockRef,
    },
    /// A validator convicted itself. Once for each slot and kind, and once again when recovery replays the log. With what it signed
    /// of it, which shows it to everybody; nothing under rules 1, or if the share of a coin did not come in the block.
    Evidence(Evidence, Vec<SignedHead>),
}
