//! `reshare abandon`.

use std::path::{Path, PathBuf};

use anyhow::{anyhow, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, tell};
use quorate_dkg::Ceremony;
use quorate_files::{keystore, seat};
use quorate_node::started;
use serde::Serialize;

use super::ready;
use super::replay::begin;
use crate::args::AbandonArgs;
use crate::ceremony::define;

#[derive(Serialize)]
struct Shown {
    member: u16,
    name: String,
    encryption_keystore: String,
    share_keystore: Option<String>,
}

/// The share goes first: while the encryption key is there, the command can be run again.
pub(crate) fn run(args: &AbandonArgs, json: bool) -> Result<(), Failure> {
    let ceremony = define::read(&args.definition)?;
    begin(ceremony.clone(), &args.definition)?;
    let me = ready::member(&ceremony, &args.encryption_keystore).or_fail(Kind::File)?;
    require_no_other(&args.encryption_keystore, &ceremony).or_fail(Kind::File)?;
    let share = args.dir.as_deref().map(|dir| share(args, dir, &ceremony));
    // `reshare ready` may have been killed before it had sealed one.
    let share = share
        .transpose()
        .or_fail(Kind::File)?
        .filter(|it| it.exists());
    if share.is_none() && ready::kept(&args.encryption_keystore, &ceremony.id()).exists() {
        let error = anyhow!(
            "nothing was erased: this member said that it is ready, so the hand-over may have come to its end. If it did \
             not, name the directory with the share as well: --dir"
        );
        return Err(Failure::new(Kind::File, error));
    }
    for path in share.iter().chain([&args.encryption_keystore]) {
        if !keystore::erase(path).or_fail(Kind::File)? {
            tell!(
                "warning: no sealing key lies beside {}: it was destroyed before, unless this is a copy of the key store",
                path.display()
            );
        }
    }
    let shown = Shown {
        member: me.0,
        name: ceremony.definition().members[me.position()].name.clone(),
        encryption_keystore: args.encryption_keystore.display().to_string(),
        share_keystore: share.map(|path| path.display().to_string()),
    };
    output::print(json, &shown, |shown| {
        let share = shown.share_keystore.as_ref();
        let share = share.map_or_else(String::new, |share| format!(" and {share}"));
        format!(
            "the sealing key of {}{share} is destroyed: member {}, {}, has nothing of this resharing any more\n",
            shown.encryption_keystore, shown.member, shown.name
        )
    })?;
    Ok(())
}

/// The share that `reshare ready` put into a directory.
fn share(args: &AbandonArgs, dir: &Path, ceremony: &Ceremony) -> anyhow::Result<PathBuf> {
    ensure!(
        dir.exists(),
        "nothing was erased: there is no {}. A member that has not run `reshare ready` leaves --dir out",
        dir.display()
    );
    let directory = Directory::open(dir)?;
    ensure!(
        directory.ceremony.id() == ceremony.id(),
        "nothing was erased: {} is of another ceremony",
        dir.display()
    );
    require_no_seat(&directory.share())?;
    // This command takes the share first. Only `ceremony erase` leaves it without the encryption key, and that has seen the certificate.
    let is_finished =
        directory.transcript().exists() || keystore::is_erased(&args.encryption_keystore);
    ensure!(
        args.finished || !is_finished || keystore::is_erased(&directory.share()),
        "nothing was erased: this resharing has come to its end, and {} may be all that this member has of the key. If it is given \
         up all the same, and the old committee has not erased its shares, say so: --finished",
        directory.share().display()
    );
    Ok(directory.share())
}

/// Requires that no chain has gone over to a share, or may still do so.
fn require_no_seat(share: &Path) -> anyhow::Result<()> {
    let shown = share.display();
    ensure!(
        started::needed(share).is_none(),
        "nothing was erased: a validator sits with {shown}, so this resharing cannot be given up any more"
    );
    ensure!(
        !seat::is_taken(share),
        "nothing was erased: this member has signed `epoch seat`, and a chain that goes over to erased shares stops for good. Under \
         rules 1 that cannot be taken back. Under later ones, all who signed delete their word, here {shown}.seat, and wait until \
         `quorate epoch status` shows the old epoch and no consent, which lasts 10,000 heights"
    );
    Ok(())
}

/// Requires that an encryption key has given no share in another resharing alone, which would stay.
fn require_no_other(encryption: &Path, ceremony: &Ceremony) -> anyhow::Result<()> {
    let words = ready::all_kept(encryption)?;
    match words.first() {
        Some(other) if !words.contains(&ready::kept(encryption, &ceremony.id())) => Err(anyhow!(
            "nothing was erased: with {} this member is ready in another resharing, by {}: give that one's definition. If that \
             file is of an earlier key in the same place, remove it",
            encryption.display(),
            other.display()
        )),
        _ => Ok(()),
    }
}
