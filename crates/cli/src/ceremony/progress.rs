//! What a member shows while its ceremony runs: events for programs, one changing line on a terminal, lines elsewhere.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::Context;
use quorate_console::ceremony::status::ShownStatus;
use quorate_console::notes::Notes;
use quorate_console::tell;
use serde::Serialize;

use super::explain::Explained;
use crate::commands::config::new::Written;

/// Shows one status after another.
pub(crate) struct Progress {
    json: bool,
    /// The member's directory.
    directory: PathBuf,
    notes: Notes,
    start: Instant,
    last: Option<Seen>,
    looked: Looked,
}

/// What the last look found.
#[derive(Default)]
struct Looked {
    /// How far the ceremony was.
    line: String,
    /// What was waited for when it was last told.
    told: String,
}

/// What was shown last.
struct Seen {
    phase: &'static str,
    line: String,
    complete: usize,
    evidence: u64,
}

/// The first event: where the member is to be reached.
#[derive(Serialize)]
struct Running<'a> {
    event: &'static str,
    admin: &'a str,
    peer: &'a str,
    member: u16,
}

/// The last event.
#[derive(Serialize)]
struct EndedEvent<'a> {
    event: &'static str,
    seconds: f64,
    /// Whether this member has its share.
    complete: bool,
    /// What the validator starts with, if it was to be written.
    #[serde(skip_serializing_if = "Option::is_none")]
    written: Option<&'a Written>,
}

/// The ceremony stands still.
#[derive(Serialize)]
struct WaitingEvent<'a> {
    event: &'static str,
    seconds: f64,
    #[serde(flatten)]
    explained: &'a Explained,
}

#[derive(Serialize)]
struct Event<'a> {
    event: &'static str,
    seconds: f64,
    #[serde(flatten)]
    status: &'a ShownStatus,
}

impl Progress {
    pub(crate) fn new(json: bool, directory: &Path) -> Self {
        Self {
            json,
            directory: directory.to_owned(),
            notes: Notes::new(),
            start: Instant::now(),
            last: None,
            looked: Looked::default(),
        }
    }

    /// Tells where the member listens: to operators at `admin`, to the others at `peer`.
    pub(crate) fn running(&self, admin: &str, peer: &str, member: u16) -> anyhow::Result<()> {
        if self.json {
            let event = "running";
            return event_line(&Running {
                event,
                admin,
                peer,
                member,
            });
        }
        tell!("operator's listener {admin}: quorate ceremony explain --admin {admin}");
        Ok(())
    }

    /// Tells programs that nothing more comes.
    pub(crate) fn ended(&self, complete: bool, written: Option<&Written>) -> anyhow::Result<()> {
        if !self.json {
            return Ok(());
        }
        event_line(&EndedEvent {
            event: "ended",
            seconds: self.start.elapsed().as_secs_f64(),
            complete,
            written,
        })
    }

    /// Shows a status if it differs from the one before; what people must not miss stays on the screen.
    pub(crate) fn show(&mut self, status: &ShownStatus) -> anyhow::Result<()> {
        let complete = status.peers.iter().filter(|peer| peer.complete).count();
        let line = status.line();
        let event = match &self.last {
            None => "phase",
            Some(last) if last.evidence != status.evidence => "evidence",
            Some(last) if last.phase != status.phase => "phase",
            Some(last) if last.complete != complete => "member_complete",
            Some(last) if last.line != line => "progress",
            Some(_) => return Ok(()),
        };
        let seconds = self.start.elapsed().as_secs_f64();
        let timed = format!("{seconds:6.1} s  {line}");
        self.last = Some(Seen {
            phase: status.phase,
            line,
            complete,
            evidence: status.evidence,
        });
        if self.json {
            return event_line(&Event {
                event,
                seconds,
                status,
            });
        }
        match event {
            "progress" => self.notes.progress(&timed),
            _ => self.notes.keep(&timed),
        }
        Ok(())
    }

    /// Tells what is waited for, once, if the ceremony is no further than at the last look.
    pub(crate) fn look(
        &mut self,
        status: &ShownStatus,
        explained: &Explained,
    ) -> anyhow::Result<()> {
        let line = status.line();
        let moves = std::mem::replace(&mut self.looked.line, line.clone()) != line;
        let awaited = format!("{:?}", explained.awaited());
        if moves || self.looked.told == awaited {
            return Ok(());
        }
        self.looked.told = awaited;
        if self.json {
            return event_line(&WaitingEvent {
                event: "waiting",
                seconds: self.start.elapsed().as_secs_f64(),
                explained,
            });
        }
        if status.complete {
            self.notes.keep(&format!(
                "this member is done: its share is {}. It stays for those who may need it; Ctrl-C does no harm, and the same command goes on",
                self.directory.join("share.json").display()
            ));
        }
        self.notes.keep(explained.text().trim_end());
        Ok(())
    }

    pub(crate) fn end(&self) {
        self.notes.end();
    }
}

/// One event on one line of standard output.
fn event_line(event: &impl Serialize) -> anyhow::Result<()> {
    let text = serde_json::to_string(event).context("the event has no JSON form")?;
    // That nobody reads any more, or that a disk is full, is no reason to stop a ceremony.
    let _ = writeln!(std::io::stdout().lock(), "{text}");
    Ok(())
}
