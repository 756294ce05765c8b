//! Receipts of heights and outcomes of transactions, in memory or in the tables, until they are pruned.

use std::sync::{Arc, OnceLock};

use quorate_sync::Withdrawal;
use quorate_types::{CodecError, Height, Receipt, TransactionId};

use super::super::error::NodeError;
use super::super::pruning::{Floor, RECEIPT_HEIGHTS_AT_ONCE};
use super::stored::{Place, RECEIPTS, decode_receipts, encode_receipts};
use super::{Archive, ArchiveBatch, outcomes, withdrawals};

/// Receipts of so many bytes are decoded sooner than another thread is woken for it.
const FEW_BYTES: usize = 4 << 10;

/// A height's receipts as they will be stored, which is small, and decoded besides only if somebody asks.
pub(super) struct Receipts {
    pub(super) encoded: Vec<u8>,
    pub(super) has_withdrawal: bool,
    /// For all who ask.
    decoded: OnceLock<Result<Arc<Vec<Receipt>>, CodecError>>,
}

impl Receipts {
    pub(super) fn new(receipts: &[Receipt]) -> Self {
        let mut numbers = receipts.iter().filter_map(Withdrawal::number_in);
        Self {
            encoded: encode_receipts(receipts),
            has_withdrawal: numbers.next().is_some(),
            decoded: OnceLock::new(),
        }
    }

    fn decoded(&self) -> Result<Arc<Vec<Receipt>>, CodecError> {
        let decode = || decode_receipts(&self.encoded).map(Arc::new);
        self.decoded.get_or_init(decode).clone()
    }

    /// Unless that takes time.
    fn at_hand(&self) -> Option<Arc<Vec<Receipt>>> {
        let is_quick = self.encoded.len() <= FEW_BYTES || self.decoded.get().is_some();
        is_quick.then(|| self.decoded().ok())?
    }
}

impl Archive {
    /// Receipts of `height`, in order.
    pub(crate) fn receipts(&self, height: Height) -> Result<Option<Arc<Vec<Receipt>>>, NodeError> {
        let decoded = match self.recent_receipts(height) {
            Some(kept) => Some(kept.decoded()),
            None => {
                let stored = self.tables.get(RECEIPTS, &height.0.to_be_bytes())?;
                stored.map(|bytes| decode_receipts(&bytes).map(Arc::new))
            }
        };
        decoded.transpose().map_err(NodeError::stored("receipts"))
    }

    /// The same if it takes neither the disk nor time: all subscribers of a market ask for each new height.
    pub(crate) fn receipts_at_hand(&self, height: Height) -> Option<Arc<Vec<Receipt>>> {
        self.recent_receipts(height)?.at_hand()
    }

    fn recent_receipts(&self, height: Height) -> Option<Arc<Receipts>> {
        let recent = self.read();
        Some(Arc::clone(&recent.executed.get(&height)?.receipts))
    }

    /// Where a transaction's outcome stands: its height, and its position among the height's receipts. Of several
    /// outcomes the one that counts: that it was executed, if it was.
    pub(crate) fn outcome(
        &self,
        transaction: &TransactionId,
    ) -> Result<Option<(Height, u32)>, NodeError> {
        // Memory first: what leaves it is in the tables by then.
        let recent = self.read().outcomes.get(transaction).copied();
        let mut stored = outcomes::places(&self.tables, transaction)?;
        if !stored.is_empty() {
            let lowest = Floor::dropped(&self.tables)?;
            stored.retain(|place| place.height >= lowest);
        }
        let place = stored.into_iter().chain(recent).reduce(Place::better);
        Ok(place.map(|place| (place.height, place.index)))
    }

    /// Adds to the batch that receipts are dropped, and with them outcomes that stand there, but for the `keep` newest heights; none
    /// if that is 0. Answers the lowest height that stays, if it has moved.
    pub(crate) fn prune_receipts(
        &self,
        keep: u64,
        written: &mut ArchiveBatch,
    ) -> Result<Option<Height>, NodeError> {
        let (from, unwritten) = {
            let recent = self.read();
            let unwritten = recent.executed.keys().next().copied();
            (recent.lowest_receipts, unwritten)
        };
        let until = (written.up_to.0 + 1).saturating_sub(keep);
        let until = until.min(from.0.saturating_add(RECEIPT_HEIGHTS_AT_ONCE));
        // What this batch writes itself goes with a later one.
        let until = until.min(unwritten.map_or(u64::MAX, |height| height.0));
        if keep == 0 || until <= from.0 {
            return Ok(None);
        }
        let batch = &mut written.batch;
        if outcomes::has_single(&self.tables)? {
            for height in (from.0..until).map(Height) {
                let receipts = self.receipts(height)?.unwrap_or_default();
                outcomes::prune_single(&self.tables, batch, height, &receipts)?;
                // 0.1.0 keeps none apart.
                withdrawals::put(batch, &Withdrawal::among(height, &receipts));
            }
        }
        batch.delete_below(RECEIPTS, until.to_be_bytes());
        Floor::put_receipts(batch, Height(until));
        let mut recent = self
            .recent
            .write()
            .expect("no thread panics while it holds the archive");
        recent.lowest_receipts = Height(until);
        Ok(Some(Height(until)))
    }

    /// The lowest height whose receipts are kept; 1 if none were pruned.
    pub(crate) fn lowest_receipts(&self) -> Height {
        self.read().lowest_receipts
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::{Outcome, RejectCode};

    use super::*;

    #[test]
    fn many_receipts_are_at_hand_only_once_they_are_decoded() {
        let receipt = Receipt {
            transaction: TransactionId([1; 32]),
            outcome: Outcome::Rejected {
                code: RejectCode::BadSignature,
            },
        };
        let (few, many) = (vec![receipt.clone(); 3], vec![receipt; FEW_BYTES / 32]);
        assert_eq!(Receipts::new(&few).at_hand(), Some(Arc::new(few)));
        let kept = Receipts::new(&many);
        assert_eq!(kept.at_hand(), None);
        assert_eq!(*kept.decoded().unwrap(), many);
        assert_eq!(kept.at_hand(), Some(Arc::new(many)));
    }
}
