//! What a beacon knows of its shards. One that has forked, or does not turn, goes on certifying: its own validators look well.

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use quorate_beacon::Beacon;
use quorate_types::ShardId;

use super::{ShardLabel, gauge};

/// The metrics of a beacon; none on other chains.
#[derive(Clone, Debug, Default)]
pub(crate) struct BeaconMetrics {
    epoch: Family<ShardLabel, Gauge>,
    awaited: Family<ShardLabel, Gauge>,
    stopped: Family<ShardLabel, Gauge>,
    forked: Family<ShardLabel, Gauge>,
}

impl BeaconMetrics {
    #[inline]
    pub(crate) fn show(&self, beacon: &Beacon) {
        for shard in (1..=beacon.parameters().shards).map(ShardId) {
            let label = ShardLabel { shard: shard.0 };
            let epoch = beacon.key(shard).map_or(0, |key| key.epoch.0);
            for (family, value) in [
                (&self.epoch, gauge(epoch)),
                (&self.awaited, gauge(beacon.newcomers(shard).len() as u64)),
                (&self.stopped, beacon.stopped(shard).is_some().into()),
                (&self.forked, beacon.is_forked(shard).into()),
            ] {
                family.get_or_create(&label).set(value);
            }
        }
    }

    #[inline]
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "The epoch of the shard's committee";
        registry.register("beacon_shard_epoch", help, self.epoch.clone());
        let help = "Validators that are drawn for the shard and do not sit there yet";
        registry.register("beacon_shard_awaited", help, self.awaited.clone());
        let help = "Whether the beacon has stopped the shard, so that others take nothing of it";
        registry.register("beacon_shard_stopped", help, self.stopped.clone());
        let help = "Whether the shard's committee has certified two histories";
        registry.register("beacon_shard_forked", help, self.forked.clone());
    }
}
