//! What `quorate db` does, on directories that real validators left behind.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use quorate_files::config::Pruning;
use quorate_node::database::{
    self, Check, DatabaseError, Directory, Fault, FileSummary, Part, check_file,
};
use quorate_node::{DirectoryLock, Node, NodeError, StartOptions};
use quorate_store::tables::{Batch, Table, Tables, TablesError, TablesOptions};
use quorate_store::wal::WalError;
use quorate_types::{Blake3, Decode, DomainTag, Encode, Header, Height};

use super::committee::{Committee, copy_directory, stop_all, until};
use super::past::{HEIGHTS, content, stopped};
use super::sync::{POINT_HEIGHTS, reach};

/// Bytes of an export before its first certificate, and of each.
const HEAD: usize = 64;
const CERTIFICATE: usize = Header::LENGTH + 48;
/// Where outcomes are, and where those of 0.1.0 are; bytes of one with its transaction's id.
const BUCKETS: Table = Table("outcome_buckets");
pub(super) const SINGLE: Table = Table("outcomes");
const ENTRY: usize = 45;
/// Where a store says how far it is.
const PLACE: Table = Table("place");

pub(super) fn directory<'a>(committee: &'a Committee, path: &'a Path, index: u16) -> Directory<'a> {
    Directory {
        path,
        genesis: &committee.genesis,
        identity: committee.genesis.members[usize::from(index)].identity,
    }
}

pub(super) fn verify(committee: &Committee, path: &Path) -> Result<Vec<Check>, DatabaseError> {
    database::verify(&directory(committee, path, 0), &mut |_, _, _| ())
}

#[track_caller]
pub(super) fn assert_good(checks: &[Check]) {
    let bad: Vec<_> = checks
        .iter()
        .filter(|check| check.fault.is_some())
        .collect();
    assert!(bad.is_empty(), "{bad:?}");
}

pub(super) fn checked(checks: &[Check], part: Part) -> u64 {
    let check = checks.iter().find(|check| check.part == part);
    check.unwrap().checked
}

/// The fault of a part; the others are good.
#[track_caller]
pub(super) fn only_fault(checks: Vec<Check>, part: Part) -> Fault {
    let mut bad = checks.into_iter().filter(|check| check.fault.is_some());
    let first = bad.next().expect("something is wrong");
    assert_eq!(first.part, part, "{first:?}");
    assert_eq!(bad.map(|check| check.part).collect::<Vec<_>>(), []);
    first.fault.unwrap()
}

fn export(committee: &Committee, file: &Path) -> Result<FileSummary, DatabaseError> {
    let path = committee.data_dir(0);
    let directory = directory(committee, &path, 0);
    database::export(&directory, file, true, &mut |_, _, _| ())
}

/// A copy of a data directory whose tables were changed.
pub(super) fn changed(
    committee: &Committee,
    name: &str,
    change: impl FnOnce(&mut Batch, &Tables),
) -> PathBuf {
    let copy = committee.directory.path().join(name);
    copy_directory(&committee.data_dir(0), &copy);
    let (tables, mut batch) = (tables_in(committee, &copy), Batch::new());
    change(&mut batch, &tables);
    tables.commit(&batch).unwrap();
    copy
}

/// The tables in the first member's data directory, or in a copy of it.
pub(super) fn tables_in(committee: &Committee, data: &Path) -> Tables {
    tables_of(committee, data, 0)
}

pub(super) fn tables_of(committee: &Committee, data: &Path, index: u16) -> Tables {
    let random = std::fs::read(data.join("store-id")).unwrap();
    let id = Blake3::new(DomainTag::Store)
        .chain(committee.chain())
        .chain(committee.genesis.members[usize::from(index)].identity)
        .chain(random)
        .finish();
    Tables::open(data.join("tables.redb"), &TablesOptions::new(id)).unwrap()
}

/// Makes a row of each outcome in a bucket, as 0.1.0 stores them.
fn as_released(batch: &mut Batch, (key, entries): (Vec<u8>, Vec<u8>)) {
    assert_eq!(entries.len(), 5 * ENTRY);
    batch.delete(BUCKETS, key);
    for entry in entries.chunks(ENTRY) {
        batch.put(SINGLE, &entry[..32], &entry[32..]);
    }
}

