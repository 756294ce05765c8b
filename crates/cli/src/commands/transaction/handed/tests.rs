//! Against a validator that takes a transaction, and a line that brings no answer.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};

use clap::Parser;
use quorate_console::transaction::sign;
use quorate_crypto::IdentitySecret;
use quorate_rpc::Fault;
use quorate_rpc::submit::v1::submit_service_server::{SubmitService, SubmitServiceServer};
use quorate_rpc::submit::v1::{
    BatchSubmitTransactionsRequest, BatchSubmitTransactionsResponse, GetOutcomeRequest,
    GetOutcomeResponse, Pending, SubmitTransactionResponse, get_outcome_response,
};
use quorate_types::{AccountId, ChainId, Decode, Round, ShardId, Transaction};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response};

use super::*;
use crate::args::{Cli, Command, TransactionCommand};

/// How a submission ends.
#[derive(Clone, Copy, Debug)]
enum Ends {
    /// The network stands still.
    Waiting,
    /// The answer gets lost.
    Broken,
    Full,
    /// Its committee is not the shard's any more.
    Replaced,
    /// Accounts have a price.
    Priced,
    /// It says that all is done, and has no certificate.
    Hasty,
    /// The first time it lacks the transaction before.
    Behind,
}

/// With whether it has been asked.
struct Fake(Ends, AtomicBool);

#[tonic::async_trait]
impl SubmitService for Fake {
    async fn submit_transaction(
        &self,
        request: Request<SubmitTransactionRequest>,
    ) -> Result<Response<SubmitTransactionResponse>, Status> {
        let signed = SignedTransaction::from_bytes(&request.into_inner().transaction);
        Err(match self.0 {
            Ends::Waiting => Fault::wait_timeout(&signed.unwrap().id()).into(),
            Ends::Broken => Status::unknown("transport error"),
            Ends::Behind if !self.1.swap(true, Ordering::Relaxed) => {
                Fault::rejected(RejectCode::BadSequence).into()
            }
            Ends::Hasty | Ends::Behind => {
                return Ok(Response::new(SubmitTransactionResponse {
                    outcome: Some(TransactionOutcome::default()),
                    ..SubmitTransactionResponse::default()
                }));
            }
            Ends::Full => Fault::pool_full(Duration::ZERO).into(),
            Ends::Replaced => Fault::replaced().into(),
            Ends::Priced => Fault::rejected(RejectCode::InsufficientFree).into(),
        })
    }

    async fn batch_submit_transactions(
        &self,
        _: Request<BatchSubmitTransactionsRequest>,
    ) -> Result<Response<BatchSubmitTransactionsResponse>, Status> {
        Err(Status::unimplemented("not needed"))
    }

    async fn get_outcome(
        &self,
        _: Request<GetOutcomeRequest>,
    ) -> Result<Response<GetOutcomeResponse>, Status> {
        let status = get_outcome_response::Status::Pending(Pending { head_height: None });
        Ok(Response::new(GetOutcomeResponse {
            status: Some(status),
        }))
    }
}

/// What is said of transaction 7 of lane 2, and its id.
async fn hand_in(ends: Ends, wait: &str) -> (Result<Option<TransactionOutcome>, Failure>, String) {
    with_handed(ends, wait, async |handed| handed.outcome().await).await
}

async fn with_handed<T>(
    ends: Ends,
    wait: &str,
    then: impl AsyncFnOnce(&Handed<'_>) -> T,
) -> (T, String) {
    let incoming = TcpIncoming::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).unwrap();
    let endpoint = format!("http://{}", incoming.local_addr().unwrap());
    let service = SubmitServiceServer::new(Fake(ends, AtomicBool::new(false)));
    tokio::spawn(
        Server::builder()
            .add_service(service)
            .serve_with_incoming(incoming),
    );
    let line = [
        "quorate",
        "tx",
        "create-account",
        "--from-key",
        "x",
        "--wait",
    ];
    let line = line.into_iter().chain(wait.split(' '));
    let Command::Tx(TransactionCommand::CreateAccount { signing, .. }) =
        Cli::parse_from(line).command
    else {
        panic!("the line says so");
    };
    let owner = IdentitySecret::from_bytes(&[5; 32]);
    let account = AccountId::derive(&owner.public(), 0);
    let body = Body::CreateAccount {
        owner: owner.public(),
        sub: 0,
    };
    let signed = sign(
        &owner,
        Transaction {
            chain: ChainId([1; 32]),
            shard: ShardId(0),
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane: 2,
            sequence: 7,
            valid_until_round: Round(u64::MAX),
            max_fee: 0,
        },
    );
    let client = Client::connect(&endpoint).await.unwrap();
    let handed = Handed {
        client: &client,
        signed: &Signed::new(account, &signed),
        signing: &signing,
    };
    (then(&handed).await, signed.id().to_hex())
}

