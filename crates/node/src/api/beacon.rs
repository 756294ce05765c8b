//! `quorate.beacon.v1`.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use quorate_beacon::{Beacon, DrawnSeats, Phase, SHARDS_MAX};
use quorate_ledger::duties::Pieces;
use quorate_ledger::duties::vacant::OfShard;
use quorate_rpc::beacon::v1::beacon_service_server::{BeaconService, BeaconServiceServer};
use quorate_rpc::beacon::v1::{
    BeaconOperator, BeaconShard, BeaconValidator, GetBeaconRequest, GetBeaconResponse,
    GetDrawnSeatsRequest, GetDrawnSeatsResponse, GetPieceRequest, GetPieceResponse, GetStopRequest,
    GetStopResponse, StoppedShard, TurnPhase,
};
use quorate_rpc::{Fault, HEIRS_SHARDS_MAX};
use quorate_types::{Decode, Encode, IdentityKey, ShardId, Stop, StopProof};
use tonic::{Request, Response};

use super::ledger::QUERY_MESSAGE_BYTES_MAX;
use super::source::{LedgerView, internal};
use crate::tasks;

/// The service of a beacon's chain.
#[derive(Debug)]
pub struct BeaconApi<V> {
    view: Arc<V>,
}

impl<V: LedgerView> BeaconApi<V> {
    pub(super) const fn new(view: Arc<V>) -> Self {
        Self { view }
    }

    pub(super) fn into_server(self) -> BeaconServiceServer<Self> {
        BeaconServiceServer::new(self).max_decoding_message_size(QUERY_MESSAGE_BYTES_MAX)
    }
}

#[tonic::async_trait]
impl<V: LedgerView> BeaconService for BeaconApi<V> {
    async fn get_beacon(
        &self,
        _request: Request<GetBeaconRequest>,
    ) -> Result<Response<GetBeaconResponse>, tonic::Status> {
        let state = self.view.certified_state().await.map_err(Fault::from)?;
        // All of the engine is read, off the calling thread.
        let snapshot = state.snapshot;
        let read = move || snapshot.beacon().map(|beacon| beacon.with(describe));
        let read = tasks::blocking_for_client(read).await;
        let described = read.map_err(|_| Fault::shutting_down())?;
        let mut answer = described.map_err(|error| internal(&error))?;
        answer.certificate = Some((&state.certificate).into());
        Ok(Response::new(answer))
    }

    async fn get_drawn_seats(
        &self,
        request: Request<GetDrawnSeatsRequest>,
    ) -> Result<Response<GetDrawnSeatsResponse>, tonic::Status> {
        let shard = require_shard(request.into_inner().shard)?;
        let state = self.view.certified_state().await.map_err(Fault::from)?;
        let (seats, proof) = state.snapshot.prove(&DrawnSeats::key(shard));
        Ok(Response::new(GetDrawnSeatsResponse {
            certificate: Some((&state.certificate).into()),
            seats: seats.map(Into::into),
            proof: proof.to_bytes().into(),
        }))
    }

    async fn get_stop(
        &self,
        request: Request<GetStopRequest>,
    ) -> Result<Response<GetStopResponse>, tonic::Status> {
        let shard = require_shard(request.into_inner().shard)?;
        let state = self.view.certified_state().await.map_err(Fault::from)?;
        let (stop, proof) = state.snapshot.prove(&Stop::key(shard));
        let stop = stop.and_then(|bytes| Stop::from_bytes(&bytes).ok());
        let proof = stop.map(|stop| StopProof {
            certificate: state.certificate,
            stop,
            proof,
        });
        Ok(Response::new(GetStopResponse {
            proof: proof.map_or_else(Bytes::new, |proof| proof.to_bytes().into()),
        }))
    }

    async fn get_piece(
        &self,
        request: Request<GetPieceRequest>,
    ) -> Result<Response<GetPieceResponse>, tonic::Status> {
        let GetPieceRequest { shard, number } = request.into_inner();
        let shard = require_shard(shard)?;
        let state = self.view.certified_state().await.map_err(Fault::from)?;
        let piece = OfShard(&state.snapshot, shard).piece(number);
        Ok(Response::new(GetPieceResponse {
            piece: piece.map_or_else(Bytes::new, |piece| Bytes::copy_from_slice(&piece)),
        }))
    }
}

fn require_shard(shard: u32) -> Result<ShardId, Fault> {
    match (1..=SHARDS_MAX).contains(&shard) {
        true => Ok(ShardId(shard)),
        false => Err(Fault::invalid_field("shard", format!("1 to {SHARDS_MAX}"))),
    }
}

fn describe(beacon: &Beacon) -> GetBeaconResponse {
    let parameters = beacon.parameters();
    let phase = match beacon.phase() {
        Phase::Resting => TurnPhase::Resting,
        Phase::Frozen => TurnPhase::Frozen,
        Phase::Drawn => TurnPhase::Drawn,
    };
    let shards = (1..=parameters.shards).map(ShardId);
    let heirs = shards.clone().filter_map(|shard| {
        let members = beacon.heirs(shard)?.members().iter();
        Some((shard, members.map(|it| key(&it.identity)).collect()))
    });
    let mut heirs: BTreeMap<_, _> = heirs.take(HEIRS_SHARDS_MAX).collect();
    let validators = beacon.validators();
    let operators = parameters.rules.operators.iter();
    GetBeaconResponse {
        epoch: Some(beacon.record().epoch.0),
        phase: phase.into(),
        record: beacon.record().to_bytes().into(),
        certificate: None,
        shards: shards
            .map(|shard| BeaconShard {
                shard: shard.0,
                epoch: beacon.key(shard).map(|key| key.epoch.0),
                anchored_height: beacon.anchored(shard).map(|height| height.0),
                drawn: beacon.drawn_for(shard).iter().map(key).collect(),
                newcomers: beacon.newcomers(shard),
                heirs: heirs.remove(&shard).unwrap_or_default(),
                ready: beacon.successor(shard).is_some(),
                forked: beacon.is_forked(shard),
                next_epoch: beacon.seats(shard).map(|seats| seats.epoch.0),
                has_next_key: beacon.has_next_key(shard),
                stopped: beacon.stopped(shard).map(|stopped| StoppedShard {
                    since_epoch: stopped.since.0,
                    is_back: stopped.is_back,
                    shown_height: stopped.shown.map(|height| height.0),
                    used_height: stopped.used.map(|height| height.0),
                    unanswered: stopped.unanswered.iter().map(|shard| shard.0).collect(),
                }),
            })
            .collect(),
        validators: validators
            .map(|(identity, operator, encryption_key)| BeaconValidator {
                identity: key(identity),
                operator: key(operator),
                encryption_key: Bytes::copy_from_slice(&encryption_key.0),
            })
            .collect(),
        operators: operators
            .map(|operator| BeaconOperator {
                key: key(operator),
                next_sequence: Some(beacon.sequence(operator)),
            })
            .collect(),
        ejected: beacon.ejected().map(key).collect(),
        due_height: beacon.due_at().map(|height| height.0),
    }
}

fn key(key: &IdentityKey) -> Bytes {
    Bytes::copy_from_slice(&key.0)
}
