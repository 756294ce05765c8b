//! The network that a benchmark runs on, and the transfers that are offered to it.

use anyhow::Context;
use quorate_console::failure::Failure;
use quorate_console::tell;
use quorate_load::Source;
use tempfile::TempDir;

use crate::ceremony::DEVNET_KEYS;
use crate::layout::{Network, Plan};
use crate::watch::telling;

/// Most transfers that are signed before the start: some 450 MB of them, and a minute at a committee's limit. Signing takes
/// processors from the validators.
const SIGNED_AHEAD_MAX: u64 = 1_500_000;

/// Lays out a network in a directory that goes away with what is returned, unless it is to be kept.
pub(super) async fn lay_out(
    name: &str,
    keep: bool,
    plan: &Plan,
) -> Result<(TempDir, Network), Failure> {
    let directory = tempfile::Builder::new()
        .prefix(&format!("quorate-{name}-"))
        .disable_cleanup(keep)
        .tempdir()
        .context("cannot make a temporary directory")?;
    tell!("{DEVNET_KEYS}");
    let (network, key) = Box::pin(Network::create(directory.path(), plan)).await?;
    tell!("{}", key.text());
    Ok((directory, network))
}

/// Sources of transfers, of which so many are signed already: signing does not compete with the validators then.
pub(super) async fn signed_transfers(
    network: &Network,
    connections: u16,
    wanted: u64,
) -> anyhow::Result<Vec<(String, Source)>> {
    let sources = network.transfers(connections).into_iter();
    let accounts = network.accounts.len().max(1) as u64;
    let each = wanted.min(SIGNED_AHEAD_MAX).div_ceil(accounts);
    let prepared = sources.map(move |(endpoint, mut source)| {
        source.prepare(usize::try_from(each).unwrap_or(usize::MAX));
        (endpoint, source.into())
    });
    let signing = tokio::task::spawn_blocking(|| prepared.collect());
    let signed = telling("signing transfers", signing).await;
    signed.context("cannot sign transfers")
}
