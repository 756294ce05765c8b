//! How a validator starts: it takes its [`Seat`], makes its [`Entry`] into the term, recovers, and starts threads and servers.

mod entry;
mod options;
mod seat;

use std::sync::Arc;
use std::sync::mpsc as std_mpsc;
use std::time::Duration;

use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_ledger::{Admission, AdmissionLimits};
use quorate_store::disk::{AnyDisk, MemoryDisk, OsDisk};
use quorate_sync::{Term, Trust};
use quorate_types::{Committee, RulesNumber};
use quorate_validator::{BlsCryptography, Cryptography, KeyError, Pool};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

pub use options::StartOptions;
pub use seat::sitting;

use super::archive::Archive;
use super::blocks::BlockIndex;
use super::error::NodeError;
use super::evidence::EvidenceFile;
use super::founding::Founder;
use super::listen::Listeners;
use super::ports::Ports;
use super::pruning::Floor;
use super::randomness::Randomness;
use super::rival::Rival;
use super::room::Room;
use super::shared::{Channels, EXECUTION_QUEUE, JOURNAL_QUEUE, Parts, Shared};
use super::stage::Stage;
use super::store::{Disks, Owner};
use super::sync::{Lag, Points};
use super::workers::Workers;
use super::{
    CORE, Node, carrier, core, dealer, execution, founding, inbox, journal, knowledge, listen,
    recovery, store, sync, threads, waiting,
};
use crate::api::Head;
use crate::metrics::{Metrics, gauge};
use crate::net::PeerTls;
use crate::open_files;
use entry::{Entered, Entry, Past, sync_clients};
use options::pool_limits;
use seat::Seat;

/// Threads that run threshold cryptography: two, so that a long batch does not delay a vote.
const WORKERS: usize = 2;
/// Threads that verify transactions of blocks before their turn: apart from the others, so that no vote waits for a
/// long payload.
const VERIFIERS: usize = 2;
/// How often a start is tried again that found no room on the disk.
const RETRY_START: Duration = Duration::from_secs(1);

impl Node {
    /// Opens the store, recovers, and joins the committee. A start that is dropped closes its listeners in the background.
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
        Box::pin(Self::start_at(
            config,
            secrets,
            how,
            Ports::default(),
            &Stage::default(),
        ))
        .await
    }

    /// As [`Node::start_how`], at the ports that the node before has kept open. `stage` tells meanwhile what it waits for.
    ///
    /// # Errors
    /// [`NodeError`]: nothing was left running.
    pub async fn start_at(
        config: Config,
        secrets: Secrets,
        how: StartOptions,
        mut ports: Ports,
        stage: &Stage,
    ) -> Result<Self, NodeError> {
        let mut told = false;
        loop {
            let (config, secrets) = (config.clone(), secrets.duplicate());
            let ports = std::mem::take(&mut ports);
            match Box::pin(Self::start_with(config, secrets, None, how, ports, stage)).await {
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
        Box::pin(Self::start_with(
            config,
            secrets,
            Some(disks),
            how,
            Ports::default(),
            &Stage::default(),
        ))
        .await
    }

    async fn start_with(
        config: Config,
        secrets: Secrets,
        disks: Option<Disks>,
        how: StartOptions,
        mut ports: Ports,
        stage: &Stage,
    ) -> Result<Self, NodeError> {
        open_files::raise();
        let genesis = quorate_files::genesis_file::read(&config.genesis)
            .map_err(|error| NodeError::GenesisFile(Box::new(error)))?;
        let (mut config, mut secrets) = (config, secrets);
        let seat = Seat::take(&mut config, &genesis, &mut secrets, how, &mut ports, stage);
        let seat = Box::pin(seat).await?;
        let (committee, me) = (seat.committee.clone(), seat.me);
        let secrets = secrets.for_member(&committee.members()[me.position()], &mut config);
        let past = Past::read(&config, &seat, how)?;
        listen::tell_strangers(&config, &committee);
        let guests = super::addresses::guests(&config);
        let tls = PeerTls::new(&committee, me, &secrets.identity)?.with_guests(guests)?;
        let tls = Arc::new(tls);
        let own_secrets = secrets.duplicate();
        let share = secrets.share.ok_or(KeyError::ForeignShare { index: me })?;
        let cryptography = BlsCryptography::new(committee.clone(), secrets.identity, share)?;
        let carriers = carrier::reach(&config, &genesis)?;
        let listeners = Listeners::bind(&config, ports).await?;
        let ports = listeners.ports().map_err(NodeError::system("listener"))?;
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
        let guests = listen::guest_channels(&config, &tls)?;
        let is_refounded = seat.term.as_ref().is_some_and(Term::is_refounded);
        let known_rules = how.rules.unwrap_or(RulesNumber::NEWEST);
        let founder = || Founder::new(&config, &genesis, own_secrets.duplicate(), known_rules);
        let (founder_while_joining, founder) = (founder()?, founder()?);
        let mut trust = Trust::new(committee.clone(), genesis.rule).map_err(NodeError::GroupKey)?;
        if let Some(term) = &seat.term {
            trust = trust.after(term.certificate.clone());
        }
        let entry = Entry {
            config: &config,
            genesis: &genesis,
            how,
            seat: &seat,
            past,
            trust: &trust,
            peers: &channels_to,
            survivors: if is_refounded { &guests } else { &[] },
            listeners: &listeners,
            metrics: &metrics,
            stage,
        };
        let Entered {
            mut restored,
            lost,
            has_joined,
        } = entry.run(&mut opened, founder_while_joining).await?;
        let floor = Floor::restore(&opened.tables)?;
        let mut waiting = waiting::read(&opened.tables)?;
        let ledger = recovery::ledger(&genesis, &restored, &opened.tables)?;
        let rules = ledger.snapshot().rules_number();
        knowledge::require(rules, known_rules)?;
        let archive = Archive::new(&opened.tables, &restored, &ledger, floor.receipts);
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
            term: seat.term,
            points: Points::new(
                genesis.rule.gc_depth,
                committee.start(),
                ledger.head(),
                ledger.snapshot(),
                std::mem::take(&mut restored.tail),
            ),
            lag: Lag::new(config.sync.behind_heights, has_joined),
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
        if let Some(round) = how.lift_bound {
            recovery::lift_bound(&mut recovered.validator, round, how.members_gone);
        }
        shared.vitals.replayed(recovered.ledger.head().height);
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

        let has_waited = !waiting.is_empty();
        recovered.validator.leave_out_owed(&mut waiting);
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

        if has_waited {
            shared.submit_again(waiting, has_own_blocks).await;
        }
        let mut servers = listeners.serve(&shared, &tls, &stop, &stop_requested).await;
        servers.extend(listen::follow_peers(peers, fetches, &shared, &stop));
        let backfill = sync::Backfill {
            shared: Arc::clone(&shared),
            peers: sync_clients(&[channels_to, guests].concat()),
        };
        let history = sync::run_history(backfill, stop.clone());
        servers.push(threads::spawn_task("history", &fatal_in, history));
        servers.extend(carrier::start(&shared, carriers, &stop));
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
            ports,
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
