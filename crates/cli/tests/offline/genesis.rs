//! `genesis`, and the files that `devnet --init-only` lays out.

use std::path::Path;
use std::sync::LazyLock;

use quorate_files::config::Config;
use quorate_light::Payee;
use quorate_types::IdentityKey;
use serde_json::{Value, json};

use crate::margin::docs;
use crate::{Desk, laid_out};

/// The genesis file of the devnet that is laid out there.
fn devnet(desk: &Desk) -> Value {
    serde_json::from_str(&std::fs::read_to_string(desk.path("net/genesis.json")).unwrap()).unwrap()
}

/// For those who need nothing of a devnet but its genesis file.
static DEVNET: LazyLock<Value> = LazyLock::new(|| devnet(&laid_out::chain()));

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

#[test]
fn a_devnet_is_laid_out_with_closed_secrets() {
    use std::os::unix::fs::PermissionsExt;
    let desk = laid_out::chain();
    let genesis = devnet(&desk);
    let shown = desk
        .run(&["genesis", "show", "net/genesis.json", "--json"])
        .json();
    assert_eq!(shown["chain_id"], genesis["chain_id"]);
    assert_eq!(
        (&shown["validators"], &shown["quorum"]),
        (&json!(4), &json!(3))
    );
    assert_eq!(shown["allocations"], 3);
    assert_eq!(shown["asset_decimals"], json!({"0": 6}));
    let told = desk.run(&["genesis", "show", "net/genesis.json"]).out;
    assert!(told.contains("number 0 with 6 decimals"), "{told}");
    for index in 0..4 {
        let folder = desk.path("net").join(format!("validator-{index}"));
        for secret in ["identity.json", "key/share.json", "../passphrase"] {
            let mode = std::fs::metadata(folder.join(secret))
                .unwrap()
                .permissions()
                .mode();
            assert_eq!(mode & 0o7777, 0o600, "{secret}");
        }
        let file = format!("net/validator-{index}/identity.json");
        let key = desk.run(&["keys", "show", &file, "--json"]).json()["public_key"].clone();
        assert_eq!(key, genesis["members"][index]["identity"]);
        let file = format!("net/validator-{index}/key/share.json");
        let key = desk.run(&["keys", "show", &file, "--json"]).json()["public_key"].clone();
        assert_eq!(key, genesis["members"][index]["share_key"]);
    }
    let transcript = "net/validator-2/key/transcript.bin";
    let verified = desk.run(&["ceremony", "transcript", "verify", "--json", transcript]);
    assert_eq!(verified.json()["group_key"], genesis["group_key"]);
    let again = desk.run(&["devnet", "--init-only", "--data-dir", "net"]);
    again.fails(3, &["holds a network already"]);
}

#[test]
fn a_devnet_can_be_laid_out_for_other_hosts() {
    let desk = Desk::new();
    let lay_out = |hosts: &str| {
        let fixed = ["devnet", "--init-only", "--accounts", "2", "--data-dir"];
        let own = ["net", "--hosts", hosts, "--busy-interval-ms", "100"];
        desk.run(&[&fixed[..], &own].concat())
    };
    for (hosts, reason) in [
        ("ada,bo,cy", "4 to 128 validators, these are 3"),
        ("ada,bo,cy,bo", "bo stands there twice"),
        ("ada,bo,cy,di:7102", "without a port"),
        ("ada,bo,cy,0.0.0.0", "`0.0.0.0` is no host"),
        ("ada,bo,,di", "`` is no host"),
    ] {
        lay_out(hosts).fails(2, &[reason]);
    }
    let ran = lay_out("ada,bo.example.net,10.0.0.3,[2001:db8::4],ed");
    assert_eq!(ran.code, Some(0), "{}", ran.err);
    let genesis = std::fs::read_to_string(desk.path("net/genesis.json")).unwrap();
    let genesis: Value = serde_json::from_str(&genesis).unwrap();
    let addresses = [
        "ada:7102",
        "bo.example.net:7102",
        "10.0.0.3:7102",
        "[2001:db8::4]:7102",
        "ed:7102",
    ];
    for index in 0..addresses.len() {
        let path = desk.path(&format!("net/validator-{index}/validator.toml"));
        let config = Config::read(&path).unwrap();
        for (position, address) in addresses.iter().enumerate() {
            let peer = &config.peers[position];
            assert_eq!(&peer.address, address);
            let identity = text(&genesis["members"][position]["identity"]);
            assert_eq!(peer.identity.to_hex(), identity);
        }
        assert_eq!(config.pacing.busy_interval_ms, 100);
        let listen = config.listen;
        assert_eq!(listen.public.to_string(), "0.0.0.0:7100");
        assert_eq!(listen.admin.to_string(), "127.0.0.1:7101");
        assert_eq!(listen.peer.to_string(), "0.0.0.0:7102");
        assert_eq!(listen.metrics.to_string(), "0.0.0.0:7103");
    }
}

