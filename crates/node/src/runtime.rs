//! A running validator: recovery, threads, listeners, shutdown.
//!
//! Threads: `core` owns the state machine of agreement and finality; `log` owns the log and syncs it; `ledger` executes
//! commits; `tables` writes checkpoints; a small pool runs cryptography; the caller's tokio runtime owns the sockets. Each
//! queue between them is bounded, by a number or by the effects it answers, and they form no cycle that could wait for
//! itself.

mod api;
mod archive;
mod backlog;
mod beacon;
mod blocks;
mod budget;
mod carrier;
mod clock;
mod core;
pub mod database;
mod dealer;
mod drawn;
mod error;
mod evidence;
mod execution;
mod fetches;
mod forgetting;
mod founding;
mod inbox;
mod journal;
mod knowledge;
mod lanes;
#[cfg(test)]
mod largest;
mod listen;
mod market;
mod naming;
mod newcomer;
mod peers;
mod preparation;
mod pruning;
mod randomness;
mod readiness;
mod recovery;
mod rival;
mod room;
mod seats;
mod shared;
mod standing_by;
mod store;
mod submit;
mod sync;
mod term;
mod threads;
mod waiting;
mod watch;
mod workers;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc as std_mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

use quorate_crypto::ShareSecret;
use quorate_files::address::ListenAddress;
use quorate_files::config::Config;
use quorate_files::keystore::{Secrets, copy_share};
use quorate_ledger::{Admission, AdmissionLimits};
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_store::disk::{AnyDisk, MemoryDisk, OsDisk};
use quorate_sync::{Root, Trust};
use quorate_types::{Committee, Genesis, Round, RulesNumber, Timestamp, ValidatorIndex};
use quorate_validator::{BlsCryptography, Cryptography, KeyError, Pool, PoolLimits};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

pub(crate) use self::store::LOG_DIRECTORY;
use self::store::{Disks, Owner};
pub use error::NodeError;
pub use rival::RivalError;
pub use seats::complete_peers;
pub(crate) use term::present;

use crate::api::Head;
use crate::metrics::{Metrics, gauge};
use crate::net::PeerTls;
use crate::open_files;
use crate::started::{self, Runner};
use crate::tasks;
use archive::Archive;
use blocks::BlockIndex;
use evidence::EvidenceFile;
use listen::Listeners;
use pruning::Floor;
use randomness::Randomness;
use rival::Rival;
use room::Room;
use shared::{Channels, EXECUTION_QUEUE, JOURNAL_QUEUE, Parts, Shared};
use sync::Points;
use term::Begun;
use workers::Workers;

/// Threads that run threshold cryptography: two, so that a long batch does not delay a vote.
const WORKERS: usize = 2;
/// Threads that verify transactions of blocks before their turn: apart from the others, so that no vote waits for a
/// long payload.
const VERIFIERS: usize = 2;

/// The thread that decides what others carry out.
const CORE: &str = "core";
/// How long a shutdown waits for the last computations to let go of the store, and for anything at all once a thread has died.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a start is tried again that found no room on the disk.
const RETRY_START: Duration = Duration::from_secs(1);

/// Where a node listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Addresses {
    /// The clients' API.
    pub public: SocketAddr,
    /// The operator's API.
    pub admin: ListenAddress,
    /// The other validators.
    pub peer: SocketAddr,
    /// Prometheus metrics.
    pub metrics: SocketAddr,
    /// Browsers, if the configuration has a listener for them.
    pub http: Option<SocketAddr>,
}

/// How a node is started, when not as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StartOptions {
    /// The data directory is not the newest that this validator had: lost, or restored from a backup. It proposes nothing
    /// until a quorum of others has said what they hold from it. Once is enough: the log remembers.
    pub lost_disk: bool,
    /// Whether the mark beside the share's key store is heeded and written: see [`StartedError`](crate::started::StartedError).
    /// Not for shares that never were in a file.
    pub marked: bool,
    /// Joins at a peer's newest state before anything else: what [`NodeError::Behind`] asks for.
    pub join: bool,
    /// If the committee does not have this validator, or its share is lost, waits for one that seats it. So does `lost_disk`.
    pub stand_by: bool,
    /// The operator's word that another process with this identity is gone for good: the round that [`RivalError::NotGone`] names.
    pub only_one: Option<Round>,
    /// The number by which peers tell this process from others with its identity; drawn if absent. Copies of a machine that was
    /// running have the same.
    pub process: Option<u64>,
    /// The highest rules that the program is to know, if not all that it does: to try an upgrade.
    pub rules: Option<RulesNumber>,
}

