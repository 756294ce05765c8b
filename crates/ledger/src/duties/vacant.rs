//! Where nobody sits any more: committees of lost shards get their keys on the beacon's log (SH20).
//!
//! Who was drawn enrols here, and the beacon's own members deal, for those who are to sit have no blocks. It is a ceremony like that of the
//! beacon's own committee, in pieces of its own. When enough have their shares, the beacon hears of them.

use std::sync::Arc;

use quorate_beacon::DrawnSeats;
use quorate_dkg::{Keys, check_address};
use quorate_types::{
    CeremonyId, ChainId, Committee, Deal, Decode, DomainTag, Encode, Enrol, Epoch, Height,
    IdentityKey, Member, PagedMap, Ready, RejectCode, Sha256, ShardId, ValidatorIndex,
};

use super::going_on::{Looked, look, require_signed};
use super::judge::{Case, Pieces, ceremony};
use super::least_quorum;
use super::record::{Ceremony, ENROLLED_FOR, Enrolments, Makers, Seat, piece};
use crate::state::Snapshot;

/// What a commit does about one lost shard.
pub(super) struct Vacancy<'a> {
    state: &'a Snapshot,
    seats: DrawnSeats,
    chain: ChainId,
    height: Height,
    changed: PagedMap<u32, Option<Arc<[u8]>>>,
}

/// The pieces of one lost shard, in the state of the beacon's chain.
pub struct OfShard<'a>(pub &'a Snapshot, pub ShardId);

impl Pieces for OfShard<'_> {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        self.0.piece(piece::of_shard(self.1, number))
    }
}

impl Pieces for Vacancy<'_> {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        match self.changed.get(&number) {
            Some(changed) => changed.clone(),
            None => OfShard(self.state, self.seats.shard).piece(number),
        }
    }
}

/// The committee that has its key for a lost shard, of those who were drawn for this epoch of the beacon's, whether the beacon has heard of it
/// or not.
#[must_use]
pub fn founded(state: &Snapshot, shard: ShardId, drawn: Epoch) -> Option<Committee> {
    let pieces = OfShard(state, shard);
    let of = Epoch::from_bytes(&pieces.piece(piece::DRAWN)?).ok();
    let committee = pieces
        .piece(piece::SUCCESSOR)
        .filter(|_| of == Some(drawn))?;
    Committee::from_bytes(&committee).ok()
}

/// The lost shards that wait for a committee.
pub(super) fn lost(state: &Snapshot) -> impl Iterator<Item = (DrawnSeats, ChainId)> {
    let ruled = state.rules().ruled().iter();
    ruled.filter_map(|(shard, chain)| {
        let seats = state.drawn_seats(*shard)?;
        seats.is_vacant.then_some((seats, *chain))
    })
}

/// Whether there are any.
pub(crate) fn are_there(state: &Snapshot) -> bool {
    lost(state).next().is_some()
}

impl<'a> Vacancy<'a> {
    /// Those of all shards, with the commit of this height.
    pub(super) fn all(state: &'a Snapshot, height: Height) -> Vec<Self> {
        let all = lost(state).map(|(seats, chain)| {
            let mut vacancy = Self {
                state,
                seats,
                chain,
                height,
                changed: PagedMap::new(),
            };
            let drawn = vacancy.seats.drawn;
            if vacancy.read::<Epoch>(piece::DRAWN) != Some(drawn) {
                // Others were drawn: what those before have done is of no use.
                vacancy.clear();
                vacancy.write(piece::DRAWN, &drawn);
            }
            vacancy
        });
        all.collect()
    }

    pub(super) fn is_of(&self, chain: &ChainId) -> bool {
        self.chain == *chain
    }

    /// Whether this is its ceremony.
    pub(super) fn holds(&self, id: CeremonyId) -> bool {
        let ceremony: Option<Ceremony> = self.read(piece::CEREMONY);
        ceremony.is_some_and(|ceremony| ceremony.id == id)
    }

    pub(super) fn enrol(&mut self, enrol: Enrol, checked: &mut bool) -> Result<(), RejectCode> {
        if enrol.epoch != self.seats.epoch {
            return Err(RejectCode::OtherEpoch);
        }
        check_address(&enrol.address).map_err(|_| RejectCode::BadEncoding)?;
        if self.seats.members.binary_search(&enrol.identity).is_err() {
            return Err(RejectCode::NoValidator);
        }
        if self.piece(piece::CEREMONY).is_some() {
            return Err(RejectCode::HasSuccessor);
        }
        let mut enrolled: Enrolments = self.read(piece::ENROLLED).unwrap_or_default();
        let mut known = enrolled.0.iter();
        if let Some(known) = known.find(|known| known.seat.identity == enrol.identity) {
            if known.sequence >= enrol.sequence {
                return Err(RejectCode::BadSequence);
            }
            if self.height.0 < known.height.0.saturating_add(ENROLLED_FOR) {
                return Err(RejectCode::DoneAlready);
            }
        }
        let context =
            Enrol::context_of_draw(&self.chain, enrol.epoch, &enrol.identity, self.seats.drawn);
        require_signed(&enrol, &context, checked)?;
        enrolled.require_own(&enrol, &[])?;
        enrolled.put(enrol, self.height);
        self.write(piece::ENROLLED, &enrolled);
        Ok(())
    }

