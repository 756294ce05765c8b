//! Transcripts of ceremonies: read, verified and written.

use std::io::{IsTerminal, Read};
use std::path::Path;

use anyhow::{Context, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use quorate_ceremony::Threads;
use quorate_crypto::pvss::Parallel;
use quorate_dkg::{Transcript, VerifiedTranscript};
use quorate_files::{Audience, Existing, write_file};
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

/// Verifies all of a transcript that came from `origin`, and shows how far it is on a terminal.
pub fn verify(transcript: Transcript, origin: &str) -> Result<Checked, Failure> {
    let bar = std::io::stderr().is_terminal().then(|| {
        let style =
            ProgressStyle::with_template("verifying dealings {bar:40} {pos}/{len} {elapsed}");
        let dealings = u64::try_from(transcript.dealings.len()).unwrap_or(u64::MAX);
        ProgressBar::new(dealings)
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
    });
    let verified = match &bar {
        Some(bar) => transcript.verify(&Counted(bar)),
        None => transcript.verify(&Threads),
    };
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
    let verified = verified
        .with_context(|| format!("the transcript of {origin} does not verify"))
        .or_fail(Kind::Unverified)?;
    Ok(Checked {
        transcript,
        verified,
    })
}

/// All threads, counting jobs: a transcript's verification has one for each dealing.
struct Counted<'a>(&'a ProgressBar);

impl Parallel for Counted<'_> {
    fn run(&self, jobs: usize, job: &(dyn Fn(usize) + Sync)) {
        Threads.run(jobs, &|index| {
            job(index);
            self.0.inc(1);
        });
    }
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
