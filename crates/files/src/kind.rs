//! Tells the kinds of files apart. People have several that end in `.json`, and give one for another.

use std::fmt;
use std::path::{Path, PathBuf};

use quorate_dkg::Transcript;
use quorate_types::{Decode, ProofBundle};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::plain::text;

/// How an export begins, whatever its version.
const EXPORT: &[u8] = b"QRTCHAI";

/// A kind of file that commands take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A chain's facts.
    Genesis,
    /// What light clients trust.
    Pin,
    /// A secret key, encrypted.
    Keystore,
    /// What a member takes part in a ceremony with.
    Enrolment,
    /// What a ceremony is.
    Definition,
    /// A certificate in JSON.
    Certificate,
    /// A round of randomness.
    Round,
    /// A validator's settings.
    Configuration,
    /// What a ceremony agreed on.
    Transcript,
    /// A `.proof` file.
    Proof,
    /// A proof that accounts add up.
    Solvency,
    /// A chain's certificates, and perhaps its state.
    Export,
    /// A secret key in hexadecimal digits.
    Seed,
}

/// A file is of another kind than is wanted.
#[derive(Debug, thiserror::Error)]
#[error("{} is {found}, not {wanted}: {}", path.display(), wanted.origin())]
pub struct OtherFile {
    /// The file.
    pub path: PathBuf,
    /// What it is.
    pub found: FileKind,
    /// What it should be.
    pub wanted: FileKind,
}

impl FileKind {
    /// What a file is, if that can be told. One in JSON may be broken otherwise.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Option<Self> {
        match Fields::of(bytes) {
            Some(has) => has.kinds().next(),
            None if bytes.starts_with(EXPORT) => Some(Self::Export),
            None if ProofBundle::from_file(bytes).is_ok() => Some(Self::Proof),
            None => Transcript::from_bytes(bytes)
                .ok()
                .and(Some(Self::Transcript)),
        }
    }

    /// Why a file was refused as one of this kind: because it is plainly of another one, or else for `error`.
    pub fn refusal<E: From<OtherFile>>(self, bytes: &[u8], path: &Path, error: E) -> E {
        // A later layout may have fields of another kind besides its own.
        let may_be = Fields::of(bytes).is_some_and(|has| has.kinds().any(|kind| kind == self));
        match Self::of(bytes).filter(|found| *found != self && !may_be) {
            Some(found) => E::from(OtherFile {
                path: path.to_owned(),
                found,
                wanted: self,
            }),
            None => error,
        }
    }

    /// Where people get one.
    const fn origin(self) -> &'static str {
        match self {
            Self::Genesis => {
                "every validator has one, as a rule genesis.json, from `quorate ceremony run --config` or `genesis new`"
            }
            Self::Pin => "`quorate genesis show --pin` prints one",
            Self::Keystore => {
                "that is a file such as identity.json or encryption.json, which `quorate keys new` or `ceremony enrol` wrote"
            }
            Self::Enrolment => {
                "give the enrolment.json that `quorate ceremony enrol` wrote. Key stores stay with their owners"
            }
            Self::Definition => {
                "the organiser has it, from `quorate ceremony new` or `ceremony reshare new`"
            }
            Self::Certificate => "`quorate certificate show --json` prints one",
            Self::Round => "`quorate randomness show --json` prints one",
            Self::Configuration => {
                "that is validator.toml, which `quorate ceremony run --config`, `config new` or `config join` writes"
            }
            Self::Transcript => {
                "that is transcript.bin, in the directory of a ceremony that is done"
            }
            Self::Proof => "`quorate proof get` writes one to --out",
            Self::Solvency => "`quorate solvency prove` makes one of an export",
            Self::Export => "`quorate db export` writes one",
            Self::Seed => {
                "the other program exports that. A key store needs no import: commands take it as it is"
            }
        }
    }
}

impl fmt::Display for FileKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Genesis => "a genesis file",
            Self::Pin => "a pin for light clients",
            Self::Keystore => "a key store",
            Self::Enrolment => "an enrolment",
            Self::Definition => "a ceremony's definition",
            Self::Certificate => "a certificate",
            Self::Round => "a round of randomness",
            Self::Configuration => "a configuration",
            Self::Transcript => "a transcript",
            Self::Proof => "a proof",
            Self::Solvency => "a proof of solvency",
            Self::Export => "an export",
            Self::Seed => "a secret key in hexadecimal digits",
        })
    }
}

/// The fields by which kinds are told. No value is kept.
#[derive(Deserialize)]
struct Fields {
    version: Option<IgnoredAny>,
    crypto: Option<IgnoredAny>,
    pubkey: Option<IgnoredAny>,
    chain_id: Option<IgnoredAny>,
    ceremony_id: Option<IgnoredAny>,
    organiser: Option<IgnoredAny>,
    encryption_key: Option<IgnoredAny>,
    proof: Option<IgnoredAny>,
    #[serde(rename = "groupKey")]
    pinned: Option<IgnoredAny>,
    signing_bytes: Option<IgnoredAny>,
    header: Option<IgnoredAny>,
    round: Option<IgnoredAny>,
    signature: Option<IgnoredAny>,
}

impl Fields {
    fn of(bytes: &[u8]) -> Option<Self> {
        // A list would be taken for the fields in their order.
        let is_object = |text: &&str| text.trim_start().starts_with('{');
        serde_json::from_str(text(bytes).ok().filter(is_object)?).ok()
    }

    /// The kinds whose marks these are. Without a `version` some of them are what `--json` prints about such a file.
    fn kinds(&self) -> impl Iterator<Item = FileKind> + use<> {
        let versioned = |mark: Option<IgnoredAny>| self.version.and(mark);
        let marks = [
            (FileKind::Keystore, self.crypto.and(self.pubkey)),
            (
                FileKind::Definition,
                versioned(self.ceremony_id.or(self.organiser)),
            ),
            (
                FileKind::Enrolment,
                versioned(self.encryption_key.or(self.proof)),
            ),
            (FileKind::Genesis, versioned(self.chain_id)),
            (FileKind::Pin, self.pinned),
            (FileKind::Certificate, self.signing_bytes.and(self.header)),
            (FileKind::Round, self.round.and(self.signature)),
        ];
        marks
            .into_iter()
            .filter_map(|(kind, mark)| mark.and(Some(kind)))
    }
}
