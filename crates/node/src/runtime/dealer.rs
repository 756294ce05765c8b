//! What the validator owes the chain while its committee changes: it enrols, deals, takes its next share, and says so when that is on its
//! disk. What it owes stands in the state, so that it goes on after a crash at any point; what it says is durable before.

use std::sync::Arc;
use std::time::Duration;

use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_files::secrets::{Secrets, copy_share};
use quorate_ledger::Snapshot;
use quorate_ledger::duties::record::{Ceremony, Progress, Sitter};
use quorate_ledger::duties::{
    Case, Owed, case, ceremony, look_ahead, owed, owed_to_lost, progress,
};
use quorate_types::{
    Consent, Deal, DomainTag, Duty, Encode, EncryptionKey, Epoch, Height, IdentityKey,
    IdentitySignature, PagedMap, Ready, Seats, Timestamp, ValidatorIndex,
};
use tokio_util::sync::CancellationToken;

use super::addresses::{address_of, correct, remember};
use super::beacon::BeaconDesk;
use super::dealings::{has_made, share_of};
use super::drawn::named;
use super::error::NodeError;
use super::forgetting::{Needed, forget_old_shares, key_in};
use super::seats::{Applicant, sequence_after};
use super::shared::Shared;
use crate::kept::Kept;
use crate::metrics::gauge;
use crate::random::generator;
use crate::started::Runner;
use crate::tasks;

/// Pause between two looks at the state.
const PAUSE: Duration = Duration::from_millis(100);
/// How many heights something that was said may take to be ordered before it is said again.
const AGAIN_AFTER: u64 = 100;
/// The age of a term, in heights, at which members enrol for the next one though nobody is named yet: who is away then gets a share all the
/// same.
const ENROL_AFTER: u64 = 1_000;
/// Or when they have run in it for so long: a chain that rests takes more than an hour for those heights.
const ENROL_AFTER_RUNNING: Timestamp = Timestamp(120_000_000);

const DISPLACED: &str = "this validator is enrolled with a key that it does not have: a ceremony that begins before it has enrolled again, \
                         which takes up to 100 heights, gives it no share. Unless it has lost its data directory, another process has its \
                         identity: end whichever is not meant to run";

/// The part of a validator that sees to its committee's change.
pub(crate) struct Dealer {
    shared: Arc<Shared>,
    identity: IdentitySecret,
    share: ShareSecret,
    kept: Kept,
    /// The encryption keys at hand for the next epoch.
    keys: Option<(Epoch, Vec<EncryptionKey>)>,
    /// The one that this validator has enrolled with.
    enrolled: Option<EncryptionKey>,
    /// The enrolled key that was last looked for on the disk, and whether it is missing there.
    judged: Option<(EncryptionKey, bool)>,
    /// When each thing was last said.
    said: PagedMap<Said, Height>,
    /// What people were last told.
    told: Told,
    /// The same, of the shards' turns, on a beacon's chain.
    turn: Told,
    /// The same, of what keeps this validator from doing its part.
    trouble: Told,
    begun: bool,
}

/// The last line of the log on one topic. Stories of two topics that shared one would be told by turns, at each height.
#[derive(Default)]
struct Told(String);

