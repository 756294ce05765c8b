//! What the doctor finds.

use serde::Serialize;

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Verdict {
    Ok,
    /// The validator works, and people should know.
    Warn,
    /// It must be put right.
    Fail,
}

/// One line of the report.
#[derive(Debug, Serialize)]
pub(super) struct Finding {
    pub(super) verdict: Verdict,
    pub(super) about: String,
    pub(super) says: String,
}

impl Finding {
    pub(super) fn ok(about: impl Into<String>, says: impl Into<String>) -> Self {
        Self::new(Verdict::Ok, about, says)
    }

    pub(super) fn warn(about: impl Into<String>, says: impl Into<String>) -> Self {
        Self::new(Verdict::Warn, about, says)
    }

    pub(super) fn fail(about: impl Into<String>, says: impl Into<String>) -> Self {
        Self::new(Verdict::Fail, about, says)
    }

    fn new(verdict: Verdict, about: impl Into<String>, says: impl Into<String>) -> Self {
        Self {
            verdict,
            about: about.into(),
            // It may quote a peer, whose line breaks would forge findings.
            says: says.into().replace('\n', " "),
        }
    }
}
