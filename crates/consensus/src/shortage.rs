//! Rounds whose coins lack shares, and when to ask which members for theirs.

use quorate_types::{PagedMap, Round, SortedSet, Timestamp, ValidatorIndex};

/// Most rounds in one request: an answer takes so many signatures.
pub const COIN_SHARES_MAX: usize = 128;
/// How long the blocks of a round may still bring what is missing, in microseconds; and how long to wait for answers before asking
/// again.
const PAUSE: u64 = 100_000;

/// Coins are made of the shares that blocks carry. A round may have blocks by a quorum and too few good shares for ever: some are by
/// members that lied, and whoever lost its disk may make no block there any more. Then the members give their shares apart from
/// blocks.
#[derive(Debug, Default)]
pub(crate) struct Shortage {
    rounds: PagedMap<Round, Short>,
    /// The lowest round of the last request, while it is short.
    asked: Option<Round>,
    not_before: Timestamp,
}

#[derive(Debug)]
struct Short {
    /// Since when it is known.
    since: Timestamp,
    /// Whose shares are there and not known to be bad.
    held: SortedSet<ValidatorIndex>,
}

impl Shortage {
    /// Fewer than a quorum of members that are not known to lie have a share at `round`. These are the members whose share is held.
    pub(crate) fn note(
        &mut self,
        round: Round,
        held: impl Iterator<Item = ValidatorIndex>,
        now: Timestamp,
    ) {
        let since = self.rounds.get(&round).map_or(now, |short| short.since);
        let held = held.collect();
        self.rounds.insert(round, Short { since, held });
    }

    /// Enough shares are there, or the coin is known.
    pub(crate) fn settle(&mut self, round: Round) {
        self.rounds.remove(&round);
        if self.asked == Some(round) {
            // It was of use, and there may be more rounds than one request has.
            self.asked = None;
            self.not_before = Timestamp(0);
        }
    }

    pub(crate) fn has(&self, round: Round) -> bool {
        self.rounds.contains_key(&round)
    }

    pub(crate) fn forget_below(&mut self, round: Round) {
        self.rounds = self.rounds.split_off(&round);
    }

    /// When [`Self::take_due`] has something next.
    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        let (_, short) = self.rounds.first_key_value()?;
        Some(short.since.plus_micros(PAUSE).max(self.not_before))
    }

    /// Which of the members to ask for the shares of which rounds now, the lowest first.
    pub(crate) fn take_due(
        &mut self,
        now: Timestamp,
        members: impl Iterator<Item = ValidatorIndex>,
    ) -> Vec<(ValidatorIndex, Vec<Round>)> {
        if self.deadline().is_none_or(|deadline| deadline > now) {
            return Vec::new();
        }
        let due = |(_, short): &(&Round, &Short)| short.since.plus_micros(PAUSE) <= now;
        let due: Vec<(&Round, &Short)> = self.rounds.iter().filter(due).collect();
        let due = &due[..due.len().min(COIN_SHARES_MAX)];
        self.asked = due.first().map(|(round, _)| **round);
        self.not_before = now.plus_micros(PAUSE);
        let missing = members.map(|member| {
            let rounds = due.iter();
            let rounds = rounds.filter(|(_, short)| !short.held.contains(&member));
            (member, rounds.map(|(round, _)| **round).collect())
        });
        missing
            .filter(|(_, rounds): &(_, Vec<Round>)| !rounds.is_empty())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(range: core::ops::Range<u16>) -> impl Iterator<Item = ValidatorIndex> {
        range.map(ValidatorIndex)
    }

    #[test]
    fn it_asks_for_what_is_missing_when_blocks_have_had_their_time() {
        let mut shortage = Shortage::default();
        assert_eq!(shortage.deadline(), None);
        for round in 1..=200 {
            shortage.note(Round(round), members(0..2), Timestamp(round));
        }
        shortage.note(Round(1), members(0..3), Timestamp(90));
        shortage.settle(Round(2));
        let mut now = Timestamp(PAUSE + 1);
        assert_eq!(shortage.deadline(), Some(now));
        let asked = shortage.take_due(now, members(0..4));
        let last = (ValidatorIndex(3), vec![Round(1)]);
        assert_eq!(asked, [last], "the other rounds are young");
        for _ in 0..2 {
            let due = shortage.deadline().expect("it asks again");
            assert_eq!(due, now.plus_micros(PAUSE));
            let before = Timestamp(due.0 - 1);
            assert_eq!(shortage.take_due(before, members(0..4)), []);
            now = due;
            let asked = shortage.take_due(now, members(0..4));
            let asked = asked
                .iter()
                .map(|(member, rounds)| (member.0, rounds.len()));
            let most = COIN_SHARES_MAX;
            assert_eq!(asked.collect::<Vec<_>>(), [(2, most - 1), (3, most)]);
        }
        shortage.settle(Round(1));
        assert!(shortage.deadline() < Some(now), "it was of use");
        let asked = shortage.take_due(now, members(0..4));
        assert_eq!(asked[0].1[0], Round(3));
        shortage.forget_below(Round(201));
        assert_eq!(shortage.deadline(), None);
    }
}
