//! The entries of the state, in bytes: each begins with its own key.

use std::sync::Arc;

use quorate_types::{
    AccountId, AssetId, Blake3, CodecError, Decode, DomainTag, Encode, Hash32, Peaks, Reader,
    ShardId, SortedMap, encode_list,
};

use super::credits::{Arrived, Place};
use crate::book::Line;
use crate::channel::{Inbox, Outbox, Terms};
use crate::decider::{Deciding, Pending};
use crate::limits::{CREDITS_MAX, LEGS_MAX, PARTICIPANTS_MAX, SHARDS_MAX};
use crate::message::{Manner, Parcel};
use crate::participant::Participation;
use crate::transaction::{AtomicId, SignedAtomic};
use crate::verified::Verified;

/// Where an entry stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Inbox(ShardId),
    Outbox(ShardId),
    /// A message to a peer by its sequence, said or waiting for room.
    Parcel(ShardId, u64),
    Participation(ShardId, AtomicId),
    Deciding(AtomicId),
    Waiting(Place),
    Suspended(AccountId, AssetId),
    Inflow(ShardId, AssetId),
    Line(AssetId),
}

/// An entry that was read.
pub(super) enum Entry {
    Inbox(ShardId, Inbox),
    Outbox(ShardId, Peaks, u64),
    Parcel(ShardId, u64, Parcel),
    Participation((ShardId, AtomicId), Participation),
    Deciding(AtomicId, Deciding),
    Waiting(Place, Arrived),
    Suspended((AccountId, AssetId), u128),
    Inflow((ShardId, AssetId), u128),
    Line(AssetId, Line),
}

impl Key {
    pub(super) fn hash(&self) -> Hash32 {
        let hash = Blake3::new(DomainTag::CrossingKey).chain(self.to_bytes());
        Hash32(hash.finish())
    }
}

impl Encode for Key {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Inbox(peer) => tagged(1, peer, out),
            Self::Outbox(peer) => tagged(2, peer, out),
            Self::Parcel(peer, sequence) => {
                tagged(3, peer, out);
                sequence.encode(out);
            }
            Self::Participation(decider, id) => {
                tagged(4, decider, out);
                id.encode(out);
            }
            Self::Deciding(id) => tagged(5, id, out),
            Self::Waiting(place) => {
                tagged(6, &place.source, out);
                place.sequence.encode(out);
                place.asset.encode(out);
            }
            Self::Suspended(account, asset) => {
                tagged(7, account, out);
                asset.encode(out);
            }
            Self::Inflow(peer, asset) => {
                tagged(8, peer, out);
                asset.encode(out);
            }
            Self::Line(asset) => tagged(9, asset, out),
        }
    }
}

/// Writes a kind and what comes after it.
fn tagged(kind: u8, first: &impl Encode, out: &mut Vec<u8>) {
    out.push(kind);
    first.encode(out);
}

impl Entry {
    /// An entry, and the place that its key gives it.
    pub(super) fn decode_all(bytes: &[u8]) -> Result<(Hash32, Self), CodecError> {
        let mut reader = Reader::new(bytes);
        let reader = &mut reader;
        let key = Key::decode(reader)?;
        let entry = match key {
            Key::Inbox(peer) => Self::Inbox(peer, Decode::decode(reader)?),
            Key::Outbox(peer) => {
                Self::Outbox(peer, Decode::decode(reader)?, Decode::decode(reader)?)
            }
            Key::Parcel(peer, sequence) => Self::Parcel(peer, sequence, Decode::decode(reader)?),
            Key::Participation(decider, id) => {
                Self::Participation((decider, id), Decode::decode(reader)?)
            }
            Key::Deciding(id) => Self::Deciding(id, Decode::decode(reader)?),
            Key::Waiting(place) => Self::Waiting(place, Decode::decode(reader)?),
            Key::Suspended(account, asset) => {
                Self::Suspended((account, asset), Decode::decode(reader)?)
            }
            Key::Inflow(peer, asset) => Self::Inflow((peer, asset), Decode::decode(reader)?),
            Key::Line(asset) => Self::Line(asset, Decode::decode(reader)?),
        };
        reader.finish()?;
        Ok((key.hash(), entry))
    }
}

impl Decode for Key {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(match u8::decode(reader)? {
            1 => Self::Inbox(Decode::decode(reader)?),
            2 => Self::Outbox(Decode::decode(reader)?),
            3 => Self::Parcel(Decode::decode(reader)?, Decode::decode(reader)?),
            4 => Self::Participation(Decode::decode(reader)?, Decode::decode(reader)?),
            5 => Self::Deciding(Decode::decode(reader)?),
            6 => Self::Waiting(Place {
                source: Decode::decode(reader)?,
                sequence: Decode::decode(reader)?,
                asset: Decode::decode(reader)?,
            }),
            7 => Self::Suspended(Decode::decode(reader)?, Decode::decode(reader)?),
            8 => Self::Inflow(Decode::decode(reader)?, Decode::decode(reader)?),
            9 => Self::Line(Decode::decode(reader)?),
            found => return Err(unknown("entry between shards", found)),
        })
    }
}

