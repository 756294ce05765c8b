//! What a venue writes down before it says anything: each record is something that has happened, and a state is what its records
//! add up to.

use quorate_settlement::SignedOrder;
use quorate_types::{
    CodecError, Decode, Encode, Epoch, Hash32, IdentitySignature, Losses, Reader, RejectCode,
    Round, encode_list, encode_option,
};

use crate::limits::EXPIRED_MAX;
use crate::trade::At;

/// Something that has happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// An order was taken into its book.
    Opened(SignedOrder),
    /// Two orders met, at the price of the one that was there first.
    Matched {
        /// The one that was there first.
        maker: Hash32,
        /// The one that came.
        taker: Hash32,
        /// How many lots.
        lots: u64,
        /// When, by the venue's clock.
        time_ms: u64,
    },
    /// What was left of an order left its book.
    Closed(Hash32),
    /// Trades were signed as a batch for the chain.
    Batched(Batched),
    /// A batch that had expired was signed again: the same numbers and trades, with a later last round.
    Renewed(Batched),
    /// The chain certified what became of a batch.
    Settled {
        /// The batch's number.
        batch: u64,
        /// The form of it that was executed.
        operation: Hash32,
        /// Where.
        at: At,
        /// Why each of its trades was refused, if it was.
        refused: Vec<Option<RejectCode>>,
    },
    /// A batch has expired, and the chain will never take it: its trades go into another one.
    Returned(u64),
    /// The committee of a later epoch was heard of. Batches whose ends are void by these losses are under way again.
    Term(Epoch, Losses),
    /// The venue was started: trades and reports have numbers above this from here on.
    Started(u64),
}

/// A batch, without what its trades say already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batched {
    /// Number among the venue's batches.
    pub batch: u64,
    /// Number in the lane of the venue's account.
    pub sequence: u64,
    /// The last round at which it can be executed.
    pub valid_until: Round,
    /// Those that it had before it was renewed, the newest last.
    pub expired: Vec<Round>,
    /// The trades, in the order of the batch's fills.
    pub trades: Vec<u64>,
    /// The operation's id.
    pub operation: Hash32,
    /// The venue's, over the operation that follows from all this.
    pub signature: IdentitySignature,
}

impl Encode for Batched {
    fn encode(&self, out: &mut Vec<u8>) {
        self.batch.encode(out);
        self.sequence.encode(out);
        self.valid_until.encode(out);
        encode_list(&self.expired, out);
        encode_list(&self.trades, out);
        self.operation.encode(out);
        self.signature.encode(out);
    }
}

impl Decode for Batched {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            batch: Decode::decode(reader)?,
            sequence: Decode::decode(reader)?,
            valid_until: Decode::decode(reader)?,
            expired: reader.list("expired forms of a batch", EXPIRED_MAX.into())?,
            trades: reader.list("trades of a batch", quorate_settlement::limits::FILLS_MAX)?,
            operation: Decode::decode(reader)?,
            signature: Decode::decode(reader)?,
        })
    }
}

/// A code that may be there.
struct Code(Option<RejectCode>);

impl Encode for Code {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_option(self.0.as_ref(), out);
    }
}

impl Decode for Code {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        quorate_types::decode_option(reader, "code of a trade").map(Self)
    }
}

impl Encode for Record {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Opened(signed) => {
                out.push(1);
                signed.encode(out);
            }
            Self::Matched {
                maker,
                taker,
                lots,
                time_ms,
            } => {
                out.push(2);
                maker.encode(out);
                taker.encode(out);
                lots.encode(out);
                time_ms.encode(out);
            }
            Self::Closed(order) => {
                out.push(3);
                order.encode(out);
            }
            Self::Batched(batched) => {
                out.push(4);
                batched.encode(out);
            }
            Self::Settled {
                batch,
                operation,
                at,
                refused,
            } => {
                out.push(5);
                batch.encode(out);
                operation.encode(out);
                at.encode(out);
                let codes: Vec<Code> = refused.iter().copied().map(Code).collect();
                encode_list(&codes, out);
            }
            Self::Returned(batch) => {
                out.push(6);
                batch.encode(out);
            }
            Self::Term(epoch, losses) => {
                out.push(7);
                epoch.encode(out);
                losses.encode(out);
            }
            Self::Renewed(batched) => {
                out.push(8);
                batched.encode(out);
            }
            Self::Started(number) => {
                out.push(9);
                number.encode(out);
            }
        }
    }
}

impl Decode for Record {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(match u8::decode(reader)? {
            1 => Self::Opened(Decode::decode(reader)?),
            2 => Self::Matched {
                maker: Decode::decode(reader)?,
                taker: Decode::decode(reader)?,
                lots: Decode::decode(reader)?,
                time_ms: Decode::decode(reader)?,
            },
            3 => Self::Closed(Decode::decode(reader)?),
            4 => Self::Batched(Decode::decode(reader)?),
            5 => {
                let (batch, operation) = (Decode::decode(reader)?, Decode::decode(reader)?);
                let at = Decode::decode(reader)?;
                let most = quorate_settlement::limits::FILLS_MAX;
                let codes: Vec<Code> = reader.list("codes of a batch", most)?;
                Self::Settled {
                    batch,
                    operation,
                    at,
                    refused: codes.into_iter().map(|code| code.0).collect(),
                }
            }
            6 => Self::Returned(Decode::decode(reader)?),
            7 => Self::Term(Decode::decode(reader)?, Decode::decode(reader)?),
            8 => Self::Renewed(Decode::decode(reader)?),
            9 => Self::Started(Decode::decode(reader)?),
            found => {
                return Err(CodecError::Variant {
                    value: "record of a venue",
                    found,
                });
            }
        })
    }
}
