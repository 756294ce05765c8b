//! `quorate ethereum withdraw`: out of a market, for its vault to pay.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use anyhow::anyhow;
use quorate_console::caught_up::caught_up;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, shell};
use quorate_rpc::ledger::v1::get_proof_request::Subject;
use quorate_settlement::Body;
use quorate_types::{AssetId, ChainId, EthereumAddress, Hash32, TransactionId};
use serde::Serialize;

use super::nodes::ExecutionNode;
use super::status::{proved, withdrawals};
use crate::args::{BeaconKeyArgs, EthereumWithdrawArgs, ProofGetArgs, Wait};
use crate::commands::operation::Market;
use crate::commands::run::Stop;
use crate::commands::{proof, transaction};

/// How long a validator in step may lack a withdrawal that others have certified.
const MOMENT: Duration = Duration::from_secs(1);
/// How often the vault is asked about the number that is next then.
const LOOKS: usize = 3;

#[derive(Serialize)]
struct Withdrawn {
    #[serde(flatten)]
    operation: transaction::Shown,
    vault: String,
    /// Whom it pays.
    to: String,
    /// The file for the vault.
    #[serde(skip_serializing_if = "Option::is_none")]
    proof: Option<String>,
}

pub(super) async fn run(
    args: &EthereumWithdrawArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let EthereumWithdrawArgs {
        from_key,
        to,
        asset,
        execution,
        amount,
        out,
        signing,
    } = args;
    if let Some(out) = out {
        if signing.wait != Wait::Certified {
            let error = anyhow!("--out needs --wait certified: there is no proof before");
            return Err(Failure::new(Kind::Usage, error));
        }
        output::require_new(out)?;
    }
    let market = Market::look(endpoint, &signing.trust).await?;
    let vault = proved(&market).await?.vault;
    if vault == *to {
        let error = anyhow!("0x{to} is the vault itself: nobody could ever take it out again");
        return Err(Failure::new(Kind::Usage, error));
    }
    if let Some(url) = execution {
        let node = ExecutionNode::new(url, vault).or_fail(Kind::Usage)?;
        let pays = async {
            require_pays(&node, market.chain(), args).await?;
            require_unpaid(&node, &market).await
        };
        pays.await
            .map_err(|failure| failure.context("this run has handed nothing in".to_owned()))?;
    }
    let body = Body::Withdraw {
        asset: *asset,
        amount: *amount,
        destination: destination(to),
    };
    let operation = market.carry_out(body, from_key, signing).await?;
    if let Some(out) = out {
        let get = ProofGetArgs {
            out: out.clone(),
            beacon: None,
            trust: signing.trust.clone(),
            beacon_key: BeaconKeyArgs::default(),
        };
        let id = TransactionId::from_hex(&operation.transaction);
        let subject = id.map(|id| Subject::TransactionId(id.0.to_vec().into()));
        let mut stop = Stop::watch(false)?;
        let fetched = tokio::select! {
            fetched = proof::fetch(&market.client, subject, None, &get) => fetched.map(drop),
            reason = stop.asked() => Err(anyhow!("stopped ({reason})").into()),
        };
        fetched.map_err(|failure| unproved(failure, &operation.transaction, out, endpoint))?;
    }
    let withdrawn = Withdrawn {
        operation,
        vault: format!("0x{vault}"),
        to: format!("0x{to}"),
        proof: out.as_ref().map(|out| out.display().to_string()),
    };
    let unprinted = format!(
        "transaction {} is handed in",
        withdrawn.operation.transaction
    );
    let unchecked = execution.is_none().then_some(*asset);
    let printed = output::print(json, &withdrawn, |it| text(it, unchecked));
    printed.map_err(|error| error.context(unprinted))?;
    Ok(())
}

/// The market debits whatever is asked, and the vault pays only for its own chain, the assets that it lists, and what it holds.
async fn require_pays(
    node: &ExecutionNode,
    chain: ChainId,
    args: &EthereumWithdrawArgs,
) -> Result<(), Failure> {
    let (asset, to, amount) = (args.asset, args.to, args.amount);
    node.require_open_for(chain).await?;
    let error = match node.token(asset).await.or_fail(Kind::Endpoint)? {
        None => anyhow!("the vault does not list asset {asset}"),
        Some(token) if token == to => {
            anyhow!("0x{to} is the token's own contract, not somebody who could spend it")
        }
        Some(token) => match node.holds(token).await.or_fail(Kind::Endpoint)? {
            held if held >= amount => return Ok(()),
            held => anyhow!(
                "the vault holds {held} atoms of asset {asset}, and would not pay {amount} before more is paid in"
            ),
        },
    };
    Err(Failure::new(Kind::Usage, error))
}

/// The vault pays each number once. A chain that has lost heights gives theirs out again.
async fn require_unpaid(node: &ExecutionNode, market: &Market) -> Result<(), Failure> {
    caught_up(&market.client).await?;
    let mut next = withdrawals(market).await?;
    for _ in 0..LOOKS {
        if !node.has_paid(next).await.or_fail(Kind::Endpoint)? {
            return Ok(());
        }
        tokio::time::sleep(MOMENT).await;
        next = withdrawals(market).await?;
    }
    let error = anyhow!(
        "the vault has paid the number that is next at this validator, which has made {next} withdrawals, and pays each number once"
    );
    let advice = "Ask another validator. If none has it, the chain has lost heights: see docs/ethereum.md, and tell its operators.";
    Err(Failure::new(Kind::Disagreement, error).advise(advice.to_owned()))
}

/// An address as the market has it: behind zeros.
fn destination(address: &EthereumAddress) -> Hash32 {
    let mut destination = Hash32::ZERO;
    destination.0[12..].copy_from_slice(&address.0);
    destination
}

/// The failure of somebody whose money has left the market, and who lacks the proof alone.
fn unproved(failure: Failure, transaction: &str, out: &Path, endpoint: &str) -> Failure {
    let get = [
        "proof",
        "get",
        "receipt",
        transaction,
        "--endpoint",
        endpoint,
        "--out",
    ];
    let words = get.iter().map(OsStr::new).chain([out.as_os_str()]);
    let command = shell::command(words);
    let story = format!(
        "transaction {transaction} is certified, do not withdraw again; its proof is not written"
    );
    failure
        .context(story)
        .with_facts(serde_json::json!({ "transaction": transaction, "certified": true }))
        .advise(format!("The proof, for the vault:\n  {command}"))
}

/// `unchecked` is the asset, unless the vault is known to list it.
fn text(withdrawn: &Withdrawn, unchecked: Option<AssetId>) -> String {
    let Withdrawn {
        operation,
        vault,
        to,
        proof,
    } = withdrawn;
    let proof = proof.clone().unwrap_or_else(|| {
        let id = &operation.transaction;
        format!("to be fetched: quorate proof get receipt {id} --out FILE")
    });
    let unless =
        unchecked.map(|asset| format!(", if it is open for this chain and lists asset {asset}"));
    let unless = unless.unwrap_or_default();
    format!(
        "{}proof        {proof}\npays         {to}, as soon as the vault {vault} has the proof{unless}\n",
        transaction::text(operation)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_learn_that_a_withdrawal_without_its_proof_has_happened() {
        let failure = unproved(anyhow!("no room").into(), "ab", Path::new("p"), "URL");
        let facts = serde_json::json!({ "transaction": "ab", "certified": true });
        assert_eq!(failure.json().unwrap()["error"], facts);
    }
}
