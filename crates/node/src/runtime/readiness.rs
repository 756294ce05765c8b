//! Whether this validator is of use, and what it waits for if it is not. People, supervisors and load balancers are told; agreement
//! knows nothing of it, so that no rule rests on a clock.

use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use quorate_types::{Committee, Height, Timestamp, ValidatorIndex};
use quorate_validator::Validator;

use super::shared::Shared;
use crate::api::Readers;

/// How many certified heights a validator in step may lack.
const HEIGHTS_MAX: u64 = 100;
/// How long the next certified height may take where validators do not idle, in microseconds.
const SILENCE_MAX: u64 = 10_000_000;
/// How many own blocks a certified height takes at most, roughly.
const BLOCKS_A_HEIGHT: u64 = 10;

/// What a validator waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    /// Another committee goes on in the shard.
    Replaced,
    Disk,
    /// Another process with its identity has its place at peers.
    Rival,
    /// Too few streams are up: so many are missing, of so many that are not up.
    Peers {
        missing: usize,
        absent: usize,
    },
    /// The others that are up would make a quorum with it, but it may have forgotten blocks, and needs one more of so many to tell.
    Answer {
        absent: usize,
        round: u64,
    },
    /// So many heights are certified that are not here.
    Heights(u64),
    /// Peers have not said yet which of its blocks they have.
    Word,
    /// It had forgotten something, and makes no block up to this round: the committee still does without it.
    OwnBlock(u64),
    /// So many more peers must read its blocks for an honest one to be among them. It reads theirs.
    Readers(usize),
    /// No height was certified since the start.
    FirstHeight,
    /// Those that were had been certified before the start too.
    NewHeight,
    /// None was for so many seconds.
    NextHeight(u64),
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replaced => f.write_str(
                "a member of the committee that has replaced its own after a loss: what it certifies is void",
            ),
            Self::Disk => f.write_str("room on the disk"),
            Self::Rival => f.write_str("another process with this identity to end"),
            Self::Peers { missing, absent } => write!(f, "{missing} of {absent} peers"),
            Self::Answer { absent, round } => write!(
                f,
                "1 of {absent} peers, as after a lost disk, in round {round}"
            ),
            Self::Heights(behind) => write!(f, "{behind} heights that others have certified"),
            Self::Word => f.write_str("peers to say which of its blocks they have"),
            Self::OwnBlock(round) => write!(
                f,
                "the others to pass the rounds that it may have signed, up to {round}"
            ),
            Self::Readers(missing) => write!(
                f,
                "{missing} more of its peers to reach it, and read its blocks"
            ),
            Self::FirstHeight => f.write_str("the first height to be certified since its start"),
            Self::NewHeight => f.write_str("a new height: those so far are from before its start"),
            Self::NextHeight(seconds) => write!(
                f,
                "the next height to be certified: for {seconds} s too few validators have signed"
            ),
        }
    }
}

/// What readiness is derived from, besides the connections and the disk.
pub(crate) struct Vitals {
    may_propose: AtomicBool,
    has_rejoined: AtomicBool,
    /// Whether it is lost, and has no bound yet.
    is_unanswered: AtomicBool,
    /// The round up to which it makes no block; without a bound, the one that it has come to.
    bound: AtomicU64,
    /// The height that the log has brought back.
    replayed: AtomicU64,
    /// How many others must be there.
    others_needed: AtomicUsize,
    /// When a height was last certified here, in microseconds since the start; 0 if none was.
    certified: AtomicU64,
    /// The highest certified height that each member has told.
    told: Vec<AtomicU64>,
    /// The first one that each has told since the start.
    first_told: Vec<OnceLock<u64>>,
    /// There once peers are served.
    readers: OnceLock<Readers>,
}

impl Vitals {
    pub(crate) fn new(committee: &Committee) -> Self {
        Self {
            may_propose: AtomicBool::new(false),
            has_rejoined: AtomicBool::new(false),
            is_unanswered: AtomicBool::new(false),
            bound: AtomicU64::new(0),
            replayed: AtomicU64::new(0),
            others_needed: AtomicUsize::new(usize::from(committee.quorum()) - 1),
            certified: AtomicU64::new(0),
            told: committee.indices().map(|_| AtomicU64::new(0)).collect(),
            first_told: committee.indices().map(|_| OnceLock::new()).collect(),
            readers: OnceLock::new(),
        }
    }

