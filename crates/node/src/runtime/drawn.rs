//! Whom the beacon has drawn for this validator's shard, and what its member says of that on the shard's log: the beacon's word, not its
//! operator's will.

use std::sync::Mutex;

use quorate_beacon::{DrawnSeats, NextSeats};
use quorate_ledger::duties::record::{AWAY_AFTER, Progress};
use quorate_types::{Height, IdentityKey};

use crate::carrier::Told;

/// The newest word of the beacon that was verified.
#[derive(Debug, Default)]
pub(crate) struct Drawn(Mutex<Option<Told>>);

impl Drawn {
    pub(crate) fn hear(&self, told: Told) {
        *self.0.lock().expect("nobody panics while it is locked") = Some(told);
    }

    pub(crate) fn told(&self) -> Option<Told> {
        let told = self.0.lock();
        told.expect("nobody panics while it is locked").clone()
    }
}

/// Whom a sitting member names, by the beacon's word and the shard's newest state: all members that have both name the same.
#[inline]
pub(super) fn named(told: &Told, progress: &Progress) -> Option<NextSeats> {
    let drawn = told.seats.as_ref()?;
    // Who is drawn for a lost shard makes a key elsewhere.
    if drawn.epoch != progress.epoch || drawn.is_vacant {
        return None;
    }
    let sitting = progress.sitting.iter().map(|sitter| sitter.identity);
    let sitting: Vec<IdentityKey> = sitting.collect();
    if let Some(alone) = put_off(drawn, told.height, progress, &sitting) {
        return Some(alone);
    }
    if let Some(ceremony) = &progress.ceremony {
        // Who comes late does not stop it.
        let seats = ceremony.seats.iter().map(|seat| seat.identity);
        let begun = NextSeats {
            seats: seats.collect(),
            quorum: ceremony.quorum,
        };
        if drawn.allows(&sitting, &begun.seats)
            && drawn.quorum(begun.seats.len()) == Some(begun.quorum)
        {
            return Some(begun);
        }
    }
    let waits = told.height < drawn.until;
    let enrolled = |identity: &IdentityKey| {
        let mut enrolled = progress.enrolled.0.iter();
        enrolled.any(|known| known.seat.identity == *identity && !known.spent)
    };
    drawn.next(&sitting, |newcomer| waits || enrolled(newcomer))
}

/// The committee without newcomers, if those who stay are too few to seat any: `docs/adr/0067-a-draw-that-cannot-sit-is-put-off.md`.
fn put_off(
    drawn: &DrawnSeats,
    at_beacon: Height,
    progress: &Progress,
    sitting: &[IdentityKey],
) -> Option<NextSeats> {
    let is_long_ago = |then: Height, now: Height| now.0 >= then.0.saturating_add(AWAY_AFTER);
    let mut ceremony = progress.ceremony.iter();
    let is_stuck = ceremony.all(|it| !it.is_over() && is_long_ago(it.began, progress.height));
    if !is_stuck || !is_long_ago(drawn.until, at_beacon) {
        return None;
    }
    let planned = drawn.next(sitting, |_| true)?;
    if !drawn.members.iter().all(|it| planned.seats.contains(it)) {
        return None;
    }
    let has_enrolled = |member: &IdentityKey| {
        let mut enrolled = progress.enrolled.0.iter();
        enrolled.any(|known| known.seat.identity == *member)
    };
    let alone = drawn.next(sitting, |_| false);
    alone.filter(|alone| alone.seats.iter().all(has_enrolled))
}

#[cfg(test)]
mod tests {
    use quorate_ledger::duties::record::{Ceremony, Enrolled, Enrolments, Makers, Seat, Sitter};
    use quorate_types::{CeremonyId, EncryptionKey, Epoch, ShardId};

    use super::*;

    fn key(byte: u8) -> IdentityKey {
        IdentityKey([byte; 32])
    }

    fn seat(byte: u8) -> Seat {
        Seat {
            identity: key(byte),
            encryption_key: EncryptionKey([byte; 48]),
            address: String::new(),
        }
    }

    fn progress(sitting: &[u8], enrolled: &[u8]) -> Progress {
        let sitter = |byte: &u8| Sitter {
            identity: key(*byte),
            named: None,
        };
        let enrolled = enrolled.iter().map(|byte| Enrolled {
            seat: seat(*byte),
            sequence: 1,
            height: Height(1),
            spent: false,
        });
        Progress {
            epoch: Epoch(4),
            height: Height(50),
            is_drawn: true,
            sitting: sitting.iter().map(sitter).collect(),
            quorum: 3,
            enrolled: Enrolments(enrolled.collect()),
            ceremony: None,
            record: None,
        }
    }

