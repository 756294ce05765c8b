//! `quorate db accounts`: adds up the accounts in an exported file.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::time::time_of;
use quorate_node::database::ExportedState;
use quorate_types::{Account, AssetId, AssetInfo, Decode, Execution, Genesis, StateKey};
use serde::Serialize;

/// What there is of one asset, in atoms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Total {
    free: u128,
    held: u128,
    fees: u128,
    /// What the state says that there is.
    supply: u128,
    /// What the genesis hands out, on a chain whose supply never changes.
    allocated: Option<u128>,
}

impl Total {
    /// What is wrong, if anything is.
    fn fault(&self) -> Option<&'static str> {
        let owned = self.free.checked_add(self.held);
        if owned.and_then(|owned| owned.checked_add(self.fees)) != Some(self.supply) {
            return Some("accounts and fees are not its supply");
        }
        let is_changed = self.allocated.is_some_and(|first| first != self.supply);
        is_changed.then_some("its supply is not what the genesis hands out")
    }
}

/// Amounts are text: numbers of JSON lose digits.
#[derive(Serialize)]
struct ShownAccounts {
    chain: String,
    shard: u32,
    height: u64,
    timestamp_ms: u64,
    account_count: usize,
    assets: Vec<ShownTotal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    balances: Option<Vec<ShownHolding>>,
}

#[derive(Serialize)]
struct ShownTotal {
    asset: u32,
    free: String,
    held: String,
    fees: String,
    supply: String,
    allocated: Option<String>,
    is_exact: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct ShownHolding {
    account: String,
    asset: u32,
    free: String,
    held: String,
}

/// Refuses chains that have no accounts of payments.
fn require_payments(genesis: &Genesis) -> anyhow::Result<()> {
    match genesis.execution {
        Execution::Ledger => Ok(()),
        Execution::Market => Err(anyhow!(
            "this chain is a market, whose accounts are not added up here: `quorate account show` proves each"
        )),
        Execution::Opaque | Execution::Beacon => Err(anyhow!("this chain has no accounts")),
    }
}

pub(super) fn add_up(
    genesis: &Genesis,
    state: &ExportedState,
    list: bool,
    json: bool,
) -> Result<(), Failure> {
    require_payments(genesis).or_fail(Kind::File)?;
    let mut totals = BTreeMap::<AssetId, Total>::new();
    let (mut accounts, mut balances) = (0, Vec::new());
    for (key, value) in &state.entries {
        let malformed = || format!("the certified state has a malformed entry, {key:?}");
        match key {
            StateKey::Asset(asset) => {
                let info = AssetInfo::from_bytes(value).with_context(malformed);
                let AssetInfo { supply, fees, .. } = info.or_fail(Kind::Unverified)?;
                let total = totals.entry(*asset).or_default();
                (total.supply, total.fees) = (supply, fees);
            }
            StateKey::Account(id) => {
                let account = Account::from_bytes(value).with_context(malformed);
                accounts += 1;
                for (asset, free, held) in holdings(&account.or_fail(Kind::Unverified)?) {
                    add(totals.entry(asset).or_default(), free, held)
                        .with_context(|| format!("accounts hold more of asset {asset} than can be"))
                        .or_fail(Kind::Unbalanced)?;
                    balances.extend(list.then(|| ShownHolding {
                        account: id.to_hex(),
                        asset: asset.0,
                        free: free.to_string(),
                        held: held.to_string(),
                    }));
                }
            }
            _ => {}
        }
    }
    if genesis.network.is_none() {
        note_allocations(genesis, &mut totals);
    }
    balances.sort_unstable();
    let header = &state.certificate.header;
    let shown = ShownAccounts {
        chain: header.chain.to_hex(),
        shard: header.shard.0,
        height: header.height.0,
        timestamp_ms: header.timestamp_ms,
        account_count: accounts,
        assets: totals.iter().map(ShownTotal::new).collect(),
        balances: list.then_some(balances),
    };
    output::print(json, &shown, ShownAccounts::text)?;
    for (asset, total) in totals {
        if let Some(fault) = total.fault() {
            let error = anyhow!("asset {asset} was made or lost: {fault}");
            return Err(Failure::new(Kind::Unbalanced, error));
        }
    }
    Ok(())
}

/// Each asset that an account has some of, free and held.
fn holdings(account: &Account) -> impl Iterator<Item = (AssetId, u128, u128)> {
    let only_held = account.held.keys();
    let only_held = only_held.filter(|asset| !account.free.contains_key(asset));
    let assets = account.free.keys().chain(only_held);
    assets.map(|asset| (*asset, account.free_of(*asset), account.held_of(*asset)))
}

fn add(total: &mut Total, free: u128, held: u128) -> Option<()> {
    total.free = total.free.checked_add(free)?;
    total.held = total.held.checked_add(held)?;
    Some(())
}

fn note_allocations(genesis: &Genesis, totals: &mut BTreeMap<AssetId, Total>) {
    for total in totals.values_mut() {
        total.allocated = Some(0);
    }
    for first in &genesis.allocations {
        let sum = totals.entry(first.asset).or_default();
        let sum = sum.allocated.get_or_insert(0);
        // A genesis whose sums leave their range is refused when it is read.
        *sum = sum.saturating_add(first.amount);
    }
}

impl ShownTotal {
    fn new((asset, total): (&AssetId, &Total)) -> Self {
        Self {
            asset: asset.0,
            free: total.free.to_string(),
            held: total.held.to_string(),
            fees: total.fees.to_string(),
            supply: total.supply.to_string(),
            allocated: total.allocated.map(|atoms| atoms.to_string()),
            is_exact: total.fault().is_none(),
        }
    }

