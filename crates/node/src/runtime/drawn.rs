//! Whom the beacon has drawn for this validator's shard, and what its member says of that on the shard's log: the beacon's word, not its
//! operator's will.

use std::sync::Mutex;

use quorate_beacon::NextSeats;
use quorate_ledger::duties::record::Progress;
use quorate_types::IdentityKey;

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

#[cfg(test)]
mod tests {
    use quorate_beacon::DrawnSeats;
    use quorate_ledger::duties::record::{Ceremony, Enrolled, Enrolments, Makers, Seat, Sitter};
    use quorate_types::{CeremonyId, EncryptionKey, Epoch, Height, ShardId};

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
        begun.ceremony = Some(Ceremony {
            epoch: Epoch(4),
            id: CeremonyId([0; 32]),
            began: Height(40),
            makers: Makers::Next,
            quorum: 3,
            seats: [1, 2, 3, 4].map(seat).to_vec(),
            dealings: Vec::new(),
            made: None,
            ready: Vec::new(),
        });
        assert_eq!(names(&late, &begun), [1, 2, 3, 4]);
        // But not with others than were drawn.
        begun.ceremony.as_mut().unwrap().seats[0] = seat(9);
        assert_eq!(names(&late, &begun), [1, 2, 3, 5]);
    }
}
