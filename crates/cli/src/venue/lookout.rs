//! Watches the market: its prices, and the accounts and lines of the venue's clients, all of it proved.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use futures_util::{StreamExt, TryStreamExt, stream};
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::epoch;
use quorate_console::failure::{Failure, Kind};
use quorate_console::trust::{Trust, unverified};
use quorate_light::VerifiedHeader;
use quorate_node::time::unix_millis;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_rpc::settlement::v1::{GetEntryRequest, ListInstrumentsRequest};
use quorate_types::{
    AccountId, BudgetKey, Encode, EntryKey, Epoch, FeedId, Genesis, Height, InstrumentId, Losses,
    OrdersKey,
};
use quorate_venue::limits::VIEW_LIFE_MS;
use quorate_venue::{At, View};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::desk::Input;
use super::endpoints::{Endpoints, whole};
use super::watched::Watched;

/// How long prices and lines may be out of date when nothing is heard of them.
const EVERY: Duration = Duration::from_secs(1);
/// How old a validator's heights may be, and for how long it may show older ones or none: the next is asked before the venue stops matching.
pub(super) const PATIENCE: Duration = Duration::from_millis(VIEW_LIFE_MS / 2);
/// Entries that are asked for at the same time.
const AT_ONCE: usize = 64;
/// Instruments of one page.
const PAGE: u32 = 1_000;
/// Far more pages than a market has instruments for.
const PAGES_MAX: usize = 64;

pub(super) struct Lookout {
    pub(super) endpoints: Endpoints,
    pub(super) trust: Arc<Trust>,
    pub(super) genesis: Arc<Genesis>,
    pub(super) venue: AccountId,
    pub(super) watched: Watched,
    pub(super) desk: mpsc::Sender<Input>,
    /// The market's losses, which the courier must know too.
    pub(super) losses: watch::Sender<Losses>,
    /// The epoch up to which they are proved.
    pub(super) proved: Option<Epoch>,
}

impl Lookout {
    /// Watches from an epoch on.
    pub(super) async fn run(mut self, epoch: Epoch) {
        let height = Height(0);
        let mut highest = At { epoch, height };
        loop {
            match self.look(highest).await {
                Ok((view, time_ms)) => {
                    // Its age now: a validator can be quick with its certificate, and slow with the entries.
                    let age = Duration::from_millis(unix_millis().saturating_sub(time_ms));
                    let is_newer = std::mem::replace(&mut highest, view.at) < view.at;
                    if self.desk.send(Input::View(Box::new(view))).await.is_err() {
                        return;
                    }
                    if let Err(failure) = note(&mut self.endpoints, is_newer, age) {
                        self.endpoints.give_up(&failure).await;
                    }
                }
                Err(failure) => self.endpoints.give_up(&failure).await,
            }
            let _ = timeout(EVERY, self.watched.wanted.notified()).await;
        }
    }

    /// The newest view, and the time of its height.
    async fn look(&mut self, highest: At) -> Result<(View, u64), Failure> {
        let client = self.endpoints.client().await?;
        let certificate = whole(client.certificate(None)).await?;
        let header = self.trust.verify(Some(&certificate))?;
        let at = At::from(header.header());
        // The venue has forgotten the fills that an older view lacks.
        if at < highest {
            let [at, highest] =
                [at, highest].map(|at| format!("height {} of epoch {}", at.height, at.epoch));
            let error = anyhow!("{} is at {at}, behind {highest}", client.endpoint());
            return Err(Failure::new(Kind::Endpoint, error));
        }
        let losses = whole(self.losses(&client, at.epoch)).await?;
        let keys = whole(self.keys(&client)).await?;
        let read = |key| read(&client, &header, key);
        let entries = stream::iter(keys).map(read).buffer_unordered(AT_ONCE);
        let entries: Vec<_> = whole(entries.try_collect()).await?;
        let view = View {
            at,
            losses,
            entries: entries.into_iter().flatten().collect(),
        };
        Ok((view, header.header().timestamp_ms))
    }

