//! A synthetic market: makers, takers, savers and venues, an oracle whose price crashes by 30 % half way, options, futures and
//! a perpetual that expire and are listed anew, margin calls, liquidations and defaults. For demonstrations, load and logs;
//! markets full of mistakes and lies are in `simulation`.
//!
//! [`Generator::next`] says which operations come next, signed for real. It is a function of the seed, of what the market
//! looks like and of the round and time: so one generator drives a [`Market`] in this process or, with a copy of its state, a
//! network of validators. What it asks for may fail, as people's orders do: whoever is first takes a position over, and who
//! has too little margin is refused.
//!
//! All keys come from the seed, those of the bridge, governance and the oracle too, each a group of one: **for play money
//! alone**.
//!
//! ```
//! use quorate_settlement::synthetic::{Generator, Span};
//! use quorate_settlement::Context;
//! use quorate_types::{Epoch, Round};
//!
//! let span = Span { start_ms: 1_000_000, length_ms: 60_000, rounds: 600 };
//! let generator = Generator::alone(7, span);
//! let mut market = generator.market()?;
//! let context = Context { round: Round(1), now_ms: span.start_ms, epoch: Epoch(0) };
//! for signed in generator.next(&mut market, context, 40) {
//!     assert!(market.apply(context, &signed).is_ok());
//! }
//! # Ok::<(), quorate_settlement::MarketError>(())
//! ```

mod cast;
mod dice;
mod groups;
mod keepers;
mod path;
mod people;
mod plan;
mod step;
mod trading;

use quorate_types::{
    AssetId, ChainId, FeedId, GenesisAsset, GenesisCollateral, GenesisFeed, MarketGenesis, ShardId,
    SortedMap,
};

use crate::applied::Context;
use crate::entity::{Asset, Collateral, Feed, Parameters};
use crate::error::MarketError;
use crate::market::{Facts, Market};
use crate::operation::SignedOperation;

pub use cast::Cast;
use path::Path;
use plan::Plan;
pub use plan::Span;
use step::Step;

/// The quote asset: dollars with six decimals.
pub const QUOTE: AssetId = AssetId(1);
/// The underlying, which is collateral too, with eight decimals.
pub const ETH: AssetId = AssetId(2);
/// Prices the underlying. It begins at 2,000.
pub const FEED: FeedId = FeedId(1);

/// Says what a synthetic market is asked to do next.
pub struct Generator {
    seed: u64,
    facts: Facts,
    cast: Cast,
    path: Path,
    plan: Plan,
}

impl Generator {
    /// A market of `cast` on a chain and shard. The same arguments give the same operations.
    #[must_use]
    pub fn new(cast: Cast, chain: ChainId, shard: ShardId, span: Span) -> Self {
        let seed = cast.seed();
        let path = Path::new(seed);
        Self {
            seed,
            facts: Facts {
                chain,
                shard,
                quote: QUOTE,
                bridge: cast.bridge(),
                governance: cast.governance(),
            },
            plan: Plan::new(span, &path),
            cast,
            path,
        }
    }

    /// A market on no chain.
    #[must_use]
    pub fn alone(seed: u64, span: Span) -> Self {
        Self::new(Cast::new(seed), ChainId([0; 32]), ShardId(0), span)
    }

    /// The market that it is for, with nobody in it yet.
    ///
    /// # Errors
    /// None but for a span without length.
    pub fn market(&self) -> Result<Market, MarketError> {
        let span = self.plan.span();
        let feeds = SortedMap::from([(FEED, feed(&self.cast, span))]);
        Market::new(self.facts, parameters(span), assets(), feeds)
    }

    /// At most `most` operations that come next, in the order in which they belong, for a market as it is now. They may be
    /// applied at `context` or later.
    pub fn next(&self, market: &mut Market, context: Context, most: usize) -> Vec<SignedOperation> {
        let mut step = Step::new(self, market, context, most);
        // Calls and liquidations name the rounds that they are made for: before the next one comes.
        step.keepers();
        step.groups();
        step.people();
        step.trading();
        step.finish()
    }
}

/// The assets of a synthetic market.
#[must_use]
pub fn assets() -> SortedMap<AssetId, Asset> {
    let collateral = Collateral {
        feed: FEED,
        lot_atoms: 1_000_000,
        multiplier: 10_000,
        haircut_initial_bp: 1_000,
        haircut_maintenance_bp: 500,
    };
    SortedMap::from([
        (QUOTE, Asset::new(6, None)),
        (ETH, Asset::new(8, Some(collateral))),
    ])
}

/// The same, as a chain's genesis lists them.
#[must_use]
pub fn genesis_assets() -> Vec<GenesisAsset> {
    let assets = assets().into_iter();
    let assets = assets.map(|(id, asset)| GenesisAsset {
        id,
        decimals: asset.decimals,
    });
    assets.collect()
}

/// What a chain's genesis says of a synthetic market.
#[must_use]
pub fn genesis(cast: &Cast, span: Span) -> MarketGenesis {
    let feed = feed(cast, span);
    let assets = assets().into_iter();
    let collateral = assets.filter_map(|(asset, facts)| {
        let terms = facts.collateral?;
        Some(GenesisCollateral { asset, terms })
    });
    MarketGenesis {
        quote: QUOTE,
        bridge: cast.bridge(),
        governance: cast.governance(),
        parameters: parameters(span),
        collateral: collateral.collect(),
        feeds: vec![GenesisFeed {
            id: FEED,
            key: feed.key,
            grid_step: feed.grid_step,
            volatility_factors: feed.volatility_factors,
            age_most_ms: feed.age_most_ms,
            band_bp: feed.band_bp,
            confidence_low_bp: feed.confidence_low_bp,
            confidence_most_bp: feed.confidence_most_bp,
        }],
        ethereum: None,
    }
}

/// The feed of a synthetic market: a price more than 10 % from the last one must be confirmed twice.
#[must_use]
pub fn feed(cast: &Cast, span: Span) -> Feed {
    Feed {
        key: cast.oracle(),
        grid_step: 450,
        volatility_factors: [7_000, 10_000, 15_000],
        age_most_ms: span.length_ms / 10,
        band_bp: 1_000,
        confidence_low_bp: 50,
        confidence_most_bp: 500,
        last: None,
        halt: None,
    }
}

/// The parameters of a synthetic market, whose patience is a part of its span.
#[must_use]
pub fn parameters(span: Span) -> Parameters {
    Parameters {
        grace_rounds: span.rounds / 60,
        auction_rounds: span.rounds / 30,
        unbonding_rounds: span.rounds / 60,
        auction_start_bp: 100,
        insurance_share_bp: 5_000,
        ..Parameters::default()
    }
}
