//! `quorate.admin.v1` of a validator that stands by, or joins by state sync: it says what it waits for, and can be stopped.

use std::sync::Arc;

use quorate_rpc::Fault;
use quorate_rpc::admin::v1::admin_service_server::{AdminService, AdminServiceServer};
use quorate_rpc::admin::v1::{
    GetStatusRequest, GetStatusResponse, ListEvidenceRequest, ListEvidenceResponse,
    ShutdownRequest, ShutdownResponse,
};
use quorate_types::{ChainId, IdentityKey};
use tokio::sync::{Notify, watch};
use tonic::{Request, Response, Status};

use super::ledger::QUERY_MESSAGE_BYTES_MAX;

/// The operator's service of somebody who takes no part yet.
pub(crate) struct StartingApi {
    pub(crate) chain: ChainId,
    pub(crate) identity: IdentityKey,
    /// Why there is no status.
    pub(crate) fault: fn(&ChainId, &IdentityKey, &str) -> Fault,
    /// How it stands, for people.
    pub(crate) story: watch::Receiver<String>,
    pub(crate) stop_requested: Arc<Notify>,
}

impl StartingApi {
    pub(super) fn into_server(self) -> AdminServiceServer<Self> {
        AdminServiceServer::new(self).max_decoding_message_size(QUERY_MESSAGE_BYTES_MAX)
    }

    fn refusal(&self) -> Status {
        (self.fault)(&self.chain, &self.identity, &self.story.borrow()).into()
    }
}

#[tonic::async_trait]
impl AdminService for StartingApi {
    async fn get_status(
        &self,
        _request: Request<GetStatusRequest>,
    ) -> Result<Response<GetStatusResponse>, Status> {
        Err(self.refusal())
    }

    async fn list_evidence(
        &self,
        _request: Request<ListEvidenceRequest>,
    ) -> Result<Response<ListEvidenceResponse>, Status> {
        Err(self.refusal())
    }

    async fn shutdown(
        &self,
        _request: Request<ShutdownRequest>,
    ) -> Result<Response<ShutdownResponse>, Status> {
        self.stop_requested.notify_one();
        Ok(Response::new(ShutdownResponse {}))
    }
}
