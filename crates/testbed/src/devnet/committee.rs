//! `quorate devnet` with one committee.

use std::time::Duration;

use anyhow::Context;
use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::output::{self, grouped};
use quorate_console::tell;
use quorate_crypto::IdentitySecret;
use quorate_load::{Load, Tally};
use quorate_node::random;
use serde::Serialize;
use tokio::time::{Instant, MissedTickBehavior};

use super::args::DevnetArgs;
use super::directory::Directory;
use super::hints::{self, LANES, commands};
use super::turns::{Turns, to_who_stays};
use crate::ceremony::{DEVNET_KEYS, KeyFacts};
use crate::check::accounts::{require_accepted, require_executed};
use crate::check::{self, Checked, by_genesis};
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::{LOAD_LANE, Network};
use crate::process::Committee;
use crate::watch::{DRAIN, Progress, telling};

/// Seconds between two turns of the committee, if a devnet has no end.
const TURN_SECONDS: u64 = 15;
/// What a devnet came to.
#[derive(Serialize)]
struct Summary {
    chain_id: String,
    data_dir: Option<String>,
    key_ceremony: KeyFacts,
    seconds: f64,
    accepted: u64,
    refused: u64,
    unsent: u64,
    #[serde(flatten)]
    checked: Checked,
}

pub(super) async fn run(args: DevnetArgs, json: bool) -> Result<(), Failure> {
    let directory = Directory::new(args.data_dir.as_ref(), args.keep)?;
    let plan = args.plan();
    tell!("{DEVNET_KEYS}");
    let (mut network, key) = Box::pin(Network::create(directory.path(), &plan)).await?;
    tell!("{}", key.text());
    if args.init_only {
        let place = match &args.hosts {
            Some(hosts) => {
                network.move_to(hosts, &plan.config)?;
                " on its host"
            }
            None => "",
        };
        tell!(
            "wrote {} validators to {}; start each with `quorate run --config validator-N/validator.toml`{place}, which says where it listens",
            plan.validators,
            directory.path().display()
        );
        return Ok(());
    }
    let turns = if args.turns() > 0 {
        let taken = network.listeners();
        let newcomer = IdentitySecret::generate(&mut random::generator());
        let turns = Turns::prepare(&network, &newcomer, &taken);
        Some(turns.context("one validator more")?)
    } else {
        None
    };
    let mut committee = Committee::start(&network).await?;
    hints::until_they_work(std::slice::from_mut(&mut committee)).await?;
    tell!("for other terminals:\n{}\n{LANES}", commands(&network));
    let ran = attend(&args, &network, &mut committee, turns).await;
    committee.stop().await;
    let (tally, seconds, checked) = ran?;
    let summary = Summary {
        chain_id: network.genesis.chain_id().to_hex(),
        data_dir: directory.kept().map(|path| path.display().to_string()),
        key_ceremony: key,
        seconds,
        accepted: tally.accepted,
        refused: tally.refused(),
        unsent: tally.unsent,
        checked,
    };
    output::print(json, &summary, text)?;
    Ok(())
}

