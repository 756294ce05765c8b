//! A certificate in a file, as `--json` prints it.

use std::path::Path;

use anyhow::{Context, anyhow, bail};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::Trust;
use quorate_files::{FileKind, text};
use quorate_light::{LightError, VerifiedHeader};
use quorate_types::{Certificate, Encode, EpochProof, Header, ProofBundle};

use crate::shown::ShownCertificate;

fn read(file: &Path) -> anyhow::Result<ShownCertificate> {
    let name = file.display();
    let unreadable = || format!("cannot read {name}");
    let bytes = std::fs::read(file).with_context(unreadable)?;
    if ProofBundle::from_file(&bytes).is_ok() {
        bail!(
            "{name} is a proof: `quorate proof verify` checks it, and `quorate certificate show --json --height H` gets the certificate of its height"
        );
    }
    let text = text(&bytes).with_context(unreadable)?;
    let certificates = serde_json::Deserializer::from_str(text).into_iter::<ShownCertificate>();
    if certificates.map_while(Result::ok).nth(1).is_some() {
        bail!(
            "{name} has several certificates, and this takes one: put it in a file of its own. \
             Of `quorate certificate follow --json` that is one line"
        );
    }
    serde_json::from_str(text)
        .with_context(|| format!("{name} is not what `quorate certificate show --json` prints"))
        .map_err(|error| FileKind::Certificate.refusal(&bytes, file, error))
}

/// A file that agrees with itself. Its signature is not verified.
pub(super) fn open(file: &Path) -> Result<(ShownCertificate, Certificate), Failure> {
    let shown = read(file).or_fail(Kind::File)?;
    let certificate = shown
        .to_certificate()
        .with_context(|| format!("{}", file.display()))
        .or_fail(Kind::File)?;
    shown
        .agrees_with(&certificate)
        .with_context(|| format!("{}", file.display()))
        .or_fail(Kind::Unverified)?;
    Ok((shown, certificate))
}

/// Verifies the certificate of a file, which comes with this word of a beacon or with none.
pub(super) fn verified(
    file: &Path,
    certificate: &Certificate,
    word: Option<&EpochProof>,
    trust: &Trust,
) -> Result<VerifiedHeader, Failure> {
    let vouched = word.map(Encode::to_bytes).unwrap_or_default();
    let verified = trust.key.verify_bytes(&certificate.to_bytes(), &vouched);
    verified.map_err(|error| unverified(file, error, trust))
}

/// The verified header in a file, which must be of this very chain: a beacon's key verifies those of its shards too.
pub(super) fn own_header(file: &Path, trust: &Trust) -> Result<Header, Failure> {
    let (shown, certificate) = open(file)?;
    let word = shown.to_word().with_context(|| file.display().to_string());
    let word = word.or_fail(Kind::File)?;
    verified(file, &certificate, word.as_ref(), trust)?;
    let (expected, found) = (trust.key.chain(), certificate.header.chain);
    if found != expected {
        let error = LightError::WrongChain { expected, found };
        return Err(unverified(file, error, trust));
    }
    Ok(certificate.header)
}

fn unverified(file: &Path, error: LightError, trust: &Trust) -> Failure {
    let (name, source) = (file.display(), &trust.source);
    let error = match trust.other_shard(&error) {
        Some([own, other]) => anyhow!(
            "{name} names {other} of this network, and {source} is for {own}: give the genesis file of {other}"
        ),
        None => anyhow!(error).context(format!("{name} does not verify")),
    };
    Failure::new(Kind::Unverified, error)
}
