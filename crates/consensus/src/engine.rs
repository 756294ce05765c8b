//! The engine: one validator's DAG, what it has decided, and what it should do next.

mod commit;
mod inventory;
mod propose;
mod receive;

use std::ops::RangeInclusive;

use quorate_types::{
    BlockRef, Committee, Evidence, Height, PagedSet, Round, Signature, SignedHead, Timestamp,
    ValidatorIndex,
};

use crate::checkpoint::Checkpoint;
use crate::coin::Coins;
use crate::committer::Committer;
use crate::dag::Dag;
use crate::distance::Distances;
use crate::fetch::Fetcher;
use crate::intake::Intake;
use crate::inventory::Inventories;
use crate::io::{Effect, Input};
#[cfg(any(test, feature = "mutants"))]
use crate::options::Mutation;
use crate::options::Options;
#[cfg(any(test, feature = "test-utils"))]
use crate::rule::Decision;
use crate::rule::Rule;
#[cfg(any(test, feature = "test-utils"))]
use crate::status::Verdict;
use crate::status::{Refused, Status};
use crate::suspects::Suspects;
use crate::verify::VerifiedBlock;

/// One validator's view of the DAG and what it has decided.
///
/// [`Consensus::step`] is the only way in, its effects the only way out; same inputs, same effects.
#[derive(Debug)]
pub struct Consensus {
    committee: Committee,
    me: ValidatorIndex,
    options: Options,
    /// The latest time handed in.
    now: Timestamp,
    /// Until [`Consensus::start`].
    recovering: bool,
    dag: Dag,
    intake: Intake,
    fetcher: Fetcher,
    inventories: Inventories,
    suspects: Suspects,
    distances: Distances,
    coins: Coins,
    committer: Committer,
    height: Height,
    /// Round of the last committed leader.
    leader_round: Round,
    /// Output blocks of the checkpoint that were not read back from the log yet.
    restored_output: PagedSet<BlockRef>,
    proposer: Proposer,
    counters: Counters,
}

/// What decides about the next own block, besides the DAG.
#[derive(Debug, Default)]
struct Proposer {
    /// The last own block in the DAG.
    last: Option<BlockRef>,
    /// No block is proposed at this round or below: there is one, or may be.
    past: Round,
    /// The next block is of the round above that, also if lower ones are undecided.
    skips: bool,
    /// The round of a proposal that is not answered yet.
    outstanding: Option<Round>,
    last_proposal: Option<Timestamp>,
    payload_waiting: bool,
    /// How far execution lags behind.
    lag_micros: u64,
    /// How long the last parents are worth waiting for.
    parents_micros: u64,
    /// How often in a row they did not come.
    in_vain: u32,
    /// Whether something on the chain counts heights or rounds.
    counts: bool,
    /// The chain's time that something waits for, in milliseconds.
    awaited_ms: Option<u64>,
    /// The newest time that a commit since the start has, in milliseconds, and when it was told here.
    newest: Option<(u64, Timestamp)>,
    /// Nothing is proposed for now.
    held_back: bool,
}

#[derive(Debug, Default)]
struct Counters {
    refused: Refused,
    coins: u64,
    bad_coin_shares: u64,
    equivocations: u64,
    output_blocks: u64,
}

/// For how long a member is suspected.
const fn suspicion_micros(options: &Options) -> u64 {
    #[cfg(any(test, feature = "mutants"))]
    if matches!(options.mutation, Some(Mutation::NobodySuspected)) {
        return 0;
    }
    options.suspicion_micros
}

