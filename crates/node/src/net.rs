//! The network: mutual TLS between validators, and plain listeners for clients and operators.
//!
//! Peers have no certificate authority. Each makes a self-signed certificate from its identity key; both sides of a
//! connection accept exactly the identity keys of the committee, and a TLS 1.3 handshake proves that the other side holds
//! the key. Who a peer is follows from that key and from nothing that it says. The server name names chain, shard and
//! epoch, so members of two networks that share keys never talk past each other. A key ceremony has a name of its own.

mod accept;
mod allowance;
mod authorities;
mod calls;
mod certificate;
mod channel;
mod clients;
mod connector;
mod dial;
mod error;
mod free_address;
#[cfg(any(test, feature = "test-utils"))]
mod in_process;
mod incoming;
mod listener;
mod patience;
mod provider;
mod server;
mod tls;
mod tracked;
mod unsent;
mod verifier;
mod visit;

pub use allowance::Traffic;
pub use authorities::{Authorities, AuthoritiesError};
pub use calls::CALLS_PER_PEER_MAX;
pub use channel::{PEER_MESSAGE_BYTES_MAX, peer_channel, peer_channel_by, peer_client};
pub use connector::Connector;
pub use dial::{Names, system_names};
pub use error::{ServeError, TlsError};
pub use free_address::{could_listen, free_address, keep_address};
#[cfg(any(test, feature = "test-utils"))]
pub use in_process::Calls;
pub use incoming::{CONNECTIONS_PER_PEER_MAX, PeerIdentity, serve_members, serve_peers};
pub(crate) use listener::lend_port;
pub use listener::{ClientListener, SocketFile, could_make_socket};
pub use patience::Patience;
pub use tls::PeerTls;
pub use verifier::WrongServer;
pub use visit::{AddressFault, identity_at};

pub(crate) use allowance::Allowance;
pub(crate) use clients::{Clients, UNREAD_BYTES_MAX, attended};
pub(crate) use server::serve_connections;
pub(crate) use tracked::Connection;

use std::time::Duration;

/// Longest time for TCP and TLS to come up, on either side: several round trips around the world.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// A ping goes out after this long without traffic from the other side.
pub const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// A connection whose ping is not answered for this long is dead.
pub const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// HTTP/2 window of one stream between peers: two of the largest blocks in flight.
pub const PEER_STREAM_WINDOW_BYTES: u32 = 8 * 1024 * 1024;
/// HTTP/2 window of one connection between peers: its stream of blocks and an answer to a fetch.
pub const PEER_CONNECTION_WINDOW_BYTES: u32 = 16 * 1024 * 1024;