/// The arguments of `genesis new` for the members of a devnet.
fn arguments(genesis: &Value, out: &str) -> Vec<String> {
    let mut arguments: Vec<String> = [
        "genesis",
        "new",
        "--json",
        "--name",
        "mine",
        "--group",
        "group.json",
        "--out",
        out,
    ]
    .map(str::to_owned)
    .to_vec();
    for member in genesis["members"].as_array().unwrap() {
        arguments.extend(["--member".to_owned(), text(&member["identity"]).to_owned()]);
    }
    arguments
}

fn run(desk: &Desk, arguments: &[String]) -> crate::Ran {
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    desk.run(&arguments)
}

fn write_group(desk: &Desk, genesis: &Value) -> Vec<Value> {
    let members = genesis["members"].as_array().unwrap();
    let shares: Vec<Value> = members
        .iter()
        .map(|member| member["share_key"].clone())
        .collect();
    let group = json!({"group_key": genesis["group_key"], "share_keys": shares});
    desk.write("group.json", &group.to_string(), 0o644);
    shares
}

#[test]
fn a_genesis_is_built_from_public_keys() {
    let desk = Desk::new();
    let devnet = DEVNET.clone();
    write_group(&desk, &devnet);
    let owner = text(&devnet["allocations"][0]["owner"]);
    let mut new = arguments(&devnet, "new.json");
    new.extend([
        "--asset".into(),
        "7:6".into(),
        "--transfer-fee".into(),
        "2".into(),
    ]);
    new.extend([
        "--fee-asset".into(),
        "7".into(),
        "--allocation".into(),
        format!("{owner}:7:1000"),
    ]);
    let made = run(&desk, &new).json();
    assert_eq!(made["quorum"], 3);
    let shown = desk.run(&["genesis", "show", "new.json", "--json"]).json();
    let account = desk.run(&["account", "id", owner, "--json"]).json();
    assert_eq!(shown["first_balances"][0]["account"], account);
    assert_eq!(shown["chain_id"], made["chain_id"]);
    assert_ne!(shown["chain_id"], devnet["chain_id"]);
    run(&desk, &new).fails(3, &["new.json", "exists already"]);
    assert!(Path::new(&desk.path("new.json")).exists());
}

#[test]
fn fees_in_an_asset_that_nobody_has_are_warned_of() {
    let desk = Desk::new();
    write_group(&desk, &DEVNET);
    let owner = text(&DEVNET["allocations"][0]["owner"]);
    for asset in [0, 7] {
        let more =
            format!("--asset 0:6 --asset 7:6 --transfer-fee 2 --allocation {owner}:{asset}:9");
        let mut new = arguments(&DEVNET, &format!("{asset}.json"));
        new.extend(more.split(' ').map(str::to_owned));
        let made = run(&desk, &new);
        assert_eq!(made.code, Some(0), "{}", made.err);
        assert_eq!(made.err.contains("nobody could ever pay"), asset == 7);
    }
}

#[test]
fn a_first_balance_for_a_key_without_a_checksum_is_warned_of() {
    let desk = Desk::new();
    write_group(&desk, &DEVNET);
    let key = text(&DEVNET["allocations"][0]["owner"]);
    let owner = IdentityKey::from_hex(key).unwrap();
    let payee = Payee { owner, sub: 0 };
    let [by_key, by_payee] = [key.to_string(), payee.to_string()].map(|owner| {
        let file = format!("{owner}.json");
        let mut new = arguments(&DEVNET, &file);
        new.extend(["--asset", "0:6", "--allocation", &format!("{owner}:0:9")].map(str::to_owned));
        let made = run(&desk, &new);
        assert_eq!(made.code, Some(0), "{}", made.err);
        (made.err, std::fs::read(desk.path(&file)).unwrap())
    });
    let line = format!("key {key} has the account {}", payee.account());
    assert!(by_key.0.contains(&line), "{}", by_key.0);
    assert!(!by_payee.0.contains("checksum"), "{}", by_payee.0);
    assert_eq!(by_key.1, by_payee.1);
}

