//! `quorate certificate follow`: a line for each height, verified, as long as a validator tells of them.

use std::ops::ControlFlow;
use std::time::Duration;

use anyhow::anyhow;
use futures_util::{Stream, StreamExt};
use quorate_console::client::{Client, DEADLINE};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::time::time_of;
use quorate_console::trust::Trust;
use quorate_console::{output, tell};
use quorate_rpc::ledger::v1::subscribe_finality_request::Start;
use quorate_rpc::ledger::v1::subscribe_finality_response::Event;
use quorate_rpc::ledger::v1::{SubscribeFinalityRequest, SubscribeFinalityResponse};
use quorate_rpc::types::v1::Certificate;
use quorate_rpc::{ErrorReason, metadata_of, reason_of};
use quorate_types::{Header, Height};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use crate::args::FollowArgs;
use crate::shown::ShownCertificate;

/// After how long without an event a line counts as dead: three heartbeats.
const SILENCE: Duration = Duration::from_secs(15);
/// How long a validator may be away: it is for a moment at each turn of its committee.
const AWAY: Duration = Duration::from_secs(30);
/// How soon it is asked again then.
const AGAIN: Duration = Duration::from_millis(500);

pub(super) async fn run(args: FollowArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    if let Some((from, to)) = args.from.zip(args.to).filter(|(from, to)| from > to) {
        let error = anyhow!("--from {from} is above --to {to}");
        return Err(Failure::new(Kind::Usage, error));
    }
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(args.trust.genesis.as_deref(), &client).await?;
    // The channel connects again by itself.
    let subscribe = async |start| {
        let mut ledger = client.ledger();
        let answer = ledger.subscribe_finality(SubscribeFinalityRequest { start });
        Ok(answer.await?.into_inner())
    };
    let mut chain = Chain::new(&trust, args.from);
    let print = |certificate: &Certificate| {
        let is_first = chain.last.is_none();
        let header = chain.append(certificate)?;
        if is_first {
            let whose = trust.whose_key(!certificate.vouched.is_empty());
            tell!("each height is verified; {whose}");
        }
        let shown = ShownCertificate::of_answer(certificate, &trust.group_key);
        let shown = shown.or_fail(Kind::Endpoint)?;
        let reader = output::line(json, &shown, |_| line(header))?;
        let is_last = args.to == Some(header.height);
        Ok(if is_last {
            ControlFlow::Break(())
        } else {
            reader
        })
    };
    let start = args.from.map(|height| Start::FromHeight(height.0));
    match follow(start, subscribe, print).await {
        Ok(()) => Ok(()),
        Err(End::Taking(failure)) => Err(failure),
        Err(End::Void { above }) => {
            // Whatever it says, the advice skips no height.
            let above = chain.last.map_or(above, |last| above.min(last.height));
            if json {
                let facts = serde_json::json!({ "error": { "void_above": above.0 } });
                // The exit code and the message say what matters more.
                let _ = output::line(true, &facts, |_| String::new());
            }
            let error = anyhow!(
                "the shard was lost, says {endpoint}: what stands here above height {above} is void"
            );
            let advice = format!("Undo that, and go on with --from {}", after(above));
            Err(Failure::new(Kind::Void, error).advise(advice))
        }
        Err(End::Refused(status)) => Err(match &chain.last {
            None => client.refused(&status),
            Some(last) => client.refused(&status).advise(format!(
                "Go on with --from {}, at any validator of the chain: that height must come again with the same header.",
                last.height
            )),
        }),
    }
}

/// The next height, of one that a liar may have named.
const fn after(height: Height) -> Height {
    Height(height.0.saturating_add(1))
}

fn line(header: &Header) -> String {
    let (height, epoch) = (header.height, header.epoch);
    let (time, hash) = (time_of(header.timestamp_ms), header.hash());
    format!("height {height}  epoch {epoch}  {time:29}  header {hash}")
}

/// Certificates that were verified, each the successor of the one before.
struct Chain<'a> {
    trust: &'a Trust,
    first: Option<Height>,
    last: Option<Header>,
}

impl<'a> Chain<'a> {
    const fn new(trust: &'a Trust, first: Option<Height>) -> Self {
        Self {
            trust,
            first,
            last: None,
        }
    }

