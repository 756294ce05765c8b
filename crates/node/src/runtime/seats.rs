//! How a validator comes to a seat in the next committee: it enrols with a key of its own making, takes its share from the dealings on
//! the log, and knows where the others are.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::future::BoxFuture;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret};
use quorate_crypto::{IdentitySecret, ShareSecret};
use quorate_dkg::DEALING_BYTES_MAX;
use quorate_files::address::check_reachable;
use quorate_files::config::{Config, Peer};
use quorate_files::keystore::KeystoreError;
use quorate_files::secrets::Secrets;
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_ledger::duties::record::{Ceremony, Enrolled, Seat, piece};
use quorate_ledger::duties::{Case, ceremony};
use quorate_rpc::peer::v1::GetPieceRequest;
use quorate_types::{
    ChainId, Committee, Deal, DomainTag, Duty, Enrol, Epoch, IdentityKey, IdentitySignature,
    ValidatorIndex,
};
use rand_core::CryptoRng;

use super::error::NodeError;
use super::store::create_directory;
use super::sync::{Client, client};
use super::{listen, term};
use crate::kept::Kept;
use crate::net::PeerTls;
use crate::random::generator;

/// File in the data directory with the addresses that members enrolled with.
const ADDRESSES: &str = "addresses";
/// How long a peer or an endpoint may take to answer.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// How often all members are asked for the dealings, and the pause in between.
const ROUNDS: u32 = 40;
const PAUSE: Duration = Duration::from_millis(500);
/// Most parts of a dealing.
const PARTS_MAX: u16 = 17;
const _: () = assert!(PARTS_MAX as u32 * Deal::PART_BYTES as u32 >= DEALING_BYTES_MAX);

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
    let can_find = |kept: &Kept| kept.can_open(committee.epoch()) || kept.founding().has_share(own);
    term::seats(committee, secrets) || kept.is_some_and(can_find)
}

/// Finds the share of the seat that a validator has, unless it holds it: among those that it has made itself, or in the dealings that the
/// others have. Without it the secrets stay as they are. Says whether it is lost for good.
pub(crate) async fn take(
    config: &mut Config,
    committee: &Committee,
    me: ValidatorIndex,
    secrets: &mut Secrets,
) -> Result<bool, NodeError> {
    if term::seats(committee, secrets) {
        return Ok(false);
    }
    let Some(kept) = kept(config, secrets) else {
        return Ok(false);
    };
    let wanted = committee.members()[me.position()].share_key;
    let mut found = kept.share(&wanted)?;
    if found.is_none() {
        found = kept.founding().share(&wanted)?;
    }
    if found.is_none() && kept.can_open(committee.epoch()) {
        let tls = PeerTls::new(committee, me, &secrets.identity)?;
        let peers = listen::peer_channels(config, committee, me, &tls)?;
        let peers = peers.into_iter().map(|(_, channel)| client(channel));
        match find(&kept, committee, me, peers.collect(), &config.data_dir).await? {
            Found::Share(path, share) => found = Some((path, share)),
            Found::Lost => return Ok(true),
            Found::Unheard => {}
        }
    }
    if let Some((path, share)) = found {
        secrets.next_share = Some(share);
        config.next_share_keystore = Some(path);
    }
    Ok(false)
}

/// What came of asking the others.
enum Found {
    Share(PathBuf, ShareSecret),
    /// More than f members have dealings, and none of them a share that opens here.
    Lost,
    /// Too few have answered.
    Unheard,
}

/// Asks the other members for the dealings that made their shares, until the own one is in them.
async fn find(
    kept: &Kept,
    committee: &Committee,
    me: ValidatorIndex,
    mut peers: Vec<Client>,
    data_dir: &Path,
) -> Result<Found, NodeError> {
    let epoch = committee.epoch();
    tracing::info!(%epoch, "this validator sits and lacks its share: asking the others for the dealings");
    let mut end = Found::Unheard;
    for _ in 0..ROUNDS {
        let mut without = 0;
        for peer in &mut peers {
            let found = pieces(|number| {
                let mut peer = peer.clone();
                Box::pin(async move { ask(&mut peer, number).await })
            });
            let Some(pieces) = found.await else {
                continue;
            };
            let from = || recover(kept, committee, me, &pieces);
            if let Some((share, seats)) = tokio::task::block_in_place(from)? {
                remember(data_dir, &seats)?;
                let path = kept.keep_share(&share, &mut generator())?;
                return Ok(Found::Share(path, share));
            }
            without += 1;
        }
        if without > committee.faults() {
            end = Found::Lost;
            break;
        }
        tokio::time::sleep(PAUSE).await;
    }
    tracing::error!(%epoch, "no member has dealings with the share of this validator");
    Ok(end)
}

pub(super) type Pieces = BTreeMap<u32, Arc<[u8]>>;

/// The ceremony and its dealings, as somebody has them. What they are worth shows when the share is there.
pub(super) async fn pieces(
    ask: impl Fn(u32) -> BoxFuture<'static, Option<Arc<[u8]>>>,
) -> Option<Pieces> {
    let mut pieces = Pieces::new();
    for number in [piece::CEREMONY, piece::DEALERS] {
        pieces.insert(number, ask(number).await?);
    }
    let (ceremony, _) = ceremony(&pieces)?;
    let counted = ceremony.counted();
    let dealers: BTreeSet<_> = counted.iter().collect();
    if dealers.len() != counted.len() {
        // No chain has such a state: one dealer's secret counts once.
        return None;
    }
    for dealer in counted {
        let parts = ceremony.dealt(dealer)?.parts;
        for part in 0..parts.min(PARTS_MAX) {
            let number = piece::part(dealer, part);
            let part = ask(number).await?;
            if part.len() > usize::from(Deal::PART_BYTES) {
                return None;
            }
            pieces.insert(number, part);
        }
    }
    Some(pieces)
}

