//! `quorate atomic`: several owners agree on a file, each signs it, and anybody who pays in it hands it in.

mod file;
mod handing;
mod payees;
mod shown;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::atomic::status_in_epoch;
use quorate_console::caught_up::{caught_up, warn_if_behind};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::shards::Shards;
use quorate_console::{shell, tell};
use quorate_crossing::{
    AtomicStatus, AtomicTransaction, Cancel, Network, Outcome, SignedAtomic, TransactionError,
    Verified,
};
use quorate_crypto::IdentitySecret;
use quorate_files::genesis_file;
use quorate_files::keystore::Keystore;
use quorate_files::read_text;
use quorate_types::{
    DomainTag, Encode, Epoch, IdentityKey, IdentitySignature, Network as Facts, ShardId,
};

use crate::args::{AtomicCommand, AtomicFile, AtomicHanding, AtomicPayees, Wait};
use crate::commands::transaction::{self, Order};
use file::{File, is_decided_by_market};
use handing::{explain, tell_fee};
use shown::{Shown, Standing};

pub(crate) async fn run(command: AtomicCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        AtomicCommand::Sign {
            file,
            key,
            passphrase,
        } => {
            let (transaction, network) = read(&file.file, &file.genesis)?;
            warn_of_void_cancel(&transaction, &network);
            warn_of_time(transaction.expiry);
            let passphrase = passphrase.open_beside(&key).or_fail(Kind::File)?;
            let keystore = Keystore::read(&key).or_fail(Kind::File)?;
            let owner = keystore.open_identity(&passphrase, &key);
            let owner = owner.or_fail(Kind::File)?;
            if !transaction.owners().contains(&owner.public()) {
                let error = anyhow!(
                    "{} neither pays nor trades in {}: nothing to sign",
                    owner.public(),
                    file.file.display()
                );
                return Err(Failure::new(Kind::Usage, error));
            }
            let signature = sign(&owner, &transaction);
            let shown = Shown::new(&transaction, &network).signed(
                &transaction,
                &owner.public(),
                &signature,
            );
            output::print(json, &shown, Shown::text)?;
            Ok(())
        }
        AtomicCommand::Submit { handing, payees } => {
            submit(&handing, &payees, endpoint, json).await
        }
        AtomicCommand::Cancel(handing) => cancel(&handing, endpoint, json).await,
        AtomicCommand::Show { file } => show(&file, endpoint, json).await,
    }
}

fn read(path: &Path, genesis: &Path) -> Result<(AtomicTransaction, Facts), Failure> {
    let network = genesis_file::read(genesis).or_fail(Kind::File)?.network;
    let network = network
        .with_context(|| {
            format!(
                "the chain of {} stands alone: atomic transactions take a network of shards",
                genesis.display()
            )
        })
        .or_fail(Kind::File)?;
    let text = read_text(path)
        .with_context(|| format!("cannot read {}", path.display()))
        .or_fail(Kind::File)?;
    let parsed = toml::from_str(&text).map_err(anyhow::Error::from);
    let transaction = parsed.and_then(|file: File| file.transaction(&network));
    let transaction = transaction.with_context(|| path.display().to_string());
    Ok((transaction.or_fail(Kind::File)?, network))
}

fn sign(owner: &IdentitySecret, transaction: &AtomicTransaction) -> IdentitySignature {
    let id = transaction.id().0;
    owner.sign(DomainTag::AtomicSignature, id.as_ref())
}

