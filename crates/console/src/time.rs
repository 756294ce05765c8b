//! Times for people.

use std::time::{Duration, UNIX_EPOCH};

/// The first millisecond that has no date of four digits for its year.
const YEAR_10000_MS: u64 = 253_402_300_800_000;

/// A header's time for people. It is a median of what validators claim.
#[must_use]
pub fn time_of(timestamp_ms: u64) -> String {
    match timestamp_ms {
        // AG9: a chain's first commits claim none.
        0 => "no time yet".to_owned(),
        _ => date_of(timestamp_ms),
    }
}

/// Milliseconds since 1970 for people.
#[must_use]
pub fn date_of(timestamp_ms: u64) -> String {
    let time = UNIX_EPOCH.checked_add(Duration::from_millis(timestamp_ms));
    // Years that a date of four digits cannot tell are a made-up chain's.
    let told = time.filter(|_| timestamp_ms < YEAR_10000_MS);
    told.map_or_else(|| format!("{timestamp_ms} ms"), httpdate::fmt_http_date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_time_that_was_claimed_has_a_date() {
        assert_eq!(time_of(0), "no time yet");
        assert_eq!(time_of(1_767_225_600_999), "Thu, 01 Jan 2026 00:00:00 GMT");
        assert_eq!(time_of(YEAR_10000_MS), "253402300800000 ms");
    }
}
