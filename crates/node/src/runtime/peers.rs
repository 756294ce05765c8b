//! The streams that a validator reads from its peers.
//!
//! Everything is decoded, bounded and verified here, before the core sees it. A stream is read no further than the core
//! can take: blocks beyond the core's window make the reader wait (and HTTP/2 the sender), shares and certificates beyond
//! it are left out and asked for again later.

mod questions;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use quorate_consensus::VerifiedBlock;
use quorate_rpc::peer::v1::consensus_service_client::ConsensusServiceClient;
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_rpc::peer::v1::{
    Envelope, GetSyncPointRequest, HelloRequest, HelloResponse, SubscribeRequest,
    SubscribeResponse, envelope,
};
use quorate_sync::Point;
use quorate_types::{
    Block, Certificate, Decode, FinalityShare, Height, RandomShare, Round, ValidatorIndex,
};
use quorate_validator::{FINALITY_WINDOW, Greeting, Input};
use tokio::time::error::Elapsed;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;
use tonic::transport::Channel;

use super::error::NodeError;
use super::inbox::{CoreStopped, Inbox};
use super::rival::Word;
use super::shared::{Shared, Window};
use super::sync::Lag;
use crate::journey::{self, Step};
use crate::metrics::PeerLabel;
use crate::net::{Allowance, Patience, Traffic, peer_client};

/// First pause before a broken stream is opened again; doubles up to [`RETRY_MOST`].
const RETRY_FIRST: Duration = Duration::from_millis(50);
/// Longest pause before a broken stream is opened again.
const RETRY_MOST: Duration = Duration::from_secs(2);
/// How long a greeting, a subscription or a fetch may take at first: see [`Patience`].
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Most blocks of one round in a peer's stream. One is what honest members send; a second convicts the peer.
const BLOCKS_PER_ROUND_MAX: u32 = 2;
/// Most entries of one message: a mebibyte of the smallest blocks, and the most heights, have fewer. The rest of a message
/// could be empty ones, which take up more room decoded than on the way.
pub(super) const ENVELOPES_MAX: usize = 8192;
/// Version of the protocol between peers.
const PROTOCOL_VERSION: u32 = 1;

/// A connection to one peer.
#[derive(Clone)]
pub(crate) struct Peer {
    index: ValidatorIndex,
    client: ConsensusServiceClient,
    sync: SyncServiceClient,
    shared: Arc<Shared>,
    inbox: Inbox,
    /// The version of its program that it told last.
    version: String,
    /// What its stream may cost.
    allowance: Arc<Allowance>,
    patience: Arc<Patience>,
    lag: Lag,
}

/// How far one stream has been read.
struct Reading {
    /// The lowest round whose block may come next.
    round: Round,
    /// How many of that round have come.
    of_round: u32,
    /// The first height that was left out, if any was.
    left_out: Option<Height>,
}

