//! A transaction that was handed in. Until somebody proves what became of it, it may happen, whatever else fails; so each failure
//! names it and says how to find out.

use std::ffi::OsStr;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use anyhow::anyhow;
use quorate_console::client::{Client, DEADLINE, cited, was_refused, within};
use quorate_console::failure::{Failure, Kind};
use quorate_console::shell;
use quorate_console::tell;
use quorate_light::Payee;
use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_rpc::types::v1::TransactionOutcome;
use quorate_rpc::{ErrorReason, reason_of, rejection_of};
use quorate_types::{
    AccountId, Body, Encode, IdentityKey, RejectCode, SignedTransaction, TransactionId,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use crate::args::{SigningArgs, Wait};

/// How long to wait for a certificate.
const WAIT: Duration = Duration::from_secs(30);
/// How long to wait in silence.
const PATIENCE: Duration = Duration::from_secs(3);
/// Pause before a validator is asked again, after the line to it broke.
const PAUSE: Duration = Duration::from_millis(500);
/// How long a validator in step may lack the transaction before this one, which went to another validator or is on its way.
const MOMENT: Duration = Duration::from_secs(2);
/// Pause before it is offered the same number again.
const EARLY_PAUSE: Duration = Duration::from_millis(100);

/// What an account's owner has signed, with its place in the account's sequences: it happens there once at most.
pub(crate) struct Signed {
    pub(crate) id: TransactionId,
    pub(crate) bytes: Vec<u8>,
    pub(crate) account: AccountId,
    pub(crate) lane: u16,
    pub(crate) sequence: u64,
    /// Owner and number of the account that it opens for itself.
    pub(crate) opens: Option<(IdentityKey, u32)>,
    /// Whether it is a market's operation, and no transaction.
    pub(crate) is_operation: bool,
}

impl Signed {
    /// A transaction that the owner of `account` signed.
    pub(super) fn new(account: AccountId, signed: &SignedTransaction) -> Self {
        let transaction = &signed.transaction;
        Self {
            id: signed.id(),
            bytes: signed.to_bytes(),
            account,
            lane: transaction.lane,
            sequence: transaction.sequence,
            opens: match transaction.body {
                Body::CreateAccount { owner, sub } => Some((owner, sub)),
                _ => None,
            },
            is_operation: false,
        }
    }

    /// What programs are told of it where a command fails: enough to ask for it, and to hand in the same one again.
    pub(super) fn facts(&self, rejected: Option<RejectCode>) -> Value {
        json!({
            "transaction": self.id.to_hex(),
            "account": self.account.to_hex(),
            "lane": self.lane,
            "sequence": self.sequence,
            "rejected": rejected.map(RejectCode::name),
        })
    }
}

pub(crate) struct Handed<'a> {
    pub(crate) client: &'a Client,
    pub(crate) signed: &'a Signed,
    pub(crate) signing: &'a SigningArgs,
}