    /// Takes down how the validator stands.
    pub(crate) fn note(&self, validator: &Validator) {
        let (may_propose, needed) = (validator.may_propose(), validator.others_needed());
        self.may_propose.store(may_propose, Ordering::Relaxed);
        let has_rejoined = validator.has_rejoined();
        self.has_rejoined.store(has_rejoined, Ordering::Relaxed);
        self.others_needed.store(needed, Ordering::Relaxed);
        let unanswered = validator.unanswered_in();
        self.is_unanswered
            .store(unanswered.is_some(), Ordering::Relaxed);
        let bound = unanswered.unwrap_or(validator.consensus().proposed_past());
        self.bound.store(bound.0, Ordering::Relaxed);
    }

    /// The log is read, and peers are not connected yet.
    pub(crate) fn replayed(&self, height: Height) {
        self.replayed.store(height.0, Ordering::Relaxed);
    }

    /// Peers are served from now on.
    pub(crate) fn count_readers(&self, readers: Readers) {
        self.readers.get_or_init(|| readers);
    }

    /// Whether a peer reads this validator's blocks.
    pub(crate) fn is_read_by(&self, peer: ValidatorIndex) -> bool {
        self.readers.get().is_some_and(|readers| readers.has(peer))
    }

    /// Whether the validator has heard enough to propose.
    pub(crate) fn may_propose(&self) -> bool {
        self.may_propose.load(Ordering::Relaxed)
    }

    /// A height was certified here.
    pub(crate) fn certified(&self, now: Timestamp) {
        self.certified.store(now.0.max(1), Ordering::Relaxed);
    }

    /// A peer says that a height is certified.
    pub(crate) fn tell(&self, peer: ValidatorIndex, height: Height) {
        self.told[peer.position()].fetch_max(height.0, Ordering::Relaxed);
        self.first_told[peer.position()].get_or_init(|| height.0);
    }

    /// A height that some honest peer has told.
    fn told(&self, faults: usize) -> u64 {
        let told = self.told.iter().map(|told| told.load(Ordering::Relaxed));
        honest(told.collect(), faults)
    }

    /// The height that the validator may have shown before its start, which went back to a checkpoint or to a backup. None while too
    /// few peers have told theirs.
    fn owed(&self, faults: usize) -> Option<u64> {
        let first: Vec<u64> = self
            .first_told
            .iter()
            .filter_map(OnceLock::get)
            .copied()
            .collect();
        let is_known = first.len() >= self.others_needed.load(Ordering::Relaxed);
        is_known.then(|| honest(first, faults).max(self.replayed.load(Ordering::Relaxed)))
    }

    /// What it waits for until it is past the height that it owes: up to there, heights come on a chain that stands as well.
    fn short_of(&self, faults: usize, certified: Height) -> Option<Wait> {
        match self.owed(faults)?.checked_sub(certified.0)? {
            0 => Some(Wait::NewHeight),
            lacks => Some(Wait::Heights(lacks)),
        }
    }
}

/// The highest of these heights that so many liars cannot have made up.
fn honest(mut heights: Vec<u64>, faults: usize) -> u64 {
    heights.sort_unstable();
    heights.into_iter().rev().nth(faults).unwrap_or_default()
}

impl Shared {
    /// Whether its newest certified state may be older than one that it, or its peers, have shown.
    pub(crate) fn is_catching_up(&self) -> bool {
        let (faults, certified) = (
            usize::from(self.committee.faults()),
            self.archive.certified().0,
        );
        let is_far_behind = self.vitals.told(faults).saturating_sub(certified) > HEIGHTS_MAX;
        is_far_behind || self.vitals.owed(faults).is_none_or(|owed| owed > certified)
    }

