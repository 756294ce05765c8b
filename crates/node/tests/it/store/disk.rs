//! Logs on disks that fill up, lose power and tear writes.

use std::io::Write;
use std::time::Duration;

use bytes::Bytes;
use quorate_node::{Node, NodeError, StartOptions};
use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_rpc::{ErrorReason, reason_of, retry_after_of};
use quorate_store::disk::MemoryDisk;
use quorate_store::wal::{Wal, WalError, WalOptions};
use quorate_types::ValidatorIndex;
use quorate_types::limits::TRANSACTION_BYTES_MAX;
use quorate_validator::Logged;
use tonic::Code;

use super::committee::{Committee, SIZE, Seat, stop_all, until, until_settled};

pub(super) const SEGMENT: &str = "0000000000000000.wal";
/// More bytes of blocks than a validator lets wait for its log.
const QUEUED_BYTES: u64 = 70 << 20;
const CLIENTS: u8 = 24;
/// The largest transactions that each of them hands in.
const EACH: u64 = QUEUED_BYTES / TRANSACTION_BYTES_MAX as u64 / CLIENTS as u64;
const SYNCS: &str = "quorate_log_syncs_total";

/// Validator 0 with its log on the disk, and the others.
async fn start(committee: &Committee, disk: &MemoryDisk) -> Vec<Seat> {
    let mut members = vec![committee.start_on(0, disk.clone()).await.unwrap()];
    for index in 1..SIZE {
        members.push(committee.start(index).await);
    }
    members
}

/// Highest round of validator 0's blocks on the disk.
fn durable_round(disk: &MemoryDisk) -> u64 {
    let id = disk.content(SEGMENT).unwrap()[16..48].try_into().unwrap();
    let mut highest = 0;
    Wal::open(disk.copy(), WalOptions::new(id), |record| {
        let payload = Bytes::copy_from_slice(record.payload);
        if let Logged::Block(block) = Logged::decode(record.kind, payload).unwrap()
            && block.author() == ValidatorIndex(0)
        {
            highest = highest.max(block.round().0);
        }
    })
    .unwrap();
    highest
}

