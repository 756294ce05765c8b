//! The one thread that owns the venue: it carries out what waits, makes all of it durable with one write, and only then says anything.

use std::sync::Arc;
use std::time::Duration;

use quorate_node::time::unix_millis;
use quorate_settlement::SignedOperation;
use quorate_store::disk::OsDisk;
use quorate_types::{AccountId, EntryKey, Hash32, IdentityKey, Outcome, RejectCode, SortedMap};
use quorate_venue::limits::BATCH_ROUNDS;
use quorate_venue::message::{Channel, Request, Told, tell, tell_tickers};
use quorate_venue::{At, Journal, JournalError, Refusal, Venue, View};
use serde_json::Value;
use tokio::sync::{broadcast, mpsc, oneshot};
use tracing::{info, warn};

use super::unheard::Unheard;
use super::watched::Watched;

/// Most that is carried out before it is made durable.
const GROUP: usize = 512;
/// How long to wait for room on the disk.
const PAUSE: Duration = Duration::from_secs(1);

/// What a client gets.
pub(super) type Answered = Result<Value, Refusal>;
/// A channel, and the last number that somebody has of it.
pub(super) type Since = (Channel, Option<u64>);

/// What reaches the venue.
pub(super) enum Input {
    /// A client's request.
    Ask(Request, oneshot::Sender<Answered>),
    /// Whoever begins to follow channels, or has missed what came after these numbers.
    CatchUp(Vec<Since>, oneshot::Sender<Vec<Told>>),
    /// Who owns an account that has a line with the venue.
    Owner(AccountId, oneshot::Sender<Result<IdentityKey, Refusal>>),
    /// Nobody could log in for an account: it need not be watched, unless it has ordered here.
    Unwatch(AccountId),
    /// The chain certified what became of a batch.
    Settled(Hash32, At, Outcome),
    /// The chain's newest state.
    View(Box<View>),
    /// Time passes.
    Tick,
}

/// What is told to all connections at once.
pub(super) type News = Arc<Vec<Told>>;

/// The venue at work.
pub(super) struct Desk {
    pub(super) venue: Venue,
    pub(super) journal: Journal<OsDisk>,
    pub(super) watched: Watched,
    pub(super) news: broadcast::Sender<News>,
    pub(super) batches: mpsc::Sender<Vec<SignedOperation>>,
}

/// Answers that wait for the disk.
#[derive(Default)]
struct Waiting {
    answers: Vec<(oneshot::Sender<Answered>, Answered)>,
    caught_up: Vec<(oneshot::Sender<Vec<Told>>, Vec<Since>)>,
}

impl Desk {
    /// Works until nobody is left who might ask.
    pub(super) fn work(mut self, mut inputs: mpsc::Receiver<Input>) -> Result<(), JournalError> {
        let mut group = Vec::with_capacity(GROUP);
        let (mut tickers, mut unheard) = (SortedMap::new(), Unheard::default());
        while inputs.blocking_recv_many(&mut group, GROUP) > 0 {
            let now_ms = unix_millis();
            let (mut waiting, mut has_seen) = (Waiting::default(), false);
            for input in group.drain(..) {
                has_seen |= matches!(input, Input::View(_));
                self.take(input, now_ms, &mut waiting);
            }
            self.venue.require_whole_journal()?;
            let effects = self.venue.take_effects(now_ms);
            self.journal.append(&effects.records)?;
            self.flush(&inputs)?;
            let mut news = tell(&effects);
            if let Some(market) = self.venue.market().filter(|_| has_seen) {
                news.extend(tell_tickers(market, &mut tickers));
            }
            // Whoever has gone needs no answer, and what is not taken now is handed in again.
            for (reply, answer) in waiting.answers {
                let _ = reply.send(answer);
            }
            for (reply, channels) in waiting.caught_up {
                let has_gap = |since: &Since| match since {
                    (Channel::Fills(account), Some(report)) => self
                        .venue
                        .state()
                        .require_remembered(account, *report)
                        .is_err(),
                    _ => false,
                };
                if channels.iter().any(has_gap) {
                    // Its connection ends, and `fills` tells the client why.
                    continue;
                }
                let told = channels.into_iter();
                let told = told.flat_map(|(channel, number)| self.venue.catch_up(channel, number));
                let _ = reply.send(told.collect());
            }
            if !news.is_empty() {
                let _ = self.news.send(Arc::new(news));
            }
            if !effects.batches.is_empty() {
                let _ = self.batches.try_send(effects.batches);
            }
            self.journal.renew(self.venue.state())?;
            self.flush(&inputs)?;
            match unheard.see(self.venue.unheard(), now_ms) {
                Some(0) => info!("the receipts of all batches are found"),
                Some(batches) => warn!(
                    batches,
                    "the numbers of batches are used up, and the endpoint in use shows no receipts: their trades stay `matched`. It has \
                     forgotten them, or another process has signed batches for this account"
                ),
                None => {}
            }
        }
        Ok(())
    }

