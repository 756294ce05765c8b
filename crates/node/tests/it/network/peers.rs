//! The peers' service.

use std::time::Duration;

use bytes::Bytes;
use quorate_node::time::unix_millis;
use quorate_rpc::peer::v1::envelope::Body;
use quorate_rpc::peer::v1::{
    FetchBlocksRequest, FetchCoinSharesRequest, FetchInventoryRequest, HelloRequest,
    SubscribeRequest, SubscribeResponse,
};
use quorate_rpc::types::v1;
use quorate_rpc::{ErrorReason, metadata_of, reason_of};
use quorate_types::{Certificate, Decode, FinalityShare, Round};
use tokio::time::timeout;
use tonic::{Code, Status, Streaming};

use super::chain::certificate;
use super::peer_fake::{Client, Listening, dial, greeting, listen, share, tls, usual};

async fn pair() -> (Listening, Client) {
    let committee = usual();
    let server = listen(&committee, tls(&committee, 0, 1)).await;
    let client = dial(&tls(&committee, 1, 2), 0, server.address);
    (server, client)
}

async fn subscribe(
    client: &Client,
    round: u64,
    height: u64,
) -> Result<Streaming<SubscribeResponse>, Status> {
    let request = SubscribeRequest {
        from_round: Some(round),
        from_height: Some(height),
        process: 1,
    };
    Ok(client.clone().subscribe(request).await?.into_inner())
}

/// Longest time for what is due to come.
const PATIENCE: Duration = Duration::from_secs(20);

fn block(round: u64) -> Bytes {
    format!("block {round}").into()
}

/// Blocks and finality of the next messages, until there are as many as asked of both.
async fn take(
    stream: &mut Streaming<SubscribeResponse>,
    blocks: usize,
    finality: usize,
) -> (Vec<Bytes>, Vec<Body>) {
    let (mut found_blocks, mut found_finality) = (Vec::new(), Vec::new());
    while found_blocks.len() < blocks || found_finality.len() < finality {
        let message = timeout(PATIENCE, stream.message()).await;
        let message = message.expect("something is due").unwrap();
        let envelopes = message.expect("the stream has no end").envelopes;
        assert!(!envelopes.is_empty());
        for envelope in envelopes {
            match envelope.body.unwrap() {
                Body::Block(block) => found_blocks.push(block),
                other => found_finality.push(other),
            }
        }
    }
    let found = (found_blocks.len(), found_finality.len());
    assert_eq!(found, (blocks, finality), "nothing comes twice");
    (found_blocks, found_finality)
}

#[tokio::test]
async fn a_subscription_cut_anywhere_goes_on_without_gaps() {
    let (server, client) = pair().await;
    let (rounds, executed, certified) = (9u64, 7u64, 4u64);
    server.fake.change(|state| {
        state.blocks = (1..=rounds)
            .map(|round| (Round(round), block(round)))
            .collect();
        (state.executed, state.certified) = (executed, certified);
    });
    for (round, height) in (1..=rounds + 1).zip((1..=executed + 1).cycle()) {
        let mut stream = subscribe(&client, round, height).await.unwrap();
        let blocks_due: Vec<Bytes> = (round..=rounds).map(block).collect();
        let heights_due: Vec<u64> = (height..=executed).collect();
        let (blocks, finality) = take(&mut stream, blocks_due.len(), heights_due.len()).await;
        assert_eq!(blocks, blocks_due);
        for (height, body) in heights_due.into_iter().zip(finality) {
            match body {
                Body::Certificate(bytes) => {
                    assert!(height <= certified);
                    assert_eq!(Certificate::from_bytes(&bytes), Ok(certificate(height)));
                }
                Body::Share(bytes) => {
                    assert!(height > certified);
                    assert_eq!(FinalityShare::from_bytes(&bytes), Ok(share(height)));
                }
                Body::Block(_) => unreachable!("sorted above"),
                Body::RandomShare(_) => unreachable!("the chain has no such rounds"),
            }
        }
    }
    // What comes later comes by itself.
    let mut stream = subscribe(&client, rounds + 1, executed + 1).await.unwrap();
    server
        .fake
        .change(|state| drop(state.blocks.insert(Round(rounds + 1), block(rounds + 1))));
    assert_eq!(take(&mut stream, 1, 0).await.0, [block(rounds + 1)]);
    server.fake.change(|state| state.executed += 1);
    take(&mut stream, 0, 1).await;
    server
        .fake
        .change(|state| drop(state.blocks.insert(Round(rounds + 2), block(rounds + 2))));
    assert_eq!(take(&mut stream, 1, 0).await.0, [block(rounds + 2)]);
}

