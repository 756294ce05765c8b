//! Rounds of randomness with real keys.

use quorate_crypto::GroupKey;

use super::*;

/// Blocks of this network claim times of some seconds.
const ROUNDS: Rounds = Rounds {
    genesis_time: 1,
    period: 1,
};

impl Net<'_> {
    /// Goes on until all that are there have a round.
    fn run_until_round(&mut self, round: usize) {
        for _ in 0..60_000 {
            let mut members = self.members.iter().enumerate();
            let has =
                |(at, seat): (usize, &Seat)| self.away == Some(at) || seat.random.len() >= round;
            if members.all(has) {
                return;
            }
            self.advance();
        }
        panic!("nobody has round {round}");
    }
}

#[test]
fn all_have_the_same_rounds_and_whoever_was_away_gets_what_it_missed() {
    let (committee, keys) = committee();
    let mut net = net_with(&committee, &keys, Some(ROUNDS));
    net.run_until_round(3);
    net.away = Some(3);
    net.run_until_round(40);
    net.away = None;
    // It kept two, and has the others to ask.
    net.members[3].random.truncate(2);
    net.restart(3, &committee);
    // It sees that rounds are due. Then as long passes as it waits before it asks.
    let reached = net.members[0].head.height;
    for _ in 0..1_000 {
        if net.members[3].head.height < reached {
            net.advance();
        }
    }
    net.now += 2_000_000;
    net.run_until_round(50);

    let key = GroupKey::parse(committee.group_key()).unwrap();
    for (round, signature) in (1..=50).map(RandomRound).zip(&net.members[3].random) {
        assert_eq!(key.verify(&round.signing_bytes(), signature), Ok(()));
    }
    for seat in &net.members {
        assert_eq!(seat.random[..50], net.members[3].random[..50]);
        let last = seat.headers.values().next_back().unwrap();
        let due = ROUNDS.due_at(last.timestamp_ms);
        assert!(seat.random.len() as u64 <= due.0, "a round came early");
    }
}
