//! `--losses` and `--anchor`: whether a height that was certified still counts (SH20), and whether it always will (SH19).

use std::time::Duration;

use anyhow::anyhow;
use clap::Args;
use quorate_beacon::Operation;
use quorate_light::{LightError, TrustedBeacon};
use quorate_types::{Epoch, Header, HeaderHead, Height, Losses, ShardId};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::beacon::{self, BeaconState};
use crate::client::Client;
use crate::failure::{Failure, Kind};
use crate::time::time_of;
use crate::trust::Trust;
use crate::{epoch, history, tell};

/// How long the beacon may refuse: it does while a committee turns, or stands still.
const WAIT: Duration = Duration::from_secs(30);
/// How soon it is shown a newer certificate then.
const AGAIN: Duration = Duration::from_secs(1);
/// Why it rejects one.
const REFUSED: &str = "the beacon takes no certificate of this validator. That is behind, or its committee is handing over, or its \
                       shard stands still";

/// What to ask about a file that verifies. One committee's key says nothing of the committee after a loss.
#[derive(Debug, Args)]
pub struct LossArgs {
    /// Also ask the validator at --endpoint whether a loss of the shard has made it void so far (exit code 23), and
    /// whether its chain has another header at that height (6).
    #[arg(long, conflicts_with = "group_key")]
    losses: bool,
    /// Like --losses, and have the beacon's validator at this address anchor it: then no later loss can make it void.
    #[arg(long, value_name = "URL", conflicts_with = "group_key")]
    anchor: Option<String>,
}

/// Whom to ask about a file.
pub struct Asking<'a> {
    /// A validator of its shard.
    endpoint: &'a str,
    /// One of the beacon, if that is to anchor it.
    beacon: Option<&'a str>,
}

/// The certificate up to which no loss has made a height void.
#[derive(Serialize)]
pub struct NotVoid {
    epoch: u64,
    height: u64,
    timestamp_ms: u64,
    /// Whether the file's header is proved to be in this certificate's history. A validator may lack that.
    in_history: bool,
    /// The beacon's height that has anchored this certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    anchored_at: Option<u64>,
}

impl LossArgs {
    /// What the flags call for.
    #[must_use]
    pub fn asking<'a>(&'a self, endpoint: &'a str) -> Option<Asking<'a>> {
        let beacon = self.anchor.as_deref();
        (self.losses || beacon.is_some()).then_some(Asking { endpoint, beacon })
    }
}

impl Asking<'_> {
    /// Has it proved that a certified head of the shard of `trust` counts.
    pub async fn ask(&self, trust: &Trust, head: &HeaderHead) -> Result<NotVoid, Failure> {
        let not_void = self.prove(trust, head).await?;
        if !not_void.in_history {
            tell!(
                "warning: {} lacks height {}, so a file of a fork is not found out: ask another validator too",
                self.endpoint,
                head.height
            );
        }
        Ok(not_void)
    }

    async fn prove(&self, trust: &Trust, head: &HeaderHead) -> Result<NotVoid, Failure> {
        let shard = trust.key.shard();
        let anchoring = match self.anchoring(trust)? {
            Some((address, key)) => match reach_beacon(address, key, shard).await {
                Err(forked) if forked.kind() == Kind::Disagreement => return Err(forked),
                // That a file is void is told though the beacon is away.
                reached => Some((reached, key)),
            },
            None => None,
        };
        let client = self.connect(shard).await?;
        let counting = async || {
            let (newest, losses) = epoch::losses(&client, trust).await.map_err(or_behind)?;
            let header = &newest.header;
            let certified = (head.epoch, head.height);
            require_counting(certified, &losses, (header.epoch, header.height))?;
            let in_history = history::compare(&client, header, head).await?;
            Ok::<_, Failure>((NotVoid::new(header, in_history), newest))
        };
        let (not_void, _) = counting().await?;
        let Some((beacon, key)) = anchoring else {
            return Ok(not_void);
        };
        let (beacon, term) = beacon?;
        // The very certificate that proves the losses: one that is anchored later might be of a term after another loss.
        let attempt = async || {
            let (not_void, newest) = counting().await?;
            let epoch = newest.header.epoch;
            let operation = Operation::Anchor(Box::new(newest));
            let at = beacon::submit_under(&beacon, key, &operation).await;
            let at = at.map_err(|failure| or_ended(failure, epoch, term))?;
            Ok(NotVoid {
                anchored_at: Some(at.0),
                ..not_void
            })
        };
        until_taken(Instant::now() + WAIT, attempt).await
    }

    /// Address and key of the beacon, if it is to anchor.
    fn anchoring<'t>(
        &self,
        trust: &'t Trust,
    ) -> Result<Option<(&str, &'t TrustedBeacon)>, Failure> {
        let Some(address) = self.beacon else {
            return Ok(None);
        };
        match trust.key.beacon() {
            Some(key) if trust.key.shard() != ShardId::BEACON => Ok(Some((address, key))),
            _ => {
                let error = anyhow!(
                    "only a shard of a network with a beacon is anchored. No loss makes this chain's heights void: leave --anchor out"
                );
                Err(Failure::new(Kind::Usage, error))
            }
        }
    }

    async fn connect(&self, shard: ShardId) -> Result<Client, Failure> {
        let endpoint = self.endpoint;
        let client = Client::connect(endpoint).await?;
        let found = client.info().await?.shard;
        if found.is_some_and(|found| found != shard.0) {
            let error = anyhow!(
                "the file is of shard {shard}, and {endpoint} is not: give --endpoint a validator of that shard"
            );
            return Err(Failure::new(Kind::Usage, error));
        }
        Ok(client)
    }
}