    /// The losses up to an epoch: they change with the committee alone.
    async fn losses(&mut self, client: &Client, epoch: Epoch) -> Result<Losses, Failure> {
        if self.proved == Some(epoch) {
            return Ok(self.losses.borrow().clone());
        }
        let (proved, losses) = epoch::losses(client, &self.trust).await?;
        if proved.header.epoch != epoch {
            return Err(client.incomplete("losses of the epoch of its newest height"));
        }
        self.proved = Some(epoch);
        self.losses.send_replace(losses.clone());
        Ok(losses)
    }

    /// Everything that the venue's copy of the market needs.
    async fn keys(&self, client: &Client) -> Result<Vec<EntryKey>, Failure> {
        let market = self.genesis.market.as_ref();
        let feeds = market.map_or(&[][..], |market| &market.feeds);
        let feeds: Vec<FeedId> = feeds.iter().map(|feed| feed.id).collect();
        let mut keys = vec![EntryKey::Clock, EntryKey::Parameters];
        let assets = self.genesis.assets.iter();
        keys.extend(assets.map(|asset| EntryKey::Asset(asset.id)));
        keys.extend(feeds.iter().copied().map(EntryKey::Feed));
        keys.extend(
            instruments(client)
                .await?
                .into_iter()
                .map(EntryKey::Instrument),
        );
        keys.push(EntryKey::Account(self.venue));
        let venue = self.venue;
        for account in self
            .watched
            .lock()
            .iter()
            .copied()
            .filter(|id| *id != venue)
        {
            keys.push(EntryKey::Account(account));
            keys.push(EntryKey::Cancels(OrdersKey { account, venue }));
            keys.extend(feeds.iter().map(|feed| {
                EntryKey::Budget(BudgetKey {
                    account,
                    venue,
                    feed: *feed,
                })
            }));
        }
        Ok(keys)
    }
}

/// Notes whether a validator is of use whose newest height has this age.
fn note(endpoints: &mut Endpoints, is_newer: bool, age: Duration) -> Result<(), Failure> {
    if is_newer && age > PATIENCE {
        let age = age.as_secs();
        let what =
            format!("recent height (it is {age} s behind or slow, or this machine's clock ahead)");
        return endpoints.note(false, &what);
    }
    endpoints.note(is_newer, "newer height")
}

async fn instruments(client: &Client) -> Result<Vec<InstrumentId>, Failure> {
    let mut service = SettlementServiceClient::new(client.channel());
    let (mut all, mut page_token) = (Vec::new(), bytes::Bytes::new());
    for _ in 0..PAGES_MAX {
        let request = ListInstrumentsRequest {
            page_size: PAGE,
            page_token,
        };
        let answer = service.list_instruments(within(request, DEADLINE)).await;
        let answer = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        let ids = answer.instruments.iter();
        let ids = ids.take(PAGE as usize);
        all.extend(ids.filter_map(|of| of.instrument.map(InstrumentId)));
        page_token = answer.next_page_token;
        if page_token.is_empty() {
            return Ok(all);
        }
    }
    Err(client.incomplete("last page of instruments"))
}

/// An entry at a header's height, if there is one; proved either way.
async fn read(
    client: &Client,
    header: &VerifiedHeader,
    key: EntryKey,
) -> Result<Option<(EntryKey, Vec<u8>)>, Failure> {
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: Some(header.header().height.0),
    };
    let mut service = SettlementServiceClient::new(client.channel());
    let answer = service.get_entry(within(request, DEADLINE)).await;
    let answer = answer
        .map_err(|status| client.refused(&status))?
        .into_inner();
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    let verified = match &answer.value {
        Some(value) => header.verify_entry(&key, value, &proof.canonical),
        None => header.verify_absent_entry(&key, &proof.canonical),
    };
    verified.map_err(|error| unverified("entry", error))?;
    Ok(answer.value.map(|value| (key, value.to_vec())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_validator_whose_heights_rise_and_are_old_is_left() {
        let mut endpoints = Endpoints::new(vec!["first".into()], PATIENCE);
        let old = Duration::from_secs(90);
        tokio::time::advance(PATIENCE).await;
        note(&mut endpoints, true, PATIENCE).unwrap();
        note(&mut endpoints, true, old).unwrap();
        tokio::time::advance(PATIENCE).await;
        let failure = note(&mut endpoints, true, old).unwrap_err().to_string();
        assert!(failure.contains("90 s behind"), "{failure}");
    }
}
