//! A newcomer is told of its mistakes before anybody names it.

use std::net::TcpListener;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_console::change::progress;
use quorate_console::client::Client;
use quorate_files::config::Config;
use quorate_node::net::free_address;
use quorate_types::{Encode, Epoch};

use crate::committee::{Committee, ended, finished, leisurely, quorate, until};
use crate::forger::forger;
use crate::handover::{identity, run};

/// The newcomer takes the place of the last validator of `own`, with that chain's genesis file.
fn configure(own: &Committee, enrol_at: &str, public: &TcpListener) {
    configure_at_cost(own, enrol_at, public, 8);
}

/// The same, with keys that are sealed so hard.
fn configure_at_cost(own: &Committee, enrol_at: &str, public: &TcpListener, scrypt_log2: u8) {
    std::fs::remove_dir_all(own.path("validator-3")).unwrap();
    std::fs::create_dir(own.path("validator-3")).unwrap();
    let [genesis, out] = [own.path("genesis.json"), own.config(3)];
    let files = [&genesis, &out].map(|file| file.to_str().unwrap());
    let join = finished(&[
        "config",
        "join",
        &format!("--scrypt-log2={scrypt_log2}"),
        &format!("--genesis={}", files[0]),
        &format!("--out={}", files[1]),
        &format!("--enrol-at={enrol_at}"),
        &format!("--address={}", free_address().unwrap()),
        &format!("--set=listen.public={}", public.local_addr().unwrap()),
        "--set=listen.admin=unix:admin.sock",
        "--set=listen.metrics=127.0.0.1:0",
    ]);
    let story = String::from_utf8_lossy(&join.stderr);
    assert!(join.status.success(), "{story}");
    let socket = own.path("validator-3/admin.sock");
    let told = String::from_utf8(join.stdout).unwrap();
    assert!(told.contains(socket.to_str().unwrap()), "{told}");
}

