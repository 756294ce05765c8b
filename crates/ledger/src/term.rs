//! The end of a committee's term: see [`NextCommittee`].

use quorate_crypto::ThresholdPublic;
use quorate_types::{
    Commit, Committee, CommitteeHash, Consent, Consenting, Decode, Duty, Epoch, Header,
    NextCommittee, Outcome, Receipt, RejectCode, RulesNumber, Sitting, StateKey, Stop, TermStart,
    ThresholdKey, ValidatorIndex,
};

use crate::duties::{self, Duties, Successor, epochs, work};
use crate::rules::Rules;
use crate::state::{Entry, Snapshot, Value};

/// Most duties of one block that are looked at: a dealing has nine parts at most, and honest members order little else.
const DUTIES_MAX: usize = 64;

/// What a commit says about the next committee.
#[derive(Default)]
pub(crate) struct Named {
    /// The one that goes on after this commit, if there is one.
    pub(crate) next: Option<Committee>,
    /// The rules of the next term, if they are others.
    pub(crate) rules: Option<RulesNumber>,
    /// What the state says of the sitting committee from now on, if that changes.
    sitting: Option<Sitting>,
    /// What became of each transaction that was meant to name one, by its place among the commit's transactions.
    outcomes: Vec<(usize, Result<(), RejectCode>)>,
    /// What is written into the state, and what is gone, of a committee that changes by itself.
    duties: (Vec<Entry>, Vec<StateKey>),
    /// Other shards that have stopped, as the commit hears.
    pub(crate) stopped: Vec<Stop>,
}

impl Named {
    /// Looks through a commit. Naming works alike on all chains, whatever else they do with transactions, so it is done here
    /// and not where transactions are executed.
    pub(crate) fn in_commit(commit: &Commit, state: &Snapshot, present: Epoch) -> Self {
        let mut named = Self::default();
        let asked = state.rules_number() >= Consent::ASKED_FROM;
        let obeys = epochs::are_ordered(state);
        let start = TermStart {
            height: commit.height,
            round: commit.leader.round,
        };
        let mut duties = Lazy::new(state, start);
        #[cfg(feature = "test-utils")]
        if state.rules().is_broken(duties::Mutation::TurnWithoutRecord)
            && let Some(next) = duties.get().and_then(|duties| duties.hasty_successor())
        {
            named.end(next.committee, next.rules, state);
        }
        let mut place = 0;
        for block in &commit.blocks {
            // One pairing a block, here where everybody waits; honest members put in what is valid.
            let mut paired = false;
            let mut duties_left = DUTIES_MAX;
            for (within, bytes) in block.about_committee() {
                let author = block.author();
                let result = match named.next {
                    // The first one ended the term that this one is about.
                    Some(_) => Err(RejectCode::OtherEpoch),
                    None if asked && Duty::is_meant(bytes) && duties_left == 0 => {
                        Err(RejectCode::TooManyGroupSigned)
                    }
                    None if asked && Duty::is_meant(bytes) => {
                        duties_left -= 1;
                        let taken = duties.take(bytes, author, &mut paired);
                        taken.map(|successor| {
                            if let Some(Successor { committee, rules }) = successor {
                                named.end(committee, rules, state);
                            }
                        })
                    }
                    // The term ends with the beacon's record.
                    None if obeys => Err(RejectCode::NotServed),
                    None if paired => Err(RejectCode::TooManyGroupSigned),
                    None if asked => {
                        named.hear(bytes, author, state, (present, start), &mut paired)
                    }
                    None => {
                        paired = true;
                        named.obey(bytes, state, (present, start))
                    }
                };
                named.outcomes.push((place + within, result));
            }
            place += usize::try_from(block.transaction_count()).unwrap_or(usize::MAX);
        }
        let goes_on = state.rules_number().max(named.rules.unwrap_or_default());
        if goes_on >= Consent::ASKED_FROM {
            let heard = duties.duties.as_ref();
            named.stopped = heard.map_or_else(Vec::new, |duties| duties.stopped().to_vec());
            named.duties = duties.finish(named.next.as_ref(), present, commit);
        }
        named
    }

