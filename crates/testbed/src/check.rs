//! The suspicion: after the load, everything that validators say is compared and verified from bytes alone.

pub(crate) mod accounts;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, anyhow};
use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use quorate_console::client::{Client, DEADLINE};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::transaction::{sign, submit_certified};
use quorate_console::trust::{Trust, unverified};
use quorate_rpc::types::v1::Certificate as Answer;
use quorate_types::{Body, Certificate, Decode, Encode, Height, Outcome, Round, Transaction};
use serde::Serialize;
use tokio::time::Instant;

use accounts::{Conservation, prove_accounts};

use crate::layout::{ASSET, LOAD_LANE, Network};
use crate::process::Member;
use crate::scrape::{Scraper, as_count};
use crate::watch::{AT_ONCE, CERTIFICATE_LATENCY, CERTIFIED, HEIGHT, ROUND, TRANSACTIONS};

/// Most heights that are compared and whose certificates are verified, evenly spread: each header has the hash of the
/// one before, so the last one speaks for all.
const SAMPLE: u64 = 256;
/// How often to look whether all validators are as far as the first.
const POLL: Duration = Duration::from_millis(50);
/// How long a chain may take to order something.
const PATIENCE: Duration = Duration::from_secs(60);
/// Lane of the transfer whose receipt is proved: the load uses lane 0, and people the next ones.
const RECEIPT_LANE: u16 = u16::MAX;

/// What was found.
#[derive(Serialize)]
pub(crate) struct Checked {
    pub(crate) validators: Vec<CheckedValidator>,
    pub(crate) common_height: u64,
    pub(crate) heights_compared: usize,
    pub(crate) certificates_verified: usize,
    pub(crate) receipt_transaction: String,
    pub(crate) receipt_height: u64,
    pub(crate) accounts_proved: usize,
    /// What the accounts hold together, and what must be the same; with other shards, for the audit over all to say.
    #[serde(flatten)]
    pub(crate) conservation: Option<Conservation>,
}

/// One validator's own words.
#[derive(Serialize)]
pub(crate) struct CheckedValidator {
    pub(crate) name: String,
    pub(crate) round: u64,
    pub(crate) height: u64,
    pub(crate) certified_height: u64,
    pub(crate) transactions: u64,
    pub(crate) certificate_p50_ms: Option<f64>,
    pub(crate) certificate_p99_ms: Option<f64>,
}

/// The key that a committee begins with, by its genesis.
pub(crate) fn by_genesis(network: &Network) -> Result<Trust, Failure> {
    Trust::from_genesis(&network.genesis, "the devnet's genesis".into())
}

pub(crate) async fn run(
    network: &Network,
    members: &[Member],
    trust: &Trust,
    loaded: bool,
) -> Result<Checked, Failure> {
    let mut clients = Vec::new();
    for member in members {
        clients.push(Client::connect(&member.public).await?);
    }
    let validators = own_words(members).await?;
    require_progress(&validators, loaded)?;
    let (receipt_transaction, receipt_height) = prove_receipt(network, &clients[0], trust).await?;

    let common = common_height(&clients, receipt_height).await?;
    // First, since validators keep the state of recent heights only.
    let last = clients.last().context("a committee has members")?;
    let own_lanes: &[u16] = if loaded {
        &[LOAD_LANE, RECEIPT_LANE]
    } else {
        &[RECEIPT_LANE]
    };
    let sums = prove_accounts(network, last, trust, Height(common), own_lanes).await?;
    let heights = sample(common);
    let mut verified = Agreement::new(trust);
    verified.compare(&heights, &clients, members).await?;
    let conservation = match network.genesis.network {
        None => {
            let allocations = network.genesis.allocations.iter();
            Some(sums.require(allocations.map(|first| first.amount).sum())?)
        }
        Some(_) => None,
    };
    Ok(Checked {
        validators,
        common_height: common,
        heights_compared: heights.len(),
        certificates_verified: verified.good.len(),
        receipt_transaction,
        receipt_height,
        accounts_proved: network.accounts.len(),
        conservation,
    })
}

