//! Why a node does not start, or stops.

use std::path::PathBuf;

use quorate_consensus::BlockError;
use quorate_files::WriteError;
use quorate_files::address::ListenAddress;
use quorate_files::keystore::KeystoreError;
use quorate_ledger::LedgerError;
use quorate_store::disk::DiskError;
use quorate_store::tables::TablesError;
use quorate_store::wal::WalError;
use quorate_types::{ChainId, CodecError, GenesisError, HeaderHash, Height, RulesNumber};
use quorate_validator::{KeyError, LoggedError, ProposalError};

use super::rival::RivalError;
use super::room::Passing;
use crate::net::AuthoritiesError;
use crate::started::StartedError;

/// Why a node does not start, or stops.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The genesis content is refused.
    #[error("genesis: {0}")]
    Genesis(#[from] GenesisError),
    /// The genesis file is refused.
    #[error(transparent)]
    GenesisFile(Box<quorate_files::genesis_file::GenesisFileError>),
    /// The keys do not fit the committee.
    #[error("keys: {0}")]
    Keys(#[from] KeyError),
    /// A key that the validator makes for itself cannot be kept, or opened.
    #[error(transparent)]
    Kept(#[from] KeystoreError),
    /// The validator cannot ask for a seat.
    #[error("a seat in the next committee: {0}")]
    Seat(String),
    /// The committee's group key does not parse.
    #[error("genesis: the group key: {0}")]
    GroupKey(quorate_crypto::PointError),
    /// Nobody vouches for the endpoints of other shards.
    #[error("endpoints of other shards: {0}")]
    Authorities(#[from] AuthoritiesError),
    /// The data directory cannot be used.
    #[error("data directory {}: {error}", path.display())]
    DataDirectory {
        /// The directory.
        path: PathBuf,
        /// Why.
        error: DiskError,
    },
    /// The data directory is empty although the validator has run, or that it runs cannot be marked.
    #[error(transparent)]
    Started(#[from] StartedError),
    /// The log cannot be used.
    #[error(transparent)]
    Log(#[from] WalError),
    /// The tables cannot be used.
    #[error(transparent)]
    Tables(#[from] TablesError),
    /// A record of the log cannot be read.
    #[error(transparent)]
    Logged(#[from] LoggedError),
    /// A block of the log is not this committee's.
    #[error("log: {0}")]
    LoggedBlock(#[from] BlockError),
    /// Something in the tables cannot be decoded.
    #[error("tables: {what}: {error}")]
    Stored {
        /// What.
        what: &'static str,
        /// Why.
        error: CodecError,
    },
    /// The tables lack a height below the checkpoint.
    #[error("tables: nothing is stored at height {0}, below the checkpoint")]
    MissingHeight(Height),
    /// The place of a transaction's outcome cannot be decoded.
    #[error("tables: the place of an outcome is malformed")]
    StoredOutcome,
    /// A round of randomness, or its signature, has another length.
    #[error("tables: a round of randomness is malformed")]
    StoredRandomness,
    /// What the tables say of what was pruned cannot be decoded.
    #[error("tables: what was pruned is malformed")]
    StoredFloor,
    /// A stored hash of the history's tree has another length.
    #[error("tables: a hash of the history is malformed")]
    StoredSubtree,
    /// The file that tells this store from others is missing or malformed, though there is a log.
    #[error(
        "{}: the store's identity is missing or malformed; restore the file; or move it away, with log and tables.redb beside it, and start once with --lost-disk",
        path.display()
    )]
    StoreIdentity {
        /// The file.
        path: PathBuf,
    },
    /// The tables know of a log that is not there. Without it the validator may sign what contradicts what it signed.
    #[error(
        "{}: the log of this validator is gone: restore it; or move tables.redb and store-id beside it away, and start once with --lost-disk",
        path.display()
    )]
    LogMissing {
        /// Where it was.
        path: PathBuf,
    },
    /// The ledger refuses its stored state, or a commit.
    #[error("ledger: {0}")]
    Ledger(LedgerError),
    /// The own block could not be built.
    #[error(transparent)]
    Proposal(#[from] ProposalError),
    /// What the data directory says about the present committee is of another chain than the genesis file.
    #[error(
        "{} is of chain {found}, and the genesis file makes chain {own}: correct `genesis` or `data_dir` in the configuration",
        path.display()
    )]
    OtherChain {
        /// The file.
        path: PathBuf,
        /// Its chain.
        found: ChainId,
        /// The genesis file's.
        own: ChainId,
    },
    /// The data directory has keys that another identity has made.
    #[error(
        "{} has keys of the identity {owner}, and this validator has another one: correct `identity_keystore` or `data_dir` in the \
         configuration. A new identity needs a data directory of its own",
        path.display()
    )]
    OtherIdentity {
        /// The directory.
        path: PathBuf,
        /// Whose they are.
        owner: String,
    },
    /// What the data directory says about the present committee does not prove itself.
    #[error(
        "{}: {reason}; move it away: the tables know who sits, and so do the peers",
        path.display()
    )]
    Term {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// Which committee sits cannot be written down.
    #[error(transparent)]
    WriteTerm(WriteError),
    /// The committee that sits does without this validator.
    #[error("the committee of epoch {epoch} does not have this validator")]
    Left {
        /// Its epoch.
        epoch: quorate_types::Epoch,
    },
    /// The operator has asked for the end of a validator that stands by.
    #[error("the operator asked for the end")]
    StopRequested,
    /// The committee's term ended. Start again: the next one sits, with this validator or without it.
    #[error("the committee's term ended: that of epoch {epoch} sits")]
    TermOver {
        /// The next committee's epoch.
        epoch: quorate_types::Epoch,
    },
    /// The chain has gone over to rules that this program does not know. What is stored is whole.
    #[error(
        "the chain goes on under rules {found}, and this program knows 1 to {known}: install a newer one and start it; it goes on \
         from here"
    )]
    Rules {
        /// The chain's.
        found: RulesNumber,
        /// The highest that the program knows.
        known: RulesNumber,
    },
    /// Another process has this validator's identity.
    #[error(transparent)]
    Rival(#[from] RivalError),
    /// An address cannot be listened on.
    #[error(
        "{what} listener: {address}: {error}; {}choose another address in the configuration",
        if error.kind() == std::io::ErrorKind::AddrInUse { "is this validator running already? If not, " } else { "" }
    )]
    Listen {
        /// Which listener.
        what: &'static str,
        /// The address.
        address: ListenAddress,
        /// Why.
        error: std::io::Error,
    },
    /// A listener ended.
    #[error("{what} listener: {error}")]
    Serve {
        /// Which.
        what: &'static str,
        /// Why.
        error: crate::net::ServeError,
    },
    /// The keys make no TLS configuration.
    #[error("network: {0}")]
    Tls(#[from] crate::net::TlsError),
    /// The operating system refuses a thread, a file or the clock.
    #[error("{what}: {error}")]
    System {
        /// What was asked for.
        what: &'static str,
        /// Why it was refused.
        error: std::io::Error,
    },
    /// The validator computed something else than the committee certified, or than it had signed itself before.
    #[error(
        "height {height}: computed header {own}, but {certified} is signed: this machine or its store is faulty, or the chain has \
         forked. Keep the data directory, and run `quorate doctor`"
    )]
    Diverged {
        /// Where.
        height: Height,
        /// The header computed here.
        own: HeaderHash,
        /// The header signed.
        certified: HeaderHash,
    },
    /// A lost shard goes on below the state that is stored here.
    #[error(
        "this shard goes on above height {last} with another committee, and the state here is of a later height, which counts no more: keep a copy of the data directory, which shows what never happened. To sit again, delete log, tables.redb and store-id there"
    )]
    Void {
        /// The last height that counts.
        last: Height,
    },
    /// More members lied than the committee can bear.
    #[error(
        "{of}: the shares of all members agree on something that does not verify, which takes more liars than this committee can bear; the evidence names them. What this validator committed since may be wrong"
    )]
    Deceived {
        /// What does not verify.
        of: quorate_validator::Signed,
    },
    /// A peer proved that the committee is far ahead: the node must be started again to join at the tip.
    #[error(
        "this validator is behind: the committee has certified height {height}; it joins there by state sync"
    )]
    Behind {
        /// A certified height.
        height: Height,
    },
    /// A thread of the node ended, which only a bug does.
    #[error("the {0} thread ended unexpectedly")]
    ThreadEnded(&'static str),
}

