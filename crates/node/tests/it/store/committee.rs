//! Committees of real validators in one process, on directories of their own.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chacha20::ChaCha20Rng;
use quorate_crypto::dealer::deal;
use quorate_crypto::identity::IdentitySecret;
use quorate_crypto::{ShareSecret, ThresholdPublic};
use quorate_files::address::ListenAddress;
use quorate_files::config::{Config, Listen, Peer};
use quorate_files::genesis_file;
use quorate_files::secrets::Secrets;
use quorate_light::TrustedKey;
use quorate_node::net::free_address;
use quorate_node::{Node, NodeError, StartOptions};
use quorate_rpc::admin::v1::admin_service_client::AdminServiceClient;
use quorate_rpc::admin::v1::{GetStatusRequest, GetStatusResponse, ListEvidenceRequest};
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;
use quorate_rpc::ledger::v1::{
    GetCertificateRequest, GetHeaderRequest, GetPastHeaderRequest, GetProofRequest,
    GetServiceInfoRequest,
};
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_rpc::submit::v1::submit_service_client::SubmitServiceClient;
use quorate_rpc::submit::v1::{
    GetOutcomeRequest, SubmitTransactionRequest, WaitFor, get_outcome_response,
};
use quorate_store::disk::MemoryDisk;
use quorate_types::{
    AccountId, Allocation, AssetId, Body, Certificate, ChainId, Claim, DomainTag, Encode, Epoch,
    Execution, Genesis, GenesisAsset, Header, KeySignature, Member, MerkleProof, PastHead,
    ProofBundle, Round, RuleParameters, RulesNumber, ShardId, Signature, SignedTransaction,
    Transaction, TransactionId, ValidatorIndex,
};
use rand_core::SeedableRng;
use tempfile::TempDir;
use tonic::Status;
use tonic::transport::Endpoint;

use crate::network::browser::ask;

/// Validators of every committee here.
pub(crate) const SIZE: u16 = 4;
/// Nothing here takes longer on a machine that works.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// The files of a committee's validators, and their keys.
pub(crate) struct Committee {
    pub(crate) directory: TempDir,
    pub(crate) genesis: Genesis,
    secrets: Vec<Secrets>,
    ports: Vec<u16>,
    /// Who makes blocks at the busy pace also while nothing is to be ordered. The others keep up with them.
    hurrying: Range<u16>,
    /// The busy pace, if not the usual one.
    busy_interval_ms: Option<u64>,
}

/// Keys of everybody, the same for the same seed.
struct Keys {
    genesis: Genesis,
    secrets: Vec<Secrets>,
}

/// With a ledger, the first member owns all that there is.
fn keys(seed: u64, execution: Execution) -> Keys {
    let mut rng = ChaCha20Rng::seed_from_u64(seed);
    let dealt = deal(SIZE, 3, &mut rng);
    let identities: Vec<_> = (0..SIZE)
        .map(|_| IdentitySecret::generate(&mut rng))
        .collect();
    let members = identities.iter().zip(&dealt.shares_public);
    let genesis = Genesis {
        rules: RulesNumber::NEWEST,
        name: format!("store-{seed}"),
        shard: ShardId(0),
        epoch: Epoch(0),
        quorum: 3,
        group_key: dealt.group,
        members: members
            .map(|(identity, share_key)| Member {
                identity: identity.public(),
                share_key: *share_key,
            })
            .collect(),
        rule: RuleParameters::default(),
        execution,
        transfer_fee: 0,
        account_fee: 0,
        fee_asset: AssetId(0),
        market: None,
        assets: vec![GenesisAsset {
            id: AssetId(0),
            decimals: 6,
        }],
        allocations: match execution {
            Execution::Opaque | Execution::Market | Execution::Beacon => Vec::new(),
            Execution::Ledger => [(0, 1_000_000), (1, 1)]
                .map(|(sub, amount)| Allocation {
                    owner: identities[0].public(),
                    sub,
                    asset: AssetId(0),
                    amount,
                })
                .to_vec(),
        },
        beacon: None,
        rounds: None,
        network: None,
    };
    let secrets = identities.into_iter().zip(dealt.secrets);
    Keys {
        genesis,
        secrets: secrets
            .map(|(identity, share)| Secrets {
                identity,
                share: Some(share),
                next_share: None,
                passphrase: None,
            })
            .collect(),
    }
}

