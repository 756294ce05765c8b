//! Where nobody sits any more. Whom the beacon has drawn for a lost shard enrols on the beacon's log, gets its share from the dealings there,
//! and says so (SH20). Whoever still has the shard's state learns from the beacon's record who goes on, and tells the others.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use quorate_beacon::DrawnSeats;
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_files::address::check_reachable;
use quorate_files::config::Config;
use quorate_files::secrets::Secrets;
use quorate_ledger::Snapshot;
use quorate_ledger::duties::Case;
use quorate_ledger::duties::epochs::{newest, vouched};
use quorate_ledger::duties::record::{Ceremony, Enrolments, Made, piece};
use quorate_sync::{Root, Term};
use quorate_types::{
    Certificate, ChainId, Committee, Decode, Duty, Encode, Enrol, Epoch, EpochProof, Genesis,
    Height, Ready, RulesNumber, ShardId, StateKey, TermStart, ValidatorIndex,
};
use tokio_util::sync::CancellationToken;

use super::addresses::{address_of, remember};
use super::dealings::{Pieces, Source, beacon, share_of};
use super::error::NodeError;
use super::seats::{Applicant, is_plausible, kept};
use super::shared::Shared;
use super::term;
use crate::carrier::{Draws, Remote, founded, word_for};
use crate::kept::Kept;
use crate::random::generator;

/// Pause between two looks at the beacon.
pub(super) const PAUSE: Duration = Duration::from_secs(2);
/// What the log says when a term ends for a loss.
pub(super) const GOES_ON: &str =
    "this shard was lost, and goes on above this height with another committee";

/// What is said from the record on, until the committee that it names has begun.
const HEIR: &str = "the beacon's record names this validator for the lost shard, and it waits for a peer with the shard's state. If that \
                    lasts, list a survivor under `peers`";
const NO_HEIR: &str = "this shard is lost, and the beacon's record names others, who have not begun: `quorate validator list` has these heirs";

/// Somebody who may come to sit in a lost shard.
pub(crate) struct Founder {
    draws: Draws,
    chain: ChainId,
    shard: ShardId,
    identity: IdentitySecret,
    address: String,
    kept: Kept,
    data_dir: PathBuf,
    rules: RulesNumber,
    looks: usize,
    /// What people were last told, while the shard is lost.
    told: Option<&'static str>,
    /// Whether the validator runs with a state, and so waits for none.
    has_state: bool,
}

impl Founder {
    /// None unless the shard's network has a beacon, the configuration says where that is and where this validator is reached, and it can
    /// seal keys.
    #[inline]
    pub(crate) fn new(
        config: &Config,
        genesis: &Genesis,
        secrets: Secrets,
        rules: RulesNumber,
    ) -> Result<Option<Self>, NodeError> {
        let Some(network) = &genesis.network else {
            return Ok(None);
        };
        let address = address_of(config, &secrets.identity.public());
        let Some(kept) = kept(config, &secrets) else {
            return Ok(None);
        };
        let kept = kept.founding();
        if genesis.shard == ShardId::BEACON || check_reachable(&address).is_err() {
            return Ok(None);
        }
        let remotes = beacon(config)?;
        if remotes.is_empty() {
            return Ok(None);
        }
        let draws = Draws::new(network, genesis.shard, remotes);
        Ok(draws.map(|draws| Self {
            draws,
            chain: genesis.chain_id(),
            shard: genesis.shard,
            identity: secrets.identity,
            address,
            kept,
            data_dir: config.data_dir.clone(),
            rules,
            looks: 0,
            told: None,
            has_state: false,
        }))
    }

    /// Does what is next, if the shard is lost and the beacon has drawn this validator for it.
    pub(crate) async fn look(&mut self) {
        self.looks += 1;
        match self.go_on().await {
            Ok(None) => self.told = None,
            Ok(Some(story)) => self.tell(story),
            Err(error) => tracing::debug!(%error, "the beacon is not heard of this shard"),
        }
    }

