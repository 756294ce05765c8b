//! A committee takes fresh shares by itself, once its operators have said so, whatever happens to its members meanwhile.

use std::collections::BTreeSet;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_console::change::progress;
use quorate_console::client::Client;
use quorate_console::keys;
use quorate_files::config::Config;
use quorate_files::genesis_file;
use quorate_files::keystore::{Keystore, Passphrase, is_erased};
use quorate_rpc::admin::v1::ShutdownRequest;
use quorate_rpc::admin::v1::admin_service_client::AdminServiceClient;
use quorate_rpc::submit::v1::SubmitTransactionRequest;
use quorate_types::{DomainTag, Duty, Encode, Epoch, IdentitySignature, Seats};

use crate::committee::{Committee, connect, ended, finished, leisurely, quorate, until};
use crate::feeder::Feeder;
use crate::follower::Follower;
use crate::handover::{identity, run};
use crate::systemd::Systemd;

const ALL: [usize; 4] = [0, 1, 2, 3];

/// The epoch that a validator sits in; none while it does not answer.
pub(crate) async fn epoch(committee: &Committee, index: usize) -> Option<u64> {
    committee.info(index, &mut None).await?.epoch
}

/// The operators of the first three members ask for fresh shares.
pub(crate) fn name_the_same(committee: &Committee) {
    let endpoint = committee.public(0);
    for index in 0..3 {
        let identity = format!("validator-{index}/identity.json");
        let next = ["epoch", "next", "--identity-keystore", &identity];
        let chain = ["--genesis", "genesis.json", "--endpoint", &endpoint];
        let named = run(committee, &[&next[..], &chain].concat());
        assert_eq!(named["seats"].as_array().unwrap().len(), 4, "{named}");
    }
}

pub(crate) async fn until_in_epoch(committee: &Committee, indices: &[usize], wanted: u64) {
    let what = format!("in epoch {wanted}");
    committee
        .until_all(indices, &what, |info| info.epoch >= Some(wanted))
        .await;
}

/// Waits for a turn in which the last member does not deal. Payments make the heights after which another one does in its place.
async fn turn_without_the_last(committee: &Committee, epoch: u64) {
    let _feeder = Feeder::start(committee, 0);
    until_in_epoch(committee, &[0, 1, 2], epoch).await;
}

/// The last validator gets a passphrase of its own, also on the keys that it has made for itself.
fn change_passphrase(committee: &mut Committee) {
    let (file, new) = (committee.config(3), committee.path("validator-3/new"));
    let names = [&file, &new].map(|path| path.to_str().unwrap());
    let command = ["keys", "passphrase", "--config", names[0]];
    let command = [&command[..], &["--new-passphrase-file", names[1]]].concat();
    assert_eq!(finished(&command).status.code(), Some(17));
    assert!(!new.exists());

    committee.kill(3);
    let changed = run(committee, &command);
    let mut config = Config::read(&file).unwrap();
    let passphrase = Passphrase::from_file(&new).unwrap();
    let own = std::fs::read_dir(config.data_dir.join("keys")).unwrap();
    let own = own.map(|entry| entry.unwrap().path());
    let own = own.filter(|path| path.extension().is_some_and(|end| end == "json"));
    let own: Vec<_> = own.filter(|path| !is_erased(path)).collect();
    assert!(!own.is_empty(), "{changed}");
    for path in own {
        let keystore = Keystore::read(&path).unwrap();
        keystore.require_opens(&passphrase, &path).unwrap();
    }
    config.passphrase_file = Some(new);
    std::fs::write(file, config.to_toml()).unwrap();
    committee.run(3);
}

/// Waits for a line in what the last validator has said since it lost its disk.
pub(crate) async fn until_said(committee: &Committee, line: &str) {
    let story = || committee.log(3);
    until(line, story, async || story().contains(line)).await;
}

/// What the doctor says of the last validator, and about what it finds faults.
pub(crate) fn doctor(committee: &Committee) -> (String, Vec<String>) {
    let doctor = finished(&["doctor", "--config", committee.config(3).to_str().unwrap()]);
    let said = String::from_utf8(doctor.stdout).unwrap();
    let about = |line: &str| Some(line.strip_prefix("FAIL")?.split_whitespace().next()?.into());
    let faults = said.lines().filter_map(about).collect();
    (said, faults)
}

