//! `quorate ethereum`: between a market and its vault on Ethereum.

mod http;
mod nodes;
mod relay;
mod search;
mod settings;
mod status;
mod withdraw;

use quorate_console::failure::Failure;

use crate::args::EthereumCommand;

pub(crate) async fn run(
    command: EthereumCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        EthereumCommand::Settings(args) => settings::run(args, json).await,
        EthereumCommand::Status(args) => status::run(&args, endpoint, json).await,
        EthereumCommand::Relay(args) => relay::run(args, endpoint).await,
        EthereumCommand::Withdraw(args) => Box::pin(withdraw::run(&args, endpoint, json)).await,
    }
}
