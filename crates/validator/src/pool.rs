//! Transactions that were admitted and wait for a block.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use quorate_types::limits::{PAYLOAD_BYTES_MAX, PAYLOAD_TRANSACTIONS_MAX};
use quorate_types::{Duty, Round, Timestamp};

/// Bounds of a [`Pool`].
#[derive(Clone, Copy, Debug)]
pub struct PoolLimits {
    /// Most bytes that wait: above it new transactions are refused, and the client slows down.
    pub bytes_max: usize,
    /// Most transactions that wait.
    pub transactions_max: usize,
    /// Most bytes one block takes: blocks above it delay the block after.
    pub block_bytes_max: usize,
}

impl Default for PoolLimits {
    /// Some seconds' worth of a saturated validator, and blocks of at most 2 MiB.
    fn default() -> Self {
        Self {
            bytes_max: 64 * 1024 * 1024,
            transactions_max: 200_000,
            block_bytes_max: 2 * 1024 * 1024,
        }
    }
}

/// The pool is full: try again when it has drained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{waiting_bytes} bytes in {waiting} transactions wait already")]
pub struct PoolFull {
    /// Transactions waiting.
    pub waiting: usize,
    /// Bytes waiting.
    pub waiting_bytes: usize,
}

/// A bounded first-in, first-out queue of transactions.
#[derive(Debug)]
pub struct Pool {
    limits: PoolLimits,
    queue: VecDeque<(Timestamp, Bytes)>,
    bytes: usize,
    /// How many of the first in the queue were put back.
    restored: usize,
    /// How many of those since a block last took any, by the rounds of the blocks that they were in.
    just_restored: Vec<(Round, usize)>,
}

/// What a block takes from the pool.
#[derive(Clone, Debug, Default)]
pub struct Taken {
    /// The transactions, in order.
    pub transactions: Vec<Bytes>,
    /// How many of them arrived at each instant, in order.
    pub arrivals: Vec<(Timestamp, u32)>,
    /// Whether one of them was put back before: it may come out of the log, and not from this boot's admission.
    pub restored: bool,
}

impl Pool {
    /// An empty pool.
    #[must_use]
    pub const fn new(limits: PoolLimits) -> Self {
        Self {
            limits,
            queue: VecDeque::new(),
            bytes: 0,
            restored: 0,
            just_restored: Vec::new(),
        }
    }

    /// Queues one transaction of at most [`quorate_types::limits::TRANSACTION_BYTES_MAX`] bytes.
    ///
    /// # Errors
    /// [`PoolFull`]; nothing was queued.
    #[inline]
    pub fn push(&mut self, now: Timestamp, transaction: Bytes) -> Result<(), PoolFull> {
        let full = self.queue.len() >= self.limits.transactions_max;
        if full || self.bytes + transaction.len() > self.limits.bytes_max {
            return Err(PoolFull {
                waiting: self.queue.len(),
                waiting_bytes: self.bytes,
            });
        }
        self.bytes += transaction.len();
        self.queue.push_back((now, transaction));
        Ok(())
    }

    /// Queues them up to the first that has no room, for those behind may follow on it. Each is a copy: what waits does not keep alive
    /// the request that it came in. The copies are one allocation, since they leave in the order in which they came.
    #[inline]
    pub fn push_copies(
        &mut self,
        now: Timestamp,
        transactions: Vec<Bytes>,
    ) -> Vec<Result<(), PoolFull>> {
        let (first, bytes_before) = (self.queue.len(), self.bytes);
        let mut last = Ok(());
        let each = transactions.into_iter().map(|bytes| {
            last = last.and_then(|()| self.push(now, bytes));
            last
        });
        let results = each.collect();
        let mut copies = BytesMut::with_capacity(self.bytes - bytes_before);
        for (_, transaction) in self.queue.range_mut(first..) {
            copies.extend_from_slice(transaction);
            *transaction = copies.split().freeze();
        }
        results
    }

