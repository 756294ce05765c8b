//! Two processes with the keys of one validator, with peers of whom some reach the one and some the other.

use std::time::Duration;

use quorate_node::net::free_address;
use quorate_node::{Node, NodeError, RivalError, StartOptions};
use quorate_store::disk::MemoryDisk;
use quorate_types::Round;

use super::committee::{Committee, SIZE, Seat, copy_directory, stop_all, until, until_settled};
use super::disk::bytes;

const PATIENCE: Duration = Duration::from_secs(60);

/// A committee whose last two members reach another process than the second does when they dial the first.
struct Pair {
    committee: Committee,
    others: Vec<Seat>,
    port: u16,
}

impl Pair {
    async fn new(committee: Committee) -> Self {
        let port = free_address().unwrap().port();
        let mut others = Vec::new();
        for index in 1..SIZE {
            let mut config = committee.config(index);
            if index > 1 {
                config.peers[0].address = format!("127.0.0.1:{port}");
            }
            others.push(committee.start_with(config, index).await);
        }
        Self {
            committee,
            others,
            port,
        }
    }

    /// One of the two processes.
    async fn start(&self, second: bool, how: StartOptions) -> Result<Seat, NodeError> {
        let mut config = self.committee.config(0);
        // Peers keep a place for seconds, in which they get far ahead. Nobody here would start it again to join them.
        config.sync.behind_heights = u64::MAX;
        if second {
            config.listen.peer.set_port(self.port);
            config.data_dir = self.committee.directory.path().join("second");
        }
        let secrets = self.committee.secrets(0);
        Node::start_how(config, secrets, how).await.map(Seat::new)
    }

    async fn assert_no_evidence(&self) {
        for other in &self.others {
            other.assert_no_evidence().await;
        }
    }
}

/// Why a node ends by itself.
async fn ended(seat: &mut Seat) -> RivalError {
    let ended = tokio::time::timeout(PATIENCE, seat.node.wait()).await;
    match ended.expect("it ends") {
        Some(NodeError::Rival(error)) => error,
        other => panic!("{other:?}"),
    }
}

async fn goes_on(seat: &Seat) {
    let round = seat.status().await.own_round();
    until("it makes blocks", || async {
        seat.status().await.own_round() > round + 20
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_processes_that_start_at_one_time_one_signs() {
    let pair = Pair::new(Committee::new(80)).await;
    let usual = StartOptions::default();
    let (one, other) = tokio::join!(pair.start(false, usual), pair.start(true, usual));
    let (mut one, mut other) = (one.unwrap(), other.unwrap());
    let (left, stopped) = tokio::select! {
        _ = ended(&mut one) => (other, one),
        _ = ended(&mut other) => (one, other),
    };
    let _ = stopped.node.shutdown().await;
    goes_on(&left).await;
    pair.assert_no_evidence().await;
    left.node.shutdown().await.unwrap();
    stop_all(pair.others).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stand_by_ends_while_the_validator_runs_and_takes_over_when_it_is_gone() {
    let pair = Pair::new(Committee::new(81)).await;
    let usual = StartOptions::default();
    let first = pair.start(false, usual).await.unwrap();
    first.submit("before").await.unwrap();
    until_settled(&pair.others, 1).await;
    first.node.shutdown().await.unwrap();
    let copy = pair.committee.directory.path().join("second");
    copy_directory(&pair.committee.data_dir(0), &copy);

    let first = pair.start(false, usual).await.unwrap();
    goes_on(&first).await;
    for _ in 0..2 {
        let mut second = pair.start(true, usual).await.unwrap();
        let error = ended(&mut second).await;
        std::assert_matches!(error, RivalError::Signs(2..));
        let _ = second.node.shutdown().await;
    }
    goes_on(&first).await;
    first.node.shutdown().await.unwrap();
    let second = pair.start(true, usual).await.unwrap();
    goes_on(&second).await;
    pair.assert_no_evidence().await;
    second.node.shutdown().await.unwrap();
    stop_all(pair.others).await;
}

/// Peers cannot tell a machine from its copy that was made while it ran.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_learns_that_two_signed_ends_until_the_operator_has_looked() {
    let pair = Pair::new(Committee::new(82).steady(40)).await;
    let copied = StartOptions {
        process: Some(7),
        ..StartOptions::default()
    };
    let (one, other) = tokio::join!(pair.start(false, copied), pair.start(true, copied));
    let (mut one, mut other) = (one.unwrap(), other.unwrap());
    let (error, second) = tokio::select! {
        error = ended(&mut one) => (error, false),
        error = ended(&mut other) => (error, true),
    };
    let RivalError::Convicted(round) = error else {
        panic!("{error}");
    };
    for seat in [one, other] {
        let _ = seat.node.shutdown().await;
    }
    let again = |only_one| StartOptions {
        only_one,
        ..StartOptions::default()
    };
    // A start that fails uses nothing up.
    let own = pair.committee.config(0).listen.peer;
    let port = if second { pair.port } else { own.port() };
    let taken = std::net::TcpListener::bind((own.ip(), port)).unwrap();
    let failed = pair.start(second, again(Some(round))).await.err();
    std::assert_matches!(failed, Some(NodeError::Listen { .. }));
    drop(taken);
    for wrong in [None, Some(Round(round.0 + 1))] {
        let refused = pair.start(second, again(wrong)).await.err();
        let refused = refused.expect("nobody said that the other one is gone");
        assert!(matches!(refused, NodeError::Rival(RivalError::NotGone(told)) if told == round));
    }
    // The others have the evidence for ever, and tell of it.
    let mut left = pair.start(second, again(Some(round))).await.unwrap();
    goes_on(&left).await;
    let ended = tokio::time::timeout(Duration::from_secs(1), left.node.wait()).await;
    assert!(ended.is_err(), "{ended:?}");
    left.node.shutdown().await.unwrap();
    let left = pair.start(second, again(None)).await.unwrap();
    left.node.shutdown().await.unwrap();
    stop_all(pair.others).await;
}

/// Until the log says that blocks may have left which it lacks, nothing but the mark does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_mark_of_a_rival_stays_until_the_log_has_taken_its_place() {
    let committee = Committee::new(83);
    let log = MemoryDisk::new();
    let start = |only_one| {
        let how = StartOptions {
            only_one,
            ..StartOptions::default()
        };
        let (config, secrets) = (committee.config(0), committee.secrets(0));
        Box::pin(Node::start_on(config, secrets, log.clone(), None, how))
    };
    start(None).await.unwrap().shutdown().await.unwrap();
    let (round, mark) = (Round(812), committee.data_dir(0).join("another-process"));
    std::fs::write(&mark, format!("{round}\n")).unwrap();

    log.set_capacity(Some(bytes(&log)));
    let full = start(Some(round)).await.err().expect("there is no room");
    assert!(full.passes(), "{full:?}");
    log.set_capacity(None);
    let refused = start(None).await.err();
    assert!(
        matches!(refused, Some(NodeError::Rival(RivalError::NotGone(told))) if told == round),
        "{refused:?}"
    );

    let node = start(Some(round)).await.unwrap();
    assert!(!mark.exists());
    node.shutdown().await.unwrap();
    start(None).await.unwrap().shutdown().await.unwrap();
}
