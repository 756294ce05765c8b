//! The market that a chain starts with.

use quorate_types::{Allocation, EntryKey, Genesis, GenesisFeed, MarketGenesis, SortedMap};

use super::accounts::Slot;
use super::{Facts, Market};
use crate::entity::{Account, Asset, Feed};
use crate::error::MarketError;
use crate::limits::SUPPLY_MAX;

impl Facts {
    /// What a chain's genesis fixes; nothing if it runs no market.
    #[must_use]
    pub fn of(genesis: &Genesis) -> Option<Self> {
        let market = genesis.market.as_ref()?;
        Some(Self {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            quote: market.quote,
            bridge: market.bridge,
            governance: market.governance,
        })
    }
}

impl Market {
    /// The market at height 0: settings and first balances, all of them free. What is allocated counts as deposited.
    ///
    /// # Errors
    /// [`MarketError`], for a genesis without a market, or settings that do not work together.
    pub fn genesis(genesis: &Genesis) -> Result<Self, MarketError> {
        let (Some(facts), Some(settings)) = (Facts::of(genesis), &genesis.market) else {
            return Err(MarketError::NoMarket);
        };
        let listed = genesis.assets.iter();
        let mut assets: SortedMap<_, _> = listed
            .map(|asset| (asset.id, Asset::new(asset.decimals, None)))
            .collect();
        for collateral in &settings.collateral {
            let asset = assets.get_mut(&collateral.asset);
            let refused = MarketError::Collateral(collateral.asset);
            asset.ok_or(refused)?.collateral = Some(collateral.terms);
        }
        let mut market = Self::new(facts, settings.parameters, assets, feeds(settings))?;
        market.set_rules(genesis.rules);
        for first in &genesis.allocations {
            market.allocate(first)?;
        }
        if let Some(ethereum) = &settings.ethereum {
            market = market.with_ethereum(ethereum);
        }
        Ok(market)
    }

    /// Opens the account if need be, also for nothing.
    fn allocate(&mut self, first: &Allocation) -> Result<(), MarketError> {
        let refused = MarketError::Supply(first.asset);
        let asset = self.assets.get_mut(&first.asset).ok_or(refused)?;
        let deposited = asset.deposited.checked_add(first.amount);
        asset.deposited = deposited
            .filter(|total| *total < SUPPLY_MAX)
            .ok_or(refused)?;
        let account = Account::new(first.owner, first.sub);
        let id = account.id();
        if !self.accounts.contains_key(&id) {
            self.accounts.insert(Slot::new(id, account));
        }
        let slot = self.accounts.get_mut(&id).expect("it is there now");
        // No more than was deposited.
        let free = slot.account.free_of(first.asset) + first.amount;
        slot.account.set_free(first.asset, free);
        slot.mark_dirty(&mut self.dirty_accounts);
        self.dirty.insert(EntryKey::Asset(first.asset));
        Ok(())
    }
}

fn feeds(settings: &MarketGenesis) -> SortedMap<quorate_types::FeedId, Feed> {
    let feed = |feed: &GenesisFeed| Feed {
        key: feed.key,
        grid_step: feed.grid_step,
        volatility_factors: feed.volatility_factors,
        age_most_ms: feed.age_most_ms,
        band_bp: feed.band_bp,
        confidence_low_bp: feed.confidence_low_bp,
        confidence_most_bp: feed.confidence_most_bp,
        last: None,
        halt: None,
    };
    let feeds = settings.feeds.iter();
    feeds
        .map(|settings| (settings.id, feed(settings)))
        .collect()
}
