//! Everything in a data directory against the genesis file's group key.

use bytes::Bytes;
use quorate_ledger::Ledger;
use quorate_store::disk::{Disk, DiskFile, OsDisk};
use quorate_store::tables::Tables;
use quorate_store::wal::{self, Position, Recovered, WalError, WalReader};
use quorate_sync::CommitRecord;
use quorate_types::{
    BlockId, BlockRef, Decode, Encode, Header, Height, Outcome, Reader, Receipt, blocks_root,
    merkle_root,
};
use quorate_validator::Logged;

use super::super::archive::stored::{
    Place, RECEIPTS, decode_receipts, stored_below, stored_certificate, stored_header,
};
use super::super::archive::{Archive, Restored, outcomes, withdrawals};
use super::super::blocks::BLOCKS;
use super::super::error::NodeError;
use super::super::pruning::Floor;
use super::super::store;
use super::{Chain, DatabaseError, Directory, Fault, Progress, evidence};

/// Entries between two reports of progress.
const STEP: u64 = 1_024;

/// What is checked of a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// Checksums of the tables' pages.
    Pages,
    /// Records of the log: checksums, order, form.
    Log,
    /// Blocks that the index points at.
    Blocks,
    /// Certificates and the chain of their headers.
    Certificates,
    /// Headers above the last certificate, up to the checkpoint.
    Uncertified,
    /// Receipts against the headers' roots, and the outcomes that name them.
    Receipts,
    /// A market's proofs of withdrawals against the headers' roots.
    Withdrawals,
    /// Entries of the state at the checkpoint, against its header, and the commits below it that others need to join there.
    State,
    /// Lines of evidence.
    Evidence,
}

/// What a check found.
#[derive(Debug)]
pub struct Check {
    /// The part checked.
    pub part: Part,
    /// How many things of it were found good.
    pub checked: u64,
    /// What else there is to say.
    pub note: Option<String>,
    /// The first that is not good.
    pub fault: Option<Fault>,
}

/// Counts of a check that found nothing wrong.
#[derive(Default)]
struct Good {
    checked: u64,
    note: Option<String>,
}

impl From<u64> for Good {
    fn from(checked: u64) -> Self {
        Self {
            checked,
            note: None,
        }
    }
}

/// Checks everything, each part up to its first fault. A torn end of the log is no fault: the next start cuts it. Nothing is
/// changed.
///
/// # Errors
/// [`DatabaseError`], if the directory cannot be opened at all.
#[inline]
pub fn verify(
    directory: &Directory<'_>,
    progress: Progress<'_>,
) -> Result<Vec<Check>, DatabaseError> {
    let (_lock, mut tables, id) = directory.look_into()?;
    let mut checks = Vec::new();
    let mut note = |part, result: Result<Good, Fault>| {
        let (good, fault) = match result {
            Ok(good) => (good, None),
            Err(fault) => (Good::default(), Some(fault)),
        };
        checks.push(Check {
            part,
            checked: good.checked,
            note: good.note,
            fault,
        });
    };
    progress("pages", 0, 1);
    note(
        Part::Pages,
        tables.verify().map(|()| 1.into()).map_err(Into::into),
    );
    match log(directory, &tables, id, progress) {
        Ok(Some((reader, good))) => {
            note(Part::Log, Ok(good));
            note(Part::Blocks, blocks(&tables, &reader, progress));
        }
        Ok(None) => note(Part::Log, Ok(0.into())),
        Err(fault) => note(Part::Log, Err(fault)),
    }
    match Archive::restore(&tables) {
        Ok(restored) => {
            let (certified, above) = (
                certificates(directory, &tables, &restored, progress),
                uncertified(directory, &tables, &restored),
            );
            note(Part::Certificates, certified);
            note(Part::Uncertified, above);
            note(Part::Receipts, receipts(&tables, &restored, progress));
            if directory.genesis.market.is_some() {
                note(Part::Withdrawals, withdrawals(&tables, progress));
            }
            note(Part::State, state(directory, &tables, restored));
        }
        Err(error) => note(Part::Certificates, Err(error.into())),
    }
    note(
        Part::Evidence,
        evidence::check(directory, &tables).map(|(checked, proved)| Good {
            checked,
            note: (checked > 0)
                .then(|| format!("{proved} proved by signed heads, or by blocks in the log")),
        }),
    );
    Ok(checks)
}

