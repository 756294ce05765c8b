//! The thread that owns the ledger, and the one that writes the tables behind it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use quorate_consensus::Checkpoint;
use quorate_crossing::Event;
use quorate_ledger::Ledger;
use quorate_store::disk::OsFile;
use quorate_sync::Term;
use quorate_types::{Certificate, Commit, Committee, Evidence, Height, Round, SignedHead};
use quorate_validator::Input;

use super::archive::ArchiveBatch;
use super::budget::Held;
use super::clock::Clock;
use super::error::NodeError;
use super::evidence::EvidenceFile;
use super::shared::Shared;
use crate::conviction::Conviction;
use crate::journey::{self, Step};
use crate::metrics::gauge;

/// Work for the ledger, in the order in which the core decided it.
pub(crate) enum ExecutionItem {
    Commit {
        commit: Commit,
        room: Held,
    },
    Checkpoint {
        checkpoint: Checkpoint,
        /// Resolves once the log is durable up to where the checkpoint was taken.
        durable: Receiver<()>,
    },
    Certified(Box<Certificate>),
    /// The last certificate of the term, from a peer that has gone on: what comes before it may not be certified here.
    Ended(Box<Certificate>),
    /// Something for the evidence file, and what the liar signed of it.
    Evidence(Evidence, Vec<SignedHead>),
    Stop,
}

/// A checkpoint for the tables.
pub(crate) struct TablesItem {
    batch: ArchiveBatch,
    gc_round: Round,
    durable: Receiver<()>,
    /// What begins after this checkpoint, if the term ends with it.
    next: Option<Box<Term>>,
}

/// Checkpoints that may wait for the tables before execution waits for them.
pub(crate) const TABLES_QUEUE: usize = 2;
/// How long a node goes on after the end of a term, so that its last share leaves.
const LINGER: Duration = Duration::from_millis(50);

/// Runs the ledger until told to stop.
pub(crate) fn run(
    mut ledger: Ledger,
    items: &Receiver<ExecutionItem>,
    tables: &SyncSender<TablesItem>,
    mut evidence: EvidenceFile<OsFile>,
    shared: &Arc<Shared>,
) {
    let mut over = false;
    let mut clock = Clock::default();
    let mut counts = shared.counts_heights();
    shared.answer(Input::Counting(counts));
    let mut waiting: Option<TablesItem> = None;
    while let Ok(item) = items.recv() {
        let done = match item {
            // Above the end of the term everything is void.
            ExecutionItem::Commit { commit, .. } if shared.successor().is_some() => {
                give_back(&commit, shared);
                Ok(())
            }
            // While finality stands, the log keeps everything above the first that waits: a later one would cut it no further.
            ExecutionItem::Checkpoint { .. }
                if waiting.is_some() || shared.successor().is_some() =>
            {
                Ok(())
            }
            ExecutionItem::Commit { commit, room } => {
                clock.compare(&commit, shared.me);
                let executed = execute(&mut ledger, &commit, shared);
                if shared.counts_heights() != counts {
                    counts = !counts;
                    shared.answer(Input::Counting(counts));
                }
                drop((commit, room));
                executed
            }
            ExecutionItem::Checkpoint {
                checkpoint,
                durable,
            } => take_checkpoint(&checkpoint, durable, shared).map(|taken| waiting = Some(taken)),
            ExecutionItem::Certified(certificate) => {
                certify(&certificate, shared);
                let height = certificate.header.height;
                if let Some(item) = waiting.take_if(|item| item.batch.up_to <= height) {
                    write(item, tables, shared);
                }
                if over {
                    continue;
                }
                let seeded = shared.bring_seed(certificate.header.height);
                let ended = seeded.and_then(|()| end_term(*certificate, tables, shared));
                ended.map(|ended| over = ended)
            }
            ExecutionItem::Ended(_) if over => Ok(()),
            ExecutionItem::Ended(certificate) => {
                if let Some(item) = waiting.take() {
                    write(item, tables, shared);
                }
                end_term(*certificate, tables, shared).map(|ended| over = ended)
            }
            ExecutionItem::Evidence(found, heads) => {
                let convicted = Conviction::new(&heads, &shared.committee);
                let write = || evidence.append(&found, convicted.as_ref());
                let written = shared.room.write(write);
                shared.convictions.send_if_modified(|known| {
                    let before = known.len();
                    known.clone_from(evidence.convictions());
                    known.len() > before
                });
                written.map_err(|error| NodeError::system("evidence file")(error.into()))
            }
            ExecutionItem::Stop => return,
        };
        if let Err(error) = done {
            shared.fail(error);
            return;
        }
    }
}

