//! What a market starts from, besides the chain's assets and first balances.

use alloc::vec::Vec;

use super::{EthereumGenesis, MarketParameters};
use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, encode_list};
use crate::genesis::GenesisAsset;
use crate::ids::{AssetId, FeedId, ThresholdKey};
use crate::limits::{ASSETS_MAX, FEEDS_MAX};

/// Set in the number of feeds if a vault on Ethereum comes after them. Markets without one are encoded as ever.
const HAS_ETHEREUM: u32 = 1 << 31;

/// Decimal digits of the quote asset: prices and values count on them.
const QUOTE_DECIMALS: u8 = 6;

/// The market's part of a [`Genesis`](crate::Genesis).
///
/// Instruments are no part of it: governance lists them on the running chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarketGenesis {
    /// The asset with six decimals that prices, premiums and debts count in.
    pub quote: AssetId,
    /// Group key of the bridge, which certifies deposits.
    pub bridge: ThresholdKey,
    /// Group key of governance, which sets parameters and lists instruments.
    pub governance: ThresholdKey,
    /// The first parameters.
    pub parameters: MarketParameters,
    /// Assets that count as collateral besides the quote asset, ascending.
    pub collateral: Vec<GenesisCollateral>,
    /// The feeds, ascending by id.
    pub feeds: Vec<GenesisFeed>,
    /// A vault on Ethereum, if the market has one.
    pub ethereum: Option<EthereumGenesis>,
}

/// How an asset counts as collateral.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Collateral {
    /// The feed that prices it.
    pub feed: FeedId,
    /// Atoms of one margin lot; only whole lots count.
    pub lot_atoms: u64,
    /// Units of the asset in one margin lot, in 1e-6.
    pub multiplier: u32,
    /// What initial margin leaves out of its value, in basis points.
    pub haircut_initial_bp: u32,
    /// What maintenance margin leaves out of its value, in basis points; no more than the other.
    pub haircut_maintenance_bp: u32,
}
codec_struct!(Collateral {
    feed,
    lot_atoms,
    multiplier,
    haircut_initial_bp,
    haircut_maintenance_bp
});

/// An asset that counts as collateral.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GenesisCollateral {
    /// The asset.
    pub asset: AssetId,
    /// How it counts.
    pub terms: Collateral,
}
codec_struct!(GenesisCollateral { asset, terms });

/// A source of prices for one underlying, and what is believed of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GenesisFeed {
    /// Its number.
    pub id: FeedId,
    /// The oracle's group key.
    pub key: ThresholdKey,
    /// Step of the grid of price nodes, in 1e-4 of the logarithm.
    pub grid_step: u32,
    /// What deviations are multiplied by in scenarios, in 1e-4, ascending.
    pub volatility_factors: [u32; 3],
    /// A round older than this is stale, in milliseconds.
    pub age_most_ms: u64,
    /// A price or basis further than this from the last one halts the feed, in basis points.
    pub band_bp: u32,
    /// From this uncertainty on confidence is low and initial margin wider, in basis points.
    pub confidence_low_bp: u32,
    /// Beyond this uncertainty a round does not count, in basis points.
    pub confidence_most_bp: u32,
}

/// Why the market's part of genesis content is refused. What only the market can judge, such as a feed's grid, is refused
/// when the market is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MarketGenesisError {
    /// `execution` says market and there is no such part, or the other way round.
    #[error("a chain has `market` settings if, and only if, its execution is `market`")]
    Presence,
    /// The quote asset is not listed, or has other than six decimals.
    #[error("quote asset {0} is not listed with 6 decimals")]
    Quote(AssetId),
    /// Operations of a market pay fees on trades alone.
    #[error("a market has no transfer fee: set it to 0")]
    TransferFee,
    /// Collateral that is the quote asset, not a listed asset or out of order, or that names a feed that is not there.
    #[error(
        "asset {0} is no further collateral, is not listed, is out of order or names an unknown feed"
    )]
    Collateral(AssetId),
    /// Feeds are not strictly ascending.
    #[error("feeds are not strictly ascending at {0}")]
    Feeds(FeedId),
    /// More feeds than the limit.
    #[error("{0} feeds, the limit is {FEEDS_MAX}")]
    TooManyFeeds(usize),
    /// Parameters out of range.
    #[error("the market's parameters are out of range")]
    Parameters,
    /// Ethereum's forks are out of order, or none of them is that of the first block.
    #[error("Ethereum's forks are not strictly ascending, or begin after its first block")]
    Ethereum,
}

