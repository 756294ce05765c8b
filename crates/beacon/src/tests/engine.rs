//! The engine by hand: one walk through a turn, and every refusal on the way.

mod anchor;
mod draw;
mod fork;
mod incoming;
mod report;
mod start;
mod stopped;
mod succession;
mod turn;
mod validators;
mod walk;

use quorate_types::CommitteeHash;

const NONE: CommitteeHash = CommitteeHash::ZERO;
