//! Proofs of a market's withdrawals in the tables. None is ever pruned (ADR 0061).

use std::ops::{Bound, Range};

use quorate_settlement::Clock;
use quorate_store::tables::{Batch, Table, Tables};
use quorate_sync::Withdrawal;
use quorate_types::{Decode, Encode, EntryKey, Height, StateKey, TransactionId};

use super::super::error::NodeError;
use super::outcomes;
use super::stored::{PLACE, RECEIPTS, STATE, decode_receipts};

/// The key is the withdrawal's number (big-endian).
pub(crate) const WITHDRAWALS: Table = Table("withdrawals");
/// That number, under the transaction's id.
const NUMBERS: Table = Table("withdrawal_numbers");
/// Key in [`PLACE`] of a number below which no withdrawal is missing.
const WHOLE_BELOW: &[u8] = b"withdrawals_whole";
/// How many heights' receipts are read at once.
const HEIGHTS_AT_ONCE: usize = 16;

pub(crate) fn put(batch: &mut Batch, withdrawals: &[Withdrawal]) {
    for withdrawal in withdrawals {
        let (id, number) = (withdrawal.receipt().transaction, withdrawal.number());
        batch.put(WITHDRAWALS, number.to_be_bytes(), withdrawal.to_bytes());
        batch.put(NUMBERS, id.0, number.to_be_bytes());
    }
}

/// The withdrawal that a transaction made.
pub(crate) fn of(tables: &Tables, id: &TransactionId) -> Result<Option<Withdrawal>, NodeError> {
    let Some(number) = tables.get(NUMBERS, &id.0)? else {
        return Ok(None);
    };
    let stored = tables.get(WITHDRAWALS, &number)?;
    stored.as_deref().map(decode).transpose()
}

/// The first `limit` that are there of some numbers, ascending.
pub(crate) fn some(
    tables: &Tables,
    numbers: &Range<u64>,
    limit: usize,
) -> Result<Vec<Withdrawal>, NodeError> {
    if numbers.is_empty() {
        return Ok(Vec::new());
    }
    let (from, below) = (numbers.start.to_be_bytes(), numbers.end.to_be_bytes());
    let keys = (Bound::Included(&from[..]), Bound::Excluded(&below[..]));
    let rows = tables.range(WITHDRAWALS, keys, limit)?;
    rows.iter().map(|(_, stored)| decode(stored)).collect()
}

/// Those among the stored receipts of a few heights from one on, and the next height. None after the last, or if no receipts of 0.1.0
/// are left, which alone keeps none apart.
pub(crate) fn among_receipts(
    tables: &Tables,
    from: Height,
) -> Result<Option<(Vec<Withdrawal>, Height)>, NodeError> {
    if !outcomes::has_single(tables)? {
        return Ok(None);
    }
    let from = from.0.to_be_bytes();
    let keys = (Bound::Included(&from[..]), Bound::Unbounded);
    let (mut found, mut next) = (Vec::new(), None);
    for (key, stored) in tables.range(RECEIPTS, keys, HEIGHTS_AT_ONCE)? {
        let key = <[u8; 8]>::from_bytes(&key).map_err(NodeError::stored("height of receipts"))?;
        let height = Height(u64::from_be_bytes(key));
        let receipts = decode_receipts(&stored).map_err(NodeError::stored("receipts"))?;
        found.extend(Withdrawal::among(height, &receipts));
        next = Some(height.next());
    }
    Ok(next.map(|next| (found, next)))
}

pub(crate) fn decode(stored: &[u8]) -> Result<Withdrawal, NodeError> {
    Withdrawal::from_bytes(stored).map_err(NodeError::stored("withdrawal"))
}

/// How many the market has made up to the checkpoint; 0 on other chains.
pub(crate) fn made(tables: &Tables) -> Result<u64, NodeError> {
    let stored = tables.get(STATE, &StateKey::Market(EntryKey::Clock).to_bytes())?;
    let clock = stored.map(|bytes| Clock::from_bytes(&bytes)).transpose();
    let clock = clock.map_err(NodeError::stored("market's clock"))?;
    Ok(clock.map_or(0, |clock| clock.outbox_next))
}

/// A number below which none is missing.
pub(crate) fn whole_below(tables: &Tables) -> Result<u64, NodeError> {
    let stored = tables.get(PLACE, WHOLE_BELOW)?;
    let number = stored.map(|bytes| u64::from_bytes(&bytes)).transpose();
    let number = number.map_err(NodeError::stored("number of a withdrawal"))?;
    Ok(number.unwrap_or(0))
}

pub(crate) fn put_whole_below(batch: &mut Batch, number: u64) {
    batch.put(PLACE, WHOLE_BELOW, number.to_bytes());
}
