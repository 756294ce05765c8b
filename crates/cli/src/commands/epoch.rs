//! `quorate epoch`: who sits, and how a chain is handed over to the next committee.

mod next;
mod prepared;
mod seat;
mod status;
mod turn;
mod word;

use quorate_console::failure::Failure;

use crate::args::EpochCommand;

pub(crate) async fn run(command: EpochCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        EpochCommand::Status { trust } => status::status(&trust, endpoint, json).await,
        EpochCommand::Next(args) => next::next(&args, endpoint, json).await,
        EpochCommand::Seat(args) => seat::seat(&args, json),
        EpochCommand::Turn(args) => turn::turn(&args, endpoint, json).await,
    }
}
