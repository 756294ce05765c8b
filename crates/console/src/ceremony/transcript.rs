//! Transcripts of ceremonies: read, verified and written.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use quorate_ceremony::Threads;
use quorate_dkg::{Transcript, VerifiedTranscript};
use quorate_files::{Audience, Existing, FileKind, write_file};
use quorate_types::{Decode, Encode};

use crate::failure::{Failure, Kind, OrFail};

/// Largest file that is read: 128 dealings of a quarter megabyte, and room.
pub const TRANSCRIPT_BYTES_MAX: u64 = 64 << 20;

/// Reads a transcript. Nothing of it is verified.
pub fn read(path: &Path) -> Result<Transcript, Failure> {
    let bytes = read_bounded(path, TRANSCRIPT_BYTES_MAX).or_fail(Kind::File)?;
    Transcript::from_bytes(&bytes)
        .with_context(|| {
            let shown = path.display();
            format!("{shown} is no transcript, or was cut off or changed")
        })
        .map_err(|error| FileKind::Transcript.refusal(&bytes, path, error))
        .or_fail(Kind::Unverified)
}

/// Reads a file that is not longer than `limit`.
pub fn read_bounded(path: &Path, limit: u64) -> anyhow::Result<Vec<u8>> {
    let shown = path.display();
    let failed = || format!("cannot read {shown}");
    let file = std::fs::File::open(path).with_context(failed)?;
    let mut bytes = Vec::new();
    file.take(limit + 1)
        .read_to_end(&mut bytes)
        .with_context(failed)?;
    let length = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
    ensure!(length <= limit, "{shown} is longer than {limit} bytes");
    Ok(bytes)
}

/// A transcript that was verified.
pub struct Checked {
    /// All of it.
    pub transcript: Transcript,
    /// What it proves.
    pub verified: VerifiedTranscript,
}

/// Verifies all of a transcript that came from `origin`, and shows on a terminal that it does.
pub fn verify(transcript: Transcript, origin: &str) -> Result<Checked, Failure> {
    let dealings = transcript.dealings.len();
    let style = ProgressStyle::with_template("{spinner} {msg} {elapsed}");
    let spinner = ProgressBar::new_spinner()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
        .with_message(format!("verifying {dealings} dealings"));
    spinner.enable_steady_tick(Duration::from_millis(200));
    let verified = transcript.verify(&Threads);
    spinner.finish_and_clear();
    let verified = verified
        .with_context(|| format!("the transcript of {origin} does not verify"))
        .or_fail(Kind::Unverified)?;
    Ok(Checked {
        transcript,
        verified,
    })
}

/// Reads a transcript and verifies all of it.
pub fn read_verified(path: &Path) -> Result<Checked, Failure> {
    verify(read(path)?, &path.display().to_string())
}

/// Writes a transcript; the same one that is there already is left as it is.
pub fn write(transcript: &Transcript, path: &Path) -> anyhow::Result<()> {
    let bytes = transcript.to_bytes();
    if path.exists() && read_bounded(path, TRANSCRIPT_BYTES_MAX)? == bytes {
        return Ok(());
    }
    write_file(path, &bytes, Audience::Everybody, Existing::Keep)?;
    Ok(())
}
