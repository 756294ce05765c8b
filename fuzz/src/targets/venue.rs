//! What clients say to a venue, and what it reads back from its journal.

use quorate_settlement::{Expiry, Order, SignedOrder};
use quorate_types::{
    AccountId, ChainId, Decode, Encode, Epoch, Hash32, Height, IdentitySignature, InstrumentId,
    Losses, RejectCode, Round, ShardId,
};
use quorate_venue::message::{Call, Channel, Request};
use quorate_venue::{At, Batched, Manner, Record, State};

use super::types::codec;
use crate::Target;

pub(super) fn targets() -> Vec<Target> {
    vec![
        Target::new("venue-request", request, requests),
        codec!("venue-record", Record, records()),
        Target::new(
            "venue-state",
            |bytes| State::from_bytes(bytes).is_ok(),
            states,
        )
        .allocated_max(1 << 20),
    ]
}

fn order(is_buy: bool) -> SignedOrder {
    let order = Order {
        chain: ChainId([1; 32]),
        shard: ShardId(0),
        account: AccountId([is_buy.into(); 32]),
        venue: AccountId([2; 32]),
        instrument: InstrumentId(1),
        is_buy,
        lots: 5,
        limit_price: 200_000_000_000,
        fee_cap_ppm: 500,
        is_reduce_only: false,
        expires: Expiry::Time(1_000_000),
        nonce: 1,
    };
    let signature = IdentitySignature([3; 64]);
    SignedOrder { order, signature }
}

/// A request that is understood is understood alike when it is written anew.
fn request(bytes: &[u8]) -> bool {
    let Ok(request) = Call::read(&String::from_utf8_lossy(bytes)).request else {
        return false;
    };
    assert_eq!(Call::read(&request.write(1)).request, Ok(request));
    true
}

fn requests() -> Vec<Vec<u8>> {
    let (account, instrument) = (AccountId([1; 32]), InstrumentId(7));
    let channels = vec![Channel::Book(instrument), Channel::Fills(account)];
    let requests = [
        Request::Login(Box::new(order(true))),
        Request::Order(Box::new(order(false)), Manner::PostOnly),
        Request::Cancel(account, Hash32([4; 32])),
        Request::CancelAll(account, Some(instrument)),
        Request::Fills(account, 9),
        Request::Book(instrument),
        Request::Instruments,
        Request::Subscribe(channels),
    ];
    requests.map(|request| request.write(1).into_bytes()).into()
}

/// Two orders meet twice, and the chain refuses one of the trades.
fn records() -> Vec<Record> {
    let [maker, taker] = [true, false].map(|is_buy| order(is_buy).order.id());
    let matched = Record::Matched {
        maker,
        taker,
        lots: 2,
        time_ms: 1_000,
    };
    let operation = Hash32([5; 32]);
    vec![
        Record::Opened(order(true)),
        Record::Opened(order(false)),
        matched.clone(),
        matched,
        Record::Batched(Batched {
            batch: 0,
            sequence: 0,
            valid_until: Round(100),
            expired: Vec::new(),
            trades: vec![1, 2],
            operation,
            signature: IdentitySignature([6; 64]),
        }),
        Record::Settled {
            batch: 0,
            operation,
            at: At {
                epoch: Epoch(0),
                height: Height(9),
            },
            refused: vec![None, Some(RejectCode::Tick)],
        },
        Record::Closed(maker),
        Record::Term(Epoch(1), Losses::default()),
        Record::Started(1 << 50),
    ]
}

/// The state after each of those records.
fn states() -> Vec<Vec<u8>> {
    let mut state = State::default();
    let after = |record| {
        state.apply(&record).unwrap();
        state.to_bytes()
    };
    records().into_iter().map(after).collect()
}
