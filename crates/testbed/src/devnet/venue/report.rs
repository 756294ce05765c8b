//! What became of the traders' orders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output::{self, grouped};
use serde::Serialize;

use super::trader::{Books, Ended};
use crate::ceremony::KeyFacts;
use crate::check::Compared;
use crate::layout::Network;
use crate::scrape::Histogram;

/// What a venue on a committee came to.
#[derive(Serialize)]
pub(super) struct Report {
    chain_id: String,
    data_dir: Option<String>,
    key_ceremony: KeyFacts,
    seconds: f64,
    #[serde(flatten)]
    compared: Compared,
    /// Orders that traders sent.
    orders: u64,
    /// Trades that were reported as matched.
    matched: u64,
    /// Those that the chain certified.
    certified: u64,
    /// Those that it refused, by code.
    failed: BTreeMap<String, u64>,
    /// Trades with an end that a loss of the market took back: each has had another since.
    void: u64,
    /// Orders that were refused or cancelled, by reason.
    refused: BTreeMap<String, u64>,
    /// Times that traders connected.
    connections: u64,
    /// Milliseconds.
    to_matched: Latency,
    to_certified: Latency,
    /// The validators' own, from taking an operation to its certificate.
    chain_to_certificate: Latency,
}

/// Milliseconds that half, and 99 of 100, take at most.
#[derive(Clone, Copy, Serialize)]
struct Latency {
    p50_ms: f64,
    p99_ms: f64,
}

impl Latency {
    fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let at = |percent: usize| {
            let place = (times.len() * percent / 100).min(times.len().saturating_sub(1));
            times
                .get(place)
                .map_or(0.0, |time| time.as_secs_f64() * 1e3)
        };
        Self {
            p50_ms: at(50),
            p99_ms: at(99),
        }
    }

    fn text(self) -> String {
        format!("p50 {:.0} ms p99 {:.0} ms", self.p50_ms, self.p99_ms)
    }
}

/// What was found while traders traded.
pub(super) struct Attended {
    pub(super) seconds: f64,
    pub(super) compared: Compared,
    pub(super) books: Vec<Books>,
    pub(super) chain: Histogram,
}

impl Attended {
    /// Demands that every trade that was reported has ended.
    pub(super) fn report(
        self,
        network: &Network,
        kept: Option<&Path>,
        key_ceremony: KeyFacts,
    ) -> Result<Report, Failure> {
        let (mut failed, mut refused) = (BTreeMap::new(), BTreeMap::new());
        let mut trades: BTreeMap<u64, Option<Ended>> = BTreeMap::new();
        let (mut to_matched, mut to_certified) = (Vec::new(), Vec::new());
        let mut void = BTreeSet::new();
        let (mut orders, mut connections) = (0, 0);
        for books in self.books {
            for (number, (_, ended)) in books.trades {
                let known = trades.entry(number).or_insert_with(|| ended.clone());
                if *known != ended {
                    let error = anyhow!("the two sides of trade {number} were told different ends");
                    return Err(Failure::new(Kind::Disagreement, error));
                }
            }
            for (name, count) in books.refused {
                *refused.entry(name).or_default() += count;
            }
            void.extend(books.void);
            to_matched.extend(books.to_matched);
            to_certified.extend(books.to_certified);
            orders += books.orders;
            connections += books.connections;
        }
        let (mut certified, mut open) = (0, 0);
        for ended in trades.values() {
            match ended {
                Some(Ended::Certified) => certified += 1,
                Some(Ended::Failed(name)) => *failed.entry(name.clone()).or_default() += 1,
                None => open += 1,
            }
        }
        if open > 0 || certified == 0 {
            let error = anyhow!(
                "of {} trades that were reported as matched, {certified} were certified and {open} have no end",
                trades.len()
            );
            return Err(Failure::new(Kind::NothingCommitted, error));
        }
        let quantile = |quantile| self.chain.quantile(quantile).unwrap_or(0.0) * 1e3;
        Ok(Report {
            chain_id: network.genesis.chain_id().to_hex(),
            data_dir: kept.map(|path| path.display().to_string()),
            key_ceremony,
            seconds: self.seconds,
            compared: self.compared,
            orders,
            matched: u64::try_from(trades.len()).unwrap_or(u64::MAX),
            certified,
            failed,
            void: u64::try_from(void.len()).unwrap_or(u64::MAX),
            refused,
            connections,
            to_matched: Latency::of(to_matched),
            to_certified: Latency::of(to_certified),
            chain_to_certificate: Latency {
                p50_ms: quantile(0.5),
                p99_ms: quantile(0.99),
            },
        })
    }
}

impl Report {
    pub(super) fn text(&self) -> String {
        let failed: u64 = self.failed.values().sum();
        let by_name = |counts: &BTreeMap<String, u64>| {
            let counts = counts
                .iter()
                .map(|(name, count)| format!("{name} {}", grouped(*count)));
            let counts: Vec<String> = counts.collect();
            if counts.is_empty() {
                String::new()
            } else {
                format!(" ({})", counts.join(", "))
            }
        };
        let void = match self.void {
            0 => String::new(),
            void => format!("; {} had an earlier end, which is void", grouped(void)),
        };
        let mut text = output::list([
            ("chain", self.chain_id.clone()),
            (
                "orders",
                format!(
                    "{} in {:.1} s{}",
                    grouped(self.orders),
                    self.seconds,
                    by_name(&self.refused)
                ),
            ),
            (
                "trades",
                format!(
                    "{} matched: {} certified, {failed} failed{}{void}",
                    grouped(self.matched),
                    grouped(self.certified),
                    by_name(&self.failed)
                ),
            ),
            ("to matched", self.to_matched.text()),
            ("to certified", self.to_certified.text()),
            ("chain alone", self.chain_to_certificate.text()),
            (
                "agreement",
                format!(
                    "positions of all traders are proved, and what they were told; {} heights are the same on all {} validators",
                    self.compared.heights_compared, self.compared.validators
                ),
            ),
        ]);
        if let Some(directory) = &self.data_dir {
            text.push_str(&format!("kept          {directory}\n"));
        }
        text
    }
}