impl Consensus {
    /// Begins at a checkpoint, or with the committee's term, in recovery: the driver hands in the log as
    /// [`Source::Recovered`](crate::Source::Recovered) and [`Input::Coin`], and no [`Effect::Propose`],
    /// [`Effect::Fetch`] or [`Effect::CombineCoin`] comes out before [`Consensus::start`].
    ///
    /// # Panics
    /// If `options.rule` is valid for no genesis (see [`quorate_types::Genesis::validate`]) or `me` is no
    /// member.
    #[must_use]
    pub fn new(
        committee: Committee,
        me: ValidatorIndex,
        options: Options,
        checkpoint: Option<Checkpoint>,
    ) -> Self {
        let size = committee.size();
        assert!(
            (4..=5).contains(&options.rule.wave),
            "a wave has 4 or 5 rounds"
        );
        // A later committee may have fewer members than slots: each of them is drawn then (AG4).
        assert!(options.rule.leaders >= 1, "a coin draws a slot");
        assert!(
            options.rule.gc_depth > u64::from(options.rule.wave),
            "undecided slots and their waves are kept"
        );
        assert!(me.0 < size, "the validator is a member");
        let rule = Rule {
            wave: u64::from(options.rule.wave),
            size,
            quorum: committee.quorum(),
            #[cfg(any(test, feature = "mutants"))]
            mutation: options.mutation,
        };
        let checkpoint = checkpoint.unwrap_or_else(|| Checkpoint::start(committee.start()));
        let committed = checkpoint.last_committed();
        Self {
            me,
            now: Timestamp(0),
            recovering: true,
            dag: Dag::new(rule, committee.start().round, checkpoint.gc_round),
            intake: Intake::new(&options, size),
            fetcher: Fetcher::new(options.fetch, me, size),
            inventories: Inventories::new(me, size, options.fetch.inventory_interval_micros),
            suspects: Suspects::new(size, suspicion_micros(&options)),
            distances: Distances::new(
                size,
                options.rule.gc_depth,
                options.pacing.distant_interval_micros,
            ),
            coins: Coins::new(committee.size(), committee.quorum()),
            committer: Committer::new(rule, options.leading, checkpoint.slot_round, committed),
            height: checkpoint.height,
            leader_round: checkpoint.leader_round,
            restored_output: checkpoint.output,
            proposer: Proposer::default(),
            counters: Counters::default(),
            committee,
            options,
        }
    }

    /// Ends recovery: asks for what is missing and begins to propose.
    pub fn start(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        self.now = self.now.max(now);
        self.recovering = false;
        self.proposer.newest = None;
        let wave = u64::from(self.options.rule.wave);
        let first = self.committer.next_round().forward(wave - 1);
        for round in first.0..=self.dag.highest_round().0 {
            self.ask_coin(Round(round), out);
        }
        self.act(out);
    }

    /// Makes sure that no block is proposed at `round` or below: for a validator that lost its log and has asked its
    /// peers for the highest round they hold from it.
    pub fn propose_past(&mut self, round: Round) {
        self.proposer.past = self.proposer.past.max(round);
    }

    /// Takes [`Consensus::propose_past`] back, down to the round of the last own block. A block that was sent above it may be repeated.
    /// The next block skips the rounds that are ruled out afterwards, decided or not: deciding them may take this very block.
    pub const fn lift_past(&mut self, own: Round) {
        (self.proposer.past, self.proposer.skips) = (own, true);
    }

    /// Whether proposals are held back: for a validator that does not know yet what it proposed before a restart. A
    /// proposal that was asked for already is not called back.
    pub const fn hold_proposals(&mut self, held_back: bool) {
        self.proposer.held_back = held_back;
    }

    /// Says how long commits take to be executed, in microseconds from being handed out. Serves pacing only.
    pub const fn pace_by(&mut self, lag_micros: u64) {
        self.proposer.lag_micros = lag_micros;
    }

    /// Says how long an own block may wait for its last parents, in microseconds, if that is longer than [`Pacing`](crate::Pacing) has
    /// it. Serves pacing only.
    pub const fn wait_for_parents(&mut self, micros: u64) {
        self.proposer.parents_micros = micros;
    }

    /// Whether something on the chain counts heights or rounds, so that they must go on though nothing is to be ordered. Serves pacing
    /// only.
    pub const fn count_heights(&mut self, counts: bool) {
        self.proposer.counts = counts;
    }

