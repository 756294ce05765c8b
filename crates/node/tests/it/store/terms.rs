//! A committee hands the chain over to the next one while it runs.

use std::path::PathBuf;
use std::time::Duration;

use quorate_files::config::Config;
use quorate_files::seat;
use quorate_files::secrets::Secrets;
use quorate_ledger::MADE_UP;
use quorate_node::{Node, NodeError, StartOptions};
use quorate_types::{
    CommitteeHash, Encode, Epoch, Execution, Member, NextCommittee, RulesNumber, Signature,
};

use super::committee::{Committee, SIZE, Seat, stop_all, until, until_settled};
use super::past::Past;

/// Position of the member that leaves, and of the one that comes for it.
const CHANGED: u16 = 3;
const PATIENCE: Duration = Duration::from_secs(60);

/// A committee, and somebody who takes the last member's seat. The shares stay what they were, only in other hands: what a
/// resharing does to them is not at issue here.
struct Change {
    committee: Committee,
    newcomer: Config,
    identity: Committee,
    /// What the next committee goes on under.
    rules: RulesNumber,
    /// Its epoch.
    epoch: Epoch,
}

impl Change {
    fn new(seed: u64, execution: Execution) -> Self {
        let committee = Committee::executing(seed, execution);
        let identity = Committee::new(seed + 1).calm();
        let mut newcomer = identity.config(0);
        newcomer.genesis = committee.config(0).genesis;
        let own = newcomer.peers[0].clone();
        newcomer.peers = committee.config(0).peers;
        newcomer.peers.push(own);
        Self {
            committee,
            newcomer,
            identity,
            rules: RulesNumber::FIRST,
            epoch: Epoch(1),
        }
    }

    /// For the next term. The first one ends in a hurry, with commits above its last.
    fn calm(self) -> Self {
        let committee = self.committee.calm();
        Self { committee, ..self }
    }

    fn config(&self, index: u16) -> Config {
        let mut config = self.committee.config(index);
        config.peers = self.newcomer.peers.clone();
        config.next_share_keystore = Some(self.next_share(index));
        config
    }

    /// Where the member's next share would be.
    fn next_share(&self, index: u16) -> PathBuf {
        let genesis = self.committee.config(index).genesis;
        genesis.with_file_name(format!("next-{index}.json"))
    }

    fn newcomer_secrets(&self) -> Secrets {
        Secrets {
            identity: self.identity.secrets(0).identity,
            share: self.committee.secrets(CHANGED).share,
            next_share: None,
            passphrase: None,
        }
    }

    async fn start(&self, index: u16) -> Result<Seat, NodeError> {
        self.start_how(index, StartOptions::default()).await
    }

    async fn start_how(&self, index: u16, how: StartOptions) -> Result<Seat, NodeError> {
        let (config, secrets) = (self.config(index), self.committee.secrets(index));
        Node::start_how(config, secrets, how).await.map(Seat::new)
    }

    async fn start_all(&self) -> Vec<Seat> {
        let mut seats = Vec::new();
        for index in 0..SIZE {
            seats.push(self.start(index).await.unwrap());
        }
        seats
    }

    /// The first committee has run to the end of its term. Some of its members get back the tables that they had shortly before:
    /// as if they had executed the last commit and never seen its certificate. Nobody runs.
    async fn ended_without_certificate(of: &[u16]) -> Self {
        static PAST: Past = Past::new();
        let change = Self::new(52, Execution::Ledger);
        PAST.give(&change.committee, Box::pin(change.run_to_the_end()))
            .await;
        for index in of {
            std::fs::rename(change.tables_before(*index), change.tables(*index)).unwrap();
        }
        change
    }

    fn tables(&self, index: u16) -> PathBuf {
        self.committee.data_dir(index).join("tables.redb")
    }

    fn tables_before(&self, index: u16) -> PathBuf {
        let name = format!("before-{index}.redb");
        self.committee.directory.path().join(name)
    }

    async fn run_to_the_end(&self) {
        let seats = self.start_all().await;
        seats[0].submit(self.committee.transfer(0)).await.unwrap();
        until_settled(&seats, 1).await;
        stop_all(seats).await;
        for index in 0..SIZE {
            std::fs::copy(self.tables(index), self.tables_before(index)).unwrap();
        }
        let seats = self.start_all().await;
        seats[1].submit(self.next().to_bytes()).await.unwrap();
        let ends: Vec<_> = seats
            .into_iter()
            .map(|seat| tokio::spawn(ended(seat)))
            .collect();
        for end in ends {
            end.await.unwrap();
        }
    }