/// Load, progress and checks while the committee runs.
async fn attend(
    args: &DevnetArgs,
    network: &Network,
    committee: &mut Committee,
    mut turns: Option<Turns>,
) -> Result<(Tally, f64, Checked), Failure> {
    let mut ctrl_c = listen_for_ctrl_c()?;
    let start = Instant::now();
    let transfers = to_who_stays(network.transfers(1), args);
    let load = Load::start(transfers, args.load).await?;
    let mut turned = 0;
    let mut progress = Progress::new(committee.members());
    let end = args
        .seconds
        .map(|seconds| start + Duration::from_secs(seconds));
    let mut second = tokio::time::interval(Duration::from_secs(1));
    second.set_missed_tick_behavior(MissedTickBehavior::Delay);
    second.tick().await;
    loop {
        tokio::select! {
            _ = second.tick() => {}
            _ = ctrl_c.recv() => break,
        }
        committee.require_all_running()?;
        progress.show(start.elapsed()).await;
        if let Some(turns) = &mut turns
            && is_due(args, turned, start)
        {
            turned += 1;
            progress.note(&turns.turn(committee, None).await?);
            progress.follow(committee.members());
        }
        // All turns that were asked for, however long they take.
        if turned == args.turns() && end.is_some_and(|end| Instant::now() >= end) {
            break;
        }
    }
    let seconds = start.elapsed().as_secs_f64();
    let tally = load.stop().await;
    progress.note("load ended; waiting for what was accepted, then checking");
    let ordered = progress.require_ordered(tally.accepted, DRAIN).await;
    progress.end();
    committee.require_all_running()?;
    require_accepted(&tally).and(ordered)?;
    let trust = by_genesis(network)?;
    let client = Client::connect(&committee.members()[0].public).await?;
    let executed = require_executed(network, &client, &trust, (LOAD_LANE, tally.accepted), DRAIN);
    telling("counting the transfers that were executed", executed).await?;
    let checked = check::run(network, committee.members(), &trust, args.load > 0);
    let checked = telling("checking what the validators say", checked).await?;
    Ok((tally, seconds, checked))
}

/// Whether the next turn of a committee is due, after so many. They are spread over the time that the devnet runs.
fn is_due(args: &DevnetArgs, turned: u32, start: Instant) -> bool {
    let parts = u64::from(args.turns()) + 1;
    let between = args.seconds.unwrap_or(TURN_SECONDS * parts) / parts;
    turned < args.turns() && start.elapsed().as_secs() >= between * (u64::from(turned) + 1)
}

fn text(summary: &Summary) -> String {
    let checked = &summary.checked;
    let rows = checked.validators.iter().map(|validator| {
        [
            validator.name.clone(),
            grouped(validator.round),
            grouped(validator.height),
            grouped(validator.certified_height),
            grouped(validator.transactions),
            milliseconds(validator.certificate_p50_ms),
            milliseconds(validator.certificate_p99_ms),
        ]
    });
    let head = [
        "validator",
        "round",
        "height",
        "certified",
        "transactions",
        "certificate p50",
        "p99",
    ];
    let mut text = output::table(head, rows);
    text.push('\n');
    text.push_str(&output::list([
        ("chain", summary.chain_id.clone()),
        (
            "agreement",
            format!(
                "{} heights from 1 to {} are the same on all {} validators",
                checked.heights_compared,
                checked.common_height,
                checked.validators.len()
            ),
        ),
        (
            "certificates",
            format!(
                "{} verified by the light client",
                checked.certificates_verified
            ),
        ),
        (
            "receipt",
            format!(
                "transfer {} proved at height {}",
                checked.receipt_transaction, checked.receipt_height
            ),
        ),
        (
            "accounts",
            format!(
                "{} balances proved at height {}",
                checked.accounts_proved, checked.common_height
            ),
        ),
        ("conservation", conservation(checked)),
        (
            "load",
            format!(
                "{} transfers accepted in {:.1} s, {} refused, {} not sent in time",
                grouped(summary.accepted),
                summary.seconds,
                grouped(summary.refused),
                grouped(summary.unsent)
            ),
        ),
    ]));
    if let Some(directory) = &summary.data_dir {
        text.push_str(&format!("kept          {directory}\n"));
    }
    text
}

fn conservation(checked: &Checked) -> String {
    let sums = checked.conservation.as_ref();
    sums.map_or_else(String::new, |sums| {
        let others = sums.others.as_ref();
        let others = others.map_or_else(String::new, |others| {
            format!(" + {others} elsewhere (not checked)")
        });
        format!(
            "{} in accounts + {} fees{others} = {} supply",
            sums.balances, sums.fees, sums.supply
        )
    })
}

fn milliseconds(value: Option<f64>) -> String {
    value.map_or_else(|| "-".into(), |value| format!("{value:.1} ms"))
}
