//! A verdict and its reasons, for people and for machines.

use std::fmt::Write;

use quorate_console::decimal::{self, price, quote};
use quorate_console::output;
use quorate_margin::{FeedExplanation, Verdict};
use serde::Serialize;

use super::situation::Situation;
use crate::commands::account::ShownStatus;

/// What `explain` found. Amounts are decimal numbers of the quote asset.
#[derive(Debug, Serialize)]
pub(super) struct Facts {
    pub(super) verdict: &'static str,
    /// On a running market. No verdict ends a call, or pays a debt.
    #[serde(flatten)]
    pub(super) status: Option<ShownStatus>,
    /// R, over every order and part of what is pending, at initial margin.
    pub(super) robust: String,
    /// U, over every order and part of what is certified, at maintenance margin.
    pub(super) upper: String,
    /// M, with nothing pending, at initial margin.
    pub(super) surplus: String,
    pub(super) cash: String,
    /// Pending cash that no feed bears, at its lowest.
    pub(super) loose: String,
    pub(super) add_on: String,
    /// What lines of credit take from R, on a running market.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) lines: Option<String>,
    /// Each of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) granted: Vec<LineFacts>,
    pub(super) feeds: Vec<FeedFacts>,
    pub(super) operations: Vec<OperationFacts>,
}

#[derive(Debug, Serialize)]
pub(super) struct LineFacts {
    pub(super) venue: String,
    pub(super) feed: u32,
    pub(super) granted: String,
    /// In the scenario that has drawn most.
    pub(super) left: String,
    /// The round from which a line that is revoked is gone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ends_round: Option<u64>,
}

#[derive(Debug, Serialize)]
pub(super) struct FeedFacts {
    pub(super) feed: String,
    pub(super) price: String,
    /// Why nothing can rest on the price, on a running market.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) out: Option<String>,
    /// The scenario that binds.
    pub(super) binding: ScenarioFacts,
    pub(super) positions: Vec<PositionFacts>,
    pub(super) operations: Vec<PartFacts>,
    pub(super) scenarios: Vec<ScenarioFacts>,
}

#[derive(Debug, Serialize)]
pub(super) struct ScenarioFacts {
    pub(super) price: String,
    /// What volatilities are multiplied by, in 1e-4.
    pub(super) volatility_factor: u32,
    pub(super) settled: String,
    pub(super) pending: String,
}

#[derive(Debug, Serialize)]
pub(super) struct PositionFacts {
    pub(super) instrument: String,
    pub(super) lots: i64,
    /// At the feed's price.
    pub(super) marked: String,
    /// In the binding scenario.
    pub(super) value: String,
}

#[derive(Debug, Serialize)]
pub(super) struct PartFacts {
    pub(super) operation: String,
    pub(super) value: String,
}

#[derive(Debug, Serialize)]
pub(super) struct OperationFacts {
    pub(super) operation: String,
    pub(super) certified: bool,
    /// The least that it can move the surplus by, whatever else happens; and the most.
    pub(super) lowest: String,
    pub(super) highest: String,
}

impl Facts {
    pub(super) fn new(situation: &Situation) -> anyhow::Result<Self> {
        let of = &situation.explanation;
        let feeds = of.feeds.iter().map(|feed| FeedFacts::new(situation, feed));
        let operations = of.operations.iter().map(|operation| {
            let named = &situation.lanes[operation.lane][operation.change];
            OperationFacts {
                operation: named.name.clone(),
                certified: named.certified,
                lowest: quote(operation.lowest),
                highest: quote(operation.highest),
            }
        });
        Ok(Self {
            verdict: match of.verdict {
                Verdict::MustHold => "must_hold",
                Verdict::MustBreach => "must_breach",
                Verdict::Open => "open",
            },
            status: None,
            robust: quote(of.robust),
            upper: quote(of.upper),
            surplus: quote(of.surplus),
            cash: quote(of.cash),
            loose: quote(of.loose),
            add_on: quote(of.add_on),
            lines: None,
            granted: Vec::new(),
            feeds: feeds.collect::<anyhow::Result<_>>()?,
            operations: operations.collect(),
        })
    }

