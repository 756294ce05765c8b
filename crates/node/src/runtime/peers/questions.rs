//! What a validator asks a peer for, apart from its stream. Answers are decoded, bounded and verified here.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use quorate_consensus::{INVENTORY_MAX, InventoryPart};
use quorate_rpc::peer::v1::{
    FetchBlocksRequest, FetchCoinSharesRequest, FetchInventoryRequest, GetRandomnessRequest,
};
use quorate_types::{BlockRef, Decode, RandomRound, Round, Signature};
use quorate_validator::Input;

use super::{Peer, verified};
use crate::api::RANDOM_ROUNDS_MAX;
use crate::tasks;

/// Round, author and id.
const REFERENCE_BYTES: usize = 8 + 2 + 32;

impl Peer {
    /// Asks the peer for blocks and hands what comes to the core.
    pub(crate) async fn fetch(mut self, blocks: Vec<BlockRef>) {
        let request = FetchBlocksRequest {
            blocks: blocks.iter().map(Into::into).collect(),
        };
        let answer = self.patience.wait(self.client.fetch_blocks(request)).await;
        let Ok(Ok(answer)) = answer else {
            tracing::debug!(peer = %self.index, count = blocks.len(), "fetch failed");
            return;
        };
        let answer = answer.into_inner().blocks;
        if answer.len() > blocks.len() {
            self.refuse("unasked_block");
            return;
        }
        for bytes in answer {
            self.note_received(bytes.len());
            let block = match verified(&self.shared, &bytes) {
                Ok(block) if blocks.contains(&block.reference()) => block,
                Ok(_) => {
                    self.refuse("unasked_block");
                    return;
                }
                Err(error) => {
                    tracing::warn!(peer = %self.index, %error, "fetched block refused");
                    self.refuse("fetched_block");
                    return;
                }
            };
            let from = self.index;
            self.note_held(&block);
            let input = Input::Block { from, block };
            if self.inbox.send(input, bytes.len()).await.is_err() {
                return;
            }
        }
    }

    /// Asks the peer which blocks it holds and hands that to the core. Peers of older versions know no such call.
    pub(crate) async fn fetch_inventory(mut self, part: InventoryPart) {
        // Else it may be in another term, whose blocks are void here.
        if !self.shared.connected[self.index.position()].load(Ordering::Relaxed) {
            return;
        }
        let request = FetchInventoryRequest {
            lowest_round: part.lowest.0,
            highest_round: part.highest.0,
            after: part.after.as_ref().map(Into::into),
        };
        let call = self.client.fetch_inventory(request);
        let Ok(Ok(answer)) = self.patience.wait(call).await else {
            tracing::debug!(peer = %self.index, "no inventory");
            return;
        };
        let bytes = answer.into_inner().blocks;
        self.note_received(bytes.len());
        let Some(blocks) = references(&bytes) else {
            self.refuse("inventory");
            return;
        };
        let input = Input::Inventory {
            from: self.index,
            blocks,
        };
        let _ = self.inbox.send(input, bytes.len()).await;
    }

    /// Asks the peer for its coin shares and hands them to the core. Peers of older versions know no such call; others answer then.
    pub(crate) async fn fetch_coin_shares(mut self, rounds: Vec<Round>) {
        let request = FetchCoinSharesRequest {
            rounds: rounds.iter().map(|round| round.0).collect(),
        };
        let call = self.client.fetch_coin_shares(request);
        let Ok(Ok(answer)) = self.patience.wait(call).await else {
            tracing::debug!(peer = %self.index, count = rounds.len(), "no coin shares");
            return;
        };
        let told = answer.into_inner().shares;
        let bytes = told.iter().map(Bytes::len).sum();
        self.note_received(bytes);
        let shares = told.iter().filter(|share| !share.is_empty()).count();
        let read = rounds.into_iter().zip(&told).filter_map(|(round, share)| {
            let share = <[u8; Signature::LENGTH]>::try_from(&share[..]).ok()?;
            Some((round, Signature(share)))
        });
        let read: Vec<(Round, Signature)> = read.collect();
        if read.len() < shares {
            self.refuse("coin_share");
            return;
        }
        let from = self.index;
        let input = Input::CoinShares { from, shares: read };
        let _ = self.inbox.send(input, bytes).await;
    }

    /// Asks the peer for the signatures of rounds of randomness that follow one, and keeps those that verify. Peers of older versions
    /// know no such call; others answer then.
    pub(crate) async fn fetch_randomness(mut self, above: RandomRound) {
        let Some(randomness) = self.shared.randomness.clone() else {
            return;
        };
        let request = GetRandomnessRequest {
            above_round: above.0,
        };
        let call = self.sync.get_randomness(request);
        let Ok(Ok(answer)) = self.patience.wait(call).await else {
            tracing::debug!(peer = %self.index, %above, "no rounds of randomness");
            return;
        };
        let bytes = answer.into_inner().signatures;
        self.note_received(bytes.len());
        let (signatures, rest) = bytes.as_chunks::<{ Signature::LENGTH }>();
        if !rest.is_empty() || signatures.len() > RANDOM_ROUNDS_MAX {
            self.refuse("random_signature");
            return;
        }
        let signatures: Vec<Signature> = signatures.iter().copied().map(Signature).collect();
        if signatures.is_empty() {
            return;
        }
        let shared = Arc::clone(&self.shared);
        let kept = tasks::blocking(move || {
            if !randomness.verifies(above, &signatures) {
                return Ok(None);
            }
            let written = shared.room.write(|| randomness.extend(above, &signatures));
            written.map(Some)
        });
        match kept.await {
            Ok(Ok(Some(known))) => {
                let _ = self.inbox.send(Input::RandomFetched(known), 0).await;
            }
            Ok(Ok(None)) => self.refuse("random_signature"),
            Ok(Err(error)) => self.shared.fail(error),
            Err(_) => {}
        }
    }
}

/// The blocks that an inventory names, unless it is malformed or too long.
fn references(bytes: &[u8]) -> Option<Vec<BlockRef>> {
    if bytes.len() > INVENTORY_MAX * REFERENCE_BYTES {
        return None;
    }
    let each = bytes.chunks(REFERENCE_BYTES);
    each.map(|bytes| BlockRef::from_bytes(bytes).ok()).collect()
}

#[cfg(test)]
mod tests {
    use quorate_types::{BlockId, Encode, ValidatorIndex};

    use super::*;

    #[test]
    fn an_inventory_is_whole_references_and_not_too_many() {
        let block = BlockRef {
            round: Round(9),
            author: ValidatorIndex(3),
            id: BlockId([7; 32]),
        };
        let bytes = |count| block.to_bytes().repeat(count);
        assert_eq!(references(&[]), Some(Vec::new()));
        assert_eq!(
            references(&bytes(INVENTORY_MAX)),
            Some(vec![block; INVENTORY_MAX])
        );
        assert_eq!(references(&bytes(INVENTORY_MAX + 1)), None);
        assert_eq!(references(&bytes(2)[..83]), None);
    }
}