/// The reader of single records, and what reading all of them found.
type ReadLog = (WalReader<<OsDisk as Disk>::File>, Good);

/// Reads the whole log, if the validator ever had one.
fn log(
    directory: &Directory<'_>,
    tables: &Tables,
    id: [u8; 32],
    progress: Progress<'_>,
) -> Result<Option<ReadLog>, Fault> {
    let path = directory.path.join(store::LOG_DIRECTORY);
    if store::lacks_log(directory.path)? {
        store::require_had_no_log(directory.path, tables)?;
        return Ok(None);
    }
    let disk = OsDisk::open_unchanged(path).map_err(WalError::from)?;
    let mut records = 0;
    let mut bad = None;
    let (reader, found) = wal::inspect(&disk, id, |record| {
        records += 1;
        if records % STEP == 0 {
            progress("log", records, 0);
        }
        let decoded = Logged::decode(record.kind, Bytes::copy_from_slice(record.payload));
        if let (Err(error), true) = (decoded, bad.is_none()) {
            bad = Some(Fault::Record {
                segment: record.position.segment,
                offset: record.position.offset,
                error,
            });
        }
    })?;
    if let Some(fault) = bad {
        return Err(fault);
    }
    // A start reads on from there. Tables that cannot say where are told of with the certificates.
    if let Some(position) = Archive::restore(tables).ok().and_then(|it| it.replay_from) {
        reader.read(position)?;
    }
    let good = Good {
        checked: records,
        note: torn(&found),
    };
    Ok(Some((reader, good)))
}

fn torn(found: &Recovered) -> Option<String> {
    (found.cut_bytes > 0).then(|| {
        format!(
            "an interrupted write of {} bytes at the end, {} readable records among them: the next start cuts it",
            found.cut_bytes, found.stranded_records
        )
    })
}

/// Each block of the index must be where the index says.
fn blocks<F: DiskFile>(
    tables: &Tables,
    reader: &WalReader<F>,
    progress: Progress<'_>,
) -> Result<Good, Fault> {
    let mut checked = 0;
    tables.each(BLOCKS, |key, value| {
        let reference = reference(key);
        let position = Position::from_bytes(value);
        let (Some(wanted), Some(position)) = (reference, position) else {
            return Err(Fault::Block { reference });
        };
        let record = reader
            .read(position)
            .map_err(|_| Fault::Block { reference })?;
        let found = Logged::decode(record.kind, record.payload.into());
        let same = matches!(&found, Ok(Logged::Block(block)) if block.reference() == wanted);
        if !same {
            return Err(Fault::Block { reference });
        }
        checked += 1;
        if checked % STEP == 0 {
            progress("blocks", checked, 0);
        }
        Ok(())
    })?;
    Ok(checked.into())
}

fn reference(key: &[u8]) -> Option<BlockRef> {
    let (round, rest) = key.split_first_chunk()?;
    let (author, rest) = rest.split_first_chunk()?;
    let mut reader = Reader::new(rest);
    let id = BlockId::decode(&mut reader).ok()?;
    reader.finish().ok()?;
    Some(BlockRef {
        round: quorate_types::Round(u64::from_be_bytes(*round)),
        author: quorate_types::ValidatorIndex(u16::from_be_bytes(*author)),
        id,
    })
}

