//! Named limits, each with its reason.

pub use quorate_types::limits::{DOUBTS_MAX, FEEDS_MAX, POSITIONS_MAX};
pub use quorate_types::limits::{MARKET_ABROAD_MAX as ABROAD_MAX, MARKET_SUPPLY_MAX as SUPPLY_MAX};

/// Legs of a bilateral trade (SE6).
pub const TRADE_LEGS_MAX: u32 = 8;
/// Fills of one batch: with two signed orders each, a batch stays below half of the largest transaction.
pub const FILLS_MAX: u32 = 16;
/// Accounts that one page of payoffs handles, so that an operation's work is bounded.
pub const PAGE_MAX: u32 = 64;
/// Counterparties that one absorption reduces for each position, for the same reason.
pub const REDUCED_MAX: usize = 64;
/// Curves of one oracle statement: expiries of one feed.
pub const CURVES_MAX: u32 = 64;
/// Perpetuals of one feed with a funding rate.
pub const FUNDING_MAX: u32 = 16;
/// Instruments of a market that were not purged: a round prices all of its feed.
pub const INSTRUMENTS_MAX: usize = 4_096;
/// Lots of one instrument that may be held long from rules 2 on, whatever its cap: all payoffs of an expiry add up within 128 bits.
pub const OPEN_INTEREST_MAX: u64 = (1 << 48) - 1;
/// Shards that one operation across shards may involve besides this one.
pub const PEERS_MAX: u32 = 8;
/// Atoms of one asset that may ever be deposited: sums over all markets stay within 128 bits.
pub const TURNOVER_MAX: u128 = 1 << 116;
/// Lines of credit that one account may grant.
pub const BUDGETS_MAX: usize = 32;
/// Cancels of one account at one venue that are remembered: the one in force, and those to come.
pub const CANCELS_MAX: u32 = 8;
/// Order fills and lines that one block forgets at its end, so that its work is bounded; more than full blocks of fills make
/// one after another.
pub const FORGET_MAX: usize = 16_384;
/// A funding index is below this in magnitude, in quote atoms a lot, so that cells stay within their limit.
pub const FUNDING_INDEX_MAX: i64 = 1 << 60;
/// Highest identifier of an instrument. Those above stand for collateral in risk tables.
pub const INSTRUMENT_ID_MAX: u32 = (1 << 31) - 1;
