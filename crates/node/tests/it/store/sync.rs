//! Validators that missed too much join at the tip, take part, and serve the history in time.

use bytes::Bytes;
use quorate_node::net::{PeerTls, peer_channel};
use quorate_node::{Node, NodeError, StartOptions};
use quorate_rpc::peer::v1::GetCertificatesRequest;
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_rpc::{ErrorReason, reason_of, retry_after_of};
use quorate_store::disk::MemoryDisk;
use quorate_store::tables::{Batch, Table};
use quorate_types::{Decode, Encode, Height, SignedTransaction, ValidatorIndex};

use super::committee::{Committee, Seat, stop_all, until};
use super::database::tables_in;
use super::past::{FEWER_HEIGHTS, stopped, without_the_last};

/// Heights between two points at which others can join.
pub(super) const POINT_HEIGHTS: u64 = 128;
/// Heights that a validator may be behind; fewer than a configuration file may say.
const BEHIND: u64 = 64;

/// The first point that is too far for a validator which has come to this height. It is above that limit and above the rounds that
/// agreement keeps, by far more than the validator can catch up with one peer while it greets the next.
pub(super) fn far_from(height: u64) -> u64 {
    (height + BEHIND + 112).next_multiple_of(POINT_HEIGHTS)
}

/// Starts the last validator, which learns from its peers that they are at `point` or beyond, and it is too far behind.
pub(super) async fn start_behind(committee: &Committee, point: u64) {
    let mut config = committee.config(3);
    config.sync.behind_heights = BEHIND;
    let mut seat = committee.start_with(config, 3).await;
    let ended = seat.node.wait().await;
    std::assert_matches!(ended, Some(NodeError::Behind { height }) if height.0 >= point);
    // Whatever else it met on the way down.
    let _ = seat.node.shutdown().await;
}

pub(super) async fn reach(seats: &[Seat], height: u64) {
    for seat in seats {
        until("heights are certified", || async {
            seat.certified().await >= height
        })
        .await;
    }
}

