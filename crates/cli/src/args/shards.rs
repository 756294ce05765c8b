//! Arguments of the commands for networks of several shards.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_types::ShardId;

use super::parse::shard_listener;

#[derive(Debug, Args)]
pub(crate) struct RelayArgs {
    /// The genesis file of any shard: it names all of them.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: PathBuf,
    /// The public listener of a validator of a shard, as `SHARD=URL`; at least one for each shard. Of several the one is used that
    /// is furthest. If the network has a beacon, `0=URL` is one of its validators: it is brought the shards' certificates.
    #[arg(long = "shard", value_name = "SHARD=URL", value_parser = shard_listener, required = true)]
    pub(crate) shards: Vec<(ShardId, String)>,
    /// How often to look whether there is something to carry.
    #[arg(long, value_name = "MS", default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) interval_ms: u64,
    /// What to tell on standard error.
    #[arg(long, value_name = "FILTER", default_value = "info")]
    pub(crate) log: String,
    /// Stop when standard input closes, so that a parent that is killed leaves nothing behind.
    #[arg(long)]
    pub(crate) exit_with_parent: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ShardCommand {
    /// Asks a validator of each shard; certificates are verified under the keys in the genesis file.
    Status(ShardStatusArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ShardStatusArgs {
    /// The genesis file of any shard: it names all of them.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: PathBuf,
    /// The public listener of a validator of a shard, as `SHARD=URL`; at least one for each shard, and the others are asked when
    /// it fails. With `0=URL` the beacon is asked whom it has stopped.
    #[arg(long = "shard", value_name = "SHARD=URL", value_parser = shard_listener, required = true)]
    pub(crate) shards: Vec<(ShardId, String)>,
}

#[derive(Debug, Args)]
pub(crate) struct AuditArgs {
    /// The genesis file of any shard: it names all of them, their keys, and what they began with.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: PathBuf,
    /// The public listener of a validator of a shard, as `SHARD=URL`; at least one for each shard.
    #[arg(long = "shard", value_name = "SHARD=URL", value_parser = shard_listener, required_unless_present = "lines")]
    pub(crate) shards: Vec<(ShardId, String)>,
    /// A directory to write the lines and their proofs to, as supply-SHARD.json; made if it is not there.
    #[arg(long, value_name = "DIR", conflicts_with = "lines")]
    pub(crate) save: Option<PathBuf>,
    /// Audit the lines that --save wrote instead; needs no network.
    #[arg(long, value_name = "DIR", conflicts_with = "shards")]
    pub(crate) lines: Option<PathBuf>,
}
