//! What owners ask of a market, in operations that they sign.

use std::ffi::OsStr;
use std::path::Path;

use anyhow::Context;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::shell;
use quorate_console::trust::Trust;
use quorate_settlement::{Account, Body, Operation, SignedOperation, Signer};
use quorate_types::{AccountId, Decode, DomainTag, Encode, EntryKey, Round, TransactionId};

use super::entry::entry;
use super::run::Stop;
use super::transaction::{self, Handed, Shown, Signed, Witnesses, dependencies};
use crate::args::{SigningArgs, TrustArgs};

/// A market, as one of its validators proves it.
pub(crate) struct Market {
    pub(crate) client: Client,
    trust: Trust,
}

impl Market {
    pub(crate) async fn look(endpoint: &str, trust: &TrustArgs) -> Result<Self, Failure> {
        let client = Client::connect(endpoint).await?;
        let trust = Trust::establish(trust.genesis.as_deref(), &client).await?;
        Ok(Self { client, trust })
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
                let held: Option<Account> = self.entry(&EntryKey::Account(account)).await?;
                held.map_or(0, |held| held.next_sequence(signing.lane))
            }
        };
        let operation = Operation {
            chain: self.trust.key.chain(),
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
            },
            signing,
        };
        let mut stop = Stop::watch(false)?;
        let settled = transaction::settle(&handed, &self.trust, witnesses.as_ref(), &mut stop);
        match settled.await {
            Err(failure) if failure.kind() == Kind::Rejected => {
                let held = self.entry(&EntryKey::Account(account)).await;
                // Who cannot read it knows the code at least.
                let Ok(held) = held else { return Err(failure) };
                let body = &signed.operation.body;
                if let (Body::Transfer { to, .. }, Some(_)) = (body, &held)
                    && let Ok(None) = self.entry::<Account>(&EntryKey::Account(*to)).await
                {
                    return Err(failure.context(format!(
                        "the account to be paid, {to}, does not exist: its owner opens it with `quorate tx create-account`"
                    )));
                }
                Err(explain(failure, account, held.as_ref(), body, from_key))
            }
            settled => settled,
        }
    }
}

/// Adds to a rejection what the certified state says of the account.
fn explain(
    failure: Failure,
    id: AccountId,
    held: Option<&Account>,
    body: &Body,
    from_key: &Path,
) -> Failure {
    let Some(held) = held else {
        return failure.context(format!(
            "the account {id} does not exist yet: `quorate tx create-account` opens it, or its first deposit (--sub names another one of the same owner)"
        ));
    };
    let (asset, amount, is_free) = match *body {
        Body::Post { asset, amount } | Body::Withdraw { asset, amount, .. } => {
            (asset, amount, true)
        }
        Body::Release { asset, amount } => (asset, amount, false),
        _ => return failure,
    };
    let (free, collateral) = (held.free_of(asset), held.collateral_of(asset));
    let missing = amount.saturating_sub(if is_free { free } else { collateral });
    if missing == 0 {
        return failure;
    }
    let failure = failure.context(format!(
        "of asset {asset} the account {id} has {free} atoms free and {collateral} as collateral"
    ));
    if !matches!(body, Body::Withdraw { .. }) || missing > collateral {
        return failure;
    }
    let (asset, amount, sub) = (asset.to_string(), missing.to_string(), held.sub.to_string());
    let release = ["margin", "release", "--asset", &asset, "--amount", &amount];
    let release = release.iter().map(OsStr::new);
    let key = [OsStr::new("--from-key"), from_key.as_os_str()];
    let sub = ["--sub", &sub].map(OsStr::new);
    let sub = sub.into_iter().filter(|_| held.sub != 0);
    let command = shell::command(release.chain(key).chain(sub));
    failure.advise(format!(
        "Only what is free can be withdrawn. Release the rest first:\n  {command}"
    ))
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;
    use quorate_types::{AssetId, Hash32, IdentityKey};

    use super::*;

    const ASSET: AssetId = AssetId(3);

    /// What is said to who has 5 atoms free and 20 as collateral.
    fn told(sub: u32, body: &Body) -> String {
        let mut held = Account::new(IdentityKey([7; 32]), sub);
        held.free.insert(ASSET, 5);
        held.collateral.insert(ASSET, 20);
        let failure = Failure::new(Kind::Rejected, anyhow!("refused"));
        let failure = explain(failure, held.id(), Some(&held), body, Path::new("my key"));
        assert_eq!(failure.kind(), Kind::Rejected);
        failure.to_string()
    }

    fn withdraw(amount: u128) -> Body {
        Body::Withdraw {
            asset: ASSET,
            amount,
            destination: Hash32::ZERO,
        }
    }

    #[test]
    fn who_withdraws_collateral_learns_to_release_it() {
        let release = "quorate margin release --asset 3 --amount 20 --from-key 'my key'";
        let story = told(0, &withdraw(25));
        assert!(
            story.contains("5 atoms free and 20 as collateral"),
            "{story}"
        );
        assert!(story.ends_with(release), "{story}");
        assert!(told(4, &withdraw(25)).ends_with(&format!("{release} --sub 4")));
        // Nothing would help.
        let story = told(0, &withdraw(26));
        assert!(
            story.contains("20 as collateral") && !story.contains("release"),
            "{story}"
        );
        // It was refused for something else.
        assert_eq!(told(0, &withdraw(5)), "refused");
    }

    #[test]
    fn each_operation_needs_its_own_balance() {
        let (asset, amount) = (ASSET, 6);
        assert!(told(0, &Body::Post { asset, amount }).contains("5 atoms free"));
        assert_eq!(told(0, &Body::Release { asset, amount }), "refused");
    }
}
