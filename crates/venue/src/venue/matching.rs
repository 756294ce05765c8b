//! How orders meet.

use quorate_settlement::{Fill, Order};
use quorate_types::{Hash32, RejectCode};

use super::Venue;
use super::orders::passes;
use crate::copy::{self, Refused};
use crate::record::Record;
use crate::refusal::Why;

impl Venue {
    /// Lets an order that has just come trade with those that it meets, the best first. Gives why it must not go on, if the market
    /// would refuse it.
    pub(super) fn trade(&mut self, taker: Hash32, now_ms: u64) -> Option<RejectCode> {
        loop {
            let resting = *self.state.orders.get(&taker)?;
            let order = &resting.signed.order;
            let book = self.state.books.get(&order.instrument)?;
            let maker = book.first_against(order.is_buy, order.limit_price)?;
            let against = *self.state.orders.get(&maker)?;
            let clock = self.copy.as_ref()?.clock();
            if super::ends_soon(against.signed.order.expires, clock, now_ms) {
                self.close(maker, Why::Refused(RejectCode::OrderExpired));
                continue;
            }
            if against.signed.order.account == order.account {
                return Some(RejectCode::SelfTrade);
            }
            let (buy, sell) = if order.is_buy {
                (resting.signed, against.signed)
            } else {
                (against.signed, resting.signed)
            };
            let lots = resting.left.min(against.left);
            let fill = Fill {
                buy,
                sell,
                lots,
                price: against.signed.order.limit_price,
            };
            match self.copy.as_mut()?.fill(&fill) {
                Ok(()) => {
                    self.touch(&maker);
                    self.record(Record::Matched {
                        maker,
                        taker,
                        lots,
                        time_ms: now_ms,
                    });
                    let last = self.state.trades.last_key_value();
                    self.effects.trades.extend(last.map(|(_, trade)| *trade));
                }
                Err(refused) if self.is_makers_fault(&against.signed.order, &refused) => {
                    self.close(maker, Why::Refused(refused.code));
                }
                // At such a price both sides fail.
                Err(refused) => match self.first_unfillable(&Order { lots, ..*order }) {
                    Some((maker, code)) => self.close(maker, Why::Refused(code)),
                    None => return Some(refused.code),
                },
            }
        }
    }

    /// Closes the orders that this one meets and nobody could trade with. One that rests at any price would otherwise keep out all
    /// that must not trade.
    pub(super) fn close_unfillable(&mut self, order: &Order) {
        while let Some((maker, code)) = self.first_unfillable(order) {
            self.close(maker, Why::Refused(code));
        }
    }

    /// The first order that this one meets, if it offers more than the mark and the market would refuse it whoever stood against it.
    fn first_unfillable(&mut self, order: &Order) -> Option<(Hash32, RejectCode)> {
        let book = self.state.books.get(&order.instrument)?;
        let maker = book.first_against(order.is_buy, order.limit_price)?;
        let resting = *self.state.orders.get(&maker)?;
        let (lots, price) = (
            resting.left.min(order.lots),
            resting.signed.order.limit_price,
        );
        let code = self
            .copy
            .as_mut()?
            .would_fill(&resting.signed, lots, price)
            .err()?;
        let stays_so = code == RejectCode::PriceBand || !passes(code);
        (stays_so && self.is_left_behind(&resting.signed.order)).then_some((maker, code))
    }

    /// Whether an order offers more than the mark. If it is outside the band and offers less, whoever meets it would take any price.
    fn is_left_behind(&self, maker: &Order) -> bool {
        let market = self.market();
        let mark = market.and_then(|market| copy::mark(market, maker.instrument));
        mark.is_some_and(|mark| (maker.limit_price > mark) == maker.is_buy)
    }

    /// Whether a fill is refused for what the order that was there first says, or for who gave it: it goes, and whoever came meets
    /// the next one.
    fn is_makers_fault(&self, maker: &Order, refused: &Refused) -> bool {
        if refused.code == RejectCode::PriceBand {
            // The price is the maker's.
            return self.is_left_behind(maker);
        }
        let [buy, sell] = refused.sides;
        if maker.is_buy {
            buy && !sell
        } else {
            sell && !buy
        }
    }
}
