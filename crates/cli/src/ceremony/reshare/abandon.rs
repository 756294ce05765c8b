//! `reshare abandon`.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use quorate_console::ceremony::directory::Directory;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_dkg::Ceremony;
use quorate_files::keystore;
use serde::Serialize;

use super::ready;
use super::replay::begin;
use crate::args::AbandonArgs;
use crate::ceremony::{define, erase};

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
    let share = args.dir.as_deref().map(|dir| share(dir, &ceremony));
    let share = share.transpose().or_fail(Kind::File)?;
    if share.is_none() && ready::kept(&args.encryption_keystore, &ceremony.id()).exists() {
        let error = anyhow!(
            "nothing was erased: this member said that it is ready, so the hand-over may have come to its end. If it did \
             not, name the directory with the share as well: --dir"
        );
        return Err(Failure::new(Kind::File, error));
    }
    for path in share.iter().chain([&args.encryption_keystore]) {
        keystore::erase(path).or_fail(Kind::File)?;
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
fn share(dir: &Path, ceremony: &Ceremony) -> anyhow::Result<PathBuf> {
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
    erase::require_unused(&directory.share()).context("nothing was erased")?;
    Ok(directory.share())
}
