//! The running validator as the gRPC services see it.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use quorate_beacon::Report;
use quorate_ledger::StateChunk;
use quorate_ledger::duties::record::{Ceremony, Progress};
use quorate_ledger::duties::{self, Pieces};
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::{
    AccountId, BlockRef, Certificate, Consent, Epoch, EpochProof, Evidence, Execution,
    FinalityShare, Hash32, Header, Height, MerkleProof, Outcome, RandomRound, RandomShare, Receipt,
    Round, RulesNumber, Signature, Sitting, StateKey, Subtrees, TransactionId, ValidatorIndex,
};
use tokio::sync::{Notify, watch};

use super::archive::withdrawals;
use super::error::NodeError;
use super::lanes::Lane;
use super::market::MarketDoor;
use super::readiness::Wait;
use super::shared::Shared;
use crate::api::{
    AccountView, CertifiedState, ConnectionState, Facts, FinalityItem, Head, LedgerView,
    MarketView, NodeStatus, Operator, OutcomeView, PeerSource, PeerView, RandomView, Standing,
    StoreSizes, SyncSource, TransactionStatus, ViewError,
};
use crate::conviction::Conviction;

/// One validator, behind all services.
pub(crate) struct Service {
    facts: Facts,
    pub(super) shared: Arc<Shared>,
    stop_requested: Arc<Notify>,
}

impl Service {
    pub(crate) fn new(shared: Arc<Shared>, stop_requested: Arc<Notify>) -> Self {
        let committee = &shared.committee;
        let facts = Facts {
            chain: committee.chain(),
            chain_name: shared.genesis.name.clone(),
            shard: committee.shard(),
            epoch: committee.epoch(),
            group_key: *committee.group_key(),
            execution: shared.genesis.execution,
            build_version: env!("CARGO_PKG_VERSION"),
        };
        Self {
            facts,
            shared,
            stop_requested,
        }
    }

    /// Runs a read that may touch the disk off the calling thread.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        lane: Lane,
        read: impl FnOnce(&Shared) -> Result<T, ViewError> + Send + 'static,
    ) -> Result<T, ViewError> {
        self::read(&self.shared, lane, read).await
    }
}

/// Runs a read that may touch the disk off the calling thread.
pub(super) async fn read<T: Send + 'static>(
    shared: &Arc<Shared>,
    lane: Lane,
    read: impl FnOnce(&Shared) -> Result<T, ViewError> + Send + 'static,
) -> Result<T, ViewError> {
    let theirs = Arc::clone(shared);
    let done = shared.lanes.run(lane, move || read(&theirs));
    done.await.unwrap_or(Err(ViewError::Stopped))
}

impl From<NodeError> for ViewError {
    fn from(error: NodeError) -> Self {
        Self::Internal(Box::new(error))
    }
}

/// The certificate of a height at or below the certified one.
fn certificate(shared: &Shared, height: Height) -> Result<Certificate, ViewError> {
    let found = shared.archive.certificate(height)?;
    found.ok_or_else(|| missing(shared, height))
}

/// At most `count` consecutive certificates.
fn certificates(shared: &Shared, from: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
    let end = from.0.saturating_add(u64::from(count));
    (from.0..end.min(shared.archive.certified().0 + 1))
        .map(|height| certificate(shared, Height(height)))
        .collect()
}

/// Why nothing is stored at a height that was certified: state sync has passed over it, or the store is damaged.
fn missing(shared: &Shared, height: Height) -> ViewError {
    let lowest = shared.archive.lowest();
    if height < lowest {
        return ViewError::Pruned { lowest };
    }
    NodeError::MissingHeight(height).into()
}

fn header(shared: &Shared, height: Height) -> Result<Header, ViewError> {
    let head = shared.archive.head();
    if height > head {
        return Err(ViewError::NotReached { height, head });
    }
    let found = shared.archive.header(height)?;
    found.ok_or_else(|| missing(shared, height))
}

impl LedgerView for Service {
    fn facts(&self) -> &Facts {
        &self.facts
    }

    fn term(&self) -> Option<Term> {
        self.shared.term.clone()
    }

    async fn rules(&self) -> Result<AccountView, ViewError> {
        self.read(Lane::Reads, |shared| {
            // Missing for a moment after a start, until the next height is certified.
            shared
                .archive
                .snapshot(shared.archive.certified())
                .ok_or(ViewError::NotReady)?;
            state_value(shared, &StateKey::Rules, None)
        })
        .await
    }

