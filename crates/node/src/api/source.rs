//! What the services need of the validator behind them.

mod operator;
mod peers;
mod submit;

use std::error::Error;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use quorate_ledger::Snapshot;
use quorate_ledger::duties::record::{Ceremony, Progress};
use quorate_rpc::Fault;
use quorate_sync::Term;
use quorate_types::{
    AccountId, Certificate, ChainId, Epoch, EpochProof, Execution, Header, Height, Losses,
    MerkleProof, Receipt, Round, RulesNumber, ShardId, Sitting, StateKey, StateProof, ThresholdKey,
    TransactionId,
};
use tokio::sync::watch;

use super::randomness::RandomView;
use super::settlement::MarketView;
use crate::conviction::Conviction;

pub use operator::{ConnectionState, NodeStatus, Operator, PeerView, StoreSizes};
pub use peers::{FinalityItem, PeerSource, Standing};
pub use submit::{Accepted, SubmitError, Submitter};

/// When a client may try again after UNAVAILABLE.
pub(super) const RETRY_NOT_READY: Duration = Duration::from_secs(1);

/// What does not change while a node runs.
#[derive(Clone, Debug)]
pub struct Facts {
    /// The chain.
    pub chain: ChainId,
    /// The chain's name, for people.
    pub chain_name: String,
    /// The shard.
    pub shard: ShardId,
    /// The epoch.
    pub epoch: Epoch,
    /// The committee's group key.
    pub group_key: ThresholdKey,
    /// That of the genesis.
    pub first_key: ThresholdKey,
    /// Where the shard went on when it was lost. None on a chain that no beacon gives another committee.
    pub losses: Option<Losses>,
    /// What becomes of transactions.
    pub execution: Execution,
    /// The program's version.
    pub build_version: &'static str,
}

/// How far the chain is. Whatever these heights name can be read before they are published.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Head {
    /// The highest executed height.
    pub executed: Height,
    /// The highest height with a certificate, all below having one.
    pub certified: Height,
    /// The lowest height whose certificate is still kept; 1 if none was pruned.
    pub lowest: Height,
    /// The lowest height whose receipts are still kept; 1 if none were pruned.
    pub lowest_receipts: Height,
}

/// Why something cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ViewError {
    /// Above the head.
    #[error("height {height} is above the head {head}")]
    NotReached {
        /// The height asked for.
        height: Height,
        /// The head.
        head: Height,
    },
    /// No longer kept.
    #[error("heights below {lowest} are no longer kept")]
    Pruned {
        /// The lowest height that is.
        lowest: Height,
    },
    /// State sync or a turn has passed over the certificate, which is still to be fetched from peers.
    #[error("certificates below {lowest} are not fetched yet")]
    NotFetched {
        /// The lowest height whose certificate is here.
        lowest: Height,
    },
    /// The blocks of a round are no longer kept.
    #[error("blocks of rounds below {lowest} are no longer kept")]
    RoundPruned {
        /// The lowest round whose blocks are.
        lowest: Round,
    },
    /// The chain does not execute.
    #[error("the chain keeps no accounts")]
    NoLedger,
    /// Recovering or overloaded.
    #[error("not ready")]
    NotReady,
    /// The part that should answer is gone.
    #[error("shutting down")]
    Stopped,
    /// A failure of the environment or a bug: logged here, not told to the caller.
    #[error("internal: {0}")]
    Internal(#[source] Box<dyn Error + Send + Sync>),
}

impl ViewError {
    /// What a subscriber is told, whose stream is at the height.
    pub(super) fn of_stream(self) -> Fault {
        match self {
            Self::Pruned { lowest } => Fault::cursor_pruned(lowest),
            Self::NotFetched { lowest } => {
                Fault::cursor_pruned(lowest).not_fetched_yet(lowest, RETRY_NOT_READY)
            }
            other => other.into(),
        }
    }
}

impl From<ViewError> for Fault {
    fn from(error: ViewError) -> Self {
        match error {
            ViewError::NotReached { height, head } => Self::height_not_reached(height, head),
            ViewError::Pruned { lowest } => Self::height_pruned(lowest),
            ViewError::NotFetched { lowest } => {
                Self::height_pruned(lowest).not_fetched_yet(lowest, RETRY_NOT_READY)
            }
            ViewError::RoundPruned { lowest } => Self::round_pruned(lowest),
            ViewError::NoLedger => Self::no_ledger(),
            ViewError::NotReady => Self::not_ready(RETRY_NOT_READY),
            ViewError::Stopped => Self::shutting_down(),
            ViewError::Internal(source) => internal(&*source),
        }
    }
}

