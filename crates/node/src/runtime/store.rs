//! Opening the data directory: its identity, its tables and its log.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;

use quorate_store::disk::{AnyDisk, DiskError, OsDisk};
use quorate_store::tables::{Batch, Patience, Table, Tables, TablesError, TablesOptions};
use quorate_store::wal::{self, Position, Wal, WalOptions};
use quorate_types::{Blake3, DomainTag, Execution, Genesis, IdentityKey};
use quorate_validator::Logged;

use super::blocks;
use super::error::NodeError;
use super::pruning::Segments;
use super::room::Room;

/// File with the random part of the store's identity.
pub(super) const IDENTITY_FILE: &str = "store-id";
/// File with the tables.
pub(crate) const TABLES_FILE: &str = "tables.redb";
/// Directory with the log.
pub(crate) const LOG_DIRECTORY: &str = "log";
/// What the tables know of the store itself.
const STORE: Table = Table("store");
/// Pages that are kept in memory for a chain that executes nothing: its tables are written from end to end and hardly read.
const OPAQUE_CACHE_BYTES: usize = 4 << 20;
/// Key in [`STORE`], there once the log was created.
const LOG_CREATED: &[u8] = b"log_created";

/// An opened data directory.
pub(crate) struct Store {
    pub(crate) tables: Arc<Tables>,
    pub(crate) wal: Wal<AnyDisk>,
    pub(crate) segments: Segments,
    /// The log ends before a block that the tables know of: the disk has lost what it had confirmed.
    pub(crate) is_cut_short: bool,
    /// The last record that the log had when it was opened.
    pub(crate) end: Option<Position>,
}

/// Whose store it is.
#[derive(Clone, Copy)]
pub(crate) struct Owner<'a> {
    pub(crate) genesis: &'a Genesis,
    pub(crate) identity: &'a IdentityKey,
}

/// Where the files of a store are.
pub(crate) struct Disks {
    /// The log's.
    pub(crate) log: AnyDisk,
    /// The tables', if not the directory's.
    pub(crate) tables: Option<AnyDisk>,
}

/// Opens or creates the store of one validator of one chain, on these disks or in its directory. Its tables wait for `room`.
pub(crate) fn open(
    directory: &Path,
    disks: Option<Disks>,
    owner: Owner<'_>,
    segment_bytes: u64,
    room: &Arc<Room>,
) -> Result<Store, NodeError> {
    let unusable = |error: DiskError| NodeError::DataDirectory {
        path: directory.to_owned(),
        error,
    };
    create_directory(directory).map_err(|error| unusable(error.into()))?;
    let (log, tables) = disks.map_or((None, None), |disks| (Some(disks.log), disks.tables));
    let no_log = match &log {
        Some(disk) => !wal::exists(disk).map_err(unusable)?,
        None => lacks_log(directory)?,
    };
    // The tables are opened first: their lock keeps a second process off the log too.
    let room = Arc::clone(room);
    let is_new = no_log && !directory.join(TABLES_FILE).exists();
    let mut options = tables_options(directory, owner, is_new)?;
    options.patience = Patience::new(move |write| room.write(write));
    let id = options.store_id;
    let tables = match &tables {
        Some(disk) => Tables::open_on(disk, TABLES_FILE, &options)?,
        None => Tables::open(directory.join(TABLES_FILE), &options)?,
    };
    if no_log {
        require_had_no_log(directory, &tables)?;
    }
    let log_created = had_log(&tables)?;
    // Only now: a start that is refused leaves no folder in the way of whoever restores the log.
    let log = match log {
        Some(disk) => disk,
        None => AnyDisk::Os(OsDisk::open(directory.join(LOG_DIRECTORY)).map_err(unusable)?),
    };
    let mut options = WalOptions::new(id);
    options.segment_bytes = segment_bytes;
    let mut segments = Segments::default();
    let mut end = None;
    let (wal, recovered) = Wal::open(log, options, |record| {
        end = Some(record.position);
        if let Some(round) = Logged::block_round(record.kind, record.payload) {
            segments.note(record.position, round);
        }
    })?;
    if !log_created {
        let mut batch = Batch::new();
        batch.put(STORE, LOG_CREATED, []);
        tables.commit(&batch)?;
    }
    if recovered.cut_bytes > 0 {
        tracing::warn!(
            bytes = recovered.cut_bytes,
            "an interrupted write was cut from the end of the log"
        );
    }
    if recovered.stranded_records > 0 {
        tracing::warn!(
            records = recovered.stranded_records,
            "readable records were among what was cut: the disk reordered an interrupted write, or damaged it"
        );
    }
    let is_cut_short = blocks::is_beyond(&tables, end)?;
    if is_cut_short {
        tracing::warn!(
            "the log ends before a block that was in it: the validator goes on as after a lost disk"
        );
    }
    Ok(Store {
        is_cut_short,
        end,
        tables: Arc::new(tables),
        wal,
        segments,
    })
}