#[tokio::test]
async fn shares_of_randomness_come_in_whatever_order_they_are_made() {
    let (server, client) = pair().await;
    let mut stream = subscribe(&client, 1, 1).await.unwrap();
    for (rounds, new) in [(vec![33, 34], 2), (vec![1, 33, 34], 1), (vec![34, 35], 1)] {
        server.fake.change(|state| state.random = rounds);
        take(&mut stream, 0, new).await;
    }
}

/// A certificate helps a peer that has missed others' shares; one that has them needs a share, and would have to verify a certificate.
#[tokio::test]
async fn who_comes_back_gets_certificates_and_who_is_there_gets_shares() {
    let (server, client) = pair().await;
    let certify = |height: u64, lowest_share: u64| {
        server.fake.change(|state| {
            (state.executed, state.certified) = (height, height);
            state.lowest_share = Some(lowest_share);
        });
    };
    certify(5, 1);
    let mut stream = subscribe(&client, 1, 4).await.unwrap();
    let (_, missed) = take(&mut stream, 0, 2).await;
    let is_certificate = |body: &Body| matches!(body, Body::Certificate(_));
    assert!(missed.iter().all(is_certificate), "{missed:?}");
    certify(7, 1);
    let (_, new) = take(&mut stream, 0, 2).await;
    assert!(!new.iter().any(is_certificate), "{new:?}");
    // Of these no share is left.
    certify(9, 100);
    let (_, late) = take(&mut stream, 0, 2).await;
    assert!(late.iter().all(is_certificate), "{late:?}");
}

#[tokio::test]
async fn large_blocks_come_in_messages_of_bounded_size() {
    let (server, client) = pair().await;
    let large = Bytes::from(vec![7; 4_472_832]);
    let sizes = server.fake.clone();
    sizes.change(|state| {
        state.blocks = (1..=12)
            .map(|round| match round {
                6 => (Round(round), large.clone()),
                _ => (Round(round), large.slice(..400_000)),
            })
            .collect();
    });
    let mut stream = subscribe(&client, 1, 1).await.unwrap();
    let mut lengths = Vec::new();
    while lengths.len() < 12 {
        let message = stream.message().await.unwrap().unwrap();
        let bytes = message
            .envelopes
            .into_iter()
            .map(|envelope| match envelope.body {
                Some(Body::Block(block)) => block.len(),
                other => panic!("{other:?}"),
            });
        let bytes: Vec<usize> = bytes.collect();
        assert!(bytes.len() == 1 || bytes.iter().sum::<usize>() <= 1024 * 1024);
        lengths.extend(bytes);
    }
    assert_eq!(lengths[5], large.len());
    assert_eq!(lengths.iter().sum::<usize>(), large.len() + 11 * 400_000);
}

#[tokio::test]
async fn a_newer_subscription_ends_the_older_of_the_same_peer_only() {
    let (server, client) = pair().await;
    let committee = usual();
    let other = dial(&tls(&committee, 2, 3), 0, server.address);
    let mut others = subscribe(&other, 1, 1).await.unwrap();
    let mut older = subscribe(&client, 1, 1).await.unwrap();
    let mut newer = subscribe(&client, 1, 1).await.unwrap();
    let status = older.message().await.unwrap_err();
    assert_eq!(
        (status.code(), reason_of(&status)),
        (Code::Aborted, Some(ErrorReason::Superseded))
    );
    server
        .fake
        .change(|state| drop(state.blocks.insert(Round(1), block(1))));
    assert_eq!(take(&mut newer, 1, 0).await.0, [block(1)]);
    assert_eq!(take(&mut others, 1, 0).await.0, [block(1)]);
}

