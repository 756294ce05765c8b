//! Transactions on their way from clients into the pool.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_ledger::{AdmissionError, Authenticated};
use quorate_types::{
    Decode, Duty, Execution, NextCommittee, RejectCode, Round, SignedTransaction, TransactionId,
};

use super::api::Service;
use super::backlog::{Busy, Checked, weight};
use super::lanes::Lane;
use super::shared::Shared;
use super::waiting;
use crate::api::{Accepted, SubmitError, Submitter};
use crate::metrics::ReasonLabel;
use crate::tasks;

/// Transactions that waited which are checked together.
const SUBMITTED_AT_ONCE: usize = 1024;
/// When a client whose transaction found no room should try again: a few commits later.
pub(super) const RETRY_POOL: Duration = Duration::from_millis(250);

impl Submitter for Service {
    /// Only clients are told to come back later: what this validator itself has to say, and what it carries, waits for nobody.
    async fn submit(&self, mut transactions: Vec<Bytes>) -> Vec<Result<Accepted, SubmitError>> {
        if self.shared.is_known_replaced() {
            let refused = vec![Err(SubmitError::Replaced); transactions.len()];
            self.shared.count_refused(&refused);
            return refused;
        }
        let (checked, busy) = self.shared.admit(&transactions);
        let beyond = transactions.split_off(checked.count());
        let mut results = Vec::new();
        if !transactions.is_empty() {
            let (count, shared) = (transactions.len(), Arc::clone(&self.shared));
            let submitted = self.shared.lanes.run(Lane::Submissions, move || {
                let results = shared.submit(transactions);
                drop(checked);
                results
            });
            results = submitted
                .await
                .unwrap_or_else(|_| vec![Err(SubmitError::Stopped); count]);
        }
        if let Some(Busy { retry }) = busy {
            results.extend(self.shared.refuse(beyond.len(), retry));
        }
        results
    }
}

impl Shared {
    pub(super) fn submit(&self, transactions: Vec<Bytes>) -> Vec<Result<Accepted, SubmitError>> {
        let room = {
            let pool = self
                .pool
                .lock()
                .expect("no thread panics while it holds the pool");
            pool.has_room()
        };
        if !room {
            // Before any signature is looked at: a flood costs little once the pool is full.
            return self.refuse(transactions.len(), RETRY_POOL);
        }
        if transactions
            .iter()
            .any(|bytes| NextCommittee::is_meant(bytes))
        {
            let each = transactions.into_iter().flat_map(|bytes| {
                if Duty::is_meant(&bytes) {
                    vec![self.submit_duty(bytes)]
                } else if NextCommittee::is_meant(&bytes) {
                    vec![self.submit_next_committee(bytes)]
                } else {
                    self.submit(vec![bytes])
                }
            });
            return each.collect();
        }
        let results = match (&self.market, &self.beacon, self.genesis.execution) {
            (Some(desk), ..) => self.submit_operations(desk, transactions),
            (None, Some(desk), _) => self.submit_to_beacon(desk, transactions),
            (None, None, Execution::Ledger) => self.submit_signed(transactions),
            (None, None, _) => self.submit_opaque(transactions),
        };
        self.count_refused(&results);
        results
    }

    /// Takes as many of a client's transactions as will be executed soon, before any thread is woken for them and any signature looked
    /// at: a flood costs little.
    fn admit(&self, transactions: &[Bytes]) -> (Checked, Option<Busy>) {
        let (pooled, room) = {
            let pool = self
                .pool
                .lock()
                .expect("no thread panics while it holds the pool");
            (weight(pool.len(), pool.bytes()), pool.has_room())
        };
        if room && matches!(transactions, [only] if NextCommittee::is_meant(only)) {
            // Who sits next is for operators to say, however busy the chain is. One at a time is taken.
            return (Checked::unweighed(transactions.len()), None);
        }
        let lengths = transactions.iter().map(Bytes::len);
        if !room {
            let busy = Busy { retry: RETRY_POOL };
            return (Checked::default(), Some(busy));
        }
        self.backlog.admit(self.now(), pooled, lengths)
    }

