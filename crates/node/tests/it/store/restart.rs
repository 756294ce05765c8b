//! A committee that stops and starts again goes on where it was.

use futures_util::future::join_all;

use super::committee::{Committee, stop_all, until, until_settled};

/// One checkpoint and some more heights.
const HEIGHTS: u64 = 150;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_committee_has_the_same_chain_and_goes_on() {
    let committee = Committee::new(1);
    let mut members = committee.start_all().await;
    assert_eq!(members[2].node.index().0, 2);
    assert_eq!(members[2].node.chain_id(), committee.chain());
    for (index, member) in members.iter().enumerate() {
        for number in 0..5 {
            let transaction = format!("transaction {number} of {index}");
            member.submit(transaction).await.unwrap();
        }
    }
    until_settled(&members, 20).await;
    until("a checkpoint is behind", || async {
        members[3].certified().await >= HEIGHTS
    })
    .await;
    let mut certified = u64::MAX;
    for member in &members {
        member.assert_no_evidence().await;
        certified = certified.min(member.certified().await);
    }
    // Without these two the chain stands still.
    stop_all(members.split_off(2)).await;
    let headers = join_all((1..=certified).map(async |height| {
        let certificate = members[0].certificate(height).await;
        assert_eq!(certificate.header, members[1].header(height).await);
        certificate
    }))
    .await;
    assert_eq!(headers.last().unwrap().header.transactions_total, 20);
    stop_all(members).await;

    let committee = committee.calm();
    // Alone it gets no further than its log.
    let alone = committee.start(0).await;
    assert!(alone.metric("quorate_height ").await >= certified as f64);
    let total = alone.metric("quorate_transactions_committed_total ").await;
    assert_eq!(total, 20.0);
    stop_all(vec![alone]).await;

    let members = committee.start_all().await;
    for member in &members {
        until("what was certified is certified again", || async {
            member.certified().await >= certified
        })
        .await;
        join_all(headers.iter().map(async |certificate| {
            let height = certificate.header.height.0;
            assert_eq!(member.header(height).await, certificate.header);
            assert_eq!(member.certificate(height).await, *certificate);
        }))
        .await;
    }
    members[1].submit("after the restart").await.unwrap();
    until_settled(&members, 21).await;
    for member in &members {
        assert!(member.certified().await > certified);
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
}
