//! How an account stands with a venue after a grant, a revocation or a cancel: their receipts do not tell.

use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::trust::Trust;
use quorate_settlement::{Body, Budget, BudgetKey, Cancels, OrdersKey};
use quorate_types::{AccountId, Decode, EntryKey, Height};
use serde::Serialize;

use super::super::entry::entry;

/// As the state proves it at the operation's height.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Standing {
    Line {
        feed: u32,
        /// All grants together, in atoms of the quote asset.
        granted: String,
        /// The round from which a line that is revoked is gone.
        #[serde(skip_serializing_if = "Option::is_none")]
        ends_round: Option<u64>,
    },
    /// The cancel that reaches furthest, which may be an earlier one.
    Cancelled { below_nonce: u64, from_round: u64 },
}

impl Standing {
    /// None for other operations.
    pub(crate) async fn after(
        client: &Client,
        trust: &Trust,
        account: AccountId,
        body: &Body,
        height: Height,
    ) -> Result<Option<Self>, Failure> {
        Ok(match *body {
            Body::GrantBudget { venue, feed, .. } | Body::RevokeBudget { venue, feed } => {
                let key = EntryKey::Budget(BudgetKey {
                    account,
                    venue,
                    feed,
                });
                let line: Option<Budget> = read(client, trust, &key, height).await?;
                line.map(|line| Self::Line {
                    feed: feed.0,
                    granted: line.granted.to_string(),
                    ends_round: line.ends.map(|round| round.0),
                })
            }
            Body::CancelOrders { venue, .. } => {
                let key = EntryKey::Cancels(OrdersKey { account, venue });
                let cancels: Option<Cancels> = read(client, trust, &key, height).await?;
                let last = cancels.and_then(|cancels| cancels.all().last().copied());
                last.map(|last| Self::Cancelled {
                    below_nonce: last.below_nonce,
                    from_round: last.from.0,
                })
            }
            _ => None,
        })
    }

    pub(crate) fn text(&self) -> String {
        match self {
            Self::Line {
                feed,
                granted,
                ends_round,
            } => {
                let end = ends_round.map(|round| format!("; it ends at round {round}"));
                let end = end.unwrap_or_default();
                format!("line         on feed {feed}, granted in all: {granted} quote atoms{end}\n")
            }
            Self::Cancelled {
                below_nonce,
                from_round,
            } => format!(
                "cancelled    orders with nonces below {below_nonce}, and no others, from round {from_round} on\n"
            ),
        }
    }
}

async fn read<T: Decode>(
    client: &Client,
    trust: &Trust,
    key: &EntryKey,
    height: Height,
) -> Result<Option<T>, Failure> {
    let entry = entry(client, trust, key, Some(height)).await?;
    Ok(entry.and_then(|entry| entry.value))
}
