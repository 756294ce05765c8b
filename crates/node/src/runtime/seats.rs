//! How a validator comes to a seat in the next committee: it enrols with a key of its own making, and takes its share from the dealings
//! on the log.

use std::time::{SystemTime, UNIX_EPOCH};

use quorate_crypto::IdentitySecret;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_files::config::Config;
use quorate_files::keystore::KeystoreError;
use quorate_files::secrets::Secrets;
use quorate_ledger::duties::record::Enrolled;
use quorate_types::{
    ChainId, Committee, DomainTag, Duty, Enrol, Epoch, IdentitySignature, ValidatorIndex,
};
use rand_core::CryptoRng;

use super::dealings::{Found, Source, beacon, find};
use super::error::NodeError;
use super::sync::client;
use super::{listen, term};
use crate::kept::Kept;
use crate::net::PeerTls;

/// The keys that a validator makes for itself, if it can seal them.
pub(crate) fn kept(config: &Config, secrets: &Secrets) -> Option<Kept> {
    let passphrase = secrets.passphrase.clone();
    passphrase.map(|passphrase| Kept::new(config, passphrase))
}

/// Whether a committee has this validator, with a share that it holds or can find.
#[inline]
pub(crate) fn may_sit(committee: &Committee, kept: Option<&Kept>, secrets: &Secrets) -> bool {
    let Some(me) = committee.index_of(&secrets.identity.public()) else {
        return false;
    };
    let own = &committee.members()[me.position()].share_key;
    let can_find = |kept: &Kept| {
        let epoch = committee.epoch();
        let is_kept = kept.has_share(own) || kept.founding().has_share(own);
        is_kept || kept.can_open(epoch) || has_founded(kept, epoch)
    };
    term::seats(committee, secrets) || kept.is_some_and(can_find)
}

/// Whether the validator has enrolled with the beacon for a lost shard's committee of this epoch.
fn has_founded(kept: &Kept, epoch: Epoch) -> bool {
    !kept.founding().encryption_keys(epoch).is_empty()
}

/// Why a validator that looked for its share has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lack {
    /// It is in no dealings that members have.
    Lost,
    /// Those who have answered have no such dealings, or not yet.
    Untold,
    /// Too few have answered.
    Unheard,
}

/// Finds the share of the seat that a validator has, unless it holds it: among those that it has made itself, or in the dealings that the
/// others have. Without it the secrets stay as they are.
/// The key of a term that `is_refounded` was made on the beacon's log.
pub(crate) async fn take(
    config: &mut Config,
    committee: &Committee,
    is_refounded: bool,
    me: ValidatorIndex,
    secrets: &mut Secrets,
) -> Result<Option<Lack>, NodeError> {
    if term::seats(committee, secrets) {
        return Ok(None);
    }
    let Some(kept) = kept(config, secrets) else {
        return Ok(None);
    };
    let wanted = committee.members()[me.position()].share_key;
    let mut found = kept.share(&wanted)?;
    if found.is_none() {
        found = kept.founding().share(&wanted)?;
    }
    let was_vacant = is_refounded || has_founded(&kept, committee.epoch());
    let kept = if is_refounded { kept.founding() } else { kept };
    if found.is_none() && kept.can_open(committee.epoch()) {
        let sources: Vec<Source> = if is_refounded {
            let of_shard = |remote| Source::Beacon(remote, committee.shard());
            beacon(config)?.into_iter().map(of_shard).collect()
        } else {
            let tls = PeerTls::new(committee, me, &secrets.identity)?;
            let peers = listen::peer_channels(config, committee, me, &tls)?.into_iter();
            peers
                .map(|(_, channel)| Source::Member(client(channel)))
                .collect()
        };
        match find(&kept, committee, me, &sources, &config.data_dir).await? {
            Found::Share(path, share) => found = Some((path, share)),
            Found::Lost => return Ok(Some(Lack::Lost)),
            Found::Untold => return Ok(Some(Lack::Untold)),
            Found::Unheard => return Ok(Some(Lack::Unheard)),
        }
    }
    let Some((path, share)) = found else {
        // It has enrolled on one log, and the shares were made on the other.
        return Ok(was_vacant.then_some(Lack::Lost));
    };
    secrets.next_share = Some(share);
    config.next_share_keystore = Some(path);
    Ok(None)
}

/// What a validator enrols with.
pub(super) struct Applicant<'a> {
    pub(super) chain: ChainId,
    pub(super) identity: &'a IdentitySecret,
    pub(super) address: String,
    pub(super) kept: &'a Kept,
}

impl Applicant<'_> {
    /// An enrolment for an epoch, with a key that no ceremony has used. `known` is the one before, if it was ordered.
    pub(super) fn enrol(
        &self,
        epoch: Epoch,
        known: Option<&Enrolled>,
        rng: &mut impl CryptoRng,
    ) -> Result<Duty, KeystoreError> {
        // One that never got through serves as well.
        let waiting = self.kept.encryption_keys(epoch);
        let waiting = waiting.first().filter(|_| known.is_none());
        let waiting = waiting.map(|key| self.kept.encryption(key)).transpose()?;
        let secret = match waiting.flatten() {
            Some(secret) => secret,
            None => self.kept.new_encryption(epoch, rng)?,
        };
        let after = known.map_or(0, |known| known.sequence);
        let context = Enrol::context(&self.chain, epoch, &self.identity.public());
        Ok(self.enrol_with(&secret, epoch, after, &context, rng))
    }

    /// An enrolment with this key, after one that had this number.
    pub(super) fn enrol_with(
        &self,
        secret: &EncryptionSecret,
        epoch: Epoch,
        after: u64,
        context: &[u8],
        rng: &mut impl CryptoRng,
    ) -> Duty {
        let identity = self.identity.public();
        let mut enrol = Enrol {
            chain: self.chain,
            epoch,
            sequence: sequence_after(after),
            identity,
            address: self.address.clone(),
            encryption_key: secret.public(),
            proof: secret.prove(context, rng),
            signature: IdentitySignature([0; IdentitySignature::LENGTH]),
        };
        let signed = enrol.signed_bytes();
        enrol.signature = self.identity.sign(DomainTag::Enrol, &signed);
        Duty::Enrol(enrol)
    }
}

/// Whether a number that somebody tells of can be that of an enrolment here. After the greatest one no other could come.
pub(super) fn is_plausible(sequence: u64) -> bool {
    const YEAR: u64 = 365 * 86_400_000;
    sequence < sequence_after(0).saturating_add(YEAR)
}

/// The number of a word: the time in milliseconds, unless the one before has a greater one.
pub(super) fn sequence_after(known: u64) -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |since| {
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    });
    now.max(known.saturating_add(1))
}
