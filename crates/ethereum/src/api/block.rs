//! The header of a block, out of what `eth_getBlockByHash` says of it.

use alloc::format;
use alloc::vec::Vec;

use quorate_types::Hash32;

use super::ApiError;
use crate::block::BlockHeader;
use crate::rlp::{list, text};

#[derive(Clone, Copy)]
enum Kind {
    Bytes,
    Number,
}

/// In their order, as far as Amsterdam has them. Blocks of earlier forks lack the last ones.
const FIELDS: [(&str, Kind); 23] = [
    ("parentHash", Kind::Bytes),
    ("sha3Uncles", Kind::Bytes),
    ("miner", Kind::Bytes),
    ("stateRoot", Kind::Bytes),
    ("transactionsRoot", Kind::Bytes),
    ("receiptsRoot", Kind::Bytes),
    ("logsBloom", Kind::Bytes),
    ("difficulty", Kind::Number),
    ("number", Kind::Number),
    ("gasLimit", Kind::Number),
    ("gasUsed", Kind::Number),
    ("timestamp", Kind::Number),
    ("extraData", Kind::Bytes),
    ("mixHash", Kind::Bytes),
    ("nonce", Kind::Bytes),
    ("baseFeePerGas", Kind::Number),
    ("withdrawalsRoot", Kind::Bytes),
    ("blobGasUsed", Kind::Number),
    ("excessBlobGas", Kind::Number),
    ("parentBeaconBlockRoot", Kind::Bytes),
    ("requestsHash", Kind::Bytes),
    ("blockAccessListHash", Kind::Bytes),
    ("slotNumber", Kind::Number),
];

/// The header with this hash. `field` gives the answer's texts by name.
///
/// # Errors
/// [`ApiError::Block`].
pub fn block_header<'a>(
    hash: &Hash32,
    field: impl Fn(&str) -> Option<&'a str>,
) -> Result<BlockHeader, ApiError> {
    let header = encoded(field).filter(|header| header.hash() == *hash);
    header.ok_or(ApiError::Block)
}

pub(crate) fn encoded<'a>(field: impl Fn(&str) -> Option<&'a str>) -> Option<BlockHeader> {
    let mut items = Vec::new();
    for (name, kind) in FIELDS {
        let Some(said) = field(name) else {
            break;
        };
        let digits = said.strip_prefix("0x")?;
        let bytes = match kind {
            Kind::Bytes => hex::decode(digits),
            Kind::Number => match digits.trim_start_matches('0') {
                odd if odd.len() % 2 == 1 => hex::decode(format!("0{odd}")),
                even => hex::decode(even),
            },
        };
        items.push(text(&bytes.ok()?));
    }
    Some(BlockHeader(list(&items)))
}
