//! Reflection. Its descriptors are read when somebody first asks: that would be much of a validator's start, and listeners start
//! anew with each term.

use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};

use quorate_rpc::DESCRIPTORS;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, http};
use tonic::server::NamedService;
use tonic::service::Routes;
use tonic_reflection::server::{Builder, Error};

/// Adds reflection of health and the services `names`, for requests of at most so many bytes.
pub(super) fn with_reflection(routes: Routes, names: &[&'static str], bytes_max: usize) -> Routes {
    let newer = Deferred::new(names, move |builder| {
        Ok(builder.build_v1()?.max_decoding_message_size(bytes_max))
    });
    // Many clients still ask in the older version alone.
    let older = Deferred::new(names, move |builder| {
        Ok(builder
            .build_v1alpha()?
            .max_decoding_message_size(bytes_max))
    });
    routes.add_service(newer).add_service(older)
}

type Answering = BoxFuture<http::Response<Body>, !>;

/// A server of reflection that is built once, at its first call.
#[derive(Clone)]
struct Deferred<S>(Arc<LazyLock<S, Box<dyn FnOnce() -> S + Send>>>);

impl<S> Deferred<S> {
    fn new(
        names: &[&'static str],
        build: impl FnOnce(Builder<'static>) -> Result<S, Error> + Send + 'static,
    ) -> Self {
        let builder = Builder::configure()
            .register_encoded_file_descriptor_set(DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            .with_service_name("grpc.health.v1.Health");
        let names = names.iter().copied();
        let builder = names.fold(builder, Builder::with_service_name);
        let build = || build(builder).expect("the descriptors are part of the program");
        Self(Arc::new(LazyLock::new(Box::new(build))))
    }
}

impl<S: NamedService> NamedService for Deferred<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<http::Request<Body>> for Deferred<S>
where
    S: Service<http::Request<Body>, Future = Answering> + Clone,
{
    type Response = http::Response<Body>;
    type Error = !;
    type Future = Answering;

    /// As all generated servers are.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Answering {
        S::clone(&self.0).call(request)
    }
}
