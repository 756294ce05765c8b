//! Certificates above the checkpoint. The log brings their heights back, but only a quorum can sign them again: who is left of a lost
//! committee needs them to show where its shard goes on (SH20), and who has let another member join may be the last to have them.

use quorate_store::tables::{Batch, Table};
use quorate_types::{Certificate, Decode, Encode, HeaderHash, Height, Reader, Signature};

use super::super::error::NodeError;
use super::Archive;

/// By height, a header's hash and the signature. The hash tells those of a lost committee from what its heirs execute at the same heights.
const RECENT: Table = Table("recent_certificates");

impl Archive {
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

    /// Those that were kept of the heights that are executed again, in order and without a gap.
    pub(crate) fn kept_certificates(&self) -> Result<Vec<Certificate>, NodeError> {
        let executed = self.read().executed.clone();
        let mut certificates = Vec::new();
        for (height, executed) in executed.range(self.certified().next()..) {
            let Some(value) = self.tables.get(RECENT, &height.0.to_be_bytes())? else {
                break;
            };
            let mut reader = Reader::new(&value);
            let kept = HeaderHash::decode(&mut reader)
                .and_then(|hash| Ok((hash, Signature::decode(&mut reader)?)));
            let (hash, signature) = kept.map_err(NodeError::stored("recent certificate"))?;
            if hash != executed.header.hash() {
                break;
            }
            let header = executed.header.clone();
            certificates.push(Certificate { header, signature });
        }
        Ok(certificates)
    }
}
