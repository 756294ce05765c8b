//! What clients ask for.

use quorate_crypto::identity;
use quorate_margin::QUANTITY_LIMIT;
use quorate_settlement::{Life, SignedOrder};
use quorate_types::{AccountId, DomainTag, Hash32, InstrumentId, RejectCode};

use super::Venue;
use crate::copy;
use crate::limits::{
    ACCOUNTS_MAX, OPEN_FILLS_MAX, ORDERS_MAX, ORDERS_OF_ACCOUNT_MAX, VIEW_LIFE_MS,
};
use crate::record::Record;
use crate::refusal::{Refusal, Why};
use crate::trade::Trade;

/// What an order does when it comes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Manner {
    /// Trades with what it meets, and what is left rests.
    #[default]
    Limit,
    /// Rests, and is refused if it would trade.
    PostOnly,
    /// Trades with what it meets, and what is left is cancelled.
    Immediate,
}

/// What became of an order when it came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placed {
    /// Its id.
    pub order: Hash32,
    /// Lots that were matched.
    pub filled: u64,
    /// Lots that rest.
    pub resting: u64,
    /// Why the others do not, if there are any.
    pub why: Option<Why>,
}

impl Venue {
    /// Takes an order, and lets it trade.
    ///
    /// # Errors
    /// [`Refusal`]; then the order has left no trace.
    pub fn order(
        &mut self,
        signed: &SignedOrder,
        manner: Manner,
        now_ms: u64,
    ) -> Result<Placed, Refusal> {
        let id = signed.order.id();
        self.check(&id, signed, manner, now_ms)?;
        let order = &signed.order;
        if manner == Manner::PostOnly {
            self.close_unfillable(order);
        }
        let book = self.state.books.get(&order.instrument);
        let meets = book.is_some_and(|book| {
            let first = book.first_against(order.is_buy, order.limit_price);
            first.is_some()
        });
        if meets && manner == Manner::PostOnly {
            let price = book.and_then(|book| book.best(!order.is_buy)).unwrap_or(0);
            return Err(Refusal::WouldTrade { price });
        }
        // The copy's clock stands still, so its price never grows stale.
        let is_old = |(_, seen_ms)| now_ms.saturating_sub(seen_ms) > VIEW_LIFE_MS;
        if meets && self.seen.is_none_or(is_old) {
            return Err(Refusal::NotReady);
        }
        if meets && self.waits_for_earlier_batches() {
            return Err(Refusal::NewJournal);
        }
        if meets && self.state.trades_under_way() >= OPEN_FILLS_MAX {
            return Err(Refusal::Busy);
        }
        self.record(Record::Opened(*signed));
        let refused = if meets { self.trade(id, now_ms) } else { None };
        let left = self.state.orders.get(&id).map_or(0, |resting| resting.left);
        let why = match refused {
            _ if left == 0 => None,
            Some(code) => Some(Why::Refused(code)),
            None => (manner == Manner::Immediate).then_some(Why::Immediate),
        };
        // Only what rests is shown in the book: its price would tell everybody how far a taker had gone.
        match why {
            Some(why) => self.close_unseen(id, why),
            None => self.touch(&id),
        }
        Ok(Placed {
            order: id,
            filled: order.lots - left,
            resting: if why.is_some() { 0 } else { left },
            why,
        })
    }

    /// Whether an account granted the venue a line of credit that has not ended.
    #[must_use]
    pub fn has_line(&self, account: AccountId) -> bool {
        let copy = self.copy.as_ref();
        copy.is_some_and(|copy| {
            let mut feeds = copy.market().feeds();
            feeds.any(|(feed, _)| copy.has_line(account, *feed))
        })
    }

