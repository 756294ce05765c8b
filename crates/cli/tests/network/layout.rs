//! The files of networks. Tests that need no keys of their own share those of one ceremony for each committee.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use quorate_files::config::{Config, PacingConfig};
use quorate_files::genesis_file;
use quorate_node::net::free_address;
use quorate_node::time::unix_millis;

/// Between two blocks of a validator that is paid. At the usual pace four of them take all processors for as long as a test lasts.
const BUSY_MS: u64 = 40;
/// Has a devnet that trades by the clock make fewer blocks meanwhile.
pub(crate) const UNHURRIED: [&str; 2] = ["--busy-interval-ms", "80"];
const CONFIG: &str = "validator.toml";
const LOCAL: &str = "127.0.0.1:";

/// A file or a folder of a network.
struct Entry {
    name: PathBuf,
    rights: Permissions,
    /// None for a folder, which comes before what it holds.
    bytes: Option<Vec<u8>>,
}

/// In memory, since nobody would remove the directory of a static.
static CHAIN: LazyLock<Vec<Entry>> = LazyLock::new(|| remember(&[]));
static TWO_SHARDS: LazyLock<Vec<Entry>> = LazyLock::new(|| remember(&["--shards", "2"]));

fn remember(more: &[&str]) -> Vec<Entry> {
    let directory = tempfile::tempdir().unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_quorate"));
    with_own_keys(program.env_clear(), directory.path(), more);
    entries(directory.path(), Path::new(""))
}

fn entries(root: &Path, folder: &Path) -> Vec<Entry> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(root.join(folder)).unwrap() {
        let entry = entry.unwrap();
        let (name, facts) = (folder.join(entry.file_name()), entry.metadata().unwrap());
        found.push(Entry {
            name: name.clone(),
            rights: facts.permissions(),
            bytes: facts
                .is_file()
                .then(|| std::fs::read(entry.path()).unwrap()),
        });
        if facts.is_dir() {
            found.extend(entries(root, &name));
        }
    }
    found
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
    for entry in entries(folder, Path::new("")) {
        if entry.name.ends_with(CONFIG) {
            let path = folder.join(entry.name);
            // As it stands: its paths stay relative.
            let text = String::from_utf8(entry.bytes.unwrap()).unwrap();
            let mut config: Config = toml::from_str(&text).unwrap();
            change(&mut config.pacing);
            std::fs::write(path, config.to_short_toml()).unwrap();
        }
    }
}

/// Lays out a chain that begins now.
pub(crate) fn with_shared_keys(root: &Path) {
    copy(&CHAIN, root);
    let path = root.join("genesis.json");
    let mut genesis = genesis_file::read(&path).unwrap();
    genesis.rounds.as_mut().unwrap().genesis_time = unix_millis() / 1_000;
    std::fs::write(path, genesis_file::to_text(&genesis)).unwrap();
}

/// Lays out two shards, and a beacon whose rounds of randomness may be overdue.
pub(crate) fn shards_with_shared_keys(root: &Path) {
    copy(&TWO_SHARDS, root);
}

/// No other copy ever has one of its ports.
fn copy(entries: &[Entry], root: &Path) {
    let mut ports = BTreeMap::new();
    for entry in entries {
        let path = root.join(&entry.name);
        match &entry.bytes {
            Some(bytes) if path.ends_with(CONFIG) => {
                std::fs::write(&path, moved(str::from_utf8(bytes).unwrap(), &mut ports)).unwrap();
            }
            Some(bytes) => std::fs::write(&path, bytes).unwrap(),
            None => std::fs::create_dir(&path).unwrap(),
        }
        std::fs::set_permissions(path, entry.rights.clone()).unwrap();
    }
}

/// A configuration with other ports: those that `ports` has for the old ones, or free ones.
fn moved<'a>(config: &'a str, ports: &mut BTreeMap<&'a str, u16>) -> String {
    let mut parts = config.split(LOCAL);
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        let (old, rest) = part.split_once('"').unwrap();
        let new = ports
            .entry(old)
            .or_insert_with(|| free_address().unwrap().port());
        text += &format!("{LOCAL}{new}\"{rest}");
    }
    text
}
