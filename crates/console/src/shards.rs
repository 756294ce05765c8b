//! Which shards a network has, what their certificates verify under, and where they can be asked.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use quorate_files::genesis_file;
use quorate_light::{LightError, TrustedKey};
use quorate_types::{Genesis, Network, ShardId};

use crate::chain_key::ChainKey;
use crate::client::Client;
use crate::failure::{Failure, Kind, OrFail};
use crate::trust::{chain_name, unverified};

/// Where each shard can be asked.
pub type Endpoints = BTreeMap<ShardId, Vec<String>>;

/// The shards of a network, as any of their genesis files has them.
pub struct Shards {
    /// What binds them.
    pub network: Network,
    /// The beacon's too, if there is one.
    keys: BTreeMap<ShardId, ChainKey>,
}

impl Shards {
    /// Reads them from the genesis file of any shard.
    pub fn read(genesis: &Path) -> Result<Self, Failure> {
        let read = genesis_file::read(genesis).or_fail(Kind::File)?;
        Self::of(&read)
            .with_context(|| format!("{}", genesis.display()))
            .or_fail(Kind::File)
    }

    /// Reads them from any shard's genesis.
    pub fn of(genesis: &Genesis) -> anyhow::Result<Self> {
        let network = genesis.network.clone();
        let network = network.context(
            "this is the genesis of a chain that stands alone, and not of a shard of a network",
        )?;
        let mut keys = BTreeMap::new();
        let beacon = network.beacon.as_ref().map(|_| ShardId::BEACON);
        for shard in beacon.into_iter().chain(network.numbers()) {
            let facts = network.shard(shard).context("a shard is missing")?;
            let chain = network.chain_of(shard);
            let key = TrustedKey::new(chain, shard, facts.epoch, &facts.group_key)
                .and_then(|key| ChainKey::one(key).vouched_in(genesis))
                .with_context(|| format!("shard {shard}"))?;
            keys.insert(shard, key);
        }
        Ok(Self { network, keys })
    }

    /// What a shard's certificates verify under, or the beacon's.
    pub fn key(&self, shard: ShardId) -> Result<&ChainKey, Failure> {
        let key = self.keys.get(&shard);
        key.ok_or_else(|| anyhow!("the network has no shard {shard}"))
            .or_fail(Kind::Unverified)
    }

    /// The failure for a certificate that does not verify as one of `shard`. It names another chain of the network whose it says it is.
    pub fn unverified(&self, shard: ShardId, error: LightError) -> Failure {
        let LightError::WrongChain { found, .. } = error else {
            return unverified("certificate", error);
        };
        let Some((other, _)) = self.keys.iter().find(|(_, key)| key.chain() == found) else {
            return unverified("certificate", error);
        };
        let [other, own] = [*other, shard].map(chain_name);
        let error = anyhow!("the certificate names {other} of this network, not {own}");
        Failure::new(Kind::Unverified, error)
    }

    /// As [`Shards::endpoints`], and those of the beacon beside them, if any are given.
    pub fn with_beacon(
        &self,
        given: &[(ShardId, String)],
    ) -> anyhow::Result<(Endpoints, Vec<String>)> {
        let (beacon, shards): (Vec<_>, Vec<_>) =
            (given.iter().cloned()).partition(|(shard, _)| *shard == ShardId::BEACON);
        ensure!(
            beacon.is_empty() || self.network.beacon.is_some(),
            "the network has no beacon: shards are numbered from 1"
        );
        let beacon = beacon.into_iter().map(|(_, endpoint)| endpoint);
        Ok((self.endpoints(&shards)?, beacon.collect()))
    }

    /// Sorts endpoints by shard, and refuses a list that leaves one out or names one that there is not.
    pub fn endpoints(&self, given: &[(ShardId, String)]) -> anyhow::Result<Endpoints> {
        let mut sorted = Endpoints::new();
        // The beacon is no shard; whoever lists all listeners has it among them.
        let beacon = |shard: &ShardId| *shard == ShardId::BEACON && self.network.beacon.is_some();
        for (shard, endpoint) in given.iter().filter(|(shard, _)| !beacon(shard)) {
            ensure!(
                self.keys.contains_key(shard),
                "the network has no shard {shard}"
            );
            sorted.entry(*shard).or_default().push(endpoint.clone());
        }
        let all = self.network.numbers();
        let mut missing = all.filter(|shard| !sorted.contains_key(shard));
        if let Some(shard) = missing.next() {
            anyhow::bail!("no endpoint of shard {shard} is given: --shard {shard}=URL");
        }
        Ok(sorted)
    }
}

/// Connects to a listener that was given for a shard.
pub async fn connect(endpoint: &str) -> Result<Client, Failure> {
    Client::connect_by(endpoint, "--shard SHARD=URL").await
}

/// For errors: whose answer they are about.
pub fn given_for(shard: ShardId, endpoint: &str) -> String {
    format!("{endpoint}, given for shard {shard}")
}
