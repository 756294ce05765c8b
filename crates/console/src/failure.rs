//! Failures and their exit codes.

use std::fmt;
use std::process::ExitCode;

/// What kind of failure ends the program; `--help` lists the numbers.
#[expect(missing_docs, reason = "`quorate --help` says what each is")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Other = 1,
    Usage = 2,
    File = 3,
    Endpoint = 4,
    Unverified = 5,
    Disagreement = 6,
    NothingCommitted = 7,
    ValidatorEnded = 8,
    Start = 9,
    Rejected = 10,
    Incomplete = 11,
    Liar = 12,
    SeedPanicked = 13,
    SeedStalled = 14,
    PromiseBroken = 15,
    NotDeterministic = 16,
    Busy = 17,
    Unbalanced = 18,
    InDoubt = 19,
    NotReady = 20,
    Rival = 21,
    Outdated = 22,
    Void = 23,
}

/// A failure: its kind, and the story for people.
#[derive(Debug)]
pub struct Failure {
    kind: Kind,
    error: anyhow::Error,
    /// What to do next, on lines of its own.
    advice: Option<String>,
    /// What a program needs to go on.
    facts: Option<serde_json::Value>,
}

impl Failure {
    /// A failure of this kind.
    pub fn new(kind: Kind, error: impl Into<anyhow::Error>) -> Self {
        Self {
            kind,
            error: error.into(),
            advice: None,
            facts: None,
        }
    }

    /// The error of this type that it goes back to.
    #[must_use]
    pub fn cause<E: std::error::Error + Send + Sync + 'static>(&self) -> Option<&E> {
        self.error.downcast_ref()
    }

    /// The same failure, told with more.
    #[must_use]
    pub fn context(self, more: impl fmt::Display + Send + Sync + 'static) -> Self {
        Self {
            error: self.error.context(more),
            ..self
        }
    }

    /// The same failure of something that may have been done all the same. What does not verify stays what it is.
    #[must_use]
    pub fn in_doubt(self, what: impl fmt::Display + Send + Sync + 'static) -> Self {
        let kind = match self.kind {
            Kind::Unverified => Kind::Unverified,
            _ => Kind::InDoubt,
        };
        Self { kind, ..self }.context(what)
    }

    /// The same failure, with commands that help.
    #[must_use]
    pub fn advise(self, advice: String) -> Self {
        Self {
            advice: Some(advice),
            ..self
        }
    }

    /// The same failure, with more advice below what it has.
    #[must_use]
    pub fn advise_too(self, more: &str) -> Self {
        let lines: Vec<&str> = self.advice.as_deref().into_iter().chain([more]).collect();
        let advice = lines.join("\n");
        self.advise(advice)
    }

    /// The same failure, with what `--json` prints of it.
    #[must_use]
    pub fn with_facts(self, facts: serde_json::Value) -> Self {
        Self {
            facts: Some(facts),
            ..self
        }
    }

    /// The same failure, with one thing more for `--json`.
    #[must_use]
    pub fn with_fact(mut self, name: &str, value: serde_json::Value) -> Self {
        self.facts.get_or_insert_default()[name] = value;
        self
    }

    /// What `--json` prints of it, if anything: under `error`, so that no reader takes it for what it has asked for.
    pub fn json(&self) -> Option<serde_json::Value> {
        let facts = self.facts.as_ref()?;
        Some(serde_json::json!({ "error": facts }))
    }

    /// What kind it is.
    pub const fn kind(&self) -> Kind {
        self.kind
    }

    /// What the program ends with.
    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(self.kind as u8)
    }
}

impl fmt::Display for Failure {
    /// The chain of causes on one line, and advice below it. Some errors repeat their cause, which is left out then.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut story = String::new();
        for cause in self.error.chain().map(ToString::to_string) {
            if story.is_empty() {
                story = cause;
            } else if !story.contains(cause.trim_end()) {
                story = format!("{}: {cause}", story.trim_end());
            }
        }
        f.write_str(story.trim_end())?;
        match &self.advice {
            Some(advice) => write!(f, "\n{advice}"),
            None => Ok(()),
        }
    }
}

/// Errors without a kind of their own are of kind 1.
impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::new(Kind::Other, error)
    }
}

/// Puts a kind on an error.
pub trait OrFail<T> {
    /// The same result, whose error has a kind.
    fn or_fail(self, kind: Kind) -> Result<T, Failure>;
}

impl<T, E: Into<anyhow::Error>> OrFail<T> for Result<T, E> {
    fn or_fail(self, kind: Kind) -> Result<T, Failure> {
        self.map_err(|error| Failure::new(kind, error))
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn causes_are_told_once() {
        let error = anyhow!("no such file")
            .context("cannot read a.json: no such file")
            .context("no genesis");
        let story = Failure::new(Kind::File, error).to_string();
        assert_eq!(story, "no genesis: cannot read a.json: no such file");
    }
}
