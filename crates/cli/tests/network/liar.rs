//! A member of a shard signs two blocks of one round, and nobody does anything about it but the validators.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use quorate_files::config::Config;
use quorate_files::genesis_file;
use quorate_files::secrets::Secrets;
use quorate_ledger::StateChunk;
use quorate_node::api::{
    ConsensusApi, FinalityItem, PeerSource, Standing, SyncApi, SyncSource, ViewError,
};
use quorate_node::net::{PeerTls, serve_peers};
use quorate_rpc::admin::v1::GetStatusRequest;
use quorate_rpc::admin::v1::admin_service_client::AdminServiceClient;
use quorate_sync::{CommitRecord, Point, Term};
use quorate_types::{
    BlockId, BlockRef, Certificate, Hash32, Height, IdentityKey, Round, Signature, ValidatorIndex,
};
use quorate_validator::{BlsCryptography, Cryptography, InventoryPart, Proposal};
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::committee::{Committee, connect, finished, leisurely, until};
use crate::layout::{network_with_shared_keys, pace};
use crate::pair::ALL;

/// The members that keep to the rules: a quorum.
const HONEST: [usize; 3] = [0, 1, 2];

/// A member with its real keys that streams two blocks of one round.
struct Liar {
    keys: BlsCryptography,
    twins: Mutex<Vec<(Round, Bytes)>>,
    changed: watch::Sender<u64>,
}

impl Liar {
    /// Serves at its address of the committee until the test ends.
    async fn start(config: &Path) -> Arc<Self> {
        let config = Config::read(config).unwrap();
        let genesis = genesis_file::read(&config.genesis).unwrap();
        let committee = genesis.committee().unwrap();
        let secrets = Secrets::open(&config).unwrap_or_else(|error| panic!("{error}"));
        let me = committee.index_of(&secrets.identity.public()).unwrap();
        let tls = PeerTls::new(&committee, me, &secrets.identity).unwrap();
        let keys =
            BlsCryptography::new(committee.clone(), secrets.identity, secrets.share.unwrap());
        let liar = Arc::new(Self {
            keys: keys.unwrap().under(genesis.rules),
            twins: Mutex::default(),
            changed: watch::Sender::new(0),
        });
        let listener = TcpListener::bind(config.listen.peer).await.unwrap();
        let consensus = ConsensusApi::new(Arc::clone(&liar), &committee, "0.0.0-test");
        let sync = SyncApi::new(Arc::clone(&liar));
        let never = std::future::pending();
        tokio::spawn(serve_peers(listener, Arc::new(tls), consensus, sync, never));
        liar
    }

    fn identity(&self) -> IdentityKey {
        let members = self.keys.committee().members();
        members[self.keys.me().position()].identity
    }

    /// Signs two blocks that keep every rule which can be checked without their parents.
    fn lie(&self, round: Round) {
        let members = self.keys.committee().indices();
        let others = members.filter(|author| *author != self.keys.me());
        let parents: Vec<BlockRef> = others
            .map(|author| BlockRef {
                round: round.back(1),
                author,
                id: BlockId([9; 32]),
            })
            .collect();
        let proposal = Proposal::new(round, parents);
        let block = |timestamp_ms| {
            let block = self.keys.propose(&proposal, timestamp_ms, &[]);
            (round, block.unwrap().bytes().clone())
        };
        *self.twins.lock().unwrap() = vec![block(1), block(2)];
        self.changed.send_modify(|count| *count += 1);
    }
}

impl PeerSource for Liar {
    async fn standing(&self, _: ValidatorIndex) -> Result<Standing, ViewError> {
        Ok(Standing::default())
    }

    async fn own_blocks(&self, from: Round, _: usize) -> Result<Vec<(Round, Bytes)>, ViewError> {
        let twins = self.twins.lock().unwrap();
        let due = twins.iter().filter(|(round, _)| *round >= from);
        Ok(due.cloned().collect())
    }

    async fn finality(&self, _: Height, _: u32) -> Result<Vec<FinalityItem>, ViewError> {
        Ok(Vec::new())
    }

    async fn fetch(&self, _: Vec<BlockRef>, _: usize) -> Result<Vec<Bytes>, ViewError> {
        Ok(Vec::new())
    }

