//! What the state holds of a committee's change, in pieces.

pub use quorate_dkg::Keys;
use quorate_types::limits::{ADDRESS_BYTES_MAX, COMMITTEE_MAX};
use quorate_types::{
    CeremonyId, CodecError, Decode, Encode, EncryptionKey, Enrol, Epoch, EpochProof, Height,
    IdentityKey, Reader, RejectCode, RulesNumber, TranscriptHash, ValidatorIndex, codec_struct,
    decode_flag, decode_option, encode_list, encode_option,
};

/// Numbers of the pieces.
pub mod piece {
    use quorate_types::{Epoch, ShardId, ValidatorIndex};

    /// The sitting [`Committee`](quorate_types::Committee), unless it is the first:
    /// [`StateKey::COMMITTEE`](quorate_types::StateKey::COMMITTEE).
    pub const SITTING: u32 = 0;
    /// The newest [`Ceremony`](super::Ceremony).
    pub const CEREMONY: u32 = 1;
    /// The committee whose members deal in it.
    pub const DEALERS: u32 = 2;
    /// Who has [enrolled](super::Enrolled).
    pub const ENROLLED: u32 = 3;
    /// The newest record of the beacon's, with this shard's key in it: an [`EpochProof`](quorate_types::EpochProof).
    pub const RECORD: u32 = 4;
    /// The next committee with its fresh key, until a record names it:
    /// [`StateKey::SUCCESSOR`](quorate_types::StateKey::SUCCESSOR).
    pub const SUCCESSOR: u32 = 5;
    /// How often keys of other shards have changed, a number of 8 bytes.
    pub const PEERS: u32 = 6;
    /// The beacon's epoch that a lost shard's next committee was drawn for, on the beacon's chain: all other pieces of it are about that.
    pub const DRAWN: u32 = 7;
    /// Each sitting member's [work](super::Work), where fees are paid.
    pub const WORK: u32 = 8;
    /// Where this shard went on each time that it was lost: [`StateKey::LOSSES`](quorate_types::StateKey::LOSSES).
    pub const LOSSES: u32 = 9;

    /// A sitting member's [word](super::Named) about who sits next.
    #[must_use]
    pub fn named(member: ValidatorIndex) -> u32 {
        0x100 + u32::from(member.0)
    }

    /// The [`ShardKey`](quorate_types::ShardKey) of another shard, once it has a fresh one.
    #[must_use]
    pub const fn peer(shard: ShardId) -> u32 {
        0x1000 + shard.0
    }

    /// A piece of what the beacon's chain has of a lost shard's next committee, which has the same numbers as that of its own.
    #[must_use]
    pub const fn of_shard(shard: ShardId, number: u32) -> u32 {
        (shard.0 << 20) | number
    }

    /// The record that named the committee of an epoch: an [`EpochProof`](quorate_types::EpochProof) of its key.
    #[must_use]
    pub fn term(epoch: Epoch) -> u32 {
        0x8000_0000 | u32::try_from(epoch.0).unwrap_or(u32::MAX)
    }

    /// A part of a member's dealing.
    #[must_use]
    pub fn part(dealer: ValidatorIndex, part: u16) -> u32 {
        0x1_0000 + (u32::from(dealer.0) << 8) + u32::from(part)
    }
}

/// Most who can have enrolled: the sitting members, and as many others as may come at once.
pub(crate) const ENROLLED_MAX: u16 = COMMITTEE_MAX + COMMITTEE_MAX / 3;

/// How long a term, or a ceremony in it, must be past for members to count as away that have not enrolled since: their keys of before serve
/// again.
pub const AWAY_AFTER: u64 = 2_000;

/// How many heights an enrolment stands before another one can take its place, unless a ceremony has used it.
pub(super) const ENROLLED_FOR: u64 = 100;

/// Whom a sitting member names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named {
    /// The number of its word.
    pub sequence: u64,
    /// The next committee; nobody if the member has taken back what it said.
    pub seats: Vec<IdentityKey>,
    /// How many of them will sign, unless as many above the least as of those who sit.
    pub quorum: Option<u16>,
}

/// Where somebody can get a share, and be reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seat {
    /// Who it is.
    pub identity: IdentityKey,
    /// What its shares are encrypted to.
    pub encryption_key: EncryptionKey,
    /// `host:port` of its listener for the other members.
    pub address: String,
}

