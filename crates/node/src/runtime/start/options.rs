//! What a start is told.

use quorate_files::config::Config;
use quorate_types::{Round, RulesNumber};
use quorate_validator::PoolLimits;

/// How a node is started, when not as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StartOptions {
    /// The data directory is not the newest that this validator had: lost, or restored from a backup. It proposes nothing
    /// until a quorum of others has said what they hold from it. Once is enough: the log remembers. It does not count for a seat
    /// whose share was opened by a key that this process has made.
    pub lost_disk: bool,
    /// See [`Validator::lift_bound`](quorate_validator::Validator::lift_bound).
    pub lift_bound: Option<Round>,
    /// With `lift_bound`: how many members will never answer.
    pub members_gone: u16,
    /// Whether the mark beside the share's key store is heeded and written: see [`StartedError`](crate::started::StartedError).
    /// Not for shares that never were in a file.
    pub marked: bool,
    /// Joins at a peer's newest state before anything else: what [`NodeError::Behind`](crate::NodeError::Behind) asks for.
    pub join: bool,
    /// If the committee does not have this validator, or its share is lost, waits for one that seats it. So does `lost_disk`.
    pub stand_by: bool,
    /// The operator's word that another process with this identity is gone for good: the round that [`RivalError::NotGone`](crate::RivalError::NotGone) names.
    pub only_one: Option<Round>,
    /// The number by which peers tell this process from others with its identity; drawn if absent. Copies of a machine that was
    /// running have the same.
    pub process: Option<u64>,
    /// The highest rules that the program is to know, if not all that it does: to try an upgrade.
    pub rules: Option<RulesNumber>,
}

pub(super) fn pool_limits(config: &Config) -> PoolLimits {
    let count = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
    PoolLimits {
        bytes_max: count(config.limits.pool_bytes),
        transactions_max: count(config.limits.pool_transactions),
        block_bytes_max: count(u64::from(config.limits.block_bytes)),
    }
}

impl StartOptions {
    /// Whether a validator that has no seat, or no share of it, waits for one.
    #[must_use]
    pub const fn waits(self) -> bool {
        self.stand_by || self.lost_disk
    }
}
