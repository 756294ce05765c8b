//! Calls to a validator's API.

use std::io;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_files::address::{SOCKET, check_url};
use quorate_node::net::Connector;
use quorate_rpc::admin::v1::admin_service_client::AdminServiceClient;
use quorate_rpc::admin::v1::ceremony_service_client::CeremonyServiceClient;
use quorate_rpc::beacon::v1::beacon_service_client::BeaconServiceClient;
use quorate_rpc::common::v1::ServiceInfo;
use quorate_rpc::crossing::v1::cross_shard_service_client::CrossShardServiceClient;
use quorate_rpc::crossing::v1::{GetChannelsRequest, GetChannelsResponse};
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;
use quorate_rpc::ledger::v1::{
    GetAccountRequest, GetAccountResponse, GetCertificateRequest, GetProofRequest,
    GetRandomnessRequest, GetRandomnessResponse, GetServiceInfoRequest,
};
use quorate_rpc::submit::v1::GetOutcomeRequest;
use quorate_rpc::submit::v1::get_outcome_response::Status as Known;
use quorate_rpc::submit::v1::submit_service_client::SubmitServiceClient;
use quorate_rpc::types::v1::{Certificate, TransactionOutcome};
use quorate_rpc::{ErrorReason, OUTCOME_BYTES_MAX, reason_of, rejection_of, retry_after_of};
use quorate_types::{AccountId, Height, RandomRound, RejectCode, TransactionId};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};

use crate::failure::{Failure, Kind, OrFail};
use crate::tls;

/// The validator that commands ask unless they are given another.
pub const ENDPOINT: &str = "http://127.0.0.1:7100";
/// How long a call may take.
pub const DEADLINE: Duration = Duration::from_secs(10);
/// What the transport says here when nothing has come in time.
const TIMED_OUT: &str = "Timeout expired";
/// For whoever may have taken one port of a validator for another.
const LISTENERS: &str =
    "Clients ask at `listen.public` of its validator.toml, operators at `listen.admin`";
/// How long connecting may take, over all addresses of a name.
const CONNECT: Duration = Duration::from_secs(10);

/// A connection to one listener.
#[derive(Clone)]
pub struct Client {
    endpoint: String,
    channel: Channel,
}

impl Client {
    /// Connects to `http://HOST:PORT`, `https://HOST` behind TLS, or `unix:PATH`.
    pub async fn connect(endpoint: &str) -> Result<Self, Failure> {
        let flags = "--endpoint URL, or --admin URL for operators' commands";
        Self::connect_by(endpoint, flags).await
    }

    /// The same, where other flags name the listener: a failure points to those.
    pub async fn connect_by(endpoint: &str, flags: &str) -> Result<Self, Failure> {
        let secured = endpoint.starts_with("https:");
        let failed = |error: tonic::transport::Error| {
            let more = if secured {
                "; --ca FILE names who signed its certificate, if the system does not know them"
            } else {
                ""
            };
            let error = anyhow!(error);
            let cause = error.root_cause().downcast_ref::<io::Error>();
            let is_closed = cause.is_some_and(|it| it.kind() == io::ErrorKind::PermissionDenied);
            let advice = match is_closed && endpoint.starts_with(SOCKET) {
                true => "run the command as the validator's user, or as root".to_owned(),
                false => format!("is a validator listening there? ({flags}{more})"),
            };
            let error = error.context(format!("cannot reach {endpoint}: {advice}"));
            Failure::new(Kind::Endpoint, error)
        };
        // Commands that need no validator never look at what the environment says of one.
        let url = listener(endpoint)
            .map_err(|reason| anyhow!("invalid endpoint '{endpoint}': {reason}"))
            .or_fail(Kind::Usage)?;
        let channel = if let Some(path) = url.strip_prefix(SOCKET) {
            // The URI serves as the HTTP/2 authority only.
            let target = Endpoint::from_static("http://operator.quorate.internal");
            Connector::socket(path.into()).connect(&target).await
        } else {
            let target = Endpoint::from_shared(url).map_err(failed)?;
            let mut target = target.connect_timeout(CONNECT);
            if secured {
                target = tls::secured(target).or_fail(Kind::File)?;
            }
            Connector::tcp().connect(&target).await
        };
        let channel = channel.map_err(failed)?;
        Ok(Self {
            endpoint: endpoint.to_owned(),
            channel,
        })
    }

    /// Another connection to the same listener.
    pub async fn again(&self) -> Result<Self, Failure> {
        Self::connect(&self.endpoint).await
    }

    /// Where it is connected to.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// For services of its own.
    pub fn channel(&self) -> Channel {
        self.channel.clone()
    }

    /// Headers, certificates and accounts.
    pub fn ledger(&self) -> LedgerServiceClient {
        LedgerServiceClient::new(self.channel.clone())
    }

    /// Takes transactions.
    pub fn submit(&self) -> SubmitServiceClient {
        SubmitServiceClient::new(self.channel.clone()).max_decoding_message_size(OUTCOME_BYTES_MAX)
    }

