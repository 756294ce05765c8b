//! One instrument's orders by price, then by time.

use quorate_types::{Hash32, PagedMap};

/// Both sides of a book.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Book {
    bids: Side,
    asks: Side,
}

/// Orders of one side, the best first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Side {
    /// By rank, then by arrival. The rank is the price, negated for bids.
    orders: PagedMap<(i64, u64), Hash32>,
    /// Lots at each rank.
    levels: PagedMap<i64, u64>,
}

/// Where an order stands in a book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) is_buy: bool,
    pub(crate) price: i64,
    /// Its number among all orders.
    pub(crate) arrival: u64,
}

impl Place {
    const fn rank(&self) -> i64 {
        rank(self.is_buy, self.price)
    }
}

const fn rank(is_buy: bool, price: i64) -> i64 {
    if is_buy { -price } else { price }
}

impl Book {
    const fn side(&self, is_buy: bool) -> &Side {
        if is_buy { &self.bids } else { &self.asks }
    }

    const fn side_mut(&mut self, is_buy: bool) -> &mut Side {
        if is_buy {
            &mut self.bids
        } else {
            &mut self.asks
        }
    }

    pub(crate) fn insert(&mut self, place: Place, order: Hash32, lots: u64) {
        let side = self.side_mut(place.is_buy);
        side.orders.insert((place.rank(), place.arrival), order);
        *side.levels.entry(place.rank()).or_default() += lots;
    }

    /// Takes lots off an order's level, and the order with them once it `is_over`.
    pub(crate) fn take(&mut self, place: Place, lots: u64, is_over: bool) {
        let side = self.side_mut(place.is_buy);
        if is_over {
            side.orders.remove(&(place.rank(), place.arrival));
        }
        if let Some(level) = side.levels.get_mut(&place.rank()) {
            *level -= lots;
            if *level == 0 {
                side.levels.remove(&place.rank());
            }
        }
    }

    /// The order that one of the other side with this limit meets first.
    pub(crate) fn first_against(&self, is_buy: bool, limit: i64) -> Option<Hash32> {
        let ((rank, _), order) = self.side(!is_buy).orders.first_key_value()?;
        // Ranks are negated prices on one side, so that crossing is the same comparison on both.
        (*rank <= -self::rank(is_buy, limit)).then_some(*order)
    }

    /// The best price of a side.
    pub(crate) fn best(&self, is_buy: bool) -> Option<i64> {
        let (rank, _) = self.side(is_buy).levels.first_key_value()?;
        Some(self::rank(is_buy, *rank))
    }

    /// Lots at a price, 0 if nobody is there.
    pub(crate) fn lots_at(&self, is_buy: bool, price: i64) -> u64 {
        let level = self.side(is_buy).levels.get(&rank(is_buy, price));
        level.copied().unwrap_or(0)
    }

    /// Prices and lots of a side, the best first.
    pub(crate) fn levels(&self, is_buy: bool) -> impl Iterator<Item = (i64, u64)> {
        let levels = self.side(is_buy).levels.iter();
        levels.map(move |(rank, lots)| (self::rank(is_buy, *rank), *lots))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bids.orders.is_empty() && self.asks.orders.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(is_buy: bool, price: i64, arrival: u64) -> Place {
        Place {
            is_buy,
            price,
            arrival,
        }
    }

    #[test]
    fn the_best_price_comes_first_and_then_who_was_there_first() {
        let mut book = Book::default();
        let id = |number| Hash32([number; 32]);
        for (number, price) in [(1, 101), (2, 100), (3, 100)] {
            book.insert(place(false, price, number.into()), id(number), 5);
        }
        for (number, price) in [(4, 98), (5, 99)] {
            book.insert(place(true, price, number.into()), id(number), 7);
        }
        assert_eq!((book.best(true), book.best(false)), (Some(99), Some(100)));
        assert_eq!(book.first_against(true, 99), None);
        assert_eq!(book.first_against(true, 100), Some(id(2)));
        assert_eq!(book.first_against(false, 99), Some(id(5)));
        assert_eq!(book.first_against(false, 100), None);
        book.take(place(false, 100, 2), 5, true);
        assert_eq!(book.first_against(true, 200), Some(id(3)));
        book.take(place(false, 100, 3), 2, false);
        assert!(book.levels(false).eq([(100, 3), (101, 5)]));
        assert!(book.levels(true).eq([(99, 7), (98, 7)]));
        assert_eq!(book.lots_at(true, 98), 7);
    }
}
