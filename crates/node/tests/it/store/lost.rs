//! A shard whose committee is lost goes on with another one, of which one member has the state (SH20). The test speaks for the beacon.

mod afterwards;
mod survivor;

use std::path::{Path, PathBuf};

use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_node::database::{self, Directory};
use quorate_node::{Node, NodeError, StartOptions};
use quorate_store::disk::{MemoryDisk, OsDisk};
use quorate_store::wal::{RecordRef, Wal, WalOptions};
use quorate_sync::Term;
use quorate_types::{
    Certificate, Decode, Encode, Epoch, EpochOrigin, EpochProof, EpochRecord, EpochRecordHash,
    Execution, Genesis, Hash32, Header, Height, Member, Network, NetworkShard, NextCommittee,
    RulesNumber, ShardId, ShardKey, Signature, TermStart,
};
use quorate_validator::{CHECKPOINT_HEIGHTS, Logged};
use tempfile::TempDir;

use super::beacon::{Beacon, Word};
use super::committee::{Committee, PATIENCE, Seat, copy_directory, stop_all, until, until_settled};
use super::disk::SEGMENT;
use super::past::Past;
use super::terms::ended;

const SHARD: ShardId = ShardId(1);
/// The epoch of those who go on.
const EPOCH: Epoch = Epoch(3);
/// Who runs before the loss, and who after it. They differ, so that it shows whose blocks a member takes to lead (AG16).
const BEFORE: [u16; 3] = [0, 1, 2];
const AFTER: [u16; 3] = [0, 1, 3];

/// A shard, and keys of others: the beacon's, and those that its members get when it is lost.
struct Loss {
    shard: Committee,
    beacon: Committee,
    fresh: Committee,
}

impl Loss {
    fn new(seed: u64, rules: RulesNumber) -> Self {
        let (beacon, fresh) = (Committee::new(seed + 1), Committee::new(seed + 2));
        let alone = Committee::executing(seed, Execution::Ledger).genesis;
        let shards = [SHARD, ShardId(2)].map(|shard| Genesis {
            shard,
            rules,
            ..alone.clone()
        });
        let mut network = Network::bind(&shards).unwrap();
        network.beacon = Some(NetworkShard {
            group_key: beacon.genesis.group_key,
            supplies: vec![0],
            ..network.shards[0].clone()
        });
        let shard = Committee::altered(seed, |genesis| {
            genesis.clone_from(&shards[0]);
            genesis.network = Some(network);
        });
        Self {
            shard,
            beacon,
            fresh,
        }
    }

    /// A shard whose first committee has [run](Self::run).
    async fn after_a_run() -> Self {
        static PAST: Past = Past::new();
        let loss = Self::new(170, RulesNumber::NEWEST);
        PAST.give(&loss.shard, Box::pin(loss.run())).await;
        loss
    }

    /// A shard under the first rules whose whole committee has come to a [turn](Self::turn), with the second member behind. Gives the
    /// term's last height too.
    async fn after_a_turn() -> (Self, u64) {
        static PAST: Past = Past::new();
        let loss = Self::new(200, RulesNumber::FIRST);
        let turn = async {
            loss.turn(&[0, 1, 2, 3], &[1]).await;
        };
        PAST.give(&loss.shard, Box::pin(turn)).await;
        let end = loss.end_in(0);
        (loss, end.0)
    }

    /// The last height of the term before the one that a member has written down.
    fn end_in(&self, index: u16) -> Height {
        let term = std::fs::read(self.shard.data_dir(index).join("term")).unwrap();
        Term::from_bytes(&term).unwrap().committee.start().height
    }

    /// The same, at another pace.
    fn paced(self, pace: fn(Committee) -> Committee) -> Self {
        let shard = pace(self.shard);
        Self { shard, ..self }
    }