#[tokio::test]
async fn faults_of_peers_have_reasons() {
    let (server, mut client) = pair().await;
    server
        .fake
        .change(|state| (state.executed, state.certified, state.lowest) = (9, 9, 5));
    let mut greetings = Vec::new();
    let base = greeting(&usual());
    greetings.push((base.clone(), None));
    let mut wrong = base.clone();
    wrong.epoch = Some(2);
    greetings.push((
        wrong,
        Some((Code::FailedPrecondition, ErrorReason::WrongNetwork)),
    ));
    let mut wrong = base.clone();
    wrong.shard = None;
    greetings.push((
        wrong,
        Some((Code::InvalidArgument, ErrorReason::InvalidField)),
    ));
    let mut wrong = base.clone();
    wrong.chain_id = Bytes::from_static(&[7; 31]);
    greetings.push((
        wrong,
        Some((Code::InvalidArgument, ErrorReason::InvalidField)),
    ));
    let mut wrong = base;
    (wrong.version_min, wrong.version_max) = (2, 3);
    greetings.push((
        wrong,
        Some((Code::FailedPrecondition, ErrorReason::UnsupportedVersion)),
    ));
    for (greeting, fault) in greetings {
        let found = client.hello(greeting).await.err();
        let found = found.map(|status| (status.code(), reason_of(&status).unwrap()));
        assert_eq!(found, fault);
    }

    let status = subscribe(&client, 1, 0).await.unwrap_err();
    assert_eq!(reason_of(&status), Some(ErrorReason::InvalidField));
    let mut stream = subscribe(&client, 1, 4).await.unwrap();
    let status = stream.message().await.unwrap_err();
    assert_eq!(
        (status.code(), reason_of(&status)),
        (Code::OutOfRange, Some(ErrorReason::CursorPruned))
    );
    assert_eq!(
        metadata_of(&status, "lowest_available_height").as_deref(),
        Some("5")
    );
}

#[tokio::test]
async fn rounds_that_are_pruned_are_told_and_refused() {
    let (server, mut client) = pair().await;
    server.fake.change(|state| {
        state.blocks = (7..=9).map(|round| (Round(round), block(round))).collect();
        state.lowest_round = 7;
    });
    let answer = client.hello(greeting(&usual())).await.unwrap().into_inner();
    assert_eq!(answer.lowest_available_round, Some(7));
    let mut stream = subscribe(&client, 7, 1).await.unwrap();
    assert_eq!(take(&mut stream, 3, 0).await.0.len(), 3);
    for round in [0, 1, 6] {
        let mut stream = subscribe(&client, round, 1).await.unwrap();
        let status = stream.message().await.unwrap_err();
        assert_eq!(
            (status.code(), reason_of(&status)),
            (Code::OutOfRange, Some(ErrorReason::RoundPruned))
        );
        let lowest = metadata_of(&status, "lowest_available_round");
        assert_eq!(lowest.as_deref(), Some("7"));
    }
}

#[tokio::test]
async fn fetches_are_checked_and_bounded() {
    let (server, mut client) = pair().await;
    server.fake.change(|state| {
        let large = Bytes::from(vec![7; 2 * 1024 * 1024]);
        state.blocks = (1..=4).map(|round| (Round(round), large.clone())).collect();
    });
    let reference = |round: u64, author, id: usize| v1::BlockRef {
        round,
        author,
        id: vec![1; id].into(),
    };
    let request = |blocks| FetchBlocksRequest { blocks };
    let wanted = (0..=4).map(|round| reference(round, Some(0), 32)).collect();
    let found = client
        .fetch_blocks(request(wanted))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(found.blocks.len(), 2, "a third would pass 5 MiB");

    let cases = [
        (Vec::new(), ErrorReason::InvalidField),
        (vec![reference(1, Some(0), 31)], ErrorReason::InvalidField),
        (vec![reference(1, None, 32)], ErrorReason::InvalidField),
        (vec![reference(1, Some(128), 32)], ErrorReason::InvalidField),
        (
            vec![reference(1, Some(0), 32); 513],
            ErrorReason::TooManyItems,
        ),
    ];
    for (blocks, reason) in cases {
        let status = client.fetch_blocks(request(blocks)).await.unwrap_err();
        assert_eq!(
            (status.code(), reason_of(&status)),
            (Code::InvalidArgument, Some(reason))
        );
    }
    let huge = vec![reference(1, Some(0), 32); 4_000];
    let status = client.fetch_blocks(request(huge)).await.unwrap_err();
    assert_eq!(
        status.code(),
        Code::OutOfRange,
        "refused unread: {status:?}"
    );
}

