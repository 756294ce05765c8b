//! What the state tree holds: accounts and assets, and the keys they stand under.

mod blocks;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, decode_map, encode_map};
use crate::domain::DomainTag;
use crate::hash::Blake3;
use crate::ids::{AccountId, AssetId, Hash32, Height, IdentityKey, RulesNumber};
use crate::limits::{ASSETS_MAX, LANES_MAX};
use crate::market::EntryKey;

/// How an account is encoded. As a state root depends on it, it belongs to the account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AccountLayout {
    /// As lists, one after another: under the first rules.
    #[default]
    Lists,
    /// In blocks of the hash, so that one proof can add up all accounts: under later ones.
    Blocks,
}

impl AccountLayout {
    /// How accounts are written under these rules. Whatever changes an account writes it so.
    #[must_use]
    pub fn under(rules: RulesNumber) -> Self {
        if rules < RulesNumber(2) {
            Self::Lists
        } else {
            Self::Blocks
        }
    }

    /// The first two bytes of the places in the state tree whose accounts the commit of this height writes anew, if they still have
    /// an earlier layout: its last 16 bits. So a chain that goes over to blocks has rewritten every account 65,536 heights later, a few
    /// with each.
    #[must_use]
    pub const fn renewed_by(height: Height) -> [u8; 2] {
        let [.., high, low] = height.0.to_be_bytes();
        [high, low]
    }

    /// The first height above `present` whose commit writes the account anew that stands at `place`.
    #[must_use]
    pub fn renewed_at(place: &Hash32, present: Height) -> Height {
        let turn = u16::from_be_bytes([place.0[0], place.0[1]]);
        let next = present.0.saturating_add(1);
        let next_turn = u16::from_be_bytes(Self::renewed_by(Height(next)));
        Height(next.saturating_add(turn.wrapping_sub(next_turn).into()))
    }
}

/// An account: its owner, its sequence numbers and its balances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// How the account is encoded.
    pub layout: AccountLayout,
    /// Ed25519 key that signs for the account.
    pub owner: IdentityKey,
    /// Sub-account number, so that one key may own several accounts.
    pub sub: u32,
    /// Next sequence number of each lane that was ever used. Absent lanes start at 0. No zero entries.
    pub lanes: BTreeMap<u16, u64>,
    /// Unencumbered balance of each asset in atoms; only operations signed by the owner debit it. No zero entries.
    pub free: BTreeMap<AssetId, u128>,
    /// What is held of each asset, in atoms, for atomic transactions that other shards decide. No zero entries.
    pub held: BTreeMap<AssetId, u128>,
    /// How many holds were made and ended on the account: each adds 1.
    pub lock_version: u64,
}

impl Account {
    /// The version of the encoding of an account on which nothing was ever held.
    pub const VERSION: u16 = 1;
    /// The version of the encoding of all others under the first rules.
    pub const VERSION_WITH_HOLDS: u16 = 2;
    /// The version of the encoding in [blocks](AccountLayout::Blocks).
    pub const VERSION_IN_BLOCKS: u16 = 3;

    /// An account without balances, encoded as lists.
    #[must_use]
    pub const fn new(owner: IdentityKey, sub: u32) -> Self {
        Self {
            layout: AccountLayout::Lists,
            owner,
            sub,
            lanes: BTreeMap::new(),
            free: BTreeMap::new(),
            held: BTreeMap::new(),
            lock_version: 0,
        }
    }

    /// The account's id.
    #[must_use]
    pub fn id(&self) -> AccountId {
        AccountId::derive(&self.owner, self.sub)
    }

    /// Unencumbered balance of `asset` in atoms.
    #[must_use]
    pub fn free_of(&self, asset: AssetId) -> u128 {
        self.free.get(&asset).copied().unwrap_or(0)
    }

    /// What is held of `asset`, in atoms.
    #[must_use]
    pub fn held_of(&self, asset: AssetId) -> u128 {
        self.held.get(&asset).copied().unwrap_or(0)
    }

    /// Next sequence number of `lane`.
    #[must_use]
    pub fn next_sequence(&self, lane: u16) -> u64 {
        self.lanes.get(&lane).copied().unwrap_or(0)
    }
}

impl AccountId {
    /// The id of sub-account `sub` of `owner`: BLAKE3 over both.
    #[must_use]
    pub fn derive(owner: &IdentityKey, sub: u32) -> Self {
        Self(
            Blake3::new(DomainTag::AccountId)
                .chain(owner)
                .chain(sub.to_le_bytes())
                .finish(),
        )
    }
}

impl Encode for Account {
    fn encode(&self, out: &mut Vec<u8>) {
        if self.layout == AccountLayout::Blocks {
            return blocks::encode(self, out);
        }
        let has_holds = self.lock_version > 0 || !self.held.is_empty();
        if has_holds {
            Self::VERSION_WITH_HOLDS.encode(out);
        } else {
            Self::VERSION.encode(out);
        }
        self.owner.encode(out);
        self.sub.encode(out);
        encode_map(&self.lanes, out);
        encode_map(&self.free, out);
        if has_holds {
            encode_map(&self.held, out);
            self.lock_version.encode(out);
        }
    }
}

