//! Rounds of public randomness: which are due, whose shares make them, and who is asked for what was missed.
//!
//! A round is due once an executed height has its time. No clock is asked, and nothing is agreed on besides: whoever executes a height
//! signs the rounds that it makes due, and any q shares make the one signature that there is. Signing binds to nothing, so nothing has
//! to be durable before, and whoever starts again makes the same shares again.
//!
//! Invariant: all rounds up to `known` have signatures here. They come out in order, without gaps; so whoever has a round has all
//! before it, and whatever some members lack and nobody else has is made again.

use quorate_consensus::Patience;
use quorate_types::{
    PagedMap, RandomRound, RandomShare, Rounds, Signature, SortedMap, Timestamp, ValidatorIndex,
};

use crate::job::Job;
use crate::step::{Effect, Input};
use crate::verdict::CoinVerdict;

/// Most rounds that are signed at one height: after a pause of the chain many are due at once.
const ROUNDS_PER_HEIGHT: u64 = 32;
/// How far above the last round with a signature shares are made and kept: what some heights make while the first ones are combined.
const WINDOW: u64 = 8 * ROUNDS_PER_HEIGHT;
/// How long a round that is due may have no signature before others are asked for it, in microseconds.
const ASK_AFTER: u64 = 2_000_000;

#[derive(Debug, Default)]
struct Slot {
    /// The first share of each member; none where it does not verify.
    shares: SortedMap<ValidatorIndex, Option<Signature>>,
    signature: Option<Signature>,
}

/// Makes the signatures of rounds that are due.
#[derive(Debug)]
pub(crate) struct Randomness {
    rounds: Rounds,
    me: ValidatorIndex,
    members: u16,
    quorum: usize,
    /// Whose shares to combine.
    trust: Patience<RandomRound>,
    /// The highest round that is due.
    due: RandomRound,
    /// Own shares are made up to this one.
    signed: RandomRound,
    known: RandomRound,
    slots: PagedMap<RandomRound, Slot>,
    /// Whether a batch is under way.
    busy: bool,
    /// When somebody is asked for what is missing here, if anything is.
    ask_at: Option<Timestamp>,
    /// Who was asked last.
    asked: ValidatorIndex,
}

impl Randomness {
    /// Goes on above `known`, the last round whose signature is here.
    pub(crate) fn new(
        rounds: Rounds,
        known: RandomRound,
        me: ValidatorIndex,
        members: u16,
        quorum: u16,
    ) -> Self {
        Self {
            rounds,
            me,
            members,
            quorum: quorum.into(),
            trust: Patience::new(members.into(), quorum.into()),
            due: RandomRound(0),
            signed: known,
            known,
            slots: PagedMap::new(),
            busy: false,
            ask_at: None,
            asked: me,
        }
    }

    /// A height with this time was executed.
    pub(crate) fn reach(&mut self, timestamp_ms: u64) {
        self.due = self.due.max(self.rounds.due_at(timestamp_ms));
    }

    /// The chain's time that the next round waits for, in milliseconds: one that has passed if more are due than are signed.
    pub(crate) const fn next_ms(&self) -> u64 {
        self.rounds.time_of(self.signed.next())
    }

    /// Signs what is due, some of it if it is much: call it once for each height.
    pub(crate) fn sign(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        let last = (self.signed.0.saturating_add(ROUNDS_PER_HEIGHT))
            .min(self.known.0.saturating_add(WINDOW))
            .min(self.due.0);
        let rounds: Vec<RandomRound> = (self.signed.next().0..=last).map(RandomRound).collect();
        if let Some(last) = rounds.last() {
            self.signed = *last;
            out.push(Effect::Compute(Job::SignRandom { rounds }));
        }
        if self.known < self.due && self.ask_at.is_none() {
            self.ask_at = Some(now.plus_micros(ASK_AFTER));
        }
    }

