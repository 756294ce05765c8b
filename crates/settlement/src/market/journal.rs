//! What an operation changed: to be taken back if it is rejected, and to be reported if not.

use std::sync::Arc;

use quorate_types::{
    AccountId, AssetId, FeedId, Hash32, InstrumentId, PagedMap, RejectCode, SortedMap,
};

use super::accounts::Slot;
use super::{Market, Timer};
use crate::applied::{Applied, BalanceDelta, Bucket};
use crate::entity::{
    Account, Asset, Budget, BudgetKey, Cancels, Clock, Decision, Doubt, EntryKey, Ethereum, Expiry,
    Feed, Holds, Instrument, Life, OrderFill, OrdersKey, ParameterState, Position,
};

/// Copies of accounts whose memory is kept for the next ones.
const SPARES_MAX: usize = 8;

/// An entry as it was before the operation under way.
#[derive(Clone, Debug)]
pub(super) enum Undo {
    Clock(Clock),
    Parameters(Box<ParameterState>),
    Asset(AssetId, Box<Asset>),
    Feed(FeedId, Box<Feed>),
    Instrument(InstrumentId, Option<Box<Instrument>>),
    /// All but positions; none for one that is new.
    Account(AccountId, Option<Box<Account>>),
    Position(AccountId, InstrumentId, Option<Position>),
    Source(u32, Option<u64>),
    Order(Hash32, Option<OrderFill>),
    Budget(BudgetKey, Option<Box<Budget>>),
    Doubt(Hash32, Option<Box<Doubt>>),
    Decision(Hash32, Option<Decision>),
    Ethereum(Box<Ethereum>),
    Cancels(OrdersKey, Option<Cancels>),
    Holds(AccountId, Option<Box<Holds>>),
}

impl Undo {
    fn key(&self) -> EntryKey {
        match self {
            Self::Clock(_) => EntryKey::Clock,
            Self::Parameters(_) => EntryKey::Parameters,
            Self::Asset(id, _) => EntryKey::Asset(*id),
            Self::Feed(id, _) => EntryKey::Feed(*id),
            Self::Instrument(id, _) => EntryKey::Instrument(*id),
            Self::Account(id, _) | Self::Position(id, ..) => EntryKey::Account(*id),
            Self::Source(source, _) => EntryKey::Source(*source),
            Self::Order(id, _) => EntryKey::Order(*id),
            Self::Budget(key, _) => EntryKey::Budget(*key),
            Self::Doubt(id, _) => EntryKey::Doubt(*id),
            Self::Decision(id, _) => EntryKey::Decision(*id),
            Self::Ethereum(_) => EntryKey::Ethereum,
            Self::Cancels(key, _) => EntryKey::Cancels(*key),
            Self::Holds(id, _) => EntryKey::Holds(*id),
        }
    }
}

impl Market {
    /// The account, to be changed in all but its positions.
    pub(super) fn account_mut(&mut self, id: AccountId) -> Result<&mut Account, RejectCode> {
        let slot = self.accounts.get_mut(&id).ok_or(RejectCode::NoAccount)?;
        if !slot.is_saved {
            slot.is_saved = true;
            let mut before = self.spares.pop().unwrap_or_else(Account::spare);
            before.copy_besides_positions(&slot.account);
            self.journal.push(Undo::Account(id, Some(before)));
        }
        Ok(&mut slot.account)
    }

    /// Opens, changes or ends a position, as `change` makes of the one that is held, and hands on what else it gives.
    pub(super) fn change_position<T>(
        &mut self,
        id: AccountId,
        instrument: InstrumentId,
        change: impl FnOnce(Option<Position>) -> Result<(Option<Position>, T), RejectCode>,
    ) -> Result<T, RejectCode> {
        // The account is in the journal too, so that it counts as changed.
        let positions = &mut self.account_mut(id)?.positions;
        let mut is_held = false;
        let (before, result) = positions.change(instrument, |held| {
            let changed = change(held)?;
            is_held = changed.0.is_some();
            Ok(changed)
        })?;
        if before.is_some() != is_held {
            self.noted.holders.push((instrument, id, is_held));
        }
        self.journal.push(Undo::Position(id, instrument, before));
        Ok(result)
    }

