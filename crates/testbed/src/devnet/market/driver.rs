//! Drives the validators' market: a copy of it says what comes next, the validators order that, and the copy follows them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, anyhow};
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output::grouped;
use quorate_console::trust::unverified;
use quorate_light::VerifiedHeader;
use quorate_rpc::submit::v1::submit_result::Result as Verdict;
use quorate_rpc::submit::v1::{
    BatchSubmitTransactionsRequest, GetOutcomeRequest, get_outcome_response::Status,
};
use quorate_rpc::types::v1::TransactionOutcome;
use quorate_settlement::log::Recorder;
use quorate_settlement::synthetic::Generator;
use quorate_settlement::{Applied, Context, SignedOperation};
use quorate_types::{Decode, Encode, Hash32, Height, MerkleProof, Outcome, Receipt, RejectCode};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::devnet::chain::{Chain, PATIENCE};
use crate::settle::watch::Watch;

/// Most operations between two looks at the market.
const STEP: usize = 60;
/// How often to ask again what became of an operation.
const POLL: std::time::Duration = std::time::Duration::from_millis(20);

/// What one height ordered: operations and their receipts, by position.
type Ordered = BTreeMap<u64, (SignedOperation, Receipt)>;

pub(super) struct Driver<'a> {
    generator: Generator,
    /// The copy of the market, and its log.
    pub(super) recorder: Recorder,
    pub(super) watch: Watch,
    chain: Chain<'a>,
    clients: &'a [Client],
    steps: usize,
    /// Operations that validators took into their pools, all of them ordered.
    pub(super) accepted: u64,
    /// Ids of all that was handed in: what nobody signs can be the same in two steps, and one receipt is found for an id.
    known: BTreeSet<Hash32>,
    /// What they refused before, by reason.
    pub(super) refused: BTreeMap<String, u64>,
    /// The last header that the copy has followed.
    head: Option<VerifiedHeader>,
}

impl<'a> Driver<'a> {
    pub(super) fn new(
        generator: Generator,
        recorder: Recorder,
        chain: Chain<'a>,
        clients: &'a [Client],
    ) -> Self {
        Self {
            generator,
            recorder,
            watch: Watch::default(),
            chain,
            clients,
            steps: 0,
            accepted: 0,
            known: BTreeSet::new(),
            refused: BTreeMap::new(),
            head: None,
        }
    }

    /// Follows headers that ordered nothing.
    pub(super) fn skip(&mut self, headers: Vec<VerifiedHeader>) -> Result<(), Failure> {
        headers
            .into_iter()
            .try_for_each(|header| self.follow(header, Ordered::new()))
    }

    /// The last header that the copy has followed.
    pub(super) fn head(&self) -> Result<VerifiedHeader, Failure> {
        let head = self.head.clone().context("nothing was certified");
        head.or_fail(Kind::NothingCommitted)
    }

    /// A line for whoever waits.
    pub(super) fn progress(&self, elapsed: std::time::Duration) -> String {
        let sample = self.watch.samples.last().copied().unwrap_or_default();
        let (price, total) = (sample.price.unwrap_or(0) / 100_000_000, &self.watch.total);
        format!(
            "{:4} s  {} operations  price {price}{}  must hold {} open {} must breach {}  {} calls {} liquidations {} defaults",
            elapsed.as_secs(),
            grouped(self.accepted),
            if sample.is_halted { " (halted)" } else { "" },
            sample.holds,
            sample.open,
            sample.breaches,
            total.calls,
            total.liquidations,
            total.defaults
        )
    }

    /// Looks at the copy, asks one validator for what comes next, waits until all of that is certified, and follows.
    pub(super) async fn step(&mut self) -> Result<(), Failure> {
        let clock = *self.recorder.market().clock();
        let context = Context {
            round: clock.round,
            now_ms: clock.now_ms,
            epoch: clock.epoch,
        };
        let operations = self.generator.next(self.recorder.market(), context, STEP);
        // One validator a step keeps the operations in their order; all get their turn.
        let client = self.clients[self.steps % self.clients.len()].clone();
        self.steps += 1;
        let accepted = self.submit(&client, operations).await?;
        // How many transactions are ordered would not tell how far to follow: validators order their own as well.
        let executed = executed(&client, accepted).await?;
        let last = executed.iter().map(|(outcome, _)| outcome.height).max();
        let headers = self.chain.until_height(Height(last.unwrap_or(0))).await?;
        let mut ordered = prove(&client, executed, &headers)?;
        for header in headers {
            let operations = ordered.remove(&header.header().height);
            self.follow(header, operations.unwrap_or_default())?;
        }
        self.watch.sample(self.recorder.market());
        Ok(())
    }

