//! Under which key a `.proof` file is verified, or what is like one.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use clap::Args;
use quorate_files::genesis_file;
use quorate_light::{LightError, TrustedBeacon, TrustedKey, VerifiedBundle};
use quorate_types::{
    ChainId, Claim, Epoch, EpochProof, Execution, Genesis, KeySource, ProofBundle, ShardId,
    ThresholdKey,
};

use crate::beacon::BeaconState;
use crate::client::Client;
use crate::failure::{Failure, Kind, OrFail};
use crate::parse::{chain_id, threshold_key};
use crate::shards::Shards;
use crate::tell;
use crate::trust::{GIVEN, Trust, chain_name};

/// Variable that names the genesis file, unless a key is given otherwise.
pub const GENESIS: &str = "QUORATE_GENESIS";

/// The key to verify with.
#[derive(Debug, Args)]
pub struct KeyArgs {
    /// The genesis file whose group key is trusted. Without this and the others: $QUORATE_GENESIS.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["chain", "group_key", "beacon_key"])]
    pub genesis: Option<PathBuf>,
    /// The chain's id, 64 hexadecimal digits, to go with one of the keys: with a beacon's key, the network's id.
    #[arg(long, value_name = "ID", value_parser = chain_id)]
    pub chain: Option<ChainId>,
    /// The committee's group key: 192 hexadecimal digits.
    #[arg(long, value_name = "KEY", value_parser = threshold_key, requires = "chain")]
    pub group_key: Option<ThresholdKey>,
    /// A beacon's group key, for files that start from one.
    #[arg(long, value_name = "KEY", value_parser = threshold_key, requires = "chain", conflicts_with = "group_key")]
    pub beacon_key: Option<ThresholdKey>,
}

impl KeyArgs {
    /// What verifies later certificates of the shard of a bundle that verifies.
    ///
    /// # Errors
    /// [`Failure`].
    pub fn trust(&self, bundle: &ProofBundle) -> Result<Trust, Failure> {
        let (shard, _) = bundle.key.place();
        let genesis = self.genesis_file();
        match (self.chain, &self.beacon_key, &bundle.key, genesis) {
            (Some(network), Some(key), KeySource::Beacon(word), _) => {
                let beacon = TrustedBeacon::new(network, key).or_fail(Kind::Usage)?;
                Trust::of_word(beacon, word, GIVEN.into())
            }
            (None, _, _, Some(path)) => Trust::of_shard(&path, shard),
            _ => {
                let error = anyhow!("later certificates need --genesis FILE or --beacon-key KEY");
                Err(Failure::new(Kind::Usage, error))
            }
        }
    }

    /// The genesis file that is given, or that the environment names.
    fn genesis_file(&self) -> Option<PathBuf> {
        let variable = || std::env::var_os(GENESIS).filter(|value| !value.is_empty());
        let given = self.genesis.clone();
        given.or_else(|| variable().map(PathBuf::from))
    }
}

/// What a key says of a bundle.
pub struct Verdict {
    /// What it proves, or why it proves nothing.
    pub verified: Result<VerifiedBundle, LightError>,
    /// For people: whose word the key is.
    pub source: String,
    /// Whether its chain is known to be of a network with a beacon.
    pub has_beacon: bool,
    /// The shard whose genesis file was given, which has the keys of all others too.
    meant: Option<ShardId>,
}

impl Verdict {
    /// What a chain's key says.
    #[must_use]
    pub fn under(trust: Trust, bytes: &[u8]) -> Self {
        Self {
            verified: trust.key.verify_bundle(bytes),
            has_beacon: trust.key.beacon().is_some(),
            source: trust.source,
            meant: None,
        }
    }

    /// The same, after a warning if it proves something of another shard: there a funded account is missing.
    #[must_use]
    pub fn warned(self) -> Self {
        if let (Ok(verified), Some(meant)) = (&self.verified, self.meant)
            && let found = verified.head().head().shard
            && found != meant
        {
            let (found, source) = (chain_name(found), &self.source);
            tell!("warning: this is proved of {found}, and {source} is that of shard {meant}");
        }
        self
    }
}

