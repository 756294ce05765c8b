//! What a shard has, sent and received: one certified line, as it is fetched, kept in a file and verified.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_crossing::Supply;
use quorate_files::{Audience, Existing, read_text, write_file};
use quorate_rpc::crossing::v1::GetSupplyRequest;
use quorate_types::{Decode, MerkleProof, ShardId};
use serde::{Deserialize, Serialize};

use crate::client::{Client, DEADLINE, within};
use crate::failure::{Failure, Kind, OrFail};
use crate::shards::Shards;

/// A supply line and its proof: bytes that are worth nothing before [`SupplyLine::verify`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SupplyLine {
    /// The shard that it should be of.
    shard: u32,
    /// Canonical certificate.
    #[serde(with = "hex")]
    certificate: Vec<u8>,
    /// A beacon's word for the key that it verifies under; empty under the key of the genesis.
    #[serde(with = "hex", default, skip_serializing_if = "Vec::is_empty")]
    vouched: Vec<u8>,
    /// Canonical conservation line.
    #[serde(with = "hex")]
    supply: Vec<u8>,
    /// Canonical path from the line to the certified outbox root.
    #[serde(with = "hex")]
    proof: Vec<u8>,
}

/// What a line proves.
pub struct Certified {
    /// The line.
    pub supply: Supply,
    /// The time of its height.
    pub timestamp_ms: u64,
}

impl SupplyLine {
    /// Asks a validator of a shard.
    pub async fn fetch(client: &Client, shard: ShardId) -> Result<Self, Failure> {
        let request = within(GetSupplyRequest {}, DEADLINE);
        let answer = client.crossing().get_supply(request).await;
        let answer = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        let certificate = answer.certificate;
        let certificate = certificate.ok_or_else(|| client.incomplete("certificate"))?;
        let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
        Ok(Self {
            shard: shard.0,
            certificate: certificate.canonical.into(),
            vouched: certificate.vouched.into(),
            supply: answer.supply.into(),
            proof: proof.canonical.into(),
        })
    }

    /// Checks the certificate under the shard's key, the path, and that the line adds up in itself.
    pub fn verify(&self, shards: &Shards) -> Result<Certified, Failure> {
        let shard = ShardId(self.shard);
        let key = shards.key(shard)?;
        let header = key.verify_bytes(&self.certificate, &self.vouched);
        let header = header.map_err(|error| shards.unverified(shard, error))?;
        let header = header.header();
        let proof = MerkleProof::from_bytes(&self.proof);
        let proof = proof
            .context("the supply line's proof")
            .or_fail(Kind::Unverified)?;
        if !proof.verifies(&header.outbox_root, &self.supply) {
            let error = anyhow!("the supply line is not under the certified outbox root");
            return Err(Failure::new(Kind::Unverified, error));
        }
        let supply = Supply::from_bytes(&self.supply);
        let supply = supply
            .context("the supply line")
            .or_fail(Kind::Unverified)?;
        if (supply.shard, supply.height) != (header.shard, header.height) {
            let error = anyhow!(
                "shard {} certified another shard's or height's line",
                self.shard
            );
            return Err(Failure::new(Kind::Unbalanced, error));
        }
        supply.check().or_fail(Kind::Unbalanced)?;
        Ok(Certified {
            supply,
            timestamp_ms: header.timestamp_ms,
        })
    }

    /// Where a directory of lines has a shard's.
    fn name(shard: ShardId) -> String {
        format!("supply-{shard}.json")
    }

    /// Writes lines into a directory. Older ones go first: beside newer ones they would make honest shards look like liars.
    pub fn save_all<'a>(
        directory: &Path,
        shards: &Shards,
        mut lines: impl Iterator<Item = &'a Self>,
    ) -> anyhow::Result<()> {
        std::fs::create_dir_all(directory)
            .with_context(|| format!("cannot make {}", directory.display()))?;
        for shard in shards.network.numbers() {
            let path = directory.join(Self::name(shard));
            if path.exists() {
                std::fs::remove_file(&path)
                    .with_context(|| format!("cannot remove {}", path.display()))?;
            }
        }
        lines.try_for_each(|line| line.save(directory))
    }

    fn save(&self, directory: &Path) -> anyhow::Result<()> {
        let text = serde_json::to_string_pretty(self).context("a supply line")?;
        let path = directory.join(Self::name(ShardId(self.shard)));
        let written = write_file(
            &path,
            text.as_bytes(),
            Audience::Everybody,
            Existing::Replace,
        );
        written.with_context(|| format!("cannot write {}", path.display()))
    }

    /// Reads a shard's line from a directory.
    pub fn load(directory: &Path, shard: ShardId) -> anyhow::Result<Self> {
        let path = directory.join(Self::name(shard));
        let text = read_text(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let line: Self = serde_json::from_str(&text)
            .with_context(|| format!("{} is cut off, or no line of supply", path.display()))?;
        anyhow::ensure!(
            line.shard == shard.0,
            "{} is the line of shard {}",
            path.display(),
            line.shard
        );
        Ok(line)
    }
}
