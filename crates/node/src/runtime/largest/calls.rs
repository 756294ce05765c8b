//! What validators ask each other.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use quorate_consensus::COIN_SHARES_MAX;
use quorate_consensus::{INVENTORY_MAX, InventoryPart};
use quorate_ledger::StateChunk;
use quorate_rpc::peer::v1::envelope::Body;
use quorate_rpc::peer::v1::{
    FetchBlocksRequest, FetchCoinSharesRequest, FetchInventoryRequest, GetCertificatesRequest,
    GetCommitsRequest, GetPieceRequest, GetRandomnessRequest, GetStateChunkRequest,
    GetSyncPointRequest, GetTermRequest, GetWithdrawalsRequest, HelloRequest, SubscribeRequest,
};
use quorate_sync::{CommitRecord, Point, Term, Withdrawal};
use quorate_types::limits::{
    BLOCK_BYTES_MAX, COMMITTEE_MAX, PAYLOAD_BYTES_MAX, PAYLOAD_TRANSACTIONS_MAX,
    STATE_VALUE_BYTES_MAX,
};
use quorate_types::{
    Block, BlockBuilder, BlockId, BlockRef, Certificate, ChainId, Decode, Encode, Epoch, Hash32,
    Height, IdentitySignature, RandomRound, Round, RulesNumber, ShardId, Signature, ValidatorIndex,
};
use tokio::sync::watch;
use tonic::service::Routes;

use super::super::peers::ENVELOPES_MAX;
use super::super::sync::{client, for_commits};
use super::values;
use crate::api::{
    ConsensusApi, FETCH_BLOCKS_MAX, FinalityItem, PEER_VERSION, PeerSource, RANDOM_ROUNDS_MAX,
    Standing, SyncApi, SyncSource, ViewError,
};
use crate::net::{Calls, peer_client};

/// Parents in the smallest committee: its quorum.
const PARENTS_LEAST: usize = 3;

const PARENT: BlockRef = BlockRef {
    round: Round(u64::MAX),
    author: ValidatorIndex(COMMITTEE_MAX - 1),
    id: BlockId([255; 32]),
};

fn block(parents: usize, transactions: u32, transaction_bytes: u32) -> Bytes {
    let transaction = vec![255; transaction_bytes as usize];
    let builder = BlockBuilder::new(
        &ChainId([255; 32]),
        ShardId(u32::MAX),
        Epoch(u64::MAX),
        ValidatorIndex(u16::MAX),
        Round(u64::MAX),
        u64::MAX,
        &vec![PARENT; parents],
        &Signature([255; 48]),
        std::iter::repeat_n(transaction.as_slice(), transactions as usize),
    );
    let block = builder.finish(&IdentitySignature([255; 64])).unwrap();
    block.bytes().clone()
}

/// As long as the lengths of its transactions make it, too.
fn largest_block() -> Bytes {
    let transaction_bytes = PAYLOAD_BYTES_MAX / PAYLOAD_TRANSACTIONS_MAX;
    let parents = COMMITTEE_MAX.into();
    let block = block(parents, PAYLOAD_TRANSACTIONS_MAX, transaction_bytes);
    assert!(block.len() <= BLOCK_BYTES_MAX as usize, "{}", block.len());
    block
}

/// A validator that has the largest of everything.
struct Largest {
    changed: watch::Sender<u64>,
    commit: Arc<CommitRecord>,
}

impl PeerSource for Largest {
    async fn standing(&self, _: ValidatorIndex) -> Result<Standing, ViewError> {
        Ok(Standing {
            caller_highest: Round(u64::MAX),
            own_round: Round(u64::MAX),
            certified: Height(u64::MAX),
            lowest: Height(u64::MAX),
            lowest_round: Round(u64::MAX),
            rules: RulesNumber::NEWEST,
        })
    }

    /// One that is larger than a message should be, then as many small ones as fit one.
    async fn own_blocks(
        &self,
        from: Round,
        bytes_max: usize,
    ) -> Result<Vec<(Round, Bytes)>, ViewError> {
        if from == Round(1) {
            return Ok(vec![(from, largest_block())]);
        }
        let smallest = block(PARENTS_LEAST, 0, 0);
        let count = bytes_max / smallest.len();
        let rounds = (from.0..).map(Round);
        Ok(rounds.zip(std::iter::repeat_n(smallest, count)).collect())
    }