/// A running validator.
///
/// What starts and ends it is compiled with its caller, which need not be optimised, and so is all that is `async` or `#[inline]`
/// below that. What runs under load is started by plain functions, which are compiled here (ADR 0058).
pub struct Node {
    addresses: Addresses,
    shared: Arc<Shared>,
    released: oneshot::Receiver<Infallible>,
    fatal: mpsc::UnboundedReceiver<NodeError>,
    stop: CancellationToken,
    stop_core: Option<oneshot::Sender<()>>,
    servers: Vec<tokio::task::JoinHandle<()>>,
    threads: Vec<(&'static str, JoinHandle<()>)>,
    stop_requested: Arc<tokio::sync::Notify>,
    /// A thread has died: others may wait for it for ever.
    broken: bool,
}

impl Node {
    /// Opens the store, recovers, and joins the committee.
    ///
    /// # Errors
    /// [`NodeError`]: nothing was left running.
    pub async fn start(config: Config, secrets: Secrets) -> Result<Self, NodeError> {
        Self::start_how(config, secrets, StartOptions::default()).await
    }

    /// As [`Node::start`], for special circumstances. While the disk is full it is tried again.
    ///
    /// # Errors
    /// [`NodeError`]: nothing was left running.
    pub async fn start_how(
        config: Config,
        secrets: Secrets,
        how: StartOptions,
    ) -> Result<Self, NodeError> {
        let mut told = false;
        loop {
            let (config, secrets) = (config.clone(), secrets.duplicate());
            match Box::pin(Self::start_with(config, secrets, None, how)).await {
                Err(error) if error.passes() => {
                    if !std::mem::replace(&mut told, true) {
                        tracing::error!("{error}: the validator starts as soon as that has passed");
                    }
                    tokio::time::sleep(RETRY_START).await;
                }
                started => return started,
            }
        }
    }

    /// As [`Node::start_how`], but tried once, with the log on a simulated disk, which fills up and fails on demand, and the tables
    /// on another such disk, or in the data directory.
    ///
    /// # Errors
    /// [`NodeError`]: nothing was left running.
    pub async fn start_on(
        config: Config,
        secrets: Secrets,
        log: MemoryDisk,
        tables: Option<MemoryDisk>,
        how: StartOptions,
    ) -> Result<Self, NodeError> {
        let disks = Disks {
            log: AnyDisk::Memory(log),
            tables: tables.map(AnyDisk::Memory),
        };
        Box::pin(Self::start_with(config, secrets, Some(disks), how)).await
    }