/// All agree at a height, and the last serves it.
async fn assert_agree(seats: &[Seat], height: u64) {
    let certificate = seats[0].certificate(height).await;
    for seat in seats {
        assert_eq!(seat.certificate(height).await, certificate);
        assert_eq!(seat.header(height).await, certificate.header);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_that_missed_everything_joins_and_is_needed() {
    let committee = without_the_last().await.hurried_by_the_first();
    let mut seats = committee.start_all_but_the_last().await;
    reach(&seats, far_from(0)).await;
    start_behind(&committee, far_from(0)).await;
    seats.push(committee.join(3).await);
    let joined_at = seats[3].certified().await;
    assert!(joined_at >= 256, "{joined_at}");
    assert!(
        seats[3].transactions().await >= 1,
        "from a header it never executed"
    );

    // What it did not see itself it proves by the peaks that it joined with.
    until("a height above the point is certified", || async {
        seats[3].certified().await > joined_at
    })
    .await;
    let proved = seats[3].proved(&committee.genesis, joined_at).await;
    assert_eq!(proved.unwrap(), seats[0].header(joined_at).await);

    // Without the first, nothing goes on without the last.
    seats.remove(0).node.shutdown().await.unwrap();
    let height = seats[0].certified().await + 40;
    seats[2].submit(vec![2; 100]).await.unwrap();
    reach(&seats, height).await;
    for height in [1, 2, 100, joined_at, height] {
        until("the history is there", || async {
            seats[2].serves(height).await
        })
        .await;
        assert_agree(&seats, height).await;
        until("a later height is certified", || async {
            seats[2].certified().await > height
        })
        .await;
        let proved = seats[2].proved(&committee.genesis, height).await.unwrap();
        assert_eq!(proved, seats[0].header(height).await);
    }
    for seat in &seats {
        seat.assert_no_evidence().await;
    }
    // And after a restart it is a validator like any other.
    let last = seats.pop().unwrap();
    last.node.shutdown().await.unwrap();
    seats.push(committee.start(3).await);
    reach(&seats, height + 20).await;
    assert_agree(&seats, 1).await;
    stop_all(seats).await;
}

/// Who hears of them may join there, and then no quorum may be left to sign them again.
#[tokio::test(flavor = "multi_thread")]
async fn certificates_that_a_joiner_has_heard_of_outlive_a_crash() {
    let committee = Committee::new(40);
    let (log, tables) = (MemoryDisk::new(), MemoryDisk::new());
    let witness = committee.start_on_disks(0, log.clone(), tables.clone());
    let witness = witness.await.unwrap();
    let others = vec![committee.start(1).await, committee.start(2).await];
    reach(std::slice::from_ref(&witness), 20).await;
    stop_all(others).await;

    let members = committee.genesis.committee().unwrap();
    let tls = PeerTls::new(&members, ValidatorIndex(3), &committee.secrets(3).identity).unwrap();
    let address = witness.node.addresses().peer.to_string();
    let channel = peer_channel(&tls, ValidatorIndex(0), &address).unwrap();
    let height = witness.certified().await;
    let to_height = Some(height);
    let mut joiner = SyncServiceClient::new(channel);
    let asked = joiner.get_certificates(GetCertificatesRequest { to_height });
    asked.await.unwrap();

    let (mut log, mut tables) = (log.copy(), tables.copy());
    log.crash(1);
    tables.crash(1);
    witness.node.shutdown().await.unwrap();
    let alone = vec![committee.start_on_disks(0, log, tables).await.unwrap()];
    reach(&alone, height).await;
    stop_all(alone).await;
}

/// It may be a liar, alone with certificates of heights that the others need this validator's shares for.
#[tokio::test(flavor = "multi_thread")]
async fn nobody_joins_where_one_peer_alone_has_come() {
    let committee = without_the_last().await.calm();
    let mut seats = committee.start_all_but_the_last().await;
    reach(&seats, FEWER_HEIGHTS).await;
    stop_all(seats.split_off(1)).await;
    seats.push(committee.join(3).await);
    assert_eq!(seats[1].metric("quorate_sync_height").await, 0.0);
    reach(&seats, FEWER_HEIGHTS).await;

    // One that has lost its disk is the one that may fail: the peer is honest.
    stop_all(seats.split_off(1)).await;
    std::fs::remove_dir_all(committee.data_dir(3)).unwrap();
    let how = StartOptions {
        join: true,
        lost_disk: true,
        ..StartOptions::default()
    };
    let node = Node::start_how(committee.config(3), committee.secrets(3), how).await;
    seats.push(Seat::new(node.unwrap()));
    assert!(seats[1].metric("quorate_sync_height").await >= 128.0);
    stop_all(seats).await;
}

/// History is fetched from above, and the path of a height is made of lower ones too.
#[tokio::test(flavor = "multi_thread")]
async fn a_height_whose_path_is_not_fetched_yet_is_lacking_and_no_fault() {
    const LOWEST: u64 = 100;
    let committee = stopped().await;
    let mut batch = Batch::new();
    batch.delete_below(Table("headers"), LOWEST.to_be_bytes());
    batch.delete_below(Table("certificates"), LOWEST.to_be_bytes());
    batch.put(Table("place"), "lowest", Height(LOWEST).to_bytes());
    let tables = tables_in(&committee, &committee.data_dir(0));
    tables.commit(&batch).unwrap();
    drop(tables);

    // Alone it fetches nothing.
    let seat = committee.start(0).await;
    assert!(seat.serves(LOWEST).await);
    let lacking = seat.proved(&committee.genesis, LOWEST).await.unwrap_err();
    assert_eq!(reason_of(&lacking), Some(ErrorReason::HeightPruned));
    assert!(retry_after_of(&lacking).is_some(), "{lacking}");
    let lacking = seat.proved(&committee.genesis, LOWEST - 1).await;
    let told = lacking.unwrap_err().message().to_owned();
    assert!(
        told.ends_with("yet to fetch the certificates below height 100"),
        "{told}"
    );
    seat.proved(&committee.genesis, 2 * LOWEST).await.unwrap();
    stop_all(vec![seat]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_that_fell_behind_keeps_what_it_had() {
    let committee = stopped().await;
    let mut seats = committee.start_all().await;
    let paid = SignedTransaction::from_bytes(&committee.transfer(0)).unwrap();
    let paid = Bytes::copy_from_slice(&paid.id().0);
    let paid_at = seats[0].outcome(paid.clone()).await.unwrap();
    reach(&seats, paid_at + 140).await;
    let away = seats.pop().unwrap();
    let known = away.certified().await;
    away.node.shutdown().await.unwrap();
    let point = far_from(known);
    reach(&seats, point).await;
    start_behind(&committee, point).await;
    seats.push(committee.join(3).await);
    let height = seats[0].certified().await + 20;
    reach(&seats, height).await;
    for height in [1, known, known + 100, height] {
        until("the history is there", || async {
            seats[3].serves(height).await
        })
        .await;
        assert_agree(&seats, height).await;
    }
    assert!(seats[3].lowest_receipts().await > known);
    assert_eq!(seats[3].outcome(paid).await.unwrap(), paid_at);
    // Across the gap that is closed.
    for height in [1, known, known + 1, point + 1] {
        let proved = seats[3].proved(&committee.genesis, height).await.unwrap();
        assert_eq!(proved, seats[0].header(height).await);
    }
    for seat in &seats {
        seat.assert_no_evidence().await;
    }
    stop_all(seats).await;
}
