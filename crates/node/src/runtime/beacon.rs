//! What a validator of a beacon's chain has besides: the beacon as it is now, what is pending on it, and the one thing that its
//! members owe it, the seed.

use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use quorate_beacon::{Operation, Phase};
use quorate_ledger::{BeaconAdmission, BeaconRefusal, BeaconTrial, SharedBeacon};
use quorate_types::{Encode, Height, Outcome, ShardId, TransactionId};

use super::error::NodeError;
use super::shared::Shared;
use super::submit::RETRY_POOL;
use crate::api::{Accepted, SubmitError};
use crate::metrics::Metrics;

/// The beacon's newest state, and the operations that wait for it.
pub(crate) struct BeaconDesk {
    beacon: SharedBeacon,
    admission: Mutex<BeaconAdmission>,
}

impl BeaconDesk {
    pub(crate) fn new(beacon: SharedBeacon) -> Self {
        Self {
            admission: Mutex::new(BeaconAdmission::new(beacon.clone())),
            beacon,
        }
    }

    /// Where the turn to the next epoch is, and which shards it waits for.
    pub(crate) fn turn(&self) -> Option<String> {
        self.beacon.with(|beacon| {
            if beacon.phase() != Phase::Drawn {
                return None;
            }
            let epoch = beacon.record().epoch.0.saturating_add(1);
            let shards = (1..=beacon.parameters().shards).map(ShardId);
            let waits = shards.filter(|shard| beacon.seats(*shard).is_some());
            let waits: Vec<String> = waits.map(|shard| shard.to_string()).collect();
            Some(format!(
                "committees are drawn for epoch {epoch}; shards that have not gone over: {}",
                waits.join(" ")
            ))
        })
    }

    /// Shows how the shards stand. For the thread that executes: any other would wait for the beacon's lock.
    #[inline]
    pub(super) fn measure(&self, metrics: &Metrics) {
        self.beacon.with(|beacon| metrics.beacon.show(beacon));
    }

    /// What is pending.
    pub(crate) fn admission(&self) -> MutexGuard<'_, BeaconAdmission> {
        self.admission
            .lock()
            .expect("no thread panics while it holds the admission")
    }
}

impl Shared {
    /// Admits operations of a beacon, in order, as many as the pool has places: each takes a pairing or two.
    pub(super) fn submit_to_beacon(
        &self,
        desk: &BeaconDesk,
        operations: Vec<Bytes>,
    ) -> Vec<Result<Accepted, SubmitError>> {
        let each = operations.into_iter().enumerate();
        each.map(
            |(place, bytes)| match place < BeaconAdmission::PENDING_MAX {
                true => self.submit_operation(desk, bytes),
                false => Err(SubmitError::PoolFull { retry: RETRY_POOL }),
            },
        )
        .collect()
    }

    fn submit_operation(&self, desk: &BeaconDesk, bytes: Bytes) -> Result<Accepted, SubmitError> {
        let id = TransactionId::of_bytes(&bytes);
        // Neither is the desk locked for long, for execution needs it, nor while the archive is read.
        let trial = desk.admission().trial(&bytes);
        let tried = trial.and_then(BeaconTrial::run);
        match tried.and_then(|tried| desk.admission().take(tried)) {
            Ok(_) => {}
            Err(BeaconRefusal::AlreadyPending) => return Ok(id.into()),
            Err(BeaconRefusal::Full) => return Err(SubmitError::PoolFull { retry: RETRY_POOL }),
            // One that was applied before is not refused but done: submitting it again is harmless.
            Err(BeaconRefusal::Rejected { .. }) if self.was_applied(&id) => return Ok(id.into()),
            Err(BeaconRefusal::Rejected { code, error }) => {
                return Err(match error {
                    Some(error) => SubmitError::Refused {
                        code,
                        why: error.to_string(),
                    },
                    None => SubmitError::Rejected(code),
                });
            }
        }
        let pushed: Result<Vec<()>, _> = self.push(vec![bytes]).into_iter().collect();
        if let Err(error) = pushed {
            desk.admission().dropped(&id);
            return Err(error);
        }
        Ok(id.into())
    }

    fn was_applied(&self, id: &TransactionId) -> bool {
        let Ok(Some((height, index))) = self.archive.outcome(id) else {
            return false;
        };
        let receipts = self.archive.receipts(height).ok().flatten();
        let index = usize::try_from(index).unwrap_or(usize::MAX);
        let receipt = receipts.as_ref().and_then(|receipts| receipts.get(index));
        receipt.is_some_and(|receipt| matches!(receipt.outcome, Outcome::Applied { .. }))
    }

    /// Brings the beacon its seed, if the height is certified that it is the signature of. Every member does; the first one that is
    /// ordered counts.
    pub(super) fn bring_seed(&self, certified: Height) -> Result<(), NodeError> {
        let Some(desk) = &self.beacon else {
            return Ok(());
        };
        let frozen_at = desk.beacon.with(|beacon| beacon.frozen_at());
        let Some(height) = frozen_at.filter(|height| *height <= certified) else {
            return Ok(());
        };
        let Some(certificate) = self.archive.certificate(height)? else {
            return Ok(());
        };
        let seed = Operation::Seed(Box::new(certificate)).to_bytes();
        if let Err(error) = self.submit_operation(desk, seed.into()) {
            tracing::debug!(%error, "the seed was brought by somebody else");
        }
        Ok(())
    }
}
