//! What seeds are worth: for each deliberate defect, the first of them that notices it.

use std::fmt::Debug;
use std::ops::Range;

use quorate_sim::ceremony::{CeremonyFault, CeremonyOptions, run_ceremony};
use quorate_sim::{DriverFault, Mutation, SimOptions, run_seed};

const MUTATIONS: [Mutation; 8] = [
    Mutation::CertificateBelowQuorum,
    Mutation::SkipPerTwin,
    Mutation::VoteBetweenTwins,
    Mutation::AnchorTooEarly,
    Mutation::LiarsForgotten,
    Mutation::GarbageByOwnRound,
    Mutation::LeaderBelieved,
    Mutation::NobodySuspected,
];

const FAULTS: [DriverFault; 18] = [
    DriverFault::SendBeforeDurable,
    DriverFault::VoteBeforeDurable,
    DriverFault::ForgetLog,
    DriverFault::NoGuard,
    DriverFault::NoGreeting,
    DriverFault::DropReclaimed,
    DriverFault::ReclaimTwice,
    DriverFault::ForgetWaiting,
    DriverFault::KeepTornTail,
    DriverFault::HalfCheckpoint,
    DriverFault::SaveUncertified,
    DriverFault::ForgetPoints,
    DriverFault::CoinUnverified,
    DriverFault::CertificateUnverified,
    DriverFault::SharesInBlocksOnly,
    DriverFault::ChunksUnverified,
    DriverFault::RoundBeforeTime,
    DriverFault::ParentsUnchecked,
];

const CEREMONY_FAULTS: [CeremonyFault; 4] = [
    CeremonyFault::ShowBeforeDurable,
    CeremonyFault::ForgetLog,
    CeremonyFault::NoAnswers,
    CeremonyFault::NoOffset,
];

/// Worlds of agreement.
pub(crate) fn of_worlds(options: SimOptions) {
    let sound = SimOptions {
        timeline: false,
        ..options
    };
    for mutation in MUTATIONS {
        let mut options = sound.clone();
        options.mutation = Some(mutation);
        tell(mutation, &sound.seeds, |seed| {
            run_seed(&options, seed).is_err()
        });
    }
    for fault in FAULTS {
        let mut options = sound.clone();
        options.driver_fault = Some(fault);
        tell(fault, &sound.seeds, |seed| {
            run_seed(&options, seed).is_err()
        });
    }
}

/// Key ceremonies.
pub(crate) fn of_ceremonies(mut options: CeremonyOptions) {
    options.timeline = false;
    for fault in CEREMONY_FAULTS {
        options.fault = Some(fault);
        tell(fault, &options.seeds, |seed| {
            run_ceremony(&options, seed).is_err()
        });
    }
}

fn tell(defect: impl Debug, seeds: &Range<u64>, notices: impl Fn(u64) -> bool) {
    match seeds.clone().find(|seed| notices(*seed)) {
        Some(seed) => println!("{defect:?}: seed {seed}"),
        None => println!("{defect:?}: none"),
    }
}
