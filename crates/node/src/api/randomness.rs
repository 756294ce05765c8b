//! Rounds of randomness, for whoever asks for one.

use std::sync::Arc;
use std::time::Duration;

use quorate_rpc::Fault;
use quorate_types::{ChainId, RandomRound, Rounds, Signature, ThresholdKey};
use tokio::sync::watch;
use tokio::time::timeout;

use super::source::ViewError;
use crate::tasks;
use crate::time::unix_millis;

/// How far the caller's clock may be ahead of this one, in milliseconds.
const AHEAD_MS: u64 = 1_000;
/// How long a round is waited for whose time has come. Clients ask at that moment, and the chain takes a little longer.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// What a chain's randomness is verified with.
#[derive(Clone, Copy, Debug)]
pub struct RandomSource {
    /// When rounds are due.
    pub rounds: Rounds,
    /// The key that signs them.
    pub key: ThresholdKey,
    /// The chain.
    pub chain: ChainId,
}

/// What a validator has of its chain's randomness.
pub trait RandomView: Send + Sync {
    /// What it is verified with.
    fn source(&self) -> &RandomSource;

    /// The newest round: all up to it are there.
    fn newest(&self) -> watch::Receiver<RandomRound>;

    /// The signature of a round, if it is there. May read the disk.
    ///
    /// # Errors
    /// [`ViewError`].
    fn signature(&self, round: RandomRound) -> Result<Option<Signature>, ViewError>;
}

/// Which round somebody asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Asked {
    Newest,
    /// The first one that is not there yet.
    Next,
    Numbered(RandomRound),
}

/// A round with its signature. `None` if it is not due, or does not come in time.
pub(super) async fn find(
    view: &Arc<dyn RandomView>,
    asked: Asked,
) -> Result<Option<(RandomRound, Signature)>, Fault> {
    let mut newest = view.newest();
    let there = *newest.borrow();
    let round = match asked {
        Asked::Newest => there,
        Asked::Next => there.next(),
        Asked::Numbered(round) => round,
    };
    if round > there {
        let due = view.source().rounds.due_at(unix_millis() + AHEAD_MS);
        if asked != Asked::Next && round > due {
            return Ok(None);
        }
        let comes = newest.wait_for(|newest| *newest >= round);
        match timeout(WAIT_MAX, comes).await {
            Ok(Ok(_)) => {}
            Ok(Err(_)) => return Err(Fault::shutting_down()),
            Err(_) => return Ok(None),
        }
    }
    let view = Arc::clone(view);
    let read = tasks::blocking_for_client(move || view.signature(round));
    let found = read.await.unwrap_or(Err(ViewError::Stopped))?;
    Ok(found.map(|signature| (round, signature)))
}

/// Answers a round, or says that there is none.
pub(super) async fn require(
    view: Option<Arc<dyn RandomView>>,
    asked: Asked,
) -> Result<(RandomRound, Signature), Fault> {
    let view = view.ok_or_else(Fault::no_randomness)?;
    let newest = *view.newest().borrow();
    let found = find(&view, asked).await?;
    found.ok_or_else(|| Fault::random_round_not_reached(newest))
}