    /// Refuses so many for the time being.
    fn refuse(&self, count: usize, retry: Duration) -> Vec<Result<Accepted, SubmitError>> {
        let label = ReasonLabel { reason: "PoolFull" };
        let refused = &self.metrics.submissions_refused;
        refused.get_or_create(&label).inc_by(count as u64);
        vec![Err(SubmitError::PoolFull { retry }); count]
    }

    fn count_refused(&self, results: &[Result<Accepted, SubmitError>]) {
        for error in results.iter().filter_map(|result| result.as_ref().err()) {
            let reason = match error {
                SubmitError::Rejected(code) | SubmitError::Refused { code, .. } => code.name(),
                SubmitError::PoolFull { .. } => "PoolFull",
                SubmitError::NotReady => "NotReady",
                SubmitError::Replaced => "Replaced",
                SubmitError::Stopped => "Stopped",
            };
            self.metrics
                .submissions_refused
                .get_or_create(&ReasonLabel { reason })
                .inc();
        }
    }

    /// Takes transactions that waited while the node did not run, as if clients sent them again; but for those that were executed
    /// meanwhile. Admission does not know what own blocks of the log carry. So where they `may_follow` on such blocks, those that it refuses go
    /// on all the same, as they would have without the restart: execution decides.
    pub(super) async fn submit_again(
        self: &Arc<Self>,
        mut transactions: Vec<Bytes>,
        may_follow: bool,
    ) {
        let shared = Arc::clone(self);
        let submitted = tasks::blocking(move || {
            waiting::clear(&shared.tables)?;
            let all = transactions.len();
            transactions.retain(|bytes| {
                let outcome = shared.archive.outcome(&TransactionId::of_bytes(bytes));
                !matches!(outcome, Ok(Some(_)))
            });
            let mut left = transactions;
            // They came from several blocks, in no order: what is refused may follow on what is taken.
            loop {
                let before = left.len();
                left = left
                    .chunks(SUBMITTED_AT_ONCE)
                    .flat_map(|some| shared.refused_of(some))
                    .collect();
                if left.is_empty() || left.len() == before {
                    break;
                }
            }
            let mut refused = left.len();
            if may_follow {
                // What is said of committees follows on nothing.
                left.retain(|bytes| !NextCommittee::is_meant(bytes));
                refused -= left.len();
                shared.pass_on(left);
            }
            tracing::info!(
                transactions = all,
                refused,
                "transactions that waited here go on"
            );
            Ok(())
        });
        if let Ok(Err(error)) = submitted.await {
            self.fail(error);
        }
    }

    /// Queues what admission has refused, so that execution verifies it like another member's.
    fn pass_on(&self, transactions: Vec<Bytes>) {
        if transactions.is_empty() {
            return;
        }
        self.pool
            .lock()
            .expect("no thread panics while it holds the pool")
            .restore_behind(self.now(), transactions);
        self.payload_waiting();
    }

    /// Submits transactions, and gives those that are refused.
    fn refused_of(&self, transactions: &[Bytes]) -> Vec<Bytes> {
        let results = self.submit(transactions.to_vec()).into_iter();
        let refused = results
            .zip(transactions)
            .filter(|(result, _)| result.is_err());
        refused
            .map(|(_, transaction)| transaction.clone())
            .collect()
    }

    fn submit_opaque(&self, transactions: Vec<Bytes>) -> Vec<Result<Accepted, SubmitError>> {
        let ids: Vec<_> = transactions
            .iter()
            .map(|bytes| TransactionId::of_bytes(bytes))
            .collect();
        let pushed = self.push(transactions);
        let results = ids.into_iter().zip(pushed);
        results
            .map(|(id, pushed)| pushed.map(|()| id.into()))
            .collect()
    }

