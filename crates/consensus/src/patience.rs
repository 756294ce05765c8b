//! Which members' shares to combine, and how long to wait for those of others.

use quorate_crypto::agreement_counts;
use quorate_types::{PagedSet, Signature, SortedSet, Timestamp, ValidatorIndex};

/// Shares of one message, one a member, of which a signature is to be made.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shares {
    /// Of members that are not known to have lied. Combined as they are: what they make is verified.
    pub trusted: Vec<(ValidatorIndex, Signature)>,
    /// Of members that have sent a share that does not verify; none where the others suffice. Each is verified by itself before it
    /// is combined, and no more of them than are needed.
    pub doubted: Vec<(ValidatorIndex, Signature)>,
}

impl Shares {
    /// How many there are.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.trusted.len() + self.doubted.len()
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All of them, those of liars last.
    pub fn iter(&self) -> impl Iterator<Item = &(ValidatorIndex, Signature)> {
        self.trusted.iter().chain(&self.doubted)
    }
}

/// Decides which shares to combine, and when.
///
/// *Liars.* One bad share among those that are combined makes the result wrong, and finding it costs many times what combining does.
/// So whoever has sent one is remembered, and its shares are left out from then on. With at most f liars a quorum of others always
/// comes. Where it does not, for a member that lied before is honest again and another one is down, the liar's share is tried
/// after all, by itself. If that was in vain, the others are waited for longer the next time, so that a liar costs nothing in the
/// end. What is remembered is not stored: after a restart one bad combination tells it again. Nobody honest is ever among the
/// liars, since a share is bad or good by its bytes alone.
///
/// *The last shares.* What all members agree on costs a fraction of what a quorum must prove (ADR 0020), so waiting pays if the
/// last shares come soon, and nobody knows whether they will. Whoever waits just as long as the other way takes never takes more than
/// twice as long as had it known (the rule for renting or buying skis; Karlin, Manasse, Rudolph and Sleator, 1988). On an idle machine or
/// with a member down that is a millisecond. Where processors are scarce, what the other way takes is missing elsewhere, and shares
/// come later for that: so longer waits are tried, up to sixteen times as long, until a few in a row were in vain.
/// With a liar around, all will not agree, and nobody is waited for.
///
/// `K` names what shares are of: a round's coin, a height.
#[derive(Debug)]
pub struct Patience<K> {
    quorum: usize,
    /// Members whose shares are waited for; none in a committee where their agreement does not count.
    members: Option<usize>,
    micros: u64,
    /// How often in a row the last shares did not come.
    in_vain: u32,
    liars: SortedSet<ValidatorIndex>,
    /// How long a quorum of others is waited for before a liar's share is tried.
    grace_micros: u64,
    due: PagedSet<(Timestamp, K)>,
}

/// Longest wait, in microseconds: some rounds of ten members that share two processors.
const MICROS_MAX: u64 = 100_000;
/// How much longer than the other way takes the last shares are waited for at most.
const LONGER: u64 = 16;
/// After so many waits in vain it is believed that somebody is down or far off.
const IN_VAIN_MAX: u32 = 6;
/// After each answer that rests on all shares the wait shrinks by one part of so many: else one slow answer would count for ever where
/// the last shares always come just in time.
const SHRINK: u64 = 16;
/// How much longer others are waited for, in microseconds, once a liar's share was tried in vain, besides twice as long.
const GRACE_STEP: u64 = 10_000;
/// Longest such wait: shares come later than that only where something is down, and then every share is needed.
const GRACE_MAX: u64 = 1_000_000;
/// Each time that liars' shares are tried, the wait shrinks by one part of so many: to nothing where they are good.
const GRACE_SHRINK: u64 = 4;

