//! `keys`, bad configurations, and help.

use crate::Desk;

#[test]
fn a_new_identity_can_be_shown_without_its_passphrase() {
    let desk = Desk::new();
    let key = desk.identity("keys");
    let shown = desk
        .run(&["keys", "show", "keys/identity.json", "--json"])
        .json();
    assert_eq!(shown["public_key"], key.as_str());
    assert_eq!(shown["kind"], "identity");
    let account = desk.run(&["account", "id", &key, "--json"]).json();
    assert_eq!(shown["account"], account);
    let show = ["keys", "show", "keys/identity.json", "--sub", "17"];
    assert!(desk.run(&show).out.contains("\nsub-account 17\n"));
    let other = desk.run(&[&show[..], &["--json"]].concat()).json();
    assert_eq!([&shown["sub"], &other["sub"]], [0, 17]);

    let again = [
        "keys",
        "new",
        "--out",
        "keys",
        "--passphrase-file",
        "passphrase",
    ];
    desk.run(&again)
        .fails(3, &["identity.json", "exists already"]);
}

#[test]
fn keys_need_a_safe_passphrase_and_a_place() {
    let desk = Desk::new();
    desk.run(&["keys", "new", "--out", "."])
        .fails(3, &["passphrase_file", "QUORATE_PASSPHRASE_FILE"]);
    desk.write("open", "secret", 0o644);
    let open = ["keys", "new", "--out", ".", "--passphrase-file", "open"];
    desk.run(&open).fails(3, &["0644", "chmod 600"]);
    let nowhere = [
        "keys",
        "new",
        "--out",
        "nowhere",
        "--passphrase-file",
        "passphrase",
    ];
    desk.run(&nowhere)
        .fails(3, &["directory nowhere", "create it"]);
    let wallet = ["keys", "new", "--json", "--out", "wallet.json"];
    let wallet = [&wallet[..], &["--passphrase-file", "passphrase"]].concat();
    let made = desk.run(&wallet).json();
    let shown = desk.run(&["keys", "show", "--json", "wallet.json"]).json();
    assert_eq!(made, shown);
    desk.run(&wallet)
        .fails(3, &["wallet.json", "exists already"]);
    desk.write("broken.json", "{", 0o600);
    desk.run(&["keys", "show", "broken.json"])
        .fails(3, &["broken.json", "ends in the middle"]);
}

#[test]
fn bad_configurations_are_refused_with_line_and_remedy() {
    let desk = Desk::new();
    desk.run(&["run", "--config", "missing.toml"])
        .fails(3, &["missing.toml", "config new"]);
    desk.write(
        "typo.toml",
        "data_dir = \"x\"\n[listen]\npubic = \"127.0.0.1:1\"\n",
        0o644,
    );
    desk.run(&["run", "--config", "typo.toml"])
        .fails(3, &["typo.toml", "line 3", "pubic"]);
    desk.write("level.toml", "[log]\nlevel = \"info,=loud\"\n", 0o644);
    desk.run(&["run", "--config", "level.toml"])
        .fails(3, &["level.toml", "log.level"]);
    desk.write("empty.toml", "passphrase_file = \"passphrase\"\n", 0o644);
    desk.run(&["run", "--config", "empty.toml"])
        .fails(3, &["identity.json"]);
}

#[test]
fn unreachable_validators_are_told_as_such() {
    let desk = Desk::new();
    let status = desk.run(&["--endpoint", "http://127.0.0.1:1", "status"]);
    status.fails(4, &["http://127.0.0.1:1", "--endpoint"]);
    for wrong in [
        "not a url",
        "127.0.0.1:7100",
        "foo",
        "https://127.0.0.1:7100/api",
        "http://127.0.0.1",
        "http://127.0.0.1:7100/api",
    ] {
        let expected = [wrong, "expected http://HOST:PORT"];
        desk.run(&["--endpoint", wrong, "status"])
            .fails(2, &expected);
        desk.run(&["status", "--admin", wrong]).fails(2, &expected);
    }
    desk.run(&["--endpoint", "http://[::1]:1/", "status"])
        .fails(4, &["http://[::1]:1"]);
    desk.write("ca.pem", "nothing", 0o644);
    let behind_tls = [
        "--endpoint",
        "https://127.0.0.1:1",
        "status",
        "--ca",
        "ca.pem",
    ];
    desk.run(&behind_tls)
        .fails(3, &["ca.pem", "BEGIN CERTIFICATE"]);
}

#[test]
fn help_lists_the_exit_codes_and_wrong_usage_is_two() {
    let desk = Desk::new();
    let help = desk.run(&["--help"]);
    assert_eq!(help.code, Some(0));
    for line in [
        "5  a certificate, proof, transcript or piece of evidence does not verify",
        "6  two validators disagree",
    ] {
        assert!(help.out.contains(line), "{line} is missing in {}", help.out);
    }
    desk.run(&["devnet", "--validators", "3"])
        .fails(2, &["4..=128"]);
    desk.run(&["devnet", "--seconds", "0"])
        .fails(2, &["--seconds"]);
    desk.run(&["devnet", "--busy-interval-ms", "101"])
        .fails(2, &["0..=100"]);
    desk.run(&["bench", "--load", "many"]).fails(2, &["max"]);
    desk.run(&["bench", "compare", "nowhere"])
        .fails(3, &["there is no program nowhere"]);
    desk.write("other", "#!/bin/sh\necho other 1.0\n", 0o755);
    desk.run(&["bench", "compare", "./other"])
        .fails(3, &["is no program of Quorate: give the path"]);
    desk.run(&["devnet", "--venue", "--seconds", "1", "--shards", "2"])
        .fails(2, &["--venue", "--shards"]);
    desk.run(&["devnet", "--init-only"])
        .fails(2, &["--data-dir"]);
}

