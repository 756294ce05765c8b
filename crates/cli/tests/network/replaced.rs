//! A validator that was off while the committee changed three times, and lost its seat to a newcomer.

use std::process::Stdio;

use crate::committee::{Committee, ended, finished, quorate, until};
use crate::handover::{identity, newcomer, run};
use crate::reseat::epoch;

const ALL: [usize; 4] = [0, 1, 2, 3];
/// Who is off, and in whose place the newcomer sits.
const OFF: usize = 3;

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_that_was_off_for_three_terms_is_told_that_it_was_replaced() {
    let mut committee = Committee::start();
    committee.reach(&ALL, 5).await;
    let endpoint = committee.public(0);
    let (mut config, peer) = newcomer(&committee, OFF);
    config.enrol_at = Some(endpoint.clone());
    let file = committee.path("newcomer/validator.toml");
    std::fs::write(&file, config.to_toml()).unwrap();
    let mut joined = quorate(&["run", "--stand-by", "--exit-with-parent", "--config"])
        .arg(&file)
        .stdin(Stdio::piped())
        .stderr(std::fs::File::create(committee.path("newcomer/log.txt")).unwrap())
        .spawn()
        .unwrap();

    committee.kill(OFF);
    let leaver = identity(&committee.path("validator-3/identity.json")).to_hex();
    let newcomer = peer.identity.to_hex();
    let story = || std::fs::read_to_string(committee.path("newcomer/log.txt")).unwrap();
    let advice = format!("quorate epoch next --join {newcomer}");
    until("the newcomer's advice", story, async || {
        story().contains(&advice)
    })
    .await;
    let change = ["--leave", &leaver, "--join", &newcomer];
    for (turn, change) in (1..).zip([&change[..], &[], &[]]) {
        for index in 0..OFF {
            let identity = format!("validator-{index}/identity.json");
            let next = ["epoch", "next", "--identity-keystore", &identity];
            let chain = ["--genesis", "genesis.json", "--endpoint", &endpoint];
            run(&committee, &[&next[..], &chain, change].concat());
        }
        for index in 0..OFF {
            let story = || committee.log(index);
            until("the next term", story, async || {
                epoch(&committee, index).await >= Some(turn)
            })
            .await;
        }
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
    joined.kill().unwrap();
    joined.wait().unwrap();
}
