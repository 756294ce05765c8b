//! `quorate keys passphrase`.

mod validator;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, shell};
use quorate_files::keystore::{self, Keystore, KeystoreError, Passphrase};
use quorate_node::random;
use serde::Serialize;

use self::validator::Validator;
use crate::args::NewPassphraseArgs;
use crate::identity_lock::IdentityLock;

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
    let validators = args.config.iter().map(|file| Validator::read(file));
    let validators = validators.collect::<Result<Vec<_>, _>>()?;
    let _locks = lock(&validators, &args.keystores).map_err(|busy| busy.context(UNCHANGED))?;
    let old = match validators.first() {
        Some(first) => args.passphrase.open_or(first.passphrase_file()),
        None => args.passphrase.open_beside(&args.keystores[0]),
    };
    let old = old.or_fail(Kind::File)?;
    let file = &args.new_passphrase_file;
    let given = file.exists().then(|| read_new(file)).transpose();
    let given = given.context(UNCHANGED).or_fail(Kind::File)?;
    let found = validator::keystores(&validators, &args.keystores)
        .and_then(|paths| find(&paths, &old, given.as_ref()))
        .and_then(|found| require_none_left(&validators, &found, &old).map(|()| found));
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
    let configured = validators.iter().filter_map(Validator::passphrase_file);
    print(&found, file, drawn, &configured.collect(), json)
}

/// A key store's first line, `{`, would pass for a passphrase.
fn read_new(file: &Path) -> anyhow::Result<Passphrase> {
    // A pipe can be read once.
    ensure!(
        !(file.is_file() && Keystore::inspect(file).is_ok()),
        "{} is a key store: --new-passphrase-file names the file with the new passphrase",
        file.display()
    );
    Ok(Passphrase::from_file(file)?)
}

/// Locks each key store once that may be a validator's identity.
fn lock(validators: &[Validator], named: &[PathBuf]) -> Result<Vec<IdentityLock>, Failure> {
    let paths = validators.iter().map(Validator::identity);
    let paths = paths.chain(named.iter().map(PathBuf::as_path));
    let paths: BTreeSet<_> = paths.filter_map(|path| path.canonicalize().ok()).collect();
    paths
        .iter()
        .map(|path| IdentityLock::to_change(path))
        .collect()
}

/// The old passphrase is about to be thrown away: nothing near a validator may still need it.
fn require_none_left(
    validators: &[Validator],
    found: &[Found],
    old: &Passphrase,
) -> anyhow::Result<()> {
    let near: BTreeSet<_> = validators.iter().flat_map(Validator::near).collect();
    let opens =
        |path: &Path| Keystore::inspect(path).is_ok_and(|it| it.require_opens(old, path).is_ok());
    let left = near
        .iter()
        .filter(|path| found.iter().all(|found| found.path != **path));
    let left: Vec<_> = left.filter(|path| opens(path)).map(shell::quoted).collect();
    ensure!(
        left.is_empty(),
        "these have the old passphrase too: name them as well, or the --config of the validator that uses them: {}",
        left.join(" ")
    );
    Ok(())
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
            Some(Ok(())) => {
                ensure!(
                    keystore.require_opens(old, &path).is_err(),
                    "the new passphrase is the old one: is its file left from the last change?"
                );
                true
            }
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
    if let Some(copy) = keystore::copy_beside(&path, keystore) {
        bail!(
            "{shown} and {} have one sealing key, and only one of them would open afterwards: delete the one that is not used",
            copy.display()
        );
    }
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

fn print(
    found: &[Found],
    file: &Path,
    drawn: bool,
    configured: &BTreeSet<&Path>,
    json: bool,
) -> Result<(), Failure> {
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
        let read_from = |file: &&Path| {
            let file = file.display();
            format!(
                "passphrase_file is {file}: replace that, or name another if others share it.\n"
            )
        };
        let read_from: String = configured.iter().map(read_from).collect();
        format!(
            "{lines}\nThese open with the passphrase in {} alone: keep a copy of it.\n{read_from}\
             Copies of a signing key's key store still open with the old one: replace them.\n",
            changed.passphrase_file
        )
    })?;
    Ok(())
}
