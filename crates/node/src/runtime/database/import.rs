//! Reading an exported file back: to check it, or into a data directory without a store.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;

use quorate_ledger::StateChunk;
use quorate_store::tables::Batch;
use quorate_types::{
    Blake3, Certificate, ChainId, CodecError, Decode, DomainTag, EpochProof, Genesis, Hash32,
    Height, IdentityKey, Reader, StateKey,
};
use tempfile::TempPath;

use super::super::archive::history::put_completed;
use super::super::archive::stored::{put_below, put_certificate};
use super::super::error::NodeError;
use super::super::store::{self, IDENTITY_FILE, TABLES_FILE};
use super::format::{CERTIFICATE_BYTES, FileSummary, HEAD_BYTES, MAGIC, MAGIC_VOUCHED, after};
use super::{
    Chain, DatabaseError, Directory, Fault, Progress, WORDS_BYTES_MAX, Words, in_use,
    put_imported_words,
};

/// Most bytes of a chunk of the state that are read: far more than are written.
const CHUNK_BYTES_MAX: u32 = 64 << 20;
/// How the name of the directory begins in which tables are made. The next import removes that of one that was killed.
const UNFINISHED: &str = ".import-";

/// Verifies a file against a genesis, and needs nothing else.
///
/// # Errors
/// [`DatabaseError::File`] says where what does not verify begins.
#[inline]
pub fn check_file(
    genesis: &Genesis,
    file: &Path,
    progress: Progress<'_>,
) -> Result<FileSummary, DatabaseError> {
    let found = read(genesis, file, progress, |_| Ok(()), |_| ())?;
    Ok(found.summary)
}

/// The whole state that a file holds.
pub struct ExportedState {
    /// What certifies it.
    pub certificate: Certificate,
    /// All keys and the encodings of their values, in the order of the keys' hashes.
    pub entries: Vec<(StateKey, Vec<u8>)>,
    /// A beacon's word for the key that certifies it, if that is a fresh one.
    pub vouched: Option<EpochProof>,
}

/// Verifies a file against a genesis, and reads its state.
///
/// # Errors
/// [`DatabaseError::NoState`], and as [`check_file`].
#[inline]
pub fn read_state(
    genesis: &Genesis,
    file: &Path,
    progress: Progress<'_>,
) -> Result<ExportedState, DatabaseError> {
    let mut entries = Vec::new();
    let found = read(
        genesis,
        file,
        progress,
        |_| Ok(()),
        |chunk| entries.extend(chunk.entries),
    )?;
    // Of two for one epoch the last has verified the certificate.
    let mut words = found.words.into_iter();
    let state = found.state.map(|certificate| ExportedState {
        vouched: words.rfind(|word| word.key.key.epoch == certificate.header.epoch),
        certificate,
        entries,
    });
    state.ok_or_else(|| DatabaseError::NoState {
        path: file.to_owned(),
    })
}

/// Reads the certificates of a file into a data directory without a store, which then holds the chain's history and no state: its
/// validator joins the others like one that was away, and fetches no history that it has. Everything in the file is verified.
/// The tables appear whole or not at all, and what else is there stays.
///
/// # Errors
/// [`DatabaseError`].
#[inline]
pub fn import(
    directory: &Directory<'_>,
    file: &Path,
    progress: Progress<'_>,
) -> Result<FileSummary, DatabaseError> {
    let path = directory.path;
    let _lock = directory.lock()?;
    // A validator of 0.1.0 locks its tables alone.
    if in_use(path).is_ok_and(|is_used| is_used) {
        return Err(DatabaseError::Busy {
            path: path.to_owned(),
        });
    }
    let names = [IDENTITY_FILE, TABLES_FILE];
    if names.iter().any(|name| path.join(name).exists()) || !store::lacks_log(path)? {
        return Err(DatabaseError::NotEmpty {
            path: path.to_owned(),
        });
    }
    fill(directory, file, progress)
}

