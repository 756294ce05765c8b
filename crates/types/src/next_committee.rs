//! What ends a committee's term: the word of who holds the chain's key about who goes on, and the sitting members' consent.

use alloc::vec::Vec;

use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct, encode_list};
use crate::committee::{Committee, CommitteeError, Member, TermStart};
use crate::domain::DomainTag;
use crate::hash::Sha256;
use crate::ids::{
    ChainId, Epoch, Hash32, Height, RulesNumber, ShardId, Signature, ThresholdKey, ValidatorIndex,
};
use crate::limits::{COMMITTEE_MAX, TRANSACTION_BYTES_MAX};

/// Names the next committee of a chain.
///
/// It goes into blocks like a transaction. The commit that ends the term names the next committee in its header; its certificate
/// is the last one by the present committee, and the next committee goes on above it.
///
/// The group key stays, so q members of either committee can sign, and so can whoever has q old shares. It is for the next ones to
/// do, with their new shares: their signature says that they hold them. That the term ends is for the sitting members to say, each
/// with a [`Consent`]. Under the first rules nobody asks them: there the first valid name that is ordered ends the term.
///
/// It says, too, which rules the chain goes on under: the highest that the programs of all who signed know. So members upgrade their
/// programs one after the other, and the turn brings the new rules to all at once.
///
/// It must fit into a transaction, so the next committee has at most [`NextCommittee::MEMBERS_MAX`] members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextCommittee {
    /// The chain.
    pub chain: ChainId,
    /// The shard.
    pub shard: ShardId,
    /// The next committee's epoch: one more than that of the committee whose term ends.
    pub epoch: Epoch,
    /// The rules that the chain goes on under, unless it lives under later ones already: it never goes back.
    pub rules: RulesNumber,
    /// The next committee's quorum q.
    pub quorum: u16,
    /// Its members, in order of index.
    pub members: Vec<Member>,
    /// BLS signature under the chain's group key over [`NextCommittee::signing_bytes`].
    pub signature: Signature,
}

// All but the members takes 104 bytes, and each of them 128. A consent adds 12.
const _: () = assert!(116 + 128 * NextCommittee::MEMBERS_MAX as u32 <= TRANSACTION_BYTES_MAX);
const _: () = assert!(NextCommittee::MEMBERS_MAX <= COMMITTEE_MAX);

/// What tells it from transactions, whose encodings begin with a version.
pub(crate) const MARK: u16 = u16::MAX;

impl NextCommittee {
    /// The version of the encoding under the first rules, which it does not name: programs that know no others read it.
    pub const VERSION: u16 = 1;
    /// The version of the encoding that names later rules.
    pub const VERSION_WITH_RULES: u16 = 3;
    /// Most members that can be named.
    pub const MEMBERS_MAX: u16 = 127;

    /// Whether a transaction in a block is meant to name a committee, or to consent to one.
    #[must_use]
    #[inline]
    pub fn is_meant(bytes: &[u8]) -> bool {
        bytes.starts_with(&MARK.to_le_bytes())
    }

    /// Hash of all but the signature.
    #[must_use]
    pub fn hash(&self) -> Hash32 {
        let mut content = Vec::new();
        self.encode_content(&mut content);
        Hash32(
            Sha256::new(DomainTag::NextCommittee)
                .chain(content)
                .finish(),
        )
    }

    /// What is signed: the tag and the hash, 40 bytes.
    #[must_use]
    pub fn signing_bytes(&self) -> [u8; 40] {
        let mut message = [0; 40];
        message[..8].copy_from_slice(DomainTag::NextCommittee.bytes());
        message[8..].copy_from_slice(&self.hash().0);
        message
    }

    /// The committee, with the key that the chain has and a term that begins after a certain commit.
    ///
    /// # Errors
    /// [`CommitteeError`].
    pub fn committee(
        &self,
        group_key: ThresholdKey,
        start: TermStart,
    ) -> Result<Committee, CommitteeError> {
        let members = self.members.clone();
        let quorum = Some(self.quorum);
        let (chain, shard, epoch) = (self.chain, self.shard, self.epoch);
        Committee::new(chain, shard, epoch, quorum, group_key, members)
            .map(|committee| committee.starting(start))
    }

    fn encode_content(&self, out: &mut Vec<u8>) {
        MARK.encode(out);
        if self.rules == RulesNumber::FIRST {
            Self::VERSION.encode(out);
        } else {
            Self::VERSION_WITH_RULES.encode(out);
            self.rules.encode(out);
        }
        self.chain.encode(out);
        self.shard.encode(out);
        self.epoch.encode(out);
        self.quorum.encode(out);
        encode_list(&self.members, out);
    }
}

