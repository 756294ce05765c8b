//! Shards whose committees change by themselves: their certified state has the next one, with a fresh key, and the next record names it.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use quorate_types::{
    Certificate, Committee, Encode, Height, IdentityKey, Member, ShardId, StateKey, StateProof,
};

use super::Beacon;
use super::effect::Effect;
use super::error::BeaconError;
use super::operation::{Seated, Succession};
use super::seats::DrawnSeats;
use super::start::check_committee;
use super::state::{Anchor, Shard, Successor, Term};
#[cfg(test)]
use crate::tests::Mutation;

impl Beacon {
    /// Takes the committee that is to go on in a shard, if it was drawn and has its key.
    pub(super) fn succession(
        &mut self,
        succession: &Succession,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let certificate = &succession.certificate;
        let header = &certificate.header;
        let shard = header.shard;
        let state = self.shard(shard)?;
        self.require_chain_of(shard, header.chain)?;
        let is_back = self.is_up_to_date(header.epoch_record);
        if state.stopped.as_ref().is_some_and(|it| !it.is_back) && !is_back {
            return Err(BeaconError::Stopped { shard });
        }
        if state.forked {
            return Err(BeaconError::Forked { shard });
        }
        let seats = self.told(shard);
        let seats = seats.ok_or(BeaconError::NobodyDrawn { shard })?;
        if let Some(known) = &state.successor
            && state.has_fresh_successor()
        {
            let epoch = known.drawn;
            return Err(BeaconError::SuccessorWaits { shard, epoch });
        }
        if header.epoch != state.term.key.epoch {
            return Err(self.refuse_other_term(state, certificate));
        }
        // Any certificate of the term will do: else whoever anchors it first would keep the committee out.
        let is_above = match self.require_above(state, certificate) {
            Err(BeaconError::AnchorBehind { .. }) if header.height >= state.term.key.first => false,
            above => above.map(|()| true)?,
        };
        let sitting = state.term.committee.members().iter();
        let sitting: Vec<IdentityKey> = sitting.map(|member| member.identity).collect();
        let members = members(seats, &sitting, &succession.members);
        let members = members.ok_or(BeaconError::OtherMembers { shard })?;
        let next: Vec<IdentityKey> = members.iter().map(|member| member.identity).collect();
        let allowed = seats.allows(&sitting, &next);
        #[cfg(test)]
        let allowed = allowed || self.is_mutant(Mutation::AnybodySits);
        if !allowed {
            return Err(BeaconError::OtherMembers { shard });
        }
        if self.is_key_used(shard, &succession.group_key) {
            return Err(BeaconError::KeyUsed { shard });
        }
        let quorum = seats.quorum(members.len());
        let committee = Committee::new(
            header.chain,
            shard,
            self.epoch_after(shard),
            quorum,
            succession.group_key,
            members,
        );
        let committee = committee.map_err(|_| BeaconError::OtherMembers { shard })?;
        self.require_certified(&state.term, certificate)?;
        let (place, value) = (StateKey::SUCCESSOR.hash(), committee.to_bytes());
        let proof = &succession.proof;
        let shown = proof.verify_present(&header.state_root, &place, &value);
        let is_shown = shown.is_ok();
        #[cfg(test)]
        let is_shown = is_shown || self.is_mutant(Mutation::RecordWithoutReady);
        if !is_shown {
            let found = committee.hash();
            return Err(BeaconError::OtherSuccessor { shard, found });
        }
        // Last, for it takes longest.
        check_committee(
            &self.state.parameters,
            self.verifier,
            &committee,
            shard,
            self.epoch_after(shard),
            &next,
            quorum,
        )?;
        let anchor = match is_above {
            true => Anchor {
                height: header.height,
                hash: Some(header.hash()),
                epoch: self.state.record.epoch,
            },
            false => state.anchor,
        };
        let drawn = seats.drawn;
        effects.push(Effect::Turn {
            shard,
            committee: Box::new(committee.clone()),
        });
        self.come_back(shard);
        let state = self.shard_mut(shard);
        (state.anchor, state.hears) = (anchor, true);
        state.successor = Some(Successor { committee, drawn });
        self.issue_if_all_turned(effects);
        Ok(())
    }

