//! A running chain goes over to later rules: its validators get today's program one after the other, and the next turn brings them.
//!
//! The old program is today's, which pretends to know the first rules alone; or a released one, if `QUORATE_RELEASED` names it.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::task::JoinHandle;

use crate::committee::{Committee, ended, finished, quorate, slow, until};
use crate::feeder::{Feeder, Paid};
use crate::handover::run;
use crate::invented::certificates;

const ALL: [usize; 4] = [0, 1, 2, 3];
/// Whose program is forgotten.
const LEFT_BEHIND: usize = 3;

fn released() -> Option<PathBuf> {
    std::env::var_os("QUORATE_RELEASED").map(PathBuf::from)
}

/// Starts a validator with the old program.
fn run_old(committee: &mut Committee, index: usize) {
    match released() {
        Some(program) => {
            let mut command = Command::new(program);
            command.arg("run");
            committee.spawn(index, command);
        }
        None => committee.run_with(index, &["--rules", "1"]),
    }
}

/// Stops a validator as a supervisor does.
async fn stop(committee: &mut Committee, index: usize) {
    let child = committee.take(index);
    let pid = Pid::from_raw(child.id().try_into().unwrap());
    kill(pid, Signal::SIGTERM).unwrap();
    assert_eq!(ended(child).await, Some(0), "{}", committee.log(index));
}

