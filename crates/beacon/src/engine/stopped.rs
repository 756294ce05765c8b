//! Shards that fall silent: the others are told to take nothing more of them, and each gets another committee, which goes on where the old
//! one was last heard.
//!
//! The rule is SH20. A shard may be slow, or cut off, and not lost. So nothing that anybody has used may be taken back, and whoever comes
//! back goes on as ever, with its next key.

use alloc::vec::Vec;

use quorate_types::{
    Certificate, Committee, Encode, Epoch, EpochRecordHash, Header, Height, IdentityKey, LastUsed,
    ShardId, SortedMap, Stop, TermStart,
};

use super::Beacon;
use super::effect::Effect;
use super::error::BeaconError;
use super::operation::Answer;
use super::seats::DrawnSeats;
use super::shortfall::Shortfall;
use super::start::check_committee;
use super::state::{Anchor, Last, Shard, Stopped, Successor, Term};
#[cfg(test)]
use crate::tests::Mutation;

impl Beacon {
    /// Stops shards from which so many records have heard nothing. One that has never named a record in its headers does not hear of it
    /// either, and is left alone.
    pub(super) fn stop_silent(&mut self, effects: &mut Vec<Effect>) {
        let epoch = self.state.record.epoch;
        // The newest record is always one later than any anchor.
        let most = self.state.parameters.rules.stall_epochs.max(2);
        #[cfg(test)]
        let most = if self.is_mutant(Mutation::StopAnybody) {
            0
        } else {
            most
        };
        for shard in (1..=self.state.parameters.shards).map(ShardId) {
            let state = self.shard_mut(shard);
            let is_silent = epoch.0.saturating_sub(state.anchor.epoch.0) >= most;
            // It may have forked under rules 1, where nothing is stopped.
            if (state.hears && is_silent) || state.forked {
                self.stop(shard, effects);
            }
        }
    }

    /// Tells the others to take nothing more of a shard, unless it is lost already.
    pub(super) fn stop(&mut self, shard: ShardId, effects: &mut Vec<Effect>) {
        let (since, told) = (self.state.record.epoch, self.seats(shard).cloned());
        let state = self.shard_mut(shard);
        match &mut state.stopped {
            Some(stopped) if stopped.is_back => {
                // Once more. What the others have answered still holds.
                (stopped.is_back, stopped.last, stopped.told) = (false, None, told);
            }
            Some(_) => return,
            None => {
                state.stopped = Some(Stopped {
                    since,
                    last: None,
                    answers: SortedMap::new(),
                    is_back: false,
                    told,
                });
                effects.push(Effect::Stopped {
                    shard,
                    epoch: state.term.key.epoch,
                });
            }
        }
        state.successor = None;
        self.state.seats.remove(&shard);
    }

    /// Takes the newest certificate that somebody still has of a shard that has stopped: there its next committee would go on. If it names
    /// the newest record, the shard itself is back.
    pub(super) fn anchor_stopped(&mut self, certificate: &Certificate) -> Result<(), BeaconError> {
        let header = &certificate.header;
        let shard = header.shard;
        let state = self.shard(shard)?;
        let known = state.stopped.as_ref().and_then(|stopped| stopped.last);
        let Some(term) = state.certifies(header, known) else {
            return Err(self.refuse_other_term(state, certificate));
        };
        let anchored = state.anchor.height;
        let is_same = state.anchor.hash == Some(header.hash()) && known.is_none();
        // Of two histories the anchored one counts, and nobody knows which one goes on above it.
        if state.forked && !is_same {
            return Err(BeaconError::Forked { shard });
        }
        if header.height <= anchored && !is_same {
            return Err(BeaconError::AnchorBehind {
                shard,
                anchored,
                found: header.height,
            });
        }
        let start = TermStart {
            height: header.height,
            round: header.leader_round,
        };
        // The last one of a term names whom the record has named: when it was anchored, for others may be named by now.
        let was_last = is_same && header.epoch != state.term.key.epoch;
        if let Some(found) = header.successor().filter(|_| !was_last) {
            let named = state.term.committee.clone().starting(start);
            if header.epoch == state.term.key.epoch || named.hash() != found {
                return Err(BeaconError::OtherSuccessor { shard, found });
            }
        }
        self.require_certified(term, certificate)?;
        let is_back = !state.forked && self.is_up_to_date(header.epoch_record);
        let epoch = self.state.record.epoch;
        let state = self.shard_mut(shard);
        state.anchor = Anchor {
            height: header.height,
            hash: Some(header.hash()),
            epoch,
        };
        if let Some(stopped) = &mut state.stopped {
            stopped.last = Some(Last {
                start,
                epoch: header.epoch,
                shown: epoch,
            });
        }
        if is_back {
            self.come_back(shard);
        }
        Ok(())
    }

    /// Whether a shard's header names the newest record: its committee is there, and has heard of everything.
    pub(super) fn is_up_to_date(&self, named: EpochRecordHash) -> bool {
        named == self.state.record.hash()
    }

