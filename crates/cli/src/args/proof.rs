//! Arguments of `quorate proof`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_console::bundle::KeyArgs;
use quorate_console::losses::LossArgs;
use quorate_types::{AccountId, Height, TransactionId};

use super::parse::{account_id, height, transaction_id};
use super::trust::{BeaconKeyArgs, TrustArgs};

#[derive(Debug, Subcommand)]
pub(crate) enum ProofCommand {
    /// Fetches a proof, verifies it, and writes it to a file that proves itself to whoever holds the committee's key.
    #[command(subcommand)]
    Get(ProofSubject),
    /// Verifies a file of `proof get` and shows what it proves; needs no network without --losses and --anchor.
    Verify {
        /// The file.
        file: PathBuf,
        #[command(flatten)]
        key: KeyArgs,
        #[command(flatten)]
        losses: LossArgs,
    },
}

/// What to prove.
#[derive(Debug, Subcommand)]
pub(crate) enum ProofSubject {
    /// That a height is final, with the header that everything else hangs from.
    Finality {
        /// The height; without it, the highest certified one.
        #[arg(long, value_parser = height)]
        height: Option<Height>,
        #[command(flatten)]
        get: ProofGetArgs,
    },
    /// What an account holds, or that there is no such account.
    Account {
        /// The account: its payee, or its id of 64 hexadecimal digits.
        #[arg(value_parser = account_id)]
        id: AccountId,
        /// The height to read at, one of the last 256 since the validator began this term or restarted; without it, the highest certified one.
        #[arg(long, value_parser = height)]
        height: Option<Height>,
        #[command(flatten)]
        get: ProofGetArgs,
    },
    /// What became of a transaction.
    Receipt {
        /// The transaction's id: 64 hexadecimal digits.
        #[arg(value_parser = transaction_id)]
        id: TransactionId,
        #[command(flatten)]
        get: ProofGetArgs,
    },
    /// Which vault on Ethereum a market has: that vault is opened with the file.
    Vault {
        #[command(flatten)]
        get: ProofGetArgs,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ProofGetArgs {
    /// Where to write the proof; nothing must be there.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
    /// The public listener of a validator of the network's beacon: the proof is then for whoever holds the beacon's key, and
    /// starts from that. Needs --genesis or --beacon-key.
    #[arg(long, value_name = "URL")]
    pub(crate) beacon: Option<String>,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
    #[command(flatten)]
    pub(crate) beacon_key: BeaconKeyArgs,
}
