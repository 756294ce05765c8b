//! Listeners and connections.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::routing::get;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::transport::{Channel, Server};

use quorate_files::address::ListenAddress;
use quorate_files::config::Config;
use quorate_types::{Committee, ValidatorIndex};

use super::Addresses;
use super::api::Service;
use super::error::NodeError;
use super::fetches::{self, Fetch};
use super::inbox::{Arrival, Inbox};
use super::peers::Peer;
use super::ports::Ports;
use super::shared::Shared;
use super::{threads, watch};
use crate::api::{
    ApiOptions, ConsensusApi, Drain, Health, StartingApi, SyncApi, serve_admin, serve_http,
    serve_public, serve_starting, until_drained,
};
use crate::metrics::text;
use crate::net::{
    ClientListener, Clients, PeerTls, ServeError, lend_port, peer_channel, serve_connections,
    serve_peers,
};
use crate::tasks;

/// Most connections that read metrics at once.
const METRICS_CONNECTIONS_MAX: usize = 64;
/// Most requests of one of them at once, if it speaks HTTP/2: each holds a page until that is read.
const METRICS_STREAMS_MAX: u32 = 4;

/// The listeners, bound before anything else is touched: a port in use is the commonest mistake.
pub(crate) struct Listeners {
    pub(crate) addresses: Addresses,
    public: TcpListener,
    admin: ClientListener,
    peer: TcpListener,
    metrics: TcpListener,
    http: Option<TcpListener>,
}

impl Listeners {
    pub(crate) async fn bind(config: &Config, mut ports: Ports) -> Result<Self, NodeError> {
        let public = ports.take(config.listen.public);
        let metrics = ports.take(config.listen.metrics);
        let http = config.listen.http.and_then(|address| ports.take(address));
        // The configuration may have changed, and what is left be in the way.
        drop(ports);
        let public = bind("public", config.listen.public, public).await?;
        let admin = &config.listen.admin;
        if admin.is_exposed() {
            tracing::warn!(
                %admin,
                "whoever reaches the operator's listener can stop this validator, and other machines may: set listen.admin to a \
                 socket, admin = \"unix:admin.sock\", or to a loopback address"
            );
        }
        let refused = |error| NodeError::Listen {
            what: "admin",
            address: admin.clone(),
            error,
        };
        let admin = ClientListener::bind(admin).await.map_err(refused)?;
        let peer = bind("peer", config.listen.peer, None).await?;
        let metrics = bind("metrics", config.listen.metrics, metrics).await?;
        let http = match config.listen.http {
            Some(address) => Some(bind("http", address, http).await?),
            None => None,
        };
        let address =
            |listener: &TcpListener| listener.local_addr().map_err(NodeError::system("listener"));
        let addresses = Addresses {
            public: address(&public)?,
            admin: admin.address().map_err(NodeError::system("listener"))?,
            peer: address(&peer)?,
            metrics: address(&metrics)?,
            http: http.as_ref().map(address).transpose()?,
        };
        Ok(Self {
            addresses,
            public,
            admin,
            peer,
            metrics,
            http,
        })
    }

    /// The operator's and that of metrics, for whoever answers there before the node does.
    pub(crate) fn lend(&self) -> io::Result<(ClientListener, TcpListener)> {
        Ok((self.admin.lend()?, lend_port(&self.metrics)?))
    }

    /// Those of clients and of metrics, for the next term.
    pub(crate) fn ports(&self) -> io::Result<Ports> {
        Ports::of([&self.public, &self.metrics].into_iter().chain(&self.http))
    }

