//! The accounts that a commit touches, and what the shard has of each asset.

use std::collections::BTreeMap;

use quorate_crossing::{Accounts as Balances, AccountsError};
use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, Delta, Height, PagedMap, SortedMap, SortedSet,
};

use crate::error::LedgerError;
use crate::state::{Entry, Snapshot};

/// Working copies over the state before the commit.
pub(crate) struct Accounts<'a> {
    base: &'a Snapshot,
    touched: PagedMap<AccountId, Touched<'a>>,
    /// What came from other shards less what went there, by asset; an atomic transaction's own legs are in it too.
    moved: SortedMap<AssetId, i128>,
    /// What is held on all accounts.
    held: BTreeMap<AssetId, u128>,
    /// Changes of free balances since they were last taken, for receipts.
    changes: PagedMap<(AccountId, AssetId), i128>,
}

struct Touched<'a> {
    before: Option<&'a Account>,
    account: Account,
}

impl<'a> Accounts<'a> {
    /// `held` is what is held on all accounts of the state, by asset.
    pub(crate) const fn new(base: &'a Snapshot, held: BTreeMap<AssetId, u128>) -> Self {
        Self {
            base,
            touched: PagedMap::new(),
            moved: SortedMap::new(),
            held,
            changes: PagedMap::new(),
        }
    }

    /// An account as it is now, not to be changed.
    pub(crate) fn look(&self, id: &AccountId) -> Option<&Account> {
        match self.touched.get(id) {
            Some(touched) => Some(&touched.account),
            None => self.base.account(id),
        }
    }

    /// The working copy of an account.
    pub(crate) fn get(&mut self, id: &AccountId) -> Option<&mut Account> {
        let touched = self.touched.entry(*id).or_find(|| {
            let before = self.base.account(id)?;
            Some(Touched {
                before: Some(before),
                account: before.clone(),
            })
        })?;
        Some(&mut touched.account)
    }

    /// Adds an account that does not exist.
    pub(crate) fn open(&mut self, id: AccountId, account: Account) {
        let touched = Touched {
            before: None,
            account,
        };
        self.touched.insert(id, touched);
    }

    /// What changed free balances since this was last asked, in a receipt's order.
    pub(crate) fn take_deltas(&mut self) -> Vec<Delta> {
        let changes = std::mem::take(&mut self.changes).into_iter();
        let changes = changes.filter(|(_, change)| *change != 0);
        let delta = |((account, asset), change)| Delta {
            account,
            asset,
            change,
        };
        changes.map(delta).collect()
    }

    /// Notes a change that was made to a free balance.
    pub(crate) fn note(&mut self, account: AccountId, asset: AssetId, change: i128) {
        let sum = self.changes.entry((account, asset)).or_insert(0);
        // Both ends are parts of a supply, which is below 2^127.
        *sum = sum.saturating_add(change);
    }

    /// Writes the accounts anew whose turn it is at this height: see [`Snapshot::outdated`].
    pub(crate) fn renew(&mut self, height: Height) {
        for id in self.base.outdated(height) {
            if let Some(account) = self.get(&id) {
                account.layout = AccountLayout::Blocks;
            }
        }
    }

    /// What is held on all accounts, by asset.
    pub(crate) const fn held(&self) -> &BTreeMap<AssetId, u128> {
        &self.held
    }

    /// The accounts that changed, ascending by id, and by how much each asset's supply did. `fees` were taken of `fee_asset`, or given
    /// back if negative.
    pub(crate) fn finish(
        self,
        fee_asset: AssetId,
        fees: i128,
    ) -> Result<(Vec<Entry>, SortedMap<AssetId, i128>), LedgerError> {
        let mut entries = Vec::with_capacity(self.touched.len() + 1);
        let mut sums = SortedMap::from([(fee_asset, Some(fees))]);
        let layout = AccountLayout::under(self.base.rules_number());
        for (id, touched) in self.touched {
            if touched.before == Some(&touched.account) {
                continue;
            }
            add_changes(&mut sums, touched.before, &touched.account);
            let account = Account {
                layout,
                ..touched.account
            };
            entries.push(Entry::account(id, account));
        }
        for asset in self.moved.keys() {
            sums.entry(*asset).or_insert(Some(0));
        }
        let moved = |asset: &AssetId| self.moved.get(asset).copied().unwrap_or(0);
        if let Some((asset, _)) = sums.iter().find(|(at, sum)| **sum != Some(moved(at))) {
            return Err(LedgerError::Conservation { asset: *asset });
        }
        Ok((entries, self.moved))
    }

