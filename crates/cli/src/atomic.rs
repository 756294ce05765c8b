//! `quorate atomic`: several owners agree on a file, each signs it, and anybody who pays in it hands it in.

mod file;
mod shown;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_console::atomic::status_in_epoch;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::output;
use quorate_console::shards::Shards;
use quorate_console::{shell, tell};
use quorate_crossing::{AtomicTransaction, Network, SignedAtomic, Verified};
use quorate_crypto::IdentitySecret;
use quorate_files::genesis_file;
use quorate_files::keystore::Keystore;
use quorate_files::read_text;
use quorate_types::{DomainTag, Encode, IdentityKey, IdentitySignature, Network as Facts, ShardId};

use crate::args::{AtomicCommand, AtomicFile, SigningArgs};
use crate::commands::transaction;
use file::File;
use shown::{Shown, Standing};

pub(crate) async fn run(command: AtomicCommand, endpoint: &str, json: bool) -> Result<(), Failure> {
    match command {
        AtomicCommand::Sign {
            file,
            key,
            passphrase,
        } => {
            let (transaction, _) = read(&file.file, &file.genesis)?;
            let passphrase = passphrase.open().or_fail(Kind::File)?;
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
            let shown = Shown::new(&transaction).signed(&owner.public(), &signature);
            output::print(json, &shown, Shown::text)?;
            Ok(())
        }
        AtomicCommand::Submit {
            file,
            from_key,
            signature,
            signing,
        } => {
            let genesis = signing.trust.genesis.as_deref();
            let genesis = genesis.ok_or_else(|| anyhow!("--genesis FILE names the network"));
            let genesis = genesis.or_fail(Kind::Usage)?;
            let (transaction, network) = read(&file, genesis)?;
            let payer = transaction::open(&from_key, &signing)?;
            let signed = gather(transaction, &payer, signature)?;
            Verified::<SignedAtomic>::check(signed.clone(), &Network::of(&network))
                .or_fail(Kind::Unverified)?;
            submit(&signed, &from_key, &signing, endpoint, json).await?;
            let show = ["atomic", "show", "--endpoint", endpoint, "--genesis"].map(OsStr::new);
            let files = [genesis.as_os_str(), file.as_os_str()];
            let show = shell::command(show.into_iter().chain(files));
            tell!("It is handed in, and may still abort. Whether it commits:\n  {show}");
            Ok(())
        }
        AtomicCommand::Show { file } => show(&file, endpoint, json).await,
    }
}

fn read(path: &Path, genesis: &Path) -> Result<(AtomicTransaction, Facts), Failure> {
    let network = genesis_file::read(genesis).or_fail(Kind::File)?.network;
    let network = network
        .with_context(|| format!("the chain of {} stands alone", genesis.display()))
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

/// The transaction with everybody's signatures, the payer's own among them if it is needed.
fn gather(
    transaction: AtomicTransaction,
    payer: &IdentitySecret,
    given: Vec<(IdentityKey, IdentitySignature)>,
) -> Result<SignedAtomic, Failure> {
    let mut given: BTreeMap<IdentityKey, IdentitySignature> = given.into_iter().collect();
    given.insert(payer.public(), sign(payer, &transaction));
    let owners = transaction.owners();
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
    let signatures = signatures.collect();
    Ok(SignedAtomic::new(transaction, signatures))
}

async fn submit(
    signed: &SignedAtomic,
    from_key: &Path,
    signing: &SigningArgs,
    endpoint: &str,
    json: bool,
) -> Result<(), Failure> {
    let order = transaction::Order::Atomic {
        bytes: signed.to_bytes(),
        expiry: signed.transaction.expiry,
    };
    let carried = transaction::carry_out(&order, from_key, signing, None, endpoint, json);
    Box::pin(carried).await
}

async fn show(file: &AtomicFile, endpoint: &str, json: bool) -> Result<(), Failure> {
    let (transaction, _) = read(&file.file, &file.genesis)?;
    let client = Client::connect(endpoint).await?;
    let shard = client.info().await?.shard.map(ShardId);
    let shard = shard.ok_or_else(|| client.incomplete("shard"))?;
    let shards = Shards::read(&file.genesis)?;
    let (decider, id) = (transaction.decider, transaction.id());
    let (found, epoch) = status_in_epoch(&client, shards.key(shard)?, decider, id).await?;
    let standing = Standing::of((shard, epoch), found.as_ref(), transaction.expiry);
    let shown = Shown::new(&transaction).standing(standing);
    output::print(json, &shown, Shown::text)?;
    Ok(())
}
