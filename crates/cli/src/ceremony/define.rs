//! `quorate ceremony new`, `show` and `reshare new`: definitions.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::keys;
use quorate_console::output;
use quorate_dkg::{Ceremony, ChainPlan, Definition, Enrolment, Purpose};
use quorate_files::address::check_reachable;
use quorate_files::ceremony_file::{self, CeremonyFile};
use quorate_types::ThresholdKey;

use super::shown::{ShownDefinition, ShownMember};
use crate::args::{ChainArgs, NewArgs};
use crate::commands::genesis;

/// Makes the definition of a fresh key, with what its chain begins with if that is given.
pub(crate) fn new(args: &NewArgs, chain: Option<&ChainArgs>, json: bool) -> Result<(), Failure> {
    let purpose = match chain.map(genesis::plan).transpose().or_fail(Kind::File)? {
        Some(plan) => Purpose::Chain {
            plan: Box::new(plan),
        },
        None => Purpose::Genesis,
    };
    run(args, purpose, json)
}

/// Makes a definition.
pub(crate) fn run(args: &NewArgs, purpose: Purpose, json: bool) -> Result<(), Failure> {
    let ceremony = define(args, purpose).or_fail(Kind::File)?;
    ceremony_file::write_definition(ceremony.definition(), &args.out).or_fail(Kind::File)?;
    print(&args.out, &ceremony, json)
}

fn define(args: &NewArgs, purpose: Purpose) -> anyhow::Result<Ceremony> {
    let mut members = Vec::new();
    for path in &args.members {
        members.push(read_enrolment(path)?);
    }
    let passphrase = args.passphrase.open_beside(&args.organiser_keystore)?;
    let organiser = keys::identity(&args.organiser_keystore, &passphrase)?;
    let definition = Definition::sign(
        args.name.clone(),
        purpose,
        args.attempt,
        args.quorum,
        members,
        &organiser,
    );
    let ceremony = Ceremony::new(definition).context("this makes no ceremony")?;
    require_own_addresses(&ceremony.definition().members)?;
    if let Purpose::Chain { plan } = &ceremony.definition().purpose {
        let nobody = ThresholdKey([0; ThresholdKey::LENGTH]);
        let genesis = ChainPlan::clone(plan).genesis(args.name.clone(), 0, nobody, Vec::new());
        genesis::check_market(&genesis)?;
        genesis::warn_of_slips(&genesis);
    }
    Ok(ceremony)
}

/// Mistakes that the definition's rules allow and people make: a member at no address, and two at one.
fn require_own_addresses(members: &[Enrolment]) -> anyhow::Result<()> {
    let mut seen = BTreeMap::new();
    for member in members {
        check_reachable(&member.address)
            .with_context(|| format!("the address of {}, {}", member.name, member.address))?;
        if let Some(other) = seen.insert(&member.address, &member.name) {
            let (name, address) = (&member.name, &member.address);
            bail!(
                "{other} and {name} have the same address {address}: one of them must enrol again"
            );
        }
    }
    Ok(())
}

fn read_enrolment(path: &Path) -> anyhow::Result<Enrolment> {
    let enrolment = ceremony_file::read_enrolment(path)?;
    verify_enrolment(&enrolment, path)?;
    Ok(enrolment)
}

fn verify_enrolment(enrolment: &Enrolment, path: &Path) -> anyhow::Result<()> {
    enrolment
        .verify()
        .with_context(|| format!("{} is refused", path.display()))
}

/// Reads a definition and verifies all of it.
pub(crate) fn read(path: &Path) -> Result<Ceremony, Failure> {
    let definition = ceremony_file::read_definition(path).or_fail(Kind::File)?;
    verify_definition(definition, path)
}

fn verify_definition(definition: Definition, path: &Path) -> Result<Ceremony, Failure> {
    Ceremony::new(definition)
        .with_context(|| format!("{} is refused", path.display()))
        .or_fail(Kind::File)
}

pub(crate) fn show(path: &Path, json: bool) -> Result<(), Failure> {
    match ceremony_file::read_any(path).or_fail(Kind::File)? {
        CeremonyFile::Enrolment(enrolment) => {
            verify_enrolment(&enrolment, path).or_fail(Kind::File)?;
            output::print(json, &ShownMember::new(None, &enrolment), ShownMember::text)?;
            Ok(())
        }
        CeremonyFile::Definition(definition) => {
            print(path, &verify_definition(*definition, path)?, json)
        }
    }
}

fn print(path: &Path, ceremony: &Ceremony, json: bool) -> Result<(), Failure> {
    let shown = ShownDefinition::new(path, ceremony);
    output::print(json, &shown, ShownDefinition::text)?;
    Ok(())
}
