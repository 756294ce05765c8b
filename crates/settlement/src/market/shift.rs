//! How lots and cash move: the one place where positions, entries, collateral and debt change together.

use quorate_margin::check_quantity;
use quorate_types::{AccountId, InstrumentId, RejectCode, RulesNumber};

use super::Market;
use super::journal::signed;
use crate::entity::{Account, Position, Status};

/// What an account gets of one instrument, and the cash that goes with it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    pub(super) instrument: InstrumentId,
    /// Lots received, negative if given.
    pub(super) lots: i64,
    /// Quote atoms received, negative if paid: from and to collateral for options, in the position's entry otherwise.
    pub(super) cash: i128,
}

/// How positions in an instrument are kept.
#[derive(Clone, Copy, Debug)]
pub(super) struct Manner {
    pub(super) multiplier: u32,
    /// Whether what was paid stands in entries.
    is_margined: bool,
    /// Quote atoms a lot that the long have paid in funding so far.
    index: i64,
}

/// What parts come to, in quote atoms.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moved {
    /// Into collateral, or out of it if negative.
    pub(super) paid: i128,
    /// The change of cash in margin's terms.
    pub(super) in_margin: i128,
}

impl Moved {
    /// Cash alone.
    pub(super) const fn cash(cash: i128) -> Self {
        Self {
            paid: cash,
            in_margin: cash,
        }
    }

    /// Adds what another part comes to.
    pub(super) fn add(&mut self, other: Self) -> Result<(), RejectCode> {
        let sum = |of: i128, more| of.checked_add(more).ok_or(RejectCode::Overflow);
        self.paid = sum(self.paid, other.paid)?;
        self.in_margin = sum(self.in_margin, other.in_margin)?;
        Ok(())
    }
}

/// On whose word cash leaves collateral.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Payer {
    /// The owner's: what is not there, or reserved, cannot be paid.
    Owner,
    /// The protocol's: what is not there becomes debt.
    Protocol,
}

impl Market {
    /// Gives parts to an account and `cash` besides, and hands back the change of cash in margin's terms. The account's margin will be
    /// computed anew.
    pub(super) fn shift(
        &mut self,
        id: AccountId,
        parts: &[Part],
        cash: i128,
        payer: Payer,
    ) -> Result<i128, RejectCode> {
        let mut moved = Moved::cash(cash);
        for part in parts {
            let manner = self.manner_of(part.instrument)?;
            moved.add(self.shift_part(id, part, &manner)?)?;
        }
        self.pay(id, moved.paid, payer)?;
        self.forget(id);
        Ok(moved.in_margin)
    }

    /// That an account has no more positions than it may. Governance can lower that: from rules 2 on it may keep the number that it
    /// `had`, which is worked out from what it has now.
    pub(super) fn require_room(
        &self,
        id: AccountId,
        had: impl FnOnce(&Account) -> usize,
    ) -> Result<(), RejectCode> {
        let account = self.account(&id).ok_or(RejectCode::NoAccount)?;
        let (held, most) = (
            account.positions.len(),
            self.parameters.current.positions_max,
        );
        let fits = u32::try_from(held).is_ok_and(|held| held <= most);
        if fits || (self.rules >= RulesNumber(2) && held <= had(account)) {
            return Ok(());
        }
        Err(RejectCode::TooManyPositions)
    }

    /// How positions in an instrument are kept.
    pub(super) fn manner_of(&self, id: InstrumentId) -> Result<Manner, RejectCode> {
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        Ok(Manner {
            multiplier: instrument.contract.multiplier(),
            is_margined: instrument.is_margined(),
            index: instrument.funding_index().ok_or(RejectCode::Overflow)?,
        })
    }

