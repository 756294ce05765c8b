//! What a receipt says was done, for people and machines.

use quorate_types::{BalanceDelta, Bucket, Delta, MarketEvent, Outcome};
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

    pub(crate) fn text(&self) -> String {
        let Self {
            account,
            asset,
            atoms,
            balance,
        } = self;
        let balance = balance.map_or_else(String::new, |balance| format!(", {balance}"));
        format!("{account} asset {asset}: {atoms} atoms{balance}")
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
