//! A receipt that several validators give alike. Of f + 1 of them one is honest, so whoever knows that they are different ones need not
//! wait for the certificate.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use quorate_console::client::Client;
use quorate_console::epoch;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::Trust;
use quorate_files::genesis_file;
use quorate_rpc::types::v1::TransactionOutcome;
use quorate_types::TransactionId;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::args::{SigningArgs, Wait};

/// How long validators may take to execute what another one has executed.
const WAIT: Duration = Duration::from_secs(30);
/// Pause before a validator is asked again.
const PAUSE: Duration = Duration::from_millis(100);

/// Validators whose word is asked for beside that of the one that took the transaction.
pub(crate) struct Witnesses {
    endpoints: Vec<String>,
    /// f + 1.
    enough: usize,
}

impl Witnesses {
    /// Looks, before anything is handed in, whether they are as many as it takes. `None` if nobody wants any.
    pub(crate) async fn look(
        signing: &SigningArgs,
        trust: &Trust,
        client: &Client,
    ) -> Result<Option<Self>, Failure> {
        let endpoints = &signing.witness;
        let usage = |error| Err(Failure::new(Kind::Usage, error));
        if endpoints.is_empty() {
            return Ok(None);
        }
        if signing.wait != Wait::Committed {
            return usage(anyhow!(
                "--witness needs --wait committed: a certificate needs no witness"
            ));
        }
        let mut all = vec![client.endpoint().trim_end_matches('/')];
        for endpoint in endpoints {
            let endpoint = endpoint.trim_end_matches('/');
            if all.contains(&endpoint) {
                return usage(anyhow!(
                    "{endpoint} is named twice: witnesses are different validators"
                ));
            }
            all.push(endpoint);
        }
        let Some(file) = &signing.trust.genesis else {
            return usage(anyhow!(
                "--witness needs --genesis FILE: it tells how many members there are, and so how many may lie"
            ));
        };
        let faults = match epoch::look(client, trust).await? {
            (Some(term), _) => term.committee.faults(),
            (None, _) => {
                let genesis = genesis_file::read(file).or_fail(Kind::File)?;
                genesis.committee().or_fail(Kind::File)?.faults()
            }
        };
        let enough = usize::from(faults) + 1;
        if all.len() < enough {
            return usage(anyhow!(
                "{faults} members of this committee may lie, so {enough} must agree: name {} with --witness",
                enough - 1
            ));
        }
        Ok(Some(Self {
            endpoints: endpoints.clone(),
            enough,
        }))
    }

    /// What as many validators as it takes say of the transaction, and how many these are.
    pub(super) async fn agreed(
        &self,
        first: TransactionOutcome,
        id: TransactionId,
    ) -> Result<(TransactionOutcome, usize), Failure> {
        let mut tally = Tally::default();
        let mut asked = JoinSet::new();
        for endpoint in &self.endpoints {
            let endpoint = endpoint.clone();
            asked.spawn(async move {
                let said = timeout(WAIT, ask(&endpoint, id)).await;
                said.map_err(|_| endpoint)
            });
        }
        let mut silent = Vec::new();
        let mut said = Ok(first);
        loop {
            match said {
                Ok(outcome) => {
                    let alike = tally.add(&outcome);
                    if alike >= self.enough {
                        return Ok((outcome, alike));
                    }
                }
                Err(endpoint) => silent.push(endpoint),
            }
            said = match asked.join_next().await {
                Some(answer) => answer.or_fail(Kind::Endpoint)?,
                None => return Err(tally.failure(self.enough, &silent)),
            };
        }
    }
}

/// What a validator says of a transaction, once it has executed it.
async fn ask(endpoint: &str, id: TransactionId) -> TransactionOutcome {
    loop {
        if let Ok(client) = Client::connect(endpoint).await {
            while let Ok(known) = client.outcome(id).await {
                if let Some(known) = known {
                    return known;
                }
                sleep(PAUSE).await;
            }
        }
        sleep(PAUSE).await;
    }
}

/// How many gave which receipt, at which height.
#[derive(Default)]
struct Tally(BTreeMap<(u64, Bytes), usize>);

impl Tally {
    /// How many have given this one by now.
    fn add(&mut self, outcome: &TransactionOutcome) -> usize {
        let receipt = outcome.receipt.as_ref();
        let receipt = receipt.map(|it| it.canonical.clone()).unwrap_or_default();
        let alike = self.0.entry((outcome.height, receipt)).or_default();
        *alike += 1;
        *alike
    }

    fn failure(&self, enough: usize, silent: &[String]) -> Failure {
        let most = self.0.values().max().unwrap_or(&0);
        if self.0.len() > 1 {
            let error = anyhow!(
                "validators give different receipts, and no {enough} the same one: somebody lies. Trust the certificate alone"
            );
            return Failure::new(Kind::Unverified, error);
        }
        let silent = silent.join(", ");
        let error =
            anyhow!("{most} of {enough} validators gave the receipt in time, and not {silent}");
        Failure::new(Kind::Incomplete, error)
    }
}

#[cfg(test)]
mod tests {
    use quorate_rpc::types::v1::Receipt;

    use super::*;

    #[test]
    fn only_the_same_receipt_at_the_same_height_counts() {
        let outcome = |height, bytes: &'static [u8]| TransactionOutcome {
            height,
            receipt: Some(Receipt {
                canonical: Bytes::from_static(bytes),
                ..Receipt::default()
            }),
            ..TransactionOutcome::default()
        };
        let mut tally = Tally::default();
        assert_eq!(tally.add(&outcome(7, b"paid")), 1);
        assert_eq!(tally.failure(2, &[]).kind(), Kind::Incomplete);
        assert_eq!(tally.add(&outcome(8, b"paid")), 1);
        assert_eq!(tally.add(&outcome(7, b"refused")), 1);
        assert_eq!(tally.failure(2, &[]).kind(), Kind::Unverified);
        assert_eq!(tally.add(&outcome(7, b"paid")), 2);
    }
}
