//! What people see of an atomic transaction before they sign it.

use quorate_console::decimal;
use quorate_crossing::{AtomicStatus, AtomicTransaction, Operation, Outcome};
use quorate_settlement::{Joint, JointBody, Leg};
use quorate_types::{Decode, Epoch, IdentityKey, IdentitySignature, Network, ShardId};
use serde::Serialize;

use super::file::{accounts_of, is_decided_by_market};

/// An atomic transaction, as `quorate atomic` prints it.
#[derive(Serialize)]
pub(super) struct Shown {
    atomic: String,
    decider: u32,
    expiry: u64,
    pays: Vec<ShownLeg>,
    gets: Vec<ShownLeg>,
    #[serde(skip_serializing_if = "Option::is_none")]
    operation: Option<ShownOperation>,
    /// Who must sign.
    owners: Vec<String>,
    /// Who may cancel it: nobody where a market decides, whatever the file says.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    cancel: Vec<String>,
    /// Whose signature this is, and the signature: what `--signature` takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    signature: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    standing: Option<Standing>,
}

#[derive(Serialize)]
struct ShownLeg {
    shard: u32,
    account: String,
    asset: u32,
    atoms: String,
    /// Whether the account is known to be of whoever signs.
    #[serde(skip)]
    is_own: bool,
}

/// What two accounts do on the market that decides.
#[derive(Serialize)]
struct ShownOperation {
    kind: &'static str,
    accounts: [String; 2],
    /// What each of them posts first, in quote atoms.
    posts: [String; 2],
    #[serde(skip_serializing_if = "Option::is_none")]
    max_fee: Option<String>,
    legs: Vec<ShownLots>,
}

#[derive(Serialize)]
struct ShownLots {
    instrument: u32,
    lots: i64,
    price: String,
}

/// What a shard proves of it.
#[derive(Serialize)]
pub(super) struct Standing {
    shard: u32,
    status: &'static str,
    /// The shard's epoch.
    epoch: u64,
    /// It is `unknown` past its expiry, which does not tell whether it happened.
    may_be_forgotten: bool,
    /// It is aborted or refused, or `unknown` to a decider that is past its expiry and has forgotten nothing of it yet.
    never_commits: bool,
    /// Whether the shard decides, pays or gets. No other ever hears of it.
    has_part: bool,
    #[serde(skip)]
    decides: bool,
}

impl Standing {
    pub(super) fn of(
        (shard, epoch): (ShardId, Epoch),
        status: Option<&AtomicStatus>,
        transaction: &AtomicTransaction,
    ) -> Self {
        let decides = shard == transaction.decider;
        let epochs_past = epoch.0.saturating_sub(transaction.expiry.0);
        let never_commits = match status {
            // SH17: it remembers a commit throughout that epoch. Another shard may not have heard yet.
            None => decides && epochs_past == 1,
            Some(AtomicStatus::Decided { outcome }) => *outcome == Outcome::Abort,
            Some(AtomicStatus::Refused) => true,
            Some(AtomicStatus::Pending { .. } | AtomicStatus::Held) => false,
        };
        let may_be_forgotten = status.is_none() && epochs_past > 0 && !never_commits;
        let has_part = decides || transaction.participant(shard).is_some();
        let status = match status {
            None => "unknown",
            Some(AtomicStatus::Pending { .. }) => "pending",
            Some(AtomicStatus::Held) => "held",
            Some(AtomicStatus::Refused) => "refused",
            Some(AtomicStatus::Decided {
                outcome: Outcome::Commit,
            }) => "committed",
            Some(AtomicStatus::Decided {
                outcome: Outcome::Abort,
            }) => "aborted",
        };
        Self {
            shard: shard.0,
            status,
            epoch: epoch.0,
            may_be_forgotten,
            never_commits,
            has_part,
            decides,
        }
    }

    fn text(&self) -> String {
        let Self {
            shard,
            status,
            epoch,
            may_be_forgotten,
            never_commits,
            has_part,
            decides,
        } = self;
        if !has_part {
            return format!(
                "status       {status}: shard {shard} has no part in it, and never hears of it. Ask the decider\n"
            );
        }
        if *may_be_forgotten {
            let look = match decides {
                true => "Look",
                false => "Ask the decider, and if it cannot tell, look",
            };
            return format!(
                "status       {status}: it may have committed and been forgotten, for shard {shard} is in epoch {epoch}, past the \
                 expiry. {look} at the accounts before you pay again\n"
            );
        }
        if *never_commits && *status == "unknown" {
            return format!(
                "status       {status}: it has expired without happening, as shard {shard} proves\n"
            );
        }
        format!("status       {status}, as shard {shard} proves\n")
    }
}

