//! What the threads and the sockets of one member share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc as std_mpsc;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use quorate_crypto::pvss::Sequential;
use quorate_dkg::{Ceremony, DealingName, Input, MemberSet, Message, Outcome};
use quorate_types::{CeremonyId, Decode, Signature, ValidatorIndex};
use tokio::sync::{Notify, OnceCell, OwnedSemaphorePermit, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use crate::error::CeremonyError;
use crate::status::{CeremonyPeer, CeremonyPhase, CeremonyResult, CeremonyStatus};
use quorate_node::tasks;

/// What the thread of the engine reacts to.
pub(crate) enum Event {
    /// For the engine.
    Input(Input),
    /// A message of a peer's outbox; the permit is one of the peer's places in the queue.
    Received {
        from: ValidatorIndex,
        position: u64,
        message: Message,
        _room: OwnedSemaphorePermit,
    },
    /// A peer said how much it holds of the own outbox. One of each peer waits at a time, so that nobody can fill this queue.
    Claims {
        from: ValidatorIndex,
        held: u64,
        noted: oneshot::Sender<()>,
    },
    /// A peer said that it is complete; answered once that is durable.
    Complete {
        from: ValidatorIndex,
        noted: oneshot::Sender<()>,
    },
    /// A peer has heard that this member is complete.
    Acknowledged { from: ValidatorIndex },
    /// The files are written, or cannot be.
    Written(Result<CeremonyResult, CeremonyError>),
    /// End.
    Stop,
}

/// What the thread with the secrets does.
pub(crate) enum Order {
    /// A job of the engine.
    Job(quorate_dkg::Job),
    /// Keep what a peer gave to have its dealing validated faster.
    TakeRoots {
        dealer: ValidatorIndex,
        roots: Bytes,
    },
    /// Write the files.
    Finish(Box<Outcome>),
    /// Sign a challenge with the share; `None` if there is none yet.
    Prove {
        challenge: [u8; 32],
        reply: oneshot::Sender<Option<Signature>>,
    },
    /// End.
    Stop,
}

/// A dealing to ask a peer for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fetch {
    pub(crate) from: ValidatorIndex,
    pub(crate) name: DealingName,
}

/// What one member's parts share.
pub(crate) struct Shared {
    pub(crate) ceremony: Arc<Ceremony>,
    pub(crate) me: ValidatorIndex,
    pub(crate) status: watch::Sender<CeremonyStatus>,
    pub(crate) events: mpsc::UnboundedSender<Event>,
    pub(crate) orders: std_mpsc::Sender<Order>,
    pub(crate) fatal: mpsc::UnboundedSender<CeremonyError>,
    /// Whether peers may be listened to: the log is read, and it is clear that it is the whole log.
    pub(crate) listening: watch::Sender<bool>,
    /// Whether this member is complete. Apart from the status, which changes all the time.
    complete: watch::Sender<bool>,
    /// Peers that lied.
    pub(crate) refused: watch::Sender<MemberSet>,
    /// How many entries the outbox has that peers may see.
    pub(crate) outbox_len: watch::Sender<u64>,
    pub(crate) stop_requested: Notify,
    /// Cancelled when the node stops.
    pub(crate) stop: CancellationToken,
    outbox: RwLock<Vec<Bytes>>,
    /// Those of the own dealing's points, once a peer has read it.
    roots: OnceCell<Bytes>,
    bodies: RwLock<BTreeMap<DealingName, Bytes>>,
    evidence: RwLock<Vec<(ValidatorIndex, Bytes)>>,
    transcript: RwLock<Option<Bytes>>,
    /// By member: how many of its messages this one is known to have read.
    held: Vec<AtomicU64>,
}

/// The sending halves of the queues.
pub(crate) struct Queues {
    pub(crate) events: mpsc::UnboundedSender<Event>,
    pub(crate) orders: std_mpsc::Sender<Order>,
    pub(crate) fatal: mpsc::UnboundedSender<CeremonyError>,
}

impl Shared {
    pub(crate) fn new(
        ceremony: Arc<Ceremony>,
        me: ValidatorIndex,
        addresses: &[String],
        queues: Queues,
    ) -> Self {
        Self {
            status: watch::Sender::new(CeremonyStatus::new(&ceremony, me, addresses)),
            events: queues.events,
            orders: queues.orders,
            fatal: queues.fatal,
            listening: watch::Sender::new(false),
            complete: watch::Sender::new(false),
            refused: watch::Sender::new(MemberSet::default()),
            outbox_len: watch::Sender::new(0),
            stop_requested: Notify::new(),
            stop: CancellationToken::new(),
            outbox: RwLock::default(),
            roots: OnceCell::new(),
            bodies: RwLock::default(),
            evidence: RwLock::default(),
            transcript: RwLock::default(),
            held: ceremony.indices().map(|_| AtomicU64::new(0)).collect(),
            ceremony,
            me,
        }
    }

    /// Tells the engine's thread. It is gone only when the node stops.
    pub(crate) fn tell(&self, event: Event) {
        let _ = self.events.send(event);
    }

    /// The node cannot go on.
    pub(crate) fn fail(&self, error: CeremonyError) {
        tracing::error!(%error, "the ceremony cannot go on here");
        let _ = self.fatal.send(error);
    }

    /// Changes what the status says of a peer; tells the watchers if that changed anything.
    pub(crate) fn update_peer(
        &self,
        index: ValidatorIndex,
        change: impl FnOnce(&mut CeremonyPeer),
    ) {
        self.status.send_if_modified(|status| {
            let Some(peer) = status.peer_mut(index) else {
                return false;
            };
            let before = peer.clone();
            change(peer);
            *peer != before
        });
    }

