//! Tells people, in the log, how the validator is doing, and load balancers whether to use it.
//!
//! The log gets a line when something has changed and stays so; what changes back and forth is told ever more rarely.

use std::mem::{Discriminant, discriminant};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use nix::sys::statvfs::statvfs;
use quorate_types::{Height, Timestamp, ValidatorIndex};
use tokio_util::sync::CancellationToken;

use super::readiness::Wait;
use super::shared::Shared;
use crate::api::{Health, RandomView};
use crate::metrics::{PeerLabel, ShardLabel, gauge};
use crate::time::unix_millis;

/// How often it looks.
const EVERY: Duration = Duration::from_millis(250);
/// How long something must stay so to be told, in microseconds.
const SETTLED: u64 = 1_000_000;
/// The same for what changes all the time.
const SETTLED_MOST: u64 = 600_000_000;

/// How long after a start peers may take to dial again, in microseconds.
const DIALLED: u64 = 5_000_000;

/// Watches until the node stops.
pub(super) async fn run(shared: Arc<Shared>, health: Health, stop: CancellationToken) {
    let mut news = News::new(&shared);
    let mut serving = false;
    while !stop.is_cancelled() {
        let waits = shared.waits();
        if waits.is_none() != serving {
            serving = waits.is_none();
            health.set_serving(serving).await;
            shared.metrics.ready.set(i64::from(serving));
        }
        measure(&shared);
        news.tell(&shared, waits);
        tokio::select! {
            () = stop.cancelled() => {}
            () = tokio::time::sleep(EVERY) => {}
        }
    }
    health.set_serving(false).await;
}

/// Shows what nothing else has an occasion to.
#[inline]
fn measure(shared: &Shared) {
    let metrics = &shared.metrics;
    for (peer, round) in (0..).zip(&shared.received) {
        if ValidatorIndex(peer) != shared.me {
            let round = gauge(round.load(Ordering::Relaxed));
            metrics
                .peer_round
                .get_or_create(&PeerLabel { peer })
                .set(round);
        }
    }
    let state = shared.archive.latest_snapshot();
    metrics.feeds.show(&state);
    if let Some(sealed) = state.sealed() {
        let others = sealed.heads.iter().map(|head| head.destination);
        for shard in others.filter(|shard| state.has_shard(*shard)) {
            let (label, unacknowledged) = (ShardLabel { shard: shard.0 }, sealed.load(shard));
            let acknowledged = gauge(sealed.acknowledged(shard));
            let shown = metrics.shard_acknowledged.get_or_create(&label);
            shown.set(acknowledged);
            let shown = metrics.shard_unacknowledged.get_or_create(&label);
            shown.set(gauge(unacknowledged));
        }
    }
    if let Some(randomness) = &shared.randomness {
        let newest = randomness.last().0;
        let due = randomness.source().rounds.due_at(unix_millis()).0;
        metrics.random_round.set(gauge(newest));
        metrics
            .random_rounds_late
            .set(gauge(due.saturating_sub(newest)));
    }
    {
        let pool = shared
            .pool
            .lock()
            .expect("no thread panics while it holds the pool");
        metrics.pool_transactions.set(gauge(pool.len() as u64));
        metrics.pool_bytes.set(gauge(pool.bytes() as u64));
    }
    // A directory that cannot be looked at is found out by those who write there.
    if let Ok(disk) = statvfs(&shared.data_dir) {
        let free = disk.blocks_available().saturating_mul(disk.fragment_size());
        metrics.disk_free_bytes.set(gauge(free));
    }
}

/// What people were told.
struct News {
    /// Whether the stream of each member is up.
    peers: Vec<Steady<bool>>,
    waits: Steady<Option<Discriminant<Wait>>>,
    /// The certified height that the node started with, until there is another.
    started_at: Option<Height>,
}

impl News {
    #[inline]
    fn new(shared: &Shared) -> Self {
        let peers = shared.connected.iter();
        Self {
            peers: peers.map(|_| Steady::new(false)).collect(),
            // As if it were ready: what it waits for is news, if it has to wait.
            waits: Steady::new(None),
            started_at: Some(shared.archive.certified()),
        }
    }

    #[inline]
    fn tell(&mut self, shared: &Shared, waits: Option<Wait>) {
        let now = shared.now();
        let (mut came, mut gone) = (Vec::new(), Vec::new());
        let peers = self.peers.iter_mut().zip(&shared.connected);
        for (index, (told, up)) in (0..).map(ValidatorIndex).zip(peers) {
            match told.see(now, up.load(Ordering::Relaxed)) {
                Some(true) => came.push(index),
                Some(false) => gone.push(index),
                None => {}
            }
        }
        let up = self.peers.iter().filter(|peer| peer.told).count();
        let of = self.peers.len() - 1;
        if !came.is_empty() {
            tracing::info!(came = list(&came), "connected to {up} of {of} peers");
        }
        if !gone.is_empty() {
            tracing::warn!(
                gone = list(&gone),
                "peers are gone: connected to {up} of {of}"
            );
        }
        let certified = shared.archive.certified();
        if self.started_at.is_some_and(|height| height < certified) {
            self.started_at = None;
            tracing::info!(height = %certified, "certified the first height since the start");
        }
        if matches!(waits, Some(Wait::Readers(_))) && now.0 < DIALLED {
            return;
        }
        if self
            .waits
            .see(now, waits.as_ref().map(discriminant))
            .is_some()
        {
            match waits {
                Some(waits) => tracing::warn!("waits for {waits}"),
                None => tracing::info!(height = %certified, "in step"),
            }
        }
    }
}

/// The indices of some peers.
fn list(peers: &[ValidatorIndex]) -> String {
    let peers: Vec<String> = peers.iter().map(ToString::to_string).collect();
    peers.join(" ")
}

/// A state that is told once it has lasted.
struct Steady<T> {
    told: T,
    seen: T,
    /// Since when it is as it was seen.
    since: Timestamp,
    told_at: Timestamp,
    /// How long the next change must last.
    settled: u64,
}

impl<T: Copy + PartialEq> Steady<T> {
    const fn new(told: T) -> Self {
        Self {
            told,
            seen: told,
            since: Timestamp(0),
            told_at: Timestamp(0),
            settled: SETTLED,
        }
    }

    /// Looks at the state, and gives it if it is to be told now.
    fn see(&mut self, now: Timestamp, state: T) -> Option<T> {
        if state != self.seen {
            (self.seen, self.since) = (state, now);
        }
        if state == self.told || now.micros_since(self.since) < self.settled {
            return None;
        }
        let quiet = now.micros_since(self.told_at) / 16 > self.settled;
        self.settled = if quiet {
            SETTLED
        } else {
            (self.settled * 2).min(SETTLED_MOST)
        };
        (self.told, self.told_at) = (state, now);
        Some(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_lasts_is_told_once_and_what_flaps_ever_more_rarely() {
        let mut steady = Steady::new(false);
        let second = |seconds: u64| Timestamp(seconds * 1_000_000);
        assert_eq!(steady.see(second(10), true), None, "it may be over at once");
        assert_eq!(steady.see(second(11), true), Some(true));
        assert_eq!(steady.see(second(12), true), None);
        let mut told = 0;
        for now in 100..3_700 {
            // Up and down every eight seconds.
            told += u32::from(steady.see(second(now), now / 8 % 2 == 0).is_some());
        }
        assert!((2..12).contains(&told), "{told} lines in an hour");
        steady.see(second(90_000), false);
        let late = steady.see(second(91_000), false);
        assert!(late.is_some() || !steady.told, "it is told in the end");
    }
}
