//! `quorate bench`: measures committees on this machine.

mod args;
mod bank;
mod ceremony;
mod compare;
mod flood;
mod latency;
mod measure;
mod network;
mod search;
mod soak;
mod sync;
mod throughput;
mod trace;

use quorate_console::failure::Failure;

use crate::Run;
use crate::interrupt::tidily;

pub use args::BenchArgs;
use args::BenchCommand;

/// Measures what the command line says, and fails where something is lost meanwhile.
pub fn run(args: BenchArgs, json: bool) -> Run {
    Box::pin(tidily(Box::pin(carry_out(args, json))))
}

async fn carry_out(args: BenchArgs, json: bool) -> Result<(), Failure> {
    match &args.command {
        Some(BenchCommand::Ceremony(args)) => ceremony::run(args, json),
        Some(BenchCommand::Soak(args)) => Box::pin(soak::run(args, json)).await,
        Some(BenchCommand::Bank(args)) => Box::pin(bank::run(args, json)).await,
        Some(BenchCommand::Sync(args)) => Box::pin(sync::run(args, json)).await,
        Some(BenchCommand::Flood(args)) => Box::pin(flood::run(args, json)).await,
        Some(BenchCommand::Compare(args)) => Box::pin(compare::run(args, json)).await,
        Some(BenchCommand::Latency(args)) => latency::run(args, json),
        None => Box::pin(throughput::run(args, json)).await,
    }
}
