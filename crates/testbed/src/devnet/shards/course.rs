//! What befalls a devnet of several shards while its load runs: turns, epochs, a loss, and the beacon's halt before the checks.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::failure::{Failure, Kind};
use quorate_console::notes::Notes;
use quorate_types::ShardId;
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::devnet::args::DevnetArgs;
use crate::devnet::epochs::Epochs;
use crate::devnet::loss::Loss;
use crate::devnet::settling::Settling;
use crate::devnet::turns::Turns;
use crate::interrupt::listen_for_ctrl_c;
use crate::layout::shards::Pace;
use crate::process::Committee;
use crate::watch::{Progress, telling};

/// Seconds for which a network may come no step further, and three more for each height of an epoch.
const STANDSTILL: u64 = 600;

/// The committees, the beacon's last, and what is to happen to them.
pub(super) struct Course<'a> {
    pub(super) committees: &'a mut [Committee],
    pub(super) progress: &'a mut [Progress],
    pub(super) epochs: &'a mut Epochs,
    pub(super) turns: Vec<Turns>,
    /// With the place of its committee.
    pub(super) lost: Option<(usize, Loss)>,
}

impl Course<'_> {
    /// Shows progress and lets epochs turn, until the time is over or Ctrl-C comes. Committees stay as they are then.
    pub(super) async fn run(
        self,
        args: &DevnetArgs,
        start: Instant,
        endpoints: &BTreeMap<ShardId, Vec<String>>,
    ) -> Result<(), Failure> {
        let (mut ctrl_c, is_asked) = (listen_for_ctrl_c()?, AtomicBool::new(false));
        let mut going = pin!(self.go(args, start, endpoints, &is_asked));
        tokio::select! {
            gone = &mut going => return gone,
            _ = ctrl_c.recv() => is_asked.store(true, Ordering::Relaxed),
        }
        Notes::new().keep("ending once committees stay as they are; a second Ctrl-C ends it at once, without checks");
        going.await
    }

    async fn go(
        mut self,
        args: &DevnetArgs,
        start: Instant,
        endpoints: &BTreeMap<ShardId, Vec<String>>,
        is_asked_to_end: &AtomicBool,
    ) -> Result<(), Failure> {
        let mut second = interval(Duration::from_secs(1));
        second.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let patience = STANDSTILL + 3 * args.epoch_length.unwrap_or(Pace::USUAL.epoch_length);
        let (mut turns, mut records) = (args.turns(), args.epochs.unwrap_or(0));
        let (mut is_ended, mut is_halted) = (false, false);
        let (mut moved, mut settling) = (Instant::now(), Settling::default());
        loop {
            if !is_ended && is_asked_to_end.load(Ordering::Relaxed) {
                // Nothing more begins.
                if let Some((_, loss)) = self.lost.take() {
                    loss.require_whole()?;
                }
                turns = self.epochs.turned + u32::from(self.epochs.is_turning().await);
                (is_ended, records) = (true, 0);
            }
            if !is_halted {
                let has_stepped = self.step(turns).await?;
                let is_whole = self.lost.as_ref().is_none_or(|(_, loss)| loss.is_over());
                let is_through = is_whole && self.epochs.turned == turns;
                if (is_through && self.epochs.look().await) || has_stepped {
                    moved = Instant::now();
                }
                if is_through && self.epochs.newest >= Some(records) {
                    self.halt()?;
                    is_halted = true;
                }
            }
            if !is_halted && moved.elapsed().as_secs() > patience {
                let error = anyhow!(
                    "the beacon has come no step further in {patience} s: see the logs of the validators (--keep)"
                );
                return Err(Failure::new(Kind::NothingCommitted, error));
            }
            second.tick().await;
            self.committees
                .iter_mut()
                .try_for_each(Committee::require_all_running)?;
            for (committee, progress) in self.committees.iter().zip(&mut *self.progress) {
                progress.follow(committee.members());
                progress.show(start.elapsed()).await;
            }
            if is_halted {
                let firsts = endpoints.values().filter_map(|all| all.first());
                settling.look(firsts).await;
            }
            // All turns that were asked for, however long they take.
            if (is_ended || args.is_over(start.elapsed())) && settling.is_over()? {
                return Ok(());
            }
        }
    }

    /// Takes the next step of a turn, or of a loss. Whether there was one.
    async fn step(&mut self, turns: u32) -> Result<bool, Failure> {
        let mut told = Vec::new();
        if self.epochs.turned < turns {
            let turning = format!("epoch {}: committees hand over", self.epochs.turned + 1);
            let step = Box::pin(self.epochs.step(self.committees, &mut self.turns));
            told = telling(&turning, step).await?;
        }
        if let Some((position, loss)) = &mut self.lost {
            told.extend(loss.step(&mut self.committees[*position]).await?);
        }
        told.iter().for_each(|told| self.progress[0].keep(told));
        Ok(!told.is_empty())
    }

    fn halt(&self) -> Result<(), Failure> {
        let beacon = self.committees.last();
        beacon.context("the beacon has a committee")?.halt()?;
        self.progress[0].keep("the beacon is held still from here on, or it would draw committees again and again; it anchors nothing and makes no randomness either: --epochs N keeps it going until epoch N");
        Ok(())
    }
}
