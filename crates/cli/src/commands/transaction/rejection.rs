//! Why a payment is rejected: an account is not there, or has too little.

use std::ffi::OsString;
use std::path::Path;

use quorate_console::client::Client;
use quorate_console::failure::Failure;
use quorate_console::shell;
use quorate_console::trust::Trust;
use quorate_rpc::common::v1::Execution;
use quorate_types::{Account, AccountId, Body, RejectCode, ShardId};

use crate::args::SigningArgs;
use crate::commands::account;

/// Why money that an account has does not leave a market.
pub(crate) const MARKET_LACKS: &str = "a market pays out no more than is in it, which `quorate market show` has: gains are paid before losses are collected";

/// Adds to a rejection what the certified state says of the accounts that the transaction names.
pub(super) async fn explain(
    failure: Failure,
    client: &Client,
    trust: &Trust,
    body: &Body,
    from_key: &Path,
    signing: &SigningArgs,
) -> Failure {
    let (from, to) = match body {
        Body::CreateAccount { owner, sub }
            if is_rejected_with(&failure, RejectCode::AccountExists) =>
        {
            let id = AccountId::derive(owner, *sub);
            let advice = "It can be paid as it is. Another account of this key takes another number: --sub N.";
            let failure = failure.context(format!("the account {id} is open already"));
            return failure.advise(advice.to_owned());
        }
        Body::Transfer { asset, .. }
        | Body::Send { asset, .. }
        | Body::OpenAccount { asset, .. }
            if is_rejected_with(&failure, RejectCode::NoAsset) =>
        {
            let advice = "`quorate genesis show FILE` has the numbers that --asset takes.";
            let failure = failure.context(format!("this chain has no asset {asset}"));
            return failure.advise(advice.to_owned());
        }
        Body::Transfer { from, to, .. } => (from, Some(*to)),
        Body::OpenAccount { .. } if is_rejected_with(&failure, RejectCode::BadEncoding) => {
            let advice = "The owner opens the account, and is then paid with --to:\n  quorate tx create-account --from-key KEYSTORE";
            let failure = failure.context("a chain under rules 1 has no --to-new");
            return failure.advise(advice.to_owned());
        }
        Body::OpenAccount {
            from, owner, sub, ..
        } => (from, Some(AccountId::derive(owner, *sub))),
        // The shards of a network are numbered from 1.
        Body::Send { .. } if trust.key.shard() == ShardId(0) => {
            return failure.context("this chain is no shard of a network: leave --to-shard out");
        }
        Body::Send { destination, .. } if *destination == trust.key.shard() => {
            return failure.context(format!(
                "shard {destination} is the payer's own: leave --to-shard out"
            ));
        }
        Body::Send { destination, .. } if is_rejected_with(&failure, RejectCode::NoShard) => {
            let known = trust.shards().last();
            let known = known.map(|last| format!(": its shards are 1 to {last}"));
            let known = known.unwrap_or_default();
            return failure.context(format!("the network has no shard {destination}{known}"));
        }
        Body::Send { post: true, .. } if is_rejected_with(&failure, RejectCode::BadEncoding) => {
            return failure
                .context("this network has no market, or lives under rules 1: leave --post out");
        }
        Body::Send { from, .. }
        | Body::SubmitAtomic { from, .. }
        | Body::CancelAtomic { from, .. } => (from, None),
        _ => return failure,
    };
    if is_rejected_with(&failure, RejectCode::InsufficientFree)
        && let Ok((Some(payer), _)) = account::read_free(client, trust, from).await
        && let Some(story) = balance(&payer, body)
    {
        let is_covered =
            matches!(*body, Body::Send { asset, amount, .. } if amount <= payer.free_of(asset));
        let failure = failure.context(story);
        if is_covered
            && client
                .info()
                .await
                .is_ok_and(|it| it.execution() == Execution::Market)
        {
            return failure.advise(format!("Or the market lacks it: {MARKET_LACKS}."));
        }
        return failure;
    }
    let absent = async |id: &AccountId| {
        let read = account::read_free(client, trust, id).await;
        read.is_ok_and(|(account, _)| account.is_none())
    };
    if absent(from).await {
        let open = open_command(from_key, signing, client.endpoint());
        let advice = match trust.key.shard() {
            ShardId(0) => format!("Open it:\n  {open}"),
            shard => format!(
                "If its money is on another shard than {shard}, give that one's --endpoint and --genesis. To open it here:\n  {open}"
            ),
        };
        return failure
            .context(format!("the paying account {from} does not exist yet"))
            .advise(advice);
    }
    let Some(to) = to else { return failure };
    match (body, absent(&to).await) {
        // With another code it may be this very transaction that has opened it.
        (Body::OpenAccount { .. }, false)
            if is_rejected_with(&failure, RejectCode::AccountExists) =>
        {
            let advice = "If an earlier try of yours opened it, that has paid. For another payment take --to in place of --to-new.";
            let failure = failure.context(format!("the account {to} is open already"));
            return failure.advise(advice.to_owned());
        }
        (Body::OpenAccount { .. }, _) | (_, false) => return failure,
        (_, true) => {}
    }
    let owned = account::meant_by_key(to);
    if !absent(&owned).await {
        return failure.context(format!(
            "{to} is no account but the public key of an owner, whose first account is {owned}: ask which `payee` to pay"
        ));
    }
    let elsewhere = match trust.key.shard() {
        ShardId(0) => String::new(),
        shard => format!(" on shard {shard} (--to-shard N pays to another one)"),
    };
    failure
        .context(format!("the account to be paid, {to}, does not exist{elsewhere}"))
        .advise(
            "An id may be mistyped. If the account is new, a payment opens it with --to-new PAYEE in place of --to: its owner has the `payee` from `quorate keys show`.\n\
             Where accounts have no price, the owner can open it too, a sub-account with --sub N:\n  \
             quorate tx create-account --from-key KEYSTORE"
                .to_owned(),
        )
}