#[test]
fn rounds_of_randomness_are_shown_with_a_date_and_slips_in_them_refused() {
    let desk = Desk::new();
    write_group(&desk, &DEVNET);
    let with = |rounds: String| {
        let new = arguments(&DEVNET, "new.json");
        run(&desk, &[new, vec!["--rounds".into(), rounds]].concat())
    };
    let now = quorate_node::time::unix_millis() / 1_000;
    with(format!("3:{now}")).fails(3, &["and then the period"]);
    with(format!("{now}0:3")).fails(3, &["more than ten years from now"]);
    with("1000000000:3".into()).fails(3, &["due already"]);
    with("1767225600:86400".into()).json();
    let shown = desk.run(&["genesis", "show", "new.json"]).out;
    let first = "the first at 1767225600 (Thu, 01 Jan 2026 00:00:00 GMT)";
    assert!(shown.contains(first), "{shown}");
}

#[test]
fn keys_that_do_not_belong_together_are_refused() {
    let desk = Desk::new();
    let devnet = DEVNET.clone();
    let mut shares = write_group(&desk, &devnet);
    let fewer = arguments(&devnet, "a.json");
    run(&desk, &fewer[..fewer.len() - 2]).fails(3, &["4 share keys for 3 members"]);

    shares.swap(0, 1);
    let group = json!({"group_key": devnet["group_key"], "share_keys": shares});
    desk.write("group.json", &group.to_string(), 0o644);
    let swapped = run(&desk, &arguments(&devnet, "b.json"));
    assert_eq!(swapped.code, Some(3), "{}", swapped.err);
    assert!(!desk.path("b.json").exists());

    desk.write(
        "group.json",
        "{\"group_key\": \"00\", \"share_keys\": []}",
        0o644,
    );
    run(&desk, &arguments(&devnet, "c.json")).fails(3, &["group.json"]);
    let mut asset = arguments(&devnet, "d.json");
    asset.extend(["--asset".into(), "seven".into()]);
    run(&desk, &asset).fails(2, &["ID:DECIMALS"]);
}

#[test]
fn a_changed_genesis_is_not_shown_as_good() {
    let desk = Desk::new();
    let genesis = DEVNET
        .to_string()
        .replace("\"transfer_fee\":\"1\"", "\"transfer_fee\":\"0\"");
    desk.write("changed.json", &genesis, 0o644);
    desk.run(&["genesis", "show", "changed.json"])
        .fails(3, &["changed.json", "chain_id"]);
}

#[test]
fn a_market_starts_from_its_settings() {
    let desk = Desk::new();
    let devnet = DEVNET.clone();
    write_group(&desk, &devnet);
    let mut settings = docs("examples/market.toml");
    for whose in ["BRIDGE", "GOVERNANCE", "ORACLE"] {
        let named = ["KEY OF THE ", "KEY OF "].map(|of| format!("{of}{whose}"));
        for name in named {
            settings = settings.replace(&name, text(&devnet["group_key"]));
        }
    }
    desk.write("market.toml", &settings, 0o644);
    let with_market = |out, assets: [&str; 2]| {
        let mut new = arguments(&devnet, out);
        new.extend(["--market".into(), "market.toml".into()]);
        new.extend(assets.map(|asset| format!("--asset={asset}")));
        new
    };
    let made = run(&desk, &with_market("good.json", ["0:6", "1:8"])).json();
    assert_eq!(made["execution"], "market");
    let shown = desk.run(&["genesis", "show", "good.json", "--json"]).json();
    assert_eq!(shown["chain_id"], made["chain_id"]);
    assert_eq!(shown["market"]["oracles"][0]["key"], devnet["group_key"]);
    let bridge = format!("{} makes deposits", text(&devnet["group_key"]));
    assert!(
        desk.run(&["genesis", "show", "good.json"])
            .out
            .contains(&bridge)
    );
    run(&desk, &with_market("bad.json", ["0:8", "1:8"])).fails(3, &["decimals"]);
    desk.write("market.toml", "quote = 0\nbridge = 5", 0o644);
    run(&desk, &with_market("bad.json", ["0:6", "1:8"])).fails(3, &["market.toml", "bridge"]);
}