    /// Runs the first committee, with one transfer before a checkpoint and one after it, and stops it.
    async fn run(&self) {
        for index in [0, 1] {
            stop_all(vec![self.shard.start(index).await]).await;
            let early = self.early().join(index.to_string());
            copy_directory(&self.shard.data_dir(index), &early);
        }
        let seats = self.start_first(&BEFORE).await;
        seats[0].submit(self.shard.transfer(0)).await.unwrap();
        until_settled(&seats, 1).await;
        until("a checkpoint is behind", || async {
            seats[0].certified().await > CHECKPOINT_HEIGHTS + 10
        })
        .await;
        seats[0].submit(self.shard.transfer(1)).await.unwrap();
        until_settled(&seats, 2).await;
        stop_all(seats).await;
    }

    /// Starts some of the shard's first members.
    async fn start_first(&self, members: &[u16]) -> Vec<Seat> {
        let mut seats = Vec::new();
        for index in members {
            seats.push(self.shard.start(*index).await);
        }
        seats
    }

    /// Where the stores of the first two members are as they were before the [run](Self::run).
    fn early(&self) -> PathBuf {
        self.shard.directory.path().join("early")
    }

    /// A data directory of the first member.
    fn directory<'a>(&'a self, path: &'a Path) -> Directory<'a> {
        let genesis = &self.shard.genesis;
        Directory {
            path,
            genesis,
            identity: genesis.members[0].identity,
        }
    }

    /// The file that [`Loss::checkpoint`] writes.
    fn export(&self) -> PathBuf {
        self.shard.directory.path().join("export")
    }

    /// The height of the state in the first member's tables.
    fn checkpoint(&self) -> u64 {
        let (path, file) = (self.shard.data_dir(0), self.export());
        let exported = database::export(&self.directory(&path), &file, true, &mut |_, _, _| ());
        exported.unwrap().state_height.unwrap().0
    }

    /// What the beacon says: the members of `heirs` go on above this header, with the fresh key.
    fn word(&self, last: &Header, heirs: &Committee) -> Word {
        self.word_for(EPOCH, last, heirs)
    }

    fn word_for(&self, epoch: Epoch, last: &Header, heirs: &Committee) -> Word {
        let (genesis, fresh) = (&self.shard.genesis, &self.fresh.genesis);
        let members = heirs.genesis.members.iter().zip(&fresh.members);
        let members = members.map(|(old, new)| Member {
            identity: old.identity,
            share_key: new.share_key,
        });
        let (chain, members) = (genesis.chain_id(), members.collect());
        let committee =
            quorate_types::Committee::new(chain, SHARD, epoch, None, fresh.group_key, members);
        let committee = committee.unwrap().starting(TermStart {
            height: last.height,
            round: last.leader_round,
        });
        let record = EpochRecord {
            chain: genesis.network.as_ref().unwrap().id(),
            epoch,
            origin: EpochOrigin {
                height: last.height,
                seed: Hash32([1; 32]),
                previous: EpochRecordHash([2; 32]),
            },
            shards: vec![ShardKey {
                shard: SHARD,
                epoch,
                committee: committee.hash_after(&last.hash()),
                group_key: fresh.group_key,
                quorum: committee.quorum(),
                first: last.height.next(),
            }],
        };
        let naming = Header {
            chain: record.chain.of_shard(ShardId::BEACON),
            shard: ShardId::BEACON,
            epoch_record: record.hash(),
            ..last.clone()
        };
        Word {
            record,
            certificate: certify(&self.beacon, naming),
            committee,
        }
    }

    /// The term in which the same members go on above this header.
    fn term(&self, last: Header) -> Term {
        let word = self.word(&last, &self.shard);
        word.term(certify(&self.shard, last))
    }

    /// Runs a member of the lost committee below `place`, which hears this of the beacon.
    async fn hearing(&self, word: Word, place: &Path, index: u16) -> (Seat, Beacon) {
        let beacon = Beacon::saying(word);
        let config = self.shard.lone_config(index, place.join(index.to_string()));
        let seat = self.shard.start_with(beacon.known_to(config), index).await;
        (seat, beacon)
    }

    /// Starts a member of a term below `place`, with what it has there.
    async fn start(&self, term: &Term, place: &Path, index: u16) -> Result<Seat, NodeError> {
        self.start_with(self.shard.config(index), term, place, index)
            .await
    }