    fn tell(&mut self, story: &'static str) {
        if self.told != Some(story) {
            tracing::info!(shard = %self.shard, "{story}");
            self.told = Some(story);
        }
    }

    async fn go_on(
        &self,
    ) -> Result<Option<&'static str>, Box<dyn std::error::Error + Send + Sync>> {
        let (told, beacon) = self.draws.once(self.looks).await?;
        let story = match told.seats.filter(|seats| seats.is_vacant) {
            Some(seats) => Some(self.apply(beacon, &seats, told.height).await?),
            None => None,
        };
        if !self.kept.has_shares() {
            return Ok(story);
        }
        // Those who are drawn while heirs wait make a key too, which counts only if the heirs are given up.
        Ok(match self.is_heir(beacon).await {
            Some(true) => (!self.has_state).then_some(HEIR),
            Some(false) => story.and(Some(NO_HEIR)),
            None => story,
        })
    }

    /// None while there are no heirs. By one validator's word, which is good enough for what people are told.
    async fn is_heir(&self, beacon: &Remote) -> Option<bool> {
        let own = self.identity.public();
        let mut shards = beacon.beacon().await.ok()?.shards.into_iter();
        let heirs = shards.find(|it| it.shard == self.shard.0)?.heirs;
        (!heirs.is_empty()).then(|| heirs.iter().any(|heir| heir[..] == own.0))
    }

    /// Takes the next step towards a vacant seat.
    async fn apply(
        &self,
        beacon: &Remote,
        seats: &DrawnSeats,
        height: Height,
    ) -> Result<&'static str, Box<dyn std::error::Error + Send + Sync>> {
        let own = self.identity.public();
        if seats.members.binary_search(&own).is_err() {
            return Ok("this shard is lost, and the beacon has drawn others for it");
        }
        let Some(ceremony) = beacon.piece(self.shard, piece::CEREMONY).await? else {
            return self.enrol(beacon, seats, height).await;
        };
        let ceremony = Ceremony::from_bytes(&ceremony)?;
        let Some(me) = ceremony.index_of(&own) else {
            return Ok("this shard is lost, and others were there sooner");
        };
        let Some(made) = &ceremony.made else {
            return Ok("this shard is lost: the beacon's members make a key for those who go on");
        };
        let said = ceremony.ready.iter().any(|holder| holder.member == me);
        let own = made.keys.shares.get(me.position());
        // The dealings are megabytes, which the others may still be fetching.
        if !(said && own.is_some_and(|own| self.kept.has_share(own))) {
            let Some((share, message)) = self.share(beacon, &ceremony, made, me).await? else {
                return Ok("the dealings on the beacon's log give this validator no share");
            };
            let ready = Ready {
                ceremony: ceremony.id,
                rules: self.rules,
                share: share.sign_share(&message),
            };
            let held = Duty::Held { member: me, ready };
            beacon.submit(held.to_bytes()).await?;
        }
        Ok("this shard is lost; this validator has its share, and waits for the beacon's record")
    }

    async fn enrol(
        &self,
        beacon: &Remote,
        seats: &DrawnSeats,
        height: Height,
    ) -> Result<&'static str, Box<dyn std::error::Error + Send + Sync>> {
        let enrolled = beacon.piece(self.shard, piece::ENROLLED).await?;
        let enrolled = enrolled.map(|bytes| Enrolments::from_bytes(&bytes));
        let enrolled = enrolled.transpose()?.unwrap_or_default();
        let own = self.identity.public();
        let keys = self.kept.encryption_keys(seats.epoch);
        if let Some(after) = enrolled.owed(&own, &keys, height) {
            if !is_plausible(after) {
                return Ok(
                    "this shard is lost, and a validator of the beacon tells of an enrolment that is a year ahead of this clock",
                );
            }
            let applicant = Applicant {
                chain: self.chain,
                identity: &self.identity,
                address: self.address.clone(),
                kept: &self.kept,
            };
            // Not one that the shard's own ceremonies may know.
            let mut rng = generator();
            let secret = self.kept.new_encryption(seats.epoch, &mut rng)?;
            let context = Enrol::context_of_draw(&self.chain, seats.epoch, &own, seats.drawn);
            let duty = applicant.enrol_with(&secret, seats.epoch, after, &context, &mut rng);
            beacon.submit(duty.to_bytes()).await?;
        }
        Ok("this shard is lost: this validator enrols with the beacon to go on there")
    }

    /// This validator's share, once it is on the disk, and what it signs with it.
    async fn share(
        &self,
        beacon: &Remote,
        ceremony: &Ceremony,
        made: &Made,
        me: ValidatorIndex,
    ) -> Result<Option<(ShareSecret, Vec<u8>)>, Box<dyn std::error::Error + Send + Sync>> {
        let Some(wanted) = made.keys.shares.get(me.position()) else {
            return Ok(None);
        };
        let Some(found) = Source::Beacon(beacon.clone(), self.shard).pieces().await else {
            return Ok(None);
        };
        let Some(case) = case_of(&found) else {
            return Ok(None);
        };
        let message = case.terms().completion_message(&made.transcript);
        if let Some((_, share)) = self.kept.share(wanted)? {
            return Ok(Some((share, message)));
        }
        let seat = &ceremony.seats[me.position()];
        let Some(secret) = self.kept.encryption(&seat.encryption_key)? else {
            return Ok(None);
        };
        let share = || share_of(&case, ceremony, &found, &secret, me);
        let share = tokio::task::block_in_place(share);
        let Some(share) = share.filter(|share| share.public_key() == *wanted) else {
            return Ok(None);
        };
        remember(&self.data_dir, &ceremony.seats)?;
        self.kept.keep_share(&share, &mut generator())?;
        Ok(Some((share, message)))
    }
}

