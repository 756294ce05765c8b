//! One client's connection. Whoever reads too slowly misses changes of books and gets them whole instead; whoever does not read loses
//! the connection.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::stream::FuturesOrdered;
use futures_util::{SinkExt, StreamExt};
use quorate_node::random;
use quorate_settlement::SignedOrder;
use quorate_types::AccountId;
use quorate_venue::Refusal;
use quorate_venue::message::{Answer, Call, Channel, Hello, Request, Told};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::sync::{broadcast, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, timeout};
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, accept_async_with_config};

use super::desk::{Answered, Input, News, Since};
use super::house::House;

/// Most bytes of a request: an order takes some 600.
const REQUEST_BYTES_MAX: usize = 16 * 1024;
/// Requests of one connection that wait for their answers; then no more are read.
const ASKED_MAX: usize = 256;
/// Channels that one connection follows.
const CHANNELS_MAX: usize = 1_024;
/// How long a client may take to read a message, or to say hello.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often a client is asked whether it is there.
const PING: Duration = Duration::from_secs(15);

/// Why a connection ends.
enum End {
    Left,
    Slow,
    TooLong,
}

impl<E: std::error::Error> From<E> for End {
    fn from(_: E) -> Self {
        Self::Left
    }
}

type Reply = oneshot::Receiver<Answered>;

struct Connection {
    house: House,
    socket: WebSocketStream<TcpStream>,
    challenge: u64,
    accounts: BTreeSet<AccountId>,
    /// What it follows, and the last number that it has of that.
    channels: BTreeMap<Channel, Option<u64>>,
    /// The login that is under way, one at most, with the id of its call.
    login: JoinSet<(Value, Result<AccountId, Refusal>)>,
    /// Calls that may depend on it, in order. All others go on meanwhile.
    held: Vec<Call>,
}

/// Serves a client until it leaves.
pub(super) async fn serve(house: House, stream: TcpStream) {
    let config = WebSocketConfig::default()
        .max_message_size(Some(REQUEST_BYTES_MAX))
        .max_frame_size(Some(REQUEST_BYTES_MAX));
    // Orders are short, and nobody wants them to wait for more.
    let _ = stream.set_nodelay(true);
    let accepted = timeout(PATIENCE, accept_async_with_config(stream, Some(config))).await;
    let Ok(Ok(socket)) = accepted else {
        return;
    };
    let news = house.news.subscribe();
    let connection = Connection {
        house,
        socket,
        challenge: challenge(),
        accounts: BTreeSet::new(),
        channels: BTreeMap::new(),
        login: JoinSet::new(),
        held: Vec::new(),
    };
    connection.run(news).await;
}

impl Connection {
    async fn run(mut self, news: broadcast::Receiver<News>) {
        let too_long = CloseFrame {
            code: CloseCode::Size,
            reason: "a request has at most 16 KiB".into(),
        };
        if let Err(end @ (End::Slow | End::TooLong)) = self.attend(news).await {
            let why = matches!(end, End::TooLong).then_some(too_long);
            let _ = timeout(PATIENCE, self.socket.close(why)).await;
        }
        drop(self.socket);
        // One that fails gives its account's place back.
        self.login.join_next().await;
    }

