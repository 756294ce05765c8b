//! Where all atoms of an asset are.

use quorate_margin::SCALE;
use quorate_types::AssetId;

use super::Market;
use super::journal::signed;
use crate::check::Violation;

/// Everything that there is of an asset, in atoms: the two sides are equal at all times (SE7).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Books {
    /// Free balances.
    pub free: i128,
    /// Held of them for atomic transactions with other shards.
    pub held: i128,
    /// Posted collateral.
    pub collateral: i128,
    /// What futures and perpetuals were entered at and not paid, with funding up to now.
    pub entries: i128,
    /// What accounts owe.
    pub debt: i128,
    /// The insurance fund.
    pub insurance: i128,
    /// Fees collected.
    pub fees: i128,
    /// What rounding left over, and what is paid out to one side of an expiry and not yet taken from the other.
    pub rest: i128,
    /// What came in by deposits, less withdrawals, and from other shards, less what went there.
    pub came: i128,
}

impl Books {
    /// Everything that is somewhere; none if it leaves the type's range.
    #[must_use]
    pub fn found(&self) -> Option<i128> {
        let parts = [
            self.free,
            self.held,
            self.collateral,
            self.entries,
            self.insurance,
            self.fees,
            self.rest,
        ];
        let sum = parts.into_iter().try_fold(0_i128, i128::checked_add);
        sum?.checked_sub(self.debt)
    }

    /// Whether what is somewhere is what came.
    #[must_use]
    pub fn are_balanced(&self) -> bool {
        self.found() == Some(self.came)
    }
}

impl Market {
    /// The books of an asset, added up from scratch.
    ///
    /// # Errors
    /// [`Violation::Range`] for a sum that leaves its type's range, [`Violation::Dust`] for negative dust or parts of atoms
    /// that make no whole.
    pub fn books(&self, asset: AssetId) -> Result<Books, Violation> {
        let Some(facts) = self.assets.get(&asset) else {
            return Ok(Books::default());
        };
        let mut books = Books {
            insurance: signed(facts.insurance),
            fees: signed(facts.fees),
            ..Books::default()
        };
        let is_quote = asset == self.facts.quote;
        let add = |to: &mut i128, amount: i128| {
            *to = to.checked_add(amount).ok_or(Violation::Range)?;
            Ok(())
        };
        let held = self.held_from_scratch();
        books.held = signed(held.get(&asset).copied().unwrap_or(0));
        for (_, account) in self.accounts() {
            add(&mut books.free, signed(account.free_of(asset)))?;
            add(&mut books.collateral, signed(account.collateral_of(asset)))?;
            if is_quote {
                add(&mut books.debt, signed(account.debt))?;
                for (id, position) in &account.positions {
                    let entry = self.entry_now(*id, position);
                    add(&mut books.entries, entry.map_err(|_| Violation::Range)?)?;
                }
            }
        }
        // Parts of atoms: what payoffs paid and what rounding left over make whole ones together.
        let pools = self.instruments.values().filter(|_| is_quote);
        let mut parts = 0;
        // Whole atoms apart: in parts the sum of several pools may be out of range.
        for exact in pools.map(|instrument| instrument.pool).chain([facts.dust]) {
            add(&mut books.rest, exact.div_euclid(SCALE))?;
            add(&mut parts, exact.rem_euclid(SCALE))?;
        }
        if facts.dust < 0 || parts.rem_euclid(SCALE) != 0 {
            return Err(Violation::Dust(asset));
        }
        add(&mut books.rest, parts / SCALE)?;
        let stayed = signed(facts.deposited).checked_sub(signed(facts.withdrawn));
        let came = stayed.and_then(|stayed| stayed.checked_add(facts.abroad));
        books.came = came.ok_or(Violation::Range)?;
        Ok(books)
    }
}
