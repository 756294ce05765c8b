//! What a venue says.

use quorate_settlement::{BudgetKey, Life, Market, SignedOrder};
use quorate_types::{AccountId, Hash32, InstrumentId, RejectCode};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::decimal;
use crate::refusal::{Refusal, Why};
use crate::trade::Trade;
use crate::venue::{BookChange, Closed, Placed};

/// An answer to a call.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// Always "2.0".
    pub jsonrpc: String,
    /// What the call was known by.
    pub id: Value,
    /// What was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<Value>,
    /// Or why not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<Fault>,
}

/// Why a call was refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{name}: {message}")]
pub struct Fault {
    /// Its number: below 1,000 the venue's own, above the market's.
    pub code: u16,
    /// Its name.
    pub name: String,
    /// In words.
    pub message: String,
    /// Of `Forgotten`: the report after which all are remembered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
}

impl From<Refusal> for Fault {
    fn from(refusal: Refusal) -> Self {
        Self {
            code: refusal.number(),
            name: refusal.name().to_owned(),
            message: refusal.to_string(),
            after: match refusal {
                Refusal::Forgotten { after } => Some(after),
                _ => None,
            },
        }
    }
}

impl Answer {
    /// To the call that was known by `id`.
    #[must_use]
    pub fn new(id: Value, result: Result<Value, Refusal>) -> Self {
        let (result, error) = match result {
            Ok(result) => (Some(result), None),
            Err(refusal) => (None, Some(refusal.into())),
        };
        Self {
            jsonrpc: "2.0".to_owned(),
            id,
            result,
            error,
        }
    }
}

/// Something that nobody asked for at this moment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Note {
    /// Always "2.0".
    pub jsonrpc: String,
    /// `hello`, or `subscription`.
    pub method: String,
    /// What is told.
    pub params: Value,
}

impl Note {
    /// What a channel tells.
    #[must_use]
    pub fn of(channel: &super::Channel, data: &Value) -> String {
        let params = serde_json::json!({"channel": channel.to_string(), "data": data});
        let note =
            serde_json::json!({"jsonrpc": "2.0", "method": "subscription", "params": params});
        note.to_string()
    }
}

/// The first thing that a venue says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The chain that orders are signed for.
    pub chain: String,
    /// The shard.
    pub shard: u32,
    /// The venue's account.
    pub venue: String,
    /// The nonce of this connection's logins: below 2^53, as numbers of JSON are safe.
    pub challenge: u64,
}

impl Hello {
    /// As a message.
    #[must_use]
    pub fn write(&self) -> String {
        serde_json::json!({"jsonrpc": "2.0", "method": "hello", "params": self}).to_string()
    }
}

/// What has become of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The venue has matched it, and will tell how it ends.
    Matched,
    /// The chain has settled it.
    Certified,
    /// The chain has refused it: nothing changed hands.
    Failed,
    /// The market was lost, and any end that was reported before never happened. It is matched again, and gets another one.
    Void,
}

/// A trade as one of its sides sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FillShown {
    /// Number of the report: whoever was away asks for those after the last one that it has.
    pub report: u64,
    /// What it says.
    pub state: Stage,
    /// Number of the trade.
    pub trade: u64,
    /// The order.
    pub order: String,
    /// The instrument.
    pub instrument: u32,
    /// `buy` or `sell`.
    pub side: String,
    /// How many lots.
    pub lots: u64,
    /// At which price.
    pub price: String,
    /// Whether the order was there first.
    pub maker: bool,
    /// When it was matched, in milliseconds since 1970.
    pub time_ms: u64,
    /// The height that certifies its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u64>,
    /// The operation whose receipt proves it: `quorate proof get receipt` gets that as a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// Why it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<Fault>,
}

