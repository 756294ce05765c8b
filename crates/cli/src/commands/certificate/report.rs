//! `quorate certificate report`: proves to a beacon that a shard has forked (SH20).

use std::path::Path;

use anyhow::anyhow;
use quorate_beacon::Operation;
use quorate_console::beacon::{BeaconState, read_network, submit};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output;
use quorate_types::{Certificate, ShardId};
use serde::Serialize;

#[derive(Serialize)]
struct Reported {
    shard: u32,
    /// Of the committee that has certified both.
    epoch: u64,
    /// The beacon's height that has the report.
    height: u64,
    /// Whether the shard is stopped for a fork, by the endpoint's word.
    stopped: bool,
}

/// The beacon verifies both: it alone knows which key counts.
pub(super) async fn run(
    certificates: [Certificate; 2],
    genesis: &Path,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let network = read_network(genesis)?;
    let [first, second] = certificates.map(Box::new);
    let (shard, epoch) = (first.header.shard, first.header.epoch);
    if shard == ShardId::BEACON || first.header.chain != second.header.chain {
        let error = anyhow!("give two certificates of the same shard, which is not the beacon");
        return Err(Failure::new(Kind::Usage, error));
    }
    let client = Client::connect(endpoint).await?;
    // A shard's validator would only say that it cannot read the report.
    let advice = "--endpoint must be a validator of the beacon, in the network of --genesis";
    let asked = BeaconState::ask(&client, &network).await;
    asked.map_err(|failure| failure.advise(advice.to_owned()))?;
    let height = submit(&client, &network, &Operation::Fraud { first, second }).await?;
    let state = BeaconState::ask(&client, &network).await;
    let taken = format!("The beacon has taken the report at height {height} all the same");
    let state = state.map_err(|failure| failure.advise(taken))?;
    let known = state.shard(shard)?;
    let reported = Reported {
        shard: shard.0,
        epoch: epoch.0,
        height: height.0,
        stopped: known.forked && known.stopped.is_some(),
    };
    let follows = match (reported.stopped, known.forked) {
        (true, _) => "is stopped for good",
        (false, true) => "is stopped once the beacon has gone over to rules 2",
        (false, false) => "goes on, for that term is over, and no alert fires: tell the operators",
    };
    output::print(json, &reported, |_| {
        output::list([
            ("forked", format!("shard {shard}, in its epoch {epoch}")),
            ("reported", format!("at height {height} of the beacon")),
            ("the shard", follows.to_owned()),
        ])
    })?;
    Ok(())
}
