//! The doctor names what is wrong, and has nothing to say against a validator that is well.

use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, SystemTime};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_files::config::Config;
use quorate_files::genesis_file;
use serde_json::Value;

use crate::committee::{Committee, finished, hurried, leisurely, telling, until};

/// What the doctor says of validator 0 with a configuration that differs from its own.
struct Report {
    code: Option<i32>,
    findings: Vec<(String, String)>,
    text: String,
}

impl Report {
    /// Whether a finding of this verdict says so.
    fn has(&self, verdict: &str, part: &str) -> bool {
        let mut findings = self.findings.iter();
        findings.any(|(found, says)| found == verdict && says.contains(part))
    }

    fn names(&self, verdict: &str, part: &str) {
        assert!(self.has(verdict, part), "{verdict}: {part}\n{}", self.text);
        assert!(verdict != "fail" || self.code == Some(20), "{}", self.text);
    }
}

fn doctor(committee: &Committee, plant: impl FnOnce(&mut Config)) -> Report {
    let mut config = Config::read(&committee.config(0)).unwrap();
    plant(&mut config);
    let path = committee.path("validator-0/planted.toml");
    std::fs::write(&path, config.to_toml()).unwrap();
    let output = finished(&["--json", "doctor", "--config", path.to_str().unwrap()]);
    let text = String::from_utf8(output.stdout).unwrap();
    let report: Value = serde_json::from_str(&text).unwrap_or_default();
    let findings = report["findings"].as_array().cloned().unwrap_or_default();
    let part = |finding: &Value, name: &str| finding[name].as_str().unwrap().to_owned();
    let findings = findings.iter();
    Report {
        code: output.status.code(),
        findings: findings
            .map(|finding| (part(finding, "verdict"), part(finding, "says")))
            .collect(),
        text: text + &String::from_utf8(output.stderr).unwrap(),
    }
}

/// An address at which nobody listens.
fn closed() -> SocketAddr {
    let held = TcpListener::bind("127.0.0.1:0").unwrap();
    held.local_addr().unwrap()
}