/// What was reported of a trade to an account after the report `after`.
#[must_use]
pub fn fills_of(trade: &Trade, account: AccountId, after: u64) -> Vec<FillShown> {
    let mut shown = Vec::new();
    for (place, party) in trade.parties.iter().enumerate() {
        if party.account != account {
            continue;
        }
        let is_buy = place == 0;
        let matched = FillShown {
            report: trade.matched,
            state: Stage::Matched,
            trade: trade.number,
            order: party.order.to_hex(),
            instrument: trade.instrument.0,
            side: side(is_buy),
            lots: trade.lots,
            price: decimal(trade.price),
            maker: is_buy != trade.is_taker_buy,
            time_ms: trade.time_ms,
            height: None,
            operation: None,
            error: None,
        };
        if trade.matched > after {
            shown.push(matched.clone());
        }
        if let Some(report) = trade.voided.filter(|report| *report > after) {
            shown.push(FillShown {
                report,
                state: Stage::Void,
                ..matched.clone()
            });
        }
        if let Some(end) = trade.end.filter(|end| end.report > after) {
            shown.push(FillShown {
                report: end.report,
                state: if end.refused.is_some() {
                    Stage::Failed
                } else {
                    Stage::Certified
                },
                height: Some(end.height.0),
                operation: Some(end.operation.to_hex()),
                error: end.refused.map(|code| Refusal::Market(code).into()),
                ..matched
            });
        }
    }
    shown
}

fn side(is_buy: bool) -> String {
    if is_buy { "buy" } else { "sell" }.to_owned()
}

/// A trade as everybody sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TradeShown {
    /// Its number.
    pub trade: u64,
    /// The side of the order that came last.
    pub side: String,
    /// How many lots.
    pub lots: u64,
    /// At which price.
    pub price: String,
    /// When, in milliseconds since 1970.
    pub time_ms: u64,
}

impl From<&Trade> for TradeShown {
    fn from(trade: &Trade) -> Self {
        Self {
            trade: trade.number,
            side: side(trade.is_taker_buy),
            lots: trade.lots,
            price: decimal(trade.price),
            time_ms: trade.time_ms,
        }
    }
}

/// A book, or what changed in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookShown {
    /// `snapshot` or `change`.
    pub r#type: String,
    /// Number of the change.
    pub change_id: u64,
    /// Number of the one before. If that is not the last one seen, something is missing: subscribe again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prev_change_id: Option<u64>,
    /// Prices, and the lots that are there now.
    pub bids: Vec<(String, u64)>,
    /// The same of those who sell.
    pub asks: Vec<(String, u64)>,
}

impl From<&BookChange> for BookShown {
    fn from(change: &BookChange) -> Self {
        let levels = |levels: &[(i64, u64)]| {
            let shown = levels.iter().map(|(price, lots)| (decimal(*price), *lots));
            shown.collect()
        };
        let kind = if change.previous.is_some() {
            "change"
        } else {
            "snapshot"
        };
        Self {
            r#type: kind.to_owned(),
            change_id: change.change,
            prev_change_id: change.previous,
            bids: levels(&change.bids),
            asks: levels(&change.asks),
        }
    }
}

/// What became of an order when it came.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedShown {
    /// Its id.
    pub order: String,
    /// Lots that were matched.
    pub filled: u64,
    /// Lots that rest.
    pub resting: u64,
    /// Why the others were cancelled, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<Fault>,
}

impl From<&Placed> for PlacedShown {
    fn from(placed: &Placed) -> Self {
        Self {
            order: placed.order.to_hex(),
            filled: placed.filled,
            resting: placed.resting,
            cancelled: placed.why.map(why),
        }
    }
}

/// An order that left its book.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedShown {
    /// The order.
    pub order: String,
    /// Lots that were not matched.
    pub left: u64,
    /// Why.
    pub reason: Fault,
}

impl From<&Closed> for ClosedShown {
    fn from(closed: &Closed) -> Self {
        Self {
            order: closed.order.to_hex(),
            left: closed.left,
            reason: why(closed.why),
        }
    }
}

fn why(why: Why) -> Fault {
    let (code, name, message) = match why {
        Why::Asked => (0, "Cancelled", "its owner cancelled it"),
        Why::Immediate => (0, "Immediate", "nobody else would trade at this price"),
        Why::Refused(code) => return Refusal::Market(code).into(),
    };
    Fault {
        code,
        name: name.to_owned(),
        message: message.to_owned(),
        after: None,
    }
}

