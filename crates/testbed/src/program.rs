//! This program, or another one like it, started with other arguments.

use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::Context;
use tokio::process::{Child, Command};

/// What printed commands call this program.
const NAME: &str = "quorate";
/// How much of the log of a dead process is shown.
const LOG_LINES: usize = 5;

/// Where this program is.
pub(crate) fn this() -> anyhow::Result<PathBuf> {
    std::env::current_exe().context("cannot find this program")
}

/// Its folder, if a shell needs that in its `PATH` to take `quorate` for this program, as after `cargo run`.
pub(crate) fn missing_in_path() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    missing_in(&path, &this().ok()?.canonicalize().ok()?)
}

fn missing_in(path: &OsStr, program: &Path) -> Option<PathBuf> {
    let found = std::env::split_paths(path)
        .filter_map(|folder| folder.join(NAME).canonicalize().ok())
        .find(|found| found.is_file());
    let helps = program.ends_with(NAME) && found.as_deref() != Some(program);
    program.parent().filter(|_| helps).map(Path::to_owned)
}

/// Starts this program in a process that ends with this one, however it ends. What it says is appended to `log`.
pub(crate) fn spawn(arguments: &[&OsStr], log: &Path) -> anyhow::Result<Child> {
    spawn_other(&this()?, arguments, log)
}

/// The same of any program that knows `--exit-with-parent`.
pub(crate) fn spawn_other(
    program: &Path,
    arguments: &[&OsStr],
    log: &Path,
) -> anyhow::Result<Child> {
    let stderr = File::options()
        .create(true)
        .append(true)
        .open(log)
        .with_context(|| format!("cannot write {}", log.display()))?;
    let child = Command::new(program)
        .args(arguments)
        .arg("--exit-with-parent")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(stderr)
        // An interrupt from the terminal is for this process alone, which then stops the others.
        .process_group(0)
        .kill_on_drop(true)
        .spawn()?;
    Ok(child)
}

/// The end of a process's log.
pub(crate) fn last_lines(log: &Path) -> String {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_folder_is_missing_unless_a_shell_finds_this_program_first() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        let [built, older, linked] = ["built", "older", "linked"].map(|name| root.join(name));
        for folder in [&built, &older, &linked] {
            std::fs::create_dir(folder).unwrap();
        }
        let program = built.join(NAME);
        File::create(&program).unwrap();
        File::create(older.join(NAME)).unwrap();
        std::os::unix::fs::symlink(&program, linked.join(NAME)).unwrap();

        let missing = |path: [&Path; 2]| missing_in(&std::env::join_paths(path).unwrap(), &program);
        assert_eq!(missing([&root, &built]), None);
        assert_eq!(missing([&linked, &older]), None);
        assert_eq!(missing([&older, &built]).as_ref(), Some(&built));
        assert_eq!(missing_in(root.as_ref(), &program).as_ref(), Some(&built));
        assert_eq!(missing_in(root.as_ref(), &older.join("renamed")), None);
    }
}
