//! `quorate ceremony enrol`.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::{output, shell};
use quorate_crypto::pvss::EncryptionSecret;
use quorate_dkg::Enrolment;
use quorate_files::ceremony_file;
use quorate_files::keystore::{Keystore, Passphrase};
use quorate_node::random;
use serde::Serialize;

use super::shown::ShownMember;
use crate::args::EnrolArgs;
use crate::identity::{self, Identity, Made};

#[derive(Serialize)]
struct Shown {
    enrolment: String,
    encryption_keystore: String,
    #[serde(flatten)]
    made: Made,
    #[serde(flatten)]
    member: ShownMember,
}

/// The encryption key is on the disk before the enrolment that promises it; a run that was killed between the two is
/// finished by the next.
pub(crate) fn run(args: &EnrolArgs, json: bool) -> Result<(), Failure> {
    let keystore = args.out.join("encryption.json");
    let file = args.out.join("enrolment.json");
    if !args.out.is_dir() {
        let (out, quoted) = (args.out.display(), shell::quoted(&args.out));
        let error = anyhow!("there is no directory {out}: create it first (mkdir -p {quoted})");
        return Err(Failure::new(Kind::File, error));
    }
    if file.exists() {
        let error = anyhow!(
            "{} exists already, and stays as it is: it is for the organiser. To correct its name or address before a ceremony runs, \
             remove it and enrol again. An encryption key serves one ceremony: for the next one enrol in another directory (--out DIR), \
             and keep your identity with --identity-keystore FILE",
            file.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    let named = args.identity_keystore.as_deref();
    let own = Identity::find(named, &args.out, &args.passphrase, &args.scrypt);
    let own = own.or_fail(Kind::File)?;
    let enrolment = enrol(args, &own, &keystore).or_fail(Kind::File)?;
    ceremony_file::write_enrolment(&enrolment, &file).or_fail(Kind::File)?;
    let shown = Shown {
        enrolment: identity::shown(&file),
        encryption_keystore: identity::shown(&keystore),
        made: own.made,
        member: ShownMember::new(None, &enrolment),
    };
    output::print(json, &shown, |shown| {
        format!(
            "{}\n{} is for the organiser. {} and its sealing key stay with you: leave the sealing key out of backups.\n{}",
            shown.member.text(),
            shown.enrolment,
            shown.encryption_keystore,
            shown.made.text()
        )
    })?;
    Ok(())
}

fn enrol(args: &EnrolArgs, who: &Identity, keystore: &Path) -> anyhow::Result<Enrolment> {
    let encryption = encryption_key(args, keystore, &who.passphrase)?;
    let (name, address) = (args.name.clone(), args.address.clone());
    let mut rng = random::generator();
    Enrolment::new(&who.secret, &encryption, name, address, &mut rng)
        .context("this cannot be enrolled")
}

fn encryption_key(
    args: &EnrolArgs,
    keystore: &Path,
    passphrase: &Passphrase,
) -> anyhow::Result<EncryptionSecret> {
    if keystore.exists() {
        return keys::encryption(keystore, passphrase);
    }
    let mut rng = random::generator();
    let secret = EncryptionSecret::generate(&mut rng);
    Keystore::create_encryption(&secret, keystore, passphrase, args.scrypt.cost(), &mut rng)?;
    Ok(secret)
}
