//! `quorate tx`.

mod effects;
mod events;
mod handed;
mod rejection;
mod standing;
mod witnesses;

use std::path::Path;

use anyhow::anyhow;
use quorate_console::caught_up::{caught_up, warn_if_behind};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::tell;
use quorate_console::transaction::sign;
use quorate_console::trust::{Trust, unverified};
use quorate_crossing::limits::EXPIRY_AHEAD_MAX;
use quorate_crypto::IdentitySecret;
use quorate_files::keystore::Keystore;
use quorate_light::Payee;
use quorate_rpc::types::v1::TransactionOutcome;
use quorate_types::{
    AccountId, AssetId, Body, Epoch, Hash32, Height, IdentityKey, Outcome, Predecessor, RejectCode,
    Round, ShardId, Transaction, TransactionId,
};
use serde::Serialize;
use serde_json::json;

use super::account;
use super::follow::{self, Destination};
use super::run::Stop;
use crate::args::{SigningArgs, TransactionCommand, TrustArgs, Wait};
use effects::ShownFee;
pub(crate) use effects::{ShownDelta, ShownWithdrawal};
pub(crate) use events::ShownEvent;
pub(crate) use handed::{Handed, Signed};
use handed::{may_be_of_a_copy, rejected};
pub(crate) use rejection::{MARKET_LACKS, is_rejected_with};
pub(crate) use standing::Standing;
pub(crate) use witnesses::Witnesses;

/// What became of a transaction, or of a market's operation.
#[derive(Serialize)]
pub(crate) struct Shown {
    pub(crate) transaction: String,
    /// Who signed it, where that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lane: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sequence: Option<u64>,
    status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    height: Option<u64>,
    /// How many validators gave the same receipt, where several were asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    agreed: Option<usize>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    deltas: Vec<ShownDelta>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    events: Vec<ShownEvent>,
    /// Known to whoever made the payment: a receipt does not say what went to another shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    fee: Option<ShownFee>,
    /// What the fee is worked out from.
    #[serde(skip)]
    outcome: Option<Outcome>,
    #[serde(skip_serializing_if = "Option::is_none")]
    withdrawal: Option<ShownWithdrawal>,
    #[serde(flatten)]
    pub(crate) standing: Option<Standing>,
    /// What became of it on another shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    arrived: Option<follow::Arrived>,
    /// It hands in an atomic transaction that had committed before: nothing happens but the fee.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    had_committed: bool,
    verified: bool,
    trusted: String,
}

impl Shown {
    fn new(id: &TransactionId, trust: &Trust) -> Self {
        Self {
            transaction: id.to_hex(),
            account: None,
            lane: None,
            sequence: None,
            status: "accepted",
            height: None,
            agreed: None,
            deltas: Vec::new(),
            events: Vec::new(),
            fee: None,
            outcome: None,
            withdrawal: None,
            standing: None,
            arrived: None,
            had_committed: false,
            verified: false,
            trusted: trust.source.clone(),
        }
    }

    /// The failure of somebody who has asked after it, and may pay anew on this answer.
    fn rejected(&self, id: &TransactionId, code: RejectCode) -> Failure {
        let whose = match self.verified {
            true => format!("certified, trusting {}", self.trusted),
            false => "not certified yet, and only this validator's word".to_owned(),
        };
        // An id does not tell whether it is an operation's.
        let is_final = self.verified && !may_be_of_a_copy(code, false);
        let doubt = match is_final {
            true => "",
            false => {
                " The transaction may still happen: do not pay anew, but hand in the same one again. It never does once another one of its \
                 account, lane and number is applied (docs/paying.md)."
            }
        };
        let facts = json!({
            "transaction": id.to_hex(),
            "rejected": code.name(),
            "verified": self.verified,
            "trusted": self.trusted,
        });
        let failure = rejected(id, self.height.unwrap_or_default(), code).with_facts(facts);
        match failure.kind() {
            Kind::Rejected => failure.advise(format!("That receipt is {whose}.{doubt}")),
            _ => failure,
        }
    }

