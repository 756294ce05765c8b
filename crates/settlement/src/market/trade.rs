//! Trades between two accounts, and positions handed over.

use quorate_margin::{Change, SCALE, Transfer, check_price, fee, value_numerator};
use quorate_types::{AccountId, InstrumentId, PagedMap, RejectCode};

use super::judge::Before;
use super::margin::{escrow_code, margin_code};
use super::shift::{Moved, Part, Payer};
use super::{Market, is_over};
use crate::entity::{Account, Instrument, Life};
use crate::limits::TRADE_LEGS_MAX;
use crate::mutation::Mutation;
use crate::operation::Leg;

impl Market {
    /// A trade of all legs, or none: delivery against payment. Both owners signed the same terms.
    pub(super) fn trade(
        &mut self,
        first: AccountId,
        second: AccountId,
        legs: &[Leg],
        max_fee: u128,
    ) -> Result<(), RejectCode> {
        let count = u32::try_from(legs.len()).unwrap_or(u32::MAX);
        if legs.is_empty() || count > TRADE_LEGS_MAX {
            return Err(RejectCode::BadEncoding);
        }
        let mut total = 0_u128;
        for leg in legs {
            let instrument = self.require_tradable(leg.instrument, leg.price)?;
            total = total
                .checked_add(self.fee_of(instrument, leg)?)
                .ok_or(RejectCode::Overflow)?;
        }
        if total > max_fee {
            return Err(RejectCode::FeeCap);
        }
        for id in [first, second] {
            self.require_open(id)?;
        }
        self.require_fresh(&[first, second])?;
        let before = [self.before(first)?, self.before(second)?];
        self.exchange(first, second, legs, total)?;
        self.judge_both([first, second], &before)
    }

    /// A position goes from one account to another at a price, without a fee. What the first signer keeps is no larger than
    /// what it had, on the same side.
    pub(super) fn novate(
        &mut self,
        from: AccountId,
        to: AccountId,
        leg: Leg,
    ) -> Result<(), RejectCode> {
        self.require_tradable(leg.instrument, leg.price)?;
        for id in [from, to] {
            self.require_thawed(id)?;
        }
        self.require_fresh(&[from, to])?;
        let held = self
            .account(&from)
            .map_or(0, |account| account.lots_of(leg.instrument));
        let is_part =
            leg.lots.signum() == held.signum() && leg.lots.unsigned_abs() <= held.unsigned_abs();
        if leg.lots == 0 || !is_part {
            return Err(RejectCode::ReduceOnly);
        }
        let before = [self.before(from)?, self.before(to)?];
        self.exchange(to, from, &[leg], 0)?;
        self.judge_both([from, to], &before)
    }

    fn judge_both(&mut self, ids: [AccountId; 2], before: &[Before; 2]) -> Result<(), RejectCode> {
        for (id, before) in ids.into_iter().zip(before) {
            self.judge(id, before)?;
        }
        Ok(())
    }

    /// Moves legs' lots to the first account and what they cost to the second, and a fee from each. What flooring leaves
    /// over goes to dust. Escrows come along. Gives both changes of cash in margin's terms.
    pub(super) fn exchange(
        &mut self,
        first: AccountId,
        second: AccountId,
        legs: &[Leg],
        fee: u128,
    ) -> Result<[i128; 2], RejectCode> {
        let debit = i128::try_from(fee).map_err(|_| RejectCode::Overflow)?;
        let mut moved = [Moved::cash(-debit); 2];
        for leg in legs {
            let manner = self.manner_of(leg.instrument)?;
            let transfer = self.transfer_of(leg, manner.multiplier)?;
            let gets = Part {
                instrument: leg.instrument,
                lots: leg.lots,
                cash: transfer.payer,
            };
            let gives = Part {
                instrument: leg.instrument,
                lots: leg.lots.checked_neg().ok_or(RejectCode::Overflow)?,
                cash: transfer.receiver,
            };
            moved[0].add(self.shift_part(first, &gets, &manner)?)?;
            moved[1].add(self.shift_part(second, &gives, &manner)?)?;
            if !self.broken(Mutation::DustLost) {
                self.noted.dust += transfer.dust;
            }
        }
        self.noted.fees += fee.checked_mul(2).ok_or(RejectCode::Overflow)?;
        for ((id, moved), sign) in [first, second].into_iter().zip(moved).zip([1, -1]) {
            self.pay(id, moved.paid, Payer::Owner)?;
            if legs.iter().any(|leg| leg.lots != 0) {
                self.require_room(id, |account| positions_before(account, legs, sign))?;
            }
            self.carry_legs(id, moved.in_margin, legs, sign)?;
        }
        for leg in legs {
            self.require_cap(leg.instrument)?;
        }
        Ok(moved.map(|moved| moved.in_margin))
    }