impl Told {
    fn tell(&mut self, story: String) {
        if self.0 != story {
            tracing::info!("{story}");
            self.0 = story;
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Said {
    /// Who sits next, in place of the word with this number. Once that is ordered, the next word need not wait.
    Named {
        after: u64,
    },
    Enrolled,
    Dealt,
    /// For a shard where nobody sits.
    DealtToLost,
    Ready,
}

/// Looks at the state whenever it has changed, until the node stops.
pub(crate) async fn run(mut dealer: Dealer, stop: CancellationToken) {
    let mut head = dealer.shared.head.subscribe();
    loop {
        let looked = tasks::blocking(move || {
            if let Err(error) = dealer.step() {
                dealer
                    .trouble
                    .tell(format!("the change of the committee: {error}"));
            }
            dealer
        });
        let Ok(back) = looked.await else {
            return;
        };
        dealer = back;
        let next = async {
            tokio::time::sleep(PAUSE).await;
            head.changed().await
        };
        tokio::select! {
            () = stop.cancelled() => return,
            changed = next => if changed.is_err() { return },
        }
    }
}

impl Dealer {
    /// None if the validator has no passphrase to seal keys with: it then leaves all of this to others.
    #[inline]
    pub(crate) fn new(shared: &Arc<Shared>, secrets: Secrets) -> Option<Self> {
        let (Some(kept), Some(share)) =
            (super::seats::kept(&shared.config, &secrets), secrets.share)
        else {
            return None;
        };
        Some(Self {
            shared: Arc::clone(shared),
            identity: secrets.identity,
            share,
            kept,
            keys: None,
            enrolled: None,
            judged: None,
            said: PagedMap::new(),
            told: Told::default(),
            turn: Told::default(),
            trouble: Told::default(),
            begun: false,
        })
    }

    #[inline]
    fn step(&mut self) -> Result<(), NodeError> {
        let state = self.shared.archive.latest_snapshot();
        if let Some(next) = self.shared.successor() {
            // A quorum was faster: its term begins, and this validator should not have to ask for its share.
            let own = next.index_of(&self.identity.public());
            let made = case(&state).filter(|(ceremony, _)| ceremony.epoch == next.epoch());
            if let (Some((ceremony, case)), Some(own)) = (made, own) {
                self.next_share(&state, &case, &ceremony, own)?;
            }
            return Ok(());
        }
        if state.rules_number() < Consent::ASKED_FROM {
            return Ok(());
        }
        if !self.begun {
            let shared = &self.shared;
            let (committee, identity) = (&shared.committee, &self.identity.public());
            let newest = ceremony(&state).map(|(newest, _)| newest);
            if let Some(own) = newest.as_ref().filter(|it| has_made(it, committee)) {
                correct(&shared.data_dir, &own.seats);
            }
            let enrolled = progress(&state).map(|it| it.enrolled).unwrap_or_default();
            let needed = Needed::new(
                self.share.public_key(),
                newest.as_ref(),
                &enrolled,
                identity,
            );
            forget_old_shares(
                &shared.config,
                Runner {
                    committee,
                    identity,
                },
                &self.kept,
                needed,
            )?;
            self.begun = true;
        }
        if let Some(story) = self.shared.beacon.as_ref().and_then(BeaconDesk::turn) {
            self.turn.tell(story);
        }
        let Some(progress) = progress(&state) else {
            return Ok(());
        };
        self.show(&progress);
        look_ahead(&state);
        self.forget_what_opened_shares(&progress)?;
        if progress.is_drawn {
            self.pass_on(&progress);
        } else {
            self.refresh(&progress);
        }
        let own = self.identity.public();
        if let Some((case, part)) = owed_to_lost(&state, &own) {
            self.deal(Said::DealtToLost, &case, part, progress.height)?;
        }
        let keys = self.keys_for(progress.epoch);
        let is_displaced = self.is_displaced(&progress);
        match owed(&state, &own, &keys) {
            None => Ok(()),
            Some(Owed::Enrol { epoch, .. }) => self.enrol(epoch, &progress, is_displaced),
            Some(Owed::Deal { case, part }) => self.deal(Said::Dealt, &case, part, progress.height),
            Some(Owed::Ready {
                case,
                ceremony,
                member,
            }) => self.take_share(&state, &case, &ceremony, member),
        }
    }

    #[inline]
    fn keys_for(&mut self, epoch: Epoch) -> Vec<EncryptionKey> {
        let known = self.keys.take().filter(|(of, _)| *of == epoch);
        let known = known.unwrap_or_else(|| (epoch, self.kept.encryption_keys(epoch)));
        self.keys.insert(known).1.clone()
    }

    /// Whether this validator is enrolled with a key that it does not have. People are told once of each.
    fn is_displaced(&mut self, progress: &Progress) -> bool {
        let own = self.identity.public();
        let known = progress
            .enrolled
            .0
            .iter()
            .find(|it| it.seat.identity == own);
        // The committee of a lost shard begins on a state that still has the enrolments of those before it.
        let Some(known) = known.filter(|_| progress.epoch > self.shared.committee.epoch()) else {
            return false;
        };
        let key = known.seat.encryption_key;
        let judged = self.judged.take().filter(|(judged, _)| *judged == key);
        let judged = judged.unwrap_or_else(|| {
            let is_foreign = !self.kept.has_encryption(&key);
            if is_foreign {
                tracing::warn!("{DISPLACED}");
            }
            (key, is_foreign)
        });
        self.judged.insert(judged).1
    }

    /// Whether something was said lately, and may still be on its way.
    fn is_on_its_way(&self, what: Said, height: Height) -> bool {
        let at = self.said.get(&what);
        at.is_some_and(|at| height.0 < at.0 + AGAIN_AFTER)
    }

    fn say(&mut self, what: Said, height: Height, duties: impl Iterator<Item = Duty>) {
        let duties = duties.map(|duty| duty.to_bytes().into());
        let pushed = self.shared.push(duties.collect());
        // What found no room is said again with the next height.
        if pushed.iter().all(Result::is_ok) {
            self.said.insert(what, height);
        }
    }

    #[inline]
    fn enrol(
        &mut self,
        epoch: Epoch,
        progress: &Progress,
        is_displaced: bool,
    ) -> Result<(), NodeError> {
        let start = self.shared.committee.start().height;
        let named = |sitter: &Sitter| {
            let named = sitter.named.as_ref();
            named.is_some_and(|named| !named.seats.is_empty())
        };
        let early = progress.height.0 < start.0.saturating_add(ENROL_AFTER)
            && self.shared.now() < ENROL_AFTER_RUNNING
            && !progress.sitting.iter().any(named);
        // A ceremony could begin with a foreign key at any moment.
        if (early && !is_displaced) || self.is_on_its_way(Said::Enrolled, progress.height) {
            return Ok(());
        }
        let own = self.identity.public();
        let mut enrolled = progress.enrolled.0.iter();
        let applicant = Applicant {
            chain: self.shared.committee.chain(),
            identity: &self.identity,
            address: address_of(&self.shared.config, &own),
            kept: &self.kept,
        };
        let known = enrolled.find(|known| known.seat.identity == own);
        let duty = applicant.enrol(epoch, known, &mut generator())?;
        self.keys = None;
        self.say(Said::Enrolled, progress.height, std::iter::once(duty));
        Ok(())
    }

    #[inline]
    fn deal(
        &mut self,
        what: Said,
        case: &Case,
        part: u16,
        height: Height,
    ) -> Result<(), NodeError> {
        if self.is_on_its_way(what, height) {
            return Ok(());
        }
        let ceremony = case.terms().id();
        // A validator of the beacon's may deal in two ceremonies at once.
        let founding = self.kept.founding();
        let is_lost = matches!(what, Said::DealtToLost);
        let dealings = if is_lost { &founding } else { &self.kept };
        let dealing = match dealings.dealing(&ceremony) {
            Some(dealing) => dealing,
            None if part > 0 => {
                self.trouble.tell(
                    "the dealing that this validator has begun with is lost: another member deals"
                        .into(),
                );
                return Ok(());
            }
            None => {
                let terms = case.terms();
                let share = terms.is_reshare().then_some(&self.share);
                let dealt = terms.deal(&self.identity, share, &mut generator());
                let (_, dealing) = dealt.map_err(|error| NodeError::Seat(error.to_string()))?;
                dealings.keep_dealing(&ceremony, &dealing)?;
                dealing
            }
        };
        let parts = Deal::split(ceremony, &dealing).skip(part.into());
        self.say(what, height, parts.map(Duty::Deal));
        Ok(())
    }

    /// Says that the next share is there, once it is on the disk.
    #[inline]
    fn take_share(
        &mut self,
        state: &Snapshot,
        case: &Case,
        ceremony: &Ceremony,
        member: ValidatorIndex,
    ) -> Result<(), NodeError> {
        if self.is_on_its_way(Said::Ready, state.height()) {
            return Ok(());
        }
        let share = self.next_share(state, case, ceremony, member)?;
        let (Some(share), Some(made)) = (share, &ceremony.made) else {
            return Ok(());
        };
        let message = case.terms().completion_message(&made.transcript);
        let ready = Duty::Ready(Ready {
            ceremony: ceremony.id,
            rules: self.shared.known_rules,
            share: share.sign_share(&message),
        });
        self.say(Said::Ready, state.height(), std::iter::once(ready));
        Ok(())
    }

    /// The share that a ceremony gives this validator: one that is on the disk, or put there from the dealings.
    #[inline]
    fn next_share(
        &mut self,
        state: &Snapshot,
        case: &Case,
        ceremony: &Ceremony,
        member: ValidatorIndex,
    ) -> Result<Option<ShareSecret>, NodeError> {
        let (Some(made), Some(seat)) = (&ceremony.made, ceremony.seats.get(member.position()))
        else {
            return Ok(None);
        };
        let Some(wanted) = made.keys.shares.get(member.position()) else {
            return Ok(None);
        };
        let held = self.shared.next_share().as_ref().map(copy_share);
        let held = match held.filter(|share| share.public_key() == *wanted) {
            Some(share) => Some(share),
            None => self.kept.share(wanted)?.map(|(_, share)| share),
        };
        let share = match held {
            Some(share) => share,
            None => {
                let Some(secret) = self.kept.encryption(&seat.encryption_key)? else {
                    self.trouble.tell("what opens this validator's next share is lost: it gets one with the next ceremony".into());
                    return Ok(None);
                };
                let Some(share) = share_of(case, ceremony, state, &secret, member) else {
                    return Ok(None);
                };
                self.kept.keep_share(&share, &mut generator())?;
                share
            }
        };
        *self.shared.next_share() = Some(copy_share(&share));
        remember(&self.shared.data_dir, &ceremony.seats)?;
        let runner = Runner {
            committee: &self.shared.committee,
            identity: &seat.identity,
        };
        let shares = [self.share.public_key(), *wanted];
        self.kept.forget_shares(&shares, runner)?;
        self.kept
            .forget_encryption(&[seat.encryption_key], runner.committee.epoch())?;
        Ok(Some(share))
    }

    /// What opened this validator's share may be needed again, should it be away while the next ones are made: until the key is ordered with
    /// which it enrols for those. If their ceremony has begun by then, it goes on with the old one.
    #[inline]
    fn forget_what_opened_shares(&mut self, progress: &Progress) -> Result<(), NodeError> {
        let own = self.identity.public();
        let mut enrolled = progress.enrolled.0.iter();
        let known = enrolled.find(|known| known.seat.identity == own);
        let known = known.map(|known| known.seat.encryption_key);
        if let Some(key) = known
            && self.enrolled != known
        {
            let running = progress.ceremony.as_ref().and_then(|it| key_in(it, &own));
            let (needed, present) = ([key, running.unwrap_or(key)], self.shared.committee.epoch());
            self.kept.forget_encryption(&needed, present)?;
            self.enrolled = known;
        }
        Ok(())
    }

    /// Names the same members again, once their term is as old as the operator has it.
    #[inline]
    fn refresh(&mut self, progress: &Progress) {
        let (committee, every) = (&self.shared.committee, self.shared.config.refresh_heights);
        let due = committee.start().height.0.saturating_add(every);
        let said = progress.sitting.get(self.shared.me.position());
        let said = said.is_none_or(|sitter| sitter.named.is_some());
        if every == 0 || progress.height.0 < due || said {
            return;
        }
        let members = committee.members().iter();
        let members = members.map(|member| member.identity).collect();
        self.name(progress, members, None);
    }

    /// Names whom the beacon has drawn.
    #[inline]
    fn pass_on(&mut self, progress: &Progress) {
        let told = self.shared.drawn.told();
        let Some(next) = told.and_then(|told| named(&told, progress)) else {
            return;
        };
        let own = progress.sitting.get(self.shared.me.position());
        let known = own.and_then(|sitter| sitter.named.as_ref());
        if known.is_some_and(|it| it.seats == next.seats && it.quorum == Some(next.quorum)) {
            return;
        }
        self.name(progress, next.seats, Some(next.quorum));
    }

    /// Says who sits next.
    #[inline]
    fn name(&mut self, progress: &Progress, members: Vec<IdentityKey>, quorum: Option<u16>) {
        let own = progress.sitting.get(self.shared.me.position());
        let known = own.and_then(|sitter| sitter.named.as_ref());
        let after = known.map_or(0, |known| known.sequence);
        let word = Said::Named { after };
        if self.is_on_its_way(word, progress.height) {
            return;
        }
        let mut seats = Seats {
            chain: self.shared.committee.chain(),
            epoch: progress.epoch,
            sequence: sequence_after(after),
            by: self.identity.public(),
            seats: members,
            quorum,
            signature: IdentitySignature([0; IdentitySignature::LENGTH]),
        };
        seats.signature = self.identity.sign(DomainTag::Seats, &seats.signed_bytes());
        self.say(word, progress.height, std::iter::once(Duty::Seats(seats)));
    }

    /// Says in the log who has to enrol before the key can be reshared.
    #[inline]
    fn show_waiting(&mut self, progress: &Progress) {
        let own = progress.sitting.get(self.shared.me.position());
        let seats = own.and_then(|sitter| sitter.named.as_ref());
        let Some(seats) = seats.filter(|named| !named.seats.is_empty()) else {
            return;
        };
        let enrolled = |identity: &IdentityKey| {
            let mut enrolled = progress.enrolled.0.iter();
            enrolled.any(|known| known.seat.identity == *identity && !known.spent)
        };
        let missing = seats.seats.iter().filter(|seat| !enrolled(seat));
        let missing: Vec<String> = missing.map(ToString::to_string).collect();
        if !missing.is_empty() {
            self.told.tell(format!(
                "of those whom this member names for epoch {}, not enrolled yet: {}",
                progress.epoch,
                missing.join(", ")
            ));
        }
    }

    /// Shows how far the change is, in metrics and in the log.
    #[inline]
    fn show(&mut self, progress: &Progress) {
        let metrics = &self.shared.metrics;
        let ceremony = progress.ceremony.as_ref();
        let count = |count: usize| gauge(count as u64);
        metrics
            .ceremony_dealings
            .set(ceremony.map_or(0, |it| count(it.counted().len())));
        metrics
            .ceremony_ready
            .set(ceremony.map_or(0, |it| count(it.ready.len())));
        let Some(ceremony) = ceremony else {
            self.show_waiting(progress);
            return;
        };
        let lies = |dealt: &&quorate_ledger::duties::record::Dealt| {
            dealt.judged.is_some_and(|judged| !judged.counts)
        };
        let liars = ceremony.dealings.iter().filter(lies);
        let liars: Vec<String> = liars.map(|dealt| dealt.dealer.to_string()).collect();
        let mut story = format!("the key is being reshared for epoch {}", ceremony.epoch);
        if !liars.is_empty() {
            story.push_str(&format!(
                "; members {} have dealt what is false: do not seat them again",
                liars.join(", ")
            ));
        }
        if ceremony.made.is_some() {
            story.push_str("; the new keys are there");
        }
        self.told.tell(story);
    }
}