/// Why a stream ended.
#[derive(Debug, thiserror::Error)]
enum StreamError {
    #[error("{}", told(.0))]
    Status(#[from] Box<tonic::Status>),
    #[error("timed out")]
    Timeout(#[from] Elapsed),
    #[error("the peer ended the stream")]
    Ended,
    #[error("the peer broke a rule: {reason}: {detail}")]
    Misbehaved {
        reason: &'static str,
        detail: String,
    },
    #[error("another process with this validator's identity takes part there")]
    Rival,
    #[error("finality has moved on: opening the stream again")]
    Resubscribe,
    #[error("the core has stopped")]
    Stopped,
}

/// For the table of peers. Whoever stands by has no service for a committee, and gRPC calls that unimplemented.
fn told(status: &tonic::Status) -> String {
    match status.code() {
        tonic::Code::Unimplemented => "it answers, and takes no part: it stands by".to_owned(),
        _ => quorate_rpc::cause_of(status),
    }
}

impl From<CoreStopped> for StreamError {
    fn from(_: CoreStopped) -> Self {
        Self::Stopped
    }
}

fn misbehaved(reason: &'static str, detail: impl ToString) -> StreamError {
    StreamError::Misbehaved {
        reason,
        detail: detail.to_string(),
    }
}

impl Peer {
    pub(crate) fn new(
        index: ValidatorIndex,
        channel: Channel,
        shared: Arc<Shared>,
        inbox: Inbox,
    ) -> Self {
        Self {
            index,
            sync: super::sync::client(channel.clone()),
            client: peer_client(channel),
            lag: shared.lag,
            shared,
            inbox,
            version: String::new(),
            allowance: Arc::new(Allowance::new(Traffic::default())),
            patience: Arc::new(Patience::new(ANSWER_TIMEOUT)),
        }
    }

    /// Reads the peer's stream, and opens it again whenever it breaks, until the node stops.
    pub(crate) async fn follow(mut self, stop: CancellationToken) {
        let mut pause = RETRY_FIRST;
        loop {
            let ended = tokio::select! {
                () = stop.cancelled() => return,
                ended = self.session() => ended,
            };
            if self.connected(false) {
                pause = RETRY_FIRST;
            }
            self.shared
                .peer_errors
                .lock()
                .expect("no thread panics while it holds the errors")
                .insert(self.index, ended.to_string());
            match &ended {
                StreamError::Stopped => return,
                StreamError::Resubscribe => continue,
                StreamError::Misbehaved { reason, .. } => {
                    self.shared.metrics.refuse_peer(reason);
                    tracing::warn!(peer = %self.index, error = %ended, "stream cut");
                    pause = RETRY_MOST;
                }
                StreamError::Status(_)
                | StreamError::Timeout(_)
                | StreamError::Ended
                | StreamError::Rival => {
                    tracing::debug!(peer = %self.index, error = %ended, "stream ended");
                }
            }
            tokio::select! {
                () = stop.cancelled() => return,
                () = tokio::time::sleep(pause) => {}
            }
            pause = (pause * 2).min(RETRY_MOST);
        }
    }

    /// Notes whether the stream is up; says whether it was.
    fn connected(&self, up: bool) -> bool {
        let label = PeerLabel { peer: self.index.0 };
        self.shared
            .metrics
            .peer_connected
            .get_or_create(&label)
            .set(i64::from(up));
        self.shared.connected[self.index.position()].swap(up, Ordering::Relaxed)
    }

    /// One connection: greeting, subscription, reading.
    async fn session(&mut self) -> StreamError {
        match self.subscribe().await {
            Ok((stream, from)) => {
                self.connected(true);
                match self.read(stream, from).await {
                    Ok(()) => StreamError::Ended,
                    Err(error) => error,
                }
            }
            Err(error) => error,
        }
    }

    /// The stream, and the round from which it is to be.
    async fn subscribe(&mut self) -> Result<(Streaming<SubscribeResponse>, Round), StreamError> {
        let committee = &self.shared.committee;
        let hello = HelloRequest {
            chain_id: Bytes::copy_from_slice(committee.chain().as_ref()),
            shard: Some(committee.shard().0),
            epoch: Some(committee.epoch().0),
            version_min: PROTOCOL_VERSION,
            version_max: PROTOCOL_VERSION,
            build_version: env!("CARGO_PKG_VERSION").to_owned(),
            process: self.shared.rival.process,
            visits: false,
        };
        let greeting = self.client.hello(hello);
        let answer = match self.patience.wait(greeting).await? {
            Ok(answer) => answer.into_inner(),
            Err(status) => {
                self.look_for_term().await;
                return Err(Box::new(status).into());
            }
        };
        let metrics = &self.shared.metrics;
        metrics.tell_version(self.index, &mut self.version, &answer.build_version);
        let greeting = Greeting {
            held: Round(answer.caller_highest_round.unwrap_or_default()),
            round: Round(answer.own_round.unwrap_or_default()),
        };
        let from = self.index;
        let certified = Height(answer.certified_height());
        self.shared.vitals.tell(from, certified);
        self.shared.knowledge.hear(from, answer.rules);
        let word = Word {
            peer: from,
            held: greeting.held,
            taken: answer.another_process,
        };
        if !self.shared.has_place(word) {
            return Err(StreamError::Rival);
        }
        self.inbox
            .send(Input::Greeting { from, greeting }, 0)
            .await?;
        self.look_ahead(&answer).await;
        let received = self.shared.received[self.index.position()].load(Ordering::Relaxed);
        // What the peer does not keep is fetched from others, if it is needed at all.
        let first = Round((received + 1).max(answer.lowest_available_round()));
        let request = SubscribeRequest {
            from_round: Some(first.0),
            from_height: Some(self.shared.archive.certified().0 + 1),
            process: self.shared.rival.process,
        };
        let subscription = self.client.subscribe(request);
        let response = self.patience.wait(subscription).await?.map_err(Box::new)?;
        Ok((response.into_inner(), first))
    }

    /// The peer may be refusing this node because the committee's term ended without it. If so, the next one is proved, and this
    /// node starts again with it.
    async fn look_for_term(&mut self) {
        let shared = &self.shared;
        let asked = super::term::ask(&mut self.sync, &shared.genesis, shared.term.as_ref());
        let term = match asked.await {
            Ok(Some(term)) => term,
            Ok(None) => return,
            Err(super::term::Refused) => return self.refuse("term"),
        };
        let epoch = term.committee.epoch();
        if shared.successor().as_ref() == Some(&term.committee) {
            // This node has its state. Others may have nobody else to get it from.
            shared.ended(term.certificate);
        } else if epoch > shared.committee.epoch() {
            let written = super::term::write(&shared.data_dir, &shared.genesis, &term);
            shared.fail(written.err().unwrap_or(NodeError::TermOver { epoch }));
        }
    }

    /// If the peer says that it is far ahead, and proves it, this node joins there instead of catching up block by block.
    /// So it does if the peer keeps no blocks as old as the newest here. It does not where its own last block is one that agreement
    /// at the point can still meet: others may need it, and only this node may have it. And f + 1 must be ahead: a liar may have
    /// certificates that nobody else has, and keep what belongs to them to itself.
    async fn look_ahead(&mut self, answer: &HelloResponse) {
        let ahead = self.is_ahead(answer).await;
        let peers = {
            let mut peers = self
                .shared
                .ahead
                .lock()
                .expect("no thread panics while it holds who is ahead");
            match ahead {
                Some(_) => peers.insert(self.index),
                None => peers.remove(&self.index),
            };
            peers.len()
        };
        if let Some(height) = ahead
            && peers > usize::from(self.shared.committee.faults())
        {
            self.shared.fail(NodeError::Behind { height });
        }
    }

    /// The height at which the peer proves that it is far ahead, if it does.
    async fn is_ahead(&mut self, answer: &HelloResponse) -> Option<Height> {
        let shared = &self.shared;
        let held = shared
            .received
            .iter()
            .map(|round| round.load(Ordering::Relaxed));
        let held = held.max().unwrap_or_default().max(shared.own_round().0);
        let pruned = answer.lowest_available_round() > held + 1;
        let (own, theirs) = (shared.archive.certified(), answer.certified_height());
        let borne = self.lag.borne(theirs.saturating_sub(own.0));
        let behind = if pruned { 0 } else { borne };
        let far = |height: Height| {
            let least = shared.archive.certified().0;
            height.0 > least.saturating_add(behind)
        };
        if !far(Height(theirs)) {
            return None;
        }
        let request = GetSyncPointRequest { height: None };
        let asked = self.patience.wait(self.sync.get_sync_point(request)).await;
        let answer = asked.ok()?.ok()?;
        let point = Point::from_bytes(&answer.into_inner().point);
        let place = point.ok().and_then(|point| shared.trust.point(&point).ok());
        let Some(place) = place else {
            self.refuse("sync_point");
            return None;
        };
        // Where the peer has pruned what comes next here this holds: logs keep far more rounds than lie below a point.
        let height = place.header.height;
        (far(height) && shared.own_round() < place.gc_round).then_some(height)
    }

    async fn read(
        &self,
        mut stream: Streaming<SubscribeResponse>,
        from: Round,
    ) -> Result<(), StreamError> {
        let mut reading = Reading::from(from);
        loop {
            let message = tokio::select! {
                message = stream.message() => message.map_err(Box::new)?,
                () = self.comes_near(reading.left_out) => return Err(StreamError::Resubscribe),
            };
            let Some(message) = message else {
                return Ok(());
            };
            let count = message.envelopes.len();
            if count > ENVELOPES_MAX {
                return Err(misbehaved("too_many_envelopes", count));
            }
            for envelope in message.envelopes {
                self.take(envelope, &mut reading).await?;
            }
        }
    }

    /// Waits until finality has come closer to what was left out, if anything was: then it can be had again. The peer may have
    /// nothing more to say until it is.
    async fn comes_near(&self, left_out: Option<Height>) {
        let Some(height) = left_out else {
            return std::future::pending().await;
        };
        let mut window = self.shared.window.subscribe();
        let near =
            |window: &Window| height.0.saturating_add(FINALITY_WINDOW / 2) <= window.height_most.0;
        // The sender is as old as this.
        let _ = window.wait_for(near).await;
    }

    async fn take(&self, envelope: Envelope, reading: &mut Reading) -> Result<(), StreamError> {
        let body = envelope
            .body
            .ok_or_else(|| misbehaved("envelope", "empty"))?;
        let bytes = match &body {
            envelope::Body::Block(bytes)
            | envelope::Body::Share(bytes)
            | envelope::Body::Certificate(bytes)
            | envelope::Body::RandomShare(bytes) => bytes.len(),
        };
        self.note_received(bytes);
        // While the reader waits, HTTP/2 makes the peer wait.
        let owed = self.allowance.spend(bytes);
        if !owed.is_zero() {
            tokio::time::sleep(owed).await;
        }
        let from = self.index;
        let input = match body {
            envelope::Body::Block(bytes) => {
                let block = self.own_block(&bytes)?;
                reading.block(block.round())?;
                self.wait_for_room(&block).await?;
                self.shared.received[from.position()].fetch_max(block.round().0, Ordering::Relaxed);
                self.note_held(&block);
                Input::Block { from, block }
            }
            envelope::Body::Share(bytes) => {
                let share = FinalityShare::from_bytes(&bytes)
                    .map_err(|error| misbehaved("share", error))?;
                if self.beyond_window(share.height, reading) {
                    return Ok(());
                }
                Input::Share { from, share }
            }
            envelope::Body::Certificate(bytes) => {
                let certificate = Certificate::from_bytes(&bytes)
                    .map_err(|error| misbehaved("certificate", error))?;
                self.shared.vitals.tell(from, certificate.header.height);
                if self.beyond_window(certificate.header.height, reading) {
                    return Ok(());
                }
                Input::Certificate { from, certificate }
            }
            envelope::Body::RandomShare(bytes) => {
                if self.shared.randomness.is_none() {
                    return Err(misbehaved("random_share", "the chain has no such rounds"));
                }
                let share = RandomShare::from_bytes(&bytes)
                    .map_err(|error| misbehaved("random_share", error))?;
                Input::RandomShare { from, share }
            }
        };
        Ok(self.inbox.send(input, bytes).await?)
    }

    /// The peer is alive, and has cost this much.
    fn note_received(&self, bytes: usize) {
        self.shared.heard[self.index.position()].store(self.shared.now().0, Ordering::Relaxed);
        let label = PeerLabel { peer: self.index.0 };
        self.shared
            .metrics
            .peer_received_bytes
            .get_or_create(&label)
            .inc_by(bytes as u64);
    }

    /// A block of the peer's own stream: it must be the author.
    fn own_block(&self, bytes: &[u8]) -> Result<VerifiedBlock, StreamError> {
        let came = self.shared.now();
        let block = verified(&self.shared, bytes)?;
        if block.author() != self.index {
            return Err(misbehaved("foreign_block", block.author()));
        }
        let took = self.shared.now().micros_since(came);
        journey::block_before(Step::Came, block.round(), self.index.0.into(), took);
        journey::block(Step::Verified, &block.reference());
        Ok(block)
    }

    /// Waits until the core would not refuse the block for being too far ahead.
    async fn wait_for_room(&self, block: &VerifiedBlock) -> Result<(), StreamError> {
        let mut window = self.shared.window.subscribe();
        let room = window
            .wait_for(|window| block.round() <= window.round_most)
            .await;
        room.map(|_| ()).map_err(|_| StreamError::Stopped)
    }

    fn beyond_window(&self, height: Height, reading: &mut Reading) -> bool {
        let beyond = height > self.shared.window.borrow().height_most;
        if beyond {
            reading.left_out.get_or_insert(height);
        }
        beyond
    }

    /// For the block's author, should it ask one day what is held from it.
    fn note_held(&self, block: &VerifiedBlock) {
        let (shared, author, round) = (&self.shared, block.author().position(), block.round().0);
        if shared.held[author].fetch_max(round, Ordering::Relaxed) < round {
            shared.held_at[author].store(shared.now().0, Ordering::Relaxed);
        }
    }

    fn refuse(&self, reason: &'static str) {
        self.shared.metrics.refuse_peer(reason);
    }
}

impl Reading {
    const fn from(round: Round) -> Self {
        Self {
            round,
            of_round: 0,
            left_out: None,
        }
    }

    /// Notes the next block. A peer streams its own blocks in order, so that whatever it invents, it sends little for each
    /// round.
    fn block(&mut self, round: Round) -> Result<(), StreamError> {
        if round < self.round {
            return Err(misbehaved("round_order", round));
        }
        if round > self.round {
            (self.round, self.of_round) = (round, 0);
        }
        self.of_round += 1;
        if self.of_round > BLOCKS_PER_ROUND_MAX {
            return Err(misbehaved("twins", round));
        }
        Ok(())
    }
}

/// Decodes and verifies a block. It is copied: what waits for its turn must not keep alive the message that it came in, which
/// may be thousands of times as long.
fn verified(shared: &Shared, bytes: &[u8]) -> Result<VerifiedBlock, StreamError> {
    let bytes = Bytes::copy_from_slice(bytes);
    let block = Block::decode(bytes).map_err(|error| misbehaved("block_encoding", error))?;
    shared
        .cryptography
        .verify_block(block)
        .map_err(|error| misbehaved("block", error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_ascends_and_has_two_blocks_of_a_round_at_most() {
        let reason = |reading: &mut Reading, round| match reading.block(Round(round)) {
            Ok(()) => "taken",
            Err(StreamError::Misbehaved { reason, .. }) => reason,
            Err(_) => "other",
        };
        let mut reading = Reading::from(Round(5));
        assert_eq!(reason(&mut reading, 4), "round_order", "not asked for");
        for (round, taken) in [(5, "taken"), (8, "taken"), (8, "taken"), (8, "twins")] {
            assert_eq!(reason(&mut reading, round), taken);
        }
        assert_eq!(reason(&mut reading, 9), "taken");
        assert_eq!(reason(&mut reading, 8), "round_order", "taken before");
    }
}
