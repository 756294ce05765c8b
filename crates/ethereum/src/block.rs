//! Headers of execution blocks. Beacon blocks have their hashes, and from Gloas on nothing else of them.

use alloc::vec::Vec;

use quorate_types::{CodecError, Decode, Encode, Hash32, Reader, encode_list};

use crate::limits::HEADER_BYTES_MAX;
use crate::rlp::{Item, only_list, split};
use crate::vault::keccak256;

/// The header of an execution block, as Ethereum encodes it. Forks add fields at its end, which nothing here reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockHeader(pub Vec<u8>);

impl BlockHeader {
    /// The block's hash.
    #[must_use]
    pub fn hash(&self) -> Hash32 {
        keccak256(&[&self.0])
    }

    /// Root of the execution state after the block.
    #[must_use]
    pub fn state(&self) -> Option<Hash32> {
        self.field(3)?.try_into().ok().map(Hash32)
    }

    /// The block's number.
    #[must_use]
    pub fn number(&self) -> Option<u64> {
        let add = |sum: u64, digit: &u8| sum.checked_mul(256)?.checked_add((*digit).into());
        self.field(8)?.iter().try_fold(0, add)
    }

    fn field(&self, place: usize) -> Option<&[u8]> {
        let mut rest = only_list(&self.0)?;
        for _ in 0..place {
            (_, rest) = split(rest)?;
        }
        match split(rest)? {
            (Item::Text(text), _) => Some(text),
            (Item::List(_), _) => None,
        }
    }
}

impl Encode for BlockHeader {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for BlockHeader {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let length = reader.count("header of a block", HEADER_BYTES_MAX)?;
        Ok(Self(reader.take(length)?.to_vec()))
    }
}
