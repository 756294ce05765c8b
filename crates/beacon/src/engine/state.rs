//! Everything that the engine knows, and its encoding.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use quorate_types::{
    CodecError, Committee, Decode, Encode, EncryptionKey, Epoch, EpochRecord, Hash32, HeaderHash,
    Height, IdentityKey, Reader, ShardId, ShardKey, SortedMap, Stop, TermStart, codec_struct,
    decode_flag, decode_map, decode_option, encode_flag, encode_list, encode_map, encode_option,
};

use super::effect::Seat;
use super::parameters::Parameters;
use super::seats::DrawnSeats;
use super::shortfall::Shortfall;
use super::validators::Validators;
use crate::assignment::Assignment;
use crate::{SHARDS_MAX, VALIDATORS_MAX};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub(super) parameters: Parameters,
    /// The newest height of the beacon's log.
    pub(super) height: Height,
    pub(super) validators: Validators,
    /// The newest epoch record.
    pub(super) record: EpochRecord,
    /// The newest assignment. A shard that did not hand over lags behind it.
    pub(super) assignment: Assignment,
    pub(super) turn: Turn,
    pub(super) shards: Vec<Shard>,
    /// Who is to sit next, of shards that turn by themselves. Under the first rules there are none.
    pub(super) seats: SortedMap<ShardId, DrawnSeats>,
}

/// The turn to the epoch after the newest record's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Resting,
    Frozen(Frozen),
    Drawn(Drawn),
}

/// The registry of the next epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Frozen {
    pub(super) at: Height,
    pub(super) seats: BTreeMap<IdentityKey, EncryptionKey>,
}

