//! The one server behind all listeners.

use std::io;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use tonic::transport::Error;
use tonic::transport::server::Router;

use super::tracked::Tracked;

/// Serves connections until `shutdown` resolves and they are over. All is boxed, so that HTTP is compiled once.
pub(crate) fn serve_connections<'a>(
    router: Router,
    incoming: BoxStream<'static, io::Result<Tracked>>,
    shutdown: BoxFuture<'a, ()>,
) -> BoxFuture<'a, Result<(), Error>> {
    Box::pin(router.serve_with_incoming_shutdown(incoming, shutdown))
}
