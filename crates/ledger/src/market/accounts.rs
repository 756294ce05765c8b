//! A market's free balances, as what passes between shards sees them.

use quorate_crossing::{Accounts, AccountsError, AtomicId, Operation};
use quorate_settlement::{Abroad, Applied, Holds, Joint, Market};
use quorate_types::{AccountId, AssetId, Decode, RejectCode};

/// The money of a market, for as long as one transaction takes.
pub(super) struct MarketAccounts<'a>(pub(super) Abroad<'a>);

impl<'a> MarketAccounts<'a> {
    pub(super) fn new(market: &'a mut Market) -> Self {
        Self(market.abroad())
    }

    /// Ends the transaction, and says what it did.
    pub(super) fn finish(self) -> Applied {
        self.0.finish()
    }

    fn held(&self, account: &AccountId, asset: AssetId) -> u128 {
        let holds = self.0.market().holds(account);
        holds.map_or(0, |holds| holds.held_of(asset))
    }
}

/// Why a market refused to move `amount`, of which there was so much.
fn refusal(
    code: RejectCode,
    account: AccountId,
    asset: AssetId,
    (available, amount): (u128, u128),
) -> AccountsError {
    match code {
        RejectCode::NoAccount => AccountsError::Missing { account },
        RejectCode::InsufficientFree => AccountsError::Funds {
            account,
            asset,
            available,
            amount,
        },
        _ => AccountsError::Supply { asset },
    }
}

impl Accounts for MarketAccounts<'_> {
    fn exists(&self, account: &AccountId) -> bool {
        self.0.market().account(account).is_some()
    }

    fn available(&self, account: &AccountId, asset: AssetId) -> u128 {
        let account = self.0.market().account(account);
        account.map_or(0, |account| account.free_of(asset))
    }

    fn lock_version(&self, account: &AccountId) -> u64 {
        let holds = self.0.market().holds(account);
        holds.map_or(0, |Holds { lock_version, .. }| *lock_version)
    }

    fn hold(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let there = (self.available(account, asset), amount);
        let held = self.0.hold(*account, asset, amount);
        held.map_err(|code| refusal(code, *account, asset, there))
    }

    fn release(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let there = (self.held(account, asset), amount);
        let released = self.0.release(*account, asset, amount);
        released.map_err(|code| refusal(code, *account, asset, there))
    }

    fn debit_held(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let there = (self.held(account, asset), amount);
        let sent = self.0.send_held(*account, asset, amount);
        sent.map_err(|code| refusal(code, *account, asset, there))
    }

    fn debit(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let there = (self.available(account, asset), amount);
        let sent = self.0.send(*account, asset, amount);
        sent.map_err(|code| refusal(code, *account, asset, there))
    }

    fn credit(
        &mut self,
        account: &AccountId,
        asset: AssetId,
        amount: u128,
    ) -> Result<(), AccountsError> {
        let received = self.0.receive(*account, asset, amount);
        received.map_err(|code| refusal(code, *account, asset, (0, amount)))
    }

    fn post(&mut self, account: &AccountId, asset: AssetId, amount: u128) {
        self.0.post(*account, asset, amount);
    }

    fn operate<T>(
        &mut self,
        transaction: AtomicId,
        operation: &Operation,
        legs: impl FnOnce(&mut Self) -> T,
    ) -> Option<T> {
        let joint = Joint::from_bytes(&operation.body).ok()?;
        self.0.settle();
        let done = legs(self);
        let parties = operation.parties.map(|party| party.account());
        let joined = self.0.join(transaction.0, parties, &joint);
        joined.is_ok().then_some(done)
    }

    fn spendable(&self, asset: AssetId) -> u128 {
        self.totals(asset).0
    }

    /// Whatever is in the market counts as available but for what is held: also collateral, insurance and fees.
    fn totals(&self, asset: AssetId) -> (u128, u128) {
        self.0.totals(asset)
    }
}
