//! Threads that may block, shared out among those who ask for work on them.
//!
//! Work that has begun goes on when whoever asked for it hangs up. So it keeps its place in the lane until it is done, and what
//! waits for a place is dropped with its call: nobody can pile up work, or take the threads of another lane.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::thread::available_parallelism;

use tokio::sync::Semaphore;
use tokio::task::JoinError;

use crate::tasks;

/// Whose work it is.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Lane {
    /// Clients' reads.
    Reads,
    /// Clients' transactions.
    Submissions,
    /// What members need to keep up.
    Peers,
    /// What members need to join: those who keep up come first.
    Joiners,
    /// The operator's and the validator's own.
    Own,
    /// Writing down certificates for those who join, one after the other. On a full disk it waits.
    Keeping,
}

/// The places of each [`Lane`].
pub(crate) struct Lanes([Arc<Semaphore>; 6]);

impl Default for Lanes {
    fn default() -> Self {
        let cores = available_parallelism().map_or(1, NonZeroUsize::get);
        let submissions = (2 * cores).clamp(4, 128);
        Self([16, submissions, 32, 2, 16, 1].map(|places| Arc::new(Semaphore::new(places))))
    }
}

impl Lanes {
    /// Does work once its lane has a place.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        lane: Lane,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        tasks::blocking_within(&self.0[lane as usize], work).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn who_hangs_up_piles_up_no_work_and_other_lanes_go_on() {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let (lanes, done) = (Lanes::default(), Arc::new(AtomicUsize::new(0)));
        let disk = Arc::new(RwLock::new(()));
        let busy = disk.write().unwrap();
        runtime.block_on(async {
            for _ in 0..100 {
                let (disk, done) = (Arc::clone(&disk), Arc::clone(&done));
                let call = lanes.run(Lane::Joiners, move || {
                    let _read = disk.read().unwrap();
                    done.fetch_add(1, Ordering::Relaxed);
                });
                assert!(call.now_or_never().is_none());
            }
            assert_eq!(lanes.run(Lane::Peers, || 7).await.unwrap(), 7);
        });
        drop(busy);
        runtime.block_on(async {
            let _all = lanes.0[Lane::Joiners as usize].acquire_many(2).await;
        });
        drop(runtime);
        assert_eq!(done.load(Ordering::Relaxed), 2);
    }
}
