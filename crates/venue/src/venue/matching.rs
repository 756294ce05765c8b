//! How orders meet.

use quorate_settlement::{Fill, Order};
use quorate_types::{Hash32, RejectCode};

use super::Venue;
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
                    self.touch(&taker);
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
                Err(refused) => return Some(refused.code),
            }
        }
    }

    /// Closes the orders that this one meets and could not trade with, for they are beyond the band. One that rests at any price
    /// would otherwise keep out all that must not trade.
    pub(super) fn close_beyond_band(&mut self, order: &Order) {
        while let Some(maker) = self.first_beyond_band(order) {
            self.close(maker, Why::Refused(RejectCode::PriceBand));
        }
    }

    fn first_beyond_band(&mut self, order: &Order) -> Option<Hash32> {
        let book = self.state.books.get(&order.instrument)?;
        let maker = book.first_against(order.is_buy, order.limit_price)?;
        let signed = self.state.orders.get(&maker)?.signed;
        let tried = self
            .copy
            .as_mut()?
            .would_fill(&signed, 1, signed.order.limit_price);
        (tried == Err(RejectCode::PriceBand) && self.is_left_behind(&signed.order)).then_some(maker)
    }

    /// Whether an order outside the band offers too much. If it offers too little, whoever meets it would take any price.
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