    async fn start_with(
        &self,
        mut config: Config,
        term: &Term,
        place: &Path,
        index: u16,
    ) -> Result<Seat, NodeError> {
        config.data_dir = place.join(index.to_string());
        std::fs::create_dir_all(&config.data_dir).unwrap();
        std::fs::write(config.data_dir.join("term"), term.to_bytes()).unwrap();
        let secrets = Secrets {
            share: self.fresh.secrets(index).share,
            ..self.shard.secrets(index)
        };
        Node::start(config, secrets).await.map(Seat::new)
    }

    /// Copies the stores of some members.
    fn copy(&self, of: &[u16]) -> TempDir {
        let place = tempfile::tempdir().unwrap();
        for index in of {
            let copy = place.path().join(index.to_string());
            copy_directory(&self.shard.data_dir(*index), &copy);
        }
        place
    }

    /// Starts a term below `place`, and requires that its members agree on its first height.
    async fn go_on(&self, term: &Term, place: &Path) -> Vec<Seat> {
        // Who joins has started only once another one has.
        let [a, b, c] = AFTER.map(|index| Box::pin(self.start(term, place, index)));
        let started = tokio::time::timeout(PATIENCE, async { tokio::try_join!(a, b, c) }).await;
        let seats = Vec::from(<[Seat; 3]>::from(started.expect("all start").unwrap()));
        let first = term.committee.start().height.0 + 1;
        for seat in &seats {
            until("the first height is executed", || async {
                seat.status().await.executed_height() >= first
            })
            .await;
        }
        let header = seats[0].header(first).await;
        assert_eq!(header.epoch, term.committee.epoch());
        for seat in &seats {
            assert_eq!(seat.header(first).await, header);
        }
        seats
    }

    /// The first committee hands over to the same members, and those that are `running` stop. Those in `behind` get the tables back that
    /// they had before, and a log without the last certificate: as if they had executed that commit, and never seen it certified. Gives
    /// that commit's height.
    async fn turn(&self, running: &[u16], behind: &[u16]) -> u64 {
        let genesis = &self.shard.genesis;
        let mut next = NextCommittee {
            rules: genesis.rules,
            chain: genesis.chain_id(),
            shard: SHARD,
            epoch: Epoch(1),
            quorum: genesis.quorum,
            members: genesis.members.clone(),
            signature: Signature([0; 48]),
        };
        next.signature = self.shard.sign(&next.signing_bytes());
        let seats = self.start_first(running).await;
        seats[0].submit(self.shard.transfer(0)).await.unwrap();
        until_settled(&seats, 1).await;
        stop_all(seats).await;
        let before = self.copy(behind);
        let seats = self.start_first(running).await;
        seats[0].submit(next.to_bytes()).await.unwrap();
        let ends: Vec<_> = seats.into_iter().map(ended).map(tokio::spawn).collect();
        for end in ends {
            end.await.unwrap();
        }
        let end = self.end_in(0);
        for index in behind {
            let (data, before) = (
                self.shard.data_dir(*index),
                before.path().join(index.to_string()),
            );
            std::fs::copy(before.join("tables.redb"), data.join("tables.redb")).unwrap();
            std::fs::remove_file(data.join("term")).unwrap();
            forget_certificate(&data.join("log"), end);
        }
        end.0
    }
}

/// Whether a record of the log is the certificate of a height.
fn certifies(record: &RecordRef<'_>, height: Height) -> bool {
    let logged = Logged::decode(record.kind, record.payload.to_vec().into());
    matches!(logged, Ok(Logged::Certified(seal)) if seal.height == height)
}

/// Those of the log that begins with this segment.
fn options_of(segment: &[u8]) -> WalOptions {
    WalOptions::new(segment[16..48].try_into().unwrap())
}

