//! What the threads of a validator share.

mod effects;
mod latencies;
mod work;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use bytes::Bytes;
use quorate_crypto::ShareSecret;
use quorate_files::config::{Config, Pruning};
use quorate_ledger::duties::is_changing;
use quorate_ledger::{Admission, SharedBeacon, SharedMarket};
use quorate_store::tables::{Batch, Tables};
use quorate_sync::{Term, Trust};
use quorate_types::{
    Certificate, Committee, Evidence, FinalityShare, Genesis, Header, Height, PagedMap, Round,
    RulesNumber, SignedHead, SortedMap, SortedSet, Timestamp, ValidatorIndex,
};
use quorate_validator::{Cryptography, Effect, Input, Pool, Record, Verification};
use tokio::sync::{mpsc, oneshot, watch};

use super::archive::Archive;
use super::backlog::Backlog;
use super::beacon::BeaconDesk;
use super::blocks::BlockIndex;
use super::budget::{ByteBudget, Held};
use super::drawn::Drawn;
use super::error::NodeError;
use super::evidence::Found;
use super::execution::ExecutionItem;
use super::fetches::Fetch;
use super::knowledge::Knowledge;
use super::lanes::Lanes;
use super::market::MarketDesk;
use super::naming::Naming;
use super::preparation::Preparation;
use super::randomness::Randomness;
use super::readiness::Vitals;
use super::rival::Rival;
use super::room::Room;
use super::sync::{Lag, Points};
use super::waiting;
use super::workers::Workers;
use crate::api::{Head, ViewError};
use crate::conviction::Conviction;
use crate::metrics::Metrics;

/// Records that may wait for the log before the core waits for it.
pub(crate) const JOURNAL_QUEUE: usize = 4096;
/// Commits that may wait for execution before the core waits for it.
pub(crate) const EXECUTION_QUEUE: usize = 1024;
/// Bytes of blocks that may wait for the log before the core waits for it: some group commits.
const JOURNAL_BYTES_MAX: usize = 64 << 20;
/// Bytes of blocks in commits that may wait for execution before the core waits for it.
const EXECUTION_BYTES_MAX: usize = 128 << 20;

/// Work for the log's thread.
pub(crate) enum JournalItem {
    /// A record for the log and what may be done once it is durable.
    Record {
        record: Record,
        then: Vec<Effect>,
        room: Held,
    },
    /// Tell when everything before this is durable.
    Barrier(SyncSender<()>),
}

/// How far the core can take messages of peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Window {
    /// The highest round whose blocks are not refused.
    pub(crate) round_most: Round,
    /// The highest height whose shares and certificates are kept.
    pub(crate) height_most: Height,
}

/// What the core last said of itself, for operators.
#[derive(Clone, Debug, Default)]
pub(crate) struct CoreStatus {
    pub(crate) consensus: quorate_consensus::Status,
}

/// When the transactions of one own block arrived in the pool: instants and counts.
type Arrivals = Vec<(Timestamp, u32)>;

/// The transactions of an own block that is not executed.
#[derive(Debug, Default)]
pub(crate) struct Flight {
    pub(crate) arrivals: Arrivals,
    /// What they count for in the [`Backlog`].
    pub(crate) weight: u64,
}

