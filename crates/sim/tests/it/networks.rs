//! Slices of simulated networks of shards, and proofs that mistakes between shards are noticed.
//! `cargo test -p quorate-sim --test it networks -- --nocapture` prints which seed noticed what.

use quorate_sim::shards::{
    ShardsCause, ShardsFault, ShardsMutation, ShardsOptions, ShardsReport, run_network,
    run_networks,
};

/// Seeds within which a mistake must be noticed.
const SEEDS: u64 = 200;

/// Runs all seeds and fails with the command and the timeline of the first that fails.
fn run(options: &ShardsOptions) -> Vec<ShardsReport> {
    let summary = run_networks(options, |_, _| {});
    if let Some(failure) = summary.failures.first() {
        panic!(
            "{}\nreplay: {}",
            failure.timeline_text(),
            failure.replay_command()
        );
    }
    summary.reports
}

/// What the first seed that fails says.
fn caught(options: &ShardsOptions) -> ShardsCause {
    let mistake = (options.mutation, options.fault);
    let failed = options.seeds.clone().find_map(|seed| {
        let failure = run_network(options, seed).err()?;
        Some((seed, failure.cause))
    });
    let (seed, cause) = failed.unwrap_or_else(|| panic!("{mistake:?} passes {:?}", options.seeds));
    println!("{mistake:?}: seed {seed}: {}: {cause}", cause.name());
    cause
}

fn with_mutation(mutation: ShardsMutation) -> ShardsCause {
    // Seeds that notice the rarer ones, and pass without them below.
    let (shards, first) = match mutation {
        ShardsMutation::CreditUnchecked => (3, 4),
        ShardsMutation::CancelAfterCommit => (2, 100),
        ShardsMutation::ReceiptOverfull => (2, 102),
        _ => (3, 0),
    };
    caught(&ShardsOptions {
        mutation: Some(mutation),
        timeline: false,
        ..ShardsOptions::new(shards, first..SEEDS)
    })
}

fn with_fault(fault: ShardsFault) -> ShardsCause {
    // Seeds that soon notice those which take a lost or a silent shard.
    let first = match fault {
        ShardsFault::NobodyAnswers | ShardsFault::StoppedTaken | ShardsFault::LeaveUncertified => 2,
        ShardsFault::NotDrawn => 5,
        _ => 0,
    };
    caught(&ShardsOptions {
        fault: Some(fault),
        timeline: false,
        ..ShardsOptions::new(3, first..SEEDS)
    })
}

#[test]
fn two_and_three_shards_keep_all_promises() {
    let mut reports = run(&ShardsOptions::new(3, 0..7));
    reports.extend(run(&ShardsOptions::new(2, 100..104)));
    let total = |figure: fn(&ShardsReport) -> u64| reports.iter().map(figure).sum::<u64>();
    // Something of everything must have happened, or the seeds prove nothing.
    for (what, sum) in [
        ("payments", total(|it| it.sent)),
        ("bounces", total(|it| it.bounced)),
        ("payments to nobody", total(|it| it.suspended)),
        ("commits", total(|it| it.committed)),
        ("aborts", total(|it| it.aborted)),
        ("expired transactions", total(|it| it.expired)),
        ("cancels", total(|it| it.cancelled)),
        ("forgotten transactions", total(|it| it.forgotten)),
        ("epoch records", total(|it| it.records)),
        ("records that shards ordered", total(|it| it.heard)),
        ("turns", total(|it| it.turned)),
        ("restarts", total(|it| it.restarted)),
        ("upgrades that were waited for", total(|it| it.left_behind)),
        ("stalls", total(|it| it.stalled)),
        ("times without relayers", total(|it| it.unrelayed)),
        ("silent shards", total(|it| it.silenced)),
        ("lost shards", total(|it| it.refounded)),
        ("payments of stopped committees", total(|it| it.late)),
        ("turns without operators", total(|it| it.alone)),
        ("deliveries for payments", total(|it| it.delivered)),
        ("refused deliveries", total(|it| it.undelivered)),
        ("fees for members", total(|it| it.paid)),
        ("forgeries", total(|it| it.forged)),
        ("refusals", total(|it| it.refused.values().sum())),
    ] {
        assert!(sum > 0, "no {what} in any of the seeds");
    }
}

