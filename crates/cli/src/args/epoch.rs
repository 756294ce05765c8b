//! Arguments of `quorate epoch`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_console::client::listener;
use quorate_types::{IdentityKey, RulesNumber};

use super::keys::PassphraseArgs;
use super::parse::{identity_key, known_rules};
use super::trust::TrustArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum EpochCommand {
    /// Shows which committee sits and under which rules, verified under the chain's group key; and whose programs know no later ones.
    Status {
        #[command(flatten)]
        trust: TrustArgs,
    },
    /// Says, as a sitting member, who sits next: the same members with fresh shares, or others. Once a quorum has said the same, the
    /// validators reshare the key and the chain goes over by itself.
    Next(NameArgs),
    /// Signs, as a member of the next committee, that it goes on with the chain.
    Seat(SeatArgs),
    /// Combines the words of the next committee's members and hands the chain over to it.
    Turn(TurnArgs),
}

#[derive(Debug, Args)]
pub(crate) struct NameArgs {
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
    /// Key store of the member's identity.
    #[arg(long, value_name = "KEYSTORE", default_value = "identity.json")]
    pub(crate) identity_keystore: PathBuf,
    /// Identity key of a validator that joins; once for each.
    #[arg(long, value_name = "IDENTITY", value_parser = identity_key)]
    pub(crate) join: Vec<IdentityKey>,
    /// Identity key of a member that leaves; once for each.
    #[arg(long, value_name = "IDENTITY", value_parser = identity_key)]
    pub(crate) leave: Vec<IdentityKey>,
    /// Take back what this member has said: without a quorum the change stops.
    #[arg(long, conflicts_with_all = ["join", "leave"])]
    pub(crate) withdraw: bool,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
}

/// What the next committee is.
#[derive(Debug, Args)]
pub(crate) struct NextArgs {
    /// The genesis file of the chain.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: PathBuf,
    /// The transcript of the ceremony that gave the next committee its shares: a resharing, or the last one again if the same members
    /// go on with the shares that they have.
    #[arg(long, value_name = "FILE")]
    pub(crate) transcript: PathBuf,
    /// The next committee's epoch: one more than what `quorate epoch status` shows.
    #[arg(long, value_name = "N")]
    pub(crate) epoch: u64,
}

#[derive(Debug, Args)]
pub(crate) struct SeatArgs {
    #[command(flatten)]
    pub(crate) next: NextArgs,
    /// Key store of the member's new share.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) share_keystore: PathBuf,
    /// The configuration of the member's validator. Nothing is signed unless the validator can go on with it: it names this share, and
    /// has all next members as peers.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Where to write the word.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
    /// The highest rules that the chain may go over to; without it, the newest that this program knows. A file for 1 alone can be read
    /// by the first release.
    #[arg(long, value_name = "N", value_parser = known_rules)]
    pub(crate) rules: Option<RulesNumber>,
    #[command(flatten)]
    pub(crate) passphrase: PassphraseArgs,
}

#[derive(Debug, Args)]
pub(crate) struct TurnArgs {
    #[command(flatten)]
    pub(crate) next: NextArgs,
    /// A member's word; once for each, as many as the next committee's quorum.
    #[arg(long = "seat", value_name = "FILE", required = true)]
    pub(crate) seats: Vec<PathBuf>,
    /// The highest rules to go over to; without it, the newest that all members have signed for.
    #[arg(long, value_name = "N", value_parser = known_rules)]
    pub(crate) rules: Option<RulesNumber>,
    /// The public listener of a validator of the network's beacon, if it has one: it is told first, and must have drawn these members.
    #[arg(long, value_name = "URL", value_parser = listener)]
    pub(crate) beacon: Option<String>,
}