    pub(super) fn insert_account(&mut self, id: AccountId, account: Account) {
        self.journal.push(Undo::Account(id, None));
        let mut slot = Slot::new(id, account);
        slot.is_saved = true;
        self.accounts.insert(slot);
    }

    /// The asset, to be changed.
    pub(super) fn asset_mut(&mut self, id: AssetId) -> Result<&mut Asset, RejectCode> {
        let asset = self.assets.get_mut(&id).ok_or(RejectCode::NoAsset)?;
        if !is_saved(&self.journal, &EntryKey::Asset(id)) {
            self.journal.push(Undo::Asset(id, Box::new(asset.clone())));
        }
        Ok(asset)
    }

    /// The feed, to be changed.
    pub(super) fn feed_mut(&mut self, id: FeedId) -> Result<&mut Feed, RejectCode> {
        let feeds = Arc::make_mut(&mut self.feeds);
        let feed = feeds.get_mut(&id).ok_or(RejectCode::NoInstrument)?;
        if !is_saved(&self.journal, &EntryKey::Feed(id)) {
            self.journal.push(Undo::Feed(id, Box::new(feed.clone())));
        }
        Ok(feed)
    }

    /// The instrument, to be changed.
    pub(super) fn instrument_mut(
        &mut self,
        id: InstrumentId,
    ) -> Result<&mut Instrument, RejectCode> {
        let found = Arc::make_mut(&mut self.instruments).get_mut(&id);
        let instrument = found.ok_or(RejectCode::NoInstrument)?;
        if !is_saved(&self.journal, &EntryKey::Instrument(id)) {
            let before = Some(Box::new(instrument.clone()));
            self.journal.push(Undo::Instrument(id, before));
        }
        Ok(instrument)
    }

    pub(super) fn insert_instrument(&mut self, id: InstrumentId, instrument: Instrument) {
        self.journal.push(Undo::Instrument(id, None));
        Arc::make_mut(&mut self.instruments).insert(id, instrument);
    }

    pub(super) fn clock_mut(&mut self) -> &mut Clock {
        self.journal.push(Undo::Clock(self.clock));
        &mut self.clock
    }

    pub(super) fn set_next_parameters(&mut self, state: ParameterState) {
        let before = Box::new(self.parameters);
        self.journal.push(Undo::Parameters(before));
        self.parameters = state;
    }

    pub(super) fn set_source(&mut self, source: u32, next: u64) {
        let before = self.sources.insert(source, next);
        self.journal.push(Undo::Source(source, before));
    }

    pub(super) fn set_order(&mut self, id: Hash32, fill: Option<OrderFill>) {
        let before = self.put_order(id, fill);
        self.journal.push(Undo::Order(id, before));
    }

    pub(super) fn set_budget(&mut self, key: BudgetKey, budget: Option<Budget>) {
        let before = self.put_budget(key, budget).map(Box::new);
        self.journal.push(Undo::Budget(key, before));
    }

    pub(super) fn set_doubt(&mut self, cross: Hash32, doubt: Option<Doubt>) {
        let before = self.put_doubt(cross, doubt).map(Box::new);
        self.journal.push(Undo::Doubt(cross, before));
    }

    pub(super) fn set_decision(&mut self, cross: Hash32, decision: Decision) {
        let before = self.decisions.insert(cross, decision);
        self.journal.push(Undo::Decision(cross, before));
    }

    pub(super) fn set_cancels(&mut self, key: OrdersKey, cancels: Cancels) {
        let before = self.cancels.insert(key, cancels);
        self.journal.push(Undo::Cancels(key, before));
    }

    pub(super) fn set_holds(&mut self, id: AccountId, holds: Holds) {
        let before = self.put_holds(id, Some(holds)).map(Box::new);
        self.journal.push(Undo::Holds(id, before));
    }

    /// What is known of Ethereum, to be changed. A market without a vault knows no operation about it.
    pub(super) fn ethereum_mut(&mut self) -> Result<&mut Ethereum, RejectCode> {
        let ethereum = self.ethereum.as_mut().ok_or(RejectCode::BadEncoding)?;
        self.journal.push(Undo::Ethereum(ethereum.clone()));
        Ok(ethereum)
    }

