//! Which rules the members' programs know. A chain goes over to later ones when enough do; who does not know them goes on no further.

use std::sync::atomic::{AtomicU16, Ordering};

use quorate_types::{Committee, RulesNumber, ValidatorIndex};

use super::error::NodeError;

/// The highest rules that each member's program knows.
pub(crate) struct Knowledge {
    quorum: usize,
    /// 0 of whom nothing was heard yet.
    members: Vec<AtomicU16>,
}

impl Knowledge {
    pub(crate) fn new(committee: &Committee, me: ValidatorIndex, own: RulesNumber) -> Self {
        let heard = |index| AtomicU16::new(if index == me { own.0 } else { 0 });
        Self {
            quorum: committee.quorum().into(),
            members: committee.indices().map(heard).collect(),
        }
    }

    /// What a peer's program says. One that says nothing is as old as the first rules.
    pub(crate) fn hear(&self, from: ValidatorIndex, rules: u32) {
        let rules = u16::try_from(rules).unwrap_or(u16::MAX);
        let rules = rules.max(RulesNumber::FIRST.0);
        self.members[from.position()].store(rules, Ordering::Relaxed);
    }

    /// In order of the members; none of whom nothing was heard yet.
    pub(crate) fn members(&self) -> Vec<Option<RulesNumber>> {
        let members = self.members.iter();
        let known = members.map(|rules| RulesNumber(rules.load(Ordering::Relaxed)));
        known
            .map(|rules| (rules >= RulesNumber::FIRST).then_some(rules))
            .collect()
    }

    /// Whether so many members know the rules that the chain can go over to them; why not, if it cannot.
    pub(crate) fn suffices(&self, rules: RulesNumber) -> Result<(), String> {
        let knows = |known: &Option<RulesNumber>| *known >= Some(rules);
        let members = self.members();
        if members.iter().filter(|known| knows(known)).count() >= self.quorum {
            return Ok(());
        }
        let lacking = members.iter().zip(0u16..);
        let lacking = lacking.filter(|(known, _)| !knows(known));
        let lacking: Vec<String> = lacking.map(|(_, index)| index.to_string()).collect();
        Err(format!(
            "sitting members {} do not run programs that know rules {rules}, or are not connected, and a turn to these rules takes \
             {} who do: upgrade them first",
            lacking.join(", "),
            self.quorum
        ))
    }
}

/// Refuses to go on under rules that this program does not know.
pub(crate) fn require(rules: RulesNumber, known: RulesNumber) -> Result<(), NodeError> {
    if rules > known {
        return Err(NodeError::Rules {
            found: rules,
            known,
        });
    }
    Ok(())
}