    pub(super) fn text(&self) -> String {
        let mut text = format!("{}\n", self.meaning());
        if let Some(warning) = self.status.as_ref().and_then(ShownStatus::warning) {
            let _ = writeln!(text, "Mind: {warning}.");
        }
        for FeedFacts { feed, out, .. } in &self.feeds {
            if let Some(why) = out {
                let _ = writeln!(
                    text,
                    "But {feed} is out ({why}): until it is back the account neither trades nor is called."
                );
            }
        }
        text.push('\n');
        let mut sums = vec![
            ("R, initial, pending at its worst", self.robust.clone()),
            ("M, initial, nothing pending", self.surplus.clone()),
            ("U, maintenance, certified credits", self.upper.clone()),
            ("cash, with futures' entries", self.cash.clone()),
            ("pending cash beside the feeds", self.loose.clone()),
            ("add-ons", self.add_on.clone()),
        ];
        sums.extend(
            self.lines
                .clone()
                .map(|it| ("what lines of credit take from R", it)),
        );
        text += &output::list(sums);
        for feed in &self.feeds {
            feed.describe(&mut text);
        }
        if !self.operations.is_empty() {
            let rows = self.operations.iter().map(|of| {
                let certified = if of.certified { "yes" } else { "no" };
                let (lowest, highest) = (of.lowest.clone(), of.highest.clone());
                [of.operation.clone(), certified.into(), lowest, highest]
            });
            let head = ["pending", "certified", "moves M by at least", "at most"];
            let _ = write!(text, "\n{}\n", output::table(head, rows));
        }
        if !self.granted.is_empty() {
            let rows = self.granted.iter().map(|of| {
                let ends = of.ends_round.map(|round| format!("at round {round}"));
                let ends = ends.unwrap_or_else(|| "when revoked".into());
                [
                    of.venue.clone(),
                    of.feed.to_string(),
                    of.granted.clone(),
                    of.left.clone(),
                    ends,
                ]
            });
            let head = ["line of credit to", "feed", "granted", "left", "ends"];
            let _ = write!(text, "\n{}\n", output::table(head, rows));
            text += "`left` is the least in any scenario; in each of them R counts what is left there.\n";
        }
        text
    }

    fn meaning(&self) -> &'static str {
        let is_called = self.status.as_ref().is_some_and(ShownStatus::is_called);
        match self.verdict {
            "must_hold" => {
                "MUST HOLD: every pending operation succeeds, in every order, and with any of them left out."
            }
            "must_breach" if is_called => {
                "MUST BREACH: no order of what is certified brings the account to maintenance margin."
            }
            "must_breach" => {
                "MUST BREACH: no order of what is certified brings the account to maintenance margin; it may be called."
            }
            _ if is_called => "OPEN: initial margin is not assured in every order.",
            _ => "OPEN: initial margin is not assured in every order, and no call is allowed.",
        }
    }
}

impl FeedFacts {
    fn new(situation: &Situation, of: &FeedExplanation) -> anyhow::Result<Self> {
        let feed = &situation.feeds[usize::try_from(of.feed.0)?];
        let name = |lane: usize, change: usize| situation.lanes[lane][change].name.clone();
        let positions = of.positions.iter().map(|position| {
            let instrument = &situation.instruments[usize::try_from(position.instrument.0)?];
            Ok(PositionFacts {
                instrument: instrument.name.clone(),
                lots: position.quantity,
                marked: quote(i128::from(instrument.mark) * i128::from(position.quantity)),
                value: quote(position.value),
            })
        });
        let scenario = |(scenario, (settled, pending)): (usize, &(i128, i128))| {
            let (price, volatility_factor) = feed.scenario(scenario)?;
            Ok(ScenarioFacts {
                price: decimal::price(price),
                volatility_factor,
                settled: quote(*settled),
                pending: quote(*pending),
            })
        };
        let operations = of.operations.iter().map(|part| PartFacts {
            operation: name(part.lane, part.change),
            value: quote(part.value),
        });
        let scenarios = of.scenarios.iter().enumerate().map(scenario);
        Ok(Self {
            feed: feed.name.clone(),
            price: price(feed.market.price()),
            out: None,
            binding: scenario((of.scenario, &(of.settled, of.pending)))?,
            positions: positions.collect::<anyhow::Result<_>>()?,
            operations: operations.collect(),
            scenarios: scenarios.collect::<anyhow::Result<_>>()?,
        })
    }

    fn describe(&self, text: &mut String) {
        let ScenarioFacts {
            price,
            volatility_factor,
            settled,
            pending,
        } = &self.binding;
        let factor = decimal::show(i128::from(*volatility_factor), 4);
        let _ = writeln!(
            text,
            "\n{}, now {}: the scenario at {price} with volatilities times {factor} binds; {settled} settled, {pending} pending",
            self.feed, self.price
        );
        let positions = self.positions.iter().map(|of| {
            let (marked, value) = (of.marked.clone(), of.value.clone());
            [of.instrument.clone(), of.lots.to_string(), marked, value]
        });
        let operations = self.operations.iter().map(|of| {
            let nothing = String::new;
            [of.operation.clone(), nothing(), nothing(), of.value.clone()]
        });
        let rows: Vec<_> = positions.chain(operations).collect();
        if !rows.is_empty() {
            let head = ["held or pending", "lots", "marked", "in that scenario"];
            let _ = writeln!(text, "{}", output::table(head, rows));
        }
    }
}
