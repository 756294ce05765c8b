//! The files of networks. Tests that need no keys of their own share those of one ceremony for each committee.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use quorate_console::genesis::bound;
use quorate_files::config::{Config, PacingConfig};
use quorate_files::genesis_file;
use quorate_node::net::free_address;
use quorate_node::time::unix_millis;
use quorate_types::BeaconRules;

use crate::kept::Kept;

/// Between two blocks of a validator that is paid. At the usual pace four of them take all processors for as long as a test lasts.
const BUSY_MS: u64 = 40;
/// Has a devnet that trades by the clock make fewer blocks meanwhile.
pub(crate) const UNHURRIED: [&str; 2] = ["--busy-interval-ms", "80"];
const CONFIG: &str = "validator.toml";
const LOCAL: &str = "127.0.0.1:";

/// In memory, since nobody would remove the directory of a static.
static CHAIN: LazyLock<Kept> = LazyLock::new(|| remember(&[]));
static FOREIGN: LazyLock<Kept> = LazyLock::new(|| remember(&[]));
static TWO_SHARDS: LazyLock<Kept> = LazyLock::new(|| remember(&["--shards", "2"]));

fn remember(more: &[&str]) -> Kept {
    let directory = tempfile::tempdir().unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_quorate"));
    with_own_keys(program.env_clear(), directory.path(), more);
    Kept::read(directory.path())
}

/// Has a program hold a ceremony and lay a network out.
pub(crate) fn with_own_keys(program: &mut Command, root: &Path, more: &[&str]) {
    let arguments = ["devnet", "--init-only", "--accounts", "4", "--data-dir"];
    let output = program.args(arguments).arg(root).args(more).output();
    let output = output.unwrap();
    let story = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{story}");
    pace(root, |pacing| pacing.busy_interval_ms = BUSY_MS);
}

/// Changes how eagerly all validators below a folder make blocks, from their next start on.
pub(crate) fn pace(folder: &Path, change: impl Fn(&mut PacingConfig)) {
    for path in configs(folder) {
        // As it stands: its paths stay relative.
        let text = std::fs::read_to_string(&path).unwrap();
        let mut config: Config = toml::from_str(&text).unwrap();
        change(&mut config.pacing);
        std::fs::write(path, config.to_short_toml()).unwrap();
    }
}

/// The configurations of all validators below a folder.
fn configs(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(configs(&path));
        } else if path.ends_with(CONFIG) {
            found.push(path);
        }
    }
    found
}

/// Lays out a chain that begins now.
pub(crate) fn with_shared_keys(root: &Path) {
    copy(&CHAIN, root);
    let path = root.join("genesis.json");
    let mut genesis = genesis_file::read(&path).unwrap();
    genesis.rounds.as_mut().unwrap().genesis_time = unix_millis() / 1_000;
    std::fs::write(path, genesis_file::to_text(&genesis)).unwrap();
}

/// Lays out a chain whose committee is another one.
pub(crate) fn with_foreign_keys(root: &Path) {
    copy(&FOREIGN, root);
}

/// Lays out two shards, and a beacon whose rounds of randomness may be overdue.
pub(crate) fn shards_with_shared_keys(root: &Path) {
    copy(&TWO_SHARDS, root);
}

/// Lays out two shards, and a beacon that begins now, under rules that may differ from a devnet's.
pub(crate) fn network_with_shared_keys(root: &Path, change: impl FnOnce(&mut BeaconRules)) {
    copy(&TWO_SHARDS, root);
    let paths = ["shard-1", "shard-2", "beacon"].map(|it| root.join(it).join("genesis.json"));
    let [one, two, mut beacon] = paths.each_ref().map(|path| {
        let mut alone = genesis_file::read(path).unwrap();
        alone.network = None;
        alone
    });
    beacon.rounds.as_mut().unwrap().genesis_time = unix_millis() / 1_000;
    change(&mut beacon.beacon.as_mut().unwrap().rules);
    for (path, genesis) in paths
        .iter()
        .zip(bound(vec![one, two], Some(beacon)).unwrap())
    {
        std::fs::write(path, genesis_file::to_text(&genesis)).unwrap();
    }
}

/// No other copy ever has one of its ports.
fn copy(files: &Kept, root: &Path) {
    files.write(root);
    let mut ports = BTreeMap::new();
    for path in configs(root) {
        let config = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, moved(&config, &mut ports)).unwrap();
    }
}

/// A configuration with other ports: those that `ports` has for the old ones, or free ones.
fn moved(config: &str, ports: &mut BTreeMap<String, u16>) -> String {
    let mut parts = config.split(LOCAL);
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        let (old, rest) = part.split_once('"').unwrap();
        let new = ports
            .entry(old.to_owned())
            .or_insert_with(|| free_address().unwrap().port());
        text += &format!("{LOCAL}{new}\"{rest}");
    }
    text
}