fn case_of(found: &Pieces) -> Option<Case> {
    let (ceremony, dealers) = quorate_ledger::duties::ceremony(found)?;
    Case::open(&ceremony, &dealers)
}

/// Looks as long as the node runs. While the shard goes on it costs nothing.
pub(crate) async fn run(mut founder: Founder, shared: Arc<Shared>, stop: CancellationToken) {
    founder.has_state = true;
    let looking = async {
        loop {
            tokio::time::sleep(PAUSE).await;
            let seats = shared.drawn.told().and_then(|told| told.seats);
            if seats.is_some_and(|seats| seats.is_vacant) {
                founder.look().await;
            }
        }
    };
    stop.run_until_cancelled(looking).await;
}

impl Shared {
    /// Whether a beacon would give this chain another committee, if its own were lost.
    pub(super) fn may_be_lost(&self) -> bool {
        self.genesis.is_drawn()
    }

    /// [`vouched_by`] the newest state and the term.
    pub(super) fn vouched(&self, epoch: Epoch) -> Option<EpochProof> {
        vouched_by(&self.archive.latest_snapshot(), self.term.as_ref(), epoch)
    }

    /// Whether a record of the beacon's names a committee for this shard that nobody here has made.
    #[inline]
    pub(super) fn is_replaced(&self, record: &EpochProof) -> bool {
        let key = &record.key.key;
        let is_later = key.shard == self.committee.shard() && key.epoch > self.committee.epoch();
        if !is_later {
            return false;
        }
        if let Some(next) = self.successor() {
            // The term's last commit is executed, but the committee may be lost before it has certified that.
            return next.starting(TermStart::default()).hash() != key.committee;
        }
        let (next, _) = self.archive.latest_snapshot().prove(&StateKey::SUCCESSOR);
        let next = next.and_then(|bytes| Committee::from_bytes(&bytes).ok());
        next.is_none_or(|next| next.hash() != key.committee)
    }

    /// Whether this committee has ordered such a record itself, which one that only lags never does. It cannot give way if the shard has
    /// turned since the loss: no record tells any more where it went on.
    #[inline]
    pub(super) fn is_known_replaced(&self) -> bool {
        if !self.may_be_lost() {
            return false;
        }
        let state = self.archive.latest_snapshot();
        // The commit that ends a term in the usual way keeps its record as the word for the next key.
        newest(&state).is_some_and(|record| {
            self.is_replaced(&record) && vouched(&state, record.key.key.epoch).is_none()
        })
    }

