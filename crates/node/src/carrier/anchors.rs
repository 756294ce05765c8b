//! Brings a network's beacon one shard's certificates: the newest ones, so that it knows which shards go on, and the last one of each
//! committee's term, or what shows who sits since then (SH7). And brings the shard the beacon's newest record (SH9).

use std::time::Duration;

use quorate_beacon::Operation;
use quorate_ledger::duties::record::piece;
use quorate_rpc::beacon::v1::{BeaconShard, GetBeaconResponse};
use quorate_types::{
    Certificate, Committee, Decode, Encode, Epoch, EpochProof, EpochRecord, Height, RejectCode,
    ShardId, TransactionId,
};
use tokio::time::sleep;
use tracing::debug;

use super::errand::{Action, Answer, Errand, Place};
use super::remote::Remote;
use super::told::Told;
use super::{Carried, Home, Known, Outcome, Trouble, Used};
use crate::api::SubmitError;

/// How long a member has to itself. A beacon counts silence in epochs, so that this only says how soon it hears of a new committee.
const STEP: Duration = Duration::from_secs(2);

/// Carries between one shard and the beacon.
pub struct Anchors<H> {
    shard: ShardId,
    errand: Errand,
    remotes: Vec<Remote>,
    home: H,
}

impl<H: Home> Anchors<H> {
    /// For a shard, to these validators of the beacon: at least one.
    pub fn new(shard: ShardId, place: Place, remotes: Vec<Remote>, home: H) -> Self {
        Self {
            errand: Errand::new(place, shard, remotes.len(), STEP),
            shard,
            remotes,
            home,
        }
    }

    /// Carries until it is dropped. `epoch` is the shard's.
    pub async fn run(mut self, epoch: Epoch) {
        let mut told = Told::new(format!("from shard {} to the beacon", self.shard));
        loop {
            // Who looks first differs between epochs. In one of them there is always something newer, and all take turns.
            let endpoint = match self.errand.next(told.now(), epoch.0) {
                Action::Ask(endpoint) => endpoint,
                Action::Wait(until) => {
                    sleep(Duration::from_micros(until.micros_since(told.now()))).await;
                    continue;
                }
            };
            let answer = match self.anchor(endpoint).await {
                Ok(anchored) => {
                    told.went_well();
                    self.home.note(match anchored {
                        Some(carried) => Outcome::Carried(carried),
                        None => Outcome::Nothing,
                    });
                    Answer::Nothing
                }
                Err(trouble) => {
                    told.failed(&trouble);
                    self.home.note(Outcome::Failed);
                    Answer::Failed
                }
            };
            self.errand.answered(told.now(), endpoint, answer);
        }
    }

    /// Brings the newest certificate that the beacon can take, if it has none as new.
    async fn anchor(&mut self, endpoint: usize) -> Result<Option<Carried>, Trouble> {
        let beacon = self.remotes[endpoint].clone();
        let answer = beacon.beacon().await?;
        if self.give_way(&beacon, &answer).await? {
            // Its certificate would have the beacon name yet another committee.
            return Ok(None);
        }
        self.teach(&beacon, &answer).await?;
        self.tell_of_stops(&beacon, &answer).await?;
        let known = known(&beacon, &answer, self.shard)?;
        let Some((height, operation)) = self.home.word(known).await? else {
            return Ok(None);
        };
        let operation = operation.to_bytes();
        let transaction = TransactionId::of_bytes(&operation);
        if let Err(trouble) = beacon.submit(operation).await {
            // Somebody was quicker, or there is a reason to tell.
            let answer = beacon.beacon().await?;
            return match self::known(&beacon, &answer, self.shard)? > known {
                true => Ok(None),
                false => Err(trouble),
            };
        }
        Ok(Some(Carried {
            height,
            messages: 0,
            left: 0,
            transaction,
        }))
    }

    /// Whether the shard's term ends here, because the beacon's newest record names a committee in its place.
    async fn give_way(
        &mut self,
        beacon: &Remote,
        answer: &GetBeaconResponse,
    ) -> Result<bool, Trouble> {
        let proof = word_for(beacon, answer, self.shard)?;
        if !self.home.is_replaced(&proof) {
            return Ok(false);
        }
        match founded(beacon, self.shard).await? {
            Some(committee) => self.home.give_way(&proof, committee),
            None => Ok(false),
        }
    }

    /// Brings the shard the beacon's newest record, if it has none as new, and the others' keys in it.
    async fn teach(&mut self, beacon: &Remote, answer: &GetBeaconResponse) -> Result<(), Trouble> {
        let (record, certificate) = record_in(beacon, answer)?;
        let proof = word_for(beacon, answer, self.shard)?;
        let learnt = self.home.learn(proof).await;
        handed_in(beacon, learnt)?;
        // Other shards tell of their keys themselves. But the one before must not count for as long as nobody reaches them (SH8).
        for other in listed(answer, self.home.shards()) {
            let shard = ShardId(other.shard);
            let key = record.shards.iter().find(|key| key.shard == shard);
            // Until it has gone over it speaks under the one before; and a stop ends all its keys.
            let key =
                key.filter(|key| other.stopped.is_none() && other.anchored_height() >= key.first.0);
            if key.is_some_and(|key| shard != self.shard && self.home.lacks(key))
                && let Some(proof) = EpochProof::new(&record, &certificate, shard)
            {
                // One at a time: a block takes one, and the shard's own record must not wait behind many.
                let learnt = self.home.learn(proof).await;
                return handed_in(beacon, learnt);
            }
        }
        Ok(())
    }

