//! Writes a store out into a file, as `format.rs` has it.

use std::io::Write;
use std::path::Path;

use quorate_files::{Audience, Existing, WriteError, write_file_with};
use quorate_ledger::Ledger;
use quorate_store::tables::Tables;
use quorate_types::{
    Blake3, Certificate, DomainTag, Encode, EpochProof, Hash32, Height, encode_list,
};

use super::super::archive::Archive;
use super::super::archive::stored::{stored_below, stored_certificate};
use super::format::{FileSummary, MAGIC, MAGIC_VOUCHED, after};
use super::{Chain, DatabaseError, Directory, Fault, Progress};

/// Bytes of state that a chunk has at most, unless a single entry is larger.
const CHUNK_BYTES: usize = 256 * 1024;

/// Writes headers and certificates of all heights from the lowest to the highest that has one, and the state if that is
/// wanted. Everything is verified as it is read.
///
/// # Errors
/// [`DatabaseError`]; there is no file then.
#[inline]
pub fn export(
    directory: &Directory<'_>,
    file: &Path,
    with_state: bool,
    progress: Progress<'_>,
) -> Result<FileSummary, DatabaseError> {
    let (_lock, tables, _) = directory.look_into()?;
    let restored = Archive::restore(&tables)?;
    let words = directory.words(&tables, restored.head.as_ref())?;
    // An import has certificates, and no state.
    let imported = stored_below(&tables)?.filter(|_| restored.head.is_none() && !with_state);
    let (from, to) = imported.unwrap_or((restored.lowest, restored.certified));
    if to < from {
        return Err(DatabaseError::NothingCertified);
    }
    let ledger = match &restored.head {
        Some(head) if with_state => {
            if head.height > to {
                return Err(DatabaseError::StateUncertified {
                    state: head.height,
                    certified: to,
                });
            }
            let entries = Archive::state_entries(&tables)?.into_iter();
            let history = restored.history.clone();
            let ledger = Ledger::restore(directory.genesis, head.clone(), history, entries);
            Some(ledger.map_err(Fault::from)?)
        }
        _ => None,
    };
    write_file_with(file, Audience::Everybody, Existing::Keep, |out| {
        let mut out = Sink {
            path: file,
            out,
            hash: Blake3::new(DomainTag::Export),
            bytes: 0,
        };
        let state_height = ledger
            .as_ref()
            .map_or(Height(0), |ledger| ledger.head().height);
        out.put(match &words[..] {
            [] => &MAGIC,
            _ => &MAGIC_VOUCHED,
        })?;
        out.put(&directory.genesis.chain_id().to_bytes())?;
        for height in [from, to, state_height] {
            out.put(&height.to_bytes())?;
        }
        if !words.is_empty() {
            let mut bytes = Vec::new();
            encode_list(&words, &mut bytes);
            let length = u32::try_from(bytes.len()).expect("a few hundred bytes a term");
            out.put(&length.to_bytes())?;
            out.put(&bytes)?;
        }
        certificates(directory, &tables, (from, to), &words, &mut out, progress)?;
        let state_entries = match &ledger {
            Some(ledger) => state(ledger, &mut out)?,
            None => 0,
        };
        let hash = Hash32(out.hash.finish());
        out.put(&hash.0)?;
        Ok(FileSummary {
            from,
            to,
            state_height: ledger.map(|_| state_height),
            state_entries,
            bytes: out.bytes,
            hash,
        })
    })
}

fn certificates(
    directory: &Directory<'_>,
    tables: &Tables,
    (from, to): (Height, Height),
    words: &[EpochProof],
    out: &mut Sink<'_>,
    progress: Progress<'_>,
) -> Result<(), DatabaseError> {
    let mut chain = Chain::from(directory, from, words)?;
    for height in (from.0..=to.0).map(Height) {
        let certificate = stored_certificate(tables, height)?;
        let certificate = certificate.ok_or(Fault::NoCertificate { height })?;
        if chain.certificate(certificate)? {
            out.certificates(&chain.settle()?)?;
            progress("certificates", height.0, to.0);
        }
    }
    out.certificates(&chain.settle()?)
}

/// Writes the state; answers how many entries it has.
fn state(ledger: &Ledger, out: &mut Sink<'_>) -> Result<u64, DatabaseError> {
    let snapshot = ledger.snapshot();
    let mut entries = 0;
    let mut next = Some(Hash32([0; 32]));
    while let Some(start) = next {
        let chunk = snapshot.chunk(&start, CHUNK_BYTES);
        entries += chunk.entries.len() as u64;
        let bytes = chunk.to_bytes();
        let length = u32::try_from(bytes.len()).expect("chunks are bounded far below");
        out.put(&length.to_bytes())?;
        out.put(&bytes)?;
        next = after(&chunk.range(&start).last);
    }
    Ok(entries)
}

/// The file as it grows.
struct Sink<'a> {
    path: &'a Path,
    out: &'a mut dyn Write,
    hash: Blake3,
    bytes: u64,
}

impl Sink<'_> {
    fn put(&mut self, bytes: &[u8]) -> Result<(), DatabaseError> {
        self.hash.update(bytes);
        self.bytes += bytes.len() as u64;
        self.out.write_all(bytes).map_err(|source| {
            WriteError::Io {
                path: self.path.to_owned(),
                source,
            }
            .into()
        })
    }

    fn certificates(&mut self, certificates: &[Certificate]) -> Result<(), DatabaseError> {
        for certificate in certificates {
            self.put(&certificate.to_bytes())?;
        }
        Ok(())
    }
}
