//! What clients say.

use std::fmt;
use std::str::FromStr;

use quorate_settlement::SignedOrder;
use quorate_types::{AccountId, Decode, Encode, Hash32, InstrumentId};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::refusal::Refusal;
use crate::venue::Manner;

/// A request, and what its answer is known by.
#[derive(Debug)]
pub struct Call {
    /// Whatever the client wants to know the answer by.
    pub id: Value,
    /// What it asks.
    pub request: Result<Request, Refusal>,
}

/// What a client asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Proves that the connection speaks for an account: with an order of no lots, which nobody can fill, whose nonce is the
    /// connection's challenge.
    Login(Box<SignedOrder>),
    /// Places an order.
    Order(Box<SignedOrder>, Manner),
    /// Cancels one.
    Cancel(AccountId, Hash32),
    /// Cancels all of an account, or all in one instrument.
    CancelAll(AccountId, Option<InstrumentId>),
    /// Lists orders that rest.
    Orders(AccountId),
    /// Lists what was reported of an account's trades after a report.
    Fills(AccountId, u64),
    /// Lists lines of credit.
    Lines(AccountId),
    /// A whole book.
    Book(InstrumentId),
    /// The last trades.
    Trades(InstrumentId),
    /// What trades here.
    Instruments,
    /// Follows channels.
    Subscribe(Vec<Channel>),
    /// Leaves them.
    Unsubscribe(Vec<Channel>),
}

/// Something to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Channel {
    /// `book.INSTRUMENT`: first the whole book, then its changes.
    Book(InstrumentId),
    /// `trades.INSTRUMENT`: trades as they are matched.
    Trades(InstrumentId),
    /// `ticker.INSTRUMENT`: mark, and price of the underlying.
    Ticker(InstrumentId),
    /// `fills.ACCOUNT`: an account's trades, each twice.
    Fills(AccountId),
    /// `orders.ACCOUNT`: orders that left their book before they were filled.
    Orders(AccountId),
}

impl fmt::Display for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Book(instrument) => write!(f, "book.{instrument}"),
            Self::Trades(instrument) => write!(f, "trades.{instrument}"),
            Self::Ticker(instrument) => write!(f, "ticker.{instrument}"),
            Self::Fills(account) => write!(f, "fills.{account}"),
            Self::Orders(account) => write!(f, "orders.{account}"),
        }
    }
}

impl FromStr for Channel {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        let unknown = Refusal::Malformed(
            "a channel is book.N, trades.N or ticker.N for an instrument, fills.ID or orders.ID for an account",
        );
        let (kind, of) = text.split_once('.').ok_or(unknown)?;
        let instrument = || of.parse().map(InstrumentId).map_err(|_| unknown);
        let account = || array(of).map(AccountId).ok_or(unknown);
        Ok(match kind {
            "book" => Self::Book(instrument()?),
            "trades" => Self::Trades(instrument()?),
            "ticker" => Self::Ticker(instrument()?),
            "fills" => Self::Fills(account()?),
            "orders" => Self::Orders(account()?),
            _ => return Err(unknown),
        })
    }
}

fn array<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    Some(bytes)
}