/// Certificates of all heights that have one: those below a gap that state sync left, and those above it.
fn certificates(
    directory: &Directory<'_>,
    tables: &Tables,
    restored: &Restored,
    progress: Progress<'_>,
) -> Result<Good, Fault> {
    if restored.certified > Height(0) && restored.lowest > restored.certified {
        // Nothing would look at the header that the state leads to.
        let height = restored.lowest;
        return Err(Fault::NoCertificate { height });
    }
    let mut ranges = Vec::new();
    // The gap may be filled by now.
    let is_within =
        |&(from, to): &(Height, Height)| restored.lowest <= from && to <= restored.certified;
    ranges.extend(stored_below(tables)?.filter(|below| !is_within(below)));
    ranges.push((restored.lowest, restored.certified));
    let mut checked = 0;
    let mut note = None;
    let words = directory.words(tables, restored.head.as_ref())?;
    for (from, to) in ranges {
        let mut chain = Chain::from(directory, from, &words)?;
        for height in (from.0..=to.0).map(Height) {
            let certificate = stored_certificate(tables, height)?;
            let certificate = certificate.ok_or(Fault::NoCertificate { height })?;
            if chain.certificate(certificate)? {
                checked += chain.settle()?.len() as u64;
                progress("certificates", height.0, to.0);
            }
        }
        checked += chain.settle()?.len() as u64;
        if to.0 >= from.0 {
            let before = note.map_or_else(String::new, |note| format!("{note}, "));
            note = Some(format!("{before}heights {from} to {to}"));
        }
    }
    // A validator keeps the last hundred heights or so in its log alone, and a start makes them from there.
    let note = Some(match note {
        Some(note) => format!("{note}; any newer ones are in the log alone"),
        None => "until the first checkpoint they are in the log alone".to_owned(),
    });
    Ok(Good { checked, note })
}

/// Headers that the committee has not certified as far as this directory knows.
fn uncertified(
    directory: &Directory<'_>,
    tables: &Tables,
    restored: &Restored,
) -> Result<Good, Fault> {
    let Some(first) = restored.uncertified.first() else {
        return Ok(0.into());
    };
    let words = directory.words(tables, restored.head.as_ref())?;
    let mut chain = Chain::from(directory, first.height, &words)?;
    chain.previous = stored_header(tables, restored.certified)?.or(chain.previous);
    for header in &restored.uncertified {
        chain.header(header)?;
    }
    Ok((restored.uncertified.len() as u64).into())
}

/// Receipts of every height that should have them, and the outcomes that name them.
fn receipts(tables: &Tables, restored: &Restored, progress: Progress<'_>) -> Result<Good, Fault> {
    let floor = Floor::restore(tables)?.receipts;
    let head = restored.head.as_ref().map_or(Height(0), |head| head.height);
    let (mut checked, mut named) = (0, 0);
    let mut below = None;
    for height in (floor.0..=head.0).map(Height) {
        let header = stored_header(tables, height)?;
        let header = header.ok_or(NodeError::MissingHeight(height))?;
        // Below a gap in the certificates nothing else ties them to the head.
        if below
            .replace(header.hash())
            .is_some_and(|below| below != header.previous)
        {
            return Err(Fault::Chain { height });
        }
        let stored = tables.get(RECEIPTS, &height.0.to_be_bytes())?;
        let stored = stored.ok_or(Fault::NoReceipts { height })?;
        let receipts = receipts_under(&header, &stored)?;
        for (index, receipt) in (0..).zip(&receipts) {
            let places = outcomes::places(tables, &receipt.transaction)?;
            let here = |place: &&Place| (place.height, place.index) == (height, index);
            named += places.iter().filter(here).count() as u64;
            // A refusal may repeat an older outcome that counted, and was pruned.
            if places.iter().all(|place| place.height < floor)
                && !matches!(receipt.outcome, Outcome::Rejected { .. })
            {
                return Err(Fault::NoOutcome { height, index });
            }
        }
        checked += receipts.len() as u64;
        if height.0.is_multiple_of(STEP) {
            progress("receipts", height.0, head.0);
        }
    }
    let outcomes = outcomes::count(tables, floor)?;
    if outcomes != named {
        return Err(Fault::Outcomes {
            count: outcomes.abs_diff(named),
        });
    }
    let earlier = before_joining(tables, floor)?;
    let since = (head >= floor).then(|| format!("heights {floor} to {head}"));
    let before = (earlier > 0).then(|| format!("{earlier} from before it joined"));
    let note: Vec<_> = since.into_iter().chain(before).collect();
    Ok(Good {
        checked: checked + earlier,
        note: (!note.is_empty()).then(|| note.join(", and ")),
    })
}

