//! `.proof` files: a claim about the chain, put together with everything that proves it to whoever holds one key.

use quorate_beacon::Beacon;
use quorate_rpc::ledger::v1::GetProofRequest;
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_rpc::{ErrorReason, Fault, fixed_bytes};
use quorate_types::{
    Account, AccountId, Certificate, Claim, ContentField, Decode, Encode, EntryKey, EpochProof,
    Execution, Height, KeySource, PastHead, ProofBundle, ShardId, TransactionId,
};
use tonic::Code;

use super::source::{LedgerView, RETRY_NOT_READY, TransactionStatus, internal};
use crate::tasks;

/// What a request asks for.
pub(super) async fn prove<V: LedgerView>(
    view: &V,
    request: GetProofRequest,
) -> Result<Vec<u8>, Fault> {
    let height = request.height.map(Height);
    let bundle = match request.subject {
        None => finality(view, height).await?,
        Some(Subject::AccountId(id)) => {
            let id = AccountId(fixed_bytes(&id, "account_id")?);
            account(view, id, height).await?
        }
        Some(Subject::TransactionId(id)) => {
            let id = TransactionId(fixed_bytes(&id, "transaction_id")?);
            receipt(view, id).await?
        }
        Some(Subject::EntryKey(key)) => {
            let key = EntryKey::from_bytes(&key);
            let key = key.map_err(|error| Fault::invalid_field("entry_key", error))?;
            entry(view, key, height).await?
        }
        Some(Subject::ShardKey(shard)) => return shard_key(view, ShardId(shard)).await,
    };
    let (_, epoch) = bundle.key.place();
    let bundle = match view.vouched(epoch) {
        Some(word) => ProofBundle {
            key: KeySource::Beacon(Box::new(word)),
            ..bundle
        },
        None => bundle,
    };
    Ok(bundle.to_bytes())
}

/// The certificate of a height, or the newest one.
pub(super) async fn certificate<V: LedgerView>(
    view: &V,
    height: Option<Height>,
) -> Result<Certificate, Fault> {
    let head = view.head().borrow().certified;
    let height = height.unwrap_or(head);
    if height == Height(0) {
        return Err(match head {
            Height(0) => Fault::height_not_reached(Height(1), head),
            _ => Fault::invalid_field("height", "genesis has no certificate"),
        });
    }
    let found = view.certificates(height, 1).await?.pop();
    found.ok_or_else(|| Fault::height_not_reached(height, head))
}

async fn finality<V: LedgerView>(view: &V, height: Option<Height>) -> Result<ProofBundle, Fault> {
    let certificate = certificate(view, height).await?;
    let claim = Claim::finality(&certificate.header);
    asked_at(view, height, &certificate, claim).await
}

/// A claim under its own certificate, which is the newest one unless a height was asked for.
async fn asked_at<V: LedgerView>(
    view: &V,
    height: Option<Height>,
    certificate: &Certificate,
    claim: Claim,
) -> Result<ProofBundle, Fault> {
    match height {
        None => Ok(ProofBundle::pinned(certificate, claim)),
        Some(_) => under_newest(view, certificate, claim).await,
    }
}

/// A claim about a certified height under the newest certificate: for whoever knows the committee that sits now, and no other.
async fn under_newest<V: LedgerView>(
    view: &V,
    certificate: &Certificate,
    claim: Claim,
) -> Result<ProofBundle, Fault> {
    let height = certificate.header.height;
    let newest = self::certificate(view, None).await?;
    if newest.header.height <= height {
        return Ok(ProofBundle::pinned(certificate, claim));
    }
    let path = view.past(height, newest.header.height).await?;
    let past = PastHead::new(&certificate.header, path.path, &newest.header);
    Ok(ProofBundle::pinned(&newest, claim).about(past))
}

