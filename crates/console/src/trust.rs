//! Whose word is taken for the group key.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_files::genesis_file;
use quorate_light::{LightError, TrustedBeacon, TrustedKey, VerifiedHeader};
use quorate_rpc::common::v1::ServiceInfo;
use quorate_rpc::types::v1::Certificate;
use quorate_sync::Root;
use quorate_types::{ChainId, Encode, Epoch, EpochProof, Genesis, ShardId, ThresholdKey};

use crate::chain_key::ChainKey;
use crate::client::{Client, array};
use crate::failure::{Failure, Kind, OrFail};

/// Whose word a key is that stands in no file.
pub const GIVEN: &str = "the command line";

/// A key to verify with, and where it came from.
pub struct Trust {
    /// Verifies certificates of the chain.
    pub key: ChainKey,
    /// The key that the chain's committees have, unless the network's beacon gives them fresh ones.
    pub group_key: ThresholdKey,
    /// What proves which committee sits.
    pub root: Root,
    /// For people: whose word was taken.
    pub source: String,
    /// The chains of its network, where a genesis names one.
    network: Vec<(ChainId, ShardId)>,
}

impl Trust {
    /// The genesis file's key if one was given, else the key that the endpoint states.
    pub async fn establish(genesis: Option<&Path>, client: &Client) -> Result<Self, Failure> {
        Ok(Self::with_genesis(genesis, client).await?.0)
    }

    /// As [`Trust::establish`], and what the file has: a pipe can be read only once.
    pub async fn with_genesis(
        path: Option<&Path>,
        client: &Client,
    ) -> Result<(Self, Option<Genesis>), Failure> {
        let Some(path) = path else {
            return Ok((Self::from_info(&client.info().await?)?, None));
        };
        let genesis = genesis_file::read(path).or_fail(Kind::File)?;
        let source = format!("the genesis file {}", path.display());
        Ok((Self::from_genesis(&genesis, source)?, Some(genesis)))
    }

    /// The key of a genesis that `source` names.
    pub fn from_genesis(genesis: &Genesis, source: String) -> Result<Self, Failure> {
        let (chain, key) = (genesis.chain_id(), genesis.group_key);
        let trust = Self::new(chain, genesis.shard, genesis.epoch, key, source)?;
        Ok(Self {
            root: Root::of(genesis),
            ..trust.vouched_in(genesis)?
        })
    }

    /// The key of any shard of a genesis file's network, or of its own chain.
    pub fn of_shard(path: &Path, shard: ShardId) -> Result<Self, Failure> {
        let genesis = genesis_file::read(path).or_fail(Kind::File)?;
        Self::of_shard_in(&genesis, path, shard)
    }

    /// The same where the file has been read: a pipe can be only once.
    pub fn of_shard_in(genesis: &Genesis, path: &Path, shard: ShardId) -> Result<Self, Failure> {
        let source = format!("the genesis file {}", path.display());
        if genesis.shard == shard {
            return Self::from_genesis(genesis, source);
        }
        let network = genesis.network.as_ref();
        let facts =
            network.and_then(|network| Some((network.chain_of(shard), network.shard(shard)?)));
        let (chain, facts) = facts
            .ok_or_else(|| anyhow!("{} names no shard {shard}", path.display()))
            .or_fail(Kind::File)?;
        Self::new(chain, shard, facts.epoch, facts.group_key, source)?.vouched_in(genesis)
    }

    /// A beacon's key: for its own chain, and for whatever comes with its word.
    pub fn of_beacon(beacon: TrustedBeacon, source: String) -> Result<Self, Failure> {
        let (shard, key) = (ShardId::BEACON, *beacon.group_key().encoded());
        let trust = Self::new(
            beacon.network().of_shard(shard),
            shard,
            Epoch(0),
            key,
            source,
        )?;
        Ok(Self {
            key: trust.key.vouched_by(beacon),
            ..trust
        })
    }

    /// The key of the shard that a beacon's word is for, and those that the beacon gives it later.
    pub fn of_word(
        beacon: TrustedBeacon,
        word: &EpochProof,
        source: String,
    ) -> Result<Self, Failure> {
        let key = beacon.verify_key(&word.to_bytes());
        let key = key.context("the beacon's word for the key does not verify: it is forged or damaged, or not of this beacon and network");
        let key = key.or_fail(Kind::Unverified)?;
        // Like a genesis' key it may be handed on, and later certificates then come with no word.
        let group_key = *key.group_key().encoded();
        let trust = Self::new(key.chain(), key.shard(), key.epoch(), group_key, source)?;
        Ok(Self {
            key: trust.key.vouched_by(beacon),
            ..trust
        })
    }

    /// The same, with the beacon of a genesis' network to vouch for fresh keys.
    pub fn vouched_in(self, genesis: &Genesis) -> Result<Self, Failure> {
        let key = self.key.vouched_in(genesis).or_fail(Kind::File)?;
        let network = genesis.network.iter().flat_map(|network| {
            let shards = network.numbers().chain([ShardId::BEACON]);
            shards.map(|shard| (network.chain_of(shard), shard))
        });
        Ok(Self {
            key,
            network: network.collect(),
            ..self
        })
    }

