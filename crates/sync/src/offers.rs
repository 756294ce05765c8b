//! The heights at which others can join.
//!
//! Every so many heights a validator keeps its state, which shares all that did not change with the newest; and all commits whose
//! blocks a point's tail names are remembered. All of it lives in memory. What a restart begins with is a point as well, if the commits
//! of its tail were stored with it: the committee may need somebody who can only join there.

use std::sync::Arc;

use quorate_ledger::{Execution, Snapshot};
use quorate_types::{
    Commit, Header, Height, PagedMap, Round, TermStart, Timestamp, ValidatorIndex,
};

use crate::tail::CommitRecord;

/// Newest points that are kept though nobody asks for them.
const POINTS_KEPT: usize = 4;
/// Older points that are kept because somebody did, one for each member: so many liars less one cannot push out another's.
const POINTS_USED_MAX: usize = 8;
/// How long a point counts as used after the last request, in microseconds.
const USED_MICROS: u64 = 120_000_000;

/// The points on offer.
#[derive(Debug)]
pub struct Offers {
    gc_depth: u64,
    /// The height that the term begins above.
    start: Height,
    /// Heights between two points.
    interval: u64,
    /// The commits of the points' tails and of the newest height's.
    commits: PagedMap<Height, Arc<CommitRecord>>,
    points: PagedMap<Height, Point>,
    /// The point that each member last asked for, and when.
    used: PagedMap<ValidatorIndex, (Height, Timestamp)>,
}

#[derive(Debug)]
struct Point {
    snapshot: Snapshot,
    leader_round: Round,
}

impl Offers {
    /// No points yet. There will be one every `interval` heights: whoever joins catches up at most so many, plus what passes while it
    /// fetches the state. `gc_depth` is the rule's, and `start` the height that the committee's term begins above.
    #[must_use]
    pub const fn new(gc_depth: u64, interval: u64, start: Height) -> Self {
        Self {
            gc_depth,
            start,
            interval,
            commits: PagedMap::new(),
            points: PagedMap::new(),
            used: PagedMap::new(),
        }
    }

    /// The term begins, with this state: new members join here, and the committee may need them to go on.
    pub fn begin(&mut self, start: TermStart, snapshot: Snapshot) {
        let point = Point {
            snapshot,
            leader_round: start.round,
        };
        self.points.insert(start.height, point);
    }

    /// This validator goes on from `head` with this state and the commits that [`Offers::tail`] gave there, newest first. Others can
    /// join here once it is certified.
    pub fn resume(&mut self, head: &Header, snapshot: Snapshot, tail: Vec<CommitRecord>) {
        if tail.first().is_none_or(|newest| newest.header != *head) {
            return;
        }
        let commits = tail.into_iter();
        self.commits
            .extend(commits.map(|commit| (commit.header.height, Arc::new(commit))));
        let point = Point {
            snapshot,
            leader_round: head.leader_round,
        };
        self.points.insert(head.height, point);
    }

    /// The commits that whoever joins at the newest executed height needs, newest first; none if they do not go back far enough.
    #[must_use]
    pub fn tail(&self) -> Vec<Arc<CommitRecord>> {
        let Some((_, newest)) = self.commits.last_key_value() else {
            return Vec::new();
        };
        let round = newest.header.leader_round;
        if !self.has_tail(round) {
            return Vec::new();
        }
        let least = round.back(self.gc_depth);
        let mut complete = false;
        let commits = self.commits.values().rev().take_while(|commit| {
            // The first below shows that no more are needed.
            !std::mem::replace(&mut complete, commit.header.leader_round < least)
        });
        commits.map(Arc::clone).collect()
    }

    /// A commit was executed. One that ends the term is a point of the next alone.
    pub fn executed(&mut self, commit: &Commit, execution: &Execution) {
        let record = CommitRecord {
            header: execution.header.clone(),
            blocks: commit.references().collect(),
        };
        self.commits.insert(commit.height, Arc::new(record));
        if !commit.height.0.is_multiple_of(self.interval) || execution.header.successor().is_some()
        {
            return;
        }
        let point = Point {
            snapshot: execution.snapshot.clone(),
            leader_round: commit.leader.round,
        };
        self.points.insert(commit.height, point);
    }

