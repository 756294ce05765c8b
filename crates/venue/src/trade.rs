//! What a venue has matched, and what became of it on the chain.

use quorate_types::{
    AccountId, CodecError, Decode, Encode, Epoch, Hash32, Header, Height, InstrumentId, Reader,
    RejectCode, codec_struct, decode_option, encode_option,
};

/// Two orders that met. What is reported of it has numbers of its own, ascending over the whole venue: one when it was matched,
/// one when the chain has certified its end, and one if that end turns out to be void.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trade {
    /// Number among the venue's trades, from 1.
    pub number: u64,
    /// The instrument.
    pub instrument: InstrumentId,
    /// How many lots.
    pub lots: u64,
    /// At which price, in 1e-8 quote.
    pub price: i64,
    /// Who buys, and who sells.
    pub parties: [Party; 2],
    /// Whether the order that came last buys.
    pub is_taker_buy: bool,
    /// When it was matched, in milliseconds since 1970 by the venue's clock.
    pub time_ms: u64,
    /// Number of the report that it was matched.
    pub matched: u64,
    /// Number of the last report that an end of it was void, because the market was lost.
    pub voided: Option<u64>,
    /// What the chain made of it, once that is certified.
    pub end: Option<End>,
}

impl Trade {
    /// Number of the newest report of it.
    #[must_use]
    pub fn last_report(&self) -> u64 {
        let ended = self.end.map(|end| end.report);
        ended.or(self.voided).unwrap_or(self.matched)
    }
}

/// A height as the committee of an epoch has it. That of a later epoch is the later one: after a loss it can be lower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct At {
    /// The epoch.
    pub epoch: Epoch,
    /// The height.
    pub height: Height,
}
codec_struct!(At { epoch, height });

impl From<&Header> for At {
    fn from(header: &Header) -> Self {
        let (epoch, height) = (header.epoch, header.height);
        Self { epoch, height }
    }
}

/// One side of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Party {
    /// Whose order it was.
    pub account: AccountId,
    /// The order.
    pub order: Hash32,
}
codec_struct!(Party { account, order });

/// The certified end of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    /// Number of the report of it.
    pub report: u64,
    /// The height that it stands at.
    pub height: Height,
    /// The operation whose receipt proves it.
    pub operation: Hash32,
    /// Why it did not happen, if it did not.
    pub refused: Option<RejectCode>,
}

impl Encode for End {
    fn encode(&self, out: &mut Vec<u8>) {
        self.report.encode(out);
        self.height.encode(out);
        self.operation.encode(out);
        encode_option(self.refused.as_ref(), out);
    }
}

impl Decode for End {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            report: Decode::decode(reader)?,
            height: Decode::decode(reader)?,
            operation: Decode::decode(reader)?,
            refused: decode_option(reader, "code of a trade")?,
        })
    }
}

impl Encode for Trade {
    fn encode(&self, out: &mut Vec<u8>) {
        self.number.encode(out);
        self.instrument.encode(out);
        self.lots.encode(out);
        self.price.encode(out);
        self.parties[0].encode(out);
        self.parties[1].encode(out);
        self.is_taker_buy.encode(out);
        self.time_ms.encode(out);
        self.matched.encode(out);
        encode_option(self.voided.as_ref(), out);
        encode_option(self.end.as_ref(), out);
    }
}

impl Decode for Trade {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            number: Decode::decode(reader)?,
            instrument: Decode::decode(reader)?,
            lots: Decode::decode(reader)?,
            price: Decode::decode(reader)?,
            parties: [Decode::decode(reader)?, Decode::decode(reader)?],
            is_taker_buy: Decode::decode(reader)?,
            time_ms: Decode::decode(reader)?,
            matched: Decode::decode(reader)?,
            voided: decode_option(reader, "report that an end is void")?,
            end: decode_option(reader, "end of a trade")?,
        })
    }
}