    async fn finality(&self, from: Height, count: u32) -> Result<Vec<FinalityItem>, ViewError> {
        let certificates = (from.0..from.0 + u64::from(count)).map(|height| {
            let mut certificate = values::certificate();
            certificate.header.height = Height(height);
            FinalityItem::Certificate(Box::new(certificate))
        });
        Ok(certificates.collect())
    }

    /// The largest first, then smaller ones that fill up what is left.
    async fn fetch(
        &self,
        blocks: Vec<BlockRef>,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ViewError> {
        let mut found = vec![largest_block()];
        let others = blocks.len() - found.len();
        let room = (bytes_max - found[0].len()) / others;
        let empty = block(PARENTS_LEAST, 1, 0).len();
        let bytes = u32::try_from(room - empty).unwrap();
        found.resize(blocks.len(), block(PARENTS_LEAST, 1, bytes));
        Ok(found)
    }

    async fn inventory(&self, _: InventoryPart) -> Result<Vec<BlockRef>, ViewError> {
        Ok(vec![PARENT; INVENTORY_MAX])
    }

    async fn coin_shares(&self, rounds: Vec<Round>) -> Result<Vec<Option<Signature>>, ViewError> {
        Ok(vec![Some(Signature([255; 48])); rounds.len()])
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }
}

impl SyncSource for Largest {
    async fn point(&self, _: Option<Height>) -> Result<Option<Point>, ViewError> {
        Ok(Some(values::point()))
    }

    async fn commits(
        &self,
        _: Height,
        _: Height,
        _: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(Some(vec![self.commit.clone()]))
    }

    /// Many entries, or those with the longest values.
    async fn chunk(
        &self,
        _: Height,
        start: Hash32,
        _: usize,
    ) -> Result<Option<StateChunk>, ViewError> {
        Ok(Some(chunk(start)))
    }

    async fn randomness(&self, _: RandomRound, count: usize) -> Result<Vec<Signature>, ViewError> {
        Ok(vec![Signature([255; 48]); count])
    }

    async fn certificates_to(&self, _: Height, count: u32) -> Result<Vec<Certificate>, ViewError> {
        Ok(vec![values::certificate(); count as usize])
    }

    async fn withdrawals(&self, _: Range<u64>, count: usize) -> Result<Vec<Withdrawal>, ViewError> {
        Ok(vec![values::withdrawal(); count])
    }

    fn term(&self) -> Option<Term> {
        Some(values::term())
    }

