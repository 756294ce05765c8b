//! The stream of what happens on a market.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_rpc::Fault;
use quorate_rpc::settlement::v1::{SettlementEvent, SubscribeEventsResponse};
use quorate_types::{Height, Outcome, Receipt};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::{Instant, timeout_at};

use super::super::drain::Drain;
use super::super::source::{Facts, Head};
use super::super::stream::{Outlet, Subscription, subscribe};
use super::super::token::resume_token_within;
use super::MarketView;

/// Most events of one message: each takes less than 256 bytes, and clients take 4 MiB at once.
const EVENTS_MAX: u32 = 8_192;

/// What a subscriber follows.
pub(super) struct Follow {
    pub(super) view: Arc<dyn MarketView>,
    pub(super) facts: Facts,
    pub(super) head: watch::Receiver<Head>,
    /// The next height whose events are due.
    pub(super) next: Height,
    /// How many of them the subscriber has.
    pub(super) told: u32,
    pub(super) heartbeat: Duration,
}

impl Follow {
    pub(super) fn spawn(
        self,
        seat: OwnedSemaphorePermit,
        drain: Drain,
        patience: Duration,
    ) -> Subscription<SubscribeEventsResponse> {
        subscribe(seat, drain, patience, |outlet| self.run(outlet))
    }

    async fn run(mut self, outlet: Outlet<SubscribeEventsResponse>) -> Fault {
        let mut alive = Instant::now() + self.heartbeat;
        loop {
            let certified = self.head.borrow_and_update().certified;
            let (events, has_more) = if self.next <= certified {
                let receipts = match self.view.receipts(self.next).await {
                    Ok(receipts) => receipts,
                    Err(error) => return error.of_stream(),
                };
                self.take_due(&receipts)
            } else {
                match timeout_at(alive, self.head.changed()).await {
                    Ok(Ok(())) => continue,
                    Ok(Err(_)) => return Fault::shutting_down(),
                    Err(_) => (Vec::new(), false),
                }
            };
            if events.is_empty() && Instant::now() < alive {
                continue;
            }
            alive = Instant::now() + self.heartbeat;
            if let Err(fault) = outlet.send(self.message(events, has_more)).await {
                return fault;
            }
        }
    }

    /// What fits one message of the next height's events, and whether there are more. Goes on behind them.
    fn take_due(&mut self, receipts: &[Receipt]) -> (Vec<SettlementEvent>, bool) {
        let (told, most) = (self.told as usize, EVENTS_MAX as usize);
        let mut due = events_of(receipts).skip(told);
        let events = due.by_ref().take(most).collect();
        let has_more = due.next().is_some();
        if has_more {
            self.told += EVENTS_MAX;
        } else {
            (self.next, self.told) = (self.next.next(), 0);
        }
        (events, has_more)
    }

    fn message(&self, events: Vec<SettlementEvent>, has_more: bool) -> SubscribeEventsResponse {
        let height = if has_more {
            self.next.0
        } else {
            self.next.0 - 1
        };
        SubscribeEventsResponse {
            height: Some(height),
            events,
            resume_token: resume_token_within(&self.facts, self.next, self.told),
            has_more,
        }
    }
}

fn events_of(receipts: &[Receipt]) -> impl Iterator<Item = SettlementEvent> {
    receipts.iter().flat_map(|receipt| {
        let events = match &receipt.outcome {
            Outcome::Market { events, .. } => events.as_slice(),
            Outcome::Applied { .. } | Outcome::Rejected { .. } => &[],
        };
        events.iter().map(|event| SettlementEvent {
            transaction_id: Bytes::copy_from_slice(receipt.transaction.as_ref()),
            event: Some(event.into()),
        })
    })
}

#[cfg(test)]
mod tests {
    use futures_util::StreamExt;
    use quorate_ledger::{PendingReasons, SharedMarket};
    use quorate_types::{
        AccountId, ChainId, Decode, Encode, EntryKey, Epoch, Execution, MarketEvent, RejectCode,
        ShardId, ThresholdKey, TransactionId,
    };
    use tokio::sync::Semaphore;

    use super::super::super::source::AccountView;
    use super::super::super::token::resume_within;
    use super::*;
    use crate::api::source::ViewError;

    /// Two heights: one with more events than three messages hold, over two receipts, and one with a single event.
    struct Busy;

    const MANY: u64 = 3 * EVENTS_MAX as u64 + 5;

    fn receipt(rounds: std::ops::Range<u64>) -> Receipt {
        let feed = quorate_types::FeedId(1);
        let priced = rounds.map(|round| MarketEvent::Priced { feed, round });
        Receipt {
            transaction: TransactionId([1; 32]),
            outcome: Outcome::Market {
                deltas: Vec::new(),
                events: priced.collect(),
            },
        }
    }

