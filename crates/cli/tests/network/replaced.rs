//! A validator that was off while the committee changed three times, and lost its seat to a newcomer; which leaves in its turn.

use std::process::Stdio;

use quorate_files::config::Config;

use crate::committee::{Committee, ended, finished, quorate, until};
use crate::handover::{identity, newcomer, run};
use crate::reseat::{epoch, until_in_epoch};

const ALL: [usize; 4] = [0, 1, 2, 3];
/// Who is off, and in whose place the newcomer sits.
const OFF: usize = 3;

/// Those who stay name the committee of the next epoch, and see it sit.
async fn turn(committee: &Committee, next: u64, change: &[&str]) {
    let endpoint = committee.public(0);
    for index in 0..OFF {
        let identity = format!("validator-{index}/identity.json");
        let name = ["epoch", "next", "--identity-keystore", &identity];
        let chain = ["--genesis", "genesis.json", "--endpoint", &endpoint];
        run(committee, &[&name[..], &chain, change].concat());
    }
    until_in_epoch(committee, &ALL[..OFF], next).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_that_was_off_for_three_terms_is_told_that_it_was_replaced() {
    let mut committee = Committee::start();
    committee.reach(&ALL, 5).await;
    let (mut config, peer) = newcomer(&committee, OFF);
    config.enrol_at = Some(committee.public(0));
    let file = committee.path("newcomer/validator.toml");
    std::fs::write(&file, config.to_toml()).unwrap();
    let log = committee.path("newcomer/log.txt");
    let start = |flags: &[&str]| {
        quorate(&["run", "--exit-with-parent", "--config"])
            .arg(&file)
            .args(flags)
            .stdin(Stdio::piped())
            .stderr(std::fs::File::create(&log).unwrap())
            .spawn()
            .unwrap()
    };
    let mut joined = start(&["--stand-by"]);

    committee.kill(OFF);
    let leaver = identity(&committee.path("validator-3/identity.json")).to_hex();
    let newcomer = peer.identity.to_hex();
    let story = || std::fs::read_to_string(&log).unwrap();
    let advice = format!("quorate epoch next --join {newcomer}");
    until("the newcomer's advice", story, async || {
        story().contains(&advice)
    })
    .await;
    let change = ["--leave", &leaver, "--join", &newcomer];
    for (next, change) in (1..).zip([&change[..], &[], &[]]) {
        turn(&committee, next, change).await;
    }

    committee.run(OFF);
    let code = ended(committee.take(OFF)).await;
    let story = committee.log(OFF);
    assert_eq!(code, Some(0), "{story}");
    let told = "this validator is not in the committee any more";
    assert!(story.contains(told), "{story}");
    // It has not seen how the committee changed, and so erases nothing.
    assert!(story.contains("the old share still opens"), "{story}");

    // One that stands by instead is no second process to its doctor, and no fault to that of a member.
    committee.run_with(OFF, &["--stand-by"]);
    let doctor = |index| {
        let config = committee.config(index).display().to_string();
        String::from_utf8(finished(&["doctor", "--config", &config]).stdout).unwrap()
    };
    let stands_by = async || doctor(OFF).contains("the validator stands by");
    until("standing by", || committee.log(OFF), stands_by).await;
    let (own, members) = (doctor(OFF), doctor(0));
    assert!(!own.contains("end one of them"), "{own}");
    assert!(own.contains("does not have this validator, and"), "{own}");
    assert!(members.contains("epoch 3, and answers at"), "{members}");

    // The newcomer is in nobody's configuration. It hears all the same that the others go on without it, and stops.
    joined.kill().unwrap();
    joined.wait().unwrap();
    let joined = start(&[]);
    // Who takes its seat knows nobody else.
    committee.kill(OFF);
    let mut back = Config::read(&committee.config(OFF)).unwrap();
    back.enrol_at = Some(format!("http://{}", config.listen.public));
    back.peers.clear();
    std::fs::write(committee.config(OFF), back.to_toml()).unwrap();
    committee.run_with(OFF, &["--stand-by"]);
    turn(&committee, 4, &["--leave", &newcomer, "--join", &leaver]).await;
    assert_eq!(ended(joined).await, Some(0));
    let sits = async || epoch(&committee, OFF).await == Some(4);
    until("a seat again", || committee.log(OFF), sits).await;
}
