//! `quorate ceremony erase` and `reshare erase`: secrets that must go are destroyed by way of their sealing keys.

use std::ffi::OsStr;
use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{keys, output, shell, tell};
use quorate_dkg::{Purpose, Transcript};
use quorate_files::keystore::{self, Keystore, PublicKey, is_erased};
use quorate_node::started;
use serde::Serialize;

use crate::args::{EraseArgs, EraseOldArgs};

#[derive(Serialize)]
struct Shown {
    erased: String,
    /// Whether an earlier run destroyed it.
    already: bool,
}

/// Why an encryption key stays whose share does not open.
const NO_SHARE: &str = "the share's sealing key is gone, and only the encryption key brings the share back (`ceremony recover`). If a \
                        resharing has replaced it, give that one's transcript with --transcript";

/// What to do when the encryption key is not found.
const MOVED: &str = "the directory names its key stores by their places: after a move, `ceremony join` or `reshare ready` again";

/// Destroys the encryption key of a ceremony, after the share that it gave was opened and compared, or has served and is erased.
pub(crate) fn run(args: &EraseArgs, json: bool) -> Result<(), Failure> {
    let directory = Directory::open(&args.dir).or_fail(Kind::File)?;
    let named = directory.member.encryption_keystore.clone();
    let directory = directory.with_key_at_hand();
    let given = args.transcript.clone();
    let file = given.unwrap_or_else(|| directory.transcript());
    if !file.exists() {
        let advice = match directory.ceremony.is_reshare() {
            true => "Copy the one there that `reshare finish` wrote, or name it with --transcript",
            false => "Run the ceremony to its end; if it is done, give the --dir that it ran with",
        };
        let error = anyhow!(
            "there is no {}: without a verified transcript the encryption key is still needed. {advice}",
            file.display()
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let checked = transcript::read_verified(&file)?;
    let (share, found) = (directory.share(), &checked.transcript);
    let is_own = found.definition == *directory.ceremony.definition();
    let is_safe = match is_erased(&share) {
        // A committee that changes by itself leaves no transcript.
        true if is_own && started::is_released(&share) => require_gave(&directory, found),
        true => require_handed_over(&share, found, &file)
            .context(NO_SHARE)
            .and_then(|member| require_spent_key(&directory, member, found))
            .and_then(|()| require_unused(&share)),
        false => require_safe_share(args, &directory, found),
    };
    is_safe.context("nothing was erased").or_fail(Kind::File)?;
    erase(&directory.member.encryption_keystore, json)?;
    if !named.exists() {
        tell!(
            "warning: the directory names {}, which is not here. If this folder is a copy, the original still opens: erase that too",
            named.display()
        );
    }
    if let Some(copy) = directory.open_key_beside() {
        tell!(
            "warning: {} is a copy of it that still opens. Run this again, which erases that one too",
            copy.display()
        );
    }
    Ok(())
}

/// Requires that the key store which a directory names still has this member's key of its ceremony, and that a later one has no use for it.
fn require_spent_key(
    directory: &Directory,
    member: usize,
    later: &Transcript,
) -> anyhow::Result<()> {
    let path = &directory.member.encryption_keystore;
    let key = keys::encryption_public(path).context(MOVED)?;
    let own = directory.ceremony.definition().members.get(member);
    ensure!(
        own.is_some_and(|own| own.encryption_key == key),
        "{} is not the key that gave this share",
        path.display()
    );
    let mut members = later.definition.members.iter();
    ensure!(
        members.all(|member| member.encryption_key != key),
        "the resharing encrypts to the same key: give the directory of its share"
    );
    Ok(())
}

/// Requires that the share that a transcript gives this member is in the directory, and opens.
fn require_safe_share(
    args: &EraseArgs,
    directory: &Directory,
    found: &Transcript,
) -> anyhow::Result<()> {
    ensure!(
        found.definition == *directory.ceremony.definition(),
        "the transcript is that of another ceremony"
    );
    let me = member_in(found, directory)?;
    let member = &directory.member;
    let beside = member.identity_keystore.as_ref();
    let beside = beside.unwrap_or(&member.encryption_keystore);
    let passphrase = args.passphrase.open_beside(beside)?;
    let share = directory.share();
    let opened = keys::share(&share, &passphrase)?;
    let wanted = found.keys.shares.get(me);
    let wanted = wanted.context("the transcript has no key of this member")?;
    keys::require_share(opened.public_key(), *wanted, &share)
}

/// Requires that the encryption key which a directory names is the one that gave its share, which need not open.
fn require_gave(directory: &Directory, found: &Transcript) -> anyhow::Result<()> {
    let wanted = found.keys.shares.get(member_in(found, directory)?);
    let share = Keystore::inspect(&directory.share())?.public();
    ensure!(
        wanted.is_some_and(|wanted| share == PublicKey::Share(*wanted)),
        "{} is not the key that gave this share",
        directory.member.encryption_keystore.display()
    );
    Ok(())
}

/// Which member of a ceremony has the encryption key that a directory names.
fn member_in(found: &Transcript, directory: &Directory) -> anyhow::Result<usize> {
    let public = keys::encryption_public(&directory.member.encryption_keystore).context(MOVED)?;
    let mut members = found.definition.members.iter();
    let me = members.position(|member| member.encryption_key == public);
    me.context("the encryption key is no member's")
}

/// Destroys an old share, after the certificate of the hand-over was verified.
pub(crate) fn old_share(args: &EraseOldArgs, json: bool) -> Result<(), Failure> {
    let checked = transcript::read_verified(&args.transcript)?;
    let share = &args.share_keystore;
    require_handed_over(share, &checked.transcript, &args.transcript)
        .and_then(|_| require_unused(share))
        .context("nothing was erased")
        .or_fail(Kind::File)?;
    erase(share, json)?;
    warn_of_encryption_key(share, &args.transcript);
    Ok(())
}

/// A share is not gone while the key is there that it was encrypted to.
fn warn_of_encryption_key(share: &Path, transcript: &Path) {
    let Some(directory) = Directory::around(share) else {
        return;
    };
    let named = &directory.member.encryption_keystore;
    if !named.exists() {
        tell!(
            "warning: there is no {}. If it has moved and is not erased, it still gives this share back",
            named.display()
        );
    }
    let directory = directory.with_key_at_hand();
    let key = &directory.member.encryption_keystore;
    if directory.enrolment().is_ok() && !is_erased(key) {
        let words = ["ceremony", "erase", "--dir"].map(OsStr::new);
        let files = [
            directory.path.as_os_str(),
            OsStr::new("--transcript"),
            transcript.as_os_str(),
        ];
        tell!(
            "warning: {} still gives this share back. Erase it too:\n  {}",
            key.display(),
            shell::command(words.into_iter().chain(files))
        );
    }
}

/// Requires that the transcript in `file` is that of the resharing which has replaced a share, and says which member's that was.
fn require_handed_over(path: &Path, found: &Transcript, file: &Path) -> anyhow::Result<usize> {
    let (share, transcript) = (path.display(), file.display());
    let Purpose::Reshare { previous } = &found.definition.purpose else {
        return Err(anyhow!(
            "{transcript} hands nothing over: it is the transcript of a new key"
        ));
    };
    let PublicKey::Share(key) = Keystore::inspect(path)?.public() else {
        return Err(anyhow!("{share} holds no share"));
    };
    let mut members = previous.members.iter();
    let member = members.position(|member| member.share_key == key);
    member.with_context(|| {
        format!("{share} is no share that {transcript} handed over: perhaps it is the new one, or an older one")
    })
}

/// Requires that no validator sits with a share: without it none can start.
fn require_unused(share: &Path) -> anyhow::Result<()> {
    let Some(mark) = started::needed(share) else {
        return Ok(());
    };
    Err(anyhow!(
        "a validator sits with {}, by {}: hand the chain over first (quorate epoch turn). Once the validator goes on with its \
         next share, or has left, this one can be erased; if it was off meanwhile, start it",
        share.display(),
        mark.display()
    ))
}

fn erase(path: &Path, json: bool) -> Result<(), Failure> {
    let already = !keystore::erase(path).or_fail(Kind::File)?;
    let shown = Shown {
        erased: path.display().to_string(),
        already,
    };
    output::print(json, &shown, |shown| {
        let path = &shown.erased;
        match shown.already {
            true => format!(
                "no sealing key lies beside {path}: it was destroyed before, unless this is a copy of the key store\n"
            ),
            false => {
                format!("the sealing key of {path} is destroyed: nobody can open it any more\n")
            }
        }
    })?;
    Ok(())
}
