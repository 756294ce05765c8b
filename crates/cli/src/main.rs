//! The command `quorate`: runs, checks and measures validators.
//!
//! Everything a validator says is verified by `quorate-light` before it is shown as true. Shares of keys come from
//! ceremonies alone, those of `devnet` and `bench` too: no process knows a whole key.
#![forbid(unsafe_code)]
// They panic where they cannot write: `tell!` and `output` do not.
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod args;
mod atomic;
mod ceremony;
mod commands;
mod ethereum;
mod identity;
mod identity_lock;
mod log;
mod margin;
mod relay;
mod shown;
mod supervisor;
mod top;
mod venue;

use std::process::ExitCode;

use quorate_console::failure::Failure;
use quorate_console::output;
use quorate_console::tell;
use quorate_console::tls;
use quorate_testbed::{bench, devnet, settle, sim};

use args::{Cli, Command, MarketCommand, ShardCommand};

fn main() -> ExitCode {
    let cli = Cli::read();
    let json = cli.json;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .expect("the operating system gives threads and an event queue");
    let done = runtime.block_on(dispatch(cli));
    // Not dropped, which would wait for whatever still blocks a thread.
    runtime.shutdown_background();
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            tell!("error: {failure}");
            if let Some(facts) = failure.json().filter(|_| json) {
                // The exit code and the line above say what matters more.
                let _ = output::print(true, &facts, |_| String::new());
            }
            failure.exit_code()
        }
    }
}

async fn dispatch(cli: Cli) -> Result<(), Failure> {
    let (endpoint, json) = (cli.endpoint, cli.json);
    if let Some(file) = cli.ca.clone() {
        tls::believe(file);
    }
    match cli.command {
        Command::Devnet(args) => devnet::run(args, json).await,
        Command::Run(args) => commands::run::run(args).await,
        Command::Doctor(args) => commands::doctor::run(args, json).await,
        Command::Keys(command) => commands::keys::run(command, json),
        Command::Ceremony(command) => ceremony::run(command, json).await,
        Command::Config(command) => commands::config::run(command, json),
        Command::Genesis(command) => commands::genesis::run(command, json),
        Command::Tx(command) => commands::tx::run(command, &endpoint, json).await,
        Command::Atomic(command) => atomic::run(command, &endpoint, json).await,
        Command::Account(command) => commands::account::run(command, &endpoint, json).await,
        Command::Certificate(command) => commands::certificate::run(command, &endpoint, json).await,
        Command::Epoch(command) => commands::epoch::run(command, &endpoint, json).await,
        Command::Proof(command) => commands::proof::run(command, &endpoint, json).await,
        Command::Randomness(command) => commands::randomness::run(command, &endpoint, json).await,
        Command::Explore(args) => commands::explore::run(args, &endpoint, json).await,
        Command::Db(command) => commands::db::run(command, json),
        Command::Relay(args) => relay::run(args).await,
        Command::Ethereum(command) => ethereum::run(command, &endpoint, json).await,
        Command::Shard(ShardCommand::Status(args)) => commands::shard::run(args, json).await,
        Command::Validator(command) => commands::validator::run(command, &endpoint, json).await,
        Command::Audit(args) => commands::audit::run(args, json).await,
        Command::Solvency { args } => Err(commands::solvency::run(
            &args,
            &endpoint,
            cli.ca.as_deref(),
            json,
        )),
        Command::Committee(command) => commands::committee::run(command, json),
        Command::Market(MarketCommand::Show { genesis, all }) => {
            commands::market::show(&genesis, all, &endpoint, json).await
        }
        Command::Margin(command) => margin::run(command, &endpoint, json).await,
        Command::Settle(command) => settle::run(command, json),
        Command::Venue(args) => venue::run(args, &endpoint, json).await,
        Command::Status(args) => commands::status::run(args, &endpoint, json).await,
        Command::Top(args) => top::run(args, json).await,
        Command::Bench(args) => bench::run(args, json).await,
        Command::Sim(args) => sim::run(args, json),
        Command::Completion { shell } => commands::manual::completion(shell),
        Command::Man { dir } => commands::manual::pages(&dir),
    }
}
