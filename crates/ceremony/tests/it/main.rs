//! Whole members of key ceremonies, over real sockets and disks.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

mod admin;
mod complete;
mod liar;
mod lost;
mod peers;
mod restart;
mod world;
