//! Batches of a journal that is lost.
//!
//! Some may still be on their way, with the numbers that a new journal would give its first ones. The chain's state does not say which
//! of two it has executed, so the trades of the other would never end. Hence nothing is matched until they have expired.
//!
//! One that comes later still was signed while this venue ran: the journal is not lost, but another process's, and a batch from here
//! would end that one.

use quorate_settlement::Clock;
use quorate_types::Round;

use crate::limits::BATCH_ROUNDS;

/// What a venue whose journal has no batch knows of those that its account has signed.
#[derive(Debug, Default)]
pub(super) struct Earlier {
    /// How many the chain has executed.
    executed: u64,
    /// Since the last of them.
    wait: Wait,
    /// Since the first view.
    first: Option<Wait>,
    /// Whether one was executed when that wait was over.
    has_rival: bool,
}

/// For the expiry of all batches that were signed before it began.
#[derive(Clone, Copy, Debug, Default)]
enum Wait {
    /// For a view of this millisecond or a later one: the last batch may have been signed at a round that older views do not have.
    View(u64),
    /// For a round after this one.
    Round(Round),
    #[default]
    Over,
}

impl Wait {
    fn see(&mut self, clock: &Clock, now_ms: u64) {
        *self = match *self {
            Self::View(since_ms) if clock.now_ms >= since_ms => {
                Self::Round(clock.round.forward(BATCH_ROUNDS))
            }
            // The venue's clock may have been ahead.
            Self::View(since_ms) => Self::View(since_ms.min(now_ms)),
            Self::Round(last) if clock.round > last => Self::Over,
            wait => wait,
        };
    }

    const fn is_over(self) -> bool {
        matches!(self, Self::Over)
    }
}

impl Earlier {
    /// Learns that so many batches were executed at this time of the chain. One more than before starts the wait again.
    pub(super) fn see(&mut self, executed: u64, clock: &Clock, now_ms: u64) {
        let first = self.first.get_or_insert(Wait::View(now_ms));
        if executed > self.executed {
            self.has_rival |= first.is_over();
            (self.executed, self.wait) = (executed, Wait::View(now_ms));
        }
        first.see(clock, now_ms);
        self.wait.see(clock, now_ms);
    }

    pub(super) const fn may_come(&self) -> bool {
        !self.wait.is_over()
    }

    pub(super) const fn has_rival(&self) -> bool {
        self.has_rival
    }
}