/// Committees that make their keys. Who sits where is in [`State::assignment`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Drawn {
    /// Height of the seed.
    pub(super) at: Height,
    pub(super) seed: Hash32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Shard {
    pub(super) term: Term,
    /// The beacon's epoch that the running term's committee was drawn for.
    pub(super) drawn: Epoch,
    /// The term before, and how it ended.
    pub(super) ended: Option<Ended>,
    /// The highest anchored certificate of the term, or of the one before while there is none.
    pub(super) anchor: Anchor,
    /// The next committee, which is ready.
    pub(super) successor: Option<Successor>,
    pub(super) stopped: Option<Stopped>,
    pub(super) forked: bool,
    /// Whether its headers have named a record: then it hears of everything that records, and the state, say of it.
    pub(super) hears: bool,
    pub(super) shortfall: Option<Shortfall>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Term {
    pub(super) committee: Committee,
    pub(super) key: ShardKey,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ended {
    pub(super) term: Term,
    pub(super) last: Height,
    /// The term's last header, if its committee has named the next one.
    pub(super) header: Option<HeaderHash>,
    /// Whether it contradicted itself.
    pub(super) forked: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Anchor {
    pub(super) height: Height,
    /// None while nothing was ever anchored.
    pub(super) hash: Option<HeaderHash>,
    /// The newest epoch record when it was anchored.
    pub(super) epoch: Epoch,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Successor {
    /// As if its term were the first: where it begins is known once the shard went over to it.
    pub(super) committee: Committee,
    /// The beacon's epoch that it was drawn for.
    pub(super) drawn: Epoch,
}

/// A shard of which nothing was heard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Stopped {
    /// The epoch of the record that it began with.
    pub(super) since: Epoch,
    /// What somebody has shown since.
    pub(super) last: Option<Last>,
    /// The highest height that each other shard has used.
    pub(super) answers: SortedMap<ShardId, Height>,
    /// Whether its committee has spoken since, and goes on by itself.
    pub(super) is_back: bool,
    /// Whom its own committee was told to make a key with. While others are drawn in their place, and until it is back.
    pub(super) told: Option<DrawnSeats>,
}

/// The newest certificate of a shard that has stopped: where its next committee would begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Last {
    pub(super) start: TermStart,
    /// Of the committee that certified it.
    pub(super) epoch: Epoch,
    /// The newest record when it was brought.
    pub(super) shown: Epoch,
}

impl State {
    pub(super) const VERSION: u16 = 1;

    /// All but the height, in sections that change at different times, ascending by number.
    pub(super) fn sections(&self) -> Vec<(u32, Vec<u8>)> {
        let mut rules = Self::VERSION.to_bytes();
        self.parameters.encode(&mut rules);
        let mut record = self.record.to_bytes();
        for shard in (1..=self.assignment.shards()).map(ShardId) {
            let members: Vec<IdentityKey> = self.assignment.members(shard).copied().collect();
            encode_list(&members, &mut record);
        }
        let mut sections = alloc::vec![
            rules,
            self.validators.to_bytes(),
            record,
            self.turn.to_bytes()
        ];
        sections.extend(self.shards.iter().map(Encode::to_bytes));
        let mut sections: Vec<(u32, Vec<u8>)> = (0..).zip(sections).collect();
        let seats = self.seats.iter();
        sections
            .extend(seats.map(|(shard, seats)| (DrawnSeats::section(*shard), seats.to_bytes())));
        let stops = self.stops();
        sections.extend(stops.map(|stop| (Stop::section(stop.shard), stop.to_bytes())));
        sections
    }

    /// The shards that have stopped, as others are told of them.
    fn stops(&self) -> impl Iterator<Item = Stop> {
        self.shards.iter().filter_map(Shard::stop)
    }
}

impl Encode for State {
    fn encode(&self, out: &mut Vec<u8>) {
        self.height.encode(out);
        for (_, section) in self.sections() {
            out.extend_from_slice(&section);
        }
    }
}

impl Decode for State {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let height = Decode::decode(reader)?;
        quorate_types::decode_version(reader, "beacon state", Self::VERSION)?;
        let parameters = Parameters::decode(reader)?;
        let validators = Validators::decode(reader)?;
        let record: EpochRecord = Decode::decode(reader)?;
        let mut committees = Vec::new();
        for _ in 0..parameters.shards {
            let members: Vec<IdentityKey> = reader.list("members", VALIDATORS_MAX)?;
            quorate_types::require_ascending(&members, "members")?;
            committees.push(members.into_iter().collect::<BTreeSet<_>>());
        }
        let assignment =
            Assignment::restore(parameters.rules.placement, committees).map_err(|_| {
                CodecError::NotCanonical {
                    field: "assignment",
                }
            })?;
        let turn = Decode::decode(reader)?;
        if u32::try_from(record.shards.len()) != Ok(parameters.shards) {
            return Err(CodecError::NotCanonical { field: "shards" });
        }
        let shards = (0..parameters.shards).map(|_| Shard::decode(reader));
        let shards = shards.collect::<Result<Vec<_>, _>>()?;
        let mut seats = SortedMap::<ShardId, DrawnSeats>::new();
        let stops = shards.iter().filter_map(Shard::stop);
        let stops: Vec<Stop> = stops.collect();
        while reader.remaining() > stops.len() * Stop::LENGTH {
            let next = DrawnSeats::decode(reader)?;
            let last = seats.last_key_value().map_or(0, |(shard, _)| shard.0);
            if !(last + 1..=parameters.shards).contains(&next.shard.0) {
                return Err(CodecError::NotCanonical {
                    field: "drawn seats",
                });
            }
            seats.insert(next.shard, next);
        }
        for stop in stops {
            if Stop::decode(reader)? != stop {
                return Err(CodecError::NotCanonical { field: "stops" });
            }
        }
        Ok(Self {
            parameters,
            height,
            validators,
            record,
            assignment,
            turn,
            shards,
            seats,
        })
    }
}

impl Encode for Turn {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Resting => out.push(1),
            Self::Frozen(frozen) => {
                out.push(2);
                frozen.at.encode(out);
                encode_map(&frozen.seats, out);
            }
            Self::Drawn(drawn) => {
                out.push(3);
                drawn.encode(out);
            }
        }
    }
}

