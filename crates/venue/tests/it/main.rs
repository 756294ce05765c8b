//! A venue against a real market, on a disk that can crash.
#![forbid(unsafe_code)]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod answers;
mod batches;
mod crashes;
mod losses;
mod messages;
mod trades;
mod world;
