//! Whether members were caught at what forks a chain.

use quorate_files::config::Config;
use quorate_node::two_faced;
use quorate_types::IdentityKey;

use super::files::Known;
use super::finding::Finding;

/// Nothing where no sitting member was.
pub(super) fn look(config: &Config, known: &Known) -> Option<Finding> {
    let (_, committee) = known.chain.as_ref()?;
    let convicted = match two_faced(&config.data_dir) {
        Ok(convicted) => convicted,
        Err(error) => return Some(Finding::warn("evidence", format!("is not read: {error}"))),
    };
    let seat = |identity: &IdentityKey| Some(committee.index_of(identity)?.0);
    judge(
        convicted.iter().filter_map(seat).collect(),
        committee.faults(),
    )
}

fn judge(mut seats: Vec<u16>, faults: u16) -> Option<Finding> {
    seats.sort_unstable();
    let names: Vec<String> = seats.iter().map(u16::to_string).collect();
    let says = format!(
        "two blocks of one round are signed by members {}, and the committee bears {faults}",
        names.join(", ")
    );
    match seats.len() {
        0 => None,
        count if count <= faults.into() => Some(Finding::warn(
            "evidence",
            format!("{says}: talk to their operators"),
        )),
        _ => Some(Finding::fail(
            "evidence",
            format!(
                "{says}: the chain may have forked. Keep the data directory, and see docs/forks.md"
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::super::finding::Verdict;
    use super::*;

    #[test]
    fn more_liars_than_a_committee_bears_are_a_fault() {
        let verdict = |seats: &[u16]| judge(seats.to_vec(), 1).map(|found| found.verdict);
        assert_eq!(verdict(&[]), None);
        assert_eq!(verdict(&[2]), Some(Verdict::Warn));
        assert_eq!(verdict(&[2, 0]), Some(Verdict::Fail));
    }
}