    fn append(&mut self, certificate: &Certificate) -> Result<&Header, Failure> {
        let verified = self.trust.verify(Some(certificate))?;
        let (header, height) = (verified.header(), verified.header().height);
        let lie = |error: anyhow::Error| {
            let error = error.context("do not trust this endpoint");
            Err(Failure::new(Kind::Unverified, error))
        };
        let due = self.last.as_ref().map(|last| after(last.height));
        if let Some(due) = due.or(self.first).filter(|due| *due != height) {
            return lie(anyhow!("height {due} is due, and it sends {height}"));
        }
        if let Some(last) = &self.last {
            // A beacon's key verifies all chains of its network.
            if header.chain != last.chain {
                return lie(anyhow!("its height {height} is of another chain"));
            }
            let has_handed_over = last.successor().is_some();
            let is_ousted =
                header.epoch < last.epoch || (has_handed_over && header.epoch == last.epoch);
            if is_ousted || header.previous != last.hash() {
                let error = anyhow!(
                    "heights {} and {height} are both certified, and do not follow each other: the chain has forked, or a loss has \
                     made one void. Keep what was printed, and compare other validators",
                    last.height
                );
                return Err(Failure::new(Kind::Disagreement, error));
            }
        }
        Ok(self.last.insert(header.clone()))
    }
}

/// Why nothing more is told.
#[derive(Debug)]
enum End {
    /// A certificate was not taken.
    Taking(Failure),
    /// The validator says that a loss has undone heights that it has told.
    Void { above: Height },
    /// It does not go on.
    Refused(Status),
}

/// Hands each certificate to `take` until that has enough. A subscription that was granted once is asked for again when it breaks.
async fn follow<S>(
    mut start: Option<Start>,
    subscribe: impl AsyncFn(Option<Start>) -> Result<S, Status>,
    mut take: impl FnMut(&Certificate) -> Result<ControlFlow<()>, Failure>,
) -> Result<(), End>
where
    S: Stream<Item = Result<SubscribeFinalityResponse, Status>> + Unpin,
{
    let silent = || Status::deadline_exceeded("nothing in time");
    let open = async |start| {
        let opened = timeout(DEADLINE, subscribe(start)).await;
        opened.unwrap_or_else(|_| Err(silent()))
    };
    let mut opened = Ok(open(start.clone()).await.map_err(End::Refused)?);
    let (mut away_since, mut stands_still, mut was_heard) = (None, false, false);
    loop {
        let status = match opened {
            Err(status) => status,
            Ok(mut events) => loop {
                let event = match timeout(SILENCE, events.next()).await {
                    Ok(Some(Ok(event))) => event,
                    Ok(Some(Err(status))) => break status,
                    Ok(None) => break Status::unavailable("the stream has ended"),
                    Err(_) => break silent(),
                };
                was_heard = true;
                if away_since.take().is_some() {
                    tell!("the stream goes on");
                }
                let Some(Event::Certificate(certificate)) = event.event else {
                    if !std::mem::replace(&mut stands_still, true) {
                        tell!("the validator answers, and has no new height; waiting");
                    }
                    continue;
                };
                stands_still = false;
                if take(&certificate).map_err(End::Taking)?.is_break() {
                    return Ok(());
                }
                // With a height alone the validator could not tell of a loss.
                start = Some(Start::ResumeToken(event.resume_token));
            },
        };
        let last = metadata_of(&status, "last_height").and_then(|last| last.parse().ok());
        match (reason_of(&status), last, away_since) {
            (Some(ErrorReason::CursorVoid), Some(last), _) => {
                return Err(End::Void {
                    above: Height(last),
                });
            }
            // Another listener may grant anything, and gives no validator's reason.
            (None, _, None) if !was_heard => return Err(End::Refused(status)),
            (Some(ErrorReason::CursorPruned), ..) => return Err(End::Refused(status)),
            (.., Some(since)) if Instant::now() >= since + AWAY => {
                return Err(End::Refused(status));
            }
            (.., Some(_)) => {}
            (.., None) => {
                tell!(
                    "the stream has ended, as it does at a turn or a restart; asking again for {} s",
                    AWAY.as_secs()
                );
                away_since = Some(Instant::now());
            }
        }
        sleep(AGAIN).await;
        opened = open(start.clone()).await;
    }
}

#[cfg(test)]
mod tests;
