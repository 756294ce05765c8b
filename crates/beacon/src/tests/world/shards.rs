//! What shards do: go on, turn, stall, fork, and are lost.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::{
    Certificate, Committee, CommitteeHash, Epoch, EpochRecordHash, IdentityKey, LastUsed,
    RulesNumber, ShardId, SortedMap, SortedSet,
};

use super::super::build::*;
use super::super::fake::group_key;
use super::{Checked, Entry, Event, World};
use crate::engine::{Operation, Succession};

/// A shard, as far as the beacon sees it.
pub(super) struct AbstractShard {
    /// Who runs it now. Ahead of the beacon between a last certificate and its anchor.
    pub(super) committee: Committee,
    pub(super) height: u64,
    pub(super) stalled_until: u64,
    pub(super) next: Option<(u64, Committee)>,
    /// The highest certificate of each other shard's term that it consumed.
    pub(super) consumed: SortedMap<ShardId, Certificate>,
    /// Of which others it takes nothing more.
    pub(super) froze: SortedSet<ShardId>,
    /// What it certified last.
    pub(super) newest: Option<Certificate>,
    /// What the beacon took last.
    pub(super) anchored: Option<Certificate>,
    /// Its committee never comes back.
    pub(super) is_lost: bool,
}

impl World {
    pub(super) fn hear_stop(&mut self, by: ShardId, of: ShardId, epoch: Epoch) -> Checked {
        let at = place(by);
        let wait = self.shards[at].stalled_until.saturating_sub(self.tick);
        if wait > 0 || self.shards[at].is_lost {
            self.later(wait.max(10), Event::HearStop { by, of, epoch });
            return Ok(());
        }
        let is_running = self.beacon.stopped(of).is_none();
        if is_running || self.beacon.key(of).is_none_or(|key| key.epoch != epoch) {
            return Ok(());
        }
        let other = &mut self.shards[at];
        other.froze.insert(of);
        let used = other.consumed.get(&of).map(|known| known.header.height);
        let used = LastUsed {
            epoch,
            height: used.unwrap_or_default(),
        };
        other.height += 1;
        let said = answer(&other.committee, other.height, of, used);
        other.newest = Some(said.certificate.clone());
        if !self.say(Operation::Answer(Box::new(said)))? {
            // Its own term may just have ended.
            self.later(5, Event::HearStop { by, of, epoch });
        }
        Ok(())
    }

    /// Whoever was drawn for a lost shard has a key, as the chain's own state says.
    pub(super) fn found(&mut self, shard: ShardId) {
        let seats = self.beacon.seats(shard).filter(|seats| seats.is_vacant);
        let Some(seats) = seats.filter(|_| self.beacon.is_vacant(shard)).cloned() else {
            return;
        };
        self.next_key += 1;
        let key = group_key(self.next_key);
        let next = committee(shard, seats.epoch, key, &seats.members);
        self.note(Entry::Founded(next.clone()));
        self.beacon.found(&next).unwrap();
        self.made.insert(next.hash());
        self.keys.insert(key);
        self.turning.insert(shard, seats.drawn);
    }

    /// A shard goes on for one height of the beacon.
    pub(super) fn act(&mut self, shard: ShardId) -> Checked {
        let at = place(shard);
        if self.shards[at].is_lost {
            // Somebody still has what it said last.
            let state = &self.shards[at];
            let newest = if self.chance.one_in(2) {
                &state.newest
            } else {
                &state.anchored
            };
            let shown = newest
                .clone()
                .filter(|_| self.beacon.stopped(shard).is_some());
            if let Some(newest) = shown.filter(|_| self.chance.one_in(3)) {
                self.say(anchor(newest))?;
            }
            return Ok(());
        }
        if self.shards[at].stalled_until > self.tick {
            return Ok(());
        }
        let steps = self.chance.below(3);
        let record = self.heard();
        let state = &mut self.shards[at];
        state.height += steps;
        let due = state
            .next
            .as_ref()
            .is_some_and(|(due, _)| *due <= self.tick);
        let sits = self.beacon.committee(shard) == Some(&state.committee);
        if due
            && sits
            && let Some((_, next)) = state.next.take()
        {
            state.height += 1;
            let last = last_of(&state.committee, state.height, &next);
            state.committee = began(&next, state.height);
            let wait = 1 + self.chance.below(if self.hostile { 16 } else { 3 });
            self.later(wait, Event::say(anchor(last)));
            return Ok(());
        }
        if state.height == 0 || !sits {
            return Ok(());
        }
        if steps == 0 && state.newest.is_some() {
            return Ok(());
        }
        let newest = naming(&state.committee, state.height, record);
        state.newest = Some(newest.clone());
        let first = self.beacon.key(shard).unwrap().first;
        if newest.header.height < first {
            return Ok(());
        }
        for (by, other) in (1..).map(ShardId).zip(&mut self.shards) {
            if by != shard && !other.froze.contains(&shard) && self.chance.one_in(3) {
                other.consumed.insert(shard, newest.clone());
            }
        }
        if self.chance.one_in(3) {
            self.say(anchor(newest))?;
        }
        Ok(())
    }

