//! `config new` and `config show`: what is made of a ceremony, and what is refused.

use quorate_files::config::Config;
use serde_json::{Value, json};

use crate::desk::{Desk, Ran};
use crate::key;

/// Members who have joined a ceremony that says nothing of a chain; the first one has its share.
fn through(members: usize) -> Desk {
    let desk = Desk::joined(members);
    new(&desk, &[]).fails(11, &["no m0/key/share.json", "ceremony run --dir m0/key"]);
    let transcript = "m0/key/transcript.bin";
    key::make(&desk, "ceremony.json", members, &desk.path(transcript));
    let from = ["--encryption-keystore", "m0/encryption.json"];
    let recover = ["ceremony", "recover", "--transcript", transcript];
    let recover = [&recover[..], &from, &["--out", "m0/key"]].concat();
    desk.run_cheaply(&recover).ok();
    desk
}

fn new(desk: &Desk, more: &[&str]) -> Ran {
    let fixed = ["config", "new", "--json", "--ceremony", "m0/key"];
    // The members' ports are close together.
    let usual = [
        "--out",
        "m0/validator.toml",
        "--set",
        "listen.metrics=127.0.0.1:0",
    ];
    desk.run(&[&fixed[..], &usual, more].concat())
}

fn genesis(desk: &Desk, out: &str) -> Value {
    let fixed = ["genesis", "new", "--json", "--ceremony"];
    let made = ["m0/key/transcript.bin", "--name", "ours", "--out", out];
    desk.run(&[&fixed[..], &made].concat()).json()
}

#[test]
fn a_configuration_is_made_of_what_a_ceremony_left() {
    let (desk, other) = (through(4), key::held());
    let unplanned = ["does not say what a chain begins with", "genesis new"];
    new(&desk, &[]).fails(3, &unplanned);
    let without_name = ["genesis", "new", "--ceremony", "m0/key/transcript.bin"];
    let without_name = [&without_name[..], &["--out", "x.json"]].concat();
    desk.run(&without_name).fails(3, &unplanned);
    let flags = [&without_name[..], &["--asset", "0:6"]].concat();
    desk.run(&flags).fails(2, &["--name"]);

    genesis(&other, "other.json");
    desk.write("other.json", &other.read("other.json"), 0o644);
    new(&desk, &["--genesis", "other.json"]).fails(3, &["other.json", "another committee"]);
    let made = genesis(&desk, "m0/genesis.json");
    for (setting, reason) in [
        ("log.colour=red", "no such key"),
        ("log.format=xml", "xml"),
        ("limits.pool_bytes=1", "limits.pool_bytes is 1"),
    ] {
        new(&desk, &["--set", setting]).fails(3, &[reason]);
    }
    let taken = format!("listen.metrics={}", desk.peer(1));
    new(&desk, &["--set", &taken]).fails(3, &["listen.metrics would be where another"]);
    let settings = [
        "--set",
        "log.format=json",
        "--set",
        "listen.public=0.0.0.0:80",
    ];
    let written = new(&desk, &settings).json();
    assert_eq!(written["chain_id"], made["chain_id"]);
    new(&desk, &[]).fails(3, &["exists already"]);

    let config = Config::read(&desk.path("m0/validator.toml")).unwrap();
    assert_eq!(config.share_keystore, desk.path("m0/key/share.json"));
    assert_eq!(config.identity_keystore, desk.path("m0/identity.json"));
    assert_eq!(config.listen.public.to_string(), "0.0.0.0:80");
    assert_eq!(config.listen.peer, desk.peer(0));
    assert_eq!(config.pacing.rest_interval_ms, 5_000);
    let addresses = config.peers.iter().map(|peer| peer.address.clone());
    let wanted = (0..4).map(|member| desk.peer(member).to_string());
    assert_eq!(addresses.collect::<Vec<_>>(), wanted.collect::<Vec<_>>());

    let show = ["config", "show", "--config", "m0/validator.toml"];
    let shown = desk.run(&[&show[..], &["--json"]].concat()).json();
    let (values, defaults) = (&shown["values"], shown["defaults"].as_array().unwrap());
    assert_eq!(values["log.format"], "json");
    assert_eq!(values["pacing.busy_interval_ms"], 5);
    assert_eq!(values["next_share_keystore"], Value::Null);
    assert!(!defaults.contains(&json!("log.format")));
    assert!(defaults.contains(&json!("pacing.busy_interval_ms")));
    assert_eq!(shown["peers"].as_array().unwrap().len(), 4);
    let table = desk.run(&show);
    let line = |key: &str| table.out.lines().find(|line| line.contains(key)).unwrap();
    assert!(line("pacing.busy_interval_ms").contains("default"));
    assert!(!line("log.format").contains("default"));
}
