//! Which operations a validator takes into its pool, on a beacon's chain.

use quorate_beacon::{BeaconError, Operation};
use quorate_types::{Decode, Header, PagedMap, RejectCode, ShardId, TransactionId};

use super::{OPERATIONS_MAX, SharedBeacon, code_of, require_holder, require_known};
use crate::ledger::Execution;

/// What waits at one validator. Each operation was tried on the newest state and would have been taken.
#[derive(Debug)]
pub struct BeaconAdmission {
    beacon: SharedBeacon,
    pending: PagedMap<TransactionId, Kind>,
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
            pending: PagedMap::new(),
        }
    }

    /// Whether this operation is pending.
    #[must_use]
    pub fn is_pending(&self, id: &TransactionId) -> bool {
        self.pending.contains_key(id)
    }

    /// Admits an operation that would be taken in the next height.
    ///
    /// # Errors
    /// [`BeaconRefusal`].
    pub fn admit(&mut self, bytes: &[u8]) -> Result<TransactionId, BeaconRefusal> {
        self.take(self.trial(bytes)?.run()?)
    }

    /// The first half of [`Self::admit`]. A trial takes long, and holds no place: whoever shares the admission with execution runs it
    /// without.
    ///
    /// # Errors
    /// [`BeaconRefusal::AlreadyPending`], [`BeaconRefusal::Full`].
    pub fn trial<'a>(&self, bytes: &'a [u8]) -> Result<BeaconTrial<'a>, BeaconRefusal> {
        let (beacon, id) = (self.beacon.clone(), TransactionId::of_bytes(bytes));
        self.require_place(&id, Self::PENDING_MAX)?;
        Ok(BeaconTrial { beacon, id, bytes })
    }

    /// The second half. The last place is kept for the seed: without it there is no draw. And anybody can bring every certificate of a
    /// shard, so in a pool that is half full an anchor must go twice as far as those of its shard that wait.
    ///
    /// # Errors
    /// [`BeaconRefusal::AlreadyPending`], [`BeaconRefusal::Full`].
    pub fn take(&mut self, Tried { id, kind }: Tried) -> Result<TransactionId, BeaconRefusal> {
        let places = match kind {
            Kind::Seed => Self::PENDING_MAX,
            Kind::Anchor { shard, gain } if gain / 2 < self.gain_of(shard) => Self::PENDING_MAX / 2,
            Kind::Anchor { .. } | Kind::Other => Self::PENDING_MAX - 1,
        };
        self.require_place(&id, places)?;
        self.pending.insert(id, kind);
        Ok(id)
    }

    fn require_place(&self, id: &TransactionId, places: usize) -> Result<(), BeaconRefusal> {
        if self.is_pending(id) {
            return Err(BeaconRefusal::AlreadyPending);
        }
        if self.pending.len() >= places {
            return Err(BeaconRefusal::Full);
        }
        Ok(())
    }

    /// How far the pending anchors of a shard go.
    fn gain_of(&self, of: ShardId) -> u64 {
        let gains = self.pending.values().filter_map(|kind| match *kind {
            Kind::Anchor { shard, gain } if shard == of => Some(gain),
            _ => None,
        });
        gains.max().unwrap_or(0)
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
pub struct BeaconTrial<'a> {
    beacon: SharedBeacon,
    id: TransactionId,
    bytes: &'a [u8],
}

/// An operation that would be taken.
#[derive(Clone, Copy, Debug)]
pub struct Tried {
    id: TransactionId,
    kind: Kind,
}

/// What decides an operation's place.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Seed,
    /// A certificate, so many heights above the one that was anchored.
    Anchor {
        shard: ShardId,
        gain: u64,
    },
    Other,
}

impl BeaconTrial<'_> {
    /// Applies the operation to a copy of the newest state.
    ///
    /// # Errors
    /// [`BeaconRefusal::Rejected`].
    pub fn run(self) -> Result<Tried, BeaconRefusal> {
        let rejected = |code| BeaconRefusal::Rejected { code, error: None };
        let operation = Operation::from_bytes(self.bytes);
        let operation = operation.map_err(|_| rejected(RejectCode::BadEncoding))?;
        require_holder(&operation).map_err(rejected)?;
        let mut next = self.beacon.with(Clone::clone);
        require_known(&operation, next.rules()).map_err(rejected)?;
        let kind = match &operation {
            Operation::Seed(_) => Kind::Seed,
            Operation::Anchor(certificate) => {
                let Header { shard, height, .. } = certificate.header;
                let anchored = next.anchored(shard).unwrap_or_default();
                let gain = height.0.saturating_sub(anchored.0);
                Kind::Anchor { shard, gain }
            }
            _ => Kind::Other,
        };
        next.try_next(&operation)
            .map_err(|error| BeaconRefusal::Rejected {
                code: code_of(&error),
                error: Some(error),
            })?;
        Ok(Tried { id: self.id, kind })
    }
}
