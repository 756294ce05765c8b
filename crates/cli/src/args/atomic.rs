//! The command line of `quorate atomic`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_types::{IdentityKey, IdentitySignature, ShardId};

use super::keys::PassphraseArgs;
use super::parse::{hexadecimal, shard_listener};
use super::transaction::SigningArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum AtomicCommand {
    /// Shows what a file says, and signs it for one of those who pay or trade. Everybody signs the same file.
    Sign {
        #[command(flatten)]
        file: AtomicFile,
        /// Key store of whoever signs.
        #[arg(long, alias = "from-key", value_name = "KEYSTORE")]
        key: PathBuf,
        #[command(flatten)]
        passphrase: PassphraseArgs,
    },
    /// Hands it in, with everybody's signatures, at a shard where something is paid. That shard's fee is due whatever becomes of it.
    /// What that shard has refused or knows to be aborted is not handed in again.
    Submit {
        #[command(flatten)]
        handing: AtomicHanding,
        #[command(flatten)]
        payees: AtomicPayees,
    },
    /// Aborts it, unless it is committed: at the shard that decides, by an owner whom the file names in `cancel`, who pays a fee there.
    Cancel(AtomicHanding),
    /// Shows what the endpoint's shard proves of it.
    Show {
        #[command(flatten)]
        file: AtomicFile,
    },
}

/// What is handed to a shard, and by whom.
#[derive(Debug, Args)]
pub(crate) struct AtomicHanding {
    /// The file that all have signed.
    pub(crate) file: PathBuf,
    /// Key store of whoever pays the fee. If its owner is one of those who must sign, this does so.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) from_key: PathBuf,
    /// A signature that `quorate atomic sign` printed. As often as there are others.
    #[arg(long, value_name = "OWNER:SIGNATURE", value_parser = owner_signature)]
    pub(crate) signature: Vec<(IdentityKey, IdentitySignature)>,
    #[command(flatten)]
    pub(crate) signing: SigningArgs,
}

/// Those who get something and do not sign must have an open account.
#[derive(Debug, Args)]
pub(crate) struct AtomicPayees {
    /// A validator of another shard where somebody who does not sign gets something: it is asked whether that account is open.
    #[arg(long = "shard", value_name = "SHARD=URL", value_parser = shard_listener)]
    pub(crate) shards: Vec<(ShardId, String)>,
    /// Pay accounts that may not be open. The money waits until their owners open them, and is lost if an id is wrong.
    #[arg(long, conflicts_with = "shards")]
    pub(crate) unopened: bool,
}

/// What everybody agrees on.
#[derive(Debug, Args)]
pub(crate) struct AtomicFile {
    /// What to do, in TOML.
    pub(crate) file: PathBuf,
    /// The genesis file of any shard of the network.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: PathBuf,
}

fn owner_signature(text: &str) -> Result<(IdentityKey, IdentitySignature), String> {
    let parts = text.split_once(':').ok_or("expected OWNER:SIGNATURE")?;
    let owner = hexadecimal(parts.0, IdentityKey::from_hex(parts.0), IdentityKey::LENGTH)?;
    let signature = IdentitySignature::from_hex(parts.1);
    let signature = hexadecimal(parts.1, signature, IdentitySignature::LENGTH)?;
    Ok((owner, signature))
}
