//! Fetching the proofs of withdrawals that this node has not kept, so that they outlast those who did.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_rpc::peer::v1::GetWithdrawalsRequest;
use quorate_store::tables::Batch;
use quorate_sync::{MissingWithdrawals, Withdrawal};
use quorate_types::{CodecError, Decode, Height, ValidatorIndex};

use super::super::archive::withdrawals;
use super::super::error::NodeError;
use super::super::shared::Shared;
use super::history::{ANSWER_TIMEOUT, blocking};
use super::join::Client;
use crate::api::WITHDRAWALS_MAX;

/// The first pause once no peer had more. It doubles: the others may be filling in too, or have pruned them for good.
const PAUSE: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(600);
/// The pause before which the operator is told.
const PAUSE_TOLD: Duration = Duration::from_secs(64);

/// Why a peer's withdrawals are not taken.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("one does not decode: {0}")]
    Codec(#[from] CodecError),
    #[error("number {0} was not asked for")]
    Unasked(u64),
    #[error("number {0} is not under the header of its height")]
    Unproved(u64),
}

/// Runs until none is missing. Each needs the header of its height.
pub(super) async fn fill(
    shared: &Arc<Shared>,
    peers: &[(ValidatorIndex, Client)],
) -> Result<(), NodeError> {
    let (whole, made) = blocking(shared, |shared| {
        let tables = &shared.tables;
        Ok((
            withdrawals::whole_below(tables)?,
            withdrawals::made(tables)?,
        ))
    })
    .await?;
    if whole >= made {
        return Ok(());
    }
    let mut missing = missing(shared, whole..made).await?;
    let (count, mut pause) = (missing.count(), PAUSE);
    take_from_receipts(shared, &mut missing).await?;
    loop {
        ask_all(shared, peers, &mut missing).await?;
        let lowest = missing.next(0).map(|gap| gap.start);
        blocking(shared, move |shared| {
            let mut batch = Batch::new();
            withdrawals::put_whole_below(&mut batch, lowest.unwrap_or(made));
            Ok(shared.tables.commit(&batch)?)
        })
        .await?;
        let Some(lowest) = lowest else { break };
        if pause == PAUSE_TOLD && shared.archive.lowest() <= Height(1) {
            let count = missing.count();
            tracing::warn!(count, lowest, "no peer has the proofs of some withdrawals");
        }
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
    }
    if count > 0 {
        tracing::info!(count, "the proofs of all withdrawals are here");
    }
    Ok(())
}

/// Those of some numbers that the tables lack.
async fn missing(
    shared: &Arc<Shared>,
    mut numbers: Range<u64>,
) -> Result<MissingWithdrawals, NodeError> {
    let mut missing = MissingWithdrawals::all(numbers.clone());
    loop {
        let rest = numbers.clone();
        let read = move |shared: &Shared| withdrawals::some(&shared.tables, &rest, WITHDRAWALS_MAX);
        let stored = blocking(shared, read).await?;
        let Some(last) = stored.last() else {
            return Ok(missing);
        };
        numbers.start = last.number() + 1;
        stored.iter().for_each(|it| missing.found(it.number()));
    }
}

/// Keeps those apart that 0.1.0 has left among its receipts: peers get none from there.
async fn take_from_receipts(
    shared: &Arc<Shared>,
    missing: &mut MissingWithdrawals,
) -> Result<(), NodeError> {
    // Numbers ascend with heights.
    let (mut height, mut number) = (Height(0), 0);
    while missing.next(number).is_some() {
        let taken = blocking(shared, move |shared| {
            let found = withdrawals::among_receipts(&shared.tables, height)?;
            if let Some((found, _)) = found.as_ref().filter(|(found, _)| !found.is_empty()) {
                let mut batch = Batch::new();
                withdrawals::put(&mut batch, found);
                shared.tables.commit(&batch)?;
            }
            Ok(found)
        });
        let Some((found, next)) = taken.await? else {
            break;
        };
        height = next;
        for withdrawal in found {
            missing.found(withdrawal.number());
            number = withdrawal.number() + 1;
        }
    }
    Ok(())
}

/// Asks the peers in turn, each until it has no more, says nothing or lies.
async fn ask_all(
    shared: &Arc<Shared>,
    peers: &[(ValidatorIndex, Client)],
    missing: &mut MissingWithdrawals,
) -> Result<(), NodeError> {
    let mut turns: VecDeque<_> = peers.iter().map(|peer| (peer, 0)).collect();
    while let Some((asked @ (peer, client), from)) = turns.pop_front() {
        let Some(gap) = missing.next(from) else {
            continue;
        };
        let Some(encoded) = ask(client.clone(), &gap).await else {
            continue;
        };
        if encoded.is_empty() {
            turns.push_back((asked, gap.end));
            continue;
        }
        match blocking(shared, move |shared| keep(shared, gap, &encoded)).await? {
            Ok((numbers, next)) => {
                turns.push_back((asked, next));
                numbers.into_iter().for_each(|number| missing.found(number));
            }
            Err(refusal) => tracing::warn!(%peer, %refusal, "a peer's withdrawals are refused"),
        }
    }
    Ok(())
}

async fn ask(mut client: Client, numbers: &Range<u64>) -> Option<Vec<Bytes>> {
    let request = GetWithdrawalsRequest {
        from_number: numbers.start,
        below_number: numbers.end,
    };
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.get_withdrawals(request)).await;
    Some(answer.ok()?.ok()?.into_inner().withdrawals)
}

/// Verifies and stores an answer, as far as there are headers for it. Gives the numbers of those, and the first after the answer.
fn keep(
    shared: &Shared,
    mut wanted: Range<u64>,
    encoded: &[Bytes],
) -> Result<Result<(Vec<u64>, u64), Refusal>, NodeError> {
    let mut proved = Vec::new();
    for bytes in encoded.iter().take(WITHDRAWALS_MAX) {
        let withdrawal = match Withdrawal::from_bytes(bytes) {
            Ok(withdrawal) => withdrawal,
            Err(error) => return Ok(Err(error.into())),
        };
        let number = withdrawal.number();
        if !wanted.contains(&number) {
            return Ok(Err(Refusal::Unasked(number)));
        }
        wanted.start = number + 1;
        match shared.archive.header(withdrawal.height())? {
            Some(header) if withdrawal.is_under(&header) => proved.push(withdrawal),
            Some(_) => return Ok(Err(Refusal::Unproved(number))),
            None => {}
        }
    }
    let mut batch = Batch::new();
    withdrawals::put(&mut batch, &proved);
    shared.tables.commit(&batch)?;
    let numbers = proved.iter().map(Withdrawal::number).collect();
    Ok(Ok((numbers, wanted.start)))
}
