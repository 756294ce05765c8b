//! Carrying from a shard whose validators are silent, lie, or answer without end.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_crossing::{Bundle, ChannelHead, Parcel};
use quorate_rpc::crossing::v1::cross_shard_service_server::{
    CrossShardService, CrossShardServiceServer,
};
use quorate_rpc::crossing::v1::{
    GetAtomicRequest, GetAtomicResponse, GetBundleRequest, GetBundleResponse, GetChannelsRequest,
    GetChannelsResponse, GetSupplyRequest, GetSupplyResponse, GetSuspendedRequest,
    GetSuspendedResponse,
};
use quorate_types::{
    BlockId, Body, Certificate, ChainId, CommitteeHash, Decode, Encode, Epoch, EpochProof,
    EpochRecordHash, Hash32, Header, HeaderHash, Height, MerkleProof, Network, NetworkShard,
    RangeProof, RejectCode, Round, ShardId, Signature, SignedTransaction, ThresholdKey,
    ValidatorIndex,
};
use tokio::time::{Instant, sleep};
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use super::{
    Bundles, Errand, Home, Known, Outcome, Place, Remote, STEP, Standing, Trouble, anchor,
};
use crate::api::SubmitError;
use crate::net::Calls;

const OWN: ShardId = ShardId(1);
const SOURCE: ShardId = ShardId(2);
/// The height of certificates that hold, and of those that do not.
const TRUE: Height = Height(7);
const FALSE: Height = Height(8);

/// How a validator of the other shard answers.
#[derive(Clone, Copy, Debug)]
enum Manner {
    Honest,
    Silent,
    Rubbish,
    /// With a hundred times what there can be.
    Endless,
    /// With a certificate that nobody signed.
    Forged,
}

struct Other {
    manner: Manner,
    /// How many messages there are.
    sent: Arc<AtomicU64>,
    asked: Arc<AtomicU64>,
}

pub(super) fn certificate(height: Height) -> Certificate {
    Certificate {
        header: Header {
            chain: ChainId([2; 32]),
            shard: SOURCE,
            epoch: Epoch(0),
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
            epoch_record: EpochRecordHash::ZERO,
        },
        signature: Signature([0; 48]),
    }
}

/// Messages from `start` on, of so many.
fn bundle(start: u64, sent: u64) -> Bundle {
    let message = |_| Parcel {
        message: vec![0; 8],
        credits: Vec::new(),
    };
    Bundle {
        head: ChannelHead {
            source: SOURCE,
            destination: OWN,
            sent,
            root: Hash32::ZERO,
            consumed: 0,
        },
        head_proof: MerkleProof {
            index: 0,
            size: 1,
            path: Vec::new(),
        },
        range: RangeProof {
            start,
            size: sent,
            path: Vec::new(),
        },
        parcels: (start..sent).map(message).collect(),
    }
}

#[tonic::async_trait]
impl CrossShardService for Other {
    async fn get_bundle(
        &self,
        request: Request<GetBundleRequest>,
    ) -> Result<Response<GetBundleResponse>, Status> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        let start = request.into_inner().start();
        let bundle = bundle(start, self.sent.load(Ordering::Relaxed)).to_bytes();
        let (bundle, height) = match self.manner {
            Manner::Honest => (bundle, TRUE),
            Manner::Silent => std::future::pending().await,
            Manner::Rubbish => (vec![7; 100], TRUE),
            Manner::Endless => (vec![7; 1 << 21], TRUE),
            Manner::Forged => (bundle, FALSE),
        };
        Ok(Response::new(GetBundleResponse {
            bundle: bundle.into(),
            certificate: Some((&certificate(height)).into()),
            count: None,
        }))
    }

    async fn get_channels(
        &self,
        _: Request<GetChannelsRequest>,
    ) -> Result<Response<GetChannelsResponse>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }

    async fn get_atomic(
        &self,
        _: Request<GetAtomicRequest>,
    ) -> Result<Response<GetAtomicResponse>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }

    async fn get_suspended(
        &self,
        _: Request<GetSuspendedRequest>,
    ) -> Result<Response<GetSuspendedResponse>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }

    async fn get_supply(
        &self,
        _: Request<GetSupplyRequest>,
    ) -> Result<Response<GetSupplyResponse>, Status> {
        Err(Status::unimplemented("nobody asks"))
    }
}

/// A shard that takes what is certified, and orders it at once.
#[derive(Clone, Default)]
struct Mine {
    consumed: Arc<AtomicU64>,
    refused: Arc<AtomicU64>,
    outcomes: Arc<Mutex<Vec<Outcome>>>,
}

impl Home for Mine {
    async fn standing(&mut self) -> Result<Standing, Trouble> {
        Ok(Standing {
            consumed: self.consumed.load(Ordering::Relaxed),
            acknowledged: 0,
            epoch: Epoch(0),
        })
    }

