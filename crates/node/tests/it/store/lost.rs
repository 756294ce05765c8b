//! A shard whose committee is lost goes on with another one, of which one member has the state (SH20). The test speaks for the beacon.

use std::path::Path;

use quorate_files::keystore::Secrets;
use quorate_node::Node;
use quorate_node::database::{self, Directory};
use quorate_sync::Term;
use quorate_types::{
    Certificate, Encode, Epoch, EpochOrigin, EpochProof, EpochRecord, EpochRecordHash, Execution,
    Genesis, Hash32, Header, Member, Network, NetworkShard, ShardId, ShardKey, TermStart,
};
use quorate_validator::CHECKPOINT_HEIGHTS;

use super::committee::{Committee, Seat, copy_directory, stop_all, until, until_settled};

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
    fn new(seed: u64) -> Self {
        let (beacon, fresh) = (Committee::new(seed + 1), Committee::new(seed + 2));
        let alone = Committee::executing(seed, Execution::Ledger).genesis;
        let shards = [SHARD, ShardId(2)].map(|shard| Genesis {
            shard,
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

    /// Runs the first committee, with one transfer before a checkpoint and one after it, and stops it.
    async fn run(&self) {
        let mut seats = Vec::new();
        for index in BEFORE {
            seats.push(self.shard.start(index).await);
        }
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

    /// The height of the state in the first member's tables.
    fn checkpoint(&self) -> u64 {
        let genesis = &self.shard.genesis;
        let directory = Directory {
            path: &self.shard.data_dir(0),
            genesis,
            identity: genesis.members[0].identity,
        };
        let file = self.shard.directory.path().join("export");
        let exported = database::export(&directory, &file, true, &mut |_, _, _| ());
        exported.unwrap().state_height.unwrap().0
    }

    /// What the beacon says: the same members go on above this header, with the fresh key.
    fn term(&self, last: Header) -> Term {
        let (genesis, fresh) = (&self.shard.genesis, &self.fresh.genesis);
        let members = genesis.members.iter().zip(&fresh.members);
        let members = members.map(|(old, new)| Member {
            identity: old.identity,
            share_key: new.share_key,
        });
        let (chain, members) = (genesis.chain_id(), members.collect());
        let committee =
            quorate_types::Committee::new(chain, SHARD, EPOCH, None, fresh.group_key, members);
        let committee = committee.unwrap().starting(TermStart {
            height: last.height,
            round: last.leader_round,
        });
        let record = EpochRecord {
            chain: genesis.network.as_ref().unwrap().id(),
            epoch: EPOCH,
            origin: EpochOrigin {
                height: last.height,
                seed: Hash32([1; 32]),
                previous: EpochRecordHash([2; 32]),
            },
            shards: vec![ShardKey {
                shard: SHARD,
                epoch: EPOCH,
                committee: committee.hash(),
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
        Term {
            committee,
            certificate: certify(&self.shard, last),
            vouched: EpochProof::new(&record, &certify(&self.beacon, naming), SHARD),
            vouched_before: None,
        }
    }

    /// Starts the members of a term below `place`: the first with a copy of its store, the others with nothing.
    async fn go_on(&self, term: &Term, place: &Path) -> Vec<Seat> {
        copy_directory(&self.shard.data_dir(0), &place.join("0"));
        let mut seats = Vec::new();
        for index in AFTER {
            let mut config = self.shard.config(index);
            config.data_dir = place.join(index.to_string());
            std::fs::create_dir_all(&config.data_dir).unwrap();
            std::fs::write(config.data_dir.join("term"), term.to_bytes()).unwrap();
            let secrets = Secrets {
                share: self.fresh.secrets(index).share,
                ..self.shard.secrets(index)
            };
            seats.push(Seat::new(Node::start(config, secrets).await.unwrap()));
        }
        seats
    }
}

fn certify(by: &Committee, header: Header) -> Certificate {
    let signature = by.sign(&header.hash().signing_bytes());
    Certificate { header, signature }
}

/// A checkpoint knows where the lost committee's agreement stood. That counts for nothing, also if the last height is the checkpoint's own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_the_state_agrees_with_those_who_join_wherever_its_checkpoint_is() {
    let loss = Loss::new(170);
    loss.run().await;
    let checkpoint = loss.checkpoint();
    let alone = loss.shard.start(0).await;
    let head = alone.status().await.executed_height();
    let mut terms = Vec::new();
    for last in [head.min(checkpoint + 2), checkpoint] {
        terms.push(loss.term(alone.header(last).await));
    }
    stop_all(vec![alone]).await;

    for term in terms {
        let place = tempfile::tempdir().unwrap();
        let seats = loss.go_on(&term, place.path()).await;
        let first = term.committee.start().height.0 + 1;
        for seat in &seats {
            until("the first height is executed", || async {
                seat.status().await.executed_height() >= first
            })
            .await;
        }
        let header = seats[1].header(first).await;
        assert_eq!(header.epoch, EPOCH);
        assert_eq!(
            seats[0].header(first).await,
            header,
            "checkpoint at {checkpoint}"
        );
        // What it had put into blocks above the last height is ordered again.
        until_settled(&seats, 2).await;
        stop_all(seats).await;
    }
}