    /// The next committee has its key, with some newcomers or without. What shows it comes to the beacon sooner or later.
    pub(super) fn succeed(&mut self, shard: ShardId) -> Checked {
        let at = place(shard);
        let wait = self.shards[at].stalled_until.saturating_sub(self.tick);
        if wait > 0 {
            self.later(wait, Event::Succeed(shard));
            return Ok(());
        }
        let known = self.beacon.committee(shard).unwrap().clone();
        let Some(seats) = self.beacon.seats(shard).cloned() else {
            return Ok(());
        };
        let is_gone = self.shards[at].is_lost || self.shards[at].committee != known;
        if is_gone || self.beacon.successor(shard).is_some() {
            return Ok(());
        }
        let sitting: Vec<_> = known.members().iter().map(|it| it.identity).collect();
        let missing = self.chance.next();
        let comes = |key: &IdentityKey| !self.hostile || missing >> (key.0[3] % 64) & 1 == 0;
        let next = seats.next(&sitting, comes).unwrap();
        self.next_key += 1;
        let key = group_key(self.next_key);
        let next = committee(shard, seats.epoch, key, &next.seats);
        self.made.insert(next.hash());
        self.turning.insert(shard, seats.drawn);
        let record = self.heard();
        let state = &mut self.shards[at];
        state.height += 1 + self.chance.below(3);
        let (certificate, proof) = certified_with(&known, state.height, &next, record);
        state.newest = Some(certificate.clone());
        let shown = Succession::of(&next, &seats, &sitting, certificate, proof).unwrap();
        let wait = 1 + self.chance.below(if self.hostile { 30 } else { 3 });
        self.later(wait, Event::say(Operation::Succession(Box::new(shown))));
        // Others may have anchored something above it.
        self.later(wait + 1, Event::Succeed(shard));
        Ok(())
    }

    /// The record has come: from here on the next committee certifies.
    pub(super) fn obey(&mut self, shard: ShardId) {
        let at = place(shard);
        let wait = self.shards[at].stalled_until.saturating_sub(self.tick);
        if wait > 0 {
            self.later(wait, Event::Obey(shard));
            return;
        }
        let state = &mut self.shards[at];
        state.height += 1;
        state.committee = self.beacon.committee(shard).unwrap().clone();
    }

    pub(super) fn is_stalled(&self, shard: ShardId) -> bool {
        let at = place(shard);
        let silent = self.record.epoch.0 - self.anchored_in[at];
        silent >= self.beacon.parameters().rules.stall_epochs
    }

    /// The record that headers name: under the first rules none.
    fn heard(&self) -> EpochRecordHash {
        match self.rules {
            RulesNumber::FIRST => EpochRecordHash::ZERO,
            _ => self.record.hash(),
        }
    }

    /// Shards stall and fork.
    pub(super) fn misfortune(&mut self) -> Checked {
        let shard = ShardId(1 + u32::try_from(self.chance.below(u64::from(SHARDS))).unwrap());
        let at = place(shard);
        if self.chance.one_in(120) {
            self.shards[at].stalled_until = self.tick + 20 + self.chance.below(80);
        }
        if self.chance.one_in(1_500) {
            let committee = self.beacon.committee(shard).unwrap().clone();
            let height = self.shards[at].height + 1;
            let twin = |salt| certificate(&committee, height, CommitteeHash::ZERO, salt);
            self.say(Operation::Fraud {
                first: Box::new(twin(1)),
                second: Box::new(twin(2)),
            })?;
        }
        Ok(())
    }
}