#[test]
fn many_shards_keep_all_promises() {
    run(&ShardsOptions::new(7, 202..203));
}

/// The beacon takes a word that old shares made, and the shard turns all the same.
#[test]
fn nobody_holds_a_turn_back_by_hand() {
    run(&ShardsOptions::new(3, 1245..1246));
}

/// Where nothing waits for a silent or a lost shard first.
#[test]
fn a_committee_that_waits_for_everybody_never_changes() {
    let options = ShardsOptions {
        fault: Some(ShardsFault::EverybodyAwaited),
        timeline: false,
        ..ShardsOptions::new(3, 5..SEEDS)
    };
    let mut failures = options.seeds.clone().filter_map(|seed| {
        let failure = run_network(&options, seed).err()?;
        Some(failure.cause.to_string())
    });
    let noticed = failures.any(|cause| cause.starts_with("I48"));
    assert!(noticed);
}

/// Seed 19 verifies every certificate.
#[test]
fn a_seed_run_twice_leaves_the_same_trace() {
    let mut options = ShardsOptions::new(3, 19..21);
    options.check_determinism = true;
    options.threads = 2;
    let reports = run(&options);
    let mut hashes: Vec<&str> = reports.iter().map(|report| &*report.trace_hash).collect();
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), reports.len(), "seeds differ");
}

#[test]
fn mistakes_between_shards_are_noticed() {
    let wrong = [
        (ShardsMutation::SequenceUnchecked, "I21"),
        (ShardsMutation::LooseOrder, "I21"),
        (ShardsMutation::TombstoneDropped, "I26"),
        (ShardsMutation::ForgetEarly, "I26"),
        (ShardsMutation::FirstYesCommits, "I20"),
        (ShardsMutation::CancelAfterCommit, "I20"),
        (ShardsMutation::YesWithoutHold, "I22"),
        (ShardsMutation::HoldStays, "I22"),
        (ShardsMutation::NeverExpires, "I20"),
        (ShardsMutation::CreditUnchecked, "I34"),
        (ShardsMutation::ActBeforeVotes, "I56"),
        // The books know how far a delivery goes.
        (ShardsMutation::ReceiptOverfull, "I23"),
    ]
    .into_iter()
    .filter(|(mutation, invariant)| !with_mutation(*mutation).to_string().starts_with(invariant));
    assert_eq!(wrong.collect::<Vec<_>>(), []);
}

#[test]
fn mistakes_around_the_ledgers_are_noticed() {
    let wrong = [
        (ShardsFault::TwoHistories, "I25"),
        (ShardsFault::Fork, "B7"),
        (ShardsFault::ForgedRecord, "B11"),
        (ShardsFault::TurnWithoutRecord, "I57"),
        (ShardsFault::OldKeyCounts, "I59"),
        // The beacon takes no such committee, and the shard waits for its record.
        (ShardsFault::NotDrawn, "I28"),
        // Nothing expires where nobody takes over.
        (ShardsFault::EverybodyAwaited, "I28"),
        (ShardsFault::StoppedTaken, "I25"),
        (ShardsFault::ConsentToAnybody, "I36"),
        (ShardsFault::LeaveUncertified, "I61"),
        (ShardsFault::KeepRemoved, "I14"),
        (ShardsFault::LoseCommit, "I2"),
        (ShardsFault::NobodyRelays, "I28"),
        (ShardsFault::NobodyTurns, "I28"),
        (ShardsFault::NobodyAnswers, "I61"),
    ]
    .into_iter()
    .filter(|(fault, invariant)| !with_fault(*fault).to_string().starts_with(invariant));
    assert_eq!(wrong.collect::<Vec<_>>(), []);
}