fn fill(
    directory: &Directory<'_>,
    file: &Path,
    progress: Progress<'_>,
) -> Result<FileSummary, DatabaseError> {
    let failed = |source| DatabaseError::Io {
        path: directory.path.to_owned(),
        source,
    };
    store::create_directory(directory.path).map_err(failed)?;
    for entry in std::fs::read_dir(directory.path).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let is_import = entry.file_name().to_string_lossy().starts_with(UNFINISHED);
        if is_import && !in_use(&entry.path()).map_err(failed)? {
            std::fs::remove_dir_all(entry.path()).map_err(failed)?;
        }
    }
    let unfinished = tempfile::Builder::new()
        .prefix(UNFINISHED)
        .tempdir_in(directory.path)
        .map_err(failed)?;
    let genesis = directory.genesis;
    let tables = store::create_tables(unfinished.path(), directory.owner())?;
    let take = |certificates: &[Certificate]| {
        let mut batch = Batch::new();
        for certificate in certificates {
            put_certificate(&mut batch, certificate);
        }
        let headers = certificates.iter().map(|certificate| &certificate.header);
        put_completed(&tables, &mut batch, headers)?;
        Ok(tables.commit(&batch)?)
    };
    let Found { summary, words, .. } = read(genesis, file, progress, take, |_| ())?;
    let mut batch = Batch::new();
    put_below(&mut batch, summary.from, summary.to);
    put_imported_words(&mut batch, words);
    tables.commit(&batch).map_err(NodeError::Tables)?;
    drop(tables);
    // The first alone is a store with nothing in it. Neither replaces what a validator has made meanwhile.
    for name in [IDENTITY_FILE, TABLES_FILE] {
        let made = TempPath::try_from_path(unfinished.path().join(name)).map_err(failed)?;
        let moved = made.persist_noclobber(directory.path.join(name));
        moved.map_err(|refused| failed(refused.error))?;
        let synced = File::open(directory.path).and_then(|directory| directory.sync_all());
        synced.map_err(failed)?;
    }
    Ok(summary)
}

struct Found {
    summary: FileSummary,
    /// The certificate of the state's height.
    state: Option<Certificate>,
    words: Vec<EpochProof>,
}

/// Verifies a file, and hands out its certificates and the chunks of its state as they are verified.
fn read(
    genesis: &Genesis,
    path: &Path,
    progress: Progress<'_>,
    mut take: impl FnMut(&[Certificate]) -> Result<(), NodeError>,
    keep: impl FnMut(StateChunk),
) -> Result<Found, DatabaseError> {
    let file = File::open(path).map_err(|source| DatabaseError::Io {
        path: path.to_owned(),
        source,
    })?;
    let mut source = Source {
        path,
        reader: BufReader::new(file),
        hash: Blake3::new(DomainTag::Export),
        offset: 0,
    };
    let head = source.head(genesis)?;
    let directory = Directory {
        path,
        genesis,
        identity: IdentityKey([0; 32]),
    };
    let mut chain = Chain::from(&directory, head.from, &head.words)?;
    let first = source.offset;
    let at = |error: Fault| match &error {
        Fault::Foreign { height } | Fault::Chain { height } | Fault::Certificate { height } => {
            let before = height.0.saturating_sub(head.from.0) * CERTIFICATE_BYTES as u64;
            DatabaseError::File {
                path: path.to_owned(),
                offset: first + before,
                fault: Box::new(error),
            }
        }
        _ => error.into(),
    };
    let mut state = None;
    for height in (head.from.0..=head.to.0).map(Height) {
        let certificate: Certificate = source.decode(CERTIFICATE_BYTES)?;
        if head.state == Some(height) {
            state = Some(certificate.clone());
        }
        if chain.certificate(certificate).map_err(at)? {
            take(&chain.settle().map_err(at)?)?;
            progress("certificates", height.0, head.to.0);
        }
    }
    take(&chain.settle().map_err(at)?)?;
    let state_entries = match &state {
        Some(certificate) => source.state(&certificate.header.state_root, keep)?,
        None => 0,
    };
    let hash = source.end()?;
    let summary = FileSummary {
        from: head.from,
        to: head.to,
        state_height: head.state,
        state_entries,
        bytes: source.offset,
        hash,
    };
    Ok(Found {
        summary,
        state,
        words: head.words,
    })
}

/// The beginning of a file.
struct Head {
    from: Height,
    to: Height,
    state: Option<Height>,
    words: Vec<EpochProof>,
}

struct Source<'a> {
    path: &'a Path,
    reader: BufReader<File>,
    hash: Blake3,
    offset: u64,
}

