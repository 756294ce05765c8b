//! The thread that owns the log: it appends what comes, syncs once something waits for that, and then does what was waiting.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use quorate_store::disk::AnyDisk;
use quorate_store::wal::{Position, Wal, WalError};
use quorate_validator::{Effect, Record};

use super::budget::Held;
use super::error::NodeError;
use super::shared::{JournalItem, Shared};

/// Most bytes in one group commit: bounds how long those in front wait for those behind them.
const GROUP_BYTES_MAX: usize = 16 * 1024 * 1024;
/// How often it is looked at whether the node stops.
const LOOK: Duration = Duration::from_millis(100);
/// How long a record may wait for a sync that something else needs, if nothing waits for it: blocks of others, and coins, come
/// between own blocks and votes, which are synced at once and everything before them with them.
const PATIENCE: Duration = Duration::from_millis(10);

/// Runs until the node stops and nothing waits any more. What waits for room on a full disk then was not promised to
/// anybody.
pub(crate) fn run(mut wal: Wal<AnyDisk>, items: &Receiver<JournalItem>, shared: &Arc<Shared>) {
    let mut group = Group::default();
    loop {
        match turn(&mut wal, items, &mut group, shared) {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => {
                shared.fail(error);
                return;
            }
        }
    }
}

/// Takes what comes next, and syncs if that is due. `false` if the node stops.
fn turn(
    wal: &mut Wal<AnyDisk>,
    items: &Receiver<JournalItem>,
    group: &mut Group,
    shared: &Arc<Shared>,
) -> Result<bool, NodeError> {
    let mut next = match items.recv_timeout(group.patience()) {
        Ok(item) => Some(item),
        Err(RecvTimeoutError::Timeout) if !group.is_empty() || !shared.stopping() => None,
        // Something may have come between the timeout and the stop.
        Err(_) => match items.try_recv() {
            Ok(item) => Some(item),
            Err(_) => return group.sync(wal, shared).map(|_| false),
        },
    };
    while let Some(item) = next {
        group.append(item, wal, shared)?;
        next = if wal.waiting_bytes() < GROUP_BYTES_MAX {
            items.try_recv().ok()
        } else {
            None
        };
    }
    let due = group.awaited || group.patience().is_zero();
    if due || wal.waiting_bytes() >= GROUP_BYTES_MAX {
        let synced = group.sync(wal, shared)?;
        cut(wal, shared)?;
        return Ok(synced);
    }
    Ok(true)
}

/// What was appended and is not synced yet.
#[derive(Default)]
struct Group {
    records: Vec<(Record, Vec<Effect>, Held, Position)>,
    barriers: Vec<SyncSender<()>>,
    /// Whether something waits for the sync.
    awaited: bool,
    since: Option<Instant>,
}

impl Group {
    fn is_empty(&self) -> bool {
        self.records.is_empty() && self.barriers.is_empty()
    }

    /// How long to wait for what comes next.
    fn patience(&self) -> Duration {
        self.since
            .map_or(LOOK, |since| PATIENCE.saturating_sub(since.elapsed()))
    }

    fn append(
        &mut self,
        item: JournalItem,
        wal: &mut Wal<AnyDisk>,
        shared: &Shared,
    ) -> Result<(), NodeError> {
        self.since.get_or_insert_with(Instant::now);
        match item {
            JournalItem::Record { record, then, room } => {
                let payload = record.payload();
                shared.metrics.log_bytes.inc_by(payload.len() as u64);
                let position = wal.append(record.kind(), &payload)?;
                match &record {
                    Record::Block(block) if then.is_empty() => shared.blocks.see(block),
                    _ => {}
                }
                self.awaited |= !then.is_empty();
                self.records.push((record, then, room, position));
            }
            JournalItem::Barrier(done) => {
                self.awaited = true;
                self.barriers.push(done);
            }
        }
        Ok(())
    }

    /// Syncs what was appended, and does what waited for that. `false` if the node stopped before there was room for it.
    fn sync(&mut self, wal: &mut Wal<AnyDisk>, shared: &Arc<Shared>) -> Result<bool, NodeError> {
        if self.is_empty() {
            return Ok(true);
        }
        if !flush(wal, shared)? {
            return Ok(false);
        }
        for (record, then, room, position) in self.records.drain(..) {
            if let Record::Block(block) = &record {
                shared.blocks.insert(block, position);
            }
            shared.perform(then);
            drop(room);
        }
        for done in self.barriers.drain(..) {
            // Nobody listens any more when the node stops.
            let _ = done.send(());
        }
        (self.awaited, self.since) = (false, None);
        Ok(true)
    }
}

/// Removes the segments that nothing needs any more. Until the next look they do no harm, after a crash neither.
fn cut(wal: &mut Wal<AnyDisk>, shared: &Shared) -> Result<(), WalError> {
    let from = Position {
        segment: shared.log_from.load(Ordering::Relaxed),
        offset: 0,
        len: 0,
    };
    let removed = wal.prune(from)?;
    if removed > 0 {
        tracing::debug!(segments = removed, "the log was cut");
    }
    Ok(())
}

/// Flushes once there is room for that, and for all other files as well: what is durable is signed or sent next. `false` if the node
/// stopped meanwhile.
fn flush(wal: &mut Wal<AnyDisk>, shared: &Shared) -> Result<bool, NodeError> {
    shared.room.after_others(|| cut(wal, shared))?;
    let mut waits = false;
    let flushed = shared.room.write(|| {
        if std::mem::replace(&mut waits, true) {
            cut(wal, shared)?;
        }
        let began = Instant::now();
        let flushed = wal.flush()?;
        let took = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
        shared.metrics.log_sync.observe(took, 1);
        Ok::<_, WalError>(flushed)
    });
    match flushed {
        Ok(_) => {
            shared.metrics.log_syncs.inc();
            Ok(true)
        }
        Err(error) if error.passes() => Ok(false),
        Err(error) => Err(error.into()),
    }
}
