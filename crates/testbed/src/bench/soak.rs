//! `quorate bench soak`: sustained load for a long time, and what memory and disk do meanwhile.

mod plot;
mod sample;

use std::time::Duration;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::notes::Notes;
use quorate_console::output::{self, grouped};
use quorate_files::config::{Config, Pruning};
use quorate_load::{Load, Opaque, Source, Tally};
use quorate_types::{Execution, RulesNumber};
use serde::Serialize;
use tokio::time::{Instant, MissedTickBehavior};

use super::args::BenchSoakArgs;
use super::flood::flooder::Flooder;
use super::network::lay_out;
use crate::check::accounts::{require_accepted, require_executed};
use crate::check::{self, by_genesis};
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::{LOAD_LANE, Network, Plan};
use crate::process::Committee;
use crate::watch::Progress;
use sample::{MIB, Sample, per_hour, sample};

/// Connections to each validator.
const CONNECTIONS: u16 = 1;
/// Bytes of an opaque transaction.
const TRANSACTION_BYTES: usize = 512;
/// Rows of the table.
const ROWS: usize = 12;
/// Bytes of a segment of the log: small, so that what is cut in steps looks as flat as it is.
const SEGMENT_BYTES: u64 = 4 << 20;
/// A run below this many seconds shows a start, and not how memory and disk grow.
const GROWTH_SECONDS_MIN: f64 = 120.0;
/// How long the end waits for what was accepted.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Serialize)]
struct Flood {
    style: &'static str,
    streamed_mib: f64,
}

#[derive(Serialize)]
struct Report {
    validators: u16,
    offered_tps: u64,
    seconds: f64,
    committed_tps: f64,
    /// Growth over the second half of the run, by least squares.
    resident_mib_per_hour: f64,
    log_mib_per_hour: f64,
    tables_mib_per_hour: f64,
    /// What of the tables' growth is headers and certificates, which are kept for ever: their bytes.
    kept_mib_per_hour: f64,
    /// Bytes that the log takes for each of a payload's; of opaque payloads only.
    #[serde(skip_serializing_if = "Option::is_none")]
    log_bytes_per_payload_byte: Option<f64>,
    refused: u64,
    unsent: u64,
    /// Samples that are missing because a validator did not answer in time.
    samples_missed: u32,
    certificates_verified: usize,
    /// How a member flooded the others, and what it sent them.
    #[serde(skip_serializing_if = "Option::is_none")]
    flood: Option<Flood>,
    samples: Vec<Sample>,
}

/// Samples that may be missing one after the other, on a machine that is busy with other things, before that is a failure.
const MISSED_IN_A_ROW_MAX: u32 = 10;

pub(super) async fn run(args: &BenchSoakArgs, json: bool) -> Result<(), Failure> {
    output::require_writable(&args.svg)?;
    let plan = Plan {
        rules: RulesNumber::NEWEST,
        validators: args.validators,
        wave: 5,
        execution: if args.opaque {
            Execution::Opaque
        } else {
            Execution::Ledger
        },
        accounts: args.accounts,
        transfer_fee: 1,
        config: Config {
            pruning: Pruning {
                receipt_heights: args.receipt_heights,
                log_rounds: args.log_rounds,
                log_bytes: 0,
                segment_bytes: SEGMENT_BYTES,
            },
            ..Config::default()
        },
        market: None,
        rounds: None,
        has_http: false,
    };
    let (_directory, network) = lay_out("soak", false, &plan).await?;
    let mut committee = Committee::start(&network).await?;
    let ran = if args.opaque {
        let endpoints = network.endpoints(CONNECTIONS).into_iter();
        let sources = endpoints.map(|endpoint| (endpoint, Opaque::new(TRANSACTION_BYTES)));
        Box::pin(attend(args, sources.collect(), &network, &mut committee)).await
    } else {
        let sources = network.transfers(CONNECTIONS);
        Box::pin(attend(args, sources, &network, &mut committee)).await
    };
    committee.stop().await;
    let report = ran?;
    if let Some(path) = &args.svg {
        output::write(path, plot::svg(&report.samples).as_bytes())?;
    }
    output::print(json, &report, text)?;
    Ok(())
}

async fn attend(
    args: &BenchSoakArgs,
    mut sources: Vec<(String, impl Into<Source>)>,
    network: &Network,
    committee: &mut Committee,
) -> Result<Report, Failure> {
    // Whoever keeps to the rules: all, or all but the last.
    let honest = network.validators.len() - usize::from(args.flood.is_some());
    let mut flooder = None;
    if let Some(style) = args.flood {
        committee.kill(honest).await?;
        flooder = Some(Flooder::start(network, honest, style).await?);
    }
    sources.truncate(honest);
    let load = Load::start(sources, args.load).await?;
    let mut ctrl_c = listen_for_ctrl_c()?;
    let notes = Notes::new();
    let begun = Instant::now();
    let end = begun + Duration::from_secs(args.seconds);
    let mut clock = tokio::time::interval(Duration::from_secs(args.every));
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    clock.tick().await;
    let mut samples = Vec::new();
    let (mut missed, mut missed_in_a_row) = (0, 0);
    while Instant::now() < end {
        tokio::select! {
            _ = clock.tick() => {}
            _ = ctrl_c.recv() => break,
        }
        (0..honest).try_for_each(|position| committee.require_running(position))?;
        let members = &committee.members()[..honest];
        match sample(network, members, begun.elapsed()).await {
            Ok(sample) => {
                missed_in_a_row = 0;
                notes.progress(&line(&sample));
                samples.push(sample);
            }
            Err(failure) if missed_in_a_row < MISSED_IN_A_ROW_MAX => {
                missed_in_a_row += 1;
                missed += 1;
                notes.keep(&format!("a sample is missing: {failure}"));
            }
            Err(failure) => return Err(failure),
        }
    }
    let tally = load.stop().await;
    let mut flood = None;
    if let (Some(flooder), Some(style)) = (flooder, args.flood) {
        flood = Some(Flood {
            style: style.name(),
            streamed_mib: flooder.done().streamed_mib,
        });
        flooder.stop().await;
    }
    notes.keep("load ended; checking");
    notes.end();
    let members = &committee.members()[..honest];
    let progress = Progress::new(members);
    require_accepted(&tally)?;
    progress.require_ordered(tally.accepted, PATIENCE).await?;
    let certificates_verified = if args.opaque {
        check::run_opaque(network, members).await?
    } else {
        let trust = by_genesis(network)?;
        let client = Client::connect(&members[0].public).await?;
        let accepted = (LOAD_LANE, tally.accepted);
        Box::pin(require_executed(
            network, &client, &trust, accepted, PATIENCE,
        ))
        .await?;
        let checked = Box::pin(check::run(network, members, &trust, true)).await?;
        checked.certificates_verified
    };
    let report = report(args, samples, &tally, certificates_verified)?;
    Ok(Report {
        flood,
        samples_missed: missed,
        ..report
    })
}

