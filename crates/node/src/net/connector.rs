//! How a channel gets its connections.

use std::io;
use std::path::PathBuf;

use futures_util::TryFutureExt;
use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use tokio::net::UnixStream;
use tonic::transport::{Channel, Endpoint, Error, Uri};
use tower::service_fn;
use tower::util::BoxService;

use super::dial::{Unreachable, connect, dial, system_names};
use super::tracked::Stream;

/// Makes connections, of whichever kind: the client of HTTP/2 is compiled once.
#[derive(Debug)]
pub struct Connector(BoxService<Uri, TokioIo<Box<dyn Stream>>, io::Error>);

impl Connector {
    pub(super) fn new<S: Stream, F>(reach: impl Fn(Uri) -> F + Send + 'static) -> Self
    where
        F: Future<Output = io::Result<S>> + Send + 'static,
    {
        Self(BoxService::new(service_fn(move |uri| {
            reach(uri).map_ok(|stream| TokioIo::new(Box::new(stream) as Box<dyn Stream>))
        })))
    }

    /// To whichever address of the endpoint's host answers first.
    #[must_use]
    pub fn tcp() -> Self {
        let names = system_names();
        Self::new(move |uri| {
            let names = names.clone();
            async move {
                let host = uri.host().unwrap_or_default();
                let secured = uri.scheme_str() == Some("https");
                let port = uri.port_u16().unwrap_or(if secured { 443 } else { 80 });
                let connected = dial(&names, &format!("{host}:{port}"), connect).await;
                connected.map_err(Unreachable::into_io)
            }
        })
    }

    /// To a socket in the file system, whatever the endpoint's address says.
    #[must_use]
    pub fn socket(path: PathBuf) -> Self {
        Self::new(move |_| UnixStream::connect(path.clone()))
    }

    /// A channel that is connected.
    pub fn connect(self, endpoint: &Endpoint) -> BoxFuture<'_, Result<Channel, Error>> {
        Box::pin(endpoint.connect_with_connector(self.0))
    }

    /// A channel that connects when it is first used.
    pub(crate) fn lazily(self, endpoint: &Endpoint) -> Channel {
        endpoint.connect_with_connector_lazy(self.0)
    }
}
