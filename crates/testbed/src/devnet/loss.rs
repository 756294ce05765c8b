//! A shard that loses most of its validators for good: stores, shares and all. Their operators set them up again with the identities that they
//! have kept, and that is all that people do. The beacon finds a committee that goes on.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use quorate_console::beacon::BeaconState;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_rpc::beacon::v1::BeaconShard;
use quorate_types::{Network as Shards, ShardId};

use crate::layout::{Network, ValidatorFiles};
use crate::ports::{KEEP_EVERY, keep_ports};
use crate::process::Committee;

/// How long a committee may take from the record that names it until the beacon hears it.
const BEGINNING: Duration = Duration::from_secs(300);

/// What is lost, and how far its recovery is.
pub(super) struct Loss {
    shard: ShardId,
    files: Vec<ValidatorFiles>,
    network: Shards,
    /// A validator of the beacon's chain.
    endpoint: String,
    step: Step,
    /// When the ports of those who stand by were kept last.
    kept: Instant,
}

#[derive(Clone, Copy)]
enum Step {
    /// The beacon has not heard of the shard yet.
    Whole,
    /// The committee of this epoch is gone.
    Lost {
        epoch: u64,
    },
    /// The beacon says so.
    Stopped {
        epoch: u64,
    },
    /// The beacon's record names another one, whose term begins with this height.
    Named {
        first: u64,
        since: Instant,
    },
    Over,
}

impl Loss {
    pub(super) fn new(network: &Network, shards: Shards, endpoint: String) -> Self {
        Self {
            shard: network.genesis.shard,
            files: network.validators.clone(),
            network: shards,
            endpoint,
            step: Step::Whole,
            kept: Instant::now(),
        }
    }

    pub(super) const fn is_over(&self) -> bool {
        matches!(self.step, Step::Over)
    }

    /// Fails while the shard is lost: what waits for it would wait in vain.
    pub(super) fn require_whole(&self) -> Result<(), Failure> {
        if matches!(self.step, Step::Whole | Step::Over) {
            return Ok(());
        }
        let error = anyhow!(
            "shard {} is still lost, so nothing can be checked: let the devnet run until it ends by itself",
            self.shard
        );
        Err(Failure::new(Kind::NothingCommitted, error))
    }

    /// The epoch of the shard's committee, once the beacon would miss it.
    pub(super) async fn anchored(&self) -> Result<Option<u64>, Failure> {
        let Some(state) = self.ask().await else {
            return Ok(None);
        };
        let known = self.known(&state)?;
        let is_anchored = state.record.record().epoch.0 > 0 && known.anchored_height.is_some();
        Ok((is_anchored && known.stopped.is_none()).then(|| known.epoch()))
    }

    /// Loses all validators but the first of the committee of an epoch. Gives what there is to tell.
    pub(super) async fn lose(
        &mut self,
        committee: &mut Committee,
        epoch: u64,
    ) -> Result<String, Failure> {
        (self.step, self.kept) = (Step::Lost { epoch }, Instant::now());
        for (position, files) in self.files.iter().enumerate().skip(1) {
            committee.kill(position).await?;
            keep_ports(&files.listen);
            forget(&files.directory)?;
            committee.set_up_again(position, files)?;
        }
        let (shard, lost, all) = (self.shard, self.files.len() - 1, self.files.len());
        Ok(format!(
            "shard {shard}: {lost} of {all} validators are lost for good, with their keys"
        ))
    }

