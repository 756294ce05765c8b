//! Whether margin allows what an account's owner does (SE12).

use quorate_margin::{Portfolio, is_risk_reducing, mul_div_floor, surplus};
use quorate_types::{AccountId, RejectCode, RulesNumber};

use super::Market;
use super::margin::margin_code;
use crate::mutation::Mutation;

/// An account's margin before an operation, if R was negative: then what follows must reduce risk.
pub(super) struct Before(Option<Short>);

struct Short {
    portfolio: Portfolio,
    /// From rules 2 on.
    cover: Option<Cover>,
}

/// What stands between an account's losses and other people's money, in quote atoms.
#[derive(Clone, Copy)]
struct Cover {
    equity: i128,
    /// M on the maintenance table.
    maintenance: i128,
}

impl Cover {
    const fn is_whole(self) -> bool {
        self.equity >= 0 && self.maintenance >= 0
    }

    /// Whether equity has left no faster than risk. A surplus that is no lower does not say so: closing frees margin, and a price off
    /// the mark can hand all that to the other side, be it more than the account is worth.
    fn keeps(self, before: Self) -> bool {
        if self.is_whole() {
            return true;
        }
        let required = |cover: Self| cover.equity.saturating_sub(cover.maintenance);
        if before.is_whole() || required(before) <= 0 || self.equity < before.equity.min(0) {
            return false;
        }
        // A deficit has to go with the positions too, or it would be left to whoever is opposite the last lot.
        let least = mul_div_floor(before.equity, required(self), required(before));
        least.is_some_and(|least| self.equity >= least)
    }
}

impl Market {
    /// The account's margin before an operation of its owner.
    pub(super) fn before(&mut self, id: AccountId) -> Result<Before, RejectCode> {
        let escrow = self.escrow(id)?;
        if escrow.surplus() >= 0 {
            return Ok(Before(None));
        }
        let portfolio = escrow.portfolio();
        let cover = (self.rules >= RulesNumber(2)).then(|| self.cover(id, &portfolio));
        let cover = cover.transpose()?;
        Ok(Before(Some(Short { portfolio, cover })))
    }

    fn cover(&mut self, id: AccountId, portfolio: &Portfolio) -> Result<Cover, RejectCode> {
        let table = self.tables()?.maintenance;
        Ok(Cover {
            equity: self.equity(self.account(&id).ok_or(RejectCode::NoAccount)?)?,
            maintenance: surplus(&table, portfolio).map_err(margin_code)?,
        })
    }

    /// That R is not negative.
    pub(super) fn require_robust(&mut self, id: AccountId) -> Result<(), RejectCode> {
        let escrow = self.escrow(id)?;
        if escrow.surplus() >= 0 {
            return Ok(());
        }
        let portfolio = escrow.portfolio();
        let initial = self.tables()?.initial;
        let alone = surplus(&initial, &portfolio).map_err(margin_code)?;
        Err(if alone < 0 {
            RejectCode::InitialMargin
        } else {
            RejectCode::RobustMargin
        })
    }

    /// Whether an owner's operation may stand: R is not negative after it; or it was before, and the operation reduces risk.
    pub(super) fn judge(&mut self, id: AccountId, before: &Before) -> Result<(), RejectCode> {
        if self.is_rehearsing || self.broken(Mutation::MarginUntested) {
            return Ok(());
        }
        let Some(short) = &before.0 else {
            return self.require_robust(id);
        };
        let escrow = self.escrow(id)?;
        if escrow.surplus() >= 0 {
            return Ok(());
        }
        let after = escrow.portfolio();
        let tables = self.tables()?;
        let (initial, maintenance) = (&tables.initial, &tables.maintenance);
        let reduces = is_risk_reducing(initial, maintenance, &short.portfolio, &after);
        if !reduces.map_err(margin_code)? {
            return Err(RejectCode::NotRiskReducing);
        }
        match short.cover {
            Some(earlier) if !self.cover(id, &after)?.keeps(earlier) => {
                Err(RejectCode::NotRiskReducing)
            }
            _ => Ok(()),
        }
    }

    /// Whether a fill within a line may stand. While R is not negative the line has money behind it, and nothing is asked. Else, from
    /// rules 2 on, the account must keep maintenance margin or reduce risk.
    pub(super) fn judge_drawn(&mut self, id: AccountId, before: &Before) -> Result<(), RejectCode> {
        if before.0.as_ref().is_none_or(|short| short.cover.is_none()) {
            return Ok(());
        }
        let after = self.escrow(id)?.portfolio();
        if self.cover(id, &after)?.is_whole() {
            return Ok(());
        }
        self.judge(id, before)
    }
}
