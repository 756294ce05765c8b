//! Worlds of key ceremonies: n members that run the very [`Engine`](quorate_dkg::Engine) and
//! [`KeyHolder`](quorate_dkg::KeyHolder) that the node runs, with real cryptography, each world from one seed.
//!
//! Around them a world simulates
//! - outboxes that peers read in order, each at its own pace, in an order that an adversary chooses ([`Schedule`]): there is
//!   no clock, for no rule reads one;
//! - disks that make records durable after a while, and crashes of honest members at any step, which lose what is not
//!   durable, all of it or a part; restarts from the rest, and one lost disk;
//! - liars, at most f with the lost disk: silent, or dealing what they should not ([`DealingLie`]), or telling each member
//!   something else about dealings, proposals, votes, coins, the certificate and what they are asked for. They are real
//!   members whose words are twisted on their way out.
//!
//! Checked at every step: no honest member contradicts what it said before, crashes or not, none takes another for a
//! liar, all evidence convicts and convicts liars only, and whoever could convict does. At the end: all honest members
//! have the same result and their shares, q of them sign, q - 1 do not ([`BrokenPromise`]); in some worlds they hand the key
//! over as well. And there is an end ([`CeremonyStall`]), within bounds on steps and rounds.

mod aim;
mod checks;
mod failure;
mod handover;
mod liar;
mod mix;
mod node;
mod options;
mod report;
mod schedule;
mod setup;
mod world;

pub use failure::{BrokenPromise, CeremonyCause, CeremonyFailure, CeremonyStall, Limit};
use mix::CeremonyMix;
pub use options::{CeremonyFault, CeremonyOptions, DealingLie, Schedule};
pub use report::{CeremonyReport, CeremonySummary};
use world::World;

use crate::runner::{examine, in_parallel};

/// Runs one seed.
///
/// # Errors
/// [`CeremonyFailure`].
pub fn run_ceremony(
    options: &CeremonyOptions,
    seed: u64,
) -> Result<CeremonyReport, Box<CeremonyFailure>> {
    let run = |timeline| {
        let mix = CeremonyMix::draw(seed, options);
        World::new(seed, options, mix, timeline).run()
    };
    let hash = |report: &CeremonyReport| report.trace_hash.clone();
    examine(options.check_determinism, options.timeline, hash, run).map_err(|(cause, timeline)| {
        Box::new(CeremonyFailure {
            members: options.members,
            seed,
            cause,
            mix: CeremonyMix::draw(seed, options).to_string(),
            timeline,
        })
    })
}

/// Runs all seeds of the options, on as many threads as they say, and tells `progress` of each as it ends.
///
/// # Panics
/// If the number of members is outside 4..=128.
pub fn run_ceremonies(
    options: &CeremonyOptions,
    progress: impl FnMut(u64, &Result<CeremonyReport, Box<CeremonyFailure>>),
) -> CeremonySummary {
    assert!(
        (4..=128).contains(&options.members),
        "a ceremony has 4 to 128 members"
    );
    let run = |seed| run_ceremony(options, seed);
    let mut summary = CeremonySummary::default();
    for outcome in in_parallel(&options.seeds, options.threads, run, progress) {
        match outcome {
            Ok(report) => summary.reports.push(report),
            Err(failure) => summary.failures.push(*failure),
        }
    }
    summary
}
