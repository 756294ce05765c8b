//! What a chain will begin with, as the definition of its key ceremony carries it: fields of a genesis file.

use quorate_dkg::ChainPlan;
use quorate_types::{AssetId, RulesNumber, ShardId};
use serde::{Deserialize, Serialize};

use super::market::MarketDocument;
use super::{AllocationDocument, AssetDocument, ExecutionDocument, RoundsDocument, RuleDocument};
use crate::json_text as text;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PlanDocument {
    rules: u16,
    shard: u32,
    rule: RuleDocument,
    execution: ExecutionDocument,
    #[serde(with = "text")]
    transfer_fee: u128,
    #[serde(with = "text")]
    account_fee: u128,
    fee_asset: u32,
    assets: Vec<AssetDocument>,
    allocations: Vec<AllocationDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    market: Option<MarketDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rounds: Option<RoundsDocument>,
}

impl From<&ChainPlan> for PlanDocument {
    fn from(plan: &ChainPlan) -> Self {
        Self {
            rules: plan.rules.0,
            shard: plan.shard.0,
            rule: plan.rule.into(),
            execution: plan.execution.into(),
            transfer_fee: plan.transfer_fee,
            account_fee: plan.account_fee,
            fee_asset: plan.fee_asset.0,
            assets: plan.assets.iter().map(Into::into).collect(),
            allocations: plan.allocations.iter().map(Into::into).collect(),
            market: plan.market.as_ref().map(Into::into),
            rounds: plan.rounds.map(Into::into),
        }
    }
}

impl From<PlanDocument> for ChainPlan {
    fn from(document: PlanDocument) -> Self {
        Self {
            rules: RulesNumber(document.rules),
            shard: ShardId(document.shard),
            rule: document.rule.into(),
            execution: document.execution.into(),
            transfer_fee: document.transfer_fee,
            account_fee: document.account_fee,
            fee_asset: AssetId(document.fee_asset),
            assets: document.assets.into_iter().map(Into::into).collect(),
            allocations: document.allocations.into_iter().map(Into::into).collect(),
            market: document.market.map(Into::into),
            rounds: document.rounds.map(Into::into),
        }
    }
}
