//! Somebody who has no share of the committee that sits, and enrols for the next one by way of validators' public listeners: a newcomer,
//! or a member that has lost its keys.

use std::path::Path;
use std::time::Duration;

use quorate_crypto::IdentitySecret;
use quorate_files::address::check_reachable;
use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_ledger::duties::record::{Ceremony, Progress, Seat};
use quorate_rpc::ledger::v1::ledger_service_client::LedgerServiceClient;
use quorate_rpc::ledger::v1::{GetServiceInfoRequest, GetTermRequest};
use quorate_rpc::submit::v1::SubmitTransactionRequest;
use quorate_rpc::submit::v1::submit_service_client::SubmitServiceClient;
use quorate_sync::Term;
use quorate_types::{Decode, Encode, Epoch, Genesis, Height};
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::addresses::{address_of, remember, remember_enrolled};
use super::dealings::ANSWER_TIMEOUT;
use super::error::NodeError;
use super::seats::{Applicant, is_plausible, kept};
use super::standing_by::StandingBy;
use super::term;
use crate::carrier::{Remote, reach};
use crate::kept::Kept;
use crate::net::Authorities;
use crate::random::generator;

/// How many heights an enrolment may take to be ordered before it is sent again. A chain that stands still gets one.
const AGAIN_AFTER: u64 = 10;
/// How many answers in a row may show no new height before the next validator is asked: this one may be cut off from the others.
const STILL_MAX: u32 = 10;
/// How many failures in a row are told of, for each validator that is asked: a liar has ever new reasons.
const REASONS_MAX: usize = 8;

/// How long a member must have been out of touch before a process without its share enrols in its place: it may just be restarting.
const GONE_AFTER: Duration = Duration::from_secs(10);

/// What a copy of a validator that runs is told.
pub const SEAT_TAKEN: &str = "another process has this validator's seat: this one does not enrol while that one runs. End whichever of \
                              the two is not meant to run";
/// What to see to while nobody has answered for this chain.
const WHERE: &str = "`enrol_at`, or `shards`, must name the public listener of a member of this genesis file's chain";

/// Enrols while it stands by.
pub(crate) struct Newcomer<'a> {
    /// Of validators of the chain. One is asked until it fails, or stands still.
    channels: Vec<(String, Channel)>,
    genesis: &'a Genesis,
    /// The newest term that is known here, unless it is the first.
    known: Option<&'a Term>,
    data_dir: &'a Path,
    identity: &'a IdentitySecret,
    address: String,
    kept: Kept,
    /// Whether keys that are not here are lost. In a directory that merely is not mounted they are not, and no others may take their place.
    is_lost: bool,
    /// How many that were asked have failed, one after the other.
    failed: usize,
    /// What the operator was told of these failures.
    told: Vec<String>,
    /// Whether one of them has ever answered for this chain. Until then the configuration may be wrong.
    is_confirmed: bool,
    /// The height at which a validator took an enrolment, by its word.
    sent: Option<Height>,
    /// The height in the last answer, and how many before it had the same.
    still: (Height, u32),
}

impl<'a> Newcomer<'a> {
    /// None unless the configuration says where to enrol: in `enrol_at`, or where it says where the shards are.
    #[inline]
    pub(crate) fn new(
        config: &'a Config,
        genesis: &'a Genesis,
        known: Option<&'a Term>,
        secrets: &'a Secrets,
        is_lost: bool,
    ) -> Result<Option<Self>, NodeError> {
        let endpoints: Vec<String> = config.enrols_at(genesis.shard).cloned().collect();
        let Some(kept) = kept(config, secrets).filter(|_| !endpoints.is_empty()) else {
            return Ok(None);
        };
        let authorities = || Authorities::read(config.ca_file.as_deref());
        let remotes = reach(&endpoints, authorities)?;
        let address = address_of(config, &secrets.identity.public());
        if check_reachable(&address).is_err() {
            let story = "list this validator itself under `peers`, with the address where the others reach it";
            if config.enrol_at.is_some() {
                return Err(NodeError::Seat(story.into()));
            }
            // It may wait for a seat that it gets by hand.
            tracing::warn!("this validator cannot enrol: {story}");
            return Ok(None);
        }
        let channels = remotes.iter().map(Remote::channel);
        Ok(Some(Self {
            channels: endpoints.into_iter().zip(channels).collect(),
            genesis,
            known,
            data_dir: &config.data_dir,
            identity: &secrets.identity,
            address,
            // Whoever has enrolled from here has been through this.
            is_lost: is_lost || known.is_some() || kept.can_open(Epoch(u64::MAX)),
            kept,
            failed: 0,
            told: Vec::new(),
            is_confirmed: false,
            sent: None,
            still: (Height(0), 0),
        }))
    }

