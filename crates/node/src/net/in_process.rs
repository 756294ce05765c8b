//! Servers and clients of peers in one process, for tests of the largest that goes between them.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};

use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use futures_util::StreamExt;
use futures_util::stream::{once, pending};
use hyper_util::rt::TokioIo;
use quorate_types::{IdentityKey, ValidatorIndex};
use tokio::io::duplex;
use tonic::service::Routes;
use tonic::transport::{Channel, Endpoint, Server, Uri};
use tower::service_fn;

use super::incoming::PeerIdentity;
use super::tracked::Tracked;

/// Bytes on the way.
const PIPE_BYTES: usize = 1 << 20;

/// The calls that were made.
#[derive(Clone, Debug, Default)]
pub struct Calls(Arc<Mutex<BTreeSet<String>>>);

impl Calls {
    /// One connection to `services`, as the member `caller`.
    pub fn connect(&self, services: Routes, caller: ValidatorIndex) -> Channel {
        let caller = PeerIdentity {
            index: caller,
            is_guest: false,
            identity: IdentityKey([0; 32]),
            address: ([127, 0, 0, 1], 0).into(),
        };
        let calls = self.0.clone();
        let note = from_fn(move |request: Request, next: Next| {
            let path = request.uri().path().to_owned();
            calls.lock().unwrap().insert(path);
            next.run(request)
        });
        let services: Routes = services.into_axum_router().layer(note).into();
        let (near, far) = duplex(PIPE_BYTES);
        let far = Tracked::new(far, caller, ());
        // The server serves as long as somebody may still connect.
        let incoming = once(async { Ok::<_, io::Error>(far) }).chain(pending());
        let server = Server::builder().add_routes(services);
        tokio::spawn(server.serve_with_incoming(Box::pin(incoming)));
        let near = Mutex::new(Some(near));
        let connect = service_fn(move |_: Uri| {
            let near = near.lock().unwrap().take();
            async move {
                near.map(TokioIo::new)
                    .ok_or_else(|| io::Error::other("the one connection broke"))
            }
        });
        Endpoint::from_static("http://peer.quorate.internal").connect_with_connector_lazy(connect)
    }

    /// That these are all calls between peers of the services that `wanted` names.
    pub fn finish(self, wanted: impl Fn(&str) -> bool) {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto/quorate/peer/v1");
        let mut expected = BTreeSet::new();
        for file in std::fs::read_dir(folder).unwrap() {
            let text = std::fs::read_to_string(file.unwrap().path()).unwrap();
            let mut service = "";
            for line in text.lines().map(str::trim_start) {
                let name = |start: &str| line.strip_prefix(start)?.split([' ', '(']).next();
                service = name("service ").unwrap_or(service);
                if let Some(call) = name("rpc ").filter(|_| wanted(service)) {
                    expected.insert(format!("/quorate.peer.v1.{service}/{call}"));
                }
            }
        }
        assert!(!expected.is_empty());
        assert_eq!(*self.0.lock().unwrap(), expected);
    }
}
