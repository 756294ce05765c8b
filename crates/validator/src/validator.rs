//! The state machine of one validator.

use bytes::Bytes;
use quorate_consensus::{Checkpoint, Consensus, Options, Source, Status, VerifiedBlock};
use quorate_crypto::agreement_counts;
use quorate_types::{
    BlockRef, Committee, CommitteeHash, Evidence, FinalityShare, Header, HeaderHash, Height,
    PagedMap, PagedSet, RandomRound, Round, Rounds, Timestamp, ValidatorIndex,
};

use crate::finality::{Finality, FinalityStatus};
use crate::guard::{Guard, Unlifted};
use crate::job::Job;
use crate::lag::{self, Lag};
use crate::own_blocks::OwnBlocks;
use crate::post::Post;
use crate::randomness::Randomness;
use crate::record::Record;
use crate::review::Review;
use crate::step::{Effect, Input, persist};
use crate::verdict::{Deceit, Signed};

/// How many heights lie between two checkpoints: what a restart replays at most, against a few kilobytes written for
/// each checkpoint.
pub const CHECKPOINT_HEIGHTS: u64 = 128;

/// How many times as long as votes take an own block waits for its last parents.
const PARENTS_PATIENCE: u64 = 4;
/// Longest such wait, in microseconds.
const PARENTS_MICROS_MAX: u64 = 30_000;

/// Where to go on after a restart.
#[derive(Clone, Debug, Default)]
pub struct Resume {
    /// The last checkpoint, if one was reached.
    pub checkpoint: Option<Checkpoint>,
    /// All heights up to this one have stored certificates. At most the checkpoint's height.
    pub certified: Height,
    /// Headers above `certified` up to the checkpoint's height: executed, not known to be certified.
    pub uncertified: Vec<Header>,
    /// The operator says that the store is not the newest this validator had: its disk was lost, or a backup was restored.
    pub lost: bool,
}

/// One validator.
pub struct Validator {
    me: ValidatorIndex,
    members: usize,
    consensus: Consensus,
    finality: Finality,
    /// On a chain that has rounds of randomness.
    randomness: Option<Randomness>,
    guard: Guard,
    /// The operator's word; the log may tell of an earlier loss that is mended.
    told_lost: bool,
    /// The highest round of an own block in the log that was read.
    logged: Round,
    /// Headers signed before a restart, for heights not executed again yet.
    votes: PagedMap<Height, HeaderHash>,
    own_blocks: OwnBlocks,
    post: Post,
    /// When the last own block was made.
    last_built: Timestamp,
    /// Whether proposals are held back.
    held: bool,
    /// Headers whose shares are signed again once recovery is over.
    unsigned: Vec<(Height, HeaderHash)>,
    checkpointed: Height,
    /// The newest commit, and the time that it tells.
    committed: Option<(Height, u64)>,
    lag: Lag,
    review: Review,
    recovering: bool,
    /// Once it has computed something else than what is signed, it does nothing more.
    diverged: bool,
    scratch: Vec<quorate_consensus::Effect>,
}

impl Validator {
    /// A validator that must be fed its log with [`Validator::recover`] and then started, with an empty log too.
    #[must_use]
    pub fn new(
        committee: &Committee,
        me: ValidatorIndex,
        options: Options,
        resume: Resume,
    ) -> Self {
        let checkpointed = resume
            .checkpoint
            .as_ref()
            .map_or(Height(0), |checkpoint| checkpoint.height);
        let (members, quorum) = (committee.size().into(), committee.quorum().into());
        let mut finality = Finality::new(members, quorum, resume.certified);
        let mut unsigned = Vec::new();
        let mut none = Vec::new();
        for header in resume.uncertified {
            let hash = header.hash();
            unsigned.push((header.height, hash));
            finality.executed(header, hash, &mut none);
        }
        debug_assert!(none.is_empty(), "nothing certifies before there are shares");
        let mut guard = Guard::new(committee.quorum(), resume.lost);
        if let Some(checkpoint) = &resume.checkpoint {
            // Nothing is proposed below the first undecided slot, so what the log does not give back of it cannot be repeated.
            guard.know_own(checkpoint.slot_round.back(1));
        }
        let mut consensus = Consensus::new(committee.clone(), me, options, resume.checkpoint);
        consensus.hold_proposals(true);
        Self {
            me,
            members,
            consensus,
            finality,
            randomness: None,
            guard,
            told_lost: resume.lost,
            logged: Round(0),
            votes: PagedMap::new(),
            own_blocks: OwnBlocks::above(committee.start().round),
            post: Post::default(),
            last_built: Timestamp(0),
            held: true,
            unsigned,
            checkpointed,
            committed: None,
            lag: Lag::default(),
            review: Review::new(agreement_counts(members, quorum), me),
            recovering: true,
            diverged: false,
            scratch: Vec::new(),
        }
    }

