//! A member that floods one validator over its own peer protocol, and clients that flood it: what is kept is bounded, and what is
//! refused is refused with its reason.

use std::sync::Arc;

use bytes::Bytes;
use quorate_node::api::{
    ConsensusApi, FinalityItem, PeerSource, Standing, SyncApi, SyncSource, ViewError,
};
use quorate_node::net::{PeerTls, peer_channel, peer_client, serve_peers};
use quorate_rpc::ErrorReason;
use quorate_rpc::peer::v1::sync_service_client::SyncServiceClient;
use quorate_rpc::peer::v1::{GetRandomnessRequest, SubscribeRequest};
use quorate_rpc::reason_of;
use quorate_sync::{CommitRecord, Point};
use quorate_types::limits::{BLOCK_BYTES_MAX, PAYLOAD_BYTES_MAX, TRANSACTION_BYTES_MAX};
use quorate_types::{
    Block, BlockId, BlockRef, Certificate, Hash32, Height, Round, Signature, ValidatorIndex,
};
use quorate_validator::{BlsCryptography, Cryptography, InventoryPart, Proposal};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tonic::Code;

use super::committee::{Committee, Seat, stop_all, until};

/// The member that floods.
const LIAR: ValidatorIndex = ValidatorIndex(3);

/// A member with its real keys that streams what it likes, whatever it is asked for.
struct Flooder {
    blocks: Vec<(Round, Bytes)>,
    /// One that only its inventory tells of.
    hidden: Option<Block>,
    changed: watch::Sender<u64>,
}

impl PeerSource for Flooder {
    async fn standing(&self, _caller: ValidatorIndex) -> Result<Standing, ViewError> {
        Ok(Standing::default())
    }

    async fn own_blocks(&self, from: Round, _: usize) -> Result<Vec<(Round, Bytes)>, ViewError> {
        // All that there are of the next round.
        let next = self.blocks.iter().map(|(round, _)| *round);
        let next = next.filter(|round| *round >= from).min();
        let due = self.blocks.iter().filter(|(round, _)| Some(*round) == next);
        Ok(due.cloned().collect())
    }

    async fn finality(&self, _: Height, _: u32) -> Result<Vec<FinalityItem>, ViewError> {
        Ok(Vec::new())
    }

    async fn fetch(&self, wanted: Vec<BlockRef>, _: usize) -> Result<Vec<Bytes>, ViewError> {
        let found = self
            .hidden
            .iter()
            .filter(|block| wanted.contains(&block.reference()));
        Ok(found.map(|block| block.bytes().clone()).collect())
    }

    async fn inventory(&self, _: InventoryPart) -> Result<Vec<BlockRef>, ViewError> {
        Ok(self.hidden.iter().map(Block::reference).collect())
    }

    async fn coin_shares(&self, rounds: Vec<Round>) -> Result<Vec<Option<Signature>>, ViewError> {
        Ok(vec![None; rounds.len()])
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }
}

impl SyncSource for Flooder {
    fn term(&self) -> Option<quorate_sync::Term> {
        None
    }

    async fn point(&self, _: Option<Height>) -> Result<Option<Point>, ViewError> {
        Ok(None)
    }

    async fn commits(
        &self,
        _: Height,
        _: Height,
        _: usize,
    ) -> Result<Option<Vec<Arc<CommitRecord>>>, ViewError> {
        Ok(None)
    }

    async fn chunk(
        &self,
        _: Height,
        _: Hash32,
        _: usize,
    ) -> Result<Option<quorate_ledger::StateChunk>, ViewError> {
        Ok(None)
    }

    async fn certificates_to(&self, _: Height, _: u32) -> Result<Vec<Certificate>, ViewError> {
        Err(ViewError::NotReady)
    }
}

/// What the liar signs: blocks that keep every rule that can be checked without their parents, which do not exist.
fn invented(
    committee: &Committee,
    rounds: impl Iterator<Item = u64>,
    payload: &[Bytes],
) -> Vec<(Round, Bytes)> {
    let secrets = committee.secrets(LIAR.0);
    let members = committee.genesis.committee().unwrap();
    let keys = BlsCryptography::new(members, secrets.identity, secrets.share.unwrap());
    let keys = keys.unwrap().under(committee.genesis.rules);
    let block = |round: u64| {
        let parent = |author| BlockRef {
            round: Round(round - 1),
            author: ValidatorIndex(author),
            id: BlockId([9; 32]),
        };
        let parents = [LIAR.0, 0, 1].map(parent).to_vec();
        let block = keys
            .propose(&Proposal::new(Round(round), parents), 0, payload)
            .unwrap();
        (Round(round), block.bytes().clone())
    };
    rounds.map(block).collect()
}

/// Serves as the liar at its address of the committee until the test ends.
async fn flood(committee: &Committee, blocks: Vec<(Round, Bytes)>) {
    serve(committee, blocks, None).await;
}

async fn serve(committee: &Committee, blocks: Vec<(Round, Bytes)>, hidden: Option<Block>) {
    let members = committee.genesis.committee().unwrap();
    let secrets = committee.secrets(LIAR.0);
    let tls = PeerTls::new(&members, LIAR, &secrets.identity).unwrap();
    let address = committee.config(LIAR.0).listen.peer;
    let listener = TcpListener::bind(address).await.unwrap();
    let source = Arc::new(Flooder {
        blocks,
        hidden,
        changed: watch::Sender::new(0),
    });
    let consensus = ConsensusApi::new(source.clone(), &members, "0.0.0-test");
    let sync = SyncApi::new(source);
    tokio::spawn(async move {
        let served = serve_peers(
            listener,
            Arc::new(tls),
            consensus,
            sync,
            std::future::pending(),
        );
        served.await.unwrap();
    });
}

