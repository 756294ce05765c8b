//! The compiler in front of the chain.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use quorate_ethereum::keccak256;
use serde_json::Value as Json;

/// Every contract of the folder above, and of this one, by its name.
pub(crate) static CONTRACTS: LazyLock<Json> = LazyLock::new(|| {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let above = here.parent().unwrap();
    let own = contracts(here);
    // It takes long, so what comes out is kept by the hash of what went in.
    let mut read = [contracts(above), own.clone()].concat();
    read.extend(["compile.mjs", "package-lock.json"].map(|name| above.join(name)));
    let read: Vec<_> = read
        .iter()
        .map(|path| std::fs::read(path).unwrap())
        .collect();
    let kept = here.join(format!("target/{}.json", keccak256(&[&read.concat()])));
    if let Ok(compiled) = std::fs::read(&kept) {
        return serde_json::from_slice(&compiled).unwrap();
    }
    let own = own.iter().map(|path| path.strip_prefix(above).unwrap());
    let compiled = Command::new("node")
        .arg("compile.mjs")
        .args(own)
        .current_dir(above)
        .stderr(Stdio::inherit())
        .output()
        .expect("node runs the compiler");
    assert!(compiled.status.success(), "the contracts do not compile");
    let parsed = serde_json::from_slice(&compiled.stdout).unwrap();
    let part = kept.with_extension("part");
    std::fs::create_dir_all(part.parent().unwrap()).unwrap();
    std::fs::write(&part, &compiled.stdout).unwrap();
    std::fs::rename(part, kept).unwrap();
    parsed
});

fn contracts(folder: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(folder).unwrap();
    let paths = files.map(|file| file.unwrap().path());
    let is_contract = |path: &PathBuf| path.extension().is_some_and(|kind| kind == "sol");
    let mut contracts: Vec<_> = paths.filter(is_contract).collect();
    contracts.sort();
    contracts
}
