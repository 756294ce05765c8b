//! What becomes of a payment on another shard.

mod wait;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::trust::Trust;
use quorate_types::{AccountId, AssetId, Body, EntryKey, ShardId};
use serde::Serialize;

use super::account;
use super::entry::{Entry, entry};
use crate::args::SigningArgs;

/// The account that was paid, after the payment's message was consumed.
#[derive(Serialize)]
pub(crate) struct Arrived {
    shard: u32,
    height: u64,
    /// Whether the account exists; if not, the payment goes back.
    pub(crate) exists: bool,
    /// Whether it was there before the payment left. If it was opened later than the payment came, that has gone back.
    existed: bool,
    /// What it has of the asset, in atoms.
    free: String,
    /// What of it stands behind positions, on a market.
    #[serde(skip_serializing_if = "Option::is_none")]
    collateral: Option<String>,
    trusted: String,
}

impl Arrived {
    pub(crate) fn text(&self) -> String {
        if !self.exists {
            return format!(
                "arrived      at shard {} by height {}, where there is no such account: the payment goes back\n",
                self.shard, self.height
            );
        }
        let collateral = self.collateral.as_ref();
        let collateral =
            collateral.map_or_else(String::new, |atoms| format!(" free and {atoms} posted"));
        let doubt = if self.existed {
            ""
        } else {
            "note         the account may have been opened after the payment came, which has gone back then: go by the balance\n"
        };
        format!(
            "arrived      at shard {} by height {}, where the account is proved to have {} atoms{collateral}, trusting {}\n{doubt}",
            self.shard, self.height, self.free, self.trusted
        )
    }
}

/// A validator of the shard that a payment goes to.
pub(crate) struct Destination {
    shard: ShardId,
    to: AccountId,
    asset: AssetId,
    client: Client,
    trust: Trust,
    /// Whether the account is there before anything is paid.
    exists: bool,
}

impl Destination {
    /// Looks, before anything is paid, whether the endpoint is what it should be, and takes payments of the shard `own`.
    pub(crate) async fn look(
        endpoint: &str,
        own: ShardId,
        signing: &SigningArgs,
        body: &Body,
    ) -> Result<Option<Self>, Failure> {
        let Body::Send {
            destination: shard,
            to,
            asset,
            ..
        } = *body
        else {
            return Ok(None);
        };
        let client = Client::connect_by(endpoint, "--follow URL").await?;
        let found = client.info().await?.shard;
        if found != Some(shard.0) {
            let found = found.map_or_else(|| "no shard".into(), |found| format!("shard {found}"));
            let error = anyhow!(
                "--follow {endpoint} is a validator of {found}, the payment goes to shard {shard}"
            );
            return Err(Failure::new(Kind::Usage, error));
        }
        let trust = match &signing.trust.genesis {
            Some(path) => Trust::of_shard(path, shard)?,
            None => Trust::establish(None, &client).await?,
        };
        // With a number given, the payment may have left long ago. A shard that cannot answer now is paid all the same.
        if signing.sequence.is_none() {
            wait::require_taken(own, (shard, &client)).await?;
        }
        let exists = signing.sequence.is_none()
            && matches!(
                account::read_free(&client, &trust, &to).await,
                Ok((Some(_), _))
            );
        Ok(Some(Self {
            shard,
            to,
            asset,
            client,
            trust,
            exists,
        }))
    }

    /// Waits until a payment that `source`'s shard `own` has certified at a `height` was consumed.
    pub(crate) async fn arrival(
        &self,
        source: &Client,
        own: ShardId,
        height: Option<u64>,
    ) -> Result<Arrived, Failure> {
        let account = async || {
            let arrived = self.account().await?;
            Ok((arrived.height, arrived))
        };
        let (from, to) = ((own, source), (self.shard, &self.client));
        wait::consumed(from, to, height.unwrap_or_default(), account).await
    }

    /// The account that is paid, as it is now.
    async fn account(&self) -> Result<Arrived, Failure> {
        let key = EntryKey::Account(self.to);
        let on_market = entry::<quorate_settlement::Account>(&self.client, &self.trust, &key, None);
        let (found, header) = match on_market.await? {
            Some(Entry { value, header }) => {
                let of = |account: quorate_settlement::Account| {
                    let collateral = account.collateral_of(self.asset);
                    (account.free_of(self.asset), Some(collateral))
                };
                (value.map(of), header)
            }
            None => {
                let read = account::read(&self.client, &self.trust, &self.to, None);
                let (account, header) = read.await?;
                (account.map(|it| (it.free_of(self.asset), None)), header)
            }
        };
        let (free, collateral) = found.unwrap_or_default();
        Ok(Arrived {
            shard: self.shard.0,
            height: header.header().height.0,
            exists: found.is_some(),
            existed: self.exists,
            free: free.to_string(),
            collateral: collateral.map(|atoms| atoms.to_string()),
            trusted: self.trust.source.clone(),
        })
    }
}