/// Everything that several threads use.
pub(crate) struct Shared {
    pub(crate) me: ValidatorIndex,
    pub(crate) genesis: Genesis,
    pub(crate) committee: Committee,
    /// As the node was started with it.
    pub(crate) config: Config,
    pub(crate) cryptography: Arc<dyn Cryptography>,
    pub(crate) metrics: Metrics,
    pub(crate) blocks: BlockIndex,
    pub(crate) archive: Archive,
    /// The points at which others can join.
    pub(crate) points: Points,
    /// Which committee sits, unless it is the first: for others.
    pub(crate) term: Option<Term>,
    /// The next committee, once a commit has ended the term.
    pub(crate) next_committee: Mutex<Option<Committee>>,
    /// This validator's share in the next committee, once that is on the disk.
    next_share: Mutex<Option<ShareSecret>>,
    /// What was said here about the next committee.
    pub(crate) naming: Mutex<Naming>,
    /// Whom the network's beacon has drawn for this shard.
    pub(crate) drawn: Drawn,
    /// What proves that a peer's point, or certificate, is the committee's.
    pub(crate) trust: Trust,
    /// How many heights behind f + 1 peers this node joins at the tip.
    pub(crate) lag: Lag,
    pub(crate) tables: Arc<Tables>,
    pub(crate) pool: Mutex<Pool>,
    pub(crate) backlog: Backlog,
    pub(crate) lanes: Lanes,
    pub(crate) admission: Mutex<Admission>,
    /// On a chain that runs a market.
    pub(crate) market: Option<MarketDesk>,
    /// On a beacon's chain.
    pub(crate) beacon: Option<BeaconDesk>,
    /// Whether an own block is being built.
    pub(crate) building: AtomicBool,
    /// On a chain that has rounds of randomness.
    pub(crate) randomness: Option<Arc<Randomness>>,
    /// Own shares of heights that are not certified yet, or that have been for a moment.
    pub(crate) shares: Mutex<PagedMap<Height, FinalityShare>>,
    /// How far the chain is; subscribers of the public API follow it.
    pub(crate) head: watch::Sender<Head>,
    /// Counts what peers' streams may have to send; a change wakes them.
    pub(crate) changed: watch::Sender<u64>,
    /// Round of the last own block that is durable.
    own_round: AtomicU64,
    /// The highest height whose own share may have left.
    voted: AtomicU64,
    /// The height up to which certificates were written down for somebody who joins.
    certificates_kept: AtomicU64,
    pub(crate) window: watch::Sender<Window>,
    pub(crate) status: Mutex<CoreStatus>,
    pub(crate) evidence: Mutex<Found>,
    /// Who is convicted by what it signed, as the evidence file has it.
    pub(crate) convictions: watch::Sender<Vec<Conviction>>,
    /// Highest own round of each peer that was received and verified, from which its stream is resumed.
    pub(crate) received: Vec<AtomicU64>,
    /// Highest round of a block of each member that was verified here: what the member is told when it asks.
    pub(crate) held: Vec<AtomicU64>,
    /// When that last rose, by way of any peer, in microseconds since the start.
    pub(crate) held_at: Vec<AtomicU64>,
    /// When something last came from each peer, in microseconds since the start; 0 if nothing did.
    pub(crate) heard: Vec<AtomicU64>,
    /// Peers that have proved to be so far ahead that this node would join there.
    pub(crate) ahead: Mutex<SortedSet<ValidatorIndex>>,
    /// Why the last connection to a peer ended, for operators.
    pub(crate) peer_errors: Mutex<SortedMap<ValidatorIndex, String>>,
    pub(crate) peer_addresses: Vec<String>,
    pub(crate) data_dir: PathBuf,
    pub(crate) genesis_header: Header,
    pub(crate) connected: Vec<AtomicBool>,
    pub(crate) room: Arc<Room>,
    pub(crate) vitals: Vitals,
    /// The highest rules that this program knows.
    pub(crate) known_rules: RulesNumber,
    /// Which ones the members' programs know.
    pub(crate) knowledge: Knowledge,
    pub(crate) rival: Rival,
    /// Whether people know that the log lacks own blocks.
    amnesia_told: AtomicBool,
    pub(crate) pruning: Pruning,
    /// The first segment of the log that is needed: what lies before it may go.
    pub(crate) log_from: AtomicU64,
    stopping: AtomicBool,
    /// Held while a commit's transactions turn from pending to executed.
    turn: Mutex<()>,
    in_flight: Mutex<PagedMap<Round, Flight>>,
    certifying: Mutex<PagedMap<Height, Arrivals>>,
    started: Instant,
    core: mpsc::UnboundedSender<Input>,
    journal: SyncSender<JournalItem>,
    execution: SyncSender<ExecutionItem>,
    fetches: mpsc::UnboundedSender<(ValidatorIndex, Fetch)>,
    pub(crate) fatal: mpsc::UnboundedSender<NodeError>,
    workers: Workers,
    /// What waits for a worker and is cheaper together: the busier the machine, the more of it there is.
    verification: Mutex<Verification>,
    verifiers: Workers,
    pub(crate) preparation: Preparation,
    journal_room: ByteBudget,
    execution_room: ByteBudget,
    /// Dropped after everything else, the open store above all: see [`Shared::new`].
    _released: oneshot::Sender<!>,
}

