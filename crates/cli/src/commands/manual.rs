//! `quorate completion` and `quorate man`: the command line as shells and `man` read it.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use clap::CommandFactory;
use clap_complete::Shell;
use quorate_console::failure::{Failure, Kind, OrFail};

use crate::args::Cli;

pub(crate) fn completion(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "quorate", &mut script);
    let written = std::io::stdout().lock().write_all(&script);
    written
        .context("cannot write to standard output")
        .or_fail(Kind::Other)
}

pub(crate) fn pages(dir: &Path) -> Result<(), Failure> {
    clap_mangen::generate_to(Cli::command(), dir)
        .with_context(|| format!("cannot write manual pages to {}", dir.display()))
        .or_fail(Kind::File)
}
