//! A connection with what is known about it and what it holds.

use std::any::Any;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::Extensions;
use tonic::transport::server::Connected;

use super::HANDSHAKE_TIMEOUT;

/// Bytes with which every client begins: the preface of HTTP/2. Nor is a useful request of HTTP/1 shorter.
const PREFACE_BYTES: usize = 24;

/// A connection of any kind: servers and clients are compiled once for all of them.
pub(super) trait Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + 'static> Stream for T {}

/// Who is on the other end, of whichever type its listener knows that by.
#[derive(Clone)]
pub(crate) struct Caller {
    who: Arc<dyn Any + Send + Sync>,
    connection: Connection,
}

impl Caller {
    /// Who made a request, if its listener knows callers as `T`.
    pub(super) fn of<T: Any>(request: &Extensions) -> Option<&T> {
        request.get::<Self>()?.who.downcast_ref()
    }
}

/// The connection that a request came by. It does not keep it open.
#[derive(Clone, Debug)]
pub(crate) struct Connection(Weak<()>);

impl Connection {
    /// One that is open as long as `open` lives.
    pub(crate) fn new(open: &Arc<()>) -> Self {
        Self(Arc::downgrade(open))
    }

    /// That of a request which came to a listener.
    pub(crate) fn of(request: &Extensions) -> Option<Self> {
        Some(request.get::<Caller>()?.connection.clone())
    }

    pub(crate) fn is_open(&self) -> bool {
        self.0.strong_count() > 0
    }
}

/// A connection that tells its [`Caller`] to handlers and gives a guard back when it is dropped. The other side must begin within
/// [`HANDSHAKE_TIMEOUT`]; to the server it looks as if one that does not had hung up.
pub(crate) struct Tracked {
    stream: Box<dyn Stream>,
    caller: Caller,
    _open: Arc<()>,
    _guard: Box<dyn Send>,
    /// Until it has begun.
    beginning: Option<Beginning>,
    sent_away: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
    cut: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
}

#[derive(Debug)]
struct Beginning {
    bytes_left: usize,
    time: Pin<Box<Sleep>>,
}

impl Tracked {
    pub(super) fn new(
        stream: impl Stream,
        caller: impl Any + Send + Sync,
        guard: impl Send + 'static,
    ) -> Self {
        let open = Arc::new(());
        Self {
            stream: Box::new(stream),
            caller: Caller {
                who: Arc::new(caller),
                connection: Connection::new(&open),
            },
            _open: open,
            _guard: Box::new(guard),
            beginning: Some(Beginning {
                bytes_left: PREFACE_BYTES,
                time: Box::pin(sleep(HANDSHAKE_TIMEOUT)),
            }),
            sent_away: None,
            cut: None,
        }
    }

    /// Ends once `sent_away` is cancelled, too.
    pub(crate) fn until(mut self, sent_away: CancellationToken) -> Self {
        self.sent_away = Some(Box::pin(sent_away.cancelled_owned()));
        self
    }

    /// Waits for the other side no more once `cut` is cancelled.
    pub(super) fn cut_by(mut self, cut: CancellationToken) -> Self {
        self.cut = Some(Box::pin(cut.cancelled_owned()));
        self
    }

    /// What the stream does, but an error where it would wait though it is cut or the other side is sent away: that may never read.
    fn unless_cut<T>(
        &mut self,
        context: &mut Context<'_>,
        poll: impl FnOnce(Pin<&mut dyn Stream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let polled = poll(Pin::new(&mut *self.stream), context);
        let mut ends = [&mut self.cut, &mut self.sent_away].into_iter().flatten();
        if polled.is_pending() && ends.any(|end| end.as_mut().poll(context).is_ready()) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        polled
    }

    /// Whether nothing more is read from the other side.
    fn is_over(&mut self, context: &mut Context<'_>) -> bool {
        let late = |beginning: &mut Beginning| beginning.time.as_mut().poll(context).is_ready();
        if self.beginning.as_mut().is_some_and(late) {
            return true;
        }
        let away = self.sent_away.as_mut();
        away.is_some_and(|away| away.as_mut().poll(context).is_ready())
    }
}

impl Connected for Tracked {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller.clone()
    }
}

impl AsyncRead for Tracked {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.is_over(context) {
            return Poll::Ready(Ok(()));
        }
        let before = buffer.filled().len();
        let read = self.unless_cut(context, |stream, context| stream.poll_read(context, buffer));
        if let Some(beginning) = &mut self.beginning {
            let bytes = buffer.filled().len() - before;
            beginning.bytes_left = beginning.bytes_left.saturating_sub(bytes);
            if beginning.bytes_left == 0 {
                self.beginning = None;
            }
        }
        read
    }
}

impl AsyncWrite for Tracked {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.unless_cut(context, |stream, context| stream.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.unless_cut(context, |stream, context| {
            stream.poll_write_vectored(context, slices)
        })
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.unless_cut(context, |stream, context| stream.poll_flush(context))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.unless_cut(context, |stream, context| stream.poll_shutdown(context))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncWriteExt, duplex};
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn who_is_sent_away_is_not_waited_for_to_read() {
        let (ours, _theirs) = duplex(8);
        let sent_away = CancellationToken::new();
        let mut ours = Tracked::new(ours, (), ()).until(sent_away.clone());
        let mut written = Box::pin(ours.write_all(&[0; 9]));
        let minute = Duration::from_secs(60);
        assert!(timeout(minute, &mut written).await.is_err());
        sent_away.cancel();
        let error = timeout(minute, written).await.unwrap().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionAborted);
    }
}
