//! A picture of a verdict: for each feed what the account is worth against the price, if the other feeds are at their worst.

use quorate_console::svg::{coloured_text, page, polyline, push, text};
use quorate_margin::{FeedExplanation, VOLATILITIES};

use super::situation::Situation;

const WIDTH: f64 = 680.0;
const PANEL: f64 = 240.0;
const LEFT: f64 = 90.0;
const GAP: f64 = 64.0;
const COLOURS: [&str; VOLATILITIES] = ["#1f6feb", "#333333", "#cf222e"];
const ATOMS: f64 = 1e6;
const PRICES: f64 = 1e8;

/// One feed of an account's margin.
pub(super) struct Figure {
    pub(super) name: String,
    /// Position of the binding scenario.
    pub(super) binding: usize,
    /// Every scenario, price by price and in each by volatility.
    pub(super) points: Vec<Point>,
}

/// What all that is held and pending on a feed is worth in a scenario, in quote atoms.
pub(super) struct Point {
    /// In 1e-8 quote.
    pub(super) price: i64,
    /// In 1e-4.
    pub(super) volatility_factor: u32,
    pub(super) settled: i128,
    pub(super) pending: i128,
}

/// The figures of a situation, feed by feed.
pub(super) fn figures(situation: &Situation) -> anyhow::Result<Vec<Figure>> {
    let feeds = situation.explanation.feeds.iter();
    let figure = |of: &FeedExplanation| {
        let feed = &situation.feeds[usize::try_from(of.feed.0)?];
        let points = of.scenarios.iter().enumerate();
        let point = |(scenario, (settled, pending)): (usize, &(i128, i128))| {
            let (price, volatility_factor) = feed.scenario(scenario)?;
            Ok(Point {
                price,
                volatility_factor,
                settled: *settled,
                pending: *pending,
            })
        };
        Ok(Figure {
            name: feed.name.clone(),
            binding: of.scenario,
            points: points.map(point).collect::<anyhow::Result<_>>()?,
        })
    };
    feeds.map(figure).collect()
}

/// A self-contained SVG of an account whose surplus is R at the worst of what is pending, and M with nothing pending.
pub(super) fn svg(robust: i128, surplus: i128, figures: &[Figure]) -> String {
    let mut body = String::new();
    let mut top = GAP;
    if figures.is_empty() {
        let nothing = "Nothing is held or pending that depends on a price.";
        text(&mut body, (LEFT, GAP / 2.0), "start", nothing);
    }
    for figure in figures {
        Panel::new(robust, surplus, figure).draw(&mut body, top);
        top += PANEL + GAP;
    }
    page((WIDTH + LEFT + 24.0, top), &body)
}

struct Panel {
    title: String,
    prices: Vec<f64>,
    factors: Vec<u32>,
    /// By scenario: with nothing pending, and with all of it at its worst.
    now: Vec<f64>,
    worst: Vec<f64>,
    binding: usize,
}

impl Panel {
    #[expect(
        clippy::cast_precision_loss,
        clippy::as_conversions,
        reason = "a picture needs no more"
    )]
    fn new(robust: i128, surplus: i128, of: &Figure) -> Self {
        let points = || of.points.iter();
        let bound = points().nth(of.binding);
        let worst = robust - bound.map_or(0, |point| point.settled + point.pending);
        let now = surplus - points().map(|point| point.settled).min().unwrap_or(0);
        let factors = points().map(|point| point.volatility_factor);
        Self {
            title: format!(
                "{}: surplus against price at initial margin, other feeds at their worst (R = {:.2})",
                of.name,
                robust as f64 / ATOMS
            ),
            prices: points().map(|point| point.price as f64 / PRICES).collect(),
            factors: factors.take(VOLATILITIES).collect(),
            now: points()
                .map(|point| (now + point.settled) as f64 / ATOMS)
                .collect(),
            worst: points()
                .map(|point| (worst + point.settled + point.pending) as f64 / ATOMS)
                .collect(),
            binding: of.binding,
        }
    }

    fn draw(&self, out: &mut String, top: f64) {
        let all = || self.now.iter().chain(&self.worst).copied();
        let (low, high) = (all().fold(0.0, f64::min), all().fold(0.0, f64::max));
        let span = if high > low { high - low } else { 1.0 };
        let (first, last) = (self.prices[0], self.prices[self.prices.len() - 1]);
        // Nodes stand at equal distances in the logarithm.
        let x = |price: f64| LEFT + (price / first).ln() / (last / first).ln() * WIDTH;
        let y = |value: f64| top + (high - value) / span * PANEL;
        text(out, (LEFT, top - 24.0), "start", &self.title);
        let zero = y(0.0);
        let right = LEFT + WIDTH;
        push(
            out,
            format_args!("<path d=\"M{LEFT} {zero:.1}H{right}\" stroke=\"#999\"/>"),
        );
        for value in [low, 0.0, high] {
            text(
                out,
                (LEFT - 6.0, y(value) + 4.0),
                "end",
                &format!("{value:.0}"),
            );
        }
        for price in self.prices.iter().step_by(VOLATILITIES) {
            let under = (x(*price), top + PANEL + 18.0);
            text(out, under, "middle", &format!("{price:.0}"));
        }
        for (volatility, colour) in COLOURS.iter().enumerate() {
            for (values, dash) in [(&self.now, " stroke-dasharray=\"4 4\""), (&self.worst, "")] {
                let at = (volatility..values.len()).step_by(VOLATILITIES);
                let points = at.map(|at| (x(self.prices[at]), y(values[at])));
                polyline(out, points, colour, dash);
            }
        }
        let mut at = LEFT;
        for (factor, colour) in self.factors.iter().zip(COLOURS) {
            let words = format!("volatility x {}", f64::from(*factor) / 1e4);
            coloured_text(out, (at, top - 8.0), "start", colour, &words);
            at += 150.0;
        }
        text(out, (right, top - 8.0), "end", "dashed: nothing pending");
        let (price, value) = (self.prices[self.binding], self.worst[self.binding]);
        push(
            out,
            format_args!(
                "<circle cx=\"{:.1}\" cy=\"{:.1}\" r=\"5\" fill=\"none\" stroke=\"#000\" stroke-width=\"2\"/>",
                x(price),
                y(value)
            ),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_picture_without_positions_says_so() {
        assert!(svg(5, 5, &[]).contains("Nothing is held or pending"));
    }

    /// The lowest points of the lines are M and R.
    #[test]
    fn lines_end_at_the_figures_that_the_text_gives() {
        let docs = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/margin/");
        for (name, surplus, robust) in [
            ("holds", 966.93183, 719.341097),
            ("breach", -1226.00428, -1226.00428),
        ] {
            let text = std::fs::read_to_string(format!("{docs}{name}.toml")).unwrap();
            let situation = Situation::new(&toml::from_str(&text).unwrap()).unwrap();
            let (all, figures) = (&situation.explanation, figures(&situation).unwrap());
            let panel = Panel::new(all.robust, all.surplus, &figures[0]);
            let least = |values: &[f64]| values.iter().copied().fold(f64::MAX, f64::min);
            assert!((least(&panel.now) - surplus).abs() < 1e-5);
            assert!((least(&panel.worst) - robust).abs() < 1e-5);
        }
    }
}
