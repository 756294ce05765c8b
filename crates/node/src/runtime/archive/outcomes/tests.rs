use std::collections::BTreeMap;
use std::ops::Bound;

use quorate_store::tables::{Change, TablesOptions};
use tempfile::TempDir;

use super::super::stored::Standing;
use super::*;

fn tables() -> (TempDir, Tables) {
    let directory = tempfile::tempdir().unwrap();
    let tables = Tables::open(directory.path().join("t"), &TablesOptions::new([1; 32]));
    (directory, tables.unwrap())
}

fn id(number: u64) -> TransactionId {
    TransactionId::of_bytes(&number.to_le_bytes())
}

fn place(height: u64, standing: Standing) -> Place {
    Place {
        height: Height(height),
        index: 7,
        standing,
    }
}

/// Commits outcomes, and tells how many bytes of buckets that wrote.
fn commit(tables: &Tables, some: &BTreeMap<TransactionId, Place>, lowest: u64) -> usize {
    let mut batch = Batch::new();
    let entries = some.iter().rev().map(|(id, place)| entry(id, *place));
    put(tables, &mut batch, entries.collect(), Height(lowest)).unwrap();
    tables.commit(&batch).unwrap();
    let lengths = batch.changes().iter().map(|change| match change {
        Change::Put { value, .. } => value.len(),
        _ => 0,
    });
    lengths.sum()
}

fn applied(numbers: std::ops::Range<u64>, height: u64) -> BTreeMap<TransactionId, Place> {
    let each = numbers.map(|number| (id(number), place(height, Standing::Applied)));
    each.collect()
}

fn found(tables: &Tables, id: &TransactionId) -> Option<Place> {
    let places = places(tables, id).unwrap();
    places.into_iter().reduce(Place::better)
}

fn buckets(tables: &Tables) -> usize {
    let all = (Bound::Unbounded, Bound::Unbounded);
    tables.range(BUCKETS, all, usize::MAX).unwrap().len()
}

#[test]
fn of_all_outcomes_of_a_transaction_the_one_that_counts_is_found() {
    let (_directory, tables) = tables();
    let standings = [Standing::Replay, Standing::Rejected, Standing::Applied];
    // The first ones were stored by 0.1.0.
    let (mut model, mut batch) = (BTreeMap::new(), Batch::new());
    for (number, standing) in (0..300).zip(standings.into_iter().cycle()) {
        let place = place(1, standing);
        batch.put(SINGLE, id(number).0, place.to_bytes());
        model.insert(id(number), place);
    }
    tables.commit(&batch).unwrap();
    for (height, size) in (2..).zip([1, 100, 2_000, 30, 300, 1, 900, 200, 200, 5, 3_000, 150]) {
        let some = (0..size).map(|step| {
            let dice = id(height << 32 | step).0;
            let number = u64::from(u16::from_le_bytes([dice[0], dice[1]])) % 5_000;
            let standing = standings[usize::from(dice[2]) % 3];
            (id(number), place(height, standing))
        });
        let some: BTreeMap<_, _> = some.collect();
        commit(&tables, &some, 1);
        for (id, later) in some {
            let earlier = model.entry(id).or_insert(later);
            *earlier = earlier.better(later);
        }
    }
    let mut stored = 0;
    for id in (0..5_100).map(id) {
        assert_eq!(found(&tables, &id), model.get(&id).copied());
        stored += places(&tables, &id).unwrap().len();
    }
    assert!(stored > model.len() + 300, "some are in several buckets");
    assert_eq!(count(&tables, Height(1)).unwrap(), stored as u64);
}

#[test]
fn ids_that_begin_alike_are_found_at_the_greatest_depth() {
    let (_directory, tables) = tables();
    let alike = applied(0..1_000, 1).into_iter().map(|(mut id, place)| {
        id.0[..8].fill(0xb7);
        (id, place)
    });
    let alike: BTreeMap<_, _> = alike.collect();
    commit(&tables, &alike, 1);
    assert_eq!(buckets(&tables), DEPTH_MAX as usize + 1);
    for (id, place) in &alike {
        assert_eq!(found(&tables, id), Some(*place));
    }
    sweep(&tables, Height(2)).unwrap();
    assert_eq!(buckets(&tables), 0);
}

#[test]
fn a_checkpoint_writes_a_few_times_its_entries_beside_a_hundred_times_as_many() {
    let (_directory, tables) = tables();
    let each = 1_000;
    let written = (0..120).map(|step| {
        let some = applied(step * each..(step + 1) * each, step + 1);
        commit(&tables, &some, 1) / (some.len() * size_of::<Entry>())
    });
    let times: Vec<_> = written.collect();
    // A page of 4 KiB for each would be ninety times.
    assert!(times.iter().sum::<usize>() <= 8 * times.len(), "{times:?}");
    assert!(times.iter().all(|times| *times <= 30), "{times:?}");
}

#[test]
fn what_is_pruned_goes_by_itself_in_time_and_at_once_if_swept() {
    let (_directory, tables) = tables();
    let (each, kept) = (500, 10);
    let mut stored = Vec::new();
    for height in 1..=100u64 {
        let some = applied(height * each..(height + 1) * each, height);
        commit(&tables, &some, (height + 1).saturating_sub(kept));
        stored.push(count(&tables, Height(0)).unwrap());
    }
    assert!(stored.iter().all(|it| *it < 3 * kept * each), "{stored:?}");
    assert_eq!(count(&tables, Height(91)).unwrap(), kept * each);

    let mut single = Batch::new();
    single.put(SINGLE, id(0).0, place(99, Standing::Applied).to_bytes());
    tables.commit(&single).unwrap();
    let before = buckets(&tables);
    sweep(&tables, Height(100)).unwrap();
    assert_eq!(count(&tables, Height(0)).unwrap(), each);
    assert!(buckets(&tables) < before);
    for (id, place) in applied(100 * each..101 * each, 100) {
        assert_eq!(found(&tables, &id), Some(place));
    }
}

#[test]
fn a_malformed_bucket_is_an_error() {
    for junk in [vec![0; 44], vec![9; 45]] {
        let (_directory, tables) = tables();
        let mut batch = Batch::new();
        batch.put(BUCKETS, Bucket::TOP.key(), junk);
        tables.commit(&batch).unwrap();
        let asked = places(&tables, &TransactionId([9; 32]));
        std::assert_matches!(asked, Err(NodeError::StoredOutcome));
        let new = vec![entry(&id(1), place(1, Standing::Applied))];
        let written = put(&tables, &mut Batch::new(), new, Height(0));
        std::assert_matches!(written, Err(NodeError::StoredOutcome));
        let counted = count(&tables, Height(0));
        std::assert_matches!(counted, Err(NodeError::StoredOutcome));
    }
}