    /// What the validator waits for, unless it is ready: it takes part, it is in step, and heights are certified.
    pub(crate) fn waits(&self) -> Option<Wait> {
        if self.is_known_replaced() {
            return Some(Wait::Replaced);
        }
        if self.room.is_short() {
            return Some(Wait::Disk);
        }
        let up = self.connected.iter();
        let up = up.filter(|up| up.load(Ordering::Relaxed)).count();
        let needed = self.vitals.others_needed.load(Ordering::Relaxed);
        if up < needed {
            let (missing, absent) = (needed - up, self.connected.len() - 1 - up);
            let is_unanswered = self.vitals.is_unanswered.load(Ordering::Relaxed);
            return Some(if self.rival.is_met() {
                Wait::Rival
            } else if is_unanswered && missing == 1 && absent > 0 {
                let round = self.vitals.bound.load(Ordering::Relaxed);
                Wait::Answer { absent, round }
            } else {
                Wait::Peers { missing, absent }
            });
        }
        let faults = usize::from(self.committee.faults());
        let told = self.vitals.told(faults);
        let behind = told.saturating_sub(self.archive.certified().0);
        if behind > HEIGHTS_MAX {
            return Some(Wait::Heights(behind));
        }
        if !self.vitals.may_propose() {
            return Some(Wait::Word);
        }
        if !self.vitals.has_rejoined.load(Ordering::Relaxed) {
            return Some(Wait::OwnBlock(self.vitals.bound.load(Ordering::Relaxed)));
        }
        let readers = self.vitals.readers.get().map_or(0, Readers::count);
        if let missing @ 1.. = (faults + 1).min(needed).saturating_sub(readers) {
            return Some(Wait::Readers(missing));
        }
        let last = self.vitals.certified.load(Ordering::Relaxed);
        if last == 0 {
            return Some(Wait::FirstHeight);
        }
        let pacing = &self.config.pacing;
        let idle = pacing.idle_interval_ms * 1_000;
        let silent = self.now().0.saturating_sub(last);
        let most = SILENCE_MAX + BLOCKS_A_HEIGHT * idle + pacing.rest_interval_ms * 1_000;
        if silent > most {
            return Some(Wait::NextHeight(silent / 1_000_000));
        }
        self.vitals.short_of(faults, self.archive.certified())
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{ChainId, Epoch, IdentityKey, Member, ShardId, ThresholdKey};

    use super::*;

    fn of_four() -> Vitals {
        let members = (1..=4).map(|seed| Member {
            identity: IdentityKey([seed; 32]),
            share_key: ThresholdKey([seed; 96]),
        });
        let (chain, group) = (ChainId([1; 32]), ThresholdKey([0; 96]));
        let committee = Committee::new(chain, ShardId(0), Epoch(0), None, group, members.collect());
        Vitals::new(&committee.unwrap())
    }

    #[test]
    fn heights_from_before_the_start_do_not_show_that_the_chain_goes_on() {
        let vitals = of_four();
        vitals.tell(ValidatorIndex(1), Height(60));
        vitals.tell(ValidatorIndex(2), Height(60));
        let waits = [58, 60, 61].map(|certified| vitals.short_of(1, Height(certified)));
        let (lacks, stands) = (Wait::Heights(2), Wait::NewHeight);
        assert_eq!(waits, [Some(lacks), Some(stands), None]);
    }

    #[test]
    fn one_liar_tells_nobody_that_it_is_behind() {
        let vitals = of_four();
        vitals.tell(ValidatorIndex(1), Height(u64::MAX));
        assert_eq!(vitals.told(1), 0);
        assert_eq!(vitals.owed(1), None);
        vitals.tell(ValidatorIndex(3), Height(60));
        assert_eq!(vitals.owed(1), Some(60));
        vitals.tell(ValidatorIndex(2), Height(70));
        assert_eq!((vitals.told(1), vitals.owed(1)), (70, Some(70)));
        // What it owes does not run away with the chain.
        vitals.tell(ValidatorIndex(2), Height(99));
        assert_eq!(vitals.owed(1), Some(70));
        vitals.replayed(Height(80));
        assert_eq!(vitals.owed(1), Some(80));
    }
}
