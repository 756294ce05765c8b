//! Value in, out, and between an account's two buckets.

use quorate_margin::Change;
use quorate_types::{AccountId, AssetId, Hash32, IdentityKey, RejectCode, RulesNumber, Signature};

use super::Market;
use super::journal::signed;
use super::margin::margin_code;
use super::prices::collateral_row;
use super::shift::Payer;
use crate::applied::Event;
use crate::authentic::Authenticator;
use crate::entity::Account;
use crate::limits::{SUPPLY_MAX, TURNOVER_MAX};
use crate::mutation::Mutation;
use crate::operation::DepositStatement;

impl Market {
    /// Credits a deposit, each number of a source once and in order. The bridge certifies nothing that cannot be credited:
    /// no asset that is unknown, and no more of one than may be in a market.
    pub(super) fn deposit(
        &mut self,
        statement: &DepositStatement,
        signature: &Signature,
        authenticator: &impl Authenticator,
    ) -> Result<(), RejectCode> {
        if statement.chain != self.facts.chain {
            return Err(RejectCode::WrongChain);
        }
        if statement.shard != self.facts.shard {
            return Err(RejectCode::WrongShard);
        }
        let bytes = statement.signing_bytes();
        if !authenticator.is_certified(&self.facts.bridge, &bytes, signature) {
            return Err(RejectCode::BadSignature);
        }
        let next = self.sources.get(&statement.source).copied().unwrap_or(0);
        if statement.number < next && !self.broken(Mutation::DepositTwice) {
            return Err(RejectCode::CrossReplay);
        }
        if statement.number > next {
            return Err(RejectCode::DependencyMissing);
        }
        let DepositStatement {
            owner,
            sub,
            asset,
            amount,
            ..
        } = *statement;
        self.take_in(owner, sub, asset, amount)?;
        let after = statement.number.checked_add(1);
        let after = after.ok_or(RejectCode::Overflow)?;
        self.set_source(statement.source, after.max(next));
        Ok(())
    }

    /// Credits what came from outside. Numbers come without gaps, so whatever can be credited must be: also to accounts that are not
    /// there yet, or are closed or in debt. Where it is refused (2008, 9001), nothing has changed.
    pub(super) fn take_in(
        &mut self,
        owner: IdentityKey,
        sub: u32,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        let facts = self.assets.get(&asset).ok_or(RejectCode::NoAsset)?;
        let deposited = facts.deposited.checked_add(amount);
        let deposited = deposited.filter(|ever| *ever < TURNOVER_MAX);
        let deposited = deposited.ok_or(RejectCode::Overflow)?;
        // Or anybody could use up the room for good, with the same money again and again.
        let left = if self.rules >= RulesNumber(2) {
            facts.withdrawn
        } else {
            0
        };
        let within = |total: &u128| *total < SUPPLY_MAX;
        if !within(&deposited.saturating_sub(left)) {
            return Err(RejectCode::Overflow);
        }
        // Others may have sent more than ever came in here.
        let present = self.present(asset).checked_add(amount);
        present.filter(within).ok_or(RejectCode::Overflow)?;
        self.asset_mut(asset)?.deposited = deposited;
        let account = Account::new(owner, sub);
        let id = account.id();
        if !self.accounts.contains_key(&id) {
            self.insert_account(id, account);
        }
        self.credit_free(id, asset, amount)
    }

    /// From free to collateral. Debt is paid first.
    pub(super) fn post(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        let facts = self.assets.get(&asset).ok_or(RejectCode::NoAsset)?;
        let is_quote = asset == self.facts.quote;
        if facts.collateral.is_none() && !is_quote {
            return Err(RejectCode::NoAsset);
        }
        let feed = facts.collateral.map(|collateral| collateral.feed);
        if !is_quote {
            // Its worth must be known, or the account would have no margin at all.
            self.collateral_mark(asset)?;
        }
        let account = self.require_open(id)?;
        let have = account.collateral_of(asset);
        let is_guarded = self.rules >= RulesNumber(2);
        // An atom of what has no fresh price would freeze the account, and keep it from being called.
        if let Some(feed) = feed.filter(|feed| is_guarded && !self.feeds_of(account).contains(feed))
        {
            self.require_feed(feed)?;
        }
        // Made now if it can be, so that what is out of range is refused whatever was at hand. It cannot without prices, and
        // then collateral is welcome all the same.
        let _ = self.escrow(id);
        self.debit_free(id, asset, amount)?;
        let posted = have.checked_add(amount).ok_or(RejectCode::Overflow)?;
        if is_quote {
            self.pay(id, signed(amount), Payer::Protocol)?;
        } else {
            self.account_mut(id)?.set_collateral(asset, posted);
        }
        self.carry_collateral(id, asset, have, posted)?;
        if is_guarded && self.current_escrow(id).is_none() {
            // No escrow has looked at the ranges.
            self.portfolio_of(self.require_open(id)?)?;
        }
        Ok(())
    }

