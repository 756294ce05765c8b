//! `quorate devnet`: committees of separate processes on this machine, under load and under suspicion.

mod args;
mod chain;
mod committee;
mod directory;
mod epochs;
mod floor;
mod hints;
mod loss;
mod market;
mod settling;
mod shards;
mod swaps;
mod turns;
mod venue;

use quorate_console::client;
use quorate_console::failure::Failure;

use crate::Run;
use crate::interrupt::tidily;

pub use args::DevnetArgs;

/// Runs a devnet until its time is over, and fails where validators disagree or prove less than they say.
pub fn run(args: DevnetArgs, json: bool) -> Run {
    Box::pin(tidily(Box::pin(carry_out(args, json))))
}

async fn carry_out(args: DevnetArgs, json: bool) -> Result<(), Failure> {
    client::be_lenient();
    if args.venue {
        Box::pin(venue::run(&args, json)).await
    } else if args.is_network() {
        Box::pin(shards::run(args, json)).await
    } else if args.market {
        Box::pin(market::run(&args, json)).await
    } else {
        Box::pin(committee::run(args, json)).await
    }
}
