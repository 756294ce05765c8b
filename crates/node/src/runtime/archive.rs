//! What the chain has become: headers, receipts, certificates, outcomes and state.
//!
//! Heights above the last checkpoint live in memory, where the log can bring them back; a checkpoint moves them into the
//! tables in one transaction together with the ledger's state and the place in the DAG, so that a restart finds all of
//! them at one height. Its height is certified by then, and with the commits below it that go into the same transaction others can
//! join there.

mod certificates;
pub(crate) mod history;
pub(crate) mod outcomes;
mod receipts;
pub(crate) mod stored;
pub(crate) mod withdrawals;

use std::collections::HashMap;
use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, RwLock};

use quorate_consensus::Checkpoint;
use quorate_ledger::{Execution, Ledger, Snapshot};
use quorate_store::tables::{Batch, Tables};
use quorate_store::wal::Position;
use quorate_sync::{CommitRecord, Withdrawal};
use quorate_types::{
    Certificate, Decode, Encode, Header, Height, PagedMap, PagedSet, Peaks, Signature, StateKey,
    TransactionId,
};

use self::history::{put_completed, put_peaks};
use self::receipts::Receipts;
use self::stored::{
    BELOW, CERTIFICATES, CHECKPOINT, HEADERS, HISTORY, LOWEST, PLACE, Place, RECEIPTS, REPLAY_FROM,
    STATE, Standing, certified_prefix, decode_receipts, put_below, put_tail, stored_below,
    stored_header, stored_history, stored_lowest, stored_signature, stored_tail,
};
use super::error::NodeError;
use super::pruning::Floor;
pub(crate) use certificates::Seals;
pub(crate) use stored::{highest_header, put_certificate};

/// How many heights below the certified one keep a snapshot of the state, for reads with proofs under a slightly older
/// certificate.
const SNAPSHOTS_KEPT: u64 = 256;

/// One executed height that is still in memory.
#[derive(Clone)]
pub(crate) struct Executed {
    pub(crate) header: Header,
    receipts: Arc<Receipts>,
    pub(crate) signature: Option<Signature>,
}

struct Recent {
    head: Height,
    transactions_total: u64,
    certified: Height,
    /// The lowest height from which on all certificates are there.
    lowest: Height,
    /// The lowest height whose receipts are kept.
    lowest_receipts: Height,
    /// Executed heights above the last checkpoint that is in the tables.
    executed: PagedMap<Height, Executed>,
    /// Certificates of heights that are in the tables already, waiting for the next batch.
    late_signatures: PagedMap<Height, Signature>,
    snapshots: PagedMap<Height, Snapshot>,
    outcomes: HashMap<TransactionId, Place>,
    /// State entries that changed since the last batch; `None` for those that are gone.
    changes: PagedMap<Vec<u8>, Option<Vec<u8>>>,
}

/// Writes down from where a restart replays the log.
pub(crate) fn put_replay_from(batch: &mut Batch, position: Position) {
    batch.put(PLACE, REPLAY_FROM, position.to_bytes());
}

/// Shared view of the chain. The executing thread writes, everybody reads.
pub(crate) struct Archive {
    tables: Arc<Tables>,
    recent: RwLock<Recent>,
    /// Whether the term's end has left a new gap: the one below is not filled further, or the tables would say that there is none.
    has_new_gap: Mutex<bool>,
}

/// What a restart finds.
pub(crate) struct Restored {
    pub(crate) checkpoint: Option<Checkpoint>,
    pub(crate) replay_from: Option<Position>,
    /// The header at the checkpoint.
    pub(crate) head: Option<Header>,
    /// The mountain range over the headers below that.
    pub(crate) history: Peaks,
    pub(crate) certified: Height,
    pub(crate) uncertified: Vec<Header>,
    /// The lowest height from which on all certificates are stored.
    pub(crate) lowest: Height,
    /// The commits that others need to join at the checkpoint, newest first.
    pub(crate) tail: Vec<CommitRecord>,
}

