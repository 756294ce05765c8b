//! A stopped validator's data directory: checked, pruned, written out into a file, and read in from one.
//!
//! Nothing here trusts what is stored: certificates are verified under the group key of the genesis file, headers must form a
//! chain, and everything else must lead to what the headers say. The lock of the tables keeps a running validator and these
//! functions apart; those that write also take that of the directory, which one that stands by holds.

mod evidence;
mod export;
mod format;
mod import;
mod prune;
mod verify;

use std::fs::File;
use std::io::ErrorKind;
use std::ops::{Bound, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use quorate_files::WriteError;
use quorate_ledger::duties::record::piece;
use quorate_ledger::duties::{Pieces, epochs};
use quorate_ledger::{ChunkError, LedgerError};
use quorate_store::tables::{Batch, Tables, TablesError};
use quorate_store::wal::WalError;
use quorate_sync::{Keys, Root, Term};
use quorate_types::{
    BlockRef, Certificate, ChainId, CodecError, Decode, Encode, Epoch, EpochProof, Genesis, Header,
    Height, IdentityKey, Reader, SortedMap, StateKey, encode_list,
};
use quorate_validator::LoggedError;

use super::archive::stored::{PLACE, STATE};
use super::directory_lock::DirectoryLock;
use super::error::NodeError;
use super::store::{Owner, look_into_tables};

pub use export::export;
pub use format::FileSummary;
pub use import::{ExportedState, check_file, import, read_state};
pub use prune::{Freed, prune};
pub use verify::{Check, Part, verify};

/// How many certificates are verified with one pairing equation.
const CERTIFICATES_AT_ONCE: u64 = 1_024;
/// Longest list of the beacon's words that is read: those of more terms than there are days in a century.
pub(super) const WORDS_BYTES_MAX: u32 = 1 << 25;
/// Key in [`PLACE`] of the [`Words`] under which imported certificates verify.
const IMPORTED_WORDS: &[u8] = b"imported_words";

/// A data directory, and whose it is.
#[derive(Clone, Copy, Debug)]
pub struct Directory<'a> {
    /// The directory.
    pub path: &'a Path,
    /// The chain's genesis.
    pub genesis: &'a Genesis,
    /// The validator's identity.
    pub identity: IdentityKey,
}

/// How far a long piece of work is: what is being done, how much of it is done, and how much there is.
pub type Progress<'a> = &'a mut dyn FnMut(&'static str, u64, u64);

/// Why a directory is not worked on, or a file is refused.
#[derive(Debug, thiserror::Error)]
pub enum DatabaseError {
    /// A validator, or another of these commands, uses the directory.
    #[error("{}: a validator runs on this data directory, or `quorate db` works on it; stop it first", path.display())]
    Busy {
        /// The directory.
        path: PathBuf,
    },
    /// There are tables, and no log.
    #[error("{}: there is no log, as after an import; nothing is pruned before the validator has run on these tables", path.display())]
    NoLog {
        /// Where it would be.
        path: PathBuf,
    },
    /// There is no validator's data in the directory.
    #[error("{}: no validator's data is here", path.display())]
    Missing {
        /// The directory.
        path: PathBuf,
    },
    /// A store is in a directory that must have none.
    #[error(
        "{} has a store, and takes no import: move `log`, `tables.redb` and `store-id` out of it. Leave the rest, for the only \
         copy of the share may be there",
        path.display()
    )]
    NotEmpty {
        /// The directory.
        path: PathBuf,
    },
    /// The store cannot be used.
    #[error(transparent)]
    Store(#[from] NodeError),
    /// What is stored does not verify.
    #[error(transparent)]
    Fault(#[from] Fault),
    /// No state with a certificate is stored yet.
    #[error(
        "the tables hold no certified state yet: they get one at a checkpoint, every {} heights that the validator runs",
        quorate_validator::CHECKPOINT_HEIGHTS
    )]
    NothingCertified,
    /// The state is of a height whose certificate is not stored.
    #[error(
        "the stored state is that of height {state}, but certificates end at {certified}: start the validator and stop it \
         with SIGTERM, which stores them"
    )]
    StateUncertified {
        /// The state's height.
        state: Height,
        /// The highest height with a certificate.
        certified: Height,
    },
    /// The file cannot be written.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The file, or a directory, cannot be read or written.
    #[error("{}: {source}", path.display())]
    Io {
        /// Which.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// The file is no export, or one of another version.
    #[error("{}: this is no file that `quorate db export` of this version wrote", path.display())]
    NotExport {
        /// The file.
        path: PathBuf,
    },
    /// The file is another chain's.
    #[error(
        "{}: the file is of another chain, {chain}: give that one's genesis file. In a network each shard has its own",
        path.display()
    )]
    ForeignFile {
        /// The file.
        path: PathBuf,
        /// The chain that it names.
        chain: ChainId,
    },
    /// The file has certificates alone.
    #[error("{} has no state: write it with `quorate db export --state`", path.display())]
    NoState {
        /// The file.
        path: PathBuf,
    },
    /// A file does not verify.
    #[error("{}: at byte {offset}: {fault}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// Where what is wrong begins.
        offset: u64,
        /// What is wrong.
        fault: Box<Fault>,
    },
}

