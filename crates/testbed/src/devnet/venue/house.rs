//! The venue as a child process.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind};
use quorate_crypto::IdentitySecret;
use quorate_files::config::Listen;
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};
use quorate_files::{Audience, Existing, write_file};
use quorate_node::random;
use tokio::process::Child;
use tokio::time::sleep;

use crate::layout::Network;
use crate::ports::free_ports;
use crate::program;

/// How long the venue is gone after it was killed.
const GONE: Duration = Duration::from_millis(500);
/// How often to look whether it runs.
const POLL: Duration = Duration::from_secs(1);
/// The guest's key store.
const GUEST: &str = "maker.json";

/// The venue's process and files.
pub(super) struct House {
    pub(super) url: String,
    /// The key store of the guest.
    pub(super) guest: PathBuf,
    config: PathBuf,
    log: PathBuf,
    process: Child,
}

impl House {
    /// Writes what a venue needs, and a key store for whoever wants to try a program of its own; and starts the venue, at
    /// no listener that is `taken`.
    pub(super) fn open(
        network: &Network,
        owner: &IdentitySecret,
        guest: &IdentitySecret,
        taken: &[Listen],
    ) -> anyhow::Result<Self> {
        let directory = network.directory.join("venue");
        std::fs::create_dir(&directory)
            .with_context(|| format!("cannot make {}", directory.display()))?;
        let passphrase = Passphrase::from_file(&network.directory.join("passphrase"))?;
        let mut rng = random::generator();
        for (secret, name) in [(owner, "venue.json"), (guest, GUEST)] {
            Keystore::seal_identity(secret, &passphrase, ScryptCost::DEVNET, &mut rng)
                .write_new(&directory.join(name))?;
        }
        let listen = free_ports(1, taken)?[0].public;
        let endpoints = network.endpoints(1);
        let config = directory.join("venue.toml");
        let text = format!(
            "listen = \"{listen}\"\ngenesis = \"../genesis.json\"\nendpoints = {endpoints:?}\npassphrase_file = \"../passphrase\"\n"
        );
        write_file(
            &config,
            text.as_bytes(),
            Audience::Everybody,
            Existing::Keep,
        )?;
        let log = directory.join("log.txt");
        let process = spawn(&config, &log)?;
        Ok(Self {
            url: format!("ws://{listen}"),
            guest: directory.join(GUEST),
            config,
            log,
            process,
        })
    }

    /// Kills it with SIGKILL, and starts it again.
    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        self.process.kill().await.context("cannot kill the venue")?;
        sleep(GONE).await;
        self.process = spawn(&self.config, &self.log)?;
        Ok(())
    }

    pub(super) fn require_running(&mut self) -> Result<(), Failure> {
        let status = self.process.try_wait().context("cannot watch the venue")?;
        let Some(status) = status else {
            return Ok(());
        };
        let log = program::last_lines(&self.log);
        let error = anyhow!("the venue ended by itself with {status}; its last words:\n{log}");
        Err(Failure::new(Kind::ValidatorEnded, error))
    }

    /// Fails when it has ended.
    pub(super) async fn watch(&mut self) -> Result<!, Failure> {
        loop {
            self.require_running()?;
            sleep(POLL).await;
        }
    }

    pub(super) async fn stop(mut self) {
        // It stops when its standard input closes.
        drop(self.process.stdin.take());
        let _ = tokio::time::timeout(Duration::from_secs(15), self.process.wait()).await;
    }
}

fn spawn(config: &Path, log: &Path) -> anyhow::Result<Child> {
    let arguments = ["venue".as_ref(), "--config".as_ref(), config.as_os_str()];
    program::spawn(&arguments, log).context("cannot start the venue")
}
