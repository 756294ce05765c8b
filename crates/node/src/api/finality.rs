//! The stream of certificates.

use std::sync::Arc;
use std::time::Duration;

use quorate_rpc::Fault;
use quorate_rpc::ledger::v1::subscribe_finality_response::Event;
use quorate_rpc::ledger::v1::{Heartbeat, SubscribeFinalityResponse};
use quorate_types::{Certificate, Height};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use super::drain::Drain;
use super::source::LedgerView;
use super::stream::{Outlet, Subscription, subscribe};
use super::token::resume_token;

/// Certificates read at once.
const BATCH: u32 = 16;

/// What a subscriber follows.
#[derive(Debug)]
pub(super) struct Follow<V> {
    pub(super) view: Arc<V>,
    pub(super) next: Height,
    pub(super) heartbeat: Duration,
    pub(super) patience: Duration,
    pub(super) drain: Drain,
}

/// Certificates and signs of life.
pub(super) type FinalityStream = Subscription<SubscribeFinalityResponse>;

impl<V: LedgerView> Follow<V> {
    /// Starts the task; it holds `seat` until it ends.
    pub(super) fn spawn(self, seat: OwnedSemaphorePermit) -> FinalityStream {
        let (drain, patience) = (self.drain.clone(), self.patience);
        subscribe(seat, drain, patience, |outlet| self.run(outlet))
    }

    async fn run(mut self, outlet: Outlet<SubscribeFinalityResponse>) -> Fault {
        let mut head = self.view.head();
        loop {
            head.mark_unchanged();
            let due = match self.view.certificates(self.next, BATCH).await {
                Ok(due) => due,
                Err(error) => return error.of_stream(),
            };
            if due.is_empty() {
                match timeout(self.heartbeat, head.changed()).await {
                    Ok(Ok(())) => continue,
                    Ok(Err(_)) => return Fault::shutting_down(),
                    Err(_) => {
                        if let Err(fault) = outlet.send(self.heartbeat_event()).await {
                            return fault;
                        }
                    }
                }
            }
            for certificate in due {
                self.next = certificate.header.height.next();
                let event = self.certificate_event(&certificate);
                if let Err(fault) = outlet.send(event).await {
                    return fault;
                }
            }
        }
    }

    fn certificate_event(&self, certificate: &Certificate) -> SubscribeFinalityResponse {
        let epoch = certificate.header.epoch;
        SubscribeFinalityResponse {
            event: Some(Event::Certificate(self.view.certified(certificate))),
            resume_token: resume_token(self.view.facts(), epoch, self.next),
        }
    }

    fn heartbeat_event(&self) -> SubscribeFinalityResponse {
        let facts = self.view.facts();
        SubscribeFinalityResponse {
            event: Some(Event::Heartbeat(Heartbeat {
                head_height: Some(self.view.head().borrow().certified.0),
            })),
            resume_token: resume_token(facts, facts.epoch, self.next),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::source::tests::Certified;
    use futures_util::StreamExt;
    use quorate_rpc::{ErrorReason, reason_of};
    use tokio::sync::Semaphore;

    async fn follow(certified: u64, seats: &Arc<Semaphore>) -> FinalityStream {
        let follow = Follow {
            view: Arc::new(Certified::new(certified)),
            next: Height(1),
            heartbeat: Duration::from_secs(5),
            patience: Duration::from_secs(10),
            drain: Drain::default(),
        };
        follow.spawn(seats.clone().acquire_owned().await.unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_that_stops_is_cut_and_holds_nothing() {
        let seats = Arc::new(Semaphore::new(1));
        let stream = follow(100, &seats).await;
        tokio::time::sleep(Duration::from_secs(9)).await;
        assert_eq!(seats.available_permits(), 0, "not yet");
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert_eq!(seats.available_permits(), 1, "its place is free again");
        let events: Vec<_> = stream.collect().await;
        let (last, read) = events.split_last().unwrap();
        assert!(read.is_empty(), "{} events were kept", read.len());
        let status = last.as_ref().unwrap_err();
        assert_eq!(reason_of(status), Some(ErrorReason::SlowConsumer));
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_that_is_slow_but_reads_gets_everything() {
        let seats = Arc::new(Semaphore::new(1));
        let mut stream = follow(40, &seats).await;
        for height in 1..=40 {
            tokio::time::sleep(Duration::from_secs(8)).await;
            let event = stream.next().await.unwrap().unwrap().event.unwrap();
            let Event::Certificate(certificate) = event else {
                panic!("nothing but certificates is due");
            };
            assert_eq!(certificate.header.unwrap().height(), height);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_that_leaves_frees_its_place() {
        let seats = Arc::new(Semaphore::new(1));
        let stream = follow(0, &seats).await;
        drop(stream);
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(seats.available_permits(), 1);
    }
}
