//! The decider of an atomic transaction: what the rules of [`decider`](crate::decider) say, done to accounts, books and channels.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_types::{AssetId, Epoch, Hash32, ShardId, SortedMap};

use super::Crossing;
use super::atomic::{Signed, can_pay, ledger};
use crate::accounts::Accounts;
use crate::decider::{Deciding, OnVote, Pending, on_vote, told};
use crate::event::{Alarm, Event};
use crate::message::{Answer, Body, Decision, Outcome, Vote};
#[cfg(any(test, feature = "mutants"))]
use crate::options::Mutation;
use crate::transaction::{AtomicId, CreditLeg, Participant, SignedAtomic};
use crate::verified::Verified;

/// What became of one of the decider's own legs: what happened, or a credit that is to be kept for its account.
type Done = Result<Event, CreditLeg>;

impl Crossing {
    /// Remembers a transaction and asks the voters.
    pub(super) fn learn(
        &mut self,
        accounts: &mut impl Accounts,
        signed: &Signed,
        events: &mut Vec<Event>,
    ) {
        let pending = Pending::new(Arc::clone(signed));
        let is_complete = pending.is_complete();
        self.decidings
            .insert(signed.id(), Deciding::Pending(pending));
        for voter in signed.transaction.voters() {
            let prepare = Body::Prepare(Box::new((***signed).clone()));
            self.say(voter.shard, prepare, Vec::new());
        }
        #[cfg(any(test, feature = "mutants"))]
        if let Some(operation) = &signed.transaction.operation
            && self.options.is(Mutation::ActBeforeVotes)
        {
            let _ = accounts.operate(signed.id(), operation, |_| ());
        }
        if is_complete {
            self.try_commit(accounts, signed, events);
        }
    }

    pub(super) fn take_vote(
        &mut self,
        accounts: &mut impl Accounts,
        source: ShardId,
        vote: &Vote,
        carried: Option<&Signed>,
        events: &mut Vec<Event>,
    ) {
        let alarm = Event::Alarm(Alarm::Vote {
            source,
            transaction: vote.transaction,
        });
        let shard = self.shard();
        let carried = carried.filter(|signed| signed.transaction.decider == shard);
        let is_expired = carried.is_some_and(|signed| self.epoch > signed.transaction.expiry);
        let state = self.decidings.get(&vote.transaction);
        match (on_vote(state, is_expired, carried.is_some()), carried) {
            (OnVote::Count, _) => {}
            (OnVote::Learn, Some(signed)) if !self.is_full() => {
                self.learn(accounts, signed, events);
            }
            (OnVote::Learn | OnVote::AnswerAbort, _) => {
                let expiry = carried.map(|signed| signed.transaction.expiry);
                self.answer_abort(source, vote.transaction, expiry.unwrap_or_default());
                return;
            }
            (OnVote::Alarm, _) => {
                events.push(alarm);
                return;
            }
            (OnVote::Ignore, _) => return,
        }
        self.count_vote(accounts, source, vote, alarm, events);
    }

    /// Tells a voter that what it voted on is not known: it was not committed and will not be.
    ///
    /// The voter remembers the expiry itself, or has forgotten because it has passed; so one that is not known here need not be.
    /// It cannot be committed, whatever is known later: a commit takes this voter's vote, which was given away just now.
    fn answer_abort(&mut self, source: ShardId, transaction: AtomicId, expiry: Epoch) {
        let decision = Decision {
            transaction,
            outcome: Outcome::Abort,
            expiry,
            votes: Hash32::ZERO,
            credits: Vec::new(),
        };
        self.say(source, Body::Decision(decision), Vec::new());
    }

    fn count_vote(
        &mut self,
        accounts: &mut impl Accounts,
        source: ShardId,
        vote: &Vote,
        alarm: Event,
        events: &mut Vec<Event>,
    ) {
        let Some(Deciding::Pending(pending)) = self.decidings.get_mut(&vote.transaction) else {
            return;
        };
        let signed = Arc::clone(&pending.signed);
        let mut voters = signed.transaction.voters();
        let Some(voter) = voters.find(|voter| voter.shard == source) else {
            events.push(alarm);
            return;
        };
        let Answer::Yes { lock_versions } = &vote.answer else {
            self.abort(&signed, events);
            return;
        };
        let fits = vote.legs == voter.legs_digest() && lock_versions.len() == voter.debits.len();
        if !fits {
            events.push(alarm);
            self.abort(&signed, events);
            return;
        }
        pending.votes.insert(source, lock_versions.clone());
        let is_complete = pending.is_complete();
        #[cfg(any(test, feature = "mutants"))]
        let is_complete = is_complete || self.options.is(Mutation::FirstYesCommits);
        if is_complete {
            self.try_commit(accounts, &signed, events);
        }
    }