/// Where state sync ended.
pub(crate) struct JoinedAt<'a> {
    pub(crate) certificate: &'a Certificate,
    pub(crate) checkpoint: &'a Checkpoint,
    /// The mountain range over the headers below the point.
    pub(crate) history: &'a Peaks,
    pub(crate) entries: &'a [(StateKey, Vec<u8>)],
    /// The commits below the point that others need as well to join there.
    pub(crate) tail: &'a [CommitRecord],
    /// Position in the log from which on it tells of anything after the point.
    pub(crate) replay_from: Position,
}

/// A batch for the tables, and what to forget once it is committed.
pub(crate) struct ArchiveBatch {
    pub(crate) batch: Batch,
    pub(crate) up_to: Height,
    /// From where a restart replays the log, if that has moved.
    pub(crate) replay_from: Option<Position>,
    /// Heights whose certificates are in the batch.
    signed: PagedSet<Height>,
    /// Not in the batch yet: where they go depends on what the tables hold when it is committed.
    outcomes: Vec<outcomes::Entry>,
    /// Receipts with withdrawals among them. Whoever commits makes their proofs, so that execution does not.
    withdrawing: Vec<(Height, Arc<Receipts>)>,
}

impl ArchiveBatch {
    /// A batch that writes nothing, at a checkpoint that is stored already.
    pub(crate) const fn at(checkpoint: Height, batch: Batch) -> Self {
        Self {
            batch,
            up_to: checkpoint,
            replay_from: None,
            signed: PagedSet::new(),
            outcomes: Vec::new(),
            withdrawing: Vec::new(),
        }
    }

    /// Commits it, with its outcomes and withdrawals. No two threads do so at once.
    pub(crate) fn commit(&mut self, tables: &Tables) -> Result<(), NodeError> {
        for (height, receipts) in std::mem::take(&mut self.withdrawing) {
            let receipts = decode_receipts(&receipts.encoded);
            let receipts = receipts.map_err(NodeError::stored("receipts"))?;
            withdrawals::put(&mut self.batch, &Withdrawal::among(height, &receipts));
        }
        let entries = std::mem::take(&mut self.outcomes);
        let lowest = Floor::dropped(tables)?;
        outcomes::put(tables, &mut self.batch, entries, lowest)?;
        Ok(tables.commit(&self.batch)?)
    }
}

impl Archive {
    /// What the tables hold. The ledger stands at their checkpoint.
    pub(crate) fn new(
        tables: &Arc<Tables>,
        restored: &Restored,
        ledger: &Ledger,
        lowest_receipts: Height,
    ) -> Self {
        let head = ledger.head();
        let recent = Recent {
            lowest_receipts,
            head: head.height,
            transactions_total: head.transactions_total,
            certified: restored.certified,
            lowest: restored.lowest,
            executed: PagedMap::new(),
            late_signatures: PagedMap::new(),
            snapshots: PagedMap::from([(head.height, ledger.snapshot())]),
            outcomes: HashMap::new(),
            changes: PagedMap::new(),
        };
        Self {
            tables: Arc::clone(tables),
            recent: RwLock::new(recent),
            has_new_gap: Mutex::new(false),
        }
    }

    /// Reads the last checkpoint.
    pub(crate) fn restore(tables: &Tables) -> Result<Restored, NodeError> {
        let place = |key: &[u8]| tables.get(PLACE, key);
        let checkpoint = place(CHECKPOINT)?
            .map(|bytes| Checkpoint::from_bytes(&bytes))
            .transpose()
            .map_err(NodeError::stored("checkpoint"))?;
        let replay_from = place(REPLAY_FROM)?.and_then(|bytes| Position::from_bytes(&bytes));
        let Some(checkpoint) = checkpoint else {
            return Ok(Restored {
                checkpoint: None,
                replay_from: None,
                head: None,
                history: Peaks::EMPTY,
                certified: Height(0),
                uncertified: Vec::new(),
                lowest: Height(1),
                tail: Vec::new(),
            });
        };
        let head = stored_header(tables, checkpoint.height)?
            .ok_or(NodeError::MissingHeight(checkpoint.height))?;
        let certified = certified_prefix(tables, checkpoint.height)?;
        let mut uncertified = Vec::new();
        for height in certified.0 + 1..=checkpoint.height.0 {
            let height = Height(height);
            uncertified
                .push(stored_header(tables, height)?.ok_or(NodeError::MissingHeight(height))?);
        }
        Ok(Restored {
            checkpoint: Some(checkpoint),
            replay_from,
            head: Some(head),
            history: stored_history(tables)?,
            certified,
            uncertified,
            lowest: stored_lowest(tables)?,
            tail: stored_tail(tables)?,
        })
    }