    /// A peer runs another ceremony.
    pub(crate) fn met_other_ceremony(&self, from: ValidatorIndex, other: CeremonyId) {
        self.update_peer(from, |peer| {
            if peer.other_ceremony != Some(other) {
                tracing::error!(member = %from, name = peer.name, %other, "a member runs another ceremony");
            }
            peer.other_ceremony = Some(other);
        });
    }

    pub(crate) fn stopping(&self) -> bool {
        self.stop.is_cancelled()
    }

    pub(crate) fn is_complete(&self) -> bool {
        *self.complete.borrow()
    }

    /// All files are written.
    pub(crate) fn complete(&self, result: CeremonyResult) {
        // At once: whoever waits for the result reads the phase next.
        self.status.send_modify(|status| {
            status.result = Some(result);
            status.phase = CeremonyPhase::Complete;
            status.waits.clear();
        });
        self.complete.send_replace(true);
    }

    /// Resolves once this member is complete.
    pub(crate) async fn completed(&self) {
        let mut complete = self.complete.subscribe();
        // The sender is alive as long as `self` is.
        let _ = complete.wait_for(|complete| *complete).await;
    }

    /// Resolves once a peer lied.
    pub(crate) async fn refuses(&self, peer: ValidatorIndex) {
        let mut refused = self.refused.subscribe();
        let _ = refused.wait_for(|refused| refused.contains(peer)).await;
    }

    /// Shows peers what is durable now.
    pub(crate) fn publish(&self, entries: Vec<Bytes>) {
        if entries.is_empty() {
            return;
        }
        let length = {
            let mut outbox = exclusive(&self.outbox);
            outbox.extend(entries);
            outbox.len() as u64
        };
        self.outbox_len.send_replace(length);
    }

    /// Entries of the outbox from a position on: at most `bytes_max` bytes, but one if there is any.
    pub(crate) fn outbox(&self, from: u64, bytes_max: usize) -> Vec<Bytes> {
        let outbox = shared(&self.outbox);
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let mut bytes = 0usize;
        let rest = outbox.get(from..).unwrap_or_default();
        let fit = rest.iter().enumerate().take_while(|(number, entry)| {
            bytes = bytes.saturating_add(entry.len());
            *number == 0 || bytes <= bytes_max
        });
        fit.map(|(_, entry)| entry.clone()).collect()
    }

    /// What spares peers to compute the roots of the own dealing's points, if that is among these entries of the outbox. Computed
    /// once for all of them.
    pub(crate) async fn roots_for(&self, entries: &[Bytes]) -> Bytes {
        let dealing = entries.iter().find_map(|entry| {
            // All others are much shorter.
            let is_long = entry.len() >= self.ceremony.parameters().dealing_bytes();
            match is_long.then(|| Message::from_bytes(entry)) {
                Some(Ok(Message::Dealing(dealing))) => Some(dealing),
                _ => None,
            }
        });
        let Some(dealing) = dealing else {
            return Bytes::new();
        };
        let ceremony = Arc::clone(&self.ceremony);
        let compute = async move {
            let roots = move || dealing.roots(&ceremony, &Sequential).unwrap_or_default();
            let computed = tasks::blocking(roots).await;
            computed.unwrap_or_default().into()
        };
        self.roots.get_or_init(|| compute).await.clone()
    }

    pub(crate) fn keep_body(&self, name: DealingName, dealing: Bytes) {
        exclusive(&self.bodies).entry(name).or_insert(dealing);
    }

    pub(crate) fn body(&self, name: &DealingName) -> Option<Bytes> {
        shared(&self.bodies).get(name).cloned()
    }

    /// Adds evidence unless it is there.
    pub(crate) fn keep_evidence(&self, dealer: ValidatorIndex, canonical: Bytes) {
        let mut evidence = exclusive(&self.evidence);
        if evidence.iter().all(|(_, there)| *there != canonical) {
            evidence.push((dealer, canonical));
        }
        let count = evidence.len() as u64;
        drop(evidence);
        self.status
            .send_if_modified(|status| std::mem::replace(&mut status.evidence, count) != count);
    }

    /// Evidence from a number on, and how much there is.
    pub(crate) fn evidence(&self, from: u64, count: usize) -> (Vec<(ValidatorIndex, Bytes)>, u64) {
        let evidence = shared(&self.evidence);
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let some = evidence.iter().skip(from).take(count).cloned().collect();
        (some, evidence.len() as u64)
    }

    pub(crate) fn keep_transcript(&self, canonical: Bytes) {
        *exclusive(&self.transcript) = Some(canonical);
    }

    pub(crate) fn transcript(&self) -> Option<Bytes> {
        shared(&self.transcript).clone()
    }

    /// How many messages of a peer this member is known to have read.
    pub(crate) fn held(&self, peer: ValidatorIndex) -> u64 {
        let held = self.held.get(peer.position());
        held.map_or(0, |held| held.load(Ordering::Relaxed))
    }

    pub(crate) fn note_held(&self, peer: ValidatorIndex, at_least: u64) {
        if let Some(held) = self.held.get(peer.position()) {
            held.fetch_max(at_least, Ordering::Relaxed);
        }
    }
}

fn shared<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    // Nobody panics half-way through a change of these.
    lock.read().unwrap_or_else(PoisonError::into_inner)
}

fn exclusive<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.write().unwrap_or_else(PoisonError::into_inner)
}
