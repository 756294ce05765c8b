//! What a venue's records add up to: open orders, books, trades, and batches that are on their way.

use std::collections::VecDeque;

use quorate_settlement::{Fill, SignedOrder};
use quorate_types::{
    AccountId, Epoch, Hash32, Height, InstrumentId, Losses, PagedMap, PagedSet, RejectCode,
    SortedMap,
};

use crate::book::{Book, Place};
use crate::limits::PAST_FILLS_MAX;
use crate::record::{Batched, Record};
use crate::refusal::Refusal;
use crate::trade::{At, End, Party, Trade};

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
    pub(crate) orders: PagedSet<Hash32>,
    /// The highest report of its trades that are forgotten; 0 if none is.
    pub(crate) forgotten: u64,
}

/// A trade as the chain must see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Due {
    pub(crate) fill: Fill,
    /// The height at which it was settled: kept until the copy of the market is as new.
    pub(crate) settled: Option<Height>,
}

/// A batch that has ended, with all that it takes to hand it in again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Past {
    pub(crate) batched: Batched,
    pub(crate) at: At,
    /// One for each of its trades.
    pub(crate) fills: Vec<Fill>,
}

/// Everything that outlives a venue's process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// How many orders came so far.
    pub(crate) arrivals: u64,
    /// The next trade has the number after this.
    pub(crate) count: u64,
    /// The same for the next report of a trade.
    pub(crate) reports: u64,
    /// Reports up to this one are those of earlier journals, if there were any.
    pub(crate) began: u64,
    /// The newest epoch of the market that was seen, and the losses before it.
    pub(crate) epoch: Epoch,
    pub(crate) losses: Losses,
    pub(crate) clients: PagedMap<AccountId, Client>,
    pub(crate) orders: PagedMap<Hash32, Resting>,
    pub(crate) trades: PagedMap<u64, Trade>,
    /// Fills of trades that have not ended, or that the copy of the market has not seen.
    pub(crate) due: PagedMap<u64, Due>,
    /// Batches on their way, by number.
    pub(crate) batches: PagedMap<u64, Batched>,
    /// Batches of the trades that are remembered after their end, in the order in which they ended.
    pub(crate) past: VecDeque<Past>,
    /// Derived from the rest, like all below.
    pub(crate) books: SortedMap<InstrumentId, Book>,
    /// Trades that are in no batch.
    pub(crate) loose: PagedSet<u64>,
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

    /// The newest epoch of the market that was seen: views of earlier ones are of no use.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Whether an account has ever had an order here.
    #[must_use]
    pub fn is_client(&self, account: &AccountId) -> bool {
        self.clients.contains_key(account)
    }

    /// Requires that every report to an account after this one is remembered. Whoever has heard of one from before this journal has
    /// missed all that the lost one had after it.
    ///
    /// # Errors
    /// [`Refusal::Forgotten`].
    pub fn require_remembered(&self, account: &AccountId, report: u64) -> Result<(), Refusal> {
        let forgotten = self
            .clients
            .get(account)
            .map_or(0, |client| client.forgotten);
        if report < forgotten || (1..self.began).contains(&report) {
            let after = forgotten.max(self.began);
            return Err(Refusal::Forgotten { after });
        }
        Ok(())
    }

    /// Whose orders rest, and whose trades are under way, or would be again after a loss.
    #[must_use]
    pub fn accounts(&self) -> PagedSet<AccountId> {
        let resting = self
            .orders
            .values()
            .map(|resting| resting.signed.order.account);
        let past = self.past.iter().flat_map(|past| &past.fills);
        let fills = self.due.values().map(|due| &due.fill).chain(past);
        let due = fills.flat_map(|fill| [fill.buy.order.account, fill.sell.order.account]);
        resting.chain(due).collect()
    }

    /// Lets something have happened.
    ///
    /// # Errors
    /// [`Contradiction`] if it cannot have, in this state.
    pub fn apply(&mut self, record: &Record) -> Result<(), Contradiction> {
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
            Record::Renewed(batched) => {
                self.take_batch(batched.batch)?;
                self.batches.insert(batched.batch, batched.clone());
                Ok(())
            }
            Record::Settled {
                batch,
                operation,
                at,
                refused,
            } => self.settle(*batch, *operation, *at, refused),
            Record::Returned(batch) => {
                let batched = self.take_batch(*batch)?;
                self.loose.extend(batched.trades);
                Ok(())
            }
            Record::Term(epoch, losses) => {
                (self.epoch, self.losses) = (*epoch, losses.clone());
                let past = std::mem::take(&mut self.past).into_iter();
                let void;
                (void, self.past) = past.partition(|past| self.is_void(past.at));
                void.into_iter().try_for_each(|past| self.revive(past))
            }
            Record::Started(number) => {
                if self.reports == 0 {
                    self.began = *number;
                }
                self.count = self.count.max(*number);
                self.reports = self.reports.max(*number);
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
            voided: None,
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

    fn settle(
        &mut self,
        batch: u64,
        operation: Hash32,
        at: At,
        refused: &[Option<RejectCode>],
    ) -> Result<(), Contradiction> {
        let batched = self.take_batch(batch)?;
        let missing = Contradiction("a trade that ended is not there");
        let mut fills = Vec::with_capacity(refused.len());
        for (trade, refused) in batched.trades.iter().zip(refused) {
            self.reports += 1;
            self.trades.get_mut(trade).ok_or(missing)?.end = Some(End {
                report: self.reports,
                height: at.height,
                operation,
                refused: *refused,
            });
            let due = self.due.get_mut(trade).ok_or(missing)?;
            due.settled = Some(at.height);
            fills.push(due.fill);
            if refused.is_some() {
                self.due.remove(trade);
            }
        }
        self.past.push_back(Past { batched, at, fills });
        self.forget_past();
        Ok(())
    }

    /// Forgets the batches that ended first, with their trades.
    fn forget_past(&mut self) {
        let kept = PAST_FILLS_MAX + self.trades_under_way();
        while let Some(oldest) = self.past.front()
            && self.trades.len() >= kept + oldest.batched.trades.len()
        {
            let trades = oldest.batched.trades.iter();
            for trade in trades.filter_map(|trade| self.trades.remove(trade)) {
                for party in &trade.parties {
                    let client = self.clients.entry(party.account).or_default();
                    client.forgotten = client.forgotten.max(trade.last_report());
                }
            }
            self.past.pop_front();
        }
    }

    /// Where the last batch ended.
    pub(crate) fn ended(&self) -> At {
        let ends = self.past.iter().map(|past| past.at);
        ends.max().unwrap_or_default()
    }

    /// The highest number of a batch that is under way, or remembered.
    pub(crate) fn last_batch(&self) -> Option<u64> {
        let past = self.past.iter().map(|past| past.batched.batch);
        past.chain(self.batches.keys().copied()).max()
    }

    /// Whether what was certified there never happened.
    pub(crate) fn is_void(&self, at: At) -> bool {
        self.losses.void_above(at.epoch, at.height).is_some()
    }

    /// Has a batch under way again. It is signed, and anybody who has it may have it executed: so it keeps its numbers.
    fn revive(&mut self, past: Past) -> Result<(), Contradiction> {
        for (number, fill) in past.batched.trades.iter().zip(past.fills) {
            let trade = self.trades.get_mut(number);
            let trade = trade.ok_or(Contradiction("a trade whose end is void is not there"))?;
            self.reports += 1;
            (trade.voided, trade.end) = (Some(self.reports), None);
            let settled = None;
            self.due.insert(*number, Due { fill, settled });
        }
        self.batches.insert(past.batched.batch, past.batched);
        Ok(())
    }
}