    /// All state entries at the checkpoint.
    pub(crate) fn state_entries(tables: &Tables) -> Result<Vec<(StateKey, Vec<u8>)>, NodeError> {
        tables
            .range(STATE, (Bound::Unbounded, Bound::Unbounded), usize::MAX)?
            .into_iter()
            .map(|(key, value)| {
                let key = StateKey::from_bytes(&key).map_err(NodeError::stored("state key"))?;
                Ok((key, value))
            })
            .collect()
    }

    /// A height was executed.
    pub(crate) fn push(&self, execution: Execution) {
        let receipts = Arc::new(Receipts::new(&execution.receipts));
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        let height = execution.header.height;
        recent.head = height;
        recent.transactions_total = execution.header.transactions_total;
        for (index, receipt) in (0u32..).zip(&execution.receipts) {
            let place = Place {
                height,
                index,
                standing: Standing::of(&receipt.outcome),
            };
            recent
                .outcomes
                .entry(receipt.transaction)
                .and_modify(|earlier| *earlier = earlier.better(place))
                .or_insert(place);
        }
        for (key, value) in execution.changes {
            recent.changes.insert(key.to_bytes(), Some(value));
        }
        for key in &execution.removed {
            recent.changes.insert(key.to_bytes(), None);
        }
        recent.snapshots.insert(height, execution.snapshot);
        let executed = Executed {
            header: execution.header,
            receipts,
            signature: None,
        };
        recent.executed.insert(height, executed);
    }

    /// A height was certified; heights come in order.
    pub(crate) fn certify(&self, certificate: &Certificate) {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        let height = certificate.header.height;
        recent.certified = height;
        match recent.executed.get_mut(&height) {
            Some(executed) => executed.signature = Some(certificate.signature),
            None => {
                recent.late_signatures.insert(height, certificate.signature);
            }
        }
        let keep = Height(height.0.saturating_sub(SNAPSHOTS_KEPT));
        recent.snapshots = recent.snapshots.split_off(&keep);
    }

    /// Everything up to the checkpoint that the tables lack, but for certificates. The ledger stands exactly at the checkpoint's
    /// height; `tail` is what others need besides to join there.
    pub(crate) fn batch(
        &self,
        checkpoint: &Checkpoint,
        replay_from: Option<Position>,
        tail: &[Arc<CommitRecord>],
    ) -> Result<ArchiveBatch, NodeError> {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        let (mut batch, mut withdrawing) = (Batch::new(), Vec::new());
        for (height, executed) in recent.executed.range(..=checkpoint.height) {
            let key = height.0.to_be_bytes();
            batch.put(HEADERS, key, executed.header.to_bytes());
            batch.put(RECEIPTS, key, executed.receipts.encoded.as_slice());
            if executed.receipts.has_withdrawal {
                withdrawing.push((*height, Arc::clone(&executed.receipts)));
            }
        }
        let executed = recent.executed.range(..=checkpoint.height);
        let headers = executed.map(|(_, executed)| &executed.header);
        put_completed(&self.tables, &mut batch, headers)?;
        for (key, value) in std::mem::take(&mut recent.changes) {
            match value {
                Some(value) => batch.put(STATE, key, value),
                None => batch.delete(STATE, key),
            };
        }
        batch.put(PLACE, CHECKPOINT, checkpoint.to_bytes());
        let state = recent.snapshots.get(&checkpoint.height);
        let state = state.expect("the ledger stands there, and its state is kept");
        batch.put(PLACE, HISTORY, state.history().to_bytes());
        put_tail(&mut batch, tail.iter().map(|commit| &**commit));
        if let Some(position) = replay_from {
            put_replay_from(&mut batch, position);
        }
        let entries = recent.outcomes.iter();
        Ok(ArchiveBatch {
            batch,
            up_to: checkpoint.height,
            replay_from,
            signed: PagedSet::new(),
            outcomes: entries
                .map(|(id, place)| outcomes::entry(id, *place))
                .collect(),
            withdrawing,
        })
    }

