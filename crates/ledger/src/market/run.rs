//! Carries out what a commit's blocks ask of a market, one thing after another.

use quorate_crossing::Crossing;
use quorate_settlement::{Applied, Context, Market, Signer};
use quorate_types::{
    AccountId, AssetId, Height, Outcome, PagedSet, Receipt, RejectCode, RulesNumber, Transaction,
    TransactionId,
};

use super::accounts::MarketAccounts;
use super::prepare::{MarketBlock, PreparedOperation};
use super::{MarketRules, Prepared, changes};
use crate::error::LedgerError;
use crate::ledger::Executed;
use crate::passing::Passing;
use crate::peers::Content;
use crate::prepare::{Conduct, Formed, Item, Verdict};
use crate::rules::Rules;
use crate::state::{Between, Entry};

/// Operations whose accounts the market looks at together before their turn.
const AHEAD: usize = 16;

/// Where a commit stands.
#[derive(Clone, Copy)]
pub(crate) struct Place {
    pub(crate) context: Context,
    pub(crate) height: Height,
    pub(crate) rules: RulesNumber,
}

/// Carries out a commit's blocks, in order, and ends the round.
pub(crate) fn execute(
    market: &mut Market,
    place: Place,
    blocks: &[MarketBlock],
    (rules, of): (&Rules, &MarketRules),
    crossing: Option<&mut Crossing>,
) -> Result<Executed, LedgerError> {
    market.set_rules(place.rules);
    let before = crossing.is_some().then(|| issued(market, rules));
    let mut run = Run {
        market,
        place,
        rules,
        of,
        done: PagedSet::new(),
        passing: crossing.map(Passing::new),
    };
    if let Some(passing) = &mut run.passing {
        passing.enter(place.context.epoch)?;
    }
    let mut receipts = Vec::new();
    for block in blocks {
        run.block(block, &mut receipts);
    }
    let Run {
        market, passing, ..
    } = run;
    market.end_of_block(place.context);
    let mut executed = Executed {
        receipts,
        ..Executed::default()
    };
    (executed.entries, executed.removed) = changes(market);
    let (Some(mut passing), Some(before)) = (passing, before) else {
        return Ok(executed);
    };
    for (now, then) in issued(market, rules).into_iter().zip(before) {
        // Neither ever shrinks.
        let minted = now.deposited.saturating_sub(then.deposited);
        let burned = now.withdrawn.saturating_sub(then.withdrawn);
        if (minted, burned) != (0, 0) {
            passing.issue(now.asset, minted, burned)?;
        }
    }
    let passed = passing.seal(&MarketAccounts::new(market), place.height)?;
    let (gone, written): (Vec<_>, Vec<_>) = passed.entries.into_iter().partition(Entry::is_gone);
    executed.entries.extend(written);
    executed.entries.sort_unstable_by_key(|entry| entry.key);
    executed
        .removed
        .extend(gone.into_iter().map(|entry| entry.key));
    executed.events = passed.events;
    executed.between = Some(Between::of_market(passed.sealed));
    Ok(executed)
}

/// What came from outside all shards since genesis, and what went there.
struct Issued {
    asset: AssetId,
    deposited: u128,
    withdrawn: u128,
}

fn issued(market: &Market, rules: &Rules) -> Vec<Issued> {
    let issued = |asset| {
        let facts = market.asset(asset)?;
        Some(Issued {
            asset,
            deposited: facts.deposited,
            withdrawn: facts.withdrawn,
        })
    };
    rules.assets().filter_map(issued).collect()
}

/// A market while a commit is carried out.
struct Run<'a> {
    market: &'a mut Market,
    place: Place,
    rules: &'a Rules,
    of: &'a MarketRules,
    /// What anybody may ask for is done once a round for each account, from rules 2 on.
    done: PagedSet<(&'static str, AccountId)>,
    passing: Option<Passing<'a>>,
}