async fn ask(peer: &mut Client, number: u32) -> Option<Arc<[u8]>> {
    let asked = tokio::time::timeout(ANSWER_TIMEOUT, peer.get_piece(GetPieceRequest { number }));
    let answer = asked.await.ok()?.ok()?.into_inner().piece;
    (!answer.is_empty()).then(|| answer.to_vec().into())
}

/// The share that the dealings hold for a member, if it is that of its seat.
#[inline]
fn recover(
    kept: &Kept,
    committee: &Committee,
    me: ValidatorIndex,
    pieces: &Pieces,
) -> Result<Option<(ShareSecret, Vec<Seat>)>, KeystoreError> {
    let Some((ceremony, dealers)) = ceremony(pieces) else {
        return Ok(None);
    };
    let Some(seat) = ceremony.seats.get(me.position()) else {
        return Ok(None);
    };
    let (Some(secret), Some(case)) = (
        kept.encryption(&seat.encryption_key)?,
        Case::open(&ceremony, &dealers),
    ) else {
        return Ok(None);
    };
    let share = share_of(&case, &ceremony, pieces, &secret, me);
    let wanted = committee.members()[me.position()].share_key;
    let share = share.filter(|share| share.public_key() == wanted);
    Ok(share.map(|share| (share, ceremony.seats)))
}

/// A member's share of what a ceremony made.
#[inline]
pub(super) fn share_of(
    case: &Case,
    ceremony: &Ceremony,
    pieces: &dyn quorate_ledger::duties::Pieces,
    secret: &EncryptionSecret,
    me: ValidatorIndex,
) -> Option<ShareSecret> {
    let sum = case.sum(pieces, ceremony)?;
    match sum.recover(case.terms(), secret, me, &ChunkTable::new()) {
        Ok(recovered) => Some(recovered.share),
        Err(error) => {
            tracing::error!(%error, "the dealings give this validator no share");
            None
        }
    }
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
        Ok(self.enrol_with(&secret, epoch, after, rng))
    }

    /// An enrolment with this key, after one that had this number.
    pub(super) fn enrol_with(
        &self,
        secret: &EncryptionSecret,
        epoch: Epoch,
        after: u64,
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
            proof: secret.prove(&Enrol::context(&self.chain, epoch, &identity), rng),
            signature: IdentitySignature([0; IdentitySignature::LENGTH]),
        };
        let signed = enrol.signed_bytes();
        enrol.signature = self.identity.sign(DomainTag::Enrol, &signed);
        Duty::Enrol(enrol)
    }
}

/// The number of a word: the time in milliseconds, unless the one before has a greater one.
pub(super) fn sequence_after(known: u64) -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |since| {
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    });
    now.max(known.saturating_add(1))
}

/// Where a validator is reached by the others, as far as its configuration tells.
#[inline]
pub(super) fn address_of(config: &Config, own: &IdentityKey) -> String {
    let listed = config.peers.iter().find(|peer| peer.identity == *own);
    listed.map_or_else(
        || config.listen.peer.to_string(),
        |peer| peer.address.clone(),
    )
}

/// Writes down where members are, for the start of their term.
#[inline]
pub(super) fn remember(data_dir: &Path, seats: &[Seat]) -> Result<(), KeystoreError> {
    let lines = seats.iter();
    let lines = lines.map(|seat| format!("{} {}\n", seat.identity.to_hex(), seat.address));
    let text: String = lines.collect();
    let path = data_dir.join(ADDRESSES);
    if std::fs::read(&path).is_ok_and(|known| known == text.as_bytes()) {
        return Ok(());
    }
    // Whoever has not run yet has none.
    create_directory(data_dir).map_err(|source| WriteError::Io {
        path: data_dir.to_path_buf(),
        source,
    })?;
    write_file(
        &path,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )?;
    Ok(())
}

/// Whether a committee got its shares by a ceremony on the log, as far as this validator has seen it.
pub(super) fn came_by_itself(data_dir: &Path, committee: &Committee) -> bool {
    let known = std::fs::read_to_string(data_dir.join(ADDRESSES)).unwrap_or_default();
    let known = known.lines().filter_map(|line| line.split_once(' '));
    let members = committee.members().iter();
    known
        .map(|(identity, _)| identity.to_owned())
        .eq(members.map(|member| member.identity.to_hex()))
}

/// Adds the members of a committee that the configuration does not know, at the addresses that they enrolled with.
#[inline]
pub fn complete_peers(config: &mut Config, committee: &Committee) {
    let known = std::fs::read_to_string(config.data_dir.join(ADDRESSES)).unwrap_or_default();
    for line in known.lines() {
        let Some((identity, address)) = line.split_once(' ') else {
            continue;
        };
        let Some(identity) = IdentityKey::from_hex(identity) else {
            continue;
        };
        let listed = config.peers.iter().any(|peer| peer.identity == identity);
        if !listed && committee.index_of(&identity).is_some() && check_reachable(address).is_ok() {
            config.peers.push(Peer {
                identity,
                address: address.to_owned(),
            });
        }
    }
}
