//! Where blocks spend their time between a client and the certificate, from what the validators' logs tell of it.
//!
//! All clocks are this machine's, so that times of several validators can be compared.

use std::collections::HashMap;
use std::path::Path;

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_files::config::Config;
use quorate_files::{Audience, Existing, write_file};
use quorate_node::journey::{Mark, Step, TARGET};
use serde::Serialize;

use crate::layout::Network;

/// A part of the way, and what it is to people.
struct Part {
    name: &'static str,
    about: &'static str,
}

const fn part(name: &'static str, about: &'static str) -> Part {
    Part { name, about }
}

/// In the order in which a block passes them.
const PARTS: [Part; 12] = [
    part("pool", "transactions wait for a block"),
    part("proposal", "the block waits for a thread"),
    part("building", "it is made and signed"),
    part("own_core", "it waits for its author's core"),
    part("log", "it is written and synced"),
    part("wire", "it is on its way to another member"),
    part("verification", "that one decodes and verifies it"),
    part("core", "it waits for that one's core"),
    part("rounds", "blocks are built on it, until a commit has it"),
    part("execution", "the commit is executed"),
    part("vote", "the header is logged and signed"),
    part("shares", "others' shares come and are combined"),
];
/// The part that every other member has its own of.
const AT_OTHERS: std::ops::Range<usize> = 5..8;

/// A line of the table, in milliseconds.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Waited {
    part: &'static str,
    about: &'static str,
    p50_ms: f64,
    p99_ms: f64,
    /// Of the one block that took longer than 99 of 100.
    slow_block_ms: f64,
}

/// Has the validators of a network tell where blocks are.
pub(super) fn switch_on(network: &Network) -> Result<(), Failure> {
    for files in &network.validators {
        let mut config = Config::read(&files.config).or_fail(Kind::File)?;
        config.log.level = format!("{},{TARGET}=trace", config.log.level);
        let text = config.to_toml();
        let (audience, existing) = (Audience::Everybody, Existing::Replace);
        write_file(&files.config, text.as_bytes(), audience, existing).or_fail(Kind::File)?;
    }
    Ok(())
}

/// What the logs tell of blocks since an instant, in microseconds since the Unix epoch.
pub(super) fn read(network: &Network, since: u64) -> anyhow::Result<Vec<Waited>> {
    let validators = network.validators.iter();
    let told = validators.map(|files| Told::read(&files.directory.join("log.txt")));
    let told = told.collect::<anyhow::Result<Vec<Told>>>()?;
    Ok(table(&journeys(&told, since)))
}

/// What one validator has told: by place and number, and by author for blocks of others, what came with it and when.
#[derive(Default)]
struct Told(HashMap<(Step, u64, u64), (u64, u64)>);

/// How long one block took for each part, in microseconds. What other members do is there for each of them.
struct Journey {
    parts: [Vec<u64>; PARTS.len()],
    to_commit: u64,
    to_certificate: u64,
}

impl Told {
    fn read(log: &Path) -> anyhow::Result<Self> {
        let text = std::fs::read_to_string(log);
        let text = text.with_context(|| format!("cannot read {}", log.display()))?;
        Ok(Self::of(&text))
    }

    fn of(log: &str) -> Self {
        let mut told = Self::default();
        for line in log.lines() {
            let mark = line.split_once(TARGET).and_then(|(_, rest)| {
                let mark: Mark = rest.strip_prefix(": ")?.parse().ok()?;
                Some(mark)
            });
            if let Some(mark) = mark {
                let author = if is_at_others(mark.step) {
                    mark.with
                } else {
                    0
                };
                let place = told.0.entry((mark.step, mark.of, author));
                place.or_insert((mark.with, mark.micros));
            }
        }
        told
    }

    fn at(&self, step: Step, of: u64) -> Option<u64> {
        self.0.get(&(step, of, 0)).map(|(_, micros)| *micros)
    }

    /// The way of an own block, if all of it is known.
    fn journey(&self, round: u64) -> Option<Journey> {
        let (height, ordered) = *self.0.get(&(Step::Ordered, round, 0))?;
        let submitted = self.at(Step::Submitted, round)?;
        // A transaction may come after the block is wanted, and still be in it.
        let wanted = self.at(Step::Wanted, round)?.max(submitted);
        let certified = self.at(Step::Certified, height)?;
        let executed = self.at(Step::Executed, height)?;
        let places = [
            submitted,
            wanted,
            self.at(Step::Begun, round)?,
            self.at(Step::Built, round)?,
            self.at(Step::Kept, round)?,
            self.at(Step::Durable, round)?,
            ordered,
            executed,
            self.at(Step::Voted, height)?,
            certified,
        ];
        let mut own = places
            .windows(2)
            .map(|pair| pair[1].saturating_sub(pair[0]));
        let parts = std::array::from_fn(|part| match AT_OTHERS.contains(&part) {
            true => Vec::new(),
            false => own.next().into_iter().collect(),
        });
        Some(Journey {
            parts,
            to_commit: executed.saturating_sub(submitted),
            to_certificate: certified.saturating_sub(submitted),
        })
    }
}

