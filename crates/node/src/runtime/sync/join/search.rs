//! Asks peers where to join.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use quorate_rpc::peer::v1::{GetCertificatesRequest, GetSyncPointRequest};
use quorate_sync::{Choice, Offer, Point};
use quorate_types::{Decode, Height, Round, SortedSet, ValidatorIndex};
use tokio::task::JoinSet;

use super::{ANSWER_TIMEOUT, Client, Join};
use crate::runtime::sync::parts::Parts;

/// How long to wait for f + 1 peers to offer the same point, once there is one to join at.
const SURE_POINT: Duration = Duration::from_secs(3);
/// How long to wait for further points then.
const MORE_POINTS: Duration = Duration::from_millis(300);

/// What the peers offer.
pub(super) struct Found {
    /// Where to join.
    pub(super) offer: Option<Offer>,
    /// Some point lies so low that agreement there can meet the validator's last block.
    pub(super) too_low: bool,
    /// Some other point is offered, though perhaps too few have reached it.
    pub(super) is_offered: bool,
}

impl Join<'_> {
    /// The best point, first of all that which an earlier start was at, for a validator whose last block is of the round `own`.
    pub(super) async fn find_point(&self, own: Round, idle: &SortedSet<ValidatorIndex>) -> Found {
        let mut begun = Choice::new(self.faults, self.start);
        let (mut newest, mut first) = (begun.clone(), begun.clone());
        let members = &self.peers;
        if self.lost {
            // It is one of the f that may fail, so there is one liar less.
            newest.note_certified(self.me, Height(u64::MAX));
        }
        // One of another term may stand at a height that this one has too.
        if let Ok(Some(stored)) = Parts(self.tables).point()
            && self.trust.point(&stored).is_ok()
        {
            let height = stored.certificate.header.height;
            self.offers(members, Some(height), own, idle, &mut begun)
                .await;
        }
        let too_low = !begun.is_sure() && self.offers(members, None, own, idle, &mut newest).await;
        let heights = newest.heights();
        for height in &heights {
            if newest.is_sure() || newest.reached() >= Some(*height) {
                break;
            }
            self.witnesses(*height, &mut newest).await;
        }
        let offer = begun.best_or(newest);
        if offer.is_none() && self.begins.is_some() {
            self.offers(&self.survivors, Some(self.start), own, idle, &mut first)
                .await;
        }
        Found {
            offer: offer.or_else(|| first.best()),
            too_low,
            is_offered: !heights.is_empty(),
        }
    }

    /// Asks all peers whether they have the certificate of a height, until enough have: they may offer no point there.
    async fn witnesses(&self, height: Height, choice: &mut Choice) {
        let ask = |(index, client): &(ValidatorIndex, Client)| {
            let (index, mut client) = (*index, client.clone());
            async move {
                let to_height = Some(height.0);
                let answer = client.get_certificates(GetCertificatesRequest { to_height });
                let answer = tokio::time::timeout(ANSWER_TIMEOUT, answer).await;
                matches!(answer, Ok(Ok(_))).then_some(index)
            }
        };
        let mut asking: FuturesUnordered<_> = self.peers.iter().map(ask).collect();
        while choice.reached() < Some(height)
            && let Some(answer) = asking.next().await
        {
            if let Some(peer) = answer {
                choice.note_certified(peer, height);
            }
        }
    }

    /// Asks these peers, and waits for them a while after the first good answer. Says whether a point lies too low.
    async fn offers(
        &self,
        peers: &[(ValidatorIndex, Client)],
        height: Option<Height>,
        own: Round,
        idle: &SortedSet<ValidatorIndex>,
        choice: &mut Choice,
    ) -> bool {
        let mut asking = JoinSet::new();
        for (index, client) in peers.iter().filter(|(index, _)| !idle.contains(index)) {
            let (index, mut client) = (*index, client.clone());
            let request = GetSyncPointRequest {
                height: height.map(|height| height.0),
            };
            asking.spawn(async move {
                let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.get_sync_point(request));
                (index, answer.await)
            });
        }
        let mut too_low = false;
        let mut last_call: Option<tokio::time::Instant> = None;
        loop {
            let next = async {
                match last_call {
                    Some(at) => tokio::time::timeout_at(at, asking.join_next())
                        .await
                        .ok()
                        .flatten(),
                    None => asking.join_next().await,
                }
            };
            let Some(answered) = next.await else {
                return too_low;
            };
            let Ok((index, Ok(Ok(answer)))) = answered else {
                continue;
            };
            let point = self.came(answer.into_inner().point);
            let point = Point::from_bytes(&point);
            let verified = point.map_err(|error| error.to_string()).and_then(|point| {
                Ok((
                    self.trust
                        .point(&point)
                        .map_err(|error| error.to_string())?,
                    point,
                ))
            });
            let (place, point) = match verified {
                Ok(verified) => verified,
                Err(error) => {
                    tracing::warn!(peer = %index, error, "state sync: a peer's point is refused");
                    continue;
                }
            };
            if place.header.height <= self.above
                || height.is_some_and(|asked| asked != place.header.height)
            {
                continue;
            }
            if own >= place.gc_round {
                too_low = true;
                continue;
            }
            choice.note(index, point, place);
            if height.is_none() && choice.reached().is_none() {
                continue;
            }
            let wait = if choice.is_sure() {
                MORE_POINTS
            } else {
                SURE_POINT
            };
            let until = tokio::time::Instant::now() + wait;
            last_call = Some(last_call.map_or(until, |at| at.min(until)));
        }
    }
}
