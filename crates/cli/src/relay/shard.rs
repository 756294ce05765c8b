//! A shard that is carried for from outside. Its validators are used one after the other: one that is cut off answers as ever, and nothing
//! that it is handed is ordered.

use std::time::Duration;

use anyhow::anyhow;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::Failure;
use quorate_console::shards::connect;
use quorate_node::api::SubmitError;
use quorate_node::carrier::{Home, Outcome, Standing, Trouble};
use quorate_rpc::crossing::v1::GetChannelsRequest;
use quorate_rpc::ledger::v1::GetTermRequest;
use quorate_rpc::submit::v1::SubmitTransactionRequest;
use quorate_rpc::{ErrorReason, reason_of, rejection_of, retry_after_of};
use quorate_sync::Term;
use quorate_types::{
    Certificate, Decode, Duty, Encode, Epoch, EpochProof, RejectCode, ShardId, SignedTransaction,
};
use tokio::time::{Instant, timeout};
use tonic::Status;
use tracing::info;

/// How long one validator is used, if there are others.
const USED: Duration = Duration::from_secs(5);
/// How long connecting to one may take.
const CONNECT: Duration = Duration::from_secs(3);

/// The validators of a shard, and the other one that it is carried from or to.
pub(super) struct Shard {
    shard: ShardId,
    other: ShardId,
    endpoints: Vec<String>,
    /// The place of the one after that which is used.
    next: usize,
    used: Option<(Client, Instant)>,
}

impl Shard {
    pub(super) fn new(shard: ShardId, other: ShardId, endpoints: &[String]) -> Self {
        Self {
            shard,
            other,
            endpoints: endpoints.to_vec(),
            next: 0,
            used: None,
        }
    }

    async fn client(&mut self) -> Result<Client, Trouble> {
        let alone = self.endpoints.len() == 1;
        if let Some((client, since)) = &self.used
            && (alone || since.elapsed() < USED)
        {
            return Ok(client.clone());
        }
        let endpoint = &self.endpoints[self.next % self.endpoints.len()];
        self.next += 1;
        let connected = timeout(CONNECT, connect(endpoint)).await;
        let late = |_| Trouble::Late {
            endpoint: endpoint.clone(),
        };
        let client = connected.map_err(late)?.map_err(trouble)?;
        self.used = Some((client.clone(), Instant::now()));
        Ok(client)
    }

    async fn submit(&mut self, transaction: Vec<u8>) -> Result<(), SubmitError> {
        let client = self.client().await;
        let client = client.map_err(|_| SubmitError::NotReady)?;
        let request = SubmitTransactionRequest {
            transaction: transaction.into(),
            ..SubmitTransactionRequest::default()
        };
        let request = within(request, DEADLINE);
        let Err(status) = client.submit().submit_transaction(request).await else {
            return Ok(());
        };
        Err(match reason_of(&status) {
            Some(ErrorReason::TransactionRejected) => SubmitError::Refused {
                code: rejection_of(&status).unwrap_or(RejectCode::BadEncoding),
                why: status.message().to_owned(),
            },
            Some(ErrorReason::PoolFull) => SubmitError::PoolFull {
                retry: retry_after_of(&status).unwrap_or(USED),
            },
            _ => {
                self.used = None;
                SubmitError::NotReady
            }
        })
    }

    /// The next question goes to another validator, if there is one.
    fn refused(&mut self, client: &Client, status: &Status) -> Trouble {
        self.used = None;
        trouble(client.refused(status))
    }
}

fn trouble(failure: Failure) -> Trouble {
    Trouble::Home(failure.to_string().into())
}

impl Home for Shard {
    async fn standing(&mut self) -> Result<Standing, Trouble> {
        let client = self.client().await?;
        let request = within(GetChannelsRequest {}, DEADLINE);
        let answer = match client.crossing().get_channels(request).await {
            Ok(answer) => answer.into_inner(),
            Err(status) => return Err(self.refused(&client, &status)),
        };
        let mut channels = answer.channels.into_iter();
        let channel = channels.find(|channel| channel.shard == self.other.0);
        let channel = channel.ok_or_else(|| trouble(client.incomplete("channel")))?;
        Ok(Standing {
            consumed: channel.consumed(),
            acknowledged: channel.acknowledged(),
            epoch: Epoch(channel.epoch),
        })
    }

    async fn hand_in(&mut self, delivery: &SignedTransaction) -> Result<(), SubmitError> {
        self.submit(delivery.to_bytes()).await
    }

    async fn learn(&mut self, record: EpochProof) -> Result<(), SubmitError> {
        let duty = Duty::Record(Box::new(record));
        match self.submit(duty.to_bytes()).await {
            // Under the first rules shards order no records, and programs that know no others cannot read one.
            Err(SubmitError::Refused {
                code: RejectCode::NotServed | RejectCode::BadEncoding,
                ..
            }) => Ok(()),
            result => result,
        }
    }

    async fn certificate(&mut self, epoch: Epoch) -> Result<Certificate, Trouble> {
        let client = self.client().await?;
        let request = within(GetTermRequest {}, DEADLINE);
        let term = match client.ledger().get_term(request).await {
            Ok(answer) => answer.into_inner().term,
            Err(status) => return Err(self.refused(&client, &status)),
        };
        let lies = |error: anyhow::Error| Trouble::False {
            endpoint: client.endpoint().to_owned(),
            why: error.into(),
        };
        if !term.is_empty() {
            let term = Term::from_bytes(&term).map_err(|error| lies(anyhow!(error)))?;
            let last = term.certificate;
            if last.header.epoch == epoch {
                return Ok(last);
            }
            if last.header.epoch > epoch {
                return Err(Trouble::Missed { known: epoch });
            }
        }
        let newest = client.certificate(None).await.map_err(trouble)?;
        Certificate::try_from(&newest).map_err(|error| lies(anyhow!(error)))
    }

    fn note(&mut self, outcome: Outcome) {
        let Outcome::Carried(carried) = outcome else {
            return;
        };
        let (height, transaction) = (carried.height, carried.transaction);
        if self.other == ShardId::BEACON {
            info!(shard = %self.shard, %height, %transaction, "anchored");
            return;
        }
        info!(
            source = %self.other,
            destination = %self.shard,
            %height,
            messages = carried.messages,
            left = carried.left,
            %transaction,
            "carried"
        );
    }
}
