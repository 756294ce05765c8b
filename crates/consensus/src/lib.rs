//! Agreement on an order of blocks: an uncertified DAG, a threshold coin, and the commit rule of Mahi-Mahi.
//!
//! [`Consensus`] is a state machine without I/O: [`Consensus::step`] takes an [`Input`] and the time and appends
//! [`Effect`]s. It keeps the blocks whose ancestors it has, asks peers for those it lacks, says when to make a block
//! and on which parents, which coin shares to combine, and puts out [`Effect::Commit`]s: the same sequence at every
//! honest validator. Blocks come in through a [`Verifier`]; same inputs give same effects.
//!
//! It does not sign, hash payloads, combine shares, read a clock, store or send anything; it executes nothing.
//!
//! Model: n >= 4 validators of which at most f = floor((n-1)/3) are Byzantine, quorum q = n - f (or more); messages
//! take as long as they like. Safety and liveness read no clock: time paces proposals within a bound and spaces out
//! retries.
//!
//! # The rule
//!
//! `docs/spec/agreement.md` has it. Every block leads (AG16), and most are decided by the blocks above them: `slots.rs`. Where they
//! are not, slots that a coin draws decide (AG4 to AG7): that is the rule of Jovanovic et al., "Mahi-Mahi" (arXiv 2410.08670), with
//! corrections. `drawn.rs` has the sequence of these slots, `rule.rs` what is decided about one. The sequence of rounds is in
//! `committer.rs`, what a commit orders in `engine/commit.rs`, when to make a block in `engine/propose.rs`.
//!
//! # Blocks on their way in
//!
//! A block waits in a bounded buffer until its parents are there; when it is full the highest rounds go first, and no
//! author can fill another's part. Of a slot the first block is taken as it comes. A second one makes evidence, and is
//! taken only if a valid block references it. There is no lower bound on how many such twins are taken, because a
//! validator that refuses what an honest peer's block references cuts itself off.
//!
//! What keeps their number down is who may ask for them. A single liar pays for each twin with a block of a later round, as a block
//! has one parent by each author at most. Two that work together do not: if each of their blocks references a block of either, and
//! each time another, the blocks below one double with every round. So whoever shows two blocks of one slot is a *suspect* for some
//! seconds ([`Options::suspicion_micros`]), and while it is,
//!
//! - its blocks are not taken as they come, but only as the answer to a question;
//! - questions are asked on behalf of members that are no suspects, whose blocks wait for the answer, and for suspects' blocks at a
//!   limited rate for each such member ([`FetchOptions::suspects_interval_micros`]).
//!
//! Of such a tree the first two twins make both authors suspects, and nobody asks for the rest. If a third liar, which never
//! equivocates itself, builds on it, it comes at that rate, until garbage collection has passed it.
//!
//! **Every block of an honest author is still taken by every honest validator**, once messages arrive. Honest authors have one block in
//! each slot, so none is a suspect. Let B be a block of one, and X an ancestor of B that is missing here.
//!
//! - B's author holds X: then X is asked for on behalf of B's author, since those for whom a question is asked are the authors of
//!   all blocks that wait for the answer, at first hand or not. Questions under way are bounded and each ends, the rate is above zero,
//!   and B has finitely many ancestors.
//! - B's author had forgotten X's round: some commit made it forget, and that rests on blocks which it held without X. They need not be
//!   ancestors of any block. But whoever gets no further asks members what they hold (`inventory.rs`), and takes that in the order
//!   of their logs. So they come here, make the same commit, and X is forgotten here too.
//!
//! That also brings back what had to be given up for want of room. The argument fails where liars fill a slot with twins first (ADR 0062).
//!
//! No rule of validity or of commits knows suspects. Two honest validators may suspect different members at different times; below a
//! block that both hold they hold the same ancestors, which is all that the commit rule looks at. Rounds need a quorum of blocks, which
//! honest members make without the suspects.
//!
//! # An example
//!
//! ```
//! # #[cfg(feature = "test-utils")] {
//! use quorate_consensus::dag_text::Scenario;
//!
//! // Everybody votes for A's block at round 1, and certifies it; the coin draws A.
//! let scenario = Scenario::parse("wave 4\nvalidators 4\nfull 1..4\nleaders 1 A\ncommit A1 direct")?;
//! let commits = scenario.run()?;
//! assert_eq!(commits.len(), 1);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]

mod authors;
mod checkpoint;
mod coin;
mod committer;
mod dag;
#[cfg(any(test, feature = "test-utils"))]
pub mod dag_text;
mod distance;
mod drawn;
mod engine;
mod fetch;
mod intake;
mod inventory;
mod io;
mod journal;
mod options;
mod patience;
mod rule;
mod shortage;
mod slots;
mod status;
mod suspects;
#[cfg(any(test, feature = "test-utils"))]
pub mod test_utils;
#[cfg(test)]
mod tests;
mod verify;

pub use checkpoint::Checkpoint;
pub use coin::leaders;
pub use engine::Consensus;
pub use inventory::{INVENTORY_MAX, InventoryPart};
pub use io::{Effect, Input, Proposal, Source};
#[cfg(any(test, feature = "mutants"))]
pub use options::Mutation;
pub use options::{FetchOptions, Leading, Options, Pacing};
pub use patience::{Patience, Shares};
pub use shortage::COIN_SHARES_MAX;
#[cfg(any(test, feature = "test-utils"))]
pub use status::Verdict;
pub use status::{Decided, Refused, Status};
pub use verify::{BlockError, VerifiedBlock, Verifier, VerifierError};
