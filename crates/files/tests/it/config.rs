//! Configuration files.

use std::path::Path;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::IdentitySecret;
use quorate_files::config::{Config, ConfigError, LogFormat};
use quorate_files::keystore::{Keystore, Passphrase, ScryptCost};

const KEY: &str = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";

fn parse(text: &str) -> Result<Config, ConfigError> {
    Config::parse(text, Path::new("/etc/quorate/validator.toml"))
}

fn message(text: &str) -> String {
    parse(text).expect_err("it must be refused").to_string()
}

#[test]
fn an_empty_file_means_the_defaults_beside_it() {
    let config = parse("").unwrap();
    assert_eq!(config.data_dir, Path::new("/etc/quorate/data"));
    assert_eq!(config.genesis, Path::new("/etc/quorate/genesis.json"));
    assert_eq!(config.passphrase_file, None);
    assert_eq!(config.listen.admin.to_string(), "127.0.0.1:7101");
    assert_eq!(config.limits.block_bytes, 2 << 20);
    assert!(config.peers.is_empty());
}

#[test]
fn everything_can_be_set_and_comes_back() {
    let text = format!(
        r#"
        data_dir = "/var/lib/quorate"
        genesis = "shared/genesis.json"
        identity_keystore = "keys/identity.json"
        share_keystore = "keys/share.json"
        passphrase_file = "keys/passphrase"
        [listen]
        public = "0.0.0.0:1"
        admin = "[::1]:2"
        peer = "127.0.0.1:0"
        metrics = "127.0.0.1:0"
        [limits]
        pool_bytes = 1000000
        pool_transactions = 10
        block_bytes = 65536
        [pacing]
        quorum_wait_ms = 0
        busy_interval_ms = 20
        idle_interval_ms = 500
        [log]
        level = "debug"
        format = "json"
        [[peers]]
        identity = "{KEY}"
        address = "[2001:db8::1]:7102"
        "#
    );
    let config = parse(&text).unwrap();
    assert_eq!(config.data_dir, Path::new("/var/lib/quorate"));
    assert_eq!(
        config.genesis,
        Path::new("/etc/quorate/shared/genesis.json")
    );
    assert_eq!(config.log.format, LogFormat::Json);
    assert_eq!(config.peers[0].identity.to_hex(), KEY);
    assert_eq!(parse(&config.to_toml()).unwrap(), config);
    let short = config.to_short_toml();
    assert_eq!(parse(&short).unwrap(), config);
    assert!(short.contains("busy_interval_ms") && !short.contains("rest_interval_ms"));
}

#[test]
fn parse_errors_name_file_line_and_remedy() {
    let unknown = message("data_dir = \"x\"\ndata_dri = \"y\"\n");
    for part in [
        "/etc/quorate/validator.toml",
        "line 2",
        "data_dri",
        "expected one of",
    ] {
        assert!(unknown.contains(part), "{part} is missing in: {unknown}");
    }
    let key = message("\n\n[[peers]]\nidentity = \"abc\"\naddress = \"a:1\"\n");
    for part in [
        "line 4",
        "64 hexadecimal digits",
        "3 characters",
        "keys show",
    ] {
        assert!(key.contains(part), "{part} is missing in: {key}");
    }
    let address = message(&format!(
        "[[peers]]\nidentity = \"{KEY}\"\naddress = \"host\"\n"
    ));
    assert!(
        address.contains("line 3") && address.contains("`host:port`"),
        "{address}"
    );
    let listen = message("[listen]\npublic = \"localhost\"\n");
    assert!(
        listen.contains("line 2") && listen.contains("socket address"),
        "{listen}"
    );
    assert!(listen.contains("a name may stand for several"), "{listen}");
    let nowhere = message(&format!(
        "[[peers]]\nidentity = \"{KEY}\"\naddress = \"0.0.0.0:7102\"\n"
    ));
    let reason = "give the address where the others reach this validator";
    assert!(
        nowhere.contains("line 3") && nowhere.contains(reason),
        "{nowhere}"
    );
    assert!(message("[log]\nformat = \"xml\"\n").contains("`text`"));
    assert!(message("data_dir = \n").contains("line 1"));
}