/// Takes a certificate out of a log of one segment. Who has heard of a term's end from the others has none.
fn forget_certificate(log: &Path, height: Height) {
    let file = log.join(SEGMENT);
    let bytes = std::fs::read(&file).unwrap();
    let (mut at, mut after) = (None, Vec::new());
    let disk = || OsDisk::open(log).unwrap();
    let read = Wal::open(disk(), options_of(&bytes), |record| {
        if certifies(&record, height) {
            at.get_or_insert(usize::try_from(record.position.offset).unwrap());
        } else if at.is_some() {
            after.push((record.kind, record.payload.to_vec()));
        }
    });
    drop(read.unwrap());
    std::fs::write(&file, &bytes[..at.unwrap_or(bytes.len())]).unwrap();
    let (mut wal, _) = Wal::open(disk(), options_of(&bytes), |_| ()).unwrap();
    for (kind, payload) in after {
        wal.append(kind, &payload).unwrap();
    }
    wal.flush().unwrap();
}

impl Word {
    /// The term of its committee, which begins after a certificate under the first key.
    fn term(&self, certificate: Certificate) -> Term {
        Term {
            committee: self.committee.clone(),
            certificate,
            vouched: EpochProof::new(&self.record, &self.certificate, SHARD),
            vouched_before: None,
        }
    }
}

fn certify(by: &Committee, header: Header) -> Certificate {
    let signature = by.sign(&header.hash().signing_bytes());
    Certificate { header, signature }
}

/// The highest height of which a validator without peers has a certificate.
async fn last_height(alone: &Seat) -> u64 {
    until("its certificates are back", || async {
        alone.certified().await > 0
    })
    .await;
    alone.certified().await
}

/// Requires that a validator ends by itself, to start again with those who go on.
async fn ends_its_term(mut seat: Seat) {
    let ended = tokio::time::timeout(PATIENCE, seat.node.wait()).await;
    let ended = ended.expect("the term ends");
    std::assert_matches!(ended, Some(NodeError::TermOver { epoch: EPOCH }));
    let _ = seat.node.shutdown().await;
}

/// A checkpoint knows where the lost committee's agreement stood. That counts for nothing, also if the last height is the checkpoint's own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_the_state_agrees_with_those_who_join_wherever_its_checkpoint_is() {
    let loss = Loss::after_a_run().await.paced(Committee::calm);
    let checkpoint = loss.checkpoint();
    let alone = loss.shard.start(0).await;
    let head = alone.status().await.executed_height();
    let mut terms = Vec::new();
    for last in [head.min(checkpoint + 2), checkpoint] {
        terms.push(loss.term(alone.header(last).await));
    }
    stop_all(vec![alone]).await;

    for term in terms {
        let place = loss.copy(&[0]);
        let seats = loss.go_on(&term, place.path()).await;
        // What it had put into blocks above the last height is ordered again.
        until_settled(&seats, 2).await;
        stop_all(seats).await;
    }
}

/// No log leads back from a checkpoint, and what is certified above the last height never happened.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_a_later_state_sits_again_only_without_it() {
    let loss = Loss::after_a_run().await.paced(Committee::calm);
    let last = loss.checkpoint() - 1;
    let alone = loss.shard.start(0).await;
    let term = loss.term(alone.header(last).await);
    stop_all(vec![alone]).await;

    let place = loss.copy(&[0, 1]);
    let place = place.path();
    let refused = tokio::time::timeout(PATIENCE, loss.start(&term, place, 0)).await;
    let refused = refused.expect("it does not wait to join").err();
    std::assert_matches!(refused, Some(NodeError::Void { .. }));

    // The other one had no checkpoint yet.
    let tables = "1/tables.redb";
    std::fs::copy(loss.early().join(tables), place.join(tables)).unwrap();
    std::fs::remove_dir_all(place.join("0/log")).unwrap();
    for file in ["0/tables.redb", "0/store-id"] {
        std::fs::remove_file(place.join(file)).unwrap();
    }
    stop_all(loss.go_on(&term, place).await).await;
}

