//! Ethereum as a chain that trusts nobody can see it: what its sync committees signed and finalised, and what a contract there has
//! stored.
//!
//! - [`Client`] is all that is remembered: two sync committees, the newest final blocks, and how many deposits were taken.
//!   [`Client::advance`] takes an [`Update`], [`Client::deposit`] a [`DepositProof`]. What fails changes nothing.
//! - [`EthereumForks`](quorate_types::EthereumForks) say by which rules a slot is read. They are an argument, as is the vault.
//! - [`Claim`] is the one signature of an update, for whoever verifies it before its turn.
//! - [`api`] makes updates and proofs of what beacon nodes and execution nodes answer; `mock` makes up an Ethereum.
//!
//! Nothing here reads a clock, and nothing runs out: a client that has not heard of Ethereum for years goes on from the committee that
//! it knows, as long as nodes have the updates between.
//!
//! # Small updates
//! A sync committee has 512 keys, 24,576 bytes. Ethereum's state has their sum too, so an update brings that sum, the root of the keys,
//! and of single keys only those that did not sign, to be taken off.
//!
//! # What it believes
//! That two thirds of a sync committee do not sign what is false. They are drawn anew every 27 hours among all validators, and nobody
//! takes their stake if they lie.
//!
//! ```
//! # #[cfg(feature = "mock")] {
//! use quorate_ethereum::{Client, UpdateError, mock::Mock};
//!
//! let mut ethereum = Mock::new(1);
//! let (forks, start) = (ethereum.forks().clone(), ethereum.start());
//! let mut client = Client::new(&forks, &start);
//!
//! let update = ethereum.update();
//! client.advance(&forks, &update)?;
//! assert_eq!(client.advance(&forks, &update), Err(UpdateError::Known));
//! # }
//! # Ok::<(), quorate_ethereum::UpdateError>(())
//! ```
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

#[cfg(feature = "api")]
pub mod api;
mod block;
mod claim;
mod client;
mod committee;
mod error;
mod layout;
mod merkle;
#[cfg(feature = "mock")]
pub mod mock;
mod rlp;
mod trie;
mod update;
mod vault;

pub use block::BlockHeader;
pub use claim::Claim;
pub use client::{Client, FinalBlock};
pub use error::{DepositError, UpdateError};
pub use trie::{TrieError, storage_root, stored_word};
pub use update::{Absent, BeaconHeader, CommitteeProof, NextCommittee, Update};
pub use vault::{Deposit, DepositProof, TrieNode, keccak256};
pub mod limits;
