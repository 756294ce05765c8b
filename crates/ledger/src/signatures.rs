//! Signatures of transactions by their accounts' owners.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::identity::{KnownKeys, verify};
use quorate_types::{Blake3, Body, DomainTag, IdentityKey, IdentitySignature, SignedTransaction};

use crate::state::Snapshot;

/// The key that must have signed a transaction, as far as the snapshot tells: it may not know an account yet. A delivery is signed
/// by nobody.
///
/// An account's id is a hash of its owner, so what one snapshot says of it holds for all.
pub(crate) fn owner_of(snapshot: &Snapshot, signed: &SignedTransaction) -> Option<IdentityKey> {
    match &signed.transaction.body {
        Body::CreateAccount { owner, .. } => Some(*owner),
        body => {
            let account = snapshot.account(&body.signer()?)?;
            Some(account.owner)
        }
    }
}

/// Whether the transaction's first signature is `owner`'s.
pub(crate) fn is_signed_by(signed: &SignedTransaction, owner: &IdentityKey) -> bool {
    signature(signed).is_some_and(|signature| {
        verify(
            owner,
            DomainTag::TransactionSignature,
            &signed.id().0,
            &signature,
        )
        .is_ok()
    })
}

/// Most signatures of groups that are verified for one block. Each takes about a millisecond, so that a block full of false ones
/// would stop the chain for half a minute; honest validators take no more than this into their pools.
pub(crate) const GROUP_SIGNED_MAX: usize = 64;
/// Signatures that are verified together where one that is false ends the search: enough to halve the price of each, and few enough
/// to look at one by one.
const STEP: usize = 256;

/// Verdicts on signatures up to the first that is false: those on the others are left out.
pub(crate) fn until_false<T>(items: &[T], verify: impl Fn(&[T]) -> Vec<bool>) -> Vec<bool> {
    let mut verdicts = Vec::with_capacity(items.len());
    for step in items.chunks(STEP) {
        verdicts.extend(verify(step));
        if let Some(first) = verdicts.iter().position(|valid| !valid) {
            verdicts.truncate(first + 1);
            break;
        }
    }
    verdicts
}

/// [`is_signed_by`] for many, for much less than one by one. Every transaction has a signature.
pub(crate) fn are_signed_by(
    items: &[(&SignedTransaction, IdentityKey)],
    known: &KnownKeys,
) -> Vec<bool> {
    let ids: Vec<_> = items.iter().map(|(signed, _)| signed.id().0).collect();
    let mut verdicts = vec![false; items.len()];
    let mut positions = Vec::with_capacity(items.len());
    let mut batch = Vec::with_capacity(items.len());
    for (position, (signed, owner)) in items.iter().enumerate() {
        if let Some(signature) = signature(signed) {
            let (tag, id) = (DomainTag::TransactionSignature, ids[position].as_slice());
            batch.push((*owner, tag, id, signature));
            positions.push(position);
        }
    }
    for (position, valid) in positions.into_iter().zip(are_valid(&batch, known)) {
        verdicts[position] = valid;
    }
    verdicts
}

/// Whether [`are_signed_by`] finds all signed. One check, however many are false.
pub(crate) fn are_all_signed_by(
    items: &[(&SignedTransaction, IdentityKey)],
    known: &KnownKeys,
) -> bool {
    let ids: Vec<_> = items.iter().map(|(signed, _)| signed.id().0).collect();
    let batch = items.iter().zip(&ids).map(|((signed, owner), id)| {
        Some((
            *owner,
            DomainTag::TransactionSignature,
            id.as_slice(),
            signature(signed)?,
        ))
    });
    let batch: Option<Vec<_>> = batch.collect();
    batch.is_some_and(|batch| known.all_hold(&batch, &mut weights(&batch)))
}

/// Whether each message was signed by its key.
pub(crate) fn are_valid(
    batch: &[(IdentityKey, DomainTag, &[u8], IdentitySignature)],
    known: &KnownKeys,
) -> Vec<bool> {
    let mut verdicts = vec![true; batch.len()];
    if let Err(bad) = known.verify_batch(batch, &mut weights(batch)) {
        for position in bad {
            verdicts[position] = false;
        }
    }
    verdicts
}

/// A batch is a random linear combination. Its weights must not be known before the signatures are, or signatures could
/// be made that are wrong one by one and cancel out together; and they need not be fresh, only unpredictable. So they
/// come from a hash of all keys, messages and signatures, and a verdict stays a function of the batch.
fn weights(batch: &[(IdentityKey, DomainTag, &[u8], IdentitySignature)]) -> ChaCha20Rng {
    // In one piece, of which several parts are hashed at once.
    let parts = batch
        .iter()
        .flat_map(|(key, _, message, signature)| [key.as_ref(), *message, signature.as_ref()]);
    let bytes = parts.collect::<Vec<&[u8]>>().concat();
    ChaCha20Rng::from_seed(Blake3::of(DomainTag::BatchWeights, &bytes))
}

fn signature(signed: &SignedTransaction) -> Option<IdentitySignature> {
    signed.signatures.first().map(|first| first.signature)
}
