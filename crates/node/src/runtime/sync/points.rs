//! The heights at which others can join at this node.

use std::sync::{Arc, Mutex, MutexGuard};

use quorate_ledger::{Execution, Snapshot};
use quorate_sync::{CommitRecord, Offers};
use quorate_types::{Commit, Header, Height, TermStart, Timestamp, ValidatorIndex};

/// Heights between two points: a joining validator catches up at most so many, plus what passes while it fetches the state.
const POINT_HEIGHTS: u64 = 128;

/// [`Offers`] that threads share.
pub(crate) struct Points(Mutex<Offers>);

impl Points {
    /// Points of a term. Others can join at once at the state that this node begins with: where the term begins, or at the last
    /// checkpoint, whose `tail` was stored.
    pub(crate) fn new(
        gc_depth: u64,
        start: TermStart,
        head: &Header,
        state: Snapshot,
        tail: Vec<CommitRecord>,
    ) -> Self {
        let mut offers = Offers::new(gc_depth, POINT_HEIGHTS, start.height);
        if head.height > start.height {
            offers.resume(head, state, tail);
        } else if head.height > Height(0) {
            offers.begin(start, state);
        }
        Self(Mutex::new(offers))
    }

    /// What others need besides the newest state to join there.
    pub(crate) fn tail(&self) -> Vec<Arc<CommitRecord>> {
        self.lock().tail()
    }

    pub(crate) fn executed(&self, commit: &Commit, execution: &Execution) {
        self.lock().executed(commit, execution);
    }

    pub(crate) fn certified(&self, height: Height, now: Timestamp) {
        self.lock().certified(height, now);
    }

    pub(crate) fn find(&self, height: Option<Height>, certified: Height) -> Option<Height> {
        self.lock().find(height, certified)
    }

    pub(crate) fn keep_for(&self, member: ValidatorIndex, point: Height, now: Timestamp) {
        self.lock().keep_for(member, point, now);
    }

    pub(crate) fn commits(
        &self,
        point: Height,
        from: Height,
        bytes_max: usize,
    ) -> Option<Vec<Arc<CommitRecord>>> {
        self.lock().commits(point, from, bytes_max)
    }

    pub(crate) fn snapshot(&self, point: Height) -> Option<Snapshot> {
        self.lock().snapshot(point)
    }

    fn lock(&self) -> MutexGuard<'_, Offers> {
        self.0
            .lock()
            .expect("no thread panics while it holds the points")
    }
}