/// No quorum is left that could sign them again, and the beacon must be shown the last one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_left_has_its_certificates_after_a_restart() {
    let loss = Loss::new(190, RulesNumber::NEWEST);
    let seats = loss.shard.start_all().await;
    seats[0].submit(loss.shard.transfer(0)).await.unwrap();
    until_settled(&seats, 1).await;
    let certified = seats[0].certified().await;
    let last = seats[0].certificate(certified).await;
    stop_all(seats).await;

    let alone = loss.shard.start(0).await;
    until("its certificates are back", || async {
        alone.certified().await >= certified
    })
    .await;
    assert_eq!(alone.certificate(certified).await, last);
    stop_all(vec![alone]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_left_has_its_certificates_after_it_was_killed() {
    let loss = Loss::new(210, RulesNumber::NEWEST);
    let (log, tables) = (MemoryDisk::new(), MemoryDisk::new());
    let left = loss.shard.start_on_disks(0, log.clone(), tables.clone());
    let left = [left.await.unwrap()];
    // However long ago the tables were written.
    let tables = tables.copy();
    let others = vec![loss.shard.start(1).await, loss.shard.start(2).await];
    left[0].submit(loss.shard.transfer(0)).await.unwrap();
    until_settled(&left, 1).await;
    stop_all(others).await;
    let certified = left[0].certified().await;

    until("the log has the certificate", || async {
        let (options, mut has_it) = (options_of(&log.content(SEGMENT).unwrap()), false);
        let find = |record: RecordRef<'_>| has_it |= certifies(&record, Height(certified));
        drop(Wal::open(log.copy(), options, find).unwrap());
        has_it
    })
    .await;
    // A copy of its log is what a kill at that moment would leave.
    let place = loss.copy(&[0]);
    let config = loss.shard.lone_config(0, place.path().join("0"));
    let (secrets, how) = (loss.shard.secrets(0), StartOptions::default());
    let node = Node::start_on(config, secrets, log.copy(), Some(tables), how);
    let again = Seat::new(node.await.unwrap());
    until("a start has the certificates", || async {
        again.certified().await >= certified
    })
    .await;
    stop_all(vec![again]).await;
    stop_all(left.into()).await;
}

/// The log of the member that is behind goes on above the end of its term, with commits that are void.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_that_is_lost_at_a_turn_goes_on_just_below_it_or_just_above() {
    let (loss, end) = Loss::after_a_turn().await;
    let loss = loss.paced(Committee::calm);
    let seats = loss.start_first(&[0, 2, 3]).await;
    until("the second term has begun", || async {
        seats[0].certified().await > end
    })
    .await;
    let below = loss.term(seats[0].header(end - 1).await);
    let above = loss.term(seats[0].header(end + 1).await);
    stop_all(seats).await;

    // Only the one that is behind can get there.
    let place = loss.copy(&[1]);
    let has_it = loss.start(&below, place.path(), 1).await.unwrap();
    assert_eq!(has_it.certified().await, end - 1);
    stop_all(vec![has_it]).await;

    // It joins the one that went on.
    let place = loss.copy(&[0, 1]);
    stop_all(loss.go_on(&above, place.path()).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_runs_gives_way_to_the_beacons_word_and_to_no_other() {
    let loss = Loss::new(230, RulesNumber::NEWEST).paced(Committee::calm);
    let seats = loss.shard.start_all().await;
    seats[0].submit(loss.shard.transfer(0)).await.unwrap();
    until_settled(&seats, 1).await;
    stop_all(seats).await;
    let alone = loss.shard.start(0).await;
    let last = alone.header(last_height(&alone).await).await;
    stop_all(vec![alone]).await;
    let word = loss.word(&last, &loss.shard);

    let forged = Word {
        certificate: certify(&loss.fresh, word.certificate.header.clone()),
        ..word.clone()
    };
    let unnamed = Word {
        committee: loss.word(&last, &loss.fresh).committee,
        ..word.clone()
    };
    let loss = &loss;
    let stays = |lie| async move {
        let place = loss.copy(&[0]);
        let (seat, beacon) = loss.hearing(lie, place.path(), 0).await;
        beacon.until_passed_over().await;
        assert!(!place.path().join("0/term").exists());
        stop_all(vec![seat]).await;
    };
    tokio::join!(stays(forged), stays(unnamed));

    let place = loss.copy(&[0]);
    ends_its_term(loss.hearing(word, place.path(), 0).await.0).await;
    let written = std::fs::read(place.path().join("0/term")).unwrap();
    let term = Term::from_bytes(&written).unwrap();
    assert_eq!(term.certificate.header, last);
    let seats = loss.go_on(&term, place.path()).await;
    until_settled(&seats, 1).await;
    until("the term has a certificate", || async {
        seats[0].certified().await > last.height.0
    })
    .await;
    let last = seats[0].header(last.height.0 + 1).await;
    stop_all(seats).await;

    // Lost again before a record is ordered: nothing in the state vouches for the key.
    let beacon = Beacon::saying(loss.word_for(Epoch(EPOCH.0 + 1), &last, &loss.shard));
    let config = loss.shard.lone_config(0, place.path().join("0"));
    let secrets = Secrets {
        share: loss.fresh.secrets(0).share,
        ..loss.shard.secrets(0)
    };
    let node = Node::start(beacon.known_to(config), secrets).await;
    ended(Seat::new(node.unwrap())).await;
}

/// It has a successor in mind, which will never sit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_executed_the_last_commit_of_its_term_gives_way_too() {
    let (loss, end) = Loss::after_a_turn().await;
    let alone = loss.shard.start(1).await;
    assert_eq!(alone.status().await.executed_height(), end);
    let last = alone.header(last_height(&alone).await).await;
    assert!(last.height.0 < end);
    stop_all(vec![alone]).await;

    let place = loss.copy(&[1]);
    let word = loss.word(&last, &loss.shard);
    ends_its_term(loss.hearing(word, place.path(), 1).await.0).await;
}

/// With others like it, it would go on certifying payments that count nowhere.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_runs_with_a_later_state_ends_for_good() {
    let loss = Loss::after_a_run().await;
    let below = loss.checkpoint() - 1;
    let alone = loss.shard.start(0).await;
    let last = alone.header(below).await;
    stop_all(vec![alone]).await;

    let place = loss.copy(&[0]);
    let word = loss.word(&last, &loss.shard);
    ends_its_term(loss.hearing(word, place.path(), 0).await.0).await;

    // No beacon tells it again.
    let config = loss.shard.lone_config(0, place.path().join("0"));
    let secrets = Secrets {
        share: loss.fresh.secrets(0).share,
        ..loss.shard.secrets(0)
    };
    let again = tokio::time::timeout(PATIENCE, Node::start(config, secrets)).await;
    let again = again.expect("it waits for nobody").err();
    std::assert_matches!(again, Some(NodeError::Void { .. }));
}