impl Decode for Turn {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => Ok(Self::Resting),
            2 => Ok(Self::Frozen(Frozen {
                at: Decode::decode(reader)?,
                seats: decode_map(reader, "seats", VALIDATORS_MAX)?,
            })),
            3 => Drawn::decode(reader).map(Self::Drawn),
            found => Err(CodecError::Variant {
                value: "turn",
                found,
            }),
        }
    }
}

/// Two lists that are always empty: nobody proposes keys in the middle of a turn.
const NO_PROPOSALS: (u32, u32) = (0, 0);

impl Encode for Drawn {
    fn encode(&self, out: &mut Vec<u8>) {
        self.at.encode(out);
        self.seed.encode(out);
        NO_PROPOSALS.0.encode(out);
        NO_PROPOSALS.1.encode(out);
    }
}

impl Decode for Drawn {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let drawn = Self {
            at: Decode::decode(reader)?,
            seed: Decode::decode(reader)?,
        };
        if (u32::decode(reader)?, u32::decode(reader)?) != NO_PROPOSALS {
            return Err(CodecError::NotCanonical { field: "proposals" });
        }
        Ok(drawn)
    }
}

codec_struct!(Last {
    start,
    epoch,
    shown
});
codec_struct!(Term { committee, key });
codec_struct!(Successor { committee, drawn });
codec_struct!(Seat {
    identity,
    encryption_key
});

impl Encode for Stopped {
    fn encode(&self, out: &mut Vec<u8>) {
        self.since.encode(out);
        encode_option(self.last.as_ref(), out);
        self.answers.encode(out);
        encode_flag(self.is_back, out);
        encode_option(self.told.as_ref(), out);
    }
}

impl Decode for Stopped {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            since: Decode::decode(reader)?,
            last: decode_option(reader, "last certificate")?,
            answers: SortedMap::decode(reader, "answers", SHARDS_MAX)?,
            is_back: decode_flag(reader, "return")?,
            told: decode_option(reader, "seats of before")?,
        })
    }
}

impl Encode for Ended {
    fn encode(&self, out: &mut Vec<u8>) {
        self.term.encode(out);
        self.last.encode(out);
        encode_option(self.header.as_ref(), out);
        out.push(u8::from(self.forked));
    }
}

impl Decode for Ended {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            term: Decode::decode(reader)?,
            last: Decode::decode(reader)?,
            header: decode_option(reader, "last header")?,
            forked: decode_flag(reader, "fork of an ended term")?,
        })
    }
}

impl Encode for Anchor {
    fn encode(&self, out: &mut Vec<u8>) {
        self.height.encode(out);
        encode_option(self.hash.as_ref(), out);
        self.epoch.encode(out);
    }
}

impl Decode for Anchor {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            height: Decode::decode(reader)?,
            hash: decode_option(reader, "anchored header")?,
            epoch: Decode::decode(reader)?,
        })
    }
}

impl Encode for Shard {
    fn encode(&self, out: &mut Vec<u8>) {
        self.term.encode(out);
        self.drawn.encode(out);
        encode_option(self.ended.as_ref(), out);
        self.anchor.encode(out);
        encode_option(self.successor.as_ref(), out);
        encode_option(self.stopped.as_ref(), out);
        encode_flag(self.forked, out);
        Shortfall::encode_with_flag(self.hears, self.shortfall, out);
    }
}

impl Decode for Shard {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let term = Decode::decode(reader)?;
        let drawn = Decode::decode(reader)?;
        let ended = decode_option(reader, "ended term")?;
        let anchor = Decode::decode(reader)?;
        let successor = decode_option(reader, "next committee")?;
        let stopped = decode_option(reader, "stop")?;
        let forked = decode_flag(reader, "fork")?;
        let (hears, shortfall) = Shortfall::decode_with_flag(reader, "named record")?;
        Ok(Self {
            term,
            drawn,
            ended,
            anchor,
            successor,
            stopped,
            forked,
            hears,
            shortfall,
        })
    }
}