    async fn start_with(
        config: Config,
        secrets: Secrets,
        disks: Option<Disks>,
        how: StartOptions,
    ) -> Result<Self, NodeError> {
        open_files::raise();
        let genesis = quorate_files::genesis_file::read(&config.genesis)
            .map_err(|error| NodeError::GenesisFile(Box::new(error)))?;
        let had_rival = rival::check(&config.data_dir, how.only_one)?;
        let (mut committee, mut term) = present(&config.data_dir, &genesis)?;
        let own = secrets.identity.public();
        forgetting::require_own_keys(&config, &own)?;
        if !term::seats(&committee, &secrets)
            && let Some(found) = term::recover(&config.data_dir, &genesis, &own)?
        {
            (committee, term) = (found.committee.clone(), Some(found));
        }
        let mut config = config;
        // Where the members of a later committee are, of which the configuration may know none.
        complete_peers(&mut config, &committee);
        let kept = seats::kept(&config, &secrets);
        if let (Some(kept), Some(_), None) = (&kept, &term, committee.index_of(&own)) {
            let runner = Runner {
                committee: &committee,
                identity: &own,
            };
            forgetting::forget_old_shares(&config, runner, kept, None)?;
        }
        let waits = how.stand_by || how.lost_disk;
        let mut may_sit = seats::may_sit(&committee, kept.as_ref(), &secrets);
        let mut secrets = secrets;
        let me = loop {
            if waits && !may_sit {
                let known = (&committee, term.as_ref());
                let found =
                    term::stand_by(&config, &genesis, known, &secrets, how.lost_disk).await?;
                (committee, term) = (found.committee.clone(), Some(found));
            }
            let Some(me) = committee.index_of(&own) else {
                let term = term.ok_or(KeyError::NotMember)?;
                term::see_off(&config, &genesis, &term, &secrets).await?;
                if how.marked {
                    let runner = Runner {
                        committee: &committee,
                        identity: &own,
                    };
                    started::release(&config.share_keystore, runner);
                }
                let epoch = committee.epoch();
                return Err(NodeError::Left { epoch });
            };
            complete_peers(&mut config, &committee);
            let is_lost = seats::take(&mut config, &committee, me, &mut secrets).await?;
            if !(is_lost && waits) {
                break me;
            }
            may_sit = false;
        };
        // The dealings came with addresses.
        complete_peers(&mut config, &committee);
        let secrets = secrets.for_member(&committee.members()[me.position()], &mut config);
        // Known before it is marked.
        let ran = how.marked && started::has_run(&config, committee.epoch());
        if how.marked && term.is_none() {
            started::check(&config, how.lost_disk)?;
        }
        let lost_disk = match how.marked {
            true => started::keep_loss(&config, how.lost_disk)?,
            false => how.lost_disk,
        };
        listen::tell_strangers(&config, &committee);
        let known = config.peers.iter().map(|peer| peer.identity);
        let tls = PeerTls::new(&committee, me, &secrets.identity)?.with_guests(known)?;
        let tls = Arc::new(tls);
        let own_secrets = secrets.duplicate();
        let share = secrets.share.ok_or(KeyError::ForeignShare { index: me })?;
        let cryptography = BlsCryptography::new(committee.clone(), secrets.identity, share)?;
        let carriers = carrier::reach(&config, &genesis)?;
        let listeners = Listeners::bind(&config).await?;
        let process = how.process.map_or_else(draw_process, Ok)?;

        let metrics = Metrics::new(&committee, me, &pool_limits(&config));
        let identity = committee.members()[me.position()].identity;
        let owner = Owner {
            genesis: &genesis,
            identity: &identity,
        };
        let room = Arc::new(Room::default());
        let (data_dir, segment_bytes) = (&config.data_dir, config.pruning.segment_bytes);
        let mut opened = store::open(data_dir, disks, owner, segment_bytes, &room)?;
        let channels_to = listen::peer_channels(&config, &committee, me, &tls)?;
        let mut trust = Trust::new(committee.clone(), genesis.rule).map_err(NodeError::GroupKey)?;
        let root = Root::of(&genesis);
        if let Some(before) = term.as_ref().and_then(|term| term.key_before(&root)) {
            trust = trust.after(before);
        }
        term::catch_up(&config.data_dir, &genesis, &committee, &opened.tables)?;
        let mut restored = Archive::restore(&opened.tables)?;
        let (tables, wal) = (&opened.tables, &mut opened.wal);
        let of = term.as_ref();
        // Whoever has run with this share, and not from this store, may have said what it does not know. So has a rival.
        let mut told_lost = lost_disk || had_rival;
        // With a share that it has not run with it has proposed nothing.
        let is_used = how.marked && started::has_mark(&config.share_keystore);
        if is_used && term::inherits_loss(of, tables, wal, &restored)? {
            told_lost = started::keep_loss(&config, true)?;
        }
        let mut begun = term::enter(&committee, of, me, tables, wal, &restored, told_lost || ran)?;
        if let (Begun::Missing, Some(term)) = (begun, of)
            && term::reach(&genesis, &own, term, tables, wal)?
        {
            restored = Archive::restore(tables)?;
            begun = term::enter(&committee, of, me, tables, wal, &restored, told_lost || ran)?;
        }
        restored = Archive::restore(&opened.tables)?;
        let lost = told_lost || (ran && begun != Begun::Before);
        if how.join || begun == Begun::Missing {
            let shown = sync::Shown::new(genesis.chain_id(), identity);
            let join = sync::Join {
                me,
                genesis: &genesis,
                trust: &trust,
                tables: &opened.tables,
                peers: sync_clients(&channels_to),
                faults: usize::from(committee.faults()),
                above: restored.certified,
                lost,
                begins: of.filter(|_| begun == Begun::Missing),
                wrote_as: term::writer_of_log(&opened.tables, &genesis, &own)?,
                waiting_bytes: pool_limits(&config).bytes_max,
                data_dir: &config.data_dir,
                epoch: committee.epoch(),
                metrics: &metrics,
                shown: &shown,
            };
            let joining = Box::pin(join.run(&mut opened.wal, restored.replay_from));
            shown.during(&listeners, &metrics, joining).await?;
            restored = Archive::restore(&opened.tables)?;
        }
        if lost {
            recovery::note_loss(&mut opened.wal)?;
        }
        if had_rival {
            rival::unmark(&config.data_dir)?;
        }
        // From here on something may leave.
        if how.marked {
            let runner = Runner {
                committee: &committee,
                identity: &own,
            };
            started::mark(&config, runner)?;
        }
        let floor = Floor::restore(&opened.tables)?;
        let waiting = waiting::read(&opened.tables)?;
        let ledger = recovery::ledger(&genesis, &restored, &opened.tables)?;
        let known_rules = how.rules.unwrap_or(RulesNumber::NEWEST);
        let rules = ledger.snapshot().rules_number();
        knowledge::require(rules, known_rules)?;
        let archive = Archive::new(
            Arc::clone(&opened.tables),
            ledger.snapshot(),
            ledger.head(),
            restored.certified,
            restored.lowest,
            floor.receipts,
        );
        metrics.certified_height.set(gauge(restored.certified.0));
        let randomness = Randomness::open(&genesis, &opened.tables)?;
        let (answers_in, answers) = mpsc::unbounded_channel();
        let (network_in, network) = inbox::queue(committee.size());
        let (journal_in, journal) = std_mpsc::sync_channel(JOURNAL_QUEUE);
        let (execution_in, execution) = std_mpsc::sync_channel(EXECUTION_QUEUE);
        let (tables_in, tables) = std_mpsc::sync_channel(execution::TABLES_QUEUE);
        let (fetches_in, fetches) = mpsc::unbounded_channel();
        let (fatal_in, fatal) = mpsc::unbounded_channel();
        let parts = Parts {
            me,
            committee: committee.clone(),
            rival: Rival::new(process, &committee),
            known_rules,
            config: config.clone(),
            cryptography: Arc::new(cryptography.under(rules)) as Arc<dyn Cryptography>,
            metrics,
            blocks: BlockIndex::new(me, opened.wal.reader(), floor.round, opened.segments),
            archive,
            trust,
            term,
            points: Points::new(
                genesis.rule.gc_depth,
                committee.start(),
                ledger.head(),
                ledger.snapshot(),
                std::mem::take(&mut restored.tail),
            ),
            behind_heights: config.sync.behind_heights,
            tables: opened.tables,
            pool: Pool::new(pool_limits(&config)),
            admission: Admission::new(me, ledger.snapshot(), AdmissionLimits::default())
                .from_epoch(committee.epoch()),
            market: ledger.market(),
            beacon: ledger.beacon(),
            randomness,
            workers: Workers::new("crypto", WORKERS, &fatal_in)?,
            verifiers: Workers::new("verify", VERIFIERS, &fatal_in)?,
            head: Head {
                executed: ledger.head().height,
                certified: restored.certified,
                lowest: restored.lowest,
                lowest_receipts: floor.receipts,
            },
            pruning: config.pruning,
            log_from: floor.segment,
            room: Arc::clone(&room),
            peer_addresses: peer_addresses(&config, &committee),
            data_dir: config.data_dir.clone(),
            genesis_header: quorate_ledger::Ledger::genesis_header(&genesis)?,
            genesis,
        };
        let channels = Channels {
            core: answers_in,
            journal: journal_in,
            execution: execution_in,
            fetches: fetches_in,
            fatal: fatal_in.clone(),
        };
        let (shared, released) = Shared::new(parts, channels);
        let shared = Arc::new(shared);

        let evidence = OsDisk::open(&config.data_dir).and_then(|disk| EvidenceFile::open(&disk));
        let evidence =
            evidence.map_err(|error| NodeError::system("evidence file")(error.into()))?;
        let convictions = evidence.convictions().clone();
        shared.convictions.send_replace(convictions);
        let mut recovered = recovery::run(&config, ledger, restored, &opened.wal, &shared, lost)?;
        shared.metrics.show_executed(recovered.ledger.head());
        let (stop_core, core_stopped) = oneshot::channel();
        let stop = CancellationToken::new();
        let stop_requested = Arc::new(tokio::sync::Notify::new());
        let addresses = listeners.addresses.clone();
        let peers = listen::connect_peers(&channels_to, &shared, &network_in);

        room.open();
        let spawn = |name, run: Box<dyn FnOnce() + Send>| {
            threads::spawn(name, &fatal_in, run).map(|thread| (name, thread))
        };
        let mut threads = Vec::new();
        let shared_log = Arc::clone(&shared);
        let wal = opened.wal;
        let log = move || journal::run(wal, &journal, &shared_log);
        threads.push(spawn("log", Box::new(log))?);
        let shared_ledger = Arc::clone(&shared);
        let ledger = recovered.ledger;
        let ledger =
            move || execution::run(ledger, &execution, &tables_in, evidence, &shared_ledger);
        threads.push(spawn("ledger", Box::new(ledger))?);
        let shared_tables = Arc::clone(&shared);
        let tables = move || execution::run_tables(&tables, &shared_tables);
        threads.push(spawn("tables", Box::new(tables))?);

        let has_own_blocks = recovered.validator.own_waiting() > 0;
        let mut effects = std::mem::take(&mut recovered.effects);
        recovered.validator.start(shared.now(), &mut effects);
        core::publish_window(&recovered.validator, &shared);
        shared.perform(effects);
        let inputs = core::Inputs {
            answers,
            network,
            stop: core_stopped,
        };
        let shared_core = Arc::clone(&shared);
        let validator = recovered.validator;
        let core = move || core::run(validator, inputs, &shared_core);
        threads.push(spawn(CORE, Box::new(core))?);

        shared.submit_again(waiting, has_own_blocks).await;
        let mut servers = listeners.serve(&shared, &tls, &stop, &stop_requested).await;
        servers.extend(listen::follow_peers(peers, fetches, &shared, &stop));
        let backfill = sync::Backfill {
            shared: Arc::clone(&shared),
            peers: sync_clients(&channels_to),
        };
        let history = sync::run_history(backfill, stop.clone());
        servers.push(threads::spawn_task("history", &fatal_in, history));
        servers.extend(carrier::start(&shared, carriers, &stop));
        let founder = own_secrets.duplicate();
        let founder = founding::Founder::new(&config, &shared.genesis, founder, known_rules)?;
        if let Some(founder) = founder {
            let founder = founding::run(founder, Arc::clone(&shared), stop.clone());
            servers.push(threads::spawn_task("founder", &fatal_in, founder));
        }
        if let Some(dealer) = dealer::Dealer::new(&shared, own_secrets) {
            let dealer = dealer::run(dealer, stop.clone());
            servers.push(threads::spawn_task("dealer", &fatal_in, dealer));
        }
        Ok(Self {
            addresses,
            shared,
            released,
            fatal,
            stop,
            stop_core: Some(stop_core),
            servers,
            threads,
            stop_requested,
            broken: false,
        })
    }

