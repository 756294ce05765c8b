//! What whoever hands in an atomic transaction is told: its fee, and what a rejection leaves open.

use std::path::Path;

use quorate_console::client::Client;
use quorate_console::epoch::rules;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crossing::AtomicTransaction;
use quorate_crossing::limits::EXPIRY_AHEAD_MAX;
use quorate_files::genesis_file;
use quorate_ledger::atomic_fee;
use quorate_types::{Epoch, RejectCode};

use crate::commands::transaction::is_rejected_with;

/// Says what the endpoint's shard takes in this epoch: its receipt has that in one sum with what is held.
pub(super) async fn tell_fee(
    transaction: &AtomicTransaction,
    genesis: &Path,
    endpoint: &str,
    epoch: Epoch,
) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let trust = Trust::establish(Some(genesis), &client).await?;
    let number = rules(&client, &trust).await?.number;
    let genesis = genesis_file::read(genesis).or_fail(Kind::File)?;
    let fee = atomic_fee(transaction, genesis.transfer_fee, (number, epoch));
    tell!(
        "The fee for handing it in is {fee} atoms of asset {}, in epoch {epoch} of shard {}.",
        genesis.fee_asset,
        genesis.shard
    );
    Ok(())
}

/// Adds why a rejection is no reason to sign anew, or when it is. The epoch is that of the shard that rejects.
pub(super) fn explain(failure: Failure, epoch: Epoch, expiry: Epoch) -> Failure {
    if failure.kind() != Kind::Rejected {
        return failure;
    }
    if epoch > expiry {
        return failure.advise_too(
            "Raise `expiry`, and have everybody sign again, only if the shard that decides proves that it has aborted or expired. Where \
             that shard may have forgotten, the accounts alone tell.",
        );
    }
    let first = expiry.0.saturating_sub(EXPIRY_AHEAD_MAX);
    if epoch.0 < first {
        return failure.advise_too(&format!(
            "`expiry` counts epochs. From epoch {first} on, whoever has the signatures can hand this file in: if you sign another one, \
             both may happen then."
        ));
    }
    let failure = match is_rejected_with(&failure, RejectCode::InsufficientFree) {
        true => failure.advise_too(
            "Whoever pays on this shard needs that much free, and you the fee besides. Another one who pays in the file can hand it in, too.",
        ),
        false => failure,
    };
    failure.advise_too(
        "This decides nothing: until the file expires or is cancelled, whoever has the signatures can hand it in. Where you can, mend the \
         cause and hand in the same file: if you sign another one, both may happen.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_on_a_rejection_goes_by_the_expiry() {
        for (expiry, advice) in [
            (4, "only if the shard that decides proves"),
            (5, "hand in the same file"),
            (13, "hand in the same file"),
            (14, "From epoch 6 on"),
        ] {
            let rejected = Failure::new(Kind::Rejected, anyhow::anyhow!("no"));
            let story = explain(rejected, Epoch(5), Epoch(expiry)).to_string();
            assert!(story.contains(advice), "{story}");
        }
    }
}
