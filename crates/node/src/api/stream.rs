//! Streams to subscribers.
//!
//! A task reads ahead of the subscriber by a few events and no more. It ends, and with it all it holds, when the
//! subscriber leaves, the listener goes down, or nothing is read for too long.

use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::Stream;
use quorate_rpc::Fault;
use tokio::sync::mpsc::error::SendTimeoutError;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tonic::Status;

use super::drain::Drain;
use crate::tasks;

/// Events read ahead of a subscriber.
const READ_AHEAD: usize = 16;

/// What was read ahead.
type Queue<T> = Mutex<mpsc::Receiver<T>>;

fn lock<T>(queue: &Queue<T>) -> MutexGuard<'_, mpsc::Receiver<T>> {
    // A channel has no half-done states.
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Events of one subscription, then the reason of its end.
#[derive(Debug)]
pub struct Subscription<T> {
    events: Arc<Queue<T>>,
    end: Arc<OnceLock<Fault>>,
    ended: bool,
}

impl<T> Stream for Subscription<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.ended {
            return Poll::Ready(None);
        }
        let polled = lock(&self.events).poll_recv(context);
        polled.map(|event| match event {
            Some(event) => Some(Ok(event)),
            None => {
                self.ended = true;
                let end = self.end.get().cloned();
                Some(Err(end.unwrap_or_else(Fault::shutting_down).into()))
            }
        })
    }
}

/// Where a subscription's task puts events.
#[derive(Debug)]
pub(super) struct Outlet<T> {
    sender: mpsc::Sender<T>,
    queue: Weak<Queue<T>>,
    patience: Duration,
}

impl<T> Outlet<T> {
    /// Waits until there is room; the fault is to end the stream.
    pub(super) async fn send(&self, event: T) -> Result<(), Fault> {
        match self.sender.send_timeout(event, self.patience).await {
            Ok(()) => Ok(()),
            Err(SendTimeoutError::Timeout(_)) => {
                // Its seat goes to the next, so nothing is kept for it. It resumes after what it has read.
                if let Some(queue) = self.queue.upgrade() {
                    let mut queue = lock(&queue);
                    while queue.try_recv().is_ok() {}
                }
                Err(Fault::slow_consumer())
            }
            Err(SendTimeoutError::Closed(_)) => Err(Fault::shutting_down()),
        }
    }
}

/// Starts the task that `run` makes of its outlet; it holds `seat` until it ends, with the fault that the subscriber is
/// told. A subscriber that does not read for `patience` is cut.
pub(super) fn subscribe<T, F>(
    seat: OwnedSemaphorePermit,
    drain: Drain,
    patience: Duration,
    run: impl FnOnce(Outlet<T>) -> F,
) -> Subscription<T>
where
    T: Send + 'static,
    F: Future<Output = Fault> + Send + 'static,
{
    let (sender, events) = mpsc::channel(READ_AHEAD);
    let events = Arc::new(Mutex::new(events));
    let end = Arc::new(OnceLock::new());
    let why = end.clone();
    let task = run(Outlet {
        sender: sender.clone(),
        queue: Arc::downgrade(&events),
        patience,
    });
    tasks::spawn(async move {
        let fault = tokio::select! {
            fault = task => fault,
            () = sender.closed() => return,
            () = drain.started() => Fault::shutting_down(),
        };
        // Set before the sender is dropped, so the stream sees it; nobody else sets it.
        let _ = why.set(fault);
        drop(sender);
        drop(seat);
    });
    Subscription {
        events,
        end,
        ended: false,
    }
}