    /// Takes the next step if it is time. Gives what there is to tell.
    pub(super) async fn step(
        &mut self,
        committee: &mut Committee,
    ) -> Result<Option<String>, Failure> {
        let shard = self.shard;
        if self.kept.elapsed() > KEEP_EVERY {
            self.kept = Instant::now();
            self.files
                .iter()
                .for_each(|files| keep_ports(&files.listen));
        }
        if let Step::Whole = self.step {
            return match self.anchored().await? {
                Some(epoch) => self.lose(committee, epoch).await.map(Some),
                None => Ok(None),
            };
        }
        if matches!(self.step, Step::Named { since, .. } if since.elapsed() > BEGINNING) {
            let seconds = BEGINNING.as_secs();
            let error = anyhow!(
                "{seconds} s after shard {shard} got another committee, the beacon does not hear it, or not all of it answers: see the logs of its validators (--keep)"
            );
            return Err(Failure::new(Kind::NothingCommitted, error));
        }
        let Some(state) = self.ask().await else {
            return Ok(None);
        };
        let newest = state.record.record().epoch.0;
        let known = self.known(&state)?;
        let told = match (self.step, &known.stopped) {
            (Step::Lost { epoch }, Some(_)) => {
                self.step = Step::Stopped { epoch };
                format!(
                    "epoch {newest}: shard {shard} has stopped, and others take nothing more of it"
                )
            }
            (Step::Lost { epoch } | Step::Stopped { epoch }, None) if known.epoch() > epoch => {
                // A committee that had its key before may have been named, and never have begun.
                if matches!(self.step, Step::Lost { .. }) {
                    self.step = Step::Lost {
                        epoch: known.epoch(),
                    };
                    return Ok(None);
                }
                let record = state.record.record();
                let first = record.key(shard).map_or(0, |key| key.first.0);
                let since = Instant::now();
                self.step = Step::Named { first, since };
                let last = first.saturating_sub(1);
                format!(
                    "epoch {newest}: shard {shard} goes on above height {last} with another committee"
                )
            }
            (Step::Named { first, .. }, _)
                if is_heard(known, first) && committee.do_all_answer().await =>
            {
                self.step = Step::Over;
                let count = self.files.len();
                format!("shard {shard}: all {count} validators answer")
            }
            _ => return Ok(None),
        };
        Ok(Some(told))
    }

    /// What the beacon knows, unless its validator is just going over to the next committee.
    async fn ask(&self) -> Option<BeaconState> {
        let client = Client::connect(&self.endpoint).await.ok()?;
        BeaconState::ask(&client, &self.network).await.ok()
    }

    fn known<'a>(&self, state: &'a BeaconState) -> anyhow::Result<&'a BeaconShard> {
        let mut shards = state.told.shards.iter();
        let known = shards.find(|known| known.shard == self.shard.0);
        known.context("the beacon has this shard")
    }
}

/// Whether the beacon has anchored this height or a later one, and does not miss the shard. It stops a committee that is slow to begin as
/// it does any other, and only a beacon that still runs lets other shards hear that one again.
fn is_heard(known: &BeaconShard, first: u64) -> bool {
    known.stopped.is_none() && known.anchored_height >= Some(first)
}

/// What an operator has left who has kept the identity and the configuration.
fn forget(directory: &Path) -> anyhow::Result<()> {
    let kept = ["identity.json", "validator.toml", "log.txt"];
    let entries = std::fs::read_dir(directory).context("a validator's directory")?;
    for entry in entries {
        let entry = entry.context("a validator's directory")?;
        if kept.iter().any(|kept| entry.file_name() == *kept) {
            continue;
        }
        let path = entry.path();
        let removed = match path.is_dir() {
            true => std::fs::remove_dir_all(&path),
            false => std::fs::remove_file(&path),
        };
        removed.with_context(|| format!("cannot remove {}", path.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_rpc::beacon::v1::StoppedShard;

    use super::*;

    #[test]
    fn a_loss_is_not_over_before_the_beacon_hears_the_new_committee() {
        let known = |anchored, is_stopped: bool| BeaconShard {
            anchored_height: Some(anchored),
            stopped: is_stopped.then(StoppedShard::default),
            ..BeaconShard::default()
        };
        assert!(is_heard(&known(144, false), 144));
        // The last height of the lost committee.
        assert!(!is_heard(&known(143, false), 144));
        assert!(!is_heard(&known(150, true), 144));
    }
}
