//! The place that a member has at this validator: one of its processes at a time. Whoever comes second with the same identity is
//! told so before it has proposed anything.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::time::Instant;

use crate::net::Connection;

/// How long a place is kept at most for a process that has greeted and does not subscribe.
const KEPT: Duration = Duration::from_secs(10);

/// Who has the place, if anybody does.
#[derive(Debug, Default)]
pub(super) struct Place(Mutex<Option<Holder>>);

#[derive(Debug)]
struct Holder {
    process: u64,
    by: Claim,
}

#[derive(Debug)]
enum Claim {
    /// It ends with its connection: a validator that finds itself far behind hangs up, and is back at once under another number.
    Greeting(Instant, Connection),
    /// The number of a subscription that is open.
    Subscription(u64),
}

impl Holder {
    fn stays(&self) -> bool {
        match &self.by {
            Claim::Greeting(at, connection) => connection.is_open() && at.elapsed() < KEPT,
            Claim::Subscription(_) => true,
        }
    }
}

impl Place {
    /// Gives the place to a process that greets. `false`: another one has it.
    pub(super) fn greet(&self, process: u64, connection: Connection) -> bool {
        let mut place = self.holder();
        match place.as_ref().filter(|holder| holder.stays()) {
            Some(holder) if holder.process != process => return false,
            Some(holder) if matches!(holder.by, Claim::Subscription(_)) => {}
            _ => {
                let by = Claim::Greeting(Instant::now(), connection);
                *place = Some(Holder { process, by });
            }
        }
        true
    }

    /// Whether a process has the place.
    pub(super) fn is_taken(&self) -> bool {
        self.holder().as_ref().is_some_and(Holder::stays)
    }

    /// Whether the member has a subscription open.
    pub(super) fn is_reading(&self) -> bool {
        let is_reading = |holder: &Holder| matches!(holder.by, Claim::Subscription(_));
        self.holder().as_ref().is_some_and(is_reading)
    }

    /// Whoever subscribes has the place: it ends the subscription before it.
    pub(super) fn subscribe(&self, process: u64, subscription: u64) {
        *self.holder() = Some(Holder {
            process,
            by: Claim::Subscription(subscription),
        });
    }

    /// A subscription is over.
    pub(super) fn leave(&self, subscription: u64) {
        self.holder()
            .take_if(|holder| matches!(holder.by, Claim::Subscription(it) if it == subscription));
    }

    fn holder(&self) -> MutexGuard<'_, Option<Holder>> {
        let holder = self.0.lock();
        holder.expect("no thread panics while it holds the place")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_second_process_is_told_until_the_first_is_gone() {
        let (place, open) = (Place::default(), Arc::new(()));
        let greet = |process| place.greet(process, Connection::new(&open));
        assert!(!place.is_taken());
        assert!(greet(1));
        assert!(place.is_taken());
        assert!(!greet(2), "two that start at one time");
        assert!(greet(1), "it greets again");
        tokio::time::advance(KEPT).await;
        assert!(greet(2), "the first never came");
        place.subscribe(2, 1);
        tokio::time::advance(KEPT).await;
        assert!(!greet(1));
        place.subscribe(2, 2);
        place.leave(1);
        assert!(!greet(1), "only an older subscription ended");
        assert!(greet(2));
        assert!(!greet(1), "it is still subscribed");
        place.leave(2);
        assert!(greet(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_greeting_holds_the_place_no_longer_than_its_connection() {
        let (place, first, second) = (Place::default(), Arc::new(()), Arc::new(()));
        assert!(place.greet(1, Connection::new(&first)));
        assert!(!place.greet(2, Connection::new(&second)));
        drop(first);
        assert!(!place.is_taken());
        assert!(place.greet(2, Connection::new(&second)));
        place.subscribe(2, 1);
        assert!(place.greet(2, Connection::new(&Arc::new(()))));
        assert!(place.is_taken(), "its subscription goes on");
    }
}