    /// With rounds of randomness, as the genesis says; `known` is the last one whose signature is stored, and all before it are.
    #[must_use]
    pub fn with_randomness(
        mut self,
        committee: &Committee,
        rounds: Rounds,
        known: RandomRound,
    ) -> Self {
        let (members, quorum) = (committee.size(), committee.quorum());
        self.randomness = Some(Randomness::new(rounds, known, self.me, members, quorum));
        self
    }

    /// Feeds one record of the log, in order. Commits beyond the checkpoint come out to be executed again.
    pub fn recover(&mut self, now: Timestamp, record: Record, out: &mut Vec<Effect>) {
        match record {
            Record::Block(block) => {
                if block.author() == self.me {
                    self.guard.know_own(block.round());
                    self.logged = self.logged.max(block.round());
                    match self.consensus.was_output(&block.reference()) {
                        true => self.own_blocks.recovered_output(&block),
                        false => self.own_blocks.recovered(&block),
                    }
                }
                let source = Source::Recovered;
                self.agree(now, quorate_consensus::Input::Block { source, block }, out);
            }
            Record::Coin { round, signature } => {
                self.review.recover(round, signature);
                let bad = Vec::new();
                self.agree(
                    now,
                    quorate_consensus::Input::Coin {
                        round,
                        signature,
                        bad,
                    },
                    out,
                );
            }
            Record::Vote {
                height,
                header_hash,
            } => {
                self.votes.insert(height, header_hash);
            }
            Record::Certified(_) => {}
            Record::Lost => self.guard.recover_lost(),
            Record::Doubtful { round } => self.own_blocks.doubt(round),
            Record::ProposedPast { round } => {
                if self.guard.is_lost() {
                    self.own_blocks.doubt(round);
                }
                self.guard.recover_bound();
                // Whatever was forgotten up to there is not repeated, so a peer that shows it tells nothing new.
                self.guard.know_own(round);
                self.consensus.propose_past(round);
            }
        }
    }

    /// After the last record: the operator says that the chain stands, since too many members are lost, or `gone`. `round` must be the
    /// bound of a loss which this validator still waits for, or [`Validator::unanswered_in`]: so a word that is repeated later does
    /// nothing. The bound is then found anew, by the blocks that all others show but so many.
    ///
    /// # Errors
    /// [`Unlifted`].
    pub fn lift_bound(&mut self, round: Round, gone: usize) -> Result<(), Unlifted> {
        if self.told_lost {
            return Err(Unlifted::JustLost);
        }
        let (unanswered, past) = (self.unanswered_in(), self.consensus.proposed_past());
        let waits = past == self.own_blocks.doubtful() && past > self.logged;
        let bound = unanswered.or(waits.then_some(past));
        let bound = bound.filter(|_| self.recovering).ok_or(Unlifted::NoBound)?;
        let most = self.guard.can_miss(self.members);
        if round != bound {
            return Err(Unlifted::Other(bound));
        }
        if gone == 0 && unanswered.is_some() {
            return Err(Unlifted::NoneGone);
        }
        if gone > most {
            return Err(Unlifted::TooManyGone(most));
        }
        self.consensus.lift_past(self.logged);
        self.guard.lift_bound(self.logged, self.members - 1 - gone);
        Ok(())
    }

