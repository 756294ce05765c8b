//! Keys that this process has made, and the shares that they have opened and that it has not run with. Nobody has signed in the term of
//! such a share: there a lost disk has nothing to forget (ADR 0010). No file could tell that, for any may be a copy.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorate_types::{EncryptionKey, ThresholdKey};

/// How many of the newest keys are remembered. An older one counts as one that was found. Whoever enrols with a beacon that orders
/// nothing makes one every few seconds, and the first may stand.
const KEPT: usize = 4_096;

/// Of the process, which outlives the validator of a term.
static MADE: Mutex<Fresh> = Mutex::new(Fresh(VecDeque::new()));

/// What this process knows.
pub(crate) fn made() -> MutexGuard<'static, Fresh> {
    MADE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Keys, the newest first, each with the shares that it has opened.
#[derive(Default)]
pub(crate) struct Fresh(VecDeque<(EncryptionKey, BTreeSet<ThresholdKey>)>);

impl Fresh {
    pub(crate) fn note_key(&mut self, key: EncryptionKey) {
        self.0.push_front((key, BTreeSet::new()));
        self.0.truncate(KEPT);
    }

    /// The secret of `key` has opened a share.
    pub(crate) fn note_share(&mut self, share: ThresholdKey, key: &EncryptionKey) {
        if let Some((_, opened)) = self.0.iter_mut().find(|(made, _)| made == key) {
            opened.insert(share);
        }
    }

    /// Something may be signed in the share's term from now on. Its key goes too, which could open it again.
    pub(crate) fn note_use(&mut self, share: &ThresholdKey) {
        self.0.retain(|(_, opened)| !opened.contains(share));
    }

    pub(crate) fn has(&self, share: &ThresholdKey) -> bool {
        self.0.iter().any(|(_, opened)| opened.contains(share))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_fresh_from_a_key_made_here_until_it_is_used() {
        let [made, found] = [1, 2].map(|byte| EncryptionKey([byte; _]));
        let share = ThresholdKey([3; _]);
        let mut fresh = Fresh::default();
        fresh.note_key(made);
        fresh.note_share(share, &found);
        assert!(!fresh.has(&share));
        fresh.note_share(share, &made);
        assert!(fresh.has(&share));
        // One key may serve two ceremonies.
        fresh.note_share(ThresholdKey([4; _]), &made);
        fresh.note_use(&share);
        assert!(!fresh.has(&share));
        fresh.note_share(share, &made);
        assert!(
            !fresh.has(&share),
            "opened again, it has signed all the same"
        );
    }
}
