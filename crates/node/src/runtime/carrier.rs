//! This validator's part in what its committee carries: between the other shards and its own, and to the beacon.

use std::sync::Arc;
use std::time::Duration;

use quorate_beacon::{Answer, Operation, Succession};
use quorate_files::config::Config;
use quorate_ledger::duties::epochs;
use quorate_types::{
    Certificate, Committee, Decode, Duty, Encode, Epoch, EpochProof, Genesis, Height, IdentityKey,
    LastUsed, Network, ShardId, ShardKey, SignedTransaction, StateKey, StopProof,
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::api::read;
use super::archive::Archive;
use super::error::NodeError;
use super::lanes::Lane;
use super::shared::Shared;
use super::threads;
use crate::api::SubmitError;
use crate::carrier::{
    Anchors, Bundles, Draws, Errand, Home, Known, Outcome, Place, Remote, Reports, STEP, Standing,
    Trouble, Used, anchor, reach as reached,
};
use crate::metrics::{ShardLabel, gauge};
use crate::net::Authorities;
use crate::tasks;

/// How often to look how far the own state is: a part of a turn.
const GLANCE: Duration = Duration::from_millis(50);

/// Where this validator carries from and to.
pub(super) struct Reached {
    network: Network,
    shards: Vec<(ShardId, Vec<Remote>)>,
}

/// The other shards that the configuration says where to find, if this is a shard of several. What it leaves out is told.
///
/// # Errors
/// [`NodeError::Authorities`].
#[inline]
pub(super) fn reach(config: &Config, genesis: &Genesis) -> Result<Option<Reached>, NodeError> {
    let Some(network) = &genesis.network else {
        return Ok(None);
    };
    // Shards bring the beacon what it needs.
    if genesis.shard == ShardId::BEACON {
        return Ok(None);
    }
    let beacon = network.beacon.as_ref().map(|_| ShardId::BEACON);
    let all = beacon.into_iter().chain(network.numbers());
    let others: Vec<ShardId> = all.filter(|shard| *shard != genesis.shard).collect();
    let mut shards = Vec::new();
    let authorities = || Authorities::read(config.ca_file.as_deref());
    for entry in &config.shards {
        let shard = ShardId(entry.shard);
        if others.contains(&shard) {
            shards.push((shard, reached(&entry.endpoints, authorities)?));
        } else if shard != genesis.shard {
            tracing::warn!(%shard, "`shards` has endpoints of a shard that the network does not have");
        }
    }
    let is_reached = |shard: &ShardId| shards.iter().any(|(reached, _)| reached == shard);
    let missing: Vec<String> = (others.iter().filter(|shard| !is_reached(shard)))
        .map(ToString::to_string)
        .collect();
    if !missing.is_empty() {
        tracing::warn!(
            shards = missing.join(" "),
            "this validator carries nothing between its shard and these (0 is the beacon): `shards` in the configuration says where \
             they are. Unless a member reaches the beacon, the shard hears of no next committee"
        );
    }
    Ok(Some(Reached {
        network: network.clone(),
        shards,
    }))
}

/// Carries until the node stops.
#[inline]
pub(super) fn start(
    shared: &Arc<Shared>,
    reached: Option<Reached>,
    stop: &CancellationToken,
) -> Vec<JoinHandle<()>> {
    let Some(Reached { network, shards }) = reached else {
        return Vec::new();
    };
    let committee = &shared.committee;
    let place = Place {
        me: shared.me,
        members: u16::try_from(committee.members().len()).unwrap_or(u16::MAX),
    };
    let (own, epoch) = (committee.shard(), committee.epoch());
    let of_beacon = shards.iter().find(|(other, _)| *other == ShardId::BEACON);
    let draws = of_beacon.and_then(|(_, remotes)| Draws::new(&network, own, remotes.clone()));
    let draws = draws.map(|draws| {
        let (stop, shared) = (stop.clone(), Arc::clone(shared));
        threads::spawn_task("draws", &Arc::clone(&shared).fatal, async move {
            let asked = draws.run(shared.me.position(), |told| shared.drawn.hear(told));
            stop.run_until_cancelled(asked).await;
        })
    });
    let carry = |(other, remotes): (ShardId, Vec<Remote>)| {
        let home = Own::new(shared, other);
        let stop = stop.clone();
        if other == ShardId::BEACON {
            let anchors = Anchors::new(own, place, remotes, home);
            return threads::spawn_task("carrier", &shared.fatal, async move {
                stop.run_until_cancelled(anchors.run(epoch)).await;
            });
        }
        let bundles = Bundles {
            network: network.clone(),
            source: other,
            own,
            errand: Errand::new(place, other, remotes.len(), STEP),
            remotes,
            home,
            glance: GLANCE,
        };
        threads::spawn_task("carrier", &shared.fatal, async move {
            stop.run_until_cancelled(bundles.run()).await;
        })
    };
    let reports = of_beacon.map(|(_, remotes)| {
        let convictions = shared.convictions.subscribe();
        let reports = Reports::new(own, place, remotes.clone(), convictions);
        let (mut home, stop) = (Own::new(shared, ShardId::BEACON), stop.clone());
        threads::spawn_task("carrier", &shared.fatal, async move {
            let reports = reports.run(epoch, |outcome| home.note(outcome));
            stop.run_until_cancelled(reports).await;
        })
    });
    draws
        .into_iter()
        .chain(reports)
        .chain(shards.into_iter().map(carry))
        .collect()
}

/// The own shard, as this validator has it.
struct Own {
    shared: Arc<Shared>,
    other: ShardId,
}

impl Own {
    /// What is counted starts at 0.
    #[inline]
    fn new(shared: &Arc<Shared>, other: ShardId) -> Self {
        let (metrics, shard) = (&shared.metrics, ShardLabel { shard: other.0 });
        drop(metrics.carried.get_or_create(&shard));
        drop(metrics.carrying_failed.get_or_create(&shard));
        if other != ShardId::BEACON {
            drop(metrics.shard_behind.get_or_create(&shard));
        }
        Self {
            shared: Arc::clone(shared),
            other,
        }
    }

    /// As a client does, so that all is checked before anything waits for a block.
    async fn submit(&self, bytes: Vec<u8>) -> Result<(), SubmitError> {
        let shared = Arc::clone(&self.shared);
        let submitted = tasks::blocking(move || shared.submit(vec![bytes.into()]));
        let mut results = submitted.await.map_err(|_| SubmitError::Stopped)?;
        results.pop().unwrap_or(Err(SubmitError::Stopped)).map(drop)
    }
}

impl Home for Own {
    async fn standing(&mut self) -> Result<Standing, Trouble> {
        let state = self.shared.archive.latest_snapshot();
        let sealed = state.sealed();
        let sealed = sealed.ok_or_else(|| Trouble::Home("it has no other shards".into()))?;
        Ok(Standing {
            consumed: sealed.consumed(self.other),
            acknowledged: sealed.acknowledged(self.other),
            epoch: epochs::peer(&state, self.other).map_or(Epoch(0), |key| key.epoch),
        })
    }

    async fn hand_in(&mut self, delivery: &SignedTransaction) -> Result<(), SubmitError> {
        self.submit(delivery.to_bytes()).await
    }

    async fn learn(&mut self, record: EpochProof) -> Result<(), SubmitError> {
        let state = self.shared.archive.latest_snapshot();
        let known = epochs::newest(&state).map(|known| known.epoch);
        let is_own = record.key.key.shard == self.shared.committee.shard();
        let news = (!is_own || known < Some(record.epoch)).then_some(record);
        // The committee before may have been lost before it had ordered the word for its key. That goes first: the next term has it no more.
        let term = self.shared.term.as_ref().filter(|_| is_own);
        let before = term.and_then(|term| term.vouched_before.clone());
        let lacking = before.filter(|word| epochs::vouched(&state, word.key.key.epoch).is_none());
        let Some(record) = lacking.or(news).filter(|_| epochs::are_ordered(&state)) else {
            return Ok(());
        };
        self.submit(Duty::Record(Box::new(record)).to_bytes()).await
    }

    async fn certificate(&mut self, epoch: Epoch) -> Result<Certificate, Trouble> {
        let found = read(&self.shared, Lane::Own, move |shared| {
            let newest = shared.archive.certified();
            Ok(last_of(&shared.archive, epoch, newest)?)
        });
        let found = found.await.map_err(|error| Trouble::Home(error.into()))?;
        found.ok_or(Trouble::Missed { known: epoch })
    }

    /// The newest certificate, unless the next committee has made its key: then what shows that.
    async fn word(&mut self, known: Known) -> Result<Option<(Height, Operation)>, Trouble> {
        if known.awaits_key(self.shared.committee.epoch()) {
            let next = read(&self.shared, Lane::Own, |shared| Ok(succession(shared)?));
            let next = next.await.map_err(|error| Trouble::Home(error.into()))?;
            if let Some(next) = next {
                let height = next.certificate.header.height;
                return Ok(Some((height, Operation::Succession(Box::new(next)))));
            }
        }
        let certificate = self.certificate(known.epoch).await?;
        Ok(anchor(certificate, known))
    }

    #[inline]
    fn lacks(&self, key: &ShardKey) -> bool {
        let network = self.shared.genesis.network.as_ref();
        let first = network.and_then(|network| network.shard(key.shard));
        let known = epochs::peer(&self.shared.archive.latest_snapshot(), key.shard);
        first.is_some_and(|first| first.group_key != key.group_key)
            && known.is_none_or(|known| known.epoch < key.epoch)
    }

    fn shards(&self) -> u32 {
        let network = self.shared.genesis.network.as_ref();
        network.map_or(0, |it| u32::try_from(it.shards.len()).unwrap_or(0))
    }

    async fn used(&mut self, stopped: ShardId, epoch: Epoch) -> Result<Used, Trouble> {
        let heard = epochs::last_used(&self.shared.archive.latest_snapshot(), stopped);
        if heard.is_none_or(|heard| heard.epoch < epoch) {
            return Ok(Used::Unheard);
        }
        let answer = read(&self.shared, Lane::Own, move |shared| {
            Ok(answer(shared, stopped, epoch)?)
        });
        let answer = answer.await.map_err(|error| Trouble::Home(error.into()))?;
        Ok(answer.map_or(Used::Unknown, |answer| Used::Answer(Box::new(answer))))
    }

    async fn hear(&mut self, stop: StopProof) -> Result<(), SubmitError> {
        if !epochs::are_ordered(&self.shared.archive.latest_snapshot()) {
            return Ok(());
        }
        self.submit(Duty::Stop(Box::new(stop)).to_bytes()).await
    }

    #[inline]
    fn is_replaced(&mut self, record: &EpochProof) -> bool {
        self.shared.is_replaced(record)
    }

    #[inline]
    fn give_way(&mut self, record: &EpochProof, committee: Committee) -> Result<bool, Trouble> {
        let given = self.shared.give_way(record, committee);
        given.map_err(|error| Trouble::Home(error.into()))
    }

    #[inline]
    fn note(&mut self, outcome: Outcome) {
        let (metrics, shard) = (
            &self.shared.metrics,
            ShardLabel {
                shard: self.other.0,
            },
        );
        let left = match outcome {
            Outcome::Failed => {
                metrics.carrying_failed.get_or_create(&shard).inc();
                return;
            }
            Outcome::Nothing => 0,
            Outcome::Carried(carried) => {
                metrics.carried.get_or_create(&shard).inc();
                tracing::debug!(shard = %self.other, ?carried, "carried");
                carried.left.saturating_add(carried.messages)
            }
        };
        if self.other != ShardId::BEACON {
            metrics.shard_behind.get_or_create(&shard).set(gauge(left));
        }
    }
}

/// What shows the beacon who goes on here, by the newest certified state, if those have made their key.
#[inline]
fn succession(shared: &Shared) -> Result<Option<Succession>, NodeError> {
    let newest = shared.archive.certified();
    let Some(state) = shared.archive.snapshot(newest) else {
        return Ok(None);
    };
    let (next, proof) = state.prove(&StateKey::SUCCESSOR);
    let next = next.and_then(|bytes| Committee::from_bytes(&bytes).ok());
    let seats = shared.drawn.told().and_then(|told| told.seats);
    let certificate = shared.archive.certificate(newest)?;
    let (Some(next), Some(seats), Some(certificate)) = (next, seats, certificate) else {
        return Ok(None);
    };
    let sitting = shared.committee.members().iter();
    let sitting: Vec<IdentityKey> = sitting.map(|member| member.identity).collect();
    Ok(Succession::of(&next, &seats, &sitting, certificate, proof))
}

/// How far this shard has used the certificates of one that has stopped, by its newest certified state.
#[inline]
fn answer(shared: &Shared, stopped: ShardId, epoch: Epoch) -> Result<Option<Answer>, NodeError> {
    let newest = shared.archive.certified();
    let Some(state) = shared.archive.snapshot(newest) else {
        return Ok(None);
    };
    let (used, proof) = state.prove(&LastUsed::key(stopped));
    let used = used.and_then(|bytes| LastUsed::from_bytes(&bytes).ok());
    let certificate = shared.archive.certificate(newest)?;
    let used = used.filter(|used| used.epoch == epoch);
    let (Some(used), Some(certificate)) = (used, certificate) else {
        return Ok(None);
    };
    Ok(Some(Answer {
        certificate,
        stopped,
        used,
        proof,
    }))
}

/// The last certificate up to a height that is of an epoch or one before it, if it is kept: epochs do not go back.
#[inline]
fn last_of(
    archive: &Archive,
    epoch: Epoch,
    newest: Height,
) -> Result<Option<Certificate>, NodeError> {
    let of = |height: u64| archive.certificate(Height(height));
    let is_later = |it: &Certificate| it.header.epoch > epoch;
    let found = of(newest.0)?;
    if found.as_ref().is_none_or(|newest| !is_later(newest)) {
        return Ok(found);
    }
    // Of the heights from `low` on, those from `high` on are of later epochs.
    let (mut low, mut high) = (archive.lowest().0, newest.0);
    while low < high {
        let middle = low.midpoint(high);
        match of(middle)?.as_ref().is_none_or(is_later) {
            true => high = middle,
            false => low = middle + 1,
        }
    }
    match low.checked_sub(1) {
        Some(last) if last >= archive.lowest().0 => of(last),
        _ => Ok(None),
    }
}