fn flipped(bytes: &[u8], at: usize) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes[at] ^= 1;
    bytes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_stopped_validator_holds_verifies_and_what_was_changed_is_named() {
    let committee = stopped().await;
    let data = committee.data_dir(0);
    let before = content(&data);
    let checks = verify(&committee, &data).unwrap();
    assert_good(&checks);
    let file = committee.directory.path().join("looked-into.export");
    let exported = export(&committee, &file).unwrap();
    assert!(content(&data) == before, "nothing is changed");
    assert!(checked(&checks, Part::Certificates) >= HEIGHTS / 2);
    assert!(checked(&checks, Part::Log) > checked(&checks, Part::Blocks));
    assert!(checked(&checks, Part::Blocks) > 100);
    assert_eq!(checked(&checks, Part::Receipts), 5);
    assert_eq!(checked(&checks, Part::State), exported.state_entries);
    assert!(exported.state_entries > 0);

    let key = 7u64.to_be_bytes();
    for (table, part, name) in [
        ("certificates", Part::Certificates, "certificate"),
        ("headers", Part::Certificates, "header"),
    ] {
        let copy = changed(&committee, name, |batch, tables| {
            let value = tables.get(Table(table), &key).unwrap().unwrap();
            batch.put(Table(table), key, flipped(&value, 40));
        });
        let checks = verify(&committee, &copy).unwrap();
        let fault = checks
            .into_iter()
            .find_map(|check| (check.part == part).then_some(check.fault).flatten());
        std::assert_matches!(
            fault,
            Some(Fault::Certificate { height: Height(7) } | Fault::Foreign { height: Height(7) }),
            "{name}: {fault:?}"
        );
    }
    let copy = changed(&committee, "missing", |batch, _| {
        batch.delete(Table("certificates"), key);
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Certificates);
    std::assert_matches!(fault, Fault::NoCertificate { height: Height(7) });
    // A directory says itself which heights have certificates, and must not leave out that of its state.
    let state = exported.state_height.unwrap().0;
    let copy = changed(&committee, "left-out", |batch, _| {
        batch.put(PLACE, "lowest", Height(state + 1).to_bytes());
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Certificates);
    std::assert_matches!(fault, Fault::NoCertificate { .. });
    let copy = changed(&committee, "uncertified", |batch, _| {
        batch.delete(Table("certificates"), state.to_be_bytes());
    });
    let checks = verify(&committee, &copy).unwrap();
    assert_good(&checks);
    let found = checks.into_iter().find(|check| check.part == Part::State);
    assert!(found.unwrap().note.unwrap().contains("nothing proves it"));
    let copy = changed(&committee, "unlinked", |batch, tables| {
        batch.put(PLACE, "lowest", Height(8).to_bytes());
        let header = tables.get(Table("headers"), &key).unwrap().unwrap();
        let mut header = Header::from_bytes(&header).unwrap();
        header.transactions_total += 1;
        batch.put(Table("headers"), key, header.to_bytes());
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Receipts);
    std::assert_matches!(fault, Fault::Chain { height: Height(8) });
    let joined = |batch: &mut Batch| {
        batch.put(Table("pruned"), "receipts", (state + 1).to_be_bytes());
    };
    let copy = changed(&committee, "joined", |batch, _| joined(batch));
    assert_eq!(
        checked(&verify(&committee, &copy).unwrap(), Part::Receipts),
        5
    );
    let copy = changed(&committee, "joined-changed", |batch, tables| {
        joined(batch);
        let header = tables.get(Table("headers"), &key).unwrap().unwrap();
        let mut header = Header::from_bytes(&header).unwrap();
        header.receipts_root.0[0] ^= 1;
        batch.put(PLACE, "lowest", Height(8).to_bytes());
        batch.put(Table("headers"), key, header.to_bytes());
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Receipts);
    std::assert_matches!(fault, Fault::Receipts { height: Height(7) });
    let copy = changed(&committee, "receipts", |batch, tables| {
        let other = tables.get(Table("receipts"), &key).unwrap().unwrap();
        let paid = tables.range(
            Table("receipts"),
            (std::ops::Bound::Unbounded, std::ops::Bound::Unbounded),
            1_000,
        );
        // Another height's: whatever transfer was executed at that one stays where it is.
        let paid = paid.unwrap().into_iter();
        let paid = paid.rev().find(|(_, value)| *value != other);
        batch.put(Table("receipts"), paid.unwrap().0, other);
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Receipts);
    std::assert_matches!(fault, Fault::Receipts { .. });
    let copy = changed(&committee, "outcome-lost", |batch, tables| {
        let (key, entries) = tables.last(BUCKETS).unwrap().unwrap();
        batch.put(BUCKETS, key, &entries[ENTRY..]);
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Receipts);
    std::assert_matches!(fault, Fault::NoOutcome { .. });
    for is_released in [false, true] {
        let name = format!("outcome-astray-{is_released}");
        let copy = changed(&committee, &name, |batch, tables| {
            let (key, entries) = tables.last(BUCKETS).unwrap().unwrap();
            // In the position among the height's receipts.
            let entries = flipped(&entries, ENTRY - 3);
            batch.put(BUCKETS, key.clone(), entries.clone());
            if is_released {
                as_released(batch, (key, entries));
            }
        });
        let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Receipts);
        std::assert_matches!(fault, Fault::Outcomes { count: 1 });
    }
    let copy = changed(&committee, "index", |batch, tables| {
        let two = tables.range(
            Table("blocks"),
            (std::ops::Bound::Unbounded, std::ops::Bound::Unbounded),
            2,
        );
        let two = two.unwrap();
        batch.put(Table("blocks"), two[0].0.clone(), two[1].1.clone());
    });
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Blocks);
    std::assert_matches!(fault, Fault::Block { reference: Some(_) });
    let copy = changed(&committee, "state", |batch, tables| {
        let last = tables.last(Table("state")).unwrap().unwrap();
        batch.delete(Table("state"), last.0);
    });
    only_fault(verify(&committee, &copy).unwrap(), Part::State);

    let copy = changed(&committee, "evidence", |_, _| ());
    let line =
        |author| format!("{{\"kind\":\"bad_coin_share\",\"author\":{author},\"round\":9}}\n");
    let torn = line(3) + &line(2)[..20];
    std::fs::write(copy.join("evidence.jsonl"), torn).unwrap();
    let checks = verify(&committee, &copy).unwrap();
    assert_good(&checks);
    assert_eq!(checked(&checks, Part::Evidence), 1);
    std::fs::write(copy.join("evidence.jsonl"), line(3) + &line(4)).unwrap();
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Evidence);
    std::assert_matches!(fault, Fault::Stranger { line: 2 });

    // The log: a byte of a first segment was durable, the end of the last may be torn.
    let log = copy.join("log");
    std::fs::write(copy.join("evidence.jsonl"), line(3)).unwrap();
    let mut segments: Vec<PathBuf> = std::fs::read_dir(&log)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    segments.sort();
    let last = segments.last().unwrap();
    let whole = std::fs::read(last).unwrap();
    std::fs::write(last, [&whole[..], &[7; 99]].concat()).unwrap();
    let checks = verify(&committee, &copy).unwrap();
    assert_good(&checks);
    let log_check = checks.iter().find(|check| check.part == Part::Log).unwrap();
    assert!(log_check.note.as_ref().unwrap().contains("99 bytes"));
    assert_eq!(
        std::fs::read(last).unwrap().len(),
        whole.len() + 99,
        "nothing is mended"
    );
    let first = std::fs::read(&segments[0]).unwrap();
    std::fs::write(&segments[0], flipped(&first, 200)).unwrap();
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Log);
    std::assert_matches!(
        fault,
        Fault::Unreadable(NodeError::Log(WalError::Corrupt { segment: 0, .. }))
    );
    // It ends before the place from which a start reads on.
    for later in &segments[1..] {
        std::fs::remove_file(later).unwrap();
    }
    std::fs::write(&segments[0], &first[..64]).unwrap();
    let fault = only_fault(verify(&committee, &copy).unwrap(), Part::Log);
    let is_gone = matches!(
        fault,
        Fault::Unreadable(NodeError::Log(WalError::NoSuchRecord(_)))
    );
    assert!(is_gone, "{fault}");
}

/// A copy of a data directory in whose tables one bit of a row has turned over.
fn decayed(committee: &Committee, table: &'static str, height: u64) -> PathBuf {
    let mut row = Vec::new();
    let copy = changed(committee, &format!("decayed-{table}"), |_, tables| {
        let found = tables.get(Table(table), &height.to_be_bytes());
        row = found.unwrap().unwrap();
    });
    let file = copy.join("tables.redb");
    let mut bytes = std::fs::read(&file).unwrap();
    let windows = bytes.windows(row.len()).enumerate();
    let places: Vec<usize> = windows
        .filter(|(_, place)| *place == row)
        .map(|(at, _)| at)
        .collect();
    assert!(!places.is_empty());
    for at in places {
        bytes[at + row.len() / 2] ^= 4;
    }
    std::fs::write(&file, bytes).unwrap();
    copy
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_flipped_bit_of_a_header_or_certificate_is_not_served() {
    let committee = stopped().await;
    for table in ["headers", "certificates"] {
        let copy = decayed(&committee, table, 7);
        let checks = verify(&committee, &copy).unwrap();
        assert!(checks.iter().any(|check| check.fault.is_some()));
        let node = Node::start(committee.lone_config(0, &copy), committee.secrets(0)).await;
        let seat = super::committee::Seat::new(node.unwrap());
        assert_eq!(seat.certificate(6).await.header.height, Height(6));
        let refused = seat.try_certificate(7).await.unwrap_err();
        assert_eq!(refused.code(), tonic::Code::Internal, "{refused}");
        stop_all(vec![seat]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_that_is_in_use_missing_or_of_somebody_else_is_refused() {
    let committee = Committee::new(41);
    let seat = committee.start(0).await;
    let data = committee.data_dir(0);
    let busy = verify(&committee, &data);
    std::assert_matches!(busy, Err(DatabaseError::Busy { .. }));
    let busy = database::prune(
        &directory(&committee, &data, 0),
        &Pruning::default(),
        &mut |_, _, _| (),
    );
    std::assert_matches!(busy, Err(DatabaseError::Busy { .. }));
    let busy = database::import(&directory(&committee, &data, 0), &data, &mut |_, _, _| ());
    std::assert_matches!(busy, Err(DatabaseError::Busy { .. }));
    stop_all(vec![seat]).await;
    let mut locked = Vec::new();
    let checks = database::verify(&directory(&committee, &data, 0), &mut |_, _, _| {
        locked.push(DirectoryLock::take(&data).is_err());
    });
    assert_good(&checks.unwrap());
    locked.dedup();
    assert_eq!(locked, [true], "a reader has the lock");
    // As a validator does that stands by.
    let standing_by = DirectoryLock::take(&data).unwrap();
    assert_good(&verify(&committee, &data).unwrap());
    drop(standing_by);

    let nothing = export(&committee, &committee.directory.path().join("none"));
    std::assert_matches!(nothing, Err(DatabaseError::NothingCertified));
    let foreign = database::verify(&directory(&committee, &data, 1), &mut |_, _, _| ());
    std::assert_matches!(
        foreign,
        Err(DatabaseError::Store(NodeError::Tables(
            TablesError::ForeignStore { .. }
        )))
    );
    let nowhere = committee.directory.path().join("nowhere");
    let missing = verify(&committee, &nowhere);
    std::assert_matches!(missing, Err(DatabaseError::Missing { .. }));
    assert!(!nowhere.exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pruning_drops_receipts_and_blocks_and_nothing_else() {
    let committee = stopped().await.steady(40);
    let data = committee.data_dir(0);
    let before = verify(&committee, &data).unwrap();
    let keep = Pruning {
        receipt_heights: 50,
        log_rounds: 20,
        log_bytes: 0,
        segment_bytes: 32 << 10,
    };
    let released = changed(&committee, "released", |batch, tables| {
        as_released(batch, tables.last(BUCKETS).unwrap().unwrap());
    });
    assert_good(&verify(&committee, &released).unwrap());
    let freed = database::prune(&directory(&committee, &data, 0), &keep, &mut |_, _, _| ());
    let freed = freed.unwrap();
    assert!(freed.receipt_heights > 50, "{freed:?}");
    assert!(
        freed.segments > 0 && freed.log_bytes.1 < freed.log_bytes.0,
        "{freed:?}"
    );
    let after = verify(&committee, &data).unwrap();
    assert_good(&after);
    assert!(checked(&after, Part::Blocks) < checked(&before, Part::Blocks));
    for part in [Part::Certificates, Part::Uncertified, Part::State] {
        assert_eq!(checked(&after, part), checked(&before, part), "{part:?}");
    }
    let again = database::prune(&directory(&committee, &data, 0), &keep, &mut |_, _, _| ());
    let again = again.unwrap();
    assert_eq!((again.receipt_heights, again.segments), (0, 0));

    // No outcome is left behind without its receipt, in whichever way it was stored.
    let last = Pruning {
        receipt_heights: 1,
        ..keep
    };
    let today = changed(&committee, "today", |_, _| ());
    for copy in [today, released] {
        database::prune(&directory(&committee, &copy, 0), &last, &mut |_, _, _| ()).unwrap();
        assert_eq!(
            checked(&verify(&committee, &copy).unwrap(), Part::Receipts),
            0
        );
        for table in [SINGLE, BUCKETS] {
            assert_eq!(tables_in(&committee, &copy).last(table).unwrap(), None);
        }
    }

    // It goes on with the others.
    let members = committee.start_all().await;
    let height = members[1].certified().await + 20;
    until("heights are certified", || async {
        members[0].certified().await > height
    })
    .await;
    stop_all(members).await;
    assert_good(&verify(&committee, &data).unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chain_is_written_out_and_read_in_and_every_flipped_byte_is_found() {
    let committee = stopped().await;
    let file = committee.directory.path().join("chain.export");
    let written = export(&committee, &file).unwrap();
    assert_eq!(written.from, Height(1));
    assert!(written.to.0 >= HEIGHTS / 2);
    assert!(
        written
            .state_height
            .is_some_and(|height| height <= written.to)
    );
    assert_eq!(written.bytes, std::fs::metadata(&file).unwrap().len());
    let mode = std::fs::metadata(&file).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o644);
    assert_eq!(
        check_file(&committee.genesis, &file, &mut |_, _, _| ()).unwrap(),
        written
    );
    let exists = export(&committee, &file);
    std::assert_matches!(exists, Err(DatabaseError::Write(_)));

    // Flipped bytes: in the head, in a header, in a signature, in the state, in the hash; bytes missing and to spare.
    let bytes = std::fs::read(&file).unwrap();
    let bad = committee.directory.path().join("bad.export");
    let third = HEAD + 2 * CERTIFICATE;
    let state = HEAD + usize::try_from(written.to.0).unwrap() * CERTIFICATE;
    let target = committee.directory.path().join("imported");
    let refuse = |content: Vec<u8>| {
        std::fs::write(&bad, content).unwrap();
        let directory = directory(&committee, &target, 3);
        let refused = database::import(&directory, &bad, &mut |_, _, _| ()).unwrap_err();
        assert!(!target.exists());
        refused
    };
    std::assert_matches!(refuse(flipped(&bytes, 6)), DatabaseError::NotExport { .. });
    std::assert_matches!(
        refuse(flipped(&bytes, 8)),
        DatabaseError::ForeignFile { .. }
    );
    for (at, begins) in [
        (third + 200, third),
        (third + CERTIFICATE - 9, third),
        (state + 4 + 9, state + 4),
        (bytes.len() - 1, bytes.len() - 32),
    ] {
        let refused = refuse(flipped(&bytes, at));
        let DatabaseError::File { offset, .. } = &refused else {
            panic!("byte {at}: {refused}");
        };
        assert_eq!(usize::try_from(*offset).unwrap(), begins, "{refused}");
    }
    refuse(bytes[..bytes.len() - 1].to_vec());
    refuse([&bytes[..], &[0]].concat());
    let mut last = Header::from_bytes(&bytes[HEAD..][..Header::LENGTH]).unwrap();
    last.height = Height(u64::MAX);
    let heights = [last.height, last.height, Height(0)].map(|height| height.to_bytes());
    let signature = &bytes[HEAD + Header::LENGTH..];
    refuse([&bytes[..40], &heights.concat(), &last.to_bytes(), signature].concat());

    // A validator that lost everything takes the history from the file and joins the others.
    let data = committee.data_dir(3);
    let place = directory(&committee, &data, 3);
    let taken = database::import(&place, &file, &mut |_, _, _| ());
    std::assert_matches!(taken, Err(DatabaseError::NotEmpty { .. }));
    std::fs::remove_dir_all(&data).unwrap();
    // The new disk is somewhere else, and has what was saved of the old one.
    let elsewhere = tempfile::tempdir().unwrap();
    let saved = elsewhere.path().join("keys");
    std::fs::create_dir(&saved).unwrap();
    let killed = elsewhere.path().join(".import-killed");
    std::fs::create_dir(&killed).unwrap();
    std::os::unix::fs::symlink(elsewhere.path(), &data).unwrap();
    assert_eq!(
        database::import(&place, &file, &mut |_, _, _| ()).unwrap(),
        written
    );
    assert!(saved.exists() && !killed.exists());
    let checks = database::verify(&place, &mut |_, _, _| ()).unwrap();
    assert_good(&checks);
    assert_eq!(checked(&checks, Part::Certificates), written.to.0);
    // Pruning begins no log, which would hide that one is lost.
    std::fs::create_dir(data.join("log")).unwrap();
    database::prune(&place, &Pruning::default(), &mut |_, _, _| ()).unwrap_err();
    std::fs::remove_dir(data.join("log")).unwrap();
    // The others have only the end of what the file has.
    let mut batch = Batch::new();
    batch.put(PLACE, "lowest", Height(100).to_bytes());
    let mut members = Vec::new();
    for index in 0..3 {
        let tables = tables_of(&committee, &committee.data_dir(index), index);
        tables.commit(&batch).unwrap();
        drop(tables);
        members.push(committee.start(index).await);
    }
    // Between the file and where it joins there is a gap.
    let point = (written.to.0 + 20).next_multiple_of(POINT_HEIGHTS);
    reach(&members, point).await;
    let how = StartOptions {
        lost_disk: true,
        join: true,
        ..StartOptions::default()
    };
    let node = Node::start_how(committee.config(3), committee.secrets(3), how).await;
    let joined = super::committee::Seat::new(node.unwrap());
    until("the history is served, without a gap", || async {
        joined.serves(1).await && joined.serves(written.to.0 + 1).await
    })
    .await;
    members.push(joined);
    stop_all(members).await;
    let checks = database::verify(&place, &mut |_, _, _| ()).unwrap();
    assert_good(&checks);
    let again = committee.directory.path().join("again.export");
    let all = database::export(&place, &again, false, &mut |_, _, _| ()).unwrap();
    assert!(all.to > written.to);
    assert_eq!(checked(&checks, Part::Certificates), all.to.0);
}

#[tokio::test]
async fn tables_without_a_checkpoint_say_where_certificates_are() {
    let committee = Committee::new(1);
    stop_all(vec![committee.start(0).await]).await;
    let checks = verify(&committee, &committee.data_dir(0)).unwrap();
    assert_good(&checks);
    let found = checks.into_iter().find(|it| it.part == Part::Certificates);
    let note = found.unwrap().note.unwrap();
    assert!(note.contains("until the first checkpoint"), "{note}");
}
