//! `config join`: what a newcomer gets, and what is refused.

use quorate_files::config::{Config, Peer};
use quorate_types::IdentityKey;

use crate::{Desk, Ran, laid_out};

const MEMBER: &str = "http://127.0.0.1:1";

/// The same desk, with a folder for the newcomer.
fn with_eve(desk: Desk) -> Desk {
    std::fs::create_dir(desk.path("eve")).unwrap();
    desk
}

fn join(desk: &Desk, genesis: &str, out: &str, more: &[&str]) -> Ran {
    join_in(desk, &[], genesis, out, more)
}

fn join_in(
    desk: &Desk,
    variables: &[(&str, &str)],
    genesis: &str,
    out: &str,
    more: &[&str],
) -> Ran {
    let fixed = ["config", "join", "--json", "--scrypt-log2", "8"];
    let own = [
        "--address",
        "127.0.0.1:7142",
        "--genesis",
        genesis,
        "--out",
        out,
    ];
    desk.run_in(variables, &[&fixed[..], &own, more].concat())
}

#[test]
fn a_newcomer_gets_an_identity_and_a_configuration() {
    let desk = with_eve(laid_out::chain());
    let (genesis, out) = ("net/genesis.json", "eve/validator.toml");
    let enrol = ["--enrol-at", MEMBER];
    let with = |more: &[&str]| join(&desk, genesis, out, &[&enrol[..], more].concat());
    join(&desk, genesis, out, &[]).fails(2, &["--enrol-at"]);
    join(&desk, genesis, out, &["--enrol-at", "ada:7100"]).fails(2, &["http://HOST:PORT"]);
    join(&desk, "none.json", out, &enrol).fails(3, &["from any member", "none.json"]);
    join(&desk, genesis, "no/validator.toml", &enrol).fails(3, &["mkdir -p no"]);
    with(&["--shard", &format!("1={MEMBER}")]).fails(2, &["stands alone"]);
    with(&["--set", "log.format=xml"]).fails(3, &["xml"]);
    with(&["--set", "identity_keystore=mine.json"]).fails(2, &["--identity-keystore"]);
    with(&["--identity-keystore", "none.json"]).fails(3, &["none.json"]);
    let left = std::fs::read_dir(desk.path("eve")).unwrap();
    assert_eq!(left.count(), 0, "what is refused makes nothing");

    let written = with(&[]).json();
    assert_eq!(written["made_identity"], "eve/identity.json");
    assert_eq!(written["drawn"], false);
    with(&[]).fails(3, &["exists already"]);
    let config = Config::read(&desk.path(out)).unwrap();
    assert_eq!(config.passphrase_file, Some(desk.path("eve/passphrase")));
    assert_eq!(config.enrol_at.as_deref(), Some(MEMBER));
    assert_eq!(config.listen.public.to_string(), "127.0.0.1:7140");
    let [own] = &config.peers[..] else {
        panic!("it lists itself alone");
    };
    assert_eq!(written["identity"], own.identity.to_hex());

    // The file beside the identity is written down, also where only this shell's environment names it.
    std::fs::remove_file(desk.path(out)).unwrap();
    let variable = [("QUORATE_PASSPHRASE_FILE", "eve/passphrase")];
    let ran = join_in(&desk, &variable, genesis, out, &enrol);
    assert_eq!(ran.code, Some(0), "{}", ran.err);
    let again = Config::read(&desk.path(out)).unwrap();
    assert_eq!(again.passphrase_file, config.passphrase_file);

    // An identity that is there stays, and is opened as the command line says.
    let bo = desk.identity("bo");
    let again = |more: &[&str]| {
        join(
            &desk,
            genesis,
            "bo/validator.toml",
            &[&enrol[..], more].concat(),
        )
    };
    again(&[]).fails(3, &["passphrase"]);
    let written = again(&["--passphrase-file", "passphrase"]).json();
    assert_eq!(written["identity"], bo);
    assert!(written["made_identity"].is_null(), "{written}");
    let config = Config::read(&desk.path("bo/validator.toml")).unwrap();
    let passphrase = desk.path("passphrase").canonicalize().ok();
    assert_eq!(config.passphrase_file, passphrase);
}

