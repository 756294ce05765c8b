//! `quorate.crossing.v1`.

use std::sync::Arc;

use bytes::Bytes;
use quorate_crossing::{AtomicId, AtomicStatus, Outcome, ProveError, Sealed, Suspended};
use quorate_ledger::bundle_for;
use quorate_ledger::duties::epochs;
use quorate_rpc::crossing::v1::cross_shard_service_server::{
    CrossShardService, CrossShardServiceServer,
};
use quorate_rpc::crossing::v1::{
    AtomicStatus as Status, Channel, GetAtomicRequest, GetAtomicResponse, GetBundleRequest,
    GetBundleResponse, GetChannelsRequest, GetChannelsResponse, GetSupplyRequest,
    GetSupplyResponse, GetSuspendedRequest, GetSuspendedResponse, Suspended as SuspendedMessage,
};
use quorate_rpc::{Fault, fixed_bytes};
use quorate_types::{AccountId, Encode, Hash32, ShardId, StateKey};
use tonic::{Request, Response};

use super::ledger::QUERY_MESSAGE_BYTES_MAX;
use super::source::{CertifiedState, LedgerView, internal};

/// The service about other shards.
#[derive(Debug)]
pub struct CrossShardApi<V> {
    view: Arc<V>,
}

impl<V: LedgerView> CrossShardApi<V> {
    pub(super) const fn new(view: Arc<V>) -> Self {
        Self { view }
    }

    pub(super) fn into_server(self) -> CrossShardServiceServer<Self> {
        CrossShardServiceServer::new(self).max_decoding_message_size(QUERY_MESSAGE_BYTES_MAX)
    }

    async fn state(&self) -> Result<CertifiedState, Fault> {
        let state = self.view.certified_state().await?;
        if state.snapshot.sealed().is_none() {
            return Err(Fault::no_other_shards());
        }
        Ok(state)
    }

    fn own(&self) -> ShardId {
        self.view.facts().shard
    }
}

/// What was sealed at a height; [`CrossShardApi::state`] has seen that it is there.
fn sealed(state: &CertifiedState) -> Result<&Sealed, Fault> {
    state.snapshot.sealed().ok_or_else(Fault::no_other_shards)
}

#[tonic::async_trait]
impl<V: LedgerView> CrossShardService for CrossShardApi<V> {
    async fn get_channels(
        &self,
        _request: Request<GetChannelsRequest>,
    ) -> Result<Response<GetChannelsResponse>, tonic::Status> {
        let state = self.state().await?;
        let sealed = sealed(&state)?;
        let known = |shard| state.snapshot.has_shard(shard);
        let heads = sealed.heads.iter().filter(|head| known(head.destination));
        let channels = heads.map(|head| {
            let acknowledged = sealed.acknowledged(head.destination);
            let unacknowledged = head.sent.saturating_sub(acknowledged);
            let load = sealed.load(head.destination);
            let key = epochs::peer(&state.snapshot, head.destination);
            Channel {
                shard: head.destination.0,
                sent: Some(head.sent),
                acknowledged: Some(acknowledged),
                consumed: Some(head.consumed),
                waiting: Some(load.saturating_sub(unacknowledged)),
                epoch: key.map_or(0, |key| key.epoch.0),
                stopped: epochs::is_stopped(&state.snapshot, head.destination),
            }
        });
        Ok(Response::new(GetChannelsResponse {
            channels: channels.collect(),
            certificate: Some(self.view.certified(&state.certificate)),
        }))
    }

