//! What all generated clients do for a call.

use std::marker::PhantomData;
use std::pin::Pin;

use bytes::Bytes;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};

use crate::codec::{AnyMessage, Codec, Incoming, Outgoing};

/// A channel, with the limits of its messages.
pub(crate) type Client = tonic::client::Grpc<Channel>;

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