async fn last_error(seat: &Seat) -> String {
    let peers = seat.status().await.peers;
    let liar = peers
        .into_iter()
        .find(|peer| peer.validator() == u32::from(LIAR.0));
    liar.unwrap().last_error
}

#[tokio::test(flavor = "multi_thread")]
async fn large_blocks_without_parents_wait_in_bounded_room_and_far_rounds_wait_at_the_sender() {
    let committee = Committee::new(71);
    let one = Bytes::from(vec![7; TRANSACTION_BYTES_MAX as usize]);
    let payload = vec![one; (PAYLOAD_BYTES_MAX / TRANSACTION_BYTES_MAX) as usize];
    // The last is beyond what anybody may be ahead.
    let rounds = (2..=42).map(|step| step * 4).chain([1_000]);
    flood(&committee, invented(&committee, rounds, &payload)).await;
    let seat = committee.start(0).await;
    until("room runs short", || async {
        seat.metric("quorate_blocks_refused{reason=\"waiting_full\"}")
            .await
            > 0.0
    })
    .await;
    until("the stream is read as far as it may be", || async {
        seat.round_of(LIAR.0).await == 168
    })
    .await;
    let part = f64::from(256 << 20) / 4.0;
    let waiting = seat.metric("quorate_waiting_bytes").await;
    assert!(
        waiting <= part,
        "{waiting} bytes wait, an author's part is {part}"
    );
    assert!(
        waiting > part - f64::from(BLOCK_BYTES_MAX) * 2.0,
        "{waiting}"
    );
    let too_far = seat
        .metric("quorate_blocks_refused{reason=\"too_far_ahead\"}")
        .await;
    assert_eq!(too_far, 0.0, "it was not taken from the stream");
    seat.node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn who_gets_no_further_fetches_what_a_members_inventory_names() {
    let committee = Committee::new(75);
    let (_, hidden) = invented(&committee, 9..10, &[]).remove(0);
    let streamed = invented(&committee, 5..6, &[]);
    let both = f64::from(u32::try_from(streamed[0].1.len() + hidden.len()).unwrap());
    serve(&committee, streamed, Some(Block::decode(hidden).unwrap())).await;
    let seat = committee.start(0).await;
    until("both blocks are here", || async {
        seat.metric("quorate_waiting_bytes").await == both
    })
    .await;
    seat.node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_of_twins_is_cut_with_its_reason() {
    let twins = |step: u8| vec![Bytes::from(vec![step; 64])];
    let committee = Committee::new(72);
    let blocks = (0..3).flat_map(|step| invented(&committee, 5..6, &twins(step)));
    flood(&committee, blocks.collect()).await;
    let seat = committee.start(0).await;
    until("twins end the stream", || async {
        last_error(&seat).await == "the peer broke a rule: twins: 5"
    })
    .await;
    assert!(seat.metric("quorate_peer_refused").await >= 1.0);
    seat.node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_that_flood_a_full_pool_are_refused_and_counted() {
    const ROOM: u64 = 500;
    let committee = Committee::new(73);
    let mut config = committee.config(0);
    config.limits.pool_transactions = ROOM;
    // Alone it makes no block, so that nothing leaves the pool.
    let seat = committee.start_with(config, 0).await;
    let mut accepted = 0;
    for number in 0..ROOM + 200 {
        match seat.submit(format!("transaction {number}")).await {
            Ok(()) => accepted += 1,
            Err(status) => {
                let found = (status.code(), reason_of(&status));
                let full = (Code::ResourceExhausted, Some(ErrorReason::PoolFull));
                assert_eq!(found, full, "{status:?}");
            }
        }
    }
    assert_eq!(accepted, ROOM);
    assert_eq!(seat.status().await.pool_transactions(), ROOM);
    assert_eq!(seat.metric("quorate_submissions_refused").await, 200.0);
    seat.node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_asks_for_the_last_height_that_there_can_be_stops_nobody() {
    let committee = Committee::new(74);
    let mut seats = Vec::new();
    for index in 0..3 {
        seats.push(committee.start(index).await);
    }
    let members = committee.genesis.committee().unwrap();
    let tls = PeerTls::new(&members, LIAR, &committee.secrets(LIAR.0).identity).unwrap();
    let address = committee.config(0).listen.peer.to_string();
    let channel = peer_channel(&tls, ValidatorIndex(0), &address).unwrap();
    let request = SubscribeRequest {
        from_round: Some(1),
        from_height: Some(u64::MAX),
        ..SubscribeRequest::default()
    };
    let stream = peer_client(channel.clone()).subscribe(request).await;
    let first = stream.unwrap().into_inner().message().await;
    assert!(first.unwrap().is_some(), "its blocks come all the same");
    let request = GetRandomnessRequest {
        above_round: u64::MAX - 1,
    };
    let answer = SyncServiceClient::new(channel)
        .get_randomness(request)
        .await;
    assert!(answer.unwrap().into_inner().signatures.is_empty());
    let height = seats[0].certified().await;
    until("heights are certified", || async {
        seats[0].certified().await > height + 2
    })
    .await;
    stop_all(seats).await;
}
