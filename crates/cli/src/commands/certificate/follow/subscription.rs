//! A subscription to certificates that outlives its validator's turns and restarts.

use std::ops::ControlFlow;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use quorate_console::client::DEADLINE;
use quorate_console::failure::Failure;
use quorate_console::tell;
use quorate_rpc::ledger::v1::SubscribeFinalityResponse;
use quorate_rpc::ledger::v1::subscribe_finality_request::Start;
use quorate_rpc::ledger::v1::subscribe_finality_response::Event;
use quorate_rpc::types::v1::Certificate;
use quorate_rpc::{ErrorReason, metadata_of, reason_of, retry_after_of};
use quorate_types::Height;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

/// After how long without an event a line counts as dead: three heartbeats.
const SILENCE: Duration = Duration::from_secs(15);
/// How long a validator may be away: it is for a moment at each turn of its committee.
const AWAY: Duration = Duration::from_secs(30);
/// How soon it is asked again then.
const AGAIN: Duration = Duration::from_millis(500);

/// Why nothing more is told.
#[derive(Debug)]
pub(super) enum End {
    /// A certificate was not taken.
    Taking(Failure),
    /// The validator says that a loss has undone heights that it has told.
    Void { above: Height },
    /// It does not go on.
    Refused(Status),
}

/// Hands each certificate to `take` until that has enough. A subscription that a validator has granted is asked for again when it breaks.
pub(super) async fn follow<S>(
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
            // After a state sync a validator still fetches the older certificates. An old program does not say so, but it has been away.
            (Some(ErrorReason::CursorPruned), _, None) if retry_after_of(&status).is_none() => {
                return Err(End::Refused(status));
            }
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
mod tests {
    use std::cell::RefCell;

    use anyhow::anyhow;
    use futures_util::stream;
    use quorate_rpc::Fault;
    use quorate_rpc::ledger::v1::Heartbeat;

    use super::*;

    type Told = Result<SubscribeFinalityResponse, Status>;

    /// An event whose certificate and token are a number.
    fn height(number: u8) -> Told {
        let certificate = Certificate {
            canonical: vec![number].into(),
            ..Certificate::default()
        };
        Ok(SubscribeFinalityResponse {
            event: Some(Event::Certificate(certificate)),
            resume_token: vec![number].into(),
        })
    }

    fn heartbeat() -> Told {
        Ok(SubscribeFinalityResponse {
            event: Some(Event::Heartbeat(Heartbeat::default())),
            ..SubscribeFinalityResponse::default()
        })
    }

    fn away<T>() -> Result<T, Status> {
        Err(Status::unavailable("away"))
    }

    const FROM: Option<Start> = Some(Start::FromHeight(1));

    fn token(number: u8) -> Option<Start> {
        Some(Start::ResumeToken(vec![number].into()))
    }

    /// What following up to height 3 came to.
    struct Followed {
        end: Result<(), End>,
        taken: Vec<u8>,
        asked: Vec<Option<Start>>,
        took: Duration,
    }

    /// Follows a validator that answers each subscription so, is silent after its events, and away in the end.
    async fn followed(answers: impl IntoIterator<Item = Result<Vec<Told>, Status>>) -> Followed {
        let (answers, asked) = (RefCell::new(answers.into_iter()), RefCell::new(Vec::new()));
        let subscribe = async |start| {
            asked.borrow_mut().push(start);
            let events = answers.borrow_mut().next().unwrap_or_else(away)?;
            Ok(stream::iter(events).chain(stream::pending()))
        };
        let (mut taken, began) = (Vec::new(), Instant::now());
        let take = |certificate: &Certificate| {
            taken.push(certificate.canonical[0]);
            match certificate.canonical[0] {
                0 => Err(anyhow!("forged").into()),
                3 => Ok(ControlFlow::Break(())),
                _ => Ok(ControlFlow::Continue(())),
            }
        };
        Followed {
            end: follow(FROM, subscribe, take).await,
            taken,
            asked: asked.into_inner(),
            took: began.elapsed(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_breaks_or_falls_silent_goes_on_behind_the_last_height() {
        let followed = followed([
            Ok(vec![heartbeat(), away()]),
            Ok(vec![
                height(1),
                heartbeat(),
                Err(Fault::slow_consumer().into()),
            ]),
            away(),
            Ok(vec![height(2)]),
            Ok(vec![height(3), height(4)]),
        ])
        .await;
        followed.end.unwrap();
        assert_eq!(followed.taken, [1, 2, 3]);
        assert_eq!(followed.asked, [FROM, FROM, token(1), token(1), token(2)]);
        assert_eq!(followed.took, SILENCE + 4 * AGAIN);
    }

    #[tokio::test(start_paused = true)]
    async fn a_turn_before_the_first_height_is_waited_out() {
        let turning = Ok(vec![Err(Fault::shutting_down().into())]);
        let followed = followed([turning, away(), Ok(vec![height(3)])]).await;
        followed.end.unwrap();
        assert_eq!(followed.asked, [FROM; 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn each_absence_is_borne_for_so_long() {
        let long = || (0..50).map(|_| away());
        let broken = |number| [Ok(vec![height(number), away()])];
        let answers = broken(1).into_iter().chain(long()).chain(broken(2));
        let followed = followed(answers).await;
        assert!(matches!(followed.end, Err(End::Refused(_))));
        assert_eq!(followed.taken, [1, 2]);
        assert_eq!(followed.took, 51 * AGAIN + AWAY);
    }

    #[tokio::test(start_paused = true)]
    async fn a_validator_that_is_back_gets_time_to_fetch_the_heights_that_it_missed() {
        let broken = || Ok(vec![height(1), away()]);
        let lacks = || Status::from(Fault::cursor_pruned(Height(7)));
        let fetched = Ok(vec![height(2), height(3)]);
        let late = followed([broken(), Err(lacks()), Ok(vec![Err(lacks())]), fetched]).await;
        late.end.unwrap();
        assert_eq!(late.taken, [1, 2, 3]);
        let coming = Fault::cursor_pruned(Height(7)).not_fetched_yet(Height(7), AGAIN);
        let unbroken = Ok(vec![height(1), Err(coming.into())]);
        let told = followed([unbroken, Ok(vec![height(2), height(3)])]).await;
        assert_eq!(told.taken, [1, 2, 3]);

        let lacking = (0..100).map(|_| Err(lacks()));
        let never = followed([broken()].into_iter().chain(lacking)).await;
        let Err(End::Refused(status)) = never.end else {
            panic!("{:?}", never.end);
        };
        assert_eq!(reason_of(&status), Some(ErrorReason::CursorPruned));
        assert_eq!(never.took, AWAY);
    }

    #[tokio::test(start_paused = true)]
    async fn what_asking_again_cannot_mend_ends_it_at_once() {
        let broken = || Ok(vec![height(1), away()]);
        let void = followed([broken(), Err(Fault::cursor_void(Height(7)).into())]).await;
        assert!(matches!(void.end, Err(End::Void { above: Height(7) })));
        let overtaken = vec![height(1), Err(Fault::cursor_pruned(Height(7)).into())];
        let pruned = followed([Ok(overtaken)]).await;
        assert!(matches!(pruned.end, Err(End::Refused(_))));
        assert_eq!([void.took, pruned.took], [AGAIN, Duration::ZERO]);

        let never_granted = followed([away(), Ok(vec![height(3)])]).await;
        assert!(matches!(never_granted.end, Err(End::Refused(_))));
        let no_validator = followed([Ok(vec![away()]), Ok(vec![height(3)])]).await;
        assert!(matches!(no_validator.end, Err(End::Refused(_))));
        let forged = followed([Ok(vec![height(0), height(3)])]).await;
        assert!(matches!(forged.end, Err(End::Taking(_))));
    }
}
