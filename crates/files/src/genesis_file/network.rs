//! What a genesis file says of the network's shards.

use quorate_types::{ChainId, Epoch, NetworkShard, ThresholdKey};
use serde::{Deserialize, Serialize};

use crate::json_text as text;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ShardDocument {
    epoch: u64,
    #[serde(with = "text")]
    group_key: ThresholdKey,
    /// Chain id of the shard's genesis without the network.
    #[serde(with = "text")]
    alone: ChainId,
    /// First balances of all its accounts together, for each asset.
    supplies: Vec<AtomsDocument>,
    /// Whether it runs a market. Networks without one do not say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    market: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct AtomsDocument {
    #[serde(with = "text")]
    atoms: u128,
}

impl From<&NetworkShard> for ShardDocument {
    fn from(shard: &NetworkShard) -> Self {
        let supplies = shard.supplies.iter();
        Self {
            epoch: shard.epoch.0,
            group_key: shard.group_key,
            alone: shard.alone,
            supplies: supplies
                .map(|atoms| AtomsDocument { atoms: *atoms })
                .collect(),
            market: shard.is_market,
        }
    }
}

impl From<ShardDocument> for NetworkShard {
    fn from(shard: ShardDocument) -> Self {
        let supplies = shard.supplies.iter().map(|supply| supply.atoms);
        Self {
            epoch: Epoch(shard.epoch),
            group_key: shard.group_key,
            alone: shard.alone,
            supplies: supplies.collect(),
            is_market: shard.market,
        }
    }
}