    fn piece(&self, _: u32) -> Option<Arc<[u8]>> {
        Some(vec![255; STATE_VALUE_BYTES_MAX as usize].into())
    }
}

fn chunk(start: Hash32) -> StateChunk {
    let longest = start != Hash32::ZERO;
    values::chunk(if longest {
        STATE_VALUE_BYTES_MAX as usize
    } else {
        0
    })
}

#[tokio::test]
async fn the_largest_answer_to_every_call_of_a_peer_is_read() {
    let commit = Arc::new(values::commit());
    let source = Arc::new(Largest {
        changed: watch::Sender::new(0),
        commit: commit.clone(),
    });
    let committee = values::term().committee;
    let consensus = ConsensusApi::new(source.clone(), &committee, "test");
    let services = Routes::new(consensus.into_server());
    let services = services.add_service(SyncApi::new(source).into_server());
    let calls = Calls::default();
    let channel = calls.connect(services, ValidatorIndex(COMMITTEE_MAX - 1));

    let mut peer = peer_client(channel.clone());
    let hello = HelloRequest {
        chain_id: Bytes::copy_from_slice(&committee.chain().0),
        shard: Some(committee.shard().0),
        epoch: Some(committee.epoch().0),
        version_min: PEER_VERSION,
        version_max: PEER_VERSION,
        build_version: env!("CARGO_PKG_VERSION").to_owned(),
        process: u64::MAX,
        visits: false,
    };
    peer.hello(hello).await.unwrap();

    let subscription = SubscribeRequest {
        from_round: Some(1),
        from_height: Some(1),
        process: u64::MAX,
    };
    let mut stream = peer.subscribe(subscription).await.unwrap().into_inner();
    for largest in [true, false] {
        let envelopes = stream.message().await.unwrap().unwrap().envelopes;
        assert!(envelopes.len() <= ENVELOPES_MAX, "{}", envelopes.len());
        let (mut blocks, mut certificates) = (0, 0);
        for envelope in envelopes {
            match envelope.body.unwrap() {
                Body::Block(bytes) => {
                    Block::decode(bytes).unwrap();
                    blocks += 1;
                }
                Body::Certificate(bytes) => {
                    Certificate::from_bytes(&bytes).unwrap();
                    certificates += 1;
                }
                Body::Share(_) => unreachable!("all heights are certified"),
                Body::RandomShare(_) => unreachable!("all rounds have signatures"),
            }
        }
        assert_eq!(blocks == 1, largest);
        assert!(certificates > 1);
    }
    drop(stream);

    let wanted = FetchBlocksRequest {
        blocks: vec![(&PARENT).into(); FETCH_BLOCKS_MAX],
    };
    let blocks = peer.fetch_blocks(wanted).await.unwrap().into_inner().blocks;
    assert_eq!(blocks.len(), FETCH_BLOCKS_MAX);
    for block in blocks {
        Block::decode(block).unwrap();
    }

    let named = peer.fetch_inventory(FetchInventoryRequest::default()).await;
    let named = named.unwrap().into_inner().blocks;
    assert_eq!(named, PARENT.to_bytes().repeat(INVENTORY_MAX));

    let wanted = FetchCoinSharesRequest {
        rounds: vec![u64::MAX; COIN_SHARES_MAX],
    };
    let shares = peer.fetch_coin_shares(wanted).await.unwrap().into_inner();
    assert_eq!(shares.shares.len(), COIN_SHARES_MAX);

    let mut peer = client(channel);
    let height = Some(u64::MAX);
    let point = peer.get_sync_point(GetSyncPointRequest { height }).await;
    let point = point.unwrap().into_inner().point;
    assert_eq!(Point::from_bytes(&point), Ok(values::point()));

    let wanted = GetCommitsRequest {
        point: height,
        from_height: height,
    };
    let answer = for_commits(peer.clone()).get_commits(wanted).await;
    let commits = answer.unwrap().into_inner().commits;
    assert!(CommitRecord::from_bytes(&commits[0]).unwrap() == *commit);

    for start in [0, 255].map(|byte| Hash32([byte; 32])) {
        let wanted = GetStateChunkRequest {
            point: height,
            start: start.to_bytes().into(),
        };
        let found = peer.get_state_chunk(wanted).await.unwrap().into_inner();
        assert!(StateChunk::from_bytes(&found.chunk).unwrap() == chunk(start));
    }

    let wanted = GetCertificatesRequest { to_height: height };
    let found = peer.get_certificates(wanted).await.unwrap().into_inner();
    assert!(found.certificates.len() > 1);
    for certificate in found.certificates {
        Certificate::from_bytes(&certificate).unwrap();
    }

    let wanted = GetRandomnessRequest {
        above_round: u64::MAX,
    };
    let found = peer.get_randomness(wanted).await.unwrap().into_inner();
    assert_eq!(found.signatures.len(), 48 * RANDOM_ROUNDS_MAX);

    let wanted = GetWithdrawalsRequest {
        from_number: u64::MAX,
        below_number: u64::MAX,
    };
    let found = peer.get_withdrawals(wanted).await.unwrap().into_inner();
    assert!(found.withdrawals.len() > 1);
    for bytes in found.withdrawals {
        assert_eq!(Withdrawal::from_bytes(&bytes), Ok(values::withdrawal()));
    }

    let term = peer.get_term(GetTermRequest {}).await.unwrap().into_inner();
    assert_eq!(Term::from_bytes(&term.term), Ok(values::term()));

    let piece = peer.get_piece(GetPieceRequest { number: u32::MAX }).await;
    let piece = piece.unwrap().into_inner().piece;
    assert_eq!(piece.len(), STATE_VALUE_BYTES_MAX as usize);

    // A ceremony's members have tests of their own.
    calls.finish(|service| service != "CeremonyExchangeService");
}
