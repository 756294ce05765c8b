//! The venue as a state machine: orders and what is known of the chain come in; answers, trades, books and batches go out.

mod batches;
mod earlier;
mod matching;
mod orders;

use quorate_crypto::IdentitySecret;
use quorate_settlement::{Clock, Expiry, Facts, Market, MarketError, SignedOperation};
use quorate_types::{
    AccountId, Hash32, Height, InstrumentId, PagedMap, PagedSet, RejectCode, SortedMap,
};

use crate::copy::{Copy, View};
use crate::limits::{BATCH_ROUNDS, ORDER_LIFE_MS};
use crate::record::Record;
use crate::refusal::Why;
use crate::state::State;
use crate::trade::{At, Trade};

use earlier::Earlier;

pub use batches::ends_a_batch;
pub use orders::{Manner, Placed};

/// A venue.
pub struct Venue {
    facts: Facts,
    account: AccountId,
    key: IdentitySecret,
    state: State,
    copy: Option<Copy>,
    /// The highest view, and its time in milliseconds: the chain's, unless it came earlier than that.
    seen: Option<(At, u64)>,
    /// Numbers of the next batch: in its lane, and among batches. None while that hangs on batches under way.
    next: Option<(u64, u64)>,
    /// Where the last batch ended: what is known of numbers before it is out of date.
    ended: At,
    /// Batches below this number are executed, as the last view shows.
    executed: u64,
    /// The highest number that a batch is known to have had.
    last_batch: Option<u64>,
    earlier: Earlier,
    /// When batches were handed in for the last time, in milliseconds.
    sent: PagedMap<u64, u64>,
    /// How often each book changed.
    changes: SortedMap<InstrumentId, u64>,
    /// Levels that changed since effects were taken.
    touched: PagedSet<(InstrumentId, bool, i64)>,
    effects: Effects,
}

/// What a venue wants done. Records must be durable before anybody learns of the rest.
#[derive(Debug, Default)]
pub struct Effects {
    /// For the journal.
    pub records: Vec<Record>,
    /// Trades that were matched, that ended, or whose end is void, in the order of their reports.
    pub trades: Vec<Trade>,
    /// Orders that left their books before they were filled.
    pub closed: Vec<Closed>,
    /// What changed in books.
    pub books: Vec<BookChange>,
    /// Batches for the chain, in this order: again and again until it is known what became of them.
    pub batches: Vec<SignedOperation>,
}

/// An order that left its book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed {
    /// Whose it was.
    pub account: AccountId,
    /// The order.
    pub order: Hash32,
    /// Lots that were not matched.
    pub left: u64,
    /// Why.
    pub why: Why,
}

/// A book's new levels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BookChange {
    /// Whose book.
    pub instrument: InstrumentId,
    /// How often the book had changed before; `None` in a snapshot, which has all levels.
    pub previous: Option<u64>,
    /// How often it has now.
    pub change: u64,
    /// Prices, and the lots that are there now: 0 if nobody is. The best first in a snapshot.
    pub bids: Vec<(i64, u64)>,
    /// The same of those who sell.
    pub asks: Vec<(i64, u64)>,
}

impl Venue {
    /// The venue that signs with `key` for `account`, where its journal ends.
    #[must_use]
    pub fn new(facts: Facts, account: AccountId, key: IdentitySecret, state: State) -> Self {
        Self {
            ended: state.ended(),
            last_batch: state.last_batch(),
            // Batches after the last one that is under way may have ended: only the chain can tell.
            next: None,
            facts,
            account,
            key,
            state,
            copy: None,
            seen: None,
            executed: 0,
            earlier: Earlier::default(),
            sent: PagedMap::new(),
            changes: SortedMap::new(),
            touched: PagedSet::new(),
            effects: Effects::default(),
        }
    }

    /// Its account.
    #[must_use]
    pub const fn account(&self) -> AccountId {
        self.account
    }

    /// What must outlive the process.
    #[must_use]
    pub const fn state(&self) -> &State {
        &self.state
    }

    /// The market as the venue knows it: certified, with trades on top that are on their way.
    #[must_use]
    pub fn market(&self) -> Option<&Market> {
        self.copy.as_ref().map(Copy::market)
    }

    /// Learns what the chain has certified, in any order with what became of batches. A view of an earlier epoch than
    /// one before it is ignored: it may be void.
    ///
    /// # Errors
    /// [`MarketError`] for a view that is none; then nothing has changed.
    pub fn see(&mut self, view: &View, now_ms: u64) -> Result<(), MarketError> {
        if view.at.epoch < self.state.epoch {
            return Ok(());
        }
        let mut copy = Copy::new(self.facts, self.account, view)?;
        if view.at.epoch > self.state.epoch {
            self.begin_term(view);
        }
        let numbers = copy.numbers();
        let seen = |settled: Option<Height>| settled.is_some_and(|height| height <= view.at.height);
        self.state.due.retain(|_, due| !seen(due.settled));
        // Batches below the venue's next number are in the view, also if nobody has heard of their end.
        let executed = self.state.batches.range(..numbers.1);
        let executed: PagedSet<u64> = executed.flat_map(|(_, of)| of.trades.clone()).collect();
        for (trade, due) in &self.state.due {
            if !executed.contains(trade) {
                // What the market refuses by now, it will refuse on the chain.
                let _ = copy.fill(&due.fill);
            }
        }
        if self.seen.is_none_or(|(at, _)| at < view.at) {
            // A validator that catches up has ever newer heights, all of them old: only the chain's clock tells.
            self.seen = Some((view.at, now_ms.min(copy.clock().now_ms)));
        }
        if self.last_batch.is_none() {
            self.earlier.see(numbers.1, copy.clock(), now_ms);
        }
        self.copy = Some(copy);
        self.follow(view.at, numbers);
        self.close_overdue();
        Ok(())
    }

