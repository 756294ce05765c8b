//! Named limits, each with its reason.

/// Accounts that one venue serves: the copy of the market holds each of them.
pub const ACCOUNTS_MAX: usize = 4_096;
/// Orders of one account that rest at the same time.
pub const ORDERS_OF_ACCOUNT_MAX: usize = 1_024;
/// Orders that rest at the same time: with the rest of the state they fit one record of the journal.
pub const ORDERS_MAX: usize = 65_536;
/// Fills whose end the chain has not certified; then orders that would match are refused until it catches up.
pub const OPEN_FILLS_MAX: usize = 4_096;
/// Fills that are remembered after their end, for clients that were away.
pub const PAST_FILLS_MAX: usize = 16_384;
/// Batches that are on their way at the same time: enough for several rounds of agreement.
pub const BATCHES_MAX: usize = 32;
/// With so many on their way, trades wait until they fill a batch.
pub const BATCHES_SMALL: usize = 8;
/// Rounds for which a batch may wait to be ordered, before it is renewed.
pub const BATCH_ROUNDS: u64 = 400;
/// Expired forms of a batch that are remembered: after a loss one of them may be the one that is executed.
pub const EXPIRED_MAX: u16 = 16;
/// Milliseconds for which an order must still be good to be matched, or [`BATCH_ROUNDS`]. One that expires on its way to the chain
/// would use up the lots of others for nothing.
pub const ORDER_LIFE_MS: u64 = 5_000;
/// Milliseconds for which a height is good to match on: a market never rests, and its venues look every second.
pub const VIEW_LIFE_MS: u64 = 10_000;
/// Milliseconds after which a batch that nobody has heard of is handed in again.
pub const RESEND_MS: u64 = 3_000;
/// Lane of the venue's account that batches are numbered in: its owner uses lane 0 for all else.
pub const BATCH_LANE: u16 = 1;
/// Fills or orders that one answer lists.
pub const LISTED_MAX: usize = 1_000;