const fn is_at_others(step: Step) -> bool {
    matches!(step, Step::Came | Step::Verified | Step::Taken)
}

/// The ways of all blocks that were wanted since an instant.
fn journeys(told: &[Told], since: u64) -> Vec<Journey> {
    let mut journeys = Vec::new();
    for (author, own) in (0..).zip(told) {
        let wanted = own
            .0
            .iter()
            .filter(|((step, ..), (_, micros))| *step == Step::Wanted && *micros >= since);
        for ((_, round, _), _) in wanted {
            let (Some(mut journey), Some(left)) =
                (own.journey(*round), own.at(Step::Durable, *round))
            else {
                continue;
            };
            for other in told {
                let at = |step| Some(other.0.get(&(step, *round, author))?.1);
                let places = [
                    Some(left),
                    at(Step::Came),
                    at(Step::Verified),
                    at(Step::Taken),
                ];
                for (part, pair) in AT_OTHERS.zip(places.windows(2)) {
                    if let [Some(from), Some(to)] = pair {
                        journey.parts[part].push(to.saturating_sub(*from));
                    }
                }
            }
            journeys.push(journey);
        }
    }
    journeys.sort_unstable_by_key(|journey| journey.to_certificate);
    journeys
}

/// Of ways in ascending order of their length.
fn table(journeys: &[Journey]) -> Vec<Waited> {
    let Some(slow) = rank(journeys, 99) else {
        return Vec::new();
    };
    let line = |part: &Part, all: Vec<u64>, slow: Option<u64>| {
        let mut all = all;
        all.sort_unstable();
        Waited {
            part: part.name,
            about: part.about,
            p50_ms: milliseconds(rank(&all, 50).copied()),
            p99_ms: milliseconds(rank(&all, 99).copied()),
            slow_block_ms: milliseconds(slow),
        }
    };
    let parts = PARTS.iter().enumerate().map(|(place, part)| {
        let all = journeys
            .iter()
            .flat_map(|it| it.parts[place].iter().copied());
        line(part, all.collect(), slow.parts[place].iter().max().copied())
    });
    let commit = part("commit", "from the client to the commit");
    let to_commit = journeys.iter().map(|it| it.to_commit).collect();
    let certificate = part("certificate", "from the client to the certificate");
    let to_certificate = journeys.iter().map(|it| it.to_certificate).collect();
    let sums = [
        line(&commit, to_commit, Some(slow.to_commit)),
        line(&certificate, to_certificate, Some(slow.to_certificate)),
    ];
    parts.chain(sums).collect()
}

/// The one that so many of a hundred do not exceed.
fn rank<T>(ascending: &[T], hundredths: usize) -> Option<&T> {
    ascending.get(
        (ascending.len() * hundredths)
            .div_ceil(100)
            .saturating_sub(1),
    )
}

fn milliseconds(micros: Option<u64>) -> f64 {
    #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
    let micros = micros.unwrap_or_default() as f64;
    micros / 1e3
}

pub(super) fn text(waited: &[Waited]) -> String {
    let head = ["", "", "p50 ms", "p99 ms", "a slow block"];
    let rows = waited.iter().map(|line| {
        [
            line.part.to_owned(),
            line.about.to_owned(),
            format!("{:.1}", line.p50_ms),
            format!("{:.1}", line.p99_ms),
            format!("{:.1}", line.slow_block_ms),
        ]
    });
    output::table(head, rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A block of round 8 by the first of two, committed at height 4.
    #[test]
    fn the_parts_of_a_way_add_up_to_it() {
        let line = |mark: &str| format!("2026-01-01T00:00:00Z DEBUG {TARGET}: {mark}\n");
        let own = [
            "submitted 8 0 1000",
            "wanted 8 0 3000",
            "begun 8 0 3100",
            "built 8 0 4000",
            "kept 8 0 4200",
            "durable 8 0 5000",
            "ordered 8 4 30000",
            "executed 4 9 31000",
            "voted 4 0 33000",
            "certified 4 9 41000",
            "wanted 16 0 50000",
            "something else",
        ];
        let other = ["came 8 0 6000", "verified 8 0 6500", "taken 8 0 9000"];
        let told = [&own[..], &other[..]].map(|marks| {
            let log: String = marks.iter().map(|mark| line(mark)).collect();
            Told::of(&log)
        });
        assert_eq!(journeys(&told, 3001).len(), 0, "it began before");
        let table = table(&journeys(&told, 0));
        let times: Vec<f64> = table.iter().map(|line| line.p50_ms).collect();
        let parts = [2.0, 0.1, 0.9, 0.2, 0.8, 1.0, 0.5, 2.5, 25.0, 1.0, 2.0, 8.0];
        assert_eq!(times, [&parts[..], &[30.0, 40.0]].concat());
        let own_parts = (0..)
            .zip(parts)
            .filter(|(part, _)| !AT_OTHERS.contains(part));
        let sum: f64 = own_parts.map(|(_, time)| time).sum();
        assert!((sum - 40.0).abs() < 1e-9);
        assert!(table.iter().all(|line| line.p50_ms == line.slow_block_ms));
    }
}
