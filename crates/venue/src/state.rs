//! What a venue's records add up to: open orders, books, trades, and batches that are on their way.

use std::collections::{BTreeMap, BTreeSet};

use quorate_settlement::{Fill, SignedOrder};
use quorate_types::{AccountId, Hash32, Height, InstrumentId, SortedMap};

use crate::book::{Book, Place};
use crate::limits::PAST_FILLS_MAX;
use crate::record::{Batched, Record};
use crate::trade::{End, Party, Trade};

/// An order that rests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Resting {
    pub(crate) signed: SignedOrder,
    /// Lots that are not matched yet.
    pub(crate) left: u64,
    /// Its number among all orders.
    pub(crate) arrival: u64,
}

impl Resting {
    const fn place(&self) -> Place {
        Place {
            is_buy: self.signed.order.is_buy,
            price: self.signed.order.limit_price,
            arrival: self.arrival,
        }
    }
}

/// Somebody who has sent an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Client {
    /// The nonce of the last order: the next must have a higher one, so that none comes twice.
    pub(crate) nonce: u64,
    /// Orders that rest.
    pub(crate) orders: BTreeSet<Hash32>,
}

/// A trade as the chain must see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Due {
    pub(crate) fill: Fill,
    /// The height at which it was settled: kept until the copy of the market is as new.
    pub(crate) settled: Option<Height>,
}

/// Everything that outlives a venue's process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// How many orders came so far.
    pub(crate) arrivals: u64,
    /// How many trades were made.
    pub(crate) count: u64,
    /// How many reports there were of them.
    pub(crate) reports: u64,
    pub(crate) clients: BTreeMap<AccountId, Client>,
    pub(crate) orders: BTreeMap<Hash32, Resting>,
    pub(crate) trades: BTreeMap<u64, Trade>,
    /// Fills of trades that have not ended, or that the copy of the market has not seen.
    pub(crate) due: BTreeMap<u64, Due>,
    /// Batches on their way, by number.
    pub(crate) batches: BTreeMap<u64, Batched>,
    /// Derived from the rest, like all below.
    pub(crate) books: SortedMap<InstrumentId, Book>,
    /// Trades that are in no batch.
    pub(crate) loose: BTreeSet<u64>,
}

