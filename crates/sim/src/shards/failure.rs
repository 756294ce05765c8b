//! What can go wrong in a network of shards.

mod beacon;

use std::fmt;

use quorate_crossing::{Alarm, AtomicId, AtomicStatus, AuditError, Outcome};
use quorate_ledger::LedgerError;
use quorate_types::{AccountId, AssetId, Epoch, Height, ShardId};

use crate::failure::{Cause, replay_arguments};
use crate::trace::Moment;
pub use beacon::BeaconViolation;

/// A broken promise of safety. The messages begin with the invariant's number in `docs/invariants.md`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShardsViolation {
    /// Two ledgers that execute one log differ, or one does after its restart.
    #[error("I2: replicas of shard {shard} have different headers or changes at height {height}")]
    Replica {
        /// The shard.
        shard: ShardId,
        /// Where.
        height: Height,
    },
    /// What is ordered cannot be executed.
    #[error("I12: shard {shard} cannot execute what it ordered: {error}")]
    Execution {
        /// The shard.
        shard: ShardId,
        /// Why.
        error: Box<LedgerError>,
    },
    /// What was stored is refused.
    #[error("I14: shard {shard} does not start from what it stored: {error}")]
    Restart {
        /// The shard.
        shard: ShardId,
        /// Why.
        error: Box<LedgerError>,
    },
    /// A transaction happened on one shard and not on another.
    #[error("I19: {transaction} is committed on shard {committed} and aborted on shard {aborted}", transaction = .transaction.0)]
    Split {
        /// The transaction.
        transaction: AtomicId,
        /// Where it happened.
        committed: ShardId,
        /// Where it did not.
        aborted: ShardId,
    },
    /// A decision was taken back.
    #[error("I20: shard {shard} decided {decided:?} on {transaction}, and now has {found:?}", transaction = .transaction.0)]
    Decision {
        /// The decider.
        shard: ShardId,
        /// The transaction.
        transaction: AtomicId,
        /// What it decided first.
        decided: Outcome,
        /// What its state says now.
        found: AtomicStatus,
    },
    /// A message was consumed out of its turn, or twice.
    #[error(
        "I21: shard {shard} consumes message {found} of shard {source_shard}, where {expected} is next"
    )]
    Turn {
        /// Who consumes.
        shard: ShardId,
        /// Who said it.
        source_shard: ShardId,
        /// The next message's place.
        expected: u64,
        /// The place of what was consumed.
        found: u64,
    },
    /// A channel is longer or shorter than what was ordered makes it.
    #[error("I21: {found} messages from shard {from} to shard {to}, {expected} were said")]
    Channel {
        /// Who speaks.
        from: ShardId,
        /// Who is spoken to.
        to: ShardId,
        /// By the books.
        expected: u64,
        /// By the state.
        found: u64,
    },
    /// Something is held that nobody voted YES for, or the other way round.
    #[error(
        "I22: {held} of asset {asset} are held on account {account} of shard {shard}, {voted} for a YES without an answer"
    )]
    Hold {
        /// The shard.
        shard: ShardId,
        /// The account.
        account: AccountId,
        /// The asset.
        asset: AssetId,
        /// Atoms held.
        held: u128,
        /// Atoms of transactions that the shard voted YES on and has no decision of.
        voted: u128,
    },
    /// The shard's books of its holds are not what is held.
    #[error("I22: {0}")]
    HoldBooks(AuditError),
    /// An account has more or less than what was ordered leaves it.
    #[error(
        "I23: account {account} of shard {shard} has {found} of asset {asset}, what was ordered leaves {expected}"
    )]
    Balance {
        /// The shard.
        shard: ShardId,
        /// The account.
        account: AccountId,
        /// The asset.
        asset: AssetId,
        /// Atoms by the books.
        expected: u128,
        /// Atoms by the state.
        found: u128,
    },
    /// A trade happened without its payments, or they without it.
    #[error(
        "I56: account {account} has {found} lots on the market of shard {shard}, {expected} were paid for"
    )]
    Delivery {
        /// The market.
        shard: ShardId,
        /// The account.
        account: AccountId,
        /// Lots by transactions that were committed.
        expected: i64,
        /// Lots by the state.
        found: i64,
    },
    /// Lines do not add up.
    #[error("I24: {0}")]
    Supply(AuditError),
    /// They add up to something else than there is.
    #[error("I24: there are {found} of asset {asset} on all shards, {expected} at genesis")]
    Total {
        /// The asset.
        asset: AssetId,
        /// Atoms at genesis.
        expected: u128,
        /// Atoms now.
        found: u128,
    },
    /// What went between two shards is not what was ordered.
    #[error("I24: the books of shard {shard} with shard {peer} are not what was ordered")]
    Flow {
        /// Whose books.
        shard: ShardId,
        /// With whom.
        peer: ShardId,
    },
    /// Messages counted although the shard that should have sent them has no such header.
    #[error(
        "I25: shard {shard} took messages of shard {source_shard} under a header that is none of its height {height}"
    )]
    Stranger {
        /// Who took them.
        shard: ShardId,
        /// Whose they should have been.
        source_shard: ShardId,
        /// Which height the header names.
        height: Height,
    },
    /// A transaction was forgotten although it could come up again.
    #[error(
        "I26: shard {shard} forgot {transaction} in epoch {epoch}: it expires with {expiry}, and was {before:?}", transaction = .transaction.0
    )]
    Forgotten {
        /// The shard.
        shard: ShardId,
        /// The transaction.
        transaction: AtomicId,
        /// What it was before.
        before: AtomicStatus,
        /// The shard's epoch.
        epoch: Epoch,
        /// The transaction's last.
        expiry: Epoch,
    },
    /// A shard is not where what was ordered leads.
    #[error(
        "I20: shard {shard} has {found:?} of {transaction}, what was ordered leads to {expected:?}", transaction = .transaction.0
    )]
    Standing {
        /// The shard.
        shard: ShardId,
        /// The transaction.
        transaction: AtomicId,
        /// By the books.
        expected: Option<AtomicStatus>,
        /// By the state.
        found: Option<AtomicStatus>,
    },
    /// A shard says that another one lies, and none does.
    #[error("I23: shard {shard} raises an alarm, and nobody lies: {alarm:?}")]
    Alarm {
        /// Who says so.
        shard: ShardId,
        /// What it says.
        alarm: Box<Alarm>,
    },
    /// What one shard certified stops another one, or gives it what is not there.
    #[error("I34: what shard {thief} certified, and never did, {what} shard {shard}")]
    Forgery {
        /// Whose shares somebody has.
        thief: ShardId,
        /// Who took it.
        shard: ShardId,
        /// What came of it.
        what: &'static str,
    },
    /// A receipt is larger than those who read it take.
    #[error("I35: shard {shard} wrote a receipt with {changes} changes, which is not read")]
    Receipt {
        /// The shard.
        shard: ShardId,
        /// How many balances the receipt lists.
        changes: usize,
    },
    /// A term ends without the record that names who goes on, or goes on with it.
    #[error("I57: shard {shard} does not go over at height {height} as the beacon's record says")]
    Record {
        /// The shard.
        shard: ShardId,
        /// Its height.
        height: Height,
    },
    /// Messages counted that were certified with the key of an ended term.
    #[error(
        "I59: shard {shard} took messages of shard {source_shard} under its key of epoch {epoch}, which is over"
    )]
    OldKey {
        /// Who took them.
        shard: ShardId,
        /// Whose key it was.
        source_shard: ShardId,
        /// Its epoch.
        epoch: Epoch,
    },
    /// Others go on than those whom honest members consent to.
    #[error("I36: thieves of old shares take shard {shard} over at height {height}")]
    TakenOver {
        /// The shard.
        shard: ShardId,
        /// The last height of its own committee.
        height: Height,
    },
    /// At the beacon.
    #[error(transparent)]
    Beacon(#[from] BeaconViolation),
}