    /// What passes between shards.
    pub fn crossing(&self) -> CrossShardServiceClient {
        CrossShardServiceClient::new(self.channel.clone())
    }

    /// The register and epochs of a network.
    pub fn beacon(&self) -> BeaconServiceClient {
        BeaconServiceClient::new(self.channel.clone())
    }

    /// What the validator's operator may ask and do.
    pub fn admin(&self) -> AdminServiceClient {
        AdminServiceClient::new(self.channel.clone())
    }

    /// A member of a key ceremony.
    pub fn ceremony(&self) -> CeremonyServiceClient {
        CeremonyServiceClient::new(self.channel.clone())
    }

    /// What the validator says of itself and its chain.
    pub async fn info(&self) -> Result<ServiceInfo, Failure> {
        let request = within(GetServiceInfoRequest {}, DEADLINE);
        let answer = self.ledger().get_service_info(request).await;
        let info = answer
            .map_err(|status| self.refused(&status))?
            .into_inner()
            .info;
        info.ok_or_else(|| self.incomplete("service info"))
    }

    /// The certificate of a height, or the newest one. Nothing of it is verified.
    pub async fn certificate(&self, height: Option<Height>) -> Result<Certificate, Failure> {
        let request = GetCertificateRequest {
            height: height.map(|height| height.0),
        };
        let answer = self
            .ledger()
            .get_certificate(within(request, DEADLINE))
            .await;
        let certificate = answer
            .map_err(|status| self.refused(&status))?
            .into_inner()
            .certificate;
        certificate.ok_or_else(|| self.incomplete("certificate"))
    }

    /// How far the shard is with each other one. Nothing of it is verified.
    pub async fn channels(&self) -> Result<GetChannelsResponse, Failure> {
        let request = within(GetChannelsRequest {}, DEADLINE);
        let answer = self.crossing().get_channels(request).await;
        Ok(answer.map_err(|status| self.refused(&status))?.into_inner())
    }

    /// A round of randomness, or the newest one. Nothing of it is verified.
    pub async fn randomness(
        &self,
        round: Option<RandomRound>,
    ) -> Result<GetRandomnessResponse, Failure> {
        let request = GetRandomnessRequest {
            round: round.map(|round| round.0),
        };
        let answer = self
            .ledger()
            .get_randomness(within(request, DEADLINE))
            .await;
        Ok(answer.map_err(|status| self.refused(&status))?.into_inner())
    }

    /// What the validator knows of a transaction; `None` while it waits.
    pub async fn outcome(&self, id: TransactionId) -> Result<Option<TransactionOutcome>, Failure> {
        let request = GetOutcomeRequest {
            transaction_id: id.0.to_vec().into(),
        };
        let answer = self.submit().get_outcome(within(request, DEADLINE)).await;
        let answer = answer.map_err(|status| self.refused(&status))?;
        match answer.into_inner().status {
            Some(Known::Outcome(outcome)) => Ok(Some(outcome)),
            Some(Known::Pending(_)) => Ok(None),
            None => Err(self.incomplete("outcome")),
        }
    }

    /// A `.proof` file. Nothing of it is verified.
    pub async fn proof(&self, request: GetProofRequest) -> Result<Vec<u8>, Status> {
        // Receipts of a market may be long.
        let mut ledger = self.ledger().max_decoding_message_size(OUTCOME_BYTES_MAX);
        let answer = ledger.get_proof(within(request, DEADLINE)).await;
        Ok(answer?.into_inner().file.into())
    }

    /// An account at a height, or at the newest one. Nothing of it is verified.
    pub async fn account(
        &self,
        id: &AccountId,
        height: Option<Height>,
    ) -> Result<GetAccountResponse, Failure> {
        let request = GetAccountRequest {
            account_id: id.0.to_vec().into(),
            height: height.map(|height| height.0),
        };
        let answer = self.ledger().get_account(within(request, DEADLINE)).await;
        Ok(answer.map_err(|status| self.refused(&status))?.into_inner())
    }

