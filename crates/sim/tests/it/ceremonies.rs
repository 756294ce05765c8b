//! Slices of simulated ceremonies, and proofs that broken members are noticed.

use quorate_dkg::JobFailure;
use quorate_sim::ceremony::{
    BrokenPromise, CeremonyCause, CeremonyFault, CeremonyOptions, CeremonyReport, DealingLie,
    Schedule, run_ceremonies, run_ceremony,
};
use quorate_types::ValidatorIndex;

/// Runs all seeds and fails with the command and the timeline of the first that fails.
fn run(options: &CeremonyOptions) -> Vec<CeremonyReport> {
    let summary = run_ceremonies(options, |_, _| {});
    if let Some(failure) = summary.failures.first() {
        panic!(
            "{}\nreplay: {}",
            failure.timeline_text(),
            failure.replay_command()
        );
    }
    summary.reports
}

/// Something of everything must have happened, or the seeds prove nothing.
fn total(reports: &[CeremonyReport], figure: impl Fn(&CeremonyReport) -> u64) -> u64 {
    reports.iter().map(figure).sum()
}

#[test]
fn four_members_keep_all_promises() {
    let reports = run(&CeremonyOptions::new(4, 0..4));
    for (what, sum) in [
        ("liars", total(&reports, |report| report.liars)),
        ("convictions", total(&reports, |report| report.convicted)),
        ("crashes", total(&reports, |report| report.crashes)),
        ("lost disks", total(&reports, |report| report.disks_lost)),
        ("requests", total(&reports, |report| report.fetches)),
    ] {
        assert!(sum > 0, "no {what} in any of the seeds");
    }
}

#[test]
fn seven_members_keep_all_promises() {
    run(&CeremonyOptions::new(7, 100..101));
}

/// Seed 8 hands the key over as well.
#[test]
fn a_seed_run_twice_leaves_the_same_trace() {
    let mut options = CeremonyOptions::new(4, 7..9);
    options.check_determinism = true;
    options.threads = 2;
    let reports = run(&options);
    let mut hashes: Vec<&str> = reports.iter().map(|report| &*report.trace_hash).collect();
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), reports.len(), "seeds differ");
}

#[test]
fn lies_in_dealings_convict() {
    for (dealing, seed) in [
        (DealingLie::WrongDegree, 1),
        (DealingLie::WrongCiphertext, 2),
        (DealingLie::Replay, 3),
        (DealingLie::Truncated, 4),
        (DealingLie::Two, 6),
    ] {
        let mut options = CeremonyOptions::new(4, seed..seed + 1);
        options.dealing = Some(dealing);
        options.schedule = Some(Schedule::Random);
        options.crashes = false;
        let reports = run(&options);
        assert!(
            total(&reports, |report| report.convicted) > 0,
            "{dealing:?}"
        );
    }
}

/// A member that had its result and was restarted read the liar's two dealings, and kept no evidence.
#[test]
fn whoever_has_its_result_still_convicts() {
    let options = CeremonyOptions::new(7, 221..222);
    run(&options);
}

/// Every eighth seed hands the key over as well, and there the last dealer always aims.
#[test]
fn a_dealer_that_aims_at_a_share_stops_nothing() {
    // Two in which the aim hits without an offset.
    for seed in [40, 44] {
        let mut options = CeremonyOptions::new(4, seed..seed + 1);
        options.dealing = Some(DealingLie::Aimed);
        options.schedule = Some(Schedule::Starve(ValidatorIndex(0)));
        let reports = run(&options);
        assert!(total(&reports, |report| report.liars) > 0);
    }
}

/// The first failure within some seeds of a broken driver.
fn caught(fault: CeremonyFault, schedule: Option<Schedule>) -> Option<CeremonyCause> {
    let mut options = CeremonyOptions::new(4, 0..30);
    options.fault = Some(fault);
    options.schedule = schedule;
    first_failure(&options)
}

fn first_failure(options: &CeremonyOptions) -> Option<CeremonyCause> {
    let options = &CeremonyOptions {
        timeline: false,
        ..options.clone()
    };
    let mut seeds = options.seeds.clone();
    seeds.find_map(|seed| {
        run_ceremony(options, seed)
            .err()
            .map(|failure| failure.cause)
    })
}

#[test]
fn without_an_offset_a_dealer_that_aims_is_caught() {
    let mut options = CeremonyOptions::new(4, 40..49);
    options.fault = Some(CeremonyFault::NoOffset);
    options.dealing = Some(DealingLie::Aimed);
    options.schedule = Some(Schedule::Starve(ValidatorIndex(0)));
    let cause = first_failure(&options);
    let Some(CeremonyCause::Safety(BrokenPromise::Job { failure, .. })) = cause else {
        panic!("{cause:?}");
    };
    assert_eq!(failure, JobFailure::Keys);
    // With nobody who lies in the ceremony, it is the hand-over that fails.
    options.dealing = Some(DealingLie::Nothing);
    let cause = first_failure(&options);
    std::assert_matches!(
        cause,
        Some(CeremonyCause::Safety(BrokenPromise::Handover(_)))
    );
}

#[test]
fn a_forgotten_log_is_caught() {
    let cause = caught(CeremonyFault::ForgetLog, None);
    std::assert_matches!(
        cause,
        Some(
            CeremonyCause::Safety(
                BrokenPromise::FalseEvidence { .. } | BrokenPromise::Contradiction { .. }
            ) | CeremonyCause::Liveness(_)
        )
    );
}

#[test]
fn requests_without_answers_are_caught() {
    let starved = Schedule::Starve(ValidatorIndex(0));
    let cause = caught(CeremonyFault::NoAnswers, Some(starved));
    std::assert_matches!(cause, Some(CeremonyCause::Liveness(_)));
}

#[test]
fn showing_before_durable_is_caught_and_the_failure_names_its_replay() {
    // From the first seed that notices it.
    let mut options = CeremonyOptions::new(4, 2..30);
    options.fault = Some(CeremonyFault::ShowBeforeDurable);
    let failed = |seed| run_ceremony(&options, seed).err();
    let failure = options
        .seeds
        .clone()
        .find_map(failed)
        .expect("the driver is broken");
    let cause = &failure.cause;
    std::assert_matches!(cause, CeremonyCause::Safety(_));
    let command = failure.replay_command();
    let expected = "quorate sim --ceremony --validators 4 --seeds ";
    assert!(command.starts_with(expected), "{command}");
    assert!(failure.timeline_text().contains("reads 0 of"));
    let again = run_ceremony(&options, failure.seed).expect_err("it fails again");
    assert_eq!(again, failure);
}