    /// Serves on all of them until the node stops.
    pub(crate) async fn serve(
        self,
        shared: &Arc<Shared>,
        tls: &Arc<PeerTls>,
        stop: &CancellationToken,
        stop_requested: &Arc<Notify>,
    ) -> Vec<JoinHandle<()>> {
        let service = Arc::new(Service::new(Arc::clone(shared), Arc::clone(stop_requested)));
        let health = Health::of_chain(shared.genesis.execution).await;
        let (view, operator) = (Arc::clone(&service), Arc::clone(&service));
        let (admin_health, admin_stop) = (health.clone(), stop.clone().cancelled_owned());
        let admin =
            async move { serve_admin(self.admin, view, operator, &admin_health, admin_stop).await };
        let http = self.http;
        let http = http.map(|http| serve_to_browsers(http, &service, shared, stop));
        let mut tasks = vec![
            serve_to_peers(self.peer, tls, &service, shared, stop),
            serving("admin", shared, admin),
            serve_to_clients(self.public, health.clone(), service, shared, stop),
            serve_metrics(self.metrics, shared.metrics.registry(), stop.clone()),
            threads::spawn_task(
                "health",
                &shared.fatal,
                watch::run(Arc::clone(shared), health, stop.clone()),
            ),
        ];
        tasks.extend(http);
        tasks
    }
}

/// Serves the other validators until the node stops.
fn serve_to_peers(
    listener: TcpListener,
    tls: &Arc<PeerTls>,
    service: &Arc<Service>,
    shared: &Arc<Shared>,
    stop: &CancellationToken,
) -> JoinHandle<()> {
    let version = env!("CARGO_PKG_VERSION");
    let consensus = ConsensusApi::new(Arc::clone(service), &shared.committee, version);
    shared.vitals.count_readers(consensus.readers());
    let sync = SyncApi::new(Arc::clone(service));
    let stop = stop.clone().cancelled_owned();
    let server = serve_peers(listener, Arc::clone(tls), consensus, sync, stop);
    serving("peer", shared, server)
}

/// Serves clients until the node stops.
fn serve_to_clients(
    listener: TcpListener,
    health: Health,
    service: Arc<Service>,
    shared: &Arc<Shared>,
    stop: &CancellationToken,
) -> JoinHandle<()> {
    let (view, options) = (Arc::clone(&service), ApiOptions::default());
    let stop = stop.clone().cancelled_owned();
    let server = async move { serve_public(listener, view, service, &health, options, stop).await };
    serving("public", shared, server)
}

/// Serves browsers until the node stops.
fn serve_to_browsers(
    listener: TcpListener,
    service: &Arc<Service>,
    shared: &Arc<Shared>,
    stop: &CancellationToken,
) -> JoinHandle<()> {
    let (view, stop) = (Arc::clone(service), stop.clone().cancelled_owned());
    serving("http", shared, serve_http(listener, view, stop))
}

/// Runs a server; if it ends with an error, the node stops.
fn serving(
    what: &'static str,
    shared: &Arc<Shared>,
    server: impl Future<Output = Result<(), ServeError>> + Send + 'static,
) -> JoinHandle<()> {
    let shared = Arc::clone(shared);
    tasks::spawn(async move {
        if let Err(error) = server.await {
            shared.fail(NodeError::Serve { what, error });
        }
    })
}

async fn bind(
    what: &'static str,
    address: SocketAddr,
    kept: Option<TcpListener>,
) -> Result<TcpListener, NodeError> {
    if let Some(kept) = kept {
        return Ok(kept);
    }
    TcpListener::bind(address)
        .await
        .map_err(|error| NodeError::Listen {
            what,
            address: ListenAddress::Tcp(address),
            error,
        })
}

/// Serves the operator of a validator that takes no part yet, until `stop`.
#[inline]
pub(crate) fn serve_while_starting(
    listener: ClientListener,
    api: StartingApi,
    stop: CancellationToken,
) -> JoinHandle<()> {
    let served = serve_starting(listener, api, stop.cancelled_owned());
    tasks::spawn(async move {
        if let Err(error) = served.await {
            tracing::error!(%error, "the operator's listener ended");
        }
    })
}

