//! `quorate ethereum relay`: brings a market what Ethereum's nodes say.
//!
//! Like `quorate relay` it keeps nothing and is trusted with nothing: the market checks what it is brought. A lie of a node costs a refused
//! call, and several relayers do no harm.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_ethereum::api::{LightClientUpdate, SyncCommittee};
use quorate_ethereum::{BeaconHeader, BlockHeader, Client as Known};
use quorate_files::config::Log;
use quorate_rpc::submit::v1::{SubmitTransactionRequest, SubmitTransactionResponse, WaitFor};
use quorate_rpc::types::v1::receipt::Outcome;
use quorate_settlement::{Body, Ethereum, SignedOperation};
use quorate_types::{ChainId, Encode, EthereumAddress, EthereumForks, Hash32, ShardId};
use tracing::{info, warn};

use super::nodes::{BeaconNode, ExecutionNode};
use super::search::Search;
use super::status::known;
use crate::args::EthereumRelayArgs;
use crate::commands::run::Stop;
use crate::log;

pub(super) async fn run(args: EthereumRelayArgs, endpoint: &str) -> Result<(), Failure> {
    let log = Log {
        level: args.log.clone(),
        ..Log::default()
    };
    log::start(&log).or_fail(Kind::Usage)?;
    let mut stop = Stop::watch(args.exit_with_parent)?;
    let validators = match args.validators {
        none if none.is_empty() => vec![endpoint.to_owned()],
        validators => validators,
    };
    let (at, market, vault) = first_to_answer(&validators).await?;
    let mut carrier = Carrier {
        beacon: BeaconNode::new(&args.beacon).or_fail(Kind::Usage)?,
        execution: ExecutionNode::new(&args.execution, vault).or_fail(Kind::Usage)?,
        search: Search::new(args.since),
        open: None,
        header: None,
        committees: BTreeMap::new(),
        market,
        validators,
        at,
    };
    let interval = Duration::from_millis(args.interval_ms);
    info!(%vault, "relaying");
    tokio::select! {
        never = carrier.run(interval) => match never {},
        reason = stop.asked() => info!(reason, "stopped"),
    }
    Ok(())
}

/// Its place, a connection to it, and the vault that it names.
async fn first_to_answer(
    validators: &[String],
) -> Result<(usize, Client, EthereumAddress), Failure> {
    let mut at = 0;
    loop {
        let asked = async {
            let market = connect(&validators[at]).await?;
            let vault = known(&market).await?.vault;
            Ok((at, market, vault))
        };
        match asked.await {
            Err(failure) if at + 1 < validators.len() => warn!("{failure}"),
            last => return last,
        }
        at += 1;
    }
}

async fn connect(validator: &str) -> Result<Client, Failure> {
    Client::connect_by(validator, "--endpoint URL, or --validator URL").await
}

struct Carrier {
    validators: Vec<String>,
    /// The place of the one that was last turned to.
    at: usize,
    market: Client,
    beacon: BeaconNode,
    execution: ExecutionNode,
    search: Search,
    /// A vault, and the chain that it was seen to be open for. That never changes.
    open: Option<(EthereumAddress, ChainId)>,
    /// The header that was last asked for.
    header: Option<BlockHeader>,
    /// Sync committees by period, as far as they were needed.
    committees: BTreeMap<u64, SyncCommittee>,
}

