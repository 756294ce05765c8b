//! Makers and takers. Each keeps its own books of what it was told, over all its connections.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chacha20::rand_core::Rng;
use quorate_node::random;
use quorate_node::time::unix_millis;
use quorate_types::{AccountId, ChainId, ShardId};
use quorate_venue::Manner;
use quorate_venue::limits::LISTED_MAX;
use quorate_venue::message::{
    Channel, ClosedShown, FillShown, PlacedShown, Request, Stage, Ticker,
};
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::exchange::PERPETUAL;
use super::line::{Line, Pen};

/// How long an order is good, in milliseconds.
const GOOD_MS: u64 = 60_000;
/// Pause before a trader connects again.
const PAUSE: Duration = Duration::from_millis(100);
/// Prices are whole multiples of this.
const TICK: i64 = 1_000_000;
/// Lots at each price of a maker, at so many prices on each side.
const QUOTED: i64 = 50;
const PRICES: i64 = 3;
/// What a taker takes at most at once, and holds.
const TAKEN: u64 = 20;
const HELD: i64 = 300;

/// What a trader does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Quotes around the mark, and cancels when it moves.
    Maker,
    /// Takes what is there, now and then.
    Taker,
}

pub(super) struct Trader {
    pub(super) owner: quorate_crypto::IdentitySecret,
    pub(super) role: Role,
    pub(super) url: String,
    pub(super) chain: ChainId,
    pub(super) shard: ShardId,
    pub(super) venue: AccountId,
    pub(super) books: Books,
}

/// What a trader was told.
#[derive(Default)]
pub(super) struct Books {
    /// Its trades: lots, negative if sold, and how each ended, if it did.
    pub(super) trades: BTreeMap<u64, (i64, Option<Ended>)>,
    /// Those of which an end was taken back.
    pub(super) void: BTreeSet<u64>,
    /// When the newest trade was matched that any trader knows to be certified, in milliseconds since 1970.
    certified: watch::Sender<u64>,
    /// The last report.
    report: u64,
    /// When orders were sent that traded at once.
    sent: BTreeMap<String, Instant>,
    /// How long it took from an order to the answer that it was matched, and to the report that this is certified.
    pub(super) to_matched: Vec<Duration>,
    pub(super) to_certified: Vec<Duration>,
    /// Answers other than a place in the book or a trade, by name.
    pub(super) refused: BTreeMap<String, u64>,
    pub(super) orders: u64,
    pub(super) connections: u64,
}

/// How a trade ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ended {
    Certified,
    /// With the name of a code.
    Failed(String),
}

impl Trader {
    /// Trades until it is told to stop, and then waits until all its trades have ended, or no longer than `most`.
    pub(super) async fn run(mut self, stop: watch::Receiver<bool>, most: Duration) -> Self {
        let mut end = None;
        loop {
            // Whatever breaks, the chain and the venue's journal have it: a trader connects again and asks.
            let traded = self.trade(&stop, &mut end, most).await;
            if *stop.borrow() {
                end.get_or_insert(Instant::now() + most);
            }
            if traded.is_ok() || end.is_some_and(|end| Instant::now() > end) {
                return self;
            }
            sleep(PAUSE).await;
        }
    }

    async fn trade(
        &mut self,
        stop: &watch::Receiver<bool>,
        end: &mut Option<Instant>,
        most: Duration,
    ) -> anyhow::Result<()> {
        let (chain, shard, venue) = (self.chain, self.shard, self.venue);
        let pen = Pen {
            owner: &self.owner,
            chain,
            shard,
            venue,
        };
        let account = pen.account();
        let mut line = Line::open(&self.url, &pen).await?;
        self.books.connections += 1;
        let channels = vec![
            Channel::Fills(account),
            Channel::Orders(account),
            Channel::Ticker(PERPETUAL),
        ];
        let _: Value = line.ask(&Request::Subscribe(channels)).await??;
        self.books.catch_up(&mut line, account).await?;
        let (mut mark, mut has_cancelled) = (None, false);
        loop {
            if *stop.borrow() && !has_cancelled {
                end.get_or_insert(Instant::now() + most);
                has_cancelled = true;
                let _: Value = line.ask(&Request::CancelAll(account, None)).await??;
                // What was matched before that is known by then.
                self.books.catch_up(&mut line, account).await?;
            }
            if let Some(end) = end {
                if Instant::now() > *end || self.books.is_over() {
                    return Ok(());
                }
            } else if let (Role::Taker, Some(mark)) = (self.role, mark) {
                take(&pen, &mut line, &mut self.books, mark).await?;
            }
            let rest = match self.role {
                Role::Maker => 200,
                Role::Taker => 20 + random::generator().next_u64() % 100,
            };
            let next = Instant::now() + Duration::from_millis(rest);
            // All that has come is heard before the next order.
            while let Some((channel, data)) = line.told(next).await? {
                match channel.split('.').next() {
                    Some("fills") => self.books.hear(&serde_json::from_value(data)?),
                    Some("ticker") => {
                        let ticker: Ticker = serde_json::from_value(data)?;
                        mark = ticker.mark_price.as_deref().and_then(price_of);
                        if let (Role::Maker, Some(mark), None) = (self.role, mark, &end) {
                            quote(&pen, &mut line, &mut self.books, mark).await?;
                        }
                    }
                    Some("orders") => {
                        let closed: ClosedShown = serde_json::from_value(data)?;
                        if closed.reason.code > 0 {
                            *self.books.refused.entry(closed.reason.name).or_default() += 1;
                        }
                    }
                    _ => {}
                }
            }
        }
    }
}

