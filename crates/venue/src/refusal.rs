//! Why a venue does not do what it is asked, and why it closes orders by itself.

use quorate_types::RejectCode;

use crate::limits::BATCH_ROUNDS;
use crate::message::decimal;

/// Why a request is refused. Codes of the market keep their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The request is none.
    #[error("{0}")]
    Malformed(&'static str),
    /// The connection has not proved that it speaks for the account.
    #[error("log in for this account first")]
    NotLoggedIn,
    /// What should prove that does not.
    #[error(
        "log in with an order of no lots, for the chain, shard and venue of `hello`, whose nonce is its challenge, signed by the account's owner"
    )]
    BadLogin,
    /// The venue has not heard from the chain yet, or not for long.
    #[error("the venue does not know the market's state: try again in a moment")]
    NotReady,
    /// Batches of a lost journal may still come. For programs it is the same as [`Self::NotReady`].
    #[error(
        "the venue has a new journal, and matches nothing until {BATCH_ROUNDS} rounds have passed without an earlier batch: try again in a minute"
    )]
    NewJournal,
    /// Too much waits to be certified.
    #[error("too many trades wait for the chain: try again in a moment")]
    Busy,
    /// There is no room for the account, or for another order.
    #[error("no room for more: {0}")]
    Full(&'static str),
    /// The nonce is not above the last one: the order came twice, or out of order.
    #[error("the nonce must be above {last}, that of the account's last order")]
    Nonce {
        /// The last order's.
        last: u64,
    },
    /// An order that must not trade at once would.
    #[error("it would trade at once, at {}", decimal(*price))]
    WouldTrade {
        /// At which price, in 1e-8 quote.
        price: i64,
    },
    /// No such order of the account rests here.
    #[error("no such order rests here: it was filled, cancelled, or never came")]
    NoOrder,
    /// Reports are asked for of which some are gone.
    #[error(
        "reports up to {after} are forgotten: `quorate account show` has the position, and later ones can be asked for"
    )]
    Forgotten {
        /// The account's last one that is.
        after: u64,
    },
    /// The market would refuse it.
    #[error("{}", of_order(*.0))]
    Market(RejectCode),
}

/// What a code of the market means for an order.
fn of_order(code: RejectCode) -> String {
    match code {
        RejectCode::KeyScope => "the order is signed for another venue".into(),
        RejectCode::OrderExpired => "the order has expired, or does within 5 s: its expiry counts milliseconds since 1970".into(),
        RejectCode::BudgetExceeded => "the account has no line of credit with this venue, has revoked it, or too little of it is left, \
                                       also to close a position: `quorate margin grant`, and docs/venues.md on a line that is used up".into(),
        RejectCode::FeeCap => "the market's fee is above what the order allows: `quorate market show` has it".into(),
        RejectCode::Tick => "the price, which counts 1e-8 of the quote asset, is not a whole number of ticks".into(),
        RejectCode::ReduceOnly => "the order may only reduce a position, and there is none on the other side, or a smaller one".into(),
        RejectCode::OrderCancelled => "the account has cancelled all orders below a nonce on the chain, and this is one: later orders need higher nonces".into(),
        RejectCode::NotRiskReducing => "the account is short of margin, and this fill would not make that better: `quorate margin explain`, then `margin post`".into(),
        code => code.to_string(),
    }
}

impl Refusal {
    /// Its number.
    #[must_use]
    pub const fn number(self) -> u16 {
        match self {
            Self::Malformed(_) => 1,
            Self::NotLoggedIn => 2,
            Self::BadLogin => 3,
            Self::NotReady | Self::NewJournal => 4,
            Self::Busy => 5,
            Self::Full(_) => 6,
            Self::Nonce { .. } => 7,
            Self::WouldTrade { .. } => 8,
            Self::NoOrder => 9,
            Self::Forgotten { .. } => 10,
            Self::Market(code) => code.number(),
        }
    }

    /// Its name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Malformed(_) => "Malformed",
            Self::NotLoggedIn => "NotLoggedIn",
            Self::BadLogin => "BadLogin",
            Self::NotReady | Self::NewJournal => "NotReady",
            Self::Busy => "Busy",
            Self::Full(_) => "Full",
            Self::Nonce { .. } => "Nonce",
            Self::WouldTrade { .. } => "WouldTrade",
            Self::NoOrder => "NoOrder",
            Self::Forgotten { .. } => "Forgotten",
            Self::Market(code) => code.name(),
        }
    }
}

impl From<RejectCode> for Refusal {
    fn from(code: RejectCode) -> Self {
        Self::Market(code)
    }
}

/// Why an order left its book before it was filled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// Its owner asked for it.
    Asked,
    /// It was to trade at once or not at all.
    Immediate,
    /// The market would refuse it by now.
    Refused(RejectCode),
}