/// What does not verify.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// It cannot be read.
    #[error(transparent)]
    Unreadable(#[from] NodeError),
    /// A record of the log does not decode.
    #[error("log: segment {segment}, byte {offset}: {error}")]
    Record {
        /// The segment.
        segment: u64,
        /// Where the record begins.
        offset: u64,
        /// Why.
        error: LoggedError,
    },
    /// The index of blocks is malformed, or points at something else than the block.
    #[error("index of blocks: {} is not where the index says", block_name(reference.as_ref()))]
    Block {
        /// The block; `None` if not even its name can be read.
        reference: Option<BlockRef>,
    },
    /// A header is another chain's, shard's, epoch's or height's.
    #[error("height {height}: the header is of another chain or height")]
    Foreign {
        /// The height.
        height: Height,
    },
    /// A header does not name the one before it.
    #[error("height {height}: the header does not follow from the one below")]
    Chain {
        /// The height.
        height: Height,
    },
    /// A certificate does not verify.
    #[error("height {height}: the certificate does not verify under the group key")]
    Certificate {
        /// The height.
        height: Height,
    },
    /// No beacon has said that a committee has this key.
    #[error("the beacon's records do not name a key that is stored")]
    NotVouched,
    /// A certificate is missing.
    #[error("height {height}: there is no certificate")]
    NoCertificate {
        /// The height.
        height: Height,
    },
    /// The receipts of a height are missing.
    #[error("height {height}: there are no receipts")]
    NoReceipts {
        /// The height.
        height: Height,
    },
    /// Receipts do not lead to the root in the header.
    #[error("height {height}: the receipts are not those of the header")]
    Receipts {
        /// The height.
        height: Height,
    },
    /// A transaction with a receipt has no outcome.
    #[error("height {height}: receipt {index} has no outcome")]
    NoOutcome {
        /// The height.
        height: Height,
        /// The receipt's position.
        index: u32,
    },
    /// Outcomes stand at receipts that are not theirs.
    #[error("{count} outcomes name receipts of other transactions")]
    Outcomes {
        /// How many.
        count: u64,
    },
    /// The proof of a withdrawal does not lead to its header, or is not found where it should be.
    #[error("withdrawal {number} is not proved by what is stored of it")]
    Withdrawal {
        /// The market's number for it.
        number: u64,
    },
    /// A line of the evidence cannot be read.
    #[error("evidence: line {line} is malformed")]
    Evidence {
        /// The line, from 1 on.
        line: u64,
    },
    /// A line of the evidence is about somebody who is no member.
    #[error("evidence: line {line} convicts nobody of this committee")]
    Stranger {
        /// The line, from 1 on.
        line: u64,
    },
    /// A part of the state leads to another root.
    #[error("state: {0}")]
    Chunk(#[from] ChunkError),
    /// The file ends too early.
    #[error("what begins here is cut off: get the file again")]
    CutOff,
    /// The file has something behind its end, or something in it cannot be decoded.
    #[error("malformed, or more than belongs there: get the file again, and change nothing in it")]
    Malformed,
    /// The hash at the end is not that of the content.
    #[error("the content is not what the hash at the end says")]
    Hash,
}

fn block_name(reference: Option<&BlockRef>) -> String {
    reference.map_or_else(
        || "a block whose name is malformed".into(),
        |it| format!("the block of member {} in round {}", it.author, it.round),
    )
}

impl From<TablesError> for Fault {
    fn from(error: TablesError) -> Self {
        Self::Unreadable(error.into())
    }
}

impl From<WalError> for Fault {
    fn from(error: WalError) -> Self {
        Self::Unreadable(error.into())
    }
}

impl From<LedgerError> for Fault {
    fn from(error: LedgerError) -> Self {
        Self::Unreadable(error.into())
    }
}

impl Directory<'_> {
    /// Whether there are tables, if a validator could open them. It takes no lock, and does not read the log: [`verify`] reads all.
    ///
    /// # Errors
    /// What would refuse a start. While a validator uses the directory that says nothing.
    pub fn try_opening(&self) -> Result<bool, NodeError> {
        super::store::try_opening(self.path, self.owner())
    }

    fn owner(&self) -> Owner<'_> {
        Owner {
            genesis: self.genesis,
            identity: &self.identity,
        }
    }

    /// Refuses a directory that holds no validator's data.
    fn require_data(&self) -> Result<(), DatabaseError> {
        if self.path.join(super::store::TABLES_FILE).is_file() {
            Ok(())
        } else {
            Err(DatabaseError::Missing {
                path: self.path.to_owned(),
            })
        }
    }

    /// Keeps validators out, also while the tables are closed.
    fn lock(&self) -> Result<DirectoryLock, DatabaseError> {
        DirectoryLock::take(self.path).map_err(|_| DatabaseError::Busy {
            path: self.path.to_owned(),
        })
    }

    /// Opens the tables for reading, and gives the store's id. The lock is taken where it is free, for without it a reader passes for
    /// a validator of 0.1.0; one that stands by has it, and its tables can be read.
    fn look_into(&self) -> Result<(Option<DirectoryLock>, Tables, [u8; 32]), DatabaseError> {
        self.require_data()?;
        let lock = self.lock().ok();
        let (tables, id) = self.opened(look_into_tables(self.path, self.owner()))?;
        Ok((lock, tables, id))
    }

    /// Tells that the directory is in use from other errors of opening it.
    fn opened<T>(&self, opened: Result<T, NodeError>) -> Result<T, DatabaseError> {
        opened.map_err(|error| match error {
            NodeError::Tables(TablesError::AlreadyOpen) => DatabaseError::Busy {
                path: self.path.to_owned(),
            },
            error => error.into(),
        })
    }

    /// The beacon's words for the keys of all committees up to the stored state. Without a state: those that an import has brought.
    fn words(&self, tables: &Tables, head: Option<&Header>) -> Result<Vec<EpochProof>, NodeError> {
        let Some(last) = head.map(quorate_ledger::epoch_after) else {
            return imported_words(tables);
        };
        let mut words = stored_words(tables, self.genesis.epoch..=last)?;
        let term = super::term::recorded(tables)?;
        words.extend(term.iter().flat_map(Term::words).cloned());
        words.sort_by_key(|word| word.key.key.epoch);
        words.dedup_by_key(|word| word.key.key.epoch);
        Ok(words)
    }
}