    /// Takes a part of a dealing from a member of the beacon's committee.
    pub(super) fn deal(&mut self, deal: Deal, author: &IdentityKey) -> Result<(), RejectCode> {
        let (mut ceremony, dealers) = ceremony(self).ok_or(RejectCode::OtherEpoch)?;
        if ceremony.made.is_some() {
            return Err(RejectCode::HasSuccessor);
        }
        let dealer = dealers.index_of(author).ok_or(RejectCode::NoValidator)?;
        let place = ceremony.take_part(dealer, &deal, self.height)?;
        self.changed.insert(place, Some(deal.bytes.into()));
        self.write(piece::CEREMONY, &ceremony);
        Ok(())
    }

    /// Takes the word of somebody who is to sit that it has its share.
    pub(super) fn held(
        &mut self,
        member: ValidatorIndex,
        ready: &Ready,
        checked: &mut bool,
    ) -> Result<(), RejectCode> {
        let (mut ceremony, dealers) = ceremony(self).ok_or(RejectCode::OtherEpoch)?;
        if member.position() >= ceremony.seats.len() {
            return Err(RejectCode::NoValidator);
        }
        let case = self.case(&ceremony, &dealers);
        ceremony.take_holder(case, member, ready, checked)?;
        self.write(piece::CEREMONY, &ceremony);
        if ceremony.is_over()
            && let Some(made) = &ceremony.made
            && let Some(committee) = self.committee(&ceremony, &made.keys)
        {
            self.write(piece::SUCCESSOR, &committee);
        }
        Ok(())
    }

    fn committee(&self, ceremony: &Ceremony, keys: &Keys) -> Option<Committee> {
        let members = ceremony.seats.iter().zip(&keys.shares);
        let members = members.map(|(seat, share_key)| Member {
            identity: seat.identity,
            share_key: *share_key,
        });
        let (shard, quorum) = (self.seats.shard, Some(ceremony.quorum));
        let (epoch, members) = (ceremony.epoch, members.collect());
        Committee::new(self.chain, shard, epoch, quorum, keys.group, members).ok()
    }

    /// Writes what a ceremony leaves that is over.
    #[cfg(feature = "test-utils")]
    pub(super) fn stage(&mut self, founders: &Committee) {
        self.write(piece::SUCCESSOR, founders);
    }

    /// What follows at the end of a commit of the beacon's committee.
    pub(super) fn go_on(&mut self, sitting: &Committee) {
        if self.piece(piece::SUCCESSOR).is_some() {
            return;
        }
        let Some((mut ceremony, dealers)) = ceremony(self) else {
            self.begin(sitting);
            return;
        };
        let case = self.case(&ceremony, &dealers);
        match case.map(|case| look(&case, self, &mut ceremony, self.height)) {
            Some(Looked::Nothing) => {}
            Some(Looked::News) => self.write(piece::CEREMONY, &ceremony),
            // All enrol again: each key serves one ceremony.
            Some(Looked::Void) | None => self.clear(),
        }
    }

    /// Begins when all have enrolled who were drawn; once they were waited for long enough, with as many as must be honest.
    fn begin(&mut self, dealers: &Committee) {
        let enrolled: Enrolments = self.read(piece::ENROLLED).unwrap_or_default();
        let (found, drawn) = (enrolled.0.len(), self.seats.members.len());
        let least = least_quorum(u16::try_from(drawn).unwrap_or(u16::MAX));
        let enough = self.height >= self.seats.until && found >= usize::from(least);
        let Some(quorum) = self
            .seats
            .founders_quorum(found)
            .filter(|_| enough || found == drawn)
        else {
            return;
        };
        let seats = enrolled.0.into_iter().map(|enrolled| enrolled.seat);
        let mut ceremony = Ceremony {
            epoch: self.seats.epoch,
            id: CeremonyId([0; 32]),
            began: self.height,
            makers: Makers::Beacon,
            quorum,
            seats: seats.collect::<Vec<Seat>>(),
            dealings: Vec::new(),
            made: None,
            ready: Vec::new(),
        };
        let hash = Sha256::new(DomainTag::OrderedCeremony).chain(dealers.hash());
        let hash = hash.chain(self.chain).chain(ceremony.to_bytes());
        ceremony.id = CeremonyId(hash.finish());
        self.write(piece::CEREMONY, &ceremony);
        self.write(piece::DEALERS, dealers);
    }

    /// Forgets all of it.
    fn clear(&mut self) {
        if let Some((ceremony, _)) = ceremony(self) {
            for dealt in &ceremony.dealings {
                for part in 0..dealt.parts {
                    self.changed.insert(piece::part(dealt.dealer, part), None);
                }
            }
        }
        for number in [
            piece::CEREMONY,
            piece::DEALERS,
            piece::ENROLLED,
            piece::SUCCESSOR,
        ] {
            self.changed.insert(number, None);
        }
    }

    fn case(&self, ceremony: &Ceremony, dealers: &Committee) -> Option<Case> {
        self.state.rules().judge().case(ceremony, dealers)
    }

    /// What changes, by the numbers that the pieces have on the beacon's chain.
    pub(super) fn changes(self) -> impl Iterator<Item = (u32, Option<Arc<[u8]>>)> {
        let shard = self.seats.shard;
        let changed = self.changed.into_iter();
        changed.map(move |(number, bytes)| (piece::of_shard(shard, number), bytes))
    }

    fn read<T: Decode>(&self, number: u32) -> Option<T> {
        T::from_bytes(&self.piece(number)?).ok()
    }

    fn write(&mut self, number: u32, value: &impl Encode) {
        self.changed.insert(number, Some(value.to_bytes().into()));
    }
}