impl Committee {
    /// A committee that orders whatever bytes it is given.
    pub(crate) fn new(seed: u64) -> Self {
        Self::executing(seed, Execution::Opaque)
    }

    pub(crate) fn executing(seed: u64, execution: Execution) -> Self {
        Self::starting_from(keys(seed, execution))
    }

    /// A committee whose genesis was changed in all but its members.
    pub(crate) fn altered(seed: u64, alter: impl FnOnce(&mut Genesis)) -> Self {
        let mut keys = keys(seed, Execution::Opaque);
        alter(&mut keys.genesis);
        Self::starting_from(keys)
    }

    fn starting_from(Keys { genesis, secrets }: Keys) -> Self {
        let directory = TempDir::new().unwrap();
        genesis_file::write_new(&genesis, &directory.path().join("genesis.json")).unwrap();
        Self {
            directory,
            genesis,
            secrets,
            ports: (0..SIZE).map(|_| free_address().unwrap().port()).collect(),
            hurrying: 0..SIZE,
            busy_interval_ms: None,
        }
    }

    /// Whoever starts from now on has the usual pace, and hurries only for transactions. Every height costs processors: this is for
    /// tests that wait for timers of validators, and need neither many heights nor blocks that are under way at any moment.
    pub(crate) fn calm(self) -> Self {
        let hurrying = 0..0;
        Self { hurrying, ..self }
    }

    /// As [`Self::calm`], except while the first member runs.
    pub(crate) fn hurried_by_the_first(self) -> Self {
        let hurrying = 0..1;
        Self { hurrying, ..self }
    }

    /// Whoever starts from now on makes blocks at this pace, with or without transactions: for tests that count a few rounds, and
    /// spend most of their time on something else.
    pub(crate) fn steady(self, interval_ms: u64) -> Self {
        Self {
            hurrying: 0..SIZE,
            busy_interval_ms: Some(interval_ms),
            ..self
        }
    }

    pub(crate) fn chain(&self) -> ChainId {
        self.genesis.chain_id()
    }

    pub(crate) fn secrets(&self, index: u16) -> Secrets {
        let kept = &self.secrets[usize::from(index)];
        let share = kept.share.as_ref().unwrap().expose_bytes();
        Secrets {
            identity: IdentitySecret::from_bytes(&kept.identity.expose_bytes()),
            share: Some(ShareSecret::from_bytes(&share).unwrap()),
            next_share: None,
            passphrase: None,
        }
    }

    /// The committee's signature, of the shares of all but the one in the last seat.
    pub(crate) fn sign(&self, message: &[u8]) -> Signature {
        let Genesis {
            members,
            group_key,
            quorum,
            ..
        } = &self.genesis;
        let keys: Vec<_> = members.iter().map(|member| member.share_key).collect();
        let public = ThresholdPublic::parse(group_key, &keys, usize::from(*quorum)).unwrap();
        let shares = (0..*quorum).map(|index| {
            let share = self.secrets(index).share.unwrap();
            (ValidatorIndex(index), share.sign_share(message))
        });
        let shares: Vec<_> = shares.collect();
        public.combine(message, &shares).unwrap().signature
    }

    /// The first member sends one atom to its other account: its transaction of that sequence number.
    pub(crate) fn transfer(&self, sequence: u64) -> Bytes {
        let owner = self.secrets(0).identity;
        let account = AccountId::derive(&owner.public(), 0);
        let body = Body::Transfer {
            from: account,
            to: AccountId::derive(&owner.public(), 1),
            asset: AssetId(0),
            amount: 1,
        };
        let transaction = Transaction {
            chain: self.chain(),
            shard: self.genesis.shard,
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane: 0,
            sequence,
            valid_until_round: Round(u64::MAX),
            max_fee: 0,
        };
        let id = transaction.id();
        let signature = owner.sign(DomainTag::TransactionSignature, &id.0);
        let signatures = vec![KeySignature {
            key_index: 0,
            signature,
        }];
        let signed = SignedTransaction::new(transaction, signatures);
        signed.to_bytes().into()
    }

