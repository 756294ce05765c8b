//! Money between two shards, whoever is killed.

use std::process::{Command, Output, Stdio};

use quorate_files::config::{Config, PacingConfig};
use quorate_node::net::free_address;
use serde_json::Value;

use crate::captured::require_found_out;
use crate::committee::{finished, hurried, quorate, until};
use crate::layout::pace;
use crate::pair::{ALL, FUNDS, Relay, Shard, lay_out_apart, run, start, swap};

/// Pays 1,000 atoms from shard 1 to shard 2, by way of one validator of the first, and waits until they are there.
fn pay(one: &Shard, two: &Shard, by: usize) -> Output {
    payment(one, two, by).output().unwrap()
}

fn payment(one: &Shard, two: &Shard, by: usize) -> Command {
    let mut command = transfer(one, two, by);
    command.args(["--to-shard", "2", "--follow", &two.committee.public(3)]);
    command
}

/// It does not say yet on which shard the account is.
fn transfer(one: &Shard, two: &Shard, by: usize) -> Command {
    let (genesis, to) = (one.genesis_file(), two.account().to_string());
    let (key, passphrase) = (
        one.committee.path("accounts/0.json").display().to_string(),
        one.committee.path("passphrase").display().to_string(),
    );
    let url = one.committee.public(by);
    let mut command = quorate(&[
        "--json",
        "--endpoint",
        &url,
        "tx",
        "transfer",
        "--from-key",
        &key,
        "--passphrase-file",
        &passphrase,
        "--genesis",
        &genesis,
        "--to",
        &to,
        "--amount",
        "1000",
    ]);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_leaves_a_validator_that_hears_nobody() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    lay_out_apart(root);
    pace(root, hurried);
    Shard::start(root, 1).committee.reach(&ALL, 200).await;
    pace(root, |pacing| *pacing = PacingConfig::resting());
    let [mut one, mut two] = run(root).await;
    // It answers from what it has stored, and nobody's address is right any more, nor is its own.
    one.committee.kill(0);
    let path = one.committee.config(0);
    let mut config = Config::read(&path).unwrap();
    config.listen.peer.set_port(0);
    for peer in &mut config.peers {
        peer.address = "127.0.0.1:9".into();
    }
    std::fs::write(&path, config.to_toml()).unwrap();
    one.committee.run(0);
    one.committee.reach(&[0], 1).await;

    // Nobody carries yet, and whom the payer follows goes away.
    let paying = payment(&one, &two, 1).spawn().unwrap();
    let left = (FUNDS - 1000 - 1).to_string();
    let is_paid = async || one.shown()["free"][0]["atoms"] == left;
    until("the payment", || one.committee.log(1), is_paid).await;
    two.committee.kill(3);
    let failed = paying.wait_with_output().unwrap();
    let story = String::from_utf8_lossy(&failed.stderr);
    assert_eq!(failed.status.code(), Some(4), "{story}");
    assert!(story.contains("--sequence 0"), "{story}");
    let failed: Value = serde_json::from_slice(&failed.stdout).unwrap();
    assert_eq!(failed["error"]["certified"], true);
    two.committee.run(3);
    two.committee.reach(&[3], 1).await;

    // The relay is told of it first.
    let _relay = Relay::start([&one, &two], root.join("relay.txt"));
    let mut again = payment(&one, &two, 1);
    let paid = again.args(["--sequence", "0"]).output().unwrap();
    let story = String::from_utf8_lossy(&paid.stderr);
    assert!(paid.status.success(), "{story}");
    let paid: Value = serde_json::from_slice(&paid.stdout).unwrap();
    assert_eq!(paid["arrived"]["free"], (FUNDS + 1000).to_string());
    assert_eq!(one.shown()["free"][0]["atoms"], left);
}