    /// Where the node listens.
    #[must_use]
    pub const fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// Tells what the validator waits for, as long as the node runs; nothing while it is ready.
    pub fn waits_for(&self) -> impl Fn() -> Option<String> + Send + Sync + use<> {
        let shared = Arc::clone(&self.shared);
        move || shared.waits().map(|waits| waits.to_string())
    }

    /// The chain's id, for people.
    #[must_use]
    pub fn chain_id(&self) -> quorate_types::ChainId {
        self.shared.committee.chain()
    }

    /// The epoch of the committee that it is in.
    #[must_use]
    pub fn epoch(&self) -> quorate_types::Epoch {
        self.shared.committee.epoch()
    }

    /// The validator's index.
    #[must_use]
    pub fn index(&self) -> ValidatorIndex {
        self.shared.me
    }

    /// The share that it has made for the next committee: opening its key store would keep the next term waiting.
    #[must_use]
    pub fn next_share(&self) -> Option<ShareSecret> {
        self.shared.next_share().as_ref().map(copy_share)
    }

    /// Resolves with the reason if the node cannot go on, or with `None` if an operator asked it to stop.
    pub async fn wait(&mut self) -> Option<NodeError> {
        let error = tokio::select! {
            error = self.fatal.recv() => error,
            () = self.stop_requested.notified() => None,
        };
        self.broken |= matches!(error, Some(NodeError::ThreadEnded(_)));
        error
    }

