//! Tests of the crate as a whole.

mod cluster;
mod colluders;
mod dags;
mod differential;
mod engine;
mod model;
mod standstill;
mod verifying;
