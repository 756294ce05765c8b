//! What one side makes, the other reads: the largest of everything that who joins is given, and begins with.

use quorate_ledger::duties::record::{
    Ceremony, Dealt, Enrolled, Enrolments, Holder, Judged, Keys, Made, Makers, Named, Progress,
    Seat, Sitter, Work,
};
use quorate_types::limits::{ADDRESS_BYTES_MAX, COMMITTEE_MAX, STATE_VALUE_BYTES_MAX};
use quorate_types::{
    CeremonyId, EncryptionKey, Epoch, Height, IdentityKey, RulesNumber, ThresholdKey,
    TranscriptHash, ValidatorIndex,
};

use crate::values::{checkpoint, chunk, commit, point, term, vouched, withdrawal};
use crate::walk::Walk;

/// A ceremony of the largest committees, of which nothing is missing.
fn ceremony() -> Ceremony {
    let members = || (0..COMMITTEE_MAX).map(ValidatorIndex);
    let (height, counts) = (Height(u64::MAX), true);
    Ceremony {
        epoch: Epoch(u64::MAX),
        id: CeremonyId([255; 32]),
        began: height,
        makers: Makers::Beacon,
        quorum: COMMITTEE_MAX,
        seats: vec![seat(); COMMITTEE_MAX.into()],
        dealings: members()
            .map(|dealer| Dealt {
                dealer,
                parts: u16::MAX,
                complete: Some(height),
                judged: Some(Judged { height, counts }),
            })
            .collect(),
        made: Some(Made {
            transcript: TranscriptHash([255; 32]),
            keys: Keys {
                group: ThresholdKey([255; 96]),
                shares: vec![ThresholdKey([255; 96]); COMMITTEE_MAX.into()],
            },
        }),
        ready: members()
            .map(|member| Holder {
                member,
                rules: RulesNumber(u16::MAX),
            })
            .collect(),
    }
}

fn seat() -> Seat {
    Seat {
        identity: IdentityKey([255; 32]),
        encryption_key: EncryptionKey([255; 48]),
        address: "a".repeat(ADDRESS_BYTES_MAX as usize),
    }
}

/// Everybody has enrolled who can, and names as many as there may be.
fn progress() -> Progress {
    let enrolled = Enrolled {
        seat: seat(),
        sequence: u64::MAX,
        height: Height(u64::MAX),
        spent: true,
    };
    let all = COMMITTEE_MAX + COMMITTEE_MAX / 3;
    let named = Named {
        sequence: u64::MAX,
        seats: vec![IdentityKey([255; 32]); COMMITTEE_MAX.into()],
        quorum: Some(COMMITTEE_MAX),
    };
    let sitter = Sitter {
        identity: IdentityKey([255; 32]),
        named: Some(named),
    };
    Progress {
        epoch: Epoch(u64::MAX),
        height: Height(u64::MAX),
        is_drawn: true,
        sitting: vec![sitter; COMMITTEE_MAX.into()],
        quorum: COMMITTEE_MAX,
        enrolled: Enrolments(vec![enrolled; all.into()]),
        ceremony: Some(ceremony()),
        record: Some(vouched()),
    }
}

#[test]
fn the_largest_of_everything_is_read() {
    let mut walk = Walk::default();
    walk.read(&commit());
    walk.read(&checkpoint());
    walk.read(&point());
    walk.read(&term());
    walk.read(&withdrawal());
    walk.read(&chunk(0));
    walk.read(&chunk(STATE_VALUE_BYTES_MAX as usize));

    let progress = progress();
    walk.read(&progress);
    let pieces = [
        walk.read(&progress.enrolled),
        walk.read(progress.ceremony.as_ref().unwrap()),
        walk.read(progress.sitting[0].named.as_ref().unwrap()),
        walk.read(&Work(vec![u32::MAX; COMMITTEE_MAX.into()])),
    ];
    for piece in pieces {
        assert!(piece <= STATE_VALUE_BYTES_MAX as usize, "{piece}");
    }

    let folder = env!("CARGO_MANIFEST_DIR");
    // Read inside others.
    let parts = [
        "Dealt", "Enrolled", "Holder", "Judged", "Made", "Seat", "Sitter",
    ];
    let others = [
        concat!(env!("CARGO_MANIFEST_DIR"), "/../consensus"),
        concat!(env!("CARGO_MANIFEST_DIR"), "/../ledger"),
    ];
    walk.finish(&[&[folder], &others[..]].concat(), &parts);
}