    /// The account that the journal has at a place, if it is one.
    pub(super) fn changed_account(&self, place: usize) -> Option<AccountId> {
        match self.journal.get(place) {
            Some(Undo::Account(id, _)) => Some(*id),
            _ => None,
        }
    }

    /// Keeps what the operation did, and says what that was.
    pub(super) fn keep(&mut self) -> Applied {
        let mut deltas = Vec::with_capacity(self.journal.len());
        let mut journal = std::mem::take(&mut self.journal);
        for undo in journal.drain(..) {
            match undo {
                Undo::Account(id, before) => self.keep_account(id, before, &mut deltas),
                // Its account is there too.
                Undo::Position(..) => {}
                other => {
                    self.dirty.insert(other.key());
                }
            }
        }
        // Its memory serves the next operation.
        self.journal = journal;
        self.tally.append(&mut self.noted);
        deltas.sort_unstable_by_key(|delta| (delta.account, delta.asset, delta.bucket));
        Applied {
            deltas,
            events: std::mem::take(&mut self.events),
        }
    }

    fn keep_account(
        &mut self,
        id: AccountId,
        before: Option<Box<Account>>,
        deltas: &mut Vec<BalanceDelta>,
    ) {
        let slot = self.accounts.get_mut(&id).expect("no account ever leaves");
        slot.is_saved = false;
        slot.mark_dirty(&mut self.dirty_accounts);
        add_deltas(id, before.as_deref(), &slot.account, deltas);
        self.keep_spare(before);
    }

    fn keep_spare(&mut self, copy: Option<Box<Account>>) {
        if self.spares.len() < SPARES_MAX {
            self.spares.extend(copy);
        }
    }

    /// Takes back what the operation did.
    pub(super) fn take_back(&mut self) {
        self.events.clear();
        self.noted.clear();
        for undo in std::mem::take(&mut self.journal).into_iter().rev() {
            match undo {
                Undo::Clock(clock) => self.clock = clock,
                Undo::Parameters(state) => self.parameters = *state,
                Undo::Asset(id, asset) => {
                    self.assets.insert(id, *asset);
                }
                Undo::Feed(id, feed) => {
                    Arc::make_mut(&mut self.feeds).insert(id, *feed);
                }
                Undo::Instrument(id, instrument) => {
                    // Tables that were made since lack its row.
                    if self
                        .instruments
                        .get(&id)
                        .is_some_and(|it| it.life == Life::Purged)
                    {
                        self.prices_changed();
                    }
                    let instruments = Arc::make_mut(&mut self.instruments);
                    restore(instruments, id, instrument.map(|boxed| *boxed));
                }
                Undo::Account(id, before) => self.take_back_account(id, before),
                Undo::Position(id, instrument, before) => {
                    let slot = self.accounts.get_mut(&id).expect("no account ever leaves");
                    match before {
                        Some(position) => slot.account.positions.insert(instrument, position),
                        None => slot.account.positions.remove(&instrument),
                    };
                }
                Undo::Source(source, next) => restore(&mut self.sources, source, next),
                Undo::Order(id, fill) => {
                    self.put_order(id, fill);
                }
                Undo::Budget(key, budget) => {
                    self.forget(key.account);
                    self.put_budget(key, budget.map(|boxed| *boxed));
                }
                Undo::Doubt(id, doubt) => {
                    let doubt = doubt.map(|boxed| *boxed);
                    let whose = doubt.as_ref().or(self.doubts.get(&id));
                    if let Some(account) = whose.map(|doubt| doubt.account) {
                        self.forget(account);
                    }
                    self.put_doubt(id, doubt);
                }
                Undo::Decision(id, decision) => restore(&mut self.decisions, id, decision),
                Undo::Ethereum(before) => self.ethereum = Some(before),
                Undo::Cancels(key, before) => restore(&mut self.cancels, key, before),
                Undo::Holds(id, before) => {
                    self.put_holds(id, before.map(|boxed| *boxed));
                }
            }
        }
    }

    fn take_back_account(&mut self, id: AccountId, before: Option<Box<Account>>) {
        let Some(mut before) = before else {
            self.accounts.remove_last(id);
            return;
        };
        let slot = self.accounts.get_mut(&id).expect("no account ever leaves");
        std::mem::swap(&mut slot.account, &mut before);
        std::mem::swap(&mut slot.account.positions, &mut before.positions);
        slot.cache = None;
        slot.is_saved = false;
        self.keep_spare(Some(before));
    }

