//! `quorate bench` by itself: how much a committee commits, and how fast.
//!
//! The load is open: it does not slow down when validators do (see the module `load`). Latencies are the validators' own,
//! from arrival in a pool to commit and certificate at the validator that received the transaction; how long submissions
//! took is measured here, from the instant they were due.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use quorate_console::failure::{Failure, Kind};
use quorate_console::output::{self, grouped};
use quorate_console::tell;
use quorate_files::config::Config;
use quorate_load::{Load, Opaque, Source};
use quorate_types::{Execution, RulesNumber};
use serde::Serialize;

use super::args::{BenchArgs, Load as Offered};
use super::measure::{Gauge, Measured, Quantiles};
use super::network::{lay_out, signed_transfers};
use super::search;
use super::trace::{self, Waited};
use crate::layout::Plan;
use crate::process::Committee;

/// Fee of a transfer.
const TRANSFER_FEE: u128 = 1;
/// Transfers that are signed before a search for the greatest load.
const SIGNED_FOR_SEARCH: u64 = 400_000;

/// The result, one object.
#[derive(Serialize)]
struct Report {
    validators: u16,
    payload: &'static str,
    transaction_bytes: usize,
    w: u8,
    seconds: f64,
    offered_tps: u64,
    /// When that began, in microseconds since the Unix epoch.
    #[serde(skip)]
    since: u64,
    #[serde(flatten)]
    measured: Measured,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    probes: Vec<search::Probe>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    trace: Vec<Waited>,
}

pub(super) async fn run(args: BenchArgs, json: bool) -> Result<(), Failure> {
    let plan = Plan {
        rules: RulesNumber::NEWEST,
        validators: args.validators,
        wave: args.wave,
        execution: if args.opaque {
            Execution::Opaque
        } else {
            Execution::Ledger
        },
        accounts: if args.opaque { 2 } else { args.accounts },
        transfer_fee: TRANSFER_FEE,
        config: Config::default(),
        market: None,
        rounds: None,
        has_http: false,
    };
    let (_directory, network) = lay_out("bench", false, &plan).await?;
    if args.trace {
        trace::switch_on(&network)?;
    }
    let mut committee = Committee::start(&network).await?;
    let report = if args.opaque {
        let size = usize::try_from(args.transaction_bytes).unwrap_or(usize::MAX);
        let endpoints = network.endpoints(args.connections).into_iter();
        let sources = endpoints
            .map(|endpoint| (endpoint, Opaque::new(size).into()))
            .collect();
        attend(&args, sources, &mut committee).await
    } else {
        let wanted = match args.load {
            Offered::Rate(rate) => rate.saturating_mul(args.seconds + args.warmup),
            Offered::Max => SIGNED_FOR_SEARCH,
        };
        let sources = signed_transfers(&network, args.connections, wanted).await?;
        attend(&args, sources, &mut committee).await
    };
    committee.stop().await;
    let mut report = report?;
    if args.trace {
        report.trace = trace::read(&network, report.since)?;
    }
    output::print(json, &report, text)?;
    if report.measured.committed == 0 {
        let error = anyhow::anyhow!("nothing was committed");
        return Err(Failure::new(Kind::NothingCommitted, error));
    }
    Ok(())
}

async fn attend(
    args: &BenchArgs,
    sources: Vec<(String, Source)>,
    committee: &mut Committee,
) -> Result<Report, Failure> {
    let transaction_bytes = sources
        .first()
        .map_or(0, |(_, source)| source.transaction_bytes());
    let first = match args.load {
        Offered::Rate(rate) => rate,
        Offered::Max => 0,
    };
    let load = Load::start(sources, first).await?;
    if args.heed_advice {
        load.heed_advice();
    }
    let mut gauge = Gauge::new(committee.members());
    let (offered_tps, probes) = match args.load {
        Offered::Rate(rate) => (rate, Vec::new()),
        Offered::Max => search::run(&load, &mut gauge, committee).await?,
    };
    load.set_rate(offered_tps);
    tell!("offering {} transactions a second", grouped(offered_tps));
    tokio::time::sleep(Duration::from_secs(args.warmup)).await;
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    let since = since.unwrap_or_default().as_micros();
    let measured = gauge
        .measure(&load, Duration::from_secs(args.seconds))
        .await;
    load.stop().await;
    committee.require_all_running()?;
    let measured = measured?;
    Ok(Report {
        validators: args.validators,
        payload: if args.opaque { "opaque" } else { "transfers" },
        transaction_bytes,
        w: args.wave,
        seconds: measured.seconds,
        offered_tps,
        measured,
        probes,
        trace: Vec::new(),
        since: u64::try_from(since).unwrap_or_default(),
    })
}

fn text(report: &Report) -> String {
    let measured = &report.measured;
    let quantiles = |quantiles: &Quantiles| {
        let one =
            |value: Option<f64>| value.map_or_else(|| "-".into(), |value| format!("{value:.1}"));
        format!(
            "p50 {}  p90 {}  p99 {} ms",
            one(quantiles.p50),
            one(quantiles.p90),
            one(quantiles.p99)
        )
    };
    let what = format!(
        "{} of {} bytes, w = {}",
        report.payload, report.transaction_bytes, report.w
    );
    let mut text = output::list([
        ("validators", format!("{}; {what}", report.validators)),
        (
            "offered",
            format!(
                "{} a second for {:.1} s",
                grouped(report.offered_tps),
                report.seconds
            ),
        ),
        (
            "committed",
            format!("{:.0} a second", measured.committed_tps),
        ),
        (
            "not taken",
            format!(
                "{} refused, {} not sent in time, {} lost",
                measured.refused, measured.unsent, measured.failed
            ),
        ),
        ("submit", quantiles(&measured.submit_ms)),
        ("commit", quantiles(&measured.commit_ms)),
        ("certificate", quantiles(&measured.certificate_ms)),
        (
            "rounds",
            format!(
                "{:.1} a second, {:.1} heights a second",
                measured.rounds_per_second, measured.heights_per_second
            ),
        ),
        (
            "processor",
            format!(
                "{:.1} us a transaction, all validators",
                measured.cpu_us_per_transaction
            ),
        ),
        (
            "wire",
            format!(
                "{:.0} bytes a transaction, all validators",
                measured.wire_bytes_per_transaction
            ),
        ),
        (
            "memory",
            format!("{:.0} MiB at most in one validator", measured.rss_mib_max),
        ),
    ]);
    if !report.trace.is_empty() {
        text.push('\n');
        text.push_str(&trace::text(&report.trace));
    }
    text
}
