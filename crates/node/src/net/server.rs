//! The one server behind all listeners.

use std::io;

use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::Error;
use tonic::transport::server::Router;

use super::tracked::Tracked;

/// Serves connections until `shutdown` resolves and they are over. All is boxed, so that HTTP is compiled once.
///
/// Connections do not outlive this: each is a task of its own that holds the services, and through them the store.
pub(crate) fn serve_connections<'a>(
    router: Router,
    incoming: BoxStream<'static, io::Result<Tracked>>,
    shutdown: BoxFuture<'a, ()>,
) -> BoxFuture<'a, Result<(), Error>> {
    let gone = CancellationToken::new();
    let cut_all = gone.clone().drop_guard();
    let incoming = incoming.map_ok(move |connection| connection.cut_by(gone.child_token()));
    Box::pin(async move {
        let _cut_all = cut_all;
        router
            .serve_with_incoming_shutdown(incoming, shutdown)
            .await
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::StreamExt;
    use futures_util::stream::{once, pending};
    use tokio::io::{AsyncWriteExt, duplex};
    use tokio::sync::oneshot;
    use tokio::time::{sleep, timeout};
    use tonic::service::Routes;
    use tonic::transport::Server;

    use super::*;

    /// The preface of HTTP/2, and settings that change nothing.
    const BEGINNING: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    const LONG: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn a_frozen_client_holds_nothing_once_the_server_is_given_up() {
        // The server waits to read, or has no room to write.
        for room in [1 << 16, BEGINNING.len()] {
            let (mut frozen, far) = duplex(room);
            frozen.write_all(BEGINNING).await.unwrap();
            let (held, released) = oneshot::channel::<()>();
            let incoming = once(async { Ok(Tracked::new(far, (), held)) }).chain(pending());
            let router = Server::builder().add_routes(Routes::default());
            let shutdown = Box::pin(sleep(Duration::from_secs(1)));
            let server = serve_connections(router, Box::pin(incoming), shutdown);
            assert!(
                timeout(LONG, server).await.is_err(),
                "it waits for the client"
            );
            assert!(timeout(LONG, released).await.is_ok(), "{room}");
        }
    }
}