/// Serves `/metrics` until the node stops.
#[inline]
pub(crate) fn serve_metrics(
    listener: TcpListener,
    registry: Registry,
    stop: CancellationToken,
) -> JoinHandle<()> {
    let registry = Arc::new(registry);
    let handler = move |headers: HeaderMap| {
        let registry = Arc::clone(&registry);
        async move {
            let (kind, text) = text::encode(&registry, headers.get(ACCEPT));
            ([(CONTENT_TYPE, kind)], text)
        }
    };
    let router = Router::new().route("/metrics", get(handler));
    let readers = Clients::new(listener, "readers of metrics", METRICS_CONNECTIONS_MAX);
    tasks::spawn(async move {
        let router = Server::builder()
            .accept_http1(true)
            .max_concurrent_streams(METRICS_STREAMS_MAX)
            .add_routes(router.into());
        let drain = Drain::default();
        let shutdown = Box::pin(async {
            stop.cancelled().await;
            drain.start();
        });
        let server = serve_connections(router, readers.into_stream(), shutdown);
        if let Err(error) = until_drained(server, &drain).await {
            tracing::error!(%error, "the metrics listener ended");
        }
    })
}

/// Tells of peers that are no members: they may sit in another committee, or be misspelt.
pub(crate) fn tell_strangers(config: &Config, committee: &Committee) {
    let strangers = config.peers.iter();
    for peer in strangers.filter(|peer| committee.index_of(&peer.identity).is_none()) {
        tracing::info!(identity = %peer.identity, "a peer of the configuration is not in the present committee");
    }
}

/// A channel, opened when first used, to each member that the configuration gives an address for.
pub(crate) fn peer_channels(
    config: &Config,
    committee: &Committee,
    me: ValidatorIndex,
    tls: &PeerTls,
) -> Result<Vec<(ValidatorIndex, Channel)>, NodeError> {
    let mut channels = Vec::new();
    for peer in &config.peers {
        let member = committee.index_of(&peer.identity);
        if let Some(index) = member.filter(|index| *index != me) {
            channels.push((index, peer_channel(tls, index, &peer.address)?));
        }
    }
    Ok(channels)
}

/// The same to the peers of the configuration that are no members.
#[inline]
pub(crate) fn guest_channels(
    config: &Config,
    tls: &PeerTls,
) -> Result<Vec<(ValidatorIndex, Channel)>, NodeError> {
    let mut channels = Vec::new();
    for peer in &config.peers {
        if let Some(index) = tls.guest(&peer.identity) {
            channels.push((index, peer_channel(tls, index, &peer.address)?));
        }
    }
    Ok(channels)
}

/// The connections over these channels.
pub(crate) fn connect_peers(
    channels: &[(ValidatorIndex, Channel)],
    shared: &Arc<Shared>,
    core: &mpsc::Sender<Arrival>,
) -> Vec<Option<Peer>> {
    let mut peers: Vec<Option<Peer>> = shared.committee.indices().map(|_| None).collect();
    for (index, channel) in channels {
        let inbox = Inbox::new(core.clone());
        let peer = Peer::new(*index, channel.clone(), Arc::clone(shared), inbox);
        peers[index.position()] = Some(peer);
    }
    peers
}

/// Reads the peers' streams, and asks them for what the engine wants fetched, until the node stops.
pub(crate) fn follow_peers(
    peers: Vec<Option<Peer>>,
    wanted: mpsc::UnboundedReceiver<(ValidatorIndex, Fetch)>,
    shared: &Shared,
    stop: &CancellationToken,
) -> Vec<JoinHandle<()>> {
    let follow = |peer: Peer| threads::spawn_task("peer", &shared.fatal, peer.follow(stop.clone()));
    let mut tasks: Vec<_> = peers.iter().flatten().cloned().map(follow).collect();
    let fetches = fetches::run(wanted, peers, stop.clone());
    tasks.push(threads::spawn_task("fetches", &shared.fatal, fetches));
    tasks
}
