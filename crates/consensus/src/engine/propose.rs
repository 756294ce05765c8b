//! When to make a block, of which round, and on which parents.
//!
//! The round. Let o be the round of the last own block and u the round of the first undecided slot. The next own round
//! is max(o + 1, u), once blocks of a quorum of authors are held at the round before.
//!
//! - Never twice: it is above o, and above every round at which a peer ever showed an own block or the driver says
//!   that there may be one.
//! - Rounds o+1 to u-1 are left out only when u > o + 1, and then every slot of theirs that leads is decided, since all
//!   below u are (AG3). What decides about a slot at u stands above it, and none of that is withheld. The one
//!   exception is the first block after [`Consensus::lift_past`].
//! - It never waits for ever. If o + 1 >= u, the own block at o is there, and round o has, or will have, a quorum, as
//!   others are no further behind than that or are ahead; if u > o + 1, round u - 1 is decided, which takes a
//!   quorum of blocks two rounds above it at least, all of whose ancestors are held, and so a quorum at u - 1. A node
//!   whose checkpoint came from elsewhere may lack those blocks at first; they are parents of what its peers send.
//! - A validator back from a pause goes to u at once and then, round by round, as fast as it can sign, to the tip: while
//!   a quorum is already at the round of the next own block, nothing paces it.
//!
//! The interval. See [`Pacing`](crate::Pacing): it delays a block by a bounded time, and the tip of others cuts it
//! short. So whoever has something to order, or wants a newer commit, has all others go on with it at once.

use quorate_types::{BlockRef, Round, Timestamp};

use super::Consensus;
use crate::io::{Effect, Proposal};
use crate::options::Leading;
#[cfg(any(test, feature = "mutants"))]
use crate::options::Mutation;

/// The first rounds of a committee.
const BEGINNING: u64 = 4;
/// Longest wait, in microseconds, for members that seem to be as far away as others.
const NEAR_MICROS_MAX: u64 = 100_000;
/// After so many rounds in a row without somebody's block, the last ones are not waited for any longer than usual...
const IN_VAIN_MAX: u32 = 6;
/// ... but in one of so many rounds, to see whether all are back.
const TRIED_EVERY: u64 = 32;

impl Consensus {
    pub(super) fn propose(&mut self, out: &mut Vec<Effect>) {
        let Some((at, round)) = self.next_proposal() else {
            return;
        };
        if at > self.now {
            return;
        }
        self.proposer.outstanding = Some(round);
        self.proposer.skips = false;
        self.proposer.last_proposal = Some(self.now);
        if self.has_all(round.back(1)) {
            self.proposer.in_vain = 0;
        } else {
            self.proposer.in_vain = self.proposer.in_vain.saturating_add(1);
        }
        out.push(Effect::Propose(Proposal {
            round,
            parents: self.parents(round),
            shares_coin: self.options.leading == Leading::Drawn || self.wants_coin(round),
        }));
    }

    /// The next own round, if nothing but time is missing, and from when.
    pub(super) fn next_proposal(&self) -> Option<(Timestamp, Round)> {
        let undecided = self.committer.next_round();
        let mut round = self.round().next().max(undecided);
        if self.proposer.skips {
            round = round.max(self.proposer.past.next());
        }
        let bound = undecided.forward(self.options.undecided_rounds_max);
        let quorum = self.committee.quorum();
        let allowed = !self.proposer.held_back
            && self.proposer.outstanding.is_none()
            && round > self.proposer.past
            && round <= bound
            && self.dag.authors_at(round.back(1)) >= quorum;
        allowed.then(|| (self.paced(round), round))
    }

