//! Which operations a validator takes into its pool, on a beacon's chain.

use quorate_beacon::{BeaconError, Operation};
use quorate_types::{Decode, PagedSet, RejectCode, TransactionId};

use super::{OPERATIONS_MAX, SharedBeacon, code_of, require_holder, require_known};
use crate::ledger::Execution;

/// What waits at one validator. Each operation was tried on the newest state and would have been taken.
#[derive(Debug)]
pub struct BeaconAdmission {
    beacon: SharedBeacon,
    pending: PagedSet<TransactionId>,
}

/// Why an operation is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BeaconRefusal {
    /// It waits already.
    #[error("it is pending already")]
    AlreadyPending,
    /// Too many wait.
    #[error("too many operations wait already")]
    Full,
    /// It would be rejected.
    #[error("{code}")]
    Rejected {
        /// The code that its receipt would have.
        code: RejectCode,
        /// What exactly is wrong, unless the code says it.
        error: Option<BeaconError>,
    },
}

impl BeaconAdmission {
    /// Most operations that wait at one validator: as many as are looked at in a block.
    pub const PENDING_MAX: usize = OPERATIONS_MAX;

    /// Nothing pending.
    #[must_use]
    pub const fn new(beacon: SharedBeacon) -> Self {
        Self {
            beacon,
            pending: PagedSet::new(),
        }
    }

    /// Whether this operation is pending.
    #[must_use]
    pub fn is_pending(&self, id: &TransactionId) -> bool {
        self.pending.contains(id)
    }

    /// Admits an operation that would be taken in the next height.
    ///
    /// # Errors
    /// [`BeaconRefusal`].
    pub fn admit(&mut self, bytes: &[u8]) -> Result<TransactionId, BeaconRefusal> {
        let (id, trial) = self.reserve(bytes)?;
        trial.run(bytes).inspect_err(|_| self.dropped(&id))?;
        Ok(id)
    }

    /// Keeps a place for an operation that is still to be tried, which takes long: whoever shares the admission with execution does
    /// it without. If it fails, the place is [given back](Self::dropped).
    ///
    /// # Errors
    /// [`BeaconRefusal::AlreadyPending`], [`BeaconRefusal::Full`].
    pub fn reserve(&mut self, bytes: &[u8]) -> Result<(TransactionId, BeaconTrial), BeaconRefusal> {
        self.reserve_among(bytes, Self::PENDING_MAX - 1)
    }

    /// The same for the seed that the validator brings itself, for which the last place is kept: without it there is no draw.
    ///
    /// # Errors
    /// As [`Self::reserve`].
    pub fn reserve_seed(
        &mut self,
        bytes: &[u8],
    ) -> Result<(TransactionId, BeaconTrial), BeaconRefusal> {
        self.reserve_among(bytes, Self::PENDING_MAX)
    }

    fn reserve_among(
        &mut self,
        bytes: &[u8],
        places: usize,
    ) -> Result<(TransactionId, BeaconTrial), BeaconRefusal> {
        let id = TransactionId::of_bytes(bytes);
        if self.pending.contains(&id) {
            return Err(BeaconRefusal::AlreadyPending);
        }
        if self.pending.len() >= places {
            return Err(BeaconRefusal::Full);
        }
        self.pending.insert(id);
        Ok((id, BeaconTrial(self.beacon.clone())))
    }

    /// An operation that was admitted will not be ordered after all.
    pub fn dropped(&mut self, id: &TransactionId) {
        self.pending.remove(id);
    }

    /// Follows the ledger.
    pub fn settle(&mut self, execution: &Execution) {
        for receipt in &execution.receipts {
            self.pending.remove(&receipt.transaction);
        }
    }
}

/// Finds out what would become of an operation.
#[derive(Debug)]
pub struct BeaconTrial(SharedBeacon);

impl BeaconTrial {
    /// Applies an operation to a copy of the newest state.
    ///
    /// # Errors
    /// [`BeaconRefusal::Rejected`].
    pub fn run(&self, bytes: &[u8]) -> Result<(), BeaconRefusal> {
        let rejected = |code| BeaconRefusal::Rejected { code, error: None };
        let operation = Operation::from_bytes(bytes);
        let operation = operation.map_err(|_| rejected(RejectCode::BadEncoding))?;
        require_holder(&operation).map_err(rejected)?;
        let mut next = self.0.with(Clone::clone);
        require_known(&operation, next.rules()).map_err(rejected)?;
        next.try_next(&operation)
            .map_err(|error| BeaconRefusal::Rejected {
                code: code_of(&error),
                error: Some(error),
            })
    }
}
