//! Desks: markets to which entries are lent for operations that do not meet others.

use quorate_types::{AccountId, PagedMap, PagedSet};

use super::Market;
use super::accounts::Accounts;
use super::tally::Tally;
use crate::entity::EntryKey;
use crate::prepared::{Access, Prepared};

impl Market {
    /// A market with the same settings, instruments and prices, and nothing else in it.
    pub(super) fn desk(&self) -> Self {
        Self {
            facts: self.facts,
            rules: self.rules,
            clock: self.clock,
            parameters: self.parameters,
            assets: self.assets.clone(),
            feeds: self.feeds.clone(),
            instruments: self.instruments.clone(),
            accounts: Accounts::desk(),
            sources: PagedMap::new(),
            orders: PagedMap::new(),
            budgets: PagedMap::new(),
            doubts: PagedMap::new(),
            decisions: PagedMap::new(),
            ethereum: None,
            cancels: PagedMap::new(),
            holds: PagedMap::new(),
            prices: self.prices.clone(),
            holders: PagedSet::new(),
            timers: PagedSet::new(),
            doubts_of: PagedSet::new(),
            held: self.held.clone(),
            journal: Vec::new(),
            noted: Tally::default(),
            tally: Tally::default(),
            longs_before: 0,
            spares: Vec::new(),
            dirty: PagedSet::new(),
            dirty_accounts: Vec::new(),
            events: Vec::new(),
            is_rehearsing: false,
            mutation: self.mutation,
        }
    }

    /// Lends a desk what an operation declares, and what it looks up besides.
    pub(super) fn lend(&mut self, prepared: &Prepared<'_>, access: &Access, desk: &mut Self) {
        let Access::Entries(keys) = access else {
            unreachable!("what may change anything needs the whole market");
        };
        for key in keys {
            match key {
                EntryKey::Account(id) => self.lend_account(*id, desk),
                EntryKey::Source(source) => {
                    let next = self.sources.get(source);
                    desk.sources.extend(next.map(|next| (*source, *next)));
                }
                EntryKey::Doubt(cross) => {
                    if let Some(doubt) = self.doubts.get(cross) {
                        desk.put_doubt(*cross, Some(doubt.clone()));
                    }
                    let decision = self.decisions.get(cross);
                    desk.decisions.extend(decision.map(|of| (*cross, *of)));
                }
                // Every desk has the clock and all assets.
                _ => {}
            }
        }
        for order in prepared.orders.iter().flatten() {
            if let Some(fill) = self.orders.get(order) {
                desk.put_order(*order, Some(*fill));
            }
        }
        for key in prepared.signed.operation.orders_keys() {
            let cancels = self.cancels.get(&key);
            desk.cancels.extend(cancels.map(|of| (key, of.clone())));
        }
    }

    /// A desk that has what an operation declares, while this market keeps it: what is done there is forgotten with it.
    pub(super) fn trial(&mut self, prepared: &Prepared<'_>) -> Self {
        let mut desk = self.desk();
        self.lend(prepared, &prepared.access(), &mut desk);
        let trial = desk.clone();
        self.take_over(desk);
        trial
    }

    fn lend_account(&mut self, id: AccountId, desk: &mut Self) {
        self.accounts.lend(id, &mut desk.accounts);
        for (key, budget) in self.budgets_of(id) {
            desk.put_budget(*key, Some(budget.clone()));
        }
        // Nobody there changes them, and every desk has their sums.
        desk.holds
            .extend(self.holds.get(&id).map(|holds| (id, holds.clone())));
        for cross in self.crosses_of(id) {
            desk.put_doubt(*cross, self.doubts.get(cross).cloned());
        }
    }

    /// Takes back what a desk has, as it is now.
    pub(super) fn take_over(&mut self, mut desk: Self) {
        self.accounts.take_over(&mut desk.accounts);
        self.dirty_accounts.append(&mut desk.dirty_accounts);
        self.tally.append(&mut desk.tally);
        for key in std::mem::take(&mut desk.dirty) {
            match key {
                EntryKey::Clock => self.clock = desk.clock,
                EntryKey::Asset(id) => {
                    let asset = desk.assets.remove(&id);
                    self.assets.extend(asset.map(|asset| (id, asset)));
                }
                EntryKey::Source(source) => {
                    let next = desk.sources.remove(&source);
                    self.sources.extend(next.map(|next| (source, next)));
                }
                EntryKey::Order(id) => {
                    self.put_order(id, desk.orders.remove(&id));
                }
                EntryKey::Budget(key) => {
                    self.put_budget(key, desk.budgets.remove(&key));
                }
                EntryKey::Doubt(cross) => {
                    self.put_doubt(cross, desk.doubts.remove(&cross));
                }
                EntryKey::Cancels(key) => {
                    let cancels = desk.cancels.remove(&key);
                    self.cancels.extend(cancels.map(|of| (key, of)));
                }
                _ => unreachable!("only operations that are carried out alone change {key:?}"),
            }
            self.dirty.insert(key);
        }
    }
}