    pub(crate) fn data_dir(&self, index: u16) -> PathBuf {
        self.directory.path().join(format!("validator-{index}"))
    }

    pub(crate) fn config(&self, index: u16) -> Config {
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let members = self.genesis.members.iter().zip(&self.ports);
        let mut config = Config {
            data_dir: self.data_dir(index),
            genesis: self.directory.path().join("genesis.json"),
            listen: Listen {
                public: any,
                admin: any.into(),
                peer: (Ipv4Addr::LOCALHOST, self.ports[usize::from(index)]).into(),
                metrics: any,
                http: Some(any),
            },
            peers: members
                .map(|(member, port)| Peer {
                    identity: member.identity,
                    address: format!("127.0.0.1:{port}"),
                })
                .collect(),
            ..Config::default()
        };
        if let Some(interval) = self.busy_interval_ms {
            config.pacing.busy_interval_ms = interval;
        }
        if self.hurrying.contains(&index) {
            config.pacing.idle_interval_ms = config.pacing.busy_interval_ms;
        }
        config.sync.behind_heights = 256;
        config
    }

    /// Waits until a member's address for peers is free: a start that is dropped listens there until its connections have ended.
    pub(crate) async fn until_free(&self, index: u16) {
        let address = self.config(index).listen.peer;
        until("an address is free", || async {
            TcpListener::bind(address).is_ok()
        })
        .await;
    }

    /// A configuration for a validator that runs alone: every port is free.
    pub(crate) fn lone_config(&self, index: u16, data_dir: impl Into<PathBuf>) -> Config {
        let mut config = self.config(index);
        config.data_dir = data_dir.into();
        config.listen.peer.set_port(0);
        config
    }

    pub(crate) async fn start(&self, index: u16) -> Seat {
        let node = Node::start(self.config(index), self.secrets(index)).await;
        Seat::new(node.unwrap())
    }

    /// Starts a validator that joins at the others' newest state.
    pub(crate) async fn join(&self, index: u16) -> Seat {
        let how = StartOptions {
            join: true,
            ..StartOptions::default()
        };
        let mut config = self.config(index);
        // It joins once, however slow this machine is.
        config.sync.behind_heights = u64::MAX;
        let node = Node::start_how(config, self.secrets(index), how).await;
        Seat::new(node.unwrap())
    }

    pub(crate) async fn start_with(&self, config: Config, index: u16) -> Seat {
        let node = Node::start(config, self.secrets(index)).await;
        Seat::new(node.unwrap())
    }

    pub(crate) async fn start_with_disk(
        &self,
        config: Config,
        index: u16,
        log_disk: MemoryDisk,
    ) -> Seat {
        let how = StartOptions::default();
        let node = Node::start_on(config, self.secrets(index), log_disk, None, how);
        Seat::new(node.await.unwrap())
    }

    pub(crate) async fn start_on(
        &self,
        index: u16,
        log_disk: MemoryDisk,
    ) -> Result<Seat, NodeError> {
        let (mut config, how) = (self.config(index), StartOptions::default());
        // It goes on block by block, however far the others have come meanwhile.
        config.sync.behind_heights = u64::MAX;
        let node = Node::start_on(config, self.secrets(index), log_disk, None, how);
        node.await.map(Seat::new)
    }

    pub(crate) async fn start_on_disks(
        &self,
        index: u16,
        log: MemoryDisk,
        tables: MemoryDisk,
    ) -> Result<Seat, NodeError> {
        let (config, how) = (self.config(index), StartOptions::default());
        let node = Node::start_on(config, self.secrets(index), log, Some(tables), how);
        node.await.map(Seat::new)
    }