    fn known_rules(&self) -> Vec<Option<RulesNumber>> {
        self.shared.knowledge.members()
    }

    fn sitting(&self) -> Option<Sitting> {
        let snapshot = self.shared.archive.latest_snapshot();
        (snapshot.rules_number() >= Consent::ASKED_FROM).then(|| snapshot.sitting())
    }

    fn vouched(&self, epoch: Epoch) -> Option<EpochProof> {
        self.shared.vouched(epoch)
    }

    fn change(&self) -> Option<Progress> {
        let snapshot = self.shared.archive.latest_snapshot();
        let changes = snapshot.rules_number() >= Consent::ASKED_FROM;
        changes.then(|| duties::progress(&snapshot)).flatten()
    }

    fn ceremony(&self) -> Option<Ceremony> {
        let (ceremony, _) = duties::ceremony(&self.shared.archive.latest_snapshot())?;
        (ceremony.epoch == self.shared.committee.epoch()).then_some(ceremony)
    }

    fn convicted(&self) -> Vec<Conviction> {
        let committee = &self.shared.committee;
        let is_shown = |found: &&Conviction| {
            matches!(found.report, Report::TwoHeads { .. })
                && committee.index_of(&found.identity).is_some()
        };
        let known = self.shared.convictions.borrow();
        known.iter().filter(is_shown).cloned().collect()
    }

    fn ready(&self) -> Option<bool> {
        Some(self.shared.waits().is_none())
    }

    fn head(&self) -> watch::Receiver<Head> {
        self.shared.head.subscribe()
    }

    async fn header(&self, height: Height) -> Result<Header, ViewError> {
        self.read(Lane::Reads, move |shared| header(shared, height))
            .await
    }

    async fn past(&self, height: Height, newest: Height) -> Result<MerkleProof, ViewError> {
        self.read(Lane::Reads, move |shared| {
            let found = shared.archive.prove(height.0, newest.0)?;
            found.ok_or_else(|| missing(shared, height))
        })
        .await
    }

    async fn certificates(&self, from: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        self.read(Lane::Reads, move |shared| certificates(shared, from, count))
            .await
    }

    async fn account(
        &self,
        id: AccountId,
        height: Option<Height>,
    ) -> Result<AccountView, ViewError> {
        if self.facts.execution != Execution::Ledger {
            return Err(ViewError::NoLedger);
        }
        self.read(Lane::Reads, move |shared| {
            state_value(shared, &StateKey::Account(id), height)
        })
        .await
    }

    async fn outcome(&self, id: TransactionId) -> Result<TransactionStatus, ViewError> {
        self.read(Lane::Reads, move |shared| outcome(shared, &id))
            .await
    }

    async fn certified_state(&self) -> Result<CertifiedState, ViewError> {
        self.read(Lane::Reads, |shared| {
            let height = shared.archive.certified();
            if height == Height(0) {
                return Err(ViewError::NotReached {
                    height: Height(1),
                    head: height,
                });
            }
            // Missing for a moment after a start, until the next height is certified.
            let snapshot = shared.archive.snapshot(height);
            Ok(CertifiedState {
                snapshot: snapshot.ok_or(ViewError::NotReady)?,
                certificate: certificate(shared, height)?,
            })
        })
        .await
    }

    fn market(&self) -> Option<Arc<dyn MarketView>> {
        let desk = self.shared.market.as_ref()?;
        let door = MarketDoor::new(&self.shared, &desk.market);
        Some(Arc::new(door))
    }

    fn random(&self) -> Option<Arc<dyn RandomView>> {
        let randomness = self.shared.randomness.clone()?;
        Some(randomness)
    }
}

/// A value of the state at a certified height, or at the highest one, with its proof.
pub(super) fn state_value(
    shared: &Shared,
    key: &StateKey,
    height: Option<Height>,
) -> Result<AccountView, ViewError> {
    let certified = shared.archive.certified();
    let height = height.unwrap_or(certified);
    if height > certified {
        return Err(ViewError::NotReached {
            height,
            head: certified,
        });
    }
    let snapshot = shared
        .archive
        .snapshot(height)
        .ok_or_else(|| ViewError::Pruned {
            lowest: shared.archive.lowest_snapshot(),
        })?;
    let (value, proof) = snapshot.prove(key);
    let certificate = match height {
        Height(0) => None,
        _ => Some(certificate(shared, height)?),
    };
    let header = match &certificate {
        Some(certificate) => certificate.header.clone(),
        None => shared.genesis_header.clone(),
    };
    Ok(AccountView {
        value,
        proof,
        header,
        certificate,
    })
}

