//! Answers of a venue, and what it tells those who follow something.

use std::sync::Arc;

use quorate_settlement::Market;
use quorate_types::{InstrumentId, SortedMap};
use serde::Serialize;
use serde_json::{Value, json};

use super::answer::{
    BookShown, ClosedShown, OrderShown, PlacedShown, Ticker, TradeShown, fills_of, instruments,
    lines,
};
use super::request::{Channel, Request};
use super::{Note, answer::FillShown};
use crate::limits::LISTED_MAX;
use crate::refusal::Refusal;
use crate::trade::Trade;
use crate::venue::{Effects, Venue};

/// Trades that a new follower is told of.
const LAST_TRADES: usize = 100;

/// Something for all who follow a channel.
#[derive(Clone, Debug)]
pub struct Told {
    /// The channel.
    pub channel: Channel,
    /// Its number there, ascending: of the book's change, the trade or the report. Who has this one or a later one needs it not.
    pub number: u64,
    /// The message.
    pub text: Arc<str>,
}

fn told(channel: Channel, number: u64, data: &impl Serialize) -> Told {
    Told {
        channel,
        number,
        text: Note::of(&channel, &value(data)).into(),
    }
}

fn value(data: &impl Serialize) -> Value {
    serde_json::to_value(data).expect("tables of text and numbers have a JSON form")
}

/// What effects mean to those who follow something.
#[must_use]
pub fn tell(effects: &Effects) -> Vec<Told> {
    let mut all = Vec::new();
    for trade in &effects.trades {
        let number = trade.last_report();
        for party in &trade.parties {
            let channel = Channel::Fills(party.account);
            let fills = fills_of(trade, party.account, number - 1);
            all.extend(fills.iter().map(|fill| told(channel, number, fill)));
        }
        if number == trade.matched {
            let channel = Channel::Trades(trade.instrument);
            all.push(told(channel, trade.number, &TradeShown::from(trade)));
        }
    }
    let closed = effects.closed.iter();
    all.extend(closed.map(|of| told(Channel::Orders(of.account), 0, &ClosedShown::from(of))));
    let books = effects.books.iter();
    all.extend(books.map(|change| {
        let channel = Channel::Book(change.instrument);
        told(channel, change.change, &BookShown::from(change))
    }));
    all
}

/// What changed of the tickers that were told `last`.
#[must_use]
pub fn tell_tickers(market: &Market, last: &mut SortedMap<InstrumentId, Ticker>) -> Vec<Told> {
    let mut all = Vec::new();
    for (id, _) in market.instruments() {
        let Some(ticker) = Ticker::of(market, *id) else {
            continue;
        };
        if last.get(id) != Some(&ticker) {
            all.push(told(Channel::Ticker(*id), 0, &ticker));
            last.insert(*id, ticker);
        }
    }
    all
}

impl Venue {
    /// What somebody who begins to follow a channel is told first, or who has missed what came after `number`.
    #[must_use]
    pub fn catch_up(&self, channel: Channel, number: Option<u64>) -> Vec<Told> {
        match channel {
            Channel::Book(instrument) => {
                let book = self.book(instrument);
                vec![told(channel, book.change, &BookShown::from(&book))]
            }
            Channel::Trades(instrument) => {
                let last = self.last_trades(instrument, LAST_TRADES);
                let missed = last
                    .iter()
                    .filter(|trade| trade.number > number.unwrap_or(0));
                let shown =
                    missed.map(|trade| told(channel, trade.number, &TradeShown::from(trade)));
                shown.collect()
            }
            Channel::Ticker(instrument) => {
                let ticker = self
                    .market()
                    .and_then(|market| Ticker::of(market, instrument));
                let shown = ticker.map(|ticker| told(channel, 0, &ticker));
                shown.into_iter().collect()
            }
            Channel::Fills(account) => {
                let Some(after) = number else {
                    return Vec::new();
                };
                let fills = reports(&self.trades_since(account, after), account, after);
                let shown = fills.iter().map(|fill| told(channel, fill.report, fill));
                shown.collect()
            }
            Channel::Orders(_) => Vec::new(),
        }
    }

    /// Carries out what a client asks, but for logins and channels, which are its connection's.
    ///
    /// # Errors
    /// [`Refusal`].
    pub fn answer(&mut self, request: &Request, now_ms: u64) -> Result<Value, Refusal> {
        Ok(match request {
            Request::Order(signed, manner) => {
                value(&PlacedShown::from(&self.order(signed, *manner, now_ms)?))
            }
            Request::Cancel(account, order) => json!({"left": self.cancel(*account, *order)?}),
            Request::CancelAll(account, instrument) => {
                json!({"cancelled": self.cancel_all(*account, *instrument)})
            }
            Request::Orders(account) => {
                let orders = self.orders(*account);
                let shown = orders.map(|(id, signed, left)| OrderShown::new(&id, signed, left));
                value(&shown.collect::<Vec<_>>())
            }
            Request::Fills(account, after) => {
                self.state().require_remembered(account, *after)?;
                let trades = self.trades_since(*account, *after);
                let mut fills = reports(&trades, *account, *after);
                fills.truncate(LISTED_MAX);
                value(&fills)
            }
            Request::Lines(account) => {
                let market = self.market().ok_or(Refusal::NotReady)?;
                value(&lines(market, *account, self.account()))
            }
            Request::Book(instrument) => value(&BookShown::from(&self.book(*instrument))),
            Request::Trades(instrument) => {
                let trades = self.last_trades(*instrument, LAST_TRADES);
                value(&trades.iter().map(TradeShown::from).collect::<Vec<_>>())
            }
            Request::Instruments => value(&instruments(self.market().ok_or(Refusal::NotReady)?)),
            Request::Login(..) | Request::Subscribe(_) | Request::Unsubscribe(_) => {
                return Err(Refusal::Malformed("this is for the connection"));
            }
        })
    }
}

/// Reports of trades to an account after one, in their order.
fn reports(trades: &[Trade], account: quorate_types::AccountId, after: u64) -> Vec<FillShown> {
    let mut fills: Vec<FillShown> = trades
        .iter()
        .flat_map(|trade| fills_of(trade, account, after))
        .collect();
    fills.sort_by_key(|fill| fill.report);
    fills
}