impl<K: Copy + Ord> Patience<K> {
    /// Waits for nobody until it is known how long the other way takes.
    #[must_use]
    pub fn new(members: usize, quorum: usize) -> Self {
        Self {
            quorum,
            members: agreement_counts(members, quorum).then_some(members),
            micros: 0,
            in_vain: 0,
            liars: SortedSet::new(),
            grace_micros: 0,
            due: PagedSet::new(),
        }
    }

    /// A share of this member does not verify.
    pub fn convict(&mut self, member: ValidatorIndex) {
        if !self.liars.insert(member) {
            let longer = self.grace_micros.saturating_mul(2);
            self.grace_micros = longer.saturating_add(GRACE_STEP).min(GRACE_MAX);
        }
    }

    /// The mistake that tests must notice.
    #[cfg(any(test, feature = "mutants"))]
    pub(crate) fn forget_liars(&mut self) {
        self.liars.clear();
    }

    /// Of shares by distinct members, those to combine, if there is a quorum.
    #[must_use]
    pub fn select(&self, shares: impl IntoIterator<Item = (ValidatorIndex, Signature)>) -> Shares {
        let shares = shares.into_iter();
        let (mut doubted, trusted): (Vec<_>, Vec<_>) =
            shares.partition(|(member, _)| self.liars.contains(member));
        if trusted.len() >= self.quorum {
            doubted.clear();
        }
        Shares { trusted, doubted }
    }

    /// Whether to wait on, with these `shares` of `of` there and a quorum since `since`. If so, [`Self::take_due`] will name it.
    pub fn waits(&mut self, of: K, shares: &Shares, since: Timestamp, now: Timestamp) -> bool {
        let tries = !shares.doubted.is_empty();
        let all = |members| self.liars.is_empty() && shares.len() < members;
        let micros = if tries {
            self.grace_micros
        } else if self.members.is_some_and(all) {
            self.micros
        } else {
            0
        };
        let due = since.plus_micros(micros);
        if due > now {
            self.due.insert((due, of));
            return true;
        }
        if tries {
            self.grace_micros -= self.grace_micros.div_ceil(GRACE_SHRINK);
        }
        false
    }

    /// What was waited for long enough.
    pub fn take_due(&mut self, now: Timestamp) -> Option<K> {
        let (due, _) = self.due.first()?;
        if *due > now {
            return None;
        }
        self.due.pop_first().map(|(_, of)| of)
    }

    /// All that is waited for, due or not.
    pub fn take_all(&mut self) -> impl Iterator<Item = K> {
        std::mem::take(&mut self.due).into_iter().map(|(_, of)| of)
    }

    /// When [`Self::take_due`] names something next.
    #[must_use]
    pub fn deadline(&self) -> Option<Timestamp> {
        self.due.first().map(|(due, _)| *due)
    }

