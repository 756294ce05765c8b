//! Headers, certificates and the state in one file that proves itself.
//!
//! All numbers are little-endian. The head has a fixed length, and so has every certificate; chunks of the state follow if the
//! head names a height for it, and cover all of it:
//!
//! | bytes | |
//! | --- | --- |
//! | 8 | [`MAGIC`] |
//! | 32 | chain id |
//! | 8, 8 | the first and the last height |
//! | 8 | the height of the state; 0 if there is none |
//! | 4 and as many | in version 3, where committees have fresh keys: length and encodings of the beacon's words for them |
//! | each [`CERTIFICATE_BYTES`] | header and signature of every height, ascending |
//! | 4 and as many | length and encoding of each chunk of the state, in the order of key hashes |
//! | 32 | BLAKE3 of everything before, under [`DomainTag::Export`](quorate_types::DomainTag::Export) |
//!
//! The hash tells a damaged file early; trust comes from the signatures alone.

use quorate_types::{Hash32, Header, Height, Signature};

/// What every such file begins with; the last byte is the version.
pub(super) const MAGIC: [u8; 8] = *b"QRTCHAI\x02";
/// What those begin with that have the beacon's words.
pub(super) const MAGIC_VOUCHED: [u8; 8] = *b"QRTCHAI\x03";
/// Bytes before the first certificate.
pub(super) const HEAD_BYTES: usize = 8 + 32 + 3 * 8;
/// Bytes of one certificate.
pub(super) const CERTIFICATE_BYTES: usize = Header::LENGTH + Signature::LENGTH;

/// What is in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileSummary {
    /// The first height.
    pub from: Height,
    /// The last height.
    pub to: Height,
    /// The height of the state, if it is there.
    pub state_height: Option<Height>,
    /// How many entries the state has.
    pub state_entries: u64,
    /// Bytes of the file.
    pub bytes: u64,
    /// The hash at its end.
    pub hash: Hash32,
}

/// The key hash after this one, unless it is the last.
pub(super) fn after(hash: &Hash32) -> Option<Hash32> {
    let mut bytes = hash.0;
    for byte in bytes.iter_mut().rev() {
        let (next, carry) = byte.overflowing_add(1);
        *byte = next;
        if !carry {
            return Some(Hash32(bytes));
        }
    }
    None
}
