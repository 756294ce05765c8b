//! Times for people.

use std::time::{Duration, UNIX_EPOCH};

/// The first millisecond that has no date of four digits for its year.
const YEAR_10000_MS: u64 = 253_402_300_800_000;

/// A header's time for people. It is a median of what validators claim.
#[must_use]
pub fn time_of(timestamp_ms: u64) -> String {
    let time = UNIX_EPOCH.checked_add(Duration::from_millis(timestamp_ms));
    // Years that a date of four digits cannot tell are a made-up chain's.
    let told = time.filter(|_| timestamp_ms < YEAR_10000_MS);
    told.map_or_else(|| format!("{timestamp_ms} ms"), httpdate::fmt_http_date)
}