/// Refuses what [`open`] would before it reads the log, and tells whether there are tables. Nothing is changed, and no lock is taken.
pub(crate) fn try_opening(directory: &Path, owner: Owner<'_>) -> Result<bool, NodeError> {
    let (no_log, path) = (lacks_log(directory)?, directory.join(TABLES_FILE));
    // A start makes new ones in an empty file.
    if !fs::metadata(&path).is_ok_and(|file| file.len() > 0) {
        if !no_log || path.exists() || directory.join(IDENTITY_FILE).exists() {
            store_identity(directory, false)?;
        }
        return Ok(false);
    }
    let options = tables_options(directory, owner, false)?;
    let writable = OpenOptions::new().write(true).open(&path);
    writable.map_err(|error| TablesError::Disk(error.into()))?;
    let tables = Tables::open_unlocked(path, &options)?;
    if no_log {
        require_had_no_log(directory, &tables)?;
    }
    Ok(true)
}

/// Whether the folder of the log is missing, or has no segment, whatever else lies there.
pub(crate) fn lacks_log(directory: &Path) -> Result<bool, NodeError> {
    let log = OsDisk::open_unchanged(directory.join(LOG_DIRECTORY));
    match log.and_then(|log| wal::exists(&log)) {
        Ok(exists) => Ok(!exists),
        Err(DiskError::NotFound) => Ok(true),
        Err(error) => Err(NodeError::DataDirectory {
            path: directory.to_owned(),
            error,
        }),
    }
}

/// Refuses tables whose log is gone.
pub(super) fn require_had_no_log(directory: &Path, tables: &Tables) -> Result<(), NodeError> {
    if had_log(tables)? {
        let path = directory.join(LOG_DIRECTORY);
        return Err(NodeError::LogMissing { path });
    }
    Ok(())
}

/// Creates tables alone, in a directory of their own.
pub(crate) fn create_tables(directory: &Path, owner: Owner<'_>) -> Result<Tables, NodeError> {
    let options = tables_options(directory, owner, true)?;
    Ok(Tables::open(directory.join(TABLES_FILE), &options)?)
}

/// Opens the tables for looking into them, and tells the store's id. Nothing on the disk changes.
pub(crate) fn look_into_tables(
    directory: &Path,
    owner: Owner<'_>,
) -> Result<(Tables, [u8; 32]), NodeError> {
    let options = tables_options(directory, owner, false)?;
    let tables = Tables::open_unchanged(directory.join(TABLES_FILE), &options)?;
    Ok((tables, options.store_id))
}

fn tables_options(
    directory: &Path,
    owner: Owner<'_>,
    may_create: bool,
) -> Result<TablesOptions, NodeError> {
    let random = store_identity(directory, may_create)?;
    let id = Blake3::new(DomainTag::Store)
        .chain(owner.genesis.chain_id())
        .chain(owner.identity)
        .chain(random)
        .finish();
    let mut options = TablesOptions::new(id);
    if owner.genesis.execution == Execution::Opaque {
        options.cache_bytes = OPAQUE_CACHE_BYTES;
    }
    Ok(options)
}

/// Whether these tables ever had a log beside them.
fn had_log(tables: &Tables) -> Result<bool, NodeError> {
    Ok(tables.get(STORE, LOG_CREATED)?.is_some())
}

/// Reads the random part of the store's identity, or makes it if the store is new.
fn store_identity(directory: &Path, may_create: bool) -> Result<[u8; 32], NodeError> {
    let path = directory.join(IDENTITY_FILE);
    let bad = || NodeError::StoreIdentity { path: path.clone() };
    match fs::read(&path) {
        Ok(bytes) => bytes.try_into().map_err(|_| bad()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            if !may_create {
                return Err(bad());
            }
            create_identity(directory, &path).map_err(NodeError::system("store identity"))
        }
        Err(error) => Err(NodeError::system("store identity")(error)),
    }
}

/// Makes a data directory, for nobody else to read, if it is not there.
pub(super) fn create_directory(directory: &Path) -> std::io::Result<()> {
    if directory.is_dir() {
        return Ok(());
    }
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)?;
    match directory.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => fs::File::open(parent)?.sync_all(),
        _ => Ok(()),
    }
}

fn create_identity(directory: &Path, path: &Path) -> std::io::Result<[u8; 32]> {
    let mut random = [0; 32];
    getrandom::fill(&mut random).map_err(|error| std::io::Error::other(error.to_string()))?;
    let partial = path.with_extension("new");
    let mut file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&partial)?;
    file.write_all(&random)?;
    file.sync_all()?;
    fs::rename(&partial, path)?;
    fs::File::open(directory)?.sync_all()?;
    Ok(random)
}