/// The sending ends that effects go to.
pub(crate) struct Channels {
    /// Answers to the core. Not bounded by a number, but by the effects that they answer.
    pub(crate) core: mpsc::UnboundedSender<Input>,
    pub(crate) journal: SyncSender<JournalItem>,
    pub(crate) execution: SyncSender<ExecutionItem>,
    /// Fetches, bounded by the engine's limit of references in flight.
    pub(crate) fetches: mpsc::UnboundedSender<(ValidatorIndex, Fetch)>,
    pub(crate) fatal: mpsc::UnboundedSender<NodeError>,
}

/// Chain-bound parts of [`Shared`].
pub(crate) struct Parts {
    pub(crate) me: ValidatorIndex,
    pub(crate) genesis: Genesis,
    pub(crate) committee: Committee,
    pub(crate) rival: Rival,
    pub(crate) known_rules: RulesNumber,
    pub(crate) config: Config,
    pub(crate) cryptography: Arc<dyn Cryptography>,
    pub(crate) metrics: Metrics,
    pub(crate) blocks: BlockIndex,
    pub(crate) archive: Archive,
    pub(crate) trust: Trust,
    pub(crate) term: Option<Term>,
    pub(crate) points: Points,
    pub(crate) lag: Lag,
    pub(crate) tables: Arc<Tables>,
    pub(crate) pool: Pool,
    pub(crate) admission: Admission,
    pub(crate) market: Option<SharedMarket>,
    pub(crate) beacon: Option<SharedBeacon>,
    pub(crate) randomness: Option<Arc<Randomness>>,
    pub(crate) workers: Workers,
    pub(crate) verifiers: Workers,
    pub(crate) head: Head,
    pub(crate) peer_addresses: Vec<String>,
    pub(crate) data_dir: PathBuf,
    pub(crate) genesis_header: Header,
    pub(crate) pruning: Pruning,
    pub(crate) log_from: u64,
    pub(crate) room: Arc<Room>,
}

