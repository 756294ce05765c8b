//! What owners ask of a market, in operations that they sign.

mod rejection;

use std::path::Path;

use anyhow::Context;
use quorate_console::caught_up::caught_up;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_settlement::{Account, Body, BudgetKey, Operation, SignedOperation, Signer};
use quorate_types::{
    AccountId, ChainId, Decode, DomainTag, Encode, EntryKey, Round, TransactionId,
};

use super::account::meant_by_key;
use super::entry::entry;
use super::run::Stop;
use super::transaction::{self, Handed, Shown, Signed, Standing, Witnesses, dependencies};
use crate::args::{SigningArgs, TrustArgs};
use rejection::{Other, Seen};

/// A market, as one of its validators proves it.
pub(crate) struct Market {
    pub(crate) client: Client,
    pub(crate) trust: Trust,
}

impl Market {
    pub(crate) async fn look(endpoint: &str, trust: &TrustArgs) -> Result<Self, Failure> {
        let client = Client::connect(endpoint).await?;
        let trust = Trust::establish(trust.genesis.as_deref(), &client).await?;
        Ok(Self { client, trust })
    }

    pub(crate) fn chain(&self) -> ChainId {
        self.trust.key.chain()
    }

    /// What it keeps under a key.
    pub(crate) async fn entry<T: Decode>(&self, key: &EntryKey) -> Result<Option<T>, Failure> {
        let entry = entry(&self.client, &self.trust, key, None).await?;
        let entry = entry.with_context(|| format!("{} runs no market", self.client.endpoint()));
        Ok(entry.or_fail(Kind::Endpoint)?.value)
    }

    /// Signs an operation for the owner of an account, hands it in, and says how far it has come, as far as is wanted.
    pub(crate) async fn carry_out(
        &self,
        body: Body,
        from_key: &Path,
        signing: &SigningArgs,
    ) -> Result<Shown, Failure> {
        let owner = transaction::open(from_key, signing)?;
        let account = AccountId::derive(&owner.public(), signing.sub);
        let witnesses = Witnesses::look(signing, &self.trust, &self.client).await?;
        let sequence = match signing.sequence {
            Some(sequence) => sequence,
            None => {
                caught_up(&self.client).await?;
                let held: Option<Account> = self.entry(&EntryKey::Account(account)).await?;
                held.map_or(0, |held| held.next_sequence(signing.lane))
            }
        };
        let operation = Operation {
            chain: self.chain(),
            shard: self.trust.key.shard(),
            signers: vec![Signer {
                account,
                lane: signing.lane,
                sequence,
            }],
            dependencies: dependencies(signing),
            valid_until_round: Round(u64::MAX),
            max_fee: signing.max_fee,
            body,
        };
        let id = operation.id();
        let signed = SignedOperation {
            signatures: vec![owner.sign(DomainTag::SettlementSignature, &id.0)],
            operation,
        };
        let handed = Handed {
            client: &self.client,
            signed: &Signed {
                id: TransactionId(id.0),
                bytes: signed.to_bytes(),
                account,
                lane: signing.lane,
                sequence,
                opens: None,
                is_operation: true,
            },
            signing,
        };
        if matches!(signed.operation.body, Body::Withdraw { .. }) {
            // Before anything can cut this off: without its id nobody finds the proof that is paid for.
            tell!(
                "handing in transaction {id}: if no outcome follows, do not begin anew, but repeat this with --sequence {sequence}"
            );
        }
        let mut stop = Stop::watch(false)?;
        let settled = transaction::settle(&handed, &self.trust, witnesses.as_ref(), &mut stop);
        let body = &signed.operation.body;
        match settled.await {
            Err(failure) if failure.kind() == Kind::Rejected => {
                // Who cannot read the state knows the code at least.
                Err(match self.seen(account, body).await {
                    Ok(seen) => seen.explain(failure, body, from_key),
                    Err(_) => failure,
                })
            }
            Err(failure) => Err(failure),
            Ok(mut shown) => {
                if let Some((height, outcome)) = shown.certified() {
                    let asked =
                        Standing::after(&self.client, &self.trust, account, body, outcome, height);
                    // It has happened, whatever comes of this.
                    tokio::select! {
                        biased;
                        standing = asked => match standing {
                            Ok(standing) => shown.standing = standing,
                            Err(failure) => tell!("warning: what came of it is not shown: {failure}"),
                        },
                        _ = stop.asked() => {}
                    }
                }
                Ok(shown)
            }
        }
    }

    async fn seen(&self, id: AccountId, body: &Body) -> Result<Seen, Failure> {
        let account = async |id| self.entry::<Account>(&EntryKey::Account(id)).await;
        let (other, feed) = match *body {
            Body::Transfer { to, .. } => (Some(to), None),
            Body::CancelOrders { venue, .. } => (Some(venue), None),
            Body::GrantBudget { venue, feed, .. } | Body::RevokeBudget { venue, feed } => {
                (Some(venue), Some(feed))
            }
            _ => (None, None),
        };
        let mut seen = Seen::new(id, account(id).await?);
        let Some(other) = other else { return Ok(seen) };
        if account(other).await?.is_none() {
            let owned = meant_by_key(other);
            seen.other = account(owned)
                .await?
                .map_or(Other::Absent, |_| Other::Owns(owned));
        } else if let Some(feed) = feed {
            let (account, venue) = (id, other);
            let key = BudgetKey {
                account,
                venue,
                feed,
            };
            seen.line = self.entry(&EntryKey::Budget(key)).await?;
        }
        Ok(seen)
    }
}
