//! What a sitting member owes the chain, by the newest state. The state has all that was said, so a restart changes nothing.

use quorate_types::{
    Committee, Decode, EncryptionKey, Epoch, Height, IdentityKey, ShardId, ValidatorIndex,
};

use super::record::{Ceremony, Enrolments, Named, Progress, Sitter, piece};
use super::vacant::{self, OfShard};
use super::{Case, Pieces, ceremony, epoch_of_ceremony, epochs};
use crate::state::Snapshot;

/// After how many heights another member deals, while too few have.
const STAND_IN_AFTER: u64 = 100;

/// The next duty of a member.
pub enum Owed {
    /// To enrol with a fresh encryption key, under a greater number than this.
    Enrol {
        /// The next committee's epoch.
        epoch: Epoch,
        /// The number of its enrolment before.
        after: u64,
    },
    /// To deal, or to go on with the dealing that it has begun with.
    Deal {
        /// The ceremony.
        case: Case,
        /// The first part that is missing.
        part: u16,
    },
    /// To take its next share from the dealings, keep it, and say so.
    Ready {
        /// The ceremony.
        case: Case,
        /// What the state has of it.
        ceremony: Box<Ceremony>,
        /// Which member of the next committee it is.
        member: ValidatorIndex,
    },
}

/// What the holder of an identity owes. `keys` are the encryption keys that it has at hand.
#[must_use]
pub fn owed(state: &Snapshot, own: &IdentityKey, keys: &[EncryptionKey]) -> Option<Owed> {
    let sitting = state.sitting_committee()?;
    sitting.index_of(own)?;
    let epoch = Epoch(sitting.epoch().0.saturating_add(1));
    let running = ceremony(state).filter(|(ceremony, _)| ceremony.epoch == epoch);
    let running = running.filter(|(ceremony, _)| !ceremony.may_fall_back_on(own));
    let Some((ceremony, dealers)) = running else {
        let after = enrolled(state).owed(own, keys, state.height())?;
        return Some(Owed::Enrol { epoch, after });
    };
    let case = state.rules().judge().case(&ceremony, &dealers)?;
    if ceremony.made.is_some() {
        let member = ceremony.index_of(own)?;
        let ready = ceremony.ready.iter().any(|holder| holder.member == member);
        let ceremony = Box::new(ceremony);
        return (!ready).then_some(Owed::Ready {
            case,
            ceremony,
            member,
        });
    }
    let dealer = case.terms().dealer_of(own)?;
    let dealt = ceremony.dealt(dealer);
    if dealt.is_some_and(|dealt| dealt.complete.is_some())
        || case.suffices(&ceremony)
        || !is_its_turn(state.height(), &ceremony, &case, &sitting, own)
    {
        return None;
    }
    let part = dealt.map_or(0, |dealt| dealt.parts);
    Some(Owed::Deal { case, part })
}

/// What a member of the beacon's committee owes a shard where nobody sits: its dealing, from this part on.
#[must_use]
pub fn owed_to_lost(state: &Snapshot, own: &IdentityKey) -> Option<(Case, u16)> {
    let sitting = state.sitting_committee()?;
    let mut lost = running_for_lost(state);
    lost.find_map(|(_, ceremony, case)| {
        let dealer = case.terms().dealer_of(own)?;
        let dealt = ceremony.dealt(dealer);
        let is_done = dealt.is_some_and(|dealt| dealt.complete.is_some());
        let is_owed = !is_done
            && !case.suffices(&ceremony)
            && is_its_turn(state.height(), &ceremony, &case, &sitting, own);
        is_owed.then(|| (case, dealt.map_or(0, |dealt| dealt.parts)))
    })
}

/// The ceremonies on the beacon's chain that have made no key for a lost shard yet.
fn running_for_lost(state: &Snapshot) -> impl Iterator<Item = (ShardId, Ceremony, Case)> {
    vacant::lost(state).filter_map(|(seats, _)| {
        let (ceremony, dealers) = ceremony(&OfShard(state, seats.shard))?;
        let case = state.rules().judge().case(&ceremony, &dealers)?;
        let runs = ceremony.made.is_none() && ceremony.epoch == seats.epoch;
        runs.then_some((seats.shard, ceremony, case))
    })
}