impl Shown {
    pub(super) fn new(transaction: &AtomicTransaction, network: &Network) -> Self {
        let (mut pays, mut gets) = (Vec::new(), Vec::new());
        for part in &transaction.participants {
            let leg = |account: quorate_types::AccountId, asset: quorate_types::AssetId, amount| {
                ShownLeg {
                    shard: part.shard.0,
                    account: account.to_hex(),
                    asset: asset.0,
                    atoms: u128::to_string(&amount),
                    is_own: false,
                }
            };
            let debits = part.debits.iter();
            pays.extend(debits.map(|it| leg(it.account(), it.asset, it.amount)));
            let credits = part.credits.iter();
            gets.extend(credits.map(|it| leg(it.account, it.asset, it.amount)));
        }
        let (owners, cancel) = (transaction.owners(), transaction.cancel_keys.iter());
        let cancel = cancel.filter(|_| !is_decided_by_market(transaction, network));
        Self {
            atomic: transaction.id().0.to_hex(),
            decider: transaction.decider.0,
            expiry: transaction.expiry.0,
            pays,
            gets,
            operation: transaction.operation.as_ref().and_then(ShownOperation::new),
            owners: owners.iter().map(IdentityKey::to_hex).collect(),
            cancel: cancel.map(IdentityKey::to_hex).collect(),
            signature: None,
            standing: None,
        }
    }

    pub(super) fn signed(
        mut self,
        transaction: &AtomicTransaction,
        owner: &IdentityKey,
        signature: &IdentitySignature,
    ) -> Self {
        let own = accounts_of(transaction, owner);
        for leg in self.pays.iter_mut().chain(&mut self.gets) {
            leg.is_own = own.iter().any(|account| account.to_hex() == leg.account);
        }
        Self {
            signature: Some(format!("{owner}:{signature}")),
            ..self
        }
    }

    pub(super) fn standing(self, standing: Standing) -> Self {
        Self {
            standing: Some(standing),
            ..self
        }
    }

    pub(super) fn text(&self) -> String {
        let mut text = format!(
            "atomic       {}\ndecided by   shard {}, up to its epoch {}\n",
            self.atomic, self.decider, self.expiry
        );
        for (does, legs) in [("pays", &self.pays), ("gets", &self.gets)] {
            for leg in legs {
                let ShownLeg {
                    shard,
                    account,
                    asset,
                    atoms,
                    is_own,
                } = leg;
                let whose = if *is_own { " (your account)" } else { "" };
                text.push_str(&format!(
                    "{does:<12} {account} on shard {shard}: {atoms} atoms of asset {asset}{whose}\n"
                ));
            }
        }
        if let Some(operation) = &self.operation {
            text.push_str(&operation.text());
        }
        for owner in &self.owners {
            text.push_str(&format!("must sign    {owner}\n"));
        }
        for owner in &self.cancel {
            text.push_str(&format!("may cancel   {owner}\n"));
        }
        if let Some(signature) = &self.signature {
            text.push_str(&format!("signature    {signature}\n"));
        }
        if let Some(standing) = &self.standing {
            text.push_str(&standing.text());
        }
        text
    }
}

impl ShownOperation {
    fn new(operation: &Operation) -> Option<Self> {
        let joint = Joint::from_bytes(&operation.body).ok()?;
        let (kind, legs, max_fee) = match joint.body {
            JointBody::Trade { legs, max_fee } => ("trade", legs, Some(max_fee.to_string())),
            JointBody::Novate(leg) => ("novate", vec![leg], None),
        };
        let lots = |leg: Leg| ShownLots {
            instrument: leg.instrument.0,
            lots: leg.lots,
            price: decimal::show(leg.price.into(), 8),
        };
        Some(Self {
            kind,
            accounts: operation
                .parties
                .each_ref()
                .map(|party| party.account().to_hex()),
            posts: joint.posts.map(|atoms| atoms.to_string()),
            max_fee,
            legs: legs.into_iter().map(lots).collect(),
        })
    }

    fn text(&self) -> String {
        let Self {
            kind,
            accounts: [first, second],
            posts,
            max_fee,
            legs,
        } = self;
        let mut text = String::new();
        for (account, atoms) in [first, second].into_iter().zip(posts) {
            if atoms != "0" {
                text.push_str(&format!("posts        {account}: {atoms} quote atoms\n"));
            }
        }
        let (gets, gives) = if *kind == "trade" {
            (first, second)
        } else {
            (second, first)
        };
        for ShownLots {
            instrument,
            lots,
            price,
        } in legs
        {
            text.push_str(&format!(
                "{kind:<12} {gets} gets {lots} lots of instrument {instrument} from {gives}, at {price}\n"
            ));
        }
        if let Some(fee) = max_fee {
            text.push_str(&format!(
                "fee          at most {fee} quote atoms for each of both\n"
            ));
        }
        text
    }
}
