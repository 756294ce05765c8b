//! What a chain begins with, besides its name and committee.

use std::path::PathBuf;

use clap::Args;
use quorate_types::{AssetId, Rounds, RulesNumber};

use super::parse::{FirstBalance, allocation, asset, atoms, rounds};

#[derive(Debug, Args)]
#[group(requires = "name")]
pub(crate) struct ChainArgs {
    /// The shard.
    #[arg(long, default_value_t = 0)]
    pub(crate) shard: u32,
    /// Number of the rules that the chain begins under. Members whose programs know older ones alone need an older number.
    #[arg(long, value_name = "N", default_value_t = RulesNumber::NEWEST.0)]
    pub(crate) rules: u16,
    /// Rounds of a wave.
    #[arg(long = "w", default_value_t = 5, value_parser = clap::value_parser!(u8).range(4..=5))]
    pub(crate) wave: u8,
    /// Order opaque payloads instead of executing transactions.
    #[arg(long, conflicts_with = "market")]
    pub(crate) opaque: bool,
    /// Run a market of derivatives with these settings, in TOML: quote asset, keys of bridge and governance, feeds; collateral
    /// and parameters if wanted.
    #[arg(long, value_name = "FILE")]
    pub(crate) market: Option<PathBuf>,
    /// An asset, as `ID:DECIMALS`; ascending.
    #[arg(long = "asset", value_name = "ID:DECIMALS", value_parser = asset)]
    pub(crate) assets: Vec<(AssetId, u8)>,
    /// A first balance, as `OWNER:ASSET:ATOMS`. The owner is the `payee` of its first account, as `quorate keys show` prints it, or its
    /// `public key`, which has no checksum.
    #[arg(long = "allocation", value_name = "OWNER:ASSET:ATOMS", value_parser = allocation)]
    pub(crate) allocations: Vec<FirstBalance>,
    /// What a transfer costs, in atoms of the fee asset.
    #[arg(long, default_value_t = 0, value_parser = atoms)]
    pub(crate) transfer_fee: u128,
    /// What opening an account costs besides, in atoms of the fee asset. Accounts stay for ever: without a price anybody can fill the
    /// validators' disks with them. With one, owners cannot open theirs with `tx create-account`: whoever makes the first payment does,
    /// with `tx transfer --to-new`.
    #[arg(long, value_name = "ATOMS", default_value_t = 0, value_parser = atoms)]
    pub(crate) account_fee: u128,
    /// The asset that fees are paid in.
    #[arg(long, default_value_t = 0)]
    pub(crate) fee_asset: u32,
    /// Make public randomness: round 1 is due at TIME, in seconds since 1970 as `date +%s` prints it, and another one every SECONDS. It
    /// is fixed with the chain. Not for shards of a network; its beacon may.
    #[arg(long, value_name = "TIME:SECONDS", value_parser = rounds)]
    pub(crate) rounds: Option<Rounds>,
}
