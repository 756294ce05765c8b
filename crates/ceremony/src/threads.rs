//! Threads for dealings.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use quorate_crypto::pvss::Parallel;

/// Lends cryptography a thread for each core, the caller's among them. Jobs take milliseconds, so threads are started for them.
#[derive(Clone, Copy, Debug)]
pub struct Threads;

impl Parallel for Threads {
    fn run(&self, jobs: usize, job: &(dyn Fn(usize) + Sync)) {
        let next = AtomicUsize::new(0);
        let work = || {
            let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
            numbers.take_while(|number| *number < jobs).for_each(job);
        };
        let cores = thread::available_parallelism().map_or(1, usize::from);
        thread::scope(|scope| {
            for number in 1..cores.min(jobs) {
                let helper = thread::Builder::new().name(format!("dealings-{number}"));
                if let Err(error) = helper.spawn_scoped(scope, work) {
                    tracing::warn!(%error, threads = number, "no more threads for dealings");
                    break;
                }
            }
            work();
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn each_job_is_done_once() {
        for jobs in [0, 1, 2, 100] {
            let done = Mutex::new(Vec::new());
            Threads.run(jobs, &|number| done.lock().unwrap().push(number));
            let mut done = done.into_inner().unwrap();
            done.sort_unstable();
            assert_eq!(done, Vec::from_iter(0..jobs));
        }
    }
}