impl Shared {
    /// The receiver resolves, to an error, once nobody uses this any more and the store is closed.
    #[inline]
    pub(crate) fn new(parts: Parts, channels: Channels) -> (Self, oneshot::Receiver<!>) {
        let members = parts.committee.members().len();
        let (_released, released) = oneshot::channel();
        let shared = Self {
            me: parts.me,
            points: parts.points,
            term: parts.term,
            next_committee: Mutex::default(),
            next_share: Mutex::default(),
            naming: Mutex::default(),
            drawn: Drawn::default(),
            config: parts.config,
            trust: parts.trust,
            lag: parts.lag,
            genesis: parts.genesis,
            vitals: Vitals::new(&parts.committee),
            rival: parts.rival,
            known_rules: parts.known_rules,
            knowledge: Knowledge::new(&parts.committee, parts.me, parts.known_rules),
            amnesia_told: AtomicBool::new(false),
            committee: parts.committee,
            cryptography: parts.cryptography,
            metrics: parts.metrics,
            blocks: parts.blocks,
            archive: parts.archive,
            tables: parts.tables,
            pool: Mutex::new(parts.pool),
            market: parts.market.map(|market| {
                let snapshot = parts.admission.snapshot().clone();
                MarketDesk::new(parts.me, snapshot, market)
            }),
            backlog: Backlog::default(),
            lanes: Lanes::default(),
            admission: Mutex::new(parts.admission),
            beacon: parts.beacon.map(BeaconDesk::new),
            randomness: parts.randomness,
            building: AtomicBool::new(false),
            shares: Mutex::default(),
            head: watch::Sender::new(parts.head),
            changed: watch::Sender::new(0),
            own_round: AtomicU64::new(0),
            voted: AtomicU64::new(0),
            certificates_kept: AtomicU64::new(0),
            window: watch::Sender::new(Window::default()),
            status: Mutex::default(),
            evidence: Mutex::default(),
            convictions: watch::Sender::default(),
            received: (0..members).map(|_| AtomicU64::new(0)).collect(),
            held: (0..members).map(|_| AtomicU64::new(0)).collect(),
            held_at: (0..members).map(|_| AtomicU64::new(0)).collect(),
            heard: (0..members).map(|_| AtomicU64::new(0)).collect(),
            ahead: Mutex::default(),
            peer_errors: Mutex::default(),
            peer_addresses: parts.peer_addresses,
            data_dir: parts.data_dir,
            genesis_header: parts.genesis_header,
            connected: (0..members).map(|_| AtomicBool::new(false)).collect(),
            room: parts.room,
            pruning: parts.pruning,
            log_from: AtomicU64::new(parts.log_from),
            stopping: AtomicBool::new(false),
            turn: Mutex::default(),
            in_flight: Mutex::default(),
            certifying: Mutex::default(),
            started: Instant::now(),
            core: channels.core,
            journal: channels.journal,
            execution: channels.execution,
            fetches: channels.fetches,
            fatal: channels.fatal,
            workers: parts.workers,
            verification: Mutex::default(),
            verifiers: parts.verifiers,
            preparation: Preparation::new(members),
            journal_room: ByteBudget::new(JOURNAL_BYTES_MAX),
            execution_room: ByteBudget::new(EXECUTION_BYTES_MAX),
            _released,
        };
        (shared, released)
    }

    /// Microseconds since the node started.
    pub(crate) fn now(&self) -> Timestamp {
        let micros = self.started.elapsed().as_micros();
        Timestamp(u64::try_from(micros).unwrap_or(u64::MAX))
    }

    /// Stops the node with an error. That there was no room for something until the node stopped is none.
    pub(crate) fn fail(&self, error: NodeError) {
        if error.passes() && !self.room.is_open() {
            return;
        }
        // Nobody listens any more when the node is stopping already.
        let _ = self.fatal.send(error);
    }

    /// Answers the core.
    pub(crate) fn answer(&self, input: Input) {
        let _ = self.core.send(input);
    }

    fn execute(&self, item: ExecutionItem) {
        let _ = self.execution.send(item);
    }

    /// Tells the threads of the log, the ledger and the tables that nothing more will come.
    pub(crate) fn stop_threads(&self) {
        self.stopping.store(true, Ordering::Relaxed);
        self.execute(ExecutionItem::Stop);
    }