    pub(crate) async fn start_all(&self) -> Vec<Seat> {
        let mut members = self.start_all_but_the_last().await;
        members.push(self.start(SIZE - 1).await);
        members
    }

    pub(crate) async fn start_all_but_the_last(&self) -> Vec<Seat> {
        let mut members = Vec::new();
        for index in 0..SIZE - 1 {
            members.push(self.start(index).await);
        }
        members
    }
}

/// A running validator and its clients.
pub(crate) struct Seat {
    pub(crate) node: Node,
    pub(crate) submit: SubmitServiceClient,
    pub(crate) ledger: LedgerServiceClient,
    admin: AdminServiceClient,
    pub(crate) settlement: SettlementServiceClient,
}

impl Seat {
    pub(crate) fn new(node: Node) -> Self {
        let channel =
            |address: ListenAddress| Endpoint::from_shared(address.url()).unwrap().connect_lazy();
        let addresses = node.addresses();
        Self {
            submit: SubmitServiceClient::new(channel(addresses.public.into())),
            ledger: LedgerServiceClient::new(channel(addresses.public.into())),
            admin: AdminServiceClient::new(channel(addresses.admin.clone())),
            settlement: SettlementServiceClient::new(channel(addresses.public.into())),
            node,
        }
    }

    pub(crate) async fn submit(&self, transaction: impl Into<Bytes>) -> Result<(), Status> {
        let request = SubmitTransactionRequest {
            transaction: transaction.into(),
            wait: WaitFor::Unspecified.into(),
        };
        let answer = self.submit.clone().submit_transaction(request).await;
        answer.map(|_| ())
    }

    /// Hands a transaction in and answers its id.
    pub(crate) async fn submit_named(&self, transaction: Bytes) -> Bytes {
        let request = SubmitTransactionRequest {
            transaction,
            wait: WaitFor::Unspecified.into(),
        };
        let answer = self.submit.clone().submit_transaction(request).await;
        answer.unwrap().into_inner().transaction_id
    }

    pub(crate) async fn outcome(&self, transaction_id: Bytes) -> Result<u64, Status> {
        let request = GetOutcomeRequest { transaction_id };
        let answer = self.submit.clone().get_outcome(request).await?;
        match answer.into_inner().status.unwrap() {
            get_outcome_response::Status::Outcome(outcome) => Ok(outcome.height),
            get_outcome_response::Status::Pending(_) => Ok(0),
        }
    }

    /// The file that proves what became of a transaction.
    pub(crate) async fn receipt_proof(&self, id: TransactionId) -> Result<Bytes, Status> {
        let request = GetProofRequest {
            subject: Some(Subject::TransactionId(id.0.to_vec().into())),
            height: None,
        };
        let answer = self.ledger.clone().get_proof(request).await?;
        Ok(answer.into_inner().file)
    }

    pub(crate) async fn lowest_receipts(&self) -> u64 {
        let request = GetServiceInfoRequest {};
        let answer = self.ledger.clone().get_service_info(request).await.unwrap();
        answer.into_inner().info.unwrap().lowest_receipts_height()
    }

    pub(crate) async fn status(&self) -> GetStatusResponse {
        let answer = self.admin.clone().get_status(GetStatusRequest {}).await;
        answer.unwrap().into_inner()
    }

    /// The sum of a metric's values.
    pub(crate) async fn metric(&self, name: &str) -> f64 {
        let address = (Ipv4Addr::LOCALHOST, self.node.addresses().metrics.port());
        let (_, _, text) = ask(address.into(), "GET", "/metrics").await;
        let text = String::from_utf8(text).unwrap();
        let values = text.lines().filter(|line| line.starts_with(name));
        values
            .map(|line| line.rsplit_once(' ').unwrap().1.parse::<f64>().unwrap())
            .sum()
    }

    pub(crate) async fn certified(&self) -> u64 {
        self.status().await.certified_height()
    }

    pub(crate) async fn transactions(&self) -> u64 {
        self.status().await.transactions_total()
    }

