//! Whole validators of a chain that runs a market: what clients learn is proved to them, survives a restart, and comes to who
//! joins late.

use std::time::{SystemTime, UNIX_EPOCH};

use quorate_light::{TrustedKey, VerifiedHeader};
use quorate_margin::Terms;
use quorate_rpc::settlement::v1::subscribe_events_request::Start;
use quorate_rpc::settlement::v1::{
    GetAccountRequest, GetMarginRequest, ListFeedsRequest, ListInstrumentsRequest,
    SubscribeEventsRequest, SubscribeEventsResponse,
};
use quorate_rpc::submit::v1::{SubmitTransactionRequest, SubmitTransactionResponse, WaitFor};
use quorate_rpc::types::v1::Verdict;
use quorate_rpc::types::v1::market_event::Event;
use quorate_rpc::{ErrorReason, metadata_of, reason_of};
use quorate_settlement::simulation::{ETH_FEED, Keys, QUOTE, listing_of, round_of};
use quorate_settlement::{Account, Body, Leg, SignedOperation};
use quorate_types::{Decode, Encode, EntryKey, InstrumentId, Outcome};
use tonic::Status;

use super::committee::{Committee, Seat, stop_all, until};

const PERPETUAL: InstrumentId = InstrumentId(1);
const PRICE: i64 = 200_000_000_000;
const DOLLAR: u128 = 1_000_000;
/// Others can join at every 128th height.
const POINT: u64 = 130;

pub(super) struct Market {
    pub(super) keys: Keys,
    pub(super) committee: Committee,
    pub(super) trusted: TrustedKey,
}

impl Market {
    pub(super) fn new(seed: u64) -> Self {
        let mut keys = Keys::new(2);
        let settle = |genesis: &mut _| keys.settle(genesis, 1_000_000 * DOLLAR);
        let committee = Committee::altered(seed, settle);
        let of = &committee.genesis;
        let trusted = TrustedKey::new(of.chain_id(), of.shard, of.epoch, &of.group_key);
        Self {
            trusted: trusted.unwrap(),
            keys,
            committee,
        }
    }

    pub(super) fn calm(self) -> Self {
        let committee = self.committee.calm();
        Self { committee, ..self }
    }

    fn price(&self, round: u64, price: i64) -> SignedOperation {
        self.price_of_age(round, price, 0)
    }

    fn price_of_age(&self, round: u64, price: i64, age_ms: u64) -> SignedOperation {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let now_ms = u64::try_from(now.as_millis()).unwrap();
        let round = round_of(round, now_ms - age_ms, price, &[], &[]);
        self.keys.price(ETH_FEED, round)
    }

    fn post(&self, owner: usize, dollars: u128) -> SignedOperation {
        let (asset, amount) = (QUOTE, dollars * DOLLAR);
        let body = Body::Post { asset, amount };
        self.keys.sign(&[(owner, 0)], body)
    }

    fn trade(&self, sequence: u64, lots: i64) -> SignedOperation {
        let (instrument, price) = (PERPETUAL, PRICE);
        let leg = Leg {
            instrument,
            lots,
            price,
        };
        let signers = [(0, sequence), (1, sequence)];
        self.keys.sign(&signers, Body::Trade(vec![leg]))
    }

    fn verify(&self, certificate: Option<&quorate_rpc::types::v1::Certificate>) -> VerifiedHeader {
        let certificate = &certificate.unwrap().canonical;
        self.trusted.verify_certificate(certificate).unwrap()
    }

    /// Applies an operation and verifies the receipt that says so.
    pub(super) async fn apply(
        &self,
        seat: &Seat,
        signed: &SignedOperation,
    ) -> SubmitTransactionResponse {
        let answer = send(seat, signed, WaitFor::Certified).await.unwrap();
        let outcome = answer.outcome.as_ref().unwrap();
        let header = self.verify(outcome.certificate.as_ref());
        let (receipt, place) = (&outcome.receipt, &outcome.inclusion);
        let (receipt, place) = (receipt.as_ref().unwrap(), place.as_ref().unwrap());
        let receipt = header.verify_receipt(&receipt.canonical, &place.canonical);
        let receipt = receipt.unwrap();
        assert_eq!(receipt.transaction.0, signed.operation.id().0);
        let is_applied = matches!(receipt.outcome, Outcome::Market { .. });
        assert!(is_applied, "{receipt:?}");
        answer
    }

