//! Where members are reached: as the configuration says, or else as they have enrolled.

use std::path::Path;

use quorate_files::address::check_reachable;
use quorate_files::config::{Config, Peer};
use quorate_files::keystore::KeystoreError;
use quorate_files::{Audience, Existing, WriteError, write_file};
use quorate_ledger::duties::record::Seat;
use quorate_types::limits::COMMITTEE_MAX;
use quorate_types::{Committee, IdentityKey};

use super::store::create_directory;

/// File in the data directory: a line for each member of the newest ceremony, and after an empty one those of earlier ones, newest first.
const ADDRESSES: &str = "addresses";
/// Most lines of earlier ceremonies.
const EARLIER_MAX: usize = 4 * COMMITTEE_MAX as usize;

/// Where a validator is reached by the others, as far as its configuration tells.
#[inline]
pub(super) fn address_of(config: &Config, own: &IdentityKey) -> String {
    let listed = config.peers.iter().find(|peer| peer.identity == *own);
    listed.map_or_else(
        || config.listen.peer.to_string(),
        |peer| peer.address.clone(),
    )
}

fn known(data_dir: &Path) -> String {
    std::fs::read_to_string(data_dir.join(ADDRESSES)).unwrap_or_default()
}

/// Writes down where members are, for the start of their term. Those who sit until then stay known.
#[inline]
pub(super) fn remember(data_dir: &Path, seats: &[Seat]) -> Result<(), KeystoreError> {
    let lines = seats.iter();
    let lines = lines.map(|seat| format!("{} {}\n", seat.identity.to_hex(), seat.address));
    let (mut text, known) = (lines.collect::<String>() + "\n", known(data_dir));
    let is_other = |line: &&str| {
        let identity = line
            .split_once(' ')
            .and_then(|(identity, _)| IdentityKey::from_hex(identity));
        identity.is_some_and(|identity| seats.iter().all(|seat| seat.identity != identity))
    };
    for line in known.lines().filter(is_other).take(EARLIER_MAX) {
        text.extend([line, "\n"]);
    }
    let path = data_dir.join(ADDRESSES);
    if known == text {
        return Ok(());
    }
    // Whoever has not run yet has none.
    create_directory(data_dir).map_err(|source| WriteError::Io {
        path: data_dir.to_path_buf(),
        source,
    })?;
    write_file(
        &path,
        text.as_bytes(),
        Audience::Everybody,
        Existing::Replace,
    )?;
    Ok(())
}

/// Whether a committee got its shares by a ceremony on the log, as far as this validator has seen it.
pub(super) fn came_by_itself(data_dir: &Path, committee: &Committee) -> bool {
    let known = known(data_dir);
    let known = known.lines().map_while(|line| line.split_once(' '));
    let members = committee.members().iter();
    known
        .map(|(identity, _)| identity.to_owned())
        .eq(members.map(|member| member.identity.to_hex()))
}

/// Adds the members of a committee that the configuration does not know, at the addresses that they enrolled with.
#[inline]
pub fn complete_peers(config: &mut Config, committee: &Committee) {
    for line in known(&config.data_dir).lines() {
        let Some((identity, address)) = line.split_once(' ') else {
            continue;
        };
        let Some(identity) = IdentityKey::from_hex(identity) else {
            continue;
        };
        let listed = config.peers.iter().any(|peer| peer.identity == identity);
        if !listed && committee.index_of(&identity).is_some() && check_reachable(address).is_ok() {
            config.peers.push(Peer {
                identity,
                address: address.to_owned(),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::EncryptionKey;

    use super::*;
    use crate::started::tests::committee;

    #[test]
    fn who_sits_is_still_reached_when_the_next_committee_does_without_it() {
        let directory = tempfile::tempdir().unwrap();
        let (sitting, next) = (committee(1), committee(2));
        for committee in [&sitting, &next, &next] {
            let seats = committee.members().iter().map(|member| Seat {
                identity: member.identity,
                encryption_key: EncryptionKey([0; EncryptionKey::LENGTH]),
                address: "there.example:1".into(),
            });
            remember(directory.path(), &seats.collect::<Vec<_>>()).unwrap();
            assert!(came_by_itself(directory.path(), committee));
        }
        assert_eq!(known(directory.path()).lines().count(), 4 + 1 + 4);
        let mut config = Config {
            data_dir: directory.path().to_owned(),
            ..Config::default()
        };
        complete_peers(&mut config, &sitting);
        assert_eq!(config.peers.len(), 4);
    }
}