#[test]
fn values_that_cannot_work_are_refused() {
    let same = "[listen]\npublic = \"127.0.0.1:9\"\nmetrics = \"127.0.0.1:9\"\n";
    std::assert_matches!(
        parse(same),
        Err(ConfigError::SameAddress {
            first: "public",
            second: "metrics",
            ..
        })
    );
    for (text, expected) in [
        ("[limits]\npool_bytes = 10\n", "limits.pool_bytes"),
        (
            "[limits]\npool_transactions = 0\n",
            "limits.pool_transactions",
        ),
        ("[limits]\nblock_bytes = 5000000\n", "limits.block_bytes"),
        (
            "[pacing]\nbusy_interval_ms = 9000000\n",
            "pacing.busy_interval_ms",
        ),
        (
            "[pacing]\nbusy_interval_ms = 10\nidle_interval_ms = 9\n",
            "pacing.idle_interval_ms",
        ),
    ] {
        let found = parse(text);
        assert!(
            matches!(found, Err(ConfigError::Range { key, .. }) if key == expected),
            "{text}: {found:?}"
        );
    }
    let peer = format!("[[peers]]\nidentity = \"{KEY}\"\naddress = \"a:1\"\n");
    std::assert_matches!(
        parse(&peer.repeat(2)),
        Err(ConfigError::DuplicatePeer { .. })
    );
    std::assert_matches!(
        Config::read(Path::new("/nonexistent/validator.toml")),
        Err(ConfigError::Read { .. })
    );
}

#[test]
fn a_line_that_is_added_at_the_end_is_sent_above_the_tables() {
    let peer = format!("[[peers]]\nidentity = \"{KEY}\"\naddress = \"a:1\"\n");
    for (above, name) in [("[log]\n", "log"), (&peer, "peers")] {
        let refused = parse(&format!("{above}enrol_at = \"http://a:7100\"\n"));
        std::assert_matches!(refused, Err(ConfigError::BelowTable { key: "enrol_at", table, .. }) if table == name);
    }
    let misspelt = parse("[log]\nlevle = \"info\"\n");
    std::assert_matches!(misspelt, Err(ConfigError::Parse { .. }));
}

#[test]
fn other_shards_are_named_once_with_endpoints_that_can_be_asked() {
    let entry = |urls: &str| format!("[[shards]]\nshard = 2\nendpoints = [{urls}]\n");
    let good = entry("\"https://a.example\", \"http://b:7100\"");
    let config = parse(&good).unwrap();
    assert_eq!(config.shards[0].endpoints.len(), 2);
    assert_eq!(parse(&config.to_toml()).unwrap().shards, config.shards);
    let commented = config.to_commented_toml("a test", &[]);
    assert_eq!(parse(&commented).unwrap().shards, config.shards);
    std::assert_matches!(
        parse(&good.repeat(2)),
        Err(ConfigError::DuplicateShard { shard: 2, .. })
    );
    for wrong in ["", "\"http://b\"", "\"b:7100\"", "\"unix:b.sock\""] {
        let refused = parse(&entry(wrong));
        std::assert_matches!(refused, Err(ConfigError::Parse { .. }), "{wrong}");
    }
}

#[test]
fn peers_are_listened_for_where_they_reach_this_validator() {
    let directory = tempfile::tempdir().unwrap();
    let mut rng = ChaCha20Rng::seed_from_u64(3);
    let secret = IdentitySecret::generate(&mut rng);
    let passphrase = Passphrase::new("correct horse");
    Keystore::seal_identity(&secret, &passphrase, ScryptCost::DEVNET, &mut rng)
        .write_new(&directory.path().join("identity.json"))
        .unwrap();
    let own = secret.public().to_hex();
    let path = directory.path().join("validator.toml");
    let listener = |text: &str| {
        std::fs::write(&path, text).unwrap();
        let config = Config::read(&path).unwrap_or_else(|error| panic!("{error}"));
        config.listen.peer.to_string()
    };
    let peer = |identity: &str, address: &str| {
        format!("[[peers]]\nidentity = \"{identity}\"\naddress = \"{address}\"\n")
    };
    for (text, expected) in [
        (String::new(), "0.0.0.0:7102"),
        (
            peer(&own, "127.0.0.1:7202") + &peer(KEY, "192.0.2.7:7102"),
            "127.0.0.1:7202",
        ),
        (peer(&own, "node.example.net:7202"), "0.0.0.0:7102"),
        (peer(KEY, "127.0.0.1:7302"), "127.0.0.1:7102"),
        (peer(KEY, "192.0.2.7:7102"), "0.0.0.0:7102"),
        (
            format!(
                "[listen]\npeer = \"0.0.0.0:9\"\n{}",
                peer(&own, "127.0.0.1:7202")
            ),
            "0.0.0.0:9",
        ),
    ] {
        assert_eq!(listener(&text), expected, "{text}");
    }
}

#[test]
fn a_file_that_an_editor_marked_means_the_same() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("validator.toml");
    std::fs::write(&path, "\u{feff}data_dir = \"x\"\r\n").unwrap();
    let config = Config::read(&path).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(config.data_dir, directory.path().join("x"));
}
