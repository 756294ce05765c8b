//! The command line.

mod atomic;
mod ceremony;
mod certificate;
mod chain;
mod committee;
mod config;
mod db;
mod epoch;
mod ethereum;
mod explore;
mod genesis;
mod keys;
mod margin;
mod parse;
mod proof;
mod randomness;
#[cfg(test)]
mod released;
mod shards;
mod sourced;
mod top;
mod transaction;
mod trust;
mod validator;
mod venue;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::Resettable;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;
use quorate_console::client::{ENDPOINT, listener};
use quorate_testbed::bench::BenchArgs;
use quorate_testbed::devnet::DevnetArgs;
use quorate_testbed::settle::SettleCommand;
use quorate_testbed::sim::SimArgs;
use quorate_types::{AccountId, Height, IdentityKey, RulesNumber};

pub(crate) use atomic::{AtomicCommand, AtomicFile, AtomicHanding, AtomicPayees};
pub(crate) use ceremony::{
    AbandonArgs, CeremonyCommand, DealArgs, EnrolArgs, EraseArgs, EraseOldArgs, EvidenceCommand,
    FinishArgs, JoinArgs, NewArgs, OrderArgs, ProveArgs, ReadyArgs, RecoverArgs, ReshareCommand,
    RunArgs as CeremonyRunArgs, TranscriptCommand, Until, WhereArgs,
};

pub(crate) use certificate::{CertificateCommand, FollowArgs};
pub(crate) use chain::ChainArgs;
pub(crate) use committee::{CommitteeCommand, CommitteeDrawArgs, CommitteePlanArgs};
pub(crate) use config::{ConfigCommand, ConfigFileArgs, ConfigJoinArgs, ConfigNewArgs};
pub(crate) use db::{DbAccountsArgs, DbCommand, DbPruneArgs, DbVerifyArgs};
pub(crate) use epoch::{EpochCommand, NameArgs, NextArgs, SeatArgs, TurnArgs};
pub(crate) use ethereum::{
    EthereumCommand, EthereumRelayArgs, EthereumSettingsArgs, EthereumStatusArgs,
    EthereumWithdrawArgs,
};
pub(crate) use explore::ExploreArgs;
pub(crate) use genesis::{GenesisCommand, GenesisNewArgs};
pub(crate) use keys::{
    KeysCommand, NewKeyArgs, NewPassphraseArgs, PASSPHRASE, PassphraseArgs, ScryptArgs,
};
pub(crate) use margin::{MarginCommand, MarginExplainArgs, MarginSubject};
pub(crate) use proof::{ProofCommand, ProofGetArgs, ProofSubject};
pub(crate) use randomness::RandomnessCommand;
pub(crate) use shards::{AuditArgs, RelayArgs, ShardCommand, ShardStatusArgs};
pub(crate) use top::TopArgs;
pub(crate) use transaction::{SigningArgs, TransactionCommand, Wait};
pub(crate) use trust::{BeaconKeyArgs, TrustArgs};
pub(crate) use validator::{ValidatorCommand, ValidatorJoinArgs, ValidatorLeaveArgs};
pub(crate) use venue::VenueArgs;

pub(crate) use parse::{account_id, atoms, owner};
use parse::{height, key_or_payee};
use sourced::{Sourced, WithSource};

const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  failed for a reason that stands in the message
  2  the command line is wrong
  3  a file (configuration, genesis, key store, certificate) is missing, malformed or refused
  4  the endpoint cannot be reached or refused the call
  5  a certificate, proof, transcript or piece of evidence does not verify
  6  two validators disagree, or a log of a market leads elsewhere
  7  nothing was committed, or a devnet did not get as far as it must
  8  a validator or a venue ended by itself
  9  the validator could not start
 10  the transaction was rejected
 11  not complete yet: run the command again later, and it goes on; a payment only with its --sequence
 12  ceremony: a member does not prove its share
 13  sim: a validator panicked
 14  sim: a committee did not go on after everything healed
 15  sim: a promise was broken
 16  sim: one seed gave two outcomes
 17  db, venue: another process runs on the data directory; keys passphrase, run: the other has the identity
 18  money was made or lost, or an atomic transaction was half done
 19  a transaction was handed in, and what became of it is not known: it may still happen
 20  status --ready: the validator is not ready; doctor: something must be put right
 21  another process signs with this validator's identity
 22  the chain lives under rules that this program does not know: install a newer one
 23  verify --losses, --anchor, certificate follow: a signature is good, and a loss of its shard has made it void";

