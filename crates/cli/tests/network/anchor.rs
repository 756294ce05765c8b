//! Somebody who holds a file has the beacon anchor it.

use std::path::Path;

use quorate_console::beacon::read_network;
use quorate_console::client::Client;
use quorate_rpc::beacon::v1::GetBeaconRequest;
use serde_json::Value;

use crate::committee::{Committee, finished};

/// Anchors a `proof` of the first term of shard 1, which is in a later one, and a certificate of now.
pub(crate) async fn anchor_files(proof: &Path, beacon: &Committee, shard: &Committee) {
    let path = |committee: &Committee, name: &str| committee.path(name).display().to_string();
    let (own, beacons) = (path(shard, "genesis.json"), path(beacon, "genesis.json"));
    let (at_shard, at_beacon) = (shard.public(1), beacon.public(1));
    let run = |command: &[&str], endpoint: &str, genesis: &str| {
        let at = ["--json", "--endpoint", endpoint, "--genesis", genesis];
        let output = finished(&[command, &at].concat());
        let story = String::from_utf8_lossy(&output.stderr).into_owned();
        (output.status.code(), output.stdout, story)
    };
    let keep = |name: &str, endpoint: &str, genesis: &str, more: &[&str]| {
        let show = [&["certificate", "show"], more].concat();
        std::fs::write(shard.path(name), run(&show, endpoint, genesis).1).unwrap();
        path(shard, name)
    };
    let newest = keep("newest.json", &at_shard, &own, &[]);
    let proof = proof.to_str().unwrap();

    for (kind, file) in [("certificate", &newest[..]), ("proof", proof)] {
        let anchor = [kind, "verify", file, "--anchor", &at_beacon];
        let (code, shown, story) = run(&anchor, &at_shard, &own);
        assert_eq!(code, Some(0), "{story}");
        let shown: Value = serde_json::from_slice(&shown).unwrap();
        let height = shown["not_void"]["height"].as_u64();
        assert!(height >= shown["height"].as_u64(), "{shown}");
        assert!(shown["not_void"]["anchored_at"].is_u64(), "{shown}");
        let client = Client::connect(&at_beacon).await.unwrap();
        let state = client.beacon().get_beacon(GetBeaconRequest {}).await;
        let anchored = state.unwrap().get_ref().shards[0].anchored_height;
        assert!(anchored >= height, "{anchored:?}: {shown}");
    }

    // The beacon's key is enough, though the committee that answers has another key than the file's.
    let network = read_network(Path::new(&own)).unwrap();
    let (id, key) = (network.id(), network.beacon.unwrap().group_key);
    let pinned = ["--chain", &id.to_hex(), "--beacon-key", &key.to_hex()];
    let anchor = ["proof", "verify", proof, "--anchor", &at_beacon];
    let output = finished(&[&anchor[..], &pinned, &["--endpoint", &at_shard]].concat());
    let story = String::from_utf8_lossy(&output.stderr);
    let shown = String::from_utf8_lossy(&output.stdout);
    assert!(shown.contains("never will be"), "{shown}{story}");

    let first = keep("first.json", &at_shard, &own, &["--height", "1"]);
    let of_beacon = keep("beacon.json", &at_beacon, &beacons, &[]);
    // The beacon is never lost.
    let verify = ["certificate", "verify", &of_beacon];
    let (code, _, story) = run(&verify, &at_beacon, &beacons);
    assert_eq!((code, &story[..]), (Some(0), ""));
    let mistaken = |command: &[&str], endpoint: &str, expected: i32, says: &str| {
        let (code, _, story) = run(command, endpoint, &beacons);
        assert_eq!(code, Some(expected), "{command:?}: {story}");
        assert!(story.contains(says), "{command:?}: {story}");
    };
    let losses = ["proof", "verify", proof, "--losses"];
    mistaken(&losses, &at_beacon, 2, "a validator of that shard");
    let anchor = ["proof", "verify", proof, "--anchor", &at_shard];
    mistaken(&anchor, &at_shard, 4, "a validator of the beacon");
    let anchor = ["certificate", "verify", &of_beacon, "--anchor", &at_beacon];
    mistaken(&anchor, &at_beacon, 2, "leave --anchor out");
    let verify = ["certificate", "verify", &first];
    mistaken(&verify, &at_shard, 5, "give the genesis file of shard 1");
}
