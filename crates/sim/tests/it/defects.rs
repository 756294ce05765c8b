//! Deliberate defects, one at a time, each of which seeds must notice: `docs/invariants.md` lists them by name.
//! `cargo test -p quorate-sim --test it defects -- --nocapture` prints which seed noticed what.

use quorate_sim::{
    Behaviour, Cause, DriverFault, Leading, Mutation, Scenario, Schedule, SimOptions, Violation,
    run_seed, run_seeds,
};

use crate::shared::passed;

/// Seeds within which a defect must be noticed.
const SEEDS: u64 = 50;

/// A world with a liar among four, where nobody holds messages back: votes split by chance find most.
fn liar(leading: Leading) -> SimOptions {
    SimOptions {
        leading: Some(leading),
        schedule: Some(Schedule::Free),
        behaviours: Some(vec![Behaviour::Equivocating]),
        ..SimOptions::new(4, 0..SEEDS)
    }
}

/// A world in which one member after the other is not heard for a while, and nothing else goes wrong: blocks come late to some, and
/// anchors must decide about them.
fn silences(leading: Leading, liars: &[Behaviour]) -> SimOptions {
    SimOptions {
        leading: Some(leading),
        schedule: Some(Schedule::RotatingSilence),
        behaviours: Some(liars.to_vec()),
        ..scenario(Scenario::Calm)
    }
}

fn scenario(scenario: Scenario) -> SimOptions {
    SimOptions {
        scenario,
        ..SimOptions::new(4, 0..SEEDS)
    }
}

/// Begins the search at the first seed that notices a defect. If it fails after a change that draws other worlds, try from 0.
fn from_seed(first: u64, options: SimOptions) -> SimOptions {
    SimOptions {
        seeds: first..options.seeds.end,
        ..options
    }
}

/// What the first seed that fails says. Without the defect it must pass.
fn caught(options: &SimOptions) -> Cause {
    let defect = (options.mutation, options.driver_fault);
    let failed = options.seeds.clone().find_map(|seed| {
        let failure = run_seed(options, seed).err()?;
        Some((seed, failure.cause))
    });
    let (seed, cause) = failed.unwrap_or_else(|| panic!("{defect:?} passes {:?}", options.seeds));
    let sound = SimOptions {
        mutation: None,
        driver_fault: None,
        ..options.clone()
    };
    passed(&sound, seed);
    println!("{defect:?}: seed {seed}: {}: {cause}", cause.name());
    cause
}

fn with_mutation(mutation: Mutation, options: SimOptions) -> Cause {
    caught(&SimOptions {
        mutation: Some(mutation),
        timeline: false,
        ..options
    })
}

fn with_fault(fault: DriverFault, options: SimOptions) -> Cause {
    caught(&SimOptions {
        driver_fault: Some(fault),
        timeline: false,
        ..options
    })
}

fn is_fork(cause: &Cause) -> bool {
    matches!(
        cause,
        Cause::Safety(
            Violation::Commit { .. } | Violation::Header { .. } | Violation::Diverged { .. }
        )
    )
}

#[test]
fn a_certificate_below_the_quorum_forks() {
    for leading in [Leading::Drawn, Leading::All] {
        let cause = with_mutation(
            Mutation::CertificateBelowQuorum,
            from_seed(3, liar(leading)),
        );
        assert!(is_fork(&cause), "{leading:?}: {cause:?}");
    }
}

#[test]
fn a_slot_judged_by_one_twin_forks() {
    for (leading, seed) in [(Leading::Drawn, 1), (Leading::All, 0)] {
        let cause = with_mutation(Mutation::SkipPerTwin, from_seed(seed, liar(leading)));
        assert!(is_fork(&cause), "{leading:?}: {cause:?}");
    }
}

#[test]
fn a_vote_between_two_twins_forks() {
    let cause = with_mutation(Mutation::VoteBetweenTwins, liar(Leading::All));
    assert!(is_fork(&cause), "{cause:?}");
}

#[test]
fn an_anchor_one_round_too_early_forks() {
    for (leading, seed) in [(Leading::Drawn, 32), (Leading::All, 10)] {
        let world = from_seed(seed, silences(leading, &[Behaviour::Withholding]));
        let cause = with_mutation(Mutation::AnchorTooEarly, world);
        assert!(is_fork(&cause), "{leading:?}: {cause:?}");
    }
}