impl Carrier {
    async fn run(&mut self, interval: Duration) -> ! {
        loop {
            match self.carry().await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(failure) => warn!("{failure}"),
            }
            tokio::time::sleep(interval).await;
            self.turn().await;
        }
    }

    /// Goes over to the next validator that can be reached. One that is cut off, has left, or lies may answer as if nothing were missing.
    async fn turn(&mut self) {
        for _ in 1..self.validators.len() {
            self.at = (self.at + 1) % self.validators.len();
            match connect(&self.validators[self.at]).await {
                Ok(market) => return self.market = market,
                Err(failure) => warn!("{failure}"),
            }
        }
    }

    /// Brings the next thing that the market lacks. Whether there was one.
    async fn carry(&mut self) -> Result<bool, Failure> {
        let Ethereum {
            vault,
            forks,
            client,
        } = known(&self.market).await?;
        self.execution.turn_to(vault);
        let news = self.beacon.finality().await.or_fail(Kind::Endpoint)?;
        let missing = client.missing_period();
        if forks.period(news.signature_slot.0) >= missing {
            // Committees come one after another, each by an update of the period before it.
            let update = self.beacon.update(missing - 1).await;
            let update = update.or_fail(Kind::Endpoint)?;
            self.update(&forks, &client, &update).await?;
            return Ok(true);
        }
        if news.finalized_header.beacon.slot.0 > client.slot() {
            self.update(&forks, &client, &news).await?;
            return Ok(true);
        }
        // The market would credit another chain's deposits as its own.
        let (chain, _) = self.chain().await?;
        if self.open != Some((vault, chain)) {
            self.execution.require_open_for(chain).await?;
            self.open = Some((vault, chain));
        }
        let Some(newest) = client.blocks().last() else {
            return Ok(false);
        };
        let (header, block) = self.header(&newest.hash).await.or_fail(Kind::Endpoint)?;
        let count = self.execution.count(Some(block)).await;
        if client.deposits() >= count.or_fail(Kind::Endpoint)? {
            return Ok(false);
        }
        self.deposit(&client, newest.slot, header, block).await?;
        Ok(true)
    }

    /// The header of a block, and its number.
    async fn header(&mut self, hash: &Hash32) -> anyhow::Result<(BlockHeader, u64)> {
        let header = match self.header.take() {
            Some(header) if header.hash() == *hash => header,
            _ => self.execution.header(hash).await?,
        };
        self.header = Some(header.clone());
        let number = header.number().context("the final block has no number")?;
        Ok((header, number))
    }

    async fn update(
        &mut self,
        forks: &EthereumForks,
        before: &Known,
        news: &LightClientUpdate,
    ) -> Result<(), Failure> {
        let committee = self.committee(forks, news).await.or_fail(Kind::Endpoint)?;
        let update = news.to_update(forks, committee).or_fail(Kind::Endpoint)?;
        let (slot, absent) = (update.finalized.slot, update.committee.absent.len());
        let body = Body::EthereumUpdate(Box::new(update));
        if self.submit(before, body).await?.is_some() {
            info!(slot, absent, "final");
        }
        Ok(())
    }

    async fn deposit(
        &mut self,
        before: &Known,
        slot: u64,
        header: BlockHeader,
        block: u64,
    ) -> Result<(), Failure> {
        let number = before.deposits();
        let found = async {
            let events = async |blocks| self.execution.deposits(number, blocks).await;
            let deposit = self.search.find(number, block, events).await?;
            let proof = self.execution.proof(number, block).await?;
            Ok::<_, anyhow::Error>(proof.to_proof(deposit, slot, header)?)
        };
        let proof = found.await.or_fail(Kind::Endpoint)?;
        let deposit = proof.deposit;
        let body = Body::EthereumDeposit(Box::new(proof));
        let Some(answer) = self.submit(before, body).await? else {
            return Ok(());
        };
        let (account, asset, atoms) = (deposit.account(), deposit.asset, deposit.amount);
        let receipt = answer.outcome.and_then(|outcome| outcome.receipt);
        match receipt.and_then(|receipt| receipt.outcome) {
            Some(Outcome::MarketApplied(applied)) if applied.deltas.is_empty() && atoms > 0 => {
                warn!(
                    number, %account, %asset, %atoms,
                    "credited to nobody: the market has no such asset, or no room for so much. It stays in the vault"
                );
            }
            Some(Outcome::MarketApplied(_)) => info!(number, %account, %asset, %atoms, "credited"),
            // Another relayer's was ordered first.
            _ => {}
        }
        Ok(())
    }

    /// All keys of the committee that has signed an update.
    async fn committee(
        &mut self,
        forks: &EthereumForks,
        news: &LightClientUpdate,
    ) -> anyhow::Result<&SyncCommittee> {
        let period = forks.period(news.signature_slot.0);
        if !self.committees.contains_key(&period) {
            let committee = self.fetch_committee(forks, period, news).await?;
            self.committees = BTreeMap::from([(period, committee)]);
        }
        Ok(&self.committees[&period])
    }

    /// The update of the period before has them. The first period has none before it, nor has a node that began later: then they come
    /// with a final block of the period itself.
    async fn fetch_committee(
        &self,
        forks: &EthereumForks,
        period: u64,
        news: &LightClientUpdate,
    ) -> anyhow::Result<SyncCommittee> {
        let mut lacks = anyhow!("no final block of that period is served");
        if let Some(before) = period.checked_sub(1) {
            let update = self.beacon.update(before).await;
            match update.map(|update| update.next_sync_committee) {
                Ok(Some(committee)) => return Ok(committee),
                Ok(None) => {}
                Err(error) => lacks = error,
            }
        }
        let own = BeaconHeader::from(&news.finalized_header.beacon).root();
        let newest = self.beacon.final_root().await.ok();
        for root in [own].into_iter().chain(newest) {
            if let Ok(block) = self.beacon.bootstrap(&root).await
                && forks.period(block.header.beacon.slot.0) == period
            {
                return Ok(block.current_sync_committee);
            }
        }
        Err(lacks.context(format!(
            "the beacon node does not show who signs in period {period}"
        )))
    }

    /// Which chain the market says that it is.
    async fn chain(&self) -> Result<(ChainId, ShardId), Failure> {
        let info = self.market.info().await?;
        let chain = <[u8; 32]>::try_from(&*info.chain_id).ok();
        let chain = chain.ok_or_else(|| self.market.incomplete("chain id"))?;
        Ok((ChainId(chain), ShardId(info.shard())))
    }

    /// Hands in what nobody signs, and waits until it is certified. No answer if another relayer was quicker.
    async fn submit(
        &self,
        before: &Known,
        body: Body,
    ) -> Result<Option<SubmitTransactionResponse>, Failure> {
        let (chain, shard) = self.chain().await?;
        let signed = SignedOperation::unsigned(chain, shard, body);
        let request = SubmitTransactionRequest {
            transaction: signed.to_bytes().into(),
            wait: WaitFor::Certified.into(),
        };
        let mut submit = self.market.submit();
        let answer = submit.submit_transaction(within(request, DEADLINE)).await;
        if known(&self.market).await?.client != *before {
            return Ok(answer.ok().map(tonic::Response::into_inner));
        }
        let refusal = answer.err().map(|status| self.market.refused(&status));
        Err(refusal.unwrap_or_else(|| {
            let error =
                anyhow!("the market ordered what Ethereum's nodes say, and it changed nothing");
            Failure::new(Kind::Rejected, error)
        }))
    }
}
