//! Another process with this validator's identity: a rival. Two that propose convict the validator, so this one ends before it
//! does, or at the latest when it learns that it has.
//!
//! Peers give a validator's place to one of its processes (`api/place.rs`). A process that starts proposes when enough peers gave it
//! theirs. Where another one has the place it waits, for a connection may be dead and not known to be. It ends when f + 1 such peers
//! have got newer blocks of the validator meanwhile. Why, and what that leaves open, stands in
//! `docs/adr/0032-one-process-for-an-identity.md`.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};

use quorate_files::{Audience, Existing, write_file};
use quorate_types::{Committee, Evidence, Round, SortedMap, Timestamp, ValidatorIndex};

use super::error::NodeError;
use super::shared::Shared;

/// File in the data directory that keeps a validator from starting: its first line is the round that two processes proposed in.
const MARK: &str = "another-process";
/// How long two processes that keep each other waiting do so at least, in microseconds. A dead connection is noticed before.
const PATIENCE: u64 = 20_000_000;

/// Why a process must not go on, or not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RivalError {
    /// Both proposed in one round.
    #[error(
        "another process signs with this identity: both made a block of round {0}, which convicts this validator. When the \
         other one is gone for good, start once with --only-one {0}"
    )]
    Convicted(Round),
    /// They did so earlier, and nobody has said that the other one is gone.
    #[error(
        "another process has signed with this identity: both made a block of round {0}. When the other one is gone for good, \
         start once with --only-one {0}"
    )]
    NotGone(Round),
    /// The other one has proposed lately.
    #[error(
        "another process signs with this identity: {0} peers got newer blocks from it than this process knows. This one can take \
         over when the other one is gone"
    )]
    Signs(usize),
    /// Each has the place at some peers, and neither at enough.
    #[error(
        "another process with this identity waits for the same peers: start one of the two again, and end the other"
    )]
    Waits,
}

/// What this process knows of others with its identity.
pub(crate) struct Rival {
    /// By this number peers tell this process from others.
    pub(crate) process: u64,
    /// The first round that it has proposed in.
    proposed_from: AtomicU64,
    found: AtomicBool,
    greetings: Mutex<Greetings>,
}

impl Rival {
    pub(crate) fn new(process: u64, committee: &Committee) -> Self {
        Self {
            process,
            proposed_from: AtomicU64::new(u64::MAX),
            found: AtomicBool::new(false),
            greetings: Mutex::new(Greetings {
                others_needed: usize::from(committee.quorum()) - 1,
                faults: usize::from(committee.faults()),
                patience: PATIENCE + process % PATIENCE,
                first: SortedMap::new(),
                taken: SortedMap::new(),
                since: None,
            }),
        }
    }

    /// This process has made a block.
    pub(crate) fn proposed(&self, round: Round) {
        self.proposed_from.fetch_min(round.0, Ordering::Relaxed);
    }

    /// Whether this process must do nothing more.
    pub(crate) fn is_found(&self) -> bool {
        self.found.load(Ordering::Relaxed)
    }

    /// Whether some peer has another process in this one's place.
    pub(crate) fn is_met(&self) -> bool {
        !self.greetings().taken.is_empty()
    }

    fn greetings(&self) -> MutexGuard<'_, Greetings> {
        let greetings = self.greetings.lock();
        greetings.expect("no thread panics while it holds the greetings")
    }
}

/// What a peer says when a connection is made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Word {
    pub(crate) peer: ValidatorIndex,
    /// The highest round of this validator's blocks that it has.
    pub(crate) held: Round,
    /// Whether another process has the place there.
    pub(crate) taken: bool,
}

/// How this process itself stands.
#[derive(Clone, Copy, Debug)]
struct Own {
    round: Round,
    may_propose: bool,
}

