//! A lost shard's committee that has begun without some who were drawn (SH20). Those may all be honest, so that more than a third of it
//! lies: in its first term, and in later ones.

use alloc::vec::Vec;

use quorate_types::{CodecError, Decode, Encode, Reader, codec_struct};

/// What raises a shard's quorum until as many sit as were drawn when it was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortfall {
    /// How many were drawn.
    pub drawn: u16,
    /// How many members a quorum can do without. It does not grow with the committee: liars may be the first to come.
    pub spare: u16,
}
codec_struct!(Shortfall { drawn, spare });

impl Shortfall {
    /// That of so many `founders`: two quorums share more members than may lie of all who were drawn. None if they are too few for that.
    pub(super) fn of(founders: usize, drawn: usize) -> Option<Self> {
        let (founders, drawn) = (u16::try_from(founders).ok()?, u16::try_from(drawn).ok()?);
        let liars = drawn.saturating_sub(1) / 3;
        let spare = founders.checked_sub(liars + 1)? / 2;
        Some(Self { drawn, spare })
    }

    /// The same, unless a committee of this size has made up for it.
    pub(super) fn with(self, size: u16) -> Option<Self> {
        (size < self.drawn).then_some(self)
    }

    /// Writes a flag, whose second bit says that a shortfall follows. Without one these are the bytes of the flag alone, which the
    /// state's root under the first rules rests on.
    pub(super) fn encode_with_flag(flag: bool, shortfall: Option<Self>, out: &mut Vec<u8>) {
        out.push(u8::from(flag) | (u8::from(shortfall.is_some()) << 1));
        if let Some(shortfall) = shortfall {
            shortfall.encode(out);
        }
    }

    pub(super) fn decode_with_flag(
        reader: &mut Reader<'_>,
        value: &'static str,
    ) -> Result<(bool, Option<Self>), CodecError> {
        match u8::decode(reader)? {
            found @ (0 | 1) => Ok((found == 1, None)),
            found @ (2 | 3) => Ok((found == 3, Some(Self::decode(reader)?))),
            found => Err(CodecError::Variant { value, found }),
        }
    }
}
