//! Arguments of `quorate certificate`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_console::losses::LossArgs;
use quorate_types::{Height, ThresholdKey};

use super::parse::{certified_height, height, threshold_key};
use super::trust::{BeaconKeyArgs, TrustArgs};

#[derive(Debug, Subcommand)]
pub(crate) enum CertificateCommand {
    /// Fetches a certificate, verifies it, and prints what any BLS library needs to verify it.
    Show {
        /// The height; without it, the highest certified one.
        #[arg(long, value_parser = height)]
        height: Option<Height>,
        #[command(flatten)]
        trust: TrustArgs,
    },
    /// Prints a line for each height as it becomes final, verified and without gaps; with --json each is a whole certificate.
    Follow(FollowArgs),
    /// Verifies what `certificate show --json` printed; needs no network without --losses and --anchor.
    Verify {
        /// The JSON.
        file: PathBuf,
        /// The group key to trust: 192 hexadecimal digits.
        #[arg(long, value_name = "KEY", value_parser = threshold_key, conflicts_with_all = ["beacon_key", "chain"])]
        group_key: Option<ThresholdKey>,
        /// The genesis file whose group key is trusted. This, --group-key or --beacon-key is needed.
        #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
        genesis: Option<PathBuf>,
        #[command(flatten)]
        beacon_key: Box<BeaconKeyArgs>,
        #[command(flatten)]
        losses: LossArgs,
    },
    /// Shows the beacon at --endpoint two certificates of a shard that exclude each other, which stops that shard for good.
    /// Of a chain that no beacon can stop it says, offline, whether they do: then the exit code is 6.
    Report {
        /// What `certificate show --json` printed.
        first: PathBuf,
        /// The same of another header of that height, or of one above the last of that term.
        second: PathBuf,
        /// Any genesis file of the network.
        #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
        genesis: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct FollowArgs {
    /// The first height, from 1 to one above the newest; without it, the next one that is certified.
    #[arg(long, value_name = "HEIGHT", group = "start", value_parser = certified_height)]
    pub(crate) from: Option<Height>,
    /// Go on where an earlier run has ended: the file has its last line of --json. Tells if a loss has made that height void (exit
    /// code 23), or the next one does not follow it (6).
    #[arg(long, value_name = "FILE", group = "start")]
    pub(crate) after: Option<PathBuf>,
    /// The last height, with --from or --after; without it, this goes on until Ctrl-C.
    #[arg(long, value_name = "HEIGHT", requires = "start", value_parser = certified_height)]
    pub(crate) to: Option<Height>,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
}
