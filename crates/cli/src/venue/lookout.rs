//! Watches the market: its prices, and the accounts and lines of the venue's clients, all of it proved.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::epoch;
use quorate_console::failure::{Failure, Kind};
use quorate_console::trust::Trust;
use quorate_node::time::unix_millis;
use quorate_types::{
    AccountId, BudgetKey, EntryKey, Epoch, FeedId, Genesis, Height, Losses, OrdersKey,
};
use quorate_venue::limits::VIEW_LIFE_MS;
use quorate_venue::{At, View};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::desk::Input;
use super::endpoints::{Endpoints, whole};
use super::watched::Watched;
use crate::commands::entry::{entries, instruments};

/// How long prices and lines may be out of date when nothing is heard of them.
const EVERY: Duration = Duration::from_secs(1);
/// How old a validator's heights may be, and for how long it may show older ones or none: the next is asked before the venue stops matching.
pub(super) const PATIENCE: Duration = Duration::from_millis(VIEW_LIFE_MS / 2);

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
        let entries = whole(entries(&client, &header, keys)).await?;
        let view = View {
            at,
            losses,
            entries,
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
        let listed = instruments(client).await?;
        keys.extend(listed.iter().map(|it| EntryKey::Instrument(it.id)));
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
