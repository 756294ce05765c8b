//! When an engine with nothing to order goes on.

use quorate_types::Height;

use super::*;
use crate::Mutation;

impl Bench {
    /// Five rounds, one every 100 microseconds.
    fn with_rounds(options: Options) -> Self {
        let (mut bench, _) = Self::started(options);
        for round in 1..=5 {
            bench.now = Timestamp(100 * round);
            let own = bench.round(&[0], round).remove(0);
            bench.take(Source::Own, own);
            bench.take_round(&[1, 2, 3], round);
        }
        bench
    }

    /// The same with two commits, of which the second one has the time of the first round.
    fn rested(options: Options) -> Self {
        let mut bench = Self::with_rounds(options);
        bench.lead(1..=2);
        bench
    }

    /// Names the leader of each of these rounds.
    fn lead(&mut self, rounds: std::ops::RangeInclusive<u64>) {
        let leader = [ValidatorIndex(1)];
        for round in rounds.map(Round) {
            self.engine.inject_leaders(round, &leader, &mut Vec::new());
        }
    }
}

#[test]
fn whoever_is_ahead_ends_the_rest_of_others() {
    for mutation in [None, Some(Mutation::OthersUnheeded)] {
        let mut bench = Bench::rested(Options {
            mutation,
            ..drawn()
        });
        assert_eq!(bench.engine.deadline(), Some(Timestamp(30_100)));
        let woken = !proposals(&bench.take_round(&[2], 6)).is_empty();
        assert_eq!(woken, mutation.is_none(), "{mutation:?}");
    }
}

/// Blocks of a round claim the time of its number in seconds.
#[test]
fn an_idle_validator_rests_until_a_newer_commit_is_wanted() {
    let idle = Some(Timestamp(1_000));
    let mut bench = Bench::with_rounds(drawn());
    assert_eq!(bench.engine.deadline(), idle, "nothing is committed yet");
    bench.lead(1..=2);
    assert_eq!(bench.engine.committed_height(), Height(2));
    // The second leader's parents were there at 100.
    let rest = Some(Timestamp(30_100));
    assert_eq!(bench.engine.deadline(), rest);

    bench.engine.count_heights(true);
    assert_eq!(bench.engine.deadline(), idle);
    bench.engine.count_heights(false);
    bench.engine.await_time(Some(1_002 + 7));
    assert_eq!(bench.engine.deadline(), Some(Timestamp(7_100)));
    bench.engine.await_time(Some(1_002 + 70));
    assert_eq!(bench.engine.deadline(), rest);
    bench.engine.await_time(Some(1_002));
    assert_eq!(bench.engine.deadline(), idle, "one height was not enough");
    bench.engine.await_time(None);

    // Until there is a newer commit, rounds follow each other at once.
    for round in 6..=10 {
        bench.now = bench.engine.deadline().expect("it goes on by itself");
        assert_eq!(proposals(&bench.step(Input::Tick)).len(), 1);
        let own = bench.round(&[0], round).remove(0);
        bench.take(Source::Own, own);
        bench.take_round(&[1, 2, 3], round);
    }
    assert_eq!(bench.now, Timestamp(30_500));
    bench.lead(3..=6);
    assert_eq!(
        bench.engine.deadline(),
        Some(Timestamp(30_600)),
        "still old"
    );
    bench.lead(7..=7);
    assert_eq!(bench.engine.deadline(), Some(Timestamp(60_100)));
    bench.step(Input::PayloadWaiting(true));
    assert_eq!(bench.engine.deadline(), Some(Timestamp(30_600)));
}