    /// Stops taking work, ends the streams, writes what is under way and what waits for a block, joins the threads and closes the
    /// store, so that another node can open it. It does not wait for room on a full disk.
    ///
    /// # Errors
    /// The first error that a thread met since the start, or a thread that panicked.
    pub async fn shutdown(mut self) -> Result<(), NodeError> {
        let broken = self.broken;
        let stopped = if broken {
            let stopped = tokio::time::timeout(RELEASE_TIMEOUT, self.stop_all());
            stopped.await.unwrap_or(Ok(()))
        } else {
            self.stop_all().await
        };
        let failed = stopped.and_then(|()| self.fatal.try_recv().map_or(Ok(()), Err));
        drop(self.shared);
        let released = tokio::time::timeout(RELEASE_TIMEOUT, self.released).await;
        if released.is_err() {
            tracing::warn!("something still uses the store");
        }
        failed
    }

    async fn stop_all(&mut self) -> Result<(), NodeError> {
        self.shared.room.close();
        self.stop.cancel();
        for server in self.servers.drain(..) {
            let _ = server.await;
        }
        if let Some(stop) = self.stop_core.take() {
            let _ = stop.send(());
        }
        let threads = std::mem::take(&mut self.threads);
        let shared = Arc::clone(&self.shared);
        let joined = tasks::blocking(move || {
            // The core first, for the others carry out what it decides to its end.
            let (core, others): (Vec<_>, Vec<_>) =
                threads.into_iter().partition(|(name, _)| *name == CORE);
            let join = |(name, thread): (_, JoinHandle<()>)| {
                thread.join().map_err(|_| NodeError::ThreadEnded(name))
            };
            let core = core.into_iter().try_for_each(join);
            shared.stop_threads();
            let joined = others.into_iter().try_for_each(join).and(core);
            shared.keep_waiting();
            joined
        });
        joined
            .await
            .unwrap_or(Err(NodeError::ThreadEnded("shutdown")))
    }

