//! Why leaders are drawn by a coin: a scheduler that delays the blocks of known leaders, and nothing else, stops agreement
//! for ever; against a coin it can only guess.
//!
//! Everything runs round by round with the engines themselves. The scheduler loses nothing: a delayed block arrives a
//! few rounds later. `QUORATE_REWRITE=1 cargo test -p quorate-sim --test it schedulers` draws docs/scheduler.svg again.

mod plot;
mod scheduler;

use quorate_consensus::Leading;
use scheduler::{Hostile, Leaders, Setting};

use crate::shared::Shared;

/// Rounds of the runs in the picture, and of others that cost little.
const ROUNDS: u64 = 2_000;
/// Rounds of the rest: many times as many as garbage collection keeps.
const FEWER_ROUNDS: u64 = 1_000;

const COIN: Leaders = Leaders::Coin { seed: 7 };

/// By round, how many leaders all members had committed.
fn history(setting: Setting, rounds: u64) -> Vec<u64> {
    static HISTORIES: Shared<(Setting, u64), Vec<u64>> = Shared::new();
    HISTORIES.get((setting, rounds), || {
        let mut world = Hostile::new(setting);
        for _ in 0..rounds {
            world.round();
        }
        assert!(world.all_arrives(), "delayed, not lost: {setting:?}");
        world.history()
    })
}

fn committed(setting: Setting, rounds: u64) -> u64 {
    *history(setting, rounds).last().expect("there are rounds")
}

const fn drawn(size: u16, wave: u8, leaders: Leaders) -> Setting {
    Setting {
        size,
        wave,
        leaders,
        leading: Leading::Drawn,
    }
}

/// Each member leaves the blocks of the f latest leaders out of its own block. That keeps the votes of a wave w = f + 3
/// rounds long apart: some member votes against every leader, and all but one of those who would certify it see that vote.
#[test]
fn known_leaders_never_commit() {
    for (size, wave) in [(4, 4), (7, 5)] {
        let committed = committed(drawn(size, wave, Leaders::RoundRobin), ROUNDS);
        assert_eq!(committed, 0, "n = {size}, w = {wave}");
    }
}

/// The same committees, the same scheduler, and only the leaders unknown until it is too late.
#[test]
fn the_coin_commits_more_than_every_third_round() {
    for (size, wave, rounds) in [
        (4, 4, ROUNDS),
        (4, 5, ROUNDS),
        (7, 5, ROUNDS),
        (10, 5, FEWER_ROUNDS),
    ] {
        let committed = committed(drawn(size, wave, COIN), rounds);
        assert!(
            committed * 3 >= rounds,
            "n = {size}, w = {wave}: {committed} of {rounds} rounds"
        );
    }
}

/// Where every slot leads, all are known, and the scheduler keeps those that it delays from being decided by blocks. The coin decides
/// about them, so that every round is committed.
#[test]
fn every_round_is_committed_where_all_lead() {
    for (size, wave) in [(4, 4), (4, 5), (7, 5), (10, 5)] {
        let setting = Setting {
            leading: Leading::All,
            ..drawn(size, wave, COIN)
        };
        let committed = committed(setting, FEWER_ROUNDS);
        assert!(
            committed + 25 >= FEWER_ROUNDS,
            "n = {size}, w = {wave}: {committed} of {FEWER_ROUNDS} rounds"
        );
    }
}

/// Without the scheduler's delays known leaders do commit: it is the delays that stop them.
#[test]
fn known_leaders_commit_while_nobody_is_hostile() {
    let mut world = Hostile::new(drawn(4, 5, Leaders::RoundRobin));
    world.be_kind();
    for _ in 0..100 {
        world.round();
    }
    assert!(world.committed() > 80, "{} commits", world.committed());
}

#[test]
fn the_picture_in_the_documentation_is_of_these_runs() {
    let lines = [
        (
            "round-robin, n = 7, w = 5",
            drawn(7, 5, Leaders::RoundRobin),
        ),
        ("coin, n = 7, w = 5", drawn(7, 5, COIN)),
        (
            "round-robin, n = 4, w = 4",
            drawn(4, 4, Leaders::RoundRobin),
        ),
        ("coin, n = 4, w = 5", drawn(4, 5, COIN)),
    ];
    let lines = lines.map(|(name, setting)| (name, history(setting, ROUNDS)));
    plot::compare_or_rewrite(&plot::svg(&lines, ROUNDS));
}