    /// Gives the term that sits, if that `seats` this validator. Otherwise enrols if it must.
    pub(crate) async fn look(
        &mut self,
        seats: impl Fn(&Term) -> bool,
        shown: &StandingBy,
    ) -> Option<Term> {
        match self.go_on(seats).await {
            Ok((term, story)) => {
                self.failed = 0;
                self.told.clear();
                match story.as_str() {
                    SEAT_TAKEN => shown.warn(SEAT_TAKEN),
                    story => shown.tell(story),
                }
                if self.still.1 >= STILL_MAX {
                    self.channels.rotate_left(1);
                    self.still.1 = 0;
                }
                term
            }
            Err(error) => {
                self.failed = self.failed.saturating_add(1);
                let story = format!("cannot enrol at {}: {error}", self.channels[0].0);
                // Each is named once for each reason, however long all of them fail.
                let has_room = self.told.len() < REASONS_MAX * self.channels.len();
                if has_room && !self.told.contains(&story) {
                    self.told.push(story.clone());
                    if self.is_confirmed || shown.is_shard_lost() {
                        shown.tell(&story);
                    } else {
                        shown.warn(&format!("{story}; {WHERE}"));
                    }
                }
                self.channels.rotate_left(1);
                self.sent = None;
                None
            }
        }
    }

    /// Whether the last one that was asked has answered, or all have failed.
    pub(crate) fn has_tried(&self) -> bool {
        self.failed == 0 || self.failed >= self.channels.len()
    }

    /// Whether the last one that was asked has failed.
    pub(crate) const fn is_unanswered(&self) -> bool {
        self.failed > 0
    }

    async fn go_on(
        &mut self,
        seats: impl Fn(&Term) -> bool,
    ) -> Result<(Option<Term>, String), String> {
        let mut ledger = LedgerServiceClient::new(self.channels[0].1.clone());
        let answer = answered(ledger.get_service_info(GetServiceInfoRequest {})).await?;
        let theirs = answer.info.unwrap_or_default().chain_id;
        if theirs[..] != self.genesis.chain_id().0 {
            return Err("it is on another chain".into());
        }
        self.is_confirmed = true;
        let answer = answered(ledger.get_term(GetTermRequest {})).await?;
        let term = match &answer.term[..] {
            [] => None,
            bytes => Some(term::verified(bytes, self.genesis, self.known)?),
        };
        let progress = Progress::from_bytes(&answer.change);
        if term.as_ref().is_some_and(seats) {
            // Who was away during its ceremony may know nobody's address.
            let made = Ceremony::from_bytes(&answer.ceremony).ok();
            if let Some(ceremony) = made.or_else(|| progress.ok()?.ceremony) {
                remember(self.data_dir, &ceremony.seats).map_err(|error| error.to_string())?;
            }
            return Ok((term, "the committee has this validator".into()));
        }
        let progress =
            progress.map_err(|_| "the committee of this chain does not change by itself")?;
        let (height, times) = self.still;
        let times = if height == progress.height {
            times + 1
        } else {
            0
        };
        self.still = (progress.height, times);
        let own = self.identity.public();
        let seat = progress.sitting.iter().position(|it| it.identity == own);
        let sits = seat.is_some();
        if !sits && !progress.is_expected(&own) {
            return Ok((None, self.waits_for()));
        }
        let proved = term.map_or(self.genesis.epoch, |term| term.committee.epoch());
        // At a turn the absences may be of other members than those who sit.
        let seat = seat.filter(|_| proved.0.checked_add(1) == Some(progress.epoch.0));
        let absence = seat.and_then(|seat| answer.absent_ms.get(seat));
        match absence.map(|absence| Duration::from_millis(*absence)) {
            Some(Duration::ZERO) => return Ok((None, SEAT_TAKEN.into())),
            Some(absence) if absence < GONE_AFTER && self.is_lost => {
                let story = "another process may have this validator's seat: this one enrols once the member has been silent for 10 seconds";
                return Ok((None, story.into()));
            }
            _ => {}
        }
        Ok((None, self.enrol(&progress, proved, sits).await?.into()))
    }

    /// What must happen before somebody may enrol who neither sits nor is expected.
    fn waits_for(&self) -> String {
        if self.genesis.is_drawn() {
            return "waits until the beacon draws this validator; `quorate validator list` shows whether it is registered, and has it as `awaited` if a turn has gone without it".into();
        }
        let own = self.identity.public();
        format!(
            "waits until members of the committee name this validator: quorate epoch next --join {own}"
        )
    }