    /// Takes back the ends of trades that the losses of a view make void.
    fn begin_term(&mut self, view: &View) {
        let before = self.state.reports;
        self.record(Record::Term(view.at.epoch, view.losses.clone()));
        let trades = self.state.trades.values().copied();
        let mut void: Vec<Trade> = trades.filter(|it| it.last_report() > before).collect();
        void.sort_by_key(Trade::last_report);
        self.effects.trades.extend(void);
    }

    /// What is to be done since this was last called.
    pub fn take_effects(&mut self, now_ms: u64) -> Effects {
        self.make_batches(now_ms);
        let touched = std::mem::take(&mut self.touched);
        let mut books: SortedMap<InstrumentId, BookChange> = SortedMap::new();
        for (instrument, is_buy, price) in touched {
            let change = books.entry(instrument).or_default();
            let book = self.state.books.get(&instrument);
            let lots = book.map_or(0, |book| book.lots_at(is_buy, price));
            let side = if is_buy {
                &mut change.bids
            } else {
                &mut change.asks
            };
            side.push((price, lots));
        }
        for (instrument, mut change) in books {
            let count = self.changes.entry(instrument).or_default();
            change.instrument = instrument;
            change.previous = Some(*count);
            *count += 1;
            change.change = *count;
            self.effects.books.push(change);
        }
        std::mem::take(&mut self.effects)
    }

    /// A whole book, as changes up to now have made it.
    #[must_use]
    pub fn book(&self, instrument: InstrumentId) -> BookChange {
        let book = self.state.books.get(&instrument);
        let levels = |is_buy| book.map(|book| book.levels(is_buy).collect());
        BookChange {
            instrument,
            previous: None,
            change: self.changes.get(&instrument).copied().unwrap_or(0),
            bids: levels(true).unwrap_or_default(),
            asks: levels(false).unwrap_or_default(),
        }
    }

    /// Lets something have happened, and writes it down.
    fn record(&mut self, record: Record) {
        let applied = self.state.apply(&record);
        applied.expect("a venue records what its state allows");
        self.effects.records.push(record);
    }

    /// Notes that the level of an order changes.
    fn touch(&mut self, order: &Hash32) {
        if let Some(resting) = self.state.orders.get(order) {
            let order = &resting.signed.order;
            let level = (order.instrument, order.is_buy, order.limit_price);
            self.touched.insert(level);
        }
    }

    /// Takes what is left of an order out of its book.
    fn close(&mut self, order: Hash32, why: Why) {
        self.touch(&order);
        self.close_unseen(order, why);
    }

    /// The same of one that no book has shown.
    fn close_unseen(&mut self, order: Hash32, why: Why) {
        let Some(resting) = self.state.orders.get(&order) else {
            return;
        };
        let (account, left) = (resting.signed.order.account, resting.left);
        self.record(Record::Closed(order));
        self.effects.closed.push(Closed {
            account,
            order,
            left,
            why,
        });
    }

    /// Closes what can never be filled any more.
    fn close_overdue(&mut self) {
        let Some(market) = self.copy.as_ref().map(Copy::market) else {
            return;
        };
        let mut overdue = Vec::new();
        for (id, resting) in &self.state.orders {
            let order = &resting.signed.order;
            if let Some(code) = over(market, self.account, order) {
                overdue.push((*id, code));
            }
        }
        for (order, code) in overdue {
            self.close(order, Why::Refused(code));
        }
    }
}

/// Whether an order may expire before a fill of it is ordered. The clock of a view lags behind `now_ms`.
fn ends_soon(expires: Expiry, clock: &Clock, now_ms: u64) -> bool {
    match expires {
        Expiry::Round(last) => last < clock.round.forward(BATCH_ROUNDS),
        Expiry::Time(last_ms) => last_ms < now_ms.max(clock.now_ms).saturating_add(ORDER_LIFE_MS),
    }
}

/// Why an order is over for good, if it is.
fn over(
    market: &Market,
    venue: AccountId,
    order: &quorate_settlement::Order,
) -> Option<RejectCode> {
    let clock = market.clock();
    if ends_soon(order.expires, clock, clock.now_ms) {
        return Some(RejectCode::OrderExpired);
    }
    let key = quorate_settlement::OrdersKey {
        account: order.account,
        venue,
    };
    let cancel = market.cancels(&key).and_then(|of| of.all().last().copied());
    // It is not in force yet, but its owner has said all that a venue needs to know.
    if cancel.is_some_and(|last| order.nonce < last.below_nonce) {
        return Some(RejectCode::OrderCancelled);
    }
    let instrument = market.instrument(order.instrument)?;
    if instrument.life > quorate_settlement::Life::Trading {
        return Some(RejectCode::InstrumentExpired);
    }
    // The same goes for a line that is revoked: it serves on for the fills that are under way.
    let line = market.budget(&quorate_settlement::BudgetKey {
        account: order.account,
        venue,
        feed: instrument.feed,
    });
    line?.ends.map(|_| RejectCode::BudgetExceeded)
}