    /// The failure for an error of a call.
    pub fn refused(&self, status: &Status) -> Failure {
        let reason = reason_of(status);
        let kind = match reason {
            Some(ErrorReason::TransactionRejected) => Kind::Rejected,
            _ => Kind::Endpoint,
        };
        let advice = match (reason, status.code()) {
            (Some(ErrorReason::HeightNotReached), _) => {
                "; nothing is certified there yet, try again later"
            }
            (Some(ErrorReason::HeightPruned | ErrorReason::CursorPruned), _) => {
                of_missing_height(status)
            }
            (Some(ErrorReason::RandomRoundNotReached), _) => {
                "; it is not due yet, or the chain is late: try again later"
            }
            (Some(ErrorReason::PoolFull | ErrorReason::NotReady), _) => "; try again in a moment",
            (Some(ErrorReason::NoLedger), _) => "; is this the endpoint of the right shard?",
            (Some(ErrorReason::TransactionUnknown), _) => {
                "; check the id, and that this is the payer's shard. It may have happened all the same: do not pay anew"
            }
            (Some(ErrorReason::CeremonyIncomplete), _) => {
                "; `quorate ceremony explain` says what it waits for"
            }
            (None, _) if is_late(status) => "; it may be busy: try again, or ask another validator",
            // The listener for peers hangs up on clients, which the transport tells in several ways.
            (
                None,
                Code::Unavailable
                | Code::DeadlineExceeded
                | Code::Unknown
                | Code::Internal
                | Code::Cancelled,
            ) => &format!(
                "; is the validator still running, and is this the right port? {LISTENERS}. Behind TLS its address begins with https://"
            ),
            (Some(ErrorReason::UnknownCall), _) | (None, Code::Unimplemented) => &format!(
                "; is this the right listener, of a validator of the right chain, and is its program as new as this one? {LISTENERS}"
            ),
            _ => "",
        };
        let name = match reason {
            Some(reason) => {
                let name = reason.as_str_name();
                name.trim_start_matches("ERROR_REASON_").to_owned()
            }
            None if is_late(status) => "nothing in time".to_owned(),
            None => format!("{:?}", status.code()),
        };
        let code = rejection_of(status).map(|code| format!(" {}", cited(code)));
        let code = code.unwrap_or_default();
        let story = match status.message() {
            "" | TIMED_OUT => format!("{name}{advice}"),
            message => format!("{name}: {message}{code}{advice}"),
        };
        Failure::new(kind, anyhow!("{} answers {story}", self.endpoint))
    }

    /// The failure for an answer that lacks something.
    pub fn incomplete(&self, what: &'static str) -> Failure {
        let error = anyhow!("{} left the {what} out of its answer", self.endpoint);
        Failure::new(Kind::Endpoint, error)
    }
}

/// What to do about a height that a validator does not have.
fn of_missing_height(status: &Status) -> &'static str {
    match retry_after_of(status) {
        Some(_) => "; try again later, or ask another validator",
        None => "; ask for a newer height, or a validator that keeps more",
    }
}

/// Whether the transport gave up here, since nothing came in time.
fn is_late(status: &Status) -> bool {
    status.code() == Code::Cancelled && status.message() == TIMED_OUT
}

/// A rejection's name and number, by which the manual knows it.
pub fn cited(code: RejectCode) -> String {
    format!("({}, {})", code.name(), code.number())
}

/// Whether a validator said that it did not take a transaction. After any other error it may still happen.
pub fn was_refused(status: &Status) -> bool {
    matches!(
        reason_of(status),
        Some(
            ErrorReason::TransactionRejected
                | ErrorReason::InvalidField
                | ErrorReason::PoolFull
                | ErrorReason::Replaced
                | ErrorReason::TooManyStreams
                | ErrorReason::TooMuchTraffic
        )
    )
}

/// A validator's listener, or what stands before it.
pub fn listener(text: &str) -> Result<String, String> {
    let is_socket = text
        .strip_prefix(SOCKET)
        .is_some_and(|path| !path.is_empty());
    let usable = is_socket || check_url(text).is_ok();
    usable.then(|| text.to_owned()).ok_or_else(|| {
        "expected http://HOST:PORT, https://HOST behind TLS, or unix:PATH for operators".into()
    })
}

/// How many times as long as usual calls of this process may take.
static LENIENCE: AtomicU32 = AtomicU32::new(1);

/// Gives validators more time from now on: those that share a busy machine are slow, and not broken.
pub fn be_lenient() {
    LENIENCE.store(12, Ordering::Relaxed);
}

/// A request that tells the server how long the caller waits.
pub fn within<T>(message: T, deadline: Duration) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(deadline * LENIENCE.load(Ordering::Relaxed));
    request
}

/// A byte string of fixed length out of an answer.
pub fn array<const N: usize>(bytes: &[u8], what: &str) -> anyhow::Result<[u8; N]> {
    bytes
        .try_into()
        .with_context(|| format!("the answer's {what} has {} bytes, not {N}", bytes.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_not_fetched_yet_is_worth_another_try() {
        let pruned = || quorate_rpc::Fault::height_pruned(Height(7));
        let coming = pruned().not_fetched_yet(Height(7), Duration::from_secs(1));
        assert!(of_missing_height(&coming.into()).contains("try again"));
        assert!(of_missing_height(&pruned().into()).contains("a newer height"));
    }

    #[test]
    fn listeners_are_plain_or_behind_tls() {
        for good in [
            "http://127.0.0.1:7100",
            "http://[::1]:1/",
            "https://validator.example.net",
            "https://127.0.0.1:7443",
            "unix:/run/quorate/ada.sock",
        ] {
            assert_eq!(listener(good).as_deref(), Ok(good));
        }
        for wrong in [
            "",
            "127.0.0.1:7100",
            "http://host",
            "https://host/api",
            "ftp://host:1",
            "unix:",
        ] {
            assert!(listener(wrong).is_err(), "{wrong}");
        }
    }
}