impl From<LedgerError> for NodeError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Rules { found } => Self::Rules {
                found,
                known: RulesNumber::NEWEST,
            },
            error => Self::Ledger(error),
        }
    }
}

impl NodeError {
    /// Whether it goes away by itself once the disk has room, or fewer files are open: the same may succeed later.
    #[must_use]
    pub fn passes(&self) -> bool {
        self.passing().is_some()
    }

    /// What there is too little of, if it [passes](NodeError::passes).
    pub(crate) fn passing(&self) -> Option<DiskError> {
        let disk = match self {
            Self::DataDirectory { error, .. }
            | Self::Log(WalError::Disk(error))
            | Self::Tables(TablesError::Disk(error)) => *error,
            Self::Log(error) => return error.passing(),
            Self::System { error, .. }
            | Self::WriteTerm(WriteError::Io { source: error, .. })
            | Self::Kept(KeystoreError::Write(WriteError::Io { source: error, .. }))
            | Self::Started(StartedError::Mark(WriteError::Io { source: error, .. })) => {
                error.into()
            }
            _ => return None,
        };
        disk.passing()
    }

    /// Wraps a decoding error of something in the tables.
    pub(crate) fn stored(what: &'static str) -> impl FnOnce(CodecError) -> Self {
        move |error| Self::Stored { what, error }
    }

    /// Wraps an error of the operating system.
    pub(crate) fn system(what: &'static str) -> impl FnOnce(std::io::Error) -> Self {
        move |error| Self::System { what, error }
    }
}