#[test]
fn a_newcomer_to_a_network_names_its_shard_and_the_beacon() {
    let desk = with_eve(laid_out::network());
    let at = |shards: &[u32]| {
        let given = shards
            .iter()
            .map(|shard| format!("--shard={shard}={MEMBER}"));
        let given: Vec<String> = given.collect();
        let given: Vec<&str> = given.iter().map(String::as_str).collect();
        join(
            &desk,
            "net/shard-2/genesis.json",
            "eve/validator.toml",
            &given,
        )
    };
    at(&[0, 1]).fails(2, &["--shard 2=URL"]);
    at(&[1, 2]).fails(2, &["--shard 0=URL"]);
    at(&[0, 2, 4]).fails(2, &["--shard 4", "no such shard"]);
    assert_eq!(at(&[2, 0, 0]).err, "");
    std::fs::remove_file(desk.path("eve/validator.toml")).unwrap();
    let joined = at(&[2, 0, 1, 2]);
    assert!(joined.err.contains("0=URL for several"), "{}", joined.err);
    assert_eq!(joined.json()["drawn"], true);
    let config = Config::read(&desk.path("eve/validator.toml")).unwrap();
    let entries = config
        .shards
        .iter()
        .map(|it| (it.shard, it.endpoints.len()));
    assert_eq!(entries.collect::<Vec<_>>(), [(0, 1), (1, 1), (2, 2)]);

    // It has no share and no seat, and neither is a fault.
    let doctor = desk.run(&["doctor", "--config", "eve/validator.toml"]);
    for about in ["share", "committee"] {
        let is_about = |line: &&str| line.split_whitespace().nth(1) == Some(about);
        let line = doctor.out.lines().find(is_about);
        assert!(
            line.is_some_and(|line| line.starts_with("warn")),
            "{}",
            doctor.out
        );
    }
    assert!(!doctor.out.contains("warn  config"), "{}", doctor.out);
    assert!(doctor.out.contains("Name several"), "{}", doctor.out);
    a_share_that_is_to_serve_is_kept(&desk, &config);
    slips_are_warned_of(&desk, config);
}

/// An heir's store knows the first committee alone.
fn a_share_that_is_to_serve_is_kept(desk: &Desk, config: &Config) {
    let keys = config.data_dir.join("keys");
    std::fs::create_dir_all(keys.join("founding")).unwrap();
    for file in std::fs::read_dir(desk.path("net/shard-1/validator-0/key")).unwrap() {
        let file = file.unwrap();
        let name = match file.file_name().into_string().unwrap() {
            name if name == "share.json" => "share-0.json".to_owned(),
            name if name.ends_with(".sealing") => name,
            _ => continue,
        };
        std::fs::copy(file.path(), keys.join("founding").join(name)).unwrap();
    }
    let doctor = |identity_keystore: &str| {
        let identity = desk
            .run(&["--json", "keys", "show", identity_keystore])
            .json();
        std::fs::write(keys.join("owner"), identity["public_key"].as_str().unwrap()).unwrap();
        let heir = Config {
            identity_keystore: desk.path(identity_keystore),
            ..config.clone()
        };
        std::fs::write(desk.path("eve/heir.toml"), heir.to_toml()).unwrap();
        desk.run(&["doctor", "--config", "eve/heir.toml"]).out
    };
    let said = doctor("net/shard-2/validator-0/identity.json");
    assert!(said.contains("knows: keep it"), "a first member: {said}");
    let said = doctor("eve/identity.json");
    assert!(said.contains("takes its seat"), "{said}");
    assert!(!said.contains("erase it"), "{said}");
    std::fs::write(keys.join("founding/share-0.json.started"), "").unwrap();
    let said = doctor("eve/identity.json");
    assert!(said.contains("if that share has served, erase"), "{said}");
}

fn slips_are_warned_of(desk: &Desk, mut config: Config) {
    let show = ["config", "show", "--config", "eve/validator.toml"];
    assert_eq!(desk.run(&show).err, "");
    config.log.level = "inof".into();
    config.enrol_at = Some("127.0.0.1:1".into());
    config.peers = vec![Peer {
        identity: IdentityKey([7; 32]),
        address: "http://127.0.0.1:3".into(),
    }];
    desk.write("eve/validator.toml", &config.to_toml(), 0o644);
    let shown = desk.run(&show);
    assert_eq!(shown.code, Some(0), "{}", shown.err);
    let doctor = desk.run(&["doctor", "--config", "eve/validator.toml"]);
    for slip in [
        r#"log level "inof""#,
        r#"`enrol_at` is "127.0.0.1:1": expected http://"#,
        r#"write "127.0.0.1:3""#,
    ] {
        assert!(shown.err.contains(slip), "{slip}: {}", shown.err);
        assert!(doctor.out.contains(slip), "{slip}: {}", doctor.out);
    }

    // With this one it does not start.
    config.log.level = "quorate_node=dbg".into();
    desk.write("eve/validator.toml", &config.to_toml(), 0o644);
    desk.run(&show).fails(3, &["log.level"]);
    let doctor = desk.run(&["doctor", "--config", "eve/validator.toml"]);
    assert!(doctor.out.contains("FAIL  config"), "{}", doctor.out);
}
