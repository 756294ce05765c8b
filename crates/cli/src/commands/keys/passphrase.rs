//! `quorate keys passphrase`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_files::config::Config;
use quorate_files::keystore::{self, Keystore, KeystoreError, Passphrase};
use quorate_node::{database, net, random, share};
use serde::Serialize;

use crate::args::NewPassphraseArgs;

const UNCHANGED: &str = "nothing was changed";

#[derive(Serialize)]
struct Changed {
    keystores: Vec<ChangedKeystore>,
    passphrase_file: String,
    /// Whether this run drew the passphrase.
    drawn: bool,
}

#[derive(Serialize)]
struct ChangedKeystore {
    file: String,
    /// Whether it had the new passphrase before.
    already: bool,
}

/// A key store that was seen to open.
struct Found {
    path: PathBuf,
    keystore: Keystore,
    already: bool,
}

/// Nothing is written before all key stores were opened, and none before the new passphrase is on the disk.
pub(super) fn run(args: &NewPassphraseArgs, json: bool) -> Result<(), Failure> {
    let config = args.config.as_deref().map(Config::read);
    let config = config.transpose().or_fail(Kind::File)?;
    let mut paths = args.keystores.clone();
    let old = match &config {
        Some(config) => {
            require_stopped(config)?;
            paths.extend(of_validator(config));
            args.passphrase.open_or(config.passphrase_file.as_deref())
        }
        None => args.passphrase.open_beside(&paths[0]),
    };
    let old = old.or_fail(Kind::File)?;
    let file = &args.new_passphrase_file;
    let given = file.exists().then(|| Passphrase::from_file(file));
    let given = given.transpose().or_fail(Kind::File)?;
    let found = find(&paths, &old, given.as_ref());
    let found = found.context(UNCHANGED).or_fail(Kind::File)?;

    let mut rng = random::generator();
    let drawn = given.is_none();
    let new = match given {
        Some(given) => sync(file).map(|()| given),
        None => Passphrase::create(file, &mut rng).map_err(Into::into),
    };
    let new = new.context(UNCHANGED).or_fail(Kind::File)?;
    for found in &found {
        // One that has it is sealed again: a run that was interrupted may have left its old sealing key.
        let present = if found.already { &new } else { &old };
        keystore::rotate(&found.path, present, &new, found.keystore.cost(), &mut rng)
            .context("some key stores may have the new passphrase: keep both, and run the same command again")
            .or_fail(Kind::File)?;
    }
    print(&found, file, drawn, json)?;
    let Some(config) = config else {
        return Ok(());
    };
    for other in others(&config.identity_keystore, &found) {
        tell!(
            "warning: {} is not changed. If it has the old passphrase, run the command again and name it too",
            other.display()
        );
    }
    Ok(())
}

/// A validator that runs seals its next share with the passphrase that it started with.
fn require_stopped(config: &Config) -> Result<(), Failure> {
    let (directory, admin) = (config.data_dir.display(), &config.listen.admin);
    let runs = database::in_use(&config.data_dir)
        .with_context(|| format!("cannot look into {directory}"))
        .or_fail(Kind::File)?;
    // One that stands by has no store open. Where nobody can listen, nobody does.
    let error = if runs {
        anyhow!("a validator runs on {directory}: stop it first")
    } else if net::is_free(admin).is_ok_and(|is_free| !is_free) {
        anyhow!(
            "somebody listens on {admin}, as this validator does while it stands by: stop that first"
        )
    } else {
        return Ok(());
    };
    Err(Failure::new(Kind::Busy, error).context(UNCHANGED))
}

/// The identity comes last: until all others have the new passphrase, the validator does not start with it.
fn of_validator(config: &Config) -> Vec<PathBuf> {
    let mut paths = share::places(config);
    let ceremonies = paths.iter().filter_map(|share| Directory::around(share));
    let ceremonies = ceremonies.filter(|directory| directory.enrolment().is_ok());
    let keys: Vec<_> = ceremonies.map(|it| it.member.encryption_keystore).collect();
    paths.extend(keys);
    paths.retain(|path| path.exists() && !keystore::is_erased(path));
    paths.push(config.identity_keystore.clone());
    paths
}

