//! What a draw starts from, and in which shards members rotate (SH6).

use alloc::vec::Vec;

use quorate_types::{Hash32, IdentityKey, Placement, RulesNumber, ShardId};

use super::Beacon;
use super::state::Shard;
use crate::assignment::Assignment;
use crate::registry::Registry;

/// The first rules under which a draw stands until it sits. Otherwise whoever can make newcomers late chooses among draws, and gains seats
/// with each (ADR 0064).
const STANDS_FROM: RulesNumber = RulesNumber(2);

impl Beacon {
    /// Who is to sit in a shard next: those that were drawn last, unless it still owes a turn to others.
    #[must_use]
    pub fn drawn_for(&self, shard: ShardId) -> Vec<IdentityKey> {
        match self.state.seats.get(&shard) {
            Some(told) => told.members.clone(),
            None => self.state.assignment.members(shard).copied().collect(),
        }
    }

    /// The places in [`Beacon::drawn_for`] of those who do not sit.
    #[must_use]
    pub fn newcomers(&self, shard: ShardId) -> Vec<u32> {
        let sitting = self.committee(shard);
        let is_new = |member| sitting.is_none_or(|it| it.index_of(&member).is_none());
        let drawn = (0..).zip(self.drawn_for(shard));
        drawn
            .filter_map(|(place, member)| is_new(member).then_some(place))
            .collect()
    }

    /// The next committees, of a registry whose size fits.
    pub(super) fn next_assignment(&self, registry: &Registry, seed: &Hash32) -> Assignment {
        let parameters = &self.state.parameters;
        let (placement, rule) = (parameters.rules.placement, parameters.quorum());
        let is_partition = placement == Placement::Partition;
        // Shards of a partition trade members, and nobody is to choose which of them do.
        let affects = |found: &[ShardId], shard| match is_partition {
            true => !found.is_empty(),
            false => found.contains(&shard),
        };
        let void = self.shards_where(|shard, state| {
            // By hand a shard goes over in one step, so it must be told a draw that is near to who sits.
            let by_hand = !state.hears && !state.forked && self.seats(shard).is_none();
            // Only rotation brings a lost shard of a partition living members, and it hands the dead ones to the others.
            let restaffs = is_partition && state.is_lost() && !state.forked;
            self.rules < STANDS_FROM || by_hand || restaffs
        });
        let behind = self.shards_where(|shard, it| !it.is_lost() && self.is_behind(shard, it));
        let before = self.sitting(|shard| affects(&void, shard));
        let rotates = |shard| affects(&void, shard) || !affects(&behind, shard);
        let next = before.next_where(rotates, rule, registry, seed);
        // Rotation may still fill a shard that exits left too small.
        let next = next.or_else(|_| before.next(rule, registry, seed));
        let anew = || {
            Assignment::first(placement, parameters.shards, registry, seed)
                .expect("sizes fit: checked at the freeze")
        };
        // Where exits left a shard with too few members, everybody is placed anew.
        let mut drawn = next.map_or_else(|_| anew(), |next| next.assignment);
        let lost = self.shards_where(|_, state| state.is_lost());
        // And so are all members of one that is lost. In a partition that would leave others without members.
        if let (Placement::Drawn { .. }, false) = (placement, lost.is_empty()) {
            let anew = anew();
            for shard in lost {
                drawn.seat(shard, anew.members(shard).copied());
            }
        }
        drawn
    }

    /// A shard that is lost no more goes on from whom it is told, whoever was placed there anew since.
    pub(super) fn resume_draws(&mut self, shard: ShardId) {
        if let Placement::Drawn { .. } = self.state.assignment.placement() {
            let told = self.drawn_for(shard);
            self.state.assignment.seat(shard, told.into_iter());
        }
    }

    /// Whether others sit in a shard than were drawn last.
    fn is_behind(&self, shard: ShardId, state: &Shard) -> bool {
        let (committee, mut drawn) = (&state.term.committee, self.state.assignment.members(shard));
        drawn.len() != committee.members().len()
            || drawn.any(|member| committee.index_of(member).is_none())
    }

    fn shards_where(&self, holds: impl Fn(ShardId, &Shard) -> bool) -> Vec<ShardId> {
        let shards = (1..).map(ShardId).zip(&self.state.shards);
        shards
            .filter_map(|(shard, state)| holds(shard, state).then_some(shard))
            .collect()
    }

    /// The last draw, and where that `is_void` who goes on sitting: a shard that missed a turn has others than were drawn for it, and must
    /// hand over from those; one that turns by itself still goes over to whom it was told.
    fn sitting(&self, is_void: impl Fn(ShardId) -> bool) -> Assignment {
        let mut sitting = self.state.assignment.clone();
        for (shard, state) in (1..).map(ShardId).zip(&self.state.shards) {
            if state.is_lost() || !is_void(shard) {
                continue;
            }
            let successor = state.successor.as_ref().map(|next| &next.committee);
            if let (None, Some(told)) = (successor, self.state.seats.get(&shard)) {
                sitting.seat(shard, told.members.iter().copied());
                continue;
            }
            let committee = successor.unwrap_or(&state.term.committee);
            let members = committee.members().iter();
            sitting.seat(shard, members.map(|member| member.identity));
        }
        sitting
    }
}