    fn submit_signed(&self, transactions: Vec<Bytes>) -> Vec<Result<Accepted, SubmitError>> {
        let mut decoded = Vec::with_capacity(transactions.len());
        // `None` for bytes that are no transaction.
        let ids = transactions.iter().map(|bytes| {
            decoded.push(SignedTransaction::from_bytes(bytes).ok()?);
            decoded.last().map(SignedTransaction::id)
        });
        let ids: Vec<_> = ids.collect();
        let snapshot = self.archive.latest_snapshot();
        let mut authenticated = Authenticated::batch(decoded, &snapshot).into_iter();
        let mut verdicts = Vec::with_capacity(ids.len());
        let mut admitted = Vec::with_capacity(ids.len());
        {
            let round = self.newest_round();
            let mut admission = self
                .admission
                .lock()
                .expect("no thread panics while it holds the admission");
            for (id, bytes) in ids.iter().zip(transactions) {
                let Some(id) = *id else {
                    verdicts.push(Err(SubmitError::Rejected(RejectCode::BadEncoding)));
                    continue;
                };
                let checked = authenticated.next().unwrap_or(Err(RejectCode::BadEncoding));
                let reserved = checked
                    .map_err(AdmissionError::from)
                    .and_then(|authenticated| admission.reserve(&authenticated, round));
                match reserved {
                    Ok(()) => admitted.push((verdicts.len(), bytes)),
                    Err(AdmissionError::AlreadyPending) => {}
                    Err(AdmissionError::Full { .. } | AdmissionError::AccountFull { .. }) => {
                        verdicts.push(Err(SubmitError::PoolFull { retry: RETRY_POOL }));
                        continue;
                    }
                    Err(AdmissionError::Rejected(code)) => {
                        verdicts.push(Err(SubmitError::Rejected(code)));
                        continue;
                    }
                }
                verdicts.push(Ok(id.into()));
            }
            self.push_admitted(admitted, &mut verdicts, |id| admission.dropped(id));
        }
        self.accept_executed(&ids, &mut verdicts);
        verdicts
    }

    /// Queues transactions, each with its place among the verdicts. The caller holds the admission meanwhile: else another request's
    /// could overtake those that it was admitted behind.
    pub(super) fn push_admitted(
        &self,
        admitted: Vec<(usize, Bytes)>,
        verdicts: &mut [Result<Accepted, SubmitError>],
        mut dropped: impl FnMut(&TransactionId),
    ) {
        let (places, bytes): (Vec<_>, Vec<_>) = admitted.into_iter().unzip();
        for (place, pushed) in places.into_iter().zip(self.push(bytes)) {
            if let (Err(error), Ok(Accepted { id, .. })) = (pushed, &verdicts[place]) {
                dropped(id);
                verdicts[place] = Err(error);
            }
        }
    }

    /// A transaction that was executed before is not out of sequence but done: submitting it again is harmless.
    fn accept_executed(
        &self,
        ids: &[Option<TransactionId>],
        verdicts: &mut [Result<Accepted, SubmitError>],
    ) {
        for (id, verdict) in ids.iter().zip(verdicts) {
            if let (
                Some(id),
                Err(SubmitError::Rejected(
                    RejectCode::BadSequence | RejectCode::AccountExists | RejectCode::BundleStale,
                )),
            ) = (*id, &*verdict)
                && matches!(self.archive.outcome(&id), Ok(Some(_)))
            {
                *verdict = Ok(id.into());
            }
        }
    }

    /// Queues what was admitted.
    pub(super) fn push(&self, transactions: Vec<Bytes>) -> Vec<Result<(), SubmitError>> {
        if self.room.is_short() {
            return vec![Err(SubmitError::PoolFull { retry: RETRY_POOL }); transactions.len()];
        }
        let now = self.now();
        let mut pool = self
            .pool
            .lock()
            .expect("no thread panics while it holds the pool");
        let was_empty = pool.is_empty();
        let pushed = pool.push_copies(now, transactions);
        let filled = was_empty && !pool.is_empty();
        drop(pool);
        if filled {
            self.payload_waiting();
        }
        let full = |_| SubmitError::PoolFull { retry: RETRY_POOL };
        pushed.into_iter().map(|it| it.map_err(full)).collect()
    }

    pub(super) fn newest_round(&self) -> Round {
        let status = self
            .status
            .lock()
            .expect("no thread panics while it holds the status");
        status.consensus.highest_round
    }
}
