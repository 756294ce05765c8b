//! Brings one's own shard what another one says to it, and how far that is with what the own one says.

use std::time::Duration;

use quorate_crossing::Bundle;
use quorate_types::{
    Certificate, Duty, Encode, EpochProof, Network, RejectCode, ShardId, SignedTransaction,
    Transaction, TransactionId,
};
use tokio::time::sleep;
use tracing::debug;

use super::errand::{Action, Answer, Errand};
use super::remote::Remote;
use super::told::Told;
use super::{Carried, Home, Outcome, Standing, Trouble};
use crate::api::SubmitError;

/// Carries from one shard.
pub struct Bundles<H> {
    /// What binds the shards.
    pub network: Network,
    /// Where it comes from.
    pub source: ShardId,
    /// The own shard's number.
    pub own: ShardId,
    /// This member's part.
    pub errand: Errand,
    /// The source's validators, as many as the errand has endpoints.
    pub remotes: Vec<Remote>,
    /// The own shard.
    pub home: H,
    /// How often to look how far the own shard is.
    pub glance: Duration,
}

impl<H: Home> Bundles<H> {
    /// Carries until it is dropped.
    pub async fn run(mut self) {
        let mut told = Told::new(format!("from shard {}", self.source));
        loop {
            let here = match self.home.standing().await {
                Ok(here) => here,
                Err(trouble) => {
                    told.failed(&trouble);
                    sleep(self.glance).await;
                    continue;
                }
            };
            let mark = (here.consumed.wrapping_add(here.acknowledged)).wrapping_add(here.epoch.0);
            let endpoint = match self.errand.next(told.now(), mark) {
                Action::Ask(endpoint) => endpoint,
                Action::Wait(until) => {
                    let wait = Duration::from_micros(until.micros_since(told.now()));
                    sleep(wait.min(self.glance)).await;
                    continue;
                }
            };
            let (answer, outcome) = match self.carry(endpoint, here).await {
                Ok(None) => (Answer::Nothing, Outcome::Nothing),
                Ok(Some(carried)) => (Answer::HandedIn, Outcome::Carried(carried)),
                Err(trouble) => {
                    told.failed(&trouble);
                    (Answer::Failed, Outcome::Failed)
                }
            };
            if answer != Answer::Failed {
                told.went_well();
            }
            self.home.note(outcome);
            self.errand.answered(told.now(), endpoint, answer);
        }
    }

    /// Hands in what the own shard lacks, if it lacks anything.
    async fn carry(&mut self, endpoint: usize, here: Standing) -> Result<Option<Carried>, Trouble> {
        let remote = &self.remotes[endpoint];
        let (certificate, vouched, bundle) = remote.bundle(self.own, here.consumed).await?;
        // The first word under a fresh key comes after the key, and ends the one before it here.
        if let Some(vouched) = vouched.filter(|it| it.key.key.epoch > here.epoch) {
            return self.introduce(&certificate, vouched, endpoint).await;
        }
        if certificate.header.epoch < here.epoch {
            // The record has come here sooner.
            return Ok(None);
        }
        let Some((messages, left)) = news(&bundle, here) else {
            return Ok(None);
        };
        let height = certificate.header.height;
        let delivery = Transaction::delivery(
            self.network.chain_of(self.own),
            self.own,
            Box::new(certificate),
            bundle.to_bytes(),
        );
        let delivery = SignedTransaction::new(delivery, Vec::new());
        match self.home.hand_in(&delivery).await {
            Ok(()) => Ok(Some(Carried {
                height,
                messages,
                left,
                transaction: delivery.id(),
            })),
            // Somebody was quicker.
            Err(SubmitError::Rejected(code) | SubmitError::Refused { code, .. })
                if matches!(
                    code,
                    RejectCode::BundleStale | RejectCode::BundleGap | RejectCode::OtherEpoch
                ) =>
            {
                Ok(None)
            }
            // Nobody there is to blame. It comes again.
            Err(error @ (SubmitError::PoolFull { .. } | SubmitError::NotReady)) => {
                debug!(source = %self.source, %error, "not handed in");
                Ok(None)
            }
            Err(error @ SubmitError::Stopped) => Err(Trouble::Home(error.into())),
            Err(error) => Err(remote.lies(error)),
        }
    }
}

impl<H: Home> Bundles<H> {
    /// Hands in the source's fresh key.
    async fn introduce(
        &mut self,
        certificate: &Certificate,
        vouched: EpochProof,
        endpoint: usize,
    ) -> Result<Option<Carried>, Trouble> {
        let transaction = Duty::Record(Box::new(vouched.clone())).to_bytes();
        match self.home.learn(vouched).await {
            Ok(()) => Ok(Some(Carried {
                height: certificate.header.height,
                messages: 0,
                left: 0,
                transaction: TransactionId::of_bytes(&transaction),
            })),
            // Somebody was quicker.
            Err(SubmitError::Rejected(code) | SubmitError::Refused { code, .. })
                if matches!(code, RejectCode::OtherEpoch | RejectCode::NotServed) =>
            {
                Ok(None)
            }
            Err(error @ (SubmitError::PoolFull { .. } | SubmitError::NotReady)) => {
                debug!(source = %self.source, %error, "a fresh key is not handed in");
                Ok(None)
            }
            Err(error @ SubmitError::Stopped) => Err(Trouble::Home(error.into())),
            Err(error) => Err(self.remotes[endpoint].lies(error)),
        }
    }
}

/// How many messages a bundle brings that was asked for from `here` on, and how many are left then; `None` if it brings nothing. By the
/// endpoint's own word.
fn news(bundle: &Bundle, here: Standing) -> Option<(u64, u64)> {
    let found = u64::try_from(bundle.parcels.len()).unwrap_or(u64::MAX);
    let end = bundle.range.start.saturating_add(found);
    let brought = end.saturating_sub(here.consumed);
    let brings = brought > 0 || bundle.head.consumed > here.acknowledged;
    brings.then(|| (brought, bundle.head.sent.saturating_sub(end)))
}
