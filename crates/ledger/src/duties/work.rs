//! Who works for the chain: every hundred heights it is noted whose blocks the commit has. By that the sitting members share what the term
//! has collected in fees.

use quorate_types::{AccountId, Decode, RulesNumber, SortedSet, ValidatorIndex};

use super::record::{Work, piece};
use super::{Duties, Pieces};
use crate::state::Snapshot;

/// The first rules under which fees go to whoever works.
const SHARED_FROM: RulesNumber = RulesNumber(2);

impl Duties<'_> {
    /// Notes who has a block in a commit at which it is looked.
    pub(crate) fn note_work(&mut self, authors: &SortedSet<ValidatorIndex>) {
        let known: Option<Work> = self.read(piece::WORK);
        let mut work = known.unwrap_or_default().0;
        work.resize(self.sitting.size().into(), 0);
        for (member, times) in self.sitting.indices().zip(&mut work) {
            *times = times.saturating_add(u32::from(authors.contains(&member)));
        }
        self.write(piece::WORK, &Work(work));
    }
}

/// Whether anybody pays for what the chain does, and members share that.
pub(crate) fn is_paid(state: &Snapshot) -> bool {
    state.rules_number() >= SHARED_FROM && state.rules().collects_fees()
}

/// The sitting members' own accounts, and how often each was found at work in this term.
pub(crate) fn done(state: &Snapshot) -> Vec<(AccountId, u32)> {
    let bytes = state.piece(piece::WORK);
    let work = bytes.and_then(|bytes| Work::from_bytes(&bytes).ok());
    let Some((work, sitting)) = work.zip(state.known_committee()) else {
        return Vec::new();
    };
    let members = sitting.members().iter().zip(work.0);
    let accounts = members.map(|(member, times)| (AccountId::derive(&member.identity, 0), times));
    accounts.collect()
}
