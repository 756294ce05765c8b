//! One commit's transactions applied to copies of the accounts they touch. The rules are SE2.

mod accounts;
mod shards;

use quorate_crossing::{Crossing, Event};
use quorate_types::limits::LANES_MAX;
use quorate_types::{
    Account, AccountId, AssetInfo, Body, Delta, Epoch, Height, Outcome, Predecessor, Receipt,
    RejectCode, Round, RulesNumber, StateKey, Transaction,
};

use crate::error::LedgerError;
use crate::passing::Passing;
use crate::peers::Content;
use crate::prepare::{Conduct, Formed, Item, Verdict};
use crate::rules::Rules;
use crate::state::{Between, Entry, Snapshot, Value};

pub(crate) use accounts::Accounts;
use accounts::{set, signed};

/// The state while a commit is executed.
pub(crate) struct Working<'a> {
    base: &'a Snapshot,
    rules: &'a Rules,
    rules_number: RulesNumber,
    leader_round: Round,
    accounts: Accounts<'a>,
    /// Collected in this commit.
    fees: u128,
    /// Of all that was ever collected, what goes to those who worked for it.
    shared: u128,
    passing: Option<Passing<'a>>,
}

/// What a commit changed.
#[derive(Default)]
pub(crate) struct Finished {
    /// The changed values, in ascending order of their keys.
    pub(crate) entries: Vec<Entry>,
    pub(crate) between: Option<Between>,
    pub(crate) events: Vec<Event>,
}

/// What a transfer changes, and the balance that each change gives.
struct Plan {
    deltas: Vec<Delta>,
    balances: [u128; CHANGES],
}

/// Changes of balances by a transfer: the amount goes and comes, and the fee goes.
const CHANGES: usize = 3;

impl<'a> Working<'a> {
    /// `rules` is the number of those that the commit is executed by.
    pub(crate) fn new(
        base: &'a Snapshot,
        crossing: Option<&'a mut Crossing>,
        leader_round: Round,
        rules: RulesNumber,
    ) -> Self {
        Self {
            base,
            rules: base.rules(),
            rules_number: rules,
            leader_round,
            accounts: Accounts::new(base, base.held().clone()),
            fees: 0,
            shared: 0,
            passing: crossing.map(Passing::new),
        }
    }

    /// Executes the transactions of one block, and adds their receipts.
    pub(crate) fn execute(&mut self, block: &[Item], receipts: &mut Vec<Receipt>) {
        let mut conduct = Conduct::new(self.rules_number);
        receipts.extend(block.iter().map(|item| self.receipt(item, &mut conduct)));
    }

    fn receipt(&mut self, item: &Item, conduct: &mut Conduct) -> Receipt {
        let (transaction, result) = match item {
            Ok(formed) => (formed.signed.id(), self.judge(formed, conduct)),
            Err((id, code)) => (*id, Err(*code)),
        };
        let outcome = match result {
            Ok(deltas) => Outcome::Applied { deltas },
            Err(code) => Outcome::Rejected { code },
        };
        Receipt {
            transaction,
            outcome,
        }
    }

    /// What the commit comes to.
    pub(crate) fn finish(mut self, height: Height) -> Result<Finished, LedgerError> {
        let sealed = self.seal(height)?;
        self.accounts.renew(height);
        let fee_asset = self.rules.fee_asset();
        // Both are parts of a supply.
        let fees = signed(self.fees).zip(signed(self.shared));
        let fees = fees.and_then(|(collected, shared)| collected.checked_sub(shared));
        let fees = fees.ok_or(LedgerError::Conservation { asset: fee_asset })?;
        let (mut entries, mut moved) = self.accounts.finish(fee_asset, fees)?;
        if fees != 0 {
            moved.entry(fee_asset).or_insert(0);
        }
        for (asset, change) in moved {
            let fees = if asset == fee_asset { fees } else { 0 };
            if (change, fees) == (0, 0) {
                continue;
            }
            let before = self.base.asset(asset);
            let after = before.and_then(|info| {
                Some(AssetInfo {
                    decimals: info.decimals,
                    supply: info.supply.checked_add_signed(change)?,
                    fees: info.fees.checked_add_signed(fees)?,
                })
            });
            entries.push(Entry {
                key: StateKey::Asset(asset),
                value: Value::Asset(after.ok_or(LedgerError::Conservation { asset })?),
            });
        }
        entries.extend(sealed.entries);
        Ok(Finished { entries, ..sealed })
    }