impl Cli {
    /// Reads the command line of this process and its environment, or ends it.
    pub(crate) fn read() -> Self {
        let mut command = without_empty_variables(Self::command());
        let read = command
            .try_get_matches_from_mut(std::env::args_os())
            .and_then(|matches| Self::from_arg_matches(&matches));
        read.unwrap_or_else(|error| error.format(&mut command).exit())
    }
}

/// A variable that is set to nothing, as services and containers are given them, is as good as none.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let command = command.mut_args(|arg| {
        let value = arg.get_env().and_then(std::env::var_os);
        if value.is_some_and(|value| value.is_empty()) {
            arg.env(Resettable::Reset)
        } else {
            arg
        }
    });
    command.mut_subcommands(without_empty_variables)
}

/// Operates, checks and measures Quorate validators.
#[derive(Debug, Parser)]
#[command(name = "quorate", version, after_help = EXIT_CODES)]
pub(crate) struct Cli {
    /// The public listener of a validator; commands that need no validator ignore it.
    #[arg(
        long,
        global = true,
        value_name = "URL",
        env = "QUORATE_ENDPOINT",
        default_value = ENDPOINT
    )]
    pub(crate) endpoint: String,
    /// Certificates that `https://` listeners must prove themselves with, in PEM; without it, the system's authorities.
    #[arg(long, global = true, value_name = "FILE", env = "QUORATE_CA")]
    pub(crate) ca: Option<PathBuf>,
    /// Print facts as JSON.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Runs a committee on this machine, drives transfers through it and checks everything it says.
    Devnet(DevnetArgs),
    /// Runs one validator until it is told to stop (SIGTERM, SIGINT or the operator's API).
    Run(RunArgs),
    /// Tells what is wrong with a validator before its users are told. It need not run, and nothing is changed.
    Doctor(DoctorArgs),
    /// Makes and shows keys, and changes their passphrase.
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Makes a committee's threshold key, with no dealer and no clock; hands it over to other members.
    #[command(subcommand)]
    Ceremony(CeremonyCommand),
    /// Writes and shows validators' configurations.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Makes and shows genesis files.
    #[command(subcommand)]
    Genesis(GenesisCommand),
    /// Signs and submits transactions.
    #[command(subcommand)]
    Tx(TransactionCommand),
    /// Payments on several shards, and what a market does for them: all of it happens, or nothing.
    #[command(subcommand)]
    Atomic(AtomicCommand),
    /// Reads accounts, with proof.
    #[command(subcommand)]
    Account(AccountCommand),
    /// Fetches, follows and verifies finality certificates, and reports forks.
    #[command(subcommand)]
    Certificate(CertificateCommand),
    /// Writes proofs into files, and verifies such files without a network.
    #[command(subcommand)]
    Proof(ProofCommand),
    /// Fetches and verifies rounds of a chain's public randomness.
    #[command(subcommand)]
    Randomness(RandomnessCommand),
    /// Opens a page on this machine that follows the chain and looks things up. The browser verifies all that it shows; the validator
    /// behind it is trusted with nothing.
    Explore(ExploreArgs),
    /// Checks, prunes, writes out and reads in the data directory of a validator that does not run, and adds up the accounts that it has written out.
    #[command(subcommand)]
    Db(DbCommand),
    /// Carries what shards say to each other; trusted with nothing, and as many as you like.
    Relay(RelayArgs),
    /// Between a market and its vault on Ethereum.
    #[command(subcommand)]
    Ethereum(EthereumCommand),
    /// Shows how far the shards of a network are, and what waits between them.
    #[command(subcommand)]
    Shard(ShardCommand),
    /// Proves from one certificate of each shard that no money was made or lost.
    Audit(AuditArgs),
    /// Proves that all accounts of a shard hold exactly what its supply says, and checks that without any account: `quorate solvency
    /// --help`. Runs the program `quorate-solvency`, which stands alone because the library that it proves with is unaudited.
    #[command(disable_help_flag = true)]
    Solvency {
        /// `prove`, `account` or `verify`, and what that takes.
        #[arg(
            value_name = "ARGS",
            trailing_var_arg = true,
            allow_hyphen_values = true
        )]
        args: Vec<OsString>,
    },
    /// Lists the validators that a network's beacon draws committees from; registers one, or takes it out.
    #[command(subcommand)]
    Validator(ValidatorCommand),
    /// Shows which committee sits, and hands the chain over to the next one.
    #[command(subcommand)]
    Epoch(EpochCommand),
    /// Plans committees.
    #[command(subcommand)]
    Committee(CommitteeCommand),
    /// Shows a market: what is traded there, at which prices, and on which terms.
    #[command(subcommand)]
    Market(MarketCommand),
    /// Margin over every order that pending operations may still take.
    #[command(subcommand)]
    Margin(MarginCommand),
    /// Synthetic markets of derivatives: to look at, to measure, and to apply again bit for bit.
    #[command(subcommand)]
    Settle(SettleCommand),
    /// Runs an order book for a market: JSON over WebSocket for its clients, batches of trades for the chain.
    Venue(VenueArgs),
    /// Shows how a validator is doing.
    Status(StatusArgs),
    /// Shows a network live in the terminal: who takes part, how fast, and who sees whom.
    Top(TopArgs),
    /// Measures a committee on this machine.
    Bench(BenchArgs),
    /// Runs committees in simulated worlds of crashes, lies and bad networks, one for each seed.
    Sim(SimArgs),
    /// Prints what lets a shell complete these commands: load it from the shell's own start-up file.
    Completion {
        /// The shell.
        shell: Shell,
    },
    /// Writes a manual page for each command.
    Man {
        /// An existing directory, for example ~/.local/share/man/man1.
        dir: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct RunArgs {
    /// The configuration file.
    #[arg(long, value_name = "FILE", default_value = "validator.toml")]
    pub(crate) config: PathBuf,
    /// Stop when standard input closes, so that a parent that is killed leaves nothing behind.
    #[arg(long)]
    pub(crate) exit_with_parent: bool,
    /// The data directory is not the newest that this validator had: it was lost, or restored from a backup. The validator
    /// proposes nothing until a quorum of others has said what they hold from it. Needed once; the log remembers. If its share is lost too, it
    /// enrols at `enrol_at` and waits for the committee's next turn; with the share that this process then gets, the flag does not count.
    #[arg(long)]
    pub(crate) lost_disk: bool,
    /// Only where so many members have started with --lost-disk, or are gone, that the chain stands: the round is the one that `quorate
    /// status` says this validator waits for. It asks all other members, and proposes above the blocks that they show of it. If one of
    /// them hides a block, this validator signs a round twice, and is convicted. Certified heights that only the lost stores had are
    /// made anew, which is a fork: read docs/recovery.md first.
    #[arg(long, value_name = "ROUND", conflicts_with = "lost_disk")]
    pub(crate) lift_bound: Option<u64>,
    /// With --lift-bound: how many members cannot answer before the chain goes on, since they have lost their shares or are gone for
    /// good. If one of them shows a block later that this validator has forgotten, it is convicted.
    #[arg(long, value_name = "COUNT", requires = "lift_bound")]
    pub(crate) members_gone: Option<u16>,
    /// While the committee does without this validator, wait for one that has it, instead of stopping.
    #[arg(long)]
    pub(crate) stand_by: bool,
    /// Another process that signed with this identity is gone for good: the round is the one that the refused start names.
    #[arg(long, value_name = "ROUND")]
    pub(crate) only_one: Option<u64>,
    /// Know no later rules than these, as an older program: to try an upgrade.
    #[arg(long, value_name = "N", hide = true, value_parser = parse::known_rules)]
    pub(crate) rules: Option<RulesNumber>,
}

#[derive(Debug, Args)]
pub(crate) struct DoctorArgs {
    /// The configuration file.
    #[arg(long, value_name = "FILE", default_value = "validator.toml")]
    pub(crate) config: PathBuf,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AccountCommand {
    /// Shows an account after verifying the proof of its state.
    Show {
        /// The account: its payee, or its id of 64 hexadecimal digits.
        #[arg(value_parser = account_id)]
        id: AccountId,
        /// The height to read at; without it, the highest certified one.
        #[arg(long, value_parser = height)]
        height: Option<Height>,
        #[command(flatten)]
        trust: TrustArgs,
    },
    /// Prints the id of an owner's account.
    Id {
        /// The owner's key of 64 hexadecimal digits, or a payee.
        #[arg(value_parser = key_or_payee)]
        owner: (IdentityKey, Option<u32>),
        /// The sub-account number, for a key: a payee has its own.
        #[arg(long, default_value = "0", value_parser = WithSource(clap::value_parser!(u32)))]
        sub: Sourced<u32>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum MarketCommand {
    /// Shows instruments, feeds, assets and the parameters in force, after verifying the proof of each.
    Show {
        /// The market's genesis file.
        #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
        genesis: PathBuf,
        /// Also instruments that have expired and are paid out.
        #[arg(long)]
        all: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    /// The operator's listener, for more detail: http://HOST:PORT, or unix:PATH.
    #[arg(long, value_name = "URL", env = "QUORATE_ADMIN", value_parser = listener)]
    pub(crate) admin: Option<String>,
    /// End with exit code 20 unless the validator takes part, is in step, and heights are certified.
    #[arg(long)]
    pub(crate) ready: bool,
}
