//! Headers of beacon blocks with what executed them.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_types::Hash32;
use serde::{Deserialize, Serialize};

use super::text::{Bytes, Hex, Number};
use crate::layout::Place;
use crate::merkle;
use crate::update::BeaconHeader;

/// The block's hash among the fields of an execution payload.
const BLOCK_HASH_INDEX: usize = 12;

/// The headers of one block.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LightClientHeader {
    /// The beacon block's.
    pub beacon: NodeHeader,
    /// That of what it executed, in answers from before Gloas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub execution: Option<ExecutionHeader>,
    /// What later answers have instead, also of older blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub execution_block_hash: Option<Hex<32>>,
    /// The path of either in the beacon block's body.
    pub execution_branch: Vec<Hex<32>>,
}

impl LightClientHeader {
    /// The execution block's hash, and its path to a place in the body. Gloas fills the paths of older blocks up at their beginning.
    pub(super) fn execution_block(&self, place: Place) -> Option<(Hash32, Vec<Hash32>)> {
        let above = self.execution_branch.iter().map(|hash| Hash32(hash.0));
        if let Some(execution) = &self.execution {
            let mut path = merkle::path(&execution.levels(), BLOCK_HASH_INDEX);
            path.extend(above);
            return Some((Hash32(execution.block_hash.0), path));
        }
        let filling = above.len().saturating_sub(place.depth);
        Some((
            Hash32(self.execution_block_hash?.0),
            above.skip(filling).collect(),
        ))
    }
}

/// A [`BeaconHeader`] as beacon nodes write it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(
    missing_docs,
    reason = "the fields of a BeaconHeader, under Ethereum's names"
)]
pub struct NodeHeader {
    pub slot: Number,
    pub proposer_index: Number,
    pub parent_root: Hex<32>,
    pub state_root: Hex<32>,
    pub body_root: Hex<32>,
}

/// The header of an execution payload. Those of Capella have no blobs.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(
    missing_docs,
    reason = "Ethereum's specification says what each is; only the block's hash is used by itself"
)]
pub struct ExecutionHeader {
    pub parent_hash: Hex<32>,
    pub fee_recipient: Hex<20>,
    pub state_root: Hex<32>,
    pub receipts_root: Hex<32>,
    pub logs_bloom: Hex<256>,
    pub prev_randao: Hex<32>,
    pub block_number: Number,
    pub gas_limit: Number,
    pub gas_used: Number,
    pub timestamp: Number,
    pub extra_data: Bytes,
    pub base_fee_per_gas: String,
    pub block_hash: Hex<32>,
    pub transactions_root: Hex<32>,
    pub withdrawals_root: Hex<32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blob_gas_used: Option<Number>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excess_blob_gas: Option<Number>,
}

impl From<&NodeHeader> for BeaconHeader {
    fn from(header: &NodeHeader) -> Self {
        Self {
            slot: header.slot.0,
            proposer: header.proposer_index.0,
            parent: Hash32(header.parent_root.0),
            state: Hash32(header.state_root.0),
            body: Hash32(header.body_root.0),
        }
    }
}

impl From<&BeaconHeader> for NodeHeader {
    fn from(header: &BeaconHeader) -> Self {
        Self {
            slot: Number(header.slot),
            proposer_index: Number(header.proposer),
            parent_root: Hex(header.parent.0),
            state_root: Hex(header.state.0),
            body_root: Hex(header.body.0),
        }
    }
}

impl ExecutionHeader {
    /// All levels of the tree over its fields.
    pub(crate) fn levels(&self) -> Vec<Vec<Hash32>> {
        let bloom = self.logs_bloom.0.chunks(32).map(merkle::short);
        let bloom = merkle::levels(&bloom.collect::<Vec<_>>(), 3);
        // The length of a list stands beside it.
        let length = u64::try_from(self.extra_data.0.len()).unwrap_or(u64::MAX);
        let extra = merkle::pair(&merkle::short(&self.extra_data.0), &merkle::number(length));
        // Nodes that give no such number get a header that is not the block's.
        let base_fee: u128 = self.base_fee_per_gas.parse().unwrap_or(u128::MAX);
        let mut fields = alloc::vec![
            Hash32(self.parent_hash.0),
            merkle::short(&self.fee_recipient.0),
            Hash32(self.state_root.0),
            Hash32(self.receipts_root.0),
            bloom[3][0],
            Hash32(self.prev_randao.0),
            merkle::number(self.block_number.0),
            merkle::number(self.gas_limit.0),
            merkle::number(self.gas_used.0),
            merkle::number(self.timestamp.0),
            extra,
            merkle::short(&base_fee.to_le_bytes()),
            Hash32(self.block_hash.0),
            Hash32(self.transactions_root.0),
            Hash32(self.withdrawals_root.0),
        ];
        let blobs = [self.blob_gas_used, self.excess_blob_gas];
        fields.extend(blobs.into_iter().flatten().map(|gas| merkle::number(gas.0)));
        let depth = fields.len().next_power_of_two().trailing_zeros();
        merkle::levels(&fields, depth)
    }
}
