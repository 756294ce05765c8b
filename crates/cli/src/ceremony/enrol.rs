//! `quorate ceremony enrol`.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::{output, shell};
use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_dkg::Enrolment;
use quorate_files::ceremony_file;
use quorate_files::keystore::{Keystore, KeystoreError, Passphrase};
use quorate_node::random;
use serde::Serialize;

use super::shown::ShownMember;
use crate::args::{EnrolArgs, PASSPHRASE};

#[derive(Serialize)]
struct Shown {
    enrolment: String,
    encryption_keystore: String,
    /// Key store of the identity, and the passphrase's file, if they were made here.
    #[serde(skip_serializing_if = "Option::is_none")]
    made_identity: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    made_passphrase: Option<String>,
    #[serde(flatten)]
    member: ShownMember,
}

/// Who enrols.
struct Enrolling {
    identity: IdentitySecret,
    passphrase: Passphrase,
    /// Key store and passphrase, if they are new.
    made: (Option<PathBuf>, Option<PathBuf>),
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
            "{} exists already: an encryption key serves one ceremony; choose another directory for the next one",
            file.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    let enrolling = Enrolling::find(args).or_fail(Kind::File)?;
    let enrolment = enrol(args, &enrolling, &keystore).or_fail(Kind::File)?;
    ceremony_file::write_enrolment(&enrolment, &file).or_fail(Kind::File)?;
    let (made_identity, made_passphrase) = enrolling.made;
    let display = |path: PathBuf| {
        path.strip_prefix(".")
            .unwrap_or(&path)
            .display()
            .to_string()
    };
    let shown = Shown {
        made_identity: made_identity.map(display),
        made_passphrase: made_passphrase.map(display),
        enrolment: display(file),
        encryption_keystore: display(keystore),
        member: ShownMember::new(None, &enrolment),
    };
    output::print(json, &shown, |shown| {
        let mut text = format!(
            "{}\n{} is for the organiser. {} and its sealing key stay with you: leave the sealing key out of backups.\n",
            shown.member.text(),
            shown.enrolment,
            shown.encryption_keystore
        );
        if let Some(identity) = &shown.made_identity {
            text.push_str(&format!(
                "{identity} is new. It lasts as long as the validator: keep a copy of it and, in another place, one of what opens it.\n"
            ));
        }
        if let Some(passphrase) = &shown.made_passphrase {
            text.push_str(&format!(
                "{passphrase} opens both. Nobody else may read it.\n"
            ));
        }
        text
    })?;
    Ok(())
}

impl Enrolling {
    /// The identity that the command line names; without one, that of the directory, which is made if it is not there. A passphrase
    /// is made for a new identity alone, and only where none is named.
    fn find(args: &EnrolArgs) -> anyhow::Result<Self> {
        let usual = args.out.join("identity.json");
        let keystore = args.identity_keystore.as_ref().unwrap_or(&usual);
        let is_new = args.identity_keystore.is_none() && !usual.exists();
        let mut rng = random::generator();
        let (passphrase, file) = match args.passphrase.open_beside(keystore) {
            Err(KeystoreError::NoPassphrase) if is_new => {
                let file = keystore.with_file_name(PASSPHRASE);
                (Passphrase::create(&file, &mut rng)?, Some(file))
            }
            found => (found?, None),
        };
        if !is_new {
            return Ok(Self {
                identity: keys::identity(keystore, &passphrase)?,
                passphrase,
                made: (None, file),
            });
        }
        let identity = IdentitySecret::generate(&mut rng);
        Keystore::seal_identity(&identity, &passphrase, args.scrypt.cost(), &mut rng)
            .write_new(keystore)?;
        Ok(Self {
            identity,
            passphrase,
            made: (Some(usual), file),
        })
    }
}

fn enrol(args: &EnrolArgs, who: &Enrolling, keystore: &Path) -> anyhow::Result<Enrolment> {
    let encryption = encryption_key(args, keystore, &who.passphrase)?;
    let (name, address) = (args.name.clone(), args.address.clone());
    let mut rng = random::generator();
    Enrolment::new(&who.identity, &encryption, name, address, &mut rng)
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
