//! A shard that loses most of its validators for good: stores, shares and all. Their operators set them up again with the identities that they
//! have kept, and that is all that people do. The beacon finds a committee that goes on.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::beacon::BeaconState;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_types::{Network as Shards, ShardId};

use crate::layout::{Network, ValidatorFiles};
use crate::process::Committee;

/// What is lost, and how far its recovery is.
pub(super) struct Loss {
    shard: ShardId,
    files: Vec<ValidatorFiles>,
    network: Shards,
    /// A validator of the beacon's chain.
    endpoint: String,
    step: Step,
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
    /// The beacon's record names another one.
    Named,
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

    /// Takes the next step if it is time. Gives what there is to tell.
    pub(super) async fn step(
        &mut self,
        committee: &mut Committee,
    ) -> Result<Option<String>, Failure> {
        let shard = self.shard;
        if let Step::Named = self.step {
            if !committee.do_all_answer().await {
                return Ok(None);
            }
            self.step = Step::Over;
            let count = self.files.len();
            return Ok(Some(format!(
                "shard {shard}: all {count} validators answer"
            )));
        }
        // Its validator may just be going over to the next committee.
        let Ok(client) = Client::connect(&self.endpoint).await else {
            return Ok(None);
        };
        let Ok(state) = BeaconState::ask(&client, &self.network).await else {
            return Ok(None);
        };
        let newest = state.record.record().epoch.0;
        let mut shards = state.told.shards.iter();
        let known = shards.find(|known| known.shard == shard.0);
        let known = known.context("the beacon has this shard")?;
        let told = match (self.step, &known.stopped) {
            (Step::Whole, None) if newest > 0 && known.anchored_height.is_some() => {
                self.step = Step::Lost {
                    epoch: known.epoch(),
                };
                let (lost, all) = (self.files.len() - 1, self.files.len());
                for (position, files) in self.files.iter().enumerate().skip(1) {
                    committee.kill(position).await?;
                    forget(&files.directory)?;
                    committee.set_up_again(position, files)?;
                }
                format!(
                    "shard {shard}: {lost} of {all} validators are lost for good, with their keys"
                )
            }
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
                self.step = Step::Named;
                let record = state.record.record();
                let first = record.key(shard).map_or(0, |key| key.first.0);
                let last = first.saturating_sub(1);
                format!(
                    "epoch {newest}: shard {shard} goes on above height {last} with another committee"
                )
            }
            _ => return Ok(None),
        };
        Ok(Some(told))
    }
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
