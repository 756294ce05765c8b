//! The answer to a batch of transactions. Under overload it is thousands of equal refusals: each run of them is encoded and
//! decoded once. The bytes are those of the generated code.

use bytes::{Buf, BufMut, Bytes};
use prost::{Message, decode_length_delimiter};
use tonic::Status;
use tonic::codec::EncodeBuf;

use super::{Incoming, Outgoing, internal};
use crate::submit::v1::BatchSubmitTransactionsResponse as Answer;

/// What each result begins with: field 1, with a length.
const TAG: u8 = 0x0a;

impl Outgoing for Answer {
    #[inline]
    fn write(&self, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put_slice(&encode(self)?);
        Ok(())
    }
}

#[inline]
fn encode(Answer { results }: &Answer) -> Result<Vec<u8>, Status> {
    let mut bytes = Vec::new();
    for run in results.chunk_by(PartialEq::eq) {
        let start = bytes.len();
        bytes.push(TAG);
        let written = run[0].encode_length_delimited(&mut bytes);
        written.map_err(|error| internal(&error))?;
        let first = start..bytes.len();
        for _ in 1..run.len() {
            bytes.extend_from_within(first.clone());
        }
    }
    Ok(bytes)
}

impl Incoming for Answer {
    #[inline]
    fn read(mut bytes: Bytes) -> Result<Self, Status> {
        let mut answer = Self::default();
        while let Some(length) = result_length(&bytes) {
            let first = bytes.split_to(length);
            let merged = answer.merge(first.clone());
            merged.map_err(|error| internal(&error))?;
            while bytes.starts_with(&first) {
                bytes.advance(length);
                let last = answer.results.len() - 1;
                answer.results.extend_from_within(last..);
            }
        }
        // Fields of later versions, and whatever is malformed.
        answer.merge(bytes).map_err(|error| internal(&error))?;
        Ok(answer)
    }
}

/// How many of the first bytes are one result, if they are.
#[inline]
fn result_length(bytes: &[u8]) -> Option<usize> {
    let mut rest = bytes.strip_prefix(&[TAG])?;
    let length = decode_length_delimiter(&mut rest).ok()?;
    (length <= rest.len()).then(|| bytes.len() - rest.len() + length)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Fault;
    use crate::submit::v1::SubmitResult;
    use crate::submit::v1::submit_result::Result as Verdict;

    fn answer() -> Answer {
        let refused = |ms| Verdict::Failure(Fault::pool_full(Duration::from_millis(ms)).into());
        let taken = |byte| Verdict::AcceptedTransactionId(vec![byte; 32].into());
        let runs = [
            (Some(taken(1)), 1),
            (Some(taken(2)), 2),
            (Some(refused(5)), 3),
            (None, 2),
            (Some(refused(6)), 1),
            (Some(refused(5)), 2),
        ];
        let results = runs.into_iter().flat_map(|(result, count)| {
            let outlooks = Vec::new();
            vec![SubmitResult { result, outlooks }; count]
        });
        Answer {
            results: results.collect(),
        }
    }

    #[test]
    fn it_is_written_as_the_generated_code_writes_it() {
        assert_eq!(encode(&answer()).unwrap(), answer().encode_to_vec());
        assert_eq!(encode(&Answer::default()).unwrap(), []);
    }

    #[test]
    fn whole_cut_or_damaged_it_is_read_as_the_generated_code_reads_it() {
        let whole = answer().encode_to_vec();
        assert_eq!(Answer::read(whole.clone().into()).unwrap(), answer());
        for place in 0..whole.len() {
            let mut tried = vec![whole[..place].to_vec()];
            // Among them the beginnings of a result, of another field, and of a long number.
            for byte in [0, TAG, 0x10, 0x12, 0x80, 0xff] {
                tried.push([&whole[..place], &[byte], &whole[place + 1..]].concat());
            }
            for bytes in tried {
                let expected = Answer::decode(&bytes[..]).ok();
                assert_eq!(Answer::read(bytes.into()).ok(), expected, "at {place}");
            }
        }
    }
}
