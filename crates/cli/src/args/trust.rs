//! How commands are told whom to trust.

use std::path::PathBuf;

use clap::Args;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::parse::{chain_id, threshold_key};
use quorate_light::TrustedBeacon;
use quorate_types::{ChainId, ThresholdKey};

#[derive(Clone, Debug, Args)]
pub(crate) struct TrustArgs {
    /// The genesis file, whose group key is trusted. Without it the endpoint's own word is taken for the key.
    #[arg(long, value_name = "FILE", env = "QUORATE_GENESIS")]
    pub(crate) genesis: Option<PathBuf>,
}

/// For whoever has pinned a beacon, and has no genesis file.
#[derive(Debug, Default, Args)]
pub(crate) struct BeaconKeyArgs {
    /// A beacon's group key, which is then trusted and no genesis file: 192 hexadecimal digits. `genesis show --pin` prints it.
    #[arg(long, value_name = "KEY", value_parser = threshold_key, requires = "chain")]
    beacon_key: Option<ThresholdKey>,
    /// The id of that beacon's network: 64 hexadecimal digits.
    #[arg(long, value_name = "ID", value_parser = chain_id, requires = "beacon_key")]
    chain: Option<ChainId>,
}

impl BeaconKeyArgs {
    /// The beacon, if one is given.
    pub(crate) fn trusted(&self) -> Result<Option<TrustedBeacon>, Failure> {
        let given = self.chain.zip(self.beacon_key);
        let beacon = given.map(|(network, key)| TrustedBeacon::new(network, &key));
        beacon.transpose().or_fail(Kind::Usage)
    }
}
