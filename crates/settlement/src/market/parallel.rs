//! A block's operations on several threads, with the same outcome as one after another (SE17).
//!
//! An operation declares, by what it says alone, which accounts and other entries it may change. Its *level* is one above
//! the last one that declares any of them, so that what meets keeps its order, and operations of one level do not meet.
//! They are shared out among *desks*: markets with the same settings and prices, to which the accounts are lent. What they
//! add to totals is added up afterwards. An operation that may change anything, or that could reach a cap on open interest,
//! is carried out alone, between levels.
//!
//! Threads belong to the caller's [`Executor`].

use quorate_types::{InstrumentId, PagedMap, RejectCode};

use super::Market;
use crate::applied::{Applied, Context};
use crate::authentic::Authenticator;
use crate::entity::EntryKey;
use crate::mutation::Mutation;
use crate::operation::{Body, SignedOperation};
use crate::prepared::{Access, Prepared};

/// Does work that is in parts, on as many threads as it has.
pub trait Executor {
    /// How many parts are worth making.
    fn width(&self) -> usize;

    /// How many operations a part should have at least: below that, sharing out costs more than it saves.
    fn share_least(&self) -> usize {
        32
    }

    /// Does `work` on each part, in any order or at once, and returns when all are done.
    fn each<T: Send>(&self, parts: &mut [T], work: impl Fn(&mut T) + Sync);
}

/// What became of an operation.
type Outcome = Result<Applied, RejectCode>;

/// An operation on its way through a block.
struct Job<'a> {
    prepared: Prepared<'a>,
    access: Access,
    outcome: Option<Outcome>,
}

/// A market of its own, with jobs that meet no others.
struct Desk<'j, 'a> {
    market: Market,
    jobs: Vec<&'j mut Job<'a>>,
}

impl Market {
    /// Applies operations with the outcome of [`Market::apply_with`] on one after another, in the same context.
    pub fn apply_all(
        &mut self,
        context: Context,
        operations: &[SignedOperation],
        authenticator: &(impl Authenticator + Sync),
        executor: &impl Executor,
    ) -> Vec<Outcome> {
        self.advance(context);
        let mut jobs = prepare(operations, executor);
        let mut rest = jobs.as_mut_slice();
        while !rest.is_empty() {
            let count = self.count_together(rest);
            let (together, others) = rest.split_at_mut(count);
            self.run_levels(context, together, authenticator, executor);
            rest = others;
            if let [alone, others @ ..] = rest {
                let outcome = self.apply_prepared(context, &alone.prepared, authenticator);
                alone.outcome = Some(outcome);
                rest = others;
            }
        }
        let outcomes = jobs.into_iter().map(|job| job.outcome);
        outcomes
            .map(|outcome| outcome.expect("every job was carried out"))
            .collect()
    }

    /// How many jobs at the front may be carried out in levels: up to the first that may change anything, or whose lots,
    /// with those of all before it, could reach a cap.
    fn count_together(&self, jobs: &[Job<'_>]) -> usize {
        let mut declared = PagedMap::new();
        let mut reaches_cap = |(id, lots): (InstrumentId, u64)| {
            let total = declared.entry(id).or_insert(0_u64);
            *total = total.saturating_add(lots);
            let instrument = self.instruments.get(&id);
            instrument.is_some_and(|instrument| {
                instrument.open_interest.saturating_add(*total) > self.cap_of(instrument)
            })
        };
        let alone = jobs.iter().position(|job| {
            job.access == Access::Everything
                || traded(&job.prepared.signed.operation.body).any(&mut reaches_cap)
        });
        alone.unwrap_or(jobs.len())
    }

    /// Carries out jobs level by level.
    fn run_levels(
        &mut self,
        context: Context,
        jobs: &mut [Job<'_>],
        authenticator: &(impl Authenticator + Sync),
        executor: &impl Executor,
    ) {
        // Made here, they are shared: a desk that misses them would make its own. Without prices there are none.
        let _ = self.tables();
        for mut level in self.levels(jobs) {
            let desks = executor.width().min(level.len() / executor.share_least());
            if desks < 2 {
                for job in level {
                    let outcome = self.apply_prepared(context, &job.prepared, authenticator);
                    job.outcome = Some(outcome);
                }
                continue;
            }
            let share = level.len().div_ceil(desks);
            let mut desks = Vec::with_capacity(desks);
            while !level.is_empty() {
                let rest = level.split_off(share.min(level.len()));
                let jobs = std::mem::replace(&mut level, rest);
                let mut market = self.desk();
                for job in &jobs {
                    self.lend(&job.prepared, &job.access, &mut market);
                }
                desks.push(Desk { market, jobs });
            }
            executor.each(&mut desks, |desk| desk.run(authenticator));
            let forgets = self.broken(Mutation::DeskForgotten);
            for (number, mut desk) in desks.into_iter().enumerate() {
                if forgets && number > 0 {
                    desk.market.tally.fees = 0;
                }
                self.take_over(desk.market);
            }
            self.add_up();
        }
    }

    /// Jobs by level, in their order.
    fn levels<'j, 'a>(&self, jobs: &'j mut [Job<'a>]) -> Vec<Vec<&'j mut Job<'a>>> {
        let mut next: PagedMap<EntryKey, usize> = PagedMap::new();
        let mut levels: Vec<Vec<_>> = Vec::new();
        for job in jobs {
            let Access::Entries(keys) = &job.access else {
                unreachable!("what may change anything is carried out alone");
            };
            let last = keys.iter().filter_map(|key| next.get(key)).max();
            let level = last.copied().unwrap_or(0);
            if !self.broken(Mutation::LevelsMeet) {
                next.extend(keys.iter().map(|key| (*key, level + 1)));
            }
            if level == levels.len() {
                levels.push(Vec::new());
            }
            levels[level].push(job);
        }
        levels
    }
}

impl Desk<'_, '_> {
    fn run(&mut self, authenticator: &impl Authenticator) {
        for job in &mut self.jobs {
            let outcome = self.market.run(&job.prepared, authenticator);
            job.outcome = Some(outcome);
        }
    }
}

/// Computes what follows from the operations alone.
fn prepare<'a>(operations: &'a [SignedOperation], executor: &impl Executor) -> Vec<Job<'a>> {
    let share = operations.len().div_ceil(executor.width().max(1)).max(1);
    let shares = operations.chunks(share);
    let mut shares: Vec<_> = shares.map(|share| (share, Vec::new())).collect();
    executor.each(&mut shares, |(operations, jobs)| {
        jobs.extend(operations.iter().map(|signed| {
            let prepared = Prepared::new(signed);
            let access = prepared.access();
            Job {
                prepared,
                access,
                outcome: None,
            }
        }));
    });
    shares.into_iter().flat_map(|(_, jobs)| jobs).collect()
}

/// By how many lots an operation can raise what is held long, instrument by instrument.
fn traded(body: &Body) -> impl Iterator<Item = (InstrumentId, u64)> {
    let (legs, fills) = match body {
        Body::Trade(legs) => (legs.as_slice(), [].as_slice()),
        Body::FillBatch { fills, .. } => ([].as_slice(), fills.as_slice()),
        _ => ([].as_slice(), [].as_slice()),
    };
    let legs = legs
        .iter()
        .map(|leg| (leg.instrument, leg.lots.unsigned_abs()));
    legs.chain(
        fills
            .iter()
            .map(|fill| (fill.buy.order.instrument, fill.lots)),
    )
}