    /// A height was certified: points that nobody needs are let go.
    pub fn certified(&mut self, height: Height, now: Timestamp) {
        if !height.0.is_multiple_of(self.interval) {
            return;
        }
        let newest: Vec<Height> = self
            .points
            .range(..=height)
            .map(|(height, _)| *height)
            .collect();
        let older = newest.len().saturating_sub(POINTS_KEPT);
        let mut used = 0;
        for height in newest[..older].iter().rev() {
            let mut asked = self.used.values();
            let recently =
                asked.any(|(point, at)| point == height && now.micros_since(*at) < USED_MICROS);
            if recently && used < POINTS_USED_MAX {
                used += 1;
            } else {
                self.points.remove(height);
            }
        }
        self.forget_commits();
    }

    /// Forgets commits that no kept or coming point's tail names.
    fn forget_commits(&mut self) {
        let points = self.points.iter();
        let points = points.map(|(height, point)| (*height, point.leader_round));
        let newest = self.commits.last_key_value();
        let newest = newest.map(|(height, commit)| (*height, commit.header.leader_round));
        let tails = points.chain(newest).map(|(height, round)| {
            let least = round.back(self.gc_depth);
            // The first below shows that no more are needed.
            let mut commits = self.commits.range(..=height).rev();
            let below = commits.find(|(_, commit)| commit.header.leader_round < least);
            below.map_or(Height(0), |(lowest, _)| *lowest)..=height
        });
        let tails: Vec<_> = tails.collect();
        self.commits
            .retain(|height, _| tails.iter().any(|tail| tail.contains(height)));
    }

    /// The height of a point: that at `height`, if there is one, or the newest at or below `certified`.
    #[must_use]
    pub fn find(&self, height: Option<Height>, certified: Height) -> Option<Height> {
        let (height, leader_round) = match height {
            Some(height) if height > certified => return None,
            Some(height) => (height, self.points.get(&height)?.leader_round),
            None => {
                let (height, point) = self.points.range(..=certified).next_back()?;
                (*height, point.leader_round)
            }
        };
        (height <= self.start || self.has_tail(leader_round)).then_some(height)
    }

    /// A member joins at this point: it is kept for a while, instead of the one that the member asked for before.
    pub fn keep_for(&mut self, member: ValidatorIndex, point: Height, now: Timestamp) {
        self.used.insert(member, (point, now));
    }

    /// Whether the commits here go back as far as a point with this round needs.
    fn has_tail(&self, leader_round: Round) -> bool {
        let least = leader_round.back(self.gc_depth);
        let first = self.commits.first_key_value();
        first.is_some_and(|(lowest, first)| {
            *lowest == self.start.next() || first.header.leader_round < least
        })
    }

    /// Commits from `from` downwards, about `bytes_max` bytes of them and at least one. `None`: the point is not on offer.
    #[must_use]
    pub fn commits(
        &self,
        point: Height,
        from: Height,
        bytes_max: usize,
    ) -> Option<Vec<Arc<CommitRecord>>> {
        self.points.get(&point)?;
        let mut bytes = 0;
        let commits = self.commits.range(..=from.min(point)).rev();
        let fit = commits.take_while(|(_, commit)| {
            let first = bytes == 0;
            bytes += HEADER_BYTES + REFERENCE_BYTES * commit.blocks.len();
            first || bytes <= bytes_max
        });
        Some(fit.map(|(_, commit)| Arc::clone(commit)).collect())
    }

    /// The state at a point. `None`: the point is not on offer.
    #[must_use]
    pub fn snapshot(&self, point: Height) -> Option<Snapshot> {
        Some(self.points.get(&point)?.snapshot.clone())
    }
}

/// Bytes of an encoded header.
const HEADER_BYTES: usize = Header::LENGTH;
/// Bytes of an encoded reference.
const REFERENCE_BYTES: usize = 8 + 2 + 32;
