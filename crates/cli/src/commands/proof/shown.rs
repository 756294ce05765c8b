//! What a proof says, for people and machines.

use std::path::Path;

use quorate_console::failure::Failure;
use quorate_console::losses::NotVoid;
use quorate_console::output;
use quorate_console::time::time_of;
use quorate_light::VerifiedBundle;
use quorate_settlement::Ethereum;
use quorate_types::{Account, Claim, Decode, Encode, EntryKey, Outcome, Receipt};
use serde::Serialize;

use crate::commands::account::{ShownBalance, ShownLane};
use crate::commands::transaction::{ShownDelta, ShownEvent, ShownWithdrawal};

/// What a file proves.
#[derive(Serialize)]
struct Shown {
    file: String,
    bytes: usize,
    verified: bool,
    trusted: String,
    chain: String,
    shard: u32,
    epoch: u64,
    height: u64,
    timestamp_ms: u64,
    header_hash: String,
    /// Of the certificate: that height, or a later one.
    certified_height: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_void: Option<NotVoid>,
    #[serde(flatten)]
    claim: ShownClaim,
}

#[derive(Serialize)]
#[serde(tag = "claim", rename_all = "snake_case")]
enum ShownClaim {
    Finality,
    Account {
        account: String,
        owner: String,
        sub: u32,
        free: Vec<ShownBalance>,
        held: Vec<ShownBalance>,
        lanes: Vec<ShownLane>,
    },
    NoAccount {
        account: String,
    },
    Asset {
        asset: u32,
        decimals: u8,
        supply: String,
        fees: String,
    },
    Receipt {
        transaction: String,
        outcome: String,
        deltas: Vec<ShownDelta>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        events: Vec<ShownEvent>,
        #[serde(skip_serializing_if = "Option::is_none")]
        withdrawal: Option<ShownWithdrawal>,
    },
    Entry {
        key: String,
        value: String,
        /// Where the entry names the market's vault on Ethereum.
        #[serde(skip_serializing_if = "Option::is_none")]
        vault: Option<String>,
    },
}

/// Prints what was proved, and whose key it was proved with.
pub(super) fn print(
    file: &Path,
    bytes: usize,
    verified: &VerifiedBundle,
    trusted: String,
    not_void: Option<NotVoid>,
    json: bool,
) -> Result<(), Failure> {
    let head = verified.head().head();
    let shown = Shown {
        file: file.display().to_string(),
        bytes,
        verified: true,
        trusted,
        chain: head.chain.to_hex(),
        shard: head.shard.0,
        epoch: head.epoch.0,
        height: head.height.0,
        timestamp_ms: head.timestamp_ms,
        header_hash: verified.head().hash().to_hex(),
        certified_height: verified.newest().head().height.0,
        not_void,
        claim: ShownClaim::new(verified.claim()),
    };
    output::print(json, &shown, text)?;
    Ok(())
}

impl ShownClaim {
    fn new(claim: &Claim) -> Self {
        match claim {
            Claim::Finality { .. } => Self::Finality,
            Claim::Account { account, .. } => Self::account(account),
            Claim::NoAccount { id, .. } => Self::NoAccount {
                account: id.to_hex(),
            },
            Claim::Asset { id, asset, .. } => Self::Asset {
                asset: id.0,
                decimals: asset.decimals,
                supply: asset.supply.to_string(),
                fees: asset.fees.to_string(),
            },
            Claim::Receipt { receipt, .. } => Self::receipt(receipt),
            Claim::Entry { key, value, .. } => Self::Entry {
                key: hex::encode(key.to_bytes()),
                value: hex::encode(value),
                vault: (*key == EntryKey::Ethereum)
                    .then(|| Ethereum::from_bytes(value).ok())
                    .flatten()
                    .map(|known| format!("0x{}", known.vault)),
            },
        }
    }

    fn account(account: &Account) -> Self {
        Self::Account {
            account: account.id().to_hex(),
            owner: account.owner.to_hex(),
            sub: account.sub,
            free: account.free.iter().map(ShownBalance::new).collect(),
            held: account.held.iter().map(ShownBalance::new).collect(),
            lanes: account.lanes.iter().map(ShownLane::new).collect(),
        }
    }

    fn receipt(receipt: &Receipt) -> Self {
        let outcome = match &receipt.outcome {
            Outcome::Applied { .. } => "applied".into(),
            Outcome::Market { .. } => "applied by the market".into(),
            Outcome::Rejected { code } => format!("rejected: {code} ({})", code.name()),
        };
        Self::Receipt {
            transaction: receipt.transaction.to_hex(),
            outcome,
            deltas: ShownDelta::all(&receipt.outcome),
            events: ShownEvent::all(&receipt.outcome),
            withdrawal: ShownWithdrawal::of(&receipt.outcome),
        }
    }

