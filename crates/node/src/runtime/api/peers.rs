//! What members are told of agreement and finality.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use quorate_consensus::InventoryPart;
use quorate_types::{
    BlockRef, FinalityShare, Header, Height, RandomShare, Round, Signature, ValidatorIndex,
};
use tokio::sync::watch;

use super::{Service, certificates};
use crate::api::{FinalityItem, PeerSource, Standing, ViewError};
use crate::runtime::lanes::Lane;

impl PeerSource for Service {
    async fn standing(&self, caller: ValidatorIndex) -> Result<Standing, ViewError> {
        let held = self.shared.held.get(caller.position());
        Ok(Standing {
            caller_highest: Round(held.map_or(0, |round| round.load(Ordering::Relaxed))),
            own_round: self.shared.own_round(),
            certified: self.shared.archive.certified(),
            lowest: self.shared.archive.lowest(),
            lowest_round: self.shared.blocks.lowest_kept(),
            rules: self.shared.known_rules,
        })
    }

    async fn own_blocks(
        &self,
        from: Round,
        bytes_max: usize,
    ) -> Result<Vec<(Round, Bytes)>, ViewError> {
        let found = match self.shared.blocks.recent_own(from, bytes_max) {
            Some(found) => found,
            None => {
                self.read(Lane::Peers, move |shared| {
                    Ok(shared.blocks.stored_own(&shared.tables, from, bytes_max)?)
                })
                .await?
            }
        };
        // Looked at last: what was pruned while this was read is missing from what was found.
        let lowest = self.shared.blocks.lowest_kept();
        if from < lowest {
            return Err(ViewError::RoundPruned { lowest });
        }
        self.count_sent(found.iter().map(|(_, bytes)| bytes.len()).sum());
        Ok(found)
    }

    async fn finality(&self, from: Height, count: u32) -> Result<Vec<FinalityItem>, ViewError> {
        let items: Vec<FinalityItem> = if from <= self.shared.archive.certified() {
            let found = self.read(Lane::Peers, move |shared| certificates(shared, from, count));
            let found = found.await?.into_iter();
            found
                .map(|certificate| FinalityItem::Certificate(Box::new(certificate)))
                .collect()
        } else {
            let shares = self.own_shares(from, count).into_iter();
            shares.map(FinalityItem::Share).collect()
        };
        let bytes = items.iter().map(|item| match item {
            FinalityItem::Certificate(_) => Header::LENGTH + Signature::LENGTH,
            FinalityItem::Share(_) => 88,
        });
        self.count_sent(bytes.sum());
        Ok(items)
    }

    async fn fetch(
        &self,
        blocks: Vec<BlockRef>,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ViewError> {
        let found = self
            .read(Lane::Peers, move |shared| {
                let mut found = Vec::new();
                let mut bytes = 0;
                for reference in &blocks {
                    if bytes >= bytes_max {
                        break;
                    }
                    if let Some(block) = shared.blocks.block(&shared.tables, reference)? {
                        bytes += block.len();
                        found.push(block);
                    }
                }
                Ok(found)
            })
            .await?;
        self.count_sent(found.iter().map(Bytes::len).sum());
        Ok(found)
    }

    async fn inventory(&self, part: InventoryPart) -> Result<Vec<BlockRef>, ViewError> {
        self.read(Lane::Peers, move |shared| {
            Ok(shared.blocks.inventory(&shared.tables, part)?)
        })
        .await
    }

    async fn coin_shares(&self, rounds: Vec<Round>) -> Result<Vec<Option<Signature>>, ViewError> {
        self.read(Lane::Peers, move |shared| {
            let status = shared.consensus_status();
            let share = |round| {
                let may_tell = status.may_tell_coin_share(round);
                may_tell.then(|| shared.cryptography.sign_coin(round))
            };
            Ok(rounds.into_iter().map(share).collect())
        })
        .await
    }

    fn own_shares(&self, from: Height, count: u32) -> Vec<FinalityShare> {
        let shares = self
            .shared
            .shares
            .lock()
            .expect("no thread panics while it holds the shares");
        let consecutive = (from.0..=u64::MAX).map_while(|height| shares.get(&Height(height)));
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        consecutive.take(count).copied().collect()
    }

    fn random_shares(&self) -> Vec<RandomShare> {
        let randomness = self.shared.randomness.as_ref();
        randomness.map_or_else(Vec::new, |randomness| randomness.shares())
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.shared.changed.subscribe()
    }
}