impl Handed<'_> {
    /// Hands it in, and waits as far as is wanted: what became of it by then.
    pub(super) async fn outcome(&self) -> Result<Option<TransactionOutcome>, Failure> {
        let status = match self.offer().await {
            Ok(outcome) => {
                if self.is_enough(outcome.as_ref()) {
                    return Ok(outcome);
                }
                let missing = outcome.map_or("outcome", |_| "certificate");
                return Err(self.in_doubt(self.client.incomplete(missing)));
            }
            Err(status) => status,
        };
        if was_refused(&status) {
            return Err(self.refused(&status));
        }
        // Whoever answers with a reason has said all that it knows, unless it is only between two terms.
        if matches!(reason_of(&status), None | Some(ErrorReason::ShuttingDown))
            && let Some(outcome) = self.ask_again().await
        {
            return Ok(outcome);
        }
        Err(self.in_doubt(self.client.refused(&status)))
    }

    /// The validator's last answer. A number that the user has counted may be right and come too early, so it is offered again for a
    /// moment, which begins when the validator has caught up: before, numbers that are used may pass for the next one.
    async fn offer(&self) -> Result<Option<TransactionOutcome>, Status> {
        let mut answer = self.answer().await;
        let start = Instant::now();
        let (mut end, mut is_told) = (start + MOMENT, false);
        while self.signing.sequence.is_some()
            && answer.as_ref().err().and_then(rejection_of) == Some(RejectCode::BadSequence)
            && Instant::now() < end
        {
            sleep(EARLY_PAUSE).await;
            if self.client.info().await.is_ok_and(|info| info.catching_up) {
                end = (Instant::now() + MOMENT).min(start + WAIT);
                if start.elapsed() > PATIENCE && !std::mem::replace(&mut is_told, true) {
                    let (endpoint, sequence) = (self.client.endpoint(), self.signed.sequence);
                    tell!(
                        "number {sequence} is offered again when {endpoint} has caught up with the chain..."
                    );
                }
            } else {
                answer = self.answer().await;
            }
        }
        answer
    }

    /// Hands it in once.
    async fn answer(&self) -> Result<Option<TransactionOutcome>, Status> {
        let (wait, awaited) = match self.signing.wait {
            Wait::Accepted => (WaitFor::Accepted, "an answer about"),
            Wait::Committed => (WaitFor::Committed, "the execution of"),
            Wait::Certified => (WaitFor::Certified, "the certificate of"),
        };
        let mut service = self.client.submit();
        let mut answer = pin!(service.submit_transaction(within(self.request(wait), WAIT)));
        let answer = match timeout(PATIENCE, &mut answer).await {
            Ok(answer) => answer,
            Err(_) => {
                let Signed { id, sequence, .. } = self.signed;
                tell!("waiting for {awaited} transaction {id}, sequence {sequence}...");
                answer.await
            }
        };
        Ok(answer?.into_inner().outcome)
    }

    fn request(&self, wait: WaitFor) -> SubmitTransactionRequest {
        SubmitTransactionRequest {
            transaction: self.signed.bytes.clone().into(),
            wait: wait.into(),
        }
    }

    /// Whether it is as far as is wanted.
    fn is_enough(&self, outcome: Option<&TransactionOutcome>) -> bool {
        match self.signing.wait {
            Wait::Accepted => true,
            Wait::Committed => outcome.is_some(),
            Wait::Certified => outcome.is_some_and(|it| it.certificate.is_some()),
        }
    }

    /// Asks over new lines for a while. `None`: nobody says that it is as far as is wanted.
    async fn ask_again(&self) -> Option<Option<TransactionOutcome>> {
        tell!("the line broke; asking again...");
        let end = Instant::now() + WAIT;
        while Instant::now() < end {
            sleep(PAUSE).await;
            let Ok(client) = self.client.again().await else {
                continue;
            };
            let Ok(outcome) = client.outcome(self.signed.id).await else {
                // It may never have got there, and happens once at most. That it is refused now says nothing of the first time.
                let request = within(self.request(WaitFor::Accepted), DEADLINE);
                let _ = client.submit().submit_transaction(request).await;
                continue;
            };
            if self.is_enough(outcome.as_ref()) {
                return Some(outcome);
            }
        }
        None
    }

    /// The failure for a transaction that was not taken.
    fn refused(&self, status: &Status) -> Failure {
        let refused = self.client.refused(status);
        let code = rejection_of(status);
        let failure = match (code, self.signed.opens) {
            (Some(RejectCode::BadSequence), _) => self.misnumbered(refused),
            (Some(RejectCode::InsufficientFree), Some((owner, sub))) => {
                let story = "accounts cost something on this chain, and their owners have nothing there yet";
                refused.context(story).advise(format!(
                    "Whoever makes the first payment opens the account, and pays for it:\n  \
                     quorate tx transfer --from-key KEYSTORE --to-new {} --amount ATOMS",
                    Payee { owner, sub }
                ))
            }
            (Some(RejectCode::ChannelFull), _) => {
                let advice = "This tells which shard it is, and why, given a validator of each:\n  \
                              quorate shard status --shard 1=URL --shard 2=URL ...";
                refused.advise(advice.into())
            }
            _ => refused,
        };
        failure.with_facts(self.signed.facts(code))
    }

    /// The failure for a transaction whose number was refused.
    fn misnumbered(&self, refused: Failure) -> Failure {
        let Signed {
            account,
            lane,
            sequence,
            ..
        } = self.signed;
        if self.signing.sequence.is_some() {
            return refused.context(format!(
                "number {sequence} of lane {lane} is not the account's next one. If it is lower, a transaction with that number was \
                 executed: nothing was paid again. If it is higher, this validator lacks one before it. `quorate account show {account}` has the next number"
            ));
        }
        // The number is right by the certified state, so the lane is ahead of it.
        Failure::new(
            Kind::Rejected,
            anyhow!(
                "another transaction of this account is still pending at sequence {sequence}: if it is this payment, sent a moment ago, \
                 do not send it again. Otherwise wait until it is certified, or use --sequence {} (higher if several are pending) or \
                 another --lane",
                sequence.saturating_add(1)
            ),
        )
    }

    /// The failure for a receipt with this code.
    pub(super) fn rejected(&self, height: u64, code: RejectCode) -> Failure {
        let failure = rejected(&self.signed.id, height, code);
        let failure = if may_be_of_a_copy(code, self.signed.is_operation) {
            self.in_doubt(failure)
        } else {
            failure
        };
        failure.with_facts(self.signed.facts(Some(code)))
    }

    /// The same failure of somebody who must learn that the transaction may happen all the same.
    pub(super) fn in_doubt(&self, failure: Failure) -> Failure {
        let Signed {
            id,
            account,
            lane,
            sequence,
            ..
        } = self.signed;
        let story = format!(
            "transaction {id} of account {account}, lane {lane}, sequence {sequence}, was handed in and may still happen"
        );
        let genesis = self.signing.trust.genesis.as_deref();
        let show = show_command(&id.to_hex(), self.client.endpoint(), genesis);
        let failure = failure.in_doubt(story).with_facts(self.signed.facts(None));
        failure.advise(format!(
            "What became of it:\n  {show}\nTo hand in the same one again, which happens once at most:\n  {}",
            self.repeat_command()
        ))
    }

    /// The command that is running, with the number that makes it the same transaction.
    pub(super) fn repeat_command(&self) -> String {
        let mut words: Vec<_> = std::env::args_os().skip(1).collect();
        if self.signing.sequence.is_none() {
            let sequence = self.signed.sequence.to_string();
            words.extend(["--sequence".into(), sequence.into()]);
        }
        shell::command(words)
    }
}

