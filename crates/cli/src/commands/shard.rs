//! `quorate shard status`: how far each shard is, and what waits between them.

use std::collections::BTreeMap;

use quorate_console::beacon::BeaconState;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shards::{Shards, connect, given_for};
use quorate_console::{output, tell};
use quorate_node::time::unix_millis;
use quorate_rpc::beacon::v1::GetBeaconResponse;
use quorate_rpc::crossing::v1::Channel;
use quorate_types::ShardId;
use serde::Serialize;

use crate::args::ShardStatusArgs;

const STOPPED: &str = "stopped by the beacon (see `quorate validator list`)";

#[derive(Serialize)]
struct Shown {
    network: String,
    shards: Vec<ShownShard>,
    channels: Vec<ShownChannel>,
}

#[derive(Serialize)]
struct ShownShard {
    shard: u32,
    /// Absent if no validator of the shard answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    certified: Option<Certified>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trouble: Option<String>,
    /// Other shards take nothing of it, by the word of a validator that was asked there, or at the beacon.
    stopped: bool,
}

/// A certified height, verified.
#[derive(Serialize)]
struct Certified {
    height: u64,
    epoch: u64,
    transactions: u64,
    /// How far its time lies behind this machine's clock. Absent while the chain has no time.
    #[serde(skip_serializing_if = "Option::is_none")]
    age_seconds: Option<u64>,
}

/// Messages from one shard to another, by the word of the validators that were asked. Each side is asked at its own height, so that numbers of a busy channel may be apart
/// by what came in between.
#[derive(Serialize)]
struct ShownChannel {
    from: u32,
    to: u32,
    sent: u64,
    /// Absent if no validator of the destination answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    arrived: Option<u64>,
    acknowledged: u64,
    /// Sent and not known to have arrived.
    under_way: u64,
    /// Not sent before the destination has acknowledged more.
    held_back: u64,
}

/// What a shard says of itself.
struct Answer {
    certified: Certified,
    channels: Vec<Channel>,
}

pub(crate) async fn run(args: ShardStatusArgs, json: bool) -> Result<(), Failure> {
    let shards = Shards::read(&args.genesis)?;
    let (endpoints, beacon) = shards.with_beacon(&args.shards).or_fail(Kind::Usage)?;
    let mut shown = Shown {
        network: shards.network.id().to_hex(),
        shards: Vec::new(),
        channels: Vec::new(),
    };
    let mut answers = BTreeMap::new();
    let mut failed = None;
    for (shard, endpoints) in &endpoints {
        let (certified, trouble) = match ask(&shards, *shard, endpoints).await {
            Ok(answer) => {
                answers.insert(*shard, answer.channels);
                (Some(answer.certified), None)
            }
            Err(failure) => {
                let trouble = failure.to_string();
                // A lie weighs more than silence.
                if failed.is_none() || failure.kind() == Kind::Unverified {
                    failed = Some(failure);
                }
                (None, Some(trouble))
            }
        };
        shown.shards.push(ShownShard {
            shard: shard.0,
            certified,
            trouble,
            stopped: false,
        });
    }
    shown.add_channels(&answers);
    if let Some(told) = ask_beacon(&shards, &beacon).await {
        shown.add_stops(&told);
    }
    output::print(json, &shown, Shown::text)?;
    failed.map_or(Ok(()), Err)
}

/// Asks one validator of a shard after another.
async fn ask(shards: &Shards, shard: ShardId, endpoints: &[String]) -> Result<Answer, Failure> {
    let mut last = None;
    for endpoint in endpoints {
        match ask_one(shards, shard, endpoint).await {
            Ok(answer) => return Ok(answer),
            Err(failure) => last = Some(failure.context(given_for(shard, endpoint))),
        }
    }
    Err(last.expect("every shard has an endpoint: they were sorted"))
}

/// What the first validator of the beacon says that answers. Shards that do not reach it have not heard of a stop.
async fn ask_beacon(shards: &Shards, endpoints: &[String]) -> Option<GetBeaconResponse> {
    for endpoint in endpoints {
        let asking = async { BeaconState::ask(&connect(endpoint).await?, &shards.network).await };
        match asking.await {
            Ok(state) => return Some(state.told),
            Err(failure) => tell!("warning: {endpoint}, given for the beacon: {failure}"),
        }
    }
    None
}

async fn ask_one(shards: &Shards, shard: ShardId, endpoint: &str) -> Result<Answer, Failure> {
    let client = connect(endpoint).await?;
    let answer = client.channels().await?;
    let certificate = answer.certificate;
    let certificate = certificate.ok_or_else(|| client.incomplete("certificate"))?;
    let header = shards.key(shard)?.verify(&certificate);
    let header = header.map_err(|error| shards.unverified(shard, error))?;
    let header = header.header();
    Ok(Answer {
        certified: Certified {
            height: header.height.0,
            epoch: header.epoch.0,
            transactions: header.transactions_total,
            age_seconds: (header.timestamp_ms != 0)
                .then(|| unix_millis().saturating_sub(header.timestamp_ms) / 1_000),
        },
        channels: answer.channels,
    })
}

