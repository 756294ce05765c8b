//! Batches of a journal that is lost.
//!
//! Some may still be on their way, with the numbers that a new journal would give its first ones. The chain's state does not say which
//! of two it has executed, so the trades of the other would never end. Hence nothing is matched until they have expired.

use quorate_settlement::Clock;
use quorate_types::Round;

use crate::limits::BATCH_ROUNDS;

/// What a venue whose journal has no batch knows of those that its account has signed.
#[derive(Debug, Default)]
pub(super) struct Earlier {
    /// How many the chain has executed.
    executed: u64,
    wait: Option<Wait>,
}

#[derive(Clone, Copy, Debug)]
enum Wait {
    /// For a view of this millisecond or a later one: the last batch may have been signed at a round that older views do not have.
    View(u64),
    /// For a round after this one.
    Round(Round),
}

impl Earlier {
    /// Learns that so many batches were executed at this time of the chain. One more than before starts the wait again.
    pub(super) fn see(&mut self, executed: u64, clock: &Clock, now_ms: u64) {
        if executed > self.executed {
            (self.executed, self.wait) = (executed, Some(Wait::View(now_ms)));
        }
        self.wait = match self.wait {
            Some(Wait::View(since_ms)) if clock.now_ms >= since_ms => {
                Some(Wait::Round(clock.round.forward(BATCH_ROUNDS)))
            }
            // The venue's clock may have been ahead.
            Some(Wait::View(since_ms)) => Some(Wait::View(since_ms.min(now_ms))),
            Some(Wait::Round(last)) if clock.round > last => None,
            wait => wait,
        };
    }

    pub(super) const fn may_come(&self) -> bool {
        self.wait.is_some()
    }
}
