//! What the operator is told of the running validator.

use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_types::{Evidence, Round};

use super::Service;
use crate::api::{ConnectionState, NodeStatus, Operator, PeerView, StoreSizes, ViewError};
use crate::runtime::lanes::Lane;
use crate::runtime::readiness::Wait;
use crate::runtime::shared::Shared;
use crate::runtime::store::{LOG_DIRECTORY, TABLES_FILE};

impl Operator for Service {
    async fn status(&self) -> Result<NodeStatus, ViewError> {
        self.read(Lane::Own, |shared| Ok(status(shared))).await
    }

    async fn evidence(&self, from: u64, count: u32) -> Result<Vec<Evidence>, ViewError> {
        let found = self
            .shared
            .evidence
            .lock()
            .expect("no thread panics while it holds the evidence");
        let kept = found.kept();
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        Ok(kept.iter().skip(from).take(count).cloned().collect())
    }

    fn shutdown(&self) {
        self.stop_requested.notify_one();
    }
}

fn status(shared: &Shared) -> NodeStatus {
    let consensus = {
        let status = shared
            .status
            .lock()
            .expect("no thread panics while it holds the status");
        status.consensus
    };
    let (pool_transactions, pool_bytes) = {
        let pool = shared
            .pool
            .lock()
            .expect("no thread panics while it holds the pool");
        (pool.len() as u64, pool.bytes() as u64)
    };
    let members = shared
        .committee
        .members()
        .iter()
        .zip(shared.committee.indices());
    let peers = members
        .filter(|(_, index)| *index != shared.me)
        .map(|(member, index)| {
            let up = shared.connected[index.position()].load(Ordering::Relaxed);
            let last = shared.heard[index.position()].load(Ordering::Relaxed);
            let silent =
                (last > 0).then(|| Duration::from_micros(shared.now().0.saturating_sub(last)));
            let errors = shared
                .peer_errors
                .lock()
                .expect("no thread panics while it holds the errors");
            PeerView {
                index,
                identity: member.identity,
                address: shared.peer_addresses[index.position()].clone(),
                state: if up {
                    ConnectionState::Connected
                } else {
                    ConnectionState::Disconnected
                },
                reads: shared.vitals.is_read_by(index),
                highest_round: Round(shared.received[index.position()].load(Ordering::Relaxed)),
                silent,
                last_error: errors.get(&index).cloned().unwrap_or_default(),
            }
        });
    let waits = shared.waits();
    let (log_bytes, log_segments) = directory_size(&shared.data_dir.join(LOG_DIRECTORY));
    let tables = std::fs::metadata(shared.data_dir.join(TABLES_FILE));
    NodeStatus {
        validator: shared.me,
        own_round: consensus.round,
        highest_round: consensus.highest_round,
        committed: consensus.committed_height,
        pool_transactions,
        pool_bytes,
        transactions_total: shared.archive.transactions_total(),
        peers: peers.collect(),
        store: StoreSizes {
            log_bytes,
            log_segments,
            tables_bytes: tables.map_or(0, |file| file.len()),
        },
        uptime: Duration::from_micros(shared.now().0),
        recovering: matches!(waits, Some(Wait::Heights(_))),
        waits_for: waits.map_or_else(String::new, |waits| waits.to_string()),
    }
}

/// Bytes and number of the files in a directory.
fn directory_size(directory: &Path) -> (u64, u64) {
    let Ok(entries) = std::fs::read_dir(directory) else {
        return (0, 0);
    };
    let sizes = entries.filter_map(|entry| entry.ok()?.metadata().ok());
    sizes.fold((0, 0), |(bytes, files), file| {
        (bytes + file.len(), files + 1)
    })
}
