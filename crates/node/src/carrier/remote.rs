//! Asking a validator of another shard, or of the beacon. It may be silent, slow, lie, or answer without end: each question takes a
//! bounded time and an answer of bounded length, and one at a time is under way.

use std::time::Duration;

use quorate_crossing::Bundle;
use quorate_rpc::beacon::v1::beacon_service_client::BeaconServiceClient;
use quorate_rpc::beacon::v1::{
    GetBeaconRequest, GetBeaconResponse, GetDrawnSeatsRequest, GetPieceRequest, GetStopRequest,
};
use quorate_rpc::crossing::v1::GetBundleRequest;
use quorate_rpc::crossing::v1::cross_shard_service_client::CrossShardServiceClient;
use quorate_rpc::submit::v1::SubmitTransactionRequest;
use quorate_rpc::submit::v1::submit_service_client::SubmitServiceClient;
use quorate_types::limits::TRANSACTION_BYTES_MAX;
use quorate_types::{Certificate, Decode, EpochProof, ShardId, StateProof, StopProof};
use tokio::time::timeout;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Response, Status};

use super::Trouble;
use crate::net::{Authorities, AuthoritiesError, Connector, KEEPALIVE_TIMEOUT};

/// How long an answer may take, and connecting before it.
const ANSWER: Duration = Duration::from_secs(3);
/// How long a connection may be quiet before it is tried.
const KEEPALIVE: Duration = Duration::from_secs(20);
/// Longest answer that a bundle comes in: it fits into a transaction, and its certificate stands beside it twice.
const BUNDLE_ANSWER_BYTES_MAX: usize = 2 * TRANSACTION_BYTES_MAX as usize;

/// One validator, connected to when it is first asked.
#[derive(Clone, Debug)]
pub struct Remote {
    endpoint: String,
    channel: Channel,
}

/// Validators at these URLs, none of which is connected to yet. Authorities are looked for if one of them is behind TLS.
///
/// # Errors
/// [`AuthoritiesError`].
pub fn reach(
    endpoints: &[String],
    authorities: impl FnOnce() -> Result<Authorities, AuthoritiesError>,
) -> Result<Vec<Remote>, AuthoritiesError> {
    let is_secured = |endpoint: &String| endpoint.starts_with("https:");
    let authorities = match endpoints.iter().any(is_secured) {
        true => Some(authorities()?),
        false => None,
    };
    let remote = |url: &String| {
        // A connection that leads nowhere any more would otherwise be used for ever.
        let endpoint = Endpoint::from_shared(url.clone())?
            .http2_keep_alive_interval(KEEPALIVE)
            .keep_alive_timeout(KEEPALIVE_TIMEOUT)
            .keep_alive_while_idle(true);
        let endpoint = match authorities.as_ref().filter(|_| is_secured(url)) {
            Some(authorities) => authorities.secure(endpoint)?,
            None => endpoint,
        };
        let channel = Connector::tcp().lazily(&endpoint);
        Ok(Remote::new(url.clone(), channel))
    };
    endpoints.iter().map(remote).collect()
}

impl Remote {
    pub(super) const fn new(endpoint: String, channel: Channel) -> Self {
        Self { endpoint, channel }
    }

    /// The connection, for questions of other kinds.
    pub(crate) fn channel(&self) -> Channel {
        self.channel.clone()
    }

    /// Messages to a shard from `start` on, the certificate that they are proved under, and the beacon's word for its key if that is a
    /// fresh one. Nothing of it is verified.
    pub(super) async fn bundle(
        &self,
        destination: ShardId,
        start: u64,
    ) -> Result<(Certificate, Option<EpochProof>, Bundle), Trouble> {
        let client = CrossShardServiceClient::new(self.channel.clone());
        let mut client = client.max_decoding_message_size(BUNDLE_ANSWER_BYTES_MAX);
        let request = GetBundleRequest {
            destination: destination.0,
            start: Some(start),
        };
        let answer = self.ask(client.get_bundle(within(request))).await?;
        let certificate = answer.certificate.as_ref();
        let certificate = certificate.ok_or_else(|| self.lies("there is no certificate"))?;
        let vouched = match &certificate.vouched[..] {
            [] => None,
            bytes => Some(EpochProof::from_bytes(bytes).map_err(|error| self.lies(error))?),
        };
        let certificate = Certificate::try_from(certificate).map_err(|error| self.lies(error))?;
        let bundle = Bundle::from_bytes(&answer.bundle).map_err(|error| self.lies(error))?;
        Ok((certificate, vouched, bundle))
    }

