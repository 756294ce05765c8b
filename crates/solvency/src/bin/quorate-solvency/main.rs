//! The program `quorate-solvency`, which `quorate solvency` runs: proofs that the accounts of a shard hold what its supply says.
//!
//! It is a program of its own because the library that proves was never audited and may panic on files from outside: what happens here
//! happens to nobody else.
#![forbid(unsafe_code)]
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod account;
mod calls;
mod export;
mod faster;
mod prove;
mod shown;
mod verify;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand};
use quorate_console::bundle::KeyArgs;
use quorate_console::client::ENDPOINT;
use quorate_console::failure::Failure;
use quorate_console::losses::LossArgs;
use quorate_console::parse::account_id;
use quorate_console::{tell, tls};
use quorate_types::{AccountId, AssetId};

use export::ExportArgs;

const AFTER: &str = "\
What is proved: all accounts under a certified state root together hold exactly what the certified supply says, less collected fees. The
committee writes the supply too: compare it with the genesis, or with `quorate audit`. A proof is not zero-knowledge: accounts of a small
state can probably be computed from it.

Unaudited: the library that proves and verifies (Plonky3's binary fields, commitments and multilinear proofs, 0.8.0), and the constraints
here. Believe a proof as you believe software that nobody has reviewed.

Exit codes:
  0  done; verify: proved, and exactly the supply
  1  failed for a reason that stands in the message
  2  the command line is wrong
  3  a file (export, genesis, proof) is missing, malformed or refused
  4  a validator cannot be reached or refused the call
  5  not proved; an export that is damaged
 11  too early: a state that cannot be proved yet; validators that cannot tell yet whether its height counts
 18  proved, and not the supply: atoms were made or lost
 23  proved, but a loss of the shard has made that height void";

/// Proves that all accounts of a shard hold what its certified supply says, and checks such proofs.
#[derive(Debug, Parser)]
#[command(name = "quorate-solvency", bin_name = "quorate solvency", version, after_help = AFTER)]
struct Cli {
    /// Print facts as JSON.
    #[arg(long, global = true)]
    json: bool,
    /// Certificates that `https://` listeners must prove themselves with, in PEM; without it, the system's authorities.
    #[arg(long, global = true, value_name = "FILE", env = "QUORATE_CA")]
    ca: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Proves a state that `quorate db export --state` wrote. Takes 2.5 GB of memory for 10,000 accounts and more, whose proofs come in
    /// parts.
    Prove(ProveArgs),
    /// Writes the `.proof` file of one account in the same state, with which its owner sees that it is counted: `verify --account`.
    Account(AccountArgs),
    /// Checks a file of `prove`; needs no account, and no network without --losses and --anchor.
    Verify(Box<VerifyArgs>),
}

#[derive(Debug, Args)]
struct VerifyArgs {
    /// The file.
    file: PathBuf,
    /// A `.proof` file of an account, which must be of the same state: what it holds is counted then.
    #[arg(long, value_name = "FILE")]
    account: Option<PathBuf>,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    losses: LossArgs,
    /// The public listener of a validator of the file's shard, for --losses and --anchor.
    #[arg(long, value_name = "URL", env = "QUORATE_ENDPOINT", hide_env_values = true, default_value = ENDPOINT)]
    endpoint: String,
}

#[derive(Debug, Args)]
struct ProveArgs {
    #[command(flatten)]
    export: ExportArgs,
    /// The asset's number; without it, the one that fees are paid in.
    #[arg(long, value_name = "N", value_parser = |text: &str| text.parse().map(AssetId))]
    asset: Option<AssetId>,
}

#[derive(Debug, Args)]
struct AccountArgs {
    #[command(flatten)]
    export: ExportArgs,
    /// The account: its payee, or its id of 64 hexadecimal digits.
    #[arg(value_parser = account_id)]
    id: AccountId,
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    if let Some(file) = cli.ca {
        tls::believe(file);
    }
    let done = match cli.command {
        Command::Prove(args) => prove::run(&args, cli.json),
        Command::Account(args) => account::run(&args, cli.json),
        Command::Verify(args) => verify::run(&args, cli.json),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => ended(&failure),
    }
}

fn ended(failure: &Failure) -> ExitCode {
    tell!("error: {failure}");
    failure.exit_code()
}
