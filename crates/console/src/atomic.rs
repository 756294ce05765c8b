//! What shards prove of atomic transactions.

use anyhow::Context;
use quorate_crossing::{AtomicId, AtomicStatus};
use quorate_rpc::crossing::v1::GetAtomicRequest;
use quorate_types::{Decode, Epoch, ShardId, StateKey, StateProof};

use crate::chain_key::ChainKey;
use crate::client::{Client, DEADLINE, within};
use crate::failure::{Failure, Kind, OrFail};
use crate::trust::unverified;

/// What the endpoint's shard, whose key this is, proves of a transaction; none if it knows nothing of it.
pub async fn status(
    client: &Client,
    key: &ChainKey,
    decider: ShardId,
    id: AtomicId,
) -> Result<Option<AtomicStatus>, Failure> {
    let (status, _) = status_in_epoch(client, key, decider, id).await?;
    Ok(status)
}

/// The same, and the shard's epoch then: past a transaction's expiry it may have forgotten what it knew.
pub async fn status_in_epoch(
    client: &Client,
    key: &ChainKey,
    decider: ShardId,
    id: AtomicId,
) -> Result<(Option<AtomicStatus>, Epoch), Failure> {
    let request = GetAtomicRequest {
        atomic_id: id.0.0.to_vec().into(),
        decider: decider.0,
    };
    let answer = client
        .crossing()
        .get_atomic(within(request, DEADLINE))
        .await;
    let answer = answer
        .map_err(|status| client.refused(&status))?
        .into_inner();
    let certificate = answer.certificate.as_ref();
    let certificate = certificate.ok_or_else(|| client.incomplete("certificate"))?;
    let header = key.verify(certificate);
    let header = header.map_err(|error| unverified("certificate", error))?;
    let proof = answer.proof.as_ref();
    let proof = proof.ok_or_else(|| client.incomplete("proof"))?;
    let proof = StateProof::from_bytes(&proof.canonical)
        .context("the proof of an atomic transaction")
        .or_fail(Kind::Unverified)?;
    let place = AtomicStatus::key(key.shard(), decider, id);
    let (root, key) = (
        &header.header().state_root,
        StateKey::Crossing(place).hash(),
    );
    let proved = if answer.entry.is_empty() {
        proof.verify_absent(root, &key)
    } else {
        proof.verify_present(root, &key, &answer.entry)
    };
    proved
        .context("what a shard says of an atomic transaction")
        .or_fail(Kind::Unverified)?;
    let epoch = header.header().epoch;
    if answer.entry.is_empty() {
        return Ok((None, epoch));
    }
    // By the entry that was proved, not by the answer's own word.
    let status = AtomicStatus::from_entry(&place, &answer.entry);
    Ok((Some(status.or_fail(Kind::Unverified)?), epoch))
}
