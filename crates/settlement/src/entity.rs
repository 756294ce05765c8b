//! What a market's state is made of (SE5). Each entity stands under one key and has one canonical encoding.

mod account;
mod asset;
mod cross;
mod ethereum;
mod feed;
mod holds;
mod instrument;
mod order;
mod parameters;

use quorate_types::{CodecError, Decode};

pub use account::{Account, Position, Status};
pub use asset::{Asset, Collateral};
pub use cross::{Decision, Doubt, PeerOutcome};
pub use ethereum::Ethereum;
pub use feed::{CurvePoint, Feed, FeedRound, FundingRate, Halt};
pub use holds::Holds;
pub use instrument::{Instrument, Life};
pub(crate) use instrument::{decode_add_on, decode_contract, encode_add_on, encode_contract};
pub use order::{Budget, Cancel, Cancels, Expiry, OrderFill};
pub use parameters::{Clock, ParameterState, Parameters};
pub use quorate_types::{BudgetKey, EntryKey, OrdersKey};

/// Checks that bytes are the canonical encoding of an entry's value, and that it belongs under its key.
///
/// # Errors
/// [`CodecError`].
pub fn check_entry(key: &EntryKey, bytes: &[u8]) -> Result<(), CodecError> {
    match key {
        EntryKey::Clock => Clock::from_bytes(bytes).map(drop),
        EntryKey::Parameters => ParameterState::from_bytes(bytes).map(drop),
        EntryKey::Asset(_) => Asset::from_bytes(bytes).map(drop),
        EntryKey::Feed(_) => Feed::from_bytes(bytes).map(drop),
        EntryKey::Instrument(_) => Instrument::from_bytes(bytes).map(drop),
        EntryKey::Account(id) if Account::from_bytes(bytes)?.id() == *id => Ok(()),
        EntryKey::Account(_) => Err(CodecError::NotCanonical {
            field: "account id",
        }),
        EntryKey::Source(_) => u64::from_bytes(bytes).map(drop),
        EntryKey::Order(_) => OrderFill::from_bytes(bytes).map(drop),
        EntryKey::Budget(_) => Budget::from_bytes(bytes).map(drop),
        EntryKey::Doubt(_) => Doubt::from_bytes(bytes).map(drop),
        EntryKey::Decision(_) => Decision::from_bytes(bytes).map(drop),
        EntryKey::Ethereum => Ethereum::from_bytes(bytes).map(drop),
        EntryKey::Cancels(_) => Cancels::from_bytes(bytes).map(drop),
        EntryKey::Holds(_) => Holds::from_bytes(bytes).map(drop),
    }
}
