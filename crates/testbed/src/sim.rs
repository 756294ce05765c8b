//! `quorate sim`.

mod args;
mod page;

use std::fmt::Display;
use std::io::IsTerminal;
use std::num::NonZero;
use std::path::Path;

use anyhow::{Context, anyhow};
use indicatif::{ProgressBar, ProgressStyle};
use quorate_console::failure::{Failure, Kind};
use quorate_console::output;
use quorate_console::tell;
use quorate_sim::ceremony::{CeremonyOptions, run_ceremonies};
use quorate_sim::shards::{ShardsOptions, run_networks};
use quorate_sim::{Cause, Scenario, SimOptions, Summary, record_seed, run_seeds};
use serde::Serialize;

pub use args::SimArgs;
use args::World;

#[derive(Serialize)]
struct Shown<'a, R> {
    passed: usize,
    failed: usize,
    failures: Vec<ShownFailure>,
    reports: &'a [R],
}

/// A failed seed, whatever kind of world it was.
#[derive(Serialize)]
struct ShownFailure {
    seed: u64,
    kind: &'static str,
    cause: String,
    replay: String,
    #[serde(skip)]
    exit: (u8, Kind),
    #[serde(skip)]
    timeline: String,
}

impl ShownFailure {
    fn new<V: Display, S: Display>(
        seed: u64,
        cause: &Cause<V, S>,
        (replay, timeline): (String, String),
    ) -> Self {
        Self {
            seed,
            kind: cause.name(),
            cause: cause.to_string(),
            replay,
            exit: (cause.exit_code(), kind_of(cause)),
            timeline,
        }
    }
}

/// Runs a world for each seed, and fails with the worst that happened in any.
pub fn run(args: SimArgs, json: bool) -> Result<(), Failure> {
    output::require_writable(&args.html)?;
    if args.ceremony {
        return run_ceremony_worlds(&args, json);
    }
    if let Some(shards) = args.shards {
        return run_network_worlds(&args, shards, json);
    }
    let options = SimOptions {
        check_determinism: args.check_determinism,
        threads: threads(&args),
        scenario: match args.scenario {
            World::Swarm => Scenario::Swarm,
            World::Calm => Scenario::Calm,
            World::CrashAll => Scenario::CrashAll,
            World::LossyPartitions => Scenario::LossyPartitions,
            World::CrashOften => Scenario::CrashOften,
            World::LostDisks => Scenario::LostDisks,
            World::LyingDisks => Scenario::LyingDisks,
            World::BriefLiars => Scenario::BriefLiars,
            World::StateSync => Scenario::StateSync,
            World::FinalityStands => Scenario::FinalityStands,
            World::Newcomer => Scenario::Newcomer,
        },
        ..SimOptions::new(args.validators, args.seeds.clone())
    };
    let mut progress = Progress::new(&args);
    let summary = run_seeds(&options, |_, outcome| {
        progress.pass(outcome.as_ref().err().map(|it| {
            let texts = (it.replay_command(), it.timeline_text());
            ShownFailure::new(it.seed, &it.cause, texts)
        }));
    });
    if let Some(file) = &args.html {
        write_page(&options, &summary, file)?;
    }
    progress.finish(&args, json, &summary.reports, &summary.table())
}

/// Draws the first seed that failed, or the first of all if none did.
fn write_page(options: &SimOptions, summary: &Summary, file: &Path) -> Result<(), Failure> {
    let failed = summary.failures.first().map(|failure| failure.seed);
    let seed = failed.unwrap_or(options.seeds.start);
    let page = page::page(&record_seed(options, seed)).context("the recording is no JSON")?;
    output::write(file, page.as_bytes())?;
    tell!("seed {seed} is drawn in {}", file.display());
    Ok(())
}

fn run_ceremony_worlds(args: &SimArgs, json: bool) -> Result<(), Failure> {
    let options = CeremonyOptions {
        check_determinism: args.check_determinism,
        threads: threads(args),
        ..CeremonyOptions::new(args.validators, args.seeds.clone())
    };
    let mut progress = Progress::new(args);
    let summary = run_ceremonies(&options, |_, outcome| {
        progress.pass(outcome.as_ref().err().map(|it| {
            let texts = (it.replay_command(), it.timeline_text());
            ShownFailure::new(it.seed, &it.cause, texts)
        }));
    });
    progress.finish(args, json, &summary.reports, &summary.table())
}

fn run_network_worlds(args: &SimArgs, shards: u16, json: bool) -> Result<(), Failure> {
    let options = ShardsOptions {
        check_determinism: args.check_determinism,
        threads: threads(args),
        ..ShardsOptions::new(shards, args.seeds.clone())
    };
    let mut progress = Progress::new(args);
    let summary = run_networks(&options, |_, outcome| {
        progress.pass(outcome.as_ref().err().map(|it| {
            let texts = (it.replay_command(), it.timeline_text());
            ShownFailure::new(it.seed, &it.cause, texts)
        }));
    });
    progress.finish(args, json, &summary.reports, &summary.table())
}

fn threads(args: &SimArgs) -> usize {
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    args.threads.map_or(processors, usize::from)
}

/// The kind of failure that a world's is.
pub(crate) const fn kind_of<V, S>(cause: &Cause<V, S>) -> Kind {
    match cause {
        Cause::Crash(_) => Kind::SeedPanicked,
        Cause::Liveness(_) => Kind::SeedStalled,
        Cause::Safety(_) => Kind::PromiseBroken,
        Cause::Determinism { .. } => Kind::NotDeterministic,
    }
}

/// How far a run is, for whoever looks, and what failed.
struct Progress {
    bar: ProgressBar,
    failures: Vec<ShownFailure>,
}

impl Progress {
    fn new(args: &SimArgs) -> Self {
        let bar = if std::io::stderr().is_terminal() {
            let style = ProgressStyle::with_template("{bar:40} {pos}/{len} seeds, {eta} left");
            let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
            ProgressBar::new(args.seeds.end - args.seeds.start).with_style(style)
        } else {
            ProgressBar::hidden()
        };
        Self {
            bar,
            failures: Vec::new(),
        }
    }

    /// One seed more. A failure is told at once.
    fn pass(&mut self, failure: Option<ShownFailure>) {
        self.bar.inc(1);
        if let Some(failure) = failure {
            let ShownFailure {
                seed,
                kind,
                cause,
                replay,
                ..
            } = &failure;
            let tell = || tell!("seed {seed}, {kind}: {cause}\n  replay: {replay}");
            self.bar.suspend(tell);
            self.failures.push(failure);
        }
    }

    /// Tells what came of all seeds.
    fn finish<R: Serialize>(
        mut self,
        args: &SimArgs,
        json: bool,
        reports: &[R],
        table: &str,
    ) -> Result<(), Failure> {
        self.bar.finish_and_clear();
        self.failures.sort_by_key(|failure| failure.seed);
        for failure in self.failures.iter().filter(|_| args.timeline) {
            tell!("{}", failure.timeline);
        }
        let shown = Shown {
            passed: reports.len(),
            failed: self.failures.len(),
            failures: self.failures,
            reports,
        };
        output::print(json, &shown, |_| table.to_owned())?;
        // The worst of all, in the order of the exit codes.
        let exits = shown.failures.iter().map(|failure| failure.exit);
        let Some((_, kind)) = exits.max_by_key(|(code, _)| *code) else {
            return Ok(());
        };
        let (failed, seeds) = (shown.failed, args.seeds.clone().count());
        Err(Failure::new(
            kind,
            anyhow!("{failed} of {seeds} seeds failed"),
        ))
    }
}