    /// An owner's account as a validator proves it.
    async fn account(&self, seat: &Seat, owner: usize) -> Account {
        let id = self.keys.account(owner);
        let request = GetAccountRequest {
            account_id: id.0.to_vec().into(),
            height: None,
        };
        let answer = seat.settlement.clone().get_account(request).await;
        let answer = answer.unwrap().into_inner();
        let header = self.verify(answer.certificate.as_ref());
        let (value, proof) = (answer.account.unwrap().canonical, answer.proof.unwrap());
        let key = EntryKey::Account(id);
        let proved = header.verify_entry(&key, &value, &proof.canonical);
        assert_eq!(proved, Ok(()));
        Account::from_bytes(&value).unwrap()
    }
}

async fn send(
    seat: &Seat,
    signed: &SignedOperation,
    wait: WaitFor,
) -> Result<SubmitTransactionResponse, Status> {
    let request = SubmitTransactionRequest {
        transaction: signed.to_bytes().into(),
        wait: wait.into(),
    };
    let answer = seat.submit.clone().submit_transaction(request).await;
    answer.map(tonic::Response::into_inner)
}

/// Messages with events from a start on, until one has an event of trading.
async fn events(seat: &Seat, start: Start) -> Vec<SubscribeEventsResponse> {
    let request = SubscribeEventsRequest { start: Some(start) };
    let answer = seat.settlement.clone().subscribe_events(request).await;
    let mut stream = answer.unwrap().into_inner();
    let mut messages = Vec::new();
    while messages.len() < 2 {
        let message = stream.message().await.unwrap().unwrap();
        if !message.events.is_empty() {
            messages.push(message);
        }
    }
    messages
}

