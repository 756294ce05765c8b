//! A validator of a beacon that has one thing to say: who goes on in a shard.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use quorate_beacon::Operation;
use quorate_files::config::{Config, ShardEndpoints};
use quorate_ledger::duties::record::piece;
use quorate_rpc::beacon::v1::beacon_service_server::{BeaconService, BeaconServiceServer};
use quorate_rpc::beacon::v1::{
    BeaconShard, GetBeaconRequest, GetBeaconResponse, GetDrawnSeatsRequest, GetDrawnSeatsResponse,
    GetPieceRequest, GetPieceResponse, GetStopRequest, GetStopResponse, StoppedShard,
};
use quorate_rpc::submit::v1::submit_service_server::{SubmitService, SubmitServiceServer};
use quorate_rpc::submit::v1::{
    BatchSubmitTransactionsRequest, BatchSubmitTransactionsResponse, GetOutcomeRequest,
    GetOutcomeResponse, SubmitTransactionRequest, SubmitTransactionResponse,
};
use quorate_types::{Certificate, Committee, Decode, Encode, EpochRecord, ShardId};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use super::committee::until;

/// A record, the certificate that names it, and the committee that it names.
#[derive(Clone)]
pub(super) struct Word {
    pub(super) record: EpochRecord,
    pub(super) certificate: Certificate,
    pub(super) committee: Committee,
}

/// Runs as long as the test.
pub(super) struct Beacon {
    address: SocketAddr,
    asked: Arc<Asked>,
    has_stopped: Arc<AtomicBool>,
}

/// How often it was asked, and the first certificate that it was shown.
#[derive(Default)]
struct Asked {
    word: AtomicU64,
    seats: AtomicU64,
    shown: OnceLock<Certificate>,
}

impl Beacon {
    pub(super) fn saying(word: Word) -> Self {
        Self::start(word, false)
    }

    /// It has stopped the record's first shard, and nobody has shown where that goes on.
    pub(super) fn stopping(word: Word) -> Self {
        Self::start(word, true)
    }

    fn start(word: Word, has_stopped: bool) -> Self {
        let incoming = TcpIncoming::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let beacon = Self {
            address: incoming.local_addr().unwrap(),
            asked: Arc::default(),
            has_stopped: Arc::new(has_stopped.into()),
        };
        let asked = Arc::clone(&beacon.asked);
        let service = Service {
            word,
            has_stopped: Arc::clone(&beacon.has_stopped),
            asked,
        };
        let server = Server::builder()
            .add_service(BeaconServiceServer::new(service.clone()))
            .add_service(SubmitServiceServer::new(service));
        tokio::spawn(server.serve_with_incoming(incoming));
        beacon
    }

    /// From now on it has stopped no shard.
    pub(super) fn let_go_on(&self) {
        self.has_stopped.store(false, Ordering::Relaxed);
    }

    pub(super) fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The same configuration, which knows where this beacon is.
    pub(super) fn known_to(&self, config: Config) -> Config {
        let shards = vec![ShardEndpoints {
            shard: ShardId::BEACON.0,
            endpoints: vec![self.endpoint()],
        }];
        Config { shards, ..config }
    }

    pub(super) fn times_asked(&self) -> u64 {
        self.asked.word.load(Ordering::Relaxed)
    }

    /// Waits until a validator has heard the word, and has gone on to ask again.
    pub(super) async fn until_passed_over(&self) {
        until("the beacon is asked again", || async {
            self.times_asked() >= 2
        })
        .await;
    }

    pub(super) async fn until_shown(&self) -> Certificate {
        let shown = || self.asked.shown.get();
        until("the beacon is shown a certificate", || async {
            shown().is_some()
        })
        .await;
        shown().unwrap().clone()
    }

    pub(super) async fn until_asked_for_seats(&self) {
        until("the beacon is asked whom it has drawn", || async {
            self.asked.seats.load(Ordering::Relaxed) > 0
        })
        .await;
    }
}

#[derive(Clone)]
struct Service {
    word: Word,
    has_stopped: Arc<AtomicBool>,
    asked: Arc<Asked>,
}

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl BeaconService for Service {
    async fn get_beacon(&self, _: Request<GetBeaconRequest>) -> Answer<GetBeaconResponse> {
        self.asked.word.fetch_add(1, Ordering::Relaxed);
        // All other shards have gone over to their keys.
        let others = self.word.record.shards[1..].iter().map(|key| BeaconShard {
            shard: key.shard.0,
            anchored_height: Some(key.first.0),
            ..BeaconShard::default()
        });
        let stopped = self
            .has_stopped
            .load(Ordering::Relaxed)
            .then(|| BeaconShard {
                shard: self.word.record.shards[0].shard.0,
                stopped: Some(StoppedShard::default()),
                ..BeaconShard::default()
            });
        Ok(Response::new(GetBeaconResponse {
            shards: others.chain(stopped).collect(),
            record: self.word.record.to_bytes().into(),
            certificate: Some((&self.word.certificate).into()),
            ..GetBeaconResponse::default()
        }))
    }

    async fn get_piece(&self, request: Request<GetPieceRequest>) -> Answer<GetPieceResponse> {
        assert_eq!(request.into_inner().number, piece::SUCCESSOR);
        let piece = self.word.committee.to_bytes().into();
        Ok(Response::new(GetPieceResponse { piece }))
    }

    async fn get_drawn_seats(
        &self,
        _: Request<GetDrawnSeatsRequest>,
    ) -> Answer<GetDrawnSeatsResponse> {
        self.asked.seats.fetch_add(1, Ordering::Relaxed);
        Err(Status::unavailable("nobody is drawn"))
    }

    async fn get_stop(&self, _: Request<GetStopRequest>) -> Answer<GetStopResponse> {
        Ok(Response::new(GetStopResponse::default()))
    }
}

#[tonic::async_trait]
impl SubmitService for Service {
    async fn submit_transaction(
        &self,
        request: Request<SubmitTransactionRequest>,
    ) -> Answer<SubmitTransactionResponse> {
        let Ok(Operation::Anchor(shown)) = Operation::from_bytes(&request.get_ref().transaction)
        else {
            return Err(Status::unimplemented("only certificates"));
        };
        self.asked.shown.get_or_init(|| *shown);
        Ok(Response::new(SubmitTransactionResponse::default()))
    }

    async fn batch_submit_transactions(
        &self,
        _: Request<BatchSubmitTransactionsRequest>,
    ) -> Answer<BatchSubmitTransactionsResponse> {
        Err(Status::unimplemented("not needed"))
    }

    async fn get_outcome(&self, _: Request<GetOutcomeRequest>) -> Answer<GetOutcomeResponse> {
        Err(Status::unimplemented("not needed"))
    }
}