impl NotVoid {
    const fn new(header: &Header, in_history: bool) -> Self {
        Self {
            epoch: header.epoch.0,
            height: header.height.0,
            timestamp_ms: header.timestamp_ms,
            in_history,
            anchored_at: None,
        }
    }

    /// For people, behind the words "not void".
    #[must_use]
    pub fn text(&self) -> String {
        let (height, epoch, time) = (self.height, self.epoch, time_of(self.timestamp_ms));
        match self.anchored_at {
            None => format!("as of height {height} of epoch {epoch} ({time})"),
            Some(at) => format!(
                "and never will be: the beacon has anchored height {height} of epoch {epoch}, at its own height {at}"
            ),
        }
    }
}

/// Says what a good signature leaves open, to whoever has not asked.
pub fn remind(shard: ShardId, has_beacon: bool) {
    // Only a beacon gives a chain another committee, and never to its own.
    if has_beacon && shard != ShardId::BEACON {
        tell!(
            "note: a loss of shard {shard} can make this void. `verify --losses` asks whether one has, and `verify --anchor` with the URL \
             of a validator of the beacon rules it out; both take that shard's --endpoint, and no --group-key"
        );
    }
}

/// A validator of the beacon, unless that has given the shard up, and the term that it says the shard is in.
async fn reach_beacon(
    address: &str,
    key: &TrustedBeacon,
    shard: ShardId,
) -> Result<(Client, Epoch), Failure> {
    let beacon = Client::connect_by(address, "--anchor URL").await?;
    // A shard's validator would only say that it cannot read the certificate.
    let advice = "--anchor must be a validator of the beacon, in the network of the file";
    let state = BeaconState::ask_under(&beacon, key).await;
    let state = state.map_err(|failure| failure.advise(advice.to_owned()))?;
    let told = state.shard(shard)?;
    if told.forked {
        let error =
            anyhow!("shard {shard} has forked, says {address}: nothing of it is anchored any more");
        return Err(Failure::new(Kind::Disagreement, error));
    }
    Ok((beacon, Epoch(told.epoch.unwrap_or_default())))
}

/// Tries until the beacon takes a certificate, or the time is up. Anchoring twice does no harm, so doubt is no reason to stop.
async fn until_taken<T>(
    end: Instant,
    attempt: impl AsyncFn() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut is_told = false;
    loop {
        let failure = match attempt().await {
            Err(failure) => failure,
            taken => return taken,
        };
        let reason = match failure.kind() {
            Kind::Rejected => REFUSED.to_owned(),
            Kind::InDoubt => "the beacon does not answer in time".to_owned(),
            // The pool of a beacon that stands still, or a validator that starts its next term, or never will.
            Kind::Endpoint => failure.to_string(),
            _ => return Err(failure),
        };
        if Instant::now() >= end {
            let error = anyhow!(
                "not known to be anchored, and not void as far as this validator knows: {reason}"
            );
            let advice = "Ask again, also another validator of the shard. Nothing is anchored while the shard or the beacon stands still.";
            return Err(Failure::new(Kind::Incomplete, error).advise(advice.to_owned()));
        }
        if !is_told {
            tell!(
                "not anchored yet, trying for {} s: {reason}",
                WAIT.as_secs()
            );
            is_told = true;
        }
        sleep(AGAIN).await;
    }
}

/// Why the beacon refuses a certificate of a term that it knows to be over. A replaced committee that is cut off knows of no loss.
fn or_ended(failure: Failure, certified: Epoch, term: Epoch) -> Failure {
    if failure.kind() != Kind::Rejected || certified >= term {
        return failure;
    }
    let error = anyhow!(
        "this validator is in epoch {certified}, and the beacon says that the shard is in epoch {term}. It is behind, or its committee \
         was replaced after a loss: then the file may be void"
    );
    Failure::new(Kind::Endpoint, error)
}

/// Who knows a later committee's key alone cannot verify what a validator of the first one says. That makes it no liar.
fn or_behind(failure: Failure) -> Failure {
    match failure.cause() {
        Some(LightError::WrongEpoch { expected, found }) if found < expected => {
            let error = anyhow!(
                "the endpoint says that it is in epoch {found}, and cannot tell whether a height of epoch {expected} counts: ask \
                 again, or another validator of that shard"
            );
            Failure::new(Kind::Incomplete, error)
        }
        _ => failure,
    }
}

