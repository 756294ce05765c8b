//! Arguments of `quorate genesis`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_types::IdentityKey;

use super::chain::ChainArgs;
use super::parse::identity_key;

#[derive(Debug, Subcommand)]
pub(crate) enum GenesisCommand {
    /// Builds a genesis file.
    New(Box<GenesisNewArgs>),
    /// Binds genesis files into a network of several shards: writes each anew, as DIR/shard-N.json, with all of them in it.
    Bind {
        /// The shards' genesis files as `genesis new` wrote them, in the order of their numbers, from 1; two at least.
        #[arg(required = true, num_args = 2..)]
        files: Vec<PathBuf>,
        /// The genesis file of the beacon's chain, which `genesis new --beacon` wrote: written anew too, as DIR/beacon.json.
        #[arg(long, value_name = "FILE")]
        beacon: Option<PathBuf>,
        /// Where to write them; made if it is not there.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Checks a genesis file and shows it with its chain id.
    Show {
        /// The file.
        #[arg(env = "QUORATE_GENESIS")]
        file: PathBuf,
        /// Show what clients pin and nothing else, as JSON: the beacon's key for a whole network, else the chain's own.
        #[arg(long)]
        pin: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct GenesisNewArgs {
    /// A name for people. Without it, this and all that the chain begins with is taken from the ceremony, whose members agreed on it
    /// (`ceremony new --asset ...`).
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// The transcript of the committee's key ceremony: verified, then its members, quorum and keys are taken.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["group", "members", "quorum"], required_unless_present = "group")]
    pub(crate) ceremony: Option<PathBuf>,
    /// A member's identity key in hexadecimal; once for each, in order of index. With --group.
    #[arg(long = "member", value_name = "KEY", value_parser = identity_key)]
    pub(crate) members: Vec<IdentityKey>,
    /// JSON with `group_key` and `share_keys`: public keys that a ceremony gave, where its transcript is not at hand.
    #[arg(long, value_name = "FILE")]
    pub(crate) group: Option<PathBuf>,
    /// The quorum; n - f if absent. It must be the threshold of the group key. With --group.
    #[arg(long)]
    pub(crate) quorum: Option<u16>,
    #[command(flatten)]
    pub(crate) chain: ChainArgs,
    /// Run a network's beacon with these rules, operators and first validators, in TOML. Its shard is number 0, and it has the
    /// assets of the others, but no balances.
    #[arg(long, value_name = "FILE", requires = "name", conflicts_with_all = ["market", "opaque", "allocations", "transfer_fee"])]
    pub(crate) beacon: Option<PathBuf>,
    /// Where to write it.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
}
