//! `quorate doctor`: what is wrong with a validator, before its users are told.

mod disk;
mod enrolling;
mod evidence;
mod files;
mod finding;
mod listeners;
mod machine;
mod peers;
mod shards;
mod store;

use std::time::{Duration, SystemTime};

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_files::config::Config;
use quorate_node::{access, complete_peers, share, turned_at};
use serde::Serialize;

use self::finding::{Finding, Verdict};
use super::config::slips::slips;
use crate::args::DoctorArgs;
use crate::log;

/// How long validators may take from one term to the next.
const TURN: Duration = Duration::from_secs(5);

#[derive(Serialize)]
struct Report {
    /// How many things must be put right.
    faults: usize,
    warnings: usize,
    findings: Vec<Finding>,
}

impl Report {
    fn of(findings: Vec<Finding>) -> Self {
        let count = |verdict| findings.iter().filter(|it| it.verdict == verdict).count();
        Self {
            faults: count(Verdict::Fail),
            warnings: count(Verdict::Warn),
            findings,
        }
    }
}

pub(crate) async fn run(args: DoctorArgs, json: bool) -> Result<(), Failure> {
    let config = Config::read(&args.config).or_fail(Kind::File)?;
    let since = SystemTime::now() - TURN;
    let mut report = look(config.clone()).await;
    // Between two terms a validator looks like its own rival, and its peers look gone.
    if report.faults > 0 && turned_at(&config.data_dir) > Some(since) {
        tell!("the committee has just turned: looking again in {TURN:?}...");
        tokio::time::sleep(TURN).await;
        report = look(config).await;
    }
    output::print(json, &report, text)?;
    let story = match report.faults {
        0 => return Ok(()),
        1 => anyhow!("1 thing must be put right"),
        faults => anyhow!("{faults} things must be put right"),
    };
    Err(Failure::new(Kind::NotReady, story))
}

async fn look(mut config: Config) -> Report {
    // All else would take what it cannot read for lost.
    if let Err(error) = access::data(&config.data_dir) {
        return Report::of(vec![Finding::fail("data", error.to_string())]);
    }
    let shares = [
        Some(&config.share_keystore),
        config.next_share_keystore.as_ref(),
    ];
    let shares = shares.into_iter().flatten();
    let mut not_gone: Vec<_> = shares.filter_map(|share| files::not_gone(share)).collect();
    if let Some((share, _)) = share::find(&config) {
        not_gone.extend(files::still_opens(&config.share_keystore));
        config.share_keystore = share;
    }
    if let Err(error) = access::place(&config.share_keystore) {
        return Report::of(vec![Finding::fail("share", error.to_string())]);
    }
    let mut found = Vec::new();
    let known = files::look(&config, &mut found);
    found.extend(not_gone);
    let level = log::filter_of(&config.log.level).err();
    found.extend(level.map(|error| Finding::fail("config", format!("log.level: {error}"))));
    found.extend(slips(&config).map(|slip| Finding::warn("config", slip)));
    if let Some((_, committee)) = &known.chain {
        complete_peers(&mut config, committee);
    }
    let process = listeners::look(&config, &known, &mut found).await;
    found.extend(store::look(&config, &known));
    found.extend(evidence::look(&config, &known));
    peers::look(&config, &known, process, &mut found).await;
    enrolling::look(&config, &known, &mut found).await;
    shards::look(&config, &known, &mut found).await;
    found.extend(disk::look(&config));
    found.extend(machine::look());
    Report::of(found)
}

fn text(report: &Report) -> String {
    let findings = &report.findings;
    let width = findings.iter().map(|found| found.about.len()).max();
    let width = width.unwrap_or_default();
    let line = |found: &Finding| {
        let verdict = match found.verdict {
            Verdict::Ok => "ok",
            Verdict::Warn => "warn",
            Verdict::Fail => "FAIL",
        };
        format!("{verdict:4}  {:width$}  {}\n", found.about, found.says)
    };
    findings.iter().map(line).collect()
}
