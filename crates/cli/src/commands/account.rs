//! `quorate account`.

mod status;
mod suspended;

use anyhow::anyhow;
use quorate_console::caught_up::warn_if_behind;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output;
use quorate_console::tell;
use quorate_console::trust::{Trust, unverified};
use quorate_light::{VerifiedHeader, can_be_owned};
use quorate_settlement::Holds;
use quorate_types::{Account, AccountId, AssetId, EntryKey, Height, IdentityKey, ShardId};
use serde::Serialize;

use super::entry::{Entry, entry};
use crate::args::{AccountCommand, TrustArgs};
pub(crate) use status::ShownStatus;

#[derive(Serialize)]
struct Shown {
    account: String,
    exists: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sub: Option<u32>,
    free: Vec<ShownBalance>,
    /// Behind positions on a market.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    collateral: Vec<ShownBalance>,
    /// What only an account of a market has.
    #[serde(skip_serializing_if = "Option::is_none")]
    market: Option<ShownTrading>,
    /// Held for atomic transactions that other shards decide.
    held: Vec<ShownBalance>,
    /// How many holds were made and ended.
    lock_version: u64,
    /// Kept for an account that is not open.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    suspended: Vec<ShownBalance>,
    lanes: Vec<ShownLane>,
    height: u64,
    header_hash: String,
    verified: bool,
    trusted: String,
}

impl Shown {
    /// An account that does not exist at a height.
    fn new(id: &AccountId, header: &VerifiedHeader, trust: &Trust) -> Self {
        Self {
            account: id.to_hex(),
            exists: false,
            owner: None,
            sub: None,
            free: Vec::new(),
            collateral: Vec::new(),
            market: None,
            held: Vec::new(),
            lock_version: 0,
            suspended: Vec::new(),
            lanes: Vec::new(),
            height: header.header().height.0,
            header_hash: header.hash().to_hex(),
            verified: true,
            trusted: trust.source.clone(),
        }
    }

    fn with(self, account: &Account) -> Self {
        Self {
            exists: true,
            owner: Some(account.owner.to_hex()),
            sub: Some(account.sub),
            free: account.free.iter().map(ShownBalance::new).collect(),
            held: account.held.iter().map(ShownBalance::new).collect(),
            lock_version: account.lock_version,
            lanes: account.lanes.iter().map(ShownLane::new).collect(),
            ..self
        }
    }

    /// The same of an account on a market.
    fn with_market(self, account: &quorate_settlement::Account, holds: &Holds) -> Self {
        let collateral = account.collateral.iter();
        Self {
            held: holds.held.iter().map(ShownBalance::new).collect(),
            lock_version: holds.lock_version,
            exists: true,
            owner: Some(account.owner.to_hex()),
            sub: Some(account.sub),
            free: account.free.iter().map(ShownBalance::new).collect(),
            collateral: collateral.map(ShownBalance::new).collect(),
            market: Some(ShownTrading::new(account)),
            lanes: account.lanes.iter().map(ShownLane::new).collect(),
            ..self
        }
    }
}

#[derive(Serialize)]
struct ShownTrading {
    #[serde(flatten)]
    status: ShownStatus,
    positions: Vec<ShownPosition>,
}

#[derive(Serialize)]
struct ShownPosition {
    instrument: u32,
    /// Negative if short.
    lots: i64,
    /// What a future or a perpetual was bought (negative) or sold at and is not paid yet, in quote atoms.
    entry_atoms: String,
}

impl ShownTrading {
    fn new(account: &quorate_settlement::Account) -> Self {
        let positions = account.positions.iter().map(|(id, held)| ShownPosition {
            instrument: id.0,
            lots: held.lots,
            entry_atoms: held.entry.to_string(),
        });
        Self {
            status: ShownStatus::new(account),
            positions: positions.collect(),
        }
    }