struct Greetings {
    others_needed: usize,
    faults: usize,
    /// How long to wait for a place that nobody uses. No two processes wait equally long, so that one of them gets it.
    patience: u64,
    /// What each peer had of this validator when it first greeted this process.
    first: SortedMap<ValidatorIndex, Round>,
    /// Peers at which another process has the place, and whether they have got newer blocks since.
    taken: SortedMap<ValidatorIndex, bool>,
    /// Since when there are any.
    since: Option<Timestamp>,
}

impl Greetings {
    /// Whether this process takes part with the peer now.
    fn take(&mut self, now: Timestamp, word: Word, own: Own) -> Result<bool, RivalError> {
        let Word { peer, held, taken } = word;
        let first = *self.first.entry(peer).or_insert(held);
        if !taken {
            self.taken.remove(&peer);
            self.since = self.since.filter(|_| !self.taken.is_empty());
            return Ok(true);
        }
        let newer = held > first.max(own.round);
        self.taken.insert(peer, newer);
        let signs = self.taken.values().filter(|newer| **newer).count();
        if signs > self.faults {
            return Err(RivalError::Signs(signs));
        }
        if own.may_propose {
            return Ok(!newer);
        }
        let since = *self.since.get_or_insert(now);
        let enough = self.first.len() >= self.others_needed;
        if enough && now.micros_since(since) > self.patience {
            return Err(RivalError::Waits);
        }
        Ok(false)
    }
}

impl Shared {
    /// Whether this process takes part with a peer now, by what that says. If a rival signs, the node ends.
    pub(crate) fn has_place(&self, word: Word) -> bool {
        let own = Own {
            round: self.own_round(),
            may_propose: self.vitals.may_propose(),
        };
        let place = self.rival.greetings().take(self.now(), word, own);
        place.unwrap_or_else(|error| {
            self.yield_to_rival(error);
            false
        })
    }

    /// Ends the node if the evidence is that of this process and a rival. What was done before this process made its first block
    /// tells nothing of today.
    pub(super) fn look_for_rival(&self, evidence: &Evidence) {
        let Evidence::Equivocation { first, .. } = evidence else {
            return;
        };
        let proposed_from = self.rival.proposed_from.load(Ordering::Relaxed);
        if first.author == self.me && first.round.0 >= proposed_from {
            self.yield_to_rival(RivalError::Convicted(first.round));
        }
    }

    fn yield_to_rival(&self, error: RivalError) {
        if self.rival.found.swap(true, Ordering::Relaxed) {
            return;
        }
        if let RivalError::Convicted(round) = error
            && let Err(error) = mark(&self.data_dir, round)
        {
            tracing::error!(%error, "the next start will not know of the other process");
        }
        self.fail(error.into());
    }
}

/// Has the next start refuse.
fn mark(data_dir: &Path, round: Round) -> Result<(), quorate_files::WriteError> {
    let text = format!(
        "{round}\nThe round in which two processes with this identity made a block. When only one is left: quorate run --only-one {round}\n"
    );
    let path = data_dir.join(MARK);
    write_file(
        &path,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )
}

/// Refuses to start after two processes have signed, until the operator names the round to say that the other one is gone. Whether that
/// was said just now.
#[inline]
pub(crate) fn check(data_dir: &Path, only_one: Option<Round>) -> Result<bool, NodeError> {
    let path = data_dir.join(MARK);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        // A directory that cannot be is for the store to name.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(false);
        }
        Err(error) => return Err(NodeError::system("mark of another process")(error)),
    };
    let round = text.lines().next().and_then(|line| line.parse().ok());
    let round = Round(round.unwrap_or_default());
    if only_one != Some(round) {
        return Err(RivalError::NotGone(round).into());
    }
    Ok(true)
}

