//! Certificates above the checkpoint. The log brings their heights back, but only a quorum can sign them again: who is left of a lost
//! committee needs them to show where its shard goes on (SH20), and who has let another member join may be the last to have them.
//! Where a shard may be lost its log has each one; the tables get them when a member joins, and when the term ends for heirs.

use std::ops::Range;

use quorate_store::tables::{Batch, Table};
use quorate_types::{Certificate, Decode, Encode, Height, PagedMap, SortedMap};
use quorate_validator::{Logged, Seal};

use super::super::error::NodeError;
use super::{Archive, Executed};

/// By height, a header's hash and the signature. With the height in front that is a [`Seal`].
const RECENT: Table = Table("recent_certificates");

/// Those that a log has while it is read: the last one of each height.
#[derive(Default)]
pub(crate) struct Seals(SortedMap<Height, Seal>);

impl Seals {
    pub(crate) fn note(&mut self, logged: &Logged) {
        if let Logged::Certified(seal) = logged {
            self.0.insert(seal.height, *seal);
        }
    }
}

/// Those of these heights, if all are there.
fn among(executed: &PagedMap<Height, Executed>, heights: Range<u64>) -> Option<Vec<Certificate>> {
    let certificate = |height| {
        let executed = executed.get(&Height(height))?;
        let (header, signature) = (executed.header.clone(), executed.signature?);
        Some(Certificate { header, signature })
    };
    heights.map(certificate).collect()
}

impl Archive {
    /// At most `count` from a height on, if that does not take the disk: all subscribers ask for each new one, and then for the next.
    pub(crate) fn certificates_at_hand(
        &self,
        from: Height,
        count: u32,
    ) -> Option<Vec<Certificate>> {
        let recent = self.read();
        let end = from.0.saturating_add(u64::from(count));
        among(&recent.executed, from.0..end.min(recent.certified.next().0))
    }

    /// Writes down those above a height, and forgets those that the checkpoint has. Gives the height up to which they are kept now.
    pub(crate) fn keep_certificates(&self, above: Height) -> Result<Height, NodeError> {
        let mut batch = Batch::new();
        let mut kept = above;
        for (height, executed) in self.read().executed.range(above.next()..) {
            let Some(signature) = executed.signature else {
                break;
            };
            let mut value = executed.header.hash().to_bytes();
            signature.encode(&mut value);
            batch.put(RECENT, height.0.to_be_bytes(), value);
            kept = *height;
        }
        if kept > above {
            batch.delete_below(RECENT, self.checkpoint().next().0.to_be_bytes());
            self.tables.commit(&batch)?;
        }
        Ok(kept)
    }

    /// Those of the heights that are executed again which the log has, or which were kept here; in order and without a gap.
    pub(crate) fn kept_certificates(&self, logged: &Seals) -> Result<Vec<Certificate>, NodeError> {
        let executed = self.read().executed.clone();
        let mut certificates = Vec::new();
        for (height, executed) in executed.range(self.certified().next()..) {
            let hash = executed.header.hash();
            let mut seals = logged
                .0
                .get(height)
                .copied()
                .into_iter()
                .chain(self.kept_seal(*height)?);
            let Some(Seal { signature, .. }) = seals.find(|seal| seal.header_hash == hash) else {
                break;
            };
            let header = executed.header.clone();
            certificates.push(Certificate { header, signature });
        }
        Ok(certificates)
    }

    fn kept_seal(&self, height: Height) -> Result<Option<Seal>, NodeError> {
        let value = self.tables.get(RECENT, &height.0.to_be_bytes())?;
        let seal = value.map(|value| Seal::from_bytes(&[&height.to_bytes()[..], &value].concat()));
        seal.transpose()
            .map_err(NodeError::stored("recent certificate"))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::super::largest::values;
    use super::super::Receipts;
    use super::*;

    #[test]
    fn certificates_are_at_hand_only_if_none_is_missing() {
        let certificate = |height| {
            let mut certificate = values::certificate();
            certificate.header.height = Height(height);
            certificate
        };
        // The checkpoint is at 4, and 7 has no certificate.
        let executed = PagedMap::from([5, 6, 7].map(|height| {
            let Certificate { header, signature } = certificate(height);
            let executed = Executed {
                header,
                receipts: Arc::new(Receipts::new(&[])),
                signature: (height < 7).then_some(signature),
            };
            (Height(height), executed)
        }));
        assert_eq!(among(&executed, 5..7), Some([5, 6].map(certificate).into()));
        assert_eq!(among(&executed, 7..7), Some(Vec::new()));
        assert_eq!(among(&executed, 4..7), None);
        assert_eq!(among(&executed, 6..8), None);
    }
}