    fn text(&self) -> String {
        let mut text = format!("status     {}\n", self.status.text());
        for ShownPosition {
            instrument,
            lots,
            entry_atoms,
        } in &self.positions
        {
            text.push_str(&format!(
                "position   {lots} lots of instrument {instrument}"
            ));
            if entry_atoms != "0" {
                text.push_str(&format!(", with an entry of {entry_atoms} atoms of quote"));
            }
            text.push('\n');
        }
        text
    }
}

/// What an account has of an asset.
#[derive(Serialize)]
pub(crate) struct ShownBalance {
    asset: u32,
    atoms: String,
}

impl ShownBalance {
    pub(crate) fn new((asset, atoms): (&AssetId, &u128)) -> Self {
        Self {
            asset: asset.0,
            atoms: atoms.to_string(),
        }
    }

    pub(crate) fn text(&self) -> String {
        format!("asset {:<4} {} atoms", self.asset, self.atoms)
    }
}

#[derive(Serialize)]
pub(super) struct ShownLane {
    lane: u16,
    next_sequence: u64,
}

impl ShownLane {
    pub(super) const fn new((lane, next): (&u16, &u64)) -> Self {
        Self {
            lane: *lane,
            next_sequence: *next,
        }
    }

    pub(super) fn text(&self) -> String {
        format!("{:<5} next sequence {}", self.lane, self.next_sequence)
    }
}

pub(crate) async fn run(
    command: AccountCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        AccountCommand::Show { id, height, trust } => {
            show(id, height, &trust, endpoint, json).await
        }
        AccountCommand::Id { owner, sub } => {
            let (owner, named) = owner;
            if named.is_some() && sub.is_typed {
                let error = anyhow!("a payee has its number in it, and takes no --sub");
                return Err(Failure::new(Kind::Usage, error));
            }
            let id = AccountId::derive(&owner, named.unwrap_or(sub.value)).to_hex();
            output::print(json, &id, String::clone)?;
            Ok(())
        }
    }
}

/// Reads an account and verifies what the answer says of it; `None` if it is proved not to exist.
pub(crate) async fn read(
    client: &Client,
    trust: &Trust,
    id: &AccountId,
    height: Option<Height>,
) -> Result<(Option<Account>, VerifiedHeader), Failure> {
    let answer = client.account(id, height).await?;
    let header = trust.verify(answer.certificate.as_ref())?;
    if height.is_some_and(|height| height != header.header().height) {
        return Err(client.incomplete("height that was asked for"));
    }
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    let failed = |error| unverified("account", error);
    let account = match answer.account {
        Some(account) => {
            let verified = header.verify_account(id, &account.canonical, &proof.canonical);
            Some(verified.map_err(failed)?)
        }
        None => {
            header
                .verify_absent_account(id, &proof.canonical)
                .map_err(failed)?;
            None
        }
    };
    Ok((account, header))
}

/// The same of the newest height, also on a market: there, what the account has free, and the numbers of its lanes.
pub(crate) async fn read_free(
    client: &Client,
    trust: &Trust,
    id: &AccountId,
) -> Result<(Option<Account>, VerifiedHeader), Failure> {
    let entry: Option<Entry<quorate_settlement::Account>> =
        entry(client, trust, &EntryKey::Account(*id), None).await?;
    let Some(Entry { value, header }) = entry else {
        return read(client, trust, id, None).await;
    };
    let account = value.map(|held| Account {
        lanes: held
            .lanes
            .iter()
            .map(|(lane, next)| (*lane, *next))
            .collect(),
        free: held
            .free
            .iter()
            .map(|(asset, atoms)| (*asset, *atoms))
            .collect(),
        ..Account::new(held.owner, held.sub)
    });
    Ok((account, header))
}

