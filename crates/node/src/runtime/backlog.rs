//! How long clients' transactions wait until they are executed, and how many more are taken.
//!
//! What waits, be it to be checked, for a block, for its commit or for its execution, divided by what is executed in a second, is how
//! long the next one would wait. So a validator that is offered more than the committee can do refuses the rest at once, and what it
//! takes does not wait long. It serves nothing else: no limit of memory rests on it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quorate_types::Timestamp;

/// How long what is taken may wait in queues, in microseconds. Twice the way to a commit comes on top: with less than the way, a
/// committee whose members are far apart would run dry.
const QUEUED_MOST: u64 = 300_000;
/// The way counts for so long at most: what takes longer is a halt.
const WAY_MOST: u64 = 1_000_000;
/// For so long after somebody was refused, long ways are put down to queues.
const CROWDED: u64 = 5_000_000;
/// So much may wait in any case: an idle chain does not show what it can do.
const ALWAYS: u64 = 1_000 * 512;
/// What a transaction counts for besides its bytes.
const EACH: u64 = 256;
/// Over how long the rate is an average, in microseconds.
const MEMORY: u64 = 500_000;
/// Least and longest advice when to try again.
const RETRY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(5));

/// What transactions of so many bytes in all count for.
pub(crate) const fn weight(transactions: usize, bytes: usize) -> u64 {
    bytes as u64 + transactions as u64 * EACH
}

/// What was taken from clients and is not executed, but for what the pool holds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backlog(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Is being checked.
    checked: u64,
    /// Is in own blocks.
    proposed: u64,
    /// What was executed lately, the less the longer ago.
    executed: u64,
    /// When that was so much.
    at: Timestamp,
    /// How long a transaction takes to be executed if it meets no queue, in microseconds.
    way: Option<u64>,
    /// Until when it counts that somebody was refused.
    crowded_until: Timestamp,
}

/// Transactions that are being checked. They are in the pool, or refused, once this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Checked {
    backlog: Backlog,
    count: usize,
    weight: u64,
}

/// More than can be executed soon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Busy {
    /// When there will be room again.
    pub(crate) retry: Duration,
}

impl Backlog {
    /// Takes as many as need not wait too long, of transactions of these lengths, where the pool holds `pooled`. If that is not all of
    /// them, says when to try again.
    pub(crate) fn admit(
        &self,
        now: Timestamp,
        pooled: u64,
        lengths: impl Iterator<Item = usize>,
    ) -> (Checked, Option<Busy>) {
        let mut state = self.state();
        let waiting = state.checked + state.proposed + pooled;
        let most = state.most(now);
        let (mut count, mut taken, mut busy) = (0, 0, None);
        for length in lengths {
            let each = weight(1, length);
            // Where nothing waits, whatever comes at once is taken.
            if waiting > 0 && waiting + taken + each > most {
                busy = Some(state.busy(now, waiting + taken));
                state.crowded_until = now.plus_micros(CROWDED);
                break;
            }
            count += 1;
            taken += each;
        }
        state.checked += taken;
        let checked = Checked {
            backlog: self.clone(),
            count,
            weight: taken,
        };
        (checked, busy)
    }

    /// So much is in an own block.
    pub(crate) fn propose(&self, weight: u64) {
        self.state().proposed += weight;
    }

    /// So much of an own block is in no block any more.
    pub(crate) fn give_back(&self, weight: u64) {
        self.state().proposed -= weight;
    }

    /// So much of an own block was executed, the last of which had `arrived` then.
    pub(crate) fn execute(&self, now: Timestamp, weight: u64, arrived: Timestamp) {
        let mut state = self.state();
        state.note_way(now, now.micros_since(arrived).min(WAY_MOST));
        state.proposed -= weight;
        (state.executed, state.at) = (state.executed_at(now) + weight, now);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // Sums have no half-done states.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// A shorter way counts at once. A longer one counts little by little, and only while little waits: else queues would make room
    /// for themselves.
    fn note_way(&mut self, now: Timestamp, took: u64) {
        let way = self.way.map_or(took, |way| way.min(took));
        let is_calm = now >= self.crowded_until && self.proposed <= ALWAYS / 4;
        self.way = Some(if is_calm {
            way + (took - way) / 16
        } else {
            way
        });
    }

    /// What was executed lately, as of now.
    fn executed_at(&self, now: Timestamp) -> u64 {
        let past = now.micros_since(self.at).min(MEMORY * 20);
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "an estimate of something positive"
        )]
        let left = (self.executed as f64 * (-(past as f64) / MEMORY as f64).exp()) as u64;
        left
    }

    /// How much may wait.
    fn most(&self, now: Timestamp) -> u64 {
        let wait = QUEUED_MOST + 2 * self.way.unwrap_or_default();
        (self.executed_at(now).saturating_mul(wait) / MEMORY).max(ALWAYS)
    }

    /// Whoever comes back when an eighth of it is done finds room. Much later the pool would be dry, since most of what waits is in
    /// blocks, and the rate that this goes by would fall.
    fn busy(&self, now: Timestamp, waiting: u64) -> Busy {
        // An idle chain does not show what it can do.
        let executed = self.executed_at(now).max(ALWAYS);
        let excess = waiting.saturating_sub(self.most(now) / 8 * 7);
        let micros = excess.saturating_mul(MEMORY) / executed;
        let (least, most) = RETRY;
        Busy {
            retry: Duration::from_micros(micros).clamp(least, most),
        }
    }
}

