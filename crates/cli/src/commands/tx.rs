//! `quorate tx`: on a market, what stays there is asked for in operations of its own.

use std::path::Path;

use quorate_console::failure::{Failure, Kind};
use quorate_files::keystore::{Keystore, PublicKey};
use quorate_settlement::{Account, Body};
use quorate_types::{AccountId, EntryKey, IdentityKey};

use super::market::Market;
use super::transaction;
use crate::args::TransactionCommand;

pub(crate) async fn run(
    command: TransactionCommand,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let asked = match &command {
        TransactionCommand::CreateAccount { from_key, signing } => {
            let (sub, owner) = (signing.sub, owner(from_key));
            owner.map(|owner| (Body::CreateAccount { owner, sub }, from_key, signing))
        }
        TransactionCommand::Transfer {
            from_key,
            payee,
            asset,
            amount,
            to_shard: None,
            signing,
            ..
        } => payee.to.filter(|_| owner(from_key).is_some()).map(|to| {
            let (asset, amount) = (*asset, *amount);
            (Body::Transfer { to, asset, amount }, from_key, signing)
        }),
        _ => None,
    };
    if let Some((body, from_key, signing)) = asked {
        let market = Market::look(endpoint, &signing.trust).await?;
        let anybody = EntryKey::Account(AccountId([0; 32]));
        match market.entry::<Account>(&anybody).await {
            Ok(_) => {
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