    /// The height that a certificate proves it at, and what it came to.
    pub(crate) fn certified(&self) -> Option<(Height, &Outcome)> {
        let height = self.height.filter(|_| self.verified).map(Height);
        height.zip(self.outcome.as_ref())
    }
}

/// What an owner wants done.
pub(crate) enum Order {
    Pay {
        to: AccountId,
        asset: AssetId,
        amount: u128,
        abroad: Option<ShardId>,
        post: bool,
    },
    /// The first payment to somebody, which opens the account.
    PayNew {
        owner: IdentityKey,
        sub: u32,
        asset: AssetId,
        amount: u128,
    },
    Open,
    /// An atomic transaction, signed by all who pay or trade in it.
    Atomic {
        bytes: Vec<u8>,
        expiry: Epoch,
        had_committed: bool,
    },
    /// The order to abort one.
    Cancel {
        bytes: Vec<u8>,
        expiry: Epoch,
    },
}

impl Order {
    fn body(&self, owner: IdentityKey, sub: u32) -> Body {
        let from = AccountId::derive(&owner, sub);
        match *self {
            Self::Pay {
                to,
                asset,
                amount,
                abroad: None,
                ..
            } => Body::Transfer {
                from,
                to,
                asset,
                amount,
            },
            Self::Pay {
                to,
                asset,
                amount,
                abroad: Some(destination),
                post,
            } => Body::Send {
                from,
                destination,
                to,
                asset,
                amount,
                reference: Hash32::ZERO,
                post,
            },
            Self::PayNew {
                owner,
                sub,
                asset,
                amount,
            } => Body::OpenAccount {
                from,
                owner,
                sub,
                asset,
                amount,
            },
            Self::Open => Body::CreateAccount { owner, sub },
            Self::Atomic { ref bytes, .. } => Body::SubmitAtomic {
                from,
                atomic: bytes.clone(),
            },
            Self::Cancel { ref bytes, .. } => Body::CancelAtomic {
                from,
                cancel: bytes.clone(),
            },
        }
    }
}

pub(crate) async fn run(
    command: TransactionCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    match command {
        TransactionCommand::Transfer {
            from_key,
            payee,
            asset,
            amount,
            to_shard,
            post,
            follow,
            signing,
        } => {
            let order = match (payee.to, payee.to_new) {
                (Some(to), None) => Order::Pay {
                    to,
                    asset,
                    amount,
                    abroad: to_shard,
                    post,
                },
                (_, Some(_)) if to_shard.is_some() => {
                    let error = anyhow!("no payment opens an account on another shard");
                    let advice = "Its owner opens it there (quorate tx create-account), or a payment on that shard does. Then pay with --to in place of --to-new.";
                    return Err(Failure::new(Kind::Usage, error).advise(advice.to_owned()));
                }
                (_, Some(Payee { owner, sub })) => Order::PayNew {
                    owner,
                    sub,
                    asset,
                    amount,
                },
                (None, None) => {
                    let error = anyhow!("give --to ACCOUNT, or --to-new PAYEE");
                    return Err(Failure::new(Kind::Usage, error));
                }
            };
            let follow = follow.as_deref();
            Box::pin(carry_out(
                &order, &from_key, &signing, follow, endpoint, json,
            ))
            .await
        }
        TransactionCommand::CreateAccount { from_key, signing } => {
            let order = Order::Open;
            Box::pin(carry_out(&order, &from_key, &signing, None, endpoint, json)).await
        }
        TransactionCommand::Show { id, trust } => show(&id, &trust, endpoint, json).await,
    }
}