/// Notes the longest time in which no validator certified a new height.
fn watch(committee: &Committee) -> JoinHandle<Duration> {
    let genesis = committee.path("");
    let there = Committee::at(genesis);
    tokio::spawn(async move {
        let (mut highest, mut since, mut longest) = (0, Instant::now(), Duration::ZERO);
        while there.path("genesis.json").exists() && !there.path("watched").exists() {
            let now = there.highest(&ALL).await;
            longest = longest.max(since.elapsed());
            if now > highest {
                (highest, since) = (now, Instant::now());
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        longest
    })
}

/// The same members go on with the shares that they have, and all but one have said so. Gives the last height of the old term.
fn turn(committee: &Committee, epoch: &str, warning: Option<&str>) -> u64 {
    let transcript = ["--transcript", "validator-0/key/transcript.bin"];
    let next = [
        &["--genesis", "genesis.json", "--epoch", epoch],
        &transcript[..],
    ]
    .concat();
    let say = |words: &[&[&str]]| {
        let mut command = quorate(&words.concat());
        command.args(&next).current_dir(committee.path(""));
        command.stdout(Stdio::piped());
        command.output().unwrap()
    };
    let endpoint = committee.public(0);
    let mut turn = vec!["epoch", "turn", "--endpoint", &endpoint];
    let seats = ALL.map(|index| format!("validator-{index}/seat-{epoch}.json"));
    for index in &ALL[..LEFT_BEHIND] {
        let share = format!("validator-{index}/key/share.json");
        let config = format!("validator-{index}/validator.toml");
        let files = ["--share-keystore", &share, "--config", &config];
        // Nothing but the configuration names the passphrase.
        let signed = say(&[&["epoch", "seat", "--out", &seats[*index]], &files]);
        assert!(signed.status.success(), "{signed:?}");
        turn.extend(["--seat", &seats[*index]]);
    }
    let turned = say(&[&turn, &["--seat", &seats[0], "--json"]]);
    let story = String::from_utf8(turned.stderr).unwrap();
    assert!(turned.status.success(), "{story}");
    assert_eq!(story.contains("warning"), warning.is_some(), "{story}");
    assert!(story.contains(warning.unwrap_or_default()), "{story}");
    let turned: serde_json::Value = serde_json::from_slice(&turned.stdout).unwrap();
    assert_eq!(turned["rules"], 2);
    let story = String::from_utf8(say(&[&turn]).stderr).unwrap();
    let done = format!("epoch {epoch} sits already, under rules 2");
    assert!(story.contains(&done), "{story}");
    turned["after_height"].as_u64().unwrap()
}

/// Words for an epoch that is not the next one, and two of one member.
fn slips_before_the_turn(committee: &Committee) {
    let next = [
        "--genesis",
        "genesis.json",
        "--epoch",
        "5",
        "--transcript",
        "validator-0/key/transcript.bin",
    ];
    let words = ["0.json", "1.json", "2.json", "old.json"];
    for ((member, rules), out) in [(0, "2"), (1, "2"), (2, "2"), (1, "1")]
        .into_iter()
        .zip(words)
    {
        let share = format!("validator-{member}/key/share.json");
        let seat = [
            "epoch",
            "seat",
            "--share-keystore",
            &share,
            "--rules",
            rules,
            "--out",
            out,
        ];
        run(committee, &[&seat[..], &next].concat());
    }
    for (given, reason) in [
        (3, "sign again, with --epoch 1"),
        (4, "1.json and old.json are two words of member 1"),
    ] {
        let mut turn = quorate(&["epoch", "turn", "--endpoint", &committee.public(0)]);
        turn.args(next)
            .args(words[..given].iter().flat_map(|word| ["--seat", word]));
        let refused = turn.current_dir(committee.path("")).output().unwrap();
        let story = String::from_utf8(refused.stderr).unwrap();
        assert!(story.contains(reason), "{story}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn validators_are_upgraded_one_by_one_and_a_turn_brings_the_rules() {
    let mut committee = match released() {
        Some(program) => Committee::lay_out_with(Command::new(program), &[]),
        None => Committee::lay_out_with(quorate(&[]), &["--rules", "1"]),
    };
    committee.pace(slow);
    for index in ALL {
        run_old(&mut committee, index);
    }
    let feeders = ALL.map(|index| Feeder::start(&committee, index));
    committee.reach(&ALL, 5).await;
    let watched = watch(&committee);

    for index in (0..LEFT_BEHIND).rev() {
        stop(&mut committee, index).await;
        committee.run(index);
        let height = committee.highest(&ALL).await;
        committee.reach(&ALL, height + 10).await;
    }
    let (endpoint, genesis) = (committee.public(0), committee.path("genesis.json"));
    let genesis = genesis.display().to_string();
    // Wallets are upgraded before the chain is, and are told what it lacks.
    let owner = run(&committee, &["keys", "show", "validator-0/identity.json"]);
    let pay = ["tx", "transfer", "--amount", "7", "--lane", "9", "--to-new"];
    let mut pay = quorate(&[&pay[..], &[owner["payee"].as_str().unwrap()]].concat());
    pay.args(["--from-key", "accounts/0.json", "--endpoint", &endpoint]);
    pay.args(["--passphrase-file", "passphrase"]);
    let refused = pay.current_dir(committee.path("")).output().unwrap();
    let story = String::from_utf8(refused.stderr).unwrap();
    assert!(story.contains("rules 1 has no --to-new"), "{story}");
    let status = [
        "epoch",
        "status",
        "--endpoint",
        &endpoint,
        "--genesis",
        &genesis,
    ];
    until(
        "everybody's program is known",
        || committee.log(0),
        async || run(&committee, &status)["programs"] == serde_json::json!([2, 2, 2, 1]),
    )
    .await;
    let shown = run(&committee, &status);
    assert_eq!(
        (&shown["rules"], &shown["lagging"]),
        (&1.into(), &serde_json::json!([3]))
    );

    slips_before_the_turn(&committee);
    let after = turn(&committee, "1", Some("members 3 know no rules 2"));
    committee.reach(&ALL[..LEFT_BEHIND], after + 10).await;
    assert_eq!(run(&committee, &status)["rules"], 2);

    // Who was left behind stops before the new term, and goes on once it is upgraded.
    let code = ended(committee.take(LEFT_BEHIND)).await;
    let story = committee.log(LEFT_BEHIND);
    if released().is_none() {
        assert_eq!(code, Some(22), "{story}");
        let advice = "under rules 2, and this program knows 1 to 1: install a newer one";
        assert!(story.contains(advice), "{story}");
    }
    committee.run(LEFT_BEHIND);
    let height = committee.highest(&ALL).await;
    committee.reach(&ALL, height + 10).await;

    // Everybody's payments go on, none that was acknowledged is lost, and all have one history.
    let before = feeders.each_ref().map(Feeder::certified);
    until(
        "payments through each validator",
        || committee.log(LEFT_BEHIND),
        async || {
            ALL.iter()
                .all(|index| feeders[*index].certified() > before[*index])
        },
    )
    .await;
    // The next turn takes the members' consent.
    let after = turn(&committee, "2", None).max(after);
    std::fs::write(committee.path("watched"), "").unwrap();
    let longest = watched.await.unwrap();
    eprintln!("longest time without a certified height: {longest:?}");
    let paid: Vec<Paid> = feeders.iter().flat_map(Feeder::paid).collect();
    for paid in paid.iter().step_by(paid.len() / 20 + 1) {
        let id = paid.transaction.to_string();
        let show = [
            "tx",
            "show",
            &id,
            "--endpoint",
            &endpoint,
            "--genesis",
            &genesis,
        ];
        assert_eq!(run(&committee, &show)["height"], paid.height);
    }
    let to = committee.highest(&ALL).await.min(after + 20);
    committee.reach(&ALL, to).await;
    let (one, other) = (
        committee.certificates(0, to).await,
        committee.certificates(1, to).await,
    );
    assert!(one == other, "two histories");
    committee.require_no_evidence().await;

    // The first epoch has ended below whatever its shares sign now.
    let [late] = certificates(&committee.path(""), &endpoint, [1 << 30]).await;
    let verify = ["certificate", "verify", &late, "--losses"];
    let refused = finished(&[&verify[..], &status[2..]].concat());
    let story = String::from_utf8_lossy(&refused.stderr);
    assert_eq!(refused.status.code(), Some(6), "{story}");

    // Each height is verified under the rules that it had.
    for index in [0, LEFT_BEHIND] {
        stop(&mut committee, index).await;
        let config = committee.config(index).display().to_string();
        let verified = finished(&["db", "verify", "--config", &config]);
        let story = String::from_utf8_lossy(&verified.stderr);
        assert!(verified.status.success(), "{story}");
    }
}