    /// Puts an order's fill and its timer, and gives what was there.
    pub(super) fn put_order(&mut self, id: Hash32, fill: Option<OrderFill>) -> Option<OrderFill> {
        let before = match fill {
            Some(fill) => {
                self.timers.insert((fill.expires, Timer::Order(id)));
                self.orders.insert(id, fill)
            }
            None => self.orders.remove(&id),
        };
        if let Some(before) = before
            && fill.is_none()
        {
            self.timers.remove(&(before.expires, Timer::Order(id)));
        }
        before
    }

    pub(super) fn put_budget(&mut self, key: BudgetKey, budget: Option<Budget>) -> Option<Budget> {
        let timer = |budget: &Budget| {
            budget
                .ends
                .map(|round| (Expiry::Round(round), Timer::Budget(key)))
        };
        let due = budget.as_ref().and_then(timer);
        let before = match budget {
            Some(budget) => self.budgets.insert(key, budget),
            None => self.budgets.remove(&key),
        };
        if let Some(old) = before.as_ref().and_then(timer) {
            self.timers.remove(&old);
        }
        self.timers.extend(due);
        before
    }

    /// Puts what is held of an account, with the sums over all.
    pub(super) fn put_holds(&mut self, id: AccountId, holds: Option<Holds>) -> Option<Holds> {
        let added = holds.iter().flat_map(|holds| &holds.held);
        for (asset, amount) in added {
            // Parts of what is in the market, like all of these sums.
            *self.held.entry(*asset).or_insert(0) += amount;
        }
        let before = match holds {
            Some(holds) => self.holds.insert(id, holds),
            None => self.holds.remove(&id),
        };
        for (asset, amount) in before.iter().flat_map(|holds| &holds.held) {
            if let Some(sum) = self.held.get_mut(asset) {
                *sum -= amount;
                if *sum == 0 {
                    self.held.remove(asset);
                }
            }
        }
        before
    }

    pub(super) fn put_doubt(&mut self, cross: Hash32, doubt: Option<Doubt>) -> Option<Doubt> {
        let whose = doubt.as_ref().map(|doubt| doubt.account);
        let before = match doubt {
            Some(doubt) => self.doubts.insert(cross, doubt),
            None => self.doubts.remove(&cross),
        };
        if let Some(before) = &before {
            self.doubts_of.remove(&(before.account, cross));
        }
        if let Some(account) = whose {
            self.doubts_of.insert((account, cross));
        }
        before
    }
}

fn is_saved(journal: &[Undo], key: &EntryKey) -> bool {
    journal.iter().any(|undo| undo.key() == *key)
}

fn restore<K: Ord, V>(map: &mut PagedMap<K, V>, key: K, before: Option<V>) {
    match before {
        Some(value) => {
            map.insert(key, value);
        }
        None => {
            map.remove(&key);
        }
    }
}

fn add_deltas(
    id: AccountId,
    before: Option<&Account>,
    now: &Account,
    deltas: &mut Vec<BalanceDelta>,
) {
    let none = SortedMap::new();
    let (free, collateral) =
        before.map_or((&none, &none), |before| (&before.free, &before.collateral));
    for (bucket, before, now) in [
        (Bucket::Free, free, &now.free),
        (Bucket::Collateral, collateral, &now.collateral),
    ] {
        let mut add = |asset: AssetId, change| {
            if change != 0 {
                deltas.push(BalanceDelta {
                    account: id,
                    asset,
                    bucket,
                    change,
                });
            }
        };
        for (asset, amount) in now {
            // Both are below the limit of supplies.
            let had = before.get(asset).copied().unwrap_or(0);
            add(*asset, signed(*amount) - signed(had));
        }
        for (asset, had) in before {
            if !now.contains_key(asset) {
                add(*asset, -signed(*had));
            }
        }
    }
}

/// An amount as a number that can be negative. Amounts are below the limit of supplies.
pub(super) fn signed(amount: u128) -> i128 {
    i128::try_from(amount).unwrap_or(i128::MAX)
}
