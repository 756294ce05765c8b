//! `quorate tx`: on a market, what stays there is asked for in operations of its own.

use std::path::Path;

use anyhow::Context;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_files::keystore::{Keystore, PublicKey};
use quorate_settlement::{Account, Body};
use quorate_types::{AccountId, EntryKey, IdentityKey};

use super::operation::Market;
use super::transaction;
use crate::args::TransactionCommand;

const NO_OPENING: &str = "on a market no payment opens an account: its owner does, for nothing (quorate tx create-account); then pay it with --to";

pub(crate) async fn run(
    command: TransactionCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let asked = match &command {
        TransactionCommand::CreateAccount { from_key, signing } => {
            let (sub, owner) = (signing.sub, owner(from_key));
            owner.map(|owner| (Some(Body::CreateAccount { owner, sub }), from_key, signing))
        }
        TransactionCommand::Transfer {
            from_key,
            payee,
            asset,
            amount,
            to_shard: None,
            signing,
            ..
        } => owner(from_key).map(|_| {
            let (asset, amount) = (*asset, *amount);
            let body = payee.to.map(|to| Body::Transfer { to, asset, amount });
            (body, from_key, signing)
        }),
        _ => None,
    };
    if let Some((body, from_key, signing)) = asked {
        let market = Market::look(endpoint, &signing.trust).await?;
        let anybody = EntryKey::Account(AccountId([0; 32]));
        match market.entry::<Account>(&anybody).await {
            Ok(_) => {
                let body = body.context(NO_OPENING).or_fail(Kind::Usage)?;
                let shown = market.carry_out(body, from_key, signing).await?;
                return transaction::print(&shown, json);
            }
            // Only a market answers with something to verify.
            Err(failure) if failure.kind() == Kind::Unverified => return Err(failure),
            Err(_) => {}
        }
    }
    transaction::run(command, endpoint, json).await
}

/// Whose key store it is. What is wrong with one is told when it is opened.
fn owner(from_key: &Path) -> Option<IdentityKey> {
    match Keystore::read(from_key).ok()?.public() {
        PublicKey::Identity(owner) => Some(owner),
        _ => None,
    }
}