    /// Ends the term by a name alone, as the first rules have it. Programs that know no others take a name with rules for malformed,
    /// and so must this one, unless it is valid: those programs are to go on no further.
    fn obey(
        &mut self,
        bytes: &[u8],
        state: &Snapshot,
        (present, start): (Epoch, TermStart),
    ) -> Result<(), RejectCode> {
        let next = NextCommittee::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)?;
        let committee = state.rules().next_committee(bytes, present, start);
        let committee = committee.map_err(|code| match next.rules {
            RulesNumber::FIRST => code,
            _ => RejectCode::BadEncoding,
        })?;
        self.end(committee, next.rules, state);
        Ok(())
    }

    /// Ends the term.
    fn end(&mut self, committee: Committee, named: RulesNumber, state: &Snapshot) {
        let present = state.rules_number();
        let rules = present.max(named);
        self.rules = (rules > present).then_some(rules);
        // Of the next committee nobody has consented to anything.
        self.sitting = (rules >= Consent::ASKED_FROM).then(|| Sitting::new(committee.size()));
        self.next = Some(committee);
    }

    /// Takes what a block's author says about the next committee. The name alone changes nothing: it is there for the sitting members
    /// to see.
    fn hear(
        &mut self,
        bytes: &[u8],
        author: ValidatorIndex,
        state: &Snapshot,
        (present, start): (Epoch, TermStart),
        paired: &mut bool,
    ) -> Result<(), RejectCode> {
        let rules = state.rules();
        if let Ok(next) = NextCommittee::from_bytes(bytes) {
            return rules.require_next(&next, present);
        }
        let consent = Consent::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)?;
        rules.require_next(&consent.next, present)?;
        if consent.last < start.height {
            return Err(RejectCode::Expired);
        }
        let consenting = Consenting {
            member: author,
            next: consent.next.hash(),
            last: consent.last,
        };
        let known = self.sitting.take();
        let mut sitting = known.clone().unwrap_or_else(|| state.sitting());
        if sitting.consent(consenting, start.height) {
            *paired = true;
            match rules.signed_committee(&consent.next, start) {
                Ok(committee) => {
                    self.end(committee, consent.next.rules, state);
                    return Ok(());
                }
                Err(code) => {
                    self.sitting = known;
                    return Err(code);
                }
            }
        }
        self.sitting = Some(sitting);
        Ok(())
    }

    /// What changes in the state.
    pub(crate) fn entries(&self) -> impl Iterator<Item = Entry> {
        let rules = self.rules.map(|rules| Entry {
            key: StateKey::Rules,
            value: Value::Rules(rules),
        });
        let sitting = self.sitting.clone().map(|sitting| Entry {
            key: StateKey::Sitting,
            value: Value::Sitting(sitting),
        });
        let duties = self.duties.0.iter().cloned();
        rules.into_iter().chain(sitting).chain(duties)
    }

    /// What is gone from the state.
    pub(crate) fn removed(&self) -> &[StateKey] {
        &self.duties.1
    }

    /// Puts into receipts what became of what named a committee: to whatever executes transactions it is a malformed one.
    pub(crate) fn settle(&self, receipts: &mut [Receipt]) {
        for (place, result) in &self.outcomes {
            let Some(receipt) = receipts.get_mut(*place) else {
                continue;
            };
            receipt.outcome = match result {
                Ok(()) => Outcome::Applied { deltas: Vec::new() },
                Err(code) => Outcome::Rejected { code: *code },
            };
        }
    }

    pub(crate) fn hash(&self) -> CommitteeHash {
        let next = self.next.as_ref();
        next.map_or(CommitteeHash([0; 32]), Committee::hash)
    }
}

/// What a commit does about a committee that changes by itself: nothing is read where nothing is going on.
struct Lazy<'a> {
    state: &'a Snapshot,
    start: TermStart,
    duties: Option<Duties<'a>>,
}

impl<'a> Lazy<'a> {
    const fn new(state: &'a Snapshot, start: TermStart) -> Self {
        Self {
            state,
            start,
            duties: None,
        }
    }

