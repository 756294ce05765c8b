//! What a validator of a market chain has besides: the market as it is now, and what is pending on it.

use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use quorate_ledger::{
    AdmissionError, AdmissionLimits, AuthenticatedOperation, Execution, MarketAdmission,
    PendingReasons, SharedMarket, Snapshot,
};
use quorate_types::{
    AccountId, Commit, EntryKey, Epoch, EpochProof, Height, Receipt, RejectCode, StateKey,
    TransactionId, ValidatorIndex,
};

use super::api::{read, receipts, state_value};
use super::archive::withdrawals;
use super::lanes::Lane;
use super::shared::Shared;
use super::submit::RETRY_POOL;
use crate::api::{Accepted, AccountView, MarketView, SubmitError, ViewError};

/// The market's newest state, and the operations that wait for it.
pub(crate) struct MarketDesk {
    pub(crate) market: SharedMarket,
    admission: Mutex<MarketAdmission>,
}

impl MarketDesk {
    pub(crate) fn new(me: ValidatorIndex, snapshot: Snapshot, market: SharedMarket) -> Self {
        let of = (snapshot, market.clone());
        let admission = MarketAdmission::new(me, of, AdmissionLimits::default());
        Self {
            market,
            admission: Mutex::new(admission),
        }
    }

    /// What is pending.
    pub(crate) fn admission(&self) -> MutexGuard<'_, MarketAdmission> {
        self.admission
            .lock()
            .expect("no thread panics while it holds the admission")
    }
}

/// A transaction that waits here.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pending {
    /// It happens once at most.
    Once,
    /// It happens each time that it is ordered.
    Repeatable,
}

impl Shared {
    /// Follows the ledger with what is pending.
    pub(crate) fn settle(&self, commit: &Commit, execution: &Execution) {
        if let Some(desk) = &self.market {
            return desk.admission().settle(commit, execution);
        }
        if let Some(desk) = &self.beacon {
            desk.measure(&self.metrics);
            return desk.admission().settle(execution);
        }
        self.admission
            .lock()
            .expect("no thread panics while it holds the admission")
            .settle(commit, execution);
    }

    /// Whether a transaction waits here, by what was admitted since the start. One that has been executed is in the archive by then.
    pub(crate) fn pending(&self, id: &TransactionId) -> Option<Pending> {
        // While it is executed it is neither pending nor stored for a moment.
        let _turn = self.turn();
        let is_pending = match (&self.market, &self.beacon) {
            (Some(desk), _) if desk.admission().is_repeatable(id) => {
                return Some(Pending::Repeatable);
            }
            (Some(desk), _) => desk.admission().is_pending(id),
            (None, Some(desk)) => desk.admission().is_pending(id),
            (None, None) => self
                .admission
                .lock()
                .expect("no thread panics while it holds the admission")
                .is_pending(id),
        };
        is_pending.then_some(Pending::Once)
    }

    /// Whether there is a receipt of a market's operation. That of a withdrawal outlives the others.
    fn has_executed(&self, id: &TransactionId) -> bool {
        matches!(self.archive.outcome(id), Ok(Some(_)))
            || matches!(withdrawals::of(&self.tables, id), Ok(Some(_)))
    }

    /// Admits operations of a market, in order.
    pub(super) fn submit_operations(
        &self,
        desk: &MarketDesk,
        operations: Vec<Bytes>,
    ) -> Vec<Result<Accepted, SubmitError>> {
        let snapshot = self.archive.latest_snapshot();
        let bytes = operations.iter().map(|bytes| &**bytes);
        let authentic = AuthenticatedOperation::batch(bytes, &snapshot);
        let round = self.newest_round();
        let mut results = Vec::with_capacity(operations.len());
        let mut admitted = Vec::new();
        {
            let mut admission = desk.admission();
            for ((id, authentic), bytes) in authentic.into_iter().zip(operations) {
                let reserved = authentic
                    .map_err(AdmissionError::from)
                    .and_then(|operation| admission.reserve(&operation, round));
                results.push(match reserved {
                    Ok(outlooks) => {
                        admitted.push((results.len(), bytes));
                        Ok(Accepted { id, outlooks })
                    }
                    Err(AdmissionError::AlreadyPending) => Ok(id.into()),
                    Err(AdmissionError::Full { .. } | AdmissionError::AccountFull { .. }) => {
                        Err(SubmitError::PoolFull { retry: RETRY_POOL })
                    }
                    // One that was executed before is not out of sequence but done: submitting it again is harmless.
                    Err(AdmissionError::Rejected(
                        RejectCode::BadSequence
                        | RejectCode::AccountExists
                        | RejectCode::CrossReplay
                        | RejectCode::EthereumKnown
                        | RejectCode::OldRound
                        | RejectCode::ParameterVersion
                        | RejectCode::SettlePriceExists
                        | RejectCode::AlreadySettled
                        | RejectCode::DoneAlready
                        | RejectCode::BundleStale,
                    )) if self.has_executed(&id) => Ok(id.into()),
                    Err(AdmissionError::Rejected(code)) => Err(SubmitError::Rejected(code)),
                });
            }
            self.push_admitted(admitted, &mut results, |id| admission.dropped(id));
        }
        results
    }
}

/// Reads of the market of a chain that runs one.
pub(super) struct MarketDoor {
    shared: Arc<Shared>,
    market: SharedMarket,
}

impl MarketDoor {
    pub(super) fn new(shared: &Arc<Shared>, market: &SharedMarket) -> Self {
        Self {
            shared: Arc::clone(shared),
            market: market.clone(),
        }
    }
}

#[tonic::async_trait]
impl MarketView for MarketDoor {
    fn vouched(&self, epoch: Epoch) -> Option<EpochProof> {
        self.shared.vouched(epoch)
    }

    fn market(&self) -> SharedMarket {
        self.market.clone()
    }

    async fn reasons(
        &self,
        account: AccountId,
    ) -> Result<Result<PendingReasons, RejectCode>, ViewError> {
        let reasons = move |shared: &Shared| {
            let desk = shared.market.as_ref().ok_or(ViewError::NoLedger)?;
            Ok(desk.admission().reasons(account))
        };
        read(&self.shared, Lane::Reads, reasons).await
    }

    async fn entry(&self, key: EntryKey, height: Option<Height>) -> Result<AccountView, ViewError> {
        let key = StateKey::Market(key);
        read(&self.shared, Lane::Reads, move |shared| {
            state_value(shared, &key, height)
        })
        .await
    }

    async fn receipts(&self, height: Height) -> Result<Arc<Vec<Receipt>>, ViewError> {
        if let Some(receipts) = self.shared.archive.receipts_at_hand(height) {
            return Ok(receipts);
        }
        read(&self.shared, Lane::Reads, move |shared| {
            receipts(shared, height)
        })
        .await
    }
}
