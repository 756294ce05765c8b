//! What the members of a committee owe the chain when it changes hands by itself: who sits next, with which keys, the dealings of a
//! resharing, and that the new shares are there; and, where a beacon says who sits, its records, and which shards have stopped.
//!
//! Duties go into blocks like transactions and cost nothing. They begin like a [`NextCommittee`](crate::NextCommittee), and their
//! versions go on where those end.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use crate::codec::{
    CodecError, Decode, Encode, Reader, codec_struct, decode_option, encode_list, encode_option,
};
use crate::ids::{
    CeremonyId, ChainId, EncryptionKey, Epoch, IdentityKey, IdentitySignature, KeyProof,
    RulesNumber, Signature, ValidatorIndex,
};
use crate::limits::{ADDRESS_BYTES_MAX, COMMITTEE_MAX, TRANSACTION_BYTES_MAX};
use crate::next_committee::MARK;
use crate::proof_bundle::EpochProof;
use crate::stop::StopProof;

/// A duty in a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Duty {
    /// Who sits next, as a sitting member has it.
    Seats(Seats),
    /// A key that somebody's next share can be encrypted to.
    Enrol(Enrol),
    /// A part of a dealing.
    Deal(Deal),
    /// A new share is on its member's disk.
    Ready(Ready),
    /// The newest record of the network's beacon, and what it says of this shard.
    Record(Box<EpochProof>),
    /// Another shard has stopped.
    Stop(Box<StopProof>),
    /// A new share is on the disk of somebody who has no blocks here: of a committee that gets its key on the beacon's log.
    Held {
        /// The place among those who are to sit.
        member: ValidatorIndex,
        /// What a member with blocks would say.
        ready: Ready,
    },
}

/// A sitting member's word about who sits next. Its newest one counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seats {
    /// The chain.
    pub chain: ChainId,
    /// The next committee's epoch.
    pub epoch: Epoch,
    /// Greater than in the member's word before: programs take the time in milliseconds.
    pub sequence: u64,
    /// Whose word it is.
    pub by: IdentityKey,
    /// The next committee, in order of index; nobody to take back what was said.
    pub seats: Vec<IdentityKey>,
    /// How many of them will sign, unless as many above the least as of those who sit.
    pub quorum: Option<u16>,
    /// By the member, over everything before it.
    pub signature: IdentitySignature,
}

/// Enrols somebody for the next committee, whoever names them: with a fresh encryption key that serves one ceremony.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Enrol {
    /// The chain.
    pub chain: ChainId,
    /// The next committee's epoch.
    pub epoch: Epoch,
    /// Greater than in the enrolment before: programs take the time in milliseconds.
    pub sequence: u64,
    /// Who enrols.
    pub identity: IdentityKey,
    /// `host:port` of its listener for the other members.
    pub address: String,
    /// The key that its shares are encrypted to.
    pub encryption_key: EncryptionKey,
    /// Proof that it holds that key's secret; the context is [`Enrol::context`], or [`Enrol::context_of_draw`].
    pub proof: KeyProof,
    /// By the identity, over everything before it.
    pub signature: IdentitySignature,
}

/// A part of a sitting member's dealing, in a block of that member: no dealing fits into one transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deal {
    /// The ceremony.
    pub ceremony: CeremonyId,
    /// Which part it is, from 0.
    pub part: u16,
    /// [`Deal::PART_BYTES`] of the dealing, or what is left of it.
    pub bytes: Vec<u8>,
}

/// A member of the next committee has its share on its disk. It says so in a block of its own, which its identity signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ready {
    /// The ceremony.
    pub ceremony: CeremonyId,
    /// The newest rules that the member's program knows.
    pub rules: RulesNumber,
    /// The new share's signature on what the ceremony made.
    pub share: Signature,
}
codec_struct!(Ready {
    ceremony,
    rules,
    share
});

impl Duty {
    const SEATS: u16 = 4;
    const ENROL: u16 = 5;
    const DEAL: u16 = 6;
    const READY: u16 = 7;
    const RECORD: u16 = 8;
    const STOP: u16 = 9;
    const HELD: u16 = 10;

    /// Whether a payload is meant to be a duty.
    #[must_use]
    pub fn is_meant(bytes: &[u8]) -> bool {
        let mut reader = Reader::new(bytes);
        u16::decode(&mut reader) == Ok(MARK)
            && u16::decode(&mut reader)
                .is_ok_and(|version| (Self::SEATS..=Self::HELD).contains(&version))
    }

    /// Whether a payload is about the committee, and no part of a dealing. Of one block only one such is verified.
    #[must_use]
    #[inline]
    pub fn needs_verifying(bytes: &[u8]) -> bool {
        let rest = bytes.strip_prefix(&MARK.to_le_bytes());
        rest.is_some_and(|rest| !rest.starts_with(&Self::DEAL.to_le_bytes()))
    }
}

impl Seats {
    /// What the member signs.
    #[must_use]
    pub fn signed_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode_content(&mut out);
        out
    }

    fn encode_content(&self, out: &mut Vec<u8>) {
        MARK.encode(out);
        Duty::SEATS.encode(out);
        self.chain.encode(out);
        self.epoch.encode(out);
        self.sequence.encode(out);
        self.by.encode(out);
        encode_list(&self.seats, out);
        encode_option(self.quorum.as_ref(), out);
    }
}

