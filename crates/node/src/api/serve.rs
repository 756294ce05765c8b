//! The public and the operator's listener.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use quorate_rpc::admin::v1::ceremony_service_server::{
    self, CeremonyService, CeremonyServiceServer,
};
use quorate_rpc::beacon::v1::beacon_service_server;
use quorate_rpc::settlement::v1::settlement_service_server;
use quorate_rpc::{admin, crossing, ledger, submit};
use quorate_types::Execution;
use tokio::net::TcpListener;
use tonic::service::Routes;
use tonic::transport::Server;

use super::admin::AdminApi;
use super::beacon::BeaconApi;
use super::crossing::CrossShardApi;
use super::drain::{Drain, until_drained};
use super::drand::random_routes;
use super::faults::with_faults;
use super::health::Health;
use super::http::{OwnProofs, proof_routes};
use super::ledger::LedgerApi;
use super::metered::metered;
use super::reflection::with_reflection;
use super::settlement::SettlementApi;
use super::source::{LedgerView, Operator, Submitter};
use super::starting::StartingApi;
use super::submit::SubmitApi;
use crate::net::{
    ClientListener, Clients, KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT, ServeError, UNREAD_BYTES_MAX,
    attended, serve_connections,
};

/// Most clients connected at once; fewer where files run short.
const PUBLIC_CONNECTIONS_MAX: usize = 1_024;
/// Most operators connected at once.
const ADMIN_CONNECTIONS_MAX: usize = 64;
/// Most calls of one connection at once.
const STREAMS_PER_CONNECTION_MAX: u32 = 256;
/// Streams reset before they were looked at that one connection may have (CVE-2023-44487).
const PENDING_RESETS_MAX: usize = 32;
/// HTTP/2 window of one call: one of the largest batches.
const STREAM_WINDOW_BYTES: u32 = 4 * 1024 * 1024;
/// HTTP/2 window of one connection.
const CONNECTION_WINDOW_BYTES: u32 = 8 * 1024 * 1024;
/// Longest frame that a client may send: batches are far longer than the usual 16 KiB.
const FRAME_BYTES_MAX: u32 = 64 * 1024;
/// Longest request for health or reflection, which has some names. Answers repeat them.
const NAME_BYTES_MAX: usize = 4 * 1024;

/// Times of the public services.
#[derive(Clone, Copy, Debug)]
pub struct ApiOptions {
    /// Time without events after which a subscriber gets a heartbeat.
    pub heartbeat: Duration,
    /// Time without reading after which a subscriber is cut.
    pub slow_consumer: Duration,
    /// Longest wait of SubmitTransaction.
    pub wait_max: Duration,
    /// Most bytes of requests under way, of all clients together.
    pub request_bytes_max: usize,
    /// Most bytes of answers that are not read, of all clients together.
    pub unread_bytes_max: usize,
}

impl Default for ApiOptions {
    /// Heartbeats every 5 s, slow readers cut after 10 s, waits of at most 30 s, sixteen of the largest requests.
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_secs(5),
            slow_consumer: Duration::from_secs(10),
            wait_max: Duration::from_secs(30),
            request_bytes_max: 64 << 20,
            unread_bytes_max: UNREAD_BYTES_MAX,
        }
    }
}

/// Serves clients until `shutdown` resolves and the running calls are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_public<V: LedgerView, S: Submitter>(
    listener: TcpListener,
    view: Arc<V>,
    submitter: Arc<S>,
    health: &Health,
    options: ApiOptions,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let drain = Drain::default();
    let submit = SubmitApi::new(view.clone(), submitter, options.wait_max, drain.clone());
    let cross_shard = CrossShardApi::new(Arc::clone(&view));
    let settlement = view.market().map(|market| {
        let (facts, head) = (view.facts().clone(), view.head());
        SettlementApi::new(market, facts, head, options, drain.clone())
    });
    let beacon = view.facts().execution == Execution::Beacon;
    let beacon = beacon.then(|| BeaconApi::new(Arc::clone(&view)));
    let ledger = LedgerApi::new(view, options, drain.clone());
    let mut names = vec![
        submit::v1::submit_service_server::SERVICE_NAME,
        ledger::v1::ledger_service_server::SERVICE_NAME,
        crossing::v1::cross_shard_service_server::SERVICE_NAME,
    ];
    names.extend(
        settlement
            .is_some()
            .then_some(settlement_service_server::SERVICE_NAME),
    );
    names.extend(
        beacon
            .is_some()
            .then_some(beacon_service_server::SERVICE_NAME),
    );
    let mut services = services(health, &names)
        .add_service(submit.into_server())
        .add_service(ledger.into_server())
        .add_service(cross_shard.into_server());
    if let Some(settlement) = settlement {
        services = services.add_service(settlement.into_server());
    }
    if let Some(beacon) = beacon {
        services = services.add_service(beacon.into_server());
    }
    let services = metered(services, options.request_bytes_max);
    let clients = Clients::new(listener, "clients", PUBLIC_CONNECTIONS_MAX);
    let clients = clients.bearing(options.unread_bytes_max);
    serve_grpc(clients, services, &drain, shutdown).await
}

