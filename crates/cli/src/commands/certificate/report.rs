//! `quorate certificate report`: proves to a beacon that a shard has forked (SH20). Of other chains it only says whether they have.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_beacon::{Operation, contradict};
use quorate_console::beacon::{BeaconState, submit};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::trust::Trust;
use quorate_files::genesis_file;
use quorate_types::{Certificate, Encode, Header, ShardId};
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
    let read = genesis_file::read(genesis).or_fail(Kind::File)?;
    let [first, second] = certificates.map(Box::new);
    let (shard, epoch) = (first.header.shard, first.header.epoch);
    if first.header.chain != second.header.chain {
        let error = anyhow!("give two certificates of the same chain");
        return Err(Failure::new(Kind::Usage, error));
    }
    let network = read.network.as_ref();
    let Some(network) = network.filter(|it| it.beacon.is_some() && shard != ShardId::BEACON) else {
        return unreported(&first, &second, &Trust::of_shard_in(&read, genesis, shard)?);
    };
    let client = Client::connect(endpoint).await?;
    // A shard's validator would only say that it cannot read the report.
    let advice = "--endpoint must be a validator of the beacon, in the network of --genesis";
    let asked = BeaconState::ask(&client, network).await;
    asked.map_err(|failure| failure.advise(advice.to_owned()))?;
    let height = submit(&client, network, &Operation::Fraud { first, second }).await;
    let advice =
        "One that a loss has made void shows no fork: `quorate certificate verify --losses` tells";
    let height = height.map_err(|failure| match failure.kind() {
        Kind::Rejected => failure.advise(advice.to_owned()),
        _ => failure,
    })?;
    let state = BeaconState::ask(&client, network).await;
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

/// Fails with what two certificates show of a chain that no beacon can stop.
fn unreported(first: &Certificate, second: &Certificate, trust: &Trust) -> Result<(), Failure> {
    for (which, certificate) in [("first", first), ("second", second)] {
        let verified = trust.key.verify_bytes(&certificate.to_bytes(), &[]);
        verified
            .with_context(|| format!("the {which} does not verify under {}", trust.source))
            .or_fail(Kind::Unverified)?;
    }
    let (one, other) = (&first.header, &second.header);
    if !contradict(first, second) && !excludes(one, other) && !excludes(other, one) {
        let error = anyhow!(
            "both verify, and do not contradict each other by themselves: compare two of one height"
        );
        return Err(Failure::new(Kind::Rejected, error));
    }
    let error = anyhow!("both verify, and contradict each other: this chain has forked");
    let advice = "Nothing is reported, for no beacon can stop it. Believe none of its certificates any more, and give both files to its \
                  operators and to all who verify: docs/forks.md";
    Err(Failure::new(Kind::Disagreement, error).advise(advice.to_owned()))
}

/// Whether `later` cannot be `header` or come after it, on a chain whose heights no loss takes back.
fn excludes(header: &Header, later: &Header) -> bool {
    match later.height.0.checked_sub(header.height.0) {
        None => false,
        Some(0) => later != header,
        Some(1) if later.previous != header.hash() => true,
        Some(_) => later.epoch < header.epoch,
    }
}
