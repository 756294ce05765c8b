//! Lines about what is going on, on standard error.

use std::cell::Cell;
use std::fmt;
use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

const SECOND: Duration = Duration::from_secs(1);

/// A line on standard error, put together as by `format!`. Whoever prints has better things to do than to print: a line that cannot be
/// written, because the disk is full or nobody reads any more, is dropped.
#[macro_export]
macro_rules! tell {
    ($($line:tt)*) => {
        $crate::notes::line(::std::format_args!($($line)*))
    };
}

/// What [`tell!`] does.
pub fn line(line: fmt::Arguments<'_>) {
    let line = crate::output::harmless(&line.to_string());
    let _ = writeln!(std::io::stderr().lock(), "{line}");
}

/// Lines about what is going on: in place on a terminal, one below the other elsewhere.
pub struct Notes {
    bar: Option<ProgressBar>,
    /// When progress was last told, where every line stays.
    told: Cell<Option<Instant>>,
}

impl Default for Notes {
    fn default() -> Self {
        Self::new()
    }
}

impl Notes {
    /// Nothing is shown yet.
    pub fn new() -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let style = ProgressStyle::with_template("{spinner} {wide_msg}");
            ProgressBar::new_spinner()
                .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
        });
        Self {
            bar,
            told: Cell::new(None),
        }
    }

    /// Shows a line in the place of the one before.
    pub fn note(&self, line: &str) {
        match &self.bar {
            Some(bar) => {
                bar.set_message(line.to_owned());
                bar.tick();
            }
            None => tell!("{line}"),
        }
    }

    /// A line that stays, on a terminal too.
    pub fn keep(&self, line: &str) {
        match &self.bar {
            Some(bar) => bar.suspend(|| tell!("{line}")),
            None => tell!("{line}"),
        }
    }

    /// As [`Self::note`], but where every line stays, no more than one a second.
    pub fn progress(&self, line: &str) {
        let recent = self.told.get().is_some_and(|told| told.elapsed() < SECOND);
        if self.bar.is_some() || !recent {
            self.told.set(Some(Instant::now()));
            self.note(line);
        }
    }

    /// Clears the line that is there.
    pub fn end(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
