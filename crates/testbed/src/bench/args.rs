//! The command line of `quorate bench`.

pub(super) mod latency;

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::compare::row::Row;
use super::flood::source::Style;
use latency::BenchLatencyArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    /// What a key ceremony costs one member: in this process, without a network.
    Ceremony(BenchCeremonyArgs),
    /// Moves money while validators are killed, frozen and cut off, then audits every acknowledged transfer.
    Bank(BenchBankArgs),
    /// Keeps a committee under load for long and shows what its memory and its disk do.
    Soak(BenchSoakArgs),
    /// Lets a member miss everything, and shows how long it takes to be back under load.
    Sync(BenchSyncArgs),
    /// Has one member, and then clients, flood the others, and shows what that costs them.
    Flood(BenchFloodArgs),
    /// How long transactions take in committees on a wide-area network, in simulated time.
    Latency(BenchLatencyArgs),
    /// Whether this program is faster or slower than another version of it: both in turns, under the same loads.
    Compare(BenchCompareArgs),
}

#[derive(Debug, Args)]
pub(crate) struct BenchCompareArgs {
    /// The other `quorate`, from 0.1.0 on; built as this one is.
    pub(crate) binary: PathBuf,
    /// How often each of the two is measured.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) pairs: u16,
    /// What to measure.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = Row::ALL)]
    pub(crate) rows: Vec<Row>,
    /// Transactions a second to offer where a committee should keep up.
    #[arg(long, value_name = "TPS", default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) load: u64,
    /// Transactions a second to offer where it should not.
    #[arg(long, value_name = "TPS", default_value_t = 300_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) overload: u64,
    /// Signed transfers a second to offer where it should not.
    #[arg(long, value_name = "TPS", default_value_t = 30_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) transfers_overload: u64,
    /// Rounds of a wave.
    #[arg(long = "w", default_value_t = 5, value_parser = clap::value_parser!(u8).range(4..=5))]
    pub(crate) wave: u8,
    /// How long each measurement lasts.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
    /// How long to wait under load before it.
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(..=3600))]
    pub(crate) warmup: u64,
}

#[derive(Debug, Args)]
pub(crate) struct BenchFloodArgs {
    /// How many validators; the last is the one that floods.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=16))]
    pub(crate) validators: u16,
    /// Opaque transactions of 512 bytes a second to offer in every window.
    #[arg(long, value_name = "TPS", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) load: u64,
    /// As many more that flooding clients offer in the last window.
    #[arg(long, value_name = "TPS", default_value_t = 50_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) client_flood: u64,
    /// Transactions that a validator's pool holds.
    #[arg(long, value_name = "N", default_value_t = 5_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) pool: u64,
    /// How long each window lasts.
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
}

