//! A network's beacon, as operators and wallets meet it.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use quorate_console::client::Client;
use quorate_files::config::{Config, PacingConfig};
use quorate_node::net::free_address;
use quorate_rpc::beacon::v1::GetBeaconRequest;
use serde_json::Value;

use crate::anchor::anchor_files;
use crate::committee::{Committee, finished, leisurely, slow, until};
use crate::db::move_history;
use crate::fork::report_fork;
use crate::layout::{network_with_shared_keys, pace};
use crate::pair::{ALL, Shard, write_swap};
use crate::pinned::Pinned;
use crate::reseat::until_in_epoch;

/// What a refusal by a validator ends with, a proof that proves nothing, and a question that an endpoint does not answer.
const REJECTED: Option<i32> = Some(10);
const UNVERIFIED: Option<i32> = Some(5);
const UNANSWERED: Option<i32> = Some(4);
/// Heights of the beacon until its first draw, and from there to the record if a shard is missing. Newcomers have half of those.
/// At the slow pace that leaves half a minute to join, and more for the shard's next key.
const EPOCH_HEIGHTS: u64 = 120;
const TURN_HEIGHTS: u64 = 400;

struct Beacon {
    committee: Committee,
}

impl Beacon {
    fn start(root: &Path) -> Self {
        let mut committee = Committee::at(root.join("beacon"));
        ALL.iter().for_each(|index| committee.run(*index));
        Self { committee }
    }

    /// Gets to a height that is far off quickly, yet not so quickly that it runs far beyond, and goes on from there slowly.
    async fn hurry_to(&mut self, height: u64) {
        start_again(&mut self.committee, |pacing| {
            (pacing.busy_interval_ms, pacing.idle_interval_ms) = (15, 15);
        });
        self.committee.reach(&[0], height).await;
        start_again(&mut self.committee, slow);
        self.committee.reach(&ALL, height).await;
    }

    /// Waits until it knows the committee that is to sit next in the first shard.
    async fn until_told_of_a_successor(&self) {
        let client = Client::connect(&self.committee.public(0)).await.unwrap();
        let is_told = async || {
            let state = client.beacon().get_beacon(GetBeaconRequest {}).await;
            state.is_ok_and(|state| state.get_ref().shards[0].ready)
        };
        until("the shard's next key", || self.committee.log(0), is_told).await;
    }

    fn path(&self, name: &str) -> String {
        self.committee.path(name).display().to_string()
    }

    /// Runs `quorate validator`, and gives its exit code and JSON.
    fn validator(&self, arguments: &[&str]) -> (Option<i32>, Value) {
        let (endpoint, genesis) = (self.committee.public(0), self.path("genesis.json"));
        let first = ["--json", "--endpoint", &endpoint, "validator"];
        let last = ["--genesis", &genesis];
        let output = finished(&[&first[..], arguments, &last].concat());
        let told = serde_json::from_slice(&output.stdout).unwrap_or_default();
        (output.status.code(), told)
    }

    /// The same, signed by an operator.
    fn as_operator(&self, number: usize, arguments: &[&str]) -> (Option<i32>, Value) {
        let operator = self.path(&format!("operators/{number}.json"));
        let passphrase = self.path("passphrase");
        let keys = ["--operator-keystore", &operator];
        let opened = ["--passphrase-file", &passphrase];
        self.validator(&[arguments, &keys, &opened].concat())
    }
}

/// Kills all validators, and starts them at another pace.
fn start_again(committee: &mut Committee, change: fn(&mut PacingConfig)) {
    ALL.iter().for_each(|index| committee.kill(*index));
    pace(&committee.path(""), change);
    ALL.iter().for_each(|index| committee.run(*index));
}

/// Gives a validator that does not run yet a listener for browsers.
fn listen_http(config: &Path) -> SocketAddr {
    let address = free_address().unwrap();
    let mut read = Config::read(config).unwrap();
    read.listen.http = Some(address);
    std::fs::write(config, read.to_toml()).unwrap();
    address
}

/// Status and body of an answer to a browser.
pub(crate) fn browse(address: SocketAddr, path: &str) -> (String, Vec<u8>) {
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.0\r\nhost: {address}\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n");
    let body = answer.split_off(end.unwrap() + 4);
    let status = String::from_utf8_lossy(&answer);
    (status.split(' ').nth(1).unwrap().to_owned(), body)
}

