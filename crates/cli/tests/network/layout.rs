//! The files of a network of four validators. Tests that need no keys of their own share those of one ceremony.

use std::fs::Permissions;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use quorate_files::config::{Config, Listen};
use quorate_files::genesis_file;
use quorate_node::net::free_address;
use quorate_node::time::unix_millis;

/// A file or a folder of a network.
struct Entry {
    name: PathBuf,
    rights: Permissions,
    /// None for a folder, which comes before what it holds.
    bytes: Option<Vec<u8>>,
}

/// In memory, since nobody would remove the directory of a static.
static SHARED: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let directory = tempfile::tempdir().unwrap();
    let mut program = Command::new(env!("CARGO_BIN_EXE_quorate"));
    with_own_keys(program.env_clear(), directory.path(), &[]);
    entries(directory.path(), Path::new(""))
});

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
}

/// Lays out a network that begins now. No other one with its keys ever has one of its ports.
pub(crate) fn with_shared_keys(root: &Path) {
    for entry in &*SHARED {
        let path = root.join(&entry.name);
        match &entry.bytes {
            Some(bytes) => std::fs::write(&path, bytes).unwrap(),
            None => std::fs::create_dir(&path).unwrap(),
        }
        std::fs::set_permissions(path, entry.rights.clone()).unwrap();
    }

    let path = root.join("genesis.json");
    let mut genesis = genesis_file::read(&path).unwrap();
    genesis.rounds.as_mut().unwrap().genesis_time = unix_millis() / 1_000;
    std::fs::write(path, genesis_file::to_text(&genesis)).unwrap();

    let files = [0, 1, 2, 3].map(|index| root.join(format!("validator-{index}/validator.toml")));
    let listeners = files.iter().map(|file| Config::read(file).unwrap().listen);
    let moved: Vec<_> = listeners
        .flat_map(
            |Listen {
                 public,
                 admin,
                 peer,
                 metrics,
                 http,
             }| { [public, admin.tcp().unwrap(), peer, metrics, http.unwrap()] },
        )
        .map(|old| (old.to_string(), free_address().unwrap().to_string()))
        .collect();
    for file in files {
        // All at once: a new address may be another listener's old one.
        let text = std::fs::read_to_string(&file).unwrap();
        let parts = text.split('"').map(|part| {
            let found = moved.iter().find(|(old, _)| old == part);
            found.map_or(part, |(_, new)| new)
        });
        std::fs::write(file, parts.collect::<Vec<_>>().join("\"")).unwrap();
    }
}
