//! The peers' listener of a validator outside the committee: it tells the members that they sit, and gives them what a [`Survivor`] has.

use std::ops::Range;
use std::sync::{Arc, PoisonError, RwLock};

use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_ledger::StateChunk;
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::{Certificate, Genesis, Hash32, Height};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use super::super::error::NodeError;
use super::super::founding::until_replaced;
use super::super::lanes::{Lane, Lanes};
use super::survivor::Survivor;
use crate::api::{Drain, SyncApi, SyncSource, ViewError};
use crate::net::{PeerTls, serve_members};
use crate::tasks;

/// What the operator of a [`Survivor`] is told.
const SURVIVOR: &str = "this validator has the state that the lost shard goes on with, and no seat: members that list it under `peers` \
                        fetch it here. Let it run until they have it";
/// The same where it has a seat, and so is listed by all.
const SURVIVOR_SEATED: &str = "this validator has the state that the lost shard goes on with, and no share: the other members fetch it \
                               here. Let it run until they have it";

/// Listens until it is ended or dropped.
pub(super) struct Word {
    stop: CancellationToken,
    server: Option<JoinHandle<()>>,
    survivor: Lent,
    /// The term that a survivor's state is for.
    handed_to: Option<Term>,
    story: Option<&'static str>,
}

/// Taken out at the end: no call that is still under way keeps the store from being opened again.
type Lent = Arc<RwLock<Option<Survivor>>>;

impl Word {
    /// Listens, if there is anything to tell.
    pub(super) async fn spread(
        config: &Config,
        genesis: &Genesis,
        term: Option<&Term>,
        secrets: &Secrets,
    ) -> Result<Self, NodeError> {
        let mut word = Self {
            stop: CancellationToken::new(),
            server: None,
            survivor: Lent::default(),
            handed_to: None,
            story: None,
        };
        let Some(term) = term else {
            return Ok(word);
        };
        let own = secrets.identity.public();
        let members = term.committee.members().iter();
        let members = members.map(|member| member.identity);
        let tls = PeerTls::for_newcomer(
            &genesis.chain_id(),
            genesis.shard,
            &secrets.identity,
            members.filter(|identity| *identity != own),
        )?;
        let address = config.listen.peer;
        let listener = TcpListener::bind(address).await;
        let listener = listener.map_err(|error| NodeError::Listen {
            what: "peer",
            address: address.into(),
            error,
        })?;
        match Survivor::open_when_free(config, genesis, &own, term).await {
            Ok(None) => {}
            Ok(Some(survivor)) => {
                let story = term
                    .committee
                    .index_of(&own)
                    .map_or(SURVIVOR, |_| SURVIVOR_SEATED);
                tracing::warn!(identity = %own, height = %survivor.height(), "{story}");
                word.story = Some(story);
                word.survivor = Arc::new(RwLock::new(Some(survivor)));
                word.handed_to = Some(term.clone());
            }
            Err(error) if error.passes() => return Err(error),
            // It may still be the only one that can tell them that they sit.
            Err(error) => tracing::error!(%error, "the lost shard's state cannot be read here"),
        }
        let told = Told {
            term: term.clone(),
            survivor: Arc::clone(&word.survivor),
            lanes: Lanes::default(),
        };
        let services = Routes::new(SyncApi::new(Arc::new(told)).into_server());
        let stopped = word.stop.clone().cancelled_owned();
        word.server = Some(tasks::spawn(async move {
            let served =
                serve_members(listener, Arc::new(tls), services, Drain::default(), stopped);
            if let Err(error) = served.await {
                tracing::error!(%error, "the peers' listener ended");
            }
        }));
        Ok(word)
    }

    /// Resolves if a survivor's state is for another committee by now, with why the validator must start again.
    pub(super) async fn outdated(&self, config: &Config, genesis: &Genesis) -> NodeError {
        match &self.handed_to {
            Some(term) => until_replaced(config, genesis, term).await,
            None => std::future::pending().await,
        }
    }

    /// What there is to tell the operator, if this is a survivor.
    pub(super) const fn story(&self) -> Option<&'static str> {
        self.story
    }

    pub(super) const fn listens(&self) -> bool {
        self.server.is_some()
    }

    /// Frees the address.
    pub(super) async fn end(mut self) {
        self.stop.cancel();
        if let Some(server) = self.server.take() {
            let _ = server.await;
        }
    }
}

impl Drop for Word {
    fn drop(&mut self) {
        self.stop.cancel();
        let survivor = self.survivor.write();
        *survivor.unwrap_or_else(PoisonError::into_inner) = None;
    }
}

/// What is told.
struct Told {
    term: Term,
    survivor: Lent,
    lanes: Lanes,
}

impl Told {
    /// None unless this is a survivor.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Survivor) -> T + Send + 'static,
    ) -> Result<Option<T>, ViewError> {
        let survivor = Arc::clone(&self.survivor);
        let read = self.lanes.run(Lane::Joiners, move || {
            let survivor = survivor.read().unwrap_or_else(PoisonError::into_inner);
            survivor.as_ref().map(read)
        });
        read.await.map_err(|_| ViewError::Stopped)
    }
}

impl SyncSource for Told {
    fn term(&self) -> Option<Term> {
        Some(self.term.clone())
    }

    async fn point(&self, height: Option<Height>) -> Result<Option<Point>, ViewError> {
        Ok(self.read(move |it| it.point(height)).await?.flatten())
    }

    async fn commits(
        &self,
        _: Height,
        _: Height,
        _: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(None)
    }

    async fn chunk(
        &self,
        point: Height,
        start: Hash32,
        bytes_max: usize,
    ) -> Result<Option<StateChunk>, ViewError> {
        let chunk = self.read(move |it| it.chunk(point, &start, bytes_max));
        Ok(chunk.await?.flatten())
    }

    async fn certificates_to(&self, to: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        let certificates = self.read(move |it| it.certificates_to(to, count));
        certificates.await?.unwrap_or(Err(ViewError::NotReady))
    }

    async fn withdrawals(
        &self,
        numbers: Range<u64>,
        count: usize,
    ) -> Result<Vec<Withdrawal>, ViewError> {
        let withdrawals = self.read(move |it| it.withdrawals(&numbers, count));
        withdrawals.await?.unwrap_or(Ok(Vec::new()))
    }
}
