//! The other shards, where the validator carries from and to: whether each endpoint is what the configuration says.

use std::time::Duration;

use futures_util::future::join_all;
use quorate_console::beacon::BeaconState;
use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::output::grouped;
use quorate_files::config::Config;
use quorate_node::net::Authorities;
use quorate_rpc::beacon::v1::GetBeaconResponse;
use quorate_rpc::common::v1::ServiceInfo;
use quorate_rpc::crossing::v1::Channel;
use quorate_types::limits::SHARDS_MAX;
use quorate_types::{ChainId, Network, ShardId};
use tokio::time::timeout;

use super::files::Known;
use super::finding::{Finding, Verdict};
use crate::commands::validator::is_overdue;

/// How long one may take to answer.
const ANSWER: Duration = Duration::from_secs(10);

/// Looks at all endpoints, and names the shards that have none.
pub(super) async fn look(config: &Config, known: &Known, found: &mut Vec<Finding>) {
    let genesis = known.chain.as_ref().map(|(genesis, _)| genesis);
    let Some((own, network)) =
        genesis.and_then(|genesis| Some((genesis.shard, genesis.network.as_ref()?)))
    else {
        if !config.shards.is_empty() && genesis.is_some() {
            let says = "`shards` has endpoints, and the network has one shard: they are not used";
            found.push(Finding::warn("shards", says));
        }
        return;
    };
    if own == ShardId::BEACON {
        return;
    }
    if let Err(says) = believe(config) {
        return found.push(Finding::fail("shards", says));
    }
    let beacon = network.beacon.as_ref().map(|_| ShardId::BEACON);
    let all: Vec<ShardId> = beacon.into_iter().chain(network.numbers()).collect();
    let mut visits = Vec::new();
    for entry in config.shards.iter().filter(|entry| entry.shard != own.0) {
        let shard = ShardId(entry.shard);
        if !all.contains(&shard) {
            let says = "the network has no such shard: correct `shards`";
            found.push(Finding::fail(name(shard), says));
            continue;
        }
        for endpoint in &entry.endpoints {
            visits.push((shard, endpoint, tokio::spawn(ask(endpoint.clone()))));
        }
    }
    let (mut witnesses, mut of_beacon) = (Vec::new(), None);
    for (shard, endpoint, asking) in visits {
        let answer = asking.await.expect("asking does not panic");
        let finding = match answer {
            Ok(info) => judge(network, shard, endpoint, &info),
            Err(why) => Finding::warn(name(shard), why),
        };
        if finding.verdict == Verdict::Ok && shard != ShardId::BEACON && beacon.is_some() {
            witnesses.push(async move {
                let answer = Client::connect(endpoint).await?.channels().await?;
                Ok(stopped(own, endpoint, &answer.channels))
            });
        }
        if finding.verdict == Verdict::Ok && shard == ShardId::BEACON {
            of_beacon.get_or_insert(endpoint);
        }
        found.push(finding);
    }
    let witnessed = by_any(join_all(witnesses).await);
    let is_told = witnessed.as_ref().is_some_and(|it| it.about == name(own));
    found.extend(witnessed);
    if let Some(endpoint) = of_beacon {
        found.extend(match beacon_says(endpoint, network).await {
            Ok(state) => held_up(is_told.then_some(own), &state.told),
            Err(failure) => vec![Finding::warn(name(ShardId::BEACON), failure.to_string())],
        });
    }
    if genesis.is_some_and(|genesis| config.has_one_beacon_endpoint(genesis)) {
        let says = "`shards` names one validator of it: a shard whose members all rely on that one is stopped while it is away. Name several";
        found.push(Finding::warn(name(ShardId::BEACON), says));
    }
    let is_named = |shard: &ShardId| config.shards.iter().any(|entry| entry.shard == shard.0);
    for shard in all.into_iter().filter(|it| *it != own && !is_named(it)) {
        let says = match shard {
            ShardId::BEACON => {
                "`shards` does not say where it is: this validator carries nothing from there, nor to it, and a shard whose members lack it never turns"
            }
            _ => {
                "`shards` does not say where it is: this validator carries nothing from there, nor to it"
            }
        };
        found.push(Finding::warn(name(shard), says));
    }
}

/// Believes those who vouch for `https://` endpoints, as the validator does.
pub(super) fn believe(config: &Config) -> Result<(), String> {
    if let Some(file) = &config.ca_file {
        Authorities::read(Some(file)).map_err(|error| format!("ca_file: {error}"))?;
        quorate_console::tls::believe(file.clone());
    }
    Ok(())
}

/// What answers at a public listener, or why nothing does.
pub(super) async fn ask(endpoint: String) -> Result<ServiceInfo, String> {
    let asking = async { Client::connect(&endpoint).await?.info().await };
    match timeout(ANSWER, asking).await {
        Ok(answer) => answer.map_err(|failure| failure.to_string()),
        Err(_) => Err(format!("{endpoint} does not answer in time")),
    }
}

fn name(shard: ShardId) -> String {
    match shard {
        ShardId::BEACON => "beacon".into(),
        _ => format!("shard {shard}"),
    }
}

