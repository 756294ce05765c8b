//! Tests of whole nodes from outside the crate.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

mod network;
mod orders;
mod store;
