//! What clients were told is accepted outlives every orderly end of a validator.

use std::cell::Cell;
use std::time::Duration;

use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_store::tables::{Batch, Table};
use quorate_types::{Execution, Outcome, Receipt};

use super::committee::{Committee, stop_all, until, until_settled};
use super::database::tables_in;
use super::sync::{far_from, reach, start_behind};

/// More transfers than wait while blocks are made.
const WAITING: u64 = 40;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_waits_for_a_block_is_there_after_a_restart() {
    let committee = Committee::executing(60, Execution::Ledger).calm();
    // Alone it makes no block.
    for (first, last) in [(0, 5), (5, 12)] {
        let alone = committee.start(0).await;
        for sequence in first..last {
            alone.submit(committee.transfer(sequence)).await.unwrap();
        }
        alone.node.shutdown().await.unwrap();
    }
    let members = committee.start_all().await;
    until_settled(&members, 12).await;
    stop_all(members).await;
    // Nothing comes back that was executed.
    let members = committee.start_all().await;
    members[0].submit(committee.transfer(12)).await.unwrap();
    until_settled(&members, 13).await;
    assert_eq!(members[1].transactions().await, 13);
    stop_all(members).await;
}

/// The state does not know of the transfers in its blocks, so that those that wait seem to have numbers that are too high.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_follows_on_blocks_that_are_not_ordered_yet_is_there_after_a_restart() {
    let committee = Committee::executing(62, Execution::Ledger);
    let mut members = committee.start_all().await;
    members[0].submit(committee.transfer(0)).await.unwrap();
    until_settled(&members, 1).await;
    let others = members.split_off(1);
    let sent = Cell::new(1);
    let send = async {
        loop {
            let transfer = committee.transfer(sent.replace(sent.get() + 1));
            members[0].submit(transfer).await.unwrap();
            // Without the others it makes one more block at most.
            if members[0].status().await.pool_transactions() > WAITING {
                break;
            }
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    let stop = async {
        until("its blocks carry transfers", || async {
            sent.get() > WAITING / 2
        })
        .await;
        stop_all(others).await;
    };
    tokio::join!(send, stop);
    stop_all(members).await;
    let committee = committee.calm();
    // Alone it gets no further.
    stop_all(vec![committee.start(0).await]).await;

    let members = committee.start_all().await;
    until_settled(&members, sent.get()).await;
    members[1]
        .submit(committee.transfer(sent.get()))
        .await
        .unwrap();
    stop_all(members).await;
}

/// A validator does not verify again what it admitted. It must not take for admitted what goes on though admission refused it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_goes_on_without_admission_is_verified_when_it_is_executed() {
    let committee = Committee::executing(63, Execution::Ledger).calm();
    let members = committee.start_all().await;
    members[0].submit(committee.transfer(0)).await.unwrap();
    until_settled(&members, 1).await;
    stop_all(members).await;
    let mut forged = committee.transfer(1).to_vec();
    let in_signature = forged.len() - 32;
    forged[in_signature] ^= 1;
    let mut batch = Batch::new();
    batch.put(Table("waiting"), [0; 8], forged);
    let tables = tables_in(&committee, &committee.data_dir(0));
    tables.commit(&batch).unwrap();
    drop(tables);

    let members = committee.start_all().await;
    until_settled(&members, 2).await;
    let height = members[1].certified().await;
    until("it has that height", || async {
        members[0].certified().await >= height
    })
    .await;
    let header = members[1].header(height).await;
    assert_eq!(members[0].header(height).await, header);
    // The forgery has used no number.
    members[0].submit(committee.transfer(2)).await.unwrap_err();

    // Its receipt has the id of the transaction itself, and is no answer to who hands that in.
    let request = SubmitTransactionRequest {
        transaction: committee.transfer(1),
        wait: WaitFor::Committed.into(),
    };
    let answer = members[0].submit.clone().submit_transaction(request).await;
    let receipt = answer.unwrap().into_inner().outcome.unwrap().receipt;
    let outcome = Receipt::try_from(&receipt.unwrap()).unwrap().outcome;
    std::assert_matches!(outcome, Outcome::Applied { .. });
    stop_all(members).await;
}

/// Its blocks reach nobody, and then it joins above them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_only_forgotten_blocks_carry_goes_on_after_a_join() {
    let committee = Committee::executing(61, Execution::Ledger);
    let mut members = Vec::new();
    for index in 0..3 {
        let mut config = committee.config(index);
        config.peers.pop();
        members.push(committee.start_with(config, index).await);
    }
    let unheard = committee.start(3).await;
    until("it makes blocks", || async {
        unheard.status().await.own_round() > 2
    })
    .await;
    for sequence in 0..5 {
        unheard.submit(committee.transfer(sequence)).await.unwrap();
    }
    until("all are in blocks", || async {
        unheard.status().await.pool_transactions() == 0
    })
    .await;
    unheard.node.shutdown().await.unwrap();
    let point = far_from(members[0].certified().await);
    reach(&members, point + 10).await;
    stop_all(members).await;

    let committee = committee.calm();
    let mut members = committee.start_all_but_the_last().await;
    reach(&members, point + 10).await;
    start_behind(&committee, point).await;
    members.push(committee.join(3).await);
    until_settled(&members, 5).await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
}
