//! `--losses`: whether a height that was certified still counts (SH20).

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::client::Client;
use quorate_console::epoch;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::Trust;
use quorate_types::{Epoch, Height, Losses, ShardId};
use serde::Serialize;

use super::time::time_of;

/// The certificate up to which no loss has made a height void.
#[derive(Serialize)]
pub(super) struct NotVoid {
    epoch: u64,
    height: u64,
    timestamp_ms: u64,
}

impl NotVoid {
    /// Has an endpoint prove it of a height of a shard, as the committee of an epoch has certified it.
    pub(super) async fn ask(
        endpoint: &str,
        genesis: Option<&Path>,
        shard: ShardId,
        certified: (Epoch, Height),
    ) -> Result<Self, Failure> {
        let genesis = genesis.context("--losses needs --genesis FILE");
        let trust = Trust::of_shard(genesis.or_fail(Kind::Usage)?, shard)?;
        let client = Client::connect(endpoint).await?;
        if client
            .info()
            .await?
            .shard
            .is_some_and(|found| found != shard.0)
        {
            let error = anyhow!(
                "the file is of shard {shard}, and {endpoint} is not: give --endpoint a validator of that shard"
            );
            return Err(Failure::new(Kind::Usage, error));
        }
        let (newest, losses) = epoch::losses(&client, &trust).await?;
        require_counting(certified, &losses, (newest.epoch, newest.height))?;
        Ok(Self {
            epoch: newest.epoch.0,
            height: newest.height.0,
            timestamp_ms: newest.timestamp_ms,
        })
    }

    pub(super) fn text(&self) -> String {
        let (height, epoch, time) = (self.height, self.epoch, time_of(self.timestamp_ms));
        format!("as of height {height} of epoch {epoch}, at {time}")
    }
}

/// Fails unless the losses up to the `newest` height show that a certified one counts.
fn require_counting(
    (epoch, height): (Epoch, Height),
    losses: &Losses,
    newest: (Epoch, Height),
) -> Result<(), Failure> {
    if let Some(last) = losses.void_above(epoch, height) {
        let error = anyhow!(
            "height {height} of epoch {epoch} is void, though its signature is good: the shard was lost, and went on above height {last}. \
             Get a new proof: a transaction may have been executed again, with another outcome, or not at all"
        );
        return Err(Failure::new(Kind::Void, error));
    }
    // So it is with all that are left of a shard that is being lost.
    if newest < (epoch, height) {
        let error = anyhow!(
            "the endpoint is at height {} of epoch {}, and cannot tell whether height {height} of epoch {epoch} counts: ask again, \
             or another validator of that shard",
            newest.1,
            newest.0
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_types::Loss;

    use super::*;

    #[test]
    fn a_height_counts_if_the_endpoint_is_past_it_and_no_loss_is_below_it() {
        let at = |(epoch, height)| (Epoch(epoch), Height(height));
        let (epoch, last) = at((5, 100));
        let (none, one) = (Losses::default(), Losses::from_iter([Loss { epoch, last }]));
        for (certified, losses, newest, expected) in [
            ((2, 100), &one, (5, 101), Ok(())),
            ((2, 101), &one, (5, 101), Err(Kind::Void)),
            ((2, 900), &one, (5, 101), Err(Kind::Void)),
            ((5, 101), &one, (5, 101), Ok(())),
            ((5, 102), &one, (5, 101), Err(Kind::Incomplete)),
            ((2, 101), &none, (2, 100), Err(Kind::Incomplete)),
            // One of the lost committee that has got further than the next.
            ((5, 101), &none, (2, 900), Err(Kind::Incomplete)),
        ] {
            let found = require_counting(at(certified), losses, at(newest));
            assert_eq!(found.map_err(|it| it.kind()), expected, "{certified:?}");
        }
    }
}