/// What an account holds, or that there is none.
async fn account<V: LedgerView>(
    view: &V,
    id: AccountId,
    height: Option<Height>,
) -> Result<ProofBundle, Fault> {
    let found = view.account(id, height).await?;
    let certificate = found.certificate.ok_or_else(uncertified)?;
    let state = certificate.header.prove(ContentField::State);
    let claim = match found.value {
        Some(value) => Claim::Account {
            account: Account::from_bytes(&value).map_err(|error| internal(&error))?,
            siblings: found.proof.siblings,
            state,
        },
        None => Claim::NoAccount {
            id,
            proof: found.proof,
            state,
        },
    };
    asked_at(view, height, &certificate, claim).await
}

/// What a market keeps under a key.
async fn entry<V: LedgerView>(
    view: &V,
    key: EntryKey,
    height: Option<Height>,
) -> Result<ProofBundle, Fault> {
    let refused = |why| Fault::invalid_field("entry_key", why);
    let market = view.market();
    let market = market.ok_or_else(|| refused("this chain runs no market"))?;
    let found = market.entry(key, height).await?;
    let certificate = found.certificate.ok_or_else(uncertified)?;
    let absent = match key {
        EntryKey::Ethereum => "the market has no vault on Ethereum",
        _ => "the market keeps nothing under it",
    };
    let claim = Claim::Entry {
        key,
        value: found.value.ok_or_else(|| refused(absent))?,
        siblings: found.proof.siblings,
        state: certificate.header.prove(ContentField::State),
    };
    asked_at(view, height, &certificate, claim).await
}

/// The state is that of the genesis.
fn uncertified() -> Fault {
    Fault::height_not_reached(Height(1), Height(0))
}

/// What became of a transaction.
async fn receipt<V: LedgerView>(view: &V, id: TransactionId) -> Result<ProofBundle, Fault> {
    let waits = |what| {
        let message = format!("transaction {id} is {what} yet");
        Fault::new(Code::Unavailable, ErrorReason::NotReady, message).retry_after(RETRY_NOT_READY)
    };
    let outcome = match view.outcome(id).await? {
        TransactionStatus::Unknown => {
            let lowest = view.head().borrow().lowest_receipts;
            return Err(Fault::transaction_unknown(&id, lowest));
        }
        TransactionStatus::Pending => return Err(waits("not executed")),
        TransactionStatus::Executed(outcome) => *outcome,
    };
    let certificate = outcome.certificate.ok_or_else(|| waits("not certified"))?;
    let path = outcome.inclusion.to_path();
    let claim = Claim::Receipt {
        receipt: outcome.receipt,
        path: path.ok_or_else(|| internal(&WrongPath))?,
        receipts: certificate.header.prove(ContentField::Receipts),
    };
    under_newest(view, &certificate, claim).await
}

/// The ledger proved a receipt by a path of another length than its place has.
#[derive(Debug, thiserror::Error)]
#[error("a receipt's path does not fit its place")]
struct WrongPath;

/// On a beacon: what takes the place of the key in a shard's files, so that they start from the beacon's.
async fn shard_key<V: LedgerView>(view: &V, shard: ShardId) -> Result<Vec<u8>, Fault> {
    let refused = |why| Fault::invalid_field("shard_key", why);
    if view.facts().execution != Execution::Beacon {
        return Err(refused("only a beacon vouches for keys of shards"));
    }
    let state = view.certified_state().await?;
    // All of the engine is read, off the calling thread.
    let read = tasks::blocking_for_client(move || {
        let prove = |beacon: &Beacon| EpochProof::new(beacon.record(), &state.certificate, shard);
        state.snapshot.beacon().map(|beacon| beacon.with(prove))
    });
    let proof = read.await.map_err(|_| Fault::shutting_down())?;
    let proof = proof.map_err(|error| internal(&error))?;
    let proof = proof.ok_or_else(|| refused("the network has no such shard"))?;
    Ok(KeySource::Beacon(Box::new(proof)).to_bytes())
}
