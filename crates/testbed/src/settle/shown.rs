//! What came of a market, for people and programs.

use quorate_console::decimal::{self, PRICE_PLACES, QUOTE_PLACES};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output::{self, grouped};
use quorate_settlement::Market;
use quorate_settlement::synthetic::QUOTE;
use serde::Serialize;

use super::watch::{Sample, Watch};

/// The log that a market has.
#[derive(Serialize)]
pub(crate) struct Written {
    pub(crate) log: String,
    pub(crate) bytes: usize,
}

impl Written {
    fn text(&self) -> String {
        format!("{}, {} bytes", self.log, grouped(as_u128(self.bytes)))
    }
}

/// A market's end, and how it got there. Amounts are decimal numbers in quotes.
#[derive(Serialize)]
pub(crate) struct Summary {
    /// None if no log was asked for.
    #[serde(flatten)]
    written: Option<Written>,
    blocks: usize,
    applied: u64,
    rejected: u64,
    kinds: Vec<KindCount>,
    rejections: Vec<CodeCount>,
    fills: Fills,
    price: Prices,
    open_interest: OpenInterest,
    margin: Margin,
    events: Events,
    books: Sums,
    digest: String,
}

#[derive(Serialize)]
struct KindCount {
    kind: &'static str,
    applied: u64,
    rejected: u64,
}

#[derive(Serialize)]
struct CodeCount {
    code: u16,
    name: &'static str,
    meaning: String,
    count: u64,
}

#[derive(Serialize)]
struct Fills {
    settled: u64,
    refused: u64,
}

#[derive(Serialize)]
struct Prices {
    first: String,
    lowest: String,
    highest: String,
    last: String,
}

#[derive(Serialize)]
struct OpenInterest {
    perpetual: String,
    futures: String,
    options: String,
    highest: String,
}

/// Accounts by verdict, at the end, and the most that had to breach at one time.
#[derive(Serialize)]
struct Margin {
    must_hold: u64,
    open: u64,
    must_breach: u64,
    most_must_breach: u64,
}

#[derive(Serialize)]
struct Events {
    calls: u64,
    cured: u64,
    liquidations: u64,
    defaults: u64,
    paid_by_insurance: String,
    paid_by_the_other_side: String,
    payoffs: u64,
    instruments_settled: u64,
    oracle_rounds_halted: u64,
}

#[derive(Serialize)]
struct Sums {
    accounts: String,
    debt: String,
    insurance: String,
    fees: String,
    rest: String,
    came: String,
    balanced: bool,
}

impl Summary {
    pub(crate) fn new(
        watch: &Watch,
        market: &Market,
        blocks: usize,
        written: Option<Written>,
    ) -> Result<Self, Failure> {
        let (applied, rejected) = watch.counts();
        let kinds = watch.kinds.iter();
        let rejections = watch.rejected.iter();
        Ok(Self {
            written,
            blocks,
            applied,
            rejected,
            kinds: kinds
                .map(|(kind, (applied, rejected))| KindCount {
                    kind,
                    applied: *applied,
                    rejected: *rejected,
                })
                .collect(),
            rejections: rejections
                .map(|(code, count)| CodeCount {
                    code: code.number(),
                    name: code.name(),
                    meaning: code.to_string(),
                    count: *count,
                })
                .collect(),
            fills: Fills {
                settled: watch.fills.0,
                refused: watch.fills.1,
            },
            price: Prices::new(&watch.samples),
            open_interest: OpenInterest::new(&watch.samples),
            margin: Margin::new(&watch.samples),
            events: Events::new(watch),
            books: Sums::new(market)?,
            digest: market.digest().to_string(),
        })
    }

    pub(crate) fn text(&self) -> String {
        let kinds = self.kinds.iter().map(|kind| {
            let (applied, rejected) = (grouped(kind.applied), grouped(kind.rejected));
            [kind.kind.to_owned(), applied, rejected]
        });
        let mut text = output::table(["operation", "applied", "rejected"], kinds);
        if !self.rejections.is_empty() {
            let codes = self.rejections.iter().map(|code| {
                let (number, count) = (code.code.to_string(), grouped(code.count));
                [number, code.meaning.clone(), count]
            });
            text.push('\n');
            text.push_str(&output::table(["rejected", "because", "times"], codes));
        }
        text.push('\n');
        text.push_str(&self.figures());
        text
    }

