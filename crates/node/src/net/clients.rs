//! Accepting clients, of whom nothing is known. There is a number of places; when none is left, or files run short, whoever has
//! asked for nothing the longest is sent away, so that nobody can keep others out by doing nothing.

use std::io;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use futures_util::stream::{BoxStream, unfold};
use quorate_rpc::Fault;
use quorate_types::PagedMap;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::service::Routes;

use super::accept::Accepting;
use super::listener::{ClientListener, SocketFile};
use super::tracked::{Caller, Tracked};
use super::unsent::{Piece, Unsent, until_sent};
use crate::open_files;

/// Who has asked for nothing for less than this is not sent away: requests may be on their way.
const QUIET_LEAST: Duration = Duration::from_secs(1);
/// How often it is looked whether somebody can be sent away by now, and whether files run short.
const LOOK: Duration = Duration::from_millis(250);
/// Most bytes of answers that a listener's clients have not read, unless it is told otherwise.
pub(crate) const UNREAD_BYTES_MAX: usize = 256 << 20;
/// What an answer counts for besides its bytes: the buffers of its call.
const CALL_BYTES: usize = 16 << 10;
/// Calls of all clients of a listener from which on each has only [`CALLS_ALWAYS`].
const CALLS_CROWDED: usize = 16_384;
/// Calls that a client may have however many others have.
const CALLS_ALWAYS: usize = 16;

/// A listener for clients.
pub(crate) struct Clients {
    accepting: Accepting<ClientListener>,
    places: Arc<Places>,
}

/// One connected client.
#[derive(Debug)]
pub(crate) struct Client {
    state: Mutex<Calls>,
    sent_away: CancellationToken,
    all: Arc<All>,
}

/// What the clients of a listener have together.
#[derive(Debug)]
struct All {
    running: AtomicUsize,
    unsent: Arc<Unsent>,
}

#[derive(Debug)]
struct Calls {
    running: usize,
    /// When the last one ended, or the client came.
    quiet_since: Instant,
}

/// The places of one listener.
#[derive(Debug)]
struct Places {
    most: usize,
    all: Arc<All>,
    taken: Mutex<PagedMap<u64, Arc<Client>>>,
    /// The number of the next place: none is given twice.
    next: AtomicU64,
    freed: Notify,
}

/// A client's place, free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    places: Arc<Places>,
    number: u64,
}

impl Clients {
    /// Accepts at most `most` clients at once; `whom` is for the log.
    pub(crate) fn new(
        listener: impl Into<ClientListener>,
        whom: &'static str,
        most: usize,
    ) -> Self {
        Self {
            accepting: Accepting::new(listener.into(), whom),
            places: Arc::new(Places {
                most,
                all: Arc::new(All {
                    running: AtomicUsize::new(0),
                    unsent: Arc::new(Unsent::new(UNREAD_BYTES_MAX)),
                }),
                taken: Mutex::default(),
                next: AtomicU64::new(0),
                freed: Notify::new(),
            }),
        }
    }

    /// With another bound than [`UNREAD_BYTES_MAX`].
    pub(crate) fn bearing(self, unread_bytes_max: usize) -> Self {
        self.places.all.unsent.bound(unread_bytes_max);
        self
    }

    /// The file to remove when nobody is accepted any more, but before this is dropped.
    pub(crate) fn file(&self) -> Option<Arc<SocketFile>> {
        self.accepting.listener().file()
    }

    /// The clients that come, one after the other.
    pub(crate) fn into_stream(self) -> BoxStream<'static, io::Result<Tracked>> {
        Box::pin(unfold(self, |mut clients| async move {
            Some((Ok(clients.accept().await), clients))
        }))
    }

    async fn accept(&mut self) -> Tracked {
        loop {
            let accepted = timeout(LOOK, self.accepting.next()).await;
            let Ok(Some(stream)) = accepted else {
                // The log may have taken what was left for it.
                if open_files::run_short(self.accepting.listener()) {
                    self.places.send_away();
                }
                continue;
            };
            let short = match &stream {
                Either::Left(tcp) => open_files::is_reserved(tcp),
                Either::Right(unix) => open_files::is_reserved(unix),
            };
            let (client, place) = self.places.take(short).await;
            let sent_away = client.sent_away.clone();
            return Tracked::new(stream, client, place).until(sent_away);
        }
    }
}

