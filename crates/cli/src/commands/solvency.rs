//! `quorate solvency`: a program of its own.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind};

const PROGRAM: &str = "quorate-solvency";
const MISSING: &str = "Packages and images of Quorate have it. From the sources, in a clone:
  cargo install --locked --path crates/solvency";

/// Becomes the program that lies beside this one, or is in `PATH`. Comes back only if there is none.
pub(crate) fn run(args: &[OsString], endpoint: &str, ca: Option<&Path>, json: bool) -> Failure {
    let beside = std::env::current_exe().ok();
    let beside = beside.map(|program| program.with_file_name(PROGRAM));
    let beside = beside.filter(|program| program.exists());
    let mut command = Command::new(beside.unwrap_or_else(|| PROGRAM.into()));
    // As a variable, which gives way to a flag among the arguments.
    command.env("QUORATE_ENDPOINT", endpoint);
    if json {
        command.arg("--json");
    }
    if let Some(file) = ca {
        command.arg("--ca").arg(file);
    }
    let error = command.args(args).exec();
    if error.kind() == ErrorKind::NotFound {
        let missing = anyhow!("{PROGRAM} is neither beside this program nor in PATH");
        return Failure::new(Kind::File, missing).advise(MISSING.into());
    }
    Failure::new(Kind::File, error).context(format!("cannot start {PROGRAM}"))
}
