//! Markets among the shards of a devnet: from each shard money goes to accounts there, and from there back.

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output::grouped;
use quorate_console::shards::Shards;
use quorate_console::supply::SupplyLine;
use quorate_load::Load;
use quorate_types::ShardId;
use serde::Serialize;

use crate::check;
use crate::devnet::args::DevnetArgs;
use crate::devnet::turns::to_who_stays;
use crate::layout::{ASSET, Network};
use crate::process::Committee;

/// Lane of payments to the first market, and from a market to the first shard; the next ones have the lanes after it.
const LANE: u16 = 8;

/// Payments to markets and back, as load.
pub(crate) struct Visits {
    loads: Vec<Load>,
    /// The shards that visit, if there is load.
    visitors: Vec<ShardId>,
}

/// What a market had to do with the other shards.
#[derive(Serialize)]
pub(crate) struct Visited {
    shard: u32,
    chain_id: String,
    /// Certificates, the same on all its validators.
    certificates_verified: usize,
    /// Atoms that came from other shards since genesis, and that went there.
    came: String,
    went: String,
}

impl Visits {
    pub(crate) async fn start(
        shards: &[Network],
        markets: &[Network],
        args: &DevnetArgs,
    ) -> Result<Self, Failure> {
        let rate = args.load.div_ceil(10);
        let mut loads = Vec::new();
        for (market, lane) in markets.iter().zip(LANE..) {
            for (shard, back) in shards.iter().zip(LANE..) {
                for sends in [shard.sends_in(lane, market), market.sends_in(back, shard)] {
                    loads.push(Load::start(to_who_stays(sends, args), rate).await?);
                }
            }
        }
        let visitors = shards.iter().filter(|_| args.load > 0);
        let visitors = visitors.map(|shard| shard.genesis.shard).collect();
        Ok(Self { loads, visitors })
    }

    /// Ends the load, and keeps in mind that there was some.
    pub(crate) async fn stop(&mut self) {
        for load in self.loads.drain(..) {
            load.stop().await;
        }
    }

    /// What each market's certificates say came and went, once all are compared.
    pub(crate) async fn check<'a>(
        &self,
        markets: impl Iterator<Item = (&'a Committee, &'a Network)>,
        shards: &Shards,
    ) -> Result<Vec<Visited>, Failure> {
        let mut visited = Vec::new();
        for (committee, market) in markets {
            let shard = market.genesis.shard;
            let certificates_verified = check::run_opaque(market, committee.members()).await?;
            let client = Client::connect(&market.validators[0].public_url()).await?;
            let line = SupplyLine::fetch(&client, shard).await?.verify(shards)?;
            let flows = line.supply.assets.get(&ASSET).map(|line| &line.flows);
            for visitor in &self.visitors {
                let flow = flows.and_then(|flows| flows.get(visitor));
                let (came, went) = flow.map_or((0, 0), |flow| (flow.received, flow.sent));
                if came == 0 || went == 0 {
                    let error = anyhow!(
                        "{came} atoms came from shard {visitor} to the market on shard {shard}, and {went} went back: give it more time (--seconds)"
                    );
                    return Err(Failure::new(Kind::NothingCommitted, error));
                }
            }
            let flows = flows.into_iter().flat_map(|flows| flows.values());
            let (came, went) = flows.fold((0, 0), |(came, went), flow| {
                (came + flow.received, went + flow.sent)
            });
            visited.push(Visited {
                shard: shard.0,
                chain_id: market.genesis.chain_id().to_hex(),
                certificates_verified,
                came: came.to_string(),
                went: went.to_string(),
            });
        }
        Ok(visited)
    }
}

impl Visited {
    pub(crate) fn text(&self) -> String {
        let Self {
            shard,
            certificates_verified,
            came,
            went,
            ..
        } = self;
        format!(
            "market {shard:<6} {came} atoms came from other shards, {went} went there; {} certificates verified\n",
            grouped(u64::try_from(*certificates_verified).unwrap_or(u64::MAX))
        )
    }
}