/// Whether what has a receipt with this code may happen all the same. A transaction's id is also that of its bare bytes, and of a copy
/// that names another key; an operation's is not. Any can be ordered too early, or twice.
pub(super) const fn may_be_of_a_copy(code: RejectCode, is_operation: bool) -> bool {
    match code {
        RejectCode::KeyScope | RejectCode::BadEncoding => !is_operation,
        RejectCode::BadSequence | RejectCode::BadSignature | RejectCode::FalseBlock => true,
        _ => false,
    }
}

/// What a receipt with this code says. An id covers no signature, so a lying validator can order a spoilt copy, which uses up no number.
pub(super) fn rejected(id: &TransactionId, height: u64, code: RejectCode) -> Failure {
    let cited = cited(code);
    let error = anyhow!("transaction {id} was rejected at height {height}: {code} {cited}");
    if !matches!(code, RejectCode::BadSignature | RejectCode::FalseBlock) {
        return Failure::new(Kind::Rejected, error);
    }
    let advice = "That may have been a lying validator's copy of it. The transaction itself may still happen: hand in the same one again.";
    Failure::new(Kind::InDoubt, error).advise(advice.to_owned())
}

fn show_command(id: &str, endpoint: &str, genesis: Option<&Path>) -> String {
    let words = ["tx", "show", id, "--endpoint", endpoint].map(OsStr::new);
    let genesis = genesis.map(|file| [OsStr::new("--genesis"), file.as_os_str()]);
    shell::command(words.into_iter().chain(genesis.into_iter().flatten()))
}

#[cfg(test)]
mod tests;
