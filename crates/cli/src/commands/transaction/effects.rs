//! What a receipt says was done, for people and machines.

use std::collections::BTreeMap;

use quorate_types::{BalanceDelta, Body, Bucket, Delta, MarketEvent, Outcome};
use serde::Serialize;

/// What a transaction did to an account's balance of an asset.
#[derive(Serialize)]
pub(crate) struct ShownDelta {
    account: String,
    asset: u32,
    atoms: String,
    /// Which of an account's balances on a market: `free` or `collateral`.
    #[serde(skip_serializing_if = "Option::is_none")]
    balance: Option<&'static str>,
}

impl ShownDelta {
    fn new(delta: &Delta) -> Self {
        Self {
            account: delta.account.to_hex(),
            asset: delta.asset.0,
            atoms: delta.change.to_string(),
            balance: None,
        }
    }

    /// The same on a market.
    fn on_market(delta: &BalanceDelta) -> Self {
        Self {
            account: delta.account.to_hex(),
            asset: delta.asset.0,
            atoms: delta.change.to_string(),
            balance: Some(match delta.bucket {
                Bucket::Free => "free",
                Bucket::Collateral => "collateral",
            }),
        }
    }

    /// All that an outcome changed.
    pub(crate) fn all(outcome: &Outcome) -> Vec<Self> {
        match outcome {
            Outcome::Applied { deltas } => deltas.iter().map(Self::new).collect(),
            Outcome::Market { deltas, .. } => deltas.iter().map(Self::on_market).collect(),
            Outcome::Rejected { .. } => Vec::new(),
        }
    }

    /// What a receipt leaves open that takes money and gives none.
    pub(crate) fn caveat(deltas: &[Self]) -> Option<&'static str> {
        let takes = |delta: &Self| delta.balance.is_none() && delta.atoms.starts_with('-');
        (!deltas.is_empty() && deltas.iter().all(takes)).then_some(
            "this does not show that anybody was paid: what goes to another shard may come back, and an atomic transaction may abort",
        )
    }

    pub(crate) fn text(&self) -> String {
        let Self {
            account,
            asset,
            atoms,
            balance,
        } = self;
        let balance = balance.map_or_else(String::new, |balance| format!(", {balance}"));
        format!("{account} asset {asset}: {}{balance}", with_unit(atoms))
    }
}

/// A number of atoms, which may have a sign.
fn with_unit(atoms: &str) -> String {
    match atoms.trim_start_matches(['+', '-']) {
        "1" => format!("{atoms} atom"),
        _ => format!("{atoms} atoms"),
    }
}

/// What a payment cost besides its amount.
#[derive(Serialize)]
pub(crate) struct ShownFee {
    asset: u32,
    atoms: String,
}

impl ShownFee {
    /// What the payer lost by a payment besides its amount. None if that is nothing, and on markets.
    pub(crate) fn of(outcome: &Outcome, body: &Body) -> Option<Self> {
        let Outcome::Applied { deltas } = outcome else {
            return None;
        };
        let paid = match *body {
            Body::Transfer { from, to, .. } if from == to => None,
            Body::Transfer { asset, amount, .. }
            | Body::Send { asset, amount, .. }
            | Body::OpenAccount { asset, amount, .. } => Some((asset, amount.try_into().ok()?)),
            _ => return None,
        };
        let mut sums: BTreeMap<_, i128> = paid.into_iter().collect();
        // A new account also gets what was kept for it.
        for delta in deltas.iter().filter(|delta| delta.change < 0) {
            let sum = sums.entry(delta.asset).or_default();
            *sum = delta.change.checked_add(*sum)?;
        }
        let (asset, sum) = sums.into_iter().find(|(_, sum)| *sum < 0)?;
        Some(Self {
            asset: asset.0,
            atoms: sum.unsigned_abs().to_string(),
        })
    }

    pub(crate) fn text(&self) -> String {
        format!("asset {}: {}", self.asset, with_unit(&self.atoms))
    }
}

/// Whom a vault pays for a receipt, once for each number.
#[derive(Serialize)]
pub(crate) struct ShownWithdrawal {
    number: u64,
    destination: String,
}

impl ShownWithdrawal {
    pub(crate) fn of(outcome: &Outcome) -> Option<Self> {
        let Outcome::Market { events, .. } = outcome else {
            return None;
        };
        events.iter().find_map(|event| match event {
            MarketEvent::Withdrawn {
                number,
                destination,
                ..
            } => Some(Self {
                number: *number,
                destination: destination.to_hex(),
            }),
            _ => None,
        })
    }

    pub(crate) fn text(&self) -> String {
        format!("number {}, to {}", self.number, self.destination)
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{AccountId, AssetId, IdentityKey};

    use super::*;

    #[test]
    fn the_fee_is_what_the_payer_loses_besides_the_amount() {
        let (from, owner) = (AccountId([0; 32]), IdentityKey([2; 32]));
        let (to, asset, amount) = (AccountId::derive(&owner, 0), AssetId(0), 5);
        let fee = |body: &Body, changes: &[i128]| {
            let deltas = [from, to].into_iter().zip(changes);
            let deltas = deltas.map(|(account, &change)| Delta {
                account,
                asset,
                change,
            });
            let deltas = deltas.collect();
            ShownFee::of(&Outcome::Applied { deltas }, body).map(|fee| fee.atoms)
        };
        let opening = Body::OpenAccount {
            from,
            owner,
            sub: 0,
            asset,
            amount,
        };
        for kept in [0, 3, 300] {
            assert_eq!(fee(&opening, &[-15, 5 + kept]).unwrap(), "10");
        }
        let transfer = |to| Body::Transfer {
            from,
            to,
            asset,
            amount,
        };
        assert_eq!(fee(&transfer(from), &[-10]).unwrap(), "10");
        assert_eq!(fee(&transfer(to), &[-5, 5]), None);
    }
}
