//! `quorate ceremony recover`.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, anyhow};
use quorate_ceremony::{SHARE_FILE, TRANSCRIPT_FILE};
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::transcript;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{keys, output, shell, tell};
use quorate_crypto::pvss::ChunkTable;
use quorate_dkg::Ceremony;
use quorate_dkg::reshare::Ready;
use quorate_types::ValidatorIndex;
use serde::Serialize;

use super::reshare::keep_word;
use crate::args::RecoverArgs;

#[derive(Serialize)]
struct Shown {
    share_keystore: String,
    member: u16,
    name: String,
    share_key: String,
    group_key: String,
}

pub(crate) fn run(args: &RecoverArgs, json: bool) -> Result<(), Failure> {
    let checked = transcript::read_verified(&args.transcript)?;
    let public = keys::encryption_public(&args.encryption_keystore).or_fail(Kind::File)?;
    let found = &checked.transcript;
    let members = &found.definition.members;
    let position = members
        .iter()
        .position(|member| member.encryption_key == public)
        .ok_or_else(|| {
            anyhow!(
                "{} is no encryption key of the ceremony of {}",
                args.encryption_keystore.display(),
                args.transcript.display()
            )
        })
        .or_fail(Kind::File)?;
    let me = ValidatorIndex(u16::try_from(position).unwrap_or(u16::MAX));
    let passphrase = args
        .passphrase
        .open_beside(&args.encryption_keystore)
        .or_fail(Kind::File)?;
    let secret = keys::encryption(&args.encryption_keystore, &passphrase).or_fail(Kind::File)?;
    let share = checked
        .verified
        .recover_share(&secret, me, &ChunkTable::new())
        .context("the share cannot be computed: keep all files and report it")
        .or_fail(Kind::Unverified)?;
    let ceremony = checked.verified.ceremony();
    let is_prepared = prepare(args, ceremony).or_fail(Kind::File)?;
    let file = args.out.join(SHARE_FILE);
    let is_taken = file.exists();
    let sealed = keys::seal_share(&share, &file, &passphrase, args.scrypt.cost());
    sealed.or_fail(Kind::File).map_err(|failure| {
        let advice = format!("Move {} away, or give another --out.", file.display());
        if is_taken {
            failure.advise(advice)
        } else {
            failure
        }
    })?;
    if ceremony.is_reshare() {
        let transcript = found.hash();
        let word = Ready {
            ceremony: ceremony.id(),
            transcript,
            member: me,
            share: share.sign_share(&ceremony.completion_message(&transcript)),
        };
        // The key may lie in a backup that cannot be written to.
        if let Err(error) = keep_word(&args.encryption_keystore, &word) {
            tell!("warning: `reshare abandon` will not know of this share: {error}");
        }
    }
    // Commands that take the directory look for it there.
    let copy = args.out.join(TRANSCRIPT_FILE);
    if !copy.exists() {
        transcript::write(found, &copy).or_fail(Kind::File)?;
    }
    let shown = Shown {
        share_keystore: file.display().to_string(),
        member: me.0,
        name: members[position].name.clone(),
        share_key: share.public_key().to_hex(),
        group_key: found.keys.group.to_hex(),
    };
    output::print(json, &shown, |shown| {
        let mut text = output::list([
            ("share", shown.share_keystore.clone()),
            ("member", format!("{}, {}", shown.member, shown.name)),
            ("share key", shown.share_key.clone()),
            ("group key", shown.group_key.clone()),
        ]);
        if is_prepared && !ceremony.is_reshare() {
            let dir = args.out.display().to_string();
            let write = shell::command(["config", "new", "--ceremony", &dir]);
            text.push_str(&format!(
                "If its validator has no configuration yet:\n  {write}\n"
            ));
        }
        text
    })?;
    Ok(())
}

/// Lets the directory know its ceremony, without which `erase` and `reshare abandon` do not take it. Says whether it does.
fn prepare(args: &RecoverArgs, ceremony: &Ceremony) -> anyhow::Result<bool> {
    let out = &args.out;
    let is_empty = std::fs::read_dir(out).is_ok_and(|mut files| files.next().is_none());
    let make_private = || std::fs::set_permissions(out, Permissions::from_mode(0o700)).is_ok();
    if !out.exists() || (is_empty && make_private()) {
        return Directory::prepare(out, ceremony, None, &args.encryption_keystore).map(|()| true);
    }
    let is_own = Directory::open(out).is_ok_and(|found| found.ceremony.id() == ceremony.id());
    if out.is_dir() && !is_own {
        tell!(
            "warning: `ceremony erase` and `reshare abandon` will not take {}, which is not this ceremony's directory. For them, recover \
             into a new one, and delete {SHARE_FILE} and its sealing key here",
            out.display()
        );
    }
    Ok(is_own)
}
