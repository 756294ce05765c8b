//! Worlds of whole networks: a beacon, and shards that pay each other and commit atomic transactions, each world from one seed.
//!
//! Every chain is an ordered log that the production ledger executes, with real genesis, certificates, admission and proofs; how a
//! committee agrees on its log has worlds of its own ([`crate::run_seed`]). Around them a world simulates
//! - people that pay, on their shard and across, and make atomic transactions: balanced and signed or not, offered once or often, to
//!   the decider or to anybody, cancelled or left alone, with money that is held, spent or not there;
//! - relayers that die, come late, and carry the wrong messages, old ones, parts of them and forged ones, anywhere;
//! - chains that stand still and certify late;
//! - operators that register validators, and a beacon that draws committees of them: those of the shards turn under load, so that
//!   transactions expire and are forgotten;
//! - validators that start again from what they stored, and must go on as if they had not;
//! - proposers that order what no honest one would.
//!
//! After every commit of every shard, each invariant between shards is looked at in the states of all, against books that are
//! kept of what was ordered and share only the form of messages with the engines ([`ShardsViolation`]). In half of the worlds one
//! shard then stays silent while the others must get free of what they hold for each other; and in the end all are well, and
//! everything must come to rest ([`ShardsStall`]).

mod books;
mod chain;
mod checks;
mod clients;
mod failure;
mod market;
mod mix;
mod operators;
mod options;
mod relayers;
mod report;
mod setup;
mod sight;
mod world;

pub use failure::{
    Awaited, BeaconViolation, ShardsCause, ShardsFailure, ShardsStall, ShardsViolation,
};
use mix::ShardsMix;
pub use options::{ShardsFault, ShardsOptions};
#[cfg(feature = "mutants")]
pub use quorate_crossing::Mutation as ShardsMutation;
pub use report::{ShardsReport, ShardsSummary};
use world::World;

use crate::runner::{examine, in_parallel};

/// Runs one seed.
///
/// # Errors
/// [`ShardsFailure`].
pub fn run_network(options: &ShardsOptions, seed: u64) -> Result<ShardsReport, Box<ShardsFailure>> {
    let run = |timeline| World::new(seed, options, timeline).run();
    let hash = |report: &ShardsReport| report.trace_hash.clone();
    examine(options.check_determinism, options.timeline, hash, run).map_err(|(cause, timeline)| {
        Box::new(ShardsFailure {
            shards: options.shards,
            seed,
            cause,
            mix: ShardsMix::draw(seed, options).to_string(),
            timeline,
        })
    })
}

/// Runs all seeds of the options, on as many threads as they say, and tells `progress` of each as it ends.
///
/// # Panics
/// If the number of shards is outside 2..=16.
pub fn run_networks(
    options: &ShardsOptions,
    progress: impl FnMut(u64, &Result<ShardsReport, Box<ShardsFailure>>),
) -> ShardsSummary {
    assert!(
        (2..=16).contains(&options.shards),
        "a simulated network has 2 to 16 shards"
    );
    let run = |seed| run_network(options, seed);
    let mut summary = ShardsSummary::default();
    for outcome in in_parallel(&options.seeds, options.threads, run, progress) {
        match outcome {
            Ok(report) => summary.reports.push(report),
            Err(failure) => summary.failures.push(*failure),
        }
    }
    summary
}
