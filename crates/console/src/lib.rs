//! What commands are made of.
//!
//! * Calls to validators, and proofs of what they answer: [`client`], [`tls`], [`trust`], [`chain_key`], [`pin`], [`bundle`], [`transaction`], and for whole networks [`atomic`], [`beacon`],
//!   [`losses`], [`shards`], [`supply`], [`audit`].
//! * What operators do with their keys: [`keys`], [`ceremony`], [`register`], [`epoch`], [`change`], [`convicted`], [`genesis`].
//! * What people and programs get to see: [`output`], [`notes`], [`failure`] with its exit codes, [`shell`], [`svg`], [`decimal`], [`time`]; and what they say: [`parse`].
//!
//! Everything that a validator says is verified by `quorate-light` before it counts as true.
#![forbid(unsafe_code)]
// They panic where they cannot write: `tell!` and `output` do not.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod atomic;
pub mod audit;
pub mod beacon;
pub mod bundle;
pub mod caught_up;
pub mod ceremony;
pub mod chain_key;
pub mod change;
pub mod client;
pub mod convicted;
pub mod decimal;
pub mod epoch;
pub mod failure;
pub mod genesis;
mod history;
pub mod keys;
pub mod losses;
pub mod notes;
pub mod output;
pub mod parse;
pub mod pin;
pub mod register;
pub mod shards;
pub mod shell;
pub mod supply;
pub mod svg;
pub mod time;
pub mod tls;
pub mod transaction;
pub mod trust;
