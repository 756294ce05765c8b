//! `quorate ceremony join`.

use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_ceremony::CeremonySecrets;
use quorate_console::ceremony::directory::Directory;
use quorate_console::ceremony::fingerprint::fingerprint;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::{output, shell};
use quorate_dkg::Ceremony;
use quorate_files::keystore::Passphrase;
use quorate_types::{CeremonyId, ValidatorIndex};
use serde::Serialize;

use super::define;
use super::shown::ShownDefinition;
use crate::args::JoinArgs;

#[derive(Serialize)]
struct Shown {
    dir: String,
    member: u16,
    #[serde(flatten)]
    definition: ShownDefinition,
}

/// What a member joins with.
pub(super) struct Joining<'a> {
    pub(super) definition: &'a Path,
    pub(super) identity: &'a Path,
    pub(super) encryption: &'a Path,
    pub(super) dir: &'a Path,
    /// How the ceremony's id begins, if it was read out.
    pub(super) expect: Option<&'a str>,
}

/// A member that has joined.
pub(super) struct Joined {
    pub(super) ceremony: Ceremony,
    pub(super) member: ValidatorIndex,
    pub(super) secrets: CeremonySecrets,
}

impl Joining<'_> {
    /// Prepares the directory. Everything is checked before anything is written.
    pub(super) fn join(&self, passphrase: Passphrase) -> Result<Joined, Failure> {
        let ceremony = define::read(self.definition)?;
        let (member, secrets) = self.check(&ceremony, passphrase).or_fail(Kind::File)?;
        Directory::prepare(self.dir, &ceremony, Some(self.identity), self.encryption)
            .or_fail(Kind::File)?;
        Ok(Joined {
            ceremony,
            member,
            secrets,
        })
    }

    fn check(
        &self,
        ceremony: &Ceremony,
        passphrase: Passphrase,
    ) -> anyhow::Result<(ValidatorIndex, CeremonySecrets)> {
        let file = self.definition.display();
        if let Some(expected) = self.expect {
            ensure!(
                ceremony.id().to_hex().starts_with(expected),
                "{file} is ceremony {}, not the expected {expected}: get the organiser's file again, and find out who \
             changed it",
                fingerprint(&ceremony.id())
            );
        }
        ensure!(
            !ceremony.is_reshare(),
            "{file} is a resharing, which works by files: see `quorate ceremony reshare --help`"
        );
        let identity = keys::identity(self.identity, &passphrase)?;
        let me = ceremony.index_of(&identity.public()).ok_or_else(|| {
            anyhow!(
                "{} is the identity {}, which is no member in {file}",
                self.identity.display(),
                identity.public().to_hex()
            )
        })?;
        let enrolled = ceremony.definition().members.get(me.position());
        let enrolled = enrolled.context("the member has no enrolment")?;
        let encryption = keys::encryption(self.encryption, &passphrase)?;
        ensure!(
            encryption.public() == enrolled.encryption_key,
            "{} is not the encryption key that {} enrolled with. After enrolling again in another directory, name that one's: \
             `quorate ceremony join --encryption-keystore FILE ...`, then `ceremony run` without --definition",
            self.encryption.display(),
            enrolled.name
        );
        let secrets = CeremonySecrets {
            identity,
            encryption,
            passphrase,
        };
        Ok((me, secrets))
    }
}

/// The digits of `--expect`, if it is given. They are read out in groups, which a shell hands over one by one unless they are quoted.
pub(super) fn expected(groups: &[String]) -> Result<Option<String>, Failure> {
    if groups.is_empty() {
        return Ok(None);
    }
    let digits: String = groups.concat().split_whitespace().collect();
    let hexadecimal = digits.chars().all(|c| c.is_ascii_hexdigit());
    if hexadecimal && (16..=CeremonyId::LENGTH * 2).contains(&digits.len()) {
        return Ok(Some(digits.to_lowercase()));
    }
    let error = anyhow!("--expect: a ceremony's id begins with 16 to 64 hexadecimal digits");
    Err(Failure::new(Kind::Usage, error))
}

pub(crate) fn run(args: &JoinArgs, json: bool) -> Result<(), Failure> {
    let expect = expected(&args.expect)?;
    let joining = Joining {
        definition: &args.definition,
        identity: &args.identity_keystore,
        encryption: &args.encryption_keystore,
        dir: &args.dir,
        expect: expect.as_deref(),
    };
    let passphrase = args.passphrase.open_beside(joining.identity);
    let joined = joining.join(passphrase.or_fail(Kind::File)?)?;
    let shown = Shown {
        dir: args.dir.display().to_string(),
        member: joined.member.0,
        definition: ShownDefinition::new(&args.definition, &joined.ceremony),
    };
    output::print(json, &shown, |shown| {
        format!(
            "{}\nYou are member {}. Compare the id with the others, then: {}\n",
            shown.definition.text(),
            shown.member,
            shell::command(["ceremony", "run", "--dir", &shown.dir])
        )
    })?;
    Ok(())
}
