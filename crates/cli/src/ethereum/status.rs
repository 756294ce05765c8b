//! What a market knows of Ethereum.

use anyhow::Context;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_settlement::{Clock, Ethereum};
use quorate_types::{ChainId, EntryKey};
use serde::Serialize;

use super::nodes::ExecutionNode;
use crate::args::EthereumStatusArgs;
use crate::commands::entry::stated;
use crate::commands::operation::Market;

/// What is wrong where there is no vault.
const NO_VAULT: &str = "the market has no vault on Ethereum: its genesis names none";

#[derive(Serialize)]
struct Status {
    vault: String,
    /// Slot of the newest final block that the market knows.
    final_slot: u64,
    /// The first period whose sync committee it does not know.
    missing_period: u64,
    /// Deposits credited.
    deposits: u64,
    /// Withdrawals made: the number of the next one.
    withdrawals: u64,
    /// Whose word the key is that all this is proved under.
    trusted: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    execution: Option<Said>,
}

/// What an execution node says of the vault. Nothing proves it.
#[derive(Serialize)]
struct Said {
    /// Whether it is open for this chain.
    open: bool,
    /// Final deposits that the market lacks.
    waiting: u64,
}

impl Said {
    async fn ask(node: &ExecutionNode, chain: ChainId, credited: u64) -> anyhow::Result<Self> {
        Ok(Self {
            open: node.open_for().await? == Some(chain),
            waiting: node.count(None).await?.saturating_sub(credited),
        })
    }

    fn text(&self) -> String {
        if !self.open {
            return "the vault is NOT open for this chain, or the node is of another network: pay nothing in".to_owned();
        }
        format!(
            "the vault is open for this chain; final deposits that wait for a relayer: {}",
            self.waiting
        )
    }
}

pub(super) async fn run(
    args: &EthereumStatusArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let market = Market::look(endpoint, &args.trust).await?;
    let known = proved(&market).await?;
    let mut execution = None;
    if let Some(url) = &args.execution {
        let node = ExecutionNode::new(url, known.vault).or_fail(Kind::Usage)?;
        let said = Said::ask(&node, market.chain(), known.client.deposits()).await;
        execution = Some(said.or_fail(Kind::Endpoint)?);
    }
    let status = Status {
        vault: format!("0x{}", known.vault),
        final_slot: known.client.slot(),
        missing_period: known.client.missing_period(),
        deposits: known.client.deposits(),
        withdrawals: withdrawals(&market).await?,
        trusted: market.trust.source,
        execution,
    };
    output::print(json, &status, |status| {
        let said = status.execution.as_ref();
        let said = said.map(|said| ("node says", said.text()));
        let proved = [
            ("vault", status.vault.clone()),
            ("final slot", status.final_slot.to_string()),
            ("deposits", status.deposits.to_string()),
            ("withdrawals", status.withdrawals.to_string()),
            ("verified", format!("yes, trusting {}", status.trusted)),
        ];
        output::list(Vec::from_iter(proved.into_iter().chain(said)))
    })?;
    Ok(())
}

/// What the market knows, by a certificate.
pub(super) async fn proved(market: &Market) -> Result<Ethereum, Failure> {
    let known = market.entry(&EntryKey::Ethereum).await?;
    known.context(NO_VAULT).or_fail(Kind::Other)
}

/// How many withdrawals the market has made, by a certificate.
pub(super) async fn withdrawals(market: &Market) -> Result<u64, Failure> {
    let clock: Option<Clock> = market.entry(&EntryKey::Clock).await?;
    let clock = clock.ok_or_else(|| market.client.incomplete("clock"))?;
    Ok(clock.outbox_next)
}

/// What the market says that it knows. Nothing of it is verified: whoever acts on a lie is refused.
pub(super) async fn known(client: &Client) -> Result<Ethereum, Failure> {
    let known = stated(client, &EntryKey::Ethereum).await?;
    known.context(NO_VAULT).or_fail(Kind::Other)
}
