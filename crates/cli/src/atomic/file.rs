//! The file that everybody signs. Amounts and prices are in quotes, so that nothing is rounded.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow, ensure};
use quorate_console::decimal;
use quorate_crossing::{
    AtomicTransaction, CreditLeg, DebitLeg, Network, Operation, Participant, Party,
};
use quorate_settlement::{Joint, JointBody, Leg};
use quorate_types::{
    AccountId, AssetId, Encode, Epoch, IdentityKey, InstrumentId, Network as Shards, ShardId,
};
use serde::Deserialize;

use crate::args::{account_id, atoms, owner};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    /// The shard whose log decides.
    decider: u32,
    /// The last epoch of that shard in which it can happen.
    expiry: u64,
    /// Tells two apart that are alike.
    #[serde(default)]
    nonce: u64,
    /// Owners who may cancel it.
    #[serde(default)]
    cancel: Vec<String>,
    #[serde(default)]
    pays: Vec<Pays>,
    #[serde(default)]
    gets: Vec<Gets>,
    trade: Option<Trade>,
    novate: Option<Novate>,
}

/// `owner` is a payee, `KEY` or `KEY:SUB`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Pays {
    shard: u32,
    owner: String,
    #[serde(default)]
    asset: u32,
    atoms: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Gets {
    shard: u32,
    account: String,
    #[serde(default)]
    asset: u32,
    atoms: String,
}

/// The first owner gets the lots.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Trade {
    owners: [String; 2],
    #[serde(default = "nothing")]
    posts: [String; 2],
    max_fee: String,
    legs: Vec<Lots>,
}

/// The first owner hands the lots over.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Novate {
    owners: [String; 2],
    #[serde(default = "nothing")]
    posts: [String; 2],
    leg: Lots,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Lots {
    instrument: u32,
    lots: i64,
    /// Quote for a unit of the underlying.
    price: String,
}

fn nothing() -> [String; 2] {
    ["0".to_owned(), "0".to_owned()]
}

pub(super) fn is_decided_by_market(transaction: &AtomicTransaction, network: &Shards) -> bool {
    let mut markets = network.markets();
    markets.any(|market| market == transaction.decider)
}

/// The accounts that the file shows to be an owner's: the first, and those that pay or trade.
pub(super) fn accounts_of(transaction: &AtomicTransaction, owner: &IdentityKey) -> Vec<AccountId> {
    let pay = transaction.participants.iter().flat_map(|it| &it.debits);
    let trade = transaction.operation.iter().flat_map(|it| &it.parties);
    let named = (pay.map(|it| (it.owner, it.sub))).chain(trade.map(|it| (it.owner, it.sub)));
    let subs = named.filter(|(of, _)| of == owner).map(|(_, sub)| sub);
    subs.chain([0])
        .map(|sub| AccountId::derive(owner, sub))
        .collect()
}

impl File {
    /// The transaction that the file describes.
    pub(super) fn transaction(&self, network: &Shards) -> anyhow::Result<AtomicTransaction> {
        let cancel_keys = self.cancel.iter().map(|key| Ok(party(key)?.owner));
        let mut cancel_keys: Vec<IdentityKey> = cancel_keys.collect::<anyhow::Result<_>>()?;
        cancel_keys.sort_unstable();
        let transaction = AtomicTransaction {
            chain: network.id(),
            decider: ShardId(self.decider),
            nonce: self.nonce,
            expiry: Epoch(self.expiry),
            cancel_keys,
            participants: self.participants()?,
            operation: self.operation()?,
        };
        ensure!(
            transaction.operation.is_none() || is_decided_by_market(&transaction, network),
            "shard {} is to trade and decide, and is no market",
            self.decider
        );
        ensure!(
            transaction.participant(ShardId::BEACON).is_none(),
            "shard 0 has no accounts: a network's shards are numbered from 1"
        );
        transaction.check_form(&Network::of(network))?;
        // What is paid to an account that does not exist is kept for it, and this one never would.
        let owners = transaction.owners();
        let parts = transaction.participants.iter();
        for CreditLeg { account, .. } in parts.flat_map(|part| &part.credits) {
            ensure!(
                !owners.contains(&IdentityKey(account.0)),
                "{account} stands both for an owner and for an account. Write the `payee` that `quorate keys show` prints, in both places"
            );
        }
        Ok(transaction)
    }

    fn participants(&self) -> anyhow::Result<Vec<Participant>> {
        let mut parts: BTreeMap<ShardId, Participant> = BTreeMap::new();
        for leg in &self.pays {
            let Party { owner, sub } = party(&leg.owner)?;
            part_of(&mut parts, leg.shard).debits.push(DebitLeg {
                owner,
                sub,
                asset: AssetId(leg.asset),
                amount: amount(&leg.atoms)?,
            });
        }
        for leg in &self.gets {
            let account = account_id(&leg.account).map_err(|error| anyhow!(error));
            part_of(&mut parts, leg.shard).credits.push(CreditLeg {
                account: account.with_context(|| format!("account {}", leg.account))?,
                asset: AssetId(leg.asset),
                amount: amount(&leg.atoms)?,
            });
        }
        for part in parts.values_mut() {
            part.debits.sort_unstable();
            part.credits.sort_unstable();
        }
        Ok(parts.into_values().collect())
    }

    fn operation(&self) -> anyhow::Result<Option<Operation>> {
        let (owners, posts, body) = match (&self.trade, &self.novate) {
            (None, None) => return Ok(None),
            (Some(_), Some(_)) => anyhow::bail!("there is one [trade] or one [novate]"),
            (Some(trade), None) => {
                let legs = trade.legs.iter().map(Lots::leg);
                let body = JointBody::Trade {
                    legs: legs.collect::<anyhow::Result<_>>()?,
                    max_fee: amount(&trade.max_fee)?,
                };
                (&trade.owners, &trade.posts, body)
            }
            (None, Some(novate)) => {
                let body = JointBody::Novate(novate.leg.leg()?);
                (&novate.owners, &novate.posts, body)
            }
        };
        let posts = [amount(&posts[0])?, amount(&posts[1])?];
        Ok(Some(Operation {
            parties: [party(&owners[0])?, party(&owners[1])?],
            body: Joint { posts, body }.to_bytes(),
        }))
    }
}

impl Lots {
    fn leg(&self) -> anyhow::Result<Leg> {
        let price = decimal::parse(&self.price, 8)?;
        Ok(Leg {
            instrument: InstrumentId(self.instrument),
            lots: self.lots,
            price: i64::try_from(price).with_context(|| format!("price {}", self.price))?,
        })
    }
}

fn part_of(parts: &mut BTreeMap<ShardId, Participant>, shard: u32) -> &mut Participant {
    let shard = ShardId(shard);
    parts.entry(shard).or_insert_with(|| Participant {
        shard,
        debits: Vec::new(),
        credits: Vec::new(),
    })
}

fn party(text: &str) -> anyhow::Result<Party> {
    let parsed = owner(text).map_err(|error| anyhow!(error));
    let (owner, sub) = parsed.with_context(|| format!("owner {text}"))?;
    Ok(Party { owner, sub })
}

fn amount(text: &str) -> anyhow::Result<u128> {
    let parsed = atoms(text).map_err(|error| anyhow!(error));
    parsed.with_context(|| format!("amount {text}"))
}

#[cfg(test)]
mod tests;
