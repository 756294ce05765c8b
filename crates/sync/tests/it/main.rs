//! Tests of state sync from outside the crate.
#![expect(clippy::unwrap_used, reason = "in a test a panic is the report")]

mod downloads;
mod largest;
mod offers;
mod old_keys;
mod points;
mod support;
mod terms;
mod values;
#[path = "../../../types/tests/it/walk.rs"]
mod walk;
mod withdrawals;
