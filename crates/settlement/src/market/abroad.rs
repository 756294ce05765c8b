//! Free balances as other shards see them: what comes from there, goes there, or is held for what they decide.
//!
//! Margin, calls and liquidation have no part in it, as with all that an account has free (SE5).

use std::collections::BTreeMap;

use quorate_types::{AccountId, AssetId, Hash32, Predecessor, RejectCode, Round};

use super::Market;
use super::journal::signed;
use crate::applied::{Applied, Event};
use crate::entity::{Account, Asset, Holds};
use crate::limits::ABROAD_MAX;
use crate::operation::{Joint, JointBody, Signer};

/// A market between two operations, in the hands of somebody who moves money between shards. Each step is taken whole or not at
/// all; [`Abroad::finish`] ends what one transaction does.
#[derive(Debug)]
pub struct Abroad<'a> {
    market: &'a mut Market,
    /// What stays, whatever becomes of the next step.
    applied: Applied,
}

impl Market {
    /// Deals with other shards, in the round that the market is in.
    pub fn abroad(&mut self) -> Abroad<'_> {
        self.longs_before = self.tally.longs.len();
        Abroad {
            market: self,
            applied: Applied::default(),
        }
    }

    /// What of an account's free balances is held, if it ever had a hold.
    #[must_use]
    pub fn holds(&self, account: &AccountId) -> Option<&Holds> {
        self.holds.get(account)
    }

    /// Changes what an account has free and what of it is held, or says how much there is of what is needed.
    fn change_holds(
        &mut self,
        id: AccountId,
        asset: AssetId,
        change: impl FnOnce(u128, u128) -> Option<(u128, u128)>,
    ) -> Result<(), RejectCode> {
        let free = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let mut holds = self.holds.get(&id).cloned().unwrap_or_default();
        let (free, held) = (free.free_of(asset), holds.held_of(asset));
        let (free, held) = change(free, held).ok_or(RejectCode::InsufficientFree)?;
        if held == 0 {
            holds.held.remove(&asset);
        } else {
            holds.held.insert(asset, held);
        }
        holds.lock_version = holds.lock_version.saturating_add(1);
        self.account_mut(id)?.set_free(asset, free);
        self.set_holds(id, holds);
        Ok(())
    }

    /// The market has so much more of an asset from other shards, or less.
    fn shift_abroad(&mut self, asset: AssetId, change: i128) -> Result<(), RejectCode> {
        let facts = self.asset_mut(asset)?;
        let abroad = facts.abroad.checked_add(change);
        facts.abroad = abroad.ok_or(RejectCode::Overflow)?;
        Ok(())
    }

    fn join(&mut self, parties: [AccountId; 2], joint: &Joint) -> Result<(), RejectCode> {
        let [first, second] = parties;
        self.accounts.turn_to(parties.into_iter());
        for (id, amount) in parties.into_iter().zip(joint.posts) {
            if amount > 0 {
                self.post(id, self.facts.quote, amount)?;
            }
        }
        match &joint.body {
            JointBody::Trade { legs, max_fee } => self.trade(first, second, legs, *max_fee),
            JointBody::Novate(leg) => self.novate(first, second, *leg),
        }
    }

    /// All atoms of an asset that are in the market.
    pub(super) fn present(&self, asset: AssetId) -> u128 {
        self.assets.get(&asset).map_or(0, Asset::present)
    }

    /// Requires that so much is in the market, and held for nobody. Free balances can be more: gains are paid when they are marked,
    /// losses only as far as there is quote to pay them with.
    pub(super) fn require_present(&self, asset: AssetId, amount: u128) -> Result<(), RejectCode> {
        let held = self.held.get(&asset).copied().unwrap_or(0);
        if amount > self.present(asset).saturating_sub(held) {
            return Err(RejectCode::InsufficientFree);
        }
        Ok(())
    }

    /// What is held on all accounts, by asset, from scratch.
    pub(super) fn held_from_scratch(&self) -> BTreeMap<AssetId, u128> {
        let mut sums = BTreeMap::new();
        for (asset, amount) in self.holds.values().flat_map(|holds| &holds.held) {
            let sum = sums.entry(*asset).or_insert(0_u128);
            // Parts of what is in the market.
            *sum = sum.saturating_add(*amount);
        }
        sums
    }
}