    async fn hand_in(&mut self, delivery: &SignedTransaction) -> Result<(), SubmitError> {
        let Body::Deliver {
            certificate,
            bundle,
        } = &delivery.transaction.body
        else {
            panic!("{delivery:?}");
        };
        if certificate.header.height != TRUE {
            self.refused.fetch_add(1, Ordering::Relaxed);
            return Err(SubmitError::Rejected(RejectCode::BundleProof));
        }
        let bundle = Bundle::from_bytes(bundle).unwrap();
        self.consumed.store(bundle.head.sent, Ordering::Relaxed);
        Ok(())
    }

    async fn certificate(&mut self, _: Epoch) -> Result<Certificate, Trouble> {
        panic!("there is no beacon")
    }

    async fn learn(&mut self, _: EpochProof) -> Result<(), SubmitError> {
        panic!("there is no beacon")
    }

    fn note(&mut self, outcome: Outcome) {
        self.outcomes.lock().unwrap().push(outcome);
    }
}

fn network() -> Network {
    let shard = |seed| NetworkShard {
        epoch: Epoch(0),
        group_key: ThresholdKey([seed; 96]),
        alone: ChainId([seed; 32]),
        supplies: Vec::new(),
        is_market: false,
    };
    Network {
        assets: Vec::new(),
        shards: vec![shard(1), shard(2)],
        beacon: None,
    }
}

#[tokio::test(start_paused = true)]
async fn one_honest_validator_of_the_other_shard_is_enough() {
    let sent = Arc::new(AtomicU64::new(0));
    let manners = [
        Manner::Silent,
        Manner::Forged,
        Manner::Endless,
        Manner::Rubbish,
        Manner::Honest,
    ];
    let asked = manners.map(|_| Arc::new(AtomicU64::new(0)));
    let calls = Calls::default();
    let remotes: Vec<Remote> = (manners.into_iter().zip(&asked))
        .map(|(manner, asked)| {
            let (sent, asked) = (Arc::clone(&sent), Arc::clone(asked));
            let other = Other {
                manner,
                sent,
                asked,
            };
            let services = Routes::new(CrossShardServiceServer::new(other));
            let channel = calls.connect(services, ValidatorIndex(0));
            Remote::new(format!("{manner:?}"), channel)
        })
        .collect();
    let home = Mine::default();
    let bundles = Bundles {
        network: network(),
        source: SOURCE,
        own: OWN,
        errand: Errand::new(Place::ALONE, SOURCE, remotes.len(), STEP),
        remotes,
        home: home.clone(),
        glance: STEP / 4,
    };
    let running = tokio::spawn(bundles.run());
    let mut longest = Duration::ZERO;
    for messages in 1..=60 {
        let start = Instant::now();
        sent.store(messages, Ordering::Relaxed);
        while home.consumed.load(Ordering::Relaxed) < messages {
            assert!(start.elapsed() < Duration::from_secs(30), "{messages}");
            sleep(Duration::from_millis(10)).await;
        }
        longest = longest.max(start.elapsed());
        sleep(Duration::from_secs(1)).await;
    }
    running.abort();
    assert!(longest < Duration::from_secs(5), "{longest:?}");
    let asked = asked.map(|asked| asked.load(Ordering::Relaxed));
    let (honest, others) = asked.split_last().unwrap();
    assert!(*honest >= 60, "{asked:?}");
    assert!(others.iter().all(|it| (1..=10).contains(it)), "{asked:?}");
    assert!(home.refused.load(Ordering::Relaxed) <= 10);
    let outcomes = home.outcomes.lock().unwrap();
    let carried = outcomes
        .iter()
        .filter(|it| matches!(it, Outcome::Carried(carried) if carried.messages > 0));
    assert_eq!(carried.count(), 60);
}

#[test]
fn a_key_that_was_made_does_not_keep_the_last_certificate_of_a_lost_shard_from_the_beacon() {
    let known = |epoch, has_next_key, is_missed| Known {
        epoch: Epoch(epoch),
        height: Height(190),
        has_next_key,
        is_missed,
        is_lost: is_missed,
    };
    assert!(known(3, false, false).awaits_key(Epoch(3)));
    assert!(!known(3, true, false).awaits_key(Epoch(3)));
    // Lost before a record named the key, and after that, before the shard ordered the record.
    assert!(!known(3, false, true).awaits_key(Epoch(3)));
    assert!(!known(4, false, true).awaits_key(Epoch(3)));
    assert!(!known(4, false, false).awaits_key(Epoch(3)));

    // Somebody has shown a lower certificate than this survivor has, of the committee before the record's.
    let shown = |epoch| Known {
        is_missed: false,
        ..known(epoch, false, true)
    };
    assert!(!shown(3).awaits_key(Epoch(3)));
    let certificate = |height| Certificate {
        header: Header {
            epoch: Epoch(3),
            ..certificate(Height(height)).header
        },
        signature: Signature([0; 48]),
    };
    assert!(anchor(certificate(191), shown(4)).is_some());
    assert!(anchor(certificate(190), shown(4)).is_none());
    assert!(anchor(certificate(191), known(4, false, false)).is_none());
}