#[test]
fn a_network_is_bound_with_a_beacon_that_starts_from_its_rules() {
    let desk = laid_out::network();
    let shown = desk.run(&["genesis", "show", "--json", "net/beacon/genesis.json"]);
    assert_eq!(shown.json()["beacon"]["epoch_length"], 77);
    let definition = std::fs::read_to_string(desk.path("net/beacon/ceremony.json")).unwrap();
    let definition: Value = serde_json::from_str(&definition).unwrap();
    let ada = desk.identity("ada");
    let mut rules = docs("examples/beacon.toml")
        .replace("SEED", &"5e".repeat(32))
        .replace("KEY OF ADA", &ada);
    for name in ["bo", "cy", "di"] {
        let key = format!("KEY OF {}", name.to_uppercase());
        rules = rules.replace(&key, &desk.identity(name));
    }
    for (index, member) in (0..).zip(definition["members"].as_array().unwrap()) {
        rules = rules
            .replace(
                &format!("ENCRYPTION KEY {index}"),
                text(&member["encryption_key"]),
            )
            .replace(&format!("IDENTITY {index}"), text(&member["identity"]));
    }
    desk.write("beacon.toml", &rules, 0o644);
    let draw = ["committee", "draw", "beacon.toml", "--json", "--shards"];
    let drawn = desk.run(&[&draw[..], &["2"]].concat()).json();
    assert_eq!(drawn[1]["shard"], 2);
    assert_eq!(drawn[1]["members"].as_array().map(Vec::len), Some(4));
    assert_eq!(drawn[1]["stopped_by"], Value::Null);
    desk.run(&[&draw[..], &["300"]].concat())
        .fails(3, &["shards"]);

    // Two of four members are one operator's: more than f.
    let mark = "\noperator = \"";
    let one = rules.find(mark).unwrap() + mark.len();
    let two = one + rules[one..].find(mark).unwrap() + mark.len();
    let mut greedy = rules.replace("per_operator = 1", "per_operator = 2");
    greedy.replace_range(two..two + ada.len(), &ada);
    desk.write("beacon.toml", &greedy, 0o644);
    let drawn = desk.run(&[&draw[..], &["2"]].concat()).json();
    assert_eq!(drawn[0]["stopped_by"], Value::from(vec![ada.clone()]));
    let overfull = greedy.replace("per_operator = 2", "per_operator = 1");
    let no_spare = "no operator has a place to spare";
    for (rules, warning) in [
        (&greedy, ""),
        (&overfull, "at most 1 validators"),
        (&rules, no_spare),
    ] {
        desk.write("beacon.toml", rules, 0o644);
        let told = desk.run(&[&draw[..], &["2"]].concat()).err;
        assert!(told.contains(warning), "{told}");
        assert_eq!(
            told.lines().count(),
            usize::from(!warning.is_empty()),
            "{told}"
        );
    }

    let new = |shard: &str, folder: &str, more: &[&str]| {
        let transcript = format!("net/{folder}/validator-0/key/transcript.bin");
        let out = format!("{folder}.json");
        let new = ["genesis", "new", "--name", folder, "--shard", shard];
        let from = ["--ceremony", &transcript, "--asset", "0:6", "--out", &out];
        desk.run(&[&new[..], &from, more].concat())
    };
    for (shard, folder) in [("1", "shard-1"), ("2", "shard-2")] {
        let ran = new(shard, folder, &[]);
        assert_eq!(ran.code, Some(0), "{}", ran.err);
    }
    let ran = new("0", "beacon", &["--beacon", "beacon.toml"]);
    assert_eq!(ran.code, Some(0), "{}", ran.err);
    std::fs::create_dir(desk.path("bound")).unwrap();
    let bind = ["genesis", "bind", "--json", "--out", "bound"];
    let files = ["shard-1.json", "shard-2.json", "--beacon", "beacon.json"];
    desk.run(&[&bind[..], &files[..2], &files[3..]].concat())
        .fails(3, &["give it with --beacon"]);
    desk.run(&[&bind[..], &["shard-2.json", "shard-1.json"]].concat())
        .fails(3, &["shard-2.json: shard 2 stands where shard 1 belongs"]);
    assert!(ran.err.contains(no_spare), "{}", ran.err);
    let bound = desk.run(&[&bind[..], &files].concat()).json();
    let beacon = desk.run(&["genesis", "show", "--json", "beacon.json"]);
    assert_eq!(beacon.json()["beacon"]["epoch_length"], 800_000);
    for line in ["stall epochs   3", &format!("operator       {ada}")] {
        assert!(ran.out.contains(line), "{}", ran.out);
    }
    let beacon_key = &beacon.json()["group_key"];
    for file in [
        "bound/shard-1.json",
        "bound/shard-2.json",
        "bound/beacon.json",
    ] {
        let shown = desk.run(&["genesis", "show", "--json", file]).json();
        assert_eq!(shown["network"], bound["network"], "{file}");
        // Whichever file clients are given, they pin the beacon's key.
        let pin = desk.run(&["genesis", "show", "--pin", file]).json();
        assert_eq!(
            pin,
            json!({"network": bound["network"], "groupKey": beacon_key})
        );
        desk.write("pin.json", &pin.to_string(), 0o644);
        desk.run(&["genesis", "show", "pin.json"])
            .fails(3, &["is a pin"]);
    }
    let alone = desk
        .run(&["genesis", "show", "--pin", "shard-2.json"])
        .json();
    let shown = desk
        .run(&["genesis", "show", "--json", "shard-2.json"])
        .json();
    let (chain, key) = (&shown["chain_id"], &shown["group_key"]);
    let expected = json!({"chain": chain, "shard": 2, "epoch": 0, "groupKey": key});
    assert_eq!(alone, expected);

    // A member is told what would keep it from doing its part.
    let member = json!({
        "version": 1,
        "identity_keystore": desk.path("net/shard-1/validator-0/identity.json"),
        "encryption_keystore": desk.path("net/shard-1/validator-0/encryption.json"),
    });
    let moved = "net/shard-1/validator-0/key/member.json";
    desk.write(moved, &member.to_string(), 0o600);
    let with_beacon = [
        "--shard=0=http://127.0.0.1:7300",
        "--shard=0=http://127.0.0.1:7400",
    ];
    for (genesis, more, warning) in [
        ("shard-1.json", &[][..], "bound to no network"),
        ("bound/shard-1.json", &[], "--shard 0=URL"),
        ("bound/shard-1.json", &with_beacon[..1], "for several"),
        ("bound/shard-1.json", &with_beacon, ""),
    ] {
        let new = ["config", "new", "--ceremony", "net/shard-1/validator-0/key"];
        let listeners = ["public", "admin", "metrics"];
        let listeners = listeners.map(|name| format!("--set=listen.{name}=127.0.0.1:0"));
        let listeners = listeners.each_ref().map(String::as_str);
        let ran = desk.run(&[&new[..], &["--genesis", genesis], &listeners, more].concat());
        assert_eq!(ran.code, Some(0), "{}", ran.err);
        assert!(ran.err.contains(warning), "{}", ran.err);
        assert_eq!(ran.err.is_empty(), warning.is_empty(), "{}", ran.err);
        assert_eq!(ran.out.contains("--stand-by"), genesis.starts_with("bound"));
        std::fs::remove_file(desk.path("validator.toml")).unwrap();
    }

    // A validator that nobody may run, an operator's key in the place of an identity, and rules that the shards do not fit.
    let foreign = rules.replace(&format!("\"{ada}\", "), "");
    let member = text(&definition["members"][0]["identity"]);
    let bind = ["genesis", "bind", "--json", "--out", "again"];
    for (rules, warning, refusal) in [
        (foreign, "will refuse beacon.toml", "no operator"),
        (rules.replace(member, &ada), no_spare, member),
        (
            rules.replace("= 667", "= 900"),
            no_spare,
            "`quorum_per_mille`",
        ),
        (
            rules.replace("\"everyone\"\n", "{ drawn = { seats = 16 } }\n"),
            "will refuse",
            "members, not 16",
        ),
    ] {
        desk.write("beacon.toml", &rules, 0o644);
        std::fs::remove_file(desk.path("beacon.json")).unwrap();
        let ran = new("0", "beacon", &["--beacon", "beacon.toml"]);
        assert_eq!(ran.code, Some(0), "{}", ran.err);
        assert!(ran.err.contains(warning), "{}", ran.err);
        desk.run(&[&bind[..], &files].concat())
            .fails(3, &[refusal, "correct beacon.toml"]);
    }
}
