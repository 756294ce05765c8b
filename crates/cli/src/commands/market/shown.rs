//! A market at one height, for people and for programs. Prices and amounts are decimal numbers.

use std::fmt::Write;

use quorate_console::decimal::{self, LOT_PLACES, PRICE_PLACES, price, quote};
use quorate_console::output;
use quorate_console::time::{date_of, time_of};
use quorate_files::genesis_file::ParametersDocument;
use quorate_margin::SCALE;
use quorate_settlement::{Asset, Feed, Instrument, Life};
use quorate_types::{AssetId, FeedId, InstrumentId};
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Serialize)]
pub(super) struct Shown {
    pub(super) height: u64,
    pub(super) round: u64,
    pub(super) time_ms: u64,
    pub(super) trusted: String,
    pub(super) feeds: Vec<ShownFeed>,
    pub(super) instruments: Vec<ShownInstrument>,
    /// How many instruments are left out, since everybody was paid.
    pub(super) paid_out: usize,
    pub(super) assets: Vec<ShownAsset>,
    pub(super) parameters: ParametersDocument,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) next: Option<ShownNext>,
}

/// Parameters that governance has set for later.
#[derive(Serialize)]
pub(super) struct ShownNext {
    pub(super) epoch: u64,
    pub(super) parameters: ParametersDocument,
}

#[derive(Serialize)]
pub(super) struct ShownFeed {
    feed: u32,
    price: Option<String>,
    age_ms: Option<u64>,
    /// An older price is stale.
    age_most_ms: u64,
    /// A larger jump halts the feed.
    band_bp: u32,
    /// From one scenario's price to the next, in 1e-4 of the logarithm.
    grid_step: u32,
    /// Why nothing can rest on the price.
    out: Option<String>,
}

#[derive(Serialize)]
pub(super) struct ShownInstrument {
    instrument: u32,
    feed: u32,
    /// `call`, `put`, `future` or `perpetual`.
    kind: &'static str,
    strike: Option<String>,
    expiry_ms: Option<u64>,
    /// Units of the underlying.
    lot: String,
    tick: String,
    /// For a unit of the underlying, like all prices. Of the validator's newest state: its word.
    mark_price: Option<String>,
    /// What the long of a perpetual pay for the oracle's last round, as a part of the price.
    funding_rate: Option<String>,
    /// Margin beyond the scan for each lot that is held, and on top of that for each that is held short.
    per_lot: String,
    short_minimum: String,
    open_interest: u64,
    open_interest_cap: u64,
    /// `listed`, `trading`, `expired`, `settled` or `purged`.
    life: &'static str,
    settlement_price: Option<String>,
}

#[derive(Serialize)]
pub(super) struct ShownAsset {
    asset: u32,
    decimals: u8,
    /// None for the quote asset.
    collateral: Option<ShownCollateral>,
    /// What came in and has not left: no more can leave, whatever free balances say.
    present_atoms: String,
    insurance_atoms: String,
    fees_atoms: String,
}

#[derive(Serialize)]
struct ShownCollateral {
    feed: u32,
    haircut_initial_bp: u32,
    haircut_maintenance_bp: u32,
}

impl ShownFeed {
    pub(super) fn new(id: FeedId, feed: &Feed, now_ms: u64) -> Self {
        let last = feed.last.as_ref();
        Self {
            feed: id.0,
            price: last.map(|last| price(last.price)),
            age_ms: last.map(|last| now_ms.saturating_sub(last.timestamp_ms)),
            age_most_ms: feed.age_most_ms,
            band_bp: feed.band_bp,
            grid_step: feed.grid_step,
            out: feed.fresh_round(now_ms).err().map(|code| code.to_string()),
        }
    }

    fn row(&self) -> [String; 7] {
        let age = self.age_ms.map(seconds);
        let out = self.out.as_ref().map(|why| format!("no: {why}"));
        [
            self.feed.to_string(),
            self.price.clone().unwrap_or_default(),
            age.unwrap_or_default(),
            seconds(self.age_most_ms),
            percent(self.band_bp),
            percent(self.grid_step),
            out.unwrap_or_else(|| "yes".into()),
        ]
    }
}

impl ShownInstrument {
    /// `mark` is what a lot is worth, in quote atoms.
    pub(super) fn new(
        id: InstrumentId,
        of: &Instrument,
        mark: Option<i64>,
        feed: Option<&Feed>,
    ) -> Self {
        let terms = of.contract.terms();
        let strike = terms.option().map(|(_, strike)| strike);
        let (life, settled) = match of.life {
            Life::Listed => ("listed", None),
            Life::Trading => ("trading", None),
            Life::Expired => ("expired", None),
            Life::Settled { price } => ("settled", Some(price)),
            Life::Purged => ("purged", None),
        };
        let lot = i128::from(of.contract.multiplier());
        let last = feed.and_then(|feed| feed.last.as_ref());
        let funding = last.and_then(|last| last.funding.iter().find(|it| it.instrument == id));
        Self {
            instrument: id.0,
            feed: of.feed.0,
            kind: terms.name(),
            strike: strike.map(price),
            expiry_ms: terms.expiry_ms(),
            lot: decimal::show(lot, LOT_PLACES),
            tick: price(of.tick),
            mark_price: mark
                .map(|atoms| decimal::show(i128::from(atoms) * SCALE / lot, PRICE_PLACES)),
            funding_rate: funding.map(|it| price(it.rate)),
            per_lot: quote(of.add_on.per_lot.into()),
            short_minimum: quote(of.add_on.short_per_lot.into()),
            open_interest: of.open_interest,
            open_interest_cap: of.open_interest_cap,
            life,
            settlement_price: settled.map(price),
        }
    }

