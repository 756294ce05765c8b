//! Whole committees of processes: they agree under load, survive kill -9, and stop when asked to.
#![forbid(unsafe_code)]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[cfg(target_os = "linux")]
mod anchor;
mod bad_day;
mod bank;
mod beacon;
mod captured;
mod committee;
mod compare;
mod copy;
mod crowd;
mod db;
mod decider;
mod devnet;
mod doctor;
mod epochs;
mod ethereum;
mod explorer;
mod feeder;
mod follower;
mod forger;
mod fork;
mod handover;
mod invented;
#[path = "../ceremony/kept.rs"]
mod kept;
mod kill;
mod layout;
mod liar;
mod margin;
mod market;
mod newcomer;
mod operator;
mod pair;
mod payees;
mod paying;
mod pinned;
mod proof;
mod randomness;
mod replaced;
mod reseat;
mod seat;
mod shards;
mod start;
mod systemd;
mod upgrade;
mod venue;
