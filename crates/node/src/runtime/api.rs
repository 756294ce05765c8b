//! The running validator as the gRPC services see it: clients here, each of the others in a file of its own.

mod operator;
mod peers;
mod sync;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_beacon::Report;
use quorate_ledger::duties;
use quorate_ledger::duties::record::{Ceremony, Progress};
use quorate_sync::Term;
use quorate_types::{
    AccountId, Certificate, Consent, Epoch, EpochProof, Execution, Header, Height, MerkleProof,
    Outcome, Receipt, RulesNumber, Sitting, StateKey, Subtrees, Timestamp, TransactionId,
    ValidatorIndex,
};
use tokio::sync::{Notify, watch};

use super::archive::withdrawals;
use super::error::NodeError;
use super::lanes::Lane;
use super::market::{MarketDoor, Pending};
use super::shared::Shared;
use crate::api::{
    AccountView, CertifiedState, Facts, Head, LedgerView, MarketView, OutcomeView, RandomView,
    TransactionStatus, ViewError,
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
        let state = shared.archive.latest_snapshot();
        let losses = shared.term.as_ref().map(|term| term.losses(&state));
        let facts = Facts {
            chain: committee.chain(),
            chain_name: shared.genesis.name.clone(),
            shard: committee.shard(),
            epoch: committee.epoch(),
            group_key: *committee.group_key(),
            first_key: shared.genesis.group_key,
            losses: shared.may_be_lost().then(|| losses.unwrap_or_default()),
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
        return ViewError::NotFetched { lowest };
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

    async fn newest(&self, key: StateKey) -> Result<AccountView, ViewError> {
        self.read(Lane::Reads, move |shared| {
            // Missing for a moment after a start, until the next height is certified.
            shared
                .archive
                .snapshot(shared.archive.certified())
                .ok_or(ViewError::NotReady)?;
            state_value(shared, &key, None)
        })
        .await
    }

    fn known_rules(&self) -> Vec<Option<RulesNumber>> {
        self.shared.knowledge.members()
    }

    fn absences(&self) -> Vec<Duration> {
        let shared = &self.shared;
        let absence = |member: ValidatorIndex| {
            if member == shared.me || shared.connected[member.position()].load(Ordering::Relaxed) {
                return Duration::ZERO;
            }
            // Others may reach one that this validator does not.
            let [heard, held] = [&shared.heard, &shared.held_at]
                .map(|at| at[member.position()].load(Ordering::Relaxed));
            Duration::from_micros(shared.now().micros_since(Timestamp(heard.max(held))))
                .max(Duration::from_millis(1))
        };
        shared.committee.indices().map(absence).collect()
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

    fn is_catching_up(&self) -> bool {
        self.shared.is_catching_up()
    }

    fn is_known_replaced(&self) -> bool {
        self.shared.is_known_replaced()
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
            // A path is made of lower heights too, down to the first.
            found.ok_or_else(|| match shared.archive.lowest() {
                lowest if lowest > Height(1) => ViewError::NotFetched { lowest },
                _ => missing(shared, height),
            })
        })
        .await
    }

    async fn certificates(&self, from: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        if let Some(certificates) = self.shared.archive.certificates_at_hand(from, count) {
            return Ok(certificates);
        }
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

/// Of a transaction that waits here, a receipt may be of an earlier time, or of a liar's copy. Only that it has happened, if it does so
/// once at most, is the answer already.
fn outcome(shared: &Shared, id: &TransactionId) -> Result<TransactionStatus, ViewError> {
    let Some(pending) = shared.pending(id) else {
        return executed(shared, id);
    };
    if pending == Pending::Once {
        let found = kept_outcome(shared, id)?;
        if is_applied(&found) {
            return Ok(found);
        }
    }
    Ok(TransactionStatus::Pending)
}

fn is_applied(status: &TransactionStatus) -> bool {
    matches!(status, TransactionStatus::Executed(found)
        if !matches!(found.receipt.outcome, Outcome::Rejected { .. }))
}

/// What the receipts say, those of withdrawals too, which outlive the others.
fn executed(shared: &Shared, id: &TransactionId) -> Result<TransactionStatus, ViewError> {
    let kept = kept_outcome(shared, id);
    // A refusal may be that of the same transaction, ordered again.
    if kept.as_ref().is_ok_and(is_applied) || shared.market.is_none() {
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
    let Some((height, index)) = shared.archive.outcome(id)? else {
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

impl Service {
    fn count_sent(&self, bytes: usize) {
        self.shared.metrics.peer_sent_bytes.inc_by(bytes as u64);
    }
}
