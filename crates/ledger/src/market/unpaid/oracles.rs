//! How oracles divide the room for statements. Only execution finds out that a round cannot be priced, and anybody can bring that round
//! again until it is stale: neither that, nor an oracle that signs without end, may keep out the prices of others.

use quorate_settlement::Body;
use quorate_types::{FeedId, PagedMap};

use crate::admission::AdmissionError;
use crate::market::SharedMarket;
use crate::signatures::GROUP_SIGNED_MAX;

/// A round that is further ahead of the chain is never its feed's newest: all good ones until its time would count as repeats.
const AHEAD_MS: u64 = 10_000;

/// What oracles have signed and is pending.
#[derive(Clone, Debug, Default)]
pub(super) struct Oracles {
    counts: PagedMap<Party, usize>,
    /// The newest round that was admitted of each feed, whatever became of it.
    newest: PagedMap<FeedId, Progress>,
}

/// For whom a statement counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Party {
    Oracle(FeedId),
    /// Rounds of all feeds that are not after their newest, or far ahead. They may be good all the same.
    Repeats,
}

/// A round is new once more in an envelope that is sure to be good, or anybody could use it up with one that is not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Progress {
    timestamp_ms: u64,
    is_sure: bool,
}

/// The place of one statement.
#[derive(Clone, Copy, Debug)]
pub(super) struct OracleClaim {
    party: Party,
    progress: Option<Progress>,
}

impl Oracles {
    /// Finds a statement a place, if an oracle signs it. Each party gets half of what the others leave.
    pub(super) fn claim(
        &self,
        body: &Body,
        is_sure: bool,
        market: &SharedMarket,
    ) -> Result<Option<OracleClaim>, AdmissionError> {
        let (party, progress) = match body {
            Body::OracleUpdate(statement, _) => {
                let timestamp_ms = statement.round.timestamp_ms;
                let progress = Progress {
                    timestamp_ms,
                    is_sure,
                };
                let now_ms = market.with(|market| market.clock().now_ms);
                let is_near = timestamp_ms <= now_ms.saturating_add(AHEAD_MS);
                match is_near && self.newest.get(&statement.feed) < Some(&progress) {
                    true => (Party::Oracle(statement.feed), Some(progress)),
                    false => (Party::Repeats, None),
                }
            }
            Body::SettlePrice(statement, _) => (Party::Oracle(statement.feed), None),
            _ => return Ok(None),
        };
        let own = self.counts.get(&party).copied().unwrap_or(0);
        let others = self.counts.values().sum::<usize>() - own;
        let limit = GROUP_SIGNED_MAX.saturating_sub(others).div_ceil(2);
        if own >= limit {
            return Err(AdmissionError::Full { limit });
        }
        Ok(Some(OracleClaim { party, progress }))
    }

    pub(super) fn add(&mut self, claim: OracleClaim) {
        *self.counts.entry(claim.party).or_default() += 1;
        if let (Party::Oracle(feed), Some(progress)) = (claim.party, claim.progress) {
            self.newest.insert(feed, progress);
        }
    }

    pub(super) fn remove(&mut self, claim: OracleClaim) {
        if let Some(count) = self.counts.get_mut(&claim.party) {
            *count -= 1;
        }
    }
}