impl Run<'_> {
    fn block(&mut self, block: &MarketBlock, receipts: &mut Vec<Receipt>) {
        let mut conduct = Conduct::new(self.place.rules);
        let mut operations = block.operations.as_slice();
        let mut transactions = block.transactions.iter();
        for order in block.order.chunks(AHEAD) {
            let count = order.iter().filter(|is_operation| **is_operation).count();
            let (next, rest) = operations.split_at(count);
            operations = rest;
            let prepared = next.iter().flat_map(|of| &of.content);
            self.market.look_ahead(prepared.map(Prepared::signed));
            let mut next = next.iter();
            for is_operation in order {
                let (id, applied) = if *is_operation {
                    let Some(operation) = next.next() else { break };
                    (operation.id, self.operate(operation, &mut conduct))
                } else {
                    let Some(item) = transactions.next() else {
                        break;
                    };
                    self.transact(item, &mut conduct)
                };
                receipts.push(Receipt {
                    transaction: id,
                    outcome: outcome(applied),
                });
            }
        }
    }

    fn operate(
        &mut self,
        operation: &PreparedOperation,
        conduct: &mut Conduct,
    ) -> Result<Applied, RejectCode> {
        let prepared = operation.content.as_ref().map_err(|code| *code)?;
        conduct.require(false)?;
        let body = &prepared.signed().operation.body;
        let asked = body.asked_of().map(|account| (body.name(), account));
        if asked.is_some_and(|asked| self.done.contains(&asked)) {
            return Err(RejectCode::DoneAlready);
        }
        let opened = body.opens();
        let opened = opened.filter(|id| self.passing.is_some() && !self.has(id));
        let verified = prepared.verified(&self.of.cryptography);
        let context = self.place.context;
        let applied = (self.market).apply_with(context, prepared.signed(), &verified);
        conduct.note(&applied);
        let is_once = applied.is_ok() && self.place.rules >= RulesNumber(2);
        self.done.extend(asked.filter(|_| is_once));
        let applied = applied?;
        Ok(match (opened, &mut self.passing) {
            (Some(id), Some(passing)) => {
                let mut accounts = MarketAccounts::new(self.market);
                passing.claim(&mut accounts, id, self.rules.assets());
                applied.and(accounts.finish())
            }
            _ => applied,
        })
    }

    fn has(&self, account: &AccountId) -> bool {
        self.market.account(account).is_some()
    }

    /// A transaction that concerns other shards, with its id.
    fn transact(
        &mut self,
        item: &Item,
        conduct: &mut Conduct,
    ) -> (TransactionId, Result<Applied, RejectCode>) {
        match item {
            Ok(formed) => (formed.signed.id(), self.pass(formed, conduct)),
            Err((id, code)) => (*id, Err(*code)),
        }
    }

    fn pass(&mut self, formed: &Formed, conduct: &mut Conduct) -> Result<Applied, RejectCode> {
        let content = formed.look(conduct)?;
        let transaction = &formed.signed.transaction;
        let signer = transaction.body.signer();
        if let Some(signer) = signer {
            let account = self.market.account(&signer);
            let owner = account.map(|account| account.owner);
            let signed = owner.ok_or(RejectCode::NoAccount).and_then(|owner| {
                let is_signed = Verdict::settle(formed.verified, &formed.signed, &owner);
                is_signed.then_some(()).ok_or(RejectCode::BadSignature)
            });
            conduct.note(&signed);
            signed?;
        }
        self.market.advance(self.place.context);
        let mut accounts = MarketAccounts::new(self.market);
        let passing = self.passing.as_mut().ok_or(RejectCode::NoShard)?;
        let passed = match (content, signer) {
            (Content::Delivery(opened), _) => passing.deliver(&mut accounts, opened),
            (content, Some(signer)) => take_number(&mut accounts, signer, transaction)
                .and_then(|()| passing.operate(&mut accounts, transaction, content, self.rules)),
            (_, None) => Err(RejectCode::BadEncoding),
        };
        let applied = accounts.finish();
        passed.map(|()| applied)
    }
}

/// Takes the transaction's number, and sees to what it depends on.
fn take_number(
    accounts: &mut MarketAccounts<'_>,
    account: AccountId,
    transaction: &Transaction,
) -> Result<(), RejectCode> {
    let signer = Signer {
        account,
        lane: transaction.lane,
        sequence: transaction.sequence,
    };
    let market = &mut accounts.0;
    market.take_number(&signer, transaction.valid_until_round)?;
    if market.is_executed(&transaction.dependencies, &signer) {
        Ok(())
    } else {
        Err(RejectCode::DependencyMissing)
    }
}

fn outcome(applied: Result<Applied, RejectCode>) -> Outcome {
    match applied {
        Ok(applied) => Outcome::Market {
            deltas: applied.deltas,
            events: applied.events,
        },
        Err(code) => Outcome::Rejected { code },
    }
}