/// The doctor's line on where the newcomer enrols.
fn enrolling(own: &Committee) -> String {
    let doctor = finished(&["doctor", "--config", own.config(3).to_str().unwrap()]);
    let said = String::from_utf8(doctor.stdout).unwrap();
    let is_it = |line: &&str| line.split_whitespace().nth(1) == Some("enrolling");
    said.lines().find(is_it).expect(&said).to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn another_chain_a_wrong_listener_and_a_taken_port_are_named() {
    let mut own = Committee::lay_out();
    let mut other = Committee::foreign();
    for committee in [&mut own, &mut other] {
        committee.run(0);
        let answers = async || committee.head(0).await.is_some();
        until("an answer", || committee.log(0), answers).await;
    }
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();

    configure(&own, &own.public(0), &taken);
    let line = enrolling(&own);
    assert!(line.starts_with("ok"), "{line}");

    configure(&own, &format!("http://{}", own.listen(0).admin), &taken);
    let line = enrolling(&own);
    assert!(
        line.starts_with("FAIL") && line.contains("public listener"),
        "{line}"
    );

    configure(&own, &other.public(0), &taken);
    let line = enrolling(&own);
    assert!(
        line.starts_with("FAIL") && line.contains("this genesis file makes"),
        "{line}"
    );
    own.run_with(3, &["--stand-by"]);
    for warning in [
        "it is on another chain",
        "listen.public cannot be listened on",
    ] {
        let is_it = |line: &str| line.contains("WARN") && line.contains(warning);
        let story = || own.log(3);
        until(warning, story, async || story().lines().any(is_it)).await;
    }
}

/// It has opened no store and needs no port, but both would make and destroy keys there.
#[tokio::test(flavor = "multi_thread")]
async fn one_process_stands_by_on_a_data_directory() {
    let mut own = Committee::lay_out();
    let public = TcpListener::bind("127.0.0.1:0").unwrap();
    configure(&own, &own.public(0), &public);
    let data = Config::read(&own.config(3)).unwrap().data_dir;
    let starts = |own: &Committee| own.log(3).matches("cannot enrol at").count();
    own.run_with(3, &["--stand-by"]);
    until("a start", || own.log(3), async || starts(&own) > 0).await;

    let log = own.path("second.txt");
    let mut second = quorate(&["run", "--stand-by", "--exit-with-parent", "--config"]);
    second.arg(own.config(3)).stdin(Stdio::piped());
    let second = second.stderr(std::fs::File::create(&log).unwrap()).spawn();
    assert_eq!(ended(second.unwrap()).await, Some(9));
    let story = std::fs::read_to_string(log).unwrap();
    let refusal = format!("another process runs on {}", data.display());
    assert!(story.contains(&refusal), "{story}");
    for command in [&["prune"][..], &["import", "chain.export"]] {
        let mut db = quorate(&[&["db"], command, &["--config"]].concat());
        let refused = db.arg(own.config(3)).output().unwrap();
        assert_eq!(refused.status.code(), Some(17), "{refused:?}");
    }

    own.kill(3);
    let before = starts(&own);
    own.run_with(3, &["--stand-by"]);
    let has_started = async || starts(&own) > before;
    until("the next start", || own.log(3), has_started).await;
}

/// A pause stands for a machine on which sealing a key takes longer than an endpoint may.
#[tokio::test(flavor = "multi_thread")]
async fn the_time_that_sealing_a_key_takes_is_not_the_endpoints() {
    let mut own = Committee::lay_out();
    own.pace(leisurely);
    (0..3).for_each(|index| own.run(index));
    own.reach(&[0], 1).await;
    let (endpoint, public) = (own.public(0), TcpListener::bind("127.0.0.1:0").unwrap());
    configure_at_cost(&own, &endpoint, &public, 17);
    let config = Config::read(&own.config(3)).unwrap();
    let newcomer = identity(&config.identity_keystore).to_hex();
    for index in 0..2 {
        let identity = format!("validator-{index}/identity.json");
        let next = ["epoch", "next", "--identity-keystore", &identity];
        let whom = ["--join", &newcomer, "--endpoint", &endpoint];
        run(&own, &[&next[..], &whom].concat());
    }

    own.run_with(3, &["--stand-by"]);
    let has = |ending: &str| {
        let files = std::fs::read_dir(config.data_dir.join("keys"));
        let mut files = files.into_iter().flatten().flatten();
        files.any(|file| file.path().extension().is_some_and(|it| it == ending))
    };
    until("sealing", || own.log(3), async || has("sealing")).await;
    let pid = Pid::from_raw(i32::try_from(own.pid(3)).unwrap());
    kill(pid, Signal::SIGSTOP).unwrap();
    tokio::time::sleep(Duration::from_secs(6)).await;
    let before = own.log(3).len();
    kill(pid, Signal::SIGCONT).unwrap();
    let story = || own.log(3).split_off(before);
    let is_enrolled = async || own.log(3).contains("enrolled for the next committee");
    until("an enrolment", story, is_enrolled).await;
    assert!(!story().contains("cannot enrol"), "{}", story());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newcomer_enrols_for_no_epoch_but_the_next() {
    let mut own = Committee::lay_out();
    own.run(0);
    let answers = async || own.head(0).await.is_some();
    until("an answer", || own.log(0), answers).await;
    configure(
        &own,
        &own.public(0),
        &TcpListener::bind("127.0.0.1:0").unwrap(),
    );
    let mut config = Config::read(&own.config(3)).unwrap();

    // One validator alone stands still, and so do its answers.
    let client = Client::connect(&own.public(0)).await.unwrap();
    let real = progress(&client).await.unwrap().unwrap();
    let mut forged = real.clone();
    forged.epoch = Epoch(7);
    forged.sitting[3].identity = identity(&config.identity_keystore);
    config.enrol_at = Some(forger(
        own.listen(0).public,
        real.to_bytes(),
        forged.to_bytes(),
    ));
    std::fs::write(own.config(3), config.to_toml()).unwrap();

    own.run_with(3, &["--stand-by", "--lost-disk"]);
    let story = || own.log(3);
    let refusal = "another epoch than it proves";
    until(refusal, story, async || story().contains(refusal)).await;
    let keys = std::fs::read_dir(config.data_dir.join("keys"));
    assert_eq!(keys.into_iter().flatten().count(), 0);
}