impl Checked {
    /// So many that count for nothing.
    pub(crate) fn unweighed(count: usize) -> Self {
        Self {
            backlog: Backlog::default(),
            count,
            weight: 0,
        }
    }

    /// How many they are: the first ones.
    pub(crate) const fn count(&self) -> usize {
        self.count
    }
}

impl Drop for Checked {
    fn drop(&mut self) {
        self.backlog.state().checked -= self.weight;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Transactions that count for a thousand.
    const LENGTH: usize = 744;

    fn admitted(backlog: &Backlog, now: u64, pooled: u64, count: usize) -> (usize, Option<Busy>) {
        let lengths = std::iter::repeat_n(LENGTH, count);
        let (checked, busy) = backlog.admit(Timestamp(now), pooled, lengths);
        (checked.count(), busy)
    }

    /// Has a thousand transactions a second executed for some seconds, each after so many microseconds.
    fn busy(took: u64) -> Backlog {
        let backlog = Backlog::default();
        for step in 101..=400 {
            backlog.propose(10_000);
            let now = step * 10_000;
            backlog.execute(Timestamp(now), 10_000, Timestamp(now - took));
        }
        backlog
    }

    #[test]
    fn what_waits_is_bounded_by_time() {
        let backlog = busy(150_000);
        let now = 4_000_000;
        let (count, refused) = admitted(&backlog, now, 1, 5_000);
        assert!(
            (580..=620).contains(&count),
            "0.6 s at 1,000 a second: {count}"
        );
        let retry = refused.expect("the rest is refused").retry.as_millis();
        assert!(
            (70..=80).contains(&retry),
            "an eighth of it is done then: {retry}"
        );
        // Whatever waits counts, wherever it does.
        backlog.propose(200_000);
        let lengths = std::iter::repeat_n(LENGTH, 100);
        let (checked, _) = backlog.admit(Timestamp(now), 0, lengths);
        let (less, _) = admitted(&backlog, now, 100_000, 5_000);
        assert!((180..=220).contains(&less), "{less}");
        drop(checked);
        backlog.give_back(200_000);
        assert_eq!(admitted(&backlog, now, 1, 5_000).0, count);
    }

    #[test]
    fn a_long_way_to_the_commit_is_allowed_for_and_a_long_queue_is_not() {
        let now = 4_000_000;
        let (far, _) = admitted(&busy(800_000), now, 1, 5_000);
        assert!(
            (1_850..=1_950).contains(&far),
            "800 are on their way: {far}"
        );
        let near = busy(150_000);
        let (before, _) = admitted(&near, now, 1, 5_000);
        near.execute(Timestamp(now), 0, Timestamp(0));
        assert_eq!(admitted(&near, now, 1, 5_000).0, before);
        // Once nobody is refused any more, it is the way that has become longer.
        for _ in 0..200 {
            near.execute(Timestamp(now + CROWDED), 0, Timestamp(0));
        }
        let way = near.state().way.unwrap();
        assert!((WAY_MOST - 100..=WAY_MOST).contains(&way), "{way}");
    }

    #[test]
    fn an_idle_chain_takes_what_comes_at_once_and_a_slow_one_some() {
        // One that has just started too: its first queue would count as the way to a commit.
        for backlog in [Backlog::default(), busy(150_000)] {
            let later = 60_000_000;
            assert_eq!(admitted(&backlog, later, 0, 5_000), (5_000, None));
            let (count, refused) = admitted(&backlog, later, 1, 5_000);
            assert_eq!(count, 511);
            assert_eq!(refused.map(|busy| busy.retry.as_millis()), Some(61));
            let (_, refused) = admitted(&backlog, later, 1 << 40, 1);
            assert_eq!(refused.map(|busy| busy.retry), Some(RETRY.1));
        }
    }
}
