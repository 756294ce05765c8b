//! A running validator: what it tells, and how it stops. `start` brings it about.
//!
//! Threads: `core` owns the state machine of agreement and finality; `log` owns the log and syncs it; `ledger` executes
//! commits; `tables` writes checkpoints; a small pool runs cryptography; the caller's tokio runtime owns the sockets. Each
//! queue between them is bounded, by a number or by the effects it answers, and they form no cycle that could wait for
//! itself.

pub mod access;
mod addresses;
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
mod dealings;
mod directory_lock;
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
mod ports;
mod preparation;
mod pruning;
mod randomness;
mod readiness;
mod recovery;
mod rival;
mod room;
mod seats;
mod shared;
mod stage;
mod standing_by;
mod start;
mod store;
mod submit;
mod sync;
mod term;
mod threads;
mod waiting;
mod watch;
mod workers;

use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use quorate_crypto::ShareSecret;
use quorate_files::address::ListenAddress;
use quorate_files::secrets::copy_share;
use quorate_types::{Timestamp, ValidatorIndex};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

pub(crate) use self::store::lacks_log;
pub use addresses::complete_peers;
pub use directory_lock::{DirectoryInUse, DirectoryLock};
pub use error::NodeError;
pub use evidence::{TwoFaced, two_faced};
pub use newcomer::SEAT_TAKEN;
pub use ports::Ports;
pub use rival::RivalError;
pub use stage::Stage;
pub use start::{StartOptions, sitting};
pub(crate) use term::present;
pub use term::turned_at;

use crate::tasks;
use shared::Shared;

/// The thread that decides what others carry out.
const CORE: &str = "core";
/// How long a shutdown waits for the last computations to let go of the store, and for anything at all once a thread has died.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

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

/// A running validator.
///
/// What starts and ends it is compiled with its caller, which need not be optimised, and so is all that is `async` or `#[inline]`
/// below that. What runs under load is started by plain functions, which are compiled here (ADR 0058).
pub struct Node {
    addresses: Addresses,
    ports: Ports,
    shared: Arc<Shared>,
    released: oneshot::Receiver<!>,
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

    /// Keeps its clients' ports open beyond its shutdown, for [`Node::start_at`].
    pub fn keep_ports(&mut self) -> Ports {
        std::mem::take(&mut self.ports)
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
        self.ports.close();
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