    /// Brings the shard the word that others have stopped, and the beacon the shard's answers.
    async fn tell_of_stops(
        &mut self,
        beacon: &Remote,
        answer: &GetBeaconResponse,
    ) -> Result<(), Trouble> {
        for other in listed(answer, self.home.shards()) {
            let (shard, epoch) = (ShardId(other.shard), Epoch(other.epoch()));
            let Some(stopped) = other.stopped.as_ref().filter(|_| shard != self.shard) else {
                continue;
            };
            match self.home.used(shard, epoch).await? {
                Used::Unheard => {
                    if let Some(stop) = beacon.stop(shard).await? {
                        let heard = self.home.hear(stop).await;
                        handed_in(beacon, heard)?;
                    }
                }
                Used::Answer(said) if stopped.unanswered.contains(&self.shard.0) => {
                    // Somebody may be quicker.
                    let said = Operation::Answer(said).to_bytes();
                    if let Err(trouble) = beacon.submit(said).await {
                        debug!(%trouble, "the beacon does not take an answer");
                    }
                }
                Used::Answer(_) | Used::Unknown => {}
            }
        }
        Ok(())
    }
}

/// The newest record that a validator of the beacon tells of, and the certificate that names it. Neither is verified.
fn record_in(
    beacon: &Remote,
    answer: &GetBeaconResponse,
) -> Result<(EpochRecord, Certificate), Trouble> {
    let record = EpochRecord::from_bytes(&answer.record);
    let record = record.map_err(|error| beacon.lies(error))?;
    let certificate = answer.certificate.as_ref();
    let certificate = certificate.ok_or_else(|| beacon.lies("there is no certificate"))?;
    let certificate = Certificate::try_from(certificate).map_err(|it| beacon.lies(it))?;
    Ok((record, certificate))
}

/// What that record says of one shard.
pub(crate) fn word_for(
    beacon: &Remote,
    answer: &GetBeaconResponse,
    shard: ShardId,
) -> Result<EpochProof, Trouble> {
    let (record, certificate) = record_in(beacon, answer)?;
    let proof = EpochProof::new(&record, &certificate, shard);
    proof.ok_or_else(|| beacon.lies("the shard is missing"))
}

/// The committee whose key was last made on the beacon's log for a lost shard, by a validator's word.
pub(crate) async fn founded(beacon: &Remote, shard: ShardId) -> Result<Option<Committee>, Trouble> {
    let piece = beacon.piece(shard, piece::SUCCESSOR).await?;
    let committee = piece.map(|bytes| Committee::from_bytes(&bytes));
    committee.transpose().map_err(|error| beacon.lies(error))
}

/// What a validator says of the shards that there are, once of each: its list is its word alone.
fn listed(answer: &GetBeaconResponse, shards: u32) -> Vec<&BeaconShard> {
    let of = |shard| answer.shards.iter().find(|it| it.shard == shard);
    (1..=shards).filter_map(of).collect()
}

/// What came of handing in what the beacon has said.
#[inline]
fn handed_in(beacon: &Remote, result: Result<(), SubmitError>) -> Result<(), Trouble> {
    match result {
        Ok(()) => Ok(()),
        // Somebody was quicker.
        Err(SubmitError::Rejected(code) | SubmitError::Refused { code, .. })
            if code == RejectCode::OtherEpoch =>
        {
            Ok(())
        }
        // Nobody there is to blame. It comes again.
        Err(error @ (SubmitError::PoolFull { .. } | SubmitError::NotReady)) => {
            debug!(%error, "a record of the beacon's is not handed in");
            Ok(())
        }
        Err(error @ SubmitError::Stopped) => Err(Trouble::Home(error.into())),
        Err(error) => Err(beacon.lies(error)),
    }
}

/// What a validator of the beacon says that it knows of a shard.
#[inline]
pub(crate) fn known(
    beacon: &Remote,
    answer: &GetBeaconResponse,
    shard: ShardId,
) -> Result<Known, Trouble> {
    let mut shards = answer.shards.iter();
    let found = shards.find(|found| found.shard == shard.0);
    let found = found.ok_or_else(|| beacon.lies("the shard is missing"))?;
    let stopped = found.stopped.as_ref();
    Ok(Known {
        epoch: Epoch(found.epoch()),
        height: Height(found.anchored_height()),
        has_next_key: found.has_next_key,
        is_missed: stopped.is_some_and(|stopped| stopped.shown_height.is_none()),
        is_lost: stopped.is_some_and(|stopped| !stopped.is_back),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_that_a_validator_makes_up_or_repeats_are_not_looked_at() {
        let shards = [u32::MAX, 2, 2, 0, 1, 3].map(|shard| BeaconShard {
            shard,
            ..BeaconShard::default()
        });
        let answer = GetBeaconResponse {
            shards: shards.into(),
            ..GetBeaconResponse::default()
        };
        assert!(listed(&answer, 2).iter().map(|it| it.shard).eq([1, 2]));
    }
}
