//! Answers that wait for the other side to read them. The transport takes an answer whole, and is done with its call, long before
//! that: what is to last as long as the answer takes up memory must go with its bytes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::body::{Body, Bytes};
use axum::response::Response;
use http_body_util::BodyExt;
use quorate_types::PagedMap;
use tokio_util::sync::CancellationToken;

/// The response, each piece of which keeps what `guard` makes of its length until it is sent or given up.
pub(super) fn until_sent<G: Send + 'static>(
    response: Response,
    mut guard: impl FnMut(usize) -> G + Send + 'static,
) -> Response {
    response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            frame.map_data(|data| {
                let _guard = guard(data.len());
                Bytes::from_owner(Guarded { data, _guard })
            })
        }))
    })
}

struct Guarded<G> {
    data: Bytes,
    _guard: G,
}

impl<G> AsRef<[u8]> for Guarded<G> {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

/// Pieces of answers to many clients, within a bound. Beyond it, whoever has left one unread the longest is sent away.
#[derive(Debug)]
pub(super) struct Unsent(Mutex<Pieces>);

#[derive(Debug, Default)]
struct Pieces {
    bytes_max: usize,
    bytes: usize,
    /// In the order in which they came: their bytes, and what sends their client away.
    each: PagedMap<u64, (usize, CancellationToken)>,
    next: u64,
}

/// Counts until it is dropped.
pub(super) struct Piece(Arc<Unsent>, u64);

impl Unsent {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self(Mutex::new(Pieces {
            bytes_max,
            ..Pieces::default()
        }))
    }

    pub(super) fn bound(&self, bytes_max: usize) {
        self.pieces().bytes_max = bytes_max;
    }

    pub(super) fn hold(self: &Arc<Self>, bytes: usize, sent_away: &CancellationToken) -> Piece {
        let pieces = &mut *self.pieces();
        pieces.next += 1;
        pieces.bytes += bytes;
        pieces.each.insert(pieces.next, (bytes, sent_away.clone()));
        while pieces.bytes > pieces.bytes_max
            && let Some((_, (_, oldest))) = pieces.each.first_key_value()
        {
            oldest.cancel();
            // These are about to be given up.
            pieces.each.retain(|_, (_, away)| !away.is_cancelled());
            pieces.bytes = pieces.each.values().map(|(bytes, _)| bytes).sum();
        }
        Piece(Arc::clone(self), pieces.next)
    }

    fn pieces(&self) -> MutexGuard<'_, Pieces> {
        // Sums have no half-done states.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Piece {
    fn drop(&mut self) {
        let mut pieces = self.0.pieces();
        if let Some((bytes, _)) = pieces.each.remove(&self.1) {
            pieces.bytes -= bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_has_left_an_answer_longest_goes_however_large_a_new_one_is() {
        let unsent = Arc::new(Unsent::new(100));
        let clients = [(); 3].map(|()| CancellationToken::new());
        drop(unsent.hold(90, &clients[2]));
        let _unread = [0, 1, 0].map(|client| unsent.hold(20, &clients[client]));
        let _new = unsent.hold(80, &clients[2]);
        assert_eq!(clients.map(|it| it.is_cancelled()), [true, false, false]);
    }
}