    fn row(&self) -> [String; 9] {
        let strike = self.strike.as_ref().map(|strike| format!(" at {strike}"));
        let funding = self.funding_rate.as_ref();
        let funding = funding.map(|rate| format!("never; last funding {rate}"));
        let settled = self.settlement_price.as_ref();
        let settled = settled.map(|price| format!(" at {price}"));
        [
            self.instrument.to_string(),
            self.feed.to_string(),
            format!("{}{}", self.kind, strike.unwrap_or_default()),
            self.expiry_ms.map(date_of).or(funding).unwrap_or_default(),
            self.lot.clone(),
            self.tick.clone(),
            self.mark_price.clone().unwrap_or_default(),
            output::grouped(self.open_interest),
            format!("{}{}", self.life, settled.unwrap_or_default()),
        ]
    }
}

impl ShownAsset {
    pub(super) fn new(id: AssetId, asset: &Asset) -> Self {
        Self {
            asset: id.0,
            decimals: asset.decimals,
            collateral: asset.collateral.map(|it| ShownCollateral {
                feed: it.feed.0,
                haircut_initial_bp: it.haircut_initial_bp,
                haircut_maintenance_bp: it.haircut_maintenance_bp,
            }),
            present_atoms: asset.present().to_string(),
            insurance_atoms: asset.insurance.to_string(),
            fees_atoms: asset.fees.to_string(),
        }
    }

    fn row(&self) -> [String; 6] {
        let counts = self.collateral.as_ref().map(|it| {
            let [initial, maintenance] =
                [it.haircut_initial_bp, it.haircut_maintenance_bp].map(percent);
            format!(
                "by feed {}, less {initial} ({maintenance} for maintenance)",
                it.feed
            )
        });
        [
            self.asset.to_string(),
            self.decimals.to_string(),
            counts.unwrap_or_else(|| "in full: it is the quote asset".into()),
            self.present_atoms.clone(),
            self.insurance_atoms.clone(),
            self.fees_atoms.clone(),
        ]
    }
}

impl Shown {
    pub(super) fn text(&self) -> String {
        let (round, time) = (self.round, time_of(self.time_ms));
        let verified = format!(
            "yes, trusting {}; but marks, and that no instrument is missing, are this validator's word",
            self.trusted
        );
        let mut text = output::list([
            ("height", format!("{}, round {round}, {time}", self.height)),
            ("verified", verified),
        ]);
        let feeds = self.feeds.iter().map(ShownFeed::row);
        let head = [
            "feed",
            "price",
            "age",
            "stale after",
            "halted by a jump of",
            "step of scenarios",
            "can be traded on",
        ];
        let _ = writeln!(text, "{}", output::table(head, feeds));
        text += &self.instruments();
        let head = [
            "asset",
            "decimals",
            "counts as collateral",
            "in the market, atoms",
            "insurance, atoms",
            "fees, atoms",
        ];
        let assets = self.assets.iter().map(ShownAsset::row);
        let _ = writeln!(text, "{}", output::table(head, assets));
        text + "Parameters, by their names in a market's settings:\n"
            + &parameters(&self.parameters, self.next.as_ref())
    }

    fn instruments(&self) -> String {
        let head = [
            "instrument",
            "feed",
            "kind",
            "expires",
            "lot",
            "tick",
            "mark price",
            "open lots",
            "life",
        ];
        let rows = self.instruments.iter().map(ShownInstrument::row);
        let mut text = match (self.instruments.len(), self.paid_out) {
            (0, 0) => "No instrument is listed yet: governance does that.\n".to_owned(),
            (0, _) => String::new(),
            _ => format!("{}\n", output::table(head, rows)),
        };
        if self.paid_out > 0 {
            let _ = writeln!(
                text,
                "Expired and paid out, which --all shows: {}",
                self.paid_out
            );
        }
        text
    }
}

fn seconds(ms: u64) -> String {
    format!("{} s", decimal::show(ms.into(), 3))
}

fn percent(basis_points: u32) -> String {
    format!("{} %", decimal::show(basis_points.into(), 2))
}

/// A line for each, with what it will be if that differs.
fn parameters(current: &ParametersDocument, next: Option<&ShownNext>) -> String {
    let (current, later) = (json!(current), json!(next.map(|next| &next.parameters)));
    let line = |name: &str, value: &Value| match next {
        Some(next) if later[name] != *value => {
            format!("{value}, and {} from epoch {} on", later[name], next.epoch)
        }
        _ => value.to_string(),
    };
    let all = current.as_object().into_iter().flatten();
    let lines: Vec<_> = all
        .map(|(name, value)| (name.as_str(), line(name, value)))
        .collect();
    output::list(lines)
}

#[cfg(test)]
mod tests {
    use quorate_settlement::Parameters;

    use super::*;

    #[test]
    fn a_parameter_that_will_change_says_when() {
        let now = Parameters::default();
        let next = ShownNext {
            epoch: 3,
            parameters: (&Parameters {
                fee_ppm: 900,
                ..now
            })
                .into(),
        };
        let text = parameters(&(&now).into(), Some(&next));
        let changes: Vec<_> = text.lines().filter(|it| it.contains("epoch")).collect();
        assert_eq!(
            changes,
            ["fee_ppm             200, and 900 from epoch 3 on"]
        );
        assert!(!parameters(&(&now).into(), None).contains("epoch"));
    }
}