#[derive(Debug, Args)]
pub(crate) struct BenchSoakArgs {
    /// How many validators.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=16))]
    pub(crate) validators: u16,
    /// Transactions a second to offer: signed transfers, unless --opaque.
    #[arg(long, value_name = "TPS", default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) load: u64,
    /// Order opaque payloads of 512 bytes, and show how many bytes the log takes for each of theirs.
    #[arg(long)]
    pub(crate) opaque: bool,
    /// Accounts that transfers are between.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(2..))]
    pub(crate) accounts: u16,
    /// How long.
    #[arg(long, default_value_t = 3_600, value_parser = clap::value_parser!(u64).range(1..=604_800))]
    pub(crate) seconds: u64,
    /// Seconds between two samples.
    #[arg(long, value_name = "SECONDS", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub(crate) every: u64,
    /// Heights that keep their receipts; 0 keeps all. Far fewer than validators keep by default, so that a run of minutes
    /// shows what days would.
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    pub(crate) receipt_heights: u64,
    /// Rounds of blocks that the log keeps; 0 keeps all.
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    pub(crate) log_rounds: u64,
    /// Has the last member flood the others all the time; what is shown is theirs.
    #[arg(long, value_name = "STYLE")]
    pub(crate) flood: Option<Style>,
    /// Draws memory and disk over time into this file.
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct BenchSyncArgs {
    /// How many validators; the last is the one that missed everything.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=16))]
    pub(crate) validators: u16,
    /// Signed transfers a second to offer to the others, before and meanwhile.
    #[arg(long, value_name = "TPS", default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) load: u64,
    /// Accounts that transfers are between.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(4..))]
    pub(crate) accounts: u16,
    /// Heights that it misses at least: it comes back some seconds after the others certified so many.
    #[arg(long, value_name = "HEIGHTS", default_value_t = 2_000, value_parser = clap::value_parser!(u64).range(512..))]
    pub(crate) behind: u64,
}

#[derive(Debug, Args)]
pub(crate) struct BenchBankArgs {
    /// How many validators.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=16))]
    pub(crate) validators: u16,
    /// Clients for each validator, each with one transfer at a time.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) clients: u16,
    /// How long faults go on.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(crate) seconds: u64,
    /// Mean time between two faults.
    #[arg(long, value_name = "MS", default_value_t = 2_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) fault_interval_ms: u64,
    /// Faults and transfers are drawn from it; what they meet is up to the machine.
    #[arg(long, default_value_t = 0)]
    pub(crate) seed: u64,
    /// Keep the validators' directories.
    #[arg(long)]
    pub(crate) keep: bool,
}

#[derive(Debug, Args)]
pub(crate) struct BenchCeremonyArgs {
    /// How many members; several sizes are measured one after another.
    #[arg(
        long,
        value_delimiter = ',',
        default_values_t = [4, 16, 64, 128],
        value_parser = clap::value_parser!(u16).range(4..=128)
    )]
    pub(crate) members: Vec<u16>,
    /// An existing directory; the transcripts are written there, as transcript-N.bin.
    #[arg(long, value_name = "DIR")]
    pub(crate) transcripts: Option<PathBuf>,
}

/// What to measure.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchArgs {
    #[command(subcommand)]
    pub(crate) command: Option<BenchCommand>,
    /// How many validators.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u16).range(4..=128))]
    pub(crate) validators: u16,
    /// Bytes of one opaque transaction.
    #[arg(long, default_value_t = 512, value_parser = clap::value_parser!(u32).range(16..=16_384))]
    pub(crate) transaction_bytes: u32,
    /// Order opaque payloads instead of executing signed transfers.
    #[arg(long)]
    pub(crate) opaque: bool,
    /// Transactions a second to offer, or `max` to look for the most that is still committed.
    #[arg(long, value_name = "TPS|max", default_value = "10000", value_parser = load)]
    pub(crate) load: Load,
    /// How long to measure.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
    /// How long to wait under load before measuring.
    #[arg(long, value_name = "SECONDS", default_value_t = 5)]
    pub(crate) warmup: u64,
    /// Rounds of a wave.
    #[arg(long = "w", default_value_t = 5, value_parser = clap::value_parser!(u8).range(4..=5))]
    pub(crate) wave: u8,
    /// Accounts that transfers are between.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(2..))]
    pub(crate) accounts: u16,
    /// Connections to each validator.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) connections: u16,
    /// Also show where blocks wait, from a client to the certificate. That slows validators down a little.
    #[arg(long)]
    pub(crate) trace: bool,
    /// After a refusal a connection sends nothing for as long as the validator advises; what falls due meanwhile counts as not sent in time.
    #[arg(long)]
    pub(crate) heed_advice: bool,
}

/// What a benchmark offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Load {
    /// So many transactions a second.
    Rate(u64),
    /// Whatever turns out to be the most.
    Max,
}

fn load(text: &str) -> Result<Load, String> {
    if text == "max" {
        return Ok(Load::Max);
    }
    match text.parse() {
        Ok(rate) if rate > 0 => Ok(Load::Rate(rate)),
        _ => Err("give a number of transactions a second, or `max`".into()),
    }
}