#[tokio::test(flavor = "multi_thread")]
async fn money_crosses_whoever_is_killed() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    let [mut one, mut two] = start(root).await;

    // A payment by hand, which the validators carry. One of those who would is dead.
    two.committee.kill(0);
    let paid = pay(&one, &two, 0);
    let story = String::from_utf8_lossy(&paid.stderr);
    assert!(paid.status.success(), "{story}");
    let paid: Value = serde_json::from_slice(&paid.stdout).unwrap();
    assert_eq!(paid["arrived"]["free"], (FUNDS + 1000).to_string());
    assert_eq!(paid["fee"]["atoms"], "1", "{paid}");
    let posted = payment(&one, &two, 0).arg("--post").output().unwrap();
    let story = String::from_utf8_lossy(&posted.stderr);
    assert!(story.contains("has no market"), "{story}");
    let astray = transfer(&one, &two, 0)
        .arg("--to-shard=3")
        .output()
        .unwrap();
    let story = String::from_utf8_lossy(&astray.stderr);
    assert_eq!(astray.status.code(), Some(10), "{story}");
    assert!(
        story.contains("no shard 3: its shards are 1 to 2"),
        "{story}"
    );

    let genesis = one.genesis_file();
    two.require_told_apart(1, (&genesis, 1));

    // Who decides is gone, and the shard that holds the money is killed as a whole.
    [1, 2, 3]
        .iter()
        .for_each(|index| two.committee.kill(*index));
    let swapped = swap(&one, &two);
    // The validator that is asked may be a moment behind the one that took it.
    until(
        "the hold",
        || one.committee.log(2),
        async || one.status(&swapped).as_deref() == Some("held"),
    )
    .await;
    // Balances are shown with their proof, which comes a little later.
    until(
        "a proof of the hold",
        || one.committee.log(2),
        async || one.shown()["held"][0]["atoms"] == "30",
    )
    .await;
    ALL.iter().for_each(|index| one.committee.kill(*index));
    ALL.iter().for_each(|index| one.committee.run(*index));
    until(
        "the hold after a restart",
        || one.committee.log(2),
        async || one.status(&swapped).as_deref() == Some("held"),
    )
    .await;

    // They know nothing of what they carried before, and one is killed under way.
    ALL.iter().for_each(|index| two.committee.run(*index));
    until(
        "the decision",
        || two.committee.log(2),
        async || two.status(&swapped).as_deref() == Some("committed"),
    )
    .await;
    one.committee.kill(3);
    until(
        "the end of the hold",
        || one.committee.log(2),
        async || one.status(&swapped).as_deref() == Some("committed"),
    )
    .await;
    one.committee.run(3);
    // Balances are asked of other validators, which may be a moment behind.
    for (shard, before) in [(&one, FUNDS - 1000 - 1 - 2 - 30), (&two, FUNDS + 1000)] {
        let has_changed = async || {
            let shown = shard.shown();
            let atoms = shown["free"][0]["atoms"].as_str();
            atoms.is_some_and(|atoms| atoms != before.to_string())
        };
        until("the swap's proof", || shard.committee.log(1), has_changed).await;
    }

    // Once, and to the atom: fees are 1 for the payment and 2 for the swap.
    let (paid, got) = (one.shown(), two.shown());
    assert_eq!(
        paid["free"][0]["atoms"],
        (FUNDS - 1000 - 1 - 2 - 30 + 5).to_string()
    );
    assert_eq!(got["free"][0]["atoms"], (FUNDS + 1000 + 30 - 5).to_string());
    assert_eq!(
        (&paid["held"], &paid["lock_version"]),
        (&Value::Array(vec![]), &Value::from(2))
    );

    for shard in [&one, &two] {
        let height = shard.committee.highest(&ALL).await;
        shard.committee.reach(&[0], height).await;
    }
    let status = ["--json", "shard", "status", "--genesis", &genesis];
    let listeners =
        [&one, &two].map(|shard| format!("{}={}", shard.genesis.shard, shard.committee.public(0)));
    let asked = ["--shard", &listeners[0], "--shard", &listeners[1]];
    let shown = finished(&[&status[..], &asked].concat());
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    let age = shown["shards"][0]["certified"]["age_seconds"].as_u64();
    assert!(age.is_some_and(|age| age < 3_600), "{shown}");
    for (channel, (from, to)) in [(1, 2), (2, 1)].into_iter().enumerate() {
        let channel = &shown["channels"][channel];
        assert_eq!(
            (&channel["from"], &channel["to"]),
            (&from.into(), &to.into())
        );
        assert!(channel["sent"].as_u64() > Some(0), "{shown}");
        assert_eq!(
            (&channel["arrived"], &channel["under_way"]),
            (&channel["sent"], &0.into())
        );
    }
    let nobody = format!("2=http://{}", free_address().unwrap());
    let asked = ["--shard", &listeners[0], "--shard", &nobody];
    let story = String::from_utf8(finished(&[&status[..], &asked].concat()).stderr).unwrap();
    assert!(story.contains("there? (--shard SHARD=URL)"), "{story}");
    let mixed_up = format!("2={}", one.committee.public(0));
    let asked = ["--shard", &listeners[0], "--shard", &mixed_up];
    for command in [&status[..], &["audit", "--genesis", &genesis]] {
        let refused = finished(&[command, &asked].concat());
        let story = String::from_utf8(refused.stderr).unwrap();
        assert_eq!(refused.status.code(), Some(5), "{story}");
        let names = "names shard 1 of this network, not shard 2";
        assert!(story.contains(names), "{story}");
    }
    // What one shard proved is checked under the genesis file of the other, which has the keys of both.
    let (url, proof) = (two.committee.public(0), root.join("two.proof"));
    let (proof, two_genesis) = (proof.display().to_string(), two.genesis_file());
    let get = [
        "--endpoint",
        &url,
        "proof",
        "get",
        "finality",
        "--out",
        &proof,
    ];
    let got = finished(&[&get[..], &["--genesis", &two_genesis]].concat());
    let story = String::from_utf8_lossy(&got.stderr);
    assert!(got.status.success(), "{story}");
    let told: Vec<&str> = story.lines().collect();
    std::assert_matches!(told[..], [only] if only.starts_with("note: a loss of shard 2"));
    let verify = ["--json", "proof", "verify", &proof, "--genesis", &genesis];
    let verified = finished(&verify);
    std::fs::remove_file(&proof).unwrap();
    let got = finished(&[&get[..], &["--genesis", &genesis]].concat());
    for output in [&verified, &got] {
        let story = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{story}");
        assert!(story.contains("proved of shard 2, and"), "{story}");
    }
    let verified: Value = serde_json::from_slice(&verified.stdout).unwrap();
    assert_eq!(verified["shard"], 2);

    let lines = root.join("lines");
    std::fs::create_dir(&lines).unwrap();
    let folder = lines.display().to_string();
    let audit = ["--json", "audit", "--genesis", &genesis];
    let asked = [
        "--shard",
        &listeners[0],
        "--shard",
        &listeners[1],
        "--save",
        &folder,
    ];
    let audited = finished(&[&audit[..], &asked].concat());
    let story = String::from_utf8_lossy(&audited.stderr);
    assert!(audited.status.success(), "{story}");
    let audited: Value = serde_json::from_slice(&audited.stdout).unwrap();
    assert_eq!(audited["assets"][0]["supply"], (FUNDS * 8).to_string());
    let time = audited["shards"][0]["timestamp_ms"].as_u64();
    assert!(time.unwrap() > 0, "{audited}");

    // The same from files, and not from files that were touched.
    let offline = [&audit[..], &["--lines", &folder]].concat();
    assert!(finished(&offline).status.success());
    let line = lines.join("supply-2.json");
    let text = std::fs::read_to_string(&line).unwrap();
    let at = text.find("\"supply\": \"").unwrap() + 200;
    let digit = if &text[at..=at] == "0" { "1" } else { "0" };
    let forged = [&text[..at], digit, &text[at + 1..]].concat();
    std::fs::write(&line, forged).unwrap();
    assert_eq!(finished(&offline).status.code(), Some(5));
    std::fs::write(&line, text).unwrap();
    require_found_out(&one, &two, &lines).await;

    // A shard that does not answer is named, and the others are shown.
    ALL.iter().for_each(|index| one.committee.kill(*index));
    let shown = finished(
        &[
            &status[..],
            &["--shard", &listeners[0], "--shard", &listeners[1]],
        ]
        .concat(),
    );
    assert_eq!(shown.status.code(), Some(4));
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    assert!(shown["shards"][0]["trouble"].is_string(), "{shown}");
    assert!(
        shown["shards"][1]["certified"]["height"].is_u64(),
        "{shown}"
    );
}
