//! What operations add to totals and indices over the whole market.
//!
//! Sums do not depend on the order of what is added (SE17). So an operation notes what it adds, looks at no total
//! but the open interest that is capped, and what was noted is added up once the operation stands: one after another, or
//! for many that were carried out at once.

use std::sync::Arc;

use quorate_margin::SCALE;
use quorate_types::{AccountId, InstrumentId, RejectCode, RulesNumber};

use super::Market;
use crate::entity::{EntryKey, Instrument};
use crate::limits::OPEN_INTEREST_MAX;

/// What is to be added.
#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    /// Quote atoms of fees.
    pub(super) fees: u128,
    /// Quote atoms for the insurance fund.
    pub(super) insurance: u128,
    /// Quote atoms that rounding left over.
    pub(super) dust: i128,
    /// Lots that are held long more than before, or fewer if negative, leg by leg.
    pub(super) longs: Vec<(InstrumentId, i64)>,
    /// Who holds an instrument and did not, or does no longer.
    pub(super) holders: Vec<(InstrumentId, AccountId, bool)>,
}

impl Tally {
    pub(super) fn clear(&mut self) {
        (self.fees, self.insurance, self.dust) = (0, 0, 0);
        self.longs.clear();
        self.holders.clear();
    }

    /// Takes all that another has. Every amount came out of balances, so that no sum exceeds the limit of supplies.
    pub(super) fn append(&mut self, other: &mut Self) {
        self.fees += std::mem::take(&mut other.fees);
        self.insurance += std::mem::take(&mut other.insurance);
        self.dust += std::mem::take(&mut other.dust);
        self.longs.append(&mut other.longs);
        self.holders.append(&mut other.holders);
    }
}

impl Market {
    /// Adds up what operations that stand have noted.
    pub(super) fn add_up(&mut self) {
        let Tally {
            fees,
            insurance,
            dust,
            longs,
            holders,
        } = &self.tally;
        if (*fees, *insurance, *dust) != (0, 0, 0) {
            let quote = self.assets.get_mut(&self.facts.quote);
            let quote = quote.expect("every market has its quote asset");
            quote.fees += fees;
            quote.insurance += insurance;
            quote.dust += dust * SCALE;
            self.dirty.insert(EntryKey::Asset(self.facts.quote));
        }
        if !longs.is_empty() {
            let instruments = Arc::make_mut(&mut self.instruments);
            for (id, lots) in longs {
                let instrument = instruments.get_mut(id).expect("what is held is listed");
                let longs = instrument.open_interest.checked_add_signed(*lots);
                instrument.open_interest = longs.expect("it is what accounts hold long");
                self.dirty.insert(EntryKey::Instrument(*id));
            }
        }
        for (instrument, account, is_held) in holders {
            let entry = (*instrument, *account);
            if *is_held {
                self.holders.insert(entry);
            } else {
                self.holders.remove(&entry);
            }
        }
        self.tally.clear();
    }

    /// Most lots of an instrument that may be held long.
    pub(super) fn cap_of(&self, instrument: &Instrument) -> u64 {
        match self.rules < RulesNumber(2) {
            true => instrument.open_interest_cap,
            false => instrument.open_interest_cap.min(OPEN_INTEREST_MAX),
        }
    }

    /// That the operation under way has not raised an instrument's open interest above its cap.
    pub(super) fn require_cap(&self, id: InstrumentId) -> Result<(), RejectCode> {
        let instrument = self.instruments.get(&id).ok_or(RejectCode::NoInstrument)?;
        let of_this = |longs: &[(InstrumentId, i64)]| -> i64 {
            let of_this = longs.iter().filter(|(of, _)| *of == id);
            of_this.map(|(_, lots)| lots).sum()
        };
        let rise = of_this(&self.noted.longs);
        let before = of_this(&self.tally.longs[self.longs_before..]);
        let now = instrument.open_interest.checked_add_signed(before + rise);
        if rise > 0 && now.ok_or(RejectCode::Overflow)? > self.cap_of(instrument) {
            return Err(RejectCode::OpenInterestCap);
        }
        Ok(())
    }
}
