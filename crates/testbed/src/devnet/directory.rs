//! Where the network of a devnet lives.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind};
use quorate_console::tell;
use tempfile::TempDir;

/// A directory that stays, or one that goes away with this.
pub(super) enum Directory {
    Given(PathBuf),
    Temporary(TempDir),
}

impl Directory {
    pub(super) fn new(given: Option<&PathBuf>, keep: bool) -> Result<Self, Failure> {
        if let Some(path) = given {
            std::fs::create_dir_all(path)
                .with_context(|| format!("cannot make {}", path.display()))
                .map_err(|error| Failure::new(Kind::File, error))?;
            let path = path.canonicalize().unwrap_or_else(|_| path.clone());
            let signs = ["genesis.json", "network.json", "shard-1"];
            if signs.iter().any(|name| path.join(name).exists()) {
                let error = anyhow!(
                    "{} holds a network already: choose an empty directory, or start its validators with \
                     `quorate run --config`",
                    path.display()
                );
                return Err(Failure::new(Kind::File, error));
            }
            return Ok(Self::Given(path));
        }
        let directory = tempfile::Builder::new()
            .prefix("quorate-devnet-")
            .disable_cleanup(keep)
            .tempdir()
            .context("cannot make a temporary directory")?;
        if keep {
            return Ok(Self::Given(directory.path().to_owned()));
        }
        tell!(
            "this network's files, its genesis too, are removed when it ends: --keep leaves them"
        );
        Ok(Self::Temporary(directory))
    }

    pub(super) fn path(&self) -> &Path {
        match self {
            Self::Given(path) => path,
            Self::Temporary(directory) => directory.path(),
        }
    }

    pub(super) fn kept(&self) -> Option<&Path> {
        match self {
            Self::Given(path) => Some(path),
            Self::Temporary(_) => None,
        }
    }
}