    fn from_info(info: &ServiceInfo) -> Result<Self, Failure> {
        let chain = array(&info.chain_id, "chain id").or_fail(Kind::Endpoint)?;
        let key = match &info.first_group_public_key {
            first if first.is_empty() => &info.group_public_key,
            first => first,
        };
        let key = array(key, "group key").or_fail(Kind::Endpoint)?;
        let trust = Self::new(
            ChainId(chain),
            ShardId(info.shard.unwrap_or_default()),
            // Since when nobody says.
            Epoch(0),
            ThresholdKey(key),
            "the endpoint itself (pin the key with --genesis FILE)".into(),
        )?;
        Ok(Self {
            key: trust.key.stated(),
            root: trust.root.stated(),
            ..trust
        })
    }

    /// The key that `source` states for a chain from an epoch on.
    pub fn new(
        chain: ChainId,
        shard: ShardId,
        epoch: Epoch,
        group_key: ThresholdKey,
        source: String,
    ) -> Result<Self, Failure> {
        let key = TrustedKey::new(chain, shard, epoch, &group_key).or_fail(Kind::Unverified)?;
        Ok(Self {
            key: ChainKey::one(key),
            root: Root::pinned(chain, shard, group_key),
            group_key,
            source,
            network: Vec::new(),
        })
    }

    /// Verifies the certificate of an answer.
    pub fn verify(&self, certificate: Option<&Certificate>) -> Result<VerifiedHeader, Failure> {
        let certificate = certificate.ok_or_else(|| {
            let error =
                anyhow!("the answer has no certificate: nothing is certified yet, try again later");
            Failure::new(Kind::Unverified, error)
        })?;
        let verified = self.key.verify(certificate);
        verified.map_err(|error| self.unverified(error))
    }

    /// As [`Trust::verify`], for what is to hold of this very chain: a beacon's key verifies the certificates of its shards too.
    pub fn verify_own(&self, certificate: Option<&Certificate>) -> Result<VerifiedHeader, Failure> {
        let header = self.verify(certificate)?;
        self.require_own(header.header().chain)?;
        Ok(header)
    }

    /// Requires that an answer is of this very chain.
    pub(crate) fn require_own(&self, found: ChainId) -> Result<(), Failure> {
        let expected = self.key.chain();
        if found != expected {
            return Err(self.unverified(LightError::WrongChain { expected, found }));
        }
        Ok(())
    }

    /// The failure for a certificate that does not verify, which after a mix-up says whose word the key is.
    fn unverified(&self, error: LightError) -> Failure {
        if let Some([own, other]) = self.other_shard(&error) {
            let error = anyhow!(
                "the endpoint answers for {other} of this network, and {} is for {own}: give the genesis file of {other}, or an \
                 endpoint of {own}",
                self.source
            );
            return Failure::new(Kind::Unverified, error);
        }
        let is_other_chain = matches!(error, LightError::WrongChain { .. });
        let failure = unverified("certificate", error);
        if !is_other_chain {
            return failure;
        }
        failure.advise(format!(
            "The key is that of {}. Are both of the chain that you mean? $QUORATE_GENESIS or $QUORATE_ENDPOINT may be left from another one.",
            self.source
        ))
    }

    /// For people: the key's chain and the header's, if it has failed because that is another one of the same network.
    pub fn other_shard(&self, error: &LightError) -> Option<[String; 2]> {
        let LightError::WrongChain { found, .. } = error else {
            return None;
        };
        let (_, other) = self.network.iter().find(|(chain, _)| chain == found)?;
        Some([self.key.shard(), *other].map(chain_name))
    }

    /// The shards of its network, without the beacon. None are known without a genesis.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> {
        let chains = self.network.iter().map(|(_, shard)| *shard);
        chains.filter(|shard| *shard != ShardId::BEACON)
    }

    /// For people: why the key of a certificate is believed, which came with a beacon's word for it or without.
    pub fn whose_key(&self, is_vouched: bool) -> String {
        let source = &self.source;
        if is_vouched && self.key.beacon().is_some() {
            format!(
                "the beacon vouches for the group key, and the beacon's key is that of {source}"
            )
        } else {
            format!("the group key is that of {source}")
        }
    }
}

/// For people: a chain of a network.
#[must_use]
pub fn chain_name(shard: ShardId) -> String {
    match shard {
        ShardId::BEACON => "the beacon".to_owned(),
        shard => format!("shard {shard}"),
    }
}

/// The failure for something that does not verify. What is of another chain is more often a mix-up than a lie.
pub fn unverified(what: &str, error: LightError) -> Failure {
    let verdict = match error {
        LightError::WrongChain { .. } | LightError::WrongNetwork { .. } => {
            "endpoint and key are of different chains"
        }
        _ => "do not trust this endpoint",
    };
    let error = anyhow!(error).context(format!("the {what} does not verify: {verdict}"));
    Failure::new(Kind::Unverified, error)
}