    /// Shares what was collected among these accounts, by how often each was at work. What is for one that does not exist, and what cannot be
    /// divided, stays for the next time.
    pub(crate) fn share_fees(&mut self, done: &[(AccountId, u32)]) {
        let asset = self.rules.fee_asset();
        let before = self.base.asset(asset).map_or(0, |info| info.fees);
        let collected = before.saturating_add(self.fees);
        let all: u128 = done.iter().map(|(_, times)| u128::from(*times)).sum();
        let each = collected.checked_div(all).unwrap_or(0);
        for (id, times) in done {
            let amount = each.saturating_mul((*times).into());
            if let Some(account) = self.accounts.get(id) {
                // Parts of one supply.
                let balance = account.free_of(asset).saturating_add(amount);
                set(&mut account.free, asset, balance);
                self.shared = self.shared.saturating_add(amount);
            }
        }
    }

    /// Applies a transaction if nothing before it in its block was false, and it is not itself.
    fn judge(&mut self, formed: &Formed, conduct: &mut Conduct) -> Result<Vec<Delta>, RejectCode> {
        let content = formed.look(conduct)?;
        if let Content::Delivery(opened) = content {
            return self.deliver(opened);
        }
        let signed = self.require_signature(formed);
        conduct.note(&signed);
        signed?;
        self.apply(&formed.signed.transaction, content)
    }

    /// That the owner of the signing account, which exists or is created, has signed.
    fn require_signature(&self, formed: &Formed) -> Result<(), RejectCode> {
        let body = &formed.signed.transaction.body;
        let owner = if let Body::CreateAccount { owner, .. } = body {
            *owner
        } else {
            let signer = body.signer().ok_or(RejectCode::BadEncoding)?;
            let signer = self.accounts.look(&signer);
            signer.ok_or(RejectCode::NoAccount)?.owner
        };
        if !Verdict::settle(formed.verified, &formed.signed, &owner) {
            return Err(RejectCode::BadSignature);
        }
        Ok(())
    }

    fn apply(
        &mut self,
        transaction: &Transaction,
        content: &Content,
    ) -> Result<Vec<Delta>, RejectCode> {
        if let Body::CreateAccount { owner, sub } = transaction.body {
            return self.create(transaction, Account::new(owner, sub));
        }
        let from = transaction.body.signer().ok_or(RejectCode::BadEncoding)?;
        match transaction.body {
            Body::Transfer { .. } | Body::OpenAccount { .. } => self.transfer(transaction, from),
            _ => self.cross(transaction, content, from),
        }
    }

    /// What a transaction costs.
    fn fee(&self, transaction: &Transaction, content: &Content) -> u128 {
        let passing = self.passing.as_ref();
        let epoch = passing.map_or(Epoch::default(), Passing::epoch);
        let now = (self.rules_number, epoch);
        self.rules.fee(&transaction.body, content, now)
    }

    fn create(
        &mut self,
        transaction: &Transaction,
        mut account: Account,
    ) -> Result<Vec<Delta>, RejectCode> {
        let id = account.id();
        if self.accounts.get(&id).is_some() {
            return Err(RejectCode::AccountExists);
        }
        if transaction.lane != 0 || transaction.sequence != 0 {
            return Err(RejectCode::BadSequence);
        }
        if transaction.valid_until_round < self.leader_round {
            return Err(RejectCode::Expired);
        }
        self.require_dependencies(transaction)?;
        if !self.rules.opens_for_nothing() {
            return Err(RejectCode::InsufficientFree);
        }
        account.lanes.insert(0, 1);
        self.accounts.open(id, account);
        self.claim(id);
        Ok(self.accounts.take_deltas())
    }

    /// That all was executed that the transaction depends on.
    fn require_dependencies(&self, transaction: &Transaction) -> Result<(), RejectCode> {
        let own = transaction.body.signer().map(|account| Predecessor {
            account,
            lane: transaction.lane,
            sequence: transaction.sequence,
        });
        let is_executed = |of: &Predecessor| {
            let account = self.accounts.look(&of.account);
            let is_past = |account: &Account| of.sequence < account.next_sequence(of.lane);
            // Its own number is taken already.
            account.is_some_and(is_past) && Some(*of) != own
        };
        if transaction.dependencies.iter().all(is_executed) {
            Ok(())
        } else {
            Err(RejectCode::DependencyMissing)
        }
    }

    /// Everything about a transfer but its signature. From the sequence number on, a rejection burns.
    fn transfer(
        &mut self,
        transaction: &Transaction,
        from: AccountId,
    ) -> Result<Vec<Delta>, RejectCode> {
        let mut fee = self.fee(transaction, &Content::Plain);
        let leader_round = self.leader_round;
        let sender = self.accounts.get(&from).ok_or(RejectCode::NoAccount)?;
        let next = take_number(sender, transaction, leader_round)?;
        sender.lanes.insert(transaction.lane, next);

        let planned = self.plan(transaction, fee);
        let charged = match &planned {
            Ok(_) => true,
            Err(_) if fee > transaction.max_fee => false,
            // An account that was not opened is not paid for.
            Err(_) => {
                fee = fee.min(self.rules.transfer_fee());
                self.charge(from, fee)
            }
        };
        if charged {
            // Cannot leave its range: fees are parts of a supply.
            self.fees = self.fees.saturating_add(fee);
        }
        let Plan { deltas, balances } = planned?;
        let opened = match transaction.body {
            Body::OpenAccount { owner, sub, .. } => Some(Account::new(owner, sub)),
            _ => None,
        };
        if let Some(account) = opened.clone() {
            self.accounts.open(account.id(), account);
        }
        for (delta, balance) in deltas.iter().zip(balances) {
            if let Some(account) = self.accounts.get(&delta.account) {
                set(&mut account.free, delta.asset, balance);
            }
        }
        let Some(account) = opened else {
            return Ok(deltas);
        };
        for delta in deltas {
            self.accounts.note(delta.account, delta.asset, delta.change);
        }
        self.claim(account.id());
        Ok(self.accounts.take_deltas())
    }

