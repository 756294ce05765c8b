//! Accepting peers.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use quorate_types::{IdentityKey, ValidatorIndex};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Extensions;
use tonic::service::Routes;
use tonic::transport::Server;

use super::accept::Accepting;
use super::calls;
use super::error::ServeError;
use super::server::serve_connections;
use super::tls::PeerTls;
use super::tracked::{Caller, Tracked};
use super::{HANDSHAKE_TIMEOUT, KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT};
use crate::api::{ConsensusApi, Drain, PeerSource, SyncApi, SyncSource, until_drained};

/// Most connections of one peer at once: one, and those that a dead network has not reported yet.
pub const CONNECTIONS_PER_PEER_MAX: usize = 4;
/// Most handshakes at once, so that strangers cannot take up memory. The oldest gives way: members need a few round trips, and
/// strangers that say nothing must not keep them out.
const HANDSHAKES_MAX: usize = 64;
/// Accepted connections that wait for the HTTP/2 server.
const ACCEPTED_QUEUE: usize = 16;
/// Requests that one connection may have running: its subscription and its fetches.
const STREAMS_PER_CONNECTION_MAX: u32 = 16;
/// HTTP/2 window of one connection, and of one call, towards this node: requests of peers are short.
const REQUEST_WINDOW_BYTES: u32 = 256 * 1024;

/// Who is on the other end of a connection, proved by its certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerIdentity {
    /// Its index in the committee; that of a guest comes after all members'.
    pub index: ValidatorIndex,
    /// It is no member: all that it may ask is who is.
    pub is_guest: bool,
    /// Its identity key.
    pub identity: IdentityKey,
    /// Where it came from.
    pub address: SocketAddr,
}

impl PeerIdentity {
    /// Who made the request with these extensions, if it came to a listener for peers.
    pub fn of(request: &Extensions) -> Option<&Self> {
        Caller::of(request)
    }
}

/// Serves the other members of the committee, and guests, until `shutdown` resolves and the running calls are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_peers<S: PeerSource + SyncSource>(
    listener: TcpListener,
    tls: Arc<PeerTls>,
    consensus: ConsensusApi<S>,
    sync: SyncApi<S>,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let drain = consensus.drain();
    let services = Routes::new(consensus.into_server()).add_service(sync.into_server());
    let services = calls::bounded(services, tls.size());
    serve_members(listener, tls, services, drain, shutdown).await
}

/// Serves `services` to the other members of `tls` until `shutdown` resolves, `drain` has told the streams, and the running
/// calls are over.
///
/// # Errors
/// [`ServeError`].
pub async fn serve_members(
    listener: TcpListener,
    tls: Arc<PeerTls>,
    services: Routes,
    drain: Drain,
    shutdown: impl Future<Output = ()> + Send,
) -> Result<(), ServeError> {
    let (accepted, incoming) = mpsc::channel(ACCEPTED_QUEUE);
    let mut acceptor = JoinSet::new();
    acceptor.spawn(accept(listener, tls, accepted));
    let stop = drain.clone();
    let router = Server::builder()
        .initial_stream_window_size(REQUEST_WINDOW_BYTES)
        .initial_connection_window_size(REQUEST_WINDOW_BYTES)
        .max_concurrent_streams(STREAMS_PER_CONNECTION_MAX)
        .http2_keepalive_interval(Some(KEEPALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEPALIVE_TIMEOUT))
        .add_routes(services);
    let shutdown = Box::pin(async move {
        shutdown.await;
        stop.start();
    });
    let server = serve_connections(router, Box::pin(ReceiverStream::new(incoming)), shutdown);
    let served = until_drained(server, &drain).await;
    acceptor.shutdown().await;
    Ok(served?)
}

type Accepted = Result<Tracked, io::Error>;

/// Accepts connections and hands on those that prove to be a member's.
async fn accept(listener: TcpListener, tls: Arc<PeerTls>, accepted: mpsc::Sender<Accepted>) {
    let acceptor = TlsAcceptor::from(tls.server_config());
    let connections: Arc<[Arc<AtomicUsize>]> = (0..tls.size()).map(|_| Arc::default()).collect();
    let mut accepting = Accepting::new(listener, "peers");
    let mut tasks = JoinSet::new();
    let mut handshakes: VecDeque<AbortHandle> = VecDeque::new();
    loop {
        let Some((tcp, address)) = accepting.next().await else {
            continue;
        };
        while tasks.try_join_next().is_some() {}
        handshakes.retain(|handshake| !handshake.is_finished());
        if handshakes.len() == HANDSHAKES_MAX
            && let Some(oldest) = handshakes.pop_front()
        {
            oldest.abort();
        }
        let (acceptor, tls) = (acceptor.clone(), tls.clone());
        let (connections, accepted) = (connections.clone(), accepted.clone());
        handshakes.push_back(tasks.spawn(async move {
            match timeout(HANDSHAKE_TIMEOUT, handshake(acceptor, &tls, tcp, address)).await {
                Ok(Ok((stream, peer))) => {
                    let count = &connections[peer.index.position()];
                    match Seat::take(count) {
                        // The server is gone if this fails.
                        Some(seat) => {
                            drop(accepted.send(Ok(Tracked::new(stream, peer, seat))).await)
                        }
                        None => {
                            tracing::warn!(peer = %peer.index, "too many connections of one peer")
                        }
                    }
                }
                Ok(Err(error)) => tracing::debug!(%address, %error, "refused a peer"),
                Err(_) => tracing::debug!(%address, "a peer's handshake took too long"),
            }
        }));
    }
}

async fn handshake(
    acceptor: TlsAcceptor,
    tls: &PeerTls,
    tcp: TcpStream,
    address: SocketAddr,
) -> io::Result<(TlsStream<TcpStream>, PeerIdentity)> {
    let stream = acceptor.accept(tcp).await?;
    let certificates = stream.get_ref().1.peer_certificates();
    let owner = certificates
        .and_then(<[_]>::first)
        .and_then(|certificate| tls.owner_of(certificate));
    let (index, identity) = owner.ok_or(io::ErrorKind::PermissionDenied)?;
    let peer = PeerIdentity {
        index,
        is_guest: tls.is_guest(index),
        identity,
        address,
    };
    Ok((stream, peer))
}

/// One of a peer's places for connections.
struct Seat(Arc<AtomicUsize>);

impl Seat {
    fn take(count: &Arc<AtomicUsize>) -> Option<Self> {
        let taken = count.try_update(Ordering::Relaxed, Ordering::Relaxed, |taken| {
            (taken < CONNECTIONS_PER_PEER_MAX).then_some(taken + 1)
        });
        taken.is_ok().then(|| Self(count.clone()))
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
