//! What a validator offers those that join by state sync.

use std::sync::Arc;

use quorate_ledger::Snapshot;
use quorate_sync::{CommitRecord, Point};
use quorate_types::{Certificate, Encode, Height, ValidatorIndex};

use super::Process;
use crate::hub::Hub;

impl Process {
    /// The point at a height, or the newest.
    pub(crate) fn sync_point(
        &mut self,
        by: ValidatorIndex,
        height: Option<Height>,
        hub: &Hub,
    ) -> Option<Vec<u8>> {
        let certified = self.validator.finality().certified;
        if let Some(height) = height {
            self.offers.keep_for(by, height, hub.now);
        }
        let height = self.offers.find(height, certified)?;
        let point = Point {
            certificate: Certificate::clone(self.certificates.get(&height)?),
            history: self.offers.snapshot(height)?.history().clone(),
        };
        Some(point.to_bytes())
    }

    /// A certificate that is here.
    pub(crate) fn certificate(&self, height: Height) -> Option<Arc<Certificate>> {
        self.certificates.get(&height).cloned()
    }

    /// Commits below a point, from `from` downwards.
    pub(crate) fn sync_commits(
        &mut self,
        by: ValidatorIndex,
        point: Height,
        from: Height,
        bytes_max: usize,
        hub: &Hub,
    ) -> Option<Vec<Arc<CommitRecord>>> {
        self.offers.keep_for(by, point, hub.now);
        self.offers.commits(point, from, bytes_max)
    }

    /// The state at a point.
    pub(crate) fn sync_snapshot(
        &mut self,
        by: ValidatorIndex,
        point: Height,
        hub: &Hub,
    ) -> Option<Snapshot> {
        self.offers.keep_for(by, point, hub.now);
        self.offers.snapshot(point)
    }
}
