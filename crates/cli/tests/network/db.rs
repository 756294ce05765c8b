//! `quorate db` on the directories of processes.

use std::os::unix::fs::FileExt;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_files::genesis_file;
use quorate_types::AccountId;
use quorate_validator::CHECKPOINT_HEIGHTS;
use serde_json::Value;

use crate::committee::{Committee, ended, finished, hurried, quorate};
use crate::feeder::Feeder;

/// Runs `quorate db`; gives its exit code, and standard output and error.
fn db(arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = finished(&[&["db"], arguments].concat());
    (
        output.status.code(),
        String::from_utf8(output.stdout).unwrap(),
        String::from_utf8(output.stderr).unwrap(),
    )
}

/// An auditor's genesis file counts, and not only the one that came with the directory.
fn go_by_another_genesis(committee: &Committee, config: &str) {
    let [own, other] = ["genesis.json", "other.json"].map(|name| committee.path(name));
    let mut genesis = genesis_file::read(&own).unwrap();
    genesis.account_fee += 1;
    genesis_file::write_new(&genesis, &other).unwrap();
    for (file, expected) in [(&own, 0), (&other, 3), (&committee.path("none.json"), 3)] {
        let file = file.to_str().unwrap();
        let (code, _, story) = db(&["verify", "--config", config, "--genesis", file]);
        assert_eq!(code, Some(expected), "{story}");
    }
    let mut verify = quorate(&["db", "verify", "--config", config]);
    let output = verify.env("QUORATE_GENESIS", &other).output().unwrap();
    let story = String::from_utf8(output.stderr).unwrap();
    assert!(
        output.status.success() && story.contains("other.json"),
        "{story}"
    );
}

/// An auditor adds up the accounts of an export that has them.
fn add_up(committee: &Committee, config: &str, without_state: &str) {
    let [file, genesis, other] = ["state.export", "genesis.json", "other.json"]
        .map(|name| committee.path(name).display().to_string());
    let (code, _, story) = db(&["export", "--config", config, "--out", &file, "--state"]);
    assert_eq!(code, Some(0), "{story}");
    let (code, facts, story) = db(&["accounts", &file, "--genesis", &genesis, "--list", "--json"]);
    assert_eq!(code, Some(0), "{story}");
    let facts: Value = serde_json::from_str(&facts).unwrap();
    let first = genesis_file::read(genesis.as_ref()).unwrap();
    let atoms: u128 = first.allocations.iter().map(|it| it.amount).sum();
    for field in ["free", "supply", "allocated"] {
        assert_eq!(facts["assets"][0][field], atoms.to_string(), "{facts}");
    }
    let listed = facts["balances"].as_array().unwrap();
    assert_eq!(listed.len(), first.allocations.len());
    let one = first.allocations[0];
    let id = AccountId::derive(&one.owner, one.sub).to_hex();
    let found = listed.iter().find(|it| it["account"] == id).unwrap();
    assert_eq!(found["free"], one.amount.to_string());

    let (code, _, story) = db(&["accounts", without_state, "--genesis", &genesis]);
    assert!(code == Some(3) && story.contains("--state"), "{story}");
    let (code, _, story) = db(&["accounts", &file, "--genesis", &other]);
    let mistaken = finished(&["proof", "verify", &file, "--genesis", &genesis]);
    let said = String::from_utf8(mistaken.stderr).unwrap();
    assert!(said.contains("is an export, not a proof"), "{said}");
    let chain = first.chain_id().to_hex();
    assert!(code == Some(3) && story.contains(&chain), "{story}");
}

/// What was read in verifies, and is written out as it came.
fn require_imported(config: &str, file: &str) {
    let (code, table, story) = db(&["verify", "--config", config]);
    assert_eq!(code, Some(0), "{table}{story}");
    let again = format!("{file}.again");
    let (code, _, story) = db(&["export", "--config", config, "--out", &again]);
    assert_eq!(code, Some(0), "{story}");
    assert!(std::fs::read(file).unwrap() == std::fs::read(again).unwrap());
}

/// The first validator's history, up to a checkpoint of the committee that sits, goes to the last one.
pub(crate) async fn move_history(committee: &mut Committee) {
    let height = committee.highest(&[0]).await;
    // Payments make heights.
    let feeder = Feeder::start(committee, 0);
    committee
        .reach(&[0], height + CHECKPOINT_HEIGHTS + 10)
        .await;
    drop(feeder);
    stop(committee).await;
    let [from, to] = [0, 3].map(|index| committee.config(index).display().to_string());
    let file = committee.path("chain.export").display().to_string();
    let (code, _, story) = db(&["export", "--config", &from, "--out", &file]);
    assert_eq!(code, Some(0), "{story}");
    std::fs::remove_dir_all(committee.path("validator-3/data")).unwrap();
    let (code, _, story) = db(&["import", "--config", &to, &file]);
    assert_eq!(code, Some(0), "{story}");
    require_imported(&to, &file);
}

