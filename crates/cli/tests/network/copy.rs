//! A copy of a validator from an earlier term: it has the identity, and no share.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use quorate_console::change::progress;
use quorate_console::client::Client;
use quorate_files::address::ListenAddress;
use quorate_files::config::{Config, Listen};
use quorate_node::net::free_address;
use quorate_rpc::ledger::v1::GetTermRequest;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;

use crate::committee::{Committee, leisurely, until};
use crate::feeder::Feeder;
use crate::handover::identity;
use crate::reseat::{doctor, name_the_same, until_in_epoch, until_said};
use crate::systemd::Systemd;

const ALL: [usize; 4] = [0, 1, 2, 3];
const REFUSAL: &str = "another process has this validator's seat";

/// The last validator's files in another folder, with addresses of their own.
fn copy_of_last(committee: &Committee, root: &Path) -> Committee {
    let files = ["genesis.json", "passphrase", "validator-3"].map(|name| committee.path(name));
    let copied = Command::new("cp").arg("-R").args(files).arg(root).status();
    assert!(copied.unwrap().success());
    let copy = Committee::at(root.to_owned());
    let free = || free_address().unwrap();
    let config = Config {
        enrol_at: Some(committee.public(0)),
        listen: Listen {
            public: free(),
            admin: ListenAddress::Tcp(free()),
            peer: free(),
            metrics: free(),
            http: None,
        },
        ..Config::read(&copy.config(3)).unwrap()
    };
    std::fs::write(copy.config(3), config.to_toml()).unwrap();
    copy
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_copy_does_not_take_the_next_share_of_a_validator() {
    let (mut committee, elsewhere) = (Committee::lay_out(), tempfile::tempdir().unwrap());
    committee.pace(leisurely);
    let mut copy = copy_of_last(&committee, elsewhere.path());
    ALL.into_iter().for_each(|index| committee.run(index));
    committee.reach(&ALL, 5).await;
    name_the_same(&committee);
    until_in_epoch(&committee, &ALL, 1).await;

    let systemd = Systemd::at(copy.path("notified"));
    copy.spawn(3, systemd.runs(&["--lost-disk"]));
    let status = format!("STATUS=stands by: {REFUSAL}");
    let is_shown = async || systemd.has_heard(&status);
    until("its refusal", || copy.log(3), is_shown).await;
    let (said, _) = doctor(&copy);
    let is_fault = |line: &str| line.starts_with("FAIL") && line.contains(REFUSAL);
    assert!(said.lines().any(is_fault), "{said}");
    // At a turn all members hang up for a moment.
    let last_seen = Instant::now();
    name_the_same(&committee);
    until_in_epoch(&committee, &ALL, 2).await;
    committee.kill(3);
    assert!(!copy.log(3).contains("enrols for"), "{}", copy.log(3));

    // A validator that stays away may be lost. This one comes back, and does not wait for a turn to put its own key there.
    until_said(&copy, "enrolled for the next committee").await;
    assert!(
        last_seen.elapsed() >= Duration::from_secs(10),
        "it may just restart"
    );
    let own = identity(&committee.path("validator-3/identity.json"));
    let client = Client::connect(&committee.public(0)).await.unwrap();
    let key = async || {
        let enrolled = progress(&client).await.unwrap().unwrap().enrolled.0;
        let found = enrolled.into_iter().find(|it| it.seat.identity == own);
        found.unwrap().seat.encryption_key
    };
    let theirs = key().await;
    committee.run(3);
    // An enrolment stands for some heights, and payments make them.
    let feeder = Feeder::start(&committee, 0);
    let is_replaced = async || key().await != theirs;
    until("its own key", || committee.log(3), is_replaced).await;
    drop(feeder);
    until_said(&committee, "enrolled with a key that it does not have").await;
    name_the_same(&committee);
    until_in_epoch(&committee, &ALL, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_blocks_come_by_way_of_others_is_not_absent() {
    let mut committee = Committee::lay_out();
    let last = identity(&committee.path("validator-3/identity.json"));
    let mut config = Config::read(&committee.config(0)).unwrap();
    let peer = config.peers.iter_mut().find(|peer| peer.identity == last);
    peer.unwrap().address = free_address().unwrap().to_string();
    std::fs::write(committee.config(0), config.to_toml()).unwrap();
    ALL.into_iter().for_each(|index| committee.run(index));
    committee.reach(&ALL, 5).await;

    let client = Client::connect(&committee.public(0)).await.unwrap();
    let absence = async || {
        let mut ledger = LedgerServiceClient::new(client.channel());
        let answer = ledger.get_term(GetTermRequest {}).await.unwrap();
        answer.into_inner().absent_ms[3]
    };
    let mut before = absence().await;
    assert_ne!(before, 0, "they are not connected");
    let has_fallen = async || {
        let now = absence().await;
        now < std::mem::replace(&mut before, now)
    };
    until("a newer block", || committee.log(0), has_fallen).await;
}
