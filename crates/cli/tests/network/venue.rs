//! A venue on a market that validators run.

use std::fs::File;
use std::process::Stdio;

use futures_util::future::join_all;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_console::client::{Client, DEADLINE};
use quorate_files::genesis_file;
use quorate_rpc::settlement::v1::SubscribeEventsRequest;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use serde_json::Value;
use tokio::time::timeout;

use crate::committee::{Committee, finished, quorate, telling, until};
use crate::explorer::Explorer;
use crate::invented::certificates;
use crate::layout::UNHURRIED;
use crate::pinned::Pinned;

#[tokio::test(flavor = "multi_thread")]
async fn what_a_venue_has_matched_ends_as_reported_through_a_loss_a_crash_of_the_price_and_one_of_its_own()
 {
    let directory = tempfile::tempdir().unwrap();
    let net = directory.path().join("net");
    let devnet = [
        "devnet",
        "--market",
        "--venue",
        "--lose",
        "1",
        "--seconds",
        "6",
    ];
    let more = ["--json", "--data-dir", net.to_str().unwrap()];
    let devnet = telling(
        &[&devnet[..], &more, &UNHURRIED].concat(),
        "for other terminals",
    );
    let mut market = Committee::at(net.join("shard-1"));
    // As if the first committee had got much further than anybody has heard.
    let [unheard] = certificates(&market.path(""), &market.public(0), [1 << 40]).await;
    let explorer = Explorer::start(&market);
    assert!(explorer.network().contains(r#""pin":{"chain""#));
    let output = devnet.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:?}: {error}", output.status);
    let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
    let count = |name: &str| summary[name].as_u64().unwrap();
    let failed = summary["failed"].as_object().unwrap().values();
    let failed: u64 = failed.map(|count| count.as_u64().unwrap()).sum();
    assert_eq!(count("matched"), count("certified") + failed, "{summary}");
    assert!(count("certified") > 10 && count("void") > 0, "{summary}");
    // Four traders came back after the venue was killed.
    assert!(count("connections") > 4, "{summary}");

    let log = std::fs::read_to_string(market.path("venue/log.txt")).unwrap();
    assert!(log.contains("the market was lost"), "{log}");
    market.run(0);
    market.reach(&[0], 1).await;
    what_is_void_is_told_apart(&market, &unheard);
    let mut beacon = Committee::at(net.join("beacon"));
    beacon.run(0);
    beacon.reach(&[0], 1).await;
    let pinned = Pinned::of(&beacon, &market, 0);
    pinned.after_a_loss(&beacon, &unheard).await;
    // The committee has another key by now.
    assert!(explorer.network().contains(r#""pin":{"network""#));
    let genesis = market.path("genesis.json");
    let error = Explorer::refusal(&genesis, &["--endpoint", &beacon.public(0)]);
    assert!(error.contains("answers for the beacon"), "{error}");
    let own = market.public(0);
    let error = Explorer::refusal(&genesis, &["--endpoint", &own, "--beacon", &own]);
    assert!(
        error.contains("--beacon takes a validator of the beacon"),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_venue_settles_while_others_have_all_subscriptions() {
    let directory = tempfile::tempdir().unwrap();
    let devnet = ["devnet", "--market", "--venue", "--seconds", "12"];
    let more = ["--data-dir", directory.path().to_str().unwrap()];
    let devnet = telling(
        &[&devnet[..], &more, &UNHURRIED].concat(),
        "for other terminals",
    );
    let mut market = Committee::at(directory.path().to_owned());
    // A connection takes no more calls than there are subscriptions.
    let endpoints = [0, 0, 1, 1, 2, 2, 3, 3].map(|index| market.public(index));
    let subscribe = async |endpoint: &String| {
        let service = SettlementServiceClient::new(Client::connect(endpoint).await.ok()?.channel());
        let one = async |_| {
            service
                .clone()
                .subscribe_events(SubscribeEventsRequest::default())
                .await
        };
        Some(join_all((0..128).map(one)).await)
    };
    // Before it starts the venue.
    let pid = Pid::from_raw(devnet.id().try_into().unwrap());
    kill(pid, Signal::SIGSTOP).unwrap();
    let _held = timeout(DEADLINE, join_all(endpoints.iter().map(subscribe))).await;
    kill(pid, Signal::SIGCONT).unwrap();
    let output = devnet.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:?}: {error}", output.status);
    let log = std::fs::read_to_string(market.path("venue/log.txt")).unwrap();
    assert!(log.contains("no endpoint has a subscription left"), "{log}");
    half_a_journal_is_refused(&mut market).await;
    another_genesis_leaves_nothing_behind(&market).await;
}

async fn half_a_journal_is_refused(market: &mut Committee) {
    let journal = market.path("venue/venue-data/journal/0000000000000000.wal");
    let bytes = std::fs::read(&journal).unwrap();
    let mut damaged = bytes.clone();
    damaged[bytes.len() / 2] ^= 1;
    std::fs::write(&journal, damaged).unwrap();
    let error = started_in_vain(market, 3).await;
    assert!(error.contains("is corrupt at byte"), "{error}");
    assert!(error.contains("venue-data away"), "{error}");
    assert!(error.contains("$QUORATE_ENDPOINT are not used"), "{error}");

    std::fs::write(&journal, &bytes[..bytes.len() / 2]).unwrap();
    // It takes a quorum to certify the last heights again.
    (0..3).for_each(|index| market.run(index));
    market.reach(&[0], 1).await;
    let error = started_in_vain(market, 8).await;
    assert!(error.contains("than the journal has"), "{error}");
    assert!(error.contains("venue-data away"), "{error}");
}

/// What a venue says that ends by itself, with this exit code.
async fn started_in_vain(market: &Committee, code: i32) -> String {
    let mut venue = quorate(&["venue", "--exit-with-parent", "--config"]);
    venue.arg(market.path("venue/venue.toml"));
    venue.args(["--endpoint", "unix:unused"]);
    venue.stdin(Stdio::piped()).stdout(Stdio::null());
    let log = market.path("venue/again.txt");
    let mut venue = venue.stderr(File::create(&log).unwrap()).spawn().unwrap();
    let told = || std::fs::read_to_string(&log).unwrap();
    let has_ended = async || venue.try_wait().unwrap().is_some();
    until("the end of the venue", told, has_ended).await;
    let error = told();
    assert_eq!(venue.wait().unwrap().code(), Some(code), "{error}");
    error
}

/// A first start with the genesis of another chain binds no journal to that.
async fn another_genesis_leaves_nothing_behind(market: &Committee) {
    let (data, genesis) = (market.path("venue/venue-data"), market.path("genesis.json"));
    std::fs::remove_dir_all(&data).unwrap();
    let mut other = genesis_file::read(&genesis).unwrap();
    other.name.push('2');
    std::fs::remove_file(&genesis).unwrap();
    genesis_file::write_new(&other, &genesis).unwrap();
    let error = started_in_vain(market, 3).await;
    assert!(error.contains("a validator of another chain"), "{error}");
    assert!(!data.exists());
}

fn what_is_void_is_told_apart(market: &Committee, unheard: &str) {
    let path = |name: &str| market.path(name).display().to_string();
    let (endpoint, void, kept) = (market.public(0), path("void.proof"), path("kept.json"));
    let run = |arguments: &[&str], genesis: &str, code: i32| {
        let at = [
            "--endpoint",
            &endpoint,
            "--genesis",
            &path(genesis),
            "--json",
        ];
        let output = finished(&[arguments, &at].concat());
        let error = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {error}");
        (output.stdout, error)
    };
    for (kind, file, genesis) in [
        ("proof", &void[..], "genesis.json"),
        ("proof", &void, "../beacon/genesis.json"),
        ("certificate", unheard, "genesis.json"),
    ] {
        let (_, note) = run(&[kind, "verify", file], genesis, 0);
        assert!(note.contains("--losses` asks"), "{kind}: {note}");
        let (shown, error) = run(&[kind, "verify", file, "--losses"], genesis, 23);
        assert!(error.contains("is void"), "{kind}: {error}");
        let shown: Value = serde_json::from_slice(&shown).unwrap();
        let went_on = format!("went on above height {}.", shown["error"]["void_above"]);
        assert!(error.contains(&went_on), "{kind}: {error}");
    }
    let follow = ["certificate", "follow", "--after", unheard];
    let (shown, error) = run(&follow, "genesis.json", 23);
    let above = &serde_json::from_slice::<Value>(&shown).unwrap()["error"]["void_above"];
    let go_on = format!("the line of height {above} as the file of --after");
    assert!(error.contains(&go_on), "{error}");
    // Whoever has not undone that is told again.
    for mark in ["", "\u{feff}"] {
        std::fs::write(&kept, [mark.as_bytes(), &shown].concat()).unwrap();
        let follow = ["certificate", "follow", "--after", &kept];
        assert_eq!(run(&follow, "genesis.json", 23).0, shown);
    }
    // What is void is so whatever the beacon anchors, which is away.
    let beacon = Committee::at(market.path("../beacon")).public(0);
    let anchor = ["proof", "verify", &void, "--anchor", &beacon];
    run(&anchor, "genesis.json", 23);
    let (certificate, _) = run(&["certificate", "show"], "genesis.json", 0);
    std::fs::write(&kept, certificate).unwrap();
    let (shown, note) = run(
        &["certificate", "verify", &kept, "--losses"],
        "genesis.json",
        0,
    );
    assert_eq!(note, "");
    let shown: Value = serde_json::from_slice(&shown).unwrap();
    assert!(
        shown["not_void"]["height"].as_u64() >= shown["height"].as_u64(),
        "{shown}"
    );
}
