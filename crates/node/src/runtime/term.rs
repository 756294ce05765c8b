//! Terms: which committee sits, how one ends here, and how the next begins.
//!
//! A term ends with the commit that orders a [`NextCommittee`](quorate_types::NextCommittee). What the committee orders above it is
//! void, and its transactions go back into the pool. Once that commit is certified, the node writes its state there with who sits
//! next, stops, and starts again as a member of the next committee, in the same process. Members that are not
//! there yet go on by their log, or join by state sync, at the height where the term begins or later.

mod ending;
mod leaving;
mod showing;
mod survivor;
mod word;

use std::io::ErrorKind;
use std::path::Path;
use std::time::SystemTime;

use quorate_consensus::Checkpoint;
use quorate_files::secrets::Secrets;
use quorate_files::{Audience, Existing, write_file};
use quorate_store::disk::AnyDisk;
use quorate_store::tables::{Batch, Table, Tables};
use quorate_store::wal::Wal;
use quorate_sync::{Root, Term};
use quorate_types::{
    Committee, Decode, Encode, Epoch, Genesis, GenesisError, IdentityKey, Round, ValidatorIndex,
};
use quorate_validator::{Carried, Record};

use super::archive::{Restored, highest_header, put_replay_from};
use super::blocks::forget_all;
use super::error::NodeError;
use super::store::{Owner, TABLES_FILE, create_directory, look_into_tables};
use super::sync::carry_over;

pub(crate) use ending::{last_batch, reach};
pub(crate) use leaving::{Refused, ask, see_off, stand_by};

/// File in the data directory with the [`Term`] of the present committee; not there while the first one sits.
const FILE: &str = "term";
/// The tables' own word of it.
const TERM: Table = Table("term");
/// Key in [`TERM`]: the epoch from whose beginning on the log is replayed.
const ENTERED: &[u8] = b"entered";
/// Key in [`TERM`]: the term whose state the tables hold, unless it is the first.
const PRESENT: &[u8] = b"present";

/// The committee that sits as far as this data directory knows, and the proof unless it is the genesis'.
pub(crate) fn present(
    data_dir: &Path,
    genesis: &Genesis,
) -> Result<(Committee, Option<Term>), NodeError> {
    let path = data_dir.join(FILE);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        // A directory that cannot be is for the store to name.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            let committee = genesis.committee().map_err(GenesisError::from)?;
            return Ok((committee, None));
        }
        Err(error) => return Err(NodeError::system("term")(error)),
    };
    if let Ok(term) = Term::from_bytes(&bytes)
        && term.committee.chain() != genesis.chain_id()
    {
        return Err(NodeError::OtherChain {
            path,
            found: term.committee.chain(),
            own: genesis.chain_id(),
        });
    }
    let term =
        verified(&bytes, genesis, None).map_err(|reason| NodeError::Term { path, reason })?;
    Ok((term.committee.clone(), Some(term)))
}

/// When a data directory last heard of another committee, if it has.
#[must_use]
pub fn turned_at(data_dir: &Path) -> Option<SystemTime> {
    data_dir.join(FILE).metadata().ok()?.modified().ok()
}

/// Which committee sits by the tables, where the file is gone: writes the file again.
#[inline]
pub(crate) fn recover(
    data_dir: &Path,
    genesis: &Genesis,
    identity: &IdentityKey,
) -> Result<Option<Term>, NodeError> {
    if data_dir.join(FILE).exists() || !data_dir.join(TABLES_FILE).exists() {
        return Ok(None);
    }
    let (tables, _) = look_into_tables(data_dir, Owner { genesis, identity })?;
    let term = recorded(&tables)?;
    if let Some(term) = &term {
        write(data_dir, genesis, term)?;
    }
    Ok(term)
}

/// A term, if it is proved to whoever has the genesis, and the `known` one unless that is the first.
pub(crate) fn verified(
    bytes: &[u8],
    genesis: &Genesis,
    known: Option<&Term>,
) -> Result<Term, String> {
    let term = Term::from_bytes(bytes).map_err(|error| error.to_string())?;
    let root = Root::of(genesis);
    let verified = match known {
        Some(known) => term.verify_knowing(&root, known),
        None => term.verify(&root),
    };
    verified.map_err(|error| error.to_string())?;
    Ok(term)
}

/// Writes down which committee sits, unless a later one is written down. Only once the state where its term begins is in the
/// tables, or to join it: what is needed to get there by oneself must not be given up before.
pub(crate) fn write(data_dir: &Path, genesis: &Genesis, term: &Term) -> Result<(), NodeError> {
    let (known, _) = present(data_dir, genesis)?;
    if known.epoch() >= term.committee.epoch() {
        return Ok(());
    }
    create_directory(data_dir).map_err(NodeError::system("data directory"))?;
    let path = data_dir.join(FILE);
    let bytes = term.to_bytes();
    write_file(&path, &bytes, Audience::Everybody, Existing::Replace).map_err(NodeError::WriteTerm)
}

/// Notes in the tables whose state they hold.
pub(crate) fn record(batch: &mut Batch, term: &Term) {
    batch.put(TERM, PRESENT, term.to_bytes());
}

