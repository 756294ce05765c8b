//! The end of an insolvent account: insurance pays first, then those on the other side of its positions.

use std::cmp::Reverse;

use quorate_margin::mul_div_floor;
use quorate_types::{AccountId, InstrumentId, RejectCode, RulesNumber};

use super::Market;
use super::journal::signed;
use super::shift::{Part, Payer};
use crate::applied::Event;
use crate::entity::{Account, Status};
use crate::limits::REDUCED_MAX;
use crate::mutation::Mutation;
use crate::operation::NamedRound;

/// Parts of one, for ranks.
const RANK_SCALE: i128 = 1_000_000;

/// A position's instrument and lots, and what it counts for when a loss is spread.
type Weighed = (InstrumentId, i64, i128);

/// One position of an absorbed account, while it is closed.
struct Closing {
    account: AccountId,
    instrument: InstrumentId,
    /// Lots that are left, negative if short.
    lots: i64,
    /// What is left of the loss that goes with them, in quote atoms.
    share: i128,
    /// Against how many it was closed, and what they bore.
    reduced: usize,
    shared: i128,
}

fn total(weights: &[Weighed]) -> Result<i128, RejectCode> {
    let mut weights = weights.iter();
    let sum = weights.try_fold(0_i128, |sum, (_, _, weight)| sum.checked_add(*weight));
    sum.ok_or(RejectCode::Overflow)
}

impl Market {
    /// Closes an account that is worth less than nothing after an auction that nobody ended.
    ///
    /// 1. Insurance pays what is missing to nothing, as far as it has.
    /// 2. Its positions are closed at the mark against those on the other side, who have most at stake for what they own
    ///    first; what insurance could not pay is spread over them in proportion to what is closed, which makes it the
    ///    account's bankruptcy price that they are closed at. Nobody pays more than it has above maintenance margin, and
    ///    nobody without a position on the other side pays at all.
    /// 3. What is left is the account's debt, for insurance to pay when it can.
    ///
    /// From rules 2 on insurance pays for the part of the positions that was closed. An account that keeps some stays insolvent, and is
    /// absorbed further; made whole, it would keep what they gain and be paid again what they lose. SE14 has the order in which others
    /// are taken then.
    pub(super) fn absorb(
        &mut self,
        id: AccountId,
        rounds: &[NamedRound],
    ) -> Result<(), RejectCode> {
        let account = self.require_open(id)?;
        self.require_unsettled(account)?;
        // Whether it is insolvent at all shows with the settlement price.
        if account
            .positions
            .keys()
            .any(|id| self.awaits_settlement(*id))
        {
            return Err(RejectCode::NotSettled);
        }
        self.require_rounds(account, rounds)?;
        let account = account.clone();
        let since = self.auction_since(&account);
        let since = since.ok_or(RejectCode::GraceRunning)?;
        let rounds = self.parameters.current.auction_rounds;
        if since.forward(rounds) > self.clock.round {
            return Err(RejectCode::GraceRunning);
        }
        if self.equity(&account)? >= 0 {
            return Err(RejectCode::NotInsolvent);
        }
        if self.upper_bound(id)? >= 0 {
            return Err(RejectCode::NotCallable);
        }
        self.account_mut(id)?.status = Status::Liquidating { since };
        let is_gradual = self.rules >= RulesNumber(2);
        if !is_gradual {
            self.seize(id)?;
        }
        let missing = self.missing(id)?;
        let mut insurance = self.insurance().min(missing);
        let weights = self.weights(id)?;
        if !is_gradual {
            self.insure(id, insurance)?;
        }
        let shared = self.reduce_others(id, &weights, missing - insurance)?;
        if is_gradual {
            let (all, open) = (total(&weights)?, total(&self.weights(id)?)?);
            if open > 0 {
                let for_closed = mul_div_floor(insurance, all - open, all);
                insurance = for_closed.ok_or(RejectCode::Overflow)?;
            }
            self.insure(id, insurance)?;
        }
        if self.broken(Mutation::LossToBystander) {
            self.charge_bystander(id)?;
        }
        self.forget(id);
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        self.events.push(Event::Absorbed {
            account: id,
            insurance: insurance.unsigned_abs(),
            shared: shared.unsigned_abs(),
            left: account.debt,
        });
        Ok(())
    }

    fn insure(&mut self, id: AccountId, amount: i128) -> Result<(), RejectCode> {
        self.asset_mut(self.facts.quote)?.insurance -= amount.unsigned_abs();
        self.pay(id, amount, Payer::Protocol)
    }

