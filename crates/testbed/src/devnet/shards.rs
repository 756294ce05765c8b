//! `quorate devnet --shards`: several committees and a beacon in one network, whose validators carry between them, and load of three
//! kinds.

mod course;
mod summary;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::audit::Auditor;
use quorate_console::beacon::BeaconState;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output;
use quorate_console::shards::Shards;
use quorate_console::shell;
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crypto::IdentitySecret;
use quorate_load::{Load, Tally};
use quorate_node::random;
use quorate_types::ShardId;
use tokio::time::Instant;

use super::args::DevnetArgs;
use super::directory::Directory;
use super::epochs::Epochs;
use super::hints::{self, LANES, commands};
use super::loss::Loss;
use super::market::visits::Visits;
use super::swaps::Swaps;
use super::turns::{Turns, to_who_stays};
use crate::ceremony::{DEVNET_KEYS, KeyFacts};
use crate::check;
use crate::check::accounts::{require_accepted, require_executed};
use crate::layout::shards::{Pace, ShardedNetwork};
use crate::layout::{LOAD_LANE, Network, SEND_LANE};
use crate::process::Committee;
use crate::watch::{DRAIN, Progress, announcing, telling};
use course::Course;
use summary::{BeaconSummary, ShardSummary, Summary};

/// How long the end waits until everything between shards has arrived and is acknowledged.
const QUIET: Duration = Duration::from_secs(180);
/// How often to look whether it has.
const POLL: Duration = Duration::from_millis(200);