/// The term whose state the tables hold, unless it is the first.
pub(super) fn recorded(tables: &Tables) -> Result<Option<Term>, NodeError> {
    let recorded = tables.get(TERM, PRESENT)?;
    let recorded = recorded.map(|bytes| Term::from_bytes(&bytes)).transpose();
    recorded.map_err(NodeError::stored("term"))
}

/// The epoch of the term that the log tells of, unless it is the first.
fn entered(tables: &Tables) -> Result<Option<Epoch>, NodeError> {
    let entered = tables.get(TERM, ENTERED)?;
    let entered = entered.map(|bytes| Epoch::from_bytes(&bytes)).transpose();
    entered.map_err(NodeError::stored("entered term"))
}

/// If the tables hold the state of a later term than the file names, a crash came in between: writes the file, and says so.
#[inline]
pub(crate) fn catch_up(
    data_dir: &Path,
    genesis: &Genesis,
    committee: &Committee,
    tables: &Tables,
) -> Result<(), NodeError> {
    let Some(term) = recorded(tables)? else {
        return Ok(());
    };
    let epoch = term.committee.epoch();
    if epoch <= committee.epoch() {
        return Ok(());
    }
    write(data_dir, genesis, &term)?;
    Err(NodeError::TermOver { epoch })
}

/// Whether a committee has this validator, with a share that it holds.
pub(crate) fn seats(committee: &Committee, secrets: &Secrets) -> bool {
    let member = committee
        .index_of(&secrets.identity.public())
        .map(|me| &committee.members()[me.position()]);
    let shares = secrets.share.iter().chain(&secrets.next_share);
    member.is_some_and(|member| {
        let mut keys = shares.map(|share| share.public_key());
        keys.any(|key| key == member.share_key)
    })
}

/// The committee that the log tells of. None if the term of the tables never began here: the log is of the one before, and is done with.
fn sat_before(tables: &Tables, genesis: &Genesis) -> Result<Option<Committee>, NodeError> {
    let Some(Term { committee, .. }) = recorded(tables)? else {
        return Ok(Some(genesis.committee().map_err(GenesisError::from)?));
    };
    Ok((entered(tables)? == Some(committee.epoch())).then_some(committee))
}

/// Which member wrote the log, if its blocks may have anything to give back.
pub(crate) fn writer_of_log(
    tables: &Tables,
    genesis: &Genesis,
    identity: &IdentityKey,
) -> Result<Option<ValidatorIndex>, NodeError> {
    Ok(sat_before(tables, genesis)?.and_then(|committee| committee.index_of(identity)))
}

/// When a term began in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Begun {
    /// At an earlier start.
    Before,
    /// At this one: the state was there.
    Now,
    /// Not yet: the node must join.
    Missing,
}

/// Whether the log's term has ended, here or elsewhere, while the validator was lost. It has never learnt then whether it had gone on to
/// this one, and proposed there.
#[inline]
pub(crate) fn inherits_loss(
    term: Option<&Term>,
    tables: &Tables,
    wal: &Wal<AnyDisk>,
    restored: &Restored,
) -> Result<bool, NodeError> {
    if term.is_none() || entered(tables)? == term.map(|term| term.committee.epoch()) {
        return Ok(false);
    }
    // Blocks need not be decoded for that.
    let (loss, bound) = (Record::Lost, Record::ProposedPast { round: Round(0) });
    let mut lost = false;
    wal.replay(restored.replay_from, |record| {
        lost = record.kind == loss.kind() || (lost && record.kind != bound.kind());
    })?;
    Ok(lost)
}

/// Begins a term in the store, once, if the state that it begins with is there: of what the log holds until now nothing counts
/// any more. That the validator is `lost` is in the log before the term is in the tables: no later start could tell.
#[inline]
pub(crate) fn enter(
    committee: &Committee,
    term: Option<&Term>,
    me: ValidatorIndex,
    tables: &Tables,
    wal: &mut Wal<AnyDisk>,
    restored: &Restored,
    lost: bool,
) -> Result<Begun, NodeError> {
    let Some(term) = term else {
        return Ok(Begun::Before);
    };
    if entered(tables)? == Some(committee.epoch()) {
        return Ok(Begun::Before);
    }
    let last = committee.start().height;
    // Imported history may reach into this term.
    let earlier = highest_header(tables)?.filter(|it| it.epoch < committee.epoch());
    if restored
        .head
        .iter()
        .chain(&earlier)
        .any(|it| it.height > last)
    {
        return Err(NodeError::Void { last });
    }
    // An ordinary checkpoint of the same height will not do: it says who leads next, and what is output, among those who sat before.
    if restored.head.as_ref() != Some(&term.certificate.header)
        || restored.checkpoint != Some(Checkpoint::start(committee.start()))
    {
        return Ok(Begun::Missing);
    }
    let mut carried = Carried::new(me);
    if lost {
        carried.lose();
    }
    let position = carry_over(wal, carried, last)?;
    let mut batch = Batch::new();
    put_replay_from(&mut batch, position);
    begin(&mut batch, term);
    tables.commit(&batch)?;
    tracing::info!(epoch = %committee.epoch(), height = %last, "a new term begins");
    Ok(Begun::Now)
}

/// Notes that the log counts from here on for this term, and forgets where older blocks stand.
pub(crate) fn begin(batch: &mut Batch, term: &Term) {
    forget_all(batch);
    record(batch, term);
    batch.put(TERM, ENTERED, term.committee.epoch().to_bytes());
}