    /// From collateral to free, if R stays at 0 or above.
    pub(super) fn release(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        if !self.assets.contains_key(&asset) {
            return Err(RejectCode::NoAsset);
        }
        let have = self.require_thawed(id)?.collateral_of(asset);
        // What is released whole needs no price: a remnant must not freeze the account.
        let leaves = self.rules >= RulesNumber(2) && asset != self.facts.quote && amount == have;
        if !leaves {
            self.require_fresh(&[id])?;
        }
        let rest = have.checked_sub(amount);
        let rest = rest.ok_or(RejectCode::InsufficientCollateral)?;
        let reserved = self.reserved(id).unsigned_abs();
        if asset == self.facts.quote && rest < reserved && !self.broken(Mutation::ReleaseInDoubt) {
            return Err(RejectCode::InsufficientCollateral);
        }
        let before = self.before(id)?;
        self.account_mut(id)?.set_collateral(asset, rest);
        if leaves {
            self.require_fresh(&[id])?;
        }
        self.credit_free(id, asset, amount)?;
        self.carry_collateral(id, asset, have, rest)?;
        if self.broken(Mutation::ReleaseInDoubt) {
            let account = self.account(&id).ok_or(RejectCode::NoAccount)?.clone();
            let alone = self.initial(&account)?;
            return if alone >= 0 {
                Ok(())
            } else {
                Err(RejectCode::InitialMargin)
            };
        }
        self.judge(id, &before)
    }

    /// From free to outside. What was credited to a closed account can still leave it.
    pub(super) fn withdraw(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
        destination: Hash32,
    ) -> Result<(), RejectCode> {
        if !self.assets.contains_key(&asset) {
            return Err(RejectCode::NoAsset);
        }
        self.debit_free(id, asset, amount)?;
        if self.rules >= RulesNumber(2) {
            self.require_present(asset, amount)?;
        }
        let facts = self.asset_mut(asset)?;
        let withdrawn = facts.withdrawn.checked_add(amount);
        facts.withdrawn = withdrawn.ok_or(RejectCode::Overflow)?;
        let number = self.clock.outbox_next;
        let next = number.checked_add(1).ok_or(RejectCode::Overflow)?;
        self.clock_mut().outbox_next = next;
        self.events.push(Event::Withdrawn {
            number,
            account: id,
            asset,
            amount,
            destination,
        });
        Ok(())
    }

    pub(super) fn credit_free(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        let account = self.account_mut(id)?;
        let free = account.free_of(asset).checked_add(amount);
        account.set_free(asset, free.ok_or(RejectCode::Overflow)?);
        Ok(())
    }

    pub(super) fn debit_free(
        &mut self,
        id: AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), RejectCode> {
        let account = self.account_mut(id)?;
        let free = account.free_of(asset).checked_sub(amount);
        account.set_free(asset, free.ok_or(RejectCode::InsufficientFree)?);
        Ok(())
    }

    /// Brings the account's escrow along as one asset of its collateral goes from one amount to another. What repays debt
    /// counts as posted too.
    fn carry_collateral(
        &mut self,
        id: AccountId,
        asset: AssetId,
        before: u128,
        after: u128,
    ) -> Result<(), RejectCode> {
        let change = if asset == self.facts.quote {
            Change::new(signed(after) - signed(before), &[])
        } else {
            let lots = self.margin_lots(asset, after)? - self.margin_lots(asset, before)?;
            Change::new(0, &[(collateral_row(asset), lots)])
        };
        self.carry(id, &change.map_err(margin_code)?)
    }
}