pub(crate) async fn carry_out(
    order: &Order,
    from_key: &Path,
    signing: &SigningArgs,
    follow: Option<&str>,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let owner = open(from_key, signing)?;
    let signer = AccountId::derive(&owner.public(), signing.sub);
    let body = order.body(owner.public(), signing.sub);
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(signing.trust.genesis.as_deref(), &client).await?;
    if follow.is_some() && signing.wait != Wait::Certified {
        // What is not certified may not have left yet, and would be taken for arrived.
        let error = anyhow!("--follow needs --wait certified");
        return Err(Failure::new(Kind::Usage, error));
    }
    if signing.sequence.is_none() {
        caught_up(&client).await?;
    }
    let witnesses = Witnesses::look(signing, &trust, &client).await?;
    let destination = match follow {
        Some(endpoint) => Destination::look(endpoint, trust.key.shard(), signing, &body).await?,
        None => None,
    };
    let sequence = match signing.sequence {
        Some(sequence) => sequence,
        None => {
            // Markets pay other shards in the same way.
            let (account, _) = match &body {
                Body::Send { .. } => account::read_free(&client, &trust, &signer).await?,
                _ => account::read(&client, &trust, &signer, None).await?,
            };
            account.map_or(0, |account| account.next_sequence(signing.lane))
        }
    };
    let signed = sign(
        &owner,
        Transaction {
            chain: trust.key.chain(),
            shard: trust.key.shard(),
            access: body.touched(),
            body,
            dependencies: dependencies(signing),
            lane: signing.lane,
            sequence,
            valid_until_round: Round(u64::MAX),
            max_fee: signing.max_fee,
        },
    );
    let handed = Handed {
        client: &client,
        signed: &Signed::new(signer, &signed),
        signing,
    };
    let mut stop = Stop::watch(false)?;
    let settled = settle(&handed, &trust, witnesses.as_ref(), &mut stop);
    let mut shown = match settled.await {
        Ok(shown) => shown,
        Err(failure) if failure.kind() == Kind::Rejected => {
            let is_decided = is_rejected_with(&failure, RejectCode::AtomicDecided);
            let failure = match order {
                Order::Cancel { .. } if is_decided => failure,
                Order::Atomic { had_committed, .. } if *had_committed => failure,
                Order::Atomic { expiry, .. } | Order::Cancel { expiry, .. } => {
                    with_epoch(failure, &client, *expiry).await
                }
                _ => failure,
            };
            let body = &signed.transaction.body;
            let explained = rejection::explain(failure, &client, &trust, body, from_key, signing);
            return Err(explained.await);
        }
        Err(failure) => return Err(failure),
    };
    let outcome = shown.outcome.as_ref();
    shown.fee = outcome.and_then(|it| ShownFee::of(it, &signed.transaction.body));
    if let Order::Atomic { had_committed, .. } = order {
        shown.had_committed = *had_committed;
    }
    if let Some(destination) = destination {
        let paid = format!("transaction {} is certified and paid", signed.id());
        tell!("{paid}; waiting until it arrives...");
        let arrived = tokio::select! {
            arrived = destination.arrival(&client, trust.key.shard(), shown.height) => arrived,
            reason = stop.asked() => Err(anyhow!("stopped ({reason})").into()),
        };
        let unknown = format!("{paid}; whether it has arrived is not known");
        let advice = format!(
            "Do not pay anew. This is the same payment, and only waits once more:\n  {}",
            handed.repeat_command()
        );
        let mut facts = handed.signed.facts(None);
        facts["certified"] = true.into();
        let arrived =
            arrived.map_err(|failure| failure.context(unknown).advise(advice).with_facts(facts));
        shown.arrived = Some(arrived?);
    }
    print(&shown, json)?;
    if let (
        Order::Pay {
            abroad: Some(shard),
            ..
        },
        None,
    ) = (order, follow)
    {
        tell!(
            "It comes back if shard {shard} has no such account. To see it arrive, repeat this command with --sequence {sequence} --follow URL; without --sequence you pay again."
        );
    }
    if shown.arrived.is_some_and(|arrived| !arrived.exists) {
        let error = anyhow!("there is no such account on the other shard: the payment goes back");
        let advice = format!(
            "Its owner opens it there, with that shard's genesis file:\n  \
             quorate tx create-account --from-key KEYSTORE --genesis FILE --endpoint {}\n\
             Where accounts have a price, a payment on that shard does, with --to-new PAYEE.",
            follow.unwrap_or("URL")
        );
        return Err(Failure::new(Kind::Rejected, error).advise(advice));
    }
    Ok(())
}