    /// One instrument. What it costs is left to be [paid](Self::pay).
    pub(super) fn shift_part(
        &mut self,
        id: AccountId,
        part: &Part,
        manner: &Manner,
    ) -> Result<Moved, RejectCode> {
        let change = |held| shifted(held, part, manner).ok_or(RejectCode::Overflow);
        let (paid, longs) = self.change_position(id, part.instrument, change)?;
        if longs != 0 {
            self.noted.longs.push((part.instrument, longs));
        }
        let funding = i128::from(part.lots) * i128::from(manner.index);
        let in_margin = part.cash.checked_add(funding);
        let in_margin = in_margin.ok_or(RejectCode::Overflow)?;
        Ok(Moved { paid, in_margin })
    }

    /// Pays quote atoms into collateral, or out of it if negative. Credits pay debt first.
    pub(super) fn pay(
        &mut self,
        id: AccountId,
        cash: i128,
        payer: Payer,
    ) -> Result<(), RejectCode> {
        let quote = self.facts.quote;
        if cash == 0 {
            return self.account(&id).map(|_| ()).ok_or(RejectCode::NoAccount);
        }
        let reserved = if payer == Payer::Owner && cash < 0 {
            self.reserved(id)
        } else {
            0
        };
        let round = self.clock.round;
        let account = self.account_mut(id)?;
        let have = signed(account.collateral_of(quote));
        if cash > 0 {
            return credit(account, quote, cash);
        }
        let rest = have.checked_add(cash).ok_or(RejectCode::Overflow)?;
        if payer == Payer::Owner && rest < reserved {
            return Err(RejectCode::InsufficientCollateral);
        }
        account.set_collateral(quote, u128::try_from(rest).unwrap_or(0));
        if rest < 0 {
            let debt = account.debt.checked_add(rest.unsigned_abs());
            account.debt = debt.ok_or(RejectCode::Overflow)?;
            if !matches!(account.status, Status::Liquidating { .. }) {
                account.status = Status::Liquidating { since: round };
            }
        }
        Ok(())
    }

    /// A position's entry with funding up to now.
    pub(super) fn entry_now(
        &self,
        id: InstrumentId,
        position: &Position,
    ) -> Result<i128, RejectCode> {
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        let index = instrument.funding_index().ok_or(RejectCode::Overflow)?;
        let mut settled = *position;
        settle_funding(&mut settled, index).ok_or(RejectCode::Overflow)?;
        Ok(settled.entry)
    }
}

/// A position with a part added, what is paid for it now, and how many more lots are held long. None if anything is out of
/// range.
fn shifted(
    held: Option<Position>,
    part: &Part,
    manner: &Manner,
) -> Option<(Option<Position>, (i128, i64))> {
    let mut position = held.unwrap_or(Position {
        funding_index: manner.index,
        ..Position::default()
    });
    settle_funding(&mut position, manner.index)?;
    let before = position.lots;
    let after = before.checked_add(part.lots)?;
    position.lots = check_quantity(after).ok()?;
    let mut paid = if manner.is_margined {
        position.entry = position.entry.checked_add(part.cash)?;
        0
    } else {
        part.cash
    };
    if after == 0 {
        // What was not paid out yet is due with the last lot.
        paid = paid.checked_add(position.entry)?;
    }
    let longs = after.max(0) - before.max(0);
    Some(((after != 0).then_some(position), (paid, longs)))
}

/// Credits collateral, debt first.
fn credit(
    account: &mut Account,
    quote: quorate_types::AssetId,
    cash: i128,
) -> Result<(), RejectCode> {
    let cash = cash.unsigned_abs();
    let repaid = account.debt.min(cash);
    account.debt -= repaid;
    let have = account.collateral_of(quote).checked_add(cash - repaid);
    account.set_collateral(quote, have.ok_or(RejectCode::Overflow)?);
    Ok(())
}

/// Brings funding into a position's entry: the long pay as the index rises. Whole atoms a lot, so nothing is left over.
pub(super) fn settle_funding(position: &mut Position, index: i64) -> Option<()> {
    let rise = i128::from(index) - i128::from(position.funding_index);
    let owed = i128::from(position.lots).checked_mul(rise)?;
    position.entry = position.entry.checked_sub(owed)?;
    position.funding_index = index;
    Some(())
}
