//! A certificate in a file, as `--json` prints it.

use std::path::Path;

use anyhow::{Context, anyhow, bail};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::Trust;
use quorate_files::{FileKind, text};
use quorate_light::{LightError, VerifiedHeader};
use quorate_types::{Certificate, Encode, EpochProof, Header, Height, ProofBundle};
use serde_json::Value;

use crate::shown::ShownCertificate;

fn read(file: &Path) -> Result<Vec<u8>, Failure> {
    let bytes = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()));
    bytes.or_fail(Kind::File)
}

fn parse(file: &Path, bytes: &[u8]) -> anyhow::Result<ShownCertificate> {
    let name = file.display();
    if ProofBundle::from_file(bytes).is_ok() {
        bail!(
            "{name} is a proof: `quorate proof verify` checks it, and `quorate certificate show --json --height H` gets the certificate of its height"
        );
    }
    let text = text(bytes).with_context(|| format!("cannot read {name}"))?;
    let certificates = serde_json::Deserializer::from_str(text).into_iter::<ShownCertificate>();
    if certificates.map_while(Result::ok).nth(1).is_some() {
        bail!(
            "{name} has several certificates, and this takes one: put it in a file of its own. \
             Of `quorate certificate follow --json` that is one line"
        );
    }
    serde_json::from_str(text)
        .with_context(|| format!("{name} is not what `quorate certificate show --json` prints"))
        .map_err(|error| FileKind::Certificate.refusal(bytes, file, error))
}

/// A file that agrees with itself. Its signature is not verified.
pub(super) fn open(file: &Path) -> Result<(ShownCertificate, Certificate), Failure> {
    consistent(file, &read(file)?)
}

fn consistent(file: &Path, bytes: &[u8]) -> Result<(ShownCertificate, Certificate), Failure> {
    let shown = parse(file, bytes).or_fail(Kind::File)?;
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

/// With which line a run of `follow --json` has ended.
pub(super) enum LastLine {
    /// It is verified, and of this very chain: a beacon's key verifies the certificates of its shards too.
    Certified(Box<Header>),
    /// What was printed above this height is void.
    VoidAbove(Height),
}

pub(super) fn last_line(file: &Path, trust: &Trust) -> Result<LastLine, Failure> {
    let bytes = read(file)?;
    let line = text(&bytes).map(str::trim).ok();
    if line == Some("") {
        let error = anyhow!(
            "{} is empty: a first run begins with --from",
            file.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    let line = line.and_then(|line| serde_json::from_str::<Value>(line).ok());
    if let Some(above) = line.and_then(|line| line["error"]["void_above"].as_u64()) {
        return Ok(LastLine::VoidAbove(Height(above)));
    }
    let (shown, certificate) = consistent(file, &bytes)?;
    let word = shown.to_word().with_context(|| file.display().to_string());
    let word = word.or_fail(Kind::File)?;
    verified(file, &certificate, word.as_ref(), trust)?;
    let (expected, found) = (trust.key.chain(), certificate.header.chain);
    if found != expected {
        let error = LightError::WrongChain { expected, found };
        return Err(unverified(file, error, trust));
    }
    Ok(LastLine::Certified(Box::new(certificate.header)))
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