/// Cancels a maker's quotes and places new ones around the mark.
async fn quote(pen: &Pen<'_>, line: &mut Line, books: &mut Books, mark: i64) -> anyhow::Result<()> {
    let _: Value = line.ask(&Request::CancelAll(pen.account(), None)).await??;
    for step in 1..=PRICES {
        for side in [1, -1] {
            // A thousandth of the price apart.
            let price = mark - side * step * (mark / 1_000);
            let order = (side * QUOTED, price - price % TICK);
            books.place(pen, line, order, Manner::PostOnly).await?;
        }
    }
    Ok(())
}

/// Buys or sells a few lots at once, whatever the price.
async fn take(pen: &Pen<'_>, line: &mut Line, books: &mut Books, mark: i64) -> anyhow::Result<()> {
    let dice = random::generator().next_u64();
    let lots = i64::try_from(dice % TAKEN).unwrap_or(0) + 1;
    let held = books.held();
    let buys = if held.abs() > HELD {
        held < 0
    } else {
        dice >> 32 & 1 == 0
    };
    let side = if buys { 1 } else { -1 };
    let limit = mark + side * (mark / 50);
    books
        .place(
            pen,
            line,
            (side * lots, limit - limit % TICK),
            Manner::Immediate,
        )
        .await
}

impl Books {
    pub(super) fn new(certified: watch::Sender<u64>) -> Self {
        Self {
            certified,
            ..Self::default()
        }
    }

    async fn place(
        &mut self,
        pen: &Pen<'_>,
        line: &mut Line,
        order: (i64, i64),
        manner: Manner,
    ) -> anyhow::Result<()> {
        self.orders += 1;
        let now_ms = unix_millis();
        // Larger than that of any order before, also over connections.
        let nonce = now_ms * 1_000 + self.orders % 1_000;
        let signed = pen.order(PERPETUAL, order, (now_ms + GOOD_MS, nonce));
        let id = signed.order.id().to_hex();
        let start = Instant::now();
        self.sent.insert(id.clone(), start);
        let placed = line.ask(&Request::Order(Box::new(signed), manner)).await?;
        let fault = match placed {
            Ok(PlacedShown {
                filled, cancelled, ..
            }) => {
                if filled > 0 {
                    self.to_matched.push(start.elapsed());
                } else {
                    self.sent.remove(&id);
                }
                cancelled
            }
            Err(fault) => {
                self.sent.remove(&id);
                Some(fault)
            }
        };
        if let Some(fault) = fault {
            *self.refused.entry(fault.name).or_default() += 1;
        }
        Ok(())
    }

    /// Asks for what was reported while nobody listened.
    async fn catch_up(&mut self, line: &mut Line, account: AccountId) -> anyhow::Result<()> {
        loop {
            let request = Request::Fills(account, self.report);
            let fills: Vec<FillShown> = line.ask(&request).await??;
            fills.iter().for_each(|fill| self.hear(fill));
            if fills.len() < LISTED_MAX {
                return Ok(());
            }
        }
    }

    fn hear(&mut self, fill: &FillShown) {
        self.report = self.report.max(fill.report);
        let lots = i64::try_from(fill.lots).unwrap_or(i64::MAX);
        let lots = if fill.side == "buy" { lots } else { -lots };
        let (_, ended) = self.trades.entry(fill.trade).or_insert((lots, None));
        match fill.state {
            Stage::Matched => {}
            Stage::Void => {
                *ended = None;
                self.void.insert(fill.trade);
            }
            Stage::Certified => {
                *ended = Some(Ended::Certified);
                let newest = |time_ms: &mut u64| *time_ms = fill.time_ms.max(*time_ms);
                self.certified.send_modify(newest);
                let sent = self.sent.remove(&fill.order);
                self.to_certified.extend(sent.map(|start| start.elapsed()));
            }
            Stage::Failed => {
                let name = fill.error.as_ref().map(|fault| fault.name.clone());
                *ended = Some(Ended::Failed(name.unwrap_or_default()));
            }
        }
    }

    /// Whether all trades have ended.
    fn is_over(&self) -> bool {
        self.trades.values().all(|(_, ended)| ended.is_some())
    }

    /// Lots that it should hold by what it was told.
    pub(super) fn held(&self) -> i64 {
        let certified = self.trades.values();
        let certified = certified.filter(|(_, ended)| *ended == Some(Ended::Certified));
        certified.map(|(lots, _)| lots).sum()
    }
}

/// A price out of a message, in 1e-8 quote.
fn price_of(text: &str) -> Option<i64> {
    let units = quorate_console::decimal::parse(text, 8).ok()?;
    i64::try_from(units).ok()
}