    /// Insurance takes all collateral but the quote asset, and can never sell it. Later rules leave it to liquidators.
    fn seize(&mut self, id: AccountId) -> Result<(), RejectCode> {
        let quote = self.facts.quote;
        let account = self.account_mut(id)?;
        let seized: Vec<_> = account
            .collateral
            .iter()
            .filter(|(asset, _)| **asset != quote)
            .map(|(asset, amount)| (*asset, *amount))
            .collect();
        for (asset, amount) in seized {
            self.account_mut(id)?.set_collateral(asset, 0);
            let facts = self.asset_mut(asset)?;
            let insurance = facts.insurance.checked_add(amount);
            facts.insurance = insurance.ok_or(RejectCode::Overflow)?;
        }
        Ok(())
    }

    /// What an account lacks to be worth nothing, in quote atoms.
    fn missing(&self, id: AccountId) -> Result<i128, RejectCode> {
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        Ok(self.equity(account)?.min(0).saturating_neg())
    }

    fn weights(&self, id: AccountId) -> Result<Vec<Weighed>, RejectCode> {
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let mut weights = Vec::with_capacity(account.positions.len());
        for (instrument, position) in &account.positions {
            // An atom more, so that what is worth nothing has a weight.
            let value = self.marked(*instrument, position.lots)?;
            weights.push((*instrument, position.lots, value.abs().saturating_add(1)));
        }
        Ok(weights)
    }

    /// Closes the account's positions against the other side, which bears `loss` as far as it can. Gives what it bore.
    fn reduce_others(
        &mut self,
        id: AccountId,
        weights: &[Weighed],
        loss: i128,
    ) -> Result<i128, RejectCode> {
        let mut weight_left = total(weights)?;
        let (mut left, mut shared) = (loss, 0);
        for &(instrument, lots, weight) in weights {
            let share = mul_div_floor(left, weight, weight_left).ok_or(RejectCode::Overflow)?;
            weight_left -= weight;
            // The last weight is all that is left, so that its share is too.
            let borne = self.reduce_in(id, instrument, lots, share)?;
            left -= self.assigned(share, borne);
            shared += borne;
        }
        Ok(shared)
    }

    /// How much of a loss is no longer for those who come next. Under rules 1 they get what somebody does not bear, so that one lot can
    /// be left with all of it.
    fn assigned(&self, share: i128, borne: i128) -> i128 {
        if self.rules >= RulesNumber(2) {
            share
        } else {
            borne
        }
    }

    /// Closes one position against the other side, which bears `share` as far as it can. Gives what it bore.
    fn reduce_in(
        &mut self,
        id: AccountId,
        instrument: InstrumentId,
        lots: i64,
        share: i128,
    ) -> Result<i128, RejectCode> {
        let mut closing = Closing {
            account: id,
            instrument,
            lots,
            share,
            reduced: 0,
            shared: 0,
        };
        let mut others = self.other_side(id, instrument, lots)?;
        if self.rules < RulesNumber(2) {
            others.truncate(REDUCED_MAX);
        } else {
            // Half of the places go by rank, to those who can pay for closing. The others go by size, and to anybody: else accounts of
            // one lot each, or without quote, could keep the position open.
            let mut later = Vec::new();
            for other in others {
                let is_wanted = closing.lots != 0 && closing.reduced < REDUCED_MAX / 2;
                if !(is_wanted && self.reduce(&mut closing, other, false)?) {
                    later.push(other);
                }
            }
            later.sort_unstable_by_key(|&(other, held)| (Reverse(held), other));
            others = later;
        }
        for other in others {
            if closing.lots == 0 || closing.reduced == REDUCED_MAX {
                break;
            }
            self.reduce(&mut closing, other, self.rules >= RulesNumber(2))?;
        }
        Ok(closing.shared)
    }

    /// Closes as much as can be against one who holds so many lots on the other side, unless it is passed over. One that `may_owe` is
    /// left with debt for what it cannot pay, as at an expiry.
    fn reduce(
        &mut self,
        closing: &mut Closing,
        (other, held): (AccountId, u64),
        may_owe: bool,
    ) -> Result<bool, RejectCode> {
        let (instrument, left) = (closing.instrument, closing.lots.unsigned_abs());
        let size = left.min(held);
        let closed = i64::try_from(size).map_err(|_| RejectCode::Overflow)? * closing.lots.signum();
        // The most that its part can be, rounded up.
        let wanted = mul_div_floor(-closing.share, i128::from(size), i128::from(left));
        let wanted = -wanted.ok_or(RejectCode::Overflow)?;
        let Some(room) = self.room(other, instrument, closed, may_owe)? else {
            return Ok(false);
        };
        let borne = wanted.min(room);
        let cash = self.marked(instrument, closed)?;
        let given = Part {
            instrument,
            lots: -closed,
            cash,
        };
        let taken = Part {
            instrument,
            lots: closed,
            cash: -cash,
        };
        self.shift(closing.account, &[given], borne, Payer::Protocol)?;
        self.shift(other, &[taken], -borne, Payer::Protocol)?;
        closing.reduced += 1;
        closing.lots -= closed;
        closing.share -= self.assigned(wanted, borne);
        closing.shared += borne;
        Ok(true)
    }

