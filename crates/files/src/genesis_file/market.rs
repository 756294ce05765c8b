//! The `market` part of a genesis file.

use quorate_types::{
    AssetId, Collateral, FeedId, GenesisCollateral, GenesisFeed, MarketGenesis, MarketParameters,
    ThresholdKey,
};
use serde::{Deserialize, Serialize};

use super::ethereum::EthereumDocument;
use crate::json_text as text;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct MarketDocument {
    quote: u32,
    #[serde(with = "text")]
    bridge: ThresholdKey,
    #[serde(with = "text")]
    governance: ThresholdKey,
    #[serde(default)]
    parameters: ParametersDocument,
    #[serde(default)]
    collateral: Vec<CollateralDocument>,
    feeds: Vec<FeedDocument>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ethereum: Option<EthereumDocument>,
}

/// A document of a struct's own fields, and the conversions between the two.
macro_rules! document {
    ($document:ident: $of:ident { $($field:ident: $type:ty),* $(,)? }) => {
        /// Written with the names that a genesis file has for them.
        #[derive(Debug, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct $document { $($field: $type),* }

        impl From<&$of> for $document {
            fn from(of: &$of) -> Self {
                Self { $($field: of.$field),* }
            }
        }
        impl From<$document> for $of {
            fn from(document: $document) -> Self {
                Self { $($field: document.$field),* }
            }
        }
    };
}
impl Default for ParametersDocument {
    fn default() -> Self {
        (&MarketParameters::default()).into()
    }
}

document!(ParametersDocument: MarketParameters {
    version: u32,
    fee_ppm: u32,
    trade_band_bp: u32,
    grace_rounds: u64,
    severe_bp: u32,
    auction_start_bp: u32,
    auction_step_bp: u32,
    auction_most_bp: u32,
    auction_rounds: u64,
    insurance_share_bp: u32,
    unbonding_rounds: u64,
    doubts_max: u32,
    doubt_rounds_max: u64,
    positions_max: u32,
    clock_drift_ms: u64,
    halt_confirmations: u32,
});

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CollateralDocument {
    asset: u32,
    feed: u32,
    lot_atoms: u64,
    multiplier: u32,
    haircut_initial_bp: u32,
    haircut_maintenance_bp: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FeedDocument {
    id: u32,
    #[serde(with = "text")]
    key: ThresholdKey,
    grid_step: u32,
    volatility_factors: [u32; 3],
    age_most_ms: u64,
    band_bp: u32,
    confidence_low_bp: u32,
    confidence_most_bp: u32,
}

impl From<&MarketGenesis> for MarketDocument {
    fn from(market: &MarketGenesis) -> Self {
        let collateral = |collateral: &GenesisCollateral| CollateralDocument {
            asset: collateral.asset.0,
            feed: collateral.terms.feed.0,
            lot_atoms: collateral.terms.lot_atoms,
            multiplier: collateral.terms.multiplier,
            haircut_initial_bp: collateral.terms.haircut_initial_bp,
            haircut_maintenance_bp: collateral.terms.haircut_maintenance_bp,
        };
        let feed = |feed: &GenesisFeed| FeedDocument {
            id: feed.id.0,
            key: feed.key,
            grid_step: feed.grid_step,
            volatility_factors: feed.volatility_factors,
            age_most_ms: feed.age_most_ms,
            band_bp: feed.band_bp,
            confidence_low_bp: feed.confidence_low_bp,
            confidence_most_bp: feed.confidence_most_bp,
        };
        Self {
            quote: market.quote.0,
            bridge: market.bridge,
            governance: market.governance,
            parameters: (&market.parameters).into(),
            collateral: market.collateral.iter().map(collateral).collect(),
            feeds: market.feeds.iter().map(feed).collect(),
            ethereum: market.ethereum.as_ref().map(Into::into),
        }
    }
}

impl From<MarketDocument> for MarketGenesis {
    fn from(document: MarketDocument) -> Self {
        let collateral = |collateral: CollateralDocument| GenesisCollateral {
            asset: AssetId(collateral.asset),
            terms: Collateral {
                feed: FeedId(collateral.feed),
                lot_atoms: collateral.lot_atoms,
                multiplier: collateral.multiplier,
                haircut_initial_bp: collateral.haircut_initial_bp,
                haircut_maintenance_bp: collateral.haircut_maintenance_bp,
            },
        };
        let feed = |feed: FeedDocument| GenesisFeed {
            id: FeedId(feed.id),
            key: feed.key,
            grid_step: feed.grid_step,
            volatility_factors: feed.volatility_factors,
            age_most_ms: feed.age_most_ms,
            band_bp: feed.band_bp,
            confidence_low_bp: feed.confidence_low_bp,
            confidence_most_bp: feed.confidence_most_bp,
        };
        Self {
            quote: AssetId(document.quote),
            bridge: document.bridge,
            governance: document.governance,
            parameters: document.parameters.into(),
            collateral: document.collateral.into_iter().map(collateral).collect(),
            feeds: document.feeds.into_iter().map(feed).collect(),
            ethereum: document.ethereum.map(Into::into),
        }
    }
}
