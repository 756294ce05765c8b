//! Arguments of `quorate tx`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use quorate_console::client::listener;
use quorate_light::Payee;
use quorate_types::{AccountId, AssetId, Predecessor, ShardId, TransactionId};

use super::keys::PassphraseArgs;
use super::parse::{account_id, asset_id, atoms, predecessor, shard_id, transaction_id};
use super::trust::TrustArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum TransactionCommand {
    /// Moves free balance.
    Transfer {
        /// Key store of the paying account's owner.
        #[arg(long, value_name = "KEYSTORE")]
        from_key: PathBuf,
        #[command(flatten)]
        payee: PayeeArgs,
        /// The asset.
        #[arg(long, default_value = "0", value_parser = asset_id)]
        asset: AssetId,
        /// How many atoms.
        #[arg(long, value_parser = atoms)]
        amount: u128,
        /// The shard of the receiving account, if it is another one than the payer's.
        #[arg(long, value_name = "SHARD", value_parser = shard_id)]
        to_shard: Option<ShardId>,
        /// Put it behind the account's positions, if that shard is a market: one payment answers a margin call.
        #[arg(long, requires = "to_shard")]
        post: bool,
        /// The public listener of a validator of that shard: wait until the payment has arrived there, and show the account.
        #[arg(long, value_name = "URL", requires = "to_shard", value_parser = listener)]
        follow: Option<String>,
        #[command(flatten)]
        signing: SigningArgs,
    },
    /// Opens an account of the key's owner, on chains where that costs nothing.
    CreateAccount {
        /// Key store of the owner.
        #[arg(long, value_name = "KEYSTORE")]
        from_key: PathBuf,
        #[command(flatten)]
        signing: SigningArgs,
    },
    /// Shows what became of a transaction, after verifying its receipt.
    Show {
        /// The transaction: 64 hexadecimal digits.
        #[arg(value_parser = transaction_id)]
        id: TransactionId,
        #[command(flatten)]
        trust: TrustArgs,
    },
}

/// Who is paid.
#[derive(Debug, Args)]
pub(crate) struct PayeeArgs {
    /// The receiving account: its payee, or its id.
    #[arg(long, required_unless_present = "to_new", value_parser = account_id)]
    pub(crate) to: Option<AccountId>,
    /// An account that is not open yet: the payment opens it, and pays for it where accounts cost something. Ask its owner for the
    /// `payee` that `quorate keys show` prints.
    #[arg(long, value_name = "PAYEE", conflicts_with = "to")]
    pub(crate) to_new: Option<Payee>,
}

#[derive(Debug, Args)]
pub(crate) struct SigningArgs {
    /// Which of the signer's own sub-accounts.
    #[arg(long, default_value_t = 0)]
    pub(crate) sub: u32,
    /// Which of the account's independent sequences to use.
    #[arg(long, default_value_t = 0)]
    pub(crate) lane: u16,
    /// The transaction's number in its lane; without it, the next one of the account's certified state. With the number of one whose
    /// fate is not known, the same command hands that in again: it happens once at most.
    #[arg(long, value_name = "N")]
    pub(crate) sequence: Option<u64>,
    /// A transaction that must be executed before this one, whether it is applied or not; otherwise this one is rejected. Named by
    /// the id of the account that signed it, its lane, and its number there, counted from 0. As often as wanted.
    #[arg(long, value_name = "ACCOUNT:LANE:N", value_parser = predecessor)]
    pub(crate) after: Vec<Predecessor>,
    /// Most that it may cost, in atoms of the fee asset.
    #[arg(long, default_value_t = u128::MAX, value_parser = atoms)]
    pub(crate) max_fee: u128,
    /// How far to wait.
    #[arg(long, value_enum, default_value_t = Wait::Certified)]
    pub(crate) wait: Wait,
    /// The public listener of another validator that must give the same receipt, with `--wait committed`. As often as wanted: f + 1
    /// validators that agree, the one at --endpoint included, are as good as a certificate to whoever knows that they are different.
    #[arg(long, value_name = "URL", value_parser = listener)]
    pub(crate) witness: Vec<String>,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
}

/// How far a submission waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Wait {
    /// Until it waits in the pool.
    Accepted,
    /// Until it is ordered and executed.
    Committed,
    /// Until its height is certified; receipt and certificate are then verified here.
    Certified,
}