/// Receipts of a height that should have them.
pub(super) fn receipts(shared: &Shared, height: Height) -> Result<Arc<Vec<Receipt>>, ViewError> {
    let receipts = shared.archive.receipts(height)?;
    let lowest = shared.archive.lowest_receipts();
    match receipts {
        Some(receipts) => Ok(receipts),
        // Dropped since they were looked up.
        None if height < lowest => Err(ViewError::Pruned { lowest }),
        None => Err(NodeError::MissingHeight(height).into()),
    }
}

fn outcome(shared: &Shared, id: &TransactionId) -> Result<TransactionStatus, ViewError> {
    let kept = kept_outcome(shared, id);
    // A refusal may be that of the same transaction, ordered again.
    let is_applied = matches!(&kept, Ok(TransactionStatus::Executed(found))
        if !matches!(found.receipt.outcome, Outcome::Rejected { .. }));
    if is_applied || shared.market.is_none() {
        return kept;
    }
    let Some(withdrawal) = withdrawals::of(&shared.tables, id)? else {
        return kept;
    };
    Ok(TransactionStatus::Executed(Box::new(OutcomeView {
        receipt: withdrawal.receipt().clone(),
        inclusion: withdrawal.inclusion().clone(),
        header: header(shared, withdrawal.height())?,
        certificate: shared.archive.certificate(withdrawal.height())?,
    })))
}

/// What the receipts say that are not pruned.
fn kept_outcome(shared: &Shared, id: &TransactionId) -> Result<TransactionStatus, ViewError> {
    let mut found = shared.archive.outcome(id)?;
    if found.is_none() {
        // It may be executed right now, and be neither pending nor stored for a moment.
        let turn = shared.turn();
        if shared.is_pending(id) {
            return Ok(TransactionStatus::Pending);
        }
        // Execution does not wait for the disk on a client's behalf.
        drop(turn);
        found = shared.archive.outcome(id)?;
    }
    let Some((height, index)) = found else {
        return Ok(TransactionStatus::Unknown);
    };
    let receipts = receipts(shared, height)?;
    let index = usize::try_from(index).unwrap_or(usize::MAX);
    let inclusion =
        quorate_ledger::receipt_proof(&receipts, index).ok_or(NodeError::StoredOutcome)?;
    Ok(TransactionStatus::Executed(Box::new(OutcomeView {
        receipt: receipts[index].clone(),
        inclusion,
        header: header(shared, height)?,
        certificate: shared.archive.certificate(height)?,
    })))
}

impl Operator for Service {
    async fn status(&self) -> Result<NodeStatus, ViewError> {
        self.read(Lane::Own, |shared| Ok(status(shared))).await
    }

    async fn evidence(&self, from: u64, count: u32) -> Result<Vec<Evidence>, ViewError> {
        let found = self
            .shared
            .evidence
            .lock()
            .expect("no thread panics while it holds the evidence");
        let kept = found.kept();
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        Ok(kept.iter().skip(from).take(count).cloned().collect())
    }

    fn shutdown(&self) {
        self.stop_requested.notify_one();
    }
}

