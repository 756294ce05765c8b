//! Why a genesis file is refused.

use std::path::PathBuf;

use quorate_types::{ChainId, GenesisError};

use super::{GENESIS_BYTES_MAX, VERSION};
use crate::kind::OtherFile;

/// Why a genesis file is refused.
#[derive(Debug, thiserror::Error)]
pub enum GenesisFileError {
    /// The file cannot be read.
    #[error("cannot read the genesis file {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The operating system's answer.
        source: std::io::Error,
    },
    /// A market's or a beacon's settings cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Settings {
        /// The file.
        path: PathBuf,
        /// The operating system's answer.
        source: std::io::Error,
    },
    /// The file is longer than any genesis can be.
    #[error("{} has {found} bytes, a genesis file has at most {GENESIS_BYTES_MAX}", path.display())]
    TooLong {
        /// The file.
        path: PathBuf,
        /// Its length.
        found: u64,
    },
    /// The file is of another kind.
    #[error(transparent)]
    OtherFile(#[from] OtherFile),
    /// The text is no JSON, or has no version.
    #[error(
        "{} is no genesis file, or is cut short ({source}): that is the JSON which `quorate genesis new` writes",
        path.display()
    )]
    Foreign {
        /// The file.
        path: PathBuf,
        /// Where and what.
        source: serde_json::Error,
    },
    /// The text has not the fields that belong there. The source says line and column.
    #[error("{}: {source}", path.display())]
    Json {
        /// The file.
        path: PathBuf,
        /// Where and what.
        source: serde_json::Error,
    },
    /// Such settings are no TOML, or not the fields that belong there. The source says line and column.
    #[error("{}: {source}", path.display())]
    Toml {
        /// The file.
        path: PathBuf,
        /// Where and what.
        source: Box<toml::de::Error>,
    },
    /// The file's layout is of another version.
    #[error(
        "{}: the layout has version {found}, this program knows {VERSION}: if it is a genesis file, use the program that the chain's members agreed on",
        path.display()
    )]
    Version {
        /// The file.
        path: PathBuf,
        /// Its version.
        found: u32,
    },
    /// The content breaks a rule.
    #[error("{}: {source}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// Which.
        source: GenesisError,
    },
    /// The content is not that of the stated chain.
    #[error(
        "{}: the content is that of chain {computed}, but `chain_id` says {stated}: somebody changed the file after it \
         was agreed on; get the original",
        path.display()
    )]
    ChainId {
        /// The file.
        path: PathBuf,
        /// What the file says.
        stated: ChainId,
        /// What its content gives.
        computed: ChainId,
    },
}