    /// Says which time of the chain something waits for, in milliseconds since the Unix epoch: a commit is made then, though nothing
    /// is to be ordered. Serves pacing only.
    pub const fn await_time(&mut self, time_ms: Option<u64>) {
        self.proposer.awaited_ms = time_ms;
    }

    /// No block is proposed at this round or below.
    #[must_use]
    pub const fn proposed_past(&self) -> Round {
        self.proposer.past
    }

    /// Takes one input and appends what is to be done to `out`, in the order in which it is to be done. Time that runs
    /// backwards counts as standing still.
    pub fn step(&mut self, now: Timestamp, input: Input, out: &mut Vec<Effect>) {
        self.now = self.now.max(now);
        match input {
            Input::Block { source, block } => self.receive(source, block, out),
            Input::Coin {
                round,
                signature,
                bad,
            } => {
                self.coins.note_answer(round, self.now);
                self.refuse_shares(round, &bad, out);
                self.learn_coin(round, signature, out);
            }
            Input::CoinShort { round, bad } => {
                self.coins.note_answer(round, self.now);
                self.refuse_shares(round, &bad, out);
                self.ask_coin(round, out);
            }
            Input::CoinShares { from, shares } => self.take_coin_shares(from, shares, out),
            Input::Inventory { from, blocks } => self.take_inventory(from, &blocks, out),
            Input::PayloadWaiting(waiting) => self.proposer.payload_waiting = waiting,
            Input::Tick => {}
        }
        while let Some(round) = self.coins.patience.take_due(self.now) {
            self.ask_coin(round, out);
        }
        self.commit_decided(out);
        self.act(out);
    }

    /// When to hand in [`Input::Tick`], if nothing else comes before. `None` while only an input other than time can
    /// make a difference. Changes with every step.
    #[must_use]
    pub fn deadline(&self) -> Option<Timestamp> {
        if self.recovering {
            return None;
        }
        let proposal = self.next_proposal().map(|(at, _)| at);
        let others = [
            self.fetcher.deadline(),
            self.inventories.deadline(),
            self.coins.patience.deadline(),
            self.coins.shortage.deadline(),
        ];
        proposal
            .into_iter()
            .chain(others.into_iter().flatten())
            .min()
    }

    /// Round of the last own block in the DAG.
    #[must_use]
    pub fn round(&self) -> Round {
        self.proposer.last.map_or(Round(0), |own| own.round)
    }

    /// Highest round with a block in the DAG.
    #[must_use]
    pub fn highest_round(&self) -> Round {
        self.dag.highest_round()
    }

    /// Height of the last commit.
    #[must_use]
    pub const fn committed_height(&self) -> Height {
        self.height
    }

    /// Blocks below this round are forgotten.
    #[must_use]
    pub const fn gc_round(&self) -> Round {
        self.dag.gc_round()
    }

    /// The rounds whose blocks are not refused. A driver does better to read a peer's stream no further than this than
    /// to have blocks refused and to ask for them again.
    #[must_use]
    pub fn window(&self) -> RangeInclusive<Round> {
        let undecided = self.committer.next_round();
        let ahead = self.dag.quorum_round().max(undecided);
        let known = ahead.forward(self.options.rounds_ahead_max);
        let bound = undecided.forward(self.options.undecided_rounds_max);
        self.gc_round()..=known.min(bound)
    }

    /// A block of the DAG that no commit has output, to answer a peer's fetch. All others are in the log alone.
    #[must_use]
    pub fn block(&self, reference: &BlockRef) -> Option<&VerifiedBlock> {
        let place = self.dag.place(reference)?;
        self.dag.vertex(place).block.as_ref()
    }

    /// Whether a block is in the DAG, output or not.
    #[must_use]
    pub fn holds(&self, reference: &BlockRef) -> bool {
        self.dag.place(reference).is_some()
    }

