//! What the validator has computed: signatures, proofs, and its own blocks.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use bytes::Bytes;
use quorate_consensus::VerifiedBlock;
use quorate_types::Execution;
use quorate_validator::{FinalityStatus, Input, Job, Proposal, Verification};

use super::{Flight, Shared};
use crate::journey::{self, Step};
use crate::runtime::backlog::weight;
use crate::runtime::preparation::Check;
use crate::time::unix_millis;

impl Shared {
    pub(super) fn compute(self: &Arc<Self>, job: Job) {
        if let Job::Propose { proposal, carries } = &job {
            // Everybody waits for the next block: it is made at once, and not when a thread has time.
            self.building.store(true, Ordering::Relaxed);
            journey::block_before(Step::Wanted, proposal.round, self.me.0.into(), 0);
            self.propose(proposal, *carries);
            return;
        }
        let shared = Arc::clone(self);
        if matches!(job, Job::Review { .. }) {
            // Nobody waits for it: it must not keep a proposal, a coin or a certificate waiting.
            self.verifiers.spawn(move || shared.sign(job));
            return;
        }
        let added = self.verification().add(job);
        self.workers.spawn(move || match added {
            Ok(()) => shared.verify(),
            Err(job) => shared.sign(job),
        });
    }

    /// Has a block's transactions decoded and verified while agreement goes on.
    pub(super) fn prepare(self: &Arc<Self>, block: &VerifiedBlock, check: Check) {
        let check = match self.genesis.execution {
            Execution::Opaque | Execution::Beacon => return,
            Execution::Market => Check::Alone,
            Execution::Ledger => check,
        };
        if let Some(due) = self.preparation.add(&block.shared(), check) {
            let shared = Arc::clone(self);
            self.verifiers.spawn(move || {
                shared
                    .preparation
                    .prepare(&due, &shared.archive.latest_snapshot());
            });
        }
    }

    fn sign(self: &Arc<Self>, job: Job) {
        if let Some(input) = job.run(&*self.cryptography) {
            self.answer(input);
        }
    }

    /// Verifies all that waits; nothing does if an earlier call has taken it.
    fn verify(&self) {
        let work = std::mem::take(&mut *self.verification());
        for input in work.run(&*self.cryptography) {
            self.answer(input);
        }
    }

    fn verification(&self) -> MutexGuard<'_, Verification> {
        self.verification
            .lock()
            .expect("no thread panics while it holds the work")
    }

    /// Whether too much waits for its certificate already.
    fn is_far_behind(&self) -> bool {
        let head = *self.head.borrow();
        let finality = FinalityStatus {
            certified: head.certified,
            executed: head.executed,
        };
        finality.is_far_behind()
    }

    /// Builds an own block, with what the pool holds if it `carries`.
    fn propose(self: &Arc<Self>, proposal: &Proposal, carries: bool) {
        let round = proposal.round;
        let me = self.me.0.into();
        journey::block_before(Step::Begun, round, me, 0);
        let (taken, empty) = {
            let mut pool = self
                .pool
                .lock()
                .expect("no thread panics while it holds the pool");
            let taken = if !carries || self.room.is_short() || self.is_far_behind() {
                quorate_validator::Taken::default()
            } else {
                pool.take()
            };
            (taken, pool.is_empty())
        };
        if empty {
            self.answer(Input::PayloadWaiting(false));
        }
        if let Some((arrived, _)) = taken.arrivals.get(taken.arrivals.len() / 2) {
            let waited = self.now().micros_since(*arrived);
            journey::block_before(Step::Submitted, round, me, waited);
            let mut in_flight = self
                .in_flight
                .lock()
                .expect("no thread panics while it holds the arrivals");
            let bytes = taken.transactions.iter().map(Bytes::len).sum();
            let weight = weight(taken.transactions.len(), bytes);
            self.backlog.propose(weight);
            let arrivals = taken.arrivals;
            in_flight.insert(round, Flight { arrivals, weight });
        }
        match self
            .cryptography
            .propose(proposal, unix_millis(), &taken.transactions)
        {
            Ok(block) => {
                journey::block(Step::Built, &block.reference());
                if !taken.restored {
                    self.prepare(&block, Check::Admitted);
                }
                self.answer(Input::Built(block));
            }
            Err(error) => self.fail(error.into()),
        }
    }
}