    /// Adds to the batch all certificates that came for what it writes, and those that came late for what is written.
    pub(crate) fn put_certificates(&self, written: &mut ArchiveBatch) {
        let recent = self.read();
        let executed = recent.executed.range(..=written.up_to);
        let signed = executed.filter_map(|(height, executed)| Some((*height, executed.signature?)));
        let late = recent.late_signatures.iter();
        for (height, signature) in
            signed.chain(late.map(|(height, signature)| (*height, *signature)))
        {
            written
                .batch
                .put(CERTIFICATES, height.0.to_be_bytes(), signature.0);
            written.signed.insert(height);
        }
    }

    /// The batch is in the tables: its heights need no memory any more.
    pub(crate) fn written(&self, batch: &ArchiveBatch) {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        let above = recent.executed.split_off(&batch.up_to.next());
        let below = std::mem::replace(&mut recent.executed, above);
        // Certificates that came while the batch was being written are not in it.
        for (height, executed) in &below {
            if let Some(signature) = executed.signature {
                recent.late_signatures.insert(*height, signature);
            }
        }
        recent
            .late_signatures
            .retain(|height, _| !batch.signed.contains(height));
        recent
            .outcomes
            .retain(|_, place| place.height > batch.up_to);
    }

    /// The height whose state is in the tables.
    pub(crate) fn checkpoint(&self) -> Height {
        let recent = self.read();
        let first = recent.executed.keys().next();
        first.map_or(recent.head, |first| Height(first.0.saturating_sub(1)))
    }

    /// The height up to which the tables have the certificates that there are.
    pub(crate) fn stored(&self) -> Height {
        let checkpoint = self.checkpoint();
        let late = self.read().late_signatures.keys().next().copied();
        late.map_or(checkpoint, |late| Height(late.0.saturating_sub(1)))
    }

    /// Writes certificates of stored heights that came since the last batch, where the next one cannot be waited for.
    pub(crate) fn write_late(&self) -> Result<(), NodeError> {
        let mut batch = Batch::new();
        for (height, signature) in &self.read().late_signatures {
            batch.put(CERTIFICATES, height.0.to_be_bytes(), signature.0);
        }
        Ok(self.tables.commit(&batch)?)
    }

    pub(crate) fn head(&self) -> Height {
        self.read().head
    }

    pub(crate) fn certified(&self) -> Height {
        self.read().certified
    }

    /// The lowest height from which on all certificates are there.
    pub(crate) fn lowest(&self) -> Height {
        self.read().lowest
    }

    /// The header of a height, if that is among those below the gap that state sync left.
    pub(crate) fn below_gap(&self, height: Height) -> Result<Option<Header>, NodeError> {
        match stored_below(&self.tables)? {
            Some((from, to)) if (from..=to).contains(&height) => {
                stored_header(&self.tables, height)
            }
            _ => Ok(None),
        }
    }

    /// The gap is closed.
    pub(crate) fn join_history(&self) -> Result<(), NodeError> {
        let has_new_gap = self.has_new_gap();
        if *has_new_gap {
            return Ok(());
        }
        let Some((lowest, _)) = stored_below(&self.tables)? else {
            return Ok(());
        };
        let mut batch = Batch::new();
        batch.put(PLACE, LOWEST, lowest.to_bytes());
        batch.delete(PLACE, BELOW);
        self.tables.commit(&batch)?;
        self.set_lowest(lowest);
        Ok(())
    }

    /// Verified certificates, ascending, that end just below the lowest one.
    pub(crate) fn extend_history(&self, certificates: &[Certificate]) -> Result<(), NodeError> {
        let Some(first) = certificates.first() else {
            return Ok(());
        };
        let has_new_gap = self.has_new_gap();
        if *has_new_gap {
            return Ok(());
        }
        let lowest = first.header.height;
        let mut batch = Batch::new();
        for certificate in certificates {
            put_certificate(&mut batch, certificate);
        }
        let headers = certificates.iter().map(|certificate| &certificate.header);
        put_completed(&self.tables, &mut batch, headers)?;
        batch.put(PLACE, LOWEST, lowest.to_bytes());
        self.tables.commit(&batch)?;
        self.set_lowest(lowest);
        Ok(())
    }