/// Somebody who has enrolled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Enrolled {
    /// What it enrolled with.
    pub seat: Seat,
    /// The number of its enrolment.
    pub sequence: u64,
    /// When that was ordered; or when the ceremony was given up that has used the key.
    pub height: Height,
    /// Whether a ceremony has used the key: the next one needs another.
    pub spent: bool,
}

/// All who have enrolled, ascending by identity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Enrolments(pub Vec<Enrolled>);

/// How often each sitting member was found at work, in order of index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Work(pub Vec<u32>);

impl Encode for Work {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for Work {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        reader.list("work", COMMITTEE_MAX.into()).map(Self)
    }
}

/// A ceremony on the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ceremony {
    /// The epoch that it makes shares for.
    pub epoch: Epoch,
    /// Its id.
    pub id: CeremonyId,
    /// The height at which it began.
    pub began: Height,
    /// Who deals, and what.
    pub makers: Makers,
    /// How many of the next members will sign.
    pub quorum: u16,
    /// The next members, in order of index.
    pub seats: Vec<Seat>,
    /// The dealings, in the order in which their first parts came.
    pub dealings: Vec<Dealt>,
    /// The new keys, once enough dealings count.
    pub made: Option<Made>,
    /// The next members that have their share on the disk, in the order in which they said so.
    pub ready: Vec<Holder>,
}

/// Who makes the next members' shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Makers {
    /// All who sit, of the present key.
    Sitting,
    /// The next members who sit already, of a fresh key.
    Next,
    /// Those who sit on the beacon's chain, of a fresh key for a shard where nobody does any more.
    Beacon,
}

/// How far a dealing is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dealt {
    /// Whose it is: of the next members if the key is new, otherwise of those who sit.
    pub dealer: ValidatorIndex,
    /// How many parts are there.
    pub parts: u16,
    /// When the last one came.
    pub complete: Option<Height>,
    /// When it was judged, and whether it counts.
    pub judged: Option<Judged>,
}

/// What became of a dealing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Judged {
    /// When.
    pub height: Height,
    /// Whether it is valid. If not, its dealer lies.
    pub counts: bool,
}

/// The keys that a ceremony made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Made {
    /// Hash of its transcript.
    pub transcript: TranscriptHash,
    /// The key, and the next members' share keys.
    pub keys: Keys,
}

/// A next member that has its share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Who.
    pub member: ValidatorIndex,
    /// The newest rules that its program knows.
    pub rules: RulesNumber,
}

/// How far a committee's change is: what people are shown, and what somebody goes by who has no state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The epoch of the next committee.
    pub epoch: Epoch,
    /// The height that this is of.
    pub height: Height,
    /// Whether a beacon says who sits next, and members only pass that on.
    pub is_drawn: bool,
    /// The sitting members, in order of index, and whom each names.
    pub sitting: Vec<Sitter>,
    /// How many of them must name the same.
    pub quorum: u16,
    /// Who has enrolled.
    pub enrolled: Enrolments,
    /// The ceremony, while there is one.
    pub ceremony: Option<Ceremony>,
    /// The newest record of the beacon's that the chain has ordered.
    pub record: Option<EpochProof>,
}

/// A sitting member, and what it says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sitter {
    /// Who it is.
    pub identity: IdentityKey,
    /// Whom it names; none if it has said nothing.
    pub named: Option<Named>,
}

impl Progress {
    /// Whether one honest member at least names somebody.
    #[must_use]
    pub fn is_expected(&self, identity: &IdentityKey) -> bool {
        let names = |sitter: &&Sitter| {
            let named = sitter.named.as_ref();
            named.is_some_and(|named| named.seats.contains(identity))
        };
        self.sitting.iter().filter(names).count() > self.sitting.len().saturating_sub(1) / 3
    }
}

impl Enrolments {
    /// Puts somebody in its place, instead of what it enrolled with before.
    pub(super) fn put(&mut self, enrol: Enrol, height: Height) {
        let identity = enrol.identity;
        self.0.retain(|it| it.seat.identity != identity);
        let place = self.0.partition_point(|it| it.seat.identity < identity);
        let new = Enrolled {
            seat: Seat {
                identity,
                encryption_key: enrol.encryption_key,
                address: enrol.address,
            },
            sequence: enrol.sequence,
            height,
            spent: false,
        };
        self.0.insert(place, new);
    }

