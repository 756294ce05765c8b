//! What all generated servers do for a call.

use std::future::ready;
use std::marker::PhantomData;

use bytes::Bytes;
use tonic::body::Body;
use tonic::codegen::tokio_stream::{Stream, StreamExt, once};
use tonic::codegen::{BoxFuture, BoxStream, http};
use tonic::server::{Grpc, ServerStreamingService};
use tonic::{Request, Response, Status};

use crate::codec::{AnyMessage, Codec, Incoming, Outgoing};

/// Most bytes of a request, unless a server is told otherwise.
pub(crate) const REQUEST_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A call as it comes.
pub(crate) type Call = http::Request<Body>;
/// The head of its answer, and all that follows.
pub(crate) type Answer = http::Response<Body>;

type Messages = Response<BoxStream<AnyMessage>>;
type Handled = BoxFuture<Messages, Status>;

/// Answers the one request of a call.
pub(crate) struct Method(Option<Box<dyn FnOnce(Request<Bytes>) -> Handled + Send>>);

impl Method {
    pub(crate) fn new(handle: impl FnOnce(Request<Bytes>) -> Handled + Send + 'static) -> Self {
        Self(Some(Box::new(handle)))
    }

    /// Reads a request of at most so many bytes, and answers it.
    pub(crate) fn answer(self, call: Call, bytes_max: usize) -> BoxFuture<Answer, !> {
        let mut grpc = Grpc::new(Codec(PhantomData)).max_decoding_message_size(bytes_max);
        Box::pin(async move { Ok(grpc.server_streaming(self, call).await) })
    }
}

impl ServerStreamingService<Bytes> for Method {
    type Response = AnyMessage;
    type ResponseStream = BoxStream<AnyMessage>;
    type Future = Handled;

    fn call(&mut self, request: Request<Bytes>) -> Handled {
        self.0.take().expect("a call has one request")(request)
    }
}

/// The answer to a call of a method that the service does not have.
pub(crate) fn unknown() -> BoxFuture<Answer, !> {
    Box::pin(ready(Ok(Status::unimplemented("").into_http())))
}

/// The message of a request.
pub(crate) fn read<M: Incoming>(request: Request<Bytes>) -> Result<Request<M>, Status> {
    let (metadata, extensions, bytes) = request.into_parts();
    Ok(Request::from_parts(metadata, extensions, M::read(bytes)?))
}

/// On the wire, one answer is a stream of one.
pub(crate) fn unary(response: Response<impl Outgoing>) -> Messages {
    response.map(|message| Box::pin(once(Ok(AnyMessage::new(message)))) as _)
}

/// A stream of answers.
pub(crate) fn streaming<M: Outgoing>(
    response: Response<impl Stream<Item = Result<M, Status>> + Send + 'static>,
) -> Messages {
    response.map(|stream| Box::pin(stream.map(|item| item.map(AnyMessage::new))) as _)
}
