//! Offers transactions to validators at a fixed schedule, whatever they answer and however slowly.
//!
//! Each connection has its part of the rate and a clock of its own. What falls due is sent at once in a call of its
//! own, so a slow answer delays no later transaction; delays are counted from the instant a transaction fell due. If
//! too many calls are open, what falls due is dropped and counted as unsent: it is never sent late.
//!
//! It shares processors with the validators that it measures, so it is optimised as they are, apart from the rest of the laboratory.
#![forbid(unsafe_code)]

mod opaque;
mod source;
mod transfers;

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::Failure;
use quorate_rpc::ErrorReason;
use quorate_rpc::submit::v1::submit_result::Result as Verdict;
use quorate_rpc::submit::v1::{BatchSubmitTransactionsRequest, SubmitResult};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

pub use opaque::Opaque;
pub use source::Source;
pub use transfers::{Domain, Payer, Transfers};

/// How often a connection sends what fell due. Each call costs as much as dozens of opaque transactions, so that more of
/// them would measure calls.
const TICK: Duration = Duration::from_millis(20);
/// Most transactions in one call; the API takes 4,096.
const BATCH_MAX: usize = 1024;
/// Most bytes in one call; the API takes 4 MiB.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// Most open calls of one connection: two thirds of a second without an answer.
const OPEN_CALLS_MAX: usize = 32;
/// Most delays that are remembered for quantiles.
const DELAYS_MAX: usize = 4_000_000;

/// What was offered and what became of it.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// Fell due.
    pub due: u64,
    /// Taken into a pool.
    pub accepted: u64,
    /// Dropped here, since too many calls were open, no account was free, or [advice](Load::heed_advice) said to wait.
    pub unsent: u64,
    /// Lost with a call that failed.
    pub failed: u64,
    /// Refused by the validators, by reason.
    pub refused: BTreeMap<&'static str, u64>,
}

#[derive(Default)]
struct Counters {
    due: AtomicU64,
    accepted: AtomicU64,
    unsent: AtomicU64,
    failed: AtomicU64,
    refused: Mutex<BTreeMap<&'static str, u64>>,
    /// Microseconds from the instant that a batch fell due to its answer.
    delays: Mutex<Vec<u32>>,
}

/// A running load.
pub struct Load {
    counters: Arc<Counters>,
    rate: Arc<AtomicU64>,
    heeds: Arc<AtomicBool>,
    stop: watch::Sender<bool>,
    connections: JoinSet<()>,
}

impl Load {
    /// Connects each source to its endpoint, and starts at `rate` transactions a second over all connections.
    pub async fn start(
        connections: Vec<(String, impl Into<Source>)>,
        rate: u64,
    ) -> Result<Self, Failure> {
        let connections = connections.into_iter();
        let connections = connections.map(|(endpoint, source)| (endpoint, source.into()));
        Self::boxed(connections.collect(), rate).await
    }

    /// So that it is compiled here, and not where it is awaited.
    #[inline(never)]
    fn boxed(
        connections: Vec<(String, Source)>,
        rate: u64,
    ) -> Pin<Box<dyn Future<Output = Result<Self, Failure>> + Send>> {
        Box::pin(Self::connect(connections, rate))
    }

    async fn connect(connections: Vec<(String, Source)>, rate: u64) -> Result<Self, Failure> {
        let (stop, stopped) = watch::channel(false);
        let mut load = Self {
            counters: Arc::default(),
            rate: Arc::new(AtomicU64::new(rate)),
            heeds: Arc::default(),
            stop,
            connections: JoinSet::new(),
        };
        let count = u32::try_from(connections.len()).unwrap_or(u32::MAX).max(1);
        let start = Instant::now() + TICK;
        for (position, (endpoint, source)) in (0u32..).zip(connections) {
            let connection = Connection {
                client: Client::connect(&endpoint).await?,
                source: Arc::new(Mutex::new(source)),
                counters: Arc::clone(&load.counters),
                rate: Arc::clone(&load.rate),
                heeds: Arc::clone(&load.heeds),
                advised: Arc::new(Mutex::new(start)),
                part: f64::from(count).recip(),
                open: Arc::new(Semaphore::new(OPEN_CALLS_MAX)),
            };
            // Ticks of different connections are apart, so that arrivals are spread.
            let first = start + TICK * position / count;
            load.connections
                .spawn(connection.run(first, stopped.clone()));
        }
        Ok(load)
    }

    /// Changes the rate.
    pub fn set_rate(&self, rate: u64) {
        self.rate.store(rate, Ordering::Relaxed);
    }

    /// From now on a connection sends nothing for as long as a refusal advises, as clients should.
    pub fn heed_advice(&self) {
        self.heeds.store(true, Ordering::Relaxed);
    }

    /// What became of everything up to now.
    pub fn tally(&self) -> Tally {
        self.counters.tally()
    }

    /// Forgets the delays seen so far and gives them, ascending, in microseconds.
    pub fn take_delays(&self) -> Vec<u32> {
        let mut delays = std::mem::take(&mut *lock(&self.counters.delays));
        delays.sort_unstable();
        delays
    }

    /// Stops, waits for open calls, and tells what became of everything.
    pub async fn stop(mut self) -> Tally {
        let _ = self.stop.send(true);
        while self.connections.join_next().await.is_some() {}
        self.counters.tally()
    }
}