pub(super) async fn run(args: DevnetArgs, json: bool) -> Result<(), Failure> {
    if args.shards < 2 {
        let error = anyhow!(
            "--markets, --epochs, --epoch-length and --lose need at least two shards: --shards 2. Or lose a market: --market --venue --lose 1"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let lost = args.lose.map(usize::from);
    if lost.is_some_and(|lost| lost > usize::from(args.shards)) {
        let error = anyhow!("--lose names one of the shards 1 to {}", args.shards);
        return Err(Failure::new(Kind::Usage, error));
    }
    let directory = Directory::new(args.data_dir.as_ref(), args.keep)?;
    let plan = args.plan();
    tell!("{DEVNET_KEYS}");
    let told = |shard, key: KeyFacts| match shard {
        ShardId::BEACON => tell!("beacon:  {}", key.text()),
        _ => tell!("shard {shard}: {}", key.text()),
    };
    let counts = (args.shards, args.markets);
    let mut pace = match lost {
        Some(_) => Pace::FAST,
        None => Pace::USUAL,
    };
    pace.epoch_length = args.epoch_length.unwrap_or(pace.epoch_length);
    let created = ShardedNetwork::create(directory.path(), &plan, (counts, pace), told);
    let network = Box::pin(created).await?;
    let shards = Shards::of(&network.beacon.genesis)?;
    let id = shards.network.id();
    tell!("network    {id}");
    if args.init_only {
        tell!("{}", instructions(&network));
        return Ok(());
    }
    let turns = prepare_turns(&args, &network)?;
    let mut committees = Vec::new();
    for network in network.all() {
        let starting = format!(
            "starting the {} validators of {}",
            network.validators.len(),
            whose(network)
        );
        committees.push(announcing(&starting, Committee::start(network)).await?);
    }
    hints::until_they_work(&mut committees).await?;
    for network in network.all() {
        tell!(
            "for other terminals, {}:\n{}",
            whose(network),
            commands(network)
        );
    }
    tell!("{LANES}");
    let attended = attend(&args, network, &shards, &mut committees, turns);
    let ran = Box::pin(attended).await;
    for committee in &mut committees {
        committee.stop().await;
    }
    let mut summary = ran?;
    summary.data_dir = directory.kept().map(|path| path.display().to_string());
    output::print(json, &summary, Summary::text)?;
    Ok(())
}

fn whose(network: &Network) -> String {
    match network.genesis.shard {
        ShardId::BEACON => "the beacon".into(),
        shard => format!("shard {shard}"),
    }
}

/// What to run by hand.
fn instructions(network: &ShardedNetwork) -> String {
    let genesis = network.shards[0].directory.join("genesis.json");
    let genesis = format!("--genesis {}", shell::quoted(&genesis));
    let shards = network.shards.iter().chain(&network.markets);
    let count = shards.clone().count();
    let shards = shards.map(|network| {
        let endpoints = network.endpoints(1);
        format!(" --shard {}={}", network.genesis.shard, endpoints[0])
    });
    let every = format!("{genesis}{}", shards.collect::<String>());
    let beacon = &network.beacon.endpoints(1)[0];
    let folders = network
        .all()
        .map(|network| shell::quoted(&network.directory));
    let folders: Vec<_> = folders.collect();
    format!(
        "wrote {count} shards and a beacon:\n  {}\nStart each validator with `quorate run --stand-by --config FOLDER/validator-N/validator.toml`, N \
         from 0 to {}, in all these folders: they carry what the shards say to each other. The keys of the beacon's operators are in \
         beacon/operators, and beacon/passphrase opens them. Then\nquorate shard status {every}\nquorate audit {every}\n\
         quorate validator list {genesis} --endpoint {beacon}",
        folders.join("\n  "),
        network.beacon.validators.len() - 1
    )
}

/// One validator more, with a place in each committee, if committees are to turn.
fn prepare_turns(args: &DevnetArgs, network: &ShardedNetwork) -> Result<Vec<Turns>, Failure> {
    let mut taken: Vec<_> = network.all().flat_map(Network::listeners).collect();
    let newcomer = IdentitySecret::generate(&mut random::generator());
    let mut all = Vec::new();
    for network in network.all().filter(|_| args.turns() > 0) {
        let turns = Turns::prepare(network, &newcomer, &taken).context("one validator more")?;
        taken.push(turns.listener());
        all.push(turns);
    }
    Ok(all)
}

/// Load, progress and checks while the committees run.
async fn attend(
    args: &DevnetArgs,
    network: ShardedNetwork,
    shards: &Shards,
    committees: &mut [Committee],
    turns: Vec<Turns>,
) -> Result<Summary, Failure> {
    let ShardedNetwork {
        shards: networks,
        markets,
        beacon,
        operators,
    } = network;
    let start = Instant::now();
    let mut loads = Vec::new();
    for (position, network) in networks.iter().enumerate() {
        let other = &networks[(position + 1) % networks.len()];
        let within = Load::start(to_who_stays(network.transfers(1), args), args.load).await?;
        let between = to_who_stays(network.sends(other), args);
        let between = Load::start(between, args.load.div_ceil(10)).await?;
        loads.push((within, between));
    }
    let mut visits = Visits::start(&networks, &markets, args).await?;
    let mut swaps = Swaps::new(&networks, &markets, shards, args.lose.is_some()).await?;
    let members = networks.iter().zip(committees.iter());
    let progress = members.map(|(network, committee)| {
        let whose = format!("shard {} ", network.genesis.shard);
        Progress::of(whose, committee.members())
    });
    let mut progress: Vec<Progress> = progress.collect();
    let endpoint = beacon.validators[0].public_url();
    let mut epochs = Epochs::new(shards.network.clone(), endpoint.clone(), operators);
    let lost = args.lose.and_then(|lost| {
        let position = usize::from(lost) - 1;
        let network = networks.get(position)?;
        let loss = Loss::new(network, shards.network.clone(), endpoint.clone());
        Some((position, loss))
    });
    let endpoints = networks.iter().chain(&markets).map(|network| {
        let shard = network.genesis.shard;
        (shard, network.endpoints(1))
    });
    let endpoints: BTreeMap<ShardId, Vec<String>> = endpoints.collect();
    {
        let swapping = async {
            match args.load {
                0 => std::future::pending().await,
                _ => swaps.run().await,
            }
        };
        let course = Course {
            committees,
            progress: &mut progress,
            epochs: &mut epochs,
            turns,
            lost,
        };
        tokio::select! {
            failure = swapping => return Err(failure),
            ran = course.run(args, start, &endpoints) => ran?,
        }
    }
    let seconds = start.elapsed().as_secs_f64();
    let mut tallies = Vec::new();
    for (within, between) in loads {
        tallies.push((within.stop().await, between.stop().await));
    }
    visits.stop().await;
    progress[0].note("load ended; waiting until nothing is between the shards, then checking");
    for ((network, committee), tallies) in networks.iter().zip(committees.iter()).zip(&tallies) {
        require_accepted(&tallies.0).and(require_accepted(&tallies.1))?;
        // What a lost committee had accepted may be gone with it.
        if args.lose.map(u32::from) != Some(network.genesis.shard.0) {
            let executed = require_all_executed(network, committee, tallies);
            telling("counting the transfers that were executed", executed).await?;
        }
    }
    let atomic = telling("waiting for atomic transactions", swaps.check(QUIET)).await?;
    telling(
        "waiting for what is between the shards",
        until_quiet(&endpoints),
    )
    .await?;
    progress.iter().for_each(Progress::end);
    committees
        .iter_mut()
        .try_for_each(Committee::require_all_running)?;
    let of_markets = committees[networks.len()..].iter().zip(&markets);
    let markets = visits.check(of_markets, shards).await?;
    let mut auditor = Auditor::new(shards, &endpoints);
    let audit = telling("adding up the money", auditor.audit()).await?;
    let state = BeaconState::ask(&Client::connect(&endpoint).await?, &shards.network).await?;
    let mut summaries = Vec::new();
    for (network, committee) in networks.iter().zip(committees.iter()) {
        let trust = by_beacon(network)?;
        let checking = format!(
            "checking what the validators of shard {} say",
            network.genesis.shard
        );
        let checked = check::run(network, committee.members(), &trust, args.load > 0);
        let checked = telling(&checking, checked).await?;
        summaries.push(ShardSummary {
            shard: network.genesis.shard.0,
            chain_id: network.genesis.chain_id().to_hex(),
            checked,
        });
    }
    let last = committees.last().context("the beacon has a committee")?;
    last.resume()?;
    let members = last.members();
    let beacon = BeaconSummary {
        group_key: beacon.genesis.group_key.to_hex(),
        epoch: state.record.record().epoch.0,
        height: state.certificate.header.height.0,
        certificates_verified: {
            let checked = check::run_opaque(&beacon, members);
            telling("checking what the beacon's validators say", checked).await?
        },
    };
    let sum = |of: fn(&(Tally, Tally)) -> u64| tallies.iter().map(of).sum();
    Ok(Summary {
        network: shards.network.id().to_hex(),
        data_dir: None,
        seconds,
        shards: summaries,
        beacon,
        turns: epochs.turned,
        within: sum(|tallies| tallies.0.accepted),
        between: sum(|tallies| tallies.1.accepted),
        atomic,
        markets,
        audit,
    })
}

/// Demands that a shard has executed what it accepted of both its loads.
async fn require_all_executed(
    network: &Network,
    committee: &Committee,
    (within, between): &(Tally, Tally),
) -> Result<(), Failure> {
    let client = Client::connect(&committee.members()[0].public).await?;
    let trust = by_beacon(network)?;
    for accepted in [(LOAD_LANE, within.accepted), (SEND_LANE, between.accepted)] {
        require_executed(network, &client, &trust, accepted, DRAIN).await?;
    }
    Ok(())
}

/// A shard's key, as the network's beacon vouches for it.
fn by_beacon(network: &Network) -> Result<Trust, Failure> {
    Trust::from_genesis(&network.genesis, "the network's beacon".into())
}

/// Waits until everything that was said has been consumed and acknowledged.
async fn until_quiet(endpoints: &BTreeMap<ShardId, Vec<String>>) -> Result<(), Failure> {
    let end = Instant::now() + QUIET;
    let mut clients = Vec::new();
    for (shard, endpoints) in endpoints {
        clients.push((shard, Client::connect(&endpoints[0]).await?));
    }
    loop {
        let mut open = None;
        for (shard, client) in &clients {
            let channels = client.channels().await?.channels;
            let waits = |channel: &&quorate_rpc::crossing::v1::Channel| {
                channel.sent != channel.acknowledged || channel.waiting != Some(0)
            };
            let found = channels.iter().find(waits);
            open = open.or_else(|| found.map(|channel| (**shard, channel.shard)));
        }
        match open {
            None => return Ok(()),
            Some((from, to)) if Instant::now() > end => {
                let error = anyhow!(
                    "what shard {from} says does not reach shard {to}: see the logs of its validators (--keep)"
                );
                return Err(Failure::new(Kind::NothingCommitted, error));
            }
            Some(_) => tokio::time::sleep(POLL).await,
        }
    }
}