/// The transaction with everybody's signatures, verified, the payer's own among them if it is needed.
fn gather(
    transaction: AtomicTransaction,
    network: &Facts,
    payer: &IdentitySecret,
    given: &[(IdentityKey, IdentitySignature)],
) -> Result<SignedAtomic, Failure> {
    let mut given: BTreeMap<IdentityKey, IdentitySignature> = given.iter().copied().collect();
    let owners = transaction.owners();
    // A file that has lost somebody's payment is whole without that signature, and the others would pay for nothing.
    if let Some(stranger) = given.keys().find(|key| !owners.contains(key)) {
        let error = anyhow!("{stranger} has signed, and neither pays nor trades in this file");
        return Err(of_another_file(error, &transaction));
    }
    let own = given.entry(payer.public());
    own.or_insert_with(|| sign(payer, &transaction));
    let missing = owners.iter().filter(|owner| !given.contains_key(owner));
    let missing: Vec<String> = missing.map(IdentityKey::to_hex).collect();
    if !missing.is_empty() {
        let error = anyhow!(
            "it lacks the signature of {}: `quorate atomic sign` prints it, --signature takes it",
            missing.join(" and ")
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let signatures = owners.iter().filter_map(|owner| given.remove(owner));
    let signed = SignedAtomic::new(transaction, signatures.collect());
    match Verified::<SignedAtomic>::check(signed.clone(), &Network::of(network)) {
        Err(error @ TransactionError::Signature { .. }) => {
            Err(of_another_file(error.into(), &signed.transaction))
        }
        checked => checked.map(Verified::into_inner).or_fail(Kind::Unverified),
    }
}

/// A signature that is not for this transaction.
fn of_another_file(error: anyhow::Error, transaction: &AtomicTransaction) -> Failure {
    let id = transaction.id().0;
    Failure::new(Kind::Unverified, error).advise(format!(
        "Nothing is handed in. Everybody must sign the same file: for this one `quorate atomic sign` prints\n  atomic       {id}"
    ))
}

fn genesis_of(handing: &AtomicHanding) -> Result<&Path, Failure> {
    let genesis = handing.signing.trust.genesis.as_deref();
    let genesis = genesis.ok_or_else(|| anyhow!("--genesis FILE names the network"));
    genesis.or_fail(Kind::Usage)
}

async fn submit(
    handing: &AtomicHanding,
    payees: &AtomicPayees,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let genesis = genesis_of(handing)?;
    let (transaction, network) = read(&handing.file, genesis)?;
    warn_of_void_cancel(&transaction, &network);
    let own = genesis_file::read(genesis).or_fail(Kind::File)?.shard;
    if network.markets().any(|market| market == own) {
        let error = anyhow!(
            "shard {own} is a market: give the endpoint and the genesis file of a shard of payments that the file names in `[[pays]]`"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    if own != transaction.decider && transaction.voters().all(|voter| voter.shard != own) {
        let error = anyhow!(
            "shard {own} neither decides nor pays: give the endpoint and the genesis file of a shard that the file names in `[[pays]]`"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let payer = transaction::open(&handing.from_key, &handing.signing)?;
    let signed = gather(transaction, &network, &payer, &handing.signature)?;
    if handing.signing.sequence.is_none() {
        caught_up(&Client::connect(endpoint).await?).await?;
    }
    let ((shard, epoch), known) = ask(&signed.transaction, genesis, endpoint).await?;
    // What the shard has already takes its course without this command.
    if known.is_none() {
        payees::require_open(&signed.transaction, payees, genesis, (own, endpoint)).await?;
    }
    let outcome = match known {
        Some(AtomicStatus::Decided { outcome }) => Some(outcome),
        Some(AtomicStatus::Refused) => Some(Outcome::Abort),
        Some(AtomicStatus::Pending { .. } | AtomicStatus::Held) | None => None,
    };
    if outcome == Some(Outcome::Abort) {
        let error = anyhow!(
            "it can never commit, as shard {shard} proves: nothing is handed in, and no fee is due"
        );
        let advice = "To try again, mend the cause (docs/atomic.md lists them), give the file another `nonce`, and have everybody sign that.";
        let failure = Failure::new(Kind::Rejected, error).advise(advice.to_owned());
        return Err(failure.with_fact("never_commits", true.into()));
    }
    let had_committed = outcome == Some(Outcome::Commit);
    let order = Order::Atomic {
        bytes: signed.to_bytes(),
        expiry: signed.transaction.expiry,
        had_committed,
    };
    let handed = match tell_fee(&signed.transaction, genesis, endpoint, epoch).await {
        Ok(()) => hand_in(&order, handing, endpoint, json).await,
        failed => failed,
    };
    if had_committed {
        tell!("It had committed already, and does not happen a second time.");
        return handed.map_err(|failure| {
            let failure = failure.with_fact("had_committed", true.into());
            failure.context(
                "it has committed, so do not pay again; only handing it in once more failed",
            )
        });
    }
    handed.map_err(|failure| explain(failure, epoch, signed.transaction.expiry))?;
    let show = ["atomic", "show", "--endpoint", endpoint, "--genesis"].map(OsStr::new);
    let files = [genesis.as_os_str(), handing.file.as_os_str()];
    let show = shell::command(show.into_iter().chain(files));
    tell!("It is handed in, which does not say that it commits. Whether it does:\n  {show}");
    Ok(())
}

async fn cancel(handing: &AtomicHanding, endpoint: &str, json: bool) -> Result<(), Failure> {
    let genesis = genesis_of(handing)?;
    let (transaction, network) = read(&handing.file, genesis)?;
    let (decider, expiry) = (transaction.decider, transaction.expiry);
    if is_decided_by_market(&transaction, &network) {
        let error = anyhow!(
            "shard {decider} decides, and a market takes no cancel: what it has not decided by the end of its epoch {expiry} aborts"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let own = genesis_file::read(genesis).or_fail(Kind::File)?.shard;
    if own != decider {
        let error = anyhow!(
            "only shard {decider}, which decides, takes a cancel: give its endpoint and its genesis file, not those of shard {own}"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let payer = transaction::open(&handing.from_key, &handing.signing)?;
    let key = payer.public();
    if !transaction.cancel_keys.contains(&key) {
        let file = handing.file.display();
        let error = anyhow!("{key} may not cancel it: `cancel` in {file} does not name that owner");
        return Err(Failure::new(Kind::Usage, error));
    }
    let cancel = Cancel {
        signature: payer.sign(DomainTag::AtomicCancel, transaction.id().0.as_ref()),
        signed: gather(transaction, &network, &payer, &handing.signature)?,
        key,
    };
    let bytes = cancel.to_bytes();
    Verified::<Cancel>::check(cancel, &Network::of(&network)).or_fail(Kind::Unverified)?;
    hand_in(&Order::Cancel { bytes, expiry }, handing, endpoint, json).await?;
    if handing.signing.wait == Wait::Certified {
        tell!("It is aborted. What other shards hold for it is free once they have heard.");
    }
    Ok(())
}

async fn hand_in(
    order: &Order,
    handing: &AtomicHanding,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let (key, signing) = (&handing.from_key, &handing.signing);
    let carried = transaction::carry_out(order, key, signing, None, endpoint, json);
    Box::pin(carried).await
}

/// Nobody is to sign in the belief that there is a way back.
fn warn_of_void_cancel(transaction: &AtomicTransaction, network: &Facts) {
    if !transaction.cancel_keys.is_empty() && is_decided_by_market(transaction, network) {
        let decider = transaction.decider;
        tell!(
            "warning: `cancel` has no effect: shard {decider} decides, and a market takes no cancel"
        );
    }
}

/// Whoever signs asks no validator, and knows no epoch.
fn warn_of_time(expiry: Epoch) {
    /// September 2001 in seconds, and far above any chain's epochs.
    const TIMES_FROM: u64 = 1_000_000_000;
    if expiry.0 >= TIMES_FROM {
        tell!(
            "warning: `expiry` is {expiry}, which looks like a time, and no shard takes it: it counts epochs, which `quorate epoch status` shows"
        );
    }
}

/// The endpoint's shard and its epoch, and what it proves of the transaction.
async fn ask(
    transaction: &AtomicTransaction,
    genesis: &Path,
    endpoint: &str,
) -> Result<((ShardId, Epoch), Option<AtomicStatus>), Failure> {
    let client = Client::connect(endpoint).await?;
    warn_if_behind(&client).await?;
    let shard = client.info().await?.shard.map(ShardId);
    let shard = shard.ok_or_else(|| client.incomplete("shard"))?;
    let shards = Shards::read(genesis)?;
    let (decider, id) = (transaction.decider, transaction.id());
    let (found, epoch) = status_in_epoch(&client, shards.key(shard)?, decider, id).await?;
    Ok(((shard, epoch), found))
}

async fn show(file: &AtomicFile, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (transaction, network) = read(&file.file, &file.genesis)?;
    let (asked, found) = ask(&transaction, &file.genesis, endpoint).await?;
    let standing = Standing::of(asked, found.as_ref(), &transaction);
    let shown = Shown::new(&transaction, &network).standing(standing);
    output::print(json, &shown, Shown::text)?;
    Ok(())
}
