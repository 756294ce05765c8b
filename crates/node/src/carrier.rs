//! Carrying what shards say to each other: bundles of the others to one's own shard, the beacon's records too, and its certificates to the
//! beacon, with what convicts its members.
//!
//! Every validator does this for its own shard, and `quorate relay` from outside for any. Nobody who carries is trusted: each shard checks
//! what it is brought, and what was brought before changes nothing (SH11). When a member of a committee looks, and whom it asks, is
//! [`Errand`]'s to decide, which does no I/O; [`Bundles`], [`Anchors`] and `Reports` do what it says.

mod anchors;
mod bundles;
mod drawn;
mod errand;
mod remote;
mod reports;
#[cfg(test)]
mod tests;
mod told;

use std::error::Error;
use std::time::Duration;

use quorate_beacon::{Answer as Answered, Operation};
use quorate_types::{
    Certificate, Committee, Epoch, EpochProof, Header, Height, ShardId, ShardKey,
    SignedTransaction, StopProof, TransactionId,
};
use tonic::Status;

pub use anchors::Anchors;
pub(crate) use anchors::{founded, known, word_for};
pub use bundles::Bundles;
pub use drawn::{Draws, Told};
pub use errand::{Action, Answer, Errand, Place};
pub use remote::{Remote, reach};
pub(crate) use reports::Reports;

use crate::api::SubmitError;

/// How long a member has to itself before the next one looks.
pub const STEP: Duration = Duration::from_millis(200);

/// How far the shard that is carried for is with another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// How many of the other's messages it has consumed: the sequence of the next one.
    pub consumed: u64,
    /// How many of its own the other has acknowledged.
    pub acknowledged: u64,
    /// The epoch of the newest fresh key that it knows of the other; 0 if it knows none.
    pub epoch: Epoch,
}

/// What came of a look at another shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Something was handed in.
    Carried(Carried),
    /// There was nothing to carry.
    Nothing,
    /// Nobody there could be asked, or what they said does not hold.
    Failed,
}

/// What was handed in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Carried {
    /// The certificate's height.
    pub height: Height,
    /// How many messages it brings; none if only how far the other shard is, or to the beacon.
    pub messages: u64,
    /// How many messages are left, by the endpoint's own word.
    pub left: u64,
    /// What carries it.
    pub transaction: TransactionId,
}

/// What the beacon knows of the shard that is carried for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Known {
    /// The epoch of its committee.
    pub epoch: Epoch,
    /// The newest height that the beacon was brought.
    pub height: Height,
    /// Whether it was shown a next committee with a key of its own. What somebody says by hand does not count.
    pub has_next_key: bool,
    /// Whether others take nothing more of the shard, and nobody has shown its newest certificate since. Then the same one is news.
    pub is_missed: bool,
    /// Whether it has stopped, and is not back. Then each higher certificate is news, of whichever committee.
    pub is_lost: bool,
}

impl Known {
    /// Whether the beacon is to hear of the key that follows the committee of this epoch. Not if it has it, or a record has named it. And
    /// not of a shard that has stopped, until it is back: if it is lost, the key is of no use, and the next committee goes on from the
    /// newest certificate.
    pub(crate) fn awaits_key(self, sitting: Epoch) -> bool {
        !self.has_next_key && self.epoch <= sitting && !self.is_missed && !self.is_lost
    }
}

/// How far a shard has used the certificates of another one that has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Used {
    /// It has not heard of the stop.
    Unheard,
    /// The answer to the beacon.
    Answer(Box<Answered>),
    /// It is not certified yet, or nobody knows.
    Unknown,
}

