//! `quorate config`: writes the configuration of a member or of a newcomer, and shows what a validator goes by.

mod draft;
mod join;
pub(crate) mod new;
mod show;
pub(crate) mod slips;

use quorate_console::failure::Failure;
use quorate_console::output;

use crate::args::ConfigCommand;
use join::Joining;
use new::Written;
use show::ShownConfig;

pub(crate) fn run(command: ConfigCommand, json: bool) -> Result<(), Failure> {
    match command {
        ConfigCommand::New(args) => output::print(json, &new::write(&args)?, Written::text)?,
        ConfigCommand::Join(args) => output::print(json, &join::write(&args)?, Joining::text)?,
        ConfigCommand::Show { config } => {
            output::print(json, &ShownConfig::read(&config)?, ShownConfig::text)?;
        }
    }
    Ok(())
}
