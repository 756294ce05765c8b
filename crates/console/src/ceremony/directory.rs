//! The directory of one member in one ceremony: what `join` prepares and `run` needs.

use std::ffi::OsStr;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use quorate_ceremony::{SHARE_FILE, TRANSCRIPT_FILE};
use quorate_dkg::{Ceremony, Enrolment};
use quorate_files::ceremony_file;
use quorate_files::keystore::is_erased;
use quorate_files::{Audience, Existing, is_unfinished, read_text, write_file};
use serde::{Deserialize, Serialize};

use super::fingerprint::fingerprint;
use crate::{keys, shell};

/// The copy of the definition. It is written last: a directory that has it is complete.
const DEFINITION: &str = "ceremony.json";
/// Where the member's key stores are.
const MEMBER: &str = "member.json";
const VERSION: u32 = 1;

/// What `member.json` says.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberFile {
    version: u32,
    /// Absolute; absent in a resharing, where a member signs with its share alone.
    pub identity_keystore: Option<PathBuf>,
    /// Absolute.
    pub encryption_keystore: PathBuf,
}

/// A directory that was prepared.
pub struct Directory {
    /// Where it is.
    pub path: PathBuf,
    /// The ceremony that it was prepared for.
    pub ceremony: Ceremony,
    /// Where the member has its keys.
    pub member: MemberFile,
}

impl Directory {
    /// Prepares `path` for a ceremony. One that was prepared for the same ceremony is left as it is, but for where the key
    /// stores are: that may change, and which keys they hold was checked.
    pub fn prepare(
        path: &Path,
        ceremony: &Ceremony,
        identity: Option<&Path>,
        encryption: &Path,
    ) -> anyhow::Result<()> {
        make(path)?;
        require_same(path, ceremony)?;
        let member = MemberFile {
            version: VERSION,
            identity_keystore: identity.map(absolute).transpose()?,
            encryption_keystore: absolute(encryption)?,
        };
        let mut text = serde_json::to_string_pretty(&member).context("paths are not UTF-8")?;
        text.push('\n');
        write_file(
            &path.join(MEMBER),
            text.as_bytes(),
            Audience::Owner,
            Existing::Replace,
        )?;
        let definition = path.join(DEFINITION);
        if !definition.exists() {
            ceremony_file::write_definition(ceremony.definition(), &definition)?;
        }
        Ok(())
    }

