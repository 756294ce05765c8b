//! Dialling a peer.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quorate_rpc::peer::v1::consensus_service_client::ConsensusServiceClient;
use quorate_types::ValidatorIndex;
use tokio::io::BufReader;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};

use super::connector::Connector;
use super::dial::{Names, Unreachable, connect, dial, system_names};
use super::error::TlsError;
use super::tls::PeerTls;
use super::verifier::wrong_server;
use super::{
    KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT, PEER_CONNECTION_WINDOW_BYTES, PEER_STREAM_WINDOW_BYTES,
};

/// Most bytes of one message between peers: an answer to a fetch with its overhead, or the largest block.
pub const PEER_MESSAGE_BYTES_MAX: usize = 6 * 1024 * 1024;
/// Longest frame that a peer may send: most blocks go into one.
const FRAME_BYTES_MAX: u32 = 1024 * 1024;
/// Bytes that are read from a connection at once, if so many are there. TLS asks for a few thousand at a time.
const READ_BYTES: usize = 64 * 1024;
/// Requests that wait for a connection; the caller has a subscription and a bounded number of fetches.
const BUFFERED_REQUESTS: usize = 64;
/// Time in which TCP itself notices a dead machine.
const TCP_KEEPALIVE: Duration = Duration::from_secs(15);

/// A channel to member `expected` at `address` (`host:port`). It connects when first used and again whenever the
/// connection broke; a refusal by either side shows as UNAVAILABLE or UNKNOWN on the call that met it, and never as
/// UNAUTHENTICATED, since TLS 1.3 refuses clients after their handshake.
///
/// # Errors
/// [`TlsError::NoSuchMember`].
pub fn peer_channel(
    tls: &PeerTls,
    expected: ValidatorIndex,
    address: &str,
) -> Result<Channel, TlsError> {
    peer_channel_by(system_names(), tls, expected, address)
}

/// As [`peer_channel`], with addresses from elsewhere than the system.
///
/// # Errors
/// [`TlsError::NoSuchMember`].
pub fn peer_channel_by(
    names: Names,
    tls: &PeerTls,
    expected: ValidatorIndex,
    address: &str,
) -> Result<Channel, TlsError> {
    let connector = TlsConnector::from(tls.client_config(expected)?);
    let network = tls.network().clone();
    let address: Arc<str> = address.into();
    // The same mistake is met at every try, and told once.
    let told = Arc::new(AtomicBool::new(false));
    let reach = Connector::new(move |_| {
        let (connector, network, address) = (connector.clone(), network.clone(), address.clone());
        let (names, told) = (names.clone(), told.clone());
        async move {
            // An address is good if the member answers there: others may take connections and say nothing.
            let secured = |there: SocketAddr| {
                let (connector, network) = (connector.clone(), network.clone());
                async move {
                    let stream = BufReader::with_capacity(READ_BYTES, connect(there).await?);
                    connector.connect(network, stream).await
                }
            };
            let reached = dial(&names, &address, secured).await;
            if let Err(Unreachable::Addresses(failed)) = &reached
                && let Some(wrong) = failed.iter().find_map(|(_, error)| wrong_server(error))
                && !told.swap(true, Ordering::Relaxed)
            {
                tracing::warn!(%address, "{wrong}");
            }
            reached.map_err(|unreachable| in_words(unreachable.into_io()))
        }
    });
    // The URI serves as the HTTP/2 authority only: the connector knows where to go.
    let endpoint = Endpoint::from_static("http://peer.quorate.internal")
        .tcp_keepalive(Some(TCP_KEEPALIVE))
        .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
        .keep_alive_timeout(KEEPALIVE_TIMEOUT)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(PEER_STREAM_WINDOW_BYTES)
        .initial_connection_window_size(PEER_CONNECTION_WINDOW_BYTES)
        .max_frame_size(FRAME_BYTES_MAX)
        .buffer_size(BUFFERED_REQUESTS);
    Ok(reach.lazily(&endpoint))
}

/// For the table of peers: TLS tells of a wrong address as of a bad certificate, or of corrupt bytes.
fn in_words(error: io::Error) -> io::Error {
    let story = match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        _ if wrong_server(&error).is_some() => {
            "another validator answers there: see `quorate doctor`"
        }
        Some(rustls::Error::InvalidMessage(_)) => "what answers there is no listener for peers",
        _ => return error,
    };
    io::Error::new(error.kind(), story)
}

/// A client of a peer's service with the limits that the service keeps.
#[must_use]
pub fn peer_client(channel: Channel) -> ConsensusServiceClient {
    ConsensusServiceClient::new(channel)
        .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX)
}