/// Requires that a wallet which takes the beacon for its shard is told so.
fn require_no_shard(beacon: &Beacon, shard: &Shard) {
    let (url, genesis) = (beacon.committee.public(0), shard.genesis_file());
    let (account, swap) = (shard.account().to_string(), write_swap(shard, shard));
    for (command, hint) in [
        (["account", "show", &account], "endpoint of the right shard"),
        (["atomic", "show", &swap], "or is a beacon"),
    ] {
        let output =
            finished(&[&command[..], &["--endpoint", &url, "--genesis", &genesis]].concat());
        let story = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), UNANSWERED, "{story}");
        assert!(story.contains(hint), "{story}");
    }
}

async fn a_shards_genesis_verifies_rounds(beacon: &Beacon, shard: &Shard) {
    let (endpoint, genesis) = (beacon.committee.public(0), shard.genesis_file());
    let show = ["randomness", "show", "--endpoint", &endpoint];
    let has_a_round = async || finished(&show).status.success();
    until("a round", || beacon.committee.log(0), has_a_round).await;
    let shown = finished(&[&show[..], &["--genesis", &genesis]].concat());
    let text = String::from_utf8_lossy(&shown.stdout);
    assert!(text.contains("that of the beacon in"), "{shown:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_change_the_register_and_its_key_proves_every_shard() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    network_with_shared_keys(root, |rules| {
        (rules.epoch_length, rules.turn_length) = (EPOCH_HEIGHTS, TURN_HEIGHTS);
    });
    pace(&root.join("beacon"), slow);
    let http = listen_http(&root.join("beacon/validator-3/validator.toml"));
    // Hardly any heights pass there by themselves, until its members have named the next ones twice.
    pace(&root.join("shard-1"), |it| it.idle_interval_ms = 2_000);
    let (mut beacon, mut one) = (Beacon::start(root), Shard::start(root, 1));
    beacon.committee.reach(&ALL, 1).await;
    one.committee.reach(&ALL, 1).await;
    require_no_shard(&beacon, &one);
    let status = finished(&["status", "--endpoint", &beacon.committee.public(0)]);
    let status = String::from_utf8(status.stdout).unwrap();
    assert!(status.contains("a network's beacon"), "{status}");

    let folder = root.join("newcomer");
    std::fs::create_dir(&folder).unwrap();
    let passphrase = beacon.path("passphrase");
    let out = folder.display().to_string();
    let new = [
        "keys",
        "new",
        "--json",
        "--out",
        &out,
        "--scrypt-log2",
        "10",
    ];
    let made = finished(&[&new[..], &["--passphrase-file", &passphrase]].concat());
    let made: Value = serde_json::from_slice(&made.stdout).unwrap();
    let newcomer = made["public_key"].as_str().unwrap();

    // The fifth operator has no validator yet.
    let (identity, encryption) = (format!("{out}/identity.json"), format!("{out}/enc.json"));
    let keys = ["--identity-keystore", &identity];
    let encrypted = ["--encryption-keystore", &encryption, "--scrypt-log2", "10"];
    let join = [&["join"][..], &keys, &encrypted].concat();
    let (code, joined) = beacon.as_operator(4, &join);
    assert_eq!((code, &joined["registered"]), (Some(0), &true.into()));
    assert_eq!(beacon.as_operator(0, &join).0, REJECTED, "it is taken");
    assert_eq!(beacon.as_operator(0, &["leave", newcomer]).0, REJECTED);
    let sits = |listed: &Value| {
        let validators = listed["validators"].as_array().unwrap().clone();
        assert_eq!(validators.len(), 5, "{listed}");
        assert_eq!(listed["due_height"].is_u64(), listed["phase"] != "frozen");
        let mut found = validators.iter().filter(|it| it["identity"] == newcomer);
        found.next().unwrap()["shards"] == serde_json::json!([1, 2])
    };
    beacon.hurry_to(EPOCH_HEIGHTS).await;
    let drawn = async || sits(&beacon.validator(&["list"]).1);
    until("the next draw", || beacon.committee.log(0), drawn).await;
    let record = beacon.validator(&["list"]).1["due_height"]
        .as_u64()
        .unwrap();

    a_shards_genesis_verifies_rounds(&beacon, &one).await;

    // One file, from the beacon's key down to a balance.
    let proof = root.join("account.proof").display().to_string();
    let (endpoint, account) = (one.committee.public(1), one.account().to_string());
    let (url, genesis) = (beacon.committee.public(2), one.genesis_file());
    let get = ["--endpoint", &endpoint, "proof", "get", "account", &account];
    let from = ["--out", &proof, "--beacon", &url, "--genesis", &genesis];
    let got = finished(&[&get[..], &from].concat());
    let story = String::from_utf8_lossy(&got.stderr);
    assert!(got.status.success(), "{story}");
    assert!(story.contains("a loss of shard 1 can make"), "{story}");

    let read = std::fs::read_to_string(beacon.path("genesis.json")).unwrap();
    let read: Value = serde_json::from_str(&read).unwrap();
    let network = beacon.validator(&["list"]).1["network"].clone();
    let verify = ["--json", "proof", "verify", &proof];
    let pinned = |key: &Value| {
        let chain = ["--chain", network.as_str().unwrap()];
        let key = ["--beacon-key", key.as_str().unwrap()];
        finished(&[&verify[..], &chain, &key].concat())
    };
    let verified = pinned(&read["group_key"]);
    let verified: Value = serde_json::from_slice(&verified.stdout).unwrap();
    assert_eq!(verified["account"], account.as_str());
    // Certificates of a first committee come with no word of the beacon: the file's own is for their key.
    let (id, key) = (network.as_str().unwrap(), read["group_key"].as_str());
    let losses = ["--losses", "--endpoint", &endpoint, "--chain", id];
    let asked = finished(&[&verify[..], &losses, &["--beacon-key", key.unwrap()]].concat());
    assert!(
        String::from_utf8_lossy(&asked.stdout).contains("not_void"),
        "{asked:?}"
    );
    let of_shard = serde_json::to_value(one.genesis.group_key.to_hex()).unwrap();
    assert_eq!(pinned(&of_shard).status.code(), UNVERIFIED);
    let (chain, key) = (one.genesis.chain_id().to_hex(), of_shard.as_str().unwrap());
    let mistaken = finished(&[&verify[..], &["--chain", &chain, "--group-key", key]].concat());
    assert_eq!(mistaken.status.code(), UNVERIFIED);
    assert!(String::from_utf8_lossy(&mistaken.stderr).contains("--beacon-key KEY"));
    let first_term = root.join("first-term.proof");
    std::fs::copy(&proof, &first_term).unwrap();
    let by_genesis = finished(&[&verify[..], &["--genesis", &genesis]].concat());
    assert!(by_genesis.status.success());

    // Browsers put the same together: a shard's file, and from the beacon what takes the place of its committee's key.
    let alone = root.join("alone.proof").display().to_string();
    let got = finished(&[&get[..], &["--out", &alone, "--genesis", &genesis]].concat());
    assert!(got.status.success());
    let alone = std::fs::read(&alone).unwrap();
    let (status, key) = browse(http, "/proof/key/1");
    assert_eq!(status, "200", "{}", String::from_utf8_lossy(&key));
    // Behind the version stand 1, shard and epoch.
    let rebased = [&alone[..2], &key, &alone[2 + 1 + 4 + 8..]].concat();
    std::fs::write(&proof, rebased).unwrap();
    let verified = pinned(&read["group_key"]);
    let verified: Value = serde_json::from_slice(&verified.stdout).unwrap();
    assert_eq!(verified["account"], account.as_str());
    let (status, told) = browse(http, "/proof/key/3");
    let told = String::from_utf8(told).unwrap();
    assert_eq!(status, "400", "{told}");
    assert!(told.contains("the network has no such shard"), "{told}");

    let pin = Pinned::of(&beacon.committee, &one.committee, 1);
    pin.in_the_first_term();

    // The beacon's own chain is proved like any other.
    let proof = root.join("beacon.proof").display().to_string();
    let get = ["--json", "--endpoint", &url, "proof", "get", "finality"];
    let from = ["--out", &proof, "--genesis", &genesis];
    let got = finished(&[&get[..], &from].concat());
    let story = String::from_utf8_lossy(&got.stderr);
    assert!(got.status.success(), "{story}");
    let got: Value = serde_json::from_slice(&got.stdout).unwrap();
    assert_eq!(got["shard"], 0);

    // Nobody has told the shard anything. It goes over without the newcomer, which has no process.
    beacon.hurry_to(record - TURN_HEIGHTS / 2).await;
    let log = || one.committee.log(1);
    let has_begun = async || log().contains("the key is being reshared");
    until("the word without the newcomer", log, has_begun).await;
    start_again(&mut one.committee, leisurely);
    beacon.until_told_of_a_successor().await;
    beacon.hurry_to(record).await;
    until_in_epoch(&one.committee, &[1], 1).await;
    let status = ["--json", "--endpoint", &endpoint, "epoch", "status"];
    let status = finished(&[&status[..], &["--genesis", &genesis]].concat());
    let status: Value = serde_json::from_slice(&status.stdout).unwrap();
    let members = status["members"].as_array().unwrap();
    assert_eq!(members.len(), 4, "{status}");
    assert!(!members.contains(&newcomer.into()), "{status}");
    assert!(status["record"]["epoch"].is_u64(), "{status}");
    let list = ["validator", "list", "--genesis", &genesis];
    let listed = finished(&[&["--endpoint", &url], &list[..]].concat());
    let listed = String::from_utf8_lossy(&listed.stdout);
    let awaited: Vec<_> = listed
        .lines()
        .filter(|it| it.starts_with("awaited"))
        .collect();
    assert_eq!(awaited, [format!("awaited  {newcomer} in shards 1 2")]);

    // Its key is fresh, and the beacon's word for it makes it no other shard's.
    let show = ["--endpoint", &endpoint, "certificate", "show"];
    let is_vouched = async || {
        let shown = finished(&[&show[..], &["--genesis", &genesis]].concat());
        String::from_utf8_lossy(&shown.stdout).contains("the beacon vouches for the group key")
    };
    until("a fresh key", || one.committee.log(1), is_vouched).await;
    // Whoever takes the endpoint's word verifies the first term too.
    let first = finished(&[&show[..], &["--height", "1"]].concat());
    let story = String::from_utf8_lossy(&first.stderr);
    assert!(first.status.success(), "{story}");
    let of_two = root.join("shard-2/genesis.json").display().to_string();
    one.require_told_apart(1, (&of_two, 2));
    // The beacon's key verifies this shard's certificates, which are not the chain that its file means.
    let own = beacon.path("genesis.json");
    let newest = finished(&[&show[..], &["--json"]].concat());
    let newest: Value = serde_json::from_slice(&newest.stdout).unwrap();
    let height = newest["header"]["height"].to_string();
    let follow = ["certificate", "follow", "--from", &height, "--to", &height];
    let followed = finished(&[&follow[..], &["--endpoint", &endpoint, "--genesis", &own]].concat());
    let story = String::from_utf8_lossy(&followed.stderr);
    assert_eq!(followed.status.code(), Some(5), "{story}");
    assert!(story.contains("an endpoint of the beacon"), "{story}");
    assert!(followed.stdout.is_empty());

    // The beacon hears of it, and waits for the other shard alone, which does not run.
    let waits_for_one = async || {
        let status = ["--json", "--endpoint", &url, "epoch", "status"];
        let status = finished(&[&status[..], &["--genesis", &own]].concat());
        let status: Value = serde_json::from_slice(&status.stdout).unwrap_or_default();
        status["shards"]["missing"] == serde_json::json!([2])
    };
    let story = || beacon.committee.log(2);
    until("the beacon's notice", story, waits_for_one).await;
    beacon.committee.require_metrics(&[
        r#"quorate_beacon_shard_awaited{shard="1"} 1"#,
        r#"quorate_beacon_shard_epoch{shard="2"} 0"#,
    ]);
    let page = beacon.committee.metrics();
    let name = r#"quorate_beacon_shard_epoch{shard="1"} "#;
    let term = page.lines().find_map(|line| line.strip_prefix(name));
    assert!(term.is_some_and(|term| term != "0"), "{term:?}");

    anchor_files(&first_term, &beacon.committee, &one.committee).await;
    pin.in_a_later_term();
    report_fork(root, &beacon.committee, &one.committee).await;
    drop(beacon);
    move_history(&mut one.committee).await;
}