    /// What a validator of the beacon says of shards and validators.
    pub(crate) async fn beacon(&self) -> Result<GetBeaconResponse, Trouble> {
        let mut client = BeaconServiceClient::new(self.channel.clone());
        self.ask(client.get_beacon(within(GetBeaconRequest {})))
            .await
    }

    /// What a validator of the beacon has of who is to sit next in a shard, and the proof of it, or of its absence. Nothing of it is
    /// verified.
    pub(super) async fn drawn_seats(
        &self,
        shard: ShardId,
    ) -> Result<(Certificate, Option<Vec<u8>>, StateProof), Trouble> {
        let mut client = BeaconServiceClient::new(self.channel.clone());
        let request = GetDrawnSeatsRequest { shard: shard.0 };
        let answer = self.ask(client.get_drawn_seats(within(request))).await?;
        let certificate = answer.certificate.as_ref();
        let certificate = certificate.ok_or_else(|| self.lies("there is no certificate"))?;
        let certificate = Certificate::try_from(certificate).map_err(|error| self.lies(error))?;
        let proof = StateProof::from_bytes(&answer.proof).map_err(|error| self.lies(error))?;
        Ok((certificate, answer.seats.map(Into::into), proof))
    }

    /// The proof that a shard has stopped, if the beacon's validator has one. It is not verified.
    pub(super) async fn stop(&self, shard: ShardId) -> Result<Option<StopProof>, Trouble> {
        let mut client = BeaconServiceClient::new(self.channel.clone());
        let request = GetStopRequest { shard: shard.0 };
        let answer = self.ask(client.get_stop(within(request))).await?;
        let proof = Some(answer.proof).filter(|proof| !proof.is_empty());
        let proof = proof.map(|proof| StopProof::from_bytes(&proof)).transpose();
        proof.map_err(|error| self.lies(error))
    }

    /// A piece of what the beacon's chain has of a lost shard's next committee.
    pub(crate) async fn piece(
        &self,
        shard: ShardId,
        number: u32,
    ) -> Result<Option<Vec<u8>>, Trouble> {
        let mut client = BeaconServiceClient::new(self.channel.clone());
        let shard = shard.0;
        let request = GetPieceRequest { shard, number };
        let answer = self.ask(client.get_piece(within(request))).await?;
        Ok(Some(answer.piece.to_vec()).filter(|piece| !piece.is_empty()))
    }

    /// Submits what is a transaction there. It may still come to nothing.
    pub(crate) async fn submit(&self, transaction: Vec<u8>) -> Result<(), Trouble> {
        let mut client = SubmitServiceClient::new(self.channel.clone());
        let request = SubmitTransactionRequest {
            transaction: transaction.into(),
            ..SubmitTransactionRequest::default()
        };
        self.ask(client.submit_transaction(within(request))).await?;
        Ok(())
    }

    async fn ask<T>(
        &self,
        call: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<T, Trouble> {
        let endpoint = || self.endpoint.clone();
        match timeout(ANSWER, call).await {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) => Err(Trouble::Status {
                endpoint: endpoint(),
                status: Box::new(status),
            }),
            Err(_) => Err(Trouble::Late {
                endpoint: endpoint(),
            }),
        }
    }

    /// The trouble with an answer that cannot be right.
    pub(super) fn lies(&self, why: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Trouble {
        Trouble::False {
            endpoint: self.endpoint.clone(),
            why: why.into(),
        }
    }
}

/// A request that tells how long its answer is waited for.
fn within<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(ANSWER);
    request
}