#[tokio::test]
async fn an_inventory_is_of_some_rounds_and_may_begin_after_a_block() {
    let (_server, mut client) = pair().await;
    let request = |highest_round, after| FetchInventoryRequest {
        lowest_round: 3,
        highest_round,
        after,
    };
    let reference = |id: usize| v1::BlockRef {
        round: 5,
        author: Some(1),
        id: vec![1; id].into(),
    };
    let told = client
        .fetch_inventory(request(3, Some(reference(32))))
        .await;
    assert_eq!(told.unwrap().into_inner().blocks.len(), 42);
    for (highest, after) in [(2, None), (u64::MAX, None), (9, Some(reference(31)))] {
        let status = client
            .fetch_inventory(request(highest, after))
            .await
            .unwrap_err();
        assert_eq!(reason_of(&status), Some(ErrorReason::InvalidField));
    }
}

#[tokio::test]
async fn coin_shares_are_told_apart_from_blocks_where_they_may_be() {
    let (_server, mut client) = pair().await;
    let request = |rounds| FetchCoinSharesRequest { rounds };
    let told = client.fetch_coin_shares(request(vec![99, 100, 7])).await;
    let shares = told.unwrap().into_inner().shares;
    let lengths: Vec<usize> = shares.iter().map(Bytes::len).collect();
    assert_eq!(lengths, [48, 0, 48]);
    for (rounds, reason) in [
        (vec![], ErrorReason::InvalidField),
        (vec![1; 129], ErrorReason::TooManyItems),
    ] {
        let status = client.fetch_coin_shares(request(rounds)).await.unwrap_err();
        assert_eq!(
            (status.code(), reason_of(&status)),
            (Code::InvalidArgument, Some(reason))
        );
    }
}

#[tokio::test]
async fn a_stopping_listener_ends_subscriptions() {
    let (server, client) = pair().await;
    let mut stream = subscribe(&client, 1, 1).await.unwrap();
    server.stop.send(()).unwrap();
    let status = stream.message().await.unwrap_err();
    assert_eq!(reason_of(&status), Some(ErrorReason::ShuttingDown));
    server.served.await.unwrap();
}

#[tokio::test]
async fn who_only_asks_takes_nobodys_place() {
    let (_server, client) = pair().await;
    let hello = async |process, visits| {
        let request = HelloRequest {
            process,
            visits,
            ..greeting(&usual())
        };
        client.clone().hello(request).await.unwrap().into_inner()
    };
    assert!(!hello(0, true).await.another_process);
    assert!(!hello(7, false).await.another_process, "it was free");
    // Process 1 has the place for as long as it reads.
    let _stream = subscribe(&client, 1, 1).await.unwrap();
    let asked = hello(0, true).await;
    assert!(asked.another_process, "it is taken");
    assert!(asked.clock_ms.unwrap().abs_diff(unix_millis()) < 600_000);
    assert!(!hello(1, false).await.another_process, "it still has it");
    assert!(hello(8, false).await.another_process);
}

#[tokio::test]
async fn who_greets_and_hangs_up_leaves_the_place_to_the_next() {
    let (server, first) = pair().await;
    let second = dial(&tls(&usual(), 1, 2), 0, server.address);
    let is_told = async |client: &Client, process| {
        let request = HelloRequest {
            process,
            ..greeting(&usual())
        };
        let answer = client.clone().hello(request).await.unwrap();
        answer.into_inner().another_process
    };
    assert!(!is_told(&first, 7).await);
    assert!(is_told(&second, 8).await);
    drop(first);
    let free = async {
        while is_told(&second, 8).await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    // Less than a greeting lasts on a connection that stays.
    let free = timeout(Duration::from_secs(8), free).await;
    free.expect("the place is kept for a process that is gone");
}
