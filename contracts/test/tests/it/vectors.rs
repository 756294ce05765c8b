//! Every file of the vectors, and every change of them.

use std::collections::HashMap;

use quorate_contracts::{Chain, Fork, Refusal, Value, light};
use quorate_types::EthereumAddress;
use serde_json::Value as Json;

use crate::proved::{bytes_of, compare, files};

/// The contract's error for a code that all readers share. Where these find what is malformed inside a value, the contract, which reads
/// none, finds that nobody signed it.
fn errors(code: &str) -> &'static [&'static str] {
    match code {
        "malformed" => &["Malformed", "NotSigned", "NotSignedByBeacon", "NoPoint"],
        "group-key" | "signature" | "beacon-signature" => &["NoPoint"],
        "not-signed" => &["NotSigned"],
        "not-signed-by-beacon" => &["NotSignedByBeacon"],
        "needs-beacon" => &["NeedsBeacon"],
        "no-record" => &["NoRecord"],
        "wrong-shard" => &["WrongShard"],
        "wrong-epoch" => &["WrongEpoch"],
        "before-term" => &["BeforeTerm"],
        "state" => &["WrongState"],
        other => panic!("an error of the code {other}"),
    }
}

fn refused(what: &str, code: &Json, result: Result<impl std::fmt::Debug, Refusal>) {
    let refusal = result.expect_err(what);
    let expected = errors(code.as_str().unwrap());
    assert!(
        expected.contains(&&*refusal),
        "{what}: {refusal:?}, not {expected:?}"
    );
}

fn changed(file: &[u8], change: &Json) -> Vec<u8> {
    let at = usize::try_from(change["at"].as_u64().unwrap()).unwrap();
    let mut bytes = file.to_vec();
    if change["put"].is_null() {
        bytes.truncate(at);
    } else {
        let put = bytes_of(&change["put"]);
        bytes.resize(bytes.len().max(at + put.len()), 0);
        bytes[at..at + put.len()].copy_from_slice(&put);
    }
    bytes
}

fn all_on(fork: Fork) {
    let mut chain = Chain::new(fork);
    let mut contracts: HashMap<String, Result<EthereumAddress, Refusal>> = HashMap::new();
    let (mut verified, mut tampered) = (0, 0);
    for entry in files() {
        let what = entry["what"].as_str().unwrap();
        let pin = &entry["pin"];
        let deploy = || chain.deploy("QuorateLight", &[light::pin(pin)]);
        let contract = contracts.entry(pin.to_string()).or_insert_with(deploy);
        let contract = match contract {
            Ok(address) => *address,
            Err(refusal) => {
                refused(what, &entry["error"], Err::<(), _>(refusal.clone()));
                continue;
            }
        };
        let file = bytes_of(&entry["file"]);
        let function = light::function(&file);
        let mut call = |file: &[u8], points: &Value| {
            chain.call(contract, function, &[file.into(), points.clone()])
        };
        let own = light::points(&file).unwrap();
        let result = call(&file, &own);
        if file[0] == 3 {
            // `evmCall` makes version 4 of them.
            refused(what, &"malformed".into(), result);
            continue;
        }
        if !entry["error"].is_null() {
            refused(what, &entry["error"], result);
            continue;
        }
        compare(&result.expect(what), &entry["proved"]);
        verified += 1;
        for change in entry["changed"].as_array().unwrap() {
            let what = format!("{what}, changed: {}", change["what"]);
            let bytes = changed(&file, change);
            // Whoever changes a file may keep its points, or find those that belong to it now.
            let points = light::points(&bytes).unwrap_or_else(|| own.clone());
            assert!(points == own || call(&bytes, &own).is_err(), "{what}");
            refused(&what, &change["error"], call(&bytes, &points));
            tampered += 1;
        }
    }
    assert!(
        verified > 15 && tampered > 400,
        "{verified} files, {tampered} changes"
    );
}

#[test]
fn all_vectors_on_prague() {
    all_on(Fork::Prague);
}

#[test]
fn all_vectors_on_osaka() {
    all_on(Fork::Osaka);
}
