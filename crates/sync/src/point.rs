//! Where a validator without history can join.

use quorate_crypto::{GroupKey, PointError as KeyError};
use quorate_types::{
    Certificate, CodecError, Committee, Decode, Encode, Hash32, Header, Height, Peaks, Reader,
    Round, RuleParameters, Signature,
};

/// What a peer offers to join at, besides the state: everything in it proves itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Point {
    /// The certificate of the height.
    pub certificate: Certificate,
    /// The mountain range over the headers below it, which the next header goes on from.
    pub history: Peaks,
}

/// A point that was verified, and where agreement goes on above it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The certified header.
    pub header: Header,
    /// Its certificate's signature.
    pub signature: Signature,
    /// The mountain range over the headers below it.
    pub history: Peaks,
    /// The first round that is not decided: the one after the leaders'.
    pub slot_round: Round,
    /// Blocks below this round are forgotten: the leader's round less the depth of garbage collection, but none of an earlier
    /// term matter.
    pub gc_round: Round,
    /// The height that the committee's term begins above: nothing at or below it matters.
    pub start: Height,
}

/// What a validator knows for certain: the committee and the rule.
#[derive(Clone, Debug)]
pub struct Trust<K = GroupKey> {
    committee: Committee,
    rule: RuleParameters,
    key: K,
    /// The certificate that the term begins after. Nothing else of the committee before counts: its shares may be anybody's by now.
    before: Option<Certificate>,
}

/// A group key, or what stands in for one in a simulation.
pub trait VerifiesGroup {
    /// Whether the committee signed a message.
    fn verifies(&self, message: &[u8], signature: &Signature) -> bool;
}

impl VerifiesGroup for GroupKey {
    fn verifies(&self, message: &[u8], signature: &Signature) -> bool {
        self.verify(message, signature).is_ok()
    }
}

/// Why a certificate is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PointError {
    /// The header is another chain's, shard's or epoch's.
    #[error("the header belongs to another chain, shard or epoch")]
    Foreign,
    /// Height 0 is genesis: everybody has it, and nothing certifies it.
    #[error("the header is that of genesis")]
    Genesis,
    /// It is below the committee's term, where another one agreed.
    #[error("height {height} is of an earlier term, before height {start}")]
    EarlierTerm {
        /// The height.
        height: Height,
        /// Where the term begins.
        start: Height,
    },
    /// The committee's term ends there. Only whoever executes that commit learns that nothing above it counts.
    #[error("height {height} is the last of the term: one joins there as a member of the next")]
    LastOfTerm {
        /// The height.
        height: Height,
    },
    /// The certificate's signature is not the committee's.
    #[error("the certificate of height {height} does not verify")]
    Certificate {
        /// The height.
        height: Height,
    },
    /// The history is not the one that the header names.
    #[error("the history has root {found}, its header says {expected}")]
    History {
        /// Root in the header.
        expected: Hash32,
        /// Root of the history.
        found: Hash32,
    },
}

impl Trust {
    /// Trust in a committee's group key.
    ///
    /// # Errors
    /// The key does not parse.
    pub fn new(committee: Committee, rule: RuleParameters) -> Result<Self, KeyError> {
        let key = GroupKey::parse(committee.group_key())?;
        Ok(Self::with_key(committee, rule, key))
    }

    /// The same, for a term that begins after this certificate, which was verified.
    #[must_use]
    pub fn after(mut self, before: Certificate) -> Self {
        self.before = Some(before);
        self
    }
}

impl<K: VerifiesGroup> Trust<K> {
    /// Trust in the key that the caller says is the committee's.
    pub const fn with_key(committee: Committee, rule: RuleParameters, key: K) -> Self {
        Self {
            committee,
            rule,
            key,
            before: None,
        }
    }

    fn is_ours(&self, header: &Header) -> bool {
        let ours = &self.committee;
        let of_term = if header.height > ours.start().height {
            header.epoch == ours.epoch()
        } else {
            header.epoch < ours.epoch()
        };
        (header.chain, header.shard) == (ours.chain(), ours.shard()) && of_term
    }

    /// Checks a certificate.
    ///
    /// # Errors
    /// [`PointError`].
    pub fn certificate(&self, certificate: &Certificate) -> Result<(), PointError> {
        let header = &certificate.header;
        if header.height == Height(0) {
            return Err(PointError::Genesis);
        }
        if !self.is_ours(header) {
            return Err(PointError::Foreign);
        }
        let message = header.hash().signing_bytes();
        let is_certified = match &self.before {
            Some(before) if header.epoch < self.committee.epoch() => certificate == before,
            _ => self.key.verifies(&message, &certificate.signature),
        };
        if !is_certified {
            return Err(PointError::Certificate {
                height: header.height,
            });
        }
        Ok(())
    }

    /// Checks a point. What was committed there is final, and agreement goes on at the place returned: a
    /// commit decides all slots of its leaders' round. The commit that the term begins after is a point too; the one that ends it is none.
    ///
    /// # Errors
    /// [`PointError`].
    pub fn point(&self, point: &Point) -> Result<Place, PointError> {
        let header = point.certificate.header.clone();
        let start = self.committee.start();
        if header.height < start.height {
            return Err(PointError::EarlierTerm {
                height: header.height,
                start: start.height,
            });
        }
        self.certificate(&point.certificate)?;
        if header.height > start.height && header.successor().is_some() {
            return Err(PointError::LastOfTerm {
                height: header.height,
            });
        }
        let found = point.history.root();
        if found != header.history_root {
            return Err(PointError::History {
                expected: header.history_root,
                found,
            });
        }
        Ok(Place {
            gc_round: header
                .leader_round
                .back(self.rule.gc_depth)
                .max(start.round),
            start: start.height,
            slot_round: header.leader_round.next(),
            header,
            signature: point.certificate.signature,
            history: point.history.clone(),
        })
    }
}

impl Encode for Point {
    fn encode(&self, out: &mut Vec<u8>) {
        self.certificate.encode(out);
        self.history.encode(out);
    }
}

impl Decode for Point {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            certificate: Decode::decode(reader)?,
            history: Decode::decode(reader)?,
        })
    }
}