    /// Notes the key of before with which a ceremony begins for somebody who is away: should that be given up, it is known nowhere else.
    pub(super) fn put_away(&mut self, seat: Seat, height: Height) {
        let place = self
            .0
            .binary_search_by_key(&seat.identity, |it| it.seat.identity);
        if let Err(place) = place
            && self.0.len() < usize::from(ENROLLED_MAX)
        {
            let away = Enrolled {
                seat,
                sequence: 0,
                height,
                spent: true,
            };
            self.0.insert(place, away);
        }
    }

    /// Refuses a key that somebody else has here, or in `others`: no ceremony can be held in which a key comes twice.
    pub(super) fn require_own(&self, enrol: &Enrol, others: &[Seat]) -> Result<(), RejectCode> {
        let mut seats = self.0.iter().map(|it| &it.seat).chain(others);
        let is_taken = |seat: &Seat| {
            seat.encryption_key == enrol.encryption_key && seat.identity != enrol.identity
        };
        match seats.any(is_taken) {
            true => Err(RejectCode::BadEncoding),
            false => Ok(()),
        }
    }

    /// The number after which somebody must enrol again, if it must. `keys` are the encryption keys that it has at hand.
    #[must_use]
    pub fn owed(&self, own: &IdentityKey, keys: &[EncryptionKey], height: Height) -> Option<u64> {
        let Some(known) = self.0.iter().find(|it| it.seat.identity == *own) else {
            return Some(0);
        };
        let lost = !keys.contains(&known.seat.encryption_key)
            && height.0 >= known.height.0.saturating_add(ENROLLED_FOR);
        (known.spent || lost).then_some(known.sequence)
    }
}

impl Ceremony {
    /// The next member with this identity.
    #[must_use]
    pub fn index_of(&self, identity: &IdentityKey) -> Option<ValidatorIndex> {
        let mut seats = (0..).map(ValidatorIndex).zip(&self.seats);
        seats.find_map(|(index, seat)| (seat.identity == *identity).then_some(index))
    }

    /// Whether a sitting member is to enrol while this runs. One that is to leave has no part where the next committee makes its own
    /// key, and may have to stay after all: `docs/adr/0067-a-draw-that-cannot-sit-is-put-off.md`.
    #[must_use]
    pub fn may_fall_back_on(&self, member: &IdentityKey) -> bool {
        self.makers == Makers::Next && self.index_of(member).is_none() && !self.is_over()
    }

    /// The dealings that count, in the order in which they were judged.
    #[must_use]
    pub fn counted(&self) -> Vec<ValidatorIndex> {
        let judged = |dealt: &Dealt| Some((dealt.judged?, dealt.dealer));
        let mut counted: Vec<_> = self.dealings.iter().filter_map(judged).collect();
        counted.retain(|(judged, _)| judged.counts);
        // One at a height.
        counted.sort_by_key(|(judged, _)| judged.height);
        counted.into_iter().map(|(_, dealer)| dealer).collect()
    }

    /// Whether enough next members have their shares.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.ready.len() >= usize::from(self.quorum)
    }

    /// Whether the next committee has a key of its own, and only the beacon's record is missing.
    #[must_use]
    pub fn awaits_record(&self) -> bool {
        self.makers != Makers::Sitting && self.is_over()
    }

    /// Those whose dealings it takes, by their indices in [`Dealt::dealer`], and how many must count: of a chain whose members these are.
    #[must_use]
    pub fn dealers(&self, sitting: &[Sitter], quorum: u16) -> (Vec<IdentityKey>, u16) {
        let sitting = sitting.iter().map(|sitter| sitter.identity);
        let dealers: Vec<IdentityKey> = match self.makers {
            Makers::Sitting => return (sitting.collect(), quorum),
            Makers::Next => self.seats.iter().map(|seat| seat.identity).collect(),
            Makers::Beacon => sitting.collect(),
        };
        let size = u16::try_from(dealers.len()).unwrap_or(u16::MAX);
        (dealers, super::least_quorum(size))
    }

    /// The dealing of a member.
    #[must_use]
    pub fn dealt(&self, dealer: ValidatorIndex) -> Option<&Dealt> {
        self.dealings.iter().find(|dealt| dealt.dealer == dealer)
    }
}

codec_struct!(Judged { height, counts });
codec_struct!(Holder { member, rules });
codec_struct!(Enrolled {
    seat,
    sequence,
    height,
    spent
});