/// The command that opens the payer's account, on the chain that it has tried to pay on.
fn open_command(from_key: &Path, signing: &SigningArgs, endpoint: &str) -> String {
    let sub = (signing.sub != 0).then(|| signing.sub.to_string());
    let flags: [(&str, Option<OsString>); 5] = [
        ("--from-key", Some(from_key.into())),
        ("--sub", sub.map(Into::into)),
        (
            "--passphrase-file",
            signing.passphrase.file().map(Into::into),
        ),
        ("--genesis", signing.trust.genesis.as_ref().map(Into::into)),
        ("--endpoint", Some(endpoint.into())),
    ];
    let given = flags
        .into_iter()
        .filter_map(|(flag, value)| Some([flag.into(), value?]));
    shell::command(
        ["tx".into(), "create-account".into()]
            .into_iter()
            .chain(given.flatten()),
    )
}

pub(crate) fn is_rejected_with(failure: &Failure, code: RejectCode) -> bool {
    failure.json().unwrap_or_default()["error"]["rejected"] == code.name()
}

/// What the payer has, and what a payment takes.
fn balance(payer: &Account, body: &Body) -> Option<String> {
    let (asset, amount, costs) = match *body {
        Body::Transfer { asset, amount, .. } | Body::Send { asset, amount, .. } => {
            (asset, amount, "the fee")
        }
        Body::OpenAccount { asset, amount, .. } => {
            (asset, amount, "the fee, the new account's price")
        }
        _ => return None,
    };
    let (id, free) = (payer.id(), payer.free_of(asset));
    let story =
        format!("the account {id} has {free} atoms of asset {asset} free, and is to pay {amount}");
    if amount > free {
        return Some(story);
    }
    Some(format!(
        "{story} besides {costs} and any payments under way (`quorate genesis show FILE` has the fees and their asset)"
    ))
}
