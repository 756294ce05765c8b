//! `quorate.peer.v1.SyncService`: what a member that missed too much asks for.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use quorate_ledger::StateChunk;
use quorate_rpc::peer::v1::sync_service_server::{SyncService, SyncServiceServer};
use quorate_rpc::peer::v1::{
    GetCertificatesRequest, GetCertificatesResponse, GetCommitsRequest, GetCommitsResponse,
    GetPieceRequest, GetPieceResponse, GetRandomnessRequest, GetRandomnessResponse,
    GetStateChunkRequest, GetStateChunkResponse, GetSyncPointRequest, GetSyncPointResponse,
    GetTermRequest, GetTermResponse, GetWithdrawalsRequest, GetWithdrawalsResponse,
};
use quorate_rpc::{ConvertError, Fault, fixed_bytes};
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::{Certificate, Encode, Hash32, Height, RandomRound, Signature, ValidatorIndex};
use tonic::{Request, Response, Status};

use super::source::ViewError;
use crate::net::PeerIdentity;

/// Bytes of a chunk, unless a single value is larger: some milliseconds to verify, and to send.
const CHUNK_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of commits in one answer, unless a single commit is larger.
const COMMITS_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Most certificates in one answer: about 700 kB.
const CERTIFICATES_MAX: u32 = 2048;
/// Most rounds of randomness in one answer: about 100 kB.
pub const RANDOM_ROUNDS_MAX: usize = 2048;
/// Most withdrawals in one answer: usually some 500 kB.
pub const WITHDRAWALS_MAX: usize = 1024;
/// Bytes of them after which no more is added.
const WITHDRAWALS_BYTES_MAX: usize = 1024 * 1024;
/// Most bytes of one request: all are small.
const REQUEST_BYTES_MAX: usize = 4096;

/// What the service needs of the validator. `None` stands for a point that is not kept.
pub trait SyncSource: Send + Sync + 'static {
    /// The point at a height, or the newest one.
    fn point(
        &self,
        height: Option<Height>,
    ) -> impl Future<Output = Result<Option<Point>, ViewError>> + Send;

    /// A member joins at this point, which is to be kept for a while.
    fn keep_for(&self, _member: ValidatorIndex, _point: Height) {}

    /// Commits of the point's tail from `from` downwards: at least one, and no more once `bytes_max` is passed.
    fn commits(
        &self,
        point: Height,
        from: Height,
        bytes_max: usize,
    ) -> impl Future<Output = Result<Option<Vec<Arc<CommitRecord>>>, ViewError>> + Send;

    /// The state at the point around a key hash.
    fn chunk(
        &self,
        point: Height,
        start: Hash32,
        bytes_max: usize,
    ) -> impl Future<Output = Result<Option<StateChunk>, ViewError>> + Send;

    /// At most `count` consecutive certificates, ascending, up to that of `to`.
    fn certificates_to(
        &self,
        to: Height,
        count: u32,
    ) -> impl Future<Output = Result<Vec<Certificate>, ViewError>> + Send;

    /// At most `count` signatures of the rounds of randomness that follow one, none left out.
    fn randomness(
        &self,
        _above: RandomRound,
        _count: usize,
    ) -> impl Future<Output = Result<Vec<Signature>, ViewError>> + Send {
        async { Ok(Vec::new()) }
    }

    /// The first `count` withdrawals that are there of some numbers, ascending.
    fn withdrawals(
        &self,
        _numbers: Range<u64>,
        _count: usize,
    ) -> impl Future<Output = Result<Vec<Withdrawal>, ViewError>> + Send {
        async { Ok(Vec::new()) }
    }

    /// Which committee sits, unless it is the first.
    fn term(&self) -> Option<Term>;

    /// A piece of what the state has of the committee's change.
    fn piece(&self, _number: u32) -> Option<Arc<[u8]>> {
        None
    }
}

/// The service.
#[derive(Clone, Debug)]
pub struct SyncApi<S> {
    source: Arc<S>,
}

impl<S: SyncSource> SyncApi<S> {
    /// The service of one validator.
    #[must_use]
    pub const fn new(source: Arc<S>) -> Self {
        Self { source }
    }

    pub(crate) fn into_server(self) -> SyncServiceServer<Self> {
        SyncServiceServer::new(self).max_decoding_message_size(REQUEST_BYTES_MAX)
    }
}

/// Refuses callers that did not prove to be members.
fn require_member<T>(request: &Request<T>) -> Result<ValidatorIndex, Fault> {
    let identity = PeerIdentity::of(request.extensions());
    let member = identity.filter(|identity| !identity.is_guest);
    member
        .map(|member| member.index)
        .ok_or_else(Fault::unauthenticated_peer)
}

fn height(value: Option<u64>, field: &'static str) -> Result<Height, Fault> {
    value
        .map(Height)
        .ok_or_else(|| ConvertError::Missing { field }.into())
}