impl Encode for NextCommittee {
    fn encode(&self, out: &mut Vec<u8>) {
        self.encode_content(out);
        self.signature.encode(out);
    }
}

impl Decode for NextCommittee {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        if u16::decode(reader)? != MARK {
            return Err(CodecError::NotCanonical {
                field: "next committee",
            });
        }
        let rules = match u16::decode(reader)? {
            Self::VERSION => RulesNumber::FIRST,
            Self::VERSION_WITH_RULES => match RulesNumber::decode(reader)? {
                RulesNumber(0..=1) => return Err(CodecError::NotCanonical { field: "rules" }),
                later => later,
            },
            found => {
                return Err(CodecError::Version {
                    value: "next committee",
                    found,
                    known: Self::VERSION_WITH_RULES,
                });
            }
        };
        Ok(Self {
            rules,
            chain: Decode::decode(reader)?,
            shard: Decode::decode(reader)?,
            epoch: Decode::decode(reader)?,
            quorum: Decode::decode(reader)?,
            members: reader.list("members", u32::from(Self::MEMBERS_MAX))?,
            signature: Decode::decode(reader)?,
        })
    }
}

/// A sitting member's consent that a committee goes on.
///
/// It counts in a block of that member alone, whose signature is the member's, and for the member's newest one only. It names the
/// whole committee, so that whoever orders the last consent that was missing knows who goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consent {
    /// Who is to go on.
    pub next: NextCommittee,
    /// The last height at which the consent counts.
    pub last: Height,
}

impl Consent {
    /// The version of the encoding, which begins as that of a [`NextCommittee`].
    pub const VERSION: u16 = 2;
    /// The first rules under which a committee's term ends by its members' consent.
    pub const ASKED_FROM: RulesNumber = RulesNumber(2);
}

impl Encode for Consent {
    fn encode(&self, out: &mut Vec<u8>) {
        MARK.encode(out);
        Self::VERSION.encode(out);
        self.last.encode(out);
        self.next.encode(out);
    }
}

impl Decode for Consent {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        if u16::decode(reader)? != MARK {
            return Err(CodecError::NotCanonical { field: "consent" });
        }
        crate::codec::decode_version(reader, "consent", Self::VERSION)?;
        Ok(Self {
            last: Decode::decode(reader)?,
            next: Decode::decode(reader)?,
        })
    }
}

/// What a chain's state holds of the sitting committee: how large it is, and who of it consents to whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sitting {
    /// How many members sit.
    pub members: u16,
    /// Their newest consents, ascending by member.
    pub consents: Vec<Consenting>,
}

/// A sitting member's newest consent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Consenting {
    /// Whose it is.
    pub member: ValidatorIndex,
    /// The [hash](NextCommittee::hash) of what names the committee.
    pub next: Hash32,
    /// The last height at which it counts.
    pub last: Height,
}
codec_struct!(Consenting { member, next, last });

impl Sitting {
    /// A committee of which nobody consents to another yet.
    #[must_use]
    pub const fn new(members: u16) -> Self {
        Self {
            members,
            consents: Vec::new(),
        }
    }

    /// How many members must consent: f + 1, so that one at least is honest.
    ///
    /// 2f + 1 members stay in the next committee, and f of those may be away: there may be no more to ask.
    #[must_use]
    pub const fn needed(&self) -> u16 {
        self.members.saturating_sub(1) / 3 + 1
    }

    /// Takes a member's consent at a height, in place of its earlier one. Whether enough consent with it.
    pub fn consent(&mut self, consenting: Consenting, height: Height) -> bool {
        let member = consenting.member;
        self.consents
            .retain(|other| other.member != member && other.last >= height);
        let place = self.consents.partition_point(|other| other.member < member);
        self.consents.insert(place, consenting);
        self.count(&consenting.next, height) >= usize::from(self.needed())
    }

    /// How many members consent to a committee at a height.
    #[must_use]
    pub fn count(&self, next: &Hash32, height: Height) -> usize {
        let counts = |consent: &&Consenting| consent.next == *next && consent.last >= height;
        self.consents.iter().filter(counts).count()
    }
}

impl Encode for Sitting {
    fn encode(&self, out: &mut Vec<u8>) {
        self.members.encode(out);
        encode_list(&self.consents, out);
    }
}

impl Decode for Sitting {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let sitting = Self {
            members: Decode::decode(reader)?,
            consents: reader.list("consents", u32::from(COMMITTEE_MAX))?,
        };
        let ascending = |pair: &[Consenting]| pair[0].member < pair[1].member;
        if !sitting.consents.windows(2).all(ascending) {
            return Err(CodecError::NotCanonical { field: "consents" });
        }
        Ok(sitting)
    }
}
