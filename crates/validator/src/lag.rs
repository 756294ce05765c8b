//! How far execution and finality lag behind agreement, and how own blocks wait for them.

use quorate_types::{Height, PagedMap, Timestamp};

/// What a commit counts for at most, in microseconds: a disk that was full for minutes must not slow blocks for long.
const MICROS_MAX: u64 = 100_000;

/// Committed heights that may wait for their certificates while own blocks come at full speed: some seconds' worth.
pub(crate) const UNCERTIFIED_HEIGHTS: u64 = 512;
/// By how much longer each height beyond that has the next own block wait, in microseconds.
const PAUSE_MICROS: u64 = 1_000;
/// The longest that finality has it wait, in microseconds.
const PAUSE_MICROS_MAX: u64 = 10_000_000;

/// How long the next own block waits after the last, in microseconds, while so many committed heights have no certificate.
///
/// Every height that is not final takes up memory here and room in the logs of all. But a block that waits may be what others lack
/// to decide what was decided here, and until they do they cannot sign it; so none waits for ever.
pub(crate) const fn pause(uncertified: u64) -> u64 {
    let beyond = uncertified.saturating_sub(UNCERTIFIED_HEIGHTS);
    let micros = beyond.saturating_mul(PAUSE_MICROS);
    if micros < PAUSE_MICROS_MAX {
        micros
    } else {
        PAUSE_MICROS_MAX
    }
}

/// How long commits took lately from being handed out to being executed, those before them included.
#[derive(Debug, Default)]
pub(crate) struct Lag {
    /// Commits that are not executed yet.
    handed_out: PagedMap<Height, Timestamp>,
    /// An average in which the newest commit has a quarter of the weight.
    micros: u64,
}

impl Lag {
    /// A commit was handed out.
    pub(crate) fn begin(&mut self, now: Timestamp, height: Height) {
        self.handed_out.insert(height, now);
    }

    /// It was executed. Gives the lag, in microseconds, if it had been handed out.
    pub(crate) fn end(&mut self, now: Timestamp, height: Height) -> Option<u64> {
        let start = self.handed_out.remove(&height)?;
        let micros = now.0.saturating_sub(start.0).min(MICROS_MAX);
        self.micros = (self.micros / 4 * 3).saturating_add(micros / 4);
        Some(self.micros)
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{Height, Timestamp};

    use super::{Lag, MICROS_MAX, PAUSE_MICROS_MAX, UNCERTIFIED_HEIGHTS, pause};

    #[test]
    fn the_farther_finality_is_behind_the_longer_a_block_waits_and_none_for_ever() {
        assert_eq!(pause(0), 0);
        assert_eq!(pause(UNCERTIFIED_HEIGHTS), 0);
        assert_eq!(pause(UNCERTIFIED_HEIGHTS + 1), 1_000);
        assert_eq!(pause(UNCERTIFIED_HEIGHTS + 2_000), 2_000_000);
        assert_eq!(pause(u64::MAX), PAUSE_MICROS_MAX);
    }

    #[test]
    fn the_lag_follows_what_commits_take() {
        let mut lag = Lag::default();
        assert_eq!(lag.end(Timestamp(9), Height(1)), None, "never handed out");
        lag.begin(Timestamp(100), Height(1));
        lag.begin(Timestamp(200), Height(2));
        assert_eq!(lag.end(Timestamp(500), Height(1)), Some(100));
        assert_eq!(lag.end(Timestamp(1_000), Height(2)), Some(275));
        assert_eq!(lag.end(Timestamp(1_000), Height(2)), None, "only once");
        // Time that runs backwards counts as standing still.
        lag.begin(Timestamp(1_000), Height(3));
        assert_eq!(lag.end(Timestamp(900), Height(3)), Some(204));
        for height in (4..100).map(Height) {
            lag.begin(Timestamp(0), height);
            assert!(lag.end(Timestamp(3_600_000_000), height) <= Some(MICROS_MAX));
        }
    }
}