#[test]
fn a_simulated_seed_gives_a_table_and_the_same_hash_again() {
    let desk = Desk::new();
    let arguments = [
        "sim",
        "--validators",
        "4",
        "--seeds",
        "3",
        "--scenario",
        "calm",
        "--json",
    ];
    let first = desk.run(&arguments).json();
    assert_eq!((&first["passed"], &first["failed"]), (&1.into(), &0.into()));
    let hash = first["reports"][0]["trace_hash"].clone();
    assert_eq!(hash.as_str().map(str::len), Some(64));
    assert_eq!(
        desk.run(&arguments).json()["reports"][0]["trace_hash"],
        hash
    );
    let table = desk.run(&["sim", "--seeds", "3..4", "--scenario", "calm"]);
    assert!(table.out.contains("1 seeds passed"), "{}", table.out);
    let networks = desk.run(&["sim", "--shards", "2", "--seeds", "3"]);
    let text = "1 networks kept all promises";
    assert!(networks.out.contains(text), "{}", networks.out);
    desk.run(&["sim", "--seeds", "4..4"])
        .fails(2, &["A below B"]);
}

#[test]
fn variables_that_are_empty_or_not_needed_change_nothing() {
    let desk = Desk::new();
    let certificate = crate::example("certificate.json");
    let text = std::fs::read_to_string(&certificate).unwrap();
    let shown: serde_json::Value = serde_json::from_str(&text).unwrap();
    let key = shown["group_public_key"].as_str().unwrap();
    let file = certificate.to_str().unwrap();
    let verify = ["certificate", "verify", file, "--group-key", key, "--json"];
    let expected = desk.run(&verify).json();
    for variable in [
        ("QUORATE_ENDPOINT", ""),
        ("QUORATE_ENDPOINT", "127.0.0.1:7100"),
        ("QUORATE_GENESIS", ""),
        ("QUORATE_CA", ""),
    ] {
        let ran = desk.run_in(&[variable], &verify);
        assert_eq!(ran.json(), expected, "{variable:?}");
    }
    let new = ["keys", "new", "--out", "."];
    for variable in ["QUORATE_PASSPHRASE_FILE", "CREDENTIALS_DIRECTORY"] {
        desk.run_in(&[(variable, "")], &new)
            .fails(3, &["no passphrase", "--passphrase-file passphrase"]);
    }
    let unset = desk.run_in(&[("QUORATE_GENESIS", "")], &["db", "verify", "--file", "x"]);
    unset.fails(2, &["--genesis"]);
}

#[test]
fn text_that_an_editor_marked_means_the_same_and_utf_16_is_named() {
    let desk = Desk::new();
    let text = std::fs::read_to_string(crate::example("certificate.json")).unwrap();
    let shown: serde_json::Value = serde_json::from_str(&text).unwrap();
    let key = shown["group_public_key"].as_str().unwrap();
    desk.write("marked.json", &format!("\u{feff}{text}"), 0o644);
    let verify = |file| desk.run(&["certificate", "verify", file, "--group-key", key, "--json"]);
    assert_eq!(verify("marked.json").json()["verified"], true);
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(desk.path("wide.json"), [b"\xff\xfe", &wide[..]].concat()).unwrap();
    verify("wide.json").fails(3, &["wide.json", "UTF-16", "save it as UTF-8"]);
}

#[test]
fn printed_commands_can_be_pasted() {
    let desk = Desk::new();
    let folder = "my keys";
    desk.run(&[
        "keys",
        "new",
        "--out",
        folder,
        "--passphrase-file",
        "passphrase",
    ])
    .fails(3, &["mkdir -p 'my keys'"]);
    desk.run(&["ceremony", "run", "--dir", folder])
        .fails(3, &["quorate ceremony join --dir 'my keys'"]);
}

#[test]
fn amounts_and_owners_get_their_reason() {
    let desk = Desk::new();
    let key = desk.identity("keys");
    let account = desk.run(&["account", "id", &key, "--json"]).json();
    let account = account.as_str().unwrap();
    let pay = [
        "tx",
        "transfer",
        "--from-key",
        "x",
        "--to",
        account,
        "--amount",
    ];
    desk.run(&[&pay[..], &["2.5"]].concat())
        .fails(2, &["2.5 are 2500000"]);
    let shown = desk
        .run(&["keys", "show", "keys/identity.json", "--json"])
        .json();
    let new = ["--to-new", shown["payee"].as_str().unwrap()];
    desk.run(&[&pay[..4], &new, &["--amount=1", "--to-shard=2"]].concat())
        .fails(2, &["Its owner opens it there"]);
    let reason = "not the `account`";
    desk.run(&["account", "id", &"0".repeat(64)])
        .fails(2, &[reason]);
}
