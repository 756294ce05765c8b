//! Deliveries of other shards' messages that are pending.

use quorate_types::{PagedMap, RejectCode, ShardId, TransactionId};

use super::{AdmissionError, AdmissionLimits};
use crate::duties::epochs;
use crate::peers::Content;
use crate::signatures::GROUP_SIGNED_MAX;
use crate::state::Snapshot;

/// What pending deliveries bring.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deliveries(PagedMap<TransactionId, Carried>);

/// What one brings.
#[derive(Clone, Copy, Debug)]
struct Carried {
    source: ShardId,
    /// Sequence of the first message.
    start: u64,
    /// Sequence after the last message.
    end: u64,
    acknowledges: u64,
}

impl Deliveries {
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn contains(&self, id: &TransactionId) -> bool {
        self.0.contains_key(id)
    }

    /// Forgets one, and says whether it was there.
    pub(crate) fn remove(&mut self, id: &TransactionId) -> bool {
        self.0.remove(id).is_some()
    }

    /// Admits a delivery if it brings what neither the state nor a pending one has, next in turn.
    pub(crate) fn reserve(
        &mut self,
        state: &Snapshot,
        limits: &AdmissionLimits,
        id: TransactionId,
        content: &Content,
    ) -> Result<(), AdmissionError> {
        let sealed = state.sealed().ok_or(RejectCode::NoShard)?;
        let Content::Delivery(opened) = content else {
            return Err(RejectCode::BadEncoding.into());
        };
        let source = opened.source();
        let carried = Carried {
            source,
            start: opened.start(),
            end: opened.start().saturating_add(opened.count()),
            acknowledges: opened.acknowledges(),
        };
        let pending = self.0.values();
        let mut pending: Vec<_> = pending.filter(|pending| pending.source == source).collect();
        pending.sort_by_key(|pending| pending.start);
        let (count, mut next) = (pending.len(), sealed.consumed(source));
        let mut acknowledged = sealed.acknowledged(source);
        for pending in pending {
            // What it followed on was refused: it brings nothing.
            if pending.start > next {
                break;
            }
            next = next.max(pending.end);
            acknowledged = acknowledged.max(pending.acknowledges);
        }
        if opened.start() > next {
            return Err(RejectCode::BundleGap.into());
        }
        // One that ends among what is consumed by then is refused when it is executed, whatever it acknowledges.
        if carried.end < next || (carried.end == next && carried.acknowledges <= acknowledged) {
            return Err(RejectCode::BundleStale.into());
        }
        // Anybody can fill a shard's places with single messages. So there is one more for what brings as many as all of them.
        let waiting = next - sealed.consumed(source);
        let count = if carried.end - next >= waiting.max(1) {
            0
        } else {
            count
        };
        // Of a block no more certificates are looked at than the second limit.
        for (count, limit) in [(count, limits.per_shard), (self.0.len(), GROUP_SIGNED_MAX)] {
            if count >= limit {
                return Err(AdmissionError::Full { limit });
            }
        }
        self.0.insert(id, carried);
        Ok(())
    }
}

/// Refuses to send to a shard that has too much to acknowledge, or is stopped: that may be for good, and nothing would come back.
pub(crate) fn require_room(state: &Snapshot, destination: ShardId) -> Result<(), RejectCode> {
    let peers = state.rules().peers();
    let window = peers.map(|peers| peers.options(state.rules_number()).window);
    let load = state.sealed().map(|it| it.load(destination));
    match load.zip(window) {
        Some((load, window)) if load < window && !epochs::is_stopped(state, destination) => Ok(()),
        Some(_) => Err(RejectCode::ChannelFull),
        None => Err(RejectCode::NoShard),
    }
}