    /// Opens a directory that `join` prepared.
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        ensure!(
            !path.is_file(),
            "{} is a file, and a ceremony's directory is needed here: the one with {SHARE_FILE}, as a rule `key`",
            path.display()
        );
        let definition = path.join(DEFINITION);
        ensure!(
            definition.exists(),
            "{} was not prepared: run `{} ...` first",
            path.display(),
            shell::command(
                ["ceremony", "join", "--dir"]
                    .map(OsStr::new)
                    .into_iter()
                    .chain([path.as_os_str()])
            )
        );
        let ceremony = Ceremony::new(ceremony_file::read_definition(&definition)?)
            .with_context(|| format!("{} is refused", definition.display()))?;
        let file = path.join(MEMBER);
        let text = read_text(&file).with_context(|| format!("cannot read {}", file.display()))?;
        let member: MemberFile =
            serde_json::from_str(&text).with_context(|| format!("{}", file.display()))?;
        ensure!(
            member.version == VERSION,
            "{} has version {}, this program knows {VERSION}",
            file.display(),
            member.version
        );
        Ok(Self {
            path: path.to_owned(),
            ceremony,
            member,
        })
    }

    /// With what this member enrolled.
    pub fn enrolment(&self) -> anyhow::Result<&Enrolment> {
        let public = keys::encryption_public(&self.member.encryption_keystore)?;
        let mut members = self.ceremony.definition().members.iter();
        let me = members.find(|member| member.encryption_key == public);
        me.context("the encryption key is no member's any more: join again")
    }

    /// The same with the encryption key of a folder that was moved or copied, if the one that is named is not there, or is erased while
    /// that one opens.
    #[must_use]
    pub fn with_key_at_hand(mut self) -> Self {
        let named = &self.member.encryption_keystore;
        let key = match named.try_exists() {
            Ok(false) => self
                .open_key_beside()
                .or_else(|| self.keys_beside().into_iter().next()),
            Ok(true) if is_erased(named) => self.open_key_beside(),
            Ok(true) | Err(_) => None,
        };
        if let Some(key) = key {
            self.member.encryption_keystore = key;
            self.member.identity_keystore.take_if(|path| !path.exists());
        }
        self
    }

    /// The encryption key of a folder that was moved or copied with this directory in it, unless it is erased.
    pub fn open_key_beside(&self) -> Option<PathBuf> {
        self.keys_beside().into_iter().find(|key| !is_erased(key))
    }

    /// Key stores that lie beside this directory as the named one lay, and have its key; any member's, if that one is gone.
    fn keys_beside(&self) -> Vec<PathBuf> {
        let (named, here) = (
            &self.member.encryption_keystore,
            self.path.canonicalize().ok(),
        );
        let original = keys::encryption_public(named).ok();
        let members = &self.ceremony.definition().members;
        let is_meant = |found| match original {
            Some(original) => found == original,
            None => members.iter().any(|member| member.encryption_key == found),
        };
        let ends = named
            .ancestors()
            .filter_map(|above| named.strip_prefix(above).ok());
        let places = ends.filter_map(|end| here.as_ref()?.parent()?.join(end).canonicalize().ok());
        places
            .filter(|place| keys::encryption_public(place).is_ok_and(is_meant))
            .collect()
    }

    /// The directory that a share lies in, if that is one.
    pub fn around(share: &Path) -> Option<Self> {
        let path = share.parent().filter(|path| !path.as_os_str().is_empty());
        Self::open(path.unwrap_or(Path::new("."))).ok()
    }

    /// Where the share is, once the member is complete.
    pub fn share(&self) -> PathBuf {
        self.path.join(SHARE_FILE)
    }

    /// Where the transcript is, once the member is complete.
    pub fn transcript(&self) -> PathBuf {
        self.path.join(TRANSCRIPT_FILE)
    }
}

/// Makes a directory that its owner alone can look into, or requires that it is one.
pub fn make(path: &Path) -> anyhow::Result<()> {
    let shown = path.display();
    match std::fs::DirBuilder::new().mode(0o700).create(path) {
        Ok(()) => return Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
        Err(error) => return Err(anyhow!(error).context(format!("cannot make {shown}"))),
    }
    let metadata = std::fs::metadata(path).with_context(|| format!("cannot look at {shown}"))?;
    ensure!(metadata.is_dir(), "{shown} is no directory");
    let mode = metadata.permissions().mode() & 0o7777;
    ensure!(
        mode & 0o077 == 0,
        "{shown} has mode {mode:04o}, so others may look into it: run `chmod 700` on it"
    );
    Ok(())
}

/// Requires that a directory is empty, or prepared for this ceremony.
fn require_same(path: &Path, ceremony: &Ceremony) -> anyhow::Result<()> {
    let shown = path.display();
    let definition = path.join(DEFINITION);
    if definition.exists() {
        let there = ceremony_file::read_definition(&definition)?;
        ensure!(
            there == *ceremony.definition(),
            "{shown} belongs to another ceremony, {}; this one is {}: choose another --dir",
            fingerprint(&there.ceremony_id()),
            fingerprint(&ceremony.id())
        );
        return Ok(());
    }
    let failed = || format!("cannot look into {shown}");
    for entry in std::fs::read_dir(path).with_context(failed)? {
        let name = entry.with_context(failed)?.file_name();
        ensure!(
            name == MEMBER || is_unfinished(&name),
            "{shown} holds {} and was not made by `quorate ceremony join`: choose an empty or new directory",
            name.display()
        );
    }
    Ok(())
}

fn absolute(path: &Path) -> anyhow::Result<PathBuf> {
    path.canonicalize()
        .with_context(|| format!("cannot find {}", path.display()))
}