fn status(shared: &Shared) -> NodeStatus {
    let consensus = {
        let status = shared
            .status
            .lock()
            .expect("no thread panics while it holds the status");
        status.consensus
    };
    let (pool_transactions, pool_bytes) = {
        let pool = shared
            .pool
            .lock()
            .expect("no thread panics while it holds the pool");
        (pool.len() as u64, pool.bytes() as u64)
    };
    let members = shared
        .committee
        .members()
        .iter()
        .zip(shared.committee.indices());
    let peers = members
        .filter(|(_, index)| *index != shared.me)
        .map(|(member, index)| {
            let up = shared.connected[index.position()].load(Ordering::Relaxed);
            let last = shared.heard[index.position()].load(Ordering::Relaxed);
            let silent =
                (last > 0).then(|| Duration::from_micros(shared.now().0.saturating_sub(last)));
            let errors = shared
                .peer_errors
                .lock()
                .expect("no thread panics while it holds the errors");
            PeerView {
                index,
                identity: member.identity,
                address: shared.peer_addresses[index.position()].clone(),
                state: if up {
                    ConnectionState::Connected
                } else {
                    ConnectionState::Disconnected
                },
                highest_round: Round(shared.received[index.position()].load(Ordering::Relaxed)),
                silent,
                last_error: errors.get(&index).cloned().unwrap_or_default(),
            }
        });
    let waits = shared.waits();
    let (log_bytes, log_segments) =
        directory_size(&shared.data_dir.join(super::store::LOG_DIRECTORY));
    let tables = std::fs::metadata(shared.data_dir.join(super::store::TABLES_FILE));
    NodeStatus {
        validator: shared.me,
        own_round: consensus.round,
        highest_round: consensus.highest_round,
        committed: consensus.committed_height,
        pool_transactions,
        pool_bytes,
        transactions_total: shared.archive.transactions_total(),
        peers: peers.collect(),
        store: StoreSizes {
            log_bytes,
            log_segments,
            tables_bytes: tables.map_or(0, |file| file.len()),
        },
        uptime: Duration::from_micros(shared.now().0),
        recovering: matches!(waits, Some(Wait::Heights(_))),
        waits_for: waits.map_or_else(String::new, |waits| waits.to_string()),
    }
}

/// Bytes and number of the files in a directory.
fn directory_size(directory: &Path) -> (u64, u64) {
    let Ok(entries) = std::fs::read_dir(directory) else {
        return (0, 0);
    };
    let sizes = entries.filter_map(|entry| entry.ok()?.metadata().ok());
    sizes.fold((0, 0), |(bytes, files), file| {
        (bytes + file.len(), files + 1)
    })
}

impl PeerSource for Service {
    async fn standing(&self, caller: ValidatorIndex) -> Result<Standing, ViewError> {
        let held = self.shared.held.get(caller.position());
        Ok(Standing {
            caller_highest: Round(held.map_or(0, |round| round.load(Ordering::Relaxed))),
            own_round: self.shared.own_round(),
            certified: self.shared.archive.certified(),
            lowest: self.shared.archive.lowest(),
            lowest_round: self.shared.blocks.lowest_kept(),
            rules: self.shared.known_rules,
        })
    }

    async fn own_blocks(
        &self,
        from: Round,
        bytes_max: usize,
    ) -> Result<Vec<(Round, Bytes)>, ViewError> {
        let found = match self.shared.blocks.recent_own(from, bytes_max) {
            Some(found) => found,
            None => {
                self.read(Lane::Peers, move |shared| {
                    Ok(shared.blocks.stored_own(&shared.tables, from, bytes_max)?)
                })
                .await?
            }
        };
        // Looked at last: what was pruned while this was read is missing from what was found.
        let lowest = self.shared.blocks.lowest_kept();
        if from < lowest {
            return Err(ViewError::RoundPruned { lowest });
        }
        self.count_sent(found.iter().map(|(_, bytes)| bytes.len()).sum());
        Ok(found)
    }

    async fn finality(&self, from: Height, count: u32) -> Result<Vec<FinalityItem>, ViewError> {
        let items: Vec<FinalityItem> = if from <= self.shared.archive.certified() {
            let found = self.read(Lane::Peers, move |shared| certificates(shared, from, count));
            let found = found.await?.into_iter();
            found
                .map(|certificate| FinalityItem::Certificate(Box::new(certificate)))
                .collect()
        } else {
            let shares = self.own_shares(from, count).into_iter();
            shares.map(FinalityItem::Share).collect()
        };
        let bytes = items.iter().map(|item| match item {
            FinalityItem::Certificate(_) => Header::LENGTH + Signature::LENGTH,
            FinalityItem::Share(_) => 88,
        });
        self.count_sent(bytes.sum());
        Ok(items)
    }