    /// Puts transactions back in front: they were proposed in the block of `round`, which will never be output. They go behind what
    /// older blocks have given back since the last [`Self::take`]. They may pass the limits, since they were admitted once.
    pub fn restore(
        &mut self,
        now: Timestamp,
        round: Round,
        transactions: impl DoubleEndedIterator<Item = Bytes> + ExactSizeIterator,
    ) {
        if transactions.len() == 0 {
            return;
        }
        let older = self.just_restored.iter().filter(|(of, _)| *of <= round);
        let older: usize = older.map(|(_, count)| count).sum();
        let older: Vec<_> = self.queue.drain(..older).collect();
        self.just_restored.push((round, transactions.len()));
        for transaction in transactions.rev() {
            self.bytes += transaction.len();
            self.queue.push_front((now, transaction));
            self.restored += 1;
        }
        for waiting in older.into_iter().rev() {
            self.queue.push_front(waiting);
        }
    }

    /// Puts transactions back as [`Self::restore`] does, but behind those that wait. All count as put back then.
    pub fn restore_behind(&mut self, now: Timestamp, transactions: Vec<Bytes>) {
        for transaction in transactions {
            self.bytes += transaction.len();
            self.queue.push_back((now, transaction));
            self.restored = self.queue.len();
        }
    }

    /// Takes the payload of one block. It has one duty that [needs verifying](Duty::needs_verifying): further ones would count for
    /// nothing, and stay first in the queue.
    pub fn take(&mut self) -> Taken {
        let bytes_max = self.limits.block_bytes_max.min(PAYLOAD_BYTES_MAX as usize);
        let mut taken = Taken::default();
        self.just_restored.clear();
        let (mut bytes, mut has_duty) = (0, false);
        let (mut later, mut later_restored) = (Vec::new(), 0);
        while let Some((arrived, transaction)) = self.queue.front() {
            if Duty::needs_verifying(transaction) && std::mem::replace(&mut has_duty, true) {
                later.extend(self.queue.pop_front());
                later_restored += usize::from(self.restored > 0);
                self.restored = self.restored.saturating_sub(1);
                continue;
            }
            bytes += transaction.len();
            if bytes > bytes_max || taken.transactions.len() >= PAYLOAD_TRANSACTIONS_MAX as usize {
                break;
            }
            match taken.arrivals.last_mut() {
                Some((instant, count)) if instant == arrived => *count += 1,
                _ => taken.arrivals.push((*arrived, 1)),
            }
            let (_, transaction) = self.queue.pop_front().expect("the front was there");
            self.bytes -= transaction.len();
            taken.restored |= self.restored > 0;
            self.restored = self.restored.saturating_sub(1);
            taken.transactions.push(transaction);
        }
        self.restored += later_restored;
        for waiting in later.into_iter().rev() {
            self.queue.push_front(waiting);
        }
        taken
    }

    /// Takes everything.
    pub fn drain(&mut self) -> Vec<Bytes> {
        (self.bytes, self.restored) = (0, 0);
        self.just_restored.clear();
        let queue = std::mem::take(&mut self.queue).into_iter();
        queue.map(|(_, transaction)| transaction).collect()
    }

