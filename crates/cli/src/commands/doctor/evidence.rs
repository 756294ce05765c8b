//! Whether members were caught at what forks a chain.

use std::collections::BTreeSet;

use quorate_files::config::Config;
use quorate_node::{TwoFaced, two_faced};
use quorate_types::IdentityKey;

use super::files::Known;
use super::finding::Finding;

/// Convictions of those who sit no more are left out.
pub(super) fn look(config: &Config, known: &Known) -> Vec<Finding> {
    let Some((_, committee)) = &known.chain else {
        return Vec::new();
    };
    let TwoFaced { proved, named } = match two_faced(&config.data_dir) {
        Ok(found) => found,
        Err(error) => return vec![Finding::warn("evidence", format!("is not read: {error}"))],
    };
    let seat = |identity: &IdentityKey| Some(committee.index_of(identity)?.0);
    let seats = proved.iter().filter_map(seat).collect();
    let findings = [judge(&seats, committee.faults()), unproved(&named)];
    findings.into_iter().flatten().collect()
}

fn names(seats: &BTreeSet<u16>) -> String {
    let names: Vec<String> = seats.iter().map(u16::to_string).collect();
    names.join(", ")
}

/// No fault however many they are: they may be of several committees.
fn unproved(seats: &BTreeSet<u16>) -> Option<Finding> {
    let says = format!(
        "evidence.jsonl says of seats {} that they signed two blocks of one round, without their signatures, as 0.1.0 writes it: \
         talk to those who sat there then",
        names(seats)
    );
    (!seats.is_empty()).then(|| Finding::warn("evidence", says))
}

fn judge(seats: &BTreeSet<u16>, faults: u16) -> Option<Finding> {
    let says = format!(
        "two blocks of one round are signed by members {}, and the committee bears {faults}",
        names(seats)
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
        let verdict =
            |seats: &[u16]| judge(&seats.iter().copied().collect(), 1).map(|found| found.verdict);
        assert_eq!(verdict(&[]), None);
        assert_eq!(verdict(&[2]), Some(Verdict::Warn));
        assert_eq!(verdict(&[2, 0]), Some(Verdict::Fail));
    }

    #[test]
    fn what_is_not_proved_is_no_fault() {
        assert!(unproved(&BTreeSet::new()).is_none());
        let found = unproved(&[2, 0].into()).unwrap();
        assert_eq!(found.verdict, Verdict::Warn);
        assert!(found.says.contains("seats 0, 2 "), "{}", found.says);
    }
}