    /// Enrols if that is due, and says how it stands. The committee of epoch `proved` sits, or has sat.
    async fn enrol(
        &mut self,
        progress: &Progress,
        proved: Epoch,
        sits: bool,
    ) -> Result<&'static str, String> {
        let own = self.identity.public();
        if sits && !self.is_lost {
            // Its own turn has come, and the certificate that ends the old term has not.
            if self.kept.can_open(Epoch(u64::MAX)) {
                return Ok("has a seat in the committee that is about to begin");
            }
            return Ok(
                "this validator sits, and its data directory is empty: correct `data_dir`, or, if that is lost, start with --lost-disk",
            );
        }
        let opens =
            |seat: &Seat| seat.identity == own && self.kept.has_encryption(&seat.encryption_key);
        let running = progress.ceremony.as_ref();
        if let Some(ceremony) = running.filter(|it| !(sits && it.may_fall_back_on(&own))) {
            // The others' addresses, of which the configuration may know none.
            remember(self.data_dir, &ceremony.seats).map_err(|error| error.to_string())?;
            return Ok(match ceremony.seats.iter().any(opens) {
                true => "enrolled for the next committee",
                false => {
                    "the next committee's shares are made without a key of this validator: it enrols for the one after"
                }
            });
        }
        let keys = self.kept.encryption_keys(progress.epoch);
        let enrolled = &progress.enrolled;
        let seats = enrolled.0.iter().map(|known| &known.seat);
        remember_enrolled(self.data_dir, seats).map_err(|error| error.to_string())?;
        let known = enrolled.0.iter().find(|known| known.seat.identity == own);
        if enrolled.owed(&own, &keys, progress.height).is_none() {
            return Ok(match known.is_some_and(|known| opens(&known.seat)) {
                true if sits && !progress.is_drawn => {
                    "enrolled for the next committee: it gets a share once operators say `quorate epoch next`"
                }
                true => "enrolled for the next committee",
                false => {
                    "the key that this validator enrolled with is lost: it enrols again in at most 100 heights"
                }
            });
        }
        // What is signed here would bind the validator when it has long been given honest endpoints.
        if proved.0.checked_add(1) != Some(progress.epoch.0) {
            return Err(
                "it tells of another epoch than it proves, as can happen for a moment at a turn"
                    .into(),
            );
        }
        if known.is_some_and(|known| !is_plausible(known.sequence)) {
            return Err("it tells of an enrolment that is a year ahead of this clock".into());
        }
        let now = progress.height;
        if !self.sent.is_some_and(|sent| is_on_its_way(sent, now)) {
            let applicant = Applicant {
                chain: self.genesis.chain_id(),
                identity: self.identity,
                address: self.address.clone(),
                kept: &self.kept,
            };
            let duty = applicant.enrol(progress.epoch, known, &mut generator());
            let duty = duty.map_err(|error| error.to_string())?;
            let request = SubmitTransactionRequest {
                transaction: duty.to_bytes().into(),
                ..SubmitTransactionRequest::default()
            };
            let mut service = SubmitServiceClient::new(self.channels[0].1.clone());
            answered(service.submit_transaction(request)).await?;
            self.sent = Some(progress.height);
        }
        Ok("enrols for the next committee")
    }
}

/// Each call has its own time, in which sealing or opening a key does not count: on a slow machine that alone would take it all, at
/// every try.
async fn answered<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, String> {
    match tokio::time::timeout(ANSWER_TIMEOUT, call).await {
        Ok(Ok(answer)) => Ok(answer.into_inner()),
        Ok(Err(status)) => Err(status.message().to_owned()),
        Err(_) => Err("nobody answers in time".into()),
    }
}

/// Whether an enrolment may still be ordered. One that was taken above the height that is told `now` may have gone to a liar.
fn is_on_its_way(sent: Height, now: Height) -> bool {
    let since = now.0.checked_sub(sent.0);
    since.is_some_and(|since| since < AGAIN_AFTER)
}

#[cfg(test)]
mod tests {
    use super::{AGAIN_AFTER, Height, is_on_its_way};

    #[test]
    fn nobody_waits_for_a_height_that_a_liar_has_made_up() {
        assert!(is_on_its_way(Height(50), Height(50)));
        assert!(!is_on_its_way(Height(50), Height(50 + AGAIN_AFTER)));
        assert!(!is_on_its_way(Height(1 << 40), Height(50)));
    }
}