impl Source<'_> {
    fn fault(&self, offset: u64, fault: Fault) -> DatabaseError {
        DatabaseError::File {
            path: self.path.to_owned(),
            offset,
            fault: Box::new(fault),
        }
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), DatabaseError> {
        match self.reader.read_exact(bytes) {
            Ok(()) => {
                self.offset += bytes.len() as u64;
                Ok(())
            }
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                Err(self.fault(self.offset, Fault::CutOff))
            }
            Err(source) => Err(DatabaseError::Io {
                path: self.path.to_owned(),
                source,
            }),
        }
    }

    fn decode<T: Decode>(&mut self, length: usize) -> Result<T, DatabaseError> {
        let offset = self.offset;
        let mut bytes = vec![0; length];
        self.fill(&mut bytes)?;
        self.hash.update(&bytes);
        T::from_bytes(&bytes).map_err(|_| self.fault(offset, Fault::Malformed))
    }

    fn head(&mut self, genesis: &Genesis) -> Result<Head, DatabaseError> {
        let mut bytes = [0; HEAD_BYTES];
        let is_read = match self.fill(&mut bytes) {
            Err(error @ DatabaseError::Io { .. }) => return Err(error),
            read => read.is_ok(),
        };
        let not_export = || DatabaseError::NotExport {
            path: self.path.to_owned(),
        };
        let is_vouched = bytes[..8] == MAGIC_VOUCHED;
        if !is_read || (bytes[..8] != MAGIC && !is_vouched) {
            return Err(not_export());
        }
        self.hash.update(bytes);
        let mut reader = Reader::new(&bytes[8..]);
        let mut decode = || -> Result<_, CodecError> {
            let chain = ChainId::decode(&mut reader)?;
            let heights: [Height; 3] = [
                Height::decode(&mut reader)?,
                Height::decode(&mut reader)?,
                Height::decode(&mut reader)?,
            ];
            Ok((chain, heights))
        };
        let (chain, [from, to, state]) = decode().map_err(|_| not_export())?;
        if chain != genesis.chain_id() {
            return Err(DatabaseError::ForeignFile {
                path: self.path.to_owned(),
                chain,
            });
        }
        let state = (state != Height(0)).then_some(state);
        let in_order = from >= Height(1) && from <= to && to < Height(u64::MAX);
        if !in_order || state.is_some_and(|state| state < from || state > to) {
            return Err(self.fault(8 + 32, Fault::Malformed));
        }
        let words = match is_vouched {
            true => self.words()?,
            false => Vec::new(),
        };
        Ok(Head {
            from,
            to,
            state,
            words,
        })
    }

    /// The beacon's words for the keys of committees.
    fn words(&mut self) -> Result<Vec<EpochProof>, DatabaseError> {
        let offset = self.offset;
        let length: u32 = self.decode(4)?;
        if length > WORDS_BYTES_MAX {
            return Err(self.fault(offset, Fault::Malformed));
        }
        let Words(words) = self.decode(length as usize)?;
        Ok(words)
    }

    /// Reads the whole state under a root; answers how many entries it has.
    fn state(
        &mut self,
        root: &Hash32,
        mut keep: impl FnMut(StateChunk),
    ) -> Result<u64, DatabaseError> {
        let mut entries = 0;
        let mut next = Some(Hash32([0; 32]));
        while let Some(start) = next {
            let offset = self.offset;
            let length: u32 = self.decode(4)?;
            if length > CHUNK_BYTES_MAX {
                return Err(self.fault(offset, Fault::Malformed));
            }
            let offset = self.offset;
            let chunk: StateChunk = self.decode(length as usize)?;
            let range = chunk
                .verify(root, &start)
                .map_err(|error| self.fault(offset, error.into()))?;
            entries += chunk.entries.len() as u64;
            next = after(&range.last);
            keep(chunk);
        }
        Ok(entries)
    }

    /// The hash, and nothing behind it.
    fn end(&mut self) -> Result<Hash32, DatabaseError> {
        let offset = self.offset;
        let computed = Hash32(self.hash.finish());
        let mut bytes = [0; 32];
        self.fill(&mut bytes)?;
        if computed.0 != bytes {
            return Err(self.fault(offset, Fault::Hash));
        }
        match self.reader.read(&mut [0]) {
            Ok(0) => Ok(computed),
            _ => Err(self.fault(self.offset, Fault::Malformed)),
        }
    }
}
