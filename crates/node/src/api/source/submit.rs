//! What the service that takes transactions asks of a validator.

use std::future::Future;
use std::time::Duration;

use bytes::Bytes;
use quorate_ledger::AccountOutlook;
use quorate_rpc::Fault;
use quorate_types::{RejectCode, TransactionId};

use super::RETRY_NOT_READY;

/// Why a transaction was not taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// It is not admissible.
    #[error("{0}")]
    Rejected(RejectCode),
    /// It is not admissible, and the code does not say all.
    #[error("{code}: {why}")]
    Refused {
        /// The code that a receipt would have.
        code: RejectCode,
        /// What exactly is wrong.
        why: String,
    },
    /// The pool is full.
    #[error("the pool is full, retry after {retry:?}")]
    PoolFull {
        /// When there will be room, by estimate.
        retry: Duration,
    },
    /// The node is recovering.
    #[error("not ready")]
    NotReady,
    /// Another committee goes on in the shard.
    #[error("replaced")]
    Replaced,
    /// The node goes down.
    #[error("shutting down")]
    Stopped,
}

impl From<SubmitError> for Fault {
    fn from(error: SubmitError) -> Self {
        match error {
            SubmitError::Rejected(code) => Self::rejected(code),
            SubmitError::Refused { code, why } => Self::rejected_for(code, &why),
            SubmitError::PoolFull { retry } => Self::pool_full(retry),
            SubmitError::NotReady => Self::not_ready(RETRY_NOT_READY),
            SubmitError::Replaced => Self::replaced(),
            SubmitError::Stopped => Self::shutting_down(),
        }
    }
}

/// A transaction that waits, or was executed already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    /// Its id.
    pub id: TransactionId,
    /// On a chain that runs a market: where the accounts stand that it moves something of.
    pub outlooks: Vec<AccountOutlook>,
}

impl From<TransactionId> for Accepted {
    fn from(id: TransactionId) -> Self {
        let outlooks = Vec::new();
        Self { id, outlooks }
    }
}

/// Admission to the pool.
pub trait Submitter: Send + Sync + 'static {
    /// Admits transactions in order and answers one result for each. Their lengths are within bounds, everything else
    /// is to be checked. One that waits already or was executed already is answered with its id again.
    fn submit(
        &self,
        transactions: Vec<Bytes>,
    ) -> impl Future<Output = Vec<Result<Accepted, SubmitError>>> + Send;
}