impl ShardsViolation {
    /// What it means that a ledger stopped: some of its own checks are invariants of this list.
    pub(crate) fn stopped(shard: ShardId, error: LedgerError) -> Self {
        match error {
            LedgerError::Supply(error @ AuditError::Holds { .. }) => Self::HoldBooks(error),
            LedgerError::Supply(error) => Self::Supply(error),
            error => Self::Execution {
                shard,
                error: Box::new(error),
            },
        }
    }
}

/// What should have come while all who are there do their part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// I27: rest.
    Rest,
    /// I28: freedom from what the others hold for each other, while this one is silent.
    Freedom(ShardId),
    /// I48: another committee everywhere, though nobody operates anything and a validator that is drawn never comes.
    Turns,
    /// I61: others who go on in this one, whose committee is gone for good.
    Heirs(ShardId),
}

/// It has not come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardsStall {
    /// What.
    pub awaited: Awaited,
    /// For how many rounds everybody who is there has committed and was heard.
    pub rounds: u64,
    /// What is open, by shard.
    pub open: Vec<(ShardId, String)>,
}

impl fmt::Display for ShardsStall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rounds = self.rounds;
        match self.awaited {
            Awaited::Rest => write!(f, "I27: not at rest after {rounds} rounds")?,
            Awaited::Freedom(silent) => write!(
                f,
                "I28: with shard {silent} silent, the others are not free after {rounds} rounds"
            )?,
            Awaited::Turns => write!(
                f,
                "I48: without operators, committees do not change for {rounds} rounds"
            )?,
            Awaited::Heirs(lost) => write!(
                f,
                "I61: shard {lost} is lost, and nobody goes on there after {rounds} rounds"
            )?,
        }
        for (shard, what) in &self.open {
            write!(f, "; shard {shard}: {what}")?;
        }
        Ok(())
    }
}

/// Why a network's seed failed.
pub type ShardsCause = Cause<ShardsViolation, ShardsStall>;

/// A failed seed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("seed {seed} of {shards} shards, {}: {cause}", cause.name())]
pub struct ShardsFailure {
    /// How many shards.
    pub shards: u16,
    /// The seed.
    pub seed: u64,
    /// What went wrong.
    pub cause: ShardsCause,
    /// What the seed drew.
    pub mix: String,
    /// The last moments before, if the options ask for them; their times are ticks.
    pub timeline: Vec<Moment>,
}

impl ShardsFailure {
    /// The command that shows the failure again.
    #[must_use]
    pub fn replay_command(&self) -> String {
        let seed = replay_arguments(self.seed, &self.cause);
        format!("quorate sim --shards {} {seed}", self.shards)
    }

    /// What led to it, line by line.
    #[must_use]
    pub fn timeline_text(&self) -> String {
        let mut text = format!("seed {}: {}\n", self.seed, self.mix);
        for moment in &self.timeline {
            let tick = moment.micros;
            let who = moment
                .validator
                .map_or_else(|| " *".to_owned(), |shard| format!("s{shard}"));
            text.push_str(&format!("{tick:>5}  {who}  {}\n", moment.what));
        }
        text.push_str(&format!("{}: {}", self.cause.name(), self.cause));
        text
    }
}