    /// While this is held, no transaction turns from pending to executed.
    pub(crate) fn turn(&self) -> MutexGuard<'_, ()> {
        self.turn
            .lock()
            .expect("no thread panics while transactions are executed")
    }

    /// The next committee, if the term of the present one is over.
    pub(crate) fn successor(&self) -> Option<Committee> {
        let next = self.next_committee.lock();
        next.expect("no thread panics while it holds the name")
            .clone()
    }

    pub(crate) fn next_share(&self) -> MutexGuard<'_, Option<ShareSecret>> {
        let share = self.next_share.lock();
        share.expect("no thread panics while it holds the share")
    }

    /// Notes that a commit may have ended the term.
    pub(crate) fn end_term(&self, next: Option<&Committee>) {
        if let Some(next) = next {
            tracing::info!(epoch = %next.epoch(), height = %next.start().height, "the term ends: the next committee goes on above this height");
            let mut named = self
                .next_committee
                .lock()
                .expect("no thread panics while it holds the name");
            *named = Some(next.clone());
        }
    }

    /// Whether rounds must go on though nothing is to be ordered: something on the chain counts them or heights, or the operator does.
    pub(crate) fn counts_heights(&self) -> bool {
        self.market.is_some()
            || self.beacon.is_some()
            || self.config.refresh_heights > 0
            || is_changing(&self.archive.latest_snapshot(), &self.committee)
    }

    /// Puts transactions back into the pool: the own block of `round` that held them is void.
    pub(crate) fn restore(&self, round: Round, transactions: Vec<Bytes>) {
        let mut pool = self
            .pool
            .lock()
            .expect("no thread panics while it holds the pool");
        pool.restore(self.now(), round, transactions.into_iter());
    }

    /// A peer proves that the term ended where it did here: no more shares are needed.
    pub(crate) fn ended(&self, certificate: Certificate) {
        self.execute(ExecutionItem::Ended(Box::new(certificate)));
    }

    /// Writes down all that waits for a block, for the next start.
    pub(crate) fn keep_waiting(&self) {
        let pool = self.pool.lock();
        let transactions = pool
            .expect("no thread panics while it holds the pool")
            .drain();
        if transactions.is_empty() {
            return;
        }
        let count = transactions.len();
        let mut batch = Batch::new();
        let kept = waiting::put(&self.tables, &mut batch, transactions)
            .and_then(|()| Ok(self.tables.commit(&batch)?));
        if let Err(error) = kept {
            tracing::error!(%error, count, "transactions that waited for a block are lost: clients must send them again");
        }
    }

    /// The height up to which a restart would find all certificates, and the blocks that bring their heights back.
    pub(crate) fn certificates_kept(&self) -> Height {
        Height(self.certificates_kept.load(Ordering::Relaxed)).max(self.archive.stored())
    }

    /// Waits until a certified height is [kept](Self::certificates_kept).
    pub(crate) fn keep_certificates(&self, height: Height) -> Result<(), ViewError> {
        let (kept, certified) = (self.certificates_kept(), self.archive.certified());
        if kept >= height {
            return Ok(());
        }
        self.when_durable().recv().or(Err(ViewError::Stopped))?;
        let written = self.archive.keep_certificates(kept);
        if let Err(error) = written.and_then(|_| self.archive.write_late()) {
            self.fail(error);
            return Err(ViewError::Stopped);
        }
        self.certificates_kept
            .fetch_max(certified.0, Ordering::Relaxed);
        Ok(())
    }

    /// Whether the node is being stopped.
    pub(crate) fn stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    /// Tells the core that the pool holds something.
    pub(crate) fn payload_waiting(&self) {
        self.answer(Input::PayloadWaiting(true));
    }

    /// Peers may have the own block of `round`: it is durable.
    pub(crate) fn publish_block(&self, round: Round) {
        self.own_round.fetch_max(round.0, Ordering::Relaxed);
        self.wake_streams();
    }

    /// Where agreement stood lately.
    pub(crate) fn consensus_status(&self) -> quorate_consensus::Status {
        let status = self.status.lock();
        status
            .expect("no thread panics while it holds the status")
            .consensus
    }

    /// Round of the last own block that is durable.
    pub(crate) fn own_round(&self) -> Round {
        Round(self.own_round.load(Ordering::Relaxed))
    }

    fn wake_streams(&self) {
        self.changed
            .send_modify(|count| *count = count.wrapping_add(1));
    }

    /// The chain went on.
    pub(crate) fn publish_head(&self, change: impl FnOnce(&mut Head)) {
        let certified = self.head.borrow().certified;
        self.head.send_modify(change);
        let now_certified = self.head.borrow().certified;
        if now_certified != certified {
            self.vitals.certified(self.now());
            // Peers are sent certificates of heights for which they got no share.
            if now_certified.0 > self.voted.load(Ordering::Relaxed) {
                self.wake_streams();
            }
        }
    }

    fn keep_evidence(&self, evidence: Evidence, heads: Vec<SignedHead>) {
        self.metrics.evidence.inc();
        let mut found = self
            .evidence
            .lock()
            .expect("no thread panics while it holds the evidence");
        let kept = found.add(&evidence);
        drop(found);
        if kept {
            tracing::warn!(?evidence, "a validator misbehaved");
            self.execute(ExecutionItem::Evidence(evidence.clone(), heads));
        }
        self.look_for_rival(&evidence);
    }
}
