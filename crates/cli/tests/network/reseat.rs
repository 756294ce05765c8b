//! A committee takes fresh shares by itself, once its operators have said so, whatever happens to its members meanwhile.

use std::time::Duration;

use quorate_files::config::Config;
use quorate_files::keystore::Keystore;
use quorate_rpc::ledger::v1::GetServiceInfoRequest;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;

use crate::committee::{Committee, connect, until};
use crate::handover::run;

const ALL: [usize; 4] = [0, 1, 2, 3];

/// The epoch that a validator sits in; none while it does not answer.
pub(crate) async fn epoch(committee: &Committee, index: usize) -> Option<u64> {
    let mut ledger = LedgerServiceClient::new(connect(committee.public(index)).await.ok()?);
    let answer = ledger.get_service_info(GetServiceInfoRequest {}).await;
    answer.ok()?.into_inner().info?.epoch
}

#[tokio::test(flavor = "multi_thread")]
async fn a_committee_that_would_rest_gets_fresh_shares_after_so_many_heights() {
    let mut committee = Committee::lay_out();
    for index in ALL {
        let mut config = Config::read(&committee.config(index)).unwrap();
        (config.refresh_heights, config.pacing.rest_interval_ms) = (100, 60_000);
        config.pacing.idle_interval_ms = 20;
        std::fs::write(committee.config(index), config.to_toml()).unwrap();
        committee.run(index);
    }
    let story = || committee.log(0);
    until("the next term", story, async || {
        epoch(&committee, 0).await >= Some(1)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_committee_gets_fresh_shares_while_its_members_are_killed() {
    let mut committee = Committee::start();
    committee.reach(&ALL, 5).await;
    let endpoint = committee.public(3);
    for index in 0..3 {
        let identity = format!("validator-{index}/identity.json");
        let next = ["epoch", "next", "--identity-keystore", &identity];
        let chain = ["--genesis", "genesis.json", "--endpoint", &endpoint];
        let named = run(&committee, &[&next[..], &chain].concat());
        assert_eq!(named["seats"].as_array().unwrap().len(), 4, "{named}");
    }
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
        let erased = || Keystore::read(&share).unwrap().is_erased(&share);
        until("the end of an old share", story, async || erased()).await;
    }
    committee.require_no_evidence().await;

    // The configurations name shares that are no more.
    for index in ALL {
        committee.kill(index);
        committee.run(index);
    }
    let height = committee.highest(&ALL).await;
    committee.reach(&ALL, height + 20).await;
}