impl Enrol {
    /// What the identity signs.
    #[must_use]
    pub fn signed_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode_content(&mut out);
        out
    }

    /// What the proof of possession is bound to: chain, epoch and identity.
    #[must_use]
    pub fn context(chain: &ChainId, epoch: Epoch, identity: &IdentityKey) -> Vec<u8> {
        let mut out = chain.to_bytes();
        epoch.encode(&mut out);
        identity.encode(&mut out);
        out
    }

    /// The same for a lost shard, with the beacon's epoch for which the member is `drawn`. Else what it has said on the shard's own log
    /// could be brought to the beacon's, with a key that is lost.
    #[must_use]
    pub fn context_of_draw(
        chain: &ChainId,
        epoch: Epoch,
        identity: &IdentityKey,
        drawn: Epoch,
    ) -> Vec<u8> {
        [Self::context(chain, epoch, identity), drawn.to_bytes()].concat()
    }

    fn encode_content(&self, out: &mut Vec<u8>) {
        MARK.encode(out);
        Duty::ENROL.encode(out);
        self.chain.encode(out);
        self.epoch.encode(out);
        self.sequence.encode(out);
        self.identity.encode(out);
        encode_list(self.address.as_bytes(), out);
        self.encryption_key.encode(out);
        self.proof.encode(out);
    }
}

impl Deal {
    /// How much of a dealing a part has.
    pub const PART_BYTES: u16 = 16_000;

    /// A dealing's parts, in order.
    pub fn split(ceremony: CeremonyId, dealing: &[u8]) -> impl Iterator<Item = Self> {
        let parts = dealing.chunks(usize::from(Self::PART_BYTES));
        (0..).zip(parts).map(move |(part, bytes)| Self {
            ceremony,
            part,
            bytes: bytes.to_vec(),
        })
    }
}

// All but the bytes takes 42.
const _: () = assert!(Deal::PART_BYTES as u32 + 42 <= TRANSACTION_BYTES_MAX);

impl Encode for Duty {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Seats(seats) => {
                seats.encode_content(out);
                seats.signature.encode(out);
            }
            Self::Enrol(enrol) => {
                enrol.encode_content(out);
                enrol.signature.encode(out);
            }
            Self::Deal(deal) => {
                MARK.encode(out);
                Self::DEAL.encode(out);
                deal.ceremony.encode(out);
                deal.part.encode(out);
                encode_list(&deal.bytes, out);
            }
            Self::Ready(ready) => {
                MARK.encode(out);
                Self::READY.encode(out);
                ready.encode(out);
            }
            Self::Record(record) => {
                MARK.encode(out);
                Self::RECORD.encode(out);
                record.encode(out);
            }
            Self::Stop(stop) => {
                MARK.encode(out);
                Self::STOP.encode(out);
                stop.encode(out);
            }
            Self::Held { member, ready } => {
                MARK.encode(out);
                Self::HELD.encode(out);
                member.encode(out);
                ready.encode(out);
            }
        }
    }
}

impl Decode for Duty {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        if u16::decode(reader)? != MARK {
            return Err(CodecError::NotCanonical { field: "duty" });
        }
        match u16::decode(reader)? {
            Self::SEATS => Ok(Self::Seats(Seats {
                chain: Decode::decode(reader)?,
                epoch: Decode::decode(reader)?,
                sequence: Decode::decode(reader)?,
                by: Decode::decode(reader)?,
                seats: reader.list("seats", u32::from(COMMITTEE_MAX))?,
                quorum: decode_option(reader, "quorum")?,
                signature: Decode::decode(reader)?,
            })),
            Self::ENROL => Ok(Self::Enrol(Enrol {
                chain: Decode::decode(reader)?,
                epoch: Decode::decode(reader)?,
                sequence: Decode::decode(reader)?,
                identity: Decode::decode(reader)?,
                address: {
                    let address = reader.list("address", ADDRESS_BYTES_MAX)?;
                    String::from_utf8(address)
                        .map_err(|_| CodecError::NotCanonical { field: "address" })?
                },
                encryption_key: Decode::decode(reader)?,
                proof: Decode::decode(reader)?,
                signature: Decode::decode(reader)?,
            })),
            Self::DEAL => Ok(Self::Deal(Deal {
                ceremony: Decode::decode(reader)?,
                part: Decode::decode(reader)?,
                bytes: {
                    let length = reader.count("part of a dealing", Deal::PART_BYTES.into())?;
                    reader.take(length)?.to_vec()
                },
            })),
            Self::READY => Ok(Self::Ready(Decode::decode(reader)?)),
            Self::RECORD => Ok(Self::Record(Box::new(Decode::decode(reader)?))),
            Self::STOP => Ok(Self::Stop(Box::new(Decode::decode(reader)?))),
            Self::HELD => Ok(Self::Held {
                member: Decode::decode(reader)?,
                ready: Decode::decode(reader)?,
            }),
            found => Err(CodecError::Version {
                value: "duty",
                found,
                known: Self::HELD,
            }),
        }
    }
}
