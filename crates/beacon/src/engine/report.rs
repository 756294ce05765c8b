//! Proof of validators' misbehaviour, and what follows from it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::limits::BLOCK_BYTES_MAX;
use quorate_types::{
    Block, BlockFormat, BlockRef, ChainId, CodecError, Committee, Decode, DomainTag, Encode, Epoch,
    IdentityKey, IdentitySignature, Reader, ShardId, Signature, SignedHead,
};

use super::Beacon;
use super::effect::Effect;
use super::error::BeaconError;
use super::verifier::Verifier;
#[cfg(test)]
use crate::tests::Mutation;

/// Proof of a validator's misbehaviour: what `quorate_types::Evidence` names, with what the validator signed of it.
///
/// From rules 2 on blocks are signed by their heads, which are enough. A bad finality share is no proof: it is signed by nobody, and
/// its connection is known to one receiver alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// Two blocks of one author at one round, of a term under rules 1.
    Equivocation {
        /// One of them.
        first: Box<Block>,
        /// The other one.
        second: Box<Block>,
    },
    /// A coin share that does not verify, inside a signed block of such a term.
    BadCoinShare {
        /// The block.
        block: Box<Block>,
    },
    /// Heads of two blocks of one author at one round.
    TwoHeads {
        /// One of them.
        first: Box<SignedHead>,
        /// The other one.
        second: Box<SignedHead>,
    },
    /// A signed head with a coin share that does not verify.
    BadShareInHead {
        /// The head.
        head: Box<SignedHead>,
    },
}

/// What somebody signed, be it a block or a head.
struct Said<'a> {
    chain: ChainId,
    shard: ShardId,
    epoch: Epoch,
    block: BlockRef,
    digest: [u8; 32],
    signature: &'a IdentitySignature,
    coin_share: &'a Signature,
}

impl<'a> From<&'a Block> for Said<'a> {
    fn from(block: &'a Block) -> Self {
        Self {
            chain: *block.chain(),
            shard: block.shard(),
            epoch: block.epoch(),
            block: block.reference(),
            digest: *block.digest(),
            signature: block.signature(),
            coin_share: block.coin_share(),
        }
    }
}

impl<'a> From<&'a SignedHead> for Said<'a> {
    fn from(head: &'a SignedHead) -> Self {
        Self {
            chain: head.chain,
            shard: head.shard,
            epoch: head.epoch,
            block: head.reference(),
            digest: head.digest(),
            signature: &head.signature,
            coin_share: &head.coin_share,
        }
    }
}

impl Said<'_> {
    /// Whether the holder of a key signed it.
    fn is_by(&self, identity: &IdentityKey, verifier: &dyn Verifier) -> bool {
        let tag = DomainTag::BlockSignature;
        verifier.identity(identity, tag, &self.digest, self.signature)
    }

    /// Whether two take one slot and differ.
    fn contradicts(&self, other: &Self) -> bool {
        let slot = |said: &Self| {
            let BlockRef { round, author, .. } = said.block;
            (said.chain, said.shard, said.epoch, round, author)
        };
        slot(self) == slot(other) && self.block != other.block
    }
}

impl Report {
    /// The report that these heads make, if they make one: two, or one with a bad coin share.
    #[must_use]
    pub fn of_heads(heads: &[SignedHead]) -> Option<Self> {
        match heads {
            [head] => Some(Self::BadShareInHead {
                head: Box::new(*head),
            }),
            [first, second] => Some(Self::TwoHeads {
                first: Box::new(*first),
                second: Box::new(*second),
            }),
            _ => None,
        }
    }

    /// Whether it is made of heads, which programs that know no rules but the first do not read.
    #[must_use]
    pub const fn has_heads(&self) -> bool {
        matches!(self, Self::TwoHeads { .. } | Self::BadShareInHead { .. })
    }

    /// What was signed, and the other thing if it takes two.
    fn said(&self) -> (Said<'_>, Option<Said<'_>>) {
        match self {
            Self::Equivocation { first, second } => {
                (first.as_ref().into(), Some(second.as_ref().into()))
            }
            Self::BadCoinShare { block } => (block.as_ref().into(), None),
            Self::TwoHeads { first, second } => {
                (first.as_ref().into(), Some(second.as_ref().into()))
            }
            Self::BadShareInHead { head } => (head.as_ref().into(), None),
        }
    }

    /// Chain, shard and epoch in which it happened.
    #[must_use]
    pub fn term(&self) -> (ChainId, ShardId, Epoch) {
        let (said, _) = self.said();
        (said.chain, said.shard, said.epoch)
    }

    /// The member of a committee that this convicts: whoever has its keys can tell, and nobody else need be believed.
    ///
    /// # Errors
    /// [`BeaconError`]: it convicts nobody.
    pub fn convict(
        &self,
        committee: &Committee,
        verifier: &dyn Verifier,
    ) -> Result<IdentityKey, BeaconError> {
        self.judge(
            committee,
            verifier,
            #[cfg(test)]
            None,
        )
    }