    /// Everything about an order that does not depend on whom it meets.
    fn check(
        &mut self,
        id: &Hash32,
        signed: &SignedOrder,
        manner: Manner,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        let order = &signed.order;
        let known = self.copy.as_mut().ok_or(Refusal::NotReady)?;
        if order.chain != self.facts.chain {
            return Err(RejectCode::WrongChain.into());
        }
        if order.shard != self.facts.shard {
            return Err(RejectCode::WrongShard.into());
        }
        if order.venue != self.account {
            return Err(RejectCode::KeyScope.into());
        }
        // Whoever has filled the book can still hedge.
        let may_rest = manner != Manner::Immediate;
        let client = self.state.clients.get(&order.account);
        if let Some(client) = client {
            if order.nonce <= client.nonce {
                let last = client.nonce;
                return Err(Refusal::Nonce { last });
            }
            if may_rest && client.orders.len() >= ORDERS_OF_ACCOUNT_MAX {
                return Err(Refusal::Full("the account has 1,024 orders here"));
            }
        } else if self.state.clients.len() >= ACCOUNTS_MAX {
            return Err(Refusal::Full(
                "the venue has as many clients as it can serve",
            ));
        }
        if may_rest && self.state.orders.len() >= ORDERS_MAX {
            return Err(Refusal::Full("the venue has as many orders as it can keep"));
        }
        let market = known.market();
        let account = market.account(&order.account);
        let owner = account.ok_or(RejectCode::NoAccount)?.owner;
        let tag = DomainTag::OrderSignature;
        if identity::verify(&owner, tag, &id.0, &signed.signature).is_err() {
            return Err(RejectCode::BadSignature.into());
        }
        if order.lots == 0 || order.limit_price <= 0 {
            return Err(Refusal::Malformed("lots and price must be above 0"));
        }
        // The market may refuse it for its price first, and then it rests. Lots of one price are added up.
        if order.lots >= QUANTITY_LIMIT.unsigned_abs() {
            return Err(RejectCode::Overflow.into());
        }
        let instrument = market.instrument(order.instrument);
        let instrument = instrument.ok_or(RejectCode::NoInstrument)?;
        if instrument.life == Life::Listed {
            return Err(RejectCode::NotTrading.into());
        }
        if super::ends_soon(order.expires, market.clock(), now_ms) {
            return Err(RejectCode::OrderExpired.into());
        }
        if let Some(code) = super::over(market, self.account, order) {
            return Err(code.into());
        }
        let tick = instrument.tick;
        if order.limit_price % tick != 0 {
            return Err(RejectCode::Tick.into());
        }
        if !known.has_line(order.account, instrument.feed) {
            return Err(RejectCode::BudgetExceeded.into());
        }
        // At the mark, since nobody meets it at a worse price than that for long.
        let mark = copy::mark(market, order.instrument).ok_or(RejectCode::NoPrice)?;
        let price = (mark - mark % tick).max(tick);
        let limit = signed.order.limit_price;
        let price = if order.is_buy {
            price.min(limit)
        } else {
            price.max(limit)
        };
        match known.would_fill(signed, order.lots, price) {
            Err(code) if !passes(code) => Err(code.into()),
            _ => Ok(()),
        }
    }

    /// Cancels an order of an account. Gives the lots that were left.
    ///
    /// # Errors
    /// [`Refusal::NoOrder`].
    pub fn cancel(&mut self, account: AccountId, order: Hash32) -> Result<u64, Refusal> {
        let resting = self.state.orders.get(&order);
        let own = resting.filter(|resting| resting.signed.order.account == account);
        let left = own.ok_or(Refusal::NoOrder)?.left;
        self.close(order, Why::Asked);
        Ok(left)
    }

    /// Cancels all orders of an account, or all in one instrument. Gives how many there were.
    pub fn cancel_all(&mut self, account: AccountId, instrument: Option<InstrumentId>) -> usize {
        let of_account = self.orders(account);
        let wanted = of_account.filter(|(_, signed, _)| {
            instrument.is_none_or(|instrument| signed.order.instrument == instrument)
        });
        let orders: Vec<Hash32> = wanted.map(|(id, ..)| id).collect();
        for order in &orders {
            self.close(*order, Why::Asked);
        }
        orders.len()
    }

    /// Orders of an account that rest, with the lots that are left.
    pub fn orders(&self, account: AccountId) -> impl Iterator<Item = (Hash32, &SignedOrder, u64)> {
        let client = self.state.clients.get(&account);
        let ids = client.into_iter().flat_map(|client| &client.orders);
        ids.filter_map(|id| {
            let resting = self.state.orders.get(id)?;
            Some((*id, &resting.signed, resting.left))
        })
    }

    /// An account's trades that were matched or ended after the report with this number.
    #[must_use]
    pub fn trades_since(&self, account: AccountId, report: u64) -> Vec<Trade> {
        let own = self.state.trades.values().filter(|trade| {
            let is_party = trade.parties.iter().any(|party| party.account == account);
            is_party && trade.last_report() > report
        });
        own.copied().collect()
    }

    /// The last trades of an instrument, the newest last.
    #[must_use]
    pub fn last_trades(&self, instrument: InstrumentId, most: usize) -> Vec<Trade> {
        let trades = self.state.trades.values().rev();
        let of_instrument = trades.filter(|trade| trade.instrument == instrument);
        let mut last: Vec<Trade> = of_instrument.take(most).copied().collect();
        last.reverse();
        last
    }
}

/// Whether the market may take an order later that it would refuse at the present price.
pub(super) const fn passes(code: RejectCode) -> bool {
    matches!(
        code,
        RejectCode::NoPrice
            | RejectCode::StalePrice
            | RejectCode::PriceBand
            | RejectCode::Halted
            | RejectCode::OpenInterestCap
    )
}
