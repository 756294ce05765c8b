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

/// File in the data directory: a line for each member of the newest ceremony, and after an empty one for others who have enrolled, newest first.
const ADDRESSES: &str = "addresses";
/// Most lines of those others.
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

fn line(seat: &Seat) -> String {
    format!("{} {}\n", seat.identity.to_hex(), seat.address)
}

/// The member of a line, and where it is.
fn entry(line: &str) -> Option<(IdentityKey, &str)> {
    let (identity, address) = line.split_once(' ')?;
    Some((IdentityKey::from_hex(identity)?, address))
}

/// Who may ask which committee sits: whom the configuration lists, and then whom ceremonies were for, the newest first. Who has come by one
/// is in no configuration, and must hear that the others know when it leaves.
#[inline]
pub(super) fn guests(config: &Config) -> impl Iterator<Item = IdentityKey> {
    let all = config.peers.iter().cloned().chain(unlisted(config));
    all.map(|peer| peer.identity)
}

/// Writes down where members are, for the start of their term. Those who sit until then stay known.
#[inline]
pub(super) fn remember(data_dir: &Path, seats: &[Seat]) -> Result<(), KeystoreError> {
    let (mut text, known) = (seats.iter().map(line).collect::<String>(), known(data_dir));
    text.push('\n');
    let is_other = |line: &&str| {
        entry(line).is_some_and(|(identity, _)| seats.iter().all(|seat| seat.identity != identity))
    };
    for line in known.lines().filter(is_other).take(EARLIER_MAX) {
        text.extend([line, "\n"]);
    }
    write(data_dir, &known, &text)
}

/// As [`remember`], of those who sit, by this validator's own state. Whoever took its share from a peer had that one's word for them, and
/// has begun its term with that.
pub(super) fn correct(data_dir: &Path, seats: &[Seat]) {
    let known = known(data_dir);
    let is_false = |(identity, address): (IdentityKey, &str)| {
        let mut seats = seats.iter();
        seats.any(|seat| seat.identity == identity && seat.address != address)
    };
    match remember(data_dir, seats) {
        Ok(()) if known.lines().filter_map(entry).any(is_false) => tracing::warn!(
            "members' addresses were noted wrongly, and are corrected: start again, unless `peers` lists all members"
        ),
        Ok(()) => {}
        Err(error) => tracing::warn!(%error, "members' addresses are not noted"),
    }
}

/// Adds those who have enrolled and are not known yet: a newcomer may not see their ceremony while it runs.
pub(super) fn remember_enrolled<'a>(
    data_dir: &Path,
    seats: impl Iterator<Item = &'a Seat>,
) -> Result<(), KeystoreError> {
    let known = known(data_dir);
    let is_new = |seat: &&Seat| {
        let mut known = known.lines().filter_map(entry);
        check_reachable(&seat.address).is_ok() && known.all(|(other, _)| other != seat.identity)
    };
    let new: Vec<String> = seats.filter(is_new).map(line).collect();
    if new.is_empty() {
        return Ok(());
    }
    let mut lines = known.split_inclusive('\n');
    let newest: String = lines.by_ref().take_while(|line| *line != "\n").collect();
    let others = new.iter().map(String::as_str).chain(lines);
    let others: String = others.take(EARLIER_MAX).collect();
    write(data_dir, &known, &format!("{newest}\n{others}"))
}

fn write(data_dir: &Path, known: &str, text: &str) -> Result<(), KeystoreError> {
    if known == text {
        return Ok(());
    }
    // Whoever has not run yet has none.
    create_directory(data_dir).map_err(|source| WriteError::Io {
        path: data_dir.to_path_buf(),
        source,
    })?;
    write_file(
        &data_dir.join(ADDRESSES),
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
    let mut members = unlisted(config);
    members.retain(|peer| committee.index_of(&peer.identity).is_some());
    config.peers.extend(members);
}

/// All who are known to have enrolled and whom the configuration does not list, those of the newest ceremony first.
pub(super) fn unlisted(config: &Config) -> Vec<Peer> {
    let mut found: Vec<Peer> = Vec::new();
    for (identity, address) in known(&config.data_dir).lines().filter_map(entry) {
        let mut listed = config.peers.iter().chain(&found);
        if listed.all(|peer| peer.identity != identity) && check_reachable(address).is_ok() {
            let address = address.to_owned();
            found.push(Peer { identity, address });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use quorate_types::EncryptionKey;

    use super::*;
    use crate::started::tests::committee;

    fn seats(committee: &Committee, address: &str) -> Vec<Seat> {
        let seats = committee.members().iter().map(|member| Seat {
            identity: member.identity,
            encryption_key: EncryptionKey([0; EncryptionKey::LENGTH]),
            address: address.into(),
        });
        seats.collect()
    }

    #[test]
    fn who_sits_is_still_reached_when_the_next_committee_does_without_it() {
        let directory = tempfile::tempdir().unwrap();
        let (sitting, next) = (committee(1), committee(2));
        for committee in [&sitting, &next, &next] {
            remember(directory.path(), &seats(committee, "there.example:1")).unwrap();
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

    #[test]
    fn enrolments_tell_where_members_are_and_not_that_a_ceremony_has_run() {
        let directory = tempfile::tempdir().unwrap();
        let (data_dir, sitting) = (directory.path(), committee(1));
        let mut config = Config {
            data_dir: data_dir.to_owned(),
            ..Config::default()
        };
        for address in ["0.0.0.0:1", "there.example:1", "elsewhere.example:1"] {
            remember_enrolled(data_dir, seats(&sitting, address).iter()).unwrap();
        }
        assert!(!came_by_itself(data_dir, &sitting));
        complete_peers(&mut config, &sitting);
        let addresses: Vec<_> = config.peers.iter().map(|peer| &peer.address).collect();
        assert_eq!(addresses, ["there.example:1"; 4]);

        let next = committee(2);
        remember(data_dir, &seats(&next, "next.example:1")).unwrap();
        remember_enrolled(data_dir, seats(&committee(3), "new.example:1").iter()).unwrap();
        assert!(came_by_itself(data_dir, &next));
        config.peers.clear();
        let firsts = unlisted(&config).into_iter().step_by(4);
        let firsts: Vec<String> = firsts.map(|peer| peer.address).collect();
        assert_eq!(
            firsts,
            ["next.example:1", "new.example:1", "there.example:1"]
        );
    }
}