#[test]
fn what_is_wrong_with_files_and_listeners_is_named() {
    let committee = Committee::lay_out();
    let sound = doctor(&committee, |_| {});
    sound.names("ok", "share and passphrase fit");
    sound.names("ok", "can listen where it must");
    sound.names("fail", "0 of 3 others are where they should be");

    let wrong = doctor(&committee, |config| {
        config.share_keystore = committee.path("validator-1/key/share.json");
    });
    wrong.names(
        "fail",
        "holds the share of member 1, and the identity is member 0",
    );

    let other = committee.path("other-passphrase");
    std::fs::write(&other, "not this one").unwrap();
    std::fs::set_permissions(&other, PermissionsExt::from_mode(0o600)).unwrap();
    let wrong = doctor(&committee, |config| config.passphrase_file = Some(other));
    wrong.names("fail", "the passphrase does not open");
    assert_eq!(wrong.text.matches("does not open").count(), 1, "one fault");

    let stranger = committee.path("accounts/0.json");
    let wrong = doctor(&committee, |config| config.identity_keystore = stranger);
    wrong.names(
        "fail",
        "the committee of epoch 0 does not have the identity",
    );

    let identity = committee.path("validator-0/identity.json");
    std::fs::set_permissions(&identity, PermissionsExt::from_mode(0o644)).unwrap();
    doctor(&committee, |_| {}).names("fail", "others may read it");
    std::fs::set_permissions(&identity, PermissionsExt::from_mode(0o600)).unwrap();

    let held = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = held.local_addr().unwrap();
    let wrong = doctor(&committee, |config| config.listen.public = taken);
    wrong.names(
        "fail",
        &format!("listen.public is {taken}, which another process has"),
    );

    // An address for examples, which no machine has.
    let nowhere = SocketAddr::from(([192, 0, 2, 7], 7102));
    let wrong = doctor(&committee, |config| config.listen.peer = nowhere);
    wrong.names("fail", "this machine does not have the address");

    let wrong = doctor(&committee, |config| {
        config.genesis = committee.path("none.json")
    });
    wrong.names("fail", "cannot read the genesis file");

    // The mark of a validator that has run, and no data.
    let mark = committee.path("validator-0/key/share.json.started");
    std::fs::write(&mark, "").unwrap();
    let empty = doctor(&committee, |_| {});
    empty.names("fail", "the data directory is empty");
    empty.names("fail", "its `keys` has the only share");
    assert!(
        !committee.path("validator-0/data").exists(),
        "nothing is changed"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_wrong_with_peers_and_other_processes_is_named() {
    let mut committee = Committee::lay_out();
    committee.pace(leisurely);
    (1..4).for_each(|index| committee.run(index));
    committee.reach(&[1, 2, 3], 1).await;
    let sound = doctor(&committee, |_| {});
    assert_eq!(sound.code, Some(0), "{}", sound.text);
    sound.names("ok", concat!("version ", env!("CARGO_PKG_VERSION")));
    sound.names("ok", "ms from the peers'");

    let wrong = doctor(&committee, |config| {
        let first = config.peers[1].address.clone();
        config.peers[1].address = std::mem::replace(&mut config.peers[2].address, first);
    });
    wrong.names(
        "fail",
        "is validator 2: are the addresses of 1 and 2 swapped?",
    );

    let mut genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let theirs = genesis.chain_id().to_hex()[..32].to_owned();
    genesis.name = "devnat".into();
    let other = committee.path("other.json");
    genesis_file::write_new(&genesis, &other).unwrap();
    let wrong = doctor(&committee, |config| config.genesis = other);
    wrong.names("fail", &format!("is on chain {theirs}..."));

    let nobody = closed().to_string();
    let wrong = doctor(&committee, |config| config.peers[3].address = nobody);
    wrong.names("warn", "something keeps its port closed");
    assert_eq!(wrong.code, Some(0), "a quorum is there\n{}", wrong.text);

    let wrong = doctor(&committee, |config| {
        config.peers[1].address = "no-such-validator.invalid:7102".into();
    });
    wrong.names("fail", "the name has no address");

    committee.run(0);
    committee.reach(&[0], 1).await;
    let story = || committee.log(0);
    let well = async || {
        let report = doctor(&committee, |_| {});
        let runs = report.has("ok", "the validator runs");
        report.code == Some(0) && runs && !report.has("warn", "get no blocks")
    };
    until("a validator that is well", story, well).await;

    // The same once more, from elsewhere on this machine.
    let elsewhere = |config: &mut Config| {
        let listen = &mut config.listen;
        // Held together, or the system may hand one port out twice.
        let held = [(); 4].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [public, peer, metrics, admin] = held.map(|it| it.local_addr().unwrap());
        (listen.public, listen.peer, listen.metrics) = (public, peer, metrics);
        listen.admin = admin.into();
    };
    doctor(&committee, elsewhere).names("fail", "another process runs on");
    let second = doctor(&committee, |config| {
        elsewhere(config);
        config.data_dir = committee.path("second");
    });
    second.names(
        "fail",
        "another process with this validator's identity takes part at 3 peers",
    );
    // On a slow machine it may have to wait for a height, and nothing else is wrong.
    let after = doctor(&committee, |_| {});
    after.names("ok", "share and passphrase fit");
    let mut faults = after
        .findings
        .iter()
        .filter(|(verdict, _)| verdict == "fail");
    let is_slow = |(_, says): &(String, String)| says.contains("height to be certified");
    assert!(
        faults.all(is_slow),
        "somebody was disturbed\n{}",
        after.text
    );
    committee.require_no_evidence().await;

    let pid = Pid::from_raw(committee.pid(0).try_into().unwrap());
    kill(pid, Signal::SIGSTOP).unwrap();
    // As that of a member who waits for a state.
    let open = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = open.local_addr().unwrap().to_string();
    let paused = doctor(&committee, |config| config.peers[3].address = silent);
    kill(pid, Signal::SIGCONT).unwrap();
    paused.names("fail", "is paused, or hangs");
    paused.names("warn", "the port is open, and nobody answers; it starts");

    committee.kill(0);
    what_keeps_a_store_from_opening_is_named(&committee);
    the_advice_for_a_damaged_store_helps(&mut committee).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_that_runs_is_told_that_it_is_not_ready_or_not_heard() {
    let mut committee = Committee::lay_out();
    committee.run(0);
    let waits = async || doctor(&committee, |_| {}).has("fail", "it waits for 2 of 3 peers");
    until("waiting", || committee.log(0), waits).await;

    // The others look for it at wrong addresses. It reads their blocks.
    let nowhere = TcpListener::bind("127.0.0.1:0").unwrap();
    let wrong = [
        committee.listen(2).peer,
        committee.listen(1).public,
        nowhere.local_addr().unwrap(),
    ];
    let start = |committee: &mut Committee, index, address: SocketAddr| {
        let mut config = Config::read(&committee.config(index)).unwrap();
        config.peers[0].address = address.to_string();
        hurried(&mut config.pacing);
        std::fs::write(committee.config(index), config.to_toml()).unwrap();
        committee.run(index);
    };
    for (index, address) in (1..).zip(wrong) {
        start(&mut committee, index, address);
    }
    let unheard = async || {
        doctor(&committee, |_| {}).has("warn", "peers 1, 2, 3 get no blocks of this validator. If")
    };
    until("being told", || committee.log(0), unheard).await;
    let until_shown = async |committee: &Committee, index, words: &str| {
        let admin = format!("http://{}", committee.listen(index).admin);
        let status = || String::from_utf8(finished(&["status", "--admin", &admin]).stdout).unwrap();
        until(words, status, async || status().contains(words)).await;
    };
    until_shown(&committee, 1, "another validator answers there").await;
    until_shown(&committee, 2, "no listener for peers").await;
    until_shown(&committee, 0, "waits for 2 more of its peers to reach it").await;
    let public = finished(&["status", "--endpoint", &committee.public(0)]).stdout;
    assert!(String::from_utf8(public).unwrap().contains("is not ready"));

    let right = committee.listen(0).peer;
    for (index, words) in [(1, "waits for 1 more of its peers"), (2, "in step")] {
        committee.kill(index);
        start(&mut committee, index, right);
        until_shown(&committee, 0, words).await;
    }
    // Ready, though the last one still looks for it elsewhere.
    let admin = format!("http://{}", committee.listen(0).admin);
    let status = finished(&["--json", "status", "--admin", &admin]).stdout;
    let status: Value = serde_json::from_slice(&status).unwrap();
    let reads = [0, 1, 2].map(|place| status["peers"][place]["reads"].as_bool());
    assert_eq!(reads, [true, true, false].map(Some));
    until_shown(&committee, 0, " connected, does not read").await;
    until_shown(&committee, 3, "disconnected, but reads").await;
}

async fn the_advice_for_a_damaged_store_helps(committee: &mut Committee) {
    let data = committee.path("validator-0/data");
    for name in ["log", "tables.redb", "store-id"] {
        let away = committee.path(&format!("damaged-{name}"));
        std::fs::rename(data.join(name), away).unwrap();
    }
    committee.run_with(0, &["--lost-disk"]);
    let height = committee.highest(&[1, 2, 3]).await;
    committee.reach(&[0], height + 5).await;
    committee.require_no_evidence().await;
}

/// Of a validator that has run, and was killed.
fn what_keeps_a_store_from_opening_is_named(committee: &Committee) {
    let (data, config) = (committee.path("validator-0/data"), committee.config(0));
    let start = |more: &[&str]| {
        let output = finished(&[&["run", "--config", config.to_str().unwrap()], more].concat());
        assert_eq!(output.status.code(), Some(9), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    let tables = std::fs::read(data.join("tables.redb")).unwrap();
    doctor(committee, |_| {}).names("ok", "its tables open");
    let is_same = std::fs::read(data.join("tables.redb")).unwrap() == tables;
    assert!(is_same, "nothing is changed");

    let (unknown, gone) = (
        "the store's identity is missing",
        "the log of this validator is gone",
    );
    let rename = |from, to| std::fs::rename(from, to).unwrap();
    for (names, says) in [
        (&["store-id"][..], unknown),
        (&["log"], gone),
        (&["log", "store-id"], unknown),
    ] {
        for name in names {
            rename(data.join(name), committee.path(name));
        }
        doctor(committee, |_| {}).names("fail", says);
        let story = start(&["--lost-disk"]);
        assert!(story.contains(says), "{story}");
        for name in names {
            assert!(!data.join(name).exists(), "{name} can be put back");
            rename(committee.path(name), data.join(name));
        }
    }

    // A bit of the log's first record, which later ones show to have been durable.
    let segments = std::fs::read_dir(data.join("log")).unwrap();
    let first = segments.map(|it| it.unwrap().path()).min().unwrap();
    let mut log = std::fs::read(&first).unwrap();
    log[64] ^= 1;
    std::fs::write(&first, &log).unwrap();
    let advice = "Move log, tables.redb and store-id out";
    let story = start(&[]);
    assert!(story.contains(advice), "{story}");
    assert!(std::fs::read(&first).unwrap() == log, "nothing is cut");

    rename(data.join("log"), committee.path("log"));
    std::fs::create_dir(data.join("log")).unwrap();
    std::fs::write(data.join("log/.keep"), "").unwrap();
    // The first refusal has all of the advice.
    let refused = finished(&["run", "--config", config.to_str().unwrap()]);
    let story = String::from_utf8(refused.stderr).unwrap();
    assert!(story.contains("tables.redb and store-id"), "{story}");
    doctor(committee, |_| {}).names("fail", gone);

    std::fs::write(data.join("tables.redb"), &tables[..50_000]).unwrap();
    doctor(committee, |_| {}).names("fail", advice);
    let story = start(&["--lost-disk"]);
    assert!(story.contains(advice), "{story}");
}

#[test]
fn what_passes_just_after_a_turn_is_no_fault() {
    let committee = Committee::lay_out();
    let taken = TcpListener::bind(committee.listen(0).public).unwrap();
    let term = committee.path("validator-0/data/term");
    std::fs::create_dir_all(term.parent().unwrap()).unwrap();
    // However slowly the doctor starts.
    let soon = SystemTime::now() + Duration::from_secs(60);
    File::create(&term).unwrap().set_modified(soon).unwrap();
    let config = committee.config(0).display().to_string();
    let doctor = telling(&["doctor", "--config", &config], "looking again");
    drop(taken);
    let report = String::from_utf8(doctor.wait_with_output().unwrap().stdout).unwrap();
    assert!(report.contains("can listen where it must"), "{report}");
}
