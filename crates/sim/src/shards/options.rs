//! What to simulate of networks of shards.

use std::ops::Range;

/// What one call simulates.
#[derive(Clone, Debug)]
pub struct ShardsOptions {
    /// How many shards, from 2 to 16.
    pub shards: u16,
    /// The seeds, in order.
    pub seeds: Range<u64>,
    /// Run every seed twice and compare the hashes of the traces.
    pub check_determinism: bool,
    /// Run a seed that fails again, to write its timeline.
    pub timeline: bool,
    /// How many seeds run at one time. Worlds share nothing, so it changes no outcome.
    pub threads: usize,
    /// A deliberate mistake of the world itself.
    pub fault: Option<ShardsFault>,
    /// A deliberate mistake in every shard's part between shards.
    #[cfg(feature = "mutants")]
    pub mutation: Option<quorate_crossing::Mutation>,
}

impl ShardsOptions {
    /// Each seed draws its own mix of everything.
    #[must_use]
    pub const fn new(shards: u16, seeds: Range<u64>) -> Self {
        Self {
            shards,
            seeds,
            check_determinism: false,
            timeline: true,
            threads: 1,
            fault: None,
            #[cfg(feature = "mutants")]
            mutation: None,
        }
    }
}

/// A deliberate mistake around the ledgers: tests must notice each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShardsFault {
    /// A committee certifies a second history, and relayers carry it.
    TwoHistories,
    /// The same, and somebody shows it to the beacon.
    Fork,
    /// The beacon's committee certifies a record that it has not made, and somebody brings it to the shards.
    ForgedRecord,
    /// A committee's term ends as soon as the next one has its key.
    TurnWithoutRecord,
    /// Certificates under a shard's first key count after it has a fresh one.
    OldKeyCounts,
    /// Shards go over to others than those who were drawn.
    NotDrawn,
    /// A shard goes over only when all have come who were drawn.
    EverybodyAwaited,
    /// Certificates count of a committee that the beacon has stopped.
    StoppedTaken,
    /// Honest members consent to whatever committee is named.
    ConsentToAnybody,
    /// Committees leave before the last heights of their terms are certified, and nobody certifies those afterwards.
    LeaveUncertified,
    /// What a commit removes from the state stays on disk.
    KeepRemoved,
    /// A restart leaves out the last commit before it.
    LoseCommit,
    /// Nobody relays, not even when everybody is well.
    NobodyRelays,
    /// No committee turns while a shard is silent, so that nothing expires.
    NobodyTurns,
    /// No shard says how far it has used one that is lost.
    NobodyAnswers,
}