fn execute(ledger: &mut Ledger, commit: &Commit, shared: &Shared) -> Result<(), NodeError> {
    let blocks: Vec<_> = commit.references().collect();
    let prepared = shared.preparation.take(&blocks, &ledger.snapshot());
    let execution = ledger.execute_prepared(commit, prepared)?;
    let height = execution.header.height;
    let (mut arrivals, mut weight) = (Vec::new(), 0);
    for block in commit
        .blocks
        .iter()
        .filter(|block| block.author() == shared.me)
    {
        let landed = shared.land(block.round());
        arrivals.extend(landed.arrivals);
        weight += landed.weight;
    }
    if let Some((arrived, _)) = arrivals.last() {
        shared.backlog.execute(shared.now(), weight, *arrived);
    }
    let header = execution.header.clone();
    shared.points.executed(commit, &execution);
    shared.end_term(execution.next_committee.as_ref());
    warn(&execution.events);
    let turn = shared.turn();
    shared.settle(commit, &execution);
    shared.archive.push(execution);
    drop(turn);
    shared.note_duties(commit);
    shared.consider_next(commit);
    shared.observe_commit(height, arrivals);
    journey::height(Step::Executed, height, commit.leader.round);
    shared.metrics.show_executed(&header);
    shared.publish_head(|head| head.executed = height);
    shared.answer(Input::Executed(header));
    Ok(())
}

/// Tells people what honest shards do not do.
fn warn(events: &[Event]) {
    for event in events {
        if let Event::Alarm(alarm) = event {
            tracing::error!(?alarm, "another shard certified what honest shards do not");
        }
    }
}

/// So many certified heights have their own shares kept: a peer that collects the others' needs one more, and not a certificate, which
/// it would have to verify.
const SHARES_KEPT: u64 = 16;

fn certify(certificate: &Certificate, shared: &Shared) {
    let height = certificate.header.height;
    shared.archive.certify(certificate);
    shared.points.certified(height, shared.now());
    {
        let mut shares = shared
            .shares
            .lock()
            .expect("no thread panics while it holds the shares");
        *shares = shares.split_off(&Height(height.0.saturating_sub(SHARES_KEPT)));
    }
    shared.observe_certificate(height);
    journey::height(Step::Certified, height, certificate.header.leader_round);
    shared.metrics.certified_height.set(gauge(height.0));
    shared.publish_head(|head| head.certified = height);
}

/// A checkpoint, for when its height is certified. Until then the tables, and with them the log, stay as they are: whoever was away
/// may need what is not final, and joins at what is.
fn take_checkpoint(
    checkpoint: &Checkpoint,
    durable: Receiver<()>,
    shared: &Shared,
) -> Result<TablesItem, NodeError> {
    shared.preparation.forget(checkpoint.gc_round);
    let replay_from = shared.blocks.replay_from(checkpoint.gc_round);
    let tail = shared.points.tail();
    Ok(TablesItem {
        batch: shared.archive.batch(checkpoint, replay_from, &tail)?,
        gc_round: checkpoint.gc_round,
        durable,
        next: None,
    })
}

fn write(mut item: TablesItem, tables: &SyncSender<TablesItem>, shared: &Shared) {
    shared.archive.put_certificates(&mut item.batch);
    // The writer is gone only when it has failed, and has said so itself.
    let _ = tables.send(item);
}

/// Puts own transactions of a commit that does not count back into the pool.
fn give_back(commit: &Commit, shared: &Shared) {
    let own = commit.blocks.iter();
    for block in own.filter(|block| block.author() == shared.me) {
        let payload = block.payload();
        shared.restore(
            block.round(),
            payload
                .map(|bytes| block.bytes().slice_ref(bytes))
                .collect(),
        );
    }
}