    /// A shard that has stopped goes on by itself, and is heard again with its next key. Nobody else gets its place.
    pub(super) fn come_back(&mut self, shard: ShardId) {
        let state = self.shard_mut(shard);
        let Some(stopped) = &mut state.stopped else {
            return;
        };
        if core::mem::replace(&mut stopped.is_back, true) {
            return;
        }
        // Its members may have begun with whom they were told before.
        let told = stopped.told.take();
        state.successor = None;
        let vacant = self.state.seats.remove(&shard);
        let drawn = vacant.as_ref().map(|seats| seats.drawn);
        if let Some(seats) = told.or(vacant) {
            let seats = DrawnSeats {
                is_vacant: false,
                drawn: drawn.unwrap_or(seats.drawn),
                ..seats
            };
            self.state.seats.insert(shard, seats);
        }
        self.resume_draws(shard);
    }

    /// Whom a shard's own members know to be drawn.
    pub(super) fn told(&self, shard: ShardId) -> Option<&DrawnSeats> {
        let state = self.shard(shard).ok()?;
        match state.stopped.as_ref().filter(|it| !it.is_back) {
            Some(stopped) => stopped.told.as_ref(),
            None => self.state.seats.get(&shard),
        }
    }

    /// Takes another shard's word of how far it has used the certificates of one that has stopped.
    pub(super) fn answer(
        &mut self,
        answer: &Answer,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let header = &answer.certificate.header;
        let (from, shard) = (header.shard, answer.stopped);
        let source = self.shard(from)?;
        self.require_chain_of(from, header.chain)?;
        let state = self.shard(shard)?;
        let Some(stopped) = &state.stopped else {
            return Err(BeaconError::NotStopped { shard });
        };
        if from == shard || stopped.answers.contains_key(&from) {
            return Err(BeaconError::AnsweredAlready { shard, from });
        }
        let expected = state.term.key.epoch;
        if answer.used.epoch != expected {
            return Err(BeaconError::WrongTerm {
                shard,
                expected,
                found: answer.used.epoch,
            });
        }
        let (place, value) = (LastUsed::key(shard).hash(), answer.used.to_bytes());
        let shown = answer
            .proof
            .verify_present(&header.state_root, &place, &value);
        let is_shown = shown.is_ok();
        #[cfg(test)]
        let is_shown = is_shown || self.is_mutant(Mutation::AnswerUnproved);
        if !is_shown {
            return Err(BeaconError::NoAnswer { shard, from });
        }
        if header.height > source.anchor.height {
            // Whoever may go on there one day goes on above its answer.
            self.anchor(&answer.certificate, effects)?;
        } else if header.epoch == source.term.key.epoch {
            self.require_certified(&source.term, &answer.certificate)?;
        } else {
            return Err(self.refuse_other_term(source, &answer.certificate));
        }
        let height = answer.used.height;
        if let Some(stopped) = &mut self.shard_mut(shard).stopped {
            stopped.answers.insert(from, height);
        }
        Ok(())
    }

    /// A committee of those who were drawn for a shard that has stopped has its key, made on this chain's log. The next record may name it.
    ///
    /// # Errors
    /// [`BeaconError`]: it is of no use.
    pub fn found(&mut self, committee: &Committee) -> Result<(), BeaconError> {
        let shard = committee.shard();
        let state = self.shard(shard)?;
        let seats = self.state.seats.get(&shard);
        let Some(seats) = seats.filter(|seats| seats.is_vacant) else {
            return Err(BeaconError::NobodyDrawn { shard });
        };
        if state.successor.is_some() {
            let epoch = seats.drawn;
            return Err(BeaconError::SuccessorWaits { shard, epoch });
        }
        if self.is_key_used(shard, committee.group_key()) {
            return Err(BeaconError::KeyUsed { shard });
        }
        let members = committee.members().iter().map(|member| member.identity);
        let members: Vec<IdentityKey> = members.collect();
        let are_drawn = members.iter().all(|member| seats.members.contains(member));
        let Some(quorum) = seats.founders_quorum(members.len()).filter(|_| are_drawn) else {
            return Err(BeaconError::OtherMembers { shard });
        };
        check_committee(
            &self.state.parameters,
            self.verifier,
            committee,
            shard,
            self.epoch_after(shard),
            &members,
            Some(quorum),
        )?;
        let drawn = seats.drawn;
        let committee = committee.clone();
        self.shard_mut(shard).successor = Some(Successor { committee, drawn });
        Ok(())
    }

    /// Whether a shard waits for a committee whose key is made on this chain's log.
    #[must_use]
    pub fn is_vacant(&self, shard: ShardId) -> bool {
        let is_vacant = self.seats(shard).is_some_and(|seats| seats.is_vacant);
        is_vacant && self.successor(shard).is_none()
    }

