//! Brings batches to the chain, and back what became of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::OptionFuture;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::Failure;
use quorate_console::trust::{Trust, unverified};
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_rpc::settlement::v1::subscribe_events_request::Start;
use quorate_rpc::settlement::v1::{SubscribeEventsRequest, SubscribeEventsResponse};
use quorate_rpc::submit::v1::BatchSubmitTransactionsRequest;
use quorate_rpc::submit::v1::submit_result::Result as Verdict;
use quorate_rpc::types::v1::market_event::Event;
use quorate_rpc::{ErrorReason, reason_of};
use quorate_settlement::SignedOperation;
use quorate_types::{Encode, Hash32, Losses, Outcome, TransactionId};
use quorate_venue::{At, ends_a_batch};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval};
use tonic::Streaming;
use tracing::{debug, warn};

use super::desk::Input;
use super::endpoints::{Endpoints, STALL, whole};

/// How often to look for batches of which no event came: those that were rejected have none.
const POLL: Duration = Duration::from_millis(500);
/// How long after a batch was handed in to ask for it without an event, and how long an answer may take.
const PATIENCE: Duration = Duration::from_secs(1);
/// What a validator owes for a batch.
const RECEIPT: &str = "receipt of a batch";

pub(super) struct Courier {
    pub(super) endpoints: Endpoints,
    pub(super) trust: Arc<Trust>,
    pub(super) batches: mpsc::Receiver<Vec<SignedOperation>>,
    pub(super) desk: mpsc::Sender<Input>,
    /// Told when prices have changed.
    pub(super) wanted: Arc<Notify>,
    /// Batches that were handed in, and when to ask for them.
    pub(super) under_way: BTreeMap<Hash32, Instant>,
    /// Where events go on.
    pub(super) token: Option<bytes::Bytes>,
    /// How many endpoints have had no subscription left, since events were last followed or done without.
    pub(super) refusals: usize,
    /// The market's losses, as far as they are proved.
    pub(super) losses: watch::Receiver<Losses>,
}

impl Courier {
    pub(super) async fn run(mut self) {
        while let Err(failure) = self.serve().await {
            self.endpoints.give_up(&failure).await;
        }
    }

    /// Serves with one validator, until it fails or the venue has stopped.
    async fn serve(&mut self) -> Result<(), Failure> {
        let client = self.endpoints.client().await?;
        let mut events = whole(self.follow(&client)).await?;
        let mut followed = Instant::now();
        let mut poll = interval(POLL);
        // Questions are many and take a while: batches do not wait for them.
        let (mut asked, mut open) = (JoinSet::new(), BTreeSet::new());
        // When the venue last wanted each batch handed in. It goes on with that until one has ended, or is taken back.
        let mut wanted = BTreeMap::new();
        loop {
            let due = tokio::select! {
                batches = self.batches.recv() => match batches {
                    Some(batches) => {
                        let ids: Vec<Hash32> = batches.iter().map(|batch| batch.operation.id()).collect();
                        whole(self.hand_in(&client, &ids, batches)).await?;
                        wanted.extend(ids.iter().map(|id| (*id, Instant::now())));
                        Vec::new()
                    }
                    None => return Ok(()),
                },
                Some(answer) = OptionFuture::from(events.as_mut().map(Streaming::message)) => {
                    let answer = answer.map_err(|status| client.refused(&status))?;
                    self.hear(answer.ok_or_else(|| client.incomplete("next event"))?)
                }
                Some(answer) = asked.join_next() => {
                    let (id, outcome) = answer.context("a task panicked")?;
                    open.remove(&id);
                    self.take(id, outcome).await?;
                    Vec::new()
                }
                _ = poll.tick() => {
                    // Orders expire, and what nobody has heard of is handed in again.
                    let _ = self.desk.send(Input::Tick).await;
                    if events.is_none() && followed.elapsed() >= STALL {
                        (events, followed) = (whole(self.follow(&client)).await?, Instant::now());
                    }
                    let now = Instant::now();
                    wanted.retain(|_, when| now - *when < STALL / 3);
                    self.under_way.retain(|id, _| wanted.contains_key(id));
                    self.endpoints.note(self.under_way.is_empty(), RECEIPT)?;
                    let late = self.under_way.iter().filter(|(_, when)| **when <= now);
                    late.map(|(id, _)| *id).collect()
                }
            };
            for id in due.into_iter().filter(|id| open.insert(*id)) {
                self.under_way.insert(id, Instant::now() + PATIENCE);
                let (client, trust) = (client.clone(), self.trust.clone());
                asked.spawn(async move { (id, whole(ask(&client, &trust, id)).await) });
            }
        }
    }

