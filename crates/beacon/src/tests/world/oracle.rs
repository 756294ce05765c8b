//! The oracle: it keeps books of its own, and compares the beacon with them after every operation.

use alloc::vec::Vec;

use quorate_types::{Certificate, Committee, Epoch, Height, ShardId, TermStart};

use super::super::build::*;
use super::super::fake::{Fake, threshold_sign};
use super::liars::Lie;
use super::{Checked, Entry, Event, World};
use crate::engine::{Beacon, Effect, Operation};

/// What the oracle found wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) enum Violation {
    /// A record does not follow the one before.
    Record,
    /// Committees were drawn without a final freeze, or from others than were frozen.
    Draw,
    /// A shard may turn without a quorum of its next committee, or to another key than it must, or has two next committees.
    Turn,
    /// An anchored height went down.
    Anchor,
    /// A shard has used what never happened, or another committee took the place of one that is there.
    Orphan,
    /// A shard was stopped that is neither silent nor forked.
    Stop,
    /// What a liar said was taken.
    Taken(Lie),
    /// A refusal changed the state.
    RefusalChanged,
    /// A restored or replayed replica differs.
    Replica,
    /// No record came in time, or a shard never came back.
    Stuck,
}

impl World {
    /// Keeps the oracle's books of what was taken.
    pub(super) fn book(&mut self, operation: &Operation) -> Checked {
        match operation {
            Operation::Register(registration) => {
                let entry = (registration.operator, registration.encryption_key);
                self.validators.insert(registration.identity, entry);
                self.accepted.push(operation.clone());
            }
            Operation::Depart(departure) => {
                self.validators.remove(&departure.identity);
                self.accepted.push(operation.clone());
            }
            Operation::Next(next) => {
                let key = self.beacon.key(next.shard).unwrap().group_key;
                if next.signature != threshold_sign(&key, &next.signing_bytes()) {
                    return Err(Violation::Turn);
                }
            }
            Operation::Succession(shown) => {
                let shard = shown.certificate.header.shard;
                let (at, height) = (place(shard), shown.certificate.header.height.0);
                // If it was the last one, the record is there already.
                let next = self.beacon.successor(shard);
                let next = next.or_else(|| self.beacon.committee(shard)).unwrap();
                if !self.made.contains(&next.hash()) {
                    return Err(Violation::Turn);
                }
                if height > self.anchored[at] {
                    self.book_anchor(&shown.certificate);
                }
            }
            Operation::Anchor(certificate) => {
                let shard = certificate.header.shard;
                let at = place(shard);
                let height = certificate.header.height.0;
                // What is anchored of a shard that has stopped may be shown once more.
                let is_new = height > self.anchored[at] || self.beacon.stopped(shard).is_some();
                if height < self.anchored[at] || !is_new {
                    return Err(Violation::Anchor);
                }
                self.book_anchor(certificate);
            }
            Operation::Answer(answer) => {
                let header = &answer.certificate.header;
                if header.height.0 > self.anchored[place(header.shard)] {
                    self.book_anchor(&answer.certificate);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn book_anchor(&mut self, certificate: &Certificate) {
        let at = place(certificate.header.shard);
        self.anchored[at] = certificate.header.height.0;
        self.anchored_in[at] = self.record.epoch.0;
        self.shards[at].anchored = Some(certificate.clone());
    }

    /// Does what a driver would do, and compares it with the books.
    pub(super) fn follow(&mut self, effects: Vec<Effect>) -> Checked {
        for effect in effects {
            match effect {
                Effect::AwaitSeed { epoch, frozen_at } => {
                    self.frozen = Some((epoch, frozen_at, self.validators.clone()));
                    // Somebody who had all shares already.
                    if self.hostile && self.say(seed_of(frozen_at.0))? {
                        return Err(Violation::Taken(Lie::EarlySeed));
                    }
                    let wait = 1 + self.chance.below(3);
                    self.later(wait, Event::say(seed_of(frozen_at.0)));
                }
                Effect::Staff {
                    shard,
                    epoch,
                    seats,
                    ..
                } => {
                    let turn = self.next_epoch();
                    let drawn = self
                        .frozen
                        .as_ref()
                        .filter(|(of, at, _)| *of == turn && at.0 < self.tick);
                    let (_, _, registry) = drawn.ok_or(Violation::Draw)?;
                    for seat in &seats {
                        let entry = registry.get(&seat.identity).ok_or(Violation::Draw)?;
                        if entry.1 != seat.encryption_key {
                            return Err(Violation::Draw);
                        }
                    }
                    self.drawn_at = Some(self.tick);
                    let members: Vec<_> = seats.iter().map(|seat| seat.identity).collect();
                    self.ceremony(shard, epoch, &members);
                }
                Effect::Turn {
                    shard, committee, ..
                } => self.turn(shard, *committee)?,
                Effect::HandedOver { shard, last, .. } => {
                    self.stats.handovers += 1;
                    let late = self.turning[&shard] <= self.record.epoch;
                    self.stats.late_handovers += u64::from(late);
                    if self.shards[place(shard)].is_lost {
                        self.refounded(shard, last)?;
                        continue;
                    }
                    self.forget_term(shard);
                    let sits = &self.shards[place(shard)].committee;
                    if self.beacon.committee(shard) != Some(sits) {
                        let wait = 1 + self.chance.below(if self.hostile { 20 } else { 3 });
                        self.later(wait, Event::Obey(shard));
                    }
                }
                Effect::Recorded { .. } => self.new_record()?,
                Effect::Ejected { identity } => {
                    self.validators.remove(&identity);
                }
                Effect::Forked { shard, epoch } => {
                    self.stats.forked += 1;
                    // It is captured: nobody goes on there as before.
                    let is_running = self.beacon.key(shard).is_some_and(|key| key.epoch == epoch);
                    self.shards[place(shard)].is_lost |= is_running;
                }
                Effect::Stopped { shard, epoch } => {
                    if !self.is_stalled(shard) && !self.beacon.is_forked(shard) {
                        return Err(Violation::Stop);
                    }
                    self.stats.stopped += 1;
                    let is_first = !self.shards.iter().any(|other| other.is_lost);
                    self.shards[place(shard)].is_lost |= is_first && self.chance.one_in(2);
                    for by in (1..=SHARDS).map(ShardId).filter(|by| *by != shard) {
                        let wait = 1 + self.chance.below(10);
                        let of = shard;
                        self.later(wait, Event::HearStop { by, of, epoch });
                    }
                }
            }
        }
        Ok(())
    }

    fn new_record(&mut self) -> Checked {
        let record = self.beacon.record().clone();
        record
            .require_follows(&self.record)
            .map_err(|_| Violation::Record)?;
        for (old, new) in self.record.shards.iter().zip(&record.shards) {
            self.stats.kept += u64::from(old == new);
        }
        self.record = record;
        self.drawn_at = None;
        self.stats.records += 1;
        Ok(())
    }

    /// What must hold after every operation.
    pub(super) fn check(&mut self) -> Checked {
        for shard in (1..=SHARDS).map(ShardId) {
            let at = place(shard);
            let key = self.beacon.key(shard).unwrap();
            if self.known_keys[at] != *key {
                let committee = self.beacon.committee(shard).unwrap();
                // Only after a loss does the beacon say where a fresh key's term begins.
                let is_fresh = key.group_key != self.known_keys[at].group_key;
                let name = if is_fresh && committee.start() != TermStart::default() {
                    let last = self.shards[at].anchored.as_ref().ok_or(Violation::Record)?;
                    committee.hash_after(&last.header.hash())
                } else {
                    committee.hash()
                };
                if (key.committee, key.epoch) != (name, committee.epoch()) {
                    return Err(Violation::Record);
                }
                self.known_keys[at] = *key;
            }
            if self.beacon.anchored(shard).map_or(0, |height| height.0) < self.anchored[at] {
                return Err(Violation::Anchor);
            }
        }
        if self.record != *self.beacon.record() {
            return Err(Violation::Record);
        }
        Ok(())
    }

    /// The beacon's epoch that the turn leads to.
    fn next_epoch(&self) -> Epoch {
        Epoch(self.record.epoch.0 + 1)
    }

    fn turn(&mut self, shard: ShardId, next: Committee) -> Checked {
        if self.made.contains(&next.hash()) {
            return match self.keys.insert(*next.group_key()) {
                true => Ok(()),
                false => Err(Violation::Turn),
            };
        }
        if self.beacon.key(shard).unwrap().group_key != *next.group_key() {
            return Err(Violation::Turn);
        }
        self.turning.insert(shard, self.next_epoch());
        let at = place(shard);
        if self.shards[at].next.is_some() {
            return Err(Violation::Turn);
        }
        let due = self.tick + 1 + self.chance.below(5);
        self.shards[at].next = Some((due, next));
        Ok(())
    }

    /// Others consume a new term from its beginning.
    fn forget_term(&mut self, shard: ShardId) {
        for other in &mut self.shards {
            other.consumed.remove(&shard);
            other.froze.remove(&shard);
        }
    }

    /// Another committee goes on in a lost shard.
    fn refounded(&mut self, shard: ShardId, last: Height) -> Checked {
        for (by, other) in (1..).map(ShardId).zip(&self.shards) {
            let used = other.consumed.get(&shard);
            let is_void = used.is_some_and(|used| used.header.height > last);
            // One that has not heard of the stop goes on using what is void.
            if by != shard && (is_void || !other.froze.contains(&shard)) {
                return Err(Violation::Orphan);
            }
        }
        let at = place(shard);
        if last.0 < self.anchored[at] {
            return Err(Violation::Anchor);
        }
        self.stats.refounded += 1;
        self.anchored_in[at] = self.record.epoch.0 + 1;
        let committee = self.beacon.committee(shard).unwrap().clone();
        let state = &mut self.shards[at];
        (state.committee, state.height) = (committee, last.0);
        (state.next, state.newest) = (None, None);
        (state.stalled_until, state.is_lost) = (0, false);
        self.forget_term(shard);
        Ok(())
    }

    pub(super) fn restore(&mut self) -> Checked {
        let mut restored =
            Beacon::restore(&self.beacon.to_bytes(), &Fake).map_err(|_| Violation::Replica)?;
        if restored.state_hash() != self.beacon.state_hash() {
            return Err(Violation::Replica);
        }
        restored.mutation = self.beacon.mutation;
        restored.set_rules(self.rules);
        self.beacon = restored;
        self.stats.restored += 1;
        Ok(())
    }

    /// Another replica takes the same log.
    pub(super) fn replay(&self) -> Checked {
        let mut replica = start(self.placement);
        replica.mutation = self.beacon.mutation;
        replica.set_rules(self.rules);
        for (height, entries) in &self.log {
            let _ = replica.advance(*height).map_err(|_| Violation::Replica)?;
            for entry in entries {
                match entry {
                    Entry::Ordered(operation) => drop(replica.apply(*height, operation)),
                    Entry::Founded(committee) => drop(replica.found(committee)),
                }
            }
        }
        if replica.state_hash() == self.beacon.state_hash() {
            return Ok(());
        }
        Err(Violation::Replica)
    }
}