    /// Ends the term for that committee, if the record names it and the shard's last height is here. Others join whoever can still get to
    /// the state of that height. Whether it ends.
    #[inline]
    pub(super) fn give_way(
        &self,
        record: &EpochProof,
        committee: Committee,
    ) -> Result<bool, NodeError> {
        let key = record.key.key;
        let last = Height(key.first.0.saturating_sub(1));
        let Some(certificate) = self.archive.certificate(last)? else {
            return Ok(false);
        };
        let before = self.vouched(certificate.header.epoch);
        let Some(term) = refounded(&self.genesis, record, committee, certificate, before) else {
            return Ok(false);
        };
        let (epoch, certified) = (term.committee.epoch(), self.archive.certified());
        tracing::warn!(%epoch, height = %last, "{GOES_ON}");
        if certified > last {
            tracing::error!(%certified, "what was certified above it never happened");
        }
        // Nobody else may have them.
        self.archive.keep_certificates(Height(0))?;
        term::write(&self.data_dir, &self.genesis, &term)?;
        self.fail(NodeError::TermOver { epoch });
        Ok(true)
    }
}

/// The beacon's word for the key of this chain's committee of an epoch. In a shard that was lost the state has it only once a record is
/// ordered.
pub(super) fn vouched_by(
    state: &Snapshot,
    term: Option<&Term>,
    epoch: Epoch,
) -> Option<EpochProof> {
    let mut words = term.into_iter().flat_map(Term::words);
    vouched(state, epoch).or_else(|| words.find(|word| word.key.key.epoch == epoch).cloned())
}

/// The term that a committee begins after a lost shard's certificate, if a record of the beacon's says so.
pub(super) fn refounded(
    genesis: &Genesis,
    record: &EpochProof,
    committee: Committee,
    certificate: Certificate,
    vouched_before: Option<EpochProof>,
) -> Option<Term> {
    let committee = committee.starting(TermStart {
        height: certificate.header.height,
        round: certificate.header.leader_round,
    });
    let term = Term {
        committee,
        vouched_before,
        vouched: Some(record.clone()),
        certificate,
    };
    (term.is_refounded() && term.verify(&Root::of(genesis)).is_ok()).then_some(term)
}

/// Waits until the beacon names another committee in the place of one that never began, and writes that down. Gives why the validator
/// must start again.
pub(super) async fn until_replaced(config: &Config, genesis: &Genesis, term: &Term) -> NodeError {
    let named = async |beacon: &Remote| {
        let record = word_for(beacon, &beacon.beacon().await.ok()?, genesis.shard).ok()?;
        let key = record.key.key;
        if key.epoch <= term.committee.epoch() || key.first != term.committee.start().height.next()
        {
            return None;
        }
        let committee = founded(beacon, genesis.shard).await.ok()??;
        let (certificate, before) = (term.certificate.clone(), term.vouched_before.clone());
        refounded(genesis, &record, committee, certificate, before)
    };
    let remotes = match beacon(config) {
        Ok(remotes) => remotes,
        Err(error) => return error,
    };
    for remote in remotes.iter().cycle() {
        if let Some(next) = named(remote).await {
            let epoch = next.committee.epoch();
            let written = term::write(&config.data_dir, genesis, &next);
            return written.err().unwrap_or(NodeError::TermOver { epoch });
        }
        tokio::time::sleep(PAUSE).await;
    }
    std::future::pending().await
}

/// Looks at the beacon now and then, while a validator waits for a seat or for a state. `tell` hears how it stands with a lost shard.
pub(super) async fn look_now_and_then(
    founder: Option<Founder>,
    tell: impl Fn(Option<&'static str>),
) -> ! {
    let Some(mut founder) = founder else {
        std::future::pending::<!>().await
    };
    loop {
        founder.look().await;
        tell(founder.told);
        tokio::time::sleep(PAUSE).await;
    }
}
