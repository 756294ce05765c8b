//! `quorate relay`: carries what shards say to each other, as their validators do, for whoever wants to from outside.
//!
//! It keeps nothing and is trusted with nothing: each shard checks what it is brought, and what was brought before changes nothing.
//! So it can be killed at any time, several can run, and a lie of an endpoint costs a refused call.

mod shard;

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shards::Shards;
use quorate_console::tls;
use quorate_files::config::Log;
use quorate_node::carrier::{Anchors, Bundles, Errand, Place, Remote, reach};
use quorate_types::{Epoch, ShardId};
use tokio::task::JoinSet;
use tracing::info;

use crate::args::RelayArgs;
use crate::commands::run::Stop;
use crate::log;
use shard::Shard;

pub(crate) async fn run(args: RelayArgs) -> Result<(), Failure> {
    let log = Log {
        level: args.log.clone(),
        ..Log::default()
    };
    log::start(&log).or_fail(Kind::Usage)?;
    let mut stop = Stop::watch(args.exit_with_parent)?;
    let shards = Shards::read(&args.genesis)?;
    let (endpoints, beacon) = shards.with_beacon(&args.shards).or_fail(Kind::Usage)?;
    let step = Duration::from_millis(args.interval_ms);
    let mut running = JoinSet::new();
    for (shard, own) in endpoints.iter().filter(|_| !beacon.is_empty()) {
        let home = Shard::new(*shard, ShardId::BEACON, own);
        let anchors = Anchors::new(*shard, Place::ALONE, remotes(&beacon)?, home);
        running.spawn(anchors.run(Epoch(0)));
    }
    for (source, own) in pairs(&endpoints) {
        let remotes = remotes(&endpoints[&source])?;
        let bundles = Bundles {
            network: shards.network.clone(),
            source,
            own,
            errand: Errand::new(Place::ALONE, source, remotes.len(), step),
            remotes,
            home: Shard::new(own, source, &endpoints[&own]),
            glance: step,
        };
        running.spawn(bundles.run());
    }
    info!(
        shards = endpoints.len(),
        beacon = !beacon.is_empty(),
        "relaying"
    );
    let reason = stop.asked().await;
    info!(reason, "stopped");
    Ok(())
}

fn remotes(endpoints: &[String]) -> Result<Vec<Remote>, Failure> {
    reach(endpoints, tls::authorities).or_fail(Kind::File)
}

/// Every shard with every other one.
fn pairs(endpoints: &BTreeMap<ShardId, Vec<String>>) -> Vec<(ShardId, ShardId)> {
    let pair = |source: &ShardId| {
        let others = endpoints.keys().filter(|other| *other != source);
        let source = *source;
        others.map(|other| (source, *other)).collect::<Vec<_>>()
    };
    endpoints.keys().flat_map(pair).collect()
}
