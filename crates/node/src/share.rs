//! Which share a validator sits with. Committees turn, and the configuration need not be changed each time: key stores say in the
//! clear whose share they hold.

use std::path::PathBuf;

use quorate_files::config::Config;
use quorate_files::genesis_file;
use quorate_files::keystore::Keystore;
use quorate_types::{Committee, Genesis, IdentityKey, ThresholdKey};

use crate::kept::{self, identity, opens};
use crate::runtime;
use crate::started::{self, Runner};

/// Makes `share_keystore` the share of the sitting committee, if that is `next_share_keystore`, one that the validator made
/// for itself, or the one that it last ran with. Files that cannot be read are left to whoever uses them, and says why.
#[must_use]
#[inline]
pub fn locate(mut config: Config) -> Config {
    let Some((found, sits)) = find(&config) else {
        return config;
    };
    let share = found.display();
    if sits {
        tracing::info!(%share, "the committee that sits has this share of the validator, not that of share_keystore");
        if let Some((committee, identity)) = &present(&config) {
            started::release(
                &config.share_keystore,
                Runner {
                    committee,
                    identity,
                },
            );
        }
    } else {
        tracing::info!(%share, "share_keystore has no share; this one is for a committee that is not known to sit");
    }
    config.next_share_keystore.take_if(|next| *next == found);
    config.share_keystore = found;
    config
}

/// The share to run with, if that is not `share_keystore`, and whether the committee that sits has it. Nothing is changed.
#[must_use]
#[inline]
pub fn find(config: &Config) -> Option<(PathBuf, bool)> {
    let wanted = sitting(config);
    let named = [named(config), kept::shares(&config.data_dir)].concat();
    let sits = |path: &&PathBuf| wanted.is_some_and(|wanted| opens(path) == Some(wanted));
    let own = named.iter().find(sits);
    // Whoever is in no committee yet has a share all the same.
    let found = own.or_else(|| named.iter().find(|path| opens(path).is_some()))?;
    (*found != config.share_keystore).then(|| (found.clone(), own.is_some()))
}

/// Where a validator has, or has had, shares, and the keys that open its next ones. A place may be named twice.
#[must_use]
#[inline]
pub fn places(config: &Config) -> Vec<PathBuf> {
    [named(config), kept::stores(&config.data_dir)].concat()
}

/// The shares that the configuration names, and the one that the validator last ran with.
#[inline]
fn named(config: &Config) -> Vec<PathBuf> {
    let named = [
        Some(config.share_keystore.clone()),
        config.next_share_keystore.clone(),
        started::last_share(&config.data_dir),
    ];
    named.into_iter().flatten().collect()
}

/// Whether the committee that sits has this validator, and its share is in none of the places that [`find`] knows.
#[must_use]
#[inline]
pub fn lacks(config: &Config) -> bool {
    let found = find(config).map(|(path, _)| path);
    let found = found.as_ref().unwrap_or(&config.share_keystore);
    sitting(config).is_some_and(|wanted| opens(found) != Some(wanted))
}

/// Whether there is no share at all: none was ever made, or it is erased.
#[must_use]
#[inline]
pub fn is_missing(config: &Config) -> bool {
    let path = &config.share_keystore;
    !path.exists() || Keystore::read(path).is_ok_and(|keystore| keystore.is_erased(path))
}

/// Whether there is no share because a later committee does without this validator.
#[must_use]
#[inline]
pub fn has_left(config: &Config) -> bool {
    let is_outside = || {
        let genesis = genesis_file::read(&config.genesis).ok()?;
        let (_, term) = runtime::present(&config.data_dir, &genesis).ok()?;
        Some(term?.committee.index_of(&identity(config)?).is_none())
    };
    is_missing(config) && is_outside() == Some(true)
}

/// Whether an identity was in the first committee, or has made keys for a later one in this data directory.
#[must_use]
#[inline]
pub fn has_sat(config: &Config, genesis: &Genesis, identity: &IdentityKey) -> bool {
    let first = genesis.committee();
    first.is_ok_and(|first| first.index_of(identity).is_some())
        || kept::owner(&config.data_dir).is_ok_and(|owner| owner == Some(identity.to_hex()))
}

/// Whether `share_keystore` is one that the validator has made for a committee, and has not run with yet.
#[must_use]
#[inline]
pub fn is_to_serve(config: &Config) -> bool {
    kept::unused_shares(&config.data_dir).contains(&config.share_keystore)
}

/// The validator's key in the committee that sits, as far as the data directory knows.
#[inline]
fn sitting(config: &Config) -> Option<ThresholdKey> {
    let (committee, own) = present(config)?;
    let me = committee.index_of(&own)?;
    Some(committee.members()[me.position()].share_key)
}

/// That committee, and the validator's identity.
#[inline]
fn present(config: &Config) -> Option<(Committee, IdentityKey)> {
    let genesis = genesis_file::read(&config.genesis).ok()?;
    let (committee, _) = runtime::present(&config.data_dir, &genesis).ok()?;
    Some((committee, identity(config)?))
}
