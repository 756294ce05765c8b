//! The ledger of a shard: what executing committed transactions does to accounts.
//!
//! - [`Ledger`] executes [`Commit`](quorate_types::Commit)s in order of height and gives an [`Execution`] for each: a
//!   header to certify, a receipt for every ordered transaction, the state's new values and a [`Snapshot`].
//! - [`Snapshot`] is the state at one height: accounts, assets and proofs of them, while execution goes on.
//! - [`StateTree`] is the authenticated tree below it (docs/adr/0002-state-tree.md).
//! - [`PreparedBlock`] is a block decoded and with signatures verified before its turn, on any thread.
//! - [`Admission`] decides which transactions a validator takes into its pool.
//!
//! Execution is a pure function of genesis and commits: no clock, thread, I/O, randomness, floating-point number or
//! iteration order of a hash table enters it. All arithmetic is checked.
//!
//! # Rules
//!
//! They are in `docs/spec/settlement.md`: what is checked in which order, the codes, and what a rejection burns (SE2),
//! what transactions cost (SE3), and why nothing of a block counts after its first false signature (SE4).
//!
//! In a network of several shards, what concerns the others is executed by the engine of `quorate-crossing` (SH11 to
//! SH18). Its state stands in the state tree like accounts do, and its root is the header's `outbox_root`.
//!
//! # Invariants
//!
//! Balances and collected fees of each asset add up to its supply, exactly: every commit's changes are checked to sum to
//! zero before they are taken over, and debug builds recompute the sums over all accounts. Numbers of a lane are used
//! once, in order. Supplies fit `i128` ([`Genesis::validate`](quorate_types::Genesis::validate)), so no credit of what
//! was debited can leave its range.
//!
//! # What it does not do
//!
//! It neither stores anything (drivers persist [`Execution::changes`] and hand them to [`Ledger::restore`]) nor starts
//! threads, and it trusts the order and content of commits: those are the consensus engine's.
//!
//! ```
//! use quorate_ledger::StateTree;
//! use quorate_types::{Hash32, SparseLeaf};
//!
//! let key = Hash32([7; 32]);
//! let mut tree = StateTree::new();
//! tree.apply([(SparseLeaf::new(key, b"ten"), 10)]);
//! let before = tree.clone();
//! tree.apply([(SparseLeaf::new(key, b"nine"), 9)]);
//!
//! let (value, proof) = before.prove(&key);
//! assert_eq!(value, Some(&10));
//! assert_eq!(proof.verify_present(&before.root(), &key, b"ten"), Ok(()));
//! assert!(proof.verify_present(&tree.root(), &key, b"ten").is_err());
//! ```
#![forbid(unsafe_code)]
#![deny(clippy::float_arithmetic, clippy::as_conversions)]

mod admission;
mod beacon;
mod chunk;
pub mod duties;
mod error;
mod ledger;
mod market;
mod passing;
mod peers;
mod prepare;
mod rules;
mod signatures;
mod state;
mod term;
mod tree;
mod working;

pub use admission::{Admission, AdmissionError, AdmissionLimits, Authenticated};
pub use beacon::{BeaconAdmission, BeaconRefusal, BeaconTrial, SharedBeacon, Tried};
pub use chunk::{ChunkError, KeyRange, StateChunk};
pub use error::LedgerError;
pub use ledger::{Execution, Ledger, receipt_proof};
pub use market::{
    AccountOutlook, AuthenticatedOperation, MarketAdmission, PendingReasons, SharedMarket,
};
pub use peers::bundle_for;
pub use prepare::PreparedBlock;
#[cfg(feature = "test-utils")]
pub use rules::MADE_UP;
pub use rules::{Rules, atomic_fee};
pub use state::Snapshot;
pub use term::epoch_after;
pub use tree::StateTree;