impl ShownChannel {
    fn new(from: ShardId, channel: &Channel, answers: &BTreeMap<ShardId, Vec<Channel>>) -> Self {
        let there = answers.get(&ShardId(channel.shard)).into_iter().flatten();
        let mut there = there.filter(|back| back.shard == from.0);
        let arrived = there.next().map(Channel::consumed);
        let acknowledged = channel.acknowledged();
        Self {
            from: from.0,
            to: channel.shard,
            sent: channel.sent(),
            arrived,
            acknowledged,
            under_way: channel
                .sent()
                .saturating_sub(arrived.unwrap_or(acknowledged)),
            held_back: channel.waiting(),
        }
    }
}

impl Shown {
    /// Adds what the shards say of each other.
    fn add_channels(&mut self, answers: &BTreeMap<ShardId, Vec<Channel>>) {
        for (from, channels) in answers {
            let channels = channels.iter();
            let rows = channels.map(|channel| ShownChannel::new(*from, channel, answers));
            self.channels.extend(rows);
        }
        for shard in &mut self.shards {
            let mut channels = answers.values().flatten();
            shard.stopped = channels.any(|it| it.stopped && it.shard == shard.shard);
        }
    }

    /// Adds whom the beacon has stopped.
    fn add_stops(&mut self, beacon: &GetBeaconResponse) {
        for shard in &mut self.shards {
            let mut told = beacon.shards.iter();
            shard.stopped |= told.any(|it| it.stopped.is_some() && it.shard == shard.shard);
        }
    }

    fn text(&self) -> String {
        let none = || "-".to_owned();
        let shards = self.shards.iter().map(|shard| {
            let of = |number: fn(&Certified) -> Option<u64>| {
                let number = shard.certified.as_ref().and_then(number);
                number.map_or_else(none, output::grouped)
            };
            let trouble = shard.trouble.is_some().then_some("see below");
            let stopped = shard.stopped.then_some(STOPPED);
            let trouble: Vec<&str> = stopped.into_iter().chain(trouble).collect();
            [
                shard.shard.to_string(),
                of(|certified| Some(certified.height)),
                of(|certified| Some(certified.epoch)),
                of(|certified| Some(certified.transactions)),
                of(|certified| certified.age_seconds),
                trouble.join("; "),
            ]
        });
        let channels = self.channels.iter().map(|channel| {
            [
                format!("{} to {}", channel.from, channel.to),
                output::grouped(channel.sent),
                channel.arrived.map_or_else(none, output::grouped),
                output::grouped(channel.acknowledged),
                output::grouped(channel.under_way),
                output::grouped(channel.held_back),
            ]
        });
        let head = [
            "shard",
            "certified height",
            "epoch",
            "transactions",
            "seconds old",
            "trouble",
        ];
        let shards = output::table(head, shards);
        let head = [
            "messages",
            "sent",
            "arrived",
            "acknowledged",
            "under way",
            "held back",
        ];
        let mut lines = vec![format!("network {}", self.network), shards];
        // Each names its shard.
        lines.extend(self.shards.iter().filter_map(|shard| shard.trouble.clone()));
        if !self.channels.is_empty() {
            lines.push("between them, by the word of the validators that were asked:".into());
            lines.push(output::table(head, channels));
        }
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use quorate_rpc::beacon::v1::BeaconShard;

    use super::*;

    #[test]
    fn a_shard_is_stopped_by_what_the_others_or_the_beacon_say() {
        let shard = |shard| ShownShard {
            shard,
            certified: None,
            trouble: None,
            stopped: false,
        };
        let mut shown = Shown {
            network: String::new(),
            shards: vec![shard(1), shard(2), shard(3)],
            channels: Vec::new(),
        };
        let of = |shard, stopped| {
            vec![Channel {
                shard,
                stopped,
                ..Channel::default()
            }]
        };
        shown.add_channels(&[(ShardId(1), of(2, true)), (ShardId(2), of(1, false))].into());
        let told = [(1, false), (2, false), (3, true)].map(|(shard, is_stopped)| BeaconShard {
            shard,
            stopped: is_stopped.then(Default::default),
            ..BeaconShard::default()
        });
        shown.add_stops(&GetBeaconResponse {
            shards: told.into(),
            ..GetBeaconResponse::default()
        });
        let text = shown.text();
        let rows = text.lines().filter(|row| row.contains(STOPPED));
        let rows: Vec<_> = rows.map(|row| row.split_whitespace().nth(1)).collect();
        assert_eq!(rows, [Some("2"), Some("3")], "{text}");
    }

    #[test]
    fn every_trouble_is_told_whole() {
        let trouble = |shard| format!("{} the remedy for {shard}", "a long story, ".repeat(9));
        let shard = |shard| ShownShard {
            shard,
            certified: None,
            trouble: Some(trouble(shard)),
            stopped: false,
        };
        let shown = Shown {
            network: String::new(),
            shards: vec![shard(1), shard(2)],
            channels: Vec::new(),
        };
        let text = shown.text();
        let told = format!("\n{}\n{}", trouble(1), trouble(2));
        assert!(text.ends_with(&told), "{text}");
    }
}
