//! One validator as a process: its threads, its sockets and its disk.
//!
//! `#[inline]` marks what runs seldom here: it is compiled with the command that uses it, which is not optimised (ADR 0058).
#![forbid(unsafe_code)]
// They panic where they cannot write.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod api;
pub mod carrier;
pub mod conviction;
mod fresh;
pub mod journey;
mod kept;
pub mod metrics;
pub mod net;
pub mod open_files;
pub mod random;
mod runtime;
pub mod share;
pub mod started;
pub mod tasks;
pub mod time;

pub use runtime::{
    Addresses, DirectoryInUse, DirectoryLock, Node, NodeError, Ports, RivalError, SEAT_TAKEN,
    Stage, StartOptions, TwoFaced, complete_peers, sitting, turned_at, two_faced,
};
pub use runtime::{access, database};
