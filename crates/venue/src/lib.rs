//! A venue of a settlement shard: it matches signed orders, and has the chain settle what it matched.
//!
//! - [`Venue`] is the state machine: [`Venue::order`] and [`Venue::cancel`] are what clients ask for, [`Venue::see`] and
//!   [`Venue::settle`] what is learnt from the chain, [`Venue::take_effects`] what is to be done.
//! - [`Journal`] writes down what happened, on any [`Disk`](quorate_store::disk::Disk). Nobody may learn of anything before that is
//!   durable: then a venue that is killed goes on where it was, and no trade is lost or settled twice.
//! - [`message`] has what clients and venue say to each other, as JSON.
//!
//! Nothing here does I/O, reads a clock or draws randomness.
//!
//! # A trade
//!
//! Two orders meet, and a copy of the market carries the fill out at once: what the chain would refuse by now, nobody is told of.
//! Then the trade is *matched*. With others it goes into a batch, an operation that the venue signs, which is handed in until its end
//! is certified; the receipt says of each trade whether it was *certified* or *refused*, and why. If the market is a shard that is lost,
//! and goes on below that end, the end is *void*: the batch is under way again. `docs/order-book.md` is the manual.
#![forbid(unsafe_code)]
#![deny(clippy::float_arithmetic, clippy::as_conversions)]

mod book;
mod copy;
mod journal;
pub mod limits;
pub mod message;
mod record;
mod refusal;
mod snapshot;
mod state;
mod trade;
mod venue;

pub use copy::View;
pub use journal::{Journal, JournalError};
pub use record::{Batched, Record};
pub use refusal::{Refusal, Why};
pub use state::{Contradiction, State};
pub use trade::{At, End, Party, Trade};
pub use venue::{BookChange, Closed, Effects, Manner, Placed, Venue, ends_a_batch};
