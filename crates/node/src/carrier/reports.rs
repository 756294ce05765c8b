//! Brings a network's beacon what convicts members of one shard's committee, until it has ejected them.
//!
//! One endpoint may lie, so a member is done with a report when more than a third of them say that the beacon is.

use std::time::Duration;

use quorate_beacon::Operation;
use quorate_rpc::beacon::v1::GetBeaconResponse;
use quorate_rpc::{ErrorReason, reason_of};
use quorate_types::{Encode, Epoch, IdentityKey, ShardId, SortedMap, SortedSet};
use tokio::sync::watch;
use tokio::time::sleep;

use super::errand::{Action, Answer, Errand, Place};
use super::remote::Remote;
use super::told::Told;
use super::{Outcome, Trouble};
use crate::conviction::Conviction;

/// How long a member has to itself: the beacon orders and certifies a report meanwhile.
const STEP: Duration = Duration::from_secs(2);

/// Why the beacon needs no report any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Over {
    Ejected,
    /// It is not registered: its operator took it out.
    Left,
    /// The shard has had two more committees since.
    Late,
}

/// Carries reports about one shard's members.
pub(crate) struct Reports {
    shard: ShardId,
    errand: Errand,
    remotes: Vec<Remote>,
    convictions: watch::Receiver<Vec<Conviction>>,
    /// Endpoints that say that the beacon is done with somebody.
    over: SortedMap<IdentityKey, SortedSet<usize>>,
}

impl Reports {
    /// For a shard, to these validators of the beacon: at least one.
    #[inline]
    pub(crate) fn new(
        shard: ShardId,
        place: Place,
        remotes: Vec<Remote>,
        convictions: watch::Receiver<Vec<Conviction>>,
    ) -> Self {
        Self {
            errand: Errand::new(place, shard, remotes.len(), STEP),
            shard,
            remotes,
            convictions,
            over: SortedMap::new(),
        }
    }

    /// Carries until it is dropped, or there can be nothing more. `epoch` is the shard's.
    pub(crate) async fn run(mut self, epoch: Epoch, mut note: impl FnMut(Outcome)) {
        let mut told = Told::new("to the beacon of what convicts members".into());
        loop {
            let due = self.due();
            if due.is_empty() {
                if self.convictions.changed().await.is_err() {
                    return;
                }
                continue;
            }
            // All members take turns, as they do with certificates.
            let endpoint = match self.errand.next(told.now(), epoch.0) {
                Action::Ask(endpoint) => endpoint,
                Action::Wait(until) => {
                    sleep(Duration::from_micros(until.micros_since(told.now()))).await;
                    continue;
                }
            };
            let answer = match self.bring(endpoint, &due).await {
                Ok(answer) => {
                    told.went_well();
                    answer
                }
                Err(trouble) => {
                    told.failed(&trouble);
                    note(Outcome::Failed);
                    match is_refusal(&trouble) {
                        // Somebody was quicker, or it has not heard of the committee yet.
                        true => Answer::Nothing,
                        false => Answer::Failed,
                    }
                }
            };
            self.errand.answered(told.now(), endpoint, answer);
        }
    }

    /// What the beacon may still lack: one report ejects a member.
    #[inline]
    fn due(&mut self) -> Vec<Conviction> {
        let mut due: Vec<Conviction> = Vec::new();
        for found in self.convictions.borrow_and_update().iter() {
            let has_one = due.iter().any(|due| due.identity == found.identity);
            if !has_one && !is_over(&self.over, &found.identity, self.remotes.len()) {
                due.push(found.clone());
            }
        }
        due
    }

    async fn bring(&mut self, endpoint: usize, due: &[Conviction]) -> Result<Answer, Trouble> {
        let remote = self.remotes[endpoint].clone();
        let beacon = remote.beacon().await?;
        let mut answer = Answer::Nothing;
        for conviction in due {
            let identity = conviction.identity;
            let Some(over) = over(&beacon, self.shard, conviction) else {
                let operation = Operation::Report(conviction.report.clone());
                remote.submit(operation.to_bytes()).await?;
                answer = Answer::HandedIn;
                continue;
            };
            self.over.entry(identity).or_default().insert(endpoint);
            if !is_over(&self.over, &identity, self.remotes.len()) {
                continue;
            }
            match over {
                Over::Ejected => tracing::info!(
                    validator = %identity,
                    "the beacon has ejected a member of this committee for what it signed"
                ),
                Over::Left => tracing::info!(
                    validator = %identity,
                    "a member of this committee is convicted and not registered any more"
                ),
                Over::Late => tracing::warn!(
                    validator = %identity,
                    "the beacon heard too late of what convicts a member: it takes nothing of that committee any more"
                ),
            }
        }
        Ok(answer)
    }
}

fn is_over(
    over: &SortedMap<IdentityKey, SortedSet<usize>>,
    identity: &IdentityKey,
    endpoints: usize,
) -> bool {
    let said = over.get(identity).map_or(0, SortedSet::len);
    said > endpoints / 3
}

/// Whether the beacon is done with a report, by one validator's word.
#[inline]
fn over(beacon: &GetBeaconResponse, shard: ShardId, conviction: &Conviction) -> Option<Over> {
    let key = &conviction.identity.0[..];
    if beacon.ejected.iter().any(|ejected| *ejected == key) {
        return Some(Over::Ejected);
    }
    if !beacon.validators.iter().any(|known| known.identity == key) {
        return Some(Over::Left);
    }
    let (_, _, epoch) = conviction.report.term();
    let running = beacon.shards.iter().find(|known| known.shard == shard.0)?;
    (running.epoch() > epoch.0.saturating_add(1)).then_some(Over::Late)
}

/// Whether the beacon looked at what it was brought, and refused it.
fn is_refusal(trouble: &Trouble) -> bool {
    matches!(trouble, Trouble::Status { status, .. }
        if reason_of(status) == Some(ErrorReason::TransactionRejected))
}