    /// Brings an account's escrow along with legs, as the side with this sign sees them.
    fn carry_legs(
        &mut self,
        id: AccountId,
        cash: i128,
        legs: &[Leg],
        sign: i64,
    ) -> Result<(), RejectCode> {
        if let [leg] = legs
            && leg.lots != 0
        {
            let Some(escrow) = self.current_escrow(id) else {
                return Ok(());
            };
            let applied = escrow.apply_leg(cash, leg.instrument, sign * leg.lots);
            return applied.map_err(escrow_code);
        }
        let legs = legs.iter().map(|leg| (leg.instrument, sign * leg.lots));
        let change = Change::new(cash, &legs.collect::<Vec<_>>());
        self.carry(id, &change.map_err(margin_code)?)
    }

    /// What a leg's price moves from the first account to the second, in whole quote atoms.
    fn transfer_of(&self, leg: &Leg, multiplier: u32) -> Result<Transfer, RejectCode> {
        let exact = value_numerator(leg.lots, multiplier, leg.price);
        let mut transfer = Transfer::of(exact.map_err(|_| RejectCode::Overflow)?);
        if self.broken(Mutation::RoundUp) {
            transfer.receiver += transfer.dust;
        }
        Ok(transfer)
    }

    /// The fee of one side, in quote atoms, rounded up.
    pub(super) fn fee_of(&self, instrument: &Instrument, leg: &Leg) -> Result<u128, RejectCode> {
        let multiplier = instrument.contract.multiplier();
        let rate = self.parameters.current.fee_ppm;
        let atoms = fee(leg.lots, multiplier, leg.price, rate);
        atoms
            .ok()
            .and_then(|atoms| u128::try_from(atoms).ok())
            .ok_or(RejectCode::Overflow)
    }

    /// The instrument, if it trades now, and at this price.
    pub(super) fn require_tradable(
        &self,
        id: InstrumentId,
        price: i64,
    ) -> Result<&Instrument, RejectCode> {
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        let late = is_over(instrument, self.clock.now_ms) || instrument.life > Life::Trading;
        if late && !self.broken(Mutation::TradeAfterExpiry) {
            return Err(RejectCode::InstrumentExpired);
        }
        if instrument.life == Life::Listed {
            return Err(RejectCode::NotTrading);
        }
        check_price(price).map_err(|_| RejectCode::Overflow)?;
        if price % instrument.tick != 0 {
            return Err(RejectCode::Tick);
        }
        let spot = self.require_feed(instrument.feed)?.price;
        let mark = i128::from(self.mark_as(id, instrument)?);
        // Per lot, in quote atoms times the scale. The band counts in parts of the underlying's price, for an option may be
        // worth next to nothing.
        let multiplier = i128::from(instrument.contract.multiplier());
        let away = multiplier * i128::from(price) - mark * SCALE;
        // Below 2^(32 + 47 + 32).
        let band_bp = i128::from(self.parameters.current.trade_band_bp);
        let band = (multiplier * i128::from(spot)).wrapping_mul(band_bp);
        // A mark is rounded down to whole atoms.
        if (away.abs() - SCALE) * 10_000 > band {
            return Err(RejectCode::PriceBand);
        }
        Ok(instrument)
    }
}

/// How many positions an account had before legs, as the side with this sign sees them.
fn positions_before(account: &Account, legs: &[Leg], sign: i64) -> usize {
    let held = account.positions.iter();
    let mut lots: PagedMap<_, _> = held.map(|(id, it)| (*id, i128::from(it.lots))).collect();
    for leg in legs {
        *lots.entry(leg.instrument).or_default() -= i128::from(sign) * i128::from(leg.lots);
    }
    lots.values().filter(|lots| **lots != 0).count()
}
