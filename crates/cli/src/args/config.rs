//! The command line of `quorate config`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_files::address::{AddressError, check_url};
use quorate_types::ShardId;

use super::keys::{PassphraseArgs, ScryptArgs};
use super::parse::{reachable, shard_listener};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Writes the configuration of a validator whose member is through with its ceremony; the genesis file too, if it is not there.
    New(ConfigNewArgs),
    /// Writes the configuration of a newcomer to a running chain, and makes its identity if there is none.
    Join(ConfigJoinArgs),
    /// Shows what a validator goes by: every key with its value, and which of them are defaults.
    Show {
        /// The configuration file.
        #[arg(long, value_name = "FILE", default_value = "validator.toml")]
        config: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ConfigNewArgs {
    /// The member's directory of the ceremony, or of the resharing, that gave it its share.
    #[arg(long, value_name = "DIR", default_value = "key")]
    pub(crate) ceremony: PathBuf,
    /// The genesis file. If it is not there, it is made of what the members of the ceremony agreed on; without this, genesis.json
    /// beside the configuration.
    #[arg(long, value_name = "FILE")]
    pub(crate) genesis: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) file: ConfigFileArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ConfigJoinArgs {
    /// Where the members will reach this validator. Its other listeners take the ports around that one.
    #[arg(long, value_name = "HOST:PORT", value_parser = reachable)]
    pub(crate) address: String,
    /// The public listener of a member. Not needed where --shard names one.
    #[arg(long, value_name = "URL", value_parser = url, required_unless_present = "shards")]
    pub(crate) enrol_at: Option<String>,
    /// The genesis file of the chain, or of the shard to sit in.
    #[arg(
        long,
        value_name = "FILE",
        env = "QUORATE_GENESIS",
        default_value = "genesis.json"
    )]
    pub(crate) genesis: PathBuf,
    /// Key store of the validator's identity. Without it, identity.json beside the configuration, made if it is not there.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) identity_keystore: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) file: ConfigFileArgs,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
    #[command(flatten)]
    pub(crate) scrypt: ScryptArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ConfigFileArgs {
    /// Where to write the configuration. Nothing is overwritten.
    #[arg(long, value_name = "FILE", default_value = "validator.toml")]
    pub(crate) out: PathBuf,
    /// In a network: the public listener of a validator of a shard, or with 0 of the beacon; the more the better.
    #[arg(long = "shard", value_name = "SHARD=URL", value_parser = shard_url)]
    pub(crate) shards: Vec<(ShardId, String)>,
    /// Another value than the usual one, for example log.format=json; may be given for several keys.
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = setting)]
    pub(crate) settings: Vec<(String, String)>,
}

fn url(text: &str) -> Result<String, AddressError> {
    check_url(text).map(|()| text.to_owned())
}

/// Validators reach each other through no socket.
fn shard_url(text: &str) -> Result<(ShardId, String), String> {
    let (shard, listener) = shard_listener(text)?;
    Ok((shard, url(&listener).map_err(|error| error.to_string())?))
}

fn setting(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=');
    let parts = parts.filter(|(key, _)| !key.is_empty());
    let (key, value) = parts.ok_or("expected KEY=VALUE, for example log.format=json")?;
    Ok((key.to_owned(), value.to_owned()))
}