    /// Events from where they ended, or from now on if that is refused, as it is after a loss or with a liar's token:
    /// batches are asked for by themselves. So it also goes without, while others have all subscriptions of all endpoints.
    async fn follow(
        &mut self,
        client: &Client,
    ) -> Result<Option<Streaming<SubscribeEventsResponse>>, Failure> {
        let mut service = SettlementServiceClient::new(client.channel());
        if let Some(token) = self.token.clone() {
            let start = Some(Start::ResumeToken(token));
            let answer = service.subscribe_events(SubscribeEventsRequest { start });
            match answer.await {
                Ok(answer) => {
                    self.refusals = 0;
                    return Ok(Some(answer.into_inner()));
                }
                Err(status) => debug!(reason = status.message(), "events begin anew"),
            }
        }
        let answer = service.subscribe_events(SubscribeEventsRequest { start: None });
        let events = match answer.await {
            Ok(answer) => Some(answer.into_inner()),
            Err(status) if reason_of(&status) == Some(ErrorReason::TooManyStreams) => {
                self.refusals += 1;
                if self.refusals < self.endpoints.count() {
                    return Err(client.refused(&status));
                }
                warn!("no endpoint has a subscription left: trades are reported a second later");
                None
            }
            Err(status) => return Err(client.refused(&status)),
        };
        (self.token, self.refusals) = (None, 0);
        Ok(events)
    }

    /// Takes note of events. Gives the batches that have ended.
    fn hear(&mut self, answer: SubscribeEventsResponse) -> Vec<Hash32> {
        let mut ended = Vec::new();
        for event in &answer.events {
            let kind = event.event.as_ref().and_then(|event| event.event.as_ref());
            if matches!(kind, Some(Event::Priced(_) | Event::Halted(_))) {
                self.wanted.notify_one();
            }
            let id = event.transaction_id.as_ref().try_into().map(Hash32);
            if let Ok(id) = id
                && self.under_way.contains_key(&id)
                && !ended.contains(&id)
            {
                ended.push(id);
            }
        }
        self.token = Some(answer.resume_token);
        ended
    }

    async fn hand_in(
        &mut self,
        client: &Client,
        ids: &[Hash32],
        batches: Vec<SignedOperation>,
    ) -> Result<(), Failure> {
        let transactions = batches.iter().map(|batch| batch.to_bytes().into());
        let request = BatchSubmitTransactionsRequest {
            transactions: transactions.collect(),
        };
        for id in ids {
            let when = Instant::now() + PATIENCE;
            self.under_way.entry(*id).or_insert(when);
        }
        let answer = client
            .submit()
            .batch_submit_transactions(within(request, DEADLINE))
            .await;
        let answer = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        for (id, result) in ids.iter().zip(answer.results) {
            // What is not taken may have been executed, or wait already: its outcome says so.
            match result.result {
                Some(Verdict::Failure(failure)) => {
                    self.under_way.insert(*id, Instant::now());
                    debug!(batch = %id, reason = failure.message, "not taken");
                }
                _ => debug!(batch = %id, "handed in"),
            }
        }
        Ok(())
    }

