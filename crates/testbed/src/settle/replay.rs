//! `quorate settle replay`.

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output::{self, write};
use quorate_settlement::log::{Log, Replay, ReplayError};

use super::args::SettleReplayArgs;
use super::plot;
use super::shown::{Summary, Written};
use super::watch::Watch;

/// How often the market is looked at, for the picture.
const SAMPLES: usize = 480;

pub(super) fn run(args: &SettleReplayArgs, json: bool) -> Result<(), Failure> {
    output::require_writable(&args.svg)?;
    output::require_apart(Some(&args.log), args.svg.as_deref())?;
    let name = args.log.display();
    let bytes = std::fs::read(&args.log)
        .with_context(|| format!("cannot read {name}"))
        .or_fail(Kind::File)?;
    let log = Log::from_file(&bytes)
        .with_context(|| format!("cannot replay {name}"))
        .or_fail(Kind::File)?;
    let failed = |error: ReplayError| {
        let kind = match error {
            ReplayError::Start(_) => Kind::File,
            ReplayError::Differs { .. } => Kind::Disagreement,
        };
        let error = anyhow::Error::from(error).context(format!("cannot replay {name}"));
        Failure::new(kind, error)
    };
    let mut replay = Replay::new(&log).map_err(failed)?;
    let (mut watch, notes) = (Watch::default(), Notes::new());
    let blocks = log.blocks.len();
    for (number, block) in (0..).zip(&log.blocks) {
        notes.progress(&format!("block {number} of {blocks}"));
        let followed = replay.follow(block, |signed, result| watch.see(signed, result));
        followed.map_err(failed)?;
        if number % blocks.div_ceil(SAMPLES) == 0 || number + 1 == blocks {
            watch.sample(replay.market());
        }
    }
    notes.end();
    if let Some(path) = &args.svg {
        write(path, plot::svg(&watch.samples).as_bytes())?;
    }
    let written = Written {
        log: name.to_string(),
        bytes: bytes.len(),
    };
    let summary = Summary::new(&watch, replay.market(), blocks, Some(written))?;
    output::print(json, &summary, |summary| {
        let text = summary.text();
        format!("{text}every block led to the state that the log has for it\n")
    })?;
    replay.market().check().or_fail(Kind::Unbalanced)
}
