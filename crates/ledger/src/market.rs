//! Chains that run a market: the one copy of it, and the execution of commits on it.
//!
//! The ledger's market is changed in place, because copying one for every commit would cost more than the commit. So there
//! are two ways to read: a [`Snapshot`](crate::Snapshot) has all entries at its height, as bytes with proofs, for as long
//! as anybody wants; [`SharedMarket`] has the newest state with everything that is derived from it, for a moment, and never
//! in the middle of a commit.

mod accounts;
mod admission;
mod prepare;
mod run;
mod unpaid;
mod waiting;

use std::sync::{Arc, Mutex};

use quorate_crossing::{Crossing, Sealed};
use quorate_settlement::{Cryptography, Facts, Market};
use quorate_types::{EthereumForks, FeedId, Genesis, StateKey, ThresholdKey};

use crate::state::{Entry, Value};
pub use admission::{AccountOutlook, AuthenticatedOperation, MarketAdmission, PendingReasons};
pub(crate) use prepare::{MarketBlock, Prepared};
pub(crate) use run::{Place, execute};

/// The newest state of a chain's market. Copies are the same market.
#[derive(Clone, Debug)]
pub struct SharedMarket(Arc<Mutex<Market>>);

impl SharedMarket {
    pub(crate) fn new(market: Market) -> Self {
        Self(Arc::new(Mutex::new(market)))
    }

    /// Another market in the same state.
    pub(crate) fn fork(&self) -> Self {
        Self::new(self.with(|market| market.clone()))
    }

    /// Looks at the market as the last commit left it. Execution waits meanwhile: for sums and single accounts, not for
    /// walks over all of them.
    ///
    /// # Panics
    /// If execution has panicked: the state may be half of a commit then.
    pub fn with<T>(&self, read: impl FnOnce(&mut Market) -> T) -> T {
        let market = self.0.lock();
        read(&mut market.expect("execution has not panicked in the middle of a commit"))
    }
}

/// What a chain's genesis fixes about its market.
#[derive(Clone, Debug)]
pub(crate) struct MarketRules {
    pub(crate) facts: Facts,
    pub(crate) cryptography: Cryptography,
    /// Keys of the feeds' oracles, ascending by feed.
    oracles: Vec<(FeedId, ThresholdKey)>,
    /// How Ethereum signs, if the market has a vault there.
    ethereum: Option<EthereumForks>,
}

impl MarketRules {
    pub(crate) fn new(genesis: &Genesis) -> Option<Self> {
        let facts = Facts::of(genesis)?;
        let market = genesis.market.as_ref()?;
        let feeds = market.feeds.iter();
        let oracles: Vec<_> = feeds.map(|feed| (feed.id, feed.key)).collect();
        let mut keys = vec![facts.bridge, facts.governance];
        keys.extend(oracles.iter().map(|(_, key)| *key));
        keys.sort_unstable();
        keys.dedup();
        Some(Self {
            facts,
            cryptography: Cryptography::new(&keys),
            oracles,
            ethereum: market.ethereum.as_ref().map(|of| of.forks.clone()),
        })
    }

    pub(crate) fn feeds(&self) -> impl Iterator<Item = FeedId> {
        self.oracles.iter().map(|(feed, _)| *feed)
    }

    fn oracle(&self, feed: FeedId) -> Option<ThresholdKey> {
        let position = self.oracles.binary_search_by_key(&feed, |(id, _)| *id);
        position.ok().map(|position| self.oracles[position].1)
    }
}

/// What a restored shard that is a market has said to others, and has of each asset.
pub(crate) fn sealed(market: &mut Market, crossing: &Crossing) -> Sealed {
    crossing.sealed(&accounts::MarketAccounts::new(market))
}

/// Takes what changed in the market since this was last called.
pub(crate) fn changes(market: &mut Market) -> (Vec<Entry>, Vec<StateKey>) {
    let mut entries = Vec::new();
    let mut removed = Vec::new();
    for (key, value) in market.take_changes() {
        let key = StateKey::Market(key);
        match value {
            Some(bytes) => entries.push(Entry {
                key,
                value: Value::Market(bytes.into()),
            }),
            None => removed.push(key),
        }
    }
    (entries, removed)
}
