//! What is held for atomic transactions with other shards.

use quorate_types::limits::ASSETS_MAX;
use quorate_types::{AssetId, CodecError, Decode, Encode, Reader, SortedMap, decode_version};

/// What of an account's free balances is held for atomic transactions that other shards decide. It stands beside the account,
/// since few accounts ever have any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holds {
    /// How many holds were made and ended.
    pub lock_version: u64,
    /// Held atoms by asset. No zero entries.
    pub held: SortedMap<AssetId, u128>,
}

impl Holds {
    /// The version of the encoding.
    pub const VERSION: u16 = 1;

    /// Held atoms of an asset.
    #[must_use]
    pub fn held_of(&self, asset: AssetId) -> u128 {
        self.held.get(&asset).copied().unwrap_or(0)
    }
}

impl Encode for Holds {
    fn encode(&self, out: &mut Vec<u8>) {
        Self::VERSION.encode(out);
        self.lock_version.encode(out);
        self.held.encode(out);
    }
}

impl Decode for Holds {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        decode_version(reader, "holds", Self::VERSION)?;
        let holds = Self {
            lock_version: Decode::decode(reader)?,
            held: SortedMap::decode(reader, "held balances", ASSETS_MAX)?,
        };
        if holds.held.values().any(|amount| *amount == 0) {
            return Err(CodecError::NotCanonical {
                field: "held balances",
            });
        }
        Ok(holds)
    }
}