/// The shard that is carried for, be it a validator's own or one that is reached from outside.
pub trait Home: Send + 'static {
    /// How far it is with what another shard says.
    fn standing(&mut self) -> impl Future<Output = Result<Standing, Trouble>> + Send;

    /// Hands in what nobody signs. It may still come to nothing.
    fn hand_in(
        &mut self,
        delivery: &SignedTransaction,
    ) -> impl Future<Output = Result<(), SubmitError>> + Send;

    /// The newest certificate of an epoch: the last one of its committee's term, if the shard is in the epoch after.
    fn certificate(
        &mut self,
        epoch: Epoch,
    ) -> impl Future<Output = Result<Certificate, Trouble>> + Send;

    /// What the beacon is to hear: a certificate, and its height. None if there is nothing new.
    fn word(
        &mut self,
        known: Known,
    ) -> impl Future<Output = Result<Option<(Height, Operation)>, Trouble>> + Send {
        async move { Ok(anchor(self.certificate(known.epoch).await?, known)) }
    }

    /// Hands in a record of the beacon's with a shard's key, if that is news. It may still come to nothing.
    fn learn(&mut self, record: EpochProof)
    -> impl Future<Output = Result<(), SubmitError>> + Send;

    /// Whether this key of another shard is a fresh one, and later than any that it has ordered.
    fn lacks(&self, _key: &ShardKey) -> bool {
        false
    }

    /// How far it has used the certificates of another shard that has stopped in this epoch.
    fn used(
        &mut self,
        _stopped: ShardId,
        _epoch: Epoch,
    ) -> impl Future<Output = Result<Used, Trouble>> + Send {
        async { Ok(Used::Unknown) }
    }

    /// Hands in the proof that another shard has stopped. It may still come to nothing.
    fn hear(&mut self, _stop: StopProof) -> impl Future<Output = Result<(), SubmitError>> + Send {
        async { Ok(()) }
    }

    /// Whether the beacon's record names a committee for it that it has not made itself.
    fn is_replaced(&mut self, _record: &EpochProof) -> bool {
        false
    }

    /// Gives way to that committee, if it is the one that the record names. Whether it does.
    fn give_way(&mut self, _record: &EpochProof, _committee: Committee) -> Result<bool, Trouble> {
        Ok(false)
    }

    /// Takes note of what came of a look.
    fn note(&mut self, _outcome: Outcome) {}

    /// How many shards the network has, of which this one may have to [hear](Home::hear) that they have stopped.
    fn shards(&self) -> u32 {
        0
    }
}

/// What brings the beacon a certificate, if it has none as new. A committee whose successor is in the beacon's newest record has no say
/// there any more, though it goes on until its shard has ordered that: unless the shard is lost before.
#[must_use]
pub fn anchor(certificate: Certificate, known: Known) -> Option<(Height, Operation)> {
    let Header { height, epoch, .. } = certificate.header;
    let is_new = height > known.height && (epoch >= known.epoch || known.is_lost);
    let is_missed = known.is_missed && height >= known.height;
    (is_new || is_missed).then(|| (height, Operation::Anchor(Box::new(certificate))))
}

/// Why nothing was carried.
#[derive(Debug, thiserror::Error)]
pub enum Trouble {
    /// The endpoint is silent, or slow.
    #[error("{endpoint} does not answer in time")]
    Late {
        /// Where.
        endpoint: String,
    },
    /// The endpoint answers with an error, or is not reached.
    #[error("{endpoint}: {}", status.message())]
    Status {
        /// Where.
        endpoint: String,
        /// Its answer, or the transport's.
        status: Box<Status>,
    },
    /// The endpoint says what is not so.
    #[error("{endpoint} answers what does not hold: {why}")]
    False {
        /// Where.
        endpoint: String,
        /// What is wrong.
        why: Box<dyn Error + Send + Sync>,
    },
    /// The own shard cannot be asked.
    #[error("the shard that it is carried for: {0}")]
    Home(Box<dyn Error + Send + Sync>),
    /// The beacon was never told how an epoch ended.
    #[error(
        "the beacon was not told how epoch {known} ended, and that certificate is not kept here"
    )]
    Missed {
        /// The one that the beacon knows.
        known: Epoch,
    },
}
