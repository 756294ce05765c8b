//! Validators that serve the venue, one at a time.

use std::time::Duration;

use anyhow::anyhow;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_types::ChainId;
use tokio::time::{Instant, timeout};
use tracing::warn;

/// How long to leave validators alone after one failed.
const PAUSE: Duration = Duration::from_millis(250);
/// Least time between two warnings of one.
const TELL_EVERY: Duration = Duration::from_secs(10);
/// How long one may answer and bring nothing.
pub(super) const STALL: Duration = Duration::from_secs(30);

pub(super) struct Endpoints {
    all: Vec<String>,
    /// How many failed so far: the next one is asked then.
    failed: usize,
    client: Option<Client>,
    /// When it was taken, or was last of use.
    useful: Instant,
    /// How long one may be of no use.
    patience: Duration,
    /// When a failure of each was last told of.
    told: Vec<Option<Instant>>,
}

impl Endpoints {
    pub(super) fn new(all: Vec<String>, patience: Duration) -> Self {
        Self {
            patience,
            told: vec![None; all.len()],
            all,
            failed: 0,
            client: None,
            useful: Instant::now(),
        }
    }

    /// Notes whether things go on, and fails once they have not for long: proofs do not show that a validator withholds `what`.
    pub(super) fn note(&mut self, goes_on: bool, what: &str) -> Result<(), Failure> {
        if goes_on {
            self.useful = Instant::now();
        }
        if self.useful.elapsed() < self.patience {
            return Ok(());
        }
        let error = anyhow!(
            "{} has shown no {what} for {:?}",
            self.name(),
            self.patience
        );
        Err(Failure::new(Kind::Endpoint, error))
    }

    pub(super) const fn count(&self) -> usize {
        self.all.len()
    }

    fn name(&self) -> &str {
        &self.all[self.failed % self.all.len()]
    }

    /// The one that is used now.
    pub(super) async fn client(&mut self) -> Result<Client, Failure> {
        if let Some(client) = &self.client {
            return Ok(client.clone());
        }
        let client = Client::connect_by(self.name(), "`endpoints` of venue.toml").await?;
        self.client = Some(client.clone());
        Ok(client)
    }

    /// Goes over to the next one, after a moment. While all fail, the log does not have each try.
    pub(super) async fn give_up(&mut self, failure: &Failure) {
        let told = &mut self.told[self.failed % self.all.len()];
        if told.is_none_or(|told| told.elapsed() >= TELL_EVERY) {
            *told = Some(Instant::now());
            warn!("going on to the next of `endpoints`: {failure}");
        }
        (self.client, self.failed) = (None, self.failed.wrapping_add(1));
        tokio::time::sleep(PAUSE).await;
        self.useful = Instant::now();
    }
}

/// Fails if validators answer, and none of them for this chain. Those that are away say nothing against it.
pub(super) async fn require_served(all: &[String], chain: ChainId) -> Result<(), Failure> {
    let ask = async |endpoint| {
        let info = whole(async { Client::connect(endpoint).await?.info().await });
        Some((endpoint, info.await.ok()?.chain_id == chain.0[..]))
    };
    let mut answers: FuturesUnordered<_> = all.iter().map(String::as_str).map(ask).collect();
    let mut other = None;
    while let Some(answer) = answers.next().await {
        match answer {
            Some((_, true)) => return Ok(()),
            Some((endpoint, false)) => other = Some(endpoint),
            None => {}
        }
    }
    other.map_or(Ok(()), |endpoint| {
        let error = anyhow!(
            "{endpoint} is a validator of another chain, and no endpoint answers for this one: correct `genesis` or `endpoints`"
        );
        Err(Failure::new(Kind::File, error))
    })
}

/// The same answer, unless it begins and does not end.
pub(super) async fn whole<T>(
    answer: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let late = |_| {
        Failure::new(
            Kind::Endpoint,
            anyhow!("a validator does not finish its answer"),
        )
    };
    timeout(STALL, answer).await.map_err(late)?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_that_brings_nothing_is_left_for_the_next() {
        let mut endpoints = Endpoints::new(vec!["first".into(), "second".into()], STALL);
        endpoints.note(false, "height").unwrap();
        endpoints.useful -= STALL;
        endpoints.note(true, "height").unwrap();
        endpoints.useful -= STALL;
        let failure = endpoints.note(false, "height").unwrap_err();
        assert_eq!(failure.to_string(), "first has shown no height for 30s");
        endpoints.give_up(&failure).await;
        endpoints.note(false, "height").unwrap();
        assert_eq!(endpoints.name(), "second");
    }
}