    /// Whether the checkpoint says that a block was output, which the log has not given back yet.
    #[must_use]
    pub fn was_output(&self, reference: &BlockRef) -> bool {
        self.restored_output.contains(reference)
    }

    /// The coin of a round at or above the garbage-collection round, if it is known.
    #[must_use]
    pub fn coin(&self, round: Round) -> Option<Signature> {
        self.coins.known(round)
    }

    /// What a restart needs besides the log: the state after all effects so far.
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        let restored = self.restored_output.iter().copied();
        Checkpoint {
            height: self.height,
            slot_round: self.committer.next_round(),
            leader_round: self.leader_round,
            gc_round: self.gc_round(),
            output: self.dag.output().chain(restored).collect(),
        }
    }

    /// State and counters.
    #[must_use]
    pub fn status(&self) -> Status {
        Status {
            round: self.round(),
            highest_round: self.highest_round(),
            quorum_round: self.dag.quorum_round(),
            undecided_round: self.committer.next_round(),
            gc_round: self.gc_round(),
            committed_height: self.height,
            held_blocks: self.dag.held(),
            waiting_blocks: self.intake.waiting_count(),
            waiting_bytes: self.intake.waiting_bytes(),
            missing_blocks: self.fetcher.len(),
            unreferenced_twins: self.intake.twin_count(),
            refused: self.counters.refused,
            decided: self.committer.journal().decided(),
            coins: self.counters.coins,
            bad_coin_shares: self.counters.bad_coin_shares,
            equivocations: self.counters.equivocations,
            output_blocks: self.counters.output_blocks,
        }
    }

    /// Proposes and fetches what is due.
    fn act(&mut self, out: &mut Vec<Effect>) {
        if self.recovering {
            return;
        }
        self.propose(out);
        self.fetch_coin_shares(out);
        self.fetch_inventory(out);
        let (intake, suspects, now) = (&self.intake, &self.suspects, self.now);
        let dependents = |block: &BlockRef| intake.dependent_authors(block);
        let suspected = |author| suspects.contains(author, now);
        let requests = self.fetcher.requests(now, dependents, suspected);
        for (peer, blocks) in requests {
            out.push(Effect::Fetch { peer, blocks });
        }
    }

    fn emit_evidence(&mut self, evidence: Evidence, heads: Vec<SignedHead>, out: &mut Vec<Effect>) {
        match evidence {
            Evidence::Equivocation { .. } => self.counters.equivocations += 1,
            Evidence::BadCoinShare { .. } => self.counters.bad_coin_shares += 1,
            Evidence::BadFinalityShare { .. } => {}
        }
        out.push(Effect::Evidence(evidence, heads));
    }
}

/// Looking deeper and choosing leaders, for tests.
#[cfg(any(test, feature = "test-utils"))]
impl Consensus {
    /// What was decided about a slot and how, if that is not long ago.
    #[must_use]
    pub fn verdict(&self, round: Round, author: ValidatorIndex) -> Option<Verdict> {
        let (decision, direct) = self.committer.journal().decision(round, author)?;
        Some(match decision {
            Decision::Skip => Verdict::Skip { direct },
            Decision::Commit(place) => Verdict::Commit {
                direct,
                block: {
                    let slot = self.dag.slot(place.round, place.author);
                    slot.get(usize::from(place.twin))?.reference
                },
            },
        })
    }

    /// Whether a block waits for a parent.
    #[must_use]
    pub fn is_waiting(&self, block: &BlockRef) -> bool {
        self.intake.is_waiting(block)
    }

    /// Whether some block waits for `parent`.
    #[must_use]
    pub fn waits_for(&self, parent: &BlockRef) -> bool {
        self.intake.is_awaited(parent)
    }

    /// Names the leaders of `round` as a coin would.
    pub fn inject_leaders(
        &mut self,
        round: Round,
        leaders: &[ValidatorIndex],
        out: &mut Vec<Effect>,
    ) {
        self.committer.draw(&self.dag, round, leaders);
        self.commit_decided(out);
        self.act(out);
    }
}