/// Adds the shard's epoch to the rejection of an atomic transaction whose expiry does not fit it.
async fn with_epoch(failure: Failure, client: &Client, expiry: Epoch) -> Failure {
    let Some(epoch) = client.info().await.ok().and_then(|info| info.epoch) else {
        return failure;
    };
    let last = epoch.saturating_add(EXPIRY_AHEAD_MAX);
    if (epoch..=last).contains(&expiry.0) {
        return failure;
    }
    let failure = failure.context(format!(
        "`expiry` is {expiry}, and this shard is in epoch {epoch}: it takes {epoch} to {last}"
    ));
    if expiry.0 > last {
        return failure;
    }
    let advice = "If it was handed in before, it may have committed: ask `quorate atomic show` before you make another one.";
    failure.advise(advice.to_owned())
}

/// Prints what became of something that was handed in.
pub(crate) fn print(shown: &Shown, json: bool) -> Result<(), Failure> {
    let unprinted = format!("transaction {} is {}", shown.transaction, shown.status);
    output::print(json, shown, text).map_err(|error| error.context(unprinted))?;
    Ok(())
}

/// What must be executed before, in the order that the encoding has.
pub(crate) fn dependencies(signing: &SigningArgs) -> Vec<Predecessor> {
    let mut dependencies = signing.after.clone();
    dependencies.sort_unstable();
    dependencies.dedup();
    dependencies
}

/// Hands in what is signed and says how far it has come, as far as is wanted. From here on nothing ends the program without a word
/// about it, Ctrl-C included.
pub(crate) async fn settle(
    handed: &Handed<'_>,
    trust: &Trust,
    witnesses: Option<&Witnesses>,
    stop: &mut Stop,
) -> Result<Shown, Failure> {
    tokio::select! {
        settled = outcome(handed, trust, witnesses) => settled,
        reason = stop.asked() => Err(handed.in_doubt(anyhow!("stopped ({reason})").into())),
    }
}

async fn outcome(
    handed: &Handed<'_>,
    trust: &Trust,
    witnesses: Option<&Witnesses>,
) -> Result<Shown, Failure> {
    let signed = handed.signed;
    let mut shown = Shown {
        account: Some(signed.account.to_hex()),
        lane: Some(signed.lane),
        sequence: Some(signed.sequence),
        ..Shown::new(&signed.id, trust)
    };
    if let Some(mut outcome) = handed.outcome().await? {
        if let Some(witnesses) = witnesses.filter(|_| outcome.certificate.is_none()) {
            let agreed = witnesses.agreed(outcome, signed.id).await;
            let (receipt, alike) = agreed.map_err(|failure| handed.in_doubt(failure))?;
            (outcome, shown.agreed) = (receipt, Some(alike));
        }
        let judged = judge(&mut shown, &outcome, &signed.id, trust);
        if let Some(code) = judged.map_err(|failure| handed.in_doubt(failure))? {
            return Err(handed.rejected(shown.height.unwrap_or_default(), code));
        }
    }
    Ok(shown)
}

/// `quorate tx show`.
async fn show(
    id: &TransactionId,
    trust: &TrustArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(trust.genesis.as_deref(), &client).await?;
    warn_if_behind(&client).await?;
    let mut shown = Shown::new(id, &trust);
    match client.outcome(*id).await? {
        Some(outcome) => {
            if let Some(code) = judge(&mut shown, &outcome, id, &trust)? {
                return Err(shown.rejected(id, code));
            }
        }
        None => shown.status = "pending",
    }
    let caveat = ShownDelta::caveat(&shown.deltas);
    let caveat = caveat.map_or_else(String::new, |note| format!("mind         {note}\n"));
    output::print(json, &shown, |shown| text(shown) + &caveat)?;
    Ok(())
}