impl Places {
    /// A place for a new client, once there is one. Where files run short it is always somebody else's.
    async fn take(self: &Arc<Self>, short: bool) -> (Arc<Client>, Place) {
        loop {
            let free = !short && self.taken().len() < self.most;
            if free || self.send_away() {
                break;
            }
            // In vain if nobody leaves meanwhile.
            let _ = timeout(LOOK, self.freed.notified()).await;
        }
        let client = Arc::new(Client {
            state: Mutex::new(Calls {
                running: 0,
                quiet_since: Instant::now(),
            }),
            sent_away: CancellationToken::new(),
            all: Arc::clone(&self.all),
        });
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.taken().insert(number, Arc::clone(&client));
        let places = Arc::clone(self);
        (client, Place { places, number })
    }

    /// Sends away whoever has asked for nothing the longest. `false` if all are at work, or have just come.
    fn send_away(&self) -> bool {
        let mut taken = self.taken();
        let quiet = taken.iter().filter_map(|(number, client)| {
            let calls = client.calls();
            (calls.running == 0).then_some((calls.quiet_since, *number))
        });
        let Some((_, number)) = quiet
            .min()
            .filter(|(since, _)| since.elapsed() >= QUIET_LEAST)
        else {
            return false;
        };
        if let Some(client) = taken.remove(&number) {
            client.sent_away.cancel();
        }
        true
    }

    fn taken(&self) -> MutexGuard<'_, PagedMap<u64, Arc<Client>>> {
        // A map has no half-done states.
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.taken().remove(&self.number);
        self.places.freed.notify_one();
    }
}

impl Client {
    fn calls(&self) -> MutexGuard<'_, Calls> {
        // Nor has a count.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A call of a client that runs.
struct Call(Arc<Client>);

impl Call {
    fn new(client: &Arc<Client>) -> Self {
        client.calls().running += 1;
        client.all.running.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(client))
    }

    fn is_one_too_many(&self) -> bool {
        self.0.all.running.load(Ordering::Relaxed) > CALLS_CROWDED
            && self.0.calls().running > CALLS_ALWAYS
    }

    /// Counts a piece of its answer.
    fn hold(&self, bytes: usize) -> Piece {
        self.0.all.unsent.hold(bytes, &self.0.sent_away)
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.0.all.running.fetch_sub(1, Ordering::Relaxed);
        let mut calls = self.0.calls();
        calls.running -= 1;
        calls.quiet_since = Instant::now();
    }
}

/// The services, whose clients are known to be at work while they are.
pub(crate) fn attended(services: Routes) -> Routes {
    services.into_axum_router().layer(from_fn(call)).into()
}

async fn call(request: Request, next: Next) -> Response {
    let Some(call) = Caller::of::<Arc<Client>>(request.extensions()).map(Call::new) else {
        return next.run(request).await;
    };
    if call.is_one_too_many() {
        let kind = request.headers().get(CONTENT_TYPE);
        if kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc")) {
            return Status::from(Fault::too_many_streams(CALLS_ALWAYS, LOOK)).into_http();
        }
        return StatusCode::TOO_MANY_REQUESTS.into_response();
    }
    let mut overhead = Some(CALL_BYTES);
    until_sent(next.run(request).await, move |bytes| {
        call.hold(bytes + overhead.take().unwrap_or(0))
    })
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn where_calls_are_too_many_each_client_still_has_a_few() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let places = Clients::new(listener, "clients", 2).places;
        let ((greedy, _), (modest, _)) = (places.take(false).await, places.take(false).await);
        let many: Vec<Call> = (0..CALLS_CROWDED).map(|_| Call::new(&greedy)).collect();
        assert!(!many[0].is_one_too_many() && Call::new(&greedy).is_one_too_many());
        assert!(!Call::new(&modest).is_one_too_many());
    }

    #[tokio::test(start_paused = true)]
    async fn who_is_at_work_keeps_the_place_and_who_is_not_gives_it() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let places = Clients::new(listener, "clients", 2).places;
        let (at_work, _first) = places.take(false).await;
        let call = Call::new(&at_work);
        let (idle, _second) = places.take(false).await;
        let start = Instant::now();
        let (third, third_place) = places.take(false).await;
        assert!(idle.sent_away.is_cancelled() && !at_work.sent_away.is_cancelled());
        assert!(
            start.elapsed() >= QUIET_LEAST,
            "its request may be on its way"
        );

        let also = Call::new(&third);
        let full = timeout(Duration::from_secs(60), places.take(false)).await;
        assert!(full.is_err(), "both are at work");
        drop((also, third_place));
        let (fourth, _fourth_place) = places.take(false).await;
        drop(call);
        // Where files run short a free place is not enough.
        tokio::time::advance(QUIET_LEAST).await;
        drop(places.take(true).await);
        assert!(fourth.sent_away.is_cancelled() || at_work.sent_away.is_cancelled());
    }
}