    /// The newcomer takes the last seat.
    fn next(&self) -> NextCommittee {
        let mut members = self.committee.genesis.members.clone();
        members[usize::from(CHANGED)].identity = self.identity.secrets(0).identity.public();
        self.signed(members)
    }

    /// Signed by all but the one in the last seat. Of the operators two say that they go on with it: f + 1.
    fn signed(&self, members: Vec<Member>) -> NextCommittee {
        let genesis = &self.committee.genesis;
        let mut next = NextCommittee {
            rules: self.rules,
            chain: genesis.chain_id(),
            shard: genesis.shard,
            epoch: self.epoch,
            quorum: genesis.quorum,
            members,
            signature: Signature([0; 48]),
        };
        next.signature = self.committee.sign(&next.signing_bytes());
        for index in 0..2 {
            seat::write(&self.next_share(index), [&next]).unwrap();
        }
        next
    }
}

/// Waits for the end of the term.
pub(super) async fn ended(mut seat: Seat) {
    let next = Epoch(seat.node.epoch().0 + 1);
    let ended = tokio::time::timeout(PATIENCE, seat.node.wait()).await;
    let ended = ended.expect("the term ends");
    assert!(
        matches!(ended, Some(NodeError::TermOver { epoch }) if epoch == next),
        "{ended:?}"
    );
    let _ = seat.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_leaves_and_another_joins_while_the_chain_runs() {
    let change = Change::new(40, Execution::Ledger);
    let seats = change.start_all().await;
    for sequence in 0..20 {
        seats[0]
            .submit(change.committee.transfer(sequence))
            .await
            .unwrap();
    }
    until_settled(&seats, 20).await;
    let newcomer = tokio::spawn(Node::start_how(
        change.newcomer.clone(),
        change.newcomer_secrets(),
        StartOptions {
            stand_by: true,
            ..StartOptions::default()
        },
    ));

    let next = change.next().to_bytes();
    seats[1].submit(next.clone()).await.unwrap();
    let change = change.calm();
    let ends = seats.into_iter().map(|seat| tokio::spawn(ended(seat)));
    let ends: Vec<_> = ends.collect();
    let mut seats = Vec::new();
    for (index, end) in (0..).zip(ends) {
        end.await.unwrap();
        match change.start(index).await {
            Ok(seat) => seats.push(seat),
            Err(error) => {
                assert!(
                    matches!(error, NodeError::Left { epoch: Epoch(1) }),
                    "{error:?}"
                );
                assert_eq!(index, CHANGED);
            }
        }
    }
    seats.push(Seat::new(newcomer.await.unwrap().unwrap()));

    for sequence in 20..40 {
        seats[2]
            .submit(change.committee.transfer(sequence))
            .await
            .unwrap();
    }
    // One transaction named the committee, and two members consented.
    until_settled(&seats, 43).await;
    let height = seats[3].certified().await;
    until("everybody is there", || async {
        seats[0].certified().await >= height
    })
    .await;
    let (here, there) = (seats[0].header(height).await, seats[3].header(height).await);
    assert_eq!(here, there);
    assert_eq!(here.epoch, Epoch(1));
    let mut turns = 0;
    for height in 1..=height {
        let header = seats[0].header(height).await;
        turns += u32::from(header.next_committee != CommitteeHash([0; 32]));
        assert_eq!(
            header.epoch.0,
            u64::from(turns > 0 && header.next_committee == CommitteeHash([0; 32]))
        );
    }
    assert_eq!(turns, 1);
    for seat in &seats {
        seat.assert_no_evidence().await;
    }
    assert!(
        seats[0].submit(next).await.is_err(),
        "it is about the epoch that began"
    );
    for seat in seats {
        seat.node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_tell_where_the_chain_stands_before_the_first_commit_of_a_term() {
    let change = Change::ended_without_certificate(&[]).await;
    // Alone it commits nothing.
    let seat = change.start(0).await.unwrap();
    let (height, transactions) = (seat.certified().await, seat.transactions().await);
    assert!(height > 0 && transactions > 0);
    for (name, value) in [
        ("quorate_height ", height),
        ("quorate_certified_height ", height),
        ("quorate_transactions_committed_total ", transactions),
    ] {
        assert_eq!(seat.metric(name).await, value as f64, "{name}");
    }
    stop_all(vec![seat]).await;
}

/// A backup of the first term is restored. The operator says so once, and the validator may have proposed in the second.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loss_outlasts_the_term_in_which_it_was_told() {
    let change = Change::ended_without_certificate(&[0, 1, 2]).await;
    for (index, lost_disk, next_share, asks) in [
        (0, true, "share", "3 of 3 peers"),
        (1, false, "share", "2 of 3 peers"),
        (2, true, "fresh", "2 of 3 peers"),
    ] {
        let start = async |share: &str, lost_disk| {
            let mut config = change.config(index);
            config.share_keystore = config.data_dir.join(share);
            let how = StartOptions {
                marked: true,
                lost_disk,
                ..StartOptions::default()
            };
            let node = Node::start_how(config, change.committee.secrets(index), how);
            Seat::new(node.await.unwrap())
        };
        let term = change.committee.data_dir(index).join("term");
        let second = std::fs::read(&term).unwrap();
        std::fs::remove_file(&term).unwrap();
        let seat = start("share", lost_disk).await;
        assert_eq!(seat.node.epoch(), Epoch(0));
        stop_all(vec![seat]).await;

        std::fs::write(&term, second).unwrap();
        let seat = start(next_share, false).await;
        assert_eq!(seat.node.epoch(), Epoch(1));
        until("it waits for peers", || async {
            seat.status().await.waits_for.contains(" peers")
        })
        .await;
        let waits_for = seat.status().await.waits_for;
        assert!(waits_for.contains(asks), "{index}: {waits_for}");
        stop_all(vec![seat]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_misses_the_end_of_a_term_finds_its_way_to_the_next() {
    let change = Change::new(50, Execution::Ledger);
    let mut seats = change.start_all().await;
    seats[0].submit(change.committee.transfer(0)).await.unwrap();
    until_settled(&seats, 1).await;
    let missing = seats.pop().unwrap();
    missing.node.shutdown().await.unwrap();

    // The same members go on, three of them now.
    let next = change.signed(change.committee.genesis.members.clone());
    seats[0].submit(next.to_bytes()).await.unwrap();
    let change = change.calm();
    let mut sitting = Vec::new();
    let ends: Vec<_> = seats
        .into_iter()
        .map(|seat| tokio::spawn(ended(seat)))
        .collect();
    for (index, end) in (0..).zip(ends) {
        end.await.unwrap();
        sitting.push(change.start(index).await.unwrap());
    }
    sitting[1]
        .submit(change.committee.transfer(1))
        .await
        .unwrap();
    until_settled(&sitting, 5).await;

    // It takes itself for a member of the first committee until somebody proves that there is another.
    let late = change.start(CHANGED).await.unwrap();
    ended(late).await;
    sitting.push(change.start(CHANGED).await.unwrap());
    until_settled(&sitting, 5).await;
    sitting[3]
        .submit(change.committee.transfer(2))
        .await
        .unwrap();
    until_settled(&sitting, 6).await;
    let height = sitting[3].certified().await;
    let header = sitting[3].header(height).await;
    assert_eq!(header.epoch, Epoch(1));
    assert_eq!(header, sitting[0].header(height).await);
    for seat in &sitting {
        seat.assert_no_evidence().await;
    }
    // Started again, everybody goes on in the same term.
    for (index, seat) in (0..).zip(sitting) {
        seat.node.shutdown().await.unwrap();
        let again = change.start(index).await.unwrap();
        assert_eq!(again.node.epoch(), Epoch(1));
        again.node.shutdown().await.unwrap();
    }
}

/// One member is silent, and the one that leaves is the only one that has the last certificate.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_leaves_stays_until_enough_others_know_who_sits() {
    let stuck = [0, 1];
    let change = Change::ended_without_certificate(&stuck).await;
    let mut waiting = Vec::new();
    for index in stuck {
        std::fs::remove_file(change.committee.data_dir(index).join("term")).unwrap();
        let seat = change.start(index).await.unwrap();
        assert_eq!(seat.node.epoch(), Epoch(0), "it knows of no other");
        waiting.push(seat);
    }
    let leaves = change.start(CHANGED);
    let go_on = async {
        let mut sitting = Vec::new();
        for (index, seat) in stuck.into_iter().zip(waiting) {
            ended(seat).await;
            sitting.push(change.start(index).await.unwrap());
        }
        sitting
    };
    let both = tokio::time::timeout(PATIENCE, async { tokio::join!(leaves, go_on) });
    let (left, sitting) = both.await.expect("two know, and one may go");
    assert!(matches!(left, Err(NodeError::Left { epoch: Epoch(1) })));
    for seat in &sitting {
        assert_eq!(seat.node.epoch(), Epoch(1));
    }
    stop_all(sitting).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_who_sits_is_enough_for_whoever_has_executed_the_last_commit() {
    let change = Change::ended_without_certificate(&[0]).await;
    // Nobody else runs.
    let started = tokio::time::timeout(PATIENCE, change.start(0)).await;
    let seat = started.expect("it needs nobody").unwrap();
    assert_eq!(seat.node.epoch(), Epoch(1));
    let height = seat.certified().await;
    let last = seat.header(height).await;
    assert!(last.next_committee != CommitteeHash([0; 32]));
    assert_eq!(seat.certificate(height).await.header, last);
    seat.node.shutdown().await.unwrap();
}

/// Three members are upgraded to a program that knows later rules, and one is not.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_does_not_know_the_next_rules_stops_before_them_and_goes_on_upgraded() {
    let mut change = Change::new(56, Execution::Ledger);
    change.rules = MADE_UP;
    let upgraded = StartOptions {
        rules: Some(MADE_UP),
        ..StartOptions::default()
    };
    let mut seats = Vec::new();
    for index in 0..CHANGED - 1 {
        seats.push(change.start_how(index, upgraded).await.unwrap());
    }
    for index in CHANGED - 1..=CHANGED {
        seats.push(change.start(index).await.unwrap());
    }
    seats[0].submit(change.committee.transfer(0)).await.unwrap();
    until_settled(&seats, 1).await;

    // Two are too few.
    let next = change.signed(change.committee.genesis.members.clone());
    let refused = seats[0].submit(next.to_bytes()).await;
    let refused = refused.unwrap_err().to_string();
    assert!(refused.contains("members 2, 3 do not run"), "{refused}");
    let old = seats.remove(2);
    old.node.shutdown().await.unwrap();
    seats.insert(2, change.start_how(2, upgraded).await.unwrap());
    until("the third one is known", || async {
        seats[0].submit(next.to_bytes()).await.is_ok()
    })
    .await;

    let ends = seats.into_iter().map(|seat| tokio::spawn(ended(seat)));
    let ends: Vec<_> = ends.collect();
    let change = change.calm();
    let mut sitting = Vec::new();
    for (index, end) in (0..).zip(ends) {
        end.await.unwrap();
        let stopped = change.start(index).await.map(|_| ()).unwrap_err();
        let lacks = matches!(
            stopped,
            NodeError::Rules {
                found: MADE_UP,
                known: RulesNumber::NEWEST
            }
        );
        assert!(lacks, "{stopped:?}");
        if index != CHANGED {
            sitting.push(change.start_how(index, upgraded).await.unwrap());
        }
    }
    let unpaid = sitting[1].submit(change.committee.transfer(1)).await;
    assert!(unpaid.is_err(), "payments cost something now");
    let settled = sitting[1].certified().await + 1;
    until("the three go on", || async {
        sitting[0].certified().await > settled
    })
    .await;
    sitting.push(change.start_how(CHANGED, upgraded).await.unwrap());
    let height = sitting[0].certified().await;
    until("all four do", || async {
        sitting[3].certified().await > height
    })
    .await;
    assert_eq!(
        sitting[3].header(height + 1).await,
        sitting[0].header(height + 1).await
    );
    stop_all(sitting).await;
}

/// Its tables have the state where the second term begins, and its log tells of the first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_never_began_a_term_joins_the_one_after_it() {
    let mut change = Change::new(180, Execution::Ledger);
    let members = change.committee.genesis.members.clone();
    let mut seats = change.start_all().await;
    for epoch in 1..=2 {
        change.epoch = Epoch(epoch);
        let next = change.signed(members.clone()).to_bytes();
        seats[0].submit(next).await.unwrap();
        let ends: Vec<_> = seats.drain(..).map(ended).map(tokio::spawn).collect();
        for end in ends {
            end.await.unwrap();
        }
        for index in 0..CHANGED {
            seats.push(change.start(index).await.unwrap());
        }
    }
    let term = |index| change.committee.data_dir(index).join("term");
    std::fs::copy(term(0), term(CHANGED)).unwrap();
    seats.push(change.start(CHANGED).await.unwrap());
    assert_eq!(seats[3].node.epoch(), Epoch(2));
    seats[3].submit(change.committee.transfer(0)).await.unwrap();
    // Two named committees.
    until_settled(&seats, 3).await;
    stop_all(seats).await;
}