/// Logs a failure under a number that the caller is told.
pub(super) fn internal(error: &(dyn Error + Send + Sync + 'static)) -> Fault {
    static INCIDENTS: AtomicU64 = AtomicU64::new(1);
    let incident = INCIDENTS.fetch_add(1, Ordering::Relaxed);
    let error: &(dyn Error + 'static) = error;
    tracing::error!(
        incident = format_args!("{incident:016x}"),
        error,
        "a call failed"
    );
    Fault::internal(incident)
}

/// An account, or another value of the state, as it was at one height.
#[derive(Clone, Debug)]
pub struct AccountView {
    /// The canonical value, or `None` if there was none.
    pub value: Option<Vec<u8>>,
    /// Proof of that under `header.state_root`.
    pub proof: StateProof,
    /// The header at the height.
    pub header: Header,
    /// Its certificate; `None` at height 0.
    pub certificate: Option<Certificate>,
}

/// A receipt and where it stands.
#[derive(Clone, Debug)]
pub struct OutcomeView {
    /// The receipt.
    pub receipt: Receipt,
    /// Its place under `header.receipts_root`.
    pub inclusion: MerkleProof,
    /// The header of the height that ordered the transaction.
    pub header: Header,
    /// That height's certificate, once there is one.
    pub certificate: Option<Certificate>,
}

/// The state after a certified height.
#[derive(Clone, Debug)]
pub struct CertifiedState {
    /// The state.
    pub snapshot: Snapshot,
    /// The height's certificate.
    pub certificate: Certificate,
}

/// What is known of a transaction.
#[derive(Clone, Debug)]
pub enum TransactionStatus {
    /// Nothing, or no longer anything.
    Unknown,
    /// It waits for a block, or its block waits to be ordered; whatever became of an earlier try.
    Pending,
    /// It was executed.
    Executed(Box<OutcomeView>),
}

/// Reads of what is final. Cheap to ask from many tasks at once; slow reads run off the calling thread.
pub trait LedgerView: Send + Sync + 'static {
    /// What does not change.
    fn facts(&self) -> &Facts;

    /// How far the chain is; changes whenever one of the heights does. Closed once the node stops.
    fn head(&self) -> watch::Receiver<Head>;

    /// The header of an executed height.
    fn header(&self, height: Height) -> impl Future<Output = Result<Header, ViewError>> + Send;

    /// The place of the header at `height` in the history of the one at `newest`, which is above it and certified.
    fn past(
        &self,
        height: Height,
        newest: Height,
    ) -> impl Future<Output = Result<MerkleProof, ViewError>> + Send;

    /// Consecutive certificates from `from` on: at most `count`, fewer or none at the head.
    /// [`ViewError::NotFetched`] if `from` is not here.
    fn certificates(
        &self,
        from: Height,
        count: u32,
    ) -> impl Future<Output = Result<Vec<Certificate>, ViewError>> + Send;

    /// An account at `height`, or at the highest certified height whose state is at hand.
    fn account(
        &self,
        id: AccountId,
        height: Option<Height>,
    ) -> impl Future<Output = Result<AccountView, ViewError>> + Send;

    /// What is known of a transaction.
    fn outcome(
        &self,
        id: TransactionId,
    ) -> impl Future<Output = Result<TransactionStatus, ViewError>> + Send;

    /// The state after the highest certified height.
    fn certified_state(&self) -> impl Future<Output = Result<CertifiedState, ViewError>> + Send;

    /// Whether the validator takes part and heights are certified, if that is known.
    fn ready(&self) -> Option<bool> {
        None
    }

    /// Whether it has started, and may have shown newer heights before than it has now.
    fn is_catching_up(&self) -> bool {
        false
    }

    /// Whether it knows that another committee goes on in its shard, of whose loss its own state does not tell.
    fn is_known_replaced(&self) -> bool {
        false
    }

    /// Which committee sits, unless it is the first.
    fn term(&self) -> Option<Term> {
        None
    }

    /// A beacon's word for the key of the committee of an epoch, if that is a fresh one.
    fn vouched(&self, _epoch: Epoch) -> Option<EpochProof> {
        None
    }

    /// A certificate as clients get it.
    fn certified(&self, certificate: &Certificate) -> quorate_rpc::types::v1::Certificate {
        let vouched = self.vouched(certificate.header.epoch);
        quorate_rpc::types::v1::Certificate::from(certificate).vouched_by(vouched.as_ref())
    }

    /// What the state holds under a key at the highest certified height.
    fn newest(
        &self,
        _key: StateKey,
    ) -> impl Future<Output = Result<AccountView, ViewError>> + Send {
        async { Err(ViewError::NotReady) }
    }

    /// The highest rules that each sitting member's program knows; none of whom nothing was heard.
    fn known_rules(&self) -> Vec<Option<RulesNumber>> {
        Vec::new()
    }

    /// For how long each sitting member has been out of touch; zero if it is not.
    fn absences(&self) -> Vec<Duration> {
        Vec::new()
    }

    /// Who of the sitting committee consents to a next one, where members are asked.
    fn sitting(&self) -> Option<Sitting> {
        None
    }

    /// How far the change to the next committee is, where it changes by itself.
    fn change(&self) -> Option<Progress> {
        None
    }

    /// The ceremony that gave the sitting committee its shares, until the next one begins.
    fn ceremony(&self) -> Option<Ceremony> {
        None
    }

    /// Sitting members that signed two blocks of one round.
    fn convicted(&self) -> Vec<Conviction> {
        Vec::new()
    }

    /// The chain's market, if it runs one.
    fn market(&self) -> Option<Arc<dyn MarketView>> {
        None
    }

    /// The chain's rounds of randomness, if it has any.
    fn random(&self) -> Option<Arc<dyn RandomView>> {
        None
    }
}

#[cfg(test)]
pub(super) mod tests {
    use quorate_types::{BlockId, CommitteeHash, Hash32, HeaderHash};

    use quorate_types::{Signature, ValidatorIndex};

    use super::*;

    /// A chain with certificates and nothing else.
    pub(in crate::api) struct Certified {
        facts: Facts,
        head: watch::Sender<Head>,
    }

    impl Certified {
        pub(in crate::api) fn new(certified: u64) -> Self {
            let head = Head {
                executed: Height(certified),
                certified: Height(certified),
                lowest: Height(1),
                lowest_receipts: Height(1),
            };
            let facts = Facts {
                chain: ChainId([1; 32]),
                chain_name: String::new(),
                shard: ShardId(0),
                epoch: Epoch(0),
                group_key: ThresholdKey([0; 96]),
                first_key: ThresholdKey([0; 96]),
                losses: None,
                execution: Execution::Opaque,
                build_version: "",
            };
            Self {
                facts,
                head: watch::Sender::new(head),
            }
        }
    }

    impl LedgerView for Certified {
        fn facts(&self) -> &Facts {
            &self.facts
        }

        fn head(&self) -> watch::Receiver<Head> {
            self.head.subscribe()
        }

        async fn header(&self, height: Height) -> Result<Header, ViewError> {
            Ok(Header {
                chain: self.facts.chain,
                shard: self.facts.shard,
                epoch: self.facts.epoch,
                height,
                previous: HeaderHash([0; 32]),
                leader_round: Round(0),
                leader_author: ValidatorIndex(0),
                leader: BlockId([0; 32]),
                timestamp_ms: 0,
                transactions_total: 0,
                blocks_root: Hash32::ZERO,
                receipts_root: Hash32::ZERO,
                outbox_root: Hash32::ZERO,
                state_root: Hash32::ZERO,
                history_root: Hash32::ZERO,
                next_committee: CommitteeHash([0; 32]),
                epoch_record: quorate_types::EpochRecordHash::ZERO,
            })
        }

        async fn past(&self, height: Height, _: Height) -> Result<MerkleProof, ViewError> {
            Err(ViewError::Pruned {
                lowest: height.next(),
            })
        }

        async fn certificates(
            &self,
            from: Height,
            count: u32,
        ) -> Result<Vec<Certificate>, ViewError> {
            let certified = self.head.borrow().certified;
            let mut certificates = Vec::new();
            for height in (from.0..=certified.0).take(count as usize) {
                certificates.push(Certificate {
                    header: self.header(Height(height)).await?,
                    signature: Signature([0; 48]),
                });
            }
            Ok(certificates)
        }

        async fn account(
            &self,
            _id: AccountId,
            _height: Option<Height>,
        ) -> Result<AccountView, ViewError> {
            Err(ViewError::NoLedger)
        }

        async fn outcome(&self, _id: TransactionId) -> Result<TransactionStatus, ViewError> {
            Ok(TransactionStatus::Unknown)
        }

        async fn certified_state(&self) -> Result<CertifiedState, ViewError> {
            Err(ViewError::NoLedger)
        }
    }
}