/// Fails unless the losses up to the `newest` height show that a certified one counts.
fn require_counting(
    (epoch, height): (Epoch, Height),
    losses: &Losses,
    newest: (Epoch, Height),
) -> Result<(), Failure> {
    if let Some(last) = losses.void_above(epoch, height) {
        let error = anyhow!(
            "height {height} of epoch {epoch} is void, though its signature is good: the shard was lost, and went on above height {last}. \
             Get a new proof: a transaction may have been executed again, with another outcome, or not at all"
        );
        return Err(Failure::new(Kind::Void, error).with_fact("void_above", last.0.into()));
    }
    // So it is with all that are left of a shard that is being lost.
    if newest < (epoch, height) {
        let error = anyhow!(
            "the endpoint is at height {} of epoch {}, and cannot tell whether height {height} of epoch {epoch} counts: ask again, \
             or another validator of that shard",
            newest.1,
            newest.0
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use quorate_crypto::ShareSecret;
    use quorate_node::random;
    use quorate_types::{ChainId, Encode, Loss};

    use super::*;
    use crate::chain_key::tests::certificate;

    #[test]
    fn a_validator_of_an_earlier_term_is_behind_and_no_liar() {
        let [first, later] = [(); 2].map(|()| ShareSecret::random(&mut random::generator()));
        let signed = certificate(&first);
        let (own, shard) = (signed.header.chain, signed.header.shard);
        let answer = quorate_rpc::types::v1::Certificate {
            canonical: signed.to_bytes().into(),
            ..Default::default()
        };
        for (chain, epoch, expected) in [
            (own, 1, Kind::Incomplete),
            (own, 0, Kind::Unverified),
            (ChainId([9; 32]), 1, Kind::Unverified),
        ] {
            let key = later.public_key();
            let trust = Trust::new(chain, shard, Epoch(epoch), key, String::new()).unwrap();
            let failure = trust.verify(Some(&answer)).unwrap_err();
            assert_eq!(or_behind(failure).kind(), expected, "{chain} {epoch}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_beacon_is_asked_again_while_it_refuses_and_no_longer_than_so_long() {
        let after = async |failures: &[Kind]| {
            let failures = RefCell::new(failures.iter());
            let attempt = async || match failures.borrow_mut().next() {
                Some(kind) => Err(Failure::new(*kind, anyhow!("no"))),
                None => Ok(()),
            };
            let ended = until_taken(Instant::now() + WAIT, attempt).await;
            ended.map_err(|failure| failure.kind())
        };
        let passing = [Kind::Rejected, Kind::InDoubt, Kind::Endpoint];
        assert_eq!(after(&passing).await, Ok(()));
        for kind in passing {
            assert_eq!(after(&[kind; 100]).await, Err(Kind::Incomplete));
        }
        // The shard is lost meanwhile, or somebody lies.
        for kind in [Kind::Void, Kind::Unverified] {
            assert_eq!(after(&[Kind::Rejected, kind]).await, Err(kind));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_validator_whose_term_is_over_is_named_as_the_reason() {
        for (kind, term, is_named) in [
            (Kind::Rejected, 8, true),
            (Kind::Rejected, 4, false),
            (Kind::InDoubt, 8, false),
        ] {
            let refused = || Failure::new(kind, anyhow!("no"));
            let attempt = async || Err::<(), _>(or_ended(refused(), Epoch(4), Epoch(term)));
            let failure = until_taken(Instant::now() + WAIT, attempt).await;
            let failure = failure.unwrap_err();
            assert_eq!(failure.kind(), Kind::Incomplete);
            let told = failure.to_string();
            assert_eq!(told.contains("replaced after a loss"), is_named, "{told}");
        }
    }

    #[test]
    fn a_height_counts_if_the_endpoint_is_past_it_and_no_loss_is_below_it() {
        let at = |(epoch, height)| (Epoch(epoch), Height(height));
        let (epoch, last) = at((5, 100));
        let (none, one) = (Losses::default(), Losses::from_iter([Loss { epoch, last }]));
        for (certified, losses, newest, expected) in [
            ((2, 100), &one, (5, 101), Ok(())),
            ((2, 101), &one, (5, 101), Err(Kind::Void)),
            ((2, 900), &one, (5, 101), Err(Kind::Void)),
            ((5, 101), &one, (5, 101), Ok(())),
            ((5, 102), &one, (5, 101), Err(Kind::Incomplete)),
            ((2, 101), &none, (2, 100), Err(Kind::Incomplete)),
            // One of the lost committee that has got further than the next.
            ((5, 101), &none, (2, 900), Err(Kind::Incomplete)),
        ] {
            let found = require_counting(at(certified), losses, at(newest));
            assert_eq!(found.map_err(|it| it.kind()), expected, "{certified:?}");
        }
    }
}