    /// Whether this is two things that the holder of a key signed and that contradict each other: nobody need know of a committee to
    /// see that.
    #[must_use]
    pub fn is_contradiction_of(&self, identity: &IdentityKey, verifier: &dyn Verifier) -> bool {
        let (one, other) = self.said();
        let Some(other) = other else {
            return false;
        };
        let are_signed = [&one, &other]
            .iter()
            .all(|said| said.is_by(identity, verifier));
        are_signed && one.contradicts(&other)
    }

    fn judge(
        &self,
        committee: &Committee,
        verifier: &dyn Verifier,
        #[cfg(test)] mutation: Option<Mutation>,
    ) -> Result<IdentityKey, BeaconError> {
        let (said, other) = self.said();
        super::require_chain(committee.chain(), said.chain)?;
        let (shard, author) = (committee.shard(), said.block.author);
        if (said.shard, said.epoch) != (shard, committee.epoch()) {
            return Err(BeaconError::WrongTerm {
                shard,
                expected: committee.epoch(),
                found: said.epoch,
            });
        }
        let Some(member) = committee.member(author) else {
            return Err(BeaconError::UnknownMember { shard, author });
        };
        let is_signed = |said: &Said<'_>| said.is_by(&member.identity, verifier);
        if !is_signed(&said) || !other.as_ref().is_none_or(is_signed) {
            return Err(BeaconError::BlockSignature);
        }
        #[cfg(test)]
        if mutation == Some(Mutation::RoundUnchecked) && other.is_some() {
            return Ok(member.identity);
        }
        let offends = match &other {
            Some(other) => said.contradicts(other),
            // Its block needed none.
            None if self.has_heads() && *said.coin_share == Signature::NONE => false,
            None => {
                let message = committee.coin_message(said.block.round);
                !verifier.threshold(&member.share_key, &message, said.coin_share)
            }
        };
        match offends {
            true => Ok(member.identity),
            false => Err(BeaconError::NoOffence),
        }
    }
}

impl Beacon {
    /// Ejects a validator that is convicted of something it did in a shard's running term or the one before. It keeps its
    /// seat until it is replaced, and counts among the faulty.
    pub(super) fn report(
        &mut self,
        report: &Report,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let (chain, shard, epoch) = report.term();
        self.require_chain_of(shard, chain)?;
        let committee = self.committee_of(shard, epoch)?;
        let identity = report.judge(
            committee,
            self.verifier,
            #[cfg(test)]
            self.mutation,
        )?;
        self.state.validators.eject(identity)?;
        effects.push(Effect::Ejected { identity });
        Ok(())
    }

    /// The committee of a term, if it is known.
    fn committee_of(&self, shard: ShardId, epoch: Epoch) -> Result<&Committee, BeaconError> {
        let state = self.shard(shard)?;
        let ended = state.ended.as_ref().map(|ended| &ended.term);
        [Some(&state.term), ended]
            .into_iter()
            .flatten()
            .find(|term| term.key.epoch == epoch)
            .map(|term| &term.committee)
            .ok_or(BeaconError::WrongTerm {
                shard,
                expected: state.term.key.epoch,
                found: epoch,
            })
    }
}

fn encode_block(block: &Block, out: &mut Vec<u8>) {
    let length = u32::try_from(block.bytes().len()).expect("blocks are bounded when decoded");
    length.encode(out);
    out.extend_from_slice(block.bytes());
}

/// A block with a head is reported by that, and programs of the first rules know no such blocks.
fn decode_block(reader: &mut Reader<'_>) -> Result<Box<Block>, CodecError> {
    let length = reader.count("block bytes", BLOCK_BYTES_MAX)?;
    let block = Block::decode(reader.take(length)?.to_vec().into())?;
    match block.format() {
        BlockFormat::Whole => Ok(Box::new(block)),
        BlockFormat::Headed => Err(CodecError::NotCanonical {
            field: "block in a report",
        }),
    }
}

impl Encode for Report {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Equivocation { first, second } => {
                out.push(1);
                encode_block(first, out);
                encode_block(second, out);
            }
            Self::BadCoinShare { block } => {
                out.push(2);
                encode_block(block, out);
            }
            Self::TwoHeads { first, second } => {
                out.push(3);
                first.encode(out);
                second.encode(out);
            }
            Self::BadShareInHead { head } => {
                out.push(4);
                head.encode(out);
            }
        }
    }
}

impl Decode for Report {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => Ok(Self::Equivocation {
                first: decode_block(reader)?,
                second: decode_block(reader)?,
            }),
            2 => Ok(Self::BadCoinShare {
                block: decode_block(reader)?,
            }),
            3 => Ok(Self::TwoHeads {
                first: Box::new(Decode::decode(reader)?),
                second: Box::new(Decode::decode(reader)?),
            }),
            4 => Ok(Self::BadShareInHead {
                head: Box::new(Decode::decode(reader)?),
            }),
            found => Err(CodecError::Variant {
                value: "report",
                found,
            }),
        }
    }
}
