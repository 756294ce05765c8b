//! What a devnet shows while it runs: one line a second, in place on a terminal.

use std::pin::pin;
use std::time::Duration;

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind};
use quorate_console::notes::Notes;
use quorate_console::output::grouped;
use quorate_console::tell;
use tokio::time::{Instant, timeout};

use crate::process::Member;
use crate::scrape::{Histogram, Scrape, Scraper, as_count};

pub(crate) const ROUND: &str = "quorate_round";
pub(crate) const HEIGHT: &str = "quorate_height";
pub(crate) const CERTIFIED: &str = "quorate_certified_height";
pub(crate) const TRANSACTIONS: &str = "quorate_transactions_committed_total";
pub(crate) const CERTIFICATE_LATENCY: &str = "quorate_certificate_latency_seconds";

/// How long the end of a devnet waits for what was accepted to be committed everywhere.
pub(crate) const DRAIN: Duration = Duration::from_secs(15);
/// How many questions are asked at once: on a busy machine each answer waits for a processor.
pub(crate) const AT_ONCE: usize = 32;
/// How often to look whether everything was committed.
const POLL: Duration = Duration::from_millis(100);
/// How often it is told that something still goes on.
const TOLD_EVERY: Duration = Duration::from_secs(10);

/// Does what a busy machine may take minutes for, and says so meanwhile.
pub(crate) async fn telling<T>(what: &str, work: impl Future<Output = T>) -> T {
    let start = Instant::now();
    let mut work = pin!(work);
    loop {
        match timeout(TOLD_EVERY, &mut work).await {
            Ok(done) => return done,
            Err(_) => tell!("{what}, for {} s so far", start.elapsed().as_secs()),
        }
    }
}

/// As [`telling`], and says at once what begins.
pub(crate) async fn announcing<T>(what: &str, work: impl Future<Output = T>) -> T {
    Notes::new().keep(what);
    telling(what, work).await
}

/// Watches validators' metrics.
pub(crate) struct Progress {
    /// What its lines begin with.
    whose: String,
    members: Vec<Member>,
    scraper: Scraper,
    notes: Notes,
    last: Option<Seen>,
}

/// All validators at one instant.
struct Seen {
    at: Instant,
    transactions: f64,
    latency: Histogram,
}

impl Progress {
    pub(crate) fn new(members: &[Member]) -> Self {
        Self::of(String::new(), members)
    }

    /// Of one committee among several.
    pub(crate) fn of(whose: String, members: &[Member]) -> Self {
        Self {
            whose,
            members: members.to_vec(),
            scraper: Scraper::new(),
            notes: Notes::new(),
            last: None,
        }
    }

    pub(crate) fn note(&self, line: &str) {
        self.notes.note(line);
    }

    /// A line that stays.
    pub(crate) fn keep(&self, line: &str) {
        self.notes.keep(line);
    }

    /// Watches others from now on.
    pub(crate) fn follow(&mut self, members: &[Member]) {
        self.members = members.to_vec();
    }

    pub(crate) fn end(&self) {
        self.notes.end();
    }

    /// Shows where the validators are.
    pub(crate) async fn show(&mut self, elapsed: Duration) {
        // Those who answer do so at once, however long another one is waited for.
        let at = Instant::now();
        let scrapes = scrape_all(&self.scraper, &self.members).await;
        let before = self.last.as_ref().map_or(0.0, |last| last.transactions);
        let seen = Seen {
            at,
            // Between two terms nobody may answer.
            transactions: most(&scrapes, TRANSACTIONS).max(before),
            latency: scrapes.iter().fold(Histogram::default(), |merged, scrape| {
                merged.merged(&scrape.histogram(CERTIFICATE_LATENCY))
            }),
        };
        let (mut rate, mut recent) = (0.0, seen.latency.clone());
        if let Some(last) = &self.last {
            let passed = seen.at.duration_since(last.at).as_secs_f64();
            rate = (seen.transactions - last.transactions) / passed.max(f64::MIN_POSITIVE);
            recent = seen.latency.since(&last.latency);
        }
        let quantile = |quantile: f64| {
            let seconds = recent.quantile(quantile);
            seconds.map_or_else(|| "-".into(), |seconds| format!("{:.0} ms", seconds * 1e3))
        };
        let line = format!(
            "{}{:4} s  {}/{} up  round {}  height {} certified {}  {rate:.0} tx/s  to certificate p50 {} p99 {}",
            self.whose,
            elapsed.as_secs(),
            scrapes.len(),
            self.members.len(),
            whole(most(&scrapes, ROUND)),
            whole(most(&scrapes, HEIGHT)),
            whole(most(&scrapes, CERTIFIED)),
            quantile(0.5),
            quantile(0.99),
        );
        self.note(&line);
        self.last = Some(seen);
    }

    /// Waits until all validators have ordered `transactions`, as long as they order any within `most`.
    pub(crate) async fn require_ordered(
        &self,
        transactions: u64,
        most: Duration,
    ) -> Result<(), Failure> {
        let mut end = Instant::now() + most;
        let mut seen = 0.0;
        #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
        let wanted = transactions as f64;
        while Instant::now() < end {
            let scrapes = scrape_all(&self.scraper, &self.members).await;
            let done = scrapes
                .iter()
                .filter(|scrape| scrape.sum(TRANSACTIONS) >= wanted);
            if done.count() == self.members.len() {
                return Ok(());
            }
            let ordered: f64 = scrapes.iter().map(|scrape| scrape.sum(TRANSACTIONS)).sum();
            if ordered > seen {
                (seen, end) = (ordered, Instant::now() + most);
            }
            tokio::time::sleep(POLL).await;
        }
        let accepted = grouped(transactions);
        let error =
            anyhow!("{accepted} transactions were accepted, and not all of them were ordered");
        Err(Failure::new(Kind::NothingCommitted, error))
    }
}

/// What all validators say that say something.
pub(crate) async fn scrape_all(scraper: &Scraper, members: &[Member]) -> Vec<Scrape> {
    let mut scrapes = Vec::new();
    for member in members {
        scrapes.extend(scraper.fetch(&member.metrics).await);
    }
    scrapes
}

fn most(scrapes: &[Scrape], name: &str) -> f64 {
    scrapes
        .iter()
        .map(|scrape| scrape.sum(name))
        .fold(0.0, f64::max)
}

/// A counter's value in people's form.
fn whole(value: f64) -> String {
    grouped(as_count(value))
}
