//! Fills of orders that a venue matched.

use quorate_margin::CELLS;
use quorate_types::{AccountId, Hash32, InstrumentId, RejectCode, RulesNumber};

use super::Market;
use crate::applied::{Applied, Event};
use crate::authentic::{Authenticator, Believing};
use crate::entity::{Budget, BudgetKey};
use crate::limits::FILLS_MAX;
use crate::mutation::Mutation;
use crate::operation::{Body, Fill, Leg};
use crate::prepared::Prepared;

impl Market {
    /// The venue and the fills of a batch, if each of them is judged alone: from rules 2 on.
    pub(super) fn fills_alone<'a>(
        &self,
        prepared: &Prepared<'a>,
    ) -> Option<(AccountId, &'a [Fill])> {
        let operation = &prepared.signed.operation;
        match (&operation.body, operation.signers.as_slice()) {
            (Body::FillBatch { fills, .. }, [venue]) if self.rules >= RulesNumber(2) => {
                Some((venue.account, fills))
            }
            _ => None,
        }
    }

    /// Settles what can be settled of a batch, whose number is taken: each fill is an operation of its own, and one that is
    /// refused leaves its code.
    pub(super) fn settle_fills(
        &mut self,
        venue: AccountId,
        fills: &[Fill],
        orders: &[[Hash32; 2]],
        authenticator: &impl Authenticator,
    ) -> Result<Applied, RejectCode> {
        self.require_open(venue)?;
        require_count(fills)?;
        // Honest validators let no false signature into their blocks, and one costs all no more than this.
        for (fill, orders) in fills.iter().zip(orders) {
            self.require_signed(&fill.buy, &orders[0], authenticator)?;
            self.require_signed(&fill.sell, &orders[1], authenticator)?;
        }
        let mut all = Applied::default();
        for (fill, orders) in fills.iter().zip(orders) {
            let result = self.fill(venue, fill, *orders, &Believing);
            if result.is_err() && self.broken(Mutation::RefusedFillKept) {
                let _ = self.keep();
            }
            match self.close(result) {
                Ok(applied) => all.append(applied),
                Err(code) => all.events.extend(orders.map(|order| Event::Refused {
                    order,
                    lots: fill.lots,
                    code,
                })),
            }
        }
        Ok(all.add_up())
    }

    /// A venue's next batch under the first rules: all fills or none.
    pub(super) fn fill_batch(
        &mut self,
        venue: AccountId,
        sequence: u64,
        fills: &[Fill],
        orders: &[[Hash32; 2]],
        authenticator: &impl Authenticator,
    ) -> Result<(), RejectCode> {
        let account = self.require_open(venue)?;
        if sequence != account.venue_sequence {
            return Err(RejectCode::VenueSequenceGap);
        }
        let next = sequence.checked_add(1).ok_or(RejectCode::Overflow)?;
        self.account_mut(venue)?.venue_sequence = next;
        require_count(fills)?;
        for (fill, orders) in fills.iter().zip(orders) {
            self.fill(venue, fill, *orders, authenticator)?;
        }
        Ok(())
    }

    fn fill(
        &mut self,
        venue: AccountId,
        fill: &Fill,
        orders: [Hash32; 2],
        authenticator: &impl Authenticator,
    ) -> Result<(), RejectCode> {
        let (buy, sell) = (&fill.buy.order, &fill.sell.order);
        let meet = buy.is_buy && !sell.is_buy && buy.instrument == sell.instrument;
        if !meet || fill.lots == 0 {
            return Err(RejectCode::BadEncoding);
        }
        if buy.account == sell.account {
            return Err(RejectCode::SelfTrade);
        }
        let lots = i64::try_from(fill.lots).map_err(|_| RejectCode::Overflow)?;
        let ids = [buy.account, sell.account];
        self.accounts.turn_to(ids.into_iter());
        let filled = [
            self.check_order(venue, (orders[0], &fill.buy), fill, authenticator)?,
            self.check_order(venue, (orders[1], &fill.sell), fill, authenticator)?,
        ];
        let instrument = self.require_tradable(buy.instrument, fill.price)?;
        let leg = Leg {
            instrument: buy.instrument,
            lots,
            price: fill.price,
        };
        let fee = self.fee_of(instrument, &leg)?;
        self.exchange_within_lines(venue, ids, leg, fee)?;
        for (id, fill_of) in orders.into_iter().zip(filled) {
            if !self.broken(Mutation::DuplicateFill) {
                self.set_order(id, Some(fill_of));
            }
            self.events.push(Event::Filled {
                order: id,
                lots: fill.lots,
                price: fill.price,
            });
        }
        Ok(())
    }

    /// Who granted the venue a line trades at its expense; who did not trades on margin.
    fn exchange_within_lines(
        &mut self,
        venue: AccountId,
        ids: [AccountId; 2],
        leg: Leg,
        fee: u128,
    ) -> Result<(), RejectCode> {
        let feed = self.instruments[&leg.instrument].feed;
        self.require_fresh(&ids)?;
        let before = [self.before(ids[0])?, self.before(ids[1])?];
        let cash = self.exchange(ids[0], ids[1], &[leg], fee)?;
        let sides = cash.into_iter().zip([leg.lots, -leg.lots]);
        for ((id, before), (cash, lots)) in ids.into_iter().zip(&before).zip(sides) {
            let key = BudgetKey {
                account: id,
                venue,
                feed,
            };
            if self.budgets.contains_key(&key) {
                self.draw(key, cash, (leg.instrument, lots))?;
                self.judge_drawn(id, before)?;
            } else {
                self.judge(id, before)?;
            }
        }
        Ok(())
    }

    /// Takes a fill from a line:
    ///
    /// `left' = min(granted, left + value of the fill - slope)`, which must not be negative in any cell,
    ///
    /// where the slope is the most that add-ons can rise. So a fill within its line never lowers R. All cells of the risk
    /// arrays are tested, whatever the window, so that a wider one finds lines in order.
    fn draw(
        &mut self,
        key: BudgetKey,
        cash: i128,
        (instrument, lots): (InstrumentId, i64),
    ) -> Result<(), RejectCode> {
        let budget = self.budgets.get(&key).ok_or(RejectCode::BudgetExceeded)?;
        if budget.ends.is_some_and(|ends| ends <= self.clock.round) {
            return Err(RejectCode::BudgetExceeded);
        }
        let facts = self.instruments.get(&instrument);
        let facts = facts.ok_or(RejectCode::NoInstrument)?;
        let funding = facts.funding_index().ok_or(RejectCode::Overflow)?;
        let mut values = [cash; CELLS];
        for (value, cell) in values.iter_mut().zip(self.cells_of(instrument)?) {
            *value += i128::from(lots) * (i128::from(*cell) - i128::from(funding));
        }
        let add_on = &facts.add_on;
        let rates = [add_on.short_per_lot, add_on.per_lot, add_on.large_per_lot];
        let rate: i128 = rates.into_iter().map(i128::from).sum();
        let slope = rate * i128::from(lots.unsigned_abs());
        let granted = super::journal::signed(budget.granted);
        let mut left = Vec::with_capacity(CELLS);
        for (before, value) in budget.left.iter().zip(&values) {
            let after = super::journal::signed(*before) + value - slope;
            let after = u128::try_from(after.min(granted));
            left.push(after.map_err(|_| RejectCode::BudgetExceeded)?);
        }
        let drawn = Budget {
            left,
            ..budget.clone()
        };
        self.set_line(key, drawn)
    }
}

fn require_count(fills: &[Fill]) -> Result<(), RejectCode> {
    let count = u32::try_from(fills.len()).unwrap_or(u32::MAX);
    if fills.is_empty() || count > FILLS_MAX {
        return Err(RejectCode::BadEncoding);
    }
    Ok(())
}
