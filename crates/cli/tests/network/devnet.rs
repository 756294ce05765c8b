//! `quorate devnet`, and the commands that talk to what it runs.

use std::io::{BufRead, BufReader, Lines, Read};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use tempfile::TempDir;

use crate::committee::{Committee, finished, quorate, until};
use crate::layout::UNHURRIED;

fn json(output: &std::process::Output) -> Value {
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{:?}: {error}", output.status);
    serde_json::from_slice(&output.stdout).unwrap()
}

/// The machine must let users have namespaces. In a new one the loopback interface is down.
#[cfg(target_os = "linux")]
#[test]
fn a_devnet_without_ports_says_what_the_system_says() {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new("unshare")
        .args(["--map-root-user", "--net", env!("CARGO_BIN_EXE_quorate")])
        .args(["devnet", "--init-only", "--data-dir"])
        .arg(directory.path())
        .output()
        .unwrap();
    let story = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{story}");
    assert!(
        story.contains("no port of 127.0.0.1 can be used"),
        "{story}"
    );
    assert!(story.contains("(os error "), "{story}");
}

#[test]
fn a_devnet_commits_certifies_and_passes_its_own_checks() {
    let directory = tempfile::tempdir().unwrap();
    let output = quorate(&[
        "devnet",
        "--seconds",
        "3",
        "--load",
        "40",
        "--accounts",
        "8",
        "--json",
        "--data-dir",
    ])
    .arg(directory.path())
    .args(UNHURRIED)
    .stdout(Stdio::piped())
    .stderr(Stdio::piped())
    .output()
    .unwrap();
    let summary = json(&output);
    assert!(String::from_utf8_lossy(&output.stderr).contains("key ceremony"));
    let key = &summary["key_ceremony"];
    assert_eq!(
        (&key["members"], &key["shares_proved"]),
        (&4.into(), &4.into())
    );
    assert!(key["dealings"].as_array().unwrap().len() >= 3, "{key}");
    assert!(summary["accepted"].as_u64() > Some(50), "{summary}");
    assert!(
        summary["certificates_verified"].as_u64() > Some(1),
        "{summary}"
    );
    assert_eq!(summary["accounts_proved"], 8);
    for validator in summary["validators"].as_array().unwrap() {
        assert!(
            validator["transactions"].as_u64() >= summary["accepted"].as_u64(),
            "{summary}"
        );
    }
    let network = std::fs::read(directory.path().join("network.json")).unwrap();
    let network: Value = serde_json::from_slice(&network).unwrap();
    assert_eq!(network["chain_id"], summary["chain_id"]);
    for validator in network["validators"].as_array().unwrap() {
        let pid = validator["pid"].as_u64().unwrap();
        assert!(
            !std::path::Path::new(&format!("/proc/{pid}")).exists(),
            "{pid} still runs"
        );
        for listener in ["public", "admin", "peer", "metrics"] {
            assert!(
                validator[listener].as_str().unwrap().starts_with("http"),
                "{validator}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operators_commands_answer_with_proof() {
    let committee = Committee::start();
    committee.reach(&[0, 1, 2, 3], 1).await;
    let endpoint = committee.public(1);
    let genesis = committee.path("genesis.json").display().to_string();
    let passphrase = committee.path("passphrase").display().to_string();
    let key = |index: usize| {
        committee
            .path(&format!("accounts/{index}.json"))
            .display()
            .to_string()
    };
    let account = |index: usize| {
        let shown = json(&finished(&["keys", "show", &key(index), "--json"]));
        shown["account"].as_str().unwrap().to_owned()
    };
    let pay = |amount: &str, wait: &str| {
        finished(&[
            "--endpoint",
            &endpoint,
            "--json",
            "tx",
            "transfer",
            "--from-key",
            &key(0),
            "--to",
            &account(1),
            "--amount",
            amount,
            "--wait",
            wait,
            "--passphrase-file",
            &passphrase,
            "--genesis",
            &genesis,
        ])
    };
    let paid = json(&pay("1000", "certified"));
    assert_eq!(
        (&paid["status"], &paid["verified"]),
        (&"certified".into(), &true.into())
    );
    let height = paid["height"].as_u64().unwrap();

    let show = [
        "--endpoint",
        &endpoint,
        "--json",
        "account",
        "show",
        &account(1),
        "--genesis",
        &genesis,
    ];
    let shown = json(&finished(&show));
    assert_eq!(shown["free"][0]["atoms"], "1000000001000");
    assert_eq!(shown["verified"], true);
    let absent = "00".repeat(32);
    let none = json(&finished(&[
        "--endpoint",
        &endpoint,
        "--json",
        "account",
        "show",
        &absent,
    ]));
    assert_eq!(
        (&none["exists"], &none["verified"]),
        (&false.into(), &true.into())
    );

    let overdraft = pay("2000000000000", "certified");
    assert_eq!(
        overdraft.status.code(),
        Some(10),
        "{}",
        String::from_utf8_lossy(&overdraft.stderr)
    );

    let height = height.to_string();
    let certificate = finished(&[
        "--endpoint",
        &endpoint,
        "--json",
        "certificate",
        "show",
        "--height",
        &height,
    ]);
    let shown = json(&certificate);
    let file = committee.path("certificate.json");
    std::fs::write(&file, &certificate.stdout).unwrap();
    let file = file.display().to_string();
    let group_key = shown["group_public_key"].as_str().unwrap();
    json(&finished(&[
        "--json",
        "certificate",
        "verify",
        &file,
        "--group-key",
        group_key,
    ]));
    json(&finished(&[
        "--json",
        "certificate",
        "verify",
        &file,
        "--genesis",
        &genesis,
    ]));
    let future = [
        "--endpoint",
        &endpoint,
        "certificate",
        "show",
        "--height",
        "1000000000",
    ];
    assert_eq!(finished(&future).status.code(), Some(4));

    let admin = format!("http://{}", committee.listen(1).admin);
    let status = json(&finished(&["--json", "status", "--admin", &admin]));
    assert_eq!(
        (
            &status["validator"],
            &status["peers"].as_array().unwrap().len()
        ),
        (&1.into(), &3)
    );
    let info = json(&finished(&["--endpoint", &endpoint, "--json", "status"]));
    assert_eq!(info["chain_id"], status["info"]["chain_id"]);
    assert_eq!(info["execution"], "ledger");

    // A certificate of this chain is nothing under another chain's genesis.
    let stranger = Committee::foreign();
    let other = stranger.path("genesis.json").display().to_string();
    let fooled = finished(&["certificate", "verify", &file, "--genesis", &other]);
    assert_eq!(
        fooled.status.code(),
        Some(5),
        "{}",
        String::from_utf8_lossy(&fooled.stderr)
    );
    // Whoever has left a variable from another network is told which file it names.
    let proof = stranger.path("final.proof").display().to_string();
    let get = ["proof", "get", "finality", "--out", &proof];
    json(&finished(
        &[&get[..], &["--json", "--endpoint", &endpoint]].concat(),
    ));
    for command in [&["certificate", "show"][..], &["proof", "verify", &proof]] {
        let at = ["--endpoint", &endpoint, "--genesis", &other];
        let fooled = finished(&[command, &at].concat());
        let told = String::from_utf8_lossy(&fooled.stderr);
        assert_eq!(fooled.status.code(), Some(5), "{told}");
        assert!(
            told.contains(&format!("the genesis file {other}")),
            "{told}"
        );
    }
}

/// A devnet that runs until something ends it.
struct Endless {
    process: Child,
    directory: TempDir,
}

impl Endless {
    fn start() -> Self {
        let directory = TempDir::with_prefix("it's a devnet ").unwrap();
        let process = quorate(&["devnet", "--load", "10", "--accounts", "4", "--data-dir"])
            .arg(directory.path())
            .args(UNHURRIED)
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        Self { process, directory }
    }

    /// The processes of the validators, once all run.
    async fn pids(&self) -> Vec<Pid> {
        let file = self.directory.path().join("network.json");
        until("network.json", String::new, async || file.exists()).await;
        let network: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        let pids = network["validators"].as_array().unwrap().iter();
        pids.map(|validator| Pid::from_raw(validator["pid"].as_i64().unwrap().try_into().unwrap()))
            .collect()
    }

    /// Waits for its first line of progress, and gives the later ones.
    fn until_running(&mut self) -> Lines<BufReader<ChildStderr>> {
        let mut story = BufReader::new(self.process.stderr.take().unwrap()).lines();
        assert!(story.any(|line| line.unwrap().contains("/4 up")));
        story
    }
}

impl Drop for Endless {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

async fn all_gone(pids: Vec<Pid>) {
    for pid in pids {
        // A process that is gone but not waited for has no command line.
        let file = format!("/proc/{pid}/cmdline");
        let gone = || std::fs::read(&file).map_or(true, |line| line.is_empty());
        until("the end of a validator", String::new, async || gone()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_devnet_prints_for_other_terminals_pays_and_verifies() {
    let mut devnet = Endless::start();
    let pids = devnet.pids().await;
    let mut story = BufReader::new(devnet.process.stderr.take().unwrap()).lines();
    let beginning = story.by_ref().map(Result::unwrap).take(60);
    let from_there = beginning.skip_while(|line| line != "for other terminals:");
    let said: Vec<String> = from_there.skip(1).take(4).collect();
    let [exports, payment, certificate, http] = <[String; 4]>::try_from(said).unwrap();
    let typed = |line| crate::committee::typed(&exports, line);
    let paid = json(&typed(&payment));
    assert_eq!(
        (&paid["status"], &paid["verified"]),
        (&"certified".into(), &true.into())
    );
    assert_eq!(paid["fee"], serde_json::json!({ "asset": 0, "atoms": "1" }));
    assert_eq!(json(&typed(&certificate))["verified"], true);
    let (_, http) = http.split_once("proofs from http://").unwrap();
    let (status, _) = crate::beacon::browse(http.parse().unwrap(), "/proof/finality");
    assert!(status.contains("200"), "{status}");

    // Its validators do not outlive a devnet that is killed.
    devnet.process.kill().unwrap();
    devnet.process.wait().unwrap();
    all_gone(pids).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_validator_ends_the_devnet_with_its_own_exit_code() {
    let mut devnet = Endless::start();
    let pids = devnet.pids().await;
    kill(pids[2], Signal::SIGKILL).unwrap();
    let mut story = devnet.process.stderr.take().unwrap();
    let has_ended = async || devnet.process.try_wait().unwrap().is_some();
    until("the end of the devnet", String::new, has_ended).await;
    assert_eq!(devnet.process.wait().unwrap().code(), Some(8));
    let mut text = String::new();
    story.read_to_string(&mut text).unwrap();
    assert!(text.contains("validator-2 ended by itself"), "{text}");
    all_gone(pids).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_c_ends_a_devnet_that_waits_for_a_validator_just_then() {
    let mut devnet = Endless::start();
    let pids = devnet.pids().await;
    let story = devnet.until_running();
    kill(pids[3], Signal::SIGSTOP).unwrap();
    // It asks all for their metrics once a second.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    let own = Pid::from_raw(devnet.process.id().try_into().unwrap());
    kill(own, Signal::SIGINT).unwrap();
    kill(pids[3], Signal::SIGCONT).unwrap();
    let has_ended = async || devnet.process.try_wait().unwrap().is_some();
    until("the end of the devnet", String::new, has_ended).await;
    let story: Vec<String> = story.map(Result::unwrap).collect();
    assert!(devnet.process.wait().unwrap().success(), "{story:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_ctrl_c_ends_a_devnet_whose_checks_wait() {
    let mut devnet = Endless::start();
    let pids = devnet.pids().await;
    let _story = devnet.until_running();
    for pid in &pids[2..] {
        kill(*pid, Signal::SIGSTOP).unwrap();
    }
    let own = Pid::from_raw(devnet.process.id().try_into().unwrap());
    let has_ended = async || {
        kill(own, Signal::SIGINT).unwrap();
        tokio::time::sleep(Duration::from_millis(300)).await;
        devnet.process.try_wait().unwrap().is_some()
    };
    until("the end of the devnet", String::new, has_ended).await;
    let ended = devnet.process.wait().unwrap();
    assert_eq!(ended.signal(), Some(Signal::SIGINT as i32), "{ended}");
    all_gone(pids).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_during_a_key_ceremony_leaves_no_files() {
    for (command, signal) in [
        (&["devnet"][..], Signal::SIGINT),
        (&["bench", "bank"], Signal::SIGINT),
        (&["devnet"], Signal::SIGTERM),
    ] {
        let folder = TempDir::new().unwrap();
        let mut process = quorate(command);
        process.env("TMPDIR", folder.path()).stderr(Stdio::piped());
        let process = process.spawn().unwrap();
        let made = || std::fs::read_dir(folder.path()).unwrap().flatten();
        let log = "validator-3/ceremony.log";
        let has_begun = async || made().any(|network| network.path().join(log).exists());
        until("the key ceremony", String::new, has_begun).await;
        let own = Pid::from_raw(process.id().try_into().unwrap());
        kill(own, signal).unwrap();
        let output = process.wait_with_output().unwrap();
        let (ended, told) = (output.status, String::from_utf8_lossy(&output.stderr));
        assert_eq!(ended.signal(), Some(signal as i32), "{command:?}");
        assert_eq!(
            told.contains("--keep leaves"),
            command == ["devnet"],
            "{told}"
        );
        assert_eq!(made().count(), 0, "{command:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_c_ends_a_bench_that_computes_without_a_pause() {
    let mut process = quorate(&["bench", "ceremony", "--members", "128"])
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let status = format!("/proc/{}/status", process.id());
    let catches_it = async || {
        let status = std::fs::read_to_string(&status).unwrap();
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
        u64::from_str_radix(caught.unwrap().trim(), 16).unwrap() >> (Signal::SIGINT as i32 - 1) & 1
            == 1
    };
    until("the bench's beginning", String::new, catches_it).await;
    let own = Pid::from_raw(process.id().try_into().unwrap());
    kill(own, Signal::SIGINT).unwrap();
    // One that goes on computing ends by another signal.
    for _ in 0..200 {
        if process.try_wait().unwrap().is_none() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
    process.kill().unwrap();
    let ended = process.wait().unwrap();
    assert_eq!(ended.signal(), Some(Signal::SIGINT as i32));
}