fn report(
    args: &BenchSoakArgs,
    samples: Vec<Sample>,
    tally: &Tally,
    certificates_verified: usize,
) -> Result<Report, Failure> {
    let last = samples.last().copied().ok_or_else(|| {
        let error = anyhow!("it ended before the first sample: give it more --seconds");
        Failure::new(Kind::NothingCommitted, error)
    })?;
    let half = &samples[samples.len() / 2..];
    let slope = |of: fn(&Sample) -> f64| per_hour(half, of);
    // A header and a signature, and their keys.
    let kept = |sample: &Sample| sample.height as f64 * KEPT_BYTES / MIB;
    Ok(Report {
        validators: args.validators,
        offered_tps: args.load,
        seconds: last.seconds,
        committed_tps: last.transactions as f64 / last.seconds,
        resident_mib_per_hour: slope(|sample| sample.resident_mib),
        log_mib_per_hour: slope(|sample| sample.log_mib),
        tables_mib_per_hour: slope(|sample| sample.tables_mib),
        kept_mib_per_hour: per_hour(half, kept),
        log_bytes_per_payload_byte: args.opaque.then(|| {
            let payload = last.transactions as f64 * TRANSACTION_BYTES as f64;
            last.logged as f64 / payload
        }),
        refused: tally.refused(),
        unsent: tally.unsent,
        samples_missed: 0,
        certificates_verified,
        flood: None,
        samples,
    })
}

/// Bytes of a header and a certificate's signature with their keys.
const KEPT_BYTES: f64 = 368.0 + 48.0 + 16.0;

fn line(sample: &Sample) -> String {
    format!(
        "{:5.0} s  {} transactions  height {}  memory {:.0} MiB  log {:.0} MiB  tables {:.0} MiB",
        sample.seconds,
        grouped(sample.transactions),
        grouped(sample.height),
        sample.resident_mib,
        sample.log_mib,
        sample.tables_mib
    )
}

fn text(report: &Report) -> String {
    let step = report.samples.len().div_ceil(ROWS).max(1);
    let shown = report
        .samples
        .iter()
        .rev()
        .step_by(step)
        .collect::<Vec<_>>();
    let rows = shown.into_iter().rev().map(|sample| {
        [
            format!("{:.1}", sample.seconds / 60.0),
            grouped(sample.transactions),
            grouped(sample.height),
            format!("{:.0}", sample.resident_mib),
            format!("{:.0}", sample.log_mib),
            format!("{:.0}", sample.tables_mib),
        ]
    });
    let head = [
        "minute",
        "transactions",
        "height",
        "memory MiB",
        "log MiB",
        "tables MiB",
    ];
    let mut text = output::table(head, rows);
    text.push('\n');
    if report.samples_missed > 0 {
        let missed = format!("{} of the samples", report.samples_missed);
        text.push_str(&output::list([("missing", missed)]));
    }
    if let Some(flood) = &report.flood {
        let sent = format!(
            "{}, {:.0} MiB streamed by the last member",
            flood.style, flood.streamed_mib
        );
        text.push_str(&output::list([("flood", sent)]));
    }
    if let Some(bytes) = report.log_bytes_per_payload_byte {
        let bytes = format!("{bytes:.3} bytes for each byte of payload, in each validator");
        text.push_str(&output::list([("log", bytes)]));
    }
    text.push_str(&output::list([
        (
            "load",
            format!(
                "{} transactions a second offered, {:.0} committed, {} refused, {} not sent in time",
                grouped(report.offered_tps),
                report.committed_tps,
                grouped(report.refused),
                grouped(report.unsent)
            ),
        ),
        ("growth", growth(report)),
        (
            "checked",
            format!(
                "{} certificates verified{}",
                report.certificates_verified,
                match report.log_bytes_per_payload_byte {
                    Some(_) => "",
                    None => ", all balances proved, supply exact",
                }
            ),
        ),
    ]));
    text
}

/// What the second half of a run tells, if it lasted long enough.
fn growth(report: &Report) -> String {
    if report.seconds < GROWTH_SECONDS_MIN {
        return "too short a run to tell".to_owned();
    }
    format!(
        "in the second half, MiB an hour: memory {:+.1}, log {:+.1}, tables {:+.1}, of which headers and certificates {:.1}",
        report.resident_mib_per_hour,
        report.log_mib_per_hour,
        report.tables_mib_per_hour,
        report.kept_mib_per_hour
    )
}