    /// Takes what is about randomness; nothing else.
    pub(crate) fn take(&mut self, now: Timestamp, input: Input, out: &mut Vec<Effect>) {
        match input {
            Input::RandomShare { from, share } => self.add(from, share),
            Input::RandomSigned(shares) => {
                for share in &shares {
                    self.add(self.me, *share);
                }
                out.push(Effect::SendRandomShares(shares));
            }
            Input::Random(verdicts) => self.verdicts(now, verdicts, out),
            Input::RandomFetched(known) => self.fetched(now, known, out),
            _ => return,
        }
        self.next_batch(out);
    }

    /// The first share of each member and round counts.
    fn add(&mut self, from: ValidatorIndex, share: RandomShare) {
        let above = share.round.0.checked_sub(self.known.0);
        if above.is_some_and(|above| (1..=WINDOW).contains(&above)) {
            let slot = self.slots.entry(share.round).or_default();
            slot.shares.entry(from).or_insert(Some(share.signature));
        }
    }

    fn verdicts(
        &mut self,
        now: Timestamp,
        verdicts: Vec<(RandomRound, CoinVerdict)>,
        out: &mut Vec<Effect>,
    ) {
        self.busy = false;
        for (round, verdict) in verdicts {
            // Others' signatures may have come meanwhile.
            let Some(slot) = self.slots.get_mut(&round) else {
                continue;
            };
            slot.signature = verdict.signature;
            for member in verdict.bad {
                slot.shares.insert(member, None);
                self.trust.convict(member);
            }
        }
        let before = self.known;
        while let Some((&round, slot)) = self.slots.first_key_value()
            && let Some(signature) = slot.signature
            && round == self.known.next()
        {
            self.known = round;
            self.slots.pop_first();
            out.push(Effect::Random {
                round: self.known,
                signature,
            });
        }
        if self.known > before {
            self.wait_again(now);
        }
    }

    /// All rounds up to `known` have signatures here, from a peer that was asked.
    fn fetched(&mut self, now: Timestamp, known: RandomRound, out: &mut Vec<Effect>) {
        // Whoever was asked has nothing more; the next one has its turn later.
        if known <= self.known {
            return;
        }
        self.known = known;
        self.signed = self.signed.max(known);
        self.slots = self.slots.split_off(&known.next());
        self.wait_again(now);
        if self.known < self.due {
            self.ask(now, out);
        }
    }

    fn wait_again(&mut self, now: Timestamp) {
        let waits = self.known < self.due;
        self.ask_at = waits.then(|| now.plus_micros(ASK_AFTER));
    }

    /// Time passed.
    pub(crate) fn tick(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        if self.ask_at.is_some_and(|at| at <= now) {
            self.ask(now, out);
        }
    }

    /// When to call [`Self::tick`] at the latest.
    pub(crate) const fn deadline(&self) -> Option<Timestamp> {
        self.ask_at
    }

    /// Asks the next member in turn.
    fn ask(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        let next = |member: ValidatorIndex| ValidatorIndex((member.0 + 1) % self.members);
        let mut peer = next(self.asked);
        if peer == self.me {
            peer = next(peer);
        }
        self.asked = peer;
        self.ask_at = Some(now.plus_micros(ASK_AFTER));
        let above = self.known;
        out.push(Effect::FetchRandom { peer, above });
    }

    /// Combines what has enough shares, unless a batch is under way.
    fn next_batch(&mut self, out: &mut Vec<Effect>) {
        if self.busy {
            return;
        }
        let mut rounds = Vec::new();
        for (round, slot) in &self.slots {
            if slot.signature.is_some() {
                continue;
            }
            let shares = slot.shares.iter();
            let shares = shares.filter_map(|(member, share)| Some((*member, (*share)?)));
            let shares = self.trust.select(shares);
            if shares.len() >= self.quorum {
                rounds.push((*round, shares));
            }
        }
        if !rounds.is_empty() {
            self.busy = true;
            out.push(Effect::Compute(Job::Random { rounds }));
        }
    }
}

#[cfg(test)]
mod tests;
