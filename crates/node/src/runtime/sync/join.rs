//! Joining at another member's point, before the node runs.
//!
//! Chunks are stored as they are verified, under the point they belong to; a start that was cut goes on with them as long as
//! a peer still offers the point. Nothing else in the store changes before the last step, which replaces state, checkpoint
//! and place in the log in one transaction.

mod search;

use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_ledger::{Ledger, Snapshot};
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_rpc::peer::v1::{GetCommitsRequest, GetStateChunkRequest, GetSyncPointRequest};
use quorate_store::disk::AnyDisk;
use quorate_store::tables::{Batch, Tables};
use quorate_store::wal::{Position, Wal};
use quorate_sync::{CommitRecord, Download, Offer, Request, Tail, Term, Trust};
use quorate_types::limits::COMMIT_BLOCKS_MAX;
use quorate_types::{
    Certificate, Decode, Epoch, Execution, Genesis, Height, SortedSet, ValidatorIndex,
};
use quorate_validator::Carried;
use tokio::task::JoinSet;
use tonic::transport::Channel;

use self::search::Found;
use super::super::archive::{Archive, JoinedAt, highest_header};
use super::super::error::NodeError;
use super::super::pruning::Floor;
use super::super::term::{ask, begin, write};
use super::super::waiting;
use super::own::{Own, carry_over};
use super::parts::Parts;
use super::shown::Shown;
use crate::metrics::{Metrics, gauge};
use crate::net::PEER_MESSAGE_BYTES_MAX;
use crate::tasks;

/// How long an answer may take before another peer is asked.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause before all peers are asked again.
const PAUSE: Duration = Duration::from_secs(1);
/// Times in a row that a peer may have nothing before it is taken not to have the point.
const FAILURES_MAX: u32 = 3;
/// Times that points may be offered by too few peers before joining is given up.
const UNREACHED_MAX: u32 = 10;
/// Most bytes of an answer with commits: the longest one, whose references take 42 bytes each, with room to spare.
const COMMITS_BYTES_MAX: usize = 42 * COMMIT_BLOCKS_MAX as usize + 4 * 1024 * 1024;
/// How often peers are asked to keep the point: they do for two minutes.
const KEEP: Duration = Duration::from_secs(30);
/// How often progress is told.
const TELL: Duration = Duration::from_secs(2);

pub(crate) type Client = SyncServiceClient;

/// A client of a peer's service, for all but commits: nobody gets more room than what it is asked for takes.
pub(crate) fn client(channel: Channel) -> Client {
    SyncServiceClient::new(channel).max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
}

/// The same client, for commits.
pub(crate) fn for_commits(client: Client) -> Client {
    client.max_decoding_message_size(COMMITS_BYTES_MAX)
}

/// What joining takes.
pub(crate) struct Join<'a> {
    pub(crate) me: ValidatorIndex,
    pub(crate) genesis: &'a Genesis,
    pub(crate) trust: &'a Trust,
    pub(crate) tables: &'a Tables,
    pub(crate) peers: Vec<(ValidatorIndex, Client)>,
    /// Most liars among them.
    pub(crate) faults: usize,
    /// Others, who may have the state that a lost shard's term begins with. They are asked for that alone, and witness nothing.
    pub(crate) survivors: Vec<(ValidatorIndex, Client)>,
    /// The height above which the term begins.
    pub(crate) start: Height,
    /// The height that this node has reached: only a higher point is of use.
    pub(crate) above: Height,
    /// Whether it may have made blocks that the log lacks. Once it has joined, only the log can tell a later start.
    pub(crate) lost: bool,
    /// The committee's term, unless it is the first.
    pub(crate) term: Option<&'a Term>,
    /// The term that begins here with the join: nothing that the log holds is of it.
    pub(crate) begins: Option<&'a Term>,
    /// Who made the own blocks that the log holds.
    pub(crate) wrote_as: Option<ValidatorIndex>,
    /// Most bytes of transactions that own blocks give back.
    pub(crate) waiting_bytes: usize,
    pub(crate) data_dir: &'a Path,
    /// The committee's.
    pub(crate) epoch: Epoch,
    pub(crate) metrics: &'a Metrics,
    pub(crate) shown: &'a Shown,
}

