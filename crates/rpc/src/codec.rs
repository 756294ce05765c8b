//! How messages become bytes on the wire. The library is generic over messages, so that every crate that calls or serves a method would
//! compile their code, and the library's, again. Here it sends anything that can be written, and mostly receives bytes.

mod batch;
mod lists;

use std::marker::PhantomData;

use bytes::{Buf, Bytes};
use prost::Message;
use tonic::Status;
use tonic::codec::{DecodeBuf, Decoder, EncodeBuf, Encoder};

pub use self::lists::BATCH_TRANSACTIONS_MAX;

/// A message of some method, on its way out.
pub(crate) trait Outgoing: Send + Sync + 'static {
    /// Appends its encoding.
    ///
    /// # Errors
    /// There is no room for it.
    fn write(&self, to: &mut EncodeBuf<'_>) -> Result<(), Status>;
}

/// A message of whichever method.
pub(crate) struct AnyMessage(Box<dyn Outgoing>);

impl AnyMessage {
    pub(crate) fn new(message: impl Outgoing) -> Self {
        Self(Box::new(message))
    }
}

/// What is made of the bytes of a message that comes in.
pub(crate) trait Incoming: Send + Sync + Sized + 'static {
    /// # Errors
    /// The bytes are no such message.
    fn read(bytes: Bytes) -> Result<Self, Status>;
}

impl Incoming for Bytes {
    fn read(bytes: Bytes) -> Result<Self, Status> {
        Ok(bytes)
    }
}

macro_rules! messages {
    ($($message:ty,)*) => {
        $(
            impl Outgoing for $message {
                fn write(&self, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
                    write(self, to)
                }
            }

            impl Incoming for $message {
                fn read(bytes: Bytes) -> Result<Self, Status> {
                    Self::decode(bytes).map_err(|error| internal(&error))
                }
            }
        )*
    };
}

include!("generated/messages.rs");

#[inline]
fn write(message: &impl Message, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
    // Or a long one would be moved each time that the buffer grows.
    to.reserve(message.encoded_len());
    message.encode(to).map_err(|error| internal(&error))
}

#[cold]
fn internal(error: &dyn std::error::Error) -> Status {
    Status::internal(error.to_string())
}

/// Encodes any message, and decodes those of type `M`.
pub(crate) struct Codec<M>(pub(crate) PhantomData<M>);

/// The half of a [`Codec`] that encodes.
pub(crate) struct Writer;

impl<M: Incoming> tonic::codec::Codec for Codec<M> {
    type Encode = AnyMessage;
    type Decode = M;
    type Encoder = Writer;
    type Decoder = Self;

    fn encoder(&mut self) -> Writer {
        Writer
    }

    fn decoder(&mut self) -> Self {
        Self(PhantomData)
    }
}

impl Encoder for Writer {
    type Item = AnyMessage;
    type Error = Status;

    fn encode(&mut self, item: Self::Item, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        item.0.write(to)
    }
}

impl<M: Incoming> Decoder for Codec<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        // Shares the buffer, as fields of bytes then do: nothing is copied.
        M::read(from.copy_to_bytes(from.remaining())).map(Some)
    }
}