/// Under the first rules the genesis alone cannot tell that the first key is old.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_sits_with_a_fresh_key_is_not_called_away_under_the_first() {
    let loss = Loss::new(260, RulesNumber::FIRST);
    let genesis = &loss.shard.genesis;
    let seats = loss.shard.start_all().await;
    let last = seats[0].header(last_height(&seats[0]).await).await;
    stop_all(seats).await;
    let (term, place) = (loss.term(last.clone()), loss.copy(&[0]));
    let honest = loss.start(&term, place.path(), 0).await.unwrap();

    // The liar has no seat in the committee that it makes up, so it does nothing but tell of it.
    let mut members = genesis.members.clone();
    members[1].identity = loss.fresh.genesis.members[0].identity;
    members.sort_by_key(|member| member.identity);
    let (epoch, key) = (Epoch(EPOCH.0 + 1), genesis.group_key);
    let committee = quorate_types::Committee::new(last.chain, SHARD, epoch, None, key, members);
    let committee = committee.unwrap().starting(term.committee.start());
    let naming = Header {
        epoch: EPOCH,
        next_committee: committee.hash(),
        ..last
    };
    let lie = Term {
        committee,
        certificate: certify(&loss.shard, naming),
        vouched: None,
        vouched_before: None,
    };
    let written = || std::fs::read(place.path().join("0/term")).unwrap();
    let refused = until("the lie is refused", || async {
        assert!(written() == term.to_bytes(), "it has left its term");
        honest
            .metric("quorate_peer_refused_total{reason=\"term\"}")
            .await
            > 0.0
    });
    tokio::select! {
        () = refused => {}
        ended = Box::pin(loss.start(&lie, place.path(), 1)) => panic!("the liar ended: {:?}", ended.err()),
    }
    assert_eq!(written(), term.to_bytes());
    stop_all(vec![honest]).await;
}