    /// What a transfer does, if it may. Changes nothing but the set of loaded accounts.
    fn plan(&mut self, transaction: &Transaction, fee: u128) -> Result<Plan, RejectCode> {
        let (from, to, asset, amount, opens) = match transaction.body {
            Body::Transfer {
                from,
                to,
                asset,
                amount,
            } => (from, to, asset, amount, false),
            Body::OpenAccount {
                from,
                owner,
                sub,
                asset,
                amount,
            } => (from, AccountId::derive(&owner, sub), asset, amount, true),
            _ => return Err(RejectCode::BadEncoding),
        };
        self.require_dependencies(transaction)?;
        if fee > transaction.max_fee {
            return Err(RejectCode::FeeCap);
        }
        if !self.rules.has_asset(asset) {
            return Err(RejectCode::NoAsset);
        }
        match (self.accounts.get(&to).is_some(), opens) {
            (false, false) => return Err(RejectCode::NoAccount),
            (true, true) => return Err(RejectCode::AccountExists),
            _ => {}
        }
        let needed = self.rules.debits(asset, amount, fee)?;
        let sender = self.accounts.get(&from).ok_or(RejectCode::NoAccount)?;
        if needed
            .iter()
            .any(|(asset, sum)| sender.free_of(*asset) < *sum)
        {
            return Err(RejectCode::InsufficientFree);
        }
        let fee_asset = self.rules.fee_asset();
        let moved = as_change(amount)?;
        let mut deltas = Vec::<Delta>::with_capacity(CHANGES);
        for (account, asset, change) in [
            (from, asset, moved.checked_neg()),
            (to, asset, Some(moved)),
            (from, fee_asset, as_change(fee)?.checked_neg()),
        ] {
            let change = change.ok_or(RejectCode::Overflow)?;
            let delta = Delta {
                account,
                asset,
                change,
            };
            match deltas.binary_search_by_key(&(account, asset), |it| (it.account, it.asset)) {
                Ok(place) => {
                    let sum = &mut deltas[place].change;
                    *sum = sum.checked_add(change).ok_or(RejectCode::Overflow)?;
                }
                Err(place) => deltas.insert(place, delta),
            }
        }
        deltas.retain(|delta| delta.change != 0);
        let mut balances = [0; CHANGES];
        for (delta, balance) in deltas.iter().zip(&mut balances) {
            let account = self.accounts.look(&delta.account);
            let free = account.map_or(0, |account| account.free_of(delta.asset));
            let after = free.checked_add_signed(delta.change);
            *balance = after.ok_or(RejectCode::Overflow)?;
        }
        Ok(Plan { deltas, balances })
    }

    /// Takes a fee from an account if it covers it, and says whether.
    fn charge(&mut self, from: AccountId, fee: u128) -> bool {
        let asset = self.rules.fee_asset();
        let Some(account) = self.accounts.get(&from) else {
            return false;
        };
        let Some(rest) = account.free_of(asset).checked_sub(fee) else {
            return false;
        };
        set(&mut account.free, asset, rest);
        true
    }
}

/// The lane's number after the transaction's, which must be the lane's next.
fn take_number(
    sender: &Account,
    transaction: &Transaction,
    leader_round: Round,
) -> Result<u64, RejectCode> {
    let lane = transaction.lane;
    if transaction.sequence != sender.next_sequence(lane) {
        return Err(RejectCode::BadSequence);
    }
    if !has_room(sender, lane) {
        return Err(RejectCode::TooManyLanes);
    }
    if transaction.valid_until_round < leader_round {
        return Err(RejectCode::Expired);
    }
    transaction
        .sequence
        .checked_add(1)
        .ok_or(RejectCode::Overflow)
}

/// Whether the account has the lane already or may open it.
pub(crate) fn has_room(account: &Account, lane: u16) -> bool {
    account.lanes.contains_key(&lane)
        || u32::try_from(account.lanes.len()).is_ok_and(|lanes| lanes < LANES_MAX)
}

fn as_change(amount: u128) -> Result<i128, RejectCode> {
    i128::try_from(amount).map_err(|_| RejectCode::Overflow)
}
