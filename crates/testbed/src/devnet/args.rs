//! The command line of `quorate devnet`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use quorate_files::config::{Config, PacingConfig};
use quorate_types::{Execution, RulesNumber};

use crate::layout::hosts::Hosts;
use crate::layout::{Plan, rounds_from_now};

/// Fee of a transfer, so that fees take part in the sums that are checked.
const TRANSFER_FEE: u128 = 1;

/// What to run.
#[derive(Debug, Args)]
pub struct DevnetArgs {
    /// How many shards. With several there is a beacon as well, every validator sits in every committee, and carries between them.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16))]
    pub(crate) shards: u16,
    /// How many markets beside at least two other shards: money goes there from each of these, and back.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u16).range(0..=4), conflicts_with = "market")]
    pub(crate) markets: u16,
    /// How many validators.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=128))]
    pub(crate) validators: u16,
    /// Stop after this many seconds, and not before all turns; without it, on Ctrl-C, or with several shards after the last turn.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) seconds: Option<u64>,
    /// Where to put keys, configurations and stores; kept afterwards. Without it, a temporary directory.
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Transfers a second to offer; 0 for none. With several shards: to each, a tenth as many, rounded up, to its neighbour, and
    /// atomic transactions besides.
    #[arg(long, value_name = "TPS", default_value_t = 200)]
    pub(crate) load: u64,
    /// How many accounts to fund.
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(2..))]
    pub(crate) accounts: u16,
    /// Rounds of a wave: 5 keeps going against every scheduler, 4 is faster.
    #[arg(long = "w", default_value_t = 5, value_parser = clap::value_parser!(u8).range(4..=5))]
    pub(crate) wave: u8,
    /// Least time between a validator's blocks under load, from 0 to 100, as `pacing.busy_interval_ms` of its configuration. More leaves
    /// more of this machine to other things, and payments take longer.
    #[arg(long, value_name = "MS", default_value_t = PacingConfig::default().busy_interval_ms, value_parser = clap::value_parser!(u64).range(..=PacingConfig::default().idle_interval_ms))]
    busy_interval_ms: u64,
    /// Keep the temporary directory.
    #[arg(long)]
    pub(crate) keep: bool,
    /// Let each chain's committee change so many times while it runs: each time one member leaves and another joins.
    /// Without it, 2 times with several shards, else never.
    #[arg(long, value_name = "N", conflicts_with_all = ["init_only", "market"])]
    turns: Option<u32>,
    /// Let the beacon of several shards issue so many epoch records, without anybody joining or leaving; in place of --turns.
    #[arg(long, value_name = "N", conflicts_with_all = ["turns", "init_only"], value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) epochs: Option<u64>,
    /// With several shards: how many heights after an epoch's record the beacon draws the next committees. At least 60. Without it 300,
    /// or 60 where a shard is to be lost. A height takes about a tenth of a second.
    #[arg(long, value_name = "HEIGHTS", conflicts_with_all = ["market", "hosts"], value_parser = clap::value_parser!(u64).range(60..=1_000_000_000))]
    pub(crate) epoch_length: Option<u64>,
    /// Lose all validators but one of this shard for good, with their keys, and wait until it goes on with another committee; not one of
    /// --markets. With --market --venue the market is shard 1, and is lost first of all, with trades that were certified.
    #[arg(long, value_name = "SHARD", conflicts_with_all = ["turns", "init_only", "rules"], value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) lose: Option<u16>,
    /// Begin under these rules: to try an upgrade, for the first turn brings the newest. Several shards stay under them, and all turns are
    /// made by hand under the first ones.
    #[arg(long, value_name = "N", conflicts_with_all = ["market", "markets"], value_parser = clap::value_parser!(u16).range(1..=i64::from(RulesNumber::NEWEST.0)))]
    rules: Option<u16>,
    /// Only write keys, genesis and configurations into --data-dir; start no validator.
    #[arg(long, requires = "data_dir")]
    pub(crate) init_only: bool,
    /// Lay the network out for validators on these hosts, one on each: names or IP addresses, with commas between them. All
    /// listen on the usual ports.
    #[arg(long, value_name = "HOST,...", requires = "init_only", conflicts_with_all = ["validators", "markets", "shards"])]
    pub(crate) hosts: Option<Hosts>,
    /// Run a synthetic market of derivatives instead of transfers, through a crash by 30 %; for a minute unless --seconds says otherwise (a few seconds are too few).
    #[arg(long, conflicts_with_all = ["init_only", "load", "accounts", "shards"])]
    pub(crate) market: bool,
    /// Run a venue on the market instead, with makers and takers who trade there through such a crash, while it is killed once;
    /// for 40 seconds unless --seconds says otherwise.
    // clap waives `requires` for whatever conflicts with what is required, so those of `market` stand here too.
    #[arg(long, requires = "market", conflicts_with_all = [
        "seed", "svg", "log", "epochs", "init_only", "load", "accounts", "shards", "markets", "turns", "epoch_length", "rules",
    ])]
    pub(crate) venue: bool,
    /// Prices, people and what they want follow from it.
    #[arg(long, value_name = "N", default_value_t = 1, requires = "market")]
    pub(crate) seed: u64,
    /// Draws the market over time into this file.
    #[arg(long, value_name = "FILE", requires = "market")]
    pub(crate) svg: Option<PathBuf>,
    /// Writes what the market was asked to do, for `settle replay`.
    #[arg(long, value_name = "LOG", requires = "market")]
    pub(crate) log: Option<PathBuf>,
}

impl DevnetArgs {
    /// A committee that transfers money.
    pub(crate) fn plan(&self) -> Plan {
        let rules = self.rules.map_or(RulesNumber::NEWEST, RulesNumber);
        // Of several shards only the beacon's key is sure to stay.
        let may_have_rounds = !self.is_network() && rules != RulesNumber::FIRST;
        Plan {
            rules,
            validators: self.hosts.as_ref().map_or(self.validators, Hosts::count),
            wave: self.wave,
            execution: Execution::Ledger,
            accounts: self.accounts,
            transfer_fee: TRANSFER_FEE,
            config: self.config(),
            market: None,
            rounds: may_have_rounds.then(rounds_from_now),
            has_http: rules != RulesNumber::FIRST,
        }
    }

    /// What all validators have in their configurations.
    pub(crate) fn config(&self) -> Config {
        let mut config = Config::default();
        config.pacing.busy_interval_ms = self.busy_interval_ms;
        config
    }

    /// Whether there are several chains, and a beacon.
    pub(crate) const fn is_network(&self) -> bool {
        let has_epochs = self.epochs.is_some() || self.epoch_length.is_some();
        self.shards > 1 || self.markets > 0 || has_epochs || self.lose.is_some()
    }

    /// How often each committee is to turn.
    pub(crate) fn turns(&self) -> u32 {
        let several = self.is_network() && !self.init_only;
        let by_themselves = self.epochs.is_some() || self.lose.is_some();
        self.turns
            .unwrap_or(if several && !by_themselves { 2 } else { 0 })
    }

    /// Whether a devnet of several shards, whose turns are over, has run long enough.
    pub(crate) fn is_over(&self, elapsed: Duration) -> bool {
        match self.seconds {
            Some(seconds) => elapsed.as_secs() >= seconds,
            None => self.turns() > 0 || self.epochs.is_some() || self.lose.is_some(),
        }
    }
}