    /// While it is lost and too few others have answered for a bound: the highest round of which it has blocks of a quorum.
    #[must_use]
    pub fn unanswered_in(&self) -> Option<Round> {
        let round = || self.consensus.status().quorum_round;
        self.guard.lacks_bound().then(round)
    }

    /// Ends recovery: from now on blocks are proposed, fetched and signed for.
    pub fn start(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        self.recovering = false;
        if self.told_lost {
            self.guard.recover_lost();
            out.push(persist(Record::Lost));
        }
        self.consensus.start(now, &mut self.scratch);
        self.translate(now, out);
        for (height, header_hash) in std::mem::take(&mut self.unsigned) {
            self.vote(now, height, header_hash, out);
        }
        if let Some(randomness) = &mut self.randomness {
            randomness.sign(now, out);
        }
    }

    /// Takes one input and appends what must be done. Nothing more after [`Effect::Diverged`] and [`Effect::Deceived`].
    pub fn step(&mut self, now: Timestamp, input: Input, out: &mut Vec<Effect>) {
        if self.diverged {
            return;
        }
        let before = out.len();
        self.finality.tick(now, out);
        if let Some(randomness) = self.randomness.as_mut().filter(|_| !self.recovering) {
            randomness.tick(now, out);
        }
        self.take(now, input, out);
        for share in self.post.take_due(now) {
            let then = vec![Effect::SendShare(share)];
            out.push(vote(&share, then));
        }
        self.open_guard(out);
        if self.held && !self.must_hold(now) {
            self.agree(now, quorate_consensus::Input::Tick, out);
        }
        if !self.recovering {
            out.extend(self.review.next().map(Effect::Compute));
        }
        let diverged =
            |effect: &Effect| matches!(effect, Effect::Diverged { .. } | Effect::Deceived { .. });
        if let Some(at) = out[before..].iter().position(diverged) {
            self.diverged = true;
            out.truncate(before + at + 1);
        }
    }

    fn take(&mut self, now: Timestamp, input: Input, out: &mut Vec<Effect>) {
        match input {
            Input::Block { from, block } => {
                if block.author() == self.me && self.guard.shown_own(block.round()) {
                    out.push(persist(Record::Lost));
                    out.push(Effect::Amnesia {
                        round: block.round(),
                    });
                }
                let source = Source::Peer(from);
                self.agree(now, quorate_consensus::Input::Block { source, block }, out);
            }
            Input::Built(block) => {
                if self.guard.is_open() {
                    self.guard.know_own(block.round());
                } else {
                    // Begun before it was known what was forgotten; the engine gives its payload back.
                    self.consensus.propose_past(block.round());
                }
                self.own_blocks.built(&block);
                self.last_built = now;
                let source = Source::Own;
                self.agree(now, quorate_consensus::Input::Block { source, block }, out);
            }
            Input::Coin { round, verdict } => {
                self.review.take(verdict.signature.iter().len());
                let bad = verdict.bad;
                let input = match verdict.signature {
                    Some(signature) => quorate_consensus::Input::Coin {
                        round,
                        signature,
                        bad,
                    },
                    None => quorate_consensus::Input::CoinShort { round, bad },
                };
                self.agree(now, input, out);
            }
            Input::PayloadWaiting(waiting) => {
                self.agree(now, quorate_consensus::Input::PayloadWaiting(waiting), out);
            }
            Input::Counting(counting) => self.consensus.count_heights(counting),
            Input::Tick => self.agree(now, quorate_consensus::Input::Tick, out),
            Input::Greeting { from, greeting } if from != self.me => {
                self.guard.greet(from, greeting);
            }
            Input::Greeting { .. } => {}
            Input::Share { from, share } => self.finality.share(from, share, out),
            Input::Certificate { from, certificate } => {
                self.finality.certificate(from, &certificate, out)
            }
            Input::Finality(verdicts) => {
                self.review.take(verdicts.len());
                self.finality.verdicts(verdicts, out);
            }
            Input::Inventory { from, blocks } => {
                let input = quorate_consensus::Input::Inventory { from, blocks };
                self.agree(now, input, out);
            }
            Input::CoinShares { from, shares } => {
                let input = quorate_consensus::Input::CoinShares { from, shares };
                self.agree(now, input, out);
            }
            Input::Reviewed(deceits) => {
                self.review.end();
                for deceit in deceits {
                    accuse(deceit, out);
                }
            }
            Input::Executed(header) => {
                if let Some(micros) = self.lag.end(now, header.height) {
                    self.consensus.pace_by(micros);
                }
                let (height, time) = (header.height, header.timestamp_ms);
                self.executed(now, header, out);
                if let Some(randomness) = &mut self.randomness {
                    randomness.reach(time);
                    if !self.recovering {
                        randomness.sign(now, out);
                    }
                }
                self.consensus.await_time(self.awaited_ms(height, time));
            }
            Input::ShareSigned(share) => {
                self.post.add(now, share);
                let wait = self.post.vote_micros().saturating_mul(PARENTS_PATIENCE);
                self.consensus
                    .wait_for_parents(wait.min(PARENTS_MICROS_MAX));
            }
            Input::ShareSent(share) => self.finality.own_share(self.me, share, out),
            Input::RandomShare { .. }
            | Input::RandomSigned(_)
            | Input::Random(_)
            | Input::RandomFetched(_) => {
                if let Some(randomness) = &mut self.randomness {
                    randomness.take(now, input, out);
                }
            }
        }
    }