/// Opens the market on a committee of three: a perpetual, a price, collateral and a trade.
async fn open(market: &Market, seats: &[Seat]) {
    let listing = listing_of(PERPETUAL, ETH_FEED, Terms::Perpetual);
    let opening = [
        market.keys.list(listing),
        market.price(1, PRICE),
        market.post(0, 10_000),
        market.post(1, 10_000),
    ];
    for (signed, seat) in opening.iter().zip(seats.iter().cycle()) {
        market.apply(seat, signed).await;
    }
    let answer = market.apply(&seats[0], &market.trade(1, 100)).await;
    let verdicts: Vec<_> = answer.outlooks.iter().map(|of| of.verdict()).collect();
    assert_eq!(verdicts, [Verdict::MustHold; 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_market_is_proved_restarted_and_joined() {
    let market = Market::new(41);
    let mut seats = Vec::new();
    for index in 0..3 {
        seats.push(market.committee.start(index).await);
    }
    open(&market, &seats).await;
    for seat in &seats {
        until("the trade is certified", || async {
            market.account(seat, 0).await.lots_of(PERPETUAL) == 100
        })
        .await;
    }
    look_around(&market, &seats[1]).await;

    // What anybody may ask for happens again under its id, and is answered with its own receipt.
    let account = market.keys.account(0);
    let mark = market.keys.sign(&[], Body::Mark { account });
    let first = market.apply(&seats[0], &mark).await.outcome.unwrap();
    let second = market.apply(&seats[0], &mark).await.outcome.unwrap();
    assert!(first.height < second.height, "both at {}", first.height);

    // Far more than there is margin for costs no block.
    let hopeless = market.trade(2, 100_000);
    let refused = send(&seats[0], &hopeless, WaitFor::Accepted).await;
    let status = refused.unwrap_err();
    assert_eq!(reason_of(&status), Some(ErrorReason::TransactionRejected));
    assert_eq!(metadata_of(&status, "code").as_deref(), Some("4001"));

    // Who joins late has the same state without having executed anything of it.
    until("others can join", || async {
        seats[0].certified().await >= POINT
    })
    .await;
    seats.push(market.committee.join(3).await);
    let joined = market.account(&seats[3], 1).await;
    assert_eq!(joined.lots_of(PERPETUAL), -100);
    market.apply(&seats[3], &market.trade(2, -40)).await;
    let height = seats[0].certified().await;
    let header = seats[0].header(height).await;
    until("the joined one certifies", || async {
        seats[3].certified().await >= height
    })
    .await;
    assert_eq!(seats[3].header(height).await, header);
    stop_all(seats).await;

    // All stop and start again, each from its checkpoint and its log.
    let market = market.calm();
    let seats = market.committee.start_all().await;
    for seat in &seats {
        until("what was certified is certified again", || async {
            seat.certified().await >= height
        })
        .await;
        assert_eq!(seat.header(height).await, header);
        seat.assert_no_evidence().await;
    }
    market.apply(&seats[2], &market.trade(3, -60)).await;
    until("the positions are closed", || async {
        market.account(&seats[2], 0).await.positions.is_empty()
    })
    .await;
    stop_all(seats).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_tell_a_silent_oracle_from_a_halted_one() {
    let market = Market::new(43).calm();
    let seats = market.committee.start_all().await;
    let seat = &seats[0];
    let shows = async |fresh: bool, halted: bool, is_old: bool| {
        let of = async |name| {
            let name = format!("quorate_feed_{name}{{feed=\"{}\"}}", ETH_FEED.0);
            seat.metric(&name).await
        };
        (of("fresh").await > 0.0) == fresh
            && (of("halted").await > 0.0) == halted
            && (of("age_seconds").await >= 3_600.0) == is_old
    };
    until("the chain has a time", || async {
        seat.certified().await > 3
    })
    .await;
    // Good for an hour, of which a second is left: one that comes too late is sent anew.
    until("an old price counts", || async {
        let old = market.price_of_age(1, PRICE, 3_599_000);
        let _ = send(seat, &old, WaitFor::Certified).await;
        seat.metric("quorate_feed_age_seconds").await > 0.0
    })
    .await;
    until("it is stale", || shows(false, false, true)).await;
    market.apply(seat, &market.price(2, PRICE)).await;
    until("it is fresh", || shows(true, false, false)).await;
    market.apply(seat, &market.price(3, PRICE / 2)).await;
    until("it is halted", || shows(false, true, false)).await;
    stop_all(seats).await;
}

/// What the other calls of the service say.
async fn look_around(market: &Market, seat: &Seat) {
    let mut client = seat.settlement.clone();
    let request = ListInstrumentsRequest::default();
    let answer = client.list_instruments(request).await.unwrap().into_inner();
    let [perpetual] = answer.instruments.as_slice() else {
        panic!("one instrument");
    };
    assert_eq!(perpetual.open_interest(), 100);
    assert_eq!(perpetual.mark_atoms(), 20_000_000);
    assert!(answer.next_page_token.is_empty());
    let answer = client.list_feeds(ListFeedsRequest {}).await.unwrap();
    assert_eq!(answer.into_inner().feeds[0].price(), PRICE);

    let request = GetMarginRequest {
        account_id: market.keys.account(0).0.to_vec().into(),
    };
    let answer = client.get_margin(request).await.unwrap().into_inner();
    let robust: i128 = answer.outlook.unwrap().robust_atoms.parse().unwrap();
    let surplus: i128 = answer.surplus_atoms.parse().unwrap();
    assert_eq!(robust, surplus, "nothing is pending");
    let [feed] = answer.feeds.as_slice() else {
        panic!("one feed");
    };
    let binding = &feed.scenarios[usize::try_from(feed.binding()).unwrap()];
    assert!(binding.price < PRICE, "a fall is worst for who is long");
    let request = GetMarginRequest {
        account_id: vec![7; 32].into(),
    };
    let status = client.get_margin(request).await.unwrap_err();
    assert_eq!(reason_of(&status), Some(ErrorReason::NoMargin));

    // The price, then nothing but the trade's fee; a stream that is cut goes on with its token.
    market.apply(seat, &market.price(2, PRICE)).await;
    let all = events(seat, Start::FromHeight(1)).await;
    let rounds = all.iter().flat_map(|message| &message.events);
    let rounds: Vec<_> = rounds
        .filter_map(|event| match event.event.as_ref()?.event.as_ref()? {
            Event::Priced(priced) => priced.round,
            _ => None,
        })
        .collect();
    assert_eq!(rounds, [1, 2]);
    market.apply(seat, &market.price(3, PRICE)).await;
    let rest = events(seat, Start::ResumeToken(all[0].resume_token.clone())).await;
    assert_eq!(rest[0], all[1]);
}