    /// Whether the smallest transaction would be taken.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.queue.len() < self.limits.transactions_max && self.bytes < self.limits.bytes_max
    }

    /// How many transactions wait.
    #[must_use]
    pub fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether nothing waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// How many bytes wait.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(bytes_max: usize, transactions_max: usize, block_bytes_max: usize) -> PoolLimits {
        PoolLimits {
            bytes_max,
            transactions_max,
            block_bytes_max,
        }
    }

    #[test]
    fn what_is_put_back_behind_keeps_its_order_and_passes_for_admitted_in_no_block() {
        let mut pool = Pool::new(limits(2, 2, 1));
        pool.push(Timestamp(1), vec![0].into()).unwrap();
        pool.restore_behind(Timestamp(2), vec![vec![1].into(), vec![2].into()]);
        assert_eq!((pool.len(), pool.bytes()), (3, 3));
        for byte in 0..3 {
            let taken = pool.take();
            assert_eq!(taken.transactions, [vec![byte]]);
            assert!(taken.restored);
        }
        pool.push(Timestamp(3), vec![3].into()).unwrap();
        pool.restore_behind(Timestamp(3), Vec::new());
        assert!(!pool.take().restored);
    }

    #[test]
    fn what_blocks_give_back_leaves_in_the_order_in_which_it_came() {
        let lot = |bytes: &'static [u8]| bytes.chunks(1).map(Bytes::from_static);
        let mut pool = Pool::new(limits(9, 9, 3));
        pool.push(Timestamp(1), vec![5].into()).unwrap();
        pool.restore(Timestamp(2), Round(8), lot(&[3]));
        pool.restore(Timestamp(2), Round(7), lot(&[1, 2]));
        pool.restore(Timestamp(3), Round(9), lot(&[4]));
        assert_eq!(pool.take().transactions.concat(), [1, 2, 3]);
        pool.restore(Timestamp(4), Round(80), lot(&[1, 2, 3]));
        assert_eq!(pool.drain().concat(), [1, 2, 3, 4, 5]);
        pool.restore(Timestamp(5), Round(150), lot(&[6]));
        assert_eq!(pool.drain().concat(), [6]);
    }

    #[test]
    fn a_block_has_one_duty_to_verify_and_nothing_waits_behind_the_others() {
        let duty = |version: u8| Bytes::from(vec![0xff, 0xff, version, 0]);
        let (seats, enrol, deal, ready) = (duty(4), duty(5), duty(6), duty(7));
        let payment = Bytes::from(vec![1]);
        let mut pool = Pool::new(PoolLimits::default());
        pool.restore(
            Timestamp(1),
            Round(1),
            [seats.clone(), ready.clone()].into_iter(),
        );
        for transaction in [&deal, &enrol, &deal, &payment] {
            pool.push(Timestamp(2), transaction.clone()).unwrap();
        }
        let blocks = [
            (vec![seats, deal.clone(), deal, payment], true),
            (vec![ready], true),
            (vec![enrol], false),
        ];
        for block in blocks {
            let taken = pool.take();
            assert_eq!((taken.transactions, taken.restored), block);
        }
        assert_eq!((pool.len(), pool.bytes()), (0, 0));
    }

    #[test]
    fn copies_keep_alive_neither_their_request_nor_room_for_what_was_refused() {
        let mut pool = Pool::new(limits(10, 9, 10));
        pool.push(Timestamp(1), vec![9].into()).unwrap();
        let request = Bytes::from_iter(0..100);
        let parts = [0..3, 3..5, 5..90, 90..92].map(|part| request.slice(part));
        let results = pool.push_copies(Timestamp(2), parts.into());
        let taken: Vec<bool> = results.iter().map(Result::is_ok).collect();
        assert_eq!(taken, [true, true, false, false]);
        assert!(request.is_unique());

        let mut transactions = pool.take().transactions;
        assert_eq!(transactions, [&[9][..], &[0, 1, 2], &[3, 4]]);
        let last = transactions.pop().unwrap();
        drop(transactions);
        assert_eq!(last.try_into_mut().unwrap().capacity(), 2);
    }

    #[test]
    fn a_full_pool_refuses_and_takes_again_once_drained() {
        let mut pool = Pool::new(limits(10, 3, 6));
        for byte in 0..2u8 {
            pool.push(Timestamp(1), vec![byte; 4].into()).unwrap();
        }
        let refused = pool.push(Timestamp(2), vec![9; 4].into()).unwrap_err();
        assert_eq!((refused.waiting, refused.waiting_bytes), (2, 8));
        pool.push(Timestamp(2), vec![2; 1].into()).unwrap();
        assert!(
            pool.push(Timestamp(2), Bytes::new()).is_err(),
            "three are the most"
        );
        assert!(!pool.has_room());

        let taken = pool.take();
        assert_eq!(
            taken.transactions,
            [vec![0; 4]],
            "a second one would pass the block's six bytes"
        );
        assert_eq!(taken.arrivals, [(Timestamp(1), 1)]);
        assert!(pool.has_room());
        pool.restore(
            Timestamp(3),
            Round(1),
            taken.transactions.clone().into_iter(),
        );
        assert_eq!((pool.len(), pool.bytes()), (3, 9));
        let again = pool.take();
        assert_eq!(again.transactions[0], vec![0; 4]);
        assert!(again.restored && !taken.restored);
        let rest = pool.take();
        assert!(!rest.restored);
        assert_eq!(rest.arrivals, [(Timestamp(1), 1), (Timestamp(2), 1)]);
        assert!(pool.is_empty());
    }
}
