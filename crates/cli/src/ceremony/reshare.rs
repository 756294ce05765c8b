//! `quorate ceremony reshare`: the hand-over by files. Each step checks everything it is given, writes whole files or
//! none, and can be run again.

mod abandon;
mod deal;
mod finish;
mod list;
mod order;
mod ready;
mod replay;

use anyhow::ensure;
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_dkg::{Definition, Purpose};
use quorate_files::ceremony_file;

use super::{define, erase};
use crate::args::{NewArgs, ReshareCommand};

pub(super) use ready::keep_word;

pub(crate) fn run(command: ReshareCommand, json: bool) -> Result<(), Failure> {
    match command {
        ReshareCommand::New { new, previous } => {
            let before = transcript::read_verified(&previous)?;
            require_fresh(&new, &before.transcript.definition).or_fail(Kind::File)?;
            let previous = before.verified.as_previous();
            define::run(&new, Purpose::Reshare { previous }, json)
        }
        ReshareCommand::Deal(args) => deal::run(&args, json),
        ReshareCommand::Order(args) => order::run(&args, json),
        ReshareCommand::Ready(args) => ready::run(&args, json),
        ReshareCommand::Finish(args) => finish::run(&args, json),
        ReshareCommand::Erase(args) => erase::old_share(&args, json),
        ReshareCommand::Abandon(args) => abandon::run(&args, json),
    }
}

/// An encryption key serves one ceremony: those of the last one are erased, or should be.
fn require_fresh(new: &NewArgs, before: &Definition) -> anyhow::Result<()> {
    for path in &new.members {
        let key = ceremony_file::read_enrolment(path)?.encryption_key;
        ensure!(
            before.members.iter().all(|old| old.encryption_key != key),
            "{} has the encryption key of the ceremony before: enrol again, with a fresh one",
            path.display()
        );
    }
    Ok(())
}