    /// Every voter said YES: commits if the own accounts can pay at this place of the log.
    fn try_commit(
        &mut self,
        accounts: &mut impl Accounts,
        signed: &Signed,
        events: &mut Vec<Event>,
    ) {
        let votes = match self.decidings.get(&signed.id()) {
            Some(Deciding::Pending(pending)) => pending.votes_digest(),
            _ => return,
        };
        let paid = self.paid_by_voters(signed);
        let done = paid.and_then(|paid| Some((paid, self.act(accounts, signed)?)));
        let Some((paid, done)) = done else {
            self.abort(signed, events);
            return;
        };
        for ((asset, voter), amount) in paid {
            self.book.receive(asset, voter, amount);
        }
        for leg in done {
            match leg {
                Ok(event) => events.push(event),
                Err(CreditLeg {
                    account,
                    asset,
                    amount,
                }) => self.suspend(account, asset, amount, events),
            }
        }
        self.decide(signed, Outcome::Commit, votes, events);
    }

    /// The decider's own part: its legs, and its operation if it is a market. None if it cannot be, and then nothing has changed.
    fn act(&self, accounts: &mut impl Accounts, signed: &SignedAtomic) -> Option<Vec<Done>> {
        let transaction = &signed.transaction;
        let own = transaction.participant(self.shard());
        if own.is_some_and(|own| !can_pay(accounts, &own.debits)) {
            return None;
        }
        match &transaction.operation {
            None => Some(self.execute_own(accounts, own)),
            Some(operation) => {
                let legs = |accounts: &mut _| self.execute_own(accounts, own);
                accounts.operate(signed.id(), operation, legs)
            }
        }
    }

    /// Decides ABORT, which touches no account here.
    pub(super) fn abort(&mut self, signed: &Verified<SignedAtomic>, events: &mut Vec<Event>) {
        self.decide(signed, Outcome::Abort, Hash32::ZERO, events);
    }

    /// What all voters pay, if there can be so much.
    fn paid_by_voters(&self, signed: &SignedAtomic) -> Option<SortedMap<(AssetId, ShardId), u128>> {
        let mut paid: SortedMap<(AssetId, ShardId), u128> = SortedMap::new();
        let mut sums: BTreeMap<AssetId, u128> = BTreeMap::new();
        for voter in signed.transaction.voters() {
            for leg in &voter.debits {
                let paid = paid.entry((leg.asset, voter.shard)).or_default();
                // A transaction's amounts of an asset have a sum.
                *paid = paid.saturating_add(leg.amount);
                let sum = sums.entry(leg.asset).or_default();
                *sum = sum.saturating_add(leg.amount);
            }
        }
        let mut sums = sums.iter();
        let is_possible = sums.all(|(asset, sum)| self.is_possible(*asset, *sum));
        is_possible.then_some(paid)
    }

    /// Writes the decision and tells everybody whom it concerns.
    fn decide(
        &mut self,
        signed: &Verified<SignedAtomic>,
        outcome: Outcome,
        votes: Hash32,
        events: &mut Vec<Event>,
    ) {
        let (transaction, id) = (&signed.transaction, signed.id());
        let expiry = transaction.expiry;
        self.decidings
            .insert(id, Deciding::Done { outcome, expiry });
        events.push(Event::Decided {
            transaction: id,
            outcome,
        });
        let is_commit = outcome == Outcome::Commit;
        events.push(Event::Applied {
            transaction: id,
            outcome,
        });
        for participant in told(signed, outcome) {
            let credits = if is_commit {
                participant.credits.clone()
            } else {
                Vec::new()
            };
            for leg in &credits {
                self.book.send(leg.asset, participant.shard, leg.amount);
            }
            let decision = Decision {
                transaction: id,
                outcome,
                expiry,
                votes,
                credits,
            };
            self.say(participant.shard, Body::Decision(decision), Vec::new());
        }
    }

    /// The decider's own legs: at the decision, without a hold (the last agent).
    fn execute_own(&self, accounts: &mut impl Accounts, own: Option<&Participant>) -> Vec<Done> {
        let mut done = Vec::new();
        for leg in own.into_iter().flat_map(|own| &own.debits) {
            let account = leg.account();
            if accounts.debit(&account, leg.asset, leg.amount).is_err() {
                done.push(Ok(ledger(account, leg.asset)));
            }
        }
        for leg in own.into_iter().flat_map(|own| &own.credits) {
            let (account, asset, amount) = (leg.account, leg.asset, leg.amount);
            let credited = self.credit(accounts, &account, asset, amount);
            done.push(credited.map_err(|_| *leg).map(|()| Event::Credited {
                source: self.shard(),
                account,
                asset,
                amount,
                reference: Hash32::ZERO,
            }));
        }
        done
    }

    /// Aborts what is pending and meets a condition, in the order of ids.
    pub(super) fn abort_pending(
        &mut self,
        condition: impl Fn(&Pending) -> bool,
        events: &mut Vec<Event>,
    ) {
        let pending = self.decidings.values().filter_map(|state| match state {
            Deciding::Pending(pending) if condition(pending) => Some(Arc::clone(&pending.signed)),
            _ => None,
        });
        for signed in pending.collect::<Vec<_>>() {
            self.abort(&signed, events);
        }
    }
}