/// Verifies a bundle under whichever key was given.
///
/// # Errors
/// [`Failure`].
pub fn verify(bytes: &[u8], bundle: &ProofBundle, args: &KeyArgs) -> Result<Verdict, Failure> {
    let (shard, _) = bundle.key.place();
    let genesis = args.genesis_file();
    let given = |verified| Verdict {
        verified,
        source: GIVEN.into(),
        has_beacon: args.beacon_key.is_some(),
        meant: None,
    };
    match (args.chain, &args.beacon_key, &args.group_key, genesis) {
        (Some(chain), Some(key), _, _) => {
            let beacon = TrustedBeacon::new(chain, key).or_fail(Kind::Usage)?;
            if matches!(bundle.key, KeySource::Pinned { .. }) {
                let error = anyhow!(
                    "the file starts from its committee's key, and is not verified: give --genesis FILE in place of --beacon-key and --chain"
                );
                let mut advice = "Without --losses and --anchor, --group-key KEY with the chain's id as --chain will do too.".to_owned();
                if shard != ShardId::BEACON {
                    advice += " A shard's file starts from the beacon's key if it is made with --beacon URL.";
                }
                return Err(Failure::new(Kind::Unverified, error).advise(advice));
            }
            Ok(given(beacon.verify_bundle(bytes)))
        }
        (Some(chain), None, Some(key), _) => {
            // Whoever pins a key without a genesis file knows the chain and nothing of shards and epochs.
            let key = TrustedKey::new(chain, shard, Epoch(0), key).or_fail(Kind::Usage)?;
            if matches!(bundle.key, KeySource::Beacon(_)) {
                let error = anyhow!(
                    "the file starts from a beacon's key, and is not verified: give --genesis FILE, or --beacon-key KEY with the network's id as --chain"
                );
                return Err(Failure::new(Kind::Unverified, error));
            }
            Ok(given(key.verify_bundle(bytes)))
        }
        (None, _, _, Some(path)) => verify_under(&path, bytes),
        _ => {
            let error = anyhow!(
                "give the key to trust: --genesis FILE, or --chain ID with --group-key KEY or --beacon-key KEY"
            );
            Err(Failure::new(Kind::Usage, error))
        }
    }
}

/// What a genesis file says of a proof: under the key of any shard of its network, or of the beacon.
///
/// # Errors
/// [`Failure`].
pub fn verify_under(path: &Path, bytes: &[u8]) -> Result<Verdict, Failure> {
    let genesis = genesis_file::read(path).or_fail(Kind::File)?;
    let source = format!("the genesis file {}", path.display());
    let bundle = ProofBundle::from_file(bytes).or_fail(Kind::File)?;
    let (shard, _) = bundle.key.place();
    if !has_accounts(&genesis, shard) && matches!(bundle.claim, Claim::NoAccount { .. }) {
        let error =
            anyhow!("this chain keeps its accounts elsewhere: that one is missing says nothing");
        return Err(Failure::new(Kind::Unverified, error));
    }
    let Some(network) = &genesis.network else {
        let trust = Trust::from_genesis(&genesis, source)?;
        return Ok(Verdict::under(trust, bytes));
    };
    let verified = match (&bundle.key, &network.beacon) {
        (KeySource::Beacon(_), Some(beacon)) => {
            let beacon = TrustedBeacon::new(network.id(), &beacon.group_key);
            beacon.or_fail(Kind::File)?.verify_bundle(bytes)
        }
        _ => {
            let shards = Shards::of(&genesis).or_fail(Kind::File)?;
            shards.key(shard)?.verify_bundle(bytes)
        }
    };
    Ok(Verdict {
        verified,
        source,
        has_beacon: network.beacon.is_some(),
        meant: (genesis.shard != ShardId::BEACON).then_some(genesis.shard),
    })
}

/// What takes the place of a proof's key for whoever holds the beacon's.
///
/// # Errors
/// [`Failure`].
pub async fn vouched(
    beacon: &str,
    key: &TrustedBeacon,
    bundle: &ProofBundle,
) -> Result<KeySource, Failure> {
    let client = Client::connect_by(beacon, "--beacon URL").await?;
    let state = BeaconState::ask_under(&client, key).await?;
    let (shard, epoch) = bundle.key.place();
    let proof = EpochProof::new(state.record.record(), &state.certificate, shard)
        .with_context(|| format!("the beacon has no record of shard {shard}"))
        .or_fail(Kind::Endpoint)?;
    let recorded = proof.key.key.epoch;
    if recorded != epoch {
        let who_is_late = match recorded < epoch {
            true => "the beacon has the next record",
            false => "the shard has gone over (a state that was exported must be exported anew)",
        };
        let error = anyhow!(
            "the committee of shard {shard} is that of epoch {epoch}, and the beacon has recorded epoch {recorded}: try again when {who_is_late}"
        );
        let advice = "If that lasts, the shard may be lost, or of another network. With --genesis and no --beacon the file is written now, \
                      but may be void: `verify --anchor` tells.";
        return Err(Failure::new(Kind::Endpoint, error).advise(advice.to_owned()));
    }
    Ok(KeySource::Beacon(Box::new(proof)))
}

/// Whether a chain keeps accounts where proofs of accounts look. Markets and beacons do not: there every account is missing.
#[must_use]
pub fn has_accounts(genesis: &Genesis, shard: ShardId) -> bool {
    match &genesis.network {
        None => genesis.execution == Execution::Ledger,
        Some(network) => shard != ShardId::BEACON && network.markets().all(|it| it != shard),
    }
}
