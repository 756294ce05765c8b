//! Filling in certificates below the point that this node joined at, so that it can serve them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use quorate_rpc::peer::v1::GetCertificatesRequest;
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_sync::{History, HistoryError, Keys, Term};
use quorate_types::{Certificate, CodecError, Decode, Height, ValidatorIndex};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::super::error::NodeError;
use super::super::shared::Shared;
use super::withdrawals;
use crate::tasks;

/// How long an answer may take.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause once no peer had anything.
const PAUSE: Duration = Duration::from_secs(2);
/// The pause in a row before which the operator is told.
const PAUSES_TOLD: u64 = 30;
/// For how many answers of others a peer that gave none is left out at most: each question to a dead one takes a whole timeout.
const SILENT_FOR: u64 = 64;

/// Whom to ask.
pub(crate) struct Backfill {
    pub(crate) shared: Arc<Shared>,
    /// The members, and then others: a lost shard's survivor may be the only one with the history, also some terms later.
    pub(crate) peers: Vec<(ValidatorIndex, SyncServiceClient)>,
}

/// Why a peer's certificates are not taken.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("no answer")]
    Silent,
    #[error("a certificate does not decode: {0}")]
    Codec(#[from] CodecError),
    #[error(transparent)]
    History(#[from] HistoryError),
}

/// Runs until no certificate and no withdrawal is missing, or the node stops. Nothing else waits for it.
pub(crate) async fn run(backfill: Backfill, stop: CancellationToken) {
    let fill = async {
        // Withdrawals above a gap that nobody fills do not wait for it.
        let is_stuck = Notify::new();
        let meanwhile = async {
            is_stuck.notified().await;
            withdrawals::fill(&backfill.shared, &backfill.peers).await?;
            std::future::pending().await
        };
        let count = tokio::select! {
            count = backfill.fill(&is_stuck) => count?,
            failed = meanwhile => return failed,
        };
        if count > 0 && !*backfill.shared.archive.has_new_gap() {
            tracing::info!(count, "certificates of the whole history are here");
        }
        withdrawals::fill(&backfill.shared, &backfill.peers).await
    };
    if let Some(Err(error)) = stop.run_until_cancelled(fill).await {
        backfill.shared.fail(error);
    }
}

impl Backfill {
    /// Returns how many certificates were fetched. Says when no peer has the next ones.
    async fn fill(&self, is_stuck: &Notify) -> Result<u64, NodeError> {
        let archive = &self.shared.archive;
        let lowest = archive.lowest();
        if lowest <= Height(1) {
            return Ok(0);
        }
        let header = archive
            .header(lowest)?
            .ok_or(NodeError::MissingHeight(lowest))?;
        let mut history = History::below(&header);
        // Who is asked next comes first. Who has lied is in none. Most who have no seat are gone, so they are the last resort.
        let sits = |peer: &usize| self.peers[*peer].0.0 < self.shared.committee.size();
        let (mut turns, mut others): (VecDeque<_>, VecDeque<_>) =
            (0..self.peers.len()).partition(sits);
        let mut silent = VecDeque::new();
        let (mut answers, mut pauses, mut count) = (0_u64, 0_u64, 0);
        while let Some(wanted) = history.wanted() {
            if *archive.has_new_gap() {
                // The node is about to start again, and goes on from there.
                return Ok(0);
            }
            if self.skip_stored(wanted, &mut history).await? {
                continue;
            }
            let Some(peer) = turns.pop_front() else {
                if silent.is_empty() && others.is_empty() {
                    tracing::error!(
                        "no peer has certificates that verify: the history stays incomplete"
                    );
                    return Ok(count);
                }
                is_stuck.notify_one();
                pauses += 1;
                if pauses == PAUSES_TOLD {
                    tracing::warn!(height = %wanted, "no peer gives the certificates up to this height");
                }
                tokio::time::sleep(PAUSE).await;
                turns.append(&mut silent);
                turns.append(&mut others);
                continue;
            };
            match self.ask(peer, wanted, &mut history).await? {
                Ok(fetched) => {
                    (answers, pauses, count) = (answers + 1, 0, count + fetched);
                    turns.push_back(peer);
                    if answers.is_multiple_of(SILENT_FOR) {
                        turns.append(&mut silent);
                    }
                }
                Err(Refusal::Silent) if sits(&peer) => silent.push_back(peer),
                Err(Refusal::Silent) => others.push_back(peer),
                Err(refusal) => {
                    tracing::warn!(peer = %self.peers[peer].0, %refusal, "a peer's history is refused");
                }
            }
        }
        Ok(count)
    }

    /// Whether the tables hold what is wanted next, from before this node fell behind: no more of that is fetched again.
    async fn skip_stored(&self, wanted: Height, history: &mut History) -> Result<bool, NodeError> {
        let stored = self.shared.archive.below_gap(wanted)?;
        if !stored.is_some_and(|header| history.expects(&header)) {
            return Ok(false);
        }
        blocking(&self.shared, |shared| shared.archive.join_history()).await?;
        let lowest = self.shared.archive.lowest();
        self.shared.publish_head(|head| head.lowest = lowest);
        let header = self.shared.archive.header(lowest)?;
        *history = History::below(&header.ok_or(NodeError::MissingHeight(lowest))?);
        Ok(true)
    }

    async fn ask(
        &self,
        peer: usize,
        wanted: Height,
        history: &mut History,
    ) -> Result<Result<u64, Refusal>, NodeError> {
        let request = GetCertificatesRequest {
            to_height: Some(wanted.0),
        };
        let mut client = self.peers[peer].1.clone();
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.get_certificates(request)).await;
        let Ok(Ok(answer)) = answer else {
            return Ok(Err(Refusal::Silent));
        };
        let encoded = answer.into_inner().certificates;
        if encoded.is_empty() {
            return Ok(Err(Refusal::Silent));
        }
        let shared = Arc::clone(&self.shared);
        let mut next = history.clone();
        let verified = tasks::blocking(move || {
            let certificates: Result<Vec<Certificate>, CodecError> = encoded
                .iter()
                .map(|bytes| Certificate::from_bytes(bytes))
                .collect();
            let certificates = certificates?;
            let state = shared.archive.latest_snapshot();
            let words = shared.term.iter().flat_map(Term::words);
            next.take(&Keys::of(&shared.genesis, &state).and(words), &certificates)?;
            Ok((next, certificates))
        });
        let verified = verified.await.unwrap_or(Err(Refusal::Silent));
        match verified {
            Err(refusal) => Ok(Err(refusal)),
            Ok((next, certificates)) => {
                *history = next;
                let count = certificates.len() as u64;
                blocking(&self.shared, move |shared| {
                    shared.archive.extend_history(&certificates)
                })
                .await?;
                let lowest = self.shared.archive.lowest();
                self.shared.publish_head(|head| head.lowest = lowest);
                Ok(Ok(count))
            }
        }
    }
}

/// Off the calling thread: there may be no room for a long time.
pub(super) async fn blocking<T: Send + 'static>(
    shared: &Arc<Shared>,
    work: impl FnOnce(&Shared) -> Result<T, NodeError> + Send + 'static,
) -> Result<T, NodeError> {
    let shared = Arc::clone(shared);
    let done = tasks::blocking(move || work(&shared)).await;
    done.unwrap_or(Err(NodeError::ThreadEnded("history")))
}