    async fn attend(&mut self, mut news: broadcast::Receiver<News>) -> Result<(), End> {
        let hello = Hello {
            chain: self.house.chain.to_hex(),
            shard: self.house.shard.0,
            venue: self.house.venue.to_hex(),
            challenge: self.challenge,
        };
        self.say(hello.write()).await?;
        let mut asked = FuturesOrdered::new();
        let mut ping = interval(PING);
        let mut heard = Instant::now();
        loop {
            let mut calls = Vec::new();
            tokio::select! {
                message = self.socket.next(), if asked.len() + self.held.len() < ASKED_MAX => {
                    heard = Instant::now();
                    calls.extend(call_of(message.ok_or(End::Left)?)?);
                }
                Some(ended) = self.login.join_next() => {
                    let (id, account) = ended?;
                    self.accounts.extend(account.ok());
                    asked.push_back(answer(id, None, account.map(|_| json!("ok"))));
                    calls = std::mem::take(&mut self.held);
                }
                Some(done) = asked.next() => self.say(done).await?,
                told = news.recv() => match told {
                    Ok(told) => self.tell(wanted(&self.channels, &told)).await?,
                    Err(broadcast::error::RecvError::Lagged(_)) => self.catch_up().await?,
                    Err(broadcast::error::RecvError::Closed) => return Err(End::Slow),
                },
                _ = ping.tick() => {
                    if heard.elapsed() > PING * 2 + PATIENCE {
                        return Err(End::Slow);
                    }
                    self.send(Message::Ping(Vec::new().into())).await?;
                }
            }
            for call in calls {
                if self.must_wait(&call) {
                    self.held.push(call);
                    continue;
                }
                let Call { id, request } = call;
                match self.begin(request).await? {
                    Begun::Done(result) => asked.push_back(answer(id, None, result)),
                    Begun::Asked(reply) => {
                        asked.push_back(answer(id, Some(reply), Err(Refusal::NotReady)))
                    }
                    Begun::Login(signed) => {
                        let (house, challenge) = (self.house.clone(), self.challenge);
                        self.login
                            .spawn(async move { (id, house.log_in(&signed, challenge).await) });
                    }
                    Begun::Following(told) => {
                        let names: Vec<String> =
                            self.channels.keys().map(ToString::to_string).collect();
                        let done = Answer::new(id, Ok(json!(names)));
                        self.say(text_of(&done)).await?;
                        self.tell(told).await?;
                    }
                }
            }
        }
    }

    /// Whether a call waits for the login that is under way. Those of one account stay in order, and so do those about channels.
    fn must_wait(&self, call: &Call) -> bool {
        let is_of_channels = |call: &Call| {
            matches!(
                call.request,
                Ok(Request::Subscribe(_) | Request::Unsubscribe(_))
            )
        };
        let depends =
            |request: &Request| matches!(request, Request::Login(_)) || !self.may_ask(request);
        !self.login.is_empty()
            && (call.request.as_ref().is_ok_and(depends)
                || is_of_channels(call) && self.held.iter().any(is_of_channels))
    }

    /// Whether the connection speaks for all accounts that a request is about.
    fn may_ask(&self, request: &Request) -> bool {
        match request {
            Request::Order(signed, _) => self.accounts.contains(&signed.order.account),
            Request::Cancel(account, _)
            | Request::CancelAll(account, _)
            | Request::Orders(account)
            | Request::Fills(account, _)
            | Request::Lines(account) => self.accounts.contains(account),
            Request::Subscribe(channels) => channels.iter().all(|channel| match channel {
                Channel::Fills(account) | Channel::Orders(account) => {
                    self.accounts.contains(account)
                }
                _ => true,
            }),
            _ => true,
        }
    }

    /// Does what concerns the connection, and asks the venue for the rest.
    async fn begin(&mut self, request: Result<Request, Refusal>) -> Result<Begun, End> {
        let request = match request {
            Ok(request) => request,
            Err(refusal) => return Ok(Begun::Done(Err(refusal))),
        };
        if !self.may_ask(&request) {
            return Ok(Begun::Done(Err(Refusal::NotLoggedIn)));
        }
        Ok(match request {
            Request::Login(signed) => Begun::Login(signed),
            Request::Subscribe(channels) => match self.subscribe(&channels) {
                Ok(()) => {
                    // Each is told whole: once, however often it is named.
                    let mut named = BTreeSet::new();
                    let new = channels
                        .into_iter()
                        .filter(|channel| named.insert(*channel));
                    let new = new.map(|channel| (channel, None));
                    Begun::Following(self.missed(new.collect()).await?)
                }
                Err(refusal) => Begun::Done(Err(refusal)),
            },
            Request::Unsubscribe(channels) => {
                self.channels
                    .retain(|channel, _| !channels.contains(channel));
                Begun::Following(Vec::new())
            }
            request => {
                let (reply, answer) = oneshot::channel();
                self.house.desk.send(Input::Ask(request, reply)).await?;
                Begun::Asked(answer)
            }
        })
    }

