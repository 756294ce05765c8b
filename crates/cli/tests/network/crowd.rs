//! More clients than a validator may have files.

use std::time::Duration;

use quorate_files::config::Config;
use quorate_node::open_files;
use tokio::time::timeout;

use crate::committee::{Committee, connect, until, usual};
use crate::feeder::Feeder;

const ALL: [usize; 4] = [0, 1, 2, 3];
/// What the validator may open, and how many clients come.
const FILES: usize = 256;
const CLIENTS: usize = 400;
/// How long each may wait for a place.
const PLACE: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
async fn idle_clients_leave_a_validator_the_files_that_it_needs() {
    open_files::raise();
    let mut committee = Committee::lay_out();
    committee.pace(usual);
    // Clients wait for places by the clock.
    committee.pace(|pacing| pacing.idle_interval_ms = 400);
    let path = committee.config(0);
    let mut config = Config::read(&path).unwrap();
    config.pruning.segment_bytes = 64 << 10;
    std::fs::write(&path, config.to_toml()).unwrap();
    committee.run_with_files(0, FILES);
    ALL[1..].iter().for_each(|index| committee.run(*index));
    committee.reach(&ALL, 1).await;
    let mut clients = Vec::new();
    while clients.len() < CLIENTS {
        let client = timeout(PLACE, connect(committee.public(0))).await;
        clients.extend(client.expect("a place"));
    }
    // Whoever has something to do is served, and the log gets its segments.
    let _feeder = Feeder::start(&committee, 0);
    let segments = || {
        std::fs::read_dir(committee.path("validator-0/data/log"))
            .unwrap()
            .count()
    };
    let before = segments();
    until(
        "a few segments of the log",
        || committee.log(0),
        async || segments() > before + 2,
    )
    .await;
    let height = committee.highest(&ALL).await;
    committee.reach(&ALL, height + 5).await;
    drop(clients);
}
