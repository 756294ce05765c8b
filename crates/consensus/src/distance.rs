//! How far off the other members are, and how fast rounds may follow each other so that their blocks are of use.
//!
//! A commit orders nothing that lies more than the depth of garbage collection below its leader. Where most members are close to each
//! other, so many rounds can pass before the block of a distant one has arrived: it would always come too late, and what its clients
//! sent would never be ordered. So rounds are paced by the distance of the farthest member that is alive, within a bound: one that
//! is silent, or farther off than the bound can help, changes nothing.

use quorate_types::{PagedMap, Round, Timestamp, ValidatorIndex};

/// When rounds began here, and how much later each member's blocks of them came.
#[derive(Debug)]
pub(crate) struct Distances {
    gc_depth: u64,
    /// The longest interval between two rounds that this may ask for.
    interval_most: u64,
    /// When blocks of a quorum were here, for the rounds that matter.
    begun: PagedMap<Round, Timestamp>,
    /// By member.
    members: Vec<Option<Distance>>,
}

#[derive(Clone, Copy, Debug)]
struct Distance {
    /// Round of its newest block.
    round: Round,
    /// When the first round began here of which nothing has come, once one has. While no rounds begin nobody is silent.
    missed: Option<Timestamp>,
    /// How long after its round had begun here; nothing if that is too long ago to know.
    micros: Option<u64>,
}

/// A member that has been silent for so long is not waited for, in microseconds.
const SILENCE: u64 = 1_000_000;
/// Of the depth of garbage collection, the part that a block may spend on its way: the rest is for the commit that orders it.
const ON_THE_WAY: (u64, u64) = (3, 4);
/// A distance shrinks by one part of so many with each block that comes sooner: one quick block does not mean that all are.
const SHRINK: u64 = 16;

impl Distances {
    pub(crate) fn new(size: u16, gc_depth: u64, interval_most: u64) -> Self {
        Self {
            gc_depth,
            interval_most,
            begun: PagedMap::new(),
            members: vec![None; usize::from(size)],
        }
    }

    /// How long a block may be on its way at the slowest pace.
    const fn reach(&self) -> u64 {
        self.rounds_on_the_way() * self.interval_most
    }

    const fn rounds_on_the_way(&self) -> u64 {
        self.gc_depth * ON_THE_WAY.0 / ON_THE_WAY.1
    }

    /// Blocks of a quorum are here at `round`.
    pub(crate) fn begin(&mut self, round: Round, now: Timestamp) {
        if self
            .begun
            .last_key_value()
            .is_some_and(|(last, _)| *last >= round)
        {
            return;
        }
        self.begun.insert(round, now);
        for member in self.members.iter_mut().flatten() {
            if member.round < round {
                member.missed.get_or_insert(now);
            }
        }
        let reach = self.reach();
        let is_old = |_: &Round, begun: &Timestamp| now.micros_since(*begun) > reach;
        while self.begun.pop_first_if(is_old).is_some() {}
    }

    /// A member's own stream brought its block of `round`.
    pub(crate) fn hear(&mut self, member: ValidatorIndex, round: Round, now: Timestamp) {
        let before = self.members[member.position()];
        if before.is_some_and(|before| before.round >= round) {
            return;
        }
        let known = self.begun.first_key_value();
        let micros = known.is_none_or(|(first, _)| *first <= round).then(|| {
            let begun = self.begun.range(round..).next();
            let late = begun.map_or(0, |(_, begun)| now.micros_since(*begun));
            let known = before.and_then(|before| before.micros).unwrap_or(0);
            late.max(known - known / SHRINK)
        });
        self.members[member.position()] = Some(Distance {
            round,
            // A distant member is always some rounds behind, and is heard again and again.
            missed: None,
            micros,
        });
    }

    /// The least time between two rounds in which the blocks of all who are alive and within reach are ordered, in microseconds.
    pub(crate) fn interval(&self, now: Timestamp) -> u64 {
        let alive = self.members.iter().flatten();
        let silent = |member: &&Distance| {
            let missed = member.missed;
            missed.is_some_and(|missed| now.micros_since(missed) > SILENCE)
        };
        let alive = alive.filter(|member| !silent(member));
        let within_reach = alive
            .filter_map(|member| member.micros)
            .filter(|micros| *micros <= self.reach());
        let farthest = within_reach.max();
        farthest.map_or(0, |micros| micros / self.rounds_on_the_way().max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: ValidatorIndex = ValidatorIndex(1);

    /// Rounds 1 to 200, one a millisecond, seen from a member whose blocks come `late` microseconds after.
    fn interval(late: u64) -> (Distances, u64) {
        let mut distances = Distances::new(4, 64, 10_000);
        let mut heard = 1;
        for round in 1..=200 {
            let now = Timestamp(round * 1_000);
            distances.begin(Round(round), now);
            while heard * 1_000 + late <= now.0 {
                distances.hear(MEMBER, Round(heard), now);
                heard += 1;
            }
        }
        let interval = distances.interval(Timestamp(200_000));
        (distances, interval)
    }

    #[test]
    fn the_pace_is_what_the_farthest_can_keep_up_with() {
        assert_eq!(interval(0).1, 0);
        assert_eq!(interval(96_000).1, 2_000, "48 rounds on the way");
        assert_eq!(interval(144_000).1, 3_000);
    }

    #[test]
    fn who_is_silent_or_out_of_reach_is_not_waited_for() {
        let (mut distances, _) = interval(96_000);
        let much_later = Timestamp(200_000 + 10 * SILENCE);
        assert_eq!(
            distances.interval(much_later),
            2_000,
            "nobody says anything"
        );
        distances.begin(Round(201), Timestamp(200_000));
        assert_eq!(distances.interval(Timestamp(200_000 + SILENCE)), 2_000);
        assert_eq!(distances.interval(Timestamp(200_001 + SILENCE)), 0);
        // Half a second at this depth is farther than the slowest pace helps.
        let late = Timestamp(700_001);
        distances.begin(Round(202), late);
        distances.hear(MEMBER, Round(150), late);
        assert_eq!(distances.interval(late), 0);
        // Back again.
        distances.hear(MEMBER, Round(202), late.plus_micros(48_000));
        assert_eq!(distances.interval(late.plus_micros(48_000)), 1_000);
    }

    #[test]
    fn one_quick_block_does_not_hide_the_distance() {
        let (mut distances, _) = interval(96_000);
        let now = Timestamp(201_000);
        distances.begin(Round(201), now);
        distances.hear(MEMBER, Round(201), now);
        assert_eq!(distances.interval(now), 1_875);
    }
}