    /// Changes a balance: `change` gets what is free and what is held, and says what they become, or how much of what it needs
    /// there is.
    fn change(
        &mut self,
        id: &AccountId,
        asset: AssetId,
        amount: u128,
        change: impl FnOnce(u128, u128) -> Result<(u128, u128), u128>,
    ) -> Result<(u128, u128), AccountsError> {
        let account = self.get(id);
        let account = account.ok_or(AccountsError::Missing { account: *id })?;
        let before = (account.free_of(asset), account.held_of(asset));
        let after = change(before.0, before.1).map_err(|available| AccountsError::Funds {
            account: *id,
            asset,
            available,
            amount,
        })?;
        set(&mut account.free, asset, after.0);
        if before.1 != after.1 {
            set(&mut account.held, asset, after.1);
            account.lock_version = account.lock_version.saturating_add(1);
            let held = self.held.entry(asset).or_insert(0);
            *held = held.saturating_sub(before.1).saturating_add(after.1);
        }
        self.note(*id, asset, difference(before.0, after.0));
        Ok(before)
    }

    /// The shard has so much more of an asset, or less.
    fn shift(&mut self, asset: AssetId, change: i128) {
        let moved = self.moved.entry(asset).or_insert(0);
        *moved = moved.saturating_add(change);
    }
}

impl Balances for Accounts<'_> {
    fn exists(&self, account: &AccountId) -> bool {
        self.touched.contains_key(account) || self.base.account(account).is_some()
    }

    fn available(&self, account: &AccountId, asset: AssetId) -> u128 {
        let touched = self.touched.get(account).map(|touched| &touched.account);
        let account = touched.or_else(|| self.base.account(account));
        account.map_or(0, |account| account.free_of(asset))
    }

    fn lock_version(&self, account: &AccountId) -> u64 {
        let touched = self.touched.get(account).map(|touched| &touched.account);
        let account = touched.or_else(|| self.base.account(account));
        account.map_or(0, |account| account.lock_version)
    }

    fn hold(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let change = |free: u128, held: u128| {
            let left = free.checked_sub(amount).ok_or(free)?;
            Ok((left, held.checked_add(amount).ok_or(free)?))
        };
        self.change(account, asset, amount, change).map(|_| ())
    }

    fn release(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let change = |free: u128, held: u128| {
            let left = held.checked_sub(amount).ok_or(held)?;
            Ok((free.checked_add(amount).ok_or(held)?, left))
        };
        self.change(account, asset, amount, change).map(|_| ())
    }

    fn debit_held(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let change = |free, held: u128| Ok((free, held.checked_sub(amount).ok_or(held)?));
        self.change(account, asset, amount, change)?;
        self.shift(asset, difference(amount, 0));
        Ok(())
    }

    fn debit(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let change = |free: u128, held| Ok((free.checked_sub(amount).ok_or(free)?, held));
        self.change(account, asset, amount, change)?;
        self.shift(asset, difference(amount, 0));
        Ok(())
    }

    fn credit(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let change = |free: u128, held| Ok((free.checked_add(amount).ok_or(free)?, held));
        self.change(account, asset, amount, change)?;
        self.shift(asset, difference(0, amount));
        Ok(())
    }

    /// What the shard has: fees that were collected count as available.
    fn totals(&self, asset: AssetId) -> (u128, u128) {
        let supply = self.base.asset(asset).map_or(0, |asset| asset.supply);
        let moved = self.moved.get(&asset).copied().unwrap_or(0);
        let held = self.held.get(&asset).copied().unwrap_or(0);
        let supply = supply.saturating_add_signed(moved);
        (supply.saturating_sub(held), held)
    }
}

/// Sets a balance; what is zero has no entry.
pub(crate) fn set(balances: &mut BTreeMap<AssetId, u128>, asset: AssetId, balance: u128) {
    if balance == 0 {
        balances.remove(&asset);
    } else {
        balances.insert(asset, balance);
    }
}

/// Adds to each asset's sum what changed in an account. `None` is a sum out of range.
fn add_changes(
    sums: &mut SortedMap<AssetId, Option<i128>>,
    before: Option<&Account>,
    after: &Account,
) {
    let balance = |account: &Account, asset| {
        let both = account.free_of(asset).checked_add(account.held_of(asset));
        both.and_then(signed)
    };
    let assets: SortedSet<AssetId> = before
        .into_iter()
        .chain([after])
        .flat_map(|account| account.free.keys().chain(account.held.keys()).copied())
        .collect();
    for asset in assets {
        let before = before.map_or(Some(0), |account| balance(account, asset));
        let change = balance(after, asset)
            .zip(before)
            .and_then(|(after, before)| after.checked_sub(before));
        let sum = sums.entry(asset).or_insert(Some(0));
        *sum = sum
            .zip(change)
            .and_then(|(sum, change)| sum.checked_add(change));
    }
}

/// `after` less `before`. Balances are parts of a supply, which is below 2^127.
fn difference(before: u128, after: u128) -> i128 {
    let up = signed(after.saturating_sub(before)).unwrap_or(i128::MAX);
    let down = signed(before.saturating_sub(after)).unwrap_or(i128::MAX);
    up.saturating_sub(down)
}

pub(crate) fn signed(amount: u128) -> Option<i128> {
    i128::try_from(amount).ok()
}
