//! Seeded markets: invariants after every block, and the same end on every way there.

use std::collections::BTreeMap;

use quorate_settlement::simulation::{Options, run, run_from_log};
use quorate_types::RejectCode;

#[test]
fn seeds_keep_all_invariants_and_everything_happens() {
    let options = Options {
        blocks: 50,
        ..Options::default()
    };
    let mut applied = BTreeMap::new();
    let mut rejected = BTreeMap::<RejectCode, u64>::new();
    let (mut halts, mut liquidations, mut shared, mut insured) = (0, 0, 0, 0);
    // 10 and 11 reach an expiry, 11 and 15 have a frozen account, 17 a halt, and 18 a loss that is shared. 18 alone notices
    // `LossToBystander`; at least two notice each other defect that needs no desks.
    for seed in [10, 11, 15, 17, 18, 19] {
        let report = run(seed, &options).unwrap_or_else(|failure| panic!("{failure}"));
        for (kind, count) in report.applied {
            *applied.entry(kind).or_insert(0) += count;
        }
        for (code, count) in report.rejected {
            *rejected.entry(code).or_insert(0) += count;
        }
        halts += report.halts;
        liquidations += report.liquidations;
        shared += report.shared;
        insured += report.insured;
    }
    // Nothing of this is vacuous: every kind of operation but closing was applied, and nearly every code given.
    for kind in (1..=28_u8).filter(|kind| ![2, 25].contains(kind)) {
        assert!(applied.get(&kind).is_some_and(|count| *count > 0), "{kind}");
    }
    let happened = [halts, liquidations].map(u128::from);
    let happened = [happened, [shared, insured]].concat();
    assert!(happened.iter().all(|count| *count > 0), "{happened:?}");
    assert!(rejected.len() > 40, "{} {rejected:?}", rejected.len());
}

#[test]
fn the_log_leads_to_the_same_state_and_so_do_restores_and_desks_on_the_way() {
    for seed in 100..103 {
        let options = Options {
            blocks: 30,
            keeps_log: true,
            ..Options::default()
        };
        let report = run(seed, &options).unwrap_or_else(|failure| panic!("{failure}"));
        assert_eq!(report.digest, Some(run_from_log(&report.log)));
        let restoring = Options {
            restore_every: 5,
            desks: 3,
            ..options
        };
        let again = run(seed, &restoring).unwrap_or_else(|failure| panic!("{failure}"));
        assert_eq!(again.digest, report.digest);
        assert_eq!(again.log, report.log);
        assert_eq!(again.applied, report.applied);
        assert_eq!(again.rejected, report.rejected);
    }
}