    /// What is proved, as names and values.
    fn lines(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Finality => vec![("proved", "that this height is final".into())],
            Self::Account {
                account,
                owner,
                sub,
                free,
                held,
                lanes,
            } => {
                let mut lines = vec![
                    ("proved", format!("what account {account} has")),
                    ("owner", format!("{owner}, sub-account {sub}")),
                ];
                lines.extend(free.iter().map(|balance| ("free", balance.text())));
                lines.extend(held.iter().map(|balance| ("held", balance.text())));
                lines.extend(lanes.iter().map(|lane| ("lane", lane.text())));
                lines
            }
            Self::NoAccount { account } => {
                vec![("proved", format!("that there is no account {account}"))]
            }
            Self::Asset {
                asset,
                supply,
                fees,
                ..
            } => {
                let holds =
                    format!("asset {asset}: a supply of {supply} atoms, {fees} of them fees");
                vec![("proved", holds)]
            }
            Self::Receipt {
                transaction,
                outcome,
                deltas,
                events,
                withdrawal,
            } => {
                let mut lines = vec![
                    (
                        "proved",
                        format!("what transaction {transaction} came to at this height"),
                    ),
                    ("outcome", outcome.clone()),
                ];
                if deltas.is_empty() && outcome.starts_with("rejected") {
                    let note = "it may have been applied at another height: this does not deny it";
                    lines.push(("mind", note.into()));
                }
                lines.extend(deltas.iter().map(|delta| ("changed", delta.text())));
                lines.extend(ShownDelta::caveat(deltas).map(|note| ("mind", note.into())));
                let events = events.iter().filter_map(ShownEvent::line);
                lines.extend(events.map(|event| ("event", event)));
                lines.extend(withdrawal.iter().map(|it| ("withdrawal", it.text())));
                lines
            }
            Self::Entry {
                vault: Some(vault), ..
            } => vec![("proved", format!("that the market's vault is {vault}"))],
            Self::Entry { key, value, .. } => vec![
                ("proved", format!("what the market keeps under {key}")),
                ("value", value.clone()),
            ],
        }
    }
}

fn text(shown: &Shown) -> String {
    let mut lines = vec![
        ("file", format!("{}, {} bytes", shown.file, shown.bytes)),
        (
            "verified",
            format!("yes; the key is that of {}", shown.trusted),
        ),
        ("chain", shown.chain.clone()),
        ("shard, epoch", format!("{}, {}", shown.shard, shown.epoch)),
        (
            "height",
            match shown.certified_height {
                newest if newest == shown.height => newest.to_string(),
                newest => format!("{}, under the certificate of {newest}", shown.height),
            },
        ),
        ("time", time_of(shown.timestamp_ms)),
    ];
    lines.extend(shown.not_void.iter().map(|it| ("not void", it.text())));
    lines.extend(shown.claim.lines());
    output::list(lines)
}

#[cfg(test)]
mod tests {
    use quorate_types::{
        AccountId, AssetId, Delta, Hash32, MarketEvent, RejectCode, TransactionId,
    };

    use super::*;

    fn of_market(events: Vec<MarketEvent>) -> ShownClaim {
        let deltas = Vec::new();
        ShownClaim::receipt(&Receipt {
            transaction: TransactionId([2; 32]),
            outcome: Outcome::Market { deltas, events },
        })
    }

    #[test]
    fn the_receipt_of_a_batch_says_which_fills_were_refused() {
        let (order, lots, code) = (Hash32([3; 32]), 4, RejectCode::OrderExpired);
        let price = 200_050_000_000;
        let claim = of_market(vec![
            MarketEvent::Filled { order, lots, price },
            MarketEvent::Refused { order, lots, code },
        ]);
        let order = order.to_hex();
        let refused = format!("refused: order {order}, lots 4, code 5001, reason OrderExpired");
        assert_eq!(claim.lines().last(), Some(&("event", refused)));
        let expected = serde_json::json!([
            { "kind": "filled", "order": order, "lots": 4, "price": "2000.50" },
            { "kind": "refused", "order": order, "lots": 4, "code": 5001, "reason": "OrderExpired" },
        ]);
        assert_eq!(serde_json::json!(claim)["events"], expected);
    }

    #[test]
    fn a_receipt_that_only_takes_money_is_not_shown_as_a_payment() {
        let is_doubted = |changes: &[i128]| {
            let (account, asset) = (AccountId([1; 32]), AssetId(0));
            let deltas = changes.iter().map(|&change| Delta {
                account,
                asset,
                change,
            });
            let claim = ShownClaim::receipt(&Receipt {
                transaction: TransactionId([2; 32]),
                outcome: Outcome::Applied {
                    deltas: deltas.collect(),
                },
            });
            claim.lines().iter().any(|(name, _)| *name == "mind")
        };
        assert!(is_doubted(&[-32]));
        assert!(!is_doubted(&[-32, 31]) && !is_doubted(&[]));
    }

    #[test]
    fn the_receipt_of_a_withdrawal_says_whom_it_pays() {
        let event = MarketEvent::Withdrawn {
            number: 7,
            account: AccountId([1; 32]),
            asset: AssetId(0),
            amount: 5,
            destination: Hash32([0xab; 32]),
        };
        let claim = of_market(vec![event]);
        let line = ("withdrawal", format!("number 7, to {}", "ab".repeat(32)));
        assert_eq!(claim.lines().last(), Some(&line));
    }
}
