//! What simulations and models show, and the deliberate mistakes that they notice.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

mod ceremonies;
mod defects;
mod latency;
mod liars;
mod model_agreement;
mod model_commit;
mod networks;
mod schedulers;
mod shared;
mod worlds;
