//! Keys that this process has made, and the shares that they have opened. No earlier run has had such a share, so none has signed in its
//! term: there a lost disk has nothing to forget (ADR 0010). No file could tell that, for any may be a copy.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorate_types::{EncryptionKey, ThresholdKey};

/// How many of the newest are remembered. An older one counts as one that was found.
const KEPT: usize = 16;

static KEYS: Newest<EncryptionKey> = Newest::new();
static SHARES: Newest<ThresholdKey> = Newest::new();

pub(crate) fn note_key(key: EncryptionKey) {
    KEYS.note(key);
}

/// The secret of `key` has opened a share.
pub(crate) fn note_share(share: ThresholdKey, key: &EncryptionKey) {
    if KEYS.lock().contains(key) {
        SHARES.note(share);
    }
}

pub(crate) fn is_fresh(share: &ThresholdKey) -> bool {
    SHARES.lock().contains(share)
}

struct Newest<T>(Mutex<VecDeque<T>>);

impl<T> Newest<T> {
    const fn new() -> Self {
        Self(Mutex::new(VecDeque::new()))
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<T>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, new: T) {
        let mut newest = self.lock();
        newest.push_front(new);
        newest.truncate(KEPT);
    }
}