/// An option that is always absent: which certificates count is for the ledger to say.
const NOT_FROZEN: u8 = 0;

impl Encode for Inbox {
    fn encode(&self, out: &mut Vec<u8>) {
        self.consumed.encode(out);
        self.height.encode(out);
        self.anchored.encode(out);
        self.terms.known().encode(out);
        out.push(NOT_FROZEN);
    }
}

impl Decode for Inbox {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let inbox = Self {
            consumed: Decode::decode(reader)?,
            height: Decode::decode(reader)?,
            anchored: Decode::decode(reader)?,
            terms: Terms::of(SortedMap::decode(reader, "terms", SHARDS_MAX)?),
        };
        if u8::decode(reader)? != NOT_FROZEN {
            return Err(CodecError::NotCanonical { field: "frozen" });
        }
        Ok(inbox)
    }
}

impl Encode for Outbox {
    fn encode(&self, out: &mut Vec<u8>) {
        self.said().tree().base_peaks().encode(out);
        self.said().sent().encode(out);
    }
}

impl Encode for Participation {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Yes(signed) => {
                out.push(1);
                SignedAtomic::encode(signed, out);
            }
            Self::No { expiry } => tagged(2, expiry, out),
            Self::Committed { expiry } => tagged(3, expiry, out),
            Self::Aborted { expiry } => tagged(4, expiry, out),
        }
    }
}

impl Decode for Participation {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let kind = u8::decode(reader)?;
        if kind == 1 {
            let signed = SignedAtomic::decode(reader)?;
            return Ok(Self::Yes(Arc::new(Verified::trust(signed))));
        }
        let expiry = Decode::decode(reader)?;
        match kind {
            2 => Ok(Self::No { expiry }),
            3 => Ok(Self::Committed { expiry }),
            4 => Ok(Self::Aborted { expiry }),
            found => Err(unknown("participation", found)),
        }
    }
}

impl Encode for Deciding {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Pending(Pending { signed, votes }) => {
                out.push(1);
                SignedAtomic::encode(signed, out);
                let votes = votes.iter().map(|(shard, lock_versions)| Voted {
                    shard: *shard,
                    lock_versions: lock_versions.clone(),
                });
                encode_list(&votes.collect::<Vec<_>>(), out);
            }
            Self::Done { outcome, expiry } => {
                tagged(2, outcome, out);
                expiry.encode(out);
            }
        }
    }
}

impl Decode for Deciding {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => {
                let signed = Arc::new(Verified::trust(SignedAtomic::decode(reader)?));
                let votes: Vec<Voted> = reader.list("votes", PARTICIPANTS_MAX)?;
                if !votes.is_sorted_by(|left, right| left.shard < right.shard) {
                    return Err(CodecError::NotCanonical { field: "votes" });
                }
                let votes = votes.into_iter();
                let votes = votes.map(|voted| (voted.shard, voted.lock_versions));
                Ok(Self::Pending(Pending {
                    signed,
                    votes: votes.collect(),
                }))
            }
            2 => Ok(Self::Done {
                outcome: Decode::decode(reader)?,
                expiry: Decode::decode(reader)?,
            }),
            found => Err(unknown("decision's state", found)),
        }
    }
}

/// One YES.
struct Voted {
    shard: ShardId,
    lock_versions: Vec<u64>,
}

impl Encode for Voted {
    fn encode(&self, out: &mut Vec<u8>) {
        self.shard.encode(out);
        encode_list(&self.lock_versions, out);
    }
}

impl Decode for Voted {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            shard: Decode::decode(reader)?,
            lock_versions: reader.list("lock versions", LEGS_MAX)?,
        })
    }
}

impl Encode for Arrived {
    fn encode(&self, out: &mut Vec<u8>) {
        self.total.encode(out);
        encode_list(&self.credits, out);
        out.push(match self.manner {
            Manner::Bounces => 1,
            Manner::Suspends => 2,
            Manner::Posts => 3,
        });
    }
}

impl Decode for Arrived {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            total: Decode::decode(reader)?,
            credits: reader.list("credits", CREDITS_MAX)?,
            manner: match u8::decode(reader)? {
                1 => Manner::Bounces,
                2 => Manner::Suspends,
                3 => Manner::Posts,
                found => return Err(unknown("manner of credits", found)),
            },
        })
    }
}

impl Encode for Line {
    fn encode(&self, out: &mut Vec<u8>) {
        for amount in [
            self.opening,
            self.minted,
            self.burned,
            self.suspended,
            self.waiting,
            self.came_in,
        ] {
            amount.encode(out);
        }
        self.flows.encode(out);
    }
}

impl Decode for Line {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            opening: Decode::decode(reader)?,
            minted: Decode::decode(reader)?,
            burned: Decode::decode(reader)?,
            suspended: Decode::decode(reader)?,
            waiting: Decode::decode(reader)?,
            came_in: Decode::decode(reader)?,
            flows: SortedMap::decode(reader, "flows", SHARDS_MAX)?,
        })
    }
}

const fn unknown(value: &'static str, found: u8) -> CodecError {
    CodecError::Variant { value, found }
}
