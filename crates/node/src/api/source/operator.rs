//! What the operator's service asks of a validator.

use std::future::Future;
use std::time::Duration;

use quorate_types::{Evidence, Height, IdentityKey, Round, ValidatorIndex};

use super::ViewError;

/// State of the connection to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionState {
    /// Its stream is up.
    Connected,
    /// Being dialled.
    Connecting,
    /// Waiting before it is dialled again.
    Disconnected,
}

/// How a peer is doing.
#[derive(Clone, Debug)]
pub struct PeerView {
    /// Who it is.
    pub index: ValidatorIndex,
    /// Its identity key.
    pub identity: IdentityKey,
    /// Where it is dialled.
    pub address: String,
    /// The connection.
    pub state: ConnectionState,
    /// Whether it reads this validator's blocks, over a connection of its own.
    pub reads: bool,
    /// The highest round a block of it came for.
    pub highest_round: Round,
    /// Time since anything came from it.
    pub silent: Option<Duration>,
    /// Why the last connection failed; empty if none did.
    pub last_error: String,
}

/// Sizes on disk, in bytes and pieces.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoreSizes {
    /// Bytes of the log.
    pub log_bytes: u64,
    /// Segments of the log.
    pub log_segments: u64,
    /// Bytes of the tables.
    pub tables_bytes: u64,
}

/// How the validator is doing.
#[derive(Clone, Debug)]
pub struct NodeStatus {
    /// Which member it is.
    pub validator: ValidatorIndex,
    /// Round of its last own block.
    pub own_round: Round,
    /// The highest round it holds a block of.
    pub highest_round: Round,
    /// The highest committed height.
    pub committed: Height,
    /// Transactions that wait.
    pub pool_transactions: u64,
    /// Bytes that wait.
    pub pool_bytes: u64,
    /// Transactions ordered since genesis.
    pub transactions_total: u64,
    /// The other members, ascending by index.
    pub peers: Vec<PeerView>,
    /// Sizes on disk.
    pub store: StoreSizes,
    /// Time since the start.
    pub uptime: Duration,
    /// Whether it is still recovering or catching up.
    pub recovering: bool,
    /// What keeps it from being ready; empty if nothing does.
    pub waits_for: String,
}

/// What an operator may ask.
pub trait Operator: Send + Sync + 'static {
    /// How the validator is doing.
    fn status(&self) -> impl Future<Output = Result<NodeStatus, ViewError>> + Send;

    /// Evidence from the `from`th entry on, at most `count`.
    fn evidence(
        &self,
        from: u64,
        count: u32,
    ) -> impl Future<Output = Result<Vec<Evidence>, ViewError>> + Send;

    /// Starts a graceful stop and returns at once. Harmless when repeated.
    fn shutdown(&self);
}
