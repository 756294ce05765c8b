//! A connection to a desk that the test plays.

use quorate_crypto::IdentitySecret;
use quorate_settlement::{Expiry, Order};
use quorate_types::{ChainId, DomainTag, InstrumentId, RejectCode, ShardId};
use quorate_venue::message::Note;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout_at;
use tokio_tungstenite::client_async;

use super::*;
use crate::venue::watched::Watched;

const VENUE: AccountId = AccountId([0; 32]);
const READY: AccountId = AccountId([1; 32]);
/// The desk does not say whether it has a line until the test does.
const LATE: AccountId = AccountId([2; 32]);

fn key() -> IdentitySecret {
    IdentitySecret::from_bytes(&[7; 32])
}

struct Client {
    socket: WebSocketStream<TcpStream>,
    challenge: u64,
    has_line: watch::Sender<Option<bool>>,
    unwatched: mpsc::UnboundedReceiver<AccountId>,
}

async fn play_desk(
    mut inputs: mpsc::Receiver<Input>,
    has_line: watch::Receiver<Option<bool>>,
    unwatched: mpsc::UnboundedSender<AccountId>,
) {
    while let Some(input) = inputs.recv().await {
        match input {
            Input::Ask(_, reply) => drop(reply.send(Ok(json!("done")))),
            Input::CatchUp(_, reply) => drop(reply.send(Vec::new())),
            Input::Owner(account, reply) => {
                let mut has_line = has_line.clone();
                tokio::spawn(async move {
                    let is_in = account == READY
                        || *has_line.wait_for(Option::is_some).await.unwrap() == Some(true);
                    let owner = is_in.then(|| key().public());
                    let _ = reply.send(owner.ok_or(RejectCode::BudgetExceeded.into()));
                });
            }
            Input::Unwatch(account) => unwatched.send(account).unwrap(),
            _ => {}
        }
    }
}

impl Client {
    async fn connect() -> Self {
        let (desk, inputs) = mpsc::channel(16);
        let (has_line, (unwatch, unwatched)) =
            (watch::Sender::new(None), mpsc::unbounded_channel());
        tokio::spawn(play_desk(inputs, has_line.subscribe(), unwatch));
        let house = House {
            chain: ChainId([1; 32]),
            shard: ShardId(0),
            venue: VENUE,
            desk,
            news: broadcast::Sender::new(1),
            watched: Watched::default(),
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        tokio::spawn(serve(house, listener.accept().await.unwrap().0));
        let (mut socket, _) = client_async("ws://127.0.0.1", stream).await.unwrap();
        let hello = socket.next().await.unwrap().unwrap().into_text().unwrap();
        let hello: Note = serde_json::from_str(&hello).unwrap();
        Self {
            socket,
            challenge: hello.params["challenge"].as_u64().unwrap(),
            has_line,
            unwatched,
        }
    }

    fn login(&self, account: AccountId) -> Request {
        let order = Order {
            chain: ChainId([1; 32]),
            shard: ShardId(0),
            account,
            venue: VENUE,
            instrument: InstrumentId(0),
            is_buy: true,
            lots: 0,
            limit_price: 0,
            fee_cap_ppm: 0,
            is_reduce_only: false,
            expires: Expiry::Time(1),
            nonce: self.challenge,
        };
        let signature = key().sign(DomainTag::OrderSignature, &order.id().0);
        Request::Login(Box::new(SignedOrder { order, signature }))
    }

    /// Sends all without waiting, numbered from 0.
    async fn send(&mut self, requests: &[Request]) {
        for (id, request) in (0..).zip(requests) {
            self.socket.send(request.write(id).into()).await.unwrap();
        }
    }

    async fn next(&mut self) -> Message {
        let end = Instant::now() + 2 * PATIENCE;
        loop {
            let message = timeout_at(end, self.socket.next()).await.unwrap();
            match message.unwrap().unwrap() {
                Message::Ping(_) => {}
                message => return message,
            }
        }
    }

    /// The results of the next answers, by their ids.
    async fn results(&mut self, count: usize) -> Value {
        let mut results = serde_json::Map::new();
        for _ in 0..count {
            let text = self.next().await.into_text().unwrap();
            let answer: Answer = serde_json::from_str(&text).unwrap();
            results.insert(answer.id.to_string(), answer.result.unwrap_or_default());
        }
        results.into()
    }
}

#[tokio::test]
async fn only_what_depends_on_a_login_waits_for_it() {
    let mut client = Client::connect().await;
    let channels = vec![Channel::Fills(LATE)];
    let requests = [
        client.login(READY),
        client.login(LATE),
        Request::CancelAll(LATE, None),
        Request::Subscribe(channels.clone()),
        Request::Unsubscribe(channels.clone()),
        Request::CancelAll(READY, None),
    ];
    client.send(&requests).await;
    assert_eq!(client.results(2).await, json!({"0": "ok", "5": "done"}));
    client.has_line.send_replace(Some(true));
    let rest = json!({"1": "ok", "2": "done", "3": [channels[0].to_string()], "4": []});
    assert_eq!(client.results(4).await, rest);
}

#[tokio::test]
async fn a_login_whose_client_has_left_gives_its_place_back() {
    let mut client = Client::connect().await;
    client
        .send(&[client.login(LATE), Request::Instruments])
        .await;
    client.results(1).await;
    client.socket.close(None).await.unwrap();
    while let Some(Ok(_)) = client.socket.next().await {}
    tokio::time::pause();
    client.has_line.send_replace(Some(false));
    assert_eq!(client.unwatched.recv().await, Some(LATE));
}

#[tokio::test]
async fn a_request_that_is_too_long_is_told_from_a_broken_line() {
    let mut client = Client::connect().await;
    let long = " ".repeat(REQUEST_BYTES_MAX + 1);
    client.socket.send(long.into()).await.unwrap();
    let Message::Close(Some(why)) = client.next().await else {
        panic!("no reason is given");
    };
    assert_eq!(why.code, CloseCode::Size);
}