    /// The chain's time that something waits for, after a height with the time `time_ms`: that of the next round of randomness, or, if
    /// the chain's time follows the clocks in steps, the one that they show.
    fn awaited_ms(&self, height: Height, time_ms: u64) -> Option<u64> {
        let round = self.randomness.as_ref().map(Randomness::next_ms);
        let behind = self
            .committed
            .filter(|(of, told)| *of == height && *told > time_ms);
        behind.map(|(_, told)| told).into_iter().chain(round).min()
    }

    /// Lets proposals go once it is known that they repeat none. The bound of a validator that had forgotten is durable
    /// before any own block above it, for the log is in order.
    fn open_guard(&mut self, out: &mut Vec<Effect>) {
        if self.recovering || self.guard.is_open() {
            return;
        }
        let Some(round) = self.guard.open(self.consensus.status().quorum_round) else {
            return;
        };
        if self.guard.is_lost() {
            out.push(persist(Record::ProposedPast { round }));
            self.consensus.propose_past(round);
            self.own_blocks.doubt(round);
        }
        self.own_blocks.reclaim_logged(out);
    }

    /// Whether nothing may be proposed now.
    fn must_hold(&self, now: Timestamp) -> bool {
        !self.guard.is_open() || self.pause().is_some_and(|until| now < until)
    }

    /// Until when the next own block waits for finality, if it does. It does not where others go on without it.
    fn pause(&self) -> Option<Timestamp> {
        let committed = self.consensus.committed_height().0;
        let micros = lag::pause(committed.saturating_sub(self.finality.status().certified.0));
        let in_front = || self.consensus.status().quorum_round <= self.consensus.round();
        (micros > 0 && in_front()).then(|| self.last_built.plus_micros(micros))
    }

    /// Whether it may propose: see [`Input::Greeting`].
    #[must_use]
    pub const fn may_propose(&self) -> bool {
        self.guard.is_open()
    }

    /// How many others must be there: as many as make a quorum with it, or a whole one while it does not know what it has forgotten.
    #[must_use]
    pub const fn others_needed(&self) -> usize {
        self.guard.others_needed()
    }

    /// Whether it takes part again after it had forgotten something: an own block is in the DAG at or past the bound that it
    /// was given. Until then the committee does without it, as without one that is down.
    #[must_use]
    pub fn has_rejoined(&self) -> bool {
        self.guard.is_open() && self.consensus.round() >= self.consensus.proposed_past()
    }

    /// How many own blocks wait to be output.
    #[must_use]
    pub fn own_waiting(&self) -> usize {
        self.own_blocks.len()
    }