    /// Committees that have their keys go on in their shards: from where these order the record that is issued now.
    pub(super) fn enthrone(&mut self, effects: &mut Vec<Effect>) {
        let shards = (1..).map(ShardId).zip(&self.state.shards);
        let ready = shards.filter(|(_, state)| state.has_fresh_successor());
        let ready: Vec<ShardId> = ready.map(|(shard, _)| shard).collect();
        for shard in ready {
            let state = self.shard_mut(shard);
            let anchor = state.anchor;
            if let Some(Successor { committee, drawn }) = state.successor.take() {
                // Where the term ends is the shard's to say. Above what is anchored nothing counts here that its key certifies.
                let term = Term::new(committee, anchor.height.next());
                self.go_over(term, drawn, (anchor.height, None), anchor, effects);
            }
        }
    }

    /// Tells the shards who sits next, of those that the last draw was about.
    pub(super) fn tell_seats(&mut self, was_registered: impl Fn(&IdentityKey) -> bool) {
        let rules = &self.state.parameters.rules;
        let (drawn, height) = (self.next_epoch(), self.state.height.0);
        let wait = rules.turn_length / 2;
        let until = Height(height.saturating_add(wait));
        let quorum_per_mille = rules.quorum_per_mille;
        for shard in (1..=self.state.parameters.shards).map(ShardId) {
            // No committee will ever follow there, so none is to make a key.
            if self.is_forked(shard) {
                continue;
            }
            let is_vacant = self.shard(shard).is_ok_and(Shard::is_lost);
            if let Some(known) = self.state.seats.get_mut(&shard) {
                if !is_vacant {
                    // One that still owes a turn goes over to whom it was told before, who may have begun with it.
                    known.drawn = drawn;
                    continue;
                }
                // Whoever has not made a key for a lost shard in two epochs never will. But epochs can be over before those who have
                // come may begin without the others: they get as long again as they had to wait.
                let is_recent = drawn.0 < known.drawn.0.saturating_add(2)
                    || height < known.until.0.saturating_add(wait);
                if is_recent || self.successor(shard).is_some() {
                    continue;
                }
            }
            let sitting = self
                .committee(shard)
                .into_iter()
                .flat_map(Committee::members);
            let mut departed: Vec<IdentityKey> = sitting.map(|member| member.identity).collect();
            departed.retain(|identity| !was_registered(identity));
            departed.sort_unstable();
            let seats = DrawnSeats {
                shard,
                epoch: self.epoch_after(shard),
                drawn,
                until,
                quorum_per_mille,
                is_vacant,
                shortfall: self.shard(shard).ok().and_then(|state| state.shortfall),
                members: self.state.assignment.members(shard).copied().collect(),
                departed,
            };
            self.state.seats.insert(shard, seats);
        }
    }
}

impl Shard {
    /// Whether the next committee has a key of its own, and waits for the record that names it. Committees that turn by hand have the key of
    /// those before.
    pub(super) fn has_fresh_successor(&self) -> bool {
        let next = self.successor.as_ref();
        let key = next.map(|next| next.committee.group_key());
        let is_fresh = key.is_some_and(|key| *key != self.term.key.group_key);
        is_fresh && !self.forked && !self.is_lost()
    }

    /// Whether the shard has stopped, and nothing was heard of its committee since.
    pub(super) fn is_lost(&self) -> bool {
        self.stopped.as_ref().is_some_and(|it| !it.is_back)
    }
}

/// The members of a committee by the places that they have among all who sat before or were drawn.
fn members(seats: &DrawnSeats, sitting: &[IdentityKey], found: &[Seated]) -> Option<Vec<Member>> {
    let known: BTreeSet<&IdentityKey> = seats.members.iter().chain(sitting).collect();
    let known: Vec<&IdentityKey> = known.into_iter().collect();
    let member = |seated: &Seated| {
        let identity = known.get(usize::from(seated.place))?;
        Some(Member {
            identity: **identity,
            share_key: seated.share_key,
        })
    };
    found.iter().map(member).collect()
}

impl Succession {
    /// What shows that this committee follows on those who sit; `None` if it has members who neither sit nor were drawn.
    #[must_use]
    pub fn of(
        committee: &Committee,
        seats: &DrawnSeats,
        sitting: &[IdentityKey],
        certificate: Certificate,
        proof: StateProof,
    ) -> Option<Self> {
        let known: BTreeSet<&IdentityKey> = seats.members.iter().chain(sitting).collect();
        let seated = |member: &Member| {
            let place = known.iter().position(|known| **known == member.identity)?;
            Some(Seated {
                place: u8::try_from(place).ok()?,
                share_key: member.share_key,
            })
        };
        let members = committee.members().iter().map(seated);
        Some(Self {
            certificate,
            group_key: *committee.group_key(),
            members: members.collect::<Option<_>>()?,
            proof,
        })
    }
}