    /// The instant of the node's clock, for tests and status.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.shared.now()
    }

    /// Whether the disk was found full and has not had room since.
    #[must_use]
    pub fn disk_full(&self) -> bool {
        self.shared.room.is_short()
    }
}

/// The committee that sits as far as a data directory knows; and why a validator would refuse to start for what stands there, or does
/// not. Nothing is changed.
///
/// # Errors
/// [`NodeError`] if the directory does not tell who sits.
pub fn sitting(
    config: &Config,
    genesis: &Genesis,
) -> Result<(Committee, Option<NodeError>), NodeError> {
    let (committee, term) = present(&config.data_dir, genesis)?;
    let mut refusal = rival::check(&config.data_dir, None).err();
    // Who has enrolled for a share in the place of a lost one has said that its disk is lost.
    let has_enrolled = crate::share::is_missing(config) && crate::kept::has_keys(&config.data_dir);
    if refusal.is_none() && term.is_none() && !has_enrolled {
        refusal = started::check(config, false).err().map(NodeError::from);
    }
    if let (None, Some(own)) = (&refusal, crate::kept::identity(config)) {
        refusal = forgetting::require_own_keys(config, &own).err();
    }
    Ok((committee, refusal))
}

/// A number that no other process has.
fn draw_process() -> Result<u64, NodeError> {
    let mut number = [0; 8];
    getrandom::fill(&mut number).map_err(|error| {
        let error = std::io::Error::other(error.to_string());
        NodeError::system("randomness")(error)
    })?;
    Ok(u64::from_le_bytes(number))
}

fn sync_clients(
    channels: &[(ValidatorIndex, Channel)],
) -> Vec<(ValidatorIndex, SyncServiceClient)> {
    let channels = channels.iter();
    channels
        .map(|(index, channel)| (*index, sync::client(channel.clone())))
        .collect()
}

/// Where each member is dialled; empty where the configuration does not say.
fn peer_addresses(config: &Config, committee: &Committee) -> Vec<String> {
    let address = |identity| config.peers.iter().find(|peer| peer.identity == identity);
    let members = committee.members().iter();
    members
        .map(|member| {
            address(member.identity).map_or_else(String::new, |peer| peer.address.clone())
        })
        .collect()
}

fn pool_limits(config: &Config) -> PoolLimits {
    let count = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
    PoolLimits {
        bytes_max: count(config.limits.pool_bytes),
        transactions_max: count(config.limits.pool_transactions),
        block_bytes_max: count(u64::from(config.limits.block_bytes)),
    }
}
