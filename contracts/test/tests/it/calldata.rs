//! What the npm package makes for constructors and calls.

use std::path::Path;
use std::process::{Command, Stdio};

use quorate_contracts::{Chain, Fork, U256, Value};
use serde_json::Value as Json;

use crate::proved::{bytes_of, compare};

#[test]
fn files_verify_through_the_npm_package() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("calldata.mjs");
    let made = Command::new("node")
        .arg(script)
        .stderr(Stdio::inherit())
        .output()
        .unwrap();
    assert!(
        made.status.success(),
        "is js/ built? cd js && npm ci && npm run build"
    );
    let made: Vec<Json> = serde_json::from_slice(&made.stdout).unwrap();
    let mut chain = Chain::new(Fork::Prague);
    for entry in &made {
        let what = entry["what"].as_str().unwrap();
        let pin = bytes_of(&entry["pin"]);
        let pin = Value::Words(pin.chunks(32).map(U256::from_be_slice).collect());
        let contract = chain.deploy("QuorateLight", &[pin]).unwrap();
        let returned = chain.send(contract, U256::ZERO, &bytes_of(&entry["call"]));
        compare(&returned.expect(what), &entry["proved"]);
    }
    // Files of version 3 are among them, which the contract itself does not read.
    assert!(
        made.iter()
            .any(|entry| entry["what"] == "the receipt of an operation, version 3")
    );
}
