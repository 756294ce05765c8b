//! Whether an account of a market is called or in debt, and what ends that.

use quorate_settlement::{Account, Status};
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(crate) struct ShownStatus {
    /// `active`, `called`, `liquidating` or `closed`.
    status: &'static str,
    /// The round from which it may be liquidated, or is.
    #[serde(skip_serializing_if = "Option::is_none")]
    liquidation_round: Option<u64>,
    debt_atoms: String,
}

impl ShownStatus {
    pub(crate) fn new(account: &Account) -> Self {
        let (status, liquidation_round) = match account.status {
            Status::Active => ("active", None),
            Status::Called { deadline } => ("called", Some(deadline.0)),
            Status::Liquidating { since } => ("liquidating", Some(since.0)),
            Status::Closed => ("closed", None),
        };
        Self {
            status,
            liquidation_round,
            debt_atoms: account.debt.to_string(),
        }
    }

    /// Whether it is called, or being liquidated.
    pub(crate) const fn is_called(&self) -> bool {
        self.liquidation_round.is_some()
    }

    fn owes(&self) -> bool {
        self.debt_atoms != "0"
    }

    pub(crate) fn text(&self) -> String {
        let mut text = self.status.to_owned();
        if let Some(round) = self.liquidation_round {
            text.push_str(&format!(", liquidation from round {round} on"));
        }
        if self.owes() {
            text.push_str(&format!(", owes {} atoms of quote", self.debt_atoms));
        }
        text
    }

    /// What its owner must know, if it is called or being liquidated.
    pub(crate) fn warning(&self) -> Option<String> {
        self.liquidation_round?;
        let remedy = match self.owes() {
            true => "what it owes at least, in the quote asset",
            false => "an atom if prices have recovered",
        };
        Some(format!(
            "the account is {}. That lasts until an operation leaves it with maintenance margin and no debt: `quorate margin post` what U of `quorate margin explain` is below zero, and {remedy}",
            self.text()
        ))
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{IdentityKey, Round};

    use super::*;

    #[test]
    fn only_a_call_or_a_liquidation_is_warned_of() {
        let warning = |status, debt| {
            let mut account = Account::new(IdentityKey([1; 32]), 0);
            (account.status, account.debt) = (status, debt);
            ShownStatus::new(&account).warning()
        };
        assert_eq!(warning(Status::Active, 0), None);
        assert_eq!(warning(Status::Closed, 0), None);
        let called = warning(Status::Called { deadline: Round(9) }, 0).unwrap();
        assert!(
            called.contains("from round 9 on") && called.contains("an atom"),
            "{called}"
        );
        let owing = warning(Status::Liquidating { since: Round(9) }, 7).unwrap();
        assert!(
            owing.contains("owes 7 atoms") && owing.contains("what it owes"),
            "{owing}"
        );
    }
}