/// The last validator stands by though the committee has it: it tells its operator so in every way, and ends when asked.
async fn stop_one_that_stands_by(committee: &mut Committee, story: &str) {
    let admin = format!("http://{}", committee.listen(3).admin);
    let status = finished(&["status", "--admin", &admin]);
    let said = String::from_utf8(status.stderr).unwrap();
    assert_eq!(status.status.code(), Some(4), "{said}");
    assert!(
        said.contains("STANDING_BY") && said.contains(story),
        "{said}"
    );
    let ready = finished(&["status", "--ready", "--admin", &admin]);
    assert_eq!(ready.status.code(), Some(20));

    let (said, faults) = doctor(committee);
    assert!(said.contains("the validator stands by: "), "{said}");
    assert_eq!(faults, ["data"], "{said}");
    let (config, new) = (committee.config(3), committee.path("new"));
    let [config, new] = [&config, &new].map(|path| path.to_str().unwrap());
    let change = ["keys", "passphrase", "--config", config];
    let change = finished(&[&change[..], &["--new-passphrase-file", new]].concat());
    assert_eq!(change.status.code(), Some(17));

    committee.require_metrics(&["quorate_standing_by 1", "quorate_seat_empty 1"]);
    shut_down(committee).await;
}

/// The last validator has lost its store, and joins by state sync while nobody else runs: it tells its operator so in every way, and ends when asked.
async fn stop_one_that_joins(committee: &mut Committee) {
    let systemd = Systemd::at(committee.path("notified"));
    committee.spawn(3, systemd.runs(&["--lost-disk"]));
    let story = "no peer offers a point above height 0";
    until_said(committee, story).await;
    let status = format!("STATUS=joins by state sync: {story}");
    until(
        &status,
        || committee.log(3),
        async || systemd.has_heard(&status),
    )
    .await;
    let admin = format!("http://{}", committee.listen(3).admin);
    for (more, code, does) in [(&[][..], 4, "JOINING"), (&["--ready"], 20, "state sync")] {
        let status = finished(&[&["status", "--admin", &admin][..], more].concat());
        let said = String::from_utf8(status.stderr).unwrap();
        assert_eq!(status.status.code(), Some(code), "{said}");
        assert!(said.contains(does) && said.contains(story), "{said}");
    }
    let (said, _) = doctor(committee);
    assert!(
        said.contains("the validator joins by state sync: "),
        "{said}"
    );
    committee.require_metrics(&["quorate_ready 0", "quorate_sync_bytes_total 0"]);
    shut_down(committee).await;
}

/// The last validator finds by itself that its store is lost, joins, and ends before it has run. Its next start still asks all three
/// others before it proposes, and not just two.
async fn end_one_that_has_joined(committee: &mut Committee, config: &Config) {
    let obstacle = config.data_dir.join("evidence.jsonl");
    std::fs::remove_file(&obstacle).unwrap();
    std::fs::create_dir(&obstacle).unwrap();
    committee.run(3);
    assert_eq!(ended(committee.take(3)).await, Some(9));
    until_said(committee, "state sync: done").await;
    std::fs::remove_dir(&obstacle).unwrap();

    (0..3).for_each(|index| committee.kill(index));
    committee.run(3);
    let admin = format!("http://{}", committee.listen(3).admin);
    let status = || finished(&["status", "--admin", &admin]);
    until(
        "a status",
        || committee.log(3),
        async || status().status.success(),
    )
    .await;
    let said = String::from_utf8(status().stdout).unwrap();
    assert!(said.contains("waits for 3 of 3 peers"), "{said}");
    (0..3).for_each(|index| committee.run(index));
}

/// The last validator's configuration names the identity of a stranger, and that of another member: it is not taken for one that has
/// left, and keeps its keys.
async fn mistake_the_identity(committee: &mut Committee, config: &Config) {
    let (stranger, passphrase) = (
        committee.path("stranger.json"),
        committee.path("passphrase"),
    );
    let made = quorate(&["keys", "new", "--scrypt-log2", "10"])
        .args(["--out".as_ref(), stranger.as_os_str()])
        .args(["--passphrase-file".as_ref(), passphrase.as_os_str()])
        .output();
    assert!(made.as_ref().unwrap().status.success(), "{made:?}");
    let keys = || {
        let files = std::fs::read_dir(config.data_dir.join("keys")).unwrap();
        BTreeSet::from_iter(files.map(|file| file.unwrap().file_name()))
    };
    let before = keys();
    for identity_keystore in [stranger, committee.path("validator-0/identity.json")] {
        let wrong = Config {
            identity_keystore,
            ..config.clone()
        };
        std::fs::write(committee.config(3), wrong.to_toml()).unwrap();
        std::fs::remove_file(committee.path("validator-3/log.txt")).unwrap();
        committee.run_with(3, &["--stand-by"]);
        let said = || committee.log(3);
        let has_decided = async || {
            ["standing by", "cannot start"]
                .iter()
                .any(|it| said().contains(it))
        };
        until("its word", said, has_decided).await;
        assert_eq!(keys(), before, "{}", said());
        assert!(said().contains("correct `identity_keystore`"), "{}", said());
        assert_eq!(ended(committee.take(3)).await, Some(9));
        let (said, faults) = doctor(committee);
        assert!(said.contains("correct `identity_keystore`"), "{said}");
        assert!(faults.contains(&"data".into()), "{said}");
    }
    std::fs::write(committee.config(3), config.to_toml()).unwrap();
}

