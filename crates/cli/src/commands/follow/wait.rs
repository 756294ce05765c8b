//! Waits until one shard has consumed what another had for it at a height.

use std::time::Duration;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_rpc::crossing::v1::Channel;
use quorate_types::ShardId;
use tokio::time::Instant;

/// How long carrying may take.
const WAIT: Duration = Duration::from_secs(60);
/// How often to look.
const POLL: Duration = Duration::from_millis(200);

/// A validator of either shard.
pub(super) trait Validator {
    fn endpoint(&self) -> &str;
    /// What it says of another shard, and at which height.
    async fn channel_with(&self, other: ShardId) -> Result<(Channel, u64), Failure>;
}

impl Validator for Client {
    fn endpoint(&self) -> &str {
        self.endpoint()
    }

    async fn channel_with(&self, other: ShardId) -> Result<(Channel, u64), Failure> {
        let answer = self.channels().await?;
        let header = answer.certificate.and_then(|it| it.header);
        let header = header.ok_or_else(|| self.incomplete("certificate"))?;
        let found = answer.channels.into_iter().find(|it| it.shard == other.0);
        let found = found.ok_or_else(|| self.incomplete("channel"))?;
        Ok((found, header.height()))
    }
}

/// Gives what `read` finds at the destination, at a height by which that has consumed the source's messages of a `height`.
pub(super) async fn consumed<T>(
    (own, source): (ShardId, &impl Validator),
    (shard, destination): (ShardId, &impl Validator),
    height: u64,
    read: impl AsyncFn() -> Result<(u64, T), Failure>,
) -> Result<T, Failure> {
    let end = Instant::now() + WAIT;
    // A payment's message is among those that are there from its height on, sent or waiting for room.
    let messages = until(end, async || {
        let (channel, at) = source.channel_with(shard).await?;
        require_height(source, at, height)?;
        let sent = channel.sent.ok_or_else(|| {
            let endpoint = source.endpoint();
            let error = anyhow!("{endpoint} left the number of messages out of its answer");
            Failure::new(Kind::Endpoint, error)
        })?;
        Ok(sent.saturating_add(channel.waiting()))
    });
    let messages = messages.await?;
    let found = until(end, async || {
        let (channel, at) = destination.channel_with(own).await?;
        if channel.consumed() < messages {
            return Err(not_carried(&channel, shard));
        }
        let (read_at, found) = read().await?;
        require_height(destination, read_at, at)?;
        Ok(found)
    });
    let found = found.await;
    if found.as_ref().is_err_and(may_pass)
        && source
            .channel_with(shard)
            .await
            .is_ok_and(|(it, _)| it.stopped)
    {
        let error = anyhow!(
            "the beacon has stopped shard {shard}, and the payment waits until that goes on: ask a validator of the beacon for `quorate validator list`"
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    found
}

/// Fails if the destination says that it takes nothing of the shard `own`. That may be for good, and nobody is to pay into it.
pub(super) async fn require_taken(
    own: ShardId,
    (shard, destination): (ShardId, &impl Validator),
) -> Result<(), Failure> {
    match destination.channel_with(own).await {
        Ok((channel, _)) if channel.stopped => {
            Err(not_carried(&channel, shard).context("nothing is signed"))
        }
        _ => Ok(()),
    }
}

/// Why a payment has not come through this channel of a shard's.
fn not_carried(channel: &Channel, shard: ShardId) -> Failure {
    let error = if channel.stopped {
        anyhow!(
            "shard {shard} takes nothing of shard {}, which the beacon has stopped: ask a validator of the beacon for `quorate validator list`",
            channel.shard
        )
    } else {
        anyhow!(
            "nobody has carried it to shard {shard} yet: `quorate shard status`, with --shard SHARD=URL for each shard, says \
             whether that goes on, and `quorate doctor` whether its validators reach this shard"
        )
    };
    Failure::new(Kind::Incomplete, error)
}

/// A validator that has started again may show less than it did.
fn require_height(validator: &impl Validator, found: u64, least: u64) -> Result<(), Failure> {
    if found >= least {
        return Ok(());
    }
    let endpoint = validator.endpoint();
    let error =
        anyhow!("{endpoint} is back at height {found}, from {least}: ask another validator");
    Err(Failure::new(Kind::Endpoint, error))
}

/// Asks until there is an answer, or the time is up. Validators start again whenever a committee turns.
async fn until<T>(end: Instant, ask: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
    loop {
        match ask().await {
            Err(failure) if may_pass(&failure) && Instant::now() < end => {}
            answer => return answer,
        }
        tokio::time::sleep(POLL).await;
    }
}

fn may_pass(failure: &Failure) -> bool {
    matches!(failure.kind(), Kind::Endpoint | Kind::Incomplete)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// The height of the payment. Two messages are sent by then, and its own waits for room.
    const PAID_AT: u64 = 10;

    /// Gives its answers in turn, and the last one for ever. `None` is a validator that is away.
    struct Scripted<'a>(Cell<&'a [Option<(Channel, u64)>]>);

    impl Validator for Scripted<'_> {
        fn endpoint(&self) -> &'static str {
            "scripted"
        }

        async fn channel_with(&self, _: ShardId) -> Result<(Channel, u64), Failure> {
            next(&self.0).ok_or_else(|| Failure::new(Kind::Endpoint, anyhow!("away")))
        }
    }

    fn next<T: Copy>(script: &Cell<&[T]>) -> T {
        let (first, rest) = script.get().split_first().unwrap();
        if !rest.is_empty() {
            script.set(rest);
        }
        *first
    }

    fn sending(stopped: bool) -> Channel {
        Channel {
            shard: 2,
            sent: Some(2),
            waiting: Some(1),
            stopped,
            ..Default::default()
        }
    }

    fn having(consumed: u64, stopped: bool) -> Channel {
        Channel {
            shard: 1,
            consumed: Some(consumed),
            stopped,
            ..Default::default()
        }
    }

    /// The height at which the account was read in the end, of those that it is `read_at`.
    async fn follow(
        source: &[Option<(Channel, u64)>],
        destination: &[Option<(Channel, u64)>],
        read_at: &[u64],
    ) -> Result<u64, Failure> {
        let (source, destination) = (Scripted(source.into()), Scripted(destination.into()));
        let read_at = Cell::new(read_at);
        let read = async || Ok(next(&read_at)).map(|height| (height, height));
        consumed(
            (ShardId(1), &source),
            (ShardId(2), &destination),
            PAID_AT,
            read,
        )
        .await
    }

    #[tokio::test(start_paused = true)]
    async fn validators_that_start_again_are_waited_for_and_their_older_answers_passed_over() {
        let before = Channel {
            waiting: None,
            ..sending(false)
        };
        let source = [
            None,
            Some((before, PAID_AT - 1)),
            Some((sending(false), PAID_AT)),
        ];
        let destination = [
            Some((having(2, false), 20)),
            None,
            Some((having(3, false), 22)),
        ];
        assert_eq!(
            follow(&source, &destination, &[21, 22, 23]).await.unwrap(),
            22
        );
    }

    #[tokio::test]
    async fn nothing_is_paid_out_of_a_shard_that_is_known_to_be_stopped() {
        for (answer, is_paid) in [(None, true), (Some(false), true), (Some(true), false)] {
            let script = [answer.map(|stopped| (having(2, stopped), 20))];
            let destination = Scripted(Cell::new(&script));
            let found = require_taken(ShardId(1), (ShardId(2), &destination)).await;
            assert_eq!(found.is_ok(), is_paid, "{answer:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_in_vain_ends_after_its_time_and_says_which_shard_is_stopped() {
        let behind = |stopped| Some((having(2, stopped), 20));
        for (is_stopped, destination, kind, says) in [
            (
                false,
                behind(false),
                Kind::Incomplete,
                "nobody has carried it",
            ),
            (
                false,
                behind(true),
                Kind::Incomplete,
                "takes nothing of shard 1",
            ),
            (true, behind(false), Kind::Incomplete, "has stopped shard 2"),
            (true, None, Kind::Incomplete, "has stopped shard 2"),
            (false, None, Kind::Endpoint, "away"),
        ] {
            let (source, start) = ([Some((sending(is_stopped), PAID_AT))], Instant::now());
            let failure = follow(&source, &[destination], &[20]).await.unwrap_err();
            assert_eq!(failure.kind(), kind, "{failure}");
            assert!(failure.to_string().contains(says), "{says}: {failure}");
            assert!((WAIT..=WAIT + POLL).contains(&start.elapsed()));
        }
    }
}
