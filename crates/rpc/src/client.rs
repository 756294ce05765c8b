//! What all generated clients do for a call.

use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body_util::BodyExt;
use tonic::body::Body;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{BoxFuture, Service, http};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};

use crate::codec::{AnyMessage, Codec, Incoming, Outgoing};

/// A channel, with the limits of its messages.
pub(crate) type Client = tonic::client::Grpc<Checked>;

pub(crate) fn new(channel: Channel) -> Client {
    Client::new(Checked(channel))
}

/// A channel whose answers have no details of a status that are not Base64: the library panics at those, and servers lie.
#[derive(Clone, Debug)]
pub(crate) struct Checked(Channel);

impl Service<http::Request<Body>> for Checked {
    type Response = http::Response<Body>;
    type Error = tonic::transport::Error;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let answer = self.0.call(request);
        Box::pin(async move {
            let mut answer = answer.await?;
            drop_bad_details(answer.headers_mut());
            Ok(answer.map(|body| {
                Body::new(body.map_frame(|mut frame| {
                    if let Some(trailers) = frame.trailers_mut() {
                        drop_bad_details(trailers);
                    }
                    frame
                }))
            }))
        })
    }
}

fn drop_bad_details(headers: &mut http::HeaderMap) {
    const DETAILS: &str = "grpc-status-details-bin";
    let mut metadata = MetadataMap::from_headers(std::mem::take(headers));
    if metadata
        .get_bin(DETAILS)
        .is_some_and(|it| it.to_bytes().is_err())
    {
        metadata.as_mut().remove(DETAILS);
    }
    *headers = metadata.into_headers();
}

type Call<'a> = Pin<Box<dyn Future<Output = Result<Response<Bytes>, Status>> + Send + 'a>>;

/// Calls a method that has one answer.
pub(crate) async fn unary<A: Incoming>(
    client: &mut Client,
    path: &'static str,
    request: Request<impl Outgoing>,
) -> Result<Response<A>, Status> {
    let request = request.map(AnyMessage::new);
    let (metadata, bytes, extensions) = call(client, path, request).await?.into_parts();
    Ok(Response::from_parts(metadata, A::read(bytes)?, extensions))
}

/// Calls a method that has a stream of answers.
pub(crate) async fn streaming<A: Incoming>(
    client: &mut Client,
    path: &'static str,
    request: Request<impl Outgoing>,
) -> Result<Response<Streaming<A>>, Status> {
    let request = request.map(AnyMessage::new);
    ready(client).await?;
    let path = PathAndQuery::from_static(path);
    client
        .server_streaming(request, path, Codec(PhantomData))
        .await
}

/// Boxed, so that it is compiled here and not wherever it is awaited.
fn call<'a>(client: &'a mut Client, path: &'static str, request: Request<AnyMessage>) -> Call<'a> {
    Box::pin(async move {
        ready(client).await?;
        let path = PathAndQuery::from_static(path);
        client.unary(request, path, Codec(PhantomData)).await
    })
}

async fn ready(client: &mut Client) -> Result<(), Status> {
    let ready = client.ready().await;
    ready.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))
}