/// Opens each key store with one of the two passphrases. Of several names for one, the last counts.
fn find(
    paths: &[PathBuf],
    old: &Passphrase,
    new: Option<&Passphrase>,
) -> anyhow::Result<Vec<Found>> {
    let mut found: Vec<Found> = Vec::new();
    for named in paths {
        let keystore = Keystore::read(named)?;
        let path = place(named, &keystore)?;
        let already = match new.map(|new| keystore.require_opens(new, &path)) {
            Some(Ok(())) => true,
            Some(Err(KeystoreError::WrongPassphrase { .. })) | None => {
                keystore.require_opens(old, &path)?;
                false
            }
            Some(Err(error)) => return Err(error.into()),
        };
        found.retain(|before| before.path != path);
        found.push(Found {
            path,
            keystore,
            already,
        });
    }
    Ok(found)
}

/// The file that is to be replaced, if whoever opens it by this name can do so afterwards too.
fn place(named: &Path, keystore: &Keystore) -> anyhow::Result<PathBuf> {
    let shown = named.display();
    let failed = || format!("cannot look at {shown}");
    let path = named.canonicalize().with_context(failed)?;
    ensure!(
        !(keystore.is_erasable() && named.is_symlink()),
        "{shown} is a link, and the new sealing key would not lie beside it: name {} instead, in a configuration too",
        path.display()
    );
    let owner = fs::metadata(&path).with_context(failed)?.uid();
    ensure!(
        owner == nix::unistd::geteuid().as_raw(),
        "{shown} belongs to user {owner}, who could not read the new file: run the command as that user"
    );
    Ok(path)
}

/// A file that was just written may not outlast a loss of power, and the key stores would.
fn sync(file: &Path) -> anyhow::Result<()> {
    let failed = || format!("cannot put {} on the disk", file.display());
    // A pipe's passphrase is kept elsewhere.
    if !file.is_file() {
        return Ok(());
    }
    let file = file.canonicalize().with_context(failed)?;
    for path in file.ancestors().take(2) {
        match File::open(path).and_then(|opened| opened.sync_all()) {
            // So is one on a file system that cannot sync.
            Err(error) if error.kind() == std::io::ErrorKind::InvalidInput => {}
            synced => synced.with_context(failed)?,
        }
    }
    Ok(())
}

/// Key stores in the identity's folder and one below that no configuration names: an operator's, or one that was enrolled with.
fn others(identity: &Path, found: &[Found]) -> BTreeSet<PathBuf> {
    let list = |folder: &Path| {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        entries.map(|entry| entry.path()).collect::<Vec<_>>()
    };
    let beside = list(&Path::new(".").join(identity).with_file_name(""));
    let below: Vec<_> = beside.iter().flat_map(|folder| list(folder)).collect();
    let files = beside.iter().chain(&below);
    let files = files.filter(|it| it.is_file() && it.extension().is_some_and(|end| end == "json"));
    let stores = files.filter(|it| Keystore::inspect(it).is_ok_and(|store| !store.is_erased(it)));
    let stores = stores.filter_map(|path| path.canonicalize().ok());
    let others = stores.filter(|path| found.iter().all(|found| found.path != *path));
    others.collect()
}

fn print(found: &[Found], file: &Path, drawn: bool, json: bool) -> Result<(), Failure> {
    let keystores = found.iter().map(|found| ChangedKeystore {
        file: found.path.display().to_string(),
        already: found.already,
    });
    let changed = Changed {
        keystores: keystores.collect(),
        passphrase_file: file.display().to_string(),
        drawn,
    };
    output::print(json, &changed, |changed| {
        let line = |keystore: &ChangedKeystore| {
            let what = if keystore.already {
                "had it"
            } else {
                "changed"
            };
            format!("{what:7}  {}\n", keystore.file)
        };
        let lines: String = changed.keystores.iter().map(line).collect();
        format!(
            "{lines}\nThese open with the passphrase in {} alone: keep a copy of it, and put it where the old one is read.\n\
             Copies of a signing key's key store still open with the old one: replace them.\n",
            changed.passphrase_file
        )
    })?;
    Ok(())
}
