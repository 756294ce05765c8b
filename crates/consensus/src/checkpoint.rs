//! Where a restart begins.

use quorate_types::limits::COMMIT_BLOCKS_MAX;
use quorate_types::{
    BlockRef, CodecError, Decode, Encode, Height, PagedSet, Reader, Round, TermStart,
};

use crate::authors::AuthorSet;

/// The part of the engine's state that its log of blocks and coins from [`Checkpoint::gc_round`] on does not give
/// back: what was decided, and which of the blocks still of interest were output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// Height of the last commit.
    pub height: Height,
    /// The first round with an undecided slot.
    pub slot_round: Round,
    /// Round of the last committed leader; 0 if there is none.
    pub leader_round: Round,
    /// Blocks below this round are forgotten: `leader_round` less the depth of garbage collection.
    pub gc_round: Round,
    /// Blocks at or above `gc_round` that commits have output. Who leads next follows from them.
    pub output: PagedSet<BlockRef>,
}

impl Checkpoint {
    /// Version of the encoding.
    pub const VERSION: u16 = 2;

    /// Where a committee's term begins.
    #[must_use]
    pub const fn start(of: TermStart) -> Self {
        Self {
            height: of.height,
            slot_round: of.round.next(),
            leader_round: of.round,
            gc_round: of.round,
            output: PagedSet::new(),
        }
    }

    /// Whose blocks of the last decided round were committed. Nothing else of that round was output yet: other blocks are so as
    /// ancestors of later ones.
    pub(crate) fn last_committed(&self) -> AuthorSet {
        let last = self.slot_round.back(1);
        let output = self.output.iter().filter(|block| block.round == last);
        AuthorSet::of(output.map(|block| block.author))
    }
}

impl Encode for Checkpoint {
    fn encode(&self, out: &mut Vec<u8>) {
        Self::VERSION.encode(out);
        self.height.encode(out);
        self.slot_round.encode(out);
        self.leader_round.encode(out);
        self.gc_round.encode(out);
        let count = u32::try_from(self.output.len()).expect("bounded by depth and committee");
        count.encode(out);
        for reference in &self.output {
            reference.encode(out);
        }
    }
}

impl Decode for Checkpoint {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let version = u16::decode(reader)?;
        if version != Self::VERSION {
            return Err(CodecError::Version {
                value: "consensus checkpoint",
                found: version,
                known: Self::VERSION,
            });
        }
        let height = Height::decode(reader)?;
        let slot_round = Round::decode(reader)?;
        let leader_round = Round::decode(reader)?;
        let gc_round = Round::decode(reader)?;
        let output: Vec<BlockRef> = reader.list("output", COMMIT_BLOCKS_MAX)?;
        let ascending = output.windows(2).all(|pair| pair[0] < pair[1]);
        let placed = slot_round > leader_round && leader_round >= gc_round;
        if !ascending || !placed {
            return Err(CodecError::NotCanonical {
                field: "consensus checkpoint",
            });
        }
        Ok(Self {
            height,
            slot_round,
            leader_round,
            gc_round,
            output: output.into_iter().collect(),
        })
    }
}