    fn ceremony(seats: [u8; 4]) -> Ceremony {
        Ceremony {
            epoch: Epoch(4),
            id: CeremonyId([0; 32]),
            began: Height(40),
            makers: Makers::Next,
            quorum: 3,
            seats: seats.map(seat).to_vec(),
            dealings: Vec::new(),
            made: None,
            ready: Vec::new(),
        }
    }

    fn told(height: u64, epoch: u64, members: &[u8]) -> Told {
        Told {
            height: Height(height),
            seats: Some(DrawnSeats {
                shard: ShardId(1),
                epoch: Epoch(epoch),
                drawn: Epoch(9),
                until: Height(100),
                quorum_per_mille: 0,
                is_vacant: false,
                shortfall: None,
                members: members.iter().map(|byte| key(*byte)).collect(),
                departed: Vec::new(),
            }),
        }
    }

    fn names(told: &Told, progress: &Progress) -> Vec<u8> {
        let named = named(told, progress);
        let seats = named.map_or_else(Vec::new, |named| named.seats);
        seats.iter().map(|identity| identity.0[0]).collect()
    }

    #[test]
    fn members_name_whom_the_beacon_has_drawn_and_wait_for_newcomers_only_so_long() {
        let sitting = [4, 3, 2, 1];
        let early = told(99, 4, &[1, 2, 3, 5]);
        assert_eq!(names(&early, &progress(&sitting, &[])), [1, 2, 3, 5]);
        let late = told(100, 4, &[1, 2, 3, 5]);
        assert_eq!(names(&late, &progress(&sitting, &[])), [1, 2, 3, 4]);
        assert_eq!(names(&late, &progress(&sitting, &[5])), [1, 2, 3, 5]);
        // Of another epoch, which is over.
        let old = told(99, 3, &[1, 2, 3, 5]);
        assert!(names(&old, &progress(&sitting, &[])).is_empty());
        // In place of them all.
        let mut vacant = told(99, 4, &[1, 2, 3, 5]);
        vacant.seats.as_mut().unwrap().is_vacant = true;
        assert!(names(&vacant, &progress(&sitting, &[])).is_empty());

        // Once the ceremony has begun without somebody, it goes on.
        let mut begun = progress(&sitting, &[5]);
        begun.ceremony = Some(ceremony([1, 2, 3, 4]));
        assert_eq!(names(&late, &begun), [1, 2, 3, 4]);
        // But not with others than were drawn.
        begun.ceremony.as_mut().unwrap().seats[0] = seat(9);
        assert_eq!(names(&late, &begun), [1, 2, 3, 5]);
    }

    #[test]
    fn a_ceremony_that_does_not_end_gives_way_to_one_without_newcomers() {
        let (alone, drawn) = ([1, 2, 3, 4], [1, 2, 3, 5]);
        let [late, overdue] = [99, 100].map(|height| told(height + AWAY_AFTER, 4, &drawn));
        let mut stuck = progress(&alone, &[1, 2, 3, 4, 5]);
        stuck.ceremony = Some(ceremony(drawn));
        stuck.height = Height(39 + AWAY_AFTER);
        assert_eq!(names(&overdue, &stuck), drawn);
        stuck.height = Height(40 + AWAY_AFTER);
        assert_eq!(names(&late, &stuck), drawn);
        assert_eq!(names(&overdue, &stuck), alone);
        // Without a key of the member that is to leave no other ceremony could begin.
        let leaver = stuck.enrolled.0.remove(3);
        assert_eq!(names(&overdue, &stuck), drawn);
        stuck.enrolled.0.push(leaver);
        // Of two newcomers one comes in this turn, and nobody is to choose which.
        let two = told(100 + AWAY_AFTER, 4, &[1, 2, 5, 6]);
        assert_eq!(names(&two, &stuck), drawn);
        // One that is over waits for the record alone.
        stuck.ceremony.as_mut().unwrap().quorum = 0;
        let seats = overdue.seats.as_ref().unwrap();
        assert!(put_off(seats, overdue.height, &stuck, &alone.map(key)).is_none());

        // The first word gives it up, and those who look later say the same.
        stuck.ceremony = None;
        stuck.enrolled.0[0].spent = true;
        assert_eq!(names(&overdue, &stuck), alone);
        // A dead member has no key to go on with, and its successor comes late.
        assert_eq!(names(&overdue, &progress(&alone, &[1, 2, 3, 5])), drawn);
    }
}
