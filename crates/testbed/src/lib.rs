//! Networks on one machine, to try and to measure.
//!
//! [`devnet`] and [`mod@bench`] lay out committees, run them as processes of this program, offer load, do faults, and check from bytes alone
//! what the validators say. [`sim`] runs committees in simulated worlds, [`settle`] synthetic markets.
//!
//! Shares of keys come from ceremonies between processes, as everywhere: no process knows a whole key.
#![forbid(unsafe_code)]
// They panic where they cannot write: `tell!` and `output` do not.
#![deny(clippy::print_stdout, clippy::print_stderr)]

use std::pin::Pin;

use quorate_console::failure::Failure;

pub mod bench;
mod ceremony;
mod check;
pub mod devnet;
mod interrupt;
mod keys;
mod layout;
mod ports;
mod process;
mod program;
mod scrape;
pub mod settle;
pub mod sim;
mod watch;

/// A command at work. Boxed, so that what it does is compiled here and not once more in the program.
pub type Run = Pin<Box<dyn Future<Output = Result<(), Failure>>>>;
