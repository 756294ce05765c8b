//! Long messages that are one list. An entry of two bytes takes 32 once it is decoded, so they are counted first.
//!
//! Batches cost something for each transaction. With `#[inline]` they are compiled in the crates that send and serve them, which are
//! optimised further than this one (ADR 0058).

use bytes::Bytes;
use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use tonic::Status;
use tonic::codec::EncodeBuf;

use super::{Incoming, Outgoing, internal, write};
use crate::Fault;
use crate::peer::v1::GetCommitsResponse;
use crate::submit::v1::BatchSubmitTransactionsRequest;

/// Most transactions of a batch.
pub const BATCH_TRANSACTIONS_MAX: usize = 4_096;
/// Most commits of an answer: more than there is room for in the 2 MiB that peers send.
const COMMITS_MAX: usize = 16_384;

impl Outgoing for BatchSubmitTransactionsRequest {
    #[inline]
    fn write(&self, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        write(self, to)
    }
}

impl Incoming for BatchSubmitTransactionsRequest {
    #[inline]
    fn read(bytes: Bytes) -> Result<Self, Status> {
        read(bytes, "transactions", BATCH_TRANSACTIONS_MAX)
    }
}

impl Outgoing for GetCommitsResponse {
    fn write(&self, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        write(self, to)
    }
}

impl Incoming for GetCommitsResponse {
    fn read(bytes: Bytes) -> Result<Self, Status> {
        read(bytes, "commits", COMMITS_MAX)
    }
}

/// Decodes a message whose first field has at most so many entries.
#[inline]
fn read<M: Message + Default>(bytes: Bytes, field: &'static str, most: usize) -> Result<M, Status> {
    let (mut rest, mut count) = (&bytes[..], 0);
    while !rest.is_empty() {
        let (number, kind) = decode_key(&mut rest).map_err(|error| internal(&error))?;
        let skipped = skip_field(kind, number, &mut rest, DecodeContext::default());
        skipped.map_err(|error| internal(&error))?;
        count += usize::from(number == 1);
    }
    if count > most {
        return Err(Fault::too_many(field, count, most).into());
    }
    M::decode(bytes).map_err(|error| internal(&error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ErrorReason, reason_of};

    #[test]
    fn entries_are_counted_before_they_are_decoded() {
        // A field of a later version is no entry.
        let empty = |count| Bytes::from([[0x0a, 0].repeat(count), vec![0x10, 1]].concat());
        let most = GetCommitsResponse::read(empty(COMMITS_MAX)).unwrap();
        assert_eq!(most.commits.len(), COMMITS_MAX);
        let refused = GetCommitsResponse::read(empty(COMMITS_MAX + 1)).unwrap_err();
        assert_eq!(reason_of(&refused), Some(ErrorReason::TooManyItems));
    }
}
