//! The state that a genesis begins with.

use std::collections::BTreeMap;

use quorate_crossing::{Crossing, StateError};
use quorate_crypto::identity;
use quorate_settlement::Market;
use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, AssetInfo, Execution as Mode, Genesis, Height,
    PagedMap, RulesNumber, StateKey, ValidatorIndex,
};

use crate::beacon::SharedBeacon;
use crate::error::LedgerError;
use crate::peers::Peers;
use crate::state::{Entry, Value};

/// What the state's entries are of, besides accounts.
#[derive(Default)]
pub(super) struct Engines {
    pub(super) market: Option<Market>,
    pub(super) beacon: Option<SharedBeacon>,
}

/// The state at height 0, and what it is of besides accounts.
pub(super) fn genesis_state(
    genesis: &Genesis,
) -> Result<(PagedMap<StateKey, Entry>, Engines), LedgerError> {
    genesis.validate()?;
    require_holders(genesis)?;
    let mut engines = Engines::default();
    let entries = match genesis.execution {
        Mode::Ledger | Mode::Opaque => genesis_accounts(genesis)?,
        Mode::Market => {
            let market = engines.market.insert(Market::genesis(genesis)?);
            let entries = crate::market::changes(market).0.into_iter();
            let between = genesis_crossing(genesis, &supplies(genesis))?;
            entries.chain(between).collect()
        }
        Mode::Beacon => {
            let beacon = engines.beacon.insert(SharedBeacon::genesis(genesis)?);
            beacon.entries()
        }
    };
    let rules = (genesis.rules != RulesNumber::FIRST).then_some(Entry {
        key: StateKey::Rules,
        value: Value::Rules(genesis.rules),
    });
    let entries = entries.into_iter().chain(rules);
    let entries = entries.map(|entry| (entry.key, entry));
    Ok((entries.collect(), engines))
}

/// Requires, from rules 2 on, that each member's identity is one that somebody can hold.
fn require_holders(genesis: &Genesis) -> Result<(), LedgerError> {
    if genesis.rules < RulesNumber(2) {
        return Ok(());
    }
    for (member, key) in (0..).map(ValidatorIndex).zip(&genesis.members) {
        identity::require_holder(&key.identity)
            .map_err(|error| LedgerError::Identity { member, error })?;
    }
    Ok(())
}

/// Accounts and assets at height 0. An allocation of nothing opens its account all the same.
fn genesis_accounts(genesis: &Genesis) -> Result<Vec<Entry>, LedgerError> {
    let mut accounts = PagedMap::<AccountId, Account>::new();
    let supplies = supplies(genesis);
    let layout = AccountLayout::under(genesis.rules);
    for first in &genesis.allocations {
        let account = Account {
            layout,
            ..Account::new(first.owner, first.sub)
        };
        let account = accounts.entry(account.id()).or_insert(account);
        if first.amount > 0 {
            let free = account.free.entry(first.asset).or_insert(0);
            *free = free.saturating_add(first.amount);
        }
    }
    let accounts = accounts.into_iter().map(|(id, account)| Entry {
        key: StateKey::Account(id),
        value: Value::Account(account),
    });
    let assets = genesis.assets.iter().map(|asset| Entry {
        key: StateKey::Asset(asset.id),
        value: Value::Asset(AssetInfo {
            decimals: asset.decimals,
            supply: supplies.get(&asset.id).copied().unwrap_or(0),
            fees: 0,
        }),
    });
    let between = genesis_crossing(genesis, &supplies)?.into_iter();
    Ok(accounts.chain(assets).chain(between).collect())
}

/// What there is of each asset that anybody was given.
fn supplies(genesis: &Genesis) -> BTreeMap<AssetId, u128> {
    let mut supplies = BTreeMap::new();
    for first in &genesis.allocations {
        let supply = supplies.entry(first.asset).or_insert(0u128);
        // `Genesis::validate` has added the same numbers without leaving their range.
        *supply = supply.saturating_add(first.amount);
    }
    supplies
}

/// What a shard keeps of the others at height 0.
fn genesis_crossing(
    genesis: &Genesis,
    supplies: &BTreeMap<AssetId, u128>,
) -> Result<Vec<Entry>, LedgerError> {
    let Some(peers) = Peers::new(genesis)? else {
        return Ok(Vec::new());
    };
    let opening = genesis.assets.iter().map(|asset| {
        let supply = supplies.get(&asset.id).copied().unwrap_or(0);
        (asset.id, supply)
    });
    let mut crossing = Crossing::new(
        peers.options(genesis.rules),
        genesis.epoch,
        &opening.collect(),
    )
    .map_err(StateError::from)?;
    for (peer, epoch) in peers.epochs() {
        crossing.begin_term(peer, epoch, Height(1))?;
    }
    let entries = crossing.take_changes().into_iter();
    let entries = entries.map(|(id, bytes)| Entry {
        key: StateKey::Crossing(id),
        value: Value::Crossing(bytes),
    });
    Ok(entries.collect())
}
