//! A state as bytes, so that its journal can begin anew with it.

use quorate_settlement::limits::FILLS_MAX;
use quorate_settlement::{Fill, SignedOrder};
use quorate_types::{
    AccountId, CodecError, Decode, Encode, Height, Reader, codec_struct, decode_option,
    decode_version, encode_list, encode_option,
};

use crate::limits::{ACCOUNTS_MAX, OPEN_FILLS_MAX, ORDERS_MAX, PAST_FILLS_MAX};
use crate::state::{Due, Past, Resting, State};

/// An account, the nonce of its last order, and its last report that is forgotten.
struct Client {
    account: AccountId,
    nonce: u64,
    forgotten: u64,
}
codec_struct!(Client {
    account,
    nonce,
    forgotten
});

struct Order {
    signed: SignedOrder,
    left: u64,
    arrival: u64,
}
codec_struct!(Order {
    signed,
    left,
    arrival
});

struct Numbered {
    trade: u64,
    fill: Fill,
    settled: Settled,
}
codec_struct!(Numbered {
    trade,
    fill,
    settled
});

struct Settled(Option<Height>);

impl Encode for Settled {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_option(self.0.as_ref(), out);
    }
}

impl Decode for Settled {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        decode_option(reader, "height of a fill").map(Self)
    }
}

impl Encode for Past {
    fn encode(&self, out: &mut Vec<u8>) {
        self.batched.encode(out);
        self.at.encode(out);
        encode_list(&self.fills, out);
    }
}

impl Decode for Past {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self {
            batched: Decode::decode(reader)?,
            at: Decode::decode(reader)?,
            fills: reader.list("fills of a batch", FILLS_MAX)?,
        })
    }
}

/// Trades that a state has, and so batches: after a loss all of them can be under way.
const TRADES_MAX: usize = PAST_FILLS_MAX + OPEN_FILLS_MAX;

/// Bounds of lists: more than there can be, since a few may come above each limit.
fn most(limit: usize) -> u32 {
    u32::try_from(limit.saturating_mul(2)).unwrap_or(u32::MAX)
}

impl State {
    /// The version of the encoding.
    const VERSION: u16 = 4;
    /// One that is read too: it lacks `began`.
    const WITHOUT_BEGAN: u16 = 3;
}

impl Encode for State {
    fn encode(&self, out: &mut Vec<u8>) {
        Self::VERSION.encode(out);
        self.began.encode(out);
        self.arrivals.encode(out);
        self.count.encode(out);
        self.reports.encode(out);
        self.epoch.encode(out);
        self.losses.encode(out);
        let clients = self.clients.iter().map(|(account, client)| Client {
            account: *account,
            nonce: client.nonce,
            forgotten: client.forgotten,
        });
        encode_list(&clients.collect::<Vec<_>>(), out);
        let orders = self.orders.values().map(|resting| Order {
            signed: resting.signed,
            left: resting.left,
            arrival: resting.arrival,
        });
        encode_list(&orders.collect::<Vec<_>>(), out);
        encode_list(&self.trades.values().copied().collect::<Vec<_>>(), out);
        let due = self.due.iter().map(|(trade, due)| Numbered {
            trade: *trade,
            fill: due.fill,
            settled: Settled(due.settled),
        });
        encode_list(&due.collect::<Vec<_>>(), out);
        encode_list(&self.batches.values().cloned().collect::<Vec<_>>(), out);
        encode_list(&self.past.iter().cloned().collect::<Vec<_>>(), out);
    }
}

impl State {
    /// Whether its encoding stays within the bounds of decoding. One order that sweeps a book can make more trades for a while.
    pub(crate) fn can_be_read_back(&self) -> bool {
        let longest = u32::try_from(self.trades.len().max(self.due.len()));
        longest.is_ok_and(|longest| longest <= most(TRADES_MAX))
    }
}

impl Decode for State {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let began = match decode_version(reader, "state of a venue", Self::VERSION) {
            Err(CodecError::Version {
                found: Self::WITHOUT_BEGAN,
                ..
            }) => 0,
            known => known.and_then(|()| Decode::decode(reader))?,
        };
        let mut state = Self {
            began,
            arrivals: Decode::decode(reader)?,
            count: Decode::decode(reader)?,
            reports: Decode::decode(reader)?,
            epoch: Decode::decode(reader)?,
            losses: Decode::decode(reader)?,
            ..Self::default()
        };
        let clients: Vec<Client> = reader.list("clients", most(ACCOUNTS_MAX))?;
        for client in clients {
            let known = state.clients.entry(client.account).or_default();
            (known.nonce, known.forgotten) = (client.nonce, client.forgotten);
        }
        let orders: Vec<Order> = reader.list("orders", most(ORDERS_MAX))?;
        for order in orders {
            let resting = Resting {
                signed: order.signed,
                left: order.left,
                arrival: order.arrival,
            };
            state.rest(order.signed.order.id(), resting);
        }
        let trades = reader.list("trades", most(TRADES_MAX))?;
        for trade in trades {
            let trade: crate::trade::Trade = trade;
            if trade.end.is_none() {
                state.loose.insert(trade.number);
            }
            state.trades.insert(trade.number, trade);
        }
        let due: Vec<Numbered> = reader.list("fills", most(TRADES_MAX))?;
        for due in due {
            let (fill, settled) = (due.fill, due.settled.0);
            state.due.insert(due.trade, Due { fill, settled });
        }
        let batches: Vec<crate::record::Batched> = reader.list("batches", most(TRADES_MAX))?;
        for batch in batches {
            for trade in &batch.trades {
                state.loose.remove(trade);
            }
            state.batches.insert(batch.batch, batch);
        }
        state.past = reader.list("past batches", most(TRADES_MAX))?.into();
        Ok(state)
    }
}