/// Whether a process has the tables of a data directory open. No lock is taken: a validator that starts in this moment can.
///
/// # Errors
/// What the operating system says.
pub fn in_use(directory: &Path) -> std::io::Result<bool> {
    let file = match File::open(directory.join(super::store::TABLES_FILE)) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };
    // The whole file, from its start.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "both are small numbers on every system"
    )]
    let mut lock = libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&file, FcntlArg::F_GETLK(&mut lock))?;
    Ok(i32::from(lock.l_type) != libc::F_UNLCK)
}

/// Whether a process has the tables open without the lock of their directory. If it is a validator, it is of 0.1.0.
#[must_use]
#[inline]
pub fn in_use_unlocked(directory: &Path) -> bool {
    let is_used = || in_use(directory).is_ok_and(|is_used| is_used);
    // The lock is tried only while no validator could start anyway. One may have ended just then.
    is_used() && DirectoryLock::take(directory).is_ok_and(|_held| is_used())
}

/// The beacon's words for the keys of committees.
struct Words(Vec<EpochProof>);

impl Encode for Words {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(&self.0, out);
    }
}

impl Decode for Words {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(reader.list("words", WORDS_BYTES_MAX)?))
    }
}

pub(super) fn put_imported_words(batch: &mut Batch, words: Vec<EpochProof>) {
    batch.put(PLACE, IMPORTED_WORDS, Words(words).to_bytes());
}

pub(super) fn imported_words(tables: &Tables) -> Result<Vec<EpochProof>, NodeError> {
    let Some(imported) = tables.get(PLACE, IMPORTED_WORDS)? else {
        return Ok(Vec::new());
    };
    let Words(words) = Words::from_bytes(&imported).map_err(NodeError::stored("words"))?;
    Ok(words)
}

