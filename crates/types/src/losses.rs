//! Where a shard went on each time that it was lost (SH20). By this, certificates that count no more are told from those that do.

use alloc::vec::Vec;

use crate::limits::STATE_VALUE_BYTES_MAX;
use crate::{
    CodecError, Committee, Decode, Encode, Epoch, Height, Reader, codec_struct, encode_list,
};

/// Most losses that a state has: the newest.
const LOSSES_MAX: u32 = 512;
const _: () = assert!(4 + 16 * LOSSES_MAX <= STATE_VALUE_BYTES_MAX);

/// One time that a shard was lost, and another committee went on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss {
    /// That of the committee that went on.
    pub epoch: Epoch,
    /// The height above which it did.
    pub last: Height,
}
codec_struct!(Loss { epoch, last });

/// A shard's losses, the oldest first. Its state has each from the first height above it on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Losses(Vec<Loss>);

impl Losses {
    /// Each of them.
    #[must_use]
    pub fn all(&self) -> &[Loss] {
        &self.0
    }

    /// Adds the one after which this committee goes on, unless it is there.
    pub fn add(&mut self, next: &Committee) {
        let (epoch, last) = (next.epoch(), next.start().height);
        self.push(Loss { epoch, last });
    }

    fn push(&mut self, loss: Loss) {
        if self.0.last().is_none_or(|newest| newest.epoch < loss.epoch) {
            self.0.push(loss);
        }
        if u32::try_from(self.0.len()).is_ok_and(|count| count > LOSSES_MAX) {
            self.0.remove(0);
        }
    }

    /// If a height is void as the committee of an epoch had it: the last one below it that counts.
    #[must_use]
    pub fn void_above(&self, epoch: Epoch, height: Height) -> Option<Height> {
        let next = self.0.iter().find(|loss| epoch < loss.epoch)?;
        (next.last < height).then_some(next.last)
    }
}

/// As a state would keep them: the newest, and none that is not later than the one before.
impl FromIterator<Loss> for Losses {
    fn from_iter<I: IntoIterator<Item = Loss>>(all: I) -> Self {
        let mut losses = Self::default();
        all.into_iter().for_each(|loss| losses.push(loss));
        losses
    }
}

impl Encode for Losses {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for Losses {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(reader.list("losses", LOSSES_MAX)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn loss((epoch, last): (u64, u64)) -> Loss {
        let (epoch, last) = (Epoch(epoch), Height(last));
        Loss { epoch, last }
    }

    #[test]
    fn what_an_earlier_committee_had_above_a_loss_is_void() {
        let losses = Losses::from_iter([(3, 100), (7, 200), (7, 200)].map(loss));
        assert_eq!(losses.0.len(), 2);
        for (epoch, height, last) in [
            (2, 100, None),
            (2, 101, Some(100)),
            (0, 900, Some(100)),
            (3, 101, None),
            (6, 200, None),
            (3, 201, Some(200)),
            (7, 900, None),
        ] {
            let found = losses.void_above(Epoch(epoch), Height(height));
            assert_eq!(found, last.map(Height), "epoch {epoch}, height {height}");
        }
    }

    #[test]
    fn the_newest_are_kept_and_can_be_read() {
        let epochs = 1..=u64::from(LOSSES_MAX) + 9;
        let losses: Losses = epochs.map(|it| loss((it, it))).collect();
        assert_eq!(losses.0[0].epoch, Epoch(10));
        assert_eq!(Losses::from_bytes(&losses.to_bytes()), Ok(losses));
    }
}