    #[tonic::async_trait]
    impl MarketView for Busy {
        fn market(&self) -> SharedMarket {
            unreachable!("events are in receipts")
        }
        async fn reasons(
            &self,
            _account: AccountId,
        ) -> Result<Result<PendingReasons, RejectCode>, ViewError> {
            Err(ViewError::Stopped)
        }
        async fn entry(
            &self,
            _key: EntryKey,
            _height: Option<Height>,
        ) -> Result<AccountView, ViewError> {
            Err(ViewError::Stopped)
        }
        async fn receipts(&self, height: Height) -> Result<Arc<Vec<Receipt>>, ViewError> {
            Ok(Arc::new(match height {
                Height(1) => vec![receipt(0..7), receipt(7..MANY)],
                _ => vec![receipt(MANY..MANY + 1)],
            }))
        }
    }

    fn facts() -> Facts {
        Facts {
            chain: ChainId([1; 32]),
            chain_name: "busy".into(),
            shard: ShardId(0),
            epoch: Epoch(0),
            group_key: ThresholdKey([2; 96]),
            first_key: ThresholdKey([2; 96]),
            losses: None,
            execution: Execution::Market,
            build_version: "test",
        }
    }

    /// All messages from a place on, and the events in them.
    async fn follow(next: Height, told: u32) -> (Vec<SubscribeEventsResponse>, Vec<u64>) {
        let head = Head {
            certified: Height(2),
            ..Head::default()
        };
        let (_head, head) = watch::channel(head);
        let follow = Follow {
            view: Arc::new(Busy),
            facts: facts(),
            head,
            next,
            told,
            heartbeat: Duration::from_secs(60),
        };
        let seat = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        let mut stream = follow.spawn(seat, Drain::default(), Duration::from_secs(60));
        let (mut messages, mut rounds) = (Vec::new(), Vec::new());
        while rounds.last() != Some(&MANY) {
            let message = stream.next().await.unwrap().unwrap();
            for event in &message.events {
                let Some(quorate_rpc::types::v1::market_event::Event::Priced(priced)) =
                    event.event.as_ref().and_then(|event| event.event.as_ref())
                else {
                    panic!("{event:?}");
                };
                rounds.push(priced.round.unwrap_or(0));
            }
            messages.push(message);
        }
        (messages, rounds)
    }

    #[test]
    fn a_part_of_a_void_height_is_too_much() {
        let (before, mut after) = (facts(), facts());
        // One loss: the committee of epoch 1 goes on above height 7.
        let loss = [1_u32.to_bytes(), Epoch(1).to_bytes(), Height(7).to_bytes()];
        after.losses = Some(Decode::from_bytes(&loss.concat()).unwrap());
        let resume = |told| resume_within(&resume_token_within(&before, Height(8), told), &after);
        assert_eq!(resume(0).unwrap(), (Height(8), 0));
        assert!(resume(1).is_err());
    }

    #[test]
    fn who_is_a_term_behind_resumes_nobody_where_the_shard_may_be_lost() {
        let later = Facts {
            epoch: Epoch(1),
            ..facts()
        };
        let token = resume_token_within(&later, Height(1), 0);
        let mut behind = facts();
        assert!(resume_within(&token, &behind).is_ok());
        behind.losses = Some(Default::default());
        let refused = tonic::Status::from(resume_within(&token, &behind).unwrap_err());
        assert_eq!(refused.code(), tonic::Code::Unavailable);
    }

    #[tokio::test]
    async fn a_height_with_many_events_takes_several_messages_and_none_is_missed_or_repeated() {
        let (messages, rounds) = follow(Height(1), 0).await;
        assert!(rounds.iter().copied().eq(0..=MANY));
        let said: Vec<_> = messages
            .iter()
            .map(|of| (of.height(), of.has_more))
            .collect();
        let more = (1, true);
        assert_eq!(said, [more, more, more, (1, false), (2, false)]);
        let mut seen = 0;
        for message in &messages[..4] {
            assert!(
                message.events.len() <= EVENTS_MAX as usize && message.resume_token.len() <= 64
            );
            seen += message.events.len();
            let (next, told) = resume_within(&message.resume_token, &facts()).unwrap();
            let (_, rest) = follow(next, told).await;
            assert_eq!(rest, rounds[seen..]);
        }
        let mut forged = messages[0].resume_token.to_vec();
        forged.push(0);
        assert!(resume_within(&forged, &facts()).is_err());
    }
}
