//! How commands are told whom to trust.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use quorate_console::bundle::GENESIS;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::parse::{chain_id, threshold_key};
use quorate_light::TrustedBeacon;
use quorate_types::{ChainId, ThresholdKey};

#[derive(Clone, Debug, Args)]
pub(crate) struct TrustArgs {
    /// The genesis file, whose group key is trusted. With no key given, the endpoint's own word is taken for it.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: Option<PathBuf>,
}

/// For whoever has pinned a beacon, and has no genesis file.
#[derive(Debug, Default, Args)]
pub(crate) struct BeaconKeyArgs {
    /// In place of --genesis: the beacon's group key, 192 hexadecimal digits, as `genesis show --pin` prints it.
    #[arg(long, value_name = "KEY", value_parser = threshold_key, requires = "chain")]
    beacon_key: Option<ThresholdKey>,
    /// The id of that beacon's network: 64 hexadecimal digits.
    #[arg(long, value_name = "ID", value_parser = chain_id, requires = "beacon_key")]
    chain: Option<ChainId>,
}

impl BeaconKeyArgs {
    /// The beacon, if one is given. It counts before a `genesis` file that the environment names, and excludes any other.
    pub(crate) fn trusted(&self, genesis: Option<&Path>) -> Result<Option<TrustedBeacon>, Failure> {
        let given = self.chain.zip(self.beacon_key);
        // The parser's own conflicts would hold for the variable too.
        let variable = std::env::var_os(GENESIS).map(PathBuf::from);
        if given.is_some() && genesis.is_some() && genesis != variable.as_deref() {
            let error =
                anyhow!("give --genesis FILE, or --beacon-key KEY with --chain ID, and not both");
            return Err(Failure::new(Kind::Usage, error));
        }
        let beacon = given.map(|(network, key)| TrustedBeacon::new(network, &key));
        beacon.transpose().or_fail(Kind::Usage)
    }

    /// A slip in either flag looks like an endpoint that lies.
    pub(crate) fn doubted(&self, failure: Failure) -> Failure {
        if self.beacon_key.is_none() || failure.kind() != Kind::Unverified {
            return failure;
        }
        let advice =
            "First compare --beacon-key and --chain with what `quorate genesis show --pin` prints.";
        failure.advise(advice.to_owned())
    }
}