    /// Hands operations in. Gives those that were accepted, with their ids.
    async fn submit(
        &mut self,
        client: &Client,
        mut operations: Vec<SignedOperation>,
    ) -> Result<Vec<(bytes::Bytes, SignedOperation)>, Failure> {
        // What is asked for an account while the same waits is taken for that, and never ordered by itself.
        let mut asked = BTreeSet::new();
        operations.retain(|signed| {
            let body = &signed.operation.body;
            let is_new = |account| asked.insert((body.name(), account));
            body.asked_of().is_none_or(is_new) && self.known.insert(signed.operation.id())
        });
        if operations.is_empty() {
            return Ok(Vec::new());
        }
        let transactions = operations.iter().map(|signed| signed.to_bytes().into());
        let request = BatchSubmitTransactionsRequest {
            transactions: transactions.collect(),
        };
        let answer = client
            .submit()
            .batch_submit_transactions(within(request, DEADLINE))
            .await;
        let results = answer
            .map_err(|status| client.refused(&status))?
            .into_inner()
            .results;
        let mut accepted = Vec::new();
        for (signed, result) in operations.into_iter().zip(results) {
            match result.result {
                Some(Verdict::AcceptedTransactionId(id)) => accepted.push((id, signed)),
                Some(Verdict::Failure(failure)) => {
                    *self.refused.entry(failure.message).or_default() += 1;
                }
                None => return Err(client.incomplete("result of an operation")),
            }
        }
        self.accepted += u64::try_from(accepted.len()).unwrap_or(0);
        Ok(accepted)
    }

    /// Has the copy apply what a height ordered, and demands the results that the receipts prove.
    fn follow(&mut self, verified: VerifiedHeader, ordered: Ordered) -> Result<(), Failure> {
        let header = verified.header();
        let context = Context {
            round: header.leader_round,
            now_ms: header.timestamp_ms,
            epoch: header.epoch,
        };
        let (operations, receipts): (Vec<_>, Vec<_>) = ordered.into_values().unzip();
        let mut receipts = receipts.into_iter();
        let (watch, mut difference) = (&mut self.watch, None);
        self.recorder.block(context, operations, |signed, result| {
            watch.see(signed, result);
            let receipt = receipts.next();
            if receipt.is_none_or(|receipt| receipt.outcome != outcome_of(result)) {
                difference.get_or_insert(signed.operation.id());
            }
        });
        if let Some(id) = difference {
            let error = anyhow!(
                "operation {id} came to something else at height {} than in a copy of the market",
                header.height
            );
            return Err(Failure::new(Kind::Disagreement, error));
        }
        self.head = Some(verified);
        Ok(())
    }
}

/// What a receipt says of a result.
fn outcome_of(result: &Result<Applied, RejectCode>) -> Outcome {
    match result {
        Ok(applied) => Outcome::Market {
            deltas: applied.deltas.clone(),
            events: applied.events.clone(),
        },
        Err(code) => Outcome::Rejected { code: *code },
    }
}

/// Waits until a validator has executed all operations, and gives what it says became of them.
async fn executed(
    client: &Client,
    accepted: Vec<(bytes::Bytes, SignedOperation)>,
) -> Result<Vec<(TransactionOutcome, SignedOperation)>, Failure> {
    // The last one is executed last: the others need not be asked for again and again.
    if let Some((last, _)) = accepted.last() {
        outcome(client, last.clone()).await?;
    }
    let mut asked = JoinSet::new();
    for (id, signed) in accepted {
        let client = client.clone();
        asked.spawn(async move { Ok::<_, Failure>((outcome(&client, id).await?, signed)) });
    }
    let mut executed = Vec::new();
    while let Some(answer) = asked.join_next().await {
        executed.push(answer.context("a task panicked")??);
    }
    Ok(executed)
}

/// Receipts of all operations, each proved under one of the headers, in the order of the chain.
fn prove(
    client: &Client,
    executed: Vec<(TransactionOutcome, SignedOperation)>,
    headers: &[VerifiedHeader],
) -> Result<BTreeMap<Height, Ordered>, Failure> {
    let mut ordered: BTreeMap<Height, Ordered> = BTreeMap::new();
    for (outcome, signed) in executed {
        let header = headers
            .iter()
            .find(|header| header.header().height.0 == outcome.height)
            .ok_or_else(|| client.incomplete("height of a receipt that was just certified"))?;
        let receipt = outcome
            .receipt
            .ok_or_else(|| client.incomplete("receipt"))?;
        let proof = outcome
            .inclusion
            .ok_or_else(|| client.incomplete("proof"))?;
        let proved = header.verify_receipt(&receipt.canonical, &proof.canonical);
        let proved = proved.map_err(|error| unverified("receipt", error))?;
        if proved.transaction.0 != signed.operation.id().0 {
            let error = anyhow!("the receipt is of another operation");
            return Err(Failure::new(Kind::Unverified, error));
        }
        let place = MerkleProof::from_bytes(&proof.canonical).or_fail(Kind::Unverified)?;
        let of_height = ordered.entry(header.header().height).or_default();
        of_height.insert(place.index, (signed, proved));
    }
    Ok(ordered)
}

/// What became of an operation, once the validator that accepted it has executed it.
async fn outcome(client: &Client, id: bytes::Bytes) -> Result<TransactionOutcome, Failure> {
    let end = Instant::now() + PATIENCE;
    loop {
        let transaction_id = id.clone();
        let request = within(GetOutcomeRequest { transaction_id }, DEADLINE);
        let answer = client.submit().get_outcome(request).await;
        let answer = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        match answer.status {
            Some(Status::Outcome(outcome)) => return Ok(outcome),
            Some(Status::Pending(_)) if Instant::now() < end => tokio::time::sleep(POLL).await,
            Some(Status::Pending(_)) => {
                let error = anyhow!("what was accepted is not executed in time");
                return Err(Failure::new(Kind::NothingCommitted, error));
            }
            None => return Err(client.incomplete("outcome of an operation")),
        }
    }
}
