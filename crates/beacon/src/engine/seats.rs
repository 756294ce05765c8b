//! Whom the beacon has drawn for a shard that has not gone over to them yet, as the shard's own members are told.
//!
//! Each stands in a piece of its own of the beacon's certified state, so that whoever has the beacon's key can verify it. The members name
//! on their own log who sits next ([`DrawnSeats::next`]), and the beacon takes whoever then sits if they may ([`DrawnSeats::allows`]).

use alloc::vec::Vec;

use quorate_types::limits::COMMITTEE_MIN;
use quorate_types::{
    CodecError, Decode, Encode, Epoch, Height, IdentityKey, NextCommittee, Reader, ShardId,
    StateKey, encode_list, require_ascending,
};

use super::shortfall::Shortfall;
use crate::quorum::{QuorumRule, faults};

/// Who is to sit in a shard next. It stays until the shard has gone over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrawnSeats {
    /// The shard.
    pub shard: ShardId,
    /// The next committee's epoch, by the shard's own count.
    pub epoch: Epoch,
    /// The beacon's epoch that it is drawn for.
    pub drawn: Epoch,
    /// The height of the beacon from which on nobody waits for newcomers that have not enrolled.
    pub until: Height,
    /// The quorum, in thousandths of the committee, unless n - f is more.
    pub quorum_per_mille: u32,
    /// Whether nobody sits there any more, and whoever was drawn gets a key on the beacon's log.
    pub is_vacant: bool,
    /// What raises the quorum of whoever follows on those who sit.
    pub shortfall: Option<Shortfall>,
    /// Who was drawn, ascending.
    pub members: Vec<IdentityKey>,
    /// Who sits and was not registered for the draw, having left or been ejected; ascending.
    pub departed: Vec<IdentityKey>,
}

/// A committee that is to be named.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextSeats {
    /// Its members, ascending.
    pub seats: Vec<IdentityKey>,
    /// How many of them sign.
    pub quorum: u16,
}

impl DrawnSeats {
    /// Where the beacon's state has it: it fits into one piece.
    #[must_use]
    pub const fn key(shard: ShardId) -> StateKey {
        StateKey::Beacon(Self::section(shard) << 16)
    }

    /// The number of its section: above those of all else, however many shards there are.
    pub(super) const fn section(shard: ShardId) -> u32 {
        0x1000 + shard.0
    }

    /// Who sits next, if these sit and only newcomers of whom `comes` is true can be had.
    ///
    /// Seats that rotate in one turn change hands together or not at all, or liars would stay while liars come. So while a newcomer is late
    /// the others only get seats that are empty, or whose members have `departed`.
    ///
    /// As many stay as can go on without newcomers: the next quorum, and 2f + 1 of those who sit. So there always is a next committee, if
    /// only of those who sit: none only if they could not be drawn at all.
    ///
    /// Of those who have `departed` as few stay as can be, though newcomers must wait for it. They no longer count for their operator, who
    /// would else gain a seat with each identity that it replaces.
    #[must_use]
    pub fn next(
        &self,
        sitting: &[IdentityKey],
        comes: impl Fn(&IdentityKey) -> bool,
    ) -> Option<NextSeats> {
        let newcomers = self.members.iter().filter(|it| !sitting.contains(it));
        let mut newcomers: Vec<&IdentityKey> = newcomers.collect();
        // Another one is first in each term, or a dead one would keep out those behind it.
        let first = self
            .epoch
            .0
            .checked_rem(newcomers.len().try_into().ok()?)
            .unwrap_or(0);
        newcomers.rotate_left(usize::try_from(first).ok()?);
        // Who is not named here cannot enrol, and is not late.
        let planned = self.fill(sitting, &newcomers, true)?;
        let is_there = |seat: &IdentityKey| sitting.contains(seat) || comes(seat);
        if planned.seats.iter().all(is_there) {
            return Some(planned);
        }
        newcomers.retain(|newcomer| comes(newcomer));
        self.fill(sitting, &newcomers, false)
    }