    /// Who holds the opposite of `lots`, and how many: those first whose position is largest for what they are worth; then by id.
    fn other_side(
        &self,
        id: AccountId,
        instrument: InstrumentId,
        lots: i64,
    ) -> Result<Vec<(AccountId, u64)>, RejectCode> {
        let mut ranked = Vec::new();
        let first = (instrument, AccountId([0; 32]));
        let holders = self.holders.range(first..);
        for (_, other) in holders.take_while(|(held, _)| *held == instrument) {
            let Some(account) = self.account(other) else {
                continue;
            };
            let held = account.lots_of(instrument);
            if *other == id || held.signum() != -lots.signum() {
                continue;
            }
            let stake = self.marked(instrument, held)?.abs();
            let worth = self.equity(account)?;
            // Closed at the mark, it would leave its whole deficit to those who are opposite the rest of its positions.
            if worth < 0 && self.rules >= RulesNumber(2) {
                continue;
            }
            let rank = mul_div_floor(stake, RANK_SCALE, worth.max(1)).unwrap_or(i128::MAX);
            ranked.push((Reverse(rank), (*other, held.unsigned_abs())));
        }
        ranked.sort_unstable();
        Ok(ranked.into_iter().map(|(_, other)| other).collect())
    }

    /// What somebody on the other side can bear beyond closing `lots` at the mark: what it has above maintenance margin, and
    /// no more than the collateral that closing leaves it. None if it is passed over.
    fn room(
        &mut self,
        other: AccountId,
        instrument: InstrumentId,
        lots: i64,
        may_owe: bool,
    ) -> Result<Option<i128>, RejectCode> {
        let account = self.account(&other).ok_or(RejectCode::NoAccount)?;
        let paid = self.paid_when_closed(account, instrument, lots)?;
        let have = signed(account.collateral_of(self.facts.quote)) - signed(account.debt);
        let rest = have
            .saturating_add(paid)
            .saturating_sub(self.reserved(other));
        let is_closed = rest >= 0 || may_owe;
        // From rules 2 on any number are passed over, which must be cheap; and so is one that is beyond the range of margin.
        let passes_over = self.rules >= RulesNumber(2);
        if !is_closed && passes_over {
            return Ok(None);
        }
        match self.maintenance(&account.clone()) {
            Err(RejectCode::Overflow) if passes_over => Ok(None),
            above => Ok(is_closed.then_some(rest.clamp(0, above?.max(0)))),
        }
    }

    /// What goes to collateral, or comes from it if negative, when an account gets `lots` at the mark.
    fn paid_when_closed(
        &self,
        account: &Account,
        instrument: InstrumentId,
        lots: i64,
    ) -> Result<i128, RejectCode> {
        let cash = self.marked(instrument, lots)?.saturating_neg();
        let facts = self.instruments.get(&instrument);
        if !facts.ok_or(RejectCode::NoInstrument)?.is_margined() {
            return Ok(cash);
        }
        match account.positions.get(&instrument) {
            Some(position) if position.lots.checked_add(lots) == Some(0) => {
                let entry = self.entry_now(instrument, position)?;
                entry.checked_add(cash).ok_or(RejectCode::Overflow)
            }
            _ => Ok(0),
        }
    }

    /// A deliberate defect: somebody without positions pays an atom.
    fn charge_bystander(&mut self, id: AccountId) -> Result<(), RejectCode> {
        let quote = self.facts.quote;
        let bystander = self.accounts.iter().find(|(_, slot)| {
            slot.account.positions.is_empty() && slot.account.collateral_of(quote) > 0
        });
        if let Some(bystander) = bystander.map(|(other, _)| *other) {
            self.pay(bystander, -1, Payer::Protocol)?;
            self.forget(bystander);
            self.pay(id, 1, Payer::Protocol)?;
        }
        Ok(())
    }
}
