//! How an account stands after a grant, a revocation, a cancel or a post: their receipts do not tell.

use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::trust::Trust;
use quorate_settlement::{Account, Body, Budget, BudgetKey, Cancels, OrdersKey};
use quorate_types::{AccountId, Decode, EntryKey, Height, Outcome};
use serde::Serialize;

use super::super::account::ShownStatus;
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
    Posted {
        /// What has paid debt, and so is no collateral.
        repaid_atoms: String,
        #[serde(flatten)]
        status: ShownStatus,
    },
}

impl Standing {
    /// None for other operations.
    pub(crate) async fn after(
        client: &Client,
        trust: &Trust,
        account: AccountId,
        body: &Body,
        outcome: &Outcome,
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
            Body::Post { .. } => {
                let held: Option<Account> =
                    read(client, trust, &EntryKey::Account(account), height).await?;
                held.map(|held| Self::posted(&held, outcome))
            }
            _ => None,
        })
    }

    fn posted(account: &Account, outcome: &Outcome) -> Self {
        let deltas = match outcome {
            Outcome::Market { deltas, .. } => &deltas[..],
            Outcome::Applied { .. } | Outcome::Rejected { .. } => &[],
        };
        let changes = deltas.iter().map(|delta| delta.change);
        Self::Posted {
            repaid_atoms: changes.fold(0, i128::saturating_sub).to_string(),
            status: ShownStatus::new(account),
        }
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
            Self::Posted {
                repaid_atoms,
                status,
            } => {
                let repaid = (repaid_atoms != "0")
                    .then(|| format!("repaid       {repaid_atoms} atoms of debt\n"));
                let warning = status.warning().map(|it| format!("mind         {it}\n"));
                repaid.into_iter().chain(warning).collect()
            }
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

#[cfg(test)]
mod tests {
    use quorate_settlement::Status;
    use quorate_types::{AssetId, BalanceDelta, Bucket, IdentityKey, Round};

    use super::*;

    #[test]
    fn a_post_says_what_it_has_repaid_and_what_is_still_owed() {
        let mut account = Account::new(IdentityKey([1; 32]), 0);
        let told = |account: &Account, collateral| {
            let deltas = [(Bucket::Free, -30), (Bucket::Collateral, collateral)];
            let deltas = deltas.map(|(bucket, change)| BalanceDelta {
                account: account.id(),
                asset: AssetId(0),
                bucket,
                change,
            });
            let (deltas, events) = (deltas.into(), Vec::new());
            Standing::posted(account, &Outcome::Market { deltas, events }).text()
        };
        assert_eq!(told(&account, 30), "");
        assert_eq!(told(&account, 10), "repaid       20 atoms of debt\n");
        (account.status, account.debt) = (Status::Liquidating { since: Round(4) }, 1);
        let story = told(&account, 0);
        assert!(
            story.contains("30 atoms of debt") && story.contains("owes 1 "),
            "{story}"
        );
    }
}