    /// Leaves out of transactions that waited before a restart those that it will give back from the log, as it may have before.
    pub fn leave_out_owed(&self, waiting: &mut Vec<Bytes>) {
        // Whoever is lost gives nothing back.
        if self.told_lost || self.guard.is_lost() {
            return;
        }
        for effect in self.own_blocks.owed() {
            if let Effect::Reclaim { transactions, .. } = effect {
                let owed: PagedSet<Bytes> = transactions.into_iter().collect();
                waiting.retain(|transaction| !owed.contains(transaction));
            }
        }
    }

    /// Gives back the transactions of own blocks that were not output: nothing more will be, for the committee's term is over, or
    /// this validator goes on from a point above them.
    pub fn give_back(&mut self, out: &mut Vec<Effect>) {
        self.own_blocks.reclaim_all(out);
    }

    /// When [`Input::Tick`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Timestamp> {
        let pause = self.pause().filter(|_| self.held && self.guard.is_open());
        let deadlines = [
            self.consensus.deadline(),
            self.finality.deadline(),
            self.randomness.as_ref().and_then(Randomness::deadline),
            self.post.deadline(),
            pause.filter(|_| !self.recovering),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Where agreement stands.
    #[must_use]
    pub fn status(&self) -> Status {
        self.consensus.status()
    }

    /// Where finality stands.
    #[must_use]
    pub const fn finality(&self) -> FinalityStatus {
        self.finality.status()
    }

    /// A block that no commit has output, to answer a peer's fetch. All others are in the log alone.
    #[must_use]
    pub fn block(&self, reference: &BlockRef) -> Option<&VerifiedBlock> {
        self.consensus.block(reference)
    }

    /// The engine of agreement, to look at.
    #[must_use]
    pub const fn consensus(&self) -> &Consensus {
        &self.consensus
    }

    fn agree(&mut self, now: Timestamp, input: quorate_consensus::Input, out: &mut Vec<Effect>) {
        self.held = self.must_hold(now);
        self.consensus.hold_proposals(self.held);
        self.consensus.step(now, input, &mut self.scratch);
        self.translate(now, out);
    }

    /// Turns effects of agreement into the validator's.
    fn translate(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        let mut committed = None;
        for effect in std::mem::take(&mut self.scratch) {
            match effect {
                quorate_consensus::Effect::Store(block) => {
                    let mut then = Vec::new();
                    if block.author() == self.me {
                        // The log is in order: once it has the block, it has these votes.
                        for share in self.post.built(now) {
                            out.push(vote(&share, Vec::new()));
                            then.push(Effect::SendShare(share));
                        }
                        then.push(Effect::SendBlock(block.clone()));
                    }
                    let record = Record::Block(block);
                    out.push(Effect::Persist { record, then });
                }
                quorate_consensus::Effect::Propose(proposal) => {
                    let carries = self.own_blocks.may_carry(proposal.round);
                    out.push(Effect::Compute(Job::Propose { proposal, carries }));
                }
                quorate_consensus::Effect::Fetch { peer, blocks } => {
                    out.push(Effect::Fetch { peer, blocks })
                }
                quorate_consensus::Effect::CombineCoin { round, shares } => {
                    let verifies = shares.len() < self.members;
                    out.push(Effect::Compute(Job::Coin { round, shares }));
                    if verifies {
                        self.finality.join(out);
                    }
                }
                quorate_consensus::Effect::FetchInventory { peer, part } => {
                    out.push(Effect::FetchInventory { peer, part });
                }
                quorate_consensus::Effect::FetchCoinShares { peer: me, rounds }
                    if me == self.me =>
                {
                    out.push(Effect::Compute(Job::SignCoins { me, rounds }));
                }
                quorate_consensus::Effect::FetchCoinShares { peer, rounds } => {
                    out.push(Effect::FetchCoinShares { peer, rounds });
                }
                quorate_consensus::Effect::CoinKnown { round, signature } => {
                    out.push(Effect::Persist {
                        record: Record::Coin { round, signature },
                        then: Vec::new(),
                    })
                }
                quorate_consensus::Effect::Commit(commit) => {
                    committed = Some(commit.height);
                    self.committed = Some((commit.height, commit.timestamp_ms));
                    self.lag.begin(now, commit.height);
                    self.own_blocks.output(&commit, self.me);
                    out.push(Effect::Execute(commit));
                }
                quorate_consensus::Effect::Dropped { own } => {
                    self.own_blocks.dropped(own.round, out);
                }
                quorate_consensus::Effect::Evidence(evidence, heads) => {
                    out.push(Effect::Evidence(evidence, heads))
                }
            }
        }
        if let Some(height) = committed
            && !self.recovering
            && height.0 - self.checkpointed.0 >= CHECKPOINT_HEIGHTS
        {
            self.checkpointed = height;
            let checkpoint = self.consensus.checkpoint();
            self.bind_again(&checkpoint, out);
            out.push(Effect::Checkpoint(checkpoint));
        }
        if self.guard.is_open() {
            self.own_blocks.reclaim_logged(out);
        }
        // The log also has some from below the checkpoint, which no commit names again.
        self.own_blocks.forget_below(self.consensus.gc_round());
    }

    /// A restart reads the log from the checkpoint's blocks on, and what lies before may be cut off. Votes above the
    /// checkpoint, and own blocks that it does not rule out, come after those blocks. What else binds is said again.
    fn bind_again(&self, checkpoint: &Checkpoint, out: &mut Vec<Effect>) {
        let round = self.own_blocks.doubtful();
        if round >= checkpoint.gc_round && round > Round(0) {
            out.push(persist(Record::Doubtful { round }));
        }
        let round = self.consensus.proposed_past();
        if self.guard.is_lost() && !self.guard.is_open() {
            // No bound: it would end the loss if the log were cut behind it. The one that ends it covers all that was sent.
            out.push(persist(Record::Lost));
        } else if round >= checkpoint.slot_round {
            // Nothing is proposed below the first undecided slot anyway.
            out.push(persist(Record::ProposedPast { round }));
        }
    }

    /// A height was executed: vote for its header.
    fn executed(&mut self, now: Timestamp, header: Header, out: &mut Vec<Effect>) {
        let height = header.height;
        let own = header.hash();
        let other = self.votes.remove(&height).filter(|signed| *signed != own);
        // A program that did not know what ends a term signed a header that does not. That word is void, and the only one of this
        // validator on this height: it goes on with what others certify.
        let is_void = other.is_some() && header.next_committee != CommitteeHash::ZERO;
        if let Some(signed) = other.filter(|_| !is_void) {
            let certified = signed;
            out.push(Effect::Diverged {
                height,
                own,
                certified,
            });
            return;
        }
        let certified = self.finality.status().certified;
        self.finality.executed(header, own, out);
        if height <= certified || is_void {
            return;
        }
        if self.recovering {
            self.unsigned.push((height, own));
        } else {
            self.vote(now, height, own, out);
        }
    }

    /// Signs a header. The share leaves once the vote is durable; signing again what was signed before a restart gives the same one.
    fn vote(
        &mut self,
        now: Timestamp,
        height: Height,
        header_hash: HeaderHash,
        out: &mut Vec<Effect>,
    ) {
        self.post.begin(now, height);
        out.push(Effect::Compute(Job::SignShare {
            height,
            header_hash,
        }));
    }
}

/// Binds the validator to what it signed.
const fn vote(share: &FinalityShare, then: Vec<Effect>) -> Effect {
    let record = Record::Vote {
        height: share.height,
        header_hash: share.header_hash,
    };
    Effect::Persist { record, then }
}

/// Evidence against all whose shares made a false signature, and the end.
fn accuse(deceit: Deceit, out: &mut Vec<Effect>) {
    let of = deceit.of;
    let evidence = deceit.liars.into_iter().map(|author| match of {
        Signed::Coin(round) => Evidence::BadCoinShare { author, round },
        Signed::Header { height, .. } => Evidence::BadFinalityShare { author, height },
    });
    out.extend(evidence.map(|evidence| Effect::Evidence(evidence, Vec::new())));
    out.push(Effect::Deceived { of });
}
