//! Whether this machine's clock is that of the others. Nothing of the protocol needs it, but people who read times do.

use quorate_types::{Commit, ValidatorIndex};

/// How far apart clocks must be to be mentioned, in milliseconds. Blocks of one round are made within seconds.
const APART_MS: u64 = 60_000;

/// In how many rounds in a row. One of them may span a time in which the chain stood still.
const ROUNDS: u8 = 4;

/// What was seen of the clock.
#[derive(Debug, Default)]
pub(super) struct Clock {
    /// In how many of the last rounds it was apart, as far as that counts.
    apart: u8,
}

impl Clock {
    /// Compares the times of an own block and of the others' in its round.
    pub(super) fn compare(&mut self, commit: &Commit, me: ValidatorIndex) {
        let Some(own) = commit.blocks.iter().find(|block| block.author() == me) else {
            return;
        };
        let others = commit.blocks.iter();
        let others = others.filter(|block| block.author() != me && block.round() == own.round());
        let others = others.map(|block| block.timestamp_ms()).collect();
        let Some(difference) = difference(own.timestamp_ms(), others) else {
            return;
        };
        if self.is_news(difference) {
            let minutes = difference.unsigned_abs() / 60_000;
            let side = if difference < 0 { "behind" } else { "ahead of" };
            tracing::warn!(
                "this machine's clock is {minutes} min {side} the other validators': set it, for example with chrony"
            );
        }
    }

    fn is_news(&mut self, difference: i64) -> bool {
        self.apart = match difference.unsigned_abs() >= APART_MS {
            true => self.apart.saturating_add(1),
            false => 0,
        };
        self.apart == ROUNDS
    }
}

/// How far `own` is ahead of the median of the others.
fn difference(own: u64, mut others: Vec<u64>) -> Option<i64> {
    others.sort_unstable();
    let median = *others.get(others.len() / 2)?;
    Some(own.cast_signed().wrapping_sub(median.cast_signed()))
}

#[cfg(test)]
mod tests {
    use super::{Clock, difference};

    #[test]
    fn a_round_that_took_long_is_no_wrong_clock() {
        let mut clock = Clock::default();
        let rounds = [90_000, 0, 90_000, 90_000, 90_000, 90_000, 90_000];
        let told = rounds.map(|difference| clock.is_news(difference));
        assert_eq!(told, [false, false, false, false, false, true, false]);
    }

    #[test]
    fn one_odd_clock_among_the_others_does_not_count() {
        assert_eq!(difference(5, Vec::new()), None);
        assert_eq!(difference(3_600_000, vec![7, 0, u64::MAX]), Some(3_599_993));
        assert_eq!(
            difference(0, vec![3_600_000, 3_600_001, 9]),
            Some(-3_600_000)
        );
    }
}
