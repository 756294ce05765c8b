//! A newcomer is told of its mistakes before anybody names it.

use std::net::TcpListener;

use quorate_console::change::progress;
use quorate_console::client::Client;
use quorate_files::config::Config;
use quorate_node::net::free_address;
use quorate_types::{Encode, Epoch};

use crate::committee::{Committee, finished, until};
use crate::forger::forger;
use crate::handover::identity;

/// The newcomer takes the place of the last validator of `own`, with that chain's genesis file.
fn configure(own: &Committee, enrol_at: &str, public: &TcpListener) {
    std::fs::remove_dir_all(own.path("validator-3")).unwrap();
    std::fs::create_dir(own.path("validator-3")).unwrap();
    let [genesis, out] = [own.path("genesis.json"), own.config(3)];
    let files = [&genesis, &out].map(|file| file.to_str().unwrap());
    let join = finished(&[
        "config",
        "join",
        "--scrypt-log2=8",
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
