//! What a market knows of Ethereum.

use anyhow::Context;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_settlement::{Clock, Ethereum};
use quorate_types::EntryKey;
use serde::Serialize;

use crate::args::TrustArgs;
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
}

pub(super) async fn run(trust: &TrustArgs, endpoint: &str, json: bool) -> Result<(), Failure> {
    let market = Market::look(endpoint, trust).await?;
    let known = proved(&market).await?;
    let status = Status {
        vault: format!("0x{}", known.vault),
        final_slot: known.client.slot(),
        missing_period: known.client.missing_period(),
        deposits: known.client.deposits(),
        withdrawals: withdrawals(&market).await?,
        trusted: market.trust.source,
    };
    output::print(json, &status, |status| {
        output::list([
            ("vault", status.vault.clone()),
            ("final slot", status.final_slot.to_string()),
            ("deposits", status.deposits.to_string()),
            ("withdrawals", status.withdrawals.to_string()),
            ("verified", format!("yes, trusting {}", status.trusted)),
        ])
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