    /// Takes note of how long it took to do with so many `shares`.
    pub fn learn(&mut self, shares: usize, asked: Timestamp, now: Timestamp) {
        if self.members.is_none_or(|members| shares >= members) {
            self.in_vain = 0;
            self.micros -= self.micros.div_ceil(SHRINK);
            return;
        }
        let took = now.micros_since(asked);
        self.in_vain = self.in_vain.saturating_add(1);
        let longer = if self.in_vain > IN_VAIN_MAX {
            took
        } else {
            (2 * self.micros).clamp(took, LONGER * took)
        };
        self.micros = longer.min(MICROS_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(members: core::ops::Range<u16>) -> Vec<(ValidatorIndex, Signature)> {
        let share = |member| (ValidatorIndex(member), Signature([7; 48]));
        members.map(share).collect()
    }

    /// Whether it waits with shares of the first `count` members.
    fn waits<K: Copy + Ord>(
        patience: &mut Patience<K>,
        of: K,
        count: u16,
        since: u64,
        now: u64,
    ) -> bool {
        let shares = patience.select(shares(0..count));
        patience.waits(of, &shares, Timestamp(since), Timestamp(now))
    }

    #[test]
    fn it_waits_as_long_as_the_other_way_took() {
        let at = Timestamp;
        let mut patience = Patience::new(4, 3);
        assert!(
            !waits(&mut patience, 'a', 3, 10, 10),
            "nothing is known yet"
        );
        patience.learn(3, at(10), at(15));
        assert!(!waits(&mut patience, 'b', 4, 20, 20), "all are there");
        assert!(waits(&mut patience, 'b', 3, 20, 24));
        assert_eq!(patience.deadline(), Some(at(25)));
        assert_eq!(patience.take_due(at(24)), None);
        assert_eq!(patience.take_due(at(25)), Some('b'));
        assert!(!waits(&mut patience, 'b', 3, 20, 25));
        assert_eq!(patience.deadline(), None);
        patience.learn(4, at(30), at(30));
        assert!(waits(&mut patience, 'c', 3, 30, 33));
        assert!(!waits(&mut patience, 'c', 3, 30, 34), "it shrinks");
        for _ in 0..4 {
            patience.learn(4, at(30), at(30));
        }
        assert!(!waits(&mut patience, 'c', 3, 30, 30), "to nothing");
        patience.learn(3, at(30), at(40 + MICROS_MAX));
        assert!(!waits(&mut patience, 'd', 3, 50, 50 + MICROS_MAX));
        for (members, quorum) in [(19, 13), (4, 4), (7, 6)] {
            let mut never = Patience::new(members, quorum);
            never.learn(quorum, at(0), at(5));
            assert!(!waits(
                &mut never,
                'a',
                u16::try_from(quorum).unwrap(),
                5,
                5
            ));
        }
    }

    #[test]
    fn longer_waits_are_tried_until_some_in_a_row_were_in_vain() {
        let waited = |patience: &mut Patience<u64>, of| {
            let past = (0..).find(|now| !waits(patience, of, 3, 0, *now));
            past.expect("nobody waits for ever")
        };
        let mut patience = Patience::new(4, 3);
        let mut times = Vec::new();
        for of in 0..8 {
            patience.learn(3, Timestamp(0), Timestamp(10));
            times.push(waited(&mut patience, of));
        }
        assert_eq!(times, [10, 20, 40, 80, 160, 160, 10, 10]);
        patience.learn(4, Timestamp(0), Timestamp(10));
        patience.learn(3, Timestamp(0), Timestamp(10));
        assert_eq!(waited(&mut patience, 8), 18, "somebody is back");
    }

    #[test]
    fn a_liars_share_is_left_out_and_tried_only_where_others_do_not_come() {
        let mut patience = Patience::new(4, 3);
        patience.learn(3, Timestamp(0), Timestamp(1_000));
        patience.convict(ValidatorIndex(0));
        let selected = patience.select(shares(0..4));
        assert_eq!((selected.trusted, selected.doubted), (shares(1..4), vec![]));
        assert!(!waits(&mut patience, 1, 4, 9, 9), "all will never agree");
        let selected = patience.select(shares(0..3));
        assert_eq!(
            (&selected.trusted, &selected.doubted),
            (&shares(1..3), &shares(0..1))
        );
        assert!(!waits(&mut patience, 1, 3, 9, 9), "it may be good again");
        // It lies in every round, and the last share comes after 40 ms.
        let mut tried = 0;
        for round in 2..200 {
            if !waits(&mut patience, round, 3, 0, 39_999) {
                patience.convict(ValidatorIndex(0));
                tried += 1;
            }
        }
        assert!(tried < 4, "tried {tried} times");
        // Then it is honest, and that last member is down.
        let mut now = 0;
        for round in 200..260 {
            while waits(&mut patience, round, 3, 0, now) {
                now += 100;
            }
            now = 0;
        }
        assert_eq!(patience.grace_micros, 0, "nobody waits for who is down");
        for _ in 0..20 {
            patience.convict(ValidatorIndex(0));
        }
        assert_eq!(patience.grace_micros, GRACE_MAX);
    }
}