/// Receipts below a point at which the validator has joined are handed out until they are pruned. Gives how many there are.
fn before_joining(tables: &Tables, floor: Height) -> Result<u64, Fault> {
    let mut checked = 0;
    if floor.0 <= Floor::dropped(tables)?.0.max(1) {
        return Ok(checked);
    }
    tables.each(RECEIPTS, |key, stored| {
        let height = key.try_into().map(u64::from_be_bytes).map(Height);
        if let Some(height) = height.ok().filter(|height| *height < floor) {
            let header = stored_header(tables, height)?;
            let header = header.ok_or(NodeError::MissingHeight(height))?;
            checked += receipts_under(&header, stored)?.len() as u64;
        }
        Ok::<_, Fault>(())
    })?;
    Ok(checked)
}

fn receipts_under(header: &Header, stored: &[u8]) -> Result<Vec<Receipt>, Fault> {
    let receipts = decode_receipts(stored).map_err(NodeError::stored("receipts"))?;
    if merkle_root(receipts.iter().map(Encode::to_bytes)) != header.receipts_root {
        let height = header.height;
        return Err(Fault::Receipts { height });
    }
    Ok(receipts)
}

/// Each withdrawal must be under its header, and be found by its number and by its transaction.
fn withdrawals(tables: &Tables, progress: Progress<'_>) -> Result<Good, Fault> {
    let (made, mut checked) = (withdrawals::made(tables)?, 0);
    tables.each(withdrawals::WITHDRAWALS, |key, stored| {
        let withdrawal = withdrawals::decode(stored)?;
        let number = withdrawal.number();
        let header = stored_header(tables, withdrawal.height())?;
        let named = withdrawals::of(tables, &withdrawal.receipt().transaction)?;
        if key != number.to_be_bytes()
            || !header.is_some_and(|header| withdrawal.is_under(&header))
            || named != Some(withdrawal)
        {
            return Err(Fault::Withdrawal { number });
        }
        checked += 1;
        if checked % STEP == 0 {
            progress("withdrawals", checked, made);
        }
        Ok(())
    })?;
    let note = (checked < made).then(|| format!("of {made} that the market has made"));
    Ok(Good { checked, note })
}

/// Each commit must be the one that the header above names, with its blocks. Those of the last one matter to nobody.
fn commits(head: &Header, tail: &[CommitRecord]) -> Result<(), Fault> {
    let mut expected = head.hash();
    for (left, commit) in (0..tail.len()).rev().zip(tail) {
        let root = blocks_root(commit.blocks.iter().copied());
        let has_blocks = left == 0 || root == commit.header.blocks_root;
        if commit.header.hash() != expected || !has_blocks {
            let height = commit.header.height;
            return Err(Fault::Chain { height });
        }
        expected = commit.header.previous;
    }
    Ok(())
}

/// The state must be the one that the checkpoint's header names.
fn state(directory: &Directory<'_>, tables: &Tables, restored: Restored) -> Result<Good, Fault> {
    let Some(head) = restored.head else {
        return Ok(0.into());
    };
    let height = head.height;
    let note = match height > restored.certified {
        true => format!("at height {height}, which has no certificate here: nothing proves it"),
        false => format!("at height {height}"),
    };
    commits(&head, &restored.tail)?;
    let entries = Archive::state_entries(tables)?.into_iter();
    let ledger = Ledger::restore(directory.genesis, head, restored.history, entries)?;
    ledger.snapshot().check_conservation()?;
    Ok(Good {
        // The tables lack what is still as the genesis has it.
        checked: ledger.snapshot().entries().count() as u64,
        note: Some(note),
    })
}