/// An order that rests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderShown {
    /// The order.
    pub order: String,
    /// The instrument.
    pub instrument: u32,
    /// `buy` or `sell`.
    pub side: String,
    /// Its limit.
    pub price: String,
    /// All its lots.
    pub lots: u64,
    /// Those that are not matched.
    pub left: u64,
    /// Its nonce.
    pub nonce: u64,
}

impl OrderShown {
    /// An order with lots that are left.
    #[must_use]
    pub fn new(id: &Hash32, signed: &SignedOrder, left: u64) -> Self {
        let order = &signed.order;
        Self {
            order: id.to_hex(),
            instrument: order.instrument.0,
            side: side(order.is_buy),
            price: decimal(order.limit_price),
            lots: order.lots,
            left,
            nonce: order.nonce,
        }
    }
}

/// What an instrument is, and where its price stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstrumentShown {
    /// Its number.
    pub instrument: u32,
    /// `call`, `put`, `future` or `perpetual`.
    pub kind: String,
    /// The strike of an option.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strike: Option<String>,
    /// When it expires, in milliseconds of the chain's time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiry_ms: Option<u64>,
    /// Units of the underlying in a lot.
    pub lot: String,
    /// Prices are whole multiples of this.
    pub tick: String,
    /// Prices as they are.
    #[serde(flatten)]
    pub ticker: Ticker,
}

/// Where an instrument's price stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticker {
    /// The chain's mark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mark_price: Option<String>,
    /// The underlying's price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_price: Option<String>,
    /// `open`; `listed` before it trades, `expired` after; `halted` while a jump waits to be confirmed; `stale` without a fresh price.
    pub state: String,
}

impl Ticker {
    /// Of an instrument, if it is known.
    #[must_use]
    pub fn of(market: &Market, id: InstrumentId) -> Option<Self> {
        let instrument = market.instrument(id)?;
        let feed = market.feed(instrument.feed)?;
        let state = match (instrument.life, feed.fresh_round(market.clock().now_ms)) {
            (Life::Listed, _) => "listed",
            (Life::Trading, Ok(_)) => "open",
            (Life::Trading, Err(RejectCode::Halted)) => "halted",
            (Life::Trading, Err(_)) => "stale",
            (Life::Expired | Life::Settled { .. } | Life::Purged, _) => "expired",
        };
        Some(Self {
            mark_price: crate::copy::mark(market, id).map(decimal),
            index_price: feed.last.as_ref().map(|last| decimal(last.price)),
            state: state.to_owned(),
        })
    }
}

/// All instruments that trade.
#[must_use]
pub fn instruments(market: &Market) -> Vec<InstrumentShown> {
    let trading = market
        .instruments()
        .filter(|(_, of)| of.life == Life::Trading);
    let shown = trading.filter_map(|(id, of)| {
        let terms = of.contract.terms();
        let strike = terms.option().map(|(_, strike)| strike);
        Some(InstrumentShown {
            instrument: id.0,
            kind: terms.name().to_owned(),
            strike: strike.map(decimal),
            expiry_ms: terms.expiry_ms(),
            lot: decimal(i64::from(of.contract.multiplier()) * 100),
            tick: decimal(of.tick),
            ticker: Ticker::of(market, *id)?,
        })
    });
    shown.collect()
}

/// A line of credit with the venue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineShown {
    /// The feed.
    pub feed: u32,
    /// What trades may cost in each scenario, in quote atoms.
    pub granted_atoms: String,
    /// The least that is left of that in any scenario, with all trades that are on their way.
    pub left_atoms: String,
    /// The round in which it ends, if it is revoked. No order is taken on it meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_round: Option<u64>,
}

/// The lines that an account granted a venue.
#[must_use]
pub fn lines(market: &Market, account: AccountId, venue: AccountId) -> Vec<LineShown> {
    let lines = market.feeds().filter_map(|(feed, _)| {
        let feed = *feed;
        let line = market.budget(&BudgetKey {
            account,
            venue,
            feed,
        })?;
        Some(LineShown {
            feed: feed.0,
            granted_atoms: line.granted.to_string(),
            left_atoms: line.left.iter().min().copied().unwrap_or(0).to_string(),
            ends_round: line.ends.map(|ends| ends.0),
        })
    });
    lines.collect()
}
