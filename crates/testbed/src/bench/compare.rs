//! `quorate bench compare`: this program and another version of it in turns, each as a committee under the same loads.
//!
//! This program lays out the committees and offers the load to both, so that only validators differ. Each turn begins a chain
//! anew. The order within pairs alternates, so that a machine that becomes slower favours neither.

mod ratio;
pub(super) mod row;
mod version;

use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind};
use quorate_console::output;
use quorate_console::tell;
use quorate_files::config::Config;
use quorate_load::{Load, Opaque, Source};
use quorate_types::{Execution, RulesNumber};
use serde::Serialize;
use tempfile::TempDir;

use super::args::BenchCompareArgs;
use super::measure::{Gauge, Measured};
use super::network::{lay_out, signed_transfers};
use crate::layout::{Network, Plan};
use crate::process::Committee;
use crate::program;
use ratio::{Compared, Pair};
use row::{Figure, Row};
use version::Version;

/// Bytes of an opaque transaction.
const TRANSACTION_BYTES: usize = 512;
/// Accounts that transfers are between.
const ACCOUNTS: u16 = 1_000;
/// Connections to each validator.
const CONNECTIONS: u16 = 2;

#[derive(Serialize)]
struct Report {
    this: Version,
    other: Version,
    w: u8,
    pairs: u16,
    seconds: u64,
    load_tps: u64,
    overload_tps: u64,
    transfers_overload_tps: u64,
    figures: Vec<Line>,
}

/// A line of the table.
#[derive(Serialize)]
struct Line {
    row: &'static str,
    figure: &'static str,
    unit: &'static str,
    #[serde(flatten)]
    compared: Compared,
    /// Pairs in which this program is the better one.
    pairs_better: usize,
}

pub(super) async fn run(args: &BenchCompareArgs, json: bool) -> Result<(), Failure> {
    let this = Version::of(&program::this()?).await?;
    let mut other = Version::of(&args.binary).await?;
    let rows = Row::ALL.into_iter().filter(|row| args.rows.contains(row));
    let rows: Vec<Row> = rows.collect();
    let networks = Networks::lay_out(&rows, args.wave, &mut other).await?;

    let mut lines: Vec<(Row, Figure, Vec<Pair>)> = Vec::new();
    for row in &rows {
        let figures = row.figures().iter();
        lines.extend(figures.map(|figure| (*row, *figure, Vec::new())));
    }
    for number in 0..args.pairs {
        for row in &rows {
            let network = networks.of(*row)?;
            let (of_this, of_other) = if number % 2 == 0 {
                let first = turn(args, *row, &this, network).await?;
                (first, turn(args, *row, &other, network).await?)
            } else {
                let first = turn(args, *row, &other, network).await?;
                (turn(args, *row, &this, network).await?, first)
            };
            let mut told = Vec::new();
            for (_, figure, pairs) in lines.iter_mut().filter(|(of, _, _)| of == row) {
                let pair = Pair {
                    this: value(*row, *figure, &of_this.in_buckets_of(&of_other), &this)?,
                    other: value(*row, *figure, &of_other.in_buckets_of(&of_this), &other)?,
                };
                told.push(format!("{} {:.2}", figure.name(), pair.ratio()));
                pairs.push(pair);
            }
            let pair = number + 1;
            tell!(
                "pair {pair} of {}, {}: {}",
                args.pairs,
                row.name(),
                told.join(", ")
            );
        }
    }
    let figures = lines.into_iter();
    let report = Report {
        w: args.wave,
        this,
        other,
        pairs: args.pairs,
        seconds: args.seconds,
        load_tps: args.load,
        overload_tps: args.overload,
        transfers_overload_tps: args.transfers_overload,
        figures: figures
            .map(|(row, figure, pairs)| line(row, figure, &pairs))
            .collect(),
    };
    output::print(json, &report, text)?;
    Ok(())
}

/// Committees with their keys, which never run: each turn has a copy.
struct Networks(Vec<(TempDir, Network)>);

impl Networks {
    /// One for all rows that are alike. The first tells which rules the other program knows.
    async fn lay_out(rows: &[Row], wave: u8, other: &mut Version) -> Result<Self, Failure> {
        let mut networks = Self(Vec::new());
        for row in rows {
            if networks.of(*row).is_ok() {
                continue;
            }
            let plan = Plan {
                rounds: None,
                has_http: false,
                rules: RulesNumber::NEWEST,
                validators: row.validators(),
                wave,
                execution: row.execution(),
                accounts: match row.execution() {
                    Execution::Opaque => 2,
                    _ => ACCOUNTS,
                },
                transfer_fee: 1,
                config: Config::default(),
                market: None,
            };
            let (directory, mut network) = lay_out("compare", false, &plan).await?;
            if networks.0.is_empty() {
                other.learn_rules(&mut network).await?;
            }
            networks.0.push((directory, network));
        }
        Ok(networks)
    }