    /// Brings the venue what became of a batch, if that is certified. Fails once the validator has shown nothing of use for long.
    async fn take(
        &mut self,
        id: Hash32,
        outcome: Result<Option<(At, Outcome)>, Failure>,
    ) -> Result<(), Failure> {
        // A member of a lost committee may go on showing what never happened, and a liar the refusal of a copy that it has spoilt.
        let counts = |(at, outcome): &(At, Outcome)| {
            let losses = self.losses.borrow();
            ends_a_batch(outcome) && losses.void_above(at.epoch, at.height).is_none()
        };
        let outcome = outcome.map(|known| known.filter(counts));
        self.endpoints
            .note(matches!(outcome, Ok(Some(_))), RECEIPT)?;
        match outcome {
            Ok(Some((at, outcome))) => {
                self.under_way.remove(&id);
                // Nobody is left to hear of it only when the venue stops.
                let _ = self.desk.send(Input::Settled(id, at, outcome)).await;
            }
            // It is handed in again until somebody knows it.
            known => {
                if let Err(failure) = known {
                    debug!(batch = %id, "{failure}");
                }
                self.under_way.insert(id, Instant::now() + POLL);
            }
        }
        Ok(())
    }
}

/// What became of a batch, proved; none while that is not certified.
async fn ask(client: &Client, trust: &Trust, id: Hash32) -> Result<Option<(At, Outcome)>, Failure> {
    let outcome = client.outcome(TransactionId(id.0)).await?;
    let Some(outcome) = outcome.filter(|outcome| outcome.certificate.is_some()) else {
        return Ok(None);
    };
    let header = trust.verify(outcome.certificate.as_ref())?;
    let receipt = outcome
        .receipt
        .ok_or_else(|| client.incomplete("receipt"))?;
    let proof = outcome
        .inclusion
        .ok_or_else(|| client.incomplete("proof"))?;
    let receipt = header.verify_receipt(&receipt.canonical, &proof.canonical);
    let receipt = receipt.map_err(|error| unverified("receipt", error))?;
    if receipt.transaction.0 != id.0 {
        return Err(client.incomplete("receipt that was asked for"));
    }
    let at = At::from(header.header());
    if let Outcome::Rejected { code } = &receipt.outcome {
        debug!(batch = %id, height = at.height.0, code = code.name(), "rejected");
    }
    Ok(Some((at, receipt.outcome)))
}

#[cfg(test)]
mod tests {
    use quorate_types::{ChainId, Epoch, Height, Loss, RejectCode, ShardId, ThresholdKey};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_validator_whose_receipts_are_void_or_end_nothing_is_left() {
        let (epoch, last) = (Epoch(2), Height(10));
        let (desk, mut inputs) = mpsc::channel(2);
        let (chain, shard) = (ChainId([1; 32]), ShardId(1));
        let key = ThresholdKey(quorate_crypto::bls::G2::generator().to_bytes());
        let mut courier = Courier {
            endpoints: Endpoints::new(vec!["first".into()], STALL),
            trust: Arc::new(Trust::new(chain, shard, epoch, key, String::new()).unwrap()),
            batches: mpsc::channel(1).1,
            desk,
            wanted: Arc::default(),
            under_way: BTreeMap::new(),
            token: None,
            refusals: 0,
            losses: watch::channel(Losses::from_iter([Loss { epoch, last }])).1,
        };
        for (epoch, code, counts) in [
            (epoch, RejectCode::NoPrice, true),
            (Epoch(1), RejectCode::NoPrice, false),
            (epoch, RejectCode::BadSignature, false),
        ] {
            tokio::time::advance(STALL).await;
            let height = last.next();
            let receipt = (At { epoch, height }, Outcome::Rejected { code });
            let taken = courier.take(Hash32::ZERO, Ok(Some(receipt))).await;
            assert_eq!([taken.is_ok(), inputs.try_recv().is_ok()], [counts; 2]);
        }
    }
}