    /// The next committee, with as many of these newcomers as it can take; registered members leave only if it `rotates`.
    fn fill(
        &self,
        sitting: &[IdentityKey],
        newcomers: &[&IdentityKey],
        rotates: bool,
    ) -> Option<NextSeats> {
        let is_drawn = |member: &&IdentityKey| self.members.binary_search(member).is_ok();
        let has_departed = |member: &IdentityKey| self.departed.binary_search(member).is_ok();
        let (mut from, mut leaving): (Vec<&IdentityKey>, Vec<&IdentityKey>) =
            sitting.iter().partition(is_drawn);
        leaving.sort_unstable_by_key(|member| (has_departed(member), *member));
        let registered = from.len() + leaving.partition_point(|member| !has_departed(member));
        let kept = if rotates { from.len() } else { registered };
        let needed = kept.max(2 * usize::from(faults_of(sitting.len())) + 1);
        let open = newcomers.len().min(self.members.len().saturating_sub(kept));
        from.extend(leaving);
        let size = self.members.len().min(sitting.len());
        for most in registered.max(needed)..=sitting.len() {
            for count in (size.saturating_sub(most)..=open).rev() {
                let least = needed.max(self.members.len().saturating_sub(count));
                for stay in least.min(most)..=most {
                    let quorum = self.quorum(stay + count);
                    let Some(quorum) = quorum.filter(|quorum| usize::from(*quorum) <= stay) else {
                        continue;
                    };
                    let seats = from.iter().take(stay).chain(newcomers.iter().take(count));
                    let mut seats: Vec<IdentityKey> = seats.map(|member| **member).collect();
                    seats.sort_unstable();
                    return Some(NextSeats { seats, quorum });
                }
            }
        }
        None
    }

    /// Whether this committee may follow on `sitting`: nobody sits who neither was drawn nor sat, who sat and was drawn does, and newcomers
    /// that are missing leave no seat empty.
    #[must_use]
    pub fn allows(&self, sitting: &[IdentityKey], next: &[IdentityKey]) -> bool {
        let is_drawn = |member: &IdentityKey| self.members.binary_search(member).is_ok();
        let known = |member: &IdentityKey| is_drawn(member) || sitting.contains(member);
        let mut staying = sitting.iter().filter(|member| is_drawn(member));
        next.iter().all(known)
            && staying.all(|member| next.contains(member))
            && next.len() >= self.members.len().min(sitting.len())
    }

    /// q of a next committee of this size, unless it is none.
    #[must_use]
    pub fn quorum(&self, size: usize) -> Option<u16> {
        self.quorum_with(size, self.shortfall)
    }

    /// q of a lost shard's committee, to which so many of those who were drawn have come.
    #[must_use]
    pub fn founders_quorum(&self, size: usize) -> Option<u16> {
        self.quorum_with(size, Some(Shortfall::of(size, self.members.len())?))
    }

    fn quorum_with(&self, size: usize, shortfall: Option<Shortfall>) -> Option<u16> {
        let size = u16::try_from(size).ok()?;
        if !(COMMITTEE_MIN..=NextCommittee::MEMBERS_MAX).contains(&size) {
            return None;
        }
        let rule = QuorumRule::per_mille(self.quorum_per_mille).ok()?;
        let usual = u16::try_from(rule.quorum(size.into()).ok()?).ok()?;
        let shortfall = shortfall.and_then(|shortfall| shortfall.with(size));
        Some(usual.max(shortfall.map_or(0, |shortfall| size.saturating_sub(shortfall.spare))))
    }
}

fn faults_of(members: usize) -> u16 {
    let members = u32::try_from(members).unwrap_or(u32::MAX);
    u16::try_from(faults(members)).unwrap_or(u16::MAX)
}

impl Encode for DrawnSeats {
    fn encode(&self, out: &mut Vec<u8>) {
        self.shard.encode(out);
        self.epoch.encode(out);
        self.drawn.encode(out);
        self.until.encode(out);
        self.quorum_per_mille.encode(out);
        Shortfall::encode_with_flag(self.is_vacant, self.shortfall, out);
        encode_list(&self.members, out);
        encode_list(&self.departed, out);
    }
}

impl Decode for DrawnSeats {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let shard = Decode::decode(reader)?;
        let epoch = Decode::decode(reader)?;
        let drawn = Decode::decode(reader)?;
        let until = Decode::decode(reader)?;
        let quorum_per_mille = Decode::decode(reader)?;
        let (is_vacant, shortfall) = Shortfall::decode_with_flag(reader, "vacancy")?;
        let seats = Self {
            shard,
            epoch,
            drawn,
            until,
            quorum_per_mille,
            is_vacant,
            shortfall,
            members: reader.list("drawn members", NextCommittee::MEMBERS_MAX.into())?,
            departed: reader.list("departed members", NextCommittee::MEMBERS_MAX.into())?,
        };
        require_ascending(&seats.members, "drawn members")?;
        require_ascending(&seats.departed, "departed members")?;
        Ok(seats)
    }
}
