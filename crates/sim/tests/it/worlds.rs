//! Slices of seeds, as long as they are worth (`docs/simulation.md`).
//! That broken validators are noticed is shown in `defects.rs`.

use quorate_sim::{Behaviour, Leading, Report, Scenario, SimOptions, run_seeds};

use crate::shared::passed;

/// Runs all seeds and fails with the command and the timeline of the first that fails.
fn run(options: &SimOptions) -> Vec<Report> {
    let seeds = options.seeds.clone();
    seeds.map(|seed| passed(options, seed)).collect()
}

fn scenario(validators: u16, seeds: std::ops::Range<u64>, scenario: Scenario) -> SimOptions {
    SimOptions {
        scenario,
        ..SimOptions::new(validators, seeds)
    }
}

/// Something of everything must have happened, or the seeds prove nothing.
fn total(reports: &[Report], figure: impl Fn(&Report) -> u64) -> u64 {
    reports.iter().map(figure).sum()
}

#[test]
fn four_validators_keep_all_promises() {
    let mut reports = run(&SimOptions::new(4, 0..10));
    reports.extend(run(&SimOptions::new(4, 18..20)));
    assert!(reports.iter().any(|report| report.real_cryptography));
    for (what, sum) in [
        ("crashes", total(&reports, |report| report.crashes)),
        ("partitions", total(&reports, |report| report.partitions)),
        ("liars", total(&reports, |report| u64::from(report.liars))),
        ("checkpoints", total(&reports, |report| report.checkpoints)),
        ("torn bytes", total(&reports, |report| report.torn_bytes)),
        ("fetches", total(&reports, |report| report.fetches)),
        ("reclaimed", total(&reports, |report| report.reclaimed)),
        (
            "transactions",
            total(&reports, |report| report.transactions),
        ),
    ] {
        assert!(sum > 0, "no {what} in any of the seeds");
    }
}

#[test]
fn seven_validators_keep_all_promises() {
    run(&SimOptions::new(7, 0..4));
    // Later seeds that notice defects which those do not, and the first with the real cryptography.
    for seed in [14, 18, 19] {
        run(&SimOptions::new(7, seed..seed + 1));
    }
}

#[test]
fn ten_validators_keep_all_promises() {
    run(&SimOptions::new(10, 0..1));
    run(&SimOptions::new(10, 3..4));
}

/// Seeds that failed once.
///
/// - 802 and 143 ordered transactions twice: recovery gave back the payload of a lost block although a later block, proposed before
///   the restart, carried it again.
/// - 4: a liar spent what it had on invented parents, and five validators never fetched an older block of its that the others took.
/// - 18350 ordered a transaction twice: a validator whose disk was lost gave back the payload of an old block that it had learned of,
///   though one that it had forgotten carried it again.
#[test]
fn seeds_that_failed_once_pass() {
    for (validators, seed) in [(7, 802), (10, 143), (16, 4), (4, 18350)] {
        run(&SimOptions::new(validators, seed..seed + 1));
    }
}

#[test]
fn a_seed_run_twice_leaves_the_same_trace() {
    let again = |options: &SimOptions| {
        let summary = run_seeds(options, |_, _| {});
        assert!(summary.failures.is_empty(), "{}", summary.table());
        summary.reports
    };
    let mut options = SimOptions::new(4, 18..20);
    let reports = run(&options);
    options.threads = 2;
    assert_eq!(again(&options), reports, "threads change nothing");
    assert_ne!(reports[0].trace_hash, reports[1].trace_hash, "seeds differ");
    // Several members lie only in larger committees.
    for (validators, seed) in [(7, 8), (10, 0)] {
        let options = SimOptions::new(validators, seed..seed + 1);
        let reports = run(&options);
        assert!(reports[0].liars > 1, "{reports:?}");
        assert_eq!(again(&options), reports);
    }
    // The runner compares by itself if it is asked to.
    let mut options = SimOptions::new(4, 14..15);
    options.check_determinism = true;
    again(&options);
}

#[test]
fn all_validators_may_lose_power_at_once() {
    let reports = run(&scenario(4, 0..2, Scenario::CrashAll));
    for report in &reports {
        assert!(report.crashes >= 4, "{report:?}");
    }
    assert!(total(&reports, |report| report.torn_bytes) > 0);
    assert!(total(&reports, |report| report.checkpoints) > 0);
}

#[test]
fn lossy_partitions_delay_and_do_no_harm() {
    let reports = run(&scenario(7, 0..2, Scenario::LossyPartitions));
    for report in &reports {
        assert!(report.partitions > 0 && report.crashes == 0, "{report:?}");
    }
}

#[test]
fn in_a_calm_world_nearly_every_round_commits() {
    for report in run(&scenario(4, 1..4, Scenario::Calm)) {
        assert_eq!(report.crashes + report.partitions, 0);
        assert!(report.commits * 2 > report.rounds, "{report:?}");
        assert!(report.recovery_rounds <= 30, "{report:?}");
    }
}

#[test]
fn liars_within_the_bound_do_no_harm() {
    let mut options = scenario(7, 0..2, Scenario::LossyPartitions);
    options.behaviours = Some(vec![Behaviour::Equivocating; 2]);
    let reports = run(&options);
    assert!(reports.iter().all(|report| report.liars == 2));
}

#[test]
fn lost_disks_and_liars_that_are_brief_stop_nobody_for_long() {
    let options = SimOptions {
        leading: Some(Leading::Drawn),
        ..scenario(4, 0..4, Scenario::BriefLiars)
    };
    let reports = [0, 2, 3].map(|seed| passed(&options, seed));
    assert!(total(&reports, |report| report.forgotten) > 0);
    assert!(total(&reports, |report| report.bad_coin_shares) > 0);
    assert!(total(&reports, |report| report.coin_shares_asked) > 0);
}

#[test]
fn full_and_damaged_disks_do_no_harm() {
    let reports = run(&scenario(4, 2..5, Scenario::LyingDisks));
    assert!(total(&reports, |report| report.filled) > 6);
    assert!(total(&reports, |report| report.damaged) > 3);
}

#[test]
fn validators_that_missed_too_much_join_by_state_sync() {
    let reports = run(&scenario(4, 0..5, Scenario::StateSync));
    assert!(total(&reports, |report| report.joined) > 4);
    let mut options = scenario(7, 0..4, Scenario::StateSync);
    options.behaviours = Some(vec![Behaviour::Equivocating]);
    let joined = total(&run(&options), |report| report.joined);
    assert!(joined > 2, "{joined}");
}

#[test]
fn finality_that_stood_for_long_goes_on_when_everybody_is_back() {
    let reports = run(&scenario(4, 0..3, Scenario::FinalityStands));
    assert!(total(&reports, |report| report.crashes) > 3);
    assert!(total(&reports, |report| report.checkpoints) > 3);
    run(&scenario(7, 0..1, Scenario::FinalityStands));
}

#[test]
fn a_newcomer_joins_those_who_have_just_started_again() {
    let reports = run(&scenario(4, 0..3, Scenario::Newcomer));
    assert!(total(&reports, |report| report.joined) > 1);
    run(&scenario(7, 0..1, Scenario::Newcomer));
}

#[test]
fn lost_disks_and_restored_backups_do_no_harm() {
    let reports = run(&scenario(7, 0..2, Scenario::LostDisks));
    let lost: u64 = reports.iter().map(|report| report.forgotten).sum();
    assert!(lost > 6, "{lost}");
}
