//! Money over all shards: one certified line of each shard, whatever their heights, and whether the money adds up.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::anyhow;
use quorate_crossing::{AuditError, Supply, audit};
use quorate_types::ShardId;
use serde::Serialize;

use crate::failure::{Failure, Kind, OrFail};
use crate::shards::{Shards, connect, given_for};
use crate::supply::{Certified, SupplyLine};
use crate::time::time_of;

/// How often a shard is asked for a newer line than one that others are ahead of.
const NEWER_MAX: usize = 50;
/// How long to wait between.
const PAUSE: Duration = Duration::from_millis(200);

/// What an audit found: everything in it was verified and adds up.
#[derive(Debug, Serialize)]
pub struct Audited {
    network: String,
    shards: Vec<AuditedShard>,
    assets: Vec<AuditedAsset>,
}

#[derive(Debug, Serialize)]
struct AuditedShard {
    shard: u32,
    height: u64,
    timestamp_ms: u64,
}

#[derive(Debug, Serialize)]
struct AuditedAsset {
    asset: u32,
    /// On accounts, in fees, or on the way to an account that does not exist yet.
    balances: String,
    /// Of those, held for atomic transactions.
    held: String,
    /// Sent and not received yet.
    in_flight: String,
    /// What genesis handed out on all shards, and what markets took from outside, less what left them.
    supply: String,
}

/// Asks shards for their lines.
pub struct Auditor<'a> {
    shards: &'a Shards,
    endpoints: &'a BTreeMap<ShardId, Vec<String>>,
    /// The last certified line of each shard, whether it adds up or not.
    lines: BTreeMap<ShardId, SupplyLine>,
}

impl<'a> Auditor<'a> {
    /// One that has asked nobody yet.
    pub const fn new(shards: &'a Shards, endpoints: &'a BTreeMap<ShardId, Vec<String>>) -> Self {
        let lines = BTreeMap::new();
        Self {
            shards,
            endpoints,
            lines,
        }
    }

    /// The lines on which the verdict rests.
    pub fn lines(&self) -> impl Iterator<Item = &SupplyLine> {
        self.lines.values()
    }

    /// Asks each shard for its line, again where one is behind what others have received of it, and adds up.
    pub async fn audit(&mut self) -> Result<Audited, Failure> {
        let mut lines = Vec::new();
        for shard in self.endpoints.keys() {
            lines.push(self.ask(*shard, 0).await?);
        }
        for _ in 0..NEWER_MAX {
            // No sender is too late for having sent nothing.
            let Err(
                cut @ AuditError::Cut {
                    from,
                    received: 1..,
                    ..
                },
            ) = audit(&supplies(&lines))
            else {
                return judge(self.shards, &lines);
            };
            let known = lines.iter_mut().find(|line| line.supply.shard == from);
            let known = known.expect("a cut is between two of the lines");
            *known = self.covering(&known.supply, cut).await?;
        }
        let error = anyhow!("money moves faster than the shards' lines are fetched: try again");
        Err(Failure::new(Kind::Incomplete, error))
    }

    /// A newer line of a sender, which covers what another shard has received of it. Its endpoints take turns: one may be behind.
    async fn covering(&mut self, old: &Supply, cut: AuditError) -> Result<Certified, Failure> {
        let (sender, mut went_on) = (old.shard, false);
        for turn in 0..NEWER_MAX {
            // At once at first: on a busy network each pause leaves the other lines behind.
            let line = self.ask(sender, turn).await?;
            let supply = &line.supply;
            if supply.height > old.height {
                if matches!(cut, AuditError::Cut { to, asset, received, .. } if supply.covers(to, asset, received))
                {
                    return Ok(line);
                }
                went_on = true;
            }
            tokio::time::sleep(PAUSE).await;
        }
        if went_on {
            return Err(Failure::new(Kind::Unbalanced, anyhow!(cut)));
        }
        let error = anyhow!(
            "{cut}. Either money was made, or the validators given for shard {sender} are behind: ask others, or again"
        );
        Err(Failure::new(Kind::Incomplete, error))
    }