    fn figures(&self) -> String {
        let (price, interest, margin) = (&self.price, &self.open_interest, &self.margin);
        let (events, books) = (&self.events, &self.books);
        output::list([
            (
                "operations",
                format!(
                    "{} applied and {} rejected in {} blocks",
                    grouped(self.applied),
                    grouped(self.rejected),
                    self.blocks
                ),
            ),
            (
                "fills",
                format!(
                    "{} settled and {} refused",
                    grouped(self.fills.settled),
                    grouped(self.fills.refused)
                ),
            ),
            (
                "price",
                format!(
                    "{} at first, {} at last, from {} to {}; the oracle was halted for {} rounds",
                    price.first,
                    price.last,
                    price.lowest,
                    price.highest,
                    events.oracle_rounds_halted
                ),
            ),
            (
                "open interest",
                format!(
                    "{} perpetual, {} futures, {} options at last; {} at most",
                    interest.perpetual, interest.futures, interest.options, interest.highest
                ),
            ),
            (
                "margin",
                format!(
                    "{} accounts must hold, {} are open, {} must breach at last; {} at most",
                    margin.must_hold, margin.open, margin.must_breach, margin.most_must_breach
                ),
            ),
            (
                "calls",
                format!(
                    "{} accounts called, {} cured, {} slices liquidated",
                    events.calls, events.cured, events.liquidations
                ),
            ),
            (
                "defaults",
                format!(
                    "{}: {} paid by insurance, {} by the other side, {} still owed",
                    events.defaults,
                    events.paid_by_insurance,
                    events.paid_by_the_other_side,
                    books.debt
                ),
            ),
            (
                "expiries",
                format!(
                    "{} positions paid out of {} instruments",
                    events.payoffs, events.instruments_settled
                ),
            ),
            (
                "conservation",
                format!(
                    "{} in accounts + {} insurance + {} fees + {} rounding {} {} deposited less withdrawn",
                    books.accounts,
                    books.insurance,
                    books.fees,
                    books.rest,
                    if books.balanced { "=" } else { "is not" },
                    books.came
                ),
            ),
            ("state", self.digest.clone()),
            (
                "log",
                self.written
                    .as_ref()
                    .map_or_else(|| "none".into(), Written::text),
            ),
        ])
    }
}

fn as_u128(bytes: usize) -> u128 {
    u128::try_from(bytes).unwrap_or(u128::MAX)
}

/// Quotes with two digits behind the point, rounded down.
fn quotes(atoms: i128) -> String {
    let cents = atoms.div_euclid(10_000);
    let sign = if cents < 0 { "-" } else { "" };
    let cents = cents.unsigned_abs();
    format!("{sign}{}.{:02}", grouped(cents / 100), cents % 100)
}

fn paid(atoms: u128) -> String {
    quotes(i128::try_from(atoms).unwrap_or(i128::MAX))
}

impl Prices {
    fn new(samples: &[Sample]) -> Self {
        let prices = || samples.iter().filter_map(|sample| sample.price);
        let show = |price: Option<i64>| {
            let price = i128::from(price.unwrap_or(0));
            // Cents are enough for people, and the last digits are noise.
            decimal::show(price / 1_000_000, PRICE_PLACES - 6)
        };
        Self {
            first: show(prices().next()),
            lowest: show(prices().min()),
            highest: show(prices().max()),
            last: show(prices().next_back()),
        }
    }
}

impl OpenInterest {
    fn new(samples: &[Sample]) -> Self {
        let last = samples.last().map(|sample| sample.interest);
        let last = last.unwrap_or_default();
        let highest = samples.iter().map(|sample| sample.interest.total()).max();
        Self {
            perpetual: quotes(last.perpetual),
            futures: quotes(last.futures),
            options: quotes(last.options),
            highest: quotes(highest.unwrap_or(0)),
        }
    }
}

impl Margin {
    fn new(samples: &[Sample]) -> Self {
        let last = samples.last().copied().unwrap_or_default();
        let most = samples.iter().map(|sample| sample.breaches).max();
        Self {
            must_hold: last.holds,
            open: last.open,
            must_breach: last.breaches,
            most_must_breach: most.unwrap_or(0),
        }
    }
}

impl Events {
    fn new(watch: &Watch) -> Self {
        let total = &watch.total;
        Self {
            calls: total.calls,
            cured: total.cured,
            liquidations: total.liquidations,
            defaults: total.defaults,
            paid_by_insurance: paid(total.insured),
            paid_by_the_other_side: paid(total.shared),
            payoffs: total.payoffs,
            instruments_settled: total.purged,
            oracle_rounds_halted: total.halts,
        }
    }
}

impl Sums {
    fn new(market: &Market) -> Result<Self, Failure> {
        let books = market.books(QUOTE).or_fail(Kind::Other)?;
        let exactly = |atoms| decimal::show(atoms, QUOTE_PLACES);
        Ok(Self {
            accounts: exactly(books.free + books.collateral + books.entries - books.debt),
            debt: exactly(books.debt),
            insurance: exactly(books.insurance),
            fees: exactly(books.fees),
            rest: exactly(books.rest),
            came: exactly(books.came),
            balanced: books.are_balanced(),
        })
    }
}
