//! Whether a header that verifies is the one that a later certificate has in its history. If not, the chain has forked.

use anyhow::anyhow;
use quorate_rpc::ledger::v1::GetPastHeaderRequest;
use quorate_rpc::{ErrorReason, reason_of};
use quorate_types::{Header, HeaderHash, HeaderHead, Height, MerkleProof};

use crate::client::{Client, DEADLINE, within};
use crate::failure::{Failure, Kind, OrFail};

/// Fails unless `head` is in the history of `newest`, which is verified, and later by epoch or height. False if the endpoint lacks that part
/// of the history.
pub(crate) async fn compare(
    client: &Client,
    newest: &Header,
    head: &HeaderHead,
) -> Result<bool, Failure> {
    // A later epoch has no lower heights.
    if head.height <= newest.height {
        match hash_at(client, newest, head.height).await? {
            None => return Ok(false),
            Some(found) if found == head.hash() => return Ok(true),
            Some(_) => {}
        }
    }
    let error = anyhow!(
        "the chain of {} has another header at height {}, or a later epoch below it, and proves that: one of the two is of a fork, or made with old shares",
        client.endpoint(),
        head.height
    );
    let advice = "Pay out on neither, and keep the file. docs/forks.md says whom to tell.";
    Err(Failure::new(Kind::Disagreement, error).advise(advice.to_owned()))
}

async fn hash_at(
    client: &Client,
    newest: &Header,
    height: Height,
) -> Result<Option<HeaderHash>, Failure> {
    if height == newest.height {
        return Ok(Some(newest.hash()));
    }
    let request = GetPastHeaderRequest {
        height: Some(height.0),
        certified_height: Some(newest.height.0),
    };
    let mut ledger = client.ledger();
    let answer = match ledger.get_past_header(within(request, DEADLINE)).await {
        Ok(answer) => answer.into_inner(),
        Err(status) if reason_of(&status) == Some(ErrorReason::HeightPruned) => return Ok(None),
        Err(status) => return Err(client.refused(&status)),
    };
    let header = answer.header.ok_or_else(|| client.incomplete("header"))?;
    let hash = Header::try_from(&header).or_fail(Kind::Endpoint)?.hash();
    let path = answer.path.ok_or_else(|| client.incomplete("path"))?;
    let place = MerkleProof {
        index: height.0,
        size: newest.height.0,
        path: MerkleProof::try_from(&path).or_fail(Kind::Endpoint)?.path,
    };
    if place.range_root(&hash.0) != Some(newest.history_root) {
        let error =
            anyhow!("the header of height {height} is not proved: do not trust this endpoint");
        return Err(Failure::new(Kind::Unverified, error));
    }
    Ok(Some(hash))
}
