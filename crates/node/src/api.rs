//! The gRPC services, over traits that the running validator implements.
//!
//! Four listeners: clients ([`serve_public`]: submit, ledger and, on chains that run one, settlement or beacon), browsers
//! ([`serve_http`]: files that prove themselves, and rounds of randomness), operators ([`serve_admin`]) and, over mutual TLS, peers
//! ([`crate::net::serve_peers`]). Handlers check every length and every bound before they ask the validator anything,
//! and answer every fault with a reason ([`quorate_rpc::Fault`]). What a stream is due is read from where it is kept
//! when the reader has room for it, so a slow reader costs a cursor and a few messages.

mod admin;
mod beacon;
mod consensus;
mod crossing;
mod deadline;
mod drain;
mod drand;
mod faults;
mod finality;
mod health;
mod http;
mod ledger;
mod metered;
mod place;
mod proof;
mod randomness;
mod reflection;
mod serve;
mod settlement;
mod source;
mod starting;
mod stream;
mod submit;
mod sync;
mod token;

pub use admin::AdminApi;
pub use beacon::BeaconApi;
pub(crate) use consensus::Readers;
pub use consensus::{ConsensusApi, FETCH_BLOCKS_MAX, PEER_VERSION};
pub use crossing::CrossShardApi;
pub use drain::Drain;
pub use health::Health;
pub use http::{ProofSource, proof_routes};
pub use ledger::LedgerApi;
pub use randomness::{RandomSource, RandomView};
pub use serve::{ApiOptions, serve_admin, serve_ceremony_admin, serve_http, serve_public};
pub use settlement::{MarketView, SettlementApi};
pub use source::{
    Accepted, AccountView, CertifiedState, ConnectionState, Facts, FinalityItem, Head, LedgerView,
    NodeStatus, Operator, OutcomeView, PeerSource, PeerView, Standing, StoreSizes, SubmitError,
    Submitter, TransactionStatus, ViewError,
};
pub use stream::Subscription;
pub use submit::SubmitApi;
pub use sync::{RANDOM_ROUNDS_MAX, SyncApi, SyncSource, WITHDRAWALS_MAX};

pub(crate) use drain::until_drained;
pub(crate) use serve::serve_starting;
pub(crate) use starting::StartingApi;