/// The key that signs.
pub(crate) fn open(key: &Path, signing: &SigningArgs) -> Result<IdentitySecret, Failure> {
    let passphrase = signing.passphrase.open_beside(key);
    let passphrase = passphrase.or_fail(Kind::File)?;
    let keystore = Keystore::read(key).or_fail(Kind::File)?;
    keystore.open_identity(&passphrase, key).or_fail(Kind::File)
}

/// Verifies an outcome as far as it is certified, and says why the transaction was rejected, if it was.
fn judge(
    shown: &mut Shown,
    outcome: &TransactionOutcome,
    id: &TransactionId,
    trust: &Trust,
) -> Result<Option<RejectCode>, Failure> {
    shown.height = Some(outcome.height);
    let receipt = outcome.receipt.as_ref();
    let receipt = receipt.ok_or_else(|| incomplete("receipt"))?;
    let receipt = match &outcome.certificate {
        Some(certificate) => {
            let proof = outcome
                .inclusion
                .as_ref()
                .ok_or_else(|| incomplete("proof"))?;
            let header = trust.verify(Some(certificate))?;
            let verified = header.verify_receipt(&receipt.canonical, &proof.canonical);
            shown.height = Some(header.header().height.0);
            shown.status = "certified";
            shown.verified = true;
            verified.map_err(|error| unverified("receipt", error))?
        }
        None => {
            shown.status = "committed";
            quorate_types::Receipt::try_from(receipt).or_fail(Kind::Endpoint)?
        }
    };
    if receipt.transaction != *id {
        return Err(Failure::new(
            Kind::Unverified,
            anyhow!("the receipt is of another transaction"),
        ));
    }
    if let Outcome::Rejected { code } = receipt.outcome {
        return Ok(Some(code));
    }
    shown.deltas = ShownDelta::all(&receipt.outcome);
    shown.events = ShownEvent::all(&receipt.outcome);
    shown.withdrawal = ShownWithdrawal::of(&receipt.outcome);
    shown.outcome = Some(receipt.outcome);
    Ok(None)
}

fn incomplete(what: &str) -> Failure {
    Failure::new(
        Kind::Endpoint,
        anyhow!("the endpoint left the {what} out of its answer"),
    )
}

pub(crate) fn text(shown: &Shown) -> String {
    let verified = if shown.verified {
        format!("receipt and certificate, trusting {}", shown.trusted)
    } else if let Some(agreed) = shown.agreed {
        format!(
            "not certified yet, but {agreed} validators give the same receipt: if they are different members, one is honest"
        )
    } else {
        "no: it is not certified yet".into()
    };
    let height = shown
        .height
        .map_or_else(|| "none yet".into(), |height| height.to_string());
    let mut text = output::list([
        ("transaction", shown.transaction.clone()),
        ("status", shown.status.into()),
        ("height", height),
        ("verified", verified),
    ]);
    if let (Some(account), Some(sequence)) = (&shown.account, shown.sequence) {
        text.push_str(&format!("account      {account}, sequence {sequence}\n"));
    }
    for delta in &shown.deltas {
        text.push_str(&format!("changed      {}\n", delta.text()));
    }
    for event in shown.events.iter().filter_map(ShownEvent::line) {
        text.push_str(&format!("event        {event}\n"));
    }
    if let Some(fee) = &shown.fee {
        text.push_str(&format!("fee          {}\n", fee.text()));
    }
    if let Some(withdrawal) = &shown.withdrawal {
        text.push_str(&format!("withdrawal   {}\n", withdrawal.text()));
    }
    if let Some(standing) = &shown.standing {
        text.push_str(&standing.text());
    }
    if let Some(arrived) = &shown.arrived {
        text.push_str(&arrived.text());
    }
    text
}

#[cfg(test)]
mod tests;