#[test]
fn garbage_collected_by_the_own_round_forks() {
    let world = from_seed(2, SimOptions::new(4, 0..SEEDS));
    let cause = with_mutation(Mutation::GarbageByOwnRound, world);
    assert!(is_fork(&cause), "{cause:?}");
}

#[test]
fn a_leader_that_is_believed_moves_time() {
    let options = SimOptions {
        behaviours: Some(vec![Behaviour::FalseClock]),
        ..SimOptions::new(4, 0..SEEDS)
    };
    let cause = with_mutation(Mutation::LeaderBelieved, options);
    std::assert_matches!(cause, Cause::Safety(Violation::Time { .. }));
}

#[test]
fn without_suspicion_two_liars_flood_the_others() {
    let options = SimOptions {
        behaviours: Some(vec![Behaviour::Colluding; 2]),
        ..SimOptions::new(7, 0..SEEDS)
    };
    let cause = with_mutation(Mutation::NobodySuspected, from_seed(1, options));
    std::assert_matches!(cause, Cause::Safety(Violation::Flooded { .. }));
}

#[test]
fn a_coin_that_nobody_verifies_forks() {
    let cause = with_fault(DriverFault::CoinUnverified, liar(Leading::Drawn));
    assert!(is_fork(&cause), "{cause:?}");
}

#[test]
fn a_certificate_that_nobody_verifies_is_shown() {
    let cause = with_fault(DriverFault::CertificateUnverified, liar(Leading::All));
    std::assert_matches!(cause, Cause::Safety(Violation::Certificate { .. }));
}

#[test]
fn blocks_without_a_quorum_of_parents_fork() {
    let all_lead = silences(Leading::All, &[Behaviour::Splitting]);
    for world in [from_seed(9, liar(Leading::Drawn)), from_seed(2, all_lead)] {
        let cause = with_fault(DriverFault::ParentsUnchecked, world);
        assert!(is_fork(&cause), "{cause:?}");
    }
}

#[test]
fn a_liar_that_is_trusted_again_is_noticed() {
    let options = SimOptions {
        behaviours: Some(vec![Behaviour::BadCoinShares]),
        leading: Some(Leading::Drawn),
        ..SimOptions::new(4, 0..SEEDS)
    };
    let cause = with_mutation(Mutation::LiarsForgotten, options);
    let trusted = matches!(cause, Cause::Safety(Violation::LiarTrusted { .. }));
    assert!(trusted, "{cause:?}");
}

#[test]
fn coin_shares_in_blocks_only_stop_a_committee_after_a_lost_disk_and_a_brief_liar() {
    let options = SimOptions {
        leading: Some(Leading::Drawn),
        ..scenario(Scenario::BriefLiars)
    };
    let cause = with_fault(DriverFault::SharesInBlocksOnly, options);
    std::assert_matches!(cause, Cause::Liveness(_));
}

/// A validator that finds out that it has sent what it does not know of asks the others; if all have, nobody goes on.
#[test]
fn sending_before_durable_is_caught() {
    with_fault(
        DriverFault::SendBeforeDurable,
        scenario(Scenario::CrashOften),
    );
}

#[test]
fn a_vote_that_leaves_before_it_is_durable_is_caught() {
    let cause = with_fault(DriverFault::VoteBeforeDurable, scenario(Scenario::Calm));
    std::assert_matches!(cause, Cause::Safety(Violation::UnboundShare { .. }));
}

#[test]
fn logs_that_are_cut_while_finality_stands_end_it_for_good() {
    let cause = with_fault(
        DriverFault::SaveUncertified,
        scenario(Scenario::FinalityStands),
    );
    std::assert_matches!(cause, Cause::Liveness(_));
}

#[test]
fn without_the_points_of_before_a_restart_nobody_can_join() {
    let cause = with_fault(DriverFault::ForgetPoints, scenario(Scenario::Newcomer));
    std::assert_matches!(cause, Cause::Liveness(_));
}

#[test]
fn a_forgotten_log_is_caught() {
    let cause = with_fault(DriverFault::ForgetLog, scenario(Scenario::CrashOften));
    std::assert_matches!(cause, Cause::Safety(_));
}

