//! What one shard's certificate says of each asset: its line.
//!
//! The rule is SH18. The local law is checked from one line:
//!
//! `available + held + suspended + waiting + sum of sent - sum of received = opening + minted - burned`.
//!
//! What was sent and received counts since genesis and modulo 2^128, so that it never ends: what there is at any time is less than
//! half of that, and so are all differences that matter.

use quorate_types::{
    AssetId, CodecError, Decode, Encode, Epoch, Height, Reader, ShardId, SortedMap, codec_struct,
    decode_version, encode_list,
};

use crate::limits::{ASSETS_MAX, SHARDS_MAX};

/// First byte of the leaf under an outbox root that is the shard's conservation line.
const SUPPLY: u8 = 0;

/// What went between a shard and one peer, in atoms of one asset, since genesis.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Flow {
    /// Sent to the peer, modulo 2^128.
    pub sent: u128,
    /// Received from the peer, modulo 2^128.
    pub received: u128,
    /// Held now for transactions that the peer decides.
    pub held_for: u128,
}
codec_struct!(Flow {
    sent,
    received,
    held_for
});

/// One asset on one shard, in atoms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AssetSupply {
    /// Sum of what accounts can spend.
    pub available: u128,
    /// Sum of what is held on accounts.
    pub held: u128,
    /// Credits to accounts that are missing.
    pub suspended: u128,
    /// Credits that wait for an anchored certificate.
    pub waiting: u128,
    /// What the shard began with.
    pub opening: u128,
    /// Made since.
    pub minted: u128,
    /// Destroyed since.
    pub burned: u128,
    /// By peer.
    pub flows: SortedMap<ShardId, Flow>,
}

impl AssetSupply {
    /// The local law.
    #[must_use]
    pub fn holds(&self) -> bool {
        let sum = |parts: &[u128], flows: fn(&Flow) -> u128| {
            let flows = self.flows.values().map(flows);
            let parts = parts.iter().copied().chain(flows);
            parts.fold(0u128, u128::wrapping_add)
        };
        let parts = [self.available, self.held, self.suspended, self.waiting];
        let out = sum(
            &[parts[0], parts[1], parts[2], parts[3], self.burned],
            |flow| flow.sent,
        );
        let come = sum(&[self.opening, self.minted], |flow| flow.received);
        out == come
    }

    /// Whether the shard's holds are those that it has for deciders.
    #[must_use]
    pub fn holds_are_for_deciders(&self) -> bool {
        let mut held = self.flows.values().map(|flow| flow.held_for);
        held.try_fold(0u128, u128::checked_add) == Some(self.held)
    }
}

/// A shard's conservation line: the first leaf under its outbox root.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Supply {
    /// The shard.
    pub shard: ShardId,
    /// The epoch of its committee.
    pub epoch: Epoch,
    /// After this height.
    pub height: Height,
    /// By asset.
    pub assets: SortedMap<AssetId, AssetSupply>,
}

impl Supply {
    /// The version of the encoding.
    pub const VERSION: u16 = 1;

    /// Whether this shard has sent another, or holds for it, as much of an asset as that has received from here.
    #[must_use]
    pub fn covers(&self, to: ShardId, asset: AssetId, received: u128) -> bool {
        let flow = self.flow(to, asset);
        let covered = flow.sent.wrapping_add(flow.held_for);
        covered.wrapping_sub(received).cast_signed() >= 0
    }

    pub(crate) fn flow(&self, to: ShardId, asset: AssetId) -> Flow {
        let flow = self.assets.get(&asset).and_then(|line| line.flows.get(&to));
        flow.copied().unwrap_or_default()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FlowRow {
    peer: ShardId,
    flow: Flow,
}
codec_struct!(FlowRow { peer, flow });

struct AssetRow {
    asset: AssetId,
    amounts: [u128; 7],
    flows: Vec<FlowRow>,
}

impl Encode for AssetRow {
    fn encode(&self, out: &mut Vec<u8>) {
        self.asset.encode(out);
        for amount in self.amounts {
            amount.encode(out);
        }
        encode_list(&self.flows, out);
    }
}

impl Decode for AssetRow {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let asset = Decode::decode(reader)?;
        let mut amounts = [0; 7];
        for amount in &mut amounts {
            *amount = Decode::decode(reader)?;
        }
        let flows: Vec<FlowRow> = reader.list("flows", SHARDS_MAX)?;
        if !flows.windows(2).all(|pair| pair[0].peer < pair[1].peer) {
            return Err(CodecError::NotCanonical { field: "flows" });
        }
        Ok(Self {
            asset,
            amounts,
            flows,
        })
    }
}

impl Encode for Supply {
    fn encode(&self, out: &mut Vec<u8>) {
        SUPPLY.encode(out);
        Self::VERSION.encode(out);
        self.shard.encode(out);
        self.epoch.encode(out);
        self.height.encode(out);
        let rows: Vec<AssetRow> = self
            .assets
            .iter()
            .map(|(asset, line)| row(*asset, line))
            .collect();
        encode_list(&rows, out);
    }
}

fn row(asset: AssetId, line: &AssetSupply) -> AssetRow {
    let flows = line.flows.iter().map(|(peer, flow)| FlowRow {
        peer: *peer,
        flow: *flow,
    });
    AssetRow {
        asset,
        amounts: [
            line.available,
            line.held,
            line.suspended,
            line.waiting,
            line.opening,
            line.minted,
            line.burned,
        ],
        flows: flows.collect(),
    }
}

impl Decode for Supply {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let found = u8::decode(reader)?;
        if found != SUPPLY {
            return Err(CodecError::Variant {
                value: "conservation line",
                found,
            });
        }
        decode_version(reader, "conservation line", Self::VERSION)?;
        let shard = Decode::decode(reader)?;
        let epoch = Decode::decode(reader)?;
        let height = Decode::decode(reader)?;
        let rows: Vec<AssetRow> = reader.list("assets", ASSETS_MAX)?;
        if !rows.windows(2).all(|pair| pair[0].asset < pair[1].asset) {
            return Err(CodecError::NotCanonical { field: "assets" });
        }
        let assets = rows.into_iter().map(|row| {
            let [available, held, suspended, waiting, opening, minted, burned] = row.amounts;
            let supply = AssetSupply {
                available,
                held,
                suspended,
                waiting,
                opening,
                minted,
                burned,
                flows: row.flows.iter().map(|row| (row.peer, row.flow)).collect(),
            };
            (row.asset, supply)
        });
        Ok(Self {
            shard,
            epoch,
            height,
            assets: assets.collect(),
        })
    }
}
