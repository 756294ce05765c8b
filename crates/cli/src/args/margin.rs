//! The command line of `quorate margin`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use quorate_types::{AccountId, AssetId};

use super::parse::{account_id, asset_id, atoms};
use super::transaction::SigningArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum MarginCommand {
    /// Takes an account of a running market from a validator, or a market, an account and what is pending from a file, and shows
    /// the verdict: whether everything pending succeeds in
    /// every order, whether nothing pending can cure the account, or whether it depends; which scenario binds, and why.
    Explain(MarginExplainArgs),
    /// Puts free balance behind the account's positions, as collateral.
    Post(Box<MarginMoveArgs>),
    /// Makes collateral free again, as far as the positions do without it.
    Release(Box<MarginMoveArgs>),
    /// Grants a venue a line of credit, which its clients need to trade there; or adds to the one that it has.
    Grant {
        /// What trades there may cost in any scenario, in atoms of the quote asset; on top of what they might before.
        #[arg(long, value_parser = atoms)]
        amount: u128,
        #[command(flatten)]
        line: Box<MarginLineArgs>,
    },
    /// Takes a venue's line of credit back. It serves on for the market's `unbonding_rounds`, so that what was matched arrives.
    Revoke(Box<MarginLineArgs>),
    /// Cancels orders on the market itself, for whoever does not trust the venue to. They can be filled for the market's
    /// `unbonding_rounds` still, so that what was matched arrives.
    Cancel {
        /// Orders with lower nonces are cancelled for good, also those that are not signed yet.
        #[arg(long, value_name = "NONCE")]
        below_nonce: u64,
        #[command(flatten)]
        client: Box<MarginClientArgs>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct MarginLineArgs {
    /// The feed whose instruments are traded.
    #[arg(long, default_value_t = 1)]
    pub(crate) feed: u32,
    #[command(flatten)]
    pub(crate) client: MarginClientArgs,
}

#[derive(Debug, Args)]
pub(crate) struct MarginClientArgs {
    /// Key store of the account's owner.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) from_key: PathBuf,
    /// The venue's account: its payee, or its id of 64 hexadecimal digits.
    #[arg(long, value_name = "ACCOUNT", value_parser = account_id)]
    pub(crate) venue: AccountId,
    #[command(flatten)]
    pub(crate) signing: SigningArgs,
}

#[derive(Debug, Args)]
pub(crate) struct MarginMoveArgs {
    /// Key store of the account's owner.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) from_key: PathBuf,
    /// The asset.
    #[arg(long, default_value = "0", value_parser = asset_id)]
    pub(crate) asset: AssetId,
    /// How many atoms.
    #[arg(long, value_parser = atoms)]
    pub(crate) amount: u128,
    #[command(flatten)]
    pub(crate) signing: SigningArgs,
}

#[derive(Debug, Args)]
pub(crate) struct MarginExplainArgs {
    /// An account's payee, or its id of 64 hexadecimal digits; or a TOML file: docs/settlement.md describes it, docs/examples/margin has some.
    #[arg(value_name = "ACCOUNT|FILE")]
    pub(crate) subject: MarginSubject,
    /// Draws value against price in every scenario into this file.
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
}

/// Whose margin is explained.
#[derive(Clone, Debug)]
pub(crate) enum MarginSubject {
    /// An account of the market that the endpoint's validator runs.
    Account(AccountId),
    /// What a file describes.
    File(PathBuf),
}

impl FromStr for MarginSubject {
    type Err = !;

    fn from_str(text: &str) -> Result<Self, !> {
        Ok(account_id(text).map_or_else(|_| Self::File(text.into()), Self::Account))
    }
}