    fn take(&mut self, input: Input, now_ms: u64, waiting: &mut Waiting) {
        match input {
            Input::Ask(request, reply) => {
                let answer = self.venue.answer(&request, now_ms);
                waiting.answers.push((reply, answer));
            }
            Input::CatchUp(channels, reply) => waiting.caught_up.push((reply, channels)),
            Input::Owner(account, reply) => {
                let _ = reply.send(self.owner(account));
            }
            Input::Unwatch(account) => {
                if !self.venue.state().is_client(&account) && self.owner(account).is_err() {
                    self.watched.remove(&account);
                }
            }
            Input::Settled(operation, at, outcome) => {
                self.venue.settle(operation, at, &outcome);
            }
            Input::View(view) => {
                if self.venue.market().is_none() {
                    self.judge_start(&view);
                }
                self.see(&view, now_ms);
            }
            Input::Tick => {}
        }
    }

    fn see(&mut self, view: &View, now_ms: u64) {
        let before = self.venue.state().trades_under_way();
        let waited = self.venue.waits_for_earlier_batches();
        if let Err(error) = self.venue.see(view, now_ms) {
            warn!(height = view.at.height.0, %error, "what the chain certified makes no market");
        }
        match (waited, self.venue.waits_for_earlier_batches()) {
            (false, true) => warn!(
                "the journal is new, and this venue has traded before: earlier orders, nonces and reports are not known. If that \
                 journal is still there, stop, and name its data_dir. Nothing is matched until its batches have expired, in \
                 {BATCH_ROUNDS} rounds or more"
            ),
            (true, false) => info!("earlier batches have expired: orders are matched"),
            _ => {}
        }
        let trades = self.venue.state().trades_under_way() - before;
        if trades > 0 {
            warn!(
                trades,
                "the market was lost, and has gone back: ends of trades are void, and they are handed in again"
            );
        }
    }

    /// Tells the operator if the first view lacks the venue's account.
    fn judge_start(&self, view: &View) {
        let account = self.venue.account();
        let mut entries = view.entries.iter();
        if !entries.any(|(key, _)| *key == EntryKey::Account(account)) {
            warn!(
                %account,
                "the venue has no account on the market: `quorate tx create-account --sub N` opens it, if `keystore` and `sub` are right"
            );
        }
    }

    fn owner(&self, account: AccountId) -> Result<IdentityKey, Refusal> {
        let market = self.venue.market().ok_or(Refusal::NotReady)?;
        let key = market.account(&account).ok_or(RejectCode::NoAccount)?.owner;
        match self.venue.has_line(account) {
            true => Ok(key),
            false => Err(RejectCode::BudgetExceeded.into()),
        }
    }

    /// Waits for room where there is none, unless the venue is being stopped: until then nobody is told anything.
    fn flush(&mut self, inputs: &mpsc::Receiver<Input>) -> Result<(), JournalError> {
        loop {
            match self.journal.flush() {
                Err(error) if error.passes() && !inputs.is_closed() => {
                    warn!(%error, "waiting");
                    std::thread::sleep(PAUSE);
                }
                flushed => return Ok(flushed?),
            }
        }
    }
}
