//! A shard that decides atomic transactions is gone for a while; so are one member of each shard, and a client under way. Or it is told
//! to abort before it has heard of one.

use std::process::{Child, Stdio};

use crate::committee::{quorate, until};
use crate::pair::{ALL, FUNDS, Relay, Shard, start_apart, swap};

/// Who is down from the start: f of 3f + 1.
const DOWN: usize = 3;
/// What a client pays from one shard to the other.
const PAID: u64 = 1_000;
/// How long a hold is watched that must not end.
const WATCHED: u64 = 40;

/// Pays from shard 1 to shard 2, and still waits for the arrival when the money has left.
async fn pay(one: &Shard, two: &Shard) -> Child {
    let committee = &one.committee;
    let mut client = quorate(&["--endpoint", &committee.public(0), "tx", "transfer"])
        .arg("--from-key")
        .arg(committee.path("accounts/0.json"))
        .arg("--passphrase-file")
        .arg(committee.path("passphrase"))
        .args(["--genesis", &one.genesis_file()])
        .args(["--to", &two.account().to_string(), "--to-shard", "2"])
        .args(["--amount", &PAID.to_string()])
        .args(["--follow", &two.committee.public(0)])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let left = (FUNDS - PAID - 1).to_string();
    let gone = async || one.shown()["free"][0]["atoms"] == left.as_str();
    until("the payment", || committee.log(1), gone).await;
    assert!(client.try_wait().unwrap().is_none(), "nobody carries yet");
    client
}

/// Requires an exit code and words of a command that the owner on one shard gives there, with the other's signature.
fn answers(
    command: &str,
    shard: &Shard,
    file: &str,
    other: &Shard,
    (code, why): (i32, &str),
) -> Vec<u8> {
    let signature = ["--signature", &other.sign(file)];
    let output = shard.try_atomic(&[command, file, "--from-key"], &signature);
    let story = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{story}");
    assert!(story.contains(why), "{story}");
    output.stdout
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_ends_with_a_cancel() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    let [one, two] = start_apart(root).await;
    let swapped = swap(&one, &two);
    let held = async || one.status(&swapped).as_deref() == Some("held");
    until("the hold", || one.committee.log(2), held).await;

    answers("cancel", &one, &swapped, &two, (2, "only shard 2"));
    let signature = ["--signature", &one.sign(&swapped)];
    let cancelled = two.atomic(&["cancel", &swapped, "--from-key"], &signature);
    assert_eq!(cancelled["status"], "certified", "{cancelled}");

    let _relay = Relay::start([&one, &two], root.join("relay.txt"));
    let left = (FUNDS - 2).to_string();
    let free = async || one.shown()["free"][0]["atoms"] == left.as_str();
    until("the end of the hold", || one.committee.log(1), free).await;
    for shard in [&one, &two] {
        let aborted = async || shard.status(&swapped).as_deref() == Some("aborted");
        until("the abort", || shard.committee.log(2), aborted).await;
    }

    let height = one.committee.highest(&ALL).await;
    one.committee.reach(&ALL, height).await;
    let shown = answers("submit", &one, &swapped, &two, (10, "can never commit"));
    let shown: serde_json::Value = serde_json::from_slice(&shown).unwrap();
    assert_eq!(shown["error"]["never_commits"], true);
    assert_eq!(one.shown()["free"][0]["atoms"], left, "no fee");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_ends_when_who_decides_is_back() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    let [mut one, mut two] = start_apart(root).await;
    one.committee.kill(DOWN);
    two.committee.kill(DOWN);
    let mut client = pay(&one, &two).await;
    client.kill().unwrap();
    client.wait().unwrap();

    let swapped = swap(&one, &two);
    let held = async || one.status(&swapped).as_deref() == Some("held");
    until("the hold", || one.committee.log(2), held).await;
    let deciders = || ALL.into_iter().filter(|index| *index != DOWN);
    deciders().for_each(|index| two.committee.kill(index));

    // The rest of the network goes on, and nobody else decides.
    let _relay = Relay::start([&one, &two], root.join("relay.txt"));
    let height = one.committee.highest(&[0]).await;
    one.committee.reach(&[0, 1, 2], height + WATCHED).await;
    assert_eq!(one.status(&swapped).as_deref(), Some("held"));

    deciders().for_each(|index| two.committee.run(index));
    let ended = async || one.status(&swapped).as_deref() == Some("committed");
    until("the end of the hold", || two.committee.log(2), ended).await;
    let got = (FUNDS + PAID + 30 - 5).to_string();
    let arrived = async || two.shown()["free"][0]["atoms"] == got.as_str();
    until("all that was paid", || two.committee.log(1), arrived).await;

    answers("cancel", &two, &swapped, &one, (10, "is committed"));
    let height = one.committee.highest(&[2]).await;
    one.committee.reach(&[0], height).await;
    let again = answers("submit", &one, &swapped, &two, (0, "had committed already"));
    let again: serde_json::Value = serde_json::from_slice(&again).unwrap();
    assert_eq!(again["had_committed"], true, "{again}");
    // Also if the validator does not take it again.
    let more = ["--signature", &two.sign(&swapped), "--sequence", "99"];
    let refused = one.try_atomic(&["submit", &swapped, "--from-key"], &more);
    assert_eq!(refused.status.code(), Some(10), "{refused:?}");
    let refused: serde_json::Value = serde_json::from_slice(&refused.stdout).unwrap();
    assert_eq!(refused["error"]["had_committed"], true, "{refused}");

    // Once, and not again from whoever comes back.
    one.committee.run(DOWN);
    two.committee.run(DOWN);
    let go_on = async |shard: &Shard| {
        let height = shard.committee.highest(&[0]).await;
        shard.committee.reach(&ALL, height + 20).await;
    };
    tokio::join!(go_on(&one), go_on(&two));
    let left = (FUNDS - PAID - 1 - 2 - 30 + 5 - 2).to_string();
    let shown = [&one, &two].map(Shard::shown);
    assert_eq!(
        shown[0]["free"][0]["atoms"], left,
        "less two submissions' fees"
    );
    let got = (FUNDS + PAID + 30 - 5 - 2).to_string();
    assert_eq!(shown[1]["free"][0]["atoms"], got, "less the cancel's fee");
    for account in shown {
        assert_eq!(account["held"], serde_json::Value::Array(vec![]));
    }
    one.committee.require_no_evidence().await;
    two.committee.require_no_evidence().await;
}

/// So it does at every turn of its committee.
#[tokio::test(flavor = "multi_thread")]
async fn a_payment_is_followed_though_the_validator_there_starts_again() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    let [one, mut two] = start_apart(root).await;
    let mut client = pay(&one, &two).await;
    two.committee.kill(0);
    let _relay = Relay::start([&one, &two], root.join("relay.txt"));
    // Longer than between two looks of the client's.
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    two.committee.run(0);
    assert_eq!(client.wait().unwrap().code(), Some(0));
}