/// Serves browsers until `shutdown` resolves and the running answers are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_http<V: LedgerView>(
    listener: TcpListener,
    view: Arc<V>,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let random = view.random().map(random_routes);
    let mut routes = proof_routes(Arc::new(OwnProofs(view)));
    if let Some(random) = random {
        routes = routes.merge(random);
    }
    let browsers = Clients::new(listener, "browsers", PUBLIC_CONNECTIONS_MAX);
    let drain = Drain::default();
    let routes = attended(routes.into());
    serve(browsers, Speaks::Http, routes, &drain, shutdown).await
}

/// Serves operators until `shutdown` resolves and the running calls are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_admin<V: LedgerView, O: Operator>(
    listener: impl Into<ClientListener>,
    view: Arc<V>,
    operator: Arc<O>,
    health: &Health,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let names = [admin::v1::admin_service_server::SERVICE_NAME];
    let services =
        services(health, &names).add_service(AdminApi::new(view, operator).into_server());
    let drain = Drain::default();
    serve_grpc(operators(listener), services, &drain, shutdown).await
}

/// Serves operators of a validator that takes no part yet, until `shutdown` resolves and the running calls are over.
pub(crate) async fn serve_starting(
    listener: ClientListener,
    api: StartingApi,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let names = [admin::v1::admin_service_server::SERVICE_NAME];
    let services = services(&Health::new().await, &names).add_service(api.into_server());
    serve_grpc(operators(listener), services, &Drain::default(), shutdown).await
}

/// Serves operators of a member of a ceremony until `shutdown` resolves and the running calls are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_ceremony_admin<S: CeremonyService>(
    listener: ClientListener,
    service: CeremonyServiceServer<S>,
    health: &Health,
    drain: &Drain,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let names = [ceremony_service_server::SERVICE_NAME];
    let services = services(health, &names).add_service(service);
    serve_grpc(operators(listener), services, drain, shutdown).await
}

/// Health, and reflection of the services `names`, which are to be added.
fn services(health: &Health, names: &[&'static str]) -> Routes {
    let health = health.server().max_decoding_message_size(NAME_BYTES_MAX);
    with_reflection(Routes::new(health), names, NAME_BYTES_MAX)
}

fn operators(listener: impl Into<ClientListener>) -> Clients {
    Clients::new(listener, "operators", ADMIN_CONNECTIONS_MAX)
}

async fn serve_grpc(
    clients: Clients,
    services: Routes,
    drain: &Drain,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let services = attended(with_faults(services));
    serve(clients, Speaks::Grpc, services, drain, shutdown).await
}

/// What the clients of a listener speak.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Speaks {
    Grpc,
    /// As browsers do: of version 1.1 where there is no TLS.
    Http,
}

async fn serve(
    clients: Clients,
    speaks: Speaks,
    services: Routes,
    drain: &Drain,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let (stop, file) = (drain.clone(), clients.file());
    let router = Server::builder()
        .accept_http1(speaks == Speaks::Http)
        .max_concurrent_streams(STREAMS_PER_CONNECTION_MAX)
        .http2_max_pending_accept_reset_streams(Some(PENDING_RESETS_MAX))
        .http2_keepalive_interval(Some(KEEPALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEPALIVE_TIMEOUT))
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_frame_size(FRAME_BYTES_MAX)
        .add_routes(services);
    let shutdown = Box::pin(async move {
        shutdown.await;
        if let Some(file) = file {
            file.remove();
        }
        stop.start();
    });
    let server = serve_connections(router, clients.into_stream(), shutdown);
    Ok(until_drained(server, drain).await?)
}