    fn paced(&self, round: Round) -> Timestamp {
        let pacing = self.options.pacing;
        if self.dag.authors_at(round) >= self.committee.quorum() {
            return Timestamp(0);
        }
        let others_are = self.dag.has_unordered_payload() || self.dag.highest_round() >= round;
        #[cfg(any(test, feature = "mutants"))]
        let others_are = others_are && self.options.mutation != Some(Mutation::OthersUnheeded);
        let busy = self.proposer.payload_waiting || others_are;
        // Where execution lags, fewer and larger blocks let it catch up: a round costs the same whatever is in it.
        let lag = self.proposer.lag_micros.min(pacing.idle_interval_micros);
        let distant = self.distances.interval(self.now);
        let interval = pacing.busy_interval_micros.max(lag).max(distant);
        let mut after_last = self.after_last(interval);
        if !busy {
            after_last = after_last.max(self.rests_until());
        }
        let before = round.back(1);
        let quorum_at = self.dag.quorum_at(before).filter(|_| !self.has_all(before));
        let after_quorum = quorum_at.map_or(Timestamp(0), |at| {
            let wait = pacing.quorum_wait_micros.max(self.longer_wait(round, at));
            at.plus_micros(wait)
        });
        after_last.max(after_quorum)
    }

    fn has_all(&self, round: Round) -> bool {
        self.dag.authors_at(round) == self.committee.size()
    }

    /// How long the last parents of a block are waited for. Where processors are scarce, their authors are late for want of a turn, not
    /// because they are far off: without them the round costs as much and brings less. Elsewhere they are waited for a little, since a
    /// round that all link is decided sooner. Who is down is soon not waited for any more, and nobody for longer than the round took to
    /// have a quorum.
    fn longer_wait(&self, round: Round, quorum_at: Timestamp) -> u64 {
        if self.proposer.in_vain > IN_VAIN_MAX && !round.0.is_multiple_of(TRIED_EVERY) {
            return 0;
        }
        let last = self.proposer.last_proposal.unwrap_or_default();
        let took = quorum_at.micros_since(last);
        // All members that are as far away come at about the same time; and those of a new committee begin at different ones.
        let begins = round <= self.committee.start().round.forward(BEGINNING);
        let near = if begins { took / 2 } else { took / 8 };
        let near = near.min(NEAR_MICROS_MAX);
        self.proposer.parents_micros.max(near).min(took)
    }

    fn after_last(&self, interval: u64) -> Timestamp {
        let last = self.proposer.last_proposal;
        last.map_or(Timestamp(0), |last| last.plus_micros(interval))
    }

    /// Until when nothing need be made if nothing is to be ordered. A newer commit is wanted when the last one is old, or when the
    /// clocks show the time that something waits for; until there is one, rounds go on without a pause.
    ///
    /// What commits tell of the clocks is the same for all members, so that they go on together.
    fn rests_until(&self) -> Timestamp {
        let pacing = self.options.pacing;
        let idle = self.after_last(pacing.idle_interval_micros);
        let Some((newest_ms, told)) = self.proposer.newest else {
            return idle;
        };
        let awaited = self.proposer.awaited_ms;
        let left = awaited.map(|awaited| awaited.saturating_sub(newest_ms).saturating_mul(1_000));
        // What waits for a time that was told already takes more than one height.
        let rest = pacing.rest_interval_micros;
        if rest == 0 || self.proposer.counts || left == Some(0) {
            return idle;
        }
        told.plus_micros(left.map_or(rest, |left| left.min(rest)))
    }

    /// The own previous block, unless it is forgotten; then, ascending by author, the blocks of the round before and,
    /// of authors without one, the newest that no own block has as an ancestor: late blocks are ordered all the same.
    fn parents(&self, round: Round) -> Vec<BlockRef> {
        let before = round.back(1);
        let (start, gc_round) = (self.committee.start().round, self.gc_round());
        let own = match self.proposer.last {
            Some(own) => (own.round >= gc_round).then_some(own),
            None => (gc_round <= start).then(|| self.committee.genesis_block(self.me)),
        };
        let others = self.committee.indices().filter(|author| *author != self.me);
        let others = others.filter_map(|author| {
            if before == start {
                return Some(self.committee.genesis_block(author));
            }
            self.dag.parent_candidate(author, round)
        });
        own.into_iter().chain(others).collect()
    }

    /// An own block is in the DAG.
    pub(super) fn note_own(&mut self, own: BlockRef) {
        if own.round > self.round() {
            self.proposer.last = Some(own);
        }
        self.proposer.past = self.proposer.past.max(own.round);
    }
}
