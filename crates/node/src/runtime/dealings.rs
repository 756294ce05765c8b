//! How a validator takes its share from dealings that others have: members in their state, or the beacon for a shard that was lost.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use quorate_crypto::ShareSecret;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret};
use quorate_dkg::DEALING_BYTES_MAX;
use quorate_files::config::Config;
use quorate_files::keystore::KeystoreError;
use quorate_ledger::duties::record::{Ceremony, Seat, piece};
use quorate_ledger::duties::{Case, ceremony};
use quorate_rpc::peer::v1::GetPieceRequest;
use quorate_types::{Committee, Deal, PagedMap, PagedSet, ShardId, ValidatorIndex};
use tokio::time::Instant;

use super::addresses::remember;
use super::error::NodeError;
use super::sync::Client;
use crate::carrier::{Remote, reach};
use crate::fresh;
use crate::kept::Kept;
use crate::net::Authorities;
use crate::random::generator;

/// How long a peer or an endpoint may take to answer.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// For how long all members are asked for the dealings, and the pause between two times.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(500);
/// Most parts of a dealing.
const PARTS_MAX: u16 = 17;
const _: () = assert!(PARTS_MAX as u32 * Deal::PART_BYTES as u32 >= DEALING_BYTES_MAX);

/// What came of asking the others.
pub(super) enum Found {
    Share(PathBuf, ShareSecret),
    /// More than f members, or all who can be asked, have the dealings of this term or later ones, and none a share that opens here.
    Lost,
    /// As many have answered, without those dealings: they are behind, or the committee has changed by hand.
    Untold,
    /// Too few have answered.
    Unheard,
}

/// Asks for the dealings that made a committee's shares, until the own one is in them.
pub(super) async fn find(
    kept: &Kept,
    committee: &Committee,
    me: ValidatorIndex,
    sources: &[Source],
    data_dir: &Path,
) -> Result<Found, NodeError> {
    let epoch = committee.epoch();
    tracing::info!(%epoch, "this validator sits and lacks its share: asking the others for the dealings");
    let mut end = Found::Unheard;
    let enough = usize::from(committee.faults() + 1).min(sources.len().max(1));
    let until = Instant::now() + PATIENCE;
    while Instant::now() < until {
        let (mut answered, mut without) = (0, 0);
        // All at once, so that the silent ones cost one wait; dealings are large, and come from one at a time.
        let asked = sources
            .iter()
            .map(|source| async move { (source, source.heads().await) });
        let answers: Vec<_> = asked.collect::<FuturesUnordered<_>>().collect().await;
        for (source, heads) in answers {
            let Some(heads) = heads else {
                continue;
            };
            let has_them = is_past(&heads, committee);
            let Some(pieces) = source.with_dealings(heads).await else {
                // One that has the dealings may yet hand them over.
                answered += usize::from(!has_them);
                continue;
            };
            answered += 1;
            let from = || recover(kept, committee, me, &pieces);
            if let Some((share, seats)) = tokio::task::block_in_place(from)? {
                remember(data_dir, &seats)?;
                let path = kept.keep_share(&share, &mut generator())?;
                return Ok(Found::Share(path, share));
            }
            without += usize::from(is_past(&pieces, committee));
        }
        if without >= enough {
            end = Found::Lost;
            break;
        }
        end = if answered >= enough {
            Found::Untold
        } else {
            Found::Unheard
        };
        tokio::time::sleep(PAUSE).await;
    }
    tracing::error!(%epoch, "no member has dealings with the share of this validator");
    Ok(end)
}

/// Whether somebody's ceremony is the one that made a committee's shares, or a later one. Else it is behind, and tells nothing.
fn is_past(pieces: &Pieces, committee: &Committee) -> bool {
    ceremony(pieces).is_some_and(|(ceremony, _)| {
        ceremony.epoch > committee.epoch() || has_made(&ceremony, committee)
    })
}

/// Whether a committee's shares are from this ceremony.
pub(super) fn has_made(ceremony: &Ceremony, committee: &Committee) -> bool {
    let shares = committee.members().iter().map(|member| &member.share_key);
    let made = ceremony.made.as_ref();
    made.is_some_and(|made| shares.eq(&made.keys.shares))
}

pub(super) type Pieces = PagedMap<u32, Arc<[u8]>>;

/// Somebody who may have dealings.
pub(super) enum Source {
    /// Another member.
    Member(Client),
    /// A validator of the beacon's, for this shard.
    Beacon(Remote, ShardId),
}

/// The validators of the beacon's that the configuration knows.
pub(super) fn beacon(config: &Config) -> Result<Vec<Remote>, NodeError> {
    let mut known = config.shards.iter();
    let Some(beacon) = known.find(|shards| ShardId(shards.shard) == ShardId::BEACON) else {
        return Ok(Vec::new());
    };
    let authorities = || Authorities::read(config.ca_file.as_deref());
    Ok(reach(&beacon.endpoints, authorities)?)
}

impl Source {
    /// The ceremony and its dealings. What they are worth shows when the share is there.
    pub(super) async fn pieces(&self) -> Option<Pieces> {
        self.with_dealings(self.heads().await?).await
    }

    /// The ceremony, and who deals in it.
    async fn heads(&self) -> Option<Pieces> {
        let mut pieces = Pieces::new();
        for number in [piece::CEREMONY, piece::DEALERS] {
            pieces.insert(number, self.ask(number).await?);
        }
        Some(pieces)
    }

    async fn with_dealings(&self, mut pieces: Pieces) -> Option<Pieces> {
        let (ceremony, _) = ceremony(&pieces)?;
        let counted = ceremony.counted();
        let dealers: PagedSet<_> = counted.iter().collect();
        if dealers.len() != counted.len() {
            // No chain has such a state: one dealer's secret counts once.
            return None;
        }
        for dealer in counted {
            let parts = ceremony.dealt(dealer)?.parts;
            for part in 0..parts.min(PARTS_MAX) {
                let number = piece::part(dealer, part);
                let part = self.ask(number).await?;
                if part.is_empty() || part.len() > usize::from(Deal::PART_BYTES) {
                    return None;
                }
                pieces.insert(number, part);
            }
        }
        Some(pieces)
    }

    /// A member that does not have a piece gives an empty one.
    async fn ask(&self, number: u32) -> Option<Arc<[u8]>> {
        match self {
            Self::Member(peer) => {
                let mut peer = peer.clone();
                let asked = tokio::time::timeout(
                    ANSWER_TIMEOUT,
                    peer.get_piece(GetPieceRequest { number }),
                );
                Some(asked.await.ok()?.ok()?.into_inner().piece.to_vec().into())
            }
            Self::Beacon(beacon, shard) => Some(beacon.piece(*shard, number).await.ok()??.into()),
        }
    }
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
        Ok(recovered) => {
            fresh::made().note_share(recovered.share.public_key(), &secret.public());
            Some(recovered.share)
        }
        Err(error) => {
            tracing::error!(%error, "the dealings give this validator no share");
            None
        }
    }
}

#[cfg(test)]
mod tests;