    fn subscribe(&mut self, channels: &[Channel]) -> Result<(), Refusal> {
        if self.channels.len() + channels.len() > CHANNELS_MAX {
            return Err(Refusal::Full("a connection follows at most 1,024 channels"));
        }
        self.channels
            .extend(channels.iter().map(|channel| (*channel, None)));
        Ok(())
    }

    /// What was missed, told whole.
    async fn catch_up(&mut self) -> Result<(), End> {
        // These cannot be told again, or nobody knows from where: whoever comes back lists its orders and its fills.
        let is_lost = |of| matches!(of, (&Channel::Orders(_), _) | (&Channel::Fills(_), &None));
        if self.channels.iter().any(is_lost) {
            return Err(End::Slow);
        }
        let channels = self
            .channels
            .iter()
            .map(|(channel, last)| (*channel, *last));
        let missed = self.missed(channels.collect()).await?;
        self.tell(missed).await
    }

    async fn missed(&self, channels: Vec<Since>) -> Result<Vec<Told>, End> {
        let (reply, answer) = oneshot::channel();
        self.house
            .desk
            .send(Input::CatchUp(channels, reply))
            .await?;
        // There is none if some of it is forgotten.
        answer.await.map_err(|_| End::Slow)
    }

    async fn tell(&mut self, told: Vec<Told>) -> Result<(), End> {
        for told in told {
            if let Some(last) = self.channels.get_mut(&told.channel) {
                *last = Some(told.number);
                self.say(told.text.as_ref().to_owned()).await?;
            }
        }
        Ok(())
    }

    async fn say(&mut self, text: String) -> Result<(), End> {
        self.send(Message::Text(text.into())).await
    }

    async fn send(&mut self, message: Message) -> Result<(), End> {
        let sent = timeout(PATIENCE, self.socket.send(message)).await;
        Ok(sent.map_err(|_| End::Slow)??)
    }
}

/// The call in what a client has sent, if there is one.
fn call_of(message: Result<Message, Error>) -> Result<Option<Call>, End> {
    match message {
        Ok(Message::Text(text)) => Ok(Some(Call::read(&text))),
        Ok(Message::Binary(_)) => Ok(Some(Call {
            id: Value::Null,
            request: Err(Refusal::Malformed("requests are frames of text")),
        })),
        Err(Error::Capacity(_)) => Err(End::TooLong),
        Ok(Message::Close(_)) | Err(_) => Err(End::Left),
        Ok(_) => Ok(None),
    }
}

/// A number that no other connection is likely to get.
fn challenge() -> u64 {
    let random = random::bytes();
    let first = random.first_chunk().expect("32 bytes are more than eight");
    u64::from_le_bytes(*first) >> 11
}

/// How far a request has come.
enum Begun {
    Done(Answered),
    Asked(Reply),
    Login(Box<SignedOrder>),
    Following(Vec<Told>),
}

/// An answer as a message, once it is there.
async fn answer(id: Value, reply: Option<Reply>, known: Answered) -> String {
    let result = match reply {
        Some(reply) => reply.await.unwrap_or(Err(Refusal::NotReady)),
        None => known,
    };
    text_of(&Answer::new(id, result))
}

fn text_of(answer: &Answer) -> String {
    serde_json::to_string(answer).expect("answers have a JSON form")
}

/// What somebody follows of the news and has not heard yet.
fn wanted(channels: &BTreeMap<Channel, Option<u64>>, news: &[Told]) -> Vec<Told> {
    let new = news.iter().filter(|told| {
        let last = channels.get(&told.channel);
        last.is_some_and(|last| told.number == 0 || last.is_none_or(|last| told.number > last))
    });
    new.cloned().collect()
}

#[cfg(test)]
mod tests;
