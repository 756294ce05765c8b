//! A committee certifies two histories, and somebody tells the beacon.

use std::path::Path;

use quorate_console::client::Client;
use quorate_console::keys;
use quorate_crypto::ThresholdPublic;
use quorate_files::genesis_file;
use quorate_files::keystore::Passphrase;
use quorate_types::{Certificate, Decode, Hash32, Height, ValidatorIndex};
use serde_json::{Value, json};

use crate::committee::{Committee, finished, until};

/// Files with two certificates of one height, under the shares in a shard's folder. Their headers are like the first one at `model`.
async fn twins(shard: &Path, model: &str) -> [String; 2] {
    let genesis = genesis_file::read(&shard.join("genesis.json")).unwrap();
    let passphrase = Passphrase::from_file(&shard.join("passphrase")).unwrap();
    let secrets = [0, 1, 2].map(|index| {
        let path = shard.join(format!("validator-{index}/key/share.json"));
        (
            ValidatorIndex(index),
            keys::share(&path, &passphrase).unwrap(),
        )
    });
    let shares: Vec<_> = genesis.members.iter().map(|it| it.share_key).collect();
    let public = ThresholdPublic::parse(&genesis.group_key, &shares, secrets.len()).unwrap();

    let show = ["--json", "certificate", "show", "--height", "1"];
    let shown = finished(&[&show[..], &["--endpoint", model]].concat());
    let mut shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    let client = Client::connect(model).await.unwrap();
    let answer = client.certificate(Some(Height(1))).await.unwrap();
    let mut header = Certificate::from_bytes(&answer.canonical).unwrap().header;
    (header.chain, header.shard) = (genesis.chain_id(), genesis.shard);
    shown["header"]["chain"] = header.chain.to_hex().into();
    shown["header"]["shard"] = header.shard.0.into();
    [1, 2].map(|twin| {
        header.state_root = Hash32([twin; 32]);
        let message = header.hash().signing_bytes();
        let signed = secrets
            .each_ref()
            .map(|(index, it)| (*index, it.sign_share(&message)));
        let signature = public.combine(&message, &signed).unwrap().signature;
        shown["header"]["state_root"] = header.state_root.to_hex().into();
        shown["signing_bytes"] = hex::encode(message).into();
        shown["signature"] = signature.to_hex().into();
        let file = shard.join(format!("twin-{twin}.json"));
        std::fs::write(&file, shown.to_string()).unwrap();
        file.display().to_string()
    })
}

/// Shard 2 forks in its first term, and the `other` one takes nothing more of it.
pub(crate) async fn report_fork(root: &Path, beacon: &Committee, other: &Committee) {
    let (url, genesis) = (beacon.public(3), beacon.path("genesis.json"));
    let pinned = ["--json", "--genesis", genesis.to_str().unwrap()];
    let ask =
        |url: &str, command: &[&str]| finished(&[&["--endpoint", url], command, &pinned].concat());
    let [first, second] = twins(&root.join("shard-2"), &url).await;
    for (url, second, code, says) in [
        (&url, &first, 10, "do not contradict each other"),
        (&other.public(0), &second, 4, "a validator of the beacon"),
    ] {
        let refused = ask(url, &["certificate", "report", &first, second]);
        let story = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(code), "{story}");
        assert!(story.contains(says), "{story}");
    }

    let taken = ask(&url, &["certificate", "report", &first, &second]);
    let story = String::from_utf8_lossy(&taken.stderr);
    assert!(taken.status.success(), "{story}");
    let taken: Value = serde_json::from_slice(&taken.stdout).unwrap();
    assert_eq!(
        (&taken["shard"], &taken["stopped"]),
        (&json!(2), &json!(true))
    );
    let has_answered = async || {
        let listed = ask(&url, &["validator", "list"]);
        let listed: Value = serde_json::from_slice(&listed.stdout).unwrap_or_default();
        listed["stopped"][0]["unanswered"] == json!([])
    };
    until("the other shard's answer", || other.log(1), has_answered).await;
    beacon.require_metrics(&[
        r#"quorate_beacon_shard_forked{shard="1"} 0"#,
        r#"quorate_beacon_shard_forked{shard="2"} 1"#,
        r#"quorate_beacon_shard_stopped{shard="1"} 0"#,
        r#"quorate_beacon_shard_stopped{shard="2"} 1"#,
    ]);
}