impl Counters {
    fn tally(&self) -> Tally {
        Tally {
            due: self.due.load(Ordering::Relaxed),
            accepted: self.accepted.load(Ordering::Relaxed),
            unsent: self.unsent.load(Ordering::Relaxed),
            failed: self.failed.load(Ordering::Relaxed),
            refused: lock(&self.refused).clone(),
        }
    }

    fn answered(&self, due: Instant, results: &[SubmitResult]) {
        let mut accepted = 0;
        let mut refused = Vec::new();
        for result in results {
            match &result.result {
                Some(Verdict::Failure(failure)) => refused.push(failure.reason()),
                Some(Verdict::AcceptedTransactionId(_)) => accepted += 1,
                None => {}
            }
        }
        for alike in refused.chunk_by(PartialEq::eq) {
            *lock(&self.refused)
                .entry(reason_name(alike[0]))
                .or_default() += alike.len() as u64;
        }
        self.accepted.fetch_add(accepted, Ordering::Relaxed);
        let delay = u32::try_from(due.elapsed().as_micros()).unwrap_or(u32::MAX);
        let mut delays = lock(&self.delays);
        if delays.len() < DELAYS_MAX {
            delays.push(delay);
        }
    }
}

/// How long to wait after these answers. A validator takes the first transactions of a call, and refuses the rest.
fn advice(results: &[SubmitResult]) -> Option<Duration> {
    match &results.last()?.result {
        Some(Verdict::Failure(failure)) => failure.retry_after_ms.map(Duration::from_millis),
        _ => None,
    }
}

fn reason_name(reason: ErrorReason) -> &'static str {
    reason.as_str_name().trim_start_matches("ERROR_REASON_")
}

impl Tally {
    /// How many were refused.
    pub fn refused(&self) -> u64 {
        self.refused.values().sum()
    }

    /// What happened since `earlier`.
    pub fn since(&self, earlier: &Self) -> Self {
        let before = |reason| earlier.refused.get(reason).copied().unwrap_or(0);
        let refused = self.refused.iter();
        Self {
            due: self.due - earlier.due,
            accepted: self.accepted - earlier.accepted,
            unsent: self.unsent - earlier.unsent,
            failed: self.failed - earlier.failed,
            refused: refused
                .map(|(reason, count)| (*reason, count - before(reason)))
                .collect(),
        }
    }
}

struct Connection {
    client: Client,
    source: Arc<Mutex<Source>>,
    counters: Arc<Counters>,
    rate: Arc<AtomicU64>,
    heeds: Arc<AtomicBool>,
    /// When the last refusal said to come back.
    advised: Arc<Mutex<Instant>>,
    part: f64,
    open: Arc<Semaphore>,
}

impl Connection {
    async fn run(self, first: Instant, mut stopped: watch::Receiver<bool>) {
        let mut ticks = tokio::time::interval_at(first, TICK);
        // A late tick is made up for at once, and still carries the instant at which it was due.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
        let mut calls = JoinSet::new();
        let mut owed = 0.0;
        loop {
            let due = tokio::select! {
                due = ticks.tick() => due,
                _ = stopped.changed() => break,
            };
            while calls.try_join_next().is_some() {}
            #[expect(clippy::cast_precision_loss, reason = "rates are far below 2^52")]
            let rate = self.rate.load(Ordering::Relaxed) as f64;
            owed += rate * self.part * TICK.as_secs_f64();
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "what one tick owes is a small positive number"
            )]
            let count = owed.floor() as usize;
            owed -= owed.floor();
            self.offer(count, due, &mut calls);
        }
        while calls.join_next().await.is_some() {}
    }

    fn offer(&self, count: usize, due: Instant, calls: &mut JoinSet<()>) {
        let count_u64 = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        self.counters
            .due
            .fetch_add(count_u64(count), Ordering::Relaxed);
        let size = lock(&self.source).transaction_bytes().max(1);
        let batch = BATCH_MAX.min(BATCH_BYTES_MAX / size).max(1);
        let mut left = count;
        let waits = self.heeds.load(Ordering::Relaxed) && Instant::now() < *lock(&self.advised);
        while left > 0 && !waits {
            let Ok(permit) = Arc::clone(&self.open).try_acquire_owned() else {
                break;
            };
            let (transactions, ticket) = lock(&self.source).take(left.min(batch));
            if transactions.is_empty() {
                break;
            }
            left -= transactions.len();
            let source = Arc::clone(&self.source);
            let counters = Arc::clone(&self.counters);
            let (client, advised) = (self.client.clone(), Arc::clone(&self.advised));
            calls.spawn(async move {
                let count = count_u64(transactions.len());
                let request = BatchSubmitTransactionsRequest { transactions };
                let answer = client
                    .submit()
                    .batch_submit_transactions(within(request, DEADLINE))
                    .await;
                match answer {
                    Ok(response) => {
                        let results = response.into_inner().results;
                        if let Some(wait) = advice(&results) {
                            *lock(&advised) = Instant::now() + wait;
                        }
                        counters.answered(due, &results);
                        lock(&source).answered(ticket, Some(&results));
                    }
                    Err(_) => {
                        counters.failed.fetch_add(count, Ordering::Relaxed);
                        lock(&source).answered(ticket, None);
                    }
                }
                drop(permit);
            });
        }
        self.counters
            .unsent
            .fetch_add(count_u64(left), Ordering::Relaxed);
    }
}

/// A panic elsewhere leaves counts and queues usable.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
