//! State sync: the points that this node offers, and how it joins at another's.

mod history;
mod join;
mod lag;
mod own;
mod parts;
mod points;
mod shown;
mod withdrawals;

pub(crate) use history::{Backfill, run as run_history};
pub(crate) use join::{Client, Join, client};
pub(crate) use lag::Lag;
pub(crate) use own::carry_over;
pub(crate) use points::Points;
pub(crate) use shown::Shown;
#[cfg(test)]
pub(crate) use {join::for_commits, parts::Parts};
