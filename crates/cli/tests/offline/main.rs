//! Commands that need no validator: what they print, what they refuse, and their exit codes.
#![forbid(unsafe_code)]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod atomic;
mod certificate;
mod config;
mod files;
mod genesis;
mod import;
#[path = "../ceremony/kept.rs"]
mod kept;
mod laid_out;
mod manual;
mod margin;
mod mistaken;
mod passphrase;
mod proof;
mod settle;
mod solvency;
mod top;
mod unreadable;
mod unwritable;

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use tempfile::TempDir;

/// A directory with a passphrase, and the program run in it.
struct Desk(TempDir);

/// What a run left behind.
struct Ran {
    code: Option<i32>,
    out: String,
    err: String,
}

impl Desk {
    fn new() -> Self {
        let desk = Self(tempfile::tempdir().unwrap());
        desk.write("passphrase", "correct horse\n", 0o600);
        desk
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: &str, mode: u32) -> PathBuf {
        let path = self.path(name);
        std::fs::write(&path, content).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        path
    }

    fn run(&self, arguments: &[&str]) -> Ran {
        self.run_in(&[], arguments)
    }

    /// Runs the program with these variables and no others.
    fn run_in(&self, variables: &[(&str, &str)], arguments: &[&str]) -> Ran {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.args(arguments).env_clear();
        self.finish(command.envs(variables.iter().copied()))
    }

    fn finish(&self, command: &mut Command) -> Ran {
        let output = command
            .current_dir(&self.0)
            .timeout(std::time::Duration::from_secs(60))
            .output()
            .unwrap();
        Ran {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// Makes an identity and gives its public key.
    fn identity(&self, folder: &str) -> String {
        std::fs::create_dir(self.path(folder)).unwrap();
        let ran = self.run(&[
            "keys",
            "new",
            "--json",
            "--out",
            folder,
            "--passphrase-file",
            "passphrase",
            "--scrypt-log2=10",
        ]);
        ran.json()["public_key"].as_str().unwrap().to_owned()
    }
}

impl Ran {
    #[track_caller]
    fn json(&self) -> serde_json::Value {
        assert_eq!(self.code, Some(0), "{}", self.err);
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error} in {}", self.out))
    }

    /// Requires a failure with this exit code whose message has all `parts`.
    #[track_caller]
    fn fails(&self, code: i32, parts: &[&str]) {
        assert_eq!(self.code, Some(code), "{}{}", self.out, self.err);
        for part in parts {
            assert!(
                self.err.contains(part),
                "`{part}` is missing in: {}",
                self.err
            );
        }
        assert!(!self.err.contains("panicked"), "{}", self.err);
    }
}

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../docs/examples")
        .join(name)
}