/// As many deal as are needed, others each time in another epoch. Somebody stands in for those who are away.
fn is_its_turn(
    height: Height,
    ceremony: &Ceremony,
    case: &Case,
    sitting: &Committee,
    own: &IdentityKey,
) -> bool {
    // Newcomers have no blocks to deal in.
    let members = sitting.members().iter().map(|member| &member.identity);
    let able = members.filter(|member| case.terms().dealer_of(member).is_some());
    let able: Vec<(u64, &IdentityKey)> = (0..).zip(able).collect();
    let own = able.iter().find(|(_, member)| *member == own);
    let (Some((place, _)), Some((last, _))) = (own, able.last()) else {
        return false;
    };
    let rank = (place + ceremony.epoch.0 % (last + 1)) % (last + 1);
    let spare = (rank + 1).saturating_sub(u64::from(case.terms().dealings_needed()));
    height.0 >= ceremony.began.0.saturating_add(spare * STAND_IN_AFTER)
}

fn enrolled(state: &Snapshot) -> Enrolments {
    let bytes = state.piece(piece::ENROLLED);
    let enrolled = bytes.and_then(|bytes| Enrolments::from_bytes(&bytes).ok());
    enrolled.unwrap_or_default()
}

/// The newest ceremony of a chain, with what is known of its dealings.
#[must_use]
pub fn case(state: &Snapshot) -> Option<(Ceremony, Case)> {
    let (ceremony, dealers) = ceremony(state)?;
    let case = state.rules().judge().case(&ceremony, &dealers)?;
    Some((ceremony, case))
}

/// Looks at dealings before everybody has to wait for it: see [`Case`].
pub fn look_ahead(state: &Snapshot) {
    let own = ceremony(state).filter(|(it, _)| it.made.is_none());
    let own = own.and_then(|(ceremony, dealers)| {
        let case = state.rules().judge().case(&ceremony, &dealers)?;
        Some((ceremony, case))
    });
    if let Some((ceremony, case)) = own {
        look_at(state, &ceremony, &case);
    }
    for (shard, ceremony, case) in running_for_lost(state) {
        look_at(&OfShard(state, shard), &ceremony, &case);
    }
}

fn look_at(pieces: &dyn Pieces, ceremony: &Ceremony, case: &Case) {
    if case.suffices(ceremony) {
        let _ = case.sum(pieces, ceremony);
        return;
    }
    let waiting = ceremony.dealings.iter();
    let waiting = waiting.filter(|dealt| dealt.complete.is_some() && dealt.judged.is_none());
    for dealt in waiting {
        let _ = case.valid(pieces, dealt.dealer);
    }
}

/// Whether somebody is named for the next committee, or its ceremony is under way: what follows is counted in heights.
#[must_use]
pub fn is_changing(state: &Snapshot, sitting: &Committee) -> bool {
    let named = |member| {
        let bytes = state.piece(piece::named(member));
        let named = bytes.and_then(|bytes| Named::from_bytes(&bytes).ok());
        named.is_some_and(|named| !named.seats.is_empty())
    };
    let next = Epoch(sitting.epoch().0.saturating_add(1));
    epoch_of_ceremony(state) == Some(next) || sitting.indices().any(named)
}

/// How far the committee's change is. None where it does not change by itself.
#[must_use]
pub fn progress(state: &Snapshot) -> Option<Progress> {
    let sitting = state.sitting_committee()?;
    let epoch = Epoch(sitting.epoch().0.saturating_add(1));
    let sitters = sitting.indices().zip(sitting.members());
    let sitters = sitters.map(|(index, member)| Sitter {
        identity: member.identity,
        named: state
            .piece(piece::named(index))
            .and_then(|bytes| Decode::from_bytes(&bytes).ok()),
    });
    let running = ceremony(state).filter(|(ceremony, _)| ceremony.epoch == epoch);
    Some(Progress {
        epoch,
        height: state.height(),
        is_drawn: state.rules().beacon().is_some(),
        sitting: sitters.collect(),
        quorum: sitting.quorum(),
        enrolled: enrolled(state),
        ceremony: running.map(|(ceremony, _)| ceremony),
        record: epochs::newest(state),
    })
}
