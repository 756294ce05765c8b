//! Whether a validator could go on in the committee that its operator is about to sign for. Under rules 1 a word cannot be taken back,
//! and a validator that lacks its share at the turn ends.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use quorate_console::tell;
use quorate_files::config::Config;
use quorate_files::genesis_file;
use quorate_files::keystore::{Keystore, KeystoreError, Passphrase, is_erased};
use quorate_node::{complete_peers, database, share, sitting, started};
use quorate_types::{IdentityKey, NextCommittee, TermStart};

/// Requires that of the validator with this configuration. `passphrase` has opened `share`, which is that of `member`.
pub(super) fn require(
    config: &Path,
    next: &NextCommittee,
    member: u16,
    share: &Path,
    passphrase: &Passphrase,
) -> anyhow::Result<()> {
    let mut config = Config::read(config)?;
    let genesis = genesis_file::read(&config.genesis)?;
    ensure!(
        genesis.chain_id() == next.chain,
        "its `genesis` is of another chain than --genesis"
    );

    let own = open(&config, passphrase)?;
    ensure!(
        next.members[usize::from(member)].identity == own,
        "its identity is not that of member {member}, whose share this is"
    );

    if let Some((sits, _)) = share::find(&config) {
        config.share_keystore = sits;
    }
    let (known, refusal) = sitting(&config, &genesis)?;
    if let Some(refusal) = refusal {
        return Err(refusal.into());
    }
    // A data directory may know of fewer terms than there were, never of more.
    ensure!(
        known.epoch() < next.epoch,
        "its validator is in epoch {} already: --epoch is one more than what `quorate epoch status` shows",
        known.epoch()
    );
    if known.index_of(&own).is_some() && known.epoch().0 + 1 < next.epoch.0 {
        tell!(
            "warning: this validator knows of no epoch after {}. Unless `quorate epoch status` shows epoch {}, hand this word to \
             nobody, and sign again with the right --epoch",
            known.epoch(),
            next.epoch.0 - 1
        );
    }
    ensure!(
        !started::is_released(share),
        "{} has served in an earlier committee: name the share and the transcript of the last ceremony",
        share.display()
    );

    let signs = place(share).with_context(|| format!("cannot find {}", share.display()))?;
    let named = [
        Some(&config.share_keystore),
        config.next_share_keystore.as_ref(),
    ];
    ensure!(
        named
            .iter()
            .flatten()
            .any(|path| place(path).as_ref() == Some(&signs)),
        "it does not name this share: above its first table, write next_share_keystore = {}",
        toml::Value::from(signs.display().to_string())
    );

    if database::in_use_unlocked(&config.data_dir) {
        tell!(
            "warning: this validator still runs 0.1.0, and will end at a turn to later rules. Start it with this program before you \
             hand the word on"
        );
    }
    if config.lacks_beacon(&genesis) {
        tell!(
            "warning: `shards` does not say where the beacon is: from rules 2 on a shard whose members lack that never turns. Add it \
             and start again; `quorate doctor` checks it"
        );
    }

    complete_peers(
        &mut config,
        &next.committee(genesis.group_key, TermStart::default())?,
    );
    let members = next.members.iter().map(|member| member.identity);
    let unknown: Vec<String> = members
        .filter(|member| *member != own && config.peers.iter().all(|peer| peer.identity != *member))
        .map(|member| member.to_hex())
        .collect();
    ensure!(
        unknown.is_empty(),
        "it lacks next members: add [[peers]] with `identity` and `address` for {}",
        unknown.join(", ")
    );
    Ok(())
}

/// Opens the identity, which it gives, and the next share: at the turn a validator has the passphrase that it started with.
fn open(config: &Config, passphrase: &Passphrase) -> anyhow::Result<IdentityKey> {
    let path = &config.identity_keystore;
    let own = match Keystore::read(path)?.open_identity(passphrase, path) {
        Err(KeystoreError::WrongPassphrase { .. }) => bail!(
            "its identity has another passphrase than the share, and a validator knows only one: `quorate keys passphrase` changes that of the share"
        ),
        opened => opened?.public(),
    };
    if let Some(path) = config
        .next_share_keystore
        .as_ref()
        .filter(|path| !is_erased(path))
    {
        Keystore::read(path)?.open_share(passphrase, path)?;
    }
    Ok(own)
}

/// One name for all ways to a file. A link to it is another place, for the operator's word lies beside the share.
fn place(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).ok()?;
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}
