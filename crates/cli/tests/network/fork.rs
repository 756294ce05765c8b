//! A committee certifies two histories, and somebody finds it out or tells the beacon.

use std::path::Path;

use quorate_node::net::free_address;
use serde_json::{Value, json};

use crate::committee::{Committee, finished, until};
use crate::invented::{certificates, of_epochs};

/// Shard 2 forks in its first term, and the `other` one takes nothing more of it.
pub(crate) async fn report_fork(root: &Path, beacon: &Committee, other: &Committee) {
    let (url, genesis) = (beacon.public(3), beacon.path("genesis.json"));
    let pinned = ["--json", "--genesis", genesis.to_str().unwrap()];
    let ask =
        |url: &str, command: &[&str]| finished(&[&["--endpoint", url], command, &pinned].concat());
    let [first, second] = certificates(&root.join("shard-2"), &url, [1, 1]).await;
    for (url, second, code, says) in [
        (&url, &first, 10, "do not contradict each other"),
        (&other.public(0), &second, 4, "is a validator of shard 1"),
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
    let of_shard = root.join("shard-2/genesis.json").display().to_string();
    let verify = ["certificate", "verify", &first, "--genesis", &of_shard];
    let refused = finished(&[&verify[..], &["--anchor", &url, "--endpoint", &url]].concat());
    let story = String::from_utf8_lossy(&refused.stderr);
    assert_eq!(refused.status.code(), Some(6), "{story}");
    assert!(story.contains("shard 2 has forked"), "{story}");
    let has_answered = async || {
        let listed = ask(&url, &["validator", "list"]);
        let listed: Value = serde_json::from_slice(&listed.stdout).unwrap_or_default();
        listed["stopped"][0]["unanswered"] == json!([])
    };
    until("the other shard's answer", || other.log(1), has_answered).await;
    // With no answer from the other shard, only the beacon can have told of the stop.
    let nobody = format!("http://{}", free_address().unwrap());
    let given = [(0, &url), (1, &nobody), (2, &nobody)].map(|(n, at)| format!("--shard={n}={at}"));
    let shown = ask(&url, &["shard", "status", &given[0], &given[1], &given[2]]);
    let shown: Value = serde_json::from_slice(&shown.stdout).unwrap();
    let stopped = [0, 1].map(|row| &shown["shards"][row]["stopped"]);
    assert_eq!(stopped, [false, true], "{shown}");
    beacon.require_metrics(&[
        r#"quorate_beacon_shard_forked{shard="1"} 0"#,
        r#"quorate_beacon_shard_forked{shard="2"} 1"#,
        r#"quorate_beacon_shard_stopped{shard="1"} 0"#,
        r#"quorate_beacon_shard_stopped{shard="2"} 1"#,
    ]);
}

/// What the shares of a chain that stands alone have signed besides its history is found out, though nobody can be told.
pub(crate) async fn tell_fork(committee: &Committee, endpoint: &str) {
    let places = [(0, 1), (0, 1), (0, 2), (0, 3), (1, 1)];
    let [first, second, next, later, ahead] =
        of_epochs(&committee.path(""), endpoint, places).await;
    let mut forged: Value = serde_json::from_slice(&std::fs::read(&second).unwrap()).unwrap();
    let other: Value = serde_json::from_slice(&std::fs::read(&later).unwrap()).unwrap();
    forged["signature"] = other["signature"].clone();
    let file = committee.path("forged.json").display().to_string();
    std::fs::write(&file, forged.to_string()).unwrap();
    let genesis = committee.path("genesis.json").display().to_string();
    for (command, code, says) in [
        (&["verify", &first][..], 0, ""),
        (&["verify", &first, "--losses"], 6, "has another header"),
        (
            &["follow", "--after", &first, "--to", "2"],
            6,
            "do not follow",
        ),
        (
            &["follow", "--after", &file, "--to", "2"],
            5,
            "forged.json does not",
        ),
        (
            &["follow", "--after", &first, "--to", "1"],
            2,
            "is not above",
        ),
        (&["follow", "--after", &ahead], 11, "is in epoch 0"),
        (&["follow", "--after", "/dev/null"], 3, "begins with --from"),
        (&["report", &first, &second], 6, "this chain has forked"),
        (&["report", &next, &first], 6, "this chain has forked"),
        (&["report", &first, &first], 10, "do not contradict"),
        (&["report", &first, &later], 10, "do not contradict"),
        (&["report", &first, &file], 5, "the second does not verify"),
    ] {
        let at = ["--endpoint", endpoint, "--genesis", &genesis];
        let output = finished(&[&["certificate"], command, &at].concat());
        let story = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{command:?}: {story}");
        assert!(story.contains(says), "{command:?}: {story}");
    }
}