async fn show(
    id: AccountId,
    height: Option<Height>,
    trust: &TrustArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(trust.genesis.as_deref(), &client).await?;
    if height.is_none() {
        warn_if_behind(&client).await?;
    }
    let mut shown = match entry(&client, &trust, &EntryKey::Account(id), height).await? {
        Some(Entry { value, header }) => {
            let shown = Shown::new(&id, &header, &trust);
            match &value {
                Some(account) => {
                    let (key, height) = (EntryKey::Holds(id), header.header().height);
                    let holds = entry(&client, &trust, &key, Some(height)).await?;
                    let holds = holds.and_then(|holds| holds.value).unwrap_or_default();
                    shown.with_market(account, &holds)
                }
                None => shown,
            }
        }
        None => {
            let (account, header) = read(&client, &trust, &id, height).await?;
            let shown = Shown::new(&id, &header, &trust);
            match &account {
                Some(account) => shown.with(account),
                None => shown,
            }
        }
    };
    // The shards of a network are numbered from 1.
    if !shown.exists && height.is_none() && trust.key.shard() != ShardId(0) {
        let kept = suspended::read(&client, &trust, id, Height(shown.height)).await?;
        let kept = kept.iter().map(|(asset, atoms)| (asset, atoms));
        shown.suspended = kept.map(ShownBalance::new).collect();
    }
    output::print(json, &shown, text)?;
    if !shown.exists && can_be_owned(&IdentityKey(id.0)) {
        let owned = meant_by_key(id);
        match read_free(&client, &trust, &owned).await {
            Ok((Some(_), _)) => {
                tell!("that is the public key of an owner: its first account is {owned}")
            }
            _ => hint_if_key(id),
        }
    }
    Ok(())
}

/// The account that is meant if its owner's public key stands for an id: people mix up the two values of 64 digits that `keys show` prints.
pub(crate) fn meant_by_key(id: AccountId) -> AccountId {
    AccountId::derive(&IdentityKey(id.0), 0)
}

/// For an account that does not exist. One id in sixteen could be a key as well.
pub(super) fn hint_if_key(id: AccountId) {
    if can_be_owned(&IdentityKey(id.0)) {
        tell!(
            "if you gave a public key: that names no account. Give the `payee` that `quorate keys show` prints, with --sub N for a sub-account"
        );
    }
}

fn text(shown: &Shown) -> String {
    let mut text = output::list([
        ("account", shown.account.clone()),
        (
            "owner",
            shown
                .owner
                .clone()
                .unwrap_or_else(|| "none: the account does not exist".into()),
        ),
        ("height", shown.height.to_string()),
        ("verified", format!("yes, trusting {}", shown.trusted)),
    ]);
    for balance in &shown.free {
        text.push_str(&format!("{}\n", balance.text()));
    }
    for balance in &shown.collateral {
        text.push_str(&format!("{} as collateral\n", balance.text()));
    }
    for balance in &shown.held {
        text.push_str(&format!(
            "{} held for atomic transactions\n",
            balance.text()
        ));
    }
    for balance in &shown.suspended {
        text.push_str(&format!("{} kept until it is opened\n", balance.text()));
    }
    text.extend(shown.market.as_ref().map(ShownTrading::text));
    for lane in &shown.lanes {
        text.push_str(&format!("lane {}\n", lane.text()));
    }
    text
}

#[cfg(test)]
mod tests {
    use quorate_settlement::{Position, Status};
    use quorate_types::{IdentityKey, InstrumentId, Round};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_trader_is_told_of_its_call_its_debt_and_its_positions() {
        let mut account = quorate_settlement::Account::new(IdentityKey([1; 32]), 0);
        assert_eq!(ShownTrading::new(&account).text(), "status     active\n");

        let deadline = Round(90);
        (account.status, account.debt) = (Status::Called { deadline }, 7);
        let short = Position {
            lots: -3,
            entry: 60,
            funding_index: 0,
        };
        account.positions.insert(InstrumentId(2), short);
        let shown = ShownTrading::new(&account);
        assert_eq!(
            shown.text(),
            "status     called, liquidation from round 90 on, owes 7 atoms of quote\nposition   -3 lots of instrument 2, with an entry of 60 atoms of quote\n"
        );
        let expected = json!({
            "status": "called",
            "liquidation_round": 90,
            "debt_atoms": "7",
            "positions": [{ "instrument": 2, "lots": -3, "entry_atoms": "60" }],
        });
        assert_eq!(json!(shown), expected);
    }
}
