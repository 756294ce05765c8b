//! Markets from outside: every code, what each rule gives by hand, the doubt rule, real signatures, and seeds.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]
#![allow(unused_must_use, reason = "most tests ask the market, not the receipt")]

mod abroad;
mod codes;
mod desks;
mod doubt;
mod encodings;
mod expiry;
mod extremes;
mod fills;
mod formats;
mod insiders;
mod largest;
mod liquidation;
mod log;
mod mutants;
mod oracle;
mod outage;
mod rehearsal;
mod seeds;
mod signatures;
mod support;
mod venue;
#[path = "../../../types/tests/it/walk.rs"]
mod walk;