/// Stops the first validator in good order, and kills the others.
async fn stop(committee: &mut Committee) {
    let child = committee.take(0);
    let pid = Pid::from_raw(child.id().try_into().unwrap());
    kill(pid, Signal::SIGTERM).unwrap();
    ended(child).await;
    (1..4).for_each(|index| committee.kill(index));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_is_checked_written_out_and_read_in() {
    let mut committee = Committee::start_paced(hurried);
    committee
        .reach(&[0, 1, 2, 3], CHECKPOINT_HEIGHTS + 20)
        .await;
    let config = committee.config(0).display().to_string();
    let (code, _, story) = db(&["verify", "--config", &config]);
    assert_eq!(code, Some(17), "{story}");
    assert!(story.contains("stop it first"), "{story}");

    stop(&mut committee).await;
    let (code, facts, story) = db(&["verify", "--config", &config, "--json"]);
    assert_eq!(code, Some(0), "{facts}{story}");
    let facts: Value = serde_json::from_str(&facts).unwrap();
    assert_eq!(facts["verified"], true, "{facts}");
    let (code, table, story) = db(&["verify", "--config", &config]);
    assert_eq!(code, Some(0), "{story}");
    assert!(
        table.contains("certificates") && !table.contains("BAD"),
        "{table}"
    );
    go_by_another_genesis(&committee, &config);
    let (code, _, story) = db(&["prune", "--config", &config, "--keep-heights", "5"]);
    assert_eq!(code, Some(2), "{story}");
    assert!(story.contains("--keep-heights is 5"), "{story}");
    let (code, freed, story) = db(&["prune", "--config", &config, "--json"]);
    assert_eq!(code, Some(0), "{freed}{story}");

    let file = committee.path("chain.export").display().to_string();
    let (code, facts, story) = db(&["export", "--config", &config, "--out", &file, "--json"]);
    assert_eq!(code, Some(0), "{story}");
    let facts: Value = serde_json::from_str(&facts).unwrap();
    assert_eq!(facts["from_height"], 1, "{facts}");
    let genesis = committee.path("genesis.json").display().to_string();
    let mut show = quorate(&["genesis", "show", "--json"]);
    let shown = show.env("QUORATE_GENESIS", &genesis).stdout(Stdio::piped());
    let shown: Value = serde_json::from_slice(&shown.output().unwrap().stdout).unwrap();
    assert!(facts["chain"].is_string(), "{facts}");
    assert_eq!(facts["chain"], shown["chain_id"], "{shown}");
    let check = ["verify", "--file", &file, "--genesis", &genesis, "--json"];
    let (code, checked, story) = db(&check);
    assert_eq!(code, Some(0), "{story}");
    assert_eq!(serde_json::from_str::<Value>(&checked).unwrap(), facts);
    add_up(&committee, &config, &file);

    let config = committee.config(3).display().to_string();
    let (code, _, story) = db(&["import", "--config", &config, &file]);
    assert_eq!(code, Some(3), "{story}");
    std::fs::remove_dir_all(committee.path("validator-3/data")).unwrap();
    // An empty folder is no store.
    std::fs::create_dir_all(committee.path("validator-3/data/log")).unwrap();
    let (code, _, story) = db(&["import", "--config", &config, &file]);
    assert_eq!(code, Some(0), "{story}");
    require_imported(&config, &file);
    let (code, _, story) = db(&["prune", "--config", &config]);
    assert_eq!(code, Some(3), "{story}");
    assert!(story.contains("as after an import"), "{story}");
    // It has run with its share before: that its log is gone is known still.
    let (code, story) = {
        let output = finished(&["run", "--config", &config]);
        (
            output.status.code(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    assert_eq!(code, Some(9), "{story}");
    assert!(story.contains("--lost-disk"), "{story}");

    let changed = std::fs::File::options()
        .read(true)
        .write(true)
        .open(&file)
        .unwrap();
    let mut byte = [0];
    changed.read_exact_at(&mut byte, 1_000).unwrap();
    changed.write_all_at(&[byte[0] ^ 1], 1_000).unwrap();
    let (code, _, story) = db(&check);
    assert_eq!(code, Some(5), "{story}");
    assert!(
        story.contains("at byte 896") && story.contains("height 3"),
        "{story}"
    );
    changed.set_len(1_000).unwrap();
    let (code, _, story) = db(&check);
    assert!(code == Some(5) && story.contains("cut off"), "{story}");

    // A directory of the log without a file is no log.
    let config = committee.config(0).display().to_string();
    for file in std::fs::read_dir(committee.path("validator-0/data/log")).unwrap() {
        std::fs::remove_file(file.unwrap().path()).unwrap();
    }
    let (code, _, story) = db(&["verify", "--config", &config]);
    assert!(code == Some(5) && story.contains("is gone"), "{story}");
}
