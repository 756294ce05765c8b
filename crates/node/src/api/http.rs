//! `.proof` files over plain HTTP, for browsers, which cannot speak gRPC.
//!
//! ```text
//! /proof/finality[/HEIGHT]   /proof/account/ID[?height=HEIGHT]   /proof/receipt/TRANSACTION   /proof/key/SHARD
//! ```
//!
//! Nothing can be changed here, and what is served proves itself, so pages of any origin may read it.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bytes::Bytes;
use quorate_rpc::ledger::v1::GetProofRequest;
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_rpc::{Fault, retry_after_of};
use tokio::time::timeout;
use tonic::{Code, Status};

use super::proof::prove;
use super::source::LedgerView;

/// Whoever answers `LedgerService.GetProof`.
pub trait ProofSource: Send + Sync + 'static {
    /// The file that was asked for.
    fn proof(&self, request: GetProofRequest)
    -> impl Future<Output = Result<Bytes, Status>> + Send;
}

/// A validator's own answers.
pub(super) struct OwnProofs<V>(pub(super) Arc<V>);

impl<V: LedgerView> ProofSource for OwnProofs<V> {
    async fn proof(&self, request: GetProofRequest) -> Result<Bytes, Status> {
        Ok(prove(&*self.0, request).await?.into())
    }
}

/// The routes below `/proof`.
pub fn proof_routes<S: ProofSource>(source: Arc<S>) -> Router {
    Router::new()
        .route("/proof/{*subject}", get(answer::<S>))
        .with_state(source)
}

async fn answer<S: ProofSource>(State(source): State<Arc<S>>, uri: Uri) -> Response {
    let asked = uri.path().strip_prefix("/proof/").unwrap_or_default();
    let (status, kind, body) = match asked_for(asked, uri.query()) {
        None => {
            let problem = "ask for finality[/HEIGHT], account/ID[?height=HEIGHT], receipt/TRANSACTION or key/SHARD; \
                           an id has 64 hexadecimal digits, without 0x, and is no payee: the packages' `readPayee` and `read_payee` give a payee's id\n";
            (StatusCode::BAD_REQUEST, TEXT, problem.into())
        }
        Some(request) => match in_time(source.proof(request)).await {
            Ok(file) => (StatusCode::OK, "application/octet-stream", file),
            Err(status) => (
                http_status(&status),
                TEXT,
                format!("{}\n", status.message()).into(),
            ),
        },
    };
    let headers = [
        (CONTENT_TYPE, kind),
        (CACHE_CONTROL, "no-store"),
        (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (status, headers, body).into_response()
}

async fn in_time(answer: impl Future<Output = Result<Bytes, Status>>) -> Result<Bytes, Status> {
    let answer = timeout(TIME_MAX, answer).await;
    answer.unwrap_or_else(|_| Err(Fault::deadline().into()))
}

/// Longest time to an answer.
const TIME_MAX: Duration = Duration::from_secs(40);
const TEXT: &str = "text/plain; charset=utf-8";

/// What a path below `/proof/` asks for.
fn asked_for(path: &str, query: Option<&str>) -> Option<GetProofRequest> {
    let height = match query {
        None => None,
        Some(query) => Some(query.strip_prefix("height=")?.parse().ok()?),
    };
    let id = |text: &str| {
        let bytes = hex::decode(text).ok().filter(|bytes| bytes.len() == 32);
        bytes.map(Bytes::from)
    };
    let parts: Vec<&str> = path.split('/').collect();
    let (subject, height) = match (&parts[..], height) {
        (["finality"], None) => (None, None),
        (["finality", height], None) => (None, Some(height.parse().ok()?)),
        (["account", account], height) => (Some(Subject::AccountId(id(account)?)), height),
        (["receipt", receipt], None) => (Some(Subject::TransactionId(id(receipt)?)), None),
        (["key", shard], None) => (Some(Subject::ShardKey(shard.parse().ok()?)), None),
        _ => return None,
    };
    Some(GetProofRequest { subject, height })
}

/// 404 for what is not there, or not kept any more; 503 for what may be there in a moment.
pub(super) fn http_status(status: &Status) -> StatusCode {
    match status.code() {
        Code::OutOfRange if retry_after_of(status).is_some() => StatusCode::SERVICE_UNAVAILABLE,
        Code::InvalidArgument => StatusCode::BAD_REQUEST,
        Code::NotFound | Code::OutOfRange | Code::FailedPrecondition | Code::Unimplemented => {
            StatusCode::NOT_FOUND
        }
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_ask_for_one_thing_each() {
        let id = "0a".repeat(32);
        let bytes = Bytes::from(vec![10; 32]);
        let asked = |subject, height| Some(GetProofRequest { subject, height });
        let account = Some(Subject::AccountId(bytes.clone()));
        for (path, query, expected) in [
            ("finality".to_owned(), None, asked(None, None)),
            ("finality/12".to_owned(), None, asked(None, Some(12))),
            (format!("account/{id}"), None, asked(account.clone(), None)),
            (
                format!("account/{id}"),
                Some("height=7"),
                asked(account, Some(7)),
            ),
            (
                format!("receipt/{id}"),
                None,
                asked(Some(Subject::TransactionId(bytes)), None),
            ),
            (
                "key/2".to_owned(),
                None,
                asked(Some(Subject::ShardKey(2)), None),
            ),
            (String::new(), None, None),
            ("finality/".to_owned(), None, None),
            ("finality/-1".to_owned(), None, None),
            ("finality/1/2".to_owned(), None, None),
            ("finality".to_owned(), Some("height=1"), None),
            (format!("account/{}", &id[2..]), None, None),
            (format!("account/{id}"), Some("at=7"), None),
            ("key/x".to_owned(), None, None),
        ] {
            assert_eq!(asked_for(&path, query), expected, "{path}?{query:?}");
        }
    }
}
