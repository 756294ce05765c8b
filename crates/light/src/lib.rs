//! The verifying client: what a certificate, a header chain, a receipt or a balance proves, from bytes alone.
//!
//! A client pins one 96-byte key and brings bytes. There are two roots to pin:
//!
//! - [`TrustedBeacon`], the beacon's key, which never changes and speaks for all shards and epochs. One epoch record under it
//!   gives each shard's [`TrustedKey`].
//! - [`TrustedKey`], one committee's group key and the chain, shard and epoch it stands for: for networks without a beacon,
//!   whose committees hand their key on.
//!
//! Both take a whole `.proof` file in one step: [`TrustedBeacon::verify_bundle`], [`TrustedKey::verify_bundle`].
//!
//! Verifying a certificate is the only way to a [`VerifiedHeader`] from outside, and everything else is a method of that:
//! older headers by hash chain, receipts and the absence or presence of state by hash path. A bundle proves whatever old height it
//! is about by a path in the newest header's history.
//!
//! The feature `payee` adds `Payee`: an account as its owner hands it out, under a checksum.
//!
//! It does not fetch anything, keeps no state and reads no clock, so it cannot say whether a verified header is the
//! newest. Nor can it tell a committee from earlier ones that had the same key: fewer than q members of each must have kept
//! their shares of it. Clients that keep epoch records follow them with [`VerifiedRecord::verify_next`].
//!
//! Model: whoever holds fewer than q shares of the group key cannot make a certificate. So a verified header was
//! computed by at least q - f honest members of a committee with at most f Byzantine ones. Nothing is assumed of
//! the network or of the server that hands out the bytes.
//!
//! The group operations are the pure-Rust `bls12_381`: no C compiler, no assembly, no `std`. Validators use another
//! library for the same scheme; tests hold the two against each other.
//!
//! ```
//! use quorate_light::{LightError, TrustedKey};
//! use quorate_types::{AccountId, AssetId};
//!
//! /// The atoms of `asset` that `owner`'s account holds, according to a server that is not trusted.
//! fn proved_balance(
//!     key: &TrustedKey,
//!     certificate: &[u8],
//!     account: &AccountId,
//!     value: &[u8],
//!     proof: &[u8],
//!     asset: AssetId,
//! ) -> Result<u128, LightError> {
//!     let header = key.verify_certificate(certificate)?;
//!     Ok(header.verify_account(account, value, proof)?.free_of(asset))
//! }
//! ```
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(feature = "std")]
extern crate std;

mod beacon;
mod bls;
mod bundle;
mod error;
mod head;
mod header;
mod key;
#[cfg(feature = "payee")]
mod owner;
#[cfg(feature = "payee")]
mod payee;

pub use beacon::{TrustedBeacon, VerifiedRecord};
pub use bls::{GroupKey, SIGNATURE_DST, verify_message};
pub use bundle::VerifiedBundle;
pub use error::{Input, LightError, PointError};
pub use head::VerifiedHead;
pub use header::VerifiedHeader;
pub use key::TrustedKey;
#[cfg(feature = "payee")]
pub use owner::can_be_owned;
#[cfg(feature = "payee")]
pub use payee::{Payee, PayeeError};