    fn row(&self) -> [String; 7] {
        [
            self.asset.to_string(),
            self.free.clone(),
            self.held.clone(),
            self.fees.clone(),
            self.supply.clone(),
            self.allocated.clone().unwrap_or_else(|| "-".into()),
            if self.is_exact { "yes" } else { "NO" }.into(),
        ]
    }
}

impl ShownAccounts {
    fn text(&self) -> String {
        let mut text = String::new();
        for it in self.balances.iter().flatten() {
            let (account, asset, free, held) = (&it.account, it.asset, &it.free, &it.held);
            text.push_str(&format!(
                "{account}  asset {asset}  free {free}  held {held}\n"
            ));
        }
        text.push_str(&output::list([
            ("chain", self.chain.clone()),
            ("shard", self.shard.to_string()),
            ("height", self.height.to_string()),
            ("time", time_of(self.timestamp_ms)),
            ("accounts", format!("{}, in atoms:", self.account_count)),
        ]));
        let head = [
            "asset", "free", "held", "fees", "supply", "genesis", "adds up",
        ];
        text + &output::table(head, self.assets.iter().map(ShownTotal::row))
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::IdentityKey;

    use super::*;

    #[test]
    fn an_atom_more_or_less_anywhere_is_a_fault() {
        let sound = Total {
            free: 90,
            held: 7,
            fees: 3,
            supply: 100,
            allocated: Some(100),
        };
        let fault = |change: fn(&mut Total)| {
            let mut total = sound;
            change(&mut total);
            total.fault().unwrap_or_default()
        };
        assert_eq!(fault(|_| {}), "");
        let changes: [fn(&mut Total); 5] = [
            |it| it.free += 1,
            |it| it.held -= 1,
            |it| it.fees += 1,
            |it| it.supply -= 1,
            |it| (it.free, it.held) = (u128::MAX, 98),
        ];
        for change in changes {
            assert!(fault(change).contains("not its supply"));
        }
        // A committee that raises an account and the supply alike: only a shard's supply may change.
        assert!(fault(|it| (it.free, it.supply) = (91, 101)).contains("genesis"));
        assert_eq!(
            fault(|it| (it.free, it.supply, it.allocated) = (91, 101, None)),
            ""
        );
    }

    #[test]
    fn what_is_held_counts_once_with_or_without_anything_free() {
        let mut account = Account::new(IdentityKey([1; 32]), 0);
        account.free = [(AssetId(0), 5), (AssetId(1), 6)].into();
        account.held = [(AssetId(1), 7), (AssetId(2), 8)].into();
        let found = holdings(&account).map(|(asset, free, held)| (asset.0, free, held));
        assert_eq!(found.collect::<Vec<_>>(), [(0, 5, 0), (1, 6, 7), (2, 0, 8)]);
    }
}