/// Takes the mark away. Not before the log says that blocks may have left which it lacks: after a start that failed or was killed,
/// the next one would know nothing of the rival.
pub(crate) fn unmark(data_dir: &Path) -> Result<(), NodeError> {
    std::fs::remove_file(data_dir.join(MARK)).map_err(NodeError::system("mark of another process"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATER: Timestamp = Timestamp(3 * PATIENCE);

    fn greetings() -> Greetings {
        Greetings {
            others_needed: 2,
            faults: 1,
            patience: PATIENCE,
            first: SortedMap::new(),
            taken: SortedMap::new(),
            since: None,
        }
    }

    fn word(peer: u16, held: u64, taken: bool) -> Word {
        Word {
            peer: ValidatorIndex(peer),
            held: Round(held),
            taken,
        }
    }

    const fn own(round: u64, may_propose: bool) -> Own {
        Own {
            round: Round(round),
            may_propose,
        }
    }

    #[test]
    fn a_process_that_waits_ends_when_enough_peers_have_newer_blocks() {
        let (now, own) = (Timestamp(1), own(7, false));
        let mut greetings = greetings();
        assert_eq!(greetings.take(now, word(1, 9, true), own), Ok(false));
        assert_eq!(greetings.take(now, word(2, 5, true), own), Ok(false));
        // One may lie. And the other has caught up with what this process knows itself.
        assert_eq!(greetings.take(now, word(1, 10, true), own), Ok(false));
        assert_eq!(greetings.take(now, word(2, 7, true), own), Ok(false));
        let ended = greetings.take(now, word(2, 8, true), own);
        assert_eq!(ended, Err(RivalError::Signs(2)));
    }

    #[test]
    fn a_place_that_becomes_free_is_taken() {
        let (now, own) = (Timestamp(1), own(7, false));
        let mut greetings = greetings();
        for peer in [1, 2] {
            assert_eq!(greetings.take(now, word(peer, 7, true), own), Ok(false));
        }
        for peer in [1, 2] {
            assert_eq!(greetings.take(LATER, word(peer, 7, false), own), Ok(true));
        }
        // The wait begins anew.
        assert_eq!(greetings.take(LATER, word(1, 7, true), own), Ok(false));
    }

    #[test]
    fn two_that_wait_for_each_other_do_not_for_ever() {
        let own = own(0, false);
        let mut greetings = greetings();
        let first = greetings.take(Timestamp(0), word(1, 0, true), own);
        assert_eq!(first, Ok(false));
        let alone = greetings.take(LATER, word(1, 0, true), own);
        assert_eq!(alone, Ok(false), "it could not propose in any case");
        assert_eq!(greetings.take(LATER, word(2, 0, false), own), Ok(true));
        let stuck = greetings.take(LATER, word(1, 0, true), own);
        assert_eq!(stuck, Err(RivalError::Waits));
    }

    #[test]
    fn a_process_that_proposes_takes_its_place_unless_another_one_went_on() {
        let mut greetings = greetings();
        let now = Timestamp(1);
        for peer in [1, 2] {
            let first = greetings.take(now, word(peer, 3, false), own(3, false));
            assert_eq!(first, Ok(true));
        }
        let own = own(9, true);
        assert_eq!(greetings.take(now, word(1, 9, true), own), Ok(true));
        // It slept, and somebody took over.
        assert_eq!(greetings.take(now, word(1, 50, true), own), Ok(false));
        let ended = greetings.take(now, word(2, 50, true), own);
        assert_eq!(ended, Err(RivalError::Signs(2)));
    }

    #[test]
    fn the_operator_names_the_round_to_start_again() {
        let directory = tempfile::tempdir().unwrap();
        let data = directory.path();
        check(data, None).unwrap();
        mark(data, Round(812)).unwrap();
        for wrong in [None, Some(Round(811))] {
            let refused = check(data, wrong).unwrap_err().to_string();
            assert!(refused.contains("--only-one 812"), "{refused}");
        }
        assert!(check(data, Some(Round(812))).unwrap());
        assert!(check(data, None).is_err(), "that start may have failed");
        unmark(data).unwrap();
        assert!(!check(data, None).expect("once is enough"));
        std::fs::write(data.join(MARK), "something else").unwrap();
        assert!(check(data, None).is_err());
        check(data, Some(Round(0))).unwrap();
    }
}