#[tokio::test]
async fn what_may_still_happen_is_named_with_the_commands_that_help() {
    let (outcome, id) = hand_in(Ends::Waiting, "certified").await;
    let failure = outcome.expect_err("nothing came of it");
    assert_eq!(failure.kind(), Kind::InDoubt);
    let told = failure.to_string();
    for part in [
        &format!("transaction {id} of account "),
        "lane 2, sequence 7",
        "may still happen",
        &format!("quorate tx show {id} --endpoint http://127.0.0.1:"),
        " --sequence 7",
    ] {
        assert!(told.contains(part), "{part} is missing in {told}");
    }
    let facts = &failure.json().unwrap()["error"];
    let place = [&facts["transaction"], &facts["lane"], &facts["sequence"]];
    assert_eq!(json!(place), json!([id, 2, 7]));
    assert!(facts["rejected"].is_null(), "{facts}");
}

#[tokio::test]
async fn a_receipt_that_a_liar_can_bring_about_leaves_a_payment_in_doubt() {
    for (code, kind) in [
        (RejectCode::BadSignature, Kind::InDoubt),
        (RejectCode::FalseBlock, Kind::InDoubt),
        (RejectCode::KeyScope, Kind::InDoubt),
        (RejectCode::BadEncoding, Kind::InDoubt),
        (RejectCode::BadSequence, Kind::InDoubt),
        (RejectCode::InsufficientFree, Kind::Rejected),
    ] {
        let rejected = async |handed: &Handed<'_>| handed.rejected(9, code);
        let (failure, _) = with_handed(Ends::Full, "certified", rejected).await;
        assert_eq!(failure.kind(), kind, "{failure}");
        let told = failure.to_string();
        assert_eq!(failure.json().unwrap()["error"]["rejected"], code.name());
        assert_eq!(
            told.contains("--sequence 7"),
            kind == Kind::InDoubt,
            "{told}"
        );
    }
}

#[tokio::test]
async fn a_broken_line_is_no_answer() {
    let (outcome, _) = hand_in(Ends::Broken, "accepted").await;
    assert!(outcome.unwrap().is_none(), "the validator has it");
}

#[tokio::test]
async fn only_a_number_that_was_counted_is_offered_again() {
    let (outcome, _) = hand_in(Ends::Behind, "committed --sequence 7").await;
    assert!(outcome.unwrap().is_some());
    let (outcome, _) = hand_in(Ends::Behind, "committed").await;
    let failure = outcome.expect_err("the number was read there");
    assert!(failure.to_string().contains("still pending"), "{failure}");
}

#[tokio::test]
async fn what_was_refused_is_not_in_doubt() {
    for ends in [Ends::Full, Ends::Replaced] {
        let (outcome, _) = hand_in(ends, "certified").await;
        let failure = outcome.expect_err("it was not taken");
        assert_eq!(failure.kind(), Kind::Endpoint, "{failure}");
        assert!(
            !failure.to_string().contains("may still happen"),
            "{failure}"
        );
    }
}

#[tokio::test]
async fn who_cannot_pay_for_an_account_learns_who_opens_it() {
    let (outcome, _) = hand_in(Ends::Priced, "certified").await;
    let failure = outcome.expect_err("it costs something");
    assert_eq!(failure.kind(), Kind::Rejected);
    let owner = IdentitySecret::from_bytes(&[5; 32]).public();
    let payee = Payee { owner, sub: 0 };
    let command = format!("quorate tx transfer --from-key KEYSTORE --to-new {payee} ");
    assert!(failure.to_string().contains(&command), "{failure}");
}

#[tokio::test]
async fn an_answer_without_the_certificate_that_was_asked_for_is_no_success() {
    let (outcome, _) = hand_in(Ends::Hasty, "certified").await;
    assert_eq!(outcome.unwrap_err().kind(), Kind::InDoubt);
    let (outcome, _) = hand_in(Ends::Hasty, "committed").await;
    assert!(outcome.unwrap().is_some());
}