#[test]
fn a_torn_tail_that_is_not_cut_cannot_be_read_again() {
    let cause = with_fault(DriverFault::KeepTornTail, scenario(Scenario::CrashAll));
    std::assert_matches!(cause, Cause::Safety(Violation::Restart { .. }));
}

#[test]
fn a_checkpoint_without_its_state_is_refused() {
    let cause = with_fault(DriverFault::HalfCheckpoint, scenario(Scenario::CrashOften));
    std::assert_matches!(cause, Cause::Safety(Violation::Restart { .. }));
}

#[test]
fn a_state_whose_chunks_nobody_verified_is_refused() {
    let mut options = from_seed(14, scenario(Scenario::StateSync));
    // It keeps up with the others, so that it has the points that they have.
    options.behaviours = Some(vec![Behaviour::OmittingParents]);
    let cause = with_fault(DriverFault::ChunksUnverified, options);
    std::assert_matches!(cause, Cause::Safety(Violation::Restart { .. }));
}

#[test]
fn a_validator_that_does_not_ask_after_its_disk_was_lost_equivocates() {
    let world = from_seed(2, SimOptions::new(4, 0..SEEDS));
    let cause = with_fault(DriverFault::NoGuard, world);
    std::assert_matches!(
        cause,
        Cause::Safety(Violation::Equivocation { .. } | Violation::FalseEvidence { .. })
    );
}

#[test]
fn missing_greetings_are_caught_as_a_stall() {
    let cause = with_fault(DriverFault::NoGreeting, scenario(Scenario::CrashAll));
    std::assert_matches!(cause, Cause::Liveness(_));
}

#[test]
fn payload_that_is_not_proposed_again_is_caught_as_owed() {
    // Only blocks that are very late are never output.
    let world = from_seed(22, silences(Leading::All, &[]));
    let cause = with_fault(DriverFault::DropReclaimed, world);
    assert!(
        matches!(&cause, Cause::Liveness(stall) if stall.owed > 0),
        "{cause:?}"
    );
}

#[test]
fn payload_that_is_given_back_twice_is_ordered_twice() {
    let world = from_seed(22, silences(Leading::All, &[]));
    let cause = with_fault(DriverFault::ReclaimTwice, world);
    std::assert_matches!(cause, Cause::Safety(Violation::OrderedTwice { .. }));
}

#[test]
fn what_waits_when_a_validator_is_stopped_is_owed() {
    // Few worlds stop a validator just while something waits.
    let options = SimOptions {
        behaviours: Some(Vec::new()),
        ..SimOptions::new(4, 0..10 * SEEDS)
    };
    let cause = with_fault(DriverFault::ForgetWaiting, from_seed(96, options));
    assert!(
        matches!(&cause, Cause::Liveness(stall) if stall.owed > 0),
        "{cause:?}"
    );
}

#[test]
fn a_round_of_randomness_before_its_time_is_noticed() {
    let cause = with_fault(DriverFault::RoundBeforeTime, scenario(Scenario::Calm));
    std::assert_matches!(cause, Cause::Safety(Violation::RoundEarly { .. }));
}

#[test]
fn a_failure_names_the_command_that_replays_it() {
    let mut options = scenario(Scenario::CrashOften);
    options.seeds = 0..3;
    options.driver_fault = Some(DriverFault::SendBeforeDurable);
    let summary = run_seeds(&options, |_, _| {});
    // A stall's timeline may begin after the last crash; that of two blocks in one slot has the restart before them.
    let failure = summary.failures.iter().find(|failure| {
        let timeline = failure.timeline_text();
        timeline.contains("is down for") && timeline.contains("starts: own round")
    });
    let failure = failure.expect("the driver is broken, and a timeline says how");
    let codes = summary.failures.iter().map(|of| of.cause.exit_code());
    assert_eq!(Some(summary.exit_code()), codes.max(), "the worst one's");
    let command = failure.replay_command();
    assert!(
        command.starts_with("quorate sim --validators 4 --seeds "),
        "{command}"
    );
    assert!(summary.table().contains(&command));
    let again = run_seed(&options, failure.seed).expect_err("it fails again");
    assert_eq!(again.timeline, failure.timeline);
}