    /// Notes that certificates between the certified height and this one are missing, if any are: they are filled in later.
    pub(crate) fn put_gap_below(&self, batch: &mut Batch, height: Height) {
        let mut has_new_gap = self.has_new_gap();
        let (lowest, certified) = (self.lowest(), self.certified());
        if certified.next() < height {
            *has_new_gap = true;
            put_below(batch, lowest, certified);
            batch.put(PLACE, LOWEST, height.to_bytes());
        }
    }

    /// Whether history is filled in no more. That stays so as long as this is held.
    pub(crate) fn has_new_gap(&self) -> MutexGuard<'_, bool> {
        let gap = self.has_new_gap.lock();
        gap.expect("no thread panics while it holds the gap")
    }

    fn set_lowest(&self, lowest: Height) {
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        recent.lowest = lowest;
    }

    /// Replaces the checkpoint and the state by those of a point that was synced to. What was stored of lower heights stays.
    pub(crate) fn replace(
        tables: &Tables,
        batch: &mut Batch,
        joined: &JoinedAt<'_>,
    ) -> Result<(), NodeError> {
        let before = Self::restore(tables)?;
        let height = joined.certificate.header.height;
        let below = if before.certified >= before.lowest {
            Some((before.lowest, before.certified))
        } else {
            // What was read in from a file; it may reach further than the point.
            stored_below(tables)?
        };
        if let Some((lowest, highest)) = below {
            put_below(
                batch,
                lowest,
                highest.min(Height(height.0.saturating_sub(1))),
            );
        }
        batch.delete_below(STATE, [0xff; 64]);
        for (key, value) in joined.entries {
            batch.put(STATE, key.to_bytes(), value.clone());
        }
        put_certificate(batch, joined.certificate);
        batch.put(PLACE, LOWEST, height.to_bytes());
        batch.put(PLACE, CHECKPOINT, joined.checkpoint.to_bytes());
        batch.put(PLACE, HISTORY, joined.history.to_bytes());
        put_peaks(batch, joined.history);
        put_tail(batch, joined.tail.iter());
        put_replay_from(batch, joined.replay_from);
        Ok(())
    }

    /// The header at `height`, if it was executed.
    pub(crate) fn header(&self, height: Height) -> Result<Option<Header>, NodeError> {
        if let Some(executed) = self.read().executed.get(&height) {
            return Ok(Some(executed.header.clone()));
        }
        stored_header(&self.tables, height)
    }

    /// The certificate at `height`, if it is certified.
    pub(crate) fn certificate(&self, height: Height) -> Result<Option<Certificate>, NodeError> {
        let signature = {
            let recent = self.read();
            if height > recent.certified {
                return Ok(None);
            }
            let late = recent.late_signatures.get(&height).copied();
            late.or_else(|| {
                recent
                    .executed
                    .get(&height)
                    .and_then(|executed| executed.signature)
            })
        };
        let signature = match signature {
            Some(signature) => Some(signature),
            None => stored_signature(&self.tables, height)?,
        };
        let header = self.header(height)?;
        Ok(header
            .zip(signature)
            .map(|(header, signature)| Certificate { header, signature }))
    }

    /// The state at `height`, if it is among the recent ones.
    pub(crate) fn snapshot(&self, height: Height) -> Option<Snapshot> {
        self.read().snapshots.get(&height).cloned()
    }

    /// The lowest height whose state is kept.
    pub(crate) fn lowest_snapshot(&self) -> Height {
        self.read()
            .snapshots
            .keys()
            .next()
            .copied()
            .unwrap_or(Height(0))
    }

    /// How many transactions were ordered since genesis.
    pub(crate) fn transactions_total(&self) -> u64 {
        self.read().transactions_total
    }

    /// The newest state, certified or not.
    pub(crate) fn latest_snapshot(&self) -> Snapshot {
        let recent = self.read();
        recent
            .snapshots
            .values()
            .next_back()
            .expect("the head's snapshot is always kept")
            .clone()
    }

    fn read(&self) -> std::sync::RwLockReadGuard<'_, Recent> {
        self.recent
            .read()
            .expect("no thread panics while it holds the archive")
    }
}