#[tonic::async_trait]
impl<S: SyncSource> SyncService for SyncApi<S> {
    async fn get_sync_point(
        &self,
        request: Request<GetSyncPointRequest>,
    ) -> Result<Response<GetSyncPointResponse>, Status> {
        let member = require_member(&request)?;
        let wanted = request.into_inner().height.map(Height);
        let point = self.source.point(wanted).await.map_err(Fault::from)?;
        let point = point.ok_or_else(Fault::sync_point_gone)?;
        // Who asks for the newest may only look, and go on with another.
        if let Some(height) = wanted {
            self.source.keep_for(member, height);
        }
        Ok(Response::new(GetSyncPointResponse {
            point: point.to_bytes().into(),
        }))
    }

    async fn get_commits(
        &self,
        request: Request<GetCommitsRequest>,
    ) -> Result<Response<GetCommitsResponse>, Status> {
        let member = require_member(&request)?;
        let request = request.into_inner();
        let point = height(request.point, "point")?;
        self.source.keep_for(member, point);
        let from = height(request.from_height, "from_height")?;
        let found = self.source.commits(point, from, COMMITS_BYTES_MAX).await;
        let found = found.map_err(Fault::from)?;
        let commits = found.ok_or_else(Fault::sync_point_gone)?;
        if commits.is_empty() {
            return Err(Fault::sync_point_gone().into());
        }
        let commits = commits.iter().map(|commit| commit.to_bytes().into());
        Ok(Response::new(GetCommitsResponse {
            commits: commits.collect(),
        }))
    }

    async fn get_piece(
        &self,
        request: Request<GetPieceRequest>,
    ) -> Result<Response<GetPieceResponse>, Status> {
        require_member(&request)?;
        let piece = self.source.piece(request.into_inner().number);
        Ok(Response::new(GetPieceResponse {
            piece: piece.map_or_else(Bytes::new, |piece| Bytes::copy_from_slice(&piece)),
        }))
    }

    async fn get_state_chunk(
        &self,
        request: Request<GetStateChunkRequest>,
    ) -> Result<Response<GetStateChunkResponse>, Status> {
        let member = require_member(&request)?;
        let request = request.into_inner();
        let point = height(request.point, "point")?;
        self.source.keep_for(member, point);
        let start = fixed_bytes(&request.start, "start").map_err(Fault::from)?;
        let found = self
            .source
            .chunk(point, Hash32(start), CHUNK_BYTES_MAX)
            .await;
        let found = found.map_err(Fault::from)?;
        let chunk = found.ok_or_else(Fault::sync_point_gone)?;
        Ok(Response::new(GetStateChunkResponse {
            chunk: chunk.to_bytes().into(),
        }))
    }

    async fn get_certificates(
        &self,
        request: Request<GetCertificatesRequest>,
    ) -> Result<Response<GetCertificatesResponse>, Status> {
        require_member(&request)?;
        let to = height(request.into_inner().to_height, "to_height")?;
        if to == Height(0) {
            return Err(Fault::invalid_field("to_height", "genesis has no certificate").into());
        }
        let found = self.source.certificates_to(to, CERTIFICATES_MAX).await;
        let certificates = found.map_err(Fault::from)?;
        let encoded = certificates
            .iter()
            .map(|certificate| Bytes::from(certificate.to_bytes()));
        Ok(Response::new(GetCertificatesResponse {
            certificates: encoded.collect(),
        }))
    }

    async fn get_randomness(
        &self,
        request: Request<GetRandomnessRequest>,
    ) -> Result<Response<GetRandomnessResponse>, Status> {
        require_member(&request)?;
        let above = RandomRound(request.into_inner().above_round);
        let found = self.source.randomness(above, RANDOM_ROUNDS_MAX).await;
        let signatures = found.map_err(Fault::from)?;
        let signatures: Vec<u8> = signatures.iter().flat_map(|it| it.0).collect();
        Ok(Response::new(GetRandomnessResponse {
            signatures: signatures.into(),
        }))
    }

    async fn get_withdrawals(
        &self,
        request: Request<GetWithdrawalsRequest>,
    ) -> Result<Response<GetWithdrawalsResponse>, Status> {
        require_member(&request)?;
        let request = request.into_inner();
        let numbers = request.from_number..request.below_number;
        let found = self.source.withdrawals(numbers, WITHDRAWALS_MAX).await;
        let (mut withdrawals, mut bytes) = (Vec::new(), 0);
        for withdrawal in found.map_err(Fault::from)? {
            let encoded = Bytes::from(withdrawal.to_bytes());
            bytes += encoded.len();
            withdrawals.push(encoded);
            if bytes >= WITHDRAWALS_BYTES_MAX {
                break;
            }
        }
        Ok(Response::new(GetWithdrawalsResponse { withdrawals }))
    }

    async fn get_term(
        &self,
        _: Request<GetTermRequest>,
    ) -> Result<Response<GetTermResponse>, Status> {
        let term = self.source.term().map(|term| term.to_bytes().into());
        Ok(Response::new(GetTermResponse {
            term: term.unwrap_or_default(),
        }))
    }
}