impl Join<'_> {
    /// Runs until the state at some point is stored and verified. Waits for peers as long as it takes.
    pub(crate) async fn run(
        &self,
        wal: &mut Wal<AnyDisk>,
        replay_from: Option<Position>,
    ) -> Result<(), NodeError> {
        let started = Instant::now();
        // Chains that execute nothing cannot tell which transactions were executed.
        let executes = self.genesis.execution != Execution::Opaque;
        let author = self.wrote_as.filter(|_| executes);
        let mut logged = Own::read_back(wal, replay_from, self.me, author, self.waiting_bytes)?;
        if self.begins.is_some() {
            logged.carried = Carried::new(self.me);
        }
        if self.lost {
            logged.carried.lose();
        }
        let own = logged.carried.highest_round();
        // Who offers a point and has nothing of it is passed over until nobody else is left.
        let mut idle = SortedSet::new();
        let mut in_vain = 0;
        loop {
            let Found {
                offer,
                too_low,
                is_offered,
            } = self.find_point(own, &idle).await;
            let Some(offer) = offer else {
                in_vain += u32::from(is_offered);
                // The others may be waiting like this one, and have a point only once it has gone on.
                if in_vain > UNREACHED_MAX && self.begins.is_none() {
                    tracing::info!("state sync: too few peers are ahead: going on block by block");
                    return Ok(());
                }
                if !idle.is_empty() {
                    idle.clear();
                    continue;
                }
                if too_low && self.begins.is_none() {
                    tracing::info!(
                        "state sync: peers may still need blocks of this validator (round {own}): going on block by block"
                    );
                    return Ok(());
                }
                let who = if is_offered {
                    "too few peers offer"
                } else {
                    "no peer offers"
                };
                let mut story = format!("{who} a point above height {} yet", self.above);
                if self.begins.is_some_and(Term::is_refounded) {
                    story.push_str("; if no member has the lost shard's state, list a validator that has it under `peers`");
                }
                self.shown.tell(story.clone());
                tracing::info!("state sync: {story}");
                self.look_for_term().await?;
                tokio::time::sleep(PAUSE).await;
                continue;
            };
            let height = offer.place.header.height;
            tracing::info!(%height, peers = offer.peers.len(), "state sync: joining");
            self.shown
                .tell(format!("fetches the commits up to height {height}"));
            let Some(tail) = self.tail(&offer).await else {
                idle.extend(offer.peers.iter().copied());
                self.look_for_term().await?;
                tokio::time::sleep(PAUSE).await;
                continue;
            };
            if !self.chunks(&offer).await? {
                tracing::warn!(%height, "state sync: nobody has the rest of this state: looking for another point");
                idle.extend(offer.peers.iter().copied());
                self.look_for_term().await?;
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            let entries = self.finish(&offer, &tail, wal, logged)?;
            self.metrics.sync_height.set(gauge(height.0));
            tracing::info!(
                %height,
                entries,
                milliseconds = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
                "state sync: done"
            );
            return Ok(());
        }
    }

    /// The committee may be no more: then there is nothing to join here, and the node starts again with the one that sits.
    async fn look_for_term(&self) -> Result<(), NodeError> {
        for (_, client) in &self.peers {
            let term = ask(&mut client.clone(), self.genesis, self.term).await;
            if let Ok(Some(term)) = term
                && term.committee.epoch() > self.epoch
            {
                write(self.data_dir, self.genesis, &term)?;
                let epoch = term.committee.epoch();
                return Err(NodeError::TermOver { epoch });
            }
        }
        Ok(())
    }

    /// Counts what came from a peer.
    fn came(&self, bytes: Bytes) -> Bytes {
        self.metrics.sync_bytes.inc_by(bytes.len() as u64);
        bytes
    }

    fn client(&self, index: ValidatorIndex) -> Client {
        let (_, client) = (self.peers.iter().chain(&self.survivors))
            .find(|(peer, _)| *peer == index)
            .expect("only peers offer points");
        client.clone()
    }

    /// Has all who offer a point keep it for a while, those that are not asked for anything meanwhile too.
    fn keep(&self, offer: &Offer) {
        for peer in &offer.peers {
            let mut client = self.client(*peer);
            let height = Some(offer.place.header.height.0);
            tasks::spawn(async move {
                let answer = client.get_sync_point(GetSyncPointRequest { height });
                // Who does not keep it is found out when it is asked for the state.
                let _ = tokio::time::timeout(ANSWER_TIMEOUT, answer).await;
            });
        }
    }

    /// Fetches the commits of the tail. Peers take turns, so that a slow one has one answer's time and not that of all.
    async fn tail(&self, offer: &Offer) -> Option<Tail> {
        let mut tail = Tail::new(offer.place.clone());
        let mut peers = VecDeque::from(offer.peers.clone());
        while let Some(wanted) = tail.wanted() {
            let peer = peers.pop_front()?;
            self.keep(offer);
            let mut client = for_commits(self.client(peer));
            let request = GetCommitsRequest {
                point: Some(offer.place.header.height.0),
                from_height: Some(wanted.0),
            };
            let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.get_commits(request)).await;
            let Ok(Ok(answer)) = answer else {
                continue;
            };
            let commits = answer.into_inner().commits.into_iter();
            let commits: Vec<_> = commits.map(|commit| self.came(commit)).collect();
            match take_commits(&mut tail, &commits) {
                Ok(()) => peers.push_back(peer),
                Err(error) => {
                    tracing::warn!(%peer, error, "state sync: a peer's commits are refused")
                }
            }
        }
        Some(tail)
    }

    /// Fetches what is missing of the state. `false` if no peer has it.
    async fn chunks(&self, offer: &Offer) -> Result<bool, NodeError> {
        let present = Parts(self.tables).present(&offer.point)?;
        let root = offer.place.header.state_root;
        let mut download = Download::new(root, offer.peers.iter().copied(), present);
        let mut asking = JoinSet::new();
        let mut bytes = 0;
        let (mut told, mut kept) = (Instant::now(), Instant::now());
        self.keep(offer);
        while !download.is_complete() {
            let (percent, height) = (download.progress() / 10_000, offer.place.header.height);
            self.shown
                .tell(format!("has {percent}% of the state at height {height}"));
            if download.is_exhausted(FAILURES_MAX) {
                return Ok(false);
            }
            for request in download.requests() {
                asking.spawn(self.ask_chunk(request, height));
            }
            let Some(Ok((request, answer))) = asking.join_next().await else {
                return Ok(false);
            };
            let answer = answer.map(|chunk| self.came(chunk));
            match download.answer(request, answer.as_deref()) {
                Ok(Some((range, chunk))) => {
                    bytes += answer.map_or(0, |answer| answer.len());
                    Parts(self.tables).keep(&range, &chunk)?;
                }
                Ok(None) => {}
                Err(blame) => {
                    tracing::warn!(peer = %request.peer, %blame, "state sync: a peer's chunk is refused");
                }
            }
            if kept.elapsed() >= KEEP {
                kept = Instant::now();
                self.keep(offer);
            }
            if told.elapsed() >= TELL {
                told = Instant::now();
                tracing::info!(
                    percent = download.progress() / 10_000,
                    bytes,
                    "state sync: fetching the state"
                );
            }
        }
        tracing::info!(bytes, "state sync: the state is here");
        Ok(true)
    }

    fn ask_chunk(
        &self,
        request: Request,
        point: Height,
    ) -> impl Future<Output = (Request, Option<Bytes>)> + use<> {
        let mut client = self.client(request.peer);
        let message = GetStateChunkRequest {
            point: Some(point.0),
            start: Bytes::copy_from_slice(&request.start.0),
        };
        async move {
            let answer =
                tokio::time::timeout(ANSWER_TIMEOUT, client.get_state_chunk(message)).await;
            let chunk = answer.ok().and_then(Result::ok);
            (request, chunk.map(|answer| answer.into_inner().chunk))
        }
    }

    /// What is stored below the point stays, and is served. So it must have happened, however many terms ago the shard was lost.
    fn require_nothing_void(&self, state: &Snapshot) -> Result<(), NodeError> {
        let (Some(term), Some(own)) = (self.term, highest_header(self.tables)?) else {
            return Ok(());
        };
        let last = term.losses(state).void_above(own.epoch, own.height);
        last.map_or(Ok(()), |last| Err(NodeError::Void { last }))
    }

    /// Takes over the state, once it is all there. Returns how many entries it has.
    fn finish(
        &self,
        offer: &Offer,
        tail: &Tail,
        wal: &mut Wal<AnyDisk>,
        logged: Own,
    ) -> Result<usize, NodeError> {
        let entries = Parts(self.tables).entries()?;
        let (header, history) = (offer.place.header.clone(), &offer.place.history);
        // Everything was verified as it came; this reads it back as a restart will.
        let stored = entries.iter().cloned();
        let ledger = Ledger::restore(self.genesis, header.clone(), history.clone(), stored)?;
        self.require_nothing_void(&ledger.snapshot())?;
        drop(ledger);
        let checkpoint = tail.checkpoint().expect("a complete tail was asked for");
        let certificate = Certificate {
            header,
            signature: offer.place.signature,
        };
        let mut batch = Batch::new();
        let joined = JoinedAt {
            certificate: &certificate,
            checkpoint: &checkpoint,
            history,
            entries: &entries,
            tail: tail.commits(),
            replay_from: carry_over(wal, logged.carried, checkpoint.height)?,
        };
        Archive::replace(self.tables, &mut batch, &joined)?;
        if let Some(term) = self.begins {
            begin(&mut batch, term);
        }
        Floor::put_joined(&mut batch, checkpoint.gc_round, checkpoint.height);
        waiting::put(self.tables, &mut batch, logged.transactions)?;
        Parts::forget(&mut batch);
        self.tables.commit(&batch)?;
        Ok(entries.len())
    }
}

fn take_commits(tail: &mut Tail, encoded: &[Bytes]) -> Result<(), String> {
    if encoded.is_empty() {
        return Err("no commit in the answer".to_owned());
    }
    for bytes in encoded {
        if tail.wanted().is_none() {
            break;
        }
        let record = CommitRecord::from_bytes(bytes).map_err(|error| error.to_string())?;
        tail.push(record).map_err(|error| error.to_string())?;
    }
    Ok(())
}