    async fn inventory(&self, _: InventoryPart) -> Result<Vec<BlockRef>, ViewError> {
        Ok(Vec::new())
    }

    async fn coin_shares(&self, rounds: Vec<Round>) -> Result<Vec<Option<Signature>>, ViewError> {
        Ok(vec![None; rounds.len()])
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }
}

/// Nobody joins here.
impl SyncSource for Liar {
    fn term(&self) -> Option<Term> {
        None
    }

    async fn point(&self, _: Option<Height>) -> Result<Option<Point>, ViewError> {
        Ok(None)
    }

    async fn commits(
        &self,
        _: Height,
        _: Height,
        _: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(None)
    }

    async fn chunk(&self, _: Height, _: Hash32, _: usize) -> Result<Option<StateChunk>, ViewError> {
        Ok(None)
    }

    async fn certificates_to(&self, _: Height, _: u32) -> Result<Vec<Certificate>, ViewError> {
        Err(ViewError::NotReady)
    }
}

async fn highest_round(committee: &Committee) -> Round {
    let url = format!("http://{}", committee.listen(0).admin);
    let mut admin = AdminServiceClient::new(connect(url).await.unwrap());
    let status = admin.get_status(GetStatusRequest {}).await.unwrap();
    Round(status.into_inner().highest_round())
}

fn told(arguments: &[&str]) -> Value {
    let output = finished(arguments);
    let story = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{story}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_signs_two_blocks_of_a_round_is_ejected_by_the_validators_alone() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    network_with_shared_keys(root, |_| {});
    pace(root, leisurely);
    let mut beacon = Committee::at(root.join("beacon"));
    let mut shard = Committee::at(root.join("shard-1"));
    let liar = Liar::start(&shard.config(3)).await;
    ALL.iter().for_each(|index| beacon.run(*index));
    HONEST.iter().for_each(|index| shard.run(*index));
    beacon.reach(&ALL, 1).await;
    shard.reach(&HONEST, 1).await;

    let identity = Value::from(liar.identity().to_hex());
    let genesis = shard.path("genesis.json").display().to_string();
    let (url, of_shard) = (beacon.public(1), shard.public(0));
    let list = ["--json", "--endpoint", &url, "validator"];
    let list = [&list[..], &["list", "--genesis", &genesis]].concat();
    assert_eq!(told(&list)["ejected"], Value::Array(Vec::new()));
    let ejected = async || {
        liar.lie(highest_round(&shard).await.forward(3));
        sleep(Duration::from_secs(1)).await;
        told(&list)["ejected"] == Value::Array(vec![identity.clone()])
    };
    until("the ejection", || shard.log(0), ejected).await;
    let registered = told(&list)["validators"].as_array().unwrap().clone();
    assert!(registered.iter().all(|other| other["identity"] != identity));

    let story = "the beacon has ejected a member of this committee";
    let told_by = async || HONEST.iter().any(|index| shard.log(*index).contains(story));
    until("a word in the log", || shard.log(0), told_by).await;
    let status = ["--json", "--endpoint", &of_shard, "epoch", "status"];
    let status = told(&[&status[..], &["--genesis", &genesis]].concat());
    assert_eq!(status["convicted"], Value::Array(vec![identity.clone()]));
    // It outlives the process, with what proves it.
    shard.kill(0);
    let data = Config::read(&shard.config(0)).unwrap().data_dir;
    let lines = std::fs::read_to_string(data.join("evidence.jsonl")).unwrap();
    let first: Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
    assert_eq!(first["signed"]["identity"], identity);
    let config = shard.config(0).display().to_string();
    let checked = told(&["--json", "db", "verify", "--config", &config]);
    assert!(
        checked.to_string().contains("proved by signed heads"),
        "{checked}"
    );
    let found = finished(&["doctor", "--config", &config]);
    let found = String::from_utf8_lossy(&found.stdout);
    let line = found.lines().find(|line| line.contains(" evidence "));
    let is_told = |line: &str| line.starts_with("warn") && line.contains("by members 3,");
    assert!(line.is_some_and(is_told), "{found}");
}