    /// Committees go on in shards that are lost, with the record that is issued now.
    pub(super) fn refound(&mut self, effects: &mut Vec<Effect>) {
        let next = self.next_epoch();
        for shard in (1..=self.state.parameters.shards).map(ShardId) {
            let Some((term, drawn)) = self.heir(shard) else {
                continue;
            };
            self.resume_draws(shard);
            let seats = self.seats(shard);
            let shortfall = seats.and_then(|seats| {
                Shortfall::of(term.committee.members().len(), seats.members.len())
            });
            let state = self.shard_mut(shard);
            state.shortfall = shortfall;
            let anchor = Anchor {
                epoch: next,
                ..state.anchor
            };
            // Where the committee that is lost never began, the last certificate is still that of the one before it.
            let last = state.stopped.as_ref().and_then(|stopped| stopped.last);
            let never_began = last.is_some_and(|last| last.epoch != state.term.key.epoch);
            let before = state.ended.take().filter(|_| never_began);
            self.go_over(term, drawn, (anchor.height, None), anchor, effects);
            if let (Some(ended), Some(before)) = (&mut self.shard_mut(shard).ended, before) {
                (ended.term, ended.forked) = (before.term, before.forked);
            }
        }
    }

    /// Who goes on in a shard that is lost, and where, if all is known that must be.
    fn heir(&self, shard: ShardId) -> Option<(Term, Epoch)> {
        let state = self.shard(shard).ok()?;
        // Of two histories somebody may have either.
        let stopped = state.stopped.as_ref();
        let stopped = stopped.filter(|it| !it.is_back && !state.forked)?;
        let (next, last) = (state.successor.as_ref()?, stopped.last?);
        // A committee that somebody can reach has a whole epoch to hear of the stop, and come back.
        let has_waited = self.next_epoch().0 > last.shown.0.saturating_add(1);
        let others = self.state.parameters.shards.saturating_sub(1);
        let have_all = u32::try_from(stopped.answers.len()) == Ok(others);
        #[cfg(test)]
        let have_all = have_all || self.is_mutant(Mutation::RefoundEarly);
        let used = stopped.answers.values().max().copied().unwrap_or_default();
        let can_go_on = has_waited && have_all && used <= last.start.height;
        // What was shown last is anchored.
        let header = state.anchor.hash?;
        can_go_on.then(|| {
            let committee = next.committee.clone().starting(last.start);
            let mut term = Term::new(committee, last.start.height.next());
            term.key.committee = term.committee.hash_after(&header);
            (term, next.drawn)
        })
    }

    /// The committee that the record names for a shard that was lost, until a certificate of it is anchored.
    #[must_use]
    pub fn heirs(&self, shard: ShardId) -> Option<&Committee> {
        let state = self.shard(shard).ok()?;
        let Term { committee, key } = &state.term;
        (state.is_refounded() && state.anchor.height < key.first).then_some(committee)
    }

    /// How it is with a shard that has stopped: none if it has not.
    #[must_use]
    pub fn stopped(&self, shard: ShardId) -> Option<Standstill> {
        let state = self.shard(shard).ok()?;
        let stopped = state.stopped.as_ref()?;
        let others = (1..=self.state.parameters.shards).map(ShardId);
        let answered = |other: &ShardId| *other == shard || stopped.answers.contains_key(other);
        Some(Standstill {
            since: stopped.since,
            is_back: stopped.is_back,
            is_forked: state.forked,
            shown: stopped.last.map(|last| last.start.height),
            used: stopped.answers.values().max().copied(),
            unanswered: others.filter(|other| !answered(other)).collect(),
        })
    }
}

/// What is known of a shard that has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standstill {
    /// The beacon's epoch that it began with.
    pub since: Epoch,
    /// Whether its committee is there again: then others hear it with its next key.
    pub is_back: bool,
    /// Whether it has certified two things that exclude each other.
    pub is_forked: bool,
    /// The height that its next committee would go on from, once somebody has shown its certificate.
    pub shown: Option<Height>,
    /// The highest height that another shard has used, as far as they have answered.
    pub used: Option<Height>,
    /// The shards that have not.
    pub unanswered: Vec<ShardId>,
}

impl Shard {
    /// The term whose committee certifies a header, of one that has stopped. The committee that the newest record names may never have begun:
    /// then the one before goes on, until a certificate of the new one is `known`.
    fn certifies(&self, header: &Header, known: Option<Last>) -> Option<&Term> {
        let epoch = header.epoch;
        if epoch == self.term.key.epoch {
            return Some(&self.term);
        }
        let never_began = match known {
            Some(last) => last.epoch == epoch,
            None => self.anchor.height < self.term.key.first,
        };
        let ended = self.ended.as_ref()?;
        // What is above the height where another committee goes on in a lost shard never happened.
        let is_void = self.is_refounded() && header.height > ended.last;
        let is_it = ended.term.key.epoch == epoch && ended.header.is_none();
        (is_it && never_began && !is_void).then_some(&ended.term)
    }

    /// Whether its term follows a loss: of no other does the beacon know where it begins.
    fn is_refounded(&self) -> bool {
        self.term.committee.start() != TermStart::default()
    }

    /// What others are told of a shard that has stopped.
    pub(super) fn stop(&self) -> Option<Stop> {
        self.stopped.as_ref().map(|_| Stop {
            shard: self.term.key.shard,
            epoch: self.term.key.epoch,
        })
    }
}