impl MarketGenesis {
    /// Checks everything that does not take prices. `assets` are the chain's, strictly ascending.
    ///
    /// # Errors
    /// [`MarketGenesisError`].
    pub fn validate(&self, assets: &[GenesisAsset]) -> Result<(), MarketGenesisError> {
        let decimals = |asset: AssetId| {
            let found = assets.binary_search_by_key(&asset, |listed| listed.id);
            found.ok().map(|position| assets[position].decimals)
        };
        if decimals(self.quote) != Some(QUOTE_DECIMALS) {
            return Err(MarketGenesisError::Quote(self.quote));
        }
        if self.feeds.len() > FEEDS_MAX as usize {
            return Err(MarketGenesisError::TooManyFeeds(self.feeds.len()));
        }
        if let Some(pair) = self.feeds.windows(2).find(|pair| pair[0].id >= pair[1].id) {
            return Err(MarketGenesisError::Feeds(pair[1].id));
        }
        let mut last = None;
        for GenesisCollateral { asset, terms } in &self.collateral {
            let feed = self.feeds.binary_search_by_key(&terms.feed, |feed| feed.id);
            let is_sound = *asset != self.quote
                && last < Some(*asset)
                && decimals(*asset).is_some()
                && feed.is_ok();
            if !is_sound {
                return Err(MarketGenesisError::Collateral(*asset));
            }
            last = Some(*asset);
        }
        if !self.parameters.is_valid() {
            return Err(MarketGenesisError::Parameters);
        }
        match &self.ethereum {
            Some(ethereum) if !ethereum.is_valid() => Err(MarketGenesisError::Ethereum),
            _ => Ok(()),
        }
    }
}

impl Encode for GenesisFeed {
    fn encode(&self, out: &mut Vec<u8>) {
        self.id.encode(out);
        self.key.encode(out);
        self.grid_step.encode(out);
        for factor in self.volatility_factors {
            factor.encode(out);
        }
        self.age_most_ms.encode(out);
        self.band_bp.encode(out);
        self.confidence_low_bp.encode(out);
        self.confidence_most_bp.encode(out);
    }
}

impl Decode for GenesisFeed {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            id: Decode::decode(reader)?,
            key: Decode::decode(reader)?,
            grid_step: Decode::decode(reader)?,
            volatility_factors: [
                Decode::decode(reader)?,
                Decode::decode(reader)?,
                Decode::decode(reader)?,
            ],
            age_most_ms: Decode::decode(reader)?,
            band_bp: Decode::decode(reader)?,
            confidence_low_bp: Decode::decode(reader)?,
            confidence_most_bp: Decode::decode(reader)?,
        })
    }
}

impl Encode for MarketGenesis {
    fn encode(&self, out: &mut Vec<u8>) {
        self.quote.encode(out);
        self.bridge.encode(out);
        self.governance.encode(out);
        self.parameters.encode(out);
        encode_list(&self.collateral, out);
        let count = u32::try_from(self.feeds.len()).expect("lists are bounded when made");
        let mark = if self.ethereum.is_some() {
            HAS_ETHEREUM
        } else {
            0
        };
        (count | mark).encode(out);
        for feed in &self.feeds {
            feed.encode(out);
        }
        if let Some(ethereum) = &self.ethereum {
            ethereum.encode(out);
        }
    }
}

impl Decode for MarketGenesis {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (quote, bridge, governance) = (
            Decode::decode(reader)?,
            Decode::decode(reader)?,
            Decode::decode(reader)?,
        );
        let parameters = Decode::decode(reader)?;
        let collateral = reader.list("collateral", ASSETS_MAX)?;
        let marked = u32::decode(reader)?;
        let count = marked & !HAS_ETHEREUM;
        if count > FEEDS_MAX {
            return Err(CodecError::TooMany {
                field: "feeds",
                count: count.into(),
                limit: FEEDS_MAX.into(),
            });
        }
        let feeds: Result<_, _> = (0..count).map(|_| Decode::decode(reader)).collect();
        Ok(Self {
            quote,
            bridge,
            governance,
            parameters,
            collateral,
            feeds: feeds?,
            ethereum: if marked == count {
                None
            } else {
                Some(Decode::decode(reader)?)
            },
        })
    }
}