impl Abroad<'_> {
    /// The market.
    #[must_use]
    pub const fn market(&self) -> &Market {
        self.market
    }

    /// Takes the signer's number for a transaction that is good up to `last`.
    ///
    /// # Errors
    /// 2001, 2002, 2009, 1005, 9001; then nothing has changed.
    pub fn take_number(&mut self, signer: &Signer, last: Round) -> Result<(), RejectCode> {
        self.market.require_number(signer)?;
        if last < self.market.clock.round {
            return Err(RejectCode::Expired);
        }
        self.market.put_number(signer);
        Ok(())
    }

    /// Whether all was executed that a transaction of `own` depends on.
    #[must_use]
    pub fn is_executed(&self, dependencies: &[Predecessor], own: &Signer) -> bool {
        dependencies.iter().all(|of| {
            let account = self.market.account(&of.account);
            let is_past = |account: &Account| of.sequence < account.next_sequence(of.lane);
            // Its own number is taken already.
            account.is_some_and(is_past) && !own.is(of)
        })
    }

    /// Sums of an asset over the market: what can be spent one way or another, and what is held.
    #[must_use]
    pub fn totals(&self, asset: AssetId) -> (u128, u128) {
        let held = self.market.held.get(&asset).copied().unwrap_or(0);
        (self.market.present(asset).saturating_sub(held), held)
    }

    /// Holds some of a free balance.
    ///
    /// # Errors
    /// 2001, 2005.
    pub fn hold(&mut self, id: AccountId, asset: AssetId, amount: u128) -> Result<(), RejectCode> {
        self.market.account(&id).ok_or(RejectCode::NoAccount)?;
        self.market.require_present(asset, amount)?;
        self.market.change_holds(id, asset, |free, held| {
            Some((free.checked_sub(amount)?, held.checked_add(amount)?))
        })
    }

    /// Gives back what was held.
    ///
    /// # Errors
    /// 2001, 2005.
    pub fn release(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        self.market.change_holds(id, asset, |free, held| {
            Some((free.checked_add(amount)?, held.checked_sub(amount)?))
        })
    }

    /// Sends away what was held.
    ///
    /// # Errors
    /// 2001, 2005.
    pub fn send_held(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        let change = |free, held: u128| Some((free, held.checked_sub(amount)?));
        self.market.change_holds(id, asset, change)?;
        self.market.shift_abroad(asset, -signed(amount))
    }

    /// Sends away some of a free balance.
    ///
    /// # Errors
    /// 2001, 2005.
    pub fn send(&mut self, id: AccountId, asset: AssetId, amount: u128) -> Result<(), RejectCode> {
        let account = self.market.account(&id).ok_or(RejectCode::NoAccount)?;
        if account.free_of(asset) < amount {
            return Err(RejectCode::InsufficientFree);
        }
        self.market.require_present(asset, amount)?;
        self.market.debit_free(id, asset, amount)?;
        self.market.shift_abroad(asset, -signed(amount))
    }

    /// Credits a free balance with what came. Closed accounts are credited too: their owners can still send it away.
    ///
    /// # Errors
    /// 2001; 2008 and 9001 for what may not come to this market.
    pub fn receive(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        if self.market.account(&id).is_none() {
            return Err(RejectCode::NoAccount);
        }
        if !self.market.assets.contains_key(&asset) {
            return Err(RejectCode::NoAsset);
        }
        let present = self.market.present(asset).saturating_add(amount);
        if present >= ABROAD_MAX {
            return Err(RejectCode::Overflow);
        }
        self.market.credit_free(id, asset, amount)?;
        self.market.shift_abroad(asset, signed(amount))
    }

    /// Puts some of a free balance behind the account's positions, if it counts there now: it pays debt first, and ends a call that
    /// it cures. Else it stays free. Anybody may have sent it, so it ties the account to no further feed, nor closer to one that is out.
    pub fn post(&mut self, id: AccountId, asset: AssetId, amount: u128) {
        self.settle();
        let market = &*self.market;
        if let Some(terms) = market.assets.get(&asset).and_then(|of| of.collateral) {
            let feeds = market.account(&id).map(|of| market.feeds_of(of));
            let is_exposed = feeds.is_some_and(|feeds| feeds.contains(&terms.feed));
            if !is_exposed || market.require_feed(terms.feed).is_err() {
                return;
            }
        }
        let posted = self.market.post(id, asset, amount);
        if let Ok(applied) = self.market.close(posted) {
            self.applied.append(applied);
        }
    }

    /// Keeps what was done so far, whatever becomes of what follows.
    pub fn settle(&mut self) {
        self.applied.append(self.market.keep());
        self.market.add_up();
    }

    /// Carries out what two accounts do together in an atomic transaction. Margin is judged once, after all of it.
    ///
    /// # Errors
    /// As a `Post`, `Trade` or `Novate` of theirs. Then everything since [`Abroad::settle`] is taken back, and the code is among the
    /// events that stay.
    pub fn join(
        &mut self,
        transaction: Hash32,
        parties: [AccountId; 2],
        joint: &Joint,
    ) -> Result<(), RejectCode> {
        let joined = self.market.join(parties, joint);
        match self.market.close(joined) {
            Ok(applied) => {
                self.applied.append(applied);
                self.applied.events.push(Event::Decided {
                    cross: transaction,
                    is_applied: true,
                });
                self.market.add_up();
                Ok(())
            }
            Err(code) => {
                self.applied.events.push(Event::Refused {
                    order: transaction,
                    lots: 0,
                    code,
                });
                Err(code)
            }
        }
    }

    /// Ends what one transaction does, and says what that was.
    pub fn finish(mut self) -> Applied {
        self.settle();
        self.applied.add_up()
    }
}
