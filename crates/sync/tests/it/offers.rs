//! What a validator keeps for others to join at, and for how long.

use quorate_ledger::Ledger;
use quorate_sync::Offers;
use quorate_types::{
    BlockId, BlockRef, Commit, CommitteeHash, Height, Round, Timestamp, ValidatorIndex,
};

use crate::support::genesis;

const GC_DEPTH: u64 = 4;
const INTERVAL: u64 = 10;
/// Longer than a point counts as used.
const LATER: u64 = 121_000_000;

/// A chain with one commit a round, and what it offers.
struct Chain {
    ledger: Ledger,
    offers: Offers,
    now: Timestamp,
}

impl Chain {
    fn new() -> Self {
        Self {
            ledger: Ledger::genesis(&genesis()).unwrap(),
            offers: Offers::new(GC_DEPTH, INTERVAL, Height(0)),
            now: Timestamp(0),
        }
    }

    fn execute(&mut self) -> Height {
        self.execute_naming(CommitteeHash::ZERO)
    }

    fn execute_naming(&mut self, next_committee: CommitteeHash) -> Height {
        let height = self.ledger.head().height.next();
        let commit = Commit {
            height,
            leader: BlockRef {
                round: Round(height.0),
                author: ValidatorIndex(0),
                id: BlockId([1; 32]),
            },
            timestamp_ms: height.0,
            blocks: Vec::new(),
        };
        let mut execution = self.ledger.execute(&commit).unwrap();
        execution.header.next_committee = next_committee;
        self.offers.executed(&commit, &execution);
        height
    }

    /// Executes and certifies up to a height.
    fn grow(&mut self, to: u64) {
        while self.ledger.head().height.0 < to {
            let height = self.execute();
            self.offers.certified(height, self.now);
        }
    }

    fn newest(&self, certified: u64) -> Option<u64> {
        let found = self.offers.find(None, Height(certified))?;
        Some(found.0)
    }

    fn ask(&mut self, member: u16, point: u64) {
        let member = ValidatorIndex(member);
        self.offers.keep_for(member, Height(point), self.now);
    }

    fn has(&self, height: u64) -> bool {
        let certified = self.ledger.head().height;
        let found = self.offers.find(Some(Height(height)), certified);
        found.is_some()
    }
}

#[test]
fn a_point_is_offered_every_so_many_heights_once_it_is_certified() {
    let mut chain = Chain::new();
    chain.grow(9);
    assert_eq!(chain.newest(9), None);
    chain.grow(25);
    assert_eq!(chain.newest(25), Some(20));
    assert_eq!(chain.newest(19), Some(10), "20 has no certificate yet");
    assert_eq!(chain.newest(9), None);
    assert!(chain.has(10) && chain.has(20) && !chain.has(15));
    let early = chain.offers.find(Some(Height(20)), Height(19));
    assert_eq!(early, None, "nor is it to be had by its height");
}

#[test]
fn four_points_are_kept_and_older_ones_while_they_are_used() {
    let mut chain = Chain::new();
    chain.grow(20);
    chain.ask(1, 20);
    chain.grow(60);
    let kept: Vec<u64> = (1..=6).map(|point| 10 * point).collect();
    let kept: Vec<u64> = kept
        .into_iter()
        .filter(|height| chain.offers.snapshot(Height(*height)).is_some())
        .collect();
    assert_eq!(kept, [20, 30, 40, 50, 60], "10 went, 20 is used");
    chain.now = chain.now.plus_micros(LATER);
    chain.grow(70);
    assert!(!chain.has(20), "nobody asked for it lately");
    assert!(chain.has(40) && chain.has(70));
}

#[test]
fn however_many_are_used_there_is_a_bound() {
    let mut chain = Chain::new();
    for member in 1..=16 {
        chain.grow(10 * u64::from(member));
        chain.ask(member, 10 * u64::from(member));
    }
    let kept = (1..=16).filter(|point| chain.has(10 * point)).count();
    assert_eq!(kept, 12, "four newest, eight used");
    assert!(!chain.has(40) && chain.has(50));
}

#[test]
fn a_member_that_asks_for_every_point_pushes_out_no_others() {
    let mut chain = Chain::new();
    chain.grow(10);
    chain.ask(1, 10);
    for point in 2..=20 {
        chain.grow(10 * point);
        chain.ask(2, 10 * point);
    }
    assert!(chain.has(10) && !chain.has(160));
}

#[test]
fn an_old_point_that_is_used_keeps_its_own_commits_and_not_all_since() {
    let mut chain = Chain::new();
    chain.grow(10);
    chain.ask(1, 10);
    chain.grow(1_000);
    let commits = chain.offers.commits(Height(1_000), Height(970), usize::MAX);
    let commits = commits.unwrap().into_iter();
    let heights: Vec<u64> = commits.map(|commit| commit.header.height.0).collect();
    assert_eq!(heights, [970, 969, 968, 967, 966, 965, 10, 9, 8, 7, 6, 5]);
    assert!(chain.has(10) && chain.has(970));
}

#[test]
fn commits_go_back_as_far_as_the_points_need_and_no_farther() {
    let mut chain = Chain::new();
    chain.grow(60);
    let commits = chain.offers.commits(Height(30), Height(30), usize::MAX);
    let heights: Vec<u64> = commits
        .unwrap()
        .iter()
        .map(|commit| commit.header.height.0)
        .collect();
    // Leaders at 30, 29, .. 26 are within G; 25 shows that no more are needed.
    assert_eq!(heights, [30, 29, 28, 27, 26, 25]);
    let ask = |point, from, bytes| {
        let commits = chain.offers.commits(Height(point), Height(from), bytes);
        commits.map(|commits| commits.len())
    };
    assert_eq!(ask(30, 29, 0), Some(1), "one at least");
    assert_eq!(
        ask(40, 99, usize::MAX),
        Some(12),
        "from the point downwards"
    );
    assert_eq!(ask(35, 35, usize::MAX), None, "no point");
}

/// After a restart a validator does not have what lies below.
#[test]
fn a_point_whose_tail_is_not_all_here_is_not_offered() {
    let mut chain = Chain::new();
    chain.grow(16);
    chain.offers = Offers::new(GC_DEPTH, INTERVAL, Height(0));
    chain.grow(20);
    assert_eq!(chain.newest(20), None, "commits 16 and below are missing");
    chain.offers = Offers::new(GC_DEPTH, INTERVAL, Height(0));
    chain.grow(29);
    assert_eq!(chain.newest(29), None);
    chain.grow(30);
    assert_eq!(chain.newest(30), Some(30));
}

#[test]
fn the_last_height_of_a_term_is_no_point_of_it() {
    let mut chain = Chain::new();
    chain.grow(19);
    let last = chain.execute_naming(CommitteeHash([1; 32]));
    chain.offers.certified(last, chain.now);
    assert_eq!(chain.newest(20), Some(10));
}