/// The beacon's words that a stored state has for some epochs. What is there is looked at, not each epoch: its header may name any.
pub(super) fn stored_words(
    tables: &Tables,
    wanted: RangeInclusive<Epoch>,
) -> Result<Vec<EpochProof>, NodeError> {
    let [first, last] = [0, u32::MAX].map(|number| StateKey::Duty(number).to_bytes());
    let (mut from, mut there) = (Bound::Included(first), Vec::new());
    loop {
        let range = (from.as_ref().map(Vec::as_slice), Bound::Included(&last[..]));
        let Some((key, _)) = tables.range(STATE, range, 1)?.pop() else {
            break;
        };
        if let Ok(StateKey::Duty(number)) = StateKey::from_bytes(&key) {
            there.extend(number.checked_sub(piece::term(Epoch(0))));
        }
        from = Bound::Excluded(key);
    }
    there.sort_unstable();
    let there = there.into_iter().map(|epoch| Epoch(epoch.into()));
    let there = there.filter(|epoch| wanted.contains(epoch));
    let words = there.filter_map(|epoch| epochs::vouched(&StoredPieces(tables), epoch));
    Ok(words.collect())
}

/// The pieces of a stored state. What cannot be read is not there.
struct StoredPieces<'a>(&'a Tables);

impl Pieces for StoredPieces<'_> {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        let key = StateKey::Duty(number).to_bytes();
        self.0.get(STATE, &key).ok().flatten().map(Into::into)
    }
}

/// Takes headers upwards, and verifies their certificates together.
struct Chain<'a> {
    genesis: &'a Genesis,
    keys: Keys,
    /// The header before the next one; the first of a chain that does not begin at height 1 follows from nothing.
    previous: Option<Header>,
    next: Height,
    /// Where committees of fresh keys began, or not below it, by the beacon's words.
    begun: SortedMap<Epoch, Height>,
    /// Certificates that are not verified yet.
    waiting: Vec<Certificate>,
}

impl<'a> Chain<'a> {
    fn from(
        directory: &Directory<'a>,
        lowest: Height,
        words: &[EpochProof],
    ) -> Result<Self, Fault> {
        let genesis = directory.genesis;
        let first = lowest == Height(1);
        let previous = first
            .then(|| quorate_ledger::Ledger::genesis_header(genesis))
            .transpose()?;
        let keys = Keys::vouched(&Root::of(genesis), words);
        let begun = words
            .iter()
            .map(|word| (word.key.key.epoch, word.key.key.first));
        Ok(Self {
            begun: begun.collect(),
            genesis,
            keys: keys.ok_or(Fault::NotVouched)?,
            previous,
            next: lowest,
            waiting: Vec::new(),
        })
    }

    /// Takes the header of the next height.
    fn header(&mut self, header: &Header) -> Result<(), Fault> {
        let height = self.next;
        let genesis = self.genesis;
        let place = (header.chain, header.shard, header.height);
        let is_epochs = match &self.previous {
            Some(previous) => {
                // Or the shard was lost, and went on from here.
                header.epoch == quorate_ledger::epoch_after(previous)
                    || self.begun.get(&header.epoch) == Some(&height)
            }
            None => header.epoch >= genesis.epoch,
        };
        if place != (genesis.chain_id(), genesis.shard, height) || !is_epochs {
            return Err(Fault::Foreign { height });
        }
        let linked = |previous: &Header| previous.hash() == header.previous;
        if !self.previous.as_ref().is_none_or(linked) {
            return Err(Fault::Chain { height });
        }
        self.previous = Some(header.clone());
        self.next = height.next();
        Ok(())
    }

    /// Takes the certificate of the next height. Answers whether enough wait to be verified.
    fn certificate(&mut self, certificate: Certificate) -> Result<bool, Fault> {
        // What is not signed is told first: whoever changes a header changes the next one's link as well.
        let linked = self.header(&certificate.header);
        self.waiting.push(certificate);
        if linked.is_err() {
            self.settle()?;
        }
        linked?;
        Ok(self.waiting.len() as u64 >= CERTIFICATES_AT_ONCE)
    }

    /// Verifies what waits, and hands it out.
    fn settle(&mut self) -> Result<Vec<Certificate>, Fault> {
        let certificates = std::mem::take(&mut self.waiting);
        let bad = self.keys.verify(&certificates);
        let bad = bad.map_err(NodeError::GroupKey)?;
        match bad.first() {
            None => Ok(certificates),
            Some(first) => Err(Fault::Certificate {
                height: certificates[*first].header.height,
            }),
        }
    }
}
