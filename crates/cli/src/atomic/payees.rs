//! Whether somebody can spend what an atomic transaction pays. It is kept for an account that is not open, and never comes back.

use std::path::Path;

use anyhow::anyhow;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crossing::AtomicTransaction;
use quorate_types::{AccountId, ShardId};

use super::file::accounts_of;
use crate::args::AtomicPayees;
use crate::commands::account::{meant_by_key, read_free};

/// Requires that all who get something and do not sign have an open account there, and warns of those who sign and have none.
/// `own` is the shard of `--endpoint`, and that.
pub(super) async fn require_open(
    transaction: &AtomicTransaction,
    args: &AtomicPayees,
    genesis: &Path,
    own: (ShardId, &str),
) -> Result<(), Failure> {
    if args.unopened {
        return Ok(());
    }
    let owners = transaction.owners();
    let of_signers: Vec<AccountId> = (owners.iter())
        .flat_map(|owner| accounts_of(transaction, owner))
        .collect();
    let credits = transaction.participants.iter().flat_map(|part| {
        // Who pays there has an account, or nothing happens.
        let pays = |account| part.debits.iter().any(|debit| debit.account() == account);
        let credits = part.credits.iter().filter(move |it| !pays(it.account));
        credits.map(|credit| (part.shard, credit.account))
    });
    let trades = |account| {
        let mut parties = transaction.operation.iter().flat_map(|it| &it.parties);
        parties.any(|party| party.account() == account)
    };
    for (shard, account) in credits {
        if shard == transaction.decider && trades(account) {
            continue;
        }
        // Who signs can open the account at any time.
        let signs = of_signers.contains(&account);
        let given = args.shards.iter().map(|(shard, url)| (*shard, &url[..]));
        let mut endpoints = [own].into_iter().chain(given);
        let Some((_, endpoint)) = endpoints.find(|(of, _)| *of == shard) else {
            if signs {
                tell!(
                    "warning: {account} gets something on shard {shard}, where nobody is asked (--shard {shard}=URL): if it has no account there, that is kept until it is opened"
                );
                continue;
            }
            let error =
                anyhow!("{account} gets something on shard {shard}, and may have no account there");
            let advice = format!("--shard {shard}=URL names a validator to ask.");
            return Err(refused(error, &advice));
        };
        let client = Client::connect_by(endpoint, "--shard SHARD=URL").await?;
        if client.info().await?.shard != Some(shard.0) {
            let error = anyhow!("{endpoint} is no validator of shard {shard}");
            return Err(Failure::new(Kind::Usage, error));
        }
        let trust = Trust::of_shard(genesis, shard)?;
        if read_free(&client, &trust, &account).await?.0.is_some() {
            continue;
        }
        if signs {
            tell!(
                "warning: {account} gets something on shard {shard}, and has no account there: it is kept until that is opened"
            );
            continue;
        }
        let owned = meant_by_key(account);
        let advice = match read_free(&client, &trust, &owned).await? {
            (Some(_), _) => {
                format!("That is the public key of an owner: its first account is {owned}.")
            }
            (None, _) => "Compare it with the `payee` that its owner names.".to_owned(),
        };
        let error = anyhow!("{account} gets something on shard {shard}, and has no account there");
        return Err(refused(error, &advice));
    }
    Ok(())
}

fn refused(error: anyhow::Error, advice: &str) -> Failure {
    Failure::new(Kind::Usage, error).advise(format!(
        "Nothing is handed in. {advice}\n--unopened pays all the same: it never comes back, and is lost if the id is wrong."
    ))
}
