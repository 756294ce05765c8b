//! `quorate audit`.

use quorate_console::audit::{Audited, Auditor, is_verdict, judge};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shards::Shards;
use quorate_console::supply::{Certified, SupplyLine};
use quorate_console::{output, tell};
use quorate_crossing::AuditError;

use crate::args::AuditArgs;

pub(crate) async fn run(args: AuditArgs, json: bool) -> Result<(), Failure> {
    let shards = Shards::read(&args.genesis)?;
    let audited = match &args.lines {
        Some(directory) => {
            let mut lines = Vec::new();
            for shard in shards.network.numbers() {
                let line = SupplyLine::load(directory, shard).or_fail(Kind::File)?;
                lines.push(line.verify(&shards)?);
            }
            judge(&shards, &lines).map_err(|failure| with_ages(failure, &lines))?
        }
        None => {
            let endpoints = shards.endpoints(&args.shards).or_fail(Kind::Usage)?;
            let mut auditor = Auditor::new(&shards, &endpoints);
            let audited = auditor.audit().await;
            if let Some(directory) = args.save.filter(|_| is_verdict(&audited)) {
                match SupplyLine::save_all(&directory, &shards, auditor.lines()) {
                    // That money was made matters more.
                    Err(error) if audited.is_err() => tell!("error: {error:#}"),
                    saved => saved.or_fail(Kind::File)?,
                }
            }
            audited?
        }
    };
    output::print(json, &audited, Audited::text)?;
    Ok(())
}

/// Files cannot be asked for a newer line, which alone tells a sender that is behind from money that was made.
fn with_ages(failure: Failure, lines: &[Certified]) -> Failure {
    let Some(&AuditError::Cut { from, .. }) = failure.cause() else {
        return failure;
    };
    let mut supplies = lines.iter().map(|line| &line.supply);
    let Some(sender) = supplies.find(|line| line.shard == from) else {
        return failure;
    };
    failure.advise(format!(
        "Either money was made, or the line of shard {from}, at height {}, is older than the receiver's. An audit with validators tells \
         which; do not mix the lines of two audits.",
        sender.height
    ))
}