impl Encode for Named {
    fn encode(&self, out: &mut Vec<u8>) {
        self.sequence.encode(out);
        encode_list(&self.seats, out);
        encode_option(self.quorum.as_ref(), out);
    }
}

impl Decode for Named {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            sequence: Decode::decode(reader)?,
            seats: reader.list("seats", u32::from(COMMITTEE_MAX))?,
            quorum: decode_option(reader, "quorum")?,
        })
    }
}

impl Encode for Seat {
    fn encode(&self, out: &mut Vec<u8>) {
        self.identity.encode(out);
        self.encryption_key.encode(out);
        encode_list(self.address.as_bytes(), out);
    }
}

impl Decode for Seat {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            identity: Decode::decode(reader)?,
            encryption_key: Decode::decode(reader)?,
            address: {
                let address = reader.list("address", ADDRESS_BYTES_MAX)?;
                let address = String::from_utf8(address);
                address.map_err(|_| CodecError::NotCanonical { field: "address" })?
            },
        })
    }
}

impl Encode for Enrolments {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for Enrolments {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(reader.list("enrolments", ENROLLED_MAX.into())?))
    }
}

impl Encode for Sitter {
    fn encode(&self, out: &mut Vec<u8>) {
        self.identity.encode(out);
        encode_option(self.named.as_ref(), out);
    }
}

impl Decode for Sitter {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            identity: Decode::decode(reader)?,
            named: decode_option(reader, "named")?,
        })
    }
}

impl Encode for Progress {
    fn encode(&self, out: &mut Vec<u8>) {
        self.epoch.encode(out);
        self.height.encode(out);
        out.push(u8::from(self.is_drawn));
        encode_list(&self.sitting, out);
        self.quorum.encode(out);
        self.enrolled.encode(out);
        encode_option(self.ceremony.as_ref(), out);
        encode_option(self.record.as_ref(), out);
    }
}

impl Decode for Progress {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            epoch: Decode::decode(reader)?,
            height: Decode::decode(reader)?,
            is_drawn: decode_flag(reader, "draw")?,
            sitting: reader.list("sitting", u32::from(COMMITTEE_MAX))?,
            quorum: Decode::decode(reader)?,
            enrolled: Decode::decode(reader)?,
            ceremony: decode_option(reader, "ceremony")?,
            record: decode_option(reader, "epoch record")?,
        })
    }
}

impl Encode for Dealt {
    fn encode(&self, out: &mut Vec<u8>) {
        self.dealer.encode(out);
        self.parts.encode(out);
        encode_option(self.complete.as_ref(), out);
        encode_option(self.judged.as_ref(), out);
    }
}

impl Decode for Dealt {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            dealer: Decode::decode(reader)?,
            parts: Decode::decode(reader)?,
            complete: decode_option(reader, "complete")?,
            judged: decode_option(reader, "judged")?,
        })
    }
}

impl Encode for Made {
    fn encode(&self, out: &mut Vec<u8>) {
        self.transcript.encode(out);
        self.keys.encode(out);
    }
}

impl Decode for Made {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            transcript: Decode::decode(reader)?,
            keys: Decode::decode(reader)?,
        })
    }
}

impl Encode for Ceremony {
    fn encode(&self, out: &mut Vec<u8>) {
        self.epoch.encode(out);
        self.id.encode(out);
        self.began.encode(out);
        out.push(match self.makers {
            Makers::Sitting => 0,
            Makers::Next => 1,
            Makers::Beacon => 2,
        });
        self.quorum.encode(out);
        encode_list(&self.seats, out);
        encode_list(&self.dealings, out);
        encode_option(self.made.as_ref(), out);
        encode_list(&self.ready, out);
    }
}

impl Decode for Ceremony {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let members = u32::from(COMMITTEE_MAX);
        Ok(Self {
            epoch: Decode::decode(reader)?,
            id: Decode::decode(reader)?,
            began: Decode::decode(reader)?,
            makers: match u8::decode(reader)? {
                0 => Makers::Sitting,
                1 => Makers::Next,
                2 => Makers::Beacon,
                found => {
                    return Err(CodecError::Variant {
                        value: "makers",
                        found,
                    });
                }
            },
            quorum: Decode::decode(reader)?,
            seats: reader.list("seats", members)?,
            dealings: reader.list("dealings", members)?,
            made: decode_option(reader, "keys")?,
            ready: reader.list("ready", members)?,
        })
    }
}
