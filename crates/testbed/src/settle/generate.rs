//! `quorate settle generate`.

use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output::{self, write};
use quorate_settlement::log::Recorder;
use quorate_settlement::synthetic::{Generator, Span};

use super::args::SettleGenerateArgs;
use super::plot;
use super::shown::{Summary, Written};
use super::watch::Watch;

/// Operations of a block.
const BLOCK: u64 = 40;
/// Rounds between two blocks.
const ROUNDS: u64 = 2;
/// The market's time begins with the year 2026 and goes on for ten days, however many operations there are.
const START_MS: u64 = 1_767_225_600_000;
const LENGTH_MS: u64 = 10 * 24 * 3_600_000;
/// How often the market is looked at, for the picture.
const SAMPLES: u64 = 480;

pub(super) fn run(args: &SettleGenerateArgs, json: bool) -> Result<(), Failure> {
    output::require_writable(args.svg.iter().chain([&args.out]))?;
    output::require_apart(Some(&args.out), args.svg.as_deref())?;
    let blocks = args.operations.div_ceil(BLOCK);
    let span = Span {
        start_ms: START_MS,
        length_ms: LENGTH_MS,
        rounds: blocks * ROUNDS,
    };
    let generator = Generator::alone(args.seed, span);
    let mut recorder = Recorder::new(generator.market().or_fail(Kind::Other)?);
    let (mut watch, notes) = (Watch::default(), Notes::new());
    let mut left = args.operations;
    for block in 0..blocks {
        notes.progress(&format!("block {block} of {blocks}"));
        let context = span.context(block, blocks);
        let most = usize::try_from(left.div_ceil(blocks - block)).unwrap_or(usize::MAX);
        let operations = generator.next(recorder.market(), context, most);
        left -= u64::try_from(operations.len()).unwrap_or(left);
        recorder.block(context, operations, |signed, result| {
            watch.see(signed, result)
        });
        if block % blocks.div_ceil(SAMPLES) == 0 || block + 1 == blocks {
            watch.sample(recorder.market());
        }
    }
    notes.end();
    let file = recorder.log().to_file();
    write(&args.out, &file)?;
    if let Some(path) = &args.svg {
        write(path, plot::svg(&watch.samples).as_bytes())?;
    }
    let written = Written {
        log: args.out.display().to_string(),
        bytes: file.len(),
    };
    let count = recorder.log().blocks.len();
    let summary = Summary::new(&watch, recorder.market(), count, Some(written))?;
    output::print(json, &summary, Summary::text)?;
    recorder.market().check().or_fail(Kind::Unbalanced)
}
