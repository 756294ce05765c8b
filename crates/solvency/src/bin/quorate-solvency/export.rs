//! A state that a validator exported, and `.proof` files made of it.

use std::path::PathBuf;

use clap::Args;
use quorate_console::beacon::{key_of, read_network};
use quorate_console::bundle::{Verdict, verify_under, vouched};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::notes::Notes;
use quorate_console::output;
use quorate_console::trust::unverified;
use quorate_files::genesis_file;
use quorate_light::VerifiedBundle;
use quorate_node::database::{DatabaseError, ExportedState, read_state};
use quorate_solvency::ProveError;
use quorate_types::{Certificate, Claim, Encode, EpochProof, Genesis, KeySource, ProofBundle};

use crate::calls::block_on;

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The exported file.
    file: PathBuf,
    /// The genesis file that it is checked against.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    genesis: PathBuf,
    /// Where to write the proof; nothing must be there.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: PathBuf,
    /// The public listener of a validator of the network's beacon: the file is then for whoever holds the beacon's key, and starts from
    /// that.
    #[arg(long, value_name = "URL")]
    beacon: Option<String>,
}

/// A `.proof` file that verifies under the genesis.
pub(crate) struct Proved {
    pub(crate) bytes: Vec<u8>,
    pub(crate) verified: VerifiedBundle,
    /// Whose word the key is.
    pub(crate) source: String,
}

impl ExportArgs {
    /// The genesis, and the state that is checked against it.
    pub(crate) fn read(&self, notes: &Notes) -> Result<(Genesis, ExportedState), Failure> {
        output::require_new(&self.out)?;
        let genesis = genesis_file::read(&self.genesis).or_fail(Kind::File)?;
        let mut told = |what: &'static str, done: u64, all: u64| {
            let (done, all) = (output::grouped(done), output::grouped(all));
            notes.progress(&format!("checking the export: {what} {done} of {all}"));
        };
        let exported = read_state(&genesis, &self.file, &mut told).map_err(failed)?;
        Ok((genesis, exported))
    }

    /// Proves a claim by the export's certificate, and the beacon's word for its key if the export has one.
    pub(crate) fn prove(
        &self,
        certificate: &Certificate,
        word: Option<EpochProof>,
        claim: Claim,
    ) -> Result<Proved, Failure> {
        let mut bundle = ProofBundle::pinned(certificate, claim);
        bundle.key = match (word, &self.beacon) {
            (Some(word), _) => KeySource::Beacon(Box::new(word)),
            (None, Some(beacon)) => {
                let key = key_of(&read_network(&self.genesis)?)?;
                block_on(vouched(beacon, &key, &bundle))?
            }
            (None, None) => bundle.key,
        };
        let bytes = bundle.to_bytes();
        let Verdict {
            verified, source, ..
        } = verify_under(&self.genesis, &bytes)?;
        Ok(Proved {
            verified: verified.map_err(|error| unverified("export", error))?,
            bytes,
            source,
        })
    }
}

fn failed(error: DatabaseError) -> Failure {
    let kind = match &error {
        DatabaseError::Fault(_) | DatabaseError::File { .. } => Kind::Unverified,
        _ => Kind::File,
    };
    Failure::new(kind, error)
}

/// The failure for a state of which there is no proof.
pub(crate) fn refused(error: ProveError) -> Failure {
    let kind = match &error {
        ProveError::Outdated { .. } => Kind::Incomplete,
        ProveError::NoAccounts => Kind::File,
        ProveError::Overflow | ProveError::Library(_) => Kind::Other,
    };
    Failure::new(kind, error)
}