/// Why records do not fit the state that they should change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the journal contradicts itself: {0}")]
pub struct Contradiction(pub(crate) &'static str);

impl State {
    /// How many orders rest.
    #[must_use]
    pub fn open_orders(&self) -> usize {
        self.orders.len()
    }

    /// How many trades have no certified end.
    #[must_use]
    pub fn trades_under_way(&self) -> usize {
        let batches = self.batches.values().map(|batch| batch.trades.len());
        self.loose.len() + batches.sum::<usize>()
    }

    /// Whether an account has ever had an order here.
    #[must_use]
    pub fn is_client(&self, account: &AccountId) -> bool {
        self.clients.contains_key(account)
    }

    /// Whose orders rest, and whose trades are under way.
    #[must_use]
    pub fn accounts(&self) -> BTreeSet<AccountId> {
        let resting = self
            .orders
            .values()
            .map(|resting| resting.signed.order.account);
        let fills = self.due.values().map(|due| &due.fill);
        let due = fills.flat_map(|fill| [fill.buy.order.account, fill.sell.order.account]);
        resting.chain(due).collect()
    }

    /// Lets something have happened.
    pub(crate) fn apply(&mut self, record: &Record) -> Result<(), Contradiction> {
        match record {
            Record::Opened(signed) => {
                self.open(signed.order.id(), signed);
                Ok(())
            }
            Record::Matched {
                maker,
                taker,
                lots,
                time_ms,
            } => self.trade(maker, taker, *lots, *time_ms),
            Record::Closed(order) => {
                let left = self.orders.get(order).map(|resting| resting.left);
                self.take(
                    order,
                    left.ok_or(Contradiction("a closed order is not there"))?,
                )
            }
            Record::Batched(batched) => {
                for trade in &batched.trades {
                    if !self.loose.remove(trade) {
                        return Err(Contradiction("a trade is in two batches"));
                    }
                }
                self.batches.insert(batched.batch, batched.clone());
                Ok(())
            }
            Record::Settled {
                batch,
                height,
                refused,
            } => {
                let batched = self.take_batch(*batch)?;
                let operation = batched.operation;
                for (trade, refused) in batched.trades.iter().zip(refused) {
                    self.reports += 1;
                    let end = End {
                        report: self.reports,
                        height: *height,
                        operation,
                        refused: *refused,
                    };
                    self.end(*trade, end)?;
                }
                self.forget_past();
                Ok(())
            }
            Record::Returned(batch) => {
                let batched = self.take_batch(*batch)?;
                self.loose.extend(batched.trades);
                Ok(())
            }
        }
    }

    fn open(&mut self, id: Hash32, signed: &SignedOrder) {
        self.arrivals += 1;
        let resting = Resting {
            signed: *signed,
            left: signed.order.lots,
            arrival: self.arrivals,
        };
        let client = self.clients.entry(signed.order.account).or_default();
        client.nonce = signed.order.nonce;
        self.rest(id, resting);
    }

    /// Puts an order where it can be found.
    pub(crate) fn rest(&mut self, id: Hash32, resting: Resting) {
        let order = &resting.signed.order;
        let client = self.clients.entry(order.account).or_default();
        client.orders.insert(id);
        let book = self.books.entry(order.instrument).or_default();
        book.insert(resting.place(), id, resting.left);
        self.orders.insert(id, resting);
    }

    /// Takes lots off an order, which is over when none are left.
    fn take(&mut self, id: &Hash32, lots: u64) -> Result<(), Contradiction> {
        let missing = Contradiction("an order is not there");
        let resting = self.orders.get_mut(id).ok_or(missing)?;
        let left = resting.left.checked_sub(lots);
        resting.left = left.ok_or(Contradiction("an order is filled beyond its lots"))?;
        let resting = *resting;
        let order = &resting.signed.order;
        let is_over = resting.left == 0;
        if let Some(book) = self.books.get_mut(&order.instrument) {
            book.take(resting.place(), lots, is_over);
            if book.is_empty() {
                self.books.remove(&order.instrument);
            }
        }
        if is_over {
            self.orders.remove(id);
            if let Some(client) = self.clients.get_mut(&order.account) {
                client.orders.remove(id);
            }
        }
        Ok(())
    }

    fn trade(
        &mut self,
        maker: &Hash32,
        taker: &Hash32,
        lots: u64,
        time_ms: u64,
    ) -> Result<(), Contradiction> {
        let order = |id| {
            let resting = self.orders.get(id).map(|resting| resting.signed);
            resting.ok_or(Contradiction("an order that was matched is not there"))
        };
        let (first, last) = (order(maker)?, order(taker)?);
        let is_taker_buy = last.order.is_buy;
        let party = |id: &Hash32, signed: &SignedOrder| Party {
            account: signed.order.account,
            order: *id,
        };
        let (first_party, last_party) = (party(maker, &first), party(taker, &last));
        let (parties, (buy, sell)) = if is_taker_buy {
            ([last_party, first_party], (last, first))
        } else {
            ([first_party, last_party], (first, last))
        };
        let price = first.order.limit_price;
        (self.count, self.reports) = (self.count + 1, self.reports + 1);
        let trade = Trade {
            number: self.count,
            instrument: first.order.instrument,
            lots,
            price,
            parties,
            is_taker_buy,
            time_ms,
            matched: self.reports,
            end: None,
        };
        let fill = Fill {
            buy,
            sell,
            lots,
            price,
        };
        let settled = None;
        self.trades.insert(trade.number, trade);
        self.due.insert(trade.number, Due { fill, settled });
        self.loose.insert(trade.number);
        self.take(maker, lots)?;
        self.take(taker, lots)
    }

    fn take_batch(&mut self, batch: u64) -> Result<Batched, Contradiction> {
        let batched = self.batches.remove(&batch);
        batched.ok_or(Contradiction("a batch that ended is not there"))
    }

    fn end(&mut self, trade: u64, end: End) -> Result<(), Contradiction> {
        let known = self.trades.get_mut(&trade);
        let known = known.ok_or(Contradiction("a trade that ended is not there"))?;
        known.end = Some(end);
        match self.due.get_mut(&trade) {
            Some(due) if end.refused.is_none() => due.settled = Some(end.height),
            _ => {
                self.due.remove(&trade);
            }
        }
        Ok(())
    }

    /// Forgets the oldest trades that have ended, also behind one that has not.
    fn forget_past(&mut self) {
        let kept = PAST_FILLS_MAX + self.trades_under_way();
        // An end that came late stays as long as any.
        let least = u64::try_from(PAST_FILLS_MAX).unwrap_or(u64::MAX);
        let is_old = |end: End| self.reports - end.report >= least;
        let past = self
            .trades
            .values()
            .filter(|trade| trade.end.is_some_and(is_old));
        let old = past.take(self.trades.len().saturating_sub(kept));
        for number in old.map(|trade| trade.number).collect::<Vec<_>>() {
            self.trades.remove(&number);
        }
    }
}