/// If this certificate is the term's last: writes the state that the next committee goes on from, and who that is. Says whether it
/// is.
fn end_term(
    certificate: Certificate,
    tables: &SyncSender<TablesItem>,
    shared: &Shared,
) -> Result<bool, NodeError> {
    let next = shared.successor();
    let hash = next.as_ref().map(Committee::hash);
    let Some(committee) = next.filter(|_| hash == Some(certificate.header.next_committee)) else {
        return Ok(false);
    };
    let start = Checkpoint::start(committee.start());
    let height = certificate.header.height;
    let state = shared.archive.snapshot(height);
    let state = state.ok_or(NodeError::MissingHeight(height))?;
    // By this whoever leaves knows that nobody will erase its share by hand.
    let made = quorate_ledger::duties::ceremony(&state)
        .filter(|(made, _)| made.epoch == committee.epoch());
    if let Some((made, _)) = made
        && let Err(error) = super::addresses::remember(&shared.data_dir, &made.seats)
    {
        tracing::warn!(%error, "the next members' addresses are not noted, and an old share may have to be erased by hand");
    }
    let term = Term::new(committee, certificate, &state);
    let batch = super::term::last_batch(&shared.archive, &term)?;
    let (done, durable) = sync_channel(1);
    let _ = done.send(());
    let item = TablesItem {
        batch,
        gc_round: start.gc_round,
        durable,
        next: Some(Box::new(term)),
    };
    write(item, tables, shared);
    Ok(true)
}

/// Writes checkpoints into the tables until the executing thread is gone.
pub(crate) fn run_tables(items: &Receiver<TablesItem>, shared: &Shared) {
    while let Ok(mut item) = items.recv() {
        if item.durable.recv().is_err() {
            // The log ended before that: the node stops, and a restart goes on from the checkpoint before.
            return;
        }
        // Positions of all that is durable by now: a restart does not replay what lies below the checkpoint.
        let blocks = shared.blocks.write_positions(&mut item.batch.batch);
        if let Err(error) = commit(&mut item, shared) {
            shared.fail(error);
            return;
        }
        shared.archive.written(&item.batch);
        shared.blocks.written(&blocks, item.gc_round);
        tracing::debug!(height = %item.batch.up_to, "checkpoint written");
        if let Some(term) = item.next {
            let epoch = term.committee.epoch();
            let write = || super::term::write(&shared.data_dir, &shared.genesis, &term);
            if let Err(error) = shared.room.write(write) {
                shared.fail(error);
                return;
            }
            // Others may lack the last certificate. Those who do not get it by themselves ask who sits, and it comes with the answer.
            std::thread::sleep(LINGER);
            shared.fail(NodeError::TermOver { epoch });
        }
    }
    // So that what is stored of a node that was stopped is certified up to its checkpoint.
    let late = shared
        .randomness
        .as_ref()
        .map_or(Ok(()), |it| it.write_late());
    if let Err(error) = shared.archive.write_late().and(late) {
        shared.fail(error);
    }
}

/// Commits a checkpoint together with what it prunes, and then lets the log go that nothing points into any more.
fn commit(item: &mut TablesItem, shared: &Shared) -> Result<(), NodeError> {
    let keep = &shared.pruning;
    let cut = item.batch.replay_from.and_then(|replay_from| {
        let batch = &mut item.batch.batch;
        shared.blocks.cut(keep, replay_from, item.gc_round, batch)
    });
    let receipts = keep.receipt_heights;
    let lowest = shared.archive.prune_receipts(receipts, &mut item.batch)?;
    let randomness = shared.randomness.as_ref();
    let rounds = randomness.map(|it| (it, it.put(&mut item.batch.batch)));
    item.batch.commit(&shared.tables)?;
    if let Some((randomness, last)) = rounds {
        randomness.written(last);
    }
    if let Some(cut) = cut {
        shared.log_from.fetch_max(cut.segment, Ordering::Relaxed);
    }
    if let Some(lowest) = lowest {
        shared.publish_head(|head| head.lowest_receipts = lowest);
    }
    Ok(())
}

/// Feeds commits of recovery to the ledger, without latencies or answers to a core that does not run yet. None for what the
/// committee ordered after the end of its term.
pub(crate) fn replay(
    ledger: &mut Ledger,
    commit: &Commit,
    shared: &Shared,
) -> Result<Option<Input>, NodeError> {
    if shared.successor().is_some() {
        give_back(commit, shared);
        return Ok(None);
    }
    let execution = ledger.execute(commit)?;
    let header = execution.header.clone();
    shared.settle(commit, &execution);
    shared.points.executed(commit, &execution);
    shared.end_term(execution.next_committee.as_ref());
    shared.archive.push(execution);
    shared.publish_head(|head| head.executed = header.height);
    Ok(Some(Input::Executed(header)))
}
