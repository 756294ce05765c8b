//! Every limit and every interval of the engine, by name.

use quorate_types::{RuleParameters, RulesNumber};

/// How the engine is set up. [`Options::new`] gives values with reasons; only `rules`, `rule` and `leading` must be the same for all members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// The rules that the committee's term is under, shared by all members.
    pub rules: RulesNumber,
    /// The commit rule's parameters, shared by all members.
    pub rule: RuleParameters,
    /// Who leads under these rules.
    pub leading: Leading,
    /// When to propose within what the protocol allows.
    pub pacing: Pacing,
    /// Most blocks that wait for a parent, over all authors. Beyond it, the author with the most gives way.
    pub pending_blocks_max: usize,
    /// Most blocks that wait for a parent in one author's part: its own, and those that its own wait for. So one liar cannot push
    /// out the others' blocks.
    pub pending_per_author_max: usize,
    /// Most bytes of all blocks that wait for a parent; each author has an equal part of it, and at least the largest
    /// block's.
    pub pending_bytes_max: usize,
    /// Most second blocks of a slot that are kept for when somebody references them; each author has an equal part of it,
    /// and at least one.
    pub twins_seen_max: usize,
    /// Most bytes of them; each author has an equal part of it, and at least the largest block's. What is not kept is
    /// asked for once a block references it.
    pub twins_bytes_max: usize,
    /// For how long a member that showed two blocks of one slot is suspected, in microseconds: its blocks are taken only if others
    /// need them.
    pub suspicion_micros: u64,
    /// Blocks more than this many rounds above the highest round with a quorum are refused.
    pub rounds_ahead_max: u64,
    /// Blocks more than this many rounds above the first undecided slot are refused, and none is proposed there: it
    /// bounds memory while nothing commits. A validator that stays behind this bound needs state sync.
    pub undecided_rounds_max: u64,
    /// Fetching of missing parents.
    pub fetch: FetchOptions,
    /// A deliberate mistake.
    #[cfg(any(test, feature = "mutants"))]
    pub mutation: Option<Mutation>,
}

/// Whose blocks are committed by themselves, and not only as ancestors of others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leading {
    /// Of each round those that a coin draws (AG4): so it is under rules 1.
    Drawn,
    /// All. Coins decide where blocks alone do not (AG16), and are made for nothing else.
    All,
}

/// When to propose within what the protocol allows. It delays a block by at most the longest of these intervals, by what
/// [`Consensus::wait_for_parents`](crate::Consensus::wait_for_parents) says, or by a tenth of a second, and no rule of agreement reads
/// it. All are in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pacing {
    /// Extra wait for the last n - q parents once q are there.
    pub quorum_wait_micros: u64,
    /// Least time between own blocks while some payload is not ordered, or while others are a round ahead. As long as commits
    /// take longer than this to be executed, the time that they take, up to the idle interval.
    pub busy_interval_micros: u64,
    /// Least time between own blocks while nothing is to be ordered and something on the chain counts heights or rounds.
    pub idle_interval_micros: u64,
    /// Where nothing does, no block is made until the newest commit is so old. Then as many follow each other as it takes to make a
    /// new one. With 0 it is as if something did.
    pub rest_interval_micros: u64,
    /// The busy interval grows up to this if the blocks of some member need it to be ordered at all, because it is far off.
    /// Bounds what such a member, or one that pretends, costs the others.
    pub distant_interval_micros: u64,
}

/// Limits on fetching missing parents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchOptions {
    /// Most blocks in one request.
    pub refs_per_request_max: usize,
    /// Most blocks asked for at one time on behalf of one author's waiting blocks: parents that a liar invents use up
    /// its own allowance and nobody else's.
    pub in_flight_per_author_max: usize,
    /// Time between two blocks by suspects that are asked for on behalf of one author, in microseconds, on average.
    pub suspects_interval_micros: u64,
    /// How long to wait for an answer before asking the next peer, in microseconds; it doubles each time.
    pub retry_first_micros: u64,
    /// The longest such wait, in microseconds.
    pub retry_most_micros: u64,
    /// While no further round gets its quorum, one member after the other is asked what it holds, so far apart in microseconds.
    pub inventory_interval_micros: u64,
}

/// A deliberate mistake in the commit rule, or in whose blocks are taken: tests must notice each of them.
#[cfg(any(test, feature = "mutants"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// One vote less than a quorum makes a certificate.
    CertificateBelowQuorum,
    /// A slot is skipped when one of its blocks, judged alone, lacks votes, though others of the slot have them.
    SkipPerTwin,
    /// Where every slot leads, a block that reaches two blocks of one slot votes for the one that was met first.
    VoteBetweenTwins,
    /// The anchor of a slot is looked for one round too early, where not all that commits it is below every block.
    AnchorTooEarly,
    /// Members that sent a bad coin share are forgotten at once.
    LiarsForgotten,
    /// A commit leaves out what is below the highest round held here less the depth of garbage collection, instead of the
    /// leader's round less that.
    GarbageByOwnRound,
    /// The time of a commit counts what parents claim that lie below what the commit orders.
    ForgottenParentsCount,
    /// In the first round of a term the leader says what time it is.
    LeaderBelieved,
    /// Who shows two blocks of one slot is trusted as before.
    NobodySuspected,
    /// Whoever has nothing to order itself rests, though others have.
    OthersUnheeded,
}

impl Options {
    /// Limits for a committee on a wide-area network.
    #[must_use]
    pub fn new(rules: RulesNumber, rule: RuleParameters) -> Self {
        Self {
            rules,
            rule,
            leading: if rules < RulesNumber(2) {
                Leading::Drawn
            } else {
                Leading::All
            },
            pacing: Pacing::default(),
            // Thirty-two rounds of the largest committee.
            pending_blocks_max: 4096,
            // As many rounds as may be ahead, and as many again for twins that others reference.
            pending_per_author_max: 512,
            // A second of the fastest network; what does not fit is asked for again when its turn comes.
            pending_bytes_max: 256 << 20,
            twins_seen_max: 256,
            twins_bytes_max: 32 << 20,
            // Longer than garbage collection takes to come by, even where nothing is to be ordered. A member that repeats none of its
            // rounds any more is of use again after it.
            suspicion_micros: 10_000_000,
            // Some seconds of rounds at full speed; beyond it, streams are read more slowly.
            rounds_ahead_max: 256,
            // That no slot of 4096 rounds is committed has probability (127/128)^4096 < 2^-46 for the largest
            // committee at w = 4 against the strongest scheduler, and less in every other setting.
            undecided_rounds_max: 4096,
            fetch: FetchOptions::default(),
            #[cfg(any(test, feature = "mutants"))]
            mutation: None,
        }
    }
}

impl Default for Pacing {
    fn default() -> Self {
        Self {
            quorum_wait_micros: 2_000,
            busy_interval_micros: 5_000,
            idle_interval_micros: 100_000,
            rest_interval_micros: 0,
            // With the usual depth of garbage collection, members up to 480 ms of round trip away.
            distant_interval_micros: 10_000,
        }
    }
}

impl Default for FetchOptions {
    fn default() -> Self {
        Self {
            // References of a whole round of the largest committee.
            refs_per_request_max: 128,
            in_flight_per_author_max: 256,
            // Two hundred a second. Honest members need few: those that they took before they knew.
            suspects_interval_micros: 5_000,
            retry_first_micros: 50_000,
            retry_most_micros: 2_000_000,
            // Longer than a round takes around the world.
            inventory_interval_micros: 1_000_000,
        }
    }
}
