//! What a market's receipt says has happened besides changes of balances. The names are those of the JavaScript client.

use quorate_console::decimal;
use quorate_types::{MarketEvent, Outcome};
use serde::Serialize;
use serde::ser::SerializeMap;
use serde_json::Value;

/// An event. In JSON its fields stand beside `kind`.
pub(crate) struct ShownEvent {
    kind: &'static str,
    fields: Vec<(&'static str, Value)>,
}

/// An id, or an amount that a number of JSON may not hold.
fn text(value: impl ToString) -> Value {
    value.to_string().into()
}

impl ShownEvent {
    /// All of an outcome, in order.
    pub(crate) fn all(outcome: &Outcome) -> Vec<Self> {
        match outcome {
            Outcome::Market { events, .. } => events.iter().map(Self::new).collect(),
            Outcome::Applied { .. } | Outcome::Rejected { .. } => Vec::new(),
        }
    }

    fn new(event: &MarketEvent) -> Self {
        macro_rules! shown {
            ($kind:literal, $($field:ident: $value:expr),*) => {
                Self { kind: $kind, fields: vec![$((stringify!($field), $value.into())),*] }
            };
        }
        match *event {
            MarketEvent::Priced { feed, round } => shown!("priced", feed: feed.0, round: round),
            MarketEvent::Halted { feed, round } => shown!("halted", feed: feed.0, round: round),
            MarketEvent::Withdrawn {
                number,
                account,
                asset,
                amount,
                destination,
            } => shown!("withdrawn", number: number, account: text(account), asset: asset.0,
                amount: text(amount), destination: text(destination)),
            MarketEvent::Filled { order, lots, price } => {
                shown!("filled", order: text(order), lots: lots, price: decimal::price(price))
            }
            MarketEvent::Called { account, deadline } => {
                shown!("called", account: text(account), deadline: deadline.0)
            }
            MarketEvent::Cured { account } => shown!("cured", account: text(account)),
            MarketEvent::Liquidated { account, penalty } => {
                shown!("liquidated", account: text(account), penalty: text(penalty))
            }
            MarketEvent::Absorbed {
                account,
                insurance,
                shared,
                left,
            } => shown!("absorbed", account: text(account), insurance: text(insurance),
                shared: text(shared), left: text(left)),
            MarketEvent::PaidOut {
                account,
                instrument,
                payoff,
            } => shown!("paid-out", account: text(account), instrument: instrument.0,
                payoff: text(payoff)),
            MarketEvent::Purged { instrument } => shown!("purged", instrument: instrument.0),
            MarketEvent::Decided { cross, is_applied } => {
                shown!("decided", cross: text(cross), applied: is_applied)
            }
            MarketEvent::Refused { order, lots, code } => {
                shown!("refused", order: text(order), lots: lots, code: code.number(),
                    reason: code.name())
            }
        }
    }

    /// For people. A withdrawal has a line of its own.
    pub(crate) fn line(&self) -> Option<String> {
        let fields = self.fields.iter().map(|(name, value)| match value {
            Value::String(text) => format!("{name} {text}"),
            other => format!("{name} {other}"),
        });
        let fields: Vec<String> = fields.collect();
        (self.kind != "withdrawn").then(|| format!("{}: {}", self.kind, fields.join(", ")))
    }
}

impl Serialize for ShownEvent {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("kind", self.kind)?;
        for (name, value) in &self.fields {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}