    fn of(&self, row: Row) -> anyhow::Result<&Network> {
        let mut networks = self.0.iter().map(|(_, network)| network);
        let found = networks.find(|network| {
            network.validators.len() == usize::from(row.validators())
                && network.genesis.execution == row.execution()
        });
        found.with_context(|| format!("no committee for {}", row.name()))
    }
}

/// Measures a committee that runs a program, on a new chain.
async fn turn(
    args: &BenchCompareArgs,
    row: Row,
    version: &Version,
    network: &Network,
) -> Result<Measured, Failure> {
    let directory = tempfile::Builder::new()
        .prefix("quorate-compare-")
        .tempdir();
    let directory = directory.context("cannot make a temporary directory")?;
    let mut network = network.copy_to(directory.path())?;
    network.begin_under(RulesNumber(version.rules))?;
    // Programs that know only the first rules know no rest either.
    if row == Row::Idle && RulesNumber(version.rules) > RulesNumber::FIRST {
        network.let_rest()?;
    }
    let network = &network;
    let rate = match row {
        Row::Idle => 0,
        Row::Overload => args.overload,
        Row::TransfersOverload => args.transfers_overload,
        _ => args.load,
    };
    let measured = if row.execution() == Execution::Opaque {
        let endpoints = network.endpoints(CONNECTIONS).into_iter();
        let sources = endpoints.map(|endpoint| (endpoint, Opaque::new(TRANSACTION_BYTES).into()));
        attend(args, rate, sources.collect(), version, network).await
    } else {
        let wanted = rate.saturating_mul(args.warmup + args.seconds);
        let sources = signed_transfers(network, CONNECTIONS, wanted).await?;
        attend(args, rate, sources, version, network).await
    };
    measured.map_err(|failure| {
        let program = version.program.display();
        failure.context(format!("{}, {program} ({})", row.name(), version.version))
    })
}

async fn attend(
    args: &BenchCompareArgs,
    rate: u64,
    sources: Vec<(String, Source)>,
    version: &Version,
    network: &Network,
) -> Result<Measured, Failure> {
    let mut committee = Committee::start_with(version.program.clone(), network).await?;
    let load = Load::start(sources, rate).await?;
    let mut gauge = Gauge::new(committee.members());
    tokio::time::sleep(Duration::from_secs(args.warmup)).await;
    let measured = gauge.measure(&load, Duration::from_secs(args.seconds));
    let measured = measured.await;
    load.stop().await;
    let running = committee.require_all_running();
    committee.stop().await;
    running?;
    measured
}

fn value(row: Row, figure: Figure, measured: &Measured, version: &Version) -> Result<f64, Failure> {
    figure.of(measured, row.validators()).ok_or_else(|| {
        let error = anyhow!(
            "{}: nothing to compare: {} ({}) did too little to tell its {}; give it more --seconds, or another --load",
            row.name(),
            version.program.display(),
            version.version,
            figure.name()
        );
        Failure::new(Kind::NothingCommitted, error)
    })
}

fn line(row: Row, figure: Figure, pairs: &[Pair]) -> Line {
    let compared = Compared::new(pairs);
    let ratios = compared.ratios.iter();
    Line {
        row: row.name(),
        figure: figure.name(),
        unit: figure.unit(),
        pairs_better: ratios.filter(|ratio| figure.is_better(**ratio)).count(),
        compared,
    }
}

fn text(report: &Report) -> String {
    let rows = report.figures.iter().map(|line| {
        let compared = &line.compared;
        let ratios = compared.ratios.iter().map(|ratio| format!("{ratio:.2}"));
        [
            line.row.to_owned(),
            format!("{}, {}", line.figure, line.unit),
            short(compared.this),
            short(compared.other),
            ratios.collect::<Vec<_>>().join(" "),
            format!("{:.3}", compared.ratio),
            format!(
                "{:.2} to {:.2}",
                compared.ratio_lowest, compared.ratio_highest
            ),
            format!("{} of {}", line.pairs_better, report.pairs),
        ]
    });
    let head = [
        "row",
        "figure",
        "this",
        "other",
        "this / other, each pair",
        "median",
        "spread",
        "this is better",
    ];
    let mut text = output::table(head, rows);
    text.push('\n');
    let program = |version: &Version| {
        let program = version.program.display();
        format!("{}, rules {}, {program}", version.version, version.rules)
    };
    text.push_str(&output::list([
        ("this", program(&report.this)),
        ("other", program(&report.other)),
    ]));
    text
}

/// Three digits or more.
fn short(value: f64) -> String {
    let decimals = match value {
        100.0.. => 0,
        10.0.. => 1,
        _ => 2,
    };
    format!("{value:.decimals$}")
}
