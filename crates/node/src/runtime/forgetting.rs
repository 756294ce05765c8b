//! Which keys a validator destroys when a term is over. That cannot be undone, and its configuration may name anybody's files: it leaves
//! alone what is another's, and what it needs in a later term than the one that it knows.

use std::path::Path;

use quorate_files::config::Config;
use quorate_files::keystore::{self, KeystoreError};
use quorate_ledger::duties::record::{Ceremony, Enrolments};
use quorate_types::{EncryptionKey, IdentityKey, ThresholdKey};

use super::addresses::came_by_itself;
use super::error::NodeError;
use crate::kept::{self, Kept};
use crate::started::{self, Runner};

/// Refuses an identity beside the keys of another one. It would be taken for a member that has left, and destroy them.
#[inline]
pub(super) fn require_own_keys(config: &Config, own: &IdentityKey) -> Result<(), NodeError> {
    let owner = kept::owner(&config.data_dir).map_err(NodeError::system("owner of the keys"))?;
    match owner {
        Some(owner) if owner != own.to_hex() => Err(NodeError::OtherIdentity {
            path: config.data_dir.clone(),
            owner,
        }),
        _ => Ok(()),
    }
}

/// What a validator's share of a ceremony is encrypted to. For one that was away that is a key of an earlier epoch.
#[inline]
pub(super) fn key_in(ceremony: &Ceremony, own: &IdentityKey) -> Option<EncryptionKey> {
    let seat = ceremony.seats.iter().find(|seat| seat.identity == *own)?;
    Some(seat.encryption_key)
}

/// What a member needs, whatever it has run with before. Who has left needs nothing.
#[derive(Default)]
pub(super) struct Needed {
    /// Its present share, and the one that the newest ceremony has made for it: the chain may have its word that it holds that.
    shares: Vec<ThresholdKey>,
    /// Its key in the newest ceremony, and the one that the next may begin with.
    openers: Vec<EncryptionKey>,
}

impl Needed {
    pub(super) fn new(
        present: ThresholdKey,
        newest: Option<&Ceremony>,
        enrolled: &Enrolments,
        own: &IdentityKey,
    ) -> Self {
        let enrolled = enrolled.0.iter().find(|it| it.seat.identity == *own);
        let enrolled = enrolled.map(|it| it.seat.encryption_key);
        let opener = newest.and_then(|newest| key_in(newest, own));
        let made = newest.and_then(|newest| {
            let shares = &newest.made.as_ref()?.keys.shares;
            shares.get(newest.index_of(own)?.position()).copied()
        });
        Self {
            shares: std::iter::once(present).chain(made).collect(),
            openers: opener.into_iter().chain(enrolled).collect(),
        }
    }
}

/// A committee sits that does without this validator, or with a new share of it: the shares that it ran with before are of no use, and
/// dangerous, also the operator's. Unless the committee changed by hand: then operators erase what they made.
#[inline]
pub(super) fn forget_old_shares(
    config: &Config,
    runner: Runner<'_>,
    kept: &Kept,
    Needed { shares, openers }: Needed,
) -> Result<(), KeystoreError> {
    kept.forget_shares(&shares, runner)?;
    kept.founding().forget_used(&shares, runner)?;
    // What opened those is of no more use either.
    kept.forget_encryption(&openers, runner.committee.epoch())?;
    let Ok(named) = config.read_again() else {
        tracing::warn!(
            "the configuration is refused: an old share that it names is not erased before it is mended"
        );
        return Ok(());
    };
    let by_itself = came_by_itself(&config.data_dir, runner.committee);
    // Who has left while it was off cannot tell how.
    if !by_itself && runner.committee.index_of(runner.identity).is_some() {
        return Ok(());
    }
    let paths = [Some(named.share_keystore), named.next_share_keystore];
    for path in paths.into_iter().flatten() {
        let is_another = kept::opens(&path).is_some_and(|key| !shares.contains(&key));
        if !is_another || !runner.has_spent(&path) {
            continue;
        }
        if by_itself {
            erase(&path)?;
        } else {
            warn_of_old(&path);
        }
    }
    Ok(())
}

/// Lets operators erase the share that the validator last ran with, if it goes on with another one. After two turns by hand the
/// configuration need not name that any more.
#[inline]
pub(super) fn release_last(config: &Config, runner: Runner<'_>) {
    let Some(last) = started::last_share(&config.data_dir) else {
        return;
    };
    let key = kept::opens(&last);
    let is_another = key.is_some() && key != kept::opens(&config.share_keystore);
    if !is_another || !runner.has_spent(&last) || last.starts_with(&config.data_dir) {
        return;
    }
    started::release(&last, runner);
    let is_last = |path: &Path| path.canonicalize().is_ok_and(|path| path == last);
    let is_named = config.read_again().is_ok_and(|named| {
        is_last(&named.share_keystore) || named.next_share_keystore.as_deref().is_some_and(is_last)
    });
    if !is_named {
        warn_of_old(&last);
    }
}

fn warn_of_old(share: &Path) {
    tracing::warn!(
        share = %share.display(),
        "the old share still opens: once the next committee runs, destroy its sealing key, the `*.sealing` beside it, as `quorate ceremony reshare erase` does"
    );
}

/// Erases a share that an operator has made, if it is of a kind that can be.
fn erase(path: &Path) -> Result<(), KeystoreError> {
    match keystore::erase(path) {
        Ok(true) => {
            tracing::info!(share = %path.display(), "the old share is erased: its sealing key is destroyed, and the file that stays opens for nobody")
        }
        Ok(false) => {}
        Err(KeystoreError::NotErasable { .. }) => tracing::warn!(
            share = %path.display(),
            "the old share has no sealing key to destroy: delete the file, and every copy of it"
        ),
        Err(error) => return Err(error),
    }
    Ok(())
}

#[cfg(test)]
mod tests;