pub(super) fn bytes(disk: &MemoryDisk) -> u64 {
    disk.content(SEGMENT).unwrap().len() as u64
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_holds_back_everything_that_depends_on_it_until_there_is_room() {
    let committee = Committee::new(2).steady(40);
    let disk = MemoryDisk::new();
    let members = start(&committee, &disk).await;
    members[0].submit("before").await.unwrap();
    until_settled(&members, 1).await;
    assert!(!members[0].node.disk_full());

    disk.set_capacity(Some(bytes(&disk)));
    until("the validator notices", || async {
        members[0].node.disk_full()
    })
    .await;
    let refused = members[0].submit("no room").await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
    assert_eq!(reason_of(&refused), Some(ErrorReason::PoolFull));
    assert!(retry_after_of(&refused).is_some_and(|retry| retry > Duration::ZERO));

    // The others go on without it, and get nothing that is not on its disk.
    let from = members[1].status().await.highest_round();
    members[2].submit("meanwhile").await.unwrap();
    until_settled(&members[1..], 2).await;
    until("the others go on", || async {
        members[1].status().await.highest_round() >= from + 20
    })
    .await;
    let durable = durable_round(&disk);
    assert!(durable < members[0].status().await.own_round());
    for member in &members[1..] {
        assert!(member.round_of(0).await <= durable, "a block left early");
    }
    assert!(members[0].node.disk_full());

    disk.set_capacity(None);
    until("the validator notices", || async {
        !members[0].node.disk_full()
    })
    .await;
    members[0].submit("after").await.unwrap();
    until_settled(&members, 3).await;
    until("its blocks come again", || async {
        members[1].round_of(0).await > from + 20
    })
    .await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_tables_hold_back_signatures_as_well_until_there_is_room() {
    let committee = Committee::new(60);
    let (log, tables) = (MemoryDisk::new(), MemoryDisk::new());
    let first = committee.start_on_disks(0, log.clone(), tables.clone());
    let mut members = vec![first.await.unwrap()];
    for index in 1..SIZE {
        members.push(committee.start(index).await);
    }
    members[0].submit("before").await.unwrap();
    until_settled(&members, 1).await;

    tables.set_full(true);
    until("the validator notices", || async {
        members[0].node.disk_full()
    })
    .await;
    let refused = members[0].submit("no room").await.unwrap_err();
    assert_eq!(reason_of(&refused), Some(ErrorReason::PoolFull));
    let syncs = members[0].metric(SYNCS).await;
    let from = members[1].status().await.highest_round();
    until("the others go on", || async {
        members[1].status().await.highest_round() >= from + 20
    })
    .await;
    // A sync that was under way when it noticed may still end, and what it made durable leave.
    let more = members[0].metric(SYNCS).await - syncs;
    assert!(syncs > 0.0 && more <= 1.0, "it goes on signing: {more}");
    let durable = durable_round(&log);
    for member in &members[1..] {
        assert!(member.round_of(0).await <= durable, "a block left early");
    }
    assert!(members[0].serves(1).await, "it answers");

    tables.set_full(false);
    members[0].submit("after").await.unwrap_or_default();
    until("its blocks come again", || async {
        members[1].round_of(0).await > from + 20
    })
    .await;
    assert!(!members[0].node.disk_full());
    members[0].submit("after").await.unwrap();
    until_settled(&members, 2).await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    let stopped = members.remove(0);
    stopped.node.shutdown().await.unwrap();
    let again = committee.start_on_disks(0, log, tables).await;
    members.push(again.unwrap());
    stop_all(members).await;
}

/// The operator says it once, and a restored copy looks whole.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_validator_that_is_told_of_a_loss_does_not_run_before_its_log_knows() {
    let committee = Committee::new(62);
    let log = MemoryDisk::new();
    let start = |log: &MemoryDisk, lost_disk| {
        let how = StartOptions {
            lost_disk,
            ..StartOptions::default()
        };
        let (config, secrets) = (committee.config(0), committee.secrets(0));
        Box::pin(Node::start_on(config, secrets, log.clone(), None, how))
    };
    start(&log, false).await.unwrap().shutdown().await.unwrap();

    log.set_capacity(Some(bytes(&log)));
    let refused = start(&log, true).await.err().expect("there is no room");
    assert!(refused.passes(), "{refused:?}");
    log.set_capacity(None);

    let node = start(&log, true).await.unwrap();
    let mut crashed = log.copy();
    crashed.crash(1);
    node.shutdown().await.unwrap();
    let again = Seat::new(start(&crashed, false).await.unwrap());
    until("it asks all three others", || async {
        again.status().await.waits_for.contains("3 of 3 peers")
    })
    .await;
    again.node.shutdown().await.unwrap();
}

/// Stops a validator, which must not take longer than that.
async fn stops_soon(seat: Seat) {
    let stopped = tokio::time::timeout(Duration::from_secs(10), seat.node.shutdown());
    stopped.await.expect("it stops").unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_validator_stops_though_its_disk_is_full_and_all_its_queues_too() {
    let committee = Committee::new(3).steady(150);
    let disk = MemoryDisk::new();
    let mut members = start(&committee, &disk).await;
    disk.set_capacity(Some(0));
    until("the validator notices", || async {
        members[0].node.disk_full()
    })
    .await;
    // More than waits for the log before the core waits: whoever stops the core must not wait for the log.
    let mut clients = tokio::task::JoinSet::new();
    for client in 0..CLIENTS {
        let mut submit = members[1 + usize::from(client) % 3].submit.clone();
        clients.spawn(async move {
            for count in 0..EACH {
                let mut large = vec![client; TRANSACTION_BYTES_MAX as usize];
                large[..8].copy_from_slice(&count.to_le_bytes());
                let request = SubmitTransactionRequest {
                    transaction: large.into(),
                    wait: WaitFor::Unspecified.into(),
                };
                while submit.submit_transaction(request.clone()).await.is_err() {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            }
        });
    }
    clients.join_all().await;
    until("the others have ordered all of it", || async {
        members[1].transactions().await >= EACH * u64::from(CLIENTS)
    })
    .await;
    stops_soon(members.remove(0)).await;
    stop_all(members).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_validator_stops_though_its_tables_are_full() {
    let committee = Committee::new(61);
    let (log, tables) = (MemoryDisk::new(), MemoryDisk::new());
    let first = committee.start_on_disks(0, log.clone(), tables.clone());
    let mut members = vec![first.await.unwrap()];
    for index in 1..SIZE {
        members.push(committee.start(index).await);
    }
    until_settled(&members, 0).await;
    tables.set_full(true);
    until("the validator notices", || async {
        members[0].node.disk_full()
    })
    .await;
    stops_soon(members.remove(0)).await;
    let full = committee.start_on_disks(0, log.clone(), tables.clone());
    let refused = full.await.err().expect("there is no room");
    assert!(refused.passes(), "{refused:?}");
    tables.set_full(false);
    let again = committee.start_on_disks(0, log, tables).await;
    members.push(again.unwrap());
    members[3].submit("again").await.unwrap();
    until_settled(&members, 1).await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn power_lost_amid_writes_stops_the_validator_and_no_restart_contradicts_what_it_sent() {
    let committee = Committee::new(4);
    let mut disk = MemoryDisk::new();
    let mut members = start(&committee, &disk).await;
    for (count, changes) in [61, 40, 77].into_iter().enumerate() {
        let count = count as u64 + 1;
        members[1].submit(format!("number {count}")).await.unwrap();
        until_settled(&members, count).await;
        disk.power_off_after(changes);
        let error = members[0].node.wait().await;
        std::assert_matches!(error, Some(NodeError::Log(WalError::Disk(_))));
        let stopped = members.remove(0);
        stopped.node.shutdown().await.unwrap();
        disk.crash(count);
        let again = committee.start_on(0, disk.clone()).await.unwrap();
        members.insert(0, again);
    }
    members[0].submit("the last").await.unwrap();
    until_settled(&members, 4).await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_torn_tail_is_cut_and_the_validator_goes_on() {
    let committee = Committee::new(5).calm();
    let mut members = committee.start_all().await;
    members[0].submit("before").await.unwrap();
    until_settled(&members, 1).await;
    let stopped = members.remove(0);
    stopped.node.shutdown().await.unwrap();
    let path = committee.data_dir(0).join("log/0000000000000000.wal");
    let whole = std::fs::read(&path).unwrap();
    let torn = &whole[64..64 + 90];
    let mut file = std::fs::OpenOptions::new()
        .append(true)
        .open(&path)
        .unwrap();
    file.write_all(torn).unwrap();
    drop(file);

    members.insert(0, committee.start(0).await);
    members[0].submit("after").await.unwrap();
    until_settled(&members, 2).await;
    for member in &members {
        member.assert_no_evidence().await;
    }
    stop_all(members).await;
    let grown = std::fs::read(&path).unwrap();
    assert_eq!(grown[..whole.len()], whole);
    assert_ne!(grown[whole.len()..][..90], *torn);
}