/// Its operator asks the last validator to end.
async fn shut_down(committee: &mut Committee) {
    let admin = format!("http://{}", committee.listen(3).admin);
    let mut admin = AdminServiceClient::new(connect(admin).await.unwrap());
    admin.shutdown(ShutdownRequest {}).await.unwrap();
    assert_eq!(ended(committee.take(3)).await, Some(0));
}

/// The last validator is killed, and loses its data directory with all keys that it has made.
fn lose_disk(committee: &mut Committee) {
    committee.kill(3);
    std::fs::remove_dir_all(Config::read(&committee.config(3)).unwrap().data_dir).unwrap();
    std::fs::remove_file(committee.path("validator-3/log.txt")).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_committee_that_would_rest_gets_fresh_shares_after_so_many_heights() {
    let mut committee = Committee::lay_out();
    for index in ALL {
        let mut config = Config::read(&committee.config(index)).unwrap();
        (config.refresh_heights, config.pacing.rest_interval_ms) = (100, 60_000);
        config.pacing.busy_interval_ms = 20;
        config.pacing.idle_interval_ms = 20;
        std::fs::write(committee.config(index), config.to_toml()).unwrap();
        committee.run(index);
    }
    committee.reach(&[0], 1).await;
    let public = committee.listen(0).public;
    let knocking = async {
        while tokio::net::TcpStream::connect(public).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = until_in_epoch(&committee, &[0], 1) => {}
        () = knocking => panic!("a client is refused at the turn"),
    }
}

/// Of one block one word is verified. Both wait at a validator that has no peers yet, and so get into the same block.
#[tokio::test(flavor = "multi_thread")]
async fn a_word_that_shared_a_block_with_another_counts_when_it_is_sent_again() {
    let mut committee = Committee::lay_out();
    committee.run(0);
    until(
        "a start",
        || committee.log(0),
        async || epoch(&committee, 0).await.is_some(),
    )
    .await;
    let genesis = genesis_file::read(&committee.path("genesis.json")).unwrap();
    let passphrase = Passphrase::from_file(&committee.path("passphrase")).unwrap();
    let members = genesis.committee().unwrap();
    let words = [0, 1].map(|index| {
        let keystore = committee.path(&format!("validator-{index}/identity.json"));
        let identity = keys::identity(&keystore, &passphrase).unwrap();
        let mut word = Seats {
            chain: genesis.chain_id(),
            epoch: Epoch(1),
            sequence: 1,
            by: identity.public(),
            seats: members.members().iter().map(|it| it.identity).collect(),
            quorum: None,
            signature: IdentitySignature([0; IdentitySignature::LENGTH]),
        };
        word.signature = identity.sign(DomainTag::Seats, &word.signed_bytes());
        SubmitTransactionRequest {
            transaction: Duty::Seats(word).to_bytes().into(),
            ..SubmitTransactionRequest::default()
        }
    });
    let client = Client::connect(&committee.public(0)).await.unwrap();
    let do_both_count = async || {
        for word in words.clone() {
            client.submit().submit_transaction(word).await.unwrap();
        }
        let sitting = progress(&client).await.unwrap().unwrap().sitting;
        sitting.iter().filter(|it| it.named.is_some()).count() == 2
    };
    assert!(!do_both_count().await);
    (1..4).for_each(|index| committee.run(index));
    until("both words", || committee.log(0), do_both_count).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_committee_gets_fresh_shares_while_its_members_are_killed() {
    let mut committee = Committee::start();
    committee.reach(&ALL, 5).await;
    let follower = Follower::start(&committee).await;
    name_the_same(&committee);
    // One after the other, at whatever it does just then.
    for turn in 0.. {
        let index = turn % ALL.len();
        tokio::time::sleep(Duration::from_millis(150)).await;
        if epoch(&committee, (index + 1) % ALL.len()).await >= Some(1) {
            break;
        }
        committee.kill(index);
        committee.run(index);
        let story = || committee.log(index);
        until("a start", story, async || {
            epoch(&committee, index).await.is_some()
        })
        .await;
    }
    for index in ALL {
        let story = || committee.log(index);
        until("the next term", story, async || {
            epoch(&committee, index).await >= Some(1)
        })
        .await;
        let share = committee.path(&format!("validator-{index}/key/share.json"));
        until("the end of an old share", story, async || is_erased(&share)).await;
    }
    committee.require_no_evidence().await;

    // As a lying member may give them with a share. The next start corrects them by its own state, and says so.
    let addresses = Config::read(&committee.config(3))
        .unwrap()
        .data_dir
        .join("addresses");
    let known = || std::fs::read_to_string(&addresses).unwrap();
    let real = known();
    std::fs::write(&addresses, real.replace("127.0.0.1", "nowhere.invalid")).unwrap();
    assert_ne!(known(), real);
    change_passphrase(&mut committee);
    let is_corrected = async || committee.log(3).contains("and are corrected");
    until("the real addresses", known, is_corrected).await;
    assert_eq!(known(), real);

    // The configurations name shares that are no more.
    let height = committee.highest(&ALL).await;
    for index in ALL {
        committee.kill(index);
        committee.run(index);
    }
    committee.reach(&ALL, height + 20).await;
    follower.require(&committee, height + 20, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_has_lost_its_share_gets_one_with_a_later_turn() {
    let mut committee = Committee::start_paced(leisurely);
    committee.reach(&ALL, 5).await;
    name_the_same(&committee);
    until_in_epoch(&committee, &ALL, 1).await;
    until_said(&committee, "the old share is erased").await;

    // The store alone: it has its share, and takes part again.
    committee.kill(3);
    let path = committee.config(3);
    let mut config = Config::read(&path).unwrap();
    // What keeps it from starting hides from the doctor neither who sits, nor with which share.
    let rival = config.data_dir.join("another-process");
    std::fs::write(&rival, "7\n").unwrap();
    let (said, faults) = doctor(&committee);
    assert_eq!(faults, ["data"], "{said}");
    std::fs::remove_file(rival).unwrap();
    mistake_the_identity(&mut committee, &config).await;
    for part in ["log", "tables.redb", "store-id"] {
        std::fs::rename(config.data_dir.join(part), committee.path(part)).unwrap();
    }
    let height = committee.highest(&[0]).await;
    (0..3).for_each(|index| committee.kill(index));
    stop_one_that_joins(&mut committee).await;
    (0..3).for_each(|index| committee.run(index));
    end_one_that_has_joined(&mut committee, &config).await;
    committee.reach(&ALL, height + 10).await;

    lose_disk(&mut committee);
    let refused = finished(&["run", "--config", path.to_str().unwrap()]);
    let advice = String::from_utf8(refused.stderr).unwrap();
    assert_eq!(refused.status.code(), Some(3), "{advice}");
    assert!(advice.contains("--lost-disk"), "{advice}");
    committee.run_with(3, &["--lost-disk"]);
    until_said(&committee, "set `enrol_at`").await;

    committee.kill(3);
    config.enrol_at = Some(committee.public(0));
    std::fs::write(&path, config.to_toml()).unwrap();
    // Its disk may just not be mounted.
    committee.run_with(3, &["--stand-by"]);
    until_said(&committee, "start with --lost-disk").await;
    stop_one_that_stands_by(&mut committee, "start with --lost-disk").await;
    assert!(!config.data_dir.join("keys").exists());
    committee.run_with(3, &["--lost-disk"]);
    until_said(&committee, "enrolled for the next committee").await;
    let (said, faults) = doctor(&committee);
    assert!(faults.is_empty(), "{said}");

    // It loses the key that it has enrolled with, and enrols again.
    let (keys, first) = (config.data_dir.join("keys"), committee.path("first keys"));
    std::fs::rename(&keys, &first).unwrap();
    lose_disk(&mut committee);
    committee.run_with(3, &["--lost-disk"]);
    // An enrolment stands for some heights, and payments make them.
    let feeder = Feeder::start(&committee, 0);
    until_said(&committee, "enrols for the next committee").await;
    drop(feeder);
    until_said(&committee, "enrolled for the next committee").await;

    // The next shares are made for the second key, and it comes back with the first.
    lose_disk(&mut committee);
    name_the_same(&committee);
    turn_without_the_last(&committee, 2).await;
    std::fs::create_dir(&config.data_dir).unwrap();
    std::fs::rename(&first, &keys).unwrap();
    committee.run_with(3, &["--stand-by"]);
    until_said(&committee, "no member has dealings with the share").await;
    until_said(&committee, "enrolled for the next committee").await;

    name_the_same(&committee);
    turn_without_the_last(&committee, 3).await;
    until_in_epoch(&committee, &ALL, 3).await;
    let admin = format!("http://{}", committee.listen(3).admin);
    let is_ready = || {
        finished(&["status", "--ready", "--admin", &admin])
            .status
            .success()
    };
    until("it takes part", || committee.log(3), async || is_ready()).await;
    committee.require_no_evidence().await;
    // Nothing is certified without its share from here on.
    committee.kill(0);
    let height = committee.highest(&[1, 2, 3]).await;
    committee.reach(&[1, 2, 3], height + 20).await;
}

/// Whoever is lost needs answers of all three others, and one of them is off.
#[tokio::test(flavor = "multi_thread")]
async fn a_lost_disk_counts_for_no_share_that_was_made_after_it() {
    let mut committee = Committee::start_paced(leisurely);
    committee.reach(&ALL, 5).await;
    let mut config = Config::read(&committee.config(3)).unwrap();
    config.enrol_at = Some(committee.public(1));
    std::fs::write(committee.config(3), config.to_toml()).unwrap();
    lose_disk(&mut committee);
    std::fs::remove_file(&config.share_keystore).unwrap();

    committee.run_with(3, &["--lost-disk"]);
    until_said(&committee, "enrolled for the next committee").await;
    turn_and_lose_the_first(&mut committee, 1).await;
    let height = committee.highest(&[1, 2]).await;
    committee.reach(&[1, 2, 3], height + 10).await;

    // A key that a process finds, at its start or later, may be a copy from before a share was made with it and used.
    committee.run(0);
    lose_disk(&mut committee);
    committee.run_with(3, &["--lost-disk"]);
    until_said(&committee, "enrolled for the next committee").await;
    committee.kill(3);
    std::fs::remove_file(committee.path("validator-3/log.txt")).unwrap();
    committee.run_with(3, &["--lost-disk"]);
    until_said(&committee, "enrolled for the next committee").await;
    turn_and_lose_the_first(&mut committee, 2).await;
    let admin = format!("http://{}", committee.listen(3).admin);
    let status = || String::from_utf8(finished(&["status", "--admin", &admin]).stdout).unwrap();
    let is_lost = async || status().contains("as after a lost disk");
    until("the wait for the first", status, is_lost).await;
}

/// The committee turns while its last member sleeps, which wakes up when the first one is gone.
async fn turn_and_lose_the_first(committee: &mut Committee, epoch: u64) {
    let last = Pid::from_raw(committee.pid(3).cast_signed());
    kill(last, Signal::SIGSTOP).unwrap();
    name_the_same(committee);
    turn_without_the_last(committee, epoch).await;
    committee.kill(0);
    kill(last, Signal::SIGCONT).unwrap();
}

/// All have lost power, and the one that had not made its share yet is back long before the others.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_without_its_share_waits_for_those_who_have_the_dealings() {
    let mut committee = Committee::start_paced(leisurely);
    committee.reach(&ALL, 5).await;
    // The ceremony waits for everybody's enrolment: the last member goes away between its own and the third one's.
    committee.kill(2);
    name_the_same(&committee);
    let third = identity(&committee.path("validator-2/identity.json")).to_hex();
    let (waits, story) = (format!("not enrolled yet: {third}\n"), || committee.log(0));
    until("three enrolments", story, async || story().contains(&waits)).await;
    committee.kill(3);
    committee.run(2);
    turn_without_the_last(&committee, 1).await;
    (0..3).for_each(|index| committee.kill(index));
    let [theirs, own] =
        [0, 3].map(|index| Config::read(&committee.config(index)).unwrap().data_dir);
    std::fs::copy(theirs.join("term"), own.join("term")).unwrap();

    // From here on it waits by the clock.
    committee.pace(|pacing| pacing.idle_interval_ms = 1_000);
    committee.run(3);
    until_said(&committee, "standing by").await;
    (0..3).for_each(|index| committee.run(index));
    until_in_epoch(&committee, &ALL, 1).await;
}
