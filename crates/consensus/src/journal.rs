//! What was decided about slots: counted, and for tests also looked up.

#[cfg(any(test, feature = "test-utils"))]
use quorate_types::PagedMap;
use quorate_types::{Round, ValidatorIndex};

use crate::rule::Decision;
use crate::status::Decided;

/// Most decisions that tests can look back at.
#[cfg(any(test, feature = "test-utils"))]
const LOOKED_BACK_AT: usize = 4096;

/// The decisions so far.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    decided: Decided,
    #[cfg(any(test, feature = "test-utils"))]
    last: PagedMap<(Round, ValidatorIndex), (Decision, bool)>,
}

impl Journal {
    /// Notes a decision that was just made, and whether it was so directly.
    pub(crate) fn note(
        &mut self,
        round: Round,
        author: ValidatorIndex,
        decision: Decision,
        direct: bool,
    ) {
        let decided = &mut self.decided;
        let counter = match (decision, direct) {
            (Decision::Commit(_), true) => &mut decided.direct_commits,
            (Decision::Commit(_), false) => &mut decided.indirect_commits,
            (Decision::Skip, true) => &mut decided.direct_skips,
            (Decision::Skip, false) => &mut decided.indirect_skips,
        };
        *counter += 1;
        #[cfg(any(test, feature = "test-utils"))]
        {
            self.last.insert((round, author), (decision, direct));
            while self.last.len() > LOOKED_BACK_AT {
                self.last.pop_first();
            }
        }
        #[cfg(not(any(test, feature = "test-utils")))]
        let _ = (round, author);
    }

    pub(crate) const fn decided(&self) -> Decided {
        self.decided
    }

    /// What was decided about a slot, and whether directly.
    #[cfg(any(test, feature = "test-utils"))]
    pub(crate) fn decision(
        &self,
        round: Round,
        author: ValidatorIndex,
    ) -> Option<(Decision, bool)> {
        self.last.get(&(round, author)).copied()
    }
}