    async fn get_bundle(
        &self,
        request: Request<GetBundleRequest>,
    ) -> Result<Response<GetBundleResponse>, tonic::Status> {
        let request = request.into_inner();
        let destination = ShardId(request.destination);
        let state = self.state().await?;
        let sealed = sealed(&state)?;
        if !state.snapshot.has_shard(destination) {
            return Err(Fault::shard_unknown(destination).into());
        }
        let start = request.start.unwrap_or_default();
        let bundle = bundle_for(sealed, destination, start);
        let bundle = bundle.map_err(|error| match error {
            ProveError::NoChannel { shard } => Fault::shard_unknown(shard),
            ProveError::Messages(_) => {
                let first = sealed.acknowledged(destination);
                let mut heads = sealed.heads.iter();
                let head = heads.find(|head| head.destination == destination);
                Fault::messages_not_kept(first, head.map_or(0, |head| head.sent))
            }
        })?;
        Ok(Response::new(GetBundleResponse {
            bundle: bundle.to_bytes().into(),
            certificate: Some(self.view.certified(&state.certificate)),
            count: u32::try_from(bundle.parcels.len()).ok(),
        }))
    }

    async fn get_atomic(
        &self,
        request: Request<GetAtomicRequest>,
    ) -> Result<Response<GetAtomicResponse>, tonic::Status> {
        let request = request.into_inner();
        let id = fixed_bytes(&request.atomic_id, "atomic_id").map_err(Fault::from)?;
        let decider = ShardId(request.decider);
        let state = self.state().await?;
        let place = AtomicStatus::key(self.own(), decider, AtomicId(Hash32(id)));
        let (entry, proof) = state.snapshot.prove(&StateKey::Crossing(place));
        let known = entry.as_ref();
        let known = known.map(|entry| AtomicStatus::from_entry(&place, entry));
        let known = known.transpose().map_err(|error| internal(&error))?;
        let mut voted = Vec::new();
        let status = match known {
            None => Status::Unspecified,
            Some(AtomicStatus::Pending { voted: shards }) => {
                voted.extend(shards.iter().map(|shard| shard.0));
                Status::Pending
            }
            Some(AtomicStatus::Held) => Status::Held,
            Some(AtomicStatus::Refused) => Status::Refused,
            Some(AtomicStatus::Decided {
                outcome: Outcome::Commit,
            }) => Status::Committed,
            Some(AtomicStatus::Decided {
                outcome: Outcome::Abort,
            }) => Status::Aborted,
        };
        Ok(Response::new(GetAtomicResponse {
            status: status.into(),
            voted,
            entry: entry.map(Bytes::from).unwrap_or_default(),
            proof: Some((&proof).into()),
            certificate: Some(self.view.certified(&state.certificate)),
        }))
    }

    async fn get_suspended(
        &self,
        request: Request<GetSuspendedRequest>,
    ) -> Result<Response<GetSuspendedResponse>, tonic::Status> {
        let account = fixed_bytes(&request.get_ref().account_id, "account_id");
        let account = AccountId(account.map_err(Fault::from)?);
        let state = self.state().await?;
        let mut suspended = Vec::new();
        for asset in state.snapshot.rules().assets() {
            let place = Suspended::key(account, asset);
            let (Some(entry), proof) = state.snapshot.prove(&StateKey::Crossing(place)) else {
                continue;
            };
            let kept = Suspended::from_entry(&place, &entry).map_err(|error| internal(&error))?;
            suspended.push(SuspendedMessage {
                asset: Some(asset.0),
                atoms: kept.0.to_string(),
                entry: entry.into(),
                proof: Some((&proof).into()),
            });
        }
        Ok(Response::new(GetSuspendedResponse {
            suspended,
            certificate: Some(self.view.certified(&state.certificate)),
        }))
    }

    async fn get_supply(
        &self,
        _request: Request<GetSupplyRequest>,
    ) -> Result<Response<GetSupplyResponse>, tonic::Status> {
        let state = self.state().await?;
        let sealed = sealed(&state)?;
        Ok(Response::new(GetSupplyResponse {
            supply: sealed.supply.to_bytes().into(),
            proof: sealed.supply_proof().as_ref().map(Into::into),
            certificate: Some(self.view.certified(&state.certificate)),
        }))
    }
}
