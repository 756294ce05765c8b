//! What is proved, for people and programs.

use quorate_console::losses::NotVoid;
use quorate_console::output;
use quorate_console::time::time_of;
use quorate_light::VerifiedHead;
use quorate_solvency::Holdings;
use serde::Serialize;

/// Amounts are decimal numbers of atoms.
#[derive(Serialize)]
pub(crate) struct ShownHoldings {
    file: String,
    bytes: usize,
    parts: usize,
    chain: String,
    shard: u32,
    height: u64,
    timestamp_ms: u64,
    state_root: String,
    asset: u32,
    decimals: u8,
    accounts: String,
    fees: String,
    supply: String,
    is_exact: bool,
    /// Whose word the key is.
    key_source: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_void: Option<NotVoid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    counted: Option<Counted>,
}

/// An account that is proved under the same root.
#[derive(Serialize)]
pub(crate) struct Counted {
    pub(crate) account: String,
    /// Of the asset, free and held.
    pub(crate) atoms: String,
}

/// Where a proof stands, and what it is about.
pub(crate) struct About<'a> {
    pub(crate) file: String,
    pub(crate) bytes: usize,
    pub(crate) parts: usize,
    pub(crate) head: &'a VerifiedHead,
    pub(crate) state_root: String,
    pub(crate) key_source: String,
    pub(crate) not_void: Option<NotVoid>,
    pub(crate) counted: Option<Counted>,
}

impl ShownHoldings {
    pub(crate) fn new(about: About<'_>, holdings: &Holdings) -> Self {
        let head = about.head.head();
        Self {
            file: about.file,
            bytes: about.bytes,
            parts: about.parts,
            chain: head.chain.to_hex(),
            shard: head.shard.0,
            height: head.height.0,
            timestamp_ms: head.timestamp_ms,
            state_root: about.state_root,
            asset: holdings.asset.0,
            decimals: holdings.decimals,
            accounts: holdings.accounts.to_string(),
            fees: holdings.fees.to_string(),
            supply: holdings.supply.to_string(),
            is_exact: holdings.is_exact(),
            key_source: about.key_source,
            not_void: about.not_void,
            counted: about.counted,
        }
    }

    pub(crate) fn text(&self, holdings: &Holdings) -> String {
        let atoms = |amount: u128| format!("{} atoms", output::grouped(amount));
        let mut lines = vec![
            ("proved", self.file.clone()),
            ("bytes", output::grouped(self.bytes as u64)),
            ("parts", self.parts.to_string()),
            ("shard", format!("{} of chain {}", self.shard, self.chain)),
            ("height", output::grouped(self.height)),
            ("time", time_of(self.timestamp_ms)),
            ("state root", self.state_root.clone()),
            ("asset", self.asset.to_string()),
            ("all accounts", atoms(holdings.accounts)),
            ("fees", atoms(holdings.fees)),
            ("supply", atoms(holdings.supply)),
            (
                "adds up",
                if self.is_exact { "yes" } else { "NO" }.to_owned(),
            ),
            ("key", self.key_source.clone()),
        ];
        let counted = |it: &Counted| format!("{} atoms of account {}", it.atoms, it.account);
        lines.extend(self.counted.iter().map(|it| ("counted", counted(it))));
        lines.extend(self.not_void.iter().map(|it| ("not void", it.text())));
        output::list(lines)
    }
}
