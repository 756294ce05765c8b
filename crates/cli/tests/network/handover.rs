//! How operators hand a chain over to its next committee: a resharing by files, and everybody's word.

use std::path::Path;
use std::process::Stdio;

use quorate_files::config::{Config, Peer};
use quorate_files::keystore::{Keystore, PublicKey};
use quorate_node::net::free_address;
use quorate_types::IdentityKey;
use serde_json::Value;

use crate::committee::{Committee, quorate};

/// Key stores of tests protect nothing.
pub(crate) const CHEAP: [&str; 2] = ["--scrypt-log2", "10"];

/// Runs a command in a network's directory, with its passphrase, and gives what it prints as JSON.
pub(crate) fn run(committee: &Committee, arguments: &[&str]) -> Value {
    let output = quorate(arguments)
        .arg("--json")
        .current_dir(committee.path(""))
        .env("QUORATE_PASSPHRASE_FILE", committee.path("passphrase"))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .output()
        .unwrap();
    let story = String::from_utf8_lossy(&output.stderr);
    let logs = || (0..4).map(|index| committee.log(index)).collect::<String>();
    assert!(
        output.status.success(),
        "{arguments:?}: {story}\n{}",
        logs()
    );
    serde_json::from_slice(&output.stdout).unwrap_or(Value::Null)
}

/// Somebody with new keys, in a directory of its own: all is as a member has it, but on other ports.
pub(crate) fn newcomer(committee: &Committee, like: usize) -> (Config, Peer) {
    std::fs::create_dir(committee.path("newcomer")).unwrap();
    run(
        committee,
        &[&["keys", "new", "--out", "newcomer"][..], &CHEAP].concat(),
    );
    let mut config = Config::read(&committee.config(like)).unwrap();
    config.listen.admin = free_address().unwrap().into();
    for address in [
        &mut config.listen.public,
        &mut config.listen.peer,
        &mut config.listen.metrics,
    ] {
        *address = free_address().unwrap();
    }
    config.listen.http = None;
    config.identity_keystore = committee.path("newcomer/identity.json");
    let peer = Peer {
        identity: identity(&config.identity_keystore),
        address: config.listen.peer.to_string(),
    };
    config.peers.push(peer.clone());
    config.data_dir = committee.path("newcomer/data");
    config.share_keystore = committee.path("newcomer/next/key/share.json");
    (config, peer)
}

pub(crate) fn identity(path: &Path) -> IdentityKey {
    match Keystore::read(path).unwrap().public() {
        PublicKey::Identity(key) => key,
        other => panic!("{other:?}"),
    }
}

/// Hands the key over by files to the next committee, whose members have these directories; the first three deal.
pub(crate) fn reshare(committee: &Committee, next: &[&str; 4], addresses: &[String]) {
    let mut new: Vec<String> = Vec::new();
    for (member, address) in next.iter().zip(addresses) {
        let folder = format!("{member}/next");
        std::fs::create_dir(committee.path(&folder)).unwrap();
        let identity = format!("{member}/identity.json");
        let enrol = ["ceremony", "enrol", "--name", member, "--address", address];
        let places = ["--identity-keystore", &identity, "--out", &folder];
        run(committee, &[&enrol[..], &places, &CHEAP].concat());
        new.extend(["--member".into(), format!("{folder}/enrolment.json")]);
    }
    let new: Vec<&str> = new.iter().map(String::as_str).collect();
    let define = [
        "ceremony",
        "reshare",
        "new",
        "--name",
        "next",
        "--out",
        "next.json",
    ];
    let from = ["--previous", "validator-0/key/transcript.bin"];
    let organiser = ["--organiser-keystore", "validator-0/identity.json"];
    run(committee, &[&define[..], &from, &organiser, &new].concat());
    let mut dealings: Vec<String> = Vec::new();
    for member in &next[..3] {
        let (identity, share) = (
            format!("{member}/identity.json"),
            format!("{member}/key/share.json"),
        );
        let out = format!("{member}.dealing");
        let deal = ["ceremony", "reshare", "deal", "--definition", "next.json"];
        let keys = ["--identity-keystore", &identity, "--share-keystore", &share];
        run(committee, &[&deal[..], &keys, &["--out", &out]].concat());
        dealings.extend(["--dealing".into(), out]);
    }
    let dealings: Vec<&str> = dealings.iter().map(String::as_str).collect();
    let order = ["ceremony", "reshare", "order", "--definition", "next.json"];
    run(
        committee,
        &[&order[..], &["--out", "list.bin"], &dealings].concat(),
    );
    let list = ["--definition", "next.json", "--list", "list.bin"];
    let mut words: Vec<String> = Vec::new();
    for member in next {
        let (key, dir) = (
            format!("{member}/next/encryption.json"),
            format!("{member}/next/key"),
        );
        let ready = [
            "ceremony",
            "reshare",
            "ready",
            "--encryption-keystore",
            &key,
        ];
        run(
            committee,
            &[&ready[..], &list, &["--dir", &dir], &CHEAP].concat(),
        );
        words.extend(["--ready".into(), format!("{dir}/ready.bin")]);
    }
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let finish = ["ceremony", "reshare", "finish", "--out", "next.bin"];
    run(committee, &[&finish[..], &list, &words].concat());
}

/// These members of the next committee sign that they go on.
pub(crate) fn seats(committee: &Committee, members: &[&str]) -> Vec<String> {
    let mut seats: Vec<String> = Vec::new();
    for member in members {
        let config = format!("{member}/validator.toml");
        let word = seat(committee, member, &["--config", &config]);
        seats.extend(["--seat".into(), word]);
    }
    seats
}

/// One of them does, with more arguments.
pub(crate) fn seat(committee: &Committee, member: &str, more: &[&str]) -> String {
    let share = format!("{member}/next/key/share.json");
    let out = format!("{member}/seat.json");
    let seat = ["epoch", "seat", "--epoch", "1", "--transcript", "next.bin"];
    let genesis = ["--genesis", "genesis.json"];
    let files = ["--share-keystore", &share, "--out", &out];
    run(committee, &[&seat[..], &genesis, &files, more].concat());
    out
}