/// Judges what answers at an endpoint.
fn judge(network: &Network, shard: ShardId, endpoint: &str, info: &ServiceInfo) -> Finding {
    let chain: ChainId = network.chain_of(shard);
    if info.chain_id[..] != chain.0 {
        let found = info.shard.unwrap_or_default();
        let says = format!(
            "{endpoint} is a validator of shard {found}, or of another network: correct `shards`"
        );
        return Finding::fail(name(shard), says);
    }
    let height = grouped(info.head_height());
    Finding::ok(
        name(shard),
        format!("{endpoint} answers at height {height}"),
    )
}

/// Warns if another shard takes nothing of this one. That is no fault of the validator's: a lost shard needs it to start.
fn stopped(own: ShardId, endpoint: &str, theirs: &[Channel]) -> Option<Finding> {
    theirs.iter().find(|it| it.stopped && it.shard == own.0)?;
    let says = format!(
        "{endpoint} says that the beacon has stopped this shard: its payments to others wait for so long, after a fork for ever. \
         Keep this data directory, which may have the last copy of its state, and see `quorate validator list`"
    );
    Some(Finding::warn(name(own), says))
}

async fn beacon_says(endpoint: &str, network: &Network) -> Result<BeaconState, Failure> {
    BeaconState::ask(&Client::connect(endpoint).await?, network).await
}

/// What holds the network up, by the word of one validator of the beacon; but for a shard whose stop is `known`, unless it has forked.
fn held_up(known: Option<ShardId>, told: &GetBeaconResponse) -> Vec<Finding> {
    let stopped = told.shards.iter().take(SHARDS_MAX as usize);
    let stopped = stopped.filter(|it| it.stopped.is_some()).filter_map(|it| {
        let shard = ShardId(it.shard);
        let says = match it.forked {
            true => "it has forked, and the beacon has stopped it for good: docs/forks.md",
            false if Some(shard) == known => return None,
            false => "the beacon has stopped it, and payments from and to it wait: see `quorate validator list`",
        };
        Some(Finding::warn(name(shard), says))
    });
    let says = "its draw is overdue, for too few validators are registered: no committee changes";
    let overdue = is_overdue(told).then(|| Finding::warn(name(ShardId::BEACON), says));
    stopped.chain(overdue).collect()
}

/// That this shard is stopped, if anybody says so: others may be behind. Or that nobody has answered.
fn by_any(answers: Vec<Result<Option<Finding>, Failure>>) -> Option<Finding> {
    if answers.iter().any(Result::is_ok) {
        return answers.into_iter().flatten().flatten().next();
    }
    let failure = answers.into_iter().find_map(Result::err)?;
    let says = format!("whether this shard is stopped is not known: {failure}");
    Some(Finding::warn("shards", says))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use quorate_rpc::beacon::v1::BeaconShard;
    use quorate_types::{Epoch, NetworkShard, ThresholdKey};

    use super::*;

    #[test]
    fn another_shard_that_is_stopped_is_named() {
        let shards = [(1, true), (2, true), (3, false)].map(|(shard, is_stopped)| BeaconShard {
            shard,
            stopped: is_stopped.then(Default::default),
            ..BeaconShard::default()
        });
        let mut told = GetBeaconResponse {
            shards: shards.into(),
            ..GetBeaconResponse::default()
        };
        let found = held_up(Some(ShardId(1)), &told);
        assert!(found.iter().map(|it| &it.about).eq(["shard 2"]));
        told.shards[0].forked = true;
        let found = held_up(Some(ShardId(1)), &told);
        assert!(found[0].about == "shard 1" && found[0].says.contains("for good"));
    }

    #[test]
    fn one_answer_is_enough_to_know_of_a_stop() {
        let silent = || Err(anyhow::anyhow!("silent").into());
        let says = |answers| by_any(answers).map(|finding| finding.says);
        let stopped = Ok(Some(Finding::warn("shard 1", "stopped")));
        assert_eq!(says(vec![silent(), Ok(None), stopped]).unwrap(), "stopped");
        assert_eq!(says(vec![silent(), Ok(None)]), None);
        assert!(says(vec![silent()]).unwrap().contains("not known"));
    }

    #[test]
    fn it_warns_when_its_own_shard_is_stopped() {
        let of = |shard, stopped| Channel {
            shard,
            stopped,
            ..Channel::default()
        };
        let theirs = [of(1, false), of(2, true)];
        let verdict = |own| stopped(ShardId(own), "http://a:1", &theirs).map(|it| it.verdict);
        assert_eq!([verdict(1), verdict(2)], [None, Some(Verdict::Warn)]);
    }

    #[test]
    fn an_endpoint_of_another_shard_is_named() {
        let shard = |seed| NetworkShard {
            epoch: Epoch(0),
            group_key: ThresholdKey([seed; 96]),
            alone: ChainId([seed; 32]),
            supplies: Vec::new(),
            is_market: false,
        };
        let network = Network {
            assets: Vec::new(),
            shards: vec![shard(1), shard(2)],
            beacon: None,
        };
        let info = |number: u32| ServiceInfo {
            chain_id: Bytes::copy_from_slice(&network.chain_of(ShardId(number)).0),
            shard: Some(number),
            ..ServiceInfo::default()
        };
        let judged = |number| judge(&network, ShardId(2), "http://a:1", &info(number));
        assert_eq!(judged(2).verdict, Verdict::Ok);
        let wrong = judged(1);
        assert_eq!(wrong.verdict, Verdict::Fail);
        assert!(wrong.says.contains("of shard 1"), "{}", wrong.says);
    }
}
