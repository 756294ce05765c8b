//! Two shards of four validators each, which carry between them, and relays for those that do not.

use std::path::{Path, PathBuf};
use std::process::{Child, Output, Stdio};

use quorate_crypto::IdentitySecret;
use quorate_files::config::Config;
use quorate_files::genesis_file;
use quorate_files::keystore::{Keystore, Passphrase};
use quorate_light::Payee;
use quorate_types::{AccountId, Genesis};
use serde_json::Value;

use crate::committee::{Committee, finished, quorate};
use crate::layout;

/// First balance of an account.
pub(crate) const FUNDS: u64 = 1_000_000_000_000;
pub(crate) const ALL: [usize; 4] = [0, 1, 2, 3];

pub(crate) struct Shard {
    pub(crate) committee: Committee,
    pub(crate) genesis: Genesis,
    owner: IdentitySecret,
}

impl Shard {
    pub(crate) fn start(root: &Path, number: u32) -> Self {
        let mut committee = Committee::at(root.join(format!("shard-{number}")));
        ALL.iter().for_each(|index| committee.run(*index));
        let passphrase = Passphrase::from_file(&committee.path("passphrase")).unwrap();
        let keystore = committee.path("accounts/0.json");
        let owner = Keystore::read(&keystore).unwrap();
        let owner = owner.open_identity(&passphrase, &keystore);
        Self {
            genesis: genesis_file::read(&committee.path("genesis.json")).unwrap(),
            owner: owner.unwrap_or_else(|error| panic!("{error}")),
            committee,
        }
    }

    pub(crate) fn account(&self) -> AccountId {
        AccountId::derive(&self.owner.public(), 0)
    }

    pub(crate) fn genesis_file(&self) -> String {
        self.committee.path("genesis.json").display().to_string()
    }

    /// What validator 1 proves of the account.
    pub(crate) fn shown(&self) -> Value {
        let (url, id) = (self.committee.public(1), self.account().to_string());
        let genesis = self.genesis_file();
        let show = ["--json", "--endpoint", &url, "account", "show", &id];
        let output = finished(&[&show[..], &["--genesis", &genesis]].concat());
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// Requires that a validator's answer does not pass under the genesis file of another shard, and that both are named.
    pub(crate) fn require_told_apart(&self, index: usize, (genesis, other): (&str, u32)) {
        let (url, id) = (self.committee.public(index), self.account().to_string());
        let output = finished(&[
            "--endpoint",
            &url,
            "account",
            "show",
            &id,
            "--genesis",
            genesis,
        ]);
        let story = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(5), "{story}");
        let own = self.genesis.shard;
        let remedy = format!("the genesis file of shard {own}, or an endpoint of shard {other}");
        assert!(story.contains(&remedy), "{story}");
    }

    /// What the shard proves of the atomic transaction in a file, if it answers.
    pub(crate) fn status(&self, file: &str) -> Option<String> {
        let (url, genesis) = (self.committee.public(2), self.genesis_file());
        let show = ["--json", "--endpoint", &url, "atomic", "show", file];
        let output = finished(&[&show[..], &["--genesis", &genesis]].concat());
        let shown: Value = serde_json::from_slice(&output.stdout).ok()?;
        Some(shown["standing"]["status"].as_str()?.to_owned())
    }

    /// `quorate atomic`, by the account's owner.
    pub(crate) fn try_atomic(&self, before: &[&str], after: &[&str]) -> Output {
        let [key, passphrase] = ["accounts/0.json", "passphrase"]
            .map(|name| self.committee.path(name).display().to_string());
        let (url, genesis) = (self.committee.public(0), self.genesis_file());
        let begin = ["--json", "--endpoint", &url, "atomic"];
        let end = ["--passphrase-file", &passphrase, "--genesis", &genesis];
        finished(&[&begin[..], before, &[&key], &end, after].concat())
    }

    /// The same, which must succeed.
    pub(crate) fn atomic(&self, before: &[&str], after: &[&str]) -> Value {
        let output = self.try_atomic(before, after);
        let story = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{story}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// The owner's signature for an atomic transaction.
    pub(crate) fn sign(&self, file: &str) -> String {
        let signed = self.atomic(&["sign", file, "--key"], &[]);
        signed["signature"].as_str().unwrap().to_owned()
    }
}

pub(crate) struct Relay(Child);

impl Relay {
    pub(crate) fn start(shards: [&Shard; 2], log: PathBuf) -> Self {
        let genesis = shards[0].genesis_file();
        let mut command = quorate(&["relay", "--exit-with-parent", "--genesis", &genesis]);
        for shard in shards {
            for index in ALL {
                let url = shard.committee.public(index);
                let listener = format!("{}={url}", shard.genesis.shard);
                command.arg("--shard").arg(listener);
            }
        }
        let log = std::fs::File::create(log).unwrap();
        let child = command.stdin(Stdio::piped()).stderr(log).spawn();
        Self(child.unwrap())
    }
}

impl Drop for Relay {
    /// SIGKILL, as every relay must bear.
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The docs' example of a swap, between the owners of two shards. Gives the file that says so.
pub(crate) fn write_swap(one: &Shard, two: &Shard) -> String {
    let mut text = include_str!("../../../../docs/examples/swap.toml").to_owned();
    for (name, shard) in [("ADA", one), ("BEN", two)] {
        let (owner, sub) = (shard.owner.public(), 0);
        text = text.replace(&format!("{name}-PAYEE"), &Payee { owner, sub }.to_string());
    }
    let file = one.committee.path("swap.toml");
    std::fs::write(&file, text).unwrap();
    file.display().to_string()
}

/// 30 atoms from shard 1's account to shard 2's, and 5 back: one owner signs, the other one hands it in.
/// Shard 2 decides, and its owner may cancel. Gives the file that says so.
pub(crate) fn swap(one: &Shard, two: &Shard) -> String {
    let file = write_swap(one, two);
    let paid = one.atomic(
        &["submit", &file, "--from-key"],
        &["--signature", &two.sign(&file)],
    );
    assert_eq!(paid["status"], "certified", "{paid}");
    file
}

/// Lays both shards out and starts them.
pub(crate) async fn start(root: &Path) -> [Shard; 2] {
    layout::shards_with_shared_keys(root);
    run(root).await
}

/// The same, and no validator knows where the others are: nobody carries but relays.
pub(crate) async fn start_apart(root: &Path) -> [Shard; 2] {
    lay_out_apart(root);
    run(root).await
}

/// Lays those out, and starts nothing.
pub(crate) fn lay_out_apart(root: &Path) {
    layout::shards_with_shared_keys(root);
    for number in [1, 2] {
        for index in ALL {
            let path = root.join(format!("shard-{number}/validator-{index}/validator.toml"));
            let mut config = Config::read(&path).unwrap();
            config.shards.clear();
            std::fs::write(path, config.to_toml()).unwrap();
        }
    }
}

/// Starts both shards that are laid out.
pub(crate) async fn run(root: &Path) -> [Shard; 2] {
    let shards = [1, 2].map(|number| Shard::start(root, number));
    for shard in &shards {
        shard.committee.reach(&ALL, 1).await;
    }
    shards
}