    /// Highest round of validator `index`'s blocks that this one holds.
    pub(crate) async fn round_of(&self, index: u16) -> u64 {
        let status = self.status().await;
        let peer = status
            .peers
            .iter()
            .find(|peer| peer.validator() == u32::from(index));
        peer.unwrap().highest_round()
    }

    pub(crate) async fn header(&self, height: u64) -> Header {
        let request = GetHeaderRequest {
            height: Some(height),
        };
        let answer = self.ledger.clone().get_header(request).await.unwrap();
        (&answer.into_inner().header.unwrap()).try_into().unwrap()
    }

    pub(crate) async fn certificate(&self, height: u64) -> Certificate {
        self.try_certificate(height).await.unwrap()
    }

    pub(crate) async fn try_certificate(&self, height: u64) -> Result<Certificate, Status> {
        let request = GetCertificateRequest {
            height: Some(height),
        };
        let answer = self.ledger.clone().get_certificate(request).await?;
        let certificate = answer.into_inner().certificate.unwrap();
        Ok((&certificate).try_into().unwrap())
    }

    /// A header of an old height, proved by the newest certificate to whoever knows the committee's key.
    pub(crate) async fn proved(&self, genesis: &Genesis, height: u64) -> Result<Header, Status> {
        let request = GetPastHeaderRequest {
            height: Some(height),
            certified_height: None,
        };
        let answer = self.ledger.clone().get_past_header(request).await?;
        let answer = answer.into_inner();
        let header: Header = (&answer.header.unwrap()).try_into().unwrap();
        let newest: Certificate = (&answer.certificate.unwrap()).try_into().unwrap();
        let path: MerkleProof = (&answer.path.unwrap()).try_into().unwrap();
        let past = PastHead::new(&header, path.path, &newest.header);
        let bundle = ProofBundle::pinned(&newest, Claim::finality(&header)).about(past);
        let (shard, epoch) = (genesis.shard, genesis.epoch);
        let key = TrustedKey::new(genesis.chain_id(), shard, epoch, &genesis.group_key).unwrap();
        let proved = key.verify_bundle(&bundle.to_bytes()).unwrap();
        assert_eq!(proved.head().head(), &header.head());
        assert!(proved.newest().head().height > header.height);
        // Browsers get all of it in one file.
        let address = self.node.addresses().http.unwrap();
        let path = format!("/proof/finality/{height}");
        let (status, _, file) = ask(address, "GET", &path).await;
        assert_eq!(status, 200, "{}", String::from_utf8_lossy(&file));
        let proved = key.verify_bundle(&file).unwrap();
        assert_eq!(proved.head().head(), &header.head());
        Ok(header)
    }

    /// Whether the certificate of a height is there.
    pub(crate) async fn serves(&self, height: u64) -> bool {
        let request = GetCertificateRequest {
            height: Some(height),
        };
        self.ledger.clone().get_certificate(request).await.is_ok()
    }

    /// Nobody was seen to break a rule.
    pub(crate) async fn assert_no_evidence(&self) {
        let request = ListEvidenceRequest::default();
        let answer = self.admin.clone().list_evidence(request).await.unwrap();
        assert_eq!(answer.into_inner().evidence, []);
    }
}

/// Polls until the condition holds.
pub(crate) async fn until<F: Future<Output = bool>>(what: &str, condition: impl Fn() -> F) {
    let start = Instant::now();
    while !condition().await {
        assert!(start.elapsed() < PATIENCE, "waited too long: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// All have executed at least `count` transactions, and certified what they executed then.
pub(crate) async fn until_settled(members: &[Seat], count: u64) {
    for member in members {
        until("transactions are executed", || async {
            member.transactions().await >= count
        })
        .await;
    }
    for member in members {
        let height = member.status().await.executed_height();
        until("heights are certified", || async {
            member.certified().await >= height
        })
        .await;
    }
}

pub(crate) async fn stop_all(members: Vec<Seat>) {
    for member in members {
        member.node.shutdown().await.unwrap();
    }
}

/// Copies a directory of files and directories.
pub(crate) fn copy_directory(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_directory(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}