    async fn fetch(
        &self,
        blocks: Vec<BlockRef>,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ViewError> {
        let found = self
            .read(Lane::Peers, move |shared| {
                let mut found = Vec::new();
                let mut bytes = 0;
                for reference in &blocks {
                    if bytes >= bytes_max {
                        break;
                    }
                    if let Some(block) = shared.blocks.block(&shared.tables, reference)? {
                        bytes += block.len();
                        found.push(block);
                    }
                }
                Ok(found)
            })
            .await?;
        self.count_sent(found.iter().map(Bytes::len).sum());
        Ok(found)
    }

    async fn inventory(&self, after: BlockRef, count: usize) -> Result<Vec<BlockRef>, ViewError> {
        self.read(Lane::Peers, move |shared| {
            Ok(shared.blocks.inventory(&shared.tables, after, count)?)
        })
        .await
    }

    async fn coin_shares(&self, rounds: Vec<Round>) -> Result<Vec<Option<Signature>>, ViewError> {
        self.read(Lane::Peers, move |shared| {
            let status = shared.consensus_status();
            let share = |round| {
                let may_tell = status.may_tell_coin_share(round);
                may_tell.then(|| shared.cryptography.sign_coin(round))
            };
            Ok(rounds.into_iter().map(share).collect())
        })
        .await
    }

    fn own_shares(&self, from: Height, count: u32) -> Vec<FinalityShare> {
        let shares = self
            .shared
            .shares
            .lock()
            .expect("no thread panics while it holds the shares");
        let consecutive = (from.0..=u64::MAX).map_while(|height| shares.get(&Height(height)));
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        consecutive.take(count).copied().collect()
    }

    fn random_shares(&self, above: RandomRound) -> Vec<RandomShare> {
        let randomness = self.shared.randomness.as_ref();
        randomness.map_or_else(Vec::new, |randomness| randomness.shares(above))
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.shared.changed.subscribe()
    }
}

impl Service {
    fn count_sent(&self, bytes: usize) {
        self.shared.metrics.peer_sent_bytes.inc_by(bytes as u64);
    }
}

impl SyncSource for Service {
    fn term(&self) -> Option<Term> {
        self.shared.term.clone()
    }

    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        self.shared.archive.latest_snapshot().piece(number)
    }

    async fn randomness(
        &self,
        above: RandomRound,
        count: usize,
    ) -> Result<Vec<Signature>, ViewError> {
        self.read(Lane::Joiners, move |shared| match &shared.randomness {
            Some(randomness) => Ok(randomness.signatures(above, count)?),
            None => Ok(Vec::new()),
        })
        .await
    }

    async fn withdrawals(
        &self,
        numbers: Range<u64>,
        count: usize,
    ) -> Result<Vec<Withdrawal>, ViewError> {
        self.read(Lane::Joiners, move |shared| {
            Ok(withdrawals::some(&shared.tables, &numbers, count)?)
        })
        .await
    }

    async fn point(&self, height: Option<Height>) -> Result<Option<Point>, ViewError> {
        self.read(Lane::Peers, move |shared| {
            let found = shared.points.find(height, shared.archive.certified());
            let found = found.and_then(|height| Some((height, shared.points.snapshot(height)?)));
            let point = found.map(|(height, state)| {
                Ok(Point {
                    certificate: certificate(shared, height)?,
                    history: state.history().clone(),
                })
            });
            point.transpose()
        })
        .await
    }

    fn keep_for(&self, member: ValidatorIndex, point: Height) {
        let now = self.shared.now();
        self.shared.points.keep_for(member, point, now);
    }

    async fn commits(
        &self,
        point: Height,
        from: Height,
        bytes_max: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(self.shared.points.commits(point, from, bytes_max))
    }

    async fn chunk(
        &self,
        point: Height,
        start: Hash32,
        bytes_max: usize,
    ) -> Result<Option<StateChunk>, ViewError> {
        self.read(Lane::Joiners, move |shared| {
            let snapshot = shared.points.snapshot(point);
            Ok(snapshot.map(|snapshot| snapshot.chunk(&start, bytes_max)))
        })
        .await
    }

    async fn certificates_to(&self, to: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        let lowest = self.shared.archive.lowest();
        let head = self.shared.archive.certified();
        if to > head {
            return Err(ViewError::NotReached { height: to, head });
        }
        if to < lowest {
            return Err(ViewError::Pruned { lowest });
        }
        let from = to.0.saturating_sub(u64::from(count) - 1).max(lowest.0);
        let count = u32::try_from(to.0 - from + 1).unwrap_or(count);
        self.read(Lane::Joiners, move |shared| {
            certificates(shared, Height(from), count)
        })
        .await
    }
}