    /// The line of the first endpoint that has a certified one, going round from the one numbered `turn`.
    async fn ask(&mut self, shard: ShardId, turn: usize) -> Result<Certified, Failure> {
        let endpoints = &self.endpoints[&shard];
        let mut failed = None;
        let (before, from) = endpoints.split_at(turn % endpoints.len().max(1));
        for endpoint in from.iter().chain(before) {
            let asked = async {
                let line = SupplyLine::fetch(&connect(endpoint).await?, shard).await?;
                let supply = line.verify(self.shards);
                if is_verdict(&supply) {
                    self.lines.insert(shard, line);
                }
                supply
            };
            let asked = asked.await;
            let asked = asked.map_err(|failure| failure.context(given_for(shard, endpoint)));
            if is_verdict(&asked) {
                return asked;
            }
            failed = asked.err();
        }
        Err(failed.unwrap_or_else(|| anyhow!("shard {shard} has no endpoint").into()))
    }
}

/// Whether this is what committees have certified, good or bad. No other validator's answer makes up for a bad one.
pub fn is_verdict<T>(outcome: &Result<T, Failure>) -> bool {
    let failure = outcome.as_ref().err();
    failure.is_none_or(|failure| failure.kind() == Kind::Unbalanced)
}

fn supplies(lines: &[Certified]) -> Vec<Supply> {
    lines.iter().map(|line| line.supply.clone()).collect()
}

/// Adds up verified lines, and compares them with what genesis handed out.
pub fn judge(shards: &Shards, certified: &[Certified]) -> Result<Audited, Failure> {
    let lines = supplies(certified);
    let global = audit(&lines).or_fail(Kind::Unbalanced)?;
    let is_market = |shard: &ShardId| shards.network.markets().any(|market| market == *shard);
    let most = shards.network.supplies_most();
    for (asset, found) in &global.assets {
        let most = most.get(asset).copied().unwrap_or(0);
        if found.supply > most {
            let supply = found.supply;
            let error = anyhow!(
                "asset {asset}: there are {supply} atoms, and the genesis allows for {most}"
            );
            return Err(Failure::new(Kind::Unbalanced, error));
        }
    }
    let mut assets = Vec::new();
    for (asset, began) in shards.network.supplies() {
        let found = global.assets.get(&asset).copied().unwrap_or_default();
        let of_asset = lines.iter().filter_map(|line| {
            let found = line.assets.get(&asset)?;
            Some((line.shard, found))
        });
        let opening: u128 = of_asset.clone().map(|(_, line)| line.opening).sum();
        if opening != began {
            let error = anyhow!(
                "asset {asset}: the shards began with {opening} atoms, genesis handed out {began}"
            );
            return Err(Failure::new(Kind::Unbalanced, error));
        }
        let mut others = of_asset.clone().filter(|(shard, _)| !is_market(shard));
        if let Some((shard, _)) = others.find(|(_, line)| (line.minted, line.burned) != (0, 0)) {
            let error = anyhow!(
                "asset {asset}: shard {shard} made or destroyed atoms, which only markets do, with deposits and withdrawals"
            );
            return Err(Failure::new(Kind::Unbalanced, error));
        }
        let held: u128 = of_asset.map(|(_, line)| line.held).sum();
        assets.push(AuditedAsset {
            asset: asset.0,
            balances: found.balances.to_string(),
            held: held.to_string(),
            in_flight: found.in_flight.to_string(),
            supply: found.supply.to_string(),
        });
    }
    let shards_found = certified.iter().map(|line| AuditedShard {
        shard: line.supply.shard.0,
        height: line.supply.height.0,
        timestamp_ms: line.timestamp_ms,
    });
    Ok(Audited {
        network: shards.network.id().to_hex(),
        shards: shards_found.collect(),
        assets,
    })
}

impl Audited {
    /// For people.
    pub fn text(&self) -> String {
        let mut text = format!("network       {}\n", self.network);
        for shard in &self.shards {
            text.push_str(&format!(
                "shard {:<7} certified at height {}: {}\n",
                shard.shard,
                shard.height,
                time_of(shard.timestamp_ms)
            ));
        }
        for asset in &self.assets {
            text.push_str(&format!(
                "asset {:<7} {} on shards, of it {} held, + {} between them = {} supply\n",
                asset.asset, asset.balances, asset.held, asset.in_flight, asset.supply
            ));
        }
        text.push_str("exact         no money was made or lost\n");
        text
    }
}