/// The highest height that all have certified, once that is at least `least`.
async fn common_height(clients: &[Client], least: u64) -> Result<u64, Failure> {
    let (mut end, mut seen) = (Instant::now() + DEADLINE, 0);
    loop {
        let mut common = u64::MAX;
        for client in clients {
            common = common.min(client.info().await?.head_height.unwrap_or_default());
        }
        if common >= least {
            return Ok(common);
        }
        if common > seen {
            (seen, end) = (common, Instant::now() + DEADLINE);
        }
        if Instant::now() > end {
            let error = anyhow!("a validator stays at height {common}, another certified {least}");
            return Err(Failure::new(Kind::NothingCommitted, error));
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Fails if a validator certified nothing, or none ordered anything of a load.
fn require_progress(validators: &[CheckedValidator], loaded: bool) -> Result<(), Failure> {
    let transactions = validators
        .iter()
        .map(|validator| validator.transactions)
        .max();
    let certified = validators
        .iter()
        .map(|validator| validator.certified_height)
        .min();
    if certified > Some(0) && (!loaded || transactions > Some(0)) {
        return Ok(());
    }
    let error = anyhow!("nothing was committed: see the logs of the validators (--keep)");
    Err(Failure::new(Kind::NothingCommitted, error))
}

async fn own_words(members: &[Member]) -> Result<Vec<CheckedValidator>, Failure> {
    let scraper = Scraper::new();
    let mut validators = Vec::new();
    for member in members {
        let scrape = scraper
            .fetch(&member.metrics)
            .await
            .or_fail(Kind::Endpoint)?;
        let latency = scrape.histogram(CERTIFICATE_LATENCY);
        let milliseconds = |quantile| latency.quantile(quantile).map(|seconds| seconds * 1e3);
        validators.push(CheckedValidator {
            name: member.name.clone(),
            round: as_count(scrape.sum(ROUND)),
            height: as_count(scrape.sum(HEIGHT)),
            certified_height: as_count(scrape.sum(CERTIFIED)),
            transactions: as_count(scrape.sum(TRANSACTIONS)),
            certificate_p50_ms: milliseconds(0.5),
            certificate_p99_ms: milliseconds(0.99),
        });
    }
    Ok(validators)
}

/// What all validators have in common.
#[derive(Serialize)]
pub(crate) struct Compared {
    pub(crate) validators: usize,
    pub(crate) common_height: u64,
    pub(crate) heights_compared: usize,
    pub(crate) certificates_verified: usize,
}

/// Compares the certificates of all validators; says how many were verified. For chains without accounts.
pub(crate) async fn run_opaque(network: &Network, members: &[Member]) -> Result<usize, Failure> {
    let trust = by_genesis(network)?;
    let mut clients = Vec::new();
    for member in members {
        clients.push(Client::connect(&member.public).await?);
    }
    // Their term may have just begun: they count from there, and whoever is new still fetches what was before.
    let end = Instant::now() + PATIENCE;
    while let Err(failure) = require_whole(&clients, members).await {
        if Instant::now() > end {
            return Err(failure);
        }
        tokio::time::sleep(POLL).await;
    }
    let compared = compare(&trust, &clients, members, 1).await?;
    Ok(compared.certificates_verified)
}

/// Fails unless something was ordered, and all validators have the chain from its beginning.
async fn require_whole(clients: &[Client], members: &[Member]) -> Result<(), Failure> {
    require_progress(&own_words(members).await?, true)?;
    for client in clients {
        client.certificate(Some(Height(1))).await?;
    }
    Ok(())
}

/// Compares certificates of heights that all validators have, once that is at least `least`.
pub(crate) async fn compare(
    trust: &Trust,
    clients: &[Client],
    members: &[Member],
    least: u64,
) -> Result<Compared, Failure> {
    let common_height = common_height(clients, least).await?;
    let heights = sample(common_height);
    let mut verified = Agreement::new(trust);
    verified.compare(&heights, clients, members).await?;
    Ok(Compared {
        validators: members.len(),
        common_height,
        heights_compared: heights.len(),
        certificates_verified: verified.good.len(),
    })
}

/// At most [`SAMPLE`] heights from 1 to `last`, evenly spread, both ends among them.
fn sample(last: u64) -> BTreeSet<u64> {
    let last = last.max(1);
    let steps = SAMPLE.min(last) - 1;
    let spread = (0..=steps).map(|step| 1 + (last - 1) * step / steps.max(1));
    spread.collect()
}

/// Certificates that verified, so that none is verified twice.
struct Agreement<'a> {
    trust: &'a Trust,
    good: BTreeSet<Bytes>,
}

impl<'a> Agreement<'a> {
    const fn new(trust: &'a Trust) -> Self {
        Self {
            trust,
            good: BTreeSet::new(),
        }
    }

    /// Asks all validators for the certificates of some heights and judges their answers.
    async fn compare(
        &mut self,
        heights: &BTreeSet<u64>,
        clients: &[Client],
        members: &[Member],
    ) -> Result<(), Failure> {
        let asked = heights.iter().map(async |height| {
            let mut answers = Vec::new();
            for (client, member) in clients.iter().zip(members) {
                let certificate = client.certificate(Some(Height(*height))).await?;
                answers.push((member.name.as_str(), certificate));
            }
            Ok::<_, Failure>((Height(*height), answers))
        });
        let mut answered = stream::iter(asked).buffered(AT_ONCE);
        while let Some((height, answers)) = answered.try_next().await? {
            self.judge(height, answers)?;
        }
        Ok(())
    }

    /// Compares the headers of certificates of one height and verifies the signatures.
    fn judge(&mut self, height: Height, answers: Vec<(&str, Answer)>) -> Result<(), Failure> {
        let mut first = None;
        for (name, answer) in answers {
            let certificate = Certificate::from_bytes(&answer.canonical)
                .with_context(|| format!("{name} at height {height}"))
                .or_fail(Kind::Unverified)?;
            if certificate.header.height != height {
                let error = anyhow!("{name} answers height {height} with another");
                return Err(Failure::new(Kind::Unverified, error));
            }
            let hash = certificate.header.hash();
            let (first_hash, first_name) = first.get_or_insert((hash, name));
            if hash != *first_hash {
                let error = anyhow!(
                    "at height {height} {first_name} has header {first_hash} and {name} has {hash}"
                );
                return Err(Failure::new(Kind::Disagreement, error));
            }
            if !self.good.contains(&answer.canonical) {
                let verified = self.trust.key.verify(&answer);
                verified.map_err(|error| unverified("certificate", error))?;
                self.good.insert(answer.canonical);
            }
        }
        Ok(())
    }
}

/// Makes one more transfer, waits for its certificate and verifies its receipt.
async fn prove_receipt(
    network: &Network,
    client: &Client,
    trust: &Trust,
) -> Result<(String, u64), Failure> {
    let (from, to) = (network.account(0), network.account(1));
    let body = Body::Transfer {
        from,
        to,
        asset: ASSET,
        amount: 1,
    };
    let signed = sign(
        &network.accounts[0],
        Transaction {
            chain: trust.key.chain(),
            shard: trust.key.shard(),
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane: RECEIPT_LANE,
            sequence: 0,
            valid_until_round: Round(u64::MAX),
            max_fee: network.genesis.transfer_fee,
        },
    );
    let id = signed.id();
    let submitted = submit_certified(client, id, signed.to_bytes(), trust);
    let (outcome, height) = submitted.await?;
    if let Outcome::Rejected { code } = outcome {
        let error = anyhow!("the transfer to prove a receipt with was rejected: {code}");
        return Err(Failure::new(Kind::Rejected, error));
    }
    Ok((id.to_hex(), height.0))
}

#[cfg(test)]
mod tests;