#[derive(Deserialize)]
struct Raw {
    #[serde(default)]
    id: Value,
    method: String,
    #[serde(default)]
    params: Value,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LoginParams {
    order: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct OrderParams {
    order: String,
    #[serde(default)]
    post_only: bool,
    #[serde(default)]
    immediate: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CancelParams {
    account: String,
    order: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AccountParams {
    account: String,
    #[serde(default)]
    instrument: Option<u32>,
    #[serde(default)]
    after: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct InstrumentParams {
    instrument: u32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChannelsParams {
    channels: Vec<String>,
}

impl Call {
    /// Reads a message.
    #[must_use]
    pub fn read(text: &str) -> Self {
        match serde_json::from_str::<Raw>(text) {
            Ok(raw) => Self {
                id: raw.id,
                request: read(&raw.method, raw.params),
            },
            Err(_) => Self {
                id: Value::Null,
                request: Err(Refusal::Malformed(
                    "expected JSON like {\"id\": 1, \"method\": \"book\", \"params\": {\"instrument\": 1}}",
                )),
            },
        }
    }
}

fn params<T: DeserializeOwned>(value: Value, expected: &'static str) -> Result<T, Refusal> {
    serde_json::from_value(value).map_err(|_| Refusal::Malformed(expected))
}

fn account(text: &str) -> Result<AccountId, Refusal> {
    let account = array(text).map(AccountId);
    account.ok_or(Refusal::Malformed("an account has 64 hexadecimal digits"))
}

fn order(text: &str) -> Result<Box<SignedOrder>, Refusal> {
    let expected = Refusal::Malformed("order: a signed order's bytes in hexadecimal");
    let bytes = hex::decode(text).map_err(|_| expected)?;
    let order = SignedOrder::from_bytes(&bytes).map_err(|_| expected)?;
    Ok(Box::new(order))
}

fn of_account(value: Value) -> Result<(AccountId, AccountParams), Refusal> {
    let expected = "params of this method: account, and what docs/order-book.md lists for it";
    let params: AccountParams = params(value, expected)?;
    Ok((account(&params.account)?, params))
}

fn of_instrument(value: Value) -> Result<InstrumentId, Refusal> {
    let params: InstrumentParams = params(value, "params: instrument, a number, and nothing else")?;
    Ok(InstrumentId(params.instrument))
}

fn read(method: &str, value: Value) -> Result<Request, Refusal> {
    Ok(match method {
        "login" => {
            let params: LoginParams = params(value, "params: order")?;
            Request::Login(order(&params.order)?)
        }
        "order" => {
            let params: OrderParams = params(
                value,
                "params: order, in hexadecimal; post_only and immediate, true or false; and nothing else",
            )?;
            let order = order(&params.order)?;
            let manner = match (params.post_only, params.immediate) {
                (false, false) => Manner::Limit,
                (true, false) => Manner::PostOnly,
                (false, true) => Manner::Immediate,
                (true, true) => {
                    return Err(Refusal::Malformed(
                        "post_only and immediate exclude each other",
                    ));
                }
            };
            Request::Order(order, manner)
        }
        "cancel" => {
            let params: CancelParams = params(value, "params: account, order")?;
            // Whoever is told that there is no such order believes that it rests no more.
            let expected = Refusal::Malformed("order: an order's id, 64 hexadecimal digits");
            let order = array(&params.order).map(Hash32).ok_or(expected)?;
            Request::Cancel(account(&params.account)?, order)
        }
        "cancel_all" => {
            let (account, params) = of_account(value)?;
            Request::CancelAll(account, params.instrument.map(InstrumentId))
        }
        "orders" => Request::Orders(of_account(value)?.0),
        "lines" => Request::Lines(of_account(value)?.0),
        "fills" => {
            let (account, params) = of_account(value)?;
            Request::Fills(account, params.after)
        }
        "book" => Request::Book(of_instrument(value)?),
        "trades" => Request::Trades(of_instrument(value)?),
        "instruments" => Request::Instruments,
        "subscribe" | "unsubscribe" => {
            let params: ChannelsParams = params(value, "params: channels, a list")?;
            let channels = params.channels.iter().map(|name| name.parse());
            let channels = channels.collect::<Result<_, _>>()?;
            if method == "subscribe" {
                Request::Subscribe(channels)
            } else {
                Request::Unsubscribe(channels)
            }
        }
        _ => {
            return Err(Refusal::Malformed(
                "no such method: login, order, cancel, cancel_all, orders, fills, lines, book, trades, instruments, subscribe, unsubscribe",
            ));
        }
    })
}

impl Request {
    /// The message that asks this.
    #[must_use]
    pub fn write(&self, id: u64) -> String {
        let names = |channels: &[Channel]| {
            let names = channels.iter().map(ToString::to_string);
            names.collect::<Vec<_>>()
        };
        let (method, params) = match self {
            Self::Login(order) => (
                "login",
                serde_json::json!({"order": hex::encode(order.to_bytes())}),
            ),
            Self::Order(order, manner) => (
                "order",
                serde_json::json!({
                    "order": hex::encode(order.to_bytes()),
                    "post_only": *manner == Manner::PostOnly,
                    "immediate": *manner == Manner::Immediate,
                }),
            ),
            Self::Cancel(account, order) => (
                "cancel",
                serde_json::json!({"account": account.to_hex(), "order": order.to_hex()}),
            ),
            Self::CancelAll(account, instrument) => (
                "cancel_all",
                serde_json::json!({"account": account.to_hex(), "instrument": instrument.map(|of| of.0)}),
            ),
            Self::Orders(account) => ("orders", serde_json::json!({"account": account.to_hex()})),
            Self::Lines(account) => ("lines", serde_json::json!({"account": account.to_hex()})),
            Self::Fills(account, after) => (
                "fills",
                serde_json::json!({"account": account.to_hex(), "after": after}),
            ),
            Self::Book(instrument) => ("book", serde_json::json!({"instrument": instrument.0})),
            Self::Trades(instrument) => ("trades", serde_json::json!({"instrument": instrument.0})),
            Self::Instruments => ("instruments", serde_json::json!({})),
            Self::Subscribe(channels) => (
                "subscribe",
                serde_json::json!({"channels": names(channels)}),
            ),
            Self::Unsubscribe(channels) => (
                "unsubscribe",
                serde_json::json!({"channels": names(channels)}),
            ),
        };
        let call =
            serde_json::json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params});
        call.to_string()
    }
}