    /// None if it is not known who sits.
    fn get(&mut self) -> Option<&mut Duties<'a>> {
        if self.duties.is_none() {
            self.duties = Duties::new(self.state, self.start);
        }
        self.duties.as_mut()
    }

    fn take(
        &mut self,
        bytes: &[u8],
        author: ValidatorIndex,
        checked: &mut bool,
    ) -> Result<Option<Successor>, RejectCode> {
        let duty = Duty::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)?;
        let duties = self.get().ok_or(RejectCode::NotServed)?;
        duties.take(duty, author, checked)
    }

    /// What changes in the state by the end of the commit, which may be that of the term.
    fn finish(
        mut self,
        next: Option<&Committee>,
        present: Epoch,
        commit: &Commit,
    ) -> (Vec<Entry>, Vec<StateKey>) {
        #[cfg(feature = "test-utils")]
        if let Some((staged, rules)) = self.state.rules().take_staged()
            && next.is_none()
            && let Some(duties) = self.get()
        {
            duties.stage(&staged, rules);
        }
        let running = || duties::epoch_of_ceremony(self.state) > Some(present);
        let looks = duties::is_looked_at(self.start.height);
        let lost = || duties::vacant::are_there(self.state);
        if self.duties.is_none() && next.is_none() && !looks && !running() && !lost() {
            return Default::default();
        }
        let is_noted = looks && next.is_none() && work::is_paid(self.state);
        let Some(duties) = self.get() else {
            return Default::default();
        };
        duties.see_to_lost();
        match next {
            Some(next) => duties.end(next),
            None => duties.go_on(),
        }
        if is_noted {
            let authors = commit.blocks.iter().map(|block| block.author());
            duties.note_work(&authors.collect());
        }
        self.duties.map_or_else(Default::default, Duties::changes)
    }
}

/// The epoch of the header after this one.
#[must_use]
pub fn epoch_after(head: &Header) -> Epoch {
    if head.next_committee == CommitteeHash([0; 32]) {
        head.epoch
    } else {
        Epoch(head.epoch.0.saturating_add(1))
    }
}

impl Rules {
    /// The committee that a transaction names, if it may follow on that of the epoch `present` at `start`.
    ///
    /// # Errors
    /// 1001, 1003, 1004, 1009, 1002, in this order.
    pub fn next_committee(
        &self,
        bytes: &[u8],
        present: Epoch,
        start: TermStart,
    ) -> Result<Committee, RejectCode> {
        let next = NextCommittee::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)?;
        self.require_next(&next, present)?;
        self.signed_committee(&next, start)
    }

    /// Checks that a name is about this chain's next epoch.
    fn require_next(&self, next: &NextCommittee, present: Epoch) -> Result<(), RejectCode> {
        if next.chain != self.chain() {
            return Err(RejectCode::WrongChain);
        }
        if next.shard != self.shard() {
            return Err(RejectCode::WrongShard);
        }
        if Some(next.epoch.0) != present.0.checked_add(1) {
            return Err(RejectCode::OtherEpoch);
        }
        Ok(())
    }

    /// The committee, if its members hold shares of the chain's key.
    fn signed_committee(
        &self,
        next: &NextCommittee,
        start: TermStart,
    ) -> Result<Committee, RejectCode> {
        let group = *self.group_key();
        let committee = next.committee(group, start);
        let committee = committee.map_err(|_| RejectCode::BadEncoding)?;
        let key = self.parsed_key().ok_or(RejectCode::BadSignature)?;
        key.verify(&next.signing_bytes(), &next.signature)
            .map_err(|_| RejectCode::BadSignature)?;
        // Last, for it takes longest. Whoever signed has seen to it, unless a quorum lies.
        let members = committee.members().iter();
        let shares: Vec<ThresholdKey> = members.map(|member| member.share_key).collect();
        ThresholdPublic::parse(&group, &shares, usize::from(committee.quorum()))
            .map_err(|_| RejectCode::BadEncoding)?;
        Ok(committee)
    }
}
