//! The state machine of one settlement shard: collateral, trades, margin calls, liquidation and expiry of derivatives.
//! `quorate-ledger` runs it on chains whose genesis says so: payloads are encodings of
//! [`SignedOperation`]s, and its entries stand in the chain's state tree.
//!
//! - [`Market`] is the engine. [`Market::apply`] applies one [`SignedOperation`] in a [`Context`] and gives what it did,
//!   [`Applied`], or the [`RejectCode`](quorate_types::RejectCode) of the first check that failed. [`Market::learn`] takes
//!   note of a peer shard's certified receipt, [`Market::end_of_block`] forgets what has run out.
//! - [`Market::genesis`] makes the market that a chain starts with.
//! - [`Market::apply_all`] applies a block's operations with the same outcome on several threads, which an [`Executor`]
//!   brings. [`Prepared`] is what can be computed of an operation before, on any thread.
//! - [`Market::take_changes`] hands out changed entries, [`EntryKey`] and canonical bytes, for a state tree to authenticate;
//!   [`Market::restore`] makes the same engine from entries; [`Market::digest`] compares two of them.
//! - [`Market::check`] recomputes the invariants from scratch. Tests and simulations call it after every block.
//! - [`Market::standing`] says where an account stands: equity, M, R and U, from `quorate-margin`.
//! - [`log`] keeps what a market was asked to do, and applies it again, bit for bit; `synthetic` makes up markets to show.
//! - [`Market::rehearse`] says what an operation would do, [`Market::outlook`] and [`Market::reasons`] where an account stands
//!   with what is pending on it: the same functions of margin judge admission and execution.
//! - [`Authenticator`] decides about signatures: [`Cryptography`] verifies them (Ed25519 by ZIP 215, threshold BLS), a
//!   driver may have done so before: [`SignedOperation::owner_claims`] and [`SignedOperation::group_claim`] say what will be
//!   asked.
//!
//! Applying is a pure function of the state, the context and the operation: no clock, thread, I/O, randomness or hash order
//! enters it, and all arithmetic is checked. An operation is applied whole or not at all. A margin at hand (V and E of an
//! account) is a cache: it changes how long an operation takes and nothing else.
//!
//! # Rules
//!
//! They are in `docs/spec/settlement.md`: accounts (SE5), operations and the codes that they are refused with (SE6),
//! what always holds (SE7), margin (SE8 to SE13), calls and liquidation (SE14), feeds (SE15), what is in doubt across
//! shards (SE16), and several threads (SE17). A desk that is asked for an account that nobody declared stops the
//! program: it would be a defect of this crate, never of an operation, so 1006 is never given.
//!
//! # What it does not do
//!
//! It has no keys with a scope besides the owner's, no cross-shard positions, and it never forgets decisions across shards or
//! names of purged instruments. Operations carry no lists of accounts touched (1006):
//! what an operation says names them all, so there is nothing to leave out.
//!
//! # Example
//!
//! ```
//! use quorate_settlement::{Asset, Facts, Market, Parameters};
//! use quorate_types::{AssetId, ChainId, ShardId, SortedMap, ThresholdKey};
//!
//! let quote = AssetId(1);
//! let key = ThresholdKey([0; 96]);
//! let facts = Facts { chain: ChainId([1; 32]), shard: ShardId(0), quote, bridge: key, governance: key };
//! let assets = SortedMap::from([(quote, Asset::new(6, None))]);
//! let market = Market::new(facts, Parameters::default(), assets, SortedMap::new())?;
//!
//! let restored = Market::restore(facts, market.entries())?;
//! assert_eq!(restored.digest(), market.digest());
//! # Ok::<(), quorate_settlement::MarketError>(())
//! ```
#![forbid(unsafe_code)]
#![deny(clippy::float_arithmetic, clippy::as_conversions)]

mod applied;
mod authentic;
mod check;
mod claims;
mod codec;
mod entity;
mod error;
pub mod limits;
pub mod log;
mod market;
mod mutation;
mod operation;
mod prepared;
#[cfg(any(test, feature = "simulation"))]
pub mod simulation;
#[cfg(any(test, feature = "synthetic"))]
pub mod synthetic;

pub use applied::{Applied, BalanceDelta, Bucket, Context, Event, fills_of};
pub use authentic::{Authenticator, Certified, Cryptography};
pub use check::Violation;
pub use claims::{GroupClaim, OwnerClaim};
pub use entity::{
    Account, Asset, Budget, BudgetKey, Cancel, Cancels, Clock, Collateral, CurvePoint, Decision,
    Doubt, EntryKey, Ethereum, Expiry, Feed, FeedRound, FundingRate, Halt, Holds, Instrument, Life,
    OrderFill, OrdersKey, ParameterState, Parameters, PeerOutcome, Position, Status, check_entry,
};
pub use error::MarketError;
pub use market::{
    Abroad, Books, Executor, Facts, FeedPrices, Market, Outlook, Reasons, Rehearsed, Standing,
};
#[cfg(any(test, feature = "mutants"))]
pub use mutation::Mutation;
pub use operation::{
    Body, DepositStatement, Fill, Joint, JointBody, Leg, Listing, NamedRound, Operation,
    OracleStatement, Order, ParameterChange, PeerReceipt, SettlementStatement, SignedOperation,
    SignedOrder, Signer,
};
pub use prepared::Prepared;
