//! Which key stores a validator has.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_files::config::Config;
use quorate_files::keystore;
use quorate_node::{database, share};

/// How many folders deep key stores are looked for: `data/keys/founding`.
const DEPTH: usize = 3;

pub(super) struct Validator {
    config: Config,
    /// Where its configuration and its identity lie.
    folders: Vec<PathBuf>,
}

impl Validator {
    pub(super) fn read(file: &Path) -> Result<Self, Failure> {
        let config = Config::read(file).or_fail(Kind::File)?;
        // One of 0.1.0 does not lock its identity.
        let directory = config.data_dir.display();
        let runs = database::in_use(&config.data_dir);
        if runs
            .with_context(|| format!("cannot look into {directory}"))
            .or_fail(Kind::File)?
        {
            let error =
                anyhow!("nothing was changed: a validator runs on {directory}: stop it first");
            return Err(Failure::new(Kind::Busy, error));
        }
        let files = [file, &config.identity_keystore].into_iter();
        let folders = files.filter_map(|file| Some(file.canonicalize().ok()?.parent()?.to_owned()));
        let folders = folders.collect();
        Ok(Self { config, folders })
    }

    pub(super) fn passphrase_file(&self) -> Option<&Path> {
        self.config.passphrase_file.as_deref()
    }

    pub(super) fn identity(&self) -> &Path {
        &self.config.identity_keystore
    }

    /// What may be key stores in its folders, whoever uses them.
    pub(super) fn near(&self) -> Vec<PathBuf> {
        let folders = self.folders.iter();
        folders
            .flat_map(|folder| json_files(folder, DEPTH))
            .collect()
    }

    /// Its shares and the keys that give them, as far as they still open.
    fn shares(&self) -> Vec<PathBuf> {
        let mut paths = share::places(&self.config);
        let ceremonies = paths.iter().filter_map(|share| Directory::around(share));
        let ceremonies = ceremonies.filter(|directory| directory.enrolment().is_ok());
        let keys: Vec<_> = ceremonies.map(|it| it.member.encryption_keystore).collect();
        paths.extend(keys);
        paths.retain(|path| path.exists() && !keystore::is_erased(path));
        paths
    }

    /// Data and ceremonies remember key stores by absolute paths: those of a copied folder lead to the original.
    fn require_own(&self, path: &Path, named: &[PathBuf]) -> anyhow::Result<()> {
        let config = &self.config;
        let own = self.folders.iter().chain(named);
        let own = own.chain([&config.data_dir, &config.share_keystore]);
        let own = own.chain(&config.next_share_keystore);
        let real = path.canonicalize()?;
        ensure!(
            own.filter_map(|place| place.canonicalize().ok())
                .any(|place| real.starts_with(place)),
            "{} lies outside the validator's folder. If that folder is no copy of another, name this key store as well",
            path.display()
        );
        Ok(())
    }
}

/// Those that are named, and those of the validators. Identities come last: until all others have the new passphrase, no validator
/// starts with it.
pub(super) fn keystores(
    validators: &[Validator],
    named: &[PathBuf],
) -> anyhow::Result<Vec<PathBuf>> {
    let mut paths = named.to_vec();
    for validator in validators {
        for path in validator.shares() {
            validator.require_own(&path, named)?;
            paths.push(path);
        }
    }
    paths.extend(validators.iter().map(|it| it.identity().to_owned()));
    Ok(paths)
}

/// Links are not followed, and what cannot be read has no key stores of this user.
fn json_files(folder: &Path, depth: usize) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let found = entries.flat_map(|entry| match (entry.path(), entry.file_type()) {
        (path, Ok(kind)) if kind.is_dir() && depth > 0 => json_files(&path, depth - 1),
        (path, Ok(kind)) if kind.is_file() && path.extension().is_some_and(|end| end == "json") => {
            vec![path]
        }
        _ => Vec::new(),
    });
    found.collect()
}