impl Decode for Account {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        if version == Self::VERSION_IN_BLOCKS {
            return blocks::decode(reader);
        }
        if version != Self::VERSION && version != Self::VERSION_WITH_HOLDS {
            return Err(CodecError::Version {
                value: "account",
                found: version,
                known: Self::VERSION_IN_BLOCKS,
            });
        }
        let mut account = Self {
            layout: AccountLayout::Lists,
            owner: Decode::decode(reader)?,
            sub: Decode::decode(reader)?,
            lanes: decode_map(reader, "lanes", LANES_MAX)?,
            free: decode_map(reader, "balances", ASSETS_MAX)?,
            held: BTreeMap::new(),
            lock_version: 0,
        };
        if version == Self::VERSION_WITH_HOLDS {
            account.held = decode_map(reader, "holds", ASSETS_MAX)?;
            account.lock_version = Decode::decode(reader)?;
            // Nothing is held that was not locked once.
            if account.lock_version == 0 || account.held.values().any(|amount| *amount == 0) {
                return Err(CodecError::NotCanonical { field: "holds" });
            }
        }
        if account.lanes.values().any(|next| *next == 0) {
            return Err(CodecError::NotCanonical { field: "lanes" });
        }
        if account.free.values().any(|amount| *amount == 0) {
            return Err(CodecError::NotCanonical { field: "balances" });
        }
        Ok(account)
    }
}

/// An asset's fixed facts and its totals over the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AssetInfo {
    /// How many decimal digits of an atom amount stand behind the point when shown.
    pub decimals: u8,
    /// Sum of all balances, what is held among them, and fees, in atoms. In a network of several shards it changes with what
    /// other shards send and are sent.
    pub supply: u128,
    /// Fees collected and not yet paid out, in atoms.
    pub fees: u128,
}
codec_struct!(AssetInfo {
    decimals,
    supply,
    fees
});

/// First byte of an account's state key.
pub const STATE_ACCOUNT: u8 = 1;
const STATE_ASSET: u8 = 2;
const STATE_CROSSING: u8 = 3;
const STATE_BEACON: u8 = 4;
const STATE_RULES: u8 = 5;
const STATE_SITTING: u8 = 6;
const STATE_DUTY: u8 = 7;

/// What a leaf of the state tree is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateKey {
    /// The leaf holds an [`Account`].
    Account(AccountId),
    /// The leaf holds an [`AssetInfo`].
    Asset(AssetId),
    /// The leaf holds something that the shard keeps about others; its bytes begin with the key whose hash this is. See
    /// `quorate-crossing`.
    Crossing(Hash32),
    /// The leaf holds a part of a beacon's state; its number. See `quorate-beacon`.
    Beacon(u32),
    /// The leaf holds the [`RulesNumber`](crate::RulesNumber) that the chain lives under. Absent under the first rules.
    Rules,
    /// The leaf holds the [`Sitting`](crate::Sitting) committee. Absent while that is the first one and nobody has consented to another.
    Sitting,
    /// The leaf holds a piece of what the chain knows of its committee's change; its number.
    Duty(u32),
    /// The leaf holds an entry of a market.
    Market(EntryKey),
}

impl StateKey {
    /// Where the sitting [`Committee`](crate::Committee) stands, with its keys, unless it is the first.
    pub const COMMITTEE: Self = Self::Duty(0);
    /// Where the next [`Committee`](crate::Committee) stands, as if its term were the first, from when it has its shares until a record of
    /// the beacon's names it.
    pub const SUCCESSOR: Self = Self::Duty(5);
    /// Where a shard's [`Losses`](crate::Losses) stand, if it has any.
    pub const LOSSES: Self = Self::Duty(9);

    /// The leaf's place in the tree: BLAKE3 over kind and id.
    #[must_use]
    pub fn hash(&self) -> Hash32 {
        Hash32(Blake3::of(DomainTag::StateKey, &self.to_bytes()))
    }
}

impl Encode for StateKey {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Account(id) => {
                STATE_ACCOUNT.encode(out);
                id.encode(out);
            }
            Self::Asset(id) => {
                STATE_ASSET.encode(out);
                id.encode(out);
            }
            Self::Crossing(id) => {
                STATE_CROSSING.encode(out);
                id.encode(out);
            }
            Self::Beacon(part) => {
                STATE_BEACON.encode(out);
                part.encode(out);
            }
            Self::Rules => STATE_RULES.encode(out),
            Self::Sitting => STATE_SITTING.encode(out),
            Self::Duty(piece) => {
                STATE_DUTY.encode(out);
                piece.encode(out);
            }
            Self::Market(key) => key.encode(out),
        }
    }
}

impl Decode for StateKey {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let start = reader.clone();
        match u8::decode(reader)? {
            STATE_ACCOUNT => Ok(Self::Account(Decode::decode(reader)?)),
            STATE_ASSET => Ok(Self::Asset(Decode::decode(reader)?)),
            STATE_CROSSING => Ok(Self::Crossing(Decode::decode(reader)?)),
            STATE_BEACON => Ok(Self::Beacon(Decode::decode(reader)?)),
            STATE_RULES => Ok(Self::Rules),
            STATE_SITTING => Ok(Self::Sitting),
            STATE_DUTY => Ok(Self::Duty(Decode::decode(reader)?)),
            kind if EntryKey::KINDS.contains(&kind) => {
                *reader = start;
                Ok(Self::Market(Decode::decode(reader)?))
            }
            found => Err(CodecError::Variant {
                value: "state key",
                found,
            }),
        }
    }
}
